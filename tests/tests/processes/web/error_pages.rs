//! A browser gets errors as pages, and other clients as before.

use super::{
    Test,
    access::{PROXY, send, start, user},
    users::{USERS, basic},
};

const BROWSER: &str = "Accept: text/html,application/xhtml+xml,*/*;q=0.8\r\n";

pub(super) fn a_browser_gets_errors_as_pages(name: &'static str) {
    let (guarded, ruled) = (Test::new(name), Test::new(name));
    let with_passwords = guarded.start(USERS);
    let grants = "grants: [{users: [ann], may: [read]}, {users: [bob], may: [acknowledge]}]";
    let with_rules = start(&ruled, &[PROXY, grants], "", &[]);
    for (program, line, identity, status, reason) in [
        (&with_passwords, "GET /", basic("ann:wrong"), 401, "Unauthorized"),
        (&with_rules, "GET /", String::new(), 401, "permission"),
        (&with_rules, "GET /what-if", user("ann"), 403, "admin"),
        (&with_rules, "POST /acknowledge", user("ann"), 403, "acknowledge"),
        (&with_rules, "GET /nowhere", user("ann"), 404, "not found"),
        // Without the permission to read, the form does not come back with its alerts.
        (&with_rules, "POST /acknowledge?refused=%3Cb%3Ewhy", user("bob"), 400, "why"),
    ] {
        let page = send(program, line, &format!("{identity}{BROWSER}"), "");
        let html = page.text();
        assert_eq!(page.status, status, "{line}");
        assert_eq!(page.header("content-type"), Some("text/html; charset=utf-8"), "{line}");
        assert!(page.header("content-security-policy").is_some(), "{line}");
        for part in [reason, "name=\"viewport\"", "href=\"/silences\""] {
            assert!(html.contains(part), "{line}: {html}");
        }
        assert!(!html.contains("<b>") && !html.contains("app.js"), "{line}: {html}");
        let plain = send(program, line, &identity, "");
        assert_eq!(plain.header("content-type"), Some("text/plain; charset=utf-8"), "{line}");
        assert_eq!(page.header("www-authenticate"), plain.header("www-authenticate"), "{line}");
    }
    for line in ["GET /api/v2/status", "GET /metrics", "GET /-/healthy"] {
        assert_eq!(send(&with_passwords, line, BROWSER, "").text(), "Unauthorized\n", "{line}");
    }
}

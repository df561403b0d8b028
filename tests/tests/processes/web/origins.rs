//! Cross-origin requests from browsers.

use campana_tests::http::{self, Response};

use super::{Program, Test, wait};

const FOREIGN: &str = "Origin: https://evil.example\r\nSec-Fetch-Site: cross-site\r\n";

const SILENCE: &str = r#"{"matchers": [{"name": "a", "value": "b", "isRegex": false}],
    "startsAt": "2099-01-01T00:00:00Z", "endsAt": "2099-01-02T00:00:00Z",
    "createdBy": "x", "comment": "c"}"#;
const ALERTS: &str = r#"[{"labels": {"alertname": "Foreign"}}]"#;

fn ask(program: &Program, line: &str, headers: &str, body: &str) -> Response {
    let length = body.len();
    let text = format!(
        "{line} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n{headers}Content-Length: {length}\r\n\
         \r\n{body}",
        program.address()
    );
    http::raw(program.address(), text.as_bytes()).expect("a response")
}

/// Sends a CORS preflight request.
fn preflight(program: &Program, path: &str, origin: &str, method: &str) -> Response {
    let headers = format!(
        "Origin: {origin}\r\nAccess-Control-Request-Method: {method}\r\n\
         Access-Control-Request-Headers: content-type\r\n"
    );
    ask(program, &format!("OPTIONS {path}"), &headers, "")
}

fn permits(response: &Response) -> bool {
    response.head.to_ascii_lowercase().contains("access-control-allow-")
}

pub(super) fn cross_origin_requests_change_nothing(name: &'static str) {
    let test = Test::new(name);
    let program = test.run(&[]).expect("it runs");
    for path in ["/api/v2/silences", "/api/v2/alerts", "/-/reload"] {
        for method in ["POST", "DELETE"] {
            let response = preflight(&program, path, "https://evil.example", method);
            assert!(!permits(&response), "{path}: {}", response.head);
        }
    }
    // Browsers send these without a preflight: forms, and scripts that do not read the response.
    for (path, body) in [("/api/v2/silences", SILENCE), ("/api/v2/alerts", ALERTS)] {
        for kind in [
            "Content-Type: text/plain\r\n",
            "Content-Type: text/plain;charset=UTF-8\r\n",
            "Content-Type: application/x-www-form-urlencoded\r\n",
            "Content-Type: multipart/form-data; boundary=application/json\r\n",
            "",
        ] {
            let response =
                ask(&program, &format!("POST {path}"), &format!("{FOREIGN}{kind}"), body);
            assert_eq!((response.status, permits(&response)), (415, false), "{path} {kind}");
        }
    }
    // These need no body, so no content type protects them.
    for path in ["/-/reload", "/api/v2/receivers/test?receiver=a"] {
        let response = ask(&program, &format!("POST {path}"), FOREIGN, "");
        assert_eq!((response.status, permits(&response)), (403, false), "{}", response.text());
    }
    for path in ["/api/v2/silences", "/api/v2/alerts"] {
        let response = ask(&program, &format!("GET {path}"), FOREIGN, "");
        assert_eq!((response.text().trim(), permits(&response)), ("[]", false));
    }
    let loaded = "Completed loading of configuration file";
    let count = || program.log().iter().filter(|line| line.contains(loaded)).count();
    let before = program.wait_lines(&[loaded]).len();
    // Clients other than browsers are unaffected, and so is the server's own web UI.
    let own = format!("Origin: {}\r\n", program.url());
    for (n, headers) in ["", &own].into_iter().enumerate() {
        assert_eq!(ask(&program, "POST /-/reload", headers, "").status, 200);
        wait("the file is loaded again", || count() == before + n + 1);
        let headers = format!("{headers}Content-Type: application/json\r\n");
        assert_eq!(ask(&program, "POST /api/v2/silences", &headers, SILENCE).status, 200);
    }
}

pub(super) fn an_allowed_origin_uses_the_api(name: &'static str) {
    let test = Test::new(name);
    let program = test
        .run(&[r"--web.cors.origin=https://ui\.example(:\d+)?", "--web.route-prefix=/am"])
        .expect("it runs");
    let (friend, path) = ("https://ui.example:8443", "/am/api/v2/silences");
    let response = preflight(&program, path, friend, "POST");
    assert_eq!(response.status, 204);
    assert_eq!(response.header("access-control-allow-origin"), Some(friend));
    assert_eq!(response.header("access-control-allow-methods"), Some("POST"));
    assert_eq!(response.header("access-control-allow-headers"), Some("content-type"));
    let headers = format!("Origin: {friend}\r\nContent-Type: application/json\r\n");
    let response = ask(&program, &format!("POST {path}"), &headers, SILENCE);
    assert_eq!(
        (response.status, response.header("access-control-allow-origin")),
        (200, Some(friend))
    );
    for other in ["https://ui.example.org", "http://ui.example", "https://x.ui.example", "null"] {
        assert!(!permits(&preflight(&program, path, other, "POST")), "{other}");
        let response = ask(&program, &format!("GET {path}"), &format!("Origin: {other}\r\n"), "");
        assert_eq!(
            (permits(&response), response.header("vary")),
            (false, Some("Origin")),
            "{other}"
        );
    }
    for path in ["/am/metrics", "/am/-/healthy", "/am/"] {
        let response = ask(&program, &format!("GET {path}"), &format!("Origin: {friend}\r\n"), "");
        assert_eq!((response.status, permits(&response)), (200, false), "{path}");
    }
    let error = test.run(&["--web.cors.origin=https://(a"]).expect_err("it is no expression");
    assert!(error.contains("--web.cors.origin") && error.contains("missing closing )"), "{error}");
    assert!(!program.log().concat().contains("panicked"));
}

pub(super) fn an_allowed_origin_uses_a_token_but_no_identity_header(name: &'static str) {
    let (test, token) = (Test::new(name), "0123456789abcdef0123456789abcdef");
    test.write("token", token);
    test.write(
        "e.yml",
        "access: {anonymous: [health], tokens: [{user: ui, token_file: token}], \
         proxy: {user_header: X-User, groups_header: X-Groups, from: [127.0.0.2/32]}, \
         grants: [{users: [ui], may: [read, post]}]}",
    );
    let flags = ["--web.cors.origin=https://ui", "--config.extensions-file=e.yml"];
    let program = test.run(&flags).expect("it runs");
    let send = |line: &str, origin: &str, more: &str| {
        ask(&program, line, &format!("Origin: https://{origin}\r\n{more}"), "")
    };
    let wanted = "Access-Control-Request-Method: GET\r\n\
        Access-Control-Request-Headers: *,authorization,x-groups,x-trace,X_User\r\n";
    let response = send("OPTIONS /api/v2/alerts", "ui", wanted);
    assert_eq!(response.status, 204);
    assert_eq!(response.header("access-control-allow-headers"), Some("authorization,x-trace"));
    for (line, origin, more, status) in [
        ("OPTIONS /api/v2/alerts", "other", wanted, 401),
        ("OPTIONS /metrics", "ui", wanted, 401),
        ("GET /api/v2/alerts", "ui", wanted, 401),
        ("GET /api/v2/alerts", "ui", &format!("Authorization: Bearer {token}\r\n"), 200),
    ] {
        assert_eq!(send(line, origin, more).status, status, "{line} from {origin}");
    }
}

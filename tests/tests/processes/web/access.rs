//! Access rules: identities, the permission of every route, reloads and the audit trail.

use std::path::Path;

use campana_config::join_extensions;
use campana_tests::{
    drivers::{Ctl, Output, Program, built_program, ctl, tool},
    http::{self, Response},
};
use serde_json::{Value, json};

use super::{
    TIMEOUT, TLS, Test, read,
    users::{USERS, basic},
};

const PERMISSIONS: [&str; 11] = [
    "health",
    "metrics",
    "read",
    "post",
    "beat",
    "page",
    "acknowledge",
    "silence",
    "override",
    "reload",
    "admin",
];

pub(super) const PROXY: &str =
    "proxy: {from: [127.0.0.1], user_header: X-User, groups_header: X-Groups}";

/// Every route: its methods, its path and the permissions of which it needs one.
/// `basic` is any identity.
const ROUTES: &[(&str, &str, &str)] = &[
    ("GET HEAD", "/-/healthy", "health"),
    ("GET HEAD", "/-/ready", "health"),
    ("GET", "/metrics", "metrics"),
    ("POST", "/-/reload", "reload"),
    ("GET", "/", "read"),
    ("GET HEAD", "/a/{id}", "read"),
    ("GET HEAD", "/acknowledge", "read"),
    ("POST", "/acknowledge", "acknowledge"),
    ("GET HEAD", "/alerts/{fingerprint}", "read"),
    ("GET HEAD", "/alerts/{fingerprint}/{id}", "read"),
    ("GET HEAD", "/assets/app.js", "read"),
    ("GET HEAD", "/complete", "read"),
    ("GET HEAD", "/history", "read"),
    ("GET HEAD", "/icon.svg", "read"),
    ("GET HEAD", "/manual/README.html", "read"),
    ("GET HEAD", "/on-call", "read"),
    ("POST", "/on-call", "override"),
    ("GET HEAD", "/page", "read"),
    ("POST", "/page", "page acknowledge"),
    ("GET HEAD", "/settings", "read"),
    ("GET", "/sign-in", "basic"),
    ("GET HEAD", "/silences", "read"),
    ("GET HEAD", "/silences/new", "read"),
    ("GET HEAD", "/silences/preview", "read"),
    ("GET HEAD", "/silences/{silenceID}", "read"),
    ("GET HEAD", "/silences/{silenceID}/edit", "read"),
    ("GET HEAD", "/status", "read"),
    ("POST", "/status", "acknowledge"),
    ("GET HEAD POST", "/what-if", "admin"),
    ("GET POST", "/api/v1/alerts", "basic"),
    ("GET POST", "/api/v1/silences", "basic"),
    ("GET DELETE", "/api/v1/silence/{silenceID}", "basic"),
    ("GET", "/api/v1/status", "basic"),
    ("GET", "/api/v1/receivers", "basic"),
    ("GET", "/api/v2/acknowledgements", "read"),
    ("POST", "/api/v2/acknowledgements", "acknowledge"),
    ("GET", "/api/v2/acknowledgements/{id}", "read"),
    ("DELETE", "/api/v2/acknowledgements/{id}", "acknowledge"),
    ("GET", "/api/v2/alerts", "read"),
    ("POST", "/api/v2/alerts", "post"),
    ("GET", "/api/v2/alerts/groups", "read"),
    ("GET", "/api/v2/alerts/{fingerprint}/explain", "read"),
    ("POST", "/api/v2/escalations", "acknowledge"),
    ("DELETE", "/api/v2/heartbeat-failures/{name}", "acknowledge"),
    ("GET", "/api/v2/heartbeats", "read"),
    ("GET HEAD POST", "/api/v2/heartbeats/{name}", "beat"),
    ("GET HEAD POST", "/api/v2/heartbeats/{name}/{status}", "beat"),
    ("GET", "/api/v2/history", "read"),
    ("GET", "/api/v2/history/files", "admin"),
    ("GET", "/api/v2/history/problems", "read"),
    ("GET", "/api/v2/history/report", "read"),
    ("GET", "/api/v2/history/shifts", "read"),
    ("GET", "/api/v2/maintenance-windows", "read"),
    ("GET", "/api/v2/openapi.yaml", "read"),
    ("GET", "/api/v2/overrides", "read"),
    ("POST", "/api/v2/overrides", "override"),
    ("DELETE", "/api/v2/overrides/{id}", "override"),
    ("GET", "/api/v2/pages", "read"),
    ("POST", "/api/v2/pages", "page"),
    ("DELETE", "/api/v2/pages/{id}", "page acknowledge"),
    ("GET", "/api/v2/receivers", "read"),
    ("GET", "/api/v2/receivers/health", "read"),
    ("POST", "/api/v2/receivers/test", "admin acknowledge"),
    ("GET", "/api/v2/schedules", "read"),
    ("GET", "/api/v2/schedules/{name}/calendar.ics", "read"),
    ("GET", "/api/v2/silence/{silenceID}", "read"),
    ("DELETE", "/api/v2/silence/{silenceID}", "silence"),
    ("GET", "/api/v2/silences", "read"),
    ("POST", "/api/v2/silences", "silence"),
    ("POST", "/api/v2/silences/forecast", "read"),
    ("POST", "/api/v2/silences/import", "silence"),
    ("GET", "/api/v2/status", "read"),
    ("POST", "/api/v2/what-if", "admin"),
    ("GET DELETE", "/api/v2/what-if/{id}", "admin"),
    ("GET", "/api/v2/whoami", "basic"),
];

/// Starts a server with the lines of an `access` section, and a web configuration.
pub(super) fn start(test: &Test, rules: &[&str], web: &str, flags: &[&str]) -> Program {
    write_rules(test, rules);
    test.write("web.yml", web);
    let file = format!("--config.extensions-file={}", test.pki().path("extensions.yml").display());
    test.run(&[&[&*file, &test.web_flag()], flags].concat()).expect("it runs")
}

pub(super) fn write_rules(test: &Test, rules: &[&str]) {
    test.write("extensions.yml", &format!("access:\n  {}\n", rules.join("\n  ")));
}

pub(super) fn user(name: &str) -> String {
    format!("X-User: {name}\r\n")
}

pub(super) fn send(program: &Program, line: &str, headers: &str, body: &str) -> Response {
    let (to, length) = (program.address(), body.len());
    let text = format!(
        "{line} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\nContent-Type: application/json\r\n\
         Content-Length: {length}\r\n{headers}\r\n{body}"
    );
    http::raw(to, text.as_bytes()).expect("a response")
}

pub(super) fn status(program: &Program, line: &str, headers: &str) -> u16 {
    send(program, line, headers, "").status
}

pub(super) fn parse(response: &Response) -> Value {
    assert_eq!(response.status, 200, "{}", response.text());
    serde_json::from_slice(&response.body).expect("JSON")
}

pub(super) fn silence(team: &str) -> Value {
    json!({
        "matchers": [{"name": "team", "value": team, "isRegex": false}],
        "startsAt": "2000-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z",
        "createdBy": "forged", "comment": "c",
    })
}

pub(super) fn every_route_needs_its_permission(name: &'static str) {
    let test = Test::new(name);
    let grants = PERMISSIONS.map(|it| format!("{{users: [{it}], may: [{it}]}}")).join(", ");
    let program = start(&test, &[PROXY, &format!("grants: [{grants}]")], "", &[]);
    let permission_of = |method: &str, path: &str| {
        let is_it =
            |row: &&(&str, &str, &str)| row.1 == path && row.0.split(' ').any(|it| it == method);
        ROUTES.iter().find(is_it).map(|row| row.2)
    };
    let description = send(&program, "GET /api/v2/openapi.yaml", &user("read"), "").text();
    let (mut path, mut described) = (String::new(), 0);
    for line in description.lines() {
        if let Some(rest) = line.strip_prefix("  /") {
            path = format!("/api/v2/{}", rest.trim_end_matches(':'));
        } else if ["    get:", "    post:", "    put:", "    delete:"].contains(&line) {
            let method = line.trim_matches([' ', ':']).to_uppercase();
            assert!(permission_of(&method, &path).is_some(), "add {method} {path} to ROUTES");
            described += 1;
        }
    }
    assert!(described > 20, "the operations are found");
    let mut paths: Vec<&str> = ROUTES.iter().map(|row| row.1).chain(["/nowhere"]).collect();
    paths.dedup();
    for path in paths {
        let target = path
            .replace("{silenceID}", "00000000-0000-4000-8000-000000000000")
            .replace("{fingerprint}", "0011223344556677")
            .replace("{id}", "1")
            .replace("{name}", "x")
            .replace("{status}", "0");
        for method in ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"] {
            let line = format!("{method} {target}");
            assert_eq!(status(&program, &line, ""), 401, "{line}");
            let Some(needed) = permission_of(method, path) else {
                let got = status(&program, &line, &user("admin"));
                assert!([404, 405].contains(&got) || method == "OPTIONS", "{line}: {got}");
                continue;
            };
            for held in PERMISSIONS.into_iter().chain(["nothing"]) {
                let got = status(&program, &line, &user(held));
                let is_included = held == "admin" || (held, needed) == ("post", "beat");
                if needed.split(' ').any(|one| one == held) || is_included || needed == "basic" {
                    assert!(![401, 403, 405].contains(&got) && got < 500, "{line} {held}: {got}");
                } else {
                    assert_eq!(got, 403, "{line} with {held}");
                }
            }
        }
    }
    // Hundreds of requests were refused.
    let count = || program.wait_lines(&["Access denied"]).len();
    super::wait("the refusals are logged", || count() >= 21);
    let logged = count();
    assert!((21..=60).contains(&logged), "{logged}");
}

pub(super) fn overrides_are_audited_under_the_name_of_the_user(name: &'static str) {
    let test = Test::new(name);
    let rest = "grants: [{users: [ann], may: [read, override]}]
receivers: [{name: push, log_configs: [{}]}]
people: [{name: bob, via: {push: push}}]
schedules:
- {name: db, location: UTC, fallback: push,
  rotations: [{from: 2020-01-01, every: 1w, people: [bob]}]}";
    let (program, ann) = (start(&test, &[PROXY, rest], "", &[]), user("ann"));
    assert_eq!(status(&program, "POST /on-call", &format!("{ann}Origin: http://other\r\n")), 403);
    let body = r#"{"schedule": "db", "person": "bob", "duration": "1h", "createdBy": "forged"}"#;
    let created = parse(&send(&program, "POST /api/v2/overrides", &ann, body));
    let id = created["overrideID"].as_str().expect("an ID");
    assert_eq!(parse(&send(&program, "GET /api/v2/overrides", &ann, ""))[0]["createdBy"], "ann");
    assert_eq!(status(&program, &format!("DELETE /api/v2/overrides/{id}"), &ann), 200);
    assert!(program.wait_log("override.end", TIMEOUT));
    for action in ["override.create", "override.end"] {
        let (parts, log) = ([action, "user=ann", &format!("{id} db: bob")], program.log());
        assert!(log.iter().any(|line| parts.iter().all(|it| line.contains(it))), "{log:#?}");
    }
}

pub(super) fn only_the_proxy_names_users(name: &'static str) {
    let test = Test::new(name);
    let grants = "grants: [{groups: [sre], may: [admin]}, {users: [ann], may: [read]}]";
    let program = start(&test, &[PROXY, "anonymous: [health]", grants], USERS, &[]);
    let whoami = |headers: &str| send(&program, "GET /api/v2/whoami", headers, "");
    let sam = user("sam") + "X-Groups: other, sre,Gr\u{fc}n\r\n";
    let seen = parse(&whoami(&(sam.clone() + &basic("ann:secret"))));
    assert_eq!(
        json!([seen["user"], seen["source"], seen["groups"]]),
        json!(["sam", "proxy", ["sre"]])
    );
    assert_eq!(parse(&whoami(&(user("") + &basic("ann:secret"))))["source"], "password");
    for bad in [
        user("ann") + &user("sam"),
        user("ann") + &user("j\u{f6}rg"),
        user("") + &user("sam"),
        sam.clone() + "X-Groups: db\r\n",
        user("ann, sam"),
        user("j?rg"),
        user(&"a".repeat(257)),
    ] {
        assert_eq!(status(&program, "GET /-/healthy", &bad), 400, "{bad}");
    }
    for nobody in ["X_User: sam\r\n", "X-Groups: sre\r\n", &basic("ann:wrong"), ""] {
        let response = whoami(nobody);
        assert_eq!((response.status, response.header("www-authenticate")), (401, Some("Basic")));
        assert_eq!(status(&program, "GET /-/ready", nobody), 200, "{nobody}");
    }

    // A failed reload keeps the rules, and a successful one applies to the next request.
    write_rules(&test, &[PROXY, "grants: [{users: [ann], may: [everything]}]"]);
    let failed = send(&program, "POST /-/reload", &sam, "");
    assert!(failed.status == 500 && failed.text().contains("extensions.yml:3:"), "{failed:?}");
    assert_eq!(status(&program, "GET /api/v2/alerts", &user("ann")), 200);
    assert_eq!(status(&program, "GET /metrics", &user("ann")), 403);
    write_rules(&test, &[&PROXY.replace("127.0.0.1", "192.0.2.0/24"), grants]);
    assert_eq!(status(&program, "POST /-/reload", &sam), 200);
    assert_eq!(whoami(&(sam.clone() + "X-Forwarded-For: 192.0.2.1\r\n")).status, 401);
    assert_eq!(parse(&whoami(&(sam + &basic("ann:secret"))))["user"], "ann");
    assert_eq!(status(&program, "GET /-/healthy", ""), 401);
}

pub(super) fn rules_come_and_go_with_reloads(name: &'static str) {
    let test = Test::new(name);
    let program = start(&test, &["anonymous: [reload]"], "", &[]);
    assert!(program.wait_log("all alerts are refused", TIMEOUT));
    for _ in 0..10 {
        assert_eq!(send(&program, "POST /api/v2/alerts", "", "[]").status, 401);
        test.write("extensions.yml", "{}");
        assert_eq!(status(&program, "POST /-/reload", ""), 200);
        assert_eq!(send(&program, "POST /api/v2/alerts", "", "[]").status, 200);
        assert_eq!(parse(&send(&program, "GET /api/v2/whoami", "", ""))["accessControl"], false);
        write_rules(&test, &["anonymous: [reload]"]);
        assert_eq!(status(&program, "POST /-/reload", ""), 200);
    }
}

pub(super) fn only_verified_certificates_name_users(name: &'static str) {
    let test = Test::new(name);
    test.pki().issue("ca", "ann", &["ann.example"]);
    let rules = ["grants: [{users: [ann], may: [read]}]"];
    for (settings, expected) in [
        (", client_ca_file: ca.pem, client_auth_type: VerifyClientCertIfGiven}", 200),
        (", client_auth_type: RequestClientCert}", 401),
    ] {
        let program = start(&test, &rules, &TLS.replace('}', settings), &[]);
        let ask = |shown| {
            let client = test.pki().client(shown);
            client.ask(program.address(), "GET /api/v2/alerts", "").expect("a response").status
        };
        assert_eq!([ask(Some("ann")), ask(None)], [expected, 401], "{settings}");
    }
}

pub(super) fn other_origins_cannot_write_as_a_user(name: &'static str) {
    let test = Test::new(name);
    let rules = [PROXY, "grants: [{users: [sam], may: [admin]}]"];
    let program = start(&test, &rules, "", &["--web.cors.origin=.*"]);
    let own = format!("Origin: {}\r\n", program.url());
    for (methods, path, _) in ROUTES.iter().filter(|row| !row.1.starts_with("/api/v1")) {
        for method in methods.split(' ').filter(|it| ["POST", "DELETE"].contains(it)) {
            let line = format!("{method} {}", path.replace(['{', '}'], ""));
            for foreign in ["Origin: http://other.example\r\n", "Sec-Fetch-Site: same-site\r\n"] {
                assert_eq!(status(&program, &line, &(user("sam") + foreign)), 403, "{line}");
            }
            assert_ne!(status(&program, &line, &(user("sam") + &own)), 403, "{line}");
        }
    }
}

pub(super) fn clients_work_with_a_password(name: &'static str) {
    use_a_password(name, &built_program("campanactl"));
}

pub(super) fn amtool_works_with_a_password(name: &'static str) {
    use_a_password(name, &tool("amtool"));
}

fn use_a_password(name: &'static str, client: &Path) {
    let test = Test::new(name);
    let grant = "grants: [{users: [ann], may: [read, silence], scope: {team: [db, storage]}}]";
    let program = start(&test, &[grant], USERS, &[]);
    let url = format!("--alertmanager.url=http://ann:secret@{}", program.address());
    assert_eq!(
        ctl(&test.directory, &[&url, "whoami"]).success(),
        "User:              ann (by password)\nPermissions:       read, silence\n\
         Scope of silence:  team=\"db\" or team=\"storage\"\n"
    );
    let client = Ctl::of(client, &test.directory).flag(&url);
    let add = |matcher| client.run(&["silence", "add", "-a", "forged", "-c", "c", matcher]);
    let id = add("team=db").success();
    let listed = client.run(&["silence", "query"]).success();
    assert!(listed.contains("ann") && !listed.contains("forged"), "{listed}");
    client.run(&["silence", "expire", id.trim()]).success();
    assert!(add("team=web").failure().contains("403"));
}

pub(super) fn names_stay_text_and_rules_stay_private(name: &'static str) {
    let test = Test::new(name);
    let grants = "grants: [{groups: [sre], may: [admin]}, {users: [unlisted], may: [post]}]";
    let mut program = start(&test, &[PROXY, grants], "", &[]);
    let hostile = "<b id=\"x\">'&";
    let headers = user(hostile) + "X-Groups: sre\r\n";
    for page in ["/", "/settings", "/silences/new", "/status", "/api/v2/status"] {
        let text = send(&program, &format!("GET {page}"), &headers, "").text();
        assert!(!text.contains("<b id=\"x") && !text.contains("unlisted"), "{page}");
        assert!(page.starts_with("/api") || text.contains("&lt;b id=&quot;x&quot;&gt;"), "{page}");
    }
    // Only an import by an admin keeps the author.
    parse(&send(&program, "POST /api/v2/silences", &headers, &silence("a").to_string()));
    let list = json!([silence("b")]).to_string();
    parse(&send(&program, "POST /api/v2/silences/import", &headers, &list));
    for (team, author) in [("a", hostile), ("b", "forged")] {
        let line = format!("GET /api/v2/silences?filter=team%3D{team}");
        assert_eq!(parse(&send(&program, &line, &headers, ""))[0]["createdBy"], author);
    }
    assert_eq!(status(&program, "GET /metrics", &user("unlisted")), 403);
    assert!(program.wait_log("Access denied", TIMEOUT));
    assert_eq!(program.stop(), Ok(0));

    let entries = std::fs::read_dir(test.pki().path("")).expect("the directory exists").flatten();
    let mut data = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with("data"));
    let history = format!("--history={}", data.next().expect("one").path().display());
    let export = |history: &str| ctl(&test.directory, &["history", "export", history]).success();
    assert!(export(&history).contains(r#""kind":"audit","user":"unlisted""#));
    let bundle = test.pki().path("bundle");
    ctl(&test.directory, &["bundle", &history, "bundle"]).success();
    assert!(!export(&format!("--history={}", bundle.display())).contains("audit"));
    let bytes = std::fs::read(bundle).expect("it was written");
    assert!(!String::from_utf8_lossy(&bytes).contains("unlisted"));
}

#[test]
fn ways_around_the_rules_are_reported() {
    let test = Test::new("campana");
    let grants = "grants: [{users: [prometheus], may: [post]}]";
    write_rules(&test, &[&PROXY.replace("127.0.0.1", "0.0.0.0/0"), grants]);
    let file = format!("--config.extensions-file={}", test.pki().path("extensions.yml").display());
    let [main, rules] = ["config.yml", "extensions.yml"].map(|it| read(&test.pki().path(it)));
    let joined = join_extensions(main.as_bytes(), "extensions.yml", rules.as_bytes());
    test.write("joined.yml", &String::from_utf8_lossy(&joined));
    let Output { code, err: text, .. } = ctl(&test.directory, &["check-config", "joined.yml"]);
    assert!(code == 0 && text.contains("covers every address"), "{text}");
    assert!(test.launcher().flags([&file]).start().wait_log("covers every address", TIMEOUT));
}

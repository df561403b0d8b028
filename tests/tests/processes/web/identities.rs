//! Access rules in daily use: tokens, directory names, sign-in, masking and audited outcomes.

use std::{
    thread,
    time::{Duration, Instant},
};

use campana_tests::drivers::ctl;
use serde_json::{Value, json};

use super::{
    TIMEOUT, Test,
    access::{PROXY, parse, send, silence, start, status, user, write_rules},
    users::{USERS, basic},
};

const TOKENS: [&str; 2] = ["first-0123456789abcdef", "second-0123456789abcdef"];

fn bearer(token: &str) -> String {
    format!("Authorization: Bearer {token}\r\n")
}

#[track_caller]
fn until(mut holds: impl FnMut() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() < TIMEOUT, "the condition never held");
        thread::sleep(Duration::from_millis(50));
    }
}

fn check_strictly(test: &Test) -> (i32, String) {
    let file = "--config.extensions-file=extensions.yml";
    let output = ctl(&test.directory, &["check-config", "--strict", file, "config.yml"]);
    (output.code, output.text())
}

pub(super) fn tokens_rotate_and_bad_ones_change_nothing(name: &'static str) {
    let test = Test::new(name);
    test.write("token", &format!("{}\n", TOKENS[0]));
    test.write("template", "${PROMETHEUS_BEARER_TOKEN}");
    let mut rules = [
        "tokens: [{user: prometheus, token_file: token}]",
        "anonymous: [reload, read]",
        "grants: [{users: [prometheus], may: [post]}]",
    ];
    let program = start(&test, &rules, USERS, &["--log.level=debug"]);
    let post = |token| send(&program, "POST /api/v2/alerts", &bearer(token), "[]").status;
    assert_eq!([TOKENS[0], TOKENS[1], &TOKENS[0][..21], ""].map(post), [200, 401, 401, 401]);
    let seen = parse(&send(&program, "GET /api/v2/whoami", &bearer(TOKENS[0]), ""));
    assert_eq!([&seen["user"], &seen["source"]], ["prometheus", "token"]);

    test.write("token", TOKENS[1]);
    until(|| TOKENS.map(post) == [401, 200]);
    test.write("token", "tiny-0123456789");
    until(|| {
        assert_eq!([post(TOKENS[1]), post("tiny-0123456789")], [200, 401]);
        program.log().iter().any(|it| it.contains("keeping its previous token"))
    });
    test.write("copy", TOKENS[0]);
    for (tokens, error) in [
        (rules[0], "must contain one token of 20 to"),
        ("tokens: [{user: prometheus, token_file: none}]", "create the file"),
        ("tokens: [{user: prometheus, token_file: template}]", "contains a placeholder"),
        ("tokens: [{user: a, token_file: copy}, {user: b, token_file: copy}]", "of user \"a\""),
    ] {
        rules[0] = tokens;
        write_rules(&test, &rules);
        let is_explained = |text: &str| text.contains("extensions.yml:2:") && text.contains(error);
        for line in ["POST /-/reload", "POST /-/reload?dry_run=true"] {
            let response = send(&program, line, "", "");
            assert!(
                response.status == 500 && is_explained(&response.text()),
                "{}",
                response.text()
            );
        }
        let (code, text) = check_strictly(&test);
        assert!(code == 1 && is_explained(&text), "{text}");
        let file = test.pki().path("extensions.yml");
        let other = test.launcher().path("--config.extensions-file", &file).try_start();
        assert!(other.is_err_and(|log| log.contains("extensions.yml:2:")));
        assert_eq!(post(TOKENS[1]), 200);
    }
    assert!(!program.log().concat().contains("-0123456789"));
}

pub(super) fn lockouts_and_removed_rules_are_reported(name: &'static str) {
    const LOCKOUT: &str = "no user with the permission post can authenticate";
    let test = Test::new(name);
    let rules = ["anonymous: [reload, read, metrics]", "grants: [{users: [p], may: [post]}]"];
    let program = start(&test, &rules, USERS, &[]);
    let text = |line: &str| send(&program, line, &basic("ann:secret"), "").text();
    assert!(program.wait_log(LOCKOUT, TIMEOUT) && text("POST /-/reload").contains(LOCKOUT));
    assert!(matches!(check_strictly(&test), (1, text) if text.contains(LOCKOUT)));
    assert!(!text("GET /").contains("were refused"));
    assert_eq!(status(&program, "POST /api/v2/alerts", ""), 401);
    assert_eq!(status(&program, "POST /api/v2/heartbeats/job", ""), 401);
    assert_eq!(status(&program, "POST /api/v2/silences", ""), 401);
    let counts = |code: u16, count: u16| {
        let line = format!("campana_posts_refused_total{{code=\"{code}\"}} {count}\n");
        text("GET /metrics").contains(&line)
    };
    super::wait("the challenge expires", || counts(401, 2));
    assert_eq!(status(&program, "POST /api/v2/alerts", &basic("ann:secret")), 403);
    assert!(counts(400, 0) && counts(401, 2) && counts(403, 1));
    assert!(["GET /", "GET /status"].iter().all(|it| text(it).contains("got status 403")));
    assert!(text("GET /status").contains("the sender has the permission post"));
    assert_eq!(status(&program, "POST /api/v2/heartbeats/job", &basic("ann:secret")), 403);
    let page = text("GET /status");
    assert!(page.contains("a heartbeat was refused") && page.contains("has the permission beat"));
    assert!(!page.contains("has the permission post"));
    test.write("web.yml", &USERS.replace("bob:", "p:"));
    assert_eq!(text("POST /-/reload"), "");

    test.write("extensions.yml", "{}");
    for (line, is_on) in [("POST /-/reload?dry_run=true", 1), ("POST /-/reload", 0)] {
        assert!(text(line).contains("the access rules were removed"), "{line}");
        assert!(text("GET /metrics").contains(&format!("\ncampana_access_rules_enabled {is_on}")));
    }
    assert!(program.wait_log("the access rules were removed", TIMEOUT));
    assert!(program.wait_log("action=access.disable", TIMEOUT));
    assert!(text("GET /").contains("The last reload removed the access rules"));
}

pub(super) fn only_whole_names_match(name: &'static str) {
    let test = Test::new(name);
    let mut rules = [
        PROXY,
        "anonymous: [reload]",
        "grants:",
        "- {users: ['*'], may: [read]}",
        "- {groups: [CN=admins, 'CN=Grün,OU=Ops'], may: [admin]}",
    ];
    let program = start(&test, &rules, "", &[]);
    assert!(program.wait_log("only whole names match", TIMEOUT));
    let whoami = |name: &str, groups: &str| {
        let headers = format!("{}X-Groups: {groups}\r\n", user(name));
        let it = parse(&send(&program, "GET /api/v2/whoami", &headers, ""));
        assert_eq!(it["user"], name);
        json!([it["groups"], it["unmatchedGroups"], it["permissions"].as_array().map(Vec::len)])
    };
    let (wiki, ops) = ("CN=admins,OU=Wiki", "CN=Grün,OU=Ops");
    assert_eq!(whoami("张伟", wiki), json!([[], [wiki], 2]));
    assert_eq!(whoami("CN=Jörg,O=x", &format!("db,{ops}")), json!([[ops], ["db"], 11]));
    assert_eq!(status(&program, "GET /", ""), 401);
    let proxy = PROXY.replace('}', ", groups_separator: ';'}");
    rules[0] = &proxy;
    write_rules(&test, &rules);
    assert_eq!(status(&program, "POST /-/reload", ""), 200);
    assert_eq!(whoami("ann", &format!("{wiki}; {ops}")), json!([[ops], [wiki], 11]));
    test.write("http.yml", "http_headers: {X-User: {values: [ann]}, X-Groups: {values: [a;b]}}");
    let url = format!("--alertmanager.url={}", program.url());
    let shown = ctl(&test.directory, &[&url, "--http.config.file=http.yml", "whoami"]).success();
    assert!(shown.contains("Groups without a grant:  a, b\n"), "{shown}");
}

pub(super) fn a_reader_signs_in_and_gets_silences_within_the_scope(name: &'static str) {
    let test = Test::new(name);
    let grants = "grants: [{users: [ann], may: [silence], scope: {team: [db, ops]}}]";
    let flags = ["--web.external-url=http://alerts.example"];
    let program = start(&test, &["anonymous: [read, post]", grants], USERS, &flags);
    assert!(send(&program, "GET /", "", "").text().contains(r#"href="/sign-in""#));
    let asked = send(&program, "GET /sign-in", "", "");
    assert_eq!((asked.status, asked.header("www-authenticate")), (401, Some("Basic")));
    let ann = basic("ann:secret");
    for (from, to) in [("/acknowledge?a=b", "/acknowledge?a=b"), ("//h/", "/"), ("/sign-in", "/")] {
        let back = send(&program, "GET /sign-in", &format!("{ann}Referer: http://h{from}\r\n"), "");
        assert_eq!((back.status, back.header("location")), (303, Some(to)));
    }

    let alerts = json!(["ops", "web"].map(|team| json!({"labels": {"job": "j", "team": team}})));
    assert_eq!(send(&program, "POST /api/v2/alerts", "", &alerts.to_string()).status, 200);
    for (query, expected) in [
        ("", &["db"][..]),
        ("filter=job%3Dj", &["j", "ops"]),
        ("filter=team%3Dweb", &["web"]),
        ("set=&filter=job%3Dj", &["j"]),
    ] {
        let page = send(&program, &format!("GET /silences/new?{query}"), &ann, "").text();
        let sets = page.split("data-sets=\"").nth(1).and_then(|it| it.split('"').next());
        let sets: Vec<Vec<Value>> =
            serde_json::from_str(&sets.expect("a form").replace("&quot;", "\"")).expect("JSON");
        assert!(sets.concat().iter().map(|it| &it["value"]).eq(expected), "{query}: {sets:?}");
    }

    // `Host` is the server's address, as behind a proxy that rewrites it.
    let post = |line, origin| {
        send(&program, line, &format!("{ann}Origin: {origin}\r\n"), &silence("db").to_string())
    };
    for line in ["POST /api/v2/silences", "POST /acknowledge"] {
        let text = post(line, "http://other.example").text();
        assert!(text.contains("--web.external-url") && !text.contains("cors"), "{text}");
    }
    assert_eq!(post("POST /api/v2/silences", "http://alerts.example").status, 200);
}

pub(super) fn only_admins_see_phone_numbers(name: &'static str) {
    let test = Test::new(name);
    // A server without rules responds to Twilio's path with status 404.
    let mock = test.run(&[]).expect("it runs");
    let twilio = json!({
        "api_url": mock.url(), "account_sid": "a", "auth_token": "hidden",
        "from": "+15555550100", "to": ["+15555550101", "+15555550102"],
    });
    let receivers = json!([{"name": "sms", "twilio_configs": [twilio]}]);
    let config = json!({"route": {"receiver": "sms", "group_wait": "0s"}, "receivers": receivers});
    test.write("config.yml", &config.to_string());
    let rules = [PROXY, "anonymous: [read, post]", "grants: [{users: [sam], may: [admin]}]"];
    let program = start(&test, &rules, "", &[]);
    send(&program, "POST /api/v2/alerts", "", r#"[{"labels": {"alertname": "Down"}}]"#);
    let alerts = parse(&send(&program, "GET /api/v2/alerts", "", ""));
    let alert = format!("/alerts/{}", alerts[0]["fingerprint"].as_str().expect("a string"));
    for path in [
        "/api/v2/history",
        "/api/v2/receivers/health",
        "/api/v2/status",
        "/status",
        &alert,
        &format!("/api/v2{alert}/explain"),
    ] {
        let text = |headers: &str| send(&program, &format!("GET {path}"), headers, "").text();
        until(|| text(&user("sam")).contains("+15555550101"));
        for text in [text(""), text(&user("ann"))] {
            assert!(!text.contains("5555501") && text.contains("secret"), "{path}: {text}");
        }
    }
    let url = format!("--alertmanager.url={}", program.url());
    let run = |args: &[&str]| ctl(&test.directory, &[&[&*url], args].concat()).success();
    assert_eq!(run(&["config", "routes", "test", "a=b"]), "sms\n");
    for format in ["--output=simple", "--output=json", "--csv"] {
        assert!(run(&["report", format]).contains("Down"), "{format}");
    }
    send(&program, "POST /api/v2/receivers/test?receiver=sms", &user("sam"), "");
    assert!(program.wait_log("failed\" component=audit user=sam", TIMEOUT));
}

pub(super) fn the_trail_has_outcomes_authors_and_rule_changes(name: &'static str) {
    let test = Test::new(name);
    let mut rules = [PROXY, "grants: [{users: [ann], may: [admin]}]", "anonymous: [post]"];
    let program = start(&test, &rules, USERS, &[]);
    let call = |line, body: &Value| send(&program, line, &user("ann"), &body.to_string()).status;
    let (mut past, mut own) = (silence("b"), silence("c"));
    (past["endsAt"], own["createdBy"]) = (json!("2001-01-01T00:00:00Z"), json!("ann"));
    assert_eq!(call("POST /api/v2/silences", &silence("a")), 200);
    assert_eq!(call("POST /api/v2/silences/import", &json!([past, own])), 200);
    for (anonymous, expected) in [("anonymous: [x]", 500), ("anonymous: [post, read]", 200)] {
        rules[2] = anonymous;
        write_rules(&test, &rules);
        assert_eq!(call("POST /-/reload", &Value::Null), expected);
    }
    let url = format!("--alertmanager.url=http://ann:secret@{}", program.address());
    let export = || ctl(&test.directory, &[&url, "history", "export", "--user=ann"]).success();
    until(|| export().lines().count() >= 7);
    let describe = |line: &str| {
        let record: Value = serde_json::from_str(line).expect("JSON");
        let fields = ["action", "outcome", "endsAt", "author"].map(|it| record[it].as_str());
        fields.into_iter().flatten().collect::<Vec<_>>().join(" ")
    };
    assert_eq!(
        export().lines().map(describe).collect::<Vec<_>>(),
        [
            "silence.create succeeded 2100-01-01T00:00:00.000Z forged",
            "silence.create succeeded 2100-01-01T00:00:00.000Z",
            "silence.create failed 2001-01-01T00:00:00.000Z forged",
            "reload failed",
            "access.remove succeeded",
            "access.add succeeded",
            "reload succeeded"
        ]
    );
    let timeline = ctl(&test.directory, &[&url, "history", "--user=ann"]).success();
    for part in ["until 2100-", "for \"forged\"", "FAILED", "access.add anonymous may read, post"] {
        assert!(timeline.contains(part), "{part}: {timeline}");
    }
}

//! Basic auth, response headers and rate limiting.

use std::{thread, time::Instant};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use campana_tests::http::{self, Response};

use super::{Program, TIMEOUT, TLS, Test, wait};

/// `ann` has the password `secret`, `bob` has `p:w ord`, and `x` has `geheim`. Each hash has a
/// different cost.
pub(super) const USERS: &str = "basic_auth_users:
  ann: $2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW
  bob: $2a$06$abcdefghijklmnopqrstuunjRB3aHDvPF1oP9B4ZNQXBDSNK6MY12
  'x': $2b$05$abcdefghijklmnopqrstuuVWu8RjbNovPZWAMRdd7iqaaG0mI53Uu
";

pub(super) fn basic(user_and_password: &str) -> String {
    format!("Authorization: Basic {}\r\n", STANDARD.encode(user_and_password))
}

fn ask(program: &Program, line: &str, headers: &str) -> Response {
    let to = program.address();
    let text = format!("{line} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\n{headers}\r\n");
    http::raw(to, text.as_bytes()).expect("a response")
}

fn status(program: &Program, user_and_password: &str) -> u16 {
    ask(program, "GET /api/v2/status", &basic(user_and_password)).status
}

pub(super) fn basic_auth_checks_passwords(name: &'static str) {
    let test = Test::new(name);
    let program = test.start(USERS);
    for line in [
        "GET /",
        "GET /-/healthy",
        "GET /metrics",
        "HEAD /-/ready",
        "GET /api/v2/alerts",
        "DELETE /api/v2/silence/x",
        "OPTIONS /api/v2/alerts",
        "GET /nowhere",
    ] {
        let response = ask(&program, line, "");
        assert_eq!(response.status, 401, "{line}");
        assert_eq!(response.header("www-authenticate"), Some("Basic"), "{line}");
        let body = if line.starts_with("HEAD") { "" } else { "Unauthorized\n" };
        assert_eq!(response.text(), body, "{line}");
    }
    let body = "[{}]".repeat(100_000);
    let response = program.request("POST", "/api/v2/alerts", body.as_bytes()).expect("a response");
    assert_eq!(response.status, 401);
    // Check twice, because successful logins are cached.
    for _ in 0..2 {
        for right in ["ann:secret", "bob:p:w ord", "x:geheim"] {
            assert_eq!(status(&program, right), 200, "{right}");
        }
        for wrong in ["ann:geheim", "ann:", "ann", "", "bob:p", "nobody:secret", ":", "x:geheim "] {
            assert_eq!(status(&program, wrong), 401, "{wrong}");
        }
    }
    let lower = basic("ann:secret").replace("Basic", "bAsIc");
    assert_eq!(ask(&program, "GET /metrics", &lower).status, 200);
    let other = basic("ann:secret").replace("Basic", "Bearer");
    assert_eq!(ask(&program, "GET /metrics", &other).status, 401);
    let metrics = ask(&program, "GET /metrics", &basic("ann:secret")).text();
    // Alertmanager's own metrics do not count rejected requests.
    let counted = Vec::from_iter(metrics.lines().filter(|it| it.contains("code=\"401\"")));
    assert_eq!(counted, ["campana_posts_refused_total{code=\"401\"} 1"]);
    let log = program.log().join("\n");
    assert!(!log.contains("secret") && !log.contains("$2y$"), "{log}");
}

/// Returns the number of posts that count as refused with 401.
fn refused_posts(program: &Program) -> u64 {
    let metrics = ask(program, "GET /metrics", &basic("ann:secret")).text();
    let prefix = "campana_posts_refused_total{code=\"401\"} ";
    let count = metrics.lines().find_map(|line| line.strip_prefix(prefix));
    count.expect("a sample").parse().expect("a number")
}

pub(super) fn a_password_after_a_challenge_is_no_refusal(name: &'static str) {
    let test = Test::new(name);
    test.write("extensions.yml", "heartbeats: [{name: healthy}, {name: wrong}, {name: without}]");
    test.write("web.yml", USERS);
    let extensions = test.directory.path().join("extensions.yml");
    let extensions = format!("--config.extensions-file={}", extensions.display());
    let program = test.run(&[&test.web_flag(), &extensions]).expect("it runs");
    let beat = |name: &str, headers: &str| {
        ask(&program, &format!("GET /api/v2/heartbeats/{name}"), headers).status
    };
    for _ in 0..3 {
        assert_eq!([beat("healthy", ""), beat("healthy", &basic("ann:secret"))], [401, 200]);
    }
    assert_eq!([beat("wrong", ""), beat("wrong", &basic("ann:guess"))], [401, 401]);
    assert_eq!(refused_posts(&program), 1);
    // This challenge is the last to expire.
    assert_eq!(beat("without", ""), 401);
    wait("it is logged", || {
        refused_posts(&program) > 1 && program.log().concat().contains("heartbeat without")
    });
    assert_eq!(refused_posts(&program), 2);
    assert!(!program.log().concat().contains("heartbeat healthy"));
}

pub(super) fn many_wrong_passwords_lock_nobody_out(name: &'static str) {
    let test = Test::new(name);
    let program = test.start(USERS);
    assert_eq!(status(&program, "ann:secret"), 200);
    thread::scope(|scope| {
        let guesses: Vec<_> = (0..90)
            .map(|n| {
                scope.spawn({
                    let program = &program;
                    move || status(program, &format!("u{n}:x"))
                })
            })
            .collect();
        // A cached login does not queue behind the guesses.
        let began = Instant::now();
        while !guesses.iter().all(thread::ScopedJoinHandle::is_finished) {
            assert_eq!(status(&program, "ann:secret"), 200);
            assert!(began.elapsed() < TIMEOUT * 10, "the guesses take too long");
        }
        for guess in guesses {
            let status = guess.join().expect("no panic");
            assert!(status == 401 || status == 503, "{status}");
        }
    });
    assert_eq!(status(&program, "x:geheim"), 200);
}

pub(super) fn users_are_reloaded(name: &'static str) {
    let test = Test::new(name);
    let program = test.start(USERS);
    assert_eq!(status(&program, "ann:secret"), 200);
    test.write("web.yml", &USERS.replace("ann:", "carl:"));
    wait("carl is known", || status(&program, "carl:secret") == 200);
    assert_eq!(status(&program, "ann:secret"), 401);
    test.write("web.yml", "basic_auth_users: {carl: nonsense}\n");
    wait("the broken file is seen", || {
        assert_eq!(status(&program, "carl:secret"), 200, "what works stays");
        program.log().iter().any(|line| line.contains("not a bcrypt hash"))
    });
    let logged = program.log().iter().filter(|line| line.contains("not a bcrypt hash")).count();
    assert_eq!(logged, 1, "once is enough");
    for (text, error) in [("", "has no settings"), ("basic_auth_users: {}", "be switched off")] {
        test.write("web.yml", text);
        wait("the file is refused", || {
            assert_eq!(ask(&program, "GET /-/healthy", "").status, 401, "{text:?}");
            program.log().iter().any(|line| line.contains(error))
        });
    }
}

pub(super) fn headers_are_set(name: &'static str) {
    let test = Test::new(name);
    let policy =
        |response: &Response| response.header("content-security-policy").map(str::to_owned);
    let plain = test.run(&[]).expect("it runs");
    for page in ["/", "/silences", "/status", "/silences/new"] {
        let response = ask(&plain, &format!("GET {page}"), "");
        let policy = policy(&response).unwrap_or_default();
        assert!(policy.contains("default-src 'none'"), "{page}: {policy}");
        assert!(policy.contains("frame-ancestors 'none'") && !policy.contains("unsafe"));
        assert_eq!(response.header("x-frame-options"), Some("deny"));
        assert_eq!(response.header("x-content-type-options"), Some("nosniff"));
        assert_eq!(response.header("referrer-policy"), Some("same-origin"));
    }
    drop(plain);
    let headers = "http_server_config:\n  headers:\n    Strict-Transport-Security: max-age=3600\n    \
                   X-Frame-Options: SAMEORIGIN\n    Content-Security-Policy: \"default-src 'self'\"\n";
    let program = test.start(&format!("{TLS}{headers}{USERS}"));
    let client = test.pki().client(None);
    for (line, user, status) in [
        ("GET /", "ann:secret", 200),
        ("GET /-/healthy", "ann:secret", 200),
        ("GET /api/v2/silences", "ann:secret", 200),
        ("GET /", "ann:wrong", 401),
        ("GET /nowhere", "ann:secret", 404),
    ] {
        let response = client.ask(program.address(), line, &basic(user)).expect("a response");
        assert_eq!(response.status, status, "{line}");
        assert_eq!(response.header("strict-transport-security"), Some("max-age=3600"), "{line}");
        assert_eq!(response.header("x-frame-options"), Some("SAMEORIGIN"), "{line}");
        assert_eq!(policy(&response).as_deref(), Some("default-src 'self'"), "{line}");
        let count = response.head.to_lowercase().matches("content-security-policy").count();
        assert_eq!(count, 1, "{line}");
    }
}

pub(super) fn the_rate_is_limited(name: &'static str) {
    let test = Test::new(name);
    let program = test.start("rate_limit: {interval: 1h, burst: 5}\n");
    let responses: Vec<Response> = (0..7).map(|_| ask(&program, "GET /-/healthy", "")).collect();
    let statuses: Vec<u16> = responses.iter().map(|response| response.status).collect();
    assert_eq!(statuses, [200, 200, 200, 200, 200, 429, 429]);
    assert_eq!(responses[6].text(), "Too Many Requests\n");
    let program = test.start("rate_limit: {interval: 100ms, burst: 1}\n");
    wait("a token comes back", || ask(&program, "GET /-/healthy", "").status == 200);
    wait("and another", || ask(&program, "GET /-/healthy", "").status == 200);
}

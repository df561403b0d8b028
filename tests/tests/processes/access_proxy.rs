//! Access control from end to end: both servers behind nginx, configured as docs/ACCESS.md says,
//! with Prometheus, amtool and a browser as clients.

use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use campana_tests::{
    browser::{CHROMIUM, chromium, directory},
    cluster::free_address,
    drivers::{Ctl, Launcher, Program, built_program, ctl, start_prometheus, tool},
    http, nginx,
};
use serde_json::{Value, json};

const MANUAL: &str = include_str!("../../../docs/ACCESS.md");

const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the first code block of a language in the manual.
fn recipe(language: &str) -> &'static str {
    let (_, rest) = MANUAL.split_once(&format!("```{language}\n")).expect("the manual has one");
    rest.split_once("```").expect("the block ends").0
}

/// A server behind nginx. Every user's password is `secret`.
struct Deployment {
    server: Program,
    proxy: Program,
    data: PathBuf,
}

impl Deployment {
    fn start(name: &str, root: &Path) -> Self {
        let (root, rules) = (root.join(name), root.join(name).join("extensions.yml"));
        fs::create_dir_all(&root).expect("the directory is writable");
        // nginx connects from its own loopback address, so that this test is not the proxy.
        fs::write(&rules, recipe("yaml").replace("127.0.0.1/32", "127.0.0.2/32")).expect("written");
        let users = ["ann", "bob", "sam", "prometheus"].map(|it| format!("{it}:{{PLAIN}}secret\n"));
        fs::write(root.join("htpasswd"), users.concat()).expect("written");
        let data = root.join("data");
        let text = "{route: {receiver: team}, receivers: [{name: team, log_configs: [{}]}]}";
        let server = Launcher::new(&built_program(name), &root)
            .config(text)
            .path("--config.extensions-file", &rules)
            .start();
        let address = free_address();
        let http = recipe("nginx")
            .replace("127.0.0.1:8080", &address.to_string())
            .replace("127.0.0.1:9093", &server.address().to_string());
        let proxy = nginx::start_with(&root, address, &format!("proxy_bind 127.0.0.2; {http}"));
        Self { server, proxy: proxy.unwrap_or_else(|why| panic!("{why}")), data }
    }

    /// Makes a request through nginx. Returns the status and the body.
    fn call(&self, user: &str, line: &str, body: &Value) -> (u16, Value) {
        let password = STANDARD.encode(format!("{user}:secret"));
        // nginx must replace what the client claims.
        let headers = format!("Authorization: Basic {password}\r\n{FORGED}");
        send(self.proxy.address(), line, &headers, body)
    }

    fn get(&self, path: &str) -> Value {
        let (status, body) = self.call("sam", &format!("GET /api/v2/{path}"), &Value::Null);
        assert_eq!(status, 200, "{body}");
        body
    }
}

const FORGED: &str = "X-Forwarded-User: sam\r\nX-Forwarded-Groups: sre\r\n";

fn send(to: SocketAddr, line: &str, headers: &str, body: &Value) -> (u16, Value) {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let text = format!(
        "{line} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\nContent-Type: application/json\r\n\
         Content-Length: {}\r\n{headers}\r\n{body}",
        body.len()
    );
    let response = http::raw(to, text.as_bytes()).expect("a response");
    (response.status, serde_json::from_slice(&response.body).unwrap_or_default())
}

fn prometheus_for(root: &Path, targets: &[Deployment]) -> Program {
    let rule = |team| json!({"alert": "Down", "expr": "vector(1)", "labels": {"team": team}});
    let rules = json!({"groups": [{"name": "g", "rules": [rule("db"), rule("web")]}]});
    let targets: Vec<String> = targets.iter().map(|it| it.proxy.address().to_string()).collect();
    let config = json!({
        "global": {"evaluation_interval": "1s"},
        "rule_files": ["rules.yml"],
        "alerting": {"alertmanagers": [{
            "basic_auth": {"username": "prometheus", "password": "secret"},
            "static_configs": [{"targets": targets}],
        }]},
    });
    fs::write(root.join("rules.yml"), rules.to_string()).expect("written");
    fs::write(root.join("prometheus.yml"), config.to_string()).expect("written");
    start_prometheus(root, "1s")
}

fn silence(id: &str, value: &str, (is_regex, is_equal): (bool, bool)) -> Value {
    json!({
        "id": id,
        "matchers": [{"name": "team", "value": value, "isRegex": is_regex, "isEqual": is_equal}],
        "startsAt": "2000-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z",
        "createdBy": "bob", "comment": "c",
    })
}

/// Has ann, of team db, try to affect the alert and the silence of team web.
fn try_the_other_team(deployment: &Deployment, theirs: &str) {
    const EQUAL: (bool, bool) = (false, true);
    let before = deployment.get("silences");
    let mut all = before.as_array().expect("a list").iter();
    let own = all.find(|it| it["createdBy"] == "ann").expect("the browser has created one");
    let own = own["id"].as_str().expect("an ID");
    let attempts = [
        silence("", "db|web", (true, true)),
        silence("", "db", (false, false)),
        silence("", "db", (true, false)),
        silence(own, "web", EQUAL),
        silence(theirs, "db", EQUAL),
    ];
    let names_the_matcher = |text: &Value| {
        text.as_str().is_some_and(|it| it.ends_with(r#"matcher team="db" or team="storage""#))
    };
    let expiry = (format!("DELETE /api/v2/silence/{theirs}"), &Value::Null);
    let posts = attempts.iter().map(|body| ("POST /api/v2/silences".to_owned(), body));
    for (line, body) in posts.chain([expiry]) {
        let (status, text) = deployment.call("ann", &line, body);
        assert!(status == 403 && names_the_matcher(&text), "{line} {body}: {status} {text}");
    }
    let (_, result) = deployment.call("ann", "POST /api/v2/silences/import", &json!(attempts));
    let errors = result["errors"].as_array().expect("a list");
    assert_eq!(errors.iter().filter(|it| names_the_matcher(&it["message"])).count(), 5, "{result}");
    let resolve = json!([{"labels": {"team": "web"}, "endsAt": "2000-01-01T00:00:00Z"}]);
    assert_eq!(deployment.call("ann", "POST /api/v2/alerts", &resolve).0, 403);
    assert_eq!(deployment.get("silences"), before);
    for (team, state) in [("db", "suppressed"), ("web", "active")] {
        let alerts = deployment.get(&format!("alerts?filter=team%3D{team}"));
        assert_eq!(alerts[0]["status"]["state"], state, "{team}");
    }
}

/// Checks the audit trail of a stopped server, in history and in the log.
fn check_the_trail(deployment: &Deployment, home: &Path) {
    let log = deployment.server.log();
    let history = format!("--history={}", deployment.data.display());
    let refused = |action: &str, count| vec![format!("{action} refused"); count];
    let attempts = [refused("silence.create", 3), refused("silence.update", 2)].concat();
    let ann = [
        vec!["silence.create".to_owned()],
        refused("silence.create", 1),
        attempts.clone(),
        refused("silence.expire", 1),
        attempts,
        refused("request", 1),
    ];
    for (user, expected) in [
        ("ann", ann.concat()),
        ("bob", vec!["silence.create".to_owned(), "silence.expire".to_owned()]),
        ("sam", vec!["receiver.test".to_owned(), "reload".to_owned()]),
    ] {
        let flag = format!("--user={user}");
        let lines = ctl(home, &["history", "export", &history, &flag]).success();
        let describe = |line: &str| {
            let record: Value = serde_json::from_str(line).expect("JSON");
            let suffix = if record["refusal"].is_null() { "" } else { " refused" };
            format!("{}{suffix}", record["action"].as_str().expect("an action"))
        };
        assert_eq!(lines.lines().map(describe).collect::<Vec<_>>(), expected, "{lines}");
        let timeline = ctl(home, &["history", &history, &flag]).success();
        assert_eq!(timeline.matches(&format!(" {user} from 127.0.0.2")).count(), expected.len());
        let logged = log.iter().filter(|line| line.contains(&format!("audit user={user} ")));
        assert_eq!(logged.count(), expected.len(), "{log:#?}");
    }
    let timeline = ctl(home, &["history", &history]).success();
    assert!(timeline.contains("FIRING") && timeline.contains("anonymous from 127.0.0.1"));
}

#[test]
#[ignore = "needs Prometheus, amtool, Chromium, Node.js and nginx"]
fn a_team_behind_nginx_silences_only_its_own_alerts() {
    let amtool = tool("amtool");
    let chromium = chromium();
    let root = campana_tests::tempdir();
    let root = root.path();
    let deployments = ["campana", "campana-std"].map(|name| Deployment::start(name, root));
    let prometheus = prometheus_for(root, &deployments);
    let began = Instant::now();
    for deployment in &deployments {
        for to in [deployment.proxy.address(), deployment.server.address()] {
            for probe in ["GET /-/healthy", "GET /-/ready"] {
                assert_eq!(send(to, probe, "", &Value::Null).0, 200);
            }
            assert_eq!(send(to, "GET /api/v2/alerts", FORGED, &Value::Null).0, 401);
        }
        while deployment.get("alerts").as_array().is_none_or(|alerts| alerts.len() < 2) {
            assert!(began.elapsed() < TIMEOUT, "Prometheus posts: {:#?}", prometheus.log());
            thread::sleep(Duration::from_millis(100));
        }
    }
    let status = Command::new("node")
        .arg("access.mjs")
        .args(deployments.iter().map(|it| it.proxy.url()))
        .current_dir(directory())
        .env(CHROMIUM, chromium)
        .status();
    assert!(status.expect("node starts").success(), "the test in the browser failed");
    for mut deployment in deployments {
        let url = format!("--alertmanager.url=http://bob:secret@{}", deployment.proxy.address());
        let add = [&*url, "silence", "add", "-a", "me", "-c", "c", "team=web", "instance=other"];
        let theirs = Ctl::of(&amtool, root).run(&add).success();
        try_the_other_team(&deployment, theirs.trim());
        Ctl::of(&amtool, root).run(&[&url, "silence", "expire", theirs.trim()]).success();
        for line in ["POST /api/v2/receivers/test?receiver=team", "POST /-/reload"] {
            assert_eq!(deployment.call("sam", line, &Value::Null).0, 200, "{line}");
        }
        assert_eq!(deployment.server.stop(), Ok(0));
        check_the_trail(&deployment, root);
    }
}

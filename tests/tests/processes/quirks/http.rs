//! HTTP receivers and proxies with one quirk each.

mod http2;
mod receiver;

use std::{
    path::Path,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Ctl, Launcher, Program},
    mock,
};
use serde_json::{Value, json};

use self::receiver::{
    Receiver,
    Step::{self, Close, Reset, Stall},
    Transport,
};

campana_tests::on_both! {
    each_notification_arrives_once_or_fails_with_its_cause,
}

/// The second alert meets the connections that the first has left.
const ALERTS: [&str; 2] = ["FirstAlert", "SecondAlert"];
/// A response that stalls is awaited until shortly before the end of this time.
const FLUSH_TIME: &str = "25s";
const WAIT_MAX: Duration = Duration::from_secs(90);

const STATUS: &str = "HTTP/1.1 200 OK\r\n";
const CHUNKED: &str = "Transfer-Encoding: chunked\r\n\r\n";
const PAUSE: Step = Step::Pause(Duration::from_millis(100));

fn send(text: impl Into<String>) -> Step {
    Step::Send(text.into())
}

/// Returns a complete response with these header lines.
fn response(headers: &str, body: &str) -> Step {
    send(format!("{STATUS}{headers}Content-Length: {}\r\n\r\n{body}", body.len()))
}

fn ok() -> Vec<Step> {
    vec![response("", "ok")]
}

/// The responses whose body is readable, with their names.
fn readable(body: &str) -> Vec<(&'static str, Vec<Step>)> {
    let with = |headers: &str| vec![response(headers, body)];
    let size = body.len();
    let chunks = format!("{size:x};signature={}\n{body}\r\n0\r\nX-Sum: 1\n\r\n", "a".repeat(64));
    let http10 = format!("HTTP/1.0 200 OK\r\n{CHUNKED}");
    vec![
        ("folded", with("X-Policy: a;\r\n  b\r\n")),
        ("spaced", with("X-Frame-Options : deny\r\n")),
        ("invalid-lines", with("no colon\r\nGröße: 1\r\nServer: a\0\r\n")),
        ("many-headers", with(&"Set-Cookie: a=1\r\n".repeat(300))),
        ("large-headers", with(&format!("X-Debug: {}\r\n", "a".repeat(3_000)).repeat(4))),
        ("huge-header", with(&format!("X-Debug: {}\r\n", "a".repeat(600_000)))),
        ("status-line", vec![send(format!("\nHTTP/2.0  200\nContent-Length: {size}\n\n{body}"))]),
        ("interim", vec![send("HTTP/1.1 100 Continue\r\nA: b\r\n\r\n"), response("", body)]),
        ("http10-chunks", vec![send(format!("{http10}{chunks}")), Close]),
        ("http10-no-chunks", vec![send(format!("{http10}{body}")), Close]),
        ("sloppy-chunks", vec![send(format!("{STATUS}{CHUNKED}{chunks}"))]),
        ("ends-by-close", vec![send(format!("{STATUS}\r\n{body}")), Close]),
        ("close-in-list", vec![response("Connection: Upgrade, Close\r\n", body), Stall]),
        ("second-response", vec![response("", body), send("HTTP/1.1 500 No\r\n\r\n"), Stall]),
    ]
}

/// The responses whose body does not end properly, with their names.
fn unfinished(body: &str) -> Vec<(&'static str, Vec<Step>)> {
    let without_length = || send(format!("{STATUS}\r\n{body}"));
    let short = || send(format!("{STATUS}Content-Length: 99\r\n\r\n{body}"));
    let chunk = format!("{:x}\r\n{body}\r\n", body.len());
    vec![
        ("reset", vec![without_length(), Step::Pause(Duration::from_secs(1)), Reset]),
        ("too-short", vec![short(), Close]),
        ("no-last-chunk", vec![send(format!("{STATUS}{CHUNKED}{chunk}")), Close]),
        ("broken-chunk", vec![send(format!("{STATUS}{CHUNKED}{chunk}what\r\n"))]),
        ("stalls", vec![short(), Stall]),
        ("never-closed", vec![without_length(), Stall]),
    ]
}

/// A receiver, its integration, and what has to become of its notifications.
struct Row {
    name: String,
    receiver: Arc<Receiver>,
    /// Whether the body decides the outcome, as for Slack. Otherwise this is a webhook.
    is_slack: bool,
    scheme: &'static str,
    path: String,
    http_config: Value,
    /// How often the first alert may arrive.
    first_copies_max: usize,
    /// A part of the error that every attempt has; `None` if the alerts have to be delivered.
    error: Option<&'static str>,
}

impl Row {
    fn new(name: &str, transport: Transport, script: Vec<Step>) -> Self {
        let is_plain = matches!(transport, Transport::Plain | Transport::Eager);
        let is_tunnel = matches!(transport, Transport::Tunnel(_));
        let receiver = Receiver::start(transport, script);
        let mut http_config = json!({"tls_config": {"ca_file": mock::pem("ca.pem")}});
        if is_tunnel {
            http_config["proxy_url"] = format!("http://127.0.0.1:{}", receiver.port).into();
        }
        Self {
            name: format!("{name}-{}x", receiver.port),
            receiver,
            is_slack: false,
            scheme: if is_plain { "http" } else { "https" },
            path: "/hook".into(),
            http_config,
            first_copies_max: 1,
            error: None,
        }
    }

    fn config(&self) -> Value {
        let url = format!("{}://localhost:{}{}", self.scheme, self.receiver.port, self.path);
        let http_config = &self.http_config;
        if self.is_slack {
            json!({"name": self.name, "slack_configs": [{"api_url": url, "http_config": http_config}]})
        } else {
            json!({"name": self.name, "webhook_configs": [{"url": url, "http_config": http_config}]})
        }
    }

    fn copies(&self, alert: &str) -> usize {
        self.receiver.requests().iter().filter(|request| request.body.contains(alert)).count()
    }

    /// Counts the log lines about this receiver that contain `text`.
    fn count(&self, log: &[String], text: &str) -> usize {
        log.iter().filter(|line| line.contains(&self.name) && line.contains(text)).count()
    }
}

fn response_rows() -> Vec<Row> {
    let mut rows = Vec::new();
    for transport in [Transport::Plain, Transport::Tls] {
        let row = |name, script| Row::new(name, transport.clone(), script);
        for (name, script) in readable("ok").into_iter().chain(unfinished("ok")) {
            rows.push(Row { is_slack: true, ..row(name, script) });
        }
        let only_status = [
            ("invalid-length", vec![send(format!("{STATUS}Content-Length: -1\r\n\r\n")), Close]),
            ("endless", [vec![send(format!("{STATUS}\r\n"))], trickle()].concat()),
            ("late-204-body", vec![send("HTTP/1.1 204\r\nContent-Length: 2\r\n\r\n"), Stall]),
        ];
        for (name, script) in unfinished("o").into_iter().chain(only_status) {
            rows.push(row(name, script));
        }
    }
    for (name, script, error) in [
        ("head-cut-off", vec![send(STATUS), Close], "before the end of the response's headers"),
        ("head-stalls", vec![send(STATUS), Stall], "deadline exceeded"),
        ("two-statuses", vec![send(STATUS), send("HTTP/1.1 500 No\r\n\r\n")], "second status line"),
    ] {
        rows.push(Row { error: Some(error), ..Row::new(name, Transport::Plain, script) });
    }
    let is_prompt = |script: &[Step]| !matches!(script.last(), Some(Stall));
    for (name, script) in unfinished("o").into_iter().filter(|(_, script)| is_prompt(script)) {
        let error = Some("could not read response body");
        rows.push(Row { is_slack: true, error, ..Row::new(name, Transport::Plain, script) });
    }
    for (name, value, first_copies_max) in [
        ("upgrade", "h2,h2c".into(), 2),
        ("X-Capitals", "a".into(), 2),
        ("content-length", "1".into(), 2),
        ("content-security-policy", "a".repeat(20_000), 1),
    ] {
        let row = Row::new("http2", Transport::Http2(name, value), ok());
        rows.push(Row { is_slack: true, first_copies_max, ..row });
    }
    rows
}

/// Returns a body that grows for longer than the test waits.
fn trickle() -> Vec<Step> {
    (0..WAIT_MAX.as_millis() / 50).flat_map(|_| [send("."), PAUSE]).collect()
}

fn request_rows() -> Vec<Row> {
    let tunnel = |name, script| Row::new(name, Transport::Tunnel(script), ok());
    let to_self = send("HTTP/1.1 302 Found\r\nLocation: /hook\r\nContent-Length: 0\r\n\r\n");
    let mut long_token = Row::new("long-token", Transport::Plain, ok());
    long_token.http_config["authorization"] = json!({"credentials": "a".repeat(12_000)});
    long_token.http_config["http_headers"] = json!({"Team": {"values": ["Zürich"]}});
    vec![
        long_token,
        Row {
            path: format!("/{}", "a".repeat(12_000)),
            ..Row::new("long-url", Transport::Tls, ok())
        },
        Row::new("eager", Transport::Eager, vec![response("Connection: close\r\n", "")]),
        tunnel("proxy-line-feeds", vec![send("HTTP/1.0  200 OK\nVia : a\n b\n\n")]),
        tunnel("proxy-slow", vec![Step::Pause(Duration::from_secs(11)), response("", "")]),
        Row {
            error: Some("redirects to a URL that has already received this request"),
            ..Row::new("redirect-to-self", Transport::Plain, vec![to_self])
        },
    ]
}

/// Waits until every row meets a condition, which gets the log.
#[track_caller]
fn wait_for(program: &Program, rows: &[Row], holds: impl Fn(&Row, &[String]) -> bool) {
    let end = Instant::now() + WAIT_MAX;
    loop {
        let log = program.log();
        let open = rows.iter().filter(|row| !holds(row, &log));
        let open: Vec<_> = open.map(|row| &row.name).collect();
        if open.is_empty() {
            return;
        }
        let is_about_open = |line: &&String| open.iter().any(|name| line.contains(*name));
        let lines: Vec<_> = log.iter().filter(is_about_open).collect();
        assert!(Instant::now() < end, "{open:?}\n{lines:#?}");
        thread::sleep(Duration::from_millis(200));
    }
}

fn each_notification_arrives_once_or_fails_with_its_cause(executable: &Path) {
    let mut rows = request_rows();
    rows.extend(response_rows());
    let route = |row: &Row| json!({"receiver": row.name, "continue": true});
    let config = json!({
        "route": {
            "receiver": rows[0].name, "group_by": ["alertname"], "group_wait": "0s",
            "group_interval": FLUSH_TIME,
            "routes": rows.iter().map(route).collect::<Value>(),
        },
        "receivers": rows.iter().map(Row::config).collect::<Value>(),
    });
    let directory = campana_tests::tempdir();
    let launcher = Launcher::new(executable, &directory).config(&config.to_string());
    let program = launcher.flags(["--log.level=debug"]).start();
    for name in ALERTS {
        let alerts = json!([{"labels": {"alertname": name}}]).to_string();
        let response = program.request("POST", "/api/v2/alerts", alerts.as_bytes());
        assert_eq!(response.expect("a response").status, 200);
        wait_for(&program, &rows, |row, _| row.error.is_some() || row.copies(name) > 0);
    }
    wait_for(&program, &rows, |row, log| match row.error {
        Some(error) => row.count(log, error) > 0,
        None => row.count(log, "Notify success") == ALERTS.len(),
    });

    let log = program.log();
    for row in &rows {
        if row.error.is_some() {
            assert_eq!(row.count(&log, "Notify success"), 0, "{}", row.name);
            continue;
        }
        let [first, second] = ALERTS.map(|alert| row.copies(alert));
        assert!(first <= row.first_copies_max && second == 1, "{}: {first}, {second}", row.name);
    }
    assert_head_is_that_of_go(&rows[0]);
}

/// Checks the whole head of the request with the long token. Only `Host` has a fixed position.
fn assert_head_is_that_of_go(row: &Row) {
    let request = &row.receiver.requests()[0];
    let head = request.head.replace(&"a".repeat(12_000), "TOKEN");
    let mut lines: Vec<_> = head.trim_end().lines().collect();
    lines[2..].sort_unstable();
    let user_agent = lines.pop().expect("headers");
    assert!(user_agent.starts_with("User-Agent: Alertmanager/"), "{user_agent}");
    let expected = [
        "POST /hook HTTP/1.1",
        &format!("Host: localhost:{}", row.receiver.port),
        "Authorization: Bearer TOKEN",
        &format!("Content-Length: {}", request.body.len()),
        "Content-Type: application/json",
        "Team: Zürich",
    ];
    assert_eq!(lines, expected);
}

#[test]
fn campanactl_reads_sloppy_responses() {
    let home = campana_tests::tempdir();
    let alerts = json!([{
        "labels": {"alertname": "DiskFull"}, "annotations": {}, "fingerprint": "0123456789abcdef",
        "startsAt": "2027-01-01T00:00:00Z", "endsAt": "2027-01-01T01:00:00Z",
        "updatedAt": "2027-01-01T00:00:00Z", "receivers": [],
        "status": {"state": "active", "silencedBy": [], "inhibitedBy": [], "mutedBy": []},
    }]);
    for (name, script) in readable(&alerts.to_string()) {
        let server = Receiver::start(Transport::Plain, script);
        let ctl = Ctl::new(&home).server(&format!("http://127.0.0.1:{}", server.port));
        let output = ctl.run(&["--no-version-check", "alert", "query"]).text();
        assert!(output.contains("DiskFull"), "{name}: {output}");
    }
}

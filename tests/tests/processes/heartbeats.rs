//! Heartbeats and maintenance windows on a real server.

use std::{
    fs,
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    drivers::{Ctl, Output, tool},
    host::Host,
    http,
};
use serde_json::{Value, json};

campana_tests::on_both! {
    a_beat_survives_a_kill_and_a_window_mutes_the_alert,
    a_get_is_a_beat_unless_it_comes_from_another_site,
    a_link_preview_is_neither_a_report_nor_a_refused_post,
    amtool_lists_the_alert_that_a_window_mutes: "needs amtool",
}

const MAIN: &str = "
route: {receiver: chat, group_by: [heartbeat], group_wait: 0s, group_interval: 1s}
receivers: [{name: chat, webhook_configs: [{url: '{{sink:chat}}'}]}]
";

const EXTENSIONS: &str = "
heartbeats:
- {name: job, timeout: 1s}
- {name: muted, timeout: 1s}
maintenance_windows: [{name: work, matchers: [heartbeat=muted]}]
";

/// Waits for these notifications, each given by its heartbeat and its status.
fn wait_notified(host: &Host, expected: &[&str]) {
    let end = Instant::now() + Duration::from_secs(60);
    let describe = |body: &Value| {
        [&body["commonLabels"]["heartbeat"], &body["status"]]
            .map(|it| it.as_str().unwrap_or("?"))
            .join(" ")
    };
    while host.notices().iter().map(|it| describe(&it.body)).collect::<Vec<_>>() != expected {
        assert!(Instant::now() < end, "expected {expected:?}:\n{}", host.shown());
        thread::sleep(Duration::from_millis(20));
    }
}

fn get(host: &Host, path: &str) -> Value {
    let response = host.program().request("GET", path, b"").expect("a response");
    serde_json::from_slice(&response.body).expect("JSON")
}

/// Sends a beat with further header lines and a body, and returns the status.
fn beat(host: &Host, name: &str, headers: &str, body: &str) -> u16 {
    let to = host.program().address();
    let request = format!(
        "POST /api/v2/heartbeats/{name} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\n\
         {headers}\r\n{body}"
    );
    http::raw(to, request.as_bytes()).expect("a response").status
}

/// Starts a server with its extensions file at `path`, and waits until the heartbeats are missed.
fn start(executable: &Path, path: &Path) -> Host {
    fs::write(path, EXTENSIONS).expect("the directory is writable");
    let flags =
        [format!("--config.extensions-file={}", path.display()), "--dispatch.warm-up=0s".into()];
    let host = Host::start(executable, MAIN, &flags).expect("it starts");
    wait_notified(&host, &["job firing"]);
    host
}

fn amtool_lists_the_alert_that_a_window_mutes(executable: &Path) {
    let directory = campana_tests::tempdir();
    let host = start(executable, &directory.path().join("extensions.yml"));
    let amtool = Ctl::of(&tool("amtool"), &directory).server(&host.program().url());
    let text = amtool.run(&["alert", "query", "--silenced"]).success();
    assert!(text.contains("Heartbeat muted is missing") && text.contains("suppressed"), "{text}");
}

fn a_beat_survives_a_kill_and_a_window_mutes_the_alert(executable: &Path) {
    let directory = campana_tests::tempdir();
    let path = directory.path().join("extensions.yml");
    let mut host = start(executable, &path);

    assert_eq!(beat(&host, "job", "Origin: http://example.com\r\n", ""), 403);
    assert_eq!(beat(&host, "job", "Sec-Fetch-Site: cross-site\r\n", ""), 403);
    assert_eq!(beat(&host, "jobs", "", ""), 404);
    assert_eq!(get(&host, "/api/v2/heartbeats")[0]["lastBeatAt"], Value::Null);
    let muted = get(&host, "/api/v2/alerts?active=false");
    assert_eq!(muted[0]["status"]["silencedBy"], json!(["maintenance-window:work"]));

    // A longer timeout resolves the alert, and makes the next beat last for the rest of the test.
    let longer = EXTENSIONS.replace("job, timeout: 1s", "job, timeout: 1h");
    fs::write(&path, longer).expect("the directory is writable");
    host.reload(MAIN);
    wait_notified(&host, &["job firing", "job resolved"]);
    // The requests of `curl -d done` and `curl -X POST`.
    let form = "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: 4\r\n";
    for (headers, body) in [(form, "done"), ("Accept: */*\r\n", "")] {
        // A busy disk may be too slow to confirm the write.
        let status = (0..20).map(|_| beat(&host, "job", headers, body)).find(|it| *it != 503);
        assert_eq!(status, Some(200), "{headers}");
    }
    let before = get(&host, "/api/v2/heartbeats")[0].take();
    assert_eq!(before["state"], "up");
    host.kill();
    host.start_again().expect("it starts");
    assert_eq!(get(&host, "/api/v2/heartbeats")[0], before);
}

/// Requests each path with curl and its flags, and checks the status and the heartbeat's state.
pub(crate) fn assert_curl_steps(executable: &Path, steps: &[CurlStep<'_>]) {
    assert_curl_steps_for(executable, "{name: job, timeout: 1h}", steps);
}

/// A path, curl's flags, the status of the response, and the state of the heartbeat afterwards.
type CurlStep<'a> = (&'a str, &'a [&'a str], &'a str, &'a str);

/// As [`assert_curl_steps`], with the settings of the heartbeat.
pub(crate) fn assert_curl_steps_for(executable: &Path, heartbeat: &str, steps: &[CurlStep<'_>]) {
    let directory = campana_tests::tempdir();
    let path = directory.path().join("extensions.yml");
    fs::write(&path, format!("heartbeats: [{heartbeat}]")).expect("it is writable");
    let flags = [format!("--config.extensions-file={}", path.display())];
    let host = Host::start(executable, MAIN, &flags).expect("it starts");
    for &(path, flags, status, state) in steps {
        let mut curl = Command::new("curl");
        curl.args(["-s", "--noproxy", "*", "--retry", "5", "-w", "%{stderr}%{http_code}"]);
        curl.args(flags).arg(format!("{}/api/v2/heartbeats/{path}", host.program().url()));
        assert_eq!(Output::of(&mut curl).err, status, "{path} {flags:?}");
        assert_eq!(get(&host, "/api/v2/heartbeats")[0]["state"], state, "{path} {flags:?}");
    }
}

fn a_get_is_a_beat_unless_it_comes_from_another_site(executable: &Path) {
    assert_curl_steps(
        executable,
        &[
            ("job", &["-HSec-Fetch-Site: cross-site"], "403", "new"),
            ("job", &["-AMozilla/5.0", "-HAccept-Language: en"], "403", "new"),
            ("job", &[], "200", "up"),
        ],
    );
}

fn a_link_preview_is_neither_a_report_nor_a_refused_post(executable: &Path) {
    let directory = campana_tests::tempdir();
    let path = directory.path().join("extensions.yml");
    let flags = [format!("--config.extensions-file={}", path.display())];
    for anonymous in ["post, read, metrics", "read, metrics"] {
        let rules = format!("anonymous: [{anonymous}], grants: [{{users: [ann], may: [post]}}]");
        fs::write(directory.path().join("token"), "t".repeat(32)).expect("it is writable");
        let token = "tokens: [{user: ann, token_file: token}]";
        fs::write(&path, format!("heartbeats: [{{name: job}}]\naccess: {{{rules}, {token}}}"))
            .expect("it is writable");
        let host = Host::start(executable, MAIN, &flags).expect("it starts");
        let to = host.program().address();
        for header in [
            "User-Agent: Mozilla/5.0 (compatible; Discordbot/2.0)",
            "User-Agent: Synapse (bot; +https://github.com/matrix-org/synapse)",
            "User-Agent: WhatsApp/2.23.20.0",
            "Sec-Purpose: prefetch;prerender",
        ] {
            let request = format!(
                "GET /api/v2/heartbeats/job/fail HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\n\
                 {header}\r\n\r\n"
            );
            assert_eq!(http::raw(to, request.as_bytes()).expect("a response").status, 403);
        }
        assert_eq!(get(&host, "/api/v2/heartbeats")[0]["state"], "new");
        let metrics = host.program().request("GET", "/metrics", b"").expect("a response").text();
        let mut refused = metrics.lines().filter(|line| line.starts_with("campana_posts_refused"));
        assert!(refused.all(|line| line.ends_with(" 0")), "{metrics}");
        let status = beat(&host, "job", "User-Agent: Slackbot 1.0\r\n", "");
        assert_eq!(status, if anonymous.contains("post") { 200 } else { 401 });
    }
}

#[test]
fn a_job_has_a_grace_period_after_a_window() {
    let directory = campana_tests::tempdir();
    let file = "
config:
  route: {receiver: chat, group_by: [alertname], group_interval: 1h}
  receivers: [{name: chat, log_configs: [{}]}]
extensions:
  heartbeats: [{name: job, timeout: 10m, labels: {team: db}}]
  maintenance_windows: [{name: work, matchers: [team=db], until: 2026-01-05T00:30:00Z}]
tests:
- {name: resumes, events: [{at: 32m59s, beat: job}], expect: [], until: 40m}
- name: stays away
  events: [{at: 0s, beat: job}, {at: 1m, post: {alertname: Other, team: db}}]
  expect:
  - {at: 30m, receiver: chat, firing: Other}
  - {at: 33m, receiver: chat, firing: HeartbeatMissing}
  until: 40m
";
    fs::write(directory.path().join("test.yml"), file).expect("it is writable");
    Ctl::new(&directory).run(&["test", "test.yml"]).success();
}

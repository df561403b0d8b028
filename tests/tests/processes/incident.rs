//! An incident from the first page to its resolution, with three members, the real Prometheus and a
//! browser; and on-call state in a cluster with the real Alertmanager.

mod handoff;
mod help;

use std::{
    fs,
    io::{BufRead as _, BufReader},
    path::Path,
    process::{Child, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    browser,
    cluster::{Member, PEER_TIMEOUT, SETTLE_TIMEOUT, Setup, free_address, wait, wait_ready},
    drivers::{Program, built_program, start_prometheus, tool},
    sink::Sink,
};
use rustix::process::Signal;
use serde_json::{Value, json};

const LEAD_AFTER: Duration = Duration::from_secs(45);

/// Returns what a receiver got, each as `status alertname`.
fn got(sink: &Sink) -> Vec<String> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let bodies =
        sink.received().into_iter().map(|it| serde_json::from_slice(&it.body).expect("JSON"));
    bodies
        .map(|it: Value| {
            format!("{} {}", text(&it["status"]), text(&it["groupLabels"]["alertname"]))
        })
        .collect()
}

fn start(executable: &Path, name: &str, config: &str, peers: &[&Member], flags: &[&str]) -> Member {
    let setup = Setup { executable, name, gossip: free_address(), config, log: "info" };
    Member::start_as(setup, peers, flags)
}

fn write_rules(directory: &Path, is_down: bool) {
    let limit = if is_down { 1 } else { 2 };
    let rules = format!(
        "groups: [{{name: g, interval: 1s, rules: [{{alert: Watchdog, expr: 'vector(1)'}}, \
         {{alert: DatabaseDown, expr: 'vector(1) >= {limit}', labels: {{severity: page}}}}]}}]"
    );
    fs::write(directory.join("rules.yml"), rules).expect("the directory is ours");
}

fn prometheus_for(directory: &Path, members: &[&Member]) -> Program {
    write_rules(directory, false);
    let targets: Vec<String> = members.iter().map(|it| it.program.address().to_string()).collect();
    let config = json!({
        "rule_files": ["rules.yml"],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": targets}]}]},
    });
    fs::write(directory.join("prometheus.yml"), config.to_string()).expect("the directory is ours");
    // With this delay, Prometheus gives an alert a validity of 20 seconds.
    start_prometheus(directory, "5s")
}

/// Starts a script that acts on a member when its standard input is closed.
fn start_browser(script: &str, member: &Member) -> Child {
    let chromium = browser::chromium();
    let mut node = Command::new("node");
    node.current_dir(browser::directory()).arg(script).arg(chromium).arg(member.program.url());
    let mut node = node.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("node starts");
    wait_for_browser(&mut node);
    node
}

/// Waits until the script is ready for its next action. The script has its own timeouts.
fn wait_for_browser(node: &mut Child) {
    let mut lines = BufReader::new(node.stdout.as_mut().expect("piped")).lines();
    assert_eq!(lines.next().and_then(Result::ok).as_deref(), Some("ready"), "the browser failed");
}

#[test]
#[ignore = "needs Prometheus, Chromium and Node.js"]
fn an_incident_escalates_past_a_dead_member_until_somebody_acknowledges() {
    let directory = campana_tests::tempdir();
    let directory = directory.path();
    let [chat, phone, lead] = [(); 3].map(|()| Sink::open().expect("a sink"));
    let receivers = [("chat", &chat), ("phone", &phone), ("lead", &lead)].map(|(name, sink)| {
        format!("- {{name: {name}, webhook_configs: [{{url: '{}'}}]}}\n", sink.url())
    });
    let config = format!(
        "route: {{receiver: nobody, group_by: [alertname], group_wait: 1s, group_interval: 2s,\n  \
         routes: [{{receiver: chat, matchers: [severity=page]}}]}}\n\
         receivers:\n- name: nobody\n{}",
        receivers.concat()
    );
    let extensions = directory.join("extensions.yml");
    let escalations = format!(
        "escalations:\n- receiver: chat\n  matchers: [alertname=DatabaseDown]\n  \
         steps: [{{after: 8s, receiver: phone}}, {{after: {}s, receiver: lead}}]\n",
        LEAD_AFTER.as_secs()
    );
    fs::write(&extensions, &escalations).expect("the directory is ours");
    let flag = format!("--config.extensions-file={}", extensions.display());
    let (smol, std) = (built_program("campana"), built_program("campana-std"));
    let mut a = start(&smol, "a", &config, &[], &[&flag]);
    let b = start(&std, "b", &config, &[&a], &[&flag]);
    let c = start(&smol, "c", &config, &[&a], &[&flag]);
    let prometheus = prometheus_for(directory, &[&a, &b, &c]);
    let mut node = start_browser("incident.mjs", &c);
    wait_ready(&[&a, &b, &c]);

    let rest = [&b, &c];
    wait("Prometheus posts", &rest, SETTLE_TIMEOUT, || b.json("/api/v2/alerts") != json!([]));
    // The timeout runs from the load of the file, and on a busy machine the start takes longer.
    let heartbeats = "heartbeats:\n- {name: prometheus, matchers: [alertname=Watchdog], \
                      timeout: 25s, labels: {severity: page}}\n";
    fs::write(&extensions, escalations + heartbeats).expect("the directory is ours");
    write_rules(directory, true);
    for program in [&a.program, &b.program, &c.program, &prometheus] {
        program.signal(Signal::HUP);
    }
    let (firing, resolved) = ("firing DatabaseDown", "resolved DatabaseDown");
    wait("the chat is notified", &rest, SETTLE_TIMEOUT, || !got(&chat).is_empty());
    assert_eq!(got(&chat), [firing]);
    let notified_at = Instant::now();
    // A member that dies before it has gossiped a delivery causes a duplicate.
    thread::sleep(PEER_TIMEOUT);
    a.program.kill();
    wait("the phone is notified", &rest, SETTLE_TIMEOUT, || got(&phone) == [firing]);

    drop(node.stdin.take());
    assert!(node.wait().expect("node ends").success(), "the browser did not acknowledge");
    wait("the acknowledgement is gossiped", &rest, SETTLE_TIMEOUT, || {
        b.json("/api/v2/acknowledgements")[0]["createdBy"] == "on-call"
    });
    thread::sleep((LEAD_AFTER + 2 * PEER_TIMEOUT).saturating_sub(notified_at.elapsed()));
    write_rules(directory, false);
    prometheus.signal(Signal::HUP);
    wait("both get the resolution", &rest, SETTLE_TIMEOUT, || {
        got(&chat) == [firing, resolved] && got(&phone) == [firing, resolved]
    });

    drop(prometheus);
    let all = [firing, resolved, "firing HeartbeatMissing"];
    wait("the heartbeat is missed", &rest, 2 * SETTLE_TIMEOUT, || got(&chat) == all);
    thread::sleep(2 * PEER_TIMEOUT);
    assert_eq!(got(&chat), all);
    assert_eq!(got(&phone), [firing, resolved]);
    assert_eq!(got(&lead), [""; 0]);
}

#[test]
#[ignore = "needs Alertmanager"]
fn alertmanager_passes_an_acknowledgement_on_and_keeps_repeating() {
    let alertmanager = tool("alertmanager");
    let config = "
route:
  {receiver: team, group_by: [alertname], group_wait: 0s, group_interval: 1s, repeat_interval: 4s}
receivers: [{name: team, webhook_configs: [{url: '{{sink}}'}]}]
";
    let campana = built_program("campana");
    let old = start(&alertmanager, "old", config, &[], &[]);
    let mut first = start(&campana, "first", config, &[&old], &[]);
    wait_ready(&[&old, &first]);
    [&old, &first].into_iter().for_each(|it| it.post("Down", None));
    let matchers = json!([{"name": "alertname", "value": "Down", "isRegex": false}]);
    let body = json!({"matchers": matchers, "createdBy": "on-call"}).to_string();
    let response = first.program.request("POST", "/api/v2/acknowledgements", body.as_bytes());
    assert_eq!(response.expect("a response").status, 200);
    wait("Alertmanager repeats", &[&old, &first], SETTLE_TIMEOUT, || {
        old.notifications().len() >= 2
    });
    assert!(first.notifications().len() <= 1, "campana repeats: {:?}", first.notifications());
    assert_eq!(old.json("/api/v2/silences"), json!([]));

    first.program.kill();
    let second = start(&campana, "second", config, &[&old], &[]);
    second.post("Down", None);
    wait("Alertmanager has the acknowledgement", &[&old, &second], SETTLE_TIMEOUT, || {
        second.json("/api/v2/acknowledgements")[0]["createdBy"] == "on-call"
    });
}

//! The rules of docs/reference/delivery.md on real processes. The simulator checks their details.

use std::{path::Path, thread, time::Duration};

use campana_tests::{
    cluster::wait,
    host::Host,
    scenario::{Behaviour, alert},
};
use rustix::process::Signal;

use super::Case;

pub(crate) fn all() -> Vec<Case> {
    super::cases![
        a_storm_longer_than_the_peer_timeout_is_delivered_once: "it has no leases",
        an_owed_alert_survives_its_resolution_and_a_kill: "it forgets its alerts",
        a_first_attempt_does_not_wait_for_failing_groups,
        a_rate_limit_delays_only_its_webhook: "it ignores Retry-After",
        a_pause_resolves_nothing: "it sends a false resolution",
        an_expired_alert_stays_resolved_after_a_restart,
        a_fallback_gets_unmuted_alerts_and_their_resolution: "it has no on_failure",
    ]
}

const CONFIG: &str = "
global: {resolve_timeout: 6s}
route:
  receiver: team
  group_by: [alertname]
  group_wait: 500ms
  group_interval: 1s
  routes: [{receiver: other, matchers: [to=other]}]
receivers:
- {name: team, webhook_configs: [{url: '{{sink}}'}]}
- {name: other, webhook_configs: [{url: '{{sink:other}}'}]}
";

const TIMEOUT: Duration = Duration::from_secs(20);
const HOUR: f64 = 3600.0;

fn start(executable: &Path, config: &str) -> Host {
    let mut flags = super::alone(executable, "0s");
    flags.push("--log.level=debug".into());
    Host::start(executable, config, &flags).expect("it runs")
}

/// Waits until the server has read a receiver's response. If it is killed or frozen before that, it
/// rightly sends a duplicate.
#[track_caller]
fn wait_for_success(host: &Host) {
    host.program().wait_lines(&["Notify success"]);
}

/// Returns the notifications that a sink responded to with a status.
fn with_status(host: &Host, sink: &str, status: u16) -> Vec<String> {
    let notices = host.notices().into_iter().filter(|notice| notice.sink == sink);
    let all = notices.zip(host.notifications(sink));
    all.filter(|(notice, _)| notice.status == status).map(|(_, text)| text).collect()
}

fn an_owed_alert_survives_its_resolution_and_a_kill(executable: &Path) {
    let mut host = start(executable, CONFIG);
    host.behave("default", Behaviour::Responds(503)).expect("it is open");
    host.post(&[alert("A").starts(0.0).ends(HOUR)]);
    host.wait_until(|| !host.notifications("default").is_empty());
    host.post(&[alert("A").ends(0.0)]);
    host.kill();
    host.behave("default", Behaviour::Responds(200)).expect("it is open");
    host.start_again().expect("it runs again");
    host.wait_until(|| with_status(&host, "default", 200) == ["firing A", "resolved A"]);
}

fn a_first_attempt_does_not_wait_for_failing_groups(executable: &Path) {
    let mut host = start(executable, &CONFIG.replace("interval: 1s", "interval: 5m"));
    host.behave("default", Behaviour::Responds(503)).expect("it is open");
    let critical =
        |n| alert(&format!("Old{n}")).label("severity", "critical").starts(0.0).ends(HOUR);
    host.post(&(0..30).map(critical).collect::<Vec<_>>());
    host.wait_until(|| host.notifications("default").len() >= 30);
    host.post(&[alert("New").starts(0.0).ends(HOUR)]);
    host.wait_until(|| host.notifications("default").contains(&"firing New".to_owned()));
}

fn a_rate_limit_delays_only_its_webhook(executable: &Path) {
    let mut host = start(executable, CONFIG);
    host.behave("default", Behaviour::RetryAfter(429, 50)).expect("it is open");
    host.post(&[alert("A").starts(0.0).ends(HOUR)]);
    host.wait_notified("default", &["firing A"], TIMEOUT);
    host.post(&[
        alert("B").starts(0.0).ends(HOUR),
        alert("C").label("to", "other").starts(0.0).ends(HOUR),
    ]);
    host.wait_until(|| host.notifications("other").len() == 1);
    host.assert_notifications_stay("default", &["firing A"], Duration::from_secs(3));
}

fn a_pause_resolves_nothing(executable: &Path) {
    let host = start(executable, CONFIG);
    host.post(&[alert("A").starts(0.0).ends(10.0)]);
    host.wait_notified("default", &["firing A"], TIMEOUT);
    wait_for_success(&host);
    host.program().signal(Signal::STOP);
    thread::sleep(Duration::from_secs(12));
    host.program().signal(Signal::CONT);
    host.assert_notifications_stay("default", &["firing A"], Duration::from_secs(4));
    host.wait_notified("default", &["firing A", "resolved A"], TIMEOUT);
}

fn an_expired_alert_stays_resolved_after_a_restart(executable: &Path) {
    let mut host = start(executable, CONFIG);
    host.post(&[alert("A")]);
    host.wait_notified("default", &["firing A", "resolved A"], TIMEOUT);
    host.stop().expect("it exits cleanly");
    host.start_again().expect("it runs again");
    host.assert_notifications_stay("default", &["firing A", "resolved A"], Duration::from_secs(4));
}

fn a_fallback_gets_unmuted_alerts_and_their_resolution(executable: &Path) {
    let config = CONFIG
        .replace("{name: team,", "{name: team, on_failure: {receiver: other, after: 2s},")
        + "inhibit_rules: [{source_matchers: [alertname=A], target_matchers: [alertname=B]}]";
    let mut host = start(executable, &config);
    host.behave("default", Behaviour::Responds(404)).expect("it is open");
    host.post(&[alert("A").starts(0.0).ends(HOUR), alert("B").starts(0.0).ends(HOUR)]);
    wait_for_success(&host);
    // The journal is written in order, so it has the delivery once it has this post.
    host.post(&[alert("B").ends(0.0), alert("A").ends(0.0)]);
    // The start flushes the digest, which otherwise waits for a minute.
    host.kill();
    host.start_again().expect("it runs again");
    host.wait_until(|| host.notifications("other").len() == 2);
    let digests = host.notices().into_iter().filter(|notice| notice.sink == "other");
    let digests =
        digests.map(|it| format!("{} {}", it.body["status"], it.body["commonLabels"]["alertname"]));
    assert_eq!(digests.collect::<Vec<_>>(), [r#""firing" "A""#, r#""resolved" "A""#]);
}

fn a_storm_longer_than_the_peer_timeout_is_delivered_once(executable: &Path) {
    const GROUPS: usize = 64 * 9;
    let config = "
route: {receiver: team, group_by: [alertname], group_wait: 1s}
receivers: [{name: team, webhook_configs: [{url: '{{sink}}'}]}]
";
    let members = super::peers::pair(executable, config, Duration::from_secs(12), &[]);
    let alerts = (0..GROUPS).map(|n| serde_json::json!({"labels": {"alertname": format!("A{n}")}}));
    let body = alerts.collect::<serde_json::Value>().to_string();
    for member in &members {
        member.sink.behave(Behaviour::RespondsAfter(Duration::from_secs(3)));
        let response = member.program.request("POST", "/api/v2/alerts", body.as_bytes());
        assert_eq!(response.expect("a response").status, 200);
    }
    let [a, b] = &members;
    let sent = || a.sink.count() + b.sink.count();
    wait("the storm is delivered", &[a, b], Duration::from_secs(90), || sent() >= GROUPS);
    thread::sleep(Duration::from_secs(6));
    assert_eq!(sent(), GROUPS);
}

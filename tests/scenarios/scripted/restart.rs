//! A restart sends no false resolutions, and resends unconfirmed notifications.

use std::{
    path::Path,
    thread,
    time::{Duration, Instant},
};

use campana_tests::{
    host::Host,
    scenario::{AlertSpec, Behaviour, alert},
};

use super::Case;

pub(crate) fn all() -> Vec<Case> {
    super::cases![
        long_downtime_after_a_stop_sends_no_false_resolution,
        long_downtime_after_a_kill_sends_no_false_resolution: "it loses its notification log",
        an_alert_expired_in_downtime_resolves_after_a_grace_period: "it forgets its alerts",
        refiring_after_a_kill_during_the_resolution_is_notified,
        resolving_after_a_kill_during_the_first_send_is_notified:
            "it forgets its alerts",
        a_url_fixed_by_a_restart_is_notified_at_once: "it forgets its alerts",
    ]
}

/// Prometheus posts every minute with an end time four minutes later, and the warm-up takes 15
/// seconds. Here a minute is scaled to two seconds.
const POSTING: Duration = Duration::from_secs(2);
const SPAN: Duration = Duration::from_secs(8);
const WARM_UP: &str = "500ms";

/// The downtime of the server, which outlasts the end time of the last post.
const DOWNTIME: Duration = Duration::from_secs(10);

const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 500ms, group_interval: 1s}
receivers: [{name: team, webhook_configs: [{url: '{{sink}}'}]}]
";

const TIMEOUT: Duration = Duration::from_secs(30);

const FIRING: &str = "firing A";
const RESOLVED: &str = "resolved A";

fn long_downtime_after_a_stop_sends_no_false_resolution(executable: &Path) {
    assert_downtime_resolves_nothing(executable, |host| host.stop().expect("it exits cleanly"));
}

fn long_downtime_after_a_kill_sends_no_false_resolution(executable: &Path) {
    assert_downtime_resolves_nothing(executable, Host::kill);
}

fn assert_downtime_resolves_nothing(executable: &Path, end: impl Fn(&mut Host)) {
    let mut host = start(executable);
    keep_firing(&host, POSTING * 2);
    host.wait_notified("default", &[FIRING], TIMEOUT);
    end(&mut host);
    thread::sleep(DOWNTIME);
    host.start_again().expect("it runs again");
    // The start falls between two posts.
    host.assert_notifications_stay("default", &[FIRING], POSTING);
    keep_firing(&host, SPAN + POSTING);
    host.assert_notifications_stay("default", &[FIRING], POSTING);
    host.post(&[since_the_start(&host).ends(0.0)]);
    host.wait_notified("default", &[FIRING, RESOLVED], TIMEOUT);
}

fn an_alert_expired_in_downtime_resolves_after_a_grace_period(executable: &Path) {
    let mut host = start(executable);
    keep_firing(&host, POSTING);
    host.wait_notified("default", &[FIRING], TIMEOUT);
    host.stop().expect("it exits cleanly");
    thread::sleep(DOWNTIME);
    host.start_again().expect("it runs again");
    // Part of the validity period may have passed by the time the server listens.
    host.assert_notifications_stay("default", &[FIRING], SPAN - Duration::from_secs(2));
    host.wait_notified("default", &[FIRING, RESOLVED], TIMEOUT);
}

fn refiring_after_a_kill_during_the_resolution_is_notified(executable: &Path) {
    let mut host = start(executable);
    host.post(&[alert("A")]);
    host.wait_notified("default", &[FIRING], TIMEOUT);
    host.behave("default", Behaviour::Hangs).expect("it is open");
    host.post(&[alert("A").ends(0.0)]);
    host.wait_notified("default", &[FIRING, RESOLVED], TIMEOUT);
    host.kill();
    host.behave("default", Behaviour::Responds(200)).expect("it is open");
    host.start_again().expect("it runs again");
    // The interrupted notification is sent again; Alertmanager has forgotten it.
    let is_original = executable.ends_with("alertmanager");
    let resent = &[FIRING, RESOLVED, RESOLVED][..if is_original { 2 } else { 3 }];
    host.wait_notified("default", resent, TIMEOUT);
    host.post(&[alert("A")]);
    host.wait_notified("default", &[resent, &[FIRING]].concat(), TIMEOUT);
}

fn resolving_after_a_kill_during_the_first_send_is_notified(executable: &Path) {
    let mut host = start(executable);
    host.behave("default", Behaviour::Hangs).expect("it is open");
    host.post(&[alert("A")]);
    host.wait_notified("default", &[FIRING], TIMEOUT);
    host.kill();
    host.behave("default", Behaviour::Responds(200)).expect("it is open");
    host.start_again().expect("it runs again");
    host.post(&[alert("A").ends(0.0)]);
    // The first request got no response, so the alert is still owed.
    host.wait_notified("default", &[FIRING, FIRING, RESOLVED], TIMEOUT);
}

fn a_url_fixed_by_a_restart_is_notified_at_once(executable: &Path) {
    let config = CONFIG.replace("group_interval: 1s", "group_interval: 5m");
    let flags = super::alone(executable, WARM_UP);
    let mut host = Host::start(executable, &config, &flags).expect("it runs");
    host.behave("default", Behaviour::Refuses).expect("it is open");
    host.post(&[alert("A")]);
    host.wait_until(|| host.log().concat().contains("connection refused"));
    host.stop().expect("it exits cleanly");
    host.write_config(&config.replace("{{sink}}", "{{sink:right}}")).expect("it is writable");
    host.start_again().expect("it runs again");
    host.wait_notified("right", &[FIRING], TIMEOUT);
    host.assert_notifications_stay("right", &[FIRING], Duration::from_secs(3));
}

fn start(executable: &Path) -> Host {
    Host::start(executable, CONFIG, &super::alone(executable, WARM_UP)).expect("it runs")
}

/// Posts for a while, as Prometheus does while an alert fires.
fn keep_firing(host: &Host, span: Duration) {
    let end = Instant::now() + span;
    while Instant::now() < end {
        host.post(&[since_the_start(host).ends(SPAN.as_secs_f64())]);
        thread::sleep(POSTING);
    }
}

/// Returns an alert that has been firing since the server's first start.
fn since_the_start(host: &Host) -> AlertSpec {
    alert("A").starts(-host.started().elapsed().as_secs_f64())
}

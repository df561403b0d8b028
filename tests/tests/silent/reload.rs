//! A reload takes effect immediately, and reverting it does not suppress new notifications as
//! duplicates.

use std::{path::Path, thread, time::Duration};

use campana_tests::{
    host::Host,
    scenario::{Behaviour, alert},
};

use crate::Scenario;

pub(crate) fn all() -> Vec<Scenario> {
    crate::list![
        a_reverted_route_change_notifies_again,
        a_reverted_receiver_rename_notifies_again,
        a_reverted_grouping_change_notifies_again,
        a_closed_port_fixed_by_a_reload_is_notified_at_once,
        a_hanging_url_fixed_by_a_reload_is_notified_at_once,
        a_rejecting_url_fixed_by_a_reload_is_notified_at_once,
        a_url_fixed_by_a_restart_is_notified_at_once: "it forgets its alerts",
        a_webhook_added_by_a_reload_is_notified_at_once,
    ]
}

/// A configuration whose `group_interval` is too long for any test to reach the next flush.
const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 5m}
receivers:
- {name: team, webhook_configs: [{url: '{{sink}}'}]}
- {name: other, webhook_configs: [{url: '{{sink:other}}'}]}
";

/// The timeout, which covers `group_wait`, a pending retry and a loaded machine.
const TIMEOUT: Duration = Duration::from_secs(12);
/// How long to check that no further notification arrives.
const QUIET: Duration = Duration::from_secs(3);

const FIRING: &str = "firing A";
const RESOLVED: &str = "resolved A";

fn a_reverted_route_change_notifies_again(executable: &Path) {
    change_and_revert(executable, &CONFIG.replace("receiver: team", "receiver: other"), "other");
}

fn a_reverted_receiver_rename_notifies_again(executable: &Path) {
    let renamed = CONFIG.replace("receiver: team", "receiver: crew");
    change_and_revert(executable, &renamed.replace("name: team", "name: crew"), "default");
}

fn a_reverted_grouping_change_notifies_again(executable: &Path) {
    change_and_revert(executable, &CONFIG.replace("[alertname]", "[severity]"), "default");
}

/// An alert is notified, resolves under another configuration that notifies `sink`, and fires again
/// under the first configuration.
fn change_and_revert(executable: &Path, other: &str, sink: &str) {
    let mut host = start(executable);
    host.post(&[alert("A")]);
    host.wait_notified("default", &[FIRING], TIMEOUT);
    let mut there = host.notifications(sink);
    host.reload(&other.replace("group_interval: 5m", "group_interval: 2s"));
    there.push(FIRING.into());
    wait(&host, sink, &there);
    host.post(&[alert("A").ends(0.0)]);
    there.push(RESOLVED.into());
    wait(&host, sink, &there);
    // The flush completes once the response has arrived.
    thread::sleep(Duration::from_secs(1));
    host.reload(CONFIG);
    thread::sleep(QUIET);
    let mut back = host.notifications("default");
    host.post(&[alert("A")]);
    back.push(FIRING.into());
    wait(&host, "default", &back);
}

/// The port is closed, so the delivery is in backoff when the reload fixes the URL.
fn a_closed_port_fixed_by_a_reload_is_notified_at_once(executable: &Path) {
    fixed_by_a_reload(executable, Behaviour::Refuses);
}

/// The receiver hangs, so an attempt is in flight when the reload fixes the URL.
fn a_hanging_url_fixed_by_a_reload_is_notified_at_once(executable: &Path) {
    fixed_by_a_reload(executable, Behaviour::Hangs);
}

/// The receiver rejects the request, so the delivery has failed when the reload fixes the URL.
fn a_rejecting_url_fixed_by_a_reload_is_notified_at_once(executable: &Path) {
    fixed_by_a_reload(executable, Behaviour::Responds(404));
}

fn fixed_by_a_reload(executable: &Path, wrong: Behaviour) {
    let mut host = start(executable);
    fail(&mut host, wrong);
    host.reload(&CONFIG.replace("{{sink}}", "{{sink:right}}"));
    host.wait_notified("right", &[FIRING], TIMEOUT);
    host.assert_notifications_stay("right", &[FIRING], QUIET);
}

fn a_url_fixed_by_a_restart_is_notified_at_once(executable: &Path) {
    let mut host = start(executable);
    fail(&mut host, Behaviour::Refuses);
    host.stop().expect("it exits cleanly");
    host.write_config(&CONFIG.replace("{{sink}}", "{{sink:right}}"))
        .expect("the directory is writable");
    host.start_again().expect("it runs again");
    host.wait_notified("right", &[FIRING], TIMEOUT);
    host.assert_notifications_stay("right", &[FIRING], QUIET);
}

fn a_webhook_added_by_a_reload_is_notified_at_once(executable: &Path) {
    let mut host = start(executable);
    host.post(&[alert("A")]);
    host.wait_notified("default", &[FIRING], TIMEOUT);
    host.reload(
        &CONFIG.replace("{url: '{{sink}}'}", "{url: '{{sink}}'}, {url: '{{sink:second}}'}"),
    );
    host.wait_notified("second", &[FIRING], TIMEOUT);
    host.assert_notifications_stay("second", &[FIRING], QUIET);
    assert_eq!(host.notifications("default"), [FIRING], "{}", host.shown());
}

fn start(executable: &Path) -> Host {
    Host::start(executable, CONFIG, &crate::alone(executable, "1s")).expect("it runs")
}

/// Fires an alert whose delivery fails.
fn fail(host: &mut Host, wrong: Behaviour) {
    host.behave("default", wrong).expect("it is open");
    host.post(&[alert("A")]);
    // Wait for `group_wait` and a few attempts.
    thread::sleep(Duration::from_secs(3));
}

#[track_caller]
fn wait(host: &Host, sink: &str, expected: &[String]) {
    let expected: Vec<&str> = expected.iter().map(|notified| &**notified).collect();
    host.wait_notified(sink, &expected, TIMEOUT);
}

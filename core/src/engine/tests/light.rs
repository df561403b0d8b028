//! Which jobs run on the event loop and which on a worker.

use campana_integrations::job::{LIGHT_ALERT_BYTES_MAX, LIGHT_ALERTS_MAX};

use super::*;
use crate::engine::{LIGHT_WORK_PER_TURN_MAX, flow::FLUSHES_PER_CALL_MAX};

/// Posts alerts with `label` and runs until they are notified. Returns the number of jobs that were
/// passed to a worker.
fn worker_jobs(rig: &mut Rig, alerts: usize, label: &str) -> usize {
    let sent = rig.world.sent.len();
    for alert in 0..alerts {
        rig.post(&[("alertname", "A"), ("n", &format!("{alert}")), ("text", label)], None);
    }
    let before = rig.world.works;
    rig.until(rig.now_ms() + 2000);
    assert_eq!(rig.world.sent.len(), sent + 1, "one notification");
    rig.world.works - before
}

fn with_hook(settings: &str) -> Rig {
    Rig::new(&CONFIG.replace("url: 'http://127.0.0.1:1/'", settings))
}

#[test]
fn a_small_webhook_notification_needs_no_worker() {
    assert_eq!(worker_jobs(&mut Rig::new(CONFIG), 1, ""), 0);
    assert_eq!(worker_jobs(&mut Rig::new(CONFIG), LIGHT_ALERTS_MAX, ""), 0);
}

#[test]
fn potentially_slow_steps_run_on_a_worker() {
    // One job renders the request, and one classifies the response.
    assert_eq!(worker_jobs(&mut Rig::new(CONFIG), LIGHT_ALERTS_MAX + 1, ""), 2, "many alerts");
    let long = "x".repeat(LIGHT_ALERT_BYTES_MAX);
    assert_eq!(worker_jobs(&mut Rig::new(CONFIG), 1, &long), 2, "long alerts");
    let url = "url: 'http://127.0.0.1:1/{{ .Receiver }}'";
    assert_eq!(worker_jobs(&mut with_hook(url), 1, ""), 2, "a template in the URL");
    let payload = "url: 'http://127.0.0.1:1/', payload: {a: '{{ .Receiver }}'}";
    assert_eq!(worker_jobs(&mut with_hook(payload), 1, ""), 2, "a template in the body");
}

#[test]
fn the_response_of_a_mail_server_is_classified_on_the_event_loop() {
    let email = "email_configs: [{to: a@b.test, from: c@b.test, smarthost: '127.0.0.1:1'}]";
    let config = CONFIG.replace("webhook_configs: [{url: 'http://127.0.0.1:1/'}]", email);
    assert_eq!(worker_jobs(&mut Rig::new(&config), 1, ""), 1);
}

#[test]
fn a_burst_does_not_keep_inputs_waiting() {
    // Each integration always has one slot, so all are notified at once.
    let receivers = FLUSHES_PER_CALL_MAX;
    let hooks = LIGHT_WORK_PER_TURN_MAX / receivers + 1;
    let mut config = String::from(
        "route: {receiver: r0, group_by: [alertname], group_wait: 2s, group_interval: 1h, routes: [",
    );
    for receiver in 0..receivers {
        config += &format!("{{receiver: r{receiver}, matchers: [r={receiver}]}}, ");
    }
    config += "]}\nreceivers:\n";
    for receiver in 0..receivers {
        let hook = |n| format!("{{url: 'http://127.0.0.1:{}/'}}, ", receiver * hooks + n + 1);
        let list: String = (0..hooks).map(hook).collect();
        config += &format!("- {{name: r{receiver}, webhook_configs: [{list}]}}\n");
    }
    let mut rig = Rig::new(&config);
    for group in 0..FLUSHES_PER_CALL_MAX {
        let name = format!("A{group}");
        let receiver = format!("{}", group % receivers);
        rig.post(&[("alertname", &name), ("r", &receiver)], None);
    }
    let before = rig.world.works;
    rig.until(4000);
    let notified = hooks * FLUSHES_PER_CALL_MAX;
    assert_eq!(rig.world.sent.len(), notified, "all are notified");
    assert_eq!(
        rig.world.works - before,
        notified - LIGHT_WORK_PER_TURN_MAX,
        "the jobs beyond one turn's budget"
    );
}

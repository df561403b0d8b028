//! The steady cost of escalations and heartbeats that are not due.

use std::time::Duration;

use campana_config::join_extensions;

use crate::load::{self, CONFIG, Host};

fn host(extensions: &str) -> Host {
    let joined = join_extensions(CONFIG.as_bytes(), "extensions.yml", extensions.as_bytes());
    Host::new(&String::from_utf8_lossy(&joined))
}

fn run_for(host: &mut Host, seconds: u64) {
    host.0.play_until(host.0.now.instant + Duration::from_secs(seconds));
}

/// Everything that a node does in one `group_interval` with 10,000 groups of one alert, each with
/// two steps ahead.
pub(super) fn escalations() -> Box<dyn FnMut()> {
    let mut host = host(
        "receivers: [{name: phone, log_configs: [{}]}, {name: lead, log_configs: [{}]}]\n\
         escalations: [{receiver: hook, matchers: [severity=warning], \
         steps: [{after: 1h, receiver: phone}, {after: 2h, receiver: lead}]}]",
    );
    host.post(load::batch((0..10_000).map(|group| (group, 0))));
    run_for(&mut host, 60);
    let view = host.0.engine.snapshot().view();
    let (id, alert) = view.alerts.iter().next().expect("an alert");
    let steps = view.escalation_steps(campana_core::id::AlertId(id), alert, host.0.now.wall);
    assert_eq!(steps.len(), 2);
    Box::new(move || run_for(&mut host, 300))
}

/// Everything that a node does in one minute with 1,000 heartbeats that each get a beat.
pub(super) fn heartbeats() -> Box<dyn FnMut()> {
    let heartbeat = |n: usize| {
        format!("- {{name: h{n}, matchers: [alertname=HighRequestLatency{n:05}], timeout: 5m}}\n")
    };
    let mut host = host(&format!("heartbeats:\n{}", (0..1000).map(heartbeat).collect::<String>()));
    let beats = load::batch((0..1000).map(|group| (group, 0)));
    let mut minute = move || {
        host.post(beats.clone());
        run_for(&mut host, 60);
        assert_eq!(host.0.engine.snapshot().view().alerts.len(), 1000, "no heartbeat is missing");
    };
    (0..6).for_each(|_| minute());
    Box::new(minute)
}

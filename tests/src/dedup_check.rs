//! One check for every kind of cluster: the webhook is sent, its notification log entry is
//! gossiped, and the peers send nothing. It runs on simulated hosts, on both server binaries and on
//! Alertmanager.

use std::{thread, time::Duration};

use campana_sim_world::{Fleet, HostSpec, fleet::PAGER};
use serde_json::json;

use crate::cluster::{Member, PEER_TIMEOUT, SETTLE_TIMEOUT};

/// The metric that counts the state updates that a member received.
const UPDATES_RECEIVED: &str = "alertmanager_cluster_messages_received_total{msg_type=\"update\"}";
/// The configuration of every member. `group_interval` exceeds the last member's peer wait:
/// Alertmanager decides on the state from before that wait, and sends a duplicate if the resolution
/// is notified in the meantime. Here every wait is over before the next flush sends the resolution.
pub const CONFIG: &str = "
route: {receiver: team, group_by: [alertname], group_wait: 1s, group_interval: 12s}
receivers:
- {name: team, webhook_configs: [{url: '{{sink}}'}]}
";

/// The polling interval of waits.
const STEP: Duration = Duration::from_millis(100);

/// The extra delay that a member is allowed on a loaded machine.
const MARGIN: Duration = Duration::from_secs(2);

/// A cluster of three members with one receiver. Member 0 has the first position.
pub trait Trio {
    /// Posts a firing or resolved alert to every member.
    fn post(&mut self, alert: &str, is_resolved: bool);
    /// Lets time pass.
    fn pass(&mut self, span: Duration);
    /// Returns each notification as its sender and a string such as `firing Down`. The
    /// notifications of each member are in order.
    fn notifications(&self) -> Vec<(usize, String)>;
    /// Returns a member's `/metrics` output.
    fn metrics(&mut self, member: usize) -> String;
}

/// Runs the check: an alert fires and then resolves.
///
/// # Panics
/// If the cluster deviates from the expected steps.
pub fn dedup_check(trio: &mut dyn Trio) {
    let mut expected = Vec::new();
    for (is_resolved, status) in [(false, "firing"), (true, "resolved")] {
        let before = [1, 2].map(|peer| updates_received(trio, peer));
        trio.post("Down", is_resolved);
        expected.push((0, format!("{status} Down")));
        wait(trio, "the webhook is sent", |trio| trio.notifications() == expected);
        for (peer, before) in [1, 2].into_iter().zip(before) {
            wait(trio, "its record is gossiped", |trio| updates_received(trio, peer) > before);
        }
        // Wait for every member's peer wait; the last one ends two timeouts after the flush.
        trio.pass(PEER_TIMEOUT * 2 + MARGIN);
        assert_eq!(trio.notifications(), expected, "the peers send nothing");
    }
}

fn updates_received(trio: &mut dyn Trio, member: usize) -> f64 {
    let page = trio.metrics(member);
    let value =
        page.lines().find_map(|line| line.strip_prefix(UPDATES_RECEIVED)?.trim().parse().ok());
    value.unwrap_or_else(|| panic!("member {member} has no {UPDATES_RECEIVED}"))
}

#[track_caller]
fn wait(trio: &mut dyn Trio, what: &str, holds: impl Fn(&mut dyn Trio) -> bool) {
    let mut waited = Duration::ZERO;
    while !holds(trio) {
        assert!(waited < SETTLE_TIMEOUT, "timed out: {what}; sent {:?}", trio.notifications());
        trio.pass(STEP);
        waited += STEP;
    }
}

/// Simulated hosts.
#[derive(Debug)]
pub struct Simulated(Fleet);

impl Simulated {
    /// Creates a settled cluster.
    ///
    /// # Panics
    /// If the cluster does not settle.
    pub fn new(seed: u64) -> Self {
        let config = CONFIG.replace("{{sink}}", &format!("http://{PAGER}/"));
        let fleet = Fleet::unsettled(seed, 3, |_| {
            let mut spec = HostSpec::new(config.as_str());
            spec.flags.push(format!("--cluster.peer-timeout={}s", PEER_TIMEOUT.as_secs()));
            spec
        });
        let mut fleet = fleet.expect("they start");
        fleet.settle(3, Duration::from_secs(60)).expect("they settle");
        Self(fleet)
    }
}

impl Trio for Simulated {
    fn post(&mut self, alert: &str, is_resolved: bool) {
        self.0.post_all(alert, "", is_resolved.then_some(-1.0)).expect("they take it");
    }

    fn pass(&mut self, span: Duration) {
        self.0.world.run_for(span);
    }

    fn notifications(&self) -> Vec<(usize, String)> {
        let notified = self.0.notifications(PAGER).into_iter().map(|notice| {
            let (status, alerts) = if notice.firing.is_empty() {
                ("resolved", notice.resolved)
            } else {
                ("firing", notice.firing)
            };
            let name = alerts[0].trim_end_matches('/').to_owned();
            (notice.from.0 as usize, format!("{status} {name}"))
        });
        notified.collect()
    }

    fn metrics(&mut self, member: usize) -> String {
        let host = self.0.host(member);
        let response = self.0.world.request(host, "GET", "/metrics", b"").expect("a response");
        String::from_utf8(response.body).expect("text")
    }
}

/// Processes on loopback.
#[derive(Debug)]
pub struct Processes(pub [Member; 3]);

impl Trio for Processes {
    fn post(&mut self, alert: &str, is_resolved: bool) {
        // Omit `startsAt`: an alert that started long ago would be held for the warm-up.
        let mut body = json!([{"labels": {"alertname": alert}}]);
        if is_resolved {
            body[0]["endsAt"] = "2021-01-01T00:00:00Z".into();
        }
        for Member { program, .. } in &self.0 {
            let response = program.request("POST", "/api/v2/alerts", body.to_string().as_bytes());
            assert_eq!(response.expect("a response").status, 200);
        }
    }

    fn pass(&mut self, span: Duration) {
        thread::sleep(span);
    }

    fn notifications(&self) -> Vec<(usize, String)> {
        let members = self.0.iter().enumerate();
        let notified =
            members.flat_map(|(n, member)| member.notifications().into_iter().map(move |t| (n, t)));
        notified.collect()
    }

    fn metrics(&mut self, member: usize) -> String {
        let response = self.0[member].program.request("GET", "/metrics", b"").expect("a response");
        response.text()
    }
}

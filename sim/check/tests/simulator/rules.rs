//! The delivery rules of docs/reference/delivery.md on virtual time, one module per rule.

mod answers;
mod calls;
mod changes;
mod clocks;
mod cluster;
mod contact_lists;
mod escalation;
mod fallback;
mod false_pages;
mod firing;
mod groups;
mod heartbeats;
mod incident;
mod incident_keys;
mod inheritance;
mod isolation;
mod last_resort;
mod limit;
mod links;
mod maintenance;
mod manual;
mod messages;
mod missed_calls;
mod networks;
mod old_pages;
mod old_summaries;
mod owed;
mod paging;
mod polls;
mod pushover;
mod recipients;
mod redials;
mod reloads;
mod replacements;
mod responder;
mod restart;
mod restored;
mod retention;
mod schedules;
mod single_posts;
mod unreached;

use std::time::Duration;

use campana_core::time::Instant;
use campana_sim_world::{Behaviour, Fleet, HostSpec, Notification};
use serde_json::{Value, json};

const HOUR: f64 = 3600.0;
const DAY: f64 = 24.0 * HOUR;
const INHIBIT: &str =
    "inhibit_rules: [{source_matchers: [alertname=Cause], target_matchers: [alertname=A]}]";

/// One host or a cluster, with times in seconds since the test began.
struct Test {
    fleet: Fleet,
    began: Instant,
}

/// Returns a configuration whose receiver `team` posts to the host `pager`. `route` and `rest` are
/// appended to the route and to the receivers.
fn config(route: &str, rest: &str) -> String {
    format!(
        "route: {{receiver: team, group_by: [alertname], group_wait: 1s, {route}}}\n\
         receivers:\n- name: team\n  webhook_configs: [{{url: 'http://pager/'}}]\n{rest}"
    )
}

/// Turns `send_resolved` off for all webhooks of a configuration.
fn without_resolved(config: &str) -> String {
    config.replace("/'}", "/', send_resolved: false}")
}

fn responds(status: u16, retry_after: Option<u32>, seconds: f64) -> Behaviour {
    let headers =
        retry_after.map(|it| ("retry-after".to_owned(), it.to_string())).into_iter().collect();
    Behaviour::Responds { status, headers, after: Duration::from_secs_f64(seconds) }
}

impl Test {
    fn new(members: u32, config: &str, flags: &[&str]) -> Self {
        let flags = flags.iter().map(|flag| (*flag).to_owned()).collect();
        let spec = HostSpec { flags, keeps_history: true, asserts: true, ..HostSpec::new(config) };
        let fleet = if members == 1 {
            Fleet::standalone(1, spec)
        } else {
            Fleet::unsettled(1, members, |_| spec.clone())
        };
        let mut fleet = fleet.expect("it starts");
        if members > 1 {
            fleet.settle(members as usize, Duration::from_secs(120)).expect("it settles");
        }
        fleet.run(20.0);
        Self { began: fleet.world.now(), fleet }
    }

    fn until(&mut self, second: f64) {
        self.fleet.world.run_until(self.began + Duration::from_secs_f64(second));
    }

    fn set(&mut self, receiver: &str, behaviour: Behaviour) {
        self.fleet.world.receivers_mut().set_behaviour(receiver, behaviour);
    }

    /// Posts alerts with these labels, start and end to one member.
    fn post_labels(&mut self, member: usize, labels: &[Value], starts: f64, ends: f64) {
        let (starts, ends) =
            (self.fleet.stamp(self.began, starts), self.fleet.stamp(self.began, ends));
        let alerts =
            labels.iter().map(|it| json!({"labels": it, "startsAt": starts, "endsAt": ends}));
        let (host, body) = (self.fleet.host(member), alerts.collect::<Value>().to_string());
        let response = self.fleet.world.request(host, "POST", "/api/v2/alerts", body.as_bytes());
        assert_eq!(response.expect("it runs").status, 200);
    }

    /// Posts an alert, named `alertname/instance`, to one member.
    fn post(&mut self, member: usize, name: &str, starts: f64, ends: f64) {
        let (name, instance) = name.split_once('/').expect("a name and an instance");
        self.post_labels(member, &[json!({"alertname": name, "instance": instance})], starts, ends);
    }

    /// Posts `count` groups with a severity, valid for an hour.
    fn post_groups(&mut self, member: usize, prefix: &str, count: usize, severity: &str) {
        let labels =
            |n| json!({"alertname": format!("{prefix}{n}"), "instance": "a", "severity": severity});
        let now = self.fleet.world.now().since(self.began).as_secs_f64();
        self.post_labels(member, &(0..count).map(labels).collect::<Vec<_>>(), now, now + HOUR);
    }

    /// Waits until a second, and then posts an alert to every member that runs.
    fn post_at(&mut self, second: f64, name: &str, starts: f64, ends: f64) {
        self.until(second);
        for member in 0..self.fleet.hosts().len() {
            if self.fleet.world.node(self.fleet.host(member)).is_some() {
                self.post(member, name, starts, ends);
            }
        }
    }

    fn stop_at(&mut self, second: f64, member: usize) {
        self.until(second);
        self.fleet.world.stop(self.fleet.host(member)).expect("it stops");
    }

    fn start_at(&mut self, second: f64, member: usize) {
        self.until(second);
        self.start(member);
    }

    /// Restarts a member with a new disk.
    fn replace_at(&mut self, second: f64, member: usize) {
        self.stop_at(second, member);
        self.fleet.world.replace_disk(self.fleet.host(member));
        self.start(member);
    }

    fn kill(&mut self, member: usize) {
        self.fleet.world.kill(self.fleet.host(member));
    }

    fn start(&mut self, member: usize) {
        self.fleet.world.start(self.fleet.host(member)).expect("it starts");
    }

    fn get(&mut self, path: &str) -> String {
        let response = self.fleet.world.request(self.fleet.host(0), "GET", path, b"");
        String::from_utf8_lossy(&response.expect("it runs").body).into_owned()
    }

    fn fingerprint(&mut self, name: &str) -> String {
        let alerts = self.get(&format!("/api/v2/alerts?filter=alertname%3D{name}"));
        let alerts: Value = serde_json::from_str(&alerts).expect("JSON");
        alerts[0]["fingerprint"].as_str().expect("a string").to_owned()
    }

    fn describe(&self, notice: &Notification) -> (u64, String) {
        let firing = notice.firing.iter().map(|name| format!("+{name}"));
        let all: Vec<String> =
            firing.chain(notice.resolved.iter().map(|name| format!("-{name}"))).collect();
        (notice.at.since(self.began).as_secs(), all.join(" "))
    }

    /// Returns the requests to a receiver: their second, and their alerts with `+` for firing and
    /// `-` for resolved.
    fn requests(&self, receiver: &str) -> Vec<(u64, String)> {
        let received = self.fleet.world.receivers().received(receiver).iter();
        received.map(|it| self.describe(&Notification::read(it))).collect()
    }

    /// As [`requests`](Self::requests), for those that the receiver accepted.
    fn delivered(&self, receiver: &str) -> Vec<(u64, String)> {
        self.fleet.notifications(receiver).iter().map(|notice| self.describe(notice)).collect()
    }

    /// Returns the alerts of the accepted notifications.
    fn alerts(&self, receiver: &str) -> Vec<String> {
        self.delivered(receiver).into_iter().map(|(_, alerts)| alerts).collect()
    }

    #[track_caller]
    fn assert_delivered(&self, receiver: &str, expected: &[(u64, &str)]) {
        let delivered = self.delivered(receiver);
        let delivered: Vec<(u64, &str)> = delivered.iter().map(|(at, it)| (*at, &**it)).collect();
        assert_eq!(delivered, expected);
    }
}

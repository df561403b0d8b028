//! One large group in the simulator: its states, and the events that hit all of its alerts.

use std::time::Duration;

use campana_core::{label::Labels, time::Timestamp};
use campana_sim_world::{Behaviour, HostId, Installation};

/// Alerts per post. The number of posts exposes work per post that grows with the group, so 640
/// alerts stand for 5,120 in Prometheus's batches of 64.
const POST: usize = 8;
const NAME: &str = "PodDown";

/// Something that happens to a group.
pub(super) type Action = fn(&mut Group);

pub(super) const STATES: [(&str, Action); 8] = [
    ("waiting", Group::fire),
    ("delivered", |it| it.notify("team")),
    ("in-flight", |it| {
        let after = Duration::from_secs(15);
        it.set_receiver(Behaviour::Responds { status: 200, headers: Vec::new(), after });
        it.notify("team");
    }),
    ("failing", |it| {
        it.set_receiver(Behaviour::responds(400));
        it.notify("fallback");
    }),
    ("muted", |it| {
        it.mute();
        it.fire();
        it.wait(8);
    }),
    ("escalated", Group::escalate),
    ("acknowledged", |it| {
        it.escalate();
        it.servers.acknowledge(NAME);
        it.wait(2);
    }),
    ("restored", |it| {
        it.notify("team");
        it.crash();
    }),
];

pub(super) const EVENTS: [(&str, Action); 14] = [
    ("post", |it| {
        it.alerts = alerts(it.alerts.len(), it.alerts.len());
        it.fire();
    }),
    ("resend", Group::resend),
    ("resolve", Group::resolve),
    ("refire", Group::flap),
    ("mute", Group::mute),
    ("unmute", |it| {
        if it.silence.is_empty() {
            it.mute();
            it.await_flush();
        }
        it.servers.expire(&it.silence);
    }),
    ("acknowledge", |it| it.servers.acknowledge(NAME)),
    ("regroup-and-revert", |it| {
        it.servers.reload(&config("zone", it.escalates));
        it.wait(8);
        it.servers.reload(&config("alertname", it.escalates));
    }),
    ("restart", Group::restart),
    ("restart-regrouped", |it| {
        it.servers.write_config(&config("job", it.escalates));
        it.restart();
    }),
    ("crash-and-resend", |it| {
        it.crash();
        it.resend();
    }),
    ("crash-and-refire", |it| {
        it.starts_at = it.servers.now() + Duration::from_secs(1);
        it.crash();
        it.resend();
    }),
    ("leave", Group::leave),
    ("leave-and-refire", |it| {
        it.leave();
        it.flap();
    }),
];

/// An installation with one group.
pub(super) struct Group {
    pub(super) servers: Installation,
    alerts: Vec<Labels>,
    starts_at: Timestamp,
    silence: String,
    escalates: bool,
}

impl Group {
    pub(super) fn new(members: u32, size: usize) -> Self {
        // Frequent probes would add a constant cost, which hides growth.
        let flags = ["--cluster.peer-timeout=3s", "--cluster.probe-interval=20s"];
        let mut servers = Installation::new(members, &config("alertname", false), &flags);
        servers.world.run_for(Duration::from_secs(15));
        let (alerts, starts_at) = (alerts(0, size), servers.now());
        Self { servers, alerts, starts_at, silence: String::new(), escalates: false }
    }

    /// Runs until every member has had its turn at the next flush.
    pub(super) fn await_flush(&mut self) {
        self.wait(38);
    }

    fn wait(&mut self, seconds: u64) {
        self.servers.world.run_for(Duration::from_secs(seconds));
    }

    fn set_receiver(&mut self, behaviour: Behaviour) {
        self.servers.world.receivers_mut().set_behaviour("team", behaviour);
    }

    /// Fires the alerts, and waits until a webhook has got them.
    fn notify(&mut self, webhook: &str) {
        self.fire();
        self.wait(12);
        assert!(!self.servers.world.receivers().received(webhook).is_empty(), "{webhook}");
    }

    fn escalate(&mut self) {
        self.escalates = true;
        self.servers.reload(&config("alertname", true));
        self.notify("phone");
    }

    fn fire(&mut self) {
        self.starts_at = self.servers.now();
        self.resend();
    }

    fn resend(&mut self) {
        self.post(self.servers.now() + Duration::from_mins(4));
    }

    fn resolve(&mut self) {
        self.post(self.servers.now());
    }

    fn flap(&mut self) {
        self.resolve();
        self.fire();
    }

    /// Takes the same time for any number of alerts, so that timers fall alike.
    fn post(&mut self, ends_at: Timestamp) {
        let until = self.servers.world.now() + Duration::from_millis(300);
        for batch in self.alerts.chunks(POST) {
            self.servers.post(batch, self.starts_at, ends_at);
            self.servers.world.run_for(Duration::from_millis(1));
        }
        self.servers.world.run_until(until);
    }

    fn mute(&mut self) {
        self.silence = self.servers.silence(NAME);
    }

    fn leave(&mut self) {
        self.servers.world.stop(HostId(0)).expect("it shuts down");
        self.wait(1);
    }

    fn restart(&mut self) {
        self.servers.running().into_iter().for_each(|id| self.servers.world.begin_shutdown(id));
        self.wait(20);
        assert!(self.servers.running().is_empty(), "a shutdown has a time limit");
        self.servers.start();
    }

    /// Kills all members, and starts them after the alerts' own end.
    fn crash(&mut self) {
        self.servers.running().into_iter().for_each(|id| self.servers.world.kill(id));
        self.wait(300);
        self.servers.start();
        self.wait(15);
    }
}

fn alerts(first: usize, count: usize) -> Vec<Labels> {
    let labels = |n: usize| {
        let (pod, zone) = (format!("pod-{n:05}"), (n % 2).to_string());
        Labels::from_pairs([("alertname", NAME), ("job", "pods"), ("pod", &pod), ("zone", &zone)])
    };
    (first..first + count).map(labels).collect()
}

/// Returns the configuration files. Short messages keep their linear cost from hiding growth.
fn config(group_by: &str, escalates: bool) -> [String; 2] {
    let mut main = format!(
        "route: {{receiver: team, group_by: [{group_by}], group_wait: 3s, group_interval: 30s}}\n\
         receivers:\n"
    );
    for name in ["phone", "fallback", "team"] {
        main += &format!("- name: {name}\n");
        main += &format!("  webhook_configs: [{{url: 'http://{name}/', max_alerts: 1}}]\n");
    }
    main += "  on_failure: {receiver: fallback, after: 5s}\n";
    let escalation = "{receiver: team, steps: [{after: 5s, receiver: phone}]}";
    [main, format!("escalations: [{}]\n", if escalates { escalation } else { "" })]
}

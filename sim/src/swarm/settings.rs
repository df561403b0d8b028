//! Random settings: the cluster's flags, the route's timers, and the receiver's integrations with
//! their faults.

use std::{fmt::Write as _, time::Duration};

use crate::{fleet::PAGER, receivers::Behaviour, rng::SimRng, timing};

/// The settings of a run. All members have the same.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Flags of every member.
    pub flags: Vec<String>,
    /// The timers among them.
    pub timing: timing::Settings,
    /// `repeat_interval`.
    pub repeat_interval: Duration,
    /// `resolve_muted`.
    pub resolve_muted: bool,
    /// `--cluster.gossip-interval`.
    pub gossip_interval: Duration,
    /// `--cluster.tcp-timeout`.
    pub tcp_timeout: Duration,
    /// The maximum time for members to detect that a peer has failed or returned.
    pub detection_time: Duration,
    /// The receiver's integrations.
    pub integrations: Vec<Integration>,
}

/// One integration of the receiver.
#[derive(Clone, Debug)]
pub struct Integration {
    /// The host name of its server.
    pub server: String,
    /// `send_resolved`.
    pub send_resolved: bool,
    /// The server's response time.
    pub response_time: Duration,
    /// A fault that lasts the whole run, and the only member that it affects, if not all.
    pub fault: Option<(Behaviour, Option<u32>)>,
}

impl Integration {
    /// Returns whether a member can reach the integration.
    pub fn is_reached_by(&self, member: u32) -> bool {
        match &self.fault {
            Some((_, None)) => false,
            Some((_, Some(only))) => *only != member,
            None => true,
        }
    }

    /// Returns the URL of the webhook.
    pub fn url(&self) -> String {
        format!("http://{}/hook", self.server)
    }

    /// Returns the server's behaviour without a fault.
    pub fn usual(&self) -> Behaviour {
        Behaviour::Responds { status: 200, headers: Vec::new(), after: self.response_time }
    }
}

const fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

const fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// The default route timers and flags.
const USUAL: timing::Settings = timing::Settings {
    group_wait: seconds(30),
    group_interval: seconds(300),
    peer_timeout: seconds(15),
    start_delay: Duration::ZERO,
    warm_up: seconds(15),
    settle_timeout: seconds(60),
};

impl Settings {
    /// Returns the default flags with the given route timers and one healthy integration.
    pub fn plain([group_wait, group_interval, repeat_interval]: [Duration; 3]) -> Self {
        let pager = Integration {
            server: PAGER.to_owned(),
            send_resolved: true,
            response_time: Duration::ZERO,
            fault: None,
        };
        Self {
            flags: Vec::new(),
            timing: timing::Settings { group_wait, group_interval, ..USUAL },
            repeat_interval,
            resolve_muted: false,
            gossip_interval: millis(200),
            tcp_timeout: seconds(10),
            detection_time: detection_time(seconds(1), seconds(10), seconds(60)),
            integrations: vec![pager],
        }
    }

    /// Generates random settings for the given numbers of members and groups.
    pub fn draw(rng: &mut SimRng, nodes: u32, groups: u64) -> Self {
        let mut flags = Vec::new();
        // Half of the runs leave each flag as it is.
        let mut flag = |rng: &mut SimRng, name: &str, usual: Duration, others: &[Duration]| {
            if rng.happens(0.5) {
                return usual;
            }
            let value = *rng.pick(others);
            flags.push(format!("--{name}={}", span(value)));
            value
        };
        // Hundreds of groups with very short intervals or peer timeouts reveal nothing that a few
        // groups do not, and take a hundred times as long.
        let is_large = groups > 50;
        let timeouts = [millis(200), millis(500), seconds(1), seconds(5), seconds(30)];
        let timeouts = &timeouts[if is_large { 3 } else { 0 }..];
        let peer_timeout = flag(rng, "cluster.peer-timeout", USUAL.peer_timeout, timeouts);
        let gossip_interval = flag(
            rng,
            "cluster.gossip-interval",
            millis(200),
            &[millis(20), millis(100), seconds(1)],
        );
        let exchange =
            flag(rng, "cluster.pushpull-interval", seconds(60), &[seconds(5), seconds(300)]);
        let probe_interval =
            flag(rng, "cluster.probe-interval", seconds(1), &[millis(200), seconds(3)]);
        flag(rng, "cluster.probe-timeout", millis(500), &[millis(150), seconds(1)]);
        let tcp_timeout = flag(rng, "cluster.tcp-timeout", seconds(10), &[seconds(2), seconds(30)]);
        let reconnect =
            flag(rng, "cluster.reconnect-interval", seconds(10), &[seconds(1), seconds(60)]);
        let settle_timeout = flag(
            rng,
            "cluster.settle-timeout",
            USUAL.settle_timeout,
            &[Duration::ZERO, seconds(5), seconds(120)],
        );
        let start_delay =
            flag(rng, "dispatch.start-delay", Duration::ZERO, &[seconds(10), seconds(60)]);
        let warm_up = flag(rng, "dispatch.warm-up", USUAL.warm_up, &[Duration::ZERO, seconds(60)]);
        flag(
            rng,
            "data.maintenance-interval",
            seconds(900),
            &[seconds(5), seconds(60), seconds(3600)],
        );
        if rng.happens(0.3) {
            flags.push("--no-dispatch.flush-on-unmute".to_owned());
        }
        let group_wait =
            *rng.pick(&[Duration::ZERO, seconds(1), seconds(5), seconds(10), seconds(30)]);
        let shortest = if is_large { 3 } else { 0 };
        let intervals =
            [seconds(1), seconds(5), seconds(10), seconds(30), seconds(60), seconds(300)];
        let group_interval = *rng.pick(&intervals[shortest..]);
        let repeat_interval =
            *rng.pick(&[seconds(60), seconds(600), seconds(3600), seconds(14400)]);
        let count = *rng.pick(&[1, 1, 2, 3]);
        let integrations = (0..count).map(|number| Integration::draw(rng, number, nodes));
        let integrations = integrations.collect();
        Self {
            flags,
            timing: timing::Settings {
                group_wait,
                group_interval,
                peer_timeout,
                start_delay,
                warm_up,
                settle_timeout,
            },
            repeat_interval,
            resolve_muted: rng.happens(0.3),
            gossip_interval,
            tcp_timeout,
            detection_time: detection_time(probe_interval, reconnect, exchange),
            integrations,
        }
    }

    /// Returns the configuration file without inhibit rules.
    pub fn config(&self) -> String {
        let mut text = format!(
            "
route:
  receiver: team
  group_by: [alertname]
  group_wait: {}
  group_interval: {}
  repeat_interval: {}
receivers:
- name: team
  resolve_muted: {}
  webhook_configs:
",
            span(self.timing.group_wait),
            span(self.timing.group_interval),
            span(self.repeat_interval),
            self.resolve_muted
        );
        for integration in &self.integrations {
            let (url, send_resolved) = (integration.url(), integration.send_resolved);
            writeln!(text, "  - {{url: '{url}', send_resolved: {send_resolved}}}")
                .expect("writing to a string cannot fail");
        }
        text
    }
}

impl Integration {
    fn draw(rng: &mut SimRng, number: u32, nodes: u32) -> Self {
        let server = if number == 0 { PAGER.to_owned() } else { format!("{PAGER}{number}") };
        let response_time =
            if rng.happens(0.3) { rng.between(millis(100), seconds(5)) } else { Duration::ZERO };
        let fault = rng.happens(0.4).then(|| {
            let behaviour = match rng.below(4) {
                0 | 1 => Behaviour::Hangs,
                2 => Behaviour::Refuses,
                _ => Behaviour::responds(503),
            };
            // The first integration always works for at least one member.
            let is_partial = nodes > 1 && (number == 0 || rng.happens(0.5));
            let only = is_partial.then(|| rng.below(u64::from(nodes)) as u32);
            (behaviour, only)
        });
        let fault = fault.filter(|(_, only)| number > 0 || only.is_some());
        Self { server, send_resolved: rng.happens(0.8), response_time, fault }
    }
}

/// Returns the maximum time to detect a peer's failure (by probes) or return (by a reconnect or a
/// push/pull, each of which may fail once).
fn detection_time(probe_interval: Duration, reconnect: Duration, exchange: Duration) -> Duration {
    /// The longest suspicion, in probe intervals, and the probe before it.
    const SUSPICION: u32 = 26;
    (probe_interval * SUSPICION).max(reconnect * 2).max(exchange * 2) + seconds(10)
}

/// Formats a duration for flags and configuration files.
fn span(span: Duration) -> String {
    match span.as_millis() {
        whole if whole % 1000 == 0 => format!("{}s", whole / 1000),
        millis => format!("{millis}ms"),
    }
}

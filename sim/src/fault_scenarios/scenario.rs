//! The definition of a fault scenario: cluster settings, alerts and timed events.

use std::{fmt::Write as _, time::Duration};

use crate::receivers::Behaviour;

/// The hosts of the webhooks that configurations name, in their order.
pub const WEBHOOKS: [&str; 3] = ["pager", "second", "elsewhere"];
/// The name of the alert that inhibits the others of its instance under [`File::Inhibits`].
pub(super) const CAUSE: &str = "Cause";
/// A host that refuses all connections.
pub(super) const NOBODY: &str = "nobody";
/// The wall clock shows 9:17 when a scenario begins.
const BEGINS_AT_MINUTE: u32 = 9 * 60 + 17;

/// The settings of a cluster.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The number of members.
    pub members: u32,
    /// `--cluster.peer-timeout`.
    pub peer_timeout: Duration,
    /// `--dispatch.start-delay`.
    pub start_delay: Duration,
    /// `--dispatch.warm-up`.
    pub warm_up: Duration,
    /// `--dispatch.flush-on-unmute`.
    pub flushes_on_unmute: bool,
    /// The route's `group_wait`.
    pub group_wait: Duration,
    /// The route's `group_interval`.
    pub group_interval: Duration,
    /// The route's `repeat_interval`.
    pub repeat_interval: Duration,
    /// The webhooks' `send_resolved`.
    pub sends_resolved: bool,
    /// The receiver's `resolve_muted`.
    pub resolves_muted: bool,
    /// How many webhooks the receiver has: one or two.
    pub webhooks: usize,
    /// The minutes of the scenario at which the mute interval of [`File::Quiet`] starts and ends.
    pub quiet: (u32, u32),
}

/// The configurations that a scenario can load. Each differs from `Plain` in one respect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum File {
    /// The base configuration.
    Plain,
    /// An alert named `Cause` inhibits the other alerts of its instance.
    Inhibits,
    /// A time interval mutes everything for some minutes.
    Quiet,
    /// The alerts take another route to the same receiver.
    Moved,
    /// The receiver has another name.
    Renamed,
    /// Each instance has a group of its own.
    Regrouped,
    /// A different receiver with a different webhook is notified.
    Elsewhere,
    /// The address of the first webhook is wrong.
    Wrong,
}

/// An alert and how it is posted.
#[derive(Clone, Debug)]
pub struct Alert {
    /// Its `alertname`.
    pub name: &'static str,
    /// Its `instance`.
    pub instance: &'static str,
    /// The numbers of the members that it is posted to.
    pub to: Vec<usize>,
    /// Whether it is posted every minute with `endsAt` four minutes ahead, instead of once.
    pub repeats: bool,
}

impl Alert {
    /// Returns `<alertname>/<instance>`, as used in a [`Notification`](crate::Notification).
    pub fn label(&self) -> String {
        format!("{}/{}", self.name, self.instance)
    }
}

/// An event of a scenario.
#[derive(Clone, Debug)]
pub enum Step {
    /// An alert begins to fire.
    Fire(usize),
    /// An alert resolves.
    End(usize),
    /// A member is killed.
    Kill(usize),
    /// A member starts a graceful shutdown.
    Stop(usize),
    /// A member starts again.
    Start(usize),
    /// All members load this configuration.
    Load(File),
    /// A silence for an instance is created at a member, with a duration in seconds.
    Silence(usize, &'static str, f64),
    /// A webhook changes its behaviour, for one member or for all.
    SetBehaviour(Option<usize>, &'static str, Behaviour),
    /// A member's clock steps by some seconds.
    Clock(usize, i64),
    /// A member is partitioned from the others.
    Cut(usize),
    /// All partitions heal.
    Heal,
}

/// A short scenario with faults.
#[derive(Clone, Debug)]
pub struct FaultScenario {
    /// The command-line arguments that reproduce the scenario.
    pub name: String,
    /// The seed of the simulation.
    pub seed: u64,
    /// The settings.
    pub setup: Setup,
    /// The initial configuration.
    pub file: File,
    /// The alerts.
    pub alerts: Vec<Alert>,
    /// The events in order, each with its offset from the start.
    pub steps: Vec<(Duration, Step)>,
    /// How long the run continues after the last pending notification was delivered.
    pub watch: Duration,
}

impl File {
    /// Returns the reachable webhooks that this configuration notifies.
    pub(super) fn webhooks(self, setup: &Setup) -> &'static [&'static str] {
        match (self, setup.webhooks) {
            (Self::Elsewhere, _) => &WEBHOOKS[2..],
            (Self::Wrong, 1) => &[],
            (Self::Wrong, _) => &WEBHOOKS[1..2],
            (_, 1) => &WEBHOOKS[..1],
            _ => &WEBHOOKS[..2],
        }
    }
}

impl Setup {
    /// Returns the flags of the members.
    pub(super) fn flags(&self) -> Vec<String> {
        let no = if self.flushes_on_unmute { "" } else { "no-" };
        vec![
            format!("--cluster.peer-timeout={}ms", self.peer_timeout.as_millis()),
            format!("--dispatch.start-delay={}ms", self.start_delay.as_millis()),
            format!("--dispatch.warm-up={}ms", self.warm_up.as_millis()),
            format!("--{no}dispatch.flush-on-unmute"),
        ]
    }

    /// Returns the YAML of a configuration.
    pub(super) fn write(&self, file: File) -> String {
        let name = match file {
            File::Renamed => "crew",
            File::Elsewhere => "others",
            _ => "team",
        };
        // Both matchers match every alert.
        let matcher = if file == File::Moved { "instance=~\".+\"" } else { "alertname=~\".+\"" };
        let group_by = if file == File::Regrouped { "alertname, instance" } else { "alertname" };
        let mutes = if file == File::Quiet { "mute_time_intervals: [quiet], " } else { "" };
        let millis = |span: Duration| format!("{}ms", span.as_millis());
        let mut text = format!(
            "route:
  receiver: {name}
  group_by: [{group_by}]
  group_wait: {}
  group_interval: {}
  repeat_interval: {}
  routes: [{{{mutes}matchers: ['{matcher}']}}]
time_intervals:
- {{name: quiet, time_intervals: [{{times: [{{start_time: '{}', end_time: '{}'}}]}}]}}
receivers:
- name: {name}
  resolve_muted: {}
  webhook_configs:
",
            millis(self.group_wait),
            millis(self.group_interval),
            millis(self.repeat_interval),
            clock(self.quiet.0),
            clock(self.quiet.1),
            self.resolves_muted
        );
        let mut hooks = file.webhooks(self).to_vec();
        if file == File::Wrong {
            hooks.insert(0, NOBODY);
        }
        for hook in hooks {
            let resolved = self.sends_resolved;
            writeln!(text, "  - {{url: 'http://{hook}/', send_resolved: {resolved}}}")
                .expect("writing to a string cannot fail");
        }
        if file == File::Inhibits {
            text += "inhibit_rules:\n- {source_matchers: [alertname=Cause], \
                     target_matchers: [alertname!=Cause], equal: [instance]}\n";
        }
        text
    }
}

/// Formats a minute of the scenario as a time of day.
fn clock(minute: u32) -> String {
    let minute = BEGINS_AT_MINUTE + minute;
    format!("{:02}:{:02}", minute / 60, minute % 60)
}

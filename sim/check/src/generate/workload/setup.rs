//! The random configurations of workloads, and their mutations.

use campana_config::join_extensions;
use campana_sim_world::SimRng;

/// A configuration with two receivers, a child route, a time interval and an inhibit rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setup {
    /// The grouping and timers of the root and of the child.
    timers: [String; 2],
    has_child: bool,
    matcher: &'static str,
    child_receiver: &'static str,
    continues: bool,
    /// The key that names the time interval, and its first minute in each hour.
    window: (&'static str, u64),
    inhibit_equal: &'static str,
    sends_resolved: bool,
    /// The paths of the webhooks of `a` and `b`, which history masks.
    paths: [String; 2],
    pub(super) extensions: Option<Extensions>,
}

fn timers(rng: &mut SimRng) -> String {
    format!(
        "group_by: [{}], group_wait: {}, group_interval: {}, repeat_interval: {}",
        rng.pick(&["alertname", "team", "alertname, instance"]),
        rng.pick(&["1s", "10s", "30s"]),
        rng.pick(&["20s", "1m", "5m"]),
        rng.pick(&["330s", "1250s", "4h"]),
    )
}

impl Setup {
    pub(super) fn new(rng: &mut SimRng) -> Self {
        Self {
            timers: [timers(rng), timers(rng)],
            has_child: true,
            matcher: "team=db",
            child_receiver: "b",
            continues: rng.happens(0.5),
            window: (*rng.pick(&["mute_time_intervals", "active_time_intervals"]), rng.below(45)),
            inhibit_equal: "team",
            sends_resolved: rng.happens(0.5),
            paths: Default::default(),
            extensions: None,
        }
    }

    /// Changes the configuration as an operator might, and returns the new one.
    pub(super) fn change(&mut self, rng: &mut SimRng) -> Self {
        let index = rng.below(2) as usize;
        match rng.below(5) {
            0 => self.timers[index] = timers(rng),
            1 => self.paths[index].push('x'),
            2 => self.matcher = rng.pick::<&str>(&["team=db", "team=~db", "team=web"]),
            3 => self.inhibit_equal = rng.pick::<&str>(&["team", "alertname", ""]),
            _ => self.sends_resolved ^= true,
        }
        self.clone()
    }

    /// Returns the configuration with one mistake, and its name.
    pub fn mutated(&self, rng: &mut SimRng) -> (&'static str, Self) {
        let mut new = self.clone();
        let name = match rng.below(5) {
            0 => {
                new.has_child = false;
                "a dropped route"
            }
            1 => {
                new.child_receiver = "a";
                "a swapped receiver"
            }
            2 => {
                new.matcher = "taem=db";
                "a broken matcher"
            }
            3 => {
                new.paths[rng.below(2) as usize] = "{{ template \"gone\" . }}".into();
                "a broken template"
            }
            _ => {
                new.inhibit_equal = "";
                "a widened inhibit rule"
            }
        };
        (name, new)
    }

    /// Returns a mutated configuration or, half of the time, an unrelated one.
    pub fn other(&self, rng: &mut SimRng) -> Self {
        if rng.happens(0.5) { self.mutated(rng).1 } else { Self::new(rng) }
    }

    /// Returns the configuration with other steps, timeouts and windows.
    pub fn with_other_extensions(&self, rng: &mut SimRng) -> Self {
        Self { extensions: Some(Extensions::new(rng)), ..self.clone() }
    }

    /// Returns the configuration file, joined with its extensions.
    pub fn text(&self) -> String {
        let Some(Extensions(more)) = &self.extensions else { return self.main_text() };
        let joined = join_extensions(self.main_text().as_bytes(), "more.yml", more.as_bytes());
        String::from_utf8_lossy_owned(joined)
    }

    fn main_text(&self) -> String {
        let Self { timers: [root, child], paths: [a, b], window: (key, first), .. } = self;
        let times = (0..24).map(|hour| {
            format!(
                "{{start_time: '{hour:02}:{first:02}', end_time: '{hour:02}:{:02}'}}",
                first + 14
            )
        });
        let child = format!(
            "{{matchers: ['{}'], receiver: {}, {child}, {key}: [window], continue: {}}}, ",
            self.matcher, self.child_receiver, self.continues,
        );
        format!(
            "route: {{receiver: a, {root}, routes: [{}{{}}]}}\n\
             time_intervals: [{{name: window, time_intervals: [{{times: [{}]}}]}}]\n\
             inhibit_rules:\n\
             - {{source_matchers: [severity=high], target_matchers: [severity=low], equal: [{}]}}\n\
             receivers:\n\
             - {{name: a, webhook_configs: [{{url: 'http://a0/{a}', send_resolved: {}}}, {{url: 'http://a1/'}}]}}\n\
             - {{name: b, webhook_configs: [{{url: 'http://b0/{b}'}}]}}\n",
            if self.has_child { &child } else { "" },
            times.collect::<Vec<_>>().join(", "),
            self.inhibit_equal,
            self.sends_resolved,
        )
    }
}

/// The labels of the alert of the heartbeat `job`.
const HEARTBEAT_LABELS: &str = "{instance: job, team: web}";

/// A random extensions file for a [`Setup`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Extensions(pub(super) String);

impl Extensions {
    pub(super) fn new(rng: &mut SimRng) -> Self {
        Self(format!(
            "escalations:\n\
             - {{receiver: a, matchers: [{}], steps: [{{after: {}, receiver: b}}, {{after: {}, receiver: a}}]}}\n\
             - {{receiver: b, steps: [{{after: {}, receiver: a}}]}}\n\
             heartbeats: [{{name: job, timeout: {}, labels: {HEARTBEAT_LABELS}}}]\n\
             maintenance_windows: [{{name: w, matchers: [instance={}], during: [window]}}]\n",
            rng.pick(&["", "severity!=low"]),
            rng.pick(&["17s", "47s"]),
            rng.pick(&["73s", "191s"]),
            rng.pick(&["37s", "131s"]),
            rng.pick(&["101s", "149s", "199s"]),
            rng.pick(&["i0", "i1", "none"]),
        ))
    }
}

//! The configuration, alerts and silences of an installation with many teams.

use std::{fmt::Write as _, sync::Arc};

use campana_config::join_extensions;
use campana_core::{
    label::{Labels, Matcher, Matchers, Op},
    time::Timestamp,
};
use campana_model::silence::Draft;

/// The size of an installation.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    /// Teams, each with a route, a receiver, a fallback and an escalation.
    pub teams: usize,
    /// People, each with a receiver.
    pub people: usize,
    /// Schedules, each with the `on_call` receiver that the escalations of some teams end at.
    pub schedules: usize,
    /// Inhibit rules, and as many maintenance windows, heartbeats and escalations of one team.
    pub rules: usize,
    /// Active silences, most of them with a regular expression.
    pub silences: usize,
    /// Alerts, in groups of `GROUP`.
    pub alerts: usize,
}

/// The number of alerts per group.
const GROUP: usize = 4;

impl Shape {
    /// The size that docs/LIMITS.md describes.
    pub const LARGE: Self = Self {
        teams: 3000,
        people: 900,
        schedules: 300,
        rules: 300,
        silences: 10_000,
        alerts: 20_000,
    };

    /// Returns both configuration files in one text.
    pub(super) fn config(&self) -> String {
        let mut main = String::from(
            "route:\n  receiver: lead\n  group_by: [alertname, service]\n  group_wait: 1s\n  \
             group_interval: 1h\n  repeat_interval: 4d\n  routes:\n",
        );
        // A new team comes first, so that it changes the position of all others.
        lines(&mut main, (0..self.teams).rev(), |n| {
            format!(
                "  - {{receiver: team-{n}, matchers: ['namespace=~\"(dev-|prod-)?team-{n}(-.*)?\"']}}"
            )
        });
        let hook = "webhook_configs: [{url: 'http://127.0.0.1:1/'}]";
        main += &format!("receivers:\n- {{name: lead, {hook}}}\n");
        lines(&mut main, 0..self.teams, |n| {
            format!("- {{name: team-{n}, {hook}, on_failure: {{receiver: lead}}}}")
        });
        main += "inhibit_rules:\n";
        lines(&mut main, 0..self.rules, |n| {
            format!(
                "- {{source_matchers: [alertname=Down{n}], target_matchers: \
                 ['severity=~\"warning|info\"'], equal: [instance]}}"
            )
        });
        let joined =
            join_extensions(main.as_bytes(), "extensions.yml", self.extensions(hook).as_bytes());
        String::from_utf8_lossy(&joined).into()
    }

    fn extensions(&self, hook: &str) -> String {
        let mut text = String::from("people:\n");
        lines(&mut text, 0..self.people, |n| format!("- {{name: p{n}, via: {{push: push-{n}}}}}"));
        text += "schedules:\n";
        lines(&mut text, 0..self.schedules, |n| {
            let people = [0, 1, 2].map(|it| format!("p{}", (3 * n + it) % self.people)).join(", ");
            format!(
                "- {{name: s{n}, location: UTC, fallback: lead, rotations: \
                 [{{from: '2023-01-02T09:00', every: 1w, people: [{people}]}}]}}"
            )
        });
        text += "receivers:\n";
        lines(&mut text, 0..self.people, |n| format!("- {{name: push-{n}, {hook}}}"));
        lines(&mut text, 0..self.schedules, |n| {
            format!("- {{name: duty-{n}, on_call: {{schedule: s{n}, via: push}}}}")
        });
        text += "escalations:\n";
        lines(&mut text, 0..self.teams, |n| {
            format!(
                "- {{receiver: team-{n}, steps: [{{after: 10h, receiver: duty-{}}}]}}",
                n % self.schedules
            )
        });
        lines(&mut text, 0..self.rules, |n| {
            format!(
                "- {{receiver: team-0, matchers: ['pod=~\".*-db{n}-.*\"'], steps: [{{after: 9h, receiver: lead}}]}}"
            )
        });
        text += "maintenance_windows:\n";
        lines(&mut text, 0..self.rules, |n| {
            format!("- {{name: w{n}, matchers: [env=prod, 'pod=~\".*-test{n}-.*\"']}}")
        });
        text += "heartbeats:\n";
        lines(&mut text, 0..self.rules, |n| {
            format!("- {{name: h{n}, matchers: [alertname=Alive{n}], timeout: 1d}}")
        });
        text
    }

    /// Returns the labels of an alert. Every fifth group holds the sources of an inhibit rule.
    pub(super) fn labels(&self, n: usize) -> Labels {
        let group = n / GROUP;
        let (name, severity) = match group % 5 {
            4 => (format!("Down{}", group / 5 % self.rules), "critical"),
            other => (format!("Rule{other}"), "warning"),
        };
        Labels::from_pairs([
            ("alertname", &*name),
            ("env", "prod"),
            ("instance", &format!("host-{n:06}.dc{}.example.com:9100", n % 4)),
            ("namespace", &format!("prod-team-{}", group % self.teams)),
            ("pod", &format!("app-{n:06}-7f9c8d6b5")),
            ("service", &format!("svc-{group}")),
            ("severity", severity),
        ])
    }
}

fn lines(text: &mut String, numbers: impl Iterator<Item = usize>, line: impl Fn(usize) -> String) {
    numbers.for_each(|n| writeln!(text, "{}", line(n)).expect("a string grows"));
}

/// Returns a silence for alert number `n`, in one of five forms.
pub(super) fn silence(n: usize, starts_at: Timestamp, ends_at: Timestamp) -> Draft {
    let (name, op, value) = match n % 5 {
        0 => ("instance", Op::Equal, format!("host-{n:06}.dc{}.example.com:9100", n % 4)),
        1 => ("pod", Op::Equal, format!("app-{n:06}-7f9c8d6b5")),
        2 => ("instance", Op::Regex, format!("host-{n:06}.*")),
        3 => ("pod", Op::Regex, format!(".*-{n:06}-.*")),
        _ => ("instance", Op::Regex, format!("(host|node)-{n:06}.dc[0-9].*")),
    };
    let matchers = [("env", Op::Equal, "prod"), (name, op, &value)]
        .map(|(name, op, value)| Matcher::new(name, op, value).expect("a valid matcher"));
    Draft {
        id: None,
        matcher_sets: vec![Matchers::new(matchers.into())],
        starts_at,
        ends_at,
        created_by: Arc::from("somebody"),
        comment: Arc::from("planned work"),
        annotations: Default::default(),
    }
}

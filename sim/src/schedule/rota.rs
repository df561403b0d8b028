//! An on-call schedule of three people, with the alerts that page them.

use super::{Span, config::BEGINS_AT};

/// The route for alerts with the name `Duty`.
pub(super) const ROUTE: &str = "  - {receiver: duty, matchers: [alertname=Duty], \
    group_by: [alertname], group_wait: 1s, group_interval: 30s, repeat_interval: 4h}\n";

/// The rotations, the escalation and the actions of a team.
#[derive(Clone, Debug)]
pub struct Rota {
    /// When each rotation begins, in whole seconds and in order. Rotation `n` begins with person
    /// `n % 3`. Before the first one, there is a gap.
    pub rotations: Vec<f64>,
    /// `repeat` of the escalation.
    pub repeat: Option<f64>,
    /// Whether the escalation has `per: group`.
    pub is_per_group: bool,
    /// The firing of each alert. They form one group, and are posted to all members.
    pub alerts: Vec<Span>,
    /// An override: the member that gets the request at its start, the person, and its period.
    pub substitute: Option<(usize, usize, Span)>,
    /// An acknowledgement of all alerts: the member that gets the request, and its period.
    pub acknowledgement: Option<(usize, Span)>,
    /// A person whose channels fail for a period.
    pub unreachable: Option<(usize, Span)>,
}

/// A request to a channel of a person, or to the fallback receiver.
#[derive(Clone, Debug)]
pub struct RotaMessage {
    /// The time of arrival.
    pub at: f64,
    /// The name of the receiver.
    pub receiver: &'static str,
    /// Whether it was accepted.
    pub is_accepted: bool,
    /// The firing alerts.
    pub firing: Vec<usize>,
    /// The resolved alerts.
    pub resolved: Vec<usize>,
}

impl Rota {
    /// The receivers of the people when they are on call, and when they are next.
    pub const CHANNELS: [[&str; 3]; 2] = [["push0", "push1", "push2"], ["call0", "call1", "call2"]];
    /// The fallback receiver.
    pub const FALLBACK: &str = "everyone";
    /// `after` of the step to the next person.
    pub const STEP: f64 = 70.0;

    /// Returns the names of all receivers with integrations, which are their hosts too.
    pub fn receivers() -> impl Iterator<Item = &'static str> {
        Self::CHANNELS.into_iter().flatten().chain([Self::FALLBACK])
    }

    /// Returns the receivers of the person on call and of the next one, for a member that `knows`
    /// the override or not.
    pub fn on_duty(&self, at: f64, knows: bool) -> [&'static str; 2] {
        let rotation = self.rotations.iter().rposition(|from| *from <= at);
        let turn = rotation.map(|it| it + ((at - self.rotations[it]) / 3600.0) as usize);
        let substitute = self.substitute.filter(|it| knows && it.2.contains(at));
        let first = substitute.map(|it| it.1).or(turn.map(|it| it % 3));
        let next =
            turn.and_then(|turn| (1..3).map(|it| (turn + it) % 3).find(|it| Some(*it) != first));
        [(0, first), (1, next)]
            .map(|(role, person)| person.map_or(Self::FALLBACK, |it| Self::CHANNELS[role][it]))
    }

    /// Divides the time until `end` into periods without a handoff.
    pub fn shifts(&self, end: f64) -> Vec<Span> {
        let hours = |from: f64| {
            (0..).map(move |it| from + 3600.0 * f64::from(it)).take_while(|at| *at < end)
        };
        let mut edges: Vec<f64> = self.rotations.iter().copied().flat_map(hours).collect();
        edges.extend(self.substitute.iter().flat_map(|it| [it.2.from, it.2.until]));
        edges.retain(|at| (0.0..end).contains(at));
        edges.extend([0.0, end]);
        edges.sort_by(f64::total_cmp);
        edges.windows(2).map(|it| Span::new(it[0], it[1])).collect()
    }

    /// Returns its element of `escalations`, followed by its other sections.
    pub(super) fn extensions(&self) -> String {
        let mut text =
            format!("- receiver: duty\n  steps: [{{after: {}s, receiver: backup}}]\n", Self::STEP);
        text.extend(self.repeat.map(|it| format!("  repeat: {it}s\n")));
        text.extend(self.is_per_group.then_some("  per: group\n"));
        text += "receivers:\n- {name: duty, on_call: {schedule: db, via: push}}\n";
        text += "- {name: backup, on_call: {schedule: db, via: call, next: true}}\n";
        for name in Self::receivers() {
            text += &format!("- {{name: {name}, webhook_configs: [{{url: 'http://{name}/'}}]}}\n");
        }
        text += "people:\n";
        for it in 0..3 {
            text += &format!("- {{name: p{it}, via: {{push: push{it}, call: call{it}}}}}\n");
        }
        text += "schedules:\n- name: db\n  location: UTC\n  fallback: everyone\n  rotations:\n";
        for (index, from) in self.rotations.iter().enumerate() {
            let at = (BEGINS_AT + from) as u64;
            let from = format!("2026-01-05T{:02}:{:02}:{:02}", at / 3600, at / 60 % 60, at % 60);
            let people = [0, 1, 2].map(|it| format!("p{}", (index + it) % 3));
            text += &format!("  - {{from: {from}, every: 1h, people: {people:?}}}\n");
        }
        text
    }
}

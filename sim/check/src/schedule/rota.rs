//! An on-call schedule of three people, who are paged for the ordinary alerts.

use serde::{Deserialize, Serialize};

use super::{BEGINS_AT, Role, Schedule, Span};

/// The key that keeps the failures of an `on_call` receiver from the fallback of its schedule. That
/// is also a person here, so only the [`Team`](super::Team) has the default.
pub(super) const WITHOUT_FALLBACK: &str = "  on_failure: {receiver: nobody}\n";

/// The rotations and the escalation of a team. It has a route of its own, whose groups no reload
/// changes. Its channels are the webhooks of [`Role::Person`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Rota {
    /// When each rotation begins, in whole seconds and in order. Rotation `n` begins with person
    /// `n % 3`. Before the first one, there is a gap.
    pub rotations: Vec<f64>,
    /// Whether the next person is paged at once by a twin route, and not by a step.
    pub has_twin: bool,
    /// `repeat` of the escalation.
    pub repeat: Option<f64>,
    /// Whether the escalation has `per: group`.
    pub is_per_group: bool,
    /// An override: the member that gets the request at its start, the person, and its period.
    pub substitute: Option<(usize, usize, Span)>,
    /// The people who are away, each with a period of whole seconds.
    #[serde(default)]
    pub absences: Vec<(usize, Span)>,
}

impl Rota {
    /// The number of the person who stands for the schedule's fallback receiver.
    pub const EVERYONE: usize = 3;
    /// The `on_call` receivers, by level: for the person on call, and for the next one.
    pub const LEVELS: [&str; 2] = ["duty", "backup"];
    /// The number of groups that page. Those of a storm do not.
    pub const GROUPS: usize = 5;
    /// `after` of the step to the next person.
    const STEP: f64 = 70.0;

    /// Returns how long after the start of a count a level is paged.
    pub const fn after(&self, level: usize) -> f64 {
        if level == 0 || self.has_twin { 0.0 } else { Self::STEP }
    }

    /// Returns the `repeat` that applies to a level.
    pub fn round(&self, level: usize) -> Option<f64> {
        self.repeat.filter(|_| level == 0 || !self.has_twin)
    }

    /// Returns the person of each level, with the override or without it.
    pub fn on_duty(&self, at: f64, is_overridden: bool) -> [usize; 2] {
        let rotation = self.rotations.iter().rposition(|from| *from <= at);
        let turn = rotation.map(|it| it + ((at - self.rotations[it]) / 3600.0) as usize);
        let substitute = self.substitute.filter(|_| is_overridden);
        let is_present = |person: &usize| {
            !self.absences.iter().any(|(absent, span)| absent == person && span.contains(at))
        };
        let present_from = |place: usize| {
            let order = turn.into_iter().flat_map(move |turn| turn + place..turn + place + 3);
            order.map(|turn| turn % 3).filter(is_present)
        };
        let first = substitute.map(|(_, person, _)| person).or(present_from(0).next());
        let next = present_from(1).find(|person| Some(*person) != first);
        [first, next].map(|it| it.unwrap_or(Self::EVERYONE))
    }

    /// Divides all time into periods in which nobody leaves or returns, and without a handoff of a
    /// rotation before `end`.
    pub fn turns(&self, end: f64) -> Vec<Span> {
        let hours = |from: f64| {
            (0..).map(move |it| from + 3600.0 * f64::from(it)).take_while(|at| *at < end)
        };
        let mut edges: Vec<f64> = self.rotations.iter().copied().flat_map(hours).collect();
        edges.extend(self.absences.iter().flat_map(|(_, span)| [span.from, span.until]));
        edges.extend([f64::NEG_INFINITY, f64::INFINITY]);
        edges.sort_by(f64::total_cmp);
        edges.windows(2).map(|it| Span::new(it[0], it[1])).collect()
    }

    /// Returns its routes. `quiet` names their mute time interval.
    pub(super) fn routes(&self, quiet: &str) -> String {
        let route = |receiver| {
            format!(
                "  - {{receiver: {receiver}, matchers: ['alertname=~\"Group[0-{}]\"'], \
                 group_by: [alertname], mute_time_intervals: [{quiet}], continue: true}}\n",
                Self::GROUPS - 1
            )
        };
        Self::LEVELS.into_iter().take(1 + usize::from(self.has_twin)).map(route).collect()
    }

    /// Returns its element of `escalations`, if it has one.
    pub(super) fn escalation(&self, is_per_alert: bool) -> String {
        if self.has_twin && self.repeat.is_none() {
            return String::new();
        }
        let mut text = "- receiver: duty\n".to_owned();
        let step = format!("  steps: [{{after: {}s, receiver: backup}}]\n", Self::STEP);
        text.extend((!self.has_twin).then_some(step));
        text.extend(self.repeat.map(|it| format!("  repeat: {it}s\n")));
        let per = if self.is_per_group { Some("group") } else { is_per_alert.then_some("alert") };
        text.extend(per.map(|per| format!("  per: {per}\n")));
        text
    }

    /// Returns its other sections of the extensions file.
    pub(super) fn sections(&self, schedule: &Schedule) -> String {
        let mut text = "receivers:\n".to_owned();
        for (level, name) in Self::LEVELS.into_iter().enumerate() {
            let on_call = format!("{{schedule: db, via: page, next: {}}}", level > 0);
            text += &format!("- name: {name}\n  on_call: {on_call}\n");
            let on_failure = schedule.on_failure(Role::LevelFallback(level));
            text += if on_failure.is_empty() { WITHOUT_FALLBACK } else { &on_failure };
        }
        text += "people:\n";
        for person in 0..Self::EVERYONE {
            let absences = self.absences.iter().filter(|(absent, _)| *absent == person);
            let away = Vec::from_iter(absences.map(|(_, span)| {
                format!("{{from: {}, until: {}}}", local_time(span.from), local_time(span.until))
            }));
            let away = away.join(", ");
            text +=
                &format!("- {{name: p{person}, via: {{page: person{person}}}, away: [{away}]}}\n");
        }
        text += "schedules:\n- name: db\n  location: UTC\n  fallback: person3\n  rotations:\n";
        for (index, from) in self.rotations.iter().enumerate() {
            let from = local_time(*from);
            let people = [0, 1, 2].map(|it| format!("p{}", (index + it) % 3));
            text += &format!("  - {{from: {from}, every: 1h, people: {people:?}}}\n");
        }
        text
    }
}

/// Formats a time of the run's first day for the extensions file.
pub(super) fn local_time(at: f64) -> String {
    let at = (BEGINS_AT + at) as u64;
    format!("2026-01-05T{:02}:{:02}:{:02}", at / 3600, at / 60 % 60, at % 60)
}

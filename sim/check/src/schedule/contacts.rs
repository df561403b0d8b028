//! A team whose people have contact lists.

use serde::{Deserialize, Serialize};

use super::{Rota, Span, Webhook, paging::add_to_section, rota::local_time};

/// The schedule `lists`, which has a route of its own for the ordinary alerts. Person `n` is on
/// call from the `n`th handoff on, and the following one is their backup.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Team {
    /// The contact list of each person.
    pub lists: Vec<Vec<Entry>>,
    /// When each person but the first takes over, in whole seconds and in order.
    pub handoffs: Vec<f64>,
    /// `after` of the step to the backup.
    pub step: f64,
    /// `repeat` of the escalation.
    pub repeat: Option<f64>,
}

/// An entry of a contact list. Each has a channel of its own.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Entry {
    /// Its `after`.
    pub after: f64,
    /// Its webhook, whose role has no meaning.
    pub webhook: Webhook,
}

/// A receiver of the team.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Contact {
    /// An entry of a list.
    Entry {
        /// The index of the list.
        person: usize,
        /// The index of the entry.
        index: usize,
    },
    /// The fallback of the schedule, which always works.
    Fallback,
}

impl Contact {
    /// Returns the URL of its webhook. Each has a host of its own, and so its own circuit breaker.
    pub fn url(self) -> String {
        match self {
            Self::Entry { person, index } => format!("http://contact-{person}-{index}/"),
            Self::Fallback => "http://contact-fallback/".to_owned(),
        }
    }
}

impl Team {
    /// Returns the entries of all lists.
    pub fn entries(&self) -> impl Iterator<Item = (Contact, &Entry)> {
        self.lists.iter().enumerate().flat_map(|(person, list)| {
            list.iter().enumerate().map(move |(index, own)| (Contact::Entry { person, index }, own))
        })
    }

    /// Returns the shifts of a person, each with the time from the start of a count to its page.
    pub fn shifts(&self, person: usize) -> impl Iterator<Item = (Span, f64)> {
        let turn = |index: usize| {
            let from = index.checked_sub(1).map_or(f64::NEG_INFINITY, |last| self.handoffs[last]);
            Span::new(from, self.handoffs.get(index).copied().unwrap_or(f64::INFINITY))
        };
        let predecessor = (person + self.lists.len() - 1) % self.lists.len();
        [(turn(person), 0.0), (turn(predecessor), self.step)].into_iter()
    }

    /// Returns its element of `routes`. `quiet` names its mute time interval.
    pub(super) fn route(quiet: &str) -> String {
        format!(
            "  - {{receiver: listed, matchers: ['alertname=~\"Group[0-{}]\"'], \
             group_by: [alertname], mute_time_intervals: [{quiet}], continue: true}}\n",
            Rota::GROUPS - 1
        )
    }

    /// Returns its elements of `receivers` in the main file.
    pub(super) fn receivers() -> String {
        let url = Contact::Fallback.url();
        format!("- name: listed\n- name: unlisted\n  webhook_configs: [{{url: '{url}'}}]\n")
    }

    /// Adds its elements to the sections of an extensions file.
    pub(super) fn extend(&self, text: &mut String) {
        let mut add = |section, element: String| add_to_section(text, section, element + "\n");
        for (name, next) in [("listed", false), ("listed-backup", true)] {
            let on_call = format!("{{schedule: lists, via: urgent, next: {next}}}");
            add("receivers", format!("- {{name: {name}, on_call: {on_call}}}"));
        }
        let steps = format!("steps: [{{after: {}s, receiver: listed-backup}}]", self.step);
        let repeat = self.repeat.map(|period| format!(", repeat: {period}s")).unwrap_or_default();
        add("escalations", format!("- {{receiver: listed, per: alert, {steps}{repeat}}}"));
        for index in 0..self.lists.iter().map(Vec::len).max().unwrap_or_default() {
            add("channels", format!("- {{name: c{index}, webhook_configs: [{{}}]}}"));
        }
        let mut schedule =
            "- name: lists\n  location: UTC\n  fallback: unlisted\n  rotations:".to_owned();
        for (person, list) in self.lists.iter().enumerate() {
            let address = |index| format!("c{index}: '{}'", Contact::Entry { person, index }.url());
            let addresses = Vec::from_iter((0..list.len()).map(address)).join(", ");
            let entry =
                |index: usize| format!("{{after: {}s, receiver: c{index}}}", list[index].after);
            let entries = Vec::from_iter((0..list.len()).map(entry)).join(", ");
            let keys = format!("addresses: {{{addresses}}}, via: {{urgent: [{entries}]}}");
            add("people", format!("- {{name: l{person}, {keys}}}"));
            let from =
                local_time(person.checked_sub(1).map_or(-3600.0, |last| self.handoffs[last]));
            let backup = (person + 1) % self.lists.len();
            schedule +=
                &format!("\n  - {{from: {from}, every: 1w, people: [l{person}, l{backup}]}}");
        }
        add("schedules", schedule);
    }
}

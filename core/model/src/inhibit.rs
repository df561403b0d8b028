//! Inhibition: alerts that mute other alerts.
//!
//! A target is muted while *some* source is live: one that fires, agrees with the target in the
//! rule's `equal` labels, and, where the target matches both sides of the rule, matches the source
//! side only. Alertmanager keeps one source for each combination of `equal` values and so forgets
//! the others when that one resolves; here all of them count.

mod index;

#[cfg(test)]
mod tests;

pub use self::index::{Index, Inhibition, Inhibitor, Query, Scratch};

use alloc::{sync::Arc, vec::Vec};

use campana_labels::{Labels, Matcher, Matchers};

pub use campana_labels::job_output::HEARTBEAT_ALERT;

use crate::page_label::is_page;

/// The label of the alerts of heartbeats with the heartbeat's name.
pub const HEARTBEAT_LABEL: &str = "heartbeat";

/// One inhibition rule: while a source fires, targets with equal labels are muted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rule {
    /// The rule's name, if it has one; names need not be unique.
    pub name: Option<Arc<str>>,
    /// The matchers that select the inhibiting alerts. An empty list selects all.
    pub source: Matchers,
    /// The matchers that select the muted alerts. An empty list selects all.
    pub target: Matchers,
    /// The labels in which source and target must agree; a missing label counts as empty.
    pub equal: Vec<Arc<str>>,
}

impl Rule {
    /// Returns whether a firing alert with the labels `source` mutes one with the labels `target`.
    pub fn inhibits(&self, source: &Labels, target: &Labels) -> bool {
        let agree =
            |name: &Arc<str>| source.get(name).unwrap_or("") == target.get(name).unwrap_or("");
        self.source.matches(source)
            && self.target.matches(target)
            && !(self.source.matches(target) && self.target.matches(source))
            && self.equal.iter().all(agree)
            && !(self.separates(source) && self.separates(target))
            && !is_page(source)
            && !is_page(target)
    }

    /// Returns whether an alert is one of those that this rule keeps from inhibiting each other.
    /// Unrelated heartbeats share their alert name, so a rule must name `heartbeat` to mean them.
    pub fn separates(&self, labels: &Labels) -> bool {
        let matchers = self.source.iter().chain(self.target.iter());
        let mut names = matchers.map(Matcher::name).chain(self.equal.iter().map(|name| &**name));
        labels.get("alertname") == Some(HEARTBEAT_ALERT)
            && labels.get(HEARTBEAT_LABEL).is_some()
            && names.all(|name| name != HEARTBEAT_LABEL)
    }
}

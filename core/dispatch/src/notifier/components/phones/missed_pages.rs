//! Pages whose receipt has failed while their delivery is still open for another phone number.
//!
//! A missed SMS or an unanswered call is repeated once per flush, but a refused request is retried
//! every few seconds, and a waiting call is placed as soon as the receipt frees the phone. Those
//! attempts therefore leave out a number that lacks only a missed page.
//!
//! The record ends with the next flush or with the delivery, and is not stored: without it, the
//! page is only repeated earlier.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};

use campana_model::nflog::hashes::has;

use crate::{notification_log::Backlog, notifier::facts::audience::Audience};

/// The alerts of each phone number that are pending only because of a failed receipt.
#[derive(Debug, Default)]
pub(super) struct MissedPages {
    by_number: BTreeMap<String, BTreeSet<u64>>,
}

impl MissedPages {
    /// Records a failed receipt, given the backlog `before` it. An alert that was due again anyway,
    /// such as for the next round of an escalation, must not wait.
    pub(super) fn add(&mut self, number: &str, alerts: &[u64], before: Backlog<'_>) {
        // An alert that is in the common backlog because of an earlier failed receipt was not due
        // for another reason.
        let is_missed = |hash: u64| self.by_number.values().any(|missed| missed.contains(&hash));
        let was_due = |hash: u64| {
            let was_due_for_all = has(before.common, hash) && !is_missed(hash);
            was_due_for_all || before.of(number).is_some_and(|deferred| deferred.lacks(hash))
        };
        let missed = Vec::from_iter(alerts.iter().copied().filter(|hash| !was_due(*hash)));
        self.by_number.entry(number.into()).or_default().extend(missed);
    }

    /// Returns whether a number lacks a missed page and nothing else.
    fn waits(&self, number: &str, backlog: Backlog<'_>) -> bool {
        let Some(missed) = self.by_number.get(number) else { return false };
        let deferred = backlog.of(number);
        let pending = [backlog.common, deferred.map_or(&[], |deferred| &deferred.pending)].concat();
        deferred.is_none_or(|deferred| deferred.outdated.is_empty())
            && !pending.is_empty()
            && pending.iter().all(|hash| missed.contains(hash))
    }

    /// Takes the numbers that wait for the next flush out of the attempts that are `due`. If no
    /// other number is left to retry, they do not wait, and the delivery ends with their attempt.
    pub(super) fn postpone(&self, due: Vec<Audience>, backlog: Backlog<'_>) -> Vec<Audience> {
        let waiting = self.by_number.keys().filter(|number| self.waits(number, backlog));
        let waiting = Vec::from_iter(waiting.cloned());
        let narrow = |audience: &Audience| match audience {
            // Without a common backlog, an attempt for everybody is a resolution or a repeat, which
            // the waiting numbers need too.
            Audience::AllBut(_) if backlog.common.is_empty() || waiting.is_empty() => {
                Some(audience.clone())
            }
            // A missed page is in the common backlog because its message has reached nobody. A
            // number that the message did not go to is deferred, so only such a number can be left.
            Audience::AllBut(skipped) => {
                let skipped = BTreeSet::from_iter(skipped.iter().chain(&waiting).cloned());
                let has_others =
                    backlog.deferred.iter().any(|other| !skipped.contains(&other.recipient));
                has_others.then(|| Audience::AllBut(Vec::from_iter(skipped)))
            }
            Audience::FollowUp { recipients, revived } => {
                let others = recipients.iter().filter(|number| !waiting.contains(number));
                let others = Vec::from_iter(others.cloned());
                (!others.is_empty())
                    .then(|| Audience::FollowUp { recipients: others, revived: revived.clone() })
            }
        };
        let narrowed = Vec::from_iter(due.iter().filter_map(narrow));
        if narrowed.is_empty() { due } else { narrowed }
    }
}

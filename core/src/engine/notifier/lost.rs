//! Pages whose receipt has failed while their delivery is still open for another phone number.
//!
//! A lost SMS or an unanswered call is repeated once per flush, but a refused request is retried
//! every few seconds, and a waiting call is placed as soon as the receipt frees the phone. Those
//! attempts therefore leave out a number that lacks only a lost page.
//!
//! The record ends with the next flush or with the delivery, and is not stored: without it, the
//! page is only repeated earlier.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};

use super::recipients::Audience;
use crate::nflog::{hashes::has, notified::Deferred};

/// The alerts of each phone number that are pending only because of a failed receipt.
#[derive(Debug, Default)]
pub(super) struct LostPages(BTreeMap<String, BTreeSet<u64>>);

/// The pending alerts of one group and integration.
#[derive(Clone, Copy)]
pub(super) struct Backlog<'a> {
    /// Those that every recipient lacks.
    pub(super) common: &'a [u64],
    pub(super) deferred: &'a [Deferred],
}

impl<'a> Backlog<'a> {
    fn of(self, number: &str) -> Option<&'a Deferred> {
        self.deferred.iter().find(|it| it.recipient == number)
    }
}

impl LostPages {
    /// Records a failed receipt, given the backlog `before` it. An alert that was due again anyway,
    /// such as for the next round of an escalation, must not wait.
    pub(super) fn add(&mut self, number: &str, alerts: &[u64], before: Backlog<'_>) {
        let was_due = |hash: &u64| {
            has(before.common, *hash) && !self.0.values().any(|it| it.contains(hash))
                || before.of(number).is_some_and(|it| it.lacks(*hash))
        };
        let lost = Vec::from_iter(alerts.iter().copied().filter(|it| !was_due(it)));
        self.0.entry(number.into()).or_default().extend(lost);
    }

    /// Returns whether a number lacks a lost page and nothing else.
    fn waits(&self, number: &str, backlog: Backlog<'_>) -> bool {
        let (Some(lost), own) = (self.0.get(number), backlog.of(number)) else { return false };
        let pending = [backlog.common, own.map_or(&[], |it| &it.pending)].concat();
        own.is_none_or(|it| it.outdated.is_empty())
            && !pending.is_empty()
            && pending.iter().all(|it| lost.contains(it))
    }

    /// Takes the numbers that wait for the next flush out of the attempts that are `due`. If no
    /// other number is left to retry, they do not wait, and the delivery ends with their attempt.
    pub(super) fn postpone(&self, due: Vec<Audience>, backlog: Backlog<'_>) -> Vec<Audience> {
        let waiting = Vec::from_iter(self.0.keys().filter(|it| self.waits(it, backlog)).cloned());
        let narrow = |audience: &Audience| match audience {
            // A resolution or a repeat is news for them too.
            Audience::AllBut(_) if backlog.common.is_empty() || waiting.is_empty() => {
                Some(audience.clone())
            }
            // The lost message has reached nobody, so any number that it lacked is deferred.
            Audience::AllBut(skipped) => {
                let skipped = BTreeSet::from_iter(skipped.iter().chain(&waiting).cloned());
                let has_others = backlog.deferred.iter().any(|it| !skipped.contains(&it.recipient));
                has_others.then(|| Audience::AllBut(Vec::from_iter(skipped)))
            }
            Audience::Only(to, revived) => {
                let to = Vec::from_iter(to.iter().filter(|it| !waiting.contains(it)).cloned());
                (!to.is_empty()).then(|| Audience::Only(to, revived.clone()))
            }
        };
        let narrowed = Vec::from_iter(due.iter().filter_map(narrow));
        if narrowed.is_empty() { due } else { narrowed }
    }
}

//! Pages whose receipt has failed while their delivery is still open for another phone number.
//!
//! For example, the SMS to Ann is lost, while the service keeps refusing the request for Bob. Bob's
//! is retried every few seconds, and without this record each retry would send Ann another SMS. A
//! missed SMS or an unanswered call is to be repeated once per flush. So those attempts leave out a
//! number that lacks only a missed page.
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
        // Ann's receipt fails, which makes the alert pending for all, and then Bob's. He must wait
        // like her, although the backlog before his receipt has the alert.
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

    /// Takes the numbers that wait for the next flush out of the attempts that are `due`.
    pub(super) fn postpone(&self, due: Vec<Audience>, backlog: Backlog<'_>) -> Vec<Audience> {
        let waiting = self.by_number.keys().filter(|number| self.waits(number, backlog));
        let waiting = Vec::from_iter(waiting.cloned());
        let narrow = |audience: &Audience| without(audience, &waiting, backlog);
        let narrowed = Vec::from_iter(due.iter().filter_map(narrow));
        // If only waiting numbers are left, nothing would end the delivery. So they get their
        // attempt now.
        if narrowed.is_empty() { due } else { narrowed }
    }
}

/// Returns an attempt without the `waiting` numbers; `None` if that leaves nobody.
fn without(audience: &Audience, waiting: &[String], backlog: Backlog<'_>) -> Option<Audience> {
    match audience {
        // No page is pending for all, so this is a resolution or a repeat. Ann needs that too.
        Audience::AllBut(_) if backlog.common.is_empty() || waiting.is_empty() => {
            Some(audience.clone())
        }
        // Ann's SMS is lost, and it was the only one, so the page is pending for all. Those who
        // remain without her are numbers that were refused, as Bob's, and each of them is deferred.
        Audience::AllBut(skipped) => {
            let skipped = BTreeSet::from_iter(skipped.iter().chain(waiting).cloned());
            let has_others =
                backlog.deferred.iter().any(|other| !skipped.contains(&other.recipient));
            has_others.then(|| Audience::AllBut(Vec::from_iter(skipped)))
        }
        // Cem has got the page, so Ann and Bob each lack it on their own.
        Audience::FollowUp { recipients, revived } => {
            let others = recipients.iter().filter(|number| !waiting.contains(number));
            let others = Vec::from_iter(others.cloned());
            (!others.is_empty())
                .then(|| Audience::FollowUp { recipients: others, revived: revived.clone() })
        }
    }
}

//! The notifications that are tried again between two flushes, because their obstacle has ended.
//!
//! Only one integration gets such a retry, and the group keeps its timer. A restart loses this
//! state, but flushes every group.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use campana_base::{
    id::GroupId,
    time::{Instant, earliest},
};
use campana_model::nflog::Key;

use crate::{
    delivery::{End, Finished},
    state::StateRef,
};

/// The retries that are due, and the refusals that may become due.
#[derive(Debug, Default)]
pub struct Retries {
    requested: BTreeSet<(Instant, Subject)>,
    /// The due retries whose groups were found.
    found: Vec<Retry>,
    /// Since when the `found` retries wait.
    found_at: Instant,
    /// The keys whose last notification got a permanent error.
    refused: BTreeSet<Key>,
    /// The refused keys that have not had their retry, by rate limit scope: the account or its
    /// channel. Each gets only one, since the error may be about the message.
    by_account: BTreeMap<u64, BTreeSet<Key>>,
}

/// What a retry is for.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// The notification of a group that has already flushed, for one integration.
    Notification(Key),
    /// A call that nobody has answered.
    Redial(Key),
    /// A step that has failed. If that was during `group_wait`, no flush follows soon.
    Step(Key),
    /// The calls that an acknowledgement of the alert with this hash may have suspended.
    Calls(u64),
}

/// A retry whose group was found.
#[derive(Debug)]
pub struct Retry {
    /// The group to notify about.
    pub group: GroupId,
    /// The notification log key, which selects the one integration to retry.
    pub key: Key,
    /// Whether the retry repeats a call that nobody has answered.
    pub is_redial: bool,
}

impl Retries {
    /// Schedules a retry that becomes due at `at`.
    pub fn add(&mut self, at: Instant, subject: Subject) {
        self.requested.insert((at, subject));
    }

    /// Returns when the next retry is due; `None` if none is scheduled.
    #[inline]
    pub fn next_at(&self) -> Option<Instant> {
        let requested_at = self.requested.first().map(|(at, _)| *at);
        earliest(requested_at, (!self.found.is_empty()).then_some(self.found_at))
    }

    /// Notes a refusal. After a success, returns the keys that the same `account` had refused.
    #[inline]
    pub fn on_finished(
        &mut self,
        finished: &Finished,
        account: impl Fn() -> u64,
    ) -> Option<Vec<Key>> {
        let key = &finished.plan.log_key;
        match finished.end {
            End::Failed { is_final: true, .. } if self.refused.insert(key.clone()) => {
                self.by_account.entry(account()).or_default().insert(key.clone());
            }
            End::Failed { .. } => {}
            End::Skipped(_) | End::Delivered(_) => _ = self.refused.remove(key),
        }
        let is_accepted = matches!(finished.end, End::Delivered(_)) && finished.attempts > 0;
        if !is_accepted || self.by_account.is_empty() {
            return None;
        }
        let keys = self.by_account.remove(&account())?.into_iter();
        Some(keys.filter(|key| self.refused.contains(key)).collect())
    }

    /// Takes the next retry that is due. A reload may have removed its group since.
    pub fn pop_due(&mut self, state: &StateRef<'_>) -> Option<Retry> {
        let now = state.now.instant;
        if self.found.is_empty() && self.next_at()? <= now {
            let due =
                self.requested.extract_if(.., |(at, _)| *at <= now).map(|(_, subject)| subject);
            self.found = find(state, due);
            self.found_at = now;
        }
        self.found.pop()
    }

    /// Forgets the refusals of the groups that are gone.
    pub(super) fn sweep(&mut self, exists: impl Fn(&Key) -> bool) {
        self.refused.retain(exists);
        self.by_account.retain(|_, keys| {
            keys.retain(|key| self.refused.contains(key));
            !keys.is_empty()
        });
    }
}

/// Returns the notifications of some subjects, with one pass over the groups.
fn find(state: &StateRef<'_>, subjects: impl Iterator<Item = Subject>) -> Vec<Retry> {
    // By group key, and by whether the retry is for a group that has not flushed yet.
    let mut keys = BTreeMap::<_, Vec<_>>::new();
    let mut alerts = BTreeSet::new();
    for subject in subjects {
        match subject {
            Subject::Notification(ref key) | Subject::Redial(ref key) | Subject::Step(ref key) => {
                let is_redial = matches!(subject, Subject::Redial(_));
                let is_early = matches!(subject, Subject::Step(_));
                keys.entry((key.group_key.clone(), is_early))
                    .or_default()
                    .push((key.clone(), is_redial));
            }
            Subject::Calls(hash) => _ = alerts.insert(hash),
        }
    }
    let config = state.config;
    let mut found = Vec::new();
    for (id, group) in state.groups.iter() {
        let is_early = !state.groups.has_flushed(id);
        for (key, is_redial) in keys.get(&(group.key.clone(), is_early)).into_iter().flatten() {
            found.push(Retry { group: id, key: key.clone(), is_redial: *is_redial });
        }
        // Only the route's own receiver needs a retry for its suspended calls. The receivers of
        // steps get theirs from the escalation's count, which starts again.
        let receiver = &config.tree.route(group.route).receiver;
        let may_have_suspended_calls = !is_early
            && config.limit(receiver).is_some()
            && group.members.iter().any(|member| alerts.contains(&state.alert(*member).nflog_hash));
        if may_have_suspended_calls && let Some(receiver) = config.receiver(receiver) {
            let calls = receiver.log_keys(group.key.clone()).filter(|key| config.queues_calls(key));
            found.extend(calls.map(|key| Retry { group: id, key, is_redial: false }));
        }
    }
    found
}

//! The notifications that are tried again between two flushes, because their obstacle has ended.
//!
//! Only one integration gets such a retry, and the group keeps its timer. A restart loses this
//! state, but flushes every group.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use crate::{
    delivery::{End, Finished},
    engine::state::StateRef,
    id::GroupId,
    nflog::Key,
    time::{Instant, earliest},
};

/// The retries that are due, and the refusals that may become due.
#[derive(Debug, Default)]
pub(in crate::engine) struct Retries {
    requested: BTreeSet<(Instant, Subject)>,
    /// The due ones whose groups were found, and since when they wait.
    found: (Vec<Retry>, Instant),
    /// The keys whose last notification got a permanent error.
    refused: BTreeSet<Key>,
    /// Those that have not had their retry, by rate limit scope, which is the account or its
    /// channel. Each gets only one, since the error may be about the message.
    by_account: BTreeMap<u64, BTreeSet<Key>>,
}

/// What a retry is for.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::engine) enum Subject {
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
pub(in crate::engine) struct Retry {
    pub(in crate::engine) group: GroupId,
    pub(in crate::engine) key: Key,
    pub(in crate::engine) is_redial: bool,
}

impl Retries {
    pub(in crate::engine) fn add(&mut self, at: Instant, subject: Subject) {
        self.requested.insert((at, subject));
    }

    #[inline]
    pub(in crate::engine) fn next_at(&self) -> Option<Instant> {
        let (found, since) = &self.found;
        earliest(self.requested.first().map(|it| it.0), found.first().map(|_| *since))
    }

    /// Notes a refusal. After a success, returns the keys that the same `account` had refused.
    #[inline]
    pub(in crate::engine) fn on_finished(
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
        let account = (is_accepted && !self.by_account.is_empty()).then(account)?;
        let keys = self.by_account.remove(&account)?.into_iter();
        Some(keys.filter(|it| self.refused.contains(it)).collect())
    }

    /// Takes the next retry that is due. A reload may have removed its group since.
    pub(in crate::engine) fn pop_due(&mut self, state: &StateRef<'_>) -> Option<Retry> {
        let now = state.now.instant;
        if self.found.0.is_empty() && self.next_at()? <= now {
            let due = self.requested.extract_if(.., |it| it.0 <= now).map(|it| it.1);
            self.found = (find(state, due), now);
        }
        self.found.0.pop()
    }

    /// Forgets the refusals of the groups that are gone.
    pub(super) fn sweep(&mut self, exists: impl Fn(&Key) -> bool) {
        self.refused.retain(exists);
        self.by_account.retain(|_, keys| {
            keys.retain(|it| self.refused.contains(it));
            !keys.is_empty()
        });
    }
}

/// Returns the notifications of some subjects, with one pass over the groups.
fn find(state: &StateRef<'_>, subjects: impl Iterator<Item = Subject>) -> Vec<Retry> {
    let (mut keys, mut alerts) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new());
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
    let (config, mut found) = (state.config, Vec::new());
    for (id, group) in state.groups.iter() {
        let is_early = !state.groups.has_flushed(id);
        found.extend(
            keys.get(&(group.key.clone(), is_early)).into_iter().flatten().map(
                |(key, is_redial)| Retry { group: id, key: key.clone(), is_redial: *is_redial },
            ),
        );
        // The receivers of steps get theirs from the count, which starts again.
        let receiver = &config.tree.route(group.route).receiver;
        if !is_early
            && config.limit(receiver).is_some()
            && group.members.iter().any(|it| alerts.contains(&state.alert(*it).nflog_hash))
            && let Some(receiver) = config.receiver(receiver)
        {
            let calls = receiver.log_keys(group.key.clone()).filter(|it| config.queues_calls(it));
            found.extend(calls.map(|key| Retry { group: id, key, is_redial: false }));
        }
    }
    found
}

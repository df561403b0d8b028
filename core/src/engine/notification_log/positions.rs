//! Log keys name an integration by its position in the receiver, which a reload can change.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use super::{Cause, Change, NotificationLog, REVISION_LIFE_MIN};
use crate::{
    config::Config,
    nflog::{
        Key, Notified, Pending,
        hashes::{has, sorted, union},
        notified::{SAME_WITHIN, next},
    },
    notify::Integration,
    time::Timestamp,
};

/// How far apart the members can reload one change without losing a pending page. In Kubernetes, a
/// file takes a minute or two to reach every pod. A longer time would cause more duplicates.
const RELOAD_SPREAD_MAX: Duration = Duration::from_secs(5 * 60);

/// A receiver, a kind of integration, and an index.
type Position<'a> = (&'a str, &'a str, u32);

fn position(key: &Key) -> Position<'_> {
    (&key.receiver, &key.integration, key.index)
}

/// The changes of a reload. An integration that was edited in place is none.
#[derive(Default)]
struct Changes<'a> {
    /// The new index of each integration that has moved.
    moved: BTreeMap<Position<'a>, u32>,
    /// The positions that have another integration now.
    taken: BTreeSet<Position<'a>>,
}

impl<'a> Changes<'a> {
    fn between(old: &'a Config, new: &'a Config) -> Self {
        let before: BTreeMap<_, _> = old.receivers.iter().map(|it| (&it.name, it)).collect();
        let mut changes = Self::default();
        for receiver in &new.receivers {
            let before = before.get(&receiver.name).map(|it| old.as_written(it));
            let after = new.as_written(receiver);
            if let Some(before) = before.filter(|it| *it != after) {
                changes.add(&receiver.name, before, after);
            }
        }
        changes
    }

    fn add(&mut self, receiver: &'a str, old: &[Arc<Integration>], new: &[Arc<Integration>]) {
        type Relation = fn(&Integration, &Integration) -> bool;
        const SAME_SETTINGS: Relation = |a, b| a.kind == b.kind && a.http == b.http;
        const SAME_POSITION: Relation = |a, b| (a.name, a.index) == (b.name, b.index);
        const UNCHANGED: Relation = |a, b| SAME_POSITION(a, b) && SAME_SETTINGS(a, b);
        let (mut old, mut new) = (old.to_vec(), new.to_vec());
        for matches in [UNCHANGED, SAME_SETTINGS, SAME_POSITION] {
            new.retain(|it| {
                let Some(found) = old.iter().position(|old| matches(old, it)) else { return true };
                let from = old.remove(found).index;
                if from != it.index {
                    self.moved.insert((receiver, it.name, from), it.index);
                    self.taken.insert((receiver, it.name, it.index));
                }
                false
            });
        }
        self.taken.extend(new.iter().map(|it| (receiver, it.name, it.index)));
    }

    fn destination(&self, key: &Key) -> Option<Key> {
        Some(Key { index: *self.moved.get(&position(key))?, ..key.clone() })
    }
}

impl NotificationLog {
    /// Moves owed alerts along with their integrations. The entries are shared and must move only
    /// once, so only the first member moves those. `place` is this member's in a cluster, from 0.
    pub(in crate::engine) fn follow_integrations(
        &mut self,
        now: Timestamp,
        (old, new): (&Config, &Config),
        place: Option<usize>,
    ) {
        let changes = Changes::between(old, new);
        if changes.taken.is_empty() {
            return;
        }
        let moves: Vec<_> = self
            .all_pending()
            .filter_map(|(key, it)| {
                let to = changes.destination(key)?;
                let doubtful = self.doubtful_after_move([key, &to], it);
                Some((key.clone(), to, it.clone(), doubtful))
            })
            .collect();
        moves.iter().for_each(|(from, ..)| self.apply(now, from, Cause::Decided(Arc::default())));
        if place.is_none_or(|it| it == 0) {
            self.move_entries(now, &changes);
        }
        for (_, to, Pending { owed, since, .. }, doubtful) in moves {
            self.mark_unconfirmed(now, &to, &doubtful);
            self.forget_resolutions(now, &to, &owed);
            self.apply(now, &to, Cause::Due(&owed, since));
            if place.is_some() && !doubtful.is_empty() && old.integration(&to).is_some() {
                self.apply(now, &to, Cause::Contested(now + RELOAD_SPREAD_MAX));
            }
        }
    }

    /// Returns the alerts to mark as unconfirmed at an integration's new key: those of a request
    /// that was cut off, and the pending ones, since the entry may still be another integration's.
    fn doubtful_after_move(&self, keys: [&Key; 2], pending: &Pending) -> Arc<[u64]> {
        // An alert that both entries have was delivered, whichever is the integration's own.
        let is_in_both =
            |hash| keys.iter().all(|key| self.get(key).is_some_and(|it| it.fires(hash)));
        let lacking = Vec::from_iter(pending.owed.iter().copied().filter(|it| !is_in_both(*it)));
        union(&lacking, &pending.sent)
    }

    /// Removes the resolutions of pending alerts from an entry. If they are another integration's,
    /// they would end pages that this one has never got.
    fn forget_resolutions(&mut self, now: Timestamp, key: &Key, pending: &[u64]) {
        let has_any = |it: &&Notified| pending.iter().any(|hash| it.resolution(*hash).is_some());
        if let Some(mut entry) = self.get(key).filter(has_any).cloned() {
            entry.notes_mut().resolutions.retain(|it| !has(pending, it.hash));
            let expires_at = entry.expires_at;
            self.renew(now, key, entry, expires_at);
        }
    }

    /// Gives a moved integration its entries, and a new one none of an earlier integration's.
    fn move_entries(&mut self, now: Timestamp, changes: &Changes<'_>) {
        let mut entries = BTreeMap::new();
        for (key, entry) in self.entries.all() {
            if changes.taken.contains(&position(key)) {
                entries
                    .entry(key.clone())
                    .or_insert_with(|| Notified::empty(entry.timestamp, entry.expires_at));
            }
            entries.extend(changes.destination(key).map(|to| (to, entry.clone())));
        }
        for (key, mut entry) in entries {
            // It must replace the entry of that position, and peers must not combine the two.
            if let Some(replaced) = self.get(&key) {
                postdate(&mut entry, next(replaced.timestamp));
            }
            entry.notes_mut().lineage.clear();
            entry.expires_at = entry.expires_at.max(now + REVISION_LIFE_MIN);
            self.put(now, &key, entry, Change::Shared);
        }
    }
}

/// Moves the time of an entry up to `at`. Its alerts keep theirs: a later one would overrule their
/// resolutions, and count as the delivery of their steps.
fn postdate(entry: &mut Notified, at: Timestamp) {
    if at.since(entry.timestamp) >= SAME_WITHIN {
        let kept =
            sorted(entry.open().filter_map(|it| Some((it, entry.last_fired(it)?))).collect());
        let carried = entry.firing.iter().map(|it| (*it, entry.sent_at(*it))).collect();
        let notes = entry.notes_mut();
        (notes.kept, notes.carried) = (kept, carried);
    }
    entry.timestamp = entry.timestamp.max(at);
}

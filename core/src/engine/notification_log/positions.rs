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
    notify::{Integration, Kind},
    time::Timestamp,
};

/// How far apart the members can reload one change without losing a pending page. In Kubernetes, a
/// file takes a minute or two to reach every pod. A longer time would cause more duplicates.
const RELOAD_SPREAD_MAX: Duration = Duration::from_secs(5 * 60);

/// The part of a log key that names an integration.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Position<'a> {
    receiver: &'a str,
    kind: &'a str,
    index: u32,
}

fn position(key: &Key) -> Position<'_> {
    Position { receiver: &key.receiver, kind: &key.integration, index: key.index }
}

/// The positions that a reload changes. An integration that was edited in place keeps its position.
#[derive(Default)]
struct Changes<'a> {
    /// The new index of each integration that has moved.
    moved: BTreeMap<Position<'a>, u32>,
    /// The positions that have another integration now.
    taken: BTreeSet<Position<'a>>,
}

impl<'a> Changes<'a> {
    fn between(old: &'a Config, new: &'a Config) -> Self {
        let before: BTreeMap<_, _> =
            old.receivers.iter().map(|receiver| (&receiver.name, receiver)).collect();
        let mut changes = Self::default();
        for receiver in &new.receivers {
            let before = before.get(&receiver.name).map(|receiver| old.as_written(receiver));
            let after = new.as_written(receiver);
            if let Some(before) = before.filter(|before| *before != after) {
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
        const EDITED_IN_PLACE: Relation = |a, b| SAME_POSITION(a, b) && has_same_recipients(a, b);
        let position =
            |integration: &Integration, index| Position { receiver, kind: integration.name, index };
        let mut old = old.to_vec();
        let mut new = new.to_vec();
        // Each pass pairs up old and new integrations, and leaves the rest to a weaker relation.
        for matches in
            [UNCHANGED, SAME_SETTINGS, EDITED_IN_PLACE, has_same_recipients, SAME_POSITION]
        {
            new.retain(|integration| {
                let Some(found) = old.iter().position(|old| matches(old, integration)) else {
                    return true;
                };
                let from = old.remove(found).index;
                if from != integration.index {
                    self.moved.insert(position(integration, from), integration.index);
                    self.taken.insert(position(integration, integration.index));
                }
                false
            });
        }
        self.taken.extend(new.iter().map(|added| position(added, added.index)));
    }

    fn destination(&self, key: &Key) -> Option<Key> {
        Some(Key { index: *self.moved.get(&position(key))?, ..key.clone() })
    }
}

/// A pending notification that follows its integration to another key.
struct Move {
    from: Key,
    to: Key,
    pending: Pending,
    /// The alerts to mark as unconfirmed under the new key.
    unconfirmed: Arc<[u64]>,
}

impl NotificationLog {
    /// Moves pending alerts along with their integrations. The entries are shared and must move
    /// only once, so only the first member moves those, with the pages of single recipients in
    /// them. `cluster_position` counts from 0, and is `None` without peers.
    pub(in crate::engine) fn follow_integrations(
        &mut self,
        now: Timestamp,
        old: &Config,
        new: &Config,
        cluster_position: Option<usize>,
    ) {
        let changes = Changes::between(old, new);
        if changes.taken.is_empty() {
            return;
        }
        self.move_old_pages(|key| Vec::from_iter(changes.destination(key)));
        let moves: Vec<_> = self
            .all_pending()
            .filter_map(|(from, pending)| {
                let to = changes.destination(from)?;
                let unconfirmed = self.unconfirmed_after_move([from, &to], pending);
                Some(Move { from: from.clone(), to, pending: pending.clone(), unconfirmed })
            })
            .collect();
        // All old keys are cleared first, because one move's source can be another's destination.
        for Move { from, .. } in &moves {
            self.apply(now, from, Cause::Decided(Arc::default()));
        }
        if cluster_position.is_none_or(|position| position == 0) {
            self.move_entries(now, &changes);
        }
        for Move { to, pending, unconfirmed, .. } in moves {
            self.mark_unconfirmed(now, &to, &unconfirmed);
            self.forget_resolutions(now, &to, &pending.alerts);
            self.apply(now, &to, Cause::Due(&pending.alerts, pending.since));
            if cluster_position.is_some()
                && !unconfirmed.is_empty()
                && old.integration(&to).is_some()
            {
                self.apply(now, &to, Cause::Contested(now + RELOAD_SPREAD_MAX));
            }
        }
    }

    /// Notes whether an entry `has_foreign` recipients, which this member's integration lacks.
    /// Returns whether that has lasted for longer than the reloads of the members are apart.
    pub(in crate::engine) fn have_peers_reloaded(
        &mut self,
        now: Timestamp,
        key: &Key,
        has_foreign: bool,
    ) -> bool {
        let is_over = has_foreign
            && *self.foreign_since.entry(key.clone()).or_insert(now) + RELOAD_SPREAD_MAX < now;
        if is_over || !has_foreign {
            self.foreign_since.remove(key);
        }
        is_over
    }

    /// Returns the alerts to mark as unconfirmed at an integration's new key: those of a request
    /// that was cut off, and the pending ones, since the entry may still be another integration's.
    fn unconfirmed_after_move(&self, keys: [&Key; 2], pending: &Pending) -> Arc<[u64]> {
        // An alert that both entries have was delivered, whichever is the integration's own.
        let is_in_both =
            |hash| keys.iter().all(|key| self.get(key).is_some_and(|entry| entry.fires(hash)));
        let lacking =
            Vec::from_iter(pending.alerts.iter().copied().filter(|hash| !is_in_both(*hash)));
        union(&lacking, &pending.sent)
    }

    /// Removes the resolutions of pending alerts from an entry. If they are another integration's,
    /// they would end pages that this one has never got.
    fn forget_resolutions(&mut self, now: Timestamp, key: &Key, pending: &[u64]) {
        let has_any =
            |entry: &&Notified| pending.iter().any(|hash| entry.resolution(*hash).is_some());
        if let Some(mut entry) = self.get(key).filter(has_any).cloned() {
            entry.notes_mut().resolutions.retain(|resolution| !has(pending, resolution.hash));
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
            if let Some(to) = changes.destination(key) {
                entries.insert(to, entry.clone());
            }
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

/// Returns whether two integrations mail, call or text the same recipients.
fn has_same_recipients(one: &Integration, other: &Integration) -> bool {
    if let (Kind::Email(one), Kind::Email(other)) = (&one.kind, &other.kind) {
        return one.to == other.to;
    }
    let Some((one, other)) = one.kind.follower().zip(other.kind.follower()) else { return false };
    let is_phone = !one.called_numbers().is_empty() || !one.texted_numbers().is_empty();
    is_phone
        && one.called_numbers() == other.called_numbers()
        && one.texted_numbers() == other.texted_numbers()
}

/// Moves the time of an entry up to `at`. Its alerts keep theirs: a later one would overrule their
/// resolutions, and count as the delivery of their steps.
fn postdate(entry: &mut Notified, at: Timestamp) {
    if at.since(entry.timestamp) >= SAME_WITHIN {
        let kept =
            sorted(entry.open().filter_map(|hash| Some((hash, entry.last_fired(hash)?))).collect());
        let carried = entry.firing.iter().map(|hash| (*hash, entry.sent_at(*hash))).collect();
        let notes = entry.notes_mut();
        notes.kept = kept;
        notes.carried = carried;
    }
    entry.timestamp = entry.timestamp.max(at);
}

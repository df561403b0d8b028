//! Log keys name an integration by its position in the receiver, which another configuration can
//! change. The state follows its integration, at a reload and at a start.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_config::{
    Config,
    outline::{IntegrationOutline, Outline},
};
use campana_model::nflog::{
    IntegrationSlot, Key, Notified, Pending,
    hashes::{has, sorted, union},
    notified::{Reach, SAME_WITHIN, next},
};
use campana_storage::history::detail::Redirected;

use super::{
    Cause, Change, KnownConfig, NotificationLog, OldPage, RELOAD_SPREAD_MAX, REVISION_LIFE_MIN,
    destinations::reach_after,
    pairing::{Arrival, Changes, Position},
};

/// Who moves the shared entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mover {
    /// This server, which has no peers.
    Alone,
    /// This member: the first one at a reload, and each one at its start, when it has no position
    /// yet. An entry names its integration, so it does not move a second time.
    ThisMember,
    /// Another member, the first in the cluster. This member leaves the shared entries to it.
    FirstMember,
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
    /// Continues under another configuration. Pending alerts move along with their integrations, or
    /// to those that replace them. The entries move too, with the pages of single recipients.
    /// Returns the integrations that have kept their positions, and none of their destinations.
    pub fn move_with_integrations(
        &mut self,
        now: Timestamp,
        config: &Config,
        mover: Mover,
    ) -> Vec<Redirected> {
        let new = &config.outline;
        let Some(old) = self.known_config.clone().filter(|old| old.outline != *new) else {
            return Vec::new();
        };
        self.follow_renames(now, &old.outline, config);
        self.set_known_config(old.followed_by(new.clone()), true);
        let changes = Changes::between(&old.outline, new);
        let positions = changes.taken.keys().chain(changes.redirected.keys());
        self.new_destinations =
            positions.map(|own| IntegrationSlot::new(own.receiver, own.kind, own.index)).collect();
        self.begin_naming(now, &changes, mover);
        if !changes.taken.is_empty() {
            // An entry must have its name before it moves.
            self.name_destinations(now, usize::MAX);
            self.move_state(now, &changes, &old, new, mover);
        }
        changes.wholly_redirected()
    }

    /// Returns the pages whose key has another destination since the configuration has changed, by
    /// their keys and alerts: first the pending ones, then the old ones. Each is returned once.
    pub(crate) fn take_redirected_pages(&mut self) -> (Vec<(Key, u64)>, Vec<Arc<OldPage>>) {
        let slots = core::mem::take(&mut self.new_destinations);
        if slots.is_empty() {
            return Default::default();
        }
        let pending = self
            .all_pending()
            .filter(|(key, _)| slots.contains(&IntegrationSlot::of(key)))
            .flat_map(|(key, pending)| pending.alerts.iter().map(|hash| (key.clone(), *hash)));
        let old = slots.iter().flat_map(|slot| self.old_pages.of(slot));
        (pending.collect(), old.filter(|page| !page.is_sent()).cloned().collect())
    }

    fn move_state(
        &mut self,
        now: Timestamp,
        changes: &Changes<'_>,
        old: &KnownConfig,
        new: &Outline,
        mover: Mover,
    ) {
        self.move_old_pages(|key| {
            changes.moved_key(key).into_iter().chain(changes.replacing_keys(key)).collect()
        });
        let mut moves = Vec::new();
        let mut replacements = Vec::new();
        for (from, pending) in self.all_pending() {
            if let Some(to) = changes.moved_key(from) {
                let unconfirmed = self.unconfirmed_after_move([from, &to], pending);
                moves.push(Move { from: from.clone(), to, pending: pending.clone(), unconfirmed });
            }
            for to in changes.replacing_keys(from) {
                replacements.push((from.clone(), to, pending.clone()));
            }
        }
        // All old keys are cleared first, because one move's source can be another's destination.
        let replaced = replacements.iter().map(|(from, ..)| from);
        for from in moves.iter().map(|moved| &moved.from).chain(replaced) {
            self.apply(now, from, Cause::Decided(Arc::default()));
        }
        if mover != Mover::FirstMember {
            self.move_entries(now, changes, old, new);
        }
        for Move { to, pending, unconfirmed, .. } in moves {
            self.mark_unconfirmed(now, &to, &unconfirmed);
            self.forget_resolutions(now, &to, &pending.alerts);
            self.apply(now, &to, Cause::Due(&pending.alerts, pending.since));
            if mover != Mover::Alone
                && !unconfirmed.is_empty()
                && old.outline.integration(&to).is_some()
            {
                self.apply(now, &to, Cause::Contested(now + RELOAD_SPREAD_MAX));
            }
        }
        for (_, to, pending) in replacements {
            self.apply(now, &to, Cause::Due(&pending.alerts, pending.since));
        }
    }

    /// Notes whether an entry `has_foreign` recipients, which this member's integration lacks.
    /// Returns whether that has lasted for longer than the reloads of the members are apart.
    pub(crate) fn have_peers_reloaded(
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
    fn move_entries(
        &mut self,
        now: Timestamp,
        changes: &Changes<'_>,
        old: &KnownConfig,
        new: &Outline,
    ) {
        let mut keys = BTreeSet::new();
        for (key, _) in self.entries.all() {
            keys.extend(changes.taken.contains_key(&Position::of(key)).then(|| key.clone()));
            keys.extend(changes.moved_key(key));
        }
        let entries = keys.iter().filter_map(|key| {
            let entry = self.entry_on_arrival(key, &changes.taken[&Position::of(key)], old, new)?;
            Some((key, entry))
        });
        for (key, mut entry) in Vec::from_iter(entries) {
            // It must replace the entry of that position, and peers must not combine the two.
            if let Some(replaced) = self.get(key) {
                postdate(&mut entry, next(replaced.timestamp));
            }
            entry.notes_mut().lineage.clear();
            entry.expires_at = entry.expires_at.max(now + REVISION_LIFE_MIN);
            self.put(now, key, entry, Change::Shared);
        }
    }

    /// Returns the entry of an integration that takes over a key, unless a peer has put it there.
    fn entry_on_arrival(
        &self,
        key: &Key,
        arrival: &Arrival<'_>,
        old: &KnownConfig,
        new: &Outline,
    ) -> Option<Notified> {
        let is_writer = |integration: &IntegrationOutline, entry: &Notified| {
            entry.reach().is_some_and(|reach| reach.writer == integration.fingerprint)
        };
        let is_own = |entry: &Notified| {
            arrival.old.into_iter().chain([arrival.new]).any(|own| is_writer(own, entry))
        };
        let is_another = |entry: &Notified| {
            let all = [&*old.outline, new].map(|outline| outline.integrations(&key.receiver));
            !is_own(entry) && all.into_iter().flatten().any(|other| is_writer(other, entry))
        };
        let present = self.get(key);
        let source = arrival.old.and_then(|from| {
            let entry = self.get(&Key { index: from.index, ..key.clone() })?;
            (!is_another(entry)).then_some((from, entry))
        });
        let Some((from, source)) = source else {
            let present = present?;
            // An integration that returns has missed everything since its entry.
            let former = old.former_places(&key.receiver);
            let returns = arrival.old.is_none()
                && arrival.new.places.iter().any(|place| former.contains(place));
            let mut empty = Notified::empty(present.timestamp, present.expires_at);
            empty.notes_mut().reach = Some(reach_of(arrival.new));
            return (returns || !is_own(present)).then_some(empty);
        };
        if present.is_some_and(|present| is_own(present) && present.timestamp >= source.timestamp) {
            return None;
        }
        let places = source.reach().map_or(&*from.places, |reach| &reach.places);
        // A peer with the old order must not notify its integration at this key again.
        let displaced =
            present.filter(|present| source.firing.iter().all(|hash| present.fires(*hash)));
        let mut entry = source.clone();
        entry.notes_mut().reach =
            Some(reach_after(displaced, &source.firing, arrival.new.fingerprint, places));
        Some(entry)
    }
}

pub(super) fn reach_of(integration: &IntegrationOutline) -> Reach {
    Reach { writer: integration.fingerprint, places: integration.places.to_vec() }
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

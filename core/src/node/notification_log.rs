//! The notification log: the last notified state of each integration, and the alerts owed to it.
//!
//! Entries are shared with peers. An alert is *owed* from the flush that finds it due until it is
//! delivered; that is local, and is stored with the entry so that it survives a restart. An alert
//! is *unconfirmed* (see [`crate::nflog::notified`]) if the receiver may or may not consider it
//! firing.

mod data;
mod inherit;
mod order;

use alloc::{
    borrow::Cow,
    collections::{BTreeMap, VecDeque},
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::{cell::Cell, time::Duration};

use self::order::next;
pub(super) use self::{
    data::Resolutions,
    inherit::{EntryGroups, is_outside, is_same_integration},
    order::has,
};
use crate::{
    alert::{self, Mark},
    config::Config,
    cow::Sorted,
    delivery::Plan,
    id::DeliveryId,
    nflog::{
        self, Entry, FollowUp, Intent, Key, Pending, Value,
        notified::{self, NotifiedAt},
    },
    notify::service::DEFERRED,
    on_call::{Acknowledgements, record},
    time::Timestamp,
};

/// Maximum alerts that have left a group but stay in the group's log entry as unconfirmed (possibly
/// notified as firing), 17 bytes each. Beyond that, an alert that returns and resolves immediately
/// may be treated as never notified.
pub const UNCONFIRMED_DEPARTED_MAX: usize = 256;

/// The minimum time between the entries of two deliveries. Peers treat a smaller step as the same
/// entry with more unconfirmed alerts.
const ENTRY_STEP: Duration = notified::SAME_WITHIN.saturating_mul(10);

/// The log entries, the pending notifications, and the changes to journal and gossip.
#[derive(Clone, Debug)]
pub(super) struct NotificationLog {
    entries: nflog::Log,
    pending: Sorted<Key, Pending>,
    retention: Duration,
    changes: VecDeque<(Key, Change)>,
    swept_until: Timestamp,
    /// An index of the entries that are acknowledgements.
    acknowledgements: Acknowledgements,
}

/// The kind of change under a key, for the journal and for peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    /// The entry changed and must be gossiped.
    Shared,
    /// The entry changed, for this node only.
    Local,
    /// The pending notification changed. The delivery, if any, waits for the write.
    Pending(Option<DeliveryId>),
}

/// A notification that the receiver accepted.
pub(super) struct Accepted<'a> {
    pub(super) plan: &'a Plan,
    pub(super) reason: nflog::Reason,
    /// The integration's data for its next notification; `None` keeps the stored data.
    pub(super) store: Option<BTreeMap<String, Value>>,
    /// Whether there are peers, or will be.
    pub(super) has_peers: bool,
}

/// Returns whether the receiver may consider any alert firing.
fn has_open_alerts(entry: &Entry) -> bool {
    !entry.firing.is_empty() || !notified::unconfirmed_alerts(entry).is_empty()
}

/// Returns whether one entry has an alert as firing that the other has as resolved.
fn contradict(one: &Entry, other: &Entry) -> bool {
    let resolves = |a: &Entry, b: &Entry| a.resolved.iter().any(|hash| has(&b.firing, *hash));
    resolves(one, other) || resolves(other, one)
}

impl NotificationLog {
    pub(super) fn new(entries: nflog::Log, retention: Duration) -> Self {
        Self {
            acknowledgements: Acknowledgements::of(&entries),
            entries,
            pending: Sorted::default(),
            retention,
            changes: VecDeque::new(),
            swept_until: Timestamp::ZERO,
        }
    }

    /// Returns the pending notifications, shared until either side changes.
    pub(super) fn share_pending(&self) -> Sorted<Key, Pending> {
        self.pending.clone()
    }

    /// Continues with the pending notifications of another node.
    pub(super) fn adopt_pending(&mut self, pending: Sorted<Key, Pending>) {
        self.pending = pending;
    }

    pub(super) const fn entries(&self) -> &nflog::Log {
        &self.entries
    }

    pub(super) const fn acknowledgements(&self) -> &Acknowledgements {
        &self.acknowledgements
    }

    /// Returns whether an acknowledgement or an escalation can affect any notification.
    #[inline]
    pub(super) fn has_on_call(&self, config: &Config) -> bool {
        !self.acknowledgements.is_empty() || !config.extensions().escalations.is_empty()
    }

    pub(super) fn get(&self, key: &Key) -> Option<&Entry> {
        self.entries.get(key)
    }

    pub(super) fn pending(&self, key: &Key) -> Option<&Pending> {
        self.pending.get(key)
    }

    pub(super) fn all_pending(&self) -> impl Iterator<Item = (&Key, &Pending)> {
        self.pending.iter()
    }

    /// Returns the alerts that are owed under a key, ascending.
    pub(super) fn owed(&self, key: &Key) -> &[u64] {
        self.pending.get(key).map_or(&[], |pending| &pending.owed)
    }

    /// Returns whether the receiver may consider an alert firing.
    pub(super) fn may_be_firing(&self, key: &Key, hash: u64) -> bool {
        self.get(key).is_some_and(|it| {
            notified::may_show_firing(it, &notified::unconfirmed_alerts(it), hash)
        })
    }

    /// Takes the next change.
    pub(super) fn poll(&mut self) -> Option<(Key, Change)> {
        self.changes.pop_front()
    }

    /// Returns the record that is stored for a key.
    pub(super) fn record(&self, key: &Key) -> Cow<'_, Entry> {
        data::record(self.get(key), self.pending.get(key), self.retention)
    }

    /// Returns the records that replace entries in a checkpoint.
    pub(super) fn pending_records(&self) -> Sorted<Key, Intent> {
        let record = |key| Intent::Doubted(self.record(key).into_owned().into());
        Sorted::from_ascending(self.pending.iter().map(|(key, _)| (key.clone(), record(key))))
    }

    /// Loads stored records.
    pub(super) fn restore(&mut self, mut records: Vec<(Key, Entry)>, has_peers: bool) {
        records.retain_mut(|(key, entry)| {
            if let Some(pending) = data::take_pending(entry, has_peers) {
                self.pending.put(key.clone(), pending, |_, _| true);
            }
            entry.timestamp != data::NO_ENTRY
        });
        self.entries.restore(records);
        self.acknowledgements = Acknowledgements::of(&self.entries);
    }

    /// Sets the alerts that are owed under a key. With `attempt`, also records which alerts that
    /// delivery is about to change at the receiver, in case the process dies before the response.
    pub(super) fn set_owed(
        &mut self,
        now: Timestamp,
        key: &Key,
        owed: Arc<[u64]>,
        attempt: Option<(DeliveryId, &Plan)>,
    ) {
        let old = self.pending.get(key);
        let mut sent = old.map_or_else(Arc::default, |old| old.sent.clone());
        if let Some((_, plan)) = attempt {
            sent = data::changed_by(plan, self.get(key), &sent);
        }
        let is_same = old
            .map_or(owed.is_empty() && sent.is_empty(), |old| old.owed == owed && old.sent == sent);
        if !is_same {
            let since = old.filter(|old| !old.owed.is_empty()).map_or(now, |old| old.since);
            let follow_up = old.map(|old| old.follow_up).unwrap_or_default();
            self.put_pending(key, Pending { since, owed, sent, follow_up });
            self.changes.push_back((key.clone(), Change::Pending(attempt.map(|(id, _)| id))));
        }
    }

    /// Records what follows the delivery of a pending notification.
    pub(super) fn set_follow_up(&mut self, key: &Key, follow_up: FollowUp) {
        if let Some(pending) = self.pending.get(key).filter(|it| it.follow_up != follow_up) {
            self.put_pending(key, Pending { follow_up, ..pending.clone() });
        }
    }

    /// Adds alerts to those that are owed under a key.
    pub(super) fn add_owed(&mut self, now: Timestamp, key: &Key, hashes: &[u64]) {
        self.set_owed(now, key, data::union(self.owed(key), hashes), None);
    }

    fn put_pending(&mut self, key: &Key, pending: Pending) {
        if pending.owed.is_empty() && pending.sent.is_empty() {
            self.pending.remove(key);
        } else {
            self.pending.put(key.clone(), pending, |_, _| true);
        }
    }

    /// Moves a pending notification to its group's new key after a reload.
    pub(super) fn rekey(&mut self, from: &Key, to: &Key) {
        if let Some(pending) = self.pending.remove(from) {
            self.put_pending(to, pending);
            self.changes.extend([from, to].map(|key| (key.clone(), Change::Pending(None))));
        }
    }

    /// Records that a delivery ended without success. If a request `was_cut_off`, the receiver may
    /// have accepted it, and its alerts become unconfirmed.
    pub(super) fn end_attempts(
        &mut self,
        now: Timestamp,
        plan: &Plan,
        was_cut_off: bool,
        has_peers: bool,
    ) {
        let key = &plan.log_key;
        let Some(pending) = self.pending.get(key).filter(|it| !it.sent.is_empty()) else { return };
        let sent = pending.sent.clone();
        self.put_pending(key, Pending { sent: Arc::default(), ..pending.clone() });
        self.changes.push_back((key.clone(), Change::Pending(None)));
        match self.get(key) {
            _ if !was_cut_off => {}
            None => {
                let expires_at = now + self.life(plan);
                let first = Intent::First {
                    at: plan.as_of,
                    expires_at,
                    hashes: sent,
                    for_peers: has_peers,
                };
                self.put(now, key, first.entry().into_owned(), Change::Shared);
            }
            Some(entry) if Some(entry.timestamp) == plan.basis.entry => {
                // A peer that still has the alerts firing need not repeat them for this.
                let change =
                    if plan.hashes.firing.is_empty() { Change::Local } else { Change::Shared };
                self.put(
                    now,
                    key,
                    notified::with_unconfirmed(entry, next(entry.timestamp), &sent),
                    change,
                );
            }
            Some(entry) => {
                // A peer notified meanwhile. An alert stays confirmed if the peer sent the same
                // state, or sent the other one after this node's last attempt began.
                let is_later = entry.timestamp > plan.basis.wall;
                let is_unconfirmed = |hash: &u64| {
                    let (fires, resolved) =
                        (has(&entry.firing, *hash), has(&entry.resolved, *hash));
                    let is_same = if has(&plan.hashes.firing, *hash) { fires } else { resolved };
                    !(is_same || is_later && (fires || resolved))
                };
                let all = data::union(&plan.hashes.firing, &plan.hashes.resolved);
                self.mark_unconfirmed(
                    now,
                    key,
                    &all.iter().copied().filter(is_unconfirmed).collect::<Vec<u64>>(),
                );
            }
        }
    }

    /// Records a notification that was accepted. `members` are the alerts of its group.
    pub(super) fn record_delivery<'a>(
        &mut self,
        now: Timestamp,
        accepted: Accepted<'_>,
        members: impl Iterator<Item = &'a alert::Entry>,
    ) -> Option<Entry> {
        let Accepted { plan, reason, store, has_peers } = accepted;
        let key = &plan.log_key;
        let old = self.entries.get(key);
        let old_at = old.map(|old| old.timestamp);
        // The new entry must be later than the one that the decision saw, even if a clock that was
        // far ahead stamped it. Otherwise that entry could not be replaced until then.
        let at = plan.as_of.max(old_at.map_or(Timestamp::ZERO, |at| at + ENTRY_STEP));
        let is_seen = old_at == plan.basis.entry;
        let mut data = store.unwrap_or_else(|| integration_data(old, reason));
        let firing = carry_over(plan, old, at, has_peers, members, &mut data);
        notified::remove_lineage(&mut data);
        nflog::wire::remove_unknown_fields(&mut data);
        if has_peers {
            let known = match plan.basis.entry {
                Some(_) if is_seen => old.map_or_else(Vec::new, notified::known_from),
                Some(basis) => notified::all_before(basis),
                None => Vec::new(),
            };
            notified::set_lineage(&mut data, at, &known);
            Resolutions::write(now, plan, old, &mut data);
        }
        let resolved = plan.hashes.resolved.clone();
        let unseen = old.filter(|_| !is_seen).cloned();
        if let Some(pending) = self.pending.remove(key).filter(|it| it.owed != plan.hashes.firing) {
            let owed = data::without(&pending.owed, &plan.hashes.firing);
            self.put_pending(
                key,
                Pending { since: now, owed, sent: Arc::default(), follow_up: FollowUp::default() },
            );
        }
        self.changes.push_back((key.clone(), Change::Shared));
        match unseen {
            // A peer's entry from after the decision is newer than this notification.
            Some(peer) if has_peers && peer.timestamp > plan.basis.wall => {
                let own = Entry { receiver_data: data, ..peer.clone() };
                let times = NotifiedAt::of(&own);
                let kept = firing.iter().filter_map(|&hash| Some((hash, times.kept(hash)?)));
                let mut receiver_data = peer.receiver_data;
                notified::set_carried_over(&mut receiver_data, &kept.collect::<Vec<_>>());
                Some(Entry { firing, resolved, receiver_data, ..peer })
            }
            unseen => {
                // Twice the repeat interval, so that the entry still exists at the next repeat.
                let expiry = plan.repeat_interval.saturating_mul(2);
                self.entries.record(at, key.clone(), firing, resolved, data, expiry);
                unseen
            }
        }
    }

    /// Merges a peer's entry. Returns whether it won, and the entry that it replaced if its writer
    /// did not know that one.
    pub(super) fn merge(
        &mut self,
        now: Timestamp,
        key: &Key,
        theirs: Entry,
    ) -> (bool, Option<Entry>) {
        let mut overlooked = None;
        match self.get(key) {
            // An expired entry is not gossiped, and an older one does not replace it: renew it.
            Some(ours) if ours.expires_at < now && theirs.expires_at >= now && theirs < *ours => {
                self.renew(now, key, ours.clone(), theirs.expires_at);
            }
            Some(ours)
                if ours.timestamp <= theirs.timestamp && notified::ignores(&theirs, ours) =>
            {
                overlooked = Some(ours.clone());
            }
            // Written at the same instant after the same entries, but not the same entry.
            Some(ours) if ours.timestamp == theirs.timestamp && contradict(ours, &theirs) => {
                overlooked = Some(ours.clone());
            }
            _ => {}
        }
        (self.put(now, key, theirs, Change::Local), overlooked)
    }

    /// Combines the entry of a key with one that was written concurrently. `flush_time` is the
    /// maximum time that a notification can take to arrive.
    pub(super) fn reconcile(
        &mut self,
        now: Timestamp,
        key: &Key,
        other: &Entry,
        flush_time: Duration,
    ) {
        // An entry lives for two repeat intervals, and a repeat corrects what arrives even later.
        let lasts = flush_time.min(other.expires_at.since(other.timestamp));
        if let Some(both) = self.get(key).and_then(|it| notified::reconciled(it, other, lasts)) {
            self.put(now, key, both, Change::Shared);
        }
    }

    /// Writes an entry if it wins, and returns whether it did. Its firing alerts are not owed any
    /// more.
    pub(super) fn put(&mut self, now: Timestamp, key: &Key, entry: Entry, change: Change) -> bool {
        let firing = entry.firing.clone();
        if !self.entries.merge(now, key.clone(), entry) {
            return false;
        }
        if Acknowledgements::owns(key) {
            self.entries.get(key).inspect(|entry| self.acknowledgements.insert(key, entry));
        }
        if let Some(old) = self.pending.get(key) {
            let owed = data::without(&old.owed, &firing);
            let since = if owed.len() == old.owed.len() { old.since } else { now };
            self.put_pending(
                key,
                Pending { since, owed, sent: data::without(&old.sent, &firing), ..*old },
            );
        }
        self.changes.push_back((key.clone(), change));
        true
    }

    /// Renews an entry that would expire while its receiver is down: members would continue with
    /// different entries.
    pub(super) fn keep_alive(&mut self, now: Timestamp, plan: &Plan) {
        let life = self.life(plan);
        let expires_soon = |it: &&Entry| it.expires_at <= now + life / 2 && has_open_alerts(it);
        if let Some(entry) = self.get(&plan.log_key).filter(expires_soon) {
            self.renew(now, &plan.log_key, entry.clone(), now + life);
        }
    }

    fn renew(&mut self, now: Timestamp, key: &Key, entry: Entry, expires_at: Timestamp) {
        let timestamp = next(entry.timestamp);
        self.put(now, key, Entry { timestamp, expires_at, ..entry }, Change::Shared);
    }

    fn life(&self, plan: &Plan) -> Duration {
        plan.repeat_interval.saturating_mul(2).min(self.retention)
    }

    /// Marks alerts as unconfirmed.
    pub(super) fn mark_unconfirmed(&mut self, now: Timestamp, key: &Key, hashes: &[u64]) {
        if hashes.is_empty() {
            return;
        }
        let nothing = Entry::of_nothing(now, now + self.retention);
        let entry = self.get(key).unwrap_or(&nothing);
        let mut marked = notified::with_unconfirmed(entry, next(entry.timestamp), hashes);
        if marked.expires_at < now {
            marked.expires_at = nothing.expires_at;
        }
        self.put(now, key, marked, Change::Shared);
    }

    /// Removes expired entries among about `count` after a key, and returns where to continue. An
    /// entry with open alerts stays while its group exists: they are still to be resolved.
    pub(super) fn sweep(
        &mut self,
        now: Timestamp,
        after: Option<&Key>,
        count: usize,
        has_group: impl Fn(&str) -> bool,
    ) -> Option<Key> {
        let (newest, is_index_stale) = (Cell::new(self.swept_until), Cell::new(false));
        let next = self.entries.sweep_some(now, after, count, |key, entry| {
            let stays = has_open_alerts(entry) && has_group(&key.group_key);
            if record::is_reserved(key) {
                is_index_stale.set(is_index_stale.get() || Acknowledgements::owns(key));
            } else if !stays {
                newest.set(newest.get().max(entry.timestamp));
            }
            stays
        });
        self.swept_until = newest.get();
        if is_index_stale.get() {
            self.acknowledgements = Acknowledgements::of(&self.entries);
        }
        next
    }

    /// Returns the timestamp of the newest entry that was removed because it had expired.
    pub(super) const fn swept_until(&self) -> Timestamp {
        self.swept_until
    }
}

/// Returns the data that an integration stored with its last notification, for a new one.
pub(super) fn integration_data(
    entry: Option<&Entry>,
    reason: nflog::Reason,
) -> BTreeMap<String, Value> {
    let mut data = nflog::dedup::kept_data(entry, reason);
    notified::set_unconfirmed(&mut data, &[]);
    notified::set_carried_over(&mut data, &[]);
    data::remove_resolutions(&mut data);
    data.remove(DEFERRED);
    data
}

/// Returns the alerts that the receiver considers firing after a notification, and writes to `data`
/// which are unconfirmed and which were last known to fire before `at`.
fn carry_over<'a>(
    plan: &Plan,
    old: Option<&Entry>,
    at: Timestamp,
    has_peers: bool,
    members: impl Iterator<Item = &'a alert::Entry>,
    data: &mut BTreeMap<String, Value>,
) -> Arc<[u64]> {
    let sent = &plan.hashes;
    let is_left_out = |hash: &u64| !has(&sent.firing, *hash) && !has(&sent.resolved, *hash);
    let (mut carried, mut unconfirmed) = (Vec::new(), Vec::new());
    if let Some(old) = old {
        carried.extend(old.firing.iter().copied().filter(is_left_out));
        unconfirmed.extend(notified::unconfirmed_alerts(old).into_iter().filter(is_left_out));
    }
    let mut known_at = Vec::new();
    if has_peers || !carried.is_empty() || !unconfirmed.is_empty() {
        let old_times = old.map(NotifiedAt::of);
        let old_time = |hash| old_times.as_ref()?.last_fired(old?, hash);
        let mut marks = BTreeMap::new();
        for entry in members {
            let (alert, hash) = (&entry.alert, entry.nflog_hash);
            if !has(&sent.firing, hash) {
                marks.insert(hash, entry.mark);
            } else if has_peers {
                // Peers must not take the time of sending for evidence that the alert still fired.
                let last_fired = alert.updated_at.min(alert.ends_at.at).max(alert.starts_at.at);
                let time = match old_time(hash) {
                    _ if alert.is_resolved(plan.as_of) => last_fired,
                    old if entry.restored.is_unconfirmed => old.unwrap_or_default().max(last_fired),
                    _ => plan.as_of.max(alert.starts_at.at),
                };
                known_at.extend((time < at).then_some((hash, time)));
            }
        }
        // An alert that is gone from here may be known to a peer, or come back.
        let mut gone = 0..UNCONFIRMED_DEPARTED_MAX;
        unconfirmed.retain(|hash| marks.contains_key(hash) || gone.next().is_some());
        // A notification without firing alerts resolves the whole group at the receiver.
        let resolves_group = sent.firing.is_empty() && plan.integration.send_resolved;
        carried.retain(|&hash| {
            let mark = marks.get(&hash);
            if mark.is_none() && !has_peers {
                return false;
            }
            let is_muted = mark == Some(&Mark::Suppressed);
            known_at.extend(old_time(hash).filter(|_| !is_muted).map(|time| (hash, time)));
            if is_muted || resolves_group {
                unconfirmed.push(hash);
            }
            !is_muted && !resolves_group
        });
        unconfirmed.sort_unstable();
    }
    notified::set_unconfirmed(data, &unconfirmed);
    notified::set_carried_over(data, &known_at);
    data::with(&sent.firing, &carried)
}

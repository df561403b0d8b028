//! The notification log: the last notified state of each integration, and the ledger of the
//! alerts that are pending for it.
//!
//! Entries are shared with peers. An alert is *pending* from the flush that finds it due until it
//! is delivered; that is local, and is stored with the entry so that it survives a restart. An
//! alert is *unconfirmed* (see [`campana_model::nflog::notified`]) if the receiver may or may
//! not consider it firing.

mod backlog;
mod destinations;
mod forgotten;
mod inherit;
mod known_config;
mod ledger;
mod naming;
mod old_pages;
mod pairing;
mod positions;
mod reached;
mod refired;
mod relocate;
mod renamed;
mod returned;
mod successor;
mod unexported;

use alloc::{
    collections::{BTreeMap, VecDeque},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::{cell::Cell, cmp::Reverse, ops::Range, time::Duration};

pub use self::{
    backlog::Backlog,
    forgotten::forget_alerts,
    inherit::{EntryGroups, OldRoutes, group_key, is_outside},
    known_config::KnownConfig,
    ledger::Cause,
    old_pages::OldPages,
    positions::Mover,
    reached::Reached,
    relocate::MovedPending,
    returned::ReturnedEntries,
    unexported::unexported_pages,
};
pub(crate) use self::{
    inherit::is_same_integration,
    old_pages::{OLD_PAGES_BYTES_MAX, OLD_PAGES_MAX, OldPage, Origin, Stage, page_id},
    relocate::Inheritance,
};

use alloc::collections::BTreeSet;
use campana_base::{cow_slab::Sorted, id::DeliveryId, time::Timestamp};
use campana_config::Config;
use campana_integrations::{Destination, NotificationAlert};
use campana_model::{
    alert::{
        self,
        firing::{self, End},
    },
    nflog::{
        self, Entry, IntegrationSlot, Key, Notified, Pending, Value, codec,
        hashes::{has, sorted, union, without},
        notified::{self, Deferred, Notes, next},
        reconcile,
    },
};
use campana_snapshot::paged::Pages;

use self::{
    destinations::reach_after, ledger::Ledger, old_pages::StoredPages, refired::Refired,
    successor::Successor,
};
pub(crate) use self::{
    inherit::{group_key_of, keys_of, routes_to},
    relocate::{INTEGRATION_IS_GONE, RECIPIENT_IS_GONE},
};
use crate::delivery::Plan;

/// Maximum alerts that have left a group but stay in the group's log entry as unconfirmed (possibly
/// notified as firing), 17 bytes each. Beyond that, an alert that returns and resolves immediately
/// may be treated as never notified.
pub(crate) const UNCONFIRMED_DEPARTED_MAX: usize = 256;

/// The minimum time between the entries of two deliveries. Peers treat a smaller step as the same
/// entry with more unconfirmed alerts.
const ENTRY_STEP: Duration = notified::SAME_WITHIN.saturating_mul(10);

/// For how long a revised entry lasts at least. Peers refuse one that has expired, and would
/// continue from the old version.
const REVISION_LIFE_MIN: Duration = Duration::from_secs(120);

/// How far apart the members can reload one change without a duplicate, or without a lost page if
/// entries do not name their destinations. In Kubernetes, a file takes a minute or two to reach
/// every pod.
const RELOAD_SPREAD_MAX: Duration = Duration::from_secs(5 * 60);

/// The log entries, the pending notifications, and the changes to journal and gossip.
#[derive(Clone, Debug)]
pub struct NotificationLog {
    entries: nflog::Log,
    ledger: Ledger,
    old_pages: OldPages,
    reached: Reached,
    /// The positions that have another destination since the last reload or start, until their
    /// pages have been checked.
    new_destinations: BTreeSet<IntegrationSlot>,
    retention: Duration,
    changes: VecDeque<(Key, Change)>,
    swept_until: Timestamp,
    /// Kept until the next delivery or the end of the group. After a restart, the resolved alerts
    /// rejoin their groups and depart again.
    departed: Sorted<Key, Departed>,
    absent: BTreeMap<Key, Absent>,
    refired: Refired,
    /// Whether an entry of this run has had deferred recipients. If not, none has to be searched.
    has_had_deferred: bool,
    /// Since when an entry has deferred recipients that this member's integration lacks.
    foreign_since: BTreeMap<Key, Timestamp>,
    known_config: Option<Arc<KnownConfig>>,
    /// Its record, until the journal has it. It is encoded ahead, so that no page waits for that.
    unstored_config: Option<Arc<(Key, Entry)>>,
    naming: Option<naming::Naming>,
}

/// The unconfirmed alerts of an entry that are not in its group, and since when that is known.
type Absent = BTreeMap<u64, Timestamp>;

/// The alerts that an entry lists as firing, although they have resolved: without `send_resolved`,
/// that causes no notification.
type Departed = BTreeMap<u64, Departure>;

#[derive(Clone, Copy, Debug)]
struct Departure {
    seen_at: Timestamp,
    known_until: Timestamp,
}

/// Why an alert becomes unconfirmed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Uncertainty<'a> {
    /// The receiver may never have got it.
    Delivery,
    /// The receiver has got it, but it has resolved and fired again since.
    Firing,
    /// A reload has given it this key. The destination has got these alerts under their former
    /// keys, when they were last known to fire at these times.
    Key(&'a [(u64, Timestamp)]),
}

/// Pending alerts that will never be delivered as firing.
#[derive(Debug)]
pub struct Abandoned {
    /// The group and integration for which the alerts were pending.
    pub key: Key,
    /// Copies of the abandoned alerts.
    pub alerts: Arc<[NotificationAlert]>,
    /// Why the alerts were abandoned, as a phrase for the error message.
    pub reason: &'static str,
}

impl Abandoned {
    /// Returns the error for history and `/explain`.
    pub fn error(&self) -> String {
        format!("abandoned: {}", self.reason)
    }
}

/// The result of merging a peer's entry.
#[derive(Debug, PartialEq)]
pub struct Merged {
    /// Whether the peer's entry was stored.
    pub has_won: bool,
    /// Our previous entry, if the peer wrote its own without knowing that one.
    pub overlooked: Option<Notified>,
}

/// The kind of change under a key, for the journal and for peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// The entry changed and must be gossiped.
    Shared,
    /// The entry changed, for this member only.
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
    /// The recipients that lack this or an earlier notification.
    pub(super) deferred: Vec<Deferred>,
    /// Whether there are peers, or will be.
    pub(super) has_peers: bool,
    pub(super) resolve_timeout: Duration,
}

impl NotificationLog {
    /// Returns the configuration that the keys refer to, once the engine has started.
    pub const fn known_config(&self) -> Option<&Arc<KnownConfig>> {
        self.known_config.as_ref()
    }

    /// Sets the configuration that the keys refer to, and whether the journal needs it.
    pub fn set_known_config(&mut self, known: KnownConfig, needs_journaling: bool) {
        self.unstored_config = needs_journaling.then(|| Arc::new(known.encode()));
        self.known_config = Some(Arc::new(known));
    }

    /// Takes the configuration's record, if the journal needs it with the next change of the log.
    #[inline]
    pub fn take_unstored_config(&mut self) -> Option<Arc<(Key, Entry)>> {
        self.unstored_config.take()
    }

    /// Creates a log with these entries and no pending notifications.
    pub fn new(entries: nflog::Log, retention: Duration) -> Self {
        let has_had_deferred = entries.all().any(|(_, entry)| has_deferred(entry));
        Self {
            departed: Sorted::default(),
            absent: BTreeMap::new(),
            refired: Refired::default(),
            has_had_deferred,
            foreign_since: BTreeMap::new(),
            known_config: None,
            unstored_config: None,
            naming: None,
            entries,
            ledger: Ledger::default(),
            old_pages: OldPages::default(),
            reached: Reached::default(),
            new_destinations: BTreeSet::new(),
            retention,
            changes: VecDeque::new(),
            swept_until: Timestamp::ZERO,
        }
    }

    /// Returns the notifications that were sent or are pending, for finding who was paged.
    pub fn pages<'a>(&'a self, config: &'a Config) -> Pages<'a> {
        Pages { config, log: &self.entries, pending: self.ledger.pending() }
    }

    /// Returns the pending notifications, shared until either side changes.
    pub fn share_pending(&self) -> Sorted<Key, Pending> {
        self.ledger.pending().clone()
    }

    /// Continues with the pending notifications of another engine.
    pub fn adopt_pending(&mut self, pending: Sorted<Key, Pending>) {
        self.ledger.adopt(pending);
    }

    /// Returns the log entries, which are shared with peers.
    pub const fn entries(&self) -> &nflog::Log {
        &self.entries
    }

    pub(super) const fn retention(&self) -> Duration {
        self.retention
    }

    /// Returns the last notified state of a group and integration, even if its entry has expired.
    pub fn get(&self, key: &Key) -> Option<&Notified> {
        self.entries.notified(key)
    }

    /// Returns the notification that is due under a key and has not been delivered, if any.
    pub fn pending(&self, key: &Key) -> Option<&Pending> {
        self.ledger.pending().get(key)
    }

    /// Returns all pending notifications, ascending by key.
    pub fn all_pending(&self) -> impl Iterator<Item = (&Key, &Pending)> {
        self.ledger.pending().iter()
    }

    /// Returns the alerts that are pending under a key, ascending.
    pub fn pending_alerts(&self, key: &Key) -> &[u64] {
        self.pending(key).map_or(&[], |pending| &pending.alerts)
    }

    /// Returns whether the receiver may consider an alert firing.
    pub fn may_be_firing(&self, key: &Key, hash: u64) -> bool {
        self.get(key).is_some_and(|entry| entry.awaits(hash))
    }

    /// Returns whether [`poll`](Self::poll) has a change to journal or gossip.
    #[inline]
    pub fn has_changes(&self) -> bool {
        !self.changes.is_empty()
    }

    /// Takes the next change. Publishing it writes the latest state, which covers its repetitions.
    pub fn poll(&mut self) -> Option<(Key, Change)> {
        let (key, change) = self.changes.pop_front()?;
        let is_repetition =
            |(next_key, next): &mut (Key, Change)| *next == change && *next_key == key;
        while self.changes.pop_front_if(is_repetition).is_some() {}
        Some((key, change))
    }

    /// Returns the record that is stored for a key.
    pub fn record(&self, key: &Key) -> Entry {
        let of_entry = || codec::encode_stored(self.get(key), self.pending(key), self.retention);
        let local = self.old_pages.record(key, self.retention).or_else(|| self.reached.record(key));
        local.unwrap_or_else(of_entry)
    }

    /// Loads stored records.
    pub fn restore(&mut self, records: Vec<(Key, Entry)>, has_peers: bool) {
        let mut old_pages = StoredPages::default();
        self.entries.load(records, |key, record| {
            if self.refired.restore(key, &record) || old_pages.take(key, &record) {
                return None;
            }
            let (entry, pending) = codec::decode_stored(record, has_peers);
            if let Some(pending) = pending {
                self.ledger.put(key, pending);
            }
            self.has_had_deferred |= entry.as_ref().is_some_and(has_deferred);
            entry
        });
        self.restore_old_pages(old_pages);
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
        let sent =
            self.pending(key).map(|pending| pending.sent.clone()).filter(|sent| !sent.is_empty());
        if sent.is_some() {
            self.apply(now, key, Cause::Failed);
        }
        if !was_cut_off {
            return;
        }
        // A request that changed nothing when it began can still undo a peer's notification.
        let is_overtaken = |entry: &Notified| {
            plan.basis.entry.is_none_or(|at| !notified::is_same(at, entry.timestamp))
        };
        if sent.is_none() && !self.get(key).is_some_and(is_overtaken) {
            return;
        }
        let sent = sent.unwrap_or_default();
        match self.get(key) {
            None => {
                let expires_at = now + self.life(plan);
                let first = Notified::interrupted(plan.as_of, expires_at, &sent, has_peers);
                self.put(now, key, first, Change::Shared);
            }
            // A receiver that keeps hanging must not revise the entry at every flush.
            Some(entry)
                if !is_overtaken(entry) && sent.iter().all(|hash| entry.is_unconfirmed(*hash)) => {}
            Some(entry) if Some(entry.timestamp) == plan.basis.entry => {
                // A peer that still has the alerts firing need not repeat them for this.
                let change =
                    if plan.hashes.firing.is_empty() { Change::Local } else { Change::Shared };
                self.put(now, key, entry.with_unconfirmed(next(entry.timestamp), &sent), change);
            }
            Some(entry) => {
                // A peer notified meanwhile. An alert stays confirmed if the peer sent the same
                // state, or sent the other one after this member's last attempt began.
                let is_later = entry.timestamp > plan.basis.wall;
                let is_unconfirmed = |hash: &u64| {
                    let fires = has(&entry.firing, *hash);
                    let resolved = has(&entry.resolved, *hash);
                    let is_same = if has(&plan.hashes.firing, *hash) { fires } else { resolved };
                    let is_superseded = is_later && (fires || resolved);
                    !is_same && !is_superseded
                };
                let all = union(&plan.hashes.firing, &plan.hashes.resolved);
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
    ) -> Option<Notified> {
        let Accepted { plan, reason, store, deferred, has_peers, resolve_timeout } = accepted;
        let key = &plan.log_key;
        let old = self.entries.notified(key);
        let old_at = old.map(|old| old.timestamp);
        // The new entry must be later than the one that the decision saw, even if a clock that was
        // far ahead stamped it. Otherwise that entry could not be replaced until then.
        let at = plan.as_of.max(old_at.map_or(Timestamp::ZERO, |at| at + ENTRY_STEP));
        let is_seen = old_at == plan.basis.entry;
        let is_revised = old_at
            .zip(plan.basis.entry)
            .is_some_and(|(stored, seen)| notified::is_same(stored, seen));
        let mut data = store.unwrap_or_else(|| integration_data(old, reason));
        let has_reach = old.and_then(Notified::reach).is_some();
        let elsewhere = if has_reach { self.sent_elsewhere(key) } else { Vec::new() };
        let departed = self.departed.remove(key);
        let successor = Successor {
            plan,
            old,
            pending: self.ledger.pending().get(key).map_or(&[], |pending| &pending.alerts),
            elsewhere: &elsewhere,
            departed: departed.as_ref(),
            at,
            has_peers,
            resolve_timeout,
            retention: self.retention,
        };
        let mut absent = self.absent.remove(key).unwrap_or_default();
        let (firing, mut notes) = successor.build(members, &mut absent);
        if !absent.is_empty() {
            self.absent.insert(key.clone(), absent);
        }
        if !notes.muted.is_empty() && self.own_entry(key).is_none() {
            // The new entry is for a destination that may have got none of those alerts.
            notes.muted.clear();
        }
        self.has_had_deferred |= !deferred.is_empty();
        notes.deferred = deferred;
        nflog::wire::remove_unknown_fields(&mut data);
        if has_peers {
            let known = match plan.basis.entry {
                Some(_) if is_revised => old.map_or_else(Vec::new, Notified::known),
                Some(basis) => notified::all_before(basis),
                None => Vec::new(),
            };
            notes.lineage = notified::lineage(at, &known);
            let Destination { fingerprint, places, .. } = &plan.integration.destination;
            notes.reach = Some(reach_after(old, &plan.hashes.firing, *fingerprint, places));
        }
        let resolved = plan.hashes.resolved.clone();
        // The entry that was written after the decision to send this notification, if any.
        let mut unseen = if is_seen { None } else { old.cloned() };
        if is_revised && let Some(revision) = &mut unseen {
            // It was renewed or marked, so only its unconfirmed alerts can be news.
            revision.firing = Default::default();
            revision.resolved = Default::default();
            // Those that were pending have just been delivered.
            let is_sent =
                |hash: u64| has(self.pending_alerts(key), hash) && has(&plan.hashes.firing, hash);
            revision.notes_mut().unconfirmed.retain(|hash| !is_sent(*hash));
        }
        self.apply(now, key, Cause::Delivered(&plan.hashes.firing));
        self.changes.push_back((key.clone(), Change::Shared));
        match unseen {
            // A peer's entry from after the decision is newer than this notification.
            Some(mut peer) if has_peers && !is_revised && peer.timestamp > plan.basis.wall => {
                notes.kept.retain(|(hash, _)| has(&firing, *hash));
                peer.firing = firing;
                peer.resolved = resolved;
                let theirs = peer.notes_mut();
                theirs.kept = notes.kept;
                theirs.carried = notes.carried;
                theirs.reach = notes.reach;
                Some(peer)
            }
            unseen => {
                let mut entry = Notified::new(at, at + self.life(plan), firing, resolved);
                entry.data = data;
                entry.set_notes(notes);
                self.entries.put(key.clone(), entry);
                unseen
            }
        }
    }

    /// Records that the resolved alerts of a plan leave their group without a notification.
    pub(super) fn note_departed(&mut self, plan: &Plan) {
        let Some(entry) = self.entries.notified(&plan.log_key) else { return };
        let mut departed = self.departed.remove(&plan.log_key).unwrap_or_default();
        departed.retain(|hash, _| entry.fires(*hash));
        for copy in plan.notification.alerts.iter().filter(|copy| entry.fires(copy.hash)) {
            if let Some(End { seen_at, .. }) = End::of(&copy.alert, plan.as_of) {
                departed.insert(
                    copy.hash,
                    Departure { seen_at, known_until: firing::known_until(&copy.alert) },
                );
            }
        }
        if !departed.is_empty() {
            self.departed.put(plan.log_key.clone(), departed, |_, _| true);
        }
    }

    pub(super) fn has_departed(&self, key: &Key, hash: u64) -> bool {
        self.departed.get(key).is_some_and(|departed| departed.contains_key(&hash))
    }

    /// Marks the alerts of a plan as unconfirmed that have departed, and started a new firing since
    /// they were sent. An alert that returns with its old start was only resolved by one of its
    /// senders, and stays delivered.
    ///
    /// Departures are not stored. If an earlier run knew that an alert was sent, any firing counts
    /// that has started after its last flush. With an empty disk, a later start may only be that of
    /// the first post to this member.
    pub(super) fn reopen_new_firings(
        &mut self,
        now: Timestamp,
        plan: &Plan,
        downtime: Range<Timestamp>,
    ) {
        let key = &plan.log_key;
        let last_flush_at = downtime.start - plan.deadline.since(plan.due);
        let Some(entry) = self.get(key) else { return };
        let is_new_firing = |copy: &&NotificationAlert| {
            let sent_at = entry.sent_at(copy.hash);
            let was_sent_in_earlier_run = !downtime.is_empty() && sent_at <= downtime.start;
            let may_have_departed =
                was_sent_in_earlier_run && firing::started_after(&copy.alert, last_flush_at);
            entry.fires(copy.hash)
                && firing::started_after(&copy.alert, sent_at)
                && (may_have_departed || self.has_departed(key, copy.hash))
        };
        let firing = plan.notification.alerts.iter().filter(|copy| !copy.resolved);
        let hashes = Vec::from_iter(firing.filter(is_new_firing).map(|copy| copy.hash));
        self.mark(now, key, &hashes, Uncertainty::Firing);
    }

    /// Closes the entries of a group that has ended without a last notification.
    pub fn close(&mut self, now: Timestamp, keys: impl Iterator<Item = Key>) {
        if self.departed.is_empty() {
            return;
        }
        for key in keys {
            let Some((departed, entry)) = self.departed.remove(&key).zip(self.get(&key)) else {
                continue;
            };
            let has_ended = |hash: &u64| {
                departed.get(hash).map(|departure| departure.seen_at) >= entry.last_fired(*hash)
            };
            let ended: Vec<u64> = entry.firing.iter().copied().filter(has_ended).collect();
            self.mark_unconfirmed(now, &key, &ended);
        }
    }

    /// Merges a peer's entry.
    pub fn merge(&mut self, now: Timestamp, key: &Key, theirs: Notified) -> Merged {
        let is_overlooked = |ours: &Notified| {
            reconcile::ignores(&theirs, ours)
                || reconcile::lacks_recent_alert(&theirs, ours)
                || reconcile::misses_conflict(&theirs, ours)
        };
        let mut overlooked = None;
        match self.get(key) {
            // An expired entry is not gossiped, and an older one does not replace it: renew it.
            Some(ours)
                if ours.expires_at < now && theirs.expires_at >= now && ours.wins_over(&theirs) =>
            {
                self.renew(now, key, ours.clone(), theirs.expires_at);
            }
            // Our entry had expired when the peer wrote its own: it was removed, not overlooked.
            Some(ours) if ours.expires_at <= theirs.timestamp && ours.open().next().is_none() => {}
            Some(ours) if ours.timestamp <= theirs.timestamp && is_overlooked(ours) => {
                overlooked = Some(ours.clone());
            }
            // Written at the same instant after the same entries, but not the same entry.
            Some(ours) if ours.timestamp == theirs.timestamp && ours.firing != theirs.firing => {
                overlooked = Some(ours.clone());
            }
            _ => {}
        }
        let has_won = self.put(now, key, theirs, Change::Local);
        Merged { has_won, overlooked }
    }

    /// Marks the alerts as unconfirmed that were open in an `old` entry, and that the current one
    /// does not name, so that their resolutions are still sent.
    pub(crate) fn keep_omitted(&mut self, now: Timestamp, key: &Key, old: &Notified) {
        let Some(new) = self.get(key) else { return };
        let omitted = old.open().filter(|hash| !new.is_open(*hash) && !has(&new.resolved, *hash));
        self.mark_unconfirmed(now, key, &Vec::from_iter(omitted));
    }

    /// Combines the entry of a key with one that was written concurrently. `flush_time` is the
    /// maximum time that a notification can take to arrive.
    pub fn reconcile(&mut self, now: Timestamp, key: &Key, other: &Notified, flush_time: Duration) {
        // An entry lives for two repeat intervals, and a repeat corrects what arrives even later.
        let lasts = flush_time.min(other.expires_at.since(other.timestamp));
        if let Some(both) = self.get(key).and_then(|ours| reconcile::reconciled(ours, other, lasts))
        {
            self.put(now, key, both, Change::Shared);
        }
    }

    /// Writes an entry if it wins, and returns whether it did. Its firing alerts are no longer
    /// pending, unless it is another destination's.
    pub fn put(&mut self, now: Timestamp, key: &Key, entry: Notified, change: Change) -> bool {
        let mut firing = entry.firing.clone();
        if self.pending(key).is_some()
            && let Some(old) = self.get(key)
        {
            // A step stays pending if the entry only carries its alert over from the last one.
            let is_carried = |hash: u64| {
                old.fires(hash)
                    && old
                        .last_fired(hash)
                        .zip(entry.last_fired(hash))
                        .is_some_and(|(before, after)| notified::is_same(before, after))
            };
            firing = firing.iter().copied().filter(|hash| !is_carried(*hash)).collect();
        }
        if self.pending(key).is_some() && self.unreached_places(key, &entry).is_some() {
            firing = Arc::default();
        }
        self.has_had_deferred |= has_deferred(&entry);
        if entry.expires_at < now || !self.entries.put(key.clone(), entry) {
            return false;
        }
        self.apply(now, key, Cause::Logged(&firing));
        self.changes.push_back((key.clone(), change));
        true
    }

    /// Renews an entry that would expire while its receiver is down: members would continue with
    /// different entries.
    pub(super) fn keep_alive(&mut self, now: Timestamp, plan: &Plan) {
        let life = self.life(plan);
        let expires_soon =
            |entry: &&Notified| entry.expires_at <= now + life / 2 && entry.open().next().is_some();
        if let Some(entry) = self.get(&plan.log_key).filter(expires_soon) {
            self.renew(now, &plan.log_key, entry.clone(), now + life);
        }
    }

    /// Records the last posts of alerts that fire without repeats, so that peers which lack them
    /// keep carrying them.
    pub(super) fn keep_carried(&mut self, now: Timestamp, plan: &Plan, quiet: &[u64]) {
        let Some(old) = self.get(&plan.log_key).filter(|old| !old.notes().kept.is_empty()) else {
            return;
        };
        let mut changed = None;
        let alerts = plan.notification.alerts.iter().filter(|copy| !copy.resolved);
        for copy in alerts.filter(|copy| has(quiet, copy.hash) && old.fires(copy.hash)) {
            let kept = &old.notes().kept;
            let Ok(index) = kept.binary_search_by_key(&copy.hash, |(hash, _)| *hash) else {
                continue;
            };
            let (_, fired_at) = kept[index];
            if fired_at + plan.repeat_interval < copy.alert.updated_at
                && !firing::started_after(&copy.alert, fired_at)
            {
                let entry = changed.get_or_insert_with(|| old.clone());
                entry.notes_mut().kept[index] = (copy.hash, copy.alert.updated_at);
            }
        }
        if let Some(entry) = changed {
            self.renew(now, &plan.log_key, entry, old.expires_at);
        }
    }

    fn renew(&mut self, now: Timestamp, key: &Key, mut entry: Notified, expires_at: Timestamp) {
        entry.timestamp = next(entry.timestamp);
        entry.expires_at = expires_at;
        self.put(now, key, entry, Change::Shared);
    }

    /// Twice the repeat interval, so that the entry still exists at the next repeat.
    fn life(&self, plan: &Plan) -> Duration {
        plan.repeat_interval.saturating_mul(2).min(self.retention)
    }

    /// Marks alerts as unconfirmed: they no longer count as delivered, but still get a resolution.
    pub fn mark_unconfirmed(&mut self, now: Timestamp, key: &Key, hashes: &[u64]) {
        self.mark(now, key, hashes, Uncertainty::Delivery);
    }

    fn mark(&mut self, now: Timestamp, key: &Key, hashes: &[u64], uncertainty: Uncertainty<'_>) {
        if hashes.is_empty() {
            return;
        }
        let nothing = Notified::empty(now, now + self.retention);
        let entry = self.get(key).unwrap_or(&nothing);
        let mut marked = entry.with_unconfirmed(next(entry.timestamp), hashes);
        let hashes = sorted(hashes.to_vec());
        let Notes { carried, inherited, muted, .. } = marked.notes_mut();
        for list in [&mut *carried, &mut *inherited, muted] {
            list.retain(|(hash, _)| !has(&hashes, *hash));
        }
        match uncertainty {
            Uncertainty::Delivery => {}
            Uncertainty::Firing => {
                carried.extend(hashes.iter().map(|hash| (*hash, entry.sent_at(*hash))));
                carried.sort_unstable();
            }
            Uncertainty::Key(delivered) => {
                inherited.extend(delivered);
                inherited.sort_unstable_by_key(|(hash, at)| (*hash, Reverse(*at)));
                inherited.dedup_by_key(|(hash, _)| *hash);
            }
        }
        if marked.expires_at < now {
            marked.expires_at = nothing.expires_at;
        }
        self.put(now, key, marked, Change::Shared);
    }

    /// Marks the alerts that a reload has moved to a key as unconfirmed. Each comes with its
    /// [`delivered_at`](Self::delivered_at) under its former key.
    fn mark_moved(&mut self, now: Timestamp, key: &Key, alerts: &[(u64, Option<Timestamp>)]) {
        let hashes = Vec::from_iter(alerts.iter().map(|(hash, _)| *hash));
        let delivered =
            Vec::from_iter(alerts.iter().filter_map(|(hash, at)| Some((*hash, (*at)?))));
        self.mark(now, key, &hashes, Uncertainty::Key(&delivered));
    }

    /// Returns when an alert was last known to fire, if all recipients under a key have got it as
    /// firing, and no resolution has been sent or held since.
    pub(crate) fn delivered_at(&self, key: &Key, hash: u64) -> Option<Timestamp> {
        let is_current =
            |entry: &&Notified| !entry.defers(hash) && entry.fired_before_mute(hash).is_none();
        let entry = self.own_entry(key).filter(is_current)?;
        if entry.fires(hash) { entry.last_fired(hash) } else { entry.inherited_at(hash) }
    }

    /// Adds to the [`Notes::muted`] of an entry, whose alerts stay as they are.
    pub(crate) fn note_muted(&mut self, now: Timestamp, key: &Key, alerts: &[(u64, Timestamp)]) {
        let old = self.get(key).expect("the caller has found the alerts in the entry");
        let muted = BTreeMap::from_iter(old.notes().muted.iter().chain(alerts).copied());
        let mut entry = old.clone();
        entry.notes_mut().muted = Vec::from_iter(muted);
        if entry != *old {
            self.renew(now, key, entry, old.expires_at.max(now));
        }
    }

    /// Returns the entry of a key, unless it may be that of another integration or destination.
    pub(crate) fn own_entry(&self, key: &Key) -> Option<&Notified> {
        self.get(key)
            .filter(|entry| self.unreached_places(key, entry).is_none() && !self.is_contested(key))
    }

    /// Marks those of some alerts as unconfirmed that an entry has as firing.
    pub(super) fn reopen(&mut self, now: Timestamp, key: &Key, hashes: &[u64]) {
        let fires = |hash: &u64| self.get(key).is_some_and(|entry| entry.fires(*hash));
        self.mark_unconfirmed(now, key, &Vec::from_iter(hashes.iter().copied().filter(fires)));
    }

    /// Removes alerts, ascending, whose resolution will not be sent. Also limits the unconfirmed
    /// alerts outside the group, as a delivery would.
    pub(super) fn forget(
        &mut self,
        now: Timestamp,
        key: &Key,
        hashes: &[u64],
        is_member: impl Fn(u64) -> bool,
    ) {
        let Some(old) = self.get(key) else { return };
        let mut entry = old.clone();
        let mut notes = old.notes().clone();
        entry.firing = without(&old.firing, hashes);
        let mut departed_count = 0;
        notes.unconfirmed.retain(|&hash| {
            if has(hashes, hash) {
                return false;
            }
            if is_member(hash) {
                return true;
            }
            departed_count += 1;
            departed_count <= UNCONFIRMED_DEPARTED_MAX
        });
        notes.kept.retain(|(hash, _)| entry.fires(*hash) || has(&notes.unconfirmed, *hash));
        notes.deferred.retain_mut(|deferred| deferred.retain(|hash| !has(hashes, hash)));
        entry.set_notes(notes);
        if entry != *old {
            self.renew(now, key, entry, old.expires_at.max(now));
        }
    }

    /// Removes expired entries among about `count` after a key, and returns where to continue. An
    /// entry with open alerts stays while its group exists: they are still to be resolved. If its
    /// receiver is gone, it stays for the retention only, in case a reload brings that back.
    pub fn sweep(
        &mut self,
        now: Timestamp,
        after: Option<&Key>,
        count: usize,
        has_group: impl Fn(&str) -> bool,
        has_receiver: impl Fn(&str) -> bool,
    ) -> Option<Key> {
        let newest = Cell::new(self.swept_until);
        let next = self.entries.retain_some(after, count, |key, entry| {
            let is_open = || entry.open().next().is_some() || has_deferred(entry);
            let may_be_notified =
                || entry.expires_at + self.retention > now || has_receiver(&key.receiver);
            let is_needed = || is_open() && has_group(&key.group_key) && may_be_notified();
            let stays = entry.expires_at > now || is_needed();
            if !stays {
                newest.set(newest.get().max(entry.timestamp));
            }
            stays
        });
        self.swept_until = newest.get();
        if next.is_none() {
            self.absent.retain(|key, absent| {
                let entry = self.entries.notified(key);
                absent.retain(|hash, _| entry.is_some_and(|entry| entry.is_unconfirmed(*hash)));
                !absent.is_empty()
            });
            self.foreign_since
                .retain(|key, _| self.entries.notified(key).is_some_and(has_deferred));
            // A reload removes groups without closing them.
            self.departed.retain_some(None, usize::MAX, |key, _| {
                has_group(&key.group_key) && self.entries.notified(key).is_some()
            });
        }
        next
    }

    /// Returns the timestamp of the newest entry that was removed because it had expired.
    pub const fn swept_until(&self) -> Timestamp {
        self.swept_until
    }
}

fn has_deferred(entry: &Notified) -> bool {
    !entry.notes().deferred.is_empty()
}

/// Returns the data that an integration stored with its last notification, for a new one.
pub(super) fn integration_data(
    entry: Option<&Notified>,
    reason: nflog::Reason,
) -> BTreeMap<String, Value> {
    match entry {
        Some(entry) if reason != nflog::Reason::FirstNotification => entry.data.clone(),
        _ => BTreeMap::new(),
    }
}

#[cfg(test)]
mod tests {
    use campana_model::nflog::{Log, Reason};

    use super::*;
    use crate::delivery::tests::plan;

    const HOUR: Duration = Duration::from_secs(3600);

    fn at(secs: i64) -> Timestamp {
        Timestamp::from_parts(secs, 0)
    }

    #[test]
    fn an_entry_expires_after_the_shorter_of_two_repeat_intervals_and_the_retention() {
        let log = NotificationLog::new(Log::default(), HOUR);
        for (repeat_interval, life) in [(HOUR, HOUR), (HOUR / 8, HOUR / 4)] {
            assert_eq!(log.life(&Plan { repeat_interval, ..plan() }), life);
        }
    }

    #[test]
    fn an_expired_record_of_a_peer_is_refused_and_a_saved_one_kept_until_the_sweep() {
        let key = plan().log_key;
        let mut log = NotificationLog::new(Log::default(), HOUR);
        let old = Entry::new(at(1), at(50), [2, 1, 2].into(), Vec::new(), BTreeMap::new());
        assert_eq!(*old.firing, [1, 2]);
        assert!(!log.merge(at(51), &key, Notified::decode(old.clone())).has_won);
        assert!(log.merge(at(50), &key, Notified::decode(old.clone())).has_won);
        assert!(!log.merge(at(50), &key, Notified::decode(old.clone())).has_won);
        log.restore([(Key { receiver: "other".into(), ..key }, old)].into(), false);
        for (now, entries) in [(49, 2), (50, 0)] {
            log.sweep(at(now), None, usize::MAX, |_| false, |_| true);
            assert_eq!(log.entries().len(), entries);
        }
    }

    #[test]
    fn a_first_notification_starts_with_empty_data() {
        let mut old = Notified::empty(Timestamp::EPOCH, Timestamp::EPOCH);
        old.data.insert("ts".into(), Value::Int(1));
        assert!(integration_data(Some(&old), Reason::FirstNotification).is_empty());
        assert_eq!(integration_data(Some(&old), Reason::NewAlertsAdded), old.data);
        assert!(integration_data(None, Reason::Unknown).is_empty());
    }
}

//! The alert store: upsert, merge, garbage collection.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};
use core::{num::NonZeroU32, ops::Range, time::Duration};

use campana_base::{
    cow_slab,
    hash::{Fingerprint, fnv1a_each, xxh64},
    id::{AlertId, RouteId},
    map::Map,
    time::{Stamp, Timestamp},
};
use campana_labels::{Labels, share};
use serde::{Deserialize, Serialize};

use super::{
    Alert, AlertBatch, PostedRef,
    batch::HASH_LANES,
    firing::{self, LastPost, Transition, Update},
    limit::NameLimit,
    silence_memo::SilenceMemo,
};

/// One stored alert, with the data derived from its labels.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The alert.
    pub alert: Alert,
    /// Its fingerprint.
    pub fingerprint: Fingerprint,
    /// Its hash in the notification log.
    pub nflog_hash: u64,
    /// The routes its labels match, shared between alerts that match the same ones.
    pub routes: Arc<[RouteId]>,
    /// Its status at the last flush of one of its groups.
    pub mark: Mark,
    /// The number of groups that contain the alert; it is not garbage collected until this is zero.
    pub groups: u32,
    /// Whether a post of its resolution brings it back into its groups, because a receiver may lack
    /// that resolution. There are three causes:
    ///
    /// - It has left a group while it was muted.
    /// - A peer's entry has it as firing, so this member has left the resolution out.
    /// - It has joined no group, while it waited for an old end to repeat.
    pub rejoins_when_posted: bool,
    /// The state of an alert that has not been posted since a restart or a process pause.
    pub restored: Restored,
    /// Why the engine follows the alert's posts, if it does.
    pub watch: Watch,
    /// The first post of the current firing. After a restart, it is the last one before that.
    first_posted_at: Timestamp,
    pub(crate) silence_memo: SilenceMemo,
    next_same: Option<AlertId>,
}

/// Why the engine follows the posts of an alert, beyond storing their times.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Watch {
    /// The alert's posts are not followed.
    #[default]
    None,
    /// It was posted once and without an end, and keeps firing so that it can escalate.
    SinglePost,
    /// As `SinglePost`, after its last step. It keeps firing only so that the step's incident stays
    /// open, and causes no further page.
    Lingering,
    /// Its last posts had ends that were old on arrival.
    OldEnds,
    /// As `OldEnds`, and it joins no group until one of those ends repeats.
    AwaitsRepeat,
}

/// The state of an alert whose updates may have been missed while the process did not run. The next
/// post resets it. History stores it, so its serialized fields must not change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restored {
    /// Whether the alert was firing at a restart or pause and has not been posted since.
    pub is_unconfirmed: bool,
    /// Whether it expired while the process did not run.
    pub has_expired: bool,
    /// If its end was extended: the time from which it fires only because of that, in Unix seconds.
    pub stale_at: Option<NonZeroU32>,

    /// The alert's state when the process stopped running.
    #[serde(skip)]
    pub at_stop: AtStop,
}

/// The state of a restored alert when the process stopped running.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AtStop {
    /// It was unmuted, and the receiver of one of its routes had not got it.
    #[default]
    Undelivered,
    /// It was unmuted, and the receivers of its routes had got it.
    Delivered,
    /// A silence, a maintenance window or time intervals muted it.
    Muted,
    /// Another alert inhibited it.
    Inhibited,
    /// It was unmuted, and has been muted since.
    MutedLater,
}

impl AtStop {
    /// Returns whether the alert was muted or inhibited when the process stopped.
    pub const fn was_muted(self) -> bool {
        matches!(self, Self::Muted | Self::Inhibited)
    }
}

impl Entry {
    /// Returns whether the alert is missing from the group of one of its routes.
    #[inline]
    pub fn is_missing_from_a_group(&self) -> bool {
        (self.groups as usize) < self.routes.len()
    }

    /// Returns when the alert began to fire. If a sender gives only ends, each post moves
    /// [`Alert::starts_at`] to its end, so the first post stands for the start.
    pub fn start(&self) -> Timestamp {
        let posted = self.alert.starts_at.at;
        let is_known = firing::has_start(&self.alert) && posted <= self.alert.updated_at;
        if is_known { posted } else { self.first_posted_at }
    }

    /// Returns whether the alert fires only so that no false resolution is sent.
    pub fn is_stale(&self, now: Timestamp) -> bool {
        let is_past_own_end = self.restored.has_expired
            || self.restored.stale_at.is_some_and(|at| i64::from(at.get()) <= now.parts().0);
        is_past_own_end && !matches!(self.watch, Watch::SinglePost | Watch::Lingering)
    }

    /// Returns the end of the alert without the extension after a downtime.
    pub fn valid_until(&self) -> Timestamp {
        let own_end = self.restored.stale_at.map(|at| Timestamp::from_parts(at.get().into(), 0));
        own_end.unwrap_or(self.alert.ends_at.at)
    }

    /// Returns whether the alert can inhibit others. A stale one does until the warm-up ends,
    /// because its sender needs time to post it.
    pub fn can_inhibit(&self, now: Timestamp, warm_up_ends: Timestamp) -> bool {
        !self.alert.is_resolved(now)
            && self.watch != Watch::Lingering
            && (!self.is_stale(now) || now < warm_up_ends)
    }

    /// Returns whether the alert was posted once and without an end, whether it is held or not.
    /// A restart forgets all posts but the last.
    pub fn is_single_post(&self) -> bool {
        let is_only_post = self.alert.updated_at <= self.first_posted_at + firing::SAME_POST_WITHIN;
        matches!(self.watch, Watch::SinglePost | Watch::Lingering)
            || (self.alert.timeout && is_only_post)
    }

    /// Returns whether the alert was posted without an end, and its end was moved afterwards.
    pub fn was_held(&self, resolve_timeout: Duration) -> bool {
        self.alert.timeout && self.alert.ends_at.at > self.alert.updated_at + resolve_timeout
    }
}

/// The status of an alert at the last flush.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    /// No flush has seen it yet.
    #[default]
    Unprocessed,
    /// It was neither silenced nor inhibited.
    Active,
    /// It was silenced or inhibited.
    Suppressed,
}

/// How much a post changed an alert, from the least to the most significant change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    /// Only the time of the last post changed.
    Nothing,
    /// The alert keeps firing, and its end moved later.
    End,
    /// The alert started or resolved, or its other times, annotations or generator URL changed.
    Life,
}

/// Why an alert was rejected. The store is unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rejected {
    /// The bucket of its alert name is full of alerts that still fire.
    NameLimit {
        /// The configured limit.
        max: usize,
    },
}

/// The store of all alerts, with one entry per label set.
#[derive(Clone, Debug)]
pub struct Store {
    entries: cow_slab::Slab<Entry>,
    by_fingerprint: Map<Fingerprint, AlertId>,
    limit: NameLimit,
    no_routes: Arc<[RouteId]>,
    /// The most recent generator URL. The alerts of one rule share it and arrive consecutively.
    last_url: Arc<str>,
    /// The most recent annotations. The alerts of one rule share them too, unless they mention the
    /// individual alert.
    last_annotations: Labels,
}

impl Store {
    /// Creates an empty store that allows `name_limit` alerts per alert name; zero means no limit.
    pub fn new(name_limit: usize) -> Self {
        Self {
            entries: cow_slab::Slab::new(),
            by_fingerprint: Map::new(),
            limit: NameLimit::new(name_limit),
            no_routes: Arc::default(),
            last_url: Arc::default(),
            last_annotations: Labels::empty(),
        }
    }

    /// Creates a store with the alerts of a snapshot, under the same ids and without a limit.
    pub fn from_snapshot(alerts: &cow_slab::Snapshot<Entry>) -> Self {
        let mut store = Self { entries: cow_slab::Slab::from(alerts), ..Self::new(0) };
        // The head of a collision chain is the entry that no other entry links to.
        let named: BTreeSet<AlertId> =
            alerts.iter().filter_map(|(_, entry)| entry.next_same).collect();
        store.by_fingerprint.reserve(alerts.len());
        for (index, entry) in alerts.iter() {
            if !named.contains(&AlertId(index)) {
                store.by_fingerprint.insert(entry.fingerprint, AlertId(index));
            }
        }
        store
    }

    /// Stores a posted alert, or merges it with the one of the same labels.
    ///
    /// `known` is the result of [`find_all`](Self::find_all). `None` is looked up again, because
    /// the alert may have occurred earlier in the batch.
    ///
    /// # Errors
    /// The alert name's bucket is full. The store is unchanged.
    #[inline(always)]
    pub fn post(
        &mut self,
        known: Option<AlertId>,
        posted: &PostedRef<'_>,
        times: AlertTimes,
        now: Timestamp,
    ) -> Result<Update, Rejected> {
        if let Some(id) = known.or_else(|| self.find(posted.fingerprint, posted.labels)) {
            return self.merge(id, posted, times, now);
        }
        let AlertTimes { starts_at, ends_at, end_is_timeout } = times;
        let alert = Alert {
            labels: Labels::from_packed(posted.labels),
            annotations: shared_set(posted.annotations, &mut self.last_annotations),
            generator_url: shared(posted.generator_url, &mut self.last_url),
            starts_at,
            ends_at,
            updated_at: now,
            timeout: end_is_timeout,
        };
        if !self.limit.admit(&alert.labels, posted.fingerprint, None, ends_at.at, now) {
            return Err(Rejected::NameLimit { max: self.limit.max() });
        }
        let (id, before) = (self.insert(alert, posted.fingerprint), LastPost::default());
        Ok(Update {
            id,
            transition: Transition::New,
            change: Change::Life,
            before,
            ends_at: ends_at.at,
            is_resend: false,
            has_new_sender: false,
            was_kept_by_peer: false,
            old_annotations: None,
        })
    }

    /// Restores the alerts of a checkpoint and returns their ids. Of two alerts with the same
    /// labels, the first is kept.
    pub fn restore(&mut self, alerts: Vec<Alert>, now: Timestamp) -> Vec<AlertId> {
        let mut ids = Vec::with_capacity(alerts.len());
        let fingerprints = fingerprints(&alerts);
        self.by_fingerprint.reserve(alerts.len());
        for (alert, fingerprint) in alerts.into_iter().zip(fingerprints) {
            ids.extend(self.restore_one(alert, fingerprint, now));
        }
        ids
    }

    fn restore_one(
        &mut self,
        mut alert: Alert,
        fingerprint: Fingerprint,
        now: Timestamp,
    ) -> Option<AlertId> {
        if self.find(fingerprint, alert.labels.as_bytes()).is_some() {
            return None;
        }
        // The limit was checked when the alert arrived; it must not drop an accepted alert now.
        self.limit.admit(&alert.labels, fingerprint, None, alert.ends_at.at, now);
        share(&mut alert.generator_url, &mut self.last_url);
        share(&mut alert.annotations, &mut self.last_annotations);
        Some(self.insert(alert, fingerprint))
    }

    /// Removes those alerts with these indexes that have resolved, are in no group and are not
    /// used. Passes each to `gone`, and returns their number.
    pub fn sweep_unused(
        &mut self,
        now: Timestamp,
        indexes: Range<u32>,
        is_used: impl Fn(&Entry) -> bool,
        mut gone: impl FnMut(AlertId, &Entry),
    ) -> usize {
        let mut count = 0;
        for index in indexes {
            let is_collectable = |entry: &Entry| {
                entry.groups == 0 && entry.alert.is_resolved(now) && !is_used(entry)
            };
            if self.entries.get(index).is_some_and(is_collectable) {
                let entry = self.take(AlertId(index));
                gone(AlertId(index), &entry);
                count += 1;
            }
        }
        count
    }

    /// Moves the end of an alert without a post.
    pub fn set_end(&mut self, id: AlertId, end: Timestamp, now: Timestamp) {
        let Some(Entry { alert, fingerprint, .. }) = self.entries.get_mut(id.0) else { return };
        self.limit.admit(&alert.labels, *fingerprint, Some(alert.ends_at.at), end, now);
        alert.ends_at.at = end;
    }

    /// Returns a mutable reference to an alert.
    pub fn get_mut(&mut self, id: AlertId) -> Option<&mut Entry> {
        self.entries.get_mut(id.0)
    }

    /// Returns an alert.
    #[inline]
    pub fn get(&self, id: AlertId) -> Option<&Entry> {
        self.entries.get(id.0)
    }

    /// Returns the alert with these labels, given in packed form.
    pub fn find(&self, fingerprint: Fingerprint, labels: &[u8]) -> Option<AlertId> {
        self.find_from(self.by_fingerprint.get(&fingerprint).copied(), labels)
    }

    /// Returns the alert with this fingerprint and this hash in the notification log.
    pub fn find_hashed(&self, fingerprint: Fingerprint, hash: u64) -> Option<AlertId> {
        let first = self.by_fingerprint.get(&fingerprint).copied();
        core::iter::successors(first, |id| self.get(*id)?.next_same)
            .find(|id| self.get(*id).is_some_and(|it| it.nflog_hash == hash))
    }

    /// Finds the alerts of a batch. Empties `out` first.
    ///
    /// In a large store each lookup is a cache miss. Two short loops let the CPU overlap several
    /// misses, whereas one long loop would wait for each in turn.
    pub fn find_all(&self, batch: &AlertBatch, out: &mut Vec<Option<AlertId>>) {
        out.clear();
        let heads = batch.keys().map(|(fingerprint, _)| self.by_fingerprint.get(&fingerprint));
        out.extend(heads.map(Option::<&AlertId>::copied));
        for (at, (_, labels)) in out.iter_mut().zip(batch.keys()) {
            *at = self.find_from(*at, labels);
        }
    }

    /// Returns the alert with these labels from the collision chain of one fingerprint.
    fn find_from(&self, mut at: Option<AlertId>, labels: &[u8]) -> Option<AlertId> {
        while let Some(id) = at {
            let entry = self.entries.get(id.0)?;
            if entry.alert.labels.as_bytes() == labels {
                return Some(id);
            }
            at = entry.next_same;
        }
        None
    }

    /// Returns one past the highest index that an alert ever had.
    pub fn end(&self) -> u32 {
        self.entries.end()
    }

    /// Returns all alerts in the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = (AlertId, &Entry)> {
        self.entries.iter().map(|(index, entry)| (AlertId(index), entry))
    }

    /// Returns the number of alerts.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether the store is empty.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns a snapshot of the store for readers.
    pub fn snapshot(&self) -> cow_slab::Snapshot<Entry> {
        self.entries.snapshot()
    }

    fn insert(&mut self, alert: Alert, fingerprint: Fingerprint) -> AlertId {
        // A client can construct FNV-1a collisions. Alerts with the same fingerprint form a chain,
        // so that no client can overwrite another's alert.
        let next_same = self.by_fingerprint.get(&fingerprint).copied();
        let id = AlertId(self.entries.insert(Entry {
            fingerprint,
            nflog_hash: xxh64(alert.labels.as_bytes()),
            routes: self.no_routes.clone(),
            mark: Mark::Unprocessed,
            groups: 0,
            rejoins_when_posted: false,
            restored: Restored::default(),
            watch: Watch::None,
            first_posted_at: alert.updated_at,
            silence_memo: SilenceMemo::default(),
            next_same,
            alert,
        }));
        self.by_fingerprint.insert(fingerprint, id);
        id
    }

    #[inline(always)]
    fn merge(
        &mut self,
        id: AlertId,
        posted: &PostedRef<'_>,
        times: AlertTimes,
        now: Timestamp,
    ) -> Result<Update, Rejected> {
        let AlertTimes { starts_at, ends_at, end_is_timeout } = times;
        let entry = self.entries.get_mut(id.0).expect("find returned it");
        let before = LastPost::of(entry);
        let transition = Transition::of(&entry.alert, ends_at.at > now, now);
        let old = &mut entry.alert;
        let (starts_at, merged_end) = merged_times(old, starts_at, ends_at, now);
        let ends_at = match entry.restored.stale_at {
            // The post replaces the extension, but not a later end that a sender gave.
            Some(own) if merged_end.at > ends_at.at.max(now) => {
                Stamp { at: ends_at.at.max(Timestamp::from_parts(own.get().into(), 0)), ..ends_at }
            }
            _ => merged_end,
        };
        if self.limit.max() > 0 {
            let labels = &old.labels;
            let fingerprint = entry.fingerprint;
            if !self.limit.admit(labels, fingerprint, Some(old.ends_at.at), ends_at.at, now) {
                return Err(Rejected::NameLimit { max: self.limit.max() });
            }
        }
        entry.restored = Restored::default();
        let is_refired = matches!(transition, Transition::Refired(_));
        if is_refired {
            entry.first_posted_at = now;
            if entry.groups == 0 {
                entry.mark = Mark::Unprocessed;
            }
        }
        let mut change = change_of(old, AlertTimes { starts_at, ends_at, end_is_timeout }, now);
        let is_resend = transition == Transition::Renewed
            && change != Change::Life
            && before.is_resent(posted.starts_at, ends_at.at, now);
        old.starts_at = starts_at;
        old.ends_at = ends_at;
        old.timeout = end_is_timeout;
        // A wall clock that jumped back must not make the newer post look older.
        // A flush in progress recognizes by this time that its resolved alert fires again.
        old.updated_at =
            if is_refired { old.updated_at + Duration::from_nanos(1) } else { old.updated_at }
                .max(now);
        let mut old_annotations = None;
        if old.annotations.as_bytes() != posted.annotations {
            let new = shared_set(posted.annotations, &mut self.last_annotations);
            old_annotations = Some(core::mem::replace(&mut old.annotations, new));
            change = change.max(Change::End);
        }
        let has_new_sender = &*old.generator_url != posted.generator_url;
        if has_new_sender {
            if !is_same_rule(&old.generator_url, posted.generator_url) {
                change = Change::Life;
            }
            old.generator_url = shared(posted.generator_url, &mut self.last_url);
        }
        Ok(Update {
            id,
            transition,
            change,
            before,
            ends_at: ends_at.at,
            is_resend,
            has_new_sender,
            was_kept_by_peer: false,
            old_annotations,
        })
    }

    fn take(&mut self, id: AlertId) -> Entry {
        let entry = self.entries.remove(id.0).expect("the caller saw it");
        let head = self.by_fingerprint.get(&entry.fingerprint).copied();
        if head == Some(id) {
            match entry.next_same {
                Some(next) => self.by_fingerprint.insert(entry.fingerprint, next),
                None => self.by_fingerprint.remove(&entry.fingerprint),
            };
        } else {
            let mut at = head;
            while let Some(previous) = at.and_then(|id| self.entries.get_mut(id.0)) {
                if previous.next_same == Some(id) {
                    previous.next_same = entry.next_same;
                    break;
                }
                at = previous.next_same;
            }
        }
        self.limit.release(&entry.alert.labels, entry.fingerprint, entry.alert.ends_at.at);
        entry
    }
}

/// Returns whether two generator URLs differ only in the address of the sender: the host, or the
/// path before the same query.
fn is_same_rule(one: &str, other: &str) -> bool {
    fn rule(url: &str) -> Option<&str> {
        let (_, address) = url.split_once("://")?;
        Some(address.split_once('?').or_else(|| address.split_once('/')).map_or("", |it| it.1))
    }
    rule(one).is_some_and(|it| Some(it) == rule(other))
}

/// Computes the fingerprints of alerts, several at a time.
pub fn fingerprints(alerts: &[Alert]) -> Vec<Fingerprint> {
    let mut out = Vec::with_capacity(alerts.len());
    let (blocks, rest) = alerts.as_chunks::<HASH_LANES>();
    for block in blocks {
        out.extend(fnv1a_each(block.each_ref().map(|it| it.labels.as_bytes())).map(Fingerprint));
    }
    out.extend(rest.iter().map(|alert| alert.labels.fingerprint()));
    out
}

/// Returns `text`, sharing the allocation of `last` if they are equal. The empty string does not
/// allocate.
fn shared(text: &str, last: &mut Arc<str>) -> Arc<str> {
    if text.is_empty() {
        return Arc::default();
    }
    if **last != *text {
        *last = Arc::from(text);
    }
    last.clone()
}

/// As [`shared`], for a set in packed form.
fn shared_set(packed: &[u8], last: &mut Labels) -> Labels {
    if last.as_bytes() != packed {
        *last = Labels::from_packed(packed);
    }
    last.clone()
}

/// Classifies the change that new times make to an alert.
fn change_of(old: &Alert, new: AlertTimes, now: Timestamp) -> Change {
    let AlertTimes { starts_at, ends_at, end_is_timeout } = new;
    let was_resolved = old.is_resolved(now);
    let is_resolved = ends_at.at <= now;
    if old.starts_at != starts_at || old.timeout != end_is_timeout || was_resolved != is_resolved {
        Change::Life
    } else if old.ends_at == ends_at {
        Change::Nothing
    } else if is_resolved || ends_at.at < old.ends_at.at {
        Change::Life
    } else {
        Change::End
    }
}

/// The start and end of a posted alert, with defaults for those that the client omitted.
#[derive(Clone, Copy, Debug)]
pub struct AlertTimes {
    /// When the alert started firing.
    pub starts_at: Stamp,
    /// When the alert resolves unless it is posted again.
    pub ends_at: Stamp,
    /// Whether the client gave no end, so that `ends_at` comes from `resolve_timeout`.
    pub end_is_timeout: bool,
}

impl AlertTimes {
    /// Fills in the times that a client omitted. A missing start defaults to the end, or to now. A
    /// missing end is `resolve_timeout` from now.
    ///
    /// # Errors
    /// The end is before the start.
    #[inline]
    pub fn new(
        starts_at: Option<Stamp>,
        ends_at: Option<Stamp>,
        resolve_timeout: Duration,
        now: Timestamp,
    ) -> Result<Self, &'static str> {
        let is_given = |stamp: &Stamp| !stamp.at.is_zero();
        let given_end = ends_at.filter(is_given);
        let starts_at = starts_at.filter(is_given).or(given_end).unwrap_or(Stamp::utc(now));
        let (ends_at, end_is_timeout) = match given_end {
            Some(end) => (end, false),
            None => (Stamp::utc(now + resolve_timeout), true),
        };
        if ends_at.at < starts_at.at {
            return Err("start time must be before end time");
        }
        Ok(Self { starts_at, ends_at, end_is_timeout })
    }
}

/// Returns the start and end of a known alert that is posted again.
///
/// Overlapping firing periods are merged: the earlier start is kept, and the merge rules choose one
/// of the two ends. If the periods do not overlap, the new one replaces the old.
fn merged_times(old: &Alert, start: Stamp, end: Stamp, now: Timestamp) -> (Stamp, Stamp) {
    let within = |at: Timestamp| at > old.starts_at.at && at < old.ends_at.at;
    if !within(end.at) && !within(start.at) {
        return (start, end);
    }
    let earlier = if old.starts_at.at < start.at { old.starts_at } else { start };
    let resolved = end.at <= now;
    let keep_old_end = if resolved {
        old.is_resolved(now) && old.ends_at.at > end.at
    } else {
        old.ends_at.at > end.at && !old.timeout
    };
    (earlier, if keep_old_end { old.ends_at } else { end })
}

/// Interns the route lists of alerts, so that equal lists are stored once.
#[derive(Clone, Debug, Default)]
pub struct RouteLists(Vec<Arc<[RouteId]>>);

impl RouteLists {
    /// Returns the shared copy of a list.
    pub fn share(&mut self, routes: &[RouteId]) -> Arc<[RouteId]> {
        match self.0.binary_search_by(|known| (**known).cmp(routes)) {
            Ok(index) => self.0[index].clone(),
            Err(index) => {
                let list: Arc<[RouteId]> = Arc::from(routes);
                self.0.insert(index, list.clone());
                list
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secs(n: i64) -> Stamp {
        Stamp::utc(Timestamp::from_parts(n, 0))
    }

    fn post(
        store: &mut Store,
        name: &str,
        start: Option<i64>,
        end: Option<i64>,
        now: i64,
    ) -> Update {
        let mut batch = AlertBatch::new();
        let labels = Labels::from_pairs([("alertname", name)]);
        batch.push_labels(&labels, &Labels::empty(), "", (start.map(secs), end.map(secs)));
        let posted = batch.iter().next().expect("one alert");
        let now = secs(now).at;
        let times =
            AlertTimes::new(posted.starts_at, posted.ends_at, Duration::from_secs(300), now)
                .expect("times in order");
        store.post(None, &posted, times, now).expect("no limit")
    }

    fn new_id(update: &Update) -> AlertId {
        assert!(matches!(update.transition, Transition::New), "{update:?}");
        update.id
    }

    fn change(update: &Update) -> (AlertId, Change) {
        (update.id, update.exact_change())
    }

    fn period(store: &Store, id: AlertId) -> (i64, i64) {
        let alert = &store.get(id).expect("stored").alert;
        (alert.starts_at.at.parts().0, alert.ends_at.at.parts().0)
    }

    #[test]
    fn consecutive_alerts_share_equal_annotations_also_after_a_restore() {
        let now = secs(1).at;
        let mut batch = AlertBatch::new();
        for (instance, text) in [("a", "same"), ("b", "same"), ("c", "other")] {
            let labels = Labels::from_pairs([("instance", instance)]);
            batch.push_labels(&labels, &Labels::from_pairs([("summary", text)]), "", (None, None));
        }
        let mut store = Store::new(0);
        for posted in batch.iter() {
            let times = AlertTimes { starts_at: secs(1), ends_at: secs(9), end_is_timeout: false };
            store.post(None, &posted, times, now).expect("no limit");
        }
        let saved = store.iter().map(|(_, Entry { alert, .. })| Alert {
            annotations: Labels::from_pairs(alert.annotations.iter()),
            ..alert.clone()
        });
        let mut restored = Store::new(0);
        restored.restore(saved.collect(), now);
        for store in [store, restored] {
            let sets: Vec<&Labels> = store.iter().map(|(_, it)| &it.alert.annotations).collect();
            assert!(core::ptr::eq(sets[0].as_bytes(), sets[1].as_bytes()));
            assert_eq!([1, 2].map(|n| sets[n].get("summary")), [Some("same"), Some("other")]);
        }
    }

    #[test]
    fn a_refresh_keeps_the_first_start_and_moves_the_timeout() {
        let mut store = Store::new(0);
        let id = new_id(&post(&mut store, "a", None, None, 1000));
        assert_eq!(change(&post(&mut store, "a", None, None, 1060)), (id, Change::End));
        assert_eq!(period(&store, id), (1000, 1360));
        assert_eq!(change(&post(&mut store, "a", None, None, 1060)), (id, Change::Nothing));
        let ended = post(&mut store, "a", None, Some(1070), 1070);
        assert_eq!(change(&ended), (id, Change::Life));
    }

    #[test]
    fn an_explicit_far_end_survives_posts_without_end() {
        let mut store = Store::new(0);
        let id = new_id(&post(&mut store, "a", Some(1000), Some(9000), 1000));
        post(&mut store, "a", None, None, 1060);
        assert_eq!(period(&store, id), (1000, 9000));
    }

    #[test]
    fn firing_again_after_resolution_starts_a_new_period() {
        let mut store = Store::new(0);
        let id = new_id(&post(&mut store, "a", Some(1000), None, 1000));
        post(&mut store, "a", Some(1000), Some(1100), 1100);
        assert_eq!(period(&store, id), (1000, 1100));
        post(&mut store, "a", Some(1200), None, 1200);
        assert_eq!(period(&store, id), (1200, 1500));
    }

    #[test]
    fn sweep_removes_only_resolved_alerts_without_a_group() {
        let mut store = Store::new(0);
        let a = new_id(&post(&mut store, "a", Some(1000), Some(1010), 1005));
        let b = new_id(&post(&mut store, "b", Some(1000), Some(1010), 1005));
        store.get_mut(b).expect("stored").groups = 1;
        let mut gone = Vec::new();
        let mut sweep =
            |now| store.sweep_unused(now, 0..store.end(), |_| false, |id, _| gone.push(id));
        assert_eq!(sweep(secs(1009).at), 0);
        assert_eq!(sweep(secs(1010).at), 1);
        assert_eq!((gone, store.len()), (alloc::vec![a], 1));
        assert!(matches!(post(&mut store, "a", None, None, 1020).transition, Transition::New));
    }

    #[test]
    fn a_batch_is_found_in_its_order() {
        let mut store = Store::new(0);
        let a = new_id(&post(&mut store, "a", None, None, 1000));
        let b = new_id(&post(&mut store, "b", None, None, 1000));
        let mut batch = AlertBatch::new();
        for name in ["b", "c", "a", "b"] {
            let labels = Labels::from_pairs([("alertname", name)]);
            batch.push_labels(&labels, &Labels::empty(), "", (None, None));
        }
        let mut found = alloc::vec![Some(a); 9];
        store.find_all(&batch, &mut found);
        assert_eq!(found, [Some(b), None, Some(a), Some(b)]);
    }

    #[test]
    fn a_full_bucket_rejects_a_new_alert_until_one_resolves() {
        let mut store = Store::new(1);
        let mut batch = AlertBatch::new();
        for instance in ["1", "2"] {
            let labels = Labels::from_pairs([("alertname", "a"), ("i", instance)]);
            batch.push_labels(&labels, &Labels::empty(), "", (None, None));
        }
        let try_post = |store: &mut Store, n: usize, now: i64| {
            let posted = batch.iter().nth(n).expect("two alerts");
            let now = secs(now).at;
            let times =
                AlertTimes::new(None, None, Duration::from_secs(300), now).expect("in order");
            store.post(None, &posted, times, now).map(|update| update.id)
        };
        assert!(try_post(&mut store, 0, 1000).is_ok());
        assert_eq!(try_post(&mut store, 1, 1000), Err(Rejected::NameLimit { max: 1 }));
        assert!(try_post(&mut store, 0, 1010).is_ok(), "a known alert is always refreshed");
        assert!(try_post(&mut store, 1, 1310).is_ok(), "the first has resolved by now");
    }
}

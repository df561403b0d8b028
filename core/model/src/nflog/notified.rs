//! The last notified state of a group at an integration, as the log keeps it in memory.
//!
//! An entry describes the last notification to a receiver. For some alerts that is incomplete: a
//! notification about them was interrupted, they are muted and were omitted from the last one, or
//! their resolution was not delivered. The receiver may consider them firing. Such alerts are
//! *unconfirmed*: if one fires it is notified again, and if it has resolved, its resolution is
//! sent.

use alloc::{collections::BTreeMap, string::String, sync::Arc, vec::Vec};
use core::{cmp::Ordering, time::Duration};

use campana_base::time::Timestamp;

use super::{
    Value,
    hashes::{has, sorted, without},
};

/// How far a peer's clock may be ahead for its timestamps to be compared with local ones. Beyond
/// that, its updates are accepted but their order is unknown.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(60);

/// The lineage of an entry that only describes an interrupted first notification.
pub const NEVER_NOTIFIED: Timestamp = Timestamp::EPOCH;

/// The maximum number of earlier entries in a lineage.
pub(super) const ANCESTORS_MAX: usize = 4;

/// An entry whose timestamp moved by less than this is the same entry with alerts marked
/// unconfirmed, not a new one.
pub const SAME_WITHIN: Duration = Duration::from_micros(1);

/// The maximum age of resolutions that are carried over from earlier notifications. A peer that
/// misses them may send a duplicate.
pub const RESOLUTIONS_AGE_MAX: Duration = Duration::from_secs(30 * 60);
/// The maximum number of resolutions that are carried over from earlier notifications.
pub const RESOLUTIONS_MAX: usize = 64;

/// A decoded [`Entry`](super::Entry).
#[derive(Clone, Debug)]
pub struct Notified {
    /// When the entry was written.
    pub timestamp: Timestamp,
    /// When the entry may be garbage collected.
    pub expires_at: Timestamp,
    /// The hashes of the alerts that were notified as firing.
    pub firing: Arc<[u64]>,
    /// The hashes of the alerts that were notified as resolved.
    pub resolved: Arc<[u64]>,
    /// The integration's data, and that of later versions.
    pub data: BTreeMap<String, Value>,
    /// Most entries of a single server have none.
    notes: Option<Arc<Notes>>,
}

/// The facts that campana adds to an entry. Alerts are in the order of their hashes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notes {
    /// The alerts that the receiver may or may not consider firing.
    pub unconfirmed: Vec<u64>,
    /// The alerts that were last known to fire before the entry's time, with that time.
    pub kept: Vec<(u64, Timestamp)>,
    /// The firing alerts among them that the notification did not have, and when they were sent.
    /// Also the delivered alerts that are unconfirmed only because they have fired again.
    pub carried: Vec<(u64, Timestamp)>,
    /// The unconfirmed alerts that the destination has got under a former group key or receiver
    /// name, with the time at which they were last known to fire then.
    pub inherited: Vec<(u64, Timestamp)>,
    /// The delivered alerts that a mute has since kept out of a notification, or whose resolution
    /// it holds, with the last time at which the delivered firing is known to have lasted.
    pub muted: Vec<(u64, Timestamp)>,
    /// The entry's own timestamp, then those of the earlier entries that its writer knew.
    /// Alertmanager copies it into new entries, so the first shows whether it belongs to this one.
    pub lineage: Vec<Timestamp>,
    /// The recent resolutions, as evidence for peers.
    pub resolutions: Vec<Resolution>,
    /// The recipients that lack a notification which the others have received.
    pub deferred: Vec<Deferred>,
    /// The destinations that have got the firing alerts, if that was recorded.
    pub reach: Option<Reach>,
}

/// Where the firing alerts of an entry went, by the hashes of an integration's `Destination`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reach {
    /// The fingerprint of the integration that the entry belongs to.
    pub writer: u64,
    /// Ascending. A deferred recipient is among them.
    pub places: Vec<u64>,
}

impl Reach {
    /// The place that stands for any former destination. History masks destinations, so a replay
    /// knows only this one.
    pub const FORMER: u64 = 0;

    /// Returns the reach of an entry of which only [`FORMER`](Self::FORMER) is known.
    pub fn masked() -> Self {
        Self { writer: Self::FORMER, places: [Self::FORMER].into() }
    }

    /// Returns whether the alerts went to any of these destination hashes.
    pub fn has_any(&self, places: &[u64]) -> bool {
        places.iter().any(|place| has(&self.places, *place))
    }
}

/// The resolution of an alert that the receiver may have considered firing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Resolution {
    /// The alert's hash in the notification log.
    pub hash: u64,
    /// The time of the newest fact behind it.
    pub at: Timestamp,
    /// Whether the alert was certainly delivered as firing before.
    pub was_delivered: bool,
}

/// The pending state of one mailbox or phone number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deferred {
    /// The email address or phone number.
    pub recipient: String,
    /// The alerts that it still has to get as firing, even if they have resolved.
    pub pending: Vec<u64>,
    /// The alerts whose resolution or repeat it has missed, or whose page while they were resolved.
    pub outdated: Vec<u64>,
}

impl Deferred {
    /// Keeps the alerts that `stays` accepts, and returns whether any is left.
    pub fn retain(&mut self, stays: impl Fn(u64) -> bool) -> bool {
        self.pending.retain(|it| stays(*it));
        self.outdated.retain(|it| stays(*it));
        !self.pending.is_empty() || !self.outdated.is_empty()
    }

    /// Returns whether the alert with a hash is pending or outdated for the recipient.
    pub fn lacks(&self, hash: u64) -> bool {
        has(&self.pending, hash) || has(&self.outdated, hash)
    }
}

static NO_NOTES: Notes = Notes {
    unconfirmed: Vec::new(),
    kept: Vec::new(),
    carried: Vec::new(),
    inherited: Vec::new(),
    muted: Vec::new(),
    lineage: Vec::new(),
    resolutions: Vec::new(),
    deferred: Vec::new(),
    reach: None,
};

impl Notified {
    /// Creates an entry without data and notes. The hashes are ascending.
    pub const fn new(
        timestamp: Timestamp,
        expires_at: Timestamp,
        firing: Arc<[u64]>,
        resolved: Arc<[u64]>,
    ) -> Self {
        Self { timestamp, expires_at, firing, resolved, data: BTreeMap::new(), notes: None }
    }

    /// Creates an entry without alerts.
    pub fn empty(timestamp: Timestamp, expires_at: Timestamp) -> Self {
        Self::new(timestamp, expires_at, Arc::default(), Arc::default())
    }

    /// Creates the entry of a first notification that may or may not have arrived.
    pub fn interrupted(
        at: Timestamp,
        expires_at: Timestamp,
        hashes: &[u64],
        has_peers: bool,
    ) -> Self {
        let mut first = Self::empty(at, expires_at).with_unconfirmed(at, hashes);
        first.notes_mut().lineage.extend(has_peers.then_some(NEVER_NOTIFIED));
        first
    }

    pub(super) const fn has_notes(&self) -> bool {
        self.notes.is_some()
    }

    /// Returns the entry's notes, which are empty if it has none.
    pub fn notes(&self) -> &Notes {
        self.notes.as_deref().unwrap_or(&NO_NOTES)
    }

    /// Returns the notes for writing. They are created if missing, and copied if shared.
    pub fn notes_mut(&mut self) -> &mut Notes {
        Arc::make_mut(self.notes.get_or_insert_default())
    }

    /// Replaces the notes. Empty notes take no allocation.
    pub fn set_notes(&mut self, notes: Notes) {
        self.notes = (notes != NO_NOTES).then(|| Arc::new(notes));
    }

    /// Returns where the firing alerts went, if the entry records that.
    pub fn reach(&self) -> Option<&Reach> {
        self.notes.as_ref()?.reach.as_ref()
    }

    /// Returns whether the receiver has got an alert as firing.
    pub fn fires(&self, hash: u64) -> bool {
        has(&self.firing, hash)
    }

    /// As [`fires`](Self::fires), even if a flap has made the alert unconfirmed since.
    pub fn was_delivered(&self, hash: u64) -> bool {
        let is_carried = || self.notes().carried.binary_search_by_key(&hash, |it| it.0).is_ok();
        self.fires(hash) || self.is_unconfirmed(hash) && is_carried()
    }

    /// Returns whether it is unknown if the receiver considers the alert with a hash firing.
    pub fn is_unconfirmed(&self, hash: u64) -> bool {
        has(&self.notes().unconfirmed, hash)
    }

    /// Returns whether the receiver may consider an alert firing.
    pub fn is_open(&self, hash: u64) -> bool {
        self.fires(hash) || self.is_unconfirmed(hash)
    }

    /// Returns whether an alert is open, or a deferred recipient still has to get it.
    pub fn awaits(&self, hash: u64) -> bool {
        self.is_open(hash) || self.notes().deferred.iter().any(|it| it.lacks(hash))
    }

    /// Returns whether a deferred recipient still has to get an alert as firing.
    pub fn defers(&self, hash: u64) -> bool {
        self.notes().deferred.iter().any(|it| has(&it.pending, hash))
    }

    /// Returns the alerts that the receiver may consider firing.
    pub fn open(&self) -> impl Iterator<Item = u64> {
        self.firing.iter().chain(&self.notes().unconfirmed).copied()
    }

    /// Returns an alert's time if it was carried over from an earlier notification.
    pub fn kept(&self, hash: u64) -> Option<Timestamp> {
        let Notes { kept, lineage, .. } = self.notes();
        let index = kept.binary_search_by_key(&hash, |it| it.0).ok()?;
        // Alertmanager copies the times into its own entries, which carry nothing over.
        (lineage.is_empty() || self.lineage().is_some()).then(|| kept[index].1)
    }

    /// Returns when a firing alert was last sent.
    pub fn sent_at(&self, hash: u64) -> Timestamp {
        let carried = &self.notes().carried;
        let index = carried.binary_search_by_key(&hash, |it| it.0).ok();
        // A writer that does not know the list passes it on unchanged.
        let index = index.filter(|_| self.kept(hash).is_some());
        index.map_or(self.timestamp, |it| carried[it].1.min(self.timestamp))
    }

    /// Returns the earliest [`sent_at`](Self::sent_at) of its alerts.
    pub fn first_sent_at(&self) -> Timestamp {
        self.notes().carried.iter().map(|it| it.1).fold(self.timestamp, Ord::min)
    }

    /// Returns when an alert was last known to fire, if it ever was.
    pub fn last_fired(&self, hash: u64) -> Option<Timestamp> {
        self.kept(hash).or(self.fires(hash).then_some(self.timestamp))
    }

    /// Returns the time of an alert in [`Notes::inherited`].
    pub fn inherited_at(&self, hash: u64) -> Option<Timestamp> {
        let inherited = &self.notes().inherited;
        let (_, at) = inherited[inherited.binary_search_by_key(&hash, |(own, _)| *own).ok()?];
        // A writer that does not know the list passes it on unchanged.
        self.is_unconfirmed(hash).then_some(at)
    }

    /// Returns the time of an alert in [`Notes::muted`]. The entry proves nothing about a firing
    /// that has begun later.
    pub fn fired_before_mute(&self, hash: u64) -> Option<Timestamp> {
        let muted = &self.notes().muted;
        let (_, at) = muted[muted.binary_search_by_key(&hash, |(own, _)| *own).ok()?];
        // A writer that does not know the list passes it on unchanged.
        (self.is_open(hash) && self.last_fired(hash) < Some(at + SAME_WITHIN)).then_some(at)
    }

    /// Returns the recorded resolution of the alert with a hash.
    pub fn resolution(&self, hash: u64) -> Option<Resolution> {
        let all = &self.notes().resolutions;
        Some(all[all.binary_search_by_key(&hash, |it| it.hash).ok()?])
    }

    /// Returns whether this entry's own notification resolved an alert that was delivered as
    /// firing. The receiver then had the alert as firing until the time of the entry.
    pub fn resolves_delivered(&self, hash: u64) -> bool {
        has(&self.resolved, hash) && self.resolution(hash).is_some_and(|it| it.was_delivered)
    }

    /// Returns whether an alert was delivered as firing, and has resolved at `since` or later. The
    /// resolution may have been in an earlier notification than this entry's.
    pub fn has_delivered_resolution_since(&self, hash: u64, since: Timestamp) -> bool {
        self.resolution(hash).is_some_and(|it| it.was_delivered && it.at >= since)
    }

    /// Returns the timestamps of this entry and of those that its writer knew, newest first; `None`
    /// if the writer did not record them.
    pub fn lineage(&self) -> Option<&[Timestamp]> {
        let times = &self.notes().lineage;
        is_same(*times.first()?, self.timestamp).then_some(times)
    }

    /// Returns the timestamps of this entry and its ancestors. Without a lineage, all earlier
    /// entries count as known.
    pub fn known(&self) -> Vec<Timestamp> {
        // Whoever has only begun a first notification knew of no entry.
        if self.is_never_notified() {
            return alloc::vec![self.timestamp];
        }
        self.lineage().map_or_else(|| all_before(self.timestamp), <[_]>::to_vec)
    }

    /// Returns whether the lineage is complete, and has no entry up to a time.
    pub fn began_after(&self, at: Timestamp) -> bool {
        self.lineage().is_some_and(|it| it.len() <= ANCESTORS_MAX && it.last() > Some(&at))
    }

    /// Returns when the notification was sent, ignoring alerts marked unconfirmed since then;
    /// `None` if nothing was notified.
    pub fn notified_at(&self) -> Option<Timestamp> {
        (!self.is_never_notified()).then(|| self.lineage().map_or(self.timestamp, |it| it[0]))
    }

    /// Returns whether the entry only describes an interrupted first notification. The lists must
    /// be empty too, because Alertmanager may copy the marker into the entry of a notification.
    pub(super) fn is_never_notified(&self) -> bool {
        let is_empty = self.firing.is_empty() && self.resolved.is_empty();
        is_empty && self.notes().lineage.first() == Some(&NEVER_NOTIFIED)
    }

    /// Returns a copy with these alerts marked unconfirmed. To win a merge with the original, its
    /// timestamp `at` must be later.
    pub fn with_unconfirmed(&self, at: Timestamp, hashes: &[u64]) -> Self {
        let all = sorted([&self.notes().unconfirmed, hashes].concat());
        let (firing, resolved) = (without(&self.firing, &all), without(&self.resolved, &all));
        let mut marked = Self { timestamp: at, firing, resolved, ..self.clone() };
        marked.notes_mut().unconfirmed = all;
        marked
    }

    /// Returns whether this entry wins a merge. Ties are broken by the encoded form, as every
    /// released version breaks them.
    pub fn wins_over(&self, other: &Self) -> bool {
        match self.timestamp.cmp(&other.timestamp) {
            Ordering::Equal => self != other && self.encode() > other.encode(),
            order => order.is_gt(),
        }
    }
}

impl PartialEq for Notified {
    fn eq(&self, other: &Self) -> bool {
        let Self { timestamp, expires_at, firing, resolved, data, notes: _ } = other;
        (self.timestamp, self.expires_at) == (*timestamp, *expires_at)
            && (&self.firing, &self.resolved, &self.data) == (firing, resolved, data)
            && self.notes() == other.notes()
    }
}

/// Returns a lineage in which every entry up to `at` is known.
pub fn all_before(at: Timestamp) -> Vec<Timestamp> {
    alloc::vec![at; ANCESTORS_MAX]
}

/// Returns the lineage of an entry with timestamp `at` whose writer knew these entries.
pub fn lineage(at: Timestamp, known: &[Timestamp]) -> Vec<Timestamp> {
    [&[at], &known[..known.len().min(ANCESTORS_MAX)]].concat()
}

/// Returns the timestamp for a revision of an entry.
pub const fn next(at: Timestamp) -> Timestamp {
    Timestamp::from_nanos(at.as_nanos().saturating_add(1))
}

/// Returns whether two timestamps belong to revisions of the same entry.
pub fn is_same(one: Timestamp, other: Timestamp) -> bool {
    one.max(other).since(one.min(other)) < SAME_WITHIN
}

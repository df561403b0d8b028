//! campana's additions to the receiver data of a log entry: the pending notification on disk, and
//! the evidence of resolutions for peers. Implementations that do not know the names ignore them.

use alloc::{borrow::Cow, collections::BTreeMap, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use super::{
    Pending,
    order::{has, next},
};
use crate::{
    delivery::Plan,
    nflog::{
        Entry, Value,
        notified::{self, numbers, set_numbers},
    },
    time::Timestamp,
};

/// Since when a notification is pending, then the hashes of the owed alerts. On disk only.
const PENDING: &str = "campana/pending";

/// Pairs of a hash and a time: alerts that were delivered as resolved.
const RESOLUTIONS: &str = "campana/resolutions";

/// The hashes among them that may never have been delivered as firing.
const UNCONFIRMED_RESOLUTIONS: &str = "campana/resolutions-unsure";

/// The maximum age and number of resolutions that are carried over from earlier notifications. A
/// peer that misses them may send a duplicate.
const RESOLUTIONS_AGE_MAX: Duration = Duration::from_secs(30 * 60);
const RESOLUTIONS_MAX: usize = 64;

/// The timestamp of a record for a key without an entry. Any entry replaces it in the journal.
pub(super) const NO_ENTRY: Timestamp = Timestamp::EPOCH;

/// Returns the record for the disk. It has the timestamp of the entry, so that the journal keeps
/// whichever of the two was written last.
pub(super) fn record<'a>(
    entry: Option<&'a Entry>,
    pending: Option<&Pending>,
    retention: Duration,
) -> Cow<'a, Entry> {
    let Some(Pending { since, owed, sent, .. }) = pending else {
        return entry
            .map_or_else(|| Cow::Owned(Entry::of_nothing(NO_ENTRY, NO_ENTRY)), Cow::Borrowed);
    };
    let mut record = match entry {
        Some(entry) => notified::with_unconfirmed(entry, entry.timestamp, sent),
        None => {
            let mut record = Entry::of_nothing(NO_ENTRY, *since + retention);
            notified::set_unconfirmed(&mut record.receiver_data, sent);
            record
        }
    };
    let numbers = [&[since.as_nanos().cast_unsigned()][..], owed].concat();
    set_numbers(&mut record.receiver_data, PENDING, &numbers);
    Cow::Owned(record)
}

/// Splits a stored record into its entry and its pending notification. An attempt that was in
/// flight leaves its alerts unconfirmed.
pub(super) fn take_pending(record: &mut Entry, has_peers: bool) -> Option<Pending> {
    let numbers = numbers(&record.receiver_data, PENDING);
    let (since, owed) = numbers.split_first()?;
    let since = Timestamp::from_nanos(since.cast_signed());
    record.receiver_data.remove(PENDING);
    if notified::unconfirmed_alerts(record).is_empty() {
        // The entry is unchanged.
    } else if record.timestamp != NO_ENTRY {
        record.timestamp = next(record.timestamp);
    } else {
        record.timestamp = since;
        if has_peers {
            notified::set_never_notified(&mut record.receiver_data);
        }
    }
    let owed = without(&union(owed, &[]), &record.firing);
    (!owed.is_empty()).then(|| Pending {
        since,
        owed,
        sent: Arc::default(),
        follow_up: Default::default(),
    })
}

/// Returns `earlier` and the alerts whose state at the receiver a delivery would change.
pub(super) fn changed_by(plan: &Plan, entry: Option<&Entry>, earlier: &[u64]) -> Arc<[u64]> {
    let Some(entry) = entry else { return with(&plan.hashes.firing, earlier) };
    let unconfirmed = notified::unconfirmed_alerts(entry);
    let new = plan
        .hashes
        .firing
        .iter()
        .filter(|it| !has(&entry.firing, **it) && !has(&unconfirmed, **it));
    let resolves = |hash: &&u64| plan.integration.send_resolved && has(&entry.firing, **hash);
    let changed: Vec<u64> =
        new.chain(plan.hashes.resolved.iter().filter(resolves)).copied().collect();
    union(earlier, &changed)
}

/// The alerts that the receiver may have considered firing and that were delivered as resolved.
#[derive(Debug)]
pub(in crate::node) struct Resolutions {
    /// Ascending by hash, each with the time of the newest fact behind the resolution.
    all: Vec<(u64, Timestamp)>,
    /// Those that may never have been delivered as firing, ascending.
    unconfirmed: Vec<u64>,
}

impl Resolutions {
    pub(in crate::node) fn of(entry: &Entry) -> Self {
        let numbers = numbers(&entry.receiver_data, RESOLUTIONS);
        let pairs = numbers.as_chunks().0.iter();
        let mut all: Vec<_> =
            pairs.map(|[hash, at]| (*hash, Timestamp::from_nanos(at.cast_signed()))).collect();
        all.sort_unstable();
        let mut unconfirmed = notified::numbers(&entry.receiver_data, UNCONFIRMED_RESOLUTIONS);
        unconfirmed.sort_unstable();
        Self { all, unconfirmed }
    }

    pub(in crate::node) fn get(&self, hash: u64) -> Option<Timestamp> {
        let index = self.all.binary_search_by_key(&hash, |(hash, _)| *hash).ok()?;
        Some(self.all[index].1)
    }

    /// Like [`get`](Self::get), for an alert that was certainly delivered as firing before.
    pub(in crate::node) fn after_delivery(&self, hash: u64) -> Option<Timestamp> {
        self.get(hash).filter(|_| !has(&self.unconfirmed, hash))
    }

    /// Writes the resolutions of a notification, and the recent ones of the entry before it.
    pub(super) fn write(
        now: Timestamp,
        plan: &Plan,
        old: Option<&Entry>,
        data: &mut BTreeMap<String, Value>,
    ) {
        let Some(old) = old else { return remove_resolutions(data) };
        let unconfirmed = notified::unconfirmed_alerts(old);
        let is_open = |hash| notified::may_show_firing(old, &unconfirmed, hash);
        let Self { mut all, unconfirmed: earlier } = Self::of(old);
        all.retain(|&(hash, at)| {
            now.since(at) < RESOLUTIONS_AGE_MAX && !is_open(hash) && !has(&plan.hashes.firing, hash)
        });
        all.sort_unstable_by_key(|&(hash, at)| (core::cmp::Reverse(at), hash));
        all.truncate(RESOLUTIONS_MAX);
        // An alert that merely expired is known only up to its last post.
        let resolved = plan.notification.alerts.iter().filter(|it| it.resolved && is_open(it.hash));
        all.extend(resolved.map(|it| (it.hash, it.alert.ends_at.at.min(it.alert.updated_at))));
        let numbers: Vec<u64> =
            all.iter().flat_map(|(hash, at)| [*hash, at.as_nanos().cast_unsigned()]).collect();
        set_numbers(data, RESOLUTIONS, &numbers);
        let is_unconfirmed = |hash: &u64| {
            !has(&old.firing, *hash) && (has(&unconfirmed, *hash) || has(&earlier, *hash))
        };
        let hashes: Vec<u64> = all.iter().map(|(hash, _)| *hash).filter(is_unconfirmed).collect();
        set_numbers(data, UNCONFIRMED_RESOLUTIONS, &hashes);
    }
}

pub(super) fn remove_resolutions(data: &mut BTreeMap<String, Value>) {
    data.remove(RESOLUTIONS);
    data.remove(UNCONFIRMED_RESOLUTIONS);
}

/// Returns an ascending list with more hashes. It is shared if there are none.
pub(super) fn with(list: &Arc<[u64]>, more: &[u64]) -> Arc<[u64]> {
    if more.is_empty() { list.clone() } else { union(list, more) }
}

/// Returns the hashes of two lists, ascending.
pub(super) fn union(one: &[u64], other: &[u64]) -> Arc<[u64]> {
    let mut all = [one, other].concat();
    all.sort_unstable();
    all.dedup();
    if all.is_empty() { Arc::default() } else { all.into() }
}

pub(super) use notified::without;

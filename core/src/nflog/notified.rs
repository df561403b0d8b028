//! The last notified state at a receiver, beyond what a log entry states for certain.
//!
//! An entry describes the last notification to a receiver. For some alerts that is incomplete: a
//! notification about them was interrupted, they are muted and were omitted from the last one, or
//! their resolution was not delivered. The receiver may consider them firing. Such alerts are
//! *unconfirmed* (`unconfirmed_alerts`): if one fires it is notified again, and if it has resolved,
//! its resolution is sent.
//!
//! Their hashes are stored in the entry's receiver data, so that peers and later runs know them,
//! and implementations that do not know the key pass them on.

use super::{Decision, Entry, Reason, SkipReason, Value, decide};
use crate::time::Timestamp;
use alloc::{
    collections::BTreeMap,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

/// How far a peer's clock may be ahead for its timestamps to be compared with local ones. Beyond
/// that, its updates are accepted but their order is unknown.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(60);

/// The receiver data key of the hashes of unconfirmed alerts.
const UNCONFIRMED: &str = "campana/unsure";

/// The receiver data key of an entry's lineage: its own timestamp, then those of the earlier
/// entries that its writer knew. Implementations that do not know the key copy it into new entries,
/// so the first timestamp shows whether the lineage belongs to this entry.
const LINEAGE: &str = "campana/after";

/// Replaces an entry's own timestamp in its lineage if nothing was notified yet.
const NOTHING: u64 = 0;

/// The maximum number of earlier entries in a lineage.
const ANCESTORS_MAX: usize = 4;

/// An entry whose timestamp moved by less than this is the same entry with alerts marked
/// unconfirmed, not a new one.
pub(crate) const SAME_WITHIN: Duration = Duration::from_micros(1);

/// The receiver data key of the alerts that were carried over from earlier entries and were not in
/// this entry's notification, each with the time when it was last notified as firing.
const KEPT: &str = "campana/kept";

/// Hexadecimal digits per number.
const DIGITS: usize = 16;

/// Reads a list of numbers from the receiver data.
pub(crate) fn numbers(data: &BTreeMap<String, Value>, name: &str) -> Vec<u64> {
    let Some(Value::Str(text)) = data.get(name) else { return Vec::new() };
    let digits = text.as_bytes().chunks_exact(DIGITS);
    let numbers =
        digits.filter_map(|it| u64::from_str_radix(core::str::from_utf8(it).ok()?, 16).ok());
    numbers.collect()
}

/// Stores a list of numbers in the receiver data; an empty list removes the key.
pub(crate) fn set_numbers(data: &mut BTreeMap<String, Value>, name: &str, numbers: &[u64]) {
    data.remove(name);
    if numbers.is_empty() {
        return;
    }
    let mut text = String::with_capacity(numbers.len() * DIGITS);
    for number in numbers {
        // This runs before every notification, and `format!` is slower.
        let digits = (0..DIGITS).rev().map(|index| (number >> (4 * index)) as usize & 15);
        text.extend(digits.map(|digit| char::from(b"0123456789abcdef"[digit])));
    }
    data.insert(name.to_string(), Value::Str(text));
}

/// Returns the hashes of an entry's unconfirmed alerts, ascending. The receiver may consider them
/// firing.
pub fn unconfirmed_alerts(entry: &Entry) -> Vec<u64> {
    let mut hashes = numbers(&entry.receiver_data, UNCONFIRMED);
    hashes.sort_unstable();
    hashes
}

/// Stores the hashes of the unconfirmed alerts in the receiver data.
pub fn set_unconfirmed(data: &mut BTreeMap<String, Value>, hashes: &[u64]) {
    set_numbers(data, UNCONFIRMED, hashes);
}

/// Stores in the receiver data which firing or unconfirmed alerts were notified as firing only by
/// an earlier notification, and when.
pub fn set_carried_over(data: &mut BTreeMap<String, Value>, kept: &[(u64, Timestamp)]) {
    let numbers: Vec<u64> =
        kept.iter().flat_map(|(hash, at)| [*hash, at.as_nanos().max(0).unsigned_abs()]).collect();
    set_numbers(data, KEPT, &numbers);
}

/// When each alert of an entry was last notified as firing.
#[derive(Clone, Debug)]
pub struct NotifiedAt {
    /// The alerts carried over from earlier notifications, by ascending hash.
    kept: Vec<(u64, Timestamp)>,
    entry_time: Timestamp,
}

impl NotifiedAt {
    /// Reads the times from an entry.
    pub fn of(entry: &Entry) -> Self {
        let kept = numbers(&entry.receiver_data, KEPT);
        let kept = kept.as_chunks().0.iter();
        let mut kept: Vec<(u64, Timestamp)> =
            kept.map(|[hash, at]| (*hash, Timestamp::from_nanos(at.cast_signed()))).collect();
        kept.sort_unstable();
        Self { kept, entry_time: entry.timestamp }
    }

    /// Returns when a firing alert was last notified.
    pub fn get(&self, hash: u64) -> Timestamp {
        self.kept(hash).unwrap_or(self.entry_time)
    }

    /// Returns when an alert of `entry` was last known to fire, if it ever was.
    pub(crate) fn last_fired(&self, entry: &Entry, hash: u64) -> Option<Timestamp> {
        self.kept(hash).or(entry.firing.binary_search(&hash).ok().map(|_| self.entry_time))
    }

    /// Returns an alert's time if it was carried over from an earlier notification. No other time
    /// is known for an unconfirmed alert.
    pub fn kept(&self, hash: u64) -> Option<Timestamp> {
        let index = self.kept.binary_search_by_key(&hash, |(kept, _)| *kept);
        index.ok().map(|index| self.kept[index].1)
    }
}

/// Returns whether two timestamps belong to the same entry, before or after alerts were marked
/// unconfirmed.
fn is_same(one: Timestamp, other: Timestamp) -> bool {
    one.max(other).since(one.min(other)) < SAME_WITHIN
}

/// Returns the timestamps of an entry and of the entries that its writer knew, newest first; `None`
/// if the writer did not record them.
fn lineage(entry: &Entry) -> Option<Vec<Timestamp>> {
    let times = numbers(&entry.receiver_data, LINEAGE);
    let times: Vec<Timestamp> =
        times.into_iter().map(|at| Timestamp::from_nanos(at.cast_signed())).collect();
    times.first().is_some_and(|own| is_same(*own, entry.timestamp)).then_some(times)
}

/// Returns the timestamps of a known entry and its ancestors. If it has no lineage, all earlier
/// entries count as known.
pub fn known_from(entry: &Entry) -> Vec<Timestamp> {
    lineage(entry).unwrap_or_else(|| all_before(entry.timestamp))
}

/// Returns a lineage in which every entry up to `at` is known.
pub fn all_before(at: Timestamp) -> Vec<Timestamp> {
    alloc::vec![at; ANCESTORS_MAX]
}

/// Stores the lineage in the receiver data of an entry with timestamp `at`: the entries that its
/// writer knew.
pub fn set_lineage(data: &mut BTreeMap<String, Value>, at: Timestamp, known: &[Timestamp]) {
    let known = known.iter().take(ANCESTORS_MAX);
    let times: Vec<u64> =
        core::iter::once(&at).chain(known).map(|at| at.as_nanos().max(0).unsigned_abs()).collect();
    set_numbers(data, LINEAGE, &times);
}

/// Marks in the receiver data that, as far as the writer knows, no member has notified yet.
pub fn set_never_notified(data: &mut BTreeMap<String, Value>) {
    set_numbers(data, LINEAGE, &[NOTHING]);
}

/// Returns when the entry's notification was sent, ignoring alerts marked unconfirmed since then;
/// `None` if nothing was notified.
pub fn last_notified_at(entry: &Entry) -> Option<Timestamp> {
    if is_never_notified(entry) {
        return None;
    }
    Some(lineage(entry).map_or(entry.timestamp, |times| times[0]))
}

/// Returns whether an entry only describes an interrupted first notification. The lists must be
/// empty too, because implementations that do not know the marker may copy it into the entry of a
/// delivered notification.
fn is_never_notified(entry: &Entry) -> bool {
    let is_empty = entry.firing.is_empty() && entry.resolved.is_empty();
    is_empty && numbers(&entry.receiver_data, LINEAGE).first() == Some(&NOTHING)
}

/// Removes the lineage, which is not needed without peers.
pub fn remove_lineage(data: &mut BTreeMap<String, Value>) {
    data.remove(LINEAGE);
}

/// Returns whether `later` was written without knowledge of `earlier`, as far as its lineage shows.
pub fn ignores(later: &Entry, earlier: &Entry) -> bool {
    if is_never_notified(later) {
        return !is_never_notified(earlier);
    }
    let Some(times) = lineage(later) else { return false };
    // Two different entries may have the same timestamp.
    let is_same_entry =
        is_same(later.timestamp, earlier.timestamp) && lineage(earlier).as_ref() == Some(&times);
    let is_known = is_same_entry || times.iter().skip(1).any(|at| is_same(*at, earlier.timestamp));
    // A full lineage says nothing about entries older than its last timestamp.
    let is_covered = times.len() <= ANCESTORS_MAX || times.last() < Some(&earlier.timestamp);
    !is_known && is_covered
}

/// Returns whether the receiver may consider an alert firing.
pub fn may_show_firing(entry: &Entry, unconfirmed: &[u64], hash: u64) -> bool {
    entry.firing.binary_search(&hash).is_ok() || unconfirmed.binary_search(&hash).is_ok()
}

/// Like [`decide`], but takes unconfirmed alerts into account. A resolution counts only if the
/// receiver may consider the alert firing: an alert never notified as firing needs none, and alerts
/// that only peers know are for those peers to resolve.
pub fn decide_with_unconfirmed(
    entry: Option<&Entry>,
    firing: &[u64],
    resolved: &[u64],
    send_resolved: bool,
    tick: Timestamp,
    repeat_interval: Duration,
) -> Decision {
    let Some(known) = entry.filter(|_| !resolved.is_empty() || firing.is_empty()) else {
        return decide(entry, firing, resolved, send_resolved, tick, repeat_interval);
    };
    let unconfirmed = unconfirmed_alerts(known);
    let is_awaited = |hash: &u64| may_show_firing(known, &unconfirmed, *hash);
    let awaited: Vec<u64> = resolved.iter().copied().filter(is_awaited).collect();
    match (firing.is_empty(), awaited.is_empty()) {
        (false, _) => decide(entry, firing, &awaited, send_resolved, tick, repeat_interval),
        (true, false) => Decision::Notify(Reason::AllAlertsResolved),
        (true, true) => Decision::Skip(SkipReason::AlreadyResolved),
    }
}

/// An alert's state according to an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AlertState {
    Firing,
    Resolved,
    Unconfirmed,
    Absent,
}

fn alert_state(entry: &Entry, unconfirmed: &[u64], hash: u64) -> AlertState {
    if entry.firing.binary_search(&hash).is_ok() {
        AlertState::Firing
    } else if entry.resolved.binary_search(&hash).is_ok() {
        AlertState::Resolved
    } else if unconfirmed.binary_search(&hash).is_ok() {
        AlertState::Unconfirmed
    } else {
        AlertState::Absent
    }
}

/// Merges two concurrent entries, neither written with knowledge of the other; returns `None` if
/// the result equals `later`. The receiver got both notifications. An entry's timestamp is that of
/// the state it describes, and its notification may have arrived up to `max_delay` later. The order
/// of arrival is certain only if the timestamps are further apart than that plus the clock skew.
pub fn reconciled(later: &Entry, earlier: &Entry, max_delay: Duration) -> Option<Entry> {
    let is_clear = later.timestamp.since(earlier.timestamp) > CLOCK_SKEW_MAX + max_delay;
    // An entry lists only the resolutions of its own notification; one in between may have sent
    // more.
    let before = lineage(later).unwrap_or_default();
    let is_last = !before.iter().skip(1).any(|at| *at > earlier.timestamp);
    let later_unconfirmed = unconfirmed_alerts(later);
    let earlier_unconfirmed = unconfirmed_alerts(earlier);
    let all = [
        &*later.firing,
        &later.resolved,
        &later_unconfirmed,
        &earlier.firing,
        &earlier_unconfirmed,
    ];
    let mut hashes = all.concat();
    hashes.sort_unstable();
    hashes.dedup();

    let mut firing = Vec::new();
    let mut resolved = Vec::new();
    let mut unconfirmed = Vec::new();
    for hash in hashes {
        let states = (
            alert_state(later, &later_unconfirmed, hash),
            alert_state(earlier, &earlier_unconfirmed, hash),
        );
        let merged = match states {
            (AlertState::Firing, AlertState::Resolved)
            | (AlertState::Resolved, AlertState::Firing)
                if !is_clear =>
            {
                AlertState::Unconfirmed
            }
            // An unconfirmed alert may have been sent in the opposite state, which may have arrived
            // last.
            (AlertState::Firing | AlertState::Resolved, AlertState::Unconfirmed)
                if !is_clear && !is_never_notified(earlier) =>
            {
                AlertState::Unconfirmed
            }
            // Both notifications had the alert as firing, whether or not the interrupted one
            // arrived.
            (AlertState::Unconfirmed, AlertState::Firing) if is_never_notified(later) => {
                AlertState::Firing
            }
            (AlertState::Absent, AlertState::Firing) if !is_last => AlertState::Unconfirmed,
            (AlertState::Absent, alert_state) | (alert_state, _) => alert_state,
        };
        match merged {
            AlertState::Firing => firing.push(hash),
            AlertState::Resolved => resolved.push(hash),
            AlertState::Unconfirmed => unconfirmed.push(hash),
            AlertState::Absent => {}
        }
    }
    if *firing == *later.firing && *resolved == *later.resolved && unconfirmed == later_unconfirmed
    {
        return with_ancestor(later, earlier);
    }

    let at = later.timestamp + Duration::from_nanos(1);
    let later_times = NotifiedAt::of(later);
    let earlier_times = NotifiedAt::of(earlier);
    let notified_firing = |entry: &Entry, notified_at: &NotifiedAt, hash: u64| {
        let fires = entry.firing.binary_search(&hash).is_ok();
        if fires { Some(notified_at.get(hash)) } else { notified_at.kept(hash) }
    };
    let kept = firing.iter().chain(&unconfirmed).filter_map(|&hash| {
        let at = notified_firing(later, &later_times, hash);
        Some((hash, at.or_else(|| notified_firing(earlier, &earlier_times, hash))?))
    });
    let kept: Vec<(u64, Timestamp)> = kept.collect();
    let mut known: Vec<Timestamp> = known_from(later);
    known.extend(known_from(earlier).into_iter().take(1));
    known.sort_unstable_by(|one, other| other.cmp(one));
    let mut receiver_data = later.receiver_data.clone();
    set_unconfirmed(&mut receiver_data, &unconfirmed);
    set_carried_over(&mut receiver_data, &kept);
    set_lineage(&mut receiver_data, at, &known);
    Some(Entry {
        timestamp: at,
        expires_at: later.expires_at,
        firing: Arc::from(firing),
        resolved: Arc::from(resolved),
        receiver_data,
    })
}

/// Returns `later` with `earlier` added to its lineage, if that changes it, so that subsequent
/// entries count as knowing both. Of two such entries with the same timestamp, the one that knows
/// more wins.
fn with_ancestor(later: &Entry, earlier: &Entry) -> Option<Entry> {
    let times = lineage(later)?;
    if times.iter().any(|at| is_same(*at, earlier.timestamp)) {
        return None;
    }
    let (own, known) = times.split_first()?;
    let mut known = known.to_vec();
    known.push(earlier.timestamp);
    known.sort_unstable_by(|one, other| other.cmp(one));
    let mut receiver_data = later.receiver_data.clone();
    set_lineage(&mut receiver_data, *own, &known);
    (receiver_data != later.receiver_data).then(|| Entry { receiver_data, ..later.clone() })
}

/// Returns a copy of an entry with these alerts marked unconfirmed. Its timestamp `at` must be
/// later than the original's, so that it wins every merge of the two.
pub fn with_unconfirmed(entry: &Entry, at: Timestamp, hashes: &[u64]) -> Entry {
    let mut all = unconfirmed_alerts(entry);
    all.extend(hashes);
    all.sort_unstable();
    all.dedup();
    let mut receiver_data = entry.receiver_data.clone();
    set_unconfirmed(&mut receiver_data, &all);
    Entry {
        timestamp: at,
        expires_at: entry.expires_at,
        firing: without(&entry.firing, &all),
        resolved: without(&entry.resolved, &all),
        receiver_data,
    }
}

/// Returns an ascending list without the elements of another ascending list.
pub(crate) fn without(list: &Arc<[u64]>, left_out: &[u64]) -> Arc<[u64]> {
    let stays = |hash: &u64| left_out.binary_search(hash).is_err();
    if list.iter().all(stays) { list.clone() } else { list.iter().copied().filter(stays).collect() }
}

released_names!(nflog::notified);

#[cfg(test)]
mod tests {
    use alloc::vec;
    use core::time::Duration;

    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    fn at(secs: i64) -> Timestamp {
        Timestamp::from_parts(secs, 0)
    }

    fn entry(firing: &[u64], resolved: &[u64]) -> Entry {
        Entry::new(at(0), at(9000), firing.into(), resolved.into(), BTreeMap::new())
    }

    fn decided(entry: &Entry, firing: &[u64], resolved: &[u64]) -> Decision {
        decide_with_unconfirmed(Some(entry), firing, resolved, true, at(1), HOUR)
    }

    #[test]
    fn reconciling_equal_entries_merges_their_lineages() {
        let notified = |secs: i64, firing: &[u64], resolved: &[u64], known: &[Timestamp]| {
            let mut entry = entry(firing, resolved);
            entry.timestamp = at(secs);
            set_lineage(&mut entry.receiver_data, at(secs), known);
            entry
        };
        let one = notified(100, &[1], &[], &[]);
        let other = notified(101, &[1], &[], &[]);
        assert!(ignores(&other, &one));
        let both = reconciled(&other, &one, HOUR).expect("the lineage grows");
        assert_eq!((both.timestamp, &both.firing), (other.timestamp, &other.firing));
        assert!(both > other, "the one that knows more wins");
        assert_eq!(reconciled(&both, &one, HOUR), None);
        assert_eq!(reconciled(&both, &other, HOUR), None);
        assert_eq!(known_from(&both), [at(101), at(100)]);

        let over = notified(200, &[], &[1], &known_from(&both));
        assert!(!ignores(&over, &one) && !ignores(&over, &other));
    }

    #[test]
    fn unconfirmed_alerts_round_trip() {
        let mut confirmed = entry(&[1, 2], &[3]);
        confirmed.receiver_data.insert("ts".into(), Value::Int(1));
        assert_eq!(unconfirmed_alerts(&confirmed), [0; 0]);
        let unconfirmed_once = with_unconfirmed(&confirmed, at(1), &[2, u64::MAX]);
        assert_eq!(unconfirmed_alerts(&unconfirmed_once), [2, u64::MAX]);
        assert_eq!((*unconfirmed_once.firing).to_vec(), [1]);
        let twice = with_unconfirmed(&unconfirmed_once, at(2), &[3, 2]);
        assert_eq!(unconfirmed_alerts(&twice), [2, 3, u64::MAX]);
        assert_eq!((twice.resolved.len(), twice.timestamp), (0, at(2)));
        assert_eq!(twice.receiver_data["ts"], Value::Int(1));
        let mut data = twice.receiver_data;
        set_unconfirmed(&mut data, &[]);
        assert_eq!(data, confirmed.receiver_data);
    }

    #[test]
    fn unconfirmed_alerts_are_notified_again() {
        let unconfirmed = with_unconfirmed(&entry(&[1, 2], &[]), at(0), &[2]);
        assert_eq!(decided(&unconfirmed, &[1, 2], &[]), Decision::Notify(Reason::NewAlertsAdded));
        assert_eq!(decided(&unconfirmed, &[], &[2]), Decision::Notify(Reason::AllAlertsResolved));
        let only = with_unconfirmed(&entry(&[2], &[]), at(0), &[2]);
        assert_eq!(decided(&only, &[2], &[]), Decision::Notify(Reason::FirstNotification));
        assert_eq!(decided(&only, &[], &[2]), Decision::Notify(Reason::AllAlertsResolved));
        assert_eq!(decided(&only, &[], &[3]), Decision::Skip(SkipReason::AlreadyResolved));
    }

    #[test]
    fn concurrent_entries_are_merged() {
        let later = entry(&[1, 2], &[3, 4]);
        let earlier = entry(&[2, 3, 5], &[1, 4]);
        let both = reconciled(&later, &earlier, Duration::ZERO).expect("they differ");
        assert_eq!((*both.firing).to_vec(), [2, 5]);
        assert_eq!(((*both.resolved).to_vec(), unconfirmed_alerts(&both)), (vec![4], vec![1, 3]));
        assert!(both.timestamp > later.timestamp);
        assert_eq!(reconciled(&later, &entry(&[1, 2], &[]), Duration::ZERO), None);
        assert_eq!(reconciled(&later, &later, Duration::ZERO), None);
    }

    #[test]
    fn the_later_entry_wins_if_the_earlier_notification_cannot_be_in_flight() {
        let earlier = entry(&[], &[1]);
        let later = |secs| Entry { timestamp: at(secs), ..entry(&[1], &[]) };
        let max_delay = Duration::from_secs(300);
        let both = reconciled(&later(300), &earlier, max_delay).expect("the alert may be resolved");
        assert_eq!((both.firing.len(), unconfirmed_alerts(&both)), (0, vec![1]));
        assert_eq!(reconciled(&later(3600), &earlier, max_delay), None);
        let unconfirmed = with_unconfirmed(&earlier, at(1), &[1]);
        assert_eq!(
            reconciled(&later(300), &unconfirmed, max_delay).map(|it| unconfirmed_alerts(&it)),
            Some(vec![1])
        );
    }

    #[test]
    fn a_second_concurrent_resolution_does_not_settle_a_conflict() {
        let resolved = |secs| Entry { timestamp: at(secs), ..entry(&[], &[1]) };
        let both = reconciled(&resolved(1), &entry(&[1], &[]), HOUR).expect("they differ");
        assert_eq!(
            reconciled(&resolved(2), &both, HOUR).map(|it| unconfirmed_alerts(&it)),
            Some(vec![1])
        );
    }

    #[test]
    fn an_alert_that_may_have_been_resolved_in_between_is_unconfirmed() {
        let later = |known: i64| {
            let mut later = Entry { timestamp: at(500), ..entry(&[1], &[]) };
            set_lineage(&mut later.receiver_data, at(500), &[at(known)]);
            reconciled(&later, &Entry { timestamp: at(100), ..entry(&[1, 2], &[]) }, Duration::ZERO)
        };
        let both = |known: i64| later(known).expect("they differ");
        assert_eq!(
            ((*both(90).firing).to_vec(), unconfirmed_alerts(&both(90))),
            (vec![1, 2], vec![])
        );
        assert_eq!(
            ((*both(400).firing).to_vec(), unconfirmed_alerts(&both(400))),
            (vec![1], vec![2])
        );
    }

    #[test]
    fn the_lineage_lists_the_entries_that_the_writer_knew() {
        let with = |secs: i64, known: &[i64]| {
            let mut entry = Entry { timestamp: at(secs), ..entry(&[1], &[]) };
            let known: Vec<Timestamp> = known.iter().copied().map(at).collect();
            set_lineage(&mut entry.receiver_data, at(secs), &known);
            entry
        };
        let alone = with(10, &[]);
        let follows = with(10, &[7, 5]);
        let other = |secs| Entry { timestamp: at(secs), ..entry(&[2], &[]) };
        assert!(ignores(&alone, &other(7)));
        assert!(ignores(&follows, &other(6)) && ignores(&follows, &other(3)));
        assert!(!ignores(&follows, &other(7)) && !ignores(&follows, &other(5)));
        // Entries older than the lineage count as known.
        let old = with(10, &[9, 8, 7, 6, 5]);
        assert!(ignores(&old, &Entry { timestamp: Timestamp::from_parts(6, 5000), ..other(6) }));
        assert!(!ignores(&old, &other(5)));
        // Marking alerts unconfirmed leaves it the same entry, and is not a notification.
        let shortly = with_unconfirmed(&follows, at(10) + Duration::from_nanos(1), &[1]);
        assert!(!ignores(&shortly, &follows) && ignores(&shortly, &other(6)));
        assert_eq!(last_notified_at(&shortly), Some(at(10)));
        // An interrupted first notification does not undo another member's notification.
        let mut interrupted = entry(&[], &[]);
        set_never_notified(&mut interrupted.receiver_data);
        let interrupted = with_unconfirmed(&interrupted, at(20), &[1, 2]);
        assert!(ignores(&interrupted, &follows) && !ignores(&interrupted, &interrupted));
        let both = reconciled(&interrupted, &follows, Duration::ZERO).expect("they differ");
        assert_eq!(((*both.firing).to_vec(), unconfirmed_alerts(&both)), (vec![1], vec![2]));
        assert_eq!(last_notified_at(&interrupted), None);
        // Whether the alert fires is unconfirmed, but the time of its notification is known.
        let over = Entry { timestamp: at(5), ..entry(&[], &[2]) };
        let both = reconciled(&other(7), &over, Duration::ZERO).expect("they differ");
        let notified_at = NotifiedAt::of(&both);
        assert_eq!(
            (unconfirmed_alerts(&both), notified_at.kept(2), notified_at.kept(1)),
            (vec![2], Some(at(7)), None)
        );
        // Receiver data copied from another entry is ignored.
        let notified = Entry { timestamp: at(30), firing: Arc::from([1]), ..interrupted };
        assert_eq!(
            (last_notified_at(&notified), ignores(&notified, &other(6))),
            (Some(at(30)), false)
        );
        let copied = Entry { timestamp: at(20), ..follows };
        assert!(!ignores(&copied, &other(6)));
        assert_eq!(known_from(&copied), vec![at(20); 4]);
        assert_eq!(last_notified_at(&copied), Some(at(20)));
    }

    #[test]
    fn the_resolution_of_a_never_notified_alert_is_skipped() {
        assert_eq!(
            decided(&entry(&[1], &[]), &[], &[2]),
            Decision::Skip(SkipReason::AlreadyResolved)
        );
        assert_eq!(
            decide_with_unconfirmed(None, &[], &[2], true, at(1), HOUR),
            Decision::Skip(SkipReason::NothingFiring)
        );
    }

    #[test]
    fn an_invalid_hash_list_is_empty() {
        for text in ["", "xyz", "00000000000000zz", "é23456789012345"] {
            let mut odd = entry(&[], &[]);
            odd.receiver_data.insert(UNCONFIRMED.into(), Value::Str(text.into()));
            assert_eq!(unconfirmed_alerts(&odd), vec![0; 0], "{text}");
        }
    }
}

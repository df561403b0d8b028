//! The released functions of `nflog::notified`, which work on encoded entries.

use alloc::{collections::BTreeMap, string::String, vec::Vec};
use core::time::Duration;

use crate::{
    nflog::{
        Decision, Entry, Notified, Value,
        codec::{KEPT, LINEAGE, UNCONFIRMED, number, put_numbers},
        dedup,
        hashes::has,
        notified, reconcile,
    },
    time::Timestamp,
};

fn decoded(entry: &Entry) -> Notified {
    Notified::decode(entry.clone())
}

/// Returns the hashes of an entry's unconfirmed alerts, ascending.
pub fn unconfirmed_alerts(entry: &Entry) -> Vec<u64> {
    decoded(entry).notes().unconfirmed.clone()
}

/// Stores the hashes of the unconfirmed alerts in the receiver data.
pub fn set_unconfirmed(data: &mut BTreeMap<String, Value>, hashes: &[u64]) {
    put_numbers(data, UNCONFIRMED, hashes.iter().copied());
}

/// Stores which alerts were notified as firing only by an earlier notification, and when.
pub fn set_carried_over(data: &mut BTreeMap<String, Value>, kept: &[(u64, Timestamp)]) {
    put_numbers(data, KEPT, kept.iter().flat_map(|(hash, at)| [*hash, number(*at)]));
}

/// When each alert of an entry was last notified as firing.
#[derive(Clone, Debug)]
pub struct NotifiedAt(Notified);

impl NotifiedAt {
    /// Reads the times from an entry.
    pub fn of(entry: &Entry) -> Self {
        Self(decoded(entry))
    }

    /// Returns when a firing alert was last notified.
    pub fn get(&self, hash: u64) -> Timestamp {
        self.kept(hash).unwrap_or(self.0.timestamp)
    }

    /// Returns an alert's time if it was carried over from an earlier notification.
    pub fn kept(&self, hash: u64) -> Option<Timestamp> {
        self.0.kept(hash)
    }
}

/// Returns the timestamps of a known entry and its ancestors.
pub fn known_from(entry: &Entry) -> Vec<Timestamp> {
    decoded(entry).known()
}

/// Stores the entries that the writer of an entry with timestamp `at` knew.
pub fn set_lineage(data: &mut BTreeMap<String, Value>, at: Timestamp, known: &[Timestamp]) {
    put_numbers(data, LINEAGE, notified::lineage(at, known).into_iter().map(number));
}

/// Marks in the receiver data that, as far as the writer knows, no member has notified yet.
pub fn set_never_notified(data: &mut BTreeMap<String, Value>) {
    set_lineage(data, notified::NEVER_NOTIFIED, &[]);
}

/// Returns when the entry's notification was sent; `None` if nothing was notified.
pub fn last_notified_at(entry: &Entry) -> Option<Timestamp> {
    decoded(entry).notified_at()
}

/// Removes the lineage, which is not needed without peers.
pub fn remove_lineage(data: &mut BTreeMap<String, Value>) {
    data.remove(LINEAGE);
}

/// Returns whether `later` was written without knowledge of `earlier`.
pub fn ignores(later: &Entry, earlier: &Entry) -> bool {
    reconcile::ignores(&decoded(later), &decoded(earlier))
}

/// Returns whether the receiver may consider an alert firing.
pub fn may_show_firing(entry: &Entry, unconfirmed: &[u64], hash: u64) -> bool {
    has(&entry.firing, hash) || has(unconfirmed, hash)
}

/// Like [`dedup::decide`], but a resolution counts only if the receiver may consider the alert
/// firing.
pub fn decide_with_unconfirmed(
    entry: Option<&Entry>,
    firing: &[u64],
    resolved: &[u64],
    send_resolved: bool,
    tick: Timestamp,
    repeat_interval: Duration,
) -> Decision {
    let entry = entry.map(decoded);
    dedup::compare(entry.as_ref(), firing, resolved, send_resolved, tick, repeat_interval)
}

/// Merges two concurrent entries; returns `None` if the result equals `later`.
pub fn reconciled(later: &Entry, earlier: &Entry, max_delay: Duration) -> Option<Entry> {
    reconcile::reconciled(&decoded(later), &decoded(earlier), max_delay).map(|it| it.encode())
}

/// Returns a copy of an entry with the timestamp `at` and these alerts marked unconfirmed.
pub fn with_unconfirmed(entry: &Entry, at: Timestamp, hashes: &[u64]) -> Entry {
    decoded(entry).with_unconfirmed(at, hashes).encode()
}

#[cfg(test)]
mod tests {
    use alloc::{sync::Arc, vec};
    use core::time::Duration;

    use super::*;
    use crate::nflog::{Reason, SkipReason};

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

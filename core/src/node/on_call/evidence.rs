//! Collects the [evidence](Evidence) about firings from posts, flushes and the notification log,
//! for acknowledgements and the counts of escalations.

use core::ops::Range;

use crate::{
    alert::{
        self,
        firing::{Cause, End, Evidence, Transition},
    },
    config::Config,
    nflog::{Key, Notified},
    node::state::Downtime,
    on_call::OnCallStore,
    time::Timestamp,
};

/// The period that evidence misses if it is complete.
const NOTHING: Range<Timestamp> = Timestamp::ZERO..Timestamp::ZERO;

/// Applies evidence to everything that lasts for one firing of an alert.
pub(in crate::node) fn apply(
    records: &mut OnCallStore,
    now: Timestamp,
    hash: u64,
    evidence: Evidence,
) {
    records.update_acknowledgements(now, hash, evidence, &NOTHING);
    records.update_counts(now, hash, evidence, &NOTHING);
}

/// Handles the post of a firing alert, with the `start` that its sender gave. Returns whether
/// that changed a record.
pub(in crate::node) fn on_posted(
    records: &mut OnCallStore,
    now: Timestamp,
    (entry, transition): (&alert::Entry, Transition),
    start: Option<Timestamp>,
    downtime: &Downtime,
) -> bool {
    let (hash, unpublished) = (entry.nflog_hash, records.unpublished());
    let end = match transition {
        Transition::New => End::before(&entry.alert, downtime.resumed_at()),
        Transition::Refired(end) => Some(end),
        Transition::Renewed | Transition::Resolved(_) => None,
    };
    if let Some(evidence) = end.map(|end| Evidence::Refired(end, start)) {
        records.update_acknowledgements(now, hash, evidence, &NOTHING);
        // An alert that flaps between two flushes keeps its count, or it would never escalate.
        if entry.groups == 0 {
            records.update_counts(now, hash, evidence, &NOTHING);
        }
    }
    if let Some(start) = start {
        apply(records, now, hash, Evidence::FiresSince(start));
    }
    records.unpublished() > unpublished
}

/// Handles an alert that a flush has found resolved.
pub(super) fn on_resolved(
    records: &mut OnCallStore,
    now: Timestamp,
    entry: &alert::Entry,
    downtime: &Downtime,
) {
    let Some(evidence) = End::of(&entry.alert, now).map(Evidence::Ended) else { return };
    // The expiry of a restored alert says nothing about a firing that only the peers have seen.
    let misses = if entry.restored.is_unconfirmed { downtime.period() } else { NOTHING };
    records.update_acknowledgements(now, entry.nflog_hash, evidence, &misses);
    records.update_counts(now, entry.nflog_hash, evidence, &misses);
}

/// Handles the resolutions in a peer's log entry. The peer may be one that records no ends.
pub(in crate::node) fn on_peer_entry(records: &mut OnCallStore, now: Timestamp, entry: &Notified) {
    let recorded = entry.notes().resolutions.iter().map(|it| (it.hash, it.at));
    // Alertmanager remembers no alerts, so its notifications describe the present.
    let others = entry.resolved.iter().filter(|_| entry.lineage().is_none());
    for (hash, at) in recorded.chain(others.map(|hash| (*hash, entry.timestamp))) {
        let at = at.min(now);
        apply(records, now, hash, Evidence::Ended(End::new(at, at, Cause::Resolved)));
    }
}

/// Handles a log entry that was written, here or by a peer.
pub(in crate::node) fn on_entry(
    records: &mut OnCallStore,
    now: Timestamp,
    config: &Config,
    (key, entry): (&Key, &Notified),
) {
    if !entry.resolved.is_empty() && config.sends_resolved(key) {
        for &hash in &*entry.resolved {
            apply(records, now, hash, Evidence::ResolutionSent(entry.timestamp));
        }
    }
}

//! Detects and merges entries that two members wrote concurrently.

use alloc::vec::Vec;
use core::time::Duration;

use super::{
    Notified,
    hashes::{has, sorted},
    notified::{
        ANCESTORS_MAX, CLOCK_SKEW_MAX, RESOLUTIONS_AGE_MAX, RESOLUTIONS_MAX, is_same, lineage, next,
    },
};

/// An alert's state according to an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AlertState {
    Firing,
    Resolved,
    Unconfirmed,
    Absent,
}

/// Returns whether `later` was written without knowledge of `earlier`, as far as its lineage shows.
pub fn ignores(later: &Notified, earlier: &Notified) -> bool {
    if later.is_never_notified() {
        return !earlier.is_never_notified();
    }
    let Some(times) = later.lineage() else { return false };
    // Two different entries may have the same timestamp.
    let is_same_entry =
        is_same(later.timestamp, earlier.timestamp) && earlier.lineage() == Some(times);
    let is_known = is_same_entry || times.iter().skip(1).any(|at| is_same(*at, earlier.timestamp));
    // A full lineage says nothing about entries older than its last timestamp.
    let is_covered = times.len() <= ANCESTORS_MAX || times.last() < Some(&earlier.timestamp);
    !is_known && is_covered
}

/// Returns whether `later` has no trace of a firing that a successor of `earlier` would still have,
/// as open or as resolved. That shows what [`ignores`] cannot for an entry beyond the lineage, or
/// for one that has the timestamp of an ancestor.
pub fn lacks_recent_alert(later: &Notified, earlier: &Notified) -> bool {
    later.lineage().is_some()
        && !is_same(later.timestamp, earlier.timestamp)
        && later.notes().resolutions.len() < RESOLUTIONS_MAX
        && earlier.firing.iter().any(|&hash| {
            // The time of an expiry is that of the last post, which can be older than the entry.
            earlier.last_fired(hash) > Some(later.timestamp - RESOLUTIONS_AGE_MAX / 2)
                && alert_state(later, hash) == AlertState::Absent
                && later
                    .resolution(hash)
                    .is_none_or(|it| !it.was_delivered && it.at < earlier.timestamp)
        })
}

/// Returns whether `later` resolves an alert that a merge has left unconfirmed in `earlier`, and
/// knows only a version from before that merge. The firing may then have arrived last.
pub fn misses_conflict(later: &Notified, earlier: &Notified) -> bool {
    let (Some([_, ancestors @ ..]), Some([merged_at, ..])) = (later.lineage(), earlier.lineage())
    else {
        return false;
    };
    !is_same(later.timestamp, earlier.timestamp)
        && ancestors.iter().all(|at| at < merged_at)
        && earlier.notes().unconfirmed.iter().any(|hash| has(&later.resolved, *hash))
}

/// Merges two concurrent entries, neither written with knowledge of the other; returns `None` if
/// the result equals `later`. The receiver got both notifications. An entry's timestamp is that of
/// the state it describes, and its notification may have arrived up to `max_delay` later. The order
/// of arrival is certain only if the timestamps are further apart than that plus the clock skew.
pub fn reconciled(later: &Notified, earlier: &Notified, max_delay: Duration) -> Option<Notified> {
    let is_clear = later.timestamp.since(earlier.timestamp) > CLOCK_SKEW_MAX + max_delay;
    // An entry lists only the resolutions of its own notification; one in between may have sent
    // more.
    let before = later.lineage().unwrap_or_default();
    let is_last = !before.iter().skip(1).any(|at| *at > earlier.timestamp);
    let all = later.open().chain(earlier.open()).chain(later.resolved.iter().copied());
    let (mut firing, mut resolved, mut unconfirmed) = (Vec::new(), Vec::new(), Vec::new());
    for hash in sorted(all.collect()) {
        let states = (alert_state(later, hash), alert_state(earlier, hash));
        // One writer only carried the alert over, and the other knows of a resolution.
        let is_outdated = |one: &Notified, other: &Notified| {
            one.fires(hash)
                && one.sent_at(hash) < one.timestamp
                && !other.is_open(hash)
                && !has(&other.resolved, hash)
                && other.resolution(hash).is_some()
        };
        let merged = match states {
            (AlertState::Firing, _) if has_resolved_carried(earlier, later, hash) => {
                AlertState::Absent
            }
            _ if is_outdated(later, earlier) || is_outdated(earlier, later) => {
                AlertState::Unconfirmed
            }
            (AlertState::Firing, AlertState::Resolved)
            | (AlertState::Resolved, AlertState::Firing)
                if !is_clear =>
            {
                AlertState::Unconfirmed
            }
            // An unconfirmed alert may have been sent in the opposite state, which may have arrived
            // last.
            (AlertState::Firing | AlertState::Resolved, AlertState::Unconfirmed)
                if !is_clear && !earlier.is_never_notified() =>
            {
                AlertState::Unconfirmed
            }
            // Both notifications had the alert as firing, whether or not the interrupted one
            // arrived.
            (AlertState::Unconfirmed, AlertState::Firing) if later.is_never_notified() => {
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
    let mut resolutions = later.notes().resolutions.clone();
    resolutions.retain(|it| !has_resolved_carried(earlier, later, it.hash));
    resolutions.extend(earlier.notes().resolutions.iter().filter(|it| {
        !later.is_open(it.hash) && later.resolution(it.hash).is_none()
            || has_resolved_carried(earlier, later, it.hash)
    }));
    if *firing == *later.firing
        && resolutions.len() == later.notes().resolutions.len()
        && *resolved == *later.resolved
        && unconfirmed == later.notes().unconfirmed
    {
        return with_ancestor(later, earlier);
    }

    let kept = firing.iter().chain(&unconfirmed).filter_map(|&hash| {
        Some((hash, later.last_fired(hash).or_else(|| earlier.last_fired(hash))?))
    });
    let kept = sorted(kept.collect());
    let carried = firing.iter().filter_map(|&hash| {
        let sent =
            [later, earlier].into_iter().filter(|it| it.fires(hash)).map(|it| it.sent_at(hash));
        Some((hash, sent.max().filter(|at| *at < later.timestamp)?))
    });
    let carried = carried.collect();
    let mut known = later.known();
    known.extend(earlier.known().into_iter().take(1));
    known.sort_unstable_by(|one, other| other.cmp(one));
    let (mut both, at) = (later.clone(), next(later.timestamp));
    (both.timestamp, both.firing, both.resolved) = (at, firing.into(), resolved.into());
    let notes = both.notes_mut();
    (notes.resolutions, notes.carried) = (sorted(resolutions), carried);
    (notes.unconfirmed, notes.kept, notes.lineage) = (unconfirmed, kept, lineage(at, &known));
    Some(both)
}

/// Returns whether `carrier` only passes an alert on from the notification that `resolver` has
/// followed with a resolution. The order of those two is certain.
fn has_resolved_carried(resolver: &Notified, carrier: &Notified, hash: u64) -> bool {
    let Some([_, previous, ..]) = resolver.lineage() else { return false };
    carrier.fires(hash)
        && has(&resolver.resolved, hash)
        && is_same(*previous, carrier.sent_at(hash))
        && !is_same(*previous, carrier.timestamp)
}

fn alert_state(entry: &Notified, hash: u64) -> AlertState {
    if entry.fires(hash) {
        AlertState::Firing
    } else if has(&entry.resolved, hash) {
        AlertState::Resolved
    } else if entry.is_unconfirmed(hash) {
        AlertState::Unconfirmed
    } else {
        AlertState::Absent
    }
}

/// Returns `later` with `earlier` added to its lineage, if that changes it, so that subsequent
/// entries count as knowing both. Of two such entries with the same timestamp, the one that knows
/// more wins.
fn with_ancestor(later: &Notified, earlier: &Notified) -> Option<Notified> {
    let times = later.lineage()?;
    if times.iter().any(|at| is_same(*at, earlier.timestamp)) {
        return None;
    }
    let (own, known) = times.split_first()?;
    let mut known = known.to_vec();
    known.push(earlier.timestamp);
    known.sort_unstable_by(|one, other| other.cmp(one));
    let mut both = later.clone();
    both.notes_mut().lineage = lineage(*own, &known);
    (both != *later).then_some(both)
}

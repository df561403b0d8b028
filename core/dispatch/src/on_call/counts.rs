//! Starts, stops and moves the counts of escalations.

use alloc::{sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_config::Config;
use campana_model::{
    alert::{
        self,
        firing::{Cause, End, POST_SPREAD, Status, earliest_start},
    },
    nflog::Notified,
    on_call::{OnCallStore, escalation::Count, record::ON_CALL_RETENTION},
};

use crate::{
    notification_log::NotificationLog,
    pipeline::Flush,
    state::{Hold, StateRef},
};

/// Returns the log entries of a group's first receiver `source`, or of the people whom it selects.
pub(crate) fn first_entries<'a>(
    log: &'a NotificationLog,
    config: &Config,
    source: &Arc<str>,
    group_key: &Arc<str>,
) -> Vec<&'a Notified> {
    let mut names = Vec::from([source]);
    if config.extensions().schedules.target(source).is_some() {
        names.extend(log.used_channels(config, source, group_key));
    }
    let receivers = names.into_iter().filter_map(|name| config.receiver(name));
    receivers
        .flat_map(|receiver| receiver.log_keys(group_key.clone()))
        .filter_map(|key| log.get(&key))
        .collect()
}

/// Returns when an alert that fires here has resolved according to `entries`, if that was after its
/// last post.
pub(crate) fn resolved_at(
    now: Timestamp,
    alert: &alert::Entry,
    entries: &[&Notified],
) -> Option<Timestamp> {
    let hash = alert.nflog_hash;
    let resolutions = entries
        .iter()
        .filter(|entry| !entry.fires(hash))
        .filter_map(|entry| entry.resolution(hash));
    let is_later = |at: &Timestamp| alert.alert.updated_at + POST_SPREAD < *at && *at <= now;
    resolutions.map(|resolution| resolution.at).filter(is_later).max()
}

/// Returns whether some log entries show that the whole firing of a stale alert was delivered.
/// Such an alert starts no count.
pub(super) fn is_obsolete(now: Timestamp, alert: &alert::Entry, entries: &[&Notified]) -> bool {
    let hash = alert.nflog_hash;
    let start = earliest_start(&alert.alert);
    alert.is_stale(now)
        && entries.iter().any(|entry| entry.has_delivered_resolution_since(hash, start))
}

/// Ends the count of an alert that fires here, if its [`first_entries`] show that it has resolved.
/// If the count began after that resolution, no peer has ended it.
pub(super) fn end_if_resolved(
    now: Timestamp,
    records: &mut OnCallStore,
    source: &Arc<str>,
    alert: &alert::Entry,
    entries: &[&Notified],
) {
    let Some(at) = resolved_at(now, alert, entries) else { return };
    let hash = alert.nflog_hash;
    let old = records.count(source, hash).unwrap_or_default();
    if old.since.is_some() || old.end.is_none_or(|end| end.at < at) {
        let known = old.end.filter(|end| end.at >= at && end.holds());
        let end = known.or(Some(End::new(at, at, Cause::Resolved)));
        records.write_count(now, source, hash, Count { not_before: at, end, ..Count::default() });
    }
}

/// Returns whether the count of an alert has stopped with an acknowledged firing, whose resolution
/// no receiver has got.
pub(super) fn follows_acknowledged_firing(
    records: &OnCallStore,
    now: Timestamp,
    source: &str,
    alert: &alert::Entry,
) -> bool {
    let count = records.count(source, alert.nflog_hash).unwrap_or_default();
    count.end.is_some_and(|end| {
        end.status == Status::Unsent
            && count.not_before <= end.at
            && records.acknowledgements().last_end(alert.nflog_hash, now) >= Some(end.at)
    })
}

/// Returns whether a peer has stopped a count with the end of an earlier firing, after a flush had
/// found the current one. The new count runs from that flush.
pub(super) fn was_stopped_late(
    records: &OnCallStore,
    flushed_at: Timestamp,
    source: &str,
    alert: &alert::Entry,
) -> bool {
    let count = records.count(source, alert.nflog_hash).unwrap_or_default();
    last_stop(count)
        .is_some_and(|end| (end.at..flushed_at - POST_SPREAD).contains(&alert.alert.starts_at.at))
}

/// Returns the unsent end that has stopped a count, unless the alert was muted since.
fn last_stop(count: Count) -> Option<End> {
    count
        .ended_since
        .and(count.end)
        .filter(|end| end.status == Status::Unsent && count.not_before <= end.at)
}

/// The stored counts of an alert, as one of its first receivers sees them.
#[derive(Default)]
struct StoredCounts {
    /// The count of that receiver.
    own: Count,
    /// When the record of `own` expires.
    expires_at: Timestamp,
    /// Whether a count runs for another receiver.
    has_others: bool,
}

impl StoredCounts {
    #[inline]
    fn find(records: &OnCallStore, source: &Arc<str>, hash: u64) -> Self {
        let mut stored = Self::default();
        for (receiver, count, expires_at) in records.counts(hash) {
            if receiver == source {
                stored.own = count;
                stored.expires_at = expires_at;
            } else {
                stored.has_others |= count.since.is_some();
            }
        }
        stored
    }
}

/// Starts, stops or renews the count of a firing alert. A new count needs a `start`.
pub(super) fn update_count(
    state: &StateRef<'_>,
    records: &mut OnCallStore,
    flush: &Flush<'_>,
    alert: &alert::Entry,
    is_muted: bool,
    start: Option<Timestamp>,
) {
    let now = state.now.wall;
    let source = &flush.route.receiver;
    let mut stored = StoredCounts::find(records, source, alert.nflog_hash);
    if stored.has_others {
        follow_rename(state, records, alert);
        stored = StoredCounts::find(records, source, alert.nflog_hash);
    }
    let old = stored.own;
    let hold = state.hold(alert);
    let new = if is_muted || hold == Some(Hold::Muted) {
        muted_count(state, flush, alert, old, is_muted)
    } else if old.since.is_some() {
        // A running count is written again unchanged, so that its record does not expire.
        (stored.expires_at < now + ON_CALL_RETENTION / 2).then_some(old)
    } else if hold.is_none() {
        start.and_then(|start| started_count(state, source, alert, old, start))
    } else {
        None
    };
    if let Some(count) = new {
        records.write_count(now, source, alert.nflog_hash, count);
    }
}

/// Returns the new count of an alert that `is_muted` now, or else was muted when the process
/// stopped. Returns `None` if the count stays as it is.
fn muted_count(
    state: &StateRef<'_>,
    flush: &Flush<'_>,
    alert: &alert::Entry,
    old: Count,
    is_muted: bool,
) -> Option<Count> {
    let config = state.config;
    // Another route may notify the same receiver while a time interval mutes this one.
    let is_active_elsewhere = flush.muted_by.as_ref().is_some_and(|names| !names.is_empty())
        && alert.routes.iter().map(|id| config.tree.route(*id)).any(|route| {
            route.receiver == flush.route.receiver && config.muted_by(route, flush.tick).is_empty()
        });
    let muted_at = if is_muted { state.now.wall } else { state.downtime.period().start };
    let stops = match old.since {
        Some(since) => is_muted || since < muted_at,
        // A count that has ended must not start again from a flush during the mute.
        None => is_muted && last_stop(old).is_some(),
    };
    (stops && !is_active_elsewhere).then(|| old.muted(muted_at))
}

/// Returns a count that runs from `start`, unless the alert's firing is over or stale.
fn started_count(
    state: &StateRef<'_>,
    source: &Arc<str>,
    alert: &alert::Entry,
    old: Count,
    start: Timestamp,
) -> Option<Count> {
    // A person's first notification needs the count, and is due even for a stale alert.
    let is_current = !alert.is_stale(state.now.wall)
        || state.config.extensions().schedules.target(source).is_some();
    if has_ended_at_peer(alert, old) || !is_current {
        return None;
    }
    let earlier = End::before(&alert.alert, state.downtime.resumed_at());
    let not_before = old.not_before.max(earlier.map_or(Timestamp::EPOCH, |end| end.at));
    Some(Count { not_before, ..old }.started(start))
}

/// Returns whether a count shows that a peer has seen the current firing of an alert end. If that
/// end is an expiry, the peer may have missed a post.
pub(super) fn has_ended_at_peer(alert: &alert::Entry, count: Count) -> bool {
    count.end.is_some_and(|end| {
        let is_certain = end.cause != Cause::Expired
            || alert.restored.is_unconfirmed
            || alert.alert.ends_at.at <= end.at;
        end.holds() && is_certain && alert.alert.updated_at < end.at
    })
}

/// Moves the running counts of receivers that no longer exist to the alert's current receivers.
#[cold]
fn follow_rename(state: &StateRef<'_>, records: &mut OnCallStore, alert: &alert::Entry) {
    let now = state.now.wall;
    let config = state.config;
    let hash = alert.nflog_hash;
    let orphans: Vec<_> = records
        .counts(hash)
        .filter(|(receiver, count, _)| count.since.is_some() && config.receiver(receiver).is_none())
        .map(|(receiver, count, _)| (receiver.clone(), count))
        .collect();
    let earliest = orphans.iter().map(|(_, count)| *count).min_by_key(|count| count.since);
    let Some(earliest) = earliest else { return };
    for source in alert.routes.iter().map(|id| &config.tree.route(*id).receiver) {
        if config.extensions().escalates(source)
            && records.count(source, hash).is_none_or(|count| count.since.is_none())
        {
            records.write_count(now, source, hash, earliest);
        }
    }
    for (receiver, count) in &orphans {
        records.write_count(now, receiver, hash, count.muted(now));
    }
}

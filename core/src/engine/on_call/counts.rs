//! Starts, stops, moves and shares the counts of escalations.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::time::Duration;

use crate::{
    alert::{
        self,
        firing::{Cause, End, POST_SPREAD, Status, earliest_start},
    },
    config::Config,
    engine::{
        notification_log::NotificationLog,
        pipeline::Flush,
        state::{Hold, StateRef},
    },
    nflog::Notified,
    on_call::{
        Escalation, OnCallStore,
        escalation::{Count, GroupStart, MovedStart},
        record::ON_CALL_RETENTION,
    },
    time::Timestamp,
};

/// Returns the log entries of a group's first receiver `source`, or of the people whom it selects.
pub(in crate::engine) fn first_entries<'a>(
    log: &'a NotificationLog,
    config: &Config,
    source: &Arc<str>,
    group_key: &Arc<str>,
) -> Vec<&'a Notified> {
    let mut names = Vec::from([source]);
    if config.extensions().schedules.target(source).is_some() {
        names.extend(log.used_channels(config, source, group_key));
    }
    let receivers = names.into_iter().filter_map(|it| config.receiver(it));
    receivers.flat_map(|it| it.log_keys(group_key.clone())).filter_map(|it| log.get(&it)).collect()
}

/// Returns when an alert that fires here has resolved since its last post, by some log entries.
pub(in crate::engine) fn resolved_at(
    now: Timestamp,
    alert: &alert::Entry,
    entries: &[&Notified],
) -> Option<Timestamp> {
    let hash = alert.nflog_hash;
    let resolutions =
        entries.iter().filter(|it| !it.fires(hash)).filter_map(|it| it.resolution(hash));
    let is_later = |at: &Timestamp| alert.alert.updated_at + POST_SPREAD < *at && *at <= now;
    resolutions.map(|it| it.at).filter(is_later).max()
}

/// Returns whether some log entries show that the whole firing of a stale alert was delivered.
/// Such an alert starts no count.
pub(super) fn is_obsolete(now: Timestamp, alert: &alert::Entry, entries: &[&Notified]) -> bool {
    let (hash, start) = (alert.nflog_hash, earliest_start(&alert.alert));
    alert.is_stale(now) && entries.iter().any(|it| it.has_delivered_resolution_since(hash, start))
}

/// Ends the count of an alert that fires here, if its [`first_entries`] show that it has resolved.
/// The peers have not ended a count that began after that.
pub(super) fn end_if_resolved(
    now: Timestamp,
    records: &mut OnCallStore,
    source: &Arc<str>,
    alert: &alert::Entry,
    entries: &[&Notified],
) {
    let (hash, Some(at)) = (alert.nflog_hash, resolved_at(now, alert, entries)) else { return };
    let old = records.count(source, hash).unwrap_or_default();
    if old.since.is_some() || old.end.is_none_or(|it| it.at < at) {
        let end = old.end.filter(|it| it.at >= at && it.holds()).or(Some(End::new(
            at,
            at,
            Cause::Resolved,
        )));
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
        .is_some_and(|it| (it.at..flushed_at - POST_SPREAD).contains(&alert.alert.starts_at.at))
}

/// Returns the unsent end that has stopped a count, unless the alert was muted since.
fn last_stop(count: Count) -> Option<End> {
    count
        .ended_since
        .and(count.end)
        .filter(|it| it.status == Status::Unsent && count.not_before <= it.at)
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
    let (now, source) = (state.now.wall, &flush.route.receiver);
    let find = |records: &OnCallStore| {
        let (mut own, mut has_others) = <((Count, Timestamp), bool)>::default();
        for (receiver, count, expires_at) in records.counts(alert.nflog_hash) {
            if receiver == source {
                own = (count, expires_at);
            } else {
                has_others |= count.since.is_some();
            }
        }
        (own, has_others)
    };
    let (mut stored, has_others) = find(records);
    if has_others {
        follow_rename(state, records, alert);
        stored = find(records).0;
    }
    let (old, expires_at) = stored;
    let hold = state.hold(alert);
    let new = if is_muted || hold == Some(Hold::Muted) {
        // Another route may notify the same receiver while a time interval mutes this one.
        let is_active_elsewhere = flush.muted_by.as_ref().is_some_and(|it| !it.is_empty())
            && alert.routes.iter().map(|it| state.config.tree.route(*it)).any(|route| {
                route.receiver == *source && state.config.muted_by(route, flush.tick).is_empty()
            });
        let muted_at = if is_muted { now } else { state.downtime.period().start };
        // A count that has ended must not start again from a flush during the mute.
        let stops =
            old.since.map_or(is_muted && last_stop(old).is_some(), |at| is_muted || at < muted_at);
        (stops && !is_active_elsewhere).then(|| old.muted(muted_at))
    } else if old.since.is_some() {
        (expires_at < now + ON_CALL_RETENTION / 2).then_some(old)
    } else {
        // A peer has seen this firing end. If it saw an expiry, it may have missed a post.
        let is_over = old.end.is_some_and(|it| {
            let is_certain = it.cause != Cause::Expired
                || alert.restored.is_unconfirmed
                || alert.alert.ends_at.at <= it.at;
            it.holds() && is_certain && alert.alert.updated_at < it.at
        });
        // A person's first notification needs the count, and is due even for a stale alert.
        let is_current =
            !alert.is_stale(now) || state.config.extensions().schedules.target(source).is_some();
        start.filter(|_| hold.is_none() && is_current && !is_over).map(|start| {
            let earlier = End::before(&alert.alert, state.downtime.resumed_at());
            let not_before = old.not_before.max(earlier.map_or(Timestamp::EPOCH, |it| it.at));
            Count { not_before, ..old }.started(start)
        })
    };
    if let Some(count) = new {
        records.write_count(now, source, alert.nflog_hash, count);
    }
}

/// Moves the running counts of receivers that no longer exist to the alert's current receivers.
#[cold]
fn follow_rename(state: &StateRef<'_>, records: &mut OnCallStore, alert: &alert::Entry) {
    let (now, config, hash) = (state.now.wall, state.config, alert.nflog_hash);
    let orphans =
        records.counts(hash).filter(|it| it.1.since.is_some() && config.receiver(it.0).is_none());
    let orphans: Vec<_> = orphans.map(|it| (it.0.clone(), it.1)).collect();
    let Some(earliest) = orphans.iter().map(|it| it.1).min_by_key(|it| it.since) else { return };
    for source in alert.routes.iter().map(|it| &config.tree.route(*it).receiver) {
        if config.extensions().escalates(source)
            && records.count(source, hash).is_none_or(|it| it.since.is_none())
        {
            records.write_count(now, source, hash, earliest);
        }
    }
    orphans.iter().for_each(|(name, it)| records.write_count(now, name, hash, it.muted(now)));
}

/// The count of an alert that nobody has reacted to.
struct Unattended {
    hash: u64,
    count: Count,
    /// Its own start, and the lead that it has got since.
    own: Timestamp,
    lead: Duration,
    fires: bool,
}

impl Unattended {
    /// Returns the furthest of its own and its inherited manual escalations.
    fn moved(&self) -> Option<MovedStart> {
        let own = MovedStart { to: self.count.group_start(self.own) - self.lead, alert: self.hash };
        (!self.lead.is_zero())
            .then_some(own)
            .into_iter()
            .chain(self.count.inherited(self.own))
            .min()
    }

    /// Returns its count after it has taken over that of its group, if that is further.
    fn take_over(&self, since: Timestamp, moved: Option<MovedStart>) -> Option<Count> {
        let Self { count, own, lead, .. } = *self;
        // Its lead was measured from its old start, and must not come on top of the group's.
        let since = count.group_start(own).min(since + lead);
        let moved = moved.filter(|new| self.moved().is_none_or(|old| new.to < old.to));
        (since < count.group_start(own) || moved.is_some()).then(|| {
            let moved = moved.or(count.inherited(own));
            // It must win a merge with the version that it replaces.
            let own = count.group.map_or(own, |it| it.own.max(own));
            Count { group: Some(GroupStart { since, own, moved }), ..count }
        })
    }
}

/// Gives the unattended alerts of a group the earliest start and the furthest manual escalation
/// among those that match the same escalations with `per: group`. An alert that has ended since the
/// last flush still passes them on.
pub(super) fn share_in_group(state: &StateRef<'_>, records: &mut OnCallStore, flush: &Flush<'_>) {
    let (now, source) = (state.now.wall, &flush.route.receiver);
    let (schedule, steps) =
        (state.config.step_schedule(records, now), &state.config.extensions().steps);
    // The escalations of a receiver are in one list, so their addresses have the order of the file.
    let mut sets = BTreeMap::<Vec<*const Escalation>, Vec<Unattended>>::new();
    for entry in flush.alerts.iter().map(|id| state.alert(*id)) {
        let (alert, hash) = (&entry.alert, entry.nflog_hash);
        let Some(count) = records.count(source, hash) else { continue };
        let (since, ended_at) = match (count.since, count.ended_since.zip(count.end)) {
            (Some(since), _) => (since, alert.is_resolved(now).then_some(alert.ends_at.at)),
            (None, Some((since, end))) if alert.is_resolved(now) => (since, Some(end.at)),
            (None, _) => continue,
        };
        let own = schedule.start(hash, since);
        let is_unattended = ended_at.map_or(own <= now, |at| {
            own < at && flush.tick <= at + flush.route.group_interval + POST_SPREAD
        });
        let shared = steps.matching(source, &alert.labels).filter(|it| it.is_per_group);
        let matches = Vec::from_iter(shared.map(core::ptr::from_ref));
        if is_unattended && !matches.is_empty() {
            let lead = records.manual_escalations().lead(hash, count, own..=Timestamp::MAX);
            let fires = ended_at.is_none();
            sets.entry(matches).or_default().push(Unattended { hash, count, own, lead, fires });
        }
    }
    for set in sets.into_values() {
        let since = set.iter().map(|it| it.count.group_start(it.own)).fold(now, Ord::min);
        let moved = set.iter().filter_map(Unattended::moved).min();
        for it in set.iter().filter(|it| it.fires) {
            if let Some(count) = it.take_over(since, moved) {
                records.write_count(now, source, it.hash, count);
            }
        }
    }
}

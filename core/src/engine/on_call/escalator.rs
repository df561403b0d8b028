//! The escalator: keeps the counts of escalations, and selects the alerts for the receivers of
//! their steps.
//!
//! A step's receiver is one more receiver of the alert's group, with its own log entries under the
//! group's key. So a step is muted, deduplicated, retried, repeated and resolved like any other
//! notification. A group's flush includes these receivers; between flushes, a timer wakes the
//! group for its next step.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use crate::{
    alert::{
        self,
        firing::{Cause, End, POST_SPREAD},
    },
    config::{Config, Receiver},
    engine::{
        context::Context,
        dispatcher,
        pipeline::Flush,
        state::{Hold, StateRef},
    },
    id::{AlertId, GroupId},
    label::Labels,
    nflog::{Key, Notified, hashes::has},
    on_call::{
        OnCallStore,
        escalation::{self, Count},
        record::ON_CALL_RETENTION,
    },
    time::{Deadline, Instant, Reason, Timestamp, earliest},
    timer::Timers,
};

/// How long changes from peers are collected before all escalations are checked for moved steps.
const ESCALATION_RECHECK: Duration = Duration::from_secs(1);

/// The timers of the groups that have steps ahead.
#[derive(Debug, Default)]
pub(super) struct Escalator {
    timers: Timers<GroupId>,
    /// When all groups are to be checked, because steps may have moved.
    recheck_at: Option<Instant>,
}

/// Why a group's escalations are evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Occasion {
    /// The group flushes.
    Flush,
    /// A step may be due between two flushes.
    Timer,
}

/// The alerts of a group, ascending, for one receiver.
pub(in crate::engine) type Selection<'c> = (&'c Receiver, Vec<AlertId>);

impl Escalator {
    pub(super) fn deadline(&self) -> Option<Deadline> {
        let at = earliest(self.timers.next_at(), self.recheck_at)?;
        Some(Deadline { at, reason: Reason::Group })
    }

    /// Checks all groups at the next timeout.
    pub(super) fn recheck(&mut self, now: Instant, config: &Config) {
        if !config.extensions().escalations.is_empty() {
            self.recheck_at = Some(now);
        }
    }

    /// Takes the next group that may have a step due.
    pub(super) fn pop_due(&mut self, state: &StateRef<'_>) -> Option<GroupId> {
        let now = state.now.instant;
        // The start delay applies to steps as it does to flushes.
        if now < state.groups.start_at() {
            *self = Self { recheck_at: Some(state.groups.start_at()), ..Self::default() };
            return None;
        }
        let escalates = |id: &GroupId| {
            state.groups.get(*id).is_some_and(|group| {
                let receiver = &state.config.tree.route(group.route).receiver;
                state.config.extensions().escalates(receiver)
            })
        };
        if self.recheck_at.take_if(|at| *at <= now).is_some() {
            let groups = state.groups.iter().map(|(id, _)| id);
            groups.filter(escalates).for_each(|id| self.timers.set(id, now));
        }
        // A reload may have removed a group, or given its ID to another.
        core::iter::from_fn(|| self.timers.pop_due(now)).map(|(_, id)| id).find(escalates)
    }

    /// Updates the counts of a group whose alerts have passed the muting stages, and sets its
    /// timer. Returns the receivers to submit to besides the route's own: at a flush those of all
    /// steps, and at a timer those that a step is overdue for.
    pub(super) fn evaluate<'c>(
        &mut self,
        cx: &mut Context<'_>,
        config: &'c Config,
        (id, flush): (GroupId, &Flush<'_>),
        occasion: Occasion,
    ) -> Vec<Selection<'c>> {
        let state = &cx.state;
        let (now, source) = (state.now, &flush.route.receiver);
        let Some(group_key) = state.groups.get(id).map(|it| it.key.clone()) else {
            return Vec::new();
        };
        let (mut next, mut overdue) = (None, Vec::new());
        let keys = config
            .receiver(source)
            .filter(|_| cx.has_peers())
            .map(|it| it.log_keys(group_key.clone()));
        let entries: Vec<_> = keys.into_iter().flatten().filter_map(|it| cx.log.get(&it)).collect();
        for &member in state.members(id) {
            let alert = state.alert(member);
            if alert.alert.is_resolved(now.wall)
                || cx.schedule().configured(source, &alert.alert).next().is_none()
            {
                continue;
            }
            let is_muted = flush.alerts.binary_search(&member).is_err();
            end_if_resolved(now.wall, cx.records, source, alert, &entries);
            update_count(state, cx.records, flush, alert, is_muted, occasion);
            if is_muted {
                continue;
            }
            for step in cx.schedule().steps(source, alert.nflog_hash, &alert.alert) {
                let is_missing = |key: Key| {
                    !escalation::is_delivered(cx.log.get(&key), alert.nflog_hash, step.due_at)
                };
                if step.due_at > now.wall {
                    next = earliest(next, Some(step.due_at));
                } else if occasion == Occasion::Timer
                    && !overdue.contains(&step.receiver)
                    && config
                        .receiver(&step.receiver)
                        .is_some_and(|it| it.log_keys(group_key.clone()).any(is_missing))
                {
                    overdue.push(step.receiver);
                }
            }
        }
        // The steps of alerts from consecutive posts fall due moments apart, and are sent together.
        let pause = if overdue.is_empty() { Duration::ZERO } else { state.groups.pause(id) };
        match next {
            Some(at) => self.timers.set(id, now.instant + at.since(now.wall).max(pause)),
            None => drop(self.timers.clear(id)),
        }
        let names = match occasion {
            Occasion::Flush => config.extensions().step_receivers(source),
            Occasion::Timer => &overdue,
        };
        let receivers = names.iter().filter_map(|name| config.receiver(name));
        receivers.map(|it| (it, select(cx, id, it, flush.tick))).collect()
    }

    /// Restarts the counts of the alerts that a mute covered until `at`. A flush notices only the
    /// mutes that it falls into.
    pub(super) fn on_unmuted(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        at: Timestamp,
        was_muted: impl Fn(&Labels) -> bool,
    ) {
        let (now, config) = (state.now, state.config);
        for (id, group) in state.groups.iter() {
            let source = &config.tree.route(group.route).receiver;
            if !config.extensions().escalates(source) {
                continue;
            }
            let members = group.members.iter().map(|id| state.alert(*id));
            for alert in
                members.filter(|it| !it.alert.is_resolved(now.wall) && was_muted(&it.alert.labels))
            {
                let old = records.count(source, alert.nflog_hash);
                if let Some(old) = old.filter(|it| it.since.unwrap_or(it.not_before) < at) {
                    // If the alert may have ended, its next flush decides whether a count starts.
                    let is_current = old.since.is_some()
                        || !alert.restored.is_unconfirmed
                            && old.end.is_none_or(|it| it.at < old.not_before);
                    let count = if is_current { old.muted(at).started(at) } else { old.muted(at) };
                    records.write_count(now.wall, source, alert.nflog_hash, count);
                    self.timers.set(id, now.instant);
                }
            }
        }
    }

    /// Checks the groups of an alert that fires again: its steps have no timer if one found it
    /// resolved.
    pub(super) fn on_refired(&mut self, state: &mut StateRef<'_>, id: AlertId) {
        let (now, config) = (state.now, state.config);
        let alert = state.alerts.get(id).expect("it was just posted");
        for route in alert.routes.iter().map(|it| config.tree.route(*it)) {
            if config.extensions().escalates(&route.receiver)
                && let Some(group) = state.groups.find(route, &alert.alert.labels)
            {
                let turn = state.groups.pace(group, now.instant);
                self.timers.set(group, self.timers.get(group).map_or(turn, |at| at.min(turn)));
            }
        }
    }

    /// Checks all groups within a second, so that a burst of changes costs one check.
    pub(super) fn recheck_soon(&mut self, now: Instant) {
        self.recheck_at = earliest(self.recheck_at, Some(now + ESCALATION_RECHECK));
    }
}

/// Ends the count of an alert that fires here, if the log `entries` of its first receiver show that
/// it has resolved since its last post. The peers have not ended a count that began after that.
fn end_if_resolved(
    now: Timestamp,
    records: &mut OnCallStore,
    source: &Arc<str>,
    alert: &alert::Entry,
    entries: &[&Notified],
) {
    let hash = alert.nflog_hash;
    let resolutions =
        entries.iter().filter(|it| !it.fires(hash)).filter_map(|it| it.resolution(hash));
    let is_later = |at: &Timestamp| alert.alert.updated_at + POST_SPREAD < *at && *at <= now;
    let Some(at) = resolutions.map(|it| it.at).filter(is_later).max() else { return };
    let old = records.count(source, hash).unwrap_or_default();
    if old.since.is_some() || old.end.is_none_or(|it| it.at < at) {
        let end = old.end.filter(|it| it.at >= at && it.holds()).or(Some(End::new(
            at,
            at,
            Cause::Resolved,
        )));
        records.write_count(
            now,
            source,
            hash,
            Count { not_before: at, since: None, end, ended_since: None },
        );
    }
}

/// Starts, stops or renews the count of a firing alert.
fn update_count(
    state: &StateRef<'_>,
    records: &mut OnCallStore,
    flush: &Flush<'_>,
    alert: &alert::Entry,
    is_muted: bool,
    occasion: Occasion,
) {
    let (now, source) = (state.now.wall, &flush.route.receiver);
    let stored = records.counts(alert.nflog_hash).find(|it| it.0 == source);
    let (old, expires_at) = stored.map(|it| (it.1, it.2)).unwrap_or_default();
    let hold = state.hold(alert);
    let new = if is_muted || hold == Some(Hold::Muted) {
        // Another route may notify the same receiver while a time interval mutes this one.
        let is_active_elsewhere = flush.muted_by.as_ref().is_some_and(|it| !it.is_empty())
            && alert.routes.iter().map(|it| state.config.tree.route(*it)).any(|route| {
                route.receiver == *source && state.config.muted_by(route, flush.tick).is_empty()
            });
        let muted_at = if is_muted { now } else { state.downtime.period().start };
        let stops = old.since.is_some_and(|at| is_muted || at < muted_at);
        (stops && !is_active_elsewhere).then(|| old.muted(muted_at))
    } else if old.since.is_some() {
        (expires_at < now + ON_CALL_RETENTION / 2).then_some(old)
    } else {
        // A peer has seen this firing end. If it saw an expiry, it may have missed a post.
        let is_over = old.end.is_some_and(|it| {
            let is_certain = it.cause != Cause::Expired || alert.restored.is_unconfirmed;
            it.holds() && is_certain && alert.alert.updated_at < it.at
        });
        // Only a flush makes a notification due.
        let starts =
            occasion == Occasion::Flush && hold.is_none() && !alert.is_stale(now) && !is_over;
        starts.then(|| {
            let earlier = End::before(&alert.alert, state.downtime.resumed_at());
            let not_before = old.not_before.max(earlier.map_or(Timestamp::EPOCH, |it| it.at));
            Count { not_before, ..old }.started(flush.tick)
        })
    };
    if let Some(count) = new {
        records.write_count(now, source, alert.nflog_hash, count);
    }
}

/// Returns the unmuted alerts of a group for one of its receivers. The receiver of a step gets
/// those that a step is due for, and those that one of its integrations has or is due to get.
pub(in crate::engine) fn select(
    cx: &mut Context<'_>,
    id: GroupId,
    receiver: &Receiver,
    tick: Timestamp,
) -> Vec<AlertId> {
    let (now, config, schedule) = (cx.state.now.wall, cx.state.config, cx.schedule());
    let Some(group) = cx.state.groups.get(id) else { return Vec::new() };
    let (route, group_key) = (config.tree.route(group.route), group.key.clone());
    let logged: Vec<_> = receiver
        .log_keys(group_key.clone())
        .map(|it| (cx.log.get(&it), cx.log.owed(&it)))
        .collect();
    let is_selected = |id: &AlertId| {
        let alert::Entry { alert, nflog_hash: hash, .. } = cx.state.alert(*id);
        logged
            .iter()
            .any(|(entry, owed)| entry.is_some_and(|it| it.awaits(*hash)) || has(owed, *hash))
            || !alert.is_resolved(now)
                && schedule
                    .last_due(&schedule.steps(&route.receiver, *hash, alert), &receiver.name)
                    .is_some()
    };
    let mut alerts = group.members.to_vec();
    if receiver.name != route.receiver {
        alerts.retain(is_selected);
    }
    dispatcher::mute(&mut cx.state, cx.log, (&group_key, Some(receiver)), route, tick, alerts)
        .alerts
}

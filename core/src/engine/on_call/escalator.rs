//! The escalator: keeps the counts of escalations, and selects the alerts for the receivers of
//! their steps.
//!
//! A step's receiver is one more receiver of the alert's group, with its own log entries under the
//! group's key. So a step is muted, deduplicated, retried, repeated and resolved like any other
//! notification. A group's flush includes these receivers; between flushes, a timer wakes the
//! group for its next step.
//!
//! A step to an `on_call` receiver is also for the channel that it selects now. If the route's own
//! receiver is one, its person gets a step without a delay.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};
use core::{mem::take, time::Duration};

use super::counts::{
    end_if_resolved, first_entries, follows_acknowledged_firing, is_obsolete, share_in_group,
    update_count, was_stopped_late,
};
use crate::{
    alert::{self, firing::POST_SPREAD},
    config::{Config, Receiver},
    engine::{
        context::Context,
        dispatcher,
        notification_log::Cause,
        pipeline::Flush,
        state::{Hold, StateRef},
    },
    id::{AlertId, GroupId},
    nflog::{
        Key, Notified,
        hashes::{has, sorted},
    },
    on_call::{OnCallStore, escalation::is_delivered},
    route::Route,
    time::{Deadline, Instant, Reason, Timestamp, earliest},
    timer::Timers,
};

/// How long changes from peers are collected before escalations are checked for moved steps.
const ESCALATION_RECHECK: Duration = Duration::from_secs(1);

/// The timers of the groups that have steps ahead.
#[derive(Debug, Default)]
pub(super) struct Escalator {
    timers: Timers<GroupId>,
    /// When groups are to be checked, because steps may have moved.
    recheck_at: Option<Instant>,
    rechecked: Rechecked,
}

/// The groups whose steps may have moved.
#[derive(Debug)]
enum Rechecked {
    /// The groups of the alerts with these hashes.
    Alerts(BTreeSet<u64>),
    All,
}

impl Default for Rechecked {
    fn default() -> Self {
        Self::Alerts(BTreeSet::new())
    }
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
        if config.extensions().has_steps() {
            (self.recheck_at, self.rechecked) = (Some(now), Rechecked::All);
        }
    }

    /// Checks the groups of some alerts no later than `at`.
    pub(super) fn recheck_alerts(&mut self, at: Instant, hashes: &[u64]) {
        self.recheck_at = earliest(self.recheck_at, Some(at));
        if let Rechecked::Alerts(moved) = &mut self.rechecked {
            moved.extend(hashes);
        }
    }

    /// Takes the next group that may have a step due.
    pub(super) fn pop_due(&mut self, state: &mut StateRef<'_>) -> Option<GroupId> {
        let now = state.now.instant;
        // The start delay applies to steps as it does to flushes.
        if now < state.groups.start_at() {
            *self = Self {
                recheck_at: Some(state.groups.start_at()),
                rechecked: Rechecked::All,
                ..Self::default()
            };
            return None;
        }
        if self.recheck_at.take_if(|at| *at <= now).is_some() {
            self.wake_rechecked(state);
        }
        // A reload may have removed a group, or given its ID to another.
        let escalates = |id: &GroupId| {
            state.groups.get(*id).is_some_and(|group| {
                let receiver = &state.config.tree.route(group.route).receiver;
                state.config.extensions().escalates(receiver)
            })
        };
        core::iter::from_fn(|| self.timers.pop_due(now)).map(|(_, id)| id).find(escalates)
    }

    /// Makes the timers of the groups due whose steps may have moved.
    fn wake_rechecked(&mut self, state: &mut StateRef<'_>) {
        let (now, config) = (state.now.instant, state.config);
        let escalating = |id| {
            Some(config.tree.route(id)).filter(|it| config.extensions().escalates(&it.receiver))
        };
        let Rechecked::Alerts(moved) = take(&mut self.rechecked) else {
            let groups = state.groups.iter().filter(|(_, it)| escalating(it.route).is_some());
            return groups.for_each(|(id, _)| self.timers.set(id, now));
        };
        let mut groups = BTreeSet::new();
        for (_, alert) in state.alerts.iter().filter(|(_, it)| moved.contains(&it.nflog_hash)) {
            let routes = alert.routes.iter().copied().filter_map(escalating);
            groups.extend(routes.filter_map(|it| state.groups.find(it, &alert.alert.labels)));
        }
        groups.into_iter().for_each(|id| self.timers.set(id, now));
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
        let entries = if cx.has_peers() {
            first_entries(cx.log, config, source, &group_key)
        } else {
            Vec::new()
        };
        let extensions = config.extensions();
        let is_on_call = extensions.schedules.target(source).is_some();
        let flushed =
            state.groups.get(id).filter(|_| cx.has_peers() && state.groups.has_flushed(id));
        let flushed_at = flushed
            .map(|it| now.wall + it.next_flush.since(now.instant) - flush.route.group_interval);
        for &member in state.members(id) {
            let alert = state.alert(member);
            if alert.alert.is_resolved(now.wall)
                || !is_on_call && cx.schedule().configured(source, &alert.alert).next().is_none()
            {
                continue;
            }
            let is_muted = flush.alerts.binary_search(&member).is_err();
            end_if_resolved(now.wall, cx.records, source, alert, &entries);
            // Only a flush makes a notification due. A receiver that is not paged again by a flap
            // has had its own.
            let may_start = occasion == Occasion::Flush
                || !is_on_call
                    && state.groups.has_flushed(id)
                    && follows_acknowledged_firing(cx.records, now.wall, source, alert);
            // After a freeze the tick is old, and the first receiver still needs its time to react.
            let start = may_start.then(|| flush.tick.max(now.wall - POST_SPREAD)).or_else(|| {
                let last =
                    flushed_at.filter(|at| was_stopped_late(cx.records, *at, source, alert))?;
                // A firing can be posted for the first time long after its start.
                let has_it = |key| {
                    cx.log.may_be_firing(&key, alert.nflog_hash)
                        || cx.log.is_pending(&key, alert.nflog_hash)
                };
                let was_found = alert.alert.updated_at <= last
                    || alert.alert.starts_at.at >= state.downtime.resumed_at()
                        && cx.log.alert_keys(config, alert).any(has_it);
                let found_by = alert.alert.starts_at.at + flush.route.group_interval;
                was_found.then(|| last.min(found_by).max(state.downtime.resumed_at()))
            });
            // The peers would adopt its count, and the next firing would escalate early.
            let start = start.filter(|_| !is_obsolete(now.wall, alert, &entries));
            update_count(state, cx.records, flush, alert, is_muted, start);
        }
        if extensions.steps.escalations(source).iter().any(|it| it.is_per_group) {
            share_in_group(state, cx.records, flush);
        }
        for alert in firing(state, flush) {
            for step in cx.schedule().steps(source, alert.nflog_hash, &alert.alert) {
                let is_missing = |key: Key| is_unsent(cx, &key, alert.nflog_hash, step.due_at);
                if step.due_at > now.wall {
                    next = earliest(next, Some(step.due_at));
                } else if occasion == Occasion::Timer
                    && !step.is_first()
                    && !overdue.contains(&step.receiver)
                    && config
                        .receiver(&step.receiver)
                        .is_some_and(|it| it.log_keys(group_key.clone()).any(is_missing))
                {
                    overdue.push(step.receiver);
                }
            }
        }
        let named = match occasion {
            Occasion::Flush => extensions.steps.named(source),
            Occasion::Timer => &overdue,
        };
        let mut channels = Vec::new();
        if !extensions.schedules.is_empty() {
            next = earliest(next, add_channels(cx, (&group_key, flush), occasion, &mut channels));
            channels.retain(|it| !named.contains(it));
        }
        // The steps of alerts from consecutive posts fall due moments apart, and are sent together.
        let pause = if overdue.is_empty() { Duration::ZERO } else { state.groups.pause(id) };
        let next = next.map(|at| now.instant + at.since(now.wall).max(pause));
        // The end of the warm-up flushes a group, but not during its `group_wait`.
        let is_overdue = occasion == Occasion::Timer && overdue.len() + channels.len() > 0;
        let release =
            (is_overdue && !state.groups.has_flushed(id)).then(|| held_until(state, flush));
        match earliest(next, release.flatten()) {
            Some(at) => self.timers.set(id, at),
            None => drop(self.timers.clear(id)),
        }
        if is_on_call
            && occasion == Occasion::Flush
            && let Some(at) = held_until(state, flush)
        {
            cx.state.groups.schedule_flush(id, at);
        }
        let receivers = named.iter().chain(&channels).filter_map(|name| config.receiver(name));
        let mut selections = Vec::new();
        for it in receivers {
            if !cx.is_left_to_twin(id, &it.name) {
                selections.push((it, select(cx, id, it, flush.tick)));
            }
        }
        selections
    }

    /// Restarts the counts of an alert that a mute covered until `at`.
    pub(super) fn on_unmuted(
        &mut self,
        state: &mut StateRef<'_>,
        records: &mut OnCallStore,
        id: AlertId,
        at: Timestamp,
    ) {
        let (now, config) = (state.now, state.config);
        let alert = state.alerts.get(id).expect("the caller has seen it");
        for route in alert.routes.iter().map(|it| config.tree.route(*it)) {
            let source = &route.receiver;
            if config.extensions().escalates(source)
                && !alert.alert.is_resolved(now.wall)
                && let Some(old) = records.count(source, alert.nflog_hash)
                && old.since.unwrap_or(old.not_before) < at
                && let Some(group) = state.groups.find(route, &alert.alert.labels)
            {
                // If the alert may have ended, its next flush decides whether a count starts.
                let is_current = old.since.is_some()
                    || !alert.restored.is_unconfirmed
                        && old.end.is_none_or(|it| it.at < old.not_before);
                // After a freeze, the first receiver still needs its time to react.
                let since = if now.wall.since(at) > POST_SPREAD { now.wall } else { at };
                let count = if is_current { old.muted(at).started(since) } else { old.muted(at) };
                records.write_count(now.wall, source, alert.nflog_hash, count);
                self.timers.set(group, now.instant);
            }
        }
    }

    /// Checks the groups of an alert, except those whose first flush will do so.
    pub(super) fn check_groups(&mut self, state: &mut StateRef<'_>, id: AlertId) {
        let (now, config) = (state.now, state.config);
        let alert = state.alerts.get(id).expect("it was just posted");
        for route in alert.routes.iter().map(|it| config.tree.route(*it)) {
            if config.extensions().escalates(&route.receiver)
                && let Some(group) = state.groups.find(route, &alert.alert.labels)
                && state.groups.has_flushed(group)
            {
                let turn = state.groups.pace(group, now.instant);
                self.timers.set(group, self.timers.get(group).map_or(turn, |at| at.min(turn)));
            }
        }
    }

    /// Checks the groups of an alert within a second, so that a burst of changes costs one search.
    pub(super) fn recheck_soon(&mut self, now: Instant, hash: u64) {
        self.recheck_alerts(now + ESCALATION_RECHECK, &[hash]);
    }
}

/// Returns whether a timer is to submit a step. After a failed receipt that is left to the next
/// flush, or each reload and each later step would ring the phone again.
fn is_unsent(cx: &Context<'_>, key: &Key, hash: u64, due_at: Timestamp) -> bool {
    let was_missed = || {
        has(cx.log.owed(key), hash) && cx.lost_messages(key, hash).any(|(_, it)| it.as_of >= due_at)
    };
    !is_delivered(cx.log.get(key), hash, due_at) && !was_missed()
}

/// Returns the unmuted alerts of a flush that fire.
fn firing<'a>(
    state: &'a StateRef<'_>,
    flush: &'a Flush<'_>,
) -> impl Iterator<Item = &'a alert::Entry> {
    flush
        .alerts
        .iter()
        .map(|id| state.alert(*id))
        .filter(|it| !it.alert.is_resolved(state.now.wall))
}

/// Returns when the warm-up first releases an alert whose count or page it holds.
fn held_until(state: &StateRef<'_>, flush: &Flush<'_>) -> Option<Instant> {
    let ends = firing(state, flush).filter_map(|it| match state.hold(it)? {
        Hold::Muted => Some(state.downtime.awaits_posts_until()),
        Hold::WarmUp => Some(state.downtime.warm_up_ends_for(&it.alert)),
        Hold::Stale => None,
    });
    ends.min()
}

/// Adds the receivers that `on_call` keys select for a group: at a flush the current ones and their
/// predecessors, and at a timer those that a step is overdue for. Returns the next handoff.
fn add_channels(
    cx: &Context<'_>,
    (group_key, flush): (&Arc<str>, &Flush<'_>),
    occasion: Occasion,
    channels: &mut Vec<Arc<str>>,
) -> Option<Timestamp> {
    let (config, schedule, source) = (cx.state.config, cx.schedule(), &flush.route.receiver);
    let (roster, receivers) = (schedule.roster(), schedule.on_call_receivers(source));
    let selected = receivers.iter().flat_map(|it| roster.selected(it, schedule.now));
    let is_overdue = |key: Key| {
        let entry = cx.log.get(&key);
        let recipient =
            schedule.recipient(Some(source), &key.receiver, entry.map(Notified::first_sent_at));
        firing(&cx.state, flush).any(|it| {
            let due = cx.last_due((source, &recipient), it.nflog_hash, &it.alert);
            due.is_some_and(|(at, _)| is_unsent(cx, &key, it.nflog_hash, at))
        })
    };
    match occasion {
        Occasion::Flush => {
            let earlier = cx.log.used_channels(config, source, group_key);
            channels.extend(selected.chain(earlier).filter(|it| *it != source).cloned());
        }
        Occasion::Timer => {
            let all = selected.filter_map(|it| config.receiver(it));
            let overdue = all.filter(|it| it.log_keys(group_key.clone()).any(is_overdue));
            channels.extend(overdue.map(|it| it.name.clone()));
        }
    }
    channels.sort_unstable();
    channels.dedup();
    receivers.iter().filter_map(|it| roster.next_selection(it, schedule.now)).min()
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
    let recipient = schedule.recipient(Some(&route.receiver), &receiver.name, None);
    let is_selected = |id: &AlertId| {
        let alert::Entry { alert, nflog_hash: hash, .. } = cx.state.alert(*id);
        logged
            .iter()
            .any(|(entry, owed)| entry.is_some_and(|it| it.awaits(*hash)) || has(owed, *hash))
            || !alert.is_resolved(now)
                && cx.last_due((&route.receiver, &recipient), *hash, alert).is_some()
    };
    let mut alerts = group.members.to_vec();
    if receiver.name != route.receiver {
        alerts.retain(is_selected);
        if receiver.resolve_muted {
            withdraw_muted(cx, (&group_key, receiver), route, tick, &alerts);
        }
    }
    dispatcher::mute(&mut cx.state, cx.log, (&group_key, Some(receiver)), route, tick, alerts)
        .alerts
}

/// Ends the pending pages of alerts that have resolved while they were suppressed. Only then can
/// `resolve_muted` resolve them for the recipients that have got them.
#[cold]
fn withdraw_muted(
    cx: &mut Context<'_>,
    (group_key, receiver): (&Arc<str>, &Receiver),
    route: &Route,
    tick: Timestamp,
    alerts: &[AlertId],
) {
    let now = cx.state.now.wall;
    let resolved = alerts.iter().copied().filter(|id| cx.state.alert(*id).alert.is_resolved(now));
    let resolved = resolved.collect();
    let marks = cx.state.mute(route, tick, resolved, Vec::new()).marks;
    let muted = marks.iter().filter(|it| it.1 == alert::Mark::Suppressed);
    let hashes = sorted(muted.map(|it| cx.state.alert(it.0).nflog_hash).collect());
    for key in receiver.log_keys(group_key.clone()) {
        cx.log.apply(now, &key, Cause::Withdrawn(&hashes));
    }
}

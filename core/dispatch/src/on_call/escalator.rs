//! The escalator: keeps the counts of escalations, and selects the alerts for the receivers of
//! their steps.
//!
//! A step's receiver is one more receiver of the alert's group, with its own log entries under the
//! group's key. So a step is muted, deduplicated, retried, repeated and resolved like any other
//! notification. A group's flush includes these receivers; between flushes, a timer wakes the
//! group for its next step.
//!
//! A step to an `on_call` receiver is also for the channel that it selects now. If the route's own
//! receiver is one, its person gets a step without a delay. The later entries of a person's contact
//! list are steps too.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};
use core::{mem::take, time::Duration};

use campana_base::{
    id::{AlertId, GroupId},
    time::{Deadline, Instant, Reason, Timestamp, earliest},
    timer::Timers,
};
use campana_config::{Config, Receiver};
use campana_model::{
    alert::{self, firing::POST_SPREAD},
    nflog::{
        Key, Notified,
        hashes::{has, sorted},
    },
    on_call::{OnCallStore, Per, escalation::is_delivered},
    route::Route,
};

use super::{
    contact_lists::start_late_lists,
    counts::{
        end_if_resolved, first_entries, follows_acknowledged_firing, is_obsolete, update_count,
        was_stopped_late,
    },
    hand_pages::copies,
    replacements, time_intervals,
    unattended::share_in_group,
};
use crate::{
    context::Context,
    dispatcher,
    notification_log::Cause,
    pipeline::Flush,
    state::{Hold, StateRef},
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
pub struct Selection<'c> {
    /// The receiver to notify.
    pub receiver: &'c Receiver,
    /// The alerts to send to the receiver, ascending.
    pub alerts: Vec<AlertId>,
}

/// One evaluation of a group's escalations.
struct Evaluation<'a> {
    config: &'a Config,
    group: GroupId,
    group_key: &'a Arc<str>,
    /// The group's flush, or at a timer its preview.
    flush: &'a Flush<'a>,
    occasion: Occasion,
    /// Whether the route's own receiver is an `on_call` receiver.
    is_on_call: bool,
}

/// The steps of a group that need attention, now or later.
#[derive(Default)]
struct Steps {
    /// When the next step falls due.
    next_at: Option<Timestamp>,
    /// At a timer, the receivers of the steps that are due and unsent.
    overdue: Vec<Arc<str>>,
}

impl Escalator {
    pub(super) fn deadline(&self) -> Option<Deadline> {
        let at = earliest(self.timers.next_at(), self.recheck_at)?;
        Some(Deadline { at, reason: Reason::Group })
    }

    /// Checks all groups at the next timeout.
    pub(super) fn recheck(&mut self, now: Instant) {
        self.recheck_at = Some(now);
        self.rechecked = Rechecked::All;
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
        let mut due = core::iter::from_fn(|| self.timers.pop_due(now)).map(|(_, id)| id);
        due.find(|id| escalates(state, *id))
    }

    /// Makes the timers of the groups due whose steps may have moved.
    fn wake_rechecked(&mut self, state: &mut StateRef<'_>) {
        let now = state.now.instant;
        let config = state.config;
        let Rechecked::Alerts(moved) = take(&mut self.rechecked) else {
            for (id, _) in state.groups.iter().filter(|(id, _)| escalates(state, *id)) {
                self.timers.set(id, now);
            }
            return;
        };
        let mut groups = BTreeSet::new();
        for (_, alert) in state.alerts.iter().filter(|(_, alert)| moved.contains(&alert.nflog_hash))
        {
            let routes = alert.routes.iter().map(|route| config.tree.route(*route));
            let routes = routes.filter(|route| config.extensions().escalates(&route.receiver));
            groups.extend(routes.filter_map(|route| state.groups.find(route, &alert.alert.labels)));
        }
        for id in groups {
            self.timers.set(id, now);
        }
    }

    /// Updates the counts of a group whose alerts have passed the muting stages, and sets its
    /// timer. Returns the receivers to submit to besides the route's own: at a flush those of all
    /// steps, and at a timer those that a step is overdue for.
    pub(super) fn evaluate<'c>(
        &mut self,
        cx: &mut Context<'_>,
        config: &'c Config,
        id: GroupId,
        flush: &Flush<'_>,
        occasion: Occasion,
    ) -> Vec<Selection<'c>> {
        let Some(group_key) = &cx.state.groups.get(id).map(|group| group.key.clone()) else {
            return Vec::new();
        };
        let source = &flush.route.receiver;
        let extensions = config.extensions();
        let is_on_call = extensions.schedules.target(source).is_some();
        let evaluation = Evaluation { config, group: id, group_key, flush, occasion, is_on_call };
        for hash in evaluation.update_counts(cx) {
            self.recheck_soon(cx.state.now.instant, hash);
        }

        start_late_lists(cx, group_key, flush);
        let mut steps = evaluation.find_steps(cx);
        let named = match occasion {
            Occasion::Flush => extensions.steps.named(source),
            Occasion::Timer => &steps.overdue,
        };
        let mut channels = Vec::new();
        if !extensions.schedules.is_empty() {
            let next_handoff = add_channels(cx, group_key, flush, occasion, &mut channels);
            steps.next_at = earliest(steps.next_at, next_handoff);
        }
        channels.sort_unstable();
        channels.dedup();
        channels.retain(|channel| !named.contains(channel));

        match evaluation.next_timer(&cx.state, &steps, &channels) {
            Some(at) => self.timers.set(id, at),
            None => drop(self.timers.clear(id)),
        }
        // A person's first notification needs a count, which only a flush after the hold can start.
        if is_on_call
            && occasion == Occasion::Flush
            && let Some(at) = held_until(&cx.state, flush)
        {
            cx.state.groups.schedule_flush(id, at);
        }

        let mut selections = Vec::new();
        for receiver in named.iter().chain(&channels).filter_map(|name| config.receiver(name)) {
            if !cx.is_left_to_twin(id, &receiver.name) {
                let alerts = select(cx, id, receiver, flush.tick);
                selections.push(Selection { receiver, alerts });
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
        let now = state.now;
        let config = state.config;
        let alert = state.alerts.get(id).expect("the caller has seen it");
        for route in alert.routes.iter().map(|route| config.tree.route(*route)) {
            let source = &route.receiver;
            if !config.extensions().escalates(source) || alert.alert.is_resolved(now.wall) {
                continue;
            }
            if let Some(old) = records.count(source, alert.nflog_hash)
                && old.since.unwrap_or(old.not_before) < at
                && let Some(group) = state.groups.find(route, &alert.alert.labels)
            {
                // If the alert may have ended, its next flush decides whether a count starts.
                let may_have_ended = || {
                    alert.restored.is_unconfirmed
                        || old.end.is_some_and(|end| end.at >= old.not_before)
                };
                let is_current = old.since.is_some() || !may_have_ended();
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
        let now = state.now;
        let config = state.config;
        let alert = state.alerts.get(id).expect("it was just posted");
        for route in alert.routes.iter().map(|route| config.tree.route(*route)) {
            if config.extensions().escalates(&route.receiver)
                && let Some(group) = state.groups.find(route, &alert.alert.labels)
                && state.groups.has_flushed(group)
            {
                let paced = state.groups.pace(group, now.instant);
                self.timers.set(group, self.timers.get(group).map_or(paced, |at| at.min(paced)));
            }
        }
    }

    /// Checks the groups of an alert within a second, so that a burst of changes costs one search.
    pub(super) fn recheck_soon(&mut self, now: Instant, hash: u64) {
        self.recheck_alerts(now + ESCALATION_RECHECK, &[hash]);
    }
}

impl Evaluation<'_> {
    /// Starts, stops and shares the counts of the group's firing alerts. Returns the alerts whose
    /// count has passed to another route.
    fn update_counts(&self, cx: &mut Context<'_>) -> Vec<u64> {
        let passed = time_intervals::pass_on_counts(cx, self.group, self.flush.route);
        let state = &cx.state;
        let now = state.now.wall;
        let source = &self.flush.route.receiver;
        let mut entries = Vec::new();
        let mut flushed_at = None;
        // Both serve only to catch up with the ends that peers have seen.
        if cx.has_peers() {
            entries = first_entries(cx.log, self.config, source, self.group_key);
            flushed_at = self.last_flush(state);
        }
        for &member in state.members(self.group) {
            let alert = state.alert(member);
            let has_steps = || {
                self.is_on_call || cx.schedule().configured(source, &alert.alert).next().is_some()
            };
            if alert.alert.is_resolved(now) || !has_steps() {
                continue;
            }
            let is_muted = self.flush.alerts.binary_search(&member).is_err()
                || copies::is_muted(cx, alert.nflog_hash);
            end_if_resolved(now, cx.records, source, alert, &entries);
            let mut start = self.count_start(cx, alert, flushed_at);
            // The peers would adopt the count of a firing that is over, and the next firing would
            // escalate early.
            if start.is_some() && is_obsolete(now, alert, &entries) {
                start = None;
            }
            update_count(state, cx.records, self.flush, alert, is_muted, start);
        }
        let extensions = self.config.extensions();
        let escalations = extensions.steps.escalations(source);
        let has_list = self.is_on_call && extensions.schedules.has_delays();
        if self.occasion == Occasion::Flush
            && (has_list || escalations.iter().any(|escalation| escalation.per != Per::Alert))
        {
            replacements::pass_on(state, cx.records, self.flush);
        }
        if escalations.iter().any(|escalation| escalation.per == Per::Group) {
            share_in_group(state, cx.records, self.flush);
        }
        passed
    }

    /// Returns the time of the group's last tick, if it has flushed.
    fn last_flush(&self, state: &StateRef<'_>) -> Option<Timestamp> {
        let group = state.groups.get(self.group)?;
        if !state.groups.has_flushed(self.group) {
            return None;
        }
        let next_flush = state.now.wall + group.next_flush.since(state.now.instant);
        Some(next_flush - self.flush.route.group_interval)
    }

    /// Returns the start for a new count of an alert, or `None` if none may start now. `flushed_at`
    /// is the group's [last flush](Self::last_flush) in a cluster.
    fn count_start(
        &self,
        cx: &Context<'_>,
        alert: &alert::Entry,
        flushed_at: Option<Timestamp>,
    ) -> Option<Timestamp> {
        let now = cx.state.now.wall;
        let source = &self.flush.route.receiver;
        // A count starts when a notification is due, and only a flush makes one due. The exception
        // is an acknowledged alert that flaps: its receiver has got no resolution and is not paged
        // again, so it already has its notification.
        let is_already_notified = || {
            !self.is_on_call
                && cx.state.groups.has_flushed(self.group)
                && follows_acknowledged_firing(cx.records, now, source, alert)
        };
        if self.occasion == Occasion::Flush || is_already_notified() {
            // After a freeze the tick is old, and the first receiver still needs its time to react.
            return Some(self.flush.tick.max(now - POST_SPREAD));
        }
        let flushed_at = flushed_at?;
        if !was_stopped_late(cx.records, flushed_at, source, alert) {
            return None;
        }
        self.found_at(cx, alert, flushed_at)
    }

    /// Returns by when a flush had found the current firing of an alert, if one has. The group last
    /// flushed at `flushed_at`.
    fn found_at(
        &self,
        cx: &Context<'_>,
        alert: &alert::Entry,
        flushed_at: Timestamp,
    ) -> Option<Timestamp> {
        let starts_at = alert.alert.starts_at.at;
        let resumed_at = cx.state.downtime.resumed_at();
        // A firing can be posted for the first time long after its start. So if its last post came
        // after the flush, only the log can show that a flush has found it.
        let is_logged = |key| {
            cx.log.may_be_firing(&key, alert.nflog_hash)
                || cx.log.backlog(&key).has_page(alert.nflog_hash)
        };
        let was_found = alert.alert.updated_at <= flushed_at
            || (starts_at >= resumed_at && cx.log.alert_keys(self.config, alert).any(is_logged));
        let found_by = starts_at + self.flush.route.group_interval;
        was_found.then(|| flushed_at.min(found_by).max(resumed_at))
    }

    /// Returns the next and the overdue steps of the group's unmuted firing alerts.
    fn find_steps(&self, cx: &Context<'_>) -> Steps {
        let source = &self.flush.route.receiver;
        let mut steps = Steps::default();
        for alert in firing(&cx.state, self.flush) {
            for step in cx.schedule().steps(source, alert.nflog_hash, &alert.alert) {
                if step.due_at > cx.state.now.wall {
                    steps.next_at = earliest(steps.next_at, Some(step.due_at));
                    continue;
                }
                if self.occasion == Occasion::Flush || step.is_first() {
                    continue;
                }
                let is_missing = |key: Key| is_unsent(cx, &key, alert.nflog_hash, step.due_at);
                if !steps.overdue.contains(&step.receiver)
                    && let Some(receiver) = self.config.receiver(&step.receiver)
                    && receiver.log_keys(self.group_key.clone()).any(is_missing)
                {
                    steps.overdue.push(step.receiver);
                }
            }
        }
        steps
    }

    /// Returns when the group is to be evaluated again. `channels` are from [`add_channels`].
    fn next_timer(
        &self,
        state: &StateRef<'_>,
        steps: &Steps,
        channels: &[Arc<str>],
    ) -> Option<Instant> {
        let now = state.now;
        // The steps of alerts from consecutive posts fall due moments apart, and are sent together.
        let pause =
            if steps.overdue.is_empty() { Duration::ZERO } else { state.groups.pause(self.group) };
        let next = steps.next_at.map(|at| now.instant + at.since(now.wall).max(pause));
        let is_overdue =
            self.occasion == Occasion::Timer && (!steps.overdue.is_empty() || !channels.is_empty());
        // The end of the warm-up flushes a group, but not during its `group_wait`. Then the timer
        // has to send the overdue steps that the warm-up holds.
        if is_overdue && !state.groups.has_flushed(self.group) {
            return earliest(next, held_until(state, self.flush));
        }
        next
    }
}

/// Returns whether a group exists, and its receiver has steps.
#[inline]
pub fn escalates(state: &StateRef<'_>, id: GroupId) -> bool {
    let Some(group) = state.groups.get(id) else { return false };
    state.config.extensions().escalates(&state.config.tree.route(group.route).receiver)
}

/// Returns whether a timer is to submit a step. A step whose receipt has failed is left to the next
/// flush; otherwise each reload and each later step would ring the phone again.
fn is_unsent(cx: &Context<'_>, key: &Key, hash: u64, due_at: Timestamp) -> bool {
    let was_missed = || {
        has(cx.log.pending_alerts(key), hash)
            && cx.lost_messages(key, hash).any(|(_, message)| message.as_of >= due_at)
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
        .filter(|entry| !entry.alert.is_resolved(state.now.wall))
}

/// Returns when the warm-up first releases an alert whose count or page it holds.
fn held_until(state: &StateRef<'_>, flush: &Flush<'_>) -> Option<Instant> {
    let ends = firing(state, flush).filter_map(|entry| match state.hold(entry)? {
        Hold::Muted => Some(state.downtime.awaits_posts_until()),
        Hold::WarmUp => Some(state.downtime.warm_up_ends_for(&entry.alert)),
        Hold::Stale => None,
    });
    ends.min()
}

/// Adds the receivers that `on_call` keys select for a group: at a flush the current ones and their
/// predecessors, and at a timer those that a step is overdue for. Returns the next handoff.
fn add_channels(
    cx: &Context<'_>,
    group_key: &Arc<str>,
    flush: &Flush<'_>,
    occasion: Occasion,
    channels: &mut Vec<Arc<str>>,
) -> Option<Timestamp> {
    let config = cx.state.config;
    let schedule = cx.schedule();
    let source = &flush.route.receiver;
    let roster = schedule.roster();
    let receivers = schedule.on_call_receivers(source);
    let selected = receivers.clone().flat_map(|receiver| roster.selected(receiver, schedule.now));
    let is_overdue = |key: Key| {
        let entry = cx.log.get(&key);
        let recipient =
            schedule.recipient(Some(source), &key.receiver, entry.map(Notified::first_sent_at));
        firing(&cx.state, flush).any(|alert| {
            let due = cx.last_due(source, &recipient, alert.nflog_hash, &alert.alert);
            due.is_some_and(|(at, _)| is_unsent(cx, &key, alert.nflog_hash, at))
        })
    };
    match occasion {
        Occasion::Flush => {
            let earlier = cx.log.used_channels(config, source, group_key);
            channels.extend(selected.chain(earlier).filter(|channel| *channel != source).cloned());
        }
        Occasion::Timer => {
            let all = selected.filter_map(|name| config.receiver(name));
            let overdue =
                all.filter(|receiver| receiver.log_keys(group_key.clone()).any(is_overdue));
            channels.extend(overdue.map(|receiver| receiver.name.clone()));
        }
    }
    receivers.filter_map(|receiver| roster.next_selection(receiver, schedule.now)).min()
}

/// Returns the unmuted alerts of a group for one of its receivers. The receiver of a step gets
/// those that a step is due for, and those that one of its integrations has or is due to get.
pub fn select(
    cx: &mut Context<'_>,
    id: GroupId,
    receiver: &Receiver,
    tick: Timestamp,
) -> Vec<AlertId> {
    let now = cx.state.now.wall;
    let config = cx.state.config;
    let schedule = cx.schedule();
    let Some(group) = cx.state.groups.get(id) else { return Vec::new() };
    let route = config.tree.route(group.route);
    let group_key = group.key.clone();
    let logged: Vec<_> = receiver
        .log_keys(group_key.clone())
        .map(|key| (cx.log.get(&key), cx.log.pending_alerts(&key)))
        .collect();
    let recipient = schedule.recipient(Some(&route.receiver), &receiver.name, None);
    let is_selected = |id: &AlertId| {
        let alert::Entry { alert, nflog_hash: hash, .. } = cx.state.alert(*id);
        let has_or_awaits = logged.iter().any(|(entry, pending)| {
            entry.is_some_and(|entry| entry.awaits(*hash)) || has(pending, *hash)
        });
        let is_due = || {
            !alert.is_resolved(now)
                && cx.last_due(&route.receiver, &recipient, *hash, alert).is_some()
        };
        has_or_awaits || is_due()
    };
    let mut alerts = group.members.to_vec();
    if receiver.name != route.receiver {
        alerts.retain(is_selected);
        if receiver.resolve_muted {
            withdraw_muted(cx, &group_key, receiver, route, tick, &alerts);
        }
    }
    dispatcher::mute(&mut cx.state, cx.log, &group_key, Some(receiver), route, tick, alerts).alerts
}

/// Ends the pending pages of alerts that have resolved while they were suppressed. Only then can
/// `resolve_muted` resolve them for the recipients that have got them.
#[cold]
fn withdraw_muted(
    cx: &mut Context<'_>,
    group_key: &Arc<str>,
    receiver: &Receiver,
    route: &Route,
    tick: Timestamp,
    alerts: &[AlertId],
) {
    let now = cx.state.now.wall;
    let resolved = alerts.iter().copied().filter(|id| cx.state.alert(*id).alert.is_resolved(now));
    let resolved = Vec::from_iter(resolved);
    if resolved.is_empty() {
        return;
    }
    let marks = cx.state.mute(route, tick, resolved, Vec::new()).marks;
    let muted = marks.iter().filter(|(_, mark)| *mark == alert::Mark::Suppressed);
    let hashes = sorted(muted.map(|(id, _)| cx.state.alert(*id).nflog_hash).collect());
    for key in receiver.log_keys(group_key.clone()) {
        cx.log.apply(now, &key, Cause::Withdrawn(&hashes));
    }
}

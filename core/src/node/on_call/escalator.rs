//! The escalator: keeps the counts of escalations, and selects the alerts for the receivers of
//! their steps.
//!
//! A step's receiver is one more receiver of the alert's group, with its own log entries under the
//! group's key. So a step is muted, deduplicated, retried, repeated and resolved like any other
//! notification. A group's flush includes these receivers; between flushes, a timer wakes the
//! group for its next step.

use alloc::vec::Vec;
use core::time::Duration;

use crate::{
    alert,
    config::{Config, Receiver},
    id::{AlertId, GroupId},
    label::Labels,
    nflog::{Entry, Key, notified},
    node::{
        dispatcher,
        notification_log::{Change, NotificationLog, has},
        pipeline::Flush,
        state::StateRef,
    },
    on_call::{
        escalation::{self, Count, Schedule},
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
pub(in crate::node) type Selection<'c> = (&'c Receiver, Vec<AlertId>);

pub(in crate::node) fn schedule<'a>(
    config: &'a Config,
    log: &'a NotificationLog,
    now: Timestamp,
) -> Schedule<'a> {
    let (escalations, acknowledgements) =
        (&config.extensions().escalations, log.acknowledgements());
    Schedule { escalations, log: log.entries(), acknowledgements, now }
}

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
        state: &mut StateRef<'_>,
        log: &mut NotificationLog,
        config: &'c Config,
        (id, flush): (GroupId, &Flush<'_>),
        occasion: Occasion,
    ) -> Vec<Selection<'c>> {
        let (now, source) = (state.now, &flush.route.receiver);
        let Some(group_key) = state.groups.get(id).map(|it| it.key.clone()) else {
            return Vec::new();
        };
        let (mut next, mut overdue) = (None, Vec::new());
        for &member in state.members(id) {
            let alert = state.alert(member);
            if schedule(config, log, now.wall).configured(source, &alert.alert).next().is_none() {
                continue;
            }
            let is_muted = flush.alerts.binary_search(&member).is_err();
            update_count(state, log, flush, alert, is_muted, occasion);
            if is_muted || alert.alert.is_resolved(now.wall) {
                continue;
            }
            for step in
                schedule(config, log, now.wall).steps(source, alert.nflog_hash, &alert.alert)
            {
                let is_missing = |key: Key| {
                    !escalation::is_delivered(log.get(&key), alert.nflog_hash, step.due_at)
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
        match next {
            Some(at) => self.timers.set(id, now.instant + at.since(now.wall)),
            None => drop(self.timers.clear(id)),
        }
        let names = match occasion {
            Occasion::Flush => config.extensions().step_receivers(source),
            Occasion::Timer => &overdue,
        };
        let receivers = names.iter().filter_map(|name| config.receiver(name));
        receivers.map(|it| (it, select(state, log, id, it, flush.tick))).collect()
    }

    /// Restarts the counts of the alerts that a mute covered until `at`. A flush notices only the
    /// mutes that it falls into.
    pub(super) fn on_unmuted(
        &mut self,
        state: &StateRef<'_>,
        log: &mut NotificationLog,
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
                let key = Count::key(source, alert.nflog_hash);
                let old = log.get(&key).and_then(|it| Count::of_firing(it, &alert.alert));
                if old.is_some_and(|it| it.since.unwrap_or(it.not_before) < at) {
                    write(log, now.wall, &key, Count { not_before: at, since: Some(at) });
                    self.timers.set(id, now.instant);
                }
            }
        }
    }

    /// Keeps the counts of an alert that fires again before a flush has found it resolved. No
    /// receiver has seen it resolve, and an alert that flaps must still escalate. Its steps have
    /// no timer if one found it resolved, so its groups are checked at once.
    pub(super) fn on_refired(
        &mut self,
        state: &mut StateRef<'_>,
        log: &mut NotificationLog,
        id: AlertId,
    ) {
        let (now, config) = (state.now, state.config);
        let alert = state.alerts.get(id).expect("it was just posted");
        for route in alert.routes.iter().map(|it| config.tree.route(*it)) {
            if alert.groups > 0 && config.extensions().escalates(&route.receiver) {
                let key = Count::key(&route.receiver, alert.nflog_hash);
                let count = log.get(&key).and_then(Count::from_entry);
                if let Some(count) = count.filter(|it| it.since.is_some()) {
                    write(log, now.wall, &key, count);
                    let group = state.groups.find(route, &alert.alert.labels);
                    group.into_iter().for_each(|group| self.timers.set(group, now.instant));
                }
            }
        }
    }

    /// Decides about a peer's count. Returns whether it is to be merged like any other entry.
    pub(super) fn on_peer_count(
        &mut self,
        state: &StateRef<'_>,
        log: &mut NotificationLog,
        key: &Key,
        entry: &Entry,
    ) -> bool {
        let now = state.now;
        let Some(theirs) = Count::from_entry(entry) else { return log.get(key).is_none() };
        let stored = log.get(key).filter(|it| it.expires_at > now.wall);
        let Some((own, own_at)) =
            stored.and_then(|it| Some((Count::from_entry(it)?, it.timestamp)))
        else {
            return true;
        };
        let is_newer = entry.timestamp > own_at;
        if own.adopts(theirs) {
            if own.since.is_some() {
                self.recheck_soon(now.instant);
            }
            if !is_newer {
                write(log, now.wall, key, theirs);
            }
            return is_newer;
        }
        if theirs.adopts(own) && theirs.since.is_some() && entry.timestamp >= own_at {
            // The peer's later start would otherwise win wherever entries are merely passed on.
            log.put(now.wall, key, own.to_entry(now.wall, Some(entry.timestamp)), Change::Shared);
        }
        own.since == theirs.since
    }

    /// Checks all groups within a second, so that a burst of changes costs one check.
    fn recheck_soon(&mut self, now: Instant) {
        self.recheck_at = earliest(self.recheck_at, Some(now + ESCALATION_RECHECK));
    }
}

fn write(log: &mut NotificationLog, now: Timestamp, key: &Key, count: Count) {
    let replaces = log.get(key).map(|it| it.timestamp);
    log.put(now, key, count.to_entry(now, replaces), Change::Shared);
}

/// Starts, stops or renews the count of one alert.
fn update_count(
    state: &StateRef<'_>,
    log: &mut NotificationLog,
    flush: &Flush<'_>,
    alert: &alert::Entry,
    is_muted: bool,
    occasion: Occasion,
) {
    let (now, source) = (state.now.wall, &flush.route.receiver);
    let key = Count::key(source, alert.nflog_hash);
    let entry = log.get(&key);
    let old = entry.and_then(|it| Count::of_firing(it, &alert.alert));
    let running = old.filter(|it| it.since.is_some());
    let is_resolved = alert.alert.is_resolved(now);
    let new = if is_resolved && occasion == Occasion::Timer {
        None
    } else if is_resolved || is_muted {
        // Another route may notify the same receiver while a time interval mutes this one.
        let is_active_elsewhere = !is_resolved
            && flush.muted_by.as_ref().is_some_and(|it| !it.is_empty())
            && alert.routes.iter().map(|it| state.config.tree.route(*it)).any(|route| {
                route.receiver == *source && state.config.muted_by(route, flush.tick).is_empty()
            });
        running.filter(|_| !is_active_elsewhere).map(|_| Count { not_before: now, since: None })
    } else if running.is_some() {
        running.filter(|_| entry.is_some_and(|it| it.expires_at < now + ON_CALL_RETENTION / 2))
    } else {
        // Only a flush makes a notification due.
        let fires_since = alert.alert.starts_at.at.min(alert.alert.updated_at).min(flush.tick);
        let not_before = old.map_or(fires_since, |it| it.not_before.max(fires_since));
        (occasion == Occasion::Flush).then_some(Count { not_before, since: Some(flush.tick) })
    };
    if let Some(count) = new {
        write(log, now, &key, count);
    }
}

/// Returns the unmuted alerts of a group for one of its receivers. The receiver of a step gets
/// those that a step is due for, and those that it already has, so that it can resolve them.
pub(in crate::node) fn select(
    state: &mut StateRef<'_>,
    log: &NotificationLog,
    id: GroupId,
    receiver: &Receiver,
    tick: Timestamp,
) -> Vec<AlertId> {
    let (now, config) = (state.now.wall, state.config);
    let Some(group) = state.groups.get(id) else { return Vec::new() };
    let (route, group_key) = (config.tree.route(group.route), group.key.clone());
    let schedule = schedule(config, log, now);
    let unconfirmed =
        |key: &Key| log.get(key).map(notified::unconfirmed_alerts).unwrap_or_default();
    let keys: Vec<(Vec<u64>, Key)> =
        receiver.log_keys(group_key.clone()).map(|it| (unconfirmed(&it), it)).collect();
    let is_selected = |id: &AlertId| {
        let alert = state.alert(*id);
        let hash = alert.nflog_hash;
        let fires = |key: &Key| log.get(key).is_some_and(|it| has(&it.firing, hash));
        if alert.alert.is_resolved(now) {
            return keys.iter().any(|(unconfirmed, key)| {
                fires(key) || has(unconfirmed, hash) || has(log.owed(key), hash)
            });
        }
        // An alert that some integration lacks would be news to it, and must wait for its step.
        keys.iter().all(|(unconfirmed, key)| fires(key) && !has(unconfirmed, hash))
            || schedule
                .last_due(&schedule.steps(&route.receiver, hash, &alert.alert), &receiver.name)
                .is_some()
    };
    let mut alerts = group.members.to_vec();
    if receiver.name != route.receiver {
        alerts.retain(is_selected);
    }
    dispatcher::mute(state, log, (&group_key, Some(receiver)), route, tick, alerts).alerts
}

//! Restored alerts: after a start or a pause, an alert is unconfirmed until it is posted again.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    id::AlertId,
    map::Map,
    time::{Instant, Now, Timestamp},
};
use campana_config::Config;
use campana_model::{
    alert::{Alert, AtStop, Entry, Mark, firing},
    nflog::{KeyKind, Log},
    route::Route,
};
use campana_storage::persist::{EarlierRuns, RunLength};

use super::{
    Downtime, NewStart, State, StateRef, WakeUp, downtime::Lapsing, group_timer::GroupTimer,
    single_posts::Stage,
};

/// The alerts that were loaded from the last run.
pub struct RestoredAlerts {
    /// The IDs that the alerts have in this run's store.
    pub ids: Vec<AlertId>,
    /// When that run stopped.
    pub stopped_at: Timestamp,
}

/// Why an unmuted alert causes no notification for now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hold {
    /// The warm-up is not over, and at the stop it was inhibited, or it was muted and is stale.
    Muted,
    /// It is past its own end, and nothing was due for it at the stop.
    Stale,
    /// An alert that inhibits it may not have been posted yet.
    WarmUp,
}

impl StateRef<'_> {
    /// Returns why a firing alert that is not pending is held back, if it is.
    #[inline]
    pub(crate) fn hold(&self, entry: &Entry) -> Option<Hold> {
        let awaits_post = || self.now.instant < self.downtime.awaits_posts_until();
        match entry.restored.at_stop {
            AtStop::Inhibited if awaits_post() => Some(Hold::Muted),
            // Other mutes hold no valid alert. They may have ended long before a kill, whose time
            // an idle server does not record.
            at_stop if at_stop != AtStop::Undelivered && entry.is_stale(self.now.wall) => {
                Some(if at_stop.was_muted() && awaits_post() { Hold::Muted } else { Hold::Stale })
            }
            _ => self.awaits_source(&entry.alert).then_some(Hold::WarmUp),
        }
    }

    /// Returns whether the warm-up holds an alert back, because an inhibit rule could mute it.
    #[inline]
    pub(crate) fn awaits_source(&self, alert: &Alert) -> bool {
        self.now.instant < self.downtime.warm_up_ends()
            && self.held_until(alert).is_some_and(|until| self.now.instant < until)
    }

    /// Returns until when the warm-up holds or has held an alert, if it does.
    pub(crate) fn held_until(&self, alert: &Alert) -> Option<Instant> {
        let is_held = alert.starts_at.at < self.downtime.started_at()
            && self.inhibitor.is_target(&alert.labels);
        is_held.then(|| self.downtime.warm_up_ends_for(alert))
    }
}

impl State {
    /// Loads the alerts of the last run, whose newest log entry is from `logged_at`.
    pub fn restore_alerts(
        &mut self,
        now: Timestamp,
        alerts: Vec<Alert>,
        runs: &EarlierRuns,
        logged_at: Timestamp,
    ) -> RestoredAlerts {
        let posted_at = alerts.iter().map(|alert| alert.updated_at).max().unwrap_or_default();
        let restored = self.alerts.restore(alerts, now);
        for &id in &restored {
            self.index_alert(id);
        }
        let graces = self
            .config
            .extensions()
            .heartbeats
            .as_slice()
            .iter()
            .map(|heartbeat| heartbeat.grace());
        let has_rules = !self.config.inhibit_rules.is_empty();
        self.downtime.restore_runs(&runs.lengths, has_rules, graces.max().unwrap_or_default());
        self.downtime.restore_rollbacks(runs.rollbacks.clone());
        // Earlier releases did not record when they stopped running.
        if let Some(last_run) = runs.last {
            Downtime::restore(&mut self.alerts, last_run, &runs.own_ends);
        }
        let stopped_at = runs.last.map_or(logged_at, |run| run.until).max(posted_at).min(now);
        if self.config.extensions().has_later_steps() {
            for (id, entry @ Entry { alert, .. }) in self.alerts.iter() {
                if alert.timeout && !alert.is_resolved(stopped_at) {
                    // The log cannot tell a second post during the hold from a sender that repeats.
                    let was_held = entry.was_held(self.config.resolve_timeout)
                        && entry.restored.stale_at.is_none();
                    let stage = if was_held { Stage::Held } else { Stage::New };
                    self.single_posts.add(now, id, alert.updated_at, stage);
                }
            }
        }
        RestoredAlerts { ids: restored, stopped_at }
    }

    /// Takes the wake-ups for expiring alerts that are due, if any.
    #[inline]
    pub fn wake_up(&mut self, now: Timestamp) -> Option<WakeUp> {
        self.downtime.wake_up(now)
    }

    /// Returns the record of this run's length if it is due to be journaled.
    pub fn pop_run_length(&mut self, now: Instant) -> Option<GroupTimer> {
        self.downtime.pop_run_length(now)
    }

    /// Returns the ends that the last wake-up was for, unless no alert has one of them.
    pub fn lapsing(&mut self, now: Timestamp) -> Option<Lapsing> {
        self.downtime.lapsing(now)
    }

    /// Returns whether an alert has expired since the last call. Most are renewed in time.
    pub fn take_expired(&mut self, now: Timestamp) -> bool {
        self.downtime.take_expired(now)
    }

    /// Begins the downtime: an alert that expires during a shutdown could not be renewed.
    pub const fn stop(&mut self, now: Timestamp) {
        self.downtime.stop(now);
    }

    /// Records that the process runs again, and which alerts were muted or delivered when it
    /// stopped.
    pub fn resume(&mut self, now: Now, stopped_at: Timestamp, log: &Log) {
        self.downtime.resume(now, stopped_at);
        for (id, at_stop) in self.states_at_stop(now.wall, stopped_at, log) {
            let entry = self.alerts.get_mut(id).expect("just listed");
            entry.restored.at_stop = at_stop;
            if at_stop.was_muted() {
                entry.mark = Mark::Suppressed;
            }
        }
    }

    /// Extends the alerts that were firing when the process stopped running. Returns whether any
    /// end changed.
    pub fn extend_restored(&mut self) -> bool {
        let has_extended = self.downtime.extend(&mut self.alerts);
        self.resume_single_posts() || has_extended
    }

    fn states_at_stop(
        &mut self,
        now: Timestamp,
        stopped_at: Timestamp,
        log: &Log,
    ) -> Vec<(AlertId, AtStop)> {
        let config = &self.config;
        let alerts = &self.alerts;
        let scratch = &mut self.scratch.muting;
        let silences = self.silences.table();
        let inhibitor = self.inhibitor.index();
        // After a kill, a silence can be the last sign of life.
        let until = silences
            .iter()
            .map(|silence| silence.updated_at)
            .fold(stopped_at, Timestamp::max)
            .min(now);
        let fires = |entry: &Entry| !entry.alert.is_resolved(stopped_at);
        let stale =
            alerts.iter().filter(|(_, entry)| entry.restored.stale_at.is_some() && fires(entry));
        let earliest = stale.map(|(_, entry)| entry.alert.updated_at).fold(until, Timestamp::min);
        let silences = silences.reaching_back_to(earliest);
        let mut sources =
            inhibitor.query(|id| alerts.get(id).is_some_and(fires), &mut scratch.inhibit);
        let deliveries = deliveries(config, log);
        let mut state = |entry: &Entry| {
            let labels = &entry.alert.labels;
            let mut unmuted_routes = |at| {
                if silences.silences(labels, at, &mut scratch.silences)
                    || config.is_in_maintenance(labels, at)
                {
                    return 0;
                }
                count_unmuted_routes(config, entry, at)
            };
            let routes = unmuted_routes(until);
            // An alert that was stale at the stop may have been held since an earlier start. Its
            // state of that time is not stored, so its last post stands for it. Otherwise a second
            // restart would page for what the first one held.
            let is_stale = entry.is_stale(stopped_at);
            let muted_at_last_post = is_stale && unmuted_routes(entry.alert.updated_at) == 0;
            let inhibited_at_last_post = || {
                let at = entry.alert.updated_at;
                let fired = |source: &Entry| {
                    source.alert.starts_at.at <= at && !source.alert.is_resolved(at)
                };
                let scratch = &mut Default::default();
                let mut sources = inhibitor.query(|id| alerts.get(id).is_some_and(fired), scratch);
                sources.inhibited_by(labels).is_some()
            };
            let was_delivered = || {
                deliveries.get(&entry.nflog_hash).is_some_and(|delivered| {
                    delivered.groups >= routes
                        && firing::started_by(entry, delivered.last_at)
                        && (!muted_at_last_post || delivered.last_at > entry.alert.updated_at)
                })
            };
            // The stop comes first. The last post counts only if nothing was delivered since.
            if sources.inhibited_by(labels).is_some() {
                AtStop::Inhibited
            } else if routes == 0 {
                AtStop::Muted
            } else if was_delivered() {
                AtStop::Delivered
            } else if muted_at_last_post {
                AtStop::Muted
            } else if is_stale && inhibited_at_last_post() {
                AtStop::Inhibited
            } else {
                AtStop::Undelivered
            }
        };
        let mut states = Vec::with_capacity(alerts.len());
        states.extend(alerts.iter().filter(|(_, entry)| fires(entry)).map(|(id, entry)| {
            // A pause keeps the reason for which an alert has been held since the start.
            let before = entry.restored.at_stop;
            let stays =
                before == AtStop::Inhibited || (before.was_muted() && entry.is_stale(stopped_at));
            (id, if stays { before } else { state(entry) })
        }));
        states
    }

    /// Takes the restored alerts that were posted with a new start; `None` if there are none, and
    /// always in a replay.
    #[inline]
    pub fn take_new_starts(&mut self) -> Option<BTreeMap<AlertId, NewStart>> {
        self.downtime.take_new_starts()
    }

    /// Gives an alert its new start. Returns `false` if the alert is gone or has resolved.
    pub fn apply_new_start(&mut self, now: Timestamp, id: AlertId, new: &NewStart) -> bool {
        let Some(entry) = self.alerts.get_mut(id) else { return false };
        if entry.fingerprint != new.fingerprint || entry.alert.is_resolved(now) {
            return false;
        }
        entry.alert.starts_at = new.starts_at;
        true
    }

    /// Prepares the replay of a process that started at this time.
    pub fn begin_replay(
        &mut self,
        started_at: Timestamp,
        warm_up: Duration,
        earlier_runs: Option<Vec<RunLength>>,
    ) {
        self.downtime.begin_replay(started_at, warm_up, earlier_runs);
    }
}

/// Counts the routes of an alert that no time interval mutes `at` a time. Twin routes that select
/// the same person share one log entry, and count once.
fn count_unmuted_routes(config: &Config, entry: &Entry, at: Timestamp) -> usize {
    let routes = entry.routes.iter().map(|route| config.tree.route(*route));
    let unmuted = routes.filter(|route| config.muted_by(route, at).is_empty());
    let is_on_call =
        |route: &Route| config.extensions().schedules.target(&route.receiver).is_some();
    let has_earlier_twin = |index: usize, route: &Route| {
        let mut earlier = unmuted.clone().take(index);
        is_on_call(route) && earlier.any(|other| other.key == route.key && is_on_call(other))
    };
    unmuted.clone().enumerate().filter(|&(index, route)| !has_earlier_twin(index, route)).count()
}

/// The deliveries of one alert as firing.
struct Delivered<'a> {
    groups: usize,
    last_at: Timestamp,
    /// The group key and the person that were counted last. Their channels count as one.
    last_person: Option<(&'a str, &'a Arc<str>)>,
}

/// Returns in how many groups each alert was delivered as firing to the receiver of a route, and
/// when last. The routes may have changed since, so their keys cannot be compared.
fn deliveries<'a>(config: &'a Config, log: &'a Log) -> Map<u64, Delivered<'a>> {
    let steps = config.extensions().escalations.iter().flat_map(|escalation| &escalation.steps);
    let mut step_only_receivers: BTreeSet<&str> = steps.map(|step| &*step.receiver).collect();
    for route in config.tree.iter() {
        step_only_receivers.remove(&*route.receiver);
    }
    let mut found = Map::new();
    let mut previous = None;
    found.reserve(log.len());
    for (key, entry) in log.all() {
        // One integration stands for its receiver: what the others lack is pending.
        let group = (&key.group_key, &key.receiver);
        let is_further_integration = previous.replace(group) == Some(group);
        if is_further_integration
            || key.kind() == KeyKind::Digest
            || step_only_receivers.contains(&*key.receiver)
        {
            continue;
        }
        let owner = config.extensions().schedules.owner(&key.receiver);
        let person = owner.map(|owner| (&*key.group_key, owner));
        for &hash in &*entry.firing {
            let first = || Delivered { groups: 0, last_at: entry.timestamp, last_person: None };
            let delivered = found.get_or_insert_with(hash, first);
            delivered.groups += usize::from(person.is_none() || person != delivered.last_person);
            delivered.last_person = person;
            delivered.last_at = entry.timestamp.max(delivered.last_at);
        }
    }
    found
}

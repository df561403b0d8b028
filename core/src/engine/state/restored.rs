//! Restored alerts: after a start or a pause, an alert is only a memory until it is posted again.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use super::{Downtime, NewStart, State, StateRef};
use crate::{
    alert::{Alert, AtStop, Entry, Mark, firing},
    config::Config,
    digest_key::is_digest,
    engine::notification_log::NotificationLog,
    id::AlertId,
    map::Map,
    persist::{GroupMark, GroupState, LastRun},
    route::Route,
    time::{Instant, Now, Timestamp},
};

/// Why an unmuted alert causes no notification for now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::engine) enum Hold {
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
    pub(in crate::engine) fn hold(&self, entry: &Entry) -> Option<Hold> {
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
    pub(in crate::engine) fn awaits_source(&self, alert: &Alert) -> bool {
        self.now.instant < self.downtime.warm_up_ends()
            && self.held_until(alert).is_some_and(|until| self.now.instant < until)
    }

    /// Returns until when the warm-up holds or has held an alert, if it does.
    pub(in crate::engine) fn held_until(&self, alert: &Alert) -> Option<Instant> {
        let is_held = alert.starts_at.at < self.downtime.started_at()
            && self.inhibitor.is_target(&alert.labels);
        is_held.then(|| self.downtime.warm_up_ends_for(alert))
    }
}

impl State {
    /// Loads the alerts of the last run, whose newest log entry is from `logged_at`. Returns their
    /// IDs, and the time at which that run stopped.
    pub(in crate::engine) fn restore_alerts(
        &mut self,
        now: Timestamp,
        alerts: Vec<Alert>,
        timers: &[(GroupMark, GroupState)],
        logged_at: Timestamp,
    ) -> (Vec<AlertId>, Timestamp) {
        let posted_at = alerts.iter().map(|alert| alert.updated_at).max().unwrap_or_default();
        let restored = self.alerts.restore(alerts, now);
        restored.iter().for_each(|id| self.index_alert(*id));
        let graces = self.config.extensions().heartbeats.as_slice().iter().map(|it| it.grace());
        let has_rules = !self.config.inhibit_rules.is_empty();
        self.downtime.restore_runs(timers, has_rules, graces.max().unwrap_or_default());
        // Earlier releases did not record when they stopped running.
        let last_run = LastRun::find(timers);
        last_run.inspect(|it| Downtime::restore(&mut self.alerts, *it, timers));
        (restored, last_run.map_or(logged_at, |it| it.until).max(posted_at).min(now))
    }

    /// Takes the wake-ups for expiring alerts that are due. Returns `None` without one, else
    /// whether the process was paused.
    #[inline]
    pub(in crate::engine) fn wake_up(&mut self, now: Timestamp) -> Option<bool> {
        self.downtime.wake_up(now)
    }

    /// Returns the record of this run's length if it is due to be journaled.
    pub(in crate::engine) fn pop_run_length(
        &mut self,
        now: Instant,
    ) -> Option<(GroupMark, GroupState)> {
        self.downtime.pop_run_length(now)
    }

    /// Returns whether an alert has expired since the last call. Most are renewed in time.
    pub(in crate::engine) fn take_expired(&mut self, now: Timestamp) -> bool {
        self.downtime.take_expired(now)
    }

    /// Begins the downtime: an alert that expires during a shutdown could not be renewed.
    pub(in crate::engine) const fn stop(&mut self, now: Timestamp) {
        self.downtime.stop(now);
    }

    /// Records that the process runs again, and which alerts were muted or delivered when it
    /// stopped.
    pub(in crate::engine) fn resume(
        &mut self,
        now: Now,
        stopped_at: Timestamp,
        log: &NotificationLog,
    ) {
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
    pub(in crate::engine) fn extend_restored(&mut self) -> bool {
        self.downtime.extend(&mut self.alerts)
    }

    fn states_at_stop(
        &mut self,
        now: Timestamp,
        stopped_at: Timestamp,
        log: &NotificationLog,
    ) -> Vec<(AlertId, AtStop)> {
        let (config, alerts, scratch) = (&self.config, &self.alerts, &mut self.scratch.muting);
        let (silences, inhibitor) = (self.silences.table(), self.inhibitor.index());
        // After a kill, a silence can be the last sign of life.
        let until =
            silences.iter().map(|it| it.updated_at).fold(stopped_at, Timestamp::max).min(now);
        let fires = |entry: &Entry| !entry.alert.is_resolved(stopped_at);
        let stale = alerts.iter().filter(|(_, it)| it.restored.stale_at.is_some() && fires(it));
        let earliest = stale.map(|(_, it)| it.alert.updated_at).fold(until, Timestamp::min);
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
                let routes = entry.routes.iter().map(|it| config.tree.route(*it));
                let unmuted = routes.filter(|it| config.muted_by(it, at).is_empty());
                // Twin routes that select the same person share one log entry.
                let is_on_call =
                    |it: &Route| config.extensions().schedules.target(&it.receiver).is_some();
                let has_twin = |(index, it): &(usize, &Route)| {
                    let mut earlier = unmuted.clone().take(*index);
                    is_on_call(it) && earlier.any(|other| other.key == it.key && is_on_call(other))
                };
                unmuted.clone().enumerate().filter(|it| !has_twin(it)).count()
            };
            let routes = unmuted_routes(until);
            // An alert that has gone stale in the last run keeps its state from the run before,
            // unless it has been delivered since.
            let was_muted =
                entry.is_stale(stopped_at) && unmuted_routes(entry.alert.updated_at) == 0;
            let was_inhibited = || {
                let at = entry.alert.updated_at;
                let fired = |it: &Entry| it.alert.starts_at.at <= at && !it.alert.is_resolved(at);
                let scratch = &mut Default::default();
                let mut sources = inhibitor.query(|id| alerts.get(id).is_some_and(fired), scratch);
                sources.inhibited_by(labels).is_some()
            };
            match deliveries.get(&entry.nflog_hash) {
                _ if sources.inhibited_by(labels).is_some() => AtStop::Inhibited,
                _ if routes == 0 => AtStop::Muted,
                Some(&(count, at))
                    if count >= routes
                        && firing::started_by(entry, at)
                        && (!was_muted || at > entry.alert.updated_at) =>
                {
                    AtStop::Delivered
                }
                _ if was_muted => AtStop::Muted,
                _ if entry.is_stale(stopped_at) && was_inhibited() => AtStop::Inhibited,
                _ => AtStop::Undelivered,
            }
        };
        let mut states = Vec::with_capacity(alerts.len());
        states.extend(alerts.iter().filter(|(_, it)| fires(it)).map(|(id, it)| {
            // A pause keeps the reason for which an alert has been held since the start.
            let before = it.restored.at_stop;
            let stays =
                before == AtStop::Inhibited || before.was_muted() && it.is_stale(stopped_at);
            (id, if stays { before } else { state(it) })
        }));
        states
    }

    #[inline]
    pub(in crate::engine) fn take_new_starts(&mut self) -> Option<BTreeMap<AlertId, NewStart>> {
        self.downtime.take_new_starts()
    }

    /// Gives an alert its new start. Returns `false` if the alert is gone or has resolved.
    pub(in crate::engine) fn apply_new_start(
        &mut self,
        now: Timestamp,
        id: AlertId,
        new: &NewStart,
    ) -> bool {
        let entry = self.alerts.get_mut(id);
        let entry =
            entry.filter(|it| it.fingerprint == new.fingerprint && !it.alert.is_resolved(now));
        entry.map(|it| it.alert.starts_at = new.starts_at).is_some()
    }

    /// Prepares the replay of a process that started at this time.
    pub(in crate::engine) fn begin_replay(&mut self, started_at: Timestamp) {
        self.downtime.begin_replay(started_at);
    }
}

/// Returns in how many groups each alert was delivered as firing to the receiver of a route, and
/// when last. The routes may have changed since, so their keys cannot be compared.
fn deliveries(config: &Config, log: &NotificationLog) -> Map<u64, (usize, Timestamp)> {
    let steps = config.extensions().escalations.iter().flat_map(|it| &it.steps);
    let mut steps: BTreeSet<&str> = steps.map(|it| &*it.receiver).collect();
    config.tree.iter().for_each(|route| _ = steps.remove(&*route.receiver));
    let (mut found, mut last) = (Map::new(), None);
    found.reserve(log.entries().len());
    for (key, entry) in log.entries().all() {
        // One integration stands for its receiver: what the others lack is pending.
        let group = (&key.group_key, &key.receiver);
        if last.replace(group) == Some(group) || is_digest(group.0) || steps.contains(&**group.1) {
            continue;
        }
        for &hash in &*entry.firing {
            let (count, at) = found.get_or_insert_with(hash, || (0, entry.timestamp));
            (*count, *at) = (*count + 1, entry.timestamp.max(*at));
        }
    }
    found
}

//! The operations that a replay needs besides ordinary inputs. History contains the effects of
//! posts, not each post, and the waits for peers and receivers, not their causes.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use super::{
    Input, Node,
    downtime::{RUNNING_MARK, SHUTDOWN_MARK},
    notification_log::NotificationLog,
    observers::name,
    resume::mark,
    tasks::Task,
};
use crate::{
    alert::{Alert, AlertBatch, Mark, Restored},
    api::Call,
    history::{
        detail::{AlertState, Timer},
        script::{Failure, LONG, Restart},
    },
    id::{AlertId, CallId, GroupId},
    map::Map,
    nflog::Log,
    persist::{self, GroupMark, GroupState, Saved},
    time::{Now, Stamp, Timestamp},
};

impl Node {
    /// Completes the start of a replay's node.
    pub(crate) fn replay_start(&mut self, now: Now, restart: &Restart) {
        if restart.awaits_cluster {
            self.notifier.await_cluster();
        }
        if restart.is_start {
            return;
        }
        // The process was running, so the effects of a restart are undone.
        let Some((running, states)) = &restart.running else {
            let timer = |&(mark, GroupState { next_flush, flushes })| Timer {
                mark,
                next_flush,
                extra_flush: None,
                flushes,
                is_flushing: false,
                resolved: Vec::new(),
                other_phase: None,
                muted_by: Vec::new(),
            };
            let timers: Vec<Timer> = restart.saved.groups.iter().map(timer).collect();
            return self.continue_groups(now, &timers, &[]);
        };
        self.started_at = running.started_at;
        self.notifier.continue_warm_up(running.started_at);
        self.downtime.unrecorded_since = running.crashed_after;
        let rounds = running.next_rounds.map(|at| now.instant + at.since(now.wall));
        self.storage.schedule_mut().set_next_rounds(rounds);
        let retention = self.options.data_retention;
        self.nflog = NotificationLog::new(Log::new(retention), retention);
        self.nflog.restore(restart.saved.nflog.clone(), false);
        self.continue_groups(now, &running.timers, states);
    }

    /// Gives alerts their recorded states and groups their members and timers, and continues the
    /// flushes in progress.
    fn continue_groups(&mut self, now: Now, timers: &[Timer], states: &[AlertState]) {
        let timers: BTreeMap<GroupMark, &Timer> = timers.iter().map(|it| (it.mark, it)).collect();
        let muted: BTreeSet<u64> =
            states.iter().filter(|it| it.is_muted).map(|it| it.hash).collect();
        let config = self.config.clone();
        for id in (0..self.alerts.end()).map(AlertId) {
            self.alerts.get_mut(id).into_iter().for_each(|it| it.restored = Restored::default());
        }
        let is_renewed =
            |it: &&AlertState| it.ends_at > now.wall && it.restored == Restored::default();
        self.replay_extension(
            now,
            &Vec::from_iter(states.iter().filter(|it| !is_renewed(it)).copied()),
        );
        self.groups = self.groups.emptied();
        for id in (0..self.alerts.end()).map(AlertId) {
            let Some(entry) = self.alerts.get_mut(id) else { continue };
            entry.groups = 0;
            if muted.contains(&entry.nflog_hash) {
                entry.mark = Mark::Suppressed;
            }
            let alert = &entry.alert;
            for route in entry.routes.iter().map(|route| config.tree.route(*route)) {
                let timer = timers.get(&mark(route, &route.group_labels(&alert.labels)));
                if !alert.is_resolved(now.wall)
                    || timer.is_some_and(|it| it.resolved.contains(&entry.nflog_hash))
                {
                    self.groups.place(now, route, id, &alert.labels, alert.starts_at.at);
                    entry.groups += 1;
                }
            }
        }
        let instant = |at: Timestamp| (now.instant + at.since(now.wall)).before(now.wall.since(at));
        for (id, group) in self.groups.snapshot().iter() {
            let (id, route) = (GroupId(id), config.tree.route(group.route));
            let Some(timer) = timers.get(&mark(route, &group.labels)) else { continue };
            let phase = timer.other_phase.map(|first| first.map(instant));
            self.groups.resume(id, instant(timer.next_flush).max(now.instant), timer.flushes);
            self.groups.set_other_phase(id, phase);
            self.groups.get_mut(id).expect("just listed").muted_by =
                timer.muted_by.as_slice().into();
            if timer.is_flushing {
                self.resume_flush(now, id, timer.next_flush - route.group_interval);
            }
            if let Some(at) = timer.extra_flush {
                self.groups.look_after(id, instant(at).max(now.instant));
            }
        }
    }

    /// Returns the state that this node would start from after a recorded restart: the alerts
    /// and silences that the server read then, with this node's notifications and timers.
    pub(crate) fn replay_restart(&self, now: Now, restart: &Restart) -> Saved {
        let mut saved = restart.saved.clone();
        if restart.is_complete && saved.groups.is_empty() && saved.alerts.is_empty() {
            // The disk is new.
            return saved;
        }
        let own = persist::decode(&self.state_to_save(now, 0).encode()).unwrap_or_default();
        // Garbage collection follows this node's groups, not those of the recorded server.
        saved.alerts.retain(|it| !it.is_resolved(self.now.wall) || self.find_alert(it).is_some());
        // Of two alerts with the same labels the first one counts.
        saved.alerts.extend(own.alerts.into_iter().filter(|alert| alert.is_resolved(restart.wall)));
        saved.nflog = own.nflog;
        let is_mark = |mark: &GroupMark| [RUNNING_MARK, SHUTDOWN_MARK].contains(mark);
        saved.groups.retain(|(mark, _)| is_mark(mark));
        saved.groups.extend(own.groups.into_iter().filter(|(mark, _)| !is_mark(mark)));
        saved
    }

    pub(crate) fn alert_count(&self) -> usize {
        self.alerts.len()
    }

    pub(crate) fn find_alert(&self, alert: &Alert) -> Option<AlertId> {
        self.alerts.find(alert.labels.fingerprint(), alert.labels.as_bytes())
    }

    /// Posts an alert with the given times. If it fires, it then has its recorded start and no end.
    pub(crate) fn replay_post(
        &mut self,
        now: Now,
        alert: &Alert,
        times: (Option<Stamp>, Option<Stamp>),
    ) {
        self.handle(now, Input::Call(CallId(1), Call::PostAlerts(AlertBatch::of(alert, times))));
        let fires = alert.ends_at.at.since(now.wall) > LONG / 2;
        if let Some(id) = fires.then(|| self.find_alert(alert)).flatten() {
            self.alerts.set_end(id, alert.ends_at.at, now.wall);
            self.alerts.get_mut(id).expect("just found").alert.starts_at = alert.starts_at;
        }
    }

    /// Puts a resolved alert that was posted into its groups.
    pub(crate) fn replay_rejoin(&mut self, now: Now, alert: &Alert) {
        self.find_alert(alert).into_iter().for_each(|id| self.rejoin(now, id));
    }

    pub(crate) fn replay_expiry(&mut self, now: Now, alert: &Alert) {
        if let Some(id) = self.find_alert(alert) {
            self.alerts.set_end(id, alert.ends_at.at.min(now.wall), now.wall);
        }
    }

    pub(crate) fn replay_annotations(&mut self, alert: &Alert) {
        if let Some(entry) = self.find_alert(alert).and_then(|id| self.alerts.get_mut(id)) {
            entry.alert.annotations = alert.annotations.clone();
        }
    }

    /// Gives alerts the ends that they got after a start or a pause.
    pub(crate) fn replay_extension(&mut self, now: Now, alerts: &[AlertState]) {
        // The node must not extend them once more.
        self.downtime.wake_up(now.wall);
        let mut ids = Map::new();
        self.alerts.iter().for_each(|(id, entry)| _ = ids.insert(entry.nflog_hash, id));
        for state in alerts {
            let Some(&id) = ids.get(&state.hash) else { continue };
            self.alerts.set_end(id, state.ends_at, now.wall);
            let entry = self.alerts.get_mut(id).expect("just listed");
            (entry.alert.updated_at, entry.alert.timeout) = (state.updated_at, state.timeout);
            entry.restored = state.restored;
        }
    }

    /// Flushes the groups of the receivers whose integrations a reload changed. If it changed only
    /// masked secrets, the replay has not reloaded yet.
    pub(crate) fn replay_reload(&mut self, now: Now, changed: &[Arc<str>], is_masked: bool) {
        if is_masked {
            self.continue_notifications(now, &self.config.clone(), false);
        }
        for (id, group) in self.groups.snapshot().iter() {
            if changed.contains(&self.config.tree.route(group.route).receiver) {
                self.groups.look_after(GroupId(id), now.instant);
            }
        }
    }

    /// Ends the wait for the cluster.
    pub(crate) fn replay_settled(&mut self, now: Now) {
        self.begin_task(now, Task::Recall { next: 0, settles: true });
    }

    /// Retries the notifications of a failure that is over. The real backoff was random.
    pub(crate) fn replay_recovery(&mut self, now: Now, failure: &Failure) {
        let Some(receiver) = self.config.receiver(&failure.receiver) else { return };
        let mut integrations = receiver.integrations.iter();
        let Some(found) = integrations.find(|it| *name(it) == *failure.integration) else { return };
        let group_key = failure.group_key.as_deref().unwrap_or_default();
        let key = found.log_key(&group_key.into(), &receiver.name);
        self.notifier.retry_now(&key, failure.group_key.is_none());
        self.pump(now);
    }

    /// Writes all pending history notes now.
    pub(crate) fn flush_history(&mut self, now: Now) {
        self.write_history(now, true);
    }
}

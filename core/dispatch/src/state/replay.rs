//! Gives alerts and groups the states that history has recorded, for a replay.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use campana_base::{
    id::{AlertId, GroupId},
    map::Map,
    time::{Now, Timestamp},
};
use campana_model::alert::{Alert, AtStop, Mark, Restored, Watch};
use campana_storage::{
    history::detail::{AlertState, SinglePostHold, Timer},
    persist::GroupMark,
};

use super::{State, group_timer};

impl State {
    /// Gives alerts their recorded states, and groups their members and timers. Returns the groups
    /// whose flush was in progress, each with the time of its tick.
    pub fn continue_groups(
        &mut self,
        now: Now,
        timers: &[Timer],
        states: &[AlertState],
    ) -> Vec<(GroupId, Timestamp)> {
        let timers: BTreeMap<GroupMark, &Timer> =
            timers.iter().map(|timer| (timer.mark, timer)).collect();
        let muted: BTreeSet<u64> =
            states.iter().filter(|state| state.is_muted).map(|state| state.hash).collect();
        let config = self.config.clone();
        let restored = states.iter().filter(|state| state.restored.is_unconfirmed);
        let restored: BTreeSet<u64> = restored.map(|state| state.hash).collect();
        for id in (0..self.alerts.end()).map(AlertId) {
            if let Some(entry) = self.alerts.get_mut(id)
                && !restored.contains(&entry.nflog_hash)
            {
                entry.restored = Restored::default();
            }
        }
        let is_renewed =
            |state: &&AlertState| state.ends_at > now.wall && state.restored == Restored::default();
        // A renewed alert has no end in a replay, which must not look like a hold.
        let is_held = |state: &&AlertState| {
            state.timeout && state.ends_at > state.updated_at + config.resolve_timeout
        };
        let unheld = states.iter().filter(|state| is_renewed(state) && !is_held(state));
        let unheld = BTreeSet::from_iter(unheld.map(|state| state.hash));
        for id in (0..self.alerts.end()).map(AlertId) {
            if self.alerts.get(id).is_some_and(|entry| unheld.contains(&entry.nflog_hash)) {
                self.put_hold(id, SinglePostHold::None);
            }
        }
        self.extend_alerts(
            now,
            &Vec::from_iter(states.iter().filter(|state| !is_renewed(state)).copied()),
        );
        self.groups = self.groups.emptied();
        for id in (0..self.alerts.end()).map(AlertId) {
            let Some(entry) = self.alerts.get_mut(id) else { continue };
            entry.groups = 0;
            entry.mark = if muted.contains(&entry.nflog_hash) {
                Mark::Suppressed
            } else {
                Mark::Unprocessed
            };
            let alert = &entry.alert;
            for route in entry.routes.iter().map(|route| config.tree.route(*route)) {
                let timer =
                    timers.get(&group_timer::mark(route, &route.group_labels(&alert.labels)));
                if !alert.is_resolved(now.wall)
                    || timer.is_some_and(|timer| timer.resolved.contains(&entry.nflog_hash))
                {
                    self.groups.place(now, route, id, &alert.labels, alert.starts_at.at);
                    entry.groups += 1;
                }
            }
        }
        let mut flushing = Vec::new();
        let instant = |at: Timestamp| (now.instant + at.since(now.wall)).before(now.wall.since(at));
        for (id, group) in self.groups.snapshot().iter() {
            let id = GroupId(id);
            let route = config.tree.route(group.route);
            let Some(timer) = timers.get(&group_timer::mark(route, &group.labels)) else {
                continue;
            };
            let phase = timer.other_phase.map(|first| first.map(instant));
            self.groups.resume(id, instant(timer.next_flush).max(now.instant), timer.flushes);
            self.groups.set_other_phase(id, phase);
            self.groups.get_mut(id).expect("just listed").muted_by =
                timer.muted_by.as_slice().into();
            if timer.is_flushing {
                flushing.push((id, timer.next_flush - route.group_interval));
            }
            if let Some(at) = timer.extra_flush {
                self.groups.schedule_flush(id, instant(at).max(now.instant));
            }
        }
        flushing
    }

    /// Finds the stored alert with the same labels.
    pub fn find_alert(&self, alert: &Alert) -> Option<AlertId> {
        self.alerts.find(alert.labels.fingerprint(), alert.labels.as_bytes())
    }

    /// Gives a stored alert the start and end of a recorded one.
    pub fn set_times(&mut self, now: Now, alert: &Alert) {
        if let Some(id) = self.find_alert(alert) {
            self.alerts.set_end(id, alert.ends_at.at, now.wall);
            self.alerts.get_mut(id).expect("just found").alert.starts_at = alert.starts_at;
            self.put_hold(id, SinglePostHold::None);
        }
    }

    /// Gives a stored alert its recorded hold, and the end of the recorded `alert`.
    pub fn set_hold(&mut self, now: Now, alert: &Alert, hold: SinglePostHold) {
        if let Some(id) = self.find_alert(alert) {
            self.alerts.set_end(id, alert.ends_at.at, now.wall);
            self.put_hold(id, hold);
            // A post has ended the hold, and a new firing cannot start after the last post.
            if hold == SinglePostHold::None {
                self.alerts.get_mut(id).expect("just found").alert.updated_at = now.wall;
            }
        }
    }

    /// Replaces the replay's own checks of a single post with a recorded hold.
    fn put_hold(&mut self, id: AlertId, hold: SinglePostHold) {
        self.single_posts.remove(id);
        let entry = self.alerts.get_mut(id).expect("the caller has found it");
        entry.alert.timeout = hold != SinglePostHold::None;
        entry.watch = match hold {
            SinglePostHold::None => Watch::None,
            SinglePostHold::Held => Watch::SinglePost,
            SinglePostHold::Lingering => Watch::Lingering,
        };
    }

    /// Lets an alert expire as recorded.
    pub fn expire_alert(&mut self, now: Now, alert: &Alert) {
        if let Some(id) = self.find_alert(alert) {
            self.release_post(now.wall, id);
            self.alerts.get_mut(id).expect("just found").watch = Watch::None;
            self.alerts.set_end(id, alert.ends_at.at.min(now.wall), now.wall);
        }
    }

    /// Gives a stored alert its recorded annotations.
    pub fn annotate_alert(&mut self, alert: &Alert) {
        if let Some(entry) = self.find_alert(alert).and_then(|id| self.alerts.get_mut(id)) {
            entry.alert.annotations = alert.annotations.clone();
        }
    }

    /// Gives alerts the ends that they got after a start or a pause.
    pub fn extend_alerts(&mut self, now: Now, alerts: &[AlertState]) {
        let mut ids = Map::new();
        for (id, entry) in self.alerts.iter() {
            ids.insert(entry.nflog_hash, id);
        }
        for state in alerts {
            let Some(&id) = ids.get(&state.hash) else { continue };
            self.alerts.set_end(id, state.ends_at, now.wall);
            let entry = self.alerts.get_mut(id).expect("just listed");
            entry.alert.updated_at = state.updated_at;
            entry.alert.timeout = state.timeout;
            let mut at_stop = entry.restored.at_stop;
            if state.is_muted && state.restored.is_unconfirmed && !at_stop.was_muted() {
                at_stop = AtStop::Muted;
            }
            entry.restored = Restored { at_stop, ..state.restored };
        }
    }
}

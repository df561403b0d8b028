//! Keeps the alert of a scheduled job's failure firing until each of its routes has flushed it. The
//! next run may be a day away, so a success that follows at once must not hide the failure.
//!
//! Nothing is stored: after a restart, the alert itself shows that it was not delivered.

use alloc::{collections::BTreeMap, vec::Vec};

use campana_base::id::{GroupId, RouteId};
use campana_labels::Labels;
use campana_model::{
    alert::AlertBatch,
    on_call::{Heartbeat, Period},
};

use super::{HEARTBEAT_ALERT_VALIDITY, firing, raise, resolve};
use crate::{pipeline::Flush, state::StateRef};

/// The firing alerts of heartbeats with a schedule that some route has not flushed, by hash.
#[derive(Debug, Default)]
pub(super) struct Unflushed {
    waiting: BTreeMap<u64, Waiting>,
    /// The alerts that have been flushed after their success, and are to be resolved.
    released: BTreeMap<u64, Labels>,
}

#[derive(Debug)]
struct Waiting {
    labels: Labels,
    /// Whether the job has reported a failure in this firing. A late beat ends any other.
    has_failed: bool,
    /// Whether the alert fires only for its flush.
    has_succeeded: bool,
    flushed: Vec<RouteId>,
}

impl Unflushed {
    /// Returns whether an alert is to be resolved.
    pub(super) fn has_released(&self) -> bool {
        !self.released.is_empty()
    }

    /// Notes that an alert of a heartbeat is about to be raised or renewed.
    pub(super) fn on_raise(
        &mut self,
        state: &StateRef<'_>,
        heartbeat: &Heartbeat,
        labels: &Labels,
        has_failed: bool,
    ) {
        let hash = labels.nflog_hash();
        self.released.remove(&hash);
        if firing(state.alerts, labels, state.now.wall).is_none() {
            self.add(heartbeat, labels, has_failed);
        } else if let Some(waiting) = self.waiting.get_mut(&hash) {
            waiting.has_failed |= has_failed;
            waiting.has_succeeded = false;
        }
    }

    /// Adds an alert that no route has flushed, if its heartbeat has a schedule.
    pub(super) fn add(&mut self, heartbeat: &Heartbeat, labels: &Labels, has_failed: bool) {
        if matches!(heartbeat.period, Period::Schedule(_)) {
            let (labels, flushed) = (labels.clone(), Vec::new());
            let waiting = Waiting { labels, has_failed, has_succeeded: false, flushed };
            self.waiting.insert(waiting.labels.nflog_hash(), waiting);
        }
    }

    /// Stops waiting for the flush of an alert.
    pub(super) fn remove(&mut self, labels: &Labels) {
        if let Some(waiting) = self.waiting.remove(&labels.nflog_hash())
            && waiting.has_succeeded
        {
            self.released.insert(labels.nflog_hash(), waiting.labels);
        }
    }

    /// Follows a reload, which gives routes new IDs. Waits only for the alerts that `stay`.
    pub(super) fn configure(&mut self, stays: impl Fn(&Labels) -> bool) {
        self.waiting.values_mut().for_each(|waiting| waiting.flushed.clear());
        let all = self.waiting.values().map(|waiting| &waiting.labels);
        for labels in Vec::from_iter(all.filter(|labels| !stays(labels)).cloned()) {
            self.remove(&labels);
        }
    }

    /// Resolves an alert, or keeps it firing if it has a failure that is not flushed.
    pub(super) fn resolve(
        &mut self,
        state: &StateRef<'_>,
        labels: &Labels,
        posts: &mut AlertBatch,
    ) {
        let (hash, now) = (labels.nflog_hash(), state.now.wall);
        let waiting = self.waiting.get_mut(&hash).filter(|waiting| waiting.has_failed);
        let Some((waiting, entry)) = waiting.zip(firing(state.alerts, labels, now)) else {
            self.waiting.remove(&hash);
            return resolve(state.alerts, labels, now, posts);
        };
        waiting.has_succeeded = true;
        // Nothing renews the alert from now on, so its end is the limit of the wait.
        let routes = entry.routes.iter().map(|route| state.config.tree.route(*route));
        let wait = routes.map(|route| route.group_wait.max(route.group_interval)).max();
        let end = now + wait.unwrap_or_default() + HEARTBEAT_ALERT_VALIDITY;
        raise(labels, &entry.alert.annotations, entry.alert.starts_at.at.min(now)..end, posts);
    }

    /// Notes the flush of a group. A muted alert has had its flush, as any other that resolves
    /// while it is muted, unless only the grace period after a mute has held it back.
    #[inline]
    pub(super) fn on_flush(&mut self, state: &StateRef<'_>, group: GroupId, flush: &Flush<'_>) {
        if self.waiting.is_empty() {
            return;
        }
        for id in state.members(group) {
            let entry = state.alert(*id);
            let Some(waiting) = self.waiting.get_mut(&entry.nflog_hash) else { continue };
            let labels = &entry.alert.labels;
            let mut windows = state.config.extensions().maintenance_windows.matching(labels);
            let is_postponed = flush.alerts.binary_search(id).is_err()
                && (flush.grace_ends.is_some()
                    || windows
                        .any(|window| window.is_prolonged_at(&state.config.intervals, flush.now)));
            if !is_postponed && !waiting.flushed.contains(&flush.route.id) {
                waiting.flushed.push(flush.route.id);
            }
            if entry.routes.iter().all(|route| waiting.flushed.contains(route)) {
                self.remove(labels);
            }
        }
    }

    /// Resolves the alerts that have had their flushes.
    pub(super) fn resolve_released(&mut self, state: &StateRef<'_>, posts: &mut AlertBatch) {
        for labels in core::mem::take(&mut self.released).into_values() {
            resolve(state.alerts, &labels, state.now.wall, posts);
        }
    }
}

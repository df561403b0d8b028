//! The acknowledgements, escalations and heartbeats of a view.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use super::View;
use crate::{
    alert::Entry,
    id::AlertId,
    on_call::{Acknowledgement, Acknowledgements, DueStep, HeartbeatStatus, escalation::Schedule},
    time::Timestamp,
};

impl View {
    /// Returns the heartbeats with their state, sorted by name.
    pub fn heartbeats(&self) -> &[HeartbeatStatus] {
        &self.trail.outlook.heartbeats
    }

    /// Returns all known acknowledgements.
    pub const fn acknowledgements(&self) -> &Acknowledgements {
        self.trail.outlook.records.acknowledgements()
    }

    /// Returns the active acknowledgement of an alert that fires.
    pub fn acknowledgement(&self, entry: &Entry, now: Timestamp) -> Option<&Arc<Acknowledgement>> {
        let active = self.acknowledgements().active(entry.nflog_hash, &entry.alert, now);
        active.filter(|_| !entry.alert.is_resolved(now))
    }

    /// Returns the firing alerts that each active acknowledgement covers, by its ID.
    pub(crate) fn acknowledged_alerts(&self, now: Timestamp) -> BTreeMap<&str, Vec<&Entry>> {
        let (all, mut covered) = (self.acknowledgements(), BTreeMap::<_, Vec<_>>::new());
        if all.is_empty() {
            return covered;
        }
        for (_, entry) in self.alerts.iter().filter(|(_, it)| !it.alert.is_resolved(now)) {
            for acknowledgement in all.all_active(entry.nflog_hash, now) {
                covered.entry(&*acknowledgement.id).or_default().push(entry);
            }
        }
        covered
    }

    pub(super) fn schedule(&self, now: Timestamp) -> Schedule<'_> {
        let escalations = &self.config.extensions().escalations;
        Schedule { escalations, records: &self.trail.outlook.records, now }
    }

    /// Returns the past and future steps of a firing alert's escalations, earliest first. There are
    /// none before its first flush, or if its last flush found it muted. The steps of an
    /// acknowledged alert count from the end of the acknowledgement.
    pub fn escalation_steps(&self, id: AlertId, entry: &Entry, now: Timestamp) -> Vec<DueStep> {
        let schedule = self.schedule(now);
        if schedule.escalations.is_empty() || entry.alert.is_resolved(now) {
            return Vec::new();
        }
        let mut steps = Vec::new();
        for route in self.routes(id, entry).iter().map(|it| self.config.tree.route(*it)) {
            steps.extend(schedule.steps(&route.receiver, entry.nflog_hash, &entry.alert));
        }
        steps.sort_by(|a, b| (a.due_at, &a.receiver).cmp(&(b.due_at, &b.receiver)));
        steps.dedup();
        steps
    }
}

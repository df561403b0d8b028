//! Gauges that are computed at scrape time.

use alloc::sync::Arc;

use campana_base::time::Timestamp;
use campana_model::alert::{Entry, Mark};

use crate::{
    View,
    metrics::{AlertStates, Metrics},
};

impl View {
    /// Returns the node's metrics, including the gauges of alerts, groups and silences by state at
    /// `now`.
    pub fn metrics_at(&self, now: Timestamp) -> Metrics {
        let mut metrics = self.metrics.clone();
        let fires = |entry: &&Entry| !entry.alert.is_resolved(now);
        if metrics.detail().group_keys {
            let states = self.groups.iter().map(|(_, group)| {
                let members = group.members.iter().filter_map(|id| self.alerts.get(id.0));
                (Arc::clone(&group.key), count(members.filter(fires)))
            });
            metrics.set_group_alerts(states);
        } else {
            let grouped = self.alerts.iter().map(|(_, entry)| entry).filter(|e| e.groups > 0);
            metrics.set_alerts(count(grouped.filter(fires)));
        }
        for step in self.config.extensions().escalations.iter().flat_map(|it| &it.steps) {
            metrics.record_escalation_steps(&step.receiver, 0);
        }
        metrics.set_groups(self.groups.len() as u64);
        metrics.set_broken_templates(self.config.broken_templates as u64);
        metrics.set_skipped_entries(self.config.extensions().skipped.len() as u64);
        let counts = self.silences.counts(now);
        let silences = &mut metrics.silences;
        silences.active = counts.active as u64;
        silences.pending = counts.pending as u64;
        silences.expired = counts.expired as u64;
        silences.state_size = self.silences.len() as u64;
        silences.matcher_index_size = self.silences.len() as u64;
        silences.version_index_size = self.silences.len() as u64;
        metrics
    }
}

fn count<'a>(entries: impl Iterator<Item = &'a Entry>) -> AlertStates {
    let mut states = AlertStates::default();
    for entry in entries {
        *match entry.mark {
            Mark::Active => &mut states.active,
            Mark::Suppressed => &mut states.suppressed,
            Mark::Unprocessed => &mut states.unprocessed,
        } += 1;
    }
    states
}

//! The current route labels of a group.

use alloc::vec::Vec;

use campana_base::time::Timestamp;
use campana_integrations::{Notification, NotificationAlert, data, route_labels};
use campana_labels::Labels;
use campana_model::{
    alert::{Alert, Entry},
    group::Group,
};
use campana_template::AlertUse;

use crate::View;

impl View {
    /// Renders the labels of a group's route from all its alerts. One that fails has the value
    /// of the last flush, which may have left out muted alerts.
    ///
    /// Dashboards poll this, so the alerts are copied only for a label that reads each of them.
    pub fn render_route_labels(&self, group: &Group, now: Timestamp) -> Labels {
        let route = self.config.tree.route(group.route);
        let templates = self.config.template_set();
        let members = group.members.iter().filter_map(|id| self.alerts.get(id.0));
        let alerts = match route.labels.values().map(|text| templates.alert_use(text)).max() {
            None | Some(AlertUse::None) => Vec::new(),
            Some(AlertUse::Summary) => Vec::from_iter(summary(members, now)),
            Some(_) => members.map(|entry| copy(entry, entry.alert.clone(), now)).collect(),
        };
        let notification = Notification {
            receiver: route.receiver.clone(),
            group_key: group.key.clone(),
            aggregation: Some(route.aggregation),
            group_labels: group.labels.clone(),
            route_labels: Labels::empty(),
            alerts: alerts.into(),
            external_url: self.external_url.clone(),
            tick: now,
            flush: group.flushes,
        };
        let (labels, failed) = route_labels::render(&route.labels, &notification, &templates, now);
        route_labels::fill(&labels, &failed, &group.route_labels)
    }
}

fn copy(entry: &Entry, alert: Alert, now: Timestamp) -> NotificationAlert {
    NotificationAlert::new(alert, entry.fingerprint, entry.nflog_hash, now)
}

/// Returns one alert with the status and the common labels and annotations of all of them.
fn summary<'a>(
    members: impl Iterator<Item = &'a Entry> + Clone,
    now: Timestamp,
) -> Option<NotificationAlert> {
    // An empty annotation is common only if the first alert of a notification has it.
    let first =
        members.clone().min_by(|a, b| data::cmp_alerts(&a.alert.labels, &b.alert.labels))?;
    let in_order = || [first].into_iter().chain(members.clone());
    let firing = members.clone().find(|entry| !entry.alert.is_resolved(now));
    let alert = Alert {
        labels: data::common(in_order().map(|entry| &entry.alert.labels)),
        annotations: data::common(in_order().map(|entry| &entry.alert.annotations)),
        ..firing.unwrap_or(first).alert.clone()
    };
    Some(copy(first, alert, now))
}

//! The current route labels of a group.

use super::View;
use crate::{
    group::Group,
    label::Labels,
    notify::{Notification, NotificationAlert, route_labels},
    time::Timestamp,
};

impl View {
    /// Renders the labels of a group's route from all its alerts. One that fails has the value
    /// of the last flush, which may have left out muted alerts.
    pub(crate) fn render_route_labels(&self, group: &Group, now: Timestamp) -> Labels {
        let route = self.config.tree.route(group.route);
        let members = group.members.iter().filter_map(|id| self.alerts.get(id.0));
        let alerts = members
            .map(|it| NotificationAlert::new(it.alert.clone(), it.fingerprint, it.nflog_hash, now));
        let notification = Notification {
            receiver: route.receiver.clone(),
            group_key: group.key.clone(),
            group_labels: group.labels.clone(),
            route_labels: Labels::empty(),
            alerts: alerts.collect(),
            external_url: self.trail.outlook.external_url.clone(),
            tick: now,
            flush: group.flushes,
        };
        let templates = self.config.template_set();
        let (labels, failed) = route_labels::render(&route.labels, &notification, &templates, now);
        route_labels::fill(&labels, &failed, &group.route_labels)
    }
}

//! Finds out whether a new page would have a destination, which templates take from its labels.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::time::{Stamp, Timestamp};
use campana_integrations::{Job, Notification, NotificationAlert, dry_run, route_labels};
use campana_labels::{Labels, alert::Alert};
use campana_model::{on_call::hand_page::PageAlert, route::Route};

use crate::context::Context;

/// Replaces the external URL, which selects no recipient.
const EXTERNAL_URL: &str = "http://localhost";

/// Returns whether the receiver of a page, or the person whom it selects now, has an integration
/// that can address one of the page's groups.
pub(super) fn exists(cx: &Context<'_>, page_id: &str, alerts: &[PageAlert]) -> bool {
    let (config, now) = (cx.state.config, cx.state.now.wall);
    let Some(templates) = &config.templates else { return true };
    let route = config.tree.page_route(page_id);
    let selected = cx.schedule().roster().selected(&route.receiver, now);
    let names = selected.chain([&route.receiver]);
    let receivers = Vec::from_iter(names.filter_map(|name| config.receiver(name)));
    first_notifications(route, alerts, now).any(|mut group| {
        (group.route_labels, _) = route_labels::render(&route.labels, &group, templates, now);
        receivers.iter().any(|receiver| {
            let own = Arc::new(Notification { receiver: receiver.name.clone(), ..group.clone() });
            config.as_written(receiver).iter().any(|integration| {
                dry_run::failure(&Job::for_addressing(integration, &own, templates)).is_none()
            })
        })
    })
}

/// Returns the first notification of each group of a page, without the labels of its route.
fn first_notifications(
    route: &Route,
    alerts: &[PageAlert],
    now: Timestamp,
) -> impl Iterator<Item = Notification> {
    let mut groups = BTreeMap::<_, (Labels, Vec<NotificationAlert>)>::new();
    for PageAlert { hash, labels, annotations, generator_url, .. } in alerts {
        let alert = Alert {
            labels: labels.clone(),
            annotations: annotations.clone(),
            generator_url: generator_url.clone(),
            starts_at: Stamp::utc(now),
            ends_at: Stamp::ZERO,
            updated_at: now,
            timeout: false,
        };
        let group_labels = route.group_labels(labels);
        let group = groups.entry(route.group_key(&group_labels));
        let (_, members) = group.or_insert_with(|| (group_labels, Vec::new()));
        members.push(NotificationAlert::new(alert, labels.fingerprint(), *hash, now));
    }
    groups.into_iter().map(move |(key, (group_labels, members))| Notification {
        receiver: route.receiver.clone(),
        group_key: key.into(),
        aggregation: Some(route.aggregation),
        group_labels,
        route_labels: Labels::empty(),
        alerts: members.into(),
        external_url: EXTERNAL_URL.into(),
        tick: now,
        flush: 1,
    })
}

//! Questions about old pages: whether a recipient has got one, and whether it is muted.

use alloc::{collections::BTreeMap, string::String, sync::Arc, vec::Vec};
use core::cmp::Reverse;

use campana_base::{hash::xxh64_seeded, time::Timestamp};
use campana_integrations::{Notification, route_labels};
use campana_labels::Labels;
use campana_model::{
    alert::firing::{self, POST_SPREAD},
    nflog::{IntegrationSlot, Key, Notified, codec, hashes::has, notified::next},
    route::Route,
};

use super::reached::Firing;
use crate::{
    context::Context,
    notification_log::{Change, OLD_PAGES_MAX, OldPage, Origin, page_id},
};

/// In the log entry of an integration's old pages: pairs of a page's ID and the time of its
/// summary. Peers and fallback receivers learn from it which pages were delivered.
const SUMMARIZED_PAGES: &str = "campana/summarized-pages";

/// The deliveries that the log shows. It decodes the summaries of each integration once.
#[derive(Default)]
pub(crate) struct Arrivals {
    summarized: BTreeMap<IntegrationSlot, BTreeMap<u64, Timestamp>>,
}

impl Arrivals {
    /// Returns whether the alert of a page was delivered under a key, which may be a fallback's.
    /// A later firing counts too, as for any alert that flaps while it is pending.
    pub(crate) fn has(&mut self, cx: &Context<'_>, key: &Key, page: &OldPage) -> bool {
        let alert = &page.copy.alert;
        let hash = page.copy.hash;
        let is_own = *key == page.key;
        // The log has the message that did not arrive as a delivery, and its resolution.
        let missed_at = match page.origin {
            Origin::FailedReceipt { sent_at } if is_own => Some(sent_at),
            Origin::FailedReceipt { .. } | Origin::Outage { .. } => None,
        };
        let summarized = self.summarized.entry(IntegrationSlot::of(key));
        let summarized =
            summarized.or_insert_with_key(|slot| summarized_pages(cx, &slot.old_pages_key()));
        let recipients = if is_own { &page.recipients[..] } else { &[] };
        let summarized_at = summarized.get(&logged_id(key, hash, recipients)).copied();
        if summarized_at > Some(missed_at.unwrap_or_default().max(alert.ends_at.at)) {
            return true;
        }
        // An entry has what the other recipients have got.
        let Some(entry) = cx.log.get(key).filter(|_| recipients.is_empty()) else {
            return false;
        };
        let start = firing::earliest_start(alert);
        match missed_at {
            Some(at) => entry.fires(hash) && entry.sent_at(hash) > at + POST_SPREAD,
            None => {
                (entry.fires(hash) && entry.last_fired(hash) >= Some(start))
                    || entry.has_delivered_resolution_since(hash, start)
            }
        }
    }
}

/// Returns the number under which the summary of a page for some recipients is logged.
fn logged_id(key: &Key, hash: u64, recipients: &[String]) -> u64 {
    let id = page_id(&key.group_key, hash);
    recipients.iter().fold(id, |id, recipient| xxh64_seeded(recipient.as_bytes(), id))
}

fn summarized_pages(cx: &Context<'_>, integration: &Key) -> BTreeMap<u64, Timestamp> {
    let Some(entry) = cx.log.get(integration) else { return BTreeMap::new() };
    let numbers = codec::numbers(&entry.data, SUMMARIZED_PAGES);
    let (pairs, _) = numbers.as_chunks();
    pairs.iter().map(|[id, at]| (*id, codec::time(*at))).collect()
}

/// Enters the pages of a summary from the time `at` into the log entry of their integration.
pub(crate) fn log_summary(
    cx: &mut Context<'_>,
    integration: &Key,
    pages: &[Arc<OldPage>],
    at: Timestamp,
) {
    let now = cx.state.now.wall;
    let retention = cx.log.retention();
    let mut all = summarized_pages(cx, integration);
    all.extend(
        pages.iter().map(|page| (logged_id(&page.key, page.copy.hash, &page.recipients), at)),
    );
    let mut all = Vec::from_iter(all.into_iter().filter(|(_, at)| now.since(*at) <= retention));
    all.sort_by_key(|(_, at)| Reverse(*at));
    all.truncate(OLD_PAGES_MAX);

    let timestamp = cx.log.get(integration).map_or(now, |old| now.max(next(old.timestamp)));
    let mut entry = Notified::empty(timestamp, now + retention);
    let numbers = all.into_iter().flat_map(|(id, at)| [id, codec::number(at)]);
    codec::put_numbers(&mut entry.data, SUMMARIZED_PAGES, numbers);
    cx.log.put(now, integration, entry, Change::Shared);
}

/// Returns when an entry's integration was notified, if the entry proves an accepted request.
pub(crate) fn accepted_at(cx: &Context<'_>, key: &Key, entry: &Notified) -> Option<Timestamp> {
    let has_sent = !entry.firing.is_empty()
        || (!entry.resolved.is_empty() && cx.state.config.sends_resolved(key))
        || entry.data.contains_key(SUMMARIZED_PAGES);
    entry.notified_at().filter(|_| has_sent)
}

/// Returns whether the integration of a key lacks an alert's page altogether.
pub(crate) fn is_undelivered(cx: &Context<'_>, key: &Key, hash: u64) -> bool {
    has(cx.log.pending_alerts(key), hash)
        || cx.log.old_pages().unsent(key, hash).is_some_and(|page| page.recipients.is_empty())
}

/// Returns whether a silence, a maintenance window or an inhibit rule mutes a label set now.
pub(crate) fn is_muted(cx: &mut Context<'_>, labels: &Labels) -> bool {
    let state = &mut cx.state;
    let now = state.now.wall;
    let warm_up_ends = state.downtime.inhibits_until(state.now);
    let alerts = &*state.alerts;
    let is_live = |id| alerts.get(id).is_some_and(|entry| entry.can_inhibit(now, warm_up_ends));
    let inhibitor = state.inhibitor.index();
    state.silences.table().silences(labels, now, &mut state.scratch.silences)
        || state.config.is_in_maintenance(labels, now)
        || inhibitor.query(is_live, &mut state.scratch.inhibit).inhibited_by(labels).is_some()
}

/// Returns whether time intervals mute all those `routes` of a page that lead to its receiver.
pub(crate) fn is_outside_hours(cx: &Context<'_>, page: &OldPage, routes: &[&Route]) -> bool {
    let config = cx.state.config;
    let receiver = &page.key.receiver;
    // The second test is for the page of a fallback receiver.
    let is_own = |route: &&&Route| {
        config.recipients([**route]).can_notify(receiver) || cx.leads_to(&route.receiver, receiver)
    };
    let mut own = routes.iter().filter(is_own).peekable();
    own.peek().is_some() && own.all(|route| !config.muted_by(route, cx.state.now.wall).is_empty())
}

/// Returns the page that inherits another under a key, with the labels of that key's group.
pub(crate) fn moved(cx: &Context<'_>, page: &OldPage, firing: &Firing<'_>, to: Key) -> OldPage {
    let is_regrouped = |route: &&&Route| {
        to.group_key != page.key.group_key && firing.group_key(route) == to.group_key
    };
    let route = firing.routes.iter().find(is_regrouped);
    let page = page.under(to);
    route.map_or_else(|| page.clone(), |route| in_group_of(cx, route, &page))
}

/// Returns a page with the group key and the labels that a route gives its alert.
pub(crate) fn in_group_of(cx: &Context<'_>, route: &Route, page: &OldPage) -> OldPage {
    let mut page = page.clone();
    page.group_labels = route.group_labels(&page.copy.alert.labels);
    page.key.group_key = route.group_key(&page.group_labels).into();
    let mut alone = notification_of(&page, Arc::default());
    alone.aggregation = Some(route.aggregation);
    let templates = cx.state.config.template_set();
    (page.route_labels, _) =
        route_labels::render(&route.labels, &alone, &templates, cx.state.now.wall);
    page
}

/// Returns the notification that has only one page, as firing.
pub(crate) fn notification_of(page: &OldPage, external_url: Arc<str>) -> Notification {
    Notification {
        receiver: page.key.receiver.clone(),
        group_key: page.key.group_key.clone(),
        aggregation: None,
        group_labels: page.group_labels.clone(),
        route_labels: page.route_labels.clone(),
        alerts: [page.as_firing()].into(),
        external_url,
        tick: page.since,
        flush: 0,
    }
}

//! Builds the notification of a summary of old pages, and that of its resolution.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc};

use campana_base::{
    hash::xxh64_seeded,
    time::{Timestamp, rfc3339::utc_millis},
};
use campana_integrations::{GroupedAlert, News, NewsKind, Notification, NotificationAlert};
use campana_labels::Labels;
use campana_model::{digest_key::old_summary_key, nflog::Reason};

use super::Kind;
use crate::{notification_log::OldPage, notifier::facts::limit_marks::shared};

/// The annotation that says when an alert fired. Templates that list annotations show it, and a
/// webhook can tell by it that the alert is over.
const ANNOTATION: &str = "delivered_late";

/// The content of one attempt.
pub(crate) struct Content {
    pub(crate) notification: Notification,
    pub(crate) news: News,
    pub(crate) reason: Reason,
}

/// Returns the summary of some pages of one integration; `None` without any.
pub(crate) fn compose(
    kind: &Kind,
    pages: &[Arc<OldPage>],
    external_url: &Arc<str>,
) -> Option<Content> {
    let first = pages.iter().min_by_key(|page| page.copy.alert.starts_at.at)?;
    let starts_at = first.copy.alert.starts_at.at;
    let ends_at = pages.iter().map(|page| page.copy.alert.ends_at.at).max()?;
    let (group_key, reason) = match kind {
        // Incident systems track a summary by its key. A retry mostly has the same one, and no
        // later summary has.
        Kind::Pages { .. } => {
            let id = xxh64_seeded(&starts_at.as_nanos().to_le_bytes(), first.id());
            (old_summary_key(id), Reason::FirstNotification)
        }
        Kind::Resolution { summary } => (summary.clone(), Reason::AllAlertsResolved),
    };
    let mut group_labels = first.group_labels.clone();
    let mut route_labels = first.route_labels.clone();
    // An alert can have a page in several groups.
    let mut alerts = BTreeMap::new();
    for page in pages {
        group_labels = shared(&group_labels, &page.group_labels);
        route_labels = shared(&route_labels, &page.route_labels);
        alerts.insert(page.copy.hash, annotated(page, kind));
    }
    // Services deduplicate retries by these two, so other content needs other values.
    let flush = alerts.keys().fold(0, |sum: u64, hash| sum.wrapping_add(*hash));
    let tick = if reason == Reason::FirstNotification { starts_at } else { ends_at };
    let notification = Notification {
        receiver: first.key.receiver.clone(),
        group_key: group_key.into(),
        aggregation: None,
        group_labels,
        route_labels,
        alerts: alerts.into_values().collect(),
        external_url: external_url.clone(),
        tick,
        flush,
    };
    let mut news = News::default();
    news.kind = NewsKind::StormSummary;
    news.past_period = Some(period(starts_at, ends_at).into());
    news.most_severe = pages.iter().min_by_key(|page| page.rank()).map(|page| {
        let (group_labels, route_labels) = (page.group_labels.clone(), page.route_labels.clone());
        Arc::new(GroupedAlert { hash: page.copy.hash, group_labels, route_labels })
    });
    Some(Content { notification, news, reason })
}

fn annotated(page: &OldPage, kind: &Kind) -> NotificationAlert {
    let alert = &page.copy.alert;
    let text = format!("fired {} and is over", period(alert.starts_at.at, alert.ends_at.at));
    let mut copy = match kind {
        Kind::Pages { .. } => page.as_firing(),
        Kind::Resolution { .. } => page.copy.clone(),
    };
    copy.alert.annotations =
        Labels::from_pairs(alert.annotations.iter().chain([(ANNOTATION, &*text)]));
    copy
}

/// Returns a text like `from 2027-01-04 03:00 to 03:04 UTC`.
fn period(from: Timestamp, to: Timestamp) -> String {
    let [from, to] = [from, to].map(utc_millis);
    let [(from_day, from_time), (to_day, to_time)] = [&from, &to].map(|text| {
        let (day, time) = text.split_once('T').expect("RFC 3339 has a date and a time");
        (day, &time[.."hh:mm".len()])
    });
    if from_day == to_day {
        format!("from {from_day} {from_time} to {to_time} UTC")
    } else {
        format!("from {from_day} {from_time} to {to_day} {to_time} UTC")
    }
}

//! Merges the notifications of several groups into one summary.

use alloc::{collections::BTreeMap, vec::Vec};

use campana_integrations::{News, NewsKind, Notification, NotificationAlert};
use campana_labels::nflog::SUMMARY_KEY;
use campana_model::nflog::{Reason, hashes::sorted};

use crate::{delivery::Plan, notifier::facts::limit_marks::shared};

/// The notification of one group in a summary.
#[derive(Clone, Copy)]
pub(super) struct Part<'a> {
    pub(super) plan: &'a Plan,
    pub(super) news: &'a News,
    pub(super) reason: Reason,
}

/// The content of a summary.
pub(super) struct Merged {
    pub(super) notification: Notification,
    pub(super) news: News,
    pub(super) reason: Reason,
}

/// Returns the summary of some notifications; `None` without any.
pub(super) fn merge<'a>(parts: impl Iterator<Item = Part<'a>>) -> Option<Merged> {
    let mut parts = parts.peekable();
    let first = parts.peek()?.plan;
    let mut summary = (*first.notification).clone();
    let mut alerts = BTreeMap::<u64, &NotificationAlert>::new();
    let mut news = News::default();
    let mut new = Vec::new();
    let mut resolved_earlier = Vec::new();
    for Part { plan: Plan { notification, .. }, news: member_news, reason } in parts {
        summary.group_labels = shared(&summary.group_labels, &notification.group_labels);
        summary.route_labels = shared(&summary.route_labels, &notification.route_labels);
        for copy in notification.alerts.iter() {
            // An alert can be in several groups. If it is still pending as firing in one of them,
            // that copy wins over the resolved ones.
            if !copy.resolved || !alerts.contains_key(&copy.hash) {
                alerts.insert(copy.hash, copy);
            }
            if copy.resolved {
                if !member_news.is_new(copy) {
                    resolved_earlier.push(copy.hash);
                }
            } else if member_news.is_new(copy) || reason == Reason::RepeatIntervalElapsed {
                new.push(copy.hash);
            }
        }
        news.is_for_person = member_news.is_for_person;
        news.step = news.step.max(member_news.step);
        news.unacknowledged_for = news.unacknowledged_for.max(member_news.unacknowledged_for);
        news.request = news.request.take().max(member_news.request.clone());
        news.pages.extend_from_slice(&member_news.pages);
        news.acknowledged.extend_from_slice(&member_news.acknowledged);
    }
    let resolved = alerts.values().filter(|copy| copy.resolved).count();
    let reason = if resolved == alerts.len() {
        Reason::AllAlertsResolved
    } else if resolved > 0 && new.is_empty() {
        Reason::SomeAlertsResolved
    } else {
        Reason::FirstNotification
    };
    summary.group_key = SUMMARY_KEY.into();
    summary.aggregation = None;
    summary.alerts = alerts.into_values().cloned().collect();
    news.kind = NewsKind::StormSummary;
    news.new = Some(sorted(new).into());
    news.resolved_earlier = Some(sorted(resolved_earlier).into());
    news.pages.sort_unstable();
    news.acknowledged.sort_unstable();
    news.acknowledged.dedup();
    Some(Merged { notification: summary, news, reason })
}

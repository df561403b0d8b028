//! Merges the notifications of several groups into one summary.

use alloc::{collections::BTreeMap, vec::Vec};

use crate::{
    delivery::Plan,
    digest_key::SUMMARY_KEY,
    label::Labels,
    nflog::{Reason, hashes::sorted},
    notify::{News, NewsKind, Notification, NotificationAlert},
};

/// Returns the summary with its changes and its reason; `None` without members.
pub(super) fn merge<'a>(
    members: impl Iterator<Item = (&'a Plan, &'a News, Reason)>,
) -> Option<(Notification, News, Reason)> {
    let mut members = members.peekable();
    let mut summary = (*members.peek()?.0.notification).clone();
    let mut alerts = BTreeMap::<u64, &NotificationAlert>::new();
    let (mut news, mut new, mut resolved_earlier) = (News::default(), Vec::new(), Vec::new());
    for (Plan { notification, .. }, own, reason) in members {
        summary.group_labels = shared(&summary.group_labels, &notification.group_labels);
        summary.route_labels = shared(&summary.route_labels, &notification.route_labels);
        for copy in notification.alerts.iter() {
            // An alert can be in several groups, and still be pending as firing in one of them.
            if !copy.resolved || !alerts.contains_key(&copy.hash) {
                alerts.insert(copy.hash, copy);
            }
            if copy.resolved {
                resolved_earlier.extend((!own.is_new(copy)).then_some(copy.hash));
            } else if own.is_new(copy) || reason == Reason::RepeatIntervalElapsed {
                new.push(copy.hash);
            }
        }
        news.is_for_person = own.is_for_person;
        news.step = news.step.max(own.step);
        news.unacknowledged_for = news.unacknowledged_for.max(own.unacknowledged_for);
        news.request = news.request.take().max(own.request.clone());
        news.acknowledged.extend_from_slice(&own.acknowledged);
    }
    let reason = match alerts.values().filter(|it| it.resolved).count() {
        resolved if resolved == alerts.len() => Reason::AllAlertsResolved,
        1.. if new.is_empty() => Reason::SomeAlertsResolved,
        _ => Reason::FirstNotification,
    };
    summary.group_key = SUMMARY_KEY.into();
    summary.alerts = alerts.into_values().cloned().collect();
    news.kind = NewsKind::StormSummary;
    news.new = Some(sorted(new).into());
    news.resolved_earlier = Some(sorted(resolved_earlier).into());
    news.acknowledged.sort_unstable();
    news.acknowledged.dedup();
    Some((summary, news, reason))
}

fn shared(a: &Labels, b: &Labels) -> Labels {
    Labels::from_pairs(a.iter().filter(|(name, value)| b.get(name) == Some(value)))
}

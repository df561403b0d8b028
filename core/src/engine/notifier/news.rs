//! Finds the changes that a notification reports.

use alloc::sync::Arc;

use super::{Open, recipients::Audience};
use crate::{
    delivery::Plan,
    engine::{context::Context, on_call},
    nflog::{Notified, hashes::sorted},
    notify::News,
};

/// Compares a plan with the last notification, `entry`. `pending` are its undelivered alerts.
#[inline]
pub(super) fn collect(
    cx: &Context<'_>,
    open: &Open,
    plan: &Plan,
    entry: Option<&Notified>,
    pending: Option<&Arc<[u64]>>,
    audience: Option<&Audience>,
) -> News {
    let mut news = News::default();
    match (entry, audience) {
        (None, _) => {}
        (Some(entry), None) => {
            news.new = pending.cloned();
            news.resolved_earlier = Some(entry.resolved.clone());
        }
        // All recipients get the same text, so an alert is new if one of them lacks it.
        (Some(entry), Some(_)) => {
            let deferred = entry.notes().deferred.iter().flat_map(|it| &it.pending);
            news.new = pending.map(|it| sorted(deferred.chain(&**it).copied().collect()).into());
        }
    }
    if on_call::is_in_use(cx.records, cx.state.config) {
        let may_be_step = open.is_step || audience.is_some();
        let group = open.group.filter(|id| may_be_step && cx.has_group(*id, &plan.log_key));
        let route = group.and_then(|id| cx.state.groups.get(id)).map(|it| it.route);
        add_on_call(cx, plan, route.map(|it| &cx.state.config.tree.route(it).receiver), &mut news);
    }
    news
}

/// Adds the acknowledgements, and the latest due step of the escalations of the receiver `source`.
fn add_on_call(cx: &Context<'_>, plan: &Plan, source: Option<&Arc<str>>, news: &mut News) {
    let (now, schedule) = (cx.state.now.wall, cx.schedule());
    for copy in plan.notification.alerts.iter().filter(|it| !it.resolved) {
        let active = cx.records.acknowledgements().active(copy.hash, &copy.alert, now);
        news.acknowledged.extend(active.map(|it| (copy.hash, it.created_by.clone())));
        let Some(source) = source.filter(|_| news.is_new(copy)) else { continue };
        let steps = schedule.steps(source, copy.hash, &copy.alert);
        let Some(due_at) = schedule.last_due(&steps, &plan.log_key.receiver) else { continue };
        let earlier = steps.iter().filter(|it| it.due_at < due_at).count();
        news.step = news.step.max(earlier as u32 + 1);
        if let Some((first, due)) = schedule.configured(source, &copy.alert).zip(&steps).next() {
            let waited = (now + first.after).since(due.due_at);
            news.unacknowledged_for = news.unacknowledged_for.max(waited);
        }
    }
    news.acknowledged.sort_unstable();
}

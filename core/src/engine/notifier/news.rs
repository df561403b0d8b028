//! Finds the changes that a notification reports.

use alloc::sync::Arc;

use super::{Open, recipients::Audience};
use crate::{
    delivery::Plan,
    engine::{context::Context, on_call},
    nflog::{Notified, hashes::sorted},
    notify::News,
    template::Duty,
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
        let schedules = &cx.state.config.extensions().schedules;
        let has_schedules = !schedules.is_empty();
        let group = open
            .group
            .filter(|id| (may_be_step || has_schedules) && cx.has_group(*id, &plan.log_key));
        let route = group.and_then(|id| cx.state.groups.get(id)).map(|it| it.route);
        let source = route.map(|it| &cx.state.config.tree.route(it).receiver);
        add_on_call(cx, plan, source.filter(|_| may_be_step), &mut news);
        if has_schedules {
            news.duty = duty(cx, plan, source).map(Arc::new);
            news.is_for_person = schedules.owners.contains_key(&plan.log_key.receiver);
        }
    }
    news
}

/// Adds the acknowledgements, and the latest due step of the escalations of the receiver `source`.
fn add_on_call(cx: &Context<'_>, plan: &Plan, source: Option<&Arc<str>>, news: &mut News) {
    let (now, schedule) = (cx.state.now.wall, cx.schedule());
    let recipient = schedule.recipient(source, &plan.log_key.receiver, None);
    for copy in plan.notification.alerts.iter().filter(|it| !it.resolved) {
        let active = cx.records.acknowledgements().active(copy.hash, &copy.alert, now);
        news.acknowledged.extend(active.map(|it| (copy.hash, it.created_by.clone())));
        let Some(source) = source.filter(|_| news.is_new(copy)) else { continue };
        let steps = schedule.steps(source, copy.hash, &copy.alert);
        let due = schedule.last_due(&steps, &recipient).filter(|it| !it.1.is_first());
        let Some((_, step)) = due else { continue };
        let earlier = schedule.configured(source, &copy.alert).filter(|it| it.after < step.after);
        news.step = news.step.max(earlier.count() as u32 + 1);
        news.unacknowledged_for = news.unacknowledged_for.max(now.since(step.since));
        let request = schedule.request_of(copy.hash, step);
        let request = request.map(|it| (it.at, it.created_by.clone(), it.comment.clone()));
        news.request = news.request.take().max(request);
    }
    news.acknowledged.sort_unstable();
}

/// Returns who is on call in the schedule that has selected the plan's receiver, or else in the
/// first one that its group notifies.
fn duty(cx: &Context<'_>, plan: &Plan, source: Option<&Arc<str>>) -> Option<Duty> {
    let (steps, own) = (cx.schedule(), &plan.log_key.receiver);
    let selecting = steps.recipient(source, own, None).duties.into_iter().map(|it| it.0);
    let mut all = selecting.chain([own]).chain(steps.on_call_receivers(source.unwrap_or(own)));
    let schedule = all.find_map(|it| steps.schedules.schedule_of(it))?;
    let mut duty = Duty::default();
    duty.schedule = schedule.name.clone();
    duty.person = steps.roster().on_call(schedule, steps.now).cloned().unwrap_or_default();
    duty.next = steps.roster().next(schedule, steps.now).cloned().unwrap_or_default();
    Some(duty)
}

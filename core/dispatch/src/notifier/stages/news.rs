//! Finds the changes that a notification reports.

use alloc::sync::Arc;

use campana_integrations::News;
use campana_model::{
    nflog::{Notified, hashes::sorted},
    on_call::escalation::Schedule,
};
use campana_template::{Duty, PageRequest};

use super::draft::Draft;
use crate::{
    context::Context,
    delivery::Plan,
    notifier::facts::{audience::is_left_to_peers, open::Open},
    on_call,
};

/// Compares a plan with the last notification, `entry`. `draft` is the plan's, if it is current.
#[inline]
pub(crate) fn collect(
    cx: &Context<'_>,
    open: &Open,
    plan: &Plan,
    entry: Option<&Notified>,
    draft: Option<&Draft>,
) -> News {
    let mut news = News::default();
    let pending = draft.map(|draft| &draft.pending);
    let has_audience = draft.is_some_and(|draft| draft.audience.is_some());
    match entry {
        None => {}
        // All recipients get the same text, so an alert is new if one of them lacks it.
        Some(entry) if has_audience => {
            let deferred = (entry.notes().deferred.iter())
                .filter(|deferred| !is_left_to_peers(cx, plan, &deferred.recipient))
                .flat_map(|deferred| &deferred.pending);
            news.new =
                pending.map(|common| sorted(deferred.chain(&**common).copied().collect()).into());
        }
        Some(entry) => {
            news.new = pending.cloned();
            news.resolved_earlier = Some(entry.resolved.clone());
        }
    }
    if on_call::is_in_use(cx.records, cx.state.config) {
        add_on_call(cx, open, plan, open.is_step || has_audience, &mut news);
    }
    news
}

/// Adds the acknowledgements, the person on call and, if the plan `may_be_step`, its step.
fn add_on_call(cx: &Context<'_>, open: &Open, plan: &Plan, may_be_step: bool, news: &mut News) {
    let config = cx.state.config;
    let schedules = &config.extensions().schedules;
    let needs_route = may_be_step || !schedules.is_empty();
    let group = open.group.filter(|id| needs_route && cx.has_group(*id, &plan.log_key));
    let group = group.and_then(|id| cx.state.groups.get(id));
    let source = group.map(|group| &config.tree.route(group.route).receiver);
    let steps = cx.schedule();
    add_pages(cx, plan, news);
    add_escalation(cx, steps, plan, if may_be_step { source } else { None }, news);
    if !schedules.is_empty() {
        news.duty = duty(steps, plan, source).map(Arc::new);
        news.is_for_person = schedules.owners.contains_key(&plan.log_key.receiver);
    }
}

/// Adds the pages by hand that the alerts belong to, whether they fire or not.
fn add_pages(cx: &Context<'_>, plan: &Plan, news: &mut News) {
    let pages = cx.records.hand_pages();
    for copy in plan.notification.alerts.iter() {
        let Some(page) = pages.of_alert(copy.hash) else { continue };
        let (author, text) = (page.created_by.clone(), page.text.clone());
        news.pages.push((copy.hash, PageRequest { author, text, has_copies: page.has_copies() }));
    }
    news.pages.sort_unstable();
}

/// Adds the acknowledgements, and the latest due step of the escalations of the receiver `source`.
fn add_escalation<'a>(
    cx: &Context<'_>,
    schedule: Schedule<'a>,
    plan: &'a Plan,
    source: Option<&'a Arc<str>>,
    news: &mut News,
) {
    let now = cx.state.now.wall;
    let recipient = schedule.recipient(source, &plan.log_key.receiver, None);
    for copy in plan.notification.alerts.iter().filter(|copy| !copy.resolved) {
        if let Some(active) = cx.records.acknowledgements().active(copy.hash, now) {
            news.acknowledged.push((copy.hash, active.created_by.clone()));
        }
        if let Some(page) = cx.records.hand_pages().of_alert(copy.hash) {
            let request = (page.created_at, page.created_by.clone(), page.text.clone());
            news.request = news.request.take().max(Some(request));
        }
        let Some(source) = source else { continue };
        if !news.is_new(copy) {
            continue;
        }
        let steps = schedule.steps(source, copy.hash, &copy.alert);
        let due = schedule.last_due(&steps, &recipient).filter(|(_, step)| step.is_escalation());
        let Some((_, step)) = due else { continue };
        let configured = schedule.configured(source, &copy.alert);
        let earlier_steps = configured.filter(|other| other.after < step.after).count();
        news.step = news.step.max(earlier_steps as u32 + 1);
        news.unacknowledged_for = news.unacknowledged_for.max(now.since(step.since));
        let request = schedule
            .request_of(copy.hash, step)
            .map(|request| (request.at, request.created_by.clone(), request.comment.clone()));
        news.request = news.request.take().max(request);
    }
    news.acknowledged.sort_unstable();
}

/// Returns who is on call in the schedule that has selected the plan's receiver, or else in the
/// first one that its group notifies.
fn duty<'a>(steps: Schedule<'a>, plan: &'a Plan, source: Option<&'a Arc<str>>) -> Option<Duty> {
    let own = &plan.log_key.receiver;
    let on_call = source.into_iter().flat_map(|source| steps.on_call_receivers(source));
    let selecting = on_call.filter(|receiver| steps.roster().selects(receiver, own, steps.now));
    let mut receivers =
        selecting.chain([own]).chain(steps.on_call_receivers(source.unwrap_or(own)));
    let schedule = receivers.find_map(|receiver| steps.schedules.schedule_of(receiver))?;
    let mut duty = Duty::default();
    duty.schedule = schedule.name.clone();
    duty.person = steps.roster().on_call(schedule, steps.now).cloned().unwrap_or_default();
    duty.next = steps.roster().next(schedule, steps.now).cloned().unwrap_or_default();
    Some(duty)
}

//! Follows a page from its route through steps, schedules and fallbacks, to find out whether a
//! receiver still carries it, and since when.

use alloc::sync::Arc;
use core::ops::Range;

use super::follow::is_acknowledged;
use crate::{
    alert,
    engine::{context::Context, notification_log::group_key},
    nflog::{Key, hashes::has},
    route::Route,
    time::Timestamp,
};

/// Returns when a page of an alert last fell due that a receiver gets, or would get as a fallback.
/// It counts the steps up to the end of a period, and the handoffs within it. A page without a
/// step has the time [`Timestamp::EPOCH`]. `None` says that all pages have ended.
pub(super) fn last_page(
    cx: &Context<'_>,
    alert: &alert::Entry,
    receiver: &str,
    period: &Range<Timestamp>,
) -> Option<Timestamp> {
    let schedule = cx.state.config.step_schedule(cx.records, period.end);
    let handoff = |on_call: &str| {
        let channel = schedule.roster().selected(on_call, period.end).last()?;
        schedule.roster().selected_since(on_call, channel, period.clone())
    };
    let of_route = |route: &Route| {
        let steps = schedule.steps(&route.receiver, alert.nflog_hash, &alert.alert);
        let due = steps.iter().filter(|it| it.due_at <= period.end);
        let own = due.filter(|it| leads_to(cx, &it.receiver, receiver));
        let last = own.filter_map(|it| handoff(&it.receiver).max(Some(it.due_at))).max();
        last.or_else(|| has_untimed_page(cx, route, alert, receiver).then_some(Timestamp::EPOCH))
    };
    routes(cx, alert).filter_map(of_route).max()
}

/// Returns whether a route's own notification, or a step that has outlasted its count, leads to a
/// receiver.
fn has_untimed_page(cx: &Context<'_>, route: &Route, alert: &alert::Entry, receiver: &str) -> bool {
    let (config, source, hash) = (cx.state.config, &route.receiver, alert.nflog_hash);
    let has_key = |name: &str, has: &dyn Fn(&Key) -> bool| {
        let receiver = config.receiver(name);
        receiver.is_some_and(|it| it.log_keys(group_key(route, alert)).any(|key| has(&key)))
    };
    if config.extensions().schedules.target(source).is_none() && leads_to(cx, source, receiver) {
        // An acknowledgement does not withdraw a first notification.
        let fires = |key: &Key| cx.log.get(key).is_some_and(|it| it.fires(hash));
        return !is_acknowledged(cx, hash) || !has_key(source, &fires);
    }
    let steps = config.extensions().steps.named(source).iter().chain([source]);
    !is_acknowledged(cx, hash)
        && steps.filter(|it| leads_to(cx, it, receiver)).any(|step| {
            let selected = cx.schedule().roster().selected(step, cx.state.now.wall);
            let mut channels = selected.chain(Some(step).filter(|it| *it != source));
            channels.any(|it| has_key(it, &|key| has(cx.log.owed(key), hash)))
        })
}

/// Returns whether the pages of one receiver can reach another now, through `on_call` and
/// `on_failure`. The configuration has no cycles.
pub(super) fn leads_to(cx: &Context<'_>, from: &Arc<str>, to: &str) -> bool {
    let fallback = cx.state.config.receiver(from).and_then(|it| it.on_failure.as_ref());
    let selected = cx.schedule().roster().selected(from, cx.state.now.wall).next();
    **from == *to
        || selected
            .into_iter()
            .chain(fallback.map(|it| &it.receiver))
            .any(|it| leads_to(cx, it, to))
}

pub(super) fn routes<'a>(
    cx: &'a Context<'_>,
    alert: &'a alert::Entry,
) -> impl Iterator<Item = &'a Route> {
    alert.routes.iter().map(|it| cx.state.config.tree.route(*it))
}

//! Follows a page from its route through steps, schedules and fallbacks, to find out whether a
//! receiver still carries it, and since when.

use alloc::{sync::Arc, vec::Vec};
use core::ops::Range;

use campana_base::time::Timestamp;
use campana_config::recipients::Path;
use campana_model::{
    alert,
    nflog::{Key, hashes::has},
    route::Route,
};

use super::messages::is_acknowledged;
use crate::{context::Context, notification_log::group_key};

/// The key of one integration of a fallback receiver.
pub(crate) struct DigestKey<'a> {
    /// The receivers whose overdue pages the digest has, ascending.
    pub(crate) replaced: &'a [Arc<str>],
    pub(crate) key: Key,
}

/// Returns when an alert's last page for any of some ascending `receivers` fell due, including
/// those that they would get as fallbacks. Steps count up to the end of `period`, and handoffs only
/// within it.
///
/// A page without a step has the time [`Timestamp::EPOCH`]. `None` means that all pages have ended.
pub(crate) fn last_page(
    cx: &Context<'_>,
    alert: &alert::Entry,
    receivers: &[Arc<str>],
    period: &Range<Timestamp>,
) -> Option<Timestamp> {
    let schedule = cx.state.config.step_schedule(cx.records, period.end);
    let handoff_at = |on_call: &str| {
        let channel = schedule.roster().first_channel(on_call, period.end)?;
        schedule.roster().selected_since(on_call, channel, period.clone())
    };
    let last_of_route = |route: &Route| {
        let steps = schedule.steps(&route.receiver, alert.nflog_hash, &alert.alert);
        let due = steps.iter().filter(|step| step.due_at <= period.end);
        let own = due.filter(|step| cx.leads_to_any(&step.receiver, receivers));
        // A handoff after a step makes that step due again, for the next person on call.
        let last = own.filter_map(|step| handoff_at(&step.receiver).max(Some(step.due_at))).max();
        last.or_else(|| has_untimed_page(cx, route, alert, receivers).then_some(Timestamp::EPOCH))
    };
    routes(cx, alert).filter_map(last_of_route).max()
}

/// Returns whether a page without a due time leads to a receiver: the route's own notification, or
/// a step that is still pending although the escalation no longer has it as due.
fn has_untimed_page(
    cx: &Context<'_>,
    route: &Route,
    alert: &alert::Entry,
    receivers: &[Arc<str>],
) -> bool {
    let config = cx.state.config;
    let source = &route.receiver;
    let hash = alert.nflog_hash;
    let has_key = |name: &str, matches: &dyn Fn(&Key) -> bool| {
        config.receiver(name).is_some_and(|receiver| {
            receiver.log_keys(group_key(route, alert)).any(|key| matches(&key))
        })
    };
    let has_schedule = config.extensions().schedules.target(source).is_some();
    if !has_schedule && cx.leads_to_any(source, receivers) {
        // An acknowledgement does not withdraw a first notification. It ends the route's own page
        // only once an integration has got the alert.
        let fires = |key: &Key| cx.log.get(key).is_some_and(|entry| entry.fires(hash));
        return !is_acknowledged(cx, hash) || !has_key(source, &fires);
    }
    // An acknowledgement withdraws steps, and pages for a person on call, even if they are pending.
    if is_acknowledged(cx, hash) {
        return false;
    }
    let is_pending = |key: &Key| has(cx.log.pending_alerts(key), hash);
    let steps = config.extensions().steps.named(source).iter().chain([source]);
    steps.filter(|step| cx.leads_to_any(step, receivers)).any(|step| {
        let selected = cx.schedule().roster().selected(step, cx.state.now.wall);
        let mut channels = selected.chain((step != source).then_some(step));
        channels.any(|channel| has_key(channel, &is_pending))
    })
}

/// Returns the `on_call` receivers of a route that select a person's `channel` `at` a time.
pub(crate) fn selecting(
    cx: &Context<'_>,
    route: &Route,
    channel: &str,
    at: Timestamp,
) -> Vec<Arc<str>> {
    let all = cx.state.config.recipients([route]).list(cx.at(at));
    let own = all.filter(|found| found.path == Path::OnCall && **found.name == *channel);
    own.map(|found| found.origin.clone()).collect()
}

pub(crate) fn routes<'a>(
    cx: &'a Context<'_>,
    alert: &'a alert::Entry,
) -> impl Iterator<Item = &'a Route> {
    alert.routes.iter().map(|id| cx.state.config.tree.route(*id))
}

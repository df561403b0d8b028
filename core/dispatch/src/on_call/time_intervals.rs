//! Passes the count of an escalation from a route that a time interval ends to one that begins.
//!
//! Routes for day and night often have the same steps. An unattended alert then keeps its timer, so
//! that the change of route neither delays a step nor repeats one.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{id::GroupId, time::Timestamp};
use campana_config::Config;
use campana_model::{
    alert::Entry,
    on_call::{OnCallStore, escalation::Count},
    route::Route,
};

use crate::{context::Context, notification_log::group_key};

/// The resolution of time intervals.
const MINUTE: Duration = Duration::from_secs(60);
const MINUTE_NANOS: i64 = MINUTE.as_nanos() as i64;

/// How far back a change of routes is searched. After a longer downtime, the timer starts again.
const LOOKBACK_MINUTES: u32 = 24 * 60;

/// Passes on the counts of a group's firing alerts, to or from its `route`. Whichever of the two
/// groups is evaluated first does that, before the mute stops the old count. Returns those alerts.
#[inline]
pub(super) fn pass_on_counts(cx: &mut Context<'_>, id: GroupId, route: &Route) -> Vec<u64> {
    let mut passed = Vec::new();
    if !route.has_time_intervals() {
        return passed;
    }
    let (config, now) = (cx.state.config, cx.state.now.wall);
    let is_muted = |route| !config.muted_by(route, now).is_empty();
    let has_ended = is_muted(route);
    let mut copied = Vec::new();
    for entry in cx.state.members(id).iter().map(|member| cx.state.alert(*member)) {
        let others = entry.routes.iter().map(|other| config.tree.route(*other));
        for other in others.filter(|other| other.id != route.id && other.has_time_intervals()) {
            let (ended, begun) = if has_ended { (route, other) } else { (other, route) };
            let Some(count) = count_to_pass(config, cx.records, now, entry, (ended, begun)) else {
                continue;
            };
            cx.records.write_count(now, &begun.receiver, entry.nflog_hash, count);
            passed.push(entry.nflog_hash);
            let keys: [Arc<str>; 2] = [ended, begun].map(|route| group_key(route, entry));
            if !copied.contains(&keys) {
                let [from, to] = &keys;
                cx.log.copy_steps(now, config, &ended.receiver, from, to);
                copied.push(keys);
            }
        }
    }
    passed
}

/// Returns the running count of an alert on the route that has `ended`, if it continues on the one
/// that has `begun`.
fn count_to_pass(
    config: &Config,
    records: &OnCallStore,
    now: Timestamp,
    entry: &Entry,
    (ended, begun): (&Route, &Route),
) -> Option<Count> {
    let start = |route: &Route| records.count(&route.receiver, entry.nflog_hash)?.since;
    let since = start(ended).filter(|_| !entry.alert.is_resolved(now))?;
    let since = if ended.receiver == begun.receiver {
        // The routes share the count, so only the log entries of another group are missing. That
        // group flushes within its interval, which keeps the search short while the count runs.
        let has_two_groups = group_key(ended, entry) != group_key(begun, entry);
        has_two_groups.then(|| since.max(now - begun.group_interval - MINUTE))?
    } else {
        start(begun).is_none().then_some(since)?
    };
    let is_active = |route, at| config.muted_by(route, at).is_empty();
    if !config.extensions().steps.are_alike(&ended.receiver, &begun.receiver, &entry.alert.labels) {
        return None;
    }
    // Going back in time, the first route must resume exactly where the second one stops.
    let this_minute =
        Timestamp::from_nanos(now.as_nanos() - now.as_nanos().rem_euclid(MINUTE_NANOS));
    let earlier = (0..LOOKBACK_MINUTES).map(|minutes| this_minute - MINUTE * minutes);
    let mut earlier = earlier.take_while(|at| *at + MINUTE >= since);
    let change = earlier.find(|at| is_active(ended, *at) || !is_active(begun, *at))?;
    let is_seamless = change < this_minute && is_active(ended, change) && !is_active(begun, change);
    let count = records.count(&ended.receiver, entry.nflog_hash).filter(|_| is_seamless)?;
    let passed_at = Some(change + MINUTE);
    (count.passed_at < passed_at).then_some(Count { passed_at, ..count })
}

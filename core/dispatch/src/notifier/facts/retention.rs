//! How long pages and resolutions that cannot be delivered are tried.

use core::time::Duration;

use campana_config::Config;
use campana_model::{
    alert,
    nflog::{Key, hashes::has},
};

use crate::{
    context::Context,
    delivery::{Plan, state::FLUSH_TIME_MIN},
};

/// How long after Alertmanager would have dropped it the page of a resolved alert becomes old.
pub(crate) const PENDING_GRACE: Duration = Duration::from_secs(15 * 60);

/// How long a process tries to deliver a resolution at least, even after a long downtime or with a
/// shorter `--data.retention`.
const RESOLUTION_RETRY_MIN: Duration = Duration::from_secs(3600);

/// Returns the longest time that a flush of any route has for its notifications.
pub(crate) fn flush_time_max(config: &Config) -> Duration {
    config.tree.iter().map(|route| route.group_interval).fold(FLUSH_TIME_MIN, Duration::max)
}

/// Returns how long after its end the page of an alert of a plan becomes old. `lead` is the head
/// start of the members before this one.
pub(crate) fn page_life(config: &Config, plan: &Plan, lead: Duration) -> Duration {
    plan.deadline.since(plan.due).min(flush_time_max(config)) + lead + PENDING_GRACE
}

/// Returns whether the resolution of an alert is too old to be retried under these keys.
pub(crate) fn is_past_retention(cx: &Context<'_>, keys: &[Key], entry: &alert::Entry) -> bool {
    let now = cx.state.now.wall;
    let age = now.since(entry.alert.ends_at.at.max(entry.alert.updated_at));
    age > cx.log.retention().max(RESOLUTION_RETRY_MIN)
        && now.since(cx.state.downtime.resumed_at()) > RESOLUTION_RETRY_MIN
        && !keys.iter().any(|key| has(cx.log.pending_alerts(key), entry.nflog_hash))
}

/// Returns whether an alert resolved so long ago that its page would be old, and no recipient under
/// these keys lacks its page or its resolution. A group with a flush `interval` can do without it.
pub(crate) fn is_unneeded(
    cx: &Context<'_>,
    keys: &[Key],
    entry: &alert::Entry,
    interval: Duration,
) -> bool {
    let hash = entry.nflog_hash;
    let is_needed = |key| cx.log.backlog(key).has_page(hash) || cx.log.may_be_firing(key, hash);
    cx.state.now.wall.since(entry.alert.ends_at.at.max(entry.alert.updated_at))
        > interval + PENDING_GRACE
        && !keys.iter().any(is_needed)
}

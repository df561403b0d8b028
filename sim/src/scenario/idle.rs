//! How long a test has to continue after its last event, so that no new notification is missed.

use std::{collections::BTreeSet, time::Duration};

use campana_config::Config;
use campana_core::{simulation::pending, time::Timestamp};
use campana_labels::Labels;
use campana_model::{alert::Alert, page_label::is_page, route::Route};
use campana_snapshot::View;

/// How far a test looks ahead.
const HORIZON: Duration = Duration::from_secs(366 * 86_400);
/// An alert that ends later than this is one that the test never resolves.
const ENDLESS: Duration = Duration::from_secs(5 * 366 * 86_400);
/// The longest wait between two attempts of a summary of old pages.
const SUMMARY_WAIT_MAX: Duration = Duration::from_hours(1);
/// The resolution of time intervals.
const MINUTE: Duration = Duration::from_secs(60);

/// A duration for which a test has to continue.
pub(super) struct Wait {
    pub(super) duration: Duration,
    /// Whether every pending notification is certain to be attempted in it.
    pub(super) is_unmuted: bool,
}

/// Returns how long to continue before asking again; `None` if only repeats can follow.
/// `old_pages` are the alerts that wait for a summary, and `may_fail` says that the test has an
/// outage.
///
/// # Errors
/// An alert or a silence ends too far ahead.
pub(super) fn next_wait<'a>(
    view: &View,
    old_pages: impl Iterator<Item = &'a Labels>,
    may_fail: bool,
) -> Result<Option<Wait>, String> {
    let now = view.at.wall;
    let alerts = view.alerts.iter().map(|(_, entry)| &entry.alert);
    let firing: Vec<_> = alerts.filter(|alert| !alert.is_resolved(now)).collect();
    // The server renews the alerts of missing heartbeats and of pages by hand.
    let is_posted = |alert: &&&Alert| {
        !is_page(&alert.labels) && view.heartbeats().iter().all(|own| !own.raises(&alert.labels))
    };
    let alert_ends =
        firing.iter().filter(is_posted).map(|it| it.ends_at.at).filter(|end| *end < now + ENDLESS);
    let silences = view.silences.iter().filter(|silence| silence.ends_at > now);
    let silences = silences.filter(|it| firing.iter().any(|alert| it.matches(&alert.labels)));
    let timeouts = view.heartbeats().iter().filter(|it| !it.is_missing).map(|it| it.due_at());
    let windows = firing.iter().flat_map(|it| view.config.muting_windows(&it.labels, now));
    let window_ends = windows.filter_map(|it| it.occurrence(&view.config.intervals, now)?.ends_at);
    let on_call = timeouts.chain(window_ends).filter(|at| *at <= now + HORIZON);
    let on_call = on_call.chain(pending::steps(view, true));
    if let Some(last) = alert_ends.chain(silences.map(|it| it.ends_at)).chain(on_call).max() {
        if last > now + HORIZON {
            return Err("an alert or a silence ends more than a year later; add `until:`".into());
        }
        let duration = last.since(now) + Duration::from_secs(1);
        return Ok(Some(Wait { duration, is_unmuted: false }));
    }
    let mut is_unmuted = true;
    let mut unmuted_from = |route: &Route, from: Timestamp| {
        let unmuted = first_unmuted(&view.config, route, from)?;
        is_unmuted &=
            route.mute_time_intervals.is_empty() && route.active_time_intervals.is_empty();
        Some(unmuted)
    };
    let flushes = pending::groups(view).into_iter().filter_map(|group| {
        let route = view.config.tree.route(group.route);
        let flush = view.wall_at(group.next_flush).max(now);
        let unmuted = unmuted_from(route, flush)?;
        Some(if unmuted == flush { flush } else { unmuted + route.group_interval })
    });
    let last_flush = flushes.max();
    // The summary of old pages has no group. Once their route is unmuted, its next attempt is at
    // most an hour away.
    let mut routes = BTreeSet::new();
    for labels in old_pages {
        let mut own = Vec::new();
        view.config.tree.matches(labels, &mut own);
        routes.extend(own);
    }
    let unmuted = routes.into_iter().filter_map(|id| unmuted_from(view.config.tree.route(id), now));
    let last_summary = unmuted.max().map(|at| at + SUMMARY_WAIT_MAX);
    let Some(last) = last_flush.max(last_summary) else { return Ok(None) };
    let duration = last.since(now) + pending::delivery_time(&view.config, may_fail);
    Ok(Some(Wait { duration, is_unmuted }))
}

/// Returns the first time from `from` on at which no time interval mutes a route.
fn first_unmuted(config: &Config, route: &Route, from: Timestamp) -> Option<Timestamp> {
    let minutes = std::iter::successors(Some(from), |at| Some(*at + MINUTE));
    let count = (HORIZON.as_secs() / MINUTE.as_secs()) as usize;
    minutes.take(count).find(|at| config.muted_by(route, *at).is_empty())
}

//! When time intervals have muted a route in the past.

use core::{iter::successors, ops::RangeInclusive};

use campana_base::time::Timestamp;
use campana_config::Config;
use campana_model::route::Route;

/// Returns the last time within a period at which a route's time intervals stopped muting it, or
/// may have.
pub(crate) fn last_end(
    config: &Config,
    route: &Route,
    period: RangeInclusive<Timestamp>,
) -> Option<Timestamp> {
    let mut was_muted = false;
    let ends = states(config, route, period)
        .filter(|(_, is_muted)| core::mem::replace(&mut was_muted, *is_muted));
    ends.map(|(at, _)| at).last()
}

/// Returns whether time intervals have muted a route at some time of a period. A sender's start can
/// make that decades long, so the search stops at the first mute.
pub(crate) fn has_any(config: &Config, route: &Route, period: RangeInclusive<Timestamp>) -> bool {
    states(config, route, period).any(|(_, is_muted)| is_muted)
}

/// Returns the start of a period and each boundary of a route's time intervals in it, with whether
/// the route is muted from then on.
fn states(
    config: &Config,
    route: &Route,
    period: RangeInclusive<Timestamp>,
) -> impl Iterator<Item = (Timestamp, bool)> {
    let names = route.mute_time_intervals.iter().chain(&route.active_time_intervals);
    let next = move |at: &Timestamp| {
        names.clone().filter_map(|name| config.intervals.next_boundary(name, *at)).min()
    };
    successors(Some(*period.start()), next)
        .take_while(move |at| at <= period.end())
        .map(|at| (at, !config.muted_by(route, at).is_empty()))
}

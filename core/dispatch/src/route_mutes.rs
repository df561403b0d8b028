//! When time intervals have muted a route in the past.

use core::ops::RangeInclusive;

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
    let names = route.mute_time_intervals.iter().chain(&route.active_time_intervals);
    let next = |at| names.clone().filter_map(|name| config.intervals.next_boundary(name, at)).min();
    let (mut from, mut ended) = (*period.start(), None);
    while let Some(boundary) = next(from).filter(|boundary| boundary <= period.end()) {
        if !config.muted_by(route, from).is_empty() {
            ended = Some(boundary);
        }
        from = boundary;
    }
    ended
}

/// Returns whether time intervals have muted a route at some time of a period.
pub(crate) fn has_any(config: &Config, route: &Route, period: RangeInclusive<Timestamp>) -> bool {
    !period.is_empty()
        && (!config.muted_by(route, *period.end()).is_empty()
            || last_end(config, route, period).is_some())
}

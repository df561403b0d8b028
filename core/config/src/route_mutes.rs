//! When time intervals mute a route.

use alloc::{sync::Arc, vec::Vec};
use core::{iter::successors, ops::RangeInclusive};

use campana_base::time::Timestamp;
use campana_model::route::Route;

use crate::Config;

impl Config {
    /// Returns the time intervals that mute a route's groups at a given time: its active time
    /// intervals if none of them matches, and its mute time intervals that match.
    pub fn muted_by(&self, route: &Route, at: Timestamp) -> Vec<Arc<str>> {
        let active = &route.active_time_intervals;
        let muting = self.intervals.holding(&route.mute_time_intervals, at);
        if !active.is_empty() && self.intervals.holding(active, at).is_empty() {
            return active.iter().cloned().chain(muting).collect();
        }
        muting
    }

    /// Returns `from` and each later boundary of a route's time intervals, with whether the route
    /// is muted from then on. If the route has time intervals, this need not end.
    #[doc(hidden)]
    pub fn mute_states(
        &self,
        route: &Route,
        from: Timestamp,
    ) -> impl Iterator<Item = (Timestamp, bool)> {
        let names = route.mute_time_intervals.iter().chain(&route.active_time_intervals);
        let next = move |at: &Timestamp| {
            names.clone().filter_map(|name| self.intervals.next_boundary(name, *at)).min()
        };
        successors(Some(from), next).map(|at| (at, !self.muted_by(route, at).is_empty()))
    }

    /// Returns the last time within a period at which a route's time intervals stopped muting it,
    /// or may have.
    #[doc(hidden)]
    pub fn last_mute_end(
        &self,
        route: &Route,
        period: RangeInclusive<Timestamp>,
    ) -> Option<Timestamp> {
        let mut was_muted = false;
        let ends = self
            .mute_states(route, *period.start())
            .take_while(|(at, _)| at <= period.end())
            .filter(|(_, is_muted)| core::mem::replace(&mut was_muted, *is_muted));
        ends.map(|(at, _)| at).last()
    }
}

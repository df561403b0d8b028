//! When a new alert may replace another one of its group, and so take over its timer.

use super::{Cluster, Facts, Firing, PROCESSING};
use crate::{
    rules,
    schedule::{Span, Times},
};

/// Returns when each alert may take over a timer. `firing` is by alert and member, without holds.
pub(super) fn takeovers(cluster: &Cluster<'_>, firing: &[Vec<Firing>]) -> Vec<Times> {
    let (alerts, settings) = (&cluster.schedule.alerts, cluster.schedule.settings);
    let window = window(cluster);
    // By then a flush has seen both the end and the start.
    let seen = 2.0 * window + settings.group_wait + rules::SAME_POST_WITHIN;
    let of_alert = |alert: usize| {
        let is_sibling =
            |other: &usize| *other != alert && alerts[*other].group == alerts[alert].group;
        let siblings = (0..alerts.len()).filter(is_sibling).flat_map(|other| &firing[other]);
        let near_end = Times::from_iter(siblings.map(ends)).widened(window, window);
        let posts =
            firing[alert].iter().flat_map(|own| own.posts.iter().map(move |post| (own, post)));
        let starts = posts.filter(|(_, post)| post.fires()).filter_map(|(own, post)| {
            let start = if post.has_start { post.times.from.min(post.at) } else { post.at };
            let may_start = post.has_start || !own.valid.must.contains(post.at - 0.001);
            (may_start && near_end.contains(start)).then_some(Span::new(post.at, start + seen))
        });
        starts.collect()
    };
    (0..alerts.len()).map(of_alert).collect()
}

/// Returns how far the start of a replacement can be from the end of its predecessor. Ends are
/// compared in whole seconds.
fn window(cluster: &Cluster<'_>) -> f64 {
    cluster.schedule.settings.group_interval + 1.0 + 2.0 * cluster.skew + PROCESSING
}

/// Returns the times that a member may take for the end of a firing.
fn ends(firing: &Firing) -> Times {
    let unsure = firing.kept.may.widened(0.0, 0.001).minus(&firing.valid.must);
    let resolutions = firing.posts.iter().filter(|post| !post.fires());
    let posted = resolutions.map(|post| Span::new(post.times.until, post.times.until + 0.001));
    unsure.iter().chain(posted).collect()
}

impl Facts<'_> {
    /// Returns when an alert may take over a timer, and since when that may have run: the start of
    /// the chain of alerts that may have replaced each other.
    pub(super) fn find_inherited_timers(&self, alert: usize) -> Vec<(Span, f64)> {
        if self.settings.is_per_alert {
            return Vec::new();
        }
        let since = |takeover: Span| (takeover, self.chain_start(alert, takeover));
        self.takeovers[alert].iter().map(since).collect()
    }

    fn chain_start(&self, alert: usize, takeover: Span) -> f64 {
        // The end can be up to two windows before the flush that passes the timer on.
        let reach = takeover.length() + 2.0 * window(&self.cluster);
        let (mut start, mut pending, mut seen) =
            (takeover.from, vec![(alert, takeover)], Vec::new());
        while let Some((new, takeover)) = pending.pop() {
            for old in self.siblings(new).filter(|old| *old != new) {
                // A count outlasts a flap.
                let firings = self.anywhere(old, |state| &state.firing.kept.may);
                let firings = firings.widened(0.0, self.tick() + self.lateness());
                let near = takeover.widened(reach, 0.0);
                for firing in firings.iter().filter(|firing| firing.overlaps(near)) {
                    if !seen.contains(&(old, firing)) {
                        seen.push((old, firing));
                        start = start.min(firing.from);
                        let earlier = self.takeovers[old].iter().filter(|own| own.overlaps(firing));
                        pending.extend(earlier.map(|own| (old, own)));
                    }
                }
            }
        }
        start
    }
}

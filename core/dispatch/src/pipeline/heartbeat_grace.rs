//! Keeps a heartbeat's alert muted for its grace period after a time interval or a silence, so that
//! a paused job has time to resume. A maintenance window is prolonged instead.

use alloc::vec::Vec;
use core::time::Duration;

use campana_base::time::{Timestamp, earliest};
use campana_config::Config;
use campana_model::route::Route;
use campana_snapshot::metrics::Suppressed;

use super::{Flush, Scratch, Sources, entry_of};

/// Mutes the firing alerts of heartbeats whose mutes have just ended on schedule.
#[inline]
pub(super) fn apply(flush: &mut Flush<'_>, sources: Sources<'_>, scratch: &mut Scratch) {
    let route = flush.route;
    let has_intervals =
        || !route.mute_time_intervals.is_empty() || !route.active_time_intervals.is_empty();
    if sources.config.extensions().heartbeats.has_graces()
        && (has_intervals() || !sources.silences.is_empty())
    {
        mute(flush, sources, scratch);
    }
}

fn mute(flush: &mut Flush<'_>, sources: Sources<'_>, scratch: &mut Scratch) {
    let heartbeats = &sources.config.extensions().heartbeats;
    let (mut after_interval, mut after_silence) = (Vec::new(), Vec::new());
    for &id in &flush.alerts {
        let alert = &entry_of(sources.alerts, id).alert;
        let grace = heartbeats.grace_of(&alert.labels);
        let Some(grace) = grace.filter(|_| !alert.is_resolved(flush.now)) else { continue };
        let interval = interval_end(sources.config, flush.route, flush.tick, grace);
        let period = flush.now - grace..=flush.now;
        let silence = sources.silences.scheduled_end(&alert.labels, period, &mut scratch.silences);
        let Some(ended) = interval.max(silence) else { continue };
        if interval.is_some() { &mut after_interval } else { &mut after_silence }.push(id);
        flush.grace_ends = earliest(flush.grace_ends, Some(ended + grace));
    }
    for (reason, muted) in
        [(Suppressed::MuteTimeInterval, after_interval), (Suppressed::Silence, after_silence)]
    {
        if !muted.is_empty() {
            flush.suppress(reason, muted);
        }
    }
}

/// Returns when the intervals last stopped muting a route, if that is within `grace` before `tick`.
fn interval_end(
    config: &Config,
    route: &Route,
    tick: Timestamp,
    grace: Duration,
) -> Option<Timestamp> {
    let names = route.mute_time_intervals.iter().chain(&route.active_time_intervals);
    let next = |at| names.clone().filter_map(|name| config.intervals.next_boundary(name, at)).min();
    let (mut from, mut ended) = (tick - grace, None);
    while let Some(boundary) = next(from).filter(|boundary| *boundary <= tick) {
        if !config.muted_by(route, from).is_empty() {
            ended = Some(boundary);
        }
        from = boundary;
    }
    ended
}

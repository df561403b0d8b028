//! Keeps a heartbeat's alert muted for its grace period after a time interval or a silence, so that
//! a paused job has time to resume. A maintenance window is prolonged instead.

use alloc::vec::Vec;

use campana_base::time::earliest;
use campana_snapshot::metrics::Suppressed;

use super::{Flush, Scratch, Sources, entry_of};

/// Mutes the firing alerts of heartbeats whose mutes have just ended on schedule.
#[inline]
pub(super) fn apply(flush: &mut Flush<'_>, sources: Sources<'_>, scratch: &mut Scratch) {
    if sources.config.extensions().heartbeats.has_graces()
        && (flush.route.has_time_intervals() || !sources.silences.is_empty())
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
        let interval = sources.config.last_mute_end(flush.route, flush.tick - grace..=flush.tick);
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

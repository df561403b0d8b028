//! Notices forward jumps of the wall clock. Schedules follow that clock, and timers do not.

use alloc::sync::Arc;
use core::time::Duration;

use campana_base::time::{Instant, Now, Timestamp};
use campana_model::on_call::{Heartbeat, Period};

/// A smaller difference between the two clocks is not a jump.
const JUMP_MIN: Duration = Duration::from_secs(2);

/// The bounds of the time between two readings of the clock in an idle process. Between them, it is
/// the shortest grace, so that a jump delays no alert by much more than its own wait.
const READING_INTERVAL_MIN: Duration = Duration::from_secs(1);
const READING_INTERVAL_MAX: Duration = Duration::from_secs(60);

/// The last reading of both clocks.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClockWatch {
    last: Now,
    interval: Duration,
}

impl ClockWatch {
    /// Returns a watch if any heartbeat has a schedule. It continues an `old` one.
    pub(super) fn new(heartbeats: &[Arc<Heartbeat>], old: Option<Self>, now: Now) -> Option<Self> {
        let scheduled = heartbeats.iter().filter(|own| matches!(own.period, Period::Schedule(_)));
        let grace = scheduled.map(|heartbeat| heartbeat.grace()).min()?;
        let interval = grace.clamp(READING_INTERVAL_MIN, READING_INTERVAL_MAX);
        Some(Self { last: old.map_or(now, |old| old.last), interval })
    }

    /// Returns when to [read](Self::read) the clock.
    pub(super) fn next_at(&self, now: Now) -> Instant {
        if self.jumped_from(now).is_some() {
            now.instant
        } else {
            self.last.instant + self.interval
        }
    }

    /// Reads the clock. If it has jumped forward, returns the time that it would otherwise show.
    pub(super) fn read(&mut self, now: Now) -> Option<Timestamp> {
        let from = self.jumped_from(now);
        self.last = now;
        from
    }

    fn jumped_from(&self, now: Now) -> Option<Timestamp> {
        let steady = self.last.wall + now.instant.since(self.last.instant);
        (now.wall > steady + JUMP_MIN).then_some(steady)
    }
}

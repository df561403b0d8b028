//! Graceful shutdown: finishes the notifications in flight, writes the final checkpoint, drains
//! events and spans, and then leaves the cluster.

use core::time::Duration;

use crate::{
    limits::{EVENT_DRAIN, SHUTDOWN_GRACE, SPAN_DRAIN},
    time::{Deadline, Instant, Reason, earliest},
};

/// The progress of a graceful shutdown.
#[derive(Debug, Default)]
pub(super) struct Shutdown {
    stage: Stage,
    /// When notifications in flight are cancelled; `None` once that has happened.
    grace_ends: Option<Instant>,
    /// When draining of events and spans began.
    drains: Option<Instant>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    /// No shutdown was requested.
    #[default]
    Running,
    /// Notifications and pending acknowledgements finish.
    Finishing,
    /// The final checkpoint is in progress. One that started earlier does not count, because it may
    /// lack later changes.
    Saving,
    /// Events and spans are exported.
    Draining,
    /// The departure is gossiped to the peers.
    Leaving,
    Stopped,
}

/// The next step of a shutdown.
pub(super) enum Step {
    /// Write the final checkpoint.
    Save,
    /// Export the remaining events and spans.
    Drain,
}

impl Shutdown {
    /// Starts the shutdown. Returns `false` if it had already started.
    pub(super) fn begin(&mut self, now: Instant) -> bool {
        let is_first = self.stage == Stage::Running;
        if is_first {
            (self.stage, self.grace_ends) = (Stage::Finishing, Some(now + SHUTDOWN_GRACE));
        }
        is_first
    }

    pub(super) fn has_begun(&self) -> bool {
        self.stage != Stage::Running
    }

    /// Returns whether only events and spans remain to be exported.
    pub(super) const fn is_draining(&self) -> bool {
        self.drains.is_some()
    }

    /// Returns whether the node has emitted `Output::Stopped`.
    pub(super) fn is_stopped(&self) -> bool {
        self.stage == Stage::Stopped
    }

    pub(super) fn deadline(&self, now: Instant) -> Option<Deadline> {
        let steps = [SPAN_DRAIN, EVENT_DRAIN];
        let next = |since: Instant| steps.map(|step| since + step).into_iter().find(|at| *at > now);
        let at = earliest(self.grace_ends, self.drains.and_then(next))?;
        Some(Deadline { at, reason: Reason::Shutdown })
    }

    /// Returns `true`, once, when the grace period for notifications has ended.
    pub(super) fn is_grace_over(&mut self, now: Instant) -> bool {
        self.grace_ends.take_if(|at| *at <= now).is_some()
    }

    /// Records that the final checkpoint has started.
    pub(super) const fn on_saving(&mut self) {
        self.stage = Stage::Saving;
    }

    /// Records that nothing remains to be exported.
    pub(super) const fn on_drained(&mut self) {
        self.stage = Stage::Leaving;
    }

    /// Records that the node has left its cluster, or has none.
    pub(super) const fn on_departed(&mut self) {
        self.stage = Stage::Stopped;
    }

    /// Records that the final checkpoint was written or has failed.
    pub(super) fn on_saved(&mut self) {
        if self.stage == Stage::Saving {
            self.stage = Stage::Draining;
        }
    }

    /// Returns the next step. `is_quiet` means that no notification or acknowledgement is pending.
    pub(super) fn next(&self, is_quiet: bool) -> Option<Step> {
        match self.stage {
            Stage::Finishing if is_quiet => Some(Step::Save),
            Stage::Draining => Some(Step::Drain),
            _ => None,
        }
    }

    /// Returns how long events and spans have been draining. The first call starts the clock and
    /// returns `None`.
    pub(super) fn drained_for(&mut self, now: Instant) -> Option<Duration> {
        let since = self.drains.replace(self.drains.unwrap_or(now))?;
        Some(now.since(since))
    }
}

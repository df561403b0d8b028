//! Graceful shutdown: finishes the notifications in flight, writes the final checkpoint, drains
//! events and spans, and then leaves the cluster.

use core::time::Duration;

use campana_base::time::{Deadline, Instant, Reason, earliest};

use super::Scheduler;
use crate::engine::{recorder::EVENT_DRAIN, tracing::SPAN_DRAIN};

/// How long a shutdown waits for in-flight notifications before it abandons them. Alertmanager's
/// value.
pub const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);

/// The progress of a graceful shutdown.
#[derive(Debug, Default)]
pub(super) struct Shutdown {
    stage: Stage,
    /// When notifications in flight are cancelled; `None` once that has happened.
    grace_ends: Option<Instant>,
    /// When draining of events and spans began.
    draining_since: Option<Instant>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    /// No shutdown was requested.
    #[default]
    Running,
    /// Notifications in flight, and responses that wait for the disk, finish.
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
pub(in crate::engine) enum ShutdownStep {
    /// Write the final checkpoint.
    Save,
    /// Export the remaining events and spans.
    Drain,
}

impl Scheduler {
    /// Starts the shutdown. Returns `false` if it had already started.
    pub(in crate::engine) fn begin_shutdown(&mut self, now: Instant) -> bool {
        let is_first = self.shutdown.stage == Stage::Running;
        if is_first {
            self.shutdown.stage = Stage::Finishing;
            self.shutdown.grace_ends = Some(now + SHUTDOWN_GRACE);
        }
        is_first
    }

    pub(in crate::engine) fn is_shutting_down(&self) -> bool {
        self.shutdown.stage != Stage::Running
    }

    /// Returns whether only events and spans remain to be exported.
    pub(in crate::engine) const fn is_draining(&self) -> bool {
        self.shutdown.draining_since.is_some()
    }

    /// Returns whether the engine has emitted `Output::Stopped`.
    pub(in crate::engine) fn is_stopped(&self) -> bool {
        self.shutdown.stage == Stage::Stopped
    }

    pub(in crate::engine) fn shutdown_deadline(&self, now: Instant) -> Option<Deadline> {
        let steps = [SPAN_DRAIN, EVENT_DRAIN];
        let next = |since: Instant| steps.map(|step| since + step).into_iter().find(|at| *at > now);
        let at = earliest(self.shutdown.grace_ends, self.shutdown.draining_since.and_then(next))?;
        Some(Deadline { at, reason: Reason::Shutdown })
    }

    /// Returns `true`, once, when the grace period for notifications has ended.
    pub(in crate::engine) fn is_grace_over(&mut self, now: Instant) -> bool {
        self.shutdown.grace_ends.take_if(|at| *at <= now).is_some()
    }

    /// Records that the final checkpoint has started.
    pub(in crate::engine) const fn on_saving(&mut self) {
        self.shutdown.stage = Stage::Saving;
    }

    /// Records that nothing remains to be exported.
    pub(in crate::engine) const fn on_drained(&mut self) {
        self.shutdown.stage = Stage::Leaving;
    }

    /// Records that the engine has left its cluster, or has none.
    pub(in crate::engine) const fn on_departed(&mut self) {
        self.shutdown.stage = Stage::Stopped;
    }

    /// Records that the final checkpoint was written or has failed.
    pub(in crate::engine) fn on_saved(&mut self) {
        if self.shutdown.stage == Stage::Saving {
            self.shutdown.stage = Stage::Draining;
        }
    }

    /// Returns the next step. `is_quiet` means that no notification is in flight and no response
    /// waits for the disk.
    pub(in crate::engine) fn next_shutdown_step(&self, is_quiet: bool) -> Option<ShutdownStep> {
        match self.shutdown.stage {
            Stage::Finishing if is_quiet => Some(ShutdownStep::Save),
            Stage::Draining => Some(ShutdownStep::Drain),
            _ => None,
        }
    }

    /// Returns how long events and spans have been draining. The first call starts the clock and
    /// returns `None`.
    pub(in crate::engine) fn drained_for(&mut self, now: Instant) -> Option<Duration> {
        let Some(since) = self.shutdown.draining_since else {
            self.shutdown.draining_since = Some(now);
            return None;
        };
        Some(now.since(since))
    }
}

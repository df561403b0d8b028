//! Graceful shutdown: finishes the notifications in flight, writes the final checkpoint, drains
//! events and spans, and then leaves the cluster.

use core::time::Duration;

use super::{Node, Output, observation::Observation};
use crate::{
    api::Reply,
    event::Event,
    history::detail::Detail,
    limits::{EVENT_DRAIN, LEAVE_WAIT, SHUTDOWN_GRACE, SPAN_DRAIN},
    time::{Deadline, Instant, Now, Reason, earliest},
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
enum Step {
    /// Write the final checkpoint.
    Save,
    /// Export the remaining events and spans.
    Drain,
}

impl Shutdown {
    /// Starts the shutdown. Returns `false` if it had already started.
    fn begin(&mut self, now: Instant) -> bool {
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
    fn is_grace_over(&mut self, now: Instant) -> bool {
        self.grace_ends.take_if(|at| *at <= now).is_some()
    }

    /// Records that the final checkpoint was written or has failed.
    pub(super) fn on_saved(&mut self) {
        if self.stage == Stage::Saving {
            self.stage = Stage::Draining;
        }
    }

    /// Returns the next step. `is_quiet` means that no notification or acknowledgement is pending.
    fn next(&self, is_quiet: bool) -> Option<Step> {
        match self.stage {
            Stage::Finishing if is_quiet => Some(Step::Save),
            Stage::Draining => Some(Step::Drain),
            _ => None,
        }
    }

    /// Returns how long events and spans have been draining. The first call starts the clock and
    /// returns `None`.
    fn drained_for(&mut self, now: Instant) -> Option<Duration> {
        let since = self.drains.replace(self.drains.unwrap_or(now))?;
        Some(now.since(since))
    }
}

impl Node {
    pub(super) fn on_shutdown(&mut self, now: Now) {
        if !self.shutdown.begin(now.instant) {
            return;
        }
        self.abort_regrouping(now);
        self.record_detail(now, Detail::Stopping);
        self.notifier.stop();
        self.pump(now);
        for call in self.reloads.give_up() {
            self.outputs.push_back(Output::Reply(call, Reply::Stopping));
        }
    }

    /// Cancels the remaining deliveries when the grace period has ended.
    pub(super) fn on_grace(&mut self, now: Now) {
        if self.shutdown.is_grace_over(now.instant) && !self.notifier.deliveries().is_empty() {
            let sends = self.notifier.deliveries().len() as u64;
            self.log(Event::ShutdownCut { sends, requests: 0 });
            self.notifier.deliveries_mut().cancel_all(now.instant);
            self.pump(now);
        }
    }

    /// Advances the shutdown, if one was requested.
    pub(super) fn try_stop(&mut self) {
        if !self.shutdown.has_begun() {
            return;
        }
        let is_quiet = self.notifier.deliveries().is_empty() && !self.storage.has_pending_acks();
        match self.shutdown.next(is_quiet) {
            // A checkpoint that is already in progress must finish first.
            Some(Step::Save) if self.checkpoint() => self.shutdown.stage = Stage::Saving,
            Some(Step::Drain) => self.drain(),
            Some(Step::Save) | None => {}
        }
    }

    /// Waits a limited time for events and spans to be exported.
    fn drain(&mut self) {
        let now = self.now;
        let waited = self.shutdown.drained_for(now.instant);
        if waited.is_none() {
            self.report(now, &Observation::Stopping);
            self.record_shutdown(now);
            self.dispatch_events(now);
            self.write_history(now, true);
            self.export_spans(now);
        }
        let waited = waited.unwrap_or_default();
        if waited >= SPAN_DRAIN {
            let export = self.observers.tracer.give_up();
            self.outputs.extend(export.map(Output::Cancel));
        }
        if waited >= EVENT_DRAIN {
            self.drop_events();
        }
        if !self.observers.is_idle() || (self.tokens.is_saving() && waited < EVENT_DRAIN) {
            return;
        }
        self.shutdown.stage = Stage::Leaving;
        if self.cluster.is_some() {
            self.with_cluster(now, |cluster, at| cluster.leave(at, LEAVE_WAIT));
        } else {
            self.on_departed();
        }
    }

    /// Emits the final output, after the state is saved and the node has left the cluster.
    pub(super) fn on_departed(&mut self) {
        self.shutdown.stage = Stage::Stopped;
        self.outputs.push_back(Output::Stopped);
    }
}

//! The orderly end: notifications under way come first, then the last checkpoint, then events and
//! spans, and at last the goodbye to the peers.

use core::time::Duration;

use super::{Node, Output, happened::Happened};
use crate::{
    api::Reply,
    event::Event,
    history::detail::Detail,
    limits::{EVENT_DRAIN, LEAVE_WAIT, SHUTDOWN_GRACE, SPAN_DRAIN},
    time::{Deadline, Instant, Now, Reason, earliest},
};

/// How far an end is that was asked for.
#[derive(Debug, Default)]
pub(super) struct Ending {
    stage: Stage,
    /// When notifications under way are given up; `None` once that has happened.
    grace_ends: Option<Instant>,
    /// Since when only events and spans are still to go out.
    drains: Option<Instant>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    /// Nobody asked for it.
    #[default]
    None,
    /// Notifications end, and promises are kept.
    Finishing,
    /// The last checkpoint is under way. One that was begun before does not count: it may miss what
    /// came since.
    Saving,
    /// Events and spans go out.
    Draining,
    /// The peers are told.
    Leaving,
    Over,
}

/// What an end needs next.
enum Step {
    /// The last checkpoint.
    Save,
    /// To let events and spans go out.
    Drain,
}

impl Ending {
    /// Begins; `false` says that it had begun before.
    fn begin(&mut self, now: Instant) -> bool {
        let is_first = self.stage == Stage::None;
        if is_first {
            (self.stage, self.grace_ends) = (Stage::Finishing, Some(now + SHUTDOWN_GRACE));
        }
        is_first
    }

    pub(super) fn has_begun(&self) -> bool {
        self.stage != Stage::None
    }

    /// Tells whether only events and spans are still to go out.
    pub(super) const fn is_draining(&self) -> bool {
        self.drains.is_some()
    }

    /// Tells whether the node has said its last word.
    pub(super) fn is_over(&self) -> bool {
        self.stage == Stage::Over
    }

    pub(super) fn deadline(&self, now: Instant) -> Option<Deadline> {
        let steps = [SPAN_DRAIN, EVENT_DRAIN];
        let next = |since: Instant| steps.map(|step| since + step).into_iter().find(|at| *at > now);
        let at = earliest(self.grace_ends, self.drains.and_then(next))?;
        Some(Deadline { at, reason: Reason::Shutdown })
    }

    /// Tells, once, that the patience with notifications is over.
    fn is_grace_over(&mut self, now: Instant) -> bool {
        self.grace_ends.take_if(|at| *at <= now).is_some()
    }

    /// Notes that the last checkpoint was written, or cannot be.
    pub(super) fn on_saved(&mut self) {
        if self.stage == Stage::Saving {
            self.stage = Stage::Draining;
        }
    }

    /// Returns what is to be done next; `is_quiet` says that no notification and no promise is
    /// under way.
    fn next(&self, is_quiet: bool) -> Option<Step> {
        match self.stage {
            Stage::Finishing if is_quiet => Some(Step::Save),
            Stage::Draining => Some(Step::Drain),
            _ => None,
        }
    }

    /// Returns for how long events and spans have been going out. Without an answer yet, they
    /// begin to.
    fn drained_for(&mut self, now: Instant) -> Option<Duration> {
        let since = self.drains.replace(self.drains.unwrap_or(now))?;
        Some(now.since(since))
    }
}

impl Node {
    pub(super) fn on_shutdown(&mut self, now: Now) {
        if !self.ending.begin(now.instant) {
            return;
        }
        self.cut_regrouping(now);
        self.remember_detail(now, Detail::Stopping);
        self.notifier.stop();
        self.pump(now);
        for call in self.reloads.give_up() {
            self.outputs.push_back(Output::Reply(call, Reply::Stopping));
        }
    }

    /// Gives up what is still under way when the grace period has passed.
    pub(super) fn on_grace(&mut self, now: Now) {
        if self.ending.is_grace_over(now.instant) && !self.notifier.deliveries().is_empty() {
            let sends = self.notifier.deliveries().len() as u64;
            self.log(Event::ShutdownCut { sends, requests: 0 });
            self.notifier.deliveries_mut().cancel_all(now.instant);
            self.pump(now);
        }
    }

    /// Goes on with an end that was asked for.
    pub(super) fn try_stop(&mut self) {
        if !self.ending.has_begun() {
            return;
        }
        let is_quiet = self.notifier.deliveries().is_empty() && !self.disk.has_promises();
        match self.ending.next(is_quiet) {
            // One that is under way already comes first.
            Some(Step::Save) if self.checkpoint() => self.ending.stage = Stage::Saving,
            Some(Step::Drain) => self.drain(),
            Some(Step::Save) | None => {}
        }
    }

    /// Waits until events and spans have gone out, for a while.
    fn drain(&mut self) {
        let now = self.now;
        let waited = self.ending.drained_for(now.instant);
        if waited.is_none() {
            self.report(now, &Happened::Ends);
            self.remember_end(now);
            self.hand_events_out(now);
            self.write_history(now, true);
            self.export_spans(now);
        }
        let waited = waited.unwrap_or_default();
        if waited >= SPAN_DRAIN {
            let export = self.watchers.tracer.give_up();
            self.outputs.extend(export.map(Output::Cancel));
        }
        if waited >= EVENT_DRAIN {
            self.give_events_up();
        }
        if !self.watchers.is_idle() || (self.tokens.is_saving() && waited < EVENT_DRAIN) {
            return;
        }
        self.ending.stage = Stage::Leaving;
        if self.cluster.is_some() {
            self.with_cluster(now, |cluster, at| cluster.leave(at, LEAVE_WAIT));
        } else {
            self.on_departed();
        }
    }

    /// Says the last word: everything is saved, and the peers know.
    pub(super) fn on_departed(&mut self) {
        self.ending.stage = Stage::Over;
        self.outputs.push_back(Output::Stopped);
    }
}

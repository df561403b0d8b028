//! On-call: [acknowledgements](acknowledge), [escalations](escalator) and [heartbeats]. All three
//! keep their records in the notification log, which the node publishes after each call.

mod acknowledge;
mod escalator;
mod heartbeats;

use alloc::{sync::Arc, vec::Vec};

use self::{
    escalator::{Escalator, Occasion},
    heartbeats::HeartbeatMonitor,
};
pub(super) use self::{
    escalator::{Selection, schedule, select},
    heartbeats::BeatSource,
};
use super::{
    notification_log::{Change, NotificationLog},
    pipeline::Flush,
    state::{State, StateRef},
};
use crate::{
    alert::AlertBatch,
    config::Config,
    history::detail::Detail,
    id::{AlertId, GroupId},
    nflog::{Entry, Key},
    on_call::{
        Acknowledgement, AcknowledgementDraft, AcknowledgementError, Acknowledgements, Heartbeat,
        HeartbeatStatus, escalation::Count,
    },
    silence::{NotFound, Silence},
    time::{Deadline, Instant, Now, Timestamp, earliest_of},
};

/// The timers of escalations and heartbeats.
#[derive(Debug, Default)]
pub(super) struct OnCall {
    escalator: Escalator,
    heartbeats: HeartbeatMonitor,
}

impl OnCall {
    /// Starts the timers after the state was restored.
    pub(super) fn start(&mut self, state: &StateRef<'_>, log: &mut NotificationLog) {
        self.escalator.recheck(state.now.instant, state.config);
        self.heartbeats.start(state, log);
    }

    /// Applies the active configuration after a reload.
    pub(super) fn configure(&mut self, state: &StateRef<'_>, log: &mut NotificationLog) {
        self.escalator.recheck(state.now.instant, state.config);
        self.heartbeats.configure(state, log);
    }

    /// Writes the records that were delayed, before a shutdown.
    pub(super) fn stop(&mut self, now: Now, log: &mut NotificationLog) {
        self.heartbeats.write_all(now, log);
    }

    pub(super) fn deadline(&self) -> Option<Deadline> {
        earliest_of([self.escalator.deadline(), self.heartbeats.deadline()])
    }

    /// Merges a peer's record. Returns whether it was stored, and so is to be relayed.
    pub(super) fn merge(
        &mut self,
        state: &StateRef<'_>,
        log: &mut NotificationLog,
        key: &Key,
        entry: Entry,
    ) -> bool {
        let now = state.now;
        if Heartbeat::owns(key) {
            let wins = entry.expires_at >= now.wall && log.get(key) < Some(&entry);
            self.heartbeats.on_peer_record(now, key, &entry, wins);
        }
        // Of two starts of an escalation, the earlier one can win even if its record is older.
        let is_wanted = !Count::owns(key) || self.escalator.on_peer_count(state, log, key, &entry);
        // The change is not gossiped as one of this node; the caller relays it.
        let is_stored = is_wanted && log.put(now.wall, key, entry, Change::Local);
        if is_stored && Acknowledgements::owns(key) {
            self.escalator.recheck(now.instant, state.config);
        }
        is_stored
    }
}

// Acknowledgements. Each change may move the steps of escalations.
impl OnCall {
    /// Acknowledges the matching alerts that fire now.
    pub(super) fn acknowledge(
        &mut self,
        now: Now,
        draft: &AcknowledgementDraft,
        state: &mut State,
        log: &mut NotificationLog,
    ) -> Result<Acknowledgement, AcknowledgementError> {
        let new = acknowledge::create(now.wall, draft, state, log)?;
        self.escalator.recheck(now.instant, state.config());
        Ok(new)
    }

    /// Ends an acknowledgement. Returns it, unless it had already ended.
    pub(super) fn expire_acknowledgement(
        &mut self,
        now: Now,
        id: &str,
        config: &Config,
        log: &mut NotificationLog,
    ) -> Result<Option<Acknowledgement>, NotFound> {
        let ended = acknowledge::expire(now.wall, id, log)?;
        Ok(ended.inspect(|_| self.escalator.recheck(now.instant, config)))
    }

    /// Handles an alert that fires again before a flush has seen it resolve: its acknowledgements
    /// end, and its escalations continue. The latter is skipped during a regrouping, when the
    /// routes of the alert may be those of another configuration.
    pub(super) fn on_refired(
        &mut self,
        state: &mut StateRef<'_>,
        log: &mut NotificationLog,
        id: AlertId,
        is_regrouping: bool,
    ) {
        if !is_regrouping {
            self.escalator.on_refired(state, log, id);
        }
        if acknowledge::on_resolved(state.now.wall, state.alert(id).nflog_hash, log) {
            self.escalator.recheck(state.now.instant, state.config);
        }
    }
}

// Escalations.
impl OnCall {
    /// Updates the escalations of a group at its flush, and ends the acknowledgements of its
    /// `resolved` alerts. Returns the alerts for the receivers of all its steps.
    #[inline]
    pub(super) fn on_flush<'c>(
        &mut self,
        state: &mut StateRef<'_>,
        log: &mut NotificationLog,
        config: &'c Config,
        flush: (GroupId, &Flush<'_>),
        resolved: &[(AlertId, Timestamp)],
    ) -> Vec<Selection<'c>> {
        let steps = if config.extensions().escalates(&flush.1.route.receiver) {
            self.escalator.evaluate(state, log, config, flush, Occasion::Flush)
        } else {
            Vec::new()
        };
        if !log.acknowledgements().is_empty() {
            for (alert, _) in resolved {
                acknowledge::on_resolved(state.now.wall, state.alert(*alert).nflog_hash, log);
            }
        }
        steps
    }

    /// Returns whether any group may have a step due.
    pub(super) fn has_due_steps(&self, now: Instant) -> bool {
        self.escalator.deadline().is_some_and(|it| it.at <= now)
    }

    /// Takes the next group that may have a step due.
    pub(super) fn pop_due(&mut self, state: &StateRef<'_>) -> Option<GroupId> {
        self.escalator.pop_due(state)
    }

    /// Returns the alerts for the receivers of a group's overdue steps, between two flushes.
    pub(super) fn overdue_steps<'c>(
        &mut self,
        state: &mut StateRef<'_>,
        log: &mut NotificationLog,
        config: &'c Config,
        preview: (GroupId, &Flush<'_>),
    ) -> Vec<Selection<'c>> {
        self.escalator.evaluate(state, log, config, preview, Occasion::Timer)
    }

    /// Restarts the escalations of the alerts that these silences muted until they `ended`.
    pub(super) fn on_unmuted(
        &mut self,
        state: &StateRef<'_>,
        log: &mut NotificationLog,
        ended: &[Arc<Silence>],
    ) {
        // A silence that was expired before its start has muted nothing.
        for silence in ended.iter().filter(|it| it.starts_at < it.ends_at) {
            self.escalator.on_unmuted(state, log, silence.ends_at, |it| silence.matches(it));
        }
    }
}

// Heartbeats.
impl OnCall {
    /// Records the beats in a post of alerts. Returns the resolutions to post.
    pub(super) fn on_posted(
        &mut self,
        state: &StateRef<'_>,
        log: &mut NotificationLog,
        batch: &AlertBatch,
    ) -> AlertBatch {
        let heartbeats = &state.config.extensions().heartbeats;
        let beats = HeartbeatMonitor::beats_in(heartbeats, batch, state.now);
        self.on_beats(state, log, &beats, BeatSource::Alert)
    }

    /// Records beats, as indexes of the configured heartbeats. Returns the resolutions to post.
    pub(super) fn on_beats(
        &mut self,
        state: &StateRef<'_>,
        log: &mut NotificationLog,
        beats: &[usize],
        source: BeatSource,
    ) -> AlertBatch {
        let mut posts = AlertBatch::new();
        for &index in beats {
            self.heartbeats.on_beat(state, log, (index, source), &mut posts);
        }
        posts
    }

    /// Handles up to `count` timers of heartbeats. Returns the alerts to post, or `None` if no
    /// timer is due. A new alert waits until the cluster `is_settled`.
    pub(super) fn check_heartbeats(
        &mut self,
        state: &StateRef<'_>,
        log: &mut NotificationLog,
        is_settled: bool,
        count: usize,
    ) -> Option<AlertBatch> {
        let is_due = self.heartbeats.deadline().is_some_and(|it| it.at <= state.now.instant);
        is_due.then(|| self.heartbeats.due(state, log, is_settled, count))
    }

    pub(super) fn heartbeat_statuses(&self) -> Arc<Vec<HeartbeatStatus>> {
        self.heartbeats.statuses()
    }

    /// Takes the long gaps between beats, for history.
    pub(super) fn take_beat_gaps(&mut self) -> Vec<Detail> {
        self.heartbeats.take_gaps()
    }

    /// Stops monitoring heartbeats for good: beats are ignored, and no alert is raised or resolved.
    pub(super) fn disable_heartbeats(&mut self) {
        self.heartbeats.disable();
    }
}

//! The methods through which the node records events in history.

use alloc::{collections::BTreeSet, string::ToString as _, sync::Arc};
use core::time::Duration;

use super::{
    packing::{Note, NoteKind, Report},
    peer::{self, PeerEntry},
};
use crate::{
    alert::PostedRef,
    delivery::{Attempted, End, Errand, Finished},
    event::Event,
    group::Landed,
    history::detail::{Detail, Outcome, Post, Target},
    id::{AlertId, DeliveryId},
    limits::HISTORY_STATE_MAX,
    metrics::FailureReason,
    nflog,
    node::{Node, notifier::Abandoned, observers},
    notify::{Integration, Told},
    silence,
    time::{Now, Stamp, Timestamp},
    trail::Who,
};

/// A notification that is delivered this long after it became due is recorded with its delay.
const DELAY_MIN: Duration = Duration::from_secs(30);

/// A turn that is later than this is recorded as a pause of the process.
const PAUSE_MIN: Duration = Duration::from_millis(50);

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

fn retrying(receiver: &str, integration: &Integration, group_key: &str, ago: Duration) -> Detail {
    let integration = observers::name(integration).to_string();
    let target = Target { receiver: receiver.into(), integration, group_key: group_key.into() };
    Detail::Retrying(target, micros(ago))
}

impl Node {
    /// Returns how long the next flush, which follows the current input, is overdue.
    fn lateness(&self, now: Now) -> Duration {
        self.groups.next_at().map_or(Duration::ZERO, |at| now.instant.since(at))
    }

    /// Records that an alert was posted as firing or resolved.
    pub(in crate::node) fn record_alert(&mut self, now: Now, id: AlertId) {
        let late = self.lateness(now);
        let Some(history) = &mut self.observers.history else { return };
        let Some(entry) = self.alerts.get(id) else { return };
        let (alert, hash) = (&entry.alert, entry.nflog_hash);
        let kind = if alert.is_resolved(now.wall) {
            NoteKind::Resolves { alert: alert.clone(), hash }
        } else {
            NoteKind::Fires { alert: alert.clone(), hash }
        };
        history.note_late(now, late, kind);
    }

    /// Records that a resolved alert has expired, before a post changes it. Possibly no flush has
    /// seen the expiry.
    pub(in crate::node) fn record_expiry(&mut self, now: Now, id: Option<AlertId>) {
        let has_expired = |id: &AlertId| {
            self.alerts.get(*id).is_some_and(|it| it.alert.ends_at.at > it.alert.updated_at)
        };
        if let Some(id) = id.filter(has_expired) {
            self.record_resolutions(now, &[(id, now.wall)]);
        }
    }

    /// Records a post of a firing alert, unless the alert still starts at `unless_start`.
    pub(in crate::node) fn record_post(
        &mut self,
        now: Now,
        id: AlertId,
        posted: &PostedRef<'_>,
        unless_start: Option<Timestamp>,
    ) {
        let entry = self.alerts.get(id).filter(|it| Some(it.alert.starts_at.at) != unless_start);
        let Some(entry) = entry else { return };
        let given = |stamp: Option<Stamp>| stamp.map(|it| it.at);
        let times = (given(posted.starts_at), given(posted.ends_at));
        let post = Post { hash: entry.nflog_hash, times, starts_at: entry.alert.starts_at.at };
        self.record_detail(now, Detail::Posted(post));
    }

    /// Records data for replays that is not shown as an event.
    pub(in crate::node) fn record_detail(&mut self, now: Now, detail: Detail) {
        if let Some(history) = &mut self.observers.history {
            history.note_detail(now, detail);
        }
    }

    /// Records a pause if the node's deadline has passed. Call it before the node's time moves.
    #[inline]
    pub(in crate::node) fn record_pause(&mut self, now: Now) {
        if now.instant <= self.now.instant + PAUSE_MIN || self.observers.history.is_none() {
            return;
        }
        let overdue = self.deadline().map(|it| now.instant.since(it.at.max(self.now.instant)));
        if let Some(overdue) = overdue.filter(|overdue| *overdue > PAUSE_MIN) {
            self.record_detail(now, Detail::Paused(micros(overdue)));
        }
    }

    /// Records the extended end times of alerts after a pause.
    pub(in crate::node) fn record_extension(&mut self, now: Now, has_changed: bool) {
        let Some(history) = &mut self.observers.history else { return };
        if self.alerts.len() <= HISTORY_STATE_MAX {
            history.note(now, NoteKind::Extended(self.alerts.snapshot(), has_changed));
        }
    }

    /// Records the receivers whose integrations a reload changed.
    pub(in crate::node) fn record_reload(&mut self, now: Now, changed: &BTreeSet<Arc<str>>) {
        self.record_detail(now, Detail::Reloaded(changed.iter().cloned().collect()));
    }

    /// Records a first attempt that failed. The notification itself is recorded when it ends, which
    /// a crash may prevent.
    pub(in crate::node) fn record_attempt(&mut self, now: Now, it: &Attempted) {
        let Some(history) = &mut self.observers.history else { return };
        history.last_attempt = it.took;
        if it.attempt == 1 && it.retried.is_some() {
            let detail = retrying(&it.receiver, &it.integration, &it.group_key, it.took);
            history.note_detail(now, detail);
        }
    }

    /// Records that a notification waits for its receiver.
    pub(in crate::node) fn record_throttled(&mut self, now: Now, id: DeliveryId) {
        let Some(history) = &mut self.observers.history else { return };
        if let Some(plan) = self.notifier.deliveries().plan(id) {
            let (key, ago) = (&plan.log_key, Duration::ZERO);
            history
                .note_detail(now, retrying(&key.receiver, &plan.integration, &key.group_key, ago));
        }
    }

    /// Records that an alert was posted as resolved again, in a case where that has an effect.
    pub(in crate::node) fn record_repeated_resolution(&mut self, now: Now, id: AlertId) {
        let late = self.lateness(now);
        let Some(history) = &mut self.observers.history else { return };
        let Some(entry) = self.alerts.get(id) else { return };
        if entry.alert.is_resolved(now.wall) {
            let kind = NoteKind::EndsAgain { alert: entry.alert.clone(), hash: entry.nflog_hash };
            history.note_late(now, late, kind);
        }
    }

    /// Records the alerts that were posted as resolved again during their group's flush. They stay
    /// in the group and are notified again.
    pub(in crate::node) fn record_retained(&mut self, now: Now, landed: &Landed) {
        let Some(history) = &mut self.observers.history else { return };
        if !landed.flight.errors.is_empty() || landed.flight.held {
            return;
        }
        for (id, posted_at) in &landed.flight.resolved {
            let Some(entry) = self.alerts.get(*id) else { continue };
            let alert = &entry.alert;
            if alert.updated_at != *posted_at && alert.is_resolved(now.wall) {
                let kind = NoteKind::EndsAgain { alert: alert.clone(), hash: entry.nflog_hash };
                let note = Note { at: alert.updated_at, late: Duration::ZERO, kind };
                history.push(now.instant, note);
            }
        }
    }

    /// Records the resolved alerts that a flush found.
    pub(in crate::node) fn record_resolutions(&mut self, now: Now, ended: &[(AlertId, Timestamp)]) {
        let Some(history) = &mut self.observers.history else { return };
        for (id, _) in ended {
            let Some(entry) = self.alerts.get(*id) else { continue };
            let alert = &entry.alert;
            let is_explicit = alert.ends_at.at <= alert.updated_at;
            let kind = NoteKind::Ends { hash: entry.nflog_hash, at: alert.ends_at.at, is_explicit };
            history.note(now, kind);
        }
    }

    /// Records a delivered or failed notification.
    pub(in crate::node) fn record_notification(&mut self, now: Now, finished: &Finished) {
        let has_peers = self.has_peers();
        let Some(history) = &mut self.observers.history else { return };
        let (reason, error) = match &finished.end {
            End::Delivered(reason) if finished.attempts > 0 => (reason.as_str(), ""),
            // A superseded notification counts if it was attempted: the receiver was down then.
            End::Failed { cause, error, .. }
                if *cause != FailureReason::ContextCanceled || finished.attempts > 0 =>
            {
                ("", &**error)
            }
            End::Delivered(_) | End::Failed { .. } | End::Skipped(_) => return,
        };
        let plan = &finished.plan;
        if plan.errand == Errand::Test {
            return;
        }
        let integration = Who { name: plan.integration.name, index: plan.integration.index };
        let waited = now.instant.since(plan.since);
        let is_plain = error.is_empty() && finished.attempts == 1 && waited < DELAY_MIN;
        let outcome = (!is_plain).then(|| Outcome {
            waited_us: micros(waited),
            last_attempt_us: micros(history.last_attempt),
            is_final: matches!(finished.end, End::Failed { is_final: true, .. }),
        });
        let entry = has_peers.then(|| self.nflog.get(&plan.log_key)).flatten();
        let report = Report {
            receiver: plan.notification.receiver.clone(),
            integration: integration.to_string(),
            group_key: plan.notification.group_key.clone(),
            reason,
            error: error.into(),
            attempts: finished.attempts,
            took: finished.took,
            alerts: plan.notification.alerts.clone(),
            sends_resolved: plan.integration.send_resolved,
            outcome,
            identity: entry.map(|entry| peer::identity(&plan.log_key, entry)),
        };
        history.note(now, NoteKind::Notification(report.into()));
    }

    /// Records abandoned alerts as a failed notification.
    pub(in crate::node) fn record_abandoned(&mut self, now: Now, abandoned: &Abandoned) {
        let Some(history) = &mut self.observers.history else { return };
        let report = Report {
            receiver: abandoned.key.receiver.clone(),
            integration: observers::integration_id_of(&abandoned.key).to_string(),
            group_key: abandoned.key.group_key.clone(),
            reason: "",
            error: abandoned.error(),
            attempts: 0,
            took: Duration::ZERO,
            alerts: abandoned
                .alerts
                .iter()
                .map(|it| Told { resolved: false, ..it.clone() })
                .collect(),
            sends_resolved: false,
            outcome: None,
            identity: None,
        };
        history.note(now, NoteKind::Notification(report.into()));
    }

    /// Records the notification that a peer's log entry proves, if any. The entry replaces one from
    /// `replaced_at`.
    pub(in crate::node) fn record_peer(
        &mut self,
        now: Now,
        key: &nflog::Key,
        entry: nflog::Entry,
        replaced_at: Option<Timestamp>,
    ) {
        let Some(history) = &mut self.observers.history else { return };
        // An older entry may be this member's own, from a disk that it has lost, or one that has
        // expired here and that a peer has renewed.
        let known_until = replaced_at.unwrap_or(self.nflog.swept_until()).max(self.started_at);
        if let Some(entry) = PeerEntry::new(&self.config, key, entry, known_until) {
            history.note(now, NoteKind::Peer(entry.into()));
        }
    }

    /// Records the current version of a silence.
    pub(in crate::node) fn record_silence(&mut self, now: Now, id: &silence::Id) {
        let late = self.lateness(now);
        let Some(history) = &mut self.observers.history else { return };
        if let Some(silence) = self.silences.table().get(&id.0) {
            history.note_late(now, late, NoteKind::Silence(silence.clone()));
        }
    }

    /// Records the active configuration.
    pub(in crate::node) fn record_config(&mut self, now: Now) {
        if let Some(history) = &mut self.observers.history {
            history.note(now, NoteKind::Config(self.config.clone()));
        }
    }

    /// Records that a cluster member joined or left.
    pub(in crate::node) fn record_member(&mut self, now: Now, event: &Event) {
        let Some(history) = &mut self.observers.history else { return };
        let (peer, has_joined) = match event {
            Event::PeerJoined { peer, .. } => (peer, true),
            Event::PeerLeft { peer, .. } => (peer, false),
            _ => return,
        };
        history.note(now, NoteKind::Member { name: peer.clone(), has_joined });
    }

    /// Records that the process stops.
    pub(in crate::node) fn record_shutdown(&mut self, now: Now) {
        if let Some(history) = &mut self.observers.history {
            history.note(now, NoteKind::Stops(self.alerts.snapshot()));
        }
    }
}

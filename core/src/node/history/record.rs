//! What the node notes for history, where it happens.

use alloc::{collections::BTreeSet, string::ToString as _, sync::Arc};
use core::time::Duration;

use super::{
    packing::{Note, Noted, Report},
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
    node::{Node, notifier::Abandoned, watch},
    notify::{Integration, Told},
    silence,
    time::{Now, Stamp, Timestamp},
    trail::Who,
};

/// A notification that is delivered so long after it became due is recorded with its delay.
const DELAY_MIN: Duration = Duration::from_secs(30);

/// A turn that is later than this is recorded as a pause of the process.
const PAUSE_MIN: Duration = Duration::from_millis(50);

fn micros(span: Duration) -> u64 {
    u64::try_from(span.as_micros()).unwrap_or(u64::MAX)
}

fn retrying(receiver: &str, integration: &Integration, group_key: &str, ago: Duration) -> Detail {
    let integration = watch::name(integration).to_string();
    let target = Target { receiver: receiver.into(), integration, group_key: group_key.into() };
    Detail::Retrying(target, micros(ago))
}

impl Node {
    /// Returns for how long a group's turn has been due that comes after what is taken now.
    fn lateness(&self, now: Now) -> Duration {
        self.groups.next_at().map_or(Duration::ZERO, |at| now.instant.since(at))
    }

    /// Notes that an alert was posted, and fires or has ended.
    pub(in crate::node) fn remember_alert(&mut self, now: Now, id: AlertId) {
        let late = self.lateness(now);
        let Some(history) = &mut self.watchers.history else { return };
        let Some(entry) = self.alerts.get(id) else { return };
        let (alert, hash) = (&entry.alert, entry.nflog_hash);
        let what = if alert.is_resolved(now.wall) {
            Noted::Resolves { alert: alert.clone(), hash }
        } else {
            Noted::Fires { alert: alert.clone(), hash }
        };
        history.note_late(now, late, what);
    }

    /// Notes that a resolved alert has expired, before a post changes it. No flush may have
    /// noticed.
    pub(in crate::node) fn remember_expiry(&mut self, now: Now, id: Option<AlertId>) {
        let has_expired = |id: &AlertId| {
            self.alerts.get(*id).is_some_and(|it| it.alert.ends_at.at > it.alert.updated_at)
        };
        if let Some(id) = id.filter(has_expired) {
            self.remember_ends(now, &[(id, now.wall)]);
        }
    }

    /// Notes a post of a firing alert, unless the alert still starts at `unless_start`.
    pub(in crate::node) fn remember_post(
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
        self.remember_detail(now, Detail::Posted(post));
    }

    /// Notes something that is not an event.
    pub(in crate::node) fn remember_detail(&mut self, now: Now, detail: Detail) {
        if let Some(history) = &mut self.watchers.history {
            history.note_detail(now, detail);
        }
    }

    /// Notes a pause if the node's deadline has passed. Call it before the node's time moves.
    #[inline]
    pub(in crate::node) fn remember_pause(&mut self, now: Now) {
        if now.instant <= self.now.instant + PAUSE_MIN || self.watchers.history.is_none() {
            return;
        }
        let overdue = self.deadline().map(|it| now.instant.since(it.at.max(self.now.instant)));
        if let Some(overdue) = overdue.filter(|overdue| *overdue > PAUSE_MIN) {
            self.remember_detail(now, Detail::Paused(micros(overdue)));
        }
    }

    /// Notes the ends that alerts have after a pause.
    pub(in crate::node) fn remember_extension(&mut self, now: Now, has_changed: bool) {
        let Some(history) = &mut self.watchers.history else { return };
        if self.alerts.len() <= HISTORY_STATE_MAX {
            history.note(now, Noted::Extended(self.alerts.snapshot(), has_changed));
        }
    }

    /// Notes the receivers whose integrations a reload changed.
    pub(in crate::node) fn remember_reload(&mut self, now: Now, changed: &BTreeSet<Arc<str>>) {
        self.remember_detail(now, Detail::Reloaded(changed.iter().cloned().collect()));
    }

    /// Notes a first attempt that failed. The notification itself is recorded when it ends, which a
    /// crash may prevent.
    pub(in crate::node) fn remember_attempt(&mut self, now: Now, it: &Attempted) {
        let Some(history) = &mut self.watchers.history else { return };
        history.last_attempt = it.took;
        if it.attempt == 1 && it.retried.is_some() {
            let detail = retrying(&it.receiver, &it.integration, &it.group_key, it.took);
            history.note_detail(now, detail);
        }
    }

    /// Notes that a notification waits for its receiver.
    pub(in crate::node) fn remember_throttled(&mut self, now: Now, id: DeliveryId) {
        let Some(history) = &mut self.watchers.history else { return };
        if let Some(plan) = self.notifier.deliveries().plan(id) {
            let (key, ago) = (&plan.log_key, Duration::ZERO);
            history
                .note_detail(now, retrying(&key.receiver, &plan.integration, &key.group_key, ago));
        }
    }

    /// Notes that the end of an alert was posted once more, where that makes a difference.
    pub(in crate::node) fn remember_end_again(&mut self, now: Now, id: AlertId) {
        let late = self.lateness(now);
        let Some(history) = &mut self.watchers.history else { return };
        let Some(entry) = self.alerts.get(id) else { return };
        if entry.alert.is_resolved(now.wall) {
            let what = Noted::EndsAgain { alert: entry.alert.clone(), hash: entry.nflog_hash };
            history.note_late(now, late, what);
        }
    }

    /// Notes the ends that were posted once more while their group was told: they stay in it, and
    /// are told again.
    pub(in crate::node) fn remember_kept(&mut self, now: Now, landed: &Landed) {
        let Some(history) = &mut self.watchers.history else { return };
        if !landed.flight.errors.is_empty() || landed.flight.held {
            return;
        }
        for (id, posted_at) in &landed.flight.resolved {
            let Some(entry) = self.alerts.get(*id) else { continue };
            let alert = &entry.alert;
            if alert.updated_at != *posted_at && alert.is_resolved(now.wall) {
                let what = Noted::EndsAgain { alert: alert.clone(), hash: entry.nflog_hash };
                let note = Note { at: alert.updated_at, late: Duration::ZERO, what };
                history.push(now.instant, note);
            }
        }
    }

    /// Notes which alerts have ended, as a flush finds it.
    pub(in crate::node) fn remember_ends(&mut self, now: Now, ended: &[(AlertId, Timestamp)]) {
        let Some(history) = &mut self.watchers.history else { return };
        for (id, _) in ended {
            let Some(entry) = self.alerts.get(*id) else { continue };
            let alert = &entry.alert;
            let is_said = alert.ends_at.at <= alert.updated_at;
            let what = Noted::Ends { hash: entry.nflog_hash, at: alert.ends_at.at, is_said };
            history.note(now, what);
        }
    }

    /// Notes what somebody was told, or could not be told.
    pub(in crate::node) fn remember_told(&mut self, now: Now, finished: &Finished) {
        let has_peers = self.has_company();
        let Some(history) = &mut self.watchers.history else { return };
        let (reason, error) = match &finished.end {
            End::Delivered(reason) if finished.attempts > 0 => (reason.as_str(), ""),
            // What gave way to something newer counts if it was tried: the receiver was away then.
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
        history.note(now, Noted::Told(report.into()));
    }

    /// Records alerts that were given up, as a failed notification.
    pub(in crate::node) fn remember_abandoned(&mut self, now: Now, abandoned: &Abandoned) {
        let Some(history) = &mut self.watchers.history else { return };
        let report = Report {
            receiver: abandoned.key.receiver.clone(),
            integration: watch::who_of(&abandoned.key).to_string(),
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
        history.note(now, Noted::Told(report.into()));
    }

    /// Notes the notification that a peer's log entry proves, if any. The entry replaces one from
    /// `replaced_at`.
    pub(in crate::node) fn remember_peer(
        &mut self,
        now: Now,
        key: &nflog::Key,
        entry: nflog::Entry,
        replaced_at: Option<Timestamp>,
    ) {
        let Some(history) = &mut self.watchers.history else { return };
        // An older entry may be this member's own, from a disk that it has lost.
        let known_until = replaced_at.unwrap_or_default().max(self.started_at);
        if let Some(entry) = PeerEntry::new(&self.config, key, entry, known_until) {
            history.note(now, Noted::Peer(entry.into()));
        }
    }

    /// Notes a silence as it is now.
    pub(in crate::node) fn remember_silence(&mut self, now: Now, id: &silence::Id) {
        let late = self.lateness(now);
        let Some(history) = &mut self.watchers.history else { return };
        if let Some(silence) = self.silences.table().get(&id.0) {
            history.note_late(now, late, Noted::Silence(silence.clone()));
        }
    }

    /// Notes the configuration in force.
    pub(in crate::node) fn remember_config(&mut self, now: Now) {
        if let Some(history) = &mut self.watchers.history {
            history.note(now, Noted::Config(self.config.clone()));
        }
    }

    /// Notes members of the cluster that came or went.
    pub(in crate::node) fn remember_member(&mut self, now: Now, event: &Event) {
        let Some(history) = &mut self.watchers.history else { return };
        let (peer, is_there) = match event {
            Event::PeerJoined { peer, .. } => (peer, true),
            Event::PeerLeft { peer, .. } => (peer, false),
            _ => return,
        };
        history.note(now, Noted::Member { name: peer.clone(), is_there });
    }

    /// Notes that the program ends.
    pub(in crate::node) fn remember_end(&mut self, now: Now) {
        if let Some(history) = &mut self.watchers.history {
            history.note(now, Noted::Stops(self.alerts.snapshot()));
        }
    }
}

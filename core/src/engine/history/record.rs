//! The methods through which the engine records events in history.

use alloc::{
    collections::BTreeSet,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::Event,
    id::{AlertId, DeliveryId},
    time::{Deadline, Instant, Now, Stamp, Timestamp},
};
use campana_dispatch::{
    delivery::{Attempted, End, Finished},
    naming::{integration_id_of, integration_name},
    notifier::{Undelivered, Wait},
    pipeline::Flush,
};
use campana_gossip::Cluster;
use campana_integrations::{Integration, NotificationAlert};
use campana_model::{
    alert::{
        Change, PostedRef,
        firing::{self, Cause, Transition, Update},
    },
    decision_log::IntegrationId,
    group::FlushResult,
    nflog,
    on_call::{
        Acknowledgement,
        record::{Content, Id},
        store::Changed,
    },
    silence,
};
use campana_snapshot::metrics::FailureReason;
use campana_storage::history::{
    PageUpdate,
    detail::{Coverage, CoverageChange, Detail, Outcome, Post, Target},
    on_call::ESCALATION_REASON,
};

use super::{
    History,
    duty::duty,
    packing::{Note, NoteKind, Report},
    peer::{self, PeerEntry},
};
use crate::engine::observation::{Observation, ObserverContext};

/// Maximum alerts, and notification log entries, in the snapshot at the start of a history file. A
/// larger snapshot is omitted: it would take more space than the events.
pub(crate) const HISTORY_STATE_MAX: usize = 20_000;

/// A notification that is delivered this long after it became due is recorded with its delay.
const DELAY_MIN: Duration = Duration::from_secs(30);

/// A turn that is later than this is recorded as a pause of the process.
const PAUSE_MIN: Duration = Duration::from_millis(50);

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

fn target(receiver: &str, integration: &Integration, group_key: &str) -> Target {
    let integration = integration_name(integration).to_string();
    Target { receiver: receiver.into(), integration, group_key: group_key.into() }
}

/// Returns how long the next flush, which follows the current input, is overdue. The result is zero
/// only if none is due: a heartbeat can raise its alert at the very instant of a flush.
fn lateness(cx: &ObserverContext<'_>) -> Duration {
    let due = cx.groups.next_at().filter(|at| *at <= cx.now.instant);
    due.map_or(Duration::ZERO, |at| cx.now.instant.since(at).max(Duration::from_micros(1)))
}

impl History {
    /// Records an observation, if history keeps its kind.
    #[inline(always)]
    pub(in crate::engine) fn observe(
        &mut self,
        cx: &ObserverContext<'_>,
        observation: &Observation<'_>,
    ) {
        match observation {
            Observation::Abandoned(abandoned) => {
                let error = abandoned.error();
                self.record_failure(cx, &abandoned.key, &abandoned.alerts, error, Duration::ZERO)
            }
            Observation::Undelivered(Undelivered { key, alerts, error, lost_at, .. }) => {
                let age = lost_at.map(|at| cx.now.wall.since(at)).unwrap_or_default();
                self.record_failure(cx, key, alerts, error.clone(), age)
            }
            Observation::Attempted(attempted) => self.record_attempt(cx, attempted),
            // A replay applies the limit itself, so this wait is not an outage.
            Observation::Delayed(_, Wait::Limit) => {}
            Observation::Delayed(id, Wait::Call) => self.record_wait(cx, *id, Detail::Queued),
            Observation::Delayed(id, wait) if wait.is_receiver() => {
                self.record_wait(cx, *id, |target| Detail::Retrying(target, 0))
            }
            Observation::Finished(finished) => self.record_notification(cx, finished),
            Observation::FlushEnded(_, flush_result) => self.record_retained(cx, flush_result),
            Observation::Muted { flush } => self.record_mutes(cx, flush),
            Observation::SilenceChanged(id, _) => self.record_silence(cx, id),
            Observation::Extended { has_changed } => self.record_extension(cx, *has_changed),
            Observation::Rejoined(id) => self.record_repeated_resolution(cx, *id),
            Observation::Restarted(id, end) => self.record_new_start(cx, *id, *end),
            Observation::Resolved(ended) => self.record_resolutions(cx, ended),
            Observation::RecordChanged { changed, key, entry } => {
                self.record_on_call(cx, changed, key, entry)
            }
            Observation::AcknowledgementEnded(acknowledgement) => {
                self.record_timeout(cx, acknowledgement)
            }
            Observation::EntryMerged(key, replaced_at) => self.record_peer(cx, key, *replaced_at),
            Observation::SilenceMerged(id) => self.record_silence(cx, id),
            Observation::ReceiversChanged(names) => self.record_reload(cx, names),
            Observation::Updated { update, posted, has_revoked } => {
                self.record_update(cx, update, posted, *has_revoked)
            }
            Observation::PostedOpen { update, posted } => self.record_open_post(cx, update, posted),
            Observation::Switched => self.record_config(cx),
            Observation::Cluster(event) => self.record_member(cx, event),
            Observation::Audited(record) => {
                self.note_detail(cx.now, Detail::Audit((*record).clone()))
            }
            Observation::ReplyIgnored(reply) => {
                self.note_detail(cx.now, Detail::IgnoredReply((*reply).clone()))
            }
            Observation::Noted(detail) => self.note_detail(cx.now, (*detail).clone()),
            Observation::Stopping => self.record_shutdown(cx),
            _ => {}
        }
    }

    /// Returns the record of a pause if the `deadline` of an engine that last ran at `before` has
    /// long passed.
    #[inline]
    pub(in crate::engine) fn pause_since(
        now: Now,
        before: Instant,
        deadline: impl FnOnce() -> Option<Deadline>,
    ) -> Option<Detail> {
        if now.instant <= before + PAUSE_MIN {
            return None;
        }
        let overdue = now.instant.since(deadline()?.at.max(before));
        (overdue > PAUSE_MIN).then(|| Detail::Paused(micros(overdue)))
    }

    /// Records that an alert was posted as firing or resolved.
    fn record_alert(&mut self, cx: &ObserverContext<'_>, id: AlertId) {
        let late = lateness(cx);

        let Some(entry) = cx.alerts.get(id) else { return };
        let alert = &entry.alert;
        let hash = entry.nflog_hash;
        let kind = if alert.is_resolved(cx.now.wall) {
            NoteKind::Resolves { alert: alert.clone(), hash }
        } else {
            NoteKind::Fires { alert: alert.clone(), hash }
        };
        self.note_late(cx.now, late, kind);
    }

    /// Records a post that did more than renew an alert. `has_revoked` says that it revoked the end
    /// of a firing.
    fn record_update(
        &mut self,
        cx: &ObserverContext<'_>,
        update: &Update,
        posted: &PostedRef<'_>,
        has_revoked: bool,
    ) {
        let Update { id, transition, change, before, .. } = *update;
        let Some(entry) = cx.alerts.get(id) else { return };
        let hash = entry.nflog_hash;
        let starts_at = entry.alert.starts_at.at;
        match transition {
            // The alert may be older than this process, and it makes its group wait.
            Transition::New if entry.alert.is_resolved(cx.now.wall) => {
                return self.record_repeated_resolution(cx, id);
            }
            // Possibly no flush has seen the expiry.
            Transition::Refired(end) | Transition::Resolved(Some(end))
                if end.cause == Cause::Expired =>
            {
                self.note(cx.now, NoteKind::Ends { hash, at: end.at, is_explicit: false });
            }
            _ => {}
        }
        if matches!(transition, Transition::New | Transition::Refired(_)) {
            self.mutes.begin_firing(entry);
        }
        if change == Change::Life {
            self.record_alert(cx, id);
        }
        let is_first_since_downtime = before.at < cx.downtime.resumed_at();
        let affects_replay =
            is_first_since_downtime || has_revoked || starts_at != before.starts_at;
        if transition == Transition::Renewed && affects_replay {
            let given = |stamp: Option<Stamp>| stamp.map(|stamp| stamp.at);
            let times = (given(posted.starts_at), given(posted.ends_at));
            self.note_detail(cx.now, Detail::Posted(Post { hash, times, starts_at }));
        }
    }

    /// Records a post that can decide whether an alert is a single post.
    fn record_open_post(
        &mut self,
        cx: &ObserverContext<'_>,
        update: &Update,
        posted: &PostedRef<'_>,
    ) {
        let Some(entry) = cx.alerts.get(update.id) else { return };
        let (hash, has_end) = (entry.nflog_hash, posted.ends_at.is_some());
        let timeout = cx.config.resolve_timeout;
        if let Some(is_followed) =
            self.first_posts.on_post(cx.now.wall, (hash, update), has_end, timeout)
        {
            let given = |stamp: Option<Stamp>| stamp.map(|stamp| stamp.at);
            let times = (given(posted.starts_at), given(posted.ends_at));
            let post = Post { hash, times, starts_at: entry.alert.starts_at.at };
            self.note_detail(cx.now, Detail::OpenPost(post, is_followed));
        }
    }

    /// Records that an alert began a new firing after a time in which no member ran, or after it
    /// has lingered.
    fn record_new_start(&mut self, cx: &ObserverContext<'_>, id: AlertId, end: firing::End) {
        let Some(entry) = cx.alerts.get(id) else { return };
        self.mutes.begin_firing(entry);
        self.note_detail(cx.now, Detail::NewStart);
        // Without a downtime since its last post, the alert has fired until now.
        let has_lingered = end.at >= cx.downtime.resumed_at();
        if has_lingered {
            self.note_detail(cx.now, Detail::Began(end.at));
        }
        let at = if has_lingered { cx.now.wall } else { end.at };
        self.note(cx.now, NoteKind::Ends { hash: entry.nflog_hash, at, is_explicit: false });
        self.record_alert(cx, id);
    }

    /// Records the extended end times of alerts after a pause.
    fn record_extension(&mut self, cx: &ObserverContext<'_>, has_changed: bool) {
        if cx.alerts.len() <= HISTORY_STATE_MAX {
            self.note(cx.now, NoteKind::Extended { alerts: cx.alerts.snapshot(), has_changed });
        }
    }

    /// Records the receivers whose integrations a reload changed.
    fn record_reload(&mut self, cx: &ObserverContext<'_>, changed: &BTreeSet<Arc<str>>) {
        self.note_detail(cx.now, Detail::Reloaded(changed.iter().cloned().collect()));
    }

    /// Records a first attempt that failed. The notification itself is recorded when it ends, which
    /// a crash may prevent.
    fn record_attempt(&mut self, cx: &ObserverContext<'_>, attempted: &Attempted) {
        let Attempted { receiver, integration, group_key, took, .. } = attempted;
        self.last_attempt = *took;
        if attempted.attempt == 1 && attempted.retried.is_some() {
            let detail = Detail::Retrying(target(receiver, integration, group_key), micros(*took));
            self.note_detail(cx.now, detail);
        }
    }

    /// Records that a notification waits for its receiver.
    fn record_wait(
        &mut self,
        cx: &ObserverContext<'_>,
        id: DeliveryId,
        kind: fn(Target) -> Detail,
    ) {
        if let Some(plan) = cx.deliveries.plan(id) {
            let key = &plan.log_key;
            let target = target(&key.receiver, &plan.integration, &key.group_key);
            self.note_detail(cx.now, kind(target));
        }
    }

    /// Records that an alert was posted as resolved again, in a case where that has an effect.
    fn record_repeated_resolution(&mut self, cx: &ObserverContext<'_>, id: AlertId) {
        let late = lateness(cx);

        let Some(entry) = cx.alerts.get(id) else { return };
        if entry.alert.is_resolved(cx.now.wall) {
            let kind = NoteKind::EndsAgain { alert: entry.alert.clone(), hash: entry.nflog_hash };
            self.note_late(cx.now, late, kind);
        }
    }

    /// Records the alerts that were posted as resolved again during their group's flush. They stay
    /// in the group and are notified again.
    fn record_retained(&mut self, cx: &ObserverContext<'_>, flush_result: &FlushResult) {
        if !flush_result.flight.errors.is_empty() || flush_result.flight.held {
            return;
        }
        for (id, posted_at) in &flush_result.flight.resolved {
            let Some(entry) = cx.alerts.get(*id) else { continue };
            let alert = &entry.alert;
            if alert.updated_at != *posted_at && alert.is_resolved(cx.now.wall) {
                let kind = NoteKind::EndsAgain { alert: alert.clone(), hash: entry.nflog_hash };
                let note = Note { at: alert.updated_at, late: Duration::ZERO, kind };
                self.push(cx.now.instant, note);
            }
        }
    }

    /// Records why a flush has left alerts out.
    fn record_mutes(&mut self, cx: &ObserverContext<'_>, flush: &Flush<'_>) {
        // Only a new file empties the table, and none is started during a pause.
        if self.paused_until.is_some() {
            return;
        }
        for (cause, alerts) in self.mutes.update(cx, flush) {
            self.note_detail(cx.now, Detail::Muted(cause, alerts));
        }
    }

    /// Records the resolved alerts that a flush found.
    fn record_resolutions(&mut self, cx: &ObserverContext<'_>, ended: &[(AlertId, Timestamp)]) {
        for (id, _) in ended {
            let Some(entry) = cx.alerts.get(*id) else { continue };
            let alert = &entry.alert;
            self.first_posts.on_resolved(entry.nflog_hash);
            let is_explicit = firing::is_posted_resolved(alert);
            let kind = NoteKind::Ends { hash: entry.nflog_hash, at: alert.ends_at.at, is_explicit };
            self.note(cx.now, kind);
        }
    }

    /// Records a delivered or failed notification.
    fn record_notification(&mut self, cx: &ObserverContext<'_>, finished: &Finished) {
        let has_peers = cx.cluster.is_some_and(Cluster::has_company);

        let (reason, error) = match &finished.end {
            End::Delivered(_)
                if finished.attempts > 0 && cx.notifier.has_escalated(&finished.plan.log_key) =>
            {
                (ESCALATION_REASON, "")
            }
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
        if !plan.role.carries_pages() {
            return;
        }
        let integration =
            IntegrationId { name: plan.integration.name, index: plan.integration.index };
        let waited = cx.now.instant.since(plan.since);
        let is_plain = error.is_empty() && finished.attempts == 1 && waited < DELAY_MIN;
        let outcome = (!is_plain).then(|| Outcome {
            waited_us: micros(waited),
            last_attempt_us: micros(self.last_attempt),
            is_final: matches!(finished.end, End::Failed { is_final: true, .. }),
        });
        let entry = if has_peers { cx.log.get(&plan.log_key) } else { None };
        let first_start =
            || plan.notification.alerts.iter().map(|sent| sent.alert.starts_at.at).min();
        let report = Report {
            duty: duty(cx, &plan.log_key, first_start, reason == ESCALATION_REASON),
            receiver: plan.notification.receiver.clone(),
            integration: integration.to_string(),
            group_key: plan.notification.group_key.clone(),
            reason,
            error: error.into(),
            attempts: finished.attempts,
            took: finished.took,
            alerts: plan.notification.alerts.clone(),
            sends_resolved: plan.integration.send_resolved,
            is_fallback: plan.role.is_fallback(),
            outcome,
            identity: entry.map(|entry| peer::identity(&plan.log_key, entry)),
        };
        self.note(cx.now, NoteKind::Notification(report.into()));
    }

    /// Records abandoned or undelivered alerts as a failed notification. `took` is the age of a
    /// message that has reached nobody, by which reports find its record.
    fn record_failure(
        &mut self,
        cx: &ObserverContext<'_>,
        key: &nflog::Key,
        alerts: &[NotificationAlert],
        error: String,
        took: Duration,
    ) {
        let report = Report {
            duty: duty(cx, key, || None, false),
            receiver: key.receiver.clone(),
            integration: integration_id_of(key).to_string(),
            group_key: key.group_key.clone(),
            reason: "",
            error,
            attempts: 0,
            took,
            alerts: alerts
                .iter()
                .map(|alert| NotificationAlert { resolved: false, ..alert.clone() })
                .collect(),
            sends_resolved: false,
            is_fallback: false,
            outcome: None,
            identity: None,
        };
        self.note(cx.now, NoteKind::Notification(report.into()));
    }

    /// Records the notification that a peer's log entry proves, if any. The entry replaces one from
    /// `replaced_at`.
    fn record_peer(
        &mut self,
        cx: &ObserverContext<'_>,
        key: &nflog::Key,
        replaced_at: Option<Timestamp>,
    ) {
        // An older entry may be this member's own, from a disk that it has lost, or one that has
        // expired here and that a peer has renewed.
        let known_until = replaced_at.unwrap_or(cx.log.swept_until()).max(cx.started_at);
        if let Some(entry) = cx.log.get(key)
            && let Some(mut peer) = PeerEntry::new(cx.config, key, entry, known_until)
        {
            let counts = peer.entry.firing.iter().flat_map(|hash| cx.records.counts(*hash));
            let first_start = || counts.filter_map(|(_, count, _)| count.since).min();
            peer.duty = duty(cx, key, first_start, false);
            self.note(cx.now, NoteKind::Peer(peer.into()));
        }
    }

    /// Records the current version of a silence.
    fn record_silence(&mut self, cx: &ObserverContext<'_>, id: &silence::Id) {
        let late = lateness(cx);

        if let Some(silence) = cx.silences.table().get(&id.0) {
            self.note_late(cx.now, late, NoteKind::Silence(silence.clone()));
        }
    }

    /// Records an on-call record that was just written, if a replay needs it.
    fn record_on_call(
        &mut self,
        cx: &ObserverContext<'_>,
        changed: &Changed,
        key: &nflog::Key,
        entry: &nflog::Entry,
    ) {
        let detail = || Detail::Acknowledgement(key.clone(), entry.clone());
        let (hash, id) = match &changed.id {
            Id::Acknowledgement(_) => return self.note_detail(cx.now, detail()),
            Id::Override(_) => {
                return self.note_detail(cx.now, Detail::Override(key.clone(), entry.clone()));
            }
            Id::ManualEscalation(_) => {
                let detail = Detail::ManualEscalation(key.clone(), entry.clone());
                return self.note_detail(cx.now, detail);
            }
            Id::HandPage(id) => return self.record_page(cx, id, changed),
            Id::AcknowledgedFiring(hash, id) => (*hash, id),
            Id::Count(..)
            | Id::Expectation(..)
            | Id::Handoff(_)
            | Id::Heartbeat(..)
            | Id::ListStart(..)
            | Id::Message(_)
            | Id::Notice(..)
            | Id::Responder(..)
            | Id::Sender(..)
            | Id::ShortenedSilence(_) => return,
        };
        let all = cx.records.acknowledgements();
        let is_released = all.end_by_id(id, hash).is_some_and(|end| end.cause == Cause::Released);
        // A replay finds by itself that an acknowledged alert has resolved here.
        if !changed.is_shared || is_released {
            self.note_detail(cx.now, detail());
        }
        let Some(acknowledgement) = all.get(id) else { return };
        let had_ended =
            matches!(changed.old, Some(Content::AcknowledgedFiring(end)) if end.holds());
        // A member with a new disk also gets the ends of the last few days, which are not recorded.
        let is_recent = |end: &firing::End| {
            changed.is_shared
                || end.seen_at >= cx.started_at
                || cx.now.wall < acknowledgement.ends_at
        };
        let is_news = |end: &firing::End| end.holds() != had_ended && is_recent(end);
        if let Some(end) = all.end(acknowledgement, hash).filter(is_news) {
            let change = if end.holds() {
                CoverageChange::Ended(end.cause)
            } else {
                CoverageChange::Resumed
            };
            self.note_coverage(cx, acknowledgement, [hash].into(), change);
        }
    }

    /// Records the alerts of a page by hand that have begun or ended. A renewal has none.
    fn record_page(&mut self, cx: &ObserverContext<'_>, id: &str, changed: &Changed) {
        let Some(new) = cx.records.hand_pages().get(id) else { return };
        let old = match &changed.old {
            Some(Content::HandPage(old)) => Some(&**old),
            _ => None,
        };
        // A page that was made here is new, even if the clock was set back.
        let is_own = changed.is_shared && old.is_none();
        let since = if is_own { new.created_at } else { cx.started_at };
        for update in PageUpdate::between(old, new, since) {
            self.note_detail(cx.now, Detail::Page(update));
        }
    }

    /// Records that the duration of an acknowledgement has run out, if it still covered an alert.
    fn record_timeout(&mut self, cx: &ObserverContext<'_>, acknowledgement: &Acknowledgement) {
        let is_open = |hash: &u64| {
            cx.records.acknowledgements().end(acknowledgement, *hash).is_none_or(|end| !end.holds())
        };
        let alerts: Vec<u64> = acknowledgement.alerts.iter().copied().filter(is_open).collect();
        if !alerts.is_empty() {
            self.note_coverage(cx, acknowledgement, alerts, CoverageChange::TimedOut);
        }
    }

    fn note_coverage(
        &mut self,
        cx: &ObserverContext<'_>,
        acknowledgement: &Acknowledgement,
        alerts: Vec<u64>,
        change: CoverageChange,
    ) {
        let id = acknowledgement.id.clone();
        let created_by = acknowledgement.created_by.clone();
        self.note_detail(cx.now, Detail::Coverage(Coverage { id, created_by, alerts, change }));
    }

    /// Records the active configuration.
    fn record_config(&mut self, cx: &ObserverContext<'_>) {
        self.note(cx.now, NoteKind::Config(cx.config.clone()));
    }

    /// Records that a cluster member joined or left.
    fn record_member(&mut self, cx: &ObserverContext<'_>, event: &Event) {
        let (peer, has_joined) = match event {
            Event::PeerJoined { peer, .. } => (peer, true),
            Event::PeerLeft { peer, .. } => (peer, false),
            _ => return,
        };
        self.note(cx.now, NoteKind::Member { name: peer.clone(), has_joined });
    }

    /// Records that the process stops.
    fn record_shutdown(&mut self, cx: &ObserverContext<'_>) {
        self.note(cx.now, NoteKind::Stops(cx.alerts.snapshot()));
    }
}

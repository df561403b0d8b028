//! The path of an alert through the components: from its post to its groups, from a flush to the
//! receivers, and from there to the notification log, the journal and the peers. Silences and the
//! records of peers join this path.

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::ops::Range;

use campana_base::{
    event::{Event, SilenceChange},
    id::{AlertId, FlushId, GroupId},
    time::{Instant, Now, Timestamp},
};
use campana_config::{Config, Receiver};
use campana_dispatch::{
    context::Context,
    delivery::{Effect, End, Finished, Role},
    dispatcher::{
        self, Dispatcher,
        retries::{Retry, Subject},
    },
    notification_log::{self, Merged, is_outside},
    notifier::{self, Report},
    on_call::{self, Selection, acknowledge, escalate, evidence, false_alarms, hold, submissions},
    pipeline::Flush,
    state::{
        NewStart,
        lapses::{Lapse, LapseMessage},
        single_posts::{Check, Stage},
    },
    submission::{NO_FLUSH, Submission},
};
use campana_gossip::{Cluster, Source};
use campana_integrations::Integration;
use campana_labels::Labels;
use campana_model::{
    alert::{
        self, AlertBatch, AlertTimes, Change, Rejected,
        firing::{self, Evidence, Transition, Update},
    },
    group::{DeliveryError, FlushResult, KeepResolved},
    nflog::{self, Notified},
    on_call::{
        AcknowledgementDraft, AcknowledgementError, Escalated, EscalationDraft, OverrideDraft,
        job_result::{JobReport, Outcome},
        record::{self, Record},
        store::Changed,
    },
    silence::{self, Draft, Id, SetError, Silence},
};
use campana_snapshot::{
    metrics::Suppressed,
    request::{RequestError, Response},
};
use campana_storage::history::audit::ACKNOWLEDGE;

use super::{
    Engine, Handled, Output, Records, Work, access,
    exchange::FullState,
    observation::Observation,
    parts::Parts,
    phase::{Phase, Scope},
    recorder::Recorder,
    replication::Notice,
    scheduler::Task,
};

/// Maximum groups flushed per call. Remaining groups make the deadline "now", so that inputs are
/// handled between the batches of a burst.
pub const FLUSHES_PER_CALL_MAX: usize = 8;

/// The result of storing a batch of alerts.
struct Stored {
    /// The errors of the invalid alerts.
    errors: Vec<String>,
    /// The number of alerts that were posted as firing.
    firing: u64,
    /// Whether a response must wait for the journal.
    awaits_journal: bool,
}

/// An alert that had resolved and fires again.
struct RefiredAlert {
    id: AlertId,
    /// The start of the new firing according to the post.
    start: Option<Timestamp>,
}

/// The notification for the receiver of an escalation step.
struct StepSubmission<'c> {
    submission: Submission,
    receiver: &'c Receiver,
}

// Posts.
impl Engine {
    /// Stores the valid alerts of a batch and replies with the errors of the others.
    pub(super) fn post_alerts(&mut self, now: Now, batch: &AlertBatch) -> Handled {
        let Stored { errors, firing, awaits_journal } = self.store_alerts(now, batch);
        if self.state.config().extensions().heartbeats.has_matchers() {
            let posts = self.on_call.on_posted(&self.state.lend(now), &mut self.records, batch);
            self.publish_heartbeats(now, &posts);
        }
        let ended = batch.len() as u64 - firing;
        self.report(now, &Observation::Posted { firing, ended, errors: &errors });
        let response = Response::AlertsPosted(errors);
        if awaits_journal {
            Handled::Journaled(Ok(response), "the alerts were accepted")
        } else {
            Handled::Done(response)
        }
    }

    /// Stores the valid alerts of a batch, and adds them to their groups.
    fn store_alerts(&mut self, now: Now, batch: &AlertBatch) -> Stored {
        let mut errors = Vec::new();
        let resolve_timeout = self.state.config().resolve_timeout;
        let is_recorded = self.observers.recorder().is_some_and(Recorder::is_open);
        let mut firing = 0;
        let mut awaits_journal = false;
        let known = self.state.find_posted(batch);
        let mut repeated_resolutions = Vec::new();
        let mut refired = Vec::new();
        let mut fire_after_end = 0;
        let has_peers = self.replication.has_peers();
        for (posted, &known) in batch.iter().zip(&known) {
            let ends_at = posted.ends_at.filter(|end| !end.at.is_zero());
            if ends_at.is_none_or(|end| end.at > now.wall) {
                firing += 1;
            }
            let times =
                AlertTimes::new(posted.starts_at, posted.ends_at, resolve_timeout, now.wall);
            let times = match (times, posted.invalid) {
                (Ok(times), None) => times,
                (Err(error), _) | (_, Some(error)) => {
                    errors.push(error.to_string());
                    continue;
                }
            };
            let update = match self.state.upsert(now, known, &posted, times, has_peers) {
                Ok(update) => update,
                Err(Rejected::NameLimit { max }) => {
                    self.reject(now, &posted, max);
                    continue;
                }
            };
            let Update { id, transition, change, before, .. } = update;
            let fires = update.ends_at > now.wall;
            let start = firing::posted_start(&posted).map(|start| start.at);
            self.storage.note_post(now, &update);
            awaits_journal |= transition == Transition::New || self.storage.holds_up(id);
            if fires && transition != Transition::Renewed {
                fire_after_end += u64::from(times.ends_at.at < now.wall);
                for resolved_id in repeated_resolutions.drain(..) {
                    self.rejoin(now, resolved_id);
                }
            }
            let has_revoked = fires
                && !self.records.is_empty()
                && evidence::on_posted(&mut self.parts(now).cx, &update, start);
            if transition == Transition::Resolved(None) && !self.records.is_empty() {
                evidence::on_resolution_posted(&mut self.parts(now).cx, id);
            }
            if change == Change::Life
                || has_revoked
                || before.at < self.state.downtime().resumed_at()
            {
                self.report(
                    now,
                    &Observation::Updated { update: &update, posted: &posted, has_revoked },
                );
            }
            match transition {
                Transition::New => self.add_new(now, id, is_recorded),
                _ if self.phase() == Phase::Regrouping => {
                    self.reloader.complete_later(id, &mut self.state)
                }
                Transition::Renewed if !before.is_restored => self.complete(now, id),
                Transition::Renewed | Transition::Refired(_) => {
                    self.add_returned(now, &update, times.starts_at.at)
                }
                Transition::Resolved(_) => {
                    self.complete(now, id);
                    // Alertmanager creates a group for a repeated resolution and flushes it at
                    // once. That affects only a new alert later in the same post.
                    if self.state.alerts().get(id).is_some_and(|entry| entry.groups == 0) {
                        repeated_resolutions.push(id);
                    }
                }
            }
            if matches!(transition, Transition::Refired(_))
                && !update.was_kept_by_peer
                && (has_peers || !self.state.config().limits.is_empty())
            {
                refired.push(RefiredAlert { id, start });
            }
            if is_recorded {
                self.report(now, &Observation::Grouped(id));
            }
        }
        self.state.recycle(known);
        if !refired.is_empty() {
            self.check_refired(now, &refired);
        }
        if fire_after_end > 0 {
            self.effects.log(Event::AlertsFireAfterEnd { count: fire_after_end });
        }
        Stored { errors, firing, awaits_journal }
    }

    /// Adds an alert that was not known to its groups.
    fn add_new(&mut self, now: Now, id: AlertId, is_recorded: bool) {
        if is_recorded {
            self.report(now, &Observation::Created(id));
        }
        self.state.index_alert(id);
        if !self.reloader.place_later(id) {
            self.place(now, id);
            if !self.records.is_empty() {
                self.on_call.on_new(&mut self.state.lend(now), &self.records, id);
            }
            if !self.notifier.withheld_mut().is_empty() {
                self.notifier.withheld_mut().on_new(&mut self.state.lend(now), id);
            }
        }
    }

    /// Adjusts the groups of an alert that fires again, or is posted for the first time since it
    /// was restored.
    fn add_returned(&mut self, now: Now, update: &Update, starts_at: Timestamp) {
        let id = update.id;
        let refires = update.transition != Transition::Renewed;
        self.complete(now, id);
        self.state.align_groups(now, id, starts_at, refires);
        let state = &mut self.state.lend(now);
        if refires {
            self.on_call.on_refired(state, &self.records, id);
            self.notifier.withheld_mut().on_new(state, id);
        } else if !self.notifier.withheld_mut().is_empty() {
            self.notifier.withheld_mut().on_confirmed(state, id);
        }
    }

    /// Adds an alert to each of its groups that does not contain it yet.
    pub(super) fn place(&mut self, now: Now, id: AlertId) {
        self.state.place(now, id, &mut self.effects.logger(), |group, tree| {
            self.storage.note_group(now, group, tree)
        });
    }

    /// Brings the resolved alerts at these indexes back into their groups if a receiver may
    /// consider them firing.
    pub(super) fn rejoin_resolved(&mut self, now: Now, indexes: Range<u32>) {
        for id in indexes.map(AlertId) {
            let Some(entry) = self.state.alerts().get(id) else { continue };
            if is_outside(now.wall, entry)
                && self.nflog.is_open_anywhere(self.state.config(), entry)
            {
                self.place(now, id);
            }
        }
    }

    /// Returns a posted alert to the groups that it left, if that is necessary.
    #[inline(always)]
    pub(super) fn complete(&mut self, now: Now, id: AlertId) {
        // Alertmanager keeps a resolved alert in its groups for as long as it is posted, and
        // notifies again after every entry that lacks it.
        let is_mixed = || self.replication.cluster().is_some_and(Cluster::is_mixed);
        if self.state.is_incomplete(id) && (is_mixed() || self.must_rejoin(now, id)) {
            self.rejoin(now, id);
        }
    }

    /// Returns whether a posted alert must return to the groups that it left: it fires again, or a
    /// receiver was not notified of its resolution.
    fn must_rejoin(&self, now: Now, id: AlertId) -> bool {
        let entry = self.state.alerts().get(id).expect("it was just posted");
        entry.rejoins_when_posted
            || !entry.alert.is_resolved(now.wall)
            || self.nflog.is_open_anywhere(self.state.config(), entry)
    }

    pub(super) fn rejoin(&mut self, now: Now, id: AlertId) {
        self.state.begin_rejoin(id);
        self.report(now, &Observation::Rejoined(id));
        self.place(now, id);
    }

    /// Forces a notification for alerts that fire again while the log lists them as firing, if an
    /// unreachable peer may have sent their resolution, or if only a limit has held that back.
    fn check_refired(&mut self, now: Now, refired: &[RefiredAlert]) {
        let config = self.state.config();
        let mut records = Vec::new();
        let alerts = refired
            .iter()
            .filter_map(|alert| Some((self.state.alerts().get(alert.id)?, alert.start)));
        if self.replication.has_peers()
            && let Some(cluster) = self.replication.cluster()
        {
            let was_peer_unreachable = |_: &_, logged_at| {
                !cluster.have_stayed(now.instant.before(now.wall.since(logged_at)))
            };
            let alerts = alerts.clone().filter_map(|(alert, start)| Some((alert, start?)));
            records = self.nflog.mark_earlier_firings(now, config, alerts, was_peer_unreachable);
        }
        if !config.limits.is_empty() {
            let is_held = |key: &_, _| self.notifier.is_summarized(key);
            let alerts = alerts.map(|(alert, start)| (alert, start.unwrap_or(Timestamp::MAX)));
            records.extend(self.nflog.mark_earlier_firings(now, config, alerts, is_held));
        }
        for (key, entry) in &records {
            self.storage.note_record(now.instant, key, entry);
        }
    }

    /// Writes all alerts that were collected because they fire again into their log entries.
    pub(super) fn mark_refired(&mut self, now: Now) {
        self.nflog.mark_refired(now.wall, |_| true);
        self.drain(now, Scope::Changes);
    }

    /// Continues the work that waited for the state of the peers, if that has arrived.
    #[inline]
    pub(super) fn check_sync(&mut self, now: Now) {
        let is_synced = self.is_synced();
        self.on_call.set_synced(now.instant, is_synced, &self.records, self.state.config());
        if is_synced
            && self.phase() != Phase::Regrouping
            && let Some(mut starts) = self.state.take_new_starts()
        {
            if let Some(cluster) =
                self.replication.cluster().filter(|cluster| cluster.has_company())
            {
                // If some member has been running ever since the alert's last post, the firing was
                // not interrupted.
                starts
                    .retain(|_, start| cluster.uptime(now.instant) < now.wall.since(start.end.at));
            }
            self.begin_new_firings(now, starts);
        }
    }

    /// Returns whether this member has the state of its peers, or has stopped waiting for it.
    #[inline]
    fn is_synced(&self) -> bool {
        self.notifier.is_settled() && !self.replication.cluster().is_some_and(Cluster::is_behind)
    }

    /// Begins new firings of alerts that started again after a time in which no member ran.
    #[cold]
    pub(super) fn begin_new_firings(&mut self, now: Now, mut starts: BTreeMap<AlertId, NewStart>) {
        starts.retain(|id, new| self.state.apply_new_start(now.wall, *id, new));
        for (&id, new) in &starts {
            let hash = self.state.alerts().get(id).expect("just seen").nflog_hash;
            evidence::apply(&mut self.records, now.wall, hash, Evidence::Ended(new.end));
            self.storage.note_alert(now.instant, id, Change::Life);
            self.report(now, &Observation::Restarted(id, new.end));
            self.state.flush_new_firing(now, id);
        }
        let alerts = starts
            .iter()
            .filter_map(|(id, new)| Some((self.state.alerts().get(*id)?, new.starts_at.at)));
        let records =
            self.nflog.mark_earlier_firings(now, self.state.config(), alerts, |_, _| true);
        for (key, entry) in &records {
            self.storage.note_record(now.instant, key, entry);
        }
    }

    fn reject(&mut self, now: Now, posted: &alert::PostedRef<'_>, max: usize) {
        let labels = Labels::from_packed(posted.labels);
        let alertname = labels.get("alertname").unwrap_or_default();
        self.report(now, &Observation::Limited { alertname, max });
    }
}

// Alerts that outlast their ends: single posts, old ends, and lapses.
impl Engine {
    /// Runs a batch of the checks of single posts that are due, and all after a start or a pause.
    pub(super) fn check_single_posts(&mut self, now: Now) {
        let resumed_at = self.state.downtime().resumed_at();
        let mut budget = self.scheduler.batch_size().timers();
        while let Some((at, id)) = self.state.single_posts().next()
            && at <= now.wall
            && (budget > 0 || at == resumed_at)
        {
            budget = budget.saturating_sub(1);
            self.check_single_post(now, id);
        }
    }

    /// Checks the held alerts of a group, so that an acknowledgement or a mute releases them.
    #[inline]
    fn check_held_members(&mut self, now: Now, id: GroupId) {
        let posts = self.state.single_posts();
        if posts.is_empty() {
            return;
        }
        let Some(group) = self.state.groups().get(id) else { return };
        let is_held =
            |id: &AlertId| posts.get(*id).is_some_and(|post| post.check.stage == Stage::Held);
        for member in Vec::from_iter(group.members.iter().copied().filter(is_held)) {
            self.check_single_post(now, member);
        }
    }

    fn check_single_post(&mut self, now: Now, id: AlertId) {
        let post = self.state.single_posts().get(id).expect("the caller has found it");
        let next = if self.phase() == Phase::Regrouping {
            // The routes of the alert may be those of another configuration.
            Some(Check { at: now.wall + hold::READINESS_RECHECK, ..post.check })
        } else {
            hold::next_check(&mut self.parts(now).cx, id, &post)
        };
        let is_held = |check: Check| matches!(check.stage, Stage::Held | Stage::Escalated(_));
        if !is_held(post.check) && next.is_some_and(is_held) {
            let entry = self.state.alerts().get(id).expect("a single post goes with its alert");
            let mut alert = String::new();
            entry.alert.labels.print_into(&mut alert);
            self.effects.log(Event::SinglePostHeld { alert });
        }
        let has_moved = match next {
            // A check before its time does not put it off, which would move the end at each flush.
            Some(check) if now.wall < post.check.at => self.state.hold_post(
                now.wall,
                id,
                Check { at: check.at.min(post.check.at), ..check },
            ),
            Some(check) => self.state.hold_post(now.wall, id, check),
            None => self.state.release_post(now.wall, id),
        };
        if has_moved {
            self.storage.note_alert(now.instant, id, Change::Life);
            self.note_running(now);
        }
    }

    /// Handles a batch of the timers of resolved alerts that may still fire at a peer.
    pub(super) fn follow_resolved(&mut self, now: Now) {
        let count = self.scheduler.batch_size().timers();
        for _ in 0..count {
            let Some(id) = self.state.pop_repeat_wait(now.instant) else { break };
            self.complete(now, id);
        }
        let lapses = self.state.take_lapse_renewals(now.wall, count);
        self.ask_peers(now, &lapses);
    }

    /// Asks the peers whether they keep alerts that expire here.
    pub(super) fn ask_peers(&mut self, now: Now, lapses: &[Lapse]) {
        let Some(cluster) = self.replication.cluster() else { return };
        for query in LapseMessage::queries(now.wall, cluster.name(), lapses) {
            self.replication.broadcast_lapses(now.instant, &query);
        }
    }
}

// Flushes and deliveries.
impl Engine {
    #[inline]
    pub(super) fn parts(&mut self, now: Now) -> Parts<'_> {
        let is_synced = self.is_synced();
        let state = self.state.lend(now);
        let cx = Context {
            state,
            log: &mut self.nflog,
            records: &mut self.records,
            health: self.observers.health(),
            cluster: self.replication.cluster(),
            is_synced,
        };
        Parts {
            cx,
            dispatcher: &mut self.dispatcher,
            on_call: &mut self.on_call,
            notifier: &mut self.notifier,
            ids: self.effects.ids(),
        }
    }

    /// Removes the state that refers to deliveries, silences and peers that are gone.
    pub(super) fn sweep_components(&mut self, now: Now) {
        self.dispatcher.sweep(&self.state);
        let Parts { cx, notifier, .. } = self.parts(now);
        notifier.sweep(&cx);
        cx.log.sweep_reached();
        if let Some(cluster) = self.replication.cluster() {
            let is_member = |name: &str| cluster.members().any(|member| *member.name == *name);
            self.observers.metrics_mut().gossip.retain_peers(is_member);
        }
    }

    /// Flushes a batch of the groups that are due; the rest is a backlog.
    pub(super) fn flush_due(&mut self, now: Now) {
        if self.nflog.deadline().is_some_and(|deadline| deadline.at <= now.instant) {
            self.mark_refired(now);
        }
        for _ in 0..FLUSHES_PER_CALL_MAX {
            let Some((id, tick)) = self.state.pop_due(now.instant) else {
                break;
            };
            self.flush(now, id, tick);
        }
        if self.dispatcher.retries.next_at().is_some_and(|at| at <= now.instant) {
            self.retry_due(now);
        }
    }

    fn flush(&mut self, now: Now, id: GroupId, tick: Instant) {
        self.check_held_members(now, id);
        let config = self.state.config().clone();
        let Parts { mut cx, dispatcher, on_call, notifier, .. } = self.parts(now);
        // Handling a tick late does not change its nominal time.
        let tick = now.wall - now.instant.since(tick);
        cx.mark_refired(id);
        if cx.has_peers() {
            dispatcher::close_forgotten(&cx.state, cx.log, id);
        }
        let state = &mut cx.state;
        notifier.withheld_mut().on_flush(id);
        let flush = dispatcher::select(state, cx.log, &config, id, tick);
        let mut in_progress = Dispatcher::flush_record(state, cx.log, id, &flush);
        // An alert that expired during the downtime stops inhibiting when the warm-up ends.
        if now.instant < state.downtime.awaits_posts_until()
            && flush.muted.iter().any(|(by, _)| *by == Suppressed::Inhibition)
        {
            state.groups.schedule_flush(id, state.downtime.awaits_posts_until());
        }
        let receiver = &flush.route.receiver;
        let integrations =
            config.receiver(receiver).map_or(&[][..], |receiver| &receiver.integrations);
        let mut events = Vec::new();
        let is_empty = flush.alerts.is_empty() || integrations.is_empty();
        let submission = if is_empty {
            None
        } else {
            Some(dispatcher.notification(state, id, &flush, &mut events))
        };
        let lacks_only_integrations = is_empty && !flush.alerts.is_empty();
        if lacks_only_integrations
            && !flush.route.labels.is_empty()
            && on_call::escalates(state, cx.records, id)
        {
            // The receiver sends nothing itself, but its escalation steps need the route's labels,
            // which this renders.
            dispatcher.notification(state, id, &flush, &mut events);
        }
        let steps = on_call.on_flush(&mut cx, &config, id, &flush, &in_progress.resolved);
        if !in_progress.resolved.is_empty() {
            notifier::watch_resolved(&mut cx, id, &in_progress.resolved);
        }
        if !in_progress.resolved.is_empty() && cx.log.may_have_deferred() {
            notifier::withdraw_resolved_muted(&mut cx, id);
        }
        // A handoff can move that person between the twins, so both need these resolved alerts.
        let shared = cx.pending_at_twin(id, &in_progress.resolved);
        if !shared.is_empty() {
            in_progress.keep_resolved(KeepResolved::PendingAtTwin);
        }
        let group = cx.state.groups.get(id).expect("it was due");
        let group_key = group.key.clone();
        let alerts = group.members.len();
        // A flush that is still in progress stays in charge of removing resolved alerts.
        let is_already_flushing = group.flight.is_some();
        if !in_progress.resolved.is_empty() {
            for alert_id in shared {
                self.place(now, alert_id);
            }
            self.report(now, &Observation::Resolved(&in_progress.resolved));
            self.note_running(now);
        }
        self.report(now, &Observation::Muted { flush: &flush });
        let left = flush.alerts.len();
        self.report(now, &Observation::Flushed { group_key: &group_key, receiver, alerts, left });
        for event in events {
            self.effects.log(event);
        }

        let mut steps = if steps.is_empty() {
            Vec::new()
        } else {
            self.step_submissions(now, id, &flush, steps)
        };
        if submission.is_none() {
            self.withdraw(now, id, config.receiver(receiver));
            in_progress.pending = 0;
        }
        in_progress.pending +=
            steps.iter().map(|step| step.receiver.integrations.len() as u32).sum::<u32>();
        let first = submission.as_ref().or_else(|| steps.first().map(|step| &step.submission));
        let flush_id = match first {
            _ if is_already_flushing => NO_FLUSH,
            Some(Submission { notification, .. }) => {
                let flush_id = self.state.lend(now).groups.begin_flush(in_progress);
                self.report(
                    now,
                    &Observation::FlushStarted { flush_id, flush: &flush, notification },
                );
                flush_id
            }
            None => {
                let state = self.state.lend(now);
                let flush_result = state.groups.settle(in_progress, state.alerts);
                return self.on_flush_ended(now, None, &flush_result);
            }
        };
        if let Some(mut submission) = submission {
            submission.flush_id = flush_id;
            self.submit(now, &submission, integrations);
        }
        for StepSubmission { submission, receiver } in &mut steps {
            submission.flush_id = flush_id;
            self.submit(now, submission, &receiver.integrations);
        }
    }

    #[inline(always)]
    fn submit(&mut self, now: Now, submission: &Submission, integrations: &[Arc<Integration>]) {
        for integration in integrations {
            let Parts { mut cx, notifier, .. } = self.parts(now);
            if !notifier.submit(&mut cx, submission, integration) {
                self.end_delivery(now, submission.flush_id, None);
            }
        }
    }

    /// Records that a group has nothing to send to a receiver.
    fn withdraw(&mut self, now: Now, id: GroupId, receiver: Option<&Receiver>) {
        let Parts { mut cx, notifier, .. } = self.parts(now);
        let Some(receiver) = receiver else { return };
        let Some(group) = cx.state.groups.get(id) else { return };
        // A time interval can have ended the delivery of a deferred recipient.
        let has_pending = notifier.has_pending()
            || cx.log.all_pending().next().is_some()
            || !group.muted_by.is_empty();
        if has_pending && !cx.is_left_to_twin(id, &receiver.name) {
            let group_key = group.key.clone();
            for integration in &receiver.integrations {
                notifier.withdraw(
                    &mut cx,
                    Some(id),
                    integration.log_key(&group_key, &receiver.name),
                );
            }
        }
    }

    /// Passes on what the components have queued for each other, until nothing is left. It runs
    /// after every input and timer stage; call it only where a step depends on the one before it.
    #[inline]
    pub(super) fn drain(&mut self, now: Now, scope: Scope) {
        if scope == Scope::Deliveries || self.has_changes() || self.replication.is_enabled() {
            self.drain_loop(now, scope);
        }
    }

    #[inline]
    fn has_changes(&self) -> bool {
        self.nflog.has_changes() || self.records.unpublished() > 0
    }

    /// Each report of the notifier is handled after the changes that were queued with it, so that
    /// an intent is journaled before its notification is sent.
    fn drain_loop(&mut self, now: Now, scope: Scope) {
        let polls_notifier = scope == Scope::Deliveries && self.phase() != Phase::Regrouping;
        loop {
            let report = if polls_notifier {
                let Parts { mut cx, notifier, ids, .. } = self.parts(now);
                notifier.poll(&mut cx, ids)
            } else {
                None
            };
            while self.has_changes() || self.replication.is_enabled() {
                if let Some(notice) =
                    self.replication.poll(self.observers.metrics_mut(), &mut self.effects)
                {
                    self.on_notice(now, notice);
                } else if let Some((key, change)) = self.nflog.poll() {
                    self.publish_entry(now, key, change);
                } else if let Some(changed) = self.records.poll() {
                    self.publish_record(now, &changed);
                } else {
                    break;
                }
            }
            let Some(report) = report else { return };
            self.on_report(now, report);
        }
    }

    #[inline(always)]
    fn on_report(&mut self, now: Now, report: Report) {
        match report {
            Report::Effect(effect) => self.carry_out(now, effect),
            Report::LookedUp(is_known) => self.report(now, &Observation::LookedUp { is_known }),
            Report::Decided(id, decision) => self.report(now, &Observation::Decided(id, decision)),
            Report::Delayed(id, wait) => self.report(now, &Observation::Delayed(id, wait)),
            Report::Settled(key) => self.report(now, &Observation::Settled(&key)),
            Report::Refused(key, pages) => self.report(now, &Observation::Refused(&key, &pages)),
            Report::NewError(error, cause) => {
                self.report(now, &Observation::NewError(&error, cause))
            }
            Report::Abandoned(alerts) => self.report(now, &Observation::Abandoned(&alerts)),
            Report::Escalated(key) => self.report(now, &Observation::Escalated(&key)),
            Report::Redial(key) => {
                self.notifier.hasten_digest(now.instant, &key);
                self.dispatcher.retries.add(now.instant, Subject::Redial(key));
            }
            Report::RetryStep(key, at) => self.dispatcher.retries.add(at, Subject::Step(key)),
            Report::TestFinished(finished) => self.retry_refused(now, &finished),
            Report::Checked(check) => self.report(now, &Observation::Checked(&check)),
            Report::Undelivered(message) => self.report(now, &Observation::Undelivered(&message)),
            Report::Audited(record) => self.report(now, &Observation::Audited(&record)),
            Report::ReplyAccepted(reply) => self.report(now, &Observation::ReplyAccepted(&reply)),
            Report::ReplyIgnored(reply) => self.report(now, &Observation::ReplyIgnored(&reply)),
            Report::GossipLease(lease) => self.replication.broadcast_lease(now.instant, &lease),
            Report::Reconnect => self.with_cluster(now, Cluster::reconnect),
            Report::Tested(id, receiver, results) => {
                self.observers.on_tested(now, &receiver, &results);
                self.auditor.on_tested(id, &results);
                self.report_audit(now);
                self.effects.push(Output::Response(id, Ok(Response::ReceiverTested(results))))
            }
        }
    }

    /// Journals the configuration that the keys of the log refer to, unless the disk has it.
    #[inline]
    pub(super) fn store_known_config(&mut self, now: Now) {
        if let Some(config) = self.nflog.take_unstored_config() {
            let (key, record) = &*config;
            self.storage.note_record(now.instant, key, record);
        }
    }

    /// Hands a change of the log to the journal, the on-call records and the peers.
    fn publish_entry(&mut self, now: Now, key: nflog::Key, change: notification_log::Change) {
        self.store_known_config(now);
        if let Some((delivery, write)) =
            self.storage.note_log(now.instant, &self.nflog, &key, change)
        {
            self.notifier.deliveries_mut().set_intent_write(delivery, write);
        }
        let is_shared = change == notification_log::Change::Shared && self.replication.is_enabled();
        let is_entry = !matches!(change, notification_log::Change::Pending(_));
        if is_entry && !self.nflog.reached().is_empty() {
            notifier::note_deliveries(&mut self.parts(now).cx, &key);
        }
        let is_evidence = is_entry && !self.records.is_empty();
        if !is_shared && !is_evidence {
            return;
        }
        let Some(entry) = self.nflog.get(&key) else { return };
        if is_evidence {
            evidence::on_entry(&mut self.records, now.wall, self.state.config(), &key, entry);
        }
        if is_shared {
            self.broadcast_entry(now, &key, &entry.encode());
        }
    }

    fn publish_record(&mut self, now: Now, changed: &Changed) {
        let Some(record) = self.records.get(&changed.id) else { return };
        if matches!(changed.id, record::Id::Responder(..)) {
            self.nflog.set_responders(self.records.responders());
        }
        let key = changed.id.encode();
        let entry = record.encode();
        self.on_call.on_changed(now, self.state.config(), &self.records, changed, &record.content);
        if self.replication.has_peers() {
            self.on_call.on_changed_in_cluster(now, changed, &record.content);
        }
        self.storage.note_record(now.instant, &key, &entry);
        if matches!(
            changed.id,
            record::Id::Message(_) | record::Id::Override(_) | record::Id::Acknowledgement(_)
        ) {
            let Parts { cx, notifier, .. } = self.parts(now);
            notifier.on_record(&cx, changed);
        }
        if changed.old.is_some() || matches!(changed.id, record::Id::AcknowledgedFiring(..)) {
            self.resume_calls(now, &changed.id);
        }
        self.report(now, &Observation::RecordChanged { changed, key: &key, entry: &entry });
        if changed.is_shared {
            self.broadcast_entry(now, &key, &entry);
        }
    }

    fn broadcast_entry(&mut self, now: Now, key: &nflog::Key, entry: &nflog::Entry) {
        self.replication.broadcast_entry(now.instant, key, entry, self.observers.metrics_mut());
    }

    /// Announces a batch of the leases that are due.
    pub(super) fn announce_leases(&mut self, now: Now) {
        for _ in 0..self.scheduler.batch_size().timers() {
            let Parts { cx, notifier, .. } = self.parts(now);
            let Some(announcement) = notifier.next_announcement(&cx) else { break };
            if let Some(lease) = &announcement {
                self.replication.broadcast_lease(now.instant, lease);
            }
        }
    }

    fn carry_out(&mut self, now: Now, effect: Effect) {
        match effect {
            Effect::Attempted(attempted) => {
                self.report(now, &Observation::Attempted(&attempted));
            }
            Effect::Cancel(id) => {
                self.report(now, &Observation::Canceled(id));
                self.effects.push(Output::Cancel(id));
            }
            Effect::Decide(_) => unreachable!("the notifier decides about every delivery"),
            Effect::Finished(finished) => self.on_finished(now, &finished),
            Effect::Mail(id, session, deadline) => {
                self.effects.push(Output::Mail(id, session, deadline))
            }
            Effect::Print(event) => self.effects.log(event),
            Effect::Read(id, path) => self.effects.push(Output::Read(id, path)),
            Effect::Send(id, mut exchange, deadline) => {
                self.observers.trace_request(now, id, &mut exchange, self.notifier.deliveries());
                self.effects.push(Output::Send(id, exchange, deadline));
            }
            Effect::Work(id, work) => {
                let write = self.notifier.deliveries_mut().take_intent_write(id);
                self.storage.run_step(now.instant, write, id, work, &mut self.effects);
            }
        }
    }

    fn on_finished(&mut self, now: Now, finished: &Finished) {
        let plan = &finished.plan;
        let is_delivered = matches!(finished.end, End::Delivered(_));
        let was_sent = is_delivered && finished.attempts > 0;
        if was_sent
            && !plan.role.is_fallback()
            && plan.role != Role::OldSummary
            && self.state.groups().flush_in_progress(plan.flight).is_none()
        {
            // A reload may have removed the group that would resolve these alerts.
            for copy in plan.notification.alerts.iter().filter(|copy| !copy.resolved) {
                let id = self.state.alerts().find(copy.fingerprint, copy.alert.labels.as_bytes());
                if let Some(id) = id {
                    self.place(now, id);
                }
            }
        }
        if is_delivered && !plan.hashes.resolved.is_empty() && !self.records.is_empty() {
            evidence::on_delivered(&mut self.parts(now).cx, plan);
        }
        self.report(now, &Observation::Finished(finished));
        self.retry_refused(now, finished);
        let error = finished
            .failure()
            .map(|message| DeliveryError { receiver: plan.notification.receiver.clone(), message });
        self.end_delivery(now, plan.flight, error);
    }

    /// Records that one integration is done with a flush, which ends after the last one.
    fn end_delivery(&mut self, now: Now, flush_id: FlushId, error: Option<DeliveryError>) {
        let state = self.state.lend(now);
        if error.is_none() && self.nflog.would_lose_page(&state, flush_id) {
            state.groups.keep_resolved(flush_id, KeepResolved::PageMovedHere);
        }
        if let Some(mut flush_result) = state.groups.delivered(flush_id, error, state.alerts) {
            let flush = &flush_result.flight;
            if !flush.resolved.is_empty() && (flush.held || !flush.errors.is_empty()) {
                let Parts { mut cx, notifier, .. } = self.parts(now);
                notifier.expire_resolved(&mut cx, &mut flush_result);
            }
            self.on_flush_ended(now, Some(flush_id), &flush_result);
        }
    }

    fn on_flush_ended(&mut self, now: Now, flush_id: Option<FlushId>, flush_result: &FlushResult) {
        self.report(now, &Observation::FlushEnded(flush_id, flush_result));
        self.state.release(&flush_result.left);
        let Some(group) = &flush_result.gone else {
            return self.note_flushed(now, flush_result.flight.group);
        };
        let config = self.state.config();
        let keys = self.nflog.used_keys(config, config.tree.route(group.route), group.key.clone());
        self.nflog.close(now.wall, keys);
    }
}

// Retries between flushes.
impl Engine {
    /// Tries the notification of a group or a fallback digest again.
    fn retry(&mut self, now: Now, key: nflog::Key) {
        self.notifier.hasten_digest(now.instant, &key);
        self.dispatcher.retries.add(now.instant, Subject::Notification(key));
    }

    /// Retries all failed requests after a reload. Even with the same configuration, the
    /// correction can be in a template or a secret file.
    pub(super) fn retry_failed(&mut self, now: Now, old: &Config) {
        let Parts { cx, notifier, .. } = self.parts(now);
        for key in notifier.retry_failed(&cx, old) {
            self.dispatcher.retries.add(now.instant, Subject::Step(key.clone()));
            self.retry(now, key);
        }
        self.drain(now, Scope::Deliveries);
    }

    /// Notes a refusal, or retries the earlier ones of an account that has accepted a message.
    #[inline]
    fn retry_refused(&mut self, now: Now, finished: &Finished) {
        let job = || self.notifier.deliveries().job_for(&finished.plan);
        let account = || job().rate_limit_scope(now.wall);
        if let Some(keys) = self.dispatcher.retries.on_finished(finished, account) {
            for key in keys {
                self.retry(now, key);
            }
        }
    }

    /// Resumes the calls that an acknowledgement has suspended, if a record is about its end.
    fn resume_calls(&mut self, now: Now, id: &record::Id) {
        if self.state.config().limits.is_empty() {
            return;
        }
        let Some(record) = self.records.get(id) else { return };
        let (end, alerts) = match (id, &record.content) {
            (_, record::Content::Acknowledgement(acknowledgement)) => {
                (acknowledgement.ends_at, &*acknowledgement.alerts)
            }
            (record::Id::AcknowledgedFiring(hash, _), record::Content::AcknowledgedFiring(end))
                if end.cause == firing::Cause::Released =>
            {
                (now.wall, core::slice::from_ref(hash))
            }
            _ => return,
        };
        // By the clock of a peer, the end can lie a moment ahead.
        let at = now.instant + end.since(now.wall);
        for &hash in alerts {
            self.dispatcher.retries.add(at, Subject::Calls(hash));
        }
    }

    /// Submits a batch of the retries that are due.
    #[cold]
    fn retry_due(&mut self, now: Now) {
        let config = self.state.config().clone();
        for _ in 0..FLUSHES_PER_CALL_MAX {
            let Parts { mut cx, dispatcher, notifier, .. } = self.parts(now);
            let Some(Retry { group: id, key, is_redial }) = dispatcher.retries.pop_due(&cx.state)
            else {
                break;
            };
            // A later group with the same key keeps its `group_wait`.
            let is_due = cx.state.groups.has_flushed(id) || !cx.log.backlog(&key).is_empty();
            let is_current =
                is_due && cx.has_group(id, &key) && !cx.is_left_to_twin(id, &key.receiver);
            if !is_current {
                continue;
            }
            let Some(receiver) = config.receiver(&key.receiver) else { continue };
            let Some(integration) = config.integration(&key) else { continue };
            cx.mark_refired(id);
            let flush = dispatcher::preview(&mut cx.state, cx.log, &config, id, now.wall);
            let alerts = on_call::select(&mut cx, id, receiver, now.wall);
            if !alerts.is_empty() {
                let submission =
                    dispatcher.step_notification(&cx.state, id, &flush, receiver, &alerts);
                if is_redial {
                    notifier.submit_redial(&mut cx, &key, &submission, integration);
                } else {
                    notifier.submit(&mut cx, &submission, integration);
                }
            }
        }
    }
}

// Acknowledgements and escalations.
impl Engine {
    pub(super) fn acknowledge(
        &mut self,
        now: Now,
        draft: &AcknowledgementDraft,
    ) -> Result<Handled, RequestError> {
        if let Some(earlier) =
            submissions::screen_alerts(now.wall, draft, &self.state, &self.records)?
        {
            return Ok(Handled::Journaled(Ok(earlier), "the form was applied"));
        }
        let created = acknowledge::create(now.wall, draft, &mut self.state, &mut self.records);
        let new = created.map_err(|error| match error {
            AcknowledgementError::NoAlerts => RequestError::NothingToAcknowledge,
            error => RequestError::Invalid(error.to_string()),
        })?;
        self.auditor.on_acknowledgement_changed(ACKNOWLEDGE, &new);
        Ok(Handled::Journaled(Ok(Response::Acknowledged(new.id)), "the alerts were acknowledged"))
    }

    pub(super) fn expire_acknowledgement(&mut self, now: Now, id: &str) -> Handled {
        let only = self.auditor.take_releasable();
        let result = acknowledge::expire(now.wall, id, only.as_deref(), &mut self.records);
        if let Ok(Some(ended)) = &result {
            self.auditor.on_acknowledgement_changed(access::EXPIRE_ACKNOWLEDGEMENT, ended);
        }
        let result = match result {
            Ok(Some(_)) => Ok(Response::AcknowledgementExpired),
            Ok(None) => Ok(Response::AlreadyEnded),
            Err(_) => Err(RequestError::NotFound),
        };
        Handled::Journaled(result, "the acknowledgement was expired")
    }

    pub(super) fn escalate(
        &mut self,
        now: Now,
        draft: &EscalationDraft,
    ) -> Result<Handled, RequestError> {
        let alerts = &draft.selection;
        if let Some(earlier) =
            submissions::screen_alerts(now.wall, alerts, &self.state, &self.records)?
        {
            return Ok(Handled::Journaled(Ok(earlier), "the form was applied"));
        }
        let id =
            alerts.submission.as_ref().map_or_else(|| self.state.next_id(), |form| form.id.clone());
        let created = escalate::create(&mut self.parts(now).cx, id, draft);
        let escalate::Created { record, steps, ended } =
            created.map_err(RequestError::Escalation)?;
        self.auditor.on_escalated(&record);
        for acknowledgement in &ended {
            self.auditor
                .on_acknowledgement_changed(access::EXPIRE_ACKNOWLEDGEMENT, acknowledgement);
        }
        let response = Response::Escalated(Box::new(Escalated { id: record.id.clone(), steps }));
        Ok(Handled::Journaled(Ok(response), "the alerts were escalated"))
    }

    /// Merges a recorded on-call record, as if a peer had sent it.
    pub(crate) fn replay_record(&mut self, now: Now, key: &nflog::Key, entry: &nflog::Entry) {
        self.merge_entry(now, key.clone(), entry.clone(), Source::Stream);
        // History does not record the counts and responders that a manual escalation starts.
        let stored = record::Id::decode(key).and_then(|id| self.records.get(&id));
        let content = stored.map(|record| record.content.clone());
        if let Some(record::Content::ManualEscalation(escalation)) = content {
            escalate::start(&mut self.parts(now).cx, &escalation);
        }
        self.drain(now, Scope::Changes);
    }

    /// Withdraws the pages of alerts that were just acknowledged, and records the acknowledgements
    /// that have run out.
    pub(super) fn follow_acknowledgements(&mut self, now: Now) {
        if let Some(hashes) = self.on_call.take_acknowledged() {
            self.nflog.mark_refired(now.wall, |_| true);
            let Parts { mut cx, notifier, .. } = self.parts(now);
            notifier.withdraw_acknowledged(&mut cx, hashes);
        }
        while let Some(expired) = self.on_call.pop_expired(now.wall, &self.records) {
            self.report(now, &Observation::AcknowledgementEnded(&expired));
            self.resume_calls(now, &record::Id::Acknowledgement(expired.id.clone()));
        }
    }

    /// Submits a batch of the escalation steps that fall due between flushes.
    pub(super) fn escalate_due(&mut self, now: Now) {
        let config = self.state.config().clone();
        for _ in 0..FLUSHES_PER_CALL_MAX {
            let Parts { mut cx, on_call, .. } = self.parts(now);
            let Some(id) = on_call.pop_due(&mut cx.state, cx.records) else { break };
            self.check_held_members(now, id);
            let Parts { mut cx, on_call, .. } = self.parts(now);
            // The group's own flush is due and will send the steps. If they were submitted here,
            // that flush would find them in flight, and the group would flush once more.
            if cx.state.groups.is_due(now.instant, id) {
                continue;
            }
            cx.mark_refired(id);
            let flush = dispatcher::preview(&mut cx.state, cx.log, &config, id, now.wall);
            let steps = on_call.overdue_steps(&mut cx, &config, id, &flush);
            // An alert that has expired gets no step, which a replay must know even after a crash.
            let resolved = dispatcher::resolved_members(&cx.state, id, now.wall);
            self.report(now, &Observation::Resolved(&resolved));
            for step in self.step_submissions(now, id, &flush, steps) {
                self.submit(now, &step.submission, &step.receiver.integrations);
            }
        }
    }

    /// Builds the notifications of the receivers of steps, and withdraws those without alerts.
    fn step_submissions<'c>(
        &mut self,
        now: Now,
        id: GroupId,
        flush: &Flush<'_>,
        steps: Vec<Selection<'c>>,
    ) -> Vec<StepSubmission<'c>> {
        let mut submissions = Vec::new();
        for Selection { receiver, alerts } in steps {
            if alerts.is_empty() || receiver.integrations.is_empty() {
                self.withdraw(now, id, Some(receiver));
                continue;
            }
            let Parts { cx, dispatcher, .. } = self.parts(now);
            let submission = dispatcher.step_notification(&cx.state, id, flush, receiver, &alerts);
            submissions.push(StepSubmission { submission, receiver });
        }
        submissions
    }
}

// Overrides.
impl Engine {
    pub(super) fn create_override(
        &mut self,
        now: Now,
        draft: &OverrideDraft,
    ) -> Result<Handled, RequestError> {
        if let Some(earlier) = submissions::screen_shift(now.wall, draft, &self.records)? {
            return Ok(Handled::Journaled(Ok(earlier), "the form was applied"));
        }
        let id =
            draft.submission.as_ref().map_or_else(|| self.state.next_id(), |form| form.id.clone());
        let schedules = &self.state.config().extensions().schedules;
        let new = draft.accept(now.wall, schedules, self.records.overrides(), id.clone());
        let new = new.map_err(|error| RequestError::Invalid(error.to_string()))?;
        self.auditor.on_override_changed(access::OVERRIDE, &new);
        self.records.write_override(now.wall, new);
        Ok(Handled::Journaled(Ok(Response::OverrideCreated(id)), "the override was created"))
    }

    pub(super) fn end_override(&mut self, now: Now, id: &str) -> Result<Handled, RequestError> {
        let old = self.records.overrides().get(id).ok_or(RequestError::NotFound)?;
        let Some(ended) = old.ended(now.wall) else {
            return Ok(Handled::Journaled(Ok(Response::AlreadyEnded), "the override was ended"));
        };
        self.auditor.on_override_changed(access::END_OVERRIDE, &ended);
        self.records.write_override(now.wall, ended);
        Ok(Handled::Journaled(Ok(Response::OverrideEnded), "the override was ended"))
    }
}

// Heartbeats.
impl Engine {
    pub(super) fn report_job(
        &mut self,
        now: Now,
        report: &JobReport,
    ) -> Result<Handled, RequestError> {
        let heartbeats = &self.state.config().extensions().heartbeats;
        let judgement = heartbeats.judge(report).ok_or(RequestError::UnknownHeartbeat)?;
        let (state, mut posts) = (self.state.lend(now), AlertBatch::new());
        let has_cleared = self.on_call.on_report(&state, &mut self.records, &judgement, &mut posts);
        let fault = state.config.extensions().heartbeats.fault(&judgement, has_cleared);
        let response = fault.map_or(Response::BeatAccepted, Response::ReportFaulted);
        if judgement.outcome == Outcome::Nothing {
            return Ok(Handled::Done(response));
        }
        self.publish_heartbeats(now, &posts);
        Ok(Handled::Journaled(Ok(response), "the report was applied"))
    }

    /// Raises, renews and resolves the alerts of a batch of the heartbeats whose timers are due.
    pub(super) fn check_heartbeats(&mut self, now: Now) {
        let is_synced = self.is_synced();
        let count = self.scheduler.batch_size().timers();
        let state = self.state.lend(now);
        let records = &mut self.records;
        if let Some(posts) = self.on_call.check_heartbeats(&state, records, is_synced, count) {
            self.publish_heartbeats(now, &posts);
            for hash in self.on_call.take_false_alarms(now.instant) {
                let Parts { mut cx, notifier, .. } = self.parts(now);
                notifier.withdraw_false_alarm(&mut cx, hash);
            }
        }
    }

    /// Withdraws the pages of a heartbeat if a peer's record shows that it was not missing.
    fn check_false_alarm(&mut self, now: Now, id: &record::Id, theirs: &Record) {
        let Parts { mut cx, on_call, notifier, .. } = self.parts(now);
        let Some(entry) = false_alarms::refuted(&cx, id, theirs) else { return };
        let hash = entry.nflog_hash;
        if entry.alert.is_resolved(now.wall) {
            notifier.withdraw_false_alarm(&mut cx, hash);
        } else {
            on_call.add_false_alarm(hash);
        }
    }

    fn record_beat_gaps(&mut self, now: Now) {
        for gap in self.on_call.take_beat_gaps() {
            self.report(now, &Observation::Noted(&gap));
        }
    }

    /// Journals and gossips the records of heartbeats, and then posts their alerts.
    fn publish_heartbeats(&mut self, now: Now, posts: &AlertBatch) {
        self.record_beat_gaps(now);
        if !posts.is_empty() {
            self.drain(now, Scope::Changes);
            self.store_alerts(now, posts);
        }
    }
}

// Silences.
impl Engine {
    pub(super) fn put_silence(&mut self, now: Now, draft: Draft) -> Handled {
        let result = self.set_silence(now, draft).map_err(RequestError::Silence);
        Handled::Journaled(result.map(Response::SilenceStored), "the silence was applied")
    }

    /// Imports silences. An unknown id belongs to another server, so its silence is created with a
    /// new id.
    pub(super) fn put_silences(&mut self, now: Now, drafts: Vec<Result<Draft, String>>) -> Handled {
        let results = drafts.into_iter().map(|draft| {
            let mut draft = draft?;
            draft.id = draft.id.filter(|id| self.state.silences().table().get(id).is_some());
            self.set_silence(now, draft).map_err(|error| error.to_string())
        });
        Handled::Journaled(
            Ok(Response::SilencesImported(results.collect())),
            "the silences were applied",
        )
    }

    fn set_silence(&mut self, now: Now, draft: Draft) -> Result<Id, SetError> {
        let named = draft.id.as_deref().and_then(|id| self.stored_silence(id));
        let set = self.state.set_silence(now.wall, draft)?;
        self.note_shortening(named.as_deref(), true);
        let change = match &set.change {
            silence::Change::Created => SilenceChange::Create,
            silence::Change::Replaced { old } => {
                if self.replication.has_peers() {
                    self.state.confirm_silence_end(now.wall, old);
                }
                self.publish_silence(now, old, SilenceChange::Expire);
                SilenceChange::Create
            }
            silence::Change::Updated => SilenceChange::Update,
        };
        self.publish_silence(now, &set.id, change);
        Ok(set.id)
    }

    pub(super) fn expire_silence(&mut self, now: Now, id: &Id) -> Handled {
        let named = self.stored_silence(&id.0);
        let result = self.state.expire_silence(now.wall, id);
        self.note_shortening(named.as_deref(), true);
        if result == Ok(true) {
            self.publish_silence(now, id, SilenceChange::Expire);
        } else if self.replication.has_peers() && self.state.confirm_silence_end(now.wall, id) {
            self.storage.note_silence(now.instant, self.state.silences(), id);
            self.broadcast_silence(now, id);
        }
        let result = result.map(|_| Response::SilenceExpired).or(Err(RequestError::NotFound));
        Handled::Journaled(result, "the silence was expired")
    }

    fn stored_silence(&self, id: &str) -> Option<Arc<Silence>> {
        self.state.silences().table().get(id).cloned()
    }

    /// Keeps the ID of a silence if a peer's disk could bring its `old` version back.
    fn note_shortening(&mut self, old: Option<&Silence>, is_shared: bool) {
        if let Some(old) = old.filter(|_| self.replication.is_enabled())
            && let Some(new) = self.stored_silence(&old.id.0)
        {
            self.records.note_silence((old, &new), self.settings.data_retention, is_shared);
        }
    }

    /// Removes the restored silences that were shortened while this member was down.
    pub(super) fn remove_shortened_silences(&mut self, now: Now) {
        if self.records.shortened_silences() > 0 {
            for silence in self.state.silences().table().iter() {
                self.remove_if_shortened(now, silence);
            }
        }
    }

    /// Removes a silence whose later version the peers have deleted already, and so cannot send.
    fn remove_if_shortened(&mut self, now: Now, silence: &Silence) {
        let Some(later) = self.records.shortening_after(silence) else { return };
        let ended = Silence { ends_at: later.ends_at, ..silence.clone() };
        if self.state.silences().expires_at(&ended) < now.wall {
            self.state.remove_silence(now.wall, ended.clone());
            let ended = Box::new(silence::Ended::new(Vec::from([Arc::new(ended)])));
            self.begin_task(now, Task::Unmute { ended, next: 0 });
        }
    }

    /// Journals, gossips and reports a silence that was changed on this member.
    fn publish_silence(&mut self, now: Now, id: &Id, change: SilenceChange) {
        self.track_silence(id);
        self.storage.note_silence(now.instant, self.state.silences(), id);
        self.broadcast_silence(now, id);
        self.report(now, &Observation::SilenceChanged(id, change));
        self.auditor.on_silence_changed(&self.state, &id.0, change);
    }

    fn broadcast_silence(&mut self, now: Now, id: &Id) {
        let metrics = self.observers.metrics_mut();
        self.replication.broadcast_silence(now.instant, self.state.silences(), id, metrics);
    }

    /// Records when a silence that was written expires.
    pub(super) fn track_silence(&mut self, id: &Id) {
        if let Some(silence) = self.state.silences().table().get(&id.0) {
            self.dispatcher.track_silence(silence);
        }
    }

    /// Flushes the groups with alerts that were muted by silences or maintenance windows that have
    /// now ended. If very many expire at once, the deadline is "now" until all are done.
    pub(super) fn unmute(&mut self, now: Now) {
        let count = self.scheduler.batch_size().items();
        let ended = self.dispatcher.take_expired(now.wall, &self.state, count);
        if !ended.is_empty() {
            // If the process is killed, the next start must know that it outlived these silences.
            // Otherwise their alerts would count as muted at the time of the stop.
            self.note_running(now);
            for silence in &ended {
                self.state.on_silence_ended(now.wall, &silence.id);
            }
        }
        let ended = self.dispatcher.settle_ends(now.instant, ended);
        let has_effect =
            || self.dispatcher.flushes_on_unmute() || self.state.config().extensions().has_steps();
        if !ended.is_empty() && has_effect() {
            self.begin_task(
                now,
                Task::Unmute { ended: Box::new(silence::Ended::new(ended)), next: 0 },
            );
        }
    }

    /// Restarts the escalations and flushes the groups of the next alerts that `ended` muted,
    /// within a budget of comparisons. Returns the first index that was not checked.
    pub(super) fn unmute_some(&mut self, now: Now, ended: &mut silence::Ended, next: u32) -> u32 {
        let batch = self.scheduler.batch_size();
        let state = &mut self.state.lend(now);
        let indexes = batch.next(next, state.alerts.end());
        let mut budget = batch.comparisons();
        let has_steps = state.config.extensions().has_steps();
        for id in indexes.clone().map(AlertId) {
            if budget == 0 {
                return id.0;
            }
            // An alert is marked as suppressed only if a flush ran while it was muted. Every mute
            // restarts the count of an escalation, so with steps the unmarked alerts matter too.
            let is_affected = |entry: &&alert::Entry| {
                entry.groups > 0 && (has_steps || entry.mark == alert::Mark::Suppressed)
            };
            let Some(entry) = state.alerts.get(id).filter(is_affected) else { continue };
            let (matching, comparisons) = ended.matching(&entry.alert.labels);
            budget = budget.saturating_sub(comparisons + matching.len());
            if matching.len() > 0 {
                self.on_call.on_unmuted(state, &mut self.records, id, matching);
                self.dispatcher.flush_unmuted(state, id);
            }
        }
        indexes.end
    }

    /// Logs a restored or gossiped silence that mutes nothing here, because it applies only to
    /// specific receivers.
    pub(super) fn warn_ignored(&mut self, id: &Id) {
        let err = "the silence applies only to specific receivers".into();
        self.effects.log(Event::SilenceUnheeded { id: id.0.clone(), err });
    }
}

// The cluster.
impl Engine {
    /// Calls the cluster, if there is one.
    pub(super) fn with_cluster(&mut self, now: Now, call: impl FnOnce(&mut Cluster, Instant)) {
        if let Some(cluster) = self.replication.cluster_mut() {
            call(cluster, now.instant);
        }
    }

    /// Passes an event of the cluster to the components that it concerns.
    fn on_notice(&mut self, now: Now, notice: Notice) {
        match notice {
            Notice::Records(records, source) => {
                _ = self.merge_some(now, records, source, usize::MAX)
            }
            Notice::StateWanted(wanted) => {
                self.effects.work(Work::EncodeState(Box::new(FullState {
                    wanted,
                    now: now.wall,
                    retention: self.settings.data_retention,
                    silences: self.state.silences().table(),
                    nflog: self.nflog().clone(),
                    records: self.records.snapshot(),
                })));
            }
            Notice::MemberLeft => {
                self.state.doubt_lapses(now.wall);
                self.notifier.reconsider(now.instant);
            }
            // Alerts that peers notified in the meantime may already have resolved here.
            Notice::Settled => {
                self.begin_task(now, Task::RejoinResolved { next: 0, ends_cluster_wait: true })
            }
            Notice::Departed => self.on_departed(),
            Notice::Log(event) => self.report(now, &Observation::Cluster(&event)),
        }
    }

    /// Merges one batch of a peer's records and relays the new ones. Returns the remaining records.
    pub(super) fn merge_some(
        &mut self,
        now: Now,
        mut records: Records,
        source: Source,
        batch_size: usize,
    ) -> Option<Records> {
        for _ in 0..batch_size {
            let is_new = if let Some((key, entry)) = records.nflog.pop_front() {
                self.merge_entry(now, key, entry, source)
            } else if let Some(silence) = records.silences.pop_front() {
                self.merge_silence(now, silence, source)
            } else {
                self.end_records(now, records);
                return None;
            };
            // A log entry can change on-call records. Apply that before the peer's next record.
            if is_new || self.has_changes() {
                self.drain(now, Scope::Changes);
            }
        }
        Some(records)
    }

    /// Returns whether the entry was stored.
    fn merge_entry(
        &mut self,
        now: Now,
        key: nflog::Key,
        entry: nflog::Entry,
        source: Source,
    ) -> bool {
        if let Some(id) = record::Id::decode(&key) {
            return self.merge_record(now, &id, &key, &entry, source);
        }
        let entry = Notified::decode(entry);
        if self.nflog.get(&key) == Some(&entry) {
            // A full exchange brings many known entries for each new one.
            return false;
        }

        let old = self.nflog.get(&key);
        let replaced_at = old.map(|old| old.timestamp);
        let is_limited = self.state.config().limit(&key.receiver).is_some();
        let resumed_at = self.state.downtime().resumed_at();
        let spans_downtime = |old_at| old_at < resumed_at && resumed_at < entry.timestamp;
        // Alertmanager has forgotten the alerts from before a time in which no member ran, so an
        // entry that it wrote since then may omit alerts that the old entry lists.
        let may_omit = entry.lineage().is_none()
            && self.replication.cluster().is_some_and(Cluster::is_mixed)
            && replaced_at.is_some_and(spans_downtime);
        let old = if is_limited || may_omit { old.cloned() } else { None };
        let Merged { has_won, overlooked } = self.nflog.merge(now.wall, &key, entry);
        if has_won {
            self.report(now, &Observation::EntryMerged(&key, replaced_at));
            self.notifier.on_peer_entry(now.instant, &key, &self.nflog);
            let Parts { cx, notifier, .. } = self.parts(now);
            notifier.on_peer_delivery(&cx, &key);
            if is_limited {
                notifier.count_peer_entry(&cx, &key, old.as_ref());
            }
            let entry = self.nflog.get(&key).expect("it has won");
            if !self.records.is_empty() {
                evidence::on_peer_entry(
                    &mut self.records,
                    now.wall,
                    self.state.config(),
                    &key,
                    entry,
                );
            }
            self.replication.relay_entry(now.instant, &key, source, || entry.encode());
            if may_omit && let Some(old) = old {
                self.nflog.keep_omitted(now.wall, &key, &old);
            }
        }
        if let Some(earlier) = overlooked {
            self.nflog.reconcile(
                now.wall,
                &key,
                &earlier,
                notifier::flush_time_max(self.state.config()),
            );
        }
        has_won
    }

    /// Merges a peer's record of on-call state.
    fn merge_record(
        &mut self,
        now: Now,
        id: &record::Id,
        key: &nflog::Key,
        entry: &nflog::Entry,
        source: Source,
    ) -> bool {
        let record = Record::decode(id, entry);
        // The sender of a stream reaches every member, so the same record need not be sent again.
        let is_known = self.records.get(id) == Some(&record);
        if is_known && source != Source::Stream {
            return false;
        }
        if !is_known && source == Source::FullState {
            self.check_false_alarm(now, id, &record);
        }
        let is_stored =
            is_known || self.on_call.merge(&self.state.lend(now), &mut self.records, id, record);
        self.record_beat_gaps(now);
        if is_stored {
            self.replication.relay_entry(now.instant, key, source, || entry.clone());
        }
        if let record::Id::ShortenedSilence(id) = id
            && let Some(silence) = self.stored_silence(id)
        {
            self.remove_if_shortened(now, &silence);
        }
        is_stored
    }

    fn merge_silence(&mut self, now: Now, silence: Silence, source: Source) -> bool {
        if self.records.shortening_after(&silence).is_some() {
            return false;
        }
        let (id, updated_at) = (silence.id.clone(), silence.updated_at);
        let is_ignored = silence.is_for_some_receivers();
        let has_ended = |engine: &Self| {
            let silences = engine.state.silences().table();
            silences.get(&id.0).is_some_and(|stored| stored.ends_at <= now.wall)
        };
        let had_ended = has_ended(self);
        let old = self.stored_silence(&id.0);
        let is_new = self.state.merge_peer_silence(now.wall, silence);
        if is_new {
            // The writer may be Alertmanager or an earlier version, which record nothing.
            self.note_shortening(old.as_deref(), false);
            for successor in self.state.start_successors(now.wall, updated_at) {
                self.report(now, &Observation::SilenceMerged(&successor));
            }
            if let Some(silence) = self.state.silences().table().get(&id.0) {
                self.dispatcher.track_peer_silence(now.instant, silence);
            }
            self.storage.note_silence(now.instant, self.state.silences(), &id);
            self.replication.relay_silence(now.instant, self.state.silences(), &id, source);
            // A peer that only confirms an end has not expired the silence again.
            if !(had_ended && has_ended(self)) {
                self.report(now, &Observation::SilenceMerged(&id));
            }
            if is_ignored {
                self.warn_ignored(&id);
            }
        }
        is_new
    }

    /// Handles the messages and the decoding error, which follow the individually merged records.
    fn end_records(&mut self, now: Now, records: Records) {
        for lease in records.leases {
            self.notifier.on_peer_lease(now, lease, &self.nflog);
        }
        for message in records.lapses {
            let Some(cluster) = self.replication.cluster() else { break };
            if let Some(answer) = self.state.on_lapse_message(now.wall, cluster.name(), message) {
                self.replication.broadcast_lapses(now.instant, &answer);
            }
        }
        if let Some(err) = records.error {
            self.with_cluster(now, |cluster, _| cluster.refuse_records(err));
        }
    }
}

//! The flush of a group, from its timer to the end of its last delivery.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{
    id::{FlushId, GroupId},
    time::{Instant, Now},
};
use campana_config::Receiver;
use campana_dispatch::{
    delivery::{End, Finished, Role},
    dispatcher,
    dispatcher::Dispatcher,
    notifier, on_call,
    on_call::evidence,
    submission::{NO_FLUSH, Submission},
};
use campana_integrations::Integration;
use campana_model::group::{DeliveryError, FlushResult, KeepResolved};
use campana_snapshot::metrics::Suppressed;

use super::{FLUSHES_PER_CALL_MAX, escalations::StepSubmission};
use crate::engine::{Engine, observation::Observation, parts::Parts};

impl Engine {
    /// Flushes a batch of the groups that are due; the rest is a backlog.
    pub(in crate::engine) fn flush_due(&mut self, now: Now) {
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
        notifier::watch_resolved(&mut cx, id);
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
            && on_call::escalates(state, id)
        {
            // The receiver sends nothing itself, but its escalation steps need the route's labels,
            // which this renders.
            dispatcher.notification(state, id, &flush, &mut events);
        }
        if !in_progress.resolved.is_empty() {
            notifier::continue_lists(&mut cx, id);
        }
        notifier::note_muted_ends(&mut cx, id, &flush);
        let steps = on_call.on_flush(&mut cx, &config, id, &flush, &in_progress.resolved);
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
    pub(super) fn submit(
        &mut self,
        now: Now,
        submission: &Submission,
        integrations: &[Arc<Integration>],
    ) {
        for integration in integrations {
            let Parts { mut cx, notifier, .. } = self.parts(now);
            if !notifier.submit(&mut cx, submission, integration) {
                self.end_delivery(now, submission.flush_id, None);
            }
        }
    }

    /// Records that a group has nothing to send to a receiver.
    pub(super) fn withdraw(&mut self, now: Now, id: GroupId, receiver: Option<&Receiver>) {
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

    pub(super) fn on_finished(&mut self, now: Now, finished: &Finished) {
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

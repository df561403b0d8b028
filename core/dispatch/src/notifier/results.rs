//! The results of the attempts of a group or a digest: the retry and set-notifies stages.

use campana_base::id::{DeliveryId, GroupId};
use campana_model::nflog::{FollowUp, Reason};

use super::{
    Notifier,
    facts::{
        open::{Admission, Open},
        report::Report,
    },
    stages::{
        retry,
        set_notifies::{self, Success},
    },
};
use crate::{
    context::Context,
    delivery::{End, Failure, FailureScope, Finished},
    notification_log::Cause,
};

impl Notifier {
    /// Handles an attempt that will be retried.
    pub(super) fn on_failed_attempt(
        &mut self,
        cx: &mut Context<'_>,
        id: DeliveryId,
        mut failure: Failure,
    ) {
        let now = cx.state.now.instant;
        let plan = self.deliveries.plan(id).expect("a delivery with a role has a plan");
        self.throttles.on_failure(now, id, &self.target(cx, plan), &failure);
        let partial = failure.partial.take();
        let is_partial = partial.is_some();
        if let Some((reason, data)) = partial {
            self.set_notifies(cx, &self.open[id], Success { plan, reason, data: Some(data) });
        }
        retry::on_failed_attempt(&mut self.open[id], now, failure.scope, is_partial);
        if self.is_stopping {
            self.deliveries.cancel(now, id);
        } else if failure.scope == FailureScope::RateLimit {
            // It waits in the throttle's queue and not for a backoff. The deliveries that wait for
            // a slot are decided again, and join it there.
            self.deliveries.invalidate_decisions();
            self.deliveries.decide_now(id);
        }
    }

    /// Handles the end of a delivery.
    pub(super) fn finish(&mut self, cx: &mut Context<'_>, finished: &Finished) {
        let plan = &finished.plan;
        self.phones.forget_missed(finished.id);
        let open = self.open.remove(&plan.log_key);
        self.end_throttling(cx, finished, open.failures > 0);
        let flush_again = match finished.end {
            End::Delivered(reason) => self.on_delivered(cx, &open, finished, reason),
            End::Skipped(_) => self.on_skipped(cx, &open, finished),
            End::Failed { cause, is_final, .. } => {
                // A permanent refusal waits for the next tick. Otherwise two integrations that
                // refuse would keep flushing the group for each other.
                let flush_again = if is_final { None } else { open.flush_again };
                self.on_failed(cx, open, finished, cause);
                flush_again
            }
        };
        self.end_lease(cx, finished);
        if let Some(group) = flush_again {
            cx.state.groups.schedule_flush(group, cx.state.now.instant);
        }
    }

    /// Writes the log entry of an attempt that all or some recipients have accepted.
    #[inline]
    pub(super) fn set_notifies(&self, cx: &mut Context<'_>, open: &Open, success: Success<'_>) {
        let key = &success.plan.log_key;
        set_notifies::record(cx, open, success, || self.fallbacks.members(key));
    }

    /// Takes a delivery out of the throttles. A response shows that its endpoint is up, which is a
    /// recovery if this notification `has_failed` before, or another found the endpoint down.
    #[inline]
    pub(super) fn end_throttling(
        &mut self,
        cx: &mut Context<'_>,
        finished: &Finished,
        mut has_failed: bool,
    ) {
        let now = cx.state.now.instant;
        let has_response = finished.attempts > 0
            && matches!(finished.end, End::Delivered(_) | End::Failed { is_final: true, .. });
        if has_response && !self.throttles.is_empty() {
            let target = self.target(cx, &finished.plan);
            has_failed |= self.throttles.is_down(&target);
            self.throttles.on_response(now, finished.id, &target);
        }
        self.throttles.remove(now, finished.id);
        if has_failed && has_response && matches!(finished.end, End::Delivered(_)) {
            self.on_recovery(cx, &finished.plan);
        }
    }

    /// Returns the group that has to flush again.
    #[inline]
    fn on_delivered(
        &mut self,
        cx: &mut Context<'_>,
        open: &Open,
        finished: &Finished,
        reason: Reason,
    ) -> Option<GroupId> {
        let plan = &finished.plan;
        self.set_notifies(cx, open, Success { plan, reason, data: finished.store.clone() });
        let was_sent = finished.attempts > 0 || open.admission == Admission::Summarized;
        if open.is_step && was_sent {
            self.reports.push_back(Report::Escalated(plan.log_key.clone()));
        }
        let is_first_member = || self.is_first_member(cx);
        if open.resolution_follows || retry::leaves_work(cx, open, plan, is_first_member) {
            self.fallbacks.hasten(cx.state.now.instant, &plan.log_key);
            return open.flush_again.or(open.group);
        }
        open.flush_again
    }

    /// Returns the group that has to flush again.
    #[inline]
    fn on_skipped(
        &mut self,
        cx: &mut Context<'_>,
        open: &Open,
        finished: &Finished,
    ) -> Option<GroupId> {
        let plan = &finished.plan;
        end_attempts(cx, finished);
        // Only one member may wait for a flap, or all would dial at the same moment.
        if open.is_redial && self.is_first_member(cx) {
            let next_redial = self.phones.postpone_redial(cx, &plan.log_key);
            self.schedule_background_work(next_redial);
        }
        // The resolved alerts leave the group, although the entry still has them as firing.
        if !plan.integration.send_resolved && !plan.hashes.resolved.is_empty() {
            cx.log.note_departed(plan);
        }
        open.flush_again
    }

    /// Leaves a notification that has failed to the next flush.
    #[cold]
    fn on_failed(
        &mut self,
        cx: &mut Context<'_>,
        mut open: Open,
        finished: &Finished,
        cause: campana_client::FailureReason,
    ) {
        let now = cx.state.now;
        let plan = &finished.plan;
        end_attempts(cx, finished);
        cx.log.keep_alive(now.wall, plan);
        // A digest has no tick at which its retries would continue. Nor has a step that falls due
        // during the `group_wait` of its group.
        self.fallbacks.hasten(plan.deadline.max(now.instant), &plan.log_key);
        if open.group.is_some_and(|group| !cx.state.groups.has_flushed(group)) {
            self.reports.push_back(Report::RetryStep(plan.log_key.clone(), plan.deadline));
        }
        retry::on_failed_delivery(&mut open, now.instant, finished.attempts, cause);
        self.open.insert_failed(plan.log_key.clone(), open);
    }
}

/// Records in the ledger that a delivery has ended without success.
#[inline]
fn end_attempts(cx: &mut Context<'_>, finished: &Finished) {
    let now = cx.state.now.wall;
    cx.log.end_attempts(now, &finished.plan, finished.is_unsure, cx.has_peers());
    cx.log.apply(now, &finished.plan.log_key, Cause::Followed(FollowUp::default()));
}

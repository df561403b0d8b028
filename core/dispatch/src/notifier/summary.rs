//! Receivers with a limit: the gate that sends a notification alone, lets it wait for its phone or
//! adds it to a summary, and the delivery of that summary.

use campana_base::{id::DeliveryId, time::Instant};
use campana_config::Limit;
use campana_labels::{Severity, nflog::DEFERRED};
use campana_model::nflog::{Decision, Key, KeyKind, Notified, Reason, SkipReason, hashes::has};

use super::{
    Decided, Notifier,
    components::{
        limit::Treatment,
        phones::{self, Caller},
        summaries::{Composed, Ended, Member, Scope},
    },
    facts::{
        audience::{Audience, IntegrationData},
        limit_marks::{self, GATHER_TIME},
        messages::called_numbers,
        open::Admission,
        report::Report,
        urgency::{Priority, Urgency},
        verdict::{Delay, Gate, Verdict, Wait},
    },
    stages::set_notifies::Success,
};
use crate::{
    context::Context,
    delivery::{Basis, End, Failure, Finished, Plan, RETRY_WAIT_MAX, Role},
    notification_log::integration_data,
};

// The gate.
impl Notifier {
    /// Applies a limit to a notification that has passed all other gates.
    #[cold]
    pub(super) fn limit_and_phone_gate(
        &mut self,
        cx: &mut Context<'_>,
        limit: Limit,
        id: DeliveryId,
        plan: &Plan,
        reason: Reason,
        audience: Option<&Audience>,
    ) -> Result<Verdict, Delay> {
        // A resolution that the integration does not send only enters the log.
        if plan.integration.sent_alerts(&plan.notification).next().is_none() {
            return Ok(Verdict::Send(reason));
        }
        let open = &self.open[id];
        let treatment = self.limits.treatment(cx, limit, open, plan, reason, audience);
        let priority = Priority::new(Urgency::of(plan, open.since), audience);
        let caller = Caller { id, plan, priority };
        if treatment == Treatment::Summarized || self.call_joins_summary(cx, caller, audience) {
            return self.join_summary(cx, caller, reason, audience);
        }
        self.phone_gate(cx, caller)?;
        // It has released its lease to wait for the phone.
        if self.open[id].wait == Some(Wait::Call) {
            self.acquire_lease(cx, id, plan, false)?;
        }
        if treatment == Treatment::Counted {
            self.limits.count(cx.state.now.instant, &plan.log_key, limit);
            self.open[id].admission = Admission::Alone;
        }
        Ok(Verdict::Send(reason))
    }

    /// Holds a call while its phone is busy, or another call goes first.
    pub(super) fn phone_gate(&mut self, cx: &Context<'_>, caller: Caller<'_>) -> Gate {
        if !self.is_stopping && self.is_behind_rate_limited_call(cx, caller) {
            let now = cx.state.now.instant;
            // The throttle admits the next notification instead.
            self.throttles.remove(now, caller.id);
            return Err(Wait::Call.until(now + phones::RECHECK));
        }
        let dial = self.phones.ask(cx, &self.deliveries, caller, self.lead(cx), self.is_stopping);
        if dial.has_become_free {
            self.submit_unanswered(cx, &caller.plan.log_key);
        }
        dial.waits_until.map_or(Ok(()), |until| Err(Wait::Call.until(until)))
    }

    /// Returns whether a caller's rate limit holds a more severe call to one of its numbers. That
    /// call is not in the phone's line, and would find the phone busy once it is admitted.
    fn is_behind_rate_limited_call(&self, cx: &Context<'_>, caller: Caller<'_>) -> bool {
        let numbers = called_numbers(&caller.plan.integration);
        if numbers.is_empty() {
            return false;
        }
        let goes_first = |id: DeliveryId| {
            let Some(plan) = self.deliveries.plan(id) else { return false };
            let priority = match self.deliveries.role(id) {
                Some(Role::Summary { .. }) => self.summaries.priority(id),
                Some(Role::OldSummary) => return false,
                _ => {
                    let open = &self.open[id];
                    Priority::new(Urgency::of(plan, open.since), open.audience.as_deref())
                }
            };
            !priority.is_follow_up
                && priority.urgency.severity < caller.priority.urgency.severity
                && called_numbers(&plan.integration).iter().any(|number| numbers.contains(number))
                && self.target(cx, plan).shares_rate_limit(&self.target(cx, caller.plan))
        };
        self.throttles.rate_limited().chain(self.summaries.rate_limited()).any(goes_first)
    }

    /// Submits an integration's unanswered pages again, for its next call.
    pub(super) fn submit_unanswered(&mut self, cx: &Context<'_>, integration: &Key) {
        let keys = phones::unanswered_keys(cx, integration, |key| self.open.is_open(key));
        self.reports.extend(keys.into_iter().map(Report::Redial));
    }

    /// Returns whether the call of a group goes into the summary although it is within the limit.
    fn call_joins_summary(
        &self,
        cx: &Context<'_>,
        caller: Caller<'_>,
        audience: Option<&Audience>,
    ) -> bool {
        let now = cx.state.now;
        let key = &caller.plan.log_key;
        let open = &self.open[caller.id];
        if open.group.is_none() || !cx.state.config.queues_calls(key) {
            return false;
        }
        let scope = Scope::of(&self.deliveries, now.wall, caller.plan, audience);
        let would_queue_up =
            self.phones.joins_summary(now.instant, caller, self.summaries.waiting(&scope));
        // Only a summary can include the unanswered pages of other groups.
        let has_unanswered_groups = || {
            let keys = phones::unanswered_keys(cx, key, |key| self.open.is_open(key));
            keys.iter().any(|key| key.kind() != KeyKind::Digest)
        };
        // An earlier member may have it in its next summary.
        let is_left_to_peer = || {
            !self.is_first_member(cx) && self.left_to_peers(cx, &scope, key, open.since).is_some()
        };
        would_queue_up || has_unanswered_groups() || is_left_to_peer()
    }

    /// Adds a notification to the summary of its scope, unless it is left to a peer's for now.
    fn join_summary(
        &mut self,
        cx: &mut Context<'_>,
        Caller { id, plan, priority }: Caller<'_>,
        reason: Reason,
        audience: Option<&Audience>,
    ) -> Result<Verdict, Delay> {
        let now = cx.state.now;
        let key = &plan.log_key;
        if reason == Reason::RepeatIntervalElapsed
            && self.limits.postpones_repeat(cx, &self.open[id], plan)
        {
            cx.log.keep_alive(now.wall, plan);
            return Ok(Verdict::Skip(SkipReason::RepeatLimited));
        }
        self.open[id].admission = Admission::Summarized;
        self.throttles.remove(now.instant, id);
        self.phones.on_joined_summary(id);

        let scope = Scope::of(&self.deliveries, now.wall, plan, audience);
        let left_until = self.left_to_peers(cx, &scope, key, self.open[id].since);
        // The first member's calls wait in its own summary, or later ones would pass them.
        let keeps_place = self.is_first_member(cx) && cx.state.config.queues_calls(key);
        if let Some(until) = left_until
            && !keeps_place
        {
            return Err(Wait::Limit.until(until));
        }
        let due = if self.is_stopping {
            now.instant
        } else {
            self.summaries.due_at(&scope, left_until.unwrap_or(now.instant))
        };
        let urgency = priority.urgency;
        let deliveries = &mut self.deliveries;
        let summary =
            self.summaries.find_or_open(deliveries, now.instant, due, scope, plan, urgency);
        if self.summaries.join(summary, Member { id, reason }, urgency) {
            Ok(Verdict::Join(reason, summary))
        } else {
            Err(Wait::Limit.until_woken())
        }
    }

    fn left_to_peers(
        &self,
        cx: &Context<'_>,
        scope: &Scope,
        key: &Key,
        since: Instant,
    ) -> Option<Instant> {
        if self.is_stopping {
            return None;
        }
        self.summaries.left_to_peers(cx, scope, key, since, self.lead(cx))
    }

    /// Counts the notification or summary in a peer's entry, unless the `old` entry had it too.
    #[cold]
    pub(crate) fn count_peer_entry(&mut self, cx: &Context<'_>, key: &Key, old: Option<&Notified>) {
        let now = cx.state.now;
        let Some(entry) = cx.log.get(key) else { return };
        let Some(limit) = cx.state.config.limit(&key.receiver) else { return };
        // A call that the peer has placed leaves this member's summary now. By its turn, a failed
        // receipt would have made it pending again, and each member would ring once more. The
        // pages of later flushes also wait for its end, and would miss the next call.
        let was_called = |plan: &Plan| {
            !cx.log.pending_alerts(key).iter().any(|hash| has(&plan.hashes.firing, *hash))
        };
        if let Some(id) = self.open.delivery(key)
            && self.open[id].wait == Some(Wait::Limit)
            && cx.state.config.queues_calls(key)
            && self.deliveries.plan(id).is_some_and(was_called)
        {
            self.deliveries.wake(now.instant, id);
        }
        if let Some(age) = limit_marks::newly_counted(entry, old).map(|at| now.wall.since(at))
            && age < limit.per
        {
            self.limits.count(now.instant.before(age), key, limit);
        }
        if let Some(summary) = limit_marks::newly_summarized(entry, old) {
            self.summaries.on_peer_summary(now, key, &summary);
        }
    }
}

// The delivery of a summary.
impl Notifier {
    /// Decides about a summary, twice per attempt: once it is due and has passed the gates, its
    /// members are decided again. The second decision sends those that are still due.
    #[cold]
    pub(super) fn decide_summary(&mut self, cx: &Context<'_>, id: DeliveryId) {
        if !self.deliveries.is_undecided(id) {
            return;
        }
        let now = cx.state.now.instant;
        let plan = &self.deliveries.plan(id).expect("an undecided delivery has a plan").clone();
        // A call without members must not keep a place in the line.
        let is_needless = cx.state.config.queues_calls(&plan.log_key)
            && self.summaries.is_deserted(id, &self.deliveries);
        if self.summaries.end_collecting(id) || is_needless {
            return self.send_summary(cx, id, plan);
        }
        let caller = Caller { id, plan, priority: self.summaries.priority(id) };
        if now < plan.due && !self.is_stopping {
            let gathers_from = plan.due.before(GATHER_TIME);
            if plan.due > now + GATHER_TIME {
                return self.deliveries.wait(id, Some(gathers_from));
            }
            // A call takes its place in the line while it gathers its members.
            _ = self.phone_gate(cx, caller);
            return self.deliveries.wait(id, Some(plan.due));
        }
        match self.summary_gates(cx, caller) {
            Ok(()) => self.summaries.begin_collecting(id, &mut self.deliveries),
            Err(_) if self.is_stopping => self.deliveries.cancel(now, id),
            Err(delay) => self.wait(cx, id, delay),
        }
    }

    fn summary_gates(&mut self, cx: &Context<'_>, caller: Caller<'_>) -> Gate {
        let Caller { id, plan, .. } = caller;
        self.throttles.leave_queue(id);
        // Unlike a group, a summary meets the quota first. With its high rank, it would otherwise
        // become the throttle's next probe while it cannot send.
        self.pacing_gate(cx, id, plan)?;
        // It stands for many notifications, so it ranks with the critical ones.
        let urgency = Urgency { severity: Severity::Critical, since: plan.since };
        self.throttles.hold(cx.state.now.instant, id, &self.target(cx, plan), urgency, None)?;
        self.phone_gate(cx, caller)?;
        if self.is_stopping { Ok(()) } else { self.acquire_lease(cx, id, plan, false) }
    }

    fn send_summary(&mut self, cx: &Context<'_>, id: DeliveryId, old: &Plan) {
        let now = cx.state.now.wall;
        let mut decision = Decision::Skip(SkipReason::EmptySummary);
        let mut data = IntegrationData::new();
        match self.summaries.compose(id, old, &self.deliveries, now) {
            Composed::Empty => {}
            Composed::Misaddressed => {
                for member in self.summaries.attached(id, &self.deliveries) {
                    self.open[member].admission = Admission::Alone;
                }
            }
            Composed::Ready { plan, mut news, reason, audience } => {
                if let Some(audience) = audience {
                    audience.write(&mut data);
                }
                news.reply_code = self.reply_code(cx, &plan);
                self.deliveries.renew(id, plan.notification.clone(), plan.hashes.clone(), now);
                self.deliveries.set_news(id, *news);
                self.count_for_pacing(cx, id, &plan);
                decision = Decision::Notify(reason);
            }
        }
        self.decided =
            Some(Decided { id, basis: Basis { wall: now, entry: None }, decision, data });
    }

    /// Handles an attempt of a summary that will be retried.
    #[cold]
    pub(super) fn on_failed_summary_attempt(
        &mut self,
        cx: &Context<'_>,
        id: DeliveryId,
        failure: Failure,
    ) {
        let now = cx.state.now.instant;
        let plan = self.deliveries.plan(id).expect("a delivery with a role has a plan");
        self.throttles.on_failure(now, id, &self.target(cx, plan), &failure);
        if let Some((_, data)) = failure.partial {
            // The members record the deferred recipients, who get a summary of their own.
            let end = End::Delivered(Reason::FirstNotification);
            return self.deliveries.conclude(now, id, end, Some(data), false);
        }
        self.summaries.on_failed_attempt(id, now, failure.scope);
        for member in self.summaries.attached(id, &self.deliveries) {
            self.open[member].count_failure();
        }
        if self.is_stopping {
            self.deliveries.cancel(now, id);
        }
    }

    /// Passes the result of a summary to its members.
    #[cold]
    pub(super) fn finish_summary(&mut self, cx: &mut Context<'_>, summary: &Finished) {
        let now = cx.state.now.instant;
        self.end_throttling(cx, summary, summary.attempts > 1);
        let Ended { destination, attached, waiting } = self.summaries.on_finished(now, summary);
        for member in attached {
            self.finish_member(cx, summary, destination, member);
        }
        let has_failed_at_shutdown = self.is_stopping && matches!(summary.end, End::Failed { .. });
        for member in waiting {
            if has_failed_at_shutdown {
                self.deliveries.cancel(now, member);
            } else {
                self.deliveries.decide_now(member);
            }
        }
        self.end_lease(cx, summary);
    }

    fn finish_member(
        &mut self,
        cx: &mut Context<'_>,
        summary: &Finished,
        destination: u64,
        Member { id, reason }: Member,
    ) {
        let now = cx.state.now;
        let Some(plan) = self.deliveries.plan(id) else { return };
        match &summary.end {
            End::Delivered(_) => {
                // The summary's own message ID is left out, so that no group edits that message.
                let mut data = integration_data(cx.log.get(&plan.log_key), reason);
                limit_marks::mark_summarized(&mut data, now.wall, destination);
                match summary.store.as_ref().and_then(|data| data.get(DEFERRED)) {
                    // The member stays open for the recipients that were not reached.
                    Some(unreached) => {
                        data.insert(DEFERRED.into(), unreached.clone());
                        let success = Success { plan, reason, data: Some(data) };
                        self.set_notifies(cx, &self.open[id], success);
                        self.deliveries.detach(id, summary.id);
                    }
                    None => {
                        let end = End::Delivered(reason);
                        self.deliveries.conclude(now.instant, id, end, Some(data), false);
                    }
                }
            }
            End::Failed { is_final, .. } => {
                // A member that has joined late goes on in the next summary, until its own
                // deadline. After a permanent error or a request that was cut off, it fails with
                // the others.
                let has_time = now.instant + RETRY_WAIT_MAX < plan.deadline && !self.is_stopping;
                if has_time && !is_final && !summary.is_unsure {
                    self.deliveries.detach(id, summary.id);
                } else {
                    let end = summary.end.clone();
                    self.deliveries.conclude(now.instant, id, end, None, summary.is_unsure);
                }
            }
            End::Skipped(_) => self.deliveries.detach(id, summary.id),
        }
    }
}

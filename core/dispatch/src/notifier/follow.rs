//! What follows a message that a service has accepted: polls for its receipts and replies, redials,
//! and the notices of acknowledgements and handoffs. These and the summaries of old pages are the
//! notifier's *background work*, which no flush starts and which shares one timer.

use alloc::{boxed::Box, format, sync::Arc, vec::Vec};

use campana_base::{
    id::DeliveryId,
    time::{Instant, Now, earliest},
};
use campana_client::Outcome;
use campana_config::Config;
use campana_integrations::{
    Integration,
    follow::{Findings, Query, Reference, Status},
};
use campana_model::{
    nflog::{Key, KeyKind},
    on_call::{
        Acknowledgement,
        message::{Message, MessageId, Receipt, Replies},
        record::{Content, Id},
        store::Changed,
    },
};

use super::{
    Notifier,
    components::{
        messages::{
            demands::{Demands, PolledMessage},
            inbox,
            polls::{PollRequest, describe_failure},
            receipts::{self, FailedReceipt, PeerReceipts},
            replies,
            subject::Subject,
            tracking::{self, Review, Tracked},
        },
        notices::acknowledged,
    },
    facts::{
        messages::{current_keys, known},
        missed::ReceiptChange,
        reached,
        report::{Report, Undelivered},
        verdict::Wait,
    },
};
use crate::{
    context::Context,
    delivery::{Ids, Plan, Polled, Role, SentMessage},
    sender::{has_origin, sender_of},
};

// The timer, and the events that set it.
impl Notifier {
    /// Returns whether [`run_background_work`](Self::run_background_work) is due. During a shutdown
    /// it never is.
    #[inline]
    pub fn is_background_work_due(&self, now: Instant) -> bool {
        self.background_work_at.is_some_and(|at| at <= now) && !self.is_stopping
    }

    /// Applies the receipts of peers, and starts the summaries of old pages, redials, notices and
    /// polls that are due. Poll afterwards.
    #[cold]
    pub fn run_background_work(&mut self, cx: &mut Context<'_>, ids: &mut Ids) {
        let now = cx.state.now.instant;
        self.background_work_at = None;
        for receipts in core::mem::take(&mut self.peer_receipts) {
            self.on_receipts(cx, receipts.change());
        }
        self.replies.close_acknowledged(cx);
        self.send_old_pages(cx);

        for integration in self.phones.take_due_redials(cx, self.is_first_member(cx)) {
            self.submit_unanswered(cx, &integration.summary_key());
        }
        self.schedule_background_work(self.phones.next_redial_at());

        if let Some(acknowledgement) = self.announcements.take_due(cx) {
            self.announce(cx, &acknowledgement);
        }
        self.schedule_background_work(self.announcements.next_at().map(|at| at.max(now)));

        for notice in self.handoffs.take_due(cx, self.position(cx), &self.external_url) {
            self.notices.open(&mut self.deliveries, notice);
        }
        self.schedule_background_work(self.handoffs.next_at());

        if let Some(round) = self.polls.take_round(now) {
            self.run_round(cx, ids, round);
        }
        self.schedule_background_work(self.polls.next_at());
    }

    /// Has [`run_background_work`](Self::run_background_work) called no later than `at`.
    pub(super) fn schedule_background_work(&mut self, at: Option<Instant>) {
        self.background_work_at = earliest(self.background_work_at, at);
    }

    /// Continues with the restored records.
    pub fn resume_background_work(&mut self, cx: &Context<'_>) {
        self.retry_old_pages(cx);
        if !cx.records.messages().is_empty() {
            self.schedule_round(cx.state.now);
        }
        for acknowledgement in cx.records.acknowledgements().iter() {
            let at = self.announcements.schedule(cx, acknowledgement, false, self.peer_timeout);
            self.schedule_background_work(at);
        }
    }

    /// Schedules the work that follows from a changed record.
    pub fn on_record(&mut self, cx: &Context<'_>, changed: &Changed) {
        let now = cx.state.now;
        let Some(record) = cx.records.get(&changed.id) else { return };
        // This member shares the changes that it makes itself.
        let is_made_here = changed.is_shared;
        match (&changed.id, &record.content) {
            (Id::Message(id), Content::Message(new)) => {
                self.schedule_round(now);
                // A member that returns takes older failures from the notification log.
                let is_recent = now.wall.since(record.timestamp) < self.peer_timeout;
                if !is_made_here {
                    self.on_peer_message(cx, *id, changed.old.as_ref(), new.as_ref(), is_recent);
                }
            }
            (Id::Override(_), _) => {
                self.fallbacks.on_override(now.instant);
                self.old_summaries.review_all_by(now.instant);
                self.schedule_background_work(self.old_summaries.next_at());
                self.check_handoffs(now.instant, cx.state.config);
            }
            (_, Content::Acknowledgement(new)) if changed.old.is_none() => {
                let at = self.announcements.schedule(cx, new, is_made_here, self.peer_timeout);
                self.schedule_background_work(at);
                if !cx.records.messages().is_empty() {
                    self.replies.on_acknowledged(&new.alerts);
                    self.schedule_background_work(Some(now.instant));
                }
            }
            _ => {}
        }
    }

    /// Takes a message that a peer has sent, or whose receipts it may have read.
    fn on_peer_message(
        &mut self,
        cx: &Context<'_>,
        id: MessageId,
        old: Option<&Content>,
        new: Option<&Arc<Message>>,
        is_recent: bool,
    ) {
        let now = cx.state.now.instant;
        match old {
            None => {
                if let Some(new) = new
                    && let Some(sender) = sender_of(cx.state.config, new)
                    && has_origin(sender, new)
                {
                    self.polls.on_accepted(now, sender);
                }
            }
            Some(Content::Message(Some(old))) if old.awaits_receipt() && is_recent => {
                self.peer_receipts.push(PeerReceipts { id, old: old.clone(), new: new.cloned() });
                self.schedule_background_work(Some(now));
            }
            Some(_) => {}
        }
    }

    pub(super) fn check_handoffs(&mut self, now: Instant, config: &Config) {
        let at = self.handoffs.on_change(now, config);
        self.schedule_background_work(at);
    }

    /// Opens the notices of an acknowledgement.
    fn announce(&mut self, cx: &mut Context<'_>, acknowledgement: &Acknowledgement) {
        let digests = self.fallbacks.used_keys(cx);
        let is_in_first_attempt =
            |key: &Key| self.open.get(key).is_some_and(|open| open.failed_at.is_none());
        let informed = acknowledged::informed(cx, acknowledgement, &digests, is_in_first_attempt);
        for notice in acknowledged::notices(cx, acknowledgement, informed, &self.external_url) {
            self.notices.open(&mut self.deliveries, notice);
        }
    }
}

// Messages and polls.
impl Notifier {
    /// Returns whether a round of polls for receipts and replies is scheduled.
    pub fn has_round_of_polls(&self) -> bool {
        self.polls.next_at().is_some()
    }

    /// Returns the code with which a person can reply to a notification, if it needs one.
    pub(super) fn reply_code(&mut self, cx: &Context<'_>, plan: &Plan) -> Option<Arc<str>> {
        let code = self.replies.reserve_code(cx, plan)?;
        // A round ends the reservation.
        self.schedule_round(cx.state.now);
        Some(code)
    }

    /// Tracks the messages of an attempt, if there is a reason to.
    #[cold]
    pub(super) fn on_sent(&mut self, cx: &mut Context<'_>, id: DeliveryId, sent: &SentMessage) {
        let now = cx.state.now;
        let plan = &sent.plan;
        let Some(follower) = plan.integration.kind.follower() else { return };
        self.polls.on_accepted(now.instant, &plan.integration);
        match plan.role {
            Role::Group
            | Role::Digest
            | Role::Summary { .. }
            | Role::OldSummary
            | Role::Handoff => {
                let messages = tracking::record(cx, sent);
                if cx.state.config.queues_calls(&plan.log_key) {
                    for call in messages {
                        self.phones.on_placed(now.instant, call);
                    }
                }
            }
            Role::ReceiverTest if !self.is_stopping => {
                let takes_replies = follower.abilities().replies
                    && cx.state.config.takes_replies(&plan.log_key.receiver);
                if self.tests.await_polls(now.instant, id, sent, takes_replies) {
                    self.schedule_round(now);
                }
            }
            Role::ReceiverTest | Role::Notice | Role::Poll => {}
        }
    }

    fn schedule_round(&mut self, now: Now) {
        self.polls.schedule_round(now);
        self.schedule_background_work(self.polls.next_at());
    }

    /// Finds the polls that are needed in a round, and starts them.
    fn run_round(&mut self, cx: &mut Context<'_>, ids: &mut Ids, round: u64) {
        let now = cx.state.now;
        let calls = self.tests.expire_polls(now.instant);
        self.report_tests(calls);
        let mut demands = Demands::new(cx, round);
        for (plan, query) in self.tests.awaited_polls() {
            demands.add_test(plan, query.clone());
        }
        // Until then, a peer may know that a reply was used, or that its firing has ended.
        if cx.is_synced {
            for tracked in self.review_messages(cx) {
                let is_in_progress = self.phones.is_in_progress(tracked.id);
                self.polls.add_demands(cx, &mut demands, &tracked, is_in_progress);
            }
        }
        let has_demands = !demands.is_empty();
        self.replies.sweep(cx);
        self.polls.start_round(cx, &mut self.deliveries, ids, demands);
        self.reports.extend(self.polls.take_recoveries());
        let is_busy = has_demands || !self.polls.is_idle() || self.replies.has_codes();
        if is_busy || !cx.records.messages().is_empty() {
            self.schedule_round(now);
        }
    }

    /// Gives up on overdue receipts, ends the messages that need nothing more, and returns the
    /// others, newest first.
    fn review_messages(&mut self, cx: &mut Context<'_>) -> Vec<Tracked> {
        let mut review = Review::default();
        for (id, mut message) in tracking::newest_first(cx) {
            if tracking::is_receipt_overdue(&message, cx.state.now.wall) {
                self.set_receipt(cx, id, None, &Receipt::Unknown);
                message = cx.records.messages().get(id).cloned().unwrap_or(message);
            }
            review.add(cx, id, message);
        }
        review.tracked
    }

    /// Applies the result of a poll.
    #[cold]
    pub(super) fn on_polled(
        &mut self,
        cx: &mut Context<'_>,
        ids: &mut Ids,
        id: DeliveryId,
        polled: Polled,
    ) {
        let Some(request) = self.polls.take(id) else { return };
        let Polled { findings, outcome } = &polled;
        let error = describe_failure(&request.subject.query, outcome);
        let is_refused = matches!(outcome, Outcome::Fail { .. });
        let is_polled = |integration: &Integration, query: &Query| {
            Subject::new(integration, query.clone()).as_ref() == Some(&request.subject)
        };
        let calls = self.tests.on_polled(is_polled, &findings.status, error.as_deref(), is_refused);
        self.report_tests(calls);
        self.apply_findings(cx, &request, findings, error.is_none());
        if is_refused {
            self.fail_unreadable_receipts(cx, &request);
        }
        self.reports.extend(self.polls.on_result(cx.state.now.instant, request, polled));
        self.reports.extend(self.polls.take_recoveries());
        self.polls.start_serial(cx, &mut self.deliveries, ids);
    }

    /// Passes the findings of a poll to its messages. `is_complete` says that it has read all.
    fn apply_findings(
        &mut self,
        cx: &mut Context<'_>,
        PollRequest { subject, demand }: &PollRequest,
        findings: &Findings,
        is_complete: bool,
    ) {
        if subject.query == Query::Inbox && !demand.messages.is_empty() {
            let reports = inbox::read(&mut self.replies, cx, subject.origin, &findings.replies);
            return self.reports.extend(reports);
        }
        for &PolledMessage { id, replies: before } in &demand.messages {
            match (&subject.query, &findings.status) {
                // Under a limit, the next call waits for the end of this one.
                (Query::Receipt(_), Status::Answered) if !cx.state.config.limits.is_empty() => {
                    self.phones.on_in_progress(cx.state.now.instant, id);
                }
                (Query::Receipt(copy), Status::Answered | Status::Delivered) => {
                    self.set_receipt(cx, id, Some(copy), &Receipt::Delivered);
                }
                (Query::Receipt(copy), Status::Failed(error)) => {
                    self.set_receipt(cx, id, Some(copy), &Receipt::Failed(error.clone()));
                }
                (Query::Receipt(_), _) => {}
                (_, Status::Gone) => replies::advance(cx, id, Replies::Closed),
                (Query::Replies(_), _) => {
                    let reactions = &findings.replies;
                    let reports = self.replies.on_reactions(cx, id, before, reactions, is_complete);
                    self.reports.extend(reports);
                }
                (Query::Cancel(_) | Query::Inbox, _) => {}
            }
        }
    }
}

// Receipts.
impl Notifier {
    /// Records the receipt of one copy of a message, or of all.
    fn set_receipt(
        &mut self,
        cx: &mut Context<'_>,
        id: MessageId,
        copy: Option<&Reference>,
        receipt: &Receipt,
    ) {
        let Some(old) = cx.records.messages().get(id).cloned() else { return };
        if let Some(new) = receipts::with_receipt(&old, copy, receipt) {
            self.on_receipts(
                cx,
                ReceiptChange { id, old: &old, new: Some(&new), is_from_peer: false },
            );
            cx.records.write_message(cx.state.now.wall, id, Some(new));
        }
    }

    /// Takes a poll that the service has refused. If a reload has given the sender of a message
    /// another account, the receipt will never be readable. The message may have been missed, so it
    /// counts as that.
    fn fail_unreadable_receipts(&mut self, cx: &mut Context<'_>, request: &PollRequest) {
        let Query::Receipt(copy) = &request.subject.query else { return };
        for &PolledMessage { id, .. } in &request.demand.messages {
            let message = cx.records.messages().get(id);
            let is_unreadable = message.is_some_and(|message| {
                message.awaits_receipt()
                    && sender_of(cx.state.config, message)
                        .is_some_and(|sender| !has_origin(sender, message))
            });
            if is_unreadable {
                let error = format!(
                    "{}: the receipt cannot be read with the integration's new settings",
                    copy.to
                );
                self.set_receipt(cx, id, Some(copy), &Receipt::Failed(error));
            }
        }
    }

    /// Acts on the receipts in which two versions of a message differ.
    fn on_receipts(&mut self, cx: &mut Context<'_>, change: ReceiptChange<'_>) {
        let ReceiptChange { id, old, new, is_from_peer } = change;
        let Some(integration) = sender_of(cx.state.config, old) else { return };
        let key = Key { index: integration.index, ..old.key.clone() };
        let next_redial = self.phones.on_receipts(cx, integration, &key, change, self.lead(cx));
        self.schedule_background_work(next_redial);
        if new.is_none_or(|new| !new.awaits_receipt() && new.failed().next().is_none()) {
            self.reports.push_back(receipts::health_report(&key, None));
        }
        let Some(new) = new else { return };
        let mut lost_at = new.has_failed().then_some(new.as_of);
        for (copy, _) in new.copies.iter().zip(&old.copies).filter(|(new, old)| new != old) {
            let Receipt::Failed(error) = &copy.receipt else { continue };
            let alerts = Vec::from_iter(known(cx, new));
            let is_digest = self.fallbacks.has_digest(&key);
            let by_key = current_keys(cx, alerts.iter().copied(), &key, is_digest);
            self.reports.push_back(receipts::health_report(&key, Some(error)));
            self.reports.push_back(Report::Undelivered(Box::new(Undelivered {
                key: key.clone(),
                group_keys: by_key.keys().map(|key| key.group_key.clone()).collect(),
                alerts: cx.state.copy(&alerts),
                error: error.clone(),
                is_from_peer,
                lost_at: lost_at.take(),
            })));
            let failure = FailedReceipt::new(cx, id, new, &copy.to, is_from_peer);
            if key.kind() == KeyKind::OldPages {
                self.on_missed_summary(cx, &key, new, &copy.to);
                continue;
            }
            for (key, alerts) in by_key {
                alerts.iter().for_each(|hash| reached::retract(cx, &key, *hash, new.as_of));
                self.on_missed_resolved(cx, &failure, &key, &alerts);
                if !failure.is_superseded(cx, &key) {
                    self.on_missed(cx, &failure, &key, alerts);
                }
            }
        }
    }

    /// Applies a failed receipt to those `alerts` of its message that are under one key now.
    fn on_missed(
        &mut self,
        cx: &mut Context<'_>,
        failure: &FailedReceipt<'_>,
        key: &Key,
        alerts: Vec<u64>,
    ) {
        let pages = failure.undo(cx, key, alerts);
        let delivery = self.open.delivery(key);
        if let Some(id) = delivery {
            self.treat_as_redial(id, failure.message);
        }
        if pages.is_empty() {
            return;
        }
        // A peer's digest can have alerts that are not in this member's yet.
        self.fallbacks.include(cx.state.now.instant, key, &pages);
        if let Some(id) = delivery {
            // A delivery that retries or waits for the phone is decided again within seconds, and
            // must not repeat the missed page that soon. After a peer's call, it is this member's
            // own turn instead, whoever has read the receipt.
            let open = &self.open[id];
            let waits_for_own_call =
                open.wait == Some(Wait::Call) && self.phones.has_placed(failure.id);
            if open.failures > 0 || waits_for_own_call {
                self.phones.on_missed(id, failure.number, &pages, cx.log.backlog(key));
            }
        }
        failure.make_pending(cx, key, &pages);
    }

    /// Makes a redial of a group's delivery that waits for this member's turn with the alerts of a
    /// peer's message. Without the failed receipt, it would have sent nothing.
    fn treat_as_redial(&mut self, id: DeliveryId, message: &Message) {
        let Some(plan) = self.deliveries.plan(id) else { return };
        let open = &mut self.open[id];
        if open.group.is_some() && self.deliveries.attempts(id) == 0 {
            open.is_redial |= receipts::only_repeats(plan, message);
        }
    }
}

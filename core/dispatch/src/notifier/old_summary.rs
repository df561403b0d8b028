//! The delivery of a summary of old pages, or of its resolution. It makes one attempt, and
//! `components/old_summaries.rs` schedules the next.

use alloc::{string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    id::DeliveryId,
    time::{Instant, Timestamp},
};
use campana_client::FailureReason;
use campana_labels::Severity;
use campana_model::{
    nflog::{Decision, IntegrationSlot, Key, KeyKind, SkipReason, notified::CLOCK_SKEW_MAX},
    route::GROUP_INTERVAL,
};

use super::{
    Decided, Notifier,
    components::{
        old_summaries::{
            Batch, Kind, Scope,
            content::{self, Content},
        },
        phones::Caller,
    },
    facts::{
        audience::{self, Audience, IntegrationData},
        limit_marks::SUMMARY_INTERVAL,
        old_pages, reached,
        report::Report,
        urgency::{Priority, Urgency},
        verdict::Gate,
    },
};
use crate::{
    context::Context,
    delivery::{Basis, End, Failure, Finished, Hashes, HealthEffect, Objection, Plan, Role},
    notification_log::{OldPage, Stage},
    submission::side_plan,
};

/// From this size, summaries are opened one after the other. Receivers that fail together retry
/// together, and each attempt takes several times the size of its pages.
const LARGE_SUMMARY_BYTES: usize = 256 << 10;

/// The time from one large summary to the next.
const LARGE_SUMMARY_PAUSE: Duration = Duration::from_millis(250);

/// How often a member with old pages checks whether its cluster has settled.
const SETTLE_RECHECK: Duration = Duration::from_secs(1);

// The events that make a summary due.
impl Notifier {
    /// Has all old pages looked at and tried now: at a start, a reload or a shutdown.
    pub(super) fn retry_old_pages(&mut self, cx: &Context<'_>) {
        let now = cx.state.now.instant;
        self.old_summaries.reset(self.summary_turn(cx));
        self.old_summaries.review_all_by(now);
        for integration in cx.log.old_pages().integrations() {
            self.old_summaries.queue(integration).review_by(now);
        }
        self.schedule_background_work(self.old_summaries.next_at());
    }

    /// Takes a notification or a receiver test that the integration of a key has accepted `at` a
    /// time.
    #[cold]
    pub(super) fn on_integration_works(&mut self, cx: &Context<'_>, key: &Key, at: Timestamp) {
        let now = cx.state.now.instant;
        self.old_summaries.on_success(now, &IntegrationSlot::of(key), at, self.summary_turn(cx));
        // A fallback has got pages of other receivers.
        if matches!(key.kind(), KeyKind::Digest | KeyKind::OldPages) {
            self.old_summaries.review_all_by(now);
        }
        self.schedule_background_work(self.old_summaries.next_at());
    }

    /// Takes the evidence in a log entry that a peer has written.
    pub(crate) fn on_peer_delivery(&mut self, cx: &Context<'_>, key: &Key) {
        let now = cx.state.now;
        // The evidence only concerns old pages, and pending pages that may become old.
        if self.old_summaries.is_empty() && cx.log.all_pending().next().is_none() {
            return;
        }
        let Some(at) = cx.log.get(key).and_then(|entry| old_pages::accepted_at(cx, key, entry))
        else {
            return;
        };
        // An entry names no writer. One that arrives late is that of a peer which was unreachable.
        if now.wall.since(at) > CLOCK_SKEW_MAX {
            self.old_summaries.on_notified_apart(IntegrationSlot::of(key), at);
        }
        if key.kind() == KeyKind::OldPages {
            let until = self.summary_turn(cx) + SUMMARY_INTERVAL;
            self.old_summaries.on_peer_summary(now.instant, &IntegrationSlot::of(key), until);
        }
        self.on_integration_works(cx, key, at);
    }

    /// Reviews the old pages of the integrations that are due, and opens their summaries.
    pub(super) fn send_old_pages(&mut self, cx: &mut Context<'_>) {
        for integration in self.old_summaries.take_due(cx.state.now.instant) {
            self.open_old_summaries(cx, &integration);
        }
        self.limit_old_pages(cx);
        self.schedule_background_work(self.old_summaries.next_at());
    }

    fn open_old_summaries(&mut self, cx: &mut Context<'_>, integration: &IntegrationSlot) {
        let now = cx.state.now;
        // The peers may have silences and deliveries that end these pages.
        if !self.is_settled() {
            return self.old_summaries.queue(integration).review_by(now.instant + SETTLE_RECHECK);
        }
        let bytes: usize = cx.log.old_pages().of(integration).map(|page| page.bytes()).sum();
        let is_large = bytes >= LARGE_SUMMARY_BYTES && !self.is_stopping;
        let next_large_at = self.old_summaries.next_large_at;
        if is_large && now.instant < next_large_at {
            return self.old_summaries.queue(integration).review_by(next_large_at);
        }
        let due = self.review_old_pages(cx, integration);
        let turn = self.summary_turn(cx);
        for (scope, pages) in &due {
            let first_at =
                if matches!(scope.kind, Kind::Pages { .. }) { turn } else { now.instant };
            if self.old_summaries.queue(integration).take_turn(now.instant, scope, pages, first_at)
            {
                let (plan, _) = self.old_summary_plan(cx, integration, scope, pages);
                let id = self.deliveries.open(now.instant, plan);
                self.old_summaries.on_opened(id, scope.clone());
                if is_large {
                    self.old_summaries.next_large_at = now.instant + LARGE_SUMMARY_PAUSE;
                }
            }
        }
        let queue = self.old_summaries.queue(integration);
        for group_key in queue.retire(now.instant, |scope| due.contains_key(scope)) {
            self.reports.push_back(Report::Settled(integration.key(group_key)));
        }
        self.old_summaries.remove_if_idle(integration);
    }

    /// Returns when this member may send a summary that is due now. At a shutdown it does not wait.
    fn summary_turn(&self, cx: &Context<'_>) -> Instant {
        let now = cx.state.now.instant;
        if self.is_stopping { now } else { now + self.lead(cx) }
    }

    fn old_summary_plan(
        &self,
        cx: &Context<'_>,
        integration: &IntegrationSlot,
        scope: &Scope,
        pages: &[Arc<OldPage>],
    ) -> (Plan, Content) {
        let now = cx.state.now;
        let content = content::compose(&scope.kind, pages, &self.external_url);
        let content = content.expect("a scope is due only with pages");
        let log_key = integration.old_pages_key();
        let settings = cx.state.config.integration(&log_key);
        let settings = settings.expect("a page without an integration is not due").clone();
        // A page that only the service's refusal keeps waiting shows no delay of the integration.
        let waiting = pages.iter().filter(|page| page.refusal.is_none());
        let since = waiting.map(|page| page.since).fold(now.wall, Ord::min);
        let plan = Plan {
            log_key,
            since: now.instant.before(now.wall.since(since)),
            ..side_plan(
                now,
                Role::OldSummary,
                content.notification.clone(),
                settings,
                GROUP_INTERVAL,
            )
        };
        (plan, content)
    }
}

// The delivery.
impl Notifier {
    /// Decides about a summary: once it has passed the gates, it gets the pages that are still due.
    #[cold]
    pub(super) fn decide_old_summary(&mut self, cx: &mut Context<'_>, id: DeliveryId) {
        if !self.deliveries.is_undecided(id) {
            return;
        }
        let now = cx.state.now;
        let old = self.deliveries.plan(id).expect("an undecided delivery has a plan").clone();
        let integration = &IntegrationSlot::of(&old.log_key);
        let basis = Basis { wall: now.wall, entry: None };
        let skip = |reason| Decided {
            id,
            basis,
            decision: Decision::Skip(reason),
            data: IntegrationData::new(),
        };
        if cx.state.config.integration(&old.log_key) != Some(&old.integration) {
            self.decided = Some(skip(SkipReason::Reconfigured));
            return;
        }
        match self.old_summary_gates(cx, id, &old) {
            Ok(()) => {}
            Err(_) if self.is_stopping => return self.deliveries.cancel(now.instant, id),
            Err(delay) => return self.wait(cx, id, delay),
        }
        let scope = self.old_summaries.batch(id).scope.clone();
        let Some(mut pages) = self.review_old_pages(cx, integration).remove(&scope) else {
            self.decided = Some(skip(SkipReason::EmptySummary));
            return;
        };
        self.old_summaries.queue(integration).select(&scope, &mut pages);
        let (mut plan, mut content) = self.old_summary_plan(cx, integration, &scope, &pages);
        // The labels that several groups share may address somebody else than each of them does.
        if let Kind::Pages { destination } = scope.kind
            && self.deliveries.job_for(&plan).destination(now.wall) != destination
        {
            let group_key = pages[0].key.group_key.clone();
            pages.retain(|page| page.key.group_key == group_key);
            (plan, content) = self.old_summary_plan(cx, integration, &scope, &pages);
        }
        self.old_summaries.batch(id).pages = pages;

        let queue = self.old_summaries.queue(integration);
        let mut data = queue.stored_data(&scope);
        if let Some(group_key) = queue.report(&scope, &plan.notification.group_key) {
            self.reports.push_back(Report::Settled(integration.key(group_key)));
        }
        if !scope.recipients.is_empty() {
            Audience::FollowUp { recipients: scope.recipients, revived: Vec::new() }
                .write(&mut data);
        }
        let schedules = &cx.state.config.extensions().schedules;
        content.news.is_for_person = schedules.owners.contains_key(integration.receiver());
        // Without hashes, its result ends no acknowledgement of a later firing.
        self.deliveries.renew(id, plan.notification.clone(), Hashes::default(), now.wall);
        self.deliveries.set_news(id, content.news);
        self.count_for_pacing(cx, id, &plan);
        let decision = Decision::Notify(content.reason);
        if self.deliveries.take_new(id) {
            self.reports.push_back(Report::Decided(id, decision));
        }
        self.decided = Some(Decided { id, basis, decision, data });
    }

    /// Holds a summary like any notification, and behind those of alerts that still fire.
    fn old_summary_gates(&mut self, cx: &Context<'_>, id: DeliveryId, plan: &Plan) -> Gate {
        let now = cx.state.now.instant;
        let target = self.target(cx, plan);
        self.throttles.leave_queue(id);
        if let Some(cluster) = cx.cluster.filter(|_| !self.is_stopping) {
            self.settle.after_pause(now)?;
            self.settle.after_outage(now, target.endpoint(), cluster)?;
        }
        self.pacing_gate(cx, id, plan)?;
        let urgency = Urgency { severity: Severity::Info, since: now };
        self.throttles.hold(now, id, &target, urgency, None)?;
        if !cx.state.config.queues_calls(&plan.log_key) {
            return Ok(());
        }
        self.phone_gate(cx, Caller { id, plan, priority: Priority { urgency, is_follow_up: true } })
    }

    /// Ends the delivery after an attempt that others would retry.
    #[cold]
    pub(super) fn on_failed_old_summary_attempt(
        &mut self,
        cx: &Context<'_>,
        id: DeliveryId,
        failure: Failure,
    ) {
        let now = cx.state.now.instant;
        let plan = self.deliveries.plan(id).expect("a delivery with a role has a plan");
        self.throttles.on_failure(now, id, &self.target(cx, plan), &failure);
        self.old_summaries.batch(id).failure = Some(failure.scope);
        match failure.partial {
            Some((reason, data)) => {
                self.deliveries.conclude(now, id, End::Delivered(reason), Some(data), false);
            }
            None => self.deliveries.cancel(now, id),
        }
    }

    /// Passes the result of a summary to its pages.
    #[cold]
    pub(super) fn finish_old_summary(&mut self, cx: &mut Context<'_>, finished: &mut Finished) {
        let now = cx.state.now.instant;
        let integration = &IntegrationSlot::of(&finished.plan.log_key);
        self.end_throttling(cx, finished, false);
        let pages = self.old_summaries.batch(finished.id).pages.clone();
        finished.health_effect = self.note_refusal(cx, finished, &pages);
        let batch = self.old_summaries.on_finished(now, finished);
        if matches!(finished.end, End::Delivered(_)) {
            self.on_old_summary_delivered(cx, finished, &batch);
        }
        // At a shutdown, no timer would send the resolution. But a summary that a gate has kept
        // from its attempt would be canceled again, without end.
        if !(self.is_stopping && batch.pages.is_empty()) {
            self.open_old_summaries(cx, integration);
        }
        self.schedule_background_work(self.old_summaries.next_at());
    }

    /// Marks the pages of a summary that the service has refused for good, if it has accepted
    /// another message since they became old. Returns what the result says about the integration.
    ///
    /// One alert with a label that names no channel would otherwise keep a working integration
    /// failing, and its longest wait growing, for the whole retention.
    fn note_refusal(
        &mut self,
        cx: &mut Context<'_>,
        finished: &Finished,
        pages: &[Arc<OldPage>],
    ) -> HealthEffect {
        let End::Failed { error, cause, is_final } = &finished.end else {
            return HealthEffect::Counts;
        };
        // A revoked token must not hide behind the pages that happen to wait.
        if finished.objection == Some(Objection::Credentials) {
            return HealthEffect::Counts;
        }
        let is_refusal = *is_final
            && !matches!(cause, FailureReason::ConfigError | FailureReason::FileReadError);
        let accepted_at =
            self.old_summaries.queue(&IntegrationSlot::of(&finished.plan.log_key)).accepted_at();
        let is_singled_out =
            |page: &OldPage| is_refusal && accepted_at > Some(page.became_old_at());
        let error = Arc::<str>::from(&**error);
        for page in pages.iter().filter(|page| is_singled_out(page)) {
            cx.log.set_refusal(page, Some(error.clone()));
        }
        // `pages` are copies from before the attempt, so they lack the refusals just set.
        let mut not_refused_before = pages.iter().filter(|page| page.refusal.is_none()).peekable();
        if pages.is_empty() {
            HealthEffect::Counts
        } else if not_refused_before.peek().is_none() {
            HealthEffect::None
        } else if not_refused_before.all(|page| is_singled_out(page)) {
            HealthEffect::Excuses
        } else {
            HealthEffect::Counts
        }
    }

    fn on_old_summary_delivered(
        &mut self,
        cx: &mut Context<'_>,
        finished: &Finished,
        Batch { scope, pages, .. }: &Batch,
    ) {
        let plan = &finished.plan;
        let mut data = finished.store.clone().unwrap_or_default();
        let mut unreached = audience::take_failed(&mut data);
        unreached.sort_unstable();
        let summary = String::from(&*plan.notification.group_key);
        for page in pages {
            cx.log.remove_old_page(page);
            let stage = match page.stage {
                Stage::Sent { at, .. } => {
                    Stage::Sent { summary: summary.clone(), at, is_resolved: true }
                }
                Stage::Due | Stage::Exhausted => {
                    Stage::Sent { summary: summary.clone(), at: plan.as_of, is_resolved: false }
                }
            };
            let advanced = OldPage { stage, refusal: None, ..(**page).clone() };
            if unreached.is_empty() {
                cx.log.add_old_page(advanced);
                if !page.is_sent() {
                    reached::note(cx, &page.key, page.copy.hash, plan.as_of);
                }
                continue;
            }
            // The page stays as it is for the recipients that the attempt has not reached.
            cx.log.add_old_page(OldPage { recipients: unreached.clone(), ..(**page).clone() });
            // Those who have got a summary need its resolution. After that, they need nothing.
            if !page.is_sent() {
                cx.log.add_old_page(advanced);
            }
        }
        let queue = self.old_summaries.queue(&IntegrationSlot::of(&plan.log_key));
        if !unreached.is_empty() {
            let scope = Scope { kind: scope.kind.clone(), recipients: unreached.clone() };
            queue.on_unreached(cx.state.now.instant, scope);
            Audience::AllBut(unreached).write(&mut data);
        }
        if matches!(scope.kind, Kind::Pages { .. }) {
            let kind = Kind::Resolution { summary };
            let resolution = Scope { kind, recipients: scope.recipients.clone() };
            queue.on_summary_sent(cx.state.now.instant, resolution, data);
            old_pages::log_summary(cx, &plan.log_key, pages, plan.as_of);
        }
    }
}

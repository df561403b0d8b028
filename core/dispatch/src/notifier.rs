//! The notifier: takes the notifications of flushes and gets them to their integrations.
//!
//! It has four floors, each of which uses only those below it:
//!
//! | Floor | Contents |
//! |---|---|
//! | Wiring | This file and those directly in `notifier/`. Only they see the [`Notifier`] |
//! | `components` | The parts that own state |
//! | `stages` | The steps of one decision, as functions of facts |
//! | `facts` | Shared types, and questions about the engine's state |
//!
//! There is at most one delivery per group and integration. `submit` opens it, `decide` runs
//! the stages before each attempt, and `results` takes the outcome.

mod components;
mod decide;
mod facts;
mod follow;
mod gates;
mod old_pages;
mod old_summary;
mod peer_entry;
mod reload;
mod results;
mod stages;
mod submit;
mod summary;

use alloc::{boxed::Box, collections::VecDeque, sync::Arc, vec::Vec};
use core::time::Duration;

pub use self::{
    components::receiver_tests::RECEIVER_TESTS_MAX,
    facts::{
        entry_merge::EntryMerge,
        lease_message::{LEASES, LeaseMessage},
        reached::{note_deliveries, note_muted_ends, watch_resolved},
        report::{AcceptedReply, Report, Undelivered},
        verdict::Wait,
    },
    stages::{unreached::continue_lists, withdraw::resolved_muted as withdraw_resolved_muted},
};

use campana_base::{
    id::{AlertId, CallId, DeliveryId, WorkId},
    time::{Deadline, Instant, Now, Reason, Timestamp, earliest_of},
};
use campana_config::{Config, settings::Settings};
use campana_integrations::{Attempt, render::TemplateFailure};
use campana_model::nflog::{Decision, Key};
use campana_snapshot::request::{ReceiverTest, ReceiverTestError};

use self::{
    components::{
        fallback::Fallbacks,
        lease::Leases,
        limit::Limits,
        messages::{polls::Polls, receipts::PeerReceipts, replies::ReplyReader},
        notices::{acknowledged::Announcements, handoffs::Handoffs, running::Notices},
        old_summaries::OldSummaries,
        open_table::OpenTable,
        pacing::Pacing,
        phones::Phones,
        receiver_tests::ReceiverTests,
        summaries::Summaries,
        throttle::Throttles,
        withheld::Withheld,
    },
    facts::{audience::IntegrationData, open::Admission, position::Position},
    stages::settle::Settle,
};
use crate::{
    context::Context,
    delivery::{Basis, Deliveries, Effect, End, Failure, Finished, Ids, Progress, Role},
};

/// Tracks the open deliveries, and decides when each one is sent.
#[derive(Debug)]
pub struct Notifier {
    /// The attempts, slots and backoff of every role.
    deliveries: Deliveries,
    open: OpenTable,
    withheld: Withheld,
    fallbacks: Fallbacks,
    old_summaries: OldSummaries,
    tests: ReceiverTests,

    // The gates.
    settle: Settle,
    throttles: Throttles,
    pacing: Pacing,
    leases: Leases,
    limits: Limits,
    summaries: Summaries,
    phones: Phones,

    // What follows a message that a service has accepted.
    polls: Polls,
    replies: ReplyReader,
    peer_receipts: Vec<PeerReceipts>,
    announcements: Announcements,
    handoffs: Handoffs,
    notices: Notices,
    /// When the earliest of these, a redial or a review of old pages is due.
    background_work_at: Option<Instant>,

    reports: VecDeque<Report>,
    /// A decision that takes effect after its reports, whose observers still need the delivery.
    decided: Option<Decided>,
    external_url: Arc<str>,
    peer_timeout: Duration,
    /// Log entries from after this time were written while this process did not run, or since.
    log_known_until: Timestamp,
    is_stopping: bool,
}

/// The answer to an [`Effect::Decide`].
#[derive(Debug)]
struct Decided {
    id: DeliveryId,
    basis: Basis,
    decision: Decision,
    data: IntegrationData,
}

// Passing each event of a delivery to the owner of its role.
impl Notifier {
    /// Creates a notifier with no open notifications. `external_url` is the base URL for links.
    pub fn new(
        now: Now,
        settings: &Settings,
        deliveries: Deliveries,
        external_url: Arc<str>,
    ) -> Self {
        Self {
            deliveries,
            open: OpenTable::default(),
            withheld: Withheld::default(),
            fallbacks: Fallbacks::default(),
            old_summaries: OldSummaries::default(),
            tests: ReceiverTests::new(external_url.clone()),
            settle: Settle::new(now.instant),
            throttles: Throttles::default(),
            pacing: Pacing::default(),
            leases: Leases::new(settings.cluster.peer_timeout, settings.cluster.gossip_interval),
            limits: Limits::default(),
            summaries: Summaries::default(),
            phones: Phones::default(),
            polls: Polls::new(external_url.clone()),
            replies: ReplyReader::default(),
            peer_receipts: Vec::new(),
            announcements: Announcements::default(),
            handoffs: Handoffs::default(),
            notices: Notices::default(),
            background_work_at: None,
            reports: VecDeque::new(),
            decided: None,
            external_url,
            peer_timeout: settings.cluster.peer_timeout,
            log_known_until: now.wall,
            is_stopping: false,
        }
    }

    /// Takes the next report; call until it returns `None`.
    pub fn poll(&mut self, cx: &mut Context<'_>, ids: &mut Ids) -> Option<Report> {
        let now = cx.state.now.instant;
        loop {
            while let Some((key, since)) = cx.log.pop_newly_due() {
                let since = now.before(cx.state.now.wall.since(since));
                self.fallbacks.on_due(cx.state.config, since, &key);
            }
            if let Some(report) = self.reports.pop_front() {
                return Some(report);
            }
            if let Some(Decided { id, basis, decision, data }) = self.decided.take() {
                self.deliveries.decided(now, id, basis, decision, data);
            }
            match self.deliveries.poll_progress() {
                Some(Progress::Effect(Effect::Decide(id))) => self.on_decide(cx, id),
                Some(Progress::Effect(Effect::Finished(finished))) => {
                    return Some(self.on_finished(cx, finished));
                }
                Some(Progress::Effect(effect)) => return Some(Report::Effect(effect)),
                Some(Progress::Retrying(id, failure)) => self.on_retrying(cx, id, *failure),
                Some(Progress::NewError(attempt, cause)) => {
                    return Some(Report::NewError(attempt, cause));
                }
                Some(Progress::Sent(id, sent)) => self.on_sent(cx, id, &sent),
                Some(Progress::Polled(id, polled)) => self.on_polled(cx, ids, id, *polled),
                None => {
                    if let Some(id) = self.throttles.admit(now) {
                        self.deliveries.decide_now(id);
                    } else if !self.deliveries.seat(now, ids) {
                        return None;
                    }
                }
            }
        }
    }

    #[inline]
    fn on_decide(&mut self, cx: &mut Context<'_>, id: DeliveryId) {
        // The delivery may have ended since it asked.
        let Some(role) = self.deliveries.role(id) else { return };
        match role {
            Role::Group | Role::Digest => self.decide(cx, id),
            Role::Summary { .. } => self.decide_summary(cx, id),
            Role::OldSummary => self.decide_old_summary(cx, id),
            Role::Notice | Role::Handoff => {
                self.notices.decide(cx, &mut self.deliveries, id, self.is_stopping);
            }
            Role::Poll | Role::ReceiverTest => {
                ReceiverTests::decide(cx.state.now, id, &mut self.deliveries);
            }
        }
    }

    fn on_retrying(&mut self, cx: &mut Context<'_>, id: DeliveryId, failure: Failure) {
        let Some(role) = self.deliveries.role(id) else { return };
        match role {
            Role::Group | Role::Digest => self.on_failed_attempt(cx, id, failure),
            Role::Summary { .. } => self.on_failed_summary_attempt(cx, id, failure),
            Role::OldSummary => self.on_failed_old_summary_attempt(cx, id, failure),
            Role::Notice | Role::Handoff => self.notices.on_failed_attempt(id, failure),
            Role::Poll | Role::ReceiverTest => {}
        }
    }

    #[inline]
    fn on_finished(&mut self, cx: &mut Context<'_>, mut finished: Box<Finished>) -> Report {
        let was_accepted = matches!(finished.end, End::Delivered(_)) && finished.attempts > 0;
        if was_accepted && !self.old_summaries.is_empty() {
            self.on_integration_works(cx, &finished.plan.log_key, cx.state.now.wall);
        }
        match finished.plan.role {
            Role::Group | Role::Digest => self.finish(cx, &finished),
            Role::OldSummary => self.finish_old_summary(cx, &mut finished),
            Role::Summary { .. } => self.finish_summary(cx, &finished),
            Role::Notice | Role::Handoff => self.notices.on_finished(cx, &finished),
            Role::Poll => unreachable!("a poll ends with `Progress::Polled`"),
            Role::ReceiverTest => {
                let deliveries = &mut self.deliveries;
                let call =
                    self.tests.on_finished(cx.state.now, &finished, self.is_stopping, deliveries);
                self.report_tests(call);
                return Report::TestFinished(finished);
            }
        }
        Report::Effect(Effect::Finished(finished))
    }
}

// Timers, maintenance and shutdown.
impl Notifier {
    /// Returns the next timer. An engine that is stopping starts no throttled deliveries, digests
    /// or polls.
    pub fn deadline(&self) -> Option<Deadline> {
        let mut own = None;
        if !self.is_stopping {
            own = earliest_of([
                self.throttles.next_at(),
                self.fallbacks.next_at(),
                self.background_work_at,
            ]);
        }
        let own = own.map(|at| Deadline { at, reason: Reason::Delivery });
        earliest_of([own, self.deliveries.deadline(), self.lease_deadline()])
    }

    /// Handles up to `count` timers of deliveries, and returns whether more are due. Poll
    /// afterwards. The throttles are paused until [`admit`](Self::admit), so that a delivery that
    /// ends here and continues with the next flush keeps its queue position.
    pub fn on_timeout(&mut self, now: Instant, count: usize) -> bool {
        self.throttles.allow(0);
        self.deliveries.time_out_some(now, count)
    }

    /// Lets up to `count` throttled deliveries continue. Poll afterwards.
    pub const fn admit(&mut self, count: usize) {
        self.throttles.allow(count);
    }

    /// Removes the failures, counts and leases that no delivery will use again.
    pub fn sweep(&mut self, cx: &Context<'_>) {
        let now = cx.state.now;
        self.phones.sweep(now, &self.deliveries);
        self.summaries.sweep(now.instant);
        self.old_summaries
            .sweep(|slot| cx.state.config.integration(&slot.old_pages_key()).is_some());
        self.limits.sweep(cx);
        self.open.retain_failed(|key| cx.state.config.receiver(&key.receiver).is_some());
        self.leases.sweep(now.instant, |key| {
            self.open.is_open(key) || self.open.failed(key).is_some() || self.summaries.has_key(key)
        });
    }

    /// Begins a shutdown. Every delivery that has failed or waits for this member's turn is sent at
    /// once, since the next process may not have this disk. From now on one that fails or has to
    /// wait ends, so that the restart is not delayed; its alerts stay pending. Poll afterwards.
    pub fn stop(&mut self, cx: &mut Context<'_>) {
        let now = cx.state.now.instant;
        self.is_stopping = true;
        for id in Vec::from_iter(self.deliveries.ids()) {
            match self.deliveries.role(id) {
                // A claim ends within a second, and to cut it short would cause a duplicate.
                Some(Role::Group | Role::Digest) if self.open[id].wait != Some(Wait::OwnLease) => {
                    self.open[id].failed_at = None;
                    self.deliveries.decide_now(id);
                }
                Some(Role::Summary { .. } | Role::OldSummary) => self.deliveries.decide_now(id),
                _ => {}
            }
        }
        self.retry_old_pages(cx);
        self.send_old_pages(cx);
        self.polls.stop(now, &mut self.deliveries);
        let calls = self.tests.abandon_polls();
        self.report_tests(calls);
        self.notices.stop(&mut self.deliveries);
    }
}

// Receiver tests.
impl Notifier {
    /// Starts a receiver test, which ends with [`Report::Tested`]. Poll afterwards.
    pub fn begin_test(
        &mut self,
        now: Now,
        call: CallId,
        request: &ReceiverTest,
        config: &Config,
    ) -> Result<(), ReceiverTestError> {
        self.tests.begin(now, call, request, config, &mut self.deliveries)?;
        // The test of a receiver without integrations has ended already.
        self.report_tests([call]);
        Ok(())
    }

    /// Records the result of a step and its failed templates, if it belongs to a receiver test.
    pub fn record_step(&mut self, id: WorkId, attempt: &Attempt, failures: &[TemplateFailure]) {
        if !self.tests.is_empty()
            && let Some(delivery) = self.deliveries.delivery_at_work(id)
        {
            self.tests.record_step(delivery, attempt, failures);
        }
    }

    /// Reports the results of those among some receiver tests that have ended.
    fn report_tests(&mut self, calls: impl IntoIterator<Item = CallId>) {
        for call in calls {
            if let Some((receiver, results)) = self.tests.take(call) {
                self.reports.push_back(Report::Tested(call, receiver, results));
            }
        }
    }
}

// Access for the engine and its observers.
impl Notifier {
    /// Returns the deliveries, which make and retry the attempts.
    pub const fn deliveries(&self) -> &Deliveries {
        &self.deliveries
    }

    /// Returns the deliveries, for the results of their effects.
    pub const fn deliveries_mut(&mut self) -> &mut Deliveries {
        &mut self.deliveries
    }

    /// Returns the groups whose last flush held a notification back after a start or a pause.
    pub const fn withheld_mut(&mut self) -> &mut Withheld {
        &mut self.withheld
    }

    /// Returns whether any notification is open or has failed.
    pub fn has_pending(&self) -> bool {
        !self.open.is_empty()
    }

    /// Returns whether the next notification under a key is part of a summary.
    pub fn is_summarized(&self, key: &Key) -> bool {
        self.open.get(key).is_some_and(|open| open.admission == Admission::Summarized)
    }

    /// Returns whether the delivery that has just finished under a key had an escalation step.
    pub fn has_escalated(&self, key: &Key) -> bool {
        self.reports.iter().any(|report| matches!(report, Report::Escalated(own) if own == key))
    }

    /// Returns the alerts that the open delivery of a key has as firing, ascending.
    pub fn alerts_in_delivery(&self, key: &Key) -> &[u64] {
        let plan = self.open.delivery(key).and_then(|id| self.deliveries.plan(id));
        plan.map_or(&[], |plan| &plan.hashes.firing)
    }

    /// Returns the alerts that a scheduled flush of a digest will submit under a key.
    pub fn alerts_in_digest(&self, key: &Key) -> &[AlertId] {
        self.fallbacks.scheduled_members(key)
    }

    /// Returns whether a digest has an alert, which must then stay in the store.
    pub fn is_in_digest(&self, hash: u64) -> bool {
        self.fallbacks.has_alert(hash)
    }

    /// Returns the name of what the digest of a key replaces, if that is still configured.
    pub fn replaced_receiver(&self, key: &Key) -> Option<&Arc<str>> {
        self.fallbacks.failed_name(key)
    }

    #[inline]
    fn position(&self, cx: &Context<'_>) -> Position {
        Position::new(cx.cluster, self.settle.ready_at(), self.peer_timeout)
    }

    /// Returns the head start of the members before this one.
    fn lead(&self, cx: &Context<'_>) -> Duration {
        self.position(cx).lead(cx.state.now.instant)
    }

    /// Returns whether no member has a head start, as on a single server.
    fn is_first_member(&self, cx: &Context<'_>) -> bool {
        self.lead(cx).is_zero()
    }
}

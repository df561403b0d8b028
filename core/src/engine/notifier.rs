//! The notifier: takes the notifications of flushes and gets them to their integrations.
//!
//! There is at most one delivery per group and integration. Before each attempt the notification is
//! brought up to date ([`draft`]), and [`Notifier::verdict`] decides whether it is sent now, later
//! or never.

mod decision;
mod draft;
mod due;
pub(crate) mod fallback;
mod follow;
pub(crate) mod lease;
mod limit;
mod lost;
mod news;
mod on_call;
mod pacing;
mod page;
mod peer_log;
pub(crate) mod receiver_tests;
mod recipients;
mod retention;
mod throttle;
mod wait;
mod withheld;

use alloc::{
    boxed::Box,
    collections::{BTreeMap, VecDeque},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use self::{
    fallback::Fallbacks,
    follow::Following,
    lease::Leases,
    limit::{Admission, Limits},
    lost::LostPages,
    receiver_tests::ReceiverTests,
    recipients::Audience,
    throttle::Throttles,
    withheld::Withheld,
};
pub(super) use self::{
    follow::{receipts::Undelivered, replies::AcceptedReply},
    lease::{LEASES, LeaseMessage},
    wait::Wait,
};
use super::{
    context::Context,
    notification_log::{Accepted, Cause, NotificationLog, integration_data, is_same_integration},
    submission::Submission,
};
use crate::{
    alert::firing::started_after,
    cli::Settings,
    client,
    config::Config,
    decision_log::Note,
    delivery::{
        Attempted, Basis, Deliveries, DeliveryPurpose, Effect, End, Failure, FailureScope,
        Finished, Ids, Plan, Progress, state::FLUSH_TIME_MIN,
    },
    digest_key::is_digest,
    health::Checked,
    history::{audit::AuditRecord, detail::IgnoredReply},
    id::{AlertId, CallId, DeliveryId, GroupId, WorkId},
    map::Map,
    nflog::{
        self, FollowUp, Key,
        hashes::{has, sorted},
    },
    notify::{Attempt, Integration, NotificationAlert, render::TemplateFailure},
    request::{IntegrationTestResult, ReceiverTest, ReceiverTestError},
    time::{Deadline, Instant, Now, Reason, Timestamp, earliest_of},
};

/// How long a member waits for the notification log of its peers after a pause. The exchange takes
/// a few round trips; if it takes longer, the member notifies.
const CATCH_UP_WAIT: Duration = Duration::from_secs(1);

/// An action for the node to execute, or an event for it to report.
#[derive(Debug)]
pub(super) enum Report {
    /// An effect of a delivery, except [`Effect::Decide`].
    Effect(Effect),
    /// The notification log was consulted, and had an entry or not.
    LookedUp(bool),
    /// A notification is due, or is not needed.
    Decided(DeliveryId, nflog::Decision),
    /// A due notification has to wait.
    Delayed(DeliveryId, Wait),
    /// Nothing is pending under a key any more, although nothing was delivered.
    Settled(Key),
    NewError(Box<Attempted>, client::Cause),
    Abandoned(Box<Abandoned>),
    Undelivered(Box<Undelivered>),
    Checked(Box<Checked>),
    /// A reply has asked for an acknowledgement.
    Audited(Box<AuditRecord>),
    ReplyAccepted(Box<AcceptedReply>),
    ReplyIgnored(Box<IgnoredReply>),
    /// A step of an escalation was delivered.
    Escalated(Key),
    /// Submit the unanswered pages of a key again.
    Redial(Key),
    /// Submit a step again at this time, for a group that has not flushed yet.
    RetryStep(Key, Instant),
    TestFinished(Box<Finished>),
    /// Gossip a lease.
    GossipLease(Box<LeaseMessage>),
    /// The receiver test of a call has ended.
    Tested(CallId, Vec<IntegrationTestResult>),
}

/// Owed alerts that will never be delivered as firing.
#[derive(Debug)]
pub(super) struct Abandoned {
    pub(super) key: Key,
    pub(super) alerts: Arc<[NotificationAlert]>,
    pub(super) reason: &'static str,
}

impl Abandoned {
    /// Returns the error for history and `/explain`.
    pub(super) fn error(&self) -> String {
        format!("abandoned: {}", self.reason)
    }
}

/// Tracks the open deliveries, and decides when each one is sent.
#[derive(Debug)]
pub(super) struct Notifier {
    deliveries: Deliveries,
    open: Map<Key, Open>,
    /// The keys whose last delivery failed, until the next flush continues with them.
    failed: BTreeMap<Key, Open>,
    throttles: Throttles,
    pacing: pacing::Pacing,
    leases: Leases,
    fallbacks: Fallbacks,
    limits: Limits,
    tests: ReceiverTests,
    following: Following,
    reports: VecDeque<Report>,
    /// A decision that takes effect after its reports, whose observers still need the delivery.
    decided: Option<(DeliveryId, Basis, nflog::Decision, BTreeMap<String, nflog::Value>)>,
    external_url: Arc<str>,
    peer_timeout: Duration,
    /// When the process started, or its cluster settled; `None` until then.
    ready_at: Option<Instant>,
    /// The end of the wait for the peers' log entries after the last pause.
    catches_up_until: Instant,
    withheld: Withheld,
    /// The recipients of the current attempts of deliveries that have deferred ones.
    audiences: BTreeMap<DeliveryId, Audience>,
    /// The failed receipts of open deliveries since their last flush.
    lost: BTreeMap<DeliveryId, LostPages>,
    /// Log entries from after this time were written while this process did not run, or since.
    log_known_until: Timestamp,
    is_stopping: bool,
}

/// The notifier's state of one delivery.
#[derive(Clone, Copy, Debug)]
struct Open {
    id: DeliveryId,
    group: Option<GroupId>,
    /// Since when the notification is pending.
    since: Instant,
    /// When its last attempt failed; `None` if it has alerts that no attempt had.
    failed_at: Option<Instant>,
    /// The number of failed attempts, which wraps around.
    failures: u8,
    /// Whether the plan still has the alerts exactly as the flush found them just now.
    is_fresh: bool,
    /// Whether the last flush of its group found nothing to send.
    is_withdrawn: bool,
    /// The reason why the delivery waits, if it does.
    wait: Option<Wait>,
    /// A group to flush when the delivery ends: a flush found changes while it was open.
    flush_again: Option<GroupId>,
    /// Whether a resolved notification is overdue once this one is delivered.
    resolution_follows: bool,
    /// Whether it has a step of an escalation that is not delivered yet.
    is_step: bool,
    /// Whether it only repeats a missed message between two flushes. It then leaves resolved alerts
    /// alone, because sending or flushing them in a flap would restart their escalations.
    is_redial: bool,
    /// Why none of its firing alerts causes a repeat, if that is so.
    no_repeat: Option<Note>,
    admission: Admission,
}

impl Open {
    const fn follow_up(&self) -> FollowUp {
        FollowUp { news: self.flush_again.is_some(), resolution: self.resolution_follows }
    }
}

impl Notifier {
    pub(super) fn new(
        now: Now,
        settings: &Settings,
        deliveries: Deliveries,
        external_url: Arc<str>,
    ) -> Self {
        Self {
            deliveries,
            open: Map::new(),
            failed: BTreeMap::new(),
            throttles: Throttles::default(),
            pacing: pacing::Pacing::default(),
            leases: Leases::new(settings.cluster.peer_timeout, settings.cluster.gossip_interval),
            fallbacks: Fallbacks::default(),
            limits: Limits::default(),
            tests: ReceiverTests::new(external_url.clone()),
            following: Following::default(),
            reports: VecDeque::new(),
            decided: None,
            external_url,
            peer_timeout: settings.cluster.peer_timeout,
            ready_at: Some(now.instant),
            catches_up_until: Instant::default(),
            withheld: Withheld::default(),
            audiences: BTreeMap::new(),
            lost: BTreeMap::new(),
            log_known_until: now.wall,
            is_stopping: false,
        }
    }

    pub(super) const fn deliveries(&self) -> &Deliveries {
        &self.deliveries
    }

    /// Returns the deliveries, for the results of their effects.
    pub(super) const fn deliveries_mut(&mut self) -> &mut Deliveries {
        &mut self.deliveries
    }

    pub(super) const fn withheld(&mut self) -> &mut Withheld {
        &mut self.withheld
    }

    /// Records up to when this node knew the log before a restart or pause.
    pub(super) const fn resume(&mut self, log_known_until: Timestamp) {
        self.log_known_until = log_known_until;
    }

    /// Holds all notifications until [`settle`](Self::settle).
    pub(super) const fn await_cluster(&mut self) {
        self.ready_at = None;
    }

    /// Holds all notifications for a moment after a pause, in which the peers have probably sent
    /// them. A process that is paused again within the wait does not wait twice.
    pub(super) fn catch_up(&mut self, paused_at: Instant, now: Instant) {
        if paused_at >= self.catches_up_until {
            self.catches_up_until = now + CATCH_UP_WAIT;
        }
    }

    /// Returns whether notifications do not wait for the state of the peers.
    pub(super) const fn is_settled(&self) -> bool {
        self.ready_at.is_some()
    }

    /// Ends the backoff of the delivery of a key, or of all to its integration. Poll afterwards.
    pub(super) fn retry_now(&mut self, key: &Key, all_groups: bool) {
        let ids: Vec<DeliveryId> = if all_groups {
            let plan = |id| self.deliveries.plan(id);
            self.deliveries
                .ids()
                .filter(|id| plan(*id).is_some_and(|it| is_same_integration(&it.log_key, key)))
                .collect()
        } else {
            self.open.get(key).map(|open| open.id).into_iter().collect()
        };
        ids.into_iter().for_each(|id| self.deliveries.decide_now(id));
    }

    /// Ends every backoff, and returns the keys that wait for their next flush after an error. A
    /// failed receipt counts only if its integration differs from that of the `old` configuration.
    /// Poll afterwards.
    pub(super) fn retry_failed(&mut self, cx: &Context<'_>, old: &Config) -> Vec<Key> {
        let retried = self
            .deliveries
            .ids()
            .filter(|id| self.is_own(*id) && self.deliveries.is_in_backoff(*id));
        Vec::from_iter(retried).into_iter().for_each(|id| self.deliveries.decide_now(id));
        // Only a message has receipts, so the log is not scanned without one.
        let deferred = cx.records.messages().iter().take(1).flat_map(|_| cx.log.deferred_keys());
        let lost = cx.log.all_pending().map(|it| it.0).chain(deferred).filter(|key| {
            !self.open.contains(key)
                && follow::receipts::undelivered_pages(cx, key).next().is_some()
                && old.integration(key) != cx.state.config.integration(key)
        });
        self.failed.keys().chain(lost).cloned().collect()
    }

    /// Flushes the digest of a key at once, if it is one.
    pub(super) fn hasten_digest(&mut self, now: Instant, key: &Key) {
        self.fallbacks.hasten(now, key);
    }

    /// Ends the wait for the state of the peers.
    pub(super) fn settle(&mut self, now: Instant) {
        self.ready_at = Some(now);
        self.reconsider(now);
    }

    /// Decides again about all deliveries that wait. When a peer has left, this member may have
    /// moved up, and that peer's leases are void.
    pub(super) fn reconsider(&mut self, now: Instant) {
        for id in self.deliveries.waiting() {
            self.deliveries.wake(now, id);
        }
    }

    /// Takes a flush's notification for one integration. Returns whether a delivery began; if not,
    /// an earlier one is still open, and the new alerts are owed. Poll afterwards.
    pub(super) fn submit(
        &mut self,
        cx: &mut Context<'_>,
        flush: &Submission,
        integration: &Arc<Integration>,
    ) -> bool {
        let (now, notification) = (cx.state.now, &flush.notification);
        let key = integration.log_key(&notification.group_key, &notification.receiver);
        let failed = self.failed.remove(&key);
        let owed_for = cx.log.pending(&key).map(|it| now.wall.since(it.since)).unwrap_or_default();
        let since = failed.map_or(now.instant.before(owed_for), |failed| failed.since);
        #[expect(deprecated, reason = "a plan must set `patience`")]
        let plan = Plan {
            flight: flush.flush_id,
            notification: notification.clone(),
            integration: integration.clone(),
            as_of: now.wall,
            since,
            due: now.instant,
            patience: now.instant,
            deadline: now.instant + flush.group_interval.max(FLUSH_TIME_MIN),
            errand: if flush.group.is_some() {
                DeliveryPurpose::Group
            } else {
                DeliveryPurpose::StandIn
            },
            basis: Basis { wall: now.wall, entry: None },
            repeat_interval: flush.repeat_interval,
            log_key: key.clone(),
            hashes: flush.hashes.clone(),
        };
        if self.open.contains(&key) {
            self.add_to_open(cx, flush.group, plan);
            return false;
        }
        let open = Open {
            id: self.deliveries.open(now.instant, plan),
            group: flush.group,
            since,
            failed_at: failed.and_then(|failed| failed.failed_at),
            failures: failed.map_or(0, |it| it.failures),
            is_fresh: true,
            is_withdrawn: false,
            wait: None,
            flush_again: None,
            resolution_follows: false,
            is_step: false,
            is_redial: false,
            no_repeat: None,
            admission: failed
                .map(|it| it.admission)
                .filter(|it| *it == Admission::Alone)
                .unwrap_or_default(),
        };
        self.open.insert(key, open);
        true
    }

    /// Like [`submit`](Self::submit), for a redial. An open delivery has its pages already.
    pub(super) fn submit_redial(
        &mut self,
        cx: &mut Context<'_>,
        key: &Key,
        flush: &Submission,
        integration: &Arc<Integration>,
    ) {
        if !self.open.contains(key) {
            self.submit(cx, flush, integration);
            self.open.get_mut(key).expect("just submitted").is_redial = true;
        }
    }

    /// Like [`submit`](Self::submit), for a fork that continues the retries of an earlier flush.
    pub(super) fn resubmit(
        &mut self,
        cx: &mut Context<'_>,
        flush: &Submission,
        integration: &Arc<Integration>,
    ) {
        self.submit(cx, flush, integration);
        let key = integration.log_key(&flush.notification.group_key, &flush.notification.receiver);
        if let Some(open) = self.open.get_mut(&key) {
            let follow_up = cx.log.pending(&key).map(|it| it.follow_up).unwrap_or_default();
            (open.is_fresh, open.resolution_follows) = (false, follow_up.resolution);
            open.flush_again = flush.group.filter(|_| follow_up.news);
        }
    }

    /// Records that a flush has nothing to send under a key: all alerts are muted or gone.
    pub(super) fn withdraw(&mut self, cx: &mut Context<'_>, group: Option<GroupId>, key: Key) {
        let open = self.open.get(&key).copied();
        // Two routes can have the same key, and only one of them may be muted. A reload can also
        // give the same group another ID.
        let owner = open.as_ref().or(self.failed.get(&key)).and_then(|it| it.group);
        if owner != group && owner.is_some_and(|it| cx.has_group(it, &key)) {
            return;
        }
        cx.log.apply(cx.state.now.wall, &key, Cause::Decided(Arc::default()));
        let members = group.map_or(&[][..], |it| cx.state.members(it));
        let members = members.iter().map(|id| cx.state.alert(*id));
        let has_resolved = members.clone().any(|it| it.alert.is_resolved(cx.state.now.wall));
        if has_resolved && !cx.log.deferred(&key).is_empty() {
            let ended = members.filter(|it| recipients::has_witnessed(cx, &key, it));
            let ended = sorted(ended.map(|it| it.nflog_hash).collect());
            cx.log.apply(cx.state.now.wall, &key, Cause::Withdrawn(&ended));
        }
        if let Some(open) = self.open.get_mut(&key) {
            open.is_withdrawn = true;
            self.deliveries.decide_now(open.id);
        } else if self.failed.remove(&key).is_some() {
            // Its failures must not decide who sends the next notification.
            self.leases.forget(&key);
            self.reports.push_back(Report::Settled(key));
        }
    }

    /// Returns the firing alerts of a key's delivery, and those that its digest will flush.
    pub(super) fn carried(&self, key: &Key) -> (&[u64], &[AlertId]) {
        let plan = self.open.get(key).and_then(|it| self.deliveries.plan(it.id));
        let flushes = self.replaced_receiver(key).is_some() && self.fallbacks.has_timer(key);
        let members = if flushes { self.fallbacks.members(key) } else { &[] };
        (plan.map_or(&[], |it| &it.hashes.firing), members)
    }

    /// Returns whether any notification is open or has failed.
    pub(super) fn has_pending(&self) -> bool {
        !self.open.is_empty() || !self.failed.is_empty()
    }

    /// Takes the next report; call until it returns `None`.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, ids: &mut Ids) -> Option<Report> {
        let now = cx.state.now.instant;
        loop {
            while let Some((receiver, since)) = cx.log.pop_newly_due() {
                let since = now.before(cx.state.now.wall.since(since));
                self.fallbacks.on_due(since, &receiver);
            }
            if let Some(report) = self.reports.pop_front() {
                return Some(report);
            }
            if let Some((id, basis, decision, stored)) = self.decided.take() {
                self.deliveries.decided(now, id, basis, decision, stored);
            }
            match self.deliveries.poll_progress() {
                Some(Progress::Effect(Effect::Decide(id))) if self.limits.is_summary(id) => {
                    self.decide_summary(cx, id)
                }
                Some(Progress::Retrying(id, failure)) if self.limits.is_summary(id) => {
                    self.on_summary_failure(cx, id, &failure)
                }
                Some(Progress::Effect(Effect::Decide(id))) if self.is_own(id) => {
                    self.decide(cx, id)
                }
                Some(Progress::Effect(Effect::Decide(id))) if self.is_notice(id) => {
                    self.decide_notice(cx, id)
                }
                Some(Progress::Effect(Effect::Decide(id))) => {
                    ReceiverTests::decide(cx.state.now, id, &mut self.deliveries)
                }
                Some(Progress::Effect(Effect::Finished(it)))
                    if it.plan.errand == DeliveryPurpose::Test =>
                {
                    if self.is_notice(it.id) {
                        self.end_notice(cx, &it);
                        return Some(Report::Effect(Effect::Finished(it)));
                    }
                    let (now, deliveries) = (cx.state.now, &mut self.deliveries);
                    let call = self.tests.on_finished(now, &it, self.is_stopping, deliveries);
                    call.into_iter().for_each(|call| self.report_test(call));
                    return Some(Report::TestFinished(it));
                }
                Some(Progress::NewError(it, cause)) => return Some(Report::NewError(it, cause)),
                Some(Progress::Sent(id, sent)) => self.on_sent(cx, id, *sent),
                Some(Progress::Polled(id, polled)) => self.on_polled(cx, ids, id, *polled),
                Some(Progress::Retrying(id, failure)) if self.is_notice(id) => {
                    self.on_notice_failed(id, *failure)
                }
                Some(Progress::Retrying(id, failure)) => self.on_failure(cx, id, *failure),
                Some(Progress::Effect(effect)) => {
                    if let Effect::Finished(finished) = &effect {
                        self.finish(cx, finished);
                    }
                    return Some(Report::Effect(effect));
                }
                None => match self.throttles.admit(now) {
                    Some(id) => self.deliveries.decide_now(id),
                    None if self.deliveries.seat(now, ids) => {}
                    None => return None,
                },
            }
        }
    }

    /// Starts a receiver test, which ends with [`Report::Tested`]. Poll afterwards.
    pub(super) fn begin_test(
        &mut self,
        now: Now,
        call: CallId,
        request: &ReceiverTest,
        config: &Config,
    ) -> Result<(), ReceiverTestError> {
        self.tests.begin(now, call, request, config, &mut self.deliveries)?;
        // The receiver may have no integrations.
        self.report_test(call);
        Ok(())
    }

    /// Records the result of a step and its failed templates, if it belongs to a receiver test.
    pub(super) fn record_step(
        &mut self,
        id: WorkId,
        attempt: &Attempt,
        failures: &[TemplateFailure],
    ) {
        if !self.tests.is_empty()
            && let Some(delivery) = self.deliveries.delivery_at_work(id)
        {
            self.tests.record_step(delivery, attempt, failures);
        }
    }

    /// Reports the results of a receiver test if it has ended.
    fn report_test(&mut self, call: CallId) {
        self.reports.extend(self.tests.take(call).map(|results| Report::Tested(call, results)));
    }

    /// Lets up to `count` throttled deliveries continue. Poll afterwards.
    pub(super) const fn admit(&mut self, count: usize) {
        self.throttles.allow(count);
    }

    /// Handles up to `count` timers of deliveries, and returns whether more are due. Poll
    /// afterwards. The throttles are paused until [`admit`](Self::admit), so that a delivery that
    /// ends here and continues with the next flush keeps its queue position.
    pub(super) fn on_timeout(&mut self, now: Instant, count: usize) -> bool {
        self.throttles.allow(0);
        self.deliveries.time_out_some(now, count)
    }

    /// Returns the next timer. A node that is stopping starts no throttled deliveries and no
    /// digests.
    pub(super) fn deadline(&self) -> Option<Deadline> {
        let own = earliest_of([
            self.throttles.next_at(),
            self.fallbacks.next_at(),
            self.following.next_at(),
        ])
        .filter(|_| !self.is_stopping);
        let own = own.map(|at| Deadline { at, reason: Reason::Delivery });
        earliest_of([own, self.deliveries.deadline(), self.lease_deadline()])
    }

    /// Returns when a lease is to be announced.
    pub(super) fn lease_deadline(&self) -> Option<Deadline> {
        self.leases.next_at().map(|at| Deadline { at, reason: Reason::Cluster })
    }

    /// Returns the next lease that is due to be announced or renewed.
    pub(super) fn next_announcement(&mut self, cx: &Context<'_>) -> Option<Option<LeaseMessage>> {
        let id = self.leases.pop_due(cx.state.now.instant)?;
        Some(self.announce(cx, id))
    }

    fn announce(&mut self, cx: &Context<'_>, id: DeliveryId) -> Option<LeaseMessage> {
        let key = &self.deliveries.plan(id)?.log_key;
        let life =
            self.leases.announce(cx.state.now.instant, id, key, self.deliveries.is_queued(id))?;
        Some(self.leases.message(key, cx.cluster?.name(), life, cx.log.get(key)))
    }

    /// Takes a peer's lease. Poll after the next timeout.
    pub(super) fn on_peer_lease(&mut self, now: Now, lease: LeaseMessage, log: &NotificationLog) {
        // The peer may have removed an expired entry, which then says nothing about its lease.
        let is_current = log.get(lease.key()).is_some_and(|it| it.expires_at >= now.wall);
        let (now, is_over) = (now.instant, is_current && lease.is_over(log.entries()));
        if !is_over
            && !lease.has_overtaken(log.entries())
            && let Some(id) = self.leases.receive(now, lease)
        {
            self.deliveries.wake(now, id);
        }
    }

    /// Records that a peer wrote the log entry of a key.
    pub(super) fn on_peer_entry(&mut self, now: Instant, key: &Key, log: &NotificationLog) {
        // A request in flight still needs its lease.
        if self.open.get(key).is_none_or(|it| !self.deliveries.is_in_attempt(it.id)) {
            self.leases.forget(key);
        }
        self.leases.on_peer_entry(now, key, log.get(key).and_then(nflog::Notified::notified_at));
        self.pacing.on_peer_entry(now, key);
        // The peer lacks some alerts. By the end of its term, it might hold the next lease.
        if !log.owed(key).is_empty()
            && let Some(open) = self.open.get(key).filter(|it| it.wait == Some(Wait::PeerLease))
        {
            self.deliveries.wake(now, open.id);
        }
    }

    /// Begins a shutdown. Every delivery that has failed or waits for this member's turn is sent at
    /// once, since the next process may not have this disk. From now on one that fails or has to
    /// wait ends, so that the restart is not delayed; its alerts stay owed. Poll afterwards.
    pub(super) fn stop(&mut self) {
        self.is_stopping = true;
        for id in self.deliveries.ids().collect::<Vec<_>>() {
            let open = self.deliveries.plan(id).and_then(|plan| self.open.get_mut(&plan.log_key));
            if let Some(open) = open.filter(|open| open.wait != Some(Wait::OwnLease)) {
                open.failed_at = None;
                self.deliveries.decide_now(id);
            } else if self.limits.is_summary(id) {
                self.deliveries.decide_now(id);
            }
        }
    }

    /// Continues the open deliveries under a new configuration, with the keys and integrations that
    /// they have now. A receiver that was removed still gets its open deliveries. Poll afterwards.
    pub(super) fn reconfigure(&mut self, cx: &mut Context<'_>) {
        let (now, config): (_, &Config) = (cx.state.now.instant, cx.state.config);
        self.failed
            .retain(|key, _| cx.state.groups.has_key(&key.group_key) || is_digest(&key.group_key));
        for id in self.deliveries.ids().filter(|id| self.is_own(*id)).collect::<Vec<_>>() {
            let is_configured = |it: &&Plan| config.receiver(&it.log_key.receiver).is_some();
            let Some(plan) = self.deliveries.plan(id).filter(is_configured) else { continue };
            let (mut key, old) = (plan.log_key.clone(), plan.integration.clone());
            let flight = plan.flight;
            // The reload may have given the ID of a removed group to another one.
            let group =
                self.open.get(&key).and_then(|it| cx.state.groups.get(it.group?)).filter(|it| {
                    it.labels == plan.notification.group_labels
                        && config.can_notify(config.tree.route(it.route), &key.receiver)
                });
            let moved = group.map(|it| Key { group_key: it.key.clone(), ..key.clone() });
            if let Some(moved) = moved.filter(|moved| !self.open.contains(moved))
                && let Some(open) = self.open.remove(&key)
            {
                self.deliveries.rekey(id, moved.group_key.clone());
                cx.log.apply(cx.state.now.wall, &key, Cause::Moved(&moved));
                self.leases.forget(&key);
                self.open.insert(moved.clone(), open);
                key = moved;
            }
            let new = config.integration(&key);
            if self.limits.is_summary(id) {
                // Its members continue under the new configuration.
                let is_obsolete =
                    config.limit(&key.receiver).is_none() && self.deliveries.attempts(id) == 0;
                if is_obsolete || new != Some(&old) {
                    self.deliveries.restart(now, id, None);
                }
            } else if new != Some(&old) {
                // If the integration has moved, the next flush sends it the resolutions.
                cx.state.groups.hold(flight);
                if let Some(plan) =
                    self.deliveries.plan(id).filter(|_| self.deliveries.is_in_attempt(id))
                {
                    // The request is cut off, and may undo what a peer has sent since it began.
                    let owed = cx.log.owed(&key).into();
                    cx.log.apply(cx.state.now.wall, &key, Cause::Attempted(owed, id, plan));
                }
                self.leases.forget(&key);
                self.audiences.remove(&id);
                self.lost.remove(&id);
                self.throttles.remove(now, id);
                if let Some(id) = self.deliveries.restart(now, id, new.cloned())
                    && let Some(open) = self.open.get_mut(&key)
                {
                    (open.id, open.failed_at) = (id, None);
                }
            }
        }
    }

    /// Returns why none of the firing alerts of an open delivery causes a repeat, if that is so.
    pub(super) fn no_repeat(&self, id: DeliveryId) -> Option<Note> {
        self.open.get(&self.deliveries.plan(id)?.log_key)?.no_repeat
    }

    /// Returns whether a delivery is a notification, and not a receiver test, poll or notice.
    fn is_own(&self, id: DeliveryId) -> bool {
        self.deliveries.plan(id).is_some_and(|plan| plan.errand != DeliveryPurpose::Test)
    }

    fn on_failure(&mut self, cx: &mut Context<'_>, id: DeliveryId, failure: Failure) {
        let now = cx.state.now;
        let Some(plan) = self.deliveries.plan(id).filter(|_| self.is_own(id)) else { return };
        let Some(open) = self.open.get_mut(&plan.log_key) else { return };
        // A rate-limited attempt keeps its position among the first attempts.
        open.failed_at = (failure.scope != FailureScope::RateLimit).then_some(now.instant);
        open.failures = open.failures.wrapping_add(1);
        let (last, is_partial) = (*open, failure.partial.is_some());
        if is_partial && open.admission == Admission::Alone {
            // The follow-ups are free, but the limit applies to the group's next news.
            open.admission = Admission::Undecided;
        }
        let target = throttle::Target::of(&self.deliveries.job_for(plan), now.wall);
        self.throttles.on_failure(now.instant, id, &target, &failure);
        if let Some((reason, store)) = failure.partial {
            self.record_delivery(cx, &last, (plan, reason), Some(store));
        }
        if self.is_stopping {
            self.deliveries.cancel(now.instant, id);
        } else if failure.scope == FailureScope::RateLimit {
            // It keeps its position in the throttle's queue, and queued deliveries join it there.
            self.deliveries.invalidate_decisions();
            self.deliveries.decide_now(id);
        }
    }

    /// Returns whether the delivery that has just finished under a key had an escalation step.
    pub(super) fn has_escalated(&self, key: &Key) -> bool {
        self.reports.iter().any(|it| matches!(it, Report::Escalated(its) if its == key))
    }

    fn finish(&mut self, cx: &mut Context<'_>, finished: &Finished) {
        let (now, plan) = (cx.state.now, &finished.plan);
        let has_response =
            matches!(finished.end, End::Delivered(_) | End::Failed { is_final: true, .. });
        if has_response && finished.attempts > 0 && !self.throttles.is_empty() {
            let target = throttle::Target::of(&self.deliveries.job_for(plan), now.wall);
            self.throttles.on_response(now.instant, finished.id, &target);
        }
        self.throttles.remove(now.instant, finished.id);
        let Some(open) = self.open.remove(&plan.log_key) else {
            self.finish_summary(cx, finished);
            return self.end_lease(cx, finished);
        };
        // A permanent refusal waits for the next tick. Otherwise two integrations that refuse would
        // keep flushing the group for each other.
        let is_refused = matches!(finished.end, End::Failed { is_final: true, .. });
        let mut flush_again = open.flush_again.filter(|_| !is_refused);
        if let End::Delivered(reason) = finished.end {
            let store = finished.store.clone();
            self.record_delivery(cx, &open, (plan, reason), store);
            if open.is_step && (finished.attempts > 0 || open.admission == Admission::Summarized) {
                self.reports.push_back(Report::Escalated(plan.log_key.clone()));
            }
            // Other recipients may have their turn now, or resolved alerts have waited for them.
            // A firing that began meanwhile needs a flush to start its escalation. Any other flush
            // would only wait for this member's position, and then repeat a failed message.
            let (alerts, tick) = (&plan.notification.alerts, plan.notification.tick);
            let has_resolved = !plan.hashes.resolved.is_empty();
            let has_others = self.audiences.get(&open.id).is_some_and(|audience| {
                let has_waited = match audience {
                    Audience::AllBut(_) => {
                        has_resolved || alerts.iter().any(|it| started_after(&it.alert, tick))
                    }
                    Audience::Only(_, revived) => {
                        let may_repeat = !plan.hashes.firing.is_empty() && !self.lead(cx).is_zero();
                        !revived.is_empty() || has_resolved && !may_repeat
                    }
                };
                has_waited
                    || open.failures > 0
                    || cx.log.get(&plan.log_key).is_some_and(|it| recipients::are_behind(plan, it))
            });
            if open.resolution_follows || has_others {
                flush_again = flush_again.or(open.group);
                self.fallbacks.hasten(now.instant, &plan.log_key);
            }
        } else {
            cx.log.end_attempts(now.wall, plan, finished.is_unsure, cx.has_peers());
            cx.log.apply(now.wall, &plan.log_key, Cause::Followed(FollowUp::default()));
        }
        if open.is_redial && matches!(finished.end, End::Skipped(_)) {
            self.postpone_redial(cx, &plan.log_key);
        }
        if !self.audiences.is_empty() {
            self.audiences.remove(&open.id);
        }
        if !self.lost.is_empty() {
            self.lost.remove(&open.id);
        }
        if matches!(finished.end, End::Skipped(_))
            && !plan.integration.send_resolved
            && !plan.hashes.resolved.is_empty()
        {
            cx.log.note_departed(plan);
        }
        if let End::Failed { cause, .. } = finished.end {
            cx.log.keep_alive(now.wall, plan);
            let failed_at =
                open.failed_at.or((finished.attempts > 0 && cause != client::Cause::RateLimited)
                    .then_some(now.instant));
            self.failed.insert(plan.log_key.clone(), Open { failed_at, ..open });
            // A digest has no tick at which its retries would continue.
            self.fallbacks.hasten(plan.deadline.max(now.instant), &plan.log_key);
            if open.group.is_some_and(|it| !cx.state.groups.has_flushed(it)) {
                self.reports.push_back(Report::RetryStep(plan.log_key.clone(), plan.deadline));
            }
        }
        self.end_lease(cx, finished);
        if let Some(group) = flush_again {
            cx.state.groups.schedule_flush(group, now.instant);
        }
    }

    /// Ends the lease of a delivery. Otherwise the peers would leave their next flush to this node.
    #[inline]
    fn end_lease(&mut self, cx: &Context<'_>, finished: &Finished) {
        if cx.cluster.is_some() && self.leases.end(cx.state.now.instant, finished) {
            let lease = self.withdrawal(cx, &finished.plan.log_key);
            self.reports.extend(lease.map(|it| Report::GossipLease(Box::new(it))));
        }
    }

    /// Returns the message that withdraws this node's lease.
    fn withdrawal(&self, cx: &Context<'_>, key: &Key) -> Option<LeaseMessage> {
        Some(self.leases.message(key, cx.cluster?.name(), Duration::ZERO, cx.log.get(key)))
    }

    /// Records that all or some recipients have accepted a notification. `store` is the data of the
    /// integration, which names the others.
    fn record_delivery(
        &self,
        cx: &mut Context<'_>,
        open: &Open,
        (plan, reason): (&Plan, nflog::Reason),
        mut store: Option<BTreeMap<String, nflog::Value>>,
    ) {
        let (now, key, has_peers) = (cx.state.now.wall, &plan.log_key, cx.has_peers());
        cx.log.mark_refired(now, |it| it == key);
        let group = open.group.filter(|group| cx.has_group(*group, key));
        let members = group.map_or_else(|| self.fallbacks.members(key), |it| cx.state.members(it));
        let members = members.iter().filter_map(|id| cx.state.alerts.get(*id));
        let failed = store.as_mut().map(recipients::take_failed).unwrap_or_default();
        let (audience, mut deferred) = (self.audiences.get(&open.id), Vec::new());
        if audience.is_some() || !failed.is_empty() {
            let old = cx.log.deferred(key).to_vec();
            let owed = cx.log.owed(key).iter().copied();
            let news: Vec<u64> = owed.filter(|it| has(&plan.hashes.firing, *it)).collect();
            let everybody = Audience::AllBut(Vec::new());
            deferred =
                audience.unwrap_or(&everybody).deferred_after((plan, reason), old, &failed, &news);
            let members = sorted(members.clone().map(|it| it.nflog_hash).collect());
            // An alert that only a peer has stays while the entry knows of it.
            let entry = cx.log.get(key).filter(|_| has_peers);
            let is_carried =
                |hash| entry.is_some_and(|it| it.is_open(hash) || it.resolution(hash).is_some());
            deferred.retain_mut(|it| it.retain(|hash| has(&members, hash) || is_carried(hash)));
        }
        if let Some(Audience::Only(..)) = audience {
            return cx.log.apply(now, key, Cause::Deferred(deferred));
        }
        if has_peers && open.admission == Admission::Alone {
            let data = store.get_or_insert_with(|| integration_data(cx.log.get(key), reason));
            limit::peers::mark_counted(data, now);
        }
        let resolve_timeout = cx.state.config.resolve_timeout;
        let accepted = Accepted { plan, reason, store, deferred, has_peers, resolve_timeout };
        if let Some(other) = cx.log.record_delivery(now, accepted, members) {
            cx.log.reconcile(now, key, &other, flush_time_max(cx.state.config));
        }
    }
}

/// Returns the longest time that a flush of any route has for its notifications.
pub(super) fn flush_time_max(config: &Config) -> Duration {
    config.tree.iter().map(|route| route.group_interval).fold(FLUSH_TIME_MIN, Duration::max)
}

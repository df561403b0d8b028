//! Receiver tests: synthetic notifications that take the same delivery path as real ones. They do
//! not affect groups, the notification log or peers.

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use crate::{
    alert::Alert,
    config::Config,
    delivery::{Basis, Deliveries, End, Finished, Plan, SentMessage},
    engine::{naming::integration_name, submission::side_plan},
    id::{CallId, DeliveryId},
    label::Labels,
    nflog,
    notify::{
        Attempt, Integration, Notification, NotificationAlert,
        follow::{Query, Status},
        render::TemplateFailure,
    },
    request::{IntegrationTestResult, ReceiverTest, ReceiverTestError, TestNotificationResult},
    time::{Instant, Now, Stamp, Timestamp},
};

/// Maximum concurrent receiver tests, which share the slots of real notifications. A further test
/// gets status 429.
pub const RECEIVER_TESTS_MAX: usize = 16;

/// How long each notification of a receiver test is retried before it fails. A user waits for the
/// result.
pub const RECEIVER_TEST_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a test waits for its polls, and for a phone that rings, which Twilio ends after a
/// minute. A receipt that can be read and is not final by then passes with a remark.
const POLL_WAIT: Duration = Duration::from_secs(15);
const RINGING_WAIT: Duration = Duration::from_secs(80);

/// The running receiver tests, by the call that waits for each.
#[derive(Debug)]
pub(super) struct ReceiverTests {
    external_url: Arc<str>,
    running: BTreeMap<CallId, RunningTest>,
    deliveries: BTreeMap<DeliveryId, TestDelivery>,
    polls: Vec<AwaitedPoll>,
}

/// The receipt of a test message, or the proof that replies to it can be read.
#[derive(Debug)]
struct AwaitedPoll {
    delivery: TestDelivery,
    plan: Plan,
    query: Query,
    since: Instant,
    has_rung: bool,
    /// Why it has failed, unless its last attempt has succeeded.
    error: Option<String>,
}

/// The role of one delivery in a receiver test.
#[derive(Clone, Copy, Debug)]
struct TestDelivery {
    call: CallId,
    /// The index of the integration in its receiver.
    index: usize,
    /// Whether this is the resolved notification.
    is_resolved: bool,
}

#[derive(Debug)]
struct RunningTest {
    /// The firing notification.
    notification: Notification,
    integrations: Vec<Arc<Integration>>,
    /// The outcomes of the firing and the resolved notification, per integration.
    outcomes: Vec<[Option<TestNotificationResult>; 2]>,
    /// The number of unfinished deliveries and awaited polls.
    left: usize,
}

impl ReceiverTests {
    pub(super) const fn new(external_url: Arc<str>) -> Self {
        Self {
            external_url,
            running: BTreeMap::new(),
            deliveries: BTreeMap::new(),
            polls: Vec::new(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.deliveries.is_empty()
    }

    /// Stores the service's response to a test notification, and the templates that failed. Neither
    /// the fallback message nor a message that misses some recipients passes the test.
    pub(super) fn record_step(
        &mut self,
        id: DeliveryId,
        attempt: &Attempt,
        failures: &[TemplateFailure],
    ) {
        let Some(delivery) = self.deliveries.get(&id) else { return };
        let Some(test) = self.running.get_mut(&delivery.call) else { return };
        let outcome = test.outcome_mut(*delivery).get_or_insert_default();
        outcome.answer = attempt.last_response();
        if !attempt.unreached().is_empty() {
            let unreached = attempt.unreached().join("; ");
            outcome.error = Some(format!("not every recipient was notified: {unreached}"));
        }
        if !failures.is_empty() {
            let failures = failures.iter().map(|it| format!("{}: {}", it.field, it.error));
            let failures = Vec::from_iter(failures).join("; ");
            outcome.error = Some(format!("only the fallback message was sent: {failures}"));
        }
    }

    /// Records the outcome of a test delivery. Returns its call and, if the firing notification was
    /// delivered to an integration with `send_resolved`, the index of that integration.
    fn record_outcome(&mut self, finished: &Finished) -> Option<(CallId, Option<usize>)> {
        let delivery = self.deliveries.remove(&finished.id)?;
        let test = self.running.get_mut(&delivery.call)?;
        test.left -= 1;
        let error = match &finished.end {
            End::Delivered(_) => None,
            End::Failed { error, .. } => Some(error.clone()),
            End::Skipped(reason) => Some(reason.to_string()),
        };
        let was_delivered = !delivery.is_resolved && error.is_none();
        let sends_resolved = was_delivered && test.integrations[delivery.index].send_resolved;
        let outcome = test.outcome_mut(delivery).get_or_insert_default();
        outcome.took = finished.took;
        outcome.attempts = finished.attempts.max(1);
        outcome.error = error.or(outcome.error.take());
        Some((delivery.call, sends_resolved.then_some(delivery.index)))
    }

    /// Makes a test wait for the receipts of one of its deliveries, and with `takes_replies` for a
    /// poll of its replies. Returns whether any test waits for a poll.
    pub(super) fn await_polls(
        &mut self,
        since: Instant,
        id: DeliveryId,
        sent: &SentMessage,
        takes_replies: bool,
    ) -> bool {
        let Some(&delivery) = self.deliveries.get(&id) else { return false };
        let Some(test) = self.running.get_mut(&delivery.call) else { return false };
        let can =
            sent.plan.integration.kind.follower().map(|it| it.abilities()).unwrap_or_default();
        let references = || sent.references.iter().cloned();
        let receipts = references().filter(|_| can.receipts).map(Query::Receipt);
        let first = references().next().filter(|_| takes_replies && !delivery.is_resolved);
        let replies = first.map(|it| if can.inbox { Query::Inbox } else { Query::Replies(it) });
        for query in receipts.chain(replies) {
            test.left += 1;
            let error = Some("no poll has ended in time; the service may be rate limiting".into());
            let plan = sent.plan.clone();
            self.polls.push(AwaitedPoll { delivery, plan, query, since, has_rung: false, error });
        }
        !self.polls.is_empty()
    }

    pub(super) fn awaited_polls(&self) -> impl Iterator<Item = (&Plan, &Query)> {
        self.polls.iter().map(|it| (&it.plan, &it.query))
    }

    /// Takes the result of a poll. Returns the calls of the tests that may have ended.
    pub(super) fn on_polled(
        &mut self,
        is_own: impl Fn(&Integration, &Query) -> bool,
        status: &Status,
        error: Option<&str>,
        is_refused: bool,
    ) -> Vec<CallId> {
        self.end_polls(false, |it| {
            if !is_own(&it.plan.integration, &it.query) {
                return false;
            }
            it.has_rung |= *status == Status::Ringing;
            let receipt = if let Status::Failed(error) = status { Some(&**error) } else { None };
            it.error = error.or(receipt).map(String::from);
            is_refused
                || matches!(status, Status::Answered | Status::Delivered | Status::Failed(_))
                || error.is_none() && !matches!(it.query, Query::Receipt(_))
        })
    }

    /// Stops waiting for the polls that are overdue `at` a time, or for all.
    pub(super) fn expire_polls(&mut self, at: Option<Instant>) -> Vec<CallId> {
        self.end_polls(true, |it| {
            at.is_none_or(|at| at >= it.since + if it.has_rung { RINGING_WAIT } else { POLL_WAIT })
        })
    }

    fn end_polls(
        &mut self,
        is_overdue: bool,
        ends: impl FnMut(&mut AwaitedPoll) -> bool,
    ) -> Vec<CallId> {
        let ended = self.polls.extract_if(.., ends).filter_map(|it| {
            let test = self.running.get_mut(&it.delivery.call)?;
            test.left -= 1;
            let outcome = test.outcome_mut(it.delivery).get_or_insert_default();
            match (it.error, &mut outcome.error) {
                (Some(error), Some(all)) if all.contains(&error) => {}
                (Some(error), Some(all)) => *all += &format!("; {error}"),
                (Some(error), none) => *none = Some(error),
                (None, _) if is_overdue => {
                    outcome.answer = Some("accepted, but no receipt yet".into());
                }
                (None, _) => {}
            }
            Some(it.delivery.call)
        });
        ended.collect()
    }

    /// Removes a finished test and returns its results.
    pub(super) fn take(&mut self, call: CallId) -> Option<Vec<IntegrationTestResult>> {
        if self.running.get(&call).is_none_or(|test| test.left > 0) {
            return None;
        }
        let test = self.running.remove(&call)?;
        let results =
            test.integrations.iter().zip(test.outcomes).map(|(it, [firing, resolved])| {
                IntegrationTestResult {
                    integration: integration_name(it),
                    firing: firing.unwrap_or_default(),
                    resolved,
                }
            });
        Some(results.collect())
    }

    /// Opens the deliveries of a test.
    pub(super) fn begin(
        &mut self,
        now: Now,
        call: CallId,
        request: &ReceiverTest,
        config: &Config,
        deliveries: &mut Deliveries,
    ) -> Result<(), ReceiverTestError> {
        let Some(receiver) = config.receiver(&request.receiver) else {
            let known = config.receivers.iter().map(|receiver| receiver.name.clone()).collect();
            return Err(ReceiverTestError::Unknown(known));
        };
        if self.running.len() >= RECEIVER_TESTS_MAX {
            return Err(ReceiverTestError::Busy);
        }
        let alert = alert(now, request);
        let group_labels =
            Labels::from_pairs(alert.alert.labels.get("alertname").map(|name| ("alertname", name)));
        let notification = Notification {
            receiver: receiver.name.clone(),
            // Unique, so that services do not deduplicate one test against another.
            group_key: format!("test/{}:{group_labels}", now.wall.as_nanos()).into(),
            group_labels,
            route_labels: Labels::empty(),
            alerts: [alert].into(),
            external_url: self.external_url.clone(),
            tick: now.wall,
            flush: 1,
        };
        let integrations = receiver.integrations.clone();
        let outcomes = integrations.iter().map(|_| [None, None]).collect();
        let count = integrations.len();
        let running = RunningTest { notification, integrations, outcomes, left: 0 };
        self.running.insert(call, running);
        for index in 0..count {
            self.open_test(now, call, index, false, deliveries);
        }
        Ok(())
    }

    fn open_test(
        &mut self,
        now: Now,
        call: CallId,
        index: usize,
        is_resolved: bool,
        deliveries: &mut Deliveries,
    ) {
        let Some(test) = self.running.get_mut(&call) else { return };
        let integration = test.integrations[index].clone();
        let mut notification = test.notification.clone();
        if is_resolved {
            let mut alert = notification.alerts[0].clone();
            alert.resolved = true;
            alert.alert.ends_at = Stamp::utc(now.wall);
            notification.alerts = [alert].into();
            notification.flush = 2;
        }
        let plan = side_plan(now, notification, integration, RECEIVER_TEST_TIMEOUT);
        test.left += 1;
        let id = deliveries.open(now.instant, plan);
        self.deliveries.insert(id, TestDelivery { call, index, is_resolved });
    }

    /// Decides to send a test notification; it is never deduplicated.
    pub(super) fn decide(now: Now, id: DeliveryId, deliveries: &mut Deliveries) {
        let basis = Basis { wall: now.wall, entry: None };
        let decision = nflog::Decision::Notify(nflog::Reason::Unknown);
        deliveries.decided(now.instant, id, basis, decision, BTreeMap::new());
    }

    /// Handles the end of a test delivery, which the resolved notification may follow. Returns the
    /// call of its test.
    pub(super) fn on_finished(
        &mut self,
        now: Now,
        finished: &Finished,
        is_stopping: bool,
        deliveries: &mut Deliveries,
    ) -> Option<CallId> {
        let (call, sends_resolved) = self.record_outcome(finished)?;
        if let Some(index) = sends_resolved.filter(|_| !is_stopping) {
            self.open_test(now, call, index, true, deliveries);
        }
        Some(call)
    }
}

impl RunningTest {
    /// Returns the slot for a delivery's outcome.
    fn outcome_mut(&mut self, delivery: TestDelivery) -> &mut Option<TestNotificationResult> {
        &mut self.outcomes[delivery.index][usize::from(delivery.is_resolved)]
    }
}

/// Creates the alert of a receiver test. Its labels and annotations identify it as a test.
fn alert(now: Now, request: &ReceiverTest) -> NotificationAlert {
    let mut labels: BTreeMap<&str, &str> = [("alertname", "CampanaTest"), ("test", "true")].into();
    labels.extend(request.labels.iter());
    let labels = Labels::from_pairs(labels);
    let (fingerprint, hash) = (labels.fingerprint(), labels.nflog_hash());
    let receiver = &request.receiver;
    let summary = format!("This is a test of the receiver {receiver:?}. No action is needed.");
    let alert = Alert {
        labels,
        annotations: Labels::from_pairs([
            (
                "description",
                "This test was requested manually. A resolved notification follows if \
                 send_resolved is enabled.",
            ),
            ("summary", &*summary),
        ]),
        generator_url: Default::default(),
        starts_at: Stamp::utc(now.wall),
        ends_at: Stamp::ZERO,
        updated_at: Timestamp::default(),
        timeout: false,
    };
    NotificationAlert::new(alert, fingerprint, hash, now.wall)
}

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

use campana_base::{
    id::{CallId, DeliveryId},
    time::{Instant, Now, Stamp, Timestamp},
};
use campana_config::Config;
use campana_integrations::{
    Attempt, Integration, Notification, NotificationAlert,
    follow::{Query, Status},
    render::TemplateFailure,
};
use campana_labels::Labels;
use campana_model::{alert::Alert, nflog};
use campana_snapshot::request::{
    IntegrationTestResult, ReceiverTest, ReceiverTestError, TestNotificationResult,
};

use crate::{
    delivery::{Basis, Deliveries, End, Finished, Plan, Role, SentMessage},
    naming::integration_name,
    submission::side_plan,
};

/// Maximum concurrent receiver tests, which share the slots of real notifications. A further test
/// gets status 429.
pub const RECEIVER_TESTS_MAX: usize = 16;

/// The minimum time between two rate-limited tests of a receiver, each of which can cost an SMS or
/// a call. An earlier one gets status 429.
const LIMITED_TEST_INTERVAL: Duration = Duration::from_secs(60);

/// How long each notification of a receiver test is retried before it fails. A user waits for the
/// result.
pub(crate) const RECEIVER_TEST_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a test waits for its polls, and for a phone that rings, which Twilio ends after a
/// minute. A receipt that can be read and is not final by then passes with a remark.
const POLL_WAIT: Duration = Duration::from_secs(15);
const RINGING_WAIT: Duration = Duration::from_secs(80);

/// The running receiver tests, by the call that waits for each.
#[derive(Debug)]
pub(crate) struct ReceiverTests {
    external_url: Arc<str>,
    running: BTreeMap<CallId, RunningTest>,
    deliveries: BTreeMap<DeliveryId, TestDelivery>,
    polls: Vec<AwaitedPoll>,
    /// When each receiver can have its next rate-limited test. Any test removes the past times.
    limited_until: BTreeMap<Arc<str>, Instant>,
}

/// The receipt of a test message, or the proof that replies to it can be read.
#[derive(Debug)]
struct AwaitedPoll {
    delivery: TestDelivery,
    plan: Plan,
    query: Query,
    since: Instant,
    has_rung: bool,
    /// Why the test fails if the wait ends now; `None` if the last poll has succeeded.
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
    /// In the order of `integrations`.
    outcomes: Vec<Outcomes>,
    /// The number of unfinished deliveries and awaited polls.
    unfinished: usize,
}

/// The outcomes of a test's two notifications at one integration.
#[derive(Debug, Default)]
struct Outcomes {
    firing: Option<TestNotificationResult>,
    resolved: Option<TestNotificationResult>,
}

/// A test delivery that has ended.
struct FinishedDelivery {
    delivery: TestDelivery,
    /// Whether it delivered the firing notification to an integration with `send_resolved`.
    sends_resolved: bool,
}

impl ReceiverTests {
    pub(crate) const fn new(external_url: Arc<str>) -> Self {
        Self {
            external_url,
            running: BTreeMap::new(),
            deliveries: BTreeMap::new(),
            polls: Vec::new(),
            limited_until: BTreeMap::new(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.deliveries.is_empty()
    }

    /// Stores the service's response to a test notification, and the templates that failed. Neither
    /// the fallback message nor a message that misses some recipients passes the test.
    pub(crate) fn record_step(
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
            let failures =
                failures.iter().map(|failure| format!("{}: {}", failure.field, failure.error));
            let failures = Vec::from_iter(failures).join("; ");
            outcome.error = Some(format!("only the fallback message was sent: {failures}"));
        }
    }

    /// Records the outcome of a test delivery.
    fn record_outcome(&mut self, finished: &Finished) -> Option<FinishedDelivery> {
        let delivery = self.deliveries.remove(&finished.id)?;
        let test = self.running.get_mut(&delivery.call)?;
        test.unfinished -= 1;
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
        // A notification that was delivered keeps the error that `record_step` has found.
        outcome.error = error.or(outcome.error.take());
        Some(FinishedDelivery { delivery, sends_resolved })
    }

    /// Makes a test wait for the receipts of one of its deliveries, and with `takes_replies` for a
    /// poll of its replies. Returns whether any test waits for a poll.
    pub(crate) fn await_polls(
        &mut self,
        since: Instant,
        id: DeliveryId,
        sent: &SentMessage,
        takes_replies: bool,
    ) -> bool {
        let Some(&delivery) = self.deliveries.get(&id) else { return false };
        let Some(test) = self.running.get_mut(&delivery.call) else { return false };
        let follower = sent.plan.integration.kind.follower();
        let abilities = follower.map(|follower| follower.abilities()).unwrap_or_default();
        let with_receipt = if abilities.receipts { &sent.references[..] } else { &[] };
        let receipts = with_receipt.iter().cloned().map(Query::Receipt);
        // One poll, for the first message of the firing notification, shows that replies can be
        // read.
        let polls_replies = takes_replies && !delivery.is_resolved;
        let replies = match sent.references.first() {
            Some(_) if polls_replies && abilities.inbox => Some(Query::Inbox),
            Some(first) if polls_replies => Some(Query::Replies(first.clone())),
            _ => None,
        };
        for query in receipts.chain(replies) {
            test.unfinished += 1;
            let error = Some("no poll has ended in time; the service may be rate limiting".into());
            let plan = sent.plan.clone();
            self.polls.push(AwaitedPoll { delivery, plan, query, since, has_rung: false, error });
        }
        !self.polls.is_empty()
    }

    pub(crate) fn awaited_polls(&self) -> impl Iterator<Item = (&Plan, &Query)> {
        self.polls.iter().map(|poll| (&poll.plan, &poll.query))
    }

    /// Takes the result of a poll. Returns the calls of the tests that may have ended.
    pub(crate) fn on_polled(
        &mut self,
        is_own: impl Fn(&Integration, &Query) -> bool,
        status: &Status,
        error: Option<&str>,
        is_refused: bool,
    ) -> Vec<CallId> {
        self.end_polls(false, |poll| {
            if !is_own(&poll.plan.integration, &poll.query) {
                return false;
            }
            poll.record(status, error);
            let has_final_status =
                matches!(status, Status::Answered | Status::Delivered | Status::Failed(_));
            // A poll for replies only has to succeed: the test does not wait for a reply.
            let has_read_replies = error.is_none() && !matches!(poll.query, Query::Receipt(_));
            is_refused || has_final_status || has_read_replies
        })
    }

    /// Stops waiting for the polls that are overdue. Returns the calls of their tests.
    pub(crate) fn expire_polls(&mut self, now: Instant) -> Vec<CallId> {
        self.end_polls(true, |poll| now >= poll.deadline())
    }

    /// Stops waiting for any poll. Returns the calls of their tests.
    pub(crate) fn abandon_polls(&mut self) -> Vec<CallId> {
        self.end_polls(true, |_| true)
    }

    /// Stops waiting for the polls that `ends` selects, and adds their errors to the outcomes.
    /// Returns the calls of their tests.
    fn end_polls(
        &mut self,
        is_overdue: bool,
        ends: impl FnMut(&mut AwaitedPoll) -> bool,
    ) -> Vec<CallId> {
        let mut calls = Vec::new();
        for poll in self.polls.extract_if(.., ends) {
            let Some(test) = self.running.get_mut(&poll.delivery.call) else { continue };
            test.unfinished -= 1;
            let outcome = test.outcome_mut(poll.delivery).get_or_insert_default();
            match (poll.error, &mut outcome.error) {
                // Several polls of one notification can fail with the same error.
                (Some(error), Some(errors)) if errors.contains(&error) => {}
                (Some(error), Some(errors)) => *errors += &format!("; {error}"),
                (Some(error), None) => outcome.error = Some(error),
                // The receipt can be read, but is not final. That passes the test.
                (None, _) if is_overdue => {
                    outcome.answer = Some("accepted, but no receipt yet".into());
                }
                (None, _) => {}
            }
            calls.push(poll.delivery.call);
        }
        calls
    }

    /// Removes a finished test and returns its receiver and its results.
    pub(crate) fn take(&mut self, call: CallId) -> Option<(Arc<str>, Vec<IntegrationTestResult>)> {
        if self.running.get(&call).is_none_or(|test| test.unfinished > 0) {
            return None;
        }
        let test = self.running.remove(&call)?;
        let results = test.integrations.iter().zip(test.outcomes).map(|(integration, outcomes)| {
            IntegrationTestResult {
                integration: integration_name(integration),
                firing: outcomes.firing.unwrap_or_default(),
                resolved: outcomes.resolved,
            }
        });
        Some((test.notification.receiver, results.collect()))
    }

    /// Opens the deliveries of a test.
    pub(crate) fn begin(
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
        self.limited_until.retain(|_, until| now.instant < *until);
        if request.is_rate_limited {
            if let Some(until) = self.limited_until.get(&receiver.name) {
                return Err(ReceiverTestError::TooSoon(until.since(now.instant)));
            }
            self.limited_until.insert(receiver.name.clone(), now.instant + LIMITED_TEST_INTERVAL);
        }
        let alert = alert(now, request);
        let group_labels =
            Labels::from_pairs(alert.alert.labels.get("alertname").map(|name| ("alertname", name)));
        let notification = Notification {
            receiver: receiver.name.clone(),
            // Unique, so that services do not deduplicate one test against another.
            group_key: format!("test/{}:{group_labels}", now.wall.as_nanos()).into(),
            aggregation: None,
            group_labels,
            route_labels: Labels::empty(),
            alerts: [alert].into(),
            external_url: self.external_url.clone(),
            tick: now.wall,
            flush: 1,
        };
        let integrations = receiver.integrations.clone();
        let outcomes = integrations.iter().map(|_| Outcomes::default()).collect();
        let count = integrations.len();
        let running = RunningTest { notification, integrations, outcomes, unfinished: 0 };
        self.running.insert(call, running);
        for index in 0..count {
            self.open_test(now, TestDelivery { call, index, is_resolved: false }, deliveries);
        }
        Ok(())
    }

    fn open_test(&mut self, now: Now, delivery: TestDelivery, deliveries: &mut Deliveries) {
        let TestDelivery { call, index, is_resolved } = delivery;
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
        let plan =
            side_plan(now, Role::ReceiverTest, notification, integration, RECEIVER_TEST_TIMEOUT);
        test.unfinished += 1;
        let id = deliveries.open(now.instant, plan);
        self.deliveries.insert(id, delivery);
    }

    /// Decides to send a test notification; it is never deduplicated.
    pub(crate) fn decide(now: Now, id: DeliveryId, deliveries: &mut Deliveries) {
        let basis = Basis { wall: now.wall, entry: None };
        let decision = nflog::Decision::Notify(nflog::Reason::Unknown);
        deliveries.decided(now.instant, id, basis, decision, BTreeMap::new());
    }

    /// Handles the end of a test delivery, which the resolved notification may follow. Returns the
    /// call of its test.
    pub(crate) fn on_finished(
        &mut self,
        now: Now,
        finished: &Finished,
        is_stopping: bool,
        deliveries: &mut Deliveries,
    ) -> Option<CallId> {
        let FinishedDelivery { delivery, sends_resolved } = self.record_outcome(finished)?;
        if sends_resolved && !is_stopping {
            self.open_test(now, TestDelivery { is_resolved: true, ..delivery }, deliveries);
        }
        Some(delivery.call)
    }
}

impl AwaitedPoll {
    /// Stores the result of a poll: its own `error`, or else that of a failed receipt.
    fn record(&mut self, status: &Status, error: Option<&str>) {
        self.has_rung |= *status == Status::Ringing;
        let receipt_error = if let Status::Failed(error) = status { Some(&**error) } else { None };
        self.error = error.or(receipt_error).map(String::from);
    }

    /// Returns when the test stops waiting for this poll.
    fn deadline(&self) -> Instant {
        self.since + if self.has_rung { RINGING_WAIT } else { POLL_WAIT }
    }
}

impl RunningTest {
    /// Returns the slot for a delivery's outcome.
    fn outcome_mut(&mut self, delivery: TestDelivery) -> &mut Option<TestNotificationResult> {
        let outcomes = &mut self.outcomes[delivery.index];
        if delivery.is_resolved { &mut outcomes.resolved } else { &mut outcomes.firing }
    }
}

/// Creates the alert of a receiver test. Its labels and annotations identify it as a test.
fn alert(now: Now, request: &ReceiverTest) -> NotificationAlert {
    let mut labels: BTreeMap<&str, &str> = [("alertname", "CampanaTest"), ("test", "true")].into();
    labels.extend(request.labels.iter());
    let labels = Labels::from_pairs(labels);
    let fingerprint = labels.fingerprint();
    let hash = labels.nflog_hash();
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

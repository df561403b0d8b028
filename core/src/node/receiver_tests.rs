//! Receiver tests: synthetic notifications that take the same delivery path as real ones. They do
//! not affect groups, the notification log or peers.

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use super::{Node, Output, notifier::NO_FLUSH, observers};
use crate::{
    alert::Alert,
    api::{Drill, Drilled, NoDrill, Reply, Tried},
    delivery::{Basis, End, Errand, Finished, Hashes, Plan},
    id::{CallId, DeliveryId},
    label::Labels,
    limits::{DRILL_TIME, DRILLS_MAX},
    nflog,
    notify::{Integration, Notification, Told},
    time::{Now, Stamp, Timestamp},
};

/// The running receiver tests, by the call that waits for each.
#[derive(Debug, Default)]
pub(super) struct ReceiverTests {
    running: BTreeMap<CallId, RunningTest>,
    deliveries: BTreeMap<DeliveryId, TestDelivery>,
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
    outcomes: Vec<[Option<Tried>; 2]>,
    /// The number of unfinished deliveries.
    left: usize,
}

impl ReceiverTests {
    /// Returns whether a delivery belongs to a receiver test.
    pub(super) fn has(&self, id: DeliveryId) -> bool {
        self.deliveries.contains_key(&id)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.deliveries.is_empty()
    }

    /// Stores the service's response to a test notification.
    pub(super) fn record_response(&mut self, id: DeliveryId, answer: Option<String>) {
        let Some(delivery) = self.deliveries.get(&id) else { return };
        let Some(test) = self.running.get_mut(&delivery.call) else { return };
        test.outcome_mut(*delivery).get_or_insert_default().answer = answer;
    }

    /// Records the outcome of a test delivery. Returns its call and, if the firing notification was
    /// delivered to an integration with `send_resolved`, the index of that integration.
    fn end(&mut self, finished: &Finished) -> Option<(CallId, Option<usize>)> {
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
        outcome.error = error;
        Some((delivery.call, sends_resolved.then_some(delivery.index)))
    }

    /// Removes a finished test and returns its results.
    fn take(&mut self, call: CallId) -> Option<Vec<Drilled>> {
        if self.running.get(&call).is_none_or(|test| test.left > 0) {
            return None;
        }
        let test = self.running.remove(&call)?;
        let results =
            test.integrations.iter().zip(test.outcomes).map(|(it, [firing, resolved])| Drilled {
                integration: observers::name(it),
                firing: firing.unwrap_or_default(),
                resolved,
            });
        Some(results.collect())
    }
}

impl RunningTest {
    /// Returns the slot for a delivery's outcome.
    fn outcome_mut(&mut self, delivery: TestDelivery) -> &mut Option<Tried> {
        &mut self.outcomes[delivery.index][usize::from(delivery.is_resolved)]
    }
}

impl Node {
    pub(super) fn begin_receiver_test(&mut self, now: Now, call: CallId, request: &Drill) {
        let config = self.config.clone();
        let refuse = |reason| Output::Reply(call, Reply::Drilled(Err(reason)));
        let Some(receiver) = config.receiver(&request.receiver) else {
            let known = config.receivers.iter().map(|receiver| receiver.name.clone()).collect();
            return self.outputs.push_back(refuse(NoDrill::Unknown(known)));
        };
        if self.receiver_tests.running.len() >= DRILLS_MAX {
            return self.outputs.push_back(refuse(NoDrill::Busy));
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
        self.receiver_tests.running.insert(call, running);
        for index in 0..count {
            self.open_test(now, call, index, false);
        }
        self.pump(now);
        self.reply_to_test(call);
    }

    fn open_test(&mut self, now: Now, call: CallId, index: usize, is_resolved: bool) {
        let Some(test) = self.receiver_tests.running.get_mut(&call) else { return };
        let integration = test.integrations[index].clone();
        let mut notification = test.notification.clone();
        if is_resolved {
            let mut alert = notification.alerts[0].clone();
            alert.resolved = true;
            alert.alert.ends_at = Stamp::utc(now.wall);
            notification.alerts = [alert].into();
            notification.flush = 2;
        }
        let log_key = integration.log_key(&notification.group_key, &notification.receiver);
        let plan = Plan {
            flight: NO_FLUSH,
            notification: Arc::new(notification),
            integration,
            as_of: now.wall,
            since: now.instant,
            due: now.instant,
            patience: now.instant,
            deadline: now.instant + DRILL_TIME,
            errand: Errand::Test,
            repeat_interval: DRILL_TIME,
            basis: Basis { wall: now.wall, entry: None },
            log_key,
            hashes: Hashes::default(),
        };
        test.left += 1;
        let id = self.notifier.deliveries_mut().open(now.instant, plan);
        self.receiver_tests.deliveries.insert(id, TestDelivery { call, index, is_resolved });
    }

    /// Decides to send a test notification; it is never deduplicated.
    pub(super) fn decide_receiver_test(&mut self, now: Now, id: DeliveryId) {
        let basis = Basis { wall: now.wall, entry: None };
        let decision = nflog::Decision::Notify(nflog::Reason::Unknown);
        self.notifier.deliveries_mut().decided(now.instant, id, basis, decision, BTreeMap::new());
    }

    pub(super) fn end_test(&mut self, now: Now, finished: &Finished) {
        let Some((call, sends_resolved)) = self.receiver_tests.end(finished) else { return };
        if let Some(index) = sends_resolved
            && !self.shutdown.has_begun()
        {
            self.open_test(now, call, index, true);
        }
        self.reply_to_test(call);
    }

    fn reply_to_test(&mut self, call: CallId) {
        if let Some(results) = self.receiver_tests.take(call) {
            self.outputs.push_back(Output::Reply(call, Reply::Drilled(Ok(results))));
        }
    }
}

/// Creates the alert of a receiver test. Its labels and annotations identify it as a test.
fn alert(now: Now, request: &Drill) -> Told {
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
    Told::new(alert, fingerprint, hash, now.wall)
}

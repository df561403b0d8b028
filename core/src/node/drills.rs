//! Test notifications: made up, and told on the road of real ones. Groups, the notification log and
//! peers know nothing of them.

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use super::{Node, Output, notifier::NO_FLIGHT, watch};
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

/// The tests under way, and who waits for them.
#[derive(Debug, Default)]
pub(super) struct Drills {
    under_way: BTreeMap<CallId, UnderWay>,
    deliveries: BTreeMap<DeliveryId, Part>,
}

/// What a delivery is of a test.
#[derive(Clone, Copy, Debug)]
struct Part {
    call: CallId,
    /// Which of the receiver's integrations.
    index: usize,
    /// Whether it tells the end of the alert.
    is_over: bool,
}

#[derive(Debug)]
struct UnderWay {
    /// As it fires.
    notification: Notification,
    integrations: Vec<Arc<Integration>>,
    /// How the alert was told, and its end, by integration.
    tried: Vec<[Option<Tried>; 2]>,
    /// How many deliveries are still to end.
    left: usize,
}

impl Drills {
    /// Tells whether a delivery is a test.
    pub(super) fn has(&self, id: DeliveryId) -> bool {
        self.deliveries.contains_key(&id)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.deliveries.is_empty()
    }

    /// Keeps what the service answered to a test.
    pub(super) fn hear(&mut self, id: DeliveryId, answer: Option<String>) {
        let Some(part) = self.deliveries.get(&id) else { return };
        let Some(drill) = self.under_way.get_mut(&part.call) else { return };
        drill.tried(*part).get_or_insert_default().answer = answer;
    }

    /// Notes how a test ended. Returns what is still to be told: the end of the alert, to an
    /// integration that has heard of the alert and wants to hear of its end.
    fn end(&mut self, finished: &Finished) -> Option<(CallId, Option<usize>)> {
        let part = self.deliveries.remove(&finished.id)?;
        let drill = self.under_way.get_mut(&part.call)?;
        drill.left -= 1;
        let error = match &finished.end {
            End::Delivered(_) => None,
            End::Failed { error, .. } => Some(error.clone()),
            End::Skipped(reason) => Some(reason.to_string()),
        };
        let has_heard = !part.is_over && error.is_none();
        let wants_end = has_heard && drill.integrations[part.index].send_resolved;
        let tried = drill.tried(part).get_or_insert_default();
        tried.took = finished.took;
        tried.attempts = finished.attempts.max(1);
        tried.error = error;
        Some((part.call, wants_end.then_some(part.index)))
    }

    /// Returns the result of a test that is over.
    fn take(&mut self, call: CallId) -> Option<Vec<Drilled>> {
        if self.under_way.get(&call).is_none_or(|drill| drill.left > 0) {
            return None;
        }
        let drill = self.under_way.remove(&call)?;
        let results = drill.integrations.iter().zip(drill.tried).map(|(it, [firing, resolved])| {
            Drilled { integration: watch::name(it), firing: firing.unwrap_or_default(), resolved }
        });
        Some(results.collect())
    }
}

impl UnderWay {
    /// Returns the place for how a part went.
    fn tried(&mut self, part: Part) -> &mut Option<Tried> {
        &mut self.tried[part.index][usize::from(part.is_over)]
    }
}

impl Node {
    pub(super) fn begin_drill(&mut self, now: Now, call: CallId, drill: &Drill) {
        let config = self.config.clone();
        let refuse = |why| Output::Reply(call, Reply::Drilled(Err(why)));
        let Some(receiver) = config.receiver(&drill.receiver) else {
            let known = config.receivers.iter().map(|receiver| receiver.name.clone()).collect();
            return self.outputs.push_back(refuse(NoDrill::Unknown(known)));
        };
        if self.drills.under_way.len() >= DRILLS_MAX {
            return self.outputs.push_back(refuse(NoDrill::Busy));
        }
        let alert = alert(now, drill);
        let group_labels =
            Labels::from_pairs(alert.alert.labels.get("alertname").map(|name| ("alertname", name)));
        let notification = Notification {
            receiver: receiver.name.clone(),
            // No other test has it, so that services take none for another.
            group_key: format!("test/{}:{group_labels}", now.wall.as_nanos()).into(),
            group_labels,
            route_labels: Labels::empty(),
            alerts: [alert].into(),
            external_url: self.external_url.clone(),
            tick: now.wall,
            flush: 1,
        };
        let integrations = receiver.integrations.clone();
        let tried = integrations.iter().map(|_| [None, None]).collect();
        let count = integrations.len();
        let under_way = UnderWay { notification, integrations, tried, left: 0 };
        self.drills.under_way.insert(call, under_way);
        for index in 0..count {
            self.open_test(now, call, index, false);
        }
        self.pump(now);
        self.answer_drill(call);
    }

    fn open_test(&mut self, now: Now, call: CallId, index: usize, is_over: bool) {
        let Some(drill) = self.drills.under_way.get_mut(&call) else { return };
        let integration = drill.integrations[index].clone();
        let mut notification = drill.notification.clone();
        if is_over {
            let mut alert = notification.alerts[0].clone();
            alert.resolved = true;
            alert.alert.ends_at = Stamp::utc(now.wall);
            notification.alerts = [alert].into();
            notification.flush = 2;
        }
        let log_key = integration.log_key(&notification.group_key, &notification.receiver);
        let plan = Plan {
            flight: NO_FLIGHT,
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
        drill.left += 1;
        let id = self.notifier.deliveries_mut().open(now.instant, plan);
        self.drills.deliveries.insert(id, Part { call, index, is_over });
    }

    /// Decides about a test: it is always wanted.
    pub(super) fn decide_drill(&mut self, now: Now, id: DeliveryId) {
        let basis = Basis { wall: now.wall, entry: None };
        let decision = nflog::Decision::Notify(nflog::Reason::Unknown);
        self.notifier.deliveries_mut().decided(now.instant, id, basis, decision, BTreeMap::new());
    }

    pub(super) fn end_test(&mut self, now: Now, finished: &Finished) {
        let Some((call, wants_end)) = self.drills.end(finished) else { return };
        if let Some(index) = wants_end
            && !self.ending.has_begun()
        {
            self.open_test(now, call, index, true);
        }
        self.answer_drill(call);
    }

    fn answer_drill(&mut self, call: CallId) {
        if let Some(results) = self.drills.take(call) {
            self.outputs.push_back(Output::Reply(call, Reply::Drilled(Ok(results))));
        }
    }
}

/// Makes the alert of a test, which says for itself that it is one.
fn alert(now: Now, drill: &Drill) -> Told {
    let mut labels: BTreeMap<&str, &str> = [("alertname", "CampanaTest"), ("test", "true")].into();
    labels.extend(drill.labels.iter());
    let labels = Labels::from_pairs(labels);
    let (fingerprint, hash) = (labels.fingerprint(), labels.nflog_hash());
    let receiver = &drill.receiver;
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

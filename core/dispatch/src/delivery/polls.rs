//! Polls: deliveries that make one attempt, take no slot and are not reported as notifications.

use alloc::{boxed::Box, collections::BTreeMap};

use campana_base::{id::DeliveryId, time::Instant};
use campana_client::Outcome;
use campana_integrations::{Attempt, follow::Poll, service::DEFERRED};
use campana_model::nflog::{Reason, Value};

use super::{
    Deliveries, Ids, Plan, Progress, Role,
    effect::{Polled, SentMessage},
    places::Places,
    state::{Decided, Delivery},
};

impl Deliveries {
    /// Returns whether a poll of Pushover can start without being one request too many.
    pub(crate) fn has_spare_place(&self) -> bool {
        self.places.has_spare()
    }

    /// Starts a poll, which ends with [`Progress::Polled`].
    pub(crate) fn open_poll(&mut self, ids: &mut Ids, plan: Plan, poll: Poll) -> DeliveryId {
        debug_assert_eq!(plan.role, Role::Poll, "the role says who takes the result");
        let (id, now) = (DeliveryId(self.next_id.next()), plan.due);
        if Places::apply_to(&plan) {
            self.places.occupy(now, id);
        }
        let mut delivery = Box::new(Delivery::new(now, plan));
        delivery.decision = Some(Decided { reason: Reason::Unknown, stored: BTreeMap::new() });
        (delivery.generation, delivery.poll) = (self.generation, Some(Box::new(poll)));
        self.table.insert(id, delivery);
        self.start_attempt(now, ids, id);
        id
    }

    /// Takes the findings of a poll's step, or reports the messages that an attempt has sent.
    #[cold]
    pub(super) fn follow(&mut self, id: DeliveryId, attempt: &mut Attempt) {
        let Some(delivery) = self.table.get_mut(&id) else { return };
        if let Some(poll) = attempt.poll() {
            delivery.poll = Some(Box::new(poll.clone()));
            return;
        }
        let (references, stored) = (attempt.take_references(), &delivery.job().stored);
        let (edits, references) = references.into_iter().partition(|sent| {
            stored.values().any(|it| matches!(it, Value::Str(id) if *id == sent.id))
        });
        let sent = SentMessage {
            plan: delivery.plan.clone(),
            code: attempt.news().reply_code.as_ref().and_then(|it| it.parse().ok()),
            edits,
            is_follow_up: stored.contains_key(DEFERRED),
            references,
        };
        self.effects.push_back(Progress::Sent(id, Box::new(sent)));
    }

    #[cold]
    pub(super) fn end_poll(&mut self, now: Instant, id: DeliveryId, outcome: Outcome) {
        let poll = self.withdraw(now, id).and_then(|it| it.poll);
        poll.into_iter().for_each(|it| self.report_poll(id, *it, outcome.clone()));
    }

    #[cold]
    pub(super) fn report_poll(&mut self, id: DeliveryId, poll: Poll, outcome: Outcome) {
        let polled = Polled { findings: poll.findings, outcome };
        self.effects.push_back(Progress::Polled(id, Box::new(polled)));
    }
}

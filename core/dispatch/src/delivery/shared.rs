//! Deliveries whose notification is sent as part of another delivery's attempt.

use alloc::{collections::BTreeMap, string::String};

use campana_base::{id::DeliveryId, time::Instant};
use campana_integrations::News;
use campana_model::nflog;

use super::{Basis, Deliveries, End, state::State};

impl Deliveries {
    /// Responds to a request for a decision: another delivery sends this notification.
    pub(crate) fn attach(&mut self, id: DeliveryId, basis: Basis) {
        self.leave_queue(id);
        self.timers.clear(id);
        if let Some(delivery) = self.table.get_mut(&id) {
            (delivery.state, delivery.plan.basis) = (State::Attached, basis);
        }
    }

    /// Lets a delivery that was attached to `sender` decide again. Poll afterwards.
    pub(crate) fn detach(&mut self, id: DeliveryId, sender: DeliveryId) {
        let is_unconfirmed = self.table.get(&sender).is_some_and(|it| it.is_unconfirmed);
        if let Some(delivery) = self.table.get_mut(&id) {
            delivery.state = State::Waiting;
            delivery.is_unconfirmed |= is_unconfirmed;
            self.decide_now(id);
        }
    }

    /// Ends a delivery that has no attempt in progress with a result. Poll afterwards.
    pub(crate) fn conclude(
        &mut self,
        now: Instant,
        id: DeliveryId,
        end: End,
        store: Option<BTreeMap<String, nflog::Value>>,
        is_unconfirmed: bool,
    ) {
        if let Some(delivery) = self.table.get_mut(&id) {
            (delivery.state, delivery.store) = (State::Waiting, store);
            delivery.is_unconfirmed |= is_unconfirmed;
            self.finish(now, id, end);
        }
    }

    /// Returns the changes that an attached delivery reports.
    pub(crate) fn news(&self, id: DeliveryId) -> Option<&News> {
        self.table.get(&id)?.news.as_deref()
    }
}

//! The two requests at a time that Pushover allows one address, shared by all its integrations.
//!
//! An attempt or a poll needs a place. Integrations take turns, so that a storm at one of them
//! delays another by a few requests only.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::{ops::Bound, time::Duration};

use campana_base::{id::DeliveryId, time::Instant};
use campana_integrations::Kind;
use campana_labels::Severity;

use super::{
    Plan,
    queue::{IntegrationKey, integration_key},
};

/// The number of places. Further attempts are queued.
const PLACES_MAX: usize = 2;

/// How long an attempt keeps its place. One that hangs continues without it.
const HOLD_MAX: Duration = Duration::from_secs(10);

/// The order among the attempts of one integration. The lowest value goes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    severity: Severity,
    is_retry: bool,
    since: Instant,
    id: DeliveryId,
}

/// The places, and the deliveries that wait for one.
#[derive(Debug, Default)]
pub(super) struct Places {
    /// The deliveries that have a place, and when they lose it.
    holders: BTreeMap<DeliveryId, Instant>,
    /// No queue is empty.
    queues: BTreeMap<IntegrationKey, BTreeSet<Position>>,
    positions: BTreeMap<DeliveryId, (IntegrationKey, Position)>,
    last_served: Option<IntegrationKey>,
}

impl Places {
    /// Returns whether the attempts of a plan need a place.
    pub(super) fn apply_to(plan: &Plan) -> bool {
        matches!(plan.integration.kind, Kind::Pushover(_))
    }

    /// Returns whether a place is free, and no delivery waits for it.
    pub(super) fn has_spare(&self) -> bool {
        self.holders.len() < PLACES_MAX && self.queues.is_empty()
    }

    /// Gives a delivery a place without queueing it.
    pub(super) fn occupy(&mut self, now: Instant, id: DeliveryId) {
        self.holders.insert(id, now + HOLD_MAX);
    }

    /// Queues a delivery for a place, which [`assign`](Self::assign) grants.
    pub(super) fn enqueue(&mut self, id: DeliveryId, plan: &Plan, is_retry: bool, since: Instant) {
        let position = Position { severity: plan.severity(), is_retry, since, id };
        let integration = integration_key(plan);
        self.queues.entry(integration.clone()).or_default().insert(position);
        self.positions.insert(id, (integration, position));
    }

    /// Gives the free places to the next integrations in turn, and returns their deliveries.
    pub(super) fn assign(&mut self, now: Instant) -> Vec<DeliveryId> {
        let mut assigned = Vec::new();
        while !self.queues.is_empty() && self.holders.len() < PLACES_MAX {
            let after = self.last_served.take().map_or(Bound::Unbounded, Bound::Excluded);
            let mut in_turn = self.queues.range((after, Bound::Unbounded)).chain(&self.queues);
            let (integration, queue) = in_turn.next().expect("there is a queue");
            let id = queue.first().expect("no queue is empty").id;
            self.last_served = Some(integration.clone());
            self.leave(id);
            self.occupy(now, id);
            assigned.push(id);
        }
        assigned
    }

    /// Releases a delivery's place, or its position in the queue.
    pub(super) fn leave(&mut self, id: DeliveryId) {
        self.holders.remove(&id);
        let Some((integration, position)) = self.positions.remove(&id) else { return };
        let queue = self.queues.get_mut(&integration).expect("each position is in a queue");
        queue.remove(&position);
        if queue.is_empty() {
            self.queues.remove(&integration);
        }
    }

    /// Returns when the next place is lost.
    #[inline]
    pub(super) fn next_at(&self) -> Option<Instant> {
        if self.holders.is_empty() { None } else { self.holders.values().copied().min() }
    }

    /// Frees the places of the attempts that hang.
    pub(super) fn on_timeout(&mut self, now: Instant) {
        self.holders.retain(|_, until| now < *until);
    }
}

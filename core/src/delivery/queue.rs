//! Concurrency slots per integration, and the queue for them.
//!
//! An integration that hangs holds only its own slots, and retries have slots of their own, so that
//! they never delay a first attempt. The more requests are in flight overall, the fewer slots one
//! pool gets, but each always has one.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use super::Plan;
use crate::{id::DeliveryId, time::Instant};

/// Maximum concurrent deliveries per integration; further ones are queued. Enough to hide a
/// receiver's latency, few enough that a hanging receiver cannot take every connection.
pub const INTEGRATION_SENDS_MAX: usize = 64;

/// Maximum concurrent deliveries of all integrations, in addition to the one that each is always
/// allowed. An integration may hold at most as many slots as are still free, so that several
/// hanging ones leave room for the others. Each delivery costs a connection, and a thread in
/// `campana-std`.
pub(crate) const SENDS_MAX: usize = 256;

/// Identifies an integration: its receiver, its kind, and its index among those of its kind.
pub(super) type IntegrationKey = (Arc<str>, &'static str, u32);

/// Identifies a pool of slots: an integration, and whether the pool is for retries.
type Pool = (IntegrationKey, bool);

/// Returns the integration that a delivery is for.
pub(super) fn integration_key(plan: &Plan) -> IntegrationKey {
    let integration = &plan.integration;
    (plan.notification.receiver.clone(), integration.name, integration.index)
}

/// The slots and queues of all integrations.
#[derive(Clone, Debug, Default)]
pub(super) struct Queues {
    /// The pools with waiting deliveries. They are visited together, so that needs no lookup.
    backlogged: BTreeMap<Pool, Queue>,
    /// The other pools that have an occupied slot.
    busy: BTreeMap<Pool, Queue>,
    /// The number of occupied slots in all pools.
    in_flight: usize,
    /// Whether a delivery was queued or a slot freed since the slots were last assigned.
    has_changed: bool,
}

#[derive(Clone, Debug, Default)]
struct Queue {
    active: BTreeSet<DeliveryId>,
    /// Ordered by the start of the wait, so a notification that was pending earlier comes first.
    waiting: BTreeSet<(Instant, DeliveryId)>,
}

impl Queue {
    fn has_room(&self, in_flight: usize) -> bool {
        let share = SENDS_MAX.saturating_sub(in_flight).min(INTEGRATION_SENDS_MAX);
        self.active.is_empty() || self.active.len() < share
    }
}

impl Queues {
    /// Queues a delivery for a slot, which [`assign_slots`](Self::assign_slots) grants.
    pub(super) fn enqueue(&mut self, pool: Pool, since: Instant, id: DeliveryId) {
        let queue = (self.backlogged.entry(pool))
            .or_insert_with_key(|pool| self.busy.remove(pool).unwrap_or_default());
        queue.waiting.insert((since, id));
        self.has_changed = true;
    }

    /// Gives the free slots to the deliveries that have waited longest, and returns them.
    pub(super) fn assign_slots(&mut self) -> Vec<DeliveryId> {
        let mut assigned = Vec::new();
        // Every poll asks, and in a storm hundreds of pools wait.
        if !core::mem::take(&mut self.has_changed) {
            return assigned;
        }
        let in_flight = &mut self.in_flight;
        self.busy.extend(self.backlogged.extract_if(.., |_, queue| {
            while queue.has_room(*in_flight)
                && let Some((_, id)) = queue.waiting.pop_first()
            {
                queue.active.insert(id);
                *in_flight += 1;
                assigned.push(id);
            }
            queue.waiting.is_empty()
        }));
        assigned
    }

    /// Releases a delivery's slot, or its position in the queue.
    pub(super) fn leave(&mut self, pool: &Pool, since: Instant, id: DeliveryId) {
        let Some(queue) = self.backlogged.get_mut(pool).or(self.busy.get_mut(pool)) else { return };
        if queue.active.remove(&id) {
            self.in_flight -= 1;
            self.has_changed = true;
        } else {
            queue.waiting.remove(&(since, id));
        }
        if queue.waiting.is_empty() {
            let is_idle = queue.active.is_empty();
            self.busy.extend(self.backlogged.remove_entry(pool));
            if is_idle {
                self.busy.remove(pool);
            }
        }
    }
}

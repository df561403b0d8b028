//! Concurrency slots per integration, and the queue for them.
//!
//! An integration that hangs holds only its own slots, and retries have slots of their own, so that
//! they never delay a first attempt. The more requests are in flight overall, the fewer slots one
//! pool gets, but each has one, as long as the limit on open files allows. Beyond that, each host
//! has one slot in a reserve, so that the integrations at a host that hangs cannot block the rest.

use alloc::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    sync::Arc,
    vec::Vec,
};

use campana_base::{id::DeliveryId, time::Instant};

use super::Plan;

/// Maximum concurrent deliveries per integration; further ones are queued. Enough to hide a
/// receiver's latency, few enough that a hanging receiver cannot take every connection.
pub const INTEGRATION_SENDS_MAX: usize = 64;

/// Maximum concurrent deliveries of all integrations, in addition to the one that each is always
/// allowed. An integration may hold at most as many slots as are still free, so that several
/// hanging ones leave room for the others. Each delivery costs a connection, and a thread in
/// `campana-std`.
pub(crate) const SENDS_MAX: usize = 256;

/// The limit on open files, divided by this, is the maximum of ordinary slots, and again that of
/// the reserve. The rest is for clients, idle connections, files, and hosts with several addresses.
const FILES_PER_SLOT: usize = 3;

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
    slots: Slots,
    /// Whether a delivery was queued or a slot freed since the slots were last assigned.
    has_changed: bool,
}

/// The occupied slots of all pools.
#[derive(Clone, Debug)]
struct Slots {
    /// Their number, without those of the reserve.
    in_flight: usize,
    /// The maximum of `in_flight`, and of the slots in the reserve.
    max: usize,
    /// The delivery that has each host's slot in the reserve.
    reserve: BTreeMap<u64, DeliveryId>,
}

#[derive(Clone, Debug, Default)]
struct Queue {
    active: BTreeSet<DeliveryId>,
    /// Ordered by the start of the wait, so a notification that was pending earlier comes first.
    waiting: BTreeSet<(Instant, DeliveryId)>,
    /// A waiting delivery and its host, once that has been needed.
    host: Option<(DeliveryId, u64)>,
}

impl Default for Slots {
    fn default() -> Self {
        Self { in_flight: 0, max: usize::MAX, reserve: BTreeMap::new() }
    }
}

impl Slots {
    /// Gives a pool as many ordinary slots as it may have.
    fn fill(&mut self, queue: &mut Queue, assigned: &mut Vec<DeliveryId>) {
        while self.in_flight < self.max
            && queue.has_room(self.in_flight)
            && let Some(id) = queue.activate_first()
        {
            self.in_flight += 1;
            assigned.push(id);
        }
    }

    /// Gives a pool that has no slot the one of its host in the reserve, if that is free.
    #[cold]
    fn take_reserve(
        &mut self,
        queue: &mut Queue,
        host_of: &dyn Fn(DeliveryId) -> u64,
    ) -> Option<DeliveryId> {
        let &(_, id) = queue.waiting.first().filter(|_| self.reserve.len() < self.max)?;
        let known = queue.host.filter(|(known, _)| *known == id);
        let &mut (_, host) = queue.host.insert(known.unwrap_or_else(|| (id, host_of(id))));
        let Entry::Vacant(slot) = self.reserve.entry(host) else { return None };
        slot.insert(id);
        queue.activate_first()
    }

    fn release(&mut self, id: DeliveryId) {
        let is_reserve = !self.reserve.is_empty()
            && self.reserve.extract_if(.., |_, holder| *holder == id).next().is_some();
        self.in_flight -= usize::from(!is_reserve);
    }
}

impl Queue {
    fn has_room(&self, in_flight: usize) -> bool {
        let share = SENDS_MAX.saturating_sub(in_flight).min(INTEGRATION_SENDS_MAX);
        self.active.is_empty() || self.active.len() < share
    }

    fn activate_first(&mut self) -> Option<DeliveryId> {
        let (_, id) = self.waiting.pop_first()?;
        self.active.insert(id);
        Some(id)
    }
}

impl Queues {
    /// Sets the process's limit on open files.
    pub(super) fn set_file_limit(&mut self, files_max: usize) {
        self.slots.max = (files_max / FILES_PER_SLOT).max(1);
    }

    /// Queues a delivery for a slot, which [`assign_slots`](Self::assign_slots) grants.
    pub(super) fn enqueue(&mut self, pool: Pool, since: Instant, id: DeliveryId) {
        let queue = (self.backlogged.entry(pool))
            .or_insert_with_key(|pool| self.busy.remove(pool).unwrap_or_default());
        queue.waiting.insert((since, id));
        self.has_changed = true;
    }

    /// Gives the free slots to the deliveries that have waited longest, and returns them.
    /// `host_of` identifies the host of a waiting delivery.
    pub(super) fn assign_slots(&mut self, host_of: &dyn Fn(DeliveryId) -> u64) -> Vec<DeliveryId> {
        let mut assigned = Vec::new();
        // Every poll asks, and in a storm hundreds of pools wait.
        if !core::mem::take(&mut self.has_changed) {
            return assigned;
        }
        let slots = &mut self.slots;
        // If the free slots may not suffice for all pools, their names must not decide.
        if (1..self.backlogged.len()).contains(&(slots.max - slots.in_flight)) {
            let mut by_age = Vec::from_iter(self.backlogged.values_mut());
            by_age.sort_by_cached_key(|queue| queue.waiting.first().copied());
            by_age.into_iter().for_each(|queue| slots.fill(queue, &mut assigned));
        }
        self.busy.extend(self.backlogged.extract_if(.., |_, queue| {
            slots.fill(queue, &mut assigned);
            if queue.active.is_empty() {
                assigned.extend(slots.take_reserve(queue, host_of));
            }
            queue.waiting.is_empty()
        }));
        assigned
    }

    /// Releases a delivery's slot, or its position in the queue.
    pub(super) fn leave(&mut self, pool: &Pool, since: Instant, id: DeliveryId) {
        let Some(queue) = self.backlogged.get_mut(pool).or(self.busy.get_mut(pool)) else { return };
        if queue.active.remove(&id) {
            self.slots.release(id);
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

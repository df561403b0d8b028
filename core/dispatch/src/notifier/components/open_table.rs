//! The notifications of groups and digests that are open or have failed: at most one per key.

use alloc::collections::BTreeMap;
use core::ops::{Index, IndexMut};

use campana_base::{id::DeliveryId, map::Map};
use campana_model::nflog::Key;

use crate::notifier::facts::open::Open;

/// The states of notifications. An open one is found by its key, or indexed by its delivery.
#[derive(Debug, Default)]
pub(crate) struct OpenTable {
    ids: Map<Key, DeliveryId>,
    states: Map<DeliveryId, Open>,
    /// The keys whose last delivery failed, until the next flush continues with them.
    failed: BTreeMap<Key, Open>,
}

impl OpenTable {
    /// Returns whether no notification is open or has failed.
    pub(crate) fn is_empty(&self) -> bool {
        self.ids.is_empty() && self.failed.is_empty()
    }

    /// Returns the delivery that is open under a key.
    #[inline]
    pub(crate) fn delivery(&self, key: &Key) -> Option<DeliveryId> {
        self.ids.get(key).copied()
    }

    pub(crate) fn is_open(&self, key: &Key) -> bool {
        self.ids.contains(key)
    }

    pub(crate) fn get(&self, key: &Key) -> Option<&Open> {
        Some(&self[self.delivery(key)?])
    }

    #[inline]
    pub(crate) fn insert(&mut self, key: Key, id: DeliveryId, open: Open) {
        let replaced = self.ids.insert(key, id);
        assert!(replaced.is_none(), "two deliveries under one key would notify twice");
        self.states.insert(id, open);
    }

    /// Removes the notification of a delivery that has ended.
    #[inline]
    pub(crate) fn remove(&mut self, key: &Key) -> Open {
        let id = self.ids.remove(key).expect("a key stays open until its delivery has ended");
        self.states.remove(&id).expect("every open key has a state")
    }

    /// Moves an open notification to another key or delivery, after a reload.
    pub(crate) fn transfer(&mut self, from: &Key, to: Key, id: DeliveryId) {
        let open = self.remove(from);
        self.insert(to, id, open);
    }

    /// Keeps the state of a delivery that has failed, for the next flush.
    pub(crate) fn insert_failed(&mut self, key: Key, open: Open) {
        self.failed.insert(key, open);
    }

    pub(crate) fn failed(&self, key: &Key) -> Option<&Open> {
        self.failed.get(key)
    }

    #[inline]
    pub(crate) fn take_failed(&mut self, key: &Key) -> Option<Open> {
        self.failed.remove(key)
    }

    pub(crate) fn failed_keys(&self) -> impl Iterator<Item = &Key> {
        self.failed.keys()
    }

    pub(crate) fn retain_failed(&mut self, stays: impl Fn(&Key) -> bool) {
        self.failed.retain(|key, _| stays(key));
    }
}

impl Index<DeliveryId> for OpenTable {
    type Output = Open;

    #[inline]
    fn index(&self, id: DeliveryId) -> &Open {
        self.states.get(&id).expect("the delivery of a group or a digest has a state")
    }
}

impl IndexMut<DeliveryId> for OpenTable {
    #[inline]
    fn index_mut(&mut self, id: DeliveryId) -> &mut Open {
        self.states.get_mut(&id).expect("the delivery of a group or a digest has a state")
    }
}

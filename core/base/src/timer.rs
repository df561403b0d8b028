//! Timers, which can be moved or dropped in logarithmic time.
//!
//! Timers are stored in a B-tree, where most are inserted at one end and removed at the other. A
//! heap would move an entry on every level for each timer that fires, and each move is a cache
//! miss.

use alloc::collections::BTreeSet;

use crate::{map::Map, time::Instant};

/// Timers keyed by `K`, at most one per key. Timers with equal instants fire in key order.
#[derive(Clone, Debug)]
pub struct Timers<K> {
    order: BTreeSet<(Instant, K)>,
    by_key: Map<K, Instant>,
}

impl<K> Default for Timers<K> {
    fn default() -> Self {
        Self { order: BTreeSet::new(), by_key: Map::default() }
    }
}

impl<K: Copy + Ord + core::hash::Hash> Timers<K> {
    /// Creates an empty set of timers.
    pub fn new() -> Self {
        Self::default()
    }

    /// Reserves capacity for `count` timers. Does nothing if one is armed.
    pub fn reserve(&mut self, count: usize) {
        self.by_key.reserve(count);
    }

    /// Arms the key's timer, or moves it when it is armed already.
    pub fn set(&mut self, key: K, at: Instant) {
        if let Some(before) = self.by_key.insert(key, at) {
            if before == at {
                return;
            }
            self.order.remove(&(before, key));
        }
        self.order.insert((at, key));
    }

    /// Disarms the key's timer and returns when it would have fired.
    pub fn clear(&mut self, key: K) -> Option<Instant> {
        let at = self.by_key.remove(&key)?;
        self.order.remove(&(at, key));
        Some(at)
    }

    /// Takes the earliest timer that is due at `now`, with the instant it was set to.
    pub fn pop_due(&mut self, now: Instant) -> Option<(Instant, K)> {
        if self.next_at()? > now {
            return None;
        }
        let (at, key) = self.order.pop_first()?;
        self.by_key.remove(&key);
        Some((at, key))
    }

    /// Returns when the earliest timer fires.
    pub fn next_at(&self) -> Option<Instant> {
        self.order.first().map(|&(at, _)| at)
    }

    /// Returns when the key's timer fires.
    pub fn get(&self, key: K) -> Option<Instant> {
        self.by_key.get(&key).copied()
    }

    /// Returns the number of armed timers.
    pub fn len(&self) -> usize {
        self.order.len()
    }

    /// Returns whether no timer is armed.
    pub fn is_empty(&self) -> bool {
        self.order.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn timers_behave_like_a_sorted_map(
            ops in proptest::collection::vec((0u8..20, 0u64..50, 0u8..3), 1..300),
        ) {
            let mut timers = Timers::new();
            let mut model: BTreeMap<u8, Instant> = BTreeMap::new();
            for (key, at, op) in ops {
                let at = Instant::from_nanos(at);
                match op {
                    0 => { timers.set(key, at); model.insert(key, at); }
                    1 => prop_assert_eq!(timers.clear(key), model.remove(&key)),
                    _ => {
                        let first = model.iter().map(|(k, t)| (*t, *k)).min();
                        let due = first.filter(|(t, _)| *t <= at);
                        if let Some((_, k)) = due { model.remove(&k); }
                        prop_assert_eq!(timers.pop_due(at), due);
                    }
                }
                prop_assert_eq!(timers.next_at(), model.values().min().copied());
                prop_assert_eq!(timers.len(), model.len());
            }
        }
    }
}

//! The event queue of the simulation.

use std::collections::BTreeMap;

use campana_core::time::Instant;

/// A queue ordered by time. Items with the same time keep their insertion order.
#[derive(Clone, Debug)]
pub struct Heap<T> {
    items: BTreeMap<(Instant, u64), T>,
    count: u64,
}

impl<T> Default for Heap<T> {
    fn default() -> Self {
        Self { items: BTreeMap::new(), count: 0 }
    }
}

impl<T> Heap<T> {
    /// Schedules an item.
    pub fn push(&mut self, at: Instant, item: T) {
        self.count += 1;
        self.items.insert((at, self.count), item);
    }

    /// Removes the first item if it is due at `now`.
    pub fn pop_due(&mut self, now: Instant) -> Option<T> {
        let entry = self.items.first_entry()?;
        (entry.key().0 <= now).then(|| entry.remove())
    }

    /// Returns the time of the first item.
    pub fn next_at(&self) -> Option<Instant> {
        self.items.first_key_value().map(|((at, _), _)| *at)
    }

    /// Returns the number of items.
    pub fn len(&self) -> usize {
        self.items.len()
    }

    /// Returns whether the queue is empty.
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_with_the_same_time_keep_their_order() {
        let at = Instant::from_nanos;
        let mut heap = Heap::default();
        for (time, name) in [(2, "b"), (1, "a"), (2, "c"), (3, "d")] {
            heap.push(at(time), name);
        }
        assert_eq!(heap.next_at(), Some(at(1)));
        let due: Vec<&str> = std::iter::from_fn(|| heap.pop_due(at(2))).collect();
        assert_eq!(due, ["a", "b", "c"]);
        assert_eq!(heap.len(), 1);
    }
}

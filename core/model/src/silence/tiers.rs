//! The matcher index of the silences, in tiers that readers can keep sharing.
//!
//! Every published view holds the table, so with one big index every write would copy it. Instead,
//! new silences enter a small tier, and a full tier is merged into the next, which is sixteen times
//! larger. Most writes thus copy only a few silences, and a lookup consults a handful of indexes,
//! most of which rule out a match by testing one word.
//!
//! Merging thousands of silences at once would block the event loop. Large tiers are closed
//! instead, and a [`Compaction`] merges several of them incrementally, a little with each change.

use alloc::{sync::Arc, vec::Vec};
use core::mem::take;

use campana_labels::{
    Labels, Matchers,
    index::{Index, candidates_of},
};

/// The capacity of the first tier, and how many times larger each further one is.
const FACTOR: usize = 16;

/// The number of tiers that accept writes. The last one can be indexed in a millisecond or two.
const OPEN: usize = 3;

/// How many closed tiers of about the same size trigger a compaction.
const MERGE_COUNT: usize = 2;

/// About how many slots are freed at once, which takes less than half a millisecond.
const FREED: usize = 2000;

#[derive(Clone, Debug, Default)]
struct Tier {
    slots: Vec<u32>,
    index: Index<u32>,
    /// The last version of the table in which a silence entered it, or a tier merged into it.
    version: u64,
}

/// An index from label sets to the slots of silences that may match them.
#[derive(Clone, Default)]
pub(super) struct Tiers {
    /// The tiers that accept writes, smallest first; they are created on demand.
    open: Vec<Arc<Tier>>,
    /// The tiers that no longer accept writes.
    closed: Vec<Arc<Tier>>,
}

/// An incremental merge of closed tiers into one.
#[derive(Clone, Debug)]
pub(super) struct Compaction {
    from: Vec<Arc<Tier>>,
    /// The number of processed slots in the current source tier.
    next: usize,
    /// The number of completely processed source tiers.
    done: usize,
    /// The new tier; `None` once it has replaced the source tiers.
    into: Option<Tier>,
}

impl Tier {
    /// Adds a slot, unless it is there with the same matchers.
    fn add(&mut self, slot: u32, sets: &[Matchers]) {
        let mut is_new = false;
        for set in sets.iter().filter(|set| !set.is_empty()) {
            is_new |= self.index.insert(slot, set);
        }
        if is_new {
            self.slots.push(slot);
        }
    }

    /// Returns about how many compactions the tier has been through, estimated from its size.
    fn age(&self) -> u32 {
        self.slots.len().div_ceil(FACTOR.pow(OPEN as u32)).max(1).ilog(MERGE_COUNT)
    }
}

impl Tiers {
    /// Adds slots in a `version` of the table; `sets_of` returns the matcher sets of any slot.
    ///
    /// A slot whose matchers changed is simply added again: its stale entry in an older tier only
    /// yields an extra candidate.
    pub(super) fn add<'a>(
        &mut self,
        mut slots: Vec<u32>,
        version: u64,
        sets_of: impl Fn(u32) -> &'a [Matchers],
    ) {
        let mut capacity = FACTOR;
        for level in 0..OPEN {
            if level == self.open.len() {
                self.open.push(Arc::default());
            }
            let tier = &mut self.open[level];
            let is_full = tier.slots.len() + slots.len() > capacity;
            let is_last = level + 1 == OPEN;
            if is_full && !is_last {
                slots.extend_from_slice(&take(tier).slots);
                capacity *= FACTOR;
                continue;
            }
            if is_full && !tier.slots.is_empty() {
                self.closed.push(take(tier));
            }
            let tier = Arc::make_mut(tier);
            tier.version = version;
            for slot in slots {
                tier.add(slot, sets_of(slot));
            }
            return;
        }
    }

    /// Returns the number of slots, each counted as often as it was added.
    pub(super) fn len(&self) -> usize {
        self.open.iter().chain(&self.closed).map(|tier| tier.slots.len()).sum()
    }

    #[cfg(test)]
    pub(super) fn count(&self) -> usize {
        self.open.len() + self.closed.len()
    }

    /// Collects the slots that may match and were added `after` a version, ascending, each once.
    /// Empties `out` first.
    pub(super) fn candidates(&self, labels: &Labels, after: u64, out: &mut Vec<u32>) {
        let tiers = self.open.iter().chain(&self.closed).filter(|tier| tier.version > after);
        candidates_of(tiers.map(|tier| &tier.index), labels, out);
    }

    /// Starts merging closed tiers once there are enough of about the same size.
    pub(super) fn start_compaction(&self) -> Option<Compaction> {
        if self.closed.len() < MERGE_COUNT {
            return None;
        }
        let mut ages: Vec<u32> = self.closed.iter().map(|tier| tier.age()).collect();
        ages.sort_unstable();
        let age = ages.chunk_by(|a, b| a == b).find(|alike| alike.len() >= MERGE_COUNT)?[0];
        // Smaller tiers are merged along with them.
        let from = self.closed.iter().filter(|tier| tier.age() <= age);
        Some(Compaction::of(from.cloned().collect()))
    }

    /// Starts merging all tiers into one.
    pub(super) fn start_full_compaction(&mut self) -> Compaction {
        let open = take(&mut self.open).into_iter().filter(|tier| !tier.slots.is_empty());
        self.closed.extend(open);
        Compaction::of(self.closed.clone())
    }

    /// Replaces the source tiers of a compaction with the tier that it built.
    pub(super) fn replace(&mut self, compaction: &mut Compaction) {
        self.closed.retain(|tier| !compaction.from.iter().any(|old| Arc::ptr_eq(tier, old)));
        let made = compaction.into.take().filter(|tier| !tier.slots.is_empty());
        self.closed.extend(made.map(Arc::new));
    }
}

impl Compaction {
    fn of(from: Vec<Arc<Tier>>) -> Self {
        let version = from.iter().map(|tier| tier.version).max().unwrap_or(0);
        Self { from, next: 0, done: 0, into: Some(Tier { version, ..Tier::default() }) }
    }

    /// Indexes up to `count` slots, and returns whether all are done. `sets_of` returns the current
    /// matcher sets of a slot.
    pub(super) fn advance<'a>(
        &mut self,
        count: usize,
        sets_of: impl Fn(u32) -> &'a [Matchers],
    ) -> bool {
        let Some(into) = &mut self.into else { return true };
        for _ in 0..count {
            let Some(tier) = self.from.get(self.done) else { break };
            match tier.slots.get(self.next) {
                Some(&slot) => {
                    into.add(slot, sets_of(slot));
                    self.next += 1;
                }
                None => (self.done, self.next) = (self.done + 1, 0),
            }
        }
        self.done == self.from.len()
    }

    /// Returns whether the new tier has replaced the old ones.
    pub(super) fn is_installed(&self) -> bool {
        self.into.is_none()
    }

    /// Frees the old tiers incrementally: a few thousand slots whenever as many could have been
    /// indexed. Returns whether all are freed. Tiers that readers still hold are left to them.
    pub(super) fn free_some(&mut self, count: usize) -> bool {
        self.next += count;
        if self.next < FREED {
            return false;
        }
        self.next = 0;
        if let Some(tier) = self.from.last_mut()
            && !Arc::get_mut(tier).is_some_and(|tier| tier.index.forget_some())
        {
            self.from.pop();
        }
        self.from.is_empty()
    }
}

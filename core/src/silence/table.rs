//! The read side: silences by id, by state, and by the alerts they mute.

use alloc::{sync::Arc, vec::Vec};
use core::{cmp::Reverse, fmt, ops::Range};

use super::{
    Id, Silence, State,
    tiers::{Compaction, Tiers},
};
use crate::{
    cow::{Slab, Sorted},
    label::{Labels, Matcher, Matchers},
    time::Timestamp,
};

/// A snapshot of all silences. Cheap to clone: clones share unchanged data.
#[derive(Clone, Default)]
pub struct Table {
    silences: Slab<Arc<Silence>>,
    /// The slot of each silence, by its id.
    slots: Sorted<Id, u32>,
    tiers: Tiers,
}

/// Buffers that are reused between lookups, so that a lookup does not allocate.
#[derive(Clone, Debug, Default)]
pub struct Scratch {
    candidates: Vec<u32>,
}

/// Which states a listing includes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct States {
    /// Whether active silences are included.
    pub active: bool,
    /// Whether pending silences are included.
    pub pending: bool,
    /// Whether expired silences are included.
    pub expired: bool,
}

impl States {
    /// Every state.
    pub const ALL: Self = Self { active: true, pending: true, expired: true };

    /// Returns whether a state is included.
    pub const fn contains(self, state: State) -> bool {
        match state {
            State::Active => self.active,
            State::Pending => self.pending,
            State::Expired => self.expired,
        }
    }
}

/// How many silences are in each state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// The number of active silences.
    pub active: usize,
    /// The number of pending silences.
    pub pending: usize,
    /// The number of expired silences that are not yet garbage collected.
    pub expired: usize,
}

impl fmt::Debug for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl Table {
    /// Returns a silence by its id.
    pub fn get(&self, id: &str) -> Option<&Arc<Silence>> {
        self.silences.get(*self.slots.get(id)?)
    }

    /// Returns every silence, in arbitrary order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Silence>> {
        self.silences.iter().map(|(_, silence)| silence)
    }

    /// Returns the number of silences, expired ones included.
    pub fn len(&self) -> usize {
        self.silences.len()
    }

    /// Returns whether there are no silences.
    pub fn is_empty(&self) -> bool {
        self.silences.is_empty()
    }

    /// Collects the ids of the active silences that match, ascending. Empties `out` first.
    pub fn silenced_by(
        &self,
        labels: &Labels,
        now: Timestamp,
        scratch: &mut Scratch,
        out: &mut Vec<Id>,
    ) {
        out.clear();
        out.extend(self.active_matches(labels, now, scratch).map(|silence| silence.id.clone()));
        out.sort_unstable();
    }

    /// Returns whether any active silence matches.
    pub fn silences(&self, labels: &Labels, now: Timestamp, scratch: &mut Scratch) -> bool {
        self.active_matches(labels, now, scratch).next().is_some()
    }

    /// Returns whether an active or pending silence matches.
    pub(crate) fn may_silence(
        &self,
        labels: &Labels,
        now: Timestamp,
        scratch: &mut Scratch,
    ) -> bool {
        self.tiers.candidates(labels, &mut scratch.candidates);
        let mut candidates = scratch.candidates.iter().filter_map(|&slot| self.silences.get(slot));
        candidates.any(|silence| silence.state(now) != State::Expired && silence.matches(labels))
    }

    fn active_matches<'a>(
        &'a self,
        labels: &'a Labels,
        now: Timestamp,
        scratch: &'a mut Scratch,
    ) -> impl Iterator<Item = &'a Arc<Silence>> {
        self.tiers.candidates(labels, &mut scratch.candidates);
        let candidates = scratch.candidates.iter();
        candidates
            .filter_map(|&slot| self.silences.get(slot))
            .filter(move |silence| silence.state(now) == State::Active && silence.matches(labels))
    }

    /// Returns the silences in the given states that pass every filter, in the API's order: active
    /// ones by the earliest end, pending ones by the earliest start, expired ones by the latest
    /// end; ties by id.
    ///
    /// The filters compare structure: one matcher set must contain, for each filter, a matcher
    /// with the same name, operator and value.
    pub fn list(&self, now: Timestamp, states: States, filters: &[Matcher]) -> Vec<Arc<Silence>> {
        let holds = |silence: &Silence| {
            silence
                .matcher_sets
                .iter()
                .any(|set| filters.iter().all(|filter| set.as_slice().contains(filter)))
        };
        let mut list: Vec<_> = self
            .iter()
            .filter(|silence| states.contains(silence.state(now)))
            .filter(|silence| filters.is_empty() || holds(silence))
            .cloned()
            .collect();
        list.sort_unstable_by(|a, b| {
            let rank = |silence: &Silence| match silence.state(now) {
                State::Active => (0, silence.ends_at, Reverse(Timestamp::ZERO)),
                State::Pending => (1, silence.starts_at, Reverse(Timestamp::ZERO)),
                State::Expired => (2, Timestamp::ZERO, Reverse(silence.ends_at)),
            };
            rank(a).cmp(&rank(b)).then_with(|| a.id.cmp(&b.id))
        });
        list
    }

    /// Counts the silences in each state.
    pub fn counts(&self, now: Timestamp) -> Counts {
        let mut counts = Counts::default();
        for silence in self.iter() {
            match silence.state(now) {
                State::Active => counts.active += 1,
                State::Pending => counts.pending += 1,
                State::Expired => counts.expired += 1,
            }
        }
        counts
    }

    /// Stores silences, each in place of the one with its id.
    pub(super) fn put(&mut self, silences: impl IntoIterator<Item = Arc<Silence>>) {
        let mut added = Vec::new();
        for silence in silences {
            if let Some(&slot) = self.slots.get(&silence.id) {
                let old = self.silences.get_mut(slot).expect("a slot is freed with its id");
                if old.matcher_sets != silence.matcher_sets {
                    added.push(slot);
                }
                *old = silence;
            } else {
                let slot = self.silences.insert(silence.clone());
                self.slots.put(silence.id.clone(), slot, |_, _| true);
                added.push(slot);
            }
        }
        self.index(added);
    }

    /// Returns whether most entries of the index are stale.
    pub(super) fn is_mostly_stale(&self) -> bool {
        self.tiers.len() > 2 * self.silences.len()
    }

    /// Returns the silence in a slot.
    pub(super) fn at(&self, slot: u32) -> Option<&Silence> {
        self.silences.get(slot).map(|silence| &**silence)
    }

    /// Returns one past the highest slot that a silence ever had.
    pub(super) fn end(&self) -> u32 {
        self.silences.end()
    }

    /// Removes the silences in these slots for which `gone` returns true, and returns their number.
    ///
    /// A stale index entry for a freed slot only yields an extra candidate, even if the slot is
    /// reused.
    pub(super) fn remove_if(
        &mut self,
        slots: Range<u32>,
        gone: impl Fn(&Silence) -> bool,
    ) -> usize {
        let is_gone = |slot: &u32| self.silences.get(*slot).is_some_and(|silence| gone(silence));
        let dropped: Vec<u32> = slots.filter(is_gone).collect();
        for slot in &dropped {
            let silence = self.silences.remove(*slot).expect("just seen");
            self.slots.remove(&silence.id);
        }
        dropped.len()
    }

    /// Starts a compaction if there are too many tiers.
    pub(super) fn start_compaction(&self) -> Option<Compaction> {
        self.tiers.start_compaction()
    }

    /// Starts a compaction of all tiers.
    pub(super) fn start_full_compaction(&mut self) -> Compaction {
        self.tiers.start_full_compaction()
    }

    /// Advances a compaction by `count` slots, and returns whether it has processed all of them.
    pub(super) fn advance(&self, compaction: &mut Compaction, count: usize) -> bool {
        compaction.advance(count, |slot| sets_of(&self.silences, slot))
    }

    /// Installs the tier that a compaction built.
    pub(super) fn finish_compaction(&mut self, compaction: &mut Compaction) {
        self.tiers.replace(compaction);
    }

    fn index(&mut self, slots: Vec<u32>) {
        if !slots.is_empty() {
            self.tiers.add(slots, |slot| sets_of(&self.silences, slot));
        }
    }

    /// Returns how many indexes a lookup consults.
    #[cfg(test)]
    pub(super) fn indexes(&self) -> usize {
        self.tiers.count()
    }
}

fn sets_of(silences: &Slab<Arc<Silence>>, slot: u32) -> &[Matchers] {
    silences.get(slot).map_or(&[], |silence| &silence.matcher_sets)
}

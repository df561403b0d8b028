//! The read side: silences by id, by state, and by the alerts they mute.
//!
//! Each change to the index gives the table a new version. An alert remembers its matches with the
//! version, so a later lookup evaluates only the silences that were indexed since.

use alloc::{sync::Arc, vec::Vec};
use core::{cmp::Reverse, fmt, num::NonZeroU64, ops::Range};

use campana_base::{
    cow_slab::{Slab, Sorted},
    time::Timestamp,
};
use campana_labels::{Labels, Matcher, Matchers};

use super::{
    Id, Silence, State,
    tiers::{Compaction, Tiers},
};
use crate::alert::{Entry, silence_memo::Matches};

/// A snapshot of all silences. Cheap to clone: clones share unchanged data.
#[derive(Clone, Default)]
pub struct Table {
    silences: Slab<Stored>,
    /// The slot of each silence, by its id.
    slots: Sorted<Id, u32>,
    tiers: Tiers,
    /// The number of changes to the index.
    version: u64,
    /// The number of indexed silences.
    indexed: usize,
    /// The latest end of a silence that was taken out of the index. The index cannot answer for an
    /// earlier time.
    horizon: Option<Timestamp>,
    /// Whether it continues from another table, whose alerts it shares. Their versions would be
    /// confused, so it does not use the alerts' memos.
    is_fork: bool,
}

#[derive(Clone)]
struct Stored {
    silence: Arc<Silence>,
    /// The version in which its matchers were indexed; `None` once it has expired.
    indexed_in: Option<NonZeroU64>,
}

/// Buffers that are reused between lookups, so that a lookup does not allocate.
#[derive(Clone, Debug, Default)]
pub struct Scratch {
    slots: Vec<u32>,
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
        Some(&self.silences.get(*self.slots.get(id)?)?.silence)
    }

    /// Returns every silence, in arbitrary order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Silence>> {
        self.silences.iter().map(|(_, it)| &it.silence)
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
        self.find(labels, now, &mut scratch.slots);
        self.active_ids(now, scratch, out);
    }

    /// Returns whether any active silence matches.
    pub fn silences(&self, labels: &Labels, now: Timestamp, scratch: &mut Scratch) -> bool {
        self.find(labels, now, &mut scratch.slots);
        self.found(scratch).any(|it| it.state(now) == State::Active)
    }

    /// Returns the last end in a period, after its start, of a matching silence that nobody has
    /// expired.
    pub fn scheduled_end(
        &self,
        labels: &Labels,
        period: core::ops::RangeInclusive<Timestamp>,
        scratch: &mut Scratch,
    ) -> Option<Timestamp> {
        self.find(labels, *period.start(), &mut scratch.slots);
        let ends = self.found(scratch).filter(|silence| silence.updated_at < silence.ends_at);
        ends.map(|silence| silence.ends_at).filter(|end| period.contains(end)).max()
    }

    /// As [`silenced_by`](Self::silenced_by), for a stored alert.
    pub fn alert_silenced_by(
        &self,
        alert: &Entry,
        now: Timestamp,
        scratch: &mut Scratch,
        out: &mut Vec<Id>,
    ) {
        self.find_for_alert(alert, now, &mut scratch.slots);
        self.active_ids(now, scratch, out);
    }

    /// As [`silences`](Self::silences), for a stored alert.
    pub fn silences_alert(&self, alert: &Entry, now: Timestamp, scratch: &mut Scratch) -> bool {
        self.matching(alert, now, scratch).any(|it| it.state(now) == State::Active)
    }

    /// Returns the active and pending silences that match a stored alert.
    pub fn matching<'a>(
        &'a self,
        alert: &Entry,
        now: Timestamp,
        scratch: &'a mut Scratch,
    ) -> impl Iterator<Item = &'a Silence> + use<'a> {
        self.find_for_alert(alert, now, &mut scratch.slots);
        self.found(scratch).filter(move |it| now < it.ends_at)
    }

    fn found<'a>(&'a self, scratch: &'a Scratch) -> impl Iterator<Item = &'a Silence> {
        scratch.slots.iter().filter_map(|slot| self.at(*slot))
    }

    fn active_ids(&self, now: Timestamp, scratch: &Scratch, out: &mut Vec<Id>) {
        out.clear();
        let active = self.found(scratch).filter(|it| it.state(now) == State::Active);
        out.extend(active.map(|it| it.id.clone()));
        out.sort_unstable();
    }

    /// Sets `slots` to those of the matching silences that have not ended at `now`.
    fn find(&self, labels: &Labels, now: Timestamp, slots: &mut Vec<u32>) {
        let matches = |it: &Stored| now < it.silence.ends_at && it.silence.matches(labels);
        self.tiers.candidates(labels, 0, slots);
        slots.retain(|slot| {
            self.silences.get(*slot).is_some_and(|it| it.indexed_in.is_some() && matches(it))
        });
        if self.is_before_horizon(now) {
            let others = self.silences.iter().filter(|(_, it)| it.indexed_in.is_none());
            slots.extend(others.filter(|(_, it)| matches(it)).map(|(slot, _)| slot));
        }
    }

    /// As [`find`](Self::find), with the alert's memo. `slots` may include ended silences.
    fn find_for_alert(&self, alert: &Entry, now: Timestamp, slots: &mut Vec<u32>) {
        let (labels, (version, known)) = (&alert.alert.labels, alert.silence_memo.get());
        // A reader with an older view shares the alert with newer ones.
        if self.is_fork || version > self.version || self.is_before_horizon(now) {
            return self.find(labels, now, slots);
        }
        match known {
            // The memo has only a filter of their slots, so the index must name them all again.
            Matches::Several(_) => self.tiers.candidates(labels, 0, slots),
            // No silence has changed since the memo, which has the whole answer.
            _ if version == self.version => slots.clear(),
            // Only the silences that have changed since can add to its answer.
            _ => self.tiers.candidates(labels, version, slots),
        }
        if let Matches::One(slot) = known
            && !slots.contains(&slot)
        {
            slots.push(slot);
        }
        slots.retain(|slot| {
            let Some(Stored { silence, indexed_in: Some(since) }) = self.silences.get(*slot) else {
                return false;
            };
            // A slot that was written after the memo can hold another silence, or other matchers.
            let known = known.contains(*slot).filter(|_| since.get() <= version);
            known.unwrap_or_else(|| silence.matches(labels))
        });
        if version < self.version {
            alert.silence_memo.set(self.version, Matches::of(slots));
        }
    }

    pub(super) fn is_before_horizon(&self, at: Timestamp) -> bool {
        Some(at) < self.horizon
    }

    /// Lets a copy change on its own.
    pub(super) fn into_fork(self) -> Self {
        Self { is_fork: true, ..self }
    }

    /// Returns a copy whose lookups are fast for all times from `at` on.
    pub fn reaching_back_to(&self, at: Timestamp) -> Self {
        let mut copy = self.clone().into_fork();
        copy.move_horizon_back(at);
        copy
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

    /// Stores silences, each in place of the one with its id. Indexes those that have not ended.
    pub(super) fn put(&mut self, now: Timestamp, silences: impl IntoIterator<Item = Arc<Silence>>) {
        let mut added = Vec::new();
        for silence in silences {
            let has_ended = silence.ends_at <= now;
            let (slot, is_indexed) = if let Some(&slot) = self.slots.get(&silence.id) {
                let old = self.silences.get_mut(slot).expect("a slot is freed with its id");
                let is_same = old.silence.matcher_sets == silence.matcher_sets;
                old.silence = silence;
                (slot, is_same && old.indexed_in.is_some())
            } else {
                let id = silence.id.clone();
                let slot = self.silences.insert(Stored { silence, indexed_in: None });
                self.slots.put(id, slot, |_, _| true);
                (slot, false)
            };
            if has_ended {
                self.unindex(slot);
            } else if !is_indexed {
                added.push(slot);
            }
        }
        self.index(added);
    }

    /// Returns the slot of a silence.
    pub(super) fn slot_of(&self, id: &Id) -> Option<u32> {
        self.slots.get(id).copied()
    }

    /// Returns whether a slot holds an indexed silence that has ended.
    pub(super) fn is_obsolete(&self, slot: u32, now: Timestamp) -> bool {
        self.silences
            .get(slot)
            .is_some_and(|it| it.indexed_in.is_some() && it.silence.ends_at <= now)
    }

    /// Excludes a silence from lookups. The next merge of its tier drops its entries.
    pub(super) fn unindex(&mut self, slot: u32) {
        let stored = self.silences.get_mut(slot).expect("the caller has seen it");
        self.horizon = self.horizon.max(Some(stored.silence.ends_at));
        if stored.indexed_in.take().is_some() {
            self.indexed -= 1;
            self.version += 1;
        }
        // It is kept for days, and mostly only listed.
        if stored.silence.matcher_sets.iter().flatten().any(Matcher::has_large_regex) {
            for set in &mut Arc::make_mut(&mut stored.silence).matcher_sets {
                *set = Matchers::new(set.iter().map(Matcher::dormant).collect());
            }
        }
    }

    /// Indexes the silences again that end after `at`.
    pub(super) fn move_horizon_back(&mut self, at: Timestamp) {
        if self.is_before_horizon(at) {
            let others = self.silences.iter().filter(|(_, it)| it.indexed_in.is_none());
            let slots = others.filter(|(_, it)| at < it.silence.ends_at).map(|(slot, _)| slot);
            self.index(slots.collect());
            self.horizon = Some(at);
        }
    }

    /// Returns whether most entries of the index are stale.
    pub(super) fn is_mostly_stale(&self) -> bool {
        self.tiers.len() > 2 * self.indexed
    }

    /// Returns the silence in a slot.
    pub(super) fn at(&self, slot: u32) -> Option<&Silence> {
        self.silences.get(slot).map(|it| &*it.silence)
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
        let is_gone = |slot: &u32| self.at(*slot).is_some_and(&gone);
        let dropped: Vec<u32> = slots.filter(is_gone).collect();
        for slot in &dropped {
            let stored = self.silences.remove(*slot).expect("just seen");
            assert!(stored.indexed_in.is_none(), "an ended silence leaves the index first");
            self.slots.remove(&stored.silence.id);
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
        if slots.is_empty() {
            return;
        }
        self.version += 1;
        for slot in &slots {
            let stored = self.silences.get_mut(*slot).expect("the caller has seen it");
            self.indexed += usize::from(stored.indexed_in.is_none());
            stored.indexed_in = NonZeroU64::new(self.version);
        }
        self.tiers.add(slots, self.version, |slot| sets_of(&self.silences, slot));
    }

    /// Returns how many indexes a lookup consults.
    #[cfg(test)]
    pub(super) fn indexes(&self) -> usize {
        self.tiers.count()
    }
}

/// Returns the matcher sets under which a slot is to be indexed.
fn sets_of(silences: &Slab<Stored>, slot: u32) -> &[Matchers] {
    silences
        .get(slot)
        .filter(|it| it.indexed_in.is_some())
        .map_or(&[], |it| &it.silence.matcher_sets)
}

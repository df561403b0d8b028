//! The group table: membership, flush timers, and the flushes in progress.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::{hash::Hasher as _, time::Duration};

use campana_base::{
    cow_slab,
    hash::xxh64,
    id::{AlertId, Counter, FlushId, GroupId, RouteId},
    map::Map,
    time::{Instant, Now, Timestamp},
    timer::Timers,
};
use campana_labels::Labels;
use rustc_hash::FxHasher;

use super::{DeliveryError, FlushInProgress, FlushResult, Group, KeepResolved, Phase};
use crate::{
    alert::Store,
    route::{Route, Tree},
};

/// The minimum size of a [paced](Groups::pace) group, its pause per alert, and the longest pause.
const PACED_ALERTS_MIN: usize = 32;
const PAUSE_PER_ALERT: Duration = Duration::from_micros(100);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// All groups of a node.
#[derive(Clone, Debug, Default)]
pub struct Groups {
    pub(super) table: cow_slab::Slab<Group>,
    /// The groups by a hash of route and labels; those that share one form a chain.
    pub(super) by_labels: Map<u64, GroupId>,
    /// How many groups have a key, by a hash of it.
    pub(super) by_key: Map<u64, u32>,
    pub(super) timers: Timers<GroupId>,
    /// A B-tree, because a hash map would rehash all entries during a burst and keep its capacity
    /// afterwards.
    pub(super) in_progress: BTreeMap<FlushId, FlushInProgress>,
    flush_ids: Counter,
    /// No group flushes before this.
    start_at: Instant,
    /// The last time that [`pace`](Self::pace) returned for each large group.
    paced: BTreeMap<GroupId, Instant>,
    /// A reusable buffer for the packed labels of a lookup.
    packed: Vec<u8>,
}

/// The result of adding an alert to a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placed {
    /// The alert joined an existing group.
    Joined(GroupId),
    /// A group was created for the alert.
    Made(GroupId),
    /// The alert was already a member.
    Stayed(GroupId),
}

impl Groups {
    /// Creates an empty table whose groups do not flush before `start_at`.
    pub fn new(start_at: Instant) -> Self {
        Self { start_at, ..Self::default() }
    }

    /// Creates an empty table with the same start delay as this one.
    pub fn emptied(&self) -> Self {
        Self::new(self.start_at)
    }

    /// Reserves capacity for `count` groups in the indexes of an empty table.
    pub fn reserve(&mut self, count: usize) {
        if count > 0 {
            self.by_labels.reserve(count);
            self.by_key.reserve(count);
            self.timers.reserve(count);
        }
    }

    /// Fills an empty table from a snapshot, with the same ids. A flush that was in progress is
    /// dropped, and its group is due again.
    #[must_use]
    pub fn filled(self, groups: &cow_slab::Snapshot<Group>, now: Instant) -> Self {
        let mut table = Self { table: cow_slab::Slab::from(groups), ..self };
        for (index, group) in groups.iter() {
            let id = GroupId(index);
            let next_flush = if group.flight.is_some() { now } else { group.next_flush };
            if group.flight.is_some() {
                let group = table.table.get_mut(index).expect("just listed");
                (group.flight, group.next_flush) = (None, next_flush);
            }
            table.index(id);
            table.timers.set(id, next_flush);
        }
        table
    }

    /// Swaps in the groups of `next`, which was [filled](Self::filled) from this table, and leaves
    /// the old groups there. `ended` lists the current groups, ascending, that do not continue in
    /// `next`; it may have reused their ids. Call [`rearm`](Self::rearm) for each changed group.
    pub fn continue_with(&mut self, next: &mut Self, ended: &[GroupId]) {
        core::mem::swap(&mut self.table, &mut next.table);
        core::mem::swap(&mut self.by_labels, &mut next.by_labels);
        core::mem::swap(&mut self.by_key, &mut next.by_key);
        self.paced.clear();
        let before = &next.table;
        self.in_progress.retain(|_, flush| ended.binary_search(&flush.group).is_err());
        for (&id, flush) in &self.in_progress {
            let next_flush = before.get(flush.group.0).map(|group| group.next_flush);
            if let Some(group) = self.table.get_mut(flush.group.0) {
                group.flight = Some(id);
                group.next_flush = next_flush.unwrap_or(group.next_flush);
            }
        }
    }

    /// Sets a group's timer to its next flush time, or clears it if the group was removed.
    pub fn rearm(&mut self, id: GroupId) {
        match self.table.get(id.0) {
            Some(group) => self.timers.set(id, group.next_flush),
            None => drop(self.timers.clear(id)),
        }
    }

    /// Keeps the resolved alerts of a flush in their group, if the flush is still in progress.
    pub fn keep_resolved(&mut self, id: FlushId, reason: KeepResolved) {
        if let Some(flush) = self.in_progress.get_mut(&id) {
            flush.keep_resolved(reason);
        }
    }

    /// Returns a flush in progress.
    pub fn flush_in_progress(&self, id: FlushId) -> Option<&FlushInProgress> {
        self.in_progress.get(&id)
    }

    /// Adds an alert to its group under one of its routes.
    ///
    /// A new group flushes after `group_wait`, or at once if the alert that creates it is older
    /// than that. An old alert that joins an existing group does not change its timer.
    pub fn place(
        &mut self,
        now: Now,
        route: &Route,
        id: AlertId,
        labels: &Labels,
        starts_at: Timestamp,
    ) -> Placed {
        let packed = route.pack_group_labels(labels, &mut self.packed);
        let known = find(&self.by_labels, &self.table, route.id, packed);
        if let Some(group) = known {
            let members = &self.table.get(group.0).expect("indexed groups exist").members;
            // A new alert usually has the highest id, and each step of a search is a cache miss.
            let found = if members.last() < Some(&id) {
                Err(members.len())
            } else {
                members.binary_search(&id)
            };
            let Err(index) = found else { return Placed::Stayed(group) };
            let members = &mut self.table.get_mut(group.0).expect("seen above").members;
            Arc::make_mut(members).insert(index, id);
            return Placed::Joined(group);
        }
        let is_all = packed.len() == labels.as_bytes().len();
        let group_labels = if is_all { labels.clone() } else { Labels::from_packed(packed) };
        Placed::Made(self.make(now, route, group_labels, alloc::vec![id], starts_at))
    }

    /// Takes the next group whose tick is due, with the tick's instant, and arms its next tick. An
    /// [extra flush](Self::schedule_flush) between two ticks does not move the next one.
    /// The group may have a flush in progress.
    pub fn pop_due(&mut self, now: Instant, tree: &Tree) -> Option<(GroupId, Instant)> {
        if now < self.start_at {
            return None;
        }
        let (tick, id) = self.timers.pop_due(now)?;
        let group = self.table.get_mut(id.0).expect("timers are cleared with their group");
        // The interval counts from the tick itself, so that delays do not accumulate and a repeat
        // at a multiple of the interval does not come one tick early. Missed ticks are skipped.
        group.flushes += 1;
        // A flush that waited for the start delay counts from the end of that delay.
        let tick = tick.max(self.start_at);
        if tick < group.next_flush {
            self.timers.set(id, group.next_flush);
            return Some((id, tick));
        }
        let interval = tree.route(group.route).group_interval;
        let next = tick + interval;
        group.next_flush = if next > now { next } else { now + interval };
        self.timers.set(id, group.next_flush);
        Some((id, tick))
    }

    /// Returns the end of the start delay, before which no group flushes.
    pub const fn start_at(&self) -> Instant {
        self.start_at
    }

    /// Returns whether a group's next flush is due.
    pub fn is_due(&self, now: Instant, id: GroupId) -> bool {
        now >= self.start_at && self.timers.get(id).is_some_and(|at| at <= now)
    }

    /// Returns whether a group will flush again.
    pub fn has_timer(&self, id: GroupId) -> bool {
        self.timers.get(id).is_some()
    }

    /// Schedules a flush at `at`, in addition to the group's ticks, unless it is in its
    /// `group_wait`.
    pub fn schedule_flush(&mut self, id: GroupId, at: Instant) {
        if self.has_flushed(id) {
            self.force_flush(id, at);
        }
    }

    /// Returns when a post may cause work on a whole group. The first one does so at once. A large
    /// group arrives in many posts, so the others share one turn after a pause.
    pub fn pace(&mut self, id: GroupId, now: Instant) -> Instant {
        let pause = self.pause(id);
        if pause.is_zero() {
            return now;
        }
        let turn = self.paced.entry(id).or_insert(now);
        if *turn < now {
            *turn = now.max(*turn + pause);
        }
        *turn
    }

    /// Returns the minimum time between two turns of a group; zero for a small one.
    pub fn pause(&self, id: GroupId) -> Duration {
        let size = self.get(id).map(|it| it.members.len()).filter(|it| *it >= PACED_ALERTS_MIN);
        (PAUSE_PER_ALERT * size.unwrap_or(0) as u32).min(PAUSE_MAX)
    }

    /// Returns whether a group exists and has started at least one flush.
    pub fn has_flushed(&self, id: GroupId) -> bool {
        self.get(id).is_some_and(|group| group.flushes > 0)
    }

    /// As [`schedule_flush`](Self::schedule_flush), for any group.
    pub fn force_flush(&mut self, id: GroupId, at: Instant) {
        if self.table.get(id.0).is_some() && self.timers.get(id).is_none_or(|due| due > at) {
            self.timers.set(id, at);
        }
    }

    /// Returns an alert's group under a route.
    pub fn find(&mut self, route: &Route, labels: &Labels) -> Option<GroupId> {
        let packed = route.pack_group_labels(labels, &mut self.packed);
        find(&self.by_labels, &self.table, route.id, packed)
    }

    /// As [`find`](Self::find), at the cost of an allocation.
    pub fn look_up(&self, route: &Route, labels: &Labels) -> Option<GroupId> {
        let mut buffer = Default::default();
        find(&self.by_labels, &self.table, route.id, route.pack_group_labels(labels, &mut buffer))
    }

    /// Returns whether an alert is a member of its group under a route.
    pub fn holds(&mut self, route: &Route, id: AlertId, labels: &Labels) -> bool {
        let group = self.find(route, labels).and_then(|group| self.table.get(group.0));
        group.is_some_and(|group| group.members.binary_search(&id).is_ok())
    }

    /// Moves the next tick of an alert's group under a route to now, unless it is the first.
    pub fn hasten(&mut self, now: Instant, route: &Route, labels: &Labels) {
        if let Some(id) = self.find(route, labels).filter(|id| self.has_flushed(*id)) {
            self.advance(id, now);
        }
    }

    /// Moves a group's next tick to `at` if that is earlier, and returns whether it was.
    fn advance(&mut self, id: GroupId, at: Instant) -> bool {
        if self.table.get(id.0).is_none_or(|group| group.next_flush <= at) {
            return false;
        }
        self.table.get_mut(id.0).expect("just seen").next_flush = at;
        self.force_flush(id, at);
        true
    }

    /// Records that a firing alert of a group was posted. If the alert `is_new`, a restored group
    /// flushes no later than Alertmanager's would.
    pub fn align(
        &mut self,
        now: Now,
        id: GroupId,
        route: &Route,
        starts_at: Timestamp,
        is_new: bool,
    ) {
        let first = match self.table.get(id.0).map(|group| group.phase) {
            None | Some(Phase::Same) => return,
            Some(Phase::Other(first)) => first,
            Some(Phase::Restored) if starts_at + route.group_wait < now.wall => now.instant,
            Some(Phase::Restored) => now.instant + route.group_wait,
        };
        let interval = u64::try_from(route.group_interval.as_nanos()).unwrap_or(u64::MAX).max(1);
        let ticks = now.instant.as_nanos().saturating_sub(first.as_nanos()).div_ceil(interval);
        let next = first + Duration::from_nanos(ticks.saturating_mul(interval));
        let phase =
            if is_new && self.advance(id, next) { Phase::Same } else { Phase::Other(first) };
        self.table.get_mut(id.0).expect("seen above").phase = phase;
    }

    /// Registers a flush, which is in progress until all of its deliveries have ended.
    pub fn begin_flush(&mut self, flush: FlushInProgress) -> FlushId {
        let id = FlushId(self.flush_ids.next());
        let group = self.table.get_mut(flush.group.0).expect("the caller flushes this group");
        assert!(group.flight.is_none(), "a group has at most one flush in progress");
        group.flight = Some(id);
        self.in_progress.insert(id, flush);
        id
    }

    /// Records that one delivery of a flush has ended. After the last one the flush ends: see
    /// [`settle`](Self::settle).
    pub fn delivered(
        &mut self,
        id: FlushId,
        error: Option<DeliveryError>,
        alerts: &Store,
    ) -> Option<FlushResult> {
        let flush = self.in_progress.get_mut(&id)?;
        flush.errors.extend(error);
        flush.pending -= 1;
        if flush.pending > 0 {
            return None;
        }
        let flush = self.in_progress.remove(&id)?;
        if let Some(group) = self.table.get_mut(flush.group.0) {
            group.flight = None;
        }
        Some(self.settle(flush, alerts))
    }

    /// Ends a flush. After a success, the resolved alerts that were not posted again leave the
    /// group, and an empty group is removed.
    pub fn settle(&mut self, flush: FlushInProgress, alerts: &Store) -> FlushResult {
        let mut left: Vec<AlertId> = flush.leaving(alerts).collect();
        let group = self.table.get_mut(flush.group.0).expect("a flushing group exists");
        if !left.is_empty() {
            // A reload may have removed an alert meanwhile.
            left.retain(|id| group.members.binary_search(id).is_ok());
            Arc::make_mut(&mut group.members).retain(|id| left.binary_search(id).is_err());
        }
        let gone = if group.members.is_empty() { Some(self.remove(flush.group)) } else { None };
        FlushResult { flight: flush, left, gone }
    }

    /// Limits the time until a group's next tick to the longer of `group_interval` and
    /// `group_wait`. Returns whether the tick moved.
    pub fn put_forward(&mut self, now: Instant, id: GroupId, route: &Route) -> bool {
        self.advance(id, now + route.group_interval.max(route.group_wait))
    }

    /// Sets a group's next flush time and flush count to those of an earlier run.
    pub fn resume(&mut self, id: GroupId, at: Instant, flushes: u64) {
        if let Some(group) = self.table.get_mut(id.0) {
            (group.next_flush, group.flushes) = (at, flushes);
            self.timers.set(id, at);
        }
    }

    /// Like [`resume`](Self::resume), for a group that was just built from restored alerts. One
    /// that has flushed before also flushes at once: the configuration may have changed, silences
    /// may have expired, and notifications may be pending.
    pub fn restore(&mut self, now: Instant, id: GroupId, at: Instant, flushes: u64) {
        let Some(group) = self.table.get_mut(id.0) else { return };
        group.next_flush = if flushes > 0 { at } else { at.min(group.next_flush) };
        (group.flushes, group.phase) = (flushes, Phase::Restored);
        self.timers.set(id, if flushes > 0 { now } else { group.next_flush });
    }

    /// Returns the flushes that are [scheduled](Self::schedule_flush) before their groups' next
    /// ticks, by ascending id.
    pub fn extra_flushes(&self) -> Vec<(GroupId, Instant)> {
        let extra = |(id, group): (GroupId, &Group)| {
            self.timers.get(id).filter(|at| *at < group.next_flush).map(|at| (id, at))
        };
        self.iter().filter_map(extra).collect()
    }

    /// Sets a group's [phase](Group::other_phase), for a replay.
    pub fn set_other_phase(&mut self, id: GroupId, phase: Option<Option<Instant>>) {
        if let Some(group) = self.table.get_mut(id.0) {
            group.phase = phase.map_or(Phase::Same, |it| it.map_or(Phase::Restored, Phase::Other));
        }
    }

    /// Returns a group mutably.
    pub fn get_mut(&mut self, id: GroupId) -> Option<&mut Group> {
        self.table.get_mut(id.0)
    }

    /// Returns a group.
    #[inline]
    pub fn get(&self, id: GroupId) -> Option<&Group> {
        self.table.get(id.0)
    }

    /// Returns whether a group has this key. A hash collision can, very rarely, cause a false
    /// positive.
    pub fn has_key(&self, key: &str) -> bool {
        self.by_key.contains(&xxh64(key.as_bytes()))
    }

    /// Returns whether several groups have this key, as those of routes with equal matchers do.
    #[inline]
    pub fn is_key_shared(&self, key: &str) -> bool {
        self.by_key.len() < self.len() && self.by_key.get(&xxh64(key.as_bytes())) > Some(&1)
    }

    /// Returns all groups in the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = (GroupId, &Group)> {
        self.table.iter().map(|(index, group)| (GroupId(index), group))
    }

    /// Returns when the next tick falls due.
    pub fn next_at(&self) -> Option<Instant> {
        let never = Instant::from_nanos(u64::MAX);
        self.timers.next_at().map(|at| at.max(self.start_at)).filter(|&at| at < never)
    }

    /// Returns one past the highest index that a group ever had.
    pub fn end(&self) -> u32 {
        self.table.end()
    }

    /// Returns the number of groups.
    pub fn len(&self) -> usize {
        self.table.len()
    }

    /// Returns whether there is no group.
    pub fn is_empty(&self) -> bool {
        self.table.is_empty()
    }

    /// Returns the number of flushes in progress.
    pub fn in_flight(&self) -> usize {
        self.in_progress.len()
    }

    /// Returns a snapshot for readers.
    pub fn snapshot(&self) -> cow_slab::Snapshot<Group> {
        self.table.snapshot()
    }

    pub(super) fn make(
        &mut self,
        now: Now,
        route: &Route,
        labels: Labels,
        members: Vec<AlertId>,
        starts_at: Timestamp,
    ) -> GroupId {
        let is_old = starts_at + route.group_wait < now.wall;
        let next_flush = if is_old { now.instant } else { now.instant + route.group_wait };
        let group = GroupId(self.table.insert(Group {
            route: route.id,
            key: Arc::from(route.group_key(&labels)),
            labels,
            members: Arc::new(members),
            muted_by: Arc::default(),
            route_labels: Labels::empty(),
            next_flush,
            flushes: 0,
            flight: None,
            phase: Phase::Same,
            next_same: None,
        }));
        self.index(group);
        self.timers.set(group, next_flush);
        group
    }

    pub(super) fn remove(&mut self, id: GroupId) -> Group {
        let group = self.table.remove(id.0).expect("the caller saw it");
        self.timers.clear(id);
        self.paced.remove(&id);
        if let Some(flush_id) = group.flight {
            self.in_progress.remove(&flush_id);
        }
        let key = xxh64(group.key.as_bytes());
        match self.by_key.get_mut(&key) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.by_key.remove(&key)),
        }
        let hash = group_hash(group.route, group.labels.as_bytes());
        let head = self.by_labels.get(&hash).copied();
        if head == Some(id) {
            match group.next_same {
                Some(next) => self.by_labels.insert(hash, next),
                None => self.by_labels.remove(&hash),
            };
            return group;
        }
        // After a change of routes it may be in no chain any more.
        let mut at = head;
        while let Some(previous) = at.and_then(|id| self.table.get(id.0)) {
            let next = previous.next_same;
            if next == Some(id) {
                let previous = at.and_then(|id| self.table.get_mut(id.0)).expect("just seen");
                previous.next_same = group.next_same;
                break;
            }
            at = next;
        }
        group
    }

    /// Indexes a group by its key, and by its route and labels.
    pub(super) fn index(&mut self, id: GroupId) {
        let group = self.table.get(id.0).expect("the caller has stored it");
        *self.by_key.get_or_insert_with(xxh64(group.key.as_bytes()), || 0) += 1;
        let hash = group_hash(group.route, group.labels.as_bytes());
        let next = self.by_labels.insert(hash, id);
        if group.next_same != next {
            self.table.get_mut(id.0).expect("just seen").next_same = next;
        }
    }
}

/// Finds the group of a route with these labels, given in packed form.
fn find(
    by_labels: &Map<u64, GroupId>,
    table: &cow_slab::Slab<Group>,
    route: RouteId,
    packed: &[u8],
) -> Option<GroupId> {
    let mut at = by_labels.get(&group_hash(route, packed)).copied();
    while let Some(id) = at {
        let group = table.get(id.0).expect("indexed groups exist");
        if group.route == route && group.labels.as_bytes() == packed {
            return Some(id);
        }
        at = group.next_same;
    }
    None
}

fn group_hash(route: RouteId, packed: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write_u32(route.0);
    hasher.write(packed);
    let hash = hasher.finish();
    // Force hash collisions in tests.
    if cfg!(test) { hash % 16 } else { hash }
}

//! When groups flush.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{
    id::GroupId,
    map::Map,
    time::{Instant, Now},
};
use campana_config::Config;
use campana_model::group::Group;
use campana_storage::persist::{GroupMark, GroupState};

use super::{
    State,
    group_timer::{self, GroupTimer},
};

impl State {
    /// Takes the next group whose flush is due, with the time at which it became due.
    pub fn pop_due(&mut self, now: Instant) -> Option<(GroupId, Instant)> {
        self.groups.pop_due(now, &self.config.tree)
    }

    /// Flushes the groups of the selected receivers now.
    pub fn flush_receivers(&mut self, now: Now, is_selected: impl Fn(&Arc<str>) -> bool) {
        for (id, group) in self.groups.snapshot().iter() {
            if is_selected(&self.config.tree.route(group.route).receiver) {
                self.groups.schedule_flush(GroupId(id), now.instant);
            }
        }
    }

    /// Flushes every group now, even one in its `group_wait`.
    pub fn flush_all(&mut self, now: Now) {
        for id in 0..self.groups.end() {
            self.groups.force_flush(GroupId(id), now.instant);
        }
    }

    /// Returns the persistent state of every group under a configuration, ascending.
    pub fn group_states(&self, now: Now, config: &Config) -> Vec<GroupTimer> {
        let mut states = Vec::with_capacity(self.groups.len());
        states.extend(
            self.groups.iter().map(|(_, group)| group_timer::state(now, group, &config.tree)),
        );
        states.sort_unstable();
        states
    }

    /// Returns the groups whose persistent state is not in `known`, which must be ascending.
    pub fn groups_not_in(&self, now: Now, known: &[GroupTimer]) -> Vec<GroupId> {
        let is_known = |group: &Group| {
            known.binary_search(&group_timer::state(now, group, &self.config.tree)).is_ok()
        };
        self.groups.iter().filter(|(_, group)| !is_known(group)).map(|(id, _)| id).collect()
    }

    /// Reserves capacity for the groups that are about to be restored.
    pub fn reserve_groups(&mut self, count: usize) {
        self.groups.reserve(count);
    }

    /// Continues the timers of the groups from the saved state, and returns their new states.
    pub fn resume_groups(
        &mut self,
        now: Now,
        saved: Vec<(GroupMark, GroupState)>,
    ) -> Vec<GroupTimer> {
        let mut states = Map::new();
        states.reserve(saved.len());
        for (mark, state) in saved {
            states.insert(mark, state);
        }
        // Each lookup is a cache miss. In a short loop of its own, the CPU overlaps several.
        let mark =
            |group: &Group| group_timer::mark(self.config.tree.route(group.route), &group.labels);
        let marks: Vec<_> = self.groups.iter().map(|(id, group)| (id, mark(group))).collect();
        let found: Vec<_> = marks.iter().map(|(_, mark)| states.get(mark).copied()).collect();
        let mut resumed = Vec::with_capacity(marks.len());
        for ((id, mark), state) in marks.into_iter().zip(found) {
            let group = self.groups.get(id).expect("just listed");
            let route = self.config.tree.route(group.route);
            if let Some(GroupState { next_flush, flushes }) = state {
                // A wall clock that was set back must not delay a flush indefinitely.
                let longest = route.group_interval.max(route.group_wait);
                let wait = next_flush.since(now.wall).min(longest);
                // A missed tick is flushed at once.
                self.groups.restore(now.instant, id, now.instant + wait, flushes);
            } else {
                self.groups.restore(now.instant, id, group.next_flush, 0);
            }
            let state = group_timer::timer(now, self.groups.get(id).expect("just listed"));
            resumed.push(GroupTimer { mark, state });
        }
        resumed
    }
}

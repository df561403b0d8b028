//! Group timers, as the journal and checkpoints store them for the next run.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use super::{Node, notification_log::NotificationLog};
use crate::{
    config::Config,
    cow::Snapshot,
    group::Group,
    hash::xxh64,
    id::GroupId,
    label::Labels,
    map::Map,
    persist::{GroupMark, GroupState, Image, Record, Urgency},
    route::{Route, Tree},
    time::{Now, Timestamp},
};

/// A snapshot of the state for a checkpoint. It shares memory with the running node. The groups'
/// next flush times are computed during encoding.
#[derive(Debug)]
pub struct Checkpoint {
    /// The state other than group timers and pending notifications.
    pub(super) image: Image,
    pub(super) log: NotificationLog,
    pub(super) groups: Snapshot<Group>,
    pub(super) config: Arc<Config>,
    pub(super) now: Now,
}

impl Checkpoint {
    /// Encodes the file.
    pub fn encode(self) -> Vec<u8> {
        let Self { image, log, groups, config, now } = self;
        let mut states = Vec::with_capacity(image.groups.len() + groups.len());
        states.extend(&image.groups);
        states.extend(groups.iter().map(|(_, group)| state(now, group, &config.tree)));
        Image { groups: states, intents: log.pending_records(), ..image }.encode()
    }
}

/// Returns the persistent state of a group.
pub(crate) fn state(now: Now, group: &Group, tree: &Tree) -> (GroupMark, GroupState) {
    // A late tick counts as due. An unfinished flush is due again, because its progress is unknown.
    let wait = group.next_flush.since(now.instant);
    let next_flush = if group.flight.is_some() { now.wall } else { now.wall + wait };
    let mark = mark(tree.route(group.route), &group.labels);
    (mark, GroupState { next_flush, flushes: group.flushes })
}

/// Returns an identifier of a group that is stable across restarts.
pub(super) fn mark(route: &Route, labels: &Labels) -> GroupMark {
    let parts = [route.key.as_bytes(), route.receiver.as_bytes(), labels.as_bytes()];
    let mut hashes = [0; 24];
    for (hash, part) in hashes.chunks_exact_mut(8).zip(parts) {
        hash.copy_from_slice(&xxh64(part).to_le_bytes());
    }
    GroupMark(xxh64(&hashes))
}

impl Node {
    /// Journals when a group flushes next.
    pub(super) fn note_group(&mut self, now: Now, id: GroupId) {
        let Some(group) = self.groups.get(id) else { return };
        let (mark, state) = state(now, group, &self.config.tree);
        self.storage.note(now.instant, &Record::Group(mark, state), Urgency::Later);
    }

    /// Records in the journal that the process is running.
    pub(super) fn note_running(&mut self, now: Now) {
        let (mark, state) = self.downtime.mark(now.wall);
        self.storage.note(now.instant, &Record::Group(mark, state), Urgency::Later);
    }

    /// Extends the alerts that were firing when the process stopped running, at a start or after a
    /// pause. Log entries from after `log_known_until` are newer than those alerts. Returns whether
    /// any end changed.
    pub(super) fn resume_alerts(
        &mut self,
        now: Now,
        stopped_at: Timestamp,
        log_known_until: Timestamp,
    ) -> bool {
        self.notifier.resume(log_known_until);
        let has_changed = self.downtime.resume(now.wall, stopped_at, &mut self.alerts);
        if has_changed {
            self.save_extension(now);
        }
        has_changed
    }

    /// Brings a checkpoint forward: the journal has the old ends of extended alerts, which would
    /// count as expired at the next start.
    pub(crate) fn save_extension(&mut self, now: Now) {
        self.storage.hasten_checkpoint(now.instant + Duration::from_secs(1));
    }

    /// Returns the persistent state of every group under a configuration, ascending.
    pub(super) fn group_states(&self, now: Now, config: &Config) -> Vec<(GroupMark, GroupState)> {
        let mut states = Vec::with_capacity(self.groups.len());
        states.extend(self.groups.iter().map(|(_, group)| state(now, group, &config.tree)));
        states.sort_unstable();
        states
    }

    /// Returns the groups whose persistent state is not in `known`, which must be ascending.
    pub(super) fn groups_not_in(
        &self,
        now: Now,
        known: &[(GroupMark, GroupState)],
    ) -> Vec<GroupId> {
        let is_known =
            |group: &Group| known.binary_search(&state(now, group, &self.config.tree)).is_ok();
        self.groups.iter().filter(|(_, group)| !is_known(group)).map(|(id, _)| id).collect()
    }

    /// Restores the saved timers of the groups, and journals all groups.
    pub(super) fn resume_groups(&mut self, now: Now, saved: Vec<(GroupMark, GroupState)>) {
        let mut states = Map::new();
        states.reserve(saved.len());
        for (mark, state) in saved {
            states.insert(mark, state);
        }
        let ids: Vec<GroupId> = self.groups.iter().map(|(id, _)| id).collect();
        for id in ids {
            let group = self.groups.get(id).expect("just listed");
            let route = self.config.tree.route(group.route);
            if let Some(&GroupState { next_flush, flushes }) =
                states.get(&mark(route, &group.labels))
            {
                // A wall clock that was set back must not delay a flush indefinitely.
                let longest = route.group_interval.max(route.group_wait);
                let wait = next_flush.since(now.wall).min(longest);
                // A missed tick is flushed at once.
                self.groups.restore(now.instant, id, now.instant + wait, flushes);
            } else {
                self.groups.restore(now.instant, id, group.next_flush, 0);
            }
            self.note_group(now, id);
        }
    }
}

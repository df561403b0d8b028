//! Group timers, as the journal and checkpoints store them for the next run.

use crate::{
    group::Group,
    hash::xxh64,
    label::Labels,
    persist::{GroupMark, GroupState},
    route::{Route, Tree},
    time::Now,
};

/// The persistent state of a group, with its identifier. Some facts about the process are stored in
/// this form too, as timers of groups that do not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct GroupTimer {
    pub(crate) mark: GroupMark,
    pub(crate) state: GroupState,
}

impl GroupTimer {
    /// Returns the form that an [`Image`](crate::persist::Image) holds.
    pub(in crate::engine) const fn into_pair(self) -> (GroupMark, GroupState) {
        (self.mark, self.state)
    }
}

/// Returns the persistent state of a group.
pub(crate) fn state(now: Now, group: &Group, tree: &Tree) -> GroupTimer {
    GroupTimer { mark: mark(tree.route(group.route), &group.labels), state: timer(now, group) }
}

/// Returns the persistent state of a group, without its identifier.
pub(super) fn timer(now: Now, group: &Group) -> GroupState {
    // A late tick counts as due. An unfinished flush is due again, because its progress is unknown.
    let wait = group.next_flush.since(now.instant);
    let next_flush = if group.flight.is_some() { now.wall } else { now.wall + wait };
    GroupState { next_flush, flushes: group.flushes }
}

/// Returns an identifier of a group that is stable across restarts.
pub(crate) fn mark(route: &Route, labels: &Labels) -> GroupMark {
    let parts = [route.key.as_bytes(), route.receiver.as_bytes(), labels.as_bytes()];
    let mut hashes = [0; 24];
    for (hash, part) in hashes.chunks_exact_mut(8).zip(parts) {
        hash.copy_from_slice(&xxh64(part).to_le_bytes());
    }
    GroupMark(xxh64(&hashes))
}

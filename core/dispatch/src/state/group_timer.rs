//! Group timers, as the journal and checkpoints store them for the next run.

use campana_base::{hash::xxh64, time::Now};
use campana_labels::Labels;
use campana_model::{
    group::Group,
    route::{Route, Tree},
};
use campana_storage::persist::{GroupMark, GroupState};

/// The persistent state of a group, with its identifier. Some facts about the process are stored in
/// this form too, as timers of groups that do not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupTimer {
    /// The group's identifier, which is stable across restarts.
    pub mark: GroupMark,
    /// The time of the group's next flush, and its flush count.
    pub state: GroupState,
}

impl GroupTimer {
    /// Returns the form that an [`Image`](campana_storage::persist::Image) holds.
    pub const fn into_pair(self) -> (GroupMark, GroupState) {
        (self.mark, self.state)
    }
}

/// Returns the persistent state of a group.
pub fn state(now: Now, group: &Group, tree: &Tree) -> GroupTimer {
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
pub fn mark(route: &Route, labels: &Labels) -> GroupMark {
    let parts = [route.key.as_bytes(), route.receiver.as_bytes(), labels.as_bytes()];
    let hashes = parts.map(|part| xxh64(part).to_le_bytes());
    GroupMark(xxh64(hashes.as_flattened()))
}

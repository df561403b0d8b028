//! Group timers, as the journal and checkpoints store them for the next run.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use super::{
    notification_log::{KnownConfig, OldPages},
    state::Downtime,
};
use crate::{
    config::Config,
    cow::{Snapshot, Sorted},
    group::Group,
    hash::xxh64,
    label::Labels,
    nflog::{Intent, Key, Pending, codec},
    on_call::OnCallSnapshot,
    persist::{GroupMark, GroupState, Image},
    route::{Route, Tree},
    time::Now,
};

/// A snapshot of the state for a checkpoint. It shares memory with the running engine. The
/// groups' next flush times are computed during encoding.
#[derive(Debug)]
pub struct Checkpoint {
    /// The state other than group timers and pending notifications.
    pub(super) image: Image,
    pub(super) pending: Sorted<Key, Pending>,
    pub(super) old_pages: OldPages,
    pub(super) retention: Duration,
    pub(super) known_config: Option<Arc<KnownConfig>>,
    pub(super) records: OnCallSnapshot,
    pub(super) groups: Snapshot<Group>,
    pub(super) config: Arc<Config>,
    pub(super) now: Now,
}

impl Checkpoint {
    /// Encodes the file.
    pub fn encode(self) -> Vec<u8> {
        let Self {
            image,
            pending,
            old_pages,
            retention,
            known_config,
            records,
            groups,
            config,
            now,
        } = self;
        let mut states = Vec::with_capacity(image.groups.len() + groups.len());
        states.extend(&image.groups);
        states.extend(Downtime::own_ends(&image.alerts));
        states.extend(groups.iter().map(|(_, group)| state(now, group, &config.tree).into_pair()));
        let pending = pending.iter().map(|(key, pending)| {
            (key.clone(), codec::encode_stored(image.nflog.notified(key), Some(pending), retention))
        });
        let known_config = known_config.as_deref().map(KnownConfig::encode);
        let mut encoded: Vec<_> = records
            .encode()
            .chain(pending)
            .chain(old_pages.encode(retention))
            .chain(known_config)
            .collect();
        encoded.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
        // On-call records, pending notifications and old pages have the format of log entries, but
        // are not in `image.nflog`. So they go into `Image::intents`, whose entries are written in
        // addition to the log's and replace those with the same key. `Intent::Doubted` is only the
        // wrapper for an encoded entry here: it marks no alert as unconfirmed.
        let intents = encoded.into_iter().map(|(key, entry)| (key, Intent::Doubted(entry.into())));
        Image { groups: states, intents: Sorted::from_ascending(intents), ..image }.encode()
    }
}

/// The persistent state of a group, with its identifier. Some facts about the process are stored in
/// this form too, as timers of groups that do not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct GroupTimer {
    pub(crate) mark: GroupMark,
    pub(crate) state: GroupState,
}

impl GroupTimer {
    /// Returns the form that an [`Image`] holds.
    pub(super) const fn into_pair(self) -> (GroupMark, GroupState) {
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

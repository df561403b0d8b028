//! The subject of a poll, and the rounds in which polls are made.

use core::time::Duration;

use campana_integrations::{Integration, follow::Query};

use crate::sender::hash_of;

/// The length of a round.
pub(super) const ROUND: Duration = Duration::from_secs(6);

/// A slow receipt is polled only in one of this many rounds. It is a prime, so that every member
/// gets such rounds.
pub(super) const SLOW_ROUNDS: u64 = 11;

/// One poll, which several messages may need.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Subject {
    pub(super) account: u64,
    pub(crate) query: Query,
    /// The hash of the sender, channel or room.
    pub(crate) origin: u64,
}

/// An account, and its sender, channel or room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Destination {
    pub(super) account: u64,
    pub(super) origin: u64,
}

impl Subject {
    pub(crate) fn new(integration: &Integration, query: Query) -> Option<Self> {
        let follower = integration.kind.follower()?;
        let account = hash_of(&follower.account());
        Some(Self { account, query, origin: hash_of(&follower.origin()) })
    }

    pub(super) const fn destination(&self) -> Destination {
        Destination { account: self.account, origin: self.origin }
    }
}

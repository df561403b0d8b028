//! This member's place in the order in which the members of a cluster notify.

use core::time::Duration;

use campana_base::time::Instant;
use campana_gossip::Cluster;

/// When it is this member's turn to notify.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Position {
    /// When the process started, or its cluster settled; `None` until then.
    ready_at: Option<Instant>,
    /// One peer timeout for each member before this one.
    head_start: Duration,
}

impl Position {
    #[inline]
    pub(crate) fn new(
        cluster: Option<&Cluster>,
        ready_at: Option<Instant>,
        peer_timeout: Duration,
    ) -> Self {
        let earlier_members = cluster.map_or(0, Cluster::position);
        let earlier_members = u32::try_from(earlier_members).unwrap_or(u32::MAX);
        Self { ready_at, head_start: peer_timeout.saturating_mul(earlier_members) }
    }

    /// Returns when this member may send a notification that has been pending `since` a time, once
    /// the cluster has settled.
    #[inline]
    pub(crate) fn turn(self, since: Instant) -> Option<Instant> {
        Some(since.max(self.ready_at?) + self.head_start)
    }

    /// Returns the head start of the members before this one. It is zero for the first member, and
    /// until the cluster has settled.
    pub(crate) fn lead(self, now: Instant) -> Duration {
        self.turn(now).map_or(Duration::ZERO, |turn| turn.since(now))
    }
}

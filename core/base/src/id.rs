//! Typed ids, which components exchange instead of references.

use core::fmt;

use serde::{Deserialize, Serialize};

macro_rules! ids {
    ($($(#[$doc:meta])* $name:ident($inner:ty);)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    )*};
}

ids! {
    /// A slot of the alert store. Reused after the alert is collected.
    AlertId(u32);
    /// One write to the journal.
    AppendId(u64);
    /// One API write. The runtime assigns the id, and the node sends exactly one reply.
    CallId(u64);
    /// One notification in flight to one integration.
    DeliveryId(u64);
    /// One flush of one group. Never reused.
    FlushId(u64);
    /// A slot of the group table. Reused after the group is gone.
    GroupId(u32);
    /// One file read.
    ReadId(u64);
    /// One write of the event recorder.
    RecordId(u64);
    /// One DNS lookup.
    ResolveId(u64);
    /// A node of the routing tree, in depth-first order.
    RouteId(u32);
    /// One file write.
    SaveId(u64);
    /// One outgoing request to a receiver.
    SendId(u64);
    /// One gossip stream. Inbound streams have [`StreamId::ACCEPTED`] set and are numbered by the
    /// runtime; outbound ones are numbered by the cluster.
    StreamId(u64);
    /// One pure computation that runs off the event loop.
    WorkId(u64);
}

/// The components of a node that read files and send requests. Each id encodes its requester.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requester {
    /// Notification delivery.
    Deliveries,
    /// The event recorder.
    Recorder,
    /// A configuration reload.
    Reload,
    /// The trace exporter.
    Tracer,
    /// A what-if job, which replays history with another configuration.
    WhatIf,
}

impl Requester {
    const ALL: [Self; 5] =
        [Self::Deliveries, Self::Recorder, Self::Reload, Self::Tracer, Self::WhatIf];

    const fn mark(self, n: u64) -> u64 {
        n * Self::ALL.len() as u64 + self as u64
    }

    const fn of(id: u64) -> Self {
        Self::ALL[(id % Self::ALL.len() as u64) as usize]
    }
}

impl ReadId {
    /// Creates the id of a component's `n`th file read.
    #[inline]
    pub const fn of(requester: Requester, n: u64) -> Self {
        Self(requester.mark(n))
    }

    /// Returns the component that requested the read.
    #[inline]
    pub const fn requester(self) -> Requester {
        Requester::of(self.0)
    }
}

impl SendId {
    /// Creates the id of a component's `n`th request.
    #[inline]
    pub const fn of(requester: Requester, n: u64) -> Self {
        Self(requester.mark(n))
    }

    /// Returns the component that issued the request.
    #[inline]
    pub const fn requester(self) -> Requester {
        Requester::of(self.0)
    }
}

/// What waits for the result of a job. The top byte of each [`WorkId`] encodes it.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WorkOwner {
    Deliveries,
    Cluster,
    Storage,
    Reload,
    Regrouping,
    DryRun,
    Observers,
    Nobody,
}

#[doc(hidden)]
impl WorkId {
    #[inline]
    pub const fn of(owner: WorkOwner, n: u64) -> Self {
        Self((owner as u64) << 56 | n)
    }

    #[inline]
    pub const fn number(self) -> u64 {
        self.0 & u64::MAX >> 8
    }

    #[inline]
    pub const fn owner(self) -> WorkOwner {
        use WorkOwner::*;
        [Deliveries, Cluster, Storage, Reload, Regrouping, DryRun, Observers, Nobody]
            [(self.0 >> 56) as usize % 8]
    }
}

impl StreamId {
    /// The bit that marks a stream opened by a peer.
    pub const ACCEPTED: u64 = 1 << 63;

    /// Creates the id of the `n`th stream that a peer opened.
    #[inline]
    pub const fn accepted(n: u64) -> Self {
        Self(n | Self::ACCEPTED)
    }
}

/// Generates unique sequential numbers.
#[derive(Clone, Debug, Default)]
pub struct Counter(u64);

impl Counter {
    /// Returns the next number, starting at 1.
    #[allow(clippy::should_implement_trait, reason = "it counts, and nobody loops over it")]
    #[inline]
    pub fn next(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }
}

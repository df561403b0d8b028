//! The purpose of a stream, and the reason for a full exchange.

use alloc::vec::Vec;
use core::net::SocketAddr;

use crate::{
    bulk::Batch,
    inbound::PeerState,
    member::{MemberId, Name},
};

/// The purpose of a stream.
#[derive(Debug)]
pub(super) enum Kind {
    /// An inbound TLS connection, which carries packets unless it turns out to be a stream. Holds
    /// the bytes of an incomplete frame.
    Framed(Vec<u8>),
    /// An outbound TLS connection for packets.
    Pipe,
    /// An inbound stream whose request is not complete yet.
    Served,
    /// An inbound stream whose peer sent its state and waits for the local one.
    Responding(PeerState),
    /// An outbound full exchange.
    Sync(SyncReason),
    /// An outbound TCP ping, with its sequence number and the name of its target.
    Ping(u32, Name),
    /// An outbound batch of records.
    Records(Batch),
    /// A chunk of the local state, pushed to a member that does not request chunks.
    ChunkPush(MemberId),
}

/// The reason for a full exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SyncReason {
    /// A configured peer, at startup.
    Join,
    /// A peer's name resolves to an address that no member has.
    Refresh,
    /// A peer that failed.
    Reconnect,
    /// A member that failed and returned on its own.
    Return,
    /// Periodically, with a random member or one that has yet to accept this node's address.
    Periodic,
    /// A member has more state than fits into one exchange.
    Chunk,
}

/// A queued full exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Dial {
    pub(super) to: SocketAddr,
    pub(super) reason: SyncReason,
}

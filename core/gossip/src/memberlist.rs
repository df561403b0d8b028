//! The messages of hashicorp/memberlist, which Alertmanager's gossip is made of.
//!
//! A packet (UDP, or one TLS frame) carries [`Message`]s; a stream (TCP) carries one
//! [`StreamMessage`] each way. Both are plain values here; the submodules encode and decode them,
//! and never panic on a peer's input.
//!
//! Anyone who can reach the cluster port can send arbitrary data. The limits in these modules keep
//! one packet or stream from costing more memory than the largest legitimate one. A packet or
//! stream that exceeds one is dropped.

pub(crate) mod body;
mod label;
mod lzw;
mod pack;
pub(crate) mod packet;
pub(crate) mod stream;

#[cfg(test)]
mod tests;

use alloc::{string::String, vec::Vec};
use core::net::SocketAddr;

pub use self::{
    body::encode_message,
    label::{LabelError, label_bytes},
    pack::UnpackError,
    packet::{
        COMPOUND_PARTS_MAX, GOSSIP_UNPACKED_BYTES_MAX, PART_OVERHEAD, PacketError, decode_packet,
        packet_room, packets, takes_checksum,
    },
    stream::{
        GOSSIP_PACKED_BYTES_MAX, StreamError, StreamReader, encode_stream, encode_stream_plainly,
    },
};

/// A member's supported versions, as in the field `Vsn`: the minimum, maximum and current version
/// of the protocol, then the same for the delegate.
pub type Vsn = [u8; 6];

/// The versions that Alertmanager announces; others accept no less.
pub const VSN: Vsn = [1, 5, 2, 0, 0, 0];

/// A message in a packet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// Checks whether a member is alive.
    Ping(Ping),
    /// Asks a third member to ping one that did not respond.
    IndirectPing(IndirectPing),
    /// Acknowledges a ping, or forwards the ack of an indirect one.
    Ack(Ack),
    /// Reports that the target of an indirect ping did not respond to the relay.
    Nack(Nack),
    /// A member is suspected to have failed.
    Suspect(Suspect),
    /// A member is alive.
    Alive(Alive),
    /// A member has failed or left.
    Dead(Dead),
    /// Bytes that only the application understands.
    User(Vec<u8>),
}

/// A message on a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamMessage {
    /// A ping by TCP, for when UDP appears to be dropped.
    Ping(Ping),
    /// The response to a ping.
    Ack(Ack),
    /// One side of a full state exchange.
    PushPull(PushPull),
    /// Bytes that only the application understands, too large for a packet.
    User(Vec<u8>),
    /// The other side could not decode the message it received.
    Err(String),
}

/// Checks whether a member is alive. The response is an [`Ack`] with the same sequence number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ping {
    /// The sender's sequence number for the probe.
    pub seq_no: u32,
    /// The name of the target member; empty matches any member.
    pub node: String,
    /// The address for the ack; `None` means the packet's sender.
    pub source: Option<SocketAddr>,
    /// The sender's name; empty if it was omitted.
    pub source_node: String,
}

/// Asks the recipient to ping `target` and to forward the ack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndirectPing {
    /// The sender's sequence number for the probe.
    pub seq_no: u32,
    /// The address to ping.
    pub target: SocketAddr,
    /// The name of the member at that address.
    pub node: String,
    /// Whether the sender wants a [`Nack`] if no ack arrives.
    pub nack: bool,
    /// The address for the ack; `None` means the packet's sender.
    pub source: Option<SocketAddr>,
    /// The sender's name; empty if it was omitted.
    pub source_node: String,
}

/// The response to a ping.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ack {
    /// The sequence number of the ping.
    pub seq_no: u32,
    /// Application data; Alertmanager sends none.
    pub payload: Vec<u8>,
}

/// A relay's report that its ping got no ack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Nack {
    /// The sequence number of the indirect ping.
    pub seq_no: u32,
}

/// A member did not respond to a probe.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspect {
    /// The incarnation of the suspected member.
    pub incarnation: u32,
    /// Its name.
    pub node: String,
    /// The name of the member that suspects it.
    pub from: String,
}

/// A member is alive at an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alive {
    /// The member's incarnation: of two messages about it, the higher one wins.
    pub incarnation: u32,
    /// Its name.
    pub node: String,
    /// Its listen address, for packets and streams.
    pub addr: SocketAddr,
    /// Application data; Alertmanager sends none.
    pub meta: Vec<u8>,
    /// Its supported versions; all 0 if the message held fewer than six.
    pub vsn: Vsn,
}

/// A member has failed; when `from` is the member itself, it has left.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dead {
    /// The incarnation of the dead member.
    pub incarnation: u32,
    /// Its name.
    pub node: String,
    /// The name of the member that declared it dead.
    pub from: String,
}

/// A member's full state: the member list and the application's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PushPull {
    /// Whether the dialler joins the cluster with this exchange; the response repeats it.
    pub join: bool,
    /// The members, the sender included.
    pub nodes: Vec<PushNode>,
    /// The application's state.
    pub user_state: Vec<u8>,
}

/// One member in a [`PushPull`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PushNode {
    /// Its name.
    pub name: String,
    /// Its listen address.
    pub addr: SocketAddr,
    /// Application data.
    pub meta: Vec<u8>,
    /// Its incarnation.
    pub incarnation: u32,
    /// Its state in the sender's view.
    pub state: NodeState,
    /// Its supported versions; all 0 if the message held fewer than six.
    pub vsn: Vsn,
}

/// The state of a member. The numbers are those on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NodeState {
    /// The member responds.
    Alive = 0,
    /// The member did not respond to a probe.
    Suspect = 1,
    /// The member has failed.
    Dead = 2,
    /// The member announced that it leaves.
    Left = 3,
}

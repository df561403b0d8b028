//! Packets: one or more messages in layers. From the outside in: label, checksum, compression,
//! compound, messages.

use alloc::vec::Vec;

use thiserror::Error;

use super::{
    Dead, Message, Suspect, Vsn,
    body::{self, kind},
    label::{LabelError, label_bytes, strip_label, write_label},
    pack::{UnpackError, pack, read_packed, unpack},
};
use crate::msgpack::{MsgpackError, Reader};

/// Maximum bytes of an outgoing packet without its checksum, as in Alertmanager; fits the usual
/// Ethernet MTU of 1500.
pub(crate) const GOSSIP_PACKET_BYTES: usize = 1400;

/// Maximum decompressed bytes of one received packet, summed over all compression layers. Peers
/// send at most `GOSSIP_PACKET_BYTES`, so this only stops decompression bombs.
pub const GOSSIP_UNPACKED_BYTES_MAX: usize = 256 << 10;

/// Maximum nesting of compound and compressed messages in one packet. Peers use two layers.
pub(crate) const GOSSIP_NESTING_MAX: u32 = 4;

/// The maximum number of messages in a compound: the count is one byte.
pub const COMPOUND_PARTS_MAX: usize = 255;

/// The size of a compound's header: its type and the number of parts.
const COMPOUND_HEADER: usize = 2;

/// The overhead of each part of a compound: its length prefix.
pub const PART_OVERHEAD: usize = 2;

/// The minimum size at which compression is tried; memberlist always tries. Pings and acks are
/// smaller: compressing them saves a few bytes at most, and would be most of the packet's cost on
/// both sides.
const PACKED_FROM: usize = 128;

/// Why a packet, or a part of it, was dropped.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum PacketError {
    /// It is not a packet of this cluster.
    #[error(transparent)]
    Label(#[from] LabelError),
    /// A packet, or a part of one, has no bytes.
    #[error("empty message")]
    Empty,
    /// The checksum does not match.
    #[error("checksum does not match")]
    Checksum,
    /// There is no such kind of message, or it does not belong in a packet.
    #[error("message type {0} is not valid in a packet")]
    Kind(u8),
    /// The body of a message could not be read.
    #[error("message of type {kind}: {error}")]
    Body {
        /// The kind's number on the wire.
        kind: u8,
        /// What is wrong.
        error: MsgpackError,
    },
    /// A compound ends before its last part.
    #[error("truncated compound message")]
    Truncated,
    /// Compressed bytes could not be unpacked.
    #[error(transparent)]
    Unpack(#[from] UnpackError),
    /// There are too many layers of compounds and compression.
    #[error("message nested more than {GOSSIP_NESTING_MAX} levels deep")]
    Nesting,
}

/// Returns the bytes available for messages in a packet; each needs [`PART_OVERHEAD`] in addition
/// to its length.
pub const fn packet_room(label: &[u8]) -> usize {
    GOSSIP_PACKET_BYTES - COMPOUND_HEADER - label_bytes(label)
}

/// Returns whether packets to a member of these versions carry a checksum.
///
/// memberlist adds one only when it sends to a known member: gossip, and the ping of a suspected
/// member. Packets to a bare address (pings, acks) have none.
pub const fn takes_checksum(vsn: &Vsn) -> bool {
    vsn[1] >= 5
}

/// Frames messages that [`encode_message`](super::encode_message) wrote as packets: one, unless
/// there are more than [`COMPOUND_PARTS_MAX`] parts.
///
/// Several parts form a compound; a single one is sent as is. As in memberlist, the result is
/// compressed if that makes it smaller, unless it is small anyway. Then the checksum is added if
/// `checksum` is set, and the label, of at most 255 bytes, if there is one. The caller keeps the
/// parts within [`packet_room`].
pub fn packets<'a, P: AsRef<[u8]>>(
    label: &'a [u8],
    parts: &'a [P],
    checksum: bool,
) -> impl Iterator<Item = Vec<u8>> + 'a {
    parts.chunks(COMPOUND_PARTS_MAX).map(move |parts| packet(label, parts, checksum))
}

fn packet<P: AsRef<[u8]>>(label: &[u8], parts: &[P], checksum: bool) -> Vec<u8> {
    let mut plain = Vec::with_capacity(GOSSIP_PACKET_BYTES);
    if let [part] = parts {
        plain.extend_from_slice(part.as_ref());
    } else {
        plain.push(kind::COMPOUND);
        plain.push(parts.len() as u8);
        for part in parts {
            let len = u16::try_from(part.as_ref().len()).expect("packet_room bounds the parts");
            plain.extend_from_slice(&len.to_be_bytes());
        }
        for part in parts {
            plain.extend_from_slice(part.as_ref());
        }
    }
    let packed = (plain.len() >= PACKED_FROM).then(|| pack(&plain));
    let body = packed.filter(|packed| packed.len() < plain.len()).unwrap_or(plain);
    let mut out = Vec::with_capacity(label_bytes(label) + 5 + body.len());
    write_label(label, &mut out);
    if checksum {
        out.push(kind::CRC);
        out.extend_from_slice(&crc32fast::hash(&body).to_be_bytes());
    }
    out.extend_from_slice(&body);
    out
}

/// Reads a packet and appends its messages to `out`.
///
/// # Errors
/// The first error. As in memberlist, a malformed part of a compound does not affect the others:
/// the decodable messages are in `out` even then.
pub fn decode_packet(
    label: &[u8],
    bytes: &[u8],
    out: &mut Vec<Message>,
) -> Result<(), PacketError> {
    let mut bytes = strip_label(label, bytes)?;
    if let [kind::CRC, a, b, c, d, rest @ ..] = bytes {
        if crc32fast::hash(rest) != u32::from_be_bytes([*a, *b, *c, *d]) {
            return Err(PacketError::Checksum);
        }
        bytes = rest;
    }
    let mut unpack_budget = GOSSIP_UNPACKED_BYTES_MAX;
    decode_layer(bytes, GOSSIP_NESTING_MAX, &mut unpack_budget, out)
}

fn decode_layer(
    bytes: &[u8],
    layers: u32,
    unpack_budget: &mut usize,
    out: &mut Vec<Message>,
) -> Result<(), PacketError> {
    let (&kind, rest) = bytes.split_first().ok_or(PacketError::Empty)?;
    if !matches!(kind, kind::COMPOUND | kind::COMPRESS) {
        out.push(decode_message(kind, rest)?);
        return Ok(());
    }
    let layers = layers.checked_sub(1).ok_or(PacketError::Nesting)?;
    if kind == kind::COMPRESS {
        let (algorithm, packed) = read_packed(&mut Reader::new(rest))
            .map_err(|error| PacketError::Body { kind, error })?;
        // A failure uses up the budget, so nothing more is decompressed after it.
        let limit = core::mem::take(unpack_budget);
        let plain = unpack(algorithm, &packed, limit)?;
        *unpack_budget = limit - plain.len();
        return decode_layer(&plain, layers, unpack_budget, out);
    }
    let (&count, rest) = rest.split_first().ok_or(PacketError::Truncated)?;
    let (lens, mut parts) =
        rest.split_at_checked(2 * usize::from(count)).ok_or(PacketError::Truncated)?;
    let mut result = Ok(());
    for len in lens.as_chunks().0 {
        let len = usize::from(u16::from_be_bytes(*len));
        let Some((part, rest)) = parts.split_at_checked(len) else {
            return result.and(Err(PacketError::Truncated));
        };
        parts = rest;
        result = result.and(decode_layer(part, layers, unpack_budget, out));
    }
    result
}

fn decode_message(kind: u8, bytes: &[u8]) -> Result<Message, PacketError> {
    let r = &mut Reader::new(bytes);
    match kind {
        kind::PING => body::read_ping(r).map(Message::Ping),
        kind::INDIRECT_PING => body::read_indirect_ping(r).map(Message::IndirectPing),
        kind::ACK => body::read_ack(r).map(Message::Ack),
        kind::NACK => body::read_nack(r).map(Message::Nack),
        kind::ALIVE => body::read_alive(r).map(Message::Alive),
        kind::SUSPECT => body::read_accusation(r)
            .map(|(incarnation, node, from)| Message::Suspect(Suspect { incarnation, node, from })),
        kind::DEAD => body::read_accusation(r)
            .map(|(incarnation, node, from)| Message::Dead(Dead { incarnation, node, from })),
        kind::USER => return Ok(Message::User(bytes.to_vec())),
        _ => return Err(PacketError::Kind(kind)),
    }
    .map_err(|error| PacketError::Body { kind, error })
}

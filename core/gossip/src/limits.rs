//! The limits that this crate enforces, with the reason for each value.
//!
//! Anyone who can reach the cluster port can send arbitrary data. These limits keep one
//! packet or stream from costing more memory than the largest legitimate one. A packet or stream
//! that exceeds one is dropped.

use core::time::Duration;

/// Maximum cardinality of a metric label whose values clients choose (alert names, group keys).
/// Keeps a scrape below a few megabytes; further values are counted under one shared value.
pub const METRIC_LABEL_VALUES_MAX: usize = 10_000;

/// Maximum bytes of an outgoing packet without its checksum, as in Alertmanager; fits the usual
/// Ethernet MTU of 1500.
pub const GOSSIP_PACKET_BYTES: usize = 1400;

/// Maximum decompressed bytes of one received packet, summed over all compression layers. Peers
/// send at most [`GOSSIP_PACKET_BYTES`], so this only stops decompression bombs.
pub const GOSSIP_UNPACKED_BYTES_MAX: usize = 256 << 10;

/// Maximum nesting of compound and compressed messages in one packet. Peers use two layers.
pub const GOSSIP_NESTING_MAX: u32 = 4;

/// Maximum bytes of a member's name. More than any host name.
pub const GOSSIP_NAME_BYTES_MAX: usize = 1024;

/// Maximum bytes of a member's metadata, as in memberlist.
pub const GOSSIP_META_BYTES_MAX: usize = 512;

/// Maximum bytes of one structure on a stream, such as a member or a header; fits the longest name
/// and metadata plus unknown fields.
pub const GOSSIP_STRUCT_BYTES_MAX: usize = 8 << 10;

/// Maximum bytes of an error message on a stream; a longer one is rejected.
pub const GOSSIP_ERROR_BYTES_MAX: usize = 4 << 10;

/// Maximum members in one state exchange. Far above any Alertmanager cluster; memberlist itself
/// allows a million.
pub const GOSSIP_NODES_MAX: usize = 10_000;

/// Maximum bytes of application state that a peer may send in one exchange, and of one user message
/// on a stream. Alertmanager versions other than 0.34 send their whole state at once, and 200,000
/// silences take this much. A larger state is rejected, and this node reports an incomplete sync.
pub const GOSSIP_STATE_BYTES_MAX: usize = 256 << 20;

/// Maximum bytes of records that this node sends in one exchange to a peer that expects the whole
/// state at once; the rest follows in chunks. Alertmanager 0.34 rejects more than 20 MiB.
pub const GOSSIP_STATE_SENT_MAX: usize = 16 << 20;

/// Bytes of records per chunk of a state transfer, between members that request chunks one by one.
/// Large enough to outweigh the cost of the request, and small enough for a slow link.
pub const GOSSIP_CHUNK_BYTES: usize = 2 << 20;

/// Chunk bytes per record of the state, if that gives larger chunks, up to
/// [`GOSSIP_CHUNK_BYTES_MAX`]. Chunks grow with the state because both sides scan all their records
/// for each chunk.
pub const GOSSIP_CHUNK_BYTES_PER_RECORD: usize = 8;

/// Maximum bytes of records per chunk: at 10 Mbit/s it arrives within the usual stream timeout.
pub const GOSSIP_CHUNK_BYTES_MAX: usize = 8 << 20;

/// Maximum digests by which members compare their records, 8 bytes each. Beyond a million records
/// each digest covers more of them, so more are transferred per missing record.
pub const GOSSIP_DIGESTS_MAX: usize = 1 << 16;

/// Maximum total time that a joining node waits for its peers' state, even while the transfer makes
/// progress, before it notifies without it. A gigabyte takes two minutes on a typical network.
pub const GOSSIP_STATE_WAIT_MAX: Duration = Duration::from_secs(600);

/// Names whose two addresses are probed at once. Further announcements are ignored; the member
/// repeats its own with the next full exchange.
pub(crate) const GOSSIP_ADDRESS_CHECKS_MAX: usize = 16;

/// Maximum members that receive a chunked state transfer concurrently; others are queued.
pub const GOSSIP_FEEDS_MAX: usize = 4;

/// Maximum decompressed bytes of a stream: the state plus the member list.
pub const GOSSIP_STREAM_BYTES_MAX: usize = GOSSIP_STATE_BYTES_MAX + (4 << 20);

/// Bytes that a stream may decompress to regardless of its compressed size. Above this, the ratio
/// is limited to [`GOSSIP_UNPACKED_FACTOR_MAX`], which makes decompression bombs costly to send.
pub const GOSSIP_UNPACKED_FREE_BYTES: usize = 24 << 20;

/// Maximum compression ratio of a stream above [`GOSSIP_UNPACKED_FREE_BYTES`]. Records compress far
/// less, even with identical strings, since each has a unique key.
pub const GOSSIP_UNPACKED_FACTOR_MAX: usize = 64;

/// Maximum bytes of a compressed stream. Compression can expand its input by half.
pub const GOSSIP_PACKED_BYTES_MAX: usize = GOSSIP_STREAM_BYTES_MAX / 2 * 3;

/// Maximum total bytes buffered for incomplete streams from peers: two of the largest. A stream
/// that would exceed the limit is closed.
pub const GOSSIP_HELD_BYTES_MAX: usize = 2 * GOSSIP_PACKED_BYTES_MAX;

/// Maximum bytes of one frame of the TLS transport. A frame holds one packet; the rest is names.
pub const GOSSIP_FRAME_BYTES_MAX: usize = 128 << 10;

/// Maximum bytes of one record in a peer's state or a state file, as in Alertmanager; a larger one
/// is rejected.
pub const MESH_RECORD_BYTES_MAX: usize = 4 << 20;

/// Maximum members of the gossip cluster, including dead ones that are not yet removed: as many as
/// fit in one full exchange. Further unknown members are ignored.
pub const GOSSIP_MEMBERS_MAX: usize = GOSSIP_NODES_MAX;

/// Maximum failed peers that are kept for reconnection; beyond that, the one that failed first is
/// dropped. Bounds the state left behind by unknown nodes that keep joining and leaving.
pub const GOSSIP_FAILED_PEERS_MAX: usize = 1024;

/// Maximum concurrent indirect pings relayed for other members. Further requests are dropped, and
/// the requester counts the missing nack against its own health. Healthy members request at most
/// three per second each.
pub const GOSSIP_RELAYS_MAX: usize = 4096;

/// Maximum cluster size at which each record is sent directly to every member, which covers most
/// Alertmanager clusters. In larger ones, a few random members get it and pass it on.
pub const GOSSIP_FULL_FANOUT_MAX: usize = 8;

/// Maximum records queued for gossip packets. The queue is pruned to this size every 15 minutes, as
/// in Alertmanager; other members' records beyond it are not relayed, and arrive by full exchange.
pub const GOSSIP_QUEUE_MAX: usize = 4096;

/// Maximum records of a full exchange that are relayed; other members get the rest through their
/// own exchanges. Keeps a joining node from rebroadcasting its whole state.
pub const GOSSIP_FULL_STATE_RELAYS_MAX: usize = 128;

/// Maximum bytes of records queued per key for sending by stream; beyond that, the oldest are
/// dropped and arrive by full exchange. A storm of 50,000 notifications fits.
pub const GOSSIP_BULK_BYTES_MAX: usize = 16 << 20;

/// Maximum bytes of records per stream; the rest waits for the next one. Far below the limit of any
/// peer (20 MiB), and large enough for a storm of 5,000 notifications.
pub const GOSSIP_BULK_MESSAGE_BYTES: usize = 1 << 20;

/// Maximum concurrent outbound record streams; further members are queued.
pub const GOSSIP_BULK_STREAMS_MAX: usize = 64;

/// Maximum concurrent outbound full exchanges; further peers are queued.
pub const GOSSIP_DIALS_MAX: usize = 16;

/// Maximum concurrent inbound gossip streams; further ones are closed immediately.
pub const GOSSIP_STREAMS_MAX: usize = 512;

/// Maximum concurrent inbound full exchanges, as in memberlist; further ones are closed.
pub const GOSSIP_INBOUND_SYNCS_MAX: usize = 128;

/// Maximum gossip log topics that are remembered to suppress repeated lines for some minutes.
/// Further topics are only counted.
pub const GOSSIP_LOG_TOPICS_MAX: usize = 256;

/// Maximum TLS connections for gossip packets in each direction, as in Alertmanager. With more
/// peers, the least recently written connection is closed.
pub const GOSSIP_PIPES_MAX: usize = 1024;

/// Maximum packets queued while a TLS connection opens; further ones are dropped, as with UDP.
pub const GOSSIP_PIPE_PACKETS_MAX: usize = 64;

// Released names, which new code does not use.
#[deprecated(note = "renamed")]
#[doc(hidden)]
pub use self::{
    GOSSIP_CHUNK_BYTES as GOSSIP_PIECE_BYTES, GOSSIP_CHUNK_BYTES_MAX as GOSSIP_PIECE_BYTES_MAX,
    GOSSIP_CHUNK_BYTES_PER_RECORD as GOSSIP_PIECE_BYTES_PER_RECORD,
    GOSSIP_DIGESTS_MAX as GOSSIP_SUMS_MAX, GOSSIP_FULL_FANOUT_MAX as GOSSIP_TELLS_ALL_MAX,
    GOSSIP_INBOUND_SYNCS_MAX as GOSSIP_ANSWERS_MAX, GOSSIP_LOG_TOPICS_MAX as GOSSIP_NAMES_TOLD_MAX,
};

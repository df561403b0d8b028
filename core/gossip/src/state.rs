//! Selection and encoding of the records of the full state that a peer gets.
//!
//! Records are sent in priority order, as many as fit, and a cursor into that order marks where to
//! resume. A peer that sends a digest of its records gets only those it may lack. Selection and
//! encoding are a pure computation, so the caller can run them on any thread.

use alloc::{string::String, vec::Vec};
use core::time::Duration;

use campana_base::{id::StreamId, protobuf::MESH_RECORD_BYTES_MAX, time::Timestamp};

use crate::{
    bulk::GOSSIP_BULK_MESSAGE_BYTES,
    digest::Digest,
    memberlist::{PushNode, PushPull, StreamMessage, encode_stream, encode_stream_plainly},
    part,
    payload::{FrameCursor, Outline, write_clock, write_uptime},
};

/// Maximum bytes of records that this node sends in one exchange to a peer that expects the whole
/// state at once; the rest follows in chunks. Alertmanager 0.34 rejects more than 20 MiB.
pub(crate) const GOSSIP_STATE_SENT_MAX: usize = 16 << 20;

/// Bytes of records per chunk of a state transfer, between members that request chunks one by one.
/// Large enough to outweigh the cost of the request, and small enough for a slow link.
pub(crate) const GOSSIP_CHUNK_BYTES: usize = 2 << 20;

/// Chunk bytes per record of the state, if that gives larger chunks, up to
/// [`GOSSIP_CHUNK_BYTES_MAX`]. Chunks grow with the state because both sides scan all their records
/// for each chunk.
pub(crate) const GOSSIP_CHUNK_BYTES_PER_RECORD: usize = 8;

/// Maximum bytes of records per chunk: at 10 Mbit/s it arrives within the usual stream timeout.
pub(crate) const GOSSIP_CHUNK_BYTES_MAX: usize = 8 << 20;

/// Maximum bytes of records in the request of a periodic exchange between members that compare
/// digests. Of a larger state, only the differing records are pushed, after the response.
const PERIODIC_STATE_BYTES: usize = 4 << 10;

/// The size of the length prefix of a record near the maximum size.
pub(super) const LENGTH_BYTES: usize = 4;

/// The number of records sorted at a time: a chunk holds about this many small ones.
const SORTED_AT_ONCE: usize = if cfg!(test) { 50 } else { 32 << 10 };

/// A record of the full state, as the caller stores it.
pub trait Record {
    /// Appends the record, with its length.
    fn encode(&self, out: &mut Vec<u8>);

    /// Returns the record's name for log messages.
    fn name(&self) -> String;
}

/// A record, with the metadata that decides whether and when it is sent.
#[derive(Clone, Copy, Debug)]
pub struct RecordInfo<R> {
    /// The key of its state.
    pub key: &'static str,
    /// Its priority; 0 is sent first.
    pub rank: u8,
    /// The hash of its name, the same on every member.
    pub name: u64,
    /// The hash of its content, the same on every member that has this version.
    pub version: u64,
    /// When it last changed; within a rank the newest is sent first.
    pub changed_at: Timestamp,
    /// The record.
    pub record: R,
}

impl<R> RecordInfo<R> {
    fn cursor(&self) -> FrameCursor {
        // Timestamps are signed; flipping the sign bit preserves their order.
        let since_first = self.changed_at.as_nanos().cast_unsigned() ^ (1 << 63);
        FrameCursor { rank: self.rank, age: u64::MAX - since_first, name: self.name }
    }
}

/// The selection of the full state that a stream must carry.
#[derive(Clone, Debug)]
pub struct StateRequest {
    pub(super) stream: StreamId,
    pub(super) form: StateMessage,
    /// The cluster's label, if this side opened the stream.
    pub(super) label: Vec<u8>,
    /// This node's name.
    pub(super) from: String,
    /// The cluster's uptime, as this node knows it.
    pub(super) uptime: Duration,
    /// This node's wall clock.
    pub(super) now: Timestamp,
    /// The digest of the peer's records, if it sent one.
    pub(super) theirs: Option<Digest>,
    /// Records up to this cursor are skipped: the peer has them or does not want them.
    pub(super) after: FrameCursor,
}

/// The kind of message that carries a state.
#[derive(Clone, Debug)]
pub(super) enum StateMessage {
    /// The request of an exchange that this node initiated. A peer that is known to request chunks
    /// gets all records or none.
    Request { join: bool, nodes: Vec<PushNode>, requests_chunks: bool },
    /// A request for the peer's records after the cursor.
    ChunkRequest { nodes: Vec<PushNode> },
    /// The response to a peer, which may or may not request further chunks.
    Response { join: bool, nodes: Vec<PushNode>, requests_chunks: bool },
    /// A chunk with records of one key, pushed to a peer that does not request chunks.
    ChunkPush,
}

/// The records that [`StateRequest::give`] selected, encoded for a stream.
#[derive(Clone, Debug)]
pub struct StateChunk {
    pub(super) stream: StreamId,
    /// The whole stream; empty if there is nothing to push.
    pub(super) bytes: Vec<u8>,
    /// The size of the state in the stream, in bytes.
    pub(super) state_bytes: usize,
    /// The cursor to resume from, if records remain.
    pub(super) next: Option<FrameCursor>,
    /// Whether the peer's records differ from the local ones.
    pub(super) differs: bool,
    /// Records that are too large for any peer, with their sizes.
    pub(super) too_large: Vec<(&'static str, String, usize)>,
}

/// The selected records.
#[derive(Debug, Default)]
struct Selection {
    parts: Vec<(&'static str, Vec<u8>)>,
    next: Option<FrameCursor>,
    too_large: Vec<(&'static str, String, usize)>,
}

impl StateRequest {
    /// Selects from all records of the states `keys`, and encodes the message.
    pub fn give<R: Record>(
        self,
        keys: &[&'static str],
        mut records: Vec<RecordInfo<R>>,
    ) -> StateChunk {
        let mut sums = self.sums(&records);
        let budget = self.budget(records.len());
        let mut differs = false;
        if let Some(theirs) = &self.theirs {
            let mut ours = theirs.empty_like();
            records.iter().for_each(|record| ours.add(record.name, record.version));
            differs = ours != *theirs;
            records.retain(|record| ours.differ_at(theirs, record.name));
            if differs && matches!(self.form, StateMessage::Response { join: false, .. }) {
                sums = ours.encode();
            }
        }
        if matches!(self.form, StateMessage::ChunkRequest { .. }) {
            records.clear();
        }
        records.retain(|record| record.cursor() > self.after);
        let mut chosen = self.choose(keys, &mut records, budget);
        if matches!(self.form, StateMessage::Request { requests_chunks: true, .. })
            && chosen.next.is_some()
        {
            chosen.parts.iter_mut().for_each(|(_, data)| data.clear());
            chosen.next = Some(FrameCursor::default());
        }
        let (state_bytes, bytes) = self.message(&chosen, sums);
        let Self { stream, .. } = self;
        let Selection { next, too_large, .. } = chosen;
        StateChunk { stream, bytes, state_bytes, next, differs, too_large }
    }

    /// Returns the encoded digest of the records if this is a request, so that the peer can respond
    /// with the missing ones.
    fn sums<R>(&self, records: &[RecordInfo<R>]) -> Vec<u8> {
        if !matches!(self.form, StateMessage::Request { .. } | StateMessage::ChunkRequest { .. }) {
            return Vec::new();
        }
        let mut sums = Digest::for_records(records.len());
        records.iter().for_each(|record| sums.add(record.name, record.version));
        sums.encode()
    }

    /// Returns the byte budget of one message for a state with this many records.
    fn budget(&self, records: usize) -> usize {
        match self.form {
            StateMessage::Request { requests_chunks: false, .. }
            | StateMessage::Response { requests_chunks: false, .. } => GOSSIP_STATE_SENT_MAX,
            StateMessage::ChunkPush => GOSSIP_BULK_MESSAGE_BYTES,
            StateMessage::Request { join: false, .. } => PERIODIC_STATE_BYTES,
            StateMessage::Request { .. } | StateMessage::ChunkRequest { .. } => GOSSIP_CHUNK_BYTES,
            StateMessage::Response { .. } => (records * GOSSIP_CHUNK_BYTES_PER_RECORD)
                .clamp(GOSSIP_CHUNK_BYTES, GOSSIP_CHUNK_BYTES_MAX),
        }
    }

    /// Encodes records in priority order until the budget is used up.
    fn choose<R: Record>(
        &self,
        keys: &[&'static str],
        records: &mut [RecordInfo<R>],
        budget: usize,
    ) -> Selection {
        let mut chosen = Selection::default();
        chosen.parts.extend(keys.iter().map(|&key| (key, Vec::new())));
        let mut last = self.after;
        let mut bytes = 0;
        let mut last_key = None;
        for listed in in_order(records) {
            let part = chosen.parts.iter_mut().find(|(key, _)| *key == listed.key);
            let (key, data) = part.expect("the caller names the keys of its records");
            let start = data.len();
            listed.record.encode(data);
            let len = data.len() - start;
            if len > MESH_RECORD_BYTES_MAX + LENGTH_BYTES {
                data.truncate(start);
                chosen.too_large.push((*key, listed.record.name(), len));
                last = listed.cursor();
                continue;
            }
            let is_other = last_key.is_some_and(|last| last != *key);
            if (bytes > 0 && bytes + len > budget)
                || (is_other && matches!(self.form, StateMessage::ChunkPush))
            {
                data.truncate(start);
                chosen.next = Some(last);
                break;
            }
            bytes += len;
            last = listed.cursor();
            last_key = Some(*key);
        }
        chosen
    }

    /// Returns the size of the state and the encoded stream.
    fn message(&self, chosen: &Selection, sums: Vec<u8>) -> (usize, Vec<u8>) {
        let (join, nodes, has_outline) = match &self.form {
            StateMessage::ChunkPush => {
                let Some((key, data)) = chosen.parts.iter().find(|(_, data)| !data.is_empty())
                else {
                    return (0, Vec::new());
                };
                let message = part::encode(key, data);
                return (message.len(), encode_stream(&self.label, &StreamMessage::User(message)));
            }
            StateMessage::Request { join, nodes, .. } => (*join, nodes, true),
            StateMessage::ChunkRequest { nodes } => (false, nodes, true),
            StateMessage::Response { join, nodes, requests_chunks } => {
                (*join, nodes, *requests_chunks)
            }
        };
        let mut user_state = part::encode_full(&chosen.parts);
        if has_outline {
            let after =
                matches!(self.form, StateMessage::ChunkRequest { .. }).then_some(self.after);
            // The peer need not request what is pushed to it.
            let will_push = matches!(
                self.form,
                StateMessage::Request { join: false, requests_chunks: true, .. }
            );
            let outline = Outline {
                from: &self.from,
                sums: &sums,
                after,
                next: chosen.next.filter(|_| !will_push),
            };
            outline.encode(&mut user_state);
            write_uptime(&mut user_state, self.uptime);
            write_clock(&mut user_state, self.now);
        }
        let state_bytes = user_state.len();
        let message = PushPull { join, nodes: nodes.clone(), user_state };
        // Members that request chunks are spared decompression, including that of the digest, which
        // does not compress.
        let encode = match self.form {
            StateMessage::Request { requests_chunks: true, .. }
            | StateMessage::ChunkRequest { .. }
            | StateMessage::Response { requests_chunks: true, .. } => encode_stream_plainly,
            StateMessage::Request { .. }
            | StateMessage::Response { .. }
            | StateMessage::ChunkPush => encode_stream,
        };
        (state_bytes, encode(&self.label, &StreamMessage::PushPull(message)))
    }
}

/// Returns the records in sending order. They are sorted lazily, because one chunk holds only a few
/// percent of a million records.
fn in_order<R>(mut rest: &mut [RecordInfo<R>]) -> impl Iterator<Item = &RecordInfo<R>> {
    let blocks = core::iter::from_fn(move || {
        let last = rest.len().min(SORTED_AT_ONCE).checked_sub(1)?;
        rest.select_nth_unstable_by_key(last, RecordInfo::cursor);
        let block = rest.split_off_mut(..=last)?;
        block.sort_unstable_by_key(RecordInfo::cursor);
        Some(&*block)
    });
    blocks.flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Kilobyte;

    impl Record for Kilobyte {
        fn encode(&self, out: &mut Vec<u8>) {
            out.extend_from_slice(&[0; 1024]);
        }

        fn name(&self) -> String {
            String::new()
        }
    }

    #[test]
    fn chunks_grow_with_the_state_up_to_a_limit() {
        // The peer has all but the last 10 MiB.
        for (count, mebibytes) in [(20_000, 2), (1 << 19, 4), (1_200_000, 8)] {
            let listed = |name| RecordInfo {
                key: "t",
                rank: 0,
                name,
                version: 0,
                changed_at: Timestamp::EPOCH,
                record: Kilobyte,
            };
            let wanted = StateRequest {
                uptime: Duration::ZERO,
                now: Timestamp::EPOCH,
                stream: StreamId(1),
                form: StateMessage::Response {
                    join: false,
                    nodes: Vec::new(),
                    requests_chunks: true,
                },
                label: Vec::new(),
                from: "a".into(),
                theirs: None,
                after: listed(count - 10_240).cursor(),
            };
            let given = wanted.give(&["t"], (0..count).map(listed).collect());
            assert!(given.state_bytes.abs_diff(mebibytes << 20) < 2048, "{}", given.state_bytes);
            assert!(given.next.is_some());
        }
    }
}

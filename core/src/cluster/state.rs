//! Which records of the whole state a peer gets, and the message that takes them there.
//!
//! Records travel in the order of what matters most, as many as there is room for, and a place in
//! that order says where to go on. Who tells the sums of what it has gets only what it may lack.
//! The choice and the message are a pure computation, so that the owner of the cluster can do it on
//! any thread.

use alloc::{string::String, vec::Vec};

use super::{part, sums::Sums};
use crate::{
    id::StreamId,
    limits::{
        GOSSIP_BULK_MESSAGE_BYTES, GOSSIP_PIECE_BYTES, GOSSIP_PIECE_BYTES_MAX,
        GOSSIP_PIECE_BYTES_PER_RECORD, GOSSIP_STATE_SENT_MAX, MESH_RECORD_BYTES_MAX,
    },
    time::Timestamp,
    wire::{
        gossip::{Outline, Place},
        memberlist::{PushNode, PushPull, StreamMessage, encode_stream, encode_stream_plainly},
    },
};

/// Bytes that the length before a record takes, where the record is about as large as it may be.
pub(super) const LENGTH_BYTES: usize = 4;

/// Records that are put in order at once: a piece has room for about so many small ones.
const SORTED_AT_ONCE: usize = if cfg!(test) { 50 } else { 32 << 10 };

/// A record of the whole state, as its owner keeps it.
pub trait Record {
    /// Appends the record, with its length.
    fn encode(&self, out: &mut Vec<u8>);

    /// Returns what people call it.
    fn name(&self) -> String;
}

/// A record, and what decides whether and when it travels.
#[derive(Clone, Copy, Debug)]
pub struct Listed<R> {
    /// The key of its state.
    pub key: &'static str,
    /// How much it matters; 0 travels first.
    pub rank: u8,
    /// The hash of its name, the same on every member.
    pub name: u64,
    /// The hash of its content, the same wherever the record is the same.
    pub version: u64,
    /// When it last changed: of one rank the newest travel first.
    pub changed_at: Timestamp,
    /// The record.
    pub record: R,
}

impl<R> Listed<R> {
    fn place(&self) -> Place {
        // Timestamps count from a moment in their middle.
        let since_first = self.changed_at.as_nanos().cast_unsigned() ^ (1 << 63);
        Place { rank: self.rank, age: u64::MAX - since_first, name: self.name }
    }
}

/// What a stream is to carry of the whole state.
#[derive(Clone, Debug)]
pub struct Wanted {
    pub(super) stream: StreamId,
    pub(super) form: Form,
    /// The cluster's label, where this side opened the stream.
    pub(super) label: Vec<u8>,
    /// This node's name.
    pub(super) from: String,
    /// What the peer has, if it said so.
    pub(super) theirs: Option<Sums>,
    /// The peer has, or does not want, what comes up to here.
    pub(super) after: Place,
}

/// How a state travels.
#[derive(Clone, Debug)]
pub(super) enum Form {
    /// This node's side of an exchange that it began. A peer that is known to ask for what it lacks
    /// is given everything or nothing.
    Tell { join: bool, nodes: Vec<PushNode>, asks: bool },
    /// The question for what a peer has after the place.
    Ask { nodes: Vec<PushNode> },
    /// The answer to a peer, which may ask for more or not.
    Answer { join: bool, nodes: Vec<PushNode>, asks: bool },
    /// A piece for a peer that does not ask, with records of one key.
    Feed,
}

/// What [`Wanted::give`] chose, as a stream takes it.
#[derive(Clone, Debug)]
pub struct Given {
    pub(super) stream: StreamId,
    /// The whole stream; empty if there is nothing to bring.
    pub(super) bytes: Vec<u8>,
    /// Bytes of the state in it.
    pub(super) state_bytes: usize,
    /// There is more, after this place.
    pub(super) next: Option<Place>,
    /// Whether the peer has not quite the same records.
    pub(super) differs: bool,
    /// Records that no peer would take, with their sizes.
    pub(super) too_large: Vec<(&'static str, String, usize)>,
}

/// The records that were chosen.
#[derive(Debug, Default)]
struct Chosen {
    parts: Vec<(&'static str, Vec<u8>)>,
    next: Option<Place>,
    too_large: Vec<(&'static str, String, usize)>,
}

impl Wanted {
    /// Chooses from all records of the states `keys`, and makes the message.
    pub fn give<R: Record>(self, keys: &[&'static str], mut records: Vec<Listed<R>>) -> Given {
        let sums = self.sums(&records);
        let room = self.room(records.len());
        let mut differs = false;
        if let Some(theirs) = &self.theirs {
            let mut ours = theirs.like();
            records.iter().for_each(|record| ours.add(record.name, record.version));
            differs = ours != *theirs;
            records.retain(|record| ours.differ_at(theirs, record.name));
        }
        if matches!(self.form, Form::Ask { .. }) {
            records.clear();
        }
        records.retain(|record| record.place() > self.after);
        let mut chosen = self.choose(keys, &mut records, room);
        if matches!(self.form, Form::Tell { asks: true, .. }) && chosen.next.is_some() {
            chosen.parts.iter_mut().for_each(|(_, data)| data.clear());
            chosen.next = Some(Place::default());
        }
        let (state_bytes, bytes) = self.message(&chosen, sums);
        let Self { stream, .. } = self;
        let Chosen { next, too_large, .. } = chosen;
        Given { stream, bytes, state_bytes, next, differs, too_large }
    }

    /// Returns the sums of the records, where the peer is to answer with what they lack.
    fn sums<R>(&self, records: &[Listed<R>]) -> Vec<u8> {
        if !matches!(self.form, Form::Tell { .. } | Form::Ask { .. }) {
            return Vec::new();
        }
        let mut sums = Sums::for_records(records.len());
        records.iter().for_each(|record| sums.add(record.name, record.version));
        sums.encode()
    }

    /// Returns how many bytes of a state with so many records travel at once.
    fn room(&self, records: usize) -> usize {
        match self.form {
            Form::Tell { asks: false, .. } | Form::Answer { asks: false, .. } => {
                GOSSIP_STATE_SENT_MAX
            }
            Form::Feed => GOSSIP_BULK_MESSAGE_BYTES,
            Form::Tell { .. } | Form::Ask { .. } => GOSSIP_PIECE_BYTES,
            Form::Answer { .. } => (records * GOSSIP_PIECE_BYTES_PER_RECORD)
                .clamp(GOSSIP_PIECE_BYTES, GOSSIP_PIECE_BYTES_MAX),
        }
    }

    /// Encodes as many records as there is room for, in their order.
    fn choose<R: Record>(
        &self,
        keys: &[&'static str],
        records: &mut [Listed<R>],
        room: usize,
    ) -> Chosen {
        let mut chosen = Chosen::default();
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
                last = listed.place();
                continue;
            }
            let is_other = last_key.is_some_and(|last| last != *key);
            if (bytes > 0 && bytes + len > room) || (is_other && matches!(self.form, Form::Feed)) {
                data.truncate(start);
                chosen.next = Some(last);
                break;
            }
            bytes += len;
            last = listed.place();
            last_key = Some(*key);
        }
        chosen
    }

    /// Makes the stream's bytes; returns before them how many the state has.
    fn message(&self, chosen: &Chosen, sums: Vec<u8>) -> (usize, Vec<u8>) {
        let (join, nodes, is_told) = match &self.form {
            Form::Feed => {
                let Some((key, data)) = chosen.parts.iter().find(|(_, data)| !data.is_empty())
                else {
                    return (0, Vec::new());
                };
                let message = part::encode(key, data);
                return (message.len(), encode_stream(&self.label, &StreamMessage::User(message)));
            }
            Form::Tell { join, nodes, .. } => (*join, nodes, true),
            Form::Ask { nodes } => (false, nodes, true),
            Form::Answer { join, nodes, asks } => (*join, nodes, *asks),
        };
        let mut user_state = part::encode_full(&chosen.parts);
        if is_told {
            let after = matches!(self.form, Form::Ask { .. }).then_some(self.after);
            let outline = Outline { from: &self.from, sums: &sums, after, next: chosen.next };
            outline.encode(&mut user_state);
        }
        let state_bytes = user_state.len();
        let message = PushPull { join, nodes: nodes.clone(), user_state };
        // Members that ask for piece after piece are spared the unpacking, also of the sums, which
        // do not become smaller.
        let encode = match self.form {
            Form::Tell { asks: true, .. } | Form::Ask { .. } | Form::Answer { asks: true, .. } => {
                encode_stream_plainly
            }
            Form::Tell { .. } | Form::Answer { .. } | Form::Feed => encode_stream,
        };
        (state_bytes, encode(&self.label, &StreamMessage::PushPull(message)))
    }
}

/// Returns records in the order in which they travel. They are sorted as far as they are asked for:
/// of a million, one piece takes a few percent.
fn in_order<R>(mut rest: &mut [Listed<R>]) -> impl Iterator<Item = &Listed<R>> {
    let blocks = core::iter::from_fn(move || {
        let last = rest.len().min(SORTED_AT_ONCE).checked_sub(1)?;
        rest.select_nth_unstable_by_key(last, Listed::place);
        let block = rest.split_off_mut(..=last)?;
        block.sort_unstable_by_key(Listed::place);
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
    fn pieces_grow_with_the_state_up_to_a_limit() {
        // The peer has all but the last 10 MiB.
        for (count, mebibytes) in [(20_000, 2), (1 << 19, 4), (1_200_000, 8)] {
            let listed = |name| Listed {
                key: "t",
                rank: 0,
                name,
                version: 0,
                changed_at: Timestamp::EPOCH,
                record: Kilobyte,
            };
            let wanted = Wanted {
                stream: StreamId(1),
                form: Form::Answer { join: false, nodes: Vec::new(), asks: true },
                label: Vec::new(),
                from: "a".into(),
                theirs: None,
                after: listed(count - 10_240).place(),
            };
            let given = wanted.give(&["t"], (0..count).map(listed).collect());
            assert!(given.state_bytes.abs_diff(mebibytes << 20) < 2048, "{}", given.state_bytes);
            assert!(given.next.is_some());
        }
    }
}

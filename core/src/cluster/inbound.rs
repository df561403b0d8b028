//! What a stream brings, until it is a message.
//!
//! A state may have many megabytes. To put them together and unpack them takes a tenth of a second,
//! so the owner of the cluster may have it done on another thread, one stream at a time.

use alloc::{string::String, vec::Vec};

use super::{StreamEvent, part};
use crate::{
    id::StreamId,
    wire::{
        memberlist::{PushPull, StreamError, StreamMessage, StreamReader},
        protobuf::ProtobufError,
    },
};

/// Bytes that wait are kept in pieces of about this size: none of them is long to move.
const PIECE_BYTES: usize = 64 << 10;

/// The message of a stream.
#[derive(Debug)]
pub(super) enum Message {
    State(Theirs),
    Other(StreamMessage),
}

/// A peer's state.
#[derive(Debug)]
pub(super) struct Theirs {
    pub(super) whole: PushPull,
    pub(super) parts: Parts,
}

/// The records of a state by their keys, or what is wrong with it.
pub(super) type Parts = Result<Vec<(String, Vec<u8>)>, ProtobufError>;

/// What reading came to; `None` if more has to come.
pub(super) type Outcome = Option<Result<Message, StreamError>>;

/// The incoming side of a stream.
#[derive(Debug)]
pub(super) struct Inbound {
    /// `None` while it reads elsewhere.
    reader: Option<StreamReader>,
    /// What it has not been given, and how many bytes that is.
    pieces: Vec<Vec<u8>>,
    unread: usize,
    /// All bytes of the message so far.
    held: usize,
    /// How the stream ended while what came before was not read yet.
    pub(super) end: Option<StreamEvent>,
}

/// Bytes of a stream, to be read on any thread.
#[derive(Debug)]
pub struct Unread {
    stream: StreamId,
    reader: StreamReader,
    pieces: Vec<Vec<u8>>,
}

/// What became of [`Unread`] bytes.
#[derive(Debug)]
pub struct Read {
    pub(super) stream: StreamId,
    reader: StreamReader,
    outcome: Outcome,
}

impl Inbound {
    pub(super) const fn new(reader: StreamReader) -> Self {
        Self { reader: Some(reader), pieces: Vec::new(), unread: 0, held: 0, end: None }
    }

    /// Takes the next bytes. They are read at once while the message has no more than `inline_max`.
    pub(super) fn push(&mut self, bytes: &[u8], inline_max: usize) -> Outcome {
        if self.reader.as_ref().is_some_and(StreamReader::is_done) {
            return None;
        }
        self.held += bytes.len();
        if let Some(reader) = &mut self.reader
            && self.unread == 0
            && self.held <= inline_max
        {
            let outcome = read(reader, bytes);
            return self.settle(outcome);
        }
        self.unread += bytes.len();
        match self.pieces.last_mut().filter(|last| last.len() + bytes.len() <= PIECE_BYTES) {
            Some(last) => last.extend_from_slice(bytes),
            None => self.pieces.push(bytes.to_vec()),
        }
        None
    }

    /// Returns how many bytes are held of a message that is not complete.
    pub(super) const fn held(&self) -> usize {
        self.held
    }

    /// Tells whether what has come may be a message, and that is still to be found out.
    pub(super) fn is_behind(&self) -> bool {
        self.reader.as_ref().is_none_or(|reader| self.unread >= reader.missing().max(1))
    }

    /// Gives away what is to be read, if that is worth it.
    pub(super) fn lend(&mut self, stream: StreamId) -> Option<Unread> {
        if !self.is_behind() {
            return None;
        }
        let reader = self.reader.take()?;
        self.unread = 0;
        Some(Unread { stream, reader, pieces: core::mem::take(&mut self.pieces) })
    }

    /// Takes back what was lent.
    pub(super) fn take_back(&mut self, read: Read) -> Outcome {
        self.reader = Some(read.reader);
        self.settle(read.outcome)
    }

    /// Forgets what follows a message.
    fn settle(&mut self, outcome: Outcome) -> Outcome {
        if outcome.is_some() {
            self.pieces.clear();
            (self.unread, self.held) = (0, 0);
        }
        outcome
    }
}

impl Unread {
    /// Reads them.
    pub(crate) fn read(self) -> Read {
        let Self { stream, mut reader, pieces } = self;
        reader.reserve(pieces.iter().map(Vec::len).sum());
        let outcome = pieces.into_iter().find_map(|piece| read(&mut reader, &piece));
        Read { stream, reader, outcome }
    }
}

fn read(reader: &mut StreamReader, bytes: &[u8]) -> Outcome {
    Some(reader.push(bytes)?.map(|message| match message {
        StreamMessage::PushPull(whole) => {
            Message::State(Theirs { parts: part::decode_full(&whole.user_state), whole })
        }
        other => Message::Other(other),
    }))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::wire::memberlist::{encode_stream, encode_stream_plainly};

    proptest! {
        #[test]
        fn a_state_is_the_same_wherever_and_whenever_it_is_read(
            records in proptest::collection::vec(any::<u8>(), 1..3000),
            is_packed: bool,
            inline_max in 0..4000_usize,
            piece in 1..700_usize,
            lateness in 1..5_usize,
        ) {
            let user_state = part::encode_full(&[("nfl", records.clone())]);
            let state = PushPull { join: true, nodes: Vec::new(), user_state };
            let encode = if is_packed { encode_stream } else { encode_stream_plainly };
            let bytes = encode(b"label", &StreamMessage::PushPull(state));
            let mut inbound = Inbound::new(StreamReader::new(b"label"));
            let mut pieces = bytes.chunks(piece);
            let mut outcomes = Vec::new();
            while pieces.len() > 0 || inbound.is_behind() {
                let lent = inbound.lend(StreamId(1));
                for piece in pieces.by_ref().take(lateness) {
                    let outcome = inbound.push(piece, inline_max);
                    prop_assert!(outcome.is_none() || bytes.len() <= inline_max);
                    outcomes.extend(outcome);
                }
                outcomes.extend(lent.and_then(|lent| inbound.take_back(lent.read())));
            }
            let [Ok(Message::State(theirs))] = &*outcomes else { panic!("{outcomes:?}") };
            prop_assert_eq!(&theirs.parts, &Ok(alloc::vec![("nfl".into(), records)]));
            prop_assert_eq!(inbound.held(), 0);
        }
    }
}

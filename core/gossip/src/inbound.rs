//! Buffering and decoding of a stream's inbound message.
//!
//! A state may be many megabytes. Reassembling and decompressing it takes a tenth of a second, so
//! the caller may do that on another thread, one stream at a time.

use alloc::{string::String, vec::Vec};

use campana_base::{id::StreamId, protobuf::ProtobufError};

use crate::{
    memberlist::{PushPull, StreamError, StreamMessage, StreamReader},
    part,
    types::StreamEvent,
};

/// Undecoded bytes are buffered in chunks of about this size, so that no reallocation takes long.
const CHUNK_BYTES: usize = 64 << 10;

/// The message of a stream.
#[derive(Debug)]
pub(super) enum Message {
    State(PeerState),
    Other(StreamMessage),
}

/// A peer's state.
#[derive(Debug)]
pub(super) struct PeerState {
    pub(super) push_pull: PushPull,
    pub(super) parts: Parts,
}

/// The records of a state by key, or the decoding error.
pub(super) type Parts = Result<Vec<(String, Vec<u8>)>, ProtobufError>;

/// The result of decoding; `None` if more bytes are needed.
pub(super) type Outcome = Option<Result<Message, StreamError>>;

/// The incoming side of a stream.
#[derive(Debug)]
pub(super) struct Inbound {
    /// `None` while it is decoding on a worker.
    reader: Option<StreamReader>,
    /// The bytes not yet passed to the reader; `unread` is their total length.
    chunks: Vec<Vec<u8>>,
    unread: usize,
    /// The number of bytes of the message received so far.
    held: usize,
    /// The event that ended the stream while earlier bytes were still undecoded.
    pub(super) end: Option<StreamEvent>,
}

/// Undecoded bytes of a stream, which can be decoded on any thread.
#[derive(Debug)]
pub struct Unread {
    stream: StreamId,
    reader: StreamReader,
    chunks: Vec<Vec<u8>>,
}

/// The result of decoding [`Unread`] bytes.
#[derive(Debug)]
pub struct Read {
    pub(super) stream: StreamId,
    reader: StreamReader,
    outcome: Outcome,
}

impl Inbound {
    pub(super) const fn new(reader: StreamReader) -> Self {
        Self { reader: Some(reader), chunks: Vec::new(), unread: 0, held: 0, end: None }
    }

    /// Adds received bytes. They are decoded inline while the message is at most `inline_max`
    /// bytes.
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
        match self.chunks.last_mut().filter(|last| last.len() + bytes.len() <= CHUNK_BYTES) {
            Some(last) => last.extend_from_slice(bytes),
            None => self.chunks.push(bytes.to_vec()),
        }
        None
    }

    /// Returns the number of bytes buffered for an incomplete message.
    pub(super) const fn held(&self) -> usize {
        self.held
    }

    /// Returns whether the undecoded bytes may complete the message, or are being decoded.
    pub(super) fn is_behind(&self) -> bool {
        self.reader.as_ref().is_none_or(|reader| self.unread >= reader.missing().max(1))
    }

    /// Hands out the reader and the undecoded bytes, if they may complete the message.
    pub(super) fn lend(&mut self, stream: StreamId) -> Option<Unread> {
        if !self.is_behind() {
            return None;
        }
        let reader = self.reader.take()?;
        self.unread = 0;
        Some(Unread { stream, reader, chunks: core::mem::take(&mut self.chunks) })
    }

    /// Takes back the reader that [`lend`](Self::lend) handed out.
    pub(super) fn take_back(&mut self, read: Read) -> Outcome {
        self.reader = Some(read.reader);
        self.settle(read.outcome)
    }

    /// Discards any bytes that follow a complete message.
    fn settle(&mut self, outcome: Outcome) -> Outcome {
        if outcome.is_some() {
            self.chunks.clear();
            (self.unread, self.held) = (0, 0);
        }
        outcome
    }
}

impl Unread {
    /// Decodes the bytes.
    pub fn read(self) -> Read {
        let Self { stream, mut reader, chunks } = self;
        reader.reserve(chunks.iter().map(Vec::len).sum());
        let outcome = chunks.into_iter().find_map(|chunk| read(&mut reader, &chunk));
        Read { stream, reader, outcome }
    }
}

fn read(reader: &mut StreamReader, bytes: &[u8]) -> Outcome {
    Some(reader.push(bytes)?.map(|message| match message {
        StreamMessage::PushPull(push_pull) => {
            Message::State(PeerState { parts: part::decode_full(&push_pull.user_state), push_pull })
        }
        other => Message::Other(other),
    }))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::memberlist::{encode_stream, encode_stream_plainly};

    proptest! {
        #[test]
        fn inline_and_deferred_decoding_agree(
            records in proptest::collection::vec(any::<u8>(), 1..3000),
            is_packed: bool,
            inline_max in 0..4000_usize,
            chunk in 1..700_usize,
            lateness in 1..5_usize,
        ) {
            let user_state = part::encode_full(&[("nfl", records.clone())]);
            let state = PushPull { join: true, nodes: Vec::new(), user_state };
            let encode = if is_packed { encode_stream } else { encode_stream_plainly };
            let bytes = encode(b"label", &StreamMessage::PushPull(state));
            let mut inbound = Inbound::new(StreamReader::new(b"label"));
            let mut chunks = bytes.chunks(chunk);
            let mut outcomes = Vec::new();
            while chunks.len() > 0 || inbound.is_behind() {
                let lent = inbound.lend(StreamId(1));
                for chunk in chunks.by_ref().take(lateness) {
                    let outcome = inbound.push(chunk, inline_max);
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

//! Streams: one message, compressed as a whole, after the label when the dialler sends it.

use alloc::{string::String, vec::Vec};
use core::mem;

use thiserror::Error;

use super::{
    Ack, PushNode, PushPull, StreamMessage,
    body::{self, kind},
    label::{LabelError, strip_label, write_label},
    pack::{UnpackError, pack, read_packed, unpack},
};
use crate::msgpack::{MsgpackError, Reader, Writer};

/// Maximum bytes of one structure on a stream, such as a member or a header; fits the longest name
/// and metadata plus unknown fields.
pub(crate) const GOSSIP_STRUCT_BYTES_MAX: usize = 8 << 10;

/// Maximum bytes of an error message on a stream; a longer one is rejected.
pub(crate) const GOSSIP_ERROR_BYTES_MAX: usize = 4 << 10;

/// Maximum members in one state exchange. Far above any Alertmanager cluster; memberlist itself
/// allows a million.
pub(crate) const GOSSIP_NODES_MAX: usize = 10_000;

/// Maximum bytes of application state that a peer may send in one exchange, and of one user message
/// on a stream. Alertmanager versions other than 0.34 send their whole state at once, and 200,000
/// silences take this much. A larger state is rejected, and this node reports an incomplete sync.
pub(crate) const GOSSIP_STATE_BYTES_MAX: usize = 256 << 20;

/// Maximum decompressed bytes of a stream: the state plus the member list.
pub(crate) const GOSSIP_STREAM_BYTES_MAX: usize = GOSSIP_STATE_BYTES_MAX + (4 << 20);

/// Bytes that a stream may decompress to regardless of its compressed size. Above this, the ratio
/// is limited to [`GOSSIP_UNPACKED_FACTOR_MAX`], which makes decompression bombs costly to send.
pub(crate) const GOSSIP_UNPACKED_FREE_BYTES: usize = 24 << 20;

/// Maximum compression ratio of a stream above [`GOSSIP_UNPACKED_FREE_BYTES`]. Records compress far
/// less, even with identical strings, since each has a unique key.
pub(crate) const GOSSIP_UNPACKED_FACTOR_MAX: usize = 64;

/// Maximum bytes of a compressed stream. Compression can expand its input by half.
pub const GOSSIP_PACKED_BYTES_MAX: usize = GOSSIP_STREAM_BYTES_MAX / 2 * 3;

/// Why a stream could not be read.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum StreamError {
    /// It is not a stream of this cluster.
    #[error(transparent)]
    Label(#[from] LabelError),
    /// There is no such kind of message, or it does not belong on a stream.
    #[error("message type {0} is not valid in a stream")]
    Kind(u8),
    /// A structure could not be read.
    #[error("message of type {kind}: {error}")]
    Body {
        /// The kind's number on the wire.
        kind: u8,
        /// What is wrong.
        error: MsgpackError,
    },
    /// A size or count exceeds its limit.
    #[error("{what} above the limit of {limit}")]
    TooLarge {
        /// What is too large.
        what: &'static str,
        /// The limit.
        limit: usize,
    },
    /// Compressed bytes could not be unpacked.
    #[error(transparent)]
    Unpack(#[from] UnpackError),
    /// Compressed bytes end before the message does.
    #[error("truncated message")]
    Truncated,
}

impl StreamError {
    /// Returns whether the message may be valid but exceeds a limit of this node.
    pub const fn is_too_large(&self) -> bool {
        matches!(self, Self::TooLarge { .. } | Self::Unpack(UnpackError::TooLarge { .. }))
    }
}

/// Returns the bytes of a stream that holds `message`, always compressed, as memberlist does.
///
/// The dialler's stream begins with the cluster's label, of at most 255 bytes; for a response
/// `label` is empty. An empty ack payload is written as nil. The time is proportional to the size,
/// so a large state should not be encoded on the event loop.
pub fn encode_stream(label: &[u8], message: &StreamMessage) -> Vec<u8> {
    let packed = pack(&encode_plain(message));
    let mut out = Vec::with_capacity(2 + label.len() + packed.len());
    write_label(label, &mut out);
    out.extend_from_slice(&packed);
    out
}

/// Like [`encode_stream`], but uncompressed. Every memberlist version accepts that too, and
/// decoding it blocks an event loop for a fraction of the time.
pub fn encode_stream_plainly(label: &[u8], message: &StreamMessage) -> Vec<u8> {
    let mut out = Vec::new();
    write_label(label, &mut out);
    out.extend_from_slice(&encode_plain(message));
    out
}

fn encode_plain(message: &StreamMessage) -> Vec<u8> {
    let mut out = Vec::new();
    match message {
        StreamMessage::Ping(ping) => {
            out.push(kind::PING);
            body::write_ping(ping, &mut out);
        }
        StreamMessage::Ack(Ack { seq_no, payload }) => {
            out.push(kind::ACK);
            body::write_ack(*seq_no, Some(&**payload).filter(|p| !p.is_empty()), &mut out);
        }
        StreamMessage::PushPull(PushPull { join, nodes, user_state }) => {
            out.reserve(64 + 128 * nodes.len() + user_state.len());
            out.push(kind::PUSH_PULL);
            let mut w = Writer::new(&mut out);
            w.map(3);
            w.flag("Join", *join);
            w.uint("Nodes", nodes.len() as u64);
            w.uint("UserStateLen", user_state.len() as u64);
            for node in nodes {
                body::write_node(node, &mut out);
            }
            out.extend_from_slice(user_state);
        }
        StreamMessage::User(bytes) => {
            out.reserve(32 + bytes.len());
            out.push(kind::USER);
            let mut w = Writer::new(&mut out);
            w.map(1);
            w.uint("UserMsgLen", bytes.len() as u64);
            out.extend_from_slice(bytes);
        }
        StreamMessage::Err(text) => {
            out.push(kind::ERR);
            let mut w = Writer::new(&mut out);
            w.map(1);
            w.raw("Error", text.as_bytes());
        }
    }
    out
}

/// Decodes the single message of a stream from bytes that arrive in arbitrary chunks.
///
/// Memory use is proportional to the bytes received, up to the limits; nothing is allocated for a
/// length that is merely announced.
#[derive(Debug)]
pub struct StreamReader {
    label: Vec<u8>,
    /// The bytes received; starts at the message type once the label is read.
    buffer: Vec<u8>,
    /// The buffer length at which decoding is attempted again.
    wanted: usize,
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    /// The optional label.
    Label,
    /// The kind of the message.
    Kind,
    /// A compressed message.
    Packed,
    /// An uncompressed message.
    Plain(Plain),
    /// The message, or an error, was returned.
    Done,
}

impl StreamReader {
    /// Creates a reader. `label` is the expected prefix: the cluster's label on an accepted stream,
    /// and empty for the response on a dialled one.
    pub fn new(label: &[u8]) -> Self {
        Self { label: label.to_vec(), buffer: Vec::new(), wanted: 1, stage: Stage::Label }
    }

    /// Adds received bytes. Returns the complete message or an error once; later bytes are ignored.
    pub fn push(&mut self, bytes: &[u8]) -> Option<Result<StreamMessage, StreamError>> {
        if self.is_done() {
            return None;
        }
        self.buffer.extend_from_slice(bytes);
        while self.buffer.len() >= self.wanted {
            if let Some(result) = self.step().transpose() {
                *self = Self { stage: Stage::Done, ..Self::new(&[]) };
                return Some(result);
            }
        }
        None
    }

    /// Reserves capacity for `bytes` more bytes.
    pub(crate) fn reserve(&mut self, bytes: usize) {
        self.buffer.reserve(bytes);
    }

    /// Returns the minimum number of further bytes needed to make progress.
    pub(crate) const fn missing(&self) -> usize {
        self.wanted.saturating_sub(self.buffer.len())
    }

    /// Returns the number of buffered bytes.
    pub const fn held(&self) -> usize {
        self.buffer.len()
    }

    /// Returns whether the message, or an error, was returned. A stream that ends earlier is
    /// truncated.
    pub const fn is_done(&self) -> bool {
        matches!(self.stage, Stage::Done)
    }

    /// Continues decoding. `None` means that a stage is complete or that `wanted` was raised.
    fn step(&mut self) -> Result<Option<StreamMessage>, StreamError> {
        match &mut self.stage {
            Stage::Label => self.label()?,
            Stage::Kind => {
                self.stage = match self.buffer[0] {
                    kind::COMPRESS => Stage::Packed,
                    kind => Stage::Plain(Plain::new(kind)),
                };
            }
            Stage::Packed => match packed(&self.buffer[1..])? {
                Step::Ready(message) => return Ok(Some(message)),
                Step::Needs(body) => self.wanted = 1 + body,
            },
            Stage::Plain(plain) => match plain.step(&self.buffer[1..])? {
                Step::Ready(message) => return Ok(Some(message)),
                Step::Needs(body) => self.wanted = 1 + body,
            },
            Stage::Done => {}
        }
        Ok(None)
    }

    fn label(&mut self) -> Result<(), StreamError> {
        if self.buffer[0] == kind::LABEL {
            if self.label.is_empty() {
                return Err(LabelError::Foreign.into());
            }
            let whole = 2 + self.buffer.get(1).map_or(0, |&len| usize::from(len));
            if self.buffer.len() < whole {
                self.wanted = whole;
                return Ok(());
            }
        }
        let rest = strip_label(&self.label, &self.buffer)?.len();
        self.buffer.drain(..self.buffer.len() - rest);
        self.wanted = 1;
        self.stage = Stage::Kind;
        Ok(())
    }
}

/// The progress of decoding.
enum Step<T> {
    /// The value is complete.
    Ready(T),
    /// The input is incomplete: at least this many bytes are needed in total.
    Needs(usize),
}

/// Reads a structure at `at`, and returns it with its end offset.
fn structure<T>(
    bytes: &[u8],
    at: usize,
    kind: u8,
    read: impl FnOnce(&mut Reader<'_>) -> Result<T, MsgpackError>,
) -> Result<Step<(T, usize)>, StreamError> {
    let limit = GOSSIP_STRUCT_BYTES_MAX;
    let window = &bytes[at..bytes.len().min(at + limit)];
    let mut reader = Reader::new(window);
    match read(&mut reader) {
        Ok(value) => Ok(Step::Ready((value, at + reader.position()))),
        Err(MsgpackError::Short(missing)) if missing <= limit - window.len() => {
            Ok(Step::Needs(at + window.len() + missing))
        }
        Err(MsgpackError::Short(_)) => Err(StreamError::TooLarge { what: "structure", limit }),
        Err(error) => Err(StreamError::Body { kind, error }),
    }
}

/// Reads a compressed message.
fn packed(bytes: &[u8]) -> Result<Step<StreamMessage>, StreamError> {
    let limit = GOSSIP_PACKED_BYTES_MAX;
    let mut reader = Reader::new(bytes);
    let (algorithm, packed) = match read_packed(&mut reader) {
        Ok(found) => found,
        // Only the compressed bytes may be long. With other values the sender could force any
        // number of attempts, each of which parses all earlier bytes again.
        Err(MsgpackError::Short(missing))
            if reader.position() <= GOSSIP_STRUCT_BYTES_MAX
                && missing <= limit.saturating_sub(bytes.len()) =>
        {
            return Ok(Step::Needs(bytes.len() + missing));
        }
        Err(MsgpackError::Short(_)) => {
            return Err(StreamError::TooLarge { what: "compressed bytes", limit });
        }
        Err(error) => return Err(StreamError::Body { kind: kind::COMPRESS, error }),
    };
    let proportional = packed.len().saturating_mul(GOSSIP_UNPACKED_FACTOR_MAX);
    let allowed = proportional.clamp(GOSSIP_UNPACKED_FREE_BYTES, GOSSIP_STREAM_BYTES_MAX);
    let plain = unpack(algorithm, &packed, allowed)?;
    let (&kind, body) = plain.split_first().ok_or(StreamError::Truncated)?;
    match Plain::new(kind).step(body)? {
        Step::Ready(message) => Ok(Step::Ready(message)),
        Step::Needs(_) => Err(StreamError::Truncated),
    }
}

/// A message that is not compressed, read as far as it has arrived.
#[derive(Debug)]
struct Plain {
    kind: u8,
    /// The offset of the next item, counted from after the type byte.
    at: usize,
    head: Option<Head>,
    nodes: Vec<PushNode>,
}

/// The header of a push/pull or user message.
#[derive(Clone, Copy, Debug, Default)]
struct Head {
    join: bool,
    nodes: usize,
    /// Bytes of the state, or of the user message.
    bytes: usize,
}

impl Plain {
    const fn new(kind: u8) -> Self {
        Self { kind, at: 0, head: None, nodes: Vec::new() }
    }

    fn step(&mut self, body: &[u8]) -> Result<Step<StreamMessage>, StreamError> {
        let message = match self.kind {
            kind::PING => self.structure(body, body::read_ping)?.map(StreamMessage::Ping),
            kind::ACK => self.structure(body, body::read_ack)?.map(StreamMessage::Ack),
            kind::ERR => self.structure(body, read_error)?.map(StreamMessage::Err),
            kind::USER | kind::PUSH_PULL => return self.long(body),
            kind => return Err(StreamError::Kind(kind)),
        };
        Ok(message)
    }

    /// Reads a header and the data it announces.
    fn long(&mut self, body: &[u8]) -> Result<Step<StreamMessage>, StreamError> {
        let kind = self.kind;
        let head = match self.head {
            Some(head) => head,
            None => match self.structure(body, |r| read_head(kind, r))? {
                Step::Needs(bytes) => return Ok(Step::Needs(bytes)),
                Step::Ready(head) => head,
            },
        };
        for (what, found, limit) in [
            ("members", head.nodes, GOSSIP_NODES_MAX),
            ("state", head.bytes, GOSSIP_STATE_BYTES_MAX),
        ] {
            if found > limit {
                return Err(StreamError::TooLarge { what, limit });
            }
        }
        self.head = Some(head);
        while kind == kind::PUSH_PULL && self.nodes.len() < head.nodes {
            match self.structure(body, body::read_node)? {
                Step::Needs(bytes) => return Ok(Step::Needs(bytes)),
                Step::Ready(node) => self.nodes.push(node),
            }
        }
        let Some(bytes) = body.get(self.at..self.at + head.bytes) else {
            return Ok(Step::Needs(self.at + head.bytes));
        };
        let bytes = bytes.to_vec();
        Ok(Step::Ready(match kind {
            kind::USER => StreamMessage::User(bytes),
            _ => StreamMessage::PushPull(PushPull {
                join: head.join,
                nodes: mem::take(&mut self.nodes),
                user_state: bytes,
            }),
        }))
    }

    fn structure<T>(
        &mut self,
        body: &[u8],
        read: impl FnOnce(&mut Reader<'_>) -> Result<T, MsgpackError>,
    ) -> Result<Step<T>, StreamError> {
        Ok(structure(body, self.at, self.kind, read)?.map(|(value, end)| {
            self.at = end;
            value
        }))
    }
}

impl<T> Step<T> {
    fn map<U>(self, f: impl FnOnce(T) -> U) -> Step<U> {
        match self {
            Self::Ready(value) => Step::Ready(f(value)),
            Self::Needs(bytes) => Step::Needs(bytes),
        }
    }
}

fn read_error(r: &mut Reader<'_>) -> Result<String, MsgpackError> {
    let mut text = String::new();
    r.fields(&["Error"], |r, _| {
        text = r.text(GOSSIP_ERROR_BYTES_MAX)?;
        Ok(())
    })?;
    Ok(text)
}

/// Reads the header of a push/pull or of a user message.
fn read_head(kind: u8, r: &mut Reader<'_>) -> Result<Head, MsgpackError> {
    let names: &[&str] = match kind {
        kind::USER => &["UserMsgLen"],
        _ => &["Nodes", "UserStateLen", "Join"],
    };
    let mut head = Head::default();
    r.fields(names, |r, name| {
        match name {
            "Nodes" => head.nodes = r.uint()?,
            "Join" => head.join = r.flag()?,
            _ => head.bytes = r.uint()?,
        }
        Ok(())
    })?;
    Ok(head)
}

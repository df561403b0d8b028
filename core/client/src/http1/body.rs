//! Finds the end of an HTTP/1 response's body leniently, and writes the body with an explicit end.

use alloc::{format, vec::Vec};
use core::mem;

use super::{head::RESPONSE_HEAD_BYTES_MAX, line::Line};

const BROKEN_CHUNK: &str = "malformed chunked encoding";

/// How the end of a received body is found.
#[derive(Clone, Copy, Debug)]
pub(super) enum Framing {
    Length(u64),
    /// A relay that copies headers can announce chunks and send none. HTTP/1.0 has no chunks, so
    /// there such a body `may_be_plain`, and ends with the connection.
    Chunks {
        may_be_plain: bool,
    },
    UntilClose,
}

/// How a body is written.
#[derive(Clone, Copy, Debug)]
pub(super) enum Encoding {
    /// Exactly this many bytes.
    Plain(u64),
    Chunks,
}

impl Framing {
    pub(super) fn encoding(self) -> Encoding {
        match self {
            Self::Length(length) => Encoding::Plain(length),
            Self::Chunks { .. } | Self::UntilClose => Encoding::Chunks,
        }
    }
}

/// Reads one body.
#[derive(Debug)]
pub(super) struct BodyReader {
    position: Position,
    encoding: Encoding,
    line: Line,
    /// The bytes since the last content. They have the limit of a head, because no reader above
    /// sees them, and so none could stop an endless stream of them.
    framing_bytes: usize,
    is_reusable: bool,
}

/// The part of a body to which the next byte belongs.
#[derive(Clone, Copy, Debug)]
enum Position {
    /// This many bytes of the body are left, at least one.
    Counted(u64),
    /// Everything up to the end of the stream. That end completes a body only if it `is_expected`.
    UntilClose {
        is_expected: bool,
    },
    /// The first line of a body that should have chunks.
    FirstChunkSize {
        may_be_plain: bool,
    },
    ChunkSize,
    /// This many bytes of the chunk are left, at least one.
    ChunkData(u64),
    /// The line end after a chunk.
    ChunkEnd,
    /// The lines after the last chunk, up to an empty one.
    Trailer,
    Complete,
}

impl BodyReader {
    pub(super) fn new(framing: Framing, is_reusable: bool) -> Self {
        let position = match framing {
            Framing::Length(0) => Position::Complete,
            Framing::Length(length) => Position::Counted(length),
            Framing::Chunks { may_be_plain } => Position::FirstChunkSize { may_be_plain },
            Framing::UntilClose => Position::UntilClose { is_expected: true },
        };
        let encoding = framing.encoding();
        Self { position, encoding, line: Line::default(), framing_bytes: 0, is_reusable }
    }

    /// Takes the next part of the body from `input`, and appends its content to `output`.
    ///
    /// # Errors
    /// The chunks are malformed.
    pub(super) fn read(
        &mut self,
        input: &mut &[u8],
        output: &mut Vec<u8>,
    ) -> Result<(), &'static str> {
        self.position = match self.position {
            Position::Counted(left) => match self.copy(left, input, output) {
                0 => Position::Complete,
                left => Position::Counted(left),
            },
            Position::ChunkData(left) => match self.copy(left, input, output) {
                0 => Position::ChunkEnd,
                left => Position::ChunkData(left),
            },
            Position::UntilClose { .. } => {
                self.write(mem::take(input), output);
                self.position
            }
            Position::FirstChunkSize { may_be_plain } => {
                self.read_first_line(may_be_plain, input, output)?
            }
            Position::ChunkSize | Position::ChunkEnd | Position::Trailer => {
                let available = input.len();
                let is_complete = self.line.fill(input);
                self.framing_bytes += available - input.len();
                if self.framing_bytes > RESPONSE_HEAD_BYTES_MAX {
                    return Err(BROKEN_CHUNK);
                }
                if is_complete { self.take_line()? } else { self.position }
            }
            Position::Complete => unreachable!("the normalizer leaves a complete body at once"),
        };
        Ok(())
    }

    /// Takes the orderly end of the stream.
    pub(super) fn close(&mut self, output: &mut Vec<u8>) {
        self.is_reusable = false;
        let is_complete = match self.position {
            Position::UntilClose { is_expected } => is_expected,
            Position::FirstChunkSize { may_be_plain } => {
                self.write(self.line.raw(), output);
                may_be_plain
            }
            // The last chunk has arrived.
            Position::Trailer | Position::Complete => true,
            Position::Counted(_)
            | Position::ChunkSize
            | Position::ChunkData(_)
            | Position::ChunkEnd => false,
        };
        if is_complete {
            self.position = Position::Complete;
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        matches!(self.position, Position::Complete)
    }

    /// Returns whether the connection may take another request after this body.
    pub(super) fn is_reusable(&self) -> bool {
        self.is_reusable
    }

    /// Appends the end of a complete body.
    pub(super) fn write_end(&self, output: &mut Vec<u8>) {
        if matches!(self.encoding, Encoding::Chunks) {
            output.extend_from_slice(b"0\r\n\r\n");
        }
    }

    /// Reads the size of the first chunk, or finds that the body has no chunks. One byte is taken
    /// at a time, because a plain body need not contain a line feed.
    fn read_first_line(
        &mut self,
        may_be_plain: bool,
        input: &mut &[u8],
        output: &mut Vec<u8>,
    ) -> Result<Position, &'static str> {
        let Some(&byte) = input.first() else { return Ok(self.position) };
        let is_size_known = matches!(byte, b';' | b'\n') && chunk_size(self.line.text()).is_some();
        if is_size_known {
            return Ok(Position::ChunkSize);
        }
        let may_be_size = byte.is_ascii_hexdigit() || matches!(byte, b' ' | b'\t' | b'\r');
        if !may_be_size {
            self.write(self.line.raw(), output);
            return Ok(Position::UntilClose { is_expected: may_be_plain });
        }
        self.line.fill(&mut &input[..1]);
        *input = &input[1..];
        if self.line.is_truncated() { Err(BROKEN_CHUNK) } else { Ok(self.position) }
    }

    /// Interprets a complete line between chunks.
    fn take_line(&mut self) -> Result<Position, &'static str> {
        self.is_reusable &= self.line.is_regular();
        let text = self.line.text();
        let next = match self.position {
            Position::ChunkEnd if text.is_empty() => Position::ChunkSize,
            Position::ChunkEnd => return Err(BROKEN_CHUNK),
            Position::Trailer if text.is_empty() => Position::Complete,
            Position::Trailer => Position::Trailer,
            _ => match chunk_size(text).ok_or(BROKEN_CHUNK)? {
                0 => Position::Trailer,
                size => Position::ChunkData(size),
            },
        };
        self.line.clear();
        Ok(next)
    }

    /// Copies up to `left` bytes, and returns how many are left then.
    fn copy(&mut self, left: u64, input: &mut &[u8], output: &mut Vec<u8>) -> u64 {
        self.framing_bytes = 0;
        let count = usize::try_from(left).map_or(input.len(), |left| left.min(input.len()));
        let (content, rest) = input.split_at(count);
        self.write(content, output);
        *input = rest;
        left - count as u64
    }

    fn write(&self, content: &[u8], output: &mut Vec<u8>) {
        match self.encoding {
            Encoding::Plain(_) => output.extend_from_slice(content),
            // An empty chunk would end the body.
            Encoding::Chunks if content.is_empty() => {}
            Encoding::Chunks => {
                output.extend_from_slice(format!("{:x}\r\n", content.len()).as_bytes());
                output.extend_from_slice(content);
                output.extend_from_slice(b"\r\n");
            }
        }
    }
}

/// Parses the line before a chunk, and ignores its extensions.
fn chunk_size(line: &[u8]) -> Option<u64> {
    let digits = line.split(|byte| *byte == b';').next()?.trim_ascii();
    let text = str::from_utf8(digits).ok().filter(|_| digits.iter().all(u8::is_ascii_hexdigit))?;
    u64::from_str_radix(text, 16).ok()
}

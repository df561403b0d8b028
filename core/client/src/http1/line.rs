//! Collects a line of a response from any number of reads, in bounded memory.

use alloc::vec::Vec;

/// Maximum bytes of a line that are kept, enough for the `Location` of a SAML login. The rest is
/// skipped.
pub(super) const LINE_BYTES_MAX: usize = 40 << 10;

/// The start of a line, without its line feed.
#[derive(Clone, Debug, Default)]
pub(super) struct Line {
    bytes: Vec<u8>,
    is_truncated: bool,
}

impl Line {
    /// Takes input up to the next line feed, and returns whether there was one.
    pub(super) fn fill(&mut self, input: &mut &[u8]) -> bool {
        let end = memchr::memchr(b'\n', input);
        let text = &input[..end.unwrap_or(input.len())];
        let room = LINE_BYTES_MAX - self.bytes.len();
        self.is_truncated |= text.len() > room;
        self.bytes.extend_from_slice(&text[..text.len().min(room)]);
        *input = &input[end.map_or(input.len(), |end| end + 1)..];
        end.is_some()
    }

    /// Returns the bytes as they arrived.
    pub(super) fn raw(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the line without the carriage returns at its end. A script that writes CRLF in
    /// text mode on Windows sends two.
    pub(super) fn text(&self) -> &[u8] {
        let length = self.bytes.iter().rposition(|byte| *byte != b'\r').map_or(0, |last| last + 1);
        &self.bytes[..length]
    }

    pub(super) fn is_truncated(&self) -> bool {
        self.is_truncated
    }

    /// Returns whether a complete line was kept whole, and ended with exactly CRLF.
    pub(super) fn is_regular(&self) -> bool {
        !self.is_truncated && self.bytes.len() == self.text().len() + 1
    }

    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        self.is_truncated = false;
    }
}

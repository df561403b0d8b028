//! Parses SMTP replies: lines with a code and a text.
//!
//! As in Go, the first line decides the code, and only a line with that code ends the reply. Any
//! other line in between is text: relays paste banners and filter output there. The exception is
//! a refusal with another code after which the server waits, where Go would wait too.

use alloc::{string::String, vec::Vec};
use core::mem;

/// Maximum bytes of one SMTP reply, including all its lines; a longer one ends the session. The
/// longest legitimate replies, lists of extensions, have a few hundred bytes.
pub(crate) const SMTP_REPLY_BYTES_MAX: usize = 32 << 10;

/// One reply from the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reply {
    /// The code, from 100 to 999.
    pub(super) code: u16,
    /// The texts of its lines, without control characters.
    pub(super) lines: Vec<String>,
}

impl Reply {
    /// Returns the lines joined into one string.
    pub(super) fn text(&self) -> String {
        self.lines.join("; ")
    }
}

/// Why received bytes are not a reply.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReplyError {
    #[error("malformed reply: a line does not begin with a code")]
    MissingCode,
    #[error("malformed reply: it is too long")]
    TooLong,
}

/// Received bytes that have not been parsed yet.
#[derive(Clone, Debug, Default)]
pub(super) struct Buffer(Vec<u8>);

impl Buffer {
    /// Appends received bytes. One byte over the maximum reply size is enough to detect an
    /// overflow.
    pub(super) fn put(&mut self, bytes: &[u8]) {
        let room = (SMTP_REPLY_BYTES_MAX + 1).saturating_sub(self.0.len());
        self.0.extend_from_slice(&bytes[..bytes.len().min(room)]);
    }

    /// Discards the bytes that followed `reply`. Returns the first of their lines that looks like
    /// the reply to a later command: one with another code, or with 250, which most commands get.
    pub(super) fn discard_after(&mut self, reply: &Reply) -> Option<String> {
        let is_early = |line: &CodedLine<'_>| line.code != reply.code || line.code == 250;
        let surplus = mem::take(&mut self.0);
        let mut lines = surplus.split(|byte| *byte == b'\n');
        lines.find(|line| CodedLine::parse(line).as_ref().is_some_and(is_early)).map(printable)
    }

    /// Removes and returns the next reply, once it is complete.
    pub(super) fn take(&mut self) -> Result<Option<Reply>, ReplyError> {
        let mut reply: Option<Reply> = None;
        let mut used = 0;
        while let Some(length) = memchr::memchr(b'\n', &self.0[used..]) {
            let line = &self.0[used..used + length];
            used += length + 1;
            match (&mut reply, CodedLine::parse(line)) {
                (None, None) if line.trim_ascii().is_empty() => {}
                (None, None) => return Err(ReplyError::MissingCode),
                (Some(reply), None) => reply.lines.push(printable(line)),
                (Some(so_far), Some(coded)) if coded.code != so_far.code => {
                    let is_refusal =
                        matches!(coded.code, 400..600) && coded.separator == Some(b' ');
                    if is_refusal && used == self.0.len() {
                        so_far.code = coded.code;
                        so_far.lines.push(printable(coded.text));
                        self.0.clear();
                        return Ok(reply);
                    }
                    so_far.lines.push(printable(line));
                }
                (_, Some(CodedLine { code, separator, text })) => {
                    let so_far = reply.get_or_insert(Reply { code, lines: Vec::new() });
                    so_far.lines.push(printable(text));
                    // RFC 5321 lets a bare code end a reply, while Go reads on. What has already
                    // arrived shows which one the server means.
                    let is_last = match separator {
                        Some(separator) => separator == b' ',
                        None => so_far.lines.len() == 1 || self.0[used..].trim_ascii().is_empty(),
                    };
                    if is_last {
                        self.0.drain(..used);
                        return Ok(reply);
                    }
                }
            }
        }
        if self.0.len() > SMTP_REPLY_BYTES_MAX {
            return Err(ReplyError::TooLong);
        }
        Ok(None)
    }
}

/// A line that begins with a reply code.
struct CodedLine<'a> {
    code: u16,
    /// The space or hyphen after the code; `None` if the line is only the code.
    separator: Option<u8>,
    text: &'a [u8],
}

impl<'a> CodedLine<'a> {
    /// Parses a line without its line feed.
    fn parse(line: &'a [u8]) -> Option<Self> {
        let (digits, rest) = line.split_at_checked(3)?;
        if !digits.iter().all(u8::is_ascii_digit) || digits[0] == b'0' {
            return None;
        }
        let code = digits.iter().fold(0, |code, digit| code * 10 + u16::from(digit - b'0'));
        match rest {
            [separator @ (b' ' | b'-'), text @ ..] => {
                Some(Self { code, separator: Some(*separator), text })
            }
            _ if rest.trim_ascii().is_empty() => Some(Self { code, separator: None, text: &[] }),
            _ => None,
        }
    }
}

/// Converts the text of a line, without control characters and trailing whitespace.
fn printable(text: &[u8]) -> String {
    let mut text = String::from_utf8_lossy(text).replace(char::is_control, " ");
    text.truncate(text.trim_end().len());
    text
}

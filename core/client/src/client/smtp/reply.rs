//! Parses SMTP replies: lines with a code and a text.

use alloc::{string::String, vec::Vec};

/// Maximum bytes of one SMTP reply, including all its lines; a longer one ends the session. The
/// longest legitimate replies, lists of extensions, have a few hundred bytes.
pub const SMTP_REPLY_BYTES_MAX: usize = 32 << 10;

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
    #[error("malformed reply: the code changes from line to line")]
    CodeChanges,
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

    /// Returns whether all received bytes have been parsed.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Removes and returns the next reply, once it is complete.
    pub(super) fn take(&mut self) -> Result<Option<Reply>, ReplyError> {
        let mut reply: Option<Reply> = None;
        let mut used = 0;
        while let Some(end) = self.0[used..].iter().position(|byte| *byte == b'\n') {
            let line = &self.0[used..used + end];
            used += end + 1;
            let (code, is_last, text) = parse(line.strip_suffix(b"\r").unwrap_or(line))?;
            let so_far = reply.get_or_insert(Reply { code, lines: Vec::new() });
            if so_far.code != code {
                return Err(ReplyError::CodeChanges);
            }
            so_far.lines.push(text);
            if is_last {
                self.0.drain(..used);
                return Ok(reply);
            }
        }
        if self.0.len() > SMTP_REPLY_BYTES_MAX {
            return Err(ReplyError::TooLong);
        }
        Ok(None)
    }
}

/// Reads one line: its code, whether it is the last one, and its text.
fn parse(line: &[u8]) -> Result<(u16, bool, String), ReplyError> {
    let (digits, rest) = line.split_at_checked(3).ok_or(ReplyError::MissingCode)?;
    if !digits.iter().all(u8::is_ascii_digit) || digits[0] == b'0' {
        return Err(ReplyError::MissingCode);
    }
    let code = digits.iter().fold(0, |code, digit| code * 10 + u16::from(digit - b'0'));
    let (is_last, text) = match rest {
        [] => (true, rest),
        [b' ', text @ ..] => (true, text),
        [b'-', text @ ..] => (false, text),
        _ => return Err(ReplyError::MissingCode),
    };
    let mut text = String::from_utf8_lossy(text).replace(char::is_control, " ");
    text.truncate(text.trim_end().len());
    Ok((code, is_last, text))
}

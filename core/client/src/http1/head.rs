//! Reads the status and the headers of an HTTP/1 response leniently, and writes them strictly.

use alloc::{format, string::String, vec::Vec};

use super::{
    body::{Encoding, Framing},
    line::{LINE_BYTES_MAX, Line},
};
use crate::header::is_token;

/// Maximum bytes that are read before a response's body, as in Go. A longer head is an error.
pub(crate) const RESPONSE_HEAD_BYTES_MAX: usize = 10 << 20;

/// The headers that can change an outcome, as prefixes of their names. They have room of their
/// own, so that no number of cookies can displace them.
const DECISIVE_HEADERS: [&str; 6] =
    ["content-type", "date", "location", "retry-after", "x-ratelimit-", "x-seraph-loginreason"];

/// How many headers are kept; further ones are skipped. Both quotas together stay below the
/// limits of hyper (100 lines) and ureq (64 KiB).
const DECISIVE_QUOTA: Quota = Quota { lines: 32, bytes: LINE_BYTES_MAX + (4 << 10) };
const OTHER_QUOTA: Quota = Quota { lines: 64, bytes: 16 << 10 };

const VERSION_PREFIX: &[u8] = b"HTTP/";
const NO_STATUS_LINE: &str = "malformed HTTP response";
const SECOND_STATUS_LINE: &str = "the headers of the response contain a second status line";
const TOO_LONG: &str = "the headers of the response exceed 10 MiB";

/// Reads the head of the final response, and skips interim ones.
#[derive(Clone, Debug, Default)]
pub(crate) struct HeadReader {
    line: Line,
    /// The head whose status line has arrived.
    head: Option<Head>,
    /// The last header, which the next line may continue. Empty if it is to be skipped.
    field: Vec<u8>,
    bytes_read: usize,
    is_irregular: bool,
}

/// The head of a response.
#[derive(Clone, Debug)]
pub(crate) struct Head {
    pub(crate) status: u16,
    /// The text after the status code.
    pub(crate) reason: String,
    is_http10: bool,
    /// The valid header lines that are kept, without those about framing and the connection.
    lines: Vec<u8>,
    decisive_room: Quota,
    other_room: Quota,
    length: Length,
    is_chunked: bool,
    has_close: bool,
    has_keep_alive: bool,
    /// Whether the head violates the protocol.
    is_irregular: bool,
}

#[derive(Clone, Copy, Debug)]
struct Quota {
    lines: usize,
    bytes: usize,
}

/// What the `Content-Length` headers say.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Length {
    Absent,
    Bytes(u64),
    /// Not a number, or several different ones.
    Invalid,
}

impl HeadReader {
    /// Takes input up to the end of the final head, and then returns that head.
    ///
    /// # Errors
    /// The input is not an HTTP response, or its head is too long or has two status lines.
    pub(crate) fn read(&mut self, input: &mut &[u8]) -> Result<Option<Head>, &'static str> {
        while !input.is_empty() {
            let available = input.len();
            let is_complete = self.line.fill(input);
            self.bytes_read += available - input.len();
            if self.bytes_read > RESPONSE_HEAD_BYTES_MAX {
                return Err(TOO_LONG);
            }
            // A peer that speaks another protocol may never send a line feed.
            if self.head.is_none() && !may_be_status_line(self.line.text()) {
                return Err(NO_STATUS_LINE);
            }
            if is_complete && let Some(head) = self.take_line()? {
                return Ok(Some(head));
            }
        }
        Ok(None)
    }

    /// Returns whether a head has begun with its status line, and has not ended.
    pub(super) fn has_status_line(&self) -> bool {
        self.head.is_some()
    }

    fn take_line(&mut self) -> Result<Option<Head>, &'static str> {
        self.is_irregular |= !self.line.is_regular();
        let text = self.line.text();
        let mut ended = None;
        match (&mut self.head, text.first()) {
            // The previous response had a line end that its length did not cover.
            (None, None) => self.is_irregular = true,
            (None, Some(_)) => self.head = Some(Head::parse(text).ok_or(NO_STATUS_LINE)?),
            // The handler has failed after its first status line, and begins an error page.
            (Some(_), Some(_)) if Head::parse(text).is_some() => return Err(SECOND_STATUS_LINE),
            // A folded header.
            (Some(_), Some(b' ' | b'\t')) => {
                self.is_irregular = true;
                if !self.field.is_empty() {
                    self.field.push(b' ');
                    self.field.extend_from_slice(text.trim_ascii_start());
                }
            }
            (Some(head), first) => {
                head.add(&self.field);
                self.field.clear();
                self.field.extend_from_slice(text);
                if first.is_none() {
                    head.is_irregular |= self.is_irregular;
                    ended = self.head.take();
                }
            }
        }
        if self.line.is_truncated() || self.field.len() > LINE_BYTES_MAX {
            self.field.clear();
        }
        self.line.clear();
        Ok(ended.filter(|head| !head.is_interim()))
    }
}

fn may_be_status_line(start: &[u8]) -> bool {
    let length = start.len().min(VERSION_PREFIX.len());
    start[..length].eq_ignore_ascii_case(&VERSION_PREFIX[..length])
}

impl Head {
    /// Parses a status line.
    fn parse(line: &[u8]) -> Option<Self> {
        let (version, rest) = line.split_at(line.iter().position(u8::is_ascii_whitespace)?);
        let (code, reason) = rest.trim_ascii_start().split_at_checked(3)?;
        let status = u16::try_from(decimal(code)?).ok().filter(|status| *status >= 100)?;
        if !may_be_status_line(line) || reason.first().is_some_and(u8::is_ascii_digit) {
            return None;
        }
        let is_http10 = version.eq_ignore_ascii_case(b"HTTP/1.0");
        let is_known_version = matches!(version, b"HTTP/1.0" | b"HTTP/1.1");
        Some(Self {
            status,
            reason: String::from_utf8_lossy(reason.trim_ascii()).into_owned(),
            is_http10,
            lines: Vec::new(),
            decisive_room: DECISIVE_QUOTA,
            other_room: OTHER_QUOTA,
            length: Length::Absent,
            is_chunked: false,
            has_close: false,
            has_keep_alive: false,
            is_irregular: !is_known_version || rest.get(1..4) != Some(code),
        })
    }

    /// 101 is final: whatever follows it is not HTTP.
    fn is_interim(&self) -> bool {
        self.status < 200 && self.status != 101
    }

    /// Takes an unfolded header line. One without a valid name is skipped.
    fn add(&mut self, field: &[u8]) {
        if field.is_empty() {
            return;
        }
        let colon = field.iter().position(|byte| *byte == b':');
        let Some(colon) = colon.filter(|colon| is_token(field[..*colon].trim_ascii_end())) else {
            self.is_irregular = true;
            return;
        };
        let name = field[..colon].trim_ascii_end();
        let value = field[colon + 1..].trim_ascii();
        self.is_irregular |= name.len() < colon;
        let items = value.split(|byte| *byte == b',').map(<[u8]>::trim_ascii);
        if name.eq_ignore_ascii_case(b"content-length") {
            for item in items {
                self.is_irregular |= self.length != Length::Absent;
                self.length = self.length.with(decimal(item));
            }
        } else if name.eq_ignore_ascii_case(b"transfer-encoding") {
            for item in items {
                let is_chunked = item.eq_ignore_ascii_case(b"chunked");
                self.is_irregular |= self.is_chunked || !is_chunked;
                self.is_chunked |= is_chunked;
            }
        } else if name.eq_ignore_ascii_case(b"connection") {
            for item in items {
                self.has_close |= item.eq_ignore_ascii_case(b"close");
                self.has_keep_alive |= item.eq_ignore_ascii_case(b"keep-alive");
            }
        } else {
            self.keep(name, value);
        }
    }

    /// Keeps a header if there is room, with spaces in place of control characters.
    fn keep(&mut self, name: &[u8], value: &[u8]) {
        let has_prefix = |prefix: &&str| {
            name.get(..prefix.len())
                .is_some_and(|head| head.eq_ignore_ascii_case(prefix.as_bytes()))
        };
        let is_decisive = DECISIVE_HEADERS.iter().any(has_prefix);
        let room = if is_decisive { &mut self.decisive_room } else { &mut self.other_room };
        let bytes = name.len() + b": \r\n".len() + value.len();
        if room.lines == 0 || room.bytes < bytes {
            return;
        }
        *room = Quota { lines: room.lines - 1, bytes: room.bytes - bytes };
        let is_forbidden = |byte: &u8| byte.is_ascii_control() && *byte != b'\t';
        self.is_irregular |= value.iter().any(is_forbidden);
        // A control character becomes a space, and a value neither begins nor ends with one.
        let is_visible = |byte: &u8| !byte.is_ascii_control() && *byte != b' ';
        let start = value.iter().position(is_visible).unwrap_or(0);
        let end = value.iter().rposition(is_visible).map_or(0, |last| last + 1);
        let value = &value[start..end];
        self.lines.reserve(bytes);
        self.lines.extend_from_slice(name);
        self.lines.extend_from_slice(b": ");
        self.lines.extend(value.iter().map(|byte| if is_forbidden(byte) { b' ' } else { *byte }));
        self.lines.extend_from_slice(b"\r\n");
    }

    /// Returns how the end of the body is found.
    pub(super) fn framing(&self, is_for_head_request: bool) -> Framing {
        match self.length {
            _ if is_for_head_request || self.forbids_body() => Framing::Length(0),
            _ if self.is_chunked => Framing::Chunks { may_be_plain: self.is_http10 },
            Length::Bytes(length) => Framing::Length(length),
            Length::Absent | Length::Invalid => Framing::UntilClose,
        }
    }

    /// Returns whether the connection may take another request after this response.
    pub(super) fn allows_reuse(&self) -> bool {
        let is_framing_clear = match (self.length, self.is_chunked) {
            (Length::Absent, false) => self.forbids_body(),
            (Length::Bytes(0), false) => true,
            // A body that the status forbids may still follow, at any time.
            (Length::Bytes(_), false) => !self.forbids_body(),
            (Length::Absent, true) => !self.forbids_body() && !self.is_http10,
            (Length::Invalid, _) | (Length::Bytes(_), true) => false,
        };
        self.is_kept_open() && is_framing_clear && !self.is_irregular && self.status != 101
    }

    /// Returns whether the server means to keep the connection after this response.
    pub(super) fn is_kept_open(&self) -> bool {
        !self.has_close && (self.has_keep_alive || !self.is_http10)
    }

    fn forbids_body(&self) -> bool {
        matches!(self.status, 101 | 204 | 304)
    }

    /// Appends the head for a body in this encoding.
    pub(super) fn write(&self, encoding: Encoding, is_reusable: bool, output: &mut Vec<u8>) {
        let status = self.status;
        let start = match encoding {
            Encoding::Plain(length) => {
                format!("HTTP/1.1 {status} \r\ncontent-length: {length}\r\n")
            }
            Encoding::Chunks => format!("HTTP/1.1 {status} \r\ntransfer-encoding: chunked\r\n"),
        };
        let end: &[u8] = if is_reusable { b"\r\n" } else { b"connection: close\r\n\r\n" };
        output.reserve(start.len() + self.lines.len() + end.len());
        output.extend_from_slice(start.as_bytes());
        output.extend_from_slice(&self.lines);
        output.extend_from_slice(end);
    }
}

impl Length {
    /// Adds a further value, which is `None` if it is not a number.
    fn with(self, value: Option<u64>) -> Self {
        match (self, value) {
            (Self::Absent, Some(length)) => Self::Bytes(length),
            (Self::Bytes(known), Some(length)) if known == length => self,
            _ => Self::Invalid,
        }
    }
}

/// Parses digits. As in Go, the number must fit into 63 bits.
fn decimal(digits: &[u8]) -> Option<u64> {
    let text = str::from_utf8(digits).ok().filter(|_| digits.iter().all(u8::is_ascii_digit))?;
    text.parse::<i64>().ok().map(i64::unsigned_abs)
}

//! Strict parsing and re-serialization of HTTP/1 request framing.
//!
//! tiny_http is lenient in ways that allow request smuggling, so it never receives a client's bytes
//! unchanged. This module parses each request head, rejects it if it is ambiguous, and rebuilds it
//! from its parts.

use alloc::{string::ToString as _, vec::Vec};

use campana_client::header::is_token;
use percent_encoding::{AsciiSet, percent_encode};

use super::Head;

/// Maximum header lines of a request; more get status 431. Equals hyper's default.
pub const HEADERS_MAX: usize = 100;

/// The header that identifies a request's connection to tiny_http. It is dropped if a client sends
/// it.
pub const TICKET: &str = "Campana-Connection";

/// The status code and message for a request that is rejected before it reaches a handler.
pub type Refusal = (u16, &'static str);

/// A parsed request head.
#[derive(Debug, PartialEq, Eq)]
pub struct Frame {
    /// The head to forward, without the body length headers and the final blank line.
    pub head: Vec<u8>,
    /// How the body is delimited.
    pub body: Body,
    /// Whether the client wants the connection closed after the response.
    pub close: bool,
    /// Whether the client waits for a `100 Continue` before it sends the body.
    pub expects: bool,
    /// Whether the method is `HEAD`, so that the response has no body regardless of its headers.
    pub is_head: bool,
    /// Whether the request is HTTP/1.0, so that the response must announce keep-alive.
    pub is_old: bool,
}

/// How a body is delimited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Body {
    /// By `Content-Length`, in bytes.
    Length(u64),
    /// By chunked transfer encoding.
    Chunked,
}

impl Frame {
    /// Calls a function with this request as a [`Head`].
    pub fn with_head<T>(&self, inspect: impl FnOnce(&Head<'_>) -> T) -> T {
        let text = str::from_utf8(&self.head).expect("invalid bytes were replaced");
        let mut lines = text.lines();
        let mut line = lines.next().unwrap_or_default().split(' ');
        let method = line.next().unwrap_or_default();
        let target = line.next().unwrap_or_default();
        let mut headers: Vec<_> = lines.filter_map(|line| line.split_once(": ")).collect();
        let length;
        match self.body {
            Body::Chunked => headers.push(("Transfer-Encoding", "chunked")),
            Body::Length(0) => {}
            Body::Length(n) => {
                length = n.to_string();
                headers.push(("Content-Length", &length));
            }
        }
        inspect(&Head { method, target, headers: &headers })
    }
}

const MALFORMED: Refusal = (400, "malformed request");

/// Returns the offset after the blank line that ends a head. Skips the first `seen` bytes, which
/// were already scanned.
pub fn head_end(bytes: &[u8], seen: usize) -> Result<Option<usize>, Refusal> {
    for at in seen..bytes.len() {
        if bytes[at] == b'\n' {
            if at == 0 || bytes[at - 1] != b'\r' {
                return Err((400, "a header line does not end in CRLF"));
            }
            if bytes[..at - 1].ends_with(b"\r\n") {
                return Ok(Some(at + 1));
            }
        }
    }
    Ok(None)
}

/// Parses a complete request head. Bytes outside ASCII in header values become `?`, because
/// tiny_http closes the connection on them.
pub fn parse(head: &[u8]) -> Result<Frame, Refusal> {
    parse_head(head, false)
}

/// Like [`parse`], but keeps the header values that are valid UTF-8, such as the name of a user.
/// The result cannot be forwarded.
pub fn parse_utf8(head: &[u8]) -> Result<Frame, Refusal> {
    parse_head(head, true)
}

fn parse_head(head: &[u8], keeps_utf8: bool) -> Result<Frame, Refusal> {
    let mut lines = head.split(|&b| b == b'\n').map(|line| line.trim_suffix(b"\r"));
    let mut frame = request_line(lines.next().unwrap_or_default())?;
    let mut length = None;
    let mut chunked = false;
    let mut hosts = 0;
    let mut wants_close = false;
    let mut wants_open = false;
    for (count, line) in lines.take_while(|line| !line.is_empty()).enumerate() {
        if count >= HEADERS_MAX {
            return Err((431, "too many header lines"));
        }
        let (name, value) = header(line)?;
        match &*name.to_ascii_lowercase() {
            b"content-length" => {
                let n = number(value)?;
                if length.is_some_and(|length| length != n) {
                    return Err((400, "conflicting Content-Length headers"));
                }
                length = Some(n);
            }
            b"transfer-encoding" if frame.is_old || chunked => return Err(MALFORMED),
            b"transfer-encoding" if value.eq_ignore_ascii_case(b"chunked") => chunked = true,
            b"transfer-encoding" => return Err((501, "unsupported transfer encoding")),
            b"connection" => {
                for token in value.split(|&b| b == b',').map(<[u8]>::trim_ascii) {
                    wants_close |= token.eq_ignore_ascii_case(b"close");
                    wants_open |= token.eq_ignore_ascii_case(b"keep-alive");
                }
            }
            b"expect" if value.eq_ignore_ascii_case(b"100-continue") => {
                frame.expects = !frame.is_old;
            }
            b"expect" => return Err((417, "unsupported Expect header")),
            b"keep-alive" | b"proxy-connection" | b"te" | b"trailer" | b"upgrade" => {}
            lower if lower.eq_ignore_ascii_case(TICKET.as_bytes()) => {}
            lower => {
                hosts += usize::from(lower == b"host");
                frame.head.extend_from_slice(name);
                frame.head.extend_from_slice(b": ");
                let is_kept = keeps_utf8 && str::from_utf8(value).is_ok();
                frame
                    .head
                    .extend(value.iter().map(|&b| if is_kept || b.is_ascii() { b } else { b'?' }));
                frame.head.extend_from_slice(b"\r\n");
            }
        }
    }
    if hosts > 1 || (hosts == 0 && !frame.is_old) {
        return Err((400, "missing or repeated Host header"));
    }
    frame.body = match (chunked, length) {
        (true, Some(_)) => return Err((400, "both Transfer-Encoding and Content-Length")),
        (true, None) => Body::Chunked,
        (false, length) => Body::Length(length.unwrap_or(0)),
    };
    frame.close = wants_close || (frame.is_old && !wants_open);
    Ok(frame)
}

fn request_line(line: &[u8]) -> Result<Frame, Refusal> {
    let mut parts = line.split(|&b| b == b' ');
    let (Some(method), Some(target), Some(version), None) =
        (parts.next(), parts.next(), parts.next(), parts.next())
    else {
        return Err(MALFORMED);
    };
    let is_old = match version {
        b"HTTP/1.1" => false,
        b"HTTP/1.0" => true,
        version if version.starts_with(b"HTTP/") => return Err((505, "unsupported HTTP version")),
        _ => return Err(MALFORMED),
    };
    if !is_token(method) || target.is_empty() || target.iter().any(|b| *b <= b' ' || *b == 0x7f) {
        return Err(MALFORMED);
    }
    let mut head = Vec::with_capacity(256);
    head.extend_from_slice(method);
    head.push(b' ');
    head.extend(percent_encode(target, &AsciiSet::EMPTY).flat_map(str::bytes));
    head.extend_from_slice(b" HTTP/1.1\r\n");
    let is_head = method == b"HEAD";
    let body = Body::Length(0);
    Ok(Frame { head, body, close: false, expects: false, is_head, is_old })
}

fn header(line: &[u8]) -> Result<(&[u8], &[u8]), Refusal> {
    let colon = line.iter().position(|&b| b == b':').ok_or(MALFORMED)?;
    let name = &line[..colon];
    let value = line[colon + 1..].trim_ascii();
    let is_control = |b: &u8| (*b < b' ' && *b != b'\t') || *b == 0x7f;
    // The token check also rejects folded lines and whitespace before the colon.
    if !is_token(name) || value.iter().any(is_control) {
        return Err((400, "malformed header"));
    }
    Ok((name, value))
}

fn number(digits: &[u8]) -> Result<u64, Refusal> {
    let text = str::from_utf8(digits).ok().filter(|d| d.bytes().all(|b| b.is_ascii_digit()));
    text.and_then(|text| text.parse().ok()).ok_or((400, "malformed Content-Length"))
}

/// Parses the hexadecimal size line of a chunk, given without its line ending. Chunk extensions are
/// ignored.
pub fn chunk_length(line: &[u8]) -> Result<u64, Refusal> {
    const BAD: Refusal = (400, "malformed chunk");
    let digits = line.split(|&b| b == b';').next().unwrap_or_default().trim_ascii_end();
    if digits.is_empty() || digits.len() > 15 || !digits.iter().all(u8::is_ascii_hexdigit) {
        return Err(BAD);
    }
    let text = str::from_utf8(digits).map_err(|_| BAD)?;
    u64::from_str_radix(text, 16).map_err(|_| BAD)
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use alloc::string::String;

    use super::*;

    fn frame(head: &str) -> Result<Frame, Refusal> {
        assert_eq!(head_end(head.as_bytes(), 0), Ok(Some(head.len())), "{head:?}");
        parse(head.as_bytes())
    }

    fn status(head: &str) -> u16 {
        frame(head).expect_err("refused").0
    }

    #[test]
    fn a_head_is_rebuilt() {
        let given = "POST /a?b=\u{fc} HTTP/1.1\r\nhost: x\r\nX-A:  b\u{fc} \r\nTE: chunked\r\n\
                     Transfer-Encoding: Chunked\r\nConnection: close, x\r\n\
                     Expect: 100-continue\r\n\r\n";
        let frame = frame(given).expect("accepted");
        let want = "POST /a?b=%C3%BC HTTP/1.1\r\nhost: x\r\nX-A: b??\r\n";
        assert_eq!(String::from_utf8_lossy(&frame.head), want);
        assert_eq!(frame.body, Body::Chunked);
        assert!(frame.close && frame.expects && !frame.is_head);
        frame.with_head(|head| {
            assert_eq!((head.method, head.target), ("POST", "/a?b=%C3%BC"));
            let want = [("host", "x"), ("X-A", "b??"), ("Transfer-Encoding", "chunked")];
            assert_eq!(head.headers, want);
        });
    }

    #[test]
    fn connections_stay_open_as_asked() {
        let close = |head| frame(head).expect("accepted").close;
        assert!(!close("GET / HTTP/1.1\r\nHost: x\r\n\r\n"));
        assert!(close("GET / HTTP/1.0\r\n\r\n"));
        assert!(!close("GET / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n"));
    }

    #[test]
    fn ambiguous_heads_are_rejected() {
        let with = |headers: &str| status(&format!("POST / HTTP/1.1\r\nHost: x\r\n{headers}\r\n"));
        assert_eq!(with("Content-Length: 4\r\nTransfer-Encoding: chunked\r\n"), 400);
        assert_eq!(with("Content-Length: 4\r\nContent-Length: 5\r\n"), 400);
        assert_eq!(with("Content-Length: +4\r\n"), 400);
        assert_eq!(with("Content-Length: 99999999999999999999\r\n"), 400);
        assert_eq!(with("Transfer-Encoding: gzip, chunked\r\n"), 501);
        assert_eq!(with("Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n"), 400);
        assert_eq!(with("X : y\r\n"), 400);
        assert_eq!(with("X: y\r\n z\r\n"), 400);
        assert_eq!(with("X: a\rb\r\n"), 400);
        assert_eq!(with("Host: y\r\n"), 400);
        assert_eq!(with("Expect: much\r\n"), 417);
        assert_eq!(status("GET / HTTP/1.1\r\n\r\n"), 400);
        assert_eq!(status("GET  / HTTP/1.1\r\nHost: x\r\n\r\n"), 400);
        assert_eq!(status("GET / HTTP/2.0\r\nHost: x\r\n\r\n"), 505);
        assert_eq!(status("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n"), 400);
        assert!(head_end(b"GET / HTTP/1.1\nHost: x\n\n", 0).is_err());
        assert_eq!(head_end(b"GET / HTTP/1.1\r\nHost", 0), Ok(None));
    }

    #[test]
    fn chunk_lengths() {
        assert_eq!(chunk_length(b"1aF"), Ok(0x1af));
        assert_eq!(chunk_length(b"0;x=y"), Ok(0));
        for bad in [&b""[..], b"-1", b"0x1", b" 1", b"g", b"1000000000000000"] {
            assert!(chunk_length(bad).is_err(), "{bad:?}");
        }
    }
}

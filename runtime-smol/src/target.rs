//! Percent-encodes request targets that hyper would reject.
//!
//! `curl` and Go clients send double quotes and non-ASCII characters in a query unescaped, and many
//! runbooks contain such commands. The request line is therefore rewritten before hyper parses it.
//! Percent-encoding does not change its meaning.

/// Tracks request boundaries on a connection, to find the request lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestLines {
    /// The next byte begins a request.
    Next,
    /// A request had a body or was split across reads, so the rest is passed through unchanged.
    Lost,
}

/// The headers that announce a request body.
const BODIES: [&[u8]; 2] = [b"content-length", b"transfer-encoding"];

impl RequestLines {
    /// Returns the input with its request lines escaped, or `None` if nothing needs escaping.
    pub(crate) fn escape_targets(&mut self, read: &[u8]) -> Option<Vec<u8>> {
        let mut escaped: Option<Vec<u8>> = None;
        let mut at = 0;
        while *self == Self::Next && at < read.len() {
            let rest = &read[at..];
            let line = rest.iter().position(|byte| *byte == b'\n').unwrap_or(rest.len());
            if needs_escape(&rest[..line]) {
                let escaped = escaped.get_or_insert_with(|| read[..at].to_vec());
                escape(&rest[..line], escaped);
            } else if let Some(escaped) = &mut escaped {
                escaped.extend_from_slice(&rest[..line]);
            }
            let break_at = line.saturating_sub(1);
            let head = end_of_head(&rest[break_at..]).map(|end| break_at + end);
            let end = head.unwrap_or(rest.len());
            if let Some(escaped) = &mut escaped {
                escaped.extend_from_slice(&rest[line..end]);
            }
            if head.is_none() {
                *self = Self::Lost;
            }
            at += end;
        }
        if let Some(escaped) = &mut escaped {
            escaped.extend_from_slice(&read[at..]);
        }
        escaped
    }
}

/// Returns the offset after the empty line that ends the headers, or `None` if they are incomplete
/// or a body follows. `headers` starts with the line break of the request line.
fn end_of_head(headers: &[u8]) -> Option<usize> {
    let end = headers.windows(4).position(|bytes| bytes == b"\r\n\r\n")? + 4;
    let mut lines = headers[..end].split(|byte| *byte == b'\n');
    let has_body = lines.any(|line| {
        let begins = |name: &&[u8]| {
            line.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(name))
        };
        BODIES.iter().any(begins)
    });
    (!has_body).then_some(end)
}

const fn is_escaped(byte: u8) -> bool {
    matches!(byte, b'"' | b'#' | b'<' | b'>' | 0x80..)
}

fn needs_escape(line: &[u8]) -> bool {
    line.iter().any(|byte| is_escaped(*byte))
}

fn escape(line: &[u8], to: &mut Vec<u8>) {
    for &byte in line {
        if is_escaped(byte) {
            to.extend_from_slice(format!("%{byte:02X}").as_bytes());
        } else {
            to.push(byte);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn escaped(read: &str) -> (Option<String>, RequestLines) {
        let mut lines = RequestLines::Next;
        let escaped = lines.escape_targets(read.as_bytes());
        (escaped.map(|it| String::from_utf8(it).expect("text")), lines)
    }

    #[test]
    fn request_targets_are_percent_encoded() {
        let quoted = "GET /a?filter=b=\"ü\" HTTP/1.1\r\nHost: \"x\"\r\n\r\n";
        let right = "GET /a?filter=b=%22%C3%BC%22 HTTP/1.1\r\nHost: \"x\"\r\n\r\n";
        assert_eq!(escaped(quoted), (Some(right.into()), RequestLines::Next));
        let plain = "GET /a HTTP/1.1\r\n\r\n";
        assert_eq!(escaped(plain), (None, RequestLines::Next));
        let many = format!("{plain}{quoted}{plain}{quoted}");
        assert_eq!(escaped(&many).0, Some(format!("{plain}{right}{plain}{right}")));
    }

    #[test]
    fn bodies_stay_as_they_are() {
        for header in ["Content-Length: 9", "transfer-encoding: chunked"] {
            let post = format!("POST /a\" HTTP/1.1\r\n{header}\r\n\r\nGET /\" HTTP/1.1\r\n\r\n");
            let right = post.replacen('"', "%22", 1);
            assert_eq!(escaped(&post), (Some(right), RequestLines::Lost));
        }
        // After an incomplete head, the next request boundary is unknown.
        assert_eq!(escaped("GET /a HTTP/1.1\r\nHost: x\r\n"), (None, RequestLines::Lost));
        let mut lost = RequestLines::Lost;
        assert_eq!(lost.escape_targets(b"GET /\" HTTP/1.1\r\n\r\n"), None);
    }
}

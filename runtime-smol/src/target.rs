//! Percent-encodes request targets that hyper would reject.
//!
//! `curl` and Go clients send double quotes and non-ASCII characters in a query unescaped, and many
//! runbooks contain such commands. The request line is therefore rewritten before hyper parses it.
//! Percent-encoding does not change its meaning.
//!
//! No header is interpreted here. hyper gets one head at a time, and says how long its body is.

#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hyper::{
    Response,
    header::{CONNECTION, HeaderValue},
    rt::ReadBufCursor,
};

/// Finds the request lines of a connection. Its stream and its service each have a clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct RequestLines(Arc<Mutex<Position>>);

/// The part of a request to which the next byte belongs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Position {
    /// Empty lines can precede a request.
    #[default]
    Start,
    /// The only part that is rewritten.
    RequestLine,
    /// The start of a header, or the empty line that ends the head.
    LineStart,
    Header,
    /// hyper has a whole head and nothing more, and has not yet reported its request.
    AfterHead,
    /// This many bytes of the body are left, at least one.
    Body(u64),
    /// All further bytes pass unchanged, and the next response closes the connection.
    Unknown,
}

impl RequestLines {
    /// Passes the start of `input` to hyper, and returns how many bytes that has used.
    pub(crate) fn pass(&self, input: &[u8], to: &mut ReadBufCursor<'_>) -> usize {
        let (mut position, fits) = (self.position(), input.len().min(to.remaining()));
        let (count, next) = match *position {
            Position::Body(left) if left > fits as u64 => {
                (fits, Position::Body(left - fits as u64))
            }
            Position::Body(left) => (left as usize, Position::Start),
            // hyper wants more before it reports a request, so its head ends elsewhere.
            Position::AfterHead | Position::Unknown => (fits, Position::Unknown),
            // Passing nothing would signal the end of the stream.
            _ if to.remaining() < ESCAPE_BYTES => (fits, Position::Unknown),
            _ => return position.pass_head(input, to),
        };
        to.put_slice(&input[..count]);
        *position = next;
        count
    }

    /// Takes the length of a body as soon as hyper has parsed its head; a chunked one has none.
    /// Returns the response, which closes the connection if the next request cannot be found.
    pub(crate) fn serve<B, E, F: Future<Output = Result<Response<B>, E>>, R: FnOnce() -> F>(
        &self,
        length: Option<u64>,
        respond: R,
    ) -> impl Future<Output = F::Output> + use<B, E, F, R> {
        let mut position = self.position();
        *position = match (*position, length) {
            (Position::AfterHead, Some(0)) => Position::Start,
            (Position::AfterHead, Some(length)) => Position::Body(length),
            _ => Position::Unknown,
        };
        let is_last = *position == Position::Unknown;
        async move {
            let mut response = respond().await?;
            if is_last {
                response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
            }
            Ok(response)
        }
    }

    fn position(&self) -> MutexGuard<'_, Position> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

const ESCAPE_BYTES: usize = "%22".len();

impl Position {
    /// Passes bytes up to the first empty line, before which no parser can end a head.
    fn pass_head(&mut self, input: &[u8], to: &mut ReadBufCursor<'_>) -> usize {
        let (mut passed, mut used) = (0, 0);
        for &byte in input {
            if *self == Self::AfterHead || used - passed + ESCAPE_BYTES > to.remaining() {
                break;
            }
            *self = match (*self, byte) {
                (Self::Start, b'\r' | b'\n') | (Self::LineStart, b'\r') => *self,
                (Self::LineStart, b'\n') => Self::AfterHead,
                (_, b'\n') => Self::LineStart,
                (Self::Start | Self::RequestLine, _) => Self::RequestLine,
                _ => Self::Header,
            };
            if *self == Self::RequestLine && matches!(byte, b'"' | b'#' | b'<' | b'>' | 0x80..) {
                to.put_slice(&input[passed..used]);
                to.put_slice(format!("%{byte:02X}").as_bytes());
                passed = used + 1;
            }
            used += 1;
        }
        to.put_slice(&input[passed..used]);
        used
    }
}

//! Rewrites the HTTP/1 responses of a connection into a form that every HTTP library accepts.
//!
//! Receivers bend the protocol in ways that Go tolerates and that hyper and ureq reject. A runtime
//! therefore passes all received bytes through a [`Normalizer`], and gives its library the output:
//! HTTP/1.1 with valid headers of a limited size, and a body whose end is explicit. The library
//! reports a body that lacks this end as broken. A head is passed on only once it is complete: a
//! handler may write its status first, and then fail at its work.

mod body;
pub(crate) mod head;
mod line;
#[cfg(test)]
mod tests;

use alloc::{boxed::Box, vec::Vec};
use core::mem;

use self::{
    body::{BodyReader, Framing},
    head::{Head, HeadReader},
};
use crate::response::ResponseEnd;

const UNFINISHED_HEAD: &str = "the connection closed before the end of the response's headers";

/// The state of the responses on one connection.
#[derive(Debug, Default)]
pub struct Normalizer {
    state: State,
    output: Vec<u8>,
    /// How many bytes of `output` the library has taken.
    consumed: usize,
    response_end: ResponseEnd,
}

/// What follows the [output](Normalizer::output).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Ending {
    /// The end of the stream.
    Closed,
    /// An error with this message.
    Malformed(&'static str),
}

#[derive(Debug, Default)]
enum State {
    /// No request awaits a response.
    #[default]
    Idle,
    Head(Box<AwaitedHead>),
    Body(BodyReader),
    Ended(Ending),
}

#[derive(Debug)]
struct AwaitedHead {
    reader: HeadReader,
    /// The response to `HEAD` has no body, whatever its headers say.
    is_for_head_request: bool,
}

impl Normalizer {
    /// Returns whether the connection can take a request: every response so far was complete and
    /// regular, and nothing has arrived since.
    pub fn is_idle(&self) -> bool {
        matches!(self.state, State::Idle)
    }

    /// Starts to await the response to a request that begins with these bytes. It has no effect
    /// unless the connection [is idle](Self::is_idle).
    pub fn on_request(&mut self, start: &[u8]) {
        if self.is_idle() {
            self.response_end = ResponseEnd::Announced;
            self.state = State::Head(Box::new(AwaitedHead {
                reader: HeadReader::default(),
                is_for_head_request: start.starts_with(b"HEAD "),
            }));
        }
    }

    /// Takes received bytes.
    pub fn on_input(&mut self, mut input: &[u8]) {
        while !input.is_empty() {
            match &mut self.state {
                State::Head(awaited) => match awaited.reader.read(&mut input) {
                    Ok(None) => {}
                    Ok(Some(head)) => self.start_body(&head),
                    Err(why) => self.end(Ending::Malformed(why)),
                },
                State::Body(body) => match body.read(&mut input, &mut self.output) {
                    Ok(()) => self.leave_complete_body(),
                    Err(why) => self.end(Ending::Malformed(why)),
                },
                // Such bytes would be taken for the response to the next request.
                State::Idle => self.end(Ending::Closed),
                State::Ended(_) => return,
            }
        }
    }

    /// Takes the orderly end of the stream, which completes a body without a length.
    pub fn on_close(&mut self) {
        match &mut self.state {
            State::Body(body) => body.close(&mut self.output),
            State::Head(awaited) if awaited.reader.has_status_line() => {
                return self.end(Ending::Malformed(UNFINISHED_HEAD));
            }
            State::Head(_) | State::Idle | State::Ended(_) => {}
        }
        self.end(Ending::Closed);
    }

    /// Takes a failure of the connection. The runtime reports it after the output.
    pub fn on_failure(&mut self) {
        self.end(Ending::Closed);
    }

    /// Returns whether the head of the response is complete, and its body is not.
    pub fn is_in_body(&self) -> bool {
        matches!(self.state, State::Body(_))
    }

    /// Returns whether the current response says how it will end, which the output does not show.
    pub fn response_end(&self) -> ResponseEnd {
        self.response_end
    }

    /// Returns the bytes that the library has not taken yet.
    pub fn output(&self) -> &[u8] {
        &self.output[self.consumed..]
    }

    /// Removes bytes from the start of the output.
    ///
    /// # Panics
    /// If the output is shorter.
    pub fn consume(&mut self, count: usize) {
        assert!(count <= self.output().len(), "a library can only take what it was offered");
        self.consumed += count;
        if self.consumed == self.output.len() {
            self.consumed = 0;
            // An idle connection holds no buffer.
            self.output = Vec::new();
        } else if self.consumed > self.output.len() / 2 {
            self.output.drain(..mem::take(&mut self.consumed));
        }
    }

    /// Returns what follows the output, if no more input is wanted.
    pub fn ending(&self) -> Option<Ending> {
        match self.state {
            State::Ended(ending) => Some(ending),
            State::Idle | State::Head(_) | State::Body(_) => None,
        }
    }

    fn start_body(&mut self, head: &Head) {
        let State::Head(awaited) = &self.state else {
            unreachable!("only the reader of an awaited head returns one");
        };
        let framing = head.framing(awaited.is_for_head_request);
        let is_reusable = head.allows_reuse();
        head.write(framing.encoding(), is_reusable, &mut self.output);
        if matches!(framing, Framing::UntilClose) && head.is_kept_open() {
            self.response_end = ResponseEnd::Open;
        }
        self.state = State::Body(BodyReader::new(framing, is_reusable));
        self.leave_complete_body();
    }

    fn leave_complete_body(&mut self) {
        if let State::Body(body) = &self.state
            && body.is_complete()
        {
            body.write_end(&mut self.output);
            self.state =
                if body.is_reusable() { State::Idle } else { State::Ended(Ending::Closed) };
        }
    }

    fn end(&mut self, ending: Ending) {
        self.leave_complete_body();
        if self.ending().is_none() {
            self.state = State::Ended(ending);
        }
    }
}

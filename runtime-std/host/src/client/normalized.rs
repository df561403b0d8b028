//! The transport directly below ureq. It gives ureq normalized responses, and capitalizes the
//! header names of requests, which ureq writes in lower case.

use std::{
    fmt, io, mem,
    time::{Duration, Instant},
};

use campana_client::{
    header::canonical,
    http1::{Ending, Normalizer},
};
use ureq::{
    Error,
    unversioned::transport::{Buffers, NextTimeout, Transport},
};

use super::socket::to_duration;

/// The kind of error with which a read of a body reports, once, that the response is
/// overdue. The read can be repeated, as `Read::read_to_end` does by itself.
pub(super) const OVERDUE: io::ErrorKind = io::ErrorKind::Interrupted;

/// A connection that carries HTTP/1.
pub(super) struct Normalized {
    stream: Box<dyn Transport>,
    responses: Normalizer,
    request: RequestPart,
    wait: Wait,
    /// The failure of the connection, which is reported after the last output.
    error: Option<Error>,
    /// Whether ureq could use some input when it last tried.
    has_progressed: bool,
}

/// The part of a request that ureq writes next.
#[derive(Clone, Copy, PartialEq)]
enum RequestPart {
    Line,
    Headers,
    Body,
}

/// The wait for the end of a response.
#[derive(Clone, Copy)]
enum Wait {
    BeforeBody,
    /// The head was complete at this time, with `rest` left until the deadline.
    Since {
        at: Instant,
        rest: Option<Duration>,
    },
    Overdue,
}

impl Normalized {
    pub(super) fn new(stream: Box<dyn Transport>) -> Self {
        Self {
            stream,
            responses: Normalizer::default(),
            request: RequestPart::Line,
            wait: Wait::BeforeBody,
            error: None,
            has_progressed: false,
        }
    }

    /// Reads once. `pause` ends the wait without an error.
    fn receive(&mut self, timeout: NextTimeout, pause: Option<Duration>) {
        let timeout = pause.map_or(timeout, |pause| NextTimeout { after: pause.into(), ..timeout });
        match self.stream.await_input(timeout) {
            Ok(true) => {
                let buffers = self.stream.buffers();
                let count = buffers.input().len();
                self.responses.on_input(buffers.input());
                buffers.input_consume(count);
            }
            Ok(false) => self.responses.on_close(),
            // Many TLS servers close without `close_notify`, which Go accepts too.
            Err(Error::Io(e)) if e.kind() == io::ErrorKind::UnexpectedEof => {
                self.responses.on_close();
            }
            Err(Error::Timeout(_)) if pause.is_some() => {}
            Err(e) => {
                self.responses.on_failure();
                self.error = Some(e);
            }
        }
    }
}

impl Transport for Normalized {
    fn buffers(&mut self) -> &mut dyn Buffers {
        self
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        let output = &mut self.stream.buffers().output()[..amount];
        if self.responses.is_idle() {
            self.responses.on_request(output);
            self.request = RequestPart::Line;
            self.wait = Wait::BeforeBody;
        }
        self.request = capitalize(self.request, output);
        self.stream.transmit_output(amount, timeout)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        let deadline = to_duration(timeout).and_then(|span| Instant::now().checked_add(span));
        let known = self.responses.output().len();
        while self.responses.output().len() == known {
            match self.responses.ending() {
                Some(Ending::Malformed(why)) => return Err(Error::Other(why.into())),
                Some(_) => return self.error.take().map_or(Ok(false), Err),
                None => {}
            }
            let now = Instant::now();
            let rest = deadline.map(|deadline| deadline.saturating_duration_since(now));
            if rest.is_some_and(|rest| rest.is_zero()) {
                return Err(Error::Timeout(timeout.reason));
            }
            let timeout =
                rest.map_or(timeout, |rest| NextTimeout { after: rest.into(), ..timeout });
            match self.wait {
                Wait::BeforeBody if self.responses.is_in_body() => {
                    self.wait = Wait::Since { at: now, rest };
                }
                Wait::BeforeBody | Wait::Overdue => self.receive(timeout, None),
                Wait::Since { at, rest } => {
                    let overdue_at = at + self.responses.response_end().wait(rest);
                    if now < overdue_at {
                        self.receive(timeout, Some(overdue_at - now));
                        continue;
                    }
                    self.wait = Wait::Overdue;
                    return Err(Error::Io(OVERDUE.into()));
                }
            }
        }
        Ok(true)
    }

    fn is_open(&mut self) -> bool {
        self.responses.is_idle() && self.stream.is_open()
    }

    fn is_tls(&self) -> bool {
        self.stream.is_tls()
    }
}

/// ureq reads the normalized input. All else belongs to the stream below.
impl Buffers for Normalized {
    fn input(&self) -> &[u8] {
        self.responses.output()
    }

    fn input_consume(&mut self, amount: usize) {
        self.has_progressed = amount > 0;
        self.responses.consume(amount);
    }

    fn can_use_input(&self) -> bool {
        self.has_progressed && !self.responses.output().is_empty()
    }

    fn output(&mut self) -> &mut [u8] {
        self.stream.buffers().output()
    }

    fn tmp_and_output(&mut self) -> (&mut [u8], &mut [u8]) {
        self.stream.buffers().tmp_and_output()
    }

    fn input_append_buf(&mut self) -> &mut [u8] {
        self.stream.buffers().input_append_buf()
    }

    fn input_appended(&mut self, amount: usize) {
        self.stream.buffers().input_appended(amount);
    }
}

impl fmt::Debug for Normalized {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Normalized")
    }
}

/// Capitalizes header names as Go does, for receivers that are case-sensitive. ureq writes a head
/// in whole lines. Returns the part that follows `output`.
fn capitalize(mut part: RequestPart, output: &mut [u8]) -> RequestPart {
    if part == RequestPart::Body {
        return part;
    }
    for line in output.split_inclusive_mut(|byte| *byte == b'\n') {
        if mem::replace(&mut part, RequestPart::Headers) == RequestPart::Line {
            continue;
        }
        let Some(colon) = line.iter().position(|byte| *byte == b':') else {
            return RequestPart::Body;
        };
        if let Ok(name) = str::from_utf8(&line[..colon]).map(canonical) {
            line[..colon].copy_from_slice(name.as_bytes());
        }
    }
    part
}

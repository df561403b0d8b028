//! The stream directly below hyper's HTTP/1 client, which gives hyper normalized responses.

use std::{
    io,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Waker, ready},
    time::Instant,
};

use async_io::Timer;
use campana_client::{
    http1::{Ending, Normalizer},
    response::ResponseEnd,
};
use campana_host::dial::is_closed_by_peer;
use hyper::rt::{Read, ReadBufCursor, Write};
use smol::io::AsyncWrite as _;

use crate::{dialer::Stream, wire::read_with};

/// What decides when the current response of a connection is overdue. The connection's user knows
/// the deadline and its stream the kind of end, so each has a clone.
#[derive(Clone, Debug, Default)]
pub(super) struct Patience(Arc<Mutex<Limits>>);

#[derive(Debug, Default)]
struct Limits {
    deadline: Option<Instant>,
    response_end: ResponseEnd,
    /// When the complete head was first noticed.
    head_at: Option<Instant>,
}

impl Patience {
    /// Begins a request with this deadline.
    pub(super) fn begin(&self, deadline: Option<Instant>) {
        *self.lock() = Limits { deadline, ..Limits::default() };
    }

    /// Returns when the response is overdue. Its head must have arrived.
    pub(super) fn overdue_at(&self) -> Instant {
        let mut limits = self.lock();
        let head_at = *limits.head_at.get_or_insert_with(Instant::now);
        let rest = limits.deadline.map(|deadline| deadline.saturating_duration_since(head_at));
        head_at + limits.response_end.wait(rest)
    }

    fn lock(&self) -> MutexGuard<'_, Limits> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A connection that carries HTTP/1.
pub(super) struct Normalized {
    stream: Box<dyn Stream>,
    responses: Normalizer,
    request: Request,
    patience: Patience,
    /// Limits the time for which a response is kept from hyper.
    overdue: Option<Timer>,
    /// The reader that waits for the request to be written.
    reader: Option<Waker>,
    /// The failure of the connection, which is reported after the last output.
    error: Option<io::Error>,
}

/// How far the current request has been written.
///
/// A receiver such as `netcat` responds before it has read the request. hyper would take that
/// response for an error, or stop writing, so it gets the response only after the request.
#[derive(Clone, Copy, PartialEq)]
enum Request {
    Unstarted,
    Partial,
    Written,
}

impl Normalized {
    pub(super) fn new(stream: Box<dyn Stream>, patience: Patience) -> Self {
        Self {
            stream,
            responses: Normalizer::default(),
            request: Request::Unstarted,
            patience,
            overdue: None,
            reader: None,
            error: None,
        }
    }

    fn poll_receive(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let received = read_with(&mut self.stream, cx, |input| match input {
            [] => self.responses.on_close(),
            _ => self.responses.on_input(input),
        });
        match ready!(received) {
            Ok(()) => {}
            // Many TLS servers close without `close_notify`, which Go accepts too.
            Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => self.responses.on_close(),
            Err(e) => {
                self.responses.on_failure();
                self.error = Some(e);
            }
        }
        Poll::Ready(())
    }

    /// Returns whether hyper has waited too long for a response that has arrived.
    fn is_overdue(&mut self, cx: &mut Context<'_>) -> bool {
        let timer = self.overdue.get_or_insert_with(|| Timer::at(self.patience.overdue_at()));
        // A timer that has fired never fires again.
        !timer.will_fire() || Pin::new(timer).poll(cx).is_ready()
    }

    /// Passes on output, or else the end of the stream.
    fn deliver(&mut self, to: &mut ReadBufCursor<'_>) -> io::Result<()> {
        self.patience.lock().response_end = self.responses.response_end();
        let output = self.responses.output();
        let count = output.len().min(to.remaining());
        to.put_slice(&output[..count]);
        self.responses.consume(count);
        match self.responses.ending() {
            _ if count > 0 => Ok(()),
            Some(Ending::Malformed(why)) => Err(io::Error::new(io::ErrorKind::InvalidData, why)),
            _ => self.error.take().map_or(Ok(()), Err),
        }
    }
}

impl Read for Normalized {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        mut to: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            let has_news = !self.responses.output().is_empty() || self.responses.ending().is_some();
            let must_wait = match self.request {
                Request::Unstarted => true,
                Request::Partial => has_news && !self.is_overdue(cx),
                Request::Written => false,
            };
            if must_wait {
                self.reader = Some(cx.waker().clone());
                return Poll::Pending;
            }
            if has_news {
                return Poll::Ready(self.deliver(&mut to));
            }
            ready!(self.poll_receive(cx));
        }
    }
}

impl Write for Normalized {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.request != Request::Partial {
            self.request = Request::Partial;
            self.overdue = None;
            self.responses.on_request(buf);
        }
        match ready!(Pin::new(&mut self.stream).poll_write(cx, buf)) {
            // The receiver may have responded before it closed. Reading finds that out.
            Err(e) if is_closed_by_peer(&e) => Poll::Ready(Ok(buf.len())),
            written => Poll::Ready(written),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match ready!(Pin::new(&mut self.stream).poll_flush(cx)) {
            Err(e) if !is_closed_by_peer(&e) => return Poll::Ready(Err(e)),
            _ => {}
        }
        if self.request == Request::Partial {
            self.request = Request::Written;
            if let Some(reader) = self.reader.take() {
                reader.wake();
            }
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_close(cx)
    }
}

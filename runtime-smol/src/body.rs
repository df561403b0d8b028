//! Response bodies: complete, or streamed in chunks.
//!
//! Chunks are generated on the thread that sends them. Moving them between the caches of two cores
//! costs more than running both steps in parallel saves.

use std::{
    pin::Pin,
    sync::{Mutex, PoisonError},
    task::{Context, Poll, ready},
    thread,
    time::Instant,
};

use campana_host::{
    log::Log,
    response::{RESPONSE_CHUNK_BYTES, Rest},
    unwind::log_panic,
};
use campana_snapshot::metrics::Traffic;
use campana_web::api::Response;
use hyper::{
    Method,
    body::{Body, Bytes, Frame, SizeHint},
};
use smol::Task;

use crate::pace::ActiveRequest;

/// Response chunks that a thread with several connections writes before it yields to the others:
/// about half a millisecond.
const RESPONSE_TURN_CHUNKS: usize = 8;

/// The maximum number of pooled buffers: as many as one streamed response has in flight.
const POOLED_MAX: usize = 8;

/// Extra capacity for the alert that overflows a chunk.
const SLACK_BYTES: usize = 8 << 10;

/// An error that closes the connection without a complete response.
#[derive(Debug)]
pub(crate) struct Aborted;

impl std::fmt::Display for Aborted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the request was incomplete, or its response could not be generated")
    }
}

impl std::error::Error for Aborted {}

/// A response body for hyper.
pub(crate) struct ResponseBody {
    next: Option<Bytes>,
    tail: Option<Tail>,
    /// Keeps the request active until hyper has taken the whole body.
    _serving: ActiveRequest,
}

/// The part of a response that is not generated yet. The client applies backpressure: hyper asks
/// for no more chunks while its buffer is full.
pub(crate) struct Tail {
    /// `None` while `reading` has it.
    rest: Option<Rest>,
    /// The read of a chunk from the disk, which must not block the thread of the connections.
    reading: Option<Task<Chunk>>,
    /// The number of chunks generated since the task last yielded.
    chunks: usize,
    buffer_pool: &'static BufferPool,
    log: Log,
    /// Records the response when the tail is complete or abandoned.
    _metrics_guard: MetricsGuard,
}

/// A chunk, and the rest of the response if there is any.
type Chunk = Result<(PooledBuffer, Option<Rest>), Aborted>;

impl Tail {
    /// Creates the tail that generates `rest` into buffers of a pool.
    pub(crate) fn new(
        rest: Rest,
        metrics_guard: MetricsGuard,
        buffer_pool: &'static BufferPool,
        log: Log,
    ) -> Self {
        Self {
            rest: Some(rest),
            reading: None,
            chunks: 0,
            buffer_pool,
            log,
            _metrics_guard: metrics_guard,
        }
    }

    fn poll_chunk(&mut self, cx: &mut Context<'_>) -> Poll<Chunk> {
        if let Some(mut rest) = self.rest.take() {
            let is_list = matches!(rest, Rest::List(_));
            let mut chunk = PooledBuffer::new(self.buffer_pool);
            let log = self.log;
            let write =
                move || match log_panic(log, || rest.write(&mut chunk.bytes, RESPONSE_CHUNK_BYTES))
                {
                    Some(Ok(has_more)) => Ok((chunk, has_more.then_some(rest))),
                    // The client sees a truncated response.
                    _ => Err(Aborted),
                };
            if is_list {
                // Otherwise, threads that were woken on this core would wait for milliseconds.
                thread::yield_now();
                return Poll::Ready(write());
            }
            self.reading = Some(smol::unblock(write));
        }
        Pin::new(self.reading.as_mut().expect("a read has the rest")).poll(cx)
    }
}

impl ResponseBody {
    /// Creates a body that is already complete.
    pub(crate) fn whole(body: Vec<u8>, serving: ActiveRequest) -> Self {
        let next = Some(body.into()).filter(|body: &Bytes| !body.is_empty());
        Self { next, tail: None, _serving: serving }
    }

    /// Creates a streamed body that starts with `body` and continues with `tail`.
    pub(crate) fn long(body: Vec<u8>, tail: Tail, serving: ActiveRequest) -> Self {
        Self { next: Some(body.into()), tail: Some(tail), _serving: serving }
    }
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = Aborted;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Aborted>>> {
        if let Some(next) = self.next.take() {
            return Poll::Ready(Some(Ok(Frame::data(next))));
        }
        let Some(tail) = &mut self.tail else { return Poll::Ready(None) };
        if tail.chunks == RESPONSE_TURN_CHUNKS {
            // Yield, so that hyper flushes its buffer and the thread serves other connections.
            tail.chunks = 0;
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let frame = ready!(tail.poll_chunk(cx)).map(|(chunk, rest)| {
            (tail.rest, tail.chunks) = (rest, tail.chunks + 1);
            Frame::data(Bytes::from_owner(chunk))
        });
        self.tail.take_if(|tail| tail.rest.is_none());
        Poll::Ready(Some(frame))
    }

    fn is_end_stream(&self) -> bool {
        self.next.is_none() && self.tail.is_none()
    }

    fn size_hint(&self) -> SizeHint {
        let length = self.next.as_ref().map_or(0, Bytes::len) as u64;
        if self.tail.is_none() { SizeHint::with_exact(length) } else { SizeHint::default() }
    }
}

/// A pool of reusable chunk buffers.
#[derive(Debug, Default)]
pub(crate) struct BufferPool(Mutex<Vec<Vec<u8>>>);

impl BufferPool {
    fn take(&self) -> Vec<u8> {
        let kept = self.0.lock().unwrap_or_else(PoisonError::into_inner).pop();
        kept.unwrap_or_else(|| Vec::with_capacity(RESPONSE_CHUNK_BYTES + SLACK_BYTES))
    }

    fn give_back(&self, mut bytes: Vec<u8>) {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // Do not keep a buffer that a huge alert has enlarged.
        if kept.len() < POOLED_MAX && bytes.capacity() <= 2 * RESPONSE_CHUNK_BYTES {
            bytes.clear();
            kept.push(bytes);
        }
    }
}

/// A chunk whose buffer returns to the pool on drop.
struct PooledBuffer {
    bytes: Vec<u8>,
    buffer_pool: &'static BufferPool,
}

impl PooledBuffer {
    fn new(buffer_pool: &'static BufferPool) -> Self {
        Self { bytes: buffer_pool.take(), buffer_pool }
    }
}

impl AsRef<[u8]> for PooledBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for PooledBuffer {
    fn drop(&mut self) {
        self.buffer_pool.give_back(std::mem::take(&mut self.bytes));
    }
}

/// Records a response in the HTTP metrics on drop: after its last chunk, or when it is abandoned.
pub(crate) struct MetricsGuard {
    traffic: &'static Mutex<Traffic>,
    handler: std::borrow::Cow<'static, str>,
    method: Method,
    status: u16,
    bytes: u64,
    begun: Instant,
}

impl MetricsGuard {
    /// Creates the guard for a response.
    pub(crate) fn new(
        traffic: &'static Mutex<Traffic>,
        method: Method,
        response: &Response,
        begun: Instant,
    ) -> Self {
        let handler = response.handler.clone();
        let bytes = response.body.len() as u64;
        Self { traffic, handler, method, status: response.status, bytes, begun }
    }
}

impl Drop for MetricsGuard {
    fn drop(&mut self) {
        let method = self.method.as_str();
        let seconds = self.begun.elapsed().as_secs_f64();
        let mut traffic = self.traffic.lock().unwrap_or_else(PoisonError::into_inner);
        traffic.record(&self.handler, method, self.status, seconds, self.bytes);
    }
}

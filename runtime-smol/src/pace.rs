//! The phases of a client connection, and a socket that times out slow clients.
//!
//! Timers are armed only while the server waits for the client, so a request that arrives in a
//! single read needs none.

use std::{
    future::{Future, poll_fn},
    io,
    net::TcpStream,
    pin::Pin,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{
            AtomicBool, AtomicU8, AtomicU64, AtomicUsize,
            Ordering::{Acquire, Relaxed, Release},
        },
    },
    task::{Context, Poll, Waker, ready},
    time::{Duration, Instant},
};

use async_io::{Async, Timer};
use campana_core::time;
use campana_host::{
    clock::Clock,
    listen::{HEADER_WAIT, IDLE_WAIT, WRITE_WAIT},
};
use campana_web::api::{ConnectionState, HEAD_GRACE};
use smol::{
    future,
    io::{AsyncRead, AsyncWrite},
};

/// How long an HTTP/2 client has to close an idle connection after the server's GOAWAY.
pub(crate) const LEAVE_NOTICE: Duration = Duration::from_secs(1);

/// The state of a connection, shared with the tasks that serve its requests.
#[derive(Clone, Debug)]
pub(crate) struct Phase(Arc<State>);

#[derive(Debug)]
struct State {
    clock: Clock,
    phase: AtomicU8,
    /// When the phase began, in clock nanoseconds. Not updated while a request is served.
    since: AtomicU64,
    /// Requests that are being served: more than one only with HTTP/2.
    served: AtomicUsize,
    /// Whether the connection is multiplexed, so that incoming bytes need not start a request.
    is_shared: AtomicBool,
    /// Whether a write is blocked until the client reads more of a response.
    is_writing: AtomicBool,
    /// Whether the connection was evicted for another client.
    is_evicted: AtomicBool,
    /// Whether the connection must close as soon as no request is active.
    is_over: AtomicBool,
    /// Whether the connection accepts no more requests.
    is_closing: AtomicBool,
    /// Wakes the connection's task.
    task: Mutex<Option<Waker>>,
}

/// Nothing has been received yet, or nothing since the TLS handshake.
const NEW: u8 = 0;
/// A request head or a TLS handshake is being received.
const HEAD: u8 = 1;
/// A request is being served, under its own timeouts.
const BUSY: u8 = 2;
/// Between two requests.
const IDLE: u8 = 3;

impl Phase {
    /// Creates the state of a new connection.
    pub(crate) fn new(clock: Clock) -> Self {
        let new = Self(Arc::new(State {
            clock,
            phase: AtomicU8::new(NEW),
            since: AtomicU64::new(0),
            served: AtomicUsize::new(0),
            is_shared: AtomicBool::new(false),
            is_writing: AtomicBool::new(false),
            is_evicted: AtomicBool::new(false),
            is_over: AtomicBool::new(false),
            is_closing: AtomicBool::new(false),
            task: Mutex::default(),
        }));
        new.enter(NEW);
        new
    }

    /// Records the end of the TLS handshake, which determines whether the connection is
    /// multiplexed.
    pub(crate) fn on_handshake(&self, is_shared: bool) {
        self.0.is_shared.store(is_shared, Relaxed);
        self.enter(NEW);
    }

    /// Records that a request head was read. The request is active until the guard is dropped.
    pub(crate) fn begin(&self) -> ActiveRequest {
        self.0.served.fetch_add(1, Relaxed);
        self.0.phase.store(BUSY, Relaxed);
        ActiveRequest(self.clone())
    }

    /// Returns the connection's state for the choice of a connection to evict.
    pub(crate) fn place(&self) -> ConnectionState {
        if self.0.is_over.load(Relaxed) || self.0.is_writing.load(Relaxed) {
            return ConnectionState::Busy;
        }
        let phase = self.0.phase.load(Acquire);
        let since = self.since();
        match phase {
            NEW | IDLE => ConnectionState::Idle(since),
            HEAD => ConnectionState::Head(since),
            _ => ConnectionState::Busy,
        }
    }

    /// Evicts the connection: it closes as soon as no request is active.
    pub(crate) fn evict(&self) {
        self.0.is_evicted.store(true, Relaxed);
        self.0.is_over.store(true, Relaxed);
        self.wake();
    }

    /// Returns whether the connection was [evicted](Self::evict).
    pub(crate) fn is_evicted(&self) -> bool {
        self.0.is_evicted.load(Relaxed)
    }

    /// Waits until the connection must close, because it was evicted or the client timed out.
    pub(crate) async fn over(&self) {
        let mut limit = Limit::default();
        let wait = |cx: &mut Context<'_>| {
            self.wake_by(cx.waker());
            if self.0.is_over.load(Relaxed) {
                return Poll::Ready(());
            }
            limit.due = self.due();
            ready!(limit.poll(cx));
            self.0.is_over.store(true, Relaxed);
            Poll::Ready(())
        };
        poll_fn(wait).await;
    }

    /// Stops accepting requests, and waits until the connection has had time to close by itself.
    pub(crate) async fn close(&self) {
        self.0.is_over.store(true, Relaxed);
        self.0.is_closing.store(true, Relaxed);
        loop {
            Timer::after(LEAVE_NOTICE).await;
            if !self.is_busy() {
                return;
            }
        }
    }

    /// Awaits `work`. Returns `None` if the connection must close first.
    pub(crate) async fn unless_over<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let done = async { Some(work.await) };
        let over = async {
            self.over().await;
            None
        };
        future::or(done, over).await
    }

    fn task(&self) -> MutexGuard<'_, Option<Waker>> {
        self.0.task.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wake(&self) {
        if let Some(task) = &*self.task() {
            task.wake_by_ref();
        }
    }

    fn wake_by(&self, waker: &Waker) {
        let mut task = self.task();
        match &mut *task {
            Some(known) => known.clone_from(waker),
            None => *task = Some(waker.clone()),
        }
    }

    /// Returns the deadline for the client's next request; `None` while a request is active.
    fn due(&self) -> Option<Instant> {
        let wait = match self.0.phase.load(Acquire) {
            _ if self.0.is_writing.load(Relaxed) => return None,
            BUSY => return None,
            IDLE => IDLE_WAIT,
            _ => HEADER_WAIT,
        };
        self.0.clock.system(self.since() + wait)
    }

    fn is_busy(&self) -> bool {
        self.0.phase.load(Relaxed) == BUSY || self.0.is_writing.load(Relaxed)
    }

    /// Returns whether the connection can be closed without aborting a request. A request whose
    /// head has just begun to arrive is still admitted.
    fn can_close(&self) -> bool {
        let state = &self.0;
        if !state.is_closing.load(Relaxed) || state.is_shared.load(Relaxed) || self.is_busy() {
            return false;
        }
        let now = state.clock.now().instant;
        state.phase.load(Acquire) != HEAD || now.since(self.since()) > HEAD_GRACE
    }

    fn since(&self) -> time::Instant {
        time::Instant::from_nanos(self.0.since.load(Relaxed))
    }

    /// Enters a phase and records its start time.
    fn enter(&self, phase: u8) {
        self.0.since.store(self.0.clock.now().instant.as_nanos(), Relaxed);
        // `Release` makes the start time visible to every thread that sees the phase.
        self.0.phase.store(phase, Release);
    }

    /// Records that bytes were received.
    fn on_read(&self) {
        let is_waiting = matches!(self.0.phase.load(Relaxed), NEW | IDLE);
        if is_waiting && !self.0.is_shared.load(Relaxed) {
            self.enter(HEAD);
        }
    }

    /// Records whether a write is blocked by the client.
    fn set_writing(&self, is_writing: bool) {
        if self.0.is_writing.load(Relaxed) == is_writing {
            return;
        }
        if !is_writing && self.0.phase.load(Relaxed) == IDLE {
            self.enter(IDLE);
        }
        self.0.is_writing.store(is_writing, Relaxed);
    }
}

/// A guard for an active request, held until the last chunk of its response.
#[derive(Debug)]
pub(crate) struct ActiveRequest(Phase);

impl Drop for ActiveRequest {
    fn drop(&mut self) {
        if self.0.0.served.fetch_sub(1, Relaxed) == 1 {
            self.0.enter(IDLE);
            // Without multiplexing, this already runs on the connection's own task.
            if self.0.0.is_shared.load(Relaxed) {
                self.0.wake();
            }
        }
    }
}

/// A client socket that updates its [`Phase`] and enforces the write timeout.
#[derive(Debug)]
pub(crate) struct Paced {
    stream: Async<TcpStream>,
    phase: Phase,
    write: Limit,
}

impl Paced {
    /// Wraps a socket.
    pub(crate) fn new(stream: Async<TcpStream>, phase: Phase) -> Self {
        Self { stream, phase, write: Limit::default() }
    }

    fn wait_to_write<T>(
        &mut self,
        cx: &mut Context<'_>,
        result: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        self.phase.set_writing(result.is_pending());
        if result.is_ready() {
            self.write.due = None;
            return result;
        }
        if self.write.due.is_none() {
            self.write.due = Instant::now().checked_add(WRITE_WAIT);
        }
        ready!(self.write.poll(cx));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl AsyncRead for Paced {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_read(cx, buf);
        if result.is_ready() {
            self.phase.on_read();
        } else if self.phase.can_close() {
            return Poll::Ready(Ok(0));
        }
        result
    }
}

impl AsyncWrite for Paced {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_write(cx, buf);
        self.wait_to_write(cx, result)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_write_vectored(cx, bufs);
        self.wait_to_write(cx, result)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_close(cx)
    }
}

/// A movable deadline. Postponing it does not re-arm the timer.
#[derive(Debug, Default)]
struct Limit {
    due: Option<Instant>,
    timer: Option<(Instant, Timer)>,
}

impl Limit {
    /// Returns `Ready` once the deadline has passed.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let Some(due) = self.due else { return Poll::Pending };
        loop {
            let (at, timer) = self.timer.get_or_insert_with(|| (due, Timer::at(due)));
            if *at > due {
                (*at, *timer) = (due, Timer::at(due));
            }
            ready!(Pin::new(timer).poll(cx));
            if Instant::now() >= due {
                return Poll::Ready(());
            }
            self.timer = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_alternates_between_idle_and_busy() {
        let phase = Phase::new(Clock::start());
        let rest = || phase.due().map(|due| due.saturating_duration_since(Instant::now()));
        let nearly = |rest: Option<Duration>, whole: Duration| {
            rest.is_some_and(|rest| rest <= whole && rest + Duration::from_secs(5) > whole)
        };
        assert!(matches!(phase.place(), ConnectionState::Idle(_)) && nearly(rest(), HEADER_WAIT));
        phase.on_read();
        assert!(matches!(phase.place(), ConnectionState::Head(_)) && nearly(rest(), HEADER_WAIT));
        let one = phase.begin();
        let two = phase.begin();
        drop(one);
        assert_eq!((phase.place(), rest()), (ConnectionState::Busy, None));
        // The client has not read the end of the response yet.
        phase.set_writing(true);
        drop(two);
        assert_eq!((phase.place(), rest()), (ConnectionState::Busy, None));
        phase.set_writing(false);
        assert!(matches!(phase.place(), ConnectionState::Idle(_)) && nearly(rest(), IDLE_WAIT));
        phase.evict();
        assert_eq!(phase.place(), ConnectionState::Busy, "it is not evicted twice");
        smol::block_on(phase.over());
    }

    #[test]
    fn a_partly_received_head_is_admitted() {
        let phase = Phase::new(Clock::start());
        phase.0.is_closing.store(true, Relaxed);
        assert!(phase.can_close());
        phase.on_read();
        assert!(!phase.can_close());
        phase.0.since.store(0, Relaxed);
        std::thread::sleep(HEAD_GRACE + Duration::from_millis(10));
        assert!(phase.can_close());
        let _serving = phase.begin();
        assert!(!phase.can_close());
    }
}

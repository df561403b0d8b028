//! The HTTP front end, which shields tiny_http from the network.
//!
//! tiny_http has no timeouts or limits, and its accept thread dies when file descriptors run out.
//! It therefore never sees a client. The front end owns the listeners and reads each request
//! completely, under deadlines and limits. It then serializes the request again and forwards it
//! over one of a few inner connections, which are opened at startup. A request with a body is
//! served on the connection's own thread. A slow client costs one small thread and nothing else.

use std::{
    collections::BTreeMap,
    io::{self, Read as _, Write as _},
    net::{Shutdown, TcpListener, TcpStream},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread,
    time::{Duration, Instant},
};

use campana_base::event::Event;
use campana_config::access::Peer;
use campana_core::time;
use campana_host::{
    clock::Clock,
    listen::{
        ACCEPT_PAUSE, BODY_WAIT, HEADER_BYTES_MAX, HEADER_WAIT, IDLE_WAIT, LARGE_BODY_BYTES,
        REFUSED_BODY_WAIT,
    },
    log::Log,
    response::{RESPONSE_CHUNK_BYTES, Rest},
    unwind::log_panic,
};
use campana_web::api::{
    ConnectionState, EvictionQueue, PLAIN_ON_TLS, ReportBody, Response,
    frame::{self, Body, Frame, Refusal},
};
use rustix::net::{RecvFlags, recv};
use tiny_http::StatusCode;

use crate::{
    inner::{self, Budget, Inner, Share},
    line::ClientStream,
    serve::{STACK, Server},
};

/// The minimum size of a read.
const FILL: usize = 4096;

/// The maximum size of a read.
const READ_BYTES_MAX: usize = 64 << 10;

/// How long a new client waits for an evicted connection to close.
const ROOM_WAIT: Duration = Duration::from_secs(1);

/// The HTTP front end, shared by the listener and connection threads.
pub(crate) struct FrontEnd {
    inner: Inner,
    server: Arc<Server>,
    budget: Arc<Budget>,
    /// The memory of reports, whose slow uploads must not keep posts of alerts out.
    report_budget: Arc<Budget>,
    connections_max: usize,
    open: Mutex<Open>,
    room: Condvar,
    clock: Clock,
    log: Log,
}

/// The connections that are open.
#[derive(Default)]
struct Open {
    last: u64,
    connections: BTreeMap<u64, Connection>,
    eviction_queue: EvictionQueue<u64>,
    is_closing: bool,
    limit_logged_at: Option<Instant>,
}

struct Connection {
    stream: Arc<TcpStream>,
    place: ConnectionState,
}

impl Connection {
    /// Returns the connection's state for eviction. Unread input counts as a request.
    fn place(&self) -> ConnectionState {
        match self.place {
            ConnectionState::Idle(_) if has_arrived(&self.stream) => ConnectionState::Busy,
            place => place,
        }
    }
}

/// Why a connection ends.
enum CloseReason {
    /// The client has disconnected or is too slow to get a response.
    Gone,
    /// The client is sent this error first.
    Refused(Refusal),
    /// The client is first sent the error that its body is too large.
    TooLarge,
}

impl From<io::Error> for CloseReason {
    fn from(_: io::Error) -> Self {
        Self::Gone
    }
}

impl From<Refusal> for CloseReason {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl FrontEnd {
    /// Creates a front end that allows `connections_max` concurrent connections.
    pub(crate) fn new(
        inner: Inner,
        server: Arc<Server>,
        connections_max: usize,
        clock: Clock,
        log: Log,
    ) -> Self {
        let open = Mutex::default();
        let room = Condvar::new();
        Self {
            inner,
            server,
            budget: Arc::default(),
            report_budget: Arc::default(),
            connections_max,
            open,
            room,
            clock,
            log,
        }
    }

    /// Starts to accept connections.
    pub(crate) fn open(self: &Arc<Self>, listener: TcpListener) -> io::Result<()> {
        let front_end = self.clone();
        let accept = move || front_end.accept(&listener);
        thread::Builder::new().name("accept".into()).stack_size(STACK).spawn(accept).map(drop)
    }

    /// Stops accepting, and closes each connection after its current request.
    pub(crate) fn close(&self) {
        let mut open = self.connections();
        open.is_closing = true;
        let is_idle = |c: &&Connection| matches!(c.place, ConnectionState::Idle(_));
        for connection in open.connections.values().filter(is_idle) {
            // A request that has already arrived can still be read and is served.
            connection.stream.shutdown(Shutdown::Read).ok();
        }
    }

    /// Returns whether no connection is open.
    pub(crate) fn is_empty(&self) -> bool {
        self.connections().connections.is_empty()
    }

    /// Returns how many connections are open.
    pub(crate) fn len(&self) -> u64 {
        self.connections().connections.len() as u64
    }

    fn connections(&self) -> MutexGuard<'_, Open> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn accept(self: &Arc<Self>, listener: &TcpListener) {
        loop {
            let accepted = listener.accept();
            if self.connections().is_closing {
                return;
            }
            match accepted {
                Ok((stream, _)) => self.admit(Arc::new(stream)),
                Err(e) if e.kind() == io::ErrorKind::ConnectionAborted => {}
                Err(_) => {
                    // Out of file descriptors or memory: evicting an idle connection may free some.
                    self.log_limit();
                    self.evict_one(&mut self.connections());
                    thread::sleep(ACCEPT_PAUSE);
                }
            }
        }
    }

    /// Serves a connection on its own thread. At the limit another connection is evicted; if none
    /// can be, the new one is closed.
    fn admit(self: &Arc<Self>, stream: Arc<TcpStream>) {
        let mut open = self.connections();
        let is_full = |open: &mut Open| open.connections.len() >= self.connections_max;
        if is_full(&mut open) && self.evict_one(&mut open) {
            let waited = self.room.wait_timeout_while(open, ROOM_WAIT, is_full);
            open = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
        if open.connections.len() >= self.connections_max {
            drop(open);
            return self.log_limit();
        }
        open.last += 1;
        let id = open.last;
        let place = ConnectionState::Idle(self.clock.now().instant);
        let connection = Connection { stream: stream.clone(), place };
        open.connections.insert(id, connection);
        drop(open);
        let front_end = self.clone();
        let serve = move || {
            let _leave = ConnectionGuard { front_end: &front_end, id };
            front_end.serve(id, &stream);
        };
        let thread = thread::Builder::new().name("connection".into()).stack_size(STACK);
        if thread.spawn(serve).is_err() {
            self.leave(id);
            self.log_limit();
        }
    }

    /// Evicts one connection, and returns whether there was a candidate.
    fn evict_one(&self, open: &mut Open) -> bool {
        let Open { connections, eviction_queue, .. } = open;
        let state_of = |id| connections.get(&id).map(Connection::place);
        let chosen =
            eviction_queue.choose(self.clock.now().instant, connections.keys().copied(), state_of);
        let Some(chosen) = chosen.and_then(|id| connections.get_mut(&id)) else { return false };
        chosen.stream.shutdown(Shutdown::Read).ok();
        chosen.place = ConnectionState::Busy;
        true
    }

    fn leave(&self, id: u64) {
        self.connections().connections.remove(&id);
        self.room.notify_all();
    }

    /// Logs a refused connection, at most once every ten seconds.
    fn log_limit(&self) {
        let mut open = self.connections();
        if open.limit_logged_at.is_none_or(|at| at.elapsed() > Duration::from_secs(10)) {
            open.limit_logged_at = Some(Instant::now());
            drop(open);
            self.log.write(&Event::ConnectionsLimited { limit: self.connections_max as u64 });
        }
    }

    /// Records a connection's state, and returns whether the server is shutting down.
    fn enter(&self, id: u64, place: fn(time::Instant) -> ConnectionState) -> bool {
        let mut open = self.connections();
        let is_closing = open.is_closing;
        if let Some(connection) = open.connections.get_mut(&id) {
            connection.place = place(self.clock.now().instant);
        }
        is_closing
    }

    fn serve(&self, id: u64, stream: &TcpStream) {
        // `TCP_NODELAY` is only an optimization, so errors are ignored.
        stream.set_nodelay(true).ok();
        let Some(line) = self.accept_tls(id, stream) else { return };
        let peer = line.peer();
        let mut client = Client { line, read: Vec::new(), deadline: Instant::now() };
        let mut wait = HEADER_WAIT;
        loop {
            client.deadline = Instant::now() + wait;
            let is_closing = self.enter(id, ConnectionState::Idle);
            if client.read.is_empty() && (is_closing || client.wait().is_err()) {
                return;
            }
            self.enter(id, ConnectionState::Head);
            if client.read.is_empty() && !client.fill().is_ok_and(|n| n > 0) {
                return;
            }
            match self.exchange(id, &peer, &mut client) {
                Ok(true) => wait = IDLE_WAIT,
                Ok(false) => return client.hang_up(),
                Err(CloseReason::Gone) => return,
                Err(CloseReason::Refused(refusal)) => {
                    client.refuse(refusal).ok();
                    return client.hang_up();
                }
                Err(CloseReason::TooLarge) => {
                    client.respond(&self.server.too_large(), false, true).ok();
                    return client.hang_up();
                }
            }
        }
    }

    /// Performs the TLS handshake, if TLS is configured.
    fn accept_tls<'a>(&self, id: u64, stream: &'a TcpStream) -> Option<ClientStream<'a>> {
        let mut line = ClientStream::new(stream, Instant::now() + HEADER_WAIT);
        let Some(web) = self.server.web() else { return Some(line) };
        if web.tls().is_none() {
            return Some(line);
        }
        if line.peek().ok()?.is_ascii_uppercase() {
            line.write_all(PLAIN_ON_TLS).ok();
            Client { line, read: Vec::new(), deadline: Instant::now() }.hang_up();
            return None;
        }
        self.enter(id, ConnectionState::Head);
        if web.is_due() {
            web.reload();
        }
        if let Err(e) = line.secure(&web.tls()?) {
            self.log
                .write(&Event::HandshakeFailed { err: campana_host::send_error::handshake(&e) });
            return None;
        }
        Some(line)
    }

    /// Serves one request. Returns whether the connection stays open.
    fn exchange(&self, id: u64, peer: &Peer, client: &mut Client<'_>) -> Result<bool, CloseReason> {
        client.deadline = Instant::now() + HEADER_WAIT;
        let head = client.head()?;
        self.enter(id, |_| ConnectionState::Busy);
        let mut frame = frame::parse(&head)?;
        let with_names = (!head.is_ascii()).then(|| frame::parse_utf8(&head)).transpose()?;
        drop(head);
        let admit = |frame: &Frame| frame.with_head(|head| self.server.admit(peer, head));
        let (body_max, actor) = match admit(with_names.as_ref().unwrap_or(&frame)) {
            Ok(admitted) => admitted,
            Err(response) => {
                // Close the connection instead of reading the body of a rejected request.
                frame.close |= frame.body != Body::Length(0);
                client.respond(&response, frame.is_head, frame.close)?;
                return Ok(!frame.close);
            }
        };
        client.deadline = Instant::now() + BODY_WAIT;
        let mut held = Share::new(self.budget.clone());
        let mut body = Vec::new();
        if frame.body != Body::Length(0) && frame.with_head(|head| self.server.shortens_body(head))
        {
            let mut report = ReportBody::default();
            held = Share::new(self.report_budget.clone());
            let take = |client: &mut Client<'_>, length| {
                client.take_report(&mut report, length, &mut held)
            };
            let is_complete = client.body(&frame, take).is_ok();
            frame.close |= !is_complete;
            body = report.finish(is_complete);
        } else {
            let take = |client: &mut Client<'_>, length| {
                let length = bounded(body_max - body.len(), length)?;
                let capacity_max = if frame.body == Body::Chunked { body_max } else { length };
                client.take_into(&mut body, length, capacity_max, &mut held)
            };
            client.body(&frame, take).inspect_err(|end| {
                if matches!(end, CloseReason::TooLarge) {
                    frame.with_head(|head| self.server.observe_too_large(head));
                }
            })?;
        }
        let take_inner = || self.inner.take().ok_or((503, "too many requests"));
        let streaming = if frame.with_head(|head| self.server.reads_history(head)) {
            // A reader waits on this thread, and leaves the inner connections to posts.
            let response = self.server.serve_here(&frame, &body, actor.as_ref());
            frame.close |= self.connections().is_closing;
            inner::send_response(&mut client.line, &mut frame, response)?
        } else if frame.body == Body::Length(0) {
            let mut inner = take_inner()?;
            actor.into_iter().for_each(|actor| self.server.put_actor(id, actor));
            inner.send(&frame, id)?;
            frame.close |= self.connections().is_closing;
            let streaming = || self.server.take_streaming(id);
            let share = Share::new(self.budget.clone());
            inner.relay(&mut client.line, &mut frame, share, streaming)?
        } else {
            let inner = take_inner()?;
            frame.close |= self.connections().is_closing;
            let respond = |frame: &Frame| self.server.serve_here(frame, &body, actor.as_ref());
            inner.hold(&mut client.line, &mut frame, respond)?
        };
        drop((body, held));
        if let Some(mut streaming) = streaming {
            let result = self.stream_rest(&mut client.line, &mut streaming.rest, frame.is_old);
            self.server.finish(&streaming);
            result?;
        }
        Ok(!frame.close)
    }

    /// Streams the rest of a response in chunks. An HTTP/1.0 client gets no chunked encoding, and
    /// detects the end by the closing of the connection.
    fn stream_rest(
        &self,
        line: &mut ClientStream<'_>,
        rest: &mut Rest,
        is_old: bool,
    ) -> io::Result<()> {
        let mut held = Share::new(self.budget.clone());
        let chunk = if held.grow(RESPONSE_CHUNK_BYTES) { RESPONSE_CHUNK_BYTES } else { 4096 };
        // Space for the chunk-size line, which is filled in once the size is known.
        const ROOM: usize = 16;
        let mut out = Vec::with_capacity(chunk + (8 << 10));
        loop {
            out.clear();
            out.extend_from_slice(&[0; ROOM]);
            let written = log_panic(self.log, || rest.write(&mut out, ROOM + chunk));
            let has_more = written.ok_or(io::ErrorKind::Other)??;
            let mut begin = ROOM;
            if !is_old {
                let before = format!("\r\n{:x}\r\n", out.len() - ROOM);
                begin = ROOM - before.len();
                out[begin..ROOM].copy_from_slice(before.as_bytes());
                out.extend_from_slice(if has_more { b"" } else { b"\r\n0\r\n\r\n" });
            }
            line.write_all(&out[begin..])?;
            // Otherwise, threads that were woken on this core would wait for milliseconds.
            thread::yield_now();
            if !has_more {
                return line.flush();
            }
        }
    }
}

/// Unregisters a connection when its thread ends, even after a panic.
struct ConnectionGuard<'a> {
    front_end: &'a FrontEnd,
    id: u64,
}

impl Drop for ConnectionGuard<'_> {
    fn drop(&mut self) {
        // Discard a streamed response that was never picked up because the request failed.
        drop(self.front_end.server.take_streaming(self.id));
        drop(self.front_end.server.take_actor(self.id));
        self.front_end.leave(self.id);
    }
}

/// Returns whether the socket has unread data, without blocking.
fn has_arrived(stream: &TcpStream) -> bool {
    let state_of = RecvFlags::PEEK | RecvFlags::DONTWAIT;
    recv(stream, &mut [0; 1], state_of).is_ok_and(|(n, _)| n > 0)
}

/// Checks a read in the middle of a request, where EOF and timeouts end the connection.
fn require_data(read: io::Result<usize>) -> Result<usize, CloseReason> {
    match read {
        Ok(0) => Err(CloseReason::Gone),
        Ok(n) => Ok(n),
        Err(e) if matches!(e.kind(), io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock) => {
            Err(CloseReason::Refused((408, "the request took too long")))
        }
        Err(_) => Err(CloseReason::Gone),
    }
}

/// The client's side of a connection.
struct Client<'a> {
    line: ClientStream<'a>,
    /// Bytes that were read and not yet used.
    read: Vec<u8>,
    deadline: Instant,
}

impl Client<'_> {
    /// Waits for a request until the deadline.
    fn wait(&mut self) -> io::Result<()> {
        self.line.set_due(self.deadline);
        self.line.wait()
    }

    /// Reads available data, waiting until the deadline at most. Returns 0 at EOF.
    fn fill(&mut self) -> io::Result<usize> {
        self.line.set_due(self.deadline);
        let used = self.read.len();
        self.read.resize(used + FILL, 0);
        let n = self.line.read(&mut self.read[used..]);
        self.read.truncate(used + n.as_ref().map_or(0, |n| *n));
        n
    }

    /// Reads more of an incomplete request; EOF is an error.
    fn need(&mut self) -> Result<(), CloseReason> {
        let read = self.fill();
        require_data(read).map(drop)
    }

    fn head(&mut self) -> Result<Vec<u8>, CloseReason> {
        let mut seen = 0;
        loop {
            if let Some(end) = frame::head_end(&self.read, seen)? {
                let rest = self.read.split_off(end);
                return Ok(std::mem::replace(&mut self.read, rest));
            }
            seen = self.read.len();
            if seen > HEADER_BYTES_MAX {
                return Err(CloseReason::Refused((431, "the request headers are too large")));
            }
            self.need()?;
        }
    }

    /// Reads the framing of a body. `take` must consume each part, given its length.
    fn body(
        &mut self,
        frame: &Frame,
        mut take: impl FnMut(&mut Self, u64) -> Result<(), CloseReason>,
    ) -> Result<(), CloseReason> {
        match frame.body {
            Body::Length(0) => {}
            Body::Length(length) => {
                self.send_continue(frame)?;
                take(self, length)?;
            }
            Body::Chunked => {
                self.send_continue(frame)?;
                loop {
                    let length = frame::chunk_length(&self.line()?)?;
                    if length == 0 {
                        break;
                    }
                    take(self, length)?;
                    if !self.line()?.is_empty() {
                        return Err(CloseReason::Refused((400, "malformed chunk")));
                    }
                }
                // Trailers are ignored.
                let mut bytes = 0;
                loop {
                    let line = self.line()?;
                    bytes += line.len();
                    if line.is_empty() {
                        break;
                    }
                    if bytes > HEADER_BYTES_MAX {
                        return Err(CloseReason::Refused((431, "the trailers are too large")));
                    }
                }
            }
        }
        Ok(())
    }

    /// Reads some bytes of a report.
    fn take_report(
        &mut self,
        report: &mut ReportBody,
        mut left: u64,
        held: &mut Share,
    ) -> Result<(), CloseReason> {
        let buffered = left.min(self.read.len() as u64);
        report.push(self.read.drain(..buffered as usize).as_slice(), |bytes| held.grow(bytes));
        left -= buffered;
        let mut buffer = vec![0; READ_BYTES_MAX];
        while left > 0 {
            let room = left.min(buffer.len() as u64) as usize;
            self.line.set_due(self.deadline);
            let arrived = require_data(self.line.read(&mut buffer[..room]))?;
            report.push(&buffer[..arrived], |bytes| held.grow(bytes));
            left -= arrived as u64;
        }
        Ok(())
    }

    /// Sends `100 Continue` if the client waits for it.
    fn send_continue(&mut self, frame: &Frame) -> io::Result<()> {
        if frame.expects && self.read.is_empty() {
            self.line.set_due(Instant::now() + HEADER_WAIT);
            self.line.write_all(b"HTTP/1.1 100 Continue\r\n\r\n")?;
            self.line.flush()?;
        }
        Ok(())
    }

    /// Appends `n` bytes to a body, and charges `held` with the body's capacity before it grows.
    fn take_into(
        &mut self,
        out: &mut Vec<u8>,
        n: usize,
        capacity_max: usize,
        held: &mut Share,
    ) -> Result<(), CloseReason> {
        let end = out.len() + n;
        while out.len() < end {
            let used = out.len();
            if used == out.capacity() {
                // Grow with the received bytes, so that an announced length reserves nothing.
                let more = used.max(LARGE_BODY_BYTES).min(capacity_max - used);
                if !held.grow(more) {
                    return Err(CloseReason::Refused((503, "too many large requests")));
                }
                out.reserve_exact(more);
            }
            let room = end.min(out.capacity()) - used;
            if self.read.is_empty() {
                // Zeroing makes pages resident, and is repeated after every short read.
                out.resize(used + room.min((4 * used).clamp(FILL, READ_BYTES_MAX)), 0);
                self.line.set_due(self.deadline);
                let arrived = require_data(self.line.read(&mut out[used..]))?;
                out.truncate(used + arrived);
            } else {
                let buffered = room.min(self.read.len());
                out.extend_from_slice(self.read.drain(..buffered).as_slice());
            }
        }
        Ok(())
    }

    /// Reads a line of a chunked body, without its CRLF.
    fn line(&mut self) -> Result<Vec<u8>, CloseReason> {
        loop {
            if let Some(end) = self.read.iter().position(|&b| b == b'\n') {
                let mut line: Vec<u8> = self.read.drain(..=end).collect();
                if !line.ends_with(b"\r\n") {
                    return Err(CloseReason::Refused((400, "malformed chunk")));
                }
                line.truncate(end - 1);
                return Ok(line);
            }
            if self.read.len() > HEADER_BYTES_MAX {
                return Err(CloseReason::Refused((400, "malformed chunk")));
            }
            self.need()?;
        }
    }

    fn refuse(&mut self, (status, text): Refusal) -> io::Result<()> {
        let body = format!("{status} {}: {text}", StatusCode(status).default_reason_phrase());
        let headers = vec![("Content-Type", "text/plain; charset=utf-8".into())];
        let body = body.into_bytes();
        self.respond(&Response { status, headers, body, ..Response::default() }, false, true)
    }

    /// Writes a response directly, bypassing tiny_http.
    fn respond(&mut self, response: &Response, is_head: bool, close: bool) -> io::Result<()> {
        let status = StatusCode(response.status);
        let mut out = format!("HTTP/1.1 {} {}\r\n", status.0, status.default_reason_phrase());
        let headers = response.headers.iter().filter(|(name, _)| *name != "Connection");
        for (name, value) in headers {
            out.push_str(&format!("{name}: {value}\r\n"));
        }
        out.push_str(&format!("Content-Length: {}\r\n", response.body.len()));
        out.push_str(if close { "Connection: close\r\n\r\n" } else { "\r\n" });
        let mut out = out.into_bytes();
        if !is_head {
            out.extend_from_slice(&response.body);
        }
        self.line.set_due(Instant::now() + HEADER_WAIT);
        self.line.write_all(&out)?;
        self.line.flush()
    }

    /// Drains and closes the connection. Closing a socket with unread data sends RST, which could
    /// discard the response.
    fn hang_up(mut self) {
        self.line.end();
        self.deadline = Instant::now() + REFUSED_BODY_WAIT;
        while self.fill().is_ok_and(|n| n > 0) {
            self.read.clear();
        }
    }
}

/// Checks that `more` bytes fit into the remaining body limit.
fn bounded(room: usize, more: u64) -> Result<usize, CloseReason> {
    usize::try_from(more).ok().filter(|more| *more <= room).ok_or(CloseReason::TooLarge)
}

#[cfg(test)]
mod tests {
    use campana_base::event::{Format, Level};
    use campana_config::settings::{ExternalUrl, Settings};
    use campana_web::api::Site;

    use super::*;
    use crate::{inner::INNER_MAX, mailbox::Mailbox};

    /// Starts a front end without a node, and returns it with its address.
    fn start(connections_max: usize) -> (Arc<FrontEnd>, std::net::SocketAddr) {
        let log = Log { level: Level::Error, format: Format::Logfmt };
        let external = ExternalUrl { text: "http://x".into(), route_prefix: "/".into() };
        let site = Site::with_settings(&Settings::default(), &external, 1);
        let access = Arc::new(campana_host::access::AccessControl::new(None, Clock::start(), log));
        let server = Arc::new(Server::new(site, Mailbox::new().0, log, None, access));
        let (inner, requests) = Inner::start(&[]).expect("a server");
        server.start(requests).expect("threads");
        let front_end =
            Arc::new(FrontEnd::new(inner, server, connections_max, Clock::start(), log));
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("bound");
        front_end.open(listener).expect("a thread");
        (front_end, address)
    }

    /// Sends bytes, shuts down the write side, and returns everything received.
    fn send(address: std::net::SocketAddr, bytes: &[u8]) -> String {
        let mut stream = TcpStream::connect(address).expect("accepted");
        stream.set_read_timeout(Some(Duration::from_secs(20))).expect("a time");
        stream.write_all(bytes).ok();
        stream.shutdown(Shutdown::Write).ok();
        let mut response = Vec::new();
        stream.read_to_end(&mut response).ok();
        String::from_utf8_lossy(&response).into_owned()
    }

    #[test]
    fn requests_follow_each_other_on_one_connection() {
        let (front_end, address) = start(8);
        let get = "GET /-/healthy HTTP/1.1\r\nHost: x\r\n\r\n";
        let body = "GET /-/healthy HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n\
                    3\r\nabc\r\n0\r\nTrailer: x\r\n\r\n";
        let response = send(address, [get, body, get].concat().as_bytes());
        assert_eq!(response.matches("HTTP/1.1 200 OK").count(), 3, "{response}");
        let both = "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\
                    Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n";
        let response = send(address, [both, get].concat().as_bytes());
        assert!(response.starts_with("HTTP/1.1 400") && response.matches("HTTP/").count() == 1);
        assert_eq!(front_end.inner.free_len(), INNER_MAX);
    }

    #[test]
    fn no_forwarded_request_breaks_an_inner_connection() {
        let (front_end, address) = start(8);
        let odd = [
            "A!#$ * HTTP/1.1\r\nHost:\r\nX:\r\nY: :\t:\r\n\r\n",
            "CONNECT h:1 HTTP/1.1\r\nHost: h\r\n\r\n",
            "HEAD http://x/-/healthy HTTP/1.1\r\nHost: x\r\nTE: chunked\r\nUpgrade: x\r\n\
             Connection: upgrade\r\n\r\n",
            "GET /\\\"<>^{}|` HTTP/1.0\r\nX-A: \u{fc}\r\nContent-Length: 00\r\n\r\n",
            "OPTIONS / HTTP/1.1\r\nHost: x\r\nContent-Length: 2000\r\n\r\n",
        ];
        let mut draw = 1u64;
        for round in 0..400 {
            let mut bytes = odd[round % odd.len()].as_bytes().to_vec();
            // The first rounds send the requests unchanged, later ones with a few mutated bytes.
            for _ in 0..round / 100 {
                draw = draw.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                let at = (draw >> 33) as usize % bytes.len();
                bytes[at] = (draw >> 25) as u8;
            }
            bytes.extend_from_slice(&[b'b'; 2000][..round % 2 * 2000]);
            let response = send(address, &bytes);
            assert!(response.is_empty() || response.starts_with("HTTP/1.1 "), "{response}");
        }
        assert_eq!(front_end.inner.free_len(), INNER_MAX);
    }

    #[test]
    fn large_bodies_keep_no_small_one_out() {
        let (front_end, address) = start(8);
        let mut others = Share::new(front_end.budget.clone());
        for bits in (0..30).rev() {
            others.grow(1 << bits);
        }
        // The API refuses these bodies with status 400 once it has them.
        for (length, status) in [(LARGE_BODY_BYTES, 400), (LARGE_BODY_BYTES + 1, 503)] {
            let body = "x".repeat(length);
            let (first, second) = body.split_at(40_000);
            let chunks = [first, second, ""].map(|it| format!("{:x}\r\n{it}\r\n", it.len()));
            for rest in [
                format!("Content-Length: {length}\r\n\r\n{body}"),
                format!("Transfer-Encoding: chunked\r\n\r\n{}", chunks.concat()),
            ] {
                let request = format!(
                    "POST /api/v2/alerts HTTP/1.1\r\nHost: x\r\n\
                     Content-Type: application/json\r\n{rest}"
                );
                let response = send(address, request.as_bytes());
                assert!(response.starts_with(&format!("HTTP/1.1 {status} ")), "{response}");
            }
        }
    }

    #[test]
    fn the_longest_idle_connection_is_evicted() {
        let (front_end, address) = start(2);
        let idle: Vec<_> = (0..2)
            .map(|n| {
                let stream = TcpStream::connect(address).expect("accepted");
                let arrived = |front_end: &FrontEnd| front_end.len() == n + 1;
                while !arrived(&front_end) {
                    thread::sleep(Duration::from_millis(1));
                }
                thread::sleep(Duration::from_millis(20));
                stream
            })
            .collect();
        let response = send(address, b"GET /-/healthy HTTP/1.0\r\n\r\n");
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
        assert_eq!((&idle[0]).read(&mut [0]).ok(), Some(0), "the first was closed");
        front_end.close();
        assert_eq!((&idle[1]).read(&mut [0]).ok(), Some(0), "shutdown closes all connections");
    }
}

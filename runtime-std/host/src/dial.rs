//! Outgoing TCP connections: socket options, the race between the addresses of a host (RFC 8305),
//! and the limits that both servers apply. Nothing here blocks; each runtime waits for the sockets
//! in its own way.

use std::{
    collections::VecDeque,
    io,
    net::{SocketAddr, TcpStream},
    os::fd::AsFd,
    time::{Duration, Instant},
};

use rustix::io::Errno;
use socket2::{Domain, Protocol, SockRef, Socket, TcpKeepalive, Type};

/// Timeout for connecting to one address of a receiver, and for the TLS handshake.
pub const CONNECT_WAIT: Duration = Duration::from_secs(10);

/// How long a connection attempt runs alone before the next address of the host is tried too. The
/// value that RFC 8305 recommends.
const CONNECT_ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Idle time before the first TCP keepalive probe of an outgoing connection, and between probes.
/// Shorter than the idle timeouts of common firewalls and NAT gateways.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(15);

/// Unanswered TCP keepalive probes after which the kernel closes a connection.
const KEEPALIVE_PROBES_MAX: u32 = 3;

/// The size of a read during a proxy handshake. As in Go, a body that follows the response to
/// `CONNECT` is dropped if it comes in the same read.
pub const TUNNEL_READ_BYTES: usize = 4096;

/// Maximum idle connections to receivers that are kept for reuse; the oldest are closed.
pub const IDLE_SENDS_MAX: usize = 128;

/// How long an idle connection to a receiver is kept.
pub const IDLE_SEND_AGE: Duration = Duration::from_secs(300);

/// Returns whether a write has failed because the peer has closed the connection. What the peer
/// sent before can still be read.
pub fn is_closed_by_peer(e: &io::Error) -> bool {
    matches!(e.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset)
}

/// Starts to connect a non-blocking socket with `TCP_NODELAY` and keepalive. The socket becomes
/// writable when the attempt has ended.
pub fn open(address: SocketAddr) -> io::Result<TcpStream> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    socket.set_nonblocking(true)?;
    let keepalive = TcpKeepalive::new()
        .with_time(KEEPALIVE_INTERVAL)
        .with_interval(KEEPALIVE_INTERVAL)
        .with_retries(KEEPALIVE_PROBES_MAX);
    // Some sandboxes lack these options, and the connection works without them.
    socket.set_tcp_keepalive(&keepalive).ok();
    socket.set_tcp_nodelay(true).ok();
    match socket.connect(&address.into()) {
        Err(e) if Errno::from_io_error(&e) != Some(Errno::INPROGRESS) => Err(e),
        _ => Ok(socket.into()),
    }
}

/// Connection attempts to the addresses of one host. The next attempt starts when one fails or
/// after `CONNECT_ATTEMPT_DELAY`; the first to connect wins. `S` is the runtime's socket type.
#[derive(Debug)]
pub struct Race<S> {
    untried: VecDeque<SocketAddr>,
    /// The attempts in flight with their deadlines, oldest first.
    attempts: Vec<(S, Instant)>,
    next_start: Instant,
    wrap: fn(TcpStream) -> io::Result<S>,
    error: Option<io::Error>,
}

/// The state of a [`Race`].
#[derive(Debug)]
pub enum Step<S> {
    /// An attempt has connected, or all have failed.
    Done(io::Result<S>),
    /// Advance again when one of the race's sockets is writable, or at this time.
    Wait(Instant),
}

impl<S: AsFd> Race<S> {
    /// Prepares a race between addresses, given in the resolver's order of preference.
    pub fn new(addresses: Vec<SocketAddr>, wrap: fn(TcpStream) -> io::Result<S>) -> Self {
        let untried = interleave(addresses);
        Self { untried, attempts: Vec::new(), next_start: Instant::now(), wrap, error: None }
    }

    /// Returns the sockets of the attempts in flight.
    pub fn sockets(&self) -> impl Iterator<Item = &S> {
        self.attempts.iter().map(|(socket, _)| socket)
    }

    /// Collects finished attempts and starts those that are due.
    pub fn advance(&mut self) -> Step<S> {
        let now = Instant::now();
        for (socket, deadline) in std::mem::take(&mut self.attempts) {
            match is_connected(&socket) {
                Ok(true) => return Step::Done(Ok(socket)),
                Ok(false) if now < deadline => self.attempts.push((socket, deadline)),
                Ok(false) => self.fail(io::Error::new(io::ErrorKind::TimedOut, "i/o timeout"), now),
                Err(e) => self.fail(e, now),
            }
        }
        while self.next_start <= now
            && let Some(address) = self.untried.pop_front()
        {
            match open(address).and_then(self.wrap) {
                Ok(socket) => {
                    self.attempts.push((socket, now + CONNECT_WAIT));
                    self.next_start = now + CONNECT_ATTEMPT_DELAY;
                }
                // Typically an address family without a route, which says least about the host.
                Err(e) => drop(self.error.get_or_insert(e)),
            }
        }
        match self.attempts.first() {
            Some(&(_, deadline)) if self.untried.is_empty() => Step::Wait(deadline),
            Some(&(_, deadline)) => Step::Wait(deadline.min(self.next_start)),
            None => {
                let no_address = || io::Error::other("the host has no address");
                Step::Done(Err(self.error.take().unwrap_or_else(no_address)))
            }
        }
    }

    fn fail(&mut self, error: io::Error, now: Instant) {
        self.error = Some(error);
        self.next_start = now;
    }
}

fn is_connected(socket: &impl AsFd) -> io::Result<bool> {
    let socket = SockRef::from(socket);
    match socket.take_error()? {
        Some(e) => Err(e),
        None => Ok(socket.peer_addr().is_ok()),
    }
}

/// Alternates between the address families, starting with that of the first address.
fn interleave(addresses: Vec<SocketAddr>) -> VecDeque<SocketAddr> {
    let prefers_v6 = addresses.first().is_some_and(SocketAddr::is_ipv6);
    let (preferred, other): (Vec<_>, Vec<_>) =
        addresses.into_iter().partition(|address| address.is_ipv6() == prefers_v6);
    let mut other = other.into_iter();
    let mut order = VecDeque::new();
    for address in preferred {
        order.push_back(address);
        order.extend(other.next());
    }
    order.extend(other);
    order
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn address_families_alternate() {
        let list = |text: &str| -> Vec<SocketAddr> {
            text.split_whitespace().map(|it| it.parse().expect("an address")).collect()
        };
        for (given, expected) in [
            ("[::1]:1 [::1]:2 [::1]:3 127.0.0.1:4", "[::1]:1 127.0.0.1:4 [::1]:2 [::1]:3"),
            ("127.0.0.1:1 [::1]:2 [::1]:3", "127.0.0.1:1 [::1]:2 [::1]:3"),
            ("", ""),
        ] {
            assert_eq!(interleave(list(given)), list(expected));
        }
    }

    #[test]
    fn sockets_have_keepalive() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let stream = open(listener.local_addr().expect("bound")).expect("a socket");
        let socket = SockRef::from(&stream);
        assert!(socket.keepalive().expect("readable") && socket.tcp_nodelay().expect("readable"));
        assert_eq!(socket.tcp_keepalive_time().expect("readable"), KEEPALIVE_INTERVAL);
        assert_eq!(socket.tcp_keepalive_retries().expect("readable"), KEEPALIVE_PROBES_MAX);
    }
}

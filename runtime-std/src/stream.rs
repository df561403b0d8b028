//! A gossip stream on a non-blocking socket, plain or TLS.

use std::{
    collections::VecDeque,
    io::{self, Read as _, Write as _},
    net::{Shutdown, SocketAddr, TcpStream},
    time::{Duration, Instant},
};

use campana_gossip::memberlist::GOSSIP_PACKED_BYTES_MAX;
use campana_host::{dial, gossip::Tls, send_error};
use rustix::event::PollFlags;
use rustls::{ClientConnection, Connection, ServerConnection};
use socket2::SockRef;

/// How long a stream that the node closed may take to flush its data and receive the peer's EOF.
const LINGER: Duration = Duration::from_secs(10);

/// A stream that is open, being opened or being closed.
pub(crate) struct Stream {
    socket: TcpStream,
    session: Option<Box<Connection>>,
    is_connecting: bool,
    /// Whether the node is waiting for the `Connected` event.
    is_awaited: bool,
    /// Whether the peer has closed its side.
    is_eof: bool,
    unsent: VecDeque<u8>,
    /// The linger deadline, set when the node closes the stream.
    linger_until: Option<Instant>,
    /// Whether the write side has been shut down.
    is_shut: bool,
}

/// An event from a ready socket.
pub(crate) enum StreamUpdate {
    /// The stream is open.
    Connected,
    /// Data was received.
    Data(Vec<u8>),
    /// The peer has closed its side.
    Closed,
}

impl Stream {
    /// Wraps an inbound connection.
    pub(crate) fn accepted(socket: TcpStream, tls: Option<&Tls>) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        let session = tls.map(|tls| ServerConnection::new(tls.server()));
        let session = session.transpose().map_err(io::Error::other)?;
        Ok(Self::new(socket, session.map(Connection::from), false))
    }

    /// Starts a non-blocking connect.
    pub(crate) fn connect(to: SocketAddr, tls: Option<&Tls>) -> io::Result<Self> {
        let socket = dial::open(to)?;
        let session = tls.map(|tls| {
            let (config, name) = tls.client(to);
            ClientConnection::new(config, name)
        });
        let session = session.transpose().map_err(io::Error::other)?;
        Ok(Self::new(socket, session.map(Connection::from), true))
    }

    fn new(socket: TcpStream, session: Option<Connection>, is_ours: bool) -> Self {
        // `TCP_NODELAY` is only an optimization, so errors are ignored.
        socket.set_nodelay(true).ok();
        let session = session.map(|mut session| {
            // `write` bounds the buffered data, and each write must become a separate TLS record.
            session.set_buffer_limit(None);
            Box::new(session)
        });
        Self {
            socket,
            session,
            is_connecting: is_ours,
            is_awaited: is_ours,
            is_eof: false,
            unsent: VecDeque::new(),
            linger_until: None,
            is_shut: false,
        }
    }

    /// Returns the socket and the events to poll it for.
    pub(crate) fn wants(&self) -> (&TcpStream, PollFlags) {
        let mut wants = PollFlags::empty();
        wants.set(PollFlags::OUT, self.is_connecting || !self.unsent.is_empty());
        wants.set(PollFlags::IN, !self.is_connecting && !self.is_eof);
        (&self.socket, wants)
    }

    /// Writes bytes, and buffers those that the socket does not accept yet.
    pub(crate) fn write(&mut self, bytes: Vec<u8>) -> io::Result<()> {
        match &mut self.session {
            Some(session) => session.writer().write_all(&bytes)?,
            None if self.unsent.is_empty() => self.unsent = bytes.into(),
            None => self.unsent.extend(bytes),
        }
        self.flush()?;
        if self.unsent.len() > GOSSIP_PACKED_BYTES_MAX {
            Err(io::Error::other("the peer reads too slowly"))
        } else {
            Ok(())
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        if let Some(session) = &mut self.session {
            while session.wants_write() {
                session.write_tls(&mut self.unsent)?;
            }
        }
        while !self.is_connecting && !self.unsent.is_empty() {
            match self.socket.write(self.unsent.as_slices().0) {
                Ok(n) => drop(self.unsent.drain(..n)),
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
                Err(e) => return Err(e),
            }
        }
        Ok(())
    }

    /// Performs the I/O that the socket is ready for, and passes each event to `report`.
    pub(crate) fn serve(
        &mut self,
        flags: PollFlags,
        buffer: &mut [u8],
        mut report: impl FnMut(StreamUpdate),
    ) -> io::Result<()> {
        if self.is_connecting {
            if let Some(e) = SockRef::from(&self.socket).take_error()? {
                return Err(e);
            }
            self.is_connecting = false;
        }
        self.flush()?;
        if self.is_eof && flags.intersects(PollFlags::ERR | PollFlags::HUP) {
            // The connection is broken, and `poll` would keep returning immediately.
            return Err(io::ErrorKind::ConnectionReset.into());
        }
        if flags.intersects(PollFlags::IN | PollFlags::ERR | PollFlags::HUP) && !self.is_eof {
            self.read(buffer, &mut report)?;
        }
        if self.is_awaited && self.session.as_ref().is_none_or(|tls| !tls.is_handshaking()) {
            self.is_awaited = false;
            report(StreamUpdate::Connected);
        }
        Ok(())
    }

    fn read(&mut self, buffer: &mut [u8], report: &mut impl FnMut(StreamUpdate)) -> io::Result<()> {
        let result = match &mut self.session {
            None => self.socket.read(buffer),
            Some(session) => session.read_tls(&mut self.socket),
        };
        let n = match result {
            Ok(n) => n,
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => return Ok(()),
            Err(e) if e.kind() == io::ErrorKind::Interrupted => return Ok(()),
            Err(e) => return Err(e),
        };
        let Some(session) = &mut self.session else {
            self.is_eof = n == 0;
            report(if n == 0 {
                StreamUpdate::Closed
            } else {
                StreamUpdate::Data(buffer[..n].to_vec())
            });
            return Ok(());
        };
        let processed = session.process_new_packets();
        // Flush even after an error, to send the TLS alert.
        self.flush()?;
        processed.map_err(|e| io::Error::other(send_error::handshake(&io::Error::other(e))))?;
        let Some(session) = &mut self.session else { return Ok(()) };
        loop {
            match session.reader().read(buffer) {
                Ok(0) => {
                    self.is_eof = true;
                    report(StreamUpdate::Closed);
                    return Ok(());
                }
                Ok(n) => report(StreamUpdate::Data(buffer[..n].to_vec())),
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(_) => {
                    return Err(io::Error::other(
                        "the connection closed without a TLS close_notify",
                    ));
                }
            }
        }
    }

    /// Closes the stream once all data is written.
    pub(crate) fn close(&mut self) {
        self.linger_until = Some(Instant::now() + LINGER);
        if let Some(session) = &mut self.session {
            session.send_close_notify();
        }
        // An error is reported when the socket is next polled.
        self.flush().ok();
    }

    /// Returns the linger deadline; `None` until the node closes the stream.
    pub(crate) fn linger_until(&self) -> Option<Instant> {
        self.linger_until
    }

    /// Advances the shutdown, and returns whether the stream can be dropped.
    pub(crate) fn is_over(&mut self, now: Instant) -> bool {
        let Some(linger_until) = self.linger_until else { return false };
        if !self.is_shut && self.unsent.is_empty() {
            // A half-close gives the peer EOF instead of a reset, even while it still writes.
            self.is_shut = true;
            self.socket.shutdown(Shutdown::Write).ok();
        }
        self.is_connecting || linger_until <= now || (self.is_shut && self.is_eof)
    }
}

//! A client connection, plain or TLS, with a deadline on every read and write.

use std::{
    io::{self, Read, Write},
    net::{Shutdown, TcpStream},
    time::Instant,
};

use campana_config::access::Peer;
use campana_host::{interrupt, listen::WRITE_WAIT, web::Handshake};
use rustls::{ServerConnection, Stream};

/// A connection to a client.
pub(crate) struct ClientStream<'a> {
    socket: Timed<'a>,
    tls: Option<Box<ServerConnection>>,
    /// The user that a verified client certificate names.
    user_name: Option<String>,
}

impl<'a> ClientStream<'a> {
    /// Wraps a socket without TLS. Reads and writes fail after `due`.
    pub(crate) fn new(stream: &'a TcpStream, due: Instant) -> Self {
        Self { socket: Timed { stream, due }, tls: None, user_name: None }
    }

    /// Performs the TLS handshake.
    pub(crate) fn secure(&mut self, handshake: &Handshake) -> io::Result<()> {
        let mut tls =
            ServerConnection::new(handshake.settings.clone()).map_err(io::Error::other)?;
        while tls.is_handshaking() {
            tls.complete_io(&mut self.socket)?;
        }
        self.user_name = handshake.user_name(&tls);
        self.tls = Some(Box::new(tls));
        Ok(())
    }

    /// Returns the client's address and certificate name.
    pub(crate) fn peer(&self) -> Peer {
        let address = self.socket.stream.peer_addr().ok().map(|address| address.ip());
        Peer::new(address, self.user_name.as_deref())
    }

    /// Sets the deadline for reads and writes.
    pub(crate) fn set_due(&mut self, due: Instant) {
        self.socket.due = due;
    }

    /// Waits for input without consuming it, so that other threads that peek at the socket still
    /// see it.
    pub(crate) fn wait(&mut self) -> io::Result<()> {
        if let Some(tls) = &mut self.tls {
            let state = tls.process_new_packets().map_err(io::Error::other)?;
            if state.plaintext_bytes_to_read() > 0 {
                return Ok(());
            }
        }
        self.peek().map(drop)
    }

    /// Returns the next byte from the socket without consuming it.
    pub(crate) fn peek(&mut self) -> io::Result<u8> {
        let mut first = [0];
        let peek = || self.socket.limit_read().and_then(|()| self.socket.stream.peek(&mut first));
        match interrupt::retry(peek)? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(first[0]),
        }
    }

    /// Sends the TLS `close_notify`, if any, and shuts down the write side.
    pub(crate) fn end(&mut self) {
        if let Some(tls) = &mut self.tls {
            tls.send_close_notify();
            while tls.wants_write() && tls.write_tls(&mut self.socket).is_ok_and(|n| n > 0) {}
        }
        self.socket.stream.shutdown(Shutdown::Write).ok();
    }
}

impl Read for ClientStream<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match &mut self.tls {
            None => self.socket.read(buffer),
            Some(tls) => Stream::new(&mut **tls, &mut self.socket).read(buffer),
        }
    }
}

impl Write for ClientStream<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.tls {
            None => self.socket.write(bytes),
            Some(tls) => Stream::new(&mut **tls, &mut self.socket).write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match &mut self.tls {
            None => Ok(()),
            Some(tls) => Stream::new(&mut **tls, &mut self.socket).flush(),
        }
    }
}

/// A socket with a deadline. Writes also time out if the client stops reading.
struct Timed<'a> {
    stream: &'a TcpStream,
    due: Instant,
}

impl Timed<'_> {
    fn limit_read(&self) -> io::Result<()> {
        let rest = self.due.saturating_duration_since(Instant::now());
        if rest.is_zero() {
            return Err(io::ErrorKind::TimedOut.into());
        }
        self.stream.set_read_timeout(Some(rest))
    }
}

impl Read for Timed<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        interrupt::retry(|| self.limit_read().and_then(|()| self.stream.read(buffer)))
    }
}

impl Write for Timed<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        interrupt::retry(|| {
            let rest = self.due.saturating_duration_since(Instant::now()).min(WRITE_WAIT);
            if rest.is_zero() {
                return Err(io::ErrorKind::TimedOut.into());
            }
            self.stream.set_write_timeout(Some(rest))?;
            self.stream.write(bytes)
        })
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

//! Conversations over a connection of their own, such as the handing in of a mail: connects to the
//! server and does what the dialogue wants.

use std::{
    io::{self, Read, Write},
    net::TcpStream,
    time::{Duration, Instant},
};

use crate::{
    client::dialer,
    fault::{self, connection, handshake, late, plain},
    log::Log,
    pack, trust,
};
use campana_core::{
    client::{
        Answer, SendError,
        dialogue::{Dialogue, Want},
        egress::Egress,
    },
    limits::CONNECT_WAIT,
};
use rustls::{ClientConnection, StreamOwned, pki_types::ServerName};

/// Bytes of a server's replies that are read at once; most replies are shorter.
const READ_BYTES: usize = 2048;

/// Holds conversations, each over a connection of its own.
pub struct Mailer {
    egress: Egress,
    log: Log,
}

impl Mailer {
    /// Makes one that keeps away from what is denied.
    pub fn new(egress: Egress, log: Log) -> Self {
        Self { egress, log }
    }

    /// Holds a conversation and gives up after that long.
    pub fn deliver(
        &self,
        mut session: Box<dyn Dialogue>,
        within: Duration,
    ) -> Result<Answer, SendError> {
        let due = Instant::now().checked_add(within);
        if let Err(broken) = self.talk(&mut *session, due) {
            let (host, port) = session.place();
            session.broken(&fault::at(host, port, broken));
        }
        session.result()
    }

    /// Does what the session wants until it is done, or until something cannot be done.
    fn talk(&self, session: &mut dyn Dialogue, due: Option<Instant>) -> Result<(), SendError> {
        let (host, port) = session.place();
        let stream = dialer::connect(host, port, due, &self.egress)?;
        let mut line = Line::Plain(Socket { stream, due, until: due });
        let mut buffer = [0; READ_BYTES];
        loop {
            match session.next() {
                Want::Done(_) => return Ok(()),
                Want::Pack(bytes) => session.feed(&pack::gzip(&bytes)),
                Want::Read(within) => {
                    line.socket().limit(Some(within));
                    let count = line.read(&mut buffer).map_err(|e| words(&e, due))?;
                    session.feed(&buffer[..count]);
                }
                Want::StartTls => line = self.secure(session, line, due)?,
                Want::Write(bytes) => {
                    line.socket().limit(None);
                    line.write(&bytes).map_err(|e| words(&e, due))?;
                }
            }
        }
    }

    fn secure(
        &self,
        session: &dyn Dialogue,
        line: Line,
        due: Option<Instant>,
    ) -> Result<Line, SendError> {
        let Line::Plain(mut socket) = line else {
            return Err(connection("tls: the connection is already encrypted"));
        };
        let wanted = session.tls();
        let protocol = session.protocol();
        let config = trust::client(&wanted, protocol.as_slice(), &|it| self.log.write(it))
            .map_err(|e| connection(format!("tls: {e}")))?;
        let name = wanted.server_name.as_deref().unwrap_or_default().to_owned();
        let name =
            ServerName::try_from(name).map_err(|_| connection("tls: invalid server name"))?;
        let mut tls =
            ClientConnection::new(config, name).map_err(|e| connection(format!("tls: {e}")))?;
        socket.limit(Some(CONNECT_WAIT));
        while tls.is_handshaking() {
            tls.complete_io(&mut socket).map_err(|e| {
                let SendError { kind, message } =
                    if is_timeout(&e) { words(&e, due) } else { connection(handshake(&e)) };
                SendError { kind, message: format!("tls: {message}") }
            })?;
        }
        Ok(Line::Encrypted(Box::new(StreamOwned::new(tls, socket))))
    }
}

/// The connection to a server.
enum Line {
    Plain(Socket),
    Encrypted(Box<StreamOwned<ClientConnection, Socket>>),
}

impl Line {
    fn socket(&mut self) -> &mut Socket {
        match self {
            Self::Plain(socket) => socket,
            Self::Encrypted(stream) => stream.get_mut(),
        }
    }

    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Plain(socket) => socket.read(buffer),
            Self::Encrypted(stream) => stream.read(buffer),
        }
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Plain(socket) => socket.write_all(bytes),
            Self::Encrypted(stream) => {
                stream.write_all(bytes)?;
                stream.flush()
            }
        }
    }
}

/// A socket whose every read and write ends in time.
struct Socket {
    stream: TcpStream,
    /// When the conversation's time is over.
    due: Option<Instant>,
    /// When what is being done must be done.
    until: Option<Instant>,
}

impl Socket {
    /// Limits what comes next, besides the conversation's own time.
    fn limit(&mut self, within: Option<Duration>) {
        let limit = within.and_then(|within| Instant::now().checked_add(within));
        self.until = campana_core::time::earliest(limit, self.due);
    }

    /// Returns what is left of the time; `None` has no end.
    fn rest(&self) -> io::Result<Option<Duration>> {
        rest(self.until)
    }
}

impl Read for Socket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.stream.set_read_timeout(self.rest()?)?;
        self.stream.read(buffer)
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.set_write_timeout(self.rest()?)?;
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn rest(until: Option<Instant>) -> io::Result<Option<Duration>> {
    let Some(until) = until else { return Ok(None) };
    match until.saturating_duration_since(Instant::now()) {
        Duration::ZERO => Err(io::ErrorKind::TimedOut.into()),
        rest => Ok(Some(rest)),
    }
}

/// A socket whose timeout has expired reports that it would block.
fn is_timeout(e: &io::Error) -> bool {
    matches!(e.kind(), io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock)
}

/// Says what went wrong.
fn words(e: &io::Error, due: Option<Instant>) -> SendError {
    if !is_timeout(e) {
        return connection(plain(e));
    }
    if due.is_some_and(|due| Instant::now() >= due) {
        return late();
    }
    connection("i/o timeout")
}

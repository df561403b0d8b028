//! Stream protocols over a dedicated connection, such as SMTP: connects to the server and performs
//! the I/O that the protocol's state machine requests.

use std::{
    io::{self, Read, Write},
    net::TcpStream,
    time::{Duration, Instant},
};

use campana_client::{
    HttpResponse, SendError,
    egress::Egress,
    stream_protocol::{IoRequest, StreamProtocol},
};
use rustls::{ClientConnection, StreamOwned};

use crate::{
    client::dialer,
    compress,
    dial::CONNECT_WAIT,
    interrupt,
    log::Log,
    send_error::{self, connection, deadline_exceeded, handshake, io_message},
    trust,
};

/// Bytes of a server's replies that are read at once; most replies are shorter.
const READ_BYTES: usize = 2048;

/// Runs stream protocol sessions, each over its own connection.
pub struct Mailer {
    egress: Egress,
    log: Log,
}

impl Mailer {
    /// Creates a client that enforces the egress rules.
    pub fn new(egress: Egress, log: Log) -> Self {
        Self { egress, log }
    }

    /// Runs a session with the timeout `within`.
    pub fn deliver(
        &self,
        mut session: Box<dyn StreamProtocol>,
        within: Duration,
    ) -> Result<HttpResponse, SendError> {
        let deadline = Instant::now().checked_add(within);
        if let Err(broken) = self.run_session(&mut *session, deadline) {
            let (host, port) = session.place();
            session.broken(&send_error::at(host, port, broken));
        }
        session.result()
    }

    /// Performs the session's I/O until it is done or an operation fails.
    fn run_session(
        &self,
        session: &mut dyn StreamProtocol,
        deadline: Option<Instant>,
    ) -> Result<(), SendError> {
        let (host, port) = session.place();
        let stream = dialer::connect(host, port, deadline, &self.egress)?;
        let mut conn = Connection::Plain(Socket { stream, deadline, until: deadline });
        let mut buffer = [0; READ_BYTES];
        loop {
            match session.next() {
                IoRequest::Done(_) => return Ok(()),
                IoRequest::Pack(bytes) => session.feed(&compress::gzip(&bytes)),
                IoRequest::Read(within) => {
                    conn.socket().limit(Some(within));
                    let count = conn.read(&mut buffer).map_err(|e| to_send_error(&e, deadline))?;
                    session.feed(&buffer[..count]);
                }
                IoRequest::StartTls => conn = self.start_tls(session, conn, deadline)?,
                IoRequest::Write(bytes) => {
                    conn.socket().limit(None);
                    conn.write(&bytes).map_err(|e| to_send_error(&e, deadline))?;
                }
            }
        }
    }

    fn start_tls(
        &self,
        session: &dyn StreamProtocol,
        conn: Connection,
        deadline: Option<Instant>,
    ) -> Result<Connection, SendError> {
        let Connection::Plain(mut socket) = conn else {
            return Err(connection("tls: the connection is already encrypted"));
        };
        let wanted = session.tls();
        let protocol = session.protocol();
        let config = trust::client(&wanted, protocol.as_slice(), &|it| self.log.write(it))
            .map_err(|e| connection(format!("tls: {e}")))?;
        let name = trust::server_name(wanted.server_name.as_deref().unwrap_or_default());
        let mut tls =
            ClientConnection::new(config, name).map_err(|e| connection(format!("tls: {e}")))?;
        socket.limit(Some(CONNECT_WAIT));
        while tls.is_handshaking() {
            tls.complete_io(&mut socket).map_err(|e| {
                let SendError { kind, message } = if is_timeout(&e) {
                    to_send_error(&e, deadline)
                } else {
                    connection(handshake(&e))
                };
                SendError { kind, message: format!("tls: {message}") }
            })?;
        }
        Ok(Connection::Encrypted(Box::new(StreamOwned::new(tls, socket))))
    }
}

/// The connection to a server.
enum Connection {
    Plain(Socket),
    Encrypted(Box<StreamOwned<ClientConnection, Socket>>),
}

impl Connection {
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

/// A socket whose reads and writes have deadlines.
struct Socket {
    stream: TcpStream,
    /// The deadline of the session.
    deadline: Option<Instant>,
    /// The deadline of the current operation.
    until: Option<Instant>,
}

impl Socket {
    /// Sets the timeout of the next operation, capped by the session's deadline.
    fn limit(&mut self, within: Option<Duration>) {
        let limit = within.and_then(|within| Instant::now().checked_add(within));
        self.until = campana_core::time::earliest(limit, self.deadline);
    }

    /// Returns the remaining time; `None` means unlimited.
    fn remaining(&self) -> io::Result<Option<Duration>> {
        remaining(self.until)
    }
}

impl Read for Socket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        interrupt::retry(|| {
            self.stream.set_read_timeout(self.remaining()?)?;
            self.stream.read(buffer)
        })
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        interrupt::retry(|| {
            self.stream.set_write_timeout(self.remaining()?)?;
            self.stream.write(bytes)
        })
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn remaining(until: Option<Instant>) -> io::Result<Option<Duration>> {
    let Some(until) = until else { return Ok(None) };
    match until.saturating_duration_since(Instant::now()) {
        Duration::ZERO => Err(io::ErrorKind::TimedOut.into()),
        remaining => Ok(Some(remaining)),
    }
}

/// A socket whose timeout has expired reports that it would block.
fn is_timeout(e: &io::Error) -> bool {
    matches!(e.kind(), io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock)
}

/// Converts an I/O error to a `SendError`.
fn to_send_error(e: &io::Error, deadline: Option<Instant>) -> SendError {
    if !is_timeout(e) {
        return connection(io_message(e));
    }
    if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
        return deadline_exceeded();
    }
    connection("i/o timeout")
}

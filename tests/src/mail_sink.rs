//! A mail server on a real socket that records emails. It can offer pipelining, as common mail
//! servers do, but neither TLS nor logins.

use std::{
    io::{self, BufRead as _, BufReader, Write as _},
    mem,
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpStream},
    sync::{Arc, Mutex, MutexGuard},
    thread,
};

use socket2::{Domain, Socket, Type};

/// The listen backlog. Alertmanager connects for all groups at once.
const BACKLOG: i32 = 4096;

/// How a connection treats every email after its first.
#[derive(Clone, Copy, Debug)]
pub enum LaterMails {
    /// It accepts them.
    Accepted,
    /// It is closed at `MAIL`.
    Disconnected,
    /// It stops replying at `MAIL`.
    Ignored,
    /// It replies to `RCPT` with a permanent error.
    Refused,
}

/// The events that a mail server has recorded.
#[derive(Clone, Debug, Default)]
pub struct Record {
    /// The content of the accepted emails, as it was sent.
    pub mails: Vec<String>,
    /// The number of `MAIL` commands, including those of emails that were not accepted.
    pub transactions: usize,
    /// The number of connections.
    pub connections: usize,
    /// The number of `QUIT` commands.
    pub quits: usize,
    /// The number of commands that were pipelined although that was not offered.
    pub pipelined: usize,
}

/// A mail server on its own port. It stops listening when it is dropped.
#[derive(Debug)]
pub struct MailSink {
    address: SocketAddr,
    listener: Arc<Socket>,
    record: Arc<Mutex<Record>>,
}

impl MailSink {
    /// Opens a mail server, which offers `PIPELINING` if it `pipelines`.
    ///
    /// # Errors
    /// If no port is free.
    pub fn open(later: LaterMails, pipelines: bool) -> io::Result<Self> {
        let listener = Arc::new(Socket::new(Domain::IPV4, Type::STREAM, None)?);
        listener.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())?;
        listener.listen(BACKLOG)?;
        let address = listener.local_addr()?.as_socket().expect("it was bound to one");
        let record = Arc::<Mutex<Record>>::default();
        let sink = Self { address, listener: listener.clone(), record: record.clone() };
        thread::spawn(move || {
            while let Ok((stream, _)) = listener.accept() {
                let record = record.clone();
                thread::spawn(move || serve(&stream.into(), later, pipelines, &record));
            }
        });
        Ok(sink)
    }

    /// Returns the listen address.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the events so far.
    pub fn record(&self) -> Record {
        lock(&self.record).clone()
    }

    /// Returns the number of emails accepted so far.
    pub fn count(&self) -> usize {
        lock(&self.record).mails.len()
    }
}

impl Drop for MailSink {
    fn drop(&mut self) {
        // This makes `accept` fail.
        self.listener.shutdown(Shutdown::Both).ok();
    }
}

fn lock(record: &Mutex<Record>) -> MutexGuard<'_, Record> {
    record.lock().expect("no thread panics with the lock held")
}

/// Serves one connection until either side closes it.
fn serve(
    mut stream: &TcpStream,
    later: LaterMails,
    pipelines: bool,
    record: &Mutex<Record>,
) -> io::Result<()> {
    lock(record).connections += 1;
    let mut reader = BufReader::new(stream);
    let mut treatment = LaterMails::Accepted;
    let mut replies = String::from("220 mail.test\r\n");
    loop {
        // The replies to pipelined commands are sent together.
        if reader.buffer().is_empty() {
            stream.write_all(mem::take(&mut replies).as_bytes())?;
        }
        let mut line = String::new();
        if reader.read_line(&mut line)? == 0 {
            return Ok(());
        }
        if !pipelines && !reader.buffer().is_empty() {
            lock(record).pipelined += 1;
        }
        let command = line.get(..4).unwrap_or_default();
        lock(record).transactions += usize::from(command == "MAIL");
        let reply = match (command, treatment) {
            ("MAIL", LaterMails::Disconnected) => return Ok(()),
            ("MAIL", LaterMails::Ignored) => {
                return io::copy(&mut reader, &mut io::sink()).map(drop);
            }
            ("EHLO", _) if pipelines => "250-mail.test\r\n250 PIPELINING\r\n",
            ("RCPT", LaterMails::Refused) => "550 too many messages on this connection\r\n",
            ("DATA", _) => {
                stream.write_all((mem::take(&mut replies) + "354 go on\r\n").as_bytes())?;
                let mut content = String::new();
                while !content.ends_with("\r\n.\r\n") {
                    if reader.read_line(&mut content)? == 0 {
                        return Ok(());
                    }
                }
                lock(record).mails.push(content);
                treatment = later;
                "250 queued\r\n"
            }
            ("QUIT", _) => {
                lock(record).quits += 1;
                return stream.write_all(b"221 bye\r\n");
            }
            _ => "250 ok\r\n",
        };
        replies += reply;
    }
}

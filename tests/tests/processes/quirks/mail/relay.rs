//! A mail relay with one quirk.

use std::{
    io::{self, BufRead as _, BufReader, Read, Write},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
};

use campana_tests::mock;
use rustls::{ServerConnection, StreamOwned};

/// What a client has to do before it can submit an email.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Access {
    Plain,
    StartTls,
    ImplicitTls,
    Login,
}

/// A departure from RFC 5321.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Quirk {
    /// Refuses the second `MAIL` of a connection, and accepts the commands that follow it.
    OneMailPerConnection,
    /// Offers `PIPELINING` like all these relays, but drops what is sent along with a command.
    OneCommandPerRead,
    /// Accepts every email, and delivers only the connection's last one.
    DeliversLastMailAtQuit,
    /// Delivers each email along with the earlier ones of its connection.
    NeverClearsItsBuffer,
    /// Sends this text for a command, the `greeting` or the final `dot`. If the text has no line
    /// break at its end, the connection is then closed.
    Replies(&'static str, &'static str),
}

/// A relay on its own port. It lives as long as the test.
#[derive(Clone)]
pub(super) struct Relay {
    pub(super) address: SocketAddr,
    pub(super) access: Access,
    pub(super) quirk: Quirk,
    subjects: Arc<Mutex<Vec<String>>>,
}

trait Stream: Read + Write {}
impl<T: Read + Write> Stream for T {}

type Connection = BufReader<Box<dyn Stream>>;

impl Relay {
    pub(super) fn start(access: Access, quirk: Quirk) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
        let address = listener.local_addr().expect("bound");
        let relay = Self { address, access, quirk, subjects: Arc::default() };
        let shared = relay.clone();
        thread::spawn(move || {
            for socket in listener.incoming().map_while(Result::ok) {
                let relay = shared.clone();
                thread::spawn(move || relay.serve(socket));
            }
        });
        relay
    }

    /// Returns the subjects of the emails that were delivered so far.
    pub(super) fn subjects(&self) -> Vec<String> {
        self.subjects.lock().expect("no panic with the lock held").clone()
    }

    fn serve(&self, socket: TcpStream) -> io::Result<()> {
        let mut connection: Connection = BufReader::new(Box::new(socket));
        if self.access == Access::ImplicitTls {
            connection = encrypt(connection);
        }
        let mut accepted: Vec<String> = Vec::new();
        let mut is_admitted = matches!(self.access, Access::Plain | Access::ImplicitTls);
        self.reply(&mut connection, "greeting")?;
        loop {
            let line = read_line(&mut connection)?;
            if self.quirk == Quirk::OneCommandPerRead {
                connection.consume(connection.buffer().len());
            }
            let command = line.split(' ').next().unwrap_or_default();
            let is_used_up = self.quirk == Quirk::OneMailPerConnection && !accepted.is_empty();
            if command == "MAIL" && (!is_admitted || is_used_up) {
                self.reply(&mut connection, "refusal")?;
                continue;
            }
            if command == "QUIT" && self.quirk == Quirk::DeliversLastMailAtQuit {
                self.deliver(accepted.pop().as_slice());
            }
            self.reply(&mut connection, command)?;
            is_admitted |= matches!(command, "AUTH" | "STARTTLS");
            match command {
                "STARTTLS" => connection = encrypt(connection),
                "DATA" => {
                    accepted.push(read_subject(&mut connection)?);
                    match self.quirk {
                        Quirk::DeliversLastMailAtQuit => {}
                        Quirk::NeverClearsItsBuffer => self.deliver(&accepted),
                        _ => self.deliver(&accepted[accepted.len() - 1..]),
                    }
                    self.reply(&mut connection, "dot")?;
                }
                "QUIT" => return Ok(()),
                _ => {}
            }
        }
    }

    fn reply(&self, connection: &mut Connection, step: &str) -> io::Result<()> {
        let text = match (self.quirk, step) {
            (Quirk::Replies(odd_step, text), _) if odd_step == step => text,
            (_, "greeting" | "STARTTLS") => "220 ready\r\n",
            (_, "EHLO") => "250-relay\r\n250-PIPELINING\r\n250-STARTTLS\r\n250 AUTH PLAIN\r\n",
            (_, "AUTH") => "235 welcome\r\n",
            (_, "DATA") => "354 go on\r\n",
            (_, "QUIT") => "221 bye\r\n",
            (_, "refusal") => "503 not now\r\n",
            _ => "250 ok\r\n",
        };
        connection.get_mut().write_all(text.as_bytes())?;
        connection.get_mut().flush()?;
        if text.ends_with('\n') { Ok(()) } else { Err(io::ErrorKind::ConnectionAborted.into()) }
    }

    fn deliver(&self, subjects: &[String]) {
        self.subjects.lock().expect("no panic with the lock held").extend_from_slice(subjects);
    }
}

fn encrypt(connection: Connection) -> Connection {
    let settings = mock::settings(mock::Tls::Server).expect("this mode has TLS");
    let session = ServerConnection::new(settings).expect("valid settings");
    BufReader::new(Box::new(StreamOwned::new(session, connection.into_inner())))
}

fn read_line(connection: &mut Connection) -> io::Result<String> {
    connection.lines().next().ok_or(io::ErrorKind::UnexpectedEof)?
}

/// Reads an email up to its final dot, and returns its subject.
fn read_subject(connection: &mut Connection) -> io::Result<String> {
    let mut subject = String::new();
    loop {
        let line = read_line(connection)?;
        if line == "." {
            return Ok(subject);
        }
        subject.extend(line.strip_prefix("Subject: "));
    }
}

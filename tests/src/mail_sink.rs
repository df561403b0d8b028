//! A mail server on a real socket that records emails. It offers neither TLS nor logins.

use std::{
    io::{self, BufRead as _, BufReader, Write as _},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpStream},
    sync::{Arc, Mutex, MutexGuard},
    thread,
};

use socket2::{Domain, Socket, Type};

/// The listen backlog. Alertmanager connects for all groups at once.
const BACKLOG: i32 = 4096;

/// A mail server on its own port. It stops listening when it is dropped.
#[derive(Debug)]
pub struct MailSink {
    address: SocketAddr,
    listener: Arc<Socket>,
    mails: Arc<Mutex<Vec<String>>>,
}

impl MailSink {
    /// Opens a mail server.
    ///
    /// # Errors
    /// If no port is free.
    pub fn open() -> io::Result<Self> {
        let listener = Arc::new(Socket::new(Domain::IPV4, Type::STREAM, None)?);
        listener.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())?;
        listener.listen(BACKLOG)?;
        let address = listener.local_addr()?.as_socket().expect("it was bound to one");
        let mails = Arc::<Mutex<Vec<String>>>::default();
        let sink = Self { address, listener: listener.clone(), mails: mails.clone() };
        thread::spawn(move || {
            while let Ok((stream, _)) = listener.accept() {
                let mails = mails.clone();
                thread::spawn(move || serve(&stream.into(), &mails));
            }
        });
        Ok(sink)
    }

    /// Returns the listen address.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the content of the emails accepted so far, as it was sent.
    pub fn mails(&self) -> Vec<String> {
        lock(&self.mails).clone()
    }

    /// Returns the number of emails accepted so far.
    pub fn count(&self) -> usize {
        lock(&self.mails).len()
    }
}

impl Drop for MailSink {
    fn drop(&mut self) {
        // This makes `accept` fail.
        self.listener.shutdown(Shutdown::Both).ok();
    }
}

fn lock(mails: &Mutex<Vec<String>>) -> MutexGuard<'_, Vec<String>> {
    mails.lock().expect("no thread panics with the lock held")
}

/// Serves one connection until either side closes it.
fn serve(mut stream: &TcpStream, mails: &Mutex<Vec<String>>) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    let mut reply = "220 mail.test\r\n";
    loop {
        stream.write_all(reply.as_bytes())?;
        let mut line = String::new();
        if reader.read_line(&mut line)? == 0 {
            return Ok(());
        }
        reply = match line.get(..4).unwrap_or_default() {
            "DATA" => {
                stream.write_all(b"354 go on\r\n")?;
                let mut content = String::new();
                while !content.ends_with("\r\n.\r\n") {
                    if reader.read_line(&mut content)? == 0 {
                        return Ok(());
                    }
                }
                lock(mails).push(content);
                "250 queued\r\n"
            }
            "QUIT" => return stream.write_all(b"221 bye\r\n"),
            _ => "250 ok\r\n",
        };
    }
}

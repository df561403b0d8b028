//! Webhook receivers on real sockets, which record requests and respond as configured.

use std::{
    io::{self, BufRead, BufReader, Read, Write},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, MutexGuard},
    thread,
    time::{Duration, Instant},
};

use rustls::{
    ServerConfig, ServerConnection, StreamOwned,
    crypto::aws_lc_rs,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
};
use socket2::{Domain, Socket, Type};

use crate::scenario::Behaviour;

/// How often a sink polls for connections, which is also the maximum delay before
/// [`Behaviour::Refuses`] takes effect.
const POLL: Duration = Duration::from_millis(3);
/// The body size limit, which is larger than any notification of a scenario.
const BODY_MAX: usize = 64 << 20;

/// The CA of the certificate of [`Sink::open_slack`], which is for `localhost`, in PEM.
pub const CA: &str = include_str!("../testdata/tls/ca.pem");

/// A received request.
#[derive(Clone, Debug)]
pub struct Received {
    /// When its body was complete.
    pub at: Instant,
    /// Method and path.
    pub line: String,
    /// The body.
    pub body: Vec<u8>,
    /// The response status, or 0 if there was no response.
    pub status: u16,
}

/// A webhook receiver on its own port. Dropping it closes all connections.
#[derive(Debug)]
pub struct Sink {
    address: SocketAddr,
    /// Reserves the port while the sink is not listening. Otherwise another sink could bind it and
    /// receive this one's requests.
    _port: Socket,
    shared: Arc<Mutex<Shared>>,
}

#[derive(Debug)]
struct Shared {
    tls: Option<Arc<ServerConfig>>,
    response_body: &'static str,
    behaviour: Behaviour,
    received: Vec<Received>,
    connections: Vec<TcpStream>,
    closing: bool,
}

impl Sink {
    /// Opens a sink that responds with 200.
    ///
    /// # Errors
    /// If no port is free.
    pub fn open() -> io::Result<Self> {
        Self::open_with(None, "")
    }

    /// Opens a sink that responds like an incoming webhook of Slack: over TLS, and with `ok`.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn open_slack() -> io::Result<Self> {
        Self::open_with(Some(Arc::new(tls_config())), "ok")
    }

    fn open_with(tls: Option<Arc<ServerConfig>>, response_body: &'static str) -> io::Result<Self> {
        let port = Socket::new(Domain::IPV4, Type::STREAM, None)?;
        // The listener shares the port and sets the same option.
        port.set_reuse_address(true)?;
        port.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())?;
        let address = port.local_addr()?.as_socket().expect("it was bound to one");
        let listener = TcpListener::bind(address)?;
        let shared = Arc::new(Mutex::new(Shared {
            tls,
            response_body,
            behaviour: Behaviour::Responds(200),
            received: Vec::new(),
            connections: Vec::new(),
            closing: false,
        }));
        let state = shared.clone();
        thread::spawn(move || accept(address, listener, &state));
        Ok(Self { address, _port: port, shared })
    }

    /// Returns the webhook URL.
    pub fn url(&self) -> String {
        let scheme = if lock(&self.shared).tls.is_some() { "https" } else { "http" };
        format!("{scheme}://{}/hook", self.address)
    }

    /// Changes how the sink responds from now on.
    pub fn behave(&self, behaviour: Behaviour) {
        let mut shared = lock(&self.shared);
        if behaviour == Behaviour::Refuses {
            shared.close_connections();
        }
        shared.behaviour = behaviour;
    }

    /// Returns the requests received so far.
    pub fn received(&self) -> Vec<Received> {
        lock(&self.shared).received.clone()
    }

    /// Returns the arrival time of the last request.
    pub fn last_at(&self) -> Option<Instant> {
        lock(&self.shared).received.last().map(|received| received.at)
    }

    /// Returns the number of requests received so far.
    pub fn count(&self) -> usize {
        lock(&self.shared).received.len()
    }
}

impl Drop for Sink {
    fn drop(&mut self) {
        let mut shared = lock(&self.shared);
        shared.closing = true;
        shared.close_connections();
    }
}

impl Shared {
    fn close_connections(&mut self) {
        for connection in self.connections.drain(..) {
            // The connection may already be closed.
            let _ = connection.shutdown(Shutdown::Both);
        }
    }
}

fn tls_config() -> ServerConfig {
    let cert = CertificateDer::from_pem_slice(include_bytes!("../testdata/tls/server.pem"));
    let key = PrivateKeyDer::from_pem_slice(include_bytes!("../testdata/tls/server.key"));
    ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()
        .expect("the provider supports them")
        .with_no_client_auth()
        .with_single_cert(vec![cert.expect("it is PEM")], key.expect("it is PEM"))
        .expect("the key belongs to the certificate")
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().expect("no thread panics with the lock held")
}

fn accept(address: SocketAddr, listener: TcpListener, shared: &Arc<Mutex<Shared>>) {
    let mut listener = Some(listener);
    loop {
        {
            let state = lock(shared);
            if state.closing {
                return;
            }
            if state.behaviour == Behaviour::Refuses {
                listener = None;
            } else if listener.is_none() {
                listener = TcpListener::bind(address).ok();
            }
        }
        while let Some(stream) = listener.as_ref().and_then(take) {
            let mut state = lock(shared);
            state.connections.extend(stream.try_clone());
            let shared = shared.clone();
            let tls = state.tls.clone().map(ServerConnection::new);
            thread::spawn(move || match tls {
                Some(tls) => serve(StreamOwned::new(tls.expect("valid settings"), stream), &shared),
                None => serve(stream, &shared),
            });
        }
        thread::sleep(POLL);
    }
}

fn take(listener: &TcpListener) -> Option<TcpStream> {
    listener.set_nonblocking(true).ok()?;
    let (stream, _) = listener.accept().ok()?;
    stream.set_nonblocking(false).ok()?;
    stream.set_nodelay(true).ok()?;
    Some(stream)
}

/// Serves the requests of one connection until either side closes it.
fn serve(stream: impl Read + Write, shared: &Mutex<Shared>) {
    let response_body = lock(shared).response_body;
    let mut reader = BufReader::new(stream);
    while let Ok(Some((line, body))) = read_request(&mut reader) {
        let behaviour = lock(shared).behaviour.clone();
        let status = match behaviour {
            Behaviour::Responds(status) | Behaviour::RetryAfter(status, _) => status,
            Behaviour::RespondsAfter(_) => 200,
            Behaviour::Hangs | Behaviour::Refuses => 0,
        };
        lock(shared).received.push(Received { at: Instant::now(), line, body, status });
        let header = match behaviour {
            Behaviour::RespondsAfter(wait) => {
                thread::sleep(wait);
                String::new()
            }
            Behaviour::RetryAfter(_, seconds) => format!("Retry-After: {seconds}\r\n"),
            Behaviour::Responds(_) => String::new(),
            // Keep reading, to notice when the client disconnects.
            Behaviour::Hangs | Behaviour::Refuses => continue,
        };
        let length = response_body.len();
        let text = format!(
            "HTTP/1.1 {status} Told\r\n{header}Content-Length: {length}\r\n\r\n{response_body}"
        );
        if reader.get_mut().write_all(text.as_bytes()).is_err() {
            return;
        }
    }
}

fn read_request(reader: &mut impl BufRead) -> io::Result<Option<(String, Vec<u8>)>> {
    let mut first = String::new();
    if reader.read_line(&mut first)? == 0 {
        return Ok(None);
    }
    let mut length = 0;
    let mut chunked = false;
    loop {
        let mut line = String::new();
        if reader.read_line(&mut line)? == 0 || line.trim().is_empty() {
            break;
        }
        let line = line.to_ascii_lowercase();
        if let Some(value) = line.strip_prefix("content-length:") {
            length = value.trim().parse().unwrap_or(0).min(BODY_MAX);
        }
        chunked |= line.starts_with("transfer-encoding:") && line.contains("chunked");
    }
    let body = if chunked { read_chunks(reader)? } else { read_exactly(reader, length)? };
    let line = first.trim().trim_end_matches(" HTTP/1.1").to_owned();
    Ok(Some((line, body)))
}

fn read_exactly(reader: &mut impl BufRead, length: usize) -> io::Result<Vec<u8>> {
    let mut body = vec![0; length];
    reader.read_exact(&mut body)?;
    Ok(body)
}

fn read_chunks(reader: &mut impl BufRead) -> io::Result<Vec<u8>> {
    let mut body = Vec::new();
    loop {
        let mut line = String::new();
        reader.read_line(&mut line)?;
        let size = usize::from_str_radix(line.trim(), 16).unwrap_or(0).min(BODY_MAX);
        body.extend(read_exactly(reader, size)?);
        reader.read_line(&mut line)?;
        if size == 0 {
            return Ok(body);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusing_sink_keeps_its_port() {
        let sink = Sink::open().expect("a port");
        let wait_until = |listens: bool| {
            let end = Instant::now() + Duration::from_secs(10);
            while TcpStream::connect(sink.address).is_ok() != listens {
                assert!(Instant::now() < end, "it should listen: {listens}");
                thread::sleep(POLL);
            }
        };
        wait_until(true);
        sink.behave(Behaviour::Refuses);
        wait_until(false);
        let other = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
        let taken = other.bind(&sink.address.into()).expect_err("the port is taken");
        assert_eq!(taken.kind(), io::ErrorKind::AddrInUse);
        sink.behave(Behaviour::Responds(200));
        wait_until(true);
    }
}

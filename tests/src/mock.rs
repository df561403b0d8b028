//! Mock receivers, token servers and proxies that record their requests.

use std::{
    fs,
    io::{self, BufRead as _, BufReader, Read, Write},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    path::PathBuf,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    thread,
    time::Duration,
};

use rustls::{
    RootCertStore, ServerConfig, ServerConnection, StreamOwned,
    crypto::aws_lc_rs,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    server::WebPkiClientVerifier,
};

/// A recorded request.
#[derive(Clone, Debug)]
pub struct Received {
    /// The index of the connection that carried it.
    pub connection: usize,
    /// Method and target.
    pub line: String,
    /// The raw header lines.
    pub headers: Vec<String>,
    /// The body, as text.
    pub body: String,
}

impl Received {
    /// Returns the value of a header.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.all(name).first().copied()
    }

    /// Returns all values of a header.
    pub fn all(&self, name: &str) -> Vec<&str> {
        let pairs = self.headers.iter().filter_map(|line| line.split_once(": "));
        pairs.filter(|(it, _)| it.eq_ignore_ascii_case(name)).map(|(_, value)| value).collect()
    }
}

/// A request handler, which returns the raw response.
type Handler = dyn Fn(&Received) -> String + Send + Sync;

/// The result of a handler that closes the connection without a response.
pub const DISCONNECT: &str = "disconnect";

/// A server on a port of its own. It lives as long as the test.
#[derive(Debug)]
pub struct Server {
    /// The port that it listens on.
    pub port: u16,
    host: Ipv4Addr,
    connections: Arc<AtomicUsize>,
    received: Arc<Mutex<Vec<Received>>>,
}

/// The TLS mode of a server.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Tls {
    /// Plain HTTP.
    None,
    /// Only the server presents a certificate.
    Server,
    /// Clients must present a certificate.
    Mutual,
}

/// Returns the path of a certificate or key.
pub fn pem(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("testdata/tls").join(name)
}

trait Both: Read + Write + Send {}
impl<T: Read + Write + Send> Both for T {}

/// Formats a response that closes its connection. Each line of `headers` ends with CRLF.
pub fn response(status: &str, headers: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "HTTP/1.1 {status}\r\nContent-Length: {length}\r\nConnection: close\r\n{headers}\r\n{body}"
    )
}

impl Server {
    /// Starts a server on 127.0.0.1. A request is recorded when its handler has returned.
    pub fn start(tls: Tls, handler: impl Fn(&Received) -> String + Send + Sync + 'static) -> Self {
        Self::start_on(Ipv4Addr::LOCALHOST, tls, handler)
    }

    /// Like [`Self::start`], on another loopback address.
    pub fn start_on(
        host: Ipv4Addr,
        tls: Tls,
        handler: impl Fn(&Received) -> String + Send + Sync + 'static,
    ) -> Self {
        let settings = settings(tls);
        Self::listen(host, move |stream, connection, received| {
            stream.set_read_timeout(Some(Duration::from_secs(20)))?;
            let Some(settings) = settings.clone() else {
                return serve(stream, None, connection, received, &handler);
            };
            let plain = stream.try_clone()?;
            let session = ServerConnection::new(settings).map_err(io::Error::other)?;
            serve(StreamOwned::new(session, stream), Some(plain), connection, received, &handler)
        })
    }

    /// Serves each connection on its own thread, which an error ends.
    fn listen(
        host: Ipv4Addr,
        serve: impl Fn(TcpStream, usize, &Mutex<Vec<Received>>) -> io::Result<()>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        let listener = TcpListener::bind((host, 0)).expect("a port");
        let port = listener.local_addr().expect("bound").port();
        let server = Self { port, host, connections: Arc::default(), received: Arc::default() };
        let (connections, received) = (server.connections.clone(), server.received.clone());
        let serve = Arc::new(serve);
        thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let connection = connections.fetch_add(1, Relaxed);
                let (serve, received) = (serve.clone(), received.clone());
                thread::spawn(move || serve(stream, connection, &received));
            }
        });
        server
    }

    /// Returns the listen address.
    pub fn address(&self) -> SocketAddr {
        (self.host, self.port).into()
    }

    /// Returns the number of connections so far, including those without a valid request.
    pub fn connections(&self) -> usize {
        self.connections.load(Relaxed)
    }

    /// Returns the requests received so far.
    pub fn received(&self) -> Vec<Received> {
        self.received.lock().expect("no panic with the lock held").clone()
    }

    /// Returns the requests whose target ends with `end`.
    pub fn at(&self, end: &str) -> Vec<Received> {
        self.received().into_iter().filter(|received| received.line.ends_with(end)).collect()
    }
}

/// Returns the TLS settings of a server, whose certificate is for `localhost`.
///
/// # Panics
/// If the test certificates are unusable.
pub fn settings(tls: Tls) -> Option<Arc<ServerConfig>> {
    if tls == Tls::None {
        return None;
    }
    let read = |name| fs::read(pem(name)).expect("a file of the tests");
    let chain = |name| CertificateDer::from_pem_slice(&read(name)).expect("a certificate");
    let provider = Arc::new(aws_lc_rs::default_provider());
    let builder = ServerConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .expect("versions");
    let builder = if tls == Tls::Mutual {
        let mut roots = RootCertStore::empty();
        roots.add(chain("ca.pem")).expect("a root");
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider);
        builder.with_client_cert_verifier(verifier.build().expect("a verifier"))
    } else {
        builder.with_no_client_auth()
    };
    let key = PrivateKeyDer::from_pem_slice(&read("server.key")).expect("a key");
    Some(Arc::new(builder.with_single_cert(vec![chain("server.pem")], key).expect("settings")))
}

fn serve(
    stream: impl Both,
    plain: Option<TcpStream>,
    connection: usize,
    shared: &Mutex<Vec<Received>>,
    handler: &Handler,
) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    loop {
        let mut first = String::new();
        if reader.read_line(&mut first)? == 0 {
            return Ok(());
        }
        let mut headers = Vec::new();
        loop {
            let mut line = String::new();
            reader.read_line(&mut line)?;
            if line.trim().is_empty() {
                break;
            }
            headers.push(line.trim_end().to_owned());
        }
        let line = first.trim_end().trim_end_matches(" HTTP/1.1").to_owned();
        let mut received = Received { connection, line, headers, body: String::new() };
        let length = received.header("content-length").and_then(|it| it.parse().ok()).unwrap_or(0);
        let mut body = vec![0; length];
        reader.read_exact(&mut body)?;
        received.body = String::from_utf8_lossy(&body).into_owned();
        let text = handler(&received);
        shared.lock().expect("no panic with the lock held").push(received);
        if text == DISCONNECT {
            return Ok(());
        }
        reader.get_mut().write_all(text.as_bytes())?;
        reader.get_mut().flush()?;
        if text.contains("Connection: close") {
            if let Some(plain) = plain {
                plain.shutdown(Shutdown::Both)?;
            }
            return Ok(());
        }
    }
}

/// Starts a proxy that opens `CONNECT` and SOCKS5 tunnels, and rejects other methods.
pub fn tunnels() -> Server {
    Server::listen(Ipv4Addr::LOCALHOST, tunnel)
}

fn tunnel(
    mut client: TcpStream,
    connection: usize,
    shared: &Mutex<Vec<Received>>,
) -> io::Result<()> {
    let mut first = [0; 1];
    client.peek(&mut first)?;
    let mut headers = Vec::new();
    let line = if first == [5] {
        let mut hello = [0; 2];
        client.read_exact(&mut hello)?;
        client.read_exact(&mut vec![0; hello[1].into()])?;
        client.write_all(&[5, 0])?;
        let mut request_head = [0; 5];
        client.read_exact(&mut request_head)?;
        let mut rest = vec![0; usize::from(request_head[4]) + 2];
        client.read_exact(&mut rest)?;
        let (host, port) = rest.split_at(rest.len() - 2);
        client.write_all(&[5, 0, 0, 1, 0, 0, 0, 0, 0, 0])?;
        let port = u16::from_be_bytes([port[0], port[1]]);
        format!("SOCKS {}:{port}", String::from_utf8_lossy(host))
    } else {
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            let mut byte = [0];
            client.read_exact(&mut byte)?;
            head.extend(byte);
        }
        let head = String::from_utf8_lossy(&head).into_owned();
        let mut lines = head.trim_end().lines();
        let line = lines.next().unwrap_or_default().trim_end_matches(" HTTP/1.1").to_owned();
        headers.extend(lines.map(str::to_owned));
        let status = if line.starts_with("CONNECT ") { "200 OK" } else { "405 No" };
        client.write_all(format!("HTTP/1.1 {status}\r\n\r\n").as_bytes())?;
        line
    };
    let target = line.split(' ').nth(1).unwrap_or_default().to_owned();
    let body = String::new();
    let received = Received { connection, line, headers, body };
    shared.lock().expect("no panic with the lock held").push(received);
    let mut server = TcpStream::connect(target)?;
    let mut from = client.try_clone()?;
    let mut to = server.try_clone()?;
    thread::spawn(move || io::copy(&mut from, &mut to).ok());
    io::copy(&mut server, &mut client)?;
    client.shutdown(Shutdown::Both)
}

//! Mock receivers, token servers and proxies that record their requests.

use std::{
    fs,
    io::{self, BufRead as _, BufReader, Read, Write},
    net::{Shutdown, TcpListener, TcpStream},
    path::PathBuf,
    sync::{Arc, Mutex},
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
pub(crate) struct Received {
    /// The index of the connection that carried it.
    pub(crate) connection: usize,
    /// Method and target.
    pub(crate) line: String,
    /// The raw header lines.
    pub(crate) headers: Vec<String>,
    pub(crate) body: String,
}

impl Received {
    /// Returns the value of a header.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.all(name).first().copied()
    }

    /// Returns all values of a header.
    pub(crate) fn all(&self, name: &str) -> Vec<&str> {
        let pairs = self.headers.iter().filter_map(|line| line.split_once(": "));
        pairs.filter(|(it, _)| it.eq_ignore_ascii_case(name)).map(|(_, value)| value).collect()
    }
}

/// A request handler, which returns the raw response.
type Handler = dyn Fn(&Received) -> String + Send + Sync;

/// The result of a handler that closes the connection without a response.
pub(crate) const DISCONNECT: &str = "disconnect";

/// A server on a port of its own. It lives as long as the test.
pub(crate) struct Server {
    pub(crate) port: u16,
    received: Arc<Mutex<Vec<Received>>>,
}

/// The TLS mode of a server.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Tls {
    None,
    Server,
    /// Clients must present a certificate.
    Mutual,
}

/// Returns the path of a certificate or key.
pub(crate) fn pem(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("testdata/tls").join(name)
}

trait Both: Read + Write + Send {}
impl<T: Read + Write + Send> Both for T {}

impl Server {
    pub(crate) fn start(
        tls: Tls,
        handler: impl Fn(&Received) -> String + Send + Sync + 'static,
    ) -> Self {
        let handler = Arc::new(handler);
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let port = listener.local_addr().expect("bound").port();
        let received: Arc<Mutex<Vec<Received>>> = Arc::default();
        let settings = settings(tls);
        let shared = received.clone();
        thread::spawn(move || {
            for (connection, stream) in listener.incoming().map_while(Result::ok).enumerate() {
                let shared = shared.clone();
                let (settings, handler) = (settings.clone(), handler.clone());
                stream.set_read_timeout(Some(Duration::from_secs(20))).expect("a timeout");
                // A client that disconnects only ends its own connection.
                thread::spawn(move || match settings {
                    None => serve(stream, None, connection, &shared, &*handler).ok(),
                    Some(settings) => {
                        let plain = stream.try_clone().ok()?;
                        let session = ServerConnection::new(settings).ok()?;
                        let both = StreamOwned::new(session, stream);
                        serve(both, Some(plain), connection, &shared, &*handler).ok()
                    }
                });
            }
        });
        Self { port, received }
    }

    /// Returns the requests received so far.
    pub(crate) fn received(&self) -> Vec<Received> {
        self.received.lock().expect("no panic with the lock held").clone()
    }

    /// Returns the requests whose target ends with `end`.
    pub(crate) fn at(&self, end: &str) -> Vec<Received> {
        self.received().into_iter().filter(|received| received.line.ends_with(end)).collect()
    }
}

fn settings(tls: Tls) -> Option<Arc<ServerConfig>> {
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
pub(crate) fn tunnels() -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let port = listener.local_addr().expect("bound").port();
    let received: Arc<Mutex<Vec<Received>>> = Arc::default();
    let shared = received.clone();
    thread::spawn(move || {
        for (connection, stream) in listener.incoming().map_while(Result::ok).enumerate() {
            let shared = shared.clone();
            thread::spawn(move || tunnel(stream, connection, &shared).ok());
        }
    });
    Server { port, received }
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

//! Blocking clients: HTTP requests over ureq, and stream protocols over dedicated connections.
//!
//! This module creates ureq's connections: direct or through a proxy, with or without TLS. ureq's
//! own connectors do not support proxy headers, a server name override or TLS version bounds.

use std::{
    fmt,
    io::{self, Read as _, Write as _},
    sync::Arc,
    time::{Duration, Instant},
};

use campana_client::{
    SendError, SendErrorKind,
    connection_plan::{ConnectionPlan, Tunnel, TunnelStep},
    egress::Egress,
    http::TlsConfig,
    proxy::Proxy,
};
use rustls::{ClientConfig, ClientConnection, StreamOwned};
use ureq::{
    Agent, Error, Timeout,
    config::Config,
    http::Uri,
    unversioned::{
        resolver::{ResolvedSocketAddrs, Resolver},
        transport::{
            Buffers, ConnectionDetails, Connector, LazyBuffers, NextTimeout, Transport,
            TransportAdapter,
        },
    },
};

mod dialer;
mod exchange;
mod leases;
mod normalized;
mod socket;
mod stream_protocol;

pub use self::{exchange::Client, stream_protocol::Mailer};
use self::{leases::Leases, normalized::Normalized, socket::Socket};
use crate::{
    dial::{CONNECT_WAIT, TUNNEL_READ_BYTES},
    send_error::{connection, deadline_exceeded, handshake, invalid, io_message},
    trust,
};

/// The connection settings that two requests must share, besides their host, to reuse a connection.
#[derive(Clone, Default)]
pub struct ConnectionSettings {
    /// The proxy, if any.
    pub proxy: Option<Arc<Proxy>>,
    /// The TLS settings, if TLS is used; by default the system's roots are trusted.
    pub tls: Option<Arc<ClientConfig>>,
    /// The name to expect in certificates instead of the host.
    pub server_name: Option<Arc<str>>,
}

impl PartialEq for ConnectionSettings {
    fn eq(&self, other: &Self) -> bool {
        let same_tls = match (&self.tls, &other.tls) {
            (None, None) => true,
            (Some(a), Some(b)) => Arc::ptr_eq(a, b),
            _ => false,
        };
        same_tls && self.server_name == other.server_name && self.proxy == other.proxy
    }
}

impl ConnectionSettings {
    /// Returns the route to a URL: direct or through the proxy.
    pub fn plan(&self, uri: &Uri) -> Result<ConnectionPlan, Error> {
        ConnectionPlan::new(&uri.to_string(), self.proxy.clone()).map_err(error)
    }
}

/// Returns an agent that uses these connection settings and has no egress restrictions.
pub fn agent(config: Config, settings: ConnectionSettings) -> Agent {
    Connections { settings, egress: Arc::default(), leases: Arc::default() }.into_agent(config)
}

/// Creates connections with one set of settings.
struct Connections {
    settings: ConnectionSettings,
    egress: Arc<Egress>,
    leases: Arc<Leases>,
}

impl Connections {
    fn into_agent(self, config: Config) -> Agent {
        Agent::with_parts(config, self, NoResolver)
    }
}

impl fmt::Debug for Connections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Connections")
    }
}

fn error(e: SendError) -> Error {
    Error::Other(Box::new(e))
}

impl Connector for Connections {
    type Out = Box<dyn Transport>;

    fn connect(
        &self,
        details: &ConnectionDetails<'_>,
        _chained: Option<()>,
    ) -> Result<Option<Self::Out>, Error> {
        let plan = self.settings.plan(details.uri)?;
        let to_proxy = |e: Error| match plan.proxy {
            None => e,
            Some(_) => error(plan.broken(&to_send_error(e).message)),
        };
        let deadline =
            socket::to_duration(details.timeout).and_then(|span| Instant::now().checked_add(span));
        let (host, port) = plan.dial();
        let stream =
            dialer::connect(host, port, deadline, &self.egress).map_err(|e| match e.kind {
                SendErrorKind::Connection => error(plan.broken(&e.message)),
                _ => error(e),
            })?;
        let mut stream =
            Socket::new(stream, self.leases.grant(plan.peer()), details.config).boxed();
        if let Some(host) = plan.proxy_tls() {
            stream = self.encrypt(stream, host, details, deadline).map_err(to_proxy)?;
        }
        if let Some(tunnel) = plan.tunnel() {
            stream = open_tunnel(stream, tunnel, &plan, details, deadline)?;
        }
        if plan.https {
            stream = self.encrypt(stream, &plan.host, details, deadline)?;
        }
        if plan.is_relayed() {
            let prefix = format!("http://{}", plan.authority);
            stream = Relayed { stream, prefix, is_next: true }.boxed();
        }
        Ok(Some(Normalized::new(stream).boxed()))
    }
}

impl Connections {
    fn encrypt(
        &self,
        stream: Box<dyn Transport>,
        host: &str,
        details: &ConnectionDetails<'_>,
        deadline: Option<Instant>,
    ) -> Result<Box<dyn Transport>, Error> {
        let other = |text: &str| Error::Other(text.into());
        let settings = match &self.settings.tls {
            Some(settings) => settings.clone(),
            None => trust::client(&TlsConfig::default(), &[], &|_| {}).map_err(|e| other(&e))?,
        };
        let name = self.settings.server_name.as_deref().unwrap_or(host);
        let name = trust::server_name(name);
        let mut conn = ClientConnection::new(settings, name)?;
        let mut sock = TransportAdapter::new(stream, details.current_time.clone());
        sock.set_timeout(step_timeout(details.timeout, deadline));
        conn.complete_io(&mut sock).map_err(|e| match e.downcast::<Error>() {
            Ok(Error::Io(e)) | Err(e) => error(connection(format!("tls: {}", handshake(&e)))),
            Ok(Error::Timeout(Timeout::Connect)) => other("tls: handshake timeout"),
            Ok(e) => e,
        })?;
        let config = details.config;
        let buffers = LazyBuffers::new(config.input_buffer_size(), config.output_buffer_size());
        Ok(Encrypted { buffers, stream: StreamOwned { conn, sock } }.boxed())
    }
}

/// Returns the timeout of one handshake: [`CONNECT_WAIT`], or less if the request is due earlier.
fn step_timeout(request: NextTimeout, deadline: Option<Instant>) -> NextTimeout {
    match deadline.map(|deadline| deadline.saturating_duration_since(Instant::now())) {
        Some(rest) if rest < CONNECT_WAIT => NextTimeout { after: rest.into(), ..request },
        _ => NextTimeout { after: CONNECT_WAIT.into(), reason: Timeout::Connect, ..request },
    }
}

/// Establishes a tunnel through the proxy to the target. A proxy may need long to reach the target,
/// so only the request's deadline limits this.
fn open_tunnel(
    stream: Box<dyn Transport>,
    mut tunnel: Tunnel,
    plan: &ConnectionPlan,
    details: &ConnectionDetails<'_>,
    deadline: Option<Instant>,
) -> Result<Box<dyn Transport>, Error> {
    let broken = |e: io::Error| error(plan.broken(&to_send_error(Error::Io(e)).message));
    let mut stream = TransportAdapter::new(stream, details.current_time.clone());
    let mut buffer = [0; TUNNEL_READ_BYTES];
    let mut received = 0;
    loop {
        stream.set_timeout(match deadline.map(|at| at.saturating_duration_since(Instant::now())) {
            Some(Duration::ZERO) => return Err(error(plan.broken(&deadline_exceeded().message))),
            Some(rest) => NextTimeout { after: rest.into(), ..details.timeout },
            None => details.timeout,
        });
        match tunnel.step(&buffer[..received]).map_err(error)? {
            TunnelStep::Open => return Ok(stream.into_inner()),
            TunnelStep::Write(bytes) => {
                stream.write_all(&bytes).map_err(broken)?;
                received = 0;
            }
            TunnelStep::Read => {
                received = stream.read(&mut buffer).map_err(broken)?;
                if received == 0 {
                    return Err(error(plan.broken("EOF")));
                }
            }
        }
    }
}

/// A connection to a forwarding proxy, whose request lines need absolute URLs, which ureq does not
/// write.
struct Relayed {
    stream: Box<dyn Transport>,
    /// The scheme and authority to insert before the path.
    prefix: String,
    /// Whether the next output begins a request.
    is_next: bool,
}

impl fmt::Debug for Relayed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Relayed")
    }
}

impl Transport for Relayed {
    fn buffers(&mut self) -> &mut dyn Buffers {
        self.stream.buffers()
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        if !self.is_next || amount == 0 {
            return self.stream.transmit_output(amount, timeout);
        }
        self.is_next = false;
        let mut bytes = self.buffers().output()[..amount].to_vec();
        if let Some(at) = bytes.iter().position(|byte| *byte == b' ') {
            bytes.splice(at + 1..=at, self.prefix.bytes());
        }
        let room = self.buffers().output().len();
        for chunk in bytes.chunks(room) {
            self.buffers().output()[..chunk.len()].copy_from_slice(chunk);
            self.stream.transmit_output(chunk.len(), timeout)?;
        }
        Ok(())
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.is_next = true;
        self.stream.await_input(timeout)
    }

    fn is_open(&mut self) -> bool {
        self.stream.is_open()
    }

    fn is_tls(&self) -> bool {
        self.stream.is_tls()
    }
}

/// A TLS connection.
pub struct Encrypted {
    buffers: LazyBuffers,
    stream: StreamOwned<ClientConnection, TransportAdapter>,
}

impl fmt::Debug for Encrypted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Encrypted")
    }
}

impl Transport for Encrypted {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.stream.get_mut().set_timeout(timeout);
        Ok(self.stream.write_all(&self.buffers.output()[..amount])?)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.stream.get_mut().set_timeout(timeout);
        let amount = self.stream.read(self.buffers.input_append_buf())?;
        self.buffers.input_appended(amount);
        Ok(amount > 0)
    }

    fn is_open(&mut self) -> bool {
        // Bytes that were read from the socket and not used would precede the next response.
        let state = self.stream.conn.process_new_packets();
        let has_plaintext = !state.is_ok_and(|state| state.plaintext_bytes_to_read() == 0);
        let socket = self.stream.get_mut().get_mut();
        !has_plaintext && socket.buffers().input().is_empty() && socket.is_open()
    }

    fn is_tls(&self) -> bool {
        true
    }
}

/// Leaves name resolution to the dialer. ureq would resolve for every request, even one that reuses
/// a connection.
#[derive(Debug)]
struct NoResolver;

impl Resolver for NoResolver {
    fn resolve(&self, _: &Uri, _: &Config, _: NextTimeout) -> Result<ResolvedSocketAddrs, Error> {
        Ok(self.empty())
    }
}

/// Converts a ureq error to a `SendError` whose message does not contain the URL.
pub fn to_send_error(e: Error) -> SendError {
    match e {
        Error::Timeout(Timeout::Connect) => connection("i/o timeout"),
        Error::Timeout(_) => deadline_exceeded(),
        Error::Io(e) => match e.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) {
            Some(Error::Timeout(Timeout::Connect)) => connection("i/o timeout"),
            Some(Error::Timeout(_)) => deadline_exceeded(),
            _ if e.get_ref().is_some_and(|inner| inner.is::<rustls::Error>()) => {
                connection(format!("tls: {e}"))
            }
            _ if e.kind() == io::ErrorKind::TimedOut => connection("i/o timeout"),
            _ => connection(io_message(&e)),
        },
        Error::Http(_) | Error::BadUri(_) => invalid("invalid URL"),
        Error::Other(e) => match e.downcast::<SendError>() {
            Ok(known) => *known,
            Err(e) => connection(e.to_string()),
        },
        Error::Rustls(e) => connection(format!("tls: {e}")),
        Error::Protocol(e) => connection(format!("malformed HTTP response: {e}")),
        e => connection(e.to_string()),
    }
}

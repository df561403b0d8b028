//! The proxy handshake that opens a tunnel to the target: HTTP `CONNECT` or SOCKS 5.

use alloc::{format, string::String, sync::Arc, vec, vec::Vec};
use core::net::IpAddr;

use campana_base::url::join_host_port;

use crate::{
    SendError, SendErrorKind,
    http1::head::HeadReader,
    proxy::{Proxy, ProxyKind},
};

/// A sans-IO state machine for a proxy handshake.
#[derive(Clone, Debug)]
pub struct Tunnel {
    proxy: Arc<Proxy>,
    host: String,
    port: u16,
    state: State,
    /// The SOCKS reply so far.
    received: Vec<u8>,
    /// The response to `CONNECT` so far.
    response: HeadReader,
}

/// The next operation of a proxy handshake.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TunnelStep {
    /// Write these bytes, then call [`Tunnel::step`] with an empty slice.
    Write(Vec<u8>),
    /// Read, then call [`Tunnel::step`] with the received bytes.
    Read,
    /// The tunnel to the target is open.
    Open,
}

#[derive(Clone, Copy, Debug)]
enum State {
    Begin,
    Connecting,
    Greeting,
    Authenticating,
    Requesting,
}

impl Tunnel {
    pub(super) fn new(proxy: Arc<Proxy>, host: &str, port: u16) -> Self {
        Self {
            proxy,
            host: host.into(),
            port,
            state: State::Begin,
            received: Vec::new(),
            response: HeadReader::default(),
        }
    }

    /// Advances the handshake with the bytes received since the last call.
    ///
    /// # Errors
    /// The proxy refuses the connection, or uses a different protocol.
    pub fn step(&mut self, received: &[u8]) -> Result<TunnelStep, SendError> {
        match self.state {
            State::Begin if self.proxy.kind == ProxyKind::Socks5 => {
                let methods: &[u8] = if self.proxy.user.is_some() { &[0, 2] } else { &[0] };
                let mut hello = vec![5, methods.len() as u8];
                hello.extend_from_slice(methods);
                Ok(self.send(State::Greeting, hello))
            }
            State::Begin => {
                let request = self.connect_request();
                Ok(self.send(State::Connecting, request))
            }
            State::Connecting => self.connected(received),
            State::Greeting | State::Authenticating | State::Requesting => {
                self.received.extend_from_slice(received);
                self.socks()
            }
        }
    }

    fn send(&mut self, next: State, bytes: Vec<u8>) -> TunnelStep {
        self.state = next;
        self.received.clear();
        TunnelStep::Write(bytes)
    }

    fn connect_request(&self) -> Vec<u8> {
        let target = join_host_port(&self.host, self.port);
        let mut head = format!(
            "CONNECT {target} HTTP/1.1\r\nHost: {target}\r\nUser-Agent: Go-http-client/1.1\r\n"
        );
        let authorization = self.proxy.authorization();
        let is_own = |name: &str| name.eq_ignore_ascii_case("Proxy-Authorization");
        for (name, value) in &self.proxy.connect_header {
            if authorization.is_none() || !is_own(name) {
                head += &format!("{name}: {}\r\n", value.expose());
            }
        }
        if let Some(value) = authorization {
            head += &format!("Proxy-Authorization: {}\r\n", value.expose());
        }
        head += "\r\n";
        head.into_bytes()
    }

    /// Reads the response to `CONNECT`. The target sends nothing before the client does, so any
    /// bytes after the head are the proxy's own, and are dropped.
    fn connected(&mut self, mut received: &[u8]) -> Result<TunnelStep, SendError> {
        match self.response.read(&mut received) {
            Ok(None) => Ok(TunnelStep::Read),
            Ok(Some(head)) if (200..300).contains(&head.status) => Ok(TunnelStep::Open),
            Ok(Some(head)) if head.reason.is_empty() => Err(refused("unknown status code")),
            Ok(Some(head)) => Err(refused(&head.reason)),
            Err(why) => Err(refused(&format!("proxyconnect tcp: {why}"))),
        }
    }

    fn socks(&mut self) -> Result<TunnelStep, SendError> {
        const BAD_VERSION: &str = "socks connect tcp: unexpected protocol version";
        let received = &*self.received;
        match (self.state, received) {
            (State::Greeting, [5, 0, ..]) | (State::Authenticating, [_, 0, ..]) => {
                let request = self.socks_request()?;
                Ok(self.send(State::Requesting, request))
            }
            (State::Greeting, [5, 2, ..]) if let Some((user, password)) = &self.proxy.user => {
                let user = user.expose().as_bytes();
                let password = password.expose().as_bytes();
                let (Ok(user_len), Ok(password_len)) =
                    (u8::try_from(user.len()), u8::try_from(password.len()))
                else {
                    return Err(refused("socks connect tcp: invalid username/password"));
                };
                let credentials = [&[1, user_len], user, &[password_len], password].concat();
                Ok(self.send(State::Authenticating, credentials))
            }
            (State::Greeting, [5, _, ..]) => {
                Err(refused("socks connect tcp: no acceptable authentication methods"))
            }
            (State::Authenticating, [_, _, ..]) => {
                Err(refused("socks connect tcp: username/password authentication failed"))
            }
            (State::Requesting, [5, 0, _, kind, rest @ ..]) => {
                let address = match (kind, rest) {
                    (1, _) => 4,
                    (4, _) => 16,
                    (3, [length, ..]) => 1 + usize::from(*length),
                    (3, []) => return Ok(TunnelStep::Read),
                    _ => return Err(refused("socks connect tcp: unknown address type")),
                };
                let is_whole = rest.len() >= address + 2;
                Ok(if is_whole { TunnelStep::Open } else { TunnelStep::Read })
            }
            (State::Requesting, [5, code, ..]) if *code != 0 => {
                Err(refused(&format!("socks connect tcp: unknown error {}", describe_reply(*code))))
            }
            (State::Authenticating, _) | (_, [] | [5, ..]) => Ok(TunnelStep::Read),
            _ => Err(refused(BAD_VERSION)),
        }
    }

    fn socks_request(&self) -> Result<Vec<u8>, SendError> {
        let mut request = vec![5, 1, 0];
        match self.host.parse() {
            Ok(IpAddr::V4(address)) => {
                request.push(1);
                request.extend(address.octets());
            }
            Ok(IpAddr::V6(address)) => {
                request.push(4);
                request.extend(address.octets());
            }
            Err(_) => {
                let length = u8::try_from(self.host.len())
                    .map_err(|_| refused("socks connect tcp: FQDN too long"))?;
                request.extend([3, length]);
                request.extend(self.host.as_bytes());
            }
        }
        request.extend(self.port.to_be_bytes());
        Ok(request)
    }
}

/// Returns the description of a SOCKS reply code.
const fn describe_reply(code: u8) -> &'static str {
    match code {
        1 => "general SOCKS server failure",
        2 => "connection not allowed by ruleset",
        3 => "network unreachable",
        4 => "host unreachable",
        5 => "connection refused",
        6 => "TTL expired",
        7 => "command not supported",
        8 => "address type not supported",
        _ => "unknown code",
    }
}

fn refused(message: &str) -> SendError {
    SendError { kind: SendErrorKind::Connection, message: message.into() }
}

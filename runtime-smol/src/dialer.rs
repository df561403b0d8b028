//! The dialer for all protocols: resolves a host, applies the egress rules, races its addresses and
//! starts TLS.

use std::{
    future::poll_fn,
    io,
    net::{SocketAddr, TcpStream},
    sync::Arc,
    task::Poll,
};

use async_io::{Async, Timer};
use campana_base::event::Event;
use campana_client::{SendError, egress::Egress, http::TlsConfig};
use campana_host::{
    dial::{CONNECT_WAIT, Race, Step},
    log::Log,
    send_error, trust,
};
use futures_rustls::{TlsConnector, client::TlsStream};
use rustls::ClientConfig;
use smol::{
    future::{self, FutureExt as _},
    io::{AsyncRead, AsyncWrite},
};

use crate::resolver::Resolver;

/// A connection, with or without TLS.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Connects to receivers, proxies and token endpoints.
pub(crate) struct Dialer {
    pub(crate) resolver: &'static Resolver,
    pub(crate) egress: Egress,
    pub(crate) log: Log,
}

impl Dialer {
    /// Connects to a host.
    pub(crate) async fn connect(
        &self,
        host: &str,
        port: u16,
    ) -> Result<Async<TcpStream>, SendError> {
        let found = self.resolver.look_up(host, port).await;
        let addresses = self.egress.pass(found.map_err(|e| send_error::lookup(host, port, &e))?)?;
        race(addresses).await.map_err(|e| send_error::connect(host, port, &e))
    }

    /// Returns the current client settings; their files are read on a thread that may block.
    pub(crate) async fn tls_config(
        &self,
        tls: TlsConfig,
        protocols: Vec<&'static [u8]>,
    ) -> Result<Arc<ClientConfig>, String> {
        let log = self.log;
        let report = move |event: &Event| log.write(event);
        match trust::client_from_memory(&tls, &protocols, &report) {
            Some(config) => config,
            None => smol::unblock(move || trust::client(&tls, &protocols, &report)).await,
        }
    }
}

/// Returns the first connection that one of the addresses accepts.
pub(crate) async fn race(addresses: Vec<SocketAddr>) -> io::Result<Async<TcpStream>> {
    let mut race = Race::new(addresses, Async::new);
    loop {
        let until = match race.advance() {
            Step::Done(result) => return result,
            Step::Wait(until) => until,
        };
        // `poll_writable` registers again at each poll, and discards an event from the reactor's
        // pass in which it registered. That can repeat many times.
        let mut waits = Vec::from_iter(race.sockets().map(Async::writable));
        let writable = poll_fn(|cx| {
            let is_ready = waits.iter_mut().any(|wait| wait.poll(cx).is_ready());
            if is_ready { Poll::Ready(()) } else { Poll::Pending }
        });
        future::or(writable, async {
            Timer::at(until).await;
        })
        .await;
    }
}

/// Performs the TLS handshake with a server that must have a certificate for `name`.
pub(crate) async fn encrypt(
    stream: Box<dyn Stream>,
    config: Arc<ClientConfig>,
    name: &str,
) -> Result<TlsStream<Box<dyn Stream>>, String> {
    let name = trust::server_name(name);
    let handshake = async {
        let result = TlsConnector::from(config).connect(name, stream).await;
        result.map_err(|e| format!("tls: {}", send_error::handshake(&e)))
    };
    future::or(handshake, async {
        Timer::after(CONNECT_WAIT).await;
        Err("tls: handshake timeout".into())
    })
    .await
}

//! An HTTP/2 client for the tests.
#![allow(clippy::disallowed_methods, reason = "the client uses the global executor")]

use std::{future::Future, net::SocketAddr};

use futures_rustls::TlsConnector;
use hyper::{
    body::{Body, Bytes},
    client::conn::http2::{Builder, SendRequest},
    rt::Executor,
};
use smol::net::TcpStream;
use smol_hyper::rt::FuturesIo;

use super::Test;

/// The executor for the connection's background tasks.
#[derive(Clone)]
pub(super) struct Tasks;

impl<F: Future<Output: Send + 'static> + Send + 'static> Executor<F> for Tasks {
    fn execute(&self, future: F) {
        smol::spawn(future).detach();
    }
}

/// Connects over TLS. The connection stays open until the returned sender is dropped.
pub(super) async fn connect<B>(
    test: &Test,
    to: SocketAddr,
    settings: &Builder<Tasks>,
) -> SendRequest<B>
where
    B: Body<Data = Bytes> + Send + Unpin + 'static,
    B::Error: std::error::Error + Send + Sync + 'static,
{
    let tls = test.pki().client_of(None, &[&rustls::version::TLS13], &["h2"]).settings();
    let stream = TcpStream::connect(to).await.expect("it listens");
    let stream = TlsConnector::from(tls).connect(to.ip().into(), stream).await;
    let io = FuturesIo::new(stream.expect("the handshake succeeds"));
    let (sender, connection) = settings.handshake(io).await.expect("the handshake succeeds");
    smol::spawn(connection).detach();
    sender
}

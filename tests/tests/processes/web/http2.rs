//! A client that offers only HTTP/2, and the requests that it must be able to make.
#![allow(clippy::disallowed_methods, reason = "the client uses the global executor")]

use std::{future::Future, net::SocketAddr};

use futures_rustls::TlsConnector;
use http_body_util::{BodyExt as _, Full};
use hyper::{
    Request,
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

/// Sends a body, one that is too large, and many concurrent requests, all on one connection.
pub(super) async fn check_requests(test: &Test, to: SocketAddr) {
    let sender = connect::<Full<Bytes>>(test, to, &Builder::new(Tasks)).await;
    let send = |method: &str, body: Vec<u8>| {
        let request = Request::builder().method(method).uri(format!("https://{to}/api/v2/alerts"));
        let request = request.header("content-type", "application/json");
        sender.clone().send_request(request.body(body.into()).expect("a valid request"))
    };
    let alerts = br#"[{"labels": {"alertname": "Multiplexed"}}]"#;
    assert_eq!(send("POST", alerts.to_vec()).await.expect("a response").status(), 200);
    assert_eq!(send("POST", vec![b'['; 40 << 20]).await.expect("a response").status(), 413);
    let pending: Vec<_> = (0..40).map(|_| send("GET", Vec::new())).collect();
    for response in pending {
        let response = response.await.expect("a response");
        assert_eq!(response.status(), 200);
        let body = response.into_body().collect().await.expect("a body").to_bytes();
        assert!(String::from_utf8_lossy(&body).contains("Multiplexed"));
    }
}

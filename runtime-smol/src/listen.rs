//! Listeners and the connections they accept.

use std::{
    future::Future,
    io,
    net::{IpAddr, Shutdown, TcpListener, TcpStream},
    pin::pin,
    sync::Arc,
    time::{Duration, Instant},
};

use async_io::{Async, Timer};
use campana_base::event::Event;
use campana_config::access::Peer;
use campana_host::{
    listen::{ACCEPT_PAUSE, HEADER_BYTES_MAX, REFUSED_BODY_WAIT},
    web::{Handshake, WebConfig},
};
use campana_web::api::PLAIN_ON_TLS;
use futures_rustls::TlsAcceptor;
use hyper::{
    Request,
    body::{Body as _, Incoming},
    server::conn::{http1, http2},
    service::service_fn,
};
use smol::{
    Executor, channel, future,
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
};

use crate::{
    connections::Connections,
    pace::{Paced, Phase},
    serve::{Server, respond},
    target::RequestLines,
    wire::Wire,
};

/// Maximum concurrent requests per HTTP/2 connection; further ones wait.
const HTTP2_STREAMS_MAX: u32 = 100;

/// The HTTP/2 flow-control window: bytes of bodies per connection that may arrive before being
/// read.
const HTTP2_WINDOW_BYTES: u32 = 256 << 10;

/// State shared by all listeners.
pub(crate) struct Listeners {
    /// The request handler.
    pub(crate) server: &'static Server,
    /// The connections that are open.
    pub(crate) connections: Connections,
    /// Closed at shutdown: listeners stop accepting, and open connections finish their requests.
    pub(crate) stop: channel::Receiver<()>,
}

/// Accepts connections until shutdown. `alive` is dropped when the last of them has closed.
pub(crate) async fn accept(
    listeners: &'static Listeners,
    listener: Async<TcpListener>,
    alive: channel::Sender<()>,
) {
    let http = Arc::new(Http::new(listeners.server.executor));
    let mut stop = pin!(listeners.stop.recv());
    let mut throttle = LogThrottle::default();
    loop {
        let next = async { Some(listener.accept().await) };
        let stopped = async {
            stop.as_mut().await.ok();
            None
        };
        match future::or(stopped, next).await {
            None => return,
            Some(Ok((stream, from))) => {
                let Some(connection) = listeners.connections.enter().await else {
                    // Close the socket, so that the client fails immediately instead of waiting.
                    drop(stream);
                    let limit = listeners.connections.max as u64;
                    throttle.write(listeners, || Event::ConnectionsLimited { limit });
                    continue;
                };
                let http = http.clone();
                let alive = alive.clone();
                let serve = async move {
                    let _held = alive;
                    serve(listeners, &http, (stream, from.ip()), &connection.phase).await;
                };
                listeners.server.executor.spawn(serve).detach();
            }
            // Out of file descriptors or memory: evicting an idle connection may free some.
            Some(Err(e)) => {
                if !is_clients_fault(&e) {
                    let limit = listeners.connections.len() as u64;
                    throttle.write(listeners, || Event::ConnectionsLimited { limit });
                    listeners.connections.make_room();
                    Timer::after(ACCEPT_PAUSE).await;
                }
            }
        }
    }
}

fn is_clients_fault(e: &io::Error) -> bool {
    matches!(e.kind(), io::ErrorKind::ConnectionAborted | io::ErrorKind::Interrupted)
}

/// The HTTP/1 and HTTP/2 server settings.
struct Http {
    one: http1::Builder,
    two: http2::Builder<Tasks>,
}

impl Http {
    fn new(executor: &'static Executor<'static>) -> Self {
        let mut one = http1::Builder::new();
        let mut two = http2::Builder::new(Tasks(executor));
        // Capitalize header names as Go does, for clients that are case-sensitive.
        one.max_header_size(HEADER_BYTES_MAX).title_case_headers(true);
        // Senders such as `nc -N` close their side after the request, which looks like a client
        // that has gone. Every request therefore runs to its end, under its own time limits.
        one.half_close(true);
        two.max_header_list_size(HEADER_BYTES_MAX as u32)
            .max_concurrent_streams(HTTP2_STREAMS_MAX)
            .initial_stream_window_size(HTTP2_WINDOW_BYTES)
            .initial_connection_window_size(HTTP2_WINDOW_BYTES);
        Self { one, two }
    }
}

/// The executor for the concurrent requests of an HTTP/2 connection.
#[derive(Clone)]
struct Tasks(&'static Executor<'static>);

impl<F> hyper::rt::Executor<F> for Tasks
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    fn execute(&self, task: F) {
        self.0.spawn(task).detach();
    }
}

/// Drives a connection until it ends. Shuts it down gracefully when the server stops, or when the
/// connection is evicted or times out.
macro_rules! drive {
    ($listeners:expr, $phase:expr, $connection:expr) => {{
        let mut connection = pin!($connection);
        let finished = async {
            // Connection errors concern only the client.
            connection.as_mut().await.ok();
            true
        };
        let stopped = async {
            $listeners.stop.recv().await.ok();
        };
        let over = async {
            future::or(stopped, $phase.over()).await;
            false
        };
        if !future::or(finished, over).await {
            connection.as_mut().graceful_shutdown();
            let finished = async {
                connection.await.ok();
            };
            future::or(finished, $phase.close()).await;
        }
    }};
}

/// Serves one connection until either side closes it.
async fn serve(
    listeners: &'static Listeners,
    http: &Http,
    (stream, from): (Async<TcpStream>, IpAddr),
    phase: &Phase,
) {
    // `TCP_NODELAY` is only an optimization, so errors are ignored.
    stream.get_ref().set_nodelay(true).ok();
    if let Some(web) = listeners.server.web
        && let Some(tls) = web.tls()
    {
        // Boxed, because this future is larger than a connection without TLS needs.
        return Box::pin(serve_tls(listeners, http, (stream, from), phase, web, tls)).await;
    }
    let io = Wire::vectored(Paced::new(stream, phase.clone()));
    serve_http1(listeners, http, io, phase, Peer::new(Some(from), None)).await;
}

async fn serve_http1(
    listeners: &'static Listeners,
    http: &Http,
    io: Wire<impl AsyncRead + AsyncWrite + Unpin>,
    phase: &Phase,
    peer: Peer,
) {
    let lines = RequestLines::default();
    let io = io.with_target_escaping(lines.clone());
    let service = service_fn(|request: Request<Incoming>| {
        let (length, serving, peer) =
            (request.body().size_hint().exact(), phase.begin(), peer.clone());
        lines.serve(length, move || respond(listeners.server, serving, peer, request))
    });
    drive!(listeners, phase, http.one.serve_connection(io, service));
}

/// Serves one TLS connection. The handshake has the same timeout as a request head.
async fn serve_tls(
    listeners: &'static Listeners,
    http: &Http,
    (stream, from): (Async<TcpStream>, IpAddr),
    phase: &Phase,
    web: &'static WebConfig,
    mut tls: Handshake,
) {
    let mut first = [0];
    match phase.unless_over(stream.peek(&mut first)).await {
        Some(Ok(1)) if first[0].is_ascii_uppercase() => {
            // This does not block: the message is short, and the socket is new.
            (&stream).write_all(PLAIN_ON_TLS).await.ok();
            return discard(&stream).await;
        }
        Some(Ok(1)) => {}
        _ => return,
    }
    if web.is_due() {
        smol::unblock(|| web.reload()).await;
        tls = web.tls().unwrap_or(tls);
    }
    let paced = Paced::new(stream, phase.clone());
    let stream =
        match phase.unless_over(TlsAcceptor::from(tls.settings.clone()).accept(paced)).await {
            Some(Ok(stream)) => stream,
            Some(Err(e)) => {
                let err = campana_host::send_error::handshake(&e);
                return listeners.server.log.write(&Event::HandshakeFailed { err });
            }
            None => return,
        };
    let peer = Peer::new(Some(from), tls.user_name(stream.get_ref().1).as_deref());
    let is_http2 = stream.get_ref().1.alpn_protocol() == Some(b"h2");
    phase.on_handshake(is_http2);
    let io = Wire::new(stream);
    if !is_http2 {
        return serve_http1(listeners, http, io, phase, peer).await;
    }
    let service = phase.clone();
    let service = service_fn(move |request| {
        respond(listeners.server, service.begin(), peer.clone(), request)
    });
    drive!(listeners, phase, http.two.serve_connection(io, service));
}

/// Drains the socket briefly, so that closing it does not discard the response.
async fn discard(stream: &Async<TcpStream>) {
    stream.get_ref().shutdown(Shutdown::Write).ok();
    let rest = async {
        let mut buffer = [0; 1024];
        while (&mut &*stream).read(&mut buffer).await.is_ok_and(|n| n > 0) {}
    };
    let late = async {
        Timer::after(REFUSED_BODY_WAIT).await;
    };
    future::or(rest, late).await;
}

/// Rate-limits log messages, so that a flood of connections does not flood the log.
#[derive(Default)]
struct LogThrottle {
    last: Option<Instant>,
}

impl LogThrottle {
    fn write(&mut self, listeners: &Listeners, event: impl FnOnce() -> Event) {
        if self.last.is_none_or(|last| last.elapsed() > Duration::from_secs(10)) {
            self.last = Some(Instant::now());
            listeners.server.log.write(&event());
        }
    }
}

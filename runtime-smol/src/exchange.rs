//! The HTTP client for receivers, with a connection pool.
//!
//! A connection is driven by the task whose request it carries, which avoids a switch between
//! tasks; an idle connection is not polled. HTTP/2 is used if the server offers it over TLS, with
//! one request at a time per connection, as with HTTP/1.1.

use std::{
    future::{Future, poll_fn},
    mem,
    pin::{Pin, pin},
    sync::{Arc, Mutex, PoisonError},
    task::{Context, Poll},
    time::Instant,
};

use async_io::Timer;
use campana_core::client::{
    Exchange, HttpResponse, Redirects, SendError, SendErrorKind,
    connection_plan::{ConnectionPlan, PoolKey, Tunnel, TunnelStep},
};
use campana_host::{
    compress,
    dial::{IDLE_SEND_AGE, IDLE_SENDS_MAX, RESPONSE_BYTES_MAX, RESPONSE_DRAIN_MAX},
    send_error::{self, connection, invalid, io_message},
    trust,
};
use http_body_util::{BodyExt as _, Full};
use hyper::{
    Request, Response, Uri,
    body::{Bytes, Incoming},
    client::conn::{TrySendError, http1, http2},
    header::{self, HeaderName, HeaderValue},
};
use rustls::ClientConfig;
use smol::{
    Executor, future,
    io::{self, AsyncReadExt as _, AsyncWriteExt as _},
};

use crate::{
    dialer::{self, Dialer, Stream},
    wire::{ForceRead, Socket, Wire},
};

/// The ALPN identifier of HTTP/2.
const HTTP2: &[u8] = b"h2";
/// The ALPN protocols offered if HTTP/2 is enabled.
const ALPN_WITH_HTTP2: &[&[u8]] = &[HTTP2, trust::HTTP1];
/// The ALPN protocols offered if HTTP/2 is disabled.
const ALPN_HTTP1: &[&[u8]] = &[trust::HTTP1];

/// Sends requests and pools connections for reuse.
pub(crate) struct Client {
    executor: &'static Executor<'static>,
    dialer: &'static Dialer,
    idle: Mutex<Vec<Idle>>,
}

/// Discards the idle connections to a host when a request to it fails or times out: whatever
/// broke one connection has probably broken the others. A guard, because the node may cancel the
/// request at its deadline.
struct FailureGuard<'a> {
    client: &'a Client,
    peer: &'a PoolKey,
}

impl Drop for FailureGuard<'_> {
    fn drop(&mut self) {
        let mut idle = self.client.idle.lock().unwrap_or_else(PoisonError::into_inner);
        idle.retain(|idle| idle.key.peer != *self.peer);
    }
}

/// A connection that waits for its next request.
struct Idle {
    key: Key,
    link: Link,
    since: Instant,
}

/// What two requests must have in common to share a connection.
#[derive(Clone)]
struct Key {
    peer: PoolKey,
    tls: Option<Arc<ClientConfig>>,
    server_name: Option<Arc<str>>,
}

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        let same_tls = match (&self.tls, &other.tls) {
            (None, None) => true,
            (Some(a), Some(b)) => Arc::ptr_eq(a, b),
            _ => false,
        };
        same_tls && self.server_name == other.server_name && self.peer == other.peer
    }
}

impl Client {
    /// Makes a client whose housekeeping runs on `executor`.
    pub(crate) fn new(executor: &'static Executor<'static>, dialer: &'static Dialer) -> Self {
        Self { executor, dialer, idle: Mutex::default() }
    }

    /// Sends a request and follows redirects. Fails at the deadline `at` (`None`: no deadline) or
    /// after the request's own timeout.
    pub(crate) async fn deliver(
        &'static self,
        exchange: Exchange,
        at: Option<Instant>,
    ) -> Result<HttpResponse, SendError> {
        let own = exchange.timeout.and_then(|timeout| Instant::now().checked_add(timeout));
        let at = campana_core::time::earliest(at, own);
        let mut redirects = Redirects::new(exchange.signed(trust::sign)?.packed(compress::gzip));
        loop {
            let rest = || at.map(|at| at.saturating_duration_since(Instant::now()));
            let at = redirects.time_limit(rest).map(|limit| Instant::now() + limit).or(at);
            let result = self.send(redirects.request(), at).await;
            if let Some(result) = redirects.advance(result) {
                return result;
            }
        }
    }

    /// Sends one request over a pooled or a new connection.
    async fn send(
        &'static self,
        exchange: &Exchange,
        at: Option<Instant>,
    ) -> Result<HttpResponse, SendError> {
        let plan = exchange.connection_plan()?;
        self.dialer.egress.check_target(&plan)?;
        self.send_over(exchange, &plan, at)
            .await
            .map_err(|e| send_error::at(&plan.host, plan.port, e))
    }

    async fn send_over(
        &'static self,
        exchange: &Exchange,
        plan: &ConnectionPlan,
        at: Option<Instant>,
    ) -> Result<HttpResponse, SendError> {
        let http = &exchange.http;
        let mut tls = None;
        if plan.needs_tls() {
            let protocols = if http.enable_http2 { ALPN_WITH_HTTP2 } else { ALPN_HTTP1 }.to_vec();
            let config = self.dialer.tls_config(http.tls.clone().unwrap_or_default(), protocols);
            tls = Some(config.await.map_err(connection)?);
        }
        let server_name = http.tls.as_ref().and_then(|tls| tls.server_name.clone());
        let key = Key { peer: plan.peer(), tls, server_name };
        let mut late = at.map_or_else(Timer::never, Timer::at);
        let failure_guard = FailureGuard { client: self, peer: &key.peer };
        let (mut link, response) =
            with_deadline(&mut late, self.begin(exchange, plan, &key)).await?;
        let mut http_response = head(&response);
        match with_deadline(&mut late, link.read(response, &mut http_response.body)).await {
            Ok(complete) => {
                mem::forget(failure_guard);
                if complete && !link.over {
                    self.keep(key, link);
                }
                Ok(http_response)
            }
            Err(e) => exchange.broken_off(http_response, e),
        }
    }

    /// Sends a request and waits for the head of the response.
    async fn begin(
        &self,
        exchange: &Exchange,
        plan: &ConnectionPlan,
        key: &Key,
    ) -> Result<(Link, Response<Incoming>), SendError> {
        let mut request = request(exchange, plan)?;
        loop {
            let (mut link, kept) = match self.take(key) {
                Some(link) => (link, true),
                // Boxed, or every request future would contain the kilobytes of a TLS handshake.
                None => (Box::pin(connect(self, plan, key)).await?, false),
            };
            if kept && !link.is_alive().await {
                continue;
            }
            if matches!(link.sender, Sender::Http2(_)) {
                set_absolute_uri(&mut request, plan)?;
            }
            match link.send(request).await {
                Ok(response) => return Ok((link, response)),
                Err((_, Some(unsent))) if kept => request = unsent,
                Err((e, _)) => return Err(connection(e)),
            }
        }
    }

    fn take(&self, key: &Key) -> Option<Link> {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        // The most recently used connection is the least likely to have been closed.
        let found = idle.iter().rposition(|idle| idle.key == *key)?;
        Some(idle.remove(found).link)
    }

    fn keep(&'static self, key: Key, link: Link) {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        if idle.is_empty() {
            self.executor.spawn(self.sweep()).detach();
        } else if idle.len() == IDLE_SENDS_MAX {
            idle.remove(0);
        }
        idle.push(Idle { key, link, since: Instant::now() });
    }

    /// Closes connections that have been idle too long. Returns when the pool is empty.
    async fn sweep(&self) {
        loop {
            Timer::after(IDLE_SEND_AGE / 4).await;
            let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
            idle.retain(|idle| idle.since.elapsed() < IDLE_SEND_AGE);
            if idle.is_empty() {
                idle.shrink_to_fit();
                return;
            }
        }
    }
}

fn request(exchange: &Exchange, plan: &ConnectionPlan) -> Result<Request<Full<Bytes>>, SendError> {
    let unusable = |_| invalid("invalid URL");
    let value = |text: &str| HeaderValue::from_bytes(text.as_bytes()).map_err(|_| ());
    let mut request = Request::new(Full::new(Bytes::from_owner(exchange.body.clone())));
    *request.method_mut() = exchange.method.parse().map_err(|_| unusable(()))?;
    *request.uri_mut() = plan.target().parse().map_err(|_| unusable(()))?;
    let headers = request.headers_mut();
    // By convention, `Host` is the first header.
    headers.insert(header::HOST, value(&plan.authority).map_err(unusable)?);
    for (name, text) in &exchange.headers {
        let bad = |()| invalid(format!("invalid header {name:?}"));
        let header = HeaderName::from_bytes(name.as_bytes()).map_err(|_| bad(()))?;
        headers.append(header, value(text.expose()).map_err(bad)?);
    }
    if let Some(text) = plan.proxy_authorization() {
        headers.insert(header::PROXY_AUTHORIZATION, value(text.expose()).map_err(unusable)?);
    }
    Ok(request)
}

/// Converts the request for HTTP/2, which takes the host from the URI instead of the `Host` header.
fn set_absolute_uri(
    request: &mut Request<Full<Bytes>>,
    plan: &ConnectionPlan,
) -> Result<(), SendError> {
    let target = format!("https://{}{}", plan.authority, plan.target());
    *request.uri_mut() = target.parse::<Uri>().map_err(|_| invalid("invalid URL"))?;
    request.headers_mut().remove(header::HOST);
    Ok(())
}

/// Converts the status and headers of a response, leaving the body empty.
fn head(response: &Response<Incoming>) -> HttpResponse {
    let text = |value: &HeaderValue| String::from_utf8_lossy(value.as_bytes()).into_owned();
    let headers = response.headers().iter().map(|(n, v)| (n.as_str().into(), text(v))).collect();
    HttpResponse { status: response.status().as_u16(), headers, body: Vec::new() }
}

/// A connection and its request sender.
struct Link {
    sender: Sender,
    connection: Pin<Box<dyn Future<Output = hyper::Result<()>> + Send>>,
    /// Whether the connection has ended.
    over: bool,
    force_read: ForceRead,
}

/// The executor for hyper's HTTP/2 background tasks.
#[derive(Clone, Copy)]
struct Tasks(&'static Executor<'static>);

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Tasks {
    fn execute(&self, work: F) {
        self.0.spawn(work).detach();
    }
}

/// The request sender for each HTTP version.
enum Sender {
    Http1(http1::SendRequest<Full<Bytes>>),
    Http2(http2::SendRequest<Full<Bytes>>),
}

type SendResult = Result<Response<Incoming>, TrySendError<Request<Full<Bytes>>>>;

impl Sender {
    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<hyper::Result<()>> {
        match self {
            Self::Http1(sender) => sender.poll_ready(cx),
            Self::Http2(sender) => sender.poll_ready(cx),
        }
    }

    fn try_send(
        &mut self,
        request: Request<Full<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = SendResult> + Send>> {
        match self {
            Self::Http1(sender) => Box::pin(sender.try_send_request(request)),
            Self::Http2(sender) => Box::pin(sender.try_send_request(request)),
        }
    }
}

impl Link {
    /// Waits for a future that needs the connection to make progress.
    async fn drive<F: Future>(&mut self, future: F) -> F::Output {
        let mut future = pin!(future);
        poll_fn(|cx| {
            if !self.over {
                self.over = self.connection.as_mut().poll(cx).is_ready();
            }
            future.as_mut().poll(cx)
        })
        .await
    }

    /// Returns whether a pooled connection can take a request.
    async fn is_alive(&mut self) -> bool {
        self.force_read.arm();
        poll_fn(|cx| {
            self.over = self.over || self.connection.as_mut().poll(cx).is_ready();
            let ready = !self.over && matches!(self.sender.poll_ready(cx), Poll::Ready(Ok(())));
            Poll::Ready(ready)
        })
        .await
    }

    /// Sends a request. If nothing was written, the request is returned with the error.
    async fn send(
        &mut self,
        request: Request<Full<Bytes>>,
    ) -> Result<Response<Incoming>, (String, Option<Request<Full<Bytes>>>)> {
        let response = self.sender.try_send(request);
        self.drive(response).await.map_err(|mut e| (error_text(e.error()), e.take_message()))
    }

    /// Reads a body, keeps up to `RESPONSE_BYTES_MAX` bytes, and returns whether it was read to the
    /// end.
    async fn read(
        &mut self,
        response: Response<Incoming>,
        body: &mut Vec<u8>,
    ) -> Result<bool, SendError> {
        let mut incoming = response.into_body();
        let mut seen = 0;
        while let Some(frame) = self.drive(incoming.frame()).await {
            let frame = match frame {
                Ok(frame) => frame,
                // Everything that would be kept has already arrived.
                Err(_) if body.len() == RESPONSE_BYTES_MAX => return Ok(false),
                Err(e) => return Err(connection(error_text(&e))),
            };
            if let Some(data) = frame.data_ref() {
                seen += data.len();
                let room = RESPONSE_BYTES_MAX - body.len();
                body.extend_from_slice(&data[..data.len().min(room)]);
            }
            if seen > RESPONSE_DRAIN_MAX {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Awaits `work`, or fails with a timeout when the timer fires.
async fn with_deadline<T>(
    late: &mut Timer,
    work: impl Future<Output = Result<T, SendError>>,
) -> Result<T, SendError> {
    future::or(work, async move {
        late.await;
        Err(send_error::deadline_exceeded())
    })
    .await
}

async fn connect(client: &Client, plan: &ConnectionPlan, key: &Key) -> Result<Link, SendError> {
    let (host, port) = plan.dial();
    let socket =
        Socket::new(client.dialer.connect(host, port).await.map_err(|e| match e.kind {
            SendErrorKind::Connection => plan.broken(&e.message),
            _ => e,
        })?);
    let force_read = socket.force_read();
    let mut stream: Box<dyn Stream> = Box::new(socket);
    if let Some(host) = plan.proxy_tls() {
        (stream, _) = encrypt(stream, key, host).await.map_err(|why| plan.broken(&why))?;
    }
    if let Some(tunnel) = plan.tunnel() {
        open_tunnel(&mut stream, tunnel, plan).await?;
    }
    let mut is_http2 = false;
    if plan.https {
        (stream, is_http2) = encrypt(stream, key, &plan.host).await.map_err(connection)?;
    }
    let stream = Wire::new(stream);
    let failed = |e: hyper::Error| connection(error_text(&e));
    if is_http2 {
        let handshaken = http2::handshake(Tasks(client.executor), stream).await;
        let (sender, connection) = handshaken.map_err(failed)?;
        return Ok(Link {
            sender: Sender::Http2(sender),
            connection: Box::pin(connection),
            over: false,
            force_read,
        });
    }
    let (sender, connection) = http1::Builder::new()
        // Capitalize header names as Go does, for receivers that are case-sensitive.
        .title_case_headers(true)
        .handshake(stream)
        .await
        .map_err(failed)?;
    Ok(Link {
        sender: Sender::Http1(sender),
        connection: Box::pin(connection),
        over: false,
        force_read,
    })
}

/// Performs the TLS handshake, and also returns whether the server chose HTTP/2.
async fn encrypt(
    stream: Box<dyn Stream>,
    key: &Key,
    host: &str,
) -> Result<(Box<dyn Stream>, bool), String> {
    let config = key.tls.clone().ok_or("tls: missing client configuration")?;
    let stream =
        dialer::encrypt(stream, config, key.server_name.as_deref().unwrap_or(host)).await?;
    let is_http2 = stream.get_ref().1.alpn_protocol() == Some(HTTP2);
    Ok((Box::new(stream), is_http2))
}

/// Opens a tunnel to the target through the proxy.
async fn open_tunnel(
    stream: &mut Box<dyn Stream>,
    mut tunnel: Tunnel,
    plan: &ConnectionPlan,
) -> Result<(), SendError> {
    let broken = |e: io::Error| plan.broken(&io_message(&e));
    let mut buffer = [0; 512];
    let mut received = 0;
    loop {
        match tunnel.step(&buffer[..received])? {
            TunnelStep::Open => return Ok(()),
            TunnelStep::Write(bytes) => {
                stream.write_all(&bytes).await.map_err(broken)?;
                stream.flush().await.map_err(broken)?;
                received = 0;
            }
            TunnelStep::Read => {
                received = stream.read(&mut buffer).await.map_err(broken)?;
                if received == 0 {
                    return Err(plan.broken("EOF"));
                }
            }
        }
    }
}

/// Formats an error with its cause.
fn error_text(e: &hyper::Error) -> String {
    match std::error::Error::source(e) {
        Some(cause) => format!("{e}: {cause}"),
        None => e.to_string(),
    }
}

#[cfg(test)]
mod tests;

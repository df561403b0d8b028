//! The HTTP client for receivers, with a connection pool.
//!
//! An idle connection is not polled. HTTP/2 is used if the server offers it over TLS, with one
//! request at a time per connection, as with HTTP/1.1.

mod downgrades;
mod failure;
mod link;
mod normalized;

use std::{
    mem,
    sync::{Arc, Mutex, PoisonError},
    time::Instant,
};

use async_io::Timer;
use campana_client::{
    Exchange, HttpResponse, Redirects, SendError, SendErrorKind,
    connection_plan::{ConnectionPlan, PoolKey, Tunnel, TunnelStep},
    response::BodyCollector,
};
use campana_host::{
    compress,
    dial::{IDLE_SEND_AGE, IDLE_SENDS_MAX, TUNNEL_READ_BYTES},
    send_error::{self, connection, invalid, io_message},
    trust,
};
use http_body_util::Full;
use hyper::{
    Request, Response, Uri,
    body::{Bytes, Incoming},
    header::{self, HeaderName, HeaderValue},
};
use rustls::ClientConfig;
use smol::{
    Executor, future,
    io::{self, AsyncReadExt as _, AsyncWriteExt as _},
};

use self::{
    downgrades::Downgrades,
    failure::{Failure, to_send_error},
    link::{Link, Tasks},
};
use crate::dialer::{self, Dialer, Stream};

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
    downgrades: Downgrades,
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
        Self { executor, dialer, idle: Mutex::default(), downgrades: Downgrades::default() }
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
            let result = self.send(&redirects, at).await;
            if let Some(result) = redirects.advance(result) {
                return result;
            }
        }
    }

    /// Sends the current request over a pooled or a new connection, and once more if the server has
    /// certainly not processed it.
    async fn send(
        &'static self,
        redirects: &Redirects,
        at: Option<Instant>,
    ) -> Result<HttpResponse, SendError> {
        let plan = redirects.request().connection_plan()?;
        self.dialer.egress.check_target(&plan)?;
        let mut may_repeat = true;
        loop {
            match self.send_over(redirects, &plan, at).await {
                Ok(response) => return Ok(response),
                Err(failure) if failure.is_unprocessed && may_repeat => may_repeat = false,
                Err(failure) => return Err(send_error::at(&plan.host, plan.port, failure.error)),
            }
        }
    }

    async fn send_over(
        &'static self,
        redirects: &Redirects,
        plan: &ConnectionPlan,
        at: Option<Instant>,
    ) -> Result<HttpResponse, Failure> {
        let exchange = redirects.request();
        let http = &exchange.http;
        let peer = plan.peer();
        let is_downgraded = plan.https && self.downgrades.contains(&peer);
        let mut tls = None;
        if plan.needs_tls() {
            let offers_http2 = http.enable_http2 && !is_downgraded;
            let protocols = if offers_http2 { ALPN_WITH_HTTP2 } else { ALPN_HTTP1 }.to_vec();
            let config = self.dialer.tls_config(http.tls.clone().unwrap_or_default(), protocols);
            tls = Some(config.await.map_err(connection)?);
        }
        let server_name = http.tls.as_ref().and_then(|tls| tls.server_name.clone());
        let key = Key { peer, tls, server_name };
        let mut late = at.map_or_else(Timer::never, Timer::at);
        let failure_guard = FailureGuard { client: self, peer: &key.peer };
        let begun = with_deadline(&mut late, self.begin(exchange, plan, &key, at)).await;
        if is_downgraded {
            let status = begun.as_ref().ok().map(|(_, response)| response.status().as_u16());
            self.downgrades.on_http1_result(&key.peer, status);
        }
        let (mut link, response) = begun?;
        let mut collector = BodyCollector::new(redirects, head(&response));
        let body = async { Ok(link.read(response.into_body(), &mut collector).await) };
        let result = match with_deadline(&mut late, body).await {
            Ok(Ok(())) => {
                mem::forget(failure_guard);
                if !link.is_over() {
                    self.keep(key, link);
                }
                Ok(collector.finish())
            }
            // If the response counts all the same, HTTP/2 works well enough.
            Ok(Err(e)) => collector
                .break_off(to_send_error(&e))
                .inspect_err(|_| self.downgrades.on_error(&key.peer, &e)),
            Err(timeout) => collector.break_off(timeout),
        };
        Ok(result?)
    }

    /// Sends a request and waits for the head of the response.
    async fn begin(
        &self,
        exchange: &Exchange,
        plan: &ConnectionPlan,
        key: &Key,
        at: Option<Instant>,
    ) -> Result<(Link, Response<Incoming>), Failure> {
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
            if link.is_http2() {
                set_absolute_uri(&mut request, plan)?;
            }
            let mut failed = match link.send(request, at).await {
                Ok(response) => return Ok((link, response)),
                Err(failed) => failed,
            };
            if kept && let Some(unsent) = failed.take_message() {
                request = unsent;
                continue;
            }
            self.downgrades.on_error(&key.peer, failed.error());
            return Err(match link.is_http2() {
                true => Failure::of_http2(&failed),
                false => to_send_error(failed.error()).into(),
            });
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

/// Awaits `work`, or fails with a timeout when the timer fires.
async fn with_deadline<T, E: From<SendError>>(
    late: &mut Timer,
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    future::or(work, async move {
        late.await;
        Err(send_error::deadline_exceeded().into())
    })
    .await
}

async fn connect(client: &Client, plan: &ConnectionPlan, key: &Key) -> Result<Link, SendError> {
    let (host, port) = plan.dial();
    let socket = client.dialer.connect(host, port).await.map_err(|e| match e.kind {
        SendErrorKind::Connection => plan.broken(&e.message),
        _ => e,
    })?;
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
    let link = if is_http2 {
        Link::http2(stream, Tasks(client.executor)).await
    } else {
        Link::http1(stream).await
    };
    link.map_err(|e| to_send_error(&e))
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
    let mut buffer = [0; TUNNEL_READ_BYTES];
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

#[cfg(test)]
mod tests;

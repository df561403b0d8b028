//! Request handling: adapts between hyper and the core's [`Site`].

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::Ordering::Relaxed},
    time::{Duration, Instant},
};

use async_io::Timer;
use campana_config::access::{Actor, Peer};
use campana_core::engine::{Input, RequestError, Snapshot};
use campana_host::{
    access::{AccessControl, Authentication, PendingLogin},
    clock,
    listen::{BODY_WAIT, LARGE_BODY_BYTES, REFUSED_BODY_WAIT},
    log::Log,
    readers::Readers,
    refusals::Refusals,
    response::{self, Rest},
    unwind::log_panic,
    web::WebConfig,
};
use campana_snapshot::metrics::{ConcurrencyLimitReached, Traffic};
use campana_web::api::{Admit, Head, Next, Query, ReportBody, Response, Routed, Site};
use http_body_util::BodyExt as _;
use hyper::{
    HeaderMap, Method, Request, StatusCode,
    body::{Body as _, Bytes, Incoming},
    header::{self, HeaderName, HeaderValue},
    http::request::Parts,
};
use smol::{
    Executor, channel, future,
    lock::{Semaphore, SemaphoreGuard},
};

use crate::{
    body::{Aborted, BufferPool, MetricsGuard, ResponseBody, Tail},
    mailbox::Mailbox,
    pace::ActiveRequest,
};

/// Bytes preallocated for a body before it arrives: a POST of 64 typical alerts.
const USUAL_BODY_BYTES: usize = 64 * 1024;

/// The request handler, shared by all connections.
pub(crate) struct Server {
    pub(crate) site: Site,
    pub(crate) mailbox: &'static Mailbox,
    /// Runs I/O-bound tasks.
    pub(crate) executor: &'static Executor<'static>,
    /// Runs CPU-bound work.
    pub(crate) compute: &'static Executor<'static>,
    pub(crate) log: Log,
    pub(crate) refusals: Refusals,
    pub(crate) traffic: Mutex<Traffic>,
    pub(crate) large_bodies: Semaphore,
    /// The same for reports, whose slow uploads must not keep posts of alerts waiting.
    pub(crate) large_reports: Semaphore,
    /// The TLS and authentication settings; `None` without `--web.config.file`.
    pub(crate) web: Option<&'static WebConfig>,
    pub(crate) access: Arc<AccessControl>,
    /// Limits password checks to one at a time, so that they cannot occupy all compute threads.
    pub(crate) password_checks: Semaphore,
    pub(crate) readers: Readers,
    /// Buffers for the chunks of streamed responses.
    pub(crate) buffer_pool: BufferPool,
}

impl Server {
    /// Logs a response if it is an error, and makes it a page for a browser.
    fn finish_refusal(&self, head: &OwnedHead, response: Response) -> Response {
        // Borrowing the head allocates, so skip it for successful requests.
        if response.status < 400 {
            return response;
        }
        head.with(|head| {
            self.refusals.observe(head, &response, &self.traffic);
            self.site.with_error_page(head, response)
        })
    }
}

/// Serves one request. An error closes the connection.
pub(crate) async fn respond(
    server: &'static Server,
    serving: ActiveRequest,
    peer: Peer,
    request: Request<Incoming>,
) -> Result<hyper::Response<ResponseBody>, Aborted> {
    let begun = Instant::now();
    let (parts, body) = request.into_parts();
    let head = Arc::new(OwnedHead::from(parts));
    let is_head = head.method == Method::HEAD;
    // Borrowing the head allocates, so skip it unless it can matter.
    if server.refusals.has_challenges() {
        head.with(|head| server.refusals.on_request(head, &server.traffic));
    }
    let admitted = match authenticate(server, &peer, &head).await {
        Ok(admitted) => admitted,
        Err(response) => {
            let response = server.finish_refusal(&head, response);
            discard(&head, body).await;
            return Ok(assemble(response, None, is_head, serving));
        }
    };
    let dispatched = dispatch(server, &head, admitted, body);
    let (response, rest) = match server.site.timeout() {
        None => dispatched.await?,
        Some(limit) => {
            let late = async {
                Timer::after(limit).await;
                Ok((server.site.timed_out(), None))
            };
            future::or(dispatched, late).await?
        }
    };
    let response = server.finish_refusal(&head, response);
    let metrics_guard = MetricsGuard::new(&server.traffic, head.method.clone(), &response, begun);
    let tail = rest.map(|rest| Tail::new(rest, metrics_guard, &server.buffer_pool, server.log));
    if server.mailbox.is_traced.load(Relaxed) {
        let served = head.with(|head| campana_web::api::served(head, &response, begun.elapsed()));
        server.mailbox.push(Input::Served(Box::new(served)));
    }
    let response = match server.web {
        Some(web) => web.add_headers(response),
        None => response,
    };
    Ok(assemble(response, tail, is_head, serving))
}

/// The sender of a request that has passed the access rules, and the decision about its head.
type Admitted = (Arc<Actor>, Admit);

/// Authenticates a request, and applies the access rules if there are any. The error is the
/// response that rejects it.
async fn authenticate(
    server: &'static Server,
    peer: &Peer,
    head: &OwnedHead,
) -> Result<Option<Admitted>, Response> {
    let Server { site, web, access, mailbox, .. } = server;
    match web {
        Some(web) if web.is_due() => smol::unblock(|| web.reload()).await,
        None if !access.has_rules() => return Ok(None),
        _ => {}
    }
    if access.are_tokens_due() {
        smol::unblock(|| access.reload_tokens()).await;
    }
    let actor = match head.with_every_header(|head| access.authenticate(*web, peer, head))? {
        Authentication::Done(actor) => actor,
        Authentication::Pending(login) => verify(server, login).await?,
    };
    let Some(actor) = actor else { return Ok(None) };
    let audit = |input| mailbox.push(input);
    let admit = head.with(|head| access.admit((site, *web), head, &actor, audit))?;
    Ok(Some((actor, admit)))
}

/// Checks a password on a compute thread.
async fn verify(
    server: &'static Server,
    login: PendingLogin,
) -> Result<Option<Arc<Actor>>, Response> {
    let web = server.web.expect("only a web configuration has passwords");
    let (sender, verdict) = channel::bounded(1);
    let prove = async move {
        let _permit = server.password_checks.acquire().await;
        // The result is cached even if the client has disconnected.
        sender.try_send(log_panic(server.log, || login.verify(web))).ok();
    };
    // Detached, because every password check that was started must complete.
    server.compute.spawn(prove).detach();
    match verdict.recv().await {
        Ok(Some(verdict)) => verdict,
        _ => Err(response::internal_error()),
    }
}

async fn dispatch(
    server: &'static Server,
    head: &Arc<OwnedHead>,
    admitted: Option<Admitted>,
    body: Incoming,
) -> Result<(Response, Option<Rest>), Aborted> {
    let Ok(in_flight) = InFlightGuard::enter(server, head.method.clone()) else {
        return Ok((server.site.gate_full(), None));
    };
    let (actor, admit) = admitted.unzip();
    let body_max = match admit.unwrap_or_else(|| head.with(|head| server.site.admit(head))) {
        Admit::Read { body_max } => body_max,
        Admit::Respond(response) => {
            discard(head, body).await;
            return Ok((response, None));
        }
    };
    let (body, held) = if head.with(|head| server.site.shortens_body(head)) {
        let (report, held) = read_report(&server.large_reports, body).await;
        (Some(report.into()), held)
    } else {
        let large = body.size_hint().upper().is_none_or(|length| length > LARGE_BODY_BYTES as u64);
        let held = if large { Some(server.large_bodies.acquire().await) } else { None };
        (read(head, body, body_max).await?, held)
    };
    let Some(body) = body else { return Ok((server.site.body_too_large(), None)) };
    let handled = if body.len() > LARGE_BODY_BYTES {
        let head = head.clone();
        server.compute.spawn(async move { handle(server, &head, &body, actor.as_ref()) }).await
    } else {
        handle(server, head, &body, actor.as_ref())
    };
    let Some(Routed { action, events }) = handled else {
        return Ok((response::internal_error(), None));
    };
    events.iter().for_each(|event| server.log.write(event));
    let response = match action {
        Next::Respond(response) => response,
        Next::Request(actor, call) => {
            let reply = server.mailbox.call(actor, call).await;
            let reply = reply.unwrap_or(Err(RequestError::Stopping));
            head.with(|head| server.site.respond(head, reply))
        }
        Next::Query(query) if query.wants_history(&server.site, clock::wall()).is_some() => {
            // Readers have their own limit, and must not keep other requests out.
            drop((in_flight, held));
            let (gzips, timeout) = (head.with(response::accepts_gzip), server.site.timeout());
            let view = || future::block_on(server.mailbox.view());
            return Ok(
                smol::unblock(move || server.readers.respond(query, gzips, timeout, view)).await
            );
        }
        Next::Query(query) => match server.mailbox.view().await {
            None => head.with(|head| server.site.respond(head, Err(RequestError::Stopping))),
            Some(view) => {
                let head = head.clone();
                let work =
                    move || log_panic(server.log, || run_query(server, &head, &query, &view));
                let result = server.compute.spawn(async move { work() }).await;
                return Ok(result.unwrap_or_else(|| (response::internal_error(), None)));
            }
        },
    };
    Ok((response, None))
}

fn handle(
    server: &Server,
    head: &OwnedHead,
    body: &[u8],
    actor: Option<&Arc<Actor>>,
) -> Option<Routed> {
    log_panic(server.log, || head.with(|head| server.site.route(head, body, actor)))
}

fn run_query(
    server: &Server,
    head: &OwnedHead,
    query: &Query,
    view: &Snapshot,
) -> (Response, Option<Rest>) {
    let packets_dropped = server.mailbox.dropped();
    let traffic = || server.traffic().clone();
    head.with(|head| response::respond(&server.site, head, query, view, packets_dropped, traffic))
}

/// Reads a body of at most `limit` bytes; `None` if it is longer.
async fn read(
    head: &OwnedHead,
    mut body: Incoming,
    limit: usize,
) -> Result<Option<Bytes>, Aborted> {
    if body.size_hint().lower() > limit as u64 {
        discard(head, body).await;
        return Ok(None);
    }
    let late = async {
        Timer::after(BODY_WAIT).await;
        Err(Aborted)
    };
    let read = future::or(collect(&mut body, limit), late).await?;
    if read.is_none() {
        discard(head, body).await;
    }
    Ok(read)
}

/// Reads as much of a report as arrives in time. A large one waits for one of the `permits`.
async fn read_report(
    permits: &Semaphore,
    mut body: Incoming,
) -> (Vec<u8>, Option<SemaphoreGuard<'_>>) {
    let (mut report, mut held, mut length) = (ReportBody::default(), None, 0_usize);
    let whole = async {
        while let Some(frame) = body.frame().await {
            let Ok(frame) = frame else { return false };
            let Some(data) = frame.data_ref() else { continue };
            length = length.saturating_add(data.len());
            if length > LARGE_BODY_BYTES && held.is_none() {
                held = Some(permits.acquire().await);
            }
            report.push(data, |_| true);
        }
        true
    };
    let late = async {
        Timer::after(BODY_WAIT).await;
        false
    };
    let is_complete = future::or(whole, late).await;
    (report.finish(is_complete), held)
}

async fn collect(body: &mut Incoming, limit: usize) -> Result<Option<Bytes>, Aborted> {
    let mut whole = Vec::new();
    // Trust `Content-Length` for preallocation only up to the size of a typical post.
    let likely = (body.size_hint().lower() as usize).min(USUAL_BODY_BYTES);
    while let Some(frame) = body.frame().await {
        let Ok(data) = frame.map_err(|_| Aborted)?.into_data() else { continue };
        if whole.is_empty() && body.is_end_stream() && data.len() <= limit {
            return Ok(Some(data));
        }
        if whole.len() + data.len() > limit {
            return Ok(None);
        }
        if whole.is_empty() {
            whole.reserve(likely);
        }
        whole.extend_from_slice(&data);
    }
    Ok(Some(whole.into()))
}

/// Drains the body briefly, so that closing the connection does not discard the response.
async fn discard(head: &OwnedHead, body: Incoming) {
    // After `Expect: 100-continue`, reading the body would ask the client to send it.
    if !head.headers.contains_key(header::EXPECT) {
        drain(body, REFUSED_BODY_WAIT).await;
    }
}

/// Reads and drops a body, for no longer than `wait`.
async fn drain(mut body: Incoming, wait: Duration) {
    if body.is_end_stream() {
        return;
    }
    let rest = async { while let Some(Ok(_)) = body.frame().await {} };
    let late = async {
        Timer::after(wait).await;
    };
    future::or(rest, late).await;
}

fn assemble(
    response: Response,
    tail: Option<Tail>,
    is_head: bool,
    serving: ActiveRequest,
) -> hyper::Response<ResponseBody> {
    // A streamed response has no known length.
    let length = tail.is_none().then_some(response.body.len());
    let body = match tail {
        _ if is_head => ResponseBody::whole(Vec::new(), serving),
        None => ResponseBody::whole(response.body, serving),
        Some(tail) => ResponseBody::long(response.body, tail, serving),
    };
    let mut assembled = hyper::Response::new(body);
    *assembled.status_mut() =
        StatusCode::from_u16(response.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let headers = assembled.headers_mut();
    for (name, value) in &response.headers {
        if let (Ok(name), Ok(value)) =
            (HeaderName::from_bytes(name.as_bytes()), HeaderValue::from_bytes(value.as_bytes()))
        {
            headers.append(name, value);
        }
    }
    if let Some(length) = length.filter(|_| is_head) {
        headers.insert(header::CONTENT_LENGTH, length.into());
    }
    assembled
}

impl Server {
    pub(crate) fn traffic(&self) -> MutexGuard<'_, Traffic> {
        self.traffic.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Counts a request as in flight until it completes or is cancelled.
struct InFlightGuard {
    server: &'static Server,
    method: Method,
}

impl InFlightGuard {
    fn enter(server: &'static Server, method: Method) -> Result<Self, ConcurrencyLimitReached> {
        server.traffic().begin(method.as_str())?;
        Ok(Self { server, method })
    }
}

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        self.server.traffic().end(self.method.as_str());
    }
}

/// A request's head that can move between threads.
struct OwnedHead {
    method: Method,
    target: String,
    headers: HeaderMap,
}

impl From<Parts> for OwnedHead {
    fn from(parts: Parts) -> Self {
        Self { method: parts.method, target: parts.uri.to_string(), headers: parts.headers }
    }
}

impl OwnedHead {
    /// Borrows the head as the core's type. Header values that are not valid strings are omitted.
    fn with<T>(&self, inspect: impl FnOnce(&Head<'_>) -> T) -> T {
        self.borrow(|value| value.to_str().ok(), inspect)
    }

    /// Like [`with`](Self::with), but omits no header, so that a repeated one is noticed.
    fn with_every_header<T>(&self, inspect: impl FnOnce(&Head<'_>) -> T) -> T {
        self.borrow(|value| Some(str::from_utf8(value.as_bytes()).unwrap_or("?")), inspect)
    }

    fn borrow<T>(
        &self,
        text: impl Fn(&HeaderValue) -> Option<&str>,
        inspect: impl FnOnce(&Head<'_>) -> T,
    ) -> T {
        let headers = self.headers.iter();
        let headers: Vec<(&str, &str)> =
            headers.filter_map(|(name, value)| Some((name.as_str(), text(value)?))).collect();
        inspect(&Head { method: self.method.as_str(), target: &self.target, headers: &headers })
    }
}

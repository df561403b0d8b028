//! Request handling: adapts between tiny_http and the core's [`Site`].

use std::{
    collections::BTreeMap,
    io::{self, Cursor},
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::Ordering::Relaxed},
    thread,
    time::Instant,
};

use campana_config::access::{Actor, Peer};
use campana_core::engine::{Input, RequestError};
use campana_host::{
    access::{AccessControl, Authentication},
    clock,
    log::Log,
    readers::Readers,
    refusals::Refusals,
    response::{self, Rest},
    unwind::log_panic,
    web::WebConfig,
};
use campana_snapshot::metrics::Traffic;
use campana_web::api::{
    Admit, Head, Next, Response, Site,
    frame::{Frame, TICKET},
};
use tiny_http::{HTTPVersion, Header, Request, StatusCode};

use crate::{inner::INNER_MAX, mailbox::Mailbox, streaming::StreamingResponse};

/// The stack size of a request thread. Nesting in decoding and queries is bounded.
pub(crate) const STACK: usize = 1 << 20;

/// The maximum body size of a request and, under access rules, its sender.
type Admitted = (usize, Option<Arc<Actor>>);

/// The request handler, shared by all threads.
pub(crate) struct Server {
    site: Site,
    readers: Readers,
    mailbox: Mailbox,
    traffic: Mutex<Traffic>,
    log: Log,
    refusals: Refusals,
    web: Option<WebConfig>,
    access: Arc<AccessControl>,
    /// The senders of forwarded requests by connection id, until a request thread picks them up.
    actors: Mutex<BTreeMap<u64, Arc<Actor>>>,
    /// Streamed responses by connection id, until the connection picks them up.
    streaming: Mutex<BTreeMap<u64, StreamingResponse>>,
}

impl Server {
    /// Creates the handler for a site. Without `web` there is no authentication.
    pub(crate) fn new(
        site: Site,
        mailbox: Mailbox,
        log: Log,
        web: Option<WebConfig>,
        access: Arc<AccessControl>,
    ) -> Self {
        let get_max = u32::try_from(site.get_max()).unwrap_or(u32::MAX);
        let traffic = Mutex::new(Traffic::new(get_max));
        Self {
            readers: Readers::new(site.clone(), log),
            site,
            mailbox,
            traffic,
            log,
            refusals: Refusals::new(log),
            web,
            access,
            actors: Mutex::default(),
            streaming: Mutex::default(),
        }
    }

    /// Starts the threads that take requests from tiny_http: one for each inner connection, so
    /// that none waits.
    pub(crate) fn start(self: &Arc<Self>, requests: tiny_http::Server) -> io::Result<()> {
        let requests = Arc::new(requests);
        for _ in 0..INNER_MAX {
            let server = self.clone();
            let requests = requests.clone();
            let serve = move || {
                while let Ok(request) = requests.recv() {
                    server.serve(request)
                }
            };
            thread::Builder::new().name("request".into()).stack_size(STACK).spawn(serve)?;
        }
        Ok(())
    }

    /// Returns the TLS and authentication settings of `--web.config.file`, if any.
    pub(crate) fn web(&self) -> Option<&WebConfig> {
        self.web.as_ref()
    }

    fn add_headers(&self, response: Response) -> Response {
        match &self.web {
            Some(web) => web.add_headers(response),
            None => response,
        }
    }

    /// Checks a request head. The error is the response to send without reading the body.
    pub(crate) fn admit(&self, peer: &Peer, head: &Head<'_>) -> Result<Admitted, Response> {
        self.refusals.on_request(head, &self.traffic);
        self.check(peer, head)
            .inspect_err(|response| self.refusals.observe(head, response, &self.traffic))
            .map_err(|response| self.site.with_error_page(head, response))
    }

    /// Returns whether a request may have to wait for other readers of history.
    pub(crate) fn reads_history(&self, head: &Head<'_>) -> bool {
        self.site.reads_history(head)
    }

    /// Returns whether only the ends of the body of a request are kept.
    pub(crate) fn shortens_body(&self, head: &Head<'_>) -> bool {
        self.site.shortens_body(head)
    }

    /// Logs that a request body exceeded its limit.
    pub(crate) fn observe_too_large(&self, head: &Head<'_>) {
        self.refusals.observe(head, &self.site.body_too_large(), &self.traffic);
    }

    fn check(&self, peer: &Peer, head: &Head<'_>) -> Result<Admitted, Response> {
        let web = self.web();
        if let Some(web) = web.filter(|web| web.is_due()) {
            web.reload();
        }
        if self.access.are_tokens_due() {
            self.access.reload_tokens();
        }
        let actor = match self.access.authenticate(web, peer, head)? {
            Authentication::Done(actor) => actor,
            Authentication::Pending(login) => {
                let web = web.expect("only a web configuration has passwords");
                log_panic(self.log, || login.verify(web)).ok_or_else(response::internal_error)??
            }
        };
        let audit = |input| self.mailbox.push(input);
        let admit = match &actor {
            Some(actor) => self.access.admit((&self.site, web), head, actor, audit)?,
            None => self.site.admit(head),
        };
        match admit {
            Admit::Read { body_max } => Ok((body_max, actor)),
            Admit::Respond(response) => {
                self.record(&response, head.method, Instant::now());
                Err(self.add_headers(response))
            }
        }
    }

    /// Returns the response for a request body that exceeded its limit.
    pub(crate) fn too_large(&self) -> Response {
        self.add_headers(self.site.body_too_large())
    }

    fn serve(&self, request: Request) {
        let response = {
            let headers = request.headers().iter();
            let headers: Vec<(&str, &str)> =
                headers.map(|h| (h.field.as_str().as_str(), h.value.as_str())).collect();
            let method = request.method().as_str();
            let head = Head { method, target: request.url(), headers: &headers };
            let ticket = head.header(TICKET).and_then(|ticket| ticket.parse().ok());
            let actor = ticket.and_then(|ticket| self.take_actor(ticket));
            let (response, streaming) = self.respond(&head, b"", actor.as_ref());
            if let (Some(streaming), Some(ticket)) = (streaming, ticket) {
                self.streaming().insert(ticket, streaming);
            }
            response
        };
        // Errors from here on concern only the front end and the client.
        request.respond(assemble(response)).ok();
    }

    /// Serves a request on its connection's thread, which avoids copying its body to
    /// another thread. tiny_http still serializes the response.
    pub(crate) fn serve_here(
        &self,
        frame: &Frame,
        body: &[u8],
        actor: Option<&Arc<Actor>>,
    ) -> (Vec<u8>, Option<StreamingResponse>) {
        let (response, streaming) = frame.with_head(|head| self.respond(head, body, actor));
        let mut out = Vec::with_capacity(512);
        let written =
            assemble(response).raw_print(&mut out, HTTPVersion(1, 1), &[], frame.is_head, None);
        written.expect("writing to a vector cannot fail");
        (out, streaming)
    }

    fn respond(
        &self,
        head: &Head<'_>,
        body: &[u8],
        actor: Option<&Arc<Actor>>,
    ) -> (Response, Option<StreamingResponse>) {
        let begun = Instant::now();
        let result = log_panic(self.log, || self.dispatch(head, body, actor, begun));
        let (response, rest) = result.unwrap_or_else(|| (response::internal_error(), None));
        self.refusals.observe(head, &response, &self.traffic);
        let response = self.site.with_error_page(head, response);
        let method = head.method;
        let streaming = rest.map(|rest| {
            let status = response.status;
            let handler = response.handler.clone();
            let summary = Response { status, handler, ..Response::default() };
            StreamingResponse { rest, response: summary, method: method.to_owned(), begun }
        });
        if streaming.is_none() {
            self.record(&response, method, begun);
        }
        if self.mailbox.is_traced.load(Relaxed) {
            let served = campana_web::api::served(head, &response, begun.elapsed());
            self.mailbox.push(Input::Served(Box::new(served)));
        }
        (self.add_headers(response), streaming)
    }

    /// Stores the sender of the request that a connection is about to forward.
    pub(crate) fn put_actor(&self, ticket: u64, actor: Arc<Actor>) {
        self.actors.lock().unwrap_or_else(PoisonError::into_inner).insert(ticket, actor);
    }

    /// Takes the sender of a connection's request, if there are access rules.
    pub(crate) fn take_actor(&self, ticket: u64) -> Option<Arc<Actor>> {
        self.actors.lock().unwrap_or_else(PoisonError::into_inner).remove(&ticket)
    }

    /// Takes the rest of a connection's response, if it is streamed.
    pub(crate) fn take_streaming(&self, ticket: u64) -> Option<StreamingResponse> {
        self.streaming().remove(&ticket)
    }

    /// Records a finished streamed response in the HTTP metrics.
    pub(crate) fn finish(&self, streaming: &StreamingResponse) {
        self.record(&streaming.response, &streaming.method, streaming.begun);
    }

    fn streaming(&self) -> MutexGuard<'_, BTreeMap<u64, StreamingResponse>> {
        self.streaming.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn dispatch(
        &self,
        head: &Head<'_>,
        body: &[u8],
        actor: Option<&Arc<Actor>>,
        begun: Instant,
    ) -> (Response, Option<Rest>) {
        let Some(in_flight) = InFlightGuard::new(self, head.method) else {
            return (self.site.gate_full(), None);
        };
        let handled = self.site.route(head, body, actor);
        handled.events.iter().for_each(|event| self.log.write(event));
        let rest = || self.site.timeout().map(|limit| limit.saturating_sub(begun.elapsed()));
        let response = match handled.action {
            Next::Respond(response) => response,
            Next::Request(actor, call) => match self.mailbox.call(actor, call, rest()) {
                Ok(reply) => self.site.respond(head, reply.unwrap_or(Err(RequestError::Stopping))),
                Err(_) => self.site.timed_out(),
            },
            Next::Query(query) if query.wants_history(&self.site, clock::wall()).is_some() => {
                // Readers have their own limit, and must not keep other requests out.
                drop(in_flight);
                let (mailbox, timeout) = (self.mailbox.clone(), rest());
                let view = move || mailbox.view(timeout).ok().flatten();
                return self.readers.respond(query, response::accepts_gzip(head), timeout, view);
            }
            Next::Query(query) => match self.mailbox.view(rest()) {
                Ok(Some(view)) => {
                    let packets_dropped = self.mailbox.dropped();
                    let traffic = || self.traffic().clone();
                    return response::respond(
                        &self.site,
                        head,
                        &query,
                        &view,
                        packets_dropped,
                        traffic,
                    );
                }
                Ok(None) => self.site.respond(head, Err(RequestError::Stopping)),
                Err(_) => self.site.timed_out(),
            },
        };
        (response, None)
    }

    fn record(&self, response: &Response, method: &str, begun: Instant) {
        let seconds = begun.elapsed().as_secs_f64();
        let bytes = response.body.len() as u64;
        self.traffic().record(&response.handler, method, response.status, seconds, bytes);
    }

    fn traffic(&self) -> MutexGuard<'_, Traffic> {
        self.traffic.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn assemble(response: Response) -> tiny_http::Response<Cursor<Vec<u8>>> {
    let header = |(name, value): &(&str, _)| Header::from_bytes(*name, AsRef::<str>::as_ref(value));
    let headers = response.headers.iter().filter_map(|line| header(line).ok()).collect();
    let status = StatusCode(response.status);
    let length = response.body.len();
    let body = Cursor::new(response.body);
    // The front end needs `Content-Length` to find the end of a response.
    tiny_http::Response::new(status, headers, body, Some(length), None)
        .with_chunked_threshold(usize::MAX)
}

/// Counts a request as in flight until it completes or panics.
struct InFlightGuard<'a> {
    server: &'a Server,
    method: &'a str,
}

impl<'a> InFlightGuard<'a> {
    fn new(server: &'a Server, method: &'a str) -> Option<Self> {
        server.traffic().begin(method).ok()?;
        Some(Self { server, method })
    }
}

impl Drop for InFlightGuard<'_> {
    fn drop(&mut self) {
        self.server.traffic().end(self.method);
    }
}

//! The HTTP client: requests to receivers over pooled connections.

use std::{
    io::{self, Read as _},
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use campana_client::{
    Exchange, HttpResponse, Redirects, SendError, connection_plan::ConnectionPlan, egress::Egress,
    http::TlsConfig, response::BodyCollector,
};
use ureq::{
    Agent, AsSendBody, Body, Error,
    config::Config,
    http::{HeaderName, HeaderValue, Request, Response},
};

use crate::{
    client::{ConnectionSettings, Connections, leases::Leases, normalized::OVERDUE, to_send_error},
    compress,
    dial::{IDLE_SEND_AGE, IDLE_SENDS_MAX},
    log::Log,
    send_error::{self, connection, deadline_exceeded, invalid},
    trust,
};

/// Maximum agents, each with a connection pool: more than a configuration needs in practice. The
/// least recently used one is evicted.
const AGENTS_MAX: usize = 16;

/// Size of a connection's input and output buffers: enough for a typical notification. ureq's
/// defaults are sized for downloads.
const BUFFER_BYTES: usize = 8 << 10;

/// More than a line of a request's head needs besides its target, or its name and value.
const LINE_OVERHEAD_BYTES: usize = 64;

/// Sends HTTP requests and pools their connections.
pub struct Client {
    /// One agent per set of connection settings, most recently used last.
    agents: Mutex<Vec<(ConnectionSettings, Agent)>>,
    leases: Arc<Leases>,
    egress: Arc<Egress>,
    log: Log,
}

impl Client {
    /// Creates a client that enforces the egress rules.
    pub fn new(egress: Egress, log: Log) -> Self {
        Self { agents: Mutex::default(), leases: Arc::default(), egress: egress.into(), log }
    }

    /// Sends a request with the timeout `within`, or its own timeout if that is shorter.
    pub fn deliver(&self, exchange: Exchange, within: Duration) -> Result<HttpResponse, SendError> {
        let exchange = exchange.signed(trust::sign)?.packed(compress::gzip);
        let within = exchange.timeout.map_or(within, |own| own.min(within));
        let deadline = Instant::now().checked_add(within);
        let mut redirects = Redirects::new(exchange);
        loop {
            let remaining =
                || deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            let deadline =
                redirects.time_limit(remaining).map(|limit| Instant::now() + limit).or(deadline);
            let result = self.send_one(&redirects, deadline);
            if let Some(result) = redirects.advance(result) {
                return result;
            }
        }
    }

    /// Sends the current request and follows no redirect.
    fn send_one(
        &self,
        redirects: &Redirects,
        deadline: Option<Instant>,
    ) -> Result<HttpResponse, SendError> {
        let plan = redirects.request().connection_plan()?;
        self.egress.check_target(&plan)?;
        self.send_over(redirects, &plan, deadline)
            .map_err(|e| send_error::at(&plan.host, plan.port, e))
    }

    fn send_over(
        &self,
        redirects: &Redirects,
        plan: &ConnectionPlan,
        deadline: Option<Instant>,
    ) -> Result<HttpResponse, SendError> {
        let request = redirects.request();
        let agent = self.agent(self.settings(request, plan)?);
        let remaining = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        if remaining.is_some_and(|remaining| remaining.is_zero()) {
            return Err(deadline_exceeded());
        }
        // Whatever breaks this connection has probably broken the idle ones too.
        let discard = || self.leases.revoke(&plan.peer());
        let response = send(&agent, request, plan, remaining).inspect_err(|_| discard())?;
        let mut collector = BodyCollector::new(redirects, head(&response));
        match read(response.into_body(), &mut collector) {
            Ok(()) => Ok(collector.finish()),
            Err(e) => {
                discard();
                collector.break_off(to_send_error(e.into()))
            }
        }
    }

    /// Returns the connection settings of a request. Reads the TLS files if TLS is used.
    fn settings(
        &self,
        exchange: &Exchange,
        plan: &ConnectionPlan,
    ) -> Result<ConnectionSettings, SendError> {
        let mut settings =
            ConnectionSettings { proxy: plan.proxy.clone(), ..ConnectionSettings::default() };
        if plan.needs_tls() {
            let tls = exchange.http.tls.as_ref();
            // ureq supports only HTTP/1.1.
            let protocols = [trust::HTTP1];
            let default = TlsConfig::default();
            let config =
                trust::client(tls.unwrap_or(&default), &protocols, &|it| self.log.write(it));
            settings.tls = Some(config.map_err(connection)?);
            settings.server_name = tls.and_then(|tls| tls.server_name.clone());
        }
        Ok(settings)
    }

    fn agent(&self, settings: ConnectionSettings) -> Agent {
        let mut agents = self.agents.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(at) = agents.iter().position(|(known, _)| *known == settings) {
            let found = agents.remove(at);
            let agent = found.1.clone();
            agents.push(found);
            return agent;
        }
        let config = Config::builder()
            .http_status_as_error(false)
            .max_redirects(0)
            .proxy(None)
            .user_agent("")
            .accept("")
            .accept_encoding("")
            .input_buffer_size(BUFFER_BYTES)
            .output_buffer_size(BUFFER_BYTES)
            .max_idle_connections(IDLE_SENDS_MAX)
            .max_idle_connections_per_host(IDLE_SENDS_MAX)
            .max_idle_age(IDLE_SEND_AGE)
            .build();
        let (egress, leases) = (self.egress.clone(), self.leases.clone());
        let agent = Connections { settings: settings.clone(), egress, leases }.into_agent(config);
        if agents.len() == AGENTS_MAX {
            agents.remove(0);
        }
        agents.push((settings, agent.clone()));
        agent
    }
}

fn send(
    agent: &Agent,
    exchange: &Exchange,
    plan: &ConnectionPlan,
    remaining: Option<Duration>,
) -> Result<Response<Body>, SendError> {
    let mut head = Request::builder().method(exchange.method).uri(exchange.url.expose());
    // ureq would omit a default port that the URL has, and Go does not. Values are passed as bytes,
    // because a string would have to be ASCII.
    head = head.header("Host", plan.authority.as_bytes());
    for (name, value) in &exchange.headers {
        head = head.header(&**name, value.expose().as_bytes());
    }
    if let Some(value) = plan.proxy_authorization() {
        head = head.header("Proxy-Authorization", value.expose().as_bytes());
    }
    let unusable = |_| invalid("the request cannot be sent as HTTP");
    let response = if exchange.method == "GET" || exchange.method == "HEAD" {
        run(agent, head.body(()).map_err(unusable)?, remaining)
    } else {
        // ureq would put its own before `Host`.
        let head = head.header("Content-Length", exchange.body.len());
        run(agent, head.body(&*exchange.body).map_err(unusable)?, remaining)
    };
    response.map_err(to_send_error)
}

fn run(
    agent: &Agent,
    request: Request<impl AsSendBody>,
    remaining: Option<Duration>,
) -> Result<Response<Body>, Error> {
    // Each line of the head must fit into the output buffer. A request that needs a larger one
    // gets a connection of its own.
    let lines = request.headers().iter().map(|(name, value)| name.as_str().len() + value.len());
    let target = request.uri().path_and_query().map_or(0, |target| target.as_str().len());
    let longest = lines.fold(target, usize::max) + LINE_OVERHEAD_BYTES;
    let configured = agent.configure_request(request).timeout_global(remaining);
    agent.run(configured.output_buffer_size(longest.max(BUFFER_BYTES)).build())
}

/// Converts the status and headers of a response, leaving the body empty.
fn head(response: &Response<Body>) -> HttpResponse {
    let line = |(name, value): (&HeaderName, &HeaderValue)| {
        (name.as_str().to_owned(), String::from_utf8_lossy(value.as_bytes()).into_owned())
    };
    let headers = response.headers().iter().map(line).collect();
    HttpResponse { status: response.status().as_u16(), headers, body: Vec::new() }
}

/// Reads a body for as long as the collector wants it. ureq closes the connection of a body that
/// is dropped before its end.
fn read(body: Body, collector: &mut BodyCollector<'_>) -> io::Result<()> {
    let mut reader = body.into_reader();
    let mut buffer = [0; BUFFER_BYTES];
    while collector.wants_more() {
        match reader.read(&mut buffer) {
            Ok(0) => break,
            Ok(count) => collector.on_data(&buffer[..count]),
            Err(e) if e.kind() == OVERDUE => collector.on_overdue(),
            Err(e) => return Err(e),
        }
    }
    Ok(())
}

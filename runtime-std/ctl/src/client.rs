//! The HTTP client: one server, one deadline for all of a command's requests.

use std::{
    env, fmt,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use campana_client::{
    Environment, HttpConfig, Secret, SecretSource,
    connection_plan::ConnectionPlan,
    http::{Auth, ProxyConfig, TextSource},
    proxy::Proxies,
};
use campana_config::{Origin, settings::ENVIRONMENT};
use campana_core::{
    label::quote::quote,
    time::{Timestamp, http_date},
};
use campana_host::{
    client::{self, ConnectionSettings},
    dial::IDLE_SEND_AGE,
    files, trust,
};
use campana_template::escape_query;
use serde::Deserialize;
use ureq::{
    Agent,
    http::{HeaderMap, Request},
};

use crate::{
    address::Address,
    session::{Failure, Session, now},
    source,
};

/// The maximum size of a response: far more than the alerts of any server.
const RESPONSE_BYTES_MAX: u64 = 1 << 30;

/// The clock skew above which a warning is printed.
const SKEW_MAX: Duration = Duration::from_secs(60);

/// The maximum number of redirects per request.
const REDIRECTS_MAX: u32 = 10;

/// A client for the API of one server.
pub(crate) struct Client {
    agent: Agent,
    address: Address,
    headers: Vec<(String, String)>,
    deadline: Instant,
    /// How far this host's clock is ahead of the server's, in seconds, as of the last response.
    ahead: Mutex<Option<i64>>,
}

/// A response from the server.
pub(crate) struct Response {
    /// The status.
    pub(crate) status: u16,
    /// The body.
    pub(crate) body: String,
    pub(crate) headers: HeaderMap,
    /// The request URL, for messages.
    url: String,
}

/// A response whose body may be binary.
struct RawResponse {
    status: u16,
    body: Vec<u8>,
    headers: HeaderMap,
    url: String,
}

impl Client {
    /// Creates a client from the session's flags.
    pub(crate) fn new(session: &Session) -> Result<Self, Failure> {
        let address = Address::parse(session.text("alertmanager.url"))?;
        let http = match session.optional("http.config.file") {
            Some(_) if address.user.is_some() => {
                return Err("basic authentication is given in both --http.config.file and \
                            --alertmanager.url; remove one"
                    .to_owned());
            }
            Some(path) => Some(read_http_config(path)?),
            None => None,
        };
        // An HTTP config file is authoritative; without one, the environment sets the proxy.
        let http = http.unwrap_or_else(|| {
            let proxy = ProxyConfig { from_environment: true, ..ProxyConfig::default() };
            HttpConfig { proxy, ..HttpConfig::default() }
        });
        let plan = plan(&address, &http)?;
        let mut headers = headers(&http)?;
        if let Some(value) = plan.proxy_authorization() {
            headers.push(("Proxy-Authorization".to_owned(), value.expose().to_owned()));
        }
        if let Some((name, password)) = &address.user {
            headers.push(basic(name, password));
        }
        let config = ureq::config::Config::builder()
            .http_status_as_error(false)
            .max_redirects(if http.follow_redirects { REDIRECTS_MAX } else { 0 })
            .max_redirects_will_error(http.follow_redirects)
            .proxy(None)
            .user_agent(format!("campanactl/{}", env!("CARGO_PKG_VERSION")))
            .max_idle_age(IDLE_SEND_AGE)
            .build();
        let tls = http.tls.as_ref().map(|tls| trust::client(tls, &[], &|_| {})).transpose()?;
        let server_name = http.tls.as_ref().and_then(|tls| tls.server_name.clone());
        let settings = ConnectionSettings { proxy: plan.proxy, tls, server_name };
        let agent = client::agent(config, settings);
        let within = session.duration("timeout").unwrap_or_default();
        let deadline = Instant::now() + within.min(Duration::from_secs(86_400 * 365));
        Ok(Self { agent, address, headers, deadline, ahead: Mutex::new(None) })
    }

    /// Allows this much time from now, unless the user has set `--timeout`.
    pub(crate) fn with_default_timeout(mut self, session: &Session, timeout: Duration) -> Self {
        if session.given("timeout").is_none() {
            self.deadline = Instant::now() + timeout;
        }
        self
    }

    /// Sends a GET request for an API path, such as `/alerts?active=true`.
    pub(crate) fn get(&self, path: &str) -> Result<Response, Failure> {
        self.send("GET", path, None)
    }

    /// Posts JSON.
    pub(crate) fn post(&self, path: &str, body: &str) -> Result<Response, Failure> {
        self.send("POST", path, Some(body))
    }

    /// Sends a DELETE request for an API path.
    pub(crate) fn delete(&self, path: &str) -> Result<Response, Failure> {
        self.send("DELETE", path, None)
    }

    /// Downloads a file from an API path.
    pub(crate) fn download(&self, path: &str) -> Result<Vec<u8>, Failure> {
        let RawResponse { status, body: bytes, headers, url } =
            self.exchange("GET", path, "*/*", None)?;
        if status == 200 {
            return Ok(bytes);
        }
        let body = String::from_utf8_lossy_owned(bytes);
        let path = path.split('?').next().unwrap_or(path);
        Response { status, body, headers, url }.check(&format!("GET {path}"))?;
        Ok(Vec::new())
    }

    fn send(&self, method: &str, path: &str, body: Option<&str>) -> Result<Response, Failure> {
        let RawResponse { status, body, headers, url } =
            self.exchange(method, path, "application/json", body)?;
        let body = String::from_utf8(body)
            .map_err(|_| format!("{method} {}: the response is not valid UTF-8", quote(&url)))?;
        Ok(Response { status, body, headers, url })
    }

    /// Makes a request.
    fn exchange(
        &self,
        method: &str,
        path: &str,
        accepts: &str,
        body: Option<&str>,
    ) -> Result<RawResponse, Failure> {
        // The management endpoints and the metrics are outside the API.
        let api = if path.starts_with("/-/") || path == "/metrics" { "" } else { "/api/v2" };
        let url = format!("{}{api}{path}", self.address.url);
        let verb = format!("{}{}", &method[..1], method[1..].to_ascii_lowercase());
        let failed = |why: &str| format!("{verb} {}: {why}", quote(&url));
        let rest = self.deadline.saturating_duration_since(Instant::now());
        if rest.is_zero() {
            return Err(failed("context deadline exceeded"));
        }
        let mut head = Request::builder().method(method).uri(&url);
        head = head.header("Accept", accepts);
        for (name, value) in &self.headers {
            // A string would have to be ASCII.
            head = head.header(name, value.as_bytes());
        }
        let run = || match body {
            Some(body) => {
                let head = head.header("Content-Type", "application/json");
                let request = head.body(body)?;
                self.agent
                    .run(self.agent.configure_request(request).timeout_global(Some(rest)).build())
            }
            None => {
                let request = head.body(())?;
                self.agent
                    .run(self.agent.configure_request(request).timeout_global(Some(rest)).build())
            }
        };
        let mut response = run().map_err(|e| failed(&client::to_send_error(e).message))?;
        if let Some(theirs) =
            response.headers().get("date").and_then(|d| http_date::parse(d.to_str().ok()?))
        {
            let ahead = now().parts().0.saturating_sub(theirs.parts().0);
            *self.ahead.lock().unwrap_or_else(PoisonError::into_inner) = Some(ahead);
        }
        let status = response.status().as_u16();
        let read = response.body_mut().with_config().limit(RESPONSE_BYTES_MAX).read_to_vec();
        let body = read.map_err(|e| failed(&client::to_send_error(e).message))?;
        Ok(RawResponse { status, body, headers: response.into_parts().0.headers, url })
    }

    /// Returns the server's URL, without credentials.
    pub(crate) fn url(&self) -> &str {
        &self.address.url
    }

    /// Estimates the server's time from the last response. The `Date` header has whole seconds, so
    /// the estimate is made a second early, to keep it out of the server's future.
    pub(crate) fn server_time(&self) -> Timestamp {
        let ahead = *self.ahead.lock().unwrap_or_else(PoisonError::into_inner);
        let ahead = ahead.unwrap_or(0).saturating_add(1);
        let span = Duration::from_secs(ahead.unsigned_abs());
        if ahead > 0 { now() - span } else { now() + span }
    }

    /// Returns how many seconds this host's clock is ahead of the server's, if the skew is large.
    pub(crate) fn skew(&self) -> Option<i64> {
        let ahead = *self.ahead.lock().unwrap_or_else(PoisonError::into_inner);
        ahead.filter(|seconds| seconds.unsigned_abs() > SKEW_MAX.as_secs())
    }

    /// Warns if clock skew makes times from this host's clock wrong for the server.
    pub(crate) fn warn_of_skew(&self, session: &Session) {
        if let Some(ahead) = self.skew() {
            let span = Duration::from_secs(ahead.unsigned_abs());
            let span = campana_core::time::duration::format_go_duration(span);
            let side = if ahead > 0 { "ahead of" } else { "behind" };
            session.hint(format_args!(
                "this host's clock is {span} {side} the server's; start and end are computed \
                 from this host's clock, so pass --start and --end, or correct the clock"
            ));
        }
    }
}

impl Response {
    /// Parses the body as JSON if the request succeeded. `operation` names the request in messages,
    /// such as `GET /alerts`.
    pub(crate) fn json<T: for<'de> Deserialize<'de>>(&self, operation: &str) -> Result<T, Failure> {
        self.check(operation)?;
        serde_json::from_str(&self.body).map_err(|e| {
            let is_page = self.body.trim_start().starts_with('<');
            let hint = if is_page {
                "; it is an HTML page, so the URL may be wrong or a proxy requires a login"
            } else {
                ""
            };
            format!(
                "the response from {} is not a valid Alertmanager API response: {e}{hint}",
                self.url
            )
        })
    }

    /// Checks that the request succeeded.
    pub(crate) fn check(&self, operation: &str) -> Result<(), Failure> {
        if self.status == 200 {
            return Ok(());
        }
        Err(format!("[{operation}][{}] {}", self.status, self.reason()))
    }

    /// Returns the reason that the server gives for an error status.
    fn reason(&self) -> String {
        let body = self.body.trim();
        if let Ok(text) = serde_json::from_str::<String>(body) {
            return quote(&text);
        }
        #[derive(Deserialize)]
        struct ErrorBody {
            message: String,
        }
        if let Ok(ErrorBody { message }) = serde_json::from_str(body) {
            return message;
        }
        match self.status {
            _ if body.starts_with('<') => {
                "the response is an HTML page, so the URL may be wrong or a proxy responded"
                    .to_owned()
            }
            401 => "the server requires authentication; see --http.config.file".to_owned(),
            403 => format!("forbidden: {}", first_line(body)),
            404 if body.is_empty() => "not found".to_owned(),
            300..=399 => {
                "the server responded with a redirect; check --alertmanager.url".to_owned()
            }
            _ if body.is_empty() => "empty response body".to_owned(),
            _ => first_line(body).to_owned(),
        }
    }
}

/// Returns the first line of a response body, truncated to fit into a message.
fn first_line(body: &str) -> &str {
    let line = body.lines().next().unwrap_or_default();
    match line.char_indices().nth(300) {
        Some((end, _)) => &line[..end],
        None => line,
    }
}

fn read_http_config(path: &str) -> Result<HttpConfig, Failure> {
    source::check(path)?;
    let text = source::read(path)?;
    let directory = path.rsplit_once('/').map_or("", |(directory, _)| directory);
    campana_config::http_client(&text, &Origin { file: path, directory })
        .map_err(|e| format!("failed to load HTTP config file: {e}"))
}

/// Returns the connection target for the server, with the proxy that the settings select for it.
fn plan(address: &Address, http: &HttpConfig) -> Result<ConnectionPlan, Failure> {
    let known = ENVIRONMENT.iter().filter_map(|name| Some((*name, env::var(name).ok()?)));
    let known = known.filter(|(_, value)| !value.is_empty());
    let environment: Environment =
        known.map(|(name, value)| (name.to_owned(), Secret::new(value))).collect();
    let proxies = Proxies::new(&http.proxy, &environment)?;
    let mut plan = ConnectionPlan::new(&address.url, None).map_err(|e| e.to_string())?;
    plan.proxy = proxies.of(plan.https, &plan.host, plan.port).cloned();
    Ok(plan)
}

/// The headers that every request carries.
fn headers(http: &HttpConfig) -> Result<Vec<(String, String)>, Failure> {
    let mut all = Vec::new();
    match &http.auth {
        Auth::None => {}
        Auth::Basic { username, password } => {
            let name = username.as_ref().map(text).transpose()?.unwrap_or_default();
            let password = password.as_ref().map(secret).transpose()?.unwrap_or_default();
            all.push(basic(&name, &password));
        }
        Auth::Scheme { kind, credentials } => {
            let credentials = credentials.as_ref().map(secret).transpose()?.unwrap_or_default();
            all.push(("Authorization".to_owned(), format!("{kind} {credentials}")));
        }
        Auth::OAuth2(_) => {
            return Err("oauth2 is not supported by this tool; fetch a token and set \
                        authorization.credentials_file"
                .to_owned());
        }
    }
    for (name, header) in &http.headers {
        let own = header.values.iter().map(|value| Ok(value.to_string()));
        let secrets = header.secrets.iter().map(|value| Ok(value.expose().to_owned()));
        let files = header.files.iter().map(|path| read_text(path));
        for value in own.chain(secrets).chain(files) {
            all.push((name.to_string(), value?));
        }
    }
    Ok(all)
}

fn basic(name: &str, password: &str) -> (String, String) {
    let credentials = STANDARD.encode(format!("{name}:{password}"));
    ("Authorization".to_owned(), format!("Basic {credentials}"))
}

fn text(source: &TextSource) -> Result<String, Failure> {
    match source {
        TextSource::Inline(text) => Ok(text.to_string()),
        TextSource::File(path) => read_text(path),
    }
}

fn secret(source: &SecretSource) -> Result<String, Failure> {
    match source {
        SecretSource::Inline(text) => Ok(text.expose().to_owned()),
        SecretSource::File(path) => read_text(path),
    }
}

fn read_text(path: &str) -> Result<String, Failure> {
    let text = files::read_text(path).map_err(|e| format!("unable to read file {path}: {e}"))?;
    Ok(text.trim().to_owned())
}

/// The query of a request: names and values in the order given.
#[derive(Default)]
pub(crate) struct Query(String);

impl Query {
    /// Adds a pair.
    pub(crate) fn push(&mut self, name: &str, value: &str) {
        self.0.push(if self.0.is_empty() { '?' } else { '&' });
        self.0.push_str(name);
        self.0.push('=');
        self.0.push_str(&escape_query(value));
    }
}

impl fmt::Display for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

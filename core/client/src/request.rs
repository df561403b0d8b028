//! Builds an HTTP request, applies `http_config` to it, and classifies the response.

mod retry_after;

use alloc::{format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use campana_base::time::Timestamp;

use crate::{
    Environment, Exchange, FailureReason, HttpConfig, HttpResponse, Outcome, Secret,
    files::Files,
    header::{self, canonical},
    http::{Auth, TextSource},
    outcome::fail,
    proxy::Proxies,
    redactor::{ERROR_DETAIL_BYTES_MAX, Redactor, shorten},
    url::Target,
};

/// The largest `Retry-After` that is read from a response. Deliveries wait for a minute at most.
pub const RETRY_AFTER_MAX: Duration = Duration::from_secs(600);

/// An HTTP request before `http_config` is applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The method.
    pub method: &'static str,
    /// The URL.
    pub url: Secret,
    /// `Content-Type`; omitted if empty.
    pub content_type: &'static str,
    /// `User-Agent`, if it differs from the default.
    pub user_agent: Option<&'static str>,
    /// Request-specific headers. `Authorization` here overrides the configured one.
    pub headers: Vec<(&'static str, Secret)>,
    /// The body, which the exchange shares.
    pub body: Arc<[u8]>,
    /// Secrets in the request to redact from error messages, even if the server echoes them.
    pub secrets: Vec<Secret>,
    /// Whether errors may quote the segments of the path, because they are names and not keys.
    pub has_public_path: bool,
    /// The integration's timeout for one attempt.
    pub timeout: Option<Duration>,
    /// The prefix of error messages, including the trailing space.
    pub prefix: String,
    /// Whether a broken or refused connection is retried.
    pub retries_transport: bool,
    /// Whether the body of a 2xx response is needed. If so, a body that is cut off counts as a
    /// broken connection; otherwise the status alone decides.
    pub reads_answer: bool,
}

impl Request {
    /// Creates a request without a body.
    pub fn new(method: &'static str, url: impl Into<Arc<str>>) -> Self {
        Self {
            method,
            url: Secret::new(url),
            content_type: "application/json",
            user_agent: None,
            headers: Vec::new(),
            body: Arc::default(),
            secrets: Vec::new(),
            has_public_path: false,
            timeout: None,
            prefix: String::new(),
            retries_transport: true,
            reads_answer: false,
        }
    }

    /// Creates a `POST` with a JSON body, and appends a line feed as Go does.
    pub fn post_json(url: impl Into<Arc<str>>, json: String) -> Self {
        let mut body = json;
        if !body.ends_with('\n') {
            body.push('\n');
        }
        Self { body: body.as_bytes().into(), ..Self::new("POST", url) }
    }

    /// Adds a secret to redact from error messages.
    #[must_use]
    pub fn secret(mut self, text: impl Into<Arc<str>>) -> Self {
        self.secrets.push(Secret::new(text));
        self
    }

    /// Adds a header.
    #[must_use]
    pub fn header(mut self, name: &'static str, value: impl Into<Arc<str>>) -> Self {
        self.headers.push((name, Secret::new(value)));
        self
    }
}

/// The sender of a request, with its HTTP client settings.
#[derive(Clone, Copy, Debug)]
pub struct Sender<'a> {
    /// The sender's name in error messages.
    pub name: &'static str,
    /// The HTTP client settings.
    pub http: &'a Arc<HttpConfig>,
    /// `User-Agent`, unless the request has its own.
    pub user_agent: &'a Arc<str>,
    /// The process's environment, which may name proxies.
    pub environment: &'a Environment,
}

/// Builds the outgoing request, and adds its secrets to `redactor`.
///
/// The headers are `Content-Type`, `User-Agent`, `Authorization`, the integration's own and the
/// configured ones. The precedence for `Authorization` is `token`, the integration's own header,
/// the user in the URL, and then the configured credentials, as in Go.
///
/// # Errors
/// The outcome of the attempt, if the URL or a header is invalid. An invalid header value is
/// retryable, since it may come from a file that can be corrected.
pub fn exchange(
    request: &Request,
    sender: &Sender<'_>,
    files: &Files,
    token: Option<&Secret>,
    redactor: &mut Redactor,
) -> Result<Exchange, Outcome> {
    let error_prefix =
        || format!("{}{} \"<redacted>\"", request.prefix, go_method_name(request.method));
    let target = Target::parse(request.url.expose())
        .map_err(|error| fail(format!("{}: {error}", error_prefix())))?;
    let http = sender.http;
    redactor.add_url(request.url.expose());
    redactor.add_url(&target.url);
    if !request.has_public_path {
        redactor.add_path_keys(&target.url);
    }
    request.secrets.iter().for_each(|secret| redactor.add(secret.expose()));
    let mut headers: Vec<(Arc<str>, Secret)> = Vec::with_capacity(3 + http.headers.len());
    if !request.content_type.is_empty() {
        headers.push((Arc::from("Content-Type"), Secret::new(request.content_type)));
    }
    let user_agent = request.user_agent.map_or_else(|| sender.user_agent.clone(), Arc::from);
    headers.push((Arc::from("User-Agent"), Secret::new(user_agent)));
    let is_own = |name: &str| name == "Authorization";
    if let Some(token) = token {
        redactor.add(token.expose().rsplit(' ').next().unwrap_or_default());
        headers.push((Arc::from("Authorization"), token.clone()));
    } else if !request.headers.iter().any(|(name, _)| is_own(name))
        && let Some(value) = authorization(&target, http, files, redactor)
    {
        headers.push((Arc::from("Authorization"), Secret::new(value)));
    }
    for (name, value) in request.headers.iter().filter(|(name, _)| token.is_none() || !is_own(name))
    {
        redactor.add(value.expose().rsplit(' ').next().unwrap_or_default());
        headers.push((Arc::from(*name), value.clone()));
    }
    add_configured(&mut headers, http, files, redactor);
    let proxies = Proxies::new(&http.proxy, sender.environment)
        .map_err(|error| fail(format!("{}: {error}", error_prefix())))?;
    proxies.secrets().for_each(|secret| redactor.add(secret));
    for (name, value) in &headers {
        header::check_line(name, value.expose())
            .map_err(|outcome| outcome.with_prefix(&format!("{}: ", error_prefix())))?;
    }
    Ok(Exchange {
        method: request.method,
        url: Secret::new(target.url),
        headers,
        body: request.body.clone(),
        timeout: request.timeout,
        http: http.clone(),
        proxies: Arc::new(proxies),
        reads_answer: request.reads_answer,
        signing: None,
        gzip: false,
    })
}

/// Returns a method as Go's errors write it: `Post`.
pub fn go_method_name(method: &str) -> String {
    let (first, rest) = method.split_at(method.len().min(1));
    format!("{first}{}", rest.to_ascii_lowercase())
}

/// Classifies a response.
///
/// 2xx is success. 5xx, 429 and the codes in `also_retry` are retried; every other code is a
/// permanent failure. After a 429, Alertmanager gives up for some services, and the alert waits for
/// the group's next flush. `now` is needed because `Retry-After` may be a date.
pub fn classify_response(
    now: Timestamp,
    response: &HttpResponse,
    redactor: &Redactor,
    also_retry: &[u16],
    detail: &str,
) -> Outcome {
    let status = response.status;
    if (200..300).contains(&status) {
        return Outcome::Delivered;
    }
    let retry_after = requested_wait(now, response);
    let mut error = format!("unexpected status code {status}");
    if !detail.is_empty() {
        error.push_str(": ");
        error.push_str(&shorten(redactor.hide(detail), ERROR_DETAIL_BYTES_MAX));
    }
    let cause = FailureReason::of_status(status);
    let is_retryable =
        (500..600).contains(&status) || status == 429 || also_retry.contains(&status);
    if is_retryable {
        Outcome::Retry { error, cause, retry_after }
    } else {
        Outcome::Fail { error, cause }
    }
}

/// Returns the wait that the `Retry-After` header of a response asks for.
pub fn requested_wait(now: Timestamp, response: &HttpResponse) -> Option<Duration> {
    let wait = retry_after::parse(response.header("retry-after")?, now)?;
    Some(wait.min(RETRY_AFTER_MAX))
}

fn authorization(
    target: &Target,
    http: &HttpConfig,
    files: &Files,
    redactor: &mut Redactor,
) -> Option<String> {
    let value = match (&target.user, &http.auth) {
        (Some((user, password)), _) => {
            redactor.add(password);
            basic(user, password)
        }
        (None, Auth::None) => return None,
        (None, Auth::Basic { username, password }) => {
            let username = match username {
                None => "",
                Some(TextSource::Inline(text)) => text,
                Some(TextSource::File(path)) => files.content(path),
            };
            let password = password.as_ref().map_or("", |source| files.secret(source));
            redactor.add(password);
            basic(username, password)
        }
        (None, Auth::Scheme { kind, credentials }) => {
            let credentials = credentials.as_ref().map_or("", |source| files.secret(source));
            redactor.add(credentials);
            format!("{kind} {credentials}")
        }
        // The caller passes in the access token.
        (None, Auth::OAuth2(_)) => return None,
    };
    redactor.add(value.rsplit(' ').next().unwrap_or_default());
    Some(value)
}

fn basic(user: &str, password: &str) -> String {
    format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))
}

fn add_configured(
    headers: &mut Vec<(Arc<str>, Secret)>,
    http: &HttpConfig,
    files: &Files,
    redactor: &mut Redactor,
) {
    for (name, header) in &http.headers {
        let name: Arc<str> = canonical(name).into();
        for value in &header.values {
            redactor.add_header_keys(value);
            headers.push((name.clone(), Secret::new(value.clone())));
        }
        for secret in &header.secrets {
            redactor.add(secret.expose());
            redactor.add_header_keys(secret.expose());
            headers.push((name.clone(), secret.clone()));
        }
        for path in &header.files {
            redactor.add(files.content(path));
            redactor.add_header_keys(files.content(path));
            headers.push((name.clone(), Secret::new(files.content(path))));
        }
    }
}

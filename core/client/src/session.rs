//! A state machine for a sequence of HTTP requests that share one `http_config`. It reads the
//! configured files, obtains an access token for each request that needs one, and interprets each
//! response or transport error.

use alloc::{
    boxed::Box,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::fmt;

use campana_base::time::{Timestamp, duration::format_go_duration};

use crate::{
    Exchange, HttpResponse, Outcome, Request, Secret, SendError, SendErrorKind, Sender,
    files::Files,
    http::Auth,
    oauth2::{AuthStyle, Client, RequestContext, TokenResult},
    outcome::{FailureReason, fail, retry},
    redactor::{ERROR_DETAIL_BYTES_MAX, Redactor, shorten},
    request,
    secret::MASK,
    secret_cache::{Exclusive, SecretCache},
};

/// Maximum bytes of a receiver's response that the event loop processes inline.
pub const LIGHT_RESPONSE_BYTES_MAX: usize = 16 << 10;

/// An input of a [`HttpSession`].
#[derive(Clone)]
pub enum SessionInput {
    /// The file's content, or why it could not be read.
    File(Result<Vec<u8>, String>),
    /// The result of the HTTP exchange.
    Sent(Result<HttpResponse, SendError>),
    /// The initial input.
    Start,
}

impl SessionInput {
    /// Returns whether the input is cheap to process.
    #[doc(hidden)]
    pub fn is_light(&self) -> bool {
        match self {
            Self::Start | Self::Sent(Err(_)) => true,
            Self::Sent(Ok(response)) => response.body.len() <= LIGHT_RESPONSE_BYTES_MAX,
            // The file may contain a template.
            Self::File(_) => false,
        }
    }
}

/// Files mostly hold secrets, so their content is not shown.
impl fmt::Debug for SessionInput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(content) => {
                f.debug_tuple("File").field(&content.as_ref().map(|_| MASK)).finish()
            }
            Self::Sent(result) => f.debug_tuple("Sent").field(result).finish(),
            Self::Start => f.write_str("Start"),
        }
    }
}

/// The next action that a [`HttpSession`] needs.
#[derive(Debug)]
pub enum Next {
    /// Read this file.
    Read(Arc<str>),
    /// Perform this HTTP exchange.
    Send(Exchange),
    /// The files have been read, or this response has arrived. The caller sends the next request or
    /// finishes.
    Turn(Option<HttpResponse>),
    /// Finished, with this outcome.
    Done(Outcome),
}

/// The state of a sequence of requests to one server. It is plain data between steps.
#[derive(Clone, Debug)]
pub struct HttpSession {
    /// The wall-clock time at the start.
    #[doc(hidden)]
    pub now: Timestamp,
    /// A number unique to this session.
    #[doc(hidden)]
    pub nonce: u64,
    /// The cache left by earlier sessions, with the changes of this one.
    #[doc(hidden)]
    pub memory: Arc<SecretCache>,
    #[doc(hidden)]
    pub files: Files,
    #[doc(hidden)]
    pub hidden: Redactor,
    /// The request that is awaiting a response.
    request: Option<Box<Request>>,
    /// The token request in flight, which precedes `request`.
    token_request: Option<AuthStyle>,
    /// The access token for a protocol other than HTTP, such as SMTP.
    #[doc(hidden)]
    pub token: Option<Secret>,
    /// Whether the token was fetched during this session.
    is_fresh: bool,
    /// Whether `memory` has changed.
    is_memory_changed: bool,
}

impl HttpSession {
    /// Creates a session that starts by reading `files`.
    pub fn new(now: Timestamp, nonce: u64, memory: Arc<SecretCache>, files: Files) -> Self {
        Self {
            now,
            nonce,
            memory,
            files,
            hidden: Redactor::default(),
            request: None,
            token_request: None,
            token: None,
            is_fresh: false,
            is_memory_changed: false,
        }
    }

    /// Handles an input and returns the next action.
    pub fn feed(&mut self, sender: &Sender<'_>, fed: SessionInput) -> Next {
        match fed {
            // An attempt starts over if it has waited for another one to fetch the token.
            SessionInput::Start => self.token_request = None,
            SessionInput::File(content) => {
                if let Err(outcome) = self.files.put(content) {
                    return Next::Done(outcome);
                }
            }
            SessionInput::Sent(Ok(response)) => return self.on_response(sender, response),
            SessionInput::Sent(Err(error)) => {
                return Next::Done(self.on_transport_error(sender, &error));
            }
        }
        match self.files.missing() {
            Some(path) => Next::Read(path),
            None => Next::Turn(None),
        }
    }

    /// Sends a request, after fetching an access token if it needs one.
    pub fn send(&mut self, sender: &Sender<'_>, request: Box<Request>) -> Next {
        self.request = Some(request);
        self.send_with(sender, None)
    }

    /// Obtains an access token for a protocol other than HTTP, and stores it in `token`.
    #[doc(hidden)]
    pub fn fetch_token(&mut self, sender: &Sender<'_>) -> Next {
        self.request = None;
        let Auth::OAuth2(config) = &sender.http.auth else { return Next::Turn(None) };
        let client = Client::new(config, &self.files);
        if let Some(token) = client.recall(&self.memory, self.now) {
            self.token = Some(token);
            return Next::Turn(None);
        }
        let first_style = client.first_style(&self.memory, self.now);
        self.request_token(sender, first_style)
    }

    /// Discards the token of [`fetch_token`](Self::fetch_token), which was refused.
    #[doc(hidden)]
    pub fn forget_token(&mut self, sender: &Sender<'_>) {
        if let Auth::OAuth2(config) = &sender.http.auth {
            self.remember(Client::new(config, &self.files).forget(&self.memory));
            self.token = None;
        }
    }

    /// Returns how the last request is serialized, if it is one for a token.
    #[doc(hidden)]
    pub fn exclusive(&self, sender: &Sender<'_>) -> Option<Exclusive> {
        let Auth::OAuth2(config) = &sender.http.auth else { return None };
        self.token_request.map(|_| Client::new(config, &self.files).exclusive())
    }

    /// Returns the cache for the next session, if this one has changed it.
    pub fn learned(&self) -> Option<&SecretCache> {
        self.is_memory_changed.then_some(&self.memory)
    }

    fn send_with(&mut self, sender: &Sender<'_>, token: Option<Secret>) -> Next {
        let Some(request) = &self.request else { return Next::Turn(None) };
        let token = match &sender.http.auth {
            Auth::OAuth2(config) if token.is_none() => {
                let client = Client::new(config, &self.files);
                match client.recall(&self.memory, self.now) {
                    Some(token) => Some(token),
                    None => {
                        let first_style = client.first_style(&self.memory, self.now);
                        return self.request_token(sender, first_style);
                    }
                }
            }
            _ => token,
        };
        match request::exchange(request, sender, &self.files, token.as_ref(), &mut self.hidden) {
            Ok(exchange) => Next::Send(exchange),
            Err(outcome) => Next::Done(outcome.with_cause(FailureReason::RequestError)),
        }
    }

    /// Sends a token request.
    fn request_token(&mut self, sender: &Sender<'_>, token_request: AuthStyle) -> Next {
        let Auth::OAuth2(config) = &sender.http.auth else { return Next::Turn(None) };
        let request = self.request.as_deref();
        let context = RequestContext {
            environment: sender.environment,
            user_agent: request.and_then(|it| it.user_agent).unwrap_or(sender.user_agent),
            timeout: request.and_then(|it| it.timeout),
            now: self.now,
            nonce: self.nonce,
            memory: &self.memory,
        };
        match Client::new(config, &self.files).request_token(
            token_request,
            &context,
            &mut self.hidden,
        ) {
            Ok(exchange) => {
                self.token_request = Some(token_request);
                Next::Send(exchange)
            }
            Err(why) => {
                let error = format!("{}{why}", self.error_prefix());
                Next::Done(fail(error).with_cause(FailureReason::RequestError))
            }
        }
    }

    /// Handles a response from the token endpoint or from the target server.
    fn on_response(&mut self, sender: &Sender<'_>, response: HttpResponse) -> Next {
        let Auth::OAuth2(config) = &sender.http.auth else { return Next::Turn(Some(response)) };
        let client = Client::new(config, &self.files);
        if let Some(token_request) = self.token_request.take() {
            return match client.read(token_request, &response, &self.memory, self.now) {
                TokenResult::Token(token, memory) => {
                    self.remember(memory);
                    self.is_fresh = true;
                    if self.request.is_none() {
                        self.token = Some(token);
                        return Next::Turn(None);
                    }
                    self.send_with(sender, Some(token))
                }
                TokenResult::Retry(token_request) => self.request_token(sender, token_request),
                TokenResult::Failed(why) => {
                    let message =
                        shorten(self.hidden.hide(&why.to_string()), ERROR_DETAIL_BYTES_MAX);
                    let kind = SendErrorKind::Connection;
                    Next::Done(self.on_transport_error(sender, &SendError { kind, message }))
                }
            };
        }
        if response.status == 401 {
            self.remember(client.forget(&self.memory));
            if !self.is_fresh {
                // The token was revoked before it expired; a new one may work.
                return self.send_with(sender, None);
            }
        }
        Next::Turn(Some(response))
    }

    #[doc(hidden)]
    pub fn remember(&mut self, memory: SecretCache) {
        self.memory = Arc::new(memory);
        self.is_memory_changed = true;
    }

    /// Returns the prefix of error messages about the current request.
    fn error_prefix(&self) -> String {
        let Some(request) = &self.request else { return String::new() };
        format!("{}{} \"<redacted>\": ", request.prefix, request::go_method_name(request.method))
    }

    /// Classifies a transport error.
    fn on_transport_error(&self, sender: &Sender<'_>, error: &SendError) -> Outcome {
        // An SMTP session's error already names the operation and has its secrets redacted.
        let Some(request) = &self.request else {
            return if error.kind == SendErrorKind::Invalid { fail(error) } else { retry(error) };
        };
        let mut message = self.hidden.hide(&error.message);
        let mut cause = FailureReason::RequestError;
        if let Some(timeout) = request.timeout
            && error.kind == SendErrorKind::Timeout
        {
            let name = sender.name;
            let limit = format_go_duration(timeout);
            message += &format!(": configured {name} timeout reached ({limit})");
            cause = FailureReason::ContextDeadlineExceeded;
        }
        let text = self.error_prefix() + &message;
        let is_final = error.kind == SendErrorKind::Invalid || !request.retries_transport;
        let outcome = if is_final { fail(text) } else { retry(text) };
        outcome.with_cause(cause)
    }
}

//! The state machine of one delivery attempt. It reads the required files, then sends the
//! integration's requests until there is an outcome.

#[cfg(test)]
mod oauth2_tests;
#[cfg(test)]
mod request_tests;

use alloc::{boxed::Box, format, string::String, sync::Arc, vec::Vec};

use crate::{
    Integration, Job, Kind, News,
    email::LoginState,
    follow::{Findings, Poll, Reference, Status},
    rejection,
    render::{Diagnostics, Role, TemplateFailure},
    service::{AttemptContext, NO_RESPONSE, NextAction, SavedState},
};
pub use campana_client::SessionInput;

use campana_base::time::Timestamp;
use campana_client::{
    Exchange, FailureReason, HttpResponse, HttpSession, Outcome,
    files::Files,
    http::Auth,
    outcome::fail,
    redactor::{ERROR_DETAIL_BYTES_MAX, Redactor, shorten},
    secret_cache::{Exclusive, SecretCache},
    session::Next,
    smtp::{self, Session},
};

/// Maximum requests per attempt. The longest sequence, SNS with instance credentials and two roles,
/// has eight.
pub const ATTEMPT_REQUESTS_MAX: usize = 12;

/// The next action that an attempt needs.
#[derive(Debug)]
pub enum Step {
    /// The attempt has finished. [`Attempt::kept`] has the state to save.
    Done(Outcome),
    /// The runtime prints the notification to the log; nothing is sent.
    Print(campana_base::event::Event),
    /// Read this file.
    Read(Arc<str>),
    /// Submit an email in this SMTP session.
    Mail(Box<Session>),
    /// Perform this HTTP exchange.
    Send(Exchange),
}

/// One delivery attempt of one integration. It is plain data between steps.
#[derive(Clone, Debug)]
pub struct Attempt {
    session: HttpSession,
    responses: Vec<HttpResponse>,
    keep: SavedState,
    news: News,
    /// The optional parts that are omitted because the service rejected them.
    rejected: Vec<&'static str>,
    /// Set if the attempt polls, and sends no notification.
    poll: Option<Box<Poll>>,
    /// The messages that the service has accepted.
    references: Vec<Reference>,
    /// Template failures to report; see [`Attempt::take_replaced`].
    replaced: Option<FallbackReport>,
    /// Whether template failures have already been recorded in this attempt.
    has_reported_fallback: bool,
    /// Warnings to report; see [`Attempt::take_warnings`].
    warnings: Option<AttemptWarnings>,
    /// All warnings of this attempt so far, for deduplication.
    seen_warnings: Vec<String>,
    /// See [`Attempt::unreached`].
    unreached: Vec<String>,
    /// The memory as it was when its changes were last taken.
    baseline: Arc<SecretCache>,
    /// Set if the last step asks for a request that is serialized per account.
    exclusive: Option<Exclusive>,
    /// Whether a mail session is in progress.
    is_mailing: bool,
    /// Whether an access token that the mail server refused was replaced already.
    has_replaced_token: bool,
    /// See [`Attempt::redact`].
    redacts_all: bool,
}

/// Reports a message that is sent with fallback values because templates failed.
#[derive(Clone, Debug, PartialEq)]
pub struct FallbackReport {
    /// The receiver's name.
    pub receiver: Arc<str>,
    /// The integration that sends the message.
    pub integration: Arc<Integration>,
    /// The group's key.
    pub group_key: Arc<str>,
    /// The fields whose templates failed; never empty.
    pub texts: Vec<TemplateFailure>,
}

/// Warnings for the operator about a notification, such as a setting that the service ignores or a
/// recipient that it does not notify.
#[derive(Clone, Debug, PartialEq)]
pub struct AttemptWarnings {
    /// The receiver's name.
    pub receiver: Arc<str>,
    /// The integration that sends the notification.
    pub integration: Arc<Integration>,
    /// The group's key.
    pub group_key: Arc<str>,
    /// The warnings; never empty.
    pub texts: Vec<String>,
}

impl Attempt {
    /// Creates an attempt from the wall-clock time, a unique number, and the cache left by the
    /// integration's earlier attempts.
    pub fn new(now: Timestamp, nonce: u64, memory: Arc<SecretCache>) -> Self {
        Self {
            baseline: memory.clone(),
            exclusive: None,
            is_mailing: false,
            has_replaced_token: false,
            redacts_all: false,
            session: HttpSession::new(now, nonce, memory, Files::default()),
            responses: Vec::new(),
            keep: SavedState::default(),
            news: News::default(),
            rejected: Vec::new(),
            poll: None,
            references: Vec::new(),
            replaced: None,
            has_reported_fallback: false,
            warnings: None,
            seen_warnings: Vec::new(),
            unreached: Vec::new(),
        }
    }

    /// Sets the changes that the notification reports. Call it before the first step.
    pub fn set_news(&mut self, news: News) {
        self.news = news;
    }

    /// Returns the changes that the notification reports.
    pub const fn news(&self) -> &News {
        &self.news
    }

    /// Redacts values from every error and warning, even those of settings that are not secrets.
    pub fn redact(&mut self, values: &Redactor) {
        self.session.hidden.add_all(values);
        self.redacts_all = true;
    }

    #[cold]
    fn redact_reports(&mut self, step: &mut Step) {
        let error = match step {
            Step::Done(Outcome::Retry { error, .. } | Outcome::Fail { error, .. }) => Some(error),
            _ => None,
        };
        let warnings = self.warnings.iter_mut().flat_map(|it| &mut it.texts);
        let failures = self.replaced.iter_mut().flat_map(|it| &mut it.texts);
        let failures = failures.map(|it| &mut it.error);
        let receipt = self.poll.as_mut().and_then(|it| match &mut it.findings.status {
            Status::Failed(error) => Some(error),
            _ => None,
        });
        let errors = error.into_iter().chain(receipt);
        for text in warnings.chain(failures).chain(&mut self.unreached).chain(errors) {
            *text = self.session.hidden.hide(text);
        }
    }

    /// Handles an input and returns the next action. Pure, and meant to run off the event loop.
    pub fn step(&mut self, job: &Job, fed: SessionInput) -> Step {
        if matches!(fed, SessionInput::Start) {
            let integration = &job.integration;
            let optional = integration.kind.optional_files(&job.environment);
            let own = integration.kind.files();
            self.session.files = Files::new(own, &integration.http).with_optional(optional);
        }
        if let SessionInput::Sent(Err(error)) = &fed {
            let diagnostics = Diagnostics::default();
            if let Some(memory) =
                job.integration.kind.learn(&self.context(job, &diagnostics), error)
            {
                self.session.remember(memory);
            }
        }
        let is_transport_error = matches!(fed, SessionInput::Sent(Err(_)));
        let next = if self.learn_from_login(job, &fed) {
            Next::Turn(None)
        } else {
            self.session.feed(&job.sender(), fed)
        };
        let mut step = match next {
            Next::Turn(response) => {
                self.responses.extend(response);
                self.turn(job)
            }
            Next::Done(Outcome::Retry { error, .. })
                if is_transport_error && job.integration.kind.sees_transport_errors() =>
            {
                let (status, body) = (NO_RESPONSE, error.into_bytes());
                self.responses.push(HttpResponse { status, headers: Vec::new(), body });
                self.turn(job)
            }
            next => next.into(),
        };
        if let Step::Done(Outcome::Retry { cause, .. } | Outcome::Fail { cause, .. }) = &mut step {
            *cause = reported_cause(&job.integration.kind, *cause);
        }
        if self.redacts_all {
            self.redact_reports(&mut step);
        }
        self.is_mailing = matches!(step, Step::Mail(_));
        self.exclusive = match step {
            Step::Mail(_) => {
                self.login(job).and_then(|it| it.exclusive(&self.session.memory, self.session.now))
            }
            Step::Send(_) => self.session.exclusive(&job.sender()),
            Step::Done(_) | Step::Print(_) | Step::Read(_) => None,
        };
        if matches!(step, Step::Done(_)) && self.keep.memory.is_none() {
            self.keep.memory = self.session.learned().cloned();
        }
        step
    }

    /// Returns whether an input certainly ends the attempt without any rendering.
    pub fn ends_with(&self, job: &Job, fed: &SessionInput) -> bool {
        let Integration { kind, http, .. } = &*job.integration;
        // With OAuth 2.0, the response may be that of the token request.
        self.responses.is_empty()
            && !matches!(http.auth, Auth::OAuth2(_))
            && matches!(fed, SessionInput::Sent(Ok(response)) if kind.is_final(response))
    }

    /// Makes the attempt a poll. Call it before the first step.
    pub fn set_poll(&mut self, poll: Box<Poll>) {
        self.poll = Some(poll);
    }

    /// Returns the poll with its findings so far.
    pub fn poll(&self) -> Option<&Poll> {
        self.poll.as_deref()
    }

    /// Returns whether the attempt is a poll, or has sent messages that can be followed.
    #[inline]
    pub const fn follows(&self) -> bool {
        self.poll.is_some() || !self.references.is_empty()
    }

    /// Takes the messages that a finished attempt has sent.
    pub fn take_references(&mut self) -> Vec<Reference> {
        core::mem::take(&mut self.references)
    }

    /// Returns the state to save after the attempt.
    pub const fn kept(&self) -> &SavedState {
        &self.keep
    }

    /// Returns the status and the start of the last response, with secrets redacted.
    pub fn last_response(&self) -> Option<String> {
        let response = self.responses.last().filter(|it| it.status != NO_RESPONSE)?;
        let body = String::from_utf8_lossy(&response.body);
        let body = shorten(self.session.hidden.hide(body.trim()), ERROR_DETAIL_BYTES_MAX);
        Some(format!("{} {body}", response.status).trim_end().into())
    }

    /// Returns the fields that were replaced by fallback values, once per attempt.
    pub fn take_replaced(&mut self) -> Option<FallbackReport> {
        self.replaced.take()
    }

    /// Returns new warnings for the operator. Each is returned once per attempt.
    pub fn take_warnings(&mut self) -> Option<AttemptWarnings> {
        self.warnings.take()
    }

    /// Returns the warnings so far about recipients who do not get the notification.
    pub fn unreached(&self) -> &[String] {
        &self.unreached
    }

    /// Returns the wall clock of the attempt.
    pub const fn now(&self) -> Timestamp {
        self.session.now
    }

    /// Returns the memory, with the changes of this attempt.
    pub fn memory(&self) -> &SecretCache {
        &self.session.memory
    }

    /// Returns the memory as it was at the last call, if it has changed since.
    pub fn take_baseline(&mut self) -> Option<Arc<SecretCache>> {
        let baseline = core::mem::replace(&mut self.baseline, self.session.memory.clone());
        (!Arc::ptr_eq(&baseline, &self.baseline)).then_some(baseline)
    }

    /// Returns how the request of the last step is serialized, if it is.
    pub const fn exclusive(&self) -> Option<&Exclusive> {
        self.exclusive.as_ref()
    }

    /// Discards the request of the last step, which was not sent. The next step, with
    /// [`SessionInput::Start`], decides again with these account entries and the responses so far.
    pub fn resume(&mut self, now: Timestamp, accounts: &SecretCache) {
        // The integration's own entries stay: the responses so far are interpreted by them.
        self.session.memory = Arc::new(self.session.memory.with_shared(accounts));
        self.baseline = self.session.memory.clone();
        self.session.now = now;
        self.session.token = None;
    }

    fn login(&self, job: &Job) -> Option<LoginState> {
        let Kind::Email(config) = &job.integration.kind else { return None };
        config.login_state(&self.session.files)
    }

    /// Records the login result of a mail session. Returns whether the session is to be repeated
    /// with a new access token, since a token can be revoked before it expires.
    fn learn_from_login(&mut self, job: &Job, fed: &SessionInput) -> bool {
        let SessionInput::Sent(Ok(response)) = fed else { return false };
        if !self.is_mailing {
            return false;
        }
        let is_refused = response.status == smtp::LOGIN_REFUSED;
        let refusal = is_refused.then(|| String::from_utf8_lossy(&response.body));
        if refusal.is_some() && self.session.token.is_some() {
            self.session.forget_token(&job.sender());
            if !core::mem::replace(&mut self.has_replaced_token, true) {
                return true;
            }
        }
        if let Some(login) = self.login(job) {
            let session = &mut self.session;
            session.remember(login.record(refusal.as_deref(), &session.memory, session.now));
        }
        false
    }

    /// Records the warnings of a step, except those that an earlier step has already produced.
    fn record_warnings(&mut self, job: &Job, diagnostics: &Diagnostics) {
        let mut texts = diagnostics.warnings.take();
        texts.retain(|text| !self.seen_warnings.contains(text));
        if texts.is_empty() {
            return;
        }
        self.seen_warnings.extend(texts.iter().cloned());
        let unreached = diagnostics.unreached.borrow();
        self.unreached.extend(texts.iter().filter(|text| unreached.contains(text)).cloned());
        // One step can call the integration twice, if a token is cached.
        texts.splice(..0, self.warnings.take().into_iter().flat_map(|earlier| earlier.texts));
        self.warnings = Some(AttemptWarnings {
            receiver: job.notification.receiver.clone(),
            integration: job.integration.clone(),
            group_key: job.notification.group_key.clone(),
            texts,
        });
    }

    /// Records the template failures of the first step that has any. Later steps render the same
    /// message again.
    fn record_fallbacks(&mut self, job: &Job, diagnostics: Diagnostics) {
        let failed = diagnostics.failed.into_inner();
        // If a required template failed, no message is sent.
        let is_unsendable = failed.iter().any(|failed| failed.role == Role::Needed);
        if failed.is_empty() || is_unsendable || self.has_reported_fallback {
            return;
        }
        self.has_reported_fallback = true;
        self.replaced = Some(FallbackReport {
            receiver: job.notification.receiver.clone(),
            integration: job.integration.clone(),
            group_key: job.notification.group_key.clone(),
            texts: failed.into_iter().map(|failed| failed.broken).collect(),
        });
    }

    fn context<'a>(&'a self, job: &'a Job, diagnostics: &'a Diagnostics) -> AttemptContext<'a> {
        AttemptContext {
            job,
            now: self.session.now,
            nonce: self.session.nonce,
            answers: &self.responses,
            memory: &self.session.memory,
            token: self.session.token.as_ref(),
            news: &self.news,
            files: &self.session.files,
            redactor: &self.session.hidden,
            diagnostics,
        }
    }

    /// Builds the last request again without the optional parts that its response blames, if it had
    /// any. An attempt does so only once.
    #[cold]
    fn without_rejected(&mut self, job: &Job) -> Option<(NextAction, Diagnostics)> {
        let (last, answers) = self.responses.split_last().filter(|_| self.rejected.is_empty())?;
        let rejected = rejection::blamed_parts(job.integration.name, last);
        if rejected.is_empty() {
            return None;
        }
        let diagnostics = Diagnostics { rejected, ..Diagnostics::default() };
        let context = AttemptContext { answers, ..self.context(job, &diagnostics) };
        let next = job.integration.kind.turn(&context).ok();
        let next = next.filter(|_| diagnostics.has_dropped.get())?;
        self.responses.pop();
        self.rejected.clone_from(&diagnostics.rejected);
        Some((next, diagnostics))
    }

    #[cold]
    fn continue_poll(&mut self, job: &Job, mut poll: Box<Poll>) -> Step {
        let (diagnostics, mut findings) = (Diagnostics::default(), Findings::default());
        let (context, follower) =
            (self.context(job, &diagnostics), job.integration.kind.follower());
        let next = follower.map_or(Ok(None), |it| it.poll(&context, &poll, &mut findings));
        poll.findings = findings;
        self.poll = Some(poll);
        match next {
            Ok(Some(request)) => self.session.send(&job.sender(), Box::new(request)).into(),
            Ok(None) => Step::Done(Outcome::Delivered),
            Err(outcome) => Step::Done(outcome),
        }
    }

    fn turn(&mut self, job: &Job) -> Step {
        if let Some(poll) = self.poll.take() {
            return self.continue_poll(job, poll);
        }
        let mut diagnostics = Diagnostics { rejected: self.rejected.clone(), ..Default::default() };
        let mut turn = job.integration.kind.turn(&self.context(job, &diagnostics));
        // Some integrations, such as Telegram, retry client errors.
        if let Ok(NextAction::Done(outcome, _)) = &turn
            && matches!(
                outcome,
                Outcome::Fail { .. } | Outcome::Retry { cause: FailureReason::ClientError, .. }
            )
            && let Some(again) = self.without_rejected(job)
        {
            (turn, diagnostics) = (Ok(again.0), again.1);
        }
        self.record_warnings(job, &diagnostics);
        self.record_fallbacks(job, diagnostics);
        let request = match turn {
            Err(outcome) => return Step::Done(outcome),
            Ok(NextAction::Done(outcome, keep)) => {
                self.keep = keep;
                if let Some(follower) = job.integration.kind.follower() {
                    self.references =
                        follower.references(&self.context(job, &Diagnostics::default()));
                }
                return Step::Done(outcome);
            }
            Ok(NextAction::Print(event)) => return Step::Print(event),
            Ok(NextAction::Mail(session)) => return Step::Mail(session),
            Ok(NextAction::Token) => {
                return match self.session.fetch_token(&job.sender()) {
                    Next::Turn(_) if self.session.token.is_some() => self.turn(job),
                    next => next.into(),
                };
            }
            Ok(NextAction::Send(request)) => request,
            Ok(NextAction::SendKeeping(request, memory)) => {
                self.keep.memory = Some(memory);
                request
            }
        };
        if self.responses.len() >= ATTEMPT_REQUESTS_MAX {
            let text = "internal error: the delivery attempt exceeded its step limit";
            return Step::Done(fail(text));
        }
        self.session.send(&job.sender(), request).into()
    }
}

/// Returns the cause under which an attempt's failure is reported. Like Alertmanager, most
/// integrations classify only responses, and report every other failure as `other`.
const fn reported_cause(kind: &Kind, cause: FailureReason) -> FailureReason {
    match (cause, kind) {
        (
            FailureReason::AuthError
            | FailureReason::ClientError
            | FailureReason::RateLimited
            | FailureReason::ServerError,
            _,
        )
        | (FailureReason::TemplateError, Kind::Wechat(_))
        | (_, Kind::Pagerduty(_)) => cause,
        _ => FailureReason::Other,
    }
}

impl From<Next> for Step {
    fn from(next: Next) -> Self {
        match next {
            Next::Read(path) => Self::Read(path),
            Next::Send(exchange) => Self::Send(exchange),
            Next::Done(outcome) => Self::Done(outcome),
            Next::Turn(_) => Self::Done(fail("internal error: there is no request to send")),
        }
    }
}

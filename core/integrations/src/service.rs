//! The interface that every integration implements: settings, and a sequence of requests.
//!
//! An integration is a pure function. Given the notification, the files that it asked for and the
//! responses so far, it returns the next request or the outcome. An attempt with several requests
//! therefore needs no state of its own, and each step can be tested separately.

use alloc::{boxed::Box, collections::BTreeMap, format, string::String, vec::Vec};
use core::{fmt, time::Duration};

use serde_json::Value as Json;
use sha2::{Digest as _, Sha256};

use crate::{
    Job, News, NewsKind,
    constraint::Rule,
    data::{AlertLimit, Data},
    destination::Identity,
    global::Global,
    render::{Diagnostics, Render},
};
pub use campana_client::{
    Request,
    outcome::{fail, retry},
};

use campana_base::time::Timestamp;
use campana_client::{
    Environment, FailureReason, HttpConfig, HttpResponse, Outcome, Secret, SendError,
    files::Files,
    redactor::{ERROR_DETAIL_BYTES_MAX, Redactor, shorten},
    request,
    schema::Field,
    secret_cache::SecretCache,
    smtp::Session,
};
use campana_labels::nflog;

#[doc(hidden)]
pub use campana_labels::nflog::DEFERRED;

/// The status of a response that stands for a transport error, whose message is the body; see
/// [`Service::SEES_TRANSPORT_ERRORS`].
pub(super) const NO_RESPONSE: u16 = 0;

/// A kind of integration: its settings from `NAME_configs`, and the requests that it makes.
pub trait Service: Field + Default + Clone + PartialEq + fmt::Debug {
    /// The name of the kind in metrics and the notification log.
    const NAME: &'static str;

    /// Whether its notifications page a person. The history page counts pages separately.
    const PAGES: bool = false;

    /// Whether each new firing of an alert is sent even without `send_resolved`. Set it for every
    /// service that Alertmanager lacks; the others deduplicate as they do there.
    const NOTIFIES_EVERY_FIRING: bool = false;

    /// Whether the service pages only for the first notification under the key that it derives
    /// from the group key. Escalation steps then get [`Incidents`](crate::Incidents) of their own.
    const PAGES_ONCE_PER_KEY: bool = false;

    /// Whether the notification metrics have series for it.
    const HAS_METRICS: bool = true;

    /// The minimal settings with which the integration loads, as entries of a YAML flow mapping.
    /// They replace its real settings in a configuration that is reduced for sharing.
    const PLACEHOLDER: &'static str = "";

    /// The constraints that the service puts on fields. docs/reference/fields.md lists them with
    /// their sources, and [`AttemptContext::render`] enforces them.
    const CONSTRAINTS: &'static [Rule] = &[];

    /// Whether a temporary transport error reaches [`turn`](Self::turn), as a response with the
    /// status 0, instead of ending the attempt. For integrations with one request per recipient.
    const SEES_TRANSPORT_ERRORS: bool = false;

    /// Adjusts the HTTP client settings, after [`inherit`](Self::inherit).
    fn adjust_http(&self, _http: &mut HttpConfig) {}

    /// Fills in unset settings from `global`, and validates the result. If `http_config` is still
    /// unset afterwards, the caller fills it in.
    ///
    /// # Errors
    /// A setting is missing, or settings conflict.
    fn inherit(&mut self, _global: &Global) -> Result<(), String> {
        Ok(())
    }

    /// Returns the files to read before each attempt: the key in the configuration and the path.
    fn files(&self) -> Vec<(&'static str, &str)> {
        Vec::new()
    }

    /// Returns the files to read before each attempt if they exist.
    fn optional_files(&self, _environment: &Environment) -> Vec<String> {
        Vec::new()
    }

    /// Returns the cache for later attempts, if a transport error changes it. [`turn`](Self::turn)
    /// does not see such errors.
    fn learn(&self, _context: &AttemptContext<'_>, _error: &SendError) -> Option<SecretCache> {
        None
    }

    /// Returns whether [`turn`](Self::turn) takes only microseconds for a few alerts: it renders no
    /// template and makes only one request.
    fn is_light(&self) -> bool {
        false
    }

    /// Returns whether this response to the first request certainly ends the attempt, without any
    /// rendering. That step then needs no worker.
    fn is_final(&self, _response: &HttpResponse) -> bool {
        false
    }

    /// Returns whether a response has the service's own code for a message that is too large.
    fn has_size_code(&self, _response: &HttpResponse) -> bool {
        false
    }

    /// Adds the URL or mail server to `id`. Integrations of one kind with the same address and
    /// connection settings share a circuit breaker.
    fn identify_address(&self, _id: &mut Identity<'_>) {}

    /// Adds the account, chat, channel or key that has a rate limit of its own at the address.
    fn identify_target(&self, _id: &mut Identity<'_>) {}

    /// Adds the settings that decide who gets the notifications, besides the
    /// [`recipients`](Self::recipients). If they change, the firing alerts are sent again, so
    /// credentials and texts are not among them.
    fn identify_destination(&self, id: &mut Identity<'_>);

    /// Returns the mailboxes or phone numbers, if they are known without rendering, and an attempt
    /// can be limited to some of them.
    fn recipients(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns the next request, or the outcome. Pure: the same responses give the same result.
    ///
    /// # Errors
    /// The outcome, if there is no state to save. This allows the use of `?`.
    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome>;
}

/// The next action of an integration.
#[derive(Debug)]
pub enum NextAction {
    /// The attempt has finished.
    Done(Outcome, SavedState),
    /// Print the notification to the log; nothing is sent.
    Print(campana_base::event::Event),
    /// Submit an email. The response is the result of the SMTP session.
    Mail(Box<Session>),
    /// Fetch an access token with the `oauth2` settings of the HTTP client. The next step finds it
    /// in [`AttemptContext::token`].
    Token,
    /// The next request.
    Send(Box<Request>),
    /// The next request, and the cache for the next attempt even if there is no response.
    SendKeeping(Box<Request>, SecretCache),
}

impl From<Outcome> for NextAction {
    fn from(outcome: Outcome) -> Self {
        Self::Done(outcome, SavedState::default())
    }
}

impl From<Request> for NextAction {
    fn from(request: Request) -> Self {
        Self::Send(Box::new(request))
    }
}

/// The state that an attempt saves. `None` keeps the previous value.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SavedState {
    /// What the next notification of the same group to the same integration sees in
    /// [`AttemptContext::stored`]; replicated with the notification log.
    pub store: Option<BTreeMap<String, nflog::Value>>,
    /// The integration's cache for its next attempt, in [`AttemptContext::memory`]; lost on
    /// restart.
    pub memory: Option<SecretCache>,
}

/// The context of an attempt, from which an integration computes its next action.
pub struct AttemptContext<'a> {
    /// The notification, the integration and the environment.
    pub job: &'a Job,
    /// The wall clock when the attempt began.
    pub now: Timestamp,
    /// A number unique to this attempt.
    pub nonce: u64,
    /// The responses to the requests so far.
    pub answers: &'a [HttpResponse],
    /// The cache left by earlier attempts of this integration.
    pub memory: &'a SecretCache,
    /// The token that was asked for by [`NextAction::Token`].
    pub token: Option<&'a Secret>,
    /// The changes that the notification reports.
    pub news: &'a News,
    pub(super) files: &'a Files,
    pub(super) redactor: &'a Redactor,
    /// The collected template failures and warnings.
    pub(super) diagnostics: &'a Diagnostics,
}

impl<'a> AttemptContext<'a> {
    /// Returns the content of a file listed by [`Service::files`], with whitespace trimmed.
    ///
    /// # Panics
    /// If the file was not listed.
    pub fn file(&self, path: &str) -> &'a str {
        self.files.content(path)
    }

    /// Returns the content of a file listed by [`Service::optional_files`]; empty if it is missing.
    pub fn optional_file(&self, path: &str) -> &'a str {
        self.files.find(path).unwrap_or_default()
    }

    /// Returns the inline value if it is set, else the file's content.
    pub fn inline_or_file(&self, inline: &'a Secret, file: &str) -> &'a str {
        if inline.is_empty() && !file.is_empty() { self.file(file) } else { inline.expose() }
    }

    /// Returns a template renderer for the notification's data, with all its alerts.
    pub fn render(&self) -> Render<'a> {
        self.render_limited(AlertLimit::All)
    }

    /// As [`render`](Self::render), for an integration that has the key `max_alerts`.
    pub(super) fn render_limited(&self, limit: AlertLimit) -> Render<'a> {
        let data = Data::limited(self.job, limit, self.news);
        let render = Render::new(data, &self.job.templates, self.now);
        render
            .with_news(self.news, self.job.notification.tick)
            .with_diagnostics(self.diagnostics)
            .constrained(self.job.integration.kind.constraints())
    }

    /// Returns whether any alert of the notification fires.
    pub fn is_firing(&self) -> bool {
        self.job.sent_alerts().any(|entry| !entry.resolved)
    }

    /// Returns whether the notification asks for a reaction, which good news does not.
    pub(super) fn needs_attention(&self) -> bool {
        self.is_firing()
            && !matches!(self.news.kind, NewsKind::Acknowledgement | NewsKind::Handoff)
            && !self.news.is_recovery(self.job.sent_alerts(), self.job.reason)
    }

    /// Returns whether the notification is for a person's own channel and asks for no reaction.
    pub(super) fn only_resolves_for_person(&self) -> bool {
        self.news.is_for_person && !self.needs_attention()
    }

    /// Returns whether the message mentions people, if the settings name any.
    pub(super) fn mentions(&self, names_any: bool) -> bool {
        self.needs_attention() && !(names_any && self.diagnostics.drops("mentions"))
    }

    /// Returns the hexadecimal hash of the group's key, by which other systems know the group.
    pub fn key_hash(&self) -> String {
        campana_base::hash::sha256_hex(&self.job.notification.group_key)
    }

    /// Returns a value that the group's last notification stored.
    pub fn stored(&self, key: &str) -> Option<&'a nflog::Value> {
        self.job.stored.get(key)
    }

    /// Returns the recipients that an earlier attempt left deferred while others were notified.
    pub(super) fn deferred(&self) -> Vec<&'a str> {
        self.stored_recipients(DEFERRED)
    }

    /// Returns the recipients that must get an earlier notification before this one.
    pub(super) fn skipped(&self) -> Vec<&'a str> {
        self.stored_recipients(nflog::SKIPPED)
    }

    fn stored_recipients(&self, key: &str) -> Vec<&'a str> {
        match self.stored(key) {
            Some(nflog::Value::Str(recipients)) => recipients.lines().collect(),
            _ => Vec::new(),
        }
    }

    /// Logs a warning for the operator about the notification being sent.
    pub fn warn(&self, text: impl Into<String>) {
        self.diagnostics.add_warning(text.into());
    }

    /// As [`warn`](Self::warn), about recipients who do not get the notification although others
    /// do. That fails a receiver test.
    pub(super) fn warn_unreached(&self, text: String) {
        self.diagnostics.add_unreached(text);
    }

    /// Returns a digest that is unique to the notification and the same for all of its attempts, so
    /// that a service can detect a duplicate after a lost response.
    pub fn digest(&self) -> [u8; 32] {
        let notification = &self.job.notification;
        Sha256::new()
            .chain_update(notification.group_key.as_bytes())
            .chain_update([0])
            .chain_update(notification.receiver.as_bytes())
            .chain_update([0])
            .chain_update(self.job.integration.index.to_le_bytes())
            .chain_update(notification.flush.to_le_bytes())
            .chain_update(notification.tick.as_nanos().to_le_bytes())
            .finalize()
            .into()
    }

    /// Classifies a response: 2xx is success; 5xx, 429 and `also_retry` are retried; the rest are
    /// permanent failures. `detail` is the part of the body to include in the error message.
    pub fn judge(&self, response: &HttpResponse, also_retry: &[u16], detail: &str) -> Outcome {
        request::classify_response(self.now, response, self.redactor, also_retry, detail)
    }

    /// As [`judge`](Self::judge), with the whole body as the detail.
    pub fn judge_body(&self, response: &HttpResponse, also_retry: &[u16]) -> Outcome {
        self.judge(response, also_retry, &String::from_utf8_lossy(&response.body))
    }

    /// As [`judge_body`](Self::judge_body), for a service whose JSON body has `failure` in the
    /// field `key` if it did not accept the notification, whatever the status.
    pub(super) fn judge_json(&self, response: &HttpResponse, key: &str, failure: &Json) -> Outcome {
        let outcome = self.judge_body(response, &[]);
        let json = serde_json::from_slice::<Json>(&response.body).unwrap_or_default();
        if outcome != Outcome::Delivered || json[key] != *failure {
            return outcome;
        }
        let body = self.hide(&String::from_utf8_lossy(&response.body));
        let error = format!("error response: {}", shorten(body, ERROR_DETAIL_BYTES_MAX));
        Outcome::Fail { error, cause: FailureReason::ClientError }
    }

    /// Returns the wait that the `Retry-After` header of a response asks for.
    pub(super) fn retry_after(&self, response: &HttpResponse) -> Option<Duration> {
        request::requested_wait(self.now, response)
    }

    /// Makes the outcome of a rate limit that the service reports in the body of a response.
    pub(super) fn rate_limited(&self, response: &HttpResponse, error: String) -> Outcome {
        Outcome::Retry {
            error,
            cause: FailureReason::RateLimited,
            retry_after: self.retry_after(response),
        }
    }

    /// Redacts the request's secrets from `text`, for error messages.
    pub fn hide(&self, text: &str) -> String {
        self.redactor.hide(text)
    }
}

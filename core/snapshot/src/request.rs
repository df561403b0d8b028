//! Requests that change the engine's state, and their results.

use alloc::{boxed::Box, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_config::access::UNCHECKED;
use campana_labels::Labels;
use campana_model::{
    alert::AlertBatch,
    on_call::{
        AcknowledgementDraft, AcknowledgementError, Escalated, EscalationDraft, EscalationError,
        JobReport, OverrideDraft, PageDraft, PageError, Paged,
    },
    page_label::PAGE_LABEL,
    silence,
};
use thiserror::Error;

use crate::compared::WhatIfJob;

/// A requested state change, decoded and validated as far as possible without the state.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Request {
    /// Acknowledges the matching alerts that fire now.
    Acknowledge(Box<AcknowledgementDraft>),
    /// A beat of a heartbeat.
    Beat {
        /// The name of the heartbeat.
        name: Arc<str>,
        /// The labels that select among the label sets of `expect`.
        labels: Labels,
    },
    /// Clears the reported failures of a heartbeat, without a beat.
    ClearFailures {
        /// The name of the heartbeat.
        name: Arc<str>,
        /// The labels of one sender; empty for all failures.
        sender: Labels,
    },
    /// Puts a person on call for a period.
    CreateOverride(Box<OverrideDraft>),
    /// Pages a receiver with a text.
    CreatePage(Box<PageDraft>),
    /// Ends the override with this ID.
    EndOverride(Arc<str>),
    /// Ends the acknowledgements of the matching alerts, and makes their next step due. If it
    /// names a receiver, it only pages that one with copies of the alerts.
    Escalate(Box<EscalationDraft>),
    /// Ends the acknowledgement with this ID.
    ExpireAcknowledgement(Arc<str>),
    /// Ends an acknowledgement for some of its parts. Each page by hand is one part, and all other
    /// alerts are another.
    #[doc(hidden)]
    ExpireAcknowledgementParts {
        /// The ID of the acknowledgement.
        id: Arc<str>,
        /// The IDs of the pages, and `None` for the other alerts.
        parts: Vec<Option<Arc<str>>>,
    },
    /// Ends a silence.
    ExpireSilence(silence::Id),
    /// The job of a heartbeat has failed, which raises its alert. Holds the fields of a beat.
    JobFailed(Arc<str>, Labels),
    /// The job of a heartbeat has started, which changes nothing. Holds the fields of a beat.
    JobStarted(Arc<str>, Labels),
    /// Creates, renews or resolves alerts.
    PostAlerts(AlertBatch),
    /// Creates or updates a silence.
    PutSilence(Box<silence::Draft>),
    /// Imports silences. An error stands for one that could not be decoded.
    PutSilences(Vec<Result<silence::Draft, String>>),
    /// Reads the configuration again.
    Reload {
        /// Whether to only report the changes without applying them.
        dry_run: bool,
    },
    /// An HTTP request to a heartbeat, which may be a beat, a failure or neither.
    ReportJob(Box<JobReport>),
    /// Resolves the page by hand with this ID.
    ResolvePage(Arc<str>),
    /// Sends test notifications to a receiver.
    TestReceiver(Box<ReceiverTest>),
    /// Starts, reports or cancels a replay of history with another configuration.
    WhatIf(WhatIfRequest),
}

/// The result of a [`Request`].
pub type RequestResult = Result<Response, RequestError>;

/// The result of a [`Request`] that has succeeded.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Response {
    /// The ID of the new acknowledgement.
    Acknowledged(Arc<str>),
    /// As `Acknowledged`, but the matchers also fit unanswered pages that they do not name.
    AcknowledgedWithoutPages {
        /// The ID of the new acknowledgement.
        id: Arc<str>,
        /// The IDs of those pages, which stay open.
        open_pages: Vec<Arc<str>>,
    },
    /// The acknowledgement has ended.
    AcknowledgementExpired,
    /// The valid alerts were stored. Holds one error message per rejected alert, in request order.
    AlertsPosted(Vec<String>),
    /// The acknowledgement, override or page had ended before the request, which changed nothing.
    AlreadyEnded,
    /// The beat was accepted.
    BeatAccepted,
    /// What a reload would change, as JSON.
    DryRun(String),
    /// The new manual escalation.
    Escalated(Box<Escalated>),
    /// The number of alerts whose failures were cleared.
    FailuresCleared(usize),
    /// The ID of the new override.
    OverrideCreated(Arc<str>),
    /// The override has ended.
    OverrideEnded,
    /// The new page by hand, or the one that the same request has just made.
    Paged(Box<Paged>),
    /// The page by hand has resolved.
    PageResolved,
    /// The result of each integration of the receiver.
    ReceiverTested(Vec<IntegrationTestResult>),
    /// The new configuration is active. If it prevents notifications or shifts change hands, holds
    /// one warning per line.
    Reloaded(Option<String>),
    /// A report was unreadable, or its sender is not listed. Holds what the sender has to correct.
    /// It may have raised an alert all the same.
    ReportFaulted(String),
    /// The silence has ended.
    SilenceExpired,
    /// The ID of the created or updated silence.
    SilenceStored(silence::Id),
    /// The ID or the error of each silence, in request order.
    SilencesImported(Vec<Result<silence::Id, String>>),
    /// The status of a what-if job; `None` if its ID is unknown.
    WhatIf(Option<WhatIfJob>),
}

/// The reason why a [`Request`] has failed.
#[derive(Clone, Debug, Error)]
#[non_exhaustive]
pub enum RequestError {
    /// A reload would fail with this error.
    #[error("failed to reload config: {0}")]
    DryRun(String),
    /// The manual escalation was rejected.
    #[error("{0}")]
    Escalation(EscalationError),
    /// The request is outside the scopes of its actor.
    #[error("{0}")]
    Forbidden(String),
    /// The request is invalid.
    #[error("{0}")]
    Invalid(String),
    /// The change was applied, but could not be written to disk.
    #[error("{0}")]
    NotDurable(String),
    /// Nothing has this ID.
    #[error("not found")]
    NotFound,
    /// No firing alert matches.
    #[error("{}", AcknowledgementError::NoAlerts)]
    NothingToAcknowledge,
    /// The matchers fit nothing but the unanswered pages with these IDs, which they do not name.
    #[error(
        "only pages by hand match, and they are still open; to select one, add the matcher {}",
        Vec::from_iter(.0.iter().map(|id| format!("{PAGE_LABEL}={id:?}"))).join(" or ")
    )]
    OnlyPagesMatch(Vec<Arc<str>>),
    /// The page by hand was rejected.
    #[error("{0}")]
    Page(PageError),
    /// The receiver test did not run.
    #[error("cannot start the receiver test: {0:?}")]
    ReceiverTest(ReceiverTestError),
    /// The new configuration is invalid, and the old one stays active.
    #[error("failed to reload config: {0}")]
    Reload(String),
    /// The silence was rejected.
    #[error("{0}")]
    Silence(silence::SetError),
    /// The engine accepts no more changes.
    #[error("The server is shutting down.")]
    Stopping,
    /// The configuration has access rules, and the runtime has not declared that it applies them.
    #[error("{UNCHECKED}")]
    Unchecked,
    /// No heartbeat has this name.
    #[error("unknown heartbeat; define it under heartbeats in the extensions file")]
    UnknownHeartbeat,
    /// The what-if job was rejected.
    #[error("{0}")]
    WhatIf(String),
}

/// A receiver test request. Each integration of the receiver sends a firing notification for a
/// synthetic alert, and then a resolved one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReceiverTest {
    /// The receiver's name.
    pub receiver: String,
    /// The alert's labels, in addition to those that mark it as a test.
    pub labels: Labels,
    /// Whether the test is refused within a minute of the receiver's last such test. The engine
    /// sets this for every actor who is not an admin.
    pub is_rate_limited: bool,
}

/// The test result of one integration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IntegrationTestResult {
    /// The integration's name and index, such as `slack[0]`.
    pub integration: Arc<str>,
    /// The result of the firing notification.
    pub firing: TestNotificationResult,
    /// The result of the resolved notification. `None` if the integration does not send resolved
    /// notifications, or if the firing one was not delivered.
    pub resolved: Option<TestNotificationResult>,
}

impl IntegrationTestResult {
    /// Returns why the integration has failed the test, if it has.
    pub fn error(&self) -> Option<&str> {
        self.firing.error.as_deref().or_else(|| self.resolved.as_ref()?.error.as_deref())
    }
}

/// The result of one test notification.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TestNotificationResult {
    /// The elapsed time.
    pub took: Duration,
    /// The number of attempts.
    pub attempts: u32,
    /// The status and text of the service's last response, if there was one.
    pub answer: Option<String>,
    /// The error, if the notification was not delivered.
    pub error: Option<String>,
}

/// The reason why a receiver test did not run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReceiverTestError {
    /// The receiver does not exist. Holds the names of those that do.
    Unknown(Vec<Arc<str>>),
    /// The maximum number of tests is already in progress.
    Busy,
    /// A rate-limited test of this receiver has just begun. Holds the time until the next may.
    TooSoon(Duration),
}

/// A request to the what-if API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WhatIfRequest {
    /// Start a job.
    Begin {
        /// The configuration to try.
        config: String,
        /// The length of the period to replay, up to now.
        since: Duration,
    },
    /// Get the progress and the result of the job with this ID.
    Look(u64),
    /// Cancel the job with this ID.
    Cancel(u64),
}

/// A client request that the server has responded to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Served {
    /// The HTTP method.
    pub method: String,
    /// The path without the route prefix, with placeholders for its variable segments.
    pub route: String,
    /// The status code of the response.
    pub status: u16,
    /// The duration of the request.
    pub took: Duration,
    /// The `traceparent` header, if the request had one.
    pub parent: Option<String>,
}

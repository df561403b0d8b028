//! The requests and results that deliveries pass to their caller.

use alloc::{boxed::Box, collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    id::{Counter, DeliveryId, ReadId, SendId, WorkId},
    time::Instant,
};
use campana_client::{Exchange, FailureReason, Outcome, SessionInput, smtp::Session};
use campana_integrations::{
    Attempt, Integration, Job, Step,
    follow::{Findings, Reference},
};
use campana_model::nflog;

use super::plan::{Plan, Role};

/// The counters that effects take their ids from; shared with the rest of the node.
#[derive(Clone, Debug, Default)]
pub struct Ids {
    /// Next [`ReadId`].
    pub read: Counter,
    /// Next [`SendId`].
    pub send: Counter,
    /// Next [`WorkId`].
    pub work: Counter,
}

/// An action or event that the deliveries pass to their caller.
#[derive(Debug)]
pub enum Effect {
    /// An attempt ended; for metrics.
    Attempted(Attempted),
    /// Cancel a request.
    Cancel(SendId),
    /// Consult the notification log, and respond with `Deliveries::decided`.
    Decide(DeliveryId),
    /// The delivery has ended and was removed.
    Finished(Box<Finished>),
    /// Send an email, with the instant as its deadline.
    Mail(SendId, Box<Session>, Instant),
    /// Write an event to the log. This is how the `log` integration delivers.
    Print(campana_base::event::Event),
    /// Read a file.
    Read(ReadId, Arc<str>),
    /// Send an HTTP request, with the instant as its deadline.
    Send(SendId, Box<Exchange>, Instant),
    /// Run a step.
    Work(WorkId, Box<StepWork>),
}

/// An [`Effect`], or a report that only the node needs.
#[derive(Debug)]
pub(crate) enum Progress {
    /// An effect.
    Effect(Effect),
    /// An attempt that will be retried has failed with another error than the one before.
    NewError(Box<Attempted>, FailureReason),
    /// An attempt failed and will be retried.
    Retrying(DeliveryId, Box<Failure>),
    /// An attempt has sent messages that can be followed. Its outcome comes next.
    Sent(DeliveryId, Box<SentMessage>),
    /// A poll has ended.
    Polled(DeliveryId, Box<Polled>),
}

/// The messages that a service has accepted in one attempt.
#[derive(Debug)]
pub(crate) struct SentMessage {
    pub(crate) plan: Plan,
    pub(crate) references: Vec<Reference>,
    /// The reply code in the text.
    pub(crate) code: Option<u32>,
    /// The earlier messages that were edited, which are not among the `references`.
    pub(crate) edits: Vec<Reference>,
    /// Whether other recipients got the notification earlier.
    pub(crate) is_follow_up: bool,
}

/// The result of a poll.
#[derive(Debug)]
pub(crate) struct Polled {
    pub(crate) findings: Findings,
    pub(crate) outcome: Outcome,
}

/// Details of a failed attempt, for rate limits and circuit breakers.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) scope: FailureScope,
    /// The wait that the service asked for, within its limit.
    pub(crate) retry_after: Option<Duration>,
    /// If only some recipients got the notification: its reason and the data for the log entry.
    pub(crate) partial: Option<(nflog::Reason, BTreeMap<String, nflog::Value>)>,
}

/// Which notifications a failure may concern.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailureScope {
    /// All within the service's rate limit scope.
    RateLimit,
    /// All to the endpoint: there was no connection, or status 502, 503 or 504.
    Endpoint,
    /// This one only.
    Notification,
}

/// One step of an attempt, which may run on a worker.
#[derive(Clone, Debug)]
pub struct StepWork {
    /// The attempt.
    pub attempt: Box<Attempt>,
    /// The notification and the integration's settings.
    pub job: Arc<Job>,
    /// The input of the step.
    pub fed: SessionInput,
}

impl StepWork {
    /// Returns whether the step takes only microseconds.
    pub fn is_light(&self) -> bool {
        self.fed.is_light() && (self.job.is_light() || self.attempt.ends_with(&self.job, &self.fed))
    }

    /// Runs the step.
    pub fn run(mut self) -> StepDone {
        let step = self.attempt.step(&self.job, self.fed);
        StepDone { attempt: self.attempt, step }
    }
}

/// A step's result.
#[derive(Debug)]
pub struct StepDone {
    /// The attempt, ready for its next step.
    pub attempt: Box<Attempt>,
    /// The action that the attempt needs next.
    pub step: Step,
}

/// One attempt that ended.
#[derive(Clone, Debug)]
pub struct Attempted {
    /// The integration.
    pub integration: Arc<Integration>,
    /// The receiver's name.
    pub receiver: Arc<str>,
    /// The key of the notified group.
    pub group_key: Arc<str>,
    /// The kind of its delivery.
    pub role: Role,
    /// When the attempt began.
    pub began: Instant,
    /// The duration of the attempt.
    pub took: Duration,
    /// How long the notification has been pending.
    pub waited: Duration,
    /// The attempt's number, from 1.
    pub attempt: u32,
    /// The error, if the attempt will be retried and the error differs from the previous one.
    pub retried: Option<String>,
    /// The error, if there was one.
    pub error: Option<Arc<str>>,
    /// The wait that the service requested, for example with `Retry-After`.
    pub pause: Option<Duration>,
    /// Whether the attempt failed.
    pub failed: bool,
}

/// The result of a delivery.
#[derive(Clone, Debug)]
pub struct Finished {
    /// The delivery's id.
    pub id: DeliveryId,
    /// The delivery's plan.
    pub plan: Plan,
    /// The outcome.
    pub end: End,
    /// The number of attempts started.
    pub attempts: u32,
    /// Whether a request was aborted without a response, so that the service may have accepted it.
    pub(crate) is_unsure: bool,
    /// What the last response to a summary of old pages has objected to, if it has said that.
    pub(crate) objection: Option<Objection>,
    /// What a failure says about the integration.
    pub health_effect: HealthEffect,
    /// The integration's data for the group's next notification; `None` keeps the stored data.
    pub store: Option<BTreeMap<String, nflog::Value>>,
    /// The time from the first attempt to the end.
    pub took: Duration,
}

/// Why a service has not accepted a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Objection {
    /// The message is too large.
    Size,
    /// The credentials are not valid, which says nothing about the message.
    Credentials,
}

/// What a failed delivery says about the health of its integration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthEffect {
    /// The integration fails.
    Counts,
    /// The service has refused particular old pages. Neither this failure nor their earlier ones
    /// count against the integration.
    Excuses,
    /// Nothing, because its old pages are known to be refused.
    None,
}

impl Finished {
    /// Returns the error message of a failed delivery, in Alertmanager's wording.
    pub fn failure(&self) -> Option<String> {
        let End::Failed { error, is_final, .. } = &self.end else { return None };
        let canceled = if *is_final { "canceled due to unrecoverable error" } else { "canceled" };
        Some(format!(
            "{}/{}[{}]: notify retry {canceled} after {} attempts: {error}",
            self.plan.notification.receiver,
            self.plan.integration.name,
            self.plan.integration.index,
            self.attempts
        ))
    }
}

/// The outcome of a delivery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// The service accepted the notification, or there was nothing to send to it.
    Delivered(nflog::Reason),
    /// Not delivered.
    Failed {
        /// The last error, or the deadline error.
        error: String,
        /// The class for metrics.
        cause: FailureReason,
        /// Whether the error is permanent.
        is_final: bool,
    },
    /// Not needed: nothing has changed since the last notification.
    Skipped(nflog::SkipReason),
}

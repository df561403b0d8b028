//! The state of one delivery.

use alloc::{boxed::Box, collections::BTreeMap, string::String, sync::Arc};
use core::time::Duration;

use campana_base::{
    id::{DeliveryId, ReadId, SendId},
    time::Instant,
};
use campana_client::{FailureReason, secret_cache::Account};
use campana_integrations::{Attempt, Job, News, follow::Poll};
use campana_model::nflog;

use super::{
    Plan,
    effect::{Attempted, End, Finished, HealthEffect, Objection, StepDone},
};

/// Minimum timeout of a flush's notifications, regardless of `group_interval`. Alertmanager's
/// value.
pub(crate) const FLUSH_TIME_MIN: Duration = Duration::from_secs(10);

/// The event that a delivery waits for.
#[derive(Debug)]
pub(super) enum State {
    /// For the result of another delivery, which sends this notification.
    Attached,
    /// For the next attempt.
    Backoff,
    /// For another delivery's request to the same account; has the step that is held back.
    Parked(Box<StepDone>),
    /// For a concurrency slot.
    Queued,
    /// For a file.
    Reading(Box<Attempt>, ReadId),
    /// For a response.
    Sending(Box<Attempt>, SendId),
    /// For a decision.
    Waiting,
    /// For a step.
    Working,
}

/// A decision to send.
#[derive(Debug)]
pub(super) struct Decided {
    /// Why the notification is sent.
    pub(super) reason: nflog::Reason,
    /// The integration's data from its last notification.
    pub(super) stored: BTreeMap<String, nflog::Value>,
}

/// The journal write of a delivery's intent, which its next attempt waits for.
#[derive(Clone, Copy, Debug)]
pub struct IntentWrite {
    /// The number of the journal append that contains the intent.
    pub append: u64,
    /// When the attempt starts even if the write has not finished.
    pub until: Instant,
}

#[derive(Debug)]
pub(super) struct Delivery {
    pub(super) plan: Plan,
    /// The last decision, until an attempt turns it into a job.
    pub(super) decision: Option<Decided>,
    /// The changes that the next attempt reports, unless they are the default.
    pub(super) news: Option<Box<News>>,
    /// Set for a poll, with its findings so far.
    pub(super) poll: Option<Box<Poll>>,
    pub(super) intent_write: Option<IntentWrite>,
    pub(super) job: Option<Arc<Job>>,
    pub(super) state: State,
    pub(super) attempts: u32,
    /// When the current decision was made.
    pub(super) decided: Instant,
    /// The generation of that decision.
    pub(super) generation: u64,
    /// The time limit, counted from the first attempt.
    pub(super) time_limit: Duration,
    /// Its position in the queue, while it waits for a slot or holds one.
    pub(super) slot: Option<Instant>,
    /// Whether it uses the slots for retries.
    pub(super) is_retry: bool,
    /// Whether [`take_new`](super::Deliveries::take_new) has not been called for it.
    pub(super) is_new: bool,
    /// Whether the attempt's last request found no connection, or status 502, 503 or 504.
    pub(super) is_unreachable: bool,
    /// Whether a request was aborted without a response.
    pub(super) is_unconfirmed: bool,
    /// See [`Finished::objection`].
    pub(super) objection: Option<Objection>,
    /// The integration's data for the group's next notification.
    pub(super) store: Option<BTreeMap<String, nflog::Value>>,
    /// The account for which the attempt has waited, and when it stops waiting.
    pub(super) account_wait: Option<(Account, Instant)>,
    /// When the attempt in flight began.
    attempt_began: Option<Instant>,
    first_began: Option<Instant>,
    last_error: Option<(String, FailureReason)>,
}

impl Delivery {
    pub(super) fn new(now: Instant, plan: Plan) -> Self {
        Self {
            account_wait: None,
            attempt_began: None,
            decision: None,
            news: None,
            poll: None,
            intent_write: None,
            job: None,
            state: State::Waiting,
            attempts: 0,
            decided: plan.due,
            generation: 0,
            time_limit: plan.deadline.since(plan.due.max(now)).max(FLUSH_TIME_MIN),
            slot: None,
            is_retry: false,
            is_new: true,
            is_unreachable: false,
            is_unconfirmed: false,
            objection: None,
            store: None,
            first_began: None,
            last_error: None,
            plan,
        }
    }

    pub(super) fn begin_attempt(&mut self, now: Instant) {
        self.attempts += 1;
        self.account_wait = None;
        self.is_unreachable = false;
        self.attempt_began = Some(now);
        self.first_began.get_or_insert(now);
    }

    pub(super) fn job(&self) -> &Arc<Job> {
        self.job.as_ref().expect("an attempt begins with its job")
    }

    /// Stores an error, and returns it if it differs from the previous one. Only then is it worth
    /// logging.
    pub(super) fn keep_error(&mut self, error: String, cause: FailureReason) -> Option<String> {
        let is_new = self.last_error.as_ref().is_none_or(|(last, _)| *last != error);
        let changed = is_new.then(|| error.clone());
        self.last_error = Some((error, cause));
        changed
    }

    /// Ends the attempt in flight, as a failure.
    pub(super) fn end_attempt(&mut self, now: Instant) -> Option<Attempted> {
        let began = self.attempt_began.take().filter(|_| self.poll.is_none())?;
        Some(Attempted {
            integration: self.plan.integration.clone(),
            receiver: self.plan.notification.receiver.clone(),
            group_key: self.plan.notification.group_key.clone(),
            role: self.plan.role,
            began,
            took: now.since(began),
            waited: now.since(self.plan.since),
            attempt: self.attempts,
            retried: None,
            error: None,
            pause: None,
            failed: true,
        })
    }

    /// Returns the delivery's deadline. Pages wait for their first attempt however long that
    /// takes. A receiver test, a notice or a poll does not, since it is useless when late.
    pub(super) fn deadline(&self) -> Option<Instant> {
        (self.attempts > 0 || !self.plan.role.carries_pages()).then_some(self.plan.deadline)
    }

    pub(super) fn timed_out(&self) -> End {
        let reason = match self.state {
            State::Queued if self.attempts == 0 => {
                "all concurrency slots of the integration are busy"
            }
            _ => "context deadline exceeded",
        };
        self.aborted(reason, FailureReason::ContextDeadlineExceeded)
    }

    pub(super) fn canceled(&self) -> End {
        self.aborted("context canceled", FailureReason::ContextCanceled)
    }

    /// Returns the outcome of an aborted delivery. Its last error is more informative than the
    /// reason for the abort, and is all that Alertmanager shows.
    fn aborted(&self, reason: &str, cause: FailureReason) -> End {
        let (error, cause) =
            self.last_error.clone().unwrap_or_else(|| (String::from(reason), cause));
        End::Failed { error, cause, is_final: false }
    }

    pub(super) fn finished(self, id: DeliveryId, end: End, now: Instant) -> Finished {
        Finished {
            id,
            end,
            attempts: self.attempts,
            took: self.first_began.map_or(Duration::ZERO, |began| now.since(began)),
            is_unsure: self.is_unconfirmed,
            objection: self.objection,
            health_effect: HealthEffect::Counts,
            store: self.store,
            plan: self.plan,
        }
    }
}

//! One delivery: where it stands and what it has been through.

use alloc::{boxed::Box, collections::BTreeMap, string::String, sync::Arc};
use core::time::Duration;

use super::{
    Attempted, End, Finished, Plan,
    gate::{Closed, Turn},
};
use crate::{
    client::Cause,
    id::{DeliveryId, ReadId, SendId},
    limits::ATTEMPT_TIME_MIN,
    nflog,
    notify::{Attempt, Job},
    time::Instant,
};

/// Where a delivery stands.
#[derive(Debug)]
pub(super) enum State {
    /// For the next attempt.
    Backoff,
    /// For its destination, which is away or wants to be left alone; since then.
    Held(Turn, Instant),
    /// For a place among its integration's deliveries.
    Queued,
    /// For a file.
    Reading(Box<Attempt>, ReadId),
    /// For an answer.
    Sending(Box<Attempt>, SendId),
    /// For its turn, or for the log's word.
    Waiting,
    /// For a step.
    Working,
}

/// What the log says of a delivery that is wanted.
#[derive(Debug)]
pub(super) struct Word {
    /// Why it is.
    pub(super) reason: nflog::Reason,
    /// What the last notification left behind.
    pub(super) stored: BTreeMap<String, nflog::Value>,
}

/// The write of what a delivery is about to say, for which its next attempt waits.
#[derive(Clone, Copy, Debug)]
pub(crate) struct IntentWrite {
    /// The number of the journal's append that holds it.
    pub(crate) append: u64,
    /// When the attempt begins without it.
    pub(crate) until: Instant,
}

#[derive(Debug)]
pub(super) struct Delivery {
    pub(super) plan: Plan,
    /// What the log's word was, until the first attempt after it makes a job of it: many wait for
    /// their place.
    pub(super) word: Option<Word>,
    pub(super) intent_write: Option<IntentWrite>,
    pub(super) job: Option<Arc<Job>>,
    pub(super) state: State,
    pub(super) attempts: u32,
    /// When the decision that holds was taken.
    pub(super) decided: Instant,
    /// Since when it waits for a place, or waited for the one it has; `None` for neither.
    pub(super) lined_up: Option<Instant>,
    /// Where it goes, by the number of its gate.
    pub(super) place: u64,
    /// Whether it has passed that gate.
    pub(super) has_passed: bool,
    /// Whether nothing was decided about it yet.
    pub(super) is_new: bool,
    /// Whether it waited there, so that what it says may be over.
    pub(super) was_held: bool,
    /// Whether a request was broken off without an answer.
    pub(super) is_unsure: bool,
    /// What the integration keeps for the group's next notification.
    pub(super) store: Option<BTreeMap<String, nflog::Value>>,
    /// When the attempt that is under way began.
    attempt_began: Option<Instant>,
    first_began: Option<Instant>,
    last_error: Option<(String, Cause)>,
}

impl Delivery {
    pub(super) fn new(plan: Plan, place: u64) -> Self {
        Self {
            attempt_began: None,
            word: None,
            intent_write: None,
            job: None,
            state: State::Waiting,
            attempts: 0,
            decided: plan.due,
            lined_up: None,
            place,
            has_passed: false,
            is_new: true,
            was_held: false,
            is_unsure: false,
            store: None,
            first_began: None,
            last_error: None,
            plan,
        }
    }

    pub(super) fn begin_attempt(&mut self, now: Instant) {
        self.attempts += 1;
        self.attempt_began = Some(now);
        self.first_began.get_or_insert(now);
    }

    pub(super) fn job(&self) -> &Arc<Job> {
        self.job.as_ref().expect("an attempt begins with its job")
    }

    /// Remembers an error; returns it when it differs from the one before, since only then is it
    /// worth a line in the log.
    pub(super) fn keep_error(&mut self, error: String, cause: Cause) -> Option<String> {
        let is_new = self.last_error.as_ref().is_none_or(|(last, _)| *last != error);
        let news = is_new.then(|| error.clone());
        self.last_error = Some((error, cause));
        news
    }

    /// Ends the attempt that is under way, as one that failed.
    pub(super) fn end_attempt(&mut self, now: Instant) -> Option<Attempted> {
        let began = self.attempt_began.take()?;
        Some(Attempted {
            integration: self.plan.integration.clone(),
            receiver: self.plan.notification.receiver.clone(),
            group_key: self.plan.notification.group_key.clone(),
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

    /// The end of one whose time is over; `closed` says why its destination is left alone, if it
    /// is.
    pub(super) fn out_of_time(&self, closed: Option<&Closed>) -> End {
        if let (State::Held(..), Some(closed)) = (&self.state, closed) {
            return self.given_up(&closed.error, closed.cause);
        }
        let why = match self.state {
            State::Queued if self.attempts == 0 => {
                "no place was free before the flush was over: this integration has as many requests \
                 without an answer as may be under way; the next flush goes on with the turn"
            }
            _ => "context deadline exceeded",
        };
        self.given_up(why, Cause::ContextDeadlineExceeded)
    }

    /// Returns when an attempt's request is given up. One connection that is stuck must not use up
    /// the time of the flush.
    pub(super) fn patience(&self, now: Instant) -> Instant {
        let rest = self.plan.deadline.since(now);
        (now + (rest / 2).max(ATTEMPT_TIME_MIN)).min(self.plan.deadline)
    }

    pub(super) fn canceled(&self) -> End {
        self.given_up("context canceled", Cause::ContextCanceled)
    }

    /// The end of a delivery that was stopped from outside: its own last error says more than the
    /// stop does, and is all that Alertmanager shows.
    fn given_up(&self, why: &str, cause: Cause) -> End {
        let (error, cause) = self.last_error.clone().unwrap_or_else(|| (String::from(why), cause));
        End::Failed { error, cause, is_final: false }
    }

    pub(super) fn finished(self, id: DeliveryId, end: End, now: Instant) -> Finished {
        Finished {
            id,
            end,
            attempts: self.attempts,
            took: self.first_began.map_or(Duration::ZERO, |began| now.since(began)),
            is_unsure: self.is_unsure,
            store: self.store,
            plan: self.plan,
        }
    }
}

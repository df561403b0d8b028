//! Counts and logs rejected posts of alerts from any thread.

use std::sync::{Mutex, MutexGuard, PoisonError};

use campana_snapshot::metrics::{RefusedPost, Traffic};
use campana_web::api::{Challenges, Head, RefusalLog, Response};

use crate::{clock::Clock, log::Log};

/// A [`RefusalLog`] with a clock and a log.
#[derive(Debug)]
pub struct Refusals {
    clock: Clock,
    log: Log,
    limiter: Mutex<RefusalLog>,
    challenges: Mutex<Challenges>,
}

impl Refusals {
    /// Creates a rate-limited logger that writes to `log`.
    pub fn new(log: Log) -> Self {
        Self { clock: Clock::start(), log, limiter: Mutex::default(), challenges: Mutex::default() }
    }

    /// Returns whether a sender was asked for its password, and has not repeated its request yet.
    pub fn has_challenges(&self) -> bool {
        !self.challenges().is_empty()
    }

    /// Takes any request before it is served. It may answer a challenge, and those that nobody has
    /// answered are counted now, so that a scrape includes them.
    pub fn on_request(&self, head: &Head<'_>, traffic: &Mutex<Traffic>) {
        let mut challenges = self.challenges();
        if challenges.is_empty() {
            return;
        }
        challenges.on_request(head);
        while let Some(challenge) = challenges.pop_expired(self.clock.now().instant) {
            challenge.report(|head, response| self.record(head, response, traffic));
        }
    }

    /// Counts `response` if it refuses a post of alerts, and logs it if the rate limit allows it. A
    /// challenge for a password waits for the sender's next request.
    pub fn observe(&self, head: &Head<'_>, response: &Response, traffic: &Mutex<Traffic>) {
        if RefusalLog::applies(head, response)
            && !self.challenges().open(self.clock.now().instant, head, response)
        {
            self.record(head, response, traffic);
        }
    }

    fn challenges(&self) -> MutexGuard<'_, Challenges> {
        self.challenges.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn record(&self, head: &Head<'_>, response: &Response, traffic: &Mutex<Traffic>) {
        let now = self.clock.now();
        let permission = RefusalLog::permission(head);
        let post = RefusedPost { at: now.wall, code: response.status, permission };
        traffic.lock().unwrap_or_else(PoisonError::into_inner).record_refused_post(post);
        let mut limiter = self.limiter.lock().unwrap_or_else(PoisonError::into_inner);
        let event = limiter.record(now.instant, head, response);
        drop(limiter);
        event.iter().for_each(|event| self.log.write(event));
    }
}

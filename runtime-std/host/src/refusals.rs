//! Counts and logs rejected posts of alerts from any thread.

use std::sync::{Mutex, PoisonError};

use campana_core::{
    api::{Head, RefusalLog, Response},
    metrics::Traffic,
};

use crate::{clock::Clock, log::Log};

/// A [`RefusalLog`] with a clock and a log.
#[derive(Debug)]
pub struct Refusals {
    clock: Clock,
    log: Log,
    limiter: Mutex<RefusalLog>,
}

impl Refusals {
    /// Creates a rate-limited logger that writes to `log`.
    pub fn new(log: Log) -> Self {
        Self { clock: Clock::start(), log, limiter: Mutex::default() }
    }

    /// Counts `response` if it refuses a post of alerts, and logs it if the rate limit allows it.
    pub fn observe(&self, head: &Head<'_>, response: &Response, traffic: &Mutex<Traffic>) {
        if !RefusalLog::applies(head, response) {
            return;
        }
        let now = self.clock.now();
        traffic
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .record_refused_post(now.wall, response.status);
        let mut limiter = self.limiter.lock().unwrap_or_else(PoisonError::into_inner);
        let event = limiter.record(now.instant, head, response);
        drop(limiter);
        event.iter().for_each(|event| self.log.write(event));
    }
}

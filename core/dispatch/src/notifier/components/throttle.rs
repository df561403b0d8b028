//! Rate limits and circuit breakers: the only ways in which one failure delays other notifications.
//!
//! A rate limit holds all notifications of its scope. After the pause one probe goes out, and each
//! response that is not a rate limit admits two more, for ten seconds at most. A circuit breaker
//! holds only retries, while several groups find the endpoint down; the first response releases
//! them all.

#[cfg(test)]
mod tests;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    id::DeliveryId,
    time::{Instant, Timestamp},
    timer::Timers,
};
use campana_integrations::Job;
use campana_labels::Severity;

use crate::{
    delivery::{Failure, FailureScope},
    notifier::facts::{
        urgency::Urgency,
        verdict::{Gate, Wait},
    },
};

/// The first pause without `Retry-After`. Each probe doubles it, up to the limit of its kind.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const RATE_LIMIT_PAUSE_MAX: Duration = Duration::from_secs(10);
const BREAKER_PAUSE_MAX: Duration = Duration::from_secs(2);
/// How long after its pause a throttle lasts without another failure.
const EVIDENCE_LIFE: Duration = Duration::from_secs(10);
/// Groups that must find an endpoint down, with no response in between, to open its breaker.
const BREAKER_GROUPS: usize = 3;
/// The maximum time that a breaker holds one retry: each is retried at least once a minute.
const BREAKER_HOLD_MAX: Duration = Duration::from_secs(55);

/// The destination of a notification.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    endpoint: u64,
    rate_limit: u64,
    group_key: Arc<str>,
}

impl Target {
    pub(crate) fn of(job: &Job, now: Timestamp) -> Self {
        let group_key = job.notification.group_key.clone();
        Self { endpoint: job.endpoint(now), rate_limit: job.rate_limit_scope(now), group_key }
    }

    pub(crate) const fn endpoint(&self) -> u64 {
        self.endpoint
    }

    pub(crate) const fn shares_rate_limit(&self, other: &Self) -> bool {
        self.rate_limit == other.rate_limit
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Scope {
    RateLimit(u64),
    Endpoint(u64),
}

#[derive(Debug, Default)]
struct Throttle {
    queue: BTreeSet<(Urgency, DeliveryId)>,
    /// The deliveries that were admitted since the last pause began and have no result yet.
    admitted: BTreeSet<DeliveryId>,
    /// How many more deliveries may be admitted without waiting for `next_probe`.
    credit: usize,
    next_probe: Instant,
    /// The wait between two probes. It is zero before the first failure and during a recovery.
    pause: Duration,
    /// When the whole queue is released, unless another attempt fails.
    expires_at: Instant,
    /// The first groups that found the endpoint down.
    failed_groups: Vec<Arc<str>>,
}

/// The throttles of all scopes in which something failed recently.
#[derive(Debug, Default)]
pub(crate) struct Throttles {
    all: BTreeMap<Scope, Throttle>,
    timers: Timers<Scope>,
    /// The queue that each delivery is in.
    queued: BTreeMap<DeliveryId, (Scope, Urgency)>,
    /// The scopes that admitted each delivery.
    admissions: BTreeSet<(DeliveryId, Scope)>,
    /// How many deliveries may still be admitted.
    budget: usize,
}

impl Throttles {
    pub(crate) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(crate) fn next_at(&self) -> Option<Instant> {
        self.timers.next_at()
    }

    /// Sets how many deliveries may be admitted, so that inputs are served while a long queue
    /// drains.
    pub(crate) const fn allow(&mut self, count: usize) {
        self.budget = count;
    }

    /// Queues a delivery if it has to wait, and returns why and until when at the latest.
    /// `failed_at` is when its last attempt failed, if this is a retry.
    pub(crate) fn hold(
        &mut self,
        now: Instant,
        id: DeliveryId,
        target: &Target,
        urgency: Urgency,
        failed_at: Option<Instant>,
    ) -> Gate {
        let endpoint = Scope::Endpoint(target.endpoint);
        // A breaker holds only retries. They are queued by the time of their last failure and not
        // by severity, so a probe that fails goes to the back and another notification probes next.
        if let Some(since) = failed_at.filter(|at| now < *at + BREAKER_HOLD_MAX)
            && self.all.get(&endpoint).is_some_and(Throttle::is_breaker_open)
        {
            let urgency = Urgency { severity: Severity::Info, since };
            if self.enqueue(now, id, endpoint, urgency) {
                return Err(Wait::EndpointDown.until(since + BREAKER_HOLD_MAX));
            }
        }
        let is_queued = self.enqueue(now, id, Scope::RateLimit(target.rate_limit), urgency);
        if is_queued { Err(Wait::RateLimit.until_woken()) } else { Ok(()) }
    }

    /// Queues a delivery, unless the scope has no throttle or has already admitted it. Returns
    /// whether the delivery was queued.
    fn enqueue(&mut self, now: Instant, id: DeliveryId, scope: Scope, urgency: Urgency) -> bool {
        let Some(throttle) = self.all.get_mut(&scope) else { return false };
        if throttle.admitted.contains(&id) {
            return false;
        }
        throttle.queue.insert((urgency, id));
        self.queued.insert(id, (scope, urgency));
        self.timers.set(scope, now);
        true
    }

    /// Returns the deliveries that wait for the end of a rate limit.
    pub(crate) fn rate_limited(&self) -> impl Iterator<Item = DeliveryId> {
        let queued = self.queued.iter();
        queued.filter(|(_, (scope, _))| matches!(scope, Scope::RateLimit(_))).map(|(id, _)| *id)
    }

    pub(crate) fn leave_queue(&mut self, id: DeliveryId) {
        if let Some((scope, urgency)) = self.queued.remove(&id)
            && let Some(throttle) = self.all.get_mut(&scope)
        {
            throttle.queue.remove(&(urgency, id));
        }
    }

    /// Removes a delivery. If it was admitted and made no attempt, the next one is admitted.
    pub(crate) fn remove(&mut self, now: Instant, id: DeliveryId) {
        self.leave_queue(id);
        for scope in self.take_admissions(id) {
            self.grant(now, scope, 1);
        }
    }

    /// Takes the next delivery that may decide again.
    pub(crate) fn admit(&mut self, now: Instant) -> Option<DeliveryId> {
        while self.budget > 0 {
            let (_, scope) = self.timers.pop_due(now)?;
            let Some(throttle) = self.all.get_mut(&scope) else { continue };
            if now >= throttle.expires_at {
                throttle.close();
            }
            if throttle.queue.is_empty() && throttle.credit > 0 {
                // Nothing waits, and the next delivery would be admitted at once.
                self.all.remove(&scope);
            } else if throttle.queue.is_empty() {
                // Nothing waits, but the service has not recovered, so later deliveries must queue.
                self.timers.set(scope, throttle.expires_at);
            } else if throttle.credit == 0 && now < throttle.next_probe {
                self.timers.set(scope, throttle.next_probe.min(throttle.expires_at));
            } else {
                // The most urgent delivery uses a credit or, without one, is the next probe.
                let (_, id) = throttle.queue.pop_first()?;
                throttle.credit = throttle.credit.saturating_sub(1);
                throttle.next_probe = now + throttle.pause.max(PAUSE_MIN);
                throttle.admitted.insert(id);
                self.admissions.insert((id, scope));
                self.queued.remove(&id);
                self.timers.set(scope, now);
                self.budget -= 1;
                return Some(id);
            }
        }
        None
    }

    /// Returns whether a recent attempt has found the endpoint of a target down.
    pub(crate) fn is_down(&self, target: &Target) -> bool {
        let breaker = self.all.get(&Scope::Endpoint(target.endpoint));
        breaker.is_some_and(|breaker| !breaker.failed_groups.is_empty())
    }

    /// Records a success or a permanent refusal.
    pub(crate) fn on_response(&mut self, now: Instant, id: DeliveryId, target: &Target) {
        self.on_not_limited(now, id);
        let endpoint = Scope::Endpoint(target.endpoint);
        if let Some(breaker) = self.all.get_mut(&endpoint) {
            breaker.close();
            self.timers.set(endpoint, now);
        }
    }

    /// Records a failed attempt that will be retried.
    pub(crate) fn on_failure(
        &mut self,
        now: Instant,
        id: DeliveryId,
        target: &Target,
        failure: &Failure,
    ) {
        let (scope, pause_max) = match failure.scope {
            FailureScope::RateLimit => (Scope::RateLimit(target.rate_limit), RATE_LIMIT_PAUSE_MAX),
            FailureScope::Endpoint => (Scope::Endpoint(target.endpoint), BREAKER_PAUSE_MAX),
            FailureScope::Notification => return self.on_not_limited(now, id),
        };
        let throttle = self.all.entry(scope).or_default();
        // A new pause begins when an admitted delivery fails, or when any fails outside a pause.
        // A request that was already in flight when the pause began must not double it.
        let is_paused = !throttle.pause.is_zero() && throttle.credit == 0;
        if throttle.admitted.contains(&id) || !is_paused {
            throttle.pause = (throttle.pause * 2).clamp(PAUSE_MIN, pause_max);
            throttle.next_probe = now + failure.retry_after.unwrap_or(throttle.pause);
            throttle.credit = 0;
            throttle.admitted.clear();
        }
        if let Some(wait) = failure.retry_after {
            throttle.pause = throttle.pause.max(wait);
            throttle.next_probe = throttle.next_probe.max(now + wait);
        }
        throttle.expires_at = throttle.next_probe.max(now) + EVIDENCE_LIFE;
        if !throttle.is_breaker_open() && !throttle.failed_groups.contains(&target.group_key) {
            throttle.failed_groups.push(target.group_key.clone());
        }
        self.timers.set(scope, now);
        self.take_admissions(id);
    }

    /// Records that a delivery was not rate limited. If a rate limit had admitted it, that limit's
    /// pause ends and two more deliveries are admitted.
    fn on_not_limited(&mut self, now: Instant, id: DeliveryId) {
        for scope in self.take_admissions(id) {
            if matches!(scope, Scope::RateLimit(_))
                && let Some(throttle) = self.all.get_mut(&scope)
            {
                throttle.pause = Duration::ZERO;
                self.grant(now, scope, 2);
            }
        }
    }

    fn grant(&mut self, now: Instant, scope: Scope, count: usize) {
        if let Some(throttle) = self.all.get_mut(&scope) {
            throttle.credit = throttle.credit.saturating_add(count);
            self.timers.set(scope, now);
        }
    }

    /// Ends a delivery's admissions, and returns the scopes in which they were still valid.
    fn take_admissions(&mut self, id: DeliveryId) -> Vec<Scope> {
        let every_scope = (id, Scope::RateLimit(0))..=(id, Scope::Endpoint(u64::MAX));
        let mut valid = Vec::new();
        for (_, scope) in self.admissions.extract_if(every_scope, |_| true) {
            // A pause that has begun since the admission has cleared `admitted`.
            if let Some(throttle) = self.all.get_mut(&scope)
                && throttle.admitted.remove(&id)
            {
                valid.push(scope);
            }
        }
        valid
    }
}

impl Throttle {
    /// Returns whether enough groups have failed for an endpoint's throttle to hold retries.
    fn is_breaker_open(&self) -> bool {
        self.failed_groups.len() >= BREAKER_GROUPS
    }

    /// Releases the queue.
    fn close(&mut self) {
        self.credit = usize::MAX;
        self.pause = Duration::ZERO;
        self.failed_groups.clear();
    }
}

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

use super::wait::Wait;
use crate::{
    delivery::{Failure, FailureScope, Plan},
    id::DeliveryId,
    label::Severity,
    notify::Job,
    time::{Instant, Timestamp},
    timer::Timers,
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
pub(super) struct Target {
    endpoint: u64,
    rate_limit: u64,
    group_key: Arc<str>,
}

impl Target {
    pub(super) fn of(job: &Job, now: Timestamp) -> Self {
        let group_key = job.notification.group_key.clone();
        Self { endpoint: job.endpoint(now), rate_limit: job.rate_limit_scope(now), group_key }
    }
}

/// The order in a throttle's queue: severity, then age.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Urgency {
    pub(super) severity: Severity,
    pub(super) since: Instant,
}

impl Urgency {
    /// Returns the urgency of a notification that has been pending `since` a time.
    pub(super) fn of(plan: &Plan, since: Instant) -> Self {
        let firing = plan.notification.alerts.iter().filter(|it| !it.resolved);
        let severity = firing.map(|it| Severity::of(&it.alert.labels)).min();
        Self { severity: severity.unwrap_or(Severity::Info), since }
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
    /// How many more may be admitted without waiting for `next_probe`.
    credit: usize,
    next_probe: Instant,
    /// The wait between two probes.
    pause: Duration,
    expires_at: Instant,
    /// The first groups that found the endpoint down.
    failed_groups: Vec<Arc<str>>,
}

/// The throttles of all scopes in which something failed recently.
#[derive(Debug, Default)]
pub(super) struct Throttles {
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
    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(super) fn next_at(&self) -> Option<Instant> {
        self.timers.next_at()
    }

    /// Sets how many deliveries may be admitted, so that inputs are served while a long queue
    /// drains.
    pub(super) const fn allow(&mut self, count: usize) {
        self.budget = count;
    }

    /// Queues a delivery if it has to wait, and returns why and until when at the latest.
    /// `failed_at` is when its last attempt failed, if this is a retry.
    pub(super) fn hold(
        &mut self,
        now: Instant,
        id: DeliveryId,
        target: &Target,
        urgency: Urgency,
        failed_at: Option<Instant>,
    ) -> Option<(Wait, Option<Instant>)> {
        let endpoint = Scope::Endpoint(target.endpoint);
        let is_open = |it: &Throttle| it.failed_groups.len() >= BREAKER_GROUPS;
        if let Some(since) = failed_at.filter(|at| now < *at + BREAKER_HOLD_MAX)
            && self.all.get(&endpoint).is_some_and(is_open)
            // The probes take turns.
            && self.enqueue(now, id, endpoint, Urgency { severity: Severity::Info, since })
        {
            return Some((Wait::EndpointDown, Some(since + BREAKER_HOLD_MAX)));
        }
        self.enqueue(now, id, Scope::RateLimit(target.rate_limit), urgency)
            .then_some((Wait::RateLimit, None))
    }

    fn enqueue(&mut self, now: Instant, id: DeliveryId, scope: Scope, urgency: Urgency) -> bool {
        let Some(throttle) = self.all.get_mut(&scope).filter(|it| !it.admitted.contains(&id))
        else {
            return false;
        };
        throttle.queue.insert((urgency, id));
        self.queued.insert(id, (scope, urgency));
        self.timers.set(scope, now);
        true
    }

    pub(super) fn leave_queue(&mut self, id: DeliveryId) {
        if let Some((scope, urgency)) = self.queued.remove(&id)
            && let Some(throttle) = self.all.get_mut(&scope)
        {
            throttle.queue.remove(&(urgency, id));
        }
    }

    /// Removes a delivery. If it was admitted and made no attempt, the next one is admitted.
    pub(super) fn remove(&mut self, now: Instant, id: DeliveryId) {
        self.leave_queue(id);
        for scope in self.take_admissions(id) {
            self.grant(now, scope, 1);
        }
    }

    /// Takes the next delivery that may decide again.
    pub(super) fn admit(&mut self, now: Instant) -> Option<DeliveryId> {
        while self.budget > 0 {
            let (_, scope) = self.timers.pop_due(now)?;
            let Some(throttle) = self.all.get_mut(&scope) else { continue };
            if now >= throttle.expires_at {
                throttle.close();
            }
            if throttle.queue.is_empty() && throttle.credit > 0 {
                self.all.remove(&scope);
            } else if throttle.queue.is_empty() {
                self.timers.set(scope, throttle.expires_at);
            } else if throttle.credit == 0 && now < throttle.next_probe {
                self.timers.set(scope, throttle.next_probe.min(throttle.expires_at));
            } else {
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

    /// Records a success or a permanent refusal.
    pub(super) fn on_response(&mut self, now: Instant, id: DeliveryId, target: &Target) {
        self.on_not_limited(now, id);
        let endpoint = Scope::Endpoint(target.endpoint);
        if let Some(breaker) = self.all.get_mut(&endpoint) {
            breaker.close();
            self.timers.set(endpoint, now);
        }
    }

    /// Records a failed attempt that will be retried.
    pub(super) fn on_failure(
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
        // A request that was in flight when the pause began is no new evidence.
        if throttle.admitted.contains(&id) || throttle.pause.is_zero() || throttle.credit > 0 {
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
        if throttle.failed_groups.len() < BREAKER_GROUPS
            && !throttle.failed_groups.contains(&target.group_key)
        {
            throttle.failed_groups.push(target.group_key.clone());
        }
        self.timers.set(scope, now);
        self.take_admissions(id);
    }

    /// Admits two more where a delivery was admitted and not rate-limited again.
    fn on_not_limited(&mut self, now: Instant, id: DeliveryId) {
        for scope in self.take_admissions(id) {
            if let (Scope::RateLimit(_), Some(throttle)) = (scope, self.all.get_mut(&scope)) {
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
        let own = (id, Scope::RateLimit(0))..=(id, Scope::Endpoint(u64::MAX));
        let scopes = self.admissions.extract_if(own, |_| true).map(|(_, scope)| scope);
        scopes
            .filter(|scope| self.all.get_mut(scope).is_some_and(|it| it.admitted.remove(&id)))
            .collect()
    }
}

impl Throttle {
    /// Releases the queue.
    fn close(&mut self) {
        self.credit = usize::MAX;
        self.pause = Duration::ZERO;
        self.failed_groups.clear();
    }
}

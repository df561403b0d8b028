//! When a poll may be repeated. A service can block an address that keeps sending refused requests,
//! and notifications share that address.

use alloc::collections::{BTreeMap, BTreeSet};
use core::{mem::take, time::Duration};

use campana_base::time::Instant;
use campana_client::{FailureReason, Outcome};
use campana_integrations::follow::Query;

use super::subject::{Destination, ROUND, Subject};

/// The longest wait after refusals. The first is two rounds, and each further one twice as long.
const WAIT_MAX: Duration = Duration::from_secs(5 * 60);

/// After this many different polls were refused in a row, the cause is taken to be the token or the
/// channel, and not their messages.
const REFUSED_POLLS: usize = 3;

/// The least time between two polls of one message at a serial service.
const SERIAL_INTERVAL: Duration = Duration::from_secs(5);

/// The waits of single polls, of destinations and of accounts.
#[derive(Debug, Default)]
pub(super) struct Backoff {
    polls: BTreeMap<Subject, Wait>,
    /// By account and origin.
    destinations: BTreeMap<Destination, Refusals>,
    /// The rate limits.
    accounts: BTreeMap<u64, Wait>,
}

/// The refusals at one destination since its last successful poll.
#[derive(Debug, Default)]
struct Refusals {
    /// The first [`REFUSED_POLLS`] different polls that were refused.
    queries: BTreeSet<Query>,
    /// The wait of all polls of the destination, which begins once `queries` is full.
    wait: Wait,
}

#[derive(Clone, Copy, Debug, Default)]
struct Wait {
    /// The failures in a row.
    failures: u32,
    until: Instant,
    /// Whether the account's next success ends this wait. It does not end a wait that the service
    /// has asked for. Nor does it end that of a poll which has failed both before and after another
    /// poll succeeded: the cause is then in that poll, and not in the account.
    is_revocable: bool,
    /// Whether another poll of the account has succeeded since this one last failed.
    has_seen_success: bool,
}

impl Wait {
    /// Counts a failure, and waits for the time that the service has `asked` for or else backs off.
    fn extend(&mut self, now: Instant, asked: Option<Duration>) {
        let backoff = (ROUND * 2).saturating_mul(1 << self.failures.min(16)).min(WAIT_MAX);
        self.until = self.until.max(now + asked.unwrap_or(backoff));
        self.failures = self.failures.saturating_add(1);
        let has_seen_success = take(&mut self.has_seen_success);
        self.is_revocable = !has_seen_success && asked.is_none();
    }

    /// Ends the wait early if it is revocable. Returns whether that has shortened it.
    fn revoke(&mut self, now: Instant) -> bool {
        let was_revocable = take(&mut self.is_revocable);
        let ends_early = was_revocable && self.is_running(now);
        if ends_early {
            self.until = now;
        }
        ends_early
    }

    fn is_running(&self, now: Instant) -> bool {
        now < self.until
    }
}

impl Backoff {
    /// Returns whether a poll may start. That of a receiver test waits only for a rate limit.
    pub(super) fn allows(&self, now: Instant, subject: &Subject, is_for_test: bool) -> bool {
        let is_running = |wait: &Wait| wait.is_running(now);
        let destination = self.destinations.get(&subject.destination());
        let backs_off = self.polls.get(subject).is_some_and(is_running)
            || destination.is_some_and(|refusals| is_running(&refusals.wait));
        let is_rate_limited = self.accounts.get(&subject.account).is_some_and(is_running);
        !is_rate_limited && (is_for_test || !backs_off)
    }

    /// Returns whether a poll's destination refuses all, so that one poll at a time is enough.
    pub(super) fn is_refused(&self, subject: &Subject) -> bool {
        let destination = self.destinations.get(&subject.destination());
        destination.is_some_and(|refusals| refusals.wait.failures > 0)
    }

    /// Returns whether a poll's account has met its rate limit twice in a row. Its polls take
    /// turns, so it may be long before one of them fails again.
    pub(super) fn is_persistently_limited(&self, subject: &Subject) -> bool {
        self.accounts.get(&subject.account).is_some_and(|limit| limit.failures >= 2)
    }

    /// Returns how often in a row a poll has failed.
    pub(super) fn failures(&self, subject: &Subject) -> u32 {
        self.polls.get(subject).map_or(0, |wait| wait.failures)
    }

    pub(super) fn on_serial_start(&mut self, now: Instant, subject: &Subject) {
        self.polls.entry(subject.clone()).or_default().until = now + SERIAL_INTERVAL;
    }

    /// Updates the waits with the outcome of a poll.
    pub(super) fn record(&mut self, now: Instant, subject: &Subject, outcome: &Outcome) {
        let own = self.polls.entry(subject.clone()).or_default();
        match outcome {
            Outcome::Delivered => {
                // `until` stays, since it also keeps the polls of a serial service apart.
                *own = Wait { until: own.until, ..Wait::default() };
                self.on_success(now, subject);
            }
            Outcome::Retry { cause, retry_after, .. } => {
                // A temporary error counts as a failure of the poll, but does not delay it.
                own.extend(now, Some(Duration::ZERO));
                if *cause == FailureReason::RateLimited || retry_after.is_some() {
                    let limit = self.accounts.entry(subject.account).or_default();
                    // The polls of one round all meet the same rate limit. Only the first of them
                    // extends the wait, unless a later one has a `Retry-After`.
                    if !limit.is_running(now) || retry_after.is_some() {
                        limit.extend(now, *retry_after);
                    }
                }
            }
            Outcome::Fail { .. } => {
                own.extend(now, None);
                let refusals = self.destinations.entry(subject.destination()).or_default();
                if refusals.queries.len() < REFUSED_POLLS {
                    refusals.queries.insert(subject.query.clone());
                }
                if refusals.queries.len() == REFUSED_POLLS && !refusals.wait.is_running(now) {
                    refusals.wait.extend(now, None);
                }
            }
        }
    }

    /// Records that a poll has succeeded. Its account can read, so the account's refused polls may
    /// be tried again.
    fn on_success(&mut self, now: Instant, subject: &Subject) {
        self.destinations.remove(&subject.destination());
        for (other, wait) in &mut self.polls {
            if other.account == subject.account {
                wait.revoke(now);
                wait.has_seen_success = wait.failures > 0;
            }
        }
        if let Some(limit) = self.accounts.get_mut(&subject.account) {
            limit.failures = 0;
        }
    }

    /// Lets one refused poll of each destination be tried again, after an account has accepted a
    /// message. Only a poll shows that the account may also read, and frees the others.
    pub(super) fn on_accepted(&mut self, now: Instant, account: u64) {
        if let Some(limit) = self.accounts.get_mut(&account) {
            limit.revoke(now);
        }
        let every_origin =
            Destination { account, origin: 0 }..=Destination { account, origin: u64::MAX };
        for (destination, refusals) in self.destinations.range_mut(every_origin) {
            refusals.wait.revoke(now);
            for (subject, wait) in &mut self.polls {
                if subject.destination() == *destination && wait.revoke(now) {
                    break;
                }
            }
        }
    }

    /// Forgets the polls that are no longer `needed`, and other waits once they are over too.
    pub(super) fn retain<T>(&mut self, now: Instant, needed: &BTreeMap<Subject, T>) {
        let destinations = BTreeSet::from_iter(needed.keys().map(Subject::destination));
        self.polls.retain(|subject, _| needed.contains_key(subject));
        self.destinations.retain(|destination, refusals| {
            refusals.wait.is_running(now) || destinations.contains(destination)
        });
        self.accounts.retain(|account, limit| {
            limit.is_running(now)
                || destinations.iter().any(|destination| destination.account == *account)
        });
    }

    /// Lets every refused poll be tried again.
    pub(super) fn forget_refusals(&mut self) {
        for wait in self.polls.values_mut() {
            wait.until = Instant::default();
        }
        self.destinations.clear();
    }
}

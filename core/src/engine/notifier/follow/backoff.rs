//! When a poll may be repeated. A service can block an address that keeps sending refused requests,
//! and notifications share that address.

use alloc::collections::{BTreeMap, BTreeSet};
use core::{mem::take, time::Duration};

use super::polls::{ROUND, Subject};
use crate::{
    client::{Cause, Outcome},
    notify::follow::Query,
    time::Instant,
};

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
    /// By account and origin: the polls that were refused since the last success.
    destinations: BTreeMap<(u64, u64), (BTreeSet<Query>, Wait)>,
    /// The rate limits.
    accounts: BTreeMap<u64, Wait>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Wait {
    /// The failures in a row.
    failures: u32,
    until: Instant,
    /// Whether it is a backoff that the account's next success ends. That of a poll is not if
    /// another poll had succeeded since its previous failure: the cause is then its own.
    is_revocable: bool,
    has_seen_success: bool,
}

impl Wait {
    /// Counts a failure, and waits for the time that the service has `asked` for or else backs off.
    fn extend(&mut self, now: Instant, asked: Option<Duration>) {
        let backoff = (ROUND * 2).saturating_mul(1 << self.failures.min(16)).min(WAIT_MAX);
        self.until = self.until.max(now + asked.unwrap_or(backoff));
        self.failures = self.failures.saturating_add(1);
        self.is_revocable = !take(&mut self.has_seen_success) && asked.is_none();
    }

    fn revoke(&mut self, now: Instant) -> bool {
        let ends = take(&mut self.is_revocable) && now < self.until;
        self.until = if ends { now } else { self.until };
        ends
    }
}

impl Backoff {
    /// Returns whether a poll may start. That of a receiver test waits only for a rate limit.
    pub(super) fn allows(&self, now: Instant, subject: &Subject, is_for_test: bool) -> bool {
        let destination = self.destinations.get(&subject.destination()).map(|it| &it.1);
        let refusals = self.polls.get(subject).into_iter().chain(destination);
        let mut waits =
            refusals.filter(|_| !is_for_test).chain(self.accounts.get(&subject.account));
        waits.all(|it| it.until <= now)
    }

    /// Returns whether a poll's destination refuses all, so that one poll at a time is enough.
    pub(super) fn is_refused(&self, subject: &Subject) -> bool {
        self.destinations.get(&subject.destination()).is_some_and(|it| it.1.failures > 0)
    }

    /// Returns whether a poll's account has met its rate limit twice in a row. Its polls take
    /// turns, so it may be long before one of them fails again.
    pub(super) fn is_persistently_limited(&self, subject: &Subject) -> bool {
        self.accounts.get(&subject.account).is_some_and(|it| it.failures >= 2)
    }

    /// Returns how often in a row a poll has failed.
    pub(super) fn failures(&self, subject: &Subject) -> u32 {
        self.polls.get(subject).map_or(0, |it| it.failures)
    }

    pub(super) fn on_serial_start(&mut self, now: Instant, subject: &Subject) {
        self.polls.entry(subject.clone()).or_default().until = now + SERIAL_INTERVAL;
    }

    pub(super) fn record(&mut self, now: Instant, subject: &Subject, outcome: &Outcome) {
        let own = self.polls.entry(subject.clone()).or_default();
        match outcome {
            Outcome::Delivered => {
                *own = Wait { until: own.until, ..Wait::default() };
                self.destinations.remove(&subject.destination());
                for (_, wait) in self.polls.iter_mut().filter(|it| it.0.account == subject.account)
                {
                    wait.revoke(now);
                    wait.has_seen_success = wait.failures > 0;
                }
                self.accounts.entry(subject.account).and_modify(|it| it.failures = 0);
            }
            Outcome::Retry { cause, retry_after, .. } => {
                own.extend(now, Some(Duration::ZERO));
                if *cause == Cause::RateLimited || retry_after.is_some() {
                    let limit = self.accounts.entry(subject.account).or_default();
                    // The polls of one round meet the same limit.
                    if limit.until <= now || retry_after.is_some() {
                        limit.extend(now, *retry_after);
                    }
                }
            }
            Outcome::Fail { .. } => {
                own.extend(now, None);
                let (refused, wait) = self.destinations.entry(subject.destination()).or_default();
                refused.extend((refused.len() < REFUSED_POLLS).then(|| subject.query.clone()));
                if refused.len() == REFUSED_POLLS && wait.until <= now {
                    wait.extend(now, None);
                }
            }
        }
    }

    /// Lets one refused poll of each destination be tried again, after an account has accepted a
    /// message. Only a poll shows that the account may also read, and frees the others.
    pub(super) fn on_accepted(&mut self, now: Instant, account: u64) {
        self.accounts.entry(account).and_modify(|it| _ = it.revoke(now));
        for (key, (_, wait)) in self.destinations.range_mut((account, 0)..=(account, u64::MAX)) {
            wait.revoke(now);
            self.polls.iter_mut().any(|(it, wait)| it.destination() == *key && wait.revoke(now));
        }
    }

    /// Forgets the polls that are no longer `needed`, and other waits once they are over too.
    pub(super) fn retain<T>(&mut self, now: Instant, needed: &BTreeMap<Subject, T>) {
        let destinations = BTreeSet::from_iter(needed.keys().map(Subject::destination));
        self.polls.retain(|it, _| needed.contains_key(it));
        self.destinations.retain(|key, it| now < it.1.until || destinations.contains(key));
        self.accounts
            .retain(|key, it| now < it.until || destinations.iter().any(|it| it.0 == *key));
    }

    /// Lets every refused poll be tried again.
    pub(super) fn forget_refusals(&mut self) {
        self.polls.values_mut().for_each(|it| it.until = Instant::default());
        self.destinations.clear();
    }
}

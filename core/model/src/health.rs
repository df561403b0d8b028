//! Receiver health: whether each integration works, its pending notifications, and its recent
//! deliveries.

use alloc::{
    collections::{BTreeMap, btree_map::Entry},
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{metric::Histogram, time::Timestamp};
use campana_labels::Labels;
use serde::{Deserialize, Serialize};

use crate::decision_log::IntegrationId;

/// Consecutive failed attempts after which a receiver counts as failing. An abandoned delivery has
/// that effect immediately.
pub const FAILING_ATTEMPTS: u32 = 3;

/// One integration of a receiver.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IntegrationKey {
    /// The receiver's name.
    pub receiver: Arc<str>,
    /// The integration.
    pub integration: IntegrationId,
}

/// Whether an integration accepts notifications.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    /// No attempt has been made.
    #[default]
    Untried,
    /// The integration is healthy: a notification was delivered, and it has not been failing since.
    Works,
    /// Notifications are failing.
    Fails {
        /// The time of the first failure.
        since: Timestamp,
        /// The last error, without secrets.
        error: String,
    },
}

impl State {
    /// Returns the name of the state.
    pub const fn word(&self) -> &'static str {
        match self {
            Self::Untried => "untried",
            Self::Works => "works",
            Self::Fails { .. } => "fails",
        }
    }
}

/// The histogram buckets for the time from when a notification is due until its delivery, in
/// seconds.
const DELAYS: [f64; 7] = [1.0, 5.0, 15.0, 60.0, 300.0, 900.0, 3600.0];

const HOUR: i64 = 3600;

/// A check of an integration besides its attempts. While one fails, so does the integration.
#[derive(Clone, Copy, Debug)]
pub enum Check {
    /// Whether the delivery receipts report that messages arrive.
    Receipts,
    /// Whether the requests that poll the service succeed.
    Polls,
}

/// The result of a check, with its error if it has failed.
pub type Checked = (IntegrationKey, Check, Option<Arc<str>>);

/// How long a failed receiver test is reported, unless a test passes or a notification is
/// delivered.
const FAILED_TEST_SHOWN: Duration = Duration::from_secs(86_400);

/// A receiver test that an integration has failed. It is not stored, and it does not change the
/// [`State`], on which fallbacks depend.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedTest {
    /// When the test failed.
    pub at: Timestamp,
    /// The error message of the test.
    pub error: String,
}

/// An old page that its service refuses with a permanent error, although it accepts other messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefusedPage {
    /// The labels of its alert.
    pub labels: Labels,
    /// The error, without secrets.
    pub error: Arc<str>,
}

/// The health of one integration.
#[derive(Clone, Debug, PartialEq)]
pub struct Health {
    /// Whether the integration accepts notifications.
    pub state: State,
    /// The time of the last delivery.
    pub delivered_at: Option<Timestamp>,
    /// Until when the service has asked for a pause, for example with `Retry-After`.
    pub paused_until: Option<Timestamp>,
    /// The number of groups with a pending notification.
    pub waiting: usize,
    /// Since when the oldest of them has been pending.
    pub oldest: Option<Timestamp>,
    /// The refused old pages, the most important first. They count towards no other field.
    pub refused: Arc<[RefusedPage]>,
    /// The times from when a notification was due until its delivery.
    pub delays: Histogram<7>,
    /// Delivered notifications per hour, newest first.
    hours: [u32; 25],
    /// The hour of the first bucket, counted from the Unix epoch.
    hour: i64,
    /// Attempts that failed since the last success.
    failures: u32,
    /// When the first of those failed.
    failed_at: Option<Timestamp>,
    /// Whether each [`Check`] fails.
    failed_checks: [bool; 2],
    /// The last delivery whose receipt has not failed.
    confirmed_at: Option<Timestamp>,
    /// The last time that the service accepted a notification.
    accepted_at: Option<Timestamp>,
    failed_test: Option<Arc<FailedTest>>,
    /// While `state` reports an unusable secret file, the state that attempts and checks give.
    overridden: Option<State>,
}

impl Default for Health {
    fn default() -> Self {
        Self {
            state: State::default(),
            delivered_at: None,
            paused_until: None,
            waiting: 0,
            oldest: None,
            refused: Arc::default(),
            delays: Histogram::new(&DELAYS),
            hours: [0; 25],
            hour: 0,
            failures: 0,
            failed_at: None,
            failed_checks: [false; 2],
            confirmed_at: None,
            accepted_at: None,
            failed_test: None,
            overridden: None,
        }
    }
}

impl Health {
    /// Returns how many notifications were delivered within a day.
    pub fn delivered_of_late(&self, now: Timestamp) -> u64 {
        let elapsed = (now.parts().0.div_euclid(HOUR) - self.hour).clamp(0, 25) as usize;
        self.hours[..25 - elapsed].iter().map(|count| u64::from(*count)).sum()
    }

    /// Returns the end of the pause that the service has asked for, if it is in the future.
    pub fn paused(&self, now: Timestamp) -> Option<Timestamp> {
        self.paused_until.filter(|until| *until > now)
    }

    /// Returns the last receiver test if it has failed, and nothing has been delivered since.
    pub fn failed_test(&self, now: Timestamp) -> Option<&FailedTest> {
        self.failed_test.as_deref().filter(|test| {
            self.accepted_at <= Some(test.at) && now.since(test.at) < FAILED_TEST_SHOWN
        })
    }

    #[inline]
    fn recover(&mut self, now: Timestamp) -> Option<Change> {
        if self.failed_checks != [false; 2] {
            return None;
        }
        match core::mem::replace(self.own_state_mut(), State::Works) {
            State::Fails { since, .. } => self.shown(Change::Works(now.since(since))),
            State::Untried | State::Works => None,
        }
    }

    /// Returns the state apart from secret files.
    fn own_state(&self) -> &State {
        self.overridden.as_ref().unwrap_or(&self.state)
    }

    fn own_state_mut(&mut self) -> &mut State {
        self.overridden.as_mut().unwrap_or(&mut self.state)
    }

    /// Returns a change of the own state, unless a secret file hides it.
    fn shown(&self, change: Change) -> Option<Change> {
        self.overridden.is_none().then_some(change)
    }

    fn on_secret_unusable(&mut self, now: Timestamp, error: &Arc<str>) -> Option<Change> {
        let (since, change) = match self.state {
            State::Fails { since, .. } => (since, None),
            State::Untried | State::Works => (now, Some(Change::Fails(error.clone()))),
        };
        let state = State::Fails { since, error: String::from(&**error) };
        let before = core::mem::replace(&mut self.state, state);
        self.overridden.get_or_insert(before);
        change
    }

    #[inline]
    fn on_secrets_usable(&mut self, now: Timestamp) -> Option<Change> {
        let own = self.overridden.take()?;
        match (core::mem::replace(&mut self.state, own), &self.state) {
            (State::Fails { since, .. }, State::Untried | State::Works) => {
                Some(Change::Works(now.since(since)))
            }
            _ => None,
        }
    }

    fn count(&mut self, now: Timestamp) {
        let hour = now.parts().0.div_euclid(HOUR);
        let elapsed = (hour - self.hour).clamp(0, 25) as usize;
        self.hours.rotate_right(elapsed % 25);
        self.hours[..elapsed].fill(0);
        self.hour = self.hour.max(hour);
        self.hours[0] = self.hours[0].saturating_add(1);
    }
}

/// A change in the health of an integration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The integration started failing, with this error.
    Fails(Arc<str>),
    /// The integration recovered after failing for this long.
    Works(Duration),
}

/// The groups with a pending notification to an integration, each with its start in Unix seconds.
#[derive(Clone, Debug, Default)]
struct Waits {
    groups: BTreeMap<Arc<str>, i64>,
    /// The number of groups per start time.
    ages: BTreeMap<i64, usize>,
}

impl Waits {
    fn insert(&mut self, group_key: &Arc<str>, since: i64) {
        if let Entry::Vacant(free) = self.groups.entry(group_key.clone()) {
            free.insert(since);
            *self.ages.entry(since).or_default() += 1;
        }
    }

    fn remove(&mut self, group_key: &str) -> Option<i64> {
        let since = self.groups.remove(group_key)?;
        if let Some(count) = self.ages.get_mut(&since) {
            *count -= 1;
            if *count == 0 {
                self.ages.remove(&since);
            }
        }
        Some(since)
    }

    fn oldest(&self) -> Option<Timestamp> {
        self.ages.first_key_value().map(|(since, _)| Timestamp::from_parts(*since, 0))
    }
}

/// The part of an integration's health that is stored across restarts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredHealth {
    receiver: String,
    integration: String,
    state: State,
    delivered_at: Option<Timestamp>,
    hour: i64,
    hours: Vec<u32>,
}

/// The health of each integration. Clones are cheap: they share the map until one of them writes.
pub type Table = Arc<BTreeMap<IntegrationKey, Health>>;

/// The health of all receivers.
#[derive(Clone, Debug, Default)]
pub struct HealthTracker {
    table: Table,
    waits: BTreeMap<IntegrationKey, Waits>,
}

impl HealthTracker {
    /// Returns the state for readers.
    pub fn table(&self) -> Table {
        self.table.clone()
    }

    /// Sets the integrations of a configuration. Those that remain keep their state; `exists`
    /// returns whether a group remains.
    pub fn configure(
        &mut self,
        slots: impl IntoIterator<Item = IntegrationKey>,
        exists: impl Fn(&str) -> bool,
    ) {
        let mut old = core::mem::take(Arc::make_mut(&mut self.table));
        let mut waits = core::mem::take(&mut self.waits);
        let mut table = BTreeMap::new();
        for slot in slots {
            let mut health = old.remove(&slot).unwrap_or_default();
            if let Some(mut waits) = waits.remove(&slot) {
                let gone = waits.groups.keys().filter(|key| !exists(key)).cloned();
                for key in gone.collect::<Vec<_>>() {
                    waits.remove(&key);
                }
                (health.waiting, health.oldest) = (waits.groups.len(), waits.oldest());
                self.waits.insert(slot.clone(), waits);
            }
            table.insert(slot, health);
        }
        self.table = Arc::new(table);
    }

    /// Restores the stored health of the integrations that still exist.
    pub fn restore(&mut self, kept: Vec<StoredHealth>) {
        let table = Arc::make_mut(&mut self.table);
        for kept in kept {
            let slot = table.iter_mut().find(|(slot, _)| {
                *slot.receiver == *kept.receiver && slot.integration.to_string() == kept.integration
            });
            let Some((_, health)) = slot else { continue };
            if let State::Fails { since, .. } = kept.state {
                (health.failures, health.failed_at) = (FAILING_ATTEMPTS, Some(since));
            }
            health.state = kept.state;
            (health.delivered_at, health.confirmed_at) = (kept.delivered_at, kept.delivered_at);
            health.hour = kept.hour;
            for (bucket, count) in health.hours.iter_mut().zip(kept.hours) {
                *bucket = count;
            }
        }
    }

    /// Records that a group has had a pending notification to an integration since the given time.
    pub fn wanted(&mut self, slot: &IntegrationKey, group_key: &Arc<str>, since: Timestamp) {
        let Some(health) = Arc::make_mut(&mut self.table).get_mut(slot) else { return };
        let waits = self.waits.entry(slot.clone()).or_default();
        waits.insert(group_key, since.parts().0);
        (health.waiting, health.oldest) = (waits.groups.len(), waits.oldest());
    }

    /// Returns whether any notification is pending.
    pub fn has_waits(&self) -> bool {
        !self.waits.is_empty()
    }

    /// Records that a group no longer has a pending notification to an integration.
    pub fn settled(&mut self, slot: &IntegrationKey, group_key: &str) {
        if let Some(health) = Arc::make_mut(&mut self.table).get_mut(slot) {
            settle(&mut self.waits, health, slot, group_key);
        }
    }

    /// Replaces the list of an integration's refused old pages.
    pub fn set_refused(&mut self, slot: &IntegrationKey, pages: Arc<[RefusedPage]>) {
        if let Some(health) = Arc::make_mut(&mut self.table).get_mut(slot) {
            health.refused = pages;
        }
    }

    /// Records that the failures of a summary were caused by its pages. If nothing else waits, the
    /// integration works: on a member whose peer sends the other messages, no success would show
    /// it.
    pub fn excuse(
        &mut self,
        slot: &IntegrationKey,
        group_key: &str,
        now: Timestamp,
    ) -> Option<Change> {
        let health = Arc::make_mut(&mut self.table).get_mut(slot)?;
        settle(&mut self.waits, health, slot, group_key);
        if health.waiting > 0 {
            return None;
        }
        (health.failures, health.failed_at) = (0, None);
        health.recover(now)
    }

    /// Records that a group's notification was delivered, `delay` after it became due.
    pub fn delivered(
        &mut self,
        slot: &IntegrationKey,
        group_key: &str,
        now: Timestamp,
        delay: Duration,
    ) -> Option<Change> {
        let health = Arc::make_mut(&mut self.table).get_mut(slot)?;
        settle(&mut self.waits, health, slot, group_key);
        (health.delivered_at, health.accepted_at) = (Some(now), Some(now));
        health.paused_until = None;
        (health.failures, health.failed_at) = (0, None);
        health.delays.observe(delay.as_secs_f64());
        health.count(now);
        let has_read_secrets = health.on_secrets_usable(now);
        health.recover(now).or(has_read_secrets)
    }

    /// Takes back the delivery of a message that was accepted at `sent_at` and has reached nobody.
    pub fn retract(&mut self, slot: &IntegrationKey, sent_at: Timestamp) {
        let health = Arc::make_mut(&mut self.table).get_mut(slot);
        // Otherwise a peer has sent it.
        let Some(health) = health.filter(|it| it.accepted_at >= Some(sent_at)) else { return };
        health.delivered_at = health.confirmed_at;
        health.hours.iter_mut().filter(|it| **it > 0).take(1).for_each(|it| *it -= 1);
    }

    /// Records the result of a receiver test at one integration, such as `slack[0]`.
    pub fn tested(
        &mut self,
        (receiver, integration): (&str, &str),
        now: Timestamp,
        error: Option<&str>,
    ) {
        let found = Arc::make_mut(&mut self.table).iter_mut().find(|(slot, _)| {
            *slot.receiver == *receiver && slot.integration.to_string() == integration
        });
        let Some((_, health)) = found else { return };
        health.failed_test =
            error.map(|error| Arc::new(FailedTest { at: now, error: error.into() }));
    }

    /// Records the result of a check.
    pub fn checked(&mut self, (slot, check, error): &Checked, now: Timestamp) -> Option<Change> {
        let health = Arc::make_mut(&mut self.table).get_mut(slot)?;
        let had_failed =
            core::mem::replace(&mut health.failed_checks[*check as usize], error.is_some());
        if matches!((check, error), (Check::Receipts, None)) {
            health.delivered_at = health.delivered_at.max(health.accepted_at);
            health.confirmed_at = health.delivered_at;
        }
        let has_failures = health.failures > 0;
        match (error, health.own_state_mut()) {
            (None, _) if had_failed && !has_failures => health.recover(now),
            (None, _) => None,
            (Some(error), State::Fails { error: last, .. }) => {
                *last = String::from(&**error);
                None
            }
            (Some(error), state) => {
                *state = State::Fails { since: now, error: String::from(&**error) };
                health.shown(Change::Fails(error.clone()))
            }
        }
    }

    /// Records the integrations whose attempts would fail for lack of a secret file, each with the
    /// error. The others have their own state again. This is not stored: a start checks again.
    pub fn set_secret_errors(
        &mut self,
        errors: &BTreeMap<IntegrationKey, Arc<str>>,
        now: Timestamp,
    ) -> Vec<(IntegrationKey, Change)> {
        if errors.is_empty() && self.table.values().all(|health| health.overridden.is_none()) {
            return Vec::new();
        }
        let changes = Arc::make_mut(&mut self.table).iter_mut().filter_map(|(slot, health)| {
            let change = match errors.get(slot) {
                Some(error) => health.on_secret_unusable(now, error),
                None => health.on_secrets_usable(now),
            };
            change.map(|change| (slot.clone(), change))
        });
        changes.collect()
    }

    /// Records that an attempt has failed or, with `is_given_up`, a whole delivery.
    pub fn failed(
        &mut self,
        slot: &IntegrationKey,
        now: Timestamp,
        error: &Arc<str>,
        pause: Option<Duration>,
        is_given_up: bool,
    ) -> Option<Change> {
        let health = Arc::make_mut(&mut self.table).get_mut(slot)?;
        if let Some(pause) = pause {
            health.paused_until = Some(now + pause);
        }
        let since = *health.failed_at.get_or_insert(now);
        health.failures = health.failures.saturating_add(1);
        if let State::Fails { error: last, .. } = health.own_state_mut() {
            if **last != **error {
                *last = String::from(&**error);
            }
            return None;
        }
        if !is_given_up && health.failures < FAILING_ATTEMPTS {
            return None;
        }
        *health.own_state_mut() = State::Fails { since, error: String::from(&**error) };
        health.shown(Change::Fails(error.clone()))
    }

    /// Returns whether all of a receiver's integrations are failing.
    pub fn is_failing(&self, receiver: &str) -> bool {
        let mut own = self.of(receiver).peekable();
        own.peek().is_some() && own.all(|health| matches!(health.state, State::Fails { .. }))
    }

    /// Returns since when a receiver has been failing, and the last error.
    pub fn failure(&self, receiver: &str) -> Option<(Timestamp, &str)> {
        self.of(receiver).find_map(|health| match &health.state {
            State::Fails { since, error } => Some((*since, &**error)),
            State::Untried | State::Works => None,
        })
    }

    fn of(&self, receiver: &str) -> impl Iterator<Item = &Health> {
        let own = self.table.iter().filter(move |(slot, _)| *slot.receiver == *receiver);
        own.map(|(_, health)| health)
    }
}

/// Removes a group's pending notification.
fn settle(
    waits: &mut BTreeMap<IntegrationKey, Waits>,
    health: &mut Health,
    slot: &IntegrationKey,
    group_key: &str,
) {
    let Some(own) = waits.get_mut(slot) else { return };
    if own.remove(group_key).is_some() {
        (health.waiting, health.oldest) = (own.groups.len(), own.oldest());
    }
    if own.groups.is_empty() {
        waits.remove(slot);
    }
}

/// Returns the health records to store across a restart.
pub fn kept(table: &Table) -> Vec<StoredHealth> {
    let attempted = table.iter().filter(|(_, health)| *health.own_state() != State::Untried);
    attempted
        .map(|(slot, health)| StoredHealth {
            receiver: slot.receiver.to_string(),
            integration: slot.integration.to_string(),
            state: health.own_state().clone(),
            delivered_at: health.delivered_at,
            hour: health.hour,
            hours: health.hours.to_vec(),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    fn slot(index: u32) -> IntegrationKey {
        IntegrationKey {
            receiver: "team".into(),
            integration: IntegrationId { name: "webhook", index },
        }
    }

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_parts(1_700_000_000 + seconds, 0)
    }

    fn tracker(count: u32) -> HealthTracker {
        let mut tracker = HealthTracker::default();
        tracker.configure((0..count).map(slot), |_| true);
        tracker
    }

    #[test]
    fn an_integration_fails_after_several_attempts_and_recovers_at_once() {
        let mut all = tracker(1);
        let error: Arc<str> = "refused".into();
        assert_eq!(all.delivered(&slot(0), "g", at(0), Duration::ZERO), None);
        assert_eq!(all.failed(&slot(0), at(10), &error, None, false), None);
        assert_eq!(all.failed(&slot(0), at(11), &error, None, false), None);
        let change = all.failed(&slot(0), at(13), &error, Some(Duration::from_secs(9)), false);
        assert_eq!(change, Some(Change::Fails(error.clone())));
        assert_eq!(
            all.failed(&slot(0), at(15), &error, None, true),
            None,
            "the change is reported once"
        );
        let health = &all.table()[&slot(0)];
        assert_eq!(health.state, State::Fails { since: at(10), error: "refused".into() });
        assert_eq!((health.paused(at(14)), health.paused(at(22))), (Some(at(22)), None));

        let kept = kept(&all.table());
        let mut next = tracker(1);
        next.restore(kept);
        let change = next.delivered(&slot(0), "g", at(70), Duration::ZERO);
        assert_eq!(change, Some(Change::Works(Duration::from_secs(60))));
        assert_eq!(next.table()[&slot(0)].delivered_of_late(at(70)), 2);
        assert_eq!(next.table()[&slot(0)].delivered_of_late(at(86_000)), 2);
        assert_eq!(next.table()[&slot(0)].delivered_of_late(at(100_000)), 0);
    }

    #[test]
    fn a_secret_file_hides_the_own_state_and_does_not_change_it() {
        let mut all = tracker(2);
        let [missing, refused]: [Arc<str>; 2] = ["missing".into(), "refused".into()];
        let errors = BTreeMap::from([0, 1].map(|index| (slot(index), missing.clone())));
        let states =
            |all: &HealthTracker| [0, 1].map(|index| all.table()[&slot(index)].state.clone());
        let fails = |since, error: &str| State::Fails { since: at(since), error: error.into() };
        assert_eq!(all.set_secret_errors(&errors, at(0)).len(), 2);
        assert_eq!(all.set_secret_errors(&errors, at(60)), [], "it is reported once");
        assert_eq!(kept(&all.table()), [], "a restart does not inherit it");
        assert_eq!(all.failed(&slot(1), at(70), &refused, None, true), None);
        assert_eq!(states(&all), [fails(0, "missing"), fails(0, "missing")]);

        let changes = all.set_secret_errors(&BTreeMap::new(), at(120));
        assert_eq!(changes, [(slot(0), Change::Works(Duration::from_secs(120)))]);
        assert_eq!(states(&all), [State::Untried, fails(70, "refused")]);

        all.set_secret_errors(&errors, at(180));
        let change = all.delivered(&slot(0), "g", at(190), Duration::ZERO);
        assert_eq!(change, Some(Change::Works(Duration::from_secs(10))));
        assert_eq!(states(&all), [State::Works, fails(70, "missing")]);
    }

    #[test]
    fn a_group_is_pending_at_each_integration_until_that_is_notified() {
        let mut all = tracker(2);
        let (a, b): (Arc<str>, Arc<str>) = ("a".into(), "b".into());
        for index in 0..2 {
            all.wanted(&slot(index), &a, at(5));
            all.wanted(&slot(index), &b, at(9));
            all.wanted(&slot(index), &a, at(20));
        }
        let pending = |all: &HealthTracker, index| {
            let health = &all.table()[&slot(index)];
            (health.waiting, health.oldest)
        };
        assert_eq!(pending(&all, 1), (2, Some(at(5))));
        assert!(!all.is_failing("team"));
        all.settled(&slot(1), "a");
        assert_eq!([pending(&all, 0), pending(&all, 1)], [(2, Some(at(5))), (1, Some(at(9)))]);
        all.configure(vec![slot(0)], |key| key == "a");
        assert_eq!(pending(&all, 0), (1, Some(at(5))));
    }
}

//! How the receivers responded, as far as the records of notifications show it.

use alloc::{collections::BTreeMap, string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::Timestamp;

use crate::history::{
    detail::Target,
    format::TICK,
    read::{Event, EventKind, NotificationRecord, RecordedHistory},
    replay_input::{Delivery, Outage},
};

/// An upper bound on the time between a flush and its first attempt.
const LEAD: Duration = Duration::from_secs(1);

/// A comparison replays a response with its duration if it takes longer than this, or if an alert
/// changed in the meantime. The requests of another configuration have other times anyway.
const SLOW: Duration = Duration::from_secs(1);

/// A period in which requests fail.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The name of the receiver.
    pub receiver: String,
    /// The integration, such as `webhook[0]`.
    pub integration: String,
    /// `None` for all groups.
    pub group_key: Option<String>,
    /// The start of the period.
    pub from: Timestamp,
    /// The end of the period.
    pub until: Timestamp,
    /// Whether the requests fail permanently, so that they are not retried.
    pub is_final: bool,
}

impl From<&Outage> for Failure {
    fn from(outage: &Outage) -> Self {
        let Outage { receiver, integration, from, until } = outage.clone();
        Self { receiver, integration, group_key: None, from, until, is_final: false }
    }
}

/// A receiver and one of its integrations.
type Slot = (String, String);

/// Collects the failures and slow responses.
pub(super) struct Responses {
    /// When alerts fired or resolved, ascending, in microseconds.
    changes: Vec<Timestamp>,
    /// Whether each request is repeated as recorded. If not, `failures` get the periods of
    /// `outages` instead of those of single groups, and most responses take no time.
    is_per_group: bool,
    failures: Vec<Failure>,
    outages: Vec<Outage>,
    deliveries: Vec<Delivery>,
    /// Since when integrations and single groups are failing.
    failing: BTreeMap<Slot, Timestamp>,
    failing_groups: BTreeMap<Target, Timestamp>,
    /// When the last notification of each integration and group was delivered.
    delivered: BTreeMap<Slot, Timestamp>,
    delivered_groups: BTreeMap<Target, Timestamp>,
}

impl Responses {
    pub(super) fn new(history: &RecordedHistory) -> Self {
        let is_change = |event: &&Event| {
            matches!(event.kind, EventKind::Fires { is_known: false, .. } | EventKind::Ends { .. })
        };
        let mut changes: Vec<Timestamp> =
            history.events.iter().filter(is_change).map(|event| event.at).collect();
        changes.sort_unstable();
        Self {
            changes,
            is_per_group: false,
            failures: Vec::new(),
            outages: Vec::new(),
            deliveries: Vec::new(),
            failing: BTreeMap::new(),
            failing_groups: BTreeMap::new(),
            delivered: BTreeMap::new(),
            delivered_groups: BTreeMap::new(),
        }
    }

    pub(super) const fn set_per_group(&mut self, is_per_group: bool) {
        self.is_per_group = is_per_group;
    }

    /// Records that an attempt which began `at` failed.
    pub(super) fn retrying(&mut self, target: &Target, at: Timestamp) {
        let slot = (target.receiver.clone(), target.integration.clone());
        let since = failing_since(at, self.delivered.get(&slot));
        self.failing.entry(slot).or_insert(since);
        self.delayed(target, at);
    }

    /// Records that one group's notification is held from `at` on. That alone is not an outage.
    pub(super) fn delayed(&mut self, target: &Target, at: Timestamp) {
        if self.is_per_group {
            let since = failing_since(at, self.delivered_groups.get(target));
            self.failing_groups.entry(target.clone()).or_insert(since);
        }
    }

    /// Processes a notification that finished `now`. Returns the failure that it ends, if any.
    pub(super) fn notification(
        &mut self,
        history: &RecordedHistory,
        now: Timestamp,
        notification: &NotificationRecord,
    ) -> Option<Failure> {
        // Without an attempt it is a peer's, or it was given up.
        if notification.attempts == 0 {
            return None;
        }
        let target = Target {
            receiver: history.text(notification.receiver).into_owned(),
            integration: history.text(notification.integration).into_owned(),
            group_key: history.text(notification.group_key).into_owned(),
        };
        let first_attempt = now - notification.took();
        let last_attempt = match notification.attempts {
            1 => first_attempt,
            _ => now - Duration::from_micros(notification.outcome.last_attempt_us),
        };
        if notification.attempts > 1 || !notification.is_delivered() {
            self.retrying(&target, first_attempt);
        }
        if !notification.is_delivered() {
            return notification
                .outcome
                .is_final
                .then(|| self.refuse(&target, notification, last_attempt, now))?;
        }
        let next = self.changes.partition_point(|at| *at < last_attempt);
        if self.is_per_group
            || now.since(last_attempt) > SLOW
            || self.changes.get(next).is_some_and(|at| *at < now)
        {
            let Target { receiver, integration, group_key } = target.clone();
            let (from, until) = (last_attempt, now);
            self.deliveries.push(Delivery { receiver, integration, group_key, from, until });
        }
        let slot = (target.receiver.clone(), target.integration.clone());
        // A request that was in flight before a failure says nothing about its end.
        let is_over = self.failing.get(&slot).is_some_and(|from| *from < last_attempt);
        let of_slot = is_over.then(|| self.end_outage(&slot, last_attempt)).flatten();
        let of_group = self.end_failure(&target, last_attempt);
        self.delivered.insert(slot, last_attempt);
        if self.is_per_group {
            self.delivered_groups.insert(target, last_attempt);
        }
        of_slot.or(of_group)
    }

    /// Records a permanent failure of the attempt from `began` to `now`.
    fn refuse(
        &mut self,
        target: &Target,
        notification: &NotificationRecord,
        began: Timestamp,
        now: Timestamp,
    ) -> Option<Failure> {
        let since = *self.failing_groups.get(target)?;
        let from = if notification.attempts > 1 { began } else { since.max(began - LEAD) };
        let retries = self.end_failure(target, from);
        self.failures.push(failure(target, from, now + TICK, true));
        retries
    }

    fn end_failure(&mut self, target: &Target, until: Timestamp) -> Option<Failure> {
        let from = self.failing_groups.remove(target).filter(|from| *from < until)?;
        self.failures.push(failure(target, from, until, false));
        self.failures.last().cloned()
    }

    fn end_outage(&mut self, slot: &Slot, until: Timestamp) -> Option<Failure> {
        let ((receiver, integration), from) = self.failing.remove_entry(slot)?;
        let outage = Outage { receiver, integration, from, until };
        let failure = (!self.is_per_group).then(|| Failure::from(&outage));
        self.failures.extend(failure.clone());
        self.outages.push(outage);
        failure
    }

    /// Ends the failures of groups with a process. The next one, which begins at `next`, records
    /// its own.
    pub(super) fn end_run(&mut self, end: Timestamp, next: Timestamp) {
        while let Some((target, from)) = self.failing_groups.pop_first() {
            self.failures.push(failure(&target, from, end.min(next), false));
        }
    }

    /// Ends all failures at a time.
    pub(super) fn finish(mut self, end: Timestamp) -> (Vec<Failure>, Vec<Outage>, Vec<Delivery>) {
        self.end_run(end + 2 * TICK, Timestamp::MAX);
        while let Some(slot) = self.failing.keys().next().cloned() {
            self.end_outage(&slot, end);
        }
        (self.failures, self.outages, self.deliveries)
    }
}

/// Returns the start of a failure that includes the flush of an attempt which began `at`, but not
/// the notification that was last `delivered`.
fn failing_since(at: Timestamp, delivered: Option<&Timestamp>) -> Timestamp {
    let after = delivered.filter(|last| **last < at).map_or(Timestamp::ZERO, |last| *last + TICK);
    (at - LEAD).max(after.min(at - TICK))
}

fn failure(target: &Target, from: Timestamp, until: Timestamp, is_final: bool) -> Failure {
    let Target { receiver, integration, group_key } = target.clone();
    Failure { receiver, integration, group_key: Some(group_key), from, until, is_final }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::detail::Detail;

    const QUEUED_SAMPLE: &[u8] = b"\x1d\x05phone\x09twilio[0]\x02{}";

    #[test]
    fn a_queued_call_delays_its_group_in_a_replay_and_is_no_outage() {
        let detail: Detail = postcard::from_bytes(QUEUED_SAMPLE).expect("a known detail");
        let Detail::Queued(target) = detail else { panic!("{detail:?}") };
        assert_eq!((&*target.receiver, &*target.group_key), ("phone", "{}"));
        for is_per_group in [false, true] {
            let mut responses = Responses::new(&RecordedHistory::read(Vec::new()));
            responses.set_per_group(is_per_group);
            responses.delayed(&target, Timestamp::from_parts(100, 0));
            let (failures, outages, _) = responses.finish(Timestamp::from_parts(130, 0));
            assert_eq!((failures.len(), outages.len()), (usize::from(is_per_group), 0));
        }
    }
}

//! One round of an alert's steps, for which the fallback of a schedule waits.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::time::Timestamp;

use super::Schedule;
use crate::{
    alert::{Alert, firing},
    on_call::Per,
};

/// The first notification or a step, in one round.
#[derive(Clone, Copy, Debug)]
pub struct RoundStep<'a> {
    /// The receiver to notify.
    pub receiver: &'a Arc<str>,
    /// Its time within the round.
    pub after: Duration,
    /// When it is or was due.
    pub due_at: Timestamp,
    /// When a handoff has since given it to the person who has it now.
    pub handoff_at: Option<Timestamp>,
    /// When the last entry of its contact list is or was due; without a list, `due_at`.
    pub ends_at: Timestamp,
}

impl<'a> Schedule<'a> {
    /// Returns the first notification of an alert to `source`, and the steps of the round that runs
    /// `at` a time. A resolved alert has only those that were due before its end.
    pub fn round(
        &self,
        source: &'a Arc<str>,
        (hash, alert): (u64, &'a Alert),
        at: Timestamp,
    ) -> Vec<RoundStep<'a>> {
        let end = if alert.is_resolved(self.now) { alert.ends_at.at } else { Timestamp::MAX };
        let count = self.records.count(source, hash).unwrap_or_default();
        let counted = count.since.or(count.ended_since.filter(|_| end < Timestamp::MAX));
        let since = counted.filter(|since| *since <= end).unwrap_or(firing::start(alert));
        let own = self.start(hash, since);
        let lead = self.records.manual_escalations().lead(hash, count, own..=Timestamp::MAX);

        let roster = self.roster();
        let step = |receiver: &'a Arc<str>, start: Timestamp, after: Duration| {
            let due_at = start + after;
            let handoff_at = roster.person_since(receiver, due_at..self.now);
            let delays = roster.contacts(receiver, self.now).map(|(delay, _)| delay);
            let ends_at = handoff_at.unwrap_or(due_at) + delays.max().unwrap_or_default();
            RoundStep { receiver, after, due_at, handoff_at, ends_at }
        };
        let mut steps = Vec::from([step(source, count.start(Per::Group, own), Duration::ZERO)]);
        for escalation in self.escalations.matching(source, &alert.labels) {
            let (_, origin) = count.start_and_origin(escalation, own, lead);
            let start = round_start(origin, escalation.repeat, at);
            // The step at the end of the period begins the next round.
            let own = escalation.steps.iter();
            let own = own.filter(|own| escalation.repeat.is_none_or(|period| own.after < period));
            steps.extend(own.map(|own| step(&own.receiver, start, own.after)));
        }
        steps.retain(|step| step.due_at <= end);
        steps
    }
}

/// Returns the last time up to `at` that is a multiple of `period` after `first`, or else `first`.
pub(super) fn round_start(first: Timestamp, period: Option<Duration>, at: Timestamp) -> Timestamp {
    period.map_or(first, |period| {
        let elapsed = at.since(first).as_nanos();
        first + Duration::from_nanos_u128(elapsed - elapsed % period.as_nanos())
    })
}

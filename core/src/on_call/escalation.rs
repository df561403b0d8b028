//! The count of an escalation, and the times of its steps.
//!
//! Each member keeps its own count for an alert and a receiver. It adopts an earlier start from a
//! peer, but never a later one or a stop: a mute that only the peer sees must not delay its steps.

use alloc::{sync::Arc, vec::Vec};

use super::{
    acknowledgements::Acknowledgements,
    record::{self, Fields, ON_CALL_RETENTION, known_start},
    settings::{Escalation, EscalationStep},
};
use crate::{
    alert::Alert,
    nflog::{Entry, Key, Log, notified::CLOCK_SKEW_MAX},
    time::Timestamp,
};

/// The kind of the records of counts, which are named by the receiver and the alert.
const KIND: &str = "campana/escalation";

/// Since when an alert has waited for somebody to react.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Count {
    /// The last time at which the alert was muted or did not fire. An earlier start is obsolete.
    pub(crate) not_before: Timestamp,
    /// When the first notification was due; `None` while the alert is muted or resolved.
    pub(crate) since: Option<Timestamp>,
}

impl Count {
    pub(crate) fn key(receiver: &Arc<str>, hash: u64) -> Key {
        record::key(KIND, receiver.clone(), Some(hash))
    }

    pub(crate) fn owns(key: &Key) -> bool {
        *key.group_key == *KIND
    }

    pub(crate) fn from_entry(entry: &Entry) -> Option<Self> {
        let fields = Fields::of(entry)?;
        Some(Self { not_before: fields.time("not-before")?, since: fields.time("since") })
    }

    /// Reads a record, unless it was written before the alert's current firing.
    pub(crate) fn of_firing(entry: &Entry, alert: &Alert) -> Option<Self> {
        let is_current = known_start(alert).is_none_or(|at| at <= entry.timestamp + CLOCK_SKEW_MAX);
        Self::from_entry(entry).filter(|_| is_current)
    }

    pub(crate) fn to_entry(self, now: Timestamp, replaces: Option<Timestamp>) -> Entry {
        let since = self.since.map(|at| ("since", record::time(at)));
        let fields = since.into_iter().chain([("not-before", record::time(self.not_before))]);
        record::entry(now, replaces, now + ON_CALL_RETENTION, fields)
    }

    /// Returns whether a member with this count takes the start of a peer's.
    pub(crate) fn adopts(self, other: Self) -> bool {
        other.since.is_some_and(|at| at >= self.not_before && self.since.is_none_or(|own| at < own))
    }
}

/// A step of an alert's escalation, with its time.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DueStep {
    /// The receiver to notify.
    pub receiver: Arc<str>,
    /// When the step is or was due.
    pub due_at: Timestamp,
}

/// The state that determines when steps are due.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Schedule<'a> {
    pub(crate) escalations: &'a [Escalation],
    pub(crate) log: &'a Log,
    pub(crate) acknowledgements: &'a Acknowledgements,
    pub(crate) now: Timestamp,
}

impl<'a> Schedule<'a> {
    /// Returns the steps of all escalations of the receiver `source` that match an alert.
    pub(crate) fn configured(
        &self,
        source: &'a str,
        alert: &'a Alert,
    ) -> impl Iterator<Item = &'a EscalationStep> + use<'a> {
        let all = self.escalations.iter();
        all.filter(move |it| it.applies_to(source, &alert.labels)).flat_map(|it| &it.steps)
    }

    /// Returns the steps of an alert that `source` is notified of; none unless its count runs. The
    /// steps of an acknowledged alert count from the end of the acknowledgement.
    pub(crate) fn steps(&self, source: &Arc<str>, hash: u64, alert: &Alert) -> Vec<DueStep> {
        let mut steps = self.configured(source, alert).peekable();
        let entry = steps.peek().and_then(|_| self.log.get(&Count::key(source, hash)));
        let Some(since) = entry.and_then(|it| Count::of_firing(it, alert)?.since) else {
            return Vec::new();
        };
        let acknowledged_until = self.acknowledgements.last_end(hash, alert, self.now);
        // A peer with a faster clock must not delay the steps without limit.
        let since = since.min(self.now + CLOCK_SKEW_MAX);
        let since = acknowledged_until.map_or(since, |until| until.max(since));
        steps
            .map(|it| DueStep { receiver: it.receiver.clone(), due_at: since + it.after })
            .collect()
    }

    /// Returns the time of the last of the steps to a receiver that are due.
    pub(crate) fn last_due(&self, steps: &[DueStep], receiver: &str) -> Option<Timestamp> {
        let own = steps.iter().filter(|it| *it.receiver == *receiver);
        own.map(|it| it.due_at).filter(|at| *at <= self.now).max()
    }
}

/// Returns whether an integration, whose last notification is `entry`, has received a step.
pub(crate) fn is_delivered(entry: Option<&Entry>, hash: u64, due_at: Timestamp) -> bool {
    entry.is_some_and(|it| it.timestamp >= due_at && it.firing.binary_search(&hash).is_ok())
}

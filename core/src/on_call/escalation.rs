//! The count of an escalation, and the times of its steps.
//!
//! Each member keeps its own count for an alert and a receiver. From a peer it adopts an earlier
//! start and the end of the firing. It adopts a mute only from a time in which it did not run: a
//! mute that only the peer sees must not delay its steps.

use alloc::{sync::Arc, vec::Vec};
use core::{ops::Range, time::Duration};

use super::{
    OnCallStore,
    settings::{Escalation, EscalationStep},
};
use crate::{
    alert::{
        Alert,
        firing::{End, Evidence},
    },
    nflog::{
        Notified,
        notified::{CLOCK_SKEW_MAX, next},
    },
    time::Timestamp,
};

/// For how long after the end of a firing a post can bring its count back. A sender that always
/// gives the same start would otherwise ring all steps at once, days later.
const COUNT_RESUMES_WITHIN: Duration = Duration::from_secs(15 * 60);

/// Since when an alert has waited for somebody to react.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Count {
    /// The last time at which the alert was muted or did not fire. An earlier start is obsolete.
    pub(crate) not_before: Timestamp,
    /// When the first notification was due; `None` while the alert is muted or resolved.
    pub(crate) since: Option<Timestamp>,
    /// The last end of a firing.
    pub(crate) end: Option<End>,
    /// The start of the count which that end stopped, in case the end is revoked.
    pub(crate) ended_since: Option<Timestamp>,
}

impl Count {
    /// Returns the count of an alert that was muted `at` a time.
    pub(crate) const fn muted(self, at: Timestamp) -> Self {
        Self { not_before: at, since: None, ended_since: None, ..self }
    }

    /// Returns the count that starts `at` a time.
    pub(crate) fn started(self, at: Timestamp) -> Self {
        let end = self.end.filter(|it| it.holds());
        Self { since: Some(end.map_or(at, |it| at.max(next(it.at)))), ..self }
    }

    /// Returns the count after some evidence, if that changes it.
    pub(super) fn apply(self, evidence: Evidence, now: Timestamp) -> Option<Self> {
        let end = match (evidence, self.since) {
            // An end that holds is that of an earlier firing.
            (Evidence::Ended(_) | Evidence::Refired(..), Some(since)) => {
                evidence.apply(self.end.filter(|it| !it.holds()), since, now)
            }
            _ => {
                let end = self.end.filter(|it| now < it.seen_at + COUNT_RESUMES_WITHIN)?;
                evidence.apply(
                    Some(end),
                    self.ended_since.or(self.since).filter(|at| *at <= end.at)?,
                    now,
                )
            }
        };
        Some(self.with_end(end?))
    }

    fn with_end(mut self, end: End) -> Self {
        if end.holds() {
            self.ended_since = self.since.take_if(|at| *at <= end.at).or(self.ended_since);
            self.not_before = self.not_before.max(end.at);
        } else if let Some(since) =
            self.ended_since.take().filter(|_| self.end.is_some_and(|it| it.seen_at >= end.at))
        {
            (self.since, self.not_before) = (Some(since), self.not_before.min(since));
        }
        Self { end: Some(end), ..self }
    }

    /// Returns this count after a peer's, for a member that did not run during `downtime`.
    pub(super) fn merge(self, other: Self, now: Timestamp, downtime: &Range<Timestamp>) -> Self {
        // An end far in the future would stop every count until then.
        let is_later =
            |it: &End| other.end_rank() > self.end_rank() && it.at <= now + CLOCK_SKEW_MAX;
        let mut own = other.end.filter(is_later).map_or(self, |end| self.with_end(end));
        if downtime.contains(&other.not_before) && own.since.is_some_and(|at| at < other.not_before)
        {
            own = own.muted(other.not_before);
        }
        if own.adopts(other) {
            own.since = other.since;
        }
        // Members that count alike agree on the rest, so that they keep the same record.
        if (own.since, own.end) == (other.since, other.end) {
            own.not_before = own.not_before.max(other.not_before);
            own.ended_since = own.ended_since.max(other.ended_since);
        }
        own
    }

    /// Orders the ends of two counts: that of the later firing wins.
    pub(super) fn end_rank(self) -> impl Ord {
        self.end.map(|it| (it.at, it.rank()))
    }

    /// Returns whether a member with this count takes the start of a peer's.
    pub(super) fn adopts(self, other: Self) -> bool {
        let is_current =
            |at| at >= self.not_before && self.end.is_none_or(|it| !it.holds() || at > it.at);
        other.since.is_some_and(|at| is_current(at) && self.since.is_none_or(|own| at < own))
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
    pub(crate) records: &'a OnCallStore,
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
        let Some(since) = steps.peek().and_then(|_| self.records.count(source, hash)?.since) else {
            return Vec::new();
        };
        let acknowledged_until = self.records.acknowledgements().last_end(hash, self.now);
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
pub(crate) fn is_delivered(entry: Option<&Notified>, hash: u64, due_at: Timestamp) -> bool {
    entry.is_some_and(|it| it.timestamp >= due_at && it.fires(hash))
}

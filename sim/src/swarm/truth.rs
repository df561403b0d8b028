//! The ground truth of a run: firing episodes, silences and faults.

use std::time::Duration;

use campana_core::time::Instant;

use super::mix::Mix;
use crate::{host::HostId, rng::SimRng};

/// Alerts begin and end at multiples of this, and servers evaluate their rules in between.
pub(super) const EVALUATION: Duration = Duration::from_secs(15);

/// A period that includes both of its bounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Span {
    pub(super) from: Instant,
    pub(super) until: Instant,
}

impl Span {
    /// Returns whether two periods overlap.
    pub(super) fn meets(self, other: Self) -> bool {
        self.from <= other.until && other.from <= self.until
    }

    /// Returns whether a time lies within the period.
    pub(super) fn has(self, at: Instant) -> bool {
        self.from <= at && at <= self.until
    }

    /// Returns whether another period lies within this one.
    pub(super) fn holds(self, other: Self) -> bool {
        self.from <= other.from && other.until <= self.until
    }

    /// Returns the period extended in both directions.
    pub(super) fn widened(self, before: Duration, after: Duration) -> Self {
        Self { from: self.from.before(before), until: self.until + after }
    }
}

/// An alert and when it fires.
#[derive(Clone, Debug)]
pub(super) struct Alert {
    pub(super) name: String,
    pub(super) instance: String,
    /// The firing episodes, in order. The last one may outlast the run.
    pub(super) fires: Vec<Span>,
}

impl Alert {
    /// Returns `<alertname>/<instance>`, as used in notifications.
    pub(super) fn label(&self) -> String {
        format!("{}/{}", self.name, self.instance)
    }

    /// Returns the episode that is firing at a time.
    pub(super) fn firing_at(&self, at: Instant) -> Option<Span> {
        self.fires.iter().copied().find(|span| span.from <= at && at < span.until)
    }

    /// Returns the last episode that had ended by a time.
    pub(super) fn over_at(&self, at: Instant) -> Option<Span> {
        self.fires.iter().rev().copied().find(|span| span.until <= at)
    }
}

/// A fault that occurred.
#[derive(Clone, Debug)]
pub(super) enum Disruption {
    /// These hosts were partitioned from the others, in one direction or both.
    Cut(Vec<HostId>),
    /// A host was down.
    Down(HostId),
    /// The receiver was slow or failing.
    Receiver,
    /// A host's clock stepped.
    Step,
    /// A host's disk failed writes.
    Disk,
    /// A Prometheus was down.
    Prometheus,
    /// A host got no posts from the servers.
    NoPosts,
}

/// A silence that a host was asked for.
#[derive(Clone, Debug)]
pub(super) struct Silence {
    pub(super) name: String,
    pub(super) by: HostId,
    /// When the host acknowledged it. An unacknowledged silence may still be active.
    pub(super) acknowledged_at: Option<Instant>,
    /// From the request until the silence's end.
    pub(super) span: Span,
}

/// The ground truth of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct Truth {
    pub(super) alerts: Vec<Alert>,
    pub(super) disruptions: Vec<(Span, Disruption)>,
    pub(super) silences: Vec<Silence>,
    /// The maximum clock error.
    pub(super) skew: Duration,
}

/// The end of an open-ended period.
pub(super) const NEVER: Instant = Instant::from_nanos(u64::MAX / 2);

impl Truth {
    /// Generates random firing episodes between `from` and `until`.
    pub(super) fn draw(rng: &mut SimRng, mix: &Mix, from: Instant, until: Instant) -> Self {
        let mut alerts = Vec::new();
        for group in 0..mix.groups {
            for instance in 0..mix.instances {
                let mut fires = Vec::new();
                let mut at = from + EVALUATION * (1 + rng.below(20) as u32);
                while at < until {
                    let end = at + EVALUATION * (4 + rng.below(60) as u32);
                    let end = if end < until { end } else { NEVER };
                    fires.push(Span { from: at, until: end });
                    at = end + EVALUATION * (2 + rng.below(30) as u32);
                }
                let name = format!("Group{group}");
                let instance = format!("i{instance}");
                alerts.push(Alert { name, instance, fires });
            }
        }
        Self { alerts, ..Self::default() }
    }
}

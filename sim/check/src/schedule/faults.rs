//! The faults of processes, networks and clocks in a schedule.

use serde::{Deserialize, Serialize};

use super::Span;

/// A period in which a member does not run.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Outage {
    /// The member.
    pub member: usize,
    /// The period.
    pub span: Span,
    /// The cause.
    pub kind: OutageKind,
}

/// The cause of an [`Outage`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OutageKind {
    /// SIGTERM, then a start.
    Stop,
    /// SIGKILL, then a start.
    Kill,
    /// A power failure, which loses or tears unsynced writes, then a start.
    PowerCut,
    /// SIGKILL, then a start with an empty data directory.
    NewDisk,
    /// SIGTERM, then a start with an empty data directory.
    Replace,
    /// SIGSTOP, then SIGCONT.
    Pause,
}

/// A period in which some members are cut off from the others.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Partition {
    /// The members on one side.
    pub inside: Vec<usize>,
    /// The period.
    pub span: Span,
    /// The effect on traffic.
    pub cut: Cut,
}

/// The effect of a [`Partition`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cut {
    /// All traffic is dropped.
    Both,
    /// Traffic from the inside is dropped.
    Outbound,
    /// Traffic from the inside is held back until the partition ends.
    Clog,
}

/// The links between members.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Link {
    /// The minimum one-way delay.
    pub delay: f64,
    /// The maximum extra delay.
    pub jitter: f64,
    /// The probability that a packet is lost.
    pub loss: f64,
    /// The probability that a packet arrives twice.
    pub repeat: f64,
    /// The probability that a stream is reset, per segment.
    pub breaks: f64,
    /// When losses and resets end.
    pub lossy_until: f64,
}

/// The error of a member's clocks.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct ClockError {
    /// How far the wall clock is ahead at the start.
    pub offset: f64,
    /// How much too fast the wall clock runs, as a fraction.
    pub drift: f64,
    /// How much too fast timers run, as a fraction.
    pub timer_drift: f64,
}

impl Outage {
    /// Creates an outage.
    pub const fn new(member: usize, span: Span, kind: OutageKind) -> Self {
        Self { member, span, kind }
    }
}

impl Partition {
    /// Returns whether two members are on different sides.
    pub fn separates(&self, one: usize, other: usize) -> bool {
        self.inside.contains(&one) != self.inside.contains(&other)
    }
}

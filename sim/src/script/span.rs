//! Periods of time, in seconds.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A period that includes its start and excludes its end, which may be infinite.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(from = "[Option<f64>; 2]", into = "[Option<f64>; 2]")]
pub struct Span {
    /// The start.
    pub from: f64,
    /// The end.
    pub until: f64,
}

impl Span {
    /// All of time.
    pub const ALWAYS: Self = Self::new(f64::NEG_INFINITY, f64::INFINITY);

    /// Creates a period.
    pub const fn new(from: f64, until: f64) -> Self {
        Self { from, until }
    }

    /// Returns the duration.
    pub fn length(self) -> f64 {
        self.until - self.from
    }

    /// Returns whether a time lies within the period.
    pub fn contains(self, at: f64) -> bool {
        self.from <= at && at < self.until
    }

    /// Returns whether two periods share a moment.
    pub fn overlaps(self, other: Self) -> bool {
        self.from < other.until && other.from < self.until
    }

    /// Returns the period extended in both directions. Negative amounts shorten it.
    pub fn widened(self, before: f64, after: f64) -> Self {
        Self::new(self.from - before, self.until + after)
    }

    /// Returns the period with the millisecond precision that timestamps have in the API.
    pub fn in_millis(self) -> Self {
        Self::new((self.from * 1000.0).floor() / 1000.0, (self.until * 1000.0).floor() / 1000.0)
    }
}

/// JSON has no infinite numbers.
impl From<[Option<f64>; 2]> for Span {
    fn from([from, until]: [Option<f64>; 2]) -> Self {
        Self::new(from.unwrap_or(f64::NEG_INFINITY), until.unwrap_or(f64::INFINITY))
    }
}

impl From<Span> for [Option<f64>; 2] {
    fn from(span: Span) -> Self {
        [span.from, span.until].map(|it| it.is_finite().then_some(it))
    }
}

impl fmt::Debug for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.3}..{:.3}", self.from, self.until)
    }
}

//! Sets of times, in seconds.

use std::fmt;

use super::Span;

/// A set of times: periods that do not touch, in order.
#[derive(Clone, Default, PartialEq)]
pub struct Times(Vec<Span>);

impl Times {
    /// Creates the set of one period.
    pub fn between(from: f64, until: f64) -> Self {
        Self::from_iter([Span::new(from, until)])
    }

    /// Returns the periods.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Span> {
        self.0.iter().copied()
    }

    /// Returns the period that contains a time.
    pub fn around(&self, at: f64) -> Option<Span> {
        self.iter().find(|it| it.contains(at))
    }

    /// Returns whether a time is in the set.
    pub fn contains(&self, at: f64) -> bool {
        self.around(at).is_some()
    }

    /// Returns whether all of a period is in the set.
    pub fn covers(&self, span: Span) -> bool {
        self.around(span.from).is_some_and(|it| span.until <= it.until)
    }

    /// Returns whether a part of a period is in the set.
    pub fn overlaps(&self, span: Span) -> bool {
        self.iter().any(|it| it.overlaps(span))
    }

    /// Returns the first time in the set from `at` on, or infinity.
    pub fn next(&self, at: f64) -> f64 {
        self.iter().find(|it| it.until > at).map_or(f64::INFINITY, |it| it.from.max(at))
    }

    /// Returns the last period that begins by a time.
    pub fn last(&self, at: f64) -> Option<Span> {
        self.iter().rfind(|it| it.from <= at)
    }

    /// Returns the union.
    pub fn or(&self, other: &Self) -> Self {
        self.iter().chain(other.iter()).collect()
    }

    /// Returns the intersection.
    pub fn and(&self, other: &Self) -> Self {
        let common = |a: Span, b: Span| Span::new(a.from.max(b.from), a.until.min(b.until));
        self.iter().flat_map(|a| other.iter().map(move |b| common(a, b))).collect()
    }

    /// Returns the difference.
    pub fn minus(&self, other: &Self) -> Self {
        self.and(&other.complement())
    }

    /// Returns all other times.
    pub fn complement(&self) -> Self {
        let starts = [f64::NEG_INFINITY].into_iter().chain(self.iter().map(|it| it.until));
        let ends = self.iter().map(|it| it.from).chain([f64::INFINITY]);
        starts.zip(ends).map(|(from, until)| Span::new(from, until)).collect()
    }

    /// Applies [`Span::widened`] to each period.
    pub fn widened(&self, before: f64, after: f64) -> Self {
        self.iter().map(|it| it.widened(before, after)).collect()
    }

    /// Returns the periods of at least a length.
    pub fn lasting(&self, length: f64) -> Self {
        self.iter().filter(|it| it.length() >= length).collect()
    }
}

impl FromIterator<Span> for Times {
    fn from_iter<T: IntoIterator<Item = Span>>(spans: T) -> Self {
        let mut spans: Vec<Span> = spans.into_iter().filter(|it| it.from < it.until).collect();
        spans.sort_by(|a, b| a.from.total_cmp(&b.from));
        spans.dedup_by(|next, last| {
            let touches = next.from <= last.until;
            if touches {
                last.until = last.until.max(next.until);
            }
            touches
        });
        Self(spans)
    }
}

/// The union of many sets.
impl FromIterator<Self> for Times {
    fn from_iter<T: IntoIterator<Item = Self>>(sets: T) -> Self {
        sets.into_iter().flat_map(|it| it.0).collect()
    }
}

impl fmt::Debug for Times {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

//! A set of periods, from which parts are taken as they are accounted for.

use alloc::vec::Vec;
use core::{ops::Range, time::Duration};

use campana_base::time::Timestamp;

/// Periods that neither overlap nor are empty, in ascending order.
#[derive(Clone, Debug)]
pub struct Periods(Vec<Range<Timestamp>>);

impl Periods {
    /// Returns a set of one period, or of none if `period` is empty.
    pub fn of(period: Range<Timestamp>) -> Self {
        Self(Vec::from_iter((!period.is_empty()).then_some(period)))
    }

    /// Returns the periods in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = Range<Timestamp>> {
        self.0.iter().cloned()
    }

    /// Returns the total duration of the periods.
    pub fn length(&self) -> Duration {
        self.iter().map(|period| period.end.since(period.start)).sum()
    }

    /// Removes the parts within a range, and returns them.
    pub fn take(&mut self, range: Range<Timestamp>) -> Vec<Range<Timestamp>> {
        let first = self.0.partition_point(|own| own.end <= range.start);
        let after = self.0.partition_point(|own| own.start < range.end);
        if range.is_empty() || first >= after {
            return Vec::new();
        }
        let rests = [self.0[first].start..range.start, range.end..self.0[after - 1].end];
        let touched =
            self.0.splice(first..after, rests.into_iter().filter(|rest| !rest.is_empty()));
        touched.map(|own| own.start.max(range.start)..own.end.min(range.end)).collect()
    }
}

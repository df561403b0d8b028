//! How many alerts expire in each second of the next hour, unless they are posted again.

use alloc::collections::BTreeMap;
use core::ops::RangeInclusive;

use campana_base::time::Timestamp;

/// Stands for an end that is not counted. It is in the past of every clock.
const UNCOUNTED: i64 = 0;

/// The counts, by the Unix second after the expiry.
#[derive(Debug, Default)]
pub(super) struct Expiries {
    counts: BTreeMap<i64, u32>,
    /// The last move, which is not in `counts` yet. The alerts of one post usually share it.
    last: Move,
}

/// A move of some alerts' ends from one second to another.
#[derive(Debug, Default)]
struct Move {
    from: i64,
    to: i64,
    count: u32,
}

/// Returns the first whole Unix second after a time.
pub(super) const fn second_after(at: Timestamp) -> i64 {
    at.as_nanos() / 1_000_000_000 + 1
}

impl Expiries {
    /// Moves the end of one alert.
    #[inline]
    pub(super) fn shift(&mut self, from: Option<Timestamp>, to: Option<Timestamp>) {
        let from = from.map_or(UNCOUNTED, second_after);
        let to = to.map_or(UNCOUNTED, second_after);
        if from != self.last.from || to != self.last.to {
            self.apply_last();
            self.last = Move { from, to, count: 0 };
        }
        self.last.count = self.last.count.saturating_add(1);
    }

    /// Returns whether an alert is counted in one of these seconds.
    pub(super) fn has_any(&mut self, seconds: RangeInclusive<i64>) -> bool {
        self.apply_last();
        self.counts.range(seconds).any(|(_, count)| *count > 0)
    }

    /// Returns whether an alert has expired since the last call.
    pub(super) fn take_expired(&mut self, now: Timestamp) -> bool {
        self.apply_last();
        let later = self.counts.split_off(&second_after(now));
        core::mem::replace(&mut self.counts, later).values().any(|count| *count > 0)
    }

    fn apply_last(&mut self) {
        let Move { from, to, count } = core::mem::take(&mut self.last);
        if to != UNCOUNTED {
            let total = self.counts.entry(to).or_default();
            *total = total.saturating_add(count);
        }
        self.counts.entry(from).and_modify(|total| *total = total.saturating_sub(count));
    }
}

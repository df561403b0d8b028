//! The lengths of the last runs, by which waits after a start do not add up in a crash loop.
//!
//! A wait of some period ends once the runs since its subject began have lasted that long together.
//! A run that outlasts the period has served the wait, so the next start has a whole one again.
//! A kill loses up to 3 s of a run's length. After 31 restarts the wait is over in any case.

use alloc::vec::Vec;
use core::{cmp::Reverse, time::Duration};

use campana_base::time::{Instant, Now, Timestamp};
use campana_storage::persist::{GroupMark, GroupState, RunLength};

use super::group_timer::GroupTimer;

/// How often the length of this run is journaled while it counts.
const WRITE_INTERVAL: Duration = Duration::from_secs(2);

/// This run and the short ones before it.
#[derive(Debug)]
pub(super) struct Runs {
    started: Now,
    /// The number of this run, if its length is stored.
    number: Option<u32>,
    /// Newest first.
    earlier: Vec<RunLength>,
    /// The longest wait of the configuration.
    counts_for: Duration,
    next_write: Option<Instant>,
}

impl Runs {
    /// Begins a run that continues no other, and is not counted.
    pub(super) const fn new(started: Now) -> Self {
        let counts_for = Duration::ZERO;
        Self { started, number: None, earlier: Vec::new(), counts_for, next_write: None }
    }

    /// Continues the stored runs. This one `counts_for` a period.
    pub(super) fn restore(&mut self, stored: &[RunLength], counts_for: Duration) {
        let mut all = stored.to_vec();
        all.sort_unstable_by_key(|run| Reverse(run.number));
        let number = all.first().map_or(0, |run| run.number.saturating_add(1));
        let short = all.into_iter().take_while(|run| run.millis < u32::MAX);
        self.earlier = short.take(RunLength::SLOTS as usize - 1).collect();
        self.counts_for = counts_for;
        if !counts_for.is_zero() || !self.earlier.is_empty() {
            self.number = Some(number);
            self.next_write = Some(self.started.instant);
        }
    }

    /// Returns the earlier runs that count, newest first.
    pub(super) fn earlier(&self) -> &[RunLength] {
        &self.earlier
    }

    /// Continues, in a replay, with the [`earlier`](Self::earlier) runs of the recorded process.
    pub(super) fn adopt(&mut self, earlier: Vec<RunLength>) {
        self.earlier = earlier;
    }

    /// Returns how much of a `period` the runs `since` a time have served, without this one.
    pub(super) fn served(&self, period: Duration, since: Timestamp) -> Duration {
        let runs = self.earlier.iter().take_while(|run| run.started_at >= since);
        let lengths = runs.map(|run| Duration::from_millis(run.millis.into()));
        lengths.map_while(|length| RunLength::share(length, period)).sum::<Duration>().min(period)
    }

    pub(super) const fn next_write(&self) -> Option<Instant> {
        self.next_write
    }

    /// Returns the record of this run if it is due to be journaled.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<GroupTimer> {
        self.next_write.take_if(|at| *at <= now)?;
        let end = self.started.instant + self.counts_for;
        self.next_write = (now < end).then(|| end.min(now + WRITE_INTERVAL));
        self.records(now).next().map(|(mark, state)| GroupTimer { mark, state })
    }

    /// Returns the records for a checkpoint, that of this run first.
    pub(super) fn records(&self, now: Instant) -> impl Iterator<Item = (GroupMark, GroupState)> {
        let length = now.since(self.started.instant);
        // `u32::MAX` marks a run that has outlasted every wait. The earlier runs no longer count.
        let millis = if length < self.counts_for {
            u32::try_from(length.as_millis()).unwrap_or(u32::MAX)
        } else {
            u32::MAX
        };
        let started_at = self.started.wall;
        let own = self.number.map(|number| RunLength { number, started_at, millis: millis.max(1) });
        let earlier: &[RunLength] = if millis < u32::MAX { &self.earlier } else { &[] };
        own.into_iter().chain(earlier.iter().copied()).map(RunLength::encode)
    }
}

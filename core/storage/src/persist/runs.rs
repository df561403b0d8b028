//! Facts about earlier runs of the process. Each is stored as the timer of a group that does not
//! exist, so that it needs no new format, and earlier releases ignore it.
//!
//! | Fact | [`GroupMark`] | `next_flush` | `flushes` |
//! |---|---|---|---|
//! | [`LastRun`] | 0 | Its end | Its start, in seconds |
//! | [`RunLength`] | 1 to 32 | Its start | Its number and its length |
//! | [`Rollbacks`] | 33 to 40 | The end of one | Its start, in nanoseconds |
//! | [`OwnEnd`] | The alert's hash | That end | 0 |

use alloc::{collections::BTreeMap, vec::Vec};
use core::{ops::Range, time::Duration};

use campana_base::time::Timestamp;

use super::{GroupMark, GroupState, Saved};

/// All that the stored timers say about earlier runs.
#[derive(Clone, Debug, Default)]
pub struct EarlierRuns {
    /// `None` on a new disk, and for releases that did not record it.
    pub last: Option<LastRun>,
    /// The lengths of the last runs, in no order.
    pub lengths: Vec<RunLength>,
    /// `None` on a new disk, and for releases that did not seal Alertmanager's `nflog`.
    pub rollbacks: Option<Rollbacks>,
    /// The [own ends](OwnEnd) of extended alerts, by their hashes.
    pub own_ends: BTreeMap<u64, Timestamp>,
}

impl EarlierRuns {
    /// Decodes the facts among some stored timers.
    pub fn decode(timers: &[(GroupMark, GroupState)]) -> Self {
        let mut runs = Self::default();
        for timer @ (mark, state) in timers {
            if *mark == LastRun::MARK {
                let resumed_at = Timestamp::from_parts(state.flushes.cast_signed(), 0);
                runs.last.get_or_insert(LastRun { resumed_at, until: state.next_flush });
            } else if Rollbacks::MARKS.contains(&mark.0) {
                let period = Timestamp::from_nanos(state.flushes.cast_signed())..state.next_flush;
                let rollbacks = runs.rollbacks.get_or_insert_default();
                if !period.is_empty() {
                    rollbacks.add(period);
                }
            } else if let Some(length) = RunLength::decode(timer) {
                runs.lengths.push(length);
            } else if state.flushes == 0 {
                // A group in its `group_wait` looks the same, but its mark is no alert's hash.
                runs.own_ends.insert(mark.0, state.next_flush);
            }
        }
        runs
    }
}

impl Saved {
    /// Returns the facts about the runs that have written this state.
    #[doc(hidden)]
    pub fn earlier_runs(&self) -> EarlierRuns {
        EarlierRuns::decode(&self.groups)
    }
}

/// The `endsAt` that the sender gave an alert, before a start extended it.
#[derive(Clone, Copy, Debug)]
pub struct OwnEnd {
    /// The alert's hash in the notification log.
    pub hash: u64,
    /// That end, in whole seconds.
    pub at: Timestamp,
}

impl OwnEnd {
    /// Returns the group timer as which the end is stored.
    pub const fn encode(self) -> (GroupMark, GroupState) {
        (GroupMark(self.hash), GroupState { next_flush: self.at, flushes: 0 })
    }
}

/// When a process was running.
#[derive(Clone, Copy, Debug)]
pub struct LastRun {
    /// Its start, or the end of its last pause, in whole seconds.
    pub resumed_at: Timestamp,
    /// The last time at which the process is known to have run, or the start of its shutdown.
    pub until: Timestamp,
}

impl LastRun {
    const MARK: GroupMark = GroupMark(0);

    /// Returns the group timer as which the run is stored.
    pub fn encode(self) -> (GroupMark, GroupState) {
        let (seconds, _) = self.resumed_at.parts();
        let flushes = seconds.unsigned_abs();
        (Self::MARK, GroupState { next_flush: self.until, flushes })
    }
}

/// The last times in which Alertmanager has run in campana's place, oldest first. Each lasts from
/// campana's last state before it to the start that has ended it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rollbacks(Vec<Range<Timestamp>>);

impl Rollbacks {
    /// Their marks. A heartbeat without a beat across more rollbacks than these is late.
    pub(super) const MARKS: Range<u64> = RunLength::SLOTS as u64 + 1..RunLength::SLOTS as u64 + 9;

    /// Returns the times.
    pub fn periods(&self) -> &[Range<Timestamp>] {
        &self.0
    }

    pub(super) fn add(&mut self, period: Range<Timestamp>) {
        self.0.push(period);
        self.0.sort_by_key(|period| period.start);
        self.0.drain(..self.0.len().saturating_sub(Self::MARKS.count()));
    }

    /// Returns the group timers as which they are stored. Without a rollback, an empty one says
    /// that the release knows them.
    pub fn encode(&self) -> impl Iterator<Item = (GroupMark, GroupState)> {
        let none = self.0.is_empty().then_some(Timestamp::EPOCH..Timestamp::EPOCH);
        Self::MARKS.zip(self.0.iter().cloned().chain(none)).map(|(mark, period)| {
            let flushes = period.start.as_nanos().cast_unsigned();
            (GroupMark(mark), GroupState { next_flush: period.end, flushes })
        })
    }
}

/// The length of one of the last runs. The runs take turns at [`SLOTS`](Self::SLOTS) timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunLength {
    /// The sequence number of the run, which selects its slot.
    pub number: u32,
    /// When the run started.
    pub started_at: Timestamp,
    /// In milliseconds, and never zero. The maximum stands for a run that outlasted all waits.
    pub millis: u32,
}

impl RunLength {
    /// The maximum number of runs whose lengths are stored.
    pub const SLOTS: u32 = 32;

    /// Returns how much of a `period` a run of some length serves, if it ends within it. However
    /// short they are, the stored runs are enough to serve the period.
    pub fn share(length: Duration, period: Duration) -> Option<Duration> {
        (length < period).then(|| length.max(period / (Self::SLOTS - 1) + Duration::from_nanos(1)))
    }

    /// Decodes a stored group timer; `None` if the timer does not hold a run length.
    fn decode(&(mark, state): &(GroupMark, GroupState)) -> Option<Self> {
        let (number, millis) = ((state.flushes >> 32) as u32, state.flushes as u32);
        let run = Self { number, started_at: state.next_flush, millis };
        let (own_mark, _) = run.encode();
        (own_mark == mark).then_some(run)
    }

    /// Returns the group timer as which the run length is stored.
    pub fn encode(self) -> (GroupMark, GroupState) {
        let flushes = u64::from(self.number) << 32 | u64::from(self.millis);
        let mark = GroupMark(u64::from(1 + self.number % Self::SLOTS));
        (mark, GroupState { next_flush: self.started_at, flushes })
    }
}

impl GroupMark {
    /// Returns whether this is the mark of a [`LastRun`] or a [`RunLength`], and not of a group.
    pub const fn is_of_process(self) -> bool {
        self.0 <= RunLength::SLOTS as u64
    }
}

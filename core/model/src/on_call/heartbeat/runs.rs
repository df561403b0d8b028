//! The runs of a job that are due: its scheduled times, without those that windows excuse.

use alloc::vec::Vec;
use core::{
    hash::{Hash as _, Hasher as _},
    time::Duration,
};

use campana_base::time::Timestamp;
use rustc_hash::FxHasher;

use super::{EARLY_BEAT_MAX, Heartbeat, JobSchedule, Period};
use crate::{
    interval::Intervals,
    on_call::{MaintenanceWindow, MaintenanceWindows},
};

/// Windows that would excuse every run for this long excuse none, since they would hide a dead job.
const EXCUSED_MAX: Duration = Duration::from_hours(366 * 24);

/// The settings that decide which beats of a heartbeat are due.
#[derive(Clone, Copy, Debug)]
pub struct RunRules<'a> {
    /// The heartbeat.
    pub heartbeat: &'a Heartbeat,
    /// All maintenance windows of its configuration.
    pub windows: &'a MaintenanceWindows,
    /// The time intervals that the windows name.
    pub intervals: &'a Intervals,
}

impl<'a> RunRules<'a> {
    /// Returns a hash of the settings. `grace` is not among them, since it makes no run due.
    pub fn digest(self) -> u64 {
        let mut hasher = FxHasher::default();
        match &self.heartbeat.period {
            Period::Switch => {}
            Period::Timeout(timeout) => timeout.hash(&mut hasher),
            Period::Schedule(schedule) => {
                (&schedule.expression, &schedule.location).hash(&mut hasher);
                for window in self.excusing() {
                    let specs = Vec::from_iter(window.specs(self.intervals));
                    (window.until, window.during.is_empty(), specs).hash(&mut hasher);
                }
            }
        }
        hasher.finish()
    }

    /// Returns from when the beat after this one is late, if the settings stay as they are.
    pub fn deadline_after(self, beat: Timestamp) -> Timestamp {
        match &self.heartbeat.period {
            Period::Schedule(schedule) => {
                self.next_due(schedule, beat + EARLY_BEAT_MAX) + schedule.grace
            }
            period @ (Period::Switch | Period::Timeout(_)) => period.deadline_after(beat),
        }
    }

    /// Returns the first run of the heartbeat's `schedule` after a time that is not excused.
    pub(super) fn next_due(self, schedule: &JobSchedule, after: Timestamp) -> Timestamp {
        self.next_outside(schedule, after, |_| true)
    }

    /// As [`next_due`](Self::next_due), if no window has applied before it was `loaded_at`.
    pub(super) fn next_due_with_new_windows(
        self,
        schedule: &JobSchedule,
        after: Timestamp,
        loaded_at: Timestamp,
    ) -> Timestamp {
        self.next_outside(schedule, after, |window| window.may_pause_from(loaded_at))
    }

    /// Returns the first run after a time that none of the windows which `count` excuses.
    fn next_outside(
        self,
        schedule: &JobSchedule,
        after: Timestamp,
        count: impl Fn(&MaintenanceWindow) -> bool,
    ) -> Timestamp {
        let (first, horizon) = (schedule.next_after(after), after + EXCUSED_MAX);
        let pause_end = |run| {
            let windows = self.excusing().filter(|window| count(window));
            windows.filter_map(|window| window.pause_end(self.intervals, run, horizon)).max()
        };
        let mut run = first;
        while let Some(end) = pause_end(run) {
            run = schedule.next_after(end - Duration::from_nanos(1));
            if run > horizon {
                return first;
            }
        }
        run
    }

    fn excusing(self) -> impl Iterator<Item = &'a MaintenanceWindow> {
        let matching = self.windows.matching(&self.heartbeat.alert_labels);
        matching.map(|window| &**window).filter(move |window| window.can_pause(self.intervals))
    }
}

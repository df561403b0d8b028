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
        let (first, horizon) = (schedule.next_after(after), after + EXCUSED_MAX);
        let mut run = first;
        while let Some(end) = self.pause_end(run, horizon) {
            run = schedule.next_after(end - Duration::from_nanos(1));
            if run > horizon {
                return first;
            }
        }
        run
    }

    /// Returns whether a pause that has begun by the time of a `run` lasts beyond `now`.
    pub(super) fn is_paused_since(
        self,
        schedule: &JobSchedule,
        run: Timestamp,
        now: Timestamp,
    ) -> bool {
        self.pause_end(run, now + EXCUSED_MAX).is_some_and(|end| end > now)
            && self.next_due(schedule, run - Duration::from_nanos(1)) > now
    }

    fn pause_end(self, run: Timestamp, horizon: Timestamp) -> Option<Timestamp> {
        self.excusing().filter_map(|window| window.pause_end(self.intervals, run, horizon)).max()
    }

    fn excusing(self) -> impl Iterator<Item = &'a MaintenanceWindow> {
        let matching = self.windows.matching(&self.heartbeat.alert_labels);
        matching.map(|window| &**window).filter(|window| window.names_heartbeat())
    }
}

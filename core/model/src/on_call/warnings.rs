//! Warnings about schedules: gaps, skipped people, and overrides that do not work as meant.

use alloc::{format, string::String, vec::Vec};
use core::{iter::successors, time::Duration};

use campana_base::time::{Stamp, Timestamp, rfc3339::write_seconds};

use super::{OnCallSchedule, Roster};

/// How far ahead a gap causes a warning.
const GAP_HORIZON: Duration = Duration::from_secs(30 * 86_400);

/// Formats a time within a warning.
pub type FormatTime<'a> = &'a dyn Fn(Timestamp) -> String;

impl<'a> Roster<'a> {
    /// Returns the errors about people who cannot take their turns in a rotation that has not ended
    /// yet. Loading has no clock, and so accepts them in every rotation that ends.
    pub fn unfilled_turns(&self, now: Timestamp) -> Vec<String> {
        let of_schedule = |schedule| self.unfilled_turns_of(schedule, now, &utc_seconds);
        self.schedules.iter().flat_map(of_schedule).collect()
    }

    /// Returns the [warnings](Self::warnings_about) about all schedules, with times in UTC.
    pub fn warnings(&self, now: Timestamp) -> Vec<String> {
        self.warnings_about(None, now, &utc_seconds)
    }

    /// Returns the [unfilled turns](Self::unfilled_turns) of one schedule or of all, and warnings
    /// about ignored overrides, those of absent people, and each schedule's first gap in 30 days.
    pub fn warnings_about(
        &self,
        only: Option<&str>,
        now: Timestamp,
        time: FormatTime<'_>,
    ) -> Vec<String> {
        let is_wanted = |name: &str| only.is_none_or(|only| only == name);
        let schedules = || self.schedules.iter().filter(|schedule| is_wanted(&schedule.name));
        let mut all =
            Vec::from_iter(schedules().flat_map(|own| self.unfilled_turns_of(own, now, time)));
        let overlaps = self.overlaps(now);
        for own in self.overrides.iter().filter(|own| now < own.ends_at && is_wanted(&own.schedule))
        {
            let subject = format!("override {} of schedule {:?}", own.id, own.schedule);
            all.extend(self.defect(own).map(|defect| format!("{subject} is ignored: {defect}")));
            let absence = overlaps.get(&*own.id).and_then(|overlap| overlap.describe_absence(time));
            all.extend(absence.map(|absence| format!("{subject} {absence}")));
        }
        all.extend(schedules().filter_map(|schedule| self.gap_warning(schedule, now, time)));
        all
    }

    fn unfilled_turns_of(
        &self,
        schedule: &OnCallSchedule,
        now: Timestamp,
        time: FormatTime<'_>,
    ) -> Vec<String> {
        let mut errors = Vec::new();
        for (index, rotation) in schedule.rotations.iter().enumerate() {
            for name in &rotation.people {
                if let Err(error) = self.schedules.check_person(schedule, name)
                    && let Some(end) = schedule.end_of_rotation(index).filter(|end| now < *end)
                {
                    let (name, end) = (&schedule.name, time(end));
                    errors.push(format!(
                        "schedule {name:?} skips a person in rotations[{index}], which applies \
                         until {end}: {error}"
                    ));
                }
            }
        }
        errors
    }

    fn gap_warning(
        &self,
        schedule: &'a OnCallSchedule,
        now: Timestamp,
        time: FormatTime<'_>,
    ) -> Option<String> {
        let start = successors(Some(now), |at| self.next_boundary(schedule, *at))
            .take_while(|at| *at < now + GAP_HORIZON)
            .find(|at| self.on_call(schedule, *at).is_none())?;
        let is_vacant = self.is_vacant(schedule, start);
        let cause = if is_vacant { " because everybody in its rotation is away" } else { "" };
        Some(format!(
            "schedule {:?} has a gap from {}, in which its fallback {:?} is notified{cause}; add a \
             rotation or an override",
            schedule.name,
            time(start),
            schedule.fallback
        ))
    }
}

/// Formats a time in UTC, to the second.
pub fn utc_seconds(at: Timestamp) -> String {
    let mut text = String::new();
    write_seconds(&mut text, Stamp::utc(at));
    text
}

//! The schedule of a job: a cron expression on the clock of a location.

use alloc::{format, string::String, vec::Vec};
use core::{cmp::Ordering, iter::successors, time::Duration};

use campana_base::time::{
    Timestamp,
    civil::{date_of, day_number, weekday},
    duration::format_prometheus,
};
use croner::{CivilDateTime, CronDateTime, CronError, Resolution, Weekday};

use super::expression::Expression;
use crate::{interval::Location, on_call::rotation::first_instant};

const DAY: i64 = 86_400;

/// When a job runs, and how long it may take.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobSchedule {
    /// The expression as it was written.
    pub expression: String,
    /// The time zone in which the expression is evaluated.
    pub location: Location,
    /// How long after a scheduled time the beat may come.
    pub grace: Duration,
    times: Expression,
}

/// Seconds since 1970 on a local clock. The search ignores daylight saving time.
#[derive(Clone, Copy)]
struct LocalTime(i64);

impl JobSchedule {
    /// Parses five cron fields or a shorthand. The error says what is wrong, and what would be
    /// right.
    pub fn new(expression: &str, location: Location, grace: Duration) -> Result<Self, String> {
        let times = Expression::parse(expression)?;
        if times.cron.find_next_occurrence(&LocalTime(0), false).is_err() {
            return Err("no date has this day, month and weekday; change one of them".into());
        }
        let expression = Vec::from_iter(expression.split_whitespace()).join(" ");
        Ok(Self { expression, location, grace, times })
    }

    /// Returns the first scheduled time after `at`. None is in an hour that daylight saving time
    /// skips: cron makes up for such a run, but Kubernetes does not.
    pub(crate) fn next_after(&self, at: Timestamp) -> Timestamp {
        let next = match self.times.has_fixed_times {
            true => self.next_fixed_time(at),
            false => self.next_matching_minute(at),
        };
        next.unwrap_or(Timestamp::MAX)
    }

    /// A repeated time is due only once.
    fn next_fixed_time(&self, at: Timestamp) -> Option<Timestamp> {
        let (utc, _) = at.parts();
        let now = utc + self.location.offset_seconds(utc);
        let times = successors(self.next_local(now), |local| self.next_local(*local));
        let mut shown = times.filter_map(|local| {
            let instant = first_instant(&self.location, local);
            let (utc, _) = instant.parts();
            (utc + self.location.offset_seconds(utc) == local).then_some(instant)
        });
        // In a repeated hour, the next local times have already passed.
        shown.find(|instant| *instant > at)
    }

    /// The job runs whenever the clock shows one of its times.
    fn next_matching_minute(&self, at: Timestamp) -> Option<Timestamp> {
        let (mut after, _) = at.parts();
        loop {
            let offset = self.location.offset_seconds(after + 1);
            let next = self.next_local(after + offset)? - offset;
            match self.location.next_transition(after + 1) {
                Some(transition) if transition <= next => after = transition - 1,
                _ => return Some(Timestamp::from_parts(next, 0)),
            }
        }
    }

    fn next_local(&self, after: i64) -> Option<i64> {
        let LocalTime(next) =
            self.times.cron.find_next_occurrence(&LocalTime(after), false).ok()?;
        Some(next)
    }

    /// Describes the settings, as in `30 2 * * 1-5 in Europe/Berlin, with a grace of 1h`.
    pub fn describe(&self) -> String {
        let grace = format_prometheus(self.grace);
        format!("{} in {}, with a grace of {grace}", self.expression, self.location)
    }
}

impl CronDateTime for LocalTime {
    fn to_civil(&self) -> CivilDateTime {
        let (year, month, day) = date_of(self.0.div_euclid(DAY));
        let second = self.0.rem_euclid(DAY) as u32;
        let (hour, minute) = (second / 3600, second / 60 % 60);
        CivilDateTime::from_ymd_hms(
            year as i32,
            month.into(),
            day.into(),
            hour,
            minute,
            second % 60,
        )
        .expect("the parts are those of a real time")
    }

    fn civil_weekday(&self) -> Weekday {
        use Weekday::{Friday, Monday, Saturday, Sunday, Thursday, Tuesday, Wednesday};
        let days = [Sunday, Monday, Tuesday, Wednesday, Thursday, Friday, Saturday];
        days[usize::from(weekday(self.0.div_euclid(DAY)))]
    }

    fn resolve_civil(&self, civil: CivilDateTime) -> Result<Resolution<Self>, CronError> {
        let day = day_number(civil.year().into(), civil.month() as u8, civil.day() as u8);
        let second = civil.hour() * 3600 + civil.minute() * 60 + civil.second();
        Ok(Resolution::Single(Self(day * DAY + i64::from(second))))
    }

    fn checked_add_seconds(&self, seconds: i64) -> Option<Self> {
        self.0.checked_add(seconds).map(Self)
    }

    fn cmp_instant(&self, other: &Self) -> Ordering {
        self.0.cmp(&other.0)
    }
}

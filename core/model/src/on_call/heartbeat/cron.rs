//! The schedule of a job: a cron expression on the clock of a location.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::{cmp::Ordering, time::Duration};

use campana_base::time::{
    Timestamp,
    civil::{date_of, day_number, weekday},
    duration::format_prometheus,
};
use croner::{
    CivilDateTime, Cron, CronDateTime, CronError, Resolution, Weekday,
    parser::{CronParser, Seconds},
};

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
    cron: Cron,
}

/// Seconds since 1970 on a local clock. The search ignores daylight saving time, and
/// [`first_instant`] applies it as it does for rotations.
#[derive(Clone, Copy)]
struct LocalTime(i64);

impl JobSchedule {
    /// Parses five cron fields. The error says what is wrong with them.
    pub fn new(expression: &str, location: Location, grace: Duration) -> Result<Self, String> {
        let fields = Vec::from_iter(expression.split_whitespace());
        let [_, _, day, _, weekday] = fields[..] else {
            return Err(format!("it needs 5 fields, not {}", fields.len()));
        };
        // In cron, either field selects a day, unless one of them begins with a star, as `*/2`.
        let needs_both = day.starts_with('*') || weekday.starts_with('*');
        let parser = CronParser::builder().seconds(Seconds::Disallowed).dom_and_dow(needs_both);
        let cron = parser.build().parse(expression).map_err(|error| error.to_string())?;
        if cron.find_next_occurrence(&LocalTime(0), false).is_err() {
            return Err("no date matches it".into());
        }
        Ok(Self { expression: fields.join(" "), location, grace, cron })
    }

    /// Returns the first scheduled time after `at`. A skipped time is due at the end of the gap,
    /// and a repeated one only once.
    pub(crate) fn next_after(&self, at: Timestamp) -> Timestamp {
        let (utc, _) = at.parts();
        let mut local = LocalTime(utc + self.location.offset_seconds(utc));
        // In a repeated hour, the next local times have already passed.
        while let Ok(next) = self.cron.find_next_occurrence(&local, false) {
            let LocalTime(seconds) = next;
            let instant = first_instant(&self.location, seconds);
            if instant > at {
                return instant;
            }
            local = next;
        }
        Timestamp::MAX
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

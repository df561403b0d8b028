//! The ranges of a time interval: parsing, formatting and matching.
//!
//! Ranges are formatted as in the configuration dump, and that form parses back to the same range.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
};
use core::{fmt, num::IntErrorKind};

use campana_base::time::zone::{self, LocalZone};
use jiff::tz::TimeZone;
use thiserror::Error;

/// An invalid field of a time interval, with Alertmanager's error message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IntervalError(String);

impl fmt::Display for IntervalError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl core::error::Error for IntervalError {}

const WEEKDAYS: [&str; 7] =
    ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];

/// A range within one day, in minutes since midnight; the end is exclusive.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct TimeRange {
    start: u16,
    end: u16,
}

impl TimeRange {
    /// Returns whether a minute of the day lies in the range.
    pub const fn contains(self, minute: u16) -> bool {
        self.start <= minute && minute < self.end
    }

    /// Returns the start and the end, in minutes since midnight.
    pub(super) const fn edges(self) -> [u16; 2] {
        [self.start, self.end]
    }

    /// Returns the start as `HH:MM`.
    pub fn start_text(self) -> String {
        clock(self.start)
    }

    /// Returns the end as `HH:MM`; the end of the day is `24:00`.
    pub fn end_text(self) -> String {
        clock(self.end)
    }
}

fn clock(minutes: u16) -> String {
    format!("{:02}:{:02}", minutes / 60, minutes % 60)
}

/// Reads `start_time` and `end_time`, each `HH:MM` up to `24:00`.
///
/// # Errors
/// Either time is missing (empty) or malformed, or the start is not before the end.
pub fn parse_time_range(start: &str, end: &str) -> Result<TimeRange, IntervalError> {
    if start.is_empty() || end.is_empty() {
        return Err(IntervalError("both start and end times must be provided".into()));
    }
    let start = parse_clock(start)?;
    let end = parse_clock(end)?;
    if start >= end {
        return Err(IntervalError("start time cannot be equal or greater than end time".into()));
    }
    Ok(TimeRange { start, end })
}

fn parse_clock(text: &str) -> Result<u16, IntervalError> {
    let minutes = match text.as_bytes() {
        [h1 @ b'0'..=b'2', h0 @ b'0'..=b'9', b':', m1 @ b'0'..=b'5', m0 @ b'0'..=b'9'] => {
            let digit = |byte: &u8| u16::from(byte - b'0');
            Some((digit(h1) * 10 + digit(h0)) * 60 + digit(m1) * 10 + digit(m0))
        }
        _ => None,
    };
    minutes
        .filter(|minutes| *minutes <= 24 * 60)
        .ok_or_else(|| IntervalError(format!("couldn't parse timestamp {text}, invalid format")))
}

/// An inclusive range of weekdays. Sunday is the first day; a range that ends before it begins
/// wraps around the end of the week.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct WeekdayRange {
    begin: u8,
    end: u8,
}

impl WeekdayRange {
    /// Returns whether a day (Sunday is 0) lies in the range.
    pub const fn contains(self, weekday: u8) -> bool {
        if self.begin <= self.end {
            self.begin <= weekday && weekday <= self.end
        } else {
            self.begin <= weekday || weekday <= self.end
        }
    }
}

impl fmt::Display for WeekdayRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = |day: u8| WEEKDAYS[usize::from(day)];
        show(f, name(self.begin), name(self.end))
    }
}

/// Reads `monday` or `friday:monday`: English names in any case.
///
/// # Errors
/// A name is not a valid weekday.
pub fn parse_weekday_range(text: &str) -> Result<WeekdayRange, IntervalError> {
    let (begin, end) = parse_range(text, |name| {
        let day = WEEKDAYS.iter().position(|known| *known == name);
        day.map(|day| day as u8).ok_or_else(|| MemberError::Weekday(name.into()))
    })?;
    Ok(WeekdayRange { begin, end })
}

/// Days of a month, both ends included; negative ones count from the month's end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct DayOfMonthRange {
    begin: i8,
    end: i8,
}

impl DayOfMonthRange {
    /// Returns whether `day` lies in the range in a month of `days` days.
    ///
    /// A range that begins after the end of the month matches nothing; others are clamped to the
    /// month.
    pub const fn contains(self, day: u8, days: u8) -> bool {
        let day = day as i8;
        let days = days as i8;
        let begin = if self.begin < 0 { days + self.begin + 1 } else { self.begin };
        let end = if self.end < 0 { days + self.end + 1 } else { self.end };
        begin <= day && day <= end
    }
}

impl fmt::Display for DayOfMonthRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        show(f, self.begin, self.end)
    }
}

/// Reads `5`, `1:15` or `-3:-1`.
///
/// # Errors
/// A day is not a number in -31..=-1 or 1..=31; the start is negative and the end positive; or the
/// range is empty even in the shortest month.
pub fn parse_day_of_month_range(text: &str) -> Result<DayOfMonthRange, IntervalError> {
    /// Length of the shortest month, which Alertmanager uses to decide whether a range is empty.
    const SHORTEST: i64 = 28;
    let (begin, end) = parse_range(text, parse_number)?;
    let valid = |day: i64| match i8::try_from(day) {
        Ok(day @ (-31..=-1 | 1..=31)) => Ok(day),
        _ => Err(IntervalError(format!("{day} is not a valid day of the month: out of range"))),
    };
    let range = DayOfMonthRange { begin: valid(begin)?, end: valid(end)? };
    if begin < 0 && end > 0 {
        let text = "end day must be negative if start day is negative";
        return Err(IntervalError(text.into()));
    }
    let from_start = |day: i64| if day < 0 { SHORTEST + day } else { day };
    if from_start(begin) > from_start(end) {
        return Err(IntervalError(format!("end day {end} is always before start day {begin}")));
    }
    Ok(range)
}

/// An inclusive range of months, which may wrap around the end of the year. In one that does not,
/// numbers outside 1 to 12 are accepted, as Alertmanager long did, and match no month.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct MonthRange {
    begin: i64,
    end: i64,
}

impl MonthRange {
    /// Returns whether both ends are valid months (1 to 12).
    pub const fn is_real(self) -> bool {
        1 <= self.begin && self.end <= 12
    }

    /// Returns whether the range continues after December.
    pub const fn wraps(self) -> bool {
        self.begin > self.end
    }

    /// Returns whether a month (1 to 12) lies in the range.
    pub const fn contains(self, month: u8) -> bool {
        let (has_begun, is_before_end) = (self.begin <= month as i64, month as i64 <= self.end);
        if self.wraps() { has_begun || is_before_end } else { has_begun && is_before_end }
    }
}

impl fmt::Display for MonthRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        show(f, self.begin, self.end)
    }
}

/// Reads `may`, `5`, `november:february` or `1:3`: English names in any case, or numbers.
///
/// # Errors
/// A month is neither a name nor a number, or a range that wraps has an end outside 1 to 12.
pub fn parse_month_range(text: &str) -> Result<MonthRange, IntervalError> {
    let (begin, end) = parse_range(text, |name| {
        let month = MONTHS.iter().position(|known| *known == name);
        match month {
            Some(month) => Ok(month as i64 + 1),
            None => parse_number(name).map_err(|_| MemberError::Month(name.into())),
        }
    })?;
    let range = MonthRange { begin, end };
    match [begin, end].into_iter().find(|month| range.wraps() && !(1..=12).contains(month)) {
        Some(month) => Err(IntervalError(format!("{month} is not a valid month: out of range"))),
        None => Ok(range),
    }
}

/// Years, both ends included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct YearRange {
    begin: i64,
    end: i64,
}

impl YearRange {
    /// Returns whether a year lies in the range.
    pub const fn contains(self, year: i64) -> bool {
        self.begin <= year && year <= self.end
    }
}

impl fmt::Display for YearRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        show(f, self.begin, self.end)
    }
}

/// Reads `2024` or `2024:2026`.
///
/// # Errors
/// A year is not a number, or the range ends before it begins.
pub fn parse_year_range(text: &str) -> Result<YearRange, IntervalError> {
    let (begin, end) = parse_range(text, parse_number)?;
    if begin > end {
        return Err(IntervalError(format!("end year {end} is before start year {begin}")));
    }
    Ok(YearRange { begin, end })
}

/// Writes `begin:end`, or just `begin` if both are equal.
fn show<T: fmt::Display + PartialEq>(f: &mut fmt::Formatter<'_>, begin: T, end: T) -> fmt::Result {
    if begin == end { write!(f, "{begin}") } else { write!(f, "{begin}:{end}") }
}

/// An invalid end of a range, with Alertmanager's error message.
#[derive(Debug, Error)]
enum MemberError {
    #[error("{0} is not a valid weekday")]
    Weekday(String),
    #[error("{0} is not a valid month")]
    Month(String),
    #[error("strconv.Atoi: parsing {0:?}: value out of range")]
    NumberOutOfRange(String),
    #[error("strconv.Atoi: parsing {0:?}: invalid syntax")]
    NumberSyntax(String),
}

/// Reads `member` or `member:member`, in lower case.
fn parse_range<T: Copy>(
    text: &str,
    member: impl Fn(&str) -> Result<T, MemberError>,
) -> Result<(T, T), IntervalError> {
    let text = text.to_lowercase();
    let member = |text: &str| member(text).map_err(|error| IntervalError(error.to_string()));
    let mut parts = text.split(':');
    match (parts.next(), parts.next(), parts.next()) {
        (Some(one), None, _) => member(one).map(|value| (value, value)),
        (Some(begin), Some(end), None) => Ok((member(begin)?, member(end)?)),
        _ => Err(IntervalError(format!("couldn't parse range {text}, invalid format"))),
    }
}

/// Reads an integer with an optional sign.
fn parse_number(text: &str) -> Result<i64, MemberError> {
    text.parse().map_err(|error: core::num::ParseIntError| match error.kind() {
        IntErrorKind::PosOverflow | IntErrorKind::NegOverflow => {
            MemberError::NumberOutOfRange(text.into())
        }
        _ => MemberError::NumberSyntax(text.into()),
    })
}

/// A zone of the bundled time zone database.
#[derive(Clone, Debug)]
pub struct Location {
    name: Arc<str>,
    zone: TimeZone,
}

impl Location {
    /// Returns the zone's name; the empty name is `UTC`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Resolves `Local` to `local`. Other locations are unchanged.
    pub(super) fn localize(&mut self, local: &LocalZone) {
        if matches!(&*self.name, "Local" | "localtime") {
            self.zone = local.rules().cloned().unwrap_or(TimeZone::UTC);
        }
    }

    /// Returns the zone's UTC offset in seconds at `utc` (seconds since the epoch). The offset is 0
    /// outside the years -9999 to 9999.
    pub fn offset_seconds(&self, utc: i64) -> i64 {
        jiff::Timestamp::from_second(utc)
            .map_or(0, |at| i64::from(self.zone.to_offset(at).seconds()))
    }

    /// Returns the first second after `utc` at which the zone's offset may change.
    pub(crate) fn next_transition(&self, utc: i64) -> Option<i64> {
        let next = self.zone.following(jiff::Timestamp::from_second(utc).ok()?).next()?;
        Some(next.timestamp().as_second())
    }
}

/// Zones are equal when their names are.
impl PartialEq for Location {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Location {}

impl core::hash::Hash for Location {
    fn hash<H: core::hash::Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Finds a zone by its IANA name.
///
/// The empty name is UTC. So is `Local`, until the configuration is given the host's time zone.
///
/// # Errors
/// The name could escape the database directory, or is unknown (names are case-sensitive).
pub fn parse_location(name: &str) -> Result<Location, IntervalError> {
    let zone = match name {
        "" | "UTC" | "Local" | "localtime" => TimeZone::UTC,
        _ if name.split(['/', '\\']).any(|part| part == "..") || name.starts_with(['/', '\\']) => {
            return Err(IntervalError("time: invalid location name".into()));
        }
        _ => {
            zone::bundled(name).ok_or_else(|| IntervalError(format!("unknown time zone {name}")))?
        }
    };
    let name = if name.is_empty() { "UTC" } else { name };
    Ok(Location { name: Arc::from(name), zone })
}

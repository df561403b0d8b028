//! `time_intervals[]` and its deprecated alias `mute_time_intervals[]`.

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::schema::{Context, keys};
use campana_model::interval::{
    IntervalError, Spec, TimeRange, parse_day_of_month_range, parse_location, parse_month_range,
    parse_time_range, parse_weekday_range, parse_year_range,
};
use campana_yaml::{Abort, Cursor, decode::SourceLocation};

/// A named time interval as written.
#[derive(Debug)]
pub struct Interval {
    /// The location in the file.
    pub spot: SourceLocation,
    /// `name`.
    pub name: String,
    /// `time_intervals`: the calendar rules.
    pub specs: Vec<Spec>,
}

keys! {
    /// A named schedule, such as business hours or a maintenance window.
    pub(super) IntervalKey as "time_interval" {
        /// Unique name that routes refer to.
        Name = "name": "string" => required(),
        /// The periods of the schedule. It is active during any of them.
        TimeIntervals = "time_intervals": [PeriodKey],
    }
}

/// Reads a list of named intervals; `what` is the noun for one of them in messages.
///
/// # Errors
/// A value is invalid; parsing stops at the first one.
pub fn read_all(
    at: &Cursor<'_>,
    context: &Context<'_>,
    what: &str,
) -> Result<Vec<Interval>, Abort> {
    let mut intervals = Vec::new();
    at.items(|_, item| {
        let mut interval =
            Interval { spot: item.source_location(), name: String::new(), specs: Vec::new() };
        let before = item.complaints();
        item.section(|key: IntervalKey, at| {
            match key {
                IntervalKey::Name => interval.name = at.text().unwrap_or_default().to_owned(),
                IntervalKey::TimeIntervals => {
                    at.items(|_, item| {
                        interval.specs.push(read_spec(&item, context)?);
                        Ok(())
                    })?;
                }
            }
            Ok(())
        })?;
        // Null gives an interval without a name, which no route can refer to.
        if interval.name.is_empty() && !item.node.is_null() && item.complaints() == before {
            return Err(item.fail(format!("missing name in {what}; add name: NAME")));
        }
        intervals.push(interval);
        Ok(())
    })?;
    Ok(intervals)
}

keys! {
    /// A recurring period. A moment is inside it if it matches every key that is set. Ranges are
    /// written `first:last` and include both ends.
    PeriodKey as "time_period" {
        /// Times of day.
        Times = "times": [TimeRangeKey],
        /// English day names or ranges, such as `monday:friday`.
        Weekdays = "weekdays": ["string"],
        /// Days or ranges, such as `1:5`. Negative days count from the end of the month: `-1` is
        /// the last day.
        DaysOfMonth = "days_of_month": ["string"],
        /// English month names, numbers from 1 to 12, or ranges, such as `january:march` or
        /// `november:february`.
        Months = "months": ["string"],
        /// Years or ranges, such as `2026:2028`.
        Years = "years": ["string"],
        /// Time zone: an IANA name such as `Europe/Berlin`, or `Local` for the zone of the host.
        Location = "location": "string" => or("UTC"),
    }
}

/// Reads one calendar rule.
///
/// # Errors
/// A value is invalid; parsing stops at the first one.
fn read_spec(at: &Cursor<'_>, context: &Context<'_>) -> Result<Spec, Abort> {
    let mut spec = Spec::default();
    at.section(|key: PeriodKey, at| {
        match key {
            PeriodKey::Times => {
                let mut times = Vec::new();
                if at.items(|_, item| {
                    times.extend(read_time(&item)?);
                    Ok(())
                })? {
                    spec.times = Some(times);
                }
            }
            PeriodKey::Weekdays => spec.weekdays = ranges(&at, parse_weekday_range)?,
            PeriodKey::DaysOfMonth => spec.days_of_month = ranges(&at, parse_day_of_month_range)?,
            PeriodKey::Months => {
                spec.months = ranges(&at, parse_month_range)?;
                let items = spec.months.iter().flat_map(|_| at.texts().unwrap_or_default());
                for item in items {
                    let range = parse_month_range(item.text().unwrap_or_default());
                    if range.is_ok_and(|range| !range.is_real()) {
                        let text = "invalid month; use a name, or a number from 1 to 12";
                        context.warn(&item, text);
                    }
                }
            }
            PeriodKey::Years => spec.years = ranges(&at, parse_year_range)?,
            PeriodKey::Location => {
                let Some(name) = at.text() else { return Ok(()) };
                let zone = parse_location(name).map_err(|error| {
                    at.fail(format!("{error}; write an IANA name such as Europe/Berlin"))
                })?;
                spec.location = Some(zone);
            }
        }
        Ok(())
    })?;
    Ok(spec)
}

keys! {
    /// A range of times within one day. A period that crosses midnight needs two ranges.
    TimeRangeKey as "time_range" {
        /// Start as `HH:MM`, inclusive.
        StartTime = "start_time": "string" => required(),
        /// End as `HH:MM`, exclusive, up to `24:00`.
        EndTime = "end_time": "string" => required(),
    }
}

fn read_time(at: &Cursor<'_>) -> Result<Option<TimeRange>, Abort> {
    if at.node.is_unset() {
        return Ok(Some(TimeRange::default()));
    }
    let mut start = "";
    let mut end = "";
    let before = at.complaints();
    at.section(|key: TimeRangeKey, at| {
        let text = at.text().unwrap_or_default();
        match key {
            TimeRangeKey::StartTime => start = text,
            TimeRangeKey::EndTime => end = text,
        }
        Ok(())
    })?;
    if at.complaints() > before {
        return Ok(None);
    }
    let range = parse_time_range(start, end);
    range.map(Some).map_err(|error| at.fail(format!("{error}; {}", time_hint(start, end))))
}

/// Says how to write an invalid range of times. One that crosses midnight is split there.
fn time_hint(start: &str, end: &str) -> String {
    let range =
        |(start, end): (&str, &str)| format!("{{start_time: '{start}', end_time: '{end}'}}");
    let is_reversed = parse_time_range(end, start).is_ok();
    let halves = [(start, "24:00"), ("00:00", end)].into_iter();
    // A range that starts or ends at midnight has an empty half.
    let mut halves = halves.filter(|(start, end)| is_reversed && start != end).map(range);
    match (halves.next(), halves.next()) {
        (Some(evening), Some(morning)) => {
            format!("split the range at midnight: [{evening}, {morning}]")
        }
        (Some(half), None) => format!("a day runs from 00:00 to 24:00, so write {half}"),
        (None, _) => format!("write for example {}", range(("09:00", "17:00"))),
    }
}

/// Reads a list of ranges. An empty list is kept: its spec never matches.
fn ranges<T: Default>(
    at: &Cursor<'_>,
    parse: fn(&str) -> Result<T, IntervalError>,
) -> Result<Option<Vec<T>>, Abort> {
    let Some(items) = at.texts() else { return Ok(None) };
    let mut ranges = Vec::new();
    for item in items {
        if item.node.is_unset() {
            // As in Alertmanager, an unset element is the zero range.
            ranges.push(T::default());
            continue;
        }
        let text = item.text().unwrap_or_default();
        ranges.push(parse(text).map_err(|error| item.fail(error.to_string()))?);
    }
    Ok(Some(ranges))
}

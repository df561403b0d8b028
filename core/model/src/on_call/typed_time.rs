//! The start or the end of a shift, as a person types it.

use alloc::{format, string::String};

use campana_base::time::{
    Stamp, Timestamp,
    rfc3339::{parse_rfc3339, utc_millis},
};

use crate::interval::Location;

/// Parses a time [with an offset](parse_printed_time), or a date with an optional time on the clock
/// of a named zone.
///
/// # Errors
/// The text or the zone is invalid.
pub fn parse_shift_time(text: &str, zone: &str) -> Result<Timestamp, String> {
    let Some(local) = parse_local(text) else {
        return parse_printed_time(text).map(|stamp| stamp.at).ok_or_else(|| {
            format!(
                "{text:?} is not a valid time; write for example 2027-01-04T09:00 or \
                 2027-01-04T09:00:00+01:00"
            )
        });
    };
    let location = crate::interval::parse_location(zone).map_err(|error| format!("{error}"))?;
    Ok(super::rotation::first_instant(&location, local))
}

/// As [`parse_shift_time`], for a form's field that has `shown` a time. A field has no seconds and
/// no offset, so an unchanged one stands for the exact time.
///
/// # Errors
/// The text or the zone is invalid.
pub fn parse_field(text: &str, zone: &str, shown: Option<Timestamp>) -> Result<Timestamp, String> {
    match (shown, crate::interval::parse_location(zone)) {
        (Some(at), Ok(location)) if format_local(at, &location) == text => Ok(at),
        _ => parse_shift_time(text, zone),
    }
}

/// Parses a timestamp with an offset. It may have the form of a schedule's listing,
/// `Mon 2027-01-04 09:00 +01:00`, with the right weekday.
pub fn parse_printed_time(text: &str) -> Option<Stamp> {
    const WEEKDAYS: [&str; 7] = ["Thu ", "Fri ", "Sat ", "Sun ", "Mon ", "Tue ", "Wed "];
    let weekday = WEEKDAYS.iter().position(|name| text.starts_with(name));
    let text = &text[weekday.map_or(0, |index| WEEKDAYS[index].len())..];
    let day = || Some(parse_local(text.get(.."2027-01-04".len())?)? / 86_400 % 7);
    if weekday.is_some_and(|index| day() != Some(index as i64)) {
        return None;
    }
    let (minutes, zone) = text.split_at_checked("2027-01-04 09:00".len())?;
    parse_rfc3339(text).or_else(|_| parse_rfc3339(&format!("{minutes}:00{zone}"))).ok()
}

/// Formats a time to the minute on the clock of a location, as `2027-01-04T09:00`.
pub fn format_local(at: Timestamp, location: &Location) -> String {
    let (utc, _) = at.parts();
    let mut text = utc_millis(Timestamp::from_parts(utc + location.offset_seconds(utc), 0));
    text.truncate("2027-01-04T09:00".len());
    text
}

/// Parses a date with an optional time and without an offset, as seconds since 1970.
pub fn parse_local(text: &str) -> Option<i64> {
    let parse = |rest| parse_rfc3339(&format!("{}{rest}Z", text.replacen(' ', "T", 1))).ok();
    let time = ["", ":00", "T00:00:00"].into_iter().find_map(parse)?.at;
    let (seconds, _) = time.parts();
    (Timestamp::EPOCH..Timestamp::MAX).contains(&time).then_some(seconds)
}

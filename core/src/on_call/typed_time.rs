//! The start or the end of a shift, as a person types it.

use alloc::{format, string::String};

use crate::time::{Timestamp, rfc3339::parse_rfc3339};

/// Parses an RFC 3339 timestamp, or a date with an optional time on the clock of a named zone.
///
/// # Errors
/// The text or the zone is invalid.
#[doc(hidden)]
pub fn parse_shift_time(text: &str, zone: &str) -> Result<Timestamp, String> {
    let Some(local) = parse_local(text) else {
        return parse_rfc3339(text).map(|it| it.at).map_err(|_| {
            format!(
                "{text:?} is not a valid time; write for example 2027-01-04T09:00 or \
                 2027-01-04T09:00:00+01:00"
            )
        });
    };
    let location = crate::interval::parse_location(zone).map_err(|error| format!("{error}"))?;
    Ok(super::rotation::first_instant(&location, local))
}

/// Parses a date with an optional time and without an offset, as seconds since 1970.
pub(crate) fn parse_local(text: &str) -> Option<i64> {
    let parse = |rest| parse_rfc3339(&format!("{}{rest}Z", text.replacen(' ', "T", 1))).ok();
    let time = ["", ":00", "T00:00:00"].into_iter().find_map(parse)?.at;
    (Timestamp::EPOCH..Timestamp::MAX).contains(&time).then(|| time.parts().0)
}

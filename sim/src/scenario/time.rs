//! Converts and formats the times of a scenario's timeline.

use std::time::Duration;

use campana_core::time::{Stamp, Timestamp, duration::format_prometheus, rfc3339::write_nanos};

/// Shifts a time by a number of seconds, which may be negative.
pub fn shifted(at: Timestamp, seconds: f64) -> Timestamp {
    Timestamp::from_nanos(at.as_nanos().saturating_add((seconds * 1e9) as i64))
}

/// Shows seconds as `1h30m`, with milliseconds if there are any.
pub fn duration_text(seconds: f64) -> String {
    let sign = if seconds < 0.0 { "-" } else { "" };
    format!("{sign}{}", format_prometheus(Duration::from_secs_f64(seconds.abs().min(1e12))))
}

/// Formats a time as RFC 3339, for API bodies.
pub fn rfc3339_text(at: Timestamp) -> String {
    let mut text = String::new();
    write_nanos(&mut text, Stamp::utc(at));
    text
}

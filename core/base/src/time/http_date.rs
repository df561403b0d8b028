//! The dates of HTTP headers, such as `Sun, 06 Nov 1994 08:49:37 GMT`.

use jiff::{
    civil::{self, DateTime},
    fmt::strtime,
};

use super::Timestamp;

/// 1970-01-01 in UTC.
const EPOCH: DateTime = civil::datetime(1970, 1, 1, 0, 0, 0, 0);

/// Parses a date in the format that RFC 9110 requires of senders. The weekday may be wrong.
pub fn parse(text: &str) -> Option<Timestamp> {
    // jiff's RFC 2822 parser takes unknown zones for UTC, and rejects the last day of 9999.
    let mut fields = strtime::parse("%a, %d %b %Y %H:%M:%S GMT", text).ok()?;
    fields.set_weekday(None);
    Some(Timestamp::from_parts(fields.to_datetime().ok()?.duration_since(EPOCH).as_secs(), 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_read() {
        let expected = Some(Timestamp::from_parts(784_111_777, 0));
        assert_eq!(parse("Sun, 06 Nov 1994 08:49:37 GMT"), expected);
        assert_eq!(parse("Mon, 06 Nov 1994 08:49:37 GMT"), expected);
        assert_eq!(parse("Fri, 31 Dec 9999 23:59:60 GMT"), Some(Timestamp::MAX));
        assert_eq!(parse("Sunday"), None);
        assert_eq!(parse("Sun, 06 Foo 1994 08:49:37 GMT"), None);
    }
}

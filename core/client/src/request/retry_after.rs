//! `Retry-After`: seconds or an HTTP date.

use core::time::Duration;

use campana_base::time::{Timestamp, http_date};

/// Parses the header's value. A date is relative to `now`; one in the past means no wait.
///
/// Returns `None` if the value is invalid.
pub(super) fn parse(value: &str, now: Timestamp) -> Option<Duration> {
    let value = value.trim();
    if !value.is_empty() && value.bytes().all(|b| b.is_ascii_digit()) {
        // Only a number too large for the type fails here: it means "very long".
        return Some(Duration::from_secs(value.parse().unwrap_or(u64::MAX)));
    }
    http_date::parse(value).map(|at| at.since(now))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NOW: Timestamp = Timestamp::from_parts(784_111_777, 0);

    #[test]
    fn seconds_and_dates_are_read() {
        for (value, secs) in [
            ("0", 0),
            (" 120 ", 120),
            ("99999999999999999999999", u64::MAX),
            ("Sun, 06 Nov 1994 08:49:37 GMT", 0),
            ("Sun, 06 Nov 1994 08:50:07 GMT", 30),
            ("Sun, 06 Nov 1994 08:49:36 GMT", 0),
            ("Sun, 06 Nov 1994 08:49:60 GMT", 22),
            ("Sun, 06 Nov 994 08:49:37 GMT", 0),
            ("Sat, 01 Jan 0000 00:00:00 GMT", 0),
        ] {
            assert_eq!(parse(value, NOW), Some(Duration::from_secs(secs)), "{value}");
        }
        for value in [
            "",
            "-1",
            "1.5",
            "soon",
            "Sun, 06 Nov 1994 08:49:37",
            "Sun, 06 Nov 1994 08:49:37 CET",
            "Sun, 31 Nov 1994 08:49:37 GMT",
            "Sun, 00 Nov 1994 08:49:37 GMT",
            "Sun, 06 Nov 1994 24:49:37 GMT",
            "Sun, 06 Nov 1994 08:49:37 GMT x",
            "Sun, 06 Foo 1994 08:49:37 GMT",
        ] {
            assert_eq!(parse(value, NOW), None, "{value}");
        }
    }

    proptest! {
        #[test]
        fn nothing_panics(
            text in "\\PC{0,30}",
            like in "Sun,? ?[0-9]{0,3}[- ](Nov|Feb)[- ][0-9]{1,5} [0-9]{2}:[0-9]{2}:[0-9]{2} ?(GMT)?",
        ) {
            let _ = (parse(&text, NOW), parse(&like, NOW), parse(&like, Timestamp::ZERO));
        }
    }
}

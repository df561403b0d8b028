//! The time zone of a report or a page.

use core::time::Duration;

use campana_base::time::{Timestamp, civil::Civil, zone::LocalZone};

/// The hours at which the night begins and ends.
pub const NIGHT: (u8, u8) = (22, 7);

/// The time zone of a report or a page, which defines their days and nights.
#[derive(Clone, Debug)]
pub enum Clock {
    /// A named time zone.
    Zone(LocalZone),
    /// A fixed UTC offset in minutes.
    Offset(i16),
}

impl Default for Clock {
    /// Returns UTC.
    fn default() -> Self {
        Self::Offset(0)
    }
}

impl Clock {
    /// Returns how many minutes the zone is ahead of UTC at a time.
    pub fn offset_at(&self, at: Timestamp) -> i16 {
        match self {
            Self::Zone(zone) => zone.offset_minutes(at),
            Self::Offset(minutes) => *minutes,
        }
    }

    /// Returns the local date and time of day.
    pub fn civil(&self, at: Timestamp) -> Civil {
        Civil::at(at, self.offset_at(at))
    }

    /// Returns the local time as seconds since the local start of 1970.
    pub fn local_seconds(&self, at: Timestamp) -> i64 {
        at.parts().0 + i64::from(self.offset_at(at)) * 60
    }

    /// Returns the first and the last time that have these [local seconds](Self::local_seconds).
    /// They differ in the hour that daylight saving time repeats. A time in the hour that it skips
    /// is an hour later.
    pub fn times_of(&self, local_seconds: i64) -> (Timestamp, Timestamp) {
        const DAY: Duration = Duration::from_secs(86_400);
        let near = Timestamp::from_parts(local_seconds, 0);
        let [by_earlier, by_later] = [near - DAY, near + DAY].map(|other| {
            Timestamp::from_parts(local_seconds - i64::from(self.offset_at(other)) * 60, 0)
        });
        match [by_earlier, by_later].map(|at| self.local_seconds(at) == local_seconds) {
            [true, true] => (by_earlier, by_later),
            [false, true] => (by_later, by_later),
            [_, false] => (by_earlier, by_earlier),
        }
    }

    /// Returns the time of an hour on a local day, given by its day number.
    pub fn hour_on(&self, day: i64, hour: u8) -> Timestamp {
        let (first, _) = self.times_of(day * 86_400 + i64::from(hour) * 3600);
        first
    }

    /// Returns the local day number of a time.
    pub fn day(&self, at: Timestamp) -> i64 {
        self.local_seconds(at).div_euclid(86_400)
    }

    /// Returns whether a time is at night.
    pub fn is_night(&self, at: Timestamp) -> bool {
        let (begins, ends) = NIGHT;
        !(ends..begins).contains(&self.civil(at).hour)
    }
}

#[cfg(test)]
mod tests {
    use campana_base::time::rfc3339::{parse_api, utc_millis};

    use super::*;

    #[test]
    fn local_times_are_found_on_both_sides_of_a_change() {
        let berlin = Clock::Zone(LocalZone::parse("Europe/Berlin").expect("bundled"));
        for (local, expected) in [
            ("2026-03-29T01:30", ["00:30", "00:30"]),
            ("2026-03-29T02:30", ["01:30", "01:30"]),
            ("2026-03-29T03:30", ["01:30", "01:30"]),
            ("2026-10-25T01:30", ["23:30", "23:30"]),
            ("2026-10-25T02:30", ["00:30", "01:30"]),
            ("2026-10-25T03:30", ["02:30", "02:30"]),
        ] {
            let (seconds, _) = parse_api(&alloc::format!("{local}:00Z")).expect("valid").at.parts();
            let found = <[Timestamp; 2]>::from(berlin.times_of(seconds)).map(utc_millis);
            assert_eq!(found.each_ref().map(|text| &text[11..16]), expected, "{local}");
        }
    }
}

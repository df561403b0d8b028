//! The times at which a time interval may start or end.

use campana_base::time::Timestamp;

use super::{Intervals, Spec};

const DAY: i64 = 86_400;

impl Intervals {
    /// Returns the first time after `at` at which an interval may start or end; `None` if it has no
    /// rules. Until then it is as active as it is at `at`.
    pub fn next_boundary(&self, name: &str, at: Timestamp) -> Option<Timestamp> {
        let seconds = self.get(name)?.specs.iter().map(|it| next_boundary(it, at.parts().0)).min();
        Some(Timestamp::from_parts(seconds?, 0))
    }
}

/// Returns the next local midnight, edge of a time range or change of the zone's offset.
fn next_boundary(spec: &Spec, after: i64) -> i64 {
    let offset_at = |at| spec.location.as_ref().map_or(0, |it| it.offset_seconds(at));
    let offset = offset_at(after);
    let second = (after + offset).rem_euclid(DAY);
    let edges = spec.times.iter().flatten().flat_map(|it| it.edges()).map(|it| i64::from(it) * 60);
    let edge = edges.filter(|it| *it > second).min().unwrap_or(DAY);
    let (mut low, mut high) = (after, after + edge - second);
    if offset_at(high) != offset {
        // The local time jumps first. No zone changes its offset twice in a day.
        while high - low > 1 {
            let middle = low.midpoint(high);
            *(if offset_at(middle) == offset { &mut low } else { &mut high }) = middle;
        }
    }
    high
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use proptest::prelude::*;

    use super::*;
    use crate::interval::{parse_location, parse_time_range, parse_weekday_range};

    /// Changes of the offset: by an hour both ways, by half an hour, at midnight, and by a day.
    const CHANGES: [(&str, i64); 5] = [
        ("Europe/Berlin", 1_806_195_600),
        ("Europe/Berlin", 1_824_944_400),
        ("Australia/Lord_Howe", 1_806_764_400),
        ("America/Havana", 1_825_563_600),
        ("Pacific/Apia", 1_325_239_200),
    ];

    proptest! {
        #[test]
        fn nothing_changes_before_the_next_boundary(
            (zone, change) in prop::sample::select(&CHANGES[..]),
            before in 0..4 * 3600_i64,
            (start, length) in (0..16_u16, 1..81_u16),
            days in prop::sample::select(&["sunday", "monday:saturday", "sunday:saturday"][..]),
        ) {
            let clock = |quarter: u16| alloc::format!("{:02}:{:02}", quarter / 4, quarter % 4 * 15);
            let spec = Spec {
                times: Some(vec![parse_time_range(&clock(start), &clock(start + length)).unwrap()]),
                weekdays: Some(vec![parse_weekday_range(days).unwrap()]),
                location: Some(parse_location(zone).unwrap()),
                ..Spec::default()
            };
            let offset = |at| spec.location.as_ref().unwrap().offset_seconds(at);
            prop_assert_ne!(offset(change - 1), offset(change));
            let from = change - before;
            let next = next_boundary(&spec, from);
            prop_assert!(next > from);
            let holds = |at| spec.contains(Timestamp::from_parts(at, 0));
            let mut times = (from..next).step_by(600).chain([next - 1]);
            prop_assert!(times.all(|at| holds(at) == holds(from)));
        }
    }
}

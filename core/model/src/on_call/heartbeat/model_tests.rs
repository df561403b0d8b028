//! Compares the due times with a model of cron that steps through a year minute by minute.

use alloc::{format, string::String, vec, vec::Vec};
use core::iter::successors;

use campana_base::time::civil::{date_of, weekday};
use campana_labels::{Matcher, Op};
use proptest::prelude::*;

use super::*;
use crate::{
    interval::{
        Intervals, Location, Spec, TimeInterval, parse_location, parse_month_range,
        parse_time_range, parse_weekday_range,
    },
    on_call::{MaintenanceWindow, MaintenanceWindows},
};

/// 2027-01-01T00:00:00Z, in minutes.
const START: i64 = 1_798_761_600 / 60;
const DAY: i64 = 24 * 60;
const END: i64 = START + 365 * DAY;

/// Without daylight saving time; then with changes at 02:00, at midnight, by half an hour and by
/// two hours.
const ZONES: [&str; 7] = [
    "UTC",
    "Asia/Kathmandu",
    "Europe/Berlin",
    "America/New_York",
    "America/Havana",
    "Australia/Lord_Howe",
    "Antarctica/Troll",
];

/// A field as it is written, and its values.
#[derive(Clone, Debug)]
struct Field(String, Vec<i64>);

impl Field {
    fn has(&self, value: impl Into<i64>) -> bool {
        let Self(_, values) = self;
        values.contains(&value.into())
    }

    fn text(&self) -> &str {
        let Self(text, _) = self;
        text
    }

    fn is_star(&self) -> bool {
        self.text().starts_with('*')
    }
}

/// Returns fields of `first..=last`, whose numbers are at most `usual`. `stars` weighs a plain `*`.
fn field(first: i64, usual: i64, last: i64, stars: u32) -> impl Strategy<Value = Field> {
    let steps = move |from: i64, step: usize| Vec::from_iter((from..=last).step_by(step));
    let (value, step) = (first..=usual, 2..=(last as usize / 2));
    prop_oneof![
        stars => Just(Field("*".into(), steps(first, 1))),
        1 => step.clone().prop_map(move |step| Field(format!("*/{step}"), steps(first, step))),
        1 => (value.clone(), step)
            .prop_map(move |(from, step)| Field(format!("{from}/{step}"), steps(from, step))),
        2 => (value.clone(), value.clone())
            .prop_map(|(a, b)| Field(format!("{a},{b}"), vec![a, b])),
        1 => (value.clone(), value).prop_map(|(a, b)| {
            let (from, to) = (a.min(b), a.max(b));
            Field(format!("{from}-{to}"), (from..=to).collect())
        }),
    ]
}

/// The hours are mostly those in which clocks change.
fn fields() -> impl Strategy<Value = [Field; 5]> {
    let all = (
        field(0, 59, 59, 1),
        field(0, 3, 23, 1),
        field(1, 28, 31, 20),
        field(1, 12, 12, 20),
        field(0, 6, 6, 12),
    );
    all.prop_map(<[Field; 5]>::from)
}

fn local_minute(location: &Location, utc: i64) -> i64 {
    utc + location.offset_seconds(utc * 60) / 60
}

/// Returns the minutes of the year in which cron starts the job, without those that it makes up
/// for.
fn runs_of_cron(fields: &[Field; 5], location: &Location) -> Vec<i64> {
    let [minute, hour, day, month, day_of_week] = fields;
    let matches = |local: i64| {
        minute.has(local % 60) && hour.has(local % DAY / 60) && {
            let (_, month_now, day_now) = date_of(local / DAY);
            let days = [day.has(day_now), day_of_week.has(weekday(local / DAY))];
            let needs_both = day.is_star() || day_of_week.is_star();
            month.has(month_now) && if needs_both { days == [true; 2] } else { days != [false; 2] }
        }
    };
    // A job with fixed times runs in the minutes that the clock shows for the first time.
    let mut reached = local_minute(location, START);
    let runs = (START + 1..END).filter(|utc| {
        let local = local_minute(location, *utc);
        let is_new = local > reached;
        reached = reached.max(local);
        matches(local) && (is_new || minute.is_star() || hour.is_star())
    });
    runs.collect()
}

/// Returns for each minute from [`START`] whether it is in an occurrence that covers 24 hours, or
/// every minute of a date.
fn paused_minutes(interval: &TimeInterval, location: &Location) -> Vec<bool> {
    let minutes = Vec::from_iter(
        (START - 7 * DAY..END + 7 * DAY).map(|utc| (utc, interval.contains(at(utc)))),
    );
    let date = |utc| local_minute(location, utc) / DAY;
    let paused = minutes.chunk_by(|(_, a), (_, b)| a == b).flat_map(|period| {
        let ((first, is_active), length) = (period[0], period.len() as i64);
        let has_whole_date = date(first + length) - date(first - 1) >= 2;
        vec![is_active && (length >= DAY || has_whole_date); period.len()]
    });
    paused.skip(7 * DAY as usize).collect()
}

fn at(minute: i64) -> Timestamp {
    Timestamp::from_parts(minute * 60, 0)
}

/// Returns the due minutes of the year. A window that names the job is active in the `interval`.
fn due_runs(fields: &[Field; 5], location: &Location, interval: TimeInterval) -> Vec<i64> {
    let expression = fields.each_ref().map(Field::text).join(" ");
    let schedule = JobSchedule::new(&expression, location.clone(), Duration::ZERO).expect("valid");
    let heartbeat = Heartbeat {
        alert_labels: Labels::from_pairs([(NAME_LABEL, "job")]),
        ..tests::heartbeat(Labels::empty())
    };
    let windows = MaintenanceWindows::new(vec![MaintenanceWindow {
        name: "pause".into(),
        matchers: Matchers::new(Matcher::new(NAME_LABEL, Op::Equal, "job").into_iter().collect()),
        during: vec!["pause".into()],
        until: None,
        comment: "".into(),
        grace: Duration::ZERO,
    }]);
    let mut intervals = Intervals::new();
    intervals.insert("pause".into(), interval);
    let rules = RunRules { heartbeat: &heartbeat, windows: &windows, intervals: &intervals };
    let runs = successors(Some(at(START)), |run| Some(rules.next_due(&schedule, *run))).skip(1);
    let seconds = runs.take_while(|run| *run < at(END)).map(|run| run.as_nanos() / 1_000_000_000);
    seconds.inspect(|second| assert_eq!(second % 60, 0)).map(|second| second / 60).collect()
}

/// Returns the first minute that only one of two lists has.
fn first_difference(found: &[i64], expected: &[i64]) -> Option<Timestamp> {
    let index = found.iter().zip(expected).take_while(|(a, b)| a == b).count();
    found.get(index).into_iter().chain(expected.get(index)).min().copied().map(at)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(8))]

    #[test]
    fn the_due_times_of_a_year_are_those_of_cron(fields in fields()) {
        for zone in ZONES {
            let location = parse_location(zone).unwrap();
            let found = due_runs(&fields, &location, TimeInterval::default());
            let expected = runs_of_cron(&fields, &location);
            prop_assert_eq!(first_difference(&found, &expected), None, "{}", zone);
        }
    }

    /// The window begins on Saturday, and ends on Sunday, when clocks change.
    #[test]
    fn the_runs_in_a_pause_are_not_due(
        minute in field(0, 59, 59, 0),
        zone in prop::sample::select(&ZONES[2..]),
        (start, end) in prop::sample::select(vec![
            (None, "24:00"), (None, "23:30"), (Some("12:00"), "12:00"), (Some("12:00"), "11:30"),
        ]),
    ) {
        let location = parse_location(zone).unwrap();
        let spec = |day, from, to| Spec {
            times: Some(vec![parse_time_range(from, to).unwrap()]),
            weekdays: Some(vec![parse_weekday_range(day).unwrap()]),
            months: Some(vec![parse_month_range("1:12").unwrap()]),
            location: Some(location.clone()),
            ..Spec::default()
        };
        let saturday = start.map(|start| spec("saturday", start, "24:00"));
        let specs = saturday.into_iter().chain([spec("sunday", "00:00", end)]).collect();
        let interval = TimeInterval { specs };
        let any = || Field("*".into(), (0..32).collect());
        let fields = [minute, any(), any(), any(), any()];
        let paused = paused_minutes(&interval, &location);
        let mut expected = runs_of_cron(&fields, &location);
        expected.retain(|run| !paused[(run - START) as usize]);
        let found = due_runs(&fields, &location, interval);
        prop_assert_eq!(first_difference(&found, &expected), None);
    }
}

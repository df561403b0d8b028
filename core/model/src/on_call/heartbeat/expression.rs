//! Reads a cron expression as crontabs, Kubernetes and Healthchecks write it.

use alloc::{format, string::String, vec::Vec};
use core::num::NonZeroUsize;

use croner::{
    Cron,
    parser::{CronParser, Seconds},
};

const SHORTHANDS: [(&str, &str); 7] = [
    ("@hourly", "0 * * * *"),
    ("@daily", "0 0 * * *"),
    ("@midnight", "0 0 * * *"),
    ("@weekly", "0 0 * * 0"),
    ("@monthly", "0 0 1 * *"),
    ("@yearly", "0 0 1 1 *"),
    ("@annually", "0 0 1 1 *"),
];

const FIELDS: [Field; 5] = [
    Field { name: "minute", first: 0, last: 59, names: "" },
    Field { name: "hour", first: 0, last: 23, names: "" },
    Field { name: "day", first: 1, last: 31, names: "" },
    Field {
        name: "month",
        first: 1,
        last: 12,
        names: "january february march april may june july august september october november \
                december",
    },
    Field {
        name: "weekday",
        first: 0,
        last: 6,
        names: "sunday monday tuesday wednesday thursday friday saturday",
    },
];

/// The times of a cron expression, on a clock that is never changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Expression {
    pub(super) cron: Cron,
    /// Whether neither the minute nor the hour begins with a star. Cron runs such a job once a day
    /// at each of its times, whatever daylight saving time does to them.
    pub(super) has_fixed_times: bool,
}

struct Field {
    name: &'static str,
    first: u8,
    last: u8,
    /// The full names of its values, which the parser knows by their first three letters.
    names: &'static str,
}

impl Expression {
    /// Parses five fields or a shorthand. The error says what is wrong, and what would be right.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let written = split(text)?;
        let fields = Vec::from_iter(FIELDS.iter().zip(written).map(|(of, text)| of.shorten(text)));
        for (index, field) in FIELDS.iter().enumerate() {
            field.check(index, written[index], &fields[index])?;
        }
        let [minute, hour, day, _, weekday] = written.map(|field| field.starts_with('*'));
        // In cron, either field selects a day, unless one of them begins with a star, as `*/2`.
        let cron = parser(day || weekday).parse(&fields.join(" "));
        Ok(Self {
            cron: cron.map_err(|error| format!("{error}"))?,
            has_fixed_times: !(minute || hour),
        })
    }
}

impl Field {
    fn shorten(&self, text: &str) -> String {
        let names = self.names.split_whitespace();
        names.fold(text.to_lowercase(), |text, name| text.replace(name, &name[..3]))
    }

    /// Checks the `text` of the field with this `index` alone, so that an error can name it.
    fn check(&self, index: usize, written: &str, text: &str) -> Result<(), String> {
        let is_valid = |text: &str| {
            let mut fields = ["*"; 5];
            fields[index] = text;
            parser(true).parse(&fields.join(" ")).is_ok()
        };
        if is_valid(text) {
            return Ok(());
        }
        let Self { name, first, last, names } = self;
        let mut items = text.split(',').filter(|item| !is_valid(item));
        let fix = match items.find_map(|item| Some((item, self.unwrapped(item, is_valid)?))) {
            Some((item, list)) => {
                format!("a range cannot wrap around, so write {list} instead of {item}")
            }
            None => {
                let example = names.split_whitespace().nth(1);
                let or_names = example.map_or_default(|name| format!(" or names such as {name}"));
                format!(
                    "write *, or numbers from {first} to {last}{or_names}, with , for a list, - \
                     for a range and / for a step"
                )
            }
        };
        Err(format!("the {name} {written:?} is not valid; {fix}"))
    }

    /// Returns a list with the values of a range that wraps around, and may have a step.
    fn unwrapped(&self, item: &str, is_valid: impl Fn(&str) -> bool) -> Option<String> {
        let Self { first, last, names, .. } = *self;
        let number = |value: &str| {
            let mut named = (first..).zip(names.split_whitespace());
            let named = named.find(|(_, name)| name[..3] == *value).map(|(number, _)| number);
            named.or_else(|| value.parse().ok()).filter(|_| is_valid(value))
        };
        let (range, step) = item.split_once('/').unwrap_or((item, "1"));
        let ((from, to), step) = (range.split_once('-')?, step.parse::<NonZeroUsize>().ok()?.get());
        let (from, to) = number(from).zip(number(to)).filter(|(from, to)| from > to)?;
        if step == 1 && from < last {
            return Some(format!("{from}-{last},{first}-{to}"));
        }
        let values = (from..=last).chain(first..=to).step_by(step);
        Some(Vec::from_iter(values.map(|value| format!("{value}"))).join(","))
    }
}

fn parser(needs_day_and_weekday: bool) -> CronParser {
    // Sloppy ranges are those such as `0/15`.
    let builder = CronParser::builder().seconds(Seconds::Disallowed).sloppy_ranges(true);
    builder.dom_and_dow(needs_day_and_weekday).build()
}

/// Returns the five fields of an expression or a shorthand.
fn split(text: &str) -> Result<[&str; 5], String> {
    let text = text.trim();
    let shorthand = SHORTHANDS.iter().find(|(name, _)| name.eq_ignore_ascii_case(text));
    let words = Vec::from_iter(shorthand.map_or(text, |(_, fields)| fields).split_whitespace());
    let example = "write minute, hour, day, month and weekday, for example '30 2 * * 1-5'";
    match words.first().copied().unwrap_or_default() {
        "@reboot" => Err("@reboot has no time at which a run is due; remove schedule, so that \
                          only a reported failure raises the alert"
            .into()),
        "@every" => Err("@every has no fixed times; replace schedule with timeout".into()),
        word if word.starts_with('@') => {
            let names = SHORTHANDS.map(|(name, _)| name).join(", ");
            Err(format!("it is not a known shorthand; write only one of {names}, or five fields"))
        }
        word if word.starts_with("TZ=") || word.starts_with("CRON_TZ=") => {
            Err("it begins with a time zone; move that to the key location".into())
        }
        _ => words.try_into().map_err(|words: Vec<_>| {
            let surplus = if words.len() > 5 { ", without seconds, year or command" } else { "" };
            format!("it needs 5 fields, not {}; {example}{surplus}", words.len())
        }),
    }
}

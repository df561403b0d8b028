//! Formatting of times, durations, counts, labels and text with links.

use alloc::{
    borrow::ToOwned as _,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::{
    Timestamp,
    civil::{Civil, weekday},
    rfc3339::utc_millis,
};
use campana_labels::{Labels, Matcher, Op};
use maud::{Html, html};

use super::context::Context;

/// Maximum characters of a label name or value in lists.
pub(crate) const CHIP_TEXT_MAX: usize = 120;

/// Maximum bytes of the matcher that a label in a list links to; a longer one makes an unusable
/// URL.
pub(crate) const CHIP_LINK_MAX: usize = 600;

/// Maximum characters of an annotation in lists.
pub(crate) const ANNOTATION_TEXT_MAX: usize = 600;

/// Within this many days, a compact date needs no year, even across New Year.
const NEAR_DAYS: i64 = 180;

const DAYS: [&str; 7] = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

impl Context<'_> {
    /// Formats a time: the time of day for today, with the weekday within six days, and with the
    /// date otherwise.
    pub(super) fn clock(self, at: Timestamp) -> String {
        let local = self.zone.civil(at);
        let clock = format!("{:02}:{:02}", local.hour, local.minute);
        match self.days_from_today(at) {
            0 => clock,
            1..7 => format!("{} {clock}", self.day(at)),
            _ => format!("{}, {clock}", self.day(at)),
        }
    }

    /// Formats the day of a time: as the weekday within six days, and as the date otherwise.
    pub(super) fn day(self, at: Timestamp) -> String {
        if self.days_from_today(at) < 7 {
            return DAYS[usize::from(weekday(self.zone.day(at)))].to_owned();
        }
        let Civil { year, month, day, .. } = self.zone.civil(at);
        let date = format!("{day} {}", MONTHS[usize::from(month) - 1]);
        if year == self.zone.civil(self.now).year { date } else { format!("{date} {year}") }
    }

    fn days_from_today(self, at: Timestamp) -> i64 {
        (self.zone.day(self.now) - self.zone.day(at)).abs()
    }

    /// Renders a time with the exact UTC time as its tooltip. The script converts it to the user's
    /// chosen time zone.
    pub(super) fn time(self, at: Timestamp) -> Html {
        html! { time datetime=(utc_millis(at)) title=(exact(at)) { (self.clock(at)) } }
    }

    /// Renders a period, with both days if they differ.
    pub(super) fn period(self, from: Timestamp, until: Timestamp) -> Html {
        html! {
            (self.today_beside(from, until)) (self.time(from)) " to "
            (self.today_beside(until, from)) (self.time(until))
        }
    }

    /// As [`period`](Self::period), as plain text.
    pub(super) fn period_text(self, from: Timestamp, until: Timestamp) -> String {
        let end = |at, other| self.today_beside(at, other) + &self.clock(at);
        format!("{} to {}", end(from, until), end(until, from))
    }

    /// Returns the day to put before a time of today, which has none of its own, if the `other` end
    /// of its period is on another day.
    pub(super) fn today_beside(self, at: Timestamp, other: Timestamp) -> String {
        let needs_day = self.days_from_today(at) == 0 && self.days_from_today(other) > 0;
        if needs_day { format!("{} ", self.day(at)) } else { String::new() }
    }

    /// A compact form of [`time`](Self::time) that shows only the date beyond six days.
    pub(super) fn brief_time(self, at: Timestamp) -> Html {
        html! {
            time datetime=(utc_millis(at)) title=(exact(at)) data-brief { (self.brief_clock(at)) }
        }
    }

    fn brief_clock(self, at: Timestamp) -> String {
        let [then, now] = [at, self.now].map(|time| self.zone.civil(time));
        let days = self.days_from_today(at);
        if days < 7 {
            return self.clock(at);
        }
        let month = MONTHS[usize::from(then.month) - 1].get(..3).unwrap_or_default();
        if then.year == now.year || days < NEAR_DAYS {
            format!("{} {month}", then.day)
        } else {
            format!("{month} {}", then.year)
        }
    }

    /// Formats the time elapsed since `at`.
    pub(super) fn age(self, at: Timestamp) -> String {
        brief(self.now.since(at))
    }

    /// Formats the time remaining until `at`.
    pub(super) fn wait(self, at: Timestamp) -> String {
        if at <= self.now { "now".to_owned() } else { format!("in {}", brief(at.since(self.now))) }
    }
}

/// Returns a time in UTC, to the second.
pub(super) fn exact(at: Timestamp) -> String {
    let text = utc_millis(at);
    let day = text.get(..10).unwrap_or_default();
    format!("{day} {} UTC", text.get(11..19).unwrap_or_default())
}

/// Formats a duration compactly: `10s`, `12m`, `1h 17m`, `1d 2h`.
pub(super) fn brief(span: Duration) -> String {
    let secs = span.as_secs();
    let two = |large: u64, one: &str, small: u64, other: &str| match small {
        0 => format!("{large}{one}"),
        _ => format!("{large}{one} {small}{other}"),
    };
    match secs {
        0..60 => format!("{secs}s"),
        60..3600 => format!("{}m", secs / 60),
        3600..86_400 => two(secs / 3600, "h", secs / 60 % 60, "m"),
        _ => two(secs / 86_400, "d", secs / 3600 % 24, "h"),
    }
}

/// Formats a duration in words: `12 minutes`, `3 hours`.
pub(super) fn long(span: Duration) -> String {
    let secs = span.as_secs();
    let count = |count: u64, what: &str| plural(usize::try_from(count).unwrap_or(usize::MAX), what);
    match secs {
        0..90 => count(secs, "second"),
        90..7200 => count((secs + 30) / 60, "minute"),
        7200..172_800 => count((secs + 1800) / 3600, "hour"),
        _ => count((secs + 43_200) / 86_400, "day"),
    }
}

/// Renders text in which `http` and `https` URLs become links.
pub(super) fn linked(text: &str) -> Html {
    html! {
        @for (i, line) in text.split('\n').enumerate() {
            @if i > 0 { br; }
            @for (j, word) in line.split(' ').enumerate() {
                @if j > 0 { " " }
                @if is_link(word) { (external_link(word, &html! { (word) }, "")) } @else { (word) }
            }
        }
    }
}

/// Renders a link to an external site.
pub(super) fn external_link(to: &str, text: &Html, class: &str) -> Html {
    let class = (!class.is_empty()).then_some(class);
    html! {
        a class=[class] href=(to) rel="noopener noreferrer nofollow" target="_blank" { (text) }
    }
}

/// Returns whether `text` is an `http` or `https` URL. Other schemes are not safe to link to.
pub(super) fn is_link(text: &str) -> bool {
    let lower = text.get(..8).unwrap_or(text).to_ascii_lowercase();
    (lower.starts_with("http://") || lower.starts_with("https://"))
        && text.len() > 8
        && !text.chars().any(|c| c.is_control() || c.is_whitespace())
}

/// Formats an equality matcher for use in a link.
pub(super) fn equals(name: &str, value: &str) -> String {
    match Matcher::new(name, Op::Equal, value) {
        Ok(matcher) => matcher.to_string(),
        Err(_) => format!("{name}={value:?}"),
    }
}

/// Formats labels as one filter of equality matchers, for use in a link.
pub(super) fn all_equal(labels: &Labels) -> String {
    let matchers: Vec<String> = labels.iter().map(|(name, value)| equals(name, value)).collect();
    format!("{{{}}}", matchers.join(", "))
}

/// Maps the many severity names in common use to a severity class.
pub(super) fn severity(value: &str) -> &'static str {
    let is = |words: &[&str]| words.iter().any(|word| word.eq_ignore_ascii_case(value));
    if is(&["critical", "page", "error", "emergency", "alert", "disaster", "fatal", "p1", "high"]) {
        "critical"
    } else if is(&["warning", "warn", "medium", "average", "minor", "major", "p2", "p3", "ticket"])
    {
        "warning"
    } else if is(&["info", "information", "notice", "low", "p4", "p5", "debug"]) {
        "info"
    } else {
        "other"
    }
}

/// Returns the severity class of an alert from its `severity` or `priority` label.
pub(super) fn severity_of(labels: &Labels) -> &'static str {
    let value = labels.get("severity").or_else(|| labels.get("priority"));
    value.map_or("other", severity)
}

/// Truncates `text` to `max` characters and an ellipsis.
pub(super) fn short(text: &str, max: usize) -> String {
    match text.char_indices().nth(max) {
        Some((at, _)) => format!("{}…", &text[..at]),
        None => text.to_owned(),
    }
}

/// As [`short`], but finishes a URL, which would be useless without its end.
pub(super) fn excerpt(text: &str, max: usize) -> String {
    /// A longer URL is truncated after all. Common servers accept no more.
    const URL_CHARS_MAX: usize = 8192;
    let Some((at, _)) = text.char_indices().nth(max) else { return text.to_owned() };
    let is_in_url =
        text[..at].rsplit(char::is_whitespace).next().is_some_and(|it| it.contains("://"));
    let rest = text[at..].chars().take_while(|it| !it.is_whitespace()).take(URL_CHARS_MAX);
    // The space after the URL separates it from the ellipsis.
    short(text, if is_in_url { max + rest.count() + 1 } else { max })
}

/// Returns a count with its noun.
pub(super) fn plural(count: usize, what: &str) -> String {
    if count == 1 { format!("1 {what}") } else { format!("{} {what}s", grouped(count)) }
}

/// Formats a number with thousands separators.
pub(super) fn grouped(number: usize) -> String {
    let digits = number.to_string();
    let mut out = String::new();
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// Returns `2 of 5`, unless the count is the total.
pub(super) fn of_total(count: usize, total: usize) -> Option<String> {
    (count < total).then(|| format!("{} of {}", grouped(count), grouped(total)))
}

/// As [`of_total`], to stand before a word: with a trailing space, or empty.
pub(super) fn part_prefix(count: usize, total: usize) -> String {
    of_total(count, total).map(|it| it + " ").unwrap_or_default()
}

/// Says how time intervals mute a route. An active interval that does not apply has the prefix
/// `not`.
pub(super) fn muting_intervals(names: &[String]) -> String {
    let outside =
        Vec::from_iter(names.iter().filter_map(|it| Some(it.strip_prefix("not ")?.into())));
    let inside = Vec::from_iter(names.iter().filter(|it| !it.starts_with("not ")).cloned());
    let parts = [("outside", outside), ("by", inside)].into_iter().filter(|it| !it.1.is_empty());
    and(&Vec::from_iter(parts.map(|(word, names)| format!("{word} {}", and(&names)))))
}

/// Joins names: `a`, `a and b`, `a, b and c`.
pub(super) fn and(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [rest @ .., last] => format!("{} and {last}", rest.join(", ")),
    }
}

/// Returns a time as the value of a `datetime-local` field.
pub(super) fn datetime_local(cx: Context<'_>, at: Timestamp) -> String {
    let it = cx.zone.civil(at);
    format!("{:04}-{:02}-{:02}T{:02}:{:02}", it.year, it.month, it.day, it.hour, it.minute)
}

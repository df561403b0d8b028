//! Go's time layouts: formatting and parsing by the reference time `Mon Jan 2 15:04:05 2006`.

use alloc::{
    boxed::Box,
    format,
    string::{String, ToString as _},
};
use core::fmt::Write as _;

use campana_base::time::civil::{self, Civil};

use crate::{
    clock::{Time, Zone},
    quote::quote,
};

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

const WEEKDAYS: [&str; 7] =
    ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];

/// A year that RFC 3339 cannot represent, with the name of the Go method that encodes it.
#[derive(Debug, thiserror::Error)]
#[error("{method}: year outside of range [0,9999]")]
pub(super) struct YearError {
    method: &'static str,
}

/// Why a string is not a time in a layout.
#[derive(Debug, thiserror::Error)]
pub(super) enum TimeParseError {
    #[error(
        "parsing time {} as {}: cannot parse {} as {}",
        quote(.text), quote(.layout), quote(.rest), quote(.element)
    )]
    Mismatch { text: String, layout: String, rest: String, element: String },
    #[error("parsing time {}: {field} out of range", quote(.text))]
    Range { text: String, field: &'static str },
    #[error("parsing time {}: extra text: {}", quote(.text), quote(.rest))]
    ExtraText { text: String, rest: String },
}

impl Time {
    /// Formats the time as Go's `Time.String`.
    pub(super) fn to_text(&self) -> String {
        self.format("2006-01-02 15:04:05.999999999 -0700 MST")
    }

    /// Formats by a Go layout.
    pub fn format(&self, layout: &str) -> String {
        format(self, layout)
    }

    /// Formats the time in RFC 3339 for the Go method `method`; fails if the year is out of range.
    pub(super) fn marshal(&self, method: &'static str) -> Result<String, YearError> {
        let year = self.fields().civil.year;
        if !(0..=9999).contains(&year) {
            return Err(YearError { method });
        }
        Ok(self.format("2006-01-02T15:04:05.999999999Z07:00"))
    }

    /// Formats the time for `%#v`.
    pub(super) fn to_go(&self) -> String {
        let Civil { year, month, day, hour, minute, second, nanos } = self.fields().civil;
        let month = month_name(i64::from(month));
        let zone = match &self.zone {
            Zone::Utc => "time.UTC".into(),
            zone if zone.name() == "Local" => "time.Local".into(),
            zone => format!("time.Location({})", quote(zone.name())),
        };
        format!(
            "time.Date({year}, time.{month}, {day}, {hour}, {minute}, {second}, {nanos}, {zone})"
        )
    }

    /// Parses a time in its JSON form.
    ///
    /// # Errors
    /// The string is not a valid RFC 3339 time.
    pub fn parse_rfc3339(text: &str) -> Result<Self, String> {
        parse("2006-01-02T15:04:05Z07:00", text).map_err(|error| error.to_string())
    }
}

/// Returns the name of a month, January being 1.
pub(super) fn month_name(month: i64) -> String {
    let name = usize::try_from(month - 1).ok().and_then(|i| MONTHS.get(i));
    name.map_or_else(|| format!("%!Month({month})"), |name| (*name).into())
}

/// Returns the name of a weekday, Sunday being 0.
pub(super) fn weekday_name(day: i64) -> String {
    let name = usize::try_from(day).ok().and_then(|i| WEEKDAYS.get(i));
    name.map_or_else(|| format!("%!Weekday({day})"), |name| (*name).into())
}

/// An element of a layout.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Element {
    LongMonth,
    Month,
    NumMonth,
    ZeroMonth,
    LongWeekDay,
    WeekDay,
    Day,
    UnderDay,
    ZeroDay,
    UnderYearDay,
    ZeroYearDay,
    Hour,
    Hour12,
    ZeroHour12,
    Minute,
    ZeroMinute,
    Second,
    ZeroSecond,
    LongYear,
    Year,
    Pm,
    LowerPm,
    Zone,
    /// A numeric offset: whether zero is `Z`, whether it has colons, and its digits (2, 4 or 6).
    Offset(bool, bool, u8),
    /// Fractional seconds: the number of digits, and whether trailing zeros are trimmed.
    Fraction(u8, bool),
}

/// Fixed elements; each is listed before its prefixes.
const ELEMENTS: [(&str, Element); 33] = [
    ("January", Element::LongMonth),
    ("Jan", Element::Month),
    ("Monday", Element::LongWeekDay),
    ("Mon", Element::WeekDay),
    ("MST", Element::Zone),
    ("01", Element::ZeroMonth),
    ("002", Element::ZeroYearDay),
    ("02", Element::ZeroDay),
    ("03", Element::ZeroHour12),
    ("04", Element::ZeroMinute),
    ("05", Element::ZeroSecond),
    ("06", Element::Year),
    ("15", Element::Hour),
    ("1", Element::NumMonth),
    ("2006", Element::LongYear),
    ("2", Element::Day),
    ("__2", Element::UnderYearDay),
    ("_2", Element::UnderDay),
    ("3", Element::Hour12),
    ("4", Element::Minute),
    ("5", Element::Second),
    ("PM", Element::Pm),
    ("pm", Element::LowerPm),
    ("-07:00:00", Element::Offset(false, true, 6)),
    ("-070000", Element::Offset(false, false, 6)),
    ("-07:00", Element::Offset(false, true, 4)),
    ("-0700", Element::Offset(false, false, 4)),
    ("-07", Element::Offset(false, false, 2)),
    ("Z07:00:00", Element::Offset(true, true, 6)),
    ("Z070000", Element::Offset(true, false, 6)),
    ("Z07:00", Element::Offset(true, true, 4)),
    ("Z0700", Element::Offset(true, false, 4)),
    ("Z07", Element::Offset(true, false, 2)),
];

/// Finds the first element. Returns the preceding text, the element's text and kind, and the rest.
fn next_element(layout: &str) -> Option<(&str, &str, Element, &str)> {
    for (i, c) in layout.char_indices() {
        let rest = &layout[i..];
        let found = match c {
            '.' | ',' => fraction(&layout[i..]),
            // "_2006" is an underscore and a year.
            '_' if rest.starts_with("_2006") => {
                return Some((&layout[..=i], "2006", Element::LongYear, &rest[5..]));
            }
            _ => ELEMENTS
                .iter()
                .find(|(text, part)| {
                    rest.starts_with(text)
                        && !(*part == Element::Month && lower_follows(&rest[3..]))
                        && !(*part == Element::WeekDay && lower_follows(&rest[3..]))
                })
                .map(|(text, part)| (text.len(), *part)),
        };
        if let Some((len, part)) = found {
            return Some((&layout[..i], &rest[..len], part, &rest[len..]));
        }
    }
    None
}

fn lower_follows(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_lowercase())
}

/// Recognises `.000` or `,999`, not followed by a digit.
fn fraction(text: &str) -> Option<(usize, Element)> {
    let digit = text.as_bytes().get(1).copied().filter(|d| matches!(d, b'0' | b'9'))?;
    let count = text.bytes().skip(1).take_while(|&b| b == digit).count();
    if text.as_bytes().get(1 + count).is_some_and(u8::is_ascii_digit) {
        return None;
    }
    Some((1 + count, Element::Fraction(count.min(255) as u8, digit == b'9')))
}

/// Formats a time by a layout.
fn format(time: &Time, layout: &str) -> String {
    let fields = time.fields();
    let civil = &fields.civil;
    let mut out = String::new();
    let mut layout = layout;
    while let Some((before, text, part, after)) = next_element(layout) {
        out.push_str(before);
        layout = after;
        let hour12 = match civil.hour % 12 {
            0 => 12,
            hour => hour,
        };
        let month = MONTHS[usize::from(civil.month) - 1];
        let weekday = WEEKDAYS[usize::from(fields.weekday)];
        let result = match part {
            Element::LongMonth => write!(out, "{month}"),
            Element::Month => write!(out, "{}", &month[..3]),
            Element::NumMonth => write!(out, "{}", civil.month),
            Element::ZeroMonth => write!(out, "{:02}", civil.month),
            Element::LongWeekDay => write!(out, "{weekday}"),
            Element::WeekDay => write!(out, "{}", &weekday[..3]),
            Element::Day => write!(out, "{}", civil.day),
            Element::UnderDay => write!(out, "{:2}", civil.day),
            Element::ZeroDay => write!(out, "{:02}", civil.day),
            Element::UnderYearDay => write!(out, "{:3}", fields.year_day),
            Element::ZeroYearDay => write!(out, "{:03}", fields.year_day),
            Element::Hour => write!(out, "{:02}", civil.hour),
            Element::Hour12 => write!(out, "{hour12}"),
            Element::ZeroHour12 => write!(out, "{hour12:02}"),
            Element::Minute => write!(out, "{}", civil.minute),
            Element::ZeroMinute => write!(out, "{:02}", civil.minute),
            Element::Second => write!(out, "{}", civil.second),
            Element::ZeroSecond => write!(out, "{:02}", civil.second),
            Element::LongYear if civil.year < 0 => write!(out, "-{:04}", -civil.year),
            Element::LongYear => write!(out, "{:04}", civil.year),
            Element::Year => write!(out, "{:02}", civil.year.abs() % 100),
            Element::Pm => write!(out, "{}", if civil.hour >= 12 { "PM" } else { "AM" }),
            Element::LowerPm => write!(out, "{}", if civil.hour >= 12 { "pm" } else { "am" }),
            Element::Zone => {
                write_zone(&mut out, &fields.abbreviation, fields.offset);
                Ok(())
            }
            Element::Offset(z, colon, digits) => {
                write_offset(&mut out, fields.offset, z, colon, digits);
                Ok(())
            }
            Element::Fraction(digits, trim) => {
                write_fraction(&mut out, civil.nanos, usize::from(digits), trim, &text[..1]);
                Ok(())
            }
        };
        debug_assert!(result.is_ok(), "a String takes everything");
    }
    out.push_str(layout);
    out
}

fn write_zone(out: &mut String, abbreviation: &str, offset: i64) {
    if !abbreviation.is_empty() {
        return out.push_str(abbreviation);
    }
    // A zone without a name shows its offset.
    let minutes = offset / 60;
    out.push(if minutes < 0 { '-' } else { '+' });
    out.push_str(&format!("{:02}{:02}", minutes.abs() / 60, minutes.abs() % 60));
}

fn write_offset(out: &mut String, offset: i64, z: bool, colon: bool, digits: u8) {
    if z && offset == 0 {
        return out.push('Z');
    }
    let (sign, abs) = if offset < 0 { ('-', -offset) } else { ('+', offset) };
    out.push(sign);
    let colon = if colon { ":" } else { "" };
    out.push_str(&format!("{:02}", abs / 3600));
    if digits >= 4 {
        out.push_str(&format!("{colon}{:02}", abs / 60 % 60));
    }
    if digits >= 6 {
        out.push_str(&format!("{colon}{:02}", abs % 60));
    }
}

fn write_fraction(out: &mut String, nanos: u32, digits: usize, trim: bool, point: &str) {
    let all = format!("{nanos:09}");
    let text = &all[..digits.min(9)];
    let text = if trim { text.trim_end_matches('0') } else { text };
    if !text.is_empty() {
        out.push_str(point);
        out.push_str(text);
    }
}

/// The fields parsed so far.
#[derive(Default)]
struct Parsed {
    year: Option<i64>,
    month: Option<i64>,
    day: Option<i64>,
    year_day: Option<i64>,
    hour: i64,
    minute: i64,
    second: i64,
    nanos: u32,
    pm: bool,
    am: bool,
    zone: Option<Zone>,
}

/// Why an element does not parse: unexpected text, or a number out of range.
enum ElementError {
    Text,
    Range(&'static str),
}

/// Parses a time by a layout, in UTC unless it has a zone.
///
/// # Errors
/// Go's error message if the string does not match the layout.
pub(super) fn parse(layout: &str, text: &str) -> Result<Time, Box<TimeParseError>> {
    let whole_layout = layout;
    let whole = text;
    let cannot = |rest: &str, element: &str| {
        Box::new(TimeParseError::Mismatch {
            text: whole.into(),
            layout: whole_layout.into(),
            rest: rest.into(),
            element: element.into(),
        })
    };
    let range = |field| Box::new(TimeParseError::Range { text: whole.into(), field });
    let mut parsed = Parsed::default();
    let mut layout = layout;
    let mut text = text;
    loop {
        let element = next_element(layout);
        let prefix = element.map_or(layout, |(before, ..)| before);
        let rest = skip(text, prefix).map_err(|at| cannot(at, prefix))?;
        let Some((_, name, part, after)) = element else {
            if !rest.is_empty() {
                return Err(
                    TimeParseError::ExtraText { text: whole.into(), rest: rest.into() }.into()
                );
            }
            break;
        };
        layout = after;
        text = element_value(&mut parsed, part, rest, layout).map_err(|error| match error {
            ElementError::Text => cannot(rest, name),
            ElementError::Range(what) => range(what),
        })?;
    }
    finish(parsed).map_err(range)
}

/// Skips the literal text of a layout; spaces match any number of spaces.
fn skip<'a>(text: &'a str, prefix: &str) -> Result<&'a str, &'a str> {
    let mut text = text;
    let mut prefix = prefix;
    while let Some(c) = prefix.chars().next() {
        if c == ' ' {
            if !text.is_empty() && !text.starts_with(' ') {
                return Err(text);
            }
            prefix = prefix.trim_start_matches(' ');
            text = text.trim_start_matches(' ');
            continue;
        }
        text = text.strip_prefix(c).ok_or(text)?;
        prefix = &prefix[c.len_utf8()..];
    }
    Ok(text)
}

fn element_value<'a>(
    parsed: &mut Parsed,
    part: Element,
    text: &'a str,
    layout: &str,
) -> Result<&'a str, ElementError> {
    let (value, rest) = match part {
        Element::LongMonth | Element::Month => {
            let (i, rest) = name(&MONTHS, part == Element::Month, text)?;
            parsed.month = Some(i + 1);
            return Ok(rest);
        }
        Element::LongWeekDay | Element::WeekDay => {
            return name(&WEEKDAYS, part == Element::WeekDay, text).map(|(_, rest)| rest);
        }
        Element::Pm | Element::LowerPm => {
            let (pm, am) = if part == Element::Pm { ("PM", "AM") } else { ("pm", "am") };
            parsed.pm = text.starts_with(pm);
            parsed.am = text.starts_with(am);
            return if parsed.pm || parsed.am { Ok(&text[2..]) } else { Err(ElementError::Text) };
        }
        Element::Zone => return zone_name(parsed, text),
        Element::Offset(z, colon, digits) => return offset(parsed, text, z, colon, digits),
        Element::Fraction(digits, trim) => return fraction_value(parsed, text, digits, trim),
        Element::LongYear => number(text, 4, 4)?,
        Element::Year
        | Element::ZeroMonth
        | Element::ZeroHour12
        | Element::ZeroMinute
        | Element::ZeroSecond
        | Element::ZeroDay => number(text, 2, 2)?,
        Element::UnderDay => number(text.trim_prefix(' '), 1, 2)?,
        Element::ZeroYearDay => number(text, 3, 3)?,
        Element::UnderYearDay => {
            let trimmed = text.trim_start_matches(' ');
            number(trimmed, 1, 3)?
        }
        Element::NumMonth
        | Element::Day
        | Element::Hour
        | Element::Hour12
        | Element::Minute
        | Element::Second => number(text, 1, 2)?,
    };
    let within = |low: i64, high: i64, what: &'static str| {
        if (low..=high).contains(&value) { Ok(value) } else { Err(ElementError::Range(what)) }
    };
    match part {
        Element::LongYear => parsed.year = Some(value),
        Element::Year => parsed.year = Some(if value >= 69 { 1900 + value } else { 2000 + value }),
        Element::NumMonth | Element::ZeroMonth => parsed.month = Some(within(1, 12, "month")?),
        Element::Day | Element::ZeroDay | Element::UnderDay => parsed.day = Some(value),
        Element::ZeroYearDay | Element::UnderYearDay => parsed.year_day = Some(value),
        Element::Hour => parsed.hour = within(0, 23, "hour")?,
        Element::Hour12 | Element::ZeroHour12 => parsed.hour = within(0, 12, "hour")?,
        Element::Minute | Element::ZeroMinute => parsed.minute = within(0, 59, "minute")?,
        _ => {
            parsed.second = within(0, 59, "second")?;
            // A fraction may follow although the layout has none.
            let next = next_element(layout).map(|(before, _, part, _)| (before, part));
            let expected = matches!(next, Some(("", Element::Fraction(..))));
            let digits = rest.bytes().skip(1).take_while(u8::is_ascii_digit).count();
            if rest.starts_with(['.', ',']) && digits > 0 && !expected {
                parsed.nanos = nanos(&rest[1..1 + digits]);
                return Ok(&rest[1 + digits..]);
            }
        }
    }
    Ok(rest)
}

fn name<'a>(names: &[&str], short: bool, text: &'a str) -> Result<(i64, &'a str), ElementError> {
    for (i, name) in names.iter().enumerate() {
        let name = if short { &name[..3] } else { name };
        if text.get(..name.len()).is_some_and(|head| head.eq_ignore_ascii_case(name)) {
            return Ok((i as i64, &text[name.len()..]));
        }
    }
    Err(ElementError::Text)
}

/// Parses a number of `low` to `high` digits.
fn number(text: &str, low: usize, high: usize) -> Result<(i64, &str), ElementError> {
    let count = text.bytes().take(high).take_while(u8::is_ascii_digit).count();
    if count < low {
        return Err(ElementError::Text);
    }
    let value = text[..count].parse().map_err(|_| ElementError::Text)?;
    Ok((value, &text[count..]))
}

fn nanos(digits: &str) -> u32 {
    digits
        .bytes()
        .chain(core::iter::repeat(b'0'))
        .take(9)
        .fold(0, |n, b| n * 10 + u32::from(b - b'0'))
}

fn fraction_value<'a>(
    parsed: &mut Parsed,
    text: &'a str,
    digits: u8,
    optional: bool,
) -> Result<&'a str, ElementError> {
    let found = text.bytes().skip(1).take_while(u8::is_ascii_digit).count();
    let starts = text.starts_with(['.', ',']);
    if optional {
        if !starts || found == 0 {
            return Ok(text);
        }
        parsed.nanos = nanos(&text[1..1 + found]);
        return Ok(&text[1 + found..]);
    }
    if !starts || found < usize::from(digits) {
        return Err(ElementError::Text);
    }
    parsed.nanos = nanos(&text[1..1 + usize::from(digits)]);
    Ok(&text[1 + usize::from(digits)..])
}

fn zone_name<'a>(parsed: &mut Parsed, text: &'a str) -> Result<&'a str, ElementError> {
    if let Some(rest) = text.strip_prefix("UTC") {
        parsed.zone = Some(Zone::Utc);
        return Ok(rest);
    }
    if let Some(rest) = text.strip_prefix("GMT")
        && rest.starts_with(['+', '-'])
    {
        let (hours, after) = number(&rest[1..], 1, 2)?;
        let seconds = if rest.starts_with('-') { -hours * 3600 } else { hours * 3600 };
        let used = text.len() - after.len();
        parsed.zone = Some(Zone::Fixed(seconds as i32, text[..used].into()));
        return Ok(after);
    }
    let upper = text.bytes().take(6).take_while(u8::is_ascii_uppercase).count();
    let len = match upper {
        3 => 3,
        4 if text.as_bytes()[3] == b'T' || text.starts_with("WITA") => 4,
        5 if text.as_bytes()[4] == b'T' => 5,
        _ => return Err(ElementError::Text),
    };
    // An abbreviation does not determine the offset, so Go uses zero.
    parsed.zone = Some(Zone::Fixed(0, text[..len].into()));
    Ok(&text[len..])
}

fn offset<'a>(
    parsed: &mut Parsed,
    text: &'a str,
    z: bool,
    colon: bool,
    digits: u8,
) -> Result<&'a str, ElementError> {
    if z && let Some(rest) = text.strip_prefix('Z') {
        parsed.zone = Some(Zone::Utc);
        return Ok(rest);
    }
    let negative = text.starts_with('-');
    let mut rest = text.strip_prefix(['+', '-']).ok_or(ElementError::Text)?;
    let mut parts = [0; 3];
    for (i, part) in parts.iter_mut().enumerate().take(usize::from(digits) / 2) {
        if i > 0 && colon {
            rest = rest.strip_prefix(':').ok_or(ElementError::Text)?;
        }
        (*part, rest) = number(rest, 2, 2)?;
    }
    if parts[0] > 24 {
        return Err(ElementError::Range("time zone offset hour"));
    }
    if parts[1] > 60 {
        return Err(ElementError::Range("time zone offset minute"));
    }
    let seconds = parts[0] * 3600 + parts[1] * 60 + parts[2];
    let seconds = if negative { -seconds } else { seconds };
    parsed.zone = Some(match seconds {
        0 => Zone::Utc,
        _ => Zone::Fixed(seconds as i32, "".into()),
    });
    Ok(rest)
}

fn finish(parsed: Parsed) -> Result<Time, &'static str> {
    let mut hour = parsed.hour;
    if parsed.pm && hour < 12 {
        hour += 12;
    } else if parsed.am && hour == 12 {
        hour = 0;
    }
    let year = parsed.year.unwrap_or(0);
    let mut month = parsed.month.unwrap_or(1);
    let mut day = parsed.day.unwrap_or(1);
    if let Some(year_day) = parsed.year_day {
        let first = civil::day_number(year, 1, 1);
        let days = civil::day_number(year + 1, 1, 1) - first;
        if !(1..=days).contains(&year_day) {
            return Err("day-of-year");
        }
        let (_, m, d) = civil::date_of(first + year_day - 1);
        (month, day) = (i64::from(m), i64::from(d));
    }
    if day < 1 || day > i64::from(civil::days_in_month(year, month as u8)) {
        return Err("day");
    }
    let in_day = hour * 3600 + parsed.minute * 60 + parsed.second;
    let zone = parsed.zone.unwrap_or_default();
    let mut time = Time::from_civil(year, month, day, in_day, zone);
    time.nanos = parsed.nanos;
    Ok(time)
}

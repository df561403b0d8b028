//! Constraints that services put on fields, and the repair for each.
//!
//! Each integration declares its own in `Service::CONSTRAINTS`. `Render` applies them to every
//! field that it renders by name, and logs each repair, so an integration need not enforce them.

#[cfg(test)]
mod tests;

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::fmt;

use campana_template::{truncate_bytes, truncate_chars};

/// The maximum length of a rejected value in a warning.
const QUOTED_CHARS_MAX: usize = 40;

/// A field, and its constraints in the order in which they are applied.
pub(super) type Rule = (&'static str, &'static [Constraint]);

/// A condition on a field's value. "The substitute" is the value that replaces a failed template:
/// the fallback message, or the field's default.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Constraint {
    /// Not blank; otherwise the substitute.
    Required,
    /// Not blank; otherwise this placeholder.
    RequiredOr(&'static str),
    /// As `Required`, if all these fields are blank too. They must be rendered first.
    RequiredUnless(&'static [&'static str]),
    /// No line breaks or other control characters; each run becomes a space.
    OneLine,
    /// No whitespace; each run becomes `_`.
    OneWord,
    /// A maximum length in Unicode characters; truncated.
    Chars(usize),
    /// A maximum length in UTF-16 code units, as Java and JavaScript count; truncated.
    Utf16(usize),
    /// A maximum length in bytes; truncated.
    Bytes(usize),
    /// One of these values, after correcting case and whitespace; otherwise the substitute.
    OneOf(&'static [&'static str]),
    /// As `OneOf`; otherwise this value.
    OneOfOr(&'static [&'static str], &'static str),
    /// As `OneOf`, without correcting case and whitespace.
    Exactly(&'static [&'static str]),
    /// An integer in this inclusive range; clamped.
    Range(i64, i64),
    /// Empty, or beginning with one of these prefixes; otherwise omitted.
    StartsWith(&'static [&'static str]),
    /// A condition with its description; a value that fails it is omitted.
    Valid(&'static str, fn(&str) -> bool),
    /// A comma-separated list with a maximum number of items and of characters in each; truncated.
    List(usize, usize),
    /// A map with a maximum number of characters in all keys and values; the longest values are
    /// truncated.
    TotalChars(usize),
}

/// A replacement for a value that violates a constraint.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Repair {
    /// This value, and a description of the change.
    Value(String, &'static str),
    /// This value, which is one of the allowed ones.
    Choice(String),
    /// The substitute.
    Substitute,
}

impl Constraint {
    /// Returns the repair for `text`, or `None` if it satisfies the constraint. `filled` lists the
    /// fields that are known not to be blank.
    pub(super) fn check(self, text: &str, filled: &[&str]) -> Option<Repair> {
        let changed = |new: String, how| (new != text).then_some(Repair::Value(new, how));
        let truncated = |new: String| changed(new, "truncated");
        let omitted = || Repair::Value(String::new(), "omitted");
        let is_blank = text.trim().is_empty();
        match self {
            Self::Required => is_blank.then_some(Repair::Substitute),
            Self::RequiredOr(placeholder) => is_blank.then(|| Repair::Choice(placeholder.into())),
            Self::RequiredUnless(others) => {
                let has_other = others.iter().any(|other| filled.contains(other));
                (is_blank && !has_other).then_some(Repair::Substitute)
            }
            Self::OneLine if !text.contains(breaks_line) => None,
            Self::OneLine => changed(join(text, breaks_line, " "), "joined into one line"),
            Self::OneWord => changed(join(text, char::is_whitespace, "_"), "joined with _"),
            Self::Chars(max) => truncated(truncate_chars(text, max).0.into_owned()),
            Self::Utf16(max) => truncated(truncate_utf16(text, max)),
            Self::Bytes(max) => truncated(truncate_bytes(text, max).0.into_owned()),
            Self::OneOf(values) | Self::OneOfOr(values, _) | Self::Exactly(values)
                if values.contains(&text) =>
            {
                None
            }
            Self::OneOf(values) => Some(closest(values, text).unwrap_or(Repair::Substitute)),
            Self::OneOfOr(values, default) => {
                Some(closest(values, text).unwrap_or_else(|| Repair::Choice(default.into())))
            }
            Self::Exactly(_) => Some(Repair::Substitute),
            Self::Range(min, max) => {
                let clamped = text.parse().unwrap_or(min).clamp(min, max).to_string();
                (clamped != text).then_some(Repair::Choice(clamped))
            }
            Self::StartsWith(_) | Self::Valid(..) if text.is_empty() => None,
            Self::StartsWith(prefixes) => {
                let trimmed = text.trim();
                let starts_with = |prefix: &&str| {
                    trimmed.get(..prefix.len()).is_some_and(|it| it.eq_ignore_ascii_case(prefix))
                };
                if prefixes.iter().any(starts_with) {
                    changed(trimmed.into(), "trimmed")
                } else {
                    Some(omitted())
                }
            }
            Self::Valid(_, is_valid) => (!is_valid(text)).then(omitted),
            Self::List(items_max, chars_max) => {
                let items = || text.trim().split(',').filter(|item| !item.is_empty());
                let fits = |item: &str| item.chars().count() <= chars_max;
                if items().count() <= items_max && items().all(fits) {
                    return None;
                }
                let kept = items().take(items_max).map(|item| truncate_chars(item, chars_max).0);
                truncated(kept.collect::<Vec<_>>().join(","))
            }
            Self::TotalChars(_) => None,
        }
    }

    /// Returns whether the constraint is a maximum length, which `text` exceeds.
    pub(super) fn is_too_long(self, text: &str) -> bool {
        match self {
            Self::Bytes(max) => text.len() > max,
            Self::Chars(max) => text.len() > max && text.chars().count() > max,
            Self::Utf16(max) => text.len() > max && text.encode_utf16().count() > max,
            _ => false,
        }
    }

    /// Repairs a map, and returns whether it violated the constraint.
    pub(super) fn repair_map(self, map: &mut BTreeMap<String, String>) -> bool {
        let Self::TotalChars(max) = self else { return false };
        let count = |text: &String| text.chars().count();
        if map.iter().map(|(key, value)| count(key) + count(value)).sum::<usize>() <= max {
            return false;
        }
        // Keys cannot be truncated. They get at most half of the limit.
        let mut keys = 0;
        map.retain(|key, _| {
            let fits = keys + count(key) <= max / 2;
            keys += if fits { count(key) } else { 0 };
            fits
        });
        // Short values stay whole, and the long ones share what is left.
        let mut values: Vec<&mut String> = map.values_mut().collect();
        values.sort_by_cached_key(|value| count(value));
        let (mut room, total) = (max - keys, values.len());
        for (done, value) in values.into_iter().enumerate() {
            *value = truncate_chars(value, room / (total - done)).0.into_owned();
            room -= count(value);
        }
        true
    }

    /// Returns the warning for a repair. Only values of enumerations are quoted: a URL or a message
    /// may contain a secret.
    pub(super) fn warning(self, field: &str, value: &str, repair: &str) -> String {
        let found = match self {
            Self::OneOf(_) | Self::OneOfOr(..) | Self::Exactly(_) | Self::Range(..) => {
                format!(", but is {:?}", truncate_chars(value, QUOTED_CHARS_MAX).0)
            }
            _ => String::new(),
        };
        format!("{field} must be {self}{found}; {repair}")
    }
}

/// Completes "the field must be". The manual's table has the same words.
impl fmt::Display for Constraint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Required | Self::RequiredOr(_) => f.write_str("non-empty"),
            Self::RequiredUnless(others) => {
                write!(f, "non-empty unless there is {}", others.join(" or "))
            }
            Self::OneLine => f.write_str("one line"),
            Self::OneWord => f.write_str("without whitespace"),
            Self::Chars(max) => write!(f, "at most {max} characters"),
            Self::Utf16(max) => write!(f, "at most {max} UTF-16 code units"),
            Self::Bytes(max) => write!(f, "at most {max} bytes"),
            Self::OneOf(values) | Self::OneOfOr(values, _) | Self::Exactly(values) => {
                let names = values.iter().map(|it| if it.is_empty() { "empty" } else { it });
                write!(f, "one of {}", names.collect::<Vec<_>>().join(", "))
            }
            Self::Range(min, i64::MAX) => write!(f, "at least {min}"),
            Self::Range(min, max) => write!(f, "from {min} to {max}"),
            Self::StartsWith(prefixes) => write!(f, "prefixed with {}", prefixes.join(" or ")),
            Self::Valid(description, _) => f.write_str(description),
            Self::List(items, chars) => write!(f, "at most {items} items of {chars} characters"),
            Self::TotalChars(max) => write!(f, "at most {max} characters in total"),
        }
    }
}

/// Returns the name of `field` if a constraint of another field depends on it.
pub(super) fn dependency(rules: &[Rule], field: &str) -> Option<&'static str> {
    rules.iter().flat_map(|(_, constraints)| *constraints).find_map(|constraint| match constraint {
        Constraint::RequiredUnless(others) => others.iter().copied().find(|it| *it == field),
        _ => None,
    })
}

fn breaks_line(c: char) -> bool {
    (c.is_control() && c != '\t') || matches!(c, '\u{2028}' | '\u{2029}')
}

fn join(text: &str, is_separator: fn(char) -> bool, separator: &str) -> String {
    let parts = text.split(is_separator).map(str::trim).filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join(separator)
}

fn closest(values: &[&str], text: &str) -> Option<Repair> {
    let value = values.iter().find(|value| value.eq_ignore_ascii_case(text.trim()))?;
    Some(Repair::Choice((*value).into()))
}

fn truncate_utf16(text: &str, max: usize) -> String {
    if text.encode_utf16().nth(max).is_none() {
        return text.into();
    }
    let mut units = 0;
    let head = text.chars().take_while(|c| {
        units += c.len_utf16();
        units < max
    });
    head.chain(['…']).collect()
}

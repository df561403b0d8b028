//! The value of one server flag, and its conversion to the common types.

use alloc::{borrow::ToOwned as _, string::String, vec::Vec};
use core::time::Duration;

use campana_base::{
    abbreviate::abbreviate,
    time::duration::{DurationError, parse_flag},
};
use campana_labels::regex::RegexError;
use thiserror::Error;

use super::{program, url::UrlError};
use crate::cli::{
    command::{Flag, Kind},
    scan::FlagValues,
};

/// Reads the value of an integer flag. Like kingpin it accepts a float and drops the fraction:
/// Helm prints a million as `1e+06`.
pub fn parse_integer(text: &str) -> Option<i64> {
    let digits = text.replace('_', "");
    let float = || digits.parse::<f64>().ok().filter(|number| number.is_finite());
    digits.parse().ok().or_else(|| float().map(|number| number as i64))
}

/// A flag value that the server rejects.
#[derive(Debug, Error)]
pub(super) enum ValueError {
    #[error("invalid value {text:?} for flag '--{flag}': {cause}")]
    Invalid { flag: &'static str, text: String, cause: Malformed },
    #[error("--{flag} must not be empty")]
    Empty { flag: &'static str },
    #[error("--{flag} must not be negative.")]
    Negative { flag: &'static str },
    #[error("--{flag} must be greater than 0")]
    NotPositive { flag: &'static str },
    #[error("--{flag} must be greater than 0 and less than or equal to 1")]
    RatioOutOfRange { flag: &'static str },
    #[error(
        "--{flag}={address} is not available in this version: vsock listeners are not supported"
    )]
    Vsock { flag: &'static str, address: String },
    #[error("unknown option '{0}' for --enable-feature")]
    UnknownFeature(String),
    #[error("cannot have both classic and UTF-8 modes enabled")]
    ConflictingModes,
    #[error(transparent)]
    ExternalUrl(#[from] UrlError),
}

/// The reason why a value cannot be parsed.
#[derive(Debug, Error)]
pub(super) enum Malformed {
    #[error("{0}")]
    Duration(DurationError),
    #[error("not a whole number")]
    Integer,
    #[error("not a number")]
    Number,
    #[error("not a valid size; use a number with a unit, such as 200MB")]
    Size,
    #[error("must be one of {}", .0.join(", "))]
    Choice(&'static [&'static str]),
    #[error("{0}")]
    Regex(RegexError),
    /// The message of `Egress::parse`.
    #[error("{0}")]
    Egress(String),
    #[error("missing port in address")]
    MissingPort,
    #[error("the port must be a number from 0 to 65535")]
    Port,
    #[error("too many colons; write an IPv6 host in brackets")]
    UnbracketedHost,
}

/// The value of a flag: as given on the command line, or else its default.
///
/// Every conversion returns a `Result`, so that the flag table can name any of them as a parser.
#[derive(Clone, Copy)]
pub(super) struct Value<'a> {
    flag: &'static Flag,
    default: &'static str,
    given: &'a FlagValues,
}

impl<'a> Value<'a> {
    pub(super) fn new(program: &str, flag: &'static Flag, given: &'a FlagValues) -> Self {
        Self { flag, default: program::default(program, flag), given }
    }

    /// Returns the flag's long name.
    pub(super) const fn name(self) -> &'static str {
        self.flag.name
    }

    /// Returns the values on the command line for this or another flag, without defaults.
    pub(super) fn given(self, name: &str) -> &'a [String] {
        self.given.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the value as written.
    pub(super) fn text(self) -> &'a str {
        self.given(self.name()).last().map_or(self.default, String::as_str)
    }

    /// Returns the error for `text`, which is the value or a part of it.
    pub(super) fn invalid(self, text: &str, cause: Malformed) -> ValueError {
        ValueError::Invalid { flag: self.name(), text: abbreviate(text).into(), cause }
    }

    /// Reads a string; an empty one is `None`.
    pub(super) fn optional(self) -> Result<Option<String>, ValueError> {
        Ok(Some(self.text()).filter(|text| !text.is_empty()).map(str::to_owned))
    }

    /// Reads a string that must not be empty.
    pub(super) fn non_empty(self) -> Result<String, ValueError> {
        self.optional()?.ok_or(ValueError::Empty { flag: self.name() })
    }

    /// Reads all values of a repeatable flag.
    pub(super) fn list(self) -> Result<Vec<String>, ValueError> {
        match self.given(self.name()) {
            [] => self.optional().map(Vec::from_iter),
            values => Ok(values.to_vec()),
        }
    }

    /// Reads whether a switch is on.
    pub(super) fn switch(self) -> Result<bool, ValueError> {
        Ok(self.text() == "true")
    }

    /// Reads a duration; a negative one is zero.
    pub(super) fn duration(self) -> Result<Duration, ValueError> {
        let text = self.text();
        let nanos = parse_flag(text).map_err(|err| self.invalid(text, Malformed::Duration(err)))?;
        Ok(Duration::from_nanos(u64::try_from(nanos).unwrap_or(0)))
    }

    /// Reads a duration that may be zero but not negative.
    pub(super) fn non_negative_duration(self) -> Result<Duration, ValueError> {
        if parse_flag(self.text()).is_ok_and(|nanos| nanos < 0) {
            return Err(ValueError::Negative { flag: self.name() });
        }
        self.duration()
    }

    /// Reads a duration that must be longer than zero.
    pub(super) fn interval(self) -> Result<Duration, ValueError> {
        match self.duration()? {
            Duration::ZERO => Err(ValueError::NotPositive { flag: self.name() }),
            interval => Ok(interval),
        }
    }

    /// Reads a timeout. Zero or less would fail every operation, so it means the default.
    pub(super) fn timeout(self) -> Result<Duration, ValueError> {
        match self.duration()? {
            Duration::ZERO => Value { given: &FlagValues::default(), ..self }.duration(),
            timeout => Ok(timeout),
        }
    }

    /// Reads an integer, which may be negative.
    pub(super) fn integer(self) -> Result<i64, ValueError> {
        parse_integer(self.text()).ok_or_else(|| self.invalid(self.text(), Malformed::Integer))
    }

    /// Reads a limit; zero or less means no limit.
    pub(super) fn limit(self) -> Result<u64, ValueError> {
        self.integer().map(|n| u64::try_from(n).unwrap_or(0))
    }

    /// Reads a number of bytes, such as `200MB`.
    pub(super) fn size(self) -> Result<u64, ValueError> {
        const UNITS: [(&str, u64); 8] = [
            ("KiB", 1 << 10),
            ("MiB", 1 << 20),
            ("GiB", 1 << 30),
            ("KB", 1000),
            ("MB", 1_000_000),
            ("GB", 1_000_000_000),
            ("TB", 1_000_000_000_000),
            ("B", 1),
        ];
        let text = self.text().trim();
        let split = UNITS.iter().find_map(|(unit, factor)| {
            let place = text.len().checked_sub(unit.len())?;
            let (number, found) = text.split_at_checked(place)?;
            found.eq_ignore_ascii_case(unit).then_some((number.trim(), *factor))
        });
        let (number, factor) = split.unwrap_or((text, 1));
        let bytes = number.parse().ok().and_then(|number: u64| number.checked_mul(factor));
        bytes.ok_or_else(|| self.invalid(text, Malformed::Size))
    }

    /// Reads one of the words of a [`Kind::Choice`], and returns it as the table spells it.
    pub(super) fn choice(self) -> Result<&'static str, ValueError> {
        let text = self.text();
        let Kind::Choice(words) = self.flag.kind else {
            unreachable!("only flags with a choice are read as one")
        };
        let word = words.iter().copied().find(|word| word.eq_ignore_ascii_case(text));
        word.ok_or_else(|| self.invalid(text, Malformed::Choice(words)))
    }
}

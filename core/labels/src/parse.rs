//! The matcher parsers: classic, UTF-8 and the fallback between them.
//!
//! The accepted syntax, errors and warnings equal Alertmanager's, because configurations are
//! migrated and clients show the messages.

mod classic;
pub(crate) mod error;
#[cfg(test)]
mod tests;
mod utf8;

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};
use core::fmt;

pub use self::error::ParseError;

use campana_base::abbreviate::abbreviate;

use self::error::{MATCHERS_BYTES, syntax};
use crate::{Matcher, Mode};

/// The result of parsing a matcher list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parsed {
    /// The matchers in input order.
    pub matchers: Vec<Matcher>,
    /// The warning to log about the input, in fallback mode.
    pub warning: Option<Warning>,
}

/// A warning about input that fallback mode accepted; displays as Alertmanager's log message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Warning {
    /// Only the classic parser accepts the input.
    Suggestion {
        /// The original input.
        input: String,
        /// The UTF-8 parser's error.
        error: ParseError,
        /// An equivalent input on which both parsers agree.
        suggestion: String,
    },
    /// Both parsers accept the input with different results; the classic result is used.
    Disagreement {
        /// The original input.
        input: String,
    },
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Suggestion { .. } => {
                "Alertmanager is moving to a new parser for labels and matchers, and this input is \
                 incompatible. Alertmanager has instead parsed the input using the classic \
                 matchers parser as a fallback. To make this input compatible with the UTF-8 \
                 matchers parser please make sure all regular expressions and values are \
                 double-quoted and backslashes are escaped. If you are still seeing this message \
                 please open an issue."
            }
            Self::Disagreement { .. } => "Matchers input has disagreement",
        })
    }
}

/// Parses a list of matchers, as used in configurations and on the command line.
///
/// # Errors
/// The input follows no grammar that the mode allows, is too long, or has a regular expression that
/// does not compile. If both parsers fail, the classic parser's error is returned.
pub fn matchers(mode: Mode, input: &str) -> Result<Parsed, ParseError> {
    check_length(input)?;
    match mode {
        Mode::Classic => Ok(without_warning(classic::matchers(input, &[])?)),
        Mode::Utf8 => Ok(without_warning(utf8::matchers(input)?)),
        Mode::Fallback => match utf8::matchers(input) {
            Ok(new) => Ok(match classic::matchers(input, &new) {
                // Alertmanager compares a nil list with an empty one here and finds a difference.
                Ok(old) if old.is_empty() || old != new => {
                    let warning = Some(Warning::Disagreement { input: input.to_string() });
                    Parsed { matchers: old, warning }
                }
                _ => without_warning(new),
            }),
            Err(error) => {
                let matchers = classic::matchers(input, &[])?;
                let warning = Some(suggest(input, error, &matchers));
                Ok(Parsed { matchers, warning })
            }
        },
    }
}

/// Parses exactly one matcher, as used in API filters.
///
/// # Errors
/// As [`matchers`]; also if the input is enclosed in braces or does not have exactly one matcher.
pub fn matcher(mode: Mode, input: &str) -> Result<(Matcher, Option<Warning>), ParseError> {
    check_length(input)?;
    if mode != Mode::Classic && (input.starts_with('{') || input.ends_with('}')) {
        return Err(syntax(format_args!("unexpected open or close brace: {}", abbreviate(input))));
    }
    match mode {
        Mode::Classic => Ok((classic::matcher(input, None)?, None)),
        Mode::Utf8 => Ok((utf8::matcher(input)?, None)),
        Mode::Fallback => match utf8::matcher(input) {
            Ok(new) => Ok(match classic::matcher(input, Some(&new)) {
                Ok(old) if old != new => {
                    (old, Some(Warning::Disagreement { input: input.to_string() }))
                }
                _ => (new, None),
            }),
            Err(error) => {
                let matcher = classic::matcher(input, None)?;
                let warning = suggest(input, error, core::slice::from_ref(&matcher));
                Ok((matcher, Some(warning)))
            }
        },
    }
}

const fn without_warning(matchers: Vec<Matcher>) -> Parsed {
    Parsed { matchers, warning: None }
}

const fn check_length(input: &str) -> Result<(), ParseError> {
    if input.len() > MATCHERS_BYTES {
        return Err(ParseError::TooLong { bytes: input.len() });
    }
    Ok(())
}

fn suggest(input: &str, error: ParseError, matchers: &[Matcher]) -> Warning {
    let mut suggestion = String::new();
    for (i, matcher) in matchers.iter().enumerate() {
        if i > 0 {
            suggestion.push(',');
        }
        suggestion.push_str(&matcher.to_string());
    }
    Warning::Suggestion { input: input.to_string(), error, suggestion }
}

//! The error of the matcher parsers.

use alloc::string::{String, ToString as _};
use core::fmt;

use thiserror::Error;

use crate::regex::{REGEX_NAMES_BYTES_MAX, RegexError};

/// Maximum input length of the matcher parsers in bytes; longer input is an error. Far above
/// hand-written matchers, and low enough that one request cannot keep the node busy parsing.
pub(crate) const MATCHERS_BYTES: usize = REGEX_NAMES_BYTES_MAX + 4096;

/// A matcher parse error; displays as Alertmanager's message.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ParseError {
    /// The input does not follow the grammar.
    #[error("{0}")]
    Syntax(String),
    /// The classic parser found a regular expression that does not compile.
    #[error("{0}")]
    Expression(RegexError),
    /// The UTF-8 parser found a regular expression that does not compile.
    #[error("failed to create matcher: {0}")]
    Utf8Expression(RegexError),
    /// The input exceeds the length limit.
    #[error("matchers of {bytes} bytes are too long: the limit is {MATCHERS_BYTES} bytes")]
    TooLong {
        /// The input length.
        bytes: usize,
    },
}

pub(super) fn syntax(text: fmt::Arguments<'_>) -> ParseError {
    ParseError::Syntax(text.to_string())
}

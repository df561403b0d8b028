//! The errors of compiling a regular expression.

use alloc::boxed::Box;
use core::fmt;

use campana_base::abbreviate::{abbreviate, abbreviate_to};

use super::REGEX_ENGINE_DEPTH_MAX;

/// Maximum bytes that an error shows of an expression that is too large: enough to recognise it.
const TOO_LARGE_SHOWN_BYTES_MAX: usize = 64;

/// A regular expression compile error, with Go's message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegexError {
    kind: RegexErrorKind,
    expr: Box<str>,
    /// The exceeded size limit and its unit.
    limit: Option<&'static (usize, &'static str)>,
}

/// The kind of a compile error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegexErrorKind {
    /// A character class is unknown, or a range in it is reversed.
    ClassRange,
    /// An escape sequence is unknown.
    Escape,
    /// The name of a group is missing, ill-formed or not closed.
    NamedCapture,
    /// The syntax after `(?` is unknown.
    PerlSyntax,
    /// A repetition follows a repetition.
    NestedRepeat,
    /// A repeat count is above 1000 or its bounds are reversed.
    RepeatCount,
    /// A `[` is not closed.
    MissingBracket,
    /// A `(` is not closed.
    MissingParen,
    /// A repetition has nothing to repeat.
    MissingRepeatArgument,
    /// The expression ends in a backslash.
    TrailingBackslash,
    /// A `)` has no matching `(`.
    UnexpectedParen,
    /// The expression exceeds a nesting limit.
    NestingDepth,
    /// The expression exceeds a size limit.
    TooLarge,
}

impl RegexErrorKind {
    const fn as_str(self) -> &'static str {
        match self {
            Self::ClassRange => "invalid character class range",
            Self::Escape => "invalid escape sequence",
            Self::NamedCapture => "invalid named capture",
            Self::PerlSyntax => "invalid or unsupported Perl syntax",
            Self::NestedRepeat => "invalid nested repetition operator",
            Self::RepeatCount => "invalid repeat count",
            Self::MissingBracket => "missing closing ]",
            Self::MissingParen => "missing closing )",
            Self::MissingRepeatArgument => "missing argument to repetition operator",
            Self::TrailingBackslash => "trailing backslash at end of expression",
            Self::UnexpectedParen => "unexpected )",
            Self::NestingDepth => "expression nests too deeply",
            Self::TooLarge => "expression too large",
        }
    }
}

impl RegexError {
    pub(super) fn new(kind: RegexErrorKind, expr: &str) -> Self {
        Self { kind, expr: expr.into(), limit: None }
    }

    pub(super) fn too_large(expr: &str, limit: &'static (usize, &str)) -> Self {
        let expr = abbreviate_to(expr, TOO_LARGE_SHOWN_BYTES_MAX).into();
        Self { kind: RegexErrorKind::TooLarge, expr, limit: Some(limit) }
    }

    /// Returns the kind of the error.
    pub const fn kind(&self) -> RegexErrorKind {
        self.kind
    }

    /// Returns the invalid part of the expression, or an abbreviation of one that is too large.
    pub fn expr(&self) -> &str {
        &self.expr
    }
}

impl fmt::Display for RegexError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "error parsing regexp: {}: `{}`", self.kind.as_str(), abbreviate(&self.expr))?;
        if self.kind == RegexErrorKind::NestingDepth {
            // Also beyond Go's higher limit, because only this one holds for every expression.
            return write!(
                f,
                "; the limit is {REGEX_ENGINE_DEPTH_MAX} levels, and each capture group, \
                 repetition, sequence and alternation is one"
            );
        }
        self.limit.map_or(Ok(()), |(max, unit)| write!(f, "; the limit is {max} {unit}"))
    }
}

impl core::error::Error for RegexError {}

//! The errors of parsing and rendering.

use alloc::{boxed::Box, string::String};

/// A template syntax error, with Go's message: `template: name:line: reason`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ParseError(pub(crate) String);

impl ParseError {
    /// Returns the line of the error in the source called `name`.
    #[doc(hidden)]
    pub fn line(&self, name: &str) -> Option<u32> {
        let rest = self.0.strip_prefix("template: ")?.strip_prefix(name)?.strip_prefix(':')?;
        rest.split(':').next()?.parse().ok()
    }
}

/// A rendering error, with Go's message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ExecError {
    kind: ExecErrorKind,
    message: Box<str>,
}

/// The causes of an [`ExecError`] that callers treat differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ExecErrorKind {
    Limit,
    UndefinedTemplate,
    Other,
}

impl ExecError {
    pub(super) fn new(kind: ExecErrorKind, message: String) -> Self {
        Self { kind, message: message.into() }
    }

    /// Returns whether the rendering exceeded its [`Limits`](super::Limits), which means that it
    /// was expensive.
    pub fn is_limit(&self) -> bool {
        self.kind == ExecErrorKind::Limit
    }

    /// Returns whether an action calls a template that is not defined, which a missing template
    /// file explains.
    #[doc(hidden)]
    pub fn is_undefined_template(&self) -> bool {
        self.kind == ExecErrorKind::UndefinedTemplate
    }
}

impl From<ParseError> for ExecError {
    fn from(error: ParseError) -> Self {
        Self::new(ExecErrorKind::Other, error.0)
    }
}

//! The errors of parsing and rendering.

use alloc::{boxed::Box, format, string::String};

/// A template syntax error, with Go's message: `template: name:line: reason`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("template: {}:{}: {}", .0.source, .0.line, .0.cause)]
pub struct ParseError(Box<SyntaxError>);

/// The parts of a [`ParseError`], boxed to keep the frames of the recursive parser small.
#[derive(Clone, Debug, PartialEq, Eq)]
struct SyntaxError {
    source: String,
    line: usize,
    cause: String,
}

impl ParseError {
    pub(super) fn new(source: &str, line: usize, cause: &str) -> Self {
        Self(Box::new(SyntaxError { source: source.into(), line, cause: cause.into() }))
    }

    /// Returns the line of the error in the source called `name`.
    pub fn line(&self, name: &str) -> Option<u32> {
        u32::try_from(self.0.line).ok().filter(|_| self.0.source == name)
    }
}

/// A rendering error, with Go's message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{}", .parts.prefix, .parts.cause)]
pub struct ExecError {
    kind: ExecErrorKind,
    parts: Box<MessageParts>,
}

/// The parts of an [`ExecError`], boxed to keep the result of each evaluation small.
#[derive(Clone, Debug, PartialEq, Eq)]
struct MessageParts {
    /// The start of the message, with the source location.
    prefix: String,
    cause: String,
    /// The name of the template that was running; empty if it has none.
    template: String,
}

/// The causes of an [`ExecError`] that callers treat differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ExecErrorKind {
    Limit,
    UndefinedTemplate,
    Other,
}

impl ExecError {
    /// Creates an error whose message is `prefix` followed by `cause`.
    pub(super) fn new(kind: ExecErrorKind, prefix: String, cause: String) -> Self {
        Self { kind, parts: Box::new(MessageParts { prefix, cause, template: String::new() }) }
    }

    /// Adds the name of the template that was running.
    pub(super) fn inside(mut self, template: &str) -> Self {
        self.parts.template = template.into();
        self
    }

    /// Returns the cause without its source location, for a text with little space. It names the
    /// called template in which the error is.
    pub fn brief(&self) -> String {
        let MessageParts { cause, template, .. } = &*self.parts;
        if template.is_empty() { cause.clone() } else { format!("{cause}, in {template}") }
    }

    /// Returns whether the rendering exceeded its [`Limits`](crate::Limits), which means that it
    /// was expensive.
    pub fn is_limit(&self) -> bool {
        self.kind == ExecErrorKind::Limit
    }

    /// Returns whether an action calls a template that is not defined, which a missing template
    /// file explains.
    pub fn is_undefined_template(&self) -> bool {
        self.kind == ExecErrorKind::UndefinedTemplate
    }
}

impl From<ParseError> for ExecError {
    fn from(error: ParseError) -> Self {
        let SyntaxError { source, line, cause } = *error.0;
        Self::new(ExecErrorKind::Other, format!("template: {source}:{line}: "), cause)
    }
}

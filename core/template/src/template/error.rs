//! The errors of parsing and rendering.

use alloc::string::String;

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
#[error("{0}")]
pub struct ExecError(pub(crate) String);

impl ExecError {
    /// Returns whether the rendering exceeded its [`Limits`](super::Limits), which means that it
    /// was expensive.
    pub fn is_limit(&self) -> bool {
        self.0.contains(">: exceeded ")
    }
}

impl From<ParseError> for ExecError {
    fn from(error: ParseError) -> Self {
        Self(error.0)
    }
}

//! The outcome of a delivery attempt.

use alloc::string::{String, ToString as _};
use core::fmt;

pub use campana_base::metric::FailureReason;

/// How one attempt ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The server accepted the notification.
    Delivered,
    /// The attempt failed and may be retried.
    Retry {
        /// The error message, without secrets.
        error: String,
        /// The class for metrics.
        cause: FailureReason,
        /// How long the server asked the client to wait.
        retry_after: Option<core::time::Duration>,
    },
    /// The attempt failed permanently.
    Fail {
        /// The error message, without secrets.
        error: String,
        /// The class for metrics.
        cause: FailureReason,
    },
}

impl Outcome {
    /// Prepends `prefix` to the error message, if there is one.
    #[must_use]
    pub fn with_prefix(mut self, prefix: &str) -> Self {
        match &mut self {
            Self::Delivered => {}
            Self::Retry { error, .. } | Self::Fail { error, .. } => error.insert_str(0, prefix),
        }
        self
    }

    /// Sets the class of the error, if there is one.
    #[must_use]
    pub const fn with_cause(mut self, new: FailureReason) -> Self {
        match &mut self {
            Self::Delivered => {}
            Self::Retry { cause, .. } | Self::Fail { cause, .. } => *cause = new,
        }
        self
    }
}

/// Returns a permanent failure.
pub fn fail(error: impl fmt::Display) -> Outcome {
    Outcome::Fail { error: error.to_string(), cause: FailureReason::Other }
}

/// Returns a retryable failure.
pub fn retry(error: impl fmt::Display) -> Outcome {
    Outcome::Retry { error: error.to_string(), cause: FailureReason::Other, retry_after: None }
}

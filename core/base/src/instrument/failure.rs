//! The classes of failed notifications.

/// Why a notification failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FailureReason {
    /// None of the others, such as a connection that could not be opened.
    Other,
    /// The receiver responded with a 4xx status.
    ClientError,
    /// The receiver responded with a 5xx status.
    ServerError,
    /// The group was removed, or a reload or a shutdown interrupted the notification.
    ContextCanceled,
    /// The flush timed out.
    ContextDeadlineExceeded,
    /// The receiver responded with 401 or 403.
    AuthError,
    /// The receiver responded with 429.
    RateLimited,
}

impl FailureReason {
    /// All reasons.
    pub const ALL: [Self; 7] = [
        Self::Other,
        Self::ClientError,
        Self::ServerError,
        Self::ContextCanceled,
        Self::ContextDeadlineExceeded,
        Self::AuthError,
        Self::RateLimited,
    ];

    /// Returns the reason of an HTTP status that is not a success.
    pub const fn of_status(status: u16) -> Self {
        match status {
            401 | 403 => Self::AuthError,
            429 => Self::RateLimited,
            400..=499 => Self::ClientError,
            500..=599 => Self::ServerError,
            _ => Self::Other,
        }
    }

    /// Returns the value of the label `reason`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Other => "other",
            Self::ClientError => "clientError",
            Self::ServerError => "serverError",
            Self::ContextCanceled => "contextCanceled",
            Self::ContextDeadlineExceeded => "contextDeadlineExceeded",
            Self::AuthError => "authError",
            Self::RateLimited => "rateLimited",
        }
    }
}

//! The classes of failed notifications.

/// Why a notification failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FailureReason {
    /// None of the others.
    Other,
    /// The receiver responded with a 4xx status.
    ClientError,
    /// The receiver responded with a 5xx status.
    ServerError,
    /// The group was removed, or a reload or a shutdown interrupted the notification.
    ContextCanceled,
    /// The flush timed out, or the integration's own `timeout` was reached.
    ContextDeadlineExceeded,
    /// The receiver responded with 401 or 403.
    AuthError,
    /// The receiver responded with 429.
    RateLimited,
    /// A setting is unusable once it is rendered, such as an empty key.
    ConfigError,
    /// Never occurs in campana. Its series exist for parity with Alertmanager.
    EncodingError,
    /// A file of the integration could not be read.
    FileReadError,
    /// Never occurs in campana. Its series exist for parity with Alertmanager.
    MissingContext,
    /// The request could not be built or sent, or got no response.
    RequestError,
    /// The template of a required field failed.
    TemplateError,
}

impl FailureReason {
    /// All reasons, in the order of their declaration.
    pub const ALL: [Self; 13] = [
        Self::Other,
        Self::ClientError,
        Self::ServerError,
        Self::ContextCanceled,
        Self::ContextDeadlineExceeded,
        Self::AuthError,
        Self::RateLimited,
        Self::ConfigError,
        Self::EncodingError,
        Self::FileReadError,
        Self::MissingContext,
        Self::RequestError,
        Self::TemplateError,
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
            Self::ConfigError => "configError",
            Self::EncodingError => "encodingError",
            Self::FileReadError => "fileReadError",
            Self::MissingContext => "missingContext",
            Self::RequestError => "requestError",
            Self::TemplateError => "templateError",
        }
    }
}

//! The `reason` of a failed notification in metrics and logs.
//!
//! [`FailureReason`] and the outcomes that carry it were released as exhaustive types. So the
//! reasons that Alertmanager 0.35 has split off `other` are recognized by the start of the error,
//! which campana writes itself. A process test provokes each of them.

use super::FailureReason;
use crate::notify::render::TEMPLATE_ERROR;

/// The values besides those of [`FailureReason`]. `encodingError` and `missingContext` cannot
/// occur, and are exported as zero.
pub(super) const SPECIFIC: [&str; 6] = [
    "configError",
    "encodingError",
    "fileReadError",
    "missingContext",
    "requestError",
    "templateError",
];

/// Returns the reason of an integration's error.
pub(crate) fn reason_of(integration: &str, cause: FailureReason, error: &str) -> &'static str {
    let begins = |start| error.starts_with(start);
    match integration {
        _ if cause != FailureReason::Other => cause.as_str(),
        "pagerduty" | "wechat" if begins(TEMPLATE_ERROR) => "templateError",
        "pagerduty" if begins("unable to read ") => "fileReadError",
        "pagerduty" if begins("routing key ") || begins("service key ") => "configError",
        "pagerduty" if begins("failed to post ") || begins("Post ") => {
            match error.contains("configured pagerduty timeout reached") {
                true => FailureReason::ContextDeadlineExceeded.as_str(),
                false => "requestError",
            }
        }
        _ => cause.as_str(),
    }
}

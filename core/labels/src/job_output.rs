//! The annotation with the output of a failed job, which history and SMS leave out.

use crate::Labels;

/// The name of the alerts of all heartbeats.
pub const HEARTBEAT_ALERT: &str = "HeartbeatMissing";

/// The annotation of those alerts with the output of a job.
pub const OUTPUT_ANNOTATION: &str = "output";

/// Returns the annotations of an alert without the output of a job, or `None` if they have none.
pub fn without_output(labels: &Labels, annotations: &Labels) -> Option<Labels> {
    (labels.get("alertname") == Some(HEARTBEAT_ALERT)
        && annotations.get(OUTPUT_ANNOTATION).is_some())
    .then(|| annotations.filter(|name| name != OUTPUT_ANNOTATION))
}

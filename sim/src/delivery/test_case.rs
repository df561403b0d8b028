//! The input of one run.

use crate::schedule::Schedule;

/// A schedule, and the settings for it that only campana has.
#[derive(Clone, Debug)]
pub(super) struct TestCase {
    pub(super) schedule: Schedule,
    /// `on_failure.after`, if the receiver has a fallback receiver.
    pub(super) fallback_after: Option<f64>,
}

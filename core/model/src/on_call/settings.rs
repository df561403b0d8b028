//! The settings of acknowledgements and escalations, as the extensions file gives them.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_labels::Matchers;

/// The default of `acknowledgements.duration`: one shift.
pub const ACKNOWLEDGEMENT_DURATION: Duration = Duration::from_secs(8 * 3600);

/// The default of `acknowledgements.max_duration`: a long weekend. A longer one is rejected.
pub const ACKNOWLEDGEMENT_DURATION_MAX: Duration = Duration::from_secs(4 * 24 * 3600);

/// The durations of acknowledgements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcknowledgementSettings {
    /// The duration of an acknowledgement that does not give one.
    pub duration: Duration,
    /// The longest duration that an acknowledgement may give.
    pub max_duration: Duration,
}

impl Default for AcknowledgementSettings {
    fn default() -> Self {
        Self { duration: ACKNOWLEDGEMENT_DURATION, max_duration: ACKNOWLEDGEMENT_DURATION_MAX }
    }
}

/// The steps that follow a notification to a receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Escalation {
    /// The receiver whose first notification starts the count.
    pub receiver: Arc<str>,
    /// The alerts that escalate; without matchers, all.
    pub matchers: Matchers,
    /// The steps, in the order of their times; never empty. With `repeat`, the last one notifies
    /// the first receiver again.
    pub steps: Vec<EscalationStep>,
    /// The period with which all steps recur.
    pub repeat: Option<Duration>,
    /// From which other alerts an alert takes over the timer.
    pub per: Per,
}

/// From which other alerts of its group an alert takes over the timer of an escalation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Per {
    /// From none: `per: alert`.
    Alert,
    /// From an unattended alert that it replaces.
    #[default]
    Replacement,
    /// From all unattended alerts: `per: group`.
    Group,
}

/// One step of an escalation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EscalationStep {
    /// The time from the start of the count.
    pub after: Duration,
    /// The receiver to notify.
    pub receiver: Arc<str>,
}

//! The order of notifications that wait for the same service or phone.

use campana_base::time::Instant;
use campana_labels::Severity;

use super::audience::Audience;
use crate::delivery::Plan;

/// The order in a queue: severity, then age. The lowest value goes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Urgency {
    pub(crate) severity: Severity,
    pub(crate) since: Instant,
}

impl Urgency {
    /// Returns the urgency of a notification that has been pending `since` a time.
    pub(crate) fn of(plan: &Plan, since: Instant) -> Self {
        Self { severity: plan.severity(), since }
    }
}

/// The importance of a call.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Priority {
    pub(crate) urgency: Urgency,
    /// Whether it only goes to numbers that lack what others have got. It gives way to pages.
    pub(crate) is_follow_up: bool,
}

impl Priority {
    pub(crate) fn new(urgency: Urgency, audience: Option<&Audience>) -> Self {
        Self { urgency, is_follow_up: audience.is_some_and(Audience::is_follow_up) }
    }
}

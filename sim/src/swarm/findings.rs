//! The results of the checkers.

use std::collections::BTreeMap;

use super::causes::Cause;
use crate::compare::Report;

/// The results of the checkers.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// The number of notifications that the receivers accepted.
    pub delivered: usize,
    /// The counts of the comparison with the reference model.
    pub comparison: Report,
    /// Duplicate notifications, by cause.
    pub duplicates: BTreeMap<Cause, usize>,
    /// Alerts notified as firing after their resolution without a new episode, by cause.
    pub flaps: BTreeMap<Cause, usize>,
    /// Firing alerts that were notified as resolved, although the sender must have known better.
    pub false_resolutions: usize,
    /// Firing alerts that were notified as resolved by a sender that could not know better.
    pub uninformed_resolutions: usize,
    /// A description of each violation.
    pub problems: Vec<String>,
}

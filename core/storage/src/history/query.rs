//! The criteria of a history query.

use alloc::{string::String, vec::Vec};

use campana_base::time::Timestamp;
use campana_labels::{Labels, Matcher, Regex};

/// A history query.
#[derive(Clone, Debug, Default)]
pub struct HistoryFilter {
    /// The start of the period.
    pub since: Timestamp,
    /// The end of the period; `None` means now.
    pub until: Option<Timestamp>,
    /// The matchers that alerts must satisfy. A notification needs one such alert.
    pub matchers: Vec<Matcher>,
    /// The pattern that the notified receiver must match.
    pub receiver: Option<Regex>,
    /// Words that must occur in labels, annotations, names or comments, ignoring case.
    pub words: Vec<String>,
    /// The kinds of events to return; empty means all.
    pub kinds: Vec<String>,
    /// Alerts with this fingerprint only.
    pub fingerprint: Option<u64>,
    /// The number of results to skip, starting from the newest.
    pub skip: usize,
    /// The maximum number of results.
    pub limit: usize,
}

impl HistoryFilter {
    /// Returns whether the query restricts alerts by matchers or by fingerprint.
    pub const fn is_about_some(&self) -> bool {
        !self.matchers.is_empty() || self.fingerprint.is_some()
    }

    /// Returns whether labels satisfy all matchers.
    pub fn matches(&self, labels: &Labels) -> bool {
        self.matchers.iter().all(|matcher| matcher.matches(labels))
    }

    /// Returns the start and end of the period, as precise as the times of events are.
    pub fn span(&self) -> (Timestamp, Timestamp) {
        (Timestamp::from_micros(self.since.as_micros()), self.until.unwrap_or(Timestamp::MAX))
    }
}

//! The severity of an alert, from its `severity` label.

use crate::Labels;

/// The severity of an alert. Alerts are notified and displayed in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// Someone must be paged.
    Critical,
    /// Something is broken.
    Error,
    /// Something needs attention soon, or the severity is missing or unknown.
    Warning,
    /// Informational.
    Info,
}

impl Severity {
    /// Parses a label value. An unknown value counts as a warning.
    pub fn parse(word: &str) -> Self {
        const WORDS: [(Severity, &[&str]); 3] = [
            (
                Severity::Critical,
                &["critical", "crit", "page", "emergency", "fatal", "disaster", "p1", "sev1"],
            ),
            (Severity::Error, &["error", "high", "major", "p2", "sev2"]),
            (
                Severity::Info,
                &["info", "information", "informational", "none", "low", "debug", "notice"],
            ),
        ];
        let is_one = |words: &[&str]| words.iter().any(|known| known.eq_ignore_ascii_case(word));
        WORDS.iter().find(|(_, words)| is_one(words)).map_or(Self::Warning, |(found, _)| *found)
    }

    /// Returns the severity of a label set.
    pub fn of(labels: &Labels) -> Self {
        labels.get("severity").map_or(Self::Warning, Self::parse)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn label_values_map_to_ordered_severities() {
        let of = |word: &str| Severity::of(&Labels::from_pairs([("severity", word)]));
        assert_eq!(of("Critical"), Severity::Critical);
        assert_eq!(of("none"), Severity::Info);
        assert_eq!(
            [of("warning"), of("odd"), Severity::of(&Labels::empty())],
            [Severity::Warning; 3]
        );
        assert!(Severity::Critical < Severity::Info);
    }
}

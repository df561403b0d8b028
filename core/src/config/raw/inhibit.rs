//! `inhibit_rules[]`.

use alloc::{borrow::ToOwned as _, string::String, vec::Vec};

use super::fields::{add_matchers, add_pairs, equal_map, label_names, regex_map};
use crate::{
    label::Matcher,
    schema::{Context, keys},
    yaml::{Abort, Cursor},
};

/// An inhibition rule as written.
#[derive(Debug, Default)]
pub struct InhibitRule {
    /// `name`.
    pub name: String,
    /// The matchers that select the inhibiting alerts.
    pub source: Side,
    /// The matchers that select the muted alerts.
    pub target: Side,
    /// `equal`.
    pub equal: Vec<String>,
}

/// The three forms of matchers on one side of a rule; all that are given must match.
#[derive(Debug, Default)]
pub struct Side {
    /// `*_match` (deprecated), sorted.
    pub equal: Vec<(String, String)>,
    /// `*_match_re` (deprecated), sorted.
    pub regex: Vec<(String, String)>,
    /// `*_matchers`, sorted.
    pub matchers: Vec<Matcher>,
}

keys! {
    /// Mutes target alerts while a source alert fires. An alert that matches both sides is not
    /// inhibited by an alert that also matches both sides.
    pub(super) RuleKeys as "inhibit_rule" {
        /// Name that identifies the rule in recorded events.
        "name": "string",
        /// Deprecated; use `source_matchers`. Labels that must have exactly these values.
        "source_match": {"string"},
        /// Deprecated; use `source_matchers`. Labels that must match these regular expressions.
        "source_match_re": {"string"},
        /// Matchers that select the inhibiting alerts; all must match.
        "source_matchers": ["matcher"],
        /// Deprecated; use `target_matchers`. Labels that must have exactly these values.
        "target_match": {"string"},
        /// Deprecated; use `target_matchers`. Labels that must match these regular expressions.
        "target_match_re": {"string"},
        /// Matchers that select the muted alerts; all must match.
        "target_matchers": ["matcher"],
        /// Labels that must have the same value in source and target. A label that both lack counts
        /// as equal.
        "equal": ["string"],
    }
}

/// Reads one rule. Null gives the empty rule, as in Alertmanager.
///
/// # Errors
/// A value is invalid; parsing stops at the first one.
pub fn read(at: &Cursor<'_>, context: &Context<'_>) -> Result<InhibitRule, Abort> {
    let mut rule = InhibitRule::default();
    at.fields(RuleKeys::NAMES, |key, at| {
        match key {
            "name" => rule.name = at.text().unwrap_or_default().to_owned(),
            "source_match" => add_pairs(&mut rule.source.equal, equal_map(&at)?, &at),
            "source_match_re" => add_pairs(&mut rule.source.regex, regex_map(&at)?, &at),
            "source_matchers" => add_matchers(&mut rule.source.matchers, &at, context)?,
            "target_match" => add_pairs(&mut rule.target.equal, equal_map(&at)?, &at),
            "target_match_re" => add_pairs(&mut rule.target.regex, regex_map(&at)?, &at),
            "target_matchers" => add_matchers(&mut rule.target.matchers, &at, context)?,
            "equal" => rule.equal = label_names(&at, context, "equal")?,
            _ => {}
        }
        Ok(())
    })?;
    if rule.target.is_empty() && rule.source.is_empty() {
        context.warn(at, "an inhibition rule without any matcher lets every alert mute others");
    }
    Ok(rule)
}

impl Side {
    /// Returns whether this side has no matchers.
    pub fn is_empty(&self) -> bool {
        self.equal.is_empty() && self.regex.is_empty() && self.matchers.is_empty()
    }
}

//! `inhibit_rules[]`.

use alloc::{borrow::ToOwned as _, string::String, vec::Vec};

use campana_client::schema::{Context, keys};
use campana_labels::Matcher;
use campana_yaml::{Abort, Cursor};

use super::fields::{add_matchers, add_pairs, equal_map, label_names, regex_map};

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
    pub(super) RuleKey as "inhibit_rule" {
        /// Name that identifies the rule in recorded events.
        Name = "name": "string",
        /// Deprecated; use `source_matchers`. Labels that must have exactly these values.
        SourceMatch = "source_match": {"string"},
        /// Deprecated; use `source_matchers`. Labels that must match these regular expressions.
        SourceMatchRe = "source_match_re": {"string"},
        /// Matchers that select the inhibiting alerts; all must match.
        SourceMatchers = "source_matchers": ["matcher"],
        /// Deprecated; use `target_matchers`. Labels that must have exactly these values.
        TargetMatch = "target_match": {"string"},
        /// Deprecated; use `target_matchers`. Labels that must match these regular expressions.
        TargetMatchRe = "target_match_re": {"string"},
        /// Matchers that select the muted alerts; all must match.
        TargetMatchers = "target_matchers": ["matcher"],
        /// Labels that must have the same value in source and target. A label that both lack counts
        /// as equal.
        Equal = "equal": ["string"],
    }
}

/// Reads one rule. Null gives the empty rule, as in Alertmanager.
///
/// # Errors
/// A value is invalid; parsing stops at the first one.
pub fn read(at: &Cursor<'_>, context: &Context<'_>) -> Result<InhibitRule, Abort> {
    let mut rule = InhibitRule::default();
    at.section(|key: RuleKey, at| {
        match key {
            RuleKey::Name => rule.name = at.text().unwrap_or_default().to_owned(),
            RuleKey::SourceMatch => add_pairs(&mut rule.source.equal, equal_map(&at)?, &at),
            RuleKey::SourceMatchRe => add_pairs(&mut rule.source.regex, regex_map(&at)?, &at),
            RuleKey::SourceMatchers => add_matchers(&mut rule.source.matchers, &at, context)?,
            RuleKey::TargetMatch => add_pairs(&mut rule.target.equal, equal_map(&at)?, &at),
            RuleKey::TargetMatchRe => add_pairs(&mut rule.target.regex, regex_map(&at)?, &at),
            RuleKey::TargetMatchers => add_matchers(&mut rule.target.matchers, &at, context)?,
            RuleKey::Equal => rule.equal = label_names(&at, context, "equal")?,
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

//! Replaces the label values of an incident with aliases, without changing who is notified.

use std::collections::{BTreeMap, BTreeSet};

use campana_config::Config;
use campana_core::label::{Labels, Matcher, Matchers, Op};
use campana_integrations::data::quote_meta;

use super::{Incident, IncidentEvent, matchers};

impl Incident {
    /// Replaces the values in labels and silences, and notes everything that stays real. A test has
    /// no authors, comments or annotations.
    pub(super) fn anonymise(&mut self, config: &Config) {
        let mut aliases = Aliases { deciding: matchers(config), ..Aliases::default() };
        for labels in self.labels() {
            let pairs: Vec<_> =
                labels.iter().map(|(name, it)| (name, aliases.of(name, it))).collect();
            *labels = Labels::from_pairs(pairs);
        }
        for (_, event) in &mut self.events {
            let IncidentEvent::Silenced(silence) = event else { continue };
            for set in &mut silence.matcher_sets {
                *set = Matchers::sorted(set.iter().map(|it| aliases.matcher(it)).collect());
            }
        }
        if !aliases.kept.is_empty() {
            let kept: Vec<String> = aliases.kept.into_iter().collect();
            self.notes.push(format!(
                "these values are not anonymised, because the configuration matches on them: {}",
                kept.join(", ")
            ));
        }
        self.notes.push(
            "not anonymised either: times, label names, and the configuration's routes, inhibit rules, time \
             intervals and receiver names"
                .to_owned(),
        );
        if config.extensions().file.is_some() {
            self.notes.push("the on-call settings of the extensions are not anonymised".to_owned());
        }
    }
}

#[derive(Default)]
struct Aliases {
    /// The matchers of the configuration.
    deciding: Vec<Matcher>,
    /// The alias of each value, by label name.
    names: BTreeMap<String, BTreeMap<String, String>>,
    /// The labels that are their own alias.
    kept: BTreeSet<String>,
}

impl Aliases {
    /// Returns the alias of a value. It is the value itself if a matcher would notice the change.
    fn of(&mut self, name: &str, value: &str) -> String {
        let values = self.names.entry(name.to_owned()).or_default();
        let alias = format!("{name}-{}", values.len() + 1);
        let known = values.entry(value.to_owned()).or_insert_with(|| {
            let notices = |it: &Matcher| {
                it.name() == name
                    && it.matches_value(value.as_bytes()) != it.matches_value(alias.as_bytes())
            };
            if !self.deciding.iter().any(notices) {
                return alias;
            }
            self.kept.insert(format!("{name}={value}").escape_debug().to_string());
            value.to_owned()
        });
        known.clone()
    }

    /// Returns a matcher that selects the aliases of the values which `matcher` selects.
    fn matcher(&mut self, matcher: &Matcher) -> Matcher {
        let (name, op) = (matcher.name(), matcher.op());
        let is_negated = matches!(op, Op::NotEqual | Op::NotRegex);
        let known = self.names.get(name).into_iter().flatten();
        let all = known.map(|(value, alias)| (&**value, &**alias)).chain([("", "")]);
        let found = all.filter(|(value, _)| matcher.matches_value(value.as_bytes()) != is_negated);
        let found: BTreeSet<&str> = found.map(|(_, alias)| alias).collect();
        let value = match found.first() {
            None => format!("{name}-0"),
            Some(_) if op.is_regex() => {
                found.iter().map(|it| quote_meta(it)).collect::<Vec<_>>().join("|")
            }
            Some(alias) => (*alias).to_owned(),
        };
        let value = if found.is_empty() && op.is_regex() { quote_meta(&value) } else { value };
        Matcher::new(name, op, &value).expect("a list of quoted values is a regular expression")
    }
}

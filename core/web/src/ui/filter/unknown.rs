//! Warnings about unknown names in filters. Without one, an empty list reads as "all is well".
//!
//! Such a filter is still applied: anybody can acknowledge, and history has names that a reload has
//! removed.

use alloc::{format, string::String, vec::Vec};

use campana_labels::{Labels, Matcher};
use campana_snapshot::View;

use super::{AtFilter, Filters, STATES, is_person};
use crate::ui::formatting::short;

impl Filters {
    /// Returns a warning for each unknown name. `alerts` are those that the page has searched.
    pub(in crate::ui) fn unknown_names<'a>(
        &self,
        view: &View,
        alerts: impl Iterator<Item = &'a Labels>,
    ) -> Vec<String> {
        let names = self.at_filters.iter().filter_map(|(_, filter)| match filter {
            AtFilter::Person { name, .. } => person_warning(view, name),
            AtFilter::Receiver(matcher) => receiver_warning(view, matcher),
            _ => None,
        });
        let mut labels = Vec::from_iter(
            self.matchers
                .iter()
                .filter_map(|matcher| Some((matcher, label_warning(view, matcher)?))),
        );
        for alert in alerts {
            if labels.is_empty() {
                break;
            }
            labels.retain(|(matcher, _)| {
                alert.get(matcher.name()).is_none() || !matcher.matches(alert)
            });
        }
        names.chain(labels.into_iter().map(|(_, warning)| warning)).collect()
    }
}

/// Returns the warning for a name that no person has.
fn person_warning(view: &View, name: &str) -> Option<String> {
    (!is_person(view, name)).then(|| {
        format!(
            "Unknown person “{}”: the people in the extensions file do not include this name, so \
             no alert pages it.",
            short(name, 80)
        )
    })
}

/// Returns the warning for a matcher that names no receiver.
fn receiver_warning(view: &View, matcher: &Matcher) -> Option<String> {
    let is_named =
        |name: &str| matcher.matches_value(name.as_bytes()) == matcher.op().is_positive();
    let is_known = view.config.receivers.iter().any(|receiver| is_named(&receiver.name));
    (!is_known).then(|| unknown_receiver(matcher.value()))
}

/// Returns the warning for a name or a regex that matches no receiver.
pub(in crate::ui) fn unknown_receiver(name: &str) -> String {
    format!("Unknown receiver “{}”: the configuration has no such receiver.", short(name, 80))
}

/// Returns the warning for a label matcher that looks like an `@` filter, if it finds no label.
fn label_warning(view: &View, matcher: &Matcher) -> Option<String> {
    let (name, value) = (matcher.name(), matcher.value());
    let unknown = match name {
        "person" => person_warning(view, value),
        "receiver" => receiver_warning(view, matcher),
        "state" => (!STATES.contains(&value)).then(|| {
            format!("Unknown state “{}”: the states are {}.", short(value, 80), STATES.join(", "))
        }),
        _ => return None,
    };
    let advice = unknown.unwrap_or_else(|| format!("To filter by {name}, write @{name}."));
    Some(format!("{advice} The search was for a label “{name}”, and no alert has a matching one."))
}

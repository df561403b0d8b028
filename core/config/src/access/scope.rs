//! Scopes: the label values to which a grant limits silences and acknowledgements.

use alloc::{format, string::String, vec::Vec};

use campana_labels::{Labels, Matchers, Op, quote::quote};

/// Label names, each with its allowed values. An alert is within the scope if every one of these
/// labels has an allowed value. There is at least one label, and no value is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scope(pub Vec<(String, Vec<String>)>);

impl Scope {
    /// Returns the matchers that `set` lacks, or `None` if it matches only alerts within the scope.
    ///
    /// Only equality matchers count. The other matchers of a set can only narrow it, so they need
    /// no analysis.
    pub(crate) fn missing(&self, set: &Matchers) -> Option<String> {
        let is_present = |name: &str, values: &[String]| {
            let equalities = set.iter().filter(|it| it.op() == Op::Equal && it.name() == name);
            equalities.map(|it| it.value()).any(|value| values.iter().any(|it| it == value))
        };
        let missing: Vec<_> =
            self.0.iter().filter(|(name, values)| !is_present(name, values)).collect();
        (!missing.is_empty()).then(|| describe(&missing))
    }

    /// Returns whether an alert is within the scope.
    pub fn contains(&self, labels: &Labels) -> bool {
        self.0.iter().all(|(name, values)| values.iter().any(|it| labels.get(name) == Some(it)))
    }

    /// Returns the matchers that the scope requires, such as `team="db" or team="storage"`.
    pub fn describe(&self) -> String {
        describe(&Vec::from_iter(&self.0))
    }
}

fn describe(labels: &[&(String, Vec<String>)]) -> String {
    let label = |(name, values): &&(String, Vec<String>)| {
        let matchers: Vec<_> = values.iter().map(|it| format!("{name}={}", quote(it))).collect();
        let any = matchers.join(" or ");
        if labels.len() > 1 && values.len() > 1 { format!("({any})") } else { any }
    };
    labels.iter().map(label).collect::<Vec<_>>().join(" and ")
}

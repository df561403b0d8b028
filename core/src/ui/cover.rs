//! Finds matcher sets that select some alerts and no others.
//!
//! An acknowledgement is requested by matchers, but a page selects alerts by their receiver, their
//! state or a search too. It must not stop the escalation of an alert that the user did not see.

use alloc::{collections::BTreeMap, string::ToString as _, vec, vec::Vec};

use crate::{
    label::{Labels, Matcher, Matchers, Op},
    on_call::acknowledgement::ACKNOWLEDGEMENT_TEXT_BYTES_MAX,
    silence::MATCHERS_PER_SILENCE_MAX,
};

/// The alerts that satisfy some matchers, as those to select and the others.
#[derive(Default)]
struct Split<'a> {
    selected: Vec<&'a Labels>,
    others: Vec<&'a Labels>,
}

/// Returns matcher sets that match all of `selected` and none of `others`; `None` if they would
/// exceed the limits of an acknowledgement. All of `selected` satisfy `filter`, which is used
/// alone if that is enough. Every set has an equality matcher for each of the `required` labels.
pub(super) fn cover(
    filter: &[Matcher],
    required: &[&str],
    selected: Vec<&Labels>,
    mut others: Vec<&Labels>,
) -> Option<Vec<Matchers>> {
    let mut set = filter.to_vec();
    others.retain(|labels| set.iter().all(|it| it.matches(labels)));
    for (name, value) in selected.first()?.iter() {
        let narrows = set.is_empty() || others.iter().any(|it| it.get(name) != Some(value));
        if narrows && selected.iter().all(|it| it.get(name) == Some(value)) {
            set.push(Matcher::new(name, Op::Equal, value).ok()?);
            others.retain(|it| it.get(name) == Some(value));
        }
    }
    let (mut sets, mut bytes, mut count) = (Vec::new(), 0, 0);
    let mut open = vec![(set, Split { selected, others })];
    while let Some((set, split)) = open.pop() {
        let set = Matchers::new(set);
        let total = (bytes + set.to_string().len() + 1, count + set.len());
        if total.0 + open.len() > ACKNOWLEDGEMENT_TEXT_BYTES_MAX
            || total.1 + open.len() > MATCHERS_PER_SILENCE_MAX
        {
            return None;
        }
        let has = |name: &str| set.iter().any(|it| it.op() == Op::Equal && it.name() == name);
        let missing = required.iter().copied().find(|name| !has(name));
        if split.others.is_empty() && !set.is_empty() && missing.is_none() {
            (bytes, count) = total;
            sets.push(set);
            continue;
        }
        let name = missing.or_else(|| split.differing_label())?;
        for (value, part) in split.by_value(name).into_iter().rev() {
            let matcher = Matcher::new(name, Op::Equal, value).ok()?;
            open.push((set.iter().cloned().chain([matcher]).collect(), part));
        }
    }
    Some(sets)
}

impl<'a> Split<'a> {
    /// Returns a label in which the first selected alert differs from the first other one.
    fn differing_label(&self) -> Option<&'a str> {
        let first = *self.selected.first()?;
        let Some(&other) = self.others.first() else { return Some(first.iter().next()?.0) };
        let mut names = first.iter().chain(other.iter()).map(|(name, _)| name);
        names.find(|name| value(first, name) != value(other, name))
    }

    /// Partitions the alerts by the values that the selected ones have for a label.
    fn by_value(self, name: &str) -> BTreeMap<&'a str, Self> {
        let mut parts = BTreeMap::<_, Self>::new();
        for labels in self.selected {
            parts.entry(value(labels, name)).or_default().selected.push(labels);
        }
        for labels in self.others {
            if let Some(part) = parts.get_mut(value(labels, name)) {
                part.others.push(labels);
            }
        }
        parts
    }
}

/// Returns the value of a label as a matcher sees it.
fn value<'a>(labels: &'a Labels, name: &str) -> &'a str {
    labels.get(name).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use proptest::{collection, prelude::*};

    use super::*;

    proptest! {
        #[test]
        fn the_sets_match_exactly_the_selected_alerts(
            alerts in collection::btree_map(
                collection::btree_map("[a-d]", "[xy]", 1..4), any::<bool>(), 1..20,
            ),
            required in proptest::sample::subsequence(vec!["b", "d"], 0..=2),
        ) {
            let alerts: Vec<_> =
                alerts.into_iter().map(|(it, is_in)| (Labels::from_pairs(it), is_in)).collect();
            let part = |side| alerts.iter().filter(|it| it.1 == side).map(|it| &it.0).collect();
            let sets = cover(&[], &required, part(true), part(false)).unwrap_or_default();
            prop_assert!(!sets.iter().any(Matchers::is_empty));
            for name in required {
                prop_assert!(sets.iter().all(|set| set.iter().any(|it| it.name() == name)));
            }
            for (labels, is_selected) in &alerts {
                prop_assert_eq!(sets.iter().any(|set| set.matches(labels)), *is_selected);
            }
        }
    }

    #[test]
    fn a_selection_that_needs_too_many_matchers_has_no_cover() {
        let all: Vec<_> = (0..4000).map(|n| Labels::from_pairs([("n", n.to_string())])).collect();
        let every_other = |start, end| all[start..end].iter().step_by(2).collect();
        assert_eq!(
            cover(&[], &[], every_other(0, 40), every_other(1, 40)).map(|it| it.len()),
            Some(20)
        );
        assert_eq!(cover(&[], &[], every_other(0, 4000), every_other(1, 4000)), None);
    }
}

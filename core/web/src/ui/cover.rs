//! Finds matcher sets that select some alerts and no others.
//!
//! Acknowledgements and silences are requested by matchers, but a page selects alerts by their
//! receiver, their state or a search too. They must not cover an alert that the user did not see.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::ToString as _,
    vec,
    vec::Vec,
};

use campana_integrations::data::quote_meta;
use campana_labels::{Labels, Matcher, Matchers, Op};
use campana_model::{
    on_call::acknowledgement::ACKNOWLEDGEMENT_TEXT_BYTES_MAX, silence::MATCHERS_PER_SILENCE_MAX,
};
use campana_snapshot::View;

/// The maximum length of the values that one generated matcher lists. A label with more gets no
/// such matcher.
const VALUE_LIST_BYTES_MAX: usize = 400;

/// The maximum number of labels that [`compact_cover`] tries in each step, because each takes a
/// pass over the alerts. The others are left to [`cover`].
const COMPACT_LABELS_MAX: usize = 64;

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

/// Like [`cover`], but extends `set` with matchers that list values, because each further set
/// becomes a silence of its own. The `pinned` labels are limited to their values in `selected`,
/// even if that excludes none of `others`.
pub(super) fn compact_cover(
    mut set: Vec<Matcher>,
    pinned: &BTreeSet<&str>,
    required: &[&str],
    selected: Vec<&Labels>,
    mut others: Vec<&Labels>,
) -> Option<Vec<Matchers>> {
    let own = |name| selected.iter().map(|it| value(it, name)).collect::<BTreeSet<_>>();
    for &name in pinned.iter().take(COMPACT_LABELS_MAX) {
        set.extend(one_of(name, true, &own(name)).filter(|it| !set.contains(it)));
    }
    others.retain(|labels| set.iter().all(|it| it.matches(labels)));
    let all =
        others.iter().copied().chain(selected.first().copied().filter(|_| !others.is_empty()));
    let names: BTreeSet<&str> = all.flat_map(Labels::iter).map(|(name, _)| name).collect();
    let mut labels: Vec<_> =
        names.into_iter().take(COMPACT_LABELS_MAX).map(|name| (name, own(name))).collect();
    labels.sort_by_key(|(_, own)| own.len());
    for (name, own) in labels {
        let foreign: BTreeSet<_> =
            others.iter().map(|it| value(it, name)).filter(|it| !own.contains(it)).collect();
        let accepts = own.len() <= foreign.len();
        if let Some(matcher) = one_of(name, accepts, if accepts { &own } else { &foreign }) {
            others.retain(|it| matcher.matches(it));
            set.push(matcher);
        }
    }
    cover(&set, required, selected, others)
}

/// Returns the labels that decide which receivers get an alert.
pub(super) fn routing_labels(view: &View) -> impl Iterator<Item = &str> {
    let routes = view.config.tree.iter().map(|it| &it.matchers);
    let escalations = view.config.extensions().escalations.iter().map(|it| &it.matchers);
    routes.chain(escalations).flat_map(Matchers::iter).map(Matcher::name)
}

/// Returns the matcher that accepts, or rejects, exactly `values`; `None` if there are none or
/// they are too long.
fn one_of(name: &str, accepts: bool, values: &BTreeSet<&str>) -> Option<Matcher> {
    if values.iter().map(|it| it.len() + 1).sum::<usize>() > VALUE_LIST_BYTES_MAX {
        return None;
    }
    if values.len() <= 1 {
        return Matcher::new(name, if accepts { Op::Equal } else { Op::NotEqual }, values.first()?)
            .ok();
    }
    let pattern = values.iter().map(|it| quote_meta(it)).collect::<Vec<_>>().join("|");
    Matcher::new(name, if accepts { Op::Regex } else { Op::NotRegex }, &pattern).ok()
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
                collection::btree_map("[a-d]", "[xy.|]", 1..4), any::<bool>(), 1..20,
            ),
            required in proptest::sample::subsequence(vec!["b", "d"], 0..=2),
            pinned in proptest::option::of(proptest::sample::subsequence(vec!["a", "b"], 0..=2)),
        ) {
            let alerts: Vec<_> =
                alerts.into_iter().map(|(it, is_in)| (Labels::from_pairs(it), is_in)).collect();
            let part = |side| alerts.iter().filter(|it| it.1 == side).map(|it| &it.0).collect();
            let sets = match pinned.map(BTreeSet::from_iter) {
                Some(pinned) => compact_cover(vec![], &pinned, &required, part(true), part(false)),
                None => cover(&[], &required, part(true), part(false)),
            };
            let sets = sets.unwrap_or_default();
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

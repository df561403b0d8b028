//! Proposes the silence for a row of the alert list: one that mutes no alert outside the row.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_base::{hash::Fingerprint, json::Json};
use campana_config::access::Permission;
use campana_labels::{Labels, Matcher, Matchers, Op};
use campana_model::{alert::Entry, page_label::is_page, silence::is_too_broad};

use super::{
    conditions::write_set,
    context::Context,
    cover::{compact_cover, cover, routing_labels},
    filter::Filters,
    formatting::CHIP_LINK_MAX,
    problems::{Problem, Rows},
    seen,
};

/// The maximum length of a row's matcher sets, which are part of URLs. A row that needs more has
/// no one-click silence.
const ROW_MATCHERS_BYTES_MAX: usize = 2 * CHIP_LINK_MAX;

/// The maximum size of the labels that a row with one alert repeats as matchers, to keep the list
/// small. The script requests larger ones by the fingerprint.
const ALERT_LABELS_BYTES_MAX: usize = 128;

/// The silence of one row. That of a page by hand is empty, because no silence applies.
#[derive(Default)]
pub(super) struct RowSilence {
    /// The query parameter that fills the silence form; `None` if it would be too long.
    pub(super) prefill: Option<(&'static str, String)>,
    /// The matcher set of the one-click silence as JSON, or a list of several. `None` if no short
    /// sets select exactly the row's alerts.
    pub(super) json: Option<String>,
    /// The row's only alert. The one-click silence then has all its labels.
    pub(super) only: Option<Fingerprint>,
    /// The [token](seen::token) of the alerts that the one-click silence mutes.
    pub(super) seen: String,
}

/// The parameters of the list that decide which alerts a row has.
pub(super) struct Search<'a> {
    pub(super) filters: &'a Filters,
    pub(super) rows: &'a Rows,
    pub(super) has_receiver: bool,
}

impl Search<'_> {
    /// Returns the silence of each problem.
    pub(super) fn silences(&self, cx: Context<'_>, problems: &[Problem<'_>]) -> Vec<RowSilence> {
        // Most rows have the same label names, so one lookup finds the row that an alert matches.
        let names: BTreeSet<Vec<Arc<str>>> = problems
            .iter()
            .filter(|problem| !is_page(&problem.labels))
            .map(|it| it.labels.iter().map(|(name, _)| name.into()).collect())
            .collect();
        let mut matching: BTreeMap<&[u8], Vec<&Entry>> =
            problems.iter().map(|it| (it.labels.as_bytes(), Vec::new())).collect();
        let mut packed = Vec::new();
        for (_, entry) in cx.view.alerts.iter().filter(|it| !it.1.alert.is_resolved(cx.now)) {
            for names in &names {
                entry.alert.labels.pick_into(names, &mut packed);
                if let Some(alerts) = matching.get_mut(&*packed)
                    && !is_page(&entry.alert.labels)
                {
                    alerts.push(entry);
                }
            }
        }
        problems.iter().map(|it| self.silence(cx, it, &matching[it.labels.as_bytes()])).collect()
    }

    fn silence(&self, cx: Context<'_>, problem: &Problem<'_>, matching: &[&Entry]) -> RowSilence {
        if is_page(&problem.labels) {
            return RowSilence::default();
        }
        let own = problem.labels.iter().flat_map(|(name, it)| Matcher::new(name, Op::Equal, it));
        let searched =
            self.filters.matchers.iter().filter(|it| problem.labels.get(it.name()).is_none());
        let base: Vec<Matcher> = own.chain(searched.cloned()).collect();
        let mut shown = cx.entries(&problem.alerts);
        shown.retain(|it| cx.is_in_scope(Permission::Silence, &it.alert.labels));
        let hashes: BTreeSet<u64> = shown.iter().map(|it| it.nflog_hash).collect();
        let others = matching.iter().filter(|it| !hashes.contains(&it.nflog_hash));
        let others = others.map(|it| &it.alert.labels);
        let scope = cx.scope_labels(Permission::Silence);
        let sets = compact_cover(
            base.clone(),
            &self.pinned_labels(cx, problem, &shown),
            &scope,
            shown.iter().map(|it| &it.alert.labels).collect(),
            others.clone().collect(),
        );
        let sets = sets.filter(|it| prefill(it).is_some() && !it.iter().any(is_too_broad));
        let only = shown.first().filter(|_| shown.len() == 1);
        RowSilence {
            // Without exact sets, the form's preview shows the other alerts that match.
            prefill: prefill(sets.as_deref().unwrap_or(&[Matchers::new(base)])),
            json: sets
                .and_then(|sets| match only {
                    Some(it) => exact_sets(&it.alert.labels, &scope, others.collect()),
                    None => Some(sets),
                })
                .as_deref()
                .map(json),
            only: only.map(|it| it.fingerprint),
            seen: seen::token(&shown),
        }
    }

    /// Returns the labels whose current values replace the criteria that matchers cannot express,
    /// so that the silence does not mute later alerts outside the search.
    fn pinned_labels<'a>(
        &'a self,
        cx: Context<'a>,
        problem: &Problem<'_>,
        shown: &[&'a Entry],
    ) -> BTreeSet<&'a str> {
        let mut names = BTreeSet::new();
        let has_at_filter = self.filters.at_filters() > 0;
        if has_at_filter || self.has_receiver || problem.group.is_some() {
            names.extend(routing_labels(cx.view));
        }
        if let Rows::Labels(custom) = self.rows {
            names.extend(custom.iter().map(|it| &**it).filter(|it| cx.about.mode.allows_name(it)));
        }
        let implies_words = self.filters.finds(&problem.labels, &Labels::empty());
        if has_at_filter || !implies_words || problem.labels.is_empty() {
            names.extend(shown.iter().flat_map(|it| it.alert.labels.iter()).map(|(name, _)| name));
        }
        names
    }
}

/// Returns the matchers for all labels of an alert, and those that exclude `others`.
fn exact_sets(labels: &Labels, scope: &[&str], others: Vec<&Labels>) -> Option<Vec<Matchers>> {
    if labels.as_bytes().len() > ALERT_LABELS_BYTES_MAX {
        return None;
    }
    let all = labels.iter().flat_map(|(name, it)| Matcher::new(name, Op::Equal, it));
    cover(&Vec::from_iter(all), scope, Vec::from([labels]), others)
}

fn prefill(sets: &[Matchers]) -> Option<(&'static str, String)> {
    let text = sets.iter().map(Matchers::to_string).collect::<Vec<_>>().join("\n");
    let name = if sets.len() == 1 { "filter" } else { "filters" };
    (text.len() <= ROW_MATCHERS_BYTES_MAX).then_some((name, text))
}

fn json(sets: &[Matchers]) -> String {
    let mut json = Json::default();
    match sets {
        [set] => write_set(&mut json, set.as_slice()),
        _ => json.list(sets, |json, set| write_set(json, set.as_slice())),
    }
    json.text
}

//! Groups alerts into problems, the rows of the alert list.
//!
//! All matching alerts are counted, but only those on the current page are sorted and examined in
//! detail, because a page shows a few dozen out of possibly tens of thousands.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::cmp::{Ordering, Reverse};

use campana_base::{
    hash::{fnv1a, xxh64},
    id::{AlertId, RouteId},
    map::Map,
    time::Timestamp,
};
use campana_labels::Labels;
use campana_model::{
    alert::{Entry, firing},
    group::Group,
    page_label::PAGE_LABEL,
    route::GroupBy,
};
use campana_snapshot::{AlertFilter, AlertSummary, View};

use super::{context::Context, filter::Filters, formatting::severity_of};

/// The severity classes, most severe first.
pub(super) const SEVERITIES: [&str; 4] = ["critical", "warning", "info", "other"];

/// How alerts are grouped into rows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum Rows {
    /// Alerts with the same name that their routes notify together.
    #[default]
    Problems,
    /// Alerts with the same name.
    Names,
    /// The alerts of one notification group.
    Groups,
    /// One alert.
    Alerts,
    /// Alerts with the same values for user-selected labels.
    Labels(Vec<String>),
}

/// The order of the rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Order {
    /// The most severe first, then the newest.
    #[default]
    Worst,
    Newest,
    Largest,
}

/// Which alerts are shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum States {
    #[default]
    Firing,
    Silenced,
    Inhibited,
    Muted,
    All,
    /// A combination of states, as old links specify it: whether to show active, silenced,
    /// inhibited and muted alerts.
    Some([bool; 4]),
}

/// The tabs, each with its parameter value and its label.
pub(super) const TABS: [(States, &str, &str); 5] = [
    (States::Firing, "", "Firing"),
    (States::Silenced, "silenced", "Silenced"),
    (States::Inhibited, "inhibited", "Inhibited"),
    (States::Muted, "muted", "Muted"),
    (States::All, "all", "All"),
];

impl States {
    /// Returns whether an alert is shown. `muted` is whether all its groups are muted.
    const fn admit(self, seen: AlertSummary, muted: bool) -> bool {
        match self {
            Self::Firing => !seen.is_muted() && !muted,
            Self::Silenced => seen.is_silenced,
            Self::Inhibited => seen.is_inhibited,
            Self::Muted => muted,
            Self::All => true,
            Self::Some([active, silenced, inhibited, by_time]) => {
                (active || seen.is_muted() || muted)
                    && (silenced || !seen.is_silenced)
                    && (inhibited || !seen.is_inhibited)
                    && (by_time || !muted)
            }
        }
    }
}

/// One row of the alert list.
pub(super) struct Problem<'a> {
    /// The labels that identify the row.
    pub(super) labels: Labels,
    /// The notification group, if rows are groups.
    pub(super) group: Option<&'a Group>,
    /// The highest severity of its alerts, as an index into [`SEVERITIES`].
    pub(super) rank: usize,
    /// The newest of the most severe alerts. The row has its runbook and acknowledgement.
    pub(super) worst: AlertId,
    worst_since: Timestamp,
    /// The alert whose summary and age the row shows: the worst or, in [`Order::Newest`], the
    /// newest of all.
    pub(super) lead: AlertId,
    /// The start time of the lead alert.
    pub(super) since: Timestamp,
    /// Its alerts that are shown.
    pub(super) alerts: Vec<AlertId>,
    /// How many of those are silenced, and how many of the others are inhibited.
    pub(super) suppressed: (usize, usize),
    /// The tabs in which it appears, with one bit for each of [`TABS`].
    tabs: u8,
}

/// The rows and counts of the alert list.
#[derive(Default)]
pub(super) struct Gathered<'a> {
    /// The rows. See [`Self::sort`].
    pub(super) problems: Vec<Problem<'a>>,
    /// The number of problems in each of [`TABS`].
    pub(super) tabs: [usize; 5],
    /// The number of shown problems for each of [`SEVERITIES`].
    pub(super) ranks: [usize; 4],
    /// The alerts that are shown, each once.
    pub(super) alerts: Vec<AlertId>,
}

/// The filters and the grouping of the alert list.
pub(super) struct ListQuery<'a> {
    pub(super) filter: &'a AlertFilter,
    pub(super) filters: &'a Filters,
    pub(super) states: States,
    pub(super) rows: &'a Rows,
    pub(super) order: Order,
}

/// Selects the labels that group alerts into a problem.
///
/// Alerts form one problem if every receiver is notified of them together. A route that does not
/// group alerts is ignored if another route does. The alert name is always included.
#[derive(Default)]
pub(super) struct GroupingLabels {
    last: Option<(Arc<[RouteId]>, Names)>,
}

#[derive(Clone)]
enum Names {
    All,
    These(Vec<Arc<str>>),
}

impl GroupingLabels {
    /// Packs the alert's grouping labels into `out`.
    pub(super) fn pack(
        &mut self,
        view: &View,
        routes: &Arc<[RouteId]>,
        labels: &Labels,
        out: &mut Vec<u8>,
    ) {
        // Consecutive alerts usually have the same routes.
        if !self.last.as_ref().is_some_and(|(known, _)| Arc::ptr_eq(known, routes)) {
            self.last = Some((routes.clone(), names(view, routes)));
        }
        match &self.last {
            Some((_, Names::These(names))) => labels.pick_into(names, out),
            _ => {
                out.clear();
                out.extend_from_slice(labels.as_bytes());
            }
        }
    }
}

fn names(view: &View, routes: &[RouteId]) -> Names {
    let tree = view.config.tree.all();
    let mut common: Option<Vec<Arc<str>>> = None;
    // Skip routes that a reload has removed.
    for route in routes.iter().filter_map(|id| tree.get(id.0 as usize)) {
        if let GroupBy::Names(names) = &route.group_by {
            match &mut common {
                None => common = Some(names.clone()),
                Some(common) => common.retain(|name| names.contains(name)),
            }
        }
    }
    let Some(mut names) = common else { return Names::All };
    names.push("alertname".into());
    names.sort_unstable();
    names.dedup();
    Names::These(names)
}

/// Filters the alerts and groups them into rows.
pub(super) fn gather<'a>(cx: Context<'a>, query: &ListQuery<'_>) -> Gathered<'a> {
    let mut out = Gathered::default();
    let mut ranks = Ranks::default();
    let summaries = cx.view.summarize(query.filter, cx.now, |labels| ranks.of(labels));
    let muted = Muted::of(cx);
    let mut all: Vec<Problem<'a>> = Vec::new();
    let add =
        |all: &mut Vec<Problem<'a>>, at: usize, id: AlertId, entry: &Entry, seen: AlertSummary| {
            let is_muted = muted.has(id);
            let problem = &mut all[at];
            for (bit, (states, ..)) in TABS.iter().enumerate() {
                problem.tabs |= u8::from(states.admit(seen, is_muted)) << bit;
            }
            if !query.states.admit(seen, is_muted) {
                return false;
            }
            let (rank, since) = (usize::from(seen.class), firing::start(&entry.alert));
            let is_worst = problem.alerts.is_empty()
                || (rank, Reverse(since)) < (problem.rank, Reverse(problem.worst_since));
            if is_worst {
                (problem.rank, problem.worst, problem.worst_since) = (rank, id, since);
            }
            let is_lead = match query.order {
                Order::Newest if problem.alerts.is_empty() => true,
                Order::Newest => since > problem.since || (since == problem.since && is_worst),
                Order::Worst | Order::Largest => is_worst,
            };
            if is_lead {
                (problem.lead, problem.since) = (id, since);
            }
            problem.alerts.push(id);
            problem.suppressed.0 += usize::from(seen.is_silenced);
            problem.suppressed.1 += usize::from(seen.is_inhibited && !seen.is_silenced);
            true
        };
    let admits = |id: AlertId, seen: AlertSummary| {
        query.filters.admits(cx.view, id, seen, muted.has(id), cx.now)
    };
    if *query.rows == Rows::Groups {
        let routes = cx.view.chosen_routes(query.filter);
        for (_, group) in cx.view.groups.iter() {
            let is_chosen = routes.get(group.route.0 as usize).copied().unwrap_or(false);
            let at = all.len();
            for &id in group.members.iter() {
                let Some(seen) = summaries.of(id).filter(|seen| admits(id, *seen)) else {
                    continue;
                };
                let Some(entry) = cx.view.alerts.get(id.0) else { continue };
                if !is_chosen && !cx.view.is_escalated_to(query.filter, group.route, entry) {
                    continue;
                }
                if all.len() == at {
                    all.push(Problem::new(group.labels.clone(), Some(group)));
                }
                if add(&mut all, at, id, entry, seen) {
                    out.alerts.push(id);
                }
            }
        }
        out.alerts.sort_unstable();
        out.alerts.dedup();
    } else {
        let mut indexes: Map<u64, u32> = Map::new();
        let mut grouping = GroupingLabels::default();
        let mut names: Vec<Arc<str>> = match query.rows {
            Rows::Names => Vec::from(["alertname".into()]),
            Rows::Labels(names) => names.iter().map(|name| Arc::from(&**name)).collect(),
            _ => Vec::new(),
        };
        // A page by hand has its own row, so that the buttons of its original do not answer it.
        names.extend((!cx.view.hand_pages().is_empty()).then(|| PAGE_LABEL.into()));
        names.sort_unstable();
        let mut packed = Vec::new();
        for (id, entry) in cx.view.alerts.iter().map(|(id, entry)| (AlertId(id), entry)) {
            let Some(seen) = summaries.of(id).filter(|seen| admits(id, *seen)) else { continue };
            let labels = &entry.alert.labels;
            match query.rows {
                Rows::Problems => {
                    grouping.pack(cx.view, &cx.view.routes(id, entry), labels, &mut packed);
                }
                Rows::Names | Rows::Labels(_) => labels.pick_into(&names, &mut packed),
                Rows::Alerts | Rows::Groups => {
                    packed.clear();
                    packed.extend_from_slice(labels.as_bytes());
                }
            }
            let at = *indexes.get_or_insert_with(xxh64(&packed), || {
                all.push(Problem::new(Labels::from_packed(&packed), None));
                all.len() as u32 - 1
            });
            if add(&mut all, at as usize, id, entry, seen) {
                out.alerts.push(id);
            }
        }
    }
    for problem in &all {
        for (bit, count) in out.tabs.iter_mut().enumerate() {
            *count += usize::from(problem.tabs >> bit & 1);
        }
    }
    all.retain(|problem| !problem.alerts.is_empty());
    for problem in &all {
        out.ranks[problem.rank] += 1;
    }
    out.problems = all;
    out
}

impl Gathered<'_> {
    /// Sorts the first `count` rows into place.
    pub(super) fn sort(&mut self, order: Order, count: usize) {
        put_first(&mut self.problems, count, |a, b| {
            let newest = || b.since.cmp(&a.since).then_with(|| a.labels.cmp_by_set(&b.labels));
            match order {
                Order::Worst => a.rank.cmp(&b.rank).then_with(newest),
                Order::Newest => newest(),
                Order::Largest => b.alerts.len().cmp(&a.alerts.len()).then_with(newest),
            }
        });
    }
}

impl<'a> Problem<'a> {
    fn new(labels: Labels, group: Option<&'a Group>) -> Self {
        Self {
            labels,
            group,
            rank: SEVERITIES.len() - 1,
            lead: AlertId(0),
            worst: AlertId(0),
            worst_since: Timestamp::ZERO,
            since: Timestamp::ZERO,
            alerts: Vec::new(),
            suppressed: (0, 0),
            tabs: 0,
        }
    }

    /// Returns a short ID of the row, for links and for the browser's state.
    pub(super) fn id(&self, view: &View) -> String {
        let name = match self.group {
            Some(group) => {
                format!("{}|{}", view.config.tree.route(group.route).receiver, group.key)
            }
            None => self.labels.to_string(),
        };
        format!("{:016x}", fnv1a(name.as_bytes()))
    }

    /// Returns a digest of the row's firings, by which a refresh sees that they have changed.
    pub(super) fn version(&self, view: &View) -> String {
        let entries = self.alerts.iter().filter_map(|id| view.alerts.get(id.0));
        let digest = entries.fold(0, |digest, entry| {
            let start = entry.alert.starts_at.at.as_micros().cast_unsigned();
            digest ^ xxh64(&(entry.nflog_hash ^ start).to_le_bytes())
        });
        format!("{digest:016x}")
    }

    /// Sorts the first `count` alerts into place: the newest first, then the most severe.
    pub(super) fn sort(&mut self, view: &View, count: usize) {
        let mut ranks = Ranks::default();
        let entries = self.alerts.iter().filter_map(|&id| Some((id, view.alerts.get(id.0)?)));
        let keyed = entries.map(|(id, entry)| {
            ((Reverse(firing::start(&entry.alert)), ranks.of(&entry.alert.labels)), entry, id)
        });
        let mut keyed: Vec<_> = keyed.collect();
        put_first(&mut keyed, count, |(a, one, _), (b, other, _)| {
            a.cmp(b).then_with(|| one.alert.labels.cmp_by_set(&other.alert.labels))
        });
        self.alerts = keyed.into_iter().map(|(.., id)| id).collect();
    }

    /// Like [`sort`](Self::sort), but the first `count` alerts include the lead alert, which newer
    /// and less severe ones would otherwise hide.
    pub(super) fn sort_excerpt(&mut self, view: &View, count: usize) {
        self.sort(view, count);
        let lead = self.alerts.iter().position(|id| *id == self.lead);
        if let Some(lead) = lead.filter(|lead| count > 1 && *lead >= count) {
            self.alerts.swap(count - 1, lead);
        }
    }

    /// Returns the labels that all its alerts share.
    pub(super) fn shared(&self, view: &View) -> Labels {
        let entries = self.alerts.iter().filter_map(|id| view.alerts.get(id.0));
        shared_labels(entries.map(|entry| &entry.alert.labels))
    }
}

/// The alerts whose groups are all muted by time intervals.
struct Muted(Vec<u8>);

const IN_MUTED: u8 = 1;
const IN_UNMUTED: u8 = 2;

impl Muted {
    fn of(cx: Context<'_>) -> Self {
        let mut bits = Vec::new();
        let groups = || cx.view.groups.iter().map(|(_, group)| group);
        // The groups of a route share its intervals, so each route is checked only once.
        let tree = cx.view.config.tree.all().iter();
        let muted: Vec<bool> =
            tree.map(|route| !cx.view.config.muted_by(route, cx.now).is_empty()).collect();
        if !muted.contains(&true) {
            return Self(bits);
        }
        for group in groups() {
            let is_muted = muted.get(group.route.0 as usize) == Some(&true);
            for &id in group.members.iter() {
                let at = id.0 as usize;
                if bits.len() <= at {
                    bits.resize(at + 1, 0);
                }
                bits[at] |= if is_muted { IN_MUTED } else { IN_UNMUTED };
            }
        }
        Self(bits)
    }

    fn has(&self, id: AlertId) -> bool {
        self.0.get(id.0 as usize) == Some(&IN_MUTED)
    }
}

/// Maps alerts to indexes into [`SEVERITIES`]. Caches the last result, because consecutive alerts
/// often have the same severity.
#[derive(Default)]
struct Ranks<'a>(Option<(&'a [u8], u8)>);

impl<'a> Ranks<'a> {
    fn of(&mut self, labels: &'a Labels) -> u8 {
        const LAST: u8 = SEVERITIES.len() as u8 - 1;
        let value = labels.get_bytes(b"severity").or_else(|| labels.get_bytes(b"priority"));
        let Some(value) = value else { return LAST };
        if let Some((_, rank)) = self.0.filter(|(known, _)| *known == value) {
            return rank;
        }
        let rank = rank_of(severity_of(labels)) as u8;
        self.0 = Some((value, rank));
        rank
    }
}

/// Returns the index of a class in [`SEVERITIES`].
pub(super) fn rank_of(class: &str) -> usize {
    SEVERITIES.iter().position(|it| *it == class).unwrap_or(SEVERITIES.len() - 1)
}

/// Sorts the `count` smallest items to the front. The rest stay unordered.
fn put_first<T>(list: &mut [T], count: usize, mut cmp: impl FnMut(&T, &T) -> Ordering) {
    if count < list.len() {
        list.select_nth_unstable_by(count, &mut cmp);
    }
    let end = count.min(list.len());
    list[..end].sort_unstable_by(cmp);
}

/// The annotations that can serve as the headline, in order of preference.
const HEADLINES: [&str; 4] = ["summary", "title", "message", "description"];

/// Returns the name and the value of the annotation that serves as an alert's headline.
pub(super) fn headline(annotations: &Labels) -> Option<(&'static str, &str)> {
    let texts = HEADLINES.iter().filter_map(|name| Some((*name, annotations.get(name)?)));
    texts.into_iter().find(|(_, text)| !text.trim().is_empty())
}

/// Returns the labels that some label sets all have, with the same values.
pub(super) fn shared_labels<'a>(mut all: impl Iterator<Item = &'a Labels>) -> Labels {
    let Some(first) = all.next() else { return Labels::empty() };
    let mut shared: Vec<(&[u8], &[u8])> = first.iter_bytes().collect();
    for labels in all {
        // Both are sorted by name, so one pass compares them.
        let mut pairs = labels.iter_bytes().peekable();
        shared.retain(|pair| {
            while pairs.next_if(|it| it.0 < pair.0).is_some() {}
            pairs.next_if_eq(pair).is_some()
        });
    }
    first.filter(|name| shared.iter().any(|(it, _)| *it == name.as_bytes()))
}

/// Returns the `count` most severe alerts, the oldest first among equals.
pub(super) fn worst<'a>(entries: &[&'a Entry], count: usize) -> Vec<&'a Entry> {
    let key = |it: &Entry| {
        (rank_of(severity_of(&it.alert.labels)), firing::start(&it.alert), Reverse(it.fingerprint))
    };
    let mut keyed = Vec::from_iter(entries.iter().map(|it| (key(it), *it)));
    put_first(&mut keyed, count, |a, b| a.0.cmp(&b.0));
    keyed.into_iter().take(count).map(|it| it.1).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_partial_sort_matches_the_prefix_of_a_full_sort(
            list in proptest::collection::vec(0u8..50, 0..60), count in 0usize..70,
        ) {
            let mut ours = list.clone();
            put_first(&mut ours, count, Ord::cmp);
            let mut all = list;
            all.sort_unstable();
            let end = count.min(all.len());
            prop_assert_eq!(&ours[..end], &all[..end]);
            ours.sort_unstable();
            prop_assert_eq!(ours, all);
        }
    }
}

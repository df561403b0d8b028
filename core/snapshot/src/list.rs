//! Lists of alerts and groups for the API and the web UI.

use alloc::{sync::Arc, vec::Vec};
use core::{cmp::Ordering, ops::Range};

use campana_base::{
    hash::Fingerprint,
    id::{AlertId, GroupId, RouteId},
    map::Map,
    time::Timestamp,
};
use campana_integrations::data::key;
use campana_labels::{Labels, Matcher, Regex};
use campana_model::{alert::Entry, group::Group, inhibit, route::Route, silence};

use crate::{Muting, View};

/// Buffers that are reused between lookups to avoid allocation.
#[derive(Clone, Debug, Default)]
pub struct Scratch {
    pub(super) silences: silence::Scratch,
    pub(super) inhibition: inhibit::Scratch,
}

/// The number of alerts visited and of pairs compared between yields. Each takes a few tenths of a
/// millisecond.
const ALERTS_PER_YIELD: u32 = 1024;
const PAIRS_PER_YIELD: u32 = 16 * ALERTS_PER_YIELD;

/// Calls `yield_now` at a fixed interval of steps.
struct Yielder {
    every: u32,
    left: u32,
    yield_now: fn(),
}

impl Yielder {
    const fn every(steps: u32, yield_now: fn()) -> Self {
        Self { every: steps, left: steps, yield_now }
    }

    fn step(&mut self) {
        self.left -= 1;
        if self.left == 0 {
            self.left = self.every;
            (self.yield_now)();
        }
    }
}

/// A filter for alert lists.
#[derive(Clone, Debug)]
pub struct AlertFilter {
    /// Whether to list alerts that are neither silenced nor inhibited.
    pub active: bool,
    /// Whether to list silenced alerts.
    pub silenced: bool,
    /// Whether to list inhibited alerts.
    pub inhibited: bool,
    /// Whether to list groups that time intervals mute.
    pub muted: bool,
    /// Matchers that an alert's labels must all satisfy.
    pub matchers: Vec<Matcher>,
    /// A pattern that the name of one of the alert's receivers must match.
    pub receiver: Option<Regex>,
    /// Matchers that the labels of one of the alert's receivers must all satisfy.
    pub receiver_matchers: Vec<Matcher>,
}

impl Default for AlertFilter {
    /// Lists everything.
    fn default() -> Self {
        Self {
            active: true,
            silenced: true,
            inhibited: true,
            muted: true,
            matchers: Vec::new(),
            receiver: None,
            receiver_matchers: Vec::new(),
        }
    }
}

/// An alert with its muting status.
#[derive(Clone, Debug)]
pub struct Listed<'a> {
    /// The alert.
    pub entry: &'a Entry,
    /// The silences and the inhibiting alert that mute it.
    pub muting: Muting,
}

/// The alerts of a list, in list order.
///
/// The representation is compact, because a list can be long and is retained until the client has
/// read it. Alert data stays in the view, and data that alerts share is stored once.
#[derive(Clone, Debug, Default)]
pub struct Rows {
    rows: Vec<Row>,
    mutings: Vec<Muting>,
    paths: Paths,
}

/// An alert of a list.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    /// Its fingerprint.
    pub fingerprint: Fingerprint,
    /// The alert's index in the view.
    pub id: AlertId,
    /// Identifies the alert's list of routes: equal values mean equal lists.
    pub path: u32,
    /// The index into `mutings` plus one; 0 if the alert is not muted.
    muting: u32,
}

/// The status of an alert that is not muted.
const NOT_MUTED: &Muting = &Muting { silenced_by: Vec::new(), inhibited_by: None };

impl Rows {
    /// Returns the alerts.
    pub fn as_slice(&self) -> &[Row] {
        &self.rows
    }

    /// Returns the muting status of a listed alert.
    pub fn muting(&self, row: &Row) -> &Muting {
        let at = (row.muting as usize).checked_sub(1);
        at.and_then(|at| self.mutings.get(at)).unwrap_or(NOT_MUTED)
    }

    /// Returns the routes of an alert of the list, the last one first.
    pub fn routes_backwards(&self, row: &Row) -> impl Iterator<Item = RouteId> {
        self.paths.backwards(row.path)
    }

    fn push(&mut self, id: AlertId, entry: &Entry, muting: Muting) {
        let number = if muting.is_muted() {
            self.mutings.push(muting);
            self.mutings.len() as u32
        } else {
            0
        };
        let fingerprint = entry.fingerprint;
        let path = Paths::EMPTY;
        self.rows.push(Row { fingerprint, id, path, muting: number });
    }
}

/// Interned lists of routes. Each list is stored as a shorter list plus one route.
#[derive(Clone, Debug, Default)]
struct Paths {
    /// The prefix and the last route of each non-empty list.
    steps: Vec<(u32, RouteId)>,
    known: Map<(u32, RouteId), u32>,
    /// The most recent lookup, which the next one usually repeats.
    last: Option<((u32, RouteId), u32)>,
}

impl Paths {
    const EMPTY: u32 = 0;

    /// Returns the list that consists of `path` followed by `route`.
    fn step(&mut self, path: u32, route: RouteId) -> u32 {
        let step = (path, route);
        if let Some((last, path)) = self.last
            && last == step
        {
            return path;
        }
        let steps = &mut self.steps;
        let path = *self.known.get_or_insert_with(step, || {
            steps.push(step);
            steps.len() as u32
        });
        self.last = Some((step, path));
        path
    }

    fn backwards(&self, mut path: u32) -> impl Iterator<Item = RouteId> {
        core::iter::from_fn(move || {
            let (shorter, route) = *self.steps.get((path as usize).checked_sub(1)?)?;
            path = shorter;
            Some(route)
        })
    }
}

/// The groups of a list and their alerts.
#[derive(Clone, Debug, Default)]
pub struct ListedGroups {
    /// The groups, sorted by labels and then by receiver.
    pub groups: Vec<ListedGroup>,
    /// The distinct alerts, in no particular order. Their routes are those of the listed groups.
    pub rows: Rows,
    members: Vec<u32>,
}

/// A group of a list.
#[derive(Clone, Debug)]
pub struct ListedGroup {
    /// The group's index in the view.
    pub id: GroupId,
    /// The time intervals that mute it.
    pub muted_by: Vec<Arc<str>>,
    members: Range<usize>,
}

impl ListedGroups {
    /// Returns the alerts of a group, in the order in which notifications list them.
    pub fn alerts(&self, group: &ListedGroup) -> impl ExactSizeIterator<Item = &Row> {
        let members = self.members.get(group.members.clone()).unwrap_or_default();
        members.iter().map(|&at| &self.rows.rows[at as usize])
    }
}

impl View {
    /// Returns whether an alert exists and can inhibit others.
    pub(super) fn can_inhibit(&self, id: AlertId, now: Timestamp) -> bool {
        self.alerts.get(id.0).is_some_and(|entry| entry.can_inhibit(now, self.warm_up_ends))
    }

    /// Returns the muting status of an alert at `now`.
    pub fn muting(&self, entry: &Entry, now: Timestamp, scratch: &mut Scratch) -> Muting {
        self.mutings(now, scratch)(entry)
    }

    /// Returns a function that looks up muting status at `now`, for use with many alerts.
    pub fn mutings<'a>(
        &'a self,
        now: Timestamp,
        scratch: &'a mut Scratch,
    ) -> impl FnMut(&Entry) -> Muting + 'a {
        let silences = &mut scratch.silences;
        let has_windows = !self.config.extensions().maintenance_windows.is_empty();
        let mut inhibited =
            self.inhibitor.query(move |id| self.can_inhibit(id, now), &mut scratch.inhibition);
        move |entry| {
            let labels = &entry.alert.labels;
            let mut silenced_by = Vec::new();
            self.silences.alert_silenced_by(entry, now, silences, &mut silenced_by);
            if has_windows {
                silenced_by.extend(self.config.muting_windows(labels, now).map(|it| it.id()));
            }
            let inhibited_by = inhibited.inhibited_by(labels).map(|found| found.source);
            Muting { silenced_by, inhibited_by }
        }
    }

    /// Returns an alert that would inhibit these labels. No alert with the labels has to exist.
    pub fn inhibiting(
        &self,
        labels: &Labels,
        now: Timestamp,
        scratch: &mut Scratch,
    ) -> Option<AlertId> {
        self.sources(now, |_| true, scratch)(labels)
    }

    /// Returns a lookup of an alert that inhibits given labels, among the `allowed` ones.
    pub fn sources<'a>(
        &'a self,
        now: Timestamp,
        allowed: impl Fn(AlertId) -> bool + 'a,
        scratch: &'a mut Scratch,
    ) -> impl FnMut(&Labels) -> Option<AlertId> + 'a {
        let is_live = move |id| self.can_inhibit(id, now) && allowed(id);
        let mut query = self.inhibitor.query(is_live, &mut scratch.inhibition);
        move |labels| query.inhibited_by(labels).map(|found| found.source)
    }

    /// Returns the unresolved alerts that pass the filter, sorted by fingerprint. Calls `yield_now`
    /// at least every few tenths of a millisecond.
    pub fn list_alerts(&self, filter: &AlertFilter, now: Timestamp, yield_now: fn()) -> Rows {
        let mut yielder = Yielder::every(ALERTS_PER_YIELD, yield_now);
        let mut scratch = Scratch::default();
        let mut muting = self.mutings(now, &mut scratch);
        let routes = self.select_routes(filter);
        let chosen = |through: &[RouteId], choice: fn(&ReceiverMatch) -> bool| {
            through.iter().any(|route| routes.get(route.0 as usize).is_some_and(choice))
        };
        let mut out = Rows::default();
        out.rows.reserve(if filter.matchers.is_empty() { self.alerts.len() } else { 0 });
        for (id, entry) in self.alerts.iter() {
            yielder.step();
            if has_ended(entry, now) {
                continue;
            }
            let through = self.routes(AlertId(id), entry);
            if !chosen(&through, |choice| choice.by_name)
                || !chosen(&through, |choice| choice.by_labels)
                || !selects(&filter.matchers, &entry.alert.labels)
            {
                continue;
            }
            let muting = muting(entry);
            if filter.admits(&muting) {
                out.push(AlertId(id), entry, muting);
                let known = through.iter().filter(|route| (route.0 as usize) < routes.len());
                let path = known.fold(Paths::EMPTY, |path, &route| out.paths.step(path, route));
                out.rows.last_mut().expect("just pushed").path = path;
            }
        }
        let labels = |row: &Row| self.alerts.get(row.id.0).map(|entry| &entry.alert.labels);
        let mut yielder = Yielder::every(PAIRS_PER_YIELD, yield_now);
        out.rows.sort_unstable_by(|a, b| {
            yielder.step();
            // Alerts may share a fingerprint only when a client forges one.
            a.fingerprint.cmp(&b.fingerprint).then_with(|| labels(a).cmp(&labels(b)))
        });
        out
    }

    /// Returns the groups whose routes pass the filter, each with its alerts that pass it. Groups
    /// without such alerts are omitted. Calls `yield_now` like [`View::list_alerts`].
    pub fn list_groups(
        &self,
        filter: &AlertFilter,
        now: Timestamp,
        yield_now: fn(),
    ) -> ListedGroups {
        let mut yielder = Yielder::every(ALERTS_PER_YIELD, yield_now);
        let mut scratch = Scratch::default();
        let mut muting = self.mutings(now, &mut scratch);
        let routes = self.select_routes(filter);
        // For each visited alert, its row index plus one, or 0 if it is filtered out.
        let mut row_numbers: Vec<Option<u32>> = Vec::new();
        let mut out = ListedGroups::default();
        for (group_id, group) in self.groups.iter() {
            let choice = routes.get(group.route.0 as usize);
            if !choice.is_some_and(|choice| choice.by_name && choice.by_labels) {
                continue;
            }
            let first = out.members.len();
            for &id in group.members.iter() {
                yielder.step();
                let index = id.0 as usize;
                if index >= row_numbers.len() {
                    row_numbers.resize(index + 1, None);
                }
                let number = *row_numbers[index].get_or_insert_with(|| {
                    let entry = self.alerts.get(id.0).filter(|entry| {
                        !has_ended(entry, now) && selects(&filter.matchers, &entry.alert.labels)
                    });
                    let Some(entry) = entry else { return 0 };
                    let muting = muting(entry);
                    if !filter.admits(&muting) {
                        return 0;
                    }
                    out.rows.push(id, entry, muting);
                    out.rows.rows.len() as u32
                });
                if let Some(at) = number.checked_sub(1) {
                    let row = &mut out.rows.rows[at as usize];
                    row.path = out.rows.paths.step(row.path, group.route);
                    out.members.push(at);
                }
            }
            let muted_by = self.muted_by(group, now);
            if out.members.len() > first && (filter.muted || muted_by.is_empty()) {
                let members = first..out.members.len();
                out.groups.push(ListedGroup { id: GroupId(group_id), muted_by, members });
            }
        }
        self.sort_groups(&mut out, Yielder::every(ALERTS_PER_YIELD, yield_now));
        out
    }

    /// Returns the time intervals that mute a group at `now`, regardless of its last flush.
    pub fn muted_by(&self, group: &Group, now: Timestamp) -> Vec<Arc<str>> {
        self.config.muted_by(self.config.tree.route(group.route), now)
    }

    /// Sorts the groups and the alerts of each group.
    fn sort_groups(&self, listed: &mut ListedGroups, mut yielder: Yielder) {
        let ListedGroups { groups, rows, members } = listed;
        let labels = |at: u32| {
            let entry = self.alerts.get(rows.rows[at as usize].id.0);
            &entry.expect("rows come from this view").alert.labels
        };
        let mut keyed = Vec::new();
        for group in groups.iter().filter(|group| group.members.len() > 1) {
            let members = &mut members[group.members.clone()];
            // The keys are looked up once per alert, not once per comparison.
            keyed.clear();
            keyed.extend(members.iter().map(|&at| {
                yielder.step();
                (key(labels(at)), at)
            }));
            keyed.sort_unstable_by(|(a, at), (b, other)| {
                yielder.step();
                a.cmp(b).then_with(|| labels(*at).cmp_by_set(labels(*other)))
            });
            members.iter_mut().zip(&keyed).for_each(|(member, (_, at))| *member = *at);
        }
        let of = |group: &ListedGroup| self.groups.get(group.id.0).expect("from this view");
        groups.sort_by(|a, b| {
            yielder.step();
            let a = of(a);
            let b = of(b);
            let receiver = |group: &Group| &self.config.tree.route(group.route).receiver;
            a.labels.cmp_by_set(&b.labels).then_with(|| receiver(a).cmp(receiver(b)))
        });
    }

    /// Returns for each route whether the filter selects its receiver.
    pub(super) fn select_routes(&self, filter: &AlertFilter) -> Vec<ReceiverMatch> {
        let choose = |route: &Route| {
            let by_name = filter
                .receiver
                .as_ref()
                .is_none_or(|receiver| receiver.is_match(route.receiver.as_bytes()));
            let by_labels = filter.receiver_matchers.is_empty()
                || self
                    .config
                    .receiver(&route.receiver)
                    .is_some_and(|receiver| selects(&filter.receiver_matchers, &receiver.labels));
            ReceiverMatch { by_name, by_labels }
        };
        self.config.tree.all().iter().map(choose).collect()
    }
}

/// Whether a route's receiver passes each of the two receiver filters.
pub(super) struct ReceiverMatch {
    pub(super) by_name: bool,
    pub(super) by_labels: bool,
}

impl AlertFilter {
    fn admits(&self, muting: &Muting) -> bool {
        (self.active || muting.is_muted())
            && (self.silenced || muting.silenced_by.is_empty())
            && (self.inhibited || muting.inhibited_by.is_none())
    }
}

/// Orders alerts as the API lists them: by fingerprint.
pub fn cmp_listed(a: &Entry, b: &Entry) -> Ordering {
    // Alerts may share a fingerprint only when a client forges one.
    a.fingerprint.cmp(&b.fingerprint).then_with(|| a.alert.labels.cmp(&b.alert.labels))
}

/// Returns whether an alert ended before `now`.
pub(super) fn has_ended(entry: &Entry, now: Timestamp) -> bool {
    let ends_at = entry.alert.ends_at.at;
    !ends_at.is_zero() && ends_at < now
}

/// Returns whether a label set satisfies all filters.
///
/// A filter with an empty value tests for the presence of the label, and a label with an empty
/// value counts as present.
pub fn selects(filters: &[Matcher], labels: &Labels) -> bool {
    filters.iter().all(|filter| {
        let value = labels.get_bytes(filter.name().as_bytes());
        let asks_presence =
            filter.value().is_empty() && value.is_some() != filter.op().is_positive();
        asks_presence || filter.matches_value(value.unwrap_or_default())
    })
}

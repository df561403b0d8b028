//! The routing tree: which receivers an alert goes to, and how it is grouped on the way.
//!
//! A [`Draft`] holds the options as configured, where a missing one is inherited. [`Tree::new`]
//! resolves it once per configuration: every [`Route`] of the tree then knows all of its options,
//! and an alert is routed by comparing its labels only.
//!
//! A page by hand takes none of the configured routes. The tree has a *page route* for each
//! receiver, so that the rest of the engine treats a page like any other alert.

#[cfg(test)]
mod tests;

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{hash::Xxh64, id::RouteId, map::Map};
use campana_labels::{Labels, Matcher, Matchers, index::Index};

use crate::page_label::{self, PAGE_LABEL};

/// The default `group_wait` of the root route.
pub const GROUP_WAIT: Duration = Duration::from_secs(30);
/// The default `group_interval` of the root route.
pub const GROUP_INTERVAL: Duration = Duration::from_secs(5 * 60);
/// The default `repeat_interval` of the root route.
pub const REPEAT_INTERVAL: Duration = Duration::from_secs(4 * 3600);

/// Up to this many children are matched one by one, which is faster than an index lookup.
const SCAN_MAX: usize = 8;

/// The labels by which a route groups alerts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupBy {
    /// `['...']`: all labels, so that only alerts with equal labels share a group.
    All,
    /// These labels, sorted. Without names there is one group for the route.
    Names(Vec<Arc<str>>),
}

impl Default for GroupBy {
    fn default() -> Self {
        Self::Names(Vec::new())
    }
}

/// One node of the tree as configured.
#[derive(Clone, Debug, Default)]
pub struct Draft {
    /// The receiver's name; `None` inherits it. The configuration rejects a root without one.
    pub receiver: Option<Arc<str>>,
    /// The matchers of `matchers`, `match` and `match_re` together, in any order.
    pub matchers: Vec<Matcher>,
    /// Whether later siblings are tried although this route matched.
    pub continues: bool,
    /// The grouping; `None` inherits it. An explicit empty list is `Some` without names.
    pub group_by: Option<GroupBy>,
    /// How long a new group waits before its first flush; `None` inherits it.
    pub group_wait: Option<Duration>,
    /// The time between two flushes of a group; `None` inherits it.
    pub group_interval: Option<Duration>,
    /// The time before an unchanged notification is repeated; `None` inherits it.
    pub repeat_interval: Option<Duration>,
    /// Names of the time intervals that mute the route. Not inherited.
    pub mute_time_intervals: Vec<Arc<str>>,
    /// Names of the time intervals outside of which the route is muted. Not inherited.
    pub active_time_intervals: Vec<Arc<str>>,
    /// Templates of the route's labels by name, added to the parent's.
    pub labels: BTreeMap<Arc<str>, Arc<str>>,
    /// The child routes.
    pub children: Vec<Self>,
}

/// One node of the tree with all of its options.
#[derive(Clone, Debug)]
pub struct Route {
    /// The route's index in the tree.
    pub id: RouteId,
    /// The parent route; the root and the routes of pages by hand have none.
    pub parent: Option<RouteId>,
    /// The receiver's name.
    pub receiver: Arc<str>,
    /// The route's own matchers, in canonical order.
    pub matchers: Matchers,
    /// Whether later siblings are tried although this route matched.
    pub continues: bool,
    /// The labels by which alerts are grouped.
    pub group_by: GroupBy,
    /// How long a new group waits before its first flush.
    pub group_wait: Duration,
    /// The time between two flushes of a group.
    pub group_interval: Duration,
    /// The time before an unchanged notification is repeated.
    pub repeat_interval: Duration,
    /// Names of the time intervals that mute the route.
    pub mute_time_intervals: Vec<Arc<str>>,
    /// Names of the time intervals outside of which the route is muted.
    pub active_time_intervals: Vec<Arc<str>>,
    /// Templates of the route's labels by name.
    pub labels: BTreeMap<Arc<str>, Arc<str>>,
    /// The matchers from the root down to this route: `{}/{a="b"}`. Routes with equal matchers
    /// share the key, and therefore their group keys.
    pub key: Arc<str>,
    /// Like the key, with the index among its siblings after each step: `{}/{a="b"}/0`. Unique.
    pub path: Arc<str>,
    /// The hash of the key, the receiver and `group_by`, which templates read as `.Aggregation`.
    pub aggregation: u64,
    /// The child routes, in the order they are tried.
    pub children: Vec<RouteId>,
}

impl Route {
    /// Returns whether time intervals can mute the route.
    #[inline]
    pub fn has_time_intervals(&self) -> bool {
        !self.active_time_intervals.is_empty() || !self.mute_time_intervals.is_empty()
    }

    /// Returns the labels of the group an alert belongs to in this route.
    pub fn group_labels(&self, alert: &Labels) -> Labels {
        match &self.group_by {
            GroupBy::All => alert.clone(),
            GroupBy::Names(_) => {
                Labels::from_packed(self.pack_group_labels(alert, &mut Vec::new()))
            }
        }
    }

    /// Like [`group_labels`](Self::group_labels), in packed form: the alert's own, or in `buffer`.
    pub(crate) fn pack_group_labels<'a>(
        &self,
        alert: &'a Labels,
        buffer: &'a mut Vec<u8>,
    ) -> &'a [u8] {
        match &self.group_by {
            GroupBy::All => alert.as_bytes(),
            GroupBy::Names(names) => {
                alert.pick_into(names, buffer);
                buffer
            }
        }
    }

    /// Returns the key of the group with these labels: `{}/{a="b"}:{c="d"}`.
    ///
    /// The key is sent to receivers and identifies notification log entries, so its format is
    /// fixed. It is not unique if siblings have equal matchers.
    pub fn group_key(&self, group_labels: &Labels) -> String {
        let mut key = String::with_capacity(self.key.len() + 2 * group_labels.as_bytes().len() + 3);
        key.push_str(&self.key);
        key.push(':');
        group_labels.print_into(&mut key);
        key
    }
}

/// The routing tree of one configuration. Clones share it.
#[derive(Clone, Debug)]
pub struct Tree {
    /// The configured routes in depth-first order, and then the page routes. The first of those is
    /// for the pages whose receiver is gone.
    nodes: Arc<[Route]>,
    /// The number of configured routes.
    configured: usize,
    /// The other page routes, by the end of their pages' IDs.
    page_routes: Arc<BTreeMap<String, RouteId>>,
    /// The children of each route that has many. Ids ascend among siblings, so the sorted
    /// candidates of an index are in the order the children are tried.
    many: Arc<Map<RouteId, Index<RouteId>>>,
    /// All routes, sorted by key.
    by_key: Arc<[RouteId]>,
}

impl Tree {
    /// Resolves a draft of the root: applies inherited options and numbers the routes depth-first.
    ///
    /// The draft must be valid; loading the configuration rejects invalid routes.
    pub fn new(root: Draft) -> Self {
        Self::with_pages(root, [])
    }

    /// As [`new`](Self::new), with the receivers that can be paged by hand.
    #[doc(hidden)]
    pub fn with_pages<'a>(root: Draft, receivers: impl IntoIterator<Item = &'a str>) -> Self {
        let root_receiver = root.receiver.clone().unwrap_or_default();
        let mut nodes: Vec<Route> = Vec::new();
        // A stack instead of recursion: the last entry is the next route in depth-first order.
        let mut open: Vec<(Draft, Option<RouteId>, usize)> = Vec::from([(root, None, 0)]);
        while let Some((mut draft, parent, position)) = open.pop() {
            let id = RouteId(u32::try_from(nodes.len()).expect("a file holds fewer routes"));
            let children = core::mem::take(&mut draft.children);
            let above = parent.map(|parent| &nodes[parent.0 as usize]);
            let route = resolve(draft, id, above, position);
            if let Some(parent) = parent {
                nodes[parent.0 as usize].children.push(id);
            }
            nodes.push(route);
            let below = children.into_iter().enumerate().rev();
            open.extend(below.map(|(position, child)| (child, Some(id), position)));
        }
        let mut many = Map::new();
        for route in nodes.iter().filter(|route| route.children.len() > SCAN_MAX) {
            let mut index = Index::new();
            for &child in &route.children {
                index.insert(child, &nodes[child.0 as usize].matchers);
            }
            many.insert(route.id, index);
        }
        let configured = nodes.len();
        let mut add = |receiver: Arc<str>, id_pattern: &str| {
            let id = RouteId(u32::try_from(nodes.len()).expect("a file holds fewer receivers"));
            nodes.push(page_route(&nodes[0], id, receiver, id_pattern));
            id
        };
        add(root_receiver, ".+");
        let page_routes = BTreeMap::from_iter(receivers.into_iter().map(|receiver| {
            let hash = page_label::receiver_hash(receiver);
            let id = add(receiver.into(), &format!(".+-{hash}"));
            (hash, id)
        }));
        let mut by_key = Vec::from_iter(nodes.iter().map(|it| it.id));
        by_key.sort_by_key(|id| &nodes[id.0 as usize].key);
        Self {
            nodes: nodes.into(),
            configured,
            page_routes: Arc::new(page_routes),
            many: Arc::new(many),
            by_key: by_key.into(),
        }
    }

    /// Returns a route. The id must come from this tree.
    pub fn route(&self, id: RouteId) -> &Route {
        &self.nodes[id.0 as usize]
    }

    /// Returns the routes whose groups could have a key.
    pub fn routes_of<'a>(&'a self, group_key: &'a str) -> impl Iterator<Item = &'a Route> + Clone {
        // Matchers and labels can contain the separator too.
        group_key.match_indices(":{").flat_map(move |(end, _)| {
            let key = &group_key[..end];
            let first = self.by_key.partition_point(|id| *self.route(*id).key < *key);
            self.by_key[first..]
                .iter()
                .map(|id| self.route(*id))
                .take_while(move |it| *it.key == *key)
        })
    }

    /// Returns the route every alert starts from.
    pub fn root(&self) -> &Route {
        &self.nodes[0]
    }

    /// Returns whether another tree groups all alerts in the same way, under the same route ids and
    /// for the same receivers. Timing options, route labels and page routes may differ.
    pub fn groups_as(&self, other: &Self) -> bool {
        let is_alike = |(a, b): (&Route, &Route)| {
            (&a.path, &a.receiver, a.continues) == (&b.path, &b.receiver, b.continues)
                && (&a.matchers, &a.group_by) == (&b.matchers, &b.group_by)
        };
        self.configured == other.configured && self.iter().zip(other).all(is_alike)
    }

    /// Returns whether another tree that [groups alike](Self::groups_as) has the same page routes.
    #[doc(hidden)]
    pub fn pages_as(&self, other: &Self) -> bool {
        self.page_routes == other.page_routes
    }

    /// Returns all configured routes, depth-first.
    pub fn iter(&self) -> core::slice::Iter<'_, Route> {
        self.nodes[..self.configured].iter()
    }

    /// Returns the configured routes and the page routes, in the order of their IDs.
    #[doc(hidden)]
    pub fn all(&self) -> &[Route] {
        &self.nodes
    }

    /// Returns whether a route is for pages by hand, and so is not in the configuration.
    #[inline]
    pub const fn is_for_pages(&self, id: RouteId) -> bool {
        id.0 as usize >= self.configured
    }

    /// Returns whether the `routes` of an alert are those of a page by hand, which has only one.
    #[inline]
    pub fn are_for_pages(&self, routes: &[RouteId]) -> bool {
        routes.first().is_some_and(|id| self.is_for_pages(*id))
    }

    /// Returns the route of the page with this ID. It leads to the root route's receiver if the
    /// page's own is gone.
    #[doc(hidden)]
    pub fn page_route(&self, page_id: &str) -> &Route {
        let own = self.page_routes.get(page_label::receiver_hash_in(page_id));
        &self.nodes[own.map_or(self.configured, |id| id.0 as usize)]
    }

    /// Appends the routes an alert with these labels goes to, in the order they are tried.
    ///
    /// A route is tried only if its own matchers match. Its children are tried in order, up to the
    /// first that matches and does not continue; if none matches, the route itself is the result.
    pub fn matches(&self, labels: &Labels, out: &mut Vec<RouteId>) {
        if let Some(page_id) = page_label::page_id(labels) {
            out.push(self.page_route(page_id).id);
        } else if self.root().matchers.matches(labels) {
            self.descend(self.root(), labels, out);
        }
    }

    /// Appends the results below a route that matched, or the route. Recursion is as deep as the
    /// tree, which the configuration's limit on nesting bounds.
    fn descend(&self, route: &Route, labels: &Labels, out: &mut Vec<RouteId>) {
        let before = out.len();
        let mut candidates = Vec::new();
        let children = match self.many.get(&route.id) {
            Some(index) => {
                index.candidates(labels, &mut candidates);
                &candidates
            }
            None => &route.children,
        };
        for &child in children {
            let child = self.route(child);
            if child.matchers.matches(labels) {
                self.descend(child, labels, out);
                if !child.continues {
                    break;
                }
            }
        }
        // Every child that matched has added at least one route.
        if out.len() == before {
            out.push(route.id);
        }
    }
}

impl<'a> IntoIterator for &'a Tree {
    type Item = &'a Route;
    type IntoIter = core::slice::Iter<'a, Route>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

/// Returns the route of the pages whose IDs match a regular expression, which only names the route.
fn page_route(root: &Route, id: RouteId, receiver: Arc<str>, id_pattern: &str) -> Route {
    let mut group_by = root.group_by.clone();
    if let GroupBy::Names(names) = &mut group_by {
        names.extend([PAGE_LABEL, "alertname"].map(Arc::from));
        names.sort();
        names.dedup();
    }
    let key = Arc::<str>::from(format!("{}/{{{PAGE_LABEL}=~\"{id_pattern}\"}}", root.key));
    Route {
        id,
        aggregation: aggregation(&key, &receiver, &group_by),
        parent: None,
        receiver,
        matchers: Matchers::default(),
        continues: false,
        group_by,
        group_wait: Duration::ZERO,
        group_interval: root.group_interval,
        repeat_interval: root.repeat_interval,
        mute_time_intervals: Vec::new(),
        active_time_intervals: Vec::new(),
        labels: root.labels.clone(),
        path: key.clone(),
        key,
        children: Vec::new(),
    }
}

/// Completes a draft with its inherited options. `position` is its index among its siblings.
fn resolve(draft: Draft, id: RouteId, above: Option<&Route>, position: usize) -> Route {
    let matchers = Matchers::sorted(draft.matchers);
    let (key, path) = match above {
        None => (format!("{matchers}"), format!("{matchers}")),
        Some(above) => {
            (format!("{}/{matchers}", above.key), format!("{}/{matchers}/{position}", above.path))
        }
    };
    let mut group_by =
        draft.group_by.or_else(|| above.map(|above| above.group_by.clone())).unwrap_or_default();
    if let GroupBy::Names(names) = &mut group_by {
        names.sort();
    }
    let duration = |own: Option<Duration>, inherited: fn(&Route) -> Duration, default| {
        own.or(above.map(inherited)).unwrap_or(default)
    };
    let mut labels = above.map(|above| above.labels.clone()).unwrap_or_default();
    labels.extend(draft.labels);
    let receiver =
        draft.receiver.or_else(|| above.map(|above| above.receiver.clone())).unwrap_or_default();
    Route {
        id,
        aggregation: aggregation(&key, &receiver, &group_by),
        parent: above.map(|above| above.id),
        receiver,
        matchers,
        continues: draft.continues,
        group_by,
        group_wait: duration(draft.group_wait, |r| r.group_wait, GROUP_WAIT),
        group_interval: duration(draft.group_interval, |r| r.group_interval, GROUP_INTERVAL),
        repeat_interval: duration(draft.repeat_interval, |r| r.repeat_interval, REPEAT_INTERVAL),
        mute_time_intervals: draft.mute_time_intervals,
        active_time_intervals: draft.active_time_intervals,
        labels,
        key: Arc::from(key),
        path: Arc::from(path),
        children: Vec::new(),
    }
}

/// Returns the ID that Alertmanager gives the groups of routes with these options.
fn aggregation(key: &str, receiver: &str, group_by: &GroupBy) -> u64 {
    let mut hash = Xxh64::new(0);
    let mut add = |part: &str| {
        hash.update(part.as_bytes());
        hash.update(&[0xff]);
    };
    add(key);
    add(receiver);
    match group_by {
        GroupBy::All => add("..."),
        GroupBy::Names(names) if names.is_empty() => add(""),
        GroupBy::Names(names) => names.iter().for_each(|name| add(name)),
    }
    hash.digest()
}

//! Regrouping under another routing tree: which groups are kept, created and removed.

use alloc::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    vec::Vec,
};

use campana_base::{
    id::{AlertId, GroupId, RouteId},
    map::Map,
    time::{Now, Timestamp},
};
use campana_labels::Labels;

use super::Groups;
use crate::route::Tree;

/// The identity of a group across routing trees: its route's key, its receiver and its labels.
type Identity = (Arc<str>, Arc<str>, Labels);

/// The changes that another routing tree causes to the groups.
#[derive(Clone, Debug, Default)]
pub struct Change {
    /// Groups whose identity is the same.
    pub kept: Vec<Next>,
    /// Groups with the same receiver and labels under another route. They continue unchanged, with
    /// a new key in the notification log.
    pub rekeyed: Vec<Next>,
    /// New groups.
    pub made: Vec<Next>,
    /// Groups that are removed, because no route groups their alerts that way any more.
    pub dropped: Vec<GroupId>,
}

/// A group under the new tree.
#[derive(Clone, Debug)]
pub struct Next {
    /// The existing group that continues; `None` for a new one.
    pub id: Option<GroupId>,
    /// Its route in the new tree.
    pub route: RouteId,
    /// The group labels.
    pub labels: Labels,
    /// Its alerts, ascending.
    pub members: Vec<AlertId>,
    /// The earliest start time of its alerts.
    pub starts_at: Timestamp,
}

/// An alert that is in groups, with the routes that the new tree gives it.
#[derive(Clone, Copy, Debug)]
pub struct Routed<'a> {
    /// The alert's id.
    pub id: AlertId,
    /// Its labels.
    pub labels: &'a Labels,
    /// Its start time.
    pub starts_at: Timestamp,
    /// Its routes.
    pub routes: &'a [RouteId],
}

impl Groups {
    /// Returns how another tree would change the groups, without changing them.
    pub fn compare<'a>(
        &self,
        old: &Tree,
        new: &Tree,
        alerts: impl Iterator<Item = Routed<'a>>,
    ) -> Change {
        let mut before: BTreeMap<Identity, VecDeque<GroupId>> = BTreeMap::new();
        for (id, group) in self.iter() {
            let route = old.route(group.route);
            let identity = (route.key.clone(), route.receiver.clone(), group.labels.clone());
            before.entry(identity).or_default().push_back(id);
        }
        let wanted = wanted(new, alerts);
        // Growing a large vector may copy it while other threads wait for the allocator.
        let [kept, rekeyed, made, mut unmatched] = [wanted.len(); 4].map(Vec::with_capacity);
        let mut change = Change { kept, rekeyed, made, dropped: Vec::new() };
        for mut next in wanted {
            let route = new.route(next.route);
            let identity = (route.key.clone(), route.receiver.clone(), next.labels.clone());
            next.id = before.get_mut(&identity).and_then(VecDeque::pop_front);
            if next.id.is_some() { change.kept.push(next) } else { unmatched.push(next) }
        }
        // The remaining old groups may continue under another route to the same receiver.
        let mut left: BTreeMap<(Arc<str>, Labels), VecDeque<GroupId>> = BTreeMap::new();
        for ((_, receiver, labels), ids) in before {
            left.entry((receiver, labels)).or_default().extend(ids);
        }
        for mut next in unmatched {
            let identity = (new.route(next.route).receiver.clone(), next.labels.clone());
            next.id = left.get_mut(&identity).and_then(VecDeque::pop_front);
            if next.id.is_some() { change.rekeyed.push(next) } else { change.made.push(next) }
        }
        change.dropped = left.into_values().flatten().collect();
        change
    }

    /// Switches to another tree. A group that continues keeps its flush in progress and its next
    /// tick, unless a new group's tick would be earlier.
    pub fn reroute(&mut self, now: Now, new: &Tree, change: Change) {
        for id in change.dropped {
            self.remove(id);
        }
        (self.by_labels, self.by_key) = (Map::new(), Map::new());
        for next in change.kept.into_iter().chain(change.rekeyed) {
            let route = new.route(next.route);
            let id = next.id.expect("continuing groups have an id");
            let group = self.table.get_mut(id.0).expect("nothing changed since the comparison");
            group.route = route.id;
            group.key = Arc::from(route.group_key(&next.labels));
            if *group.members != next.members {
                group.members = Arc::new(next.members);
            }
            self.put_forward(now.instant, id, route);
            self.index(id);
        }
        for next in change.made {
            self.make(now, new.route(next.route), next.labels, next.members, next.starts_at);
        }
    }
}

/// Returns the groups that a tree forms from alerts, ordered by route and labels.
fn wanted<'a>(tree: &Tree, alerts: impl Iterator<Item = Routed<'a>>) -> Vec<Next> {
    let mut groups: BTreeMap<(RouteId, Labels), Next> = BTreeMap::new();
    for alert in alerts {
        for &route in alert.routes {
            let labels = tree.route(route).group_labels(alert.labels);
            let next = groups.entry((route, labels)).or_insert_with_key(|(route, labels)| Next {
                id: None,
                route: *route,
                labels: labels.clone(),
                members: Vec::new(),
                starts_at: alert.starts_at,
            });
            next.members.push(alert.id);
            next.starts_at = next.starts_at.min(alert.starts_at);
        }
    }
    groups.into_values().collect()
}

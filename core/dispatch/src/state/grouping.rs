//! Puts alerts into the groups of their routes, and regroups them for another configuration.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{
    event::Event,
    id::{AlertId, GroupId, RouteId},
    time::{Now, Timestamp},
};
use campana_config::Config;
use campana_model::{
    alert::{Entry, RouteLists, Watch, firing},
    group::{Change, Group, Groups, Next, Placed, Routed},
    inhibit::Inhibitor,
    route::Tree,
};

use super::State;

/// The groups that a regrouping has removed or given another key.
pub struct GroupChanges {
    /// The removed groups, ascending.
    pub ended: Vec<GroupId>,
    /// The groups that continue under another route.
    pub moved: Vec<MovedGroup>,
}

/// A group that moves to another route, with its old and its new group key.
pub struct MovedGroup {
    /// The name of the new route's receiver.
    pub receiver: Arc<str>,
    /// The group key under the old route.
    pub from: Arc<str>,
    /// The group key under the new route.
    pub to: Arc<str>,
}

impl State {
    /// Adds a new alert to the inhibition index and computes its routes.
    pub fn index_alert(&mut self, id: AlertId) {
        let labels = &self.alerts.get(id).expect("the caller stored it").alert.labels;
        self.inhibitor.on_alert(id, labels);
        self.find_routes(id);
    }

    /// Computes the routes of an alert.
    pub fn find_routes(&mut self, id: AlertId) {
        let entry = self.alerts.get_mut(id).expect("the caller stored it");
        self.scratch.routes.clear();
        self.config.tree.matches(&entry.alert.labels, &mut self.scratch.routes);
        entry.routes = self.route_lists.share(&self.scratch.routes);
        self.has_had_pages |= self.config.tree.are_for_pages(&entry.routes);
    }

    /// Puts an alert into every group that it belongs to and is not in yet.
    pub fn place(
        &mut self,
        now: Now,
        id: AlertId,
        log_event: &mut impl FnMut(Event),
        mut on_created: impl FnMut(&Group, &Tree),
    ) {
        let entry = self.alerts.get(id).expect("the caller stored it");
        if entry.watch == Watch::AwaitsRepeat {
            return;
        }
        let starts_at = entry.alert.starts_at.at;
        let fires = !entry.alert.is_resolved(now.wall);
        let mut joined = 0;
        for &route in &*entry.routes {
            let route = self.config.tree.route(route);
            match self.groups.place(now, route, id, &entry.alert.labels, starts_at) {
                Placed::Stayed(_) => continue,
                Placed::Joined(group) if fires => {
                    self.groups.align(now, group, route, starts_at, true)
                }
                Placed::Joined(_) => {}
                Placed::Made(group) => {
                    let group = self.groups.get(group).expect("just made");
                    log_event(Event::GroupCreated { group_key: group.key.clone() });
                    on_created(group, &self.config.tree);
                }
            }
            joined += 1;
        }
        if joined > 0 {
            self.alerts.get_mut(id).expect("seen above").groups += joined;
        }
    }

    /// Makes the restored groups of a posted alert flush no later than Alertmanager's would.
    pub fn align_groups(&mut self, now: Now, id: AlertId, starts_at: Timestamp, is_new: bool) {
        let entry = self.alerts.get(id).expect("just found");
        for route in entry.routes.iter().map(|&route| self.config.tree.route(route)) {
            if let Some(group) = self.groups.find(route, &entry.alert.labels) {
                self.groups.align(now, group, route, starts_at, is_new);
            }
        }
    }

    /// Flushes the groups of an alert as soon as new groups for it would flush.
    pub fn flush_new_firing(&mut self, now: Now, id: AlertId) {
        let entry = self.alerts.get(id).expect("the caller has seen it");
        for route in entry.routes.iter().map(|&route| self.config.tree.route(route)) {
            if let Some(group) = self.groups.find(route, &entry.alert.labels) {
                let due_at = firing::start(&entry.alert) + route.group_wait;
                let earliest = self.groups.pace(group, now.instant);
                self.groups
                    .schedule_flush(group, earliest.max(now.instant + due_at.since(now.wall)));
            }
        }
    }

    /// Flushes the group of an alert at once if that belongs to a page by hand and has resolved. A
    /// copy has already waited for the flush of its original.
    pub fn flush_resolved_page(&mut self, now: Now, id: AlertId) {
        let entry = self.alerts.get(id).expect("it was just posted");
        let tree = &self.config.tree;
        if let Some(route) = entry.routes.first().filter(|route| tree.is_for_pages(**route))
            && let Some(group) = self.groups.find(tree.route(*route), &entry.alert.labels)
        {
            self.groups.schedule_flush(group, now.instant);
        }
    }

    /// Returns whether an alert is missing from the group of one of its routes.
    #[inline]
    pub fn is_incomplete(&self, id: AlertId) -> bool {
        self.alerts.get(id).is_some_and(|entry| entry.is_missing_from_a_group())
    }

    /// Records that an alert rejoins its groups, which will send its resolution.
    pub fn begin_rejoin(&mut self, id: AlertId) {
        self.alerts.get_mut(id).expect("it was just posted").rejoins_when_posted = false;
    }

    /// Records that alerts have left a group.
    pub fn release(&mut self, left: &[AlertId]) {
        for &id in left {
            if let Some(entry) = self.alerts.get_mut(id) {
                entry.groups -= 1;
            }
        }
    }

    /// Returns whether two routing trees put the stored alerts into the same groups, under the same
    /// route IDs. Without a page, a receiver can be added or removed without a regrouping.
    pub fn groups_alike(&self, one: &Tree, other: &Tree) -> bool {
        let is_page = |entry: &Entry| one.are_for_pages(&entry.routes);
        let has_pages =
            || self.has_had_pages && self.alerts.iter().any(|(_, entry)| is_page(entry));
        one.groups_as(other) && (one.pages_as(other) || !has_pages())
    }

    /// Activates a configuration and returns the previous one. The groups and the inhibition index
    /// are still to be adapted.
    pub const fn replace_config(&mut self, config: Arc<Config>) -> Arc<Config> {
        core::mem::replace(&mut self.config, config)
    }

    /// Swaps the inhibition index with one that a worker has built.
    pub const fn swap_inhibitor(&mut self, other: &mut Inhibitor) {
        core::mem::swap(&mut self.inhibitor, other);
    }

    /// Swaps the groups with those that a worker has built. `ended` are the ones that it removed.
    pub fn swap_groups(&mut self, other: &mut Groups, ended: &[GroupId]) {
        self.groups.continue_with(other, ended);
        self.route_lists = RouteLists::default();
    }

    /// Returns the groups and the inhibition index of a worker's copy.
    pub fn into_tables(self) -> (Groups, Inhibitor) {
        (self.groups, self.inhibitor)
    }

    /// Rebuilds the inhibition index if the rules changed.
    pub fn rebuild_inhibitor(&mut self, old: &Config) {
        if self.config.inhibit_rules != old.inhibit_rules {
            let alerts = self.alerts.iter().map(|(id, entry)| (id, &entry.alert.labels));
            self.inhibitor.replace_rules(self.config.inhibit_rules.clone(), alerts);
        }
    }

    /// Regroups all alerts by the current routes.
    pub fn regroup(&mut self, now: Now, old: &Config) -> GroupChanges {
        let mut ids = Vec::with_capacity(self.alerts.len());
        ids.extend(self.alerts.iter().map(|(id, _)| id));
        self.route_lists = Default::default();
        for &id in &ids {
            self.find_routes(id);
        }
        let routed = self.alerts.iter().filter(|(_, entry)| entry.groups > 0);
        let routed = routed.map(|(id, entry)| Routed {
            id,
            labels: &entry.alert.labels,
            starts_at: entry.alert.starts_at.at,
            routes: &entry.routes,
        });
        let change = self.groups.compare(&old.tree, &self.config.tree, routed);
        let moved: Vec<MovedGroup> = {
            let moved = |next| moved(&self.groups, &self.config.tree, next);
            change.rekeyed.iter().filter_map(moved).collect()
        };
        let mut ended = change.dropped.clone();
        ended.sort_unstable();
        self.groups.reroute(now, &self.config.tree, change);
        for id in ids {
            let entry = self.alerts.get_mut(id).expect("listed above");
            if entry.groups > 0 {
                entry.groups = entry.routes.len() as u32;
            }
        }
        GroupChanges { ended, moved }
    }

    /// Recomputes an alert's routes and group count after a configuration change.
    pub fn reroute_alert(&mut self, id: AlertId) {
        if self.alerts.get(id).is_none() {
            return;
        }
        self.find_routes(id);
        let entry = self.alerts.get(id).expect("just seen");
        let routes = entry.routes.iter().map(|&route| self.config.tree.route(route));
        let labels = &entry.alert.labels;
        let groups = routes.filter(|route| self.groups.holds(route, id, labels)).count();
        self.alerts.get_mut(id).expect("just seen").groups = groups as u32;
    }

    /// Returns how another configuration would change the groups.
    pub fn compare_groups(&self, config: &Config) -> Change {
        let alerts = self.alerts.iter().filter(|(_, entry)| entry.groups > 0);
        let mut routes: Vec<(AlertId, Arc<[RouteId]>)> = Vec::with_capacity(self.alerts.len());
        let mut lists = RouteLists::default();
        let mut found = Vec::new();
        for (id, entry) in alerts {
            found.clear();
            config.tree.matches(&entry.alert.labels, &mut found);
            routes.push((id, lists.share(&found)));
        }
        let routed = routes.iter().filter_map(|(id, routes)| {
            let alert = &self.alerts.get(*id)?.alert;
            let starts_at = alert.starts_at.at;
            Some(Routed { id: *id, labels: &alert.labels, starts_at, routes })
        });
        self.groups.compare(&self.config.tree, &config.tree, routed)
    }
}

fn moved(groups: &Groups, tree: &Tree, next: &Next) -> Option<MovedGroup> {
    let route = tree.route(next.route);
    let from = groups.get(next.id?)?.key.clone();
    let to = Arc::from(route.group_key(&next.labels));
    Some(MovedGroup { receiver: route.receiver.clone(), from, to })
}

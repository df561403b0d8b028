//! Log entries from an earlier configuration: the current groups continue from them.
//!
//! A rewritten route gives its groups other keys, and another `group_by` makes other groups of the
//! same alerts. If a group only has another key, its entry is copied. Alerts that are in other
//! groups become unconfirmed there, since the receiver may consider them firing. What recipients
//! lack is moved afterwards, in `relocate`.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use campana_base::{
    id::{AlertId, GroupId, RouteId},
    map::Map,
    time::Timestamp,
};
use campana_config::{Config, Receiver};
use campana_labels::Labels;
use campana_model::{
    alert, digest_key,
    nflog::{Key, KeyKind, Log, Notified, group_key, hashes::has, log},
    route::{Route, Tree},
};

use super::{Change, NotificationLog};
use crate::state::StateRef;

/// The group of each log entry: the one with its group key and receiver.
pub struct EntryGroups {
    /// In the order of the entries.
    ids: Vec<Option<GroupId>>,
    group_count: usize,
}

/// The routes that the alerts had before a reload.
pub struct OldRoutes<'a> {
    tree: &'a Tree,
    /// By alert ID.
    lists: Vec<Option<Arc<[RouteId]>>>,
}

impl<'a> OldRoutes<'a> {
    /// Keeps the routes of alerts that were routed by the `old` configuration.
    pub fn new(old: &'a Config, alerts: &alert::Store) -> Self {
        let of = |index| alerts.get(AlertId(index)).map(|entry| entry.routes.clone());
        Self { tree: &old.tree, lists: (0..alerts.end()).map(of).collect() }
    }

    fn of(&self, id: AlertId) -> impl Iterator<Item = &Route> {
        let own = self.lists.get(id.0 as usize).into_iter().flatten();
        own.flat_map(|list| list.iter()).map(|route| self.tree.route(*route))
    }
}

/// Log entries, by their receivers.
type ByReceiver<'a> = BTreeMap<&'a str, Vec<(&'a Key, &'a Notified)>>;

/// The last notified state of an alert in one group.
struct LastState {
    /// Whether the receiver may consider the alert firing. Otherwise it has got the resolution.
    may_be_firing: bool,
    /// The timestamp of the group's log entry.
    at: Timestamp,
    /// See [`NotificationLog::delivered_at`].
    delivered_at: Option<Timestamp>,
}

impl EntryGroups {
    /// Finds the group of each log entry, with one pass over the groups and one over the log.
    pub fn of(state: &StateRef<'_>, log: &NotificationLog) -> Self {
        let mut by_key: Map<(&str, &str), GroupId> = Map::new();
        by_key.reserve(state.groups.len());
        for (id, group) in state.groups.iter() {
            let receiver = &state.config.tree.route(group.route).receiver;
            by_key.insert((&group.key, receiver), id);
            for step in log.step_receivers(state.config, receiver, &group.key) {
                by_key.get_or_insert_with((&group.key, step), || id);
            }
        }
        let group_of = |key: &Key| by_key.get(&(&*key.group_key, &*key.receiver)).copied();
        let mut ids = Vec::with_capacity(log.entries.len());
        ids.extend(log.entries.all().map(|(key, _)| group_of(key)));
        Self { ids, group_count: state.groups.len() }
    }

    /// Includes the groups and entries that were added in the meantime. None may have been removed.
    pub fn update(&mut self, state: &StateRef<'_>, log: &NotificationLog) {
        if self.ids.len() != log.entries.len() || self.group_count != state.groups.len() {
            *self = Self::of(state, log);
        }
    }

    /// Returns the entries of the log with their groups.
    fn entries<'a>(
        &self,
        log: &'a Log,
    ) -> impl Iterator<Item = ((&'a Key, &'a Notified), Option<GroupId>)> {
        assert_eq!(self.ids.len(), log.len(), "the caller updates the groups after new entries");
        log.all().zip(self.ids.iter().copied())
    }

    /// Returns the entries of the log that have no group.
    fn without_group<'a>(&self, log: &'a Log) -> impl Iterator<Item = (&'a Key, &'a Notified)> {
        self.entries(log).filter(|(_, group)| group.is_none()).map(|(entry, _)| entry)
    }
}

/// Returns whether an alert has resolved and left its groups.
pub fn is_outside(now: Timestamp, entry: &alert::Entry) -> bool {
    entry.groups == 0 && !entry.routes.is_empty() && entry.alert.is_resolved(now)
}

/// Returns the key of the group that an alert belongs to under a route.
pub fn group_key(route: &Route, entry: &alert::Entry) -> Arc<str> {
    group_key_of(route, &entry.alert.labels)
}

/// As [`group_key`], for the labels of an alert.
pub(crate) fn group_key_of(route: &Route, labels: &Labels) -> Arc<str> {
    route.group_key(&route.group_labels(labels)).into()
}

/// Returns the keys of all integrations of a receiver for a group.
pub(crate) fn keys_of<'a>(
    receiver: Option<&'a Receiver>,
    group_key: Arc<str>,
) -> impl Iterator<Item = Key> + 'a {
    receiver.into_iter().flat_map(move |receiver| receiver.log_keys(group_key.clone()))
}

/// Returns those `routes` of an alert by which the receiver of `key` can be notified of it.
pub(crate) fn routes_to<'a>(
    config: &Config,
    routes: impl Iterator<Item = &'a Route>,
    key: &Key,
) -> Vec<&'a Route> {
    routes.filter(|route| config.recipients([*route]).can_notify(&key.receiver)).collect()
}

/// Returns whether two keys are for the same integration of the same receiver.
pub(crate) fn is_same_integration(one: &Key, other: &Key) -> bool {
    (&one.receiver, &one.integration, one.index)
        == (&other.receiver, &other.integration, other.index)
}

impl NotificationLog {
    /// Returns the keys under which the integration of `key` can be notified of an alert.
    pub(crate) fn keys_like(
        &self,
        state: &StateRef<'_>,
        entry: &alert::Entry,
        key: &Key,
    ) -> Vec<Key> {
        if state.config.integration(key).is_none() {
            return Vec::new();
        }
        let routes = entry.routes.iter().map(|&route| state.config.tree.route(route));
        let own = routes_to(state.config, routes, key);
        own.iter().map(|route| Key { group_key: group_key(route, entry), ..key.clone() }).collect()
    }

    /// Returns the receivers that have an entry or pending alerts in a group and that `select`
    /// finds, sorted. Its cost does not grow with the number of people who could be on call.
    pub(crate) fn receivers_among<'a>(
        &self,
        group_key: &Arc<str>,
        select: impl Fn(&str) -> Option<&'a Arc<str>>,
    ) -> Vec<&'a Arc<str>> {
        let keys =
            self.entries.keys_of(group_key).chain(log::keys_of(self.ledger.pending(), group_key));
        BTreeSet::from_iter(keys.filter_map(|key| select(&key.receiver))).into_iter().collect()
    }

    /// Returns the channels of people that a group of the receiver `source` has used, sorted.
    #[inline]
    pub(crate) fn used_channels<'a>(
        &self,
        config: &'a Config,
        source: &str,
        group_key: &Arc<str>,
    ) -> Vec<&'a Arc<str>> {
        let steps = config.extensions().steps.get(source).filter(|steps| !steps.reach.is_empty());
        steps.map_or_else(Vec::new, |steps| {
            self.receivers_among(group_key, |name| steps.selectable(name))
        })
    }

    /// Returns the receivers that the steps of `source` name, and the channels that a group used.
    #[inline]
    fn step_receivers<'a>(
        &self,
        config: &'a Config,
        source: &str,
        group_key: &Arc<str>,
    ) -> impl Iterator<Item = &'a Arc<str>> + use<'a> {
        config
            .extensions()
            .steps
            .named(source)
            .iter()
            .chain(self.used_channels(config, source, group_key))
    }

    /// Returns the keys under which a group is notified, including those of its escalation steps,
    /// but not the channels of the people whom it has never notified.
    #[inline]
    pub fn used_keys<'a>(
        &self,
        config: &'a Config,
        route: &'a Route,
        group_key: Arc<str>,
    ) -> impl Iterator<Item = Key> + use<'a> {
        let steps = self.step_receivers(config, &route.receiver, &group_key);
        let all = core::iter::once(&route.receiver).chain(steps);
        all.flat_map(move |name| keys_of(config.receiver(name), group_key.clone()))
    }

    /// Returns the [`used_keys`](Self::used_keys) of all groups of an alert.
    pub(crate) fn alert_keys<'a>(
        &'a self,
        config: &'a Config,
        entry: &'a alert::Entry,
    ) -> impl Iterator<Item = Key> + 'a {
        let routes = entry.routes.iter().map(|&route| config.tree.route(route));
        routes.flat_map(move |route| self.used_keys(config, route, group_key(route, entry)))
    }

    /// Returns the keys of fallback digests that have an entry or pending alerts.
    pub(crate) fn digest_keys(&self) -> BTreeSet<&Key> {
        let first = digest_key::first_key();
        let pending = self.ledger.pending().iter_from(&first).map(|(key, _)| key);
        let is_own = |key: &&Key| key.kind() == KeyKind::Digest;
        self.entries
            .keys_from(&first)
            .take_while(is_own)
            .chain(pending.take_while(is_own))
            .collect()
    }

    /// Returns whether any receiver of an alert may consider it firing.
    pub fn is_open_anywhere(&self, config: &Config, entry: &alert::Entry) -> bool {
        self.alert_keys(config, entry).any(|key| self.may_be_firing(&key, entry.nflog_hash))
    }

    /// Copies the entries of a group, with those of its escalation steps, to its new key.
    pub fn copy(
        &mut self,
        now: Timestamp,
        config: &Config,
        receiver: &str,
        from: &Arc<str>,
        to: &Arc<str>,
    ) {
        let steps = self.step_receivers(config, receiver, from).map(|name| &**name);
        let receivers = steps.chain([receiver]).map(|name| config.receiver(name));
        for key in receivers.flat_map(|receiver| keys_of(receiver, from.clone())) {
            if let Some(entry) = self.get(&key).cloned() {
                self.put_copy(now, &Key { group_key: to.clone(), ..key }, entry);
            }
        }
    }

    /// Copies the entries of a group's steps to another group that continues its escalation. An
    /// entry that has other alerts there stays, at the price of a repeated step.
    pub(crate) fn copy_steps(
        &mut self,
        now: Timestamp,
        config: &Config,
        source: &str,
        from: &Arc<str>,
        to: &Arc<str>,
    ) {
        if from == to {
            return;
        }
        let receivers = self.step_receivers(config, source, from).map(|name| config.receiver(name));
        for old in receivers.flat_map(|receiver| keys_of(receiver, from.clone())) {
            let new = Key { group_key: to.clone(), ..old.clone() };
            let Some(entry) = self.get(&old) else { continue };
            if self.get(&new).is_none_or(|own| own.open().all(|hash| entry.is_open(hash))) {
                self.put_copy(now, &new, entry.clone());
            }
        }
    }

    /// Writes the entry of a group's former key. An expired one must replace an older one, which
    /// would take a new firing for delivered.
    fn put_copy(&mut self, now: Timestamp, to: &Key, mut entry: Notified) {
        if entry.expires_at < now && self.get(to).is_some() {
            entry.expires_at = now + super::REVISION_LIFE_MIN;
        }
        self.put(now, to, entry, Change::Shared);
    }

    /// Marks the alerts of new groups as unconfirmed if their last notified state under the `old`
    /// configuration differs from the new group's entry.
    pub fn carry_over_groups(&mut self, state: &StateRef<'_>, old: &OldRoutes<'_>) {
        for (_, group) in state.groups.iter().filter(|(_, group)| group.flushes == 0) {
            let receiver = state.config.receiver(&state.config.tree.route(group.route).receiver);
            for key in keys_of(receiver, group.key.clone()) {
                let to_mark = |&id: &AlertId| {
                    let entry = state.alert(id);
                    let last = self.last_state(old.of(id), entry, &key)?;
                    let differs = if self.may_be_firing(&key, entry.nflog_hash) {
                        // Since this entry was written, the former group has sent the resolution,
                        // or has evidence of a delivery that this entry has lost.
                        let is_news = !last.may_be_firing
                            || self.gains_evidence(&key, entry.nflog_hash, last.delivered_at);
                        is_news && self.get(&key).is_some_and(|own| last.at > own.timestamp)
                    } else {
                        last.may_be_firing
                    };
                    differs.then_some((entry.nflog_hash, last.delivered_at))
                };
                let alerts = Vec::from_iter(group.members.iter().filter_map(to_mark));
                self.mark_moved(state.now.wall, &key, &alerts);
            }
        }
    }

    /// Returns whether another group has delivered an alert that is only unconfirmed under a key,
    /// as it is when an earlier `group_by` returns.
    fn gains_evidence(&self, key: &Key, hash: u64, delivered_at: Option<Timestamp>) -> bool {
        delivered_at.is_some()
            && self.get(key).is_some_and(|entry| entry.is_unconfirmed(hash))
            && self.delivered_at(key, hash).is_none()
    }

    /// Returns the latest state of an alert that the integration of a key has got from another
    /// group, among those of the alert's earlier `routes`.
    fn last_state<'a>(
        &self,
        routes: impl Iterator<Item = &'a Route>,
        entry: &alert::Entry,
        key: &Key,
    ) -> Option<LastState> {
        let keys = routes
            .filter(|route| route.receiver == key.receiver)
            .map(|route| group_key(route, entry));
        let states = keys.filter(|other| *other != key.group_key).filter_map(|group_key| {
            let key = Key { group_key, ..key.clone() };
            let hash = entry.nflog_hash;
            let last = self.get(&key);
            let is_in_flight = self.pending(&key).is_some_and(|pending| has(&pending.sent, hash));
            let may_be_firing = is_in_flight || last.is_some_and(|last| last.is_open(hash));
            let at = last.map_or(Timestamp::EPOCH, |last| last.timestamp);
            let delivered_at = self.delivered_at(&key, hash);
            let state = LastState { may_be_firing, at, delivered_at };
            (may_be_firing || has(&last?.resolved, hash)).then_some(state)
        });
        states.max_by_key(|state| state.at)
    }

    /// Copies entries to the groups with the same receiver, labels and alerts, from routes that
    /// have no such group any more. `ended` are alerts outside all groups that may rejoin one.
    pub fn adopt_moved(&mut self, state: &StateRef<'_>, ended: &[AlertId], groups: &EntryGroups) {
        let config = state.config;
        let mut returning: BTreeMap<Arc<str>, BTreeMap<&str, Vec<u64>>> = BTreeMap::new();
        for entry in ended.iter().map(|&id| state.alert(id)) {
            for route in entry.routes.iter().map(|&route| config.tree.route(route)) {
                let sources = returning.entry(group_key(route, entry)).or_default();
                sources.entry(&route.receiver).or_default().push(entry.nflog_hash);
            }
        }
        let steps = &config.extensions().steps;
        // The entries without a group, by labels and receiver.
        let mut left: BTreeMap<&str, ByReceiver<'_>> = BTreeMap::new();
        for (key, entry) in groups.without_group(&self.entries) {
            let mut sources = returning.get(&key.group_key).into_iter().flat_map(BTreeMap::keys);
            let is_own = |source: &&str| steps.can_notify(source, &key.receiver);
            if !sources.any(is_own)
                && let Some(labels) = group_key::labels(&key.group_key)
            {
                left.entry(labels)
                    .or_default()
                    .entry(&key.receiver)
                    .or_default()
                    .push((key, entry));
            }
        }
        if left.is_empty() {
            return;
        }
        let mut copies = Vec::new();
        let mut copy = |group_key: &Arc<str>, source: &str, hashes: &dyn Fn() -> Vec<u64>| {
            let Some(own) = left.get(group_key::labels(group_key).unwrap_or_default()) else {
                return;
            };
            let named = [source].into_iter().chain(steps.named(source).iter().map(|name| &**name));
            let on_call = steps.get(source).filter(|steps| !steps.reach.is_empty()).into_iter();
            let channels = on_call.flat_map(|steps| {
                own.keys().copied().filter(|name| steps.selectable(name).is_some())
            });
            for (from, entry) in named.chain(channels).filter_map(|name| own.get(name)).flatten() {
                if hashes().iter().any(|&hash| entry.is_open(hash) || has(&entry.resolved, hash)) {
                    copies.push((
                        Key { group_key: group_key.clone(), ..(*from).clone() },
                        (*entry).clone(),
                    ));
                }
            }
        };
        for (id, group) in state.groups.iter() {
            copy(&group.key, &config.tree.route(group.route).receiver, &|| {
                member_hashes(state, id)
            });
        }
        for (group_key, sources) in &returning {
            for (source, hashes) in sources {
                copy(group_key, source, &|| hashes.clone());
            }
        }
        for (to, entry) in copies {
            self.put_copy(state.now.wall, &to, entry);
        }
    }

    /// Marks alerts that are open in entries without a group as unconfirmed in their current
    /// groups, and returns them.
    pub fn adopt_regrouped(&mut self, state: &StateRef<'_>, groups: &EntryGroups) -> Vec<AlertId> {
        let mut open: BTreeMap<u64, Vec<(&Key, Timestamp)>> = BTreeMap::new();
        let left =
            groups.without_group(&self.entries).filter(|(key, _)| key.kind() != KeyKind::Digest);
        for (key, entry) in left {
            for hash in entry.open() {
                open.entry(hash).or_default().push((key, entry.timestamp));
            }
        }
        if open.is_empty() {
            return Vec::new();
        }
        let mut marked = Vec::new();
        let mut marks: BTreeMap<Key, Vec<(u64, Option<Timestamp>)>> = BTreeMap::new();
        for (id, entry) in state.alerts.iter() {
            for &(from, at) in open.get(&entry.nflog_hash).into_iter().flatten() {
                let delivered_at = self.delivered_at(from, entry.nflog_hash);
                // A later notification of the current group takes precedence.
                let needs_mark = |to: &Key| {
                    self.get(to).is_none_or(|current| {
                        current.timestamp < at
                            && (!self.may_be_firing(to, entry.nflog_hash)
                                || self.gains_evidence(to, entry.nflog_hash, delivered_at))
                    })
                };
                let keys = self.keys_like(state, entry, from).into_iter().filter(|to| to != from);
                for to in keys.filter(needs_mark) {
                    marks.entry(to).or_default().push((entry.nflog_hash, delivered_at));
                    marked.push(id);
                }
            }
        }
        for (key, alerts) in &marks {
            self.mark_moved(state.now.wall, key, alerts);
        }
        marked
    }

    /// Marks an entry's firing alerts as unconfirmed if they are in no group of its key: they
    /// resolved under another configuration. Groups that have flushed are skipped, because their
    /// entries are current.
    pub fn mark_absent_unconfirmed(&mut self, state: &StateRef<'_>, groups: &EntryGroups) {
        let has_route = |key: &Key| {
            state.config.tree.routes_of(&key.group_key).any(|route| route.receiver == key.receiver)
        };
        let mut absent = Vec::new();
        for ((key, entry), group) in groups.entries(&self.entries) {
            if entry.firing.is_empty() {
                continue;
            }
            let members = match group {
                Some(id) if state.groups.get(id).is_some_and(|group| group.flushes > 0) => continue,
                Some(id) => member_hashes(state, id),
                None if has_route(key) => Vec::new(),
                None => continue,
            };
            let hashes: Vec<u64> =
                entry.firing.iter().copied().filter(|hash| !has(&members, *hash)).collect();
            if !hashes.is_empty() {
                absent.push((key.clone(), hashes));
            }
        }
        for (key, hashes) in absent {
            self.mark_unconfirmed(state.now.wall, &key, &hashes);
        }
    }
}

/// Returns the hashes of a group's alerts, ascending.
fn member_hashes(state: &StateRef<'_>, group: GroupId) -> Vec<u64> {
    let mut hashes: Vec<u64> =
        state.members(group).iter().map(|&id| state.alert(id).nflog_hash).collect();
    hashes.sort_unstable();
    hashes
}

//! The entries of a receiver or a grouping that a reload or a restart brings back.

use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    vec::Vec,
};

use campana_base::{id::AlertId, map::Map, time::Timestamp};
use campana_config::outline::Outline;
use campana_model::{alert::firing, nflog::Key, route::Route};

use super::NotificationLog;
use crate::state::StateRef;

/// The returned entries that are still to be checked, with indexes by alert hash.
#[derive(Debug, Default)]
pub struct ReturnedEntries {
    keys: VecDeque<Key>,
    alerts: Map<u64, AlertId>,
    /// The time of the latest entry that has an alert as resolved.
    resolved_at: BTreeMap<u64, Timestamp>,
}

impl ReturnedEntries {
    /// Finds the entries of the receivers and groupings that the `old` configuration lacks. This
    /// scans the log and all alerts.
    pub fn find(state: &StateRef<'_>, log: &NotificationLog, old: &Outline) -> Self {
        let is_new = |route: &&Route| !old.has_grouping(route);
        let receivers = BTreeSet::from_iter(
            state.config.tree.iter().filter(is_new).map(|route| &route.receiver),
        );
        if receivers.is_empty() {
            return Self::default();
        }
        let returned = log.entries.all().filter(|(key, entry)| {
            !entry.firing.is_empty()
                && receivers.contains(&key.receiver)
                && state.config.tree.routes_of(&key.group_key).any(|route| is_new(&route))
        });
        let keys = VecDeque::from_iter(returned.map(|(key, _)| key.clone()));
        if keys.is_empty() {
            return Self::default();
        }
        let mut alerts = Map::new();
        alerts.reserve(state.alerts.len());
        for (id, entry) in state.alerts.iter() {
            alerts.insert(entry.nflog_hash, id);
        }
        // An alert that has expired can return with its old start.
        let mut resolved_at = BTreeMap::new();
        for (_, entry) in log.entries.all() {
            for &hash in &*entry.resolved {
                let at = resolved_at.entry(hash).or_insert(entry.timestamp);
                *at = entry.timestamp.max(*at);
            }
        }
        Self { keys, alerts, resolved_at }
    }

    /// Returns whether no entry is left to check.
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Marks the alerts of the next entries as unconfirmed, unless they are still in the same
    /// firing. The service may have got their resolutions under the other name or group, and the
    /// old entry would then suppress the next firing. Stops after the entry that reaches `count`
    /// alerts.
    pub fn distrust(&mut self, state: &StateRef<'_>, log: &mut NotificationLog, count: usize) {
        let now = state.now.wall;
        let mut checked = 0;
        while checked < count
            && let Some(key) = self.keys.pop_front()
        {
            let Some(entry) = log.get(&key) else { continue };
            let has_ended = |hash: &u64| {
                // The alert may have changed since the index was built.
                let current = self.alerts.get(hash).and_then(|id| state.alerts.get(*id));
                self.resolved_at.get(hash) > Some(&entry.timestamp)
                    || current.filter(|stored| stored.nflog_hash == *hash).is_none_or(|stored| {
                        stored.alert.is_resolved(now)
                            || firing::started_after(&stored.alert, entry.timestamp)
                    })
            };
            checked += entry.firing.len();
            let ended = Vec::from_iter(entry.firing.iter().copied().filter(has_ended));
            log.mark_unconfirmed(now, &key, &ended);
        }
    }
}

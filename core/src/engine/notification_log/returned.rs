//! The entries of a receiver or a grouping that a reload brings back.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use super::NotificationLog;
use crate::{alert::firing, config::Config, engine::state::StateRef, route::Route};

impl NotificationLog {
    /// Marks the alerts of such entries as unconfirmed, unless they are still in the same firing.
    /// The service may have got their resolutions under the other name or group, and the old entry
    /// would then suppress the next firing.
    pub(in crate::engine) fn distrust_returned(&mut self, state: &StateRef<'_>, old: &Config) {
        let (now, mut groupings) = (state.now.wall, BTreeMap::<_, Vec<_>>::new());
        old.tree
            .iter()
            .for_each(|it| groupings.entry(&it.receiver).or_default().push(&it.group_by));
        let is_new = |route: &&Route| {
            groupings.get(&route.receiver).is_none_or(|it| !it.contains(&&route.group_by))
        };
        let receivers =
            BTreeSet::from_iter(state.config.tree.iter().filter(is_new).map(|it| &it.receiver));
        let all = self.entries.all().take_while(|_| !receivers.is_empty());
        let own = all.filter(|(key, entry)| {
            !entry.firing.is_empty()
                && receivers.contains(&key.receiver)
                && state.config.tree.routes_of(&key.group_key).any(|it| is_new(&it))
        });
        let keys = Vec::from_iter(own.map(|it| it.0.clone()));
        let alerts = state.alerts.iter().take_while(|_| !keys.is_empty());
        let alerts = BTreeMap::from_iter(alerts.map(|(_, it)| (it.nflog_hash, &it.alert)));
        // An alert that has expired can return with its old start.
        let mut resolved_at = BTreeMap::new();
        for (_, entry) in self.entries.all().take_while(|_| !keys.is_empty()) {
            for &hash in &*entry.resolved {
                let at = resolved_at.entry(hash).or_insert(entry.timestamp);
                *at = entry.timestamp.max(*at);
            }
        }
        for key in keys {
            let Some(entry) = self.get(&key) else { continue };
            let has_ended = |hash: &u64| {
                resolved_at.get(hash) > Some(&entry.timestamp)
                    || alerts.get(hash).is_none_or(|it| {
                        it.is_resolved(now) || firing::started_after(it, entry.timestamp)
                    })
            };
            let ended = Vec::from_iter(entry.firing.iter().copied().filter(has_ended));
            self.mark_unconfirmed(now, &key, &ended);
        }
    }
}

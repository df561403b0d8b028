//! Receivers that a reload or a restart has renamed.
//!
//! The new name gets the firing alerts again. But it reaches the same destination, which has the
//! alerts and the incidents of the old name. So it must resolve those, and must not page again for
//! an alert that ends before it has succeeded.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use campana_base::time::Timestamp;
use campana_config::{Config, outline::Outline};
use campana_integrations::Incidents;
use campana_model::nflog::{Key, Notified, notified::next};

use super::{Change, NotificationLog, pairing::Position};

impl NotificationLog {
    /// Gives the integrations of new receivers the open alerts of those with the same destination
    /// in the `old` configuration, in each group that notifies the new one instead.
    pub(super) fn follow_renames(&mut self, now: Timestamp, old: &Outline, config: &Config) {
        let twins = twins_in_new_receivers(old, &config.outline);
        if twins.is_empty() {
            return;
        }
        let mut renames = Vec::new();
        let mut taken = BTreeSet::new();
        for (from, entry) in self.entries.all() {
            let Some(candidates) = twins.get(&Position::of(from)) else { continue };
            let is_notified = |receiver: &str| {
                config.recipients(config.tree.routes_of(&from.group_key)).can_notify(receiver)
            };
            if entry.open().next().is_none() || is_notified(&from.receiver) {
                continue;
            }
            let to = (candidates.iter().filter(|(receiver, _)| is_notified(receiver)))
                .map(|&(receiver, index)| Key { receiver: receiver.clone(), index, ..from.clone() })
                .find(|to| taken.insert(to.clone()));
            renames.extend(to.map(|to| (from.clone(), to)));
        }
        for (from, to) in renames {
            self.follow_rename(now, &from, &to);
        }
    }

    fn follow_rename(&mut self, now: Timestamp, from: &Key, to: &Key) {
        let old = self.get(from).expect("only a key with an entry is renamed");
        // A peer has reloaded first and has notified the new name, or that name has returned.
        let is_outdated = self.get(to).is_some_and(|own| own.timestamp >= old.timestamp);
        let moved = old.open().filter(|hash| !is_outdated && !self.may_be_firing(to, *hash));
        let moved = Vec::from_iter(moved.map(|hash| (hash, self.delivered_at(from, hash))));
        let incidents = Incidents::read(&old.data).filter(|_| !is_outdated);
        if !moved.is_empty() && self.get(to).is_none() {
            // With the current time, a start would take it for a sign that the process has run
            // until now, and resolve the alerts that have expired during the downtime.
            let empty = Notified::empty(old.timestamp, now + self.retention);
            self.put(now, to, empty, Change::Local);
        }
        self.mark_moved(now, to, &moved);
        if let Some((incidents, mut entry)) = incidents.zip(self.get(to).cloned()) {
            incidents.opened_by(&from.receiver).write(&mut entry.data);
            entry.timestamp = next(entry.timestamp);
            self.put(now, to, entry, Change::Shared);
        }
    }
}

/// Returns, for each integration of the `old` configuration, the receivers that only the `new` one
/// has, with the index of their integration that has the same settings.
fn twins_in_new_receivers<'a>(
    old: &'a Outline,
    new: &'a Outline,
) -> BTreeMap<Position<'a>, Vec<(&'a Arc<str>, u32)>> {
    let mut by_fingerprint = BTreeMap::<u64, Vec<_>>::new();
    for (name, added) in new.receivers.iter().filter(|(name, _)| !old.receivers.contains_key(*name))
    {
        for integration in &added.integrations {
            by_fingerprint
                .entry(integration.fingerprint)
                .or_default()
                .push((name, integration.index));
        }
    }
    let mut twins = BTreeMap::new();
    for (receiver, former) in &old.receivers {
        for integration in &former.integrations {
            let Some(mut same) = by_fingerprint.get(&integration.fingerprint).cloned() else {
                continue;
            };
            // A route's receiver and its step can share a routing key, and be renamed together.
            same.sort_by_key(|(name, _)| new.receivers[*name].groupings != former.groupings);
            twins.insert(
                Position { receiver, kind: &integration.kind, index: integration.index },
                same,
            );
        }
    }
    twins
}

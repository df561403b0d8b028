//! Records in each entry where its alerts went, after its integration has got another destination.
//!
//! A large log takes many turns of the event loop. The task that flushes the changed receivers
//! finishes this first. An entry that a crash leaves unnamed counts as the new destination's.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_model::nflog::{
    Key, Log, Notified,
    notified::{Reach, is_same},
};

use super::{
    Mover, NotificationLog,
    pairing::{Changes, Position},
    positions::reach_of,
};

/// The entries that are visited as part of the reload itself. A small log then needs no task.
const VISITED_AT_ONCE: usize = 32;

/// The progress through the entries of the last configuration.
#[derive(Clone, Debug)]
pub(super) struct Naming {
    /// The log at the reload. An entry that was written since is the new destination's.
    before: Log,
    /// The former destinations, by receiver, kind and index.
    reaches: BTreeMap<(Arc<str>, Arc<str>, u32), Reach>,
    /// The next key to visit.
    next: Key,
}

impl Naming {
    /// Returns the reach to record in the current `entry` of a key, if it needs one.
    fn reach_for(&self, key: &Key, entry: &Notified) -> Option<Reach> {
        let reach =
            self.reaches.get(&(key.receiver.clone(), key.integration.clone(), key.index))?;
        let is_unnamed = entry.reach().is_none() && entry.open().next().is_some();
        let is_old = is_same(self.before.notified(key)?.timestamp, entry.timestamp);
        (is_unnamed && is_old).then(|| reach.clone())
    }
}

impl NotificationLog {
    /// Begins with the entries of the redirected integrations, and names those with pending alerts,
    /// which may be retried at once.
    pub(super) fn begin_naming(&mut self, now: Timestamp, changes: &Changes<'_>, mover: Mover) {
        self.name_destinations(now, usize::MAX);
        if changes.redirected.is_empty() {
            return;
        }
        let Some((first, _)) = self.entries.all().next() else { return };
        let reaches = changes.redirected.iter().map(|(position, (old, new))| {
            let mut reach = reach_of(old);
            // The mark lets a replay, whose destinations are masked, see that the entry is for a
            // former one. A cluster sets none: a peer that has not reloaded would take its own
            // deliveries for those of a former destination.
            if mover == Mover::Alone && !reach.has_any(&new.places) {
                reach.places.insert(0, Reach::FORMER);
            }
            let Position { receiver, kind, index } = *position;
            ((receiver.into(), kind.into(), index), reach)
        });
        let (before, next) = (self.entries.clone(), first.clone());
        self.naming = Some(Naming { before, reaches: reaches.collect(), next });
        self.name_destinations(now, VISITED_AT_ONCE);
        if let Some(naming) = self.naming.take() {
            for key in Vec::from_iter(self.all_pending().map(|(key, _)| key.clone())) {
                self.name(now, &naming, &key);
            }
            self.naming = Some(naming);
        }
    }

    /// Visits up to `count` further entries. Returns whether there were any.
    pub fn name_destinations(&mut self, now: Timestamp, count: usize) -> bool {
        let Some(naming) = self.naming.take() else { return false };
        let mut keys = naming.before.keys_from(&naming.next);
        keys.by_ref().take(count).for_each(|key| self.name(now, &naming, key));
        let next = keys.next().cloned();
        drop(keys);
        self.naming = next.map(|next| Naming { next, ..naming });
        true
    }

    fn name(&mut self, now: Timestamp, naming: &Naming, key: &Key) {
        if let Some(reach) = self.get(key).and_then(|entry| naming.reach_for(key, entry)) {
            self.set_reach(now, key, reach);
        }
    }
}

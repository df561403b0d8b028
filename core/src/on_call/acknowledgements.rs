//! The acknowledgements of a notification log, indexed by ID and by alert.

use alloc::{sync::Arc, vec::Vec};

use super::{
    acknowledgement::{Acknowledgement, KIND},
    record::{self, Fields, ON_CALL_RETENTION, known_start},
};
use crate::{
    alert::Alert,
    cow::Sorted,
    nflog::{Entry, Key, Log},
    time::{Timestamp, earliest},
};

/// The kind of the records which say that an acknowledged alert has resolved. They are separate
/// from the acknowledgement, so that no concurrent write can undo one of them or its expiry.
const RESOLVED_KIND: &str = "campana/acknowledgement-resolved";

/// All known acknowledgements. Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub struct Acknowledgements {
    by_id: Sorted<Arc<str>, Arc<Acknowledgement>>,
    /// The IDs for each alert's hash.
    by_alert: Sorted<u64, Vec<Arc<str>>>,
    /// When an alert of an acknowledgement was found resolved.
    resolved: Sorted<(Arc<str>, u64), Timestamp>,
}

impl Acknowledgements {
    /// Indexes the records of a log.
    pub(crate) fn of(log: &Log) -> Self {
        let mut index = Self::default();
        record::all(log).for_each(|(key, entry)| index.insert(key, entry));
        index
    }

    /// Adds a record that was written to the log; one of another kind is ignored.
    pub(crate) fn insert(&mut self, key: &Key, entry: &Entry) {
        if *key.group_key == *RESOLVED_KIND {
            let at = Fields::of(entry).and_then(|it| it.time("at"));
            if let Some((hash, at)) = record::alert_of(key).zip(at) {
                self.resolved.put((key.receiver.clone(), hash), at, |_, _| true);
            }
        } else if let Some(new) = Acknowledgement::from_entry(key, entry) {
            if self.by_id.get(&new.id).is_none() {
                for &hash in &*new.alerts {
                    let mut ids = self.by_alert.get(&hash).cloned().unwrap_or_default();
                    ids.push(new.id.clone());
                    self.by_alert.put(hash, ids, |_, _| true);
                }
            }
            self.by_id.put(new.id.clone(), Arc::new(new), |_, _| true);
        }
    }

    /// Returns whether a key is that of an acknowledgement, or of the resolution of its alerts.
    pub(crate) fn owns(key: &Key) -> bool {
        key.group_key.starts_with(KIND)
    }

    /// Returns whether no acknowledgement is known.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns an acknowledgement, active or not.
    pub fn get(&self, id: &str) -> Option<&Arc<Acknowledgement>> {
        self.by_id.get(id)
    }

    /// Returns all acknowledgements, active or not, in the order of their IDs.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Acknowledgement>> {
        self.by_id.iter().map(|(_, it)| it)
    }

    /// Returns whether an acknowledgement has not expired, and one of its alerts has not resolved.
    pub fn is_active(&self, acknowledgement: &Acknowledgement, now: Timestamp) -> bool {
        let is_open = |hash: &u64| self.resolved_at(acknowledgement, *hash).is_none();
        now < acknowledgement.ends_at && acknowledgement.alerts.iter().any(is_open)
    }

    /// Returns the active acknowledgement of an alert; of several, the one that ends last. `hash`
    /// is the alert's hash in the notification log.
    pub fn active(
        &self,
        hash: u64,
        alert: &Alert,
        now: Timestamp,
    ) -> Option<&Arc<Acknowledgement>> {
        self.all_active(hash, alert, now).max_by_key(|it| it.ends_at)
    }

    /// Returns all active acknowledgements of an alert.
    pub(crate) fn all_active<'a>(
        &'a self,
        hash: u64,
        alert: &Alert,
        now: Timestamp,
    ) -> impl Iterator<Item = &'a Arc<Acknowledgement>> + use<'a> {
        let all = self.covering(hash, alert).filter(move |it| now < it.ends_at);
        all.filter(move |it| self.resolved_at(it, hash).is_none())
    }

    /// Returns when the last acknowledgement of an alert ends or has ended. A new firing ends one.
    pub(crate) fn last_end(&self, hash: u64, alert: &Alert, now: Timestamp) -> Option<Timestamp> {
        let end = |it: &Arc<Acknowledgement>| {
            let new_firing = known_start(alert).filter(|at| *at > it.covers_until);
            let ended_at = earliest(self.resolved_at(it, hash), new_firing);
            // A faster clock of a peer or a sender must not prolong an acknowledgement.
            ended_at.map_or(it.ends_at, |at| at.min(now).min(it.ends_at))
        };
        self.naming(hash).map(end).max()
    }

    /// Returns the records which say that an alert has resolved, for its active acknowledgements.
    pub(crate) fn resolutions(&self, hash: u64, now: Timestamp) -> Vec<(Key, Entry)> {
        let open = self.naming(hash).filter(|it| self.resolved_at(it, hash).is_none());
        let record = |it: &Arc<Acknowledgement>| {
            let (expires_at, fields) =
                (it.ends_at + ON_CALL_RETENTION, [("at", record::time(now))]);
            let key = record::key(RESOLVED_KIND, it.id.clone(), Some(hash));
            (key, record::entry(now, None, expires_at, fields))
        };
        open.filter(|it| now < it.ends_at).map(record).collect()
    }

    fn naming(&self, hash: u64) -> impl Iterator<Item = &Arc<Acknowledgement>> {
        self.by_alert.get(&hash).into_iter().flatten().filter_map(|id| self.by_id.get(id))
    }

    /// Returns the acknowledgements of an alert's current firing, active or not.
    pub(crate) fn covering<'a>(
        &'a self,
        hash: u64,
        alert: &Alert,
    ) -> impl Iterator<Item = &'a Arc<Acknowledgement>> + use<'a> {
        let starts_at = known_start(alert);
        self.naming(hash).filter(move |it| starts_at.is_none_or(|at| at <= it.covers_until))
    }

    fn resolved_at(&self, acknowledgement: &Acknowledgement, hash: u64) -> Option<Timestamp> {
        self.resolved.get(&(acknowledgement.id.clone(), hash)).copied()
    }
}

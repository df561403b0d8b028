//! The acknowledgements, indexed by ID and by alert.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{cow_slab::Sorted, time::Timestamp};

use super::{
    Acknowledgement,
    record::{Content, Id},
};
use crate::alert::{
    Alert,
    firing::{self, End},
};

/// All known acknowledgements. Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub struct Acknowledgements {
    by_id: Sorted<Arc<str>, Arc<Acknowledgement>>,
    /// The IDs for each alert's hash.
    by_alert: Sorted<u64, Vec<Arc<str>>>,
    /// The ends of the acknowledged firings, including revoked ones.
    ends: Sorted<(Arc<str>, u64), End>,
}

impl Acknowledgements {
    /// Adds a record; one of another kind is ignored.
    pub(super) fn insert(&mut self, id: &Id, content: &Content) {
        if let (Id::AcknowledgedFiring(hash, id), Content::AcknowledgedFiring(end)) = (id, content)
        {
            self.ends.put((id.clone(), *hash), *end, |_, _| true);
        } else if let Content::Acknowledgement(new) = content {
            // Members that read the same reply may know different alerts.
            if self.by_id.get(&new.id).is_none_or(|old| old.alerts != new.alerts) {
                self.remove(id);
                for &hash in &*new.alerts {
                    let mut ids = self.by_alert.get(&hash).cloned().unwrap_or_default();
                    ids.push(new.id.clone());
                    self.by_alert.put(hash, ids, |_, _| true);
                }
            }
            self.by_id.put(new.id.clone(), new.clone(), |_, _| true);
        }
    }

    /// Removes a record, if it is present.
    pub(super) fn remove(&mut self, id: &Id) {
        if let Id::AcknowledgedFiring(hash, id) = id {
            self.ends.remove(&(id.clone(), *hash));
        } else if let Id::Acknowledgement(id) = id
            && let Some(removed) = self.by_id.remove(id)
        {
            for &hash in &*removed.alerts {
                let mut ids = self.by_alert.remove(&hash).unwrap_or_default();
                ids.retain(|listed| listed != id);
                if !ids.is_empty() {
                    self.by_alert.put(hash, ids, |_, _| true);
                }
            }
        }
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
        self.by_id.iter().map(|(_, acknowledgement)| acknowledgement)
    }

    /// Returns whether an acknowledgement has not expired, and one of its alerts has not resolved.
    pub fn is_active(&self, acknowledgement: &Acknowledgement, now: Timestamp) -> bool {
        let is_open = |hash: &u64| self.resolved_at(acknowledgement, *hash).is_none();
        now < acknowledgement.ends_at && acknowledgement.alerts.iter().any(is_open)
    }

    /// Returns the active acknowledgement of an alert; of several, the one that ends last. `hash`
    /// is the alert's hash in the notification log.
    pub fn active(&self, hash: u64, now: Timestamp) -> Option<&Arc<Acknowledgement>> {
        self.all_active(hash, now).max_by_key(|acknowledgement| acknowledgement.ends_at)
    }

    /// Returns whether an alert has an active acknowledgement.
    pub fn covers(&self, hash: u64, now: Timestamp) -> bool {
        self.all_active(hash, now).next().is_some()
    }

    /// Returns all active acknowledgements of an alert.
    pub fn all_active(
        &self,
        hash: u64,
        now: Timestamp,
    ) -> impl Iterator<Item = &Arc<Acknowledgement>> {
        self.naming(hash).filter(move |acknowledgement| {
            now < acknowledgement.ends_at && self.resolved_at(acknowledgement, hash).is_none()
        })
    }

    /// Returns when the last acknowledgement of an alert ends or has ended. A new firing ends one.
    pub fn last_end(&self, hash: u64, now: Timestamp) -> Option<Timestamp> {
        self.periods(hash, now).map(|(_, ends_at)| ends_at).max()
    }

    /// Returns the start and the end of each acknowledgement of an alert.
    pub(super) fn periods(
        &self,
        hash: u64,
        now: Timestamp,
    ) -> impl Iterator<Item = (Timestamp, Timestamp)> {
        self.naming(hash).map(move |acknowledgement| {
            let Acknowledgement { starts_at, ends_at, .. } = **acknowledgement;
            let resolved_at = self.resolved_at(acknowledgement, hash);
            // A faster clock of a peer or a sender must not prolong an acknowledgement.
            (starts_at, resolved_at.map_or(ends_at, |at| at.min(now).min(ends_at)))
        })
    }

    /// Returns the acknowledgements that list the alert with a hash, even if they have ended.
    pub fn naming(&self, hash: u64) -> impl Iterator<Item = &Arc<Acknowledgement>> {
        self.by_alert.get(&hash).into_iter().flatten().filter_map(|id| self.by_id.get(id))
    }

    /// Returns the acknowledgements of an alert's current firing, active or not.
    pub fn covering<'a>(
        &'a self,
        hash: u64,
        alert: &Alert,
    ) -> impl Iterator<Item = &'a Arc<Acknowledgement>> + use<'a> {
        let (start, posted_at) = (firing::start(alert), alert.updated_at);
        let (has_resolved, ends_at) = (firing::is_posted_resolved(alert), alert.ends_at.at);
        self.naming(hash).filter(move |acknowledgement| {
            match self.holding_end(acknowledgement, hash) {
                Some(end) => end.at > posted_at || has_resolved && end.at >= ends_at,
                None => acknowledgement.ends_at >= start,
            }
        })
    }

    fn resolved_at(&self, acknowledgement: &Acknowledgement, hash: u64) -> Option<Timestamp> {
        self.holding_end(acknowledgement, hash).map(|end| end.seen_at)
    }

    /// Returns the end of an acknowledged firing, unless it was revoked.
    fn holding_end(&self, acknowledgement: &Acknowledgement, hash: u64) -> Option<End> {
        self.end(acknowledgement, hash).filter(|end| end.holds())
    }

    /// Returns the recorded end of the acknowledged firing of the alert with a hash.
    pub fn end(&self, acknowledgement: &Acknowledgement, hash: u64) -> Option<End> {
        self.end_by_id(&acknowledgement.id, hash)
    }

    /// Returns the alerts that an acknowledgement lists, or for which its ID has an end.
    pub fn alerts_of(&self, id: &Arc<str>) -> impl Iterator<Item = u64> {
        let ended =
            self.ends.iter_from(&(id.clone(), 0)).take_while(move |((owner, _), _)| owner == id);
        let listed = self
            .get(id)
            .into_iter()
            .flat_map(|acknowledgement| acknowledgement.alerts.iter().copied());
        ended.map(|((_, hash), _)| *hash).chain(listed)
    }

    /// As [`end`](Self::end), also for an acknowledgement that a reply has yet to create.
    pub fn end_by_id(&self, id: &Arc<str>, hash: u64) -> Option<End> {
        self.ends.get(&(id.clone(), hash)).copied()
    }
}

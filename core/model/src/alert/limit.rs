//! The limit of alerts per `alertname` (`--alerts.per-alertname-limit`).

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::{String, ToString as _},
};

use campana_base::{hash::Fingerprint, time::Timestamp};
use campana_labels::Labels;

/// One bucket per alert name, each ordered by the end times of its alerts.
#[derive(Clone, Debug, Default)]
pub(super) struct NameLimit {
    max: usize,
    buckets: BTreeMap<String, BTreeSet<(Timestamp, Fingerprint)>>,
}

impl NameLimit {
    /// Creates a limit of `max` alerts per name; zero disables it.
    pub(super) fn new(max: usize) -> Self {
        Self { max, buckets: BTreeMap::new() }
    }

    pub(super) const fn max(&self) -> usize {
        self.max
    }

    /// Tries to admit an alert that ends at `ends_at`; `old` is the end of the stored version.
    ///
    /// An alert that is already in the bucket stays there. In a full bucket, a new alert evicts the
    /// one that resolved first, if any has resolved; the evicted alert remains in the store.
    pub(super) fn admit(
        &mut self,
        labels: &Labels,
        fingerprint: Fingerprint,
        old: Option<Timestamp>,
        ends_at: Timestamp,
        now: Timestamp,
    ) -> bool {
        // A storm of alerts with the same name must not keep a call for help out.
        if self.max == 0 || crate::page_label::is_page(labels) {
            return true;
        }
        let name = labels.get("alertname").unwrap_or_default();
        if !self.buckets.contains_key(name) {
            self.buckets.insert(name.to_string(), BTreeSet::new());
        }
        let bucket = self.buckets.get_mut(name).expect("ensured above");
        let known = old.is_some_and(|old| bucket.remove(&(old, fingerprint)));
        if !known && bucket.len() >= self.max {
            match bucket.first() {
                Some(&(end, _)) if end <= now => bucket.pop_first(),
                _ => return false,
            };
        }
        bucket.insert((ends_at, fingerprint));
        true
    }

    /// Releases the slot of an alert that was removed from the store.
    pub(super) fn release(
        &mut self,
        labels: &Labels,
        fingerprint: Fingerprint,
        ends_at: Timestamp,
    ) {
        let name = labels.get("alertname").unwrap_or_default();
        if let Some(bucket) = self.buckets.get_mut(name) {
            bucket.remove(&(ends_at, fingerprint));
            if bucket.is_empty() {
                self.buckets.remove(name);
            }
        }
    }
}

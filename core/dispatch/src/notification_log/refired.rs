//! Alerts that fire again while an entry lists their earlier firing. They become unconfirmed.
//!
//! A large group arrives in many posts, and rewriting its entry for each would be quadratic. So the
//! alerts are collected until they are half of the entry, or until a decision needs it. In
//! the meantime, the journal has a small record for each post.

use alloc::{collections::BTreeMap, format, vec::Vec};
use core::time::Duration;

use campana_base::time::{Deadline, Instant, Now, Reason, Timestamp};
use campana_config::Config;
use campana_model::{
    alert,
    nflog::{Entry, Key, Notified, hashes::sorted, notified::SAME_WITHIN},
};

use super::{NotificationLog, Uncertainty};

/// The group key of a post's record has this prefix, a hash, a slash, and the entry's group key.
const PREFIX: &str = "campana/refired/";

/// An entry with fewer alerts is rewritten at once.
const LARGE_ENTRY_ALERTS_MIN: usize = 32;

/// How long alerts are collected at most, and so unknown to peers and forecasts.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The alerts that are still to be marked.
#[derive(Clone, Debug, Default)]
pub(super) struct Refired {
    /// The start of each new firing, by hash.
    starts: BTreeMap<Key, BTreeMap<u64, Timestamp>>,
    due_at: Option<Instant>,
}

impl Refired {
    /// Takes a stored record if it is that of a post, and returns whether it is.
    #[inline]
    pub(super) fn restore(&mut self, key: &Key, record: &Entry) -> bool {
        let rest = key.group_key.strip_prefix(PREFIX);
        let Some((_, group_key)) = rest.and_then(|rest| rest.split_once('/')) else { return false };
        let starts = self.starts.entry(Key { group_key: group_key.into(), ..key.clone() });
        let starts = starts.or_default();
        for &(hash, at) in &Notified::decode(record.clone()).notes().kept {
            starts.entry(hash).and_modify(|start| *start = at.max(*start)).or_insert(at);
        }
        true
    }
}

impl NotificationLog {
    /// Marks alerts, each with the start of its new firing, as unconfirmed wherever they were last
    /// known to fire before that, in the entries that are selected by key and time. Returns
    /// the records to journal for those that are only collected.
    #[must_use]
    pub fn mark_earlier_firings<'a>(
        &mut self,
        now: Now,
        config: &Config,
        alerts: impl Iterator<Item = (&'a alert::Entry, Timestamp)>,
        is_selected: impl Fn(&Key, Timestamp) -> bool,
    ) -> Vec<(Key, Entry)> {
        let mut found: BTreeMap<Key, Vec<(u64, Timestamp)>> = BTreeMap::new();
        for (alert, starts_at) in alerts {
            for key in self.alert_keys(config, alert) {
                if let Some(entry) = self.get(&key)
                    && let Some(fired_at) = fired_before(entry, alert.nflog_hash, starts_at)
                    && is_selected(&key, entry.timestamp)
                {
                    // If the sender's clock is ahead, the next delivery must not look earlier.
                    let at = starts_at.min(now.wall.max(fired_at + SAME_WITHIN));
                    found.entry(key).or_default().push((alert.nflog_hash, at));
                }
            }
        }
        found.into_iter().filter_map(|(key, new)| self.collect(now, key, new)).collect()
    }

    fn collect(
        &mut self,
        now: Now,
        key: Key,
        mut new: Vec<(u64, Timestamp)>,
    ) -> Option<(Key, Entry)> {
        let size =
            self.get(&key).map_or(0, |entry| entry.firing.len() + entry.notes().unconfirmed.len());
        let starts = self.refired.starts.entry(key.clone()).or_default();
        // A record is named after its first alert, and must not replace one that is still needed.
        new.retain(|(hash, at)| starts.insert(*hash, *at).is_none());
        if size < LARGE_ENTRY_ALERTS_MIN || size <= 2 * starts.len() {
            self.mark_collected(now.wall, &key);
            return None;
        }
        self.refired.due_at.get_or_insert(now.instant + WAIT_MAX);
        let (first_hash, _) = new.first()?;
        let group_key = format!("{PREFIX}{:016x}/{}", first_hash, key.group_key).into();
        // It expires at once, so a version that does not know it drops it.
        let mut record = Notified::empty(now.wall, now.wall);
        record.notes_mut().kept = sorted(new);
        Some((Key { group_key, ..key }, record.encode()))
    }

    /// Returns when the collected alerts must be marked.
    #[inline]
    pub fn deadline(&self) -> Option<Deadline> {
        self.refired.due_at.map(|at| Deadline { at, reason: Reason::Group })
    }

    /// Marks the collected alerts of the selected entries.
    #[inline]
    pub fn mark_refired(&mut self, now: Timestamp, is_selected: impl Fn(&Key) -> bool) {
        if !self.refired.starts.is_empty() {
            let keys = self.refired.starts.keys().filter(|key| is_selected(key));
            for key in keys.cloned().collect::<Vec<_>>() {
                self.mark_collected(now, &key);
            }
        }
    }

    fn mark_collected(&mut self, now: Timestamp, key: &Key) {
        if let Some((starts, entry)) = self.refired.starts.remove(key).zip(self.get(key)) {
            // A peer may have delivered the new firing since.
            let earlier = starts
                .into_iter()
                .filter(|&(hash, start)| fired_before(entry, hash, start).is_some());
            let hashes = Vec::from_iter(earlier.map(|(hash, _)| hash));
            self.mark(now, key, &hashes, Uncertainty::Firing);
        }
        if self.refired.starts.is_empty() {
            self.refired.due_at = None;
        }
    }
}

/// Returns when a firing alert of an entry was last known to fire, if that was before `start`.
fn fired_before(entry: &Notified, hash: u64, start: Timestamp) -> Option<Timestamp> {
    entry.last_fired(hash).filter(|at| *at < start && entry.fires(hash))
}

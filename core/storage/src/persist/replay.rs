//! Replay of journal records on top of a checkpoint.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::{
    hash::{Fingerprint, xxh64},
    map::Map,
    time::Timestamp,
};
use campana_labels::{Labels, share};
use campana_model::{
    alert::{Alert, fingerprints},
    health, nflog,
    silence::{self, Silence},
};

use super::{
    Saved,
    garbage::{Collection, is_expired, needed_alerts},
    record::{AnnotationDelta, AnyRecord, GroupMark, GroupState, Record, Refreshed},
};

/// Bytes of records between two sweeps: this many, and more for each item that a sweep visits, so
/// that the total cost is linear.
const SWEEP_BYTES: (usize, usize) = (1 << 20, 16);

/// The state while records are read.
#[derive(Debug)]
pub(super) struct Replay {
    alerts: Vec<Alert>,
    /// The index of each alert; built when the first record needs it.
    by_hash: Option<AlertIndex>,
    silences: BTreeMap<silence::Id, Silence>,
    /// The checkpoint's log entries, ascending, and those with other keys.
    nflog: Vec<(nflog::Key, nflog::Entry)>,
    added: BTreeMap<nflog::Key, nflog::Entry>,
    /// The checkpoint's group states, and those of the journal, oldest first.
    groups: Vec<(GroupMark, GroupState)>,
    timers: Vec<(GroupMark, GroupState)>,
    health: Vec<health::StoredHealth>,
    /// The values of the previous alert and log key, which the next ones share if they are equal.
    last_alert: (Arc<str>, Labels),
    last_key: (Arc<str>, Arc<str>),
    collection: Collection,
    /// The time of the last post.
    posted_at: Timestamp,
    bytes_until_sweep: usize,
    has_dropped_alerts: bool,
    /// The ends of dropped alerts that were renewed later, by their hashes.
    renewed: BTreeMap<u64, Timestamp>,
}

impl Replay {
    pub(super) fn new(mut saved: Saved, collection: Collection) -> Self {
        saved.alerts.retain(|alert| collection.admits(|| alert.labels.nflog_hash()));
        let (nflog, added) = if saved.nflog.is_sorted_by(|(a, _), (b, _)| a < b) {
            (saved.nflog, BTreeMap::new())
        } else {
            (Vec::new(), saved.nflog.into_iter().collect())
        };
        let mut replay = Self {
            alerts: saved.alerts,
            by_hash: None,
            silences: BTreeMap::new(),
            nflog,
            added,
            groups: saved.groups,
            health: saved.health,
            timers: Vec::new(),
            last_alert: Default::default(),
            last_key: Default::default(),
            collection,
            posted_at: Timestamp::EPOCH,
            bytes_until_sweep: SWEEP_BYTES.0,
            has_dropped_alerts: false,
            renewed: BTreeMap::new(),
        };
        saved.silences.into_iter().for_each(|silence| replay.put_silence(silence));
        replay
    }

    /// Applies a record that took `bytes` in the journal.
    pub(super) fn apply(&mut self, record: AnyRecord, bytes: usize) {
        match record {
            AnyRecord::Plain(record) => self.put(record),
            AnyRecord::Delta(delta) => self.change_annotations(&delta),
        }
        self.bytes_until_sweep = self.bytes_until_sweep.saturating_sub(bytes);
        if self.bytes_until_sweep == 0 {
            self.sweep();
            let items = self.alerts.len() + self.renewed.len() + self.timers.len();
            let items = items + self.nflog.len() + self.added.len();
            self.bytes_until_sweep = SWEEP_BYTES.0 + SWEEP_BYTES.1 * items;
        }
    }

    /// Returns the sorted hashes of all needed alerts, if one of them may have been dropped.
    pub(super) fn needs_second_pass(&self) -> Option<Vec<u64>> {
        if !self.has_dropped_alerts {
            return None;
        }
        let mut hashes: Vec<u64> = self.alerts.iter().map(|it| it.labels.nflog_hash()).collect();
        hashes.sort_unstable();
        hashes.dedup();
        let present = hashes.len();
        let entries = self.nflog.iter().map(|(key, entry)| (key, entry)).chain(&self.added);
        hashes.extend(entries.flat_map(|(key, entry)| needed_alerts(key, entry)));
        hashes.extend(self.renewed.keys());
        hashes.sort_unstable();
        hashes.dedup();
        (hashes.len() > present).then_some(hashes)
    }

    /// Returns the state. The caller fills in which files it came from.
    pub(super) fn finish(mut self) -> Saved {
        if !self.added.is_empty() {
            self.nflog.extend(self.added);
            // The stable sort merges the two ascending runs.
            self.nflog.sort_by(|(a, _), (b, _)| a.cmp(b));
        }
        self.groups.append(&mut self.timers);
        keep_newest(&mut self.groups);
        Saved {
            alerts: self.alerts,
            silences: self.silences.into_values().collect(),
            nflog: self.nflog,
            groups: self.groups,
            health: self.health,
            ..Saved::default()
        }
    }

    /// Drops superseded timers, and whatever ended more than a collection interval ago.
    fn sweep(&mut self) {
        keep_newest(&mut self.timers);
        let Some(at) = self.collection.interval.map(|it| self.posted_at - it) else { return };
        self.timers.retain(|(mark, it)| it.next_flush >= at || mark.is_of_process());
        self.nflog.retain(|(key, entry)| !is_expired(key, entry, at));
        self.added.retain(|key, entry| !is_expired(key, entry, at));
        self.renewed.retain(|_, ends_at| *ends_at >= at);
        if self.collection.needed.is_none() {
            let before = self.alerts.len();
            self.alerts.retain(|alert| alert.updated_at >= at || !alert.is_resolved(at));
            if self.alerts.len() < before {
                (self.has_dropped_alerts, self.by_hash) = (true, None);
            }
        }
    }

    fn put(&mut self, record: Record<'static>) {
        match record {
            Record::Alert(alert) => self.put_alert(alert.into_owned()),
            Record::Refreshed(refreshed) => _ = self.refresh(refreshed),
            Record::Silence(silence) => self.put_silence(silence.into_owned()),
            Record::Log(key, entry) => self.put_entry(key.into_owned(), entry.into_owned()),
            Record::Group(mark, state) => self.timers.push((mark, state)),
        }
    }

    fn put_alert(&mut self, mut alert: Alert) {
        self.posted_at = alert.updated_at;
        let hash = hashes(&alert);
        if !self.collection.admits(|| hash.1) {
            return;
        }
        share(&mut alert.generator_url, &mut self.last_alert.0);
        share(&mut alert.annotations, &mut self.last_alert.1);
        let by_hash = index(&mut self.by_hash, &self.alerts);
        match by_hash.get(&hash) {
            Some(&index) if self.alerts[index].labels == alert.labels => self.alerts[index] = alert,
            // Both hashes collide: keep both alerts; lookups find the first.
            Some(_) => self.alerts.push(alert),
            None => {
                by_hash.insert(hash, self.alerts.len());
                self.alerts.push(alert);
            }
        }
    }

    /// Returns the index of the alert, if it is known.
    fn refresh(&mut self, refreshed: Refreshed) -> Option<usize> {
        self.posted_at = refreshed.updated_at;
        let by_hash = index(&mut self.by_hash, &self.alerts);
        let Some(&index) = by_hash.get(&refreshed.alert) else {
            if self.has_dropped_alerts {
                self.renewed.insert(refreshed.alert.1, refreshed.ends_at.at);
            }
            return None;
        };
        let alert = &mut self.alerts[index];
        alert.ends_at = refreshed.ends_at;
        alert.updated_at = refreshed.updated_at;
        Some(index)
    }

    fn change_annotations(&mut self, delta: &AnnotationDelta) {
        if let Some(index) = self.refresh(delta.times)
            && let Some(mut annotations) = delta.apply(&self.alerts[index].annotations)
        {
            share(&mut annotations, &mut self.last_alert.1);
            self.alerts[index].annotations = annotations;
        }
    }

    fn put_entry(&mut self, mut key: nflog::Key, entry: nflog::Entry) {
        share(&mut key.receiver, &mut self.last_key.0);
        share(&mut key.integration, &mut self.last_key.1);
        let known = match self.nflog.binary_search_by(|(known, _)| known.cmp(&key)) {
            Ok(index) => &mut self.nflog[index].1,
            Err(_) => self.added.entry(key).or_insert_with(|| entry.clone()),
        };
        if known.timestamp <= entry.timestamp {
            *known = entry;
        }
    }

    fn put_silence(&mut self, silence: Silence) {
        let known = self.silences.get(&silence.id);
        if known.is_none_or(|known| silence.cmp_version(known).is_ge()) {
            self.silences.insert(silence.id.clone(), silence);
        }
    }
}

/// Sorts group states by their marks, and keeps the last of each.
fn keep_newest(states: &mut Vec<(GroupMark, GroupState)>) {
    states.reverse();
    states.sort_by_key(|(mark, _)| *mark);
    states.dedup_by_key(|(mark, _)| *mark);
}

type AlertIndex = Map<(Fingerprint, u64), usize>;

/// Returns the index of each alert by its hashes, building the map on first use.
fn index<'a>(positions: &'a mut Option<AlertIndex>, alerts: &[Alert]) -> &'a mut AlertIndex {
    positions.get_or_insert_with(|| {
        let mut positions = AlertIndex::new();
        positions.reserve(alerts.len());
        let log_hashes: Vec<u64> = alerts.iter().map(|it| it.labels.nflog_hash()).collect();
        for (index, hashes) in fingerprints(alerts).into_iter().zip(log_hashes).enumerate() {
            positions.get_or_insert_with(hashes, || index);
        }
        positions
    })
}

fn hashes(alert: &Alert) -> (Fingerprint, u64) {
    (alert.labels.fingerprint(), xxh64(alert.labels.as_bytes()))
}

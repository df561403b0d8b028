//! Replay of journal records on top of a checkpoint.

use alloc::{collections::BTreeMap, vec::Vec};

use super::{
    Saved,
    record::{GroupMark, GroupState, Record, Refreshed},
};
use crate::{
    alert::{Alert, fingerprints},
    hash::{Fingerprint, xxh64},
    health,
    map::Map,
    nflog,
    silence::{self, Silence},
};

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
    /// Every state of every group, oldest first.
    groups: Vec<(GroupMark, GroupState)>,
    health: Vec<health::StoredHealth>,
}

impl Replay {
    pub(super) fn new(saved: Saved) -> Self {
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
        };
        saved.silences.into_iter().for_each(|silence| replay.put_silence(silence));
        replay
    }

    pub(super) fn apply(&mut self, record: Record<'static>) {
        match record {
            Record::Alert(alert) => self.put_alert(alert.into_owned()),
            Record::Refreshed(refreshed) => self.refresh(refreshed),
            Record::Silence(silence) => self.put_silence(silence.into_owned()),
            Record::Log(key, entry) => self.put_entry(key.into_owned(), entry.into_owned()),
            Record::Group(mark, state) => self.groups.push((mark, state)),
        }
    }

    /// Returns the state. The caller fills in which files it came from.
    pub(super) fn finish(mut self) -> Saved {
        if !self.added.is_empty() {
            self.nflog.extend(self.added);
            // The stable sort merges the two ascending runs.
            self.nflog.sort_by(|(a, _), (b, _)| a.cmp(b));
        }
        // Keep the newest state of each group.
        self.groups.reverse();
        self.groups.sort_by_key(|(mark, _)| *mark);
        self.groups.dedup_by_key(|(mark, _)| *mark);
        Saved {
            alerts: self.alerts,
            silences: self.silences.into_values().collect(),
            nflog: self.nflog,
            groups: self.groups,
            health: self.health,
            ..Saved::default()
        }
    }

    fn put_alert(&mut self, alert: Alert) {
        let hash = hashes(&alert);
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

    fn refresh(&mut self, refreshed: Refreshed) {
        let by_hash = index(&mut self.by_hash, &self.alerts);
        let Some(&index) = by_hash.get(&refreshed.alert) else { return };
        let alert = &mut self.alerts[index];
        alert.ends_at = refreshed.ends_at;
        alert.updated_at = refreshed.updated_at;
    }

    fn put_entry(&mut self, key: nflog::Key, entry: nflog::Entry) {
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

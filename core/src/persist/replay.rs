//! Replay of journal records on top of a checkpoint.

use alloc::{collections::BTreeMap, vec::Vec};

use super::{
    Saved,
    record::{GroupMark, GroupState, Record, Refreshed},
};
use crate::{
    alert::Alert,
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
    nflog: BTreeMap<nflog::Key, nflog::Entry>,
    groups: BTreeMap<GroupMark, GroupState>,
    health: Vec<health::StoredHealth>,
}

impl Replay {
    pub(super) fn new(saved: Saved) -> Self {
        let mut replay = Self {
            alerts: saved.alerts,
            by_hash: None,
            silences: BTreeMap::new(),
            nflog: saved.nflog.into_iter().collect(),
            groups: saved.groups.into_iter().collect(),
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
            Record::Log(key, entry) => {
                let key = key.into_owned();
                let entry = entry.into_owned();
                let known = self.nflog.get(&key).map(|known| known.timestamp);
                if known.is_none_or(|known| known <= entry.timestamp) {
                    self.nflog.insert(key, entry);
                }
            }
            Record::Group(mark, state) => {
                self.groups.insert(mark, state);
            }
        }
    }

    /// Returns the state. The caller fills in which files it came from.
    pub(super) fn finish(self) -> Saved {
        Saved {
            alerts: self.alerts,
            silences: self.silences.into_values().collect(),
            nflog: self.nflog.into_iter().collect(),
            groups: self.groups.into_iter().collect(),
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
        for (index, alert) in alerts.iter().enumerate() {
            positions.get_or_insert_with(hashes(alert), || index);
        }
        positions
    })
}

fn hashes(alert: &Alert) -> (Fingerprint, u64) {
    (alert.labels.fingerprint(), xxh64(alert.labels.as_bytes()))
}

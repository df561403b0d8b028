//! A start after a rollback: merges the changes that Alertmanager has made since campana last ran.
//!
//! Older entries of its files are ignored, because campana may have expired and forgotten them.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::{Event, Part},
    id::AlertId,
    time::Timestamp,
};
use campana_model::{
    alert::Alert,
    inhibit::{Inhibitor, Rule, Scratch},
    nflog::{Entry, Key, codec},
};

use super::{
    CHECKPOINT_FILE, DataFile, Recovery, Saved, Step, encode,
    error::ImportError,
    import::{self, NFLOG, SILENCES},
    journal::file_name,
};

/// Alertmanager's files in a data directory that also has campana's state.
#[derive(Debug)]
pub struct AlertmanagerFiles {
    /// The content of `silences`; empty if there is no such file.
    pub silences: Vec<u8>,
    /// The content of `nflog`; empty if there is no such file.
    pub nflog: Vec<u8>,
    /// When `silences` was modified, if campana has been keeping it up to date.
    pub maintained_silences_modified: Option<Timestamp>,
    /// When campana's own files were modified. A copy changes that time, so the time that the
    /// state itself records takes precedence.
    pub state_modified: Timestamp,
}

impl Recovery {
    /// Merges the entries that Alertmanager has updated after campana last wrote its state.
    /// `retention` is how long an expired silence is kept.
    pub fn merge(&mut self, files: &AlertmanagerFiles, retention: Duration) {
        let written_at = match self.saved.earlier_runs().last {
            Some(run) => run.until,
            // The start has failed, as it does while Alertmanager still has the port. That writes
            // its older changes later, and campana has forgotten nothing.
            None if self.is_only_imported() => Timestamp::EPOCH,
            None => files.state_modified,
        };
        let changes = self.merge_silences(files, written_at, retention)
            + self.merge_nflog(&files.nflog, written_at);
        if changes == 0 {
            return;
        }
        // The journal of the new run makes the state newer than these entries, so save them first.
        let bytes = encode(&self.saved);
        self.steps.push(Step::Write(DataFile { name: CHECKPOINT_FILE.into(), bytes }));
        let covered = self.saved.oldest..self.saved.journal;
        self.steps.extend(covered.map(|generation| Step::Remove(file_name(generation))));
        self.saved.oldest = self.saved.journal;
    }

    /// Returns whether no server has run with the state since it was imported.
    fn is_only_imported(&self) -> bool {
        self.saved.journal == 1 && self.saved.alerts.is_empty() && self.saved.groups.is_empty()
    }

    /// Returns the number of changed silences.
    fn merge_silences(
        &mut self,
        files: &AlertmanagerFiles,
        written_at: Timestamp,
        retention: Duration,
    ) -> usize {
        let (theirs, _, damage) = import::silences(&files.silences);
        let own = &mut self.saved.silences;
        let count = own.len();
        // Alertmanager has run for long enough to forget a silence that was expired there.
        // A copy of the directory changes the times of all files alike.
        let left_at = written_at.max(files.state_modified);
        let may_forget = |modified: Timestamp| modified.since(left_at) >= retention;
        if damage.is_none() && files.maintained_silences_modified.is_some_and(may_forget) {
            let known = BTreeSet::from_iter(theirs.iter().map(|silence| &silence.id));
            own.retain(|silence| known.contains(&silence.id));
        }
        let forgotten = count - own.len();
        let merged = merge_newer(own, theirs, written_at, |silence| {
            (silence.id.clone(), silence.updated_at)
        });
        self.report(Part::Silences, SILENCES, forgotten + merged, damage);
        forgotten + merged
    }

    /// Returns the number of changed entries.
    fn merge_nflog(&mut self, bytes: &[u8], written_at: Timestamp) -> usize {
        let (theirs, damage) = import::entries(bytes);
        let mut ended = ended_alerts(&self.saved.nflog, &theirs, written_at);
        let merged = merge_newer(&mut self.saved.nflog, theirs, written_at, |(key, entry)| {
            (key.clone(), entry.timestamp)
        });
        if merged > 0 {
            // A receiver that neither program has reached is still due these.
            for hash in pending_alerts(&self.saved.nflog) {
                ended.remove(&hash);
            }
            // The stored copies still fire, and would be sent as new alerts.
            let has_ended = |alert: &mut Alert| ended.contains(&alert.labels.nflog_hash());
            let dropped = self.saved.alerts.extract_if(.., has_ended);
            let fired = dropped.filter(|alert| !alert.is_resolved(written_at));
            self.saved.dropped = fired.map(|alert| alert.labels).collect();
            let count = self.saved.dropped.len() as u64;
            if count > 0 {
                self.events.push(Event::ImportEndedAlerts { count });
            }
        }
        self.saved.merged_after = (merged > 0).then_some(written_at);
        self.report(Part::Nflog, NFLOG, merged, damage);
        merged
    }

    /// Logs the result. Damage does not prevent the start, because campana has a state of its own.
    fn report(&mut self, part: Part, file: &str, changes: usize, damage: Option<ImportError>) {
        if let Some(error) = damage {
            self.events.push(Event::ImportIncomplete { part, err: format!("{file}: {error}") });
        }
        if changes > 0 {
            self.events.push(Event::Imported { part, file: file.into(), entries: changes as u64 });
        }
    }
}

impl Saved {
    /// Drops the expired alerts that were never due, and that a [dropped](Self::dropped) alert
    /// inhibited. Without their source, they would count as undelivered, and be notified. Returns
    /// whether there were any.
    pub fn drop_inhibited(&mut self, now: Timestamp, rules: &[Rule]) -> bool {
        if self.dropped.is_empty() {
            return false;
        }
        let mut inhibitor = Inhibitor::new(rules.to_vec());
        for (id, labels) in (0..).zip(&self.dropped) {
            inhibitor.on_alert(AlertId(id), labels);
        }
        let (index, mut scratch) = (inhibitor.index(), Scratch::default());
        let mut sources = index.query(|_| true, &mut scratch);
        let mut due = pending_alerts(&self.nflog);
        due.extend(self.nflog.iter().flat_map(|(_, entry)| &*entry.firing));
        let targets = self.alerts.extract_if(.., |alert| {
            alert.is_resolved(now)
                && !due.contains(&alert.labels.nflog_hash())
                && sources.inhibited_by(&alert.labels).is_some()
        });
        let count = self.dropped.len();
        self.dropped.extend(targets.map(|alert| alert.labels));
        self.dropped.len() > count
    }
}

/// Returns the hashes of the alerts that are pending for any receiver.
fn pending_alerts(records: &[(Key, Entry)]) -> BTreeSet<u64> {
    let mut hashes = BTreeSet::new();
    for (_, record) in records {
        let (_, pending) = codec::decode_stored(record.clone(), false);
        hashes.extend(pending.iter().flat_map(|pending| &*pending.alerts));
    }
    hashes
}

/// Returns the hashes of the alerts that Alertmanager's entries from after a time show as ended.
/// Each has been delivered to at least one receiver.
fn ended_alerts(own: &[(Key, Entry)], theirs: &[(Key, Entry)], after: Timestamp) -> BTreeSet<u64> {
    let newer = theirs.iter().filter(|(_, entry)| entry.timestamp > after);
    let newer = BTreeMap::from_iter(newer.map(|(key, entry)| (key, entry)));
    let replaced = own.iter().filter(|(key, _)| newer.contains_key(key));
    let mut ended = BTreeSet::from_iter(replaced.flat_map(|(_, entry)| &*entry.firing).copied());
    ended.extend(newer.values().flat_map(|entry| &*entry.resolved));
    for hash in newer.values().flat_map(|entry| &*entry.firing) {
        ended.remove(hash);
    }
    ended
}

/// Takes the items that were updated after a time and after their own version, and counts them.
/// `version` returns the key of an item and when it was updated.
fn merge_newer<T, K: Ord>(
    own: &mut Vec<T>,
    mut theirs: Vec<T>,
    after: Timestamp,
    version: impl Fn(&T) -> (K, Timestamp),
) -> usize {
    let own_times = BTreeMap::from_iter(own.iter().map(&version));
    theirs.retain(|item| {
        let (key, updated_at) = version(item);
        updated_at > after && own_times.get(&key).is_none_or(|own_time| *own_time < updated_at)
    });
    let count = theirs.len();
    if count > 0 {
        let keyed = own.drain(..).chain(theirs).map(|item| {
            let (key, _) = version(&item);
            (key, item)
        });
        *own = BTreeMap::from_iter(keyed).into_values().collect();
    }
    count
}

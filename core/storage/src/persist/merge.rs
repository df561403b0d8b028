//! Merges what another process has written to Alertmanager's files, at a start or while a server
//! runs, and finds out at a start whether Alertmanager has run in campana's place.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::{Event, Part},
    time::Timestamp,
};
use campana_model::{
    nflog::{Entry, Key, Notified, codec, hashes::has},
    silence::Silence,
};

use super::{
    Recovery, Rollbacks, Saved,
    error::ImportError,
    import::{self, NFLOG, SILENCES},
};

/// How much newer than the state an `nflog` without a seal has to be, so that it is not the one
/// which 0.7.0 wrote right after its checkpoint.
const OWN_WRITE_DELAY_MAX: Duration = Duration::from_secs(10);

/// How long after a start an Alertmanager that is shutting down may write its files.
pub const OVERLAP_MAX: Duration = Duration::from_secs(30);

/// Alertmanager's files in a data directory that also has campana's state.
#[derive(Debug)]
pub struct AlertmanagerFiles {
    /// The content of `silences`, if there is such a file.
    pub silences: Option<Vec<u8>>,
    /// The content of `nflog`, if there is such a file.
    pub nflog: Option<Vec<u8>>,
    /// Whether campana has been keeping `silences` up to date.
    pub is_maintained: bool,
    /// When `nflog` was modified.
    pub nflog_modified: Timestamp,
    /// When campana's own files were modified. A copy changes both times, so they show a rollback
    /// only in the data of releases that recorded nothing better.
    pub state_modified: Timestamp,
}

/// What the log entries say that Alertmanager has written since campana's last state. Alerts are
/// given by their hashes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SecondMigration {
    /// The time of that state.
    pub left_at: Timestamp,
    /// Whether Alertmanager has only overlapped a run that has crashed, or ended moments after it.
    /// It then has forgotten no resolution, and may never have known campana's alerts.
    pub is_overlap: bool,
    /// The alerts that an entry lists as firing.
    pub firing: BTreeSet<u64>,
    /// The alerts that an entry lists as resolved.
    pub resolved: BTreeSet<u64>,
}

/// The result of an update of Alertmanager's files: the records in them that the server lacks.
#[derive(Debug, Default)]
pub struct News {
    /// The silences.
    pub silences: Vec<Silence>,
    /// The log entries.
    pub nflog: Vec<(Key, Entry)>,
    /// The names of the files that could not be updated.
    pub failed: Vec<&'static str>,
}

impl News {
    /// Adds what `theirs` has beyond `own`, which are two contents of the file `name`. Returns the
    /// events to log.
    pub fn add(
        &mut self,
        name: &str,
        [own, theirs]: [&[u8]; 2],
        now: Timestamp,
        retention: Duration,
    ) -> Vec<Event> {
        if name == SILENCES {
            let ((own, ..), (theirs, _, damage)) =
                (import::silences(own), import::silences(theirs));
            self.silences = newer_silences(&own, theirs, now - retention);
            events(Part::Silences, name, self.silences.len(), damage).collect()
        } else {
            let ((own, _), (theirs, damage)) = (import::entries(own), import::entries(theirs));
            self.nflog = newer_entries(&own, theirs, codec::NO_ENTRY);
            self.nflog.retain(|(_, entry)| entry.expires_at >= now);
            events(Part::Nflog, name, self.nflog.len(), damage).collect()
        }
    }

    /// Returns the number of records.
    pub const fn len(&self) -> usize {
        self.silences.len() + self.nflog.len()
    }

    /// Returns whether the files have nothing new.
    pub const fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl Recovery {
    /// Merges the files into the state. `retention` is how long an expired silence is kept. If
    /// Alertmanager has run, `forget` removes the alerts that may have ended meanwhile.
    pub fn merge(
        &mut self,
        files: &AlertmanagerFiles,
        now: Timestamp,
        retention: Duration,
        forget: impl FnOnce(&mut Self, &SecondMigration),
    ) {
        let runs = self.saved.earlier_runs();
        let written_at = match runs.last {
            Some(run) => run.until,
            // A start of 0.7.0 has failed, as it does while Alertmanager still has the port. That
            // writes its older changes later, and campana has forgotten nothing.
            None if self.is_only_imported() => Timestamp::EPOCH,
            None => files.state_modified,
        };
        let left_at = last_change(&self.saved).max(written_at).min(now);
        let nflog = files.nflog.as_deref();
        let (theirs, damage) = import::entries(nflog.unwrap_or_default());
        // Older entries are ignored, because campana may have expired and forgotten them.
        let entries = newer_entries(&self.saved.nflog, theirs, written_at);
        let unsealed = nflog.filter(|bytes| !import::is_sealed(bytes));
        let is_not_from_0_7 = |bytes: &[u8]| {
            let is_later = files.nflog_modified.since(files.state_modified) > OWN_WRITE_DELAY_MAX;
            let differs = || {
                let (_, own) = import::export_entries(&self.saved);
                own != bytes
            };
            runs.rollbacks.is_some() || !entries.is_empty() || (is_later && differs())
        };
        // A crash has kept the last run from merging a file that was written beside it.
        let is_overlap = runs.last.is_some_and(|run| {
            let times = entries.iter().map(|(_, entry)| entry.timestamp);
            let written_at = times.fold(files.nflog_modified, Ord::max);
            self.saved.is_replayed
                && runs.rollbacks.is_some()
                && written_at <= run.until.max(run.resumed_at + OVERLAP_MAX)
        });
        // Alertmanager replaces its file atomically, so damage alone is no sign of it.
        let has_run =
            unsealed.is_some_and(is_not_from_0_7) && (damage.is_none() || !entries.is_empty());

        // Alertmanager has had the time to forget a silence that was expired there.
        let may_forget =
            has_run && !is_overlap && files.is_maintained && now.since(left_at) >= retention;
        // campana cannot have forgotten a silence that was updated after its last state.
        let unknown_from = written_at.min(now - retention);
        let silences = (files.silences.as_deref())
            .map_or(0, |bytes| self.merge_silences(bytes, unknown_from, may_forget));
        self.events.extend(events(Part::Nflog, NFLOG, entries.len(), damage));
        self.saved.merged_after = (has_run || !entries.is_empty()).then_some(written_at);
        let migration =
            SecondMigration { left_at, is_overlap, ..self.merge_entries(entries, retention) };
        if has_run {
            forget(self, &migration);
        }
        if has_run && !is_overlap {
            let mut rollbacks = runs.rollbacks.unwrap_or_default();
            rollbacks.add(left_at..now);
            self.saved.groups.retain(|(mark, _)| !Rollbacks::MARKS.contains(&mark.0));
            self.saved.groups.extend(rollbacks.encode());
        }
        // The journal of the new run makes the state newer than the files, so save it first.
        if silences > 0 || self.saved.merged_after.is_some() {
            self.rewrite();
        }
        // The files follow a checkpoint, and the next start relies on the seal.
        self.saved.is_checkpoint_due |= !nflog.is_some_and(import::is_sealed);
    }

    /// Returns whether no server has run with the state since it was imported.
    fn is_only_imported(&self) -> bool {
        self.saved.journal == 1 && self.saved.alerts.is_empty() && self.saved.groups.is_empty()
    }

    /// Returns the number of changed silences. With `may_forget`, those that the file lacks are
    /// removed.
    fn merge_silences(&mut self, bytes: &[u8], unknown_from: Timestamp, may_forget: bool) -> usize {
        let (theirs, _, damage) = import::silences(bytes);
        let own = &mut self.saved.silences;
        let count = own.len();
        if may_forget && damage.is_none() {
            let known = BTreeSet::from_iter(theirs.iter().map(|silence| &silence.id));
            own.retain(|silence| known.contains(&silence.id));
        }
        let newer = newer_silences(own, theirs, unknown_from);
        let changes = count - own.len() + newer.len();
        if !newer.is_empty() {
            let all = own.drain(..).chain(newer).map(|silence| (silence.id.clone(), silence));
            *own = BTreeMap::from_iter(all).into_values().collect();
        }
        self.events.extend(events(Part::Silences, SILENCES, changes, damage));
        changes
    }

    /// Stores entries in the place of campana's own, and returns what they say about alerts.
    fn merge_entries(&mut self, newer: Vec<(Key, Entry)>, retention: Duration) -> SecondMigration {
        let mut migration = SecondMigration::default();
        if newer.is_empty() {
            return migration;
        }
        let mut all = BTreeMap::from_iter(self.saved.nflog.drain(..));
        for (key, mut entry) in newer {
            migration.firing.extend(&*entry.firing);
            migration.resolved.extend(&*entry.resolved);
            if let Some(own) = all.remove(&key) {
                entry = continue_record(own, entry, retention);
            }
            all.insert(key, entry);
        }
        self.saved.nflog = all.into_iter().collect();
        migration
    }
}

/// Returns the record of a newer entry, with the pages that were pending under its key.
fn continue_record(own: Entry, newer: Entry, retention: Duration) -> Entry {
    let (own, pending) = codec::decode_stored(own, false);
    let doubted = own.as_ref().map_or(&[][..], |own| &own.notes().unconfirmed);
    if pending.is_none() && doubted.is_empty() {
        return newer;
    }
    // Alertmanager passes the receiver data on, even for the alerts that it has sent since.
    let mut entry = Notified::decode(newer);
    let (firing, resolved) = (entry.firing.clone(), entry.resolved.clone());
    let is_settled = |hash| has(doubted, hash) && (has(&firing, hash) || has(&resolved, hash));
    entry.notes_mut().unconfirmed.retain(|hash| !is_settled(*hash));
    codec::encode_stored(Some(&entry), pending.as_ref(), retention)
}

/// Returns the time of the newest record. After a crash, that can be later than the last run's end.
fn last_change(saved: &Saved) -> Timestamp {
    let alerts = saved.alerts.iter().map(|alert| alert.updated_at);
    let silences = saved.silences.iter().map(|silence| silence.updated_at);
    let entries = saved.nflog.iter().map(|(_, entry)| entry.timestamp);
    alerts.chain(silences).chain(entries).max().unwrap_or_default()
}

/// Returns the silences that are newer than their own version. An unknown one that was last updated
/// before `unknown_from` may be one that campana has expired and forgotten.
fn newer_silences(
    own: &[Silence],
    mut theirs: Vec<Silence>,
    unknown_from: Timestamp,
) -> Vec<Silence> {
    let own_times = BTreeMap::from_iter(own.iter().map(|own| (&own.id, own.updated_at)));
    theirs.retain(|silence| match own_times.get(&silence.id) {
        Some(own_time) => *own_time < silence.updated_at,
        None => silence.updated_at >= unknown_from,
    });
    theirs
}

/// Returns the entries that were written after a time, and after their own version.
fn newer_entries(
    own: &[(Key, Entry)],
    mut theirs: Vec<(Key, Entry)>,
    after: Timestamp,
) -> Vec<(Key, Entry)> {
    let own_times = BTreeMap::from_iter(own.iter().map(|(key, own)| (key, own.timestamp)));
    theirs.retain(|(key, entry)| {
        entry.timestamp > own_times.get(key).map_or(after, |own_time| after.max(*own_time))
    });
    theirs.iter_mut().for_each(|(_, entry)| codec::remove_pending(entry));
    theirs
}

/// Returns the events about a merge. Damage is no error, because campana has a state of its own.
fn events(
    part: Part,
    file: &str,
    changes: usize,
    damage: Option<ImportError>,
) -> impl Iterator<Item = Event> {
    let damage =
        damage.map(|error| Event::ImportIncomplete { part, err: format!("{file}: {error}") });
    let imported = Event::Imported { part, file: file.into(), entries: changes as u64 };
    damage.into_iter().chain((changes > 0).then_some(imported))
}

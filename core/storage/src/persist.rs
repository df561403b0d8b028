//! Persistence: checkpoints, the journal of changes since the last one, and their scheduling.
//!
//! A change is [`Record`]ed in the [`Journal`]. At the maintenance interval, or when the journal
//! has outgrown the state, a [`Checkpoint`] saves the full state, and the journal starts a new
//! file. `recover` combines the two. A checkpoint takes these steps, and a crash after any of them
//! loses nothing:
//!
//! 1. The snapshot is taken; from here on changes go to a new journal file, number n.
//! 2. The old checkpoint gets a second name, as the new [`Spare`].
//! 3. The checkpoint, which records that only the files from n on apply to it, replaces the old
//!    one.
//! 4. The former spare is removed with its journal files. One that is left over is removed at the
//!    next start.
//!
//! A checkpoint is one file: eight magic bytes, a format version, the length and the CRC-32 of the
//! body, and the body, a postcard-encoded [`Saved`]. It replaces its predecessor by an atomic
//! rename, so a file that fails validation was corrupted externally and is never silently treated
//! as empty.

pub(crate) mod block;
mod changes;
pub(crate) mod delta;
mod directory;
mod error;
mod garbage;
mod import;
pub mod journal;
pub(crate) mod lazy_file;
mod merge;
mod record;
mod recover;
mod replay;
mod runs;
pub(crate) mod schedule;
mod space;
mod spare;
mod stream;
#[cfg(test)]
mod tests;

use alloc::{format, string::String, sync::Arc, vec::Vec};

use serde::{Deserialize, Serialize};

pub use self::{
    directory::{DataFile, Recovery, Step},
    import::{Exported, NFLOG, SILENCES, export, export_silences},
    journal::{AckCondition, Append, Journal, Sync, Urgency, generation_of},
    lazy_file::{LazyFile, ReadError},
    merge::{AlertmanagerFiles, News, OVERLAP_MAX, SecondMigration},
    record::{GroupMark, GroupState, Record, Refreshed},
    recover::{is_state, recover, recover_lazily},
    runs::{EarlierRuns, LastRun, OwnEnd, Rollbacks, RunLength},
    schedule::{Round, Schedule},
    space::{Space, Volume},
    spare::Spare,
    stream::decode_stream,
};

use campana_base::{
    cow_slab::{Snapshot, Sorted},
    time::Timestamp,
};
use campana_model::{
    alert::{Alert, Entry},
    health, nflog, silence,
};

/// The name of the checkpoint in the data directory.
pub const CHECKPOINT_FILE: &str = "campana.checkpoint";

/// The name of the file of rotated OAuth2 refresh tokens in the data directory. It is secret.
pub const TOKENS_FILE: &str = "campana.tokens";

/// The name of the empty file that exists if the data directory last ran with access rules.
pub const ACCESS_MARKER_FILE: &str = "campana.access";

/// The first bytes of every checkpoint.
const MAGIC: &[u8; 8] = b"campana\n";
/// Incremented whenever an older version could not read the body.
const VERSION: u32 = 2;
/// The format before there was a journal.
const VERSION_WITHOUT_JOURNAL: u32 = 1;
/// Bytes before the body: magic, version, body length, CRC-32.
const HEADER: usize = 8 + 4 + 8 + 4;
/// The estimated size of a record in the body.
const RECORD_BYTES: usize = 512;

/// The state that a checkpoint holds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Saved {
    /// Every alert of the store.
    pub alerts: Vec<Alert>,
    /// Every silence.
    pub silences: Vec<silence::Silence>,
    /// The notification log.
    pub nflog: Vec<(nflog::Key, nflog::Entry)>,
    /// When groups flush next.
    pub groups: Vec<(GroupMark, GroupState)>,
    /// The first journal file that applies on top of this state; at startup, the one to create.
    pub journal: u64,
    /// The health of the receivers. It is encoded after the rest, where earlier versions ignore it.
    #[serde(skip)]
    pub health: Vec<health::StoredHealth>,
    /// The existing history files; `None` if history is disabled.
    #[serde(skip)]
    pub history: Option<Vec<HistoryFile>>,
    /// The journal file that precedes `journal`, or 0.
    #[serde(skip)]
    pub follows: u64,
    /// The oldest journal file that this state was read from.
    #[serde(skip)]
    pub oldest: u64,
    /// Whether a journal was replayed, so that a checkpoint is due soon.
    #[serde(skip)]
    pub is_replayed: bool,
    /// The log entries after this time come from Alertmanager's file, which has no alerts.
    #[serde(skip)]
    pub merged_after: Option<Timestamp>,
    /// The previous checkpoint, if it leads to the current one.
    #[serde(skip)]
    pub spare: Option<Spare>,
    /// Whether a checkpoint is due soon although no journal was replayed: the start has rewritten
    /// it and left no spare, or Alertmanager's files are not campana's.
    #[serde(skip)]
    pub is_checkpoint_due: bool,
}

/// A [history](crate::history) file found at startup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryFile {
    /// Its number.
    pub number: u64,
    /// Its size in bytes.
    pub bytes: u64,
    /// When it began, in microseconds since 1970.
    pub began: i64,
}

/// The body of a checkpoint from before there was a journal.
type SavedV1 = (Vec<Alert>, Vec<silence::Silence>, Vec<(nflog::Key, nflog::Entry)>);

/// A snapshot of the state to write, which shares its data with the running node.
#[derive(Clone, Debug)]
pub struct Image {
    /// The alert store.
    pub alerts: Snapshot<Entry>,
    /// The silences.
    pub silences: Arc<silence::Table>,
    /// The notification log.
    pub nflog: nflog::Log,
    /// The intents of notifications in progress, which replace the log's entries of the same keys.
    pub intents: Sorted<nflog::Key, nflog::Intent>,
    /// When groups flush next.
    pub groups: Vec<(GroupMark, GroupState)>,
    /// The health of the receivers.
    pub health: health::Table,
    /// The first journal file that applies on top of this state.
    pub journal: u64,
}

impl Image {
    /// Encodes the file.
    pub fn encode(self) -> Vec<u8> {
        self.encode_with(&[], &|_| unreachable!("there is no further key"))
    }

    /// Encodes the file with further log records. Each is built only while it is written, because
    /// all of them together can take several times the memory of the file.
    pub fn encode_with(
        self,
        keys: &[nflog::Key],
        record: &dyn Fn(&nflog::Key) -> nflog::Entry,
    ) -> Vec<u8> {
        let Self { alerts, silences, nflog, intents, groups, health, journal } = self;
        let begun: Vec<_> = intents.iter().map(|(key, it)| (key, it.entry())).collect();
        let mut records = Vec::with_capacity(nflog.len() + begun.len() + keys.len());
        let entries = nflog.all().filter(|(key, _)| intents.get(key).is_none());
        records.extend(entries.map(|(key, entry)| (key, EntryRef::Typed(entry))));
        records.extend(begun.iter().map(|(key, entry)| (*key, EntryRef::Encoded(entry))));
        let unbuilt = Vec::from_iter(keys.iter().map(|key| UnbuiltEntry { key, record }));
        records.extend(unbuilt.iter().map(|entry| (entry.key, EntryRef::Unbuilt(entry))));
        if !begun.is_empty() || !keys.is_empty() {
            records.sort_unstable_by_key(|(key, _)| *key);
        }
        SavedRef::new(&alerts, &silences, records, &groups, journal).encode(&health::kept(&health))
    }
}

/// The state to write, with its own copy of the notification log.
#[derive(Clone, Debug)]
pub struct Checkpoint {
    /// The alert store.
    pub alerts: Snapshot<Entry>,
    /// The silences.
    pub silences: Arc<silence::Table>,
    /// The notification log.
    pub nflog: Vec<(nflog::Key, nflog::Entry)>,
    /// When groups flush next.
    pub groups: Vec<(GroupMark, GroupState)>,
    /// The first journal file that applies on top of this state.
    pub journal: u64,
}

impl Checkpoint {
    /// Encodes the file.
    pub fn encode(self) -> Vec<u8> {
        let Self { alerts, silences, nflog, groups, journal } = self;
        let records = nflog.iter().map(|(key, entry)| (key, EntryRef::Encoded(entry))).collect();
        SavedRef::new(&alerts, &silences, records, &groups, journal).encode(&[])
    }
}

/// Encodes a checkpoint file.
pub fn encode(saved: &Saved) -> Vec<u8> {
    let records = saved.alerts.len() + saved.silences.len() + saved.nflog.len();
    file(saved, records, &saved.health)
}

/// Encodes a checkpoint file. `state` serializes like [`Saved`] and has about `records` records.
fn file(state: &impl Serialize, records: usize, health: &[health::StoredHealth]) -> Vec<u8> {
    // Preallocate: the allocator may copy a large buffer that grows while other threads wait for
    // memory.
    let mut file = Vec::with_capacity(HEADER + records * RECORD_BYTES);
    file.resize(HEADER, 0);
    postcard::to_extend(state, &mut file).expect("plain data encodes");
    if !health.is_empty() {
        postcard::to_extend(health, &mut file).expect("plain data encodes");
    }
    let (start, body) = file.split_at_mut(HEADER);
    start.copy_from_slice(&header(body.len(), crc32fast::hash(body)));
    file
}

/// Returns the header for a body of `length` bytes.
fn header(length: usize, checksum: u32) -> [u8; HEADER] {
    let mut header = [0; HEADER];
    let (magic, rest) = header.split_at_mut(MAGIC.len());
    magic.copy_from_slice(MAGIC);
    rest[..4].copy_from_slice(&VERSION.to_le_bytes());
    rest[4..12].copy_from_slice(&(length as u64).to_le_bytes());
    rest[12..].copy_from_slice(&checksum.to_le_bytes());
    header
}

/// A log entry in any form. All serialize alike.
#[derive(Serialize)]
#[serde(untagged)]
enum EntryRef<'a> {
    Typed(&'a nflog::Notified),
    Encoded(&'a nflog::Entry),
    Unbuilt(&'a UnbuiltEntry<'a>),
}

/// A log entry that is built when it is serialized.
struct UnbuiltEntry<'a> {
    key: &'a nflog::Key,
    record: &'a dyn Fn(&nflog::Key) -> nflog::Entry,
}

impl Serialize for UnbuiltEntry<'_> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (self.record)(self.key).serialize(serializer)
    }
}

/// A borrowed form of the state that a checkpoint holds.
#[derive(Serialize)]
struct SavedRef<'a> {
    alerts: Vec<&'a Alert>,
    silences: Vec<&'a silence::Silence>,
    nflog: Vec<(&'a nflog::Key, EntryRef<'a>)>,
    groups: &'a [(GroupMark, GroupState)],
    journal: u64,
}

impl<'a> SavedRef<'a> {
    fn new(
        alerts: &'a Snapshot<Entry>,
        silences: &'a silence::Table,
        nflog: Vec<(&'a nflog::Key, EntryRef<'a>)>,
        groups: &'a [(GroupMark, GroupState)],
        journal: u64,
    ) -> Self {
        let mut all_alerts = Vec::with_capacity(alerts.len());
        all_alerts.extend(alerts.iter().map(|(_, entry)| &entry.alert));
        let mut all_silences = Vec::with_capacity(silences.len());
        all_silences.extend(silences.iter().map(|silence| &**silence));
        // Sorted, so that the same state gives the same bytes.
        all_silences.sort_by_key(|silence| &silence.id);
        Self { alerts: all_alerts, silences: all_silences, nflog, groups, journal }
    }

    /// Encodes the file.
    fn encode(&self, health: &[health::StoredHealth]) -> Vec<u8> {
        file(self, self.alerts.len() + self.silences.len() + self.nflog.len(), health)
    }
}

/// Returns the format version of a checkpoint, if it is newer than the supported one.
fn newer_version(file: &[u8]) -> Option<u32> {
    let version = file.strip_prefix(MAGIC)?.first_chunk()?;
    Some(u32::from_le_bytes(*version)).filter(|version| *version > VERSION)
}

/// Decodes a checkpoint file.
///
/// # Errors
/// A message that describes the problem: not a checkpoint, from a newer version, truncated, or
/// corrupt.
pub fn decode(file: &[u8]) -> Result<Saved, String> {
    let Some((header, body)) = file.split_at_checked(HEADER) else {
        return Err(format!(
            "the file is truncated: {} of the {HEADER} header bytes are present",
            file.len()
        ));
    };
    let (magic, rest) = header.split_at(MAGIC.len());
    if magic != MAGIC {
        return Err("the file is not a campana checkpoint: wrong magic number".into());
    }
    let number = |bytes: &[u8]| {
        bytes.iter().rev().fold(0u64, |number, &byte| (number << 8) | u64::from(byte))
    };
    let version = number(&rest[..4]);
    let length = number(&rest[4..12]);
    let checksum = number(&rest[12..]);
    if ![VERSION, VERSION_WITHOUT_JOURNAL].map(u64::from).contains(&version) {
        return Err(format!(
            "unsupported format version {version}; this version of campana reads {VERSION}"
        ));
    }
    if body.len() as u64 != length {
        return Err(format!("the file is truncated: {} of {length} bytes are present", body.len()));
    }
    if u64::from(crc32fast::hash(body)) != checksum {
        return Err("checksum mismatch: the file is corrupt".into());
    }
    let saved = if version == u64::from(VERSION) {
        postcard::take_from_bytes(body).map(|(saved, rest)| {
            // A later version may write more or different data there.
            let health = postcard::from_bytes(rest).unwrap_or_default();
            Saved { health, ..saved }
        })
    } else {
        postcard::from_bytes::<SavedV1>(body).map(|(alerts, silences, nflog)| Saved {
            alerts,
            silences,
            nflog,
            ..Saved::default()
        })
    };
    saved.map_err(|_| "cannot decode the checkpoint, although its checksum matches".into())
}

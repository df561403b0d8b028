//! What survives a restart: checkpoints, the journal of what changed since, and when they are
//! written.
//!
//! A change is [`Record`]ed in the [`Journal`]; at the maintenance interval a [`Checkpoint`] holds
//! everything, and the journal begins a new file. [`recover`] puts the two together again, in this
//! order of events, none of which can lose anything if it is the last:
//!
//! 1. The snapshot is taken; from here on changes go to a new journal file, number n.
//! 2. The checkpoint, which says that only the files from n on add to it, replaces the old one.
//! 3. The journal files before n are removed. One that is left over is removed at the next start.
//!
//! A checkpoint is one file: eight fixed bytes, a format version, the length and the CRC-32 of the
//! body, and the body, a postcard-encoded [`Saved`]. It replaces its predecessor by an atomic
//! rename, so a file that does not check out was damaged from outside and is never silently taken
//! for empty.

mod block;
mod changes;
mod import;
mod journal;
mod record;
mod recover;
mod replay;
mod schedule;
#[cfg(test)]
mod tests;

use alloc::{borrow::Cow, format, string::String, sync::Arc, vec::Vec};

use serde::{Deserialize, Serialize};

pub use self::{
    import::{Exported, export},
    journal::{Append, Journal, Promise, Sync, Urgency},
    record::{GroupMark, GroupState, Record, Refreshed},
    recover::{Found, Recovery, Step, is_state, recover},
    schedule::{Round, Schedule},
};
use crate::{
    alert::{Alert, Entry},
    cow::{Snapshot, Sorted},
    health, nflog, silence,
};

/// The name of the checkpoint in the data directory.
pub const CHECKPOINT_FILE: &str = "campana.checkpoint";

/// The name of the file of rotated OAuth2 refresh tokens in the data directory. It is secret.
pub const TOKENS_FILE: &str = "campana.tokens";

/// The first bytes of every checkpoint.
const MAGIC: &[u8; 8] = b"campana\n";
/// Raised whenever an older program could not read the body.
const VERSION: u32 = 2;
/// The format before there was a journal.
const VERSION_WITHOUT_JOURNAL: u32 = 1;
/// Bytes before the body: magic, version, body length, CRC-32.
const HEADER: usize = 8 + 4 + 8 + 4;
/// About how much a record of the body takes.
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
    /// The first journal file that adds to this state; at start, the one to begin.
    pub journal: u64,
    /// How the receivers were. It stands behind the rest, where earlier versions do not look.
    #[serde(skip)]
    pub health: Vec<health::Kept>,
    /// The files of history that are there; `None` if none is to be kept.
    #[serde(skip)]
    pub history: Option<Vec<HistoryFile>>,
    /// The journal file before that one, or 0.
    #[serde(skip)]
    pub follows: u64,
    /// The oldest journal file that this state was read from.
    #[serde(skip)]
    pub oldest: u64,
    /// Whether a journal was read, so that a checkpoint is wanted soon.
    #[serde(skip)]
    pub is_replayed: bool,
}

/// A file of [history](crate::history), as it is found at the start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryFile {
    /// Its number.
    pub number: u64,
    /// How many bytes it has.
    pub bytes: u64,
    /// When it began, in microseconds since 1970.
    pub began: i64,
}

/// What a checkpoint held before there was a journal.
type Old = (Vec<Alert>, Vec<silence::Silence>, Vec<(nflog::Key, nflog::Entry)>);

/// The state to write, shared with the node that goes on.
#[derive(Clone, Debug)]
pub struct Image {
    /// The alert store.
    pub alerts: Snapshot<Entry>,
    /// The silences.
    pub silences: Arc<silence::Table>,
    /// The notification log.
    pub nflog: nflog::Log,
    /// Records that stand for those of the log: of what is being told.
    pub intents: Sorted<nflog::Key, nflog::Intent>,
    /// When groups flush next.
    pub groups: Vec<(GroupMark, GroupState)>,
    /// How the receivers are.
    pub health: health::Table,
    /// The first journal file that adds to this.
    pub journal: u64,
}

impl Image {
    /// Encodes the file.
    pub fn encode(self) -> Vec<u8> {
        let Self { alerts, silences, nflog, intents, groups, health, journal } = self;
        let begun: Vec<(&nflog::Key, Cow<'_, nflog::Entry>)> =
            intents.iter().map(|(key, intent)| (key, intent.entry())).collect();
        let mut records = Vec::with_capacity(nflog.len() + begun.len());
        records.extend(nflog.iter().filter(|(key, _)| intents.get(key).is_none()));
        records.extend(begun.iter().map(|(key, entry)| (*key, &**entry)));
        if !begun.is_empty() {
            records.sort_unstable_by_key(|(key, _)| *key);
        }
        Lent::new(&alerts, &silences, records, &groups, journal).encode(&health::kept(&health))
    }
}

/// The state to write, with a log of its own.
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
    /// The first journal file that adds to this.
    pub journal: u64,
}

impl Checkpoint {
    /// Encodes the file.
    pub fn encode(self) -> Vec<u8> {
        let Self { alerts, silences, nflog, groups, journal } = self;
        let records = nflog.iter().map(|(key, entry)| (key, entry)).collect();
        Lent::new(&alerts, &silences, records, &groups, journal).encode(&[])
    }
}

/// Encodes a checkpoint file.
pub fn encode(saved: &Saved) -> Vec<u8> {
    let records = saved.alerts.len() + saved.silences.len() + saved.nflog.len();
    file(saved, records, &saved.health)
}

/// Encodes a file of a state with so many records, which serializes as [`Saved`] does.
fn file(state: &impl Serialize, records: usize, health: &[health::Kept]) -> Vec<u8> {
    // Where a large buffer grows, the allocator may copy it while others wait for memory.
    let mut file = Vec::with_capacity(HEADER + records * RECORD_BYTES);
    file.resize(HEADER, 0);
    file = postcard::to_extend(state, file).expect("plain data encodes");
    if !health.is_empty() {
        file = postcard::to_extend(health, file).expect("plain data encodes");
    }
    let (header, body) = file.split_at_mut(HEADER);
    let (magic, rest) = header.split_at_mut(MAGIC.len());
    magic.copy_from_slice(MAGIC);
    rest[..4].copy_from_slice(&VERSION.to_le_bytes());
    rest[4..12].copy_from_slice(&(body.len() as u64).to_le_bytes());
    rest[12..].copy_from_slice(&crc32fast::hash(body).to_le_bytes());
    file
}

/// The state that a checkpoint holds, where it lies.
#[derive(Serialize)]
struct Lent<'a> {
    alerts: Vec<&'a Alert>,
    silences: Vec<&'a silence::Silence>,
    nflog: Vec<(&'a nflog::Key, &'a nflog::Entry)>,
    groups: &'a [(GroupMark, GroupState)],
    journal: u64,
}

impl<'a> Lent<'a> {
    fn new(
        alerts: &'a Snapshot<Entry>,
        silences: &'a silence::Table,
        nflog: Vec<(&'a nflog::Key, &'a nflog::Entry)>,
        groups: &'a [(GroupMark, GroupState)],
        journal: u64,
    ) -> Self {
        let mut all_alerts = Vec::with_capacity(alerts.len());
        all_alerts.extend(alerts.iter().map(|(_, entry)| &entry.alert));
        let mut all_silences = Vec::with_capacity(silences.len());
        all_silences.extend(silences.iter().map(|silence| &**silence));
        // In an order of its own, so that the same state gives the same bytes.
        all_silences.sort_by_key(|silence| &silence.id);
        Self { alerts: all_alerts, silences: all_silences, nflog, groups, journal }
    }

    /// Encodes the file.
    fn encode(&self, health: &[health::Kept]) -> Vec<u8> {
        file(self, self.alerts.len() + self.silences.len() + self.nflog.len(), health)
    }
}

/// Returns the format of a checkpoint that a newer program wrote.
fn newer_version(file: &[u8]) -> Option<u32> {
    let version = file.strip_prefix(MAGIC)?.first_chunk()?;
    Some(u32::from_le_bytes(*version)).filter(|version| *version > VERSION)
}

/// Decodes a checkpoint file.
///
/// # Errors
/// What is wrong with the file, in words: not a checkpoint, from a newer version, cut short, or
/// damaged.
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
    let sum = number(&rest[12..]);
    if ![VERSION, VERSION_WITHOUT_JOURNAL].map(u64::from).contains(&version) {
        return Err(format!(
            "unsupported format version {version}; this version of campana reads {VERSION}"
        ));
    }
    if body.len() as u64 != length {
        return Err(format!("the file is truncated: {} of {length} bytes are present", body.len()));
    }
    if u64::from(crc32fast::hash(body)) != sum {
        return Err("checksum mismatch: the file is corrupt".into());
    }
    let saved = if version == u64::from(VERSION) {
        postcard::take_from_bytes(body).map(|(saved, rest)| {
            // A later version may write more there, or something else.
            let health = postcard::from_bytes(rest).unwrap_or_default();
            Saved { health, ..saved }
        })
    } else {
        postcard::from_bytes::<Old>(body).map(|(alerts, silences, nflog)| Saved {
            alerts,
            silences,
            nflog,
            ..Saved::default()
        })
    };
    saved.map_err(|e| format!("cannot decode the checkpoint: {e}"))
}

//! Alertmanager's files: `silences` and `nflog`, lists of protobuf messages, each with its length.
//!
//! They are imported on the first start in a directory that has them, and [merged](super::merge) at
//! later ones. [`export`] writes them for a migration back to Alertmanager.
//!
//! An exported `nflog` ends with a *seal*: an entry that has long expired. Alertmanager removes
//! expired entries before it writes the file, so the content itself says who wrote it last.

use alloc::{format, vec::Vec};
use core::time::Duration;

use campana_base::{
    event::{Event, Part},
    time::Timestamp,
};
use campana_model::{digest_key::OLD_PAGE_RECORD_PREFIX, mesh, nflog, silence};

use super::{
    CHECKPOINT_FILE, Saved,
    directory::{DataFile, Recovery, Step},
    encode,
    error::{ImportError, RecoveryError},
};

/// Alertmanager's file of silences.
pub const SILENCES: &str = "silences";
/// Alertmanager's file of the notification log.
pub const NFLOG: &str = "nflog";

/// The group key of the seal.
const SEAL: &str = "campana/seal";

/// Returns whether a file is one of Alertmanager's.
pub(super) fn is_alertmanager_file(name: &str) -> bool {
    matches!(name, SILENCES | NFLOG)
}

/// Imports Alertmanager's files from the data directory.
pub(super) fn import(files: &[DataFile], repair: bool) -> Result<Recovery, RecoveryError> {
    let mut saved = Saved { journal: 1, oldest: 1, ..Saved::default() };
    let mut events = Vec::new();
    for file in files {
        let (part, entries, error) = match &*file.name {
            SILENCES => {
                let (silences, refused, error) = silences(&file.bytes);
                saved.silences = silences;
                // An invalid silence mutes nothing in Alertmanager either.
                let left_out = refused.into_iter().map(|err| Event::RestoreFailed {
                    part: Part::Silences,
                    err: format!("{SILENCES}: skipped a silence: {err}"),
                });
                events.extend(left_out);
                (Part::Silences, saved.silences.len(), error)
            }
            _ => {
                let (entries, error) = entries(&file.bytes);
                saved.nflog = entries;
                (Part::Nflog, saved.nflog.len(), error)
            }
        };
        let name = &file.name;
        if let Some(error) = error {
            if !repair {
                return Err(RecoveryError::Import { file: name.clone(), error, entries });
            }
            let part_read = format!("{name}: {error}");
            events.push(Event::RestoreFailed { part, err: part_read });
        }
        events.push(Event::Imported { part, file: name.clone(), entries: entries as u64 });
    }
    let mut steps = Vec::new();
    if !files.is_empty() {
        // From now on, only later changes of the files count.
        saved.is_checkpoint_due = true;
        let bytes = encode(&saved);
        steps.push(Step::Write(DataFile { name: CHECKPOINT_FILE.into(), bytes }));
    }
    Ok(Recovery { saved, events, steps })
}

/// An exported file: its component, name, number of records and content.
pub type Exported = (Part, &'static str, u64, Vec<u8>);

/// Encodes the state as Alertmanager's files. Alertmanager has no file for alerts. `retention` is
/// how long an expired silence is kept.
pub fn export(saved: &Saved, retention: Duration) -> [Exported; 2] {
    let silences = export_silences(&saved.silences, retention);
    let (count, mut entries) = export_entries(saved);
    // A seal would hide Alertmanager's run from the next start, which has to forget its alerts.
    if saved.merged_after.is_none() {
        entries.extend(seal());
    }
    [
        (Part::Silences, SILENCES, saved.silences.len() as u64, silences),
        (Part::Nflog, NFLOG, count, entries),
    ]
}

/// Encodes Alertmanager's file of silences.
pub fn export_silences<'a>(
    silences: impl IntoIterator<Item = &'a silence::Silence>,
    retention: Duration,
) -> Vec<u8> {
    // Sorted, so that the same silences give the same bytes.
    let mut silences = Vec::from_iter(silences);
    silences.sort_by_key(|silence| &silence.id);
    let mut bytes = Vec::new();
    for silence in silences {
        silence::wire::to_wire(silence, silence.ends_at + retention).encode(&mut bytes);
    }
    bytes
}

/// Returns the number and the encoding of the entries of `nflog`, without the seal.
pub(super) fn export_entries(saved: &Saved) -> (u64, Vec<u8>) {
    // Alertmanager would gossip the records of old pages and of the configuration, which are local.
    let is_shared = |key: &nflog::Key| {
        !key.group_key.starts_with(OLD_PAGE_RECORD_PREFIX) && !nflog::codec::is_configuration(key)
    };
    let shared = saved.nflog.iter().filter(|(key, _)| is_shared(key));
    let mut bytes = Vec::new();
    for (key, entry) in shared.clone() {
        nflog::wire::to_wire(key, entry).encode(&mut bytes);
    }
    (shared.count() as u64, bytes)
}

fn seal() -> Vec<u8> {
    // Alertmanager takes an expiry of zero for an error.
    let long_ago = Timestamp::from_parts(1, 0);
    let (key, entry) =
        (nflog::codec::local_key(SEAL), nflog::Entry::of_nothing(long_ago, long_ago));
    let mut bytes = Vec::new();
    nflog::wire::to_wire(&key, &entry).encode(&mut bytes);
    bytes
}

/// Returns whether campana or its export has written an `nflog`.
pub(super) fn is_sealed(nflog: &[u8]) -> bool {
    nflog.ends_with(&seal())
}

/// Decodes silences. Returns the valid ones, the errors of rejected ones, and the file's first
/// decoding error.
pub(super) fn silences(
    bytes: &[u8],
) -> (Vec<silence::Silence>, Vec<silence::wire::InvalidRecord>, Option<ImportError>) {
    let records = mesh::silence_records(bytes).map(|record| record.map_err(ImportError::Encoding));
    let (records, damage) = collect(records);
    let mut good = Vec::new();
    let mut refused = Vec::new();
    for record in records {
        match silence::wire::from_wire(&record) {
            Ok(silence) => good.push(silence),
            Err(e) => refused.push(e),
        }
    }
    (good, refused, damage)
}

/// Decodes log entries. Returns them without the seal, and the file's first decoding error.
pub(super) fn entries(bytes: &[u8]) -> (Vec<(nflog::Key, nflog::Entry)>, Option<ImportError>) {
    let (mut entries, damage) = collect(mesh::nflog_records(bytes).map(|record| {
        let record = record.map_err(ImportError::Encoding)?;
        nflog::wire::from_wire(record).map_err(ImportError::Entry)
    }));
    entries.retain(|(key, _)| *key.group_key != *SEAL);
    (entries, damage)
}

/// Collects the successful items, and the first error.
fn collect<T>(
    items: impl Iterator<Item = Result<T, ImportError>>,
) -> (Vec<T>, Option<ImportError>) {
    let mut good = Vec::new();
    let mut error = None;
    for item in items {
        match item {
            Ok(item) => good.push(item),
            Err(e) => error = error.or(Some(e)),
        }
    }
    (good, error)
}

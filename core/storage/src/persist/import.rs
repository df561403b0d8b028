//! Alertmanager's files: `silences` and `nflog`, lists of protobuf messages, each with its length.
//!
//! They are imported on the first start in a directory that has them, and [merged](super::merge) at
//! later ones. [`export`] writes them for a migration back to Alertmanager.

use alloc::{format, vec::Vec};
use core::time::Duration;

use campana_base::event::{Event, Part};
use campana_model::{alert::Alert, digest_key::OLD_PAGE_RECORD_PREFIX, mesh, nflog, silence};

use super::{
    CHECKPOINT_FILE, HEADER, Saved,
    directory::{DataFile, Recovery, Step},
    encode,
    error::{ImportError, RecoveryError},
};

/// Alertmanager's file of silences.
pub const SILENCES: &str = "silences";
/// Alertmanager's file of the notification log.
pub const NFLOG: &str = "nflog";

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
    let mut silences = Vec::new();
    let mut entries = Vec::new();
    for silence in &saved.silences {
        let expires_at = silence.ends_at + retention;
        silence::wire::to_wire(silence, expires_at).encode(&mut silences);
    }
    // Alertmanager would gossip the records of old pages and of the configuration, which are local.
    let is_shared = |key: &nflog::Key| {
        !key.group_key.starts_with(OLD_PAGE_RECORD_PREFIX) && !nflog::codec::is_configuration(key)
    };
    let shared = saved.nflog.iter().filter(|(key, _)| is_shared(key));
    for (key, entry) in shared.clone() {
        nflog::wire::to_wire(key, entry).encode(&mut entries);
    }
    [
        (Part::Silences, SILENCES, saved.silences.len() as u64, silences),
        (Part::Nflog, NFLOG, shared.count() as u64, entries),
    ]
}

/// As [`export`], for the state in a checkpoint that this version has just encoded.
pub fn export_checkpoint(checkpoint: &[u8], retention: Duration) -> [Exported; 2] {
    let decode = || -> Result<Saved, postcard::DeserializerError<_, _>> {
        // The alerts come first and are most of the state, so they are not kept in memory.
        let (alerts, mut rest) = postcard::take_from_bytes::<usize>(&checkpoint[HEADER..])?;
        for _ in 0..alerts {
            (_, rest) = postcard::take_from_bytes::<Alert>(rest)?;
        }
        let (silences, nflog) = postcard::from_bytes(rest)?;
        Ok(Saved { silences, nflog, ..Saved::default() })
    };
    export(&decode().expect("a checkpoint begins with the fields of `Saved`"), retention)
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

pub(super) fn entries(bytes: &[u8]) -> (Vec<(nflog::Key, nflog::Entry)>, Option<ImportError>) {
    collect(mesh::nflog_records(bytes).map(|record| {
        let record = record.map_err(ImportError::Encoding)?;
        nflog::wire::from_wire(record).map_err(ImportError::Entry)
    }))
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

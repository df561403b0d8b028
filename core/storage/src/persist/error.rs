//! The reasons why the state cannot be recovered from the data directory.

use alloc::string::String;

use campana_model::{mesh::MeshError, nflog::wire::InvalidRecord};
use thiserror::Error;

use super::lazy_file::ReadError;

/// Why the node must not start. The message names the file and the remedy.
#[derive(Debug, Error)]
pub(super) enum RecoveryError {
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The file is intact and must not be renamed.
    #[error(
        "{file}: written by a newer version of campana in format {version}, which this version \
         cannot read. No data was lost or changed: start the newer version again, or restore a \
         copy of the data directory from before the upgrade"
    )]
    NewerFormat { file: String, version: u32 },
    #[error("{file}: {corruption}. A crash of campana cannot cause this corruption. {remedy}")]
    Corrupt { file: String, corruption: Corruption, remedy: Remedy },
    #[error(
        "{file}: importing Alertmanager's file failed: {error} (readable records: {entries}). Move \
         the file away, or start once with --storage.repair to import the readable records"
    )]
    Import { file: String, error: ImportError, entries: usize },
}

/// What `--storage.repair` can do about a corrupt file.
#[derive(Debug, Error)]
pub(super) enum Remedy {
    #[error(
        "Restore the file from a backup, or start once with --storage.repair to rename it and \
         recover the readable records"
    )]
    ReadableRecords,
    #[error(
        "Start once with --storage.repair to restore the state from the previous checkpoint, {0}, \
         and the journal since"
    )]
    Spare(String),
    #[error(
        "There is no usable previous checkpoint. Restore a backup, or start once with \
         --storage.repair, which keeps only the changes since the corrupt checkpoint"
    )]
    LaterChanges,
}

/// Damage to a file that a crash cannot cause.
#[derive(Debug, Error)]
pub(super) enum Corruption {
    /// The message of the public [`decode`](super::decode).
    #[error("{0}")]
    Checkpoint(String),
    #[error("unknown format {0}; unless a newer version of campana has run here, it is damaged")]
    Version(u32),
    #[error("journal number {0} does not match the file name")]
    JournalNumber(u64),
    #[error("the file is missing, but {dependent} depends on it")]
    Missing { dependent: String },
    #[error("offset {offset}: cannot decode records, although their checksum matches")]
    Records { offset: usize },
    #[error("offset 0: corrupt header, followed by valid data")]
    Header,
    #[error("offset {offset}: checksum mismatch, followed by valid data")]
    Checksum { offset: usize },
}

/// Why a record in one of Alertmanager's files cannot be read.
#[derive(Debug, Error)]
pub(super) enum ImportError {
    #[error("{0}")]
    Encoding(MeshError),
    #[error("{0}")]
    Entry(InvalidRecord),
}

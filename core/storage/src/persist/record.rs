//! One change, as the journal holds it.
//!
//! Every record is the complete new state of one object, so replaying it twice, or replaying one
//! that a checkpoint already covers, is harmless. The exceptions are the compact forms of the most
//! frequent changes: a known alert was posted again with a later end time ([`Record::Refreshed`]),
//! and perhaps with other annotations ([`AnnotationDelta`]).

use alloc::{borrow::Cow, vec::Vec};

use campana_base::{
    hash::Fingerprint,
    time::{Stamp, Timestamp},
};
use campana_labels::Labels;
use campana_model::{
    alert::{Alert, Entry},
    nflog, silence,
};
use serde::{Deserialize, Serialize};

use super::delta;

/// One change, of the kinds that journal format 1 has. Their order is part of the format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Record<'a> {
    /// An alert as it is now.
    Alert(Cow<'a, Alert>),
    /// A known alert was posted again.
    Refreshed(Refreshed),
    /// A silence as it is now.
    Silence(Cow<'a, silence::Silence>),
    /// The last notification of a group to an integration.
    Log(Cow<'a, nflog::Key>, Cow<'a, nflog::Entry>),
    /// When a group flushes next.
    Group(GroupMark, GroupState),
}

/// The new times of an alert whose labels and annotations are in an earlier record or the
/// checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refreshed {
    /// Both hashes of the alert's labels, so that a client that makes one collide cannot change
    /// another alert's end time.
    pub alert: (Fingerprint, u64),
    /// When it ends now.
    pub ends_at: Stamp,
    /// When it was posted.
    pub updated_at: Timestamp,
}

/// A record of either journal format.
#[derive(Debug)]
pub(super) enum AnyRecord {
    Plain(Record<'static>),
    Delta(AnnotationDelta),
}

/// The new times and annotations of a known alert. Only journal format 2 has this record.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct AnnotationDelta {
    pub(super) times: Refreshed,
    /// The CRC-32 of the new annotations, little-endian.
    checksum: [u8; 4],
    /// Applies to the annotations that the preceding records leave.
    delta: Vec<u8>,
}

impl AnnotationDelta {
    /// The first byte of the record, which follows those of [`Record`].
    const TAG: u8 = 5;

    pub(super) fn new(base: &Labels, entry: &Entry) -> Self {
        let new = &entry.alert.annotations;
        let delta = delta::encode(base.as_bytes(), new.as_bytes());
        Self { times: Refreshed::of(entry), checksum: checksum(new), delta }
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        postcard::to_extend(&(Self::TAG, self), out).expect("plain data encodes");
    }

    /// Returns the new annotations, or `None` for another base: a checkpoint has the change
    /// already, or a repair has skipped an earlier record.
    pub(super) fn apply(&self, base: &Labels) -> Option<Labels> {
        delta::apply_to_set(base.as_bytes(), &self.delta).filter(|it| checksum(it) == self.checksum)
    }
}

fn checksum(annotations: &Labels) -> [u8; 4] {
    crc32fast::hash(annotations.as_bytes()).to_le_bytes()
}

impl AnyRecord {
    /// Decodes the first record, and returns the bytes after it; `None` if it is malformed.
    pub(super) fn take(bytes: &[u8]) -> Option<(Self, &[u8])> {
        match bytes.strip_prefix(&[AnnotationDelta::TAG]) {
            Some(body) => postcard::take_from_bytes(body).map(|(it, rest)| (Self::Delta(it), rest)),
            None => postcard::take_from_bytes(bytes).map(|(it, rest)| (Self::Plain(it), rest)),
        }
        .ok()
    }
}

/// Identifies a group across restarts: a hash of its route's key, its receiver and its labels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct GroupMark(pub u64);

/// The state that a group needs to resume after a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupState {
    /// The next flush by the wall clock, since the monotonic clock does not survive a restart.
    pub next_flush: Timestamp,
    /// How many flushes it has begun.
    pub flushes: u64,
}

impl Refreshed {
    /// Returns the compact record of a stored alert.
    pub fn of(entry: &Entry) -> Self {
        Self {
            alert: (entry.fingerprint, entry.nflog_hash),
            ends_at: entry.alert.ends_at,
            updated_at: entry.alert.updated_at,
        }
    }
}

impl Record<'_> {
    /// Appends the record.
    pub fn encode(&self, out: &mut Vec<u8>) {
        postcard::to_extend(self, out).expect("plain data encodes");
    }
}

//! The rules by which recovery drops state that the last run had collected already.
//!
//! The journal records no removals, so a long one holds many more alerts than the server ever did.
//! Whether a resolved alert is still needed is known only at the end of the journal. If a dropped
//! one is, recovery runs a second time, for the needed alerts only.

use alloc::vec::Vec;
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_model::{
    nflog::{self, codec},
    on_call::record::{Content, Id, Record},
};

/// The settings of one pass over the journal.
#[derive(Debug, Default)]
pub(super) struct Collection {
    /// How long the server may keep a resolved alert. With `None`, nothing is dropped.
    pub(super) interval: Option<Duration>,
    /// In the second pass, the sorted hashes of the alerts to recover.
    pub(super) needed: Option<Vec<u64>>,
}

impl Collection {
    pub(super) fn admits(&self, hash: impl FnOnce() -> u64) -> bool {
        self.needed.as_ref().is_none_or(|needed| needed.binary_search(&hash()).is_ok())
    }
}

/// Returns whether a log entry had no use any more at a time. On-call records are left to the node.
pub(super) fn is_expired(key: &nflog::Key, entry: &nflog::Entry, at: Timestamp) -> bool {
    entry.expires_at < at && Id::decode(key).is_none() && needed_alerts(key, entry).is_empty()
}

/// Returns the alerts whose resolution matters to a log record: those that are pending, that a
/// receiver may consider firing, that are acknowledged or escalating, or whose receipt may fail.
pub(super) fn needed_alerts(key: &nflog::Key, entry: &nflog::Entry) -> Vec<u64> {
    if let Some(id) = Id::decode(key) {
        return match (Record::decode(&id, entry).content, id) {
            (Content::Acknowledgement(it), _) => it.alerts.to_vec(),
            (Content::Count(it), Id::Count(hash, _)) if it.since.is_some() => Vec::from([hash]),
            (Content::Message(Some(message)), _) if message.awaits_receipt() => {
                message.alerts.iter().map(|(hash, _)| *hash).collect()
            }
            _ => Vec::new(),
        };
    }
    let (entry, pending) = codec::decode_stored(entry.clone(), false);
    let mut hashes = pending.map_or_else(Vec::new, |it| it.alerts.to_vec());
    if let Some(entry) = entry {
        hashes.extend(entry.open());
        let deferred = entry.notes().deferred.iter();
        hashes.extend(deferred.flat_map(|it| it.pending.iter().chain(&it.outdated)));
    }
    hashes
}

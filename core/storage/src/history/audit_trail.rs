//! Finds the audit records in recorded history.

use alloc::vec::Vec;

use campana_base::time::Timestamp;

use super::{HistoryFilter, RecordedHistory, audit::AuditRecord, detail::Detail};

/// The first byte of an encoded [`Detail::Audit`]: the index of its variant.
const AUDIT_VARIANT: u8 = 14;

/// Returns whether an encoded detail is an audit record, so that large others need no decoding.
pub(super) fn is_audit_record(encoded: &[u8]) -> bool {
    encoded.first() == Some(&AUDIT_VARIANT)
}

impl RecordedHistory {
    /// Returns the audit records in the period of a query, oldest first. The files must have been
    /// read with [`read`](Self::read).
    pub fn audit_trail(&self, query: &HistoryFilter) -> Vec<(Timestamp, &AuditRecord)> {
        let period = query.since..=query.until.unwrap_or(Timestamp::MAX);
        let within = self.details().filter(|(at, _)| period.contains(at));
        let trail = within.filter_map(|(at, detail)| {
            if let Detail::Audit(record) = detail { Some((at, record)) } else { None }
        });
        trail.collect()
    }
}

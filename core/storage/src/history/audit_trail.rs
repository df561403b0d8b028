//! Finds the audit records in recorded history.

use alloc::vec::Vec;

use campana_base::time::Timestamp;

use super::{HistoryFilter, RecordedHistory, audit::AuditRecord, detail::Detail};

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

//! Helpers for the ordered parts of log entries: their hash lists and timestamps.

use crate::time::Timestamp;

/// Returns whether an ascending list has a hash.
pub(in crate::node) fn has(list: &[u64], hash: u64) -> bool {
    list.binary_search(&hash).is_ok()
}

pub(super) const fn next(at: Timestamp) -> Timestamp {
    Timestamp::from_nanos(at.as_nanos().saturating_add(1))
}

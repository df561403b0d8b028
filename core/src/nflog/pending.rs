//! Notifications that are due and have not been delivered.

use alloc::sync::Arc;

use crate::time::Timestamp;

/// A notification that has not been delivered yet. Hashes are ascending.
#[derive(Clone, Debug)]
pub(crate) struct Pending {
    /// Since when it is due.
    pub(crate) since: Timestamp,
    /// The alerts that are owed as firing.
    pub(crate) owed: Arc<[u64]>,
    /// The alerts whose state an attempt may have changed at the receiver.
    pub(crate) sent: Arc<[u64]>,
}

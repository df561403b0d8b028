//! The storage status, as the web UI shows it.

use alloc::sync::Arc;

use campana_base::time::Timestamp;

/// The status of a node's persistent storage.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// The write error, for as long as changes cannot be written.
    pub error: Option<Arc<str>>,
    /// When the last checkpoint was written by this process.
    pub saved_at: Option<Timestamp>,
    /// The extent of the history; `None` if history is disabled.
    pub history: Option<History>,
}

/// The extent of the recorded history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct History {
    /// The time at which the history begins.
    pub since: Timestamp,
    /// The size in bytes.
    pub bytes: u64,
    /// The maximum size in bytes.
    pub bytes_max: u64,
}

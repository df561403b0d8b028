//! The result of merging a peer's log entry, and its correction.

use campana_base::time::Timestamp;
use campana_config::Config;
use campana_model::nflog::{Key, Notified};

use super::retention::flush_time_max;
use crate::notification_log::NotificationLog;

/// A merge whose entry is still as the peer has written it, so that it can be recorded and relayed.
#[must_use = "`correct` completes the merge"]
pub struct EntryMerge {
    /// Whether the peer's entry was stored.
    pub has_won: bool,
    /// The timestamp of this member's former entry.
    pub replaced_at: Option<Timestamp>,
    /// The former entry, if the peer may have forgotten some of its alerts.
    pub(crate) forgotten: Option<Notified>,
    /// The entry that has lost, if the winner was written without knowing it.
    pub(crate) overlooked: Option<Notified>,
}

impl EntryMerge {
    /// Adds to the stored entry what its writer did not know.
    pub fn correct(self, now: Timestamp, log: &mut NotificationLog, config: &Config, key: &Key) {
        if let Some(forgotten) = self.forgotten {
            log.keep_omitted(now, key, &forgotten);
        }
        if let Some(overlooked) = self.overlooked {
            log.reconcile(now, key, &overlooked, flush_time_max(config));
        }
    }
}

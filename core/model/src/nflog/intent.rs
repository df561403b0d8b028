//! The log entry that applies if a notification in progress is interrupted.
//!
//! There is one for each queued or in-flight notification, which can be a hundred thousand in an
//! alert storm. The intent of a group's first notification is therefore stored as plain numbers
//! until its entry is needed.

use alloc::{borrow::Cow, boxed::Box, sync::Arc};

use campana_base::time::Timestamp;

use super::{Entry, Notified};

/// The log entry that applies if a notification is interrupted: its alerts may have been delivered.
#[derive(Clone, Debug)]
pub enum Intent {
    /// The receiver was never notified of the group.
    First {
        /// The time of the state that the notification describes.
        at: Timestamp,
        /// When the entry expires.
        expires_at: Timestamp,
        /// The hashes of the alerts, ascending.
        hashes: Arc<[u64]>,
        /// Whether to mark for peers that nothing was notified yet.
        for_peers: bool,
    },
    /// An entry in which the alerts are unconfirmed.
    Doubted(Box<Entry>),
}

impl Intent {
    /// Returns the entry.
    pub fn entry(&self) -> Cow<'_, Entry> {
        match self {
            Self::First { at, expires_at, hashes, for_peers } => {
                Cow::Owned(Notified::interrupted(*at, *expires_at, hashes, *for_peers).encode())
            }
            Self::Doubted(entry) => Cow::Borrowed(entry),
        }
    }
}

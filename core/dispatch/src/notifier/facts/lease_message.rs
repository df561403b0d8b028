//! The gossip format of send leases.

use alloc::{string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_model::nflog::{self, Key, Notified};
use serde::{Deserialize, Serialize};

/// The gossip key of leases.
pub const LEASES: &str = "campana/claims";

/// The gossip message with which a member claims, renews or withdraws a lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseMessage {
    /// The group and integration whose notification is leased.
    pub key: Key,
    pub(crate) peer: String,
    /// How many leases the member had without success.
    pub(crate) failures: u32,
    /// How long the lease is valid after it was received; a duration, since clocks may differ. Zero
    /// withdraws an earlier lease.
    pub(crate) life: Duration,
    /// The time of the member's log entry when it sent this message: in a claim the entry that it
    /// is about to replace, and in a withdrawal after a success the new one. A newer entry
    /// supersedes the lease.
    pub(crate) replaces: Option<Timestamp>,
}

impl LeaseMessage {
    /// Returns whether the leased notification has been delivered.
    pub(crate) fn is_over(&self, log: &nflog::Log) -> bool {
        log.notified(&self.key).and_then(Notified::notified_at) > self.replaces
    }

    /// Returns whether this message is a withdrawal that has overtaken the log entry of the peer's
    /// notification. That entry ends the lease too, so the lease stays until it arrives.
    pub(crate) fn has_overtaken(&self, log: &nflog::Log) -> bool {
        self.life.is_zero()
            && log.notified(&self.key).and_then(Notified::notified_at) < self.replaces
    }

    /// Decodes consecutive messages; `None` if one is malformed.
    pub fn decode_all(mut data: &[u8]) -> Option<Vec<Self>> {
        let mut leases = Vec::new();
        while !data.is_empty() {
            let (lease, rest) = postcard::take_from_bytes::<Self>(data).ok()?;
            leases.push(lease);
            data = rest;
        }
        Some(leases)
    }
}

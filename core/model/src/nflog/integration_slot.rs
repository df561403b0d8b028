//! The part of a key that all groups of an integration share.

use alloc::sync::Arc;

use campana_labels::nflog::{OLD_PAGES_KEY, SUMMARY_KEY};

use super::Key;

/// The position of an integration in a receiver. It is the key of state that belongs to no group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IntegrationSlot {
    receiver: Arc<str>,
    kind: Arc<str>,
    index: u32,
}

impl IntegrationSlot {
    /// Returns the slot of a receiver's integration with an index among those of its kind.
    pub fn new(receiver: &str, kind: &str, index: u32) -> Self {
        Self { receiver: receiver.into(), kind: kind.into(), index }
    }

    /// Returns the slot of a key.
    pub fn of(key: &Key) -> Self {
        Self { receiver: key.receiver.clone(), kind: key.integration.clone(), index: key.index }
    }

    /// Returns the name of the receiver.
    pub fn receiver(&self) -> &str {
        &self.receiver
    }

    /// Returns the integration's key for a group.
    pub fn key(&self, group_key: Arc<str>) -> Key {
        let Self { receiver, kind: integration, index } = self.clone();
        Key { group_key, receiver, integration, index }
    }

    /// Returns the key under which it sends the summaries above its limit.
    pub fn summary_key(&self) -> Key {
        self.key(SUMMARY_KEY.into())
    }

    /// Returns the key under which it sends and logs the summaries of old pages.
    pub fn old_pages_key(&self) -> Key {
        self.key(OLD_PAGES_KEY.into())
    }
}

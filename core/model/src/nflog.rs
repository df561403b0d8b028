//! The notification log: the last notification of each group to each integration.
//!
//! [`log`] keeps one entry per group and integration, merges the entries of peers and removes
//! expired ones. [`dedup`] compares an entry with a group and decides whether, and why, to notify.
//! [`notified`] has the typed form of an entry, and `codec` converts it for the disk and for peers.

pub mod codec;
pub mod dedup;
pub mod group_key;
pub mod hashes;
mod integration_slot;
pub mod intent;
pub mod log;
pub mod notified;
mod pending;
pub mod reconcile;
pub mod wire;

pub use campana_labels::nflog::KeyKind;

pub use self::{
    dedup::{Decision, Reason, SkipReason},
    integration_slot::IntegrationSlot,
    intent::Intent,
    log::{Entry, Key, Log, Value},
    notified::Notified,
    pending::{FollowUp, ListProgress, Pending},
};

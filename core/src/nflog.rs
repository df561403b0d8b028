//! The notification log: the last notification of each group to each integration.
//!
//! [`log`] keeps one entry per group and integration, merges the entries of peers and removes
//! expired ones. [`dedup`] compares an entry with a group and decides whether, and why, to notify.
//! [`notified`] tracks the alerts whose state at the receiver is unconfirmed, and [`intent`] holds
//! the entry that applies if a notification is interrupted.

pub mod dedup;
pub(crate) mod group_key;
pub mod intent;
pub mod log;
pub mod notified;
mod pending;
pub mod wire;

pub(crate) use self::pending::{FollowUp, Pending};
pub use self::{
    dedup::{Decision, Reason, SkipReason, decide},
    intent::Intent,
    log::{Entry, Key, Log, Value},
};

released_names!(nflog);

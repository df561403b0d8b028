//! The notification log: what each integration was last told about each group.
//!
//! [`log`] keeps one record per group and integration, merges the records of peers and forgets
//! them when they expire; [`dedup`] compares a record with a group and says whether, and why, to
//! notify; [`belief`] knows of which alerts that record is unsure, and [`intent`] what the record
//! will be if a notification is cut off.

pub mod belief;
pub mod dedup;
pub mod intent;
pub mod log;
mod pending;
pub mod wire;

pub(crate) use self::pending::{FollowUp, Pending};
pub use self::{
    dedup::{Decision, Reason, SkipReason, decide},
    intent::Intent,
    log::{Entry, Key, Log, Value},
};

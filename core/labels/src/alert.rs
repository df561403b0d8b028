//! The alert, which its labels identify.

use alloc::sync::Arc;

use campana_base::time::{Stamp, Timestamp};
use serde::{Deserialize, Serialize};

use crate::{Labels, deserialize_shared_str};

/// A stored alert: its labels, annotations and times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alert {
    /// The labels, which identify the alert. Never empty, and without empty values.
    pub labels: Labels,
    /// The annotations. Values may be empty.
    pub annotations: Labels,
    /// Link to the rule that caused it; empty when there is none.
    #[serde(deserialize_with = "deserialize_shared_str")]
    pub generator_url: Arc<str>,
    /// When the alert started firing.
    pub starts_at: Stamp,
    /// When the alert resolved, or will resolve unless it is posted again.
    pub ends_at: Stamp,
    /// When the alert was last posted.
    pub updated_at: Timestamp,
    /// Whether `ends_at` comes from `resolve_timeout` and not from the client.
    pub timeout: bool,
}

impl Alert {
    /// Returns whether the alert is resolved at `now`.
    #[inline]
    pub fn is_resolved(&self, now: Timestamp) -> bool {
        !self.ends_at.at.is_zero() && self.ends_at.at <= now
    }
}

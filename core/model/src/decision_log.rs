//! The decision log: a bounded record of recent flushes and deliveries, used for explanations.

use alloc::{collections::VecDeque, string::String, sync::Arc};
use core::fmt;

use campana_base::time::Timestamp;

use crate::nflog::SkipReason;

/// Maximum records in the decision log, which explanations are based on: about 150 bytes each.
pub const DECISION_LOG_RECORDS_MAX: usize = 4096;

/// One decision about a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The wall clock time of the decision.
    pub at: Timestamp,
    /// The group's key.
    pub group_key: Arc<str>,
    /// The receiver.
    pub receiver: Arc<str>,
    /// The decision.
    pub what: DecisionKind,
}

/// Identifies an integration within its receiver; displayed as `webhook[0]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IntegrationId {
    /// The kind of integration.
    pub name: &'static str,
    /// The index among the receiver's integrations of this kind.
    pub index: u32,
}

impl fmt::Display for IntegrationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}[{}]", self.name, self.index)
    }
}

/// The kinds of decisions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DecisionKind {
    /// The group flushed.
    Flushed {
        /// Alerts in the group.
        alerts: u32,
        /// Alerts that were not muted.
        left: u32,
    },
    /// A notification is to be sent, and why. It has not been delivered yet.
    Told {
        /// The integration.
        integration: IntegrationId,
        /// The reason.
        reason: &'static str,
    },
    /// No notification is sent to an integration.
    Skipped {
        /// The integration.
        integration: IntegrationId,
        /// The reason.
        reason: SkipReason,
    },
    /// A notification is due, and has to wait.
    Waiting {
        /// The integration.
        integration: IntegrationId,
        /// The reason.
        reason: &'static str,
    },
    /// An attempt failed and will be retried.
    Retried {
        /// The integration.
        integration: IntegrationId,
        /// The error, without secrets.
        error: String,
    },
    /// The notification was delivered.
    Delivered {
        /// The integration.
        integration: IntegrationId,
        /// The number of attempts.
        attempts: u32,
    },
    /// The notification failed.
    Failed {
        /// The integration.
        integration: IntegrationId,
        /// The error, without secrets.
        error: String,
    },
}

impl DecisionKind {
    /// Returns the integration that the decision concerns, if any.
    pub const fn integration(&self) -> Option<IntegrationId> {
        match self {
            Self::Flushed { .. } => None,
            Self::Told { integration, .. }
            | Self::Skipped { integration, .. }
            | Self::Waiting { integration, .. }
            | Self::Retried { integration, .. }
            | Self::Delivered { integration, .. }
            | Self::Failed { integration, .. } => Some(*integration),
        }
    }

    /// Returns the name of the kind of decision.
    pub const fn word(&self) -> &'static str {
        match self {
            Self::Flushed { .. } => "flushed",
            Self::Told { .. } => "decided",
            Self::Skipped { .. } => "skipped",
            Self::Waiting { .. } => "waiting",
            Self::Retried { .. } => "retried",
            Self::Delivered { .. } => "delivered",
            Self::Failed { .. } => "failed",
        }
    }

    /// Returns the details that are shown with the name.
    pub fn detail(&self) -> String {
        match self {
            Self::Flushed { alerts: 1, left: 1 } => "1 alert".into(),
            Self::Flushed { alerts: 1, .. } => "1 alert, which was muted".into(),
            Self::Flushed { alerts, left } if alerts == left => alloc::format!("{alerts} alerts"),
            Self::Flushed { alerts, left } => {
                alloc::format!("{alerts} alerts, {} of them muted", alerts - left)
            }
            Self::Told { reason, .. } | Self::Waiting { reason, .. } => (*reason).into(),
            Self::Skipped { reason, .. } => alloc::format!("{reason}"),
            Self::Retried { error, .. } | Self::Failed { error, .. } => error.clone(),
            Self::Delivered { attempts: 0, .. } => "without a request of its own".into(),
            Self::Delivered { attempts: 1, .. } => "on the first attempt".into(),
            Self::Delivered { attempts, .. } => alloc::format!("after {attempts} attempts"),
        }
    }
}

/// The decision log: the latest decisions, oldest first. A clone shares them until either side
/// writes.
#[derive(Clone, Debug, Default)]
pub struct DecisionLog {
    records: Arc<VecDeque<Record>>,
}

impl DecisionLog {
    /// Adds a decision, and drops the oldest one if the log is full.
    pub fn push(&mut self, record: Record) {
        let records = Arc::make_mut(&mut self.records);
        if records.len() >= DECISION_LOG_RECORDS_MAX {
            records.pop_front();
        }
        records.push_back(record);
    }

    /// Returns the decisions, newest first.
    pub fn latest(&self) -> impl Iterator<Item = &Record> {
        self.records.iter().rev()
    }
}

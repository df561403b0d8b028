//! The plan of a delivery, and the basis of its decision.

use alloc::sync::Arc;
use core::time::Duration;

use campana_base::{
    id::FlushId,
    time::{Instant, Timestamp},
};
use campana_integrations::{Integration, Notification};
use campana_labels::Severity;
use campana_model::nflog;

/// The parameters of a delivery.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The flush that the delivery belongs to.
    pub flight: FlushId,
    /// The notification to send.
    pub notification: Arc<Notification>,
    /// The integration to send it to.
    pub integration: Arc<Integration>,
    /// The wall clock time at which the notification's content was current.
    pub(crate) as_of: Timestamp,
    /// Since when the notification is pending: since this flush, or an earlier one that failed.
    pub since: Instant,
    /// When the first decision is requested: at once, or after a wait for earlier cluster members.
    pub due: Instant,
    /// When the delivery must end. A wait before the first attempt extends it by the same amount.
    pub deadline: Instant,
    /// The kind of delivery.
    pub role: Role,
    /// The route's repeat interval, for the decision and the log entry.
    pub repeat_interval: Duration,
    /// The basis of the current decision.
    pub(crate) basis: Basis,
    /// The key in the notification log.
    pub log_key: nflog::Key,
    /// The alert hashes that the log compares and stores; shared by the deliveries of a flush.
    pub hashes: Hashes,
}

impl Plan {
    /// Returns the highest severity among the firing alerts.
    pub(crate) fn severity(&self) -> Severity {
        let firing = self.notification.alerts.iter().filter(|copy| !copy.resolved);
        firing.map(|copy| Severity::of(&copy.alert.labels)).min().unwrap_or(Severity::Info)
    }

    /// Returns the time within which a member that has an alert repeats it, with one to spare.
    pub(crate) fn repeated_within(&self) -> Duration {
        self.repeat_interval.saturating_add(self.deadline.since(self.due)).saturating_mul(2)
    }
}

/// The kind of a delivery, which says who decides about it and takes its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The notification of a group.
    Group,
    /// A notification to a fallback receiver, with alerts that another receiver did not get.
    Digest,
    /// One attempt for the notifications of several groups that are above a limit.
    Summary {
        /// Whether the notification that opened the summary is a digest.
        is_fallback: bool,
    },
    /// One attempt for the old pages of several groups.
    OldSummary,
    /// The message that somebody has acknowledged alerts.
    Notice,
    /// The message to a person whose shift begins.
    Handoff,
    /// A request for the receipt of a message, or for the replies to it.
    Poll,
    /// A test notification, which no rule delays.
    ReceiverTest,
}

impl Role {
    /// Returns whether the delivery counts as the notification of a fallback receiver.
    pub const fn is_fallback(self) -> bool {
        matches!(self, Self::Digest | Self::Summary { is_fallback: true })
    }

    /// Returns whether the delivery sends pages, so that its result enters the notification log.
    pub const fn carries_pages(self) -> bool {
        matches!(self, Self::Group | Self::Digest | Self::Summary { .. } | Self::OldSummary)
    }
}

/// The state that a decision to send is based on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Basis {
    /// The wall clock time of the decision.
    pub wall: Timestamp,
    /// The timestamp of the log entry that the decision saw.
    pub entry: Option<Timestamp>,
}

/// The notification log's hashes of the alerts of a flush.
#[derive(Clone, Debug, Default)]
pub struct Hashes {
    /// The firing alerts, ascending.
    pub firing: Arc<[u64]>,
    /// The resolved alerts, ascending.
    pub resolved: Arc<[u64]>,
}

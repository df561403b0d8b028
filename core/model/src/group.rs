//! Aggregation groups: which alerts are notified together, and when.

mod reroute;
mod table;

use alloc::{string::String, sync::Arc, vec::Vec};

pub use self::{
    reroute::{Change, Next, Routed},
    table::{Groups, Placed},
};

use campana_base::{
    id::{AlertId, FlushId, GroupId, RouteId},
    time::{Instant, Timestamp},
};
use campana_labels::Labels;

use crate::alert::Store;

/// Alerts of one route that agree on the route's `group_by` labels.
#[derive(Clone, Debug)]
pub struct Group {
    /// The route.
    pub route: RouteId,
    /// The group labels.
    pub labels: Labels,
    /// The key in the notification log; not unique if routes have equal matchers.
    pub key: Arc<str>,
    /// The alerts, ascending.
    pub members: Arc<Vec<AlertId>>,
    /// The time intervals that muted it at its last flush; a name repeats once per matching spec.
    pub muted_by: Arc<[Arc<str>]>,
    /// The route's labels as its last flush rendered them; empty before the first one.
    pub route_labels: Labels,
    /// When the group flushes next.
    pub next_flush: Instant,
    /// The number of flushes started.
    pub flushes: u64,
    /// The flush in progress.
    pub flight: Option<FlushId>,
    /// How its ticks relate to those of an Alertmanager that restarted with this process.
    phase: Phase,
    /// The next group whose route and labels have the same hash.
    next_same: Option<GroupId>,
}

/// Alertmanager loses its groups in a restart and starts their timers with the next post. A
/// restored group keeps its own timer, unless the other one would notify a new alert earlier.
#[derive(Clone, Copy, Debug)]
enum Phase {
    /// The timers agree.
    Same,
    /// The group was restored, and none of its alerts has been posted since.
    Restored,
    /// Alertmanager's first tick.
    Other(Instant),
}

impl Group {
    /// Returns `None` unless the group was restored and its ticks may differ from Alertmanager's.
    /// Then returns Alertmanager's first tick, if it has one.
    pub const fn other_phase(&self) -> Option<Option<Instant>> {
        match self.phase {
            Phase::Same => None,
            Phase::Restored => Some(None),
            Phase::Other(first) => Some(Some(first)),
        }
    }
}

/// A flush that waits for its deliveries: at most one per group.
#[derive(Clone, Debug)]
pub struct FlushInProgress {
    /// The group.
    pub group: GroupId,
    /// The number of unfinished deliveries.
    pub pending: u32,
    /// The errors so far, one per failed integration.
    pub errors: Vec<DeliveryError>,
    /// The number of alerts in the notification.
    pub alerts: usize,
    /// The alerts that had resolved, ascending, and when each was last posted: those that are
    /// unchanged at the end leave the group.
    pub resolved: Vec<(AlertId, Timestamp)>,
    /// Whether resolved alerts must stay in the group after this flush, for example because a
    /// delivery was left to a peer and is not confirmed yet.
    pub held: bool,
}

/// Why the resolved alerts of a flush stay in their group although no delivery has failed. A later
/// flush finds them again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeepResolved {
    /// One resolved while it was pending. It is sent as firing first, and as resolved afterwards.
    PageIsPending,
    /// A reload has made the page of one pending after the flush began.
    PageMovedHere,
    /// A route with the same group key has to notify a person of one.
    PendingAtTwin,
    /// Some mailboxes or phone numbers of an integration lack an earlier notification.
    RecipientsAreBehind,
    /// One has expired here, and still fires at a peer that may leave before it resolves it.
    FiresAtPeer,
    /// The notification would have closed a group in which other alerts may still fire.
    GroupMayStillFire,
    /// One was muted between the flush and a retry, so its resolution has not been sent.
    MutedMeanwhile,
    /// The flush has found news while the delivery of an earlier one was still open.
    EarlierDeliveryIsOpen,
    /// After a backward step of the clock, one fires again without a post.
    ClockWentBack,
    /// A reload has changed or moved an integration during its delivery.
    IntegrationChanged,
}

impl FlushInProgress {
    /// Keeps the resolved alerts in the group. All reasons have that one effect.
    pub const fn keep_resolved(&mut self, _reason: KeepResolved) {
        self.held = true;
    }

    /// Returns the alerts that leave the group if the flush ends now, ascending: none after an
    /// error or a [`KeepResolved`], and otherwise the resolved ones that were not posted again.
    pub fn leaving<'a>(&'a self, alerts: &'a Store) -> impl Iterator<Item = AlertId> + Clone + 'a {
        let is_complete = self.errors.is_empty() && !self.held;
        let candidates = if is_complete { &self.resolved[..] } else { &[] };
        let is_unchanged = move |(id, posted_at): &&(AlertId, Timestamp)| {
            alerts.get(*id).is_some_and(|entry| entry.alert.updated_at == *posted_at)
        };
        candidates.iter().filter(is_unchanged).map(|(id, _)| *id)
    }
}

/// The failure of one delivery of a flush.
#[derive(Clone, Debug)]
pub struct DeliveryError {
    /// The delivery's receiver, which may be that of an escalation step.
    pub receiver: Arc<str>,
    /// The error, in Alertmanager's wording.
    pub message: String,
}

/// The result of a finished flush.
#[derive(Clone, Debug)]
pub struct FlushResult {
    /// The flush.
    pub flight: FlushInProgress,
    /// Alerts that left the group, ascending.
    pub left: Vec<AlertId>,
    /// The group, if it was removed.
    pub gone: Option<Group>,
}

//! The notification of a flush, as the dispatcher passes it to the notifier.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    id::{FlushId, GroupId},
    time::Now,
};
use campana_integrations::{Integration, Notification, NotificationAlert};
use campana_model::{nflog::hashes::list, route::Route};

use crate::delivery::{Basis, Hashes, Plan, Role};

/// The flush ID of a delivery that no group waits for.
pub const NO_FLUSH: FlushId = FlushId(u64::MAX);

/// A flush's notification, for all integrations of its receiver.
pub struct Submission {
    /// The group; `None` for a fallback digest.
    pub(super) group: Option<GroupId>,
    /// The flush that waits for the deliveries; [`NO_FLUSH`] if none does.
    pub flush_id: FlushId,
    /// The alerts and labels to send, shared by the deliveries.
    pub notification: Arc<Notification>,
    pub(super) hashes: Hashes,
    pub(super) group_interval: Duration,
    pub(super) repeat_interval: Duration,
}

impl Submission {
    /// Creates the submission of a group, which no flush waits for yet.
    #[inline(always)]
    pub(super) fn of_group(id: GroupId, route: &Route, notification: Notification) -> Self {
        Self {
            group: Some(id),
            flush_id: NO_FLUSH,
            hashes: hashes(&notification.alerts),
            notification: Arc::new(notification),
            group_interval: route.group_interval,
            repeat_interval: route.repeat_interval,
        }
    }
}

/// Returns the notification log's hashes of alerts.
pub(super) fn hashes(alerts: &[NotificationAlert]) -> Hashes {
    Hashes {
        firing: sorted_hashes(alerts.iter().filter(|alert| !alert.resolved)),
        resolved: sorted_hashes(alerts.iter().filter(|alert| alert.resolved)),
    }
}

fn sorted_hashes<'a>(alerts: impl Iterator<Item = &'a NotificationAlert> + Clone) -> Arc<[u64]> {
    // A filter does not know its length. Counting first avoids growing the vector.
    let mut hashes = Vec::with_capacity(alerts.clone().count());
    hashes.extend(alerts.map(|alert| alert.hash));
    hashes.sort_unstable();
    list(hashes)
}

/// Returns the plan of a delivery that no group and no log entry depends on.
pub(super) fn side_plan(
    now: Now,
    role: Role,
    notification: Notification,
    integration: Arc<Integration>,
    timeout: Duration,
) -> Plan {
    Plan {
        flight: NO_FLUSH,
        log_key: integration.log_key(&notification.group_key, &notification.receiver),
        notification: Arc::new(notification),
        integration,
        as_of: now.wall,
        since: now.instant,
        due: now.instant,
        deadline: now.instant + timeout,
        role,
        repeat_interval: timeout,
        basis: Basis { wall: now.wall, entry: None },
        hashes: Hashes::default(),
    }
}

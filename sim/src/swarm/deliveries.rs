//! The notifications of a run, by integration and alert.

use std::collections::BTreeMap;

use campana_core::time::Instant;

use super::settings::Integration;
use crate::{host::HostId, notification::Notification};

/// The notifications that one integration received.
pub(super) struct Deliveries<'a> {
    pub(super) integration: &'a Integration,
    /// The index of the integration.
    pub(super) index: usize,
    /// The accepted notifications.
    pub(super) notifications: Vec<Notification>,
    /// The requests that got an error or no response, so that their delivery is unconfirmed.
    pub(super) unconfirmed: Vec<Notification>,
    /// The notified statuses of each alert, by its label, in order.
    pub(super) statuses: BTreeMap<String, Vec<SentStatus>>,
}

/// The status of one alert in a notification.
#[derive(Clone, Copy, Debug)]
pub(super) struct SentStatus {
    pub(super) at: Instant,
    pub(super) from: HostId,
    pub(super) fires: bool,
}

impl Deliveries<'_> {
    pub(super) fn statuses(&self, label: &str) -> &[SentStatus] {
        self.statuses.get(label).map_or(&[], Vec::as_slice)
    }
}

//! Notifications that are due and have not been delivered.

use alloc::sync::Arc;

use campana_base::time::Timestamp;

use super::hashes::{has, without};

/// A notification that has not been delivered yet. Hashes are ascending.
#[derive(Clone, Debug)]
pub struct Pending {
    /// When it became due.
    pub since: Timestamp,
    /// The time of the log entry that this process had then. It is not stored.
    pub basis: Timestamp,
    /// Entries from before this time may be another integration's, since a reload has moved this
    /// one. It is not stored, so a restart trusts them.
    pub contested_until: Timestamp,
    /// The alerts that were pending then. The time starts again when a peer has delivered them.
    pub oldest: Arc<[u64]>,
    /// The alerts that are pending as firing.
    pub alerts: Arc<[u64]>,
    /// The alerts whose state an attempt may have changed at the receiver.
    pub sent: Arc<[u64]>,
    /// At a person's channel, the progress of each pending alert that a flush has found resolved.
    /// It is not stored, so after a restart only the alert's last firing counts.
    pub lists: Arc<[(u64, ListProgress)]>,
    /// The reasons to flush again after delivery. Only forecasts read this, and it is not stored.
    pub follow_up: FollowUp,
}

impl Pending {
    /// Creates a notification that has had no attempt.
    pub fn new(since: Timestamp, alerts: Arc<[u64]>) -> Self {
        let (sent, lists, follow_up) = Default::default();
        let (basis, contested_until) = (Timestamp::ZERO, Timestamp::ZERO);
        let oldest = alerts.clone();
        Self { since, basis, contested_until, oldest, alerts, sent, lists, follow_up }
    }

    /// Returns the progress of those pages that are among some `alerts`.
    #[inline]
    pub fn lists_of(&self, alerts: &[u64]) -> Arc<[(u64, ListProgress)]> {
        if self.lists.is_empty() {
            return self.lists.clone();
        }
        self.lists.iter().filter(|(hash, _)| has(alerts, *hash)).copied().collect()
    }

    /// Returns the rest after some alerts were delivered. It counts from `now` if those were all
    /// of the oldest ones.
    pub fn without(&self, now: Timestamp, delivered: &[u64]) -> Self {
        let (alerts, sent) = (without(&self.alerts, delivered), without(&self.sent, delivered));
        if alerts.len() == self.alerts.len() || self.oldest.iter().any(|it| has(&alerts, *it)) {
            Self { lists: self.lists_of(&alerts), alerts, sent, ..self.clone() }
        } else {
            Self { sent, follow_up: self.follow_up, ..Self::new(now, alerts) }
        }
    }
}

/// How far the contact list of a person has got with a firing that is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListProgress {
    /// No channel has got it.
    Unreached {
        /// The time from which the entries count.
        start: Timestamp,
    },
    /// Another channel of the person has got it.
    Reached {
        /// The end of the firing.
        ended_at: Timestamp,
    },
}

/// Why a group flushes again as soon as a notification is delivered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FollowUp {
    /// A flush found changes while the delivery was in progress.
    pub news: bool,
    /// The notification reports an alert as firing that has resolved.
    pub resolution: bool,
}

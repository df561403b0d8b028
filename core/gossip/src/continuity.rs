//! Gaps in what a member knows: for how long some member has always been running, and whether this
//! one has caught up after a pause.

use core::time::Duration;

use campana_base::time::Instant;

/// A timer that is this late means that the process was paused.
pub(super) const PAUSE_MIN: Duration = Duration::from_secs(2);

/// The time since the last gap, of the cluster and of this member.
#[derive(Clone, Copy, Debug)]
pub(super) struct Continuity {
    /// When this process started, or its last pause ended.
    pub(super) resumed_at: Instant,
    /// For how long peers had been running by then.
    before: Duration,
    /// After a pause, until when a peer's state is awaited.
    pub(super) behind_until: Option<Instant>,
    /// Whether a peer has responded to a full exchange since then.
    pub(super) has_response: bool,
}

impl Continuity {
    pub(super) const fn new(now: Instant) -> Self {
        Self { resumed_at: now, before: Duration::ZERO, behind_until: None, has_response: false }
    }

    pub(super) fn uptime(&self, now: Instant) -> Duration {
        now.since(self.resumed_at).saturating_add(self.before)
    }

    /// Takes the uptime that a peer reports.
    pub(super) fn merge(&mut self, now: Instant, uptime: Duration) {
        self.before = self.before.max(uptime.saturating_sub(now.since(self.resumed_at)));
    }
}

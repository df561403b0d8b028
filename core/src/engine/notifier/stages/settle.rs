//! The settle stage: nothing is sent before the silences and the log of the peers have arrived.

use core::time::Duration;

use crate::{
    engine::notifier::facts::verdict::{Gate, Wait},
    time::Instant,
};

/// How long a member waits for the notification log of its peers after a pause. The exchange takes
/// a few round trips; if it takes longer, the member notifies.
const CATCH_UP_WAIT: Duration = Duration::from_secs(1);

/// Whether this member has the state of its peers.
#[derive(Debug)]
pub(crate) struct Settle {
    /// When the process started, or its cluster settled; `None` until then.
    ready_at: Option<Instant>,
    /// The end of the wait for the peers' log entries after the last pause.
    catches_up_until: Instant,
}

impl Settle {
    /// Returns the state of a server that has no peers to wait for.
    pub(crate) fn new(now: Instant) -> Self {
        Self { ready_at: Some(now), catches_up_until: Instant::default() }
    }

    pub(crate) const fn ready_at(&self) -> Option<Instant> {
        self.ready_at
    }

    /// Holds all notifications until [`end`](Self::end).
    pub(crate) const fn begin(&mut self) {
        self.ready_at = None;
    }

    pub(crate) const fn end(&mut self, now: Instant) {
        self.ready_at = Some(now);
    }

    /// Holds all notifications for a moment after a pause, in which the peers have probably sent
    /// them. A process that is paused again within the wait does not wait twice.
    pub(crate) fn on_pause(&mut self, paused_at: Instant, now: Instant) {
        if paused_at >= self.catches_up_until {
            self.catches_up_until = now + CATCH_UP_WAIT;
        }
    }

    /// Holds a notification until the cluster has settled after a start.
    #[inline]
    pub(crate) const fn after_start(&self) -> Gate {
        if self.ready_at.is_none() { Err(Wait::ClusterSync.until_woken()) } else { Ok(()) }
    }

    /// Holds a notification until the log entries that were written during a pause have arrived.
    #[inline]
    pub(crate) fn after_pause(&self, now: Instant) -> Gate {
        if now < self.catches_up_until {
            return Err(Wait::ClusterSync.until(self.catches_up_until));
        }
        Ok(())
    }
}

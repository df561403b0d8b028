//! The settle stage: nothing is sent before the silences and the log of the peers have arrived.
//! That applies after a start, after a pause and, to the pages of resolved alerts, after an outage.

use alloc::collections::BTreeMap;
use core::time::Duration;

use crate::{
    cluster::Cluster,
    engine::notifier::facts::verdict::{Gate, Wait},
    time::Instant,
};

/// How long a member waits for the notification log of its peers after a pause. The exchange takes
/// a few round trips; if it takes longer, the member notifies.
const CATCH_UP_WAIT: Duration = Duration::from_secs(1);

/// How long the pages of resolved alerts wait for the log of missing peers after an outage. It
/// covers one regular reconnect, in case the first attempt fails.
const RETURN_WAIT: Duration = Duration::from_secs(15);

/// How often such a page checks whether the log has arrived.
const RETURN_RECHECK: Duration = Duration::from_secs(1);

/// Whether this member has the state of its peers.
#[derive(Debug)]
pub(crate) struct Settle {
    /// When the process started, or its cluster settled; `None` until then.
    ready_at: Option<Instant>,
    /// The end of the wait for the peers' log entries after the last pause.
    catches_up_until: Instant,
    /// When each endpoint first recovered while peers were missing. A restart forgets it.
    recovered_at: BTreeMap<u64, Instant>,
}

impl Settle {
    /// Returns the state of a server that has no peers to wait for.
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            ready_at: Some(now),
            catches_up_until: Instant::default(),
            recovered_at: BTreeMap::new(),
        }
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

    /// Takes the recovery of an endpoint, and returns whether that begins its wait for the log of
    /// missing peers. This member may have been cut off from both.
    ///
    /// An endpoint has one wait per loss of a member. Otherwise a flaky one would delay its pages
    /// again and again while a peer is down for good.
    pub(crate) fn on_recovery(&mut self, now: Instant, endpoint: u64, cluster: &Cluster) -> bool {
        self.recovered_at.retain(|_, at| cluster.last_loss() <= Some(*at + RETURN_WAIT));
        let begins = !self.recovered_at.contains_key(&endpoint) && cluster.lacks_peer_state();
        if begins {
            self.recovered_at.insert(endpoint, now);
        }
        begins
    }

    /// Holds a page whose alerts have all resolved, which missing peers have probably delivered.
    pub(crate) fn after_outage(&self, now: Instant, endpoint: u64, cluster: &Cluster) -> Gate {
        match self.recovered_at.get(&endpoint).map(|at| *at + RETURN_WAIT) {
            Some(until) if now < until && cluster.lacks_peer_state() => {
                Err(Wait::ClusterSync.until(until.min(now + RETURN_RECHECK)))
            }
            _ => Ok(()),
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

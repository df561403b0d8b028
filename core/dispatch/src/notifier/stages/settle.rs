//! The settle stage: nothing is sent before the silences and the log of the peers have arrived.
//! That applies after a start and after a pause. After an outage it applies to steps, heartbeat
//! alerts and the pages of resolved alerts.

use alloc::collections::BTreeMap;
use core::time::Duration;

use campana_base::time::Instant;
use campana_gossip::Cluster;
use campana_integrations::NotificationAlert;
use campana_model::on_call::heartbeat::ALERT_NAME;

use crate::{
    context::Context,
    delivery::Plan,
    notifier::facts::{
        open::Open,
        verdict::{Gate, Wait},
    },
};

/// How long a member waits for the notification log of its peers after a pause. The exchange takes
/// a few round trips; if it takes longer, the member notifies.
const CATCH_UP_WAIT: Duration = Duration::from_secs(1);

/// How long pages wait for the state of missing peers after an outage. It covers one regular
/// reconnect, in case the first attempt fails.
const RETURN_WAIT: Duration = Duration::from_secs(15);

/// How often such a page checks whether the log has arrived.
const RETURN_RECHECK: Duration = Duration::from_secs(1);

/// Returns whether all pages of a notification are steps or heartbeat alerts, which an
/// acknowledgement or a beat at a peer may have made needless.
pub(crate) fn needs_on_call_state(cx: &Context<'_>, open: &Open, plan: &Plan) -> bool {
    let key = &plan.log_key;
    let entry = cx.log.get(key);
    let is_new = |copy: &&NotificationAlert| {
        !copy.resolved && entry.is_none_or(|entry| !entry.fires(copy.hash))
    };
    let is_heartbeat =
        |copy: &NotificationAlert| copy.alert.labels.get("alertname") == Some(ALERT_NAME);
    let mut new = plan.notification.alerts.iter().filter(is_new).peekable();
    if !open.is_step {
        return new.peek().is_some() && new.all(is_heartbeat);
    }
    // The receiver of a route can be a step of its own escalation, and gets first pages too.
    let group = open.group.and_then(|group| cx.state.groups.get(group));
    let route = group.map(|group| cx.state.config.tree.route(group.route));
    route.is_none_or(|route| route.receiver != key.receiver) || new.all(is_heartbeat)
}

/// Whether this member has the state of its peers.
#[derive(Debug)]
pub(crate) struct Settle {
    /// When the process started, or its cluster settled; `None` until then.
    ready_at: Option<Instant>,
    /// The end of the wait for the peers' log entries after the last pause.
    catches_up_until: Instant,
    /// When each endpoint first recovered while peers were missing. A restart forgets it.
    recovered_at: BTreeMap<u64, Instant>,
    /// The end of the last of those waits.
    returns_until: Instant,
    /// When a retry may next dial the missing peers.
    next_dial: Instant,
}

impl Settle {
    /// Returns the state of a server that has no peers to wait for.
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            ready_at: Some(now),
            catches_up_until: Instant::default(),
            recovered_at: BTreeMap::new(),
            returns_until: Instant::default(),
            next_dial: Instant::default(),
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
            self.returns_until = now + RETURN_WAIT;
        }
        begins
    }

    /// Holds a page whose alerts have all resolved, which missing peers have probably delivered.
    pub(crate) fn after_outage(&self, now: Instant, endpoint: u64, cluster: &Cluster) -> Gate {
        let Some(recovered_at) = self.recovered_at.get(&endpoint) else { return Ok(()) };
        await_peers(now, *recovered_at + RETURN_WAIT, cluster)
    }

    /// Holds a step or a heartbeat alert after the recovery of any endpoint. Its own has none
    /// before such a page has been sent.
    pub(crate) fn after_any_outage(&self, now: Instant, cluster: &Cluster) -> Gate {
        await_peers(now, self.returns_until, cluster)
    }

    /// Returns whether any endpoint may still wait after its recovery.
    #[inline]
    pub(crate) fn is_returning(&self, now: Instant) -> bool {
        now < self.returns_until
    }

    /// Returns whether a retry is to dial the missing peers, or another has just done so.
    pub(crate) fn begin_dial(&mut self, now: Instant) -> bool {
        let is_due = self.next_dial <= now;
        if is_due {
            self.next_dial = now + CATCH_UP_WAIT;
        }
        is_due
    }

    /// Holds a retry until the peers that it has dialed could have sent their state.
    pub(crate) fn after_dial(now: Instant, dialed_at: Instant) -> Gate {
        let until = dialed_at + CATCH_UP_WAIT;
        if now < until { Err(Wait::ClusterSync.until(until)) } else { Ok(()) }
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

fn await_peers(now: Instant, until: Instant, cluster: &Cluster) -> Gate {
    if now < until && cluster.lacks_peer_state() {
        return Err(Wait::ClusterSync.until(until.min(now + RETURN_RECHECK)));
    }
    Ok(())
}

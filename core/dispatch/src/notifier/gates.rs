//! The gates that can delay a due notification, and the news from the cluster that opens them. The
//! gate of limits and phones is in `summary.rs`.

use alloc::{boxed::Box, vec::Vec};
use core::time::Duration;

use campana_base::{
    id::DeliveryId,
    time::{Deadline, Instant, Now, Reason, Timestamp, earliest},
};
use campana_model::nflog::{self, Key, Notified};

use super::{
    Notifier,
    components::{lease::Claim, pacing::Pacing, throttle::Target},
    facts::{
        lease_message::LeaseMessage,
        open::Admission,
        report::Report,
        urgency::Urgency,
        verdict::{Delay, Gate, Wait},
    },
    stages::{
        settle::{self, Settle},
        wait,
    },
};
use crate::{
    context::Context,
    delivery::{Finished, Plan, Role},
    notification_log::NotificationLog,
};

// The gates.
impl Notifier {
    /// Takes a delivery that is decided again out of the gate at which it waited.
    #[inline]
    pub(super) fn leave_gates(&mut self, cx: &Context<'_>, id: DeliveryId, plan: &Plan) {
        self.throttles.leave_queue(id);
        let open = &mut self.open[id];
        // A reload may have removed the limit.
        if open.admission != Admission::Undecided
            && cx.state.config.limit(&plan.log_key.receiver).is_none()
        {
            open.admission = Admission::Undecided;
        }
    }

    /// Holds a notification for the members before this one, and for their log after a pause.
    #[inline]
    pub(super) fn wait_gate(&self, cx: &Context<'_>, id: DeliveryId) -> Gate {
        // At a shutdown, the next process may not have this disk, nor the peers the alerts.
        if cx.cluster.is_none() || self.is_stopping {
            return Ok(());
        }
        let now = cx.state.now.instant;
        wait::for_turn(self.position(cx), now, self.open[id].since)?;
        self.settle.after_pause(now)
    }

    /// Holds steps, heartbeat alerts and the pages of resolved alerts while the state of the peers
    /// is awaited after an outage.
    #[inline]
    pub(super) fn outage_gate(&mut self, cx: &Context<'_>, id: DeliveryId, plan: &Plan) -> Gate {
        let Some(cluster) = cx.cluster else { return Ok(()) };
        let now = cx.state.now.instant;
        let open = &self.open[id];
        let gate = if self.is_stopping || !self.settle.is_returning(now) {
            Ok(())
        } else if settle::needs_on_call_state(cx, open, plan) {
            self.settle.after_any_outage(now, cluster)
        } else if open.is_belated {
            self.settle.after_outage(now, self.target(cx, plan).endpoint(), cluster)
        } else {
            Ok(())
        };
        if gate.is_err() {
            // A throttle that has admitted it must go on with the firing alerts.
            self.throttles.remove(now, id);
        }
        gate
    }

    /// Dials the missing peers before the retry of a step or a heartbeat alert, and gives them a
    /// moment. Otherwise the first success after an outage could be a false page.
    #[inline]
    pub(super) fn reconnect_gate(&mut self, cx: &Context<'_>, id: DeliveryId, plan: &Plan) -> Gate {
        let Some(cluster) = cx.cluster else { return Ok(()) };
        let open = &mut self.open[id];
        if open.failed_at.is_none()
            || self.is_stopping
            || !cluster.lacks_peer_state()
            || !settle::needs_on_call_state(cx, open, plan)
        {
            return Ok(());
        }
        let now = cx.state.now.instant;
        let dialed_at = match open.dialed_at {
            Some(at) if open.dialed_at > open.failed_at => at,
            _ => {
                if self.settle.begin_dial(now) {
                    self.reports.push_back(Report::Reconnect);
                }
                *open.dialed_at.insert(now)
            }
        };
        Settle::after_dial(now, dialed_at)
    }

    /// Holds a notification while its service is rate limiting, or a retry while it is down.
    #[inline]
    pub(super) fn throttle_gate(
        &mut self,
        cx: &Context<'_>,
        id: DeliveryId,
        plan: &Plan,
        reason: nflog::Reason,
    ) -> Gate {
        if self.throttles.is_empty()
            || self.limits.will_be_summarized(cx, &self.open[id], plan, reason)
        {
            return Ok(());
        }
        let open = &self.open[id];
        let target = self.target(cx, plan);
        let urgency = Urgency::of(plan, open.since);
        self.throttles.hold(cx.state.now.instant, id, &target, urgency, open.failed_at)
    }

    pub(super) fn target(&self, cx: &Context<'_>, plan: &Plan) -> Target {
        Target::of(&self.deliveries.job_for(plan), cx.state.now.wall)
    }

    /// Holds a notification whose robot has used up its quota.
    #[inline]
    pub(super) fn pacing_gate(&self, cx: &Context<'_>, id: DeliveryId, plan: &Plan) -> Gate {
        if Pacing::applies_to(&plan.log_key)
            && let Some(until) = self.pacing.hold(cx, &self.deliveries, id)
        {
            return Err(Wait::RateLimit.until(until));
        }
        Ok(())
    }

    #[inline]
    pub(super) fn count_for_pacing(&mut self, cx: &Context<'_>, id: DeliveryId, plan: &Plan) {
        if Pacing::applies_to(&plan.log_key) {
            self.pacing.on_send(cx, &self.deliveries, id);
        }
    }

    /// Holds a notification while a peer may be sending it.
    #[inline]
    pub(super) fn lease_gate(&mut self, cx: &Context<'_>, id: DeliveryId, plan: &Plan) -> Gate {
        if cx.cluster.is_none() {
            return Ok(());
        }
        let last_wait = self.open[id].wait;
        // A call asks for its phone every second, and for its lease again once the phone is free.
        if last_wait == Some(Wait::Call) {
            return Ok(());
        }
        let gate = self.acquire_lease(cx, id, plan, last_wait == Some(Wait::PeerPosition));
        let Err(Delay { wait: Wait::PeerLease, until }) = gate else { return gate };
        let position = self.position(cx);
        match wait::lease_wait_limit(cx, position, self.peer_timeout, &self.open[id], plan) {
            Some(limit) if limit <= cx.state.now.instant => Ok(()),
            limit => Err(Delay { wait: Wait::PeerLease, until: earliest(until, limit) }),
        }
    }

    /// Takes the lease for a delivery. One that `was_behind` has waited for the members before this
    /// one.
    #[inline]
    pub(super) fn acquire_lease(
        &mut self,
        cx: &Context<'_>,
        id: DeliveryId,
        plan: &Plan,
        was_behind: bool,
    ) -> Gate {
        let Some(cluster) = cx.cluster.filter(|cluster| cluster.member_count() > 1) else {
            return Ok(());
        };
        let has_slot = self.deliveries.has_slot(id);
        let claim = Claim { id, key: &plan.log_key, has_slot, was_behind };
        self.leases.acquire(cx.state.now.instant, claim, cluster)
    }

    /// Lets a delivery wait, and announces or withdraws its lease.
    pub(super) fn wait(&mut self, cx: &Context<'_>, id: DeliveryId, delay: Delay) {
        let message = match delay.wait {
            Wait::OwnLease => self.announce_lease(cx, id),
            // The peers would meet the same limit, so this member keeps its lease.
            Wait::RateLimit | Wait::EndpointDown => None,
            Wait::ClusterSync
            | Wait::PeerPosition
            | Wait::PeerLease
            | Wait::WarmUp
            | Wait::Limit
            | Wait::Call => self.release_lease(cx, id),
        };
        self.gossip_lease(message);
        self.deliveries.wait(id, delay.until);
    }
}

// This member's leases.
impl Notifier {
    /// Returns when a lease is to be announced.
    pub fn lease_deadline(&self) -> Option<Deadline> {
        self.leases.next_at().map(|at| Deadline { at, reason: Reason::Cluster })
    }

    /// Takes the next lease that is due to be announced or renewed. Its message is `None` if it has
    /// ended meanwhile.
    pub fn next_announcement(&mut self, cx: &Context<'_>) -> Option<Option<LeaseMessage>> {
        let id = self.leases.pop_due(cx.state.now.instant)?;
        Some(self.announce_lease(cx, id))
    }

    /// Ends the lease of a delivery. Otherwise the peers would leave their next flush to this
    /// member.
    #[inline]
    pub(super) fn end_lease(&mut self, cx: &Context<'_>, finished: &Finished) {
        if cx.cluster.is_some() && self.leases.end(cx.state.now.instant, finished) {
            self.gossip_lease(self.lease_message(cx, &finished.plan.log_key, Duration::ZERO));
        }
    }

    fn announce_lease(&mut self, cx: &Context<'_>, id: DeliveryId) -> Option<LeaseMessage> {
        let key = &self.deliveries.plan(id)?.log_key;
        let is_queued = self.deliveries.is_queued(id);
        let life = self.leases.announce(cx.state.now.instant, id, key, is_queued)?;
        self.lease_message(cx, key, life)
    }

    fn release_lease(&mut self, cx: &Context<'_>, id: DeliveryId) -> Option<LeaseMessage> {
        let key = &self.deliveries.plan(id)?.log_key;
        let was_announced = self.leases.release(id, key);
        if was_announced { self.lease_message(cx, key, Duration::ZERO) } else { None }
    }

    /// Returns the message of a lease with some `life`. Zero withdraws the lease.
    fn lease_message(&self, cx: &Context<'_>, key: &Key, life: Duration) -> Option<LeaseMessage> {
        Some(self.leases.message(key, cx.cluster?.name(), life, cx.log.get(key)))
    }

    fn gossip_lease(&mut self, message: Option<LeaseMessage>) {
        if let Some(message) = message {
            self.reports.push_back(Report::GossipLease(Box::new(message)));
        }
    }
}

// News from the cluster.
impl Notifier {
    /// Records up to when this member knew the log before a restart or pause.
    pub const fn resume(&mut self, log_known_until: Timestamp) {
        self.log_known_until = log_known_until;
    }

    /// Holds all notifications until [`settle`](Self::settle).
    pub const fn await_cluster(&mut self) {
        self.settle.begin();
    }

    /// Ends the wait for the state of the peers.
    pub fn settle(&mut self, now: Instant) {
        self.settle.end(now);
        self.reconsider(now);
    }

    /// Returns whether notifications do not wait for the state of the peers.
    pub const fn is_settled(&self) -> bool {
        self.settle.ready_at().is_some()
    }

    /// Holds all notifications for a moment after the process was paused.
    pub fn catch_up(&mut self, paused_at: Instant, now: Instant) {
        self.settle.on_pause(paused_at, now);
    }

    /// Takes a success after failures. If peers are missing, they may be reachable again too, and
    /// may have delivered the backlog.
    #[cold]
    pub(super) fn on_recovery(&mut self, cx: &mut Context<'_>, delivered: &Plan) {
        let Some(cluster) = cx.cluster else { return };
        let endpoint = self.target(cx, delivered).endpoint();
        if self.is_stopping || !self.settle.on_recovery(cx.state.now.instant, endpoint, cluster) {
            return;
        }
        self.reports.push_back(Report::Reconnect);
        self.deliveries.invalidate_decisions();
        // If the outage has dropped packets, many retries are still connecting and would succeed.
        for id in Vec::from_iter(self.deliveries.ids()) {
            let Some(plan) = self.deliveries.plan(id) else { continue };
            let is_retry = matches!(self.deliveries.role(id), Some(Role::Group | Role::Digest))
                && self.open[id].failures > 0;
            let has_to_wait = || {
                settle::needs_on_call_state(cx, &self.open[id], plan)
                    || (self.open[id].is_belated && self.target(cx, plan).endpoint() == endpoint)
            };
            if is_retry && self.deliveries.is_in_attempt(id) && has_to_wait() {
                self.restart_delivery(cx, id, Some(plan.integration.clone()));
            }
        }
    }

    /// Ends the pages of a heartbeat's alert that was raised only because peers were unreachable.
    pub fn withdraw_false_alarm(&mut self, cx: &mut Context<'_>, hash: u64) {
        let keys = cx.log.all_pending().map(|(key, _)| key);
        for key in Vec::from_iter(keys.filter(|key| cx.log.backlog(key).has_page(hash)).cloned()) {
            self.withdraw_pages(cx, key, &[hash]);
        }
    }

    /// Decides again about all deliveries that wait. When a peer has left, this member may have
    /// moved up, and that peer's leases are void.
    pub fn reconsider(&mut self, now: Instant) {
        for id in self.deliveries.waiting() {
            self.deliveries.wake(now, id);
        }
    }

    /// Takes a peer's lease. Poll after the next timeout.
    pub fn on_peer_lease(&mut self, now: Now, lease: LeaseMessage, log: &NotificationLog) {
        // The peer may have removed an expired entry, which then says nothing about its lease.
        let has_current_entry =
            log.get(&lease.key).is_some_and(|entry| entry.expires_at >= now.wall);
        let is_over = has_current_entry && lease.is_over(log.entries());
        if is_over || lease.has_overtaken(log.entries()) {
            return;
        }
        if let Some(waiting) = self.leases.receive(now.instant, lease) {
            self.deliveries.wake(now.instant, waiting);
        }
    }

    /// Records that a peer wrote the log entry of a key.
    pub(crate) fn on_peer_entry(&mut self, now: Instant, key: &Key, log: &NotificationLog) {
        let delivery = self.open.delivery(key);
        // A request in flight still needs its lease.
        if delivery.is_none_or(|id| !self.deliveries.is_in_attempt(id)) {
            self.leases.forget(key);
        }
        self.leases.on_peer_entry(now, key, log.get(key).and_then(Notified::notified_at));
        self.pacing.on_peer_entry(now, key);
        // The peer's notification lacks alerts that are pending here. To wait for the end of its
        // lease would be too late: it might hold the next one by then.
        if let Some(id) = delivery
            && self.open[id].wait == Some(Wait::PeerLease)
            && !log.pending_alerts(key).is_empty()
        {
            self.deliveries.wake(now, id);
        }
    }
}

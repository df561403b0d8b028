//! Send leases between campana members, so that one of them at a time sends a notification.
//!
//! Members whose timers have drifted come due at the same moment, and after an outage all of them
//! would send at once.
//!
//! * The first member sends at once, and claims the lease if that takes longer than
//!   [`LEASE_DELAY`]. Any other member, and one that has just moved up, claims first and sends
//!   after a pause, which is at least four times as long.
//! * A lease lasts one peer timeout. It is extended while the notification is queued behind others
//!   that succeed. A holder that has not succeeded by then lets the others try: the fault may be on
//!   its own way to the receiver.
//! * Fewer failed leases go first, then the lower name.
//! * A holder that has to wait for anything but a rate limit or a breaker withdraws its lease.
//!
//! A lease only delays: by one peer timeout before the first attempt and one per member after that,
//! counted from the holder's last success in the same queue. The pause after the own claim comes
//! on top. Alertmanager ignores leases.

#[cfg(test)]
mod tests;

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::{ops::Bound, time::Duration};

use campana_base::{
    id::DeliveryId,
    time::{Instant, Timestamp},
    timer::Timers,
};
use campana_gossip::Cluster;
use campana_model::nflog::{Key, Notified};

use crate::{
    delivery::{End, Finished},
    notifier::facts::{
        lease_message::LeaseMessage,
        verdict::{Gate, Wait},
    },
};

/// Maximum leases of peers that are stored. Further ones are ignored, which at worst causes a
/// duplicate notification.
pub(crate) const LEASES_MAX: usize = 100_000;

/// Maximum peers whose leases on one delivery are stored; only the first few matter.
pub(crate) const LEASE_HOLDERS_MAX: usize = 32;

/// Delay before the first member in the cluster order announces a lease on an unfinished delivery.
/// Most deliveries finish earlier and need no announcement.
pub(crate) const LEASE_DELAY: Duration = Duration::from_millis(100);

/// How long every other member waits between announcing a lease and its first attempt. Long enough
/// to learn of a delivery that the first member started before it received the lease, which takes
/// [`LEASE_DELAY`] plus two gossip ticks of 200 ms on a slow but working network.
pub(crate) const LEASE_PAUSE: Duration = Duration::from_secs(1);

/// Maximum duration of a peer's lease, regardless of the announced one.
pub(crate) const LEASE_DURATION_MAX: Duration = Duration::from_secs(120);

/// When many leases are stored, each new one triggers an expiry check of this many, so that all are
/// checked before their number has grown by a quarter.
const SWEPT_PER_LEASE: usize = 4;

/// A peer's lease.
#[derive(Clone, Debug)]
struct PeerLease {
    failures: u32,
    peer: Arc<str>,
    /// When its first message was received.
    since: Instant,
    until: Instant,
    /// The time of the last notification that its holder knew.
    replaces: Option<Timestamp>,
}

/// This member's leases for one key.
#[derive(Clone, Copy, Debug, Default)]
struct OwnLease {
    /// How many leases ended without success.
    failures: u32,
    /// When the last lease was claimed or taken.
    began: Instant,
    /// When the current lease ends, if there is one.
    ends: Option<Instant>,
    /// Whether peers know of the lease, which then has to be withdrawn.
    is_announced: bool,
    /// Until when the leases of peers may delay this member's next one.
    yields_until: Option<Instant>,
}

/// The request of a delivery for its lease.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Claim<'a> {
    pub(crate) id: DeliveryId,
    pub(crate) key: &'a Key,
    /// Whether the delivery holds a sending slot. It acquired its lease before it queued for the
    /// slot, so it does not yield again, and gets a whole term for its attempt.
    pub(crate) has_slot: bool,
    /// Whether it has waited for the members before this one.
    pub(crate) was_behind: bool,
}

/// When this member, and when a peer that held the lease, last succeeded in a [`SendQueue`].
#[derive(Clone, Copy, Debug, Default)]
struct Successes {
    own: Option<Instant>,
    peer: Option<Instant>,
}

/// The queue in which the deliveries of a [`Key`] wait for each other.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SendQueue {
    /// That for the slots of one integration of a receiver.
    Integration { receiver: Arc<str>, integration: Arc<str>, index: u32 },
    /// That for the two places, which all Pushover integrations share.
    Pushover,
}

/// The leases of this member and of its peers.
#[derive(Debug, Default)]
pub(crate) struct Leases {
    /// How long a lease lasts: the peer timeout.
    term: Duration,
    gossip_interval: Duration,
    received: BTreeMap<Key, Vec<PeerLease>>,
    /// The last key that a sweep checked.
    swept: Option<Key>,
    own: BTreeMap<Key, OwnLease>,
    announcements: Timers<DeliveryId>,
    /// The deliveries that wait for a peer's lease.
    waiting: BTreeMap<Key, DeliveryId>,
    successes: BTreeMap<SendQueue, Successes>,
}

impl Leases {
    pub(crate) fn new(term: Duration, gossip_interval: Duration) -> Self {
        Self { term, gossip_interval, ..Self::default() }
    }

    /// Returns how long peers get to object to a claim: long enough for gossip to spread, and short
    /// compared with a lease.
    fn pause(&self) -> Duration {
        LEASE_PAUSE.max(self.gossip_interval * 3).min(self.term / 2)
    }

    /// Acquires or continues the lease for a delivery. After [`Wait::OwnLease`], the caller has to
    /// announce the lease.
    pub(crate) fn acquire(&mut self, now: Instant, claim: Claim<'_>, cluster: &Cluster) -> Gate {
        let Claim { id, key, has_slot, was_behind } = claim;
        if !has_slot && let Some(until) = self.yield_until(now, key, cluster) {
            self.waiting.insert(key.clone(), id);
            return Err(Wait::PeerLease.until(until));
        }
        let term = self.term;
        let pause = self.pause();
        let has_waited = self.waiting.remove(key).is_some() || was_behind;
        let own = self.own(key);
        if !has_slot && let Some(ends) = own.ends {
            // The term begins after the pause, which an early wake-up does not shorten.
            let begins = ends.before(term);
            return if begins > now { Err(Wait::OwnLease.until(begins)) } else { Ok(()) };
        }
        own.began = now;
        // Even the first member claims before it sends if a peer may be sending: after its own
        // lease has failed, and after a wait for a peer, whose notification or log entry may still
        // be on its way.
        let may_collide = own.failures > 0 || has_waited;
        if !has_slot && (cluster.position() > 0 || may_collide) {
            own.ends = Some(now + pause + term);
            return Err(Wait::OwnLease.until(now + pause));
        }
        own.ends = Some(now + term);
        if self.announcements.get(id).is_none() {
            self.announcements.set(id, now + LEASE_DELAY.min(pause / 4));
        }
        Ok(())
    }

    /// Returns until when, after `now`, a notification is left to the peers.
    fn yield_until(&mut self, now: Instant, key: &Key, cluster: &Cluster) -> Option<Instant> {
        let is_member = |peer: &Arc<str>| cluster.members().any(|member| member.name == *peer);
        let first = self.first(now, key, is_member);
        let term = self.term;
        let pause = self.pause();
        let peer_success = self.successes(key).peer;
        let own = self.own(key);
        let has_expired = own.ends.is_some_and(|ends| ends <= now);
        if has_expired {
            own.fail();
        }
        let ahead = first.filter(|lease| own.yields_to(lease, cluster));
        let until = match &ahead {
            Some(lease) => lease.until,
            // This member's term has run out without success, and the fault may be on its own way
            // to the receiver. The peers get time to claim the lease before it tries again.
            None if has_expired => now + pause * 3,
            None => return None,
        };
        // Of two members that claim at the same moment, the winner gets a whole term, however long
        // the loser has yielded before. Only a tie counts: a peer that fails more slowly than this
        // member would otherwise get one term after the other.
        if own.ends.is_some() && ahead.is_some_and(|lease| own.is_tied_with(&lease, pause)) {
            own.yields_until = Some(now + term);
        }
        // Peers can delay a first attempt by one term, and a retry by one term per member.
        let terms = if own.failures == 0 { 1 } else { cluster.member_count() };
        let new_limit = now + term.saturating_mul(u32::try_from(terms).unwrap_or(u32::MAX));
        let mut limit = *own.yields_until.get_or_insert(new_limit);
        // A peer that keeps succeeding is working through the delivery's queue, as in a
        // storm. It may go on for one term after its last success.
        if let Some(succeeded_at) = peer_success {
            limit = limit.max(succeeded_at + term);
        }
        let until = until.min(limit);
        if until <= now {
            return None;
        }
        // This member gives up any lease that it has, which does not count as a failure.
        own.ends = None;
        Some(until)
    }

    pub(crate) fn next_at(&self) -> Option<Instant> {
        self.announcements.next_at()
    }

    /// Takes the next delivery whose lease is to be announced.
    pub(crate) fn pop_due(&mut self, now: Instant) -> Option<DeliveryId> {
        self.announcements.pop_due(now).map(|(_, id)| id)
    }

    /// Returns the validity period to announce for a delivery, if it has a lease.
    pub(crate) fn announce(
        &mut self,
        now: Instant,
        id: DeliveryId,
        key: &Key,
        is_queued: bool,
    ) -> Option<Duration> {
        let pause = self.pause();
        let own_success = self.successes(key).own;
        let own = self.own.get_mut(key)?;
        let mut ends = own.ends?;
        // A delivery that is queued behind others keeps its lease for as long as those succeed.
        if is_queued && let Some(succeeded_at) = own_success {
            ends = ends.max(succeeded_at + self.term);
            own.ends = Some(ends);
        }
        if ends <= now {
            return None;
        }
        own.is_announced = true;
        self.announcements.set(id, now + (self.term / 3).max(self.gossip_interval));
        // A moment longer than the lease, so that no peer begins before this member has stopped.
        Some(ends.since(now) + pause)
    }

    /// Returns the lease message to gossip. `entry` is the log entry of the key.
    pub(crate) fn message(
        &self,
        key: &Key,
        name: &str,
        life: Duration,
        entry: Option<&Notified>,
    ) -> LeaseMessage {
        let failures = self.own.get(key).map_or(0, |own| own.failures);
        let replaces = entry.and_then(Notified::notified_at);
        LeaseMessage { key: key.clone(), peer: name.into(), failures, life, replaces }
    }

    /// Records how a delivery ended. Returns whether its lease has to be withdrawn.
    pub(crate) fn end(&mut self, now: Instant, finished: &Finished) -> bool {
        let key = &finished.plan.log_key;
        self.announcements.clear(finished.id);
        self.waiting.remove(key);
        if let End::Failed { .. } = finished.end {
            let Some(own) = self.own.get_mut(key) else { return false };
            own.fail();
            return core::mem::take(&mut own.is_announced);
        }
        if matches!(finished.end, End::Delivered(_)) && finished.attempts > 0 {
            self.successes.entry(queue_of(key)).or_default().own = Some(now);
            // The claims of peers were for this notification, and must not delay the next one.
            self.received.remove(key);
        }
        self.own.remove(key).is_some_and(|own| own.is_announced)
    }

    /// Ends the current lease of a delivery that makes no attempt for now. That is no failure.
    /// Returns whether the lease has to be withdrawn.
    pub(crate) fn release(&mut self, id: DeliveryId, key: &Key) -> bool {
        self.announcements.clear(id);
        let Some(own) = self.own.get_mut(key) else { return false };
        own.ends = None;
        core::mem::take(&mut own.is_announced)
    }

    /// Returns whether a peer's lease on the notification after an entry has expired, without a new
    /// entry or a withdrawal. That peer may have crashed after the receiver had accepted it.
    pub(crate) fn has_lapsed(&self, now: Instant, key: &Key, entry: &Notified) -> bool {
        let mut leases = self.received.get(key).into_iter().flatten();
        leases.any(|lease| lease.until <= now && lease.replaces == entry.notified_at())
    }

    /// Removes this member's leases for a key.
    pub(crate) fn forget(&mut self, key: &Key) {
        self.own.remove(key);
    }

    /// Records that a peer delivered the notification of a key.
    pub(crate) fn on_peer_entry(
        &mut self,
        now: Instant,
        key: &Key,
        notified_at: Option<Timestamp>,
    ) {
        // Only a notification that is newer than the one a holder knew ends the leases. An entry
        // that was merely renewed does not.
        let is_over = |lease: &PeerLease| lease.replaces < notified_at;
        if self.received.get(key).is_some_and(|leases| leases.iter().any(is_over)) {
            self.received.remove(key);
            self.successes.entry(queue_of(key)).or_default().peer = Some(now);
        }
    }

    /// Records a peer's lease. Beyond the limits it is ignored, which costs a duplicate at most.
    /// Returns the delivery that waited for the lease, if it is withdrawn.
    pub(crate) fn receive(&mut self, now: Instant, lease: LeaseMessage) -> Option<DeliveryId> {
        if self.received.len() >= LEASES_MAX / 2 {
            self.sweep_some(now);
        }
        if lease.life.is_zero() {
            self.received.get_mut(&lease.key)?.retain(|old| *old.peer != *lease.peer);
            // The withdrawal may have overtaken the peer's log entry. The delivery therefore stays
            // in `waiting`, which makes `acquire` claim and pause before it sends.
            return self.waiting.get(&lease.key).copied();
        }
        if self.received.len() >= LEASES_MAX && !self.received.contains_key(&lease.key) {
            return None;
        }
        let LeaseMessage { key, peer, failures, life, replaces } = lease;
        let leases = self.received.entry(key).or_default();
        // The current leases of all peers stay, not just the one that goes first: when that one
        // ends, the next must still delay this member.
        leases.retain(|old| old.until > now);
        let index = leases.iter().position(|old| *old.peer == *peer);
        let old = index.map(|index| leases.swap_remove(index));
        // With the same number of failures, the message renews a lease and does not begin one.
        let since = old.filter(|old| old.failures == failures).map_or(now, |old| old.since);
        if leases.len() < LEASE_HOLDERS_MAX {
            leases.push(PeerLease {
                failures,
                peer: peer.into(),
                since,
                replaces,
                until: now + life.min(LEASE_DURATION_MAX),
            });
        }
        None
    }

    /// Removes the expired state of all keys except those whose notification `is_pending`.
    pub(crate) fn sweep(&mut self, now: Instant, is_pending: impl Fn(&Key) -> bool) {
        let is_current = |lease: &PeerLease| lease.until > now;
        self.received.retain(|key, leases| leases.iter().any(is_current) || is_pending(key));
        self.own.retain(|key, _| is_pending(key));
        self.waiting.retain(|key, _| is_pending(key));
        self.successes.retain(|_, successes| {
            let latest = successes.own.max(successes.peer);
            latest.is_some_and(|at| at + self.term > now)
        });
    }

    /// Removes the expired leases among the next few, and starts over after the last one.
    fn sweep_some(&mut self, now: Instant) {
        let after = self.swept.take().map_or(Bound::Unbounded, Bound::Excluded);
        let next = self.received.range((after, Bound::Unbounded)).take(SWEPT_PER_LEASE);
        let is_expired = |lease: &PeerLease| lease.until <= now;
        let next: Vec<_> =
            next.map(|(key, leases)| (key.clone(), leases.iter().all(is_expired))).collect();
        for (key, has_expired) in next {
            if has_expired {
                self.received.remove(&key);
            }
            self.swept = Some(key);
        }
    }

    /// Returns the current lease that goes first, among those of live members.
    fn first(
        &self,
        now: Instant,
        key: &Key,
        is_live: impl Fn(&Arc<str>) -> bool,
    ) -> Option<PeerLease> {
        let leases = self.received.get(key)?;
        let current = leases.iter().filter(|lease| lease.until > now && is_live(&lease.peer));
        current.min_by_key(|lease| (lease.failures, &lease.peer)).cloned()
    }

    fn successes(&self, key: &Key) -> Successes {
        self.successes.get(&queue_of(key)).copied().unwrap_or_default()
    }

    fn own(&mut self, key: &Key) -> &mut OwnLease {
        // A notification that never succeeds leaves its count behind until the next sweep.
        if self.own.len() >= LEASES_MAX && !self.own.contains_key(key) {
            self.own.pop_first();
        }
        self.own.entry(key.clone()).or_default()
    }
}

impl OwnLease {
    /// Returns whether a peer's lease goes before this member's.
    fn yields_to(&self, lease: &PeerLease, cluster: &Cluster) -> bool {
        match self.ends {
            // Both members hold a lease: fewer failures go first, then the lower name.
            Some(_) => (lease.failures, &lease.peer) < (self.failures, cluster.name()),
            // Only the peer holds one, and keeps it unless it has failed more often.
            None => lease.failures <= self.failures,
        }
    }

    /// Returns whether a peer has failed equally often, and its claim arrived no earlier than one
    /// `pause` before this member's began.
    fn is_tied_with(&self, lease: &PeerLease, pause: Duration) -> bool {
        lease.failures == self.failures && lease.since + pause >= self.began
    }

    /// Ends the current lease without success.
    fn fail(&mut self) {
        self.yields_until = None;
        if self.ends.take().is_some() {
            self.failures = self.failures.saturating_add(1);
        }
    }
}

fn queue_of(key: &Key) -> SendQueue {
    if &*key.integration == "pushover" {
        return SendQueue::Pushover;
    }
    SendQueue::Integration {
        receiver: key.receiver.clone(),
        integration: key.integration.clone(),
        index: key.index,
    }
}

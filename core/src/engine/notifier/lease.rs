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
//! * A holder that has to wait for anything but its receiver withdraws its lease.
//!
//! A lease only delays: by one peer timeout before the first attempt and one per member after that,
//! counted from the holder's last success at the integration. The pause after the own claim comes
//! on top. Alertmanager ignores leases.

#[cfg(test)]
mod tests;

use alloc::{collections::BTreeMap, string::String, sync::Arc, vec::Vec};
use core::{ops::Bound, time::Duration};

use serde::{Deserialize, Serialize};

use crate::{
    cluster::Cluster,
    delivery::{End, Finished},
    id::DeliveryId,
    nflog::{self, Key, Notified},
    time::{Instant, Timestamp},
    timer::Timers,
};

/// Maximum leases of peers that are stored. Further ones are ignored, which at worst causes a
/// duplicate notification.
pub const LEASES_MAX: usize = 100_000;

/// Maximum peers whose leases on one delivery are stored; only the first few matter.
pub const LEASE_HOLDERS_MAX: usize = 32;

/// Delay before the first member in the cluster order announces a lease on an unfinished delivery.
/// Most deliveries finish earlier and need no announcement.
pub const LEASE_DELAY: Duration = Duration::from_millis(100);

/// How long every other member waits between announcing a lease and its first attempt. Long enough
/// to learn of a delivery that the first member started before it received the lease, which takes
/// [`LEASE_DELAY`] plus two gossip ticks of 200 ms on a slow but working network.
pub const LEASE_PAUSE: Duration = Duration::from_secs(1);

/// Maximum duration of a peer's lease, regardless of the announced one.
pub const LEASE_DURATION_MAX: Duration = Duration::from_secs(120);

/// The gossip key of leases.
pub(in crate::engine) const LEASES: &str = "campana/claims";

/// When many leases are stored, each new one triggers an expiry check of this many, so that all are
/// checked before their number has grown by a quarter.
const SWEPT_PER_LEASE: usize = 4;

/// The gossip message with which a member claims, renews or withdraws a lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::engine) struct LeaseMessage {
    key: Key,
    peer: String,
    /// How many leases the member had without success.
    failures: u32,
    /// How long the lease is valid after it was received; a duration, since clocks may differ. Zero
    /// withdraws an earlier lease.
    life: Duration,
    /// The time of the log entry that the member is about to replace. A newer entry supersedes the
    /// lease.
    replaces: Option<Timestamp>,
}

impl LeaseMessage {
    pub(in crate::engine) const fn key(&self) -> &Key {
        &self.key
    }

    /// Returns whether the leased notification has been delivered.
    pub(super) fn is_over(&self, log: &nflog::Log) -> bool {
        log.notified(&self.key).and_then(Notified::notified_at) > self.replaces
    }

    /// Returns whether it withdraws a lease after a notification whose log entry is still on its
    /// way. The entry ends the lease too, so the lease stays until then.
    pub(super) fn has_overtaken(&self, log: &nflog::Log) -> bool {
        self.life.is_zero()
            && log.notified(&self.key).and_then(Notified::notified_at) < self.replaces
    }

    /// Decodes consecutive messages.
    pub(in crate::engine) fn decode_all(mut data: &[u8]) -> Result<Vec<Self>, postcard::Error> {
        let mut leases = Vec::new();
        while !data.is_empty() {
            let (lease, rest) = postcard::take_from_bytes::<Self>(data)?;
            leases.push(lease);
            data = rest;
        }
        Ok(leases)
    }
}

/// A peer's lease.
#[derive(Clone, Debug)]
struct Received {
    failures: u32,
    peer: Arc<str>,
    /// When its first message was received.
    since: Instant,
    until: Instant,
    /// The time of the last notification that its holder knew.
    replaces: Option<Timestamp>,
}

/// This node's leases for one key.
#[derive(Clone, Copy, Debug, Default)]
struct Own {
    /// How many ended without success.
    failures: u32,
    began: Instant,
    /// When the current one ends, if there is one.
    ends: Option<Instant>,
    is_announced: bool,
    /// Until when the leases of peers may delay the next one.
    yields_until: Option<Instant>,
}

/// When a notification may be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    Now,
    /// Ask again at that time: a peer goes first.
    AfterPeer(Instant),
    /// Announce the lease, and ask again at that time.
    AfterClaim(Instant),
}

/// When this node, and when a peer that held the lease, last succeeded at an integration.
#[derive(Clone, Copy, Debug, Default)]
struct Successes {
    own: Option<Instant>,
    peer: Option<Instant>,
}

/// The leases of this node and of its peers.
#[derive(Debug, Default)]
pub(super) struct Leases {
    /// How long a lease lasts: the peer timeout.
    term: Duration,
    gossip_interval: Duration,
    received: BTreeMap<Key, Vec<Received>>,
    /// The last key that a sweep checked.
    swept: Option<Key>,
    own: BTreeMap<Key, Own>,
    announcements: Timers<DeliveryId>,
    /// The deliveries that wait for a peer's lease.
    waiting: BTreeMap<Key, DeliveryId>,
    successes: BTreeMap<(Arc<str>, Arc<str>, u32), Successes>,
}

impl Leases {
    pub(super) fn new(term: Duration, gossip_interval: Duration) -> Self {
        Self { term, gossip_interval, ..Self::default() }
    }

    /// Returns how long peers get to object to a claim: long enough for gossip to spread, and short
    /// compared with a lease.
    fn pause(&self) -> Duration {
        LEASE_PAUSE.max(self.gossip_interval * 3).min(self.term / 2)
    }

    /// Acquires or continues the lease for a delivery. One that `has_slot` acquired it before it
    /// was queued, and gets a whole term for its attempt. One that `was_behind` has waited for the
    /// members before this one.
    pub(super) fn acquire(
        &mut self,
        now: Instant,
        id: DeliveryId,
        key: &Key,
        has_slot: bool,
        was_behind: bool,
        cluster: &Cluster,
    ) -> Start {
        if !has_slot && let Some(until) = self.yield_until(now, key, cluster) {
            self.waiting.insert(key.clone(), id);
            return Start::AfterPeer(until);
        }
        let (term, pause) = (self.term, self.pause());
        // The notification that it waited for, or the log entry, may still be on its way.
        let has_waited = self.waiting.remove(key).is_some() || was_behind;
        let own = self.own(key);
        if let Some(ends) = own.ends.filter(|_| !has_slot) {
            // The term begins after the pause, which an early wake-up does not shorten.
            let begins = ends.before(term);
            return if begins > now { Start::AfterClaim(begins) } else { Start::Now };
        }
        own.began = now;
        if !has_slot && (cluster.position() > 0 || own.failures > 0 || has_waited) {
            own.ends = Some(now + pause + term);
            return Start::AfterClaim(now + pause);
        }
        own.ends = Some(now + term);
        if self.announcements.get(id).is_none() {
            self.announcements.set(id, now + LEASE_DELAY.min(pause / 4));
        }
        Start::Now
    }

    /// Returns until when, after `now`, a notification is left to the peers.
    fn yield_until(&mut self, now: Instant, key: &Key, cluster: &Cluster) -> Option<Instant> {
        let first =
            self.first(now, key, |peer| cluster.members().any(|member| member.name == *peer));
        let (term, pause, peer_success) = (self.term, self.pause(), self.successes(key).peer);
        let own = self.own(key);
        let has_expired = own.ends.is_some_and(|ends| ends <= now);
        if has_expired {
            own.fail();
        }
        let first = first.filter(|peer| match own.ends {
            Some(_) => (peer.failures, &peer.peer) < (own.failures, cluster.name()),
            None => peer.failures <= own.failures,
        });
        let until =
            first.as_ref().map(|peer| peer.until).or(has_expired.then(|| now + pause * 3))?;
        // Of two members that claim at the same moment, one gets a whole term. Only a tie counts:
        // a peer that fails more slowly would otherwise get one term after the other.
        let is_tie =
            |peer: Received| peer.failures == own.failures && peer.since + pause >= own.began;
        if own.ends.is_some() && first.is_some_and(is_tie) {
            own.yields_until = Some(now + term);
        }
        let terms = if own.failures == 0 { 1 } else { cluster.member_count() };
        let limit = now + term.saturating_mul(u32::try_from(terms).unwrap_or(u32::MAX));
        let limit = *own.yields_until.get_or_insert(limit);
        let until = until.min(limit.max(peer_success.map_or(limit, |at| at + term)));
        if until > now {
            // Yielding does not count as a failure.
            own.ends = None;
        }
        (until > now).then_some(until)
    }

    pub(super) fn next_at(&self) -> Option<Instant> {
        self.announcements.next_at()
    }

    /// Takes the next delivery whose lease is to be announced.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<DeliveryId> {
        self.announcements.pop_due(now).map(|(_, id)| id)
    }

    /// Returns the validity period to announce for a delivery, if it has a lease.
    pub(super) fn announce(
        &mut self,
        now: Instant,
        id: DeliveryId,
        key: &Key,
        is_queued: bool,
    ) -> Option<Duration> {
        let (pause, success) = (self.pause(), self.successes(key).own);
        let own = self.own.get_mut(key)?;
        let extended = success.filter(|_| is_queued).map(|at| at + self.term);
        let ends = *own.ends.insert(own.ends?.max(extended.unwrap_or_default()));
        if ends <= now {
            return None;
        }
        own.is_announced = true;
        self.announcements.set(id, now + (self.term / 3).max(self.gossip_interval));
        // A moment longer than the lease, so that no peer begins before this node has stopped.
        Some(ends.since(now) + pause)
    }

    /// Returns the lease message to gossip. `entry` is the log entry of the key.
    pub(super) fn message(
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
    pub(super) fn end(&mut self, now: Instant, finished: &Finished) -> bool {
        let key = &finished.plan.log_key;
        self.announcements.clear(finished.id);
        self.waiting.remove(key);
        if let End::Failed { .. } = finished.end {
            let Some(own) = self.own.get_mut(key) else { return false };
            own.fail();
            return core::mem::take(&mut own.is_announced);
        }
        if matches!(finished.end, End::Delivered(_)) && finished.attempts > 0 {
            self.successes.entry(integration_of(key)).or_default().own = Some(now);
            // The claims of peers were for this notification, and must not delay the next one.
            self.received.remove(key);
        }
        self.own.remove(key).is_some_and(|own| own.is_announced)
    }

    /// Ends the current lease of a delivery that makes no attempt for now. That is no failure.
    /// Returns whether it has to be withdrawn.
    pub(super) fn release(&mut self, id: DeliveryId, key: &Key) -> bool {
        self.announcements.clear(id);
        self.own.get_mut(key).is_some_and(|own| {
            own.ends = None;
            core::mem::take(&mut own.is_announced)
        })
    }

    /// Returns whether a peer's lease on the notification after an entry has expired, without a new
    /// entry or a withdrawal. That peer may have crashed after the receiver had accepted it.
    pub(super) fn has_lapsed(&self, now: Instant, key: &Key, entry: &Notified) -> bool {
        let mut all = self.received.get(key).into_iter().flatten();
        all.any(|it| it.until <= now && it.replaces == entry.notified_at())
    }

    /// Removes this node's leases for a key.
    pub(super) fn forget(&mut self, key: &Key) {
        self.own.remove(key);
    }

    /// Records that a peer delivered the notification of a key.
    pub(super) fn on_peer_entry(
        &mut self,
        now: Instant,
        key: &Key,
        notified_at: Option<Timestamp>,
    ) {
        // An entry that was only renewed ends no lease.
        let is_over = |all: &Vec<Received>| all.iter().any(|it| it.replaces < notified_at);
        if self.received.get(key).is_some_and(is_over) {
            self.received.remove(key);
            self.successes.entry(integration_of(key)).or_default().peer = Some(now);
        }
    }

    /// Records a peer's lease. Beyond the limits it is ignored, which costs a duplicate at most.
    /// Returns the delivery that waited for the lease, if it is withdrawn.
    pub(super) fn receive(&mut self, now: Instant, lease: LeaseMessage) -> Option<DeliveryId> {
        if self.received.len() >= LEASES_MAX / 2 {
            self.sweep_some(now);
        }
        if lease.life.is_zero() {
            self.received.get_mut(&lease.key)?.retain(|old| *old.peer != *lease.peer);
            // It stays listed: the withdrawal may have overtaken the log entry.
            return self.waiting.get(&lease.key).copied();
        }
        if self.received.len() >= LEASES_MAX && !self.received.contains_key(&lease.key) {
            return None;
        }
        let LeaseMessage { key, peer, failures, life, replaces } = lease;
        let all = self.received.entry(key).or_default();
        // A lease that ends soon must not hide the one that comes after it.
        all.retain(|old| old.until > now);
        let old = all.iter().position(|old| *old.peer == *peer).map(|index| all.swap_remove(index));
        let since = old.filter(|old| old.failures == failures).map_or(now, |old| old.since);
        if all.len() < LEASE_HOLDERS_MAX {
            all.push(Received {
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
    pub(super) fn sweep(&mut self, now: Instant, is_pending: impl Fn(&Key) -> bool) {
        self.received.retain(|key, all| all.iter().any(|it| it.until > now) || is_pending(key));
        self.own.retain(|key, _| is_pending(key));
        self.waiting.retain(|key, _| is_pending(key));
        self.successes.retain(|_, it| it.own.max(it.peer).is_some_and(|at| at + self.term > now));
    }

    /// Removes the expired leases among the next few, and starts over after the last one.
    fn sweep_some(&mut self, now: Instant) {
        let after = self.swept.take().map_or(Bound::Unbounded, Bound::Excluded);
        let next = self.received.range((after, Bound::Unbounded)).take(SWEPT_PER_LEASE);
        let next: Vec<_> =
            next.map(|(key, all)| (key.clone(), all.iter().all(|it| it.until <= now))).collect();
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
    ) -> Option<Received> {
        let current =
            self.received.get(key)?.iter().filter(|it| it.until > now && is_live(&it.peer));
        current.min_by_key(|it| (it.failures, &it.peer)).cloned()
    }

    fn successes(&self, key: &Key) -> Successes {
        self.successes.get(&integration_of(key)).copied().unwrap_or_default()
    }

    fn own(&mut self, key: &Key) -> &mut Own {
        // A notification that never succeeds leaves its count behind until the next sweep.
        if self.own.len() >= LEASES_MAX && !self.own.contains_key(key) {
            self.own.pop_first();
        }
        self.own.entry(key.clone()).or_default()
    }
}

impl Own {
    /// Ends the current lease without success.
    fn fail(&mut self) {
        self.yields_until = None;
        if self.ends.take().is_some() {
            self.failures = self.failures.saturating_add(1);
        }
    }
}

fn integration_of(key: &Key) -> (Arc<str>, Arc<str>, u32) {
    (key.receiver.clone(), key.integration.clone(), key.index)
}

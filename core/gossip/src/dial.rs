//! Outbound full exchanges: the queue of addresses to dial, and the peers that are missing.

use alloc::{
    collections::{BTreeMap, VecDeque},
    string::ToString as _,
    sync::Arc,
    vec::Vec,
};
use core::net::SocketAddr;

use campana_base::{event::Event, time::Instant};

use crate::{
    local::Local,
    purpose::{Dial, Kind, SyncReason},
    streams::{Exchange, Streams},
};

/// Maximum failed peers that are kept for reconnection; beyond that, the one that failed first is
/// dropped. Bounds the state left behind by unknown nodes that keep joining and leaving.
pub(crate) const GOSSIP_FAILED_PEERS_MAX: usize = 1024;

/// Maximum concurrent outbound full exchanges; further peers are queued.
pub const GOSSIP_DIALS_MAX: usize = 16;

/// The full exchanges that wait for a stream, and the peers to reconnect to.
#[derive(Debug, Default)]
pub(super) struct Dialer {
    dials: VecDeque<Dial>,
    failed: BTreeMap<SocketAddr, Missing>,
}

#[derive(Debug)]
struct Missing {
    since: Instant,
    /// The member that had the address, if any was reached there.
    name: Option<Arc<str>>,
    /// Whether the address has responded, although no member advertises it. It is then another
    /// address of a member or of this node, as behind NAT. It is retried, but is not missing.
    is_alias: bool,
}

/// A peer that has failed or left, or was never reached.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MissingPeer {
    /// The address at which it is retried.
    pub address: SocketAddr,
    /// The name that it had as a member.
    pub name: Option<Arc<str>>,
}

impl Dialer {
    /// Returns the addresses that a reconnect dials.
    pub(super) fn retried_addresses(&self) -> Vec<SocketAddr> {
        self.failed.keys().copied().collect()
    }

    /// Notes whether an exchange with an address has succeeded.
    pub(super) fn on_exchange(&mut self, addr: SocketAddr, is_ok: bool) {
        if let Some(peer) = self.failed.get_mut(&addr) {
            peer.is_alias = is_ok && peer.name.is_none();
        }
    }

    pub(super) fn is_missing(&self, addr: SocketAddr) -> bool {
        self.failed.contains_key(&addr)
    }

    /// Returns the failed peers that are still retried.
    pub(super) fn missing_peers(&self) -> impl Iterator<Item = MissingPeer> {
        let missing = self.failed.iter().filter(|(_, peer)| !peer.is_alias);
        missing.map(|(&address, peer)| MissingPeer { address, name: peer.name.clone() })
    }

    /// Stops counting a member as missing, at its new address and at any earlier one. Returns
    /// whether it takes the place of one that was a member before.
    pub(super) fn on_joined(&mut self, addr: SocketAddr, name: &str) -> bool {
        let found = self
            .failed
            .extract_if(.., |at, peer| *at == addr || peer.name.as_deref() == Some(name));
        found.filter(|(_, peer)| peer.name.is_some()).count() > 0
    }

    /// Records a missing peer. Above the limit, the one that has been missing longest is forgotten.
    pub(super) fn on_left(&mut self, now: Instant, addr: SocketAddr, name: Option<Arc<str>>) {
        self.failed.insert(addr, Missing { since: now, name, is_alias: false });
        if self.failed.len() > GOSSIP_FAILED_PEERS_MAX {
            let oldest = self.failed.iter().min_by_key(|(_, it)| it.since).map(|(a, _)| *a);
            oldest.and_then(|addr| self.failed.remove(&addr));
        }
    }

    /// Queues a full exchange with an address, unless one is queued or in progress.
    pub(super) fn dial(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        now: Instant,
        to: SocketAddr,
        reason: SyncReason,
    ) {
        let is_known = self.dials.iter().any(|dial| dial.to == to)
            || streams
                .exchanges
                .values()
                .any(|exchange| exchange.peer == to && matches!(exchange.kind, Kind::Sync(_)));
        if !is_known {
            self.dials.push_back(Dial { to, reason });
            self.start_dials(local, streams, now);
        }
    }

    /// Dials all missing peers now. An attempt that is still connecting starts again, because the
    /// kernel would repeat its lost SYN only seconds later.
    pub(super) fn redial_missing(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        now: Instant,
    ) {
        let is_connecting = |exchange: &Exchange| {
            matches!(exchange.kind, Kind::Sync(SyncReason::Reconnect | SyncReason::Refresh))
                && !exchange.is_state_sent
        };
        let stalled = streams.exchanges.iter().filter(|(_, exchange)| is_connecting(exchange));
        let stalled = stalled.filter(|(_, exchange)| self.is_missing(exchange.peer));
        for id in Vec::from_iter(stalled.map(|(id, _)| *id)) {
            streams.drop_exchange(local, id);
        }
        for address in self.retried_addresses() {
            self.dial(local, streams, now, address, SyncReason::Reconnect);
        }
    }

    /// Returns whether an exchange of the initial join is queued or in progress.
    pub(super) fn is_joining(&self, streams: &Streams) -> bool {
        self.dials.iter().any(|dial| dial.reason == SyncReason::Join)
            || streams.exchanges.values().any(|e| matches!(e.kind, Kind::Sync(SyncReason::Join)))
    }

    pub(super) fn start_dials(&mut self, local: &mut Local, streams: &mut Streams, now: Instant) {
        let is_sync = |e: &&Exchange| matches!(e.kind, Kind::Sync(_));
        while streams.exchanges.values().filter(is_sync).count() < GOSSIP_DIALS_MAX
            && let Some(Dial { to, reason }) = self.dials.pop_front()
        {
            // The peer may have returned while this dial was queued, as all do when a partition
            // heals.
            if reason != SyncReason::Reconnect || self.is_missing(to) {
                streams.open(local, now, to, Kind::Sync(reason));
            }
        }
    }

    /// Forgets peers that failed more than `reconnect_timeout` ago.
    pub(super) fn forget_peers(&mut self, local: &mut Local, now: Instant) {
        let timeout = local.settings.reconnect_timeout;
        let is_over = |since: Instant| since + timeout < now;
        let over: Vec<SocketAddr> =
            self.failed.iter().filter(|(_, it)| is_over(it.since)).map(|(&addr, _)| addr).collect();
        for addr in over {
            self.failed.remove(&addr);
            local.log(Event::PeerForgotten { address: addr.to_string() });
        }
    }
}

//! Peer discovery: resolving and joining the configured peers, and reconnecting to lost ones.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::{String, ToString as _},
    vec::Vec,
};
use core::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use super::{
    Cluster, Effect, Leaving, Timer,
    advertise::is_elsewhere,
    error::ExchangeError,
    purpose::{Dial, SyncReason},
    types::{is_unroutable, split_host_port},
};
use crate::{
    event::Event,
    id::{Counter, ResolveId},
    limits::GOSSIP_FAILED_PEERS_MAX,
    time::Instant,
};

/// How often the peers' names are resolved again; Alertmanager has no flag for it.
const REFRESH_INTERVAL: Duration = Duration::from_secs(15);
/// The retry interval at startup for a name that resolves to no addresses.
const EMPTY_RETRY: Duration = Duration::from_secs(2);
/// How often peers that failed long ago are removed.
pub(super) const FORGET_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// The progress of the initial join.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum JoinPhase {
    /// It has not begun.
    Waiting,
    /// Names are being resolved and peers dialled.
    Running,
    /// Every peer was tried.
    Done,
}

/// The configured peers, and those that are missing.
#[derive(Debug)]
pub(super) struct Peers {
    known: Vec<(String, u16)>,
    lookups: BTreeMap<ResolveId, Lookup>,
    /// Known peers whose names have no address yet.
    empty: BTreeSet<usize>,
    /// Missing peers, and since when.
    failed: BTreeMap<SocketAddr, Instant>,
    next_id: Counter,
    join_phase: JoinPhase,
    /// The number of peers reached in the initial join.
    reached: usize,
    /// The last error in resolving or reaching a peer.
    last_error: String,
    resolve_ends: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Lookup {
    peer: usize,
    reason: SyncReason,
}

impl Peers {
    /// Parses the configured peers, skipping those that are not `host:port`; see
    /// [`Settings::check`](super::Settings::check).
    pub(super) fn new(peers: &[String]) -> Self {
        let split = |peer: &String| {
            split_host_port(peer).ok().map(|(host, port)| (String::from(host), port))
        };
        Self {
            known: peers.iter().filter_map(split).collect(),
            lookups: BTreeMap::new(),
            empty: BTreeSet::new(),
            failed: BTreeMap::new(),
            next_id: Counter::default(),
            join_phase: JoinPhase::Waiting,
            reached: 0,
            last_error: String::new(),
            resolve_ends: Instant::default(),
        }
    }

    /// Returns the addresses of failed peers that are still retried.
    pub(super) fn failed_addresses(&self) -> Vec<SocketAddr> {
        self.failed.keys().copied().collect()
    }

    /// Returns whether the initial join has tried every configured peer.
    pub(super) fn were_tried(&self) -> bool {
        self.join_phase == JoinPhase::Done
    }

    pub(super) fn failed(&self) -> usize {
        self.failed.len()
    }

    pub(super) fn is_missing(&self, addr: SocketAddr) -> bool {
        self.failed.contains_key(&addr)
    }

    /// Stops counting an address as a missing peer.
    pub(super) fn forget(&mut self, addr: SocketAddr) {
        self.failed.remove(&addr);
    }

    /// Records a missing peer. Above the limit, the one that has been missing longest is forgotten.
    pub(super) fn on_left(&mut self, now: Instant, addr: SocketAddr) {
        self.failed.insert(addr, now);
        if self.failed.len() > GOSSIP_FAILED_PEERS_MAX {
            let oldest = self.failed.iter().min_by_key(|(_, since)| **since).map(|(a, _)| *a);
            oldest.and_then(|addr| self.failed.remove(&addr));
        }
    }
}

impl Cluster {
    /// Joins the configured peers and, once each was tried, waits for the cluster to settle. Poll
    /// afterwards.
    ///
    /// Every peer counts as failed until it is a member. Failed peers are retried every
    /// `reconnect_interval`, and names are resolved again every 15 s.
    pub fn join(&mut self, now: Instant) {
        self.now = now;
        if self.peers.join_phase != JoinPhase::Waiting {
            return;
        }
        self.peers.join_phase = JoinPhase::Running;
        let advertise = self.settings.advertise;
        if is_unroutable(advertise.ip()) && self.settings.peers.iter().any(|p| is_elsewhere(p)) {
            self.log(Event::AdvertiseUnroutable { address: advertise.to_string() });
        }
        self.peers.resolve_ends = now + self.settings.resolve_timeout;
        self.timers.set(Timer::ResolveEnd, self.peers.resolve_ends);
        self.timers.set(Timer::Refresh, now + REFRESH_INTERVAL);
        self.arm_reconnect(now);
        for peer in 0..self.peers.known.len() {
            self.look_up(now, Lookup { peer, reason: SyncReason::Join });
        }
        self.check_joined(now);
        self.finish(now);
    }

    /// Resolves a peer's addresses, immediately if the host is an IP address.
    fn look_up(&mut self, now: Instant, lookup: Lookup) {
        let (host, port) = &self.peers.known[lookup.peer];
        if let Ok(ip) = host.parse::<IpAddr>() {
            let addr = SocketAddr::new(ip, *port);
            return self.found(now, addr, lookup.reason);
        }
        if self.peers.lookups.values().any(|other| other.peer == lookup.peer) {
            return;
        }
        let id = ResolveId(self.peers.next_id.next());
        let host = host.clone();
        self.peers.lookups.insert(id, lookup);
        self.effects.push_back(Effect::Resolve(id, host));
    }

    pub(super) fn handle_resolved(
        &mut self,
        now: Instant,
        id: ResolveId,
        result: Result<Vec<IpAddr>, String>,
    ) {
        let Some(Lookup { peer, reason }) = self.peers.lookups.remove(&id) else { return };
        let (host, port) = self.peers.known[peer].clone();
        match result {
            Ok(ips)
                if ips.is_empty()
                    && reason == SyncReason::Join
                    && now < self.peers.resolve_ends =>
            {
                self.peers.empty.insert(peer);
                self.timers.set(Timer::ResolveAgain, now + EMPTY_RETRY);
            }
            Ok(ips) => {
                for ip in ips {
                    self.found(now, SocketAddr::new(ip.to_canonical(), port), reason);
                }
            }
            Err(err) => {
                if reason == SyncReason::Refresh {
                    self.stats.refresh_joins_failed.increase();
                }
                self.peers.last_error.clone_from(&err);
                let topic = alloc::format!("unresolved {host}");
                let peer = alloc::format!("{host}:{port}");
                self.log_once(topic, Event::PeerUnresolved { peer, err });
            }
        }
        self.check_joined(now);
    }

    pub(super) fn resolve_again(&mut self, now: Instant) {
        for peer in core::mem::take(&mut self.peers.empty) {
            self.look_up(now, Lookup { peer, reason: SyncReason::Join });
        }
    }

    /// Ends name resolution at startup; unresolved names are left to the periodic refresh.
    pub(super) fn end_resolving(&mut self, now: Instant) {
        self.peers.empty.clear();
        self.timers.clear(Timer::ResolveAgain);
        // Outstanding results are too late for the initial join, so they count as a refresh.
        for lookup in self.peers.lookups.values_mut() {
            lookup.reason = SyncReason::Refresh;
        }
        self.check_joined(now);
    }

    /// Handles a resolved address of a configured peer.
    fn found(&mut self, now: Instant, addr: SocketAddr, reason: SyncReason) {
        let is_member = self.members.iter().any(|(_, m)| m.is_live() && m.addr == addr);
        if addr == self.settings.advertise || (is_member && reason == SyncReason::Refresh) {
            return;
        }
        if !is_member && reason == SyncReason::Join {
            self.peers.on_left(now, addr);
        }
        self.dial(now, addr, reason);
    }

    /// Handles the result of a full exchange.
    pub(super) fn end_sync(&mut self, now: Instant, dial: Dial, result: Result<(), ExchangeError>) {
        let is_ok = result.is_ok();
        match dial.reason {
            SyncReason::Join => self.peers.reached += usize::from(is_ok),
            SyncReason::Refresh if is_ok => self.stats.refresh_joins.increase(),
            SyncReason::Refresh => self.stats.refresh_joins_failed.increase(),
            SyncReason::Reconnect if is_ok => self.stats.reconnections.increase(),
            SyncReason::Reconnect => self.stats.reconnections_failed.increase(),
            SyncReason::Return | SyncReason::Periodic | SyncReason::Chunk => {}
        }
        if let Err(error) = result {
            let err = error.to_string();
            self.on_rejoin_failure(dial.to);
            self.peers.last_error = alloc::format!("{}: {err}", dial.to);
            self.log(Event::PeerUnreachable { address: dial.to.to_string(), err });
        }
        self.check_joined(now);
    }

    /// Ends the initial join once nothing of it is outstanding, and starts settling.
    fn check_joined(&mut self, now: Instant) {
        let joins = |lookup: &Lookup| lookup.reason == SyncReason::Join;
        if self.peers.join_phase != JoinPhase::Running
            || !self.peers.empty.is_empty()
            || self.peers.lookups.values().any(joins)
            || self.is_joining()
        {
            return;
        }
        self.peers.join_phase = JoinPhase::Done;
        self.timers.clear(Timer::ResolveEnd);
        if self.peers.reached == 0 && !self.peers.last_error.is_empty() {
            let err = self.peers.last_error.clone();
            self.log(Event::JoinFailed { err });
        }
        self.start_settling(now);
    }

    pub(super) fn refresh(&mut self, now: Instant) {
        self.timers.set(Timer::Refresh, now + REFRESH_INTERVAL);
        if self.leaving == Leaving::No {
            for peer in 0..self.peers.known.len() {
                self.look_up(now, Lookup { peer, reason: SyncReason::Refresh });
            }
        }
    }

    pub(super) fn reconnect(&mut self, now: Instant) {
        self.arm_reconnect(now);
        if self.leaving == Leaving::No {
            let failed: Vec<SocketAddr> = self.peers.failed.keys().copied().collect();
            for addr in failed {
                self.dial(now, addr, SyncReason::Reconnect);
            }
        }
    }

    fn arm_reconnect(&mut self, now: Instant) {
        let interval = self.settings.reconnect_interval;
        if !interval.is_zero() {
            self.timers.set(Timer::Reconnect, now + interval);
        }
    }

    /// Forgets peers that failed more than `reconnect_timeout` ago, and resets log deduplication.
    pub(super) fn forget_peers(&mut self, now: Instant) {
        self.timers.set(Timer::Forget, now + FORGET_INTERVAL);
        self.logged_topics.clear();
        let timeout = self.settings.reconnect_timeout;
        let is_over = |since: Instant| since + timeout < now;
        let over: Vec<SocketAddr> = self
            .peers
            .failed
            .iter()
            .filter(|&(_, &since)| is_over(since))
            .map(|(&addr, _)| addr)
            .collect();
        for addr in over {
            self.peers.failed.remove(&addr);
            self.log(Event::PeerForgotten { address: addr.to_string() });
        }
    }
}

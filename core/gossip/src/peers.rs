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

use campana_base::{
    event::Event,
    id::{Counter, ResolveId},
    time::Instant,
};

use crate::{
    advertise::is_elsewhere,
    dial::Dialer,
    error::ExchangeError,
    local::{Leaving, Local},
    purpose::{Dial, SyncReason},
    rejoin::Rejoin,
    streams::Streams,
    timer::Timer,
    types::{Effect, Stats, is_unroutable, split_host_port},
};

/// How often the peers' names are resolved again; Alertmanager has no flag for it.
const REFRESH_INTERVAL: Duration = Duration::from_secs(15);
/// The retry interval at startup for a name that resolves to no addresses.
const EMPTY_RETRY: Duration = Duration::from_secs(2);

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

/// The configured peers, and the progress of joining them.
#[derive(Debug)]
pub(super) struct Peers {
    known: Vec<(String, u16)>,
    lookups: BTreeMap<ResolveId, Lookup>,
    /// Known peers whose names have no address yet.
    empty: BTreeSet<usize>,
    /// The addresses that a refresh has found, until the next exchange with them ends. That may be
    /// a reconnect: behind a firewall that drops packets, one is nearly always in flight.
    refreshing: BTreeSet<SocketAddr>,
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
    /// [`Settings::check`](crate::Settings::check).
    pub(super) fn new(peers: &[String]) -> Self {
        let split = |peer: &String| {
            split_host_port(peer).ok().map(|(host, port)| (String::from(host), port))
        };
        Self {
            known: peers.iter().filter_map(split).collect(),
            lookups: BTreeMap::new(),
            empty: BTreeSet::new(),
            refreshing: BTreeSet::new(),
            next_id: Counter::default(),
            join_phase: JoinPhase::Waiting,
            reached: 0,
            last_error: String::new(),
            resolve_ends: Instant::default(),
        }
    }

    /// Returns whether the initial join has tried every configured peer.
    pub(super) fn were_tried(&self) -> bool {
        self.join_phase == JoinPhase::Done
    }

    /// Starts the initial join; returns `false` if it was started before.
    pub(super) fn start_join(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        dialer: &mut Dialer,
        now: Instant,
    ) -> bool {
        if self.join_phase != JoinPhase::Waiting {
            return false;
        }
        self.join_phase = JoinPhase::Running;
        let advertise = local.settings.advertise;
        if is_unroutable(advertise.ip()) && local.settings.peers.iter().any(|p| is_elsewhere(p)) {
            local.log(Event::AdvertiseUnroutable { address: advertise.to_string() });
        }
        self.resolve_ends = now + local.settings.resolve_timeout;
        local.timers.set(Timer::ResolveEnd, self.resolve_ends);
        local.timers.set(Timer::Refresh, now + REFRESH_INTERVAL);
        arm_reconnect(local, now);
        for peer in 0..self.known.len() {
            self.look_up(local, streams, dialer, now, Lookup { peer, reason: SyncReason::Join });
        }
        true
    }

    /// Resolves a peer's addresses, immediately if the host is an IP address.
    fn look_up(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        dialer: &mut Dialer,
        now: Instant,
        lookup: Lookup,
    ) {
        let (host, port) = &self.known[lookup.peer];
        if let Ok(ip) = host.parse::<IpAddr>() {
            let addr = SocketAddr::new(ip, *port);
            return self.found(local, streams, dialer, now, addr, lookup.reason);
        }
        if self.lookups.values().any(|other| other.peer == lookup.peer) {
            return;
        }
        let id = ResolveId(self.next_id.next());
        let host = host.clone();
        self.lookups.insert(id, lookup);
        local.effects.push_back(Effect::Resolve(id, host));
    }

    /// Handles the result of a lookup; returns whether that lookup was outstanding.
    pub(super) fn handle_resolved(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        dialer: &mut Dialer,
        now: Instant,
        id: ResolveId,
        result: Result<Vec<IpAddr>, String>,
    ) -> bool {
        let Some(Lookup { peer, reason }) = self.lookups.remove(&id) else { return false };
        let (host, port) = self.known[peer].clone();
        match result {
            Ok(ips) if ips.is_empty() && reason == SyncReason::Join && now < self.resolve_ends => {
                self.empty.insert(peer);
                local.timers.set(Timer::ResolveAgain, now + EMPTY_RETRY);
            }
            Ok(ips) => {
                for ip in ips {
                    let addr = SocketAddr::new(ip.to_canonical(), port);
                    self.found(local, streams, dialer, now, addr, reason);
                }
            }
            Err(err) => {
                if reason == SyncReason::Refresh {
                    local.stats.refresh_joins_failed.increase();
                }
                self.last_error.clone_from(&err);
                let topic = alloc::format!("unresolved {host}");
                let peer = alloc::format!("{host}:{port}");
                local.log_once(topic, Event::PeerUnresolved { peer, err });
            }
        }
        true
    }

    pub(super) fn resolve_again(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        dialer: &mut Dialer,
        now: Instant,
    ) {
        for peer in core::mem::take(&mut self.empty) {
            self.look_up(local, streams, dialer, now, Lookup { peer, reason: SyncReason::Join });
        }
    }

    /// Ends name resolution at startup; unresolved names are left to the periodic refresh.
    pub(super) fn end_resolving(&mut self, local: &mut Local) {
        self.empty.clear();
        local.timers.clear(Timer::ResolveAgain);
        // Outstanding results are too late for the initial join, so they count as a refresh.
        for lookup in self.lookups.values_mut() {
            lookup.reason = SyncReason::Refresh;
        }
    }

    /// Handles the result of a full exchange.
    pub(super) fn end_sync(
        &mut self,
        local: &mut Local,
        rejoin: &mut Rejoin,
        dial: Dial,
        result: Result<(), ExchangeError>,
    ) {
        let is_ok = result.is_ok();
        match dial.reason {
            SyncReason::Join => self.reached += usize::from(is_ok),
            SyncReason::Reconnect if is_ok => local.stats.reconnections.increase(),
            SyncReason::Reconnect => local.stats.reconnections_failed.increase(),
            SyncReason::Refresh | SyncReason::Return | SyncReason::Periodic | SyncReason::Chunk => {
            }
        }
        if self.refreshing.remove(&dial.to) {
            let Stats { refresh_joins, refresh_joins_failed, .. } = &mut local.stats;
            if is_ok { refresh_joins } else { refresh_joins_failed }.increase();
        }
        if let Err(error) = result {
            let err = error.to_string();
            rejoin.on_rejoin_failure(local, dial.to);
            self.last_error = alloc::format!("{}: {err}", dial.to);
            local.log(Event::PeerUnreachable { address: dial.to.to_string(), err });
        }
    }

    /// Ends the initial join once nothing of it is outstanding; returns whether it ended now.
    pub(super) fn end_join(
        &mut self,
        local: &mut Local,
        streams: &Streams,
        dialer: &Dialer,
    ) -> bool {
        let joins = |lookup: &Lookup| lookup.reason == SyncReason::Join;
        if self.join_phase != JoinPhase::Running
            || !self.empty.is_empty()
            || self.lookups.values().any(joins)
            || dialer.is_joining(streams)
        {
            return false;
        }
        self.join_phase = JoinPhase::Done;
        local.timers.clear(Timer::ResolveEnd);
        if self.reached == 0 && !self.last_error.is_empty() {
            let err = self.last_error.clone();
            local.log(Event::JoinFailed { err });
        }
        true
    }

    pub(super) fn refresh(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        dialer: &mut Dialer,
        now: Instant,
    ) {
        local.timers.set(Timer::Refresh, now + REFRESH_INTERVAL);
        if local.leaving == Leaving::No {
            for peer in 0..self.known.len() {
                let lookup = Lookup { peer, reason: SyncReason::Refresh };
                self.look_up(local, streams, dialer, now, lookup);
            }
        }
    }

    /// Handles a resolved address of a configured peer.
    fn found(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        dialer: &mut Dialer,
        now: Instant,
        addr: SocketAddr,
        reason: SyncReason,
    ) {
        let is_member = local.members.iter().any(|(_, m)| m.is_live() && m.addr == addr);
        if addr == local.settings.advertise || (is_member && reason == SyncReason::Refresh) {
            return;
        }
        if !is_member && reason == SyncReason::Join {
            dialer.on_left(now, addr, None);
        }
        if reason == SyncReason::Refresh {
            self.refreshing.insert(addr);
        }
        dialer.dial(local, streams, now, addr, reason);
    }
}

pub(super) fn reconnect(
    local: &mut Local,
    streams: &mut Streams,
    dialer: &mut Dialer,
    now: Instant,
) {
    arm_reconnect(local, now);
    if local.leaving == Leaving::No {
        for addr in dialer.retried_addresses() {
            dialer.dial(local, streams, now, addr, SyncReason::Reconnect);
        }
    }
}

fn arm_reconnect(local: &mut Local, now: Instant) {
    let interval = local.settings.reconnect_interval;
    if !interval.is_zero() {
        local.timers.set(Timer::Reconnect, now + interval);
    }
}

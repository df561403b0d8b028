//! The wait of a node that starts under a name which its peers still know at another address.
//!
//! Such a peer serves full exchanges, but gossips new silences to the other address. So the node
//! repeats the exchange at every settle poll, and settles only when each of these peers has listed
//! it at its own address, or when the settle timeout has passed.

use alloc::{collections::BTreeSet, string::ToString as _, vec::Vec};
use core::net::SocketAddr;

use campana_base::{event::Event, time::Instant};

use crate::{
    dial::Dialer,
    local::Local,
    memberlist::{NodeState, PushNode},
    merge::GOSSIP_MEMBERS_MAX,
    purpose::SyncReason,
    streams::Streams,
    types::Status,
};

/// The peers that have yet to accept this node's address.
#[derive(Debug, Default)]
pub(super) struct Rejoin {
    pending: BTreeSet<SocketAddr>,
    has_timed_out: bool,
}

/// Where a peer's member list has this node's name.
#[derive(Clone, Copy, Debug)]
pub(super) enum Listing {
    /// At this node's address.
    Here,
    /// At another address, which is reserved for the name.
    Elsewhere(SocketAddr),
    /// Nowhere, or at an address that was released by leaving.
    Absent,
}

impl Rejoin {
    /// Returns whether a peer has yet to accept this node's address.
    pub(super) fn is_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Records where the peer that listens on `peer` has this node's name.
    pub(super) fn note_listing(&mut self, local: &mut Local, peer: SocketAddr, listing: Listing) {
        match listing {
            Listing::Here => drop(self.pending.remove(&peer)),
            // A peer that has this node's name itself will never accept it.
            Listing::Elsewhere(previous) if previous != peer => {
                let is_waiting = local.status == Status::Settling && !self.has_timed_out;
                if is_waiting && self.pending.len() < GOSSIP_MEMBERS_MAX {
                    self.pending.insert(peer);
                    let address = local.settings.advertise.to_string();
                    let event = Event::RejoinWaiting { address, previous: previous.to_string() };
                    local.log_once("rejoin".into(), event);
                }
            }
            Listing::Elsewhere(_) | Listing::Absent => {}
        }
    }

    /// Stops waiting for a peer whose exchange failed, unless it is still a member.
    pub(super) fn on_rejoin_failure(&mut self, local: &Local, peer: SocketAddr) {
        if self.pending.contains(&peer) && local.member_at(peer).is_none() {
            self.pending.remove(&peer);
        }
    }

    /// Repeats the full exchange with each pending peer. It announces this node's address again.
    pub(super) fn retry_rejoin(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        dialer: &mut Dialer,
        now: Instant,
    ) {
        for peer in self.pending.clone() {
            dialer.dial(local, streams, now, peer, SyncReason::Periodic);
        }
    }

    /// Ends the wait for good, and logs the peers that are still pending.
    pub(super) fn time_out_rejoin(&mut self, local: &mut Local) {
        self.has_timed_out = true;
        let pending = core::mem::take(&mut self.pending);
        if !pending.is_empty() {
            let peers: Vec<_> = pending.iter().map(SocketAddr::to_string).collect();
            local.log(Event::RejoinTimedOut { peers: peers.join(",") });
        }
    }
}

/// Finds this node's name in a peer's member list.
pub(super) fn listing(local: &Local, nodes: &[PushNode]) -> Listing {
    match nodes.iter().find(|node| *node.name == *local.name) {
        Some(node) if node.addr == local.settings.advertise => Listing::Here,
        Some(node) if node.state != NodeState::Left => Listing::Elsewhere(node.addr),
        _ => Listing::Absent,
    }
}

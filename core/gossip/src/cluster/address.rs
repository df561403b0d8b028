//! One name at two addresses: a member that moved, or two members with the same name.
//!
//! Gossip cannot distinguish the two, and it also repeats outdated addresses. So both addresses are
//! probed under that name. The member moves if only the new one responds, and the name is in
//! conflict if both do. Alertmanager instead keeps the address of a crashed member until it forgets
//! that member, 30 s after it declared it dead.

use alloc::{format, string::ToString as _};
use core::net::SocketAddr;

use super::{
    Cluster, Leaving, Timer,
    member::{MemberId, Name},
    purpose::SyncReason,
};
use crate::{
    event::Event,
    limits::GOSSIP_ADDRESS_CHECKS_MAX,
    time::Instant,
    wire::memberlist::{Alive, Message, NodeState},
};

/// The probes of a member's known address and of another address announced under its name.
#[derive(Debug)]
pub(super) struct AddressCheck {
    /// The announcement of the other address.
    alive: Alive,
    known: Target,
    other: Target,
}

/// A probed address.
#[derive(Clone, Copy, Debug)]
struct Target {
    addr: SocketAddr,
    seq: u32,
    has_responded: bool,
}

impl Cluster {
    /// Probes both addresses after `alive` announced the member `id` at another address.
    pub(super) fn check_address(&mut self, now: Instant, id: MemberId, alive: Alive) {
        if let Some(check) = self.address_checks.get_mut(&id) {
            if check.alive.addr == alive.addr && check.alive.incarnation < alive.incarnation {
                check.alive = alive;
            }
            return;
        }
        if self.address_checks.len() >= GOSSIP_ADDRESS_CHECKS_MAX {
            return self.stats.limited.increase();
        }
        let Some(member) = self.members.get(id) else { return };
        let name = member.name.clone();
        let addr = member.addr;
        let ends = now + self.settings.probe_interval.max(self.settings.probe_timeout * 2);
        let other = self.probe_address(&name, alive.addr, ends);
        let known = if id == self.me {
            Target { addr, seq: other.seq, has_responded: true }
        } else {
            let known = self.probe_address(&name, addr, ends);
            // A broken link between two members must not displace one that others can reach.
            self.ask_relays(id, &name, addr, known.seq);
            known
        };
        self.address_checks.insert(id, AddressCheck { alive, known, other });
        self.timers.set(Timer::AddressCheck(id), ends);
    }

    /// Repeats the check of a name in conflict, because its known address has failed a probe.
    pub(super) fn recheck_address(&mut self, now: Instant, id: MemberId) {
        if let Some(alive) = self.members.get_mut(id).and_then(|member| member.rival.take()) {
            self.check_address(now, id, alive);
        }
    }

    /// Records a response, by UDP or TCP, if `seq` belongs to an address check.
    pub(super) fn on_address_ack(&mut self, seq: u32) {
        let checks = self.address_checks.values_mut();
        for target in checks.flat_map(|check| [&mut check.known, &mut check.other]) {
            target.has_responded |= target.seq == seq;
        }
    }

    /// Decides between a move, a conflict and an outdated announcement.
    pub(super) fn end_address_check(&mut self, now: Instant, id: MemberId) {
        let Some(AddressCheck { alive, known, other }) = self.address_checks.remove(&id) else {
            return;
        };
        if !other.has_responded {
            // Suspicions of this node's predecessor must not apply to this node.
            if id == self.me && self.leaving == Leaving::No && alive.incarnation >= self.incarnation
            {
                self.refute(now, alive.incarnation);
            }
            return;
        }
        let member = self.members.get_mut(id);
        let Some(member) = member.filter(|m| m.addr == known.addr && m.state != NodeState::Left)
        else {
            // The known address was released during the check.
            return self.on_gossiped_alive(now, alive);
        };
        let peer = member.name.clone();
        if known.has_responded {
            member.rival = Some(alive);
            let topic = format!("conflict {peer} {}", other.addr);
            let address = known.addr.to_string();
            let other = other.addr.to_string();
            return self.log_once(topic, Event::PeerNameConflict { peer, address, other });
        }
        if member.is_live() {
            self.lose_member(now, id, NodeState::Dead);
        }
        self.peers.forget(known.addr);
        self.accept_alive(now, id, alive);
        let previous = known.addr.to_string();
        self.log(Event::PeerMoved { peer, address: other.addr.to_string(), previous });
        if self.leaving == Leaving::No {
            // Everything gossiped since the member started went to its previous address.
            self.dial(now, other.addr, SyncReason::Return);
        }
    }

    /// Pings an address under a name, by UDP and TCP at once.
    fn probe_address(&mut self, name: &Name, addr: SocketAddr, ends: Instant) -> Target {
        let seq = self.take_seq();
        self.send_message(addr, &Message::Ping(self.ping(seq, name)));
        self.open_ping(addr, name.clone(), seq, ends);
        Target { addr, seq, has_responded: false }
    }
}

//! One name at two addresses: a member that moved, or two members with the same name.
//!
//! Gossip cannot distinguish the two, and it also repeats outdated addresses. So both addresses are
//! probed under that name. The member moves if only the new one responds, and the name is in
//! conflict if both do. Alertmanager instead keeps the address of a crashed member until it forgets
//! that member, 30 s after it declared it dead.
//!
//! The checks run here, and `merge` applies their results.

use alloc::collections::BTreeMap;
use core::net::SocketAddr;

use campana_base::time::Instant;

use crate::{
    gossip::Gossip,
    local::Local,
    member::{MemberId, Name},
    memberlist::{Alive, Message},
    ping::ask_relays,
    streams::Streams,
    timer::Timer,
};

/// Names whose two addresses are probed at once. Further announcements are ignored; the member
/// repeats its own with the next full exchange.
pub(crate) const GOSSIP_ADDRESS_CHECKS_MAX: usize = 16;

/// The address checks in progress.
#[derive(Debug, Default)]
pub(super) struct AddressChecks {
    pub(super) pending: BTreeMap<MemberId, AddressCheck>,
}

/// The probes of a member's known address and of another address announced under its name.
#[derive(Debug)]
pub(super) struct AddressCheck {
    /// The announcement of the other address.
    pub(super) alive: Alive,
    pub(super) known: Target,
    pub(super) other: Target,
}

/// A probed address.
#[derive(Clone, Copy, Debug)]
pub(super) struct Target {
    pub(super) addr: SocketAddr,
    seq: u32,
    pub(super) has_responded: bool,
}

impl AddressChecks {
    /// Probes both addresses after `alive` announced the member `id` at another address.
    pub(super) fn check_address(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        gossip: &mut Gossip,
        now: Instant,
        id: MemberId,
        alive: Alive,
    ) {
        if let Some(check) = self.pending.get_mut(&id) {
            if check.alive.addr == alive.addr && check.alive.incarnation < alive.incarnation {
                check.alive = alive;
            }
            return;
        }
        if self.pending.len() >= GOSSIP_ADDRESS_CHECKS_MAX {
            return local.stats.limited.increase();
        }
        let Some(member) = local.members.get(id) else { return };
        let name = member.name.clone();
        let addr = member.addr;
        let ends = now + local.settings.probe_interval.max(local.settings.probe_timeout * 2);
        let other = probe_address(local, streams, gossip, &name, alive.addr, ends);
        let known = if id == local.me {
            Target { addr, seq: other.seq, has_responded: true }
        } else {
            let known = probe_address(local, streams, gossip, &name, addr, ends);
            // A broken link between two members must not displace one that others can reach.
            ask_relays(local, streams, gossip, id, &name, addr, known.seq);
            known
        };
        self.pending.insert(id, AddressCheck { alive, known, other });
        local.timers.set(Timer::AddressCheck(id), ends);
    }

    /// Repeats the check of a name in conflict, because its known address has failed a probe.
    pub(super) fn recheck_address(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        gossip: &mut Gossip,
        now: Instant,
        id: MemberId,
    ) {
        if let Some(alive) = local.members.get_mut(id).and_then(|member| member.rival.take()) {
            self.check_address(local, streams, gossip, now, id, alive);
        }
    }

    /// Records a response, by UDP or TCP, if `seq` belongs to an address check.
    pub(super) fn on_address_ack(&mut self, seq: u32) {
        let checks = self.pending.values_mut();
        for target in checks.flat_map(|check| [&mut check.known, &mut check.other]) {
            target.has_responded |= target.seq == seq;
        }
    }
}

/// Pings an address under a name, by UDP and TCP at once.
fn probe_address(
    local: &mut Local,
    streams: &mut Streams,
    gossip: &mut Gossip,
    name: &Name,
    addr: SocketAddr,
    ends: Instant,
) -> Target {
    let seq = local.take_seq();
    gossip.send_message(local, streams, addr, &Message::Ping(local.ping(seq, name)));
    streams.open_ping(local, addr, name.clone(), seq, ends);
    Target { addr, seq, has_responded: false }
}

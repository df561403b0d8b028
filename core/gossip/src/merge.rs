//! Member states (alive, suspect, dead, left) and the precedence of messages about them.
//!
//! Of two messages about a member, the higher incarnation wins. At the same incarnation suspect
//! beats alive, and dead beats both. Only the member itself raises its incarnation, by refuting.

use alloc::{format, string::ToString as _, vec::Vec};
use core::time::Duration;

use campana_base::{
    event::Event,
    metric::{Counter, METRIC_LABEL_VALUES_MAX},
    time::Instant,
};

use crate::{
    address::{AddressCheck, AddressChecks},
    dial::Dialer,
    error::ExchangeError,
    formula::confirmations_wanted,
    gossip::{Gossip, encoded},
    local::{Leaving, Local},
    member::MemberId,
    memberlist::{
        Alive, Dead, Message, NodeState, PushNode, Suspect, Vsn, stream::GOSSIP_NODES_MAX,
    },
    purpose::SyncReason,
    queue::Class,
    streams::Streams,
    suspicion::Suspicion,
    timer::Timer,
    transfer::Transfers,
    types::{Effect, Peer},
};

/// Maximum members of the gossip cluster, including dead ones that are not yet removed: as many as
/// fit in one full exchange. Further unknown members are ignored.
pub(crate) const GOSSIP_MEMBERS_MAX: usize = GOSSIP_NODES_MAX;

/// The member table, borrowed with the components that a change of a member affects.
pub(super) struct Membership<'a> {
    pub(super) local: &'a mut Local,
    pub(super) streams: &'a mut Streams,
    pub(super) gossip: &'a mut Gossip,
    pub(super) dialer: &'a mut Dialer,
    pub(super) transfers: &'a mut Transfers,
    pub(super) address_checks: &'a mut AddressChecks,
}

impl Membership<'_> {
    /// Handles a gossiped alive message. A member that returns this way, rather than in a full
    /// exchange, has missed the gossip of the meantime, and the others have missed its gossip. So
    /// the first of the remaining members makes a full exchange with it, and relays the new
    /// records.
    pub(super) fn on_gossiped_alive(&mut self, now: Instant, alive: Alive) {
        let address = alive.addr;
        let is_mine = self.dialer.is_missing(address) && self.local.own_position() == 0;
        self.on_alive(now, alive);
        if is_mine && self.local.leaving == Leaving::No && !self.dialer.is_missing(address) {
            self.dialer.dial(self.local, self.streams, now, address, SyncReason::Return);
        }
    }

    fn on_alive(&mut self, now: Instant, alive: Alive) {
        if self.local.leaving != Leaving::No && *alive.node == *self.local.name {
            return;
        }
        let [least, greatest, ..] = alive.vsn;
        // Zeros also mean that fewer than six versions were sent, which Alertmanager rejects.
        if least == 0 || least > greatest || alive.node.is_empty() {
            return;
        }
        self.count_alive(&alive.node);
        let id = match self.local.members.id(&alive.node) {
            Some(id) => id,
            None if alive.incarnation == 0 => return,
            None if self.local.members.len() >= GOSSIP_MEMBERS_MAX => {
                self.local.stats.limited.increase();
                let limit = GOSSIP_MEMBERS_MAX as u64;
                let event = Event::LimitReached { what: "cluster members".into(), limit };
                return self.local.log_once("members".into(), event);
            }
            None => self.local.members.insert(now, &mut self.local.rng, &alive),
        };
        let member = self.local.members.get(id).expect("found or made above");
        let mut replaces = false;
        if member.addr != alive.addr {
            // Only a member that left has released its address.
            if member.state != NodeState::Left {
                self.local.stats.name_conflicts.increase();
                return self.address_checks.check_address(
                    self.local,
                    self.streams,
                    self.gossip,
                    now,
                    id,
                    alive,
                );
            }
            replaces = true;
        }
        let is_me = id == self.local.me;
        if is_me {
            let same = alive.meta == member.meta && alive.vsn == member.vsn;
            let known = member.incarnation;
            if alive.incarnation > known || (alive.incarnation == known && !same) {
                self.refute(alive.incarnation);
            }
        } else if replaces || alive.incarnation > member.incarnation {
            self.accept_alive(now, id, alive);
        }
    }

    /// Applies an alive message, and gossips it.
    pub(super) fn accept_alive(&mut self, now: Instant, id: MemberId, alive: Alive) {
        self.clear_suspicion(id);
        let bytes = encoded(&Message::Alive(alive.clone()));
        let member = self.local.members.get_mut(id).expect("the caller saw it");
        let was_live = member.is_live();
        let is_updated = was_live && member.meta != alive.meta;
        let is_new_state = member.state != NodeState::Alive;
        (member.incarnation, member.meta) = (alive.incarnation, alive.meta);
        (member.addr, member.vsn) = (alive.addr, alive.vsn);
        member.rival.take_if(|rival| rival.addr == alive.addr);
        let peer = Peer { name: member.name.clone(), address: member.addr };
        self.gossip.membership.push(peer.name.clone(), bytes.into(), Class::Own);
        if is_new_state {
            self.local.members.set_state(now, id, NodeState::Alive);
        }
        if !was_live {
            self.local.met_others |= id != self.local.me;
            self.local.stats.joined.increase();
            if self.dialer.on_joined(peer.address, &peer.name) {
                let address = peer.address.to_string();
                self.local.log(Event::MemberReturned { peer: peer.name.clone(), address });
            }
            self.local.log(Event::PeerJoined {
                peer: peer.name.clone(),
                address: peer.address.to_string(),
            });
            self.local.effects.push_back(Effect::Joined(peer));
        } else if is_updated {
            self.local.stats.updated.increase();
            self.local.effects.push_back(Effect::Updated(peer));
        }
    }

    pub(super) fn on_suspect(&mut self, now: Instant, suspect: &Suspect) {
        let Some(id) = self.local.members.id(&suspect.node) else { return };
        let known = self.local.members.len();
        let member = self.local.members.get_mut(id).expect("it has a name");
        if suspect.incarnation < member.incarnation {
            return;
        }
        let is_newer = suspect.incarnation > member.incarnation;
        let name = member.name.clone();
        match (&mut member.suspicion, member.state) {
            (Some(suspicion), _) if !is_newer => {
                if suspicion.confirm(&suspect.from) {
                    let ends = suspicion.ends();
                    self.local.timers.set(Timer::Suspicion(id), ends.max(now));
                    self.gossip.queue_membership(name, &Message::Suspect(suspect.clone()));
                }
            }
            (_, NodeState::Alive) if id == self.local.me => self.refute(suspect.incarnation),
            (_, NodeState::Alive | NodeState::Suspect) => {
                let interval = match self.local.settings.probe_interval {
                    // Other members probe and may be wrong, so allow the default time to refute.
                    Duration::ZERO => Duration::from_secs(1),
                    interval => interval,
                };
                let from = suspect.from.as_str().into();
                let wanted =
                    if self.local.settings.lifeguard { confirmations_wanted(known) } else { 0 };
                let suspicion = Suspicion::new(now, from, known, wanted, interval);
                self.local.timers.set(Timer::Suspicion(id), suspicion.ends());
                member.suspicion = Some(suspicion);
                member.incarnation = suspect.incarnation;
                self.local.stats.suspected.increase();
                self.local.members.set_state(now, id, NodeState::Suspect);
                self.gossip.queue_membership(name, &Message::Suspect(suspect.clone()));
                self.address_checks.recheck_address(self.local, self.streams, self.gossip, now, id);
            }
            (_, NodeState::Dead | NodeState::Left) => {}
        }
    }

    /// Declares a suspected member dead because it has not refuted in time.
    pub(super) fn end_suspicion(&mut self, now: Instant, id: MemberId) {
        let Some(member) = self.local.members.get(id) else { return };
        if member.state != NodeState::Suspect {
            return;
        }
        let dead = Dead {
            incarnation: member.incarnation,
            node: member.name.to_string(),
            from: self.local.name.to_string(),
        };
        self.on_dead(now, &dead);
    }

    pub(super) fn on_dead(&mut self, now: Instant, dead: &Dead) {
        let Some(id) = self.local.members.id(&dead.node) else { return };
        let member = self.local.members.get(id).expect("it has a name");
        if dead.incarnation < member.incarnation {
            return;
        }
        let is_live = member.is_live();
        let name = member.name.clone();
        self.clear_suspicion(id);
        if !is_live {
            return;
        }
        if id == self.local.me && self.local.leaving == Leaving::No {
            return self.refute(dead.incarnation);
        }
        self.gossip.queue_membership(name, &Message::Dead(dead.clone()));
        self.local.members.get_mut(id).expect("seen above").incarnation = dead.incarnation;
        let state = if dead.from == dead.node { NodeState::Left } else { NodeState::Dead };
        self.lose_member(now, id, state);
    }

    /// Marks a live member as dead or left, and drops the records queued for it.
    fn lose_member(&mut self, now: Instant, id: MemberId, state: NodeState) {
        let member = self.local.members.get(id).expect("the caller saw it");
        let name = member.name.clone();
        let address = member.addr;
        self.local.members.set_state(now, id, state);
        self.local.stats.left.increase();
        if id != self.local.me {
            self.local.lost = Some(now);
            self.gossip.forget_member(id);
            self.transfers.forget_transfers(self.local, now, id, address);
            // After a quick restart, the process is a member already, under a new random name.
            // Members that advertise this node's own address are misconfigured, not restarted.
            let has_restarted =
                address != self.local.settings.advertise && self.local.member_at(address).is_some();
            if !has_restarted {
                self.dialer.on_left(now, address, Some(name.clone()));
                let (peer, address) = (name.clone(), address.to_string());
                self.local.log(match state {
                    NodeState::Left => Event::MemberLeft { peer, address },
                    _ => Event::MemberFailed { peer, address },
                });
            }
        }
        self.local.log(Event::PeerLeft { peer: name.clone(), address: address.to_string() });
        self.local.effects.push_back(Effect::Left(Peer { name, address }));
    }

    /// Decides between a move, a conflict and an outdated announcement.
    pub(super) fn end_address_check(&mut self, now: Instant, id: MemberId) {
        let Some(AddressCheck { alive, known, other }) = self.address_checks.pending.remove(&id)
        else {
            return;
        };
        if !other.has_responded {
            // Suspicions of this node's predecessor must not apply to this node.
            if id == self.local.me
                && self.local.leaving == Leaving::No
                && alive.incarnation >= self.local.incarnation
            {
                self.refute(alive.incarnation);
            }
            return;
        }
        let member = self.local.members.get_mut(id);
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
            return self.local.log_once(topic, Event::PeerNameConflict { peer, address, other });
        }
        if member.is_live() {
            self.lose_member(now, id, NodeState::Dead);
        }
        self.accept_alive(now, id, alive);
        let previous = known.addr.to_string();
        self.local.log(Event::PeerMoved { peer, address: other.addr.to_string(), previous });
        if self.local.leaving == Leaving::No {
            // Everything gossiped since the member started went to its previous address.
            self.dialer.dial(self.local, self.streams, now, other.addr, SyncReason::Return);
        }
    }

    /// Announces that this node leaves.
    pub(super) fn announce_leave(&mut self, now: Instant) {
        let name = self.local.name.to_string();
        let dead = Dead { incarnation: self.local.incarnation, node: name.clone(), from: name };
        self.on_dead(now, &dead);
    }

    /// Refutes a message about this node with an incarnation above `accused`.
    ///
    /// At the maximum incarnation nothing can be refuted any more; Alertmanager would wrap around.
    fn refute(&mut self, accused: u32) {
        self.local.incarnation = self.local.incarnation.max(accused).saturating_add(1);
        self.local.health.apply(1);
        let member =
            self.local.members.get_mut(self.local.me).expect("this node is never forgotten");
        member.incarnation = self.local.incarnation;
        let alive = Alive {
            incarnation: self.local.incarnation,
            node: member.name.to_string(),
            addr: member.addr,
            meta: member.meta.clone(),
            vsn: member.vsn,
        };
        self.gossip.queue_membership(self.local.name.clone(), &Message::Alive(alive));
    }

    /// Merges the member list of a full exchange, or returns why it is rejected.
    ///
    /// A member that the peer lists as dead is only suspected, so that it can refute.
    pub(super) fn merge_nodes(
        &mut self,
        now: Instant,
        nodes: Vec<PushNode>,
    ) -> Result<(), ExchangeError> {
        self.verify_versions(&nodes)?;
        for node in nodes {
            let PushNode { name, addr, meta, incarnation, state, vsn } = node;
            match state {
                NodeState::Alive => {
                    self.on_alive(now, Alive { incarnation, node: name, addr, meta, vsn });
                }
                NodeState::Left => {
                    self.on_dead(now, &Dead { incarnation, from: name.clone(), node: name });
                }
                NodeState::Dead | NodeState::Suspect => {
                    let from = self.local.name.to_string();
                    self.on_suspect(now, &Suspect { incarnation, node: name, from });
                }
            }
        }
        Ok(())
    }

    /// Checks that every member, remote or local and including dead ones, uses versions that all
    /// alive members support.
    fn verify_versions(&self, nodes: &[PushNode]) -> Result<(), ExchangeError> {
        let theirs = nodes.iter().map(|node| (node.state, &node.vsn));
        let ours = self.local.members.iter().map(|(_, member)| (member.state, &member.vsn));
        let all = || theirs.clone().chain(ours.clone());
        // The version ranges of the protocol and the delegate, which must contain the current
        // versions.
        let mut protocol = (0, u8::MAX);
        let mut delegate = (0, u8::MAX);
        for (_, vsn) in all().filter(|(state, vsn)| *state == NodeState::Alive && vsn[1] > 0) {
            protocol = (protocol.0.max(vsn[0]), protocol.1.min(vsn[1]));
            delegate = (delegate.0.max(vsn[3]), delegate.1.min(vsn[4]));
        }
        let fits = |vsn: &Vsn| {
            (protocol.0..=protocol.1).contains(&vsn[2])
                && (delegate.0..=delegate.1).contains(&vsn[5])
        };
        if all().all(|(_, vsn)| fits(vsn)) {
            Ok(())
        } else {
            Err(ExchangeError::IncompatibleVersion)
        }
    }

    fn clear_suspicion(&mut self, id: MemberId) {
        if let Some(member) = self.local.members.get_mut(id)
            && member.suspicion.take().is_some()
        {
            self.local.timers.clear(Timer::Suspicion(id));
        }
    }

    fn count_alive(&mut self, name: &str) {
        let counters = &mut self.local.stats.alive_messages;
        // By default, each restart gives a member a new name.
        if counters.len() > 2 * self.local.members.len() {
            counters.retain(|name, _| self.local.members.id(name).is_some());
        }
        if let Some(counter) = counters.get_mut(name) {
            counter.increase();
        } else if counters.len() < METRIC_LABEL_VALUES_MAX {
            counters.insert(name.into(), Counter(1));
        }
    }
}

//! Member states (alive, suspect, dead, left) and the precedence of messages about them.
//!
//! Of two messages about a member, the higher incarnation wins. At the same incarnation suspect
//! beats alive, and dead beats both. Only the member itself raises its incarnation, by refuting.

use alloc::{string::ToString as _, vec::Vec};
use core::time::Duration;

use super::{
    Cluster, Effect, Leaving, Peer, Timer,
    error::ExchangeError,
    formula::confirmations_wanted,
    gossip::encoded,
    member::{MemberId, Name},
    purpose::SyncReason,
    queue::Class,
    suspicion::Suspicion,
};
use crate::{
    event::Event,
    instrument::Counter,
    limits::{GOSSIP_MEMBERS_MAX, METRIC_LABEL_VALUES_MAX},
    time::Instant,
    wire::memberlist::{Alive, Dead, Message, NodeState, PushNode, Suspect, Vsn},
};

impl Cluster {
    /// Handles a gossiped alive message. A member that returns this way, rather than in a full
    /// exchange, has missed the gossip of the meantime, and the others have missed its gossip. So
    /// the first of the remaining members makes a full exchange with it, and relays the new
    /// records.
    pub(super) fn on_gossiped_alive(&mut self, now: Instant, alive: Alive) {
        let address = alive.addr;
        let is_mine = self.peers.is_missing(address) && self.position() == 0;
        self.on_alive(now, alive);
        if is_mine && self.leaving == Leaving::No && !self.peers.is_missing(address) {
            self.dial(now, address, SyncReason::Return);
        }
    }

    pub(super) fn on_alive(&mut self, now: Instant, alive: Alive) {
        if self.leaving != Leaving::No && *alive.node == *self.name {
            return;
        }
        let [least, greatest, ..] = alive.vsn;
        // Zeros also mean that fewer than six versions were sent, which Alertmanager rejects.
        if least == 0 || least > greatest || alive.node.is_empty() {
            return;
        }
        self.count_alive(&alive.node);
        let id = match self.members.id(&alive.node) {
            Some(id) => id,
            None if alive.incarnation == 0 => return,
            None if self.members.len() >= GOSSIP_MEMBERS_MAX => {
                self.stats.limited.increase();
                let limit = GOSSIP_MEMBERS_MAX as u64;
                let event = Event::LimitReached { what: "cluster members".into(), limit };
                return self.log_once("members".into(), event);
            }
            None => self.members.insert(now, &mut self.rng, &alive),
        };
        let member = self.members.get(id).expect("found or made above");
        let mut replaces = false;
        if member.addr != alive.addr {
            // Only a member that left has released its address.
            if member.state != NodeState::Left {
                self.stats.name_conflicts.increase();
                return self.check_address(now, id, alive);
            }
            replaces = true;
        }
        let is_me = id == self.me;
        if is_me {
            let same = alive.meta == member.meta && alive.vsn == member.vsn;
            let known = member.incarnation;
            if alive.incarnation > known || (alive.incarnation == known && !same) {
                self.refute(now, alive.incarnation);
            }
        } else if replaces || alive.incarnation > member.incarnation {
            self.accept_alive(now, id, alive);
        }
    }

    /// Applies an alive message, and gossips it.
    pub(super) fn accept_alive(&mut self, now: Instant, id: MemberId, alive: Alive) {
        self.clear_suspicion(id);
        let bytes = encoded(&Message::Alive(alive.clone()));
        let member = self.members.get_mut(id).expect("the caller saw it");
        let was_live = member.is_live();
        let is_updated = was_live && member.meta != alive.meta;
        let is_new_state = member.state != NodeState::Alive;
        (member.incarnation, member.meta) = (alive.incarnation, alive.meta);
        (member.addr, member.vsn) = (alive.addr, alive.vsn);
        member.rival.take_if(|rival| rival.addr == alive.addr);
        let peer = Peer { name: member.name.clone(), address: member.addr };
        self.membership.push(peer.name.clone(), bytes.into(), Class::Own);
        if is_new_state {
            self.members.set_state(now, id, NodeState::Alive);
        }
        if !was_live {
            self.met_others |= id != self.me;
            self.stats.joined.increase();
            self.peers.forget(peer.address);
            self.log(Event::PeerJoined {
                peer: peer.name.clone(),
                address: peer.address.to_string(),
            });
            self.effects.push_back(Effect::Joined(peer));
        } else if is_updated {
            self.stats.updated.increase();
            self.effects.push_back(Effect::Updated(peer));
        }
    }

    pub(super) fn on_suspect(&mut self, now: Instant, suspect: &Suspect) {
        let Some(id) = self.members.id(&suspect.node) else { return };
        let known = self.members.len();
        let member = self.members.get_mut(id).expect("it has a name");
        if suspect.incarnation < member.incarnation {
            return;
        }
        let is_newer = suspect.incarnation > member.incarnation;
        let name = member.name.clone();
        match (&mut member.suspicion, member.state) {
            (Some(suspicion), _) if !is_newer => {
                if suspicion.confirm(&suspect.from) {
                    let ends = suspicion.ends();
                    self.timers.set(Timer::Suspicion(id), ends.max(now));
                    self.queue_membership(name, &Message::Suspect(suspect.clone()));
                }
            }
            (_, NodeState::Alive) if id == self.me => self.refute(now, suspect.incarnation),
            (_, NodeState::Alive | NodeState::Suspect) => {
                let interval = match self.settings.probe_interval {
                    // Other members probe and may be wrong, so allow the default time to refute.
                    Duration::ZERO => Duration::from_secs(1),
                    interval => interval,
                };
                let from = suspect.from.as_str().into();
                let wanted = if self.settings.lifeguard { confirmations_wanted(known) } else { 0 };
                let suspicion = Suspicion::new(now, from, known, wanted, interval);
                self.timers.set(Timer::Suspicion(id), suspicion.ends());
                member.suspicion = Some(suspicion);
                member.incarnation = suspect.incarnation;
                self.stats.suspected.increase();
                self.members.set_state(now, id, NodeState::Suspect);
                self.queue_membership(name, &Message::Suspect(suspect.clone()));
                self.recheck_address(now, id);
            }
            (_, NodeState::Dead | NodeState::Left) => {}
        }
    }

    /// Declares a suspected member dead because it has not refuted in time.
    pub(super) fn end_suspicion(&mut self, now: Instant, id: MemberId) {
        let Some(member) = self.members.get(id) else { return };
        if member.state != NodeState::Suspect {
            return;
        }
        let dead = Dead {
            incarnation: member.incarnation,
            node: member.name.to_string(),
            from: self.name.to_string(),
        };
        self.on_dead(now, &dead);
    }

    pub(super) fn on_dead(&mut self, now: Instant, dead: &Dead) {
        let Some(id) = self.members.id(&dead.node) else { return };
        let member = self.members.get(id).expect("it has a name");
        if dead.incarnation < member.incarnation {
            return;
        }
        let is_live = member.is_live();
        let name = member.name.clone();
        self.clear_suspicion(id);
        if !is_live {
            return;
        }
        if id == self.me && self.leaving == Leaving::No {
            return self.refute(now, dead.incarnation);
        }
        self.queue_membership(name, &Message::Dead(dead.clone()));
        self.members.get_mut(id).expect("seen above").incarnation = dead.incarnation;
        let state = if dead.from == dead.node { NodeState::Left } else { NodeState::Dead };
        self.lose_member(now, id, state);
    }

    /// Marks a live member as dead or left, and drops the records queued for it.
    pub(super) fn lose_member(&mut self, now: Instant, id: MemberId, state: NodeState) {
        let member = self.members.get(id).expect("the caller saw it");
        let name = member.name.clone();
        let address = member.addr;
        self.members.set_state(now, id, state);
        self.stats.left.increase();
        if id != self.me {
            self.lost = Some(now);
            self.bulk.forget(id);
            self.forget_transfers(now, id, address);
            self.peers.on_left(now, address);
        }
        self.log(Event::PeerLeft { peer: name.clone(), address: address.to_string() });
        self.effects.push_back(Effect::Left(Peer { name, address }));
    }

    /// Announces that this node leaves.
    pub(super) fn announce_leave(&mut self, now: Instant) {
        let name = self.name.to_string();
        let dead = Dead { incarnation: self.incarnation, node: name.clone(), from: name };
        self.on_dead(now, &dead);
    }

    /// Refutes a message about this node with an incarnation above `accused`.
    ///
    /// At the maximum incarnation nothing can be refuted any more; Alertmanager would wrap around.
    pub(super) fn refute(&mut self, _now: Instant, accused: u32) {
        self.incarnation = self.incarnation.max(accused).saturating_add(1);
        self.health.apply(1);
        let member = self.members.get_mut(self.me).expect("this node is never forgotten");
        member.incarnation = self.incarnation;
        let alive = Alive {
            incarnation: self.incarnation,
            node: member.name.to_string(),
            addr: member.addr,
            meta: member.meta.clone(),
            vsn: member.vsn,
        };
        self.queue_membership(self.name.clone(), &Message::Alive(alive));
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
                    let from = self.name.to_string();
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
        let ours = self.members.iter().map(|(_, member)| (member.state, &member.vsn));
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

    /// Queues a message about a member, replacing any queued message about the same member.
    fn queue_membership(&mut self, about: Name, message: &Message) {
        self.membership.push(about, encoded(message).into(), Class::Own);
    }

    fn clear_suspicion(&mut self, id: MemberId) {
        if let Some(member) = self.members.get_mut(id)
            && member.suspicion.take().is_some()
        {
            self.timers.clear(Timer::Suspicion(id));
        }
    }

    fn count_alive(&mut self, name: &str) {
        let counters = &mut self.stats.alive_messages;
        if let Some(counter) = counters.get_mut(name) {
            counter.increase();
        } else if counters.len() < METRIC_LABEL_VALUES_MAX {
            counters.insert(name.into(), Counter(1));
        }
    }
}

//! Failure detection: one probe at a time, first directly, then through other members and by TCP.

use alloc::{collections::BTreeMap, string::ToString as _, vec::Vec};
use core::net::SocketAddr;

use campana_base::{event::Event, id::StreamId, time::Instant};

use crate::{
    address::AddressChecks,
    formula::DEAD_TIME,
    gossip::{Gossip, encoded},
    local::Local,
    member::{MemberId, Name},
    memberlist::{Ack, IndirectPing, Message, Nack, NodeState, Suspect},
    ping::ask_relays,
    streams::Streams,
    timer::Timer,
    types::Effect,
};

/// Maximum concurrent indirect pings relayed for other members. Further requests are dropped, and
/// the requester counts the missing nack against its own health. Healthy members request at most
/// three per second each.
pub(crate) const GOSSIP_RELAYS_MAX: usize = 4096;

/// The minimum protocol version with TCP pings.
const TCP_PING_PROTOCOL: u8 = 3;

/// The local probe, and the pings on behalf of other members.
#[derive(Debug, Default)]
pub(super) struct Probes {
    pub(super) probe: Option<Probe>,
    /// Whether the next probe became due while one was in progress.
    probe_missed: bool,
    relays: BTreeMap<u32, Relay>,
}

/// The probe in progress.
#[derive(Debug)]
pub(super) struct Probe {
    seq: u32,
    target: MemberId,
    name: Name,
    addr: SocketAddr,
    /// The target's incarnation when the probe began, which is suspected if the probe fails.
    incarnation: u32,
    sent: Instant,
    ends: Instant,
    is_direct: bool,
    nacks_expected: i32,
    nacks: i32,
    tcp: Option<StreamId>,
    has_tcp_ack: bool,
}

/// A ping on behalf of another member.
#[derive(Clone, Debug)]
struct Relay {
    /// The address to forward the ack to.
    to: SocketAddr,
    /// The sequence number of the requesting member.
    seq: u32,
}

impl Probes {
    /// Starts the next probe. If one is in progress, the next starts when it ends, like a pending
    /// tick of Alertmanager's ticker.
    pub(super) fn start_probe(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        gossip: &mut Gossip,
        now: Instant,
    ) {
        if self.probe.is_some() {
            self.probe_missed = true;
            return;
        }
        let Some(id) = local.members.next_probe(now, &mut local.rng, local.me, DEAD_TIME) else {
            return;
        };
        let member = local.members.get(id).expect("it was just chosen");
        let name = member.name.clone();
        let addr = member.addr;
        let state = member.state;
        let incarnation = member.incarnation;
        let seq = local.take_seq();
        let interval = local.settings.probe_interval;
        let lifeguard = local.settings.lifeguard;
        let ends = now + if lifeguard { local.health.scale(interval) } else { interval };
        let ping = Message::Ping(local.ping(seq, &name));
        self.probe = Some(Probe {
            seq,
            target: id,
            name: name.clone(),
            addr,
            incarnation,
            sent: now,
            ends,
            is_direct: true,
            nacks_expected: 0,
            nacks: 0,
            tcp: None,
            has_tcp_ack: false,
        });
        local.timers.set(Timer::ProbeDirect, now + local.settings.probe_timeout);
        local.timers.set(Timer::ProbeEnd, ends);
        if state == NodeState::Alive || !lifeguard {
            gossip.send_message(local, streams, addr, &ping);
        } else {
            // Lifeguard's buddy system: inform a suspected member at once, so that it can refute.
            let node = name.to_string();
            let from = local.name.to_string();
            let suspect = Message::Suspect(Suspect { incarnation, node, from });
            gossip.send_to_member(local, streams, id, &[encoded(&ping), encoded(&suspect)]);
        }
    }

    /// Probes through up to three other members and by TCP, after the direct ping timed out.
    pub(super) fn probe_indirectly(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        gossip: &mut Gossip,
    ) {
        let Some(probe) = &mut self.probe else { return };
        probe.is_direct = false;
        let seq = probe.seq;
        let target = probe.target;
        let addr = probe.addr;
        let name = probe.name.clone();
        let ends = probe.ends;
        let expected = ask_relays(local, streams, gossip, target, &name, addr, seq);
        let speaks_tcp =
            local.members.get(target).is_some_and(|m| m.protocol() >= TCP_PING_PROTOCOL);
        let tcp = speaks_tcp.then(|| streams.open_ping(local, addr, name, seq, ends));
        if let Some(probe) = &mut self.probe {
            probe.nacks_expected = expected;
            probe.tcp = tcp;
        }
    }

    /// Ends a probe that got no UDP ack: the target is suspected unless it responded by TCP.
    /// Missing nacks from relays indicate that the fault may be local. The result is ignored if the
    /// member has moved to another address.
    ///
    /// Returns the suspicion, which the caller applies before [`probe_next`](Self::probe_next).
    pub(super) fn end_probe(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
    ) -> Option<Suspect> {
        let probe = self.probe.take()?;
        local.timers.clear(Timer::ProbeDirect);
        if let Some(id) = probe.tcp {
            streams.drop_exchange(local, id);
        }
        if probe.has_tcp_ack {
            local.health.apply(-1);
            let peer = probe.name;
            let address = probe.addr.to_string();
            let topic = alloc::format!("no udp {peer}");
            // With TLS, packets travel by TCP too.
            let event = if local.settings.tls {
                Event::PeerRespondsLate { peer, address }
            } else {
                Event::PeerWithoutUdp { peer, address }
            };
            local.log_once(topic, event);
        } else if local.members.get(probe.target).is_none_or(|member| member.addr == probe.addr) {
            let missing = probe.nacks_expected - probe.nacks;
            local.health.apply(if probe.nacks_expected > 0 { missing.max(0) } else { 1 });
            let suspect = Suspect {
                incarnation: probe.incarnation,
                node: probe.name.to_string(),
                from: local.name.to_string(),
            };
            return Some(suspect);
        }
        None
    }

    /// Starts the probe that became due during the last one, if any.
    pub(super) fn probe_next(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        gossip: &mut Gossip,
        now: Instant,
    ) {
        if core::mem::take(&mut self.probe_missed) {
            self.start_probe(local, streams, gossip, now);
        }
    }

    /// Handles an ack of the local probe, direct or through a relay, or of a ping relayed for
    /// another member.
    pub(super) fn on_ack(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        gossip: &mut Gossip,
        checks: &mut AddressChecks,
        now: Instant,
        seq: u32,
    ) {
        if let Some(relay) = self.relays.remove(&seq) {
            local.timers.clear(Timer::Nack(seq));
            local.timers.clear(Timer::RelayEnd(seq));
            let ack = Ack { seq_no: relay.seq, payload: Vec::new() };
            return gossip.send_message(local, streams, relay.to, &Message::Ack(ack));
        }
        checks.on_address_ack(seq);
        let Some(probe) = self.probe.take_if(|probe| probe.seq == seq) else { return };
        local.timers.clear(Timer::ProbeDirect);
        local.timers.clear(Timer::ProbeEnd);
        if let Some(id) = probe.tcp {
            streams.drop_exchange(local, id);
        }
        local.health.apply(-1);
        if probe.is_direct {
            let rtt = now.since(probe.sent);
            local.effects.push_back(Effect::Pinged { peer: probe.name, rtt });
        }
        self.probe_next(local, streams, gossip, now);
    }

    /// Handles a relay's nack: it got no ack either, but the relay and the link to it work.
    pub(super) fn on_nack(&mut self, seq: u32) {
        if let Some(probe) = &mut self.probe
            && probe.seq == seq
            && probe.nacks < probe.nacks_expected
        {
            probe.nacks += 1;
        }
    }

    /// Handles the ack of a TCP ping. It is applied when the probe ends, since a UDP ack is
    /// preferred.
    pub(super) fn on_tcp_ack(&mut self, checks: &mut AddressChecks, seq: u32) {
        checks.on_address_ack(seq);
        if let Some(probe) = &mut self.probe
            && probe.seq == seq
        {
            probe.has_tcp_ack = true;
        }
    }

    /// Pings a member on behalf of another. An ack is forwarded until the probe timeout; the nack
    /// is sent at 80 % of that timeout.
    pub(super) fn on_indirect_ping(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        gossip: &mut Gossip,
        now: Instant,
        from: SocketAddr,
        ask: IndirectPing,
    ) {
        if self.relays.len() >= GOSSIP_RELAYS_MAX {
            local.stats.limited.increase();
            return;
        }
        let seq = local.take_seq();
        let timeout = local.settings.probe_timeout;
        self.relays.insert(seq, Relay { to: ask.source.unwrap_or(from), seq: ask.seq_no });
        if ask.nack {
            local.timers.set(Timer::Nack(seq), now + timeout * 4 / 5);
        }
        local.timers.set(Timer::RelayEnd(seq), now + timeout);
        let ping = Message::Ping(local.ping(seq, &ask.node));
        gossip.send_message(local, streams, ask.target, &ping);
    }

    pub(super) fn send_nack(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        gossip: &mut Gossip,
        seq: u32,
    ) {
        if let Some(relay) = self.relays.get(&seq).cloned() {
            gossip.send_message(
                local,
                streams,
                relay.to,
                &Message::Nack(Nack { seq_no: relay.seq }),
            );
        }
    }

    /// Stops waiting for the ack of a relayed ping.
    pub(super) fn end_relay(&mut self, seq: u32) {
        self.relays.remove(&seq);
    }
}

//! Packets: receiving, sending and piggybacking.

use alloc::{string::String, sync::Arc, vec::Vec};
use core::{net::SocketAddr, time::Duration};

use super::{
    Cluster, Effect,
    bulk::RecordName,
    formula::{DEAD_TIME, RETRANSMIT_MULT, transmit_limit},
    member::MemberId,
    part,
    queue::{Class, Limits},
    state::LENGTH_BYTES,
    types::Source,
};
use crate::{
    event::Event,
    limits::{
        GOSSIP_FULL_FANOUT_MAX, GOSSIP_FULL_STATE_RELAYS_MAX, GOSSIP_PACKET_BYTES,
        GOSSIP_QUEUE_MAX, MESH_RECORD_BYTES_MAX,
    },
    time::Instant,
    wire::memberlist::{
        Message, NodeState, PART_OVERHEAD, decode_packet, encode_message, packet_room, packets,
        takes_checksum,
    },
};

/// Records whose message is larger than this travel on streams: half a packet.
const OVERSIZE: usize = GOSSIP_PACKET_BYTES / 2;

/// The backlog of unsent local records that packets may carry, in gossip ticks. A larger backlog
/// goes to every member on a stream, so that a burst of records does not delay later ones.
const BACKLOG_TICKS: usize = 2;

/// How many ticks local records may be held back by membership messages, which have priority. After
/// that they go on streams as well: thousands of members that join and leave must not stop a
/// member's records.
const HELD_TICKS_MAX: u32 = 5;

/// The usual upper bound on the time from sending the state to a peer until it is a member.
const JOINS_WITHIN: Duration = Duration::from_secs(5);

/// The packets sent to one target, reused for the next one to avoid encoding them again.
struct Encoded {
    parts: Vec<Vec<u8>>,
    checksum: bool,
    packets: Vec<Vec<u8>>,
}

impl Cluster {
    /// Gossips a record of the state `key` to every member. `record` is its name: it replaces a
    /// queued record of the same name. Poll afterwards.
    ///
    /// Small records go out with the packets of the next tick, several per message. Large ones, and
    /// small ones beyond two ticks' worth of packets or held back for a second, go to every member
    /// on streams: one stream at a time per member and key, retried until it arrives, with all
    /// records that have accumulated meanwhile. Without other members the record is dropped,
    /// because a member that joins gets the full state.
    pub fn broadcast(&mut self, now: Instant, key: &'static str, record: &[u8], bytes: Vec<u8>) {
        self.now = now;
        if !self.has_others() && !self.has_joining_peer() {
            return;
        }
        if bytes.len() > MESH_RECORD_BYTES_MAX + LENGTH_BYTES {
            return self.log_too_large(key, String::from_utf8_lossy(record).into(), bytes.len());
        }
        let name: RecordName = (key, record.into());
        self.bulk.remove(&name);
        if part::overhead(key) + bytes.len() > OVERSIZE {
            self.records.remove(&name);
            self.push_bulk(name, bytes.into());
        } else {
            self.records.push(name, bytes.into(), Class::Own);
        }
        self.finish(now);
    }

    /// Relays a record of an [`Effect::Merge`] that was new to this node. Poll afterwards.
    ///
    /// A record that arrived on a stream reaches every member without relaying: see
    /// [`supersede`](Self::supersede). Relayed records are queued behind local ones and are sent in
    /// packets only. One that does not fit into a packet or the queue is left to the next full
    /// exchange.
    pub fn relay(
        &mut self,
        now: Instant,
        key: &'static str,
        record: &[u8],
        bytes: Vec<u8>,
        source: Source,
    ) {
        self.now = now;
        let max = match source {
            Source::Packet => GOSSIP_QUEUE_MAX,
            Source::FullState => GOSSIP_FULL_STATE_RELAYS_MAX,
            Source::Stream => 0,
        };
        let name: RecordName = (key, record.into());
        // An older version must not be sent after the record that replaced it.
        self.bulk.remove(&name);
        self.records.remove(&name);
        let fits = part::overhead(key) + bytes.len() <= OVERSIZE;
        if fits && self.records.len() < max && self.has_others() {
            self.records.push(name, bytes.into(), Class::Relayed);
        }
        self.finish(now);
    }

    /// Drops a queued record, because a newer version arrived that needs no relaying. Poll
    /// afterwards.
    pub fn supersede(&mut self, now: Instant, key: &'static str, record: &[u8]) {
        self.now = now;
        if self.records.is_empty() && self.bulk.len() == 0 {
            return;
        }
        let name: RecordName = (key, record.into());
        self.bulk.remove(&name);
        self.records.remove(&name);
        self.finish(now);
    }

    /// Returns whether there is another live member.
    pub(super) fn has_others(&self) -> bool {
        let me = self.members.get(self.me).is_some_and(super::member::Member::is_live);
        self.members.live() > usize::from(me)
    }

    /// Returns whether a peer has just received the state and may be about to become a member.
    /// Records created in between are missing from the state that it received.
    fn has_joining_peer(&self) -> bool {
        let moment = self.settings.gossip_interval * HELD_TICKS_MAX;
        self.responded_at.is_some_and(|at| self.now.since(at) <= moment.max(JOINS_WITHIN))
    }

    /// Returns whether every record that was broadcast has left this node.
    pub(super) fn is_flushed(&self) -> bool {
        self.records.fresh_bytes() == 0 && self.bulk.len() == 0
    }

    /// Runs one gossip tick: sends the same records to up to `fanout` random members that are live,
    /// or died in the last 30 s, so that they can refute. In a small cluster, records go to all
    /// members, because one that the random choice skips would have to wait for a relay.
    pub(super) fn gossip(&mut self, now: Instant) {
        let room = packet_room(self.label());
        let backlog = self.records.fresh_bytes();
        if backlog > BACKLOG_TICKS * room || (self.held_ticks >= HELD_TICKS_MAX && backlog > 0) {
            self.held_ticks = 0;
            for (name, bytes) in self.records.take_fresh() {
                self.push_bulk(name, bytes);
            }
        }
        self.send_bulk(now);
        let me = self.me;
        let fanout = if self.is_small() && !self.records.is_empty() {
            self.members.len()
        } else {
            self.fanout
        };
        let targets = self.members.random(&mut self.rng, fanout, |id, member| {
            id != me
                && match member.state {
                    NodeState::Alive | NodeState::Suspect => true,
                    NodeState::Dead => now.since(member.changed) <= DEAD_TIME,
                    NodeState::Left => false,
                }
        });
        let has_targets = !targets.is_empty();
        // Compression is most of the work, and the targets usually get the same parts.
        let mut last: Option<Encoded> = None;
        for id in targets {
            let parts = self.pick(room);
            if parts.is_empty() {
                break;
            }
            let Some(member) = self.members.get(id) else { continue };
            let to = member.addr;
            let checksum = takes_checksum(&member.vsn);
            let encoded = match last.take() {
                Some(last) if last.parts == parts && last.checksum == checksum => last.packets,
                _ => packets(self.label(), &parts, checksum).collect(),
            };
            for bytes in &encoded {
                self.send_packet(to, bytes.clone());
            }
            last = Some(Encoded { parts, checksum, packets: encoded });
        }
        self.settle_queues();
        self.held_ticks =
            if has_targets && self.records.fresh_bytes() > 0 { self.held_ticks + 1 } else { 0 };
    }

    /// Sends parts to a known member, with a checksum if it supports one.
    pub(super) fn send_to_member(&mut self, id: MemberId, parts: &[Vec<u8>]) {
        let Some(member) = self.members.get(id) else { return };
        let to = member.addr;
        let checksum = takes_checksum(&member.vsn);
        let packets: Vec<_> = packets(self.label(), parts, checksum).collect();
        for bytes in packets {
            self.send_packet(to, bytes);
        }
    }

    /// Sends a message to an address, piggybacking as much gossip as fits into the packet. This
    /// does not count as a transmission of the records; otherwise responses to one member could use
    /// up a record's transmissions before it is sent to the others.
    pub(super) fn send_message(&mut self, to: SocketAddr, message: &Message) {
        let mut parts = Vec::from([encoded(message)]);
        let room = packet_room(self.label()).saturating_sub(parts[0].len() + PART_OVERHEAD);
        parts.extend(self.pick(room));
        self.records.put_back();
        self.settle_queues();
        let packets: Vec<_> = packets(self.label(), &parts, false).collect();
        for bytes in packets {
            self.send_packet(to, bytes);
        }
    }

    /// Picks the contents of a packet: membership messages first, then records, with one message
    /// per key.
    fn pick(&mut self, mut room: usize) -> Vec<Vec<u8>> {
        let cost = |len: usize| len + PART_OVERHEAD;
        let (membership_limit, record_limit) = self.transmit_limits();
        let membership = self.membership.pick(room, membership_limit, |_, len, _| cost(len));
        let mut parts: Vec<Vec<u8>> =
            membership.into_iter().map(|(_, bytes)| bytes.to_vec()).collect();
        room -= parts.iter().map(|part| cost(part.len())).sum::<usize>();
        let mut groups: Vec<(&'static str, Vec<u8>)> = Vec::new();
        let mut open: Vec<&'static str> = Vec::new();
        let records = self.records.pick(room, record_limit, |&(key, _), len, free| {
            if open.contains(&key) {
                return len;
            }
            let cost = cost(1 + part::overhead(key) + len);
            // Only a record that fits starts a message.
            if cost <= free {
                open.push(key);
            }
            cost
        });
        for ((key, _), bytes) in records {
            match groups.iter_mut().find(|(group, _)| *group == key) {
                Some((_, data)) => data.extend_from_slice(&bytes),
                None => groups.push((key, bytes.to_vec())),
            }
        }
        for (key, data) in groups {
            let message = part::encode(key, &data);
            self.stats.updates_sent.add(message.len());
            parts.push(encoded(&Message::User(message)));
        }
        parts
    }

    fn settle_queues(&mut self) {
        let (membership_limit, record_limit) = self.transmit_limits();
        self.membership.settle(membership_limit);
        self.records.settle(record_limit);
    }

    /// Returns whether there are so few members that records go to all.
    fn is_small(&self) -> bool {
        self.members.live() <= GOSSIP_FULL_FANOUT_MAX
    }

    /// Returns the transmit limits of membership messages and of records. In a small cluster, local
    /// records are sent that many times to each member, so that no member misses one because of
    /// packet loss or because dead members still receive gossip for a while.
    fn transmit_limits(&self) -> (Limits, Limits) {
        let fanout = u32::try_from(self.fanout).unwrap_or(u32::MAX);
        let known = self.members.len();
        let relayed = transmit_limit(fanout, known);
        let others = u32::try_from(known.saturating_sub(1)).unwrap_or(u32::MAX).max(1);
        let own = if self.is_small() { relayed.saturating_mul(others) } else { relayed };
        (Limits::both(transmit_limit(RETRANSMIT_MULT, known)), Limits { own, relayed })
    }

    fn push_bulk(&mut self, name: RecordName, bytes: Arc<[u8]>) {
        let me = self.me;
        let members = self.members.iter();
        let targets = members.filter(|(id, member)| *id != me && member.is_live());
        let key = name.0;
        let dropped = self.bulk.push(name, bytes, targets.map(|(id, _)| id));
        if dropped > 0 {
            self.stats.oversized.entry(key).or_default().dropped.add(dropped as u64);
            let event = Event::GossipDropped { key: key.into(), count: dropped as u64 };
            self.log_once(alloc::format!("dropped {key}"), event);
        }
    }

    pub(super) fn handle_packet(&mut self, now: Instant, from: SocketAddr, bytes: &[u8]) {
        let mut messages = Vec::new();
        if let Err(error) = decode_packet(self.settings.label.as_bytes(), bytes, &mut messages) {
            self.refuse(from, &error);
        }
        for message in messages {
            match message {
                Message::Ping(ping) => self.on_ping(from, ping),
                Message::IndirectPing(ping) => self.on_indirect_ping(now, from, ping),
                Message::Ack(ack) => self.on_ack(now, ack.seq_no),
                Message::Nack(nack) => self.on_nack(nack.seq_no),
                Message::Suspect(suspect) => self.on_suspect(now, &suspect),
                Message::Alive(alive) => self.on_gossiped_alive(now, alive),
                Message::Dead(dead) => self.on_dead(now, &dead),
                Message::User(bytes) => self.on_update(from, &bytes, Source::Packet),
            }
        }
    }

    /// Handles a message with records of one key.
    pub(super) fn on_update(&mut self, from: SocketAddr, bytes: &[u8], source: Source) {
        self.stats.updates_received.add(bytes.len());
        match part::decode(bytes) {
            Ok((_, data)) if data.is_empty() => {}
            Ok((key, data)) => self.effects.push_back(Effect::Merge { key, data, source }),
            Err(error) => self.refuse(from, &error),
        }
    }
}

/// Encodes a message.
pub(super) fn encoded(message: &Message) -> Vec<u8> {
    let mut out = Vec::new();
    encode_message(message, &mut out);
    out
}

//! Dissemination of membership messages and records: gossip ticks, piggybacking and record streams.

use alloc::{
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::{net::SocketAddr, time::Duration};

use campana_base::{event::Event, id::StreamId, protobuf::MESH_RECORD_BYTES_MAX, time::Instant};

use crate::{
    bulk::{Batch, Bulk, EncodedBatch, PacketCopy, RecordName, SMALL_PACKET_BYTES},
    error::ExchangeError,
    formula::{DEAD_TIME, RETRANSMIT_MULT, transmit_limit},
    local::Local,
    member::{MemberId, Name, random_duration},
    memberlist::{
        Message, NodeState, PART_OVERHEAD, StreamMessage, encode_message, encode_stream,
        packet::GOSSIP_PACKET_BYTES, packet_room, packets, takes_checksum,
    },
    part,
    purpose::Kind,
    queue::{Class, Limits, Queue},
    state::LENGTH_BYTES,
    streams::{Exchange, Streams},
    timer::Timer,
    types::{Effect, Source, StreamCommand},
};

/// Maximum cluster size at which each record is sent directly to every member, which covers most
/// Alertmanager clusters. In larger ones, a few random members get it and pass it on.
pub(crate) const GOSSIP_FULL_FANOUT_MAX: usize = 8;

/// Maximum records queued for gossip packets. The queue is pruned to this size every 15 minutes, as
/// in Alertmanager; other members' records beyond it are not relayed, and arrive by full exchange.
pub(crate) const GOSSIP_QUEUE_MAX: usize = 4096;

/// Maximum records of a full exchange that are relayed; other members get the rest through their
/// own exchanges. Keeps a joining node from rebroadcasting its whole state.
pub(crate) const GOSSIP_FULL_STATE_RELAYS_MAX: usize = 128;

/// Maximum concurrent outbound record streams; further members are queued.
pub const GOSSIP_BULK_STREAMS_MAX: usize = 64;

/// Records whose message is larger than this travel on streams: half a packet.
const OVERSIZE: usize = GOSSIP_PACKET_BYTES / 2;

/// The backlog of unsent local records that packets may carry, in gossip ticks. A larger backlog
/// goes to every member on a stream, so that a burst of records does not delay later ones.
const BACKLOG_TICKS: usize = 2;

/// How many ticks local records may be held back by membership messages, which have priority. After
/// that they go on streams as well: thousands of members that join and leave must not stop a
/// member's records.
const HELD_TICKS_MAX: u32 = 5;

/// For how long packets stay small after a stream has timed out.
const SMALL_PACKETS_FOR: Duration = Duration::from_secs(10 * 60);

/// The usual upper bound on the time from sending the state to a peer until it is a member.
const JOINS_WITHIN: Duration = Duration::from_secs(5);

/// The packets sent to one target, reused for the next one to avoid encoding them again.
struct Encoded {
    parts: Vec<Vec<u8>>,
    checksum: bool,
    packets: Vec<Vec<u8>>,
}

/// The messages and records that wait to be sent to other members.
#[derive(Debug)]
pub(super) struct Gossip {
    /// `max(peers / 2, 3)`: targets of a gossip tick, and multiplier of the records' transmit
    /// limit.
    fanout: usize,
    /// Membership messages, keyed by the member they are about.
    pub(super) membership: Queue<Name>,
    records: Queue<RecordName>,
    bulk: Bulk,
    /// The last encoded record stream, cached while record streams are open.
    encoded_batch: Option<EncodedBatch>,
    /// Consecutive gossip ticks that left local records unsent.
    held_ticks: u32,
    /// Gossip ticks occur at multiples of the gossip interval after this instant.
    gossip_origin: Instant,
    /// When the state was last sent in response to a peer.
    pub(super) responded_at: Option<Instant>,
    small_packets_until: Instant,
}

impl Gossip {
    /// Creates empty queues, and chooses a random phase for the gossip ticks.
    pub(super) fn new(local: &mut Local) -> Self {
        Self {
            fanout: (local.settings.peers.len() / 2).max(3),
            membership: Queue::new(),
            records: Queue::new(),
            bulk: Bulk::default(),
            encoded_batch: None,
            held_ticks: 0,
            gossip_origin: local.now
                + random_duration(&mut local.rng, local.settings.gossip_interval),
            responded_at: None,
            small_packets_until: Instant::default(),
        }
    }

    /// Queues a local record; returns `false` if the record was dropped instead.
    pub(super) fn queue_own(
        &mut self,
        local: &mut Local,
        key: &'static str,
        record: &[u8],
        bytes: Vec<u8>,
        prefers_stream: bool,
    ) -> bool {
        if !local.has_others() && !self.has_joining_peer(local) {
            return false;
        }
        if bytes.len() > MESH_RECORD_BYTES_MAX + LENGTH_BYTES {
            local.log_too_large(key, String::from_utf8_lossy(record).into(), bytes.len());
            return false;
        }
        let name: RecordName = (key, record.into());
        self.bulk.remove(&name);
        if part::overhead(key) + bytes.len() > OVERSIZE
            || prefers_stream && is_small(local) && local.has_others()
        {
            self.records.remove(&name);
            self.push_bulk(local, name, bytes.into());
        } else {
            self.records.push(name, bytes.into(), Class::Own);
        }
        true
    }

    /// Queues a received record for relaying, if it fits into a packet and the queue.
    pub(super) fn queue_relayed(
        &mut self,
        local: &Local,
        key: &'static str,
        record: &[u8],
        bytes: Vec<u8>,
        source: Source,
    ) {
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
        if fits && self.records.len() < max && local.has_others() {
            self.records.push(name, bytes.into(), Class::Relayed);
        }
    }

    /// Drops a queued record; returns `false` if no records were queued at all.
    pub(super) fn unqueue(&mut self, key: &'static str, record: &[u8]) -> bool {
        if self.records.is_empty() && self.bulk.len() == 0 {
            return false;
        }
        let name: RecordName = (key, record.into());
        self.bulk.remove(&name);
        self.records.remove(&name);
        true
    }

    /// Queues a message about a member, replacing any queued message about the same member.
    pub(super) fn queue_membership(&mut self, about: Name, message: &Message) {
        self.membership.push(about, encoded(message).into(), Class::Own);
    }

    /// Drops the records that wait for a stream to a member that is no longer live.
    pub(super) fn forget_member(&mut self, id: MemberId) {
        self.bulk.forget(id);
    }

    /// Prunes the record queue to its limit.
    pub(super) fn prune(&mut self, local: &mut Local) {
        local.stats.pruned.add(self.records.prune(GOSSIP_QUEUE_MAX) as u64);
    }

    /// Returns how many records wait to be gossiped.
    pub(super) fn record_count(&self) -> usize {
        self.records.len() + self.bulk.len()
    }

    /// Returns whether a peer has just received the state and may be about to become a member.
    /// Records created in between are missing from the state that it received.
    fn has_joining_peer(&self, local: &Local) -> bool {
        let moment = local.settings.gossip_interval * HELD_TICKS_MAX;
        self.responded_at.is_some_and(|at| local.now.since(at) <= moment.max(JOINS_WITHIN))
    }

    /// Returns whether every record that was broadcast has left this node.
    pub(super) fn is_flushed(&self) -> bool {
        self.records.fresh_bytes() == 0 && self.bulk.len() == 0
    }

    /// Arms the gossip timer if there is something to send, and a member to send it to.
    pub(super) fn arm_tick(&mut self, local: &mut Local) {
        let has_bulk = self.bulk.has_work() || (!local.settings.tls && self.bulk.may_need_copies());
        let is_idle = self.membership.is_empty() && self.records.is_empty() && !has_bulk;
        if !is_idle && local.members.len() > 1 && local.timers.get(Timer::Gossip).is_none() {
            local.arm_every(Timer::Gossip, self.gossip_origin, local.settings.gossip_interval);
        }
    }

    /// Runs one gossip tick: sends the same records to up to `fanout` random members that are live,
    /// or died in the last 30 s, so that they can refute. In a small cluster, records go to all
    /// members, because one that the random choice skips would have to wait for a relay.
    pub(super) fn tick(&mut self, local: &mut Local, streams: &mut Streams, now: Instant) {
        let room = self.room(local);
        let backlog = self.records.fresh_bytes();
        if backlog > BACKLOG_TICKS * room || (self.held_ticks >= HELD_TICKS_MAX && backlog > 0) {
            self.held_ticks = 0;
            for (name, bytes) in self.records.take_fresh() {
                self.push_bulk(local, name, bytes);
            }
        }
        self.send_bulk(local, streams, now);
        self.send_copies(local, streams, now);
        let me = local.me;
        let fanout = if is_small(local) && !self.records.is_empty() {
            local.members.len()
        } else {
            self.fanout
        };
        let targets = local.members.random(&mut local.rng, fanout, |id, member| {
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
            let parts = self.pick(local, room);
            if parts.is_empty() {
                break;
            }
            let Some(member) = local.members.get(id) else { continue };
            let to = member.addr;
            let checksum = takes_checksum(&member.vsn);
            let encoded = match last.take() {
                Some(last) if last.parts == parts && last.checksum == checksum => last.packets,
                _ => packets(local.label(), &parts, checksum).collect(),
            };
            for bytes in &encoded {
                streams.send_packet(local, to, bytes.clone());
            }
            last = Some(Encoded { parts, checksum, packets: encoded });
        }
        self.settle_queues(local);
        self.held_ticks =
            if has_targets && self.records.fresh_bytes() > 0 { self.held_ticks + 1 } else { 0 };
    }

    /// Sends parts to a known member, with a checksum if it supports one.
    pub(super) fn send_to_member(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        id: MemberId,
        parts: &[Vec<u8>],
    ) {
        let Some(member) = local.members.get(id) else { return };
        let to = member.addr;
        let checksum = takes_checksum(&member.vsn);
        let packets: Vec<_> = packets(local.label(), parts, checksum).collect();
        for bytes in packets {
            streams.send_packet(local, to, bytes);
        }
    }

    /// Sends a message to an address, piggybacking as much gossip as fits into the packet. This
    /// does not count as a transmission of the records; otherwise responses to one member could use
    /// up a record's transmissions before it is sent to the others.
    pub(super) fn send_message(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        to: SocketAddr,
        message: &Message,
    ) {
        let mut parts = Vec::from([encoded(message)]);
        let room = self.room(local).saturating_sub(parts[0].len() + PART_OVERHEAD);
        parts.extend(self.pick(local, room));
        self.records.put_back();
        self.settle_queues(local);
        let packets: Vec<_> = packets(local.label(), &parts, false).collect();
        for bytes in packets {
            streams.send_packet(local, to, bytes);
        }
    }

    /// Takes the timeout of a stream to a member. Its path may drop large packets, and a full one
    /// would be lost at each repetition.
    pub(super) fn on_stream_timeout(&mut self, now: Instant) {
        self.small_packets_until = now + SMALL_PACKETS_FOR;
    }

    /// Returns the bytes up to which a packet is filled.
    fn room(&self, local: &Local) -> usize {
        let room = packet_room(local.label());
        if local.now < self.small_packets_until { room.min(SMALL_PACKET_BYTES) } else { room }
    }

    /// Picks the contents of a packet: membership messages first, then records, with one message
    /// per key.
    fn pick(&mut self, local: &mut Local, mut room: usize) -> Vec<Vec<u8>> {
        let cost = |len: usize| len + PART_OVERHEAD;
        let (membership_limit, record_limit) = self.transmit_limits(local);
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
            local.stats.updates_sent.add(message.len());
            parts.push(encoded(&Message::User(message)));
        }
        parts
    }

    fn settle_queues(&mut self, local: &Local) {
        let (membership_limit, record_limit) = self.transmit_limits(local);
        self.membership.settle(membership_limit);
        self.records.settle(record_limit);
    }

    /// Returns the transmit limits of membership messages and of records. In a small cluster, local
    /// records are sent that many times to each member, so that no member misses one because of
    /// packet loss or because dead members still receive gossip for a while.
    fn transmit_limits(&self, local: &Local) -> (Limits, Limits) {
        let fanout = u32::try_from(self.fanout).unwrap_or(u32::MAX);
        let known = local.members.len();
        let relayed = transmit_limit(fanout, known);
        let others = u32::try_from(known.saturating_sub(1)).unwrap_or(u32::MAX).max(1);
        let own = if is_small(local) { relayed.saturating_mul(others) } else { relayed };
        (Limits::both(transmit_limit(RETRANSMIT_MULT, known)), Limits { own, relayed })
    }

    fn push_bulk(&mut self, local: &mut Local, name: RecordName, bytes: Arc<[u8]>) {
        let me = local.me;
        let members = local.members.iter();
        let targets = members.filter(|(id, member)| *id != me && member.is_live());
        let key = name.0;
        let dropped = self.bulk.push(name, bytes, targets.map(|(id, _)| id));
        if dropped > 0 {
            local.stats.oversized.entry(key).or_default().dropped.add(dropped as u64);
            let event = Event::GossipDropped { key: key.into(), count: dropped as u64 };
            local.log_once(alloc::format!("dropped {key}"), event);
        }
    }

    /// Opens streams to members that lack records, up to the concurrency limit.
    pub(super) fn send_bulk(&mut self, local: &mut Local, streams: &mut Streams, now: Instant) {
        let is_records = |e: &&Exchange| matches!(e.kind, Kind::Records(_));
        let mut open = streams.exchanges.values().filter(is_records).count();
        while open < GOSSIP_BULK_STREAMS_MAX
            && let Some(batch) = self.bulk.next(now)
        {
            let Some(member) = local.members.get(batch.member).filter(|m| m.is_live()) else {
                self.bulk.forget(batch.member);
                continue;
            };
            let to = member.addr;
            local.stats.oversized.entry(batch.key).or_default().sent.increase();
            streams.open(local, now, to, Kind::Records(batch));
            open += 1;
        }
        if open == 0 {
            self.encoded_batch = None;
        }
        // At the concurrency limit no timer is needed: the next stream that ends calls this again.
        match self.bulk.next_retry().filter(|_| open < GOSSIP_BULK_STREAMS_MAX) {
            Some(at) => local.timers.set(Timer::Bulk, at),
            None => drop(local.timers.clear(Timer::Bulk)),
        }
    }

    /// Sends the records of stalled streams in packets, unless those need TCP too.
    fn send_copies(&mut self, local: &mut Local, streams: &mut Streams, now: Instant) {
        if local.settings.tls {
            return;
        }
        let packet_room = packet_room(local.label());
        let room = |key: &str| packet_room.saturating_sub(PART_OVERHEAD + 1 + part::overhead(key));
        for PacketCopy { key, member, data } in self.bulk.copies(now, room) {
            let message = part::encode(key, &data);
            local.stats.updates_sent.add(message.len());
            self.send_to_member(local, streams, member, &[encoded(&Message::User(message))]);
        }
    }

    /// Writes a batch to its stream, which has just connected.
    pub(super) fn write_batch(&mut self, local: &mut Local, id: StreamId, batch: &Batch) {
        let encoded_batch = match self.encoded_batch.take() {
            Some(same) if same.key == batch.key && same.data == batch.data => same,
            _ => write(local.settings.label.as_bytes(), batch),
        };
        local.stats.updates_sent.add(encoded_batch.part_bytes);
        local.command(id, StreamCommand::Write(encoded_batch.bytes.clone()));
        self.encoded_batch = Some(encoded_batch);
    }

    /// Handles the result of a record stream that was opened at `began`, and opens the next ones.
    pub(super) fn end_batch(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        now: Instant,
        began: Instant,
        batch: &Batch,
        result: Result<(), ExchangeError>,
    ) {
        let key = batch.key;
        let took = now.since(began);
        self.bulk.end(now, batch.outcome(result.is_ok()));
        match result {
            Ok(()) => local.effects.push_back(Effect::Delivered { key, took }),
            Err(error) => {
                let err = error.to_string();
                local.stats.oversized.entry(key).or_default().failed.increase();
                let member = local.members.get(batch.member);
                let peer = member.map_or_else(|| "".into(), |m| m.name.clone());
                local.log(Event::GossipUndelivered { peer, key: key.into(), err });
            }
        }
        self.send_bulk(local, streams, now);
    }
}

/// Returns whether there are so few members that records go to all.
fn is_small(local: &Local) -> bool {
    local.members.live() <= GOSSIP_FULL_FANOUT_MAX
}

/// Handles a message with records of one key.
pub(super) fn on_update(local: &mut Local, from: SocketAddr, bytes: &[u8], source: Source) {
    local.stats.updates_received.add(bytes.len());
    match part::decode(bytes) {
        Ok((_, data)) if data.is_empty() => {}
        Ok((key, data)) => local.effects.push_back(Effect::Merge { key, data, source }),
        Err(error) => local.refuse(from, &error),
    }
}

/// Encodes a message.
pub(super) fn encoded(message: &Message) -> Vec<u8> {
    let mut out = Vec::new();
    encode_message(message, &mut out);
    out
}

/// Encodes the stream of a batch.
fn write(label: &[u8], batch: &Batch) -> EncodedBatch {
    let message = part::encode(batch.key, &batch.data);
    let part_bytes = message.len();
    let bytes = encode_stream(label, &StreamMessage::User(message));
    EncodedBatch { key: batch.key, data: batch.data.clone(), part_bytes, bytes }
}

//! The gossip cluster: membership, and replication of records to every member.
//!
//! This is SWIM with Lifeguard as hashicorp/memberlist runs it for Alertmanager, and the layer that
//! Alertmanager puts above it, as one state machine without I/O. It knows nothing of alerts: the
//! caller replicates *records*, opaque bytes that belong to the state named by a *key* (`nfl`,
//! `sil`, …), and merges those it receives. A *full exchange* is memberlist's push/pull.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.
//!
//! # Use
//! Call the `on_*` and action methods, drain [`Cluster::poll`], and call [`Cluster::on_timeout`]
//! when [`Cluster::deadline`] has passed. An early call changes nothing, and a late one only
//! delays.
//!
//! # Ties
//! An input that arrives at the instant of a deadline is handled first, since the caller passes in
//! inputs before it calls `on_timeout`. Timers of the same instant fire in the order of `Timer`'s
//! variants: timeouts before new work, so a response that is due is sent before the probe that
//! waits for it is evaluated. A relay sends its nack after 80 % of the probe timeout, as in the
//! Lifeguard paper; Alertmanager waits for the full timeout and races with the prober's deadline.
//!
//! # Departures from Alertmanager, all compatible on the wire
//! * Messages are handled in the order they arrive, not newest first.
//! * A record replaces the queued one of the same name, and the records of one tick share one
//!   message. Records that packets cannot carry soon go to every member on a stream, with retries
//!   until they arrive (see `Cluster::broadcast`), and in packets too if that stalls.
//! * Only records that were new are relayed.
//! * A suspicion of a higher incarnation starts a new suspicion, since the member refuted the old
//!   one.
//! * A member that returns at a new address is accepted once its old address fails a probe, and
//!   does not settle before that (see `address` and `rejoin`).
//! * Peers are dialled concurrently, not one after the other.
//! * Members, relays, streams, queues and log lines are bounded.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

/// Maximum concurrent inbound full exchanges, as in memberlist; further ones are closed.
pub const GOSSIP_INBOUND_SYNCS_MAX: usize = 128;

// `Cluster` owns the components and routes inputs and timers to them. A component borrows only
// those of earlier lines, and reports to the others through return values:
//
// 1. `local`: settings, member table, timers, clock, RNG, effects and counters
// 2. `streams`, with `tls`
// 3. `gossip`, `dial`, `transfer`
// 4. `ping`, `rejoin`
// 5. `address`, `peers`, `settle`
// 6. `merge`, `probe`
// 7. `exchange`

mod address;
mod advertise;
pub(crate) mod bulk;
mod clock;
mod continuity;
pub(crate) mod dial;
pub(crate) mod digest;
mod error;
mod exchange;
mod formula;
pub(crate) mod gossip;
mod inbound;
pub(crate) mod local;
mod member;
pub mod memberlist;
pub(crate) mod merge;
pub mod msgpack;
mod part;
pub mod payload;
mod peers;
mod ping;
pub(crate) mod probe;
mod purpose;
mod queue;
mod rejoin;
pub(crate) mod settle;
pub(crate) mod state;
pub(crate) mod streams;
mod suspicion;
#[cfg(test)]
mod tests;
mod timer;
pub(crate) mod tls;
pub(crate) mod transfer;
mod types;
#[cfg(test)]
mod vectors;

use alloc::{string::String, sync::Arc, vec::Vec};
use core::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use self::{
    address::AddressChecks,
    continuity::{Continuity, PAUSE_MIN},
    dial::Dialer,
    error::ExchangeError,
    exchange::{
        InboundSync, OutboundSync, StateMerge, arm_push_pull, push_pull, send_selection,
        send_state, state_wanted,
    },
    gossip::{Gossip, on_update},
    inbound::{Message as Received, Outcome},
    local::{Leaving, Local},
    member::random_duration,
    merge::Membership,
    peers::{Peers, reconnect},
    ping::{on_ping, on_tcp_ping},
    probe::Probes,
    purpose::{Dial, Kind, SyncReason},
    rejoin::Rejoin,
    settle::Settle,
    streams::{Exchange, Streams},
    timer::Timer,
    tls::IDLE,
    transfer::Transfers,
};
pub use self::{
    advertise::{Advertised, OwnAddresses, advertised, local_addresses},
    clock::ClockOffset,
    dial::{GOSSIP_DIALS_MAX, MissingPeer},
    gossip::GOSSIP_BULK_STREAMS_MAX,
    inbound::{Read, Unread},
    state::{Record, RecordInfo, StateChunk, StateRequest},
    streams::GOSSIP_STREAMS_MAX,
    tls::{GOSSIP_PIPE_PACKETS_MAX, GOSSIP_PIPES_MAX},
    types::{
        Effect, Oversized, Peer, Settings, Source, Stats, Status, StreamCommand, StreamEvent,
        TlsStats, Traffic,
    },
};

use campana_base::{
    event::Event,
    id::{Counter, ResolveId, StreamId, WorkId},
    rng::Rng,
    time::{Deadline, Instant, Now, Reason},
};

use crate::{
    memberlist::{Alive, Message, StreamMessage, VSN, decode_packet, encode_stream},
    payload::Frame,
};

/// How often the record queue is pruned to its limit.
const PRUNE_INTERVAL: Duration = Duration::from_secs(15 * 60);
/// How often peers that failed long ago are removed, and log deduplication is reset.
const FORGET_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// How often a node that was paused asks another peer for its state.
const CATCH_UP_INTERVAL: Duration = Duration::from_millis(500);

/// One node's gossip state machine.
#[derive(Debug)]
pub struct Cluster {
    local: Local,
    streams: Streams,
    gossip: Gossip,
    dialer: Dialer,
    transfers: Transfers,
    rejoin: Rejoin,
    address_checks: AddressChecks,
    peers: Peers,
    settle: Settle,
    probes: Probes,
}

impl Cluster {
    /// Creates a cluster whose only member is this node. It responds to peers from now on, and
    /// contacts them once [`join`](Self::join) is called. The settings should pass
    /// [`Settings::check`].
    pub fn new(now: Now, mut settings: Settings, mut rng: Rng) -> Self {
        if settings.name.is_empty() {
            settings.name = ulid(now, &mut rng);
        }
        let alive = Alive {
            incarnation: 1,
            node: settings.name.clone(),
            addr: settings.advertise,
            meta: Vec::new(),
            vsn: VSN,
        };
        let mut local = Local::new(now, settings, rng, &alive);
        let mut cluster = Self {
            streams: Streams::new(),
            gossip: Gossip::new(&mut local),
            dialer: Dialer::default(),
            transfers: Transfers::default(),
            address_checks: AddressChecks::default(),
            rejoin: Rejoin::default(),
            probes: Probes::default(),
            peers: Peers::new(&local.settings.peers),
            settle: Settle::default(),
            local,
        };
        cluster.start(alive);
        cluster
    }

    fn start(&mut self, alive: Alive) {
        let now = self.local.now;
        let me = self.local.me;
        self.membership().accept_alive(now, me, alive);
        let first = random_duration(&mut self.local.rng, self.local.settings.probe_interval);
        self.local.arm_every(Timer::Probe, now + first, self.local.settings.probe_interval);
        arm_push_pull(&mut self.local, true);
        self.local.timers.set(Timer::Prune, now + PRUNE_INTERVAL);
        self.local.timers.set(Timer::Forget, now + FORGET_INTERVAL);
        self.finish(now);
    }

    /// Joins the configured peers and, once each was tried, waits for the cluster to settle. Poll
    /// afterwards.
    ///
    /// Every peer counts as failed until it is a member. Failed peers are retried every
    /// `reconnect_interval`, and names are resolved again every 15 s.
    pub fn join(&mut self, now: Instant) {
        self.local.now = now;
        if self.peers.start_join(&mut self.local, &mut self.streams, &mut self.dialer, now) {
            self.check_joined(now);
            self.finish(now);
        }
    }

    /// Handles a packet. Poll afterwards.
    pub fn on_datagram(&mut self, now: Instant, from: SocketAddr, bytes: &[u8]) {
        self.local.now = now;
        self.handle_packet(now, from, bytes);
        self.finish(now);
    }

    /// Handles a stream event. Poll afterwards.
    pub fn on_stream(&mut self, now: Instant, id: StreamId, event: StreamEvent) {
        self.local.now = now;
        self.handle_stream_event(now, id, event);
        self.finish(now);
    }

    /// Handles the result of an [`Effect::Resolve`]. Poll afterwards.
    pub fn on_resolved(
        &mut self,
        now: Instant,
        id: ResolveId,
        result: Result<Vec<IpAddr>, String>,
    ) {
        self.local.now = now;
        let Self { local, streams, dialer, .. } = self;
        if self.peers.handle_resolved(local, streams, dialer, now, id, result) {
            self.check_joined(now);
        }
        self.finish(now);
    }

    /// Sends the full state that [`Effect::WantState`] requested: the concatenated records of each
    /// key. Poll afterwards.
    pub fn provide_state(&mut self, now: Instant, id: StreamId, state: &[(&'static str, Vec<u8>)]) {
        self.local.now = now;
        if send_state(&mut self.local, &self.streams, id, state) {
            self.finish_response(now, id, false);
        }
        self.finish(now);
    }

    /// Returns the selection of records that [`Effect::WantState`] requests, or `None` if the
    /// stream has ended. [`StateRequest::give`] selects them, on any thread, for
    /// [`give_state`](Self::give_state).
    ///
    /// Unlike [`provide_state`](Self::provide_state), this sends each peer only the records it
    /// lacks, up to the size it accepts, and the remainder later.
    pub fn wanted(&self, id: StreamId) -> Option<StateRequest> {
        state_wanted(&self.local, &self.streams, &self.transfers, id)
    }

    /// Sends the records that were [`wanted`](Self::wanted). Poll afterwards.
    pub fn give_state(&mut self, now: Instant, given: StateChunk) {
        self.local.now = now;
        let (id, differs) = (given.stream, given.differs);
        if send_selection(&mut self.local, &mut self.streams, &mut self.gossip, now, given) {
            self.finish_response(now, id, differs);
        } else {
            self.end_exchange(now, id, Ok(()));
        }
        self.finish(now);
    }

    /// Records that the full state of an [`Effect::Merge`] is merged later, after a worker task.
    /// Until [`end_merge`](Self::end_merge), the cluster neither settles nor requests the local
    /// state.
    pub fn begin_merge(&mut self, id: WorkId) {
        self.transfers.add_merge(id);
    }

    /// Records that a worker task has finished; unrelated tasks are ignored. Poll afterwards.
    pub fn end_merge(&mut self, now: Instant, id: WorkId) {
        self.local.now = now;
        self.transfers.remove_merge(&mut self.local, id);
    }

    /// Leaves messages larger than `bytes` to [`next_unread`](Self::next_unread).
    pub fn set_inline_max(&mut self, bytes: usize) {
        self.streams.inline_max = bytes;
    }

    /// Takes the next input to decode on a worker, unless one is being decoded.
    pub fn next_unread(&mut self, ids: &mut Counter) -> Option<(WorkId, Unread)> {
        self.streams.lend_unread(ids)
    }

    /// Handles the result of decoding on a worker. Poll afterwards.
    pub fn on_read(&mut self, now: Instant, read: Read) {
        self.local.now = now;
        self.streams.reading = None;
        let id = read.stream;
        if let Some(exchange) = self.streams.exchanges.get_mut(&id) {
            let end = exchange.inbound.end.take();
            let outcome = exchange.inbound.take_back(read);
            self.handle_outcome(now, id, outcome);
            if let Some(end) = end {
                self.handle_stream_event(now, id, end);
            }
        }
        self.finish(now);
    }

    /// Handles a worker task that panicked; returns whether it was decoding a stream. That stream
    /// is left to time out.
    pub fn on_read_lost(&mut self, work: WorkId) -> bool {
        self.streams.reading.take_if(|reading| *reading == work).is_some()
    }

    /// Gossips a record of the state `key` to every member. `record` is its name: it replaces a
    /// queued record of the same name. Poll afterwards.
    ///
    /// Small records go out with the packets of the next tick, several per message. Large ones, and
    /// small ones beyond two ticks' worth of packets or held back for a second, go to every member
    /// on streams: one stream at a time per member and key, retried until it arrives, with all
    /// records that have accumulated meanwhile. Without other members the record is dropped,
    /// because a member that joins gets the full state.
    pub fn broadcast(&mut self, now: Instant, key: &'static str, record: &[u8], bytes: Vec<u8>) {
        self.local.now = now;
        if self.gossip.queue_own(&mut self.local, key, record, bytes, false) {
            self.finish(now);
        }
    }

    /// As [`broadcast`](Self::broadcast), for numerous records. In a small cluster they go on
    /// streams, where each member gets one copy; packets are repeated and relayed.
    pub fn broadcast_once(
        &mut self,
        now: Instant,
        key: &'static str,
        record: &[u8],
        bytes: Vec<u8>,
    ) {
        self.local.now = now;
        if self.gossip.queue_own(&mut self.local, key, record, bytes, true) {
            self.finish(now);
        }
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
        self.local.now = now;
        self.gossip.queue_relayed(&self.local, key, record, bytes, source);
        self.finish(now);
    }

    /// Drops a queued record, because a newer version arrived that needs no relaying. Poll
    /// afterwards.
    pub fn supersede(&mut self, now: Instant, key: &'static str, record: &[u8]) {
        self.local.now = now;
        if self.gossip.unqueue(key, record) {
            self.finish(now);
        }
    }

    /// Fires the timers that are due. Poll afterwards.
    pub fn on_timeout(&mut self, now: Instant) {
        self.local.now = now;
        while let Some((at, timer)) = self.local.timers.pop_due(now) {
            self.on_timer(now, at, timer);
        }
        self.finish(now);
    }

    fn on_timer(&mut self, now: Instant, at: Instant, timer: Timer) {
        let Self { local, streams, gossip, dialer, transfers, rejoin, .. } = self;
        match timer {
            Timer::Nack(seq) => self.probes.send_nack(local, streams, gossip, seq),
            Timer::RelayEnd(seq) => self.probes.end_relay(seq),
            Timer::ProbeDirect => self.probes.probe_indirectly(local, streams, gossip),
            Timer::ProbeEnd => {
                if let Some(suspect) = self.probes.end_probe(local, streams) {
                    self.membership().on_suspect(now, &suspect);
                }
                self.probes.probe_next(&mut self.local, &mut self.streams, &mut self.gossip, now);
            }
            Timer::AddressCheck(id) => self.membership().end_address_check(now, id),
            Timer::Suspicion(id) => self.membership().end_suspicion(now, id),
            Timer::Stream(id) => self.end_exchange(now, id, Err(ExchangeError::Timeout)),
            Timer::Probe => {
                local.arm_every(Timer::Probe, at, local.settings.probe_interval);
                self.probes.start_probe(local, streams, gossip, now);
            }
            Timer::Gossip => gossip.tick(local, streams, now),
            Timer::PushPull => push_pull(local, streams, dialer, transfers, now),
            Timer::Bulk => gossip.send_bulk(local, streams, now),
            Timer::Chunk => transfers.advance_transfers(local, streams, now),
            Timer::Refresh => self.peers.refresh(local, streams, dialer, now),
            Timer::ResolveAgain => self.peers.resolve_again(local, streams, dialer, now),
            Timer::ResolveEnd => {
                self.peers.end_resolving(local);
                self.check_joined(now);
            }
            Timer::Reconnect => reconnect(local, streams, dialer, now),
            Timer::Forget => {
                local.timers.set(Timer::Forget, now + FORGET_INTERVAL);
                local.logged_topics.clear();
                dialer.forget_peers(local, now);
            }
            Timer::Prune => {
                local.timers.set(Timer::Prune, now + PRUNE_INTERVAL);
                gossip.prune(local);
            }
            Timer::SettlePoll => {
                self.settle.settle_poll(local, streams, dialer, transfers, rejoin, now)
            }
            Timer::SettleEnd => self.settle.settle_end(local, transfers, rejoin, now),
            Timer::CatchUp => self.catch_up(now),
            Timer::LeaveEnd => self.depart(false),
        }
    }

    /// Notices a pause of the process, and then fetches the state of the peers. Call it before
    /// each input. Returns whether there was a pause.
    pub fn detect_pause(&mut self, now: Instant) -> bool {
        let Some(due) = self.local.timers.next_at() else { return false };
        if now.since(due.max(self.local.continuity.resumed_at)) <= PAUSE_MIN {
            return false;
        }
        // Further pauses do not prolong the wait.
        let until = self.local.continuity.behind_until;
        let until = until.unwrap_or(now + self.local.settings.settle_timeout);
        self.local.continuity = Continuity::new(now);
        self.local.continuity.behind_until = Some(until);
        self.local.clock.stale_until = now + self.local.settings.tcp_timeout;
        self.local.timers.set(Timer::CatchUp, now);
        true
    }

    /// Takes the wall clock, which may have been set. Call it before each input.
    pub const fn read_clock(&mut self, now: Now) {
        self.local.clock.read_at = now;
    }

    /// Returns how far the clocks of the live campana members are ahead of this host's, by name.
    pub fn clock_offsets(&self) -> impl Iterator<Item = (Arc<str>, ClockOffset)> {
        let live = self.local.members.by_name().filter(|(_, member)| member.is_live());
        live.filter(|(_, member)| !member.is_foreign)
            .filter_map(|(_, member)| Some((member.name.clone(), member.clock_offset?)))
    }

    /// Dials the missing peers now, because the network may have come back. Poll afterwards.
    pub fn reconnect(&mut self, now: Instant) {
        self.local.now = now;
        let is_enabled = !self.local.settings.reconnect_interval.is_zero();
        if is_enabled && self.local.leaving == Leaving::No {
            self.dialer.redial_missing(&mut self.local, &mut self.streams, now);
        }
        self.finish(now);
    }

    /// Returns whether a peer is missing, or has just returned and its state is still on the way.
    pub fn lacks_peer_state(&self) -> bool {
        let is_fetching = |exchange: &Exchange| {
            matches!(exchange.kind, Kind::Sync(SyncReason::Reconnect | SyncReason::Return))
                && self.local.member_at(exchange.peer).is_some()
        };
        self.dialer.missing_peers().next().is_some()
            || !self.transfers.has_state()
            || self.streams.exchanges.values().any(is_fetching)
    }

    /// Returns when another member has last left or failed.
    pub const fn last_loss(&self) -> Option<Instant> {
        self.local.lost
    }

    /// Asks the peers for their state until one has sent it, none is left or the time is up.
    fn catch_up(&mut self, now: Instant) {
        let Self { local, streams, dialer, transfers, .. } = self;
        let Continuity { behind_until, has_response, .. } = local.continuity;
        let is_done = has_response && transfers.has_state() || !local.has_others();
        if is_done || behind_until.is_none_or(|until| until <= now) {
            local.continuity.behind_until = None;
            return;
        }
        if !has_response {
            push_pull(local, streams, dialer, transfers, now);
        }
        local.timers.set(Timer::CatchUp, now + CATCH_UP_INTERVAL);
    }

    /// Returns whether this node lacks what its peers learned while it was paused.
    pub const fn is_behind(&self) -> bool {
        self.local.continuity.behind_until.is_some()
    }

    /// Returns for how long this node, or a peer that it has met, has been running without a gap.
    pub fn uptime(&self, now: Instant) -> Duration {
        self.local.continuity.uptime(now)
    }

    /// Returns whether a live member is known to be an Alertmanager.
    pub fn is_mixed(&self) -> bool {
        self.local.members.iter().any(|(_, it)| it.is_foreign && it.is_live())
    }

    /// Takes the next effect; call until it returns `None` after each of the methods above.
    #[must_use = "effects must be carried out"]
    pub fn poll(&mut self) -> Option<Effect> {
        self.local.effects.pop_front()
    }

    /// Returns when [`on_timeout`](Self::on_timeout) must be called next.
    pub fn deadline(&self) -> Option<Deadline> {
        self.local.timers.next_at().map(|at| Deadline { at, reason: Reason::Cluster })
    }

    /// Announces that this node leaves; [`Effect::Departed`] reports that the announcement was
    /// sent, or that `timeout` passed first. The node keeps responding. Poll afterwards.
    ///
    /// Queued records are sent as well, so that the member that takes over knows the last
    /// notifications; Alertmanager loses them.
    ///
    /// If no other member is left, this completes at once; Alertmanager waits for the full timeout.
    pub fn leave(&mut self, now: Instant, timeout: Duration) {
        self.local.now = now;
        if self.local.leaving != Leaving::No {
            return;
        }
        self.local.leaving = Leaving::Waiting;
        self.local.timers.set(Timer::LeaveEnd, now + timeout);
        self.membership().announce_leave(now);
        self.finish(now);
    }

    /// Registers a state's key, so that its stream counters exist at zero before the first stream.
    pub fn add_state(&mut self, key: &'static str) {
        self.local.stats.oversized.entry(key).or_default();
    }

    /// Counts records that the caller rejected, and logs the first rejection. Poll afterwards.
    pub fn refuse_records(&mut self, err: String) {
        self.local.stats.refused.increase();
        self.local.log_once("records".into(), Event::GossipRecordRefused { err });
    }

    /// Returns this node's name.
    pub fn name(&self) -> &Arc<str> {
        &self.local.name
    }

    /// Returns the live members, sorted by name, including suspected ones and this node.
    pub fn members(&self) -> impl Iterator<Item = Peer> {
        self.local
            .members
            .by_name()
            .filter(|(_, member)| member.is_live())
            .map(|(_, member)| Peer { name: member.name.clone(), address: member.addr })
    }

    /// Returns the number of live members, including this node.
    pub fn member_count(&self) -> usize {
        self.local.members.live()
    }

    /// Returns whether peers are configured or another member was ever seen. A failed member may
    /// return.
    pub fn has_company(&self) -> bool {
        self.local.met_others || !self.local.settings.peers.is_empty()
    }

    /// Returns whether there are other live members, and none has left or failed since `since`.
    pub fn have_stayed(&self, since: Instant) -> bool {
        self.local.has_others() && self.local.lost.is_none_or(|lost| lost < since)
    }

    /// Returns this node's zero-based index among the live members sorted by name, or their number
    /// if this node has left.
    pub fn position(&self) -> usize {
        self.local.own_position()
    }

    #[cfg(test)]
    fn failed_peers(&self) -> usize {
        self.dialer.missing_peers().count()
    }

    /// Returns the peers that failed, left or were never reached, and are still tried.
    pub fn missing_peers(&self) -> Vec<MissingPeer> {
        self.dialer.missing_peers().collect()
    }

    /// Returns the local health score, 0 (healthy) to 7.
    pub fn health_score(&self) -> u32 {
        self.local.health.score()
    }

    /// Returns whether the cluster has settled.
    pub fn status(&self) -> Status {
        self.local.status
    }

    /// Returns whether notifications may be sent.
    pub fn is_settled(&self) -> bool {
        self.status() == Status::Ready
    }

    /// Returns whether this node waits for its peers' state, or has yet to request it.
    pub fn awaits_state(&self) -> bool {
        if self.is_settled() {
            return false;
        }
        !self.peers.were_tried() || !self.transfers.has_state() || self.rejoin.is_pending()
    }

    /// Returns how many members have, or had when they left, state that this node has not received.
    pub fn states_missing(&self) -> usize {
        self.transfers.missing()
    }

    /// Returns how many records wait to be gossiped.
    pub fn queued(&self) -> usize {
        self.gossip.record_count()
    }

    /// Returns the counters for metrics.
    pub fn stats(&self) -> &Stats {
        &self.local.stats
    }

    /// Finishes handling an input: arms the gossip timer if needed, and completes a pending leave.
    fn finish(&mut self, now: Instant) {
        self.gossip.arm_tick(&mut self.local);
        if self.local.leaving == Leaving::Waiting {
            let is_announced =
                !self.gossip.membership.contains(&self.local.name) && self.gossip.is_flushed();
            if is_announced || self.local.members.live() == 0 {
                self.depart(true);
            }
        }
        self.local.now = now;
    }

    fn depart(&mut self, is_announced: bool) {
        if self.local.leaving == Leaving::Waiting {
            self.local.leaving = Leaving::Done;
            self.local.timers.clear(Timer::LeaveEnd);
            if !is_announced {
                self.local.log(Event::LeaveTimedOut {});
            }
            self.local.effects.push_back(Effect::Departed(is_announced));
        }
    }

    fn membership(&mut self) -> Membership<'_> {
        let Self { local, streams, gossip, dialer, transfers, address_checks, .. } = self;
        Membership { local, streams, gossip, dialer, transfers, address_checks }
    }

    fn state_merge(&mut self) -> StateMerge<'_> {
        let Self { local, streams, gossip, dialer, transfers, address_checks, rejoin, .. } = self;
        let membership = Membership { local, streams, gossip, dialer, transfers, address_checks };
        StateMerge { membership, rejoin }
    }
}

// The routing of packets and stream events to the components.
impl Cluster {
    fn handle_packet(&mut self, now: Instant, from: SocketAddr, bytes: &[u8]) {
        let mut messages = Vec::new();
        if let Err(error) =
            decode_packet(self.local.settings.label.as_bytes(), bytes, &mut messages)
        {
            self.local.refuse(from, &error);
        }
        for message in messages {
            let Self { local, streams, gossip, address_checks, .. } = self;
            match message {
                Message::Ping(ping) => on_ping(local, streams, gossip, from, ping),
                Message::IndirectPing(ping) => {
                    self.probes.on_indirect_ping(local, streams, gossip, now, from, ping)
                }
                Message::Ack(ack) => {
                    self.probes.on_ack(local, streams, gossip, address_checks, now, ack.seq_no)
                }
                Message::Nack(nack) => self.probes.on_nack(nack.seq_no),
                Message::Suspect(suspect) => self.membership().on_suspect(now, &suspect),
                Message::Alive(alive) => self.membership().on_gossiped_alive(now, alive),
                Message::Dead(dead) => self.membership().on_dead(now, &dead),
                Message::User(bytes) => on_update(local, from, &bytes, Source::Packet),
            }
        }
    }

    fn handle_stream_event(&mut self, now: Instant, id: StreamId, event: StreamEvent) {
        if let StreamEvent::Accepted { from } = event {
            return self.streams.accept(&mut self.local, now, id, from);
        }
        let Some(exchange) = self.streams.exchanges.get_mut(&id) else { return };
        match event {
            StreamEvent::Accepted { .. } => {}
            StreamEvent::Connected => {
                if self.local.settings.tls {
                    self.streams.on_tls_connected(&mut self.local, id);
                }
                self.on_connected(id);
            }
            StreamEvent::Data(bytes) if matches!(exchange.kind, Kind::Framed(_)) => {
                self.handle_frames(now, id, &bytes);
            }
            StreamEvent::Data(bytes) => {
                let outcome = exchange.inbound.push(&bytes, self.streams.inline_max);
                self.handle_outcome(now, id, outcome);
            }
            StreamEvent::Closed | StreamEvent::Failed(_) if exchange.inbound.is_behind() => {
                exchange.inbound.end.get_or_insert(event);
            }
            // The receiver of records acknowledges them by closing the stream. A sender of packets
            // may close at any time.
            StreamEvent::Closed if exchange.may_close() => self.end_exchange(now, id, Ok(())),
            StreamEvent::Closed => self.end_exchange(now, id, Err(ExchangeError::Closed)),
            StreamEvent::Failed(error) => {
                self.streams.count_failure(&mut self.local, id);
                self.end_exchange(now, id, Err(ExchangeError::Transport(error)));
            }
        }
    }

    /// Handles bytes of an inbound connection that has not sent a stream frame yet.
    fn handle_frames(&mut self, now: Instant, id: StreamId, bytes: &[u8]) {
        let Some(exchange) = self.streams.exchanges.get_mut(&id) else { return };
        let Exchange { kind: Kind::Framed(buffer), peer, .. } = exchange else { return };
        let peer = *peer;
        let mut buffer = core::mem::take(buffer);
        buffer.extend_from_slice(bytes);
        let mut at = 0;
        loop {
            match Frame::decode(&buffer[at..]) {
                Ok(None) => break,
                Ok(Some((Frame::Stream, len))) => {
                    self.local.count_tls(|secured| secured.streams_received.increase());
                    let rest = buffer.split_off(at + len);
                    if let Some(exchange) = self.streams.exchanges.get_mut(&id) {
                        exchange.kind = Kind::Served;
                    }
                    if !rest.is_empty() {
                        self.handle_stream_event(now, id, StreamEvent::Data(rest));
                    }
                    return;
                }
                Ok(Some((Frame::Packet { bytes, .. }, len))) => {
                    self.local.timers.set(Timer::Stream(id), now + IDLE);
                    let bytes_received = bytes.len() as u64;
                    self.local.count_tls(|secured| {
                        secured.packet_bytes_received.add(bytes_received);
                    });
                    self.handle_packet(now, peer, bytes);
                    at += len;
                }
                Err(error) => {
                    self.streams.count_failure(&mut self.local, id);
                    return self.end_exchange(now, id, Err(error.into()));
                }
            }
        }
        buffer.drain(..at);
        if let Some(exchange) = self.streams.exchanges.get_mut(&id) {
            exchange.kind = Kind::Framed(buffer);
        }
    }

    fn handle_outcome(&mut self, now: Instant, id: StreamId, outcome: Outcome) {
        match outcome {
            None => {
                if let Err(error) = self.streams.hold(&mut self.local, id) {
                    self.end_exchange(now, id, Err(error));
                }
            }
            Some(Ok(message)) => self.on_stream_message(now, id, message),
            Some(Err(error)) => {
                self.streams.on_stream_error(&mut self.local, id, &error);
                self.end_exchange(now, id, Err(error.into()));
            }
        }
    }

    fn on_connected(&mut self, id: StreamId) {
        let Some(exchange) = self.streams.exchanges.get(&id) else { return };
        let message = match &exchange.kind {
            Kind::Framed(_) | Kind::Pipe | Kind::Served | Kind::Responding(_) => return,
            Kind::Sync(_) | Kind::ChunkPush(_) => {
                return self.transfers.want_state(&mut self.local, id);
            }
            Kind::Ping(seq, name) => StreamMessage::Ping(self.local.ping(*seq, name)),
            Kind::Records(batch) => return self.gossip.write_batch(&mut self.local, id, batch),
        };
        let bytes = encode_stream(self.local.label(), &message);
        self.local.command(id, StreamCommand::Write(bytes));
    }

    fn on_stream_message(&mut self, now: Instant, id: StreamId, message: Received) {
        let Some(exchange) = self.streams.exchanges.get_mut(&id) else { return };
        let peer = exchange.peer;
        let result = match (&exchange.kind, message) {
            (Kind::Served, Received::Other(StreamMessage::Ping(ping))) => {
                on_tcp_ping(&mut self.local, id, &ping)
            }
            (Kind::Served, Received::Other(StreamMessage::User(bytes))) => {
                on_update(&mut self.local, peer, &bytes, Source::Stream);
                Ok(())
            }
            (Kind::Served, Received::State(theirs)) => {
                exchange.kind = Kind::Responding(theirs);
                let is_responding = |e: &&Exchange| matches!(e.kind, Kind::Responding(_));
                if self.streams.exchanges.values().filter(is_responding).count()
                    <= GOSSIP_INBOUND_SYNCS_MAX
                {
                    return self.transfers.want_state(&mut self.local, id);
                }
                self.local.stats.limited.increase();
                Err(ExchangeError::ConcurrencyLimit)
            }
            (Kind::Sync(reason), Received::State(theirs)) => {
                let reason = *reason;
                let next = exchange.next;
                self.state_merge().merge_response(now, OutboundSync { peer, reason, next }, theirs)
            }
            (Kind::Ping(seq, _), Received::Other(StreamMessage::Ack(ack)))
                if *seq == ack.seq_no =>
            {
                self.probes.on_tcp_ack(&mut self.address_checks, ack.seq_no);
                Ok(())
            }
            (Kind::Sync(_), Received::Other(StreamMessage::Err(error))) => {
                Err(ExchangeError::Remote(error))
            }
            _ => Err(ExchangeError::UnexpectedMessage),
        };
        self.end_exchange(now, id, result);
    }

    /// Merges a peer's state after the response was sent. The responder sends before it merges, so
    /// that both sides send the state they had before the exchange.
    fn finish_response(&mut self, now: Instant, id: StreamId, differs: bool) {
        let Some(exchange) = self.streams.exchanges.get_mut(&id) else { return };
        let peer = exchange.peer;
        let next = exchange.next;
        match core::mem::replace(&mut exchange.kind, Kind::Served) {
            Kind::Responding(theirs) => {
                let sync = InboundSync { peer, next, differs };
                let result = self.state_merge().merge_request(now, sync, theirs);
                self.end_exchange(now, id, result);
            }
            kind => exchange.kind = kind,
        }
    }

    /// Ends a stream and handles its result according to its kind.
    fn end_exchange(&mut self, now: Instant, id: StreamId, result: Result<(), ExchangeError>) {
        let Some(exchange) = self.streams.drop_exchange(&mut self.local, id) else { return };
        let peer = exchange.peer;
        let has_begun = exchange.has_begun;
        let next = exchange.next;
        if matches!(exchange.kind, Kind::Pipe) {
            self.streams.pipes.back_off_pipe(now, peer);
        }
        let carries_state = matches!(exchange.kind, Kind::Sync(_) | Kind::Records(_));
        if carries_state
            && matches!(result, Err(ExchangeError::Timeout))
            && self.local.member_at(peer).is_some()
        {
            self.gossip.on_stream_timeout(now);
        }
        match (exchange.kind, result) {
            (Kind::Pipe | Kind::Ping(..), _) => {}
            (Kind::Framed(_) | Kind::Served | Kind::Responding(_), Ok(())) => {}
            (Kind::Framed(_) | Kind::Served | Kind::Responding(_), Err(error)) => {
                self.local.refuse(peer, &error);
            }
            (Kind::Sync(reason), result) => {
                if let Err(error) = &result
                    && (has_begun || reason == SyncReason::Chunk)
                {
                    self.transfers.fail_transfer(&mut self.local, now, peer, reason, error);
                }
                let dial = Dial { to: peer, reason };
                self.local.continuity.has_response |=
                    result.is_ok() && exchange.began >= self.local.continuity.resumed_at;
                self.dialer.on_exchange(peer, result.is_ok());
                self.peers.end_sync(&mut self.local, &mut self.rejoin, dial, result);
                self.check_joined(now);
                self.dialer.start_dials(&mut self.local, &mut self.streams, now);
            }
            (Kind::ChunkPush(member), result) => {
                self.transfers.end_push(&mut self.local, now, member, next, result)
            }
            (Kind::Records(batch), result) => {
                let Self { local, streams, gossip, .. } = self;
                gossip.end_batch(local, streams, now, exchange.began, &batch, result);
            }
        }
    }

    /// Starts settling if the initial join has just ended.
    fn check_joined(&mut self, now: Instant) {
        if self.peers.end_join(&mut self.local, &self.streams, &self.dialer) {
            self.settle.start_settling(&mut self.local, &mut self.rejoin, now);
        }
    }
}

/// Generates a name that sorts by creation time, so that the oldest node comes first: 48 bits of
/// milliseconds and 80 random bits in Crockford's base 32.
fn ulid(now: Now, rng: &mut Rng) -> String {
    const DIGITS: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
    let millis = u128::from((now.wall.as_nanos().max(0) as u64) / 1_000_000);
    let random = (u128::from(rng.next_u64()) << 16) | u128::from(rng.next_u64() & 0xffff);
    let number = (millis << 80) | random;
    (0..26).rev().map(|i| char::from(DIGITS[(number >> (5 * i)) as usize & 31])).collect()
}

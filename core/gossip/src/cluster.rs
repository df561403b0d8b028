//! The gossip cluster: membership, and replication of records to every member.
//!
//! This is SWIM with Lifeguard as hashicorp/memberlist runs it for Alertmanager, and the layer that
//! Alertmanager puts above it, as one state machine without I/O. It knows nothing of alerts: the
//! caller replicates *records*, opaque bytes that belong to the state named by a *key* (`nfl`,
//! `sil`, …), and merges those it receives. A *full exchange* is memberlist's push/pull.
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
//!   until they arrive (see `Cluster::broadcast`). Only records that were new are relayed.
//! * A suspicion of a higher incarnation starts a new suspicion, since the member refuted the old
//!   one.
//! * A member that returns at a new address is accepted once its old address fails a probe, and
//!   does not settle before that (see `address` and `rejoin`).
//! * Peers are dialled concurrently, not one after the other.
//! * Members, relays, streams, queues and log lines are bounded (see [`crate::limits`]).

mod address;
mod advertise;
mod bulk;
mod digest;
mod error;
mod exchange;
mod formula;
mod gossip;
mod inbound;
mod member;
mod merge;
mod part;
mod peers;
mod probe;
mod purpose;
mod queue;
mod rejoin;
mod settle;
mod state;
mod suspicion;
#[cfg(test)]
mod tests;
mod tls;
mod transfer;
mod types;

use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::net::SocketAddr;

use self::{
    address::AddressCheck,
    bulk::{Bulk, EncodedBatch, RecordName},
    error::ExchangeError,
    exchange::Exchange,
    formula::Health,
    member::{MemberId, Name, Table, random_duration},
    peers::Peers,
    probe::{Probe, Relay},
    purpose::Dial,
    queue::Queue,
    rejoin::Rejoin,
    settle::Settle,
    tls::Pipes,
    transfer::Transfers,
};
pub use self::{
    advertise::{Advertised, advertised, local_addresses, own_addresses},
    inbound::{Read, Unread},
    state::{Record, RecordInfo, StateChunk, StateRequest},
    types::{
        Effect, Oversized, Peer, Settings, Source, Stats, Status, StreamCommand, StreamEvent,
        TlsStats, Traffic,
    },
};
use crate::{
    event::Event,
    id::{Counter, ResolveId, StreamId, WorkId},
    limits::{GOSSIP_LOG_TOPICS_MAX, GOSSIP_QUEUE_MAX},
    rng::Rng,
    time::{Deadline, Instant, Now, Reason},
    timer::Timers,
    wire::memberlist::{Alive, VSN},
};

/// How often the record queue is pruned to its limit.
const PRUNE_INTERVAL: core::time::Duration = core::time::Duration::from_secs(15 * 60);

/// The cluster's timers. Timers of the same instant fire in this order: see the module's docs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    /// A relay sends its nack.
    Nack(u32),
    /// A relay stops waiting.
    RelayEnd(u32),
    /// The direct probe timed out: probe indirectly.
    ProbeDirect,
    /// The probe is over.
    ProbeEnd,
    /// The probes of two addresses with one name are over.
    AddressCheck(MemberId),
    /// A suspected member has not refuted in time.
    Suspicion(MemberId),
    /// A stream timed out.
    Stream(StreamId),
    /// The next probe.
    Probe,
    /// The next gossip tick.
    Gossip,
    /// The next full exchange.
    PushPull,
    /// A failed record stream is retried.
    Bulk,
    /// The next chunk of a large state is requested or pushed.
    Chunk,
    /// The peers' names are resolved again.
    Refresh,
    /// Names without addresses are resolved again.
    ResolveAgain,
    /// The timeout for resolving names at startup.
    ResolveEnd,
    /// Failed peers are tried again.
    Reconnect,
    /// Peers that failed long ago are forgotten.
    Forget,
    /// The record queue is pruned.
    Prune,
    /// The next check of whether gossip has settled.
    SettlePoll,
    /// The settle timeout.
    SettleEnd,
    /// The timeout for broadcasting the leave message.
    LeaveEnd,
}

/// The progress of leaving the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Leaving {
    No,
    Waiting,
    Done,
}

/// One node's gossip state machine.
#[derive(Debug)]
pub struct Cluster {
    settings: Settings,
    name: Name,
    me: MemberId,
    /// `max(peers / 2, 3)`: targets of a gossip tick, and multiplier of the records' transmit
    /// limit.
    fanout: usize,
    now: Instant,
    rng: Rng,
    timers: Timers<Timer>,
    effects: VecDeque<Effect>,
    members: Table,
    incarnation: u32,
    next_seq: u32,
    health: Health,
    /// Membership messages, keyed by the member they are about.
    membership: Queue<Name>,
    records: Queue<RecordName>,
    bulk: Bulk,
    /// The last encoded record stream, cached while record streams are open.
    encoded_batch: Option<EncodedBatch>,
    /// Consecutive gossip ticks that left local records unsent.
    held_ticks: u32,
    /// Gossip ticks occur at multiples of the gossip interval after this instant.
    gossip_origin: Instant,
    probe: Option<Probe>,
    probe_missed: bool,
    relays: BTreeMap<u32, Relay>,
    address_checks: BTreeMap<MemberId, AddressCheck>,
    exchanges: BTreeMap<StreamId, Exchange>,
    /// The maximum size in bytes of a message that is decoded inline.
    inline_max: usize,
    /// Streams with larger messages, which wait to be decoded on a worker.
    unread: VecDeque<StreamId>,
    reading: Option<WorkId>,
    dials: VecDeque<Dial>,
    transfers: Transfers,
    /// When the state was last sent in response to a peer.
    responded_at: Option<Instant>,
    /// Whether there was ever another member.
    met_others: bool,
    /// When another member last left or was declared dead.
    lost: Option<Instant>,
    next_stream: Counter,
    peers: Peers,
    pipes: Pipes,
    settle: Settle,
    rejoin: Rejoin,
    leaving: Leaving,
    stats: Stats,
    logged_topics: BTreeSet<String>,
}

impl Cluster {
    /// Creates a cluster whose only member is this node. It responds to peers from now on, and
    /// contacts them once [`join`](Self::join) is called. The settings should pass
    /// [`Settings::check`].
    pub fn new(now: Now, mut settings: Settings, mut rng: Rng) -> Self {
        if settings.name.is_empty() {
            settings.name = ulid(now, &mut rng);
        }
        let at = now.instant;
        let alive = Alive {
            incarnation: 1,
            node: settings.name.clone(),
            addr: settings.advertise,
            meta: Vec::new(),
            vsn: VSN,
        };
        let mut members = Table::default();
        let me = members.insert(at, &mut rng, &alive);
        let mut cluster = Self {
            name: settings.name.as_str().into(),
            me,
            fanout: (settings.peers.len() / 2).max(3),
            now: at,
            timers: Timers::new(),
            effects: VecDeque::new(),
            members,
            incarnation: 1,
            next_seq: 0,
            health: Health::default(),
            membership: Queue::new(),
            records: Queue::new(),
            bulk: Bulk::default(),
            encoded_batch: None,
            held_ticks: 0,
            gossip_origin: at + random_duration(&mut rng, settings.gossip_interval),
            probe: None,
            probe_missed: false,
            relays: BTreeMap::new(),
            address_checks: BTreeMap::new(),
            exchanges: BTreeMap::new(),
            inline_max: usize::MAX,
            unread: VecDeque::new(),
            reading: None,
            dials: VecDeque::new(),
            transfers: Transfers::default(),
            responded_at: None,
            met_others: false,
            lost: None,
            next_stream: Counter::default(),
            peers: Peers::new(&settings.peers),
            pipes: Pipes::default(),
            settle: Settle::default(),
            rejoin: Rejoin::default(),
            leaving: Leaving::No,
            stats: Stats { secured: settings.tls.then(TlsStats::default), ..Stats::default() },
            logged_topics: BTreeSet::new(),
            settings,
            rng,
        };
        cluster.start(alive);
        cluster
    }

    fn start(&mut self, alive: Alive) {
        let now = self.now;
        let me = self.me;
        self.accept_alive(now, me, alive);
        let first = random_duration(&mut self.rng, self.settings.probe_interval);
        self.arm_every(Timer::Probe, now + first, self.settings.probe_interval);
        self.arm_push_pull(true);
        self.timers.set(Timer::Prune, now + PRUNE_INTERVAL);
        self.timers.set(Timer::Forget, now + peers::FORGET_INTERVAL);
        self.finish(now);
    }

    /// Handles a packet. Poll afterwards.
    pub fn on_datagram(&mut self, now: Instant, from: SocketAddr, bytes: &[u8]) {
        self.now = now;
        self.handle_packet(now, from, bytes);
        self.finish(now);
    }

    /// Handles a stream event. Poll afterwards.
    pub fn on_stream(&mut self, now: Instant, id: StreamId, event: StreamEvent) {
        self.now = now;
        self.handle_stream_event(now, id, event);
        self.finish(now);
    }

    /// Handles the result of an [`Effect::Resolve`]. Poll afterwards.
    pub fn on_resolved(
        &mut self,
        now: Instant,
        id: ResolveId,
        result: Result<Vec<core::net::IpAddr>, String>,
    ) {
        self.now = now;
        self.handle_resolved(now, id, result);
        self.finish(now);
    }

    /// Sends the full state that [`Effect::WantState`] requested: the concatenated records of each
    /// key. Poll afterwards.
    pub fn provide_state(&mut self, now: Instant, id: StreamId, state: &[(&'static str, Vec<u8>)]) {
        self.now = now;
        self.send_state(now, id, state);
        self.finish(now);
    }

    /// Returns the selection of records that [`Effect::WantState`] requests, or `None` if the
    /// stream has ended. [`StateRequest::give`] selects them, on any thread, for
    /// [`give_state`](Self::give_state).
    ///
    /// Unlike [`provide_state`](Self::provide_state), this sends each peer only the records it
    /// lacks, up to the size it accepts, and the remainder later.
    pub fn wanted(&self, id: StreamId) -> Option<StateRequest> {
        self.state_wanted(id)
    }

    /// Sends the records that were [`wanted`](Self::wanted). Poll afterwards.
    pub fn give_state(&mut self, now: Instant, given: StateChunk) {
        self.now = now;
        self.send_selection(now, given);
        self.finish(now);
    }

    /// Fires the timers that are due. Poll afterwards.
    pub fn on_timeout(&mut self, now: Instant) {
        self.now = now;
        while let Some((at, timer)) = self.timers.pop_due(now) {
            self.on_timer(now, at, timer);
        }
        self.finish(now);
    }

    fn on_timer(&mut self, now: Instant, at: Instant, timer: Timer) {
        match timer {
            Timer::Nack(seq) => self.send_nack(seq),
            Timer::RelayEnd(seq) => drop(self.relays.remove(&seq)),
            Timer::ProbeDirect => self.probe_indirectly(now),
            Timer::ProbeEnd => self.end_probe(now),
            Timer::AddressCheck(id) => self.end_address_check(now, id),
            Timer::Suspicion(id) => self.end_suspicion(now, id),
            Timer::Stream(id) => self.end_exchange(now, id, Err(ExchangeError::Timeout)),
            Timer::Probe => {
                self.arm_every(Timer::Probe, at, self.settings.probe_interval);
                self.start_probe(now);
            }
            Timer::Gossip => self.gossip(now),
            Timer::PushPull => self.push_pull(now),
            Timer::Bulk => self.send_bulk(now),
            Timer::Chunk => self.advance_transfers(now),
            Timer::Refresh => self.refresh(now),
            Timer::ResolveAgain => self.resolve_again(now),
            Timer::ResolveEnd => self.end_resolving(now),
            Timer::Reconnect => self.reconnect(now),
            Timer::Forget => self.forget_peers(now),
            Timer::Prune => {
                self.timers.set(Timer::Prune, now + PRUNE_INTERVAL);
                self.stats.pruned.add(self.records.prune(GOSSIP_QUEUE_MAX) as u64);
            }
            Timer::SettlePoll => self.settle_poll(now),
            Timer::SettleEnd => self.settle_end(now),
            Timer::LeaveEnd => self.depart(false),
        }
    }

    /// Takes the next effect; call until it returns `None` after each of the methods above.
    #[must_use = "effects must be carried out"]
    pub fn poll(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// Returns when [`on_timeout`](Self::on_timeout) must be called next.
    pub fn deadline(&self) -> Option<Deadline> {
        self.timers.next_at().map(|at| Deadline { at, reason: Reason::Cluster })
    }

    /// Announces that this node leaves; [`Effect::Departed`] reports that the announcement was
    /// sent, or that `timeout` passed first. The node keeps responding. Poll afterwards.
    ///
    /// Queued records are sent as well, so that the member that takes over knows the last
    /// notifications; Alertmanager loses them.
    ///
    /// If no other member is left, this completes at once; Alertmanager waits for the full timeout.
    pub fn leave(&mut self, now: Instant, timeout: core::time::Duration) {
        self.now = now;
        if self.leaving != Leaving::No {
            return;
        }
        self.leaving = Leaving::Waiting;
        self.timers.set(Timer::LeaveEnd, now + timeout);
        self.announce_leave(now);
        self.finish(now);
    }

    /// Registers a state's key, so that its stream counters exist at zero before the first stream.
    pub fn add_state(&mut self, key: &'static str) {
        self.stats.oversized.entry(key).or_default();
    }

    /// Counts records that the caller rejected, and logs the first rejection. Poll afterwards.
    pub fn refuse_records(&mut self, err: String) {
        self.stats.refused.increase();
        self.log_once("records".into(), Event::GossipRecordRefused { err });
    }

    /// Returns this node's name.
    pub fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// Returns the live members, sorted by name, including suspected ones and this node.
    pub fn members(&self) -> impl Iterator<Item = Peer> {
        self.members
            .by_name()
            .filter(|(_, member)| member.is_live())
            .map(|(_, member)| Peer { name: member.name.clone(), address: member.addr })
    }

    /// Returns the number of live members, including this node.
    pub fn member_count(&self) -> usize {
        self.members.live()
    }

    /// Returns whether peers are configured or another member was ever seen. A failed member may
    /// return.
    pub fn has_company(&self) -> bool {
        self.met_others || !self.settings.peers.is_empty()
    }

    /// Returns whether there are other live members, and none has left or failed since `since`.
    pub fn have_stayed(&self, since: Instant) -> bool {
        self.has_others() && self.lost.is_none_or(|lost| lost < since)
    }

    /// Returns this node's zero-based index among the live members sorted by name, or their number
    /// if this node has left.
    pub fn position(&self) -> usize {
        let mut index = 0;
        for (id, member) in self.members.by_name() {
            if member.is_live() {
                if id == self.me {
                    return index;
                }
                index += 1;
            }
        }
        index
    }

    /// Returns how many peers failed, left or were never reached, and are still tried.
    pub fn failed_peers(&self) -> usize {
        self.peers.failed()
    }

    /// Returns the addresses of the [failed peers](Self::failed_peers).
    pub fn failed_addresses(&self) -> Vec<SocketAddr> {
        self.peers.failed_addresses()
    }

    /// Returns the local health score, 0 (healthy) to 7.
    pub fn health_score(&self) -> u32 {
        self.health.score()
    }

    /// Returns whether the cluster has settled.
    pub fn status(&self) -> Status {
        self.settle.status()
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
        !self.peers.were_tried() || !self.has_state() || self.rejoin.is_pending()
    }

    /// Returns how many members have, or had when they left, state that this node has not received.
    pub fn states_missing(&self) -> usize {
        self.transfers.missing()
    }

    /// Returns how many records wait to be gossiped.
    pub fn queued(&self) -> usize {
        self.records.len() + self.bulk.len()
    }

    /// Returns the counters for metrics.
    pub fn stats(&self) -> &Stats {
        &self.stats
    }

    /// Finishes handling an input: arms the gossip timer if needed, and completes a pending leave.
    fn finish(&mut self, now: Instant) {
        let is_idle =
            self.membership.is_empty() && self.records.is_empty() && !self.bulk.has_work();
        if !is_idle && self.members.len() > 1 && self.timers.get(Timer::Gossip).is_none() {
            self.arm_every(Timer::Gossip, self.gossip_origin, self.settings.gossip_interval);
        }
        if self.leaving == Leaving::Waiting {
            let is_announced = !self.membership.contains(&self.name) && self.is_flushed();
            if is_announced || self.members.live() == 0 {
                self.depart(true);
            }
        }
        self.now = now;
    }

    fn depart(&mut self, is_announced: bool) {
        if self.leaving == Leaving::Waiting {
            self.leaving = Leaving::Done;
            self.timers.clear(Timer::LeaveEnd);
            if !is_announced {
                self.log(Event::LeaveTimedOut {});
            }
            self.effects.push_back(Effect::Departed(is_announced));
        }
    }

    /// Arms a timer for the next point of the grid `origin + k * interval` after now. A late timer
    /// skips points instead of catching up; an interval of zero means never.
    fn arm_every(&mut self, timer: Timer, origin: Instant, interval: core::time::Duration) {
        let step = interval.as_nanos();
        if step == 0 {
            return;
        }
        let passed = u128::from(self.now.as_nanos().saturating_sub(origin.as_nanos()));
        let steps = if self.now < origin { 0 } else { passed / step + 1 };
        let ahead = u64::try_from(steps * step).unwrap_or(u64::MAX);
        self.timers.set(timer, origin + core::time::Duration::from_nanos(ahead));
    }

    fn log(&mut self, event: Event) {
        self.effects.push_back(Effect::Log(event));
    }

    /// Logs an event unless one of the same topic was logged in the last minutes.
    fn log_once(&mut self, topic: String, event: Event) {
        if self.logged_topics.len() < GOSSIP_LOG_TOPICS_MAX && self.logged_topics.insert(topic) {
            self.log(event);
        }
    }

    /// Counts a rejected message, and logs the first one from each sender.
    fn refuse(&mut self, from: SocketAddr, error: &dyn core::fmt::Display) {
        self.stats.refused.increase();
        let event = Event::GossipRefused { address: from.to_string(), err: error.to_string() };
        self.log_once(alloc::format!("refused {}", from.ip()), event);
    }

    fn label(&self) -> &[u8] {
        self.settings.label.as_bytes()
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

// Released names, which new code does not use.
#[deprecated(note = "renamed")]
#[doc(hidden)]
pub use self::{
    RecordInfo as Listed, StateChunk as Given, StateRequest as Wanted, TlsStats as Secured,
};

//! A virtual network of membership instances, cheap enough for a thousand members.
//!
//! One heap holds arrivals and timers. Arrivals come before timers of the same instant, because a
//! runtime also delivers inputs first.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap},
    net::SocketAddr,
    time::Duration,
};

use campana_base::rng::{Rng, Seed, Stream};
use campana_core::{
    id::StreamId,
    time::{Instant, Now, Timestamp},
};
use campana_gossip::{Cluster, Effect, Settings, StreamCommand, StreamEvent};

/// Packets that wait at a member that does not read; the kernel drops more. Linux gives a socket
/// 208 KiB by default and counts 768 bytes for a small packet.
const WAITING_MAX: u32 = 277;

/// The fault of a member. A stall alternates between `stopped` and `running`, starting at a random
/// point of the cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// It neither reads nor sends while stopped, but its timers run: the anomaly of the Lifeguard
    /// paper, which blocks at sending and receiving.
    Blocked {
        /// The duration of each stall.
        stopped: Duration,
        /// The time between stalls.
        running: Duration,
    },
    /// The whole process stalls, including its timers, as on a starved or suspended machine.
    Paused {
        /// The duration of each stall.
        stopped: Duration,
        /// The time between stalls.
        running: Duration,
    },
    /// It loses a share of its inbound and outbound packets. Streams are unaffected, because TCP
    /// retransmits.
    Lossy {
        /// The lost packets per thousand.
        permille: u16,
    },
}

/// A member's fault and the start of its cycle.
#[derive(Clone, Copy, Debug)]
struct ActiveFault {
    fault: Fault,
    since: Instant,
}

impl ActiveFault {
    /// Returns when the member resumes, if it is stalled.
    fn stalled_until(&self, now: Instant) -> Option<Instant> {
        let (Fault::Blocked { stopped, running } | Fault::Paused { stopped, running }) = self.fault
        else {
            return None;
        };
        let round = (stopped + running).as_nanos();
        let into = now.since(self.since).as_nanos() % round;
        let left = stopped.as_nanos().checked_sub(into).filter(|left| *left > 0)?;
        Some(now + Duration::from_nanos(u64::try_from(left).unwrap_or(u64::MAX)))
    }
}

/// A membership event to measure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MemberEvent {
    /// A member considers another one alive.
    Joined {
        /// The observer.
        by: usize,
        /// The member that joined.
        member: usize,
    },
    /// A member considers another one dead.
    Left {
        /// The observer.
        by: usize,
        /// The member that is considered dead.
        member: usize,
    },
    /// A member began to suspect another one.
    Suspected {
        /// The observer.
        by: usize,
    },
    /// A member has settled.
    Settled {
        /// The member.
        by: usize,
    },
}

/// Traffic counters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Sent {
    /// Packets.
    pub(crate) packets: u64,
    /// Their bytes, without the headers of UDP and IP.
    pub(crate) packet_bytes: u64,
    /// Streams opened.
    pub(crate) streams: u64,
    /// Bytes written to streams, without the headers of TCP and IP.
    pub(crate) stream_bytes: u64,
}

impl Sent {
    /// Returns the traffic since `earlier`.
    pub(crate) fn since(self, earlier: Self) -> Self {
        Self {
            packets: self.packets - earlier.packets,
            packet_bytes: self.packet_bytes - earlier.packet_bytes,
            streams: self.streams - earlier.streams,
            stream_bytes: self.stream_bytes - earlier.stream_bytes,
        }
    }
}

#[derive(Debug)]
struct Member {
    cluster: Cluster,
    is_up: bool,
    /// The instant of its timer in the heap.
    wakes: Option<Instant>,
    suspected: u64,
    active_fault: Option<ActiveFault>,
    /// The number of packets that arrived during the current stall.
    waiting: u32,
    side: u8,
}

#[derive(Debug)]
enum Pending {
    Packet { from: SocketAddr, bytes: Vec<u8>, waited: bool },
    Stream(StreamId, StreamEvent),
    Start(Vec<usize>),
    Wake,
}

/// A heap entry, ordered by time, then arrivals before timers, then insertion. The last field is
/// the event's slot in `pending`.
type HeapEntry = (Instant, bool, u64, usize);

/// The other end of a stream, and how long bytes take to it.
#[derive(Clone, Copy, Debug)]
struct End {
    to: usize,
    id: StreamId,
    delay: Duration,
}

/// Members on a virtual network.
#[derive(Debug)]
pub(crate) struct Net {
    members: Vec<Option<Member>>,
    lifeguard: bool,
    now: Instant,
    heap: BinaryHeap<Reverse<HeapEntry>>,
    /// The pending events, by the slots that the heap refers to.
    pending: Vec<Option<(usize, Pending)>>,
    free: Vec<usize>,
    ends: BTreeMap<(usize, StreamId), End>,
    count: u64,
    rng: Rng,
    seed: u64,
    sent: Sent,
    member_events: Vec<(Instant, MemberEvent)>,
}

impl Net {
    /// Makes an empty network; members that start use Lifeguard or plain SWIM.
    pub(crate) fn new(seed: u64, lifeguard: bool) -> Self {
        Self {
            members: Vec::new(),
            lifeguard,
            now: Instant::from_nanos(1_000_000_000),
            heap: BinaryHeap::new(),
            pending: Vec::new(),
            free: Vec::new(),
            ends: BTreeMap::new(),
            count: 0,
            rng: Rng::new(Seed::from_number(seed ^ 0x6d656d62), Stream::Delivery),
            seed,
            sent: Sent::default(),
            member_events: Vec::new(),
        }
    }

    /// Returns the time.
    pub(crate) fn now(&self) -> Instant {
        self.now
    }

    /// Returns the traffic so far.
    pub(crate) fn sent(&self) -> Sent {
        self.sent
    }

    /// Takes the membership events since the last call, in order of time.
    pub(crate) fn take_member_events(&mut self) -> Vec<(Instant, MemberEvent)> {
        std::mem::take(&mut self.member_events)
    }

    /// Returns how many members one considers alive, itself included; 0 before it has started.
    pub(crate) fn view(&self, member: usize) -> usize {
        self.members[member].as_ref().map_or(0, |m| m.cluster.member_count())
    }

    /// Adds a member that starts after `delay` and knows some others by address. Returns its
    /// number.
    pub(crate) fn add(&mut self, delay: Duration, known: Vec<usize>) -> usize {
        let number = self.members.len();
        self.members.push(None);
        self.put(self.now + delay, number, Pending::Start(known));
        number
    }

    /// Returns a random duration below `span`.
    pub(crate) fn draw(&mut self, span: Duration) -> Duration {
        span.mul_f64(self.rng.next_unit())
    }

    /// Crashes a member silently. It keeps its state and is never driven again.
    pub(crate) fn crash(&mut self, member: usize) {
        if let Some(member) = &mut self.members[member] {
            member.is_up = false;
        }
    }

    /// Sets or clears a member's fault. A periodic stall starts at a random point of its cycle.
    pub(crate) fn set_fault(&mut self, member: usize, fault: Option<Fault>) {
        let round = match fault {
            Some(Fault::Blocked { stopped, running } | Fault::Paused { stopped, running }) => {
                stopped + running
            }
            _ => Duration::ZERO,
        };
        let phase = self.draw(round);
        let now = self.now.as_nanos();
        let phase = u64::try_from(phase.as_nanos()).unwrap_or(0).min(now);
        let since = Instant::from_nanos(now - phase);
        if let Some(member) = &mut self.members[member] {
            member.active_fault = fault.map(|fault| ActiveFault { fault, since });
        }
    }

    /// Assigns a member to a side of a partition; only members on the same side reach each other.
    pub(crate) fn set_side(&mut self, member: usize, side: u8) {
        if let Some(member) = &mut self.members[member] {
            member.side = side;
        }
    }

    /// Runs until `end` or the next membership event, and returns whether there was an event.
    pub(crate) fn run_until(&mut self, end: Instant) -> bool {
        while let Some(&Reverse((at, .., slot))) = self.heap.peek() {
            if at > end {
                break;
            }
            self.heap.pop();
            debug_assert!(at >= self.now, "time does not go back");
            self.now = at;
            let Some((to, pending)) = self.pending[slot].take() else { continue };
            self.free.push(slot);
            self.dispatch(to, pending);
            if !self.member_events.is_empty() {
                return true;
            }
        }
        self.now = end;
        false
    }

    fn put(&mut self, at: Instant, to: usize, pending: Pending) {
        self.count += 1;
        let is_timer = matches!(pending, Pending::Wake);
        let slot = self.free.pop().unwrap_or_else(|| {
            self.pending.push(None);
            self.pending.len() - 1
        });
        self.heap.push(Reverse((at, is_timer, self.count, slot)));
        self.pending[slot] = Some((to, pending));
    }

    fn dispatch(&mut self, to: usize, pending: Pending) {
        let now = self.now;
        if let Pending::Start(known) = pending {
            return self.start(to, &known);
        }
        let Some(member) = self.members[to].as_mut().filter(|member| member.is_up) else { return };
        let active_fault = member.active_fault;
        if let Some(until) = active_fault.and_then(|s| s.stalled_until(now)) {
            let is_paused = matches!(active_fault.map(|s| s.fault), Some(Fault::Paused { .. }));
            if !matches!(pending, Pending::Wake) || is_paused {
                return self.defer(until, to, pending);
            }
        }
        match pending {
            Pending::Packet { from, bytes, waited } => {
                member.waiting -= u32::from(waited);
                member.cluster.on_datagram(now, from, &bytes);
            }
            Pending::Stream(id, event) => member.cluster.on_stream(now, id, event),
            Pending::Start(_) => return,
            Pending::Wake => {
                member.wakes = None;
                // The deadline may have moved since this wake-up was scheduled.
                if member.cluster.deadline().is_some_and(|next| next.at <= now) {
                    member.cluster.on_timeout(now);
                }
            }
        }
        self.drain(to);
    }

    /// Defers an event for a stalled member until it resumes.
    fn defer(&mut self, until: Instant, to: usize, mut pending: Pending) {
        let Some(member) = &mut self.members[to] else { return };
        match &mut pending {
            Pending::Packet { waited, .. } if !*waited => {
                if member.waiting >= WAITING_MAX {
                    return;
                }
                *waited = true;
                member.waiting += 1;
            }
            Pending::Wake => member.wakes = Some(until),
            _ => {}
        }
        self.put(until, to, pending);
    }

    fn start(&mut self, number: usize, known: &[usize]) {
        let mut settings = Settings::new(name(number), address(number));
        settings.peers = known.iter().map(|&peer| address(peer).to_string()).collect();
        settings.lifeguard = self.lifeguard;
        let now = Now { instant: self.now, wall: Timestamp::EPOCH };
        let seed = Seed::from_number((self.seed << 20) + number as u64);
        let mut cluster = Cluster::new(now, settings, Rng::new(seed, Stream::Cluster));
        cluster.join(self.now);
        self.members[number] = Some(Member {
            cluster,
            is_up: true,
            wakes: None,
            suspected: 0,
            active_fault: None,
            waiting: 0,
            side: 0,
        });
        self.drain(number);
    }

    /// Executes a member's effects and schedules its next timer.
    fn drain(&mut self, by: usize) {
        let now = self.now;
        while let Some(effect) = self.members[by].as_mut().and_then(|m| m.cluster.poll()) {
            let change = match effect {
                Effect::Datagram { to, bytes } => {
                    self.send(by, to, bytes);
                    continue;
                }
                Effect::Stream(id, command) => {
                    self.command(by, id, command);
                    continue;
                }
                Effect::WantState(id) => {
                    if let Some(member) = &mut self.members[by] {
                        member.cluster.provide_state(now, id, &[]);
                    }
                    continue;
                }
                Effect::Joined(peer) => number(peer.address).map(|m| (m, true)),
                Effect::Left(peer) => number(peer.address).map(|m| (m, false)),
                Effect::Settled => {
                    self.member_events.push((now, MemberEvent::Settled { by }));
                    continue;
                }
                // Every peer is given by address, and nobody owns records.
                _ => continue,
            };
            self.member_events.extend(change.map(|(member, has_joined)| {
                if has_joined {
                    (now, MemberEvent::Joined { by, member })
                } else {
                    (now, MemberEvent::Left { by, member })
                }
            }));
        }
        let Some(member) = &mut self.members[by] else { return };
        let suspected = member.cluster.stats().suspected.0;
        if suspected > member.suspected {
            member.suspected = suspected;
            self.member_events.push((now, MemberEvent::Suspected { by }));
        }
        // After a stall the deadline may have passed; deferred arrivals still come first.
        if let Some(at) = member.cluster.deadline().map(|next| next.at.max(now))
            && member.wakes.is_none_or(|wakes| at < wakes)
        {
            member.wakes = Some(at);
            self.put(at, by, Pending::Wake);
        }
    }

    fn send(&mut self, by: usize, to: SocketAddr, bytes: Vec<u8>) {
        self.sent.packets += 1;
        self.sent.packet_bytes += bytes.len() as u64;
        let Some(to) = self.reach(by, to) else { return };
        if self.is_lost(by) || self.is_lost(to) {
            return;
        }
        let at = self.leaves(by) + self.delay();
        self.put(at, to, Pending::Packet { from: address(by), bytes, waited: false });
    }

    fn is_lost(&mut self, member: usize) -> bool {
        let fault = self.members[member].as_ref().and_then(|m| m.active_fault).map(|s| s.fault);
        let Some(Fault::Lossy { permille }) = fault else { return false };
        self.rng.next_unit() * 1000.0 < f64::from(permille)
    }

    /// Returns when a member's outgoing data is sent: now, or at the end of its stall.
    fn leaves(&self, member: usize) -> Instant {
        let active_fault = self.members[member].as_ref().and_then(|member| member.active_fault);
        active_fault.and_then(|s| s.stalled_until(self.now)).unwrap_or(self.now)
    }

    /// One way takes 0.2 to 2 ms, as within a data centre.
    fn delay(&mut self) -> Duration {
        Duration::from_micros(200) + self.draw(Duration::from_micros(1800))
    }

    fn reach(&self, by: usize, to: SocketAddr) -> Option<usize> {
        let to = number(to)?;
        let other = self.members.get(to)?.as_ref().filter(|member| member.is_up)?;
        let own = self.members[by].as_ref()?;
        (own.side == other.side).then_some(to)
    }

    fn command(&mut self, by: usize, id: StreamId, command: StreamCommand) {
        if let StreamCommand::Open { to } = command {
            self.sent.streams += 1;
            let Some(other) = number(to).filter(|&other| other < self.members.len()) else {
                return;
            };
            if self.members[other].is_none() {
                // The machine is up, but the process has not started yet.
                let at = self.now + self.delay();
                let refused = StreamEvent::Failed("refused".into());
                return self.put(at, by, Pending::Stream(id, refused));
            }
            // An unreachable peer does not respond, so the caller's TCP timeout ends the attempt.
            let Some(to) = self.reach(by, to) else { return };
            self.count += 1;
            let theirs = StreamId::accepted(self.count);
            let delay = self.delay();
            self.ends.insert((by, id), End { to, id: theirs, delay });
            self.ends.insert((to, theirs), End { to: by, id, delay });
            let at = self.leaves(by) + delay;
            let accepted = StreamEvent::Accepted { from: address(by) };
            self.put(at, to, Pending::Stream(theirs, accepted));
            return self.put(at + delay, by, Pending::Stream(id, StreamEvent::Connected));
        }
        let end = match command {
            StreamCommand::Close => self.ends.remove(&(by, id)),
            _ => self.ends.get(&(by, id)).copied(),
        };
        let Some(end) = end else { return };
        if let StreamCommand::Write(bytes) = &command {
            self.sent.stream_bytes += bytes.len() as u64;
        }
        if self.reach(by, address(end.to)).is_none() {
            return;
        }
        let event = match command {
            StreamCommand::Write(bytes) => StreamEvent::Data(bytes),
            _ => StreamEvent::Closed,
        };
        let at = self.leaves(by) + end.delay;
        self.put(at, end.to, Pending::Stream(end.id, event));
    }
}

fn name(number: usize) -> String {
    format!("member-{number:04}")
}

/// Members live in 10.0.0.0/8, by their numbers.
fn address(number: usize) -> SocketAddr {
    let [.., high, low] = number.to_be_bytes();
    SocketAddr::from(([10, 1, high, low], 9094))
}

fn number(address: SocketAddr) -> Option<usize> {
    match address {
        SocketAddr::V4(v4) => {
            let [_, _, high, low] = v4.ip().octets();
            Some(usize::from(high) << 8 | usize::from(low))
        }
        SocketAddr::V6(_) => None,
    }
}

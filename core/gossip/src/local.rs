//! The state that every protocol works on: settings, members, timers, effects and counters.

use alloc::{
    collections::{BTreeSet, VecDeque},
    string::{String, ToString as _},
};
use core::net::SocketAddr;

use campana_base::{
    event::Event,
    id::StreamId,
    protobuf::MESH_RECORD_BYTES_MAX,
    rng::Rng,
    time::{Instant, Now},
    timer::Timers,
};

use crate::{
    clock::WallClock,
    continuity::Continuity,
    formula::Health,
    member::{Member, MemberId, Name, Table},
    memberlist::{Alive, Ping},
    timer::Timer,
    types::{Effect, Settings, Stats, Status, StreamCommand, TlsStats},
};

/// Maximum gossip log topics that are remembered to suppress repeated lines for some minutes.
/// Further topics are only counted.
pub(crate) const GOSSIP_LOG_TOPICS_MAX: usize = 256;

/// The progress of leaving the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Leaving {
    No,
    Waiting,
    Done,
}

/// This node, its view of the members, and its outputs.
#[derive(Debug)]
pub(super) struct Local {
    pub(super) settings: Settings,
    pub(super) name: Name,
    pub(super) me: MemberId,
    pub(super) now: Instant,
    pub(super) clock: WallClock,
    pub(super) rng: Rng,
    pub(super) timers: Timers<Timer>,
    pub(super) effects: VecDeque<Effect>,
    pub(super) members: Table,
    pub(super) incarnation: u32,
    next_seq: u32,
    pub(super) health: Health,
    /// Whether there was ever another member.
    pub(super) met_others: bool,
    /// When another member last left or was declared dead.
    pub(super) lost: Option<Instant>,
    pub(super) continuity: Continuity,
    pub(super) status: Status,
    pub(super) leaving: Leaving,
    pub(super) stats: Stats,
    pub(super) logged_topics: BTreeSet<String>,
}

impl Local {
    /// Creates the state of a node whose only member is itself, as announced in `alive`.
    pub(super) fn new(now: Now, settings: Settings, mut rng: Rng, alive: &Alive) -> Self {
        let clock = WallClock::new(now);
        let now = now.instant;
        let mut members = Table::default();
        let me = members.insert(now, &mut rng, alive);
        Self {
            name: settings.name.as_str().into(),
            me,
            now,
            clock,
            timers: Timers::new(),
            effects: VecDeque::new(),
            members,
            incarnation: 1,
            next_seq: 0,
            health: Health::default(),
            met_others: false,
            lost: None,
            continuity: Continuity::new(now),
            status: Status::Settling,
            leaving: Leaving::No,
            stats: Stats { secured: settings.tls.then(TlsStats::default), ..Stats::default() },
            logged_topics: BTreeSet::new(),
            settings,
            rng,
        }
    }

    /// Arms a timer for the next point of the grid `origin + k * interval` after now. A late timer
    /// skips points instead of catching up; an interval of zero means never.
    pub(super) fn arm_every(
        &mut self,
        timer: Timer,
        origin: Instant,
        interval: core::time::Duration,
    ) {
        let step = interval.as_nanos();
        if step == 0 {
            return;
        }
        let passed = u128::from(self.now.as_nanos().saturating_sub(origin.as_nanos()));
        let steps = if self.now < origin { 0 } else { passed / step + 1 };
        let ahead = u64::try_from(steps * step).unwrap_or(u64::MAX);
        self.timers.set(timer, origin + core::time::Duration::from_nanos(ahead));
    }

    pub(super) fn log(&mut self, event: Event) {
        self.effects.push_back(Effect::Log(event));
    }

    /// Logs an event unless one of the same topic was logged in the last minutes.
    pub(super) fn log_once(&mut self, topic: String, event: Event) {
        if self.logged_topics.len() < GOSSIP_LOG_TOPICS_MAX && self.logged_topics.insert(topic) {
            self.log(event);
        }
    }

    /// Counts a rejected message, and logs the first one from each sender.
    pub(super) fn refuse(&mut self, from: SocketAddr, error: &dyn core::fmt::Display) {
        self.stats.refused.increase();
        let event = Event::GossipRefused { address: from.to_string(), err: error.to_string() };
        self.log_once(alloc::format!("refused {}", from.ip()), event);
    }

    /// Logs a record that is too large for any member. Sending it would fail its whole message.
    pub(super) fn log_too_large(&mut self, key: &'static str, record: String, bytes: usize) {
        let topic = alloc::format!("large {key} {record}");
        let bytes = bytes as u64;
        let limit = MESH_RECORD_BYTES_MAX as u64;
        self.log_once(topic, Event::RecordTooLarge { key: key.into(), record, bytes, limit });
    }

    /// Returns the label of packets and streams.
    pub(super) fn label(&self) -> &[u8] {
        self.settings.label.as_bytes()
    }

    pub(super) fn command(&mut self, id: StreamId, command: StreamCommand) {
        self.effects.push_back(Effect::Stream(id, command));
    }

    /// Updates the TLS transport's counters, if TLS is enabled.
    pub(super) fn count_tls(&mut self, count: impl FnOnce(&mut TlsStats)) {
        if let Some(secured) = &mut self.stats.secured {
            count(secured);
        }
    }

    /// Returns whether there is another live member.
    pub(super) fn has_others(&self) -> bool {
        let me = self.members.get(self.me).is_some_and(Member::is_live);
        self.members.live() > usize::from(me)
    }

    /// Returns this node's zero-based index among the live members sorted by name, or their number
    /// if this node has left.
    pub(super) fn own_position(&self) -> usize {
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

    /// Finds the member that listens on an address.
    pub(super) fn member_at(&self, addr: SocketAddr) -> Option<(MemberId, &Member)> {
        self.members.iter().find(|(_, member)| member.addr == addr && member.is_live())
    }

    /// Returns whether a ping to `node` is addressed to this node; an empty name matches any node.
    pub(super) fn is_me(&self, node: &str) -> bool {
        node.is_empty() || *node == *self.name
    }

    /// Creates a ping from this node.
    pub(super) fn ping(&self, seq: u32, node: &str) -> Ping {
        Ping {
            seq_no: seq,
            node: node.into(),
            source: Some(self.settings.advertise),
            source_node: self.name.to_string(),
        }
    }

    pub(super) fn take_seq(&mut self) -> u32 {
        self.next_seq = self.next_seq.wrapping_add(1);
        self.next_seq
    }
}

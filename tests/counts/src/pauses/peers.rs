//! Two cluster members on a network without latency. The first has a large state; the second joins
//! with no state, or rejoins with a stale one.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    time::Duration,
};

use campana_core::{
    engine::{Input, Output},
    id::StreamId,
    time::Instant,
};
use campana_gossip::{StreamCommand, StreamEvent};

use super::{LargeNode, Meter, Size, Worker};

/// Returns a member's gossip address.
pub(super) fn address(member: usize) -> SocketAddr {
    (Ipv4Addr::new(10, 0, 0, 1 + member as u8), 9094).into()
}

/// How the second member joins the first.
#[derive(Clone, Copy, Debug)]
pub enum JoinKind {
    /// It joins with no state.
    Joins,
    /// It rejoins after an hour, in which a quarter of the notification log has changed.
    Returns,
}

/// Both cases, with their operation names.
pub const JOIN_KINDS: [(&str, JoinKind); 2] =
    [("peer-joins", JoinKind::Joins), ("peer-returns", JoinKind::Returns)];

/// Two members.
#[derive(Debug)]
pub struct Pair {
    members: [LargeNode; 2],
    /// Maps a member's stream to the id that the other member has for it.
    streams: BTreeMap<(usize, StreamId), StreamId>,
    accepted: u64,
}

impl Pair {
    /// Creates a member of this size, and another that is about to join it.
    pub fn new(meeting: JoinKind, size: Size, worker: fn() -> Worker) -> Self {
        let nothing = Size::of(0);
        let other = match meeting {
            JoinKind::Joins => nothing,
            JoinKind::Returns => Size { records: size.records, stale: size.records / 4, ..nothing },
        };
        let members = [LargeNode::member(size, 0, worker()), LargeNode::member(other, 1, worker())];
        Self { members, streams: BTreeMap::new(), accepted: 0 }
    }

    /// Runs until both members have the same notification log. The meter measures both.
    pub fn meet(&mut self, meter: Meter<'_>) {
        let end = self.members[0].now.instant + Duration::from_secs(3600);
        while self.members[0].node.nflog().iter().ne(self.members[1].node.nflog().iter()) {
            let deadlines = self.members.iter().filter_map(|it| it.node.deadline());
            let next = deadlines.map(|it| it.at).min().expect("members meet now and then");
            assert!(next < end, "their logs still differ after an hour");
            self.play(next, meter);
        }
    }

    fn play(&mut self, at: Instant, meter: Meter<'_>) {
        let now = at.max(self.members[0].now.instant);
        self.members.iter_mut().for_each(|it| it.set(now));
        loop {
            for member in &mut self.members {
                member.settle(meter);
            }
            let sent = self.members.each_mut().map(|it| std::mem::take(&mut it.sent));
            if sent.iter().all(Vec::is_empty) {
                return;
            }
            for (from, outputs) in sent.into_iter().enumerate() {
                outputs.into_iter().for_each(|output| self.carry(from, output));
            }
        }
    }

    /// Delivers one member's output to the other.
    fn carry(&mut self, from: usize, output: Output) {
        let to = 1 - from;
        let (own, other) = match output {
            Output::Datagram { bytes, .. } => {
                (None, Some(Input::Datagram { from: address(from), bytes }))
            }
            Output::Resolve(id, host) => {
                let ip: Result<IpAddr, _> = host.parse();
                (Some(Input::Resolved(id, ip.map(|ip| vec![ip]).map_err(|e| e.to_string()))), None)
            }
            Output::Stream(id, StreamCommand::Open { .. }) => {
                let there = StreamId::accepted(self.accepted);
                self.accepted += 1;
                self.streams.extend([((from, id), there), ((to, there), id)]);
                let accepted = StreamEvent::Accepted { from: address(from) };
                let connected = Input::Stream(id, StreamEvent::Connected);
                (Some(connected), Some(Input::Stream(there, accepted)))
            }
            Output::Stream(id, command) => {
                let Some(&there) = self.streams.get(&(from, id)) else { return };
                let events = match command {
                    // Split the data as reads from a socket would.
                    StreamCommand::Write(bytes) => {
                        bytes.chunks(64 << 10).map(|it| StreamEvent::Data(it.to_vec())).collect()
                    }
                    _ => vec![StreamEvent::Closed],
                };
                let inputs = events.into_iter().map(|event| Input::Stream(there, event));
                return self.members[to].inputs.extend(inputs);
            }
            _ => (None, None),
        };
        self.members[from].inputs.extend(own);
        self.members[to].inputs.extend(other);
    }
}

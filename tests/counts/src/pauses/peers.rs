//! Two members of a cluster, and what travels between them at once: one knows a lot, the other one
//! nothing when it joins, or what it knew before it was away.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    time::Duration,
};

use campana_core::{
    cluster::{StreamCommand, StreamEvent},
    id::StreamId,
    node::{Input, Output},
    time::Instant,
};

use super::{Crowd, Meter, Size, Worker};

/// Returns where a member is.
pub(super) fn address(member: usize) -> SocketAddr {
    (Ipv4Addr::new(10, 0, 0, 1 + member as u8), 9094).into()
}

/// How the second member comes to the first.
#[derive(Clone, Copy, Debug)]
pub enum Meeting {
    /// It knows nothing.
    Joins,
    /// It was away for an hour, in which a quarter of the log has changed.
    Returns,
}

/// Both ways, with their names.
pub const MEETINGS: [(&str, Meeting); 2] =
    [("peer-joins", Meeting::Joins), ("peer-returns", Meeting::Returns)];

/// Two members.
#[derive(Debug)]
pub struct Pair {
    members: [Crowd; 2],
    /// What the other side calls a stream of a member.
    streams: BTreeMap<(usize, StreamId), StreamId>,
    accepted: u64,
}

impl Pair {
    /// Makes a member that knows so much, and one that is about to meet it.
    pub fn new(meeting: Meeting, size: Size, worker: fn() -> Worker) -> Self {
        let nothing = Size::of(0);
        let other = match meeting {
            Meeting::Joins => nothing,
            Meeting::Returns => Size { records: size.records, stale: size.records / 4, ..nothing },
        };
        let members = [Crowd::member(size, 0, worker()), Crowd::member(other, 1, worker())];
        Self { members, streams: BTreeMap::new(), accepted: 0 }
    }

    /// Lets time pass until the second one knows the log of the first one. The meter is for both.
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

    /// Brings to the other member what one of them sent.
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
                    // As they are read from a socket.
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

//! Simulated TCP streams between hosts. Segments keep their order, and a partition delays them
//! until a timeout.

use std::collections::{BTreeMap, VecDeque};

use campana_core::{id::StreamId, time::Instant};

use crate::host::HostId;

/// One side of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Dialer,
    Listener,
}

impl Side {
    pub(crate) const fn other(self) -> Self {
        match self {
            Self::Dialer => Self::Listener,
            Self::Listener => Self::Dialer,
        }
    }
}

/// A segment in transit to one side.
#[derive(Debug)]
pub(crate) enum Segment {
    Open,
    Opened,
    Data(Vec<u8>),
    Close,
    Fail(&'static str),
}

/// A side of a connection, as the network sees it.
#[derive(Debug)]
pub(crate) struct End {
    pub(crate) host: HostId,
    pub(crate) run: u32,
    /// The node's id for the stream; `None` until it is accepted.
    pub(crate) id: Option<StreamId>,
    /// Whether the node has closed its side.
    pub(crate) has_closed: bool,
    /// The segments in transit to this side.
    inbound: VecDeque<Segment>,
    /// When the last of them arrives.
    last_at: Instant,
    /// Since when a fault has blocked this side.
    pub(crate) stuck_since: Option<Instant>,
}

impl End {
    fn new(host: HostId, run: u32, id: Option<StreamId>, now: Instant) -> Self {
        Self {
            host,
            run,
            id,
            has_closed: false,
            inbound: VecDeque::new(),
            last_at: now,
            stuck_since: None,
        }
    }
}

/// A connection.
#[derive(Debug)]
pub(crate) struct Connection {
    dialer: End,
    listener: End,
}

impl Connection {
    pub(crate) fn end(&mut self, side: Side) -> &mut End {
        match side {
            Side::Dialer => &mut self.dialer,
            Side::Listener => &mut self.listener,
        }
    }

    /// Queues a segment for one side, after those in transit, and returns when it arrives.
    pub(crate) fn put(&mut self, to: Side, segment: Segment, at: Instant) -> Instant {
        let end = self.end(to);
        end.inbound.push_back(segment);
        end.last_at = end.last_at.max(at);
        end.last_at
    }

    pub(crate) fn take(&mut self, to: Side) -> Option<Segment> {
        self.end(to).inbound.pop_front()
    }
}

/// All connections.
#[derive(Debug, Default)]
pub(crate) struct Streams {
    connections: BTreeMap<u64, Connection>,
    sides: BTreeMap<(HostId, u32, StreamId), (u64, Side)>,
    count: u64,
    accepted: u64,
}

impl Streams {
    pub(crate) fn dial(
        &mut self,
        from: (HostId, u32, StreamId),
        to: (HostId, u32),
        now: Instant,
    ) -> u64 {
        self.count += 1;
        let (host, run, id) = from;
        self.sides.insert(from, (self.count, Side::Dialer));
        let dialer = End::new(host, run, Some(id), now);
        let listener = End::new(to.0, to.1, None, now);
        self.connections.insert(self.count, Connection { dialer, listener });
        self.count
    }

    /// Accepts a connection, and returns the stream id of the listener's side.
    pub(crate) fn accept(&mut self, number: u64, run: u32) -> Option<StreamId> {
        let connection = self.connections.get_mut(&number)?;
        self.accepted += 1;
        let id = StreamId::accepted(self.accepted);
        connection.listener.id = Some(id);
        connection.listener.run = run;
        self.sides.insert((connection.listener.host, run, id), (number, Side::Listener));
        Some(id)
    }

    pub(crate) fn find(&self, host: HostId, run: u32, id: StreamId) -> Option<(u64, Side)> {
        self.sides.get(&(host, run, id)).copied()
    }

    pub(crate) fn get(&mut self, number: u64) -> Option<&mut Connection> {
        self.connections.get_mut(&number)
    }

    pub(crate) fn remove(&mut self, number: u64) {
        let Some(connection) = self.connections.remove(&number) else { return };
        for end in [connection.dialer, connection.listener] {
            if let Some(id) = end.id {
                self.sides.remove(&(end.host, end.run, id));
            }
        }
    }

    /// Returns the connections that a host has, with its side.
    pub(crate) fn of(&self, host: HostId, run: u32) -> Vec<(u64, Side)> {
        let first = StreamId(0);
        let last = StreamId(u64::MAX);
        self.sides.range((host, run, first)..=(host, run, last)).map(|(_, &place)| place).collect()
    }
}

//! Streams: full exchanges, TCP pings, and records too large or too many for packets. A stream
//! carries at most one message each way and then ends. With TLS, packets travel on streams too.

use alloc::{
    collections::{BTreeMap, VecDeque},
    vec::Vec,
};
use core::net::SocketAddr;

use campana_base::{
    id::{Counter, StreamId, WorkId, WorkOwner},
    time::Instant,
};

use crate::{
    error::ExchangeError,
    inbound::{Inbound, Unread},
    local::Local,
    member::Name,
    memberlist::{
        StreamError, StreamMessage, StreamReader, encode_stream, stream::GOSSIP_PACKED_BYTES_MAX,
    },
    payload::{Frame, FrameCursor},
    purpose::Kind,
    timer::Timer,
    tls::{GOSSIP_PIPES_MAX, Pipes},
    types::{Effect, StreamCommand},
};

/// Maximum total bytes buffered for incomplete streams from peers: two of the largest. A stream
/// that would exceed the limit is closed.
pub(crate) const GOSSIP_HELD_BYTES_MAX: usize = 2 * GOSSIP_PACKED_BYTES_MAX;

/// Maximum concurrent inbound gossip streams; further ones are closed immediately.
pub const GOSSIP_STREAMS_MAX: usize = 512;

/// A response larger than this shows that a peer was sending its state, rather than an unrelated
/// server sending an error.
const STATE_BEGUN_BYTES: usize = 64 << 10;

/// A stream that is open, or being opened.
#[derive(Debug)]
pub(super) struct Exchange {
    pub(super) peer: SocketAddr,
    pub(super) began: Instant,
    pub(super) inbound: Inbound,
    /// Whether the peer began to send its state.
    pub(super) has_begun: bool,
    /// Whether the local state, or a chunk of it, was written.
    pub(super) is_state_sent: bool,
    /// The cursor after which the local state continues, if the peer got only part of it.
    pub(super) next: Option<FrameCursor>,
    pub(super) kind: Kind,
}

impl Exchange {
    const fn new(began: Instant, peer: SocketAddr, reader: StreamReader, kind: Kind) -> Self {
        Self {
            peer,
            began,
            inbound: Inbound::new(reader),
            has_begun: false,
            is_state_sent: false,
            next: None,
            kind,
        }
    }

    /// Returns whether the peer may close the stream without a response.
    pub(super) const fn may_close(&self) -> bool {
        match self.kind {
            Kind::Records(_) | Kind::Framed(_) => true,
            Kind::ChunkPush(_) => self.is_state_sent,
            _ => false,
        }
    }
}

/// The streams that are open, or being opened.
#[derive(Debug)]
pub(super) struct Streams {
    pub(super) exchanges: BTreeMap<StreamId, Exchange>,
    /// The maximum size in bytes of a message that is decoded inline.
    pub(super) inline_max: usize,
    /// Streams with larger messages, which wait to be decoded on a worker.
    unread: VecDeque<StreamId>,
    pub(super) reading: Option<WorkId>,
    next_stream: Counter,
    pub(super) pipes: Pipes,
}

impl Streams {
    pub(super) fn new() -> Self {
        Self {
            exchanges: BTreeMap::new(),
            inline_max: usize::MAX,
            unread: VecDeque::new(),
            reading: None,
            next_stream: Counter::default(),
            pipes: Pipes::default(),
        }
    }

    pub(super) fn accept(
        &mut self,
        local: &mut Local,
        now: Instant,
        id: StreamId,
        from: SocketAddr,
    ) {
        // With TLS the members' packets have connections of their own.
        let (kind, limit) = if local.settings.tls {
            (Kind::Framed(Vec::new()), GOSSIP_STREAMS_MAX + GOSSIP_PIPES_MAX)
        } else {
            (Kind::Served, GOSSIP_STREAMS_MAX)
        };
        if self.exchanges.range(StreamId::accepted(0)..).count() >= limit {
            local.stats.limited.increase();
            return local.command(id, StreamCommand::Close);
        }
        local.timers.set(Timer::Stream(id), now + local.settings.tcp_timeout);
        let reader = StreamReader::new(local.label());
        self.exchanges.insert(id, Exchange::new(now, from, reader, kind));
    }

    /// Opens a stream, which ends at the TCP timeout at the latest.
    pub(super) fn open(
        &mut self,
        local: &mut Local,
        now: Instant,
        to: SocketAddr,
        kind: Kind,
    ) -> StreamId {
        let id = StreamId(self.next_stream.next());
        local.timers.set(Timer::Stream(id), now + local.settings.tcp_timeout);
        // The side that accepted sends no label.
        let reader = StreamReader::new(&[]);
        self.exchanges.insert(id, Exchange::new(now, to, reader, kind));
        local.command(id, StreamCommand::Open { to });
        id
    }

    /// Opens a TCP ping that ends with the probe it belongs to.
    pub(super) fn open_ping(
        &mut self,
        local: &mut Local,
        to: SocketAddr,
        name: Name,
        seq: u32,
        ends: Instant,
    ) -> StreamId {
        let now = local.now;
        let id = self.open(local, now, to, Kind::Ping(seq, name));
        local.timers.set(Timer::Stream(id), ends);
        id
    }

    /// Closes a stream without handling its result.
    pub(super) fn drop_exchange(&mut self, local: &mut Local, id: StreamId) -> Option<Exchange> {
        let exchange = self.exchanges.remove(&id)?;
        local.timers.clear(Timer::Stream(id));
        self.unread.retain(|unread| *unread != id);
        local.command(id, StreamCommand::Close);
        if matches!(exchange.kind, Kind::Pipe) {
            self.pipes.forget_pipe(exchange.peer);
        }
        Some(exchange)
    }

    /// Buffers an incomplete message, or fails if the total buffer limit is exceeded.
    pub(super) fn hold(&mut self, local: &mut Local, id: StreamId) -> Result<(), ExchangeError> {
        let held: usize = self.exchanges.values().map(|exchange| exchange.inbound.held()).sum();
        let Some(exchange) = self.exchanges.get_mut(&id) else { return Ok(()) };
        exchange.has_begun |= exchange.inbound.held() > STATE_BEGUN_BYTES;
        if exchange.inbound.is_behind() && !self.unread.contains(&id) {
            self.unread.push_back(id);
        }
        if held > GOSSIP_HELD_BYTES_MAX {
            local.stats.limited.increase();
            return Err(ExchangeError::BufferLimit);
        }
        Ok(())
    }

    /// Takes the next input to decode on a worker, unless one is being decoded.
    pub(super) fn lend_unread(&mut self, ids: &mut Counter) -> Option<(WorkId, Unread)> {
        while self.reading.is_none() {
            let id = self.unread.pop_front()?;
            if let Some(unread) = self.exchanges.get_mut(&id).and_then(|it| it.inbound.lend(id)) {
                let work = WorkId::of(WorkOwner::Cluster, ids.next());
                return Some((*self.reading.insert(work), unread));
            }
        }
        None
    }

    /// Reports a decoding error to the peer, as Alertmanager does, unless the peer belongs to
    /// another cluster.
    pub(super) fn on_stream_error(&mut self, local: &mut Local, id: StreamId, error: &StreamError) {
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        exchange.has_begun |= error.is_too_large();
        if !matches!(error, StreamError::Label(_)) && matches!(exchange.kind, Kind::Served) {
            let text = alloc::format!("{error}");
            let bytes = encode_stream(&[], &StreamMessage::Err(text));
            local.command(id, StreamCommand::Write(bytes));
        }
    }

    /// Sends a packet as a datagram or, with TLS, in a frame.
    pub(super) fn send_packet(&mut self, local: &mut Local, to: SocketAddr, bytes: Vec<u8>) {
        if !local.settings.tls {
            return local.effects.push_back(Effect::Datagram { to, bytes });
        }
        let now = local.now;
        if self.pipes.is_backing_off(now, to) {
            return;
        }
        if !self.pipes.contains(to) {
            self.open_pipe(local, now, to);
        }
        self.pipes.send_frame(local, now, to, &bytes);
    }

    fn open_pipe(&mut self, local: &mut Local, now: Instant, to: SocketAddr) {
        if let Some(id) = self.pipes.to_evict() {
            self.drop_exchange(local, id);
        }
        let id = self.open(local, now, to, Kind::Pipe);
        self.pipes.insert(now, to, id);
    }

    /// Handles an established outbound connection: a pipe sends its queued frames, and a stream
    /// sends its stream frame.
    pub(super) fn on_tls_connected(&mut self, local: &mut Local, id: StreamId) {
        let Some(exchange) = self.exchanges.get(&id) else { return };
        let mut frames = Vec::new();
        if matches!(exchange.kind, Kind::Pipe) {
            // It stays open from here on.
            local.timers.clear(Timer::Stream(id));
            frames = self.pipes.on_open(exchange.peer);
        } else {
            local.count_tls(|secured| secured.streams_sent.increase());
            let mut frame = Vec::new();
            Frame::Stream.encode(&mut frame);
            frames.push(frame);
        }
        let writes =
            frames.into_iter().map(|frame| Effect::Stream(id, StreamCommand::Write(frame)));
        local.effects.extend(writes);
    }

    /// Counts a failed TLS connection.
    pub(super) fn count_failure(&mut self, local: &mut Local, id: StreamId) {
        let Some(exchange) = self.exchanges.get(&id) else { return };
        let is_pipe = matches!(exchange.kind, Kind::Pipe);
        let is_theirs =
            matches!(exchange.kind, Kind::Framed(_) | Kind::Served | Kind::Responding(_));
        local.count_tls(|secured| match (is_theirs, is_pipe) {
            (true, _) => secured.read_errors.increase(),
            (_, true) => secured.packet_errors.increase(),
            (_, false) => secured.stream_errors.increase(),
        });
    }
}

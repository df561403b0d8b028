//! Streams: full exchanges, TCP pings, and records too large or too many for packets. A stream
//! carries at most one message each way and then ends.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};
use core::net::SocketAddr;

use super::{
    Cluster, Effect, Leaving, StreamCommand, StreamEvent, Timer,
    bulk::{Batch, EncodedBatch},
    digest::Digest,
    error::ExchangeError,
    formula::push_pull_interval,
    inbound::{Inbound, Message, Outcome, Parts, PeerState, Read, Unread},
    member::{Name, random_duration},
    part,
    purpose::{Dial, Kind, SyncReason},
    state::{StateChunk, StateMessage, StateRequest},
    transfer::{InboundSync, OutboundSync},
    types::Source,
};
use crate::{
    event::Event,
    id::{Counter, StreamId, WorkId},
    limits::{
        GOSSIP_BULK_STREAMS_MAX, GOSSIP_DIALS_MAX, GOSSIP_HELD_BYTES_MAX, GOSSIP_INBOUND_SYNCS_MAX,
        GOSSIP_PIPES_MAX, GOSSIP_STREAMS_MAX,
    },
    time::Instant,
    wire::{
        gossip::{FrameCursor, Outline},
        memberlist::{
            Ack, NodeState, PushNode, PushPull, StreamError, StreamMessage, StreamReader,
            encode_stream,
        },
    },
};

/// A response larger than this shows that a peer was sending its state, rather than an unrelated
/// server sending an error.
const STATE_BEGUN_BYTES: usize = 64 << 10;

/// Encodes the stream of a batch.
fn write(label: &[u8], batch: &Batch) -> EncodedBatch {
    let message = part::encode(batch.key, &batch.data);
    let part_bytes = message.len();
    let bytes = encode_stream(label, &StreamMessage::User(message));
    EncodedBatch { key: batch.key, data: batch.data.clone(), part_bytes, bytes }
}

/// A stream that is open, or being opened.
#[derive(Debug)]
pub(super) struct Exchange {
    pub(super) peer: SocketAddr,
    began: Instant,
    inbound: Inbound,
    /// Whether the peer began to send its state.
    has_begun: bool,
    /// Whether the local state, or a chunk of it, was written.
    is_state_sent: bool,
    /// The cursor after which the local state continues, if the peer got only part of it.
    next: Option<FrameCursor>,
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
    const fn may_close(&self) -> bool {
        match self.kind {
            Kind::Records(_) | Kind::Framed(_) => true,
            Kind::ChunkPush(_) => self.is_state_sent,
            _ => false,
        }
    }
}

impl Cluster {
    pub(super) fn handle_stream_event(&mut self, now: Instant, id: StreamId, event: StreamEvent) {
        if let StreamEvent::Accepted { from } = event {
            return self.accept(now, id, from);
        }
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        match event {
            StreamEvent::Accepted { .. } => {}
            StreamEvent::Connected => {
                if self.settings.tls {
                    self.on_tls_connected(id);
                }
                self.on_connected(id);
            }
            StreamEvent::Data(bytes) if matches!(exchange.kind, Kind::Framed(_)) => {
                self.handle_frames(now, id, &bytes);
            }
            StreamEvent::Data(bytes) => {
                let outcome = exchange.inbound.push(&bytes, self.inline_max);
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
                self.count_failure(id);
                self.end_exchange(now, id, Err(ExchangeError::Transport(error)));
            }
        }
    }

    /// Leaves messages larger than `bytes` to [`next_unread`](Self::next_unread).
    #[doc(hidden)]
    pub fn set_inline_max(&mut self, bytes: usize) {
        self.inline_max = bytes;
    }

    /// Takes the next input to decode on a worker, unless one is being decoded.
    #[doc(hidden)]
    pub fn next_unread(&mut self, ids: &mut Counter) -> Option<(WorkId, Unread)> {
        while self.reading.is_none() {
            let id = self.unread.pop_front()?;
            if let Some(unread) = self.exchanges.get_mut(&id).and_then(|it| it.inbound.lend(id)) {
                return Some((*self.reading.insert(WorkId(ids.next())), unread));
            }
        }
        None
    }

    /// Handles the result of decoding on a worker. Poll afterwards.
    #[doc(hidden)]
    pub fn on_read(&mut self, now: Instant, read: Read) {
        self.now = now;
        self.reading = None;
        let id = read.stream;
        if let Some(exchange) = self.exchanges.get_mut(&id) {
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
    #[doc(hidden)]
    pub fn on_read_lost(&mut self, work: WorkId) -> bool {
        self.reading.take_if(|reading| *reading == work).is_some()
    }

    fn handle_outcome(&mut self, now: Instant, id: StreamId, outcome: Outcome) {
        match outcome {
            None => self.hold(now, id),
            Some(Ok(message)) => self.on_stream_message(now, id, message),
            Some(Err(error)) => self.on_stream_error(now, id, error),
        }
    }

    /// Buffers an incomplete message, or ends its stream if the total buffer limit is exceeded.
    fn hold(&mut self, now: Instant, id: StreamId) {
        let held: usize = self.exchanges.values().map(|exchange| exchange.inbound.held()).sum();
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        exchange.has_begun |= exchange.inbound.held() > STATE_BEGUN_BYTES;
        if exchange.inbound.is_behind() && !self.unread.contains(&id) {
            self.unread.push_back(id);
        }
        if held > GOSSIP_HELD_BYTES_MAX {
            self.stats.limited.increase();
            self.end_exchange(now, id, Err(ExchangeError::BufferLimit));
        }
    }

    fn accept(&mut self, now: Instant, id: StreamId, from: SocketAddr) {
        // With TLS the members' packets have connections of their own.
        let (kind, limit) = if self.settings.tls {
            (Kind::Framed(Vec::new()), GOSSIP_STREAMS_MAX + GOSSIP_PIPES_MAX)
        } else {
            (Kind::Served, GOSSIP_STREAMS_MAX)
        };
        if self.exchanges.range(StreamId::accepted(0)..).count() >= limit {
            self.stats.limited.increase();
            return self.command(id, StreamCommand::Close);
        }
        self.timers.set(Timer::Stream(id), now + self.settings.tcp_timeout);
        let reader = StreamReader::new(self.label());
        self.exchanges.insert(id, Exchange::new(now, from, reader, kind));
    }

    /// Opens a stream, which ends at the TCP timeout at the latest.
    pub(super) fn open(&mut self, now: Instant, to: SocketAddr, kind: Kind) -> StreamId {
        let id = StreamId(self.next_stream.next());
        self.timers.set(Timer::Stream(id), now + self.settings.tcp_timeout);
        // The side that accepted sends no label.
        let reader = StreamReader::new(&[]);
        self.exchanges.insert(id, Exchange::new(now, to, reader, kind));
        self.command(id, StreamCommand::Open { to });
        id
    }

    /// Opens a TCP ping that ends with the probe it belongs to.
    pub(super) fn open_ping(
        &mut self,
        to: SocketAddr,
        name: Name,
        seq: u32,
        ends: Instant,
    ) -> StreamId {
        let now = self.now;
        let id = self.open(now, to, Kind::Ping(seq, name));
        self.timers.set(Timer::Stream(id), ends);
        id
    }

    fn on_connected(&mut self, id: StreamId) {
        let Some(exchange) = self.exchanges.get(&id) else { return };
        let message = match &exchange.kind {
            Kind::Framed(_) | Kind::Pipe | Kind::Served | Kind::Responding(_) => return,
            Kind::Sync(_) | Kind::ChunkPush(_) => {
                return self.want_state(id);
            }
            Kind::Ping(seq, name) => StreamMessage::Ping(self.ping(*seq, name)),
            Kind::Records(batch) => {
                let encoded_batch = match self.encoded_batch.take() {
                    Some(same) if same.key == batch.key && same.data == batch.data => same,
                    _ => write(self.settings.label.as_bytes(), batch),
                };
                self.stats.updates_sent.add(encoded_batch.part_bytes);
                self.command(id, StreamCommand::Write(encoded_batch.bytes.clone()));
                self.encoded_batch = Some(encoded_batch);
                return;
            }
        };
        let bytes = encode_stream(self.label(), &message);
        self.command(id, StreamCommand::Write(bytes));
    }

    fn on_stream_message(&mut self, now: Instant, id: StreamId, message: Message) {
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        let peer = exchange.peer;
        let result = match (&exchange.kind, message) {
            (Kind::Served, Message::Other(StreamMessage::Ping(ping))) => {
                if self.is_me(&ping.node) {
                    let ack = Ack { seq_no: ping.seq_no, payload: Vec::new() };
                    let bytes = encode_stream(&[], &StreamMessage::Ack(ack));
                    self.command(id, StreamCommand::Write(bytes));
                    Ok(())
                } else {
                    Err(ExchangeError::MisdirectedPing)
                }
            }
            (Kind::Served, Message::Other(StreamMessage::User(bytes))) => {
                self.on_update(peer, &bytes, Source::Stream);
                Ok(())
            }
            (Kind::Served, Message::State(theirs)) => {
                exchange.kind = Kind::Responding(theirs);
                let is_responding = |e: &&Exchange| matches!(e.kind, Kind::Responding(_));
                if self.exchanges.values().filter(is_responding).count() <= GOSSIP_INBOUND_SYNCS_MAX
                {
                    return self.want_state(id);
                }
                self.stats.limited.increase();
                Err(ExchangeError::ConcurrencyLimit)
            }
            (Kind::Sync(reason), Message::State(theirs)) => {
                let reason = *reason;
                let next = exchange.next;
                self.merge_response(now, OutboundSync { peer, reason, next }, theirs)
            }
            (Kind::Ping(seq, _), Message::Other(StreamMessage::Ack(ack))) if *seq == ack.seq_no => {
                self.on_tcp_ack(ack.seq_no);
                Ok(())
            }
            (Kind::Sync(_), Message::Other(StreamMessage::Err(error))) => {
                Err(ExchangeError::Remote(error))
            }
            _ => Err(ExchangeError::UnexpectedMessage),
        };
        self.end_exchange(now, id, result);
    }

    /// Reports a decoding error to the peer, as Alertmanager does, unless the peer belongs to
    /// another cluster.
    fn on_stream_error(&mut self, now: Instant, id: StreamId, error: StreamError) {
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        exchange.has_begun |= error.is_too_large();
        if !matches!(error, StreamError::Label(_)) && matches!(exchange.kind, Kind::Served) {
            let text = alloc::format!("{error}");
            let bytes = encode_stream(&[], &StreamMessage::Err(text));
            self.command(id, StreamCommand::Write(bytes));
        }
        self.end_exchange(now, id, Err(error.into()));
    }

    /// Returns the selection of the state that a stream must carry; `None` if the stream has ended.
    pub(super) fn state_wanted(&self, id: StreamId) -> Option<StateRequest> {
        let exchange = self.exchanges.get(&id)?;
        let nodes = self.push_nodes();
        let mut theirs = None;
        let mut after = FrameCursor::default();
        let form = match &exchange.kind {
            Kind::Sync(reason) => match self.transfers.requested_after(exchange.peer) {
                Some(cursor) if *reason == SyncReason::Chunk => {
                    after = cursor;
                    StateMessage::ChunkRequest { nodes }
                }
                _ => {
                    let requests_chunks =
                        self.member_at(exchange.peer).is_some_and(|(_, m)| m.requests_chunks);
                    StateMessage::Request {
                        join: *reason != SyncReason::Periodic,
                        nodes,
                        requests_chunks,
                    }
                }
            },
            Kind::Responding(PeerState { push_pull: peer, .. }) => {
                let outline = Outline::find(&peer.user_state).ok().flatten();
                if let Some(outline) = outline {
                    theirs = Digest::decode(outline.sums);
                    let member = self.members.id(outline.from).and_then(|id| self.members.get(id));
                    let is_requested =
                        member.is_some_and(|it| self.transfers.is_requested(it.addr));
                    after = match outline.after {
                        Some(cursor) => cursor,
                        None if is_requested => FrameCursor::LAST,
                        None => FrameCursor::default(),
                    };
                }
                StateMessage::Response {
                    join: peer.join,
                    nodes,
                    requests_chunks: outline.is_some(),
                }
            }
            Kind::ChunkPush(member) => {
                after = self.transfers.pushed_to(*member)?;
                StateMessage::ChunkPush
            }
            _ => return None,
        };
        let label = match form {
            StateMessage::Response { .. } => Vec::new(),
            _ => self.label().to_vec(),
        };
        let from = String::from(&*self.name);
        Some(StateRequest { stream: id, form, label, from, theirs, after })
    }

    /// Sends the selected records of the state.
    pub(super) fn send_selection(&mut self, now: Instant, given: StateChunk) {
        let StateChunk { stream, bytes, state_bytes, next, differs, too_large } = given;
        for (key, record, len) in too_large {
            self.log_too_large(key, record, len);
        }
        let Some(exchange) = self.exchanges.get_mut(&stream) else { return };
        exchange.next = next;
        exchange.is_state_sent = true;
        if matches!(exchange.kind, Kind::Responding(_)) {
            self.responded_at = Some(now);
        }
        if matches!(exchange.kind, Kind::ChunkPush(_)) {
            if bytes.is_empty() {
                return self.end_exchange(now, stream, Ok(()));
            }
            self.stats.updates_sent.add(state_bytes);
        } else {
            self.stats.full_states_sent.add(state_bytes);
        }
        self.command(stream, StreamCommand::Write(bytes));
        self.finish_response(now, stream, differs);
    }

    /// Sends all records of each key on an exchange that waits for the state, regardless of which
    /// ones the peer has.
    pub(super) fn send_state(
        &mut self,
        now: Instant,
        id: StreamId,
        state: &[(&'static str, Vec<u8>)],
    ) {
        let Some(exchange) = self.exchanges.get(&id) else { return };
        let (join, is_response) = match &exchange.kind {
            Kind::Sync(reason) => (*reason != SyncReason::Periodic, false),
            Kind::Responding(theirs) => (theirs.push_pull.join, true),
            _ => return,
        };
        let user_state = part::encode_full(state);
        self.stats.full_states_sent.add(user_state.len());
        let ours = StreamMessage::PushPull(PushPull { join, nodes: self.push_nodes(), user_state });
        let label = if is_response { &[] } else { self.label() };
        let bytes = encode_stream(label, &ours);
        self.command(id, StreamCommand::Write(bytes));
        self.finish_response(now, id, false);
    }

    /// Merges a peer's state after the response was sent. The responder sends before it merges, so
    /// that both sides send the state they had before the exchange.
    fn finish_response(&mut self, now: Instant, id: StreamId, differs: bool) {
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        let peer = exchange.peer;
        let next = exchange.next;
        match core::mem::replace(&mut exchange.kind, Kind::Served) {
            Kind::Responding(theirs) => {
                let result = self.merge_request(now, InboundSync { peer, next, differs }, theirs);
                self.end_exchange(now, id, result);
            }
            kind => exchange.kind = kind,
        }
    }

    fn push_nodes(&self) -> Vec<PushNode> {
        let node = |m: &super::member::Member| PushNode {
            name: String::from(&*m.name),
            addr: m.addr,
            meta: m.meta.clone(),
            incarnation: m.incarnation,
            state: m.state,
            vsn: m.vsn,
        };
        self.members.iter().map(|(_, member)| node(member)).collect()
    }

    /// Merges a member's full state, or a chunk of it.
    pub(super) fn merge_full(
        &mut self,
        now: Instant,
        from: SocketAddr,
        nodes: Vec<PushNode>,
        state_bytes: usize,
        parts: Parts,
    ) -> Result<(), ExchangeError> {
        self.merge_nodes(now, nodes)?;
        self.stats.full_states_received.add(state_bytes);
        let parts = parts.inspect_err(|error| self.refuse(from, error))?;
        for (key, data) in parts.into_iter().filter(|(_, data)| !data.is_empty()) {
            self.effects.push_back(Effect::Merge { key, data, source: Source::FullState });
        }
        Ok(())
    }

    /// Ends a stream and handles its result according to its kind.
    pub(super) fn end_exchange(
        &mut self,
        now: Instant,
        id: StreamId,
        result: Result<(), ExchangeError>,
    ) {
        let Some(exchange) = self.drop_exchange(id) else { return };
        let peer = exchange.peer;
        let has_begun = exchange.has_begun;
        let next = exchange.next;
        if matches!(exchange.kind, Kind::Pipe) {
            self.back_off_pipe(now, peer);
        }
        match (exchange.kind, result) {
            (Kind::Pipe | Kind::Ping(..), _) => {}
            (Kind::Framed(_) | Kind::Served | Kind::Responding(_), Ok(())) => {}
            (Kind::Framed(_) | Kind::Served | Kind::Responding(_), Err(error)) => {
                self.refuse(peer, &error);
            }
            (Kind::Sync(reason), result) => {
                if let Err(error) = &result
                    && (has_begun || reason == SyncReason::Chunk)
                {
                    self.fail_transfer(now, peer, reason, error);
                }
                self.end_sync(now, Dial { to: peer, reason }, result);
                self.start_dials(now);
            }
            (Kind::ChunkPush(member), result) => self.end_push(now, member, next, result),
            (Kind::Records(batch), result) => {
                let key = batch.key;
                let took = now.since(exchange.began);
                self.bulk.end(now, batch.outcome(result.is_ok()));
                match result {
                    Ok(()) => self.effects.push_back(Effect::Delivered { key, took }),
                    Err(error) => {
                        let err = error.to_string();
                        self.stats.oversized.entry(key).or_default().failed.increase();
                        let member = self.members.get(batch.member);
                        let peer = member.map_or_else(|| "".into(), |m| m.name.clone());
                        self.log(Event::GossipUndelivered { peer, key: key.into(), err });
                    }
                }
                self.send_bulk(now);
            }
        }
    }

    /// Closes a stream without handling its result.
    pub(super) fn drop_exchange(&mut self, id: StreamId) -> Option<Exchange> {
        let exchange = self.exchanges.remove(&id)?;
        self.timers.clear(Timer::Stream(id));
        self.unread.retain(|unread| *unread != id);
        self.command(id, StreamCommand::Close);
        if matches!(exchange.kind, Kind::Pipe) {
            self.forget_pipe(exchange.peer);
        }
        Some(exchange)
    }

    /// Opens streams to members that lack records, up to the concurrency limit.
    pub(super) fn send_bulk(&mut self, now: Instant) {
        let is_records = |e: &&Exchange| matches!(e.kind, Kind::Records(_));
        let mut open = self.exchanges.values().filter(is_records).count();
        while open < GOSSIP_BULK_STREAMS_MAX
            && let Some(batch) = self.bulk.next(now)
        {
            let Some(member) = self.members.get(batch.member).filter(|m| m.is_live()) else {
                self.bulk.forget(batch.member);
                continue;
            };
            let to = member.addr;
            self.stats.oversized.entry(batch.key).or_default().sent.increase();
            self.open(now, to, Kind::Records(batch));
            open += 1;
        }
        if open == 0 {
            self.encoded_batch = None;
        }
        // At the concurrency limit no timer is needed: the next stream that ends calls this again.
        match self.bulk.next_retry().filter(|_| open < GOSSIP_BULK_STREAMS_MAX) {
            Some(at) => self.timers.set(Timer::Bulk, at),
            None => drop(self.timers.clear(Timer::Bulk)),
        }
    }

    /// Queues a full exchange with an address, unless one is queued or in progress.
    pub(super) fn dial(&mut self, now: Instant, to: SocketAddr, reason: SyncReason) {
        let is_known = self.dials.iter().any(|dial| dial.to == to)
            || self
                .exchanges
                .values()
                .any(|exchange| exchange.peer == to && matches!(exchange.kind, Kind::Sync(_)));
        if !is_known {
            self.dials.push_back(Dial { to, reason });
            self.start_dials(now);
        }
    }

    /// Returns whether an exchange of the initial join is queued or in progress.
    pub(super) fn is_joining(&self) -> bool {
        self.dials.iter().any(|dial| dial.reason == SyncReason::Join)
            || self.exchanges.values().any(|e| matches!(e.kind, Kind::Sync(SyncReason::Join)))
    }

    fn start_dials(&mut self, now: Instant) {
        let is_sync = |e: &&Exchange| matches!(e.kind, Kind::Sync(_));
        while self.exchanges.values().filter(is_sync).count() < GOSSIP_DIALS_MAX
            && let Some(Dial { to, reason }) = self.dials.pop_front()
        {
            // The peer may have returned while this dial was queued, as all do when a partition
            // heals.
            if reason != SyncReason::Reconnect || self.peers.is_missing(to) {
                self.open(now, to, Kind::Sync(reason));
            }
        }
    }

    /// The periodic full exchange with a random member that is alive.
    pub(super) fn push_pull(&mut self, now: Instant) {
        self.arm_push_pull(false);
        let me = self.me;
        let chosen = self.members.random(&mut self.rng, 1, |id, member| {
            id != me
                && member.state == NodeState::Alive
                && !self.transfers.is_requested(member.addr)
        });
        let member = chosen.first().and_then(|&id| self.members.get(id));
        if let Some(to) = member.map(|member| member.addr)
            && self.leaving == Leaving::No
        {
            self.dial(now, to, SyncReason::Periodic);
        }
    }

    /// Arms the next full exchange. The first is delayed by a random fraction of the interval, so
    /// that nodes started together do not exchange at the same time.
    pub(super) fn arm_push_pull(&mut self, is_first: bool) {
        let interval = self.settings.push_pull_interval;
        if interval.is_zero() {
            return;
        }
        let mut at = self.now + push_pull_interval(interval, self.members.len());
        if is_first {
            at = at + random_duration(&mut self.rng, interval);
        }
        self.timers.set(Timer::PushPull, at);
    }

    fn command(&mut self, id: StreamId, command: StreamCommand) {
        self.effects.push_back(Effect::Stream(id, command));
    }
}

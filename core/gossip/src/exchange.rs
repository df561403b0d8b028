//! Full exchanges: when they start, which state they send, and how a peer's state is merged.

use alloc::{string::String, vec::Vec};
use core::net::SocketAddr;

use campana_base::{id::StreamId, time::Instant};

use crate::{
    dial::Dialer,
    digest::Digest,
    error::ExchangeError,
    formula::push_pull_interval,
    gossip::Gossip,
    inbound::{Parts, PeerState},
    local::{Leaving, Local},
    member::{Member, MemberId, random_duration},
    memberlist::{NodeState, PushNode, PushPull, StreamMessage, encode_stream},
    merge::Membership,
    part,
    payload::{FrameCursor, Outline, find_clock, find_uptime},
    purpose::{Kind, SyncReason},
    rejoin::{Listing, Rejoin, listing},
    state::{StateChunk, StateMessage, StateRequest},
    streams::Streams,
    timer::Timer,
    transfer::Transfers,
    types::{Effect, Source, StreamCommand},
};

/// A full exchange that this node initiated, at the time its response arrives.
#[derive(Clone, Copy, Debug)]
pub(super) struct OutboundSync {
    pub(super) peer: SocketAddr,
    pub(super) reason: SyncReason,
    /// The cursor after which the local state continues, if the peer got only part of it.
    pub(super) next: Option<FrameCursor>,
}

/// A full exchange that a peer initiated, after the response was sent.
#[derive(Clone, Copy, Debug)]
pub(super) struct InboundSync {
    /// The stream's remote address, which is not the peer's listen address.
    pub(super) peer: SocketAddr,
    /// The cursor after which the local state continues, if the peer got only part of it.
    pub(super) next: Option<FrameCursor>,
    /// Whether the peer's records differ from the local ones.
    pub(super) differs: bool,
}

/// The components that a peer's state is merged into.
pub(super) struct StateMerge<'a> {
    pub(super) membership: Membership<'a>,
    pub(super) rejoin: &'a mut Rejoin,
}

impl StateMerge<'_> {
    /// Merges the response to an outbound exchange, and schedules the remaining chunks.
    pub(super) fn merge_response(
        &mut self,
        now: Instant,
        sync: OutboundSync,
        PeerState { push_pull: theirs, parts }: PeerState,
    ) -> Result<(), ExchangeError> {
        let OutboundSync { peer, reason, next } = sync;
        let listing = listing(self.membership.local, &theirs.nodes);
        self.merge_full(now, peer, theirs.nodes, &theirs.user_state, parts)?;
        let Membership { local, transfers, .. } = &mut self.membership;
        self.rejoin.note_listing(local, peer, listing);
        let outline = Outline::find(&theirs.user_state)?;
        let member = set_requests_chunks(local, peer, outline.is_some());
        // Ignore a cursor that does not advance, or the peer would be asked forever.
        let requested = transfers.requested_after(peer).filter(|_| reason == SyncReason::Chunk);
        match outline.and_then(|outline| outline.next).filter(|cursor| Some(*cursor) > requested) {
            Some(cursor) => {
                transfers.expect_chunks(local, now, peer, cursor, reason == SyncReason::Chunk)
            }
            None => transfers.complete_transfer(local, now, peer),
        }
        if let (Some(cursor), Some(member)) = (next, member) {
            let digest = outline.and_then(|it| Digest::decode(it.sums));
            let is_due = if reason == SyncReason::Periodic {
                digest.is_some() && cursor == FrameCursor::default()
            } else {
                outline.is_none()
            };
            if is_due {
                transfers.start_push(local, now, member, cursor, digest);
            }
        }
        Ok(())
    }

    /// Merges the state in a peer's request, after the response was sent.
    pub(super) fn merge_request(
        &mut self,
        now: Instant,
        sync: InboundSync,
        PeerState { push_pull: theirs, parts }: PeerState,
    ) -> Result<(), ExchangeError> {
        let InboundSync { peer, next, differs } = sync;
        let names: Vec<String> = theirs.nodes.iter().map(|node| node.name.clone()).collect();
        let listing = listing(self.membership.local, &theirs.nodes);
        self.merge_full(now, peer, theirs.nodes, &theirs.user_state, parts)?;
        let Membership { local, transfers, .. } = &mut self.membership;
        let outline = Outline::find(&theirs.user_state)?;
        if let Some(outline) = outline {
            let member = local.members.id(outline.from).and_then(|id| local.members.get(id));
            if let Some(addr) = member.map(|member| member.addr) {
                set_requests_chunks(local, addr, true);
                self.rejoin.note_listing(local, addr, listing);
                if outline.next.is_some() && differs {
                    transfers.expect_chunks(local, now, addr, FrameCursor::default(), false);
                }
            }
            return Ok(());
        }
        for member in initiators(local, peer, &names) {
            local.members.get_mut(member).into_iter().for_each(|it| it.is_foreign = true);
            // The initiator is a guess, so it can only add to the peers that are waited for.
            if let (Listing::Elsewhere(_), Some(initiator)) = (listing, local.members.get(member)) {
                self.rejoin.note_listing(local, initiator.addr, listing);
            }
            if let Some(cursor) = next.filter(|_| theirs.join) {
                transfers.start_push(local, now, member, cursor, None);
            }
        }
        Ok(())
    }

    /// Merges a member's full state, or a chunk of it.
    fn merge_full(
        &mut self,
        now: Instant,
        from: SocketAddr,
        nodes: Vec<PushNode>,
        state: &[u8],
        parts: Parts,
    ) -> Result<(), ExchangeError> {
        self.membership.merge_nodes(now, nodes)?;
        let local = &mut *self.membership.local;
        local.stats.full_states_received.add(state.len());
        local.continuity.merge(now, find_uptime(state));
        measure_clock(local, now, state);
        let parts = parts.inspect_err(|error| local.refuse(from, error))?;
        for (key, data) in parts.into_iter().filter(|(_, data)| !data.is_empty()) {
            local.effects.push_back(Effect::Merge { key, data, source: Source::FullState });
        }
        Ok(())
    }
}

/// Compares the time in a campana member's state with this host's.
fn measure_clock(local: &mut Local, now: Instant, state: &[u8]) {
    let sender = Outline::find(state).ok().flatten().and_then(|own| local.members.id(own.from));
    let sender = sender.filter(|id| *id != local.me).and_then(|id| local.members.get_mut(id));
    let Some(member) = sender else { return };
    let Some(theirs) = find_clock(state) else {
        // It may have been replaced by an older release.
        member.clock_offset = None;
        return;
    };
    let Some(offset) = local.clock.offset_of(now, theirs) else { return };
    let last = member.clock_offset.replace(offset);
    if let Some(event) = offset.change(last, &member.name) {
        local.log(event);
    }
}

/// Returns the members that may have initiated an exchange from an address, which memberlist
/// does not state. A member that joins for the first time lists only itself.
fn initiators(local: &Local, from: SocketAddr, names: &[String]) -> Vec<MemberId> {
    let ids = names.iter().filter_map(|name| local.members.id(name));
    let may_be = |id: &MemberId| {
        let member = local.members.get(*id);
        let fits = |member: &Member| {
            let is_member = member.is_live() && member.addr.ip() == from.ip();
            names.len() == 1 || (is_member && !member.requests_chunks)
        };
        *id != local.me && member.is_some_and(fits)
    };
    ids.filter(may_be).collect()
}

/// Records whether the member at `addr` requests chunks, and returns its ID if there is one.
fn set_requests_chunks(
    local: &mut Local,
    addr: SocketAddr,
    requests_chunks: bool,
) -> Option<MemberId> {
    let (id, _) = local.member_at(addr)?;
    let member = local.members.get_mut(id)?;
    (member.requests_chunks, member.is_foreign) = (requests_chunks, !requests_chunks);
    Some(id)
}

/// Returns the selection of the state that a stream must carry; `None` if the stream has ended.
pub(super) fn state_wanted(
    local: &Local,
    streams: &Streams,
    transfers: &Transfers,
    id: StreamId,
) -> Option<StateRequest> {
    let exchange = streams.exchanges.get(&id)?;
    let nodes = push_nodes(local);
    let mut theirs = None;
    let mut after = FrameCursor::default();
    let form = match &exchange.kind {
        Kind::Sync(reason) => match transfers.requested_after(exchange.peer) {
            Some(cursor) if *reason == SyncReason::Chunk => {
                after = cursor;
                StateMessage::ChunkRequest { nodes }
            }
            _ => {
                let requests_chunks =
                    local.member_at(exchange.peer).is_some_and(|(_, m)| m.requests_chunks);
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
                let member = local.members.id(outline.from).and_then(|id| local.members.get(id));
                let is_requested = member.is_some_and(|it| transfers.is_requested(it.addr));
                after = match outline.after {
                    Some(cursor) => cursor,
                    None if is_requested => FrameCursor::LAST,
                    None => FrameCursor::default(),
                };
            }
            StateMessage::Response { join: peer.join, nodes, requests_chunks: outline.is_some() }
        }
        Kind::ChunkPush(member) => {
            (after, theirs) = transfers.pushed_to(*member)?;
            StateMessage::ChunkPush
        }
        _ => return None,
    };
    let label = match form {
        StateMessage::Response { .. } => Vec::new(),
        _ => local.label().to_vec(),
    };
    let from = String::from(&*local.name);
    let uptime = local.continuity.uptime(local.now);
    let now = local.clock.at(local.now);
    Some(StateRequest { stream: id, form, label, from, uptime, now, theirs, after })
}

/// Sends the selected records of the state. Returns `false` if the stream has ended, or if there
/// is nothing left to push.
pub(super) fn send_selection(
    local: &mut Local,
    streams: &mut Streams,
    gossip: &mut Gossip,
    now: Instant,
    given: StateChunk,
) -> bool {
    let StateChunk { stream, bytes, state_bytes, next, too_large, .. } = given;
    for (key, record, len) in too_large {
        local.log_too_large(key, record, len);
    }
    let Some(exchange) = streams.exchanges.get_mut(&stream) else { return false };
    exchange.next = next;
    exchange.is_state_sent = true;
    if matches!(exchange.kind, Kind::Responding(_)) {
        gossip.responded_at = Some(now);
    }
    if matches!(exchange.kind, Kind::ChunkPush(_)) {
        if bytes.is_empty() {
            return false;
        }
        local.stats.updates_sent.add(state_bytes);
    } else {
        local.stats.full_states_sent.add(state_bytes);
    }
    local.command(stream, StreamCommand::Write(bytes));
    true
}

/// Sends all records of each key on an exchange that waits for the state, regardless of which
/// ones the peer has. Returns whether the stream is such an exchange.
pub(super) fn send_state(
    local: &mut Local,
    streams: &Streams,
    id: StreamId,
    state: &[(&'static str, Vec<u8>)],
) -> bool {
    let Some(exchange) = streams.exchanges.get(&id) else { return false };
    let (join, is_response) = match &exchange.kind {
        Kind::Sync(reason) => (*reason != SyncReason::Periodic, false),
        Kind::Responding(theirs) => (theirs.push_pull.join, true),
        _ => return false,
    };
    let user_state = part::encode_full(state);
    local.stats.full_states_sent.add(user_state.len());
    let ours = StreamMessage::PushPull(PushPull { join, nodes: push_nodes(local), user_state });
    let label = if is_response { &[] } else { local.label() };
    let bytes = encode_stream(label, &ours);
    local.command(id, StreamCommand::Write(bytes));
    true
}

fn push_nodes(local: &Local) -> Vec<PushNode> {
    let node = |m: &Member| PushNode {
        name: String::from(&*m.name),
        addr: m.addr,
        meta: m.meta.clone(),
        incarnation: m.incarnation,
        state: m.state,
        vsn: m.vsn,
    };
    local.members.iter().map(|(_, member)| node(member)).collect()
}

/// The periodic full exchange with a random member that is alive.
pub(super) fn push_pull(
    local: &mut Local,
    streams: &mut Streams,
    dialer: &mut Dialer,
    transfers: &Transfers,
    now: Instant,
) {
    arm_push_pull(local, false);
    let me = local.me;
    let chosen = local.members.random(&mut local.rng, 1, |id, member| {
        id != me && member.state == NodeState::Alive && !transfers.is_requested(member.addr)
    });
    let member = chosen.first().and_then(|&id| local.members.get(id));
    if let Some(to) = member.map(|member| member.addr)
        && local.leaving == Leaving::No
    {
        dialer.dial(local, streams, now, to, SyncReason::Periodic);
    }
}

/// Arms the next full exchange. The first is delayed by a random fraction of the interval, so
/// that nodes started together do not exchange at the same time.
pub(super) fn arm_push_pull(local: &mut Local, is_first: bool) {
    let interval = local.settings.push_pull_interval;
    if interval.is_zero() {
        return;
    }
    let mut at = local.now + push_pull_interval(interval, local.members.len());
    if is_first {
        at = at + random_duration(&mut local.rng, interval);
    }
    local.timers.set(Timer::PushPull, at);
}

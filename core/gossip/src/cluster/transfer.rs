//! Chunked transfer of a state that does not fit into one full exchange.
//!
//! A campana member signals that it has more, and the other side requests it chunk by chunk, from
//! one member at a time. Each request carries a digest of the requester's records, so a second
//! member sends only records that the first did not. Other implementations never request chunks.
//! They get as much as they accept in one exchange, and if one joins or returns, the remainder is
//! pushed to it in chunks.
//!
//! A node that has not settled waits for the outstanding chunks: see `settle`.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::{String, ToString as _},
    vec::Vec,
};
use core::{net::SocketAddr, time::Duration};

use super::{
    Cluster, Effect, Leaving, Timer,
    error::ExchangeError,
    inbound::PeerState,
    member::{Member, MemberId},
    purpose::{Kind, SyncReason},
    rejoin::Listing,
};
use crate::{
    event::Event,
    id::{StreamId, WorkId},
    limits::{GOSSIP_FEEDS_MAX, MESH_RECORD_BYTES_MAX},
    time::Instant,
    wire::{
        gossip::{FrameCursor, Outline},
        memberlist::NodeState,
    },
};

/// The delay before retrying a failed chunk request or push.
const RETRY: Duration = Duration::from_secs(1);

/// The delay before retrying a member whose unchunked state transfer failed midway.
const RETRY_WHOLE: Duration = Duration::from_secs(10);

/// The state transfers in progress, inbound and outbound.
#[derive(Debug, Default)]
pub(super) struct Transfers {
    /// Members that have more state than they have sent.
    owed: BTreeMap<SocketAddr, Owed>,
    /// Members to which chunks are pushed, because they do not request them.
    pushes: BTreeMap<MemberId, ChunkPush>,
    /// Whether a member with more state is gone, and no other has completed a transfer since.
    has_lost_source: bool,
    /// When the last chunk arrived.
    progress: Instant,
    /// The worker tasks that decode received states, which have yet to be merged.
    merging: BTreeSet<WorkId>,
    /// Streams that wait for the local state, which must include those merges.
    waiting_streams: Vec<StreamId>,
}

#[derive(Clone, Copy, Debug)]
struct Owed {
    /// The cursor to resume from; `None` to request the full state again.
    after: Option<FrameCursor>,
    retry_at: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
struct ChunkPush {
    after: FrameCursor,
    is_busy: bool,
    retry_at: Option<Instant>,
}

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

impl Transfers {
    /// Returns the cursor from which a member's next chunk is requested.
    pub(super) fn requested_after(&self, peer: SocketAddr) -> Option<FrameCursor> {
        self.owed.get(&peer)?.after
    }

    /// Returns whether chunks are being requested from a member. Until all have arrived, its digest
    /// differs from the local one almost everywhere, so it is sent no records: they would be those
    /// it has just sent.
    pub(super) fn is_requested(&self, peer: SocketAddr) -> bool {
        self.requested_after(peer).is_some()
    }

    /// Returns the cursor up to which the local state was pushed to a member.
    pub(super) fn pushed_to(&self, member: MemberId) -> Option<FrameCursor> {
        Some(self.pushes.get(&member)?.after)
    }

    /// Returns when the last chunk arrived.
    pub(super) fn progress(&self) -> Instant {
        self.progress
    }

    /// Returns how many members have, or had, state that this node lacks.
    pub(super) fn missing(&self) -> usize {
        self.owed.len() + usize::from(self.has_lost_source)
    }

    /// Returns whether a received state has yet to be merged.
    pub(super) fn is_merging(&self) -> bool {
        !self.merging.is_empty()
    }

    fn next_retry(&self) -> Option<Instant> {
        let owed = self.owed.values().filter_map(|owed| owed.retry_at);
        let pushes = self.pushes.values().filter(|push| !push.is_busy);
        owed.chain(pushes.filter_map(|push| push.retry_at)).min()
    }
}

impl Cluster {
    /// Records that the full state of an [`Effect::Merge`] is merged later, after a worker task.
    /// Until [`end_merge`](Self::end_merge), the cluster neither settles nor requests the local
    /// state.
    pub fn begin_merge(&mut self, id: WorkId) {
        self.transfers.merging.insert(id);
    }

    /// Records that a worker task has finished; unrelated tasks are ignored. Poll afterwards.
    pub fn end_merge(&mut self, now: Instant, id: WorkId) {
        self.now = now;
        if self.transfers.merging.remove(&id) && self.transfers.merging.is_empty() {
            let streams = core::mem::take(&mut self.transfers.waiting_streams);
            self.effects.extend(streams.into_iter().map(Effect::WantState));
        }
    }

    /// Requests the local state from the caller, for a stream.
    pub(super) fn want_state(&mut self, id: StreamId) {
        if self.transfers.is_merging() {
            self.transfers.waiting_streams.push(id);
        } else {
            self.effects.push_back(Effect::WantState(id));
        }
    }

    /// Merges the response to an outbound exchange, and schedules the remaining chunks.
    pub(super) fn merge_response(
        &mut self,
        now: Instant,
        sync: OutboundSync,
        PeerState { push_pull: theirs, parts }: PeerState,
    ) -> Result<(), ExchangeError> {
        let OutboundSync { peer, reason, next } = sync;
        let listing = self.listing(&theirs.nodes);
        self.merge_full(now, peer, theirs.nodes, theirs.user_state.len(), parts)?;
        self.note_listing(peer, listing);
        let outline = Outline::find(&theirs.user_state)?;
        let member = self.set_requests_chunks(peer, outline.is_some());
        // Ignore a cursor that does not advance, or the peer would be asked forever.
        let requested =
            self.transfers.requested_after(peer).filter(|_| reason == SyncReason::Chunk);
        match outline.and_then(|outline| outline.next).filter(|cursor| Some(*cursor) > requested) {
            Some(cursor) => self.expect_chunks(now, peer, cursor, reason == SyncReason::Chunk),
            None => self.complete_transfer(now, peer),
        }
        if let (None, Some(cursor), Some(member)) = (outline, next, member)
            && reason != SyncReason::Periodic
        {
            self.start_push(now, member, cursor);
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
        let listing = self.listing(&theirs.nodes);
        self.merge_full(now, peer, theirs.nodes, theirs.user_state.len(), parts)?;
        let outline = Outline::find(&theirs.user_state)?;
        if let Some(outline) = outline {
            let member = self.members.id(outline.from).and_then(|id| self.members.get(id));
            if let Some(addr) = member.map(|member| member.addr) {
                self.set_requests_chunks(addr, true);
                self.note_listing(addr, listing);
                if outline.next.is_some() && differs {
                    self.expect_chunks(now, addr, FrameCursor::default(), false);
                }
            }
            return Ok(());
        }
        for member in self.initiators(peer, &names) {
            // The initiator is a guess, so it can only add to the peers that are waited for.
            if let (Listing::Elsewhere(_), Some(initiator)) = (listing, self.members.get(member)) {
                self.note_listing(initiator.addr, listing);
            }
            if let Some(cursor) = next.filter(|_| theirs.join) {
                self.start_push(now, member, cursor);
            }
        }
        Ok(())
    }

    /// Returns the members that may have initiated an exchange from an address, which memberlist
    /// does not state. A member that joins for the first time lists only itself.
    fn initiators(&self, from: SocketAddr, names: &[String]) -> Vec<MemberId> {
        let ids = names.iter().filter_map(|name| self.members.id(name));
        let may_be = |id: &MemberId| {
            let member = self.members.get(*id);
            let fits = |member: &Member| {
                let is_member = member.is_live() && member.addr.ip() == from.ip();
                names.len() == 1 || (is_member && !member.requests_chunks)
            };
            *id != self.me && member.is_some_and(fits)
        };
        ids.filter(may_be).collect()
    }

    /// Finds the member that listens on an address.
    pub(super) fn member_at(&self, addr: SocketAddr) -> Option<(MemberId, &Member)> {
        self.members.iter().find(|(_, member)| member.addr == addr && member.is_live())
    }

    /// Records whether the member at `addr` requests chunks, and returns its ID if there is one.
    fn set_requests_chunks(&mut self, addr: SocketAddr, requests_chunks: bool) -> Option<MemberId> {
        let (id, _) = self.member_at(addr)?;
        self.members.get_mut(id)?.requests_chunks = requests_chunks;
        Some(id)
    }

    /// Records that a member has more state after a cursor.
    fn expect_chunks(
        &mut self,
        now: Instant,
        peer: SocketAddr,
        after: FrameCursor,
        is_chunk: bool,
    ) {
        let new = Owed { after: Some(after), retry_at: None };
        let known = self.transfers.owed.get(&peer).is_some_and(|owed| owed.after.is_some());
        if is_chunk {
            self.transfers.progress = now;
        }
        // A regular exchange between two chunks does not restart the transfer.
        if is_chunk || !known {
            self.transfers.owed.insert(peer, new);
        }
        if !known && !self.is_settled() {
            let peer = peer.to_string();
            self.log_once(alloc::format!("rest {peer}"), Event::StateFollows { peer });
        }
        self.timers.set(Timer::Chunk, now);
    }

    /// Records that a member has sent all of its state.
    fn complete_transfer(&mut self, now: Instant, peer: SocketAddr) {
        if self.transfers.owed.remove(&peer).is_some() {
            self.transfers.progress = now;
        }
        self.transfers.has_lost_source = false;
        if !self.transfers.owed.is_empty() {
            self.timers.set(Timer::Chunk, now);
        }
    }

    /// Handles a state transfer that failed midway, or a failed chunk request.
    pub(super) fn fail_transfer(
        &mut self,
        now: Instant,
        peer: SocketAddr,
        reason: SyncReason,
        error: &ExchangeError,
    ) {
        let is_member = self.member_at(peer).is_some();
        let known = self.transfers.owed.get(&peer).copied();
        match known
            .or((reason != SyncReason::Chunk).then_some(Owed { after: None, retry_at: None }))
        {
            Some(owed) if is_member => {
                let pause = if owed.after.is_some() { RETRY } else { RETRY_WHOLE };
                self.transfers.owed.insert(peer, Owed { retry_at: Some(now + pause), ..owed });
            }
            Some(_) => {
                self.transfers.owed.remove(&peer);
                self.transfers.has_lost_source = true;
            }
            None => {}
        }
        self.timers.set(Timer::Chunk, now);
        let peer = peer.to_string();
        let err = error.to_string();
        self.log_once(alloc::format!("state {peer}"), Event::StateNotTaken { peer, err });
    }

    /// Starts pushing the state after a cursor to a member, unless a push is in progress.
    fn start_push(&mut self, now: Instant, member: MemberId, after: FrameCursor) {
        let new = ChunkPush { after, is_busy: false, retry_at: None };
        self.transfers.pushes.entry(member).or_insert(new);
        self.timers.set(Timer::Chunk, now);
    }

    /// Handles the result of pushing a chunk; `next` is the cursor to resume from, if any remain.
    pub(super) fn end_push(
        &mut self,
        now: Instant,
        member: MemberId,
        next: Option<FrameCursor>,
        result: Result<(), ExchangeError>,
    ) {
        self.timers.set(Timer::Chunk, now);
        let Some(push) = self.transfers.pushes.get_mut(&member) else { return };
        push.is_busy = false;
        match (result, next) {
            (Ok(()), Some(cursor)) => push.after = cursor,
            (Ok(()), None) => drop(self.transfers.pushes.remove(&member)),
            (Err(error), _) => {
                let err = error.to_string();
                push.retry_at = Some(now + RETRY);
                let member = self.members.get(member);
                let peer = member.map_or_else(|| "".into(), |member| member.name.clone());
                self.log(Event::GossipUndelivered { peer, key: "state".into(), err });
            }
        }
    }

    /// Drops the transfers of a member that is no longer live.
    pub(super) fn forget_transfers(&mut self, now: Instant, member: MemberId, addr: SocketAddr) {
        self.transfers.pushes.remove(&member);
        // It may return as a different implementation.
        if let Some(member) = self.members.get_mut(member) {
            member.requests_chunks = false;
        }
        if self.transfers.owed.remove(&addr).is_some() {
            self.transfers.has_lost_source = true;
            self.timers.set(Timer::Chunk, now);
        }
    }

    /// Requests the next chunk, and pushes those that are due.
    pub(super) fn advance_transfers(&mut self, now: Instant) {
        if self.leaving != Leaving::No {
            return;
        }
        self.request_chunk(now);
        let mut open = self.transfers.pushes.values().filter(|push| push.is_busy).count();
        let is_due = |at: Option<Instant>| at.is_none_or(|at| at <= now);
        while open < GOSSIP_FEEDS_MAX
            && let Some((&id, push)) = self
                .transfers
                .pushes
                .iter_mut()
                .find(|(_, push)| !push.is_busy && is_due(push.retry_at))
        {
            let Some(member) = self.members.get(id).filter(|member| member.is_live()) else {
                self.transfers.pushes.remove(&id);
                continue;
            };
            push.is_busy = true;
            push.retry_at = None;
            self.open(now, member.addr, Kind::ChunkPush(id));
            open += 1;
        }
        if let Some(at) = self.transfers.next_retry().filter(|at| *at > now) {
            self.timers.set(Timer::Chunk, at);
        }
    }

    /// Requests chunks from one member at a time, so that the next need not send the same records.
    fn request_chunk(&mut self, now: Instant) {
        if self.exchanges.values().any(|e| matches!(e.kind, Kind::Sync(SyncReason::Chunk))) {
            return;
        }
        if self.transfers.owed.is_empty() && self.transfers.has_lost_source {
            // The member with more state is gone, but it may have sent that state to another
            // member.
            let me = self.me;
            let is_other = |id, member: &Member| id != me && member.state == NodeState::Alive;
            let chosen = self.members.random(&mut self.rng, 1, is_other);
            if let Some(member) = chosen.first().and_then(|&id| self.members.get(id)) {
                let after = member.requests_chunks.then(FrameCursor::default);
                self.transfers.owed.insert(member.addr, Owed { after, retry_at: None });
            }
        }
        let is_due = |owed: &Owed| owed.retry_at.is_none_or(|at| at <= now);
        let due = self.transfers.owed.iter().find(|(_, owed)| is_due(owed));
        if let Some(to) = due.map(|(&addr, _)| addr) {
            self.open(now, to, Kind::Sync(SyncReason::Chunk));
        }
    }

    /// Logs a record that is too large for any member. Sending it would fail its whole message.
    pub(super) fn log_too_large(&mut self, key: &'static str, record: String, bytes: usize) {
        let topic = alloc::format!("large {key} {record}");
        let bytes = bytes as u64;
        let limit = MESH_RECORD_BYTES_MAX as u64;
        self.log_once(topic, Event::RecordTooLarge { key: key.into(), record, bytes, limit });
    }
}

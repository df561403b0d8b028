//! Chunked transfer of a state that does not fit into one full exchange.
//!
//! A campana member signals that it has more, and the other side requests it chunk by chunk, from
//! one member at a time. Each request carries a digest of the requester's records, so a second
//! member sends only records that the first did not. Other implementations never request chunks.
//! They get as much as they accept in one exchange, and if one joins or returns, the remainder is
//! pushed to it in chunks. After a periodic exchange, a campana member is pushed the records in
//! which its digest differs.
//!
//! A node that has not settled waits for the outstanding chunks: see `settle`.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::ToString as _,
    vec::Vec,
};
use core::{net::SocketAddr, time::Duration};

use campana_base::{
    event::Event,
    id::{StreamId, WorkId},
    time::Instant,
};

use crate::{
    digest::Digest,
    error::ExchangeError,
    local::{Leaving, Local},
    member::{Member, MemberId},
    memberlist::NodeState,
    payload::FrameCursor,
    purpose::{Kind, SyncReason},
    streams::Streams,
    timer::Timer,
    types::{Effect, Status},
};

/// Maximum members that receive a chunked state transfer concurrently; others are queued.
pub(crate) const GOSSIP_FEEDS_MAX: usize = 4;

/// The delay before retrying a failed chunk request or push.
const RETRY: Duration = Duration::from_secs(1);

/// The delay before retrying a member whose unchunked state transfer failed midway.
const RETRY_WHOLE: Duration = Duration::from_secs(10);

/// The state transfers in progress, inbound and outbound.
#[derive(Debug, Default)]
pub(super) struct Transfers {
    /// Members that have more state than they have sent.
    outstanding: BTreeMap<SocketAddr, Outstanding>,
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
struct Outstanding {
    /// The cursor to resume from; `None` to request the full state again.
    after: Option<FrameCursor>,
    retry_at: Option<Instant>,
}

#[derive(Clone, Debug)]
struct ChunkPush {
    /// The digest of the member's records, if it sent one.
    digest: Option<Digest>,
    after: FrameCursor,
    is_busy: bool,
    retry_at: Option<Instant>,
}

impl Transfers {
    /// Returns the cursor from which a member's next chunk is requested.
    pub(super) fn requested_after(&self, peer: SocketAddr) -> Option<FrameCursor> {
        self.outstanding.get(&peer)?.after
    }

    /// Returns whether chunks are being requested from a member. Until all have arrived, its digest
    /// differs from the local one almost everywhere, so it is sent no records: they would be those
    /// it has just sent.
    pub(super) fn is_requested(&self, peer: SocketAddr) -> bool {
        self.requested_after(peer).is_some()
    }

    /// Returns the cursor up to which the local state was pushed to a member, and its digest.
    pub(super) fn pushed_to(&self, member: MemberId) -> Option<(FrameCursor, Option<Digest>)> {
        self.pushes.get(&member).map(|it| (it.after, it.digest.clone()))
    }

    /// Returns when the last chunk arrived.
    pub(super) fn progress(&self) -> Instant {
        self.progress
    }

    /// Returns how many members have, or had, state that this node lacks.
    pub(super) fn missing(&self) -> usize {
        self.outstanding.len() + usize::from(self.has_lost_source)
    }

    /// Returns whether a received state has yet to be merged.
    pub(super) fn is_merging(&self) -> bool {
        !self.merging.is_empty()
    }

    fn next_retry(&self) -> Option<Instant> {
        let outstanding = self.outstanding.values().filter_map(|outstanding| outstanding.retry_at);
        let pushes = self.pushes.values().filter(|push| !push.is_busy);
        outstanding.chain(pushes.filter_map(|push| push.retry_at)).min()
    }

    /// Returns whether no state of other members is known to be missing or unmerged.
    pub(super) fn has_state(&self) -> bool {
        self.missing() == 0 && !self.is_merging()
    }

    /// Records a worker task whose state has yet to be merged.
    pub(super) fn add_merge(&mut self, id: WorkId) {
        self.merging.insert(id);
    }

    /// Records a finished worker task. After the last merge, the waiting streams request the state.
    pub(super) fn remove_merge(&mut self, local: &mut Local, id: WorkId) {
        if self.merging.remove(&id) && self.merging.is_empty() {
            let streams = core::mem::take(&mut self.waiting_streams);
            local.effects.extend(streams.into_iter().map(Effect::WantState));
        }
    }

    /// Requests the local state from the caller, for a stream.
    pub(super) fn want_state(&mut self, local: &mut Local, id: StreamId) {
        if self.is_merging() {
            self.waiting_streams.push(id);
        } else {
            local.effects.push_back(Effect::WantState(id));
        }
    }

    /// Records that a member has more state after a cursor.
    pub(super) fn expect_chunks(
        &mut self,
        local: &mut Local,
        now: Instant,
        peer: SocketAddr,
        after: FrameCursor,
        is_chunk: bool,
    ) {
        let new = Outstanding { after: Some(after), retry_at: None };
        let known =
            self.outstanding.get(&peer).is_some_and(|outstanding| outstanding.after.is_some());
        if is_chunk {
            self.progress = now;
        }
        // A regular exchange between two chunks does not restart the transfer.
        if is_chunk || !known {
            self.outstanding.insert(peer, new);
        }
        if !known && local.status == Status::Settling {
            let peer = peer.to_string();
            local.log_once(alloc::format!("rest {peer}"), Event::StateFollows { peer });
        }
        local.timers.set(Timer::Chunk, now);
    }

    /// Records that a member has sent all of its state.
    pub(super) fn complete_transfer(&mut self, local: &mut Local, now: Instant, peer: SocketAddr) {
        if self.outstanding.remove(&peer).is_some() {
            self.progress = now;
        }
        self.has_lost_source = false;
        if !self.outstanding.is_empty() {
            local.timers.set(Timer::Chunk, now);
        }
    }

    /// Handles a state transfer that failed midway, or a failed chunk request.
    pub(super) fn fail_transfer(
        &mut self,
        local: &mut Local,
        now: Instant,
        peer: SocketAddr,
        reason: SyncReason,
        error: &ExchangeError,
    ) {
        let is_member = local.member_at(peer).is_some();
        let known = self.outstanding.get(&peer).copied();
        match known
            .or((reason != SyncReason::Chunk)
                .then_some(Outstanding { after: None, retry_at: None }))
        {
            Some(outstanding) if is_member => {
                let pause = if outstanding.after.is_some() { RETRY } else { RETRY_WHOLE };
                self.outstanding
                    .insert(peer, Outstanding { retry_at: Some(now + pause), ..outstanding });
            }
            Some(_) => {
                self.outstanding.remove(&peer);
                self.has_lost_source = true;
            }
            None => {}
        }
        local.timers.set(Timer::Chunk, now);
        let peer = peer.to_string();
        let err = error.to_string();
        local.log_once(alloc::format!("state {peer}"), Event::StateNotTaken { peer, err });
    }

    /// Starts pushing the state after a cursor to a member, unless a push is in progress.
    pub(super) fn start_push(
        &mut self,
        local: &mut Local,
        now: Instant,
        member: MemberId,
        after: FrameCursor,
        digest: Option<Digest>,
    ) {
        let new = ChunkPush { digest, after, is_busy: false, retry_at: None };
        self.pushes.entry(member).or_insert(new);
        local.timers.set(Timer::Chunk, now);
    }

    /// Handles the result of pushing a chunk; `next` is the cursor to resume from, if any remain.
    pub(super) fn end_push(
        &mut self,
        local: &mut Local,
        now: Instant,
        member: MemberId,
        next: Option<FrameCursor>,
        result: Result<(), ExchangeError>,
    ) {
        local.timers.set(Timer::Chunk, now);
        let Some(push) = self.pushes.get_mut(&member) else { return };
        push.is_busy = false;
        match (result, next) {
            (Ok(()), Some(cursor)) => push.after = cursor,
            (Ok(()), None) => drop(self.pushes.remove(&member)),
            (Err(error), _) => {
                let err = error.to_string();
                push.retry_at = Some(now + RETRY);
                let member = local.members.get(member);
                let peer = member.map_or_else(|| "".into(), |member| member.name.clone());
                local.log(Event::GossipUndelivered { peer, key: "state".into(), err });
            }
        }
    }

    /// Drops the transfers of a member that is no longer live.
    pub(super) fn forget_transfers(
        &mut self,
        local: &mut Local,
        now: Instant,
        member: MemberId,
        addr: SocketAddr,
    ) {
        self.pushes.remove(&member);
        // It may return as a different implementation.
        if let Some(member) = local.members.get_mut(member) {
            member.requests_chunks = false;
        }
        if self.outstanding.remove(&addr).is_some() {
            self.has_lost_source = true;
            local.timers.set(Timer::Chunk, now);
        }
    }

    /// Requests the next chunk, and pushes those that are due.
    pub(super) fn advance_transfers(
        &mut self,
        local: &mut Local,
        streams: &mut Streams,
        now: Instant,
    ) {
        if local.leaving != Leaving::No {
            return;
        }
        self.request_chunk(local, streams, now);
        let mut open = self.pushes.values().filter(|push| push.is_busy).count();
        let is_due = |at: Option<Instant>| at.is_none_or(|at| at <= now);
        while open < GOSSIP_FEEDS_MAX
            && let Some((&id, push)) =
                self.pushes.iter_mut().find(|(_, push)| !push.is_busy && is_due(push.retry_at))
        {
            let Some(member) = local.members.get(id).filter(|member| member.is_live()) else {
                self.pushes.remove(&id);
                continue;
            };
            push.is_busy = true;
            push.retry_at = None;
            streams.open(local, now, member.addr, Kind::ChunkPush(id));
            open += 1;
        }
        if let Some(at) = self.next_retry().filter(|at| *at > now) {
            local.timers.set(Timer::Chunk, at);
        }
    }

    /// Requests chunks from one member at a time, so that the next need not send the same records.
    fn request_chunk(&mut self, local: &mut Local, streams: &mut Streams, now: Instant) {
        if streams.exchanges.values().any(|e| matches!(e.kind, Kind::Sync(SyncReason::Chunk))) {
            return;
        }
        if self.outstanding.is_empty() && self.has_lost_source {
            // The member with more state is gone, but it may have sent that state to another
            // member.
            let me = local.me;
            let is_other = |id, member: &Member| id != me && member.state == NodeState::Alive;
            let chosen = local.members.random(&mut local.rng, 1, is_other);
            if let Some(member) = chosen.first().and_then(|&id| local.members.get(id)) {
                let after = member.requests_chunks.then(FrameCursor::default);
                self.outstanding.insert(member.addr, Outstanding { after, retry_at: None });
            }
        }
        let is_due = |outstanding: &Outstanding| outstanding.retry_at.is_none_or(|at| at <= now);
        let due = self.outstanding.iter().find(|(_, outstanding)| is_due(outstanding));
        if let Some(to) = due.map(|(&addr, _)| addr) {
            streams.open(local, now, to, Kind::Sync(SyncReason::Chunk));
        }
    }
}

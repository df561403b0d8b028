//! What does not fit into one full exchange.
//!
//! Members of campana say that there is more, and the other side asks for it, one piece after the
//! other and one member at a time, each time with the sums of what it has: so a second member gives
//! only what the first did not. All others never ask. They are given as much as each of them takes,
//! and where one of them joins or comes back, the rest is brought to it in pieces.
//!
//! A node that has not settled waits for what it is owed: see `settle`.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::{String, ToString as _},
    vec::Vec,
};
use core::{net::SocketAddr, time::Duration};

use super::{
    Cluster, Effect, Leaving, Timer,
    exchange::{Kind, Why},
    inbound::Theirs,
    member::{Member, MemberId},
    rejoin::Listing,
};
use crate::{
    event::Event,
    id::{StreamId, WorkId},
    limits::{GOSSIP_FEEDS_MAX, MESH_RECORD_BYTES_MAX},
    time::Instant,
    wire::{
        gossip::{Outline, Place},
        memberlist::NodeState,
    },
};

/// How long a member is left alone that did not give or take a piece.
const RETRY: Duration = Duration::from_secs(1);

/// How long a member is left alone that began to give its state as a whole and did not get through.
const RETRY_WHOLE: Duration = Duration::from_secs(10);

/// What is still to come, and still to be brought.
#[derive(Debug, Default)]
pub(super) struct Rest {
    /// Members that have more than they gave.
    owed: BTreeMap<SocketAddr, Owed>,
    /// Members that are brought what they do not ask for.
    feeds: BTreeMap<MemberId, Feed>,
    /// Whether a member that had more is gone, and no other has given all it has since.
    is_short: bool,
    /// When the last piece came.
    progress: Instant,
    /// States that came and are still to be merged, by the computations that decode them.
    merging: BTreeSet<WorkId>,
    /// Streams that wait for our state, which is to have those in it.
    wanting: Vec<StreamId>,
}

#[derive(Clone, Copy, Debug)]
struct Owed {
    /// Where to go on; `None` to have everything again.
    after: Option<Place>,
    retry_at: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
struct Feed {
    after: Place,
    is_busy: bool,
    retry_at: Option<Instant>,
}

/// An exchange that this node began, as its answer finds it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Told {
    pub(super) peer: SocketAddr,
    pub(super) why: Why,
    /// There is more of our state than the peer was given.
    pub(super) next: Option<Place>,
}

/// An exchange that a peer began, once it has its answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Heard {
    /// The peer's end of the stream, which is not where it listens.
    pub(super) peer: SocketAddr,
    /// There is more of our state than the peer was given.
    pub(super) next: Option<Place>,
    /// Whether the peer's records are not quite ours.
    pub(super) differs: bool,
}

impl Rest {
    /// Returns the place after which a member is to go on.
    pub(super) fn asked_after(&self, peer: SocketAddr) -> Option<Place> {
        self.owed.get(&peer)?.after
    }

    /// Tells whether a member is being asked for the rest of its state. Until that is here, its
    /// records and ours differ nearly everywhere, so it is not given back what it has just given.
    pub(super) fn is_asked(&self, peer: SocketAddr) -> bool {
        self.asked_after(peer).is_some()
    }

    /// Returns the place up to which a member was brought our state.
    pub(super) fn fed_to(&self, member: MemberId) -> Option<Place> {
        Some(self.feeds.get(&member)?.after)
    }

    /// Returns when the last piece of a state came.
    pub(super) fn progress(&self) -> Instant {
        self.progress
    }

    /// Returns how many members have, or had, state that this node has not.
    pub(super) fn missing(&self) -> usize {
        self.owed.len() + usize::from(self.is_short)
    }

    /// Tells whether a state that came is not merged yet.
    pub(super) fn is_merging(&self) -> bool {
        !self.merging.is_empty()
    }

    fn next_retry(&self) -> Option<Instant> {
        let owed = self.owed.values().filter_map(|owed| owed.retry_at);
        let feeds = self.feeds.values().filter(|feed| !feed.is_busy);
        owed.chain(feeds.filter_map(|feed| feed.retry_at)).min()
    }
}

impl Cluster {
    /// Notes that what [`Effect::Merge`] brought of a full state is merged later, after a
    /// computation. Until [`end_merge`](Self::end_merge) the cluster does not settle, and asks for
    /// no state of ours.
    pub fn begin_merge(&mut self, id: WorkId) {
        self.rest.merging.insert(id);
    }

    /// Notes that a computation is over, whatever it was for. Poll afterwards.
    pub fn end_merge(&mut self, now: Instant, id: WorkId) {
        self.now = now;
        if self.rest.merging.remove(&id) && self.rest.merging.is_empty() {
            let streams = core::mem::take(&mut self.rest.wanting);
            self.effects.extend(streams.into_iter().map(Effect::WantState));
        }
    }

    /// Asks the owner for its state, for a stream.
    pub(super) fn want_state(&mut self, id: StreamId) {
        if self.rest.is_merging() {
            self.rest.wanting.push(id);
        } else {
            self.effects.push_back(Effect::WantState(id));
        }
    }

    /// Merges the answer to an exchange of ours, and sees what is still to come.
    pub(super) fn merge_answer(
        &mut self,
        now: Instant,
        told: Told,
        Theirs { whole: theirs, parts }: Theirs,
    ) -> Result<(), String> {
        let Told { peer, why, next } = told;
        let listing = self.listing(&theirs.nodes);
        self.merge_full(now, peer, theirs.nodes, theirs.user_state.len(), parts)?;
        self.note_listing(peer, listing);
        let outline = Outline::find(&theirs.user_state).map_err(|error| error.to_string())?;
        let member = self.learn_asks(peer, outline.is_some());
        // Who answers a question with the place it was asked for would be asked without end.
        let asked = self.rest.asked_after(peer).filter(|_| why == Why::Rest);
        match outline.and_then(|outline| outline.next).filter(|place| Some(*place) > asked) {
            Some(place) => self.owe(now, peer, place, why == Why::Rest),
            None => self.has_all_of(now, peer),
        }
        if let (None, Some(place), Some(member)) = (outline, next, member)
            && why != Why::Periodic
        {
            self.feed(now, member, place);
        }
        Ok(())
    }

    /// Merges what a peer that has our answer told with its question.
    pub(super) fn merge_question(
        &mut self,
        now: Instant,
        heard: Heard,
        Theirs { whole: theirs, parts }: Theirs,
    ) -> Result<(), String> {
        let Heard { peer, next, differs } = heard;
        let names: Vec<String> = theirs.nodes.iter().map(|node| node.name.clone()).collect();
        let listing = self.listing(&theirs.nodes);
        self.merge_full(now, peer, theirs.nodes, theirs.user_state.len(), parts)?;
        let outline = Outline::find(&theirs.user_state).map_err(|error| error.to_string())?;
        if let Some(outline) = outline {
            let member = self.members.id(outline.from).and_then(|id| self.members.get(id));
            if let Some(addr) = member.map(|member| member.addr) {
                self.learn_asks(addr, true);
                self.note_listing(addr, listing);
                if outline.next.is_some() && differs {
                    self.owe(now, addr, Place::default(), false);
                }
            }
            return Ok(());
        }
        for member in self.callers(peer, &names) {
            // The caller is a guess, so it can only add to the peers that are waited for.
            if let (Listing::Elsewhere(_), Some(caller)) = (listing, self.members.get(member)) {
                self.note_listing(caller.addr, listing);
            }
            if let Some(place) = next.filter(|_| theirs.join) {
                self.feed(now, member, place);
            }
        }
        Ok(())
    }

    /// Returns who may have called from an address: memberlist does not say it. Who joins for the
    /// first time knows only itself.
    fn callers(&self, from: SocketAddr, names: &[String]) -> Vec<MemberId> {
        let ids = names.iter().filter_map(|name| self.members.id(name));
        let may_be = |id: &MemberId| {
            let member = self.members.get(*id);
            let fits = |member: &Member| {
                let is_there = member.is_live() && member.addr.ip() == from.ip();
                names.len() == 1 || (is_there && !member.asks)
            };
            *id != self.me && member.is_some_and(fits)
        };
        ids.filter(may_be).collect()
    }

    /// Finds the member that listens on an address.
    pub(super) fn member_at(&self, addr: SocketAddr) -> Option<(MemberId, &Member)> {
        self.members.iter().find(|(_, member)| member.addr == addr && member.is_live())
    }

    /// Notes whether a member asks for what it lacks; returns it, unless it is none.
    fn learn_asks(&mut self, addr: SocketAddr, asks: bool) -> Option<MemberId> {
        let (id, _) = self.member_at(addr)?;
        self.members.get_mut(id)?.asks = asks;
        Some(id)
    }

    /// A member has more for us, after a place.
    fn owe(&mut self, now: Instant, peer: SocketAddr, after: Place, is_piece: bool) {
        let new = Owed { after: Some(after), retry_at: None };
        let known = self.rest.owed.get(&peer).is_some_and(|owed| owed.after.is_some());
        if is_piece {
            self.rest.progress = now;
        }
        // An exchange between two pieces does not begin anew.
        if is_piece || !known {
            self.rest.owed.insert(peer, new);
        }
        if !known && !self.is_settled() {
            let peer = peer.to_string();
            self.log_once(alloc::format!("rest {peer}"), Event::StateFollows { peer });
        }
        self.timers.set(Timer::Rest, now);
    }

    /// A member has given all it has.
    fn has_all_of(&mut self, now: Instant, peer: SocketAddr) {
        if self.rest.owed.remove(&peer).is_some() {
            self.rest.progress = now;
        }
        self.rest.is_short = false;
        if !self.rest.owed.is_empty() {
            self.timers.set(Timer::Rest, now);
        }
    }

    /// A member began to give its state, or was asked for more, and did not get through.
    pub(super) fn miss_state(&mut self, now: Instant, peer: SocketAddr, why: Why, error: &str) {
        let is_there = self.member_at(peer).is_some();
        let known = self.rest.owed.get(&peer).copied();
        match known.or((why != Why::Rest).then_some(Owed { after: None, retry_at: None })) {
            Some(owed) if is_there => {
                let pause = if owed.after.is_some() { RETRY } else { RETRY_WHOLE };
                self.rest.owed.insert(peer, Owed { retry_at: Some(now + pause), ..owed });
            }
            Some(_) => {
                self.rest.owed.remove(&peer);
                self.rest.is_short = true;
            }
            None => {}
        }
        self.timers.set(Timer::Rest, now);
        let peer = peer.to_string();
        let err = error.into();
        self.log_once(alloc::format!("state {peer}"), Event::StateNotTaken { peer, err });
    }

    /// Brings a member what comes after a place, unless it is being brought that already.
    fn feed(&mut self, now: Instant, member: MemberId, after: Place) {
        let new = Feed { after, is_busy: false, retry_at: None };
        self.rest.feeds.entry(member).or_insert(new);
        self.timers.set(Timer::Rest, now);
    }

    /// Takes how a piece for a member went; `next` is where its records ended, if not at the end.
    pub(super) fn end_feed(
        &mut self,
        now: Instant,
        member: MemberId,
        next: Option<Place>,
        result: Result<(), String>,
    ) {
        self.timers.set(Timer::Rest, now);
        let Some(feed) = self.rest.feeds.get_mut(&member) else { return };
        feed.is_busy = false;
        match (result, next) {
            (Ok(()), Some(place)) => feed.after = place,
            (Ok(()), None) => drop(self.rest.feeds.remove(&member)),
            (Err(err), _) => {
                feed.retry_at = Some(now + RETRY);
                let member = self.members.get(member);
                let peer = member.map_or_else(|| "".into(), |member| member.name.clone());
                self.log(Event::GossipUndelivered { peer, key: "state".into(), err });
            }
        }
    }

    /// Forgets a member that is no longer there.
    pub(super) fn forget_rest(&mut self, now: Instant, member: MemberId, addr: SocketAddr) {
        self.rest.feeds.remove(&member);
        // It may come back as another program.
        if let Some(member) = self.members.get_mut(member) {
            member.asks = false;
        }
        if self.rest.owed.remove(&addr).is_some() {
            self.rest.is_short = true;
            self.timers.set(Timer::Rest, now);
        }
    }

    /// Asks for the next piece, and brings the next ones.
    pub(super) fn pursue_rest(&mut self, now: Instant) {
        if self.leaving != Leaving::No {
            return;
        }
        self.ask_for_rest(now);
        let mut open = self.rest.feeds.values().filter(|feed| feed.is_busy).count();
        let is_due = |at: Option<Instant>| at.is_none_or(|at| at <= now);
        while open < GOSSIP_FEEDS_MAX
            && let Some((&id, feed)) =
                self.rest.feeds.iter_mut().find(|(_, feed)| !feed.is_busy && is_due(feed.retry_at))
        {
            let Some(member) = self.members.get(id).filter(|member| member.is_live()) else {
                self.rest.feeds.remove(&id);
                continue;
            };
            feed.is_busy = true;
            feed.retry_at = None;
            self.open(now, member.addr, Kind::Feed(id));
            open += 1;
        }
        if let Some(at) = self.rest.next_retry().filter(|at| *at > now) {
            self.timers.set(Timer::Rest, at);
        }
    }

    /// Asks one member at a time: what it gives, the next one need not.
    fn ask_for_rest(&mut self, now: Instant) {
        if self.exchanges.values().any(|e| matches!(e.kind, Kind::Sync(Why::Rest))) {
            return;
        }
        if self.rest.owed.is_empty() && self.rest.is_short {
            // Who had more is gone: what it gave to another member is there.
            let me = self.me;
            let is_other = |id, member: &Member| id != me && member.state == NodeState::Alive;
            let chosen = self.members.random(&mut self.rng, 1, is_other);
            if let Some(member) = chosen.first().and_then(|&id| self.members.get(id)) {
                let after = member.asks.then(Place::default);
                self.rest.owed.insert(member.addr, Owed { after, retry_at: None });
            }
        }
        let is_due = |owed: &Owed| owed.retry_at.is_none_or(|at| at <= now);
        let due = self.rest.owed.iter().find(|(_, owed)| is_due(owed));
        if let Some(to) = due.map(|(&addr, _)| addr) {
            self.open(now, to, Kind::Sync(Why::Rest));
        }
    }

    /// Tells about a record that no member would take. It would spoil the others of its message.
    pub(super) fn tell_too_large(&mut self, key: &'static str, record: String, bytes: usize) {
        let topic = alloc::format!("large {key} {record}");
        let bytes = bytes as u64;
        let limit = MESH_RECORD_BYTES_MAX as u64;
        self.log_once(topic, Event::RecordTooLarge { key: key.into(), record, bytes, limit });
    }
}

//! Claims: "it is my turn", told among campana's own peers.
//!
//! Peers whose ticks have drifted apart come due at the same moment; and where a receiver is slow
//! or down, all of them would deliver when it is back. So one at a time has its turn, and says so:
//!
//! * The first in line sends at once, and claims what takes longer than [`CLAIM_DELAY`]. Everybody
//!   else claims first and sends after a pause, unless news came meanwhile.
//! * Who hears a fresh claim waits for its end, or until it is taken back. Who had fewer turns
//!   without success goes first; among equals the one who has claimed, then the name.
//! * A turn lasts for the peer timeout. Who has not succeeded then rests for a moment, so that the
//!   others get a turn: the fault may be on the way from this node to the receiver.
//!
//! A claim only delays. Whatever the others say, each member makes its first attempt within (its
//! position + 1) times the peer timeout, or one more where another one claims at the same moment;
//! and after a turn in vain it has its next one within as many of them as there are members. A
//! claim dies a moment after its maker falls silent or leaves, so a crash or a partition costs no
//! more than that. Alertmanager ignores the key and behaves as ever.

use alloc::{
    collections::BTreeMap,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::{ops::Bound, time::Duration};

use serde::{Deserialize, Serialize};

use super::Node;
use crate::{
    cluster::Cluster,
    delivery::{End, Finished},
    id::DeliveryId,
    limits::{CLAIM_DELAY, CLAIM_LIFE_MAX, CLAIM_PAUSE, CLAIMANTS_MAX, CLAIMS_MAX},
    nflog::{self, belief},
    time::{Deadline, Instant, Now, Reason, Timestamp},
    timer::Timers,
};

/// The key of what only campana's own peers understand; others ignore it.
pub(super) const CLAIMS: &str = "campana/claims";

/// Where many claims were heard, so many are looked at for each new one, whether they are over: all
/// of them before a quarter more have come.
const SWEPT_PER_CLAIM: usize = 4;

/// One peer's word that it is its turn at one delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Claim {
    key: nflog::Key,
    /// Who says so.
    peer: String,
    /// How many turns it had without success.
    used: u32,
    /// How long the word counts after it was heard. A span and no time: clocks may differ. Zero
    /// takes an earlier word back.
    life: Duration,
    /// The time of the log's entry that the peer is about to replace. Who has a newer one heard of
    /// the delivery before it heard of the turn.
    replaces: Option<Timestamp>,
}

impl Claim {
    /// Tells whether what is claimed has been done since, as the log says.
    pub(super) fn is_over(&self, log: &nflog::Log) -> bool {
        log.get(&self.key).and_then(belief::last_told) > self.replaces
    }

    /// Decodes claims that stand one after the other.
    pub(super) fn decode_all(mut data: &[u8]) -> Result<Vec<Self>, String> {
        let mut claims = Vec::new();
        while !data.is_empty() {
            let (claim, rest) =
                postcard::take_from_bytes::<Self>(data).map_err(|e| e.to_string())?;
            claims.push(claim);
            data = rest;
        }
        Ok(claims)
    }
}

/// A peer's claim, as it was heard.
#[derive(Clone, Debug)]
struct Heard {
    used: u32,
    peer: Arc<str>,
    /// When the first word of this turn was heard.
    since: Instant,
    until: Instant,
}

/// This node's own turns at one delivery.
#[derive(Clone, Copy, Debug, Default)]
struct Turns {
    /// Those that ended without success.
    used: u32,
    /// When the present one began.
    began: Instant,
    /// When the present one ends.
    ends: Option<Instant>,
    /// Whether the peers were told of it.
    is_told: bool,
    /// Until when the claims of others may put off the next one, where one was in vain.
    patience: Option<Instant>,
}

/// A delivery that is about to be made, and who else may make it.
#[derive(Clone, Copy)]
pub(super) struct Asked<'a> {
    pub(super) id: DeliveryId,
    pub(super) key: &'a nflog::Key,
    /// Until when the claims of others may put off the first attempt.
    pub(super) patience: Instant,
    pub(super) has_tried: bool,
    pub(super) cluster: &'a Cluster,
}

/// What a turn begins with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Begun {
    /// The attempt.
    Attempt,
    /// A claim, and a pause of that length in which others may object.
    Claim(Duration),
}

/// The claims heard, and the own ones to repeat.
#[derive(Debug, Default)]
pub(super) struct Claims {
    /// How long a turn lasts: the peer timeout.
    turn: Duration,
    gossip_interval: Duration,
    heard: BTreeMap<nflog::Key, Vec<Heard>>,
    /// The last of them that a sweep looked at.
    swept: Option<nflog::Key>,
    turns: BTreeMap<nflog::Key, Turns>,
    own: Timers<DeliveryId>,
    /// The deliveries that wait for the claims of others.
    put_off: BTreeMap<nflog::Key, DeliveryId>,
}

impl Claims {
    pub(super) fn new(turn: Duration, gossip_interval: Duration) -> Self {
        Self { turn, gossip_interval, ..Self::default() }
    }

    /// Returns how long others get to object to a claim: long enough for news to spread, and short
    /// beside a turn.
    fn pause(&self) -> Duration {
        CLAIM_PAUSE.max(self.gossip_interval * 3).min(self.turn / 2)
    }

    /// Returns when it is this node's turn again whatever others claim: after each of so many
    /// members had one.
    fn end_of_round(&self, now: Instant, members: usize) -> Instant {
        now + self.turn.saturating_mul(u32::try_from(members).unwrap_or(u32::MAX))
    }

    /// Returns until when a delivery is to be left to others, which is later than `now`.
    pub(super) fn put_off_until(&mut self, now: Instant, asked: Asked<'_>) -> Option<Instant> {
        let Asked { id, key, patience, has_tried, cluster } = asked;
        let is_there = |peer: &Arc<str>| cluster.members().any(|member| member.name == *peer);
        let heard = self.first(now, key, is_there);
        let me = cluster.name().clone();
        let turn = self.turn;
        let pause = self.pause();
        let end_of_round = self.end_of_round(now, cluster.member_count());
        let turns = self.turns(key);
        let is_over = turns.ends.is_some_and(|ends| ends <= now);
        if is_over {
            turns.give_up(end_of_round);
        }
        let goes_before = |heard: &Heard| match turns.ends {
            // Who has claimed already yields only to one that comes before.
            Some(_) => (heard.used, &heard.peer) < (turns.used, &me),
            None => heard.used <= turns.used,
        };
        let rest = is_over.then(|| now + pause * 3);
        let first = heard.filter(goes_before);
        // Of those who ran out of patience at the same moment one goes first.
        let begins_too = turns.ends.is_some()
            && first.as_ref().is_some_and(|it| it.since + pause >= turns.began);
        let until = first.map(|heard| heard.until).or(rest)?;
        let latest = if is_over {
            end_of_round
        } else if begins_too {
            now + pause + turn
        } else {
            turns.patience.filter(|_| has_tried).unwrap_or(patience)
        };
        // The pause is part of the time within which the attempt is made.
        let until = until.min(latest.before(pause));
        if until <= now {
            return None;
        }
        // Yielding uses no turn up.
        turns.ends = None;
        self.put_off.insert(key.clone(), id);
        Some(until)
    }

    /// Begins a turn; `None` if this is one.
    pub(super) fn begin(&mut self, now: Instant, asked: Asked<'_>) -> Option<Begun> {
        let turn = self.turn;
        let pause = self.pause();
        let was_put_off = self.put_off.remove(asked.key).is_some();
        let turns = self.turns(asked.key);
        if turns.ends.is_some() {
            return None;
        }
        turns.began = now;
        // What it waited for may be on its way to the receiver, or the news of it on its way here.
        if asked.cluster.position() == 0 && turns.used == 0 && !was_put_off {
            turns.ends = Some(now + turn);
            self.own.set(asked.id, now + CLAIM_DELAY);
            return Some(Begun::Attempt);
        }
        turns.ends = Some(now + pause + turn);
        Some(Begun::Claim(pause))
    }

    /// Returns the next delivery whose claim is to be repeated.
    fn pop_due(&mut self, now: Instant) -> Option<DeliveryId> {
        self.own.pop_due(now).map(|(_, id)| id)
    }

    /// Claims what is left of a turn: returns how long the word is to count.
    fn claim(&mut self, now: Instant, id: DeliveryId, key: &nflog::Key) -> Option<Duration> {
        let pause = self.pause();
        let repeats = (self.turn / 3).max(self.gossip_interval);
        let turns = self.turns.get_mut(key)?;
        let ends = turns.ends.filter(|ends| *ends > now)?;
        turns.is_told = true;
        self.own.set(id, now + repeats);
        // A moment more than the turn, so that nobody begins before this node has stopped.
        Some(ends.since(now) + pause)
    }

    /// Begins anew with the turns at a delivery, which is another one now.
    pub(super) fn forget(&mut self, key: &nflog::Key) {
        self.turns.remove(key);
    }

    /// Notes a claim that was heard. Beyond the bounds new ones are not noted, which costs at most
    /// a notification sent twice. Returns the delivery that waited for a claim which was taken
    /// back.
    pub(super) fn hear(&mut self, now: Instant, claim: Claim) -> Option<DeliveryId> {
        if self.heard.len() >= CLAIMS_MAX / 2 {
            self.sweep_some(now);
        }
        if claim.life.is_zero() {
            let all = self.heard.get_mut(&claim.key)?;
            all.retain(|old| *old.peer != *claim.peer);
            return self.put_off.remove(&claim.key);
        }
        if self.heard.len() >= CLAIMS_MAX && !self.heard.contains_key(&claim.key) {
            return None;
        }
        let until = now + claim.life.min(CLAIM_LIFE_MAX);
        let all = self.heard.entry(claim.key).or_default();
        let is_same =
            |old: &&Heard| *old.peer == *claim.peer && old.used == claim.used && old.until > now;
        let since = all.iter().find(is_same).map_or(now, |old| old.since);
        let new = Heard { used: claim.used, peer: claim.peer.into(), since, until };
        // A claim that ends soon must not hide the one that comes after it.
        all.retain(|old| old.until > now && old.peer != new.peer);
        if all.len() < CLAIMANTS_MAX {
            all.push(new);
        }
        None
    }

    /// Forgets the claims that are over among the next few, and begins anew after the last one.
    fn sweep_some(&mut self, now: Instant) {
        let after = self.swept.take().map_or(Bound::Unbounded, Bound::Excluded);
        let mut over = Vec::new();
        for (key, all) in self.heard.range((after, Bound::Unbounded)).take(SWEPT_PER_CLAIM) {
            if all.iter().all(|heard| heard.until <= now) {
                over.push(key.clone());
            }
            self.swept = Some(key.clone());
        }
        for key in over {
            self.heard.remove(&key);
        }
    }

    /// Returns the fresh claim that comes first, of peers that `is_there` accepts.
    fn first(
        &self,
        now: Instant,
        key: &nflog::Key,
        is_there: impl Fn(&Arc<str>) -> bool,
    ) -> Option<Heard> {
        let fresh = self.heard.get(key)?.iter().filter(|heard| heard.until > now);
        let there = fresh.filter(|heard| is_there(&heard.peer));
        there.min_by(|a, b| (a.used, &a.peer).cmp(&(b.used, &b.peer))).cloned()
    }

    /// Forgets everything about a delivery that the log says was made.
    pub(super) fn remove(&mut self, key: &nflog::Key) {
        self.heard.remove(key);
        self.turns.remove(key);
    }

    fn turns(&mut self, key: &nflog::Key) -> &mut Turns {
        // What never succeeds and is gone leaves its count behind.
        if self.turns.len() >= CLAIMS_MAX {
            self.turns.clear();
        }
        self.turns.entry(key.clone()).or_default()
    }

    /// Notes how a delivery ended, and until when others may go first if it was in vain. Tells
    /// whether the peers still believe that it is this node's turn.
    fn end(&mut self, now: Instant, finished: &Finished, members: usize) -> bool {
        let patience = self.end_of_round(now, members);
        let key = &finished.plan.log_key;
        self.own.clear(finished.id);
        if !self.put_off.is_empty() {
            self.put_off.remove(key);
        }
        match finished.end {
            End::Delivered(_) | End::Skipped(_) => {
                self.turns.remove(key).is_some_and(|turns| turns.is_told)
            }
            End::Failed { .. } => {
                let Some(turns) = self.turns.get_mut(key) else { return false };
                turns.give_up(patience);
                core::mem::take(&mut turns.is_told)
            }
        }
    }

    pub(super) fn deadline(&self) -> Option<Deadline> {
        self.own.next_at().map(|at| Deadline { at, reason: Reason::Cluster })
    }
}

impl Turns {
    /// Ends the present turn, which was in vain.
    fn give_up(&mut self, patience: Instant) {
        if self.ends.take().is_some() {
            self.used = self.used.saturating_add(1);
            self.patience = Some(patience);
        }
    }
}

impl Node {
    /// Puts a delivery off while it is the turn of a peer. Tells whether it did.
    pub(super) fn leave_to_peer(&mut self, now: Now, id: DeliveryId) -> bool {
        let until = self.with_claims(id, |claims, asked| claims.put_off_until(now.instant, asked));
        let Some(until) = until.flatten() else { return false };
        self.deliveries.postpone(id, until);
        true
    }

    /// Begins a turn, unless this is one. Tells whether to wait for objections first.
    pub(super) fn begin_turn(&mut self, now: Now, id: DeliveryId) -> bool {
        let begun = self.with_claims(id, |claims, asked| claims.begin(now.instant, asked));
        let Some(Begun::Claim(pause)) = begun.flatten() else { return false };
        self.claim(now, id);
        self.deliveries.postpone(id, now.instant + pause);
        true
    }

    /// Asks the claims about a delivery, where there is somebody else.
    fn with_claims<T>(
        &mut self,
        id: DeliveryId,
        ask: impl FnOnce(&mut Claims, Asked<'_>) -> T,
    ) -> Option<T> {
        let cluster = self.cluster.as_ref().filter(|cluster| cluster.member_count() > 1)?;
        let plan = self.deliveries.plan(id)?;
        let has_tried = self.deliveries.attempts(id) > 0;
        let key = &plan.log_key;
        let patience = plan.patience;
        Some(ask(&mut self.claims, Asked { id, key, patience, has_tried, cluster }))
    }

    /// Lets go on what waits for the claims of members that may have left.
    pub(super) fn forget_claimants(&mut self, now: Now) {
        for id in core::mem::take(&mut self.claims.put_off).into_values() {
            self.deliveries.wake(now.instant, id);
        }
    }

    /// Repeats a helping of the claims that are due.
    pub(super) fn repeat_claims(&mut self, now: Now) {
        for _ in 0..self.chores.timers() {
            let Some(id) = self.claims.pop_due(now.instant) else { break };
            self.claim(now, id);
        }
    }

    /// Claims a delivery for what is left of this turn.
    fn claim(&mut self, now: Now, id: DeliveryId) {
        let Some(plan) = self.deliveries.plan(id) else { return };
        let key = plan.log_key.clone();
        if let Some(life) = self.claims.claim(now.instant, id, &key) {
            self.tell_claim(now, key, life);
        }
    }

    /// Ends the turn at a delivery that has ended, and takes back what the peers were told of it:
    /// they would leave their next flush to this node, too.
    pub(super) fn end_turn(&mut self, now: Now, finished: &Finished) {
        let members = self.cluster.as_ref().map_or(1, Cluster::member_count);
        if self.claims.end(now.instant, finished, members) {
            self.tell_claim(now, finished.plan.log_key.clone(), Duration::ZERO);
        }
    }

    fn tell_claim(&mut self, now: Now, key: nflog::Key, life: Duration) {
        let Some(cluster) = &self.cluster else { return };
        let peer = cluster.name().to_string();
        let replaces = self.nflog.get(&key).and_then(belief::last_told);
        let claim = Claim { used: self.claims.turns(&key).used, key, peer, life, replaces };
        let bytes = postcard::to_allocvec(&claim).expect("plain data encodes");
        let name = claim.key.to_string();
        self.with_cluster(now, |cluster, at| {
            cluster.broadcast(at, CLAIMS, name.as_bytes(), bytes);
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_claim_that_ends_does_not_hide_a_later_one() {
        let key = nflog::Key {
            group_key: "g".into(),
            receiver: "r".into(),
            integration: "webhook".into(),
            index: 0,
        };
        let claim = |peer: &str, used, secs| Claim {
            key: key.clone(),
            peer: peer.into(),
            used,
            life: Duration::from_secs(secs),
            replaces: None,
        };
        let at = |secs: u64| Instant::from_nanos(secs * 1_000_000_000);
        let mut claims = Claims::default();
        claims.hear(at(0), claim("a", 0, 5));
        claims.hear(at(1), claim("b", 0, 10));
        claims.hear(at(1), claim("c", 1, 10));
        let first = |secs| claims.first(at(secs), &key, |_| true).map(|heard| heard.peer);
        assert_eq!(first(2).as_deref(), Some("a"));
        assert_eq!(first(6).as_deref(), Some("b"));
        assert_eq!(first(11), None);
        let others = claims.first(at(6), &key, |peer| **peer != *"b").map(|heard| heard.peer);
        assert_eq!(others.as_deref(), Some("c"));
    }

    #[test]
    fn claims_that_are_over_make_room_a_few_at_a_time() {
        let claim = |index: usize| Claim {
            key: nflog::Key {
                group_key: "g".into(),
                receiver: "r".into(),
                integration: "webhook".into(),
                index: index as u32,
            },
            peer: "a".into(),
            used: 0,
            life: Duration::from_secs(5),
            replaces: None,
        };
        let start = Instant::from_nanos(0);
        let mut claims = Claims::default();
        for index in 0..CLAIMS_MAX + 10 {
            claims.hear(start, claim(index));
        }
        assert_eq!(claims.heard.len(), CLAIMS_MAX);
        claims.swept = None;
        let later = start + Duration::from_secs(6);
        claims.hear(later, claim(CLAIMS_MAX));
        assert_eq!(claims.heard.len(), CLAIMS_MAX + 1 - SWEPT_PER_CLAIM);
        assert!(claims.first(later, &claim(CLAIMS_MAX).key, |_| true).is_some());
    }

    #[test]
    fn a_word_taken_back_does_not_count() {
        let key = nflog::Key {
            group_key: "g".into(),
            receiver: "r".into(),
            integration: "webhook".into(),
            index: 0,
        };
        let claim = |life| Claim {
            key: key.clone(),
            peer: "a".into(),
            used: 0,
            life: Duration::from_secs(life),
            replaces: None,
        };
        let mut claims = Claims::default();
        claims.hear(Instant::from_nanos(0), claim(5));
        claims.hear(Instant::from_nanos(1), claim(0));
        assert!(claims.first(Instant::from_nanos(2), &key, |_| true).is_none());
    }

    #[test]
    fn a_turn_is_over_once_the_log_has_what_it_was_for() {
        let key = nflog::Key {
            group_key: "g".into(),
            receiver: "r".into(),
            integration: "webhook".into(),
            index: 0,
        };
        let claim = |replaces: Option<i64>| Claim {
            key: key.clone(),
            peer: "a".into(),
            used: 0,
            life: Duration::from_secs(15),
            replaces: replaces.map(Timestamp::from_nanos),
        };
        let mut log = nflog::Log::default();
        assert!(!claim(None).is_over(&log));
        let hour = Duration::from_secs(3600);
        let now = Timestamp::from_nanos(7);
        let none: Arc<[u64]> = Arc::from([]);
        log.record(now, key.clone(), none.clone(), none, BTreeMap::new(), hour);
        assert!(claim(None).is_over(&log) && claim(Some(6)).is_over(&log));
        assert!(!claim(Some(7)).is_over(&log));

        // A first notification that was cut off is no word to the receiver yet.
        let mut doubt = BTreeMap::new();
        belief::set_told_nothing(&mut doubt);
        let mut log = nflog::Log::default();
        log.record(now, key.clone(), Arc::from([]), Arc::from([]), doubt, hour);
        assert!(!claim(None).is_over(&log));
    }
}

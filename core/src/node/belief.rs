//! What receivers believe: the log is right at each moment, or known to be unsure.
//!
//! A notification is noted before it leaves and when it was taken, so that one that is cut off, by
//! the end of the program or of its time, leaves a doubt behind instead of a wrong memory. What was
//! left out of a notification, what ended unheard, and what an earlier configuration left behind is
//! kept the same way. See [`crate::nflog::belief`].

use alloc::{borrow::Cow, sync::Arc, vec::Vec};
use core::time::Duration;

use super::Node;
use crate::{
    alert::Mark,
    cow::Sorted,
    delivery::{End, Finished, Plan},
    id::{AlertId, DeliveryId, GroupId},
    limits::{DOUBTS_GONE_MAX, FLUSH_TIME_MIN},
    nflog::{
        self, Intent,
        belief::{self, ToldAt},
    },
    notify::Integration,
    persist::{Record, Urgency},
    route::Route,
    time::{Now, Timestamp},
};

/// What the log will say if a notification that is under way is cut off, by the log's keys.
pub(super) type Intents = Sorted<nflog::Key, Intent>;

/// What a receiver believes of a group after a notification.
pub(super) struct Belief {
    /// Alerts that fire, ascending.
    pub(super) firing: Arc<[u64]>,
    /// Alerts that may fire for all it knows, ascending.
    pub(super) unsure: Vec<u64>,
    /// Those that fire of which only an earlier notification spoke, and when.
    pub(super) kept: Vec<(u64, Timestamp)>,
}

/// Tells whether a receiver believes of any alert that it fires, or may.
fn says_something(entry: &nflog::Entry) -> bool {
    !entry.firing.is_empty() || !belief::unsure(entry).is_empty()
}

const fn next(at: Timestamp) -> Timestamp {
    Timestamp::from_nanos(at.as_nanos().saturating_add(1))
}

impl Node {
    /// Returns what a receiver believes once it took a notification. What that left out since it is
    /// muted is unsure now; what only peers know goes on as they told it.
    pub(super) fn believed(&self, plan: &Plan, entry: Option<&nflog::Entry>) -> Belief {
        let told = &plan.hashes;
        let mut belief =
            Belief { firing: told.firing.clone(), unsure: Vec::new(), kept: Vec::new() };
        let Some(entry) = entry else { return belief };
        let is_left_out = |hash: &u64| {
            told.firing.binary_search(hash).is_err() && told.resolved.binary_search(hash).is_err()
        };
        let firing: Vec<u64> = entry.firing.iter().copied().filter(is_left_out).collect();
        let unsure: Vec<u64> = belief::unsure(entry).into_iter().filter(is_left_out).collect();
        if firing.is_empty() && unsure.is_empty() {
            return belief;
        }
        let group = self.groups.flight(plan.flight).map(|flight| flight.group);
        let group = group.and_then(|group| self.groups.get(group));
        let mut muted = Vec::new();
        let mut heard = Vec::new();
        for &id in group.map_or(&[][..], |group| &group.members) {
            let alert = self.alerts.get(id).expect("members are stored");
            let list = if alert.mark == Mark::Suppressed { &mut muted } else { &mut heard };
            list.push(alert.nflog_hash);
        }
        muted.sort_unstable();
        heard.sort_unstable();
        let is_in = |list: &[u64], hash: &u64| list.binary_search(hash).is_ok();
        let has_company = self.has_company();
        let told_at = ToldAt::of(entry);
        for hash in firing {
            if is_in(&muted, &hash) {
                belief.unsure.push(hash);
            } else if has_company || is_in(&heard, &hash) {
                belief.kept.push((hash, told_at.get(hash)));
            }
        }
        // Of what is gone from here a member may know more, or it comes back.
        let is_here = |hash: &u64| is_in(&muted, hash) || is_in(&heard, hash);
        let (here, gone): (Vec<u64>, Vec<u64>) = unsure.into_iter().partition(is_here);
        belief.unsure.extend(here);
        belief.unsure.extend(gone.into_iter().take(DOUBTS_GONE_MAX));
        belief.unsure.sort_unstable();
        if !belief.kept.is_empty() {
            let kept = belief.kept.iter().map(|(hash, _)| *hash);
            let mut all: Vec<u64> = told.firing.iter().copied().chain(kept).collect();
            all.sort_unstable();
            belief.firing = Arc::from(all);
        }
        belief
    }

    /// Returns the log's hashes of a group's alerts, ascending.
    pub(super) fn member_hashes(&self, group: GroupId) -> Vec<u64> {
        let members = self.groups.get(group).map_or(&[][..], |group| &group.members);
        let hashes = members.iter().filter_map(|&id| Some(self.alerts.get(id)?.nflog_hash));
        let mut hashes: Vec<u64> = hashes.collect();
        hashes.sort_unstable();
        hashes
    }

    /// Notes what a notification is about to say, so that a later run of the program knows that the
    /// receiver may have heard it.
    pub(super) fn begin_intent(&mut self, now: Now, id: DeliveryId) {
        let Some(plan) = self.deliveries.plan(id) else { return };
        let entry = self.nflog.get(&plan.log_key);
        let unsure = entry.map_or_else(Vec::new, belief::unsure);
        let is_told = |hash: &u64| entry.is_some_and(|it| it.firing.binary_search(hash).is_ok());
        let may_believe =
            |hash: &u64| entry.is_some_and(|entry| belief::may_believe(entry, &unsure, *hash));
        let begins = plan.hashes.firing.iter().filter(|hash| !is_told(hash));
        let ends = plan.hashes.resolved.iter().filter(|hash| may_believe(hash));
        let ends = ends.filter(|_| plan.integration.send_resolved);
        // Every notification passes here: the list is made in one go.
        let mut news = Vec::with_capacity(plan.hashes.firing.len() + plan.hashes.resolved.len());
        // What is in doubt already needs no other note.
        let is_sure = |hash: &&u64| unsure.binary_search(hash).is_err();
        news.extend(begins.chain(ends).filter(is_sure).copied());
        if news.is_empty() {
            return;
        }
        let life = self.life(plan);
        let intent = match entry {
            Some(entry) => {
                Intent::Doubted(belief::doubted(entry, next(entry.timestamp), &news).into())
            }
            None => {
                news.sort_unstable();
                let firing = &plan.hashes.firing;
                let hashes = if news == **firing { firing.clone() } else { Arc::from(news) };
                let expires_at = now.wall + life;
                Intent::First { at: plan.as_of, expires_at, hashes, for_peers: self.has_company() }
            }
        };
        let key = plan.log_key.clone();
        if let Some(write) = self.disk.note_intent(now.instant, &key, &intent.entry()) {
            self.deliveries.set_intent_write(id, write);
        }
        self.intents.put(key, intent, |_, _| true);
    }

    /// Notes that a notification is not under way any more. One that was cut off may have been
    /// heard all the same.
    pub(super) fn end_intent(&mut self, now: Now, finished: &Finished) {
        let key = &finished.plan.log_key;
        let Some(intent) = self.intents.remove(key) else { return };
        if matches!(finished.end, End::Delivered(_)) {
            return;
        }
        let intent = intent.entry().into_owned();
        if finished.is_unsure {
            let plan = &finished.plan;
            if let Some(entry) = self.nflog.get(key)
                && Some(entry.timestamp) != plan.basis.entry
            {
                // A peer told something meanwhile. Where it said the same, or said it after this
                // node's last attempt began, there is no doubt.
                let is_later = entry.timestamp > plan.basis.wall;
                let is_in = |list: &[u64], hash: &u64| list.binary_search(hash).is_ok();
                let is_doubted = |same: &[u64], other: &[u64], hash: &u64| {
                    let is_settled = is_in(same, hash) || is_later && is_in(other, hash);
                    !is_settled
                };
                let fires = &entry.firing;
                let over = &entry.resolved;
                let firing = plan.hashes.firing.iter();
                let firing = firing.filter(|hash| is_doubted(fires, over, hash));
                let ends = plan.hashes.resolved.iter();
                let ends = ends.filter(|hash| is_doubted(over, fires, hash));
                let mut doubts: Vec<u64> = firing.chain(ends).copied().collect();
                doubts.sort_unstable();
                if !doubts.is_empty() {
                    self.doubt(now, &key.clone(), &doubts);
                }
                return;
            }
            if self.nflog.merge(now.wall, key.clone(), intent) {
                self.disk.note_log(now.instant, &self.nflog, key);
                // Who believes that the alerts fire need not say so again for an end cut off here.
                if !finished.plan.hashes.firing.is_empty() {
                    self.gossip_log(now, key);
                }
            }
            return;
        }
        // The receiver refused it: the log is as it was, and the journal is told so.
        let at = intent.timestamp;
        let entry = match self.nflog.get(key) {
            Some(entry) if entry.timestamp > at => return,
            Some(entry) => nflog::Entry { timestamp: at, ..entry.clone() },
            None => nflog::Entry::of_nothing(at, intent.expires_at),
        };
        let record = Record::Log(Cow::Borrowed(key), Cow::Owned(entry));
        self.disk.note(now.instant, &record, Urgency::Later);
    }

    /// Puts a record into the log, and tells the disk and peers of it if it wins.
    pub(super) fn write_belief(&mut self, now: Now, key: &nflog::Key, entry: nflog::Entry) {
        if self.nflog.merge(now.wall, key.clone(), entry) {
            self.disk.note_log(now.instant, &self.nflog, key);
            self.gossip_log(now, key);
        }
    }

    /// Returns how long the log remembers what is told by a plan.
    fn life(&self, plan: &Plan) -> Duration {
        plan.repeat_interval.saturating_mul(2).min(self.options.data_retention)
    }

    /// Writes what a receiver believes anew before its time is over, while the receiver cannot be
    /// told more. A record past its time is not given to peers, and none of theirs gives way to it:
    /// members would go on with different ones.
    pub(super) fn keep_belief(&mut self, now: Now, plan: &Plan) {
        let key = &plan.log_key;
        let Some(entry) = self.nflog.get(key) else { return };
        let life = self.life(plan);
        if !says_something(entry) || entry.expires_at > now.wall + life / 2 {
            return;
        }
        let anew = nflog::Entry {
            timestamp: next(entry.timestamp),
            expires_at: now.wall + life,
            ..entry.clone()
        };
        self.write_belief(now, key, anew);
    }

    /// Writes our record anew where it is past its time and a peer still has an earlier one. Ours
    /// would not be given to peers, and theirs would not replace it.
    pub(super) fn renew_belief(&mut self, now: Now, key: &nflog::Key, theirs: &nflog::Entry) {
        let Some(ours) = self.nflog.get(key) else { return };
        let is_hidden = ours.expires_at < now.wall && theirs.expires_at >= now.wall;
        if !is_hidden || theirs >= ours {
            return;
        }
        let anew = nflog::Entry {
            timestamp: next(ours.timestamp),
            expires_at: theirs.expires_at,
            ..ours.clone()
        };
        self.write_belief(now, key, anew);
    }

    /// Notes that alerts leave a group whose end the receiver does not hear, since they are muted.
    pub(super) fn doubt_unheard(
        &mut self,
        now: Now,
        group: GroupId,
        route: &Route,
        integrations: &[Arc<Integration>],
        unheard: &[AlertId],
    ) {
        let Some(group_key) = self.groups.get(group).map(|group| group.key.clone()) else { return };
        for integration in integrations {
            let key = integration.log_key(&group_key, &route.receiver);
            let Some(entry) = self.nflog.get(&key) else { continue };
            let unsure = belief::unsure(entry);
            let mut hashes = Vec::new();
            for &id in unheard {
                let alert = self.alerts.get_mut(id).expect("members are stored");
                if belief::may_believe(entry, &unsure, alert.nflog_hash) {
                    // Posted again as ended, it joins its groups once more: it may be free by then.
                    alert.is_unheard = true;
                }
                if entry.firing.binary_search(&alert.nflog_hash).is_ok() {
                    hashes.push(alert.nflog_hash);
                }
            }
            if !hashes.is_empty() {
                self.doubt(now, &key, &hashes);
            }
        }
    }

    /// Returns our record if a peer's is about to replace it that was written without it in view.
    /// Where ours is the later one, the peer finds out.
    pub(super) fn overlooked(
        &self,
        key: &nflog::Key,
        theirs: &nflog::Entry,
    ) -> Option<nflog::Entry> {
        let is_unseen = |ours: &&nflog::Entry| {
            ours.timestamp <= theirs.timestamp && *ours != theirs && belief::ignores(theirs, ours)
        };
        self.nflog.get(key).filter(is_unseen).cloned()
    }

    /// Brings the log's record together with one that it replaced unseen.
    pub(super) fn reconcile(&mut self, now: Now, key: &nflog::Key, earlier: &nflog::Entry) {
        let intervals = self.config.tree.iter().map(|route| route.group_interval);
        let lasts = intervals.max().unwrap_or_default().max(FLUSH_TIME_MIN);
        let Some(later) = self.nflog.get(key) else { return };
        let Some(both) = belief::reconciled(later, earlier, lasts) else { return };
        self.write_belief(now, key, both);
    }

    /// Forgets what the log does not need any more, of the next helping of its records. What a
    /// receiver believes of a group outlives its time as long as the group is there: its end is
    /// still to be told. Returns where to go on.
    pub(super) fn forget_some(
        &mut self,
        now: Now,
        after: Option<&nflog::Key>,
    ) -> Option<nflog::Key> {
        let groups = &self.groups;
        let is_kept = |key: &nflog::Key, entry: &nflog::Entry| {
            says_something(entry) && groups.has_key(&key.group_key)
        };
        self.nflog.sweep_some(now.wall, after, self.chores.helping(), is_kept)
    }

    /// As [`doubt`](Self::doubt), also where there is no record yet.
    pub(super) fn doubt_anew(&mut self, now: Now, key: &nflog::Key, hashes: &[u64]) {
        if self.nflog.get(key).is_none() {
            let expires_at = now.wall + self.options.data_retention;
            let nothing = nflog::Entry::of_nothing(now.wall, expires_at);
            self.nflog.merge(now.wall, key.clone(), nothing);
        }
        self.doubt(now, key, hashes);
    }

    /// Writes into the log that a receiver may believe of these alerts that they fire.
    pub(super) fn doubt(&mut self, now: Now, key: &nflog::Key, hashes: &[u64]) {
        let Some(entry) = self.nflog.get(key) else { return };
        let mut doubted = belief::doubted(entry, next(entry.timestamp), hashes);
        if doubted.expires_at < now.wall {
            doubted.expires_at = now.wall + self.options.data_retention;
        }
        self.write_belief(now, key, doubted);
    }
}

//! The entry that follows a notification, with the alerts that it carries over from the last one.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::{cmp::Reverse, time::Duration};

use super::{Absent, Departed, ENTRY_STEP, UNCONFIRMED_DEPARTED_MAX};
use crate::{
    alert::{self, AtStop, Mark, firing},
    delivery::{DeliveryPurpose, Plan},
    nflog::{
        Notified,
        hashes::{has, with},
        notified::{Notes, RESOLUTIONS_AGE_MAX, RESOLUTIONS_MAX, Resolution},
    },
    time::Timestamp,
};

/// The inputs of the entry for a delivered notification.
pub(super) struct Successor<'a> {
    pub(super) plan: &'a Plan,
    pub(super) old: Option<&'a Notified>,
    /// The alerts that were pending, ascending.
    pub(super) owed: &'a [u64],
    pub(super) departed: Option<&'a Departed>,
    /// The timestamp of the new entry.
    pub(super) at: Timestamp,
    pub(super) has_peers: bool,
    pub(super) resolve_timeout: Duration,
    pub(super) retention: Duration,
}

impl Successor<'_> {
    /// Returns the alerts that the receiver considers firing now, and the notes about them.
    /// `members` are the alerts of the group. `absent` is updated for the new entry.
    pub(super) fn build<'a>(
        &self,
        members: impl Iterator<Item = &'a alert::Entry>,
        absent: &mut Absent,
    ) -> (Arc<[u64]>, Notes) {
        let Self { plan, old, at, has_peers, .. } = *self;
        let (sent, mut notes) = (&plan.hashes, Notes::default());
        let is_left_out = |hash: &u64| !has(&sent.firing, *hash) && !has(&sent.resolved, *hash);
        let left_out: Vec<u64> =
            old.into_iter().flat_map(Notified::open).filter(is_left_out).collect();
        // A digest needs them so that it does not forward a resolved alert again.
        let has_resolutions = has_peers || plan.errand == DeliveryPurpose::StandIn;
        if !has_resolutions && left_out.is_empty() {
            return (sent.firing.clone(), notes);
        }
        let mut others = BTreeMap::new();
        for entry in members {
            if !has(&sent.firing, entry.nflog_hash) {
                others.insert(entry.nflog_hash, entry);
            } else if has_peers {
                let time = self.last_fired(entry);
                notes.kept.extend((time < at).then_some((entry.nflog_hash, time)));
            }
        }
        let (mut carried, mut ended) = (Vec::new(), Vec::new());
        let was_absent = core::mem::take(absent);
        let mut room = 0..UNCONFIRMED_DEPARTED_MAX;
        for hash in left_out {
            let fired_at = old.filter(|it| it.fires(hash)).and_then(|it| it.last_fired(hash));
            let departed = self.departed.and_then(|it| it.get(&hash));
            match (others.get(&hash).map(|it| self.is_muted(it)), fired_at) {
                (Some(true), _) => notes.unconfirmed.push(hash),
                (Some(_), None) => {
                    notes.unconfirmed.push(hash);
                    notes.kept.extend(old.and_then(|it| it.kept(hash)).map(|at| (hash, at)));
                }
                // An alert that is gone from here may be known to a peer, or come back.
                (None, None) => {
                    let since = was_absent.get(&hash).copied().unwrap_or(at);
                    let is_recent = at.since(since) <= self.retention.max(self.carry_limit());
                    if is_recent && room.next().is_some() {
                        notes.unconfirmed.push(hash);
                        absent.insert(hash, since);
                    }
                }
                (None, Some(_)) if !has_peers => {}
                (None, Some(fired_at)) if departed.is_some_and(|it| it.seen_at >= fired_at) => {
                    ended.extend(departed.map(|it| Resolution {
                        hash,
                        at: it.known_until,
                        was_delivered: true,
                    }));
                }
                (member, Some(fired_at)) => {
                    notes.kept.push((hash, fired_at));
                    let sent_at = old.map_or(fired_at, |it| it.sent_at(hash).max(fired_at));
                    let is_forgotten = member.is_none() && at.since(sent_at) > self.carry_limit();
                    // A notification without firing alerts closes the whole group.
                    let stays = !sent.firing.is_empty() && !is_forgotten;
                    if stays { &mut carried } else { &mut notes.unconfirmed }.push(hash);
                }
            }
        }
        carried.sort_unstable();
        notes.unconfirmed.sort_unstable();
        notes.kept.sort_unstable();
        if has_resolutions && (old.is_some() || !sent.resolved.is_empty()) {
            notes.resolutions = self.resolutions(old.unwrap_or(&Notified::empty(at, at)), ended);
            for it in notes.resolutions.iter_mut().filter(|it| has(&sent.resolved, it.hash)) {
                let alert = others
                    .get(&it.hash)
                    .filter(|it| !it.restored.is_unconfirmed)
                    .map(|it| &it.alert);
                // By a clock that is behind the sender's, an alert's only post precedes its start.
                if let Some(alert) = alert.filter(|alert| {
                    alert.updated_at == it.at && alert.starts_at.at < alert.ends_at.at
                }) {
                    it.at = it.at.max(alert.starts_at.at);
                }
            }
        }
        notes.carried.extend(carried.iter().filter_map(|it| Some((*it, old?.sent_at(*it)))));
        (with(&sent.firing, &carried), notes)
    }

    /// Returns whether an alert was left out for a mute. One from before its end or a downtime does
    /// not count if a peer has sent the alert since.
    fn is_muted(&self, entry: &alert::Entry) -> bool {
        let known_until = match entry.restored.at_stop {
            AtStop::Muted | AtStop::Inhibited => entry.alert.updated_at,
            _ => entry.alert.ends_at.at,
        };
        let fired_at =
            self.old.filter(|_| self.has_peers).and_then(|it| it.last_fired(entry.nflog_hash));
        entry.mark == Mark::Suppressed
            && fired_at.is_none_or(|at| at.since(known_until) <= firing::POST_SPREAD)
    }

    /// Returns after how long an alert has expired, or a peer that has it has repeated it.
    fn carry_limit(&self) -> Duration {
        self.plan.repeated_within().max(self.resolve_timeout)
    }

    /// Returns when an alert that was sent as firing was last known to fire. Peers must not take
    /// the time of sending for evidence of that.
    fn last_fired(&self, entry: &alert::Entry) -> Timestamp {
        let (alert, as_of) = (&entry.alert, self.plan.as_of);
        let last_post = firing::known_until(alert);
        if alert.is_resolved(as_of) {
            last_post
        } else if entry.restored.is_unconfirmed {
            let known = self.old.and_then(|it| it.last_fired(entry.nflog_hash));
            match known.filter(|at| *at >= last_post) {
                // Peers take an unchanged time for an alert that was only carried over, and would
                // send its step again.
                Some(at) if has(self.owed, entry.nflog_hash) => at - ENTRY_STEP,
                known => known.unwrap_or(last_post),
            }
        } else {
            as_of.max(alert.starts_at.at)
        }
    }

    /// Returns the resolutions of the notification, and the recent ones among those of the `old`
    /// entry and `all`.
    fn resolutions(&self, old: &Notified, mut all: Vec<Resolution>) -> Vec<Resolution> {
        let earlier = old.notes().resolutions.iter();
        all.extend(
            earlier.filter(|it| !old.fires(it.hash) && !has(&self.plan.hashes.firing, it.hash)),
        );
        all.retain(|it| self.plan.as_of.since(it.at) < RESOLUTIONS_AGE_MAX);
        all.sort_unstable_by_key(|it| (Reverse(it.at), it.hash));
        // A digest would forward the others again after a restart.
        if self.plan.errand != DeliveryPurpose::StandIn {
            all.truncate(RESOLUTIONS_MAX);
        }
        let alerts = self.plan.notification.alerts.iter();
        // An undelivered firing must not replace the evidence about a delivered one.
        let is_news =
            |hash| old.is_open(hash) || old.resolution(hash).is_none_or(|it| !it.was_delivered);
        all.extend(alerts.filter(|it| it.resolved && is_news(it.hash)).map(|it| Resolution {
            hash: it.hash,
            at: firing::known_until(&it.alert),
            was_delivered: old.was_delivered(it.hash),
        }));
        all.sort_unstable_by_key(|it| (it.hash, Reverse(*it)));
        all.dedup_by_key(|it| it.hash);
        all
    }
}

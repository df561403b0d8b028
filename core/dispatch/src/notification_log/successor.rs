//! The entry that follows a notification, with the alerts that it carries over from the last one.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::{cmp::Reverse, time::Duration};

use campana_base::time::Timestamp;
use campana_model::{
    alert::{self, AtStop, Mark, firing},
    nflog::{
        Notified,
        hashes::{has, with},
        notified::{Notes, RESOLUTIONS_AGE_MAX, RESOLUTIONS_MAX, Resolution},
    },
};

use super::{Absent, Departed, ENTRY_STEP, UNCONFIRMED_DEPARTED_MAX};
use crate::delivery::Plan;

/// The inputs of the entry for a delivered notification.
pub(super) struct Successor<'a> {
    pub(super) plan: &'a Plan,
    pub(super) old: Option<&'a Notified>,
    /// The alerts that were pending, ascending.
    pub(super) pending: &'a [u64],
    /// The alerts that the old entry has for another destination, ascending.
    pub(super) elsewhere: &'a [u64],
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
        let sent = &plan.hashes;
        let mut notes = Notes::default();
        let is_left_out = |hash: &u64| !has(&sent.firing, *hash) && !has(&sent.resolved, *hash);
        let left_out: Vec<u64> =
            old.into_iter().flat_map(Notified::open).filter(is_left_out).collect();
        // A digest records resolutions so that it does not forward a resolved alert again.
        let has_resolutions = has_peers || plan.role.is_fallback();
        if !has_resolutions && left_out.is_empty() {
            return (sent.firing.clone(), notes);
        }
        let mut others = BTreeMap::new();
        for entry in members {
            if !has(&sent.firing, entry.nflog_hash) {
                others.insert(entry.nflog_hash, entry);
            } else if has_peers {
                let time = self.last_fired(entry);
                if time < at {
                    notes.kept.push((entry.nflog_hash, time));
                }
            }
        }
        let mut carried = Vec::new();
        let mut ended = Vec::new();
        let was_absent = core::mem::take(absent);
        let mut absent_count = 0;
        for hash in left_out {
            let fired_at = old.filter(|old| old.fires(hash)).and_then(|old| old.last_fired(hash));
            let departed = self.departed.and_then(|departed| departed.get(&hash));
            // `None` if the alert is not in the group.
            let is_muted = others.get(&hash).map(|entry| self.is_muted(entry));
            if let Some(old) = old.filter(|old| is_muted.is_some() && !old.defers(hash)) {
                let newly = fired_at.filter(|_| is_muted == Some(true));
                notes.muted.extend(old.fired_before_mute(hash).or(newly).map(|at| (hash, at)));
            }
            match (is_muted, fired_at) {
                (Some(true), _) => notes.unconfirmed.push(hash),
                (Some(_), None) => {
                    notes.unconfirmed.push(hash);
                    if let Some(kept_at) = old.and_then(|old| old.kept(hash)) {
                        notes.kept.push((hash, kept_at));
                    }
                }
                // An alert that is gone from here may be known to a peer, or come back.
                (None, None) => {
                    let since = was_absent.get(&hash).copied().unwrap_or(at);
                    let is_recent = at.since(since) <= self.retention.max(self.carry_limit());
                    if is_recent && absent_count < UNCONFIRMED_DEPARTED_MAX {
                        absent_count += 1;
                        notes.unconfirmed.push(hash);
                        absent.insert(hash, since);
                    }
                }
                (None, Some(_)) if !has_peers => {}
                // It resolved and left the group without a notification, and has not fired since.
                (None, Some(fired_at))
                    if let Some(departure) = departed
                        && departure.seen_at >= fired_at =>
                {
                    ended.push(Resolution { hash, at: departure.known_until, was_delivered: true });
                }
                (_, Some(fired_at)) => {
                    notes.kept.push((hash, fired_at));
                    let sent_at = old.map_or(fired_at, |old| old.sent_at(hash).max(fired_at));
                    let is_member = is_muted.is_some();
                    let is_forgotten = !is_member && at.since(sent_at) > self.carry_limit();
                    // A notification without firing alerts closes the whole group.
                    let stays =
                        !sent.firing.is_empty() && !is_forgotten && !has(self.elsewhere, hash);
                    if stays {
                        carried.push(hash);
                    } else {
                        notes.unconfirmed.push(hash);
                    }
                }
            }
        }
        carried.sort_unstable();
        notes.unconfirmed.sort_unstable();
        notes.kept.sort_unstable();
        notes.muted.sort_unstable();
        if has_resolutions && (old.is_some() || !sent.resolved.is_empty()) {
            notes.resolutions = self.resolutions(old.unwrap_or(&Notified::empty(at, at)), ended);
            for resolution in &mut notes.resolutions {
                if has(&sent.resolved, resolution.hash)
                    && let Some(entry) = others.get(&resolution.hash)
                {
                    postpone_to_start(resolution, entry);
                }
            }
        }
        notes.carried.extend(carried.iter().filter_map(|hash| Some((*hash, old?.sent_at(*hash)))));
        (with(&sent.firing, &carried), notes)
    }

    /// Returns whether an alert was left out because it is muted. A mute from before the alert's
    /// end or before a downtime does not count if a peer has sent the alert since.
    fn is_muted(&self, entry: &alert::Entry) -> bool {
        let known_until = match entry.restored.at_stop {
            AtStop::Muted | AtStop::Inhibited => entry.alert.updated_at,
            _ => entry.alert.ends_at.at,
        };
        let fired_at = match self.old {
            Some(old) if self.has_peers => old.last_fired(entry.nflog_hash),
            _ => None,
        };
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
        let alert = &entry.alert;
        let as_of = self.plan.as_of;
        let last_post = firing::known_until(alert);
        if alert.is_resolved(as_of) {
            last_post
        } else if entry.restored.is_unconfirmed {
            let known = self.old.and_then(|old| old.last_fired(entry.nflog_hash));
            match known.filter(|at| *at >= last_post) {
                // Peers take an unchanged time for an alert that was only carried over, and would
                // send its step again.
                Some(at) if has(self.pending, entry.nflog_hash) => at - ENTRY_STEP,
                known => known.unwrap_or(last_post),
            }
        } else {
            as_of.max(alert.starts_at.at)
        }
    }

    /// Returns the resolutions of the notification, and the recent ones among those of the `old`
    /// entry and `all`.
    fn resolutions(&self, old: &Notified, mut all: Vec<Resolution>) -> Vec<Resolution> {
        let fires = |hash| old.fires(hash) || has(&self.plan.hashes.firing, hash);
        all.extend(old.notes().resolutions.iter().filter(|earlier| !fires(earlier.hash)));
        all.retain(|resolution| self.plan.as_of.since(resolution.at) < RESOLUTIONS_AGE_MAX);
        all.sort_unstable_by_key(|resolution| (Reverse(resolution.at), resolution.hash));
        // A digest keeps all resolutions: after a restart, it would forward the dropped ones again.
        if !self.plan.role.is_fallback() {
            all.truncate(RESOLUTIONS_MAX);
        }
        let alerts = self.plan.notification.alerts.iter();
        // An undelivered firing must not replace the evidence about a delivered one.
        let is_news = |hash| {
            old.is_open(hash) || old.resolution(hash).is_none_or(|earlier| !earlier.was_delivered)
        };
        all.extend(alerts.filter(|copy| copy.resolved && is_news(copy.hash)).map(|copy| {
            Resolution {
                hash: copy.hash,
                at: firing::known_until(&copy.alert),
                was_delivered: match old.fired_before_mute(copy.hash) {
                    Some(at) => at >= firing::earliest_start(&copy.alert),
                    None => old.was_delivered(copy.hash),
                },
            }
        }));
        all.sort_unstable_by_key(|resolution| (resolution.hash, Reverse(*resolution)));
        all.dedup_by_key(|resolution| resolution.hash);
        all
    }
}

/// Moves a resolution up to the start of its alert. By a clock that is behind the sender's, an
/// alert's only post precedes its start.
fn postpone_to_start(resolution: &mut Resolution, entry: &alert::Entry) {
    let alert = &entry.alert;
    if !entry.restored.is_unconfirmed
        && alert.updated_at == resolution.at
        && alert.starts_at.at < alert.ends_at.at
    {
        resolution.at = resolution.at.max(alert.starts_at.at);
    }
}

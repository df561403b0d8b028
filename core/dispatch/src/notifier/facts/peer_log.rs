//! What a log entry, which a peer may have written, proves about the alerts of this member.
//!
//! Senders do not identify firings, so each answer rests on times. A wrong "the receiver has had
//! this firing" drops a page, and a wrong "it has not" costs a duplicate.

#[cfg(test)]
mod tests;

use core::{ops::Range, time::Duration};

use campana_base::time::{Now, Timestamp};
use campana_gossip::Cluster;
use campana_integrations::NotificationAlert;
use campana_model::{
    alert::{Alert, AtStop, Restored, firing},
    nflog::{
        Notified, Pending,
        hashes::has,
        notified::{CLOCK_SKEW_MAX, SAME_WITHIN},
    },
};

use crate::{context::Context, delivery::Plan};

/// After how long an entry is taken to have reached a connected member. If its gossip was lost, the
/// mistake costs a duplicate; a longer time would cost pages.
const GOSSIP_TIME: Duration = Duration::from_secs(2);

/// A log entry in a cluster.
pub(crate) struct PeerLog<'a> {
    now: Now,
    entry: &'a Notified,
    peers: &'a dyn Peers,
    /// Entries from after this time are newer than restored alerts.
    log_known_until: Timestamp,
    /// The last time in which this member did not run.
    downtime: Range<Timestamp>,
    /// Within this time, a peer that has an alert repeats it or renews its entry.
    renewed_within: Duration,
    /// Whether a peer has begun the notification after this entry, and has reported no result.
    has_lost_successor: bool,
}

/// The membership of the cluster, as far as the meaning of an entry depends on it.
trait Peers {
    /// Returns whether this member and its peers have been together since a time.
    fn are_together_since(&self, now: Now, since: Timestamp) -> bool;
}

impl Peers for Cluster {
    fn are_together_since(&self, now: Now, since: Timestamp) -> bool {
        let age = now.wall.since(since);
        self.have_stayed(now.instant.before(age))
            && (self.uptime(now.instant) >= age || self.is_mixed())
    }
}

/// The evidence that a peer has delivered and resolved the firing of a pending page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ResolvedByPeer {
    /// The resolution is later than the alert's start and than its last known firing here. The
    /// start alone proves nothing: if this member missed a resolution, it is an earlier firing's.
    SameFiring,
    /// The page is from before the stop, and the resolution from after it. The alert's start may be
    /// later still, but a firing that began and ended during the downtime was never pending here.
    DuringDowntime,
    /// The sender gave no start, and the receiver had the alert until after its end here.
    WithoutStart,
    /// The receiver had the alert until after it had become pending here and had ended. The peer
    /// need not have got the same posts for that.
    ShownThroughout,
}

/// Returns whether the receiver had a resolved alert as firing until after its end, for an alert
/// whose sender gave no start. Each member then has another start, by its own clock, so the
/// resolution may precede this member's start by the clock skew.
pub(crate) fn has_outlasted(entry: &Notified, hash: u64, alert: &Alert) -> bool {
    let has_posted_start = alert.starts_at.at < alert.updated_at;
    if has_posted_start {
        return false;
    }
    let was_shown_to_end = entry.timestamp >= alert.ends_at.at && entry.resolves_delivered(hash);
    was_shown_to_end
        && entry.has_delivered_resolution_since(hash, firing::start(alert) - CLOCK_SKEW_MAX)
}

impl<'a> PeerLog<'a> {
    /// Returns `None` without peers, or without an entry whose time can be trusted.
    pub(crate) fn of(
        cx: &Context<'a>,
        entry: Option<&'a Notified>,
        plan: &Plan,
        log_known_until: Timestamp,
        has_lost_successor: impl FnOnce(&Notified) -> bool,
    ) -> Option<Self> {
        let now = cx.state.now;
        // A timestamp far in the future says nothing about the order of events here.
        let entry = entry.filter(|entry| entry.timestamp <= now.wall + CLOCK_SKEW_MAX)?;
        Some(Self {
            now,
            entry,
            peers: cx.cluster.filter(|cluster| cluster.has_company())?,
            log_known_until,
            downtime: cx.state.downtime.period(),
            renewed_within: plan.repeated_within(),
            has_lost_successor: has_lost_successor(entry),
        })
    }

    /// Returns whether the entry is about an earlier firing than the alert's current one. A later
    /// start counts in two cases only: the entry just carries the alert over, or a peer's next
    /// notification, which left no entry, may have resolved it.
    pub(crate) fn is_earlier_firing(&self, copy: &NotificationAlert) -> bool {
        let fired_at = if self.has_lost_successor {
            self.last_fired(copy)
        } else {
            self.entry.kept(copy.hash)
        };
        fired_at.is_some_and(|at| firing::started_after(&copy.alert, at + firing::POST_SPREAD))
    }

    /// Returns whether this firing period of an alert was delivered as firing and then as resolved.
    pub(crate) fn has_resolved_firing(&self, copy: &NotificationAlert) -> bool {
        self.entry.has_delivered_resolution_since(copy.hash, firing::earliest_start(&copy.alert))
    }

    /// Returns whether the receiver had an alert as firing until after this member had started. If
    /// a stale alert were sent then, the peer would resolve it again at each flush.
    pub(crate) fn has_resolved_since_start(&self, hash: u64) -> bool {
        self.entry.timestamp > self.downtime.end && self.entry.resolves_delivered(hash)
    }

    /// As [`has_resolved_firing`](Self::has_resolved_firing), for a resolved alert that is pending.
    pub(crate) fn has_resolved_pending(
        &self,
        copy: &NotificationAlert,
        pending: Option<&Pending>,
    ) -> bool {
        self.resolved_by_peer(copy, pending).is_some()
    }

    fn resolved_by_peer(
        &self,
        copy: &NotificationAlert,
        pending: Option<&Pending>,
    ) -> Option<ResolvedByPeer> {
        let entry = self.entry;
        let hash = copy.hash;
        let alert = &copy.alert;
        let since = pending.map_or(Timestamp::ZERO, |pending| pending.since);
        // A page that became pending right at this member's start comes from a flush that saw only
        // restored alerts, and no entry that was written since the stop. Against such an entry, it
        // shows only that the alert fired at the stop.
        let startup = self.downtime.end..=self.downtime.end + firing::POST_SPREAD;
        let is_restored = entry.timestamp > self.downtime.start && startup.contains(&since);
        let found_at = if is_restored { self.downtime.start } else { since };
        let fired_at = self.last_known_firing(alert, found_at, pending);
        let is_resolved_later =
            entry.has_delivered_resolution_since(hash, fired_at - firing::POST_SPREAD);

        if is_resolved_later && self.has_resolved_firing(copy) {
            Some(ResolvedByPeer::SameFiring)
        } else if is_resolved_later && is_restored && alert.ends_at.at < self.downtime.end {
            Some(ResolvedByPeer::DuringDowntime)
        } else if has_outlasted(entry, hash, alert) {
            Some(ResolvedByPeer::WithoutStart)
        } else if entry.resolves_delivered(hash)
            && entry.timestamp > since.max(alert.ends_at.at)
            && entry.has_delivered_resolution_since(hash, since.min(firing::start(alert)))
        {
            Some(ResolvedByPeer::ShownThroughout)
        } else {
            None
        }
    }

    /// Returns when a pending alert was last known to fire here. `found_at` is when a flush found
    /// it firing.
    ///
    /// If that flush already knew the entry, it has found a later firing than the entry's, whatever
    /// was posted since. Otherwise it may just have lacked the resolution, and proves no more than
    /// the alert's posts do.
    fn last_known_firing(
        &self,
        alert: &Alert,
        found_at: Timestamp,
        pending: Option<&Pending>,
    ) -> Timestamp {
        let written_at = self.entry.timestamp;
        let had_entry = pending.is_some_and(|pending| written_at < pending.basis + SAME_WITHIN);
        let was_gossiped = || written_at + GOSSIP_TIME < found_at && self.have_stayed(written_at);
        if had_entry || was_gossiped() {
            found_at
        } else {
            found_at.min(firing::known_until(alert))
        }
    }

    /// Returns whether the log shows that an alert which fires here is out of date: it resolved
    /// after its last post here, or it was restored and a newer entry has it as resolved. For a
    /// pending alert, only a resolution that followed its delivery counts.
    pub(crate) fn overrules_firing(
        &self,
        copy: &NotificationAlert,
        restored: Restored,
        is_pending: bool,
    ) -> bool {
        let resolution = self.entry.resolution(copy.hash);
        let resolved_at = resolution.map(|resolution| resolution.at);
        let starts_at = firing::earliest_start(&copy.alert);
        let has_refired = resolved_at.is_some_and(|at| at < starts_at);
        if has_refired || has(&self.entry.firing, copy.hash) {
            return false;
        }
        let is_resolved_since_post = resolved_at.is_some_and(|at| at > copy.alert.updated_at)
            && (!is_pending || resolution.is_some_and(|resolution| resolution.was_delivered));
        let is_listed_resolved =
            has(&self.entry.resolved, copy.hash) || self.has_resolved_firing(copy);
        is_resolved_since_post || (is_listed_resolved && self.is_newer(copy, restored))
    }

    /// Returns whether an entry that is newer than a restored alert does not have it as open.
    pub(crate) fn has_dropped(&self, copy: &NotificationAlert, restored: Restored) -> bool {
        // Peers also leave out an alert that is muted, or that they have never got. An omission
        // therefore counts only for an alert that had been delivered when this member stopped.
        if !self.is_newer(copy, restored) || restored.at_stop != AtStop::Delivered {
            return false;
        }
        // If the key is newer than the stop, the alert was delivered under another one.
        if self.entry.began_after(self.log_known_until) {
            return false;
        }
        // An entry without a lineage is Alertmanager's. There, an unconfirmed alert awaits only its
        // resolution, and does not count as open.
        let is_awaited = || self.entry.lineage().is_some() && self.entry.awaits(copy.hash);
        !self.entry.fires(copy.hash) && !is_awaited()
    }

    /// Returns whether an alert is restored and has not been posted since, and the entry's
    /// notification is later than both its last post and the log that this member knew.
    fn is_newer(&self, copy: &NotificationAlert, restored: Restored) -> bool {
        let known_until = self.log_known_until.max(copy.alert.updated_at);
        restored.is_unconfirmed && self.entry.notified_at().is_some_and(|at| at > known_until)
    }

    /// Returns when a peer last knew that an alert fired.
    fn last_fired(&self, copy: &NotificationAlert) -> Option<Timestamp> {
        self.entry.last_fired(copy.hash)
    }

    /// Returns whether a peer has sent a restored alert as firing since, and is still there.
    pub(crate) fn is_left_to_peer(&self, copy: &NotificationAlert, restored: Restored) -> bool {
        restored.is_unconfirmed
            && self.has_fired_at_peer(copy, self.log_known_until.max(copy.alert.updated_at))
    }

    /// Returns whether a peer knew that an alert fired after its resolution here. One that merely
    /// expired is left to the peers only while they stay: they get its posts, and this member
    /// does not.
    pub(crate) fn fired_since_resolution(
        &self,
        copy: &NotificationAlert,
        restored: Restored,
    ) -> bool {
        if firing::is_posted_resolved(&copy.alert) {
            return self.last_fired(copy).is_some_and(|at| at > copy.alert.updated_at);
        }
        if self.is_replaced(copy) {
            return true;
        }
        self.has_fired_at_peer(copy, copy.alert.ends_at.at) || self.is_left_to_peer(copy, restored)
    }

    /// Returns whether an alert expired before this member stopped, and has fired at a peer since.
    pub(crate) fn is_replaced(&self, copy: &NotificationAlert) -> bool {
        copy.alert.ends_at.at < self.log_known_until
            && copy.alert.updated_at < self.downtime.end
            && self
                .last_fired(copy)
                .is_some_and(|at| at > self.downtime.start + firing::POST_SPREAD)
    }

    fn has_fired_at_peer(&self, copy: &NotificationAlert, after: Timestamp) -> bool {
        // The renewal of an entry moves its timestamp a little, and proves nothing.
        self.last_fired(copy).is_some_and(|at| at > after + SAME_WITHIN && self.have_stayed(at))
            && self.is_renewed(copy.hash)
    }

    /// Returns whether an alert is still being repeated. A peer can lose it in a restart that is
    /// too short to notice, and an entry that seems a peer's can be from this member's last run.
    /// Without a time of its own in the entry, the alert counts from the entry's expiry.
    fn is_renewed(&self, hash: u64) -> bool {
        let at = self.entry.kept(hash).unwrap_or(self.entry.expires_at);
        self.now.wall.since(at) <= self.renewed_within
    }

    fn have_stayed(&self, since: Timestamp) -> bool {
        self.peers.are_together_since(self.now, since)
    }
}

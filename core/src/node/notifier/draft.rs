//! Which alerts a notification has, and in which state: owed alerts are sent as firing, the warm-up
//! holds some back, and a peer's newer facts replace older local ones.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use super::on_call::OnCall;
use crate::{
    alert::Restored,
    cluster::Cluster,
    delivery::Plan,
    nflog::{
        Entry,
        notified::{self, CLOCK_SKEW_MAX, NotifiedAt},
    },
    node::{
        notification_log::{Resolutions, has},
        state::StateRef,
        submission::{hashes, list},
    },
    notify::{Notification, NotificationAlert},
    time::{Now, Stamp, Timestamp},
};

/// How long a resolved alert stays owed after Alertmanager would have dropped it.
pub(super) const OWED_GRACE: Duration = Duration::from_secs(15 * 60);

/// How often Prometheus posts an alert by default.
pub(super) const RESEND_DELAY: Duration = Duration::from_secs(60);

/// The inputs that determine the alerts of one notification.
pub(super) struct Rules<'a> {
    /// The alerts that are owed so far, ascending.
    pub(super) owed: &'a [u64],
    pub(super) entry: Option<&'a Entry>,
    /// The alerts that an earlier delivery, which is still open, sends as resolved; ascending.
    pub(super) resolving: &'a [u64],
    /// The cluster, if there are peers.
    pub(super) cluster: Option<&'a Cluster>,
    /// Entries from after this time are newer than restored alerts.
    pub(super) log_known_until: Timestamp,
    /// Whether the process started less than [`RESEND_DELAY`] ago. Peers repeat restored alerts
    /// until then: they may be sending a resolution that this member has missed.
    pub(super) awaits_posts: bool,
    /// During the warm-up, when the process started.
    pub(super) warming_since: Option<Timestamp>,
    /// How long after its end an alert stays owed.
    pub(super) gives_up_after: Duration,
    pub(super) on_call: &'a OnCall,
}

/// The result of the rules, besides the changes to the notification.
#[derive(Debug, Default)]
pub(super) struct Draft {
    /// The alerts that are owed now, ascending.
    pub(super) owed: Arc<[u64]>,
    /// The alerts that have been owed for too long.
    pub(super) expired: Vec<NotificationAlert>,
    /// Whether a resolved alert is sent as firing.
    pub(super) has_revived: bool,
    /// Whether an alert was left out for the warm-up.
    pub(super) is_warming: bool,
    /// Whether resolved alerts must stay in the group for a later flush.
    pub(super) keeps_resolved: bool,
    /// Whether a firing alert is current enough to cause a repeat.
    pub(super) may_repeat: bool,
}

/// The evidence about individual alerts in a log entry that a peer may have written.
struct Evidence<'a> {
    now: Now,
    entry: &'a Entry,
    cluster: &'a Cluster,
    fired_at: NotifiedAt,
    resolutions: Resolutions,
    log_known_until: Timestamp,
}

impl Rules<'_> {
    /// Applies the rules to a plan that has the unmuted alerts of its group.
    pub(super) fn apply(&self, state: &mut StateRef<'_>, plan: &mut Plan) -> Draft {
        let now = state.now;
        let evidence = self.evidence(now);
        let is_repeat_due =
            self.entry.is_some_and(|it| it.timestamp + plan.repeat_interval < now.wall);
        let mut draft = Draft::default();
        let mut owed = Vec::new();
        // The indexes of the alerts that change, and whether each is left out or sent as firing.
        let mut changes: Vec<(usize, bool)> = Vec::new();
        for (index, copy) in plan.notification.alerts.iter().enumerate() {
            let (alert, was_owed) = (&copy.alert, has(self.owed, copy.hash));
            let is_old = alert.updated_at <= self.log_known_until;
            let stored = (is_old && evidence.is_some() || is_repeat_due && !draft.may_repeat)
                .then(|| state.find(copy));
            let stored = stored.flatten().map(|id| state.alert(id));
            let restored = stored.map(|it| it.restored).unwrap_or_default();
            let is_delivered = self.entry.is_some_and(|it| has(&it.firing, copy.hash))
                && !has(self.resolving, copy.hash)
                && !has(&self.on_call.escalated, copy.hash)
                && !evidence.as_ref().is_some_and(|it| {
                    it.is_earlier_episode(copy) && !has(&self.on_call.waiting, copy.hash)
                });
            let mut is_due = !is_delivered;
            if copy.resolved {
                is_due &=
                    was_owed && !evidence.as_ref().is_some_and(|it| it.has_resolved_episode(copy));
                if is_due && now.wall > alert.ends_at.at + self.gives_up_after {
                    draft.expired.push(copy.clone());
                    is_due = false;
                }
            } else if evidence
                .as_ref()
                .is_some_and(|it| it.overrules_firing(copy, restored, was_owed))
            {
                changes.push((index, false));
                continue;
            } else {
                let is_stale =
                    restored.has_expired || stored.is_some_and(|it| it.is_stale(now.wall));
                let is_left_to_peer = evidence.as_ref().is_some_and(|it| {
                    restored.is_unconfirmed && self.awaits_posts
                        || it.is_left_to_peer(copy, restored)
                });
                draft.may_repeat |=
                    !is_stale && !is_left_to_peer && !has(&self.on_call.quiet, copy.hash);
            }
            if is_due {
                // One allocation, however many of the remaining alerts are due.
                owed.reserve(plan.notification.alerts.len() - index);
                owed.push(copy.hash);
                let is_warming = self.warming_since.is_some_and(|start| alert.starts_at.at < start)
                    && state
                        .config
                        .inhibit_rules
                        .iter()
                        .any(|rule| rule.target.matches(&alert.labels));
                draft.is_warming |= is_warming;
                draft.keeps_resolved |= copy.resolved;
                draft.has_revived |= copy.resolved && !is_warming;
                changes.extend((is_warming || copy.resolved).then_some((index, !is_warming)));
            } else if let Some(evidence) = evidence.as_ref().filter(|_| copy.resolved) {
                if evidence.fired_since_resolution(copy, restored) {
                    // The peer may leave before it resolves the alert.
                    draft.keeps_resolved |= !is_explicit(copy);
                    if let Some(id) = state.find(copy) {
                        // If it is posted as resolved again, it is resolved after all.
                        state.alerts.get_mut(id).expect("just found").is_unheard = true;
                    }
                    changes.push((index, false));
                } else if evidence.has_dropped(copy, restored) {
                    changes.push((index, false));
                }
            }
        }
        if !changes.is_empty() {
            change(plan, &changes);
        }
        owed.sort_unstable();
        draft.owed =
            if *owed == *plan.hashes.firing { plan.hashes.firing.clone() } else { list(owed) };
        draft
    }

    fn evidence(&self, now: Now) -> Option<Evidence<'_>> {
        // A timestamp far in the future says nothing about the order of events here.
        let entry = self.entry.filter(|entry| entry.timestamp <= now.wall + CLOCK_SKEW_MAX)?;
        Some(Evidence {
            now,
            entry,
            cluster: self.cluster?,
            fired_at: NotifiedAt::of(entry),
            resolutions: Resolutions::of(entry),
            log_known_until: self.log_known_until,
        })
    }
}

impl Evidence<'_> {
    /// Returns whether the entry only carries the alert over from before it started to fire again.
    fn is_earlier_episode(&self, copy: &NotificationAlert) -> bool {
        let starts_at = copy.alert.starts_at.at;
        starts_at <= self.now.wall && self.fired_at.kept(copy.hash).is_some_and(|at| at < starts_at)
    }

    /// Returns whether this firing period of an alert was delivered as firing and then as resolved.
    fn has_resolved_episode(&self, copy: &NotificationAlert) -> bool {
        self.resolutions.after_delivery(copy.hash).is_some_and(|at| at >= copy.alert.starts_at.at)
    }

    /// Returns whether the log shows that an alert which fires here is out of date: it resolved
    /// after its last post here, or it was restored and a newer entry does not have it. For an owed
    /// alert, only a resolution that followed its delivery counts.
    fn overrules_firing(
        &self,
        copy: &NotificationAlert,
        restored: Restored,
        is_owed: bool,
    ) -> bool {
        let resolved_at = self.resolutions.get(copy.hash);
        let starts_at = copy.alert.starts_at.at.min(copy.alert.updated_at);
        let has_refired = !restored.has_expired && resolved_at.is_some_and(|at| at < starts_at);
        if has_refired || has(&self.entry.firing, copy.hash) {
            return false;
        }
        let is_resolved = resolved_at.is_some_and(|at| at > copy.alert.updated_at)
            && (!is_owed || self.resolutions.after_delivery(copy.hash).is_some());
        let is_named = has(&self.entry.resolved, copy.hash) || self.has_resolved_episode(copy);
        is_resolved
            || is_named && self.is_newer(copy, restored)
            || !is_owed
                && (restored.has_expired && self.is_newer(copy, restored)
                    || self.has_dropped(copy, restored))
    }

    /// Returns whether an entry that is newer than a restored alert does not have it as open.
    fn has_dropped(&self, copy: &NotificationAlert, restored: Restored) -> bool {
        self.is_newer(copy, restored)
            && !notified::may_show_firing(
                self.entry,
                &notified::unconfirmed_alerts(self.entry),
                copy.hash,
            )
    }

    fn is_newer(&self, copy: &NotificationAlert, restored: Restored) -> bool {
        let known_until = self.log_known_until.max(copy.alert.updated_at);
        restored.is_unconfirmed
            && notified::last_notified_at(self.entry).is_some_and(|at| at > known_until)
    }

    /// Returns when a peer last knew that an alert fired.
    fn last_fired(&self, copy: &NotificationAlert) -> Option<Timestamp> {
        self.fired_at.last_fired(self.entry, copy.hash)
    }

    /// Returns whether a peer has sent a restored alert as firing since, and is still there.
    fn is_left_to_peer(&self, copy: &NotificationAlert, restored: Restored) -> bool {
        restored.is_unconfirmed
            && self.has_fired_at_peer(copy, self.log_known_until.max(copy.alert.updated_at))
    }

    /// Returns whether a peer knew that an alert fired after its resolution here. One that merely
    /// expired is left to the peers only while they stay: they get its posts, and this node does
    /// not.
    fn fired_since_resolution(&self, copy: &NotificationAlert, restored: Restored) -> bool {
        if is_explicit(copy) {
            return self.last_fired(copy).is_some_and(|at| at > copy.alert.updated_at);
        }
        self.has_fired_at_peer(copy, copy.alert.ends_at.at) || self.is_left_to_peer(copy, restored)
    }

    fn has_fired_at_peer(&self, copy: &NotificationAlert, after: Timestamp) -> bool {
        let stayed =
            |at| self.cluster.have_stayed(self.now.instant.before(self.now.wall.since(at)));
        self.last_fired(copy).is_some_and(|at| at > after && stayed(at))
    }
}

/// Returns whether an alert was posted as resolved, and did not merely expire.
fn is_explicit(copy: &NotificationAlert) -> bool {
    copy.alert.ends_at.at <= copy.alert.updated_at
}

/// Leaves alerts out (`false`) or makes them firing (`true`), by their ascending indexes.
fn change(plan: &mut Plan, changes: &[(usize, bool)]) {
    let alerts = plan.notification.alerts.iter().enumerate().filter_map(|(index, copy)| {
        let mut copy = copy.clone();
        if let Ok(found) = changes.binary_search_by_key(&index, |(index, _)| *index) {
            (copy.resolved, copy.alert.ends_at) = (false, Stamp::ZERO);
            return changes[found].1.then_some(copy);
        }
        Some(copy)
    });
    let alerts: Arc<[NotificationAlert]> = alerts.collect();
    plan.hashes = hashes(&alerts);
    plan.notification = Arc::new(Notification { alerts, ..(*plan.notification).clone() });
}

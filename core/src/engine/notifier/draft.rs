//! Builds a notification: collects the facts about each [`Page`], and includes or leaves out its
//! alert as [`Page::want`] says.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use super::{
    follow::receipts::has_ended_before_receipt,
    on_call::OnCall,
    page::{Duty, Evidence, Page, Record, Want},
    peer_log::PeerLog,
    recipients::Audience,
};
use crate::{
    alert::{self, firing},
    delivery::Plan,
    engine::{context::Context, state::Hold, submission::hashes},
    id::{AlertId, GroupId},
    nflog::{
        Key, Notified,
        hashes::{has, list, sorted},
    },
    notify::{Notification, NotificationAlert},
    time::{Instant, Stamp, earliest},
};

/// How long a resolved alert stays owed after Alertmanager would have dropped it.
pub(super) const OWED_GRACE: Duration = Duration::from_secs(15 * 60);

/// How often Prometheus posts an alert by default. For so long after a start, peers repeat restored
/// alerts: they may be sending a resolution that this member has missed.
const RESEND_DELAY: Duration = Duration::from_secs(60);

/// The inputs that determine the alerts of one notification.
pub(super) struct Rules<'a> {
    pub(super) cx: &'a Context<'a>,
    pub(super) group: Option<GroupId>,
    /// The alerts that are owed so far, ascending.
    pub(super) owed: &'a [u64],
    pub(super) entry: Option<&'a Notified>,
    pub(super) peers: Option<PeerLog<'a>>,
    /// The pending alerts about which the entry proves nothing, ascending.
    pub(super) contested: &'a [u64],
    /// The alerts that an earlier delivery, which is still open, sends as resolved; ascending.
    pub(super) resolving: &'a [u64],
    /// How long after its end an alert stays owed.
    pub(super) gives_up_after: Duration,
    pub(super) on_call: &'a OnCall,
    /// Whether resolved alerts are left to the next flush, pending or not.
    pub(super) is_redial: bool,
}

/// The result of the rules, besides the changes to the notification.
#[derive(Debug, Default)]
pub(super) struct Draft {
    /// The alerts that are owed now, ascending.
    pub(super) owed: Arc<[u64]>,
    /// The alerts that have been owed for too long.
    pub(super) expired: Vec<NotificationAlert>,
    /// How many of the alerts that were owed have had their last attempt.
    pub(super) exhausted: usize,
    /// The resolved alerts that were left out because a peer has them as firing.
    pub(super) disputed: Vec<AlertId>,
    /// Until when the warm-up holds something back.
    pub(super) warms_until: Option<Instant>,
    /// Whether a post of a restored alert would make something due.
    pub(super) awaits_post: bool,
    /// Whether a resolved alert is sent as firing.
    pub(super) has_revived: bool,
    /// Whether resolved alerts must stay in the group for a later flush.
    pub(super) keeps_resolved: bool,
    /// Whether a firing alert is current enough to cause a repeat.
    pub(super) may_repeat: bool,
    /// Whether the firing alerts are listed only to show that the group still fires.
    pub(super) is_recovery: bool,
    /// The recipients of the next attempt, if some lack an earlier notification.
    pub(super) audience: Option<Audience>,
}

impl Rules<'_> {
    /// Applies the rules to a plan that has the unmuted alerts of its group.
    pub(super) fn apply(&self, plan: &mut Plan) -> Draft {
        let (state, alerts) = (&self.cx.state, &plan.notification.alerts);
        let is_repeat_due =
            self.entry.is_some_and(|it| it.timestamp + plan.repeat_interval < state.now.wall);
        let mut draft = Draft { awaits_post: self.on_call.is_postponed, ..Draft::default() };
        let (mut owed, mut left_out, mut is_open) = (Vec::new(), Vec::new(), false);
        let (mut mentioned, mut resolved, mut has_good_news) = (Vec::new(), 0, false);
        for (index, copy) in alerts.iter().enumerate() {
            if self.is_redial && copy.resolved {
                owed.extend(has(self.owed, copy.hash).then_some(copy.hash));
                left_out.push(copy.hash);
                continue;
            }
            let is_old = copy.alert.updated_at <= state.downtime.period().start;
            let stored = is_old.then(|| state.find(copy)).flatten().map(|id| state.alert(id));
            let restored = stored.filter(|it| it.restored.is_unconfirmed);
            let page = if copy.resolved {
                self.resolved(&plan.log_key, copy, restored, &mut draft)
            } else {
                self.firing(copy, restored, is_repeat_due)
            };
            let want = page.want();
            if matches!(want, Want::Fire | Want::FireAfterWarmUp) {
                // One allocation, however many of the remaining alerts are due.
                owed.reserve(alerts.len() - index);
                owed.push(copy.hash);
                draft.keeps_resolved |= copy.resolved;
            }
            draft.awaits_post |= matches!(page.evidence, Evidence::Awaited | Evidence::Stale);
            match want {
                Want::Fire => draft.has_revived |= copy.resolved,
                Want::Repeat => draft.may_repeat = true,
                Want::FireAfterWarmUp | Want::RepeatAfterWarmUp => {
                    draft.warm_until(state.downtime.warm_up_ends_for(&copy.alert));
                }
                Want::HoldForPost => draft.warm_until(state.downtime.awaits_posts_until()),
                Want::Mention => mentioned.push(copy.hash),
                Want::Resolve => {
                    resolved += 1;
                    has_good_news |= page.record != Record::Nothing;
                }
                Want::List | Want::Hold | Want::Omit => {}
            }
            let holds = matches!(want, Want::FireAfterWarmUp | Want::Hold | Want::HoldForPost);
            is_open |= holds;
            left_out.extend((holds || want == Want::Omit).then_some(copy.hash));
        }
        owed.sort_unstable();
        if !mentioned.is_empty() {
            let has_firing = left_out.len() + mentioned.len() + resolved < alerts.len();
            // Good news must not reopen a group that the receiver has seen close.
            let is_shown =
                self.group.is_none() || self.entry.is_some_and(|it| !it.firing.is_empty());
            draft.is_recovery =
                has_good_news && !has_firing && is_shown && plan.integration.send_resolved;
            is_open = true;
            left_out.extend(mentioned.into_iter().filter(|_| !draft.is_recovery));
        }
        if draft.has_revived || !left_out.is_empty() {
            change(plan, &sorted(left_out), &owed);
        }
        // Without a firing alert, the notification would resolve the whole group.
        let resolves_group = plan.hashes.firing.is_empty() && !plan.hashes.resolved.is_empty();
        if resolves_group && (is_open || self.awaits_unknown(plan, &mut draft)) {
            draft.keeps_resolved = true;
            change(plan, &plan.hashes.resolved.clone(), &[]);
        }
        draft.owed =
            if *owed == *plan.hashes.firing { plan.hashes.firing.clone() } else { list(owed) };
        draft
    }

    /// Returns the facts of a firing alert. `restored` is the stored one, if it awaits a post.
    fn firing(
        &self,
        copy: &NotificationAlert,
        restored: Option<&alert::Entry>,
        is_repeat_due: bool,
    ) -> Page {
        let mut duty = self.on_call.duty(copy.hash);
        let mut record = self.record(copy, duty);
        // A fallback gets a page only when that is overdue at the receiver which it replaces.
        if self.group.is_none() && duty.pages() {
            match (record, has(self.owed, copy.hash)) {
                (Record::Unconfirmed, false) => duty = Duty::Elsewhere,
                (Record::Delivered, true) => record = Record::Earlier,
                _ => {}
            }
        }
        // A repeat may be inhibited by now. What inhibits a restored alert was restored too.
        let may_warm = record != Record::Delivered || is_repeat_due && restored.is_none();
        let is_warming = may_warm && self.cx.state.awaits_source(&copy.alert);
        Page { evidence: self.evidence(copy, restored, record), record, duty, is_warming }
    }

    fn peers(&self, copy: &NotificationAlert) -> Option<&PeerLog<'_>> {
        self.peers.as_ref().filter(|_| !has(self.contested, copy.hash))
    }

    fn evidence(
        &self,
        copy: &NotificationAlert,
        restored: Option<&alert::Entry>,
        record: Record,
    ) -> Evidence {
        let (state, peers, hash) = (&self.cx.state, self.peers(copy), copy.hash);
        let (memory, is_owed) =
            (restored.map(|it| it.restored).unwrap_or_default(), has(self.owed, hash));
        // The entry of a step lacks the alerts that had not reached it.
        let is_expected = !is_owed && !self.on_call.is_step_receiver;
        if peers.is_some_and(|it| {
            it.overrules_firing(copy, memory, is_owed)
                || is_expected && it.has_dropped(copy, memory)
        }) {
            return Evidence::Overruled;
        }
        let current = if self.cx.is_synced { Evidence::Firing } else { Evidence::Doubtful };
        let Some(restored) = restored else { return current };
        let hold = state.hold(restored).filter(|_| !is_owed);
        let is_stale = restored.is_stale(state.now.wall);
        if hold == Some(Hold::Muted) {
            return Evidence::MutedAtStop;
        }
        if record == Record::Delivered {
            let awaits_posts = state.now.wall < state.downtime.started_at() + RESEND_DELAY;
            let is_left = peers.is_some_and(|it| awaits_posts || it.is_left_to_peer(copy, memory));
            return if is_stale || is_left { Evidence::Doubtful } else { current };
        }
        // It was undelivered at the stop, but the receiver has had it since.
        let was_delivered = || {
            self.entry.and_then(|it| it.kept(hash)) >= Some(firing::earliest_start(&copy.alert))
                || peers.is_some_and(|it| {
                    it.has_resolved_firing(copy) || it.has_resolved_since_start(hash)
                })
        };
        let is_deferred = self.entry.is_some_and(|it| it.is_open(hash) && it.defers(hash));
        match !is_owed && !is_deferred && (hold == Some(Hold::Stale) || is_stale && was_delivered())
        {
            true if state.now.instant < state.downtime.awaits_posts_until() => Evidence::Awaited,
            true => Evidence::Stale,
            false => current,
        }
    }

    /// As [`firing`](Self::firing), for a resolved alert.
    fn resolved(
        &self,
        key: &Key,
        copy: &NotificationAlert,
        restored: Option<&alert::Entry>,
        draft: &mut Draft,
    ) -> Page {
        let (state, peers) = (&self.cx.state, self.peers(copy));
        let record = self.record(copy, Duty::Open);
        let is_owed = has(self.owed, copy.hash);
        let is_exhausted = is_owed && has_ended_before_receipt(self.cx, key, copy);
        draft.exhausted += usize::from(is_exhausted);
        let is_pending = is_owed
            && record != Record::Delivered
            && !is_exhausted
            && !peers.is_some_and(|it| it.has_resolved_pending(copy, self.cx.log.pending(key)));
        let is_missed = is_pending && state.now.wall <= copy.alert.ends_at.at + self.gives_up_after;
        draft.expired.extend((is_pending && !is_missed).then(|| copy.clone()));
        let memory = restored.map(|it| it.restored).unwrap_or_default();
        let evidence = if is_missed {
            Evidence::Missed
        } else if peers.is_some_and(|it| it.fired_since_resolution(copy, memory)) {
            // The peer may leave before it resolves the alert.
            draft.keeps_resolved |= !firing::is_posted_resolved(&copy.alert);
            draft.disputed.extend(state.find(copy));
            Evidence::Overruled
        } else {
            Evidence::Resolved
        };
        // Only the receiver of a route learns of alerts that it has never got, and only of those
        // that this process has seen.
        let is_own = restored.is_none() && !self.on_call.is_step_receiver && self.group.is_some();
        let duty = if is_own { Duty::Open } else { Duty::Waiting };
        Page { evidence, record, duty, is_warming: is_missed && state.awaits_source(&copy.alert) }
    }

    /// Returns whether the integration has got an alert's current firing, and all of its steps.
    fn record(&self, copy: &NotificationAlert, duty: Duty) -> Record {
        let (Some(entry), hash) = (self.entry, copy.hash) else { return Record::Nothing };
        if has(self.contested, hash) {
            return Record::Unconfirmed;
        }
        if !entry.fires(hash) {
            // A deferred recipient may lack only the resolution.
            let is_open = if copy.resolved { entry.awaits(hash) } else { entry.is_open(hash) };
            return if is_open { Record::Unconfirmed } else { Record::Nothing };
        }
        let is_earlier = has(self.resolving, hash)
            || duty == Duty::Step
            || duty.pages() && self.peers.as_ref().is_some_and(|it| it.is_earlier_firing(copy));
        if is_earlier { Record::Earlier } else { Record::Delivered }
    }

    /// Returns whether the receiver has firing alerts that may not have been posted here yet.
    ///
    /// "All resolved" then waits if a resolved alert began before the start: until the last firing
    /// post of each such alert has expired, or for the whole warm-up if this process has seen none.
    fn awaits_unknown(&self, plan: &Plan, draft: &mut Draft) -> bool {
        let state = &self.cx.state;
        let may_wait = self.peers.is_some() && state.now.instant < state.downtime.warm_up_ends();
        let Some((entry, group)) = self.entry.zip(self.group).filter(|_| may_wait) else {
            return false;
        };
        // A resolved alert that a peer has as firing is unknown in its new firing.
        let disputed = sorted(draft.disputed.clone());
        let members = state.members(group).iter().filter(|id| disputed.binary_search(id).is_err());
        let members = sorted(members.map(|id| state.alert(*id).nflog_hash).collect());
        let is_unknown =
            |hash: &u64| !has(&members, *hash) && !self.cx.log.has_departed(&plan.log_key, *hash);
        // The senders post an older resolution and the firing alerts in any order.
        let alerts = plan.notification.alerts.iter();
        let older = alerts.filter(|it| it.alert.starts_at.at < state.downtime.started_at());
        let until = older.map(|it| state.downtime.resent_by(state.now, it.hash, &it.alert)).max();
        let Some(until) = until.filter(|it| state.now.instant < *it) else { return false };
        let awaits = entry.firing.iter().any(is_unknown);
        if awaits {
            draft.warm_until(until);
        }
        awaits
    }
}

impl Draft {
    pub(super) fn warm_until(&mut self, at: Instant) {
        self.warms_until = earliest(self.warms_until, Some(at));
    }
}

/// Leaves some alerts out of a plan, and makes others firing. Both lists are ascending.
pub(super) fn change(plan: &mut Plan, left_out: &[u64], firing: &[u64]) {
    let alerts = plan.notification.alerts.iter().filter(|it| !has(left_out, it.hash)).map(|copy| {
        let mut copy = copy.clone();
        if copy.resolved && has(firing, copy.hash) {
            (copy.resolved, copy.alert.ends_at) = (false, Stamp::ZERO);
        }
        copy
    });
    let alerts: Arc<[NotificationAlert]> = alerts.collect();
    plan.hashes = hashes(&alerts);
    plan.notification = Arc::new(Notification { alerts, ..(*plan.notification).clone() });
}

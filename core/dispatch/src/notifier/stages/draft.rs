//! Builds a notification: collects the facts about each [`Page`], and includes or leaves out its
//! alert as [`Page::want`] says.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    id::{AlertId, GroupId},
    time::{Instant, Stamp, earliest},
};
use campana_integrations::{Notification, NotificationAlert};
use campana_model::{
    alert::{self, firing},
    group::KeepResolved,
    nflog::{
        Key, Notified, SkipReason,
        hashes::{has, list, sorted},
    },
};

use super::duties::Duties;
use crate::{
    context::Context,
    delivery::Plan,
    notifier::facts::{
        audience::Audience,
        page::{Duty, Evidence, Page, Record, Want},
        peer_log::PeerLog,
    },
    state::Hold,
    submission::hashes,
};

/// How often Prometheus posts an alert by default. For so long after a start, peers repeat restored
/// alerts: they may be sending a resolution that this member has missed.
const RESEND_DELAY: Duration = Duration::from_secs(60);

/// The inputs that determine the alerts of one notification. All lists are ascending.
pub(crate) struct Rules<'a> {
    pub(crate) cx: &'a Context<'a>,
    /// The group; `None` for a fallback digest.
    pub(crate) group: Option<GroupId>,
    /// The alerts that are pending so far.
    pub(crate) pending: &'a [u64],
    pub(crate) entry: Option<&'a Notified>,
    pub(crate) peers: Option<PeerLog<'a>>,
    /// All pending alerts if the entry may be that of another integration, after a reload has
    /// reordered them. The entry then proves nothing about those. Otherwise it is empty.
    pub(crate) contested: &'a [u64],
    /// If the entry was written for another destination: its firing alerts and the pending ones,
    /// except those that this destination has got under another index. Otherwise it is empty.
    pub(crate) for_other_destination: &'a [u64],
    /// The alerts that an earlier delivery, which is still open, sends as resolved.
    pub(crate) resolving: &'a [u64],
    /// How long after its end the page of an alert becomes old.
    pub(crate) page_life: Duration,
    pub(crate) duties: &'a Duties,
    /// Whether resolved alerts are left to the next flush, pending or not.
    pub(crate) is_redial: bool,
}

/// The result of the rules, besides the changes to the notification.
#[derive(Debug, Default)]
pub(crate) struct Draft {
    /// The alerts that are pending now, ascending.
    pub(crate) pending: Arc<[u64]>,
    /// The resolved alerts whose pages have become old, and leave the group for a summary.
    pub(crate) aged: Vec<NotificationAlert>,
    /// The resolved alerts that were left out because a peer has them as firing.
    pub(crate) disputed: Vec<AlertId>,
    /// Until when the warm-up holds something back.
    pub(crate) warms_until: Option<Instant>,
    /// Whether a post of a restored alert would make something due.
    pub(crate) awaits_post: bool,
    /// Whether a resolved alert is sent as firing.
    pub(crate) has_revived: bool,
    /// Whether the page or the repeat of an alert that still fires is due.
    pub(crate) is_firing_due: bool,
    /// Why resolved alerts must stay in the group for a later flush, if they must.
    pub(crate) keeps_resolved: Option<KeepResolved>,
    /// Whether a firing alert is current enough to cause a repeat.
    pub(crate) may_repeat: bool,
    /// Why none of the firing alerts causes a repeat, if an acknowledgement or a step is the cause.
    pub(crate) no_repeat: Option<SkipReason>,
    /// Whether it has an overdue step of an escalation.
    pub(crate) is_escalation: bool,
    /// At an incident system, the alerts that have a step which it has not got, ascending.
    pub(crate) steps: Vec<u64>,
    /// Whether the receiver gets the group's alerts only as steps.
    pub(crate) is_step_receiver: bool,
    /// Whether it pages a destination that has got none of the entry's alerts.
    pub(crate) has_new_destination: bool,
    /// Whether the firing alerts are listed only to show that the group still fires.
    pub(crate) is_recovery: bool,
    /// The recipients of the next attempt, if some lack an earlier notification.
    pub(crate) audience: Option<Audience>,
}

/// The alerts of a notification by their [`Want`]. The lists are in the notification's order.
#[derive(Default)]
struct Tally {
    pending: Vec<u64>,
    left_out: Vec<u64>,
    /// The firing alerts that are listed only if a resolution needs them.
    mentioned: Vec<u64>,
    resolved: usize,
    /// Whether an alert has resolved that the receiver may consider firing.
    has_recovery: bool,
    /// Whether an alert that is left out keeps the group from being reported as resolved.
    is_group_open: bool,
}

impl Rules<'_> {
    /// Applies the rules to a plan that has the unmuted alerts of its group.
    pub(crate) fn apply(&self, plan: &mut Plan) -> Draft {
        let mut draft = Draft {
            awaits_post: self.duties.is_postponed,
            no_repeat: self.duties.no_repeat(plan),
            is_escalation: self.duties.is_escalation,
            is_step_receiver: self.duties.is_step_receiver,
            ..Draft::default()
        };
        let mut tally = self.tally(plan, &mut draft);
        tally.pending.sort_unstable();
        if !tally.mentioned.is_empty() {
            draft.is_recovery = self.is_recovery(plan, &tally);
            tally.is_group_open = true;
            if !draft.is_recovery {
                tally.left_out.append(&mut tally.mentioned);
            }
        }
        if draft.has_revived || !tally.left_out.is_empty() {
            change(plan, &sorted(tally.left_out), &tally.pending);
        }
        // Without a firing alert, the notification would resolve the whole group.
        let resolves_group = plan.hashes.firing.is_empty() && !plan.hashes.resolved.is_empty();
        if resolves_group && (tally.is_group_open || self.awaits_unknown(plan, &mut draft)) {
            draft.keeps_resolved = Some(KeepResolved::GroupMayStillFire);
            change(plan, &plan.hashes.resolved.clone(), &[]);
        }
        if !tally.pending.is_empty() && plan.integration.kind.pages_once_per_key() {
            draft.steps = self.duties.new_steps().collect();
        }
        draft.has_new_destination = !self.for_other_destination.is_empty()
            && tally.pending.iter().any(|hash| has(&plan.hashes.firing, *hash))
            && self
                .entry
                .into_iter()
                .flat_map(|entry| &*entry.firing)
                .all(|hash| has(self.for_other_destination, *hash));
        let is_all_pending = *tally.pending == *plan.hashes.firing;
        draft.pending =
            if is_all_pending { plan.hashes.firing.clone() } else { list(tally.pending) };
        draft
    }

    /// Decides about each alert of a plan.
    #[inline]
    fn tally(&self, plan: &Plan, draft: &mut Draft) -> Tally {
        let state = &self.cx.state;
        let alerts = &plan.notification.alerts;
        let is_repeat_due =
            self.entry.is_some_and(|entry| entry.timestamp + plan.repeat_interval < state.now.wall);
        let mut tally = Tally::default();
        for (index, copy) in alerts.iter().enumerate() {
            if self.is_redial && copy.resolved {
                if has(self.pending, copy.hash) {
                    tally.pending.push(copy.hash);
                }
                tally.left_out.push(copy.hash);
                continue;
            }
            let restored = self.restored(copy);
            let page = if copy.resolved {
                self.resolved_page(&plan.log_key, copy, restored, draft)
            } else {
                self.firing_page(copy, restored, is_repeat_due)
            };
            let want = page.want();
            if matches!(want, Want::Fire | Want::FireAfterWarmUp) {
                // One allocation, however many of the remaining alerts are due.
                tally.pending.reserve(alerts.len() - index);
                tally.pending.push(copy.hash);
                if copy.resolved {
                    draft.keeps_resolved = Some(KeepResolved::PageIsPending);
                }
            }
            draft.awaits_post |= matches!(page.evidence, Evidence::Awaited | Evidence::Stale);
            match want {
                Want::Fire if copy.resolved => draft.has_revived = true,
                Want::Fire => draft.is_firing_due = true,
                Want::Repeat => {
                    draft.may_repeat = true;
                    draft.is_firing_due |= is_repeat_due;
                }
                Want::FireAfterWarmUp | Want::RepeatAfterWarmUp => {
                    draft.warm_until(state.downtime.warm_up_ends_for(&copy.alert));
                }
                Want::HoldForPost => draft.warm_until(state.downtime.awaits_posts_until()),
                Want::Mention => tally.mentioned.push(copy.hash),
                Want::Resolve => {
                    tally.resolved += 1;
                    tally.has_recovery |= page.record != Record::Nothing;
                }
                Want::List | Want::Hold | Want::Omit => {}
            }
            let is_held = matches!(want, Want::FireAfterWarmUp | Want::Hold | Want::HoldForPost);
            tally.is_group_open |= is_held;
            if is_held || want == Want::Omit {
                tally.left_out.push(copy.hash);
            }
        }
        tally
    }

    /// Returns whether a resolution can be sent only together with the mentioned alerts, because no
    /// other firing alert shows that the group still fires.
    fn is_recovery(&self, plan: &Plan, tally: &Tally) -> bool {
        let not_firing = tally.left_out.len() + tally.mentioned.len() + tally.resolved;
        let has_firing = not_firing < plan.notification.alerts.len();
        // A resolution must not reopen a group that the receiver has seen close.
        let is_open_at_receiver =
            self.group.is_none() || self.entry.is_some_and(|entry| !entry.firing.is_empty());
        let sends_recovery = tally.has_recovery && plan.integration.send_resolved;
        sends_recovery && !has_firing && is_open_at_receiver
    }

    /// Returns the stored alert of a copy if it was restored, and has not been posted since.
    #[inline]
    fn restored(&self, copy: &NotificationAlert) -> Option<&alert::Entry> {
        let state = &self.cx.state;
        if copy.alert.updated_at > state.downtime.period().start {
            return None;
        }
        Some(state.alert(state.find(copy)?)).filter(|stored| stored.restored.is_unconfirmed)
    }

    fn firing_page(
        &self,
        copy: &NotificationAlert,
        restored: Option<&alert::Entry>,
        is_repeat_due: bool,
    ) -> Page {
        let mut duty = self.duties.of(copy.hash);
        let mut record = self.record(copy, duty);
        // A fallback gets a page only when that is overdue at the receiver which it replaces.
        if self.group.is_none() && duty.pages() {
            let is_overdue = has(self.pending, copy.hash);
            match record {
                Record::Unconfirmed if !is_overdue => duty = Duty::Elsewhere,
                Record::Delivered if is_overdue => record = Record::Earlier,
                _ => {}
            }
        }
        // The warm-up also holds a repeat, because its alert may be inhibited by now. It does not
        // hold that of a restored alert: whatever inhibits that one was restored too.
        let may_warm = record != Record::Delivered || (is_repeat_due && restored.is_none());
        let is_warming = may_warm && self.cx.state.awaits_source(&copy.alert);
        Page { evidence: self.evidence(copy, restored, record), record, duty, is_warming }
    }

    /// Returns the log entry as evidence about an alert, if peers may have written it.
    fn peers(&self, copy: &NotificationAlert) -> Option<&PeerLog<'_>> {
        let is_about_others =
            || has(self.contested, copy.hash) || has(self.for_other_destination, copy.hash);
        self.peers.as_ref().filter(|_| !is_about_others())
    }

    /// Returns how sure this member is that a firing alert still fires.
    fn evidence(
        &self,
        copy: &NotificationAlert,
        restored: Option<&alert::Entry>,
        record: Record,
    ) -> Evidence {
        let memory = restored.map(|stored| stored.restored).unwrap_or_default();
        let is_pending = has(self.pending, copy.hash);
        // The entry of a step lacks the alerts that had not reached that step.
        let is_expected_in_entry = !is_pending && !self.duties.is_step_receiver;
        let is_overruled = self.peers(copy).is_some_and(|peers| {
            peers.overrules_firing(copy, memory, is_pending)
                || (is_expected_in_entry && peers.has_dropped(copy, memory))
        });
        if is_overruled {
            return Evidence::Overruled;
        }
        let current = if self.cx.is_synced { Evidence::Firing } else { Evidence::Doubtful };
        match restored {
            Some(stored) => self.doubt(copy, stored, record, is_pending).unwrap_or(current),
            None => current,
        }
    }

    /// Returns the reason, if any, not to trust a restored alert that no sender has posted since.
    fn doubt(
        &self,
        copy: &NotificationAlert,
        stored: &alert::Entry,
        record: Record,
        is_pending: bool,
    ) -> Option<Evidence> {
        let state = &self.cx.state;
        let peers = self.peers(copy);
        let hash = copy.hash;
        // A page that was pending at the stop is never held back for a post.
        let hold = if is_pending { None } else { state.hold(stored) };
        if hold == Some(Hold::Muted) {
            return Some(Evidence::MutedAtStop);
        }
        let is_stale = stored.is_stale(state.now.wall);
        if record == Record::Delivered {
            let awaits_posts = state.now.wall < state.downtime.started_at() + RESEND_DELAY;
            let is_left_to_peer = peers
                .is_some_and(|peers| awaits_posts || peers.is_left_to_peer(copy, stored.restored));
            return (is_stale || is_left_to_peer).then_some(Evidence::Doubtful);
        }
        let is_deferred = self.entry.is_some_and(|entry| entry.is_open(hash) && entry.defers(hash));
        if is_pending || is_deferred {
            return None;
        }
        // It was undelivered at the stop, but the receiver has had it since.
        let was_delivered = || {
            let kept_at = self.entry.and_then(|entry| entry.kept(hash));
            kept_at >= Some(firing::earliest_start(&copy.alert))
                || peers.is_some_and(|peers| {
                    peers.has_resolved_firing(copy) || peers.has_resolved_since_start(hash)
                })
        };
        let needs_post = hold == Some(Hold::Stale) || (is_stale && was_delivered());
        let may_be_posted = || state.now.instant < state.downtime.awaits_posts_until();
        needs_post.then(|| if may_be_posted() { Evidence::Awaited } else { Evidence::Stale })
    }

    fn resolved_page(
        &self,
        key: &Key,
        copy: &NotificationAlert,
        restored: Option<&alert::Entry>,
        draft: &mut Draft,
    ) -> Page {
        let state = &self.cx.state;
        let peers = self.peers(copy);
        let record = self.record(copy, Duty::Open);
        let was_pending = has(self.pending, copy.hash);
        let was_delivered = || {
            record == Record::Delivered
                || self.is_inherited(copy)
                || peers
                    .is_some_and(|peers| peers.has_resolved_pending(copy, self.cx.log.pending(key)))
        };
        let is_pending = was_pending && !was_delivered();
        let is_missed = is_pending && state.now.wall <= copy.alert.ends_at.at + self.page_life;
        if is_pending && !is_missed {
            draft.aged.push(copy.clone());
        }
        let memory = restored.map(|stored| stored.restored).unwrap_or_default();
        let evidence = if is_missed {
            Evidence::Missed
        } else if peers.is_some_and(|peers| peers.fired_since_resolution(copy, memory))
            || (self.cx.has_peers() && state.find(copy).is_some_and(|id| state.is_kept_by_peer(id)))
        {
            if !firing::is_posted_resolved(&copy.alert) {
                draft.keeps_resolved = Some(KeepResolved::FiresAtPeer);
            }
            draft.disputed.extend(state.find(copy));
            Evidence::Overruled
        } else {
            Evidence::Resolved
        };
        // Only the receiver of a route learns of alerts that it has never got, and only of those
        // that this process has seen.
        let is_own = restored.is_none() && !self.duties.is_step_receiver && self.group.is_some();
        let duty = if is_own { Duty::Open } else { Duty::Waiting };
        Page { evidence, record, duty, is_warming: is_missed && state.awaits_source(&copy.alert) }
    }

    /// Returns whether the destination has got an alert's current firing under a former group key
    /// or receiver name. Its page then only renews that, and is pointless once the alert is over.
    fn is_inherited(&self, copy: &NotificationAlert) -> bool {
        let has_start = firing::has_start(&copy.alert);
        let is_current = |at| !has_start || at >= firing::earliest_start(&copy.alert);
        self.entry.and_then(|entry| entry.inherited_at(copy.hash)).is_some_and(is_current)
            && !has(self.contested, copy.hash)
            && !has(self.for_other_destination, copy.hash)
    }

    /// Returns whether the integration has got an alert's current firing, and all of its steps.
    fn record(&self, copy: &NotificationAlert, duty: Duty) -> Record {
        let Some(entry) = self.entry else { return Record::Nothing };
        let hash = copy.hash;
        if has(self.contested, hash) {
            return Record::Unconfirmed;
        }
        if !entry.fires(hash) {
            // A deferred recipient may lack only the resolution.
            let is_open = if copy.resolved { entry.awaits(hash) } else { entry.is_open(hash) };
            return if is_open { Record::Unconfirmed } else { Record::Nothing };
        }
        let has_refired = || self.peers.as_ref().is_some_and(|peers| peers.is_earlier_firing(copy));
        let is_earlier = has(self.resolving, hash)
            || has(self.for_other_destination, hash)
            || duty == Duty::Step
            || (duty.pages() && has_refired());
        if is_earlier { Record::Earlier } else { Record::Delivered }
    }

    /// Returns whether the receiver has firing alerts that may not have been posted here yet.
    ///
    /// "All resolved" then waits if a resolved alert began before the start: until the last firing
    /// post of each such alert has expired, or for the whole warm-up if this process has seen none.
    fn awaits_unknown(&self, plan: &Plan, draft: &mut Draft) -> bool {
        let state = &self.cx.state;
        if self.peers.is_none() || state.now.instant >= state.downtime.warm_up_ends() {
            return false;
        }
        let Some((entry, group)) = self.entry.zip(self.group) else { return false };
        // The senders post an older resolution and the firing alerts in any order.
        let alerts = plan.notification.alerts.iter();
        let older = alerts.filter(|copy| copy.alert.starts_at.at < state.downtime.started_at());
        let ends = older.map(|copy| state.downtime.resent_by(state.now, copy.hash, &copy.alert));
        let Some(until) = ends.max().filter(|until| state.now.instant < *until) else {
            return false;
        };
        // A resolved alert that a peer has as firing is unknown in its new firing.
        let disputed = sorted(draft.disputed.clone());
        let members = state.members(group).iter().filter(|id| disputed.binary_search(id).is_err());
        let members = sorted(members.map(|id| state.alert(*id).nflog_hash).collect());
        let is_unknown =
            |hash: &u64| !has(&members, *hash) && !self.cx.log.has_departed(&plan.log_key, *hash);
        let has_unknown = entry.firing.iter().any(is_unknown);
        if has_unknown {
            draft.warm_until(until);
        }
        has_unknown
    }
}

impl Draft {
    /// Returns whether it pages, but only for alerts that have resolved while they were pending.
    pub(crate) const fn is_belated(&self) -> bool {
        self.has_revived && !self.is_firing_due && self.audience.is_none()
    }

    pub(crate) fn warm_until(&mut self, at: Instant) {
        self.warms_until = earliest(self.warms_until, Some(at));
    }
}

/// Extends the life of a log entry that no repeat will renew. A member that joins after its expiry
/// would notify again.
#[inline]
pub(crate) fn keep_entry_alive(cx: &mut Context<'_>, plan: &Plan, duties: &Duties, draft: &Draft) {
    let unrepeated = Vec::from_iter(duties.alerts(|duty| !duty.repeats()));
    let has_delivered_alerts = plan.hashes.firing.len() > draft.pending.len();
    let misses_repeat = (has_delivered_alerts && !draft.may_repeat) || !unrepeated.is_empty();
    if misses_repeat {
        cx.log.keep_alive(cx.state.now.wall, plan);
        cx.log.keep_carried(cx.state.now.wall, plan, &unrepeated);
    }
}

/// Leaves some alerts out of a plan, and makes others firing. Both lists are ascending.
pub(crate) fn change(plan: &mut Plan, left_out: &[u64], firing: &[u64]) {
    let kept = plan.notification.alerts.iter().filter(|copy| !has(left_out, copy.hash));
    let alerts = kept.cloned().map(|mut copy| {
        if copy.resolved && has(firing, copy.hash) {
            copy.resolved = false;
            copy.alert.ends_at = Stamp::ZERO;
        }
        copy
    });
    let alerts: Arc<[NotificationAlert]> = alerts.collect();
    plan.hashes = hashes(&alerts);
    plan.notification = Arc::new(Notification { alerts, ..(*plan.notification).clone() });
}

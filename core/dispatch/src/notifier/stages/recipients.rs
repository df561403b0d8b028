//! Selects the mailboxes or phone numbers of the next attempt.
//!
//! If some recipients of an integration accept a notification, it counts as delivered, and its log
//! entry lists what the others lack. These *deferred* recipients get follow-ups of their own. One
//! that lacks an alert which has resolved is left out of other notifications until it has got that
//! alert as firing.

use alloc::{collections::BTreeMap, string::String, vec::Vec};
use core::time::Duration;

use campana_integrations::NotificationAlert;
use campana_model::{
    alert::{Entry, Mark, firing},
    nflog::{
        Key, Notified,
        hashes::{has, sorted},
        notified::{CLOCK_SKEW_MAX, Deferred},
    },
};

use super::{
    draft::{self, Draft},
    duties::Duties,
};
use crate::{
    context::Context,
    delivery::Plan,
    notification_log::Cause,
    notifier::facts::{
        audience::{Audience, is_left_to_peers},
        missed::has_missed_call,
        page::Duty,
    },
};

/// Returns whether this member's mute of a resolved alert can end its shared pages. A mute from
/// before this run, or of an earlier firing, may be older than a peer's page.
pub(crate) fn has_witnessed(cx: &Context<'_>, key: &Key, entry: &Entry) -> bool {
    let fired_at = cx.log.get(key).and_then(|notified| notified.last_fired(entry.nflog_hash));
    let is_current = cx.state.downtime.resumed_at() <= firing::start(&entry.alert)
        && fired_at <= Some(entry.alert.ends_at.at + firing::POST_SPREAD);
    entry.alert.is_resolved(cx.state.now.wall) && (is_current || !cx.has_peers())
}

/// Ends the pages of deferred recipients that a mute, an acknowledgement, a handoff or a missed
/// call has made obsolete or that were removed, and notes in the draft how long the warm-up holds
/// the others.
#[cold]
pub(crate) fn revise(cx: &mut Context<'_>, plan: &Plan, duties: &Duties, draft: &mut Draft) {
    let now = cx.state.now.wall;
    let key = &plan.log_key;
    let resolved = plan.notification.alerts.iter().filter(|copy| copy.resolved);
    let stored = resolved.clone().filter_map(|copy| cx.state.find(copy));
    let muted = stored
        .map(|id| cx.state.alert(id))
        .filter(|entry| entry.mark == Mark::Suppressed && has_witnessed(cx, key, entry));
    let muted = sorted(muted.map(|entry| entry.nflog_hash).collect());
    // An entry from the future is that of a peer with a faster clock, by which the recipient's
    // shift may have begun.
    let skew = cx.log.get(key).map(|entry| entry.timestamp.since(now));
    let may_be_on_call =
        skew.is_some_and(|skew| (Duration::from_millis(1)..CLOCK_SKEW_MAX).contains(&skew));
    let has_ended = |hash: u64| {
        // An alert that this member lacks can be the person's by a twin route.
        let is_known = has(&plan.hashes.resolved, hash) || has(&plan.hashes.firing, hash);
        let duty = duties.of(hash);
        let is_elsewhere = (duties.is_off_duty && is_known) || duty == Duty::Elsewhere;
        (is_elsewhere && !may_be_on_call) || duty == Duty::Withdrawn || has(&muted, hash)
    };

    let mut deferred = cx.log.deferred(key).to_vec();
    for Deferred { recipient, pending, outdated } in &mut deferred {
        pending.retain(|hash| !has_ended(*hash));
        // An alert that stays resolved needs no further call. A last attempt for one number would
        // keep it out of the call about a new alert.
        let exhausted = resolved
            .clone()
            .filter(|copy| has(pending, copy.hash) && has_missed_call(cx, plan, recipient, copy));
        let exhausted = sorted(exhausted.map(|copy| copy.hash).collect());
        pending.retain(|hash| !has(&exhausted, *hash));
        *outdated = sorted([&outdated[..], &exhausted].concat());
    }
    // If no peer has taken them by now, they were removed from the integration.
    let is_foreign = |deferred: &Deferred| is_left_to_peers(cx, plan, &deferred.recipient);
    let own = Vec::from_iter(deferred.iter().filter(|other| !is_foreign(other)).cloned());
    if cx.log.have_peers_reloaded(now, key, own.len() < deferred.len()) {
        deferred = own;
    }
    cx.log.apply(now, key, Cause::Deferred(deferred));

    if let Some(entry) = cx.log.get(key) {
        for copy in warming(cx, plan, entry) {
            draft.warm_until(cx.state.downtime.warm_up_ends_for(&copy.alert));
        }
    }
}

/// Removes the alerts that resolved more than `page_life` ago from what deferred recipients lack.
/// Returns those whose pages have thereby become old, with the recipient that lacks them.
pub(crate) fn take_aged(
    cx: &mut Context<'_>,
    plan: &Plan,
    page_life: Duration,
) -> Vec<(String, Vec<NotificationAlert>)> {
    let now = cx.state.now.wall;
    let mut deferred = cx.log.deferred(&plan.log_key).to_vec();
    let alerts = plan.notification.alerts.iter();
    let old = alerts.filter(|copy| copy.resolved && now > copy.alert.ends_at.at + page_life);
    let aged = Vec::from_iter(deferred.iter().map(|Deferred { recipient, pending, .. }| {
        (recipient.clone(), old.clone().filter(|copy| has(pending, copy.hash)).cloned().collect())
    }));
    let old = sorted(old.map(|copy| copy.hash).collect());
    deferred.retain_mut(|recipient| recipient.retain(|hash| !has(&old, hash)));
    cx.log.apply(now, &plan.log_key, Cause::Deferred(deferred));
    aged
}

/// Returns the alerts that are pending for a deferred recipient, and that the warm-up holds.
fn warming<'a>(
    cx: &'a Context<'_>,
    plan: &'a Plan,
    entry: &'a Notified,
) -> impl Iterator<Item = &'a NotificationAlert> {
    let alerts = plan.notification.alerts.iter();
    alerts.filter(|copy| cx.state.awaits_source(&copy.alert) && entry.defers(copy.hash))
}

/// The facts that determine which attempts are due at an integration with deferred recipients.
pub(crate) struct Selection {
    /// Whether the integration as a whole is to be notified.
    has_news: bool,
    may_repeat: bool,
    /// The alerts that the warm-up holds, ascending. They cause no attempt.
    warming: Vec<u64>,
}

impl Selection {
    pub(crate) fn new(
        cx: &Context<'_>,
        plan: &Plan,
        entry: &Notified,
        draft: &Draft,
        has_news: bool,
    ) -> Self {
        let warming = sorted(warming(cx, plan, entry).map(|copy| copy.hash).collect());
        Self { has_news, may_repeat: draft.may_repeat, warming }
    }

    /// Returns the attempts that are due, the one for everybody first. Recipients that lack the
    /// same resolved alerts share a follow-up.
    pub(crate) fn attempts<'a>(
        &self,
        plan: &Plan,
        deferred: impl Iterator<Item = &'a Deferred>,
    ) -> Vec<Audience> {
        let is_firing = |hash: &u64| has(&plan.hashes.firing, *hash);
        let is_resolved = |hash: &u64| has(&plan.hashes.resolved, *hash);
        let is_sent_again = |hash: &u64| {
            (is_resolved(hash) && plan.integration.send_resolved)
                || (is_firing(hash) && self.may_repeat)
        };
        let mut skipped = Vec::new();
        let mut follow_ups = BTreeMap::<Vec<u64>, Vec<_>>::new();
        for Deferred { recipient, pending, outdated } in deferred {
            // It must not get the resolution of an alert before the page.
            if pending.iter().any(is_resolved) {
                skipped.push(recipient.clone());
            }
            let mut due = pending.iter().filter(|hash| !has(&self.warming, **hash));
            let revived = Vec::from_iter(due.clone().copied().filter(is_resolved));
            let lacks_state = due.any(is_firing) || outdated.iter().any(is_sent_again);
            // The attempt for everybody has the current state, but no resolved alert as firing.
            if !revived.is_empty() || (lacks_state && !self.has_news) {
                follow_ups.entry(revived).or_default().push(recipient.clone());
            }
        }
        let follow_ups = follow_ups
            .into_iter()
            .map(|(revived, recipients)| Audience::FollowUp { recipients, revived });
        self.has_news.then_some(Audience::AllBut(skipped)).into_iter().chain(follow_ups).collect()
    }

    /// Chooses among the `attempts` that are due, and adapts the plan to the choice.
    ///
    /// Each of the delivery's `failures` moves on to the next set of recipients, so that a number
    /// which always fails cannot block the retries to the other numbers.
    pub(crate) fn choose(
        &self,
        plan: &mut Plan,
        mut attempts: Vec<Audience>,
        failures: u8,
    ) -> Option<Audience> {
        let audience = attempts.swap_remove(usize::from(failures).checked_rem(attempts.len())?);
        if let Audience::FollowUp { revived, .. } = &audience {
            draft::change(plan, &self.warming, revived);
        }
        Some(audience)
    }
}

//! The dedup stage: whether a notification has anything that its recipients lack.
//!
//! [`decide`] is the list of rules. The first one that applies gives the answer.

use alloc::string::String;

use campana_integrations::NotificationAlert;
use campana_model::{
    alert::{Mark, firing},
    nflog::{self, Decision, Notified, Reason, SkipReason, hashes::has},
};

use super::draft::Draft;
use crate::{context::Context, delivery::Plan, notifier::facts::audience::Audience};

/// A notification, with the results of the draft that deduplication needs.
#[derive(Clone, Copy)]
pub(crate) struct Candidate<'a> {
    plan: &'a Plan,
    /// The alerts whose page the integration lacks, ascending.
    pending: &'a [u64],
    audience: Option<&'a Audience>,
    is_recovery: bool,
    has_new_destination: bool,
    may_repeat: bool,
    no_repeat: Option<SkipReason>,
}

impl<'a> Candidate<'a> {
    /// Returns the candidate of a plan that was just drafted.
    #[inline]
    pub(crate) fn drafted(plan: &'a Plan, draft: &'a Draft) -> Self {
        Self {
            plan,
            pending: &draft.pending,
            audience: draft.audience.as_ref(),
            is_recovery: draft.is_recovery,
            has_new_destination: draft.has_new_destination,
            may_repeat: draft.may_repeat,
            no_repeat: draft.no_repeat,
        }
    }

    /// Returns the candidate of a plan of which only the `pending` alerts are known.
    pub(crate) const fn plain(plan: &'a Plan, pending: &'a [u64]) -> Self {
        Self {
            plan,
            pending,
            audience: None,
            is_recovery: false,
            has_new_destination: false,
            may_repeat: true,
            no_repeat: None,
        }
    }
}

/// Compares a notification with `entry`, the last one that was delivered under its key.
#[inline]
pub(crate) fn decide(
    cx: &Context<'_>,
    candidate: Candidate<'_>,
    entry: Option<&Notified>,
) -> Decision {
    let plan = candidate.plan;

    // 1. A follow-up to recipients who missed a message. The entry has only what the others got.
    if let Some(Audience::FollowUp { recipients, .. }) = candidate.audience {
        return Decision::Notify(reason_of_follow_up(cx, plan, recipients));
    }

    // 2. An alert has resolved, and the firing ones are listed only so that the group stays open.
    if candidate.is_recovery {
        return Decision::Notify(Reason::SomeAlertsResolved);
    }

    // 3. The entry is that of a former destination, and so is the integration's data in it.
    if candidate.has_new_destination {
        return Decision::Notify(Reason::FirstNotification);
    }

    // 4. Alertmanager's rule finds a first notification, a new alert or a resolution.
    let by_alertmanager = alertmanager_rule(plan, entry);
    let is_repeat = by_alertmanager == Decision::Notify(Reason::RepeatIntervalElapsed);
    if matches!(by_alertmanager, Decision::Notify(_)) && !is_repeat {
        return by_alertmanager;
    }

    // 5. A page is pending, although the entry lists its alert: for an earlier firing or step.
    if candidate.pending.iter().any(|hash| has(&plan.hashes.firing, *hash)) {
        return Decision::Notify(Reason::NewAlertsAdded);
    }

    // 6. An alert has fired and resolved since the entry, while others of its group still fire.
    if entry.is_some_and(|entry| has_unreported_resolution(cx, plan, entry)) {
        return Decision::Notify(Reason::SomeAlertsResolved);
    }

    // 7. A repeat is due, but every firing alert is acknowledged, somebody else's, or not current.
    if is_repeat && !candidate.may_repeat {
        return Decision::Skip(candidate.no_repeat.unwrap_or(SkipReason::RepeatUnconfirmed));
    }

    // 8. A repeat is due, or nothing is. An acknowledgement or a step is the more lasting reason.
    match by_alertmanager {
        Decision::Skip(reason @ (SkipReason::RepeatNotDue { .. } | SkipReason::NoAlertLeft)) => {
            Decision::Skip(candidate.no_repeat.unwrap_or(reason))
        }
        decision => decision,
    }
}

/// Returns whether a plan with some `pending` alerts has news for any of its recipients.
pub(crate) fn has_news(cx: &Context<'_>, plan: &Plan, pending: &[u64]) -> bool {
    let decision = decide(cx, Candidate::plain(plan, pending), cx.log.get(&plan.log_key));
    matches!(decision, Decision::Notify(_)) || is_anyone_behind(cx, plan)
}

/// Returns whether a single recipient lacks anything about the alerts of a plan.
pub(crate) fn is_anyone_behind(cx: &Context<'_>, plan: &Plan) -> bool {
    let backlog = cx.log.backlog(&plan.log_key);
    !backlog.deferred.is_empty()
        && plan.notification.alerts.iter().any(|copy| backlog.is_anyone_behind(copy.hash))
}

fn alertmanager_rule(plan: &Plan, entry: Option<&Notified>) -> Decision {
    // Alertmanager's pipeline stops before this stage if all alerts are muted.
    if plan.notification.alerts.is_empty() {
        return Decision::Skip(SkipReason::NoAlertLeft);
    }
    nflog::dedup::compare(
        entry,
        &plan.hashes.firing,
        &plan.hashes.resolved,
        plan.integration.send_resolved,
        plan.notification.tick,
        plan.repeat_interval,
    )
}

#[cold]
fn reason_of_follow_up(cx: &Context<'_>, plan: &Plan, recipients: &[String]) -> Reason {
    let deferred = cx.log.deferred(&plan.log_key).iter();
    let mut pages = deferred
        .filter(|deferred| recipients.contains(&deferred.recipient))
        .flat_map(|deferred| &deferred.pending);
    if plan.hashes.resolved.is_empty() || pages.any(|hash| has(&plan.hashes.firing, *hash)) {
        Reason::NewAlertsAdded
    } else if plan.hashes.firing.is_empty() {
        Reason::AllAlertsResolved
    } else {
        Reason::SomeAlertsResolved
    }
}

#[inline]
fn has_unreported_resolution(cx: &Context<'_>, plan: &Plan, entry: &Notified) -> bool {
    let is_partly_resolved = !plan.hashes.firing.is_empty() && !plan.hashes.resolved.is_empty();
    if !plan.integration.send_resolved || !is_partly_resolved {
        return false;
    }
    // An Alertmanager in the cluster would send any resolved alert that the entry lacks, however
    // old it is.
    let is_mixed = cx.is_mixed();
    let is_news = |copy: &NotificationAlert| {
        let start = firing::start(&copy.alert);
        copy.alert.ends_at.at > entry.timestamp
            && entry.resolution(copy.hash).is_none_or(|resolution| resolution.at < start)
            && cx.state.find(copy).is_some_and(|id| cx.state.alert(id).mark != Mark::Suppressed)
    };
    let mut resolved = plan.notification.alerts.iter().filter(|copy| copy.resolved);
    resolved.any(|copy| !has(&entry.resolved, copy.hash) && (is_mixed || is_news(copy)))
}

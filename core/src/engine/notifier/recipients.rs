//! The pending state of single mailboxes and phone numbers.
//!
//! If some recipients of an integration accept a notification, it counts as delivered, and its log
//! entry lists what the others lack. They get follow-ups of their own. One that lacks an alert
//! which has resolved is left out of other notifications until it has got that alert as firing.

use alloc::{collections::BTreeMap, string::String, vec::Vec};
use core::time::Duration;

use campana_integrations::nflog::{DEFERRED, SKIPPED};

use super::{draft::Draft, follow::receipts::has_missed_call, on_call::OnCall, page::Duty};
use crate::{
    alert::{Entry, Mark, firing},
    delivery::Plan,
    engine::{context::Context, notification_log::Cause},
    nflog::{
        Key, Notified, Reason, Value,
        hashes::{has, sorted},
        notified::{CLOCK_SKEW_MAX, Deferred},
    },
    notify::NotificationAlert,
};

/// The recipients of one attempt.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Audience {
    AllBut(Vec<String>),
    /// A follow-up, which has these resolved alerts as firing.
    Only(Vec<String>, Vec<u64>),
}

/// Returns whether a deferred recipient lacks one of a plan's alerts.
pub(super) fn are_behind(plan: &Plan, entry: &Notified) -> bool {
    entry
        .notes()
        .deferred
        .iter()
        .any(|it| plan.notification.alerts.iter().any(|copy| it.lacks(copy.hash)))
}

/// Returns whether this member's mute of a resolved alert can end its shared pages. A mute from
/// before this run, or of an earlier firing, may be older than a peer's page.
pub(super) fn has_witnessed(cx: &Context<'_>, key: &Key, entry: &Entry) -> bool {
    let fired_at = cx.log.get(key).and_then(|it| it.last_fired(entry.nflog_hash));
    let is_current = cx.state.downtime.resumed_at() <= firing::start(&entry.alert)
        && fired_at <= Some(entry.alert.ends_at.at + firing::POST_SPREAD);
    entry.alert.is_resolved(cx.state.now.wall) && (is_current || !cx.has_peers())
}

/// Applies the rules for pages to the deferred recipients.
#[cold]
pub(super) fn revise(cx: &mut Context<'_>, plan: &Plan, on_call: &OnCall, draft: &mut Draft) {
    let key = &plan.log_key;
    let is_muted = |it: &&Entry| it.mark == Mark::Suppressed && has_witnessed(cx, key, it);
    let resolved = plan.notification.alerts.iter().filter(|it| it.resolved);
    let stored = resolved.filter_map(|it| cx.state.find(it)).map(|id| cx.state.alert(id));
    let muted = sorted(stored.filter(is_muted).map(|it| it.nflog_hash).collect());
    // By the faster clock of a peer, the shift may have begun.
    let lead = cx.log.get(key).map(|it| it.timestamp.since(cx.state.now.wall));
    let is_early = lead.is_some_and(|it| (Duration::from_millis(1)..CLOCK_SKEW_MAX).contains(&it));
    let has_ended = |hash: u64| {
        // An alert that this member lacks can be the person's by a twin route.
        let is_known = has(&plan.hashes.resolved, hash) || has(&plan.hashes.firing, hash);
        let is_elsewhere = on_call.is_off_duty && is_known || on_call.duty(hash) == Duty::Elsewhere;
        is_elsewhere && !is_early || on_call.duty(hash) == Duty::Withdrawn || has(&muted, hash)
    };
    let mut deferred = cx.log.deferred(key).to_vec();
    for Deferred { recipient, pending, outdated } in &mut deferred {
        pending.retain(|hash| !has_ended(*hash));
        // An alert that stays resolved needs no further call. A last attempt for one number would
        // keep it out of the call about a new alert.
        let over = plan.notification.alerts.iter().filter(|copy| {
            copy.resolved && has(pending, copy.hash) && has_missed_call(cx, plan, recipient, copy)
        });
        let over = sorted(over.map(|it| it.hash).collect());
        pending.retain(|hash| !has(&over, *hash));
        *outdated = sorted([&outdated[..], &over].concat());
    }
    cx.log.apply(cx.state.now.wall, key, Cause::Deferred(deferred));
    for copy in cx.log.get(key).into_iter().flat_map(|it| held(cx, plan, it)) {
        draft.warm_until(cx.state.downtime.warm_up_ends_for(&copy.alert));
    }
}

/// Returns the alerts that are pending for a deferred recipient, and that the warm-up holds.
pub(super) fn held<'a>(
    cx: &'a Context<'_>,
    plan: &'a Plan,
    entry: &'a Notified,
) -> impl Iterator<Item = &'a NotificationAlert> {
    plan.notification
        .alerts
        .iter()
        .filter(|copy| cx.state.awaits_source(&copy.alert) && entry.defers(copy.hash))
}

/// Returns the attempts that are due, the one for everybody first if the plan `has_news`. The
/// alerts that are [`held`] cause none.
pub(super) fn audiences(
    plan: &Plan,
    (deferred, held): (&[Deferred], &[u64]),
    has_news: bool,
    may_repeat: bool,
) -> Vec<Audience> {
    let (firing, resolved) = (&*plan.hashes.firing, &*plan.hashes.resolved);
    let (mut skipped, mut follow_ups) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
    for Deferred { recipient, pending, outdated } in deferred {
        let mut due = pending.iter().copied().filter(|it| !has(held, *it));
        let revived: Vec<u64> = due.clone().filter(|it| has(resolved, *it)).collect();
        let lacks_state = due.any(|it| has(firing, it))
            || outdated.iter().any(|it| {
                has(resolved, *it) && plan.integration.send_resolved
                    || has(firing, *it) && may_repeat
            });
        skipped.extend(pending.iter().any(|it| has(resolved, *it)).then(|| recipient.clone()));
        if !revived.is_empty() || lacks_state && !has_news {
            follow_ups.entry(revived).or_default().push(recipient.clone());
        }
    }
    let follow_ups = follow_ups.into_iter().map(|(revived, to)| Audience::Only(to, revived));
    has_news.then_some(Audience::AllBut(skipped)).into_iter().chain(follow_ups).collect()
}

/// Returns the reason of a follow-up `to` some recipients.
pub(super) fn reason(plan: &Plan, deferred: &[Deferred], to: &[String]) -> Reason {
    let mut own = deferred.iter().filter(|it| to.contains(&it.recipient));
    let (firing, resolved) = (&plan.hashes.firing, &plan.hashes.resolved);
    match resolved.is_empty() || own.any(|it| it.pending.iter().any(|hash| has(firing, *hash))) {
        true => Reason::NewAlertsAdded,
        false if firing.is_empty() => Reason::AllAlertsResolved,
        false => Reason::SomeAlertsResolved,
    }
}

/// Takes the recipients that an attempt has not reached out of the integration's data.
pub(super) fn take_failed(store: &mut BTreeMap<String, Value>) -> Vec<String> {
    store.remove(SKIPPED);
    match store.remove(DEFERRED) {
        Some(Value::Str(lines)) => lines.lines().map(String::from).collect(),
        _ => Vec::new(),
    }
}

impl Audience {
    /// Passes the recipients to the integration.
    pub(super) fn write(&self, store: &mut BTreeMap<String, Value>) {
        let (key, recipients) = match self {
            Self::AllBut(skipped) => (SKIPPED, skipped),
            Self::Only(recipients, _) => (DEFERRED, recipients),
        };
        store.insert(key.into(), Value::Str(recipients.join("\n")));
    }

    /// Returns the deferred recipients after an attempt that reached all but those that `failed`.
    /// `news` are its alerts that the integration had not got as firing.
    pub(super) fn deferred_after(
        &self,
        (plan, reason): (&Plan, Reason),
        mut all: Vec<Deferred>,
        failed: &[String],
        news: &[u64],
    ) -> Vec<Deferred> {
        let (firing, resolved) = (&*plan.hashes.firing, &*plan.hashes.resolved);
        // A peer may have removed a skipped recipient from the entry during the attempt.
        let skipped = if let Self::AllBut(skipped) = self { &skipped[..] } else { &[] };
        for recipient in failed.iter().chain(skipped) {
            if all.iter().all(|it| it.recipient != *recipient) {
                all.push(Deferred { recipient: recipient.clone(), ..Deferred::default() });
            }
        }
        let if_sent = |resolved| if plan.integration.send_resolved { resolved } else { &[][..] };
        for Deferred { recipient, pending, outdated } in &mut all {
            let revived = match self {
                Self::AllBut(skipped)
                    if skipped.contains(recipient) || failed.contains(recipient) =>
                {
                    let repeated =
                        if reason == Reason::RepeatIntervalElapsed { firing } else { &[] };
                    *pending = sorted([pending, news].concat());
                    *outdated = sorted([outdated, repeated, if_sent(resolved)].concat());
                    continue;
                }
                Self::Only(to, _) if !to.contains(recipient) || failed.contains(recipient) => {
                    continue;
                }
                Self::AllBut(_) => &[][..],
                Self::Only(_, revived) => revived,
            };
            pending.retain(|it| !has(firing, *it));
            outdated.retain(|it| !has(firing, *it) && !has(resolved, *it));
            *outdated = sorted([outdated, if_sent(revived)].concat());
        }
        all
    }
}

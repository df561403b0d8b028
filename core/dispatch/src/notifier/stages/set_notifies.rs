//! The set-notifies stage: a notification that recipients have accepted enters the log.

use alloc::{string::String, vec::Vec};

use campana_base::id::AlertId;
use campana_model::{
    alert,
    nflog::{
        Reason,
        hashes::{has, sorted},
        notified::Deferred,
    },
};

use crate::{
    context::Context,
    delivery::Plan,
    notification_log::{Accepted, Cause, integration_data},
    notifier::facts::{
        audience::{self, Audience, IntegrationData},
        limit_marks,
        open::{Admission, Open},
        retention::flush_time_max,
    },
};

/// An attempt that all or some recipients have accepted.
pub(crate) struct Success<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) reason: Reason,
    /// The data of the integration, which also names the recipients that it has not reached.
    pub(crate) data: Option<IntegrationData>,
}

/// Writes the log entry of a success. `digest_members` returns the alerts of the plan's digest.
pub(crate) fn record<'a>(
    cx: &mut Context<'_>,
    open: &Open,
    Success { plan, reason, mut data }: Success<'_>,
    digest_members: impl FnOnce() -> &'a [AlertId],
) {
    let now = cx.state.now.wall;
    let key = &plan.log_key;
    let has_peers = cx.has_peers();
    cx.log.mark_refired(now, |refired| refired == key);
    let members = match open.group.filter(|group| cx.has_group(*group, key)) {
        Some(group) => cx.state.members(group),
        None => digest_members(),
    };
    let members = members.iter().filter_map(|id| cx.state.alerts.get(*id));

    let failed = data.as_mut().map(audience::take_failed).unwrap_or_default();
    let audience = open.audience.as_deref();
    let mut deferred = Vec::new();
    if audience.is_some() || !failed.is_empty() {
        let everybody = Audience::AllBut(Vec::new());
        deferred = deferred_after(cx, plan, reason, audience.unwrap_or(&everybody), &failed);
        retain_known(cx, plan, members.clone(), &mut deferred);
    }
    // A follow-up changes nothing for the integration as a whole.
    if audience.is_some_and(Audience::is_follow_up) {
        return cx.log.apply(now, key, Cause::Deferred(deferred));
    }

    if has_peers && open.admission == Admission::Alone {
        let data = data.get_or_insert_with(|| integration_data(cx.log.get(key), reason));
        limit_marks::mark_counted(data, now);
    }
    let resolve_timeout = cx.state.config.resolve_timeout;
    let accepted = Accepted { plan, reason, store: data, deferred, has_peers, resolve_timeout };
    if let Some(other) = cx.log.record_delivery(now, accepted, members) {
        cx.log.reconcile(now, key, &other, flush_time_max(cx.state.config));
    }
}

/// Returns the deferred recipients after an attempt that has reached all of its `audience` except
/// those that `failed`.
#[cold]
fn deferred_after(
    cx: &Context<'_>,
    plan: &Plan,
    reason: Reason,
    audience: &Audience,
    failed: &[String],
) -> Vec<Deferred> {
    let firing = &*plan.hashes.firing;
    let resolved = &*plan.hashes.resolved;
    let backlog = cx.log.backlog(&plan.log_key);
    let new_pages =
        Vec::from_iter(backlog.common.iter().copied().filter(|hash| has(firing, *hash)));
    let repeated = if reason == Reason::RepeatIntervalElapsed { firing } else { &[] };
    let if_sent = |resolved| if plan.integration.send_resolved { resolved } else { &[][..] };

    let mut all = backlog.deferred.to_vec();
    // A peer may have removed a skipped recipient from the entry during the attempt.
    let skipped = if let Audience::AllBut(skipped) = audience { &skipped[..] } else { &[] };
    for recipient in failed.iter().chain(skipped) {
        if all.iter().all(|deferred| deferred.recipient != *recipient) {
            all.push(Deferred { recipient: recipient.clone(), ..Deferred::default() });
        }
    }

    for Deferred { recipient, pending, outdated } in &mut all {
        if audience::is_left_to_peers(cx, plan, recipient) {
            continue;
        }
        let (is_addressed, revived) = match audience {
            Audience::AllBut(skipped) => (!skipped.contains(recipient), &[][..]),
            Audience::FollowUp { recipients, revived } => {
                (recipients.contains(recipient), &revived[..])
            }
        };
        if is_addressed && !failed.contains(recipient) {
            pending.retain(|hash| !has(firing, *hash));
            outdated.retain(|hash| !has(firing, *hash) && !has(resolved, *hash));
            // It has got these resolved alerts as firing, and now lacks their resolutions.
            *outdated = sorted([outdated, if_sent(revived)].concat());
        } else if !audience.is_follow_up() {
            // The others have got this notification, so it falls further behind.
            *pending = sorted([pending, &new_pages[..]].concat());
            *outdated = sorted([outdated, repeated, if_sent(resolved)].concat());
        }
    }
    all
}

/// Removes the alerts that have left the group from what deferred recipients lack. An alert that
/// only a peer has stays while the entry knows of it.
fn retain_known<'a>(
    cx: &Context<'_>,
    plan: &Plan,
    members: impl Iterator<Item = &'a alert::Entry>,
    deferred: &mut Vec<Deferred>,
) {
    let members = sorted(members.map(|member| member.nflog_hash).collect());
    let entry = if cx.has_peers() { cx.log.get(&plan.log_key) } else { None };
    let is_carried =
        |hash| entry.is_some_and(|entry| entry.is_open(hash) || entry.resolution(hash).is_some());
    deferred
        .retain_mut(|recipient| recipient.retain(|hash| has(&members, hash) || is_carried(hash)));
}

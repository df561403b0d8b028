//! Messages that ring until they are canceled, and the end of their pages.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_base::{hash::Fingerprint, id::AlertId};
use campana_model::{
    alert::{self, firing::POST_SPREAD},
    on_call::message::{Message, MessageId},
    route::Route,
};

use crate::{
    context::Context,
    notification_log::{group_key, is_outside, is_same_integration},
    notifier::facts::{
        due, limit_marks,
        messages::{TRACKED_PER_GROUP_MAX, has_ended, is_acknowledged},
    },
    sender::sender_of,
};

/// Why a message need not ring for one of its alerts any more.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StopReason {
    /// Somebody has acknowledged the alert, or another message has taken over.
    Attended,
    Muted,
    Resolved,
}

/// Returns whether the pages of all alerts in a message have ended. Nobody may have seen the
/// message, so the alerts that would otherwise not be sent again become unconfirmed.
pub(super) fn stop_if_ended(cx: &mut Context<'_>, id: MessageId, message: &Message) -> bool {
    let sends_resolved = sends_resolved(cx, message);
    let mut unseen = Vec::new();
    for &(hash, fingerprint) in &message.alerts {
        let alert = cx.state.alerts.find_hashed(Fingerprint(fingerprint), hash);
        let must_reopen = match stop_reason(cx, id, message, hash, alert) {
            None => return false,
            Some(StopReason::Attended) => false,
            // The alert is to be sent again when the mute ends.
            Some(StopReason::Muted) => true,
            // Without a resolved notification, the log can still have the alert as firing, and its
            // next firing would count as delivered.
            Some(StopReason::Resolved) => !sends_resolved,
        };
        if must_reopen && let Some(alert) = alert {
            unseen.push(alert);
        }
    }
    let mut by_key = BTreeMap::<_, Vec<u64>>::new();
    for alert in unseen {
        let alert = cx.state.alert(alert);
        for key in cx.log.keys_like(&cx.state, alert, &message.key) {
            by_key.entry(key).or_default().push(alert.nflog_hash);
        }
    }
    for (key, hashes) in &by_key {
        cx.log.reopen(cx.state.now.wall, key, hashes);
    }
    true
}

/// Returns whether the resolved notification of a message's group has canceled it.
pub(super) fn is_canceled_with_group(cx: &Context<'_>, message: &Message) -> bool {
    sends_resolved(cx, message)
        && cx.log.get(&message.key).is_some_and(|entry| {
            let is_resolved_since =
                entry.open().next().is_none() && entry.timestamp > message.as_of;
            is_resolved_since && !limit_marks::is_summarized(entry)
        })
}

fn sends_resolved(cx: &Context<'_>, message: &Message) -> bool {
    sender_of(cx.state.config, message).is_some_and(|integration| integration.send_resolved)
}

/// Returns why a message need not ring for one of its alerts, or `None` if it must go on. `alert`
/// is `None` if this member does not have the alert.
fn stop_reason(
    cx: &mut Context<'_>,
    id: MessageId,
    message: &Message,
    hash: u64,
    alert: Option<AlertId>,
) -> Option<StopReason> {
    let now = cx.state.now.wall;
    let has_firing_ended = has_ended(cx, &id.acknowledgement(), hash);
    if is_acknowledged(cx, hash) {
        return Some(StopReason::Attended);
    }
    let Some(alert) = alert.filter(|alert| !is_outdated(cx, cx.state.alert(*alert), message))
    else {
        // This member lacks the alert, or has only an earlier firing of it. The message rings until
        // the records show that its firing has ended.
        return has_firing_ended.then_some(StopReason::Attended);
    };
    let entry = cx.state.alert(alert);
    if entry.alert.is_resolved(now) {
        // Until a flush has found the alert resolved, this may be a flap. A flap causes no new
        // page, so the message has to keep ringing.
        return (has_firing_ended || is_outside(now, entry)).then_some(StopReason::Resolved);
    }
    let later_messages = cx.records.messages().naming(hash).filter(|(_, other)| {
        other.as_of > message.as_of && is_same_integration(&other.key, &message.key)
    });
    // The first message about a new firing takes over. Within one firing, a message rings on until
    // so many have followed that it may soon be no longer tracked, and could then not be canceled.
    let enough = if has_firing_ended { 1 } else { TRACKED_PER_GROUP_MAX / 2 };
    if later_messages.count() >= enough || is_handed_over(cx, entry, message) {
        return Some(StopReason::Attended);
    }
    is_muted(cx, alert, message).then_some(StopReason::Muted)
}

/// Returns whether an alert has resolved here, and a peer has sent a later firing.
fn is_outdated(cx: &Context<'_>, alert: &alert::Entry, message: &Message) -> bool {
    let hash = alert.nflog_hash;
    let ended_at = alert.alert.ends_at.at + POST_SPREAD;
    cx.has_peers()
        && ended_at < message.as_of
        && (cx.log.keys_like(&cx.state, alert, &message.key).into_iter())
            .filter_map(|key| cx.log.get(&key))
            .any(|entry| entry.fires(hash) && entry.last_fired(hash) > Some(ended_at))
}

/// Returns whether the recipient of a message is no longer on call, and a successor has been paged.
fn is_handed_over(cx: &Context<'_>, alert: &alert::Entry, message: &Message) -> bool {
    let now = cx.state.now.wall;
    let schedule = cx.schedule();
    let recipient = &message.key.receiver;
    // That no page is due for the recipient does not prove a handoff: a member that has missed some
    // posts counts the steps from a later time, and finds none due either. So the roster has to
    // show the change too.
    let is_same_shift = || {
        let duties =
            due::routes(cx, alert).flat_map(|route| schedule.on_call_receivers(&route.receiver));
        let selects_recipient =
            |duty, at| schedule.roster().selected(duty, at).any(|person| person == recipient);
        let own = Vec::from_iter(duties.filter(|duty| selects_recipient(duty, message.as_of)));
        !own.is_empty() && own.iter().all(|duty| selects_recipient(duty, now))
    };
    let has_successor = |route| {
        let duties = schedule.schedules.targets.keys();
        let on_call = duties.flat_map(|duty| schedule.roster().selected(duty, now));
        let group_keys = [group_key(route, alert), message.key.group_key.clone()];
        on_call.filter(|person| *person != recipient).any(|person| {
            group_keys.iter().any(|key| is_paged_after(cx, person, key, alert, message))
        })
    };
    if schedule.schedules.is_empty() || is_same_shift() {
        return false;
    }
    let has_due_page =
        due::last_page(cx, alert, core::slice::from_ref(recipient), &(now..now)).is_some();
    !has_due_page && due::routes(cx, alert).any(has_successor)
}

/// Returns whether an integration of a receiver has an alert as firing under a group key, in a log
/// entry that is newer than a message.
fn is_paged_after(
    cx: &Context<'_>,
    receiver: &str,
    group_key: &Arc<str>,
    alert: &alert::Entry,
    message: &Message,
) -> bool {
    let Some(receiver) = cx.state.config.receiver(receiver) else { return false };
    receiver.log_keys(Arc::clone(group_key)).any(|key| {
        let entry = cx.log.get(&key);
        entry.is_some_and(|entry| entry.fires(alert.nflog_hash) && entry.timestamp > message.as_of)
    })
}

/// Returns whether an alert is muted on the routes that lead to a message's receiver. If none does,
/// the alert has to be muted on all of its routes.
fn is_muted(cx: &mut Context<'_>, id: AlertId, message: &Message) -> bool {
    let config = cx.state.config;
    let now = cx.state.now.wall;
    let mut routes =
        Vec::from_iter(cx.state.alert(id).routes.iter().map(|route| config.tree.route(*route)));
    let is_own = |route: &&Route| config.recipients([*route]).can_notify(&message.key.receiver);
    if routes.iter().any(is_own) {
        routes.retain(is_own);
    }
    routes
        .into_iter()
        .all(|route| cx.state.mute(route, now, [id].into(), Vec::new()).alerts.is_empty())
}

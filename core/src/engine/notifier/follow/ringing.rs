//! Messages that ring until they are canceled, and the end of their pages.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use super::{FOLLOWED_PER_GROUP_MAX, has_ended, integration_of, is_acknowledged};
use crate::{
    alert::{self, firing::POST_SPREAD},
    engine::{
        context::Context,
        notification_log::{group_key, is_outside, is_same_integration, keys_like},
        notifier::{due, limit},
    },
    hash::Fingerprint,
    id::AlertId,
    on_call::message::{Message, MessageId},
    route::Route,
};

/// Why an alert is no reason for a message to ring.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Silent {
    /// Somebody has acknowledged it, or another message has taken over.
    Attended,
    Muted,
    Resolved,
}

/// Returns whether the pages of all alerts in a message have ended. Nobody may have seen it, so the
/// alerts that would otherwise not be sent again become unconfirmed.
pub(super) fn stop_if_ended(cx: &mut Context<'_>, id: MessageId, message: &Message) -> bool {
    let sends_resolved =
        integration_of(cx.state.config, message).is_some_and(|it| it.send_resolved);
    let mut unseen = Vec::new();
    for &(hash, fingerprint) in &message.alerts {
        let alert = cx.state.alerts.find_hashed(Fingerprint(fingerprint), hash);
        match silent(cx, (id, message), hash, alert) {
            None => return false,
            Some(Silent::Muted) => unseen.extend(alert),
            Some(Silent::Resolved) if !sends_resolved => unseen.extend(alert),
            Some(_) => {}
        }
    }
    let mut by_key = BTreeMap::<_, Vec<u64>>::new();
    for alert in unseen.into_iter().map(|it| cx.state.alert(it)) {
        let keys = keys_like(cx.state.config, alert, &message.key);
        keys.for_each(|key| by_key.entry(key).or_default().push(alert.nflog_hash));
    }
    by_key.iter().for_each(|(key, hashes)| cx.log.reopen(cx.state.now.wall, key, hashes));
    true
}

/// Returns whether the resolved notification of a message's group has canceled it.
pub(super) fn is_canceled_with_group(cx: &Context<'_>, message: &Message) -> bool {
    integration_of(cx.state.config, message).is_some_and(|it| it.send_resolved)
        && cx.log.get(&message.key).is_some_and(|it| {
            it.open().next().is_none() && it.timestamp > message.as_of && !limit::is_summarized(it)
        })
}

fn silent(
    cx: &mut Context<'_>,
    (id, message): (MessageId, &Message),
    hash: u64,
    alert: Option<AlertId>,
) -> Option<Silent> {
    let (now, has_ended) = (cx.state.now.wall, has_ended(cx, &id.acknowledgement(), hash));
    if is_acknowledged(cx, hash) {
        return Some(Silent::Attended);
    }
    let Some(alert) = alert.filter(|it| !is_outdated(cx, cx.state.alert(*it), message)) else {
        return has_ended.then_some(Silent::Attended);
    };
    let entry = cx.state.alert(alert);
    if entry.alert.is_resolved(now) {
        // Until a flush has found that, it may be a flap, which causes no new page.
        return (has_ended || is_outside(now, entry)).then_some(Silent::Resolved);
    }
    let later = cx.records.messages().naming(hash).filter(|(_, other)| {
        other.as_of > message.as_of && is_same_integration(&other.key, &message.key)
    });
    // A message that is no longer followed could not be canceled.
    let enough = if has_ended { 1 } else { FOLLOWED_PER_GROUP_MAX / 2 };
    if later.count() >= enough || is_handed_over(cx, entry, message) {
        return Some(Silent::Attended);
    }
    is_muted(cx, alert, message).then_some(Silent::Muted)
}

/// Returns whether an alert has resolved here, and a peer has sent a later firing.
fn is_outdated(cx: &Context<'_>, alert: &alert::Entry, message: &Message) -> bool {
    let ended = alert.alert.ends_at.at + POST_SPREAD;
    cx.has_peers()
        && ended < message.as_of
        && keys_like(cx.state.config, alert, &message.key)
            .filter_map(|it| cx.log.get(&it).filter(|it| it.fires(alert.nflog_hash)))
            .any(|it| it.last_fired(alert.nflog_hash) > Some(ended))
}

/// Returns whether the recipient of a message is no longer on call, and a successor has been paged.
fn is_handed_over(cx: &Context<'_>, alert: &alert::Entry, message: &Message) -> bool {
    let (now, config, schedule) = (cx.state.now.wall, cx.state.config, cx.schedule());
    let is_paged = |receiver: &str, group_key| {
        let mut keys = config
            .receiver(receiver)
            .into_iter()
            .flat_map(|it| it.log_keys(Arc::clone(&group_key)));
        keys.any(|key| {
            cx.log
                .get(&key)
                .is_some_and(|it| it.fires(alert.nflog_hash) && it.timestamp > message.as_of)
        })
    };
    let has_successor = |route| {
        let people =
            schedule.schedules.targets.keys().flat_map(|it| schedule.roster().selected(it, now));
        let keys = [group_key(route, alert), message.key.group_key.clone()];
        people
            .filter(|it| **it != message.key.receiver)
            .any(|it| keys.iter().any(|key| is_paged(it, key.clone())))
    };
    // A member that has missed some posts counts from later, and finds no step due either.
    let is_same_shift = || {
        let duties = due::routes(cx, alert).flat_map(|it| schedule.on_call_receivers(&it.receiver));
        let selects =
            |duty, at| schedule.roster().selected(duty, at).any(|it| *it == message.key.receiver);
        let own = Vec::from_iter(duties.filter(|it| selects(it, message.as_of)));
        !own.is_empty() && own.iter().all(|it| selects(it, now))
    };
    !schedule.schedules.is_empty()
        && !is_same_shift()
        && due::last_page(cx, alert, &message.key.receiver, &(now..now)).is_none()
        && due::routes(cx, alert).any(has_successor)
}

/// Returns whether an alert is muted on the routes that lead to a message's receiver.
fn is_muted(cx: &mut Context<'_>, id: AlertId, message: &Message) -> bool {
    let (config, now) = (cx.state.config, cx.state.now.wall);
    let mut routes =
        Vec::from_iter(cx.state.alert(id).routes.iter().map(|it| config.tree.route(*it)));
    let is_own = |route: &&Route| config.can_notify(route, &message.key.receiver);
    if routes.iter().any(is_own) {
        routes.retain(is_own);
    }
    routes.into_iter().all(|it| cx.state.mute(it, now, [id].into(), Vec::new()).alerts.is_empty())
}

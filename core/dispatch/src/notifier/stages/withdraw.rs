//! Finds the pending pages that end without a delivery: by a mute, an acknowledgement or a handoff.

use alloc::{collections::BTreeMap, vec::Vec};

use campana_base::id::GroupId;
use campana_integrations::NotificationAlert;
use campana_model::{
    alert::{self, Mark, firing},
    nflog::{
        Key,
        hashes::{has, sorted},
    },
};

use super::{duties::yields_to_acknowledgement, recipients::has_witnessed};
use crate::{
    context::Context,
    delivery::Plan,
    notification_log::{Cause, group_key},
    notifier::facts::{
        due::{self, DigestKey},
        messages::is_acknowledged,
    },
    on_call::counts,
};

/// Ends the pages under a key for which a flush has found nothing to send. Deferred recipients keep
/// those of firing alerts, which they get after the mute.
pub(crate) fn muted(cx: &mut Context<'_>, group: Option<GroupId>, key: &Key) {
    let now = cx.state.now.wall;
    cx.log.apply(now, key, Cause::Decided(Default::default()));
    let members = group.map_or(&[][..], |group| cx.state.members(group));
    let members = members.iter().map(|id| cx.state.alert(*id));
    let has_resolved = members.clone().any(|member| member.alert.is_resolved(now));
    if has_resolved && !cx.log.deferred(key).is_empty() {
        let ended = members.filter(|member| has_witnessed(cx, key, member));
        let ended = sorted(ended.map(|member| member.nflog_hash).collect());
        cx.log.apply(now, key, Cause::Withdrawn(&ended));
    }
}

/// Ends the pages of deferred recipients for those alerts of a group that have resolved while they
/// are silenced or inhibited. No notification has such an alert, so nothing else would end them.
#[cold]
pub fn resolved_muted(cx: &mut Context<'_>, id: GroupId) {
    let config = cx.state.config;
    let Some(group) = cx.state.groups.get(id) else { return };
    let keys = cx.log.used_keys(config, config.tree.route(group.route), group.key.clone());
    for key in Vec::from_iter(keys.filter(|key| !cx.log.deferred(key).is_empty())) {
        let members = cx.state.members(id).iter().map(|member| cx.state.alert(*member));
        let ended = members
            .filter(|member| member.mark == Mark::Suppressed && has_witnessed(cx, &key, member));
        let ended = sorted(ended.map(|member| member.nflog_hash).collect());
        let mut deferred = cx.log.deferred(&key).to_vec();
        for recipient in &mut deferred {
            recipient.pending.retain(|hash| !has(&ended, *hash));
        }
        cx.log.apply(cx.state.now.wall, &key, Cause::Deferred(deferred));
    }
}

/// Returns the pages that end because the alerts with some ascending `hashes` were acknowledged:
/// steps, and whatever [yields](yields_to_acknowledgement), at every integration, deferred
/// recipient and fallback receiver.
pub(crate) fn acknowledged(
    cx: &Context<'_>,
    hashes: &[u64],
    digests: &[DigestKey<'_>],
) -> BTreeMap<Key, Vec<u64>> {
    let now = cx.state.now.wall;
    let config = cx.state.config;
    let has_steps = cx.schedule().has_steps();
    let mut pages = BTreeMap::<Key, Vec<u64>>::new();
    let mut collect = |key: &Key,
                       alerts: &[&alert::Entry],
                       is_step: &dyn Fn(&alert::Entry) -> bool| {
        let backlog = cx.log.backlog(key);
        if backlog.is_empty() {
            return;
        }
        for alert in alerts.iter().filter(|alert| backlog.has_page(alert.nflog_hash)) {
            let hash = alert.nflog_hash;
            let yields = || is_acknowledged(cx, hash) && yields_to_acknowledgement(cx, key, hash);
            if (has_steps && is_step(alert)) || yields() {
                pages.entry(key.clone()).or_default().push(hash);
            }
        }
    };
    for (group, alerts) in cx.state.groups_with(hashes) {
        for key in cx.log.used_keys(config, config.tree.route(group.route), group.key.clone()) {
            collect(&key, &alerts, &|alert| is_step(cx, &key, alert));
        }
    }
    // This scans all alerts.
    if !digests.is_empty() {
        let all = cx.state.alerts.iter().map(|(_, alert)| alert);
        let alerts = Vec::from_iter(all.filter(|alert| has(hashes, alert.nflog_hash)));
        for DigestKey { replaced, key } in digests {
            collect(key, &alerts, &|alert| {
                due::last_page(cx, alert, replaced, &(now..now)).is_none()
            });
        }
    }
    pages
}

/// Returns whether the pending page of an alert under a key is a step, and not its first.
fn is_step(cx: &Context<'_>, key: &Key, alert: &alert::Entry) -> bool {
    let is_route_receiver = due::routes(cx, alert)
        .any(|route| route.receiver == key.receiver && group_key(route, alert) == key.group_key);
    if !is_route_receiver {
        return true;
    }
    // A receiver can also be a step, and has then had its first page.
    let escalations = cx.state.config.extensions().steps.escalations(&key.receiver);
    let mut steps = escalations.iter().flat_map(|escalation| &escalation.steps);
    steps.any(|step| step.receiver == key.receiver)
        && has(cx.log.pending_alerts(key), alert.nflog_hash)
        && cx.log.get(key).is_some_and(|entry| entry.fires(alert.nflog_hash))
}

/// Ends the pages that the flush at a start has made due to whoever is on call by then, for alerts
/// whose whole firing the peers had sent to a predecessor.
#[cold]
pub(crate) fn delivered_to_predecessor(cx: &mut Context<'_>, id: GroupId, plan: &Plan) {
    let key = &plan.log_key;
    let resumed_at = cx.state.downtime.resumed_at();
    let start = resumed_at..resumed_at + firing::POST_SPREAD;
    let pending = cx.log.pending(key).filter(|pending| start.contains(&pending.since));
    let Some((pending, group)) = pending.zip(cx.state.groups.get(id)) else { return };
    let source = &cx.state.config.tree.route(group.route).receiver;
    let entries = counts::first_entries(cx.log, cx.state.config, source, &key.group_key);
    let is_over = |copy: &&NotificationAlert| {
        let firing = firing::earliest_start(&copy.alert)..pending.since;
        let mut ends = entries.iter().filter_map(|entry| entry.resolution(copy.hash));
        copy.resolved
            && has(&pending.alerts, copy.hash)
            && ends.any(|end| end.was_delivered && firing.contains(&end.at))
    };
    let over = plan.notification.alerts.iter().filter(is_over);
    let over = sorted(over.map(|copy| copy.hash).collect());
    if !over.is_empty() {
        cx.log.apply(cx.state.now.wall, key, Cause::Withdrawn(&over));
    }
}

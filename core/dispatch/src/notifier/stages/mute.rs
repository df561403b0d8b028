//! The muting stages again, for a notification that has waited or is retried. The dispatcher has
//! run them at the flush (`pipeline.rs`), but alerts and silences may have changed since.

use alloc::sync::Arc;

use campana_base::id::GroupId;
use campana_integrations::{Notification, NotificationAlert};
use campana_model::{
    group::KeepResolved,
    nflog::{Key, hashes::has},
};

use crate::{context::Context, delivery::Plan, dispatcher, on_call, submission::hashes};

/// Returns the alerts that the group of a plan has now, and that are not muted now. `is_withdrawn`
/// says that the group's last flush has found nothing to send.
pub(crate) fn unmuted_alerts(
    cx: &mut Context<'_>,
    group: GroupId,
    is_withdrawn: bool,
    plan: &Plan,
) -> Arc<[NotificationAlert]> {
    if cx.has_group(group, &plan.log_key) {
        return of_group(cx, group, &plan.log_key);
    }
    // The group has ended with a flush that found all alerts muted.
    if is_withdrawn {
        return Arc::default();
    }
    // A reload has taken the receiver away from a group that still fires.
    if cx.state.groups.has_key(&plan.log_key.group_key) && !plan.hashes.firing.is_empty() {
        return Arc::default();
    }
    // A reload has removed the group. Its firing and pending alerts are in other groups now.
    let mut resolutions = plan.notification.alerts.to_vec();
    resolutions.retain(|copy| is_unmuted_resolution(cx, &plan.log_key, copy));
    resolutions.into()
}

/// Gives a plan the `alerts` that are current now.
pub(crate) fn refresh(cx: &mut Context<'_>, plan: &mut Plan, alerts: Arc<[NotificationAlert]>) {
    let new = hashes(&alerts);
    if plan.hashes.resolved.iter().any(|hash| !has(&new.resolved, *hash)) {
        cx.state.groups.keep_resolved(plan.flight, KeepResolved::MutedMeanwhile);
    }
    plan.notification = Arc::new(Notification { alerts, ..(*plan.notification).clone() });
    plan.hashes = new;
    plan.as_of = cx.state.now.wall;
}

fn of_group(cx: &mut Context<'_>, id: GroupId, key: &Key) -> Arc<[NotificationAlert]> {
    let config = cx.state.config;
    let group = cx.state.groups.get(id).expect("the caller has found the group");
    let route = config.tree.route(group.route);
    let alerts = match config.receiver(&key.receiver) {
        Some(step_receiver) if step_receiver.name != route.receiver => {
            on_call::select(cx, id, step_receiver, cx.state.now.wall)
        }
        _ => dispatcher::select_for_retry(&mut cx.state, cx.log, id),
    };
    cx.state.copy(&alerts)
}

fn is_unmuted_resolution(cx: &mut Context<'_>, key: &Key, copy: &NotificationAlert) -> bool {
    let Some(id) = cx.state.find(copy) else { return copy.resolved };
    let now = cx.state.now.wall;
    let config = cx.state.config;
    let entry = cx.state.alert(id);
    let is_resolved = copy.resolved && entry.alert.is_resolved(now);
    let Some(&route) = entry.routes.first() else { return is_resolved };
    let route = config.tree.route(route);
    let receiver = config.receiver(&key.receiver);
    let flush =
        dispatcher::mute(&mut cx.state, cx.log, &key.group_key, receiver, route, now, [id].into());
    is_resolved && !flush.alerts.is_empty()
}

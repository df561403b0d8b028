//! The steps of a start or a reload that change both the groups and the notification log.

use alloc::vec::Vec;

use campana_base::{
    id::{AlertId, GroupId},
    time::Now,
};
use campana_config::Config;
use campana_dispatch::{
    notification_log::{EntryGroups, NotificationLog, OldRoutes, is_outside},
    state::{GroupChanges, MovedGroup, State},
};

use super::effects::Effects;

/// Regroups all alerts by the current routes, and copies the log entries of each group that gets
/// another key. Returns the removed groups, ascending.
pub(super) fn regroup(
    now: Now,
    state: &mut State,
    log: &mut NotificationLog,
    old: &Config,
) -> Vec<GroupId> {
    let GroupChanges { ended, moved } = state.regroup(now, old);
    let config = state.config();
    for MovedGroup { receiver, from, to } in moved {
        log.copy(now.wall, config, &receiver, &from, &to);
        // A later reload may bring back a step that this one removes.
        if old.extensions().steps.named(&receiver) != config.extensions().steps.named(&receiver) {
            log.copy(now.wall, old, &receiver, &from, &to);
        }
    }
    ended
}

/// Lets the new groups continue from the notifications under the `old` configuration. With peers,
/// alerts that are unknown here are left to them.
pub(super) fn inherit(
    now: Now,
    state: &mut State,
    log: &mut NotificationLog,
    old: &OldRoutes<'_>,
    has_peers: bool,
    fx: &mut Effects,
) {
    log.carry_over_groups(&state.lend(now), old);
    let ended = state.alerts().iter().filter(|(_, entry)| is_outside(now.wall, entry));
    let ended: Vec<AlertId> = ended.map(|(id, _)| id).collect();
    adopt_entries(now, state, log, &ended, !has_peers, fx);
    // An entry from two configurations ago has brought an alert back, and may be out of date.
    if ended.iter().filter_map(|id| state.alerts().get(*id)).any(|entry| entry.groups > 0) {
        log.carry_over_groups(&state.lend(now), old);
    }
}

/// Lets groups adopt the log entries of earlier configurations, and brings those of the `ended`
/// alerts back whose resolution is still to be sent.
pub(super) fn adopt_entries(
    now: Now,
    state: &mut State,
    log: &mut NotificationLog,
    ended: &[AlertId],
    checks_absent: bool,
    fx: &mut Effects,
) {
    let mut groups = EntryGroups::of(&state.lend(now), log);
    log.adopt_moved(&state.lend(now), ended, &groups);
    for &id in ended {
        if state.alerts().get(id).is_some_and(|entry| log.is_open_anywhere(state.config(), entry)) {
            state.place(now, id, &mut fx.logger(), |_, _| {});
        }
    }
    groups.update(&state.lend(now), log);
    let unconfirmed = log.adopt_regrouped(&state.lend(now), &groups);
    groups.update(&state.lend(now), log);
    for id in unconfirmed {
        state.place(now, id, &mut fx.logger(), |_, _| {});
    }
    if checks_absent {
        log.mark_absent_unconfirmed(&state.lend(now), &groups);
    }
}

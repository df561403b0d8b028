//! Continues the contact list of a person whom an alert has not reached before it resolved.
//!
//! A resolved alert has no steps. Its page would wait at the broken channel for hours, although the
//! person has another one that works.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    id::{AlertId, GroupId},
    time::{Timestamp, earliest},
};
use campana_model::{
    nflog::{Key, hashes::has},
    route::Route,
};

use crate::{
    context::Context,
    notification_log::{Cause, keys_of},
    notifier::facts::{
        contact_lists::{has_reached_person, path_from},
        reached::Firing,
        retention::PENDING_GRACE,
    },
};

/// Makes the entries pending that are due for the resolved alerts of a group, and schedules a flush
/// for the next one. Returns whether any has become pending.
#[inline]
pub fn continue_lists(cx: &mut Context<'_>, id: GroupId) -> bool {
    let config = cx.state.config;
    if !config.extensions().schedules.has_delays() || cx.log.all_pending().next().is_none() {
        return false;
    }
    let Some(group) = cx.state.groups.get(id) else { return false };
    let (route, now) = (config.tree.route(group.route), cx.state.now);
    let members = group.members.iter().copied();
    let resolved = members.filter(|member| cx.state.alert(*member).alert.is_resolved(now.wall));
    let resolved = Vec::from_iter(resolved);
    let keys = cx.log.used_keys(config, route, group.key.clone());
    let behind = Vec::from_iter(keys.filter(|key| cx.log.pending(key).is_some()));

    let (mut has_new_page, mut next_at) = (false, None);
    for alert in resolved {
        let hash = cx.state.alert(alert).nflog_hash;
        for (due_at, key) in later_entries(cx, route, alert, &behind) {
            if due_at <= now.wall {
                cx.log.apply(now.wall, &key, Cause::Due(&[hash], now.wall));
                has_new_page = true;
            } else {
                next_at = earliest(next_at, Some(due_at));
            }
        }
    }
    if let Some(at) = next_at {
        cx.state.groups.schedule_flush(id, now.instant + at.since(now.wall));
    }
    has_new_page
}

/// Returns the entries that a resolved alert has yet to reach, each with its time. They follow the
/// pages that it has among the keys that are `behind`.
fn later_entries<'c>(
    cx: &mut Context<'c>,
    route: &'c Route,
    id: AlertId,
    behind: &[Key],
) -> Vec<(Timestamp, Key)> {
    let (config, now) = (cx.state.config, cx.state.now.wall);
    let hash = cx.state.alert(id).nflog_hash;
    let failing = Vec::from_iter(behind.iter().filter(|key| has(cx.log.pending_alerts(key), hash)));
    if failing.is_empty() {
        return Vec::new();
    }
    let firing = Firing::of_alert(cx, cx.state.alert(id));
    firing.watch(cx);
    let alert = &cx.state.alert(id).alert;
    let mut entries = Vec::new();
    for key in failing {
        let Some(on_call) = path_from(cx, route, &key.receiver, now).first().copied() else {
            continue;
        };
        if has_reached_person(cx, (&firing, alert), on_call, key) {
            continue;
        }
        let list: Vec<(Duration, &Arc<str>)> =
            cx.schedule().roster().contacts(on_call, now).collect();
        let (own_delay, _) =
            *list.iter().find(|(_, name)| **name == key.receiver).expect("the path leads there");
        let pending = cx.log.pending(key).expect("it has a page");
        // The key can have been failing since before this alert. If it has failed for this one from
        // the start, each new firing would postpone the entries for as long as the alert flaps.
        let is_oldest = has(&pending.oldest, hash);
        let earliest_start = if is_oldest { firing.start - PENDING_GRACE } else { firing.start };
        let start = (pending.since - own_delay).max(earliest_start);
        for (delay, name) in list.into_iter().filter(|(delay, _)| *delay > own_delay) {
            // After that grace, the alert may leave its group.
            let due_at = (start + delay).min(alert.ends_at.at + PENDING_GRACE);
            let keys = keys_of(config.receiver(name), key.group_key.clone());
            let lacks = |own: &Key| !firing.has_page(cx, own) && !firing.has_reached_group(cx, own);
            entries.extend(keys.filter(lacks).map(|own| (due_at, own)));
        }
    }
    entries
}

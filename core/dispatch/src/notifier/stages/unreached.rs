//! Follows the pages at a person's broken channel beyond the end of their firing.
//!
//! A resolved alert has no steps. Its page would wait at the broken channel for hours, although the
//! person has another one that works. So their list continues until they are reached. After that,
//! the page must not pass for one of the next firing, which may never become due for them.

use alloc::{collections::BTreeMap, vec::Vec};

use campana_base::{
    id::GroupId,
    time::{Timestamp, earliest},
};
use campana_config::Receiver;
use campana_model::{
    alert::{self, Alert, firing::earliest_start},
    nflog::{Key, ListProgress, hashes::has},
    route::Route,
};

use crate::{
    context::Context,
    notification_log::{Cause, keys_of},
    notifier::facts::{
        contact_lists::{has_got, list_keys, path_from},
        reached::Firing,
        retention::PENDING_GRACE,
    },
};

/// Makes the entries pending that are due for the resolved alerts of a group, and schedules a flush
/// for the next one. Returns whether any has become pending.
#[inline]
pub fn continue_lists(cx: &mut Context<'_>, id: GroupId) -> bool {
    let config = cx.state.config;
    if !may_have_pages(cx) {
        return false;
    }
    let Some(group) = cx.state.groups.get(id) else { return false };
    let (route, now) = (config.tree.route(group.route), cx.state.now);
    let keys = cx.log.used_keys(config, route, group.key.clone());
    let behind = Vec::from_iter(keys.filter(|key| cx.log.pending(key).is_some()));

    let entries = Vec::from_iter(behind.iter().flat_map(|key| follow(cx, (id, route), key)));
    let (mut has_new_page, mut next_at) = (false, None);
    for (due_at, key, hash) in entries {
        if due_at <= now.wall {
            cx.log.apply(now.wall, &key, Cause::Due(&[hash], now.wall));
            has_new_page = true;
        } else {
            next_at = earliest(next_at, Some(due_at));
        }
    }
    if let Some(at) = next_at {
        cx.state.groups.schedule_flush(id, now.instant + at.since(now.wall));
    }
    has_new_page
}

/// Updates the progress of the pages under a key. Returns the later entries that its resolved
/// alerts have yet to reach: the time, the key and the alert's hash.
fn follow<'c>(
    cx: &mut Context<'c>,
    (group, route): (GroupId, &'c Route),
    key: &Key,
) -> Vec<(Timestamp, Key, u64)> {
    let (config, now) = (cx.state.config, cx.state.now.wall);
    let path = path_from(cx, route, &key.receiver, now);
    let Some(on_call) = path.first().copied().cloned() else { return Vec::new() };
    let list = cx.schedule().roster().contacts(&on_call, now);
    let list = Vec::from_iter(list.map(|(delay, name)| (delay, config.receiver(name))));
    let is_own = |receiver: &Receiver| receiver.name == key.receiver;
    let own = list.iter().find(|(_, receiver)| receiver.is_some_and(is_own));
    let &(own_delay, _) = own.expect("the path leads there");

    let pending = cx.log.pending(key).expect("the key is behind").clone();
    let mut progress = BTreeMap::from_iter(pending.lists.iter().copied());
    let members = cx.state.members(group).iter().copied();
    let resolved = members.filter(|id| {
        let entry = cx.state.alert(*id);
        entry.alert.is_resolved(now) && has(&pending.alerts, entry.nflog_hash)
    });
    let mut entries = Vec::new();
    for id in Vec::from_iter(resolved) {
        let entry = cx.state.alert(id);
        let hash = entry.nflog_hash;
        let firing = Firing::of_alert(cx, entry);
        firing.watch(cx);
        let alert = &cx.state.alert(id).alert;
        if has_reached_person(cx, (&firing, alert), &on_call, key) {
            progress.insert(hash, ListProgress::Reached { ended_at: alert.ends_at.at });
            continue;
        }
        let start = match progress.get(&hash) {
            // Otherwise each new firing would postpone the entries for as long as the alert flaps.
            Some(ListProgress::Unreached { start }) => *start,
            // The key can have been failing since before this alert, whose count has outlasted the
            // flaps between two flushes.
            Some(ListProgress::Reached { .. }) | None => {
                let count = cx.records.count(&route.receiver, hash).unwrap_or_default();
                let counted = count.since.or(count.ended_since);
                (pending.since - own_delay).max(counted.unwrap_or(firing.start))
            }
        };
        progress.insert(hash, ListProgress::Unreached { start });
        for &(delay, receiver) in list.iter().filter(|(delay, _)| *delay > own_delay) {
            // After that grace, the alert may leave its group.
            let due_at = (start + delay).min(alert.ends_at.at + PENDING_GRACE);
            let keys = keys_of(receiver, key.group_key.clone());
            let lacks = |own: &Key| !firing.has_page(cx, own) && !firing.has_reached_group(cx, own);
            entries.extend(keys.filter(lacks).map(|own| (due_at, own, hash)));
        }
    }
    cx.log.apply(now, key, Cause::Progressed(progress.into_iter().collect()));
    entries
}

/// Returns whether the person who lacks a page under a key has got that firing elsewhere: at
/// another entry of the list that `on_call` selects, or at any channel of their own.
fn has_reached_person(
    cx: &Context<'_>,
    (firing, alert): (&Firing<'_>, &Alert),
    on_call: &str,
    key: &Key,
) -> bool {
    let (config, schedules) = (cx.state.config, cx.schedule().schedules);
    let mut keys = Vec::from_iter(list_keys(cx, on_call, &key.group_key));
    if let Some(person) = schedules.owner(&key.receiver).and_then(|name| schedules.person(name)) {
        for group_key in firing.routes.iter().map(|route| firing.group_key(route)) {
            let own = person.receivers().filter(|name| schedules.owner(name) == Some(&person.name));
            keys.extend(own.flat_map(|name| keys_of(config.receiver(name), group_key.clone())));
        }
    }
    keys.iter().any(|other| other != key && has_got(cx, (firing, alert), other))
}

/// Returns the keys of broken channels whose page of an alert is that of a firing before its
/// current one, which has reached their person otherwise.
pub(crate) fn outdated_pages(cx: &Context<'_>, entry: &alert::Entry) -> Vec<Key> {
    if !may_have_pages(cx) {
        return Vec::new();
    }
    let is_outdated = |&(hash, progress): &(u64, ListProgress)| match progress {
        ListProgress::Reached { ended_at } => {
            hash == entry.nflog_hash && ended_at < earliest_start(&entry.alert)
        }
        ListProgress::Unreached { .. } => false,
    };
    let keys = cx.log.alert_keys(cx.state.config, entry);
    keys.filter(|key| cx.log.pending(key).is_some_and(|own| own.lists.iter().any(is_outdated)))
        // A call that only waits for a busy phone may wake somebody whom an SMS has not.
        .filter(|key| cx.health.is_failing(&key.receiver))
        .collect()
}

#[inline]
fn may_have_pages(cx: &Context<'_>) -> bool {
    !cx.state.config.extensions().schedules.is_empty() && cx.log.all_pending().next().is_some()
}

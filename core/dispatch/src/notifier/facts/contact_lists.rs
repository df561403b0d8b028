//! Questions about a person's contact list: whose page a channel has, and whether any channel of
//! the person has got a firing.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_model::{
    alert::{Alert, firing},
    nflog::Key,
    route::Route,
};

use super::reached::Firing;
use crate::{context::Context, notification_log::keys_of};

/// Returns the `on_call` receivers that lead from a route to a channel `at` a time. If several
/// select the channel, its page is that of the earliest step.
pub(crate) fn path_from<'a>(
    cx: &'a Context<'_>,
    route: &Route,
    channel: &str,
    at: Timestamp,
) -> Vec<&'a Arc<str>> {
    let schedule = cx.schedule();
    let roster = schedule.roster();
    let mut paths =
        schedule.on_call_receivers(&route.receiver).map(|first| roster.path_to(first, channel, at));
    paths.find(|path| !path.is_empty()).unwrap_or_default()
}

/// Returns whether the person who lacks a page under a key has got that firing elsewhere: at
/// another entry of the list that `on_call` selects, or at any channel of their own. A channel that
/// has a page itself does not count, since it may have broken after an earlier round.
pub(crate) fn has_reached_person(
    cx: &Context<'_>,
    (firing, alert): (&Firing<'_>, &Alert),
    on_call: &str,
    key: &Key,
) -> bool {
    let config = cx.state.config;
    let roster = cx.schedule().roster();
    let schedules = roster.schedules;
    let keys_in =
        |group_key: &Arc<str>, name: &Arc<str>| keys_of(config.receiver(name), group_key.clone());
    let list = roster.selected(on_call, cx.state.now.wall);
    let mut keys = BTreeSet::from_iter(list.flat_map(|name| keys_in(&key.group_key, name)));
    if let Some(person) = schedules.owner(&key.receiver).and_then(|name| schedules.person(name)) {
        for group_key in firing.routes.iter().map(|route| firing.group_key(route)) {
            let own = person.receivers().filter(|name| schedules.owner(name) == Some(&person.name));
            keys.extend(own.flat_map(|name| keys_in(&group_key, name)));
        }
    }
    let hash = firing.hash;
    let is_logged = |key: &Key| {
        cx.log.get(key).is_some_and(|entry| {
            entry.fires(hash) && !firing::started_after(alert, entry.sent_at(hash))
        })
    };
    // The log forgets an alert with its resolution, and the marks are kept from then on.
    keys.iter().any(|other| {
        other.receiver != key.receiver
            && !firing.has_page(cx, other)
            && (is_logged(other) || firing.has_reached_group(cx, other))
    })
}

//! Questions about a person's contact list: whose page a channel has, and whether a channel has
//! got a firing.

use alloc::{sync::Arc, vec::Vec};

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

/// Returns the keys, in one group, of the list that an `on_call` receiver selects now.
pub(crate) fn list_keys<'a>(
    cx: &'a Context<'_>,
    on_call: &str,
    group_key: &'a Arc<str>,
) -> impl Iterator<Item = Key> + use<'a> {
    let config = cx.state.config;
    let list = cx.schedule().roster().selected(on_call, cx.state.now.wall);
    list.flat_map(|name| keys_of(config.receiver(name), group_key.clone()))
}

/// Returns whether the recipients under a key have got a firing. A key that has a page does not
/// count, since its channel may have broken after an earlier round.
pub(crate) fn has_got(cx: &Context<'_>, (firing, alert): (&Firing<'_>, &Alert), key: &Key) -> bool {
    let hash = firing.hash;
    let is_logged = cx.log.get(key).is_some_and(|entry| {
        entry.fires(hash) && !firing::started_after(alert, entry.sent_at(hash))
    });
    // The log forgets an alert with its resolution, and the marks are kept from then on.
    !firing.has_page(cx, key) && (is_logged || firing.has_reached_group(cx, key))
}

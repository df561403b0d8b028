//! Questions about tracked messages: the shared records of what a service has accepted.

use alloc::{collections::BTreeMap, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{hash::Fingerprint, id::AlertId, time::Timestamp};
use campana_config::Config;
use campana_integrations::{Integration, Notification};
use campana_labels::Labels;
use campana_model::{
    alert::firing::{self, POST_SPREAD},
    nflog::Key,
    on_call::message::{Message, MessageId, Replies},
};

use crate::{context::Context, notification_log::group_key, sender::sender_of};

/// Maximum tracked messages of one group and integration. Older ones end, except that the newest
/// two always stay.
pub(crate) const TRACKED_PER_GROUP_MAX: usize = 16;

/// The age up to which an ignored reply is reported. The records of replies last twice as long.
pub(crate) const REPLY_REPORTED_FOR: Duration = Duration::from_secs(3600);

/// How long Pushover repeats a message at most.
const REPEATS_FOR: Duration = Duration::from_secs(3 * 3600);

/// Maximum characters of an author in a text. The rest is cut off.
const NAME_CHARS_MAX: usize = 64;

/// Returns the numbers that an integration calls; none if it places no calls.
pub(crate) fn called_numbers(integration: &Integration) -> &[String] {
    integration.kind.follower().map_or(&[], |follower| follower.called_numbers())
}

/// Returns whether the service may still be repeating a message.
pub(crate) fn is_repeating(config: &Config, message: &Message, now: Timestamp) -> bool {
    let follower = sender_of(config, message).and_then(|sender| sender.kind.follower());
    message.replies != Replies::Closed
        && now.since(message.as_of) < REPEATS_FOR
        && follower.is_some_and(|follower| follower.abilities().cancels)
}

/// Returns the alerts of a message that this member knows, firing or not.
pub(crate) fn known(cx: &Context<'_>, message: &Message) -> impl Iterator<Item = AlertId> {
    let find = |&(hash, fingerprint)| cx.state.alerts.find_hashed(Fingerprint(fingerprint), hash);
    message.alerts.iter().filter_map(find)
}

/// Returns the hashes of the alerts of a message.
pub(crate) fn hashes_of(message: &Message) -> impl Iterator<Item = u64> + Clone {
    message.alerts.iter().map(|(hash, _)| *hash)
}

/// Returns one alert of a message, if this member knows it.
pub(crate) fn find_alert(cx: &Context<'_>, message: &Message, hash: u64) -> Option<AlertId> {
    cx.state.alerts.find_hashed(message.fingerprint(hash)?, hash)
}

/// Returns the alerts of a message that are [`still_firing`], and that nobody has acknowledged.
pub(crate) fn unanswered(
    cx: &Context<'_>,
    id: MessageId,
    message: &Message,
) -> impl Iterator<Item = AlertId> {
    let is_open = |alert: &AlertId| !is_acknowledged(cx, cx.state.alert(*alert).nflog_hash);
    still_firing(cx, id, message).filter(is_open)
}

/// Returns the alerts that are still in the firing that a message has reported.
pub(crate) fn still_firing(
    cx: &Context<'_>,
    id: MessageId,
    message: &Message,
) -> impl Iterator<Item = AlertId> {
    let acknowledgement = id.acknowledgement();
    let spread = if cx.has_peers() { POST_SPREAD } else { Duration::ZERO };
    known(cx, message).filter(move |alert| {
        let entry = cx.state.alert(*alert);
        let is_covered = || {
            firing::started_by(entry, message.covers_until + spread) || {
                let extended = cx.records.covers_until(id, message, entry.nflog_hash);
                firing::started_by(entry, extended + spread)
            }
        };
        !entry.alert.is_resolved(cx.state.now.wall)
            && is_covered()
            && !has_ended(cx, &acknowledgement, entry.nflog_hash)
    })
}

/// Returns whether one alert of a message fires, and no flush has found it resolved since.
pub(crate) fn is_still_firing(
    cx: &Context<'_>,
    id: MessageId,
    message: &Message,
    hash: u64,
) -> bool {
    let fires = |alert| !cx.state.alert(alert).alert.is_resolved(cx.state.now.wall);
    find_alert(cx, message, hash).is_some_and(fires) && !has_ended(cx, &id.acknowledgement(), hash)
}

/// Returns whether the firing of an alert that an acknowledgement covers has ended. A message is
/// filed under the ID of the acknowledgement that a reply to it would create.
pub(crate) fn has_ended(cx: &Context<'_>, acknowledgement: &Arc<str>, hash: u64) -> bool {
    cx.records.acknowledgements().end_by_id(acknowledgement, hash).is_some_and(|end| end.holds())
}

pub(crate) fn is_acknowledged(cx: &Context<'_>, hash: u64) -> bool {
    cx.records.is_answered(hash, cx.state.now.wall)
}

/// Sorts alerts of a message under `key` by the keys that they have now. Those differ for a
/// summary, and after a reload that has changed the groups. No reload regroups a digest.
pub(crate) fn current_keys(
    cx: &Context<'_>,
    alerts: impl Iterator<Item = AlertId>,
    key: &Key,
    is_digest: bool,
) -> BTreeMap<Key, Vec<u64>> {
    let mut found = BTreeMap::<Key, Vec<u64>>::new();
    for entry in alerts.map(|alert| cx.state.alert(alert)) {
        let mut keys = cx.log.keys_like(&cx.state, entry, key);
        if is_digest || keys.contains(key) {
            keys = [key.clone()].into();
        }
        for key in keys {
            found.entry(key).or_default().push(entry.nflog_hash);
        }
    }
    found
}

/// Builds a notification of some alerts, as the templates of a key's integration would see it.
pub(crate) fn notification_of(
    cx: &mut Context<'_>,
    key: &Key,
    alerts: &[AlertId],
    external_url: &Arc<str>,
) -> Notification {
    let config = cx.state.config;
    let group = alerts.first().and_then(|id| {
        let entry = cx.state.alert(*id);
        let mut routes = entry.routes.iter().map(|route| config.tree.route(*route));
        let route = routes.find(|route| group_key(route, entry) == key.group_key)?;
        let labels = entry.alert.labels.clone();
        cx.state.groups.find(route, &labels)
    });
    let group = group.and_then(|id| cx.state.groups.get(id));
    Notification {
        receiver: key.receiver.clone(),
        group_key: key.group_key.clone(),
        aggregation: group.map(|group| config.tree.route(group.route).aggregation),
        group_labels: group.map_or_else(Labels::empty, |group| group.labels.clone()),
        route_labels: group.map_or_else(Labels::empty, |group| group.route_labels.clone()),
        alerts: cx.state.copy(alerts),
        external_url: external_url.clone(),
        tick: cx.state.now.wall,
        flush: 0,
    }
}

/// Returns the start of an author's name, without control characters.
pub(crate) fn printable(name: &str) -> String {
    name.trim().chars().filter(|letter| !letter.is_control()).take(NAME_CHARS_MAX).collect()
}

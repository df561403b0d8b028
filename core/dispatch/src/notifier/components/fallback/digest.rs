//! One digest: its receivers and its alerts.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    id::AlertId,
    time::{Instant, Stamp, rfc3339::write_millis},
};
use campana_config::{Config, OnFailure, Receiver};
use campana_integrations::NotificationAlert;
use campana_labels::Labels;
use campana_model::{
    digest_key::{digest_key, digest_labels},
    nflog::Key,
    on_call::Reach,
};

use crate::{context::Context, dispatcher, notification_log::Cause};

/// The alerts that a fallback receiver gets in place of another receiver.
#[derive(Debug)]
pub(super) struct Digest {
    /// The receiver that it replaces.
    pub(super) failed: Arc<str>,
    pub(super) group_key: Arc<str>,
    /// The fallback receiver.
    pub(super) receiver: Arc<str>,
    /// The receivers that the fallback's `on_call` key can select.
    pub(super) channels: Reach,
    /// Those of the replaced receiver. If it has any, their failures count instead of its own.
    pub(super) watched: Reach,
    /// The digests that can go to those people: the fallback receiver by the group key.
    pub(super) feeders: BTreeMap<Arc<str>, Arc<str>>,
    pub(super) after: Duration,
    /// Whether the fallback receiver is that of a schedule.
    pub(super) is_default: bool,
    /// Until when further alerts are collected, so that they come together in one notification.
    pub(super) quiet_until: Instant,
    /// The alerts, ascending, and their hashes. They are kept in the store until they leave.
    pub(super) members: Vec<AlertId>,
    pub(super) hashes: BTreeSet<u64>,
    /// The alerts that joined and are still pending at the replaced receiver.
    pub(super) forwarded: BTreeSet<u64>,
}

/// The keys of a digest.
pub(super) struct Keys {
    /// Those of the fallback's integrations, and the first ones of the person whom it selects now.
    pub(super) current: Vec<Key>,
    /// The same, and those of all other channels that have got the digest.
    pub(super) all: Vec<Key>,
}

impl Digest {
    pub(super) fn new(
        now: Instant,
        config: &Config,
        failed: &Arc<str>,
        on_failure: &OnFailure,
    ) -> Self {
        let schedules = &config.extensions().schedules;
        Self {
            failed: failed.clone(),
            group_key: digest_key(failed).into(),
            receiver: on_failure.receiver.clone(),
            channels: schedules.reach([&*on_failure.receiver]),
            watched: schedules.reach([&**failed]),
            feeders: BTreeMap::new(),
            after: on_failure.after,
            is_default: on_failure.is_default,
            quiet_until: now,
            members: Vec::new(),
            hashes: BTreeSet::new(),
            forwarded: BTreeSet::new(),
        }
    }

    /// Returns the first channels of the person whom the fallback selects now, and itself.
    pub(super) fn current_receivers<'a>(&self, cx: &Context<'a>) -> Vec<&'a Receiver> {
        let config = cx.state.config;
        let selected = cx.schedule().roster().selected_first(&self.receiver, cx.state.now.wall);
        selected.chain([&self.receiver]).filter_map(|name| config.receiver(name)).collect()
    }

    /// Returns the other entries of that person's contact list, each with its delay.
    pub(super) fn later_receivers<'a>(&self, cx: &Context<'a>) -> Vec<(Duration, &'a Receiver)> {
        let (config, now) = (cx.state.config, cx.state.now.wall);
        let roster = cx.schedule().roster();
        let contacts = roster.contacts(&self.receiver, now);
        let later = contacts.filter(|(_, name)| {
            roster.selected_first(&self.receiver, now).all(|first| first != *name)
        });
        later.filter_map(|(delay, name)| Some((delay, config.receiver(name)?))).collect()
    }

    /// Returns the channels that have got the digest, and are not among the `current` ones.
    pub(super) fn other_receivers<'a>(
        &self,
        cx: &Context<'a>,
        current: &[&Receiver],
    ) -> Vec<&'a Receiver> {
        let config = cx.state.config;
        let used = cx.log.receivers_among(&self.group_key, |name| self.channels.get(name));
        used.into_iter()
            .filter(|name| current.iter().all(|receiver| receiver.name != **name))
            .filter_map(|name| config.receiver(name))
            .collect()
    }

    pub(super) fn keys(&self, receivers: &[&Receiver]) -> Vec<Key> {
        receivers.iter().flat_map(|receiver| receiver.log_keys(self.group_key.clone())).collect()
    }

    /// Returns the members that are not muted for a receiver, each with the reason why it is there.
    pub(super) fn alerts(
        &self,
        cx: &mut Context<'_>,
        receiver: &Receiver,
    ) -> Arc<[NotificationAlert]> {
        let mut unmuted = self.members.clone();
        // A later entry of a contact list gets an alert only once that is due for it.
        if self.later_receivers(cx).iter().any(|(_, later)| later.name == receiver.name) {
            let keys = self.keys(&[receiver]);
            unmuted.retain(|id| {
                let hash = cx.state.alert(*id).nflog_hash;
                let is_logged = |key| cx.log.get(key).is_some_and(|entry| entry.awaits(hash));
                keys.iter().any(|key| cx.log.backlog(key).has_page(hash) || is_logged(key))
            });
        }
        unmuted.retain(|id| !self.is_muted(cx, Some(receiver), *id));
        cx.state.copy(&unmuted).iter().cloned().map(self.marker(cx)).collect()
    }

    /// Returns the function that adds the digest's label and its reason to an alert.
    pub(super) fn marker(
        &self,
        cx: &Context<'_>,
    ) -> impl Fn(NotificationAlert) -> NotificationAlert + use<> {
        let reason = self.reason(cx);
        let labels = digest_labels(&self.failed);
        move |mut copy: NotificationAlert| {
            let alert = &mut copy.alert;
            alert.labels = Labels::from_pairs(alert.labels.iter().chain(labels.iter()));
            alert.annotations =
                Labels::from_pairs(alert.annotations.iter().chain([("undelivered", &*reason)]));
            copy
        }
    }

    /// Marks the forwarded alerts that are muted as unconfirmed. If their pages are still
    /// undelivered after the mute, they are forwarded again. The pages of muted alerts that have
    /// resolved end.
    pub(super) fn reopen_muted(&self, cx: &mut Context<'_>, keys: &[Key]) {
        let now = cx.state.now.wall;
        let mut firing = Vec::new();
        let mut resolved = Vec::new();
        for &id in &self.members {
            let entry = cx.state.alert(id);
            let hash = entry.nflog_hash;
            if entry.alert.is_resolved(now) {
                if self.is_muted(cx, None, id) {
                    resolved.push(hash);
                }
            } else if self.forwarded.contains(&hash) && self.is_muted(cx, None, id) {
                firing.push(hash);
            }
        }
        resolved.sort_unstable();
        for key in keys {
            cx.log.reopen(now, key, &firing);
            // While one integration has an alert pending, no other gets its muted resolution.
            cx.log.apply(now, key, Cause::Withdrawn(&resolved));
        }
    }

    /// Returns whether a member is muted for a receiver. The time intervals are those of the route
    /// that has the replaced receiver.
    fn is_muted(&self, cx: &mut Context<'_>, to: Option<&Receiver>, id: AlertId) -> bool {
        let config = cx.state.config;
        let now = cx.state.now.wall;
        let mut routes = cx.state.alert(id).routes.iter().map(|route| config.tree.route(*route));
        let own = routes.clone().find(|route| route.receiver == self.failed);
        let Some(route) = own.or_else(|| routes.next()) else { return true };
        dispatcher::mute(&mut cx.state, cx.log, &self.group_key, to, route, now, [id].into())
            .alerts
            .is_empty()
    }

    /// Returns the text that explains the digest to its recipient.
    fn reason(&self, cx: &Context<'_>) -> String {
        let name = &self.failed;
        let mut receivers = cx.schedule().roster().selected(name, cx.state.now.wall).chain([name]);
        let Some((since, error)) = receivers.find_map(|receiver| cx.health.failure(receiver))
        else {
            return format!("{name} was failing temporarily, so you were notified instead");
        };
        // The fallback has other readers than the settings of the failed receiver.
        let (mut time, error) = (String::new(), cx.state.config.public_error(error));
        write_millis(&mut time, Stamp::utc(since));
        format!("{name} has been failing since {time}, so you are notified instead: {error}")
    }
}

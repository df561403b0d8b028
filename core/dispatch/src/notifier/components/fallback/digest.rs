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
use campana_config::{Config, Receiver};
use campana_integrations::NotificationAlert;
use campana_labels::Labels;
use campana_model::{
    digest_key::{PERSON_ON_CALL, digest_labels},
    nflog::{Key, hashes::sorted},
    on_call::Reach,
    route::Route,
};

use crate::{context::Context, dispatcher, notification_log::Cause};

/// The alerts that a fallback receiver gets in place of other receivers.
#[derive(Debug)]
pub(super) struct Digest {
    /// The receivers that it replaces, ascending. Only the fallback of schedules has several.
    pub(super) replaced: Vec<Arc<str>>,
    /// The name by which it calls them.
    pub(super) failed: Arc<str>,
    pub(super) group_key: Arc<str>,
    /// The fallback receiver.
    pub(super) receiver: Arc<str>,
    /// The receivers that the fallback's `on_call` key can select.
    pub(super) channels: Reach,
    /// Those of the replaced receivers. If they have any, only their failures count.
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
    /// The people whom each member has not reached, as far as this process has seen that.
    pub(super) unreached: BTreeMap<u64, Vec<Unreached>>,
}

/// A person who lacks an alert.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Unreached {
    /// Their name, or in a gap of the schedule that of the receiver in their place.
    pub(super) person: Arc<str>,
    /// One of the receivers at which it is pending.
    pub(super) channel: Arc<str>,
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
        (group_key, failed): (Arc<str>, &str),
        replaced: &[&Receiver],
    ) -> Self {
        let schedules = &config.extensions().schedules;
        let on_failure = replaced[0].on_failure.as_ref().expect("it has a digest");
        Self {
            replaced: sorted(replaced.iter().map(|receiver| receiver.name.clone()).collect()),
            failed: failed.into(),
            group_key,
            receiver: on_failure.receiver.clone(),
            channels: schedules.reach([&*on_failure.receiver]),
            watched: schedules.reach(replaced.iter().map(|receiver| &*receiver.name)),
            feeders: BTreeMap::new(),
            after: on_failure.after,
            is_default: on_failure.is_default,
            quiet_until: now,
            members: Vec::new(),
            hashes: BTreeSet::new(),
            forwarded: BTreeSet::new(),
            unreached: BTreeMap::new(),
        }
    }

    pub(super) fn replaces(&self, receiver: &Arc<str>) -> bool {
        self.replaced.binary_search(receiver).is_ok()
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
        let mut marker = self.marker(cx);
        let mark = |copy: &NotificationAlert| {
            marker(copy.clone(), self.unreached.get(&copy.hash).map_or(&[], |people| people))
        };
        cx.state.copy(&unmuted).iter().map(mark).collect()
    }

    /// Returns the function that adds the digest's label and its reason to an alert, given the
    /// people who lack it.
    pub(super) fn marker<'a>(
        &'a self,
        cx: &'a Context<'_>,
    ) -> impl FnMut(NotificationAlert, &'a [Unreached]) -> NotificationAlert {
        let labels = digest_labels(&self.failed);
        let mut reasons = BTreeMap::new();
        move |mut copy, people| {
            let reason = reasons.entry(people).or_insert_with(|| self.reason(cx, people));
            let alert = &mut copy.alert;
            alert.labels = Labels::from_pairs(alert.labels.iter().chain(labels.iter()));
            alert.annotations =
                Labels::from_pairs(alert.annotations.iter().chain([("undelivered", &**reason)]));
            copy
        }
    }

    /// Marks the forwarded alerts that are muted as unconfirmed. If their pages are still
    /// undelivered after the mute, they are forwarded again. The pages of muted alerts that have
    /// resolved end, and so do those that the fallback now [declines](Self::declines).
    pub(super) fn reopen_muted(&self, cx: &mut Context<'_>, keys: &[Key]) {
        let now = cx.state.now.wall;
        let mut firing = Vec::new();
        let mut resolved = Vec::new();
        for &id in &self.members {
            let entry = cx.state.alert(id);
            let hash = entry.nflog_hash;
            if entry.alert.is_resolved(now) {
                if self.declines(cx, hash, &entry.alert) || self.is_muted(cx, None, id) {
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

    /// Returns whether a member is muted for a receiver. The time intervals are those of the routes
    /// that have a replaced receiver, or else of the first.
    fn is_muted(&self, cx: &mut Context<'_>, to: Option<&Receiver>, id: AlertId) -> bool {
        let config = cx.state.config;
        let now = cx.state.now.wall;
        let routes = cx.state.alert(id).routes.iter().map(|route| config.tree.route(*route));
        let is_own = |route: &&Route| {
            let mut steps = config.extensions().steps.named(&route.receiver).iter();
            self.replaces(&route.receiver) || steps.any(|step| self.replaces(step))
        };
        let mut own = routes.clone().filter(is_own);
        let active = own.clone().find(|route| config.muted_by(route, now).is_empty());
        let Some(route) = active.or(own.next()).or(routes.clone().next()) else { return true };
        dispatcher::mute(&mut cx.state, cx.log, &self.group_key, to, route, now, [id].into())
            .alerts
            .is_empty()
    }

    /// Returns the text that explains an alert to the digest's recipient.
    fn reason(&self, cx: &Context<'_>, people: &[Unreached]) -> String {
        let failure = |receiver: &Arc<str>| {
            let (since, error) = cx.health.failure(receiver)?;
            let mut time = String::new();
            write_millis(&mut time, Stamp::utc(since));
            // The fallback has other readers than the settings of the failed receiver.
            Some((
                format!("{receiver} has been failing since {time}"),
                cx.state.config.public_error(error),
            ))
        };
        let name = &self.failed;
        if self.watched.is_empty() {
            return match failure(name) {
                Some((failing, error)) => {
                    format!("{failing}, so you are notified instead: {error}")
                }
                None => format!("{name} was failing temporarily, so you were notified instead"),
            };
        }
        let names = sorted(people.iter().map(|unreached| &*unreached.person).collect());
        let who = match names.split_last() {
            None => format!("{PERSON_ON_CALL} was"),
            Some((only, [])) => format!("{only} was"),
            Some((last, others)) => format!("{} and {last} were", others.join(", ")),
        };
        let cause = people.iter().find_map(|unreached| failure(&unreached.channel));
        let cause = cause.map_or_default(|(failing, error)| format!("; {failing}: {error}"));
        format!("{who} not reached, so you are notified instead{cause}")
    }
}

//! Fallback receivers (`on_failure`): they get a digest of the alerts that are owed to every
//! integration of another receiver for too long, and later their resolutions.
//!
//! A digest is a notification like any other, under a group key of its own. So it is muted,
//! deduplicated, retried and shared between cluster members in the same way.

mod overdue;
pub(crate) mod send;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use crate::{
    config::{Config, Receiver},
    engine::{context::Context, dispatcher},
    id::AlertId,
    label::Labels,
    nflog::Key,
    notify::NotificationAlert,
    time::{Instant, Stamp, earliest, rfc3339::write_millis},
};

/// The minimum time between two searches for overdue alerts.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The digests, by the name of the receiver that they replace.
#[derive(Debug, Default)]
pub(super) struct Fallbacks(BTreeMap<Arc<str>, Digest>);

#[derive(Debug)]
struct Digest {
    group_key: Arc<str>,
    /// The fallback receiver.
    receiver: Arc<str>,
    /// The receivers that its `on_call` key can select, sorted.
    channels: Vec<Arc<str>>,
    /// Those of the replaced receiver. If it has any, their failures count instead of its own.
    watched: Vec<Arc<str>>,
    after: Duration,
    next_flush: Option<Instant>,
    /// Until when further alerts are collected, so that they come together in one notification.
    quiet_until: Instant,
    /// The alerts, ascending, and their hashes. They are kept in the store until they leave.
    members: Vec<AlertId>,
    hashes: BTreeSet<u64>,
    /// The alerts that joined and are still owed to the first receiver.
    forwarded: BTreeSet<u64>,
}

fn labels_of(receiver: &str) -> Labels {
    Labels::from_pairs([("undelivered", format!("{receiver} was not reached"))])
}

impl Digest {
    /// Returns whether a member is muted for a receiver. The time intervals are those of the route
    /// that has `failed`.
    fn is_muted(
        &self,
        cx: &mut Context<'_>,
        failed: &str,
        to: Option<&Receiver>,
        id: AlertId,
    ) -> bool {
        let (config, now) = (cx.state.config, cx.state.now.wall);
        let mut routes = cx.state.alert(id).routes.iter().map(|it| config.tree.route(*it));
        let route = routes.clone().find(|it| *it.receiver == *failed).or_else(|| routes.next());
        route.is_none_or(|route| {
            let key = (&self.group_key, to);
            dispatcher::mute(&mut cx.state, cx.log, key, route, now, [id].into()).alerts.is_empty()
        })
    }

    /// Marks the forwarded alerts that are muted as unconfirmed. If their pages are still
    /// undelivered after the mute, they are forwarded again.
    fn reopen_muted(&self, cx: &mut Context<'_>, failed: &Receiver, keys: &[Key]) {
        let mut muted = Vec::new();
        for &id in &self.members {
            let entry = cx.state.alert(id);
            let (hash, fires) = (entry.nflog_hash, !entry.alert.is_resolved(cx.state.now.wall));
            if fires && self.forwarded.contains(&hash) && self.is_muted(cx, &failed.name, None, id)
            {
                muted.push(hash);
            }
        }
        keys.iter().for_each(|key| cx.log.reopen(cx.state.now.wall, key, &muted));
    }
}

impl Fallbacks {
    pub(super) fn next_at(&self) -> Option<Instant> {
        self.0.values().filter_map(|digest| digest.next_flush).min()
    }

    /// Records that more alerts have been pending for a receiver `since` a time.
    pub(super) fn on_due(&mut self, since: Instant, config: &Config, receiver: &Arc<str>) {
        let wake = |digest: &mut Digest| {
            let due = (since + digest.after).max(digest.quiet_until);
            digest.next_flush = earliest(digest.next_flush, Some(due));
        };
        self.0.get_mut(receiver).into_iter().for_each(wake);
        if !config.extensions().schedules.is_empty() {
            self.0
                .values_mut()
                .filter(|it| it.watched.binary_search(receiver).is_ok())
                .for_each(wake);
        }
    }

    /// Returns whether a key is that of a digest to a person who is no longer on call.
    pub(super) fn is_off_duty(&self, cx: &Context<'_>, key: &Key) -> bool {
        self.find(&key.group_key).is_some_and(|(_, it)| {
            it.channels.binary_search(&key.receiver).is_ok()
                && cx
                    .schedule()
                    .roster()
                    .selected(&it.receiver, cx.state.now.wall)
                    .all(|it| *it != key.receiver)
        })
    }

    /// Flushes the digests that go to a person on call at once, since that may be somebody else.
    pub(super) fn on_override(&mut self, now: Instant) {
        let own = self.0.values_mut().filter(|it| !it.channels.is_empty());
        own.for_each(|it| it.next_flush = Some(now));
    }

    /// Flushes the digest of a key at once, if it is one.
    pub(super) fn hasten(&mut self, at: Instant, key: &Key) {
        for digest in self.0.values_mut().filter(|it| it.group_key == key.group_key) {
            digest.next_flush = earliest(digest.next_flush, Some(at));
        }
    }

    pub(super) fn members(&self, key: &Key) -> &[AlertId] {
        self.find(&key.group_key).map_or(&[], |(_, digest)| &digest.members)
    }

    /// Returns the keys of all digests, each with the receiver that it replaces.
    pub(super) fn keys<'a>(&'a self, config: &'a Config) -> impl Iterator<Item = (&'a str, Key)> {
        self.0.iter().flat_map(|(failed, digest)| {
            let names = digest.channels.iter().chain([&digest.receiver]);
            let receivers = names.filter_map(|it| config.receiver(it));
            receivers
                .flat_map(|it| it.log_keys(digest.group_key.clone()))
                .map(|key| (&**failed, key))
        })
    }

    fn find(&self, group_key: &str) -> Option<(&Arc<str>, &Digest)> {
        self.0.iter().find(|(_, digest)| *digest.group_key == *group_key)
    }

    /// Returns the unmuted alerts of a digest, each with the reason why it is there.
    pub(super) fn alerts(
        &self,
        cx: &mut Context<'_>,
        group_key: &str,
        receiver: &str,
    ) -> Arc<[NotificationAlert]> {
        let Some((name, digest)) = self.find(group_key) else { return Arc::default() };
        let config = cx.state.config;
        let Some(receiver) = config.receiver(receiver) else { return Arc::default() };
        let mut unmuted = digest.members.clone();
        unmuted.retain(|id| !digest.is_muted(cx, name, Some(receiver), *id));
        let reason = match cx
            .schedule()
            .roster()
            .selected(name, cx.state.now.wall)
            .chain([name])
            .find_map(|it| cx.health.failure(it))
        {
            Some((since, error)) => {
                let mut time = String::new();
                write_millis(&mut time, Stamp::utc(since));
                format!(
                    "{name} has been failing since {time}, so you are notified instead: {error}"
                )
            }
            None => {
                format!("{name} was failing temporarily, so you were notified instead")
            }
        };
        let labels = labels_of(name);
        let mark = |copy: &NotificationAlert| {
            let mut copy = copy.clone();
            let alert = &mut copy.alert;
            alert.labels = Labels::from_pairs(alert.labels.iter().chain(labels.iter()));
            alert.annotations =
                Labels::from_pairs(alert.annotations.iter().chain([("undelivered", &*reason)]));
            copy
        };
        cx.state.copy(&unmuted).iter().map(mark).collect()
    }
}

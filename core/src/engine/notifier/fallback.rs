//! Fallback receivers (`on_failure`): they get a digest of the alerts that are owed to every
//! integration of another receiver for too long, and later their resolutions.
//!
//! A digest is a notification like any other, under a group key of its own. So it is muted,
//! deduplicated, retried and shared between cluster members in the same way.

mod overdue;
pub(crate) mod send;

use alloc::{collections::BTreeSet, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use crate::{
    config::Receiver,
    digest_key::digest_labels,
    engine::{context::Context, dispatcher, notification_log::Cause},
    id::AlertId,
    label::Labels,
    map::Map,
    nflog::Key,
    notify::NotificationAlert,
    on_call::Reach,
    time::{Instant, Stamp, rfc3339::write_millis},
    timer::Timers,
};

/// The minimum time between two searches for overdue alerts.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The digests of all receivers with `on_failure`. An idle one costs nothing per event.
#[derive(Debug, Default)]
pub(super) struct Fallbacks {
    /// Sorted by the receiver that they replace. The other fields refer to these positions.
    digests: Vec<Digest>,
    by_group_key: Map<Arc<str>, usize>,
    /// The next flushes.
    timers: Timers<usize>,
    /// The digests that have members.
    in_use: BTreeSet<usize>,
    /// The digests that replace a receiver with an `on_call` key.
    watching: Vec<usize>,
}

#[derive(Debug)]
struct Digest {
    /// The receiver that it replaces.
    failed: Arc<str>,
    group_key: Arc<str>,
    /// The fallback receiver.
    receiver: Arc<str>,
    /// The receivers that its `on_call` key can select.
    channels: Reach,
    /// Those of the replaced receiver. If it has any, their failures count instead of its own.
    watched: Reach,
    after: Duration,
    /// Until when further alerts are collected, so that they come together in one notification.
    quiet_until: Instant,
    /// The alerts, ascending, and their hashes. They are kept in the store until they leave.
    members: Vec<AlertId>,
    hashes: BTreeSet<u64>,
    /// The alerts that joined and are still owed to the first receiver.
    forwarded: BTreeSet<u64>,
}

/// Brings the flush of a digest forward to `due`.
fn flush_by(timers: &mut Timers<usize>, digest: usize, due: Instant) {
    if timers.get(digest).is_none_or(|at| due < at) {
        timers.set(digest, due);
    }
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
        let (now, mut muted, mut ended) = (cx.state.now.wall, Vec::new(), Vec::new());
        for &id in &self.members {
            let entry = cx.state.alert(id);
            let (hash, fires) = (entry.nflog_hash, !entry.alert.is_resolved(now));
            if (!fires || self.forwarded.contains(&hash))
                && self.is_muted(cx, &failed.name, None, id)
            {
                if fires { &mut muted } else { &mut ended }.push(hash);
            }
        }
        ended.sort_unstable();
        for key in keys {
            cx.log.reopen(now, key, &muted);
            // While one integration has it pending, `resolve_muted` resolves it at no other.
            cx.log.apply(now, key, Cause::Withdrawn(&ended));
        }
    }
}

impl Fallbacks {
    pub(super) fn next_at(&self) -> Option<Instant> {
        self.timers.next_at()
    }

    /// Records that more alerts have been pending for a receiver `since` a time.
    pub(super) fn on_due(&mut self, since: Instant, receiver: &Arc<str>) {
        let own = self.digests.binary_search_by(|it| it.failed.cmp(receiver)).ok();
        let watching =
            self.watching.iter().filter(|at| self.digests[**at].watched.contains(receiver));
        for at in own.into_iter().chain(watching.copied()) {
            let digest = &self.digests[at];
            flush_by(&mut self.timers, at, (since + digest.after).max(digest.quiet_until));
        }
    }

    /// Returns whether a key is that of a digest to a person who is no longer on call.
    pub(super) fn is_off_duty(&self, cx: &Context<'_>, key: &Key) -> bool {
        self.find(&key.group_key).is_some_and(|(_, it)| {
            it.channels.contains(&key.receiver)
                && cx
                    .schedule()
                    .roster()
                    .selected(&it.receiver, cx.state.now.wall)
                    .all(|it| *it != key.receiver)
        })
    }

    /// Flushes the digests that go to a person on call at once, since that may be somebody else.
    pub(super) fn on_override(&mut self, now: Instant) {
        let own = self.digests.iter().enumerate().filter(|(_, it)| !it.channels.is_empty());
        own.for_each(|(at, _)| self.timers.set(at, now));
    }

    /// Flushes the digest of a key at once, if it is one.
    pub(super) fn hasten(&mut self, due: Instant, key: &Key) {
        if let Some(&at) = self.by_group_key.get(&key.group_key) {
            flush_by(&mut self.timers, at, due);
        }
    }

    /// Flushes the digest of a key at once, if it is one and lacks some alerts.
    pub(super) fn include(&mut self, now: Instant, key: &Key, hashes: &[u64]) {
        if self
            .find(&key.group_key)
            .is_some_and(|(_, it)| !hashes.iter().all(|hash| it.hashes.contains(hash)))
        {
            self.hasten(now, key);
        }
    }

    pub(super) fn has_timer(&self, key: &Key) -> bool {
        self.by_group_key.get(&key.group_key).is_some_and(|at| self.timers.get(*at).is_some())
    }

    pub(super) fn members(&self, key: &Key) -> &[AlertId] {
        self.find(&key.group_key).map_or(&[], |(_, digest)| &digest.members)
    }

    fn find(&self, group_key: &str) -> Option<(&Arc<str>, &Digest)> {
        let digest = &self.digests[*self.by_group_key.get(group_key)?];
        Some((&digest.failed, digest))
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
        let labels = digest_labels(name);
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

//! Keeps the digests up to date, and submits them.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use super::{CHECK_INTERVAL, Digest, overdue::Overdue};
use crate::{
    config::{Config, Receiver},
    digest_key::{digest_key, digest_labels},
    engine::{
        context::Context,
        notification_log::Cause,
        notifier::{Notifier, retention::is_past_retention},
        submission::{NO_FLUSH, Submission, hashes},
    },
    label::Labels,
    nflog::{Key, Notified, hashes::sorted},
    notify::Notification,
    route::{GROUP_INTERVAL, REPEAT_INTERVAL},
    time::{Instant, earliest},
};

/// Interval between digests to a fallback receiver. Alerts that become undeliverable in between are
/// batched into the next digest.
pub const FALLBACK_INTERVAL: Duration = Duration::from_secs(60);

/// Maximum digests that one call flushes. A digest that is in use visits all alerts.
const DIGESTS_PER_CALL: usize = 8;

impl Notifier {
    /// Applies the `on_failure` settings of a configuration.
    pub(in crate::engine) fn configure_fallbacks(&mut self, now: Instant, config: &Config) {
        let old = core::mem::take(&mut self.fallbacks).digests.into_iter();
        let mut old: BTreeMap<_, _> = old.map(|it| (it.failed.clone(), it)).collect();
        let used = config.receivers.iter().filter(|it| it.used);
        let all: BTreeMap<_, _> =
            used.filter_map(|it| Some((&it.name, it.on_failure.as_ref()?))).collect();
        let (new, schedules) = (&mut self.fallbacks, &config.extensions().schedules);
        for (at, (failed, on_failure)) in all.into_iter().enumerate() {
            let old = old.remove(failed).filter(|old| old.receiver == on_failure.receiver);
            let (members, hashes, forwarded) =
                old.map(|it| (it.members, it.hashes, it.forwarded)).unwrap_or_default();
            let digest = Digest {
                failed: failed.clone(),
                channels: schedules.reach([&*on_failure.receiver]),
                watched: schedules.reach([&**failed]),
                group_key: digest_key(failed).into(),
                receiver: on_failure.receiver.clone(),
                after: on_failure.after,
                quiet_until: now,
                members,
                hashes,
                forwarded,
            };
            new.by_group_key.insert(digest.group_key.clone(), at);
            new.timers.set(at, now);
            new.in_use.extend((!digest.members.is_empty()).then_some(at));
            new.watching.extend((!digest.watched.is_empty()).then_some(at));
            new.digests.push(digest);
        }
    }

    /// Returns the keys of the digests that have an entry or pending alerts, each with the receiver
    /// that it replaces.
    pub(in crate::engine::notifier) fn digest_keys(&self, cx: &Context<'_>) -> Vec<(&str, Key)> {
        let all =
            cx.log.digest_keys().into_iter().filter(|it| cx.state.config.integration(it).is_some());
        all.filter_map(|key| Some((&**self.replaced_receiver(key)?, key.clone()))).collect()
    }

    /// Returns whether a digest has an alert, which must then stay in the store.
    pub(in crate::engine) fn is_in_digest(&self, hash: u64) -> bool {
        self.fallbacks.in_use.iter().any(|at| self.fallbacks.digests[*at].hashes.contains(&hash))
    }

    /// Returns the receiver that the digest of a key replaces, if that is still configured.
    pub(in crate::engine) fn replaced_receiver(&self, key: &Key) -> Option<&Arc<str>> {
        let found = self.fallbacks.find(&key.group_key);
        found
            .filter(|(_, digest)| {
                digest.receiver == key.receiver || digest.channels.contains(&key.receiver)
            })
            .map(|(name, _)| name)
    }

    /// Flushes the next digests that are due. Poll afterwards.
    pub(in crate::engine) fn flush_digests(&mut self, cx: &mut Context<'_>) {
        let (now, config) = (cx.state.now, cx.state.config);
        let due = core::iter::from_fn(|| self.fallbacks.timers.pop_due(now.instant));
        for at in sorted(due.take(DIGESTS_PER_CALL).map(|it| it.1).collect()) {
            let name = self.fallbacks.digests[at].failed.clone();
            let Some(failed) = config.receiver(&name) else { continue };
            let (digest, roster) = (&self.fallbacks.digests[at], cx.schedule().roster());
            let current = roster.selected(&digest.receiver, now.wall).chain([&digest.receiver]);
            let current: Vec<_> = current.filter_map(|it| config.receiver(it)).collect();
            let mut former =
                cx.log.receivers_among(&digest.group_key, |it| digest.channels.get(it));
            former.retain(|name| current.iter().all(|it| it.name != **name));
            let former = former.into_iter().filter_map(|it| config.receiver(it));
            let all: Vec<_> = current.iter().copied().chain(former).collect();
            let group_key = self.update_digest(cx, (at, failed), &current, &all);
            all.iter().for_each(|it| self.submit_digest(cx, &name, &group_key, it));
        }
    }

    fn submit_digest(
        &mut self,
        cx: &mut Context<'_>,
        failed: &str,
        group_key: &Arc<str>,
        receiver: &Receiver,
    ) {
        let now = cx.state.now;
        let alerts = self.fallbacks.alerts(cx, group_key, &receiver.name);
        let flush = Submission {
            group: None,
            flush_id: NO_FLUSH,
            hashes: hashes(&alerts),
            notification: Arc::new(Notification {
                receiver: receiver.name.clone(),
                group_key: group_key.clone(),
                group_labels: digest_labels(failed),
                route_labels: Labels::empty(),
                alerts,
                external_url: self.external_url.clone(),
                tick: now.wall,
                flush: now.wall.parts().0.unsigned_abs(),
            }),
            group_interval: GROUP_INTERVAL,
            repeat_interval: REPEAT_INTERVAL,
        };
        for integration in &receiver.integrations {
            if flush.notification.alerts.is_empty() {
                self.withdraw(cx, None, integration.log_key(group_key, &receiver.name));
            } else {
                self.submit(cx, &flush, integration);
            }
        }
    }

    /// Adds the overdue alerts of `failed` to its digest for the `current` receivers, removes those
    /// that are done at `all`, and schedules the next flush. Returns the digest's group key.
    fn update_digest(
        &mut self,
        cx: &mut Context<'_>,
        (at, failed): (usize, &Receiver),
        current: &[&Receiver],
        all: &[&Receiver],
    ) -> Arc<str> {
        let now = cx.state.now;
        let lead = self.lead(cx);
        let first_turn = self.position_due_at(cx, Instant::default()).unwrap_or(now.instant);
        let pending = self.pending_or_redialed(cx);
        let digest = &mut self.fallbacks.digests[at];
        let [current, keys] = [current, all].map(|receivers| -> Vec<Key> {
            receivers.iter().flat_map(|it| it.log_keys(digest.group_key.clone())).collect()
        });
        digest.reopen_muted(cx, failed, &current);
        let mut open = BTreeSet::new();
        for key in &keys {
            let deferred = cx.log.deferred(key).iter();
            open.extend(cx.log.owed(key));
            open.extend(cx.log.get(key).into_iter().flat_map(Notified::open));
            open.extend(deferred.flat_map(|it| it.pending.iter().chain(&it.outdated)));
        }
        let wait = digest.after + lead;
        let mut overdue = Overdue::find(cx, pending, failed, digest, (wait, first_turn), &open);
        digest.forwarded.extend(&open);
        digest.forwarded.retain(|hash| overdue.has(*hash));
        let (mut members, mut joined, mut expired) = (Vec::new(), Vec::new(), Vec::new());
        let is_idle = open.is_empty() && overdue.next().is_none_or(|at| at > now.instant);
        for (id, entry) in cx.state.alerts.iter().take_while(|_| !is_idle) {
            let (hash, is_open) = (entry.nflog_hash, open.contains(&entry.nflog_hash));
            if is_open && is_past_retention(cx, &keys, entry) {
                expired.push(hash);
                continue;
            }
            let joins = overdue.take(cx, digest, (&current, &keys), entry, is_open);
            joined.extend(joins.then_some(id));
            members.extend((is_open || joins).then_some(id));
        }
        digest.hashes = members.iter().map(|id| cx.state.alert(*id).nflog_hash).collect();
        digest.members = members;
        if !expired.is_empty() {
            let (expired, is_member) = (sorted(expired), |hash| digest.hashes.contains(&hash));
            keys.iter().for_each(|key| cx.log.forget(now.wall, key, &expired, is_member));
        }
        if !joined.is_empty() {
            // The wait for this member's turn collects alerts too.
            digest.quiet_until = now.instant + FALLBACK_INTERVAL.saturating_sub(lead);
            let lacking = Vec::from_iter(current.iter().map(|key| {
                let all = joined.iter().map(|it| cx.state.alert(*it));
                let due = all.filter(|it| overdue.lacks(cx, (key, &current), it));
                sorted(due.map(|it| it.nflog_hash).collect())
            }));
            for (key, due) in current.iter().zip(lacking) {
                cx.log.apply(now.wall, key, Cause::Due(&due, now.wall));
            }
        }
        let not_before = digest.quiet_until.max(now.instant + CHECK_INTERVAL);
        let next_due = overdue.next_after(now.instant).map(|due| due.max(not_before));
        let is_active = !digest.members.is_empty() || !overdue.is_empty();
        let handoff = cx.schedule().roster().next_selection(&digest.receiver, now.wall);
        let pause =
            handoff.map_or(FALLBACK_INTERVAL, |at| at.since(now.wall).min(FALLBACK_INTERVAL));
        match earliest(next_due, is_active.then(|| now.instant + pause)) {
            Some(due) => self.fallbacks.timers.set(at, due),
            None => _ = self.fallbacks.timers.clear(at),
        }
        self.fallbacks.in_use.remove(&at);
        self.fallbacks.in_use.extend((!digest.members.is_empty()).then_some(at));
        digest.group_key.clone()
    }
}

//! Finds the alerts that are overdue for a receiver, and submits their digests.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use super::{CHECK_INTERVAL, Digest, STARTUP_GRACE, labels_of};
use crate::{
    alert::firing,
    config::{Config, Receiver},
    engine::{
        context::Context,
        digest::{PREFIX, is_digest},
        notification_log::Cause,
        notifier::{Notifier, peer_log::has_outlasted, retention::is_past_retention},
        submission::{NO_FLUSH, Submission, hashes},
    },
    label::Labels,
    nflog::{
        Key,
        hashes::{has, sorted},
    },
    notify::Notification,
    route::{GROUP_INTERVAL, REPEAT_INTERVAL},
    time::{Instant, earliest},
};

/// Interval between digests to a fallback receiver. Alerts that become undeliverable in between are
/// batched into the next digest.
pub const FALLBACK_INTERVAL: Duration = Duration::from_secs(60);

/// How long after this member's turn an alert waits if its receiver is known to be down. Its first
/// attempt may still succeed.
const FIRST_ATTEMPT_TIME: Duration = Duration::from_secs(2);

impl Notifier {
    /// Applies the `on_failure` settings of a configuration.
    pub(in crate::engine) fn configure_fallbacks(&mut self, now: Instant, config: &Config) {
        let mut old = core::mem::take(&mut self.fallbacks.0);
        for receiver in config.receivers.iter().filter(|it| it.used) {
            let Some(on_failure) = &receiver.on_failure else { continue };
            let old = old.remove(&receiver.name).filter(|old| old.receiver == on_failure.receiver);
            let (members, hashes, forwarded) =
                old.map(|it| (it.members, it.hashes, it.forwarded)).unwrap_or_default();
            let reachable =
                |name| config.extensions().schedules.reachable(name).into_iter().cloned().collect();
            let digest = Digest {
                channels: reachable(&on_failure.receiver),
                watched: reachable(&receiver.name),
                group_key: format!("{PREFIX}{}", labels_of(&receiver.name)).into(),
                receiver: on_failure.receiver.clone(),
                after: on_failure.after,
                next_flush: Some(now),
                quiet_until: now,
                members,
                hashes,
                forwarded,
            };
            self.fallbacks.0.insert(receiver.name.clone(), digest);
        }
    }

    /// Returns whether a digest has an alert, which must then stay in the store.
    pub(in crate::engine) fn is_in_digest(&self, hash: u64) -> bool {
        self.fallbacks.0.values().any(|digest| digest.hashes.contains(&hash))
    }

    /// Returns the receiver that the digest of a key replaces, if that is still configured.
    pub(in crate::engine) fn replaced_receiver(&self, key: &Key) -> Option<&Arc<str>> {
        let found = self.fallbacks.find(&key.group_key);
        found
            .filter(|(_, digest)| {
                digest.receiver == key.receiver
                    || digest.channels.binary_search(&key.receiver).is_ok()
            })
            .map(|(name, _)| name)
    }

    /// Flushes the digests that are due. Poll afterwards.
    pub(in crate::engine) fn flush_digests(&mut self, cx: &mut Context<'_>) {
        let (now, config) = (cx.state.now, cx.state.config);
        let due = self
            .fallbacks
            .0
            .iter()
            .filter(|(_, it)| it.next_flush.is_some_and(|at| at <= now.instant));
        for name in due.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            let Some(failed) = config.receiver(&name) else { continue };
            let (digest, roster) = (&self.fallbacks.0[&name], cx.schedule().roster());
            let current = roster.selected(&digest.receiver, now.wall).chain([&digest.receiver]);
            let current: Vec<_> = current.filter_map(|it| config.receiver(it)).collect();
            let mut former = cx.log.receivers_among(&digest.group_key, &digest.channels);
            former.retain(|name| current.iter().all(|it| it.name != **name));
            let former = former.into_iter().filter_map(|it| config.receiver(it));
            let all: Vec<_> = current.iter().copied().chain(former).collect();
            let group_key = self.update_digest(cx, failed, &current, &all);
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
                group_labels: labels_of(failed),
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
        failed: &Receiver,
        current: &[&Receiver],
        all: &[&Receiver],
    ) -> Arc<str> {
        let now = cx.state.now;
        let mut owed = self.owed_to_all(cx, failed, &self.fallbacks.0[&failed.name]);
        let digest = self.fallbacks.0.get_mut(&failed.name).expect("it is due");
        let keys: Vec<Key> =
            all.iter().flat_map(|it| it.log_keys(digest.group_key.clone())).collect();
        let mut hashes = BTreeSet::new();
        for key in &keys {
            hashes.extend(cx.log.owed(key));
            if let Some(entry) = cx.log.get(key) {
                let deferred = entry.notes().deferred.iter();
                hashes.extend(entry.open());
                hashes.extend(deferred.flat_map(|it| it.pending.iter().chain(&it.outdated)));
            }
        }
        digest.forwarded.extend(&hashes);
        digest.forwarded.retain(|hash| owed.contains_key(hash));
        // Once the receiver is known to be down, further alerts need not wait as long.
        let is_overdue = |due: &Instant| *due <= now.instant;
        let is_down = cx.health.is_failing(&failed.name)
            && (!hashes.is_empty() || owed.values().any(is_overdue));
        if is_down {
            let saved = digest.after.saturating_sub(FIRST_ATTEMPT_TIME);
            owed.values_mut().for_each(|due| *due = due.before(saved));
        }
        let overdue = |hash: &u64| owed.get(hash).is_some_and(is_overdue);
        let (mut joined, mut expired) = (Vec::new(), Vec::new());
        digest.members.clear();
        if !hashes.is_empty() || owed.keys().any(overdue) {
            for (id, entry) in cx.state.alerts.iter() {
                let hash = entry.nflog_hash;
                // A peer, or the last run, may have forwarded it.
                let was_resolved = |key: &Key| {
                    let start = firing::earliest_start(&entry.alert);
                    cx.log.get(key).is_some_and(|it| {
                        it.resolution(hash).is_some_and(|it| it.at >= start)
                            || has_outlasted(it, hash, &entry.alert)
                    })
                };
                let is_new = || {
                    !entry.alert.is_resolved(now.wall)
                        || !digest.forwarded.contains(&hash) && !keys.iter().any(was_resolved)
                };
                if hashes.contains(&hash) && is_past_retention(cx, &keys, entry) {
                    expired.push(hash);
                } else if hashes.contains(&hash) {
                    digest.members.push(id);
                } else if overdue(&hash) && is_new() {
                    digest.members.push(id);
                    joined.push(hash);
                }
            }
        }
        digest.hashes = digest.members.iter().map(|id| cx.state.alert(*id).nflog_hash).collect();
        if !expired.is_empty() {
            let (expired, is_member) = (sorted(expired), |hash| digest.hashes.contains(&hash));
            keys.iter().for_each(|key| cx.log.forget(now.wall, key, &expired, is_member));
        }
        if !joined.is_empty() {
            digest.quiet_until = now.instant + FALLBACK_INTERVAL;
        }
        let waiting = owed.iter().filter(|(hash, _)| !overdue(hash)).map(|(_, due)| *due);
        let not_before = digest.quiet_until.max(now.instant + CHECK_INTERVAL);
        let next_due = waiting.min().map(|due| due.max(not_before));
        let is_active = !digest.members.is_empty() || !owed.is_empty();
        let handoff = cx.schedule().roster().next_selection(&digest.receiver, now.wall);
        let pause =
            handoff.map_or(FALLBACK_INTERVAL, |at| at.since(now.wall).min(FALLBACK_INTERVAL));
        digest.next_flush = earliest(next_due, is_active.then(|| now.instant + pause));
        let group_key = digest.group_key.clone();
        for key in current.iter().flat_map(|it| it.log_keys(group_key.clone())) {
            cx.log.apply(now.wall, &key, Cause::Due(&joined, now.wall));
        }
        group_key
    }

    /// Returns the alerts that are owed to every integration of a receiver, each with the time at
    /// which this member has been trying to deliver it for `after`.
    fn owed_to_all(
        &self,
        cx: &Context<'_>,
        failed: &Receiver,
        digest: &Digest,
    ) -> BTreeMap<u64, Instant> {
        let (now, after) = (cx.state.now, digest.after);
        let send_time = |since| self.position_due_at(cx, since).unwrap_or(now.instant);
        let peer_wait = send_time(now.instant).since(now.instant);
        // After a start, the receiver itself is tried first.
        let first_due = send_time(Instant::default()) + after.min(STARTUP_GRACE);
        let warm_due = cx.state.downtime.warm_up_ends() + after.min(STARTUP_GRACE);
        let mut all = BTreeMap::new();
        for (key, first) in cx.log.all_pending() {
            let Some(receiver) = watched(cx.state.config, failed, digest, key) else { continue };
            let keys =
                receiver.integrations.iter().map(|it| it.log_key(&key.group_key, &receiver.name));
            let Some(pending) = keys.map(|key| cx.log.pending(&key)).collect::<Option<Vec<_>>>()
            else {
                continue;
            };
            let since = pending.iter().map(|it| it.since).max().unwrap_or(first.since);
            let due = (now.instant + (since + peer_wait + after).since(now.wall)).max(first_due);
            for &hash in
                first.owed.iter().filter(|hash| pending.iter().all(|it| has(&it.owed, **hash)))
            {
                let due = if self.withheld.is_warming(hash) { due.max(warm_due) } else { due };
                all.entry(hash).and_modify(|old: &mut Instant| *old = due.min(*old)).or_insert(due);
            }
        }
        all
    }
}

/// Returns the receiver of a key, if its pending alerts count as failures of `failed`.
fn watched<'a>(
    config: &'a Config,
    failed: &'a Receiver,
    digest: &Digest,
    key: &Key,
) -> Option<&'a Receiver> {
    if digest.watched.is_empty() {
        return (key.receiver == failed.name).then_some(failed);
    }
    digest.watched.binary_search(&key.receiver).ok()?;
    // The person may be on call for other teams too.
    let leads_there = |name: &Arc<str>| {
        *name == failed.name || config.extensions().has_step_to(name, &failed.name)
    };
    let is_own = is_digest(&key.group_key)
        || config.tree.iter().any(|route| {
            let rest = key.group_key.strip_prefix(&*route.key);
            rest.is_some_and(|it| it.starts_with(':')) && leads_there(&route.receiver)
        });
    config.receiver(&key.receiver).filter(|_| is_own)
}

//! Keeps the digests up to date, and submits them.

use alloc::{collections::BTreeSet, format, sync::Arc, vec::Vec};
use core::time::Duration;

use super::{CHECK_INTERVAL, Digest, labels_of, overdue::Overdue};
use crate::{
    config::{Config, Receiver},
    engine::{
        context::Context,
        digest::PREFIX,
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
        let lead = self.lead(cx);
        let first_turn = self.position_due_at(cx, Instant::default()).unwrap_or(now.instant);
        let digest = self.fallbacks.0.get_mut(&failed.name).expect("it is due");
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
        let mut overdue = Overdue::find(cx, failed, digest, (wait, first_turn), &open);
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
            joined.extend(joins.then_some(hash));
            members.extend((is_open || joins).then_some(id));
        }
        digest.hashes = members.iter().map(|id| cx.state.alert(*id).nflog_hash).collect();
        digest.members = members;
        if !expired.is_empty() {
            let (expired, is_member) = (sorted(expired), |hash| digest.hashes.contains(&hash));
            keys.iter().for_each(|key| cx.log.forget(now.wall, key, &expired, is_member));
        }
        if !joined.is_empty() {
            digest.quiet_until = now.instant + FALLBACK_INTERVAL;
            let joined = sorted(joined);
            for key in &current {
                cx.log.apply(now.wall, key, Cause::Due(&joined, now.wall));
            }
        }
        let not_before = digest.quiet_until.max(now.instant + CHECK_INTERVAL);
        let next_due = overdue.next_after(now.instant).map(|due| due.max(not_before));
        let is_active = !digest.members.is_empty() || !overdue.is_empty();
        let handoff = cx.schedule().roster().next_selection(&digest.receiver, now.wall);
        let pause =
            handoff.map_or(FALLBACK_INTERVAL, |at| at.since(now.wall).min(FALLBACK_INTERVAL));
        digest.next_flush = earliest(next_due, is_active.then(|| now.instant + pause));
        digest.group_key.clone()
    }
}

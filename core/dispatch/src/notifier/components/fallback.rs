//! Fallback receivers (`on_failure`): they get a digest of the alerts that have been pending at
//! every integration of another receiver for too long, and later their resolutions. The fallback of
//! a schedule is one too, for the `on_call` receivers that have no `on_failure`. Those share one
//! digest for each such fallback.
//!
//! A digest is a notification like any other, under a group key of its own. So it is muted,
//! deduplicated, retried and shared between cluster members in the same way.

mod digest;
mod later_entries;
mod old_pages;
mod overdue;
mod people;
mod update;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use campana_base::{cow_slab::Sorted, id::AlertId, map::Map, time::Instant, timer::Timers};
use campana_config::{Config, Receiver};
use campana_integrations::{Notification, NotificationAlert};
use campana_labels::Labels;
use campana_model::{
    digest_key::digest_labels,
    nflog::{Key, KeyKind, Pending, hashes::sorted},
    route::{GROUP_INTERVAL, REPEAT_INTERVAL},
};

use self::digest::{Digest, Keys};
use crate::{
    context::Context,
    notifier::facts::{due::DigestKey, position::Position},
    submission::{NO_FLUSH, Submission, hashes},
};

/// Maximum digests that one call flushes. A digest that is in use visits all alerts.
const DIGESTS_PER_CALL: usize = 8;

/// The digests of all receivers with `on_failure`. An idle one costs nothing per event.
#[derive(Debug, Default)]
pub(crate) struct Fallbacks {
    /// The other fields refer to these indexes.
    digests: Vec<Digest>,
    by_group_key: Map<Arc<str>, usize>,
    by_replaced: Map<Arc<str>, usize>,
    /// The next flushes.
    timers: Timers<usize>,
    /// The digests that have members.
    in_use: BTreeSet<usize>,
    /// The digests that replace a receiver with an `on_call` key.
    watching: Vec<usize>,
}

impl Fallbacks {
    /// Applies the `on_failure` settings of a configuration. A digest that keeps its key and its
    /// receiver keeps its alerts. All are flushed.
    pub(crate) fn configure(&mut self, now: Instant, config: &Config) {
        let old = core::mem::take(self).digests.into_iter();
        let mut old = BTreeMap::from_iter(old.map(|digest| (digest.group_key.clone(), digest)));
        // Even a receiver that no route uses can be paged by hand.
        let mut by_key = BTreeMap::<_, Vec<_>>::new();
        for receiver in config.receivers.iter() {
            if let Some(key) = receiver.digest() {
                by_key.entry(key).or_default().push(receiver);
            }
        }
        for (index, ((group_key, failed), replaced)) in by_key.into_iter().enumerate() {
            let old = old.remove(&group_key);
            let mut digest = Digest::new(now, config, (group_key, failed), &replaced);
            for name in &digest.replaced {
                self.by_replaced.insert(name.clone(), index);
            }
            if let Some(old) = old.filter(|old| old.receiver == digest.receiver) {
                digest.unreached = old.unreached;
                digest.members = old.members;
                digest.hashes = old.hashes;
                digest.forwarded = old.forwarded;
            }
            self.by_group_key.insert(digest.group_key.clone(), index);
            self.timers.set(index, now);
            if !digest.members.is_empty() {
                self.in_use.insert(index);
            }
            if !digest.watched.is_empty() {
                self.watching.push(index);
            }
            self.digests.push(digest);
        }
        self.link_digests();
    }

    /// Gives each digest that replaces an `on_call` receiver the digests that go to its people.
    fn link_digests(&mut self) {
        let mut links = Vec::new();
        for digest in &self.digests {
            let on_call = [&digest.receiver].into_iter().chain(&digest.channels.on_call);
            let feeder = (digest.group_key.clone(), digest.receiver.clone());
            links.extend(on_call.filter_map(|name| Some((self.index_of(name)?, feeder.clone()))));
        }
        for (index, (group_key, receiver)) in links {
            self.digests[index].feeders.insert(group_key, receiver);
        }
    }

    pub(crate) fn next_at(&self) -> Option<Instant> {
        self.timers.next_at()
    }

    /// Records that more alerts have been pending under a key `since` a time.
    pub(crate) fn on_due(&mut self, config: &Config, since: Instant, key: &Key) {
        for index in self.index_of(&key.receiver).into_iter().chain(self.watchers(config, key)) {
            let digest = &self.digests[index];
            flush_by(&mut self.timers, index, (since + digest.after).max(digest.quiet_until));
        }
    }

    /// Flushes the digests that go to a person on call at once, since that may be somebody else.
    pub(crate) fn on_override(&mut self, now: Instant) {
        for (index, digest) in self.digests.iter().enumerate() {
            if !digest.channels.is_empty() {
                self.timers.set(index, now);
            }
        }
    }

    /// Brings the flush of a key's digest forward to `due`, if the key is that of a digest.
    pub(crate) fn hasten(&mut self, due: Instant, key: &Key) {
        if let Some(&index) = self.by_group_key.get(&key.group_key) {
            flush_by(&mut self.timers, index, due);
        }
    }

    /// Flushes the digest of a key at once, if it is one and lacks some alerts.
    pub(crate) fn include(&mut self, now: Instant, key: &Key, hashes: &[u64]) {
        if let Some(digest) = self.find(key)
            && !hashes.iter().all(|hash| digest.hashes.contains(hash))
        {
            self.hasten(now, key);
        }
    }

    /// Takes the indexes of the next digests that are due, for [`flush`](Self::flush).
    #[inline]
    pub(crate) fn take_due(&mut self, now: Instant) -> Vec<usize> {
        let due = core::iter::from_fn(|| self.timers.pop_due(now));
        sorted(due.take(DIGESTS_PER_CALL).map(|(_, index)| index).collect())
    }

    /// Brings a digest up to date with the `pending` pages, and schedules its next flush. Returns
    /// the receivers to which it is [submitted](Self::submission) now.
    pub(crate) fn flush<'a>(
        &mut self,
        cx: &mut Context<'a>,
        index: usize,
        position: Position,
        pending: Sorted<Key, Pending>,
    ) -> Vec<&'a Receiver> {
        let digest = &mut self.digests[index];
        let current = digest.current_receivers(cx);
        let all = [&current[..], &digest.other_receivers(cx, &current)].concat();
        let keys = Keys { current: digest.keys(&current), all: digest.keys(&all) };
        match update::update(cx, digest, &keys, position, pending) {
            Some(next_flush) => self.timers.set(index, next_flush),
            None => _ = self.timers.clear(index),
        }
        if digest.members.is_empty() {
            self.in_use.remove(&index);
        } else {
            self.in_use.insert(index);
        }
        // A later entry of a contact list may have got its first page.
        [&current[..], &digest.other_receivers(cx, &current)].concat()
    }

    /// Returns the notification of a digest for one receiver.
    pub(crate) fn submission(
        &self,
        cx: &mut Context<'_>,
        index: usize,
        receiver: &Receiver,
        external_url: &Arc<str>,
    ) -> Submission {
        let now = cx.state.now.wall;
        let (seconds, _) = now.parts();
        let digest = &self.digests[index];
        let alerts = digest.alerts(cx, receiver);
        Submission {
            group: None,
            flush_id: NO_FLUSH,
            hashes: hashes(&alerts),
            notification: Arc::new(Notification {
                receiver: receiver.name.clone(),
                group_key: digest.group_key.clone(),
                aggregation: None,
                group_labels: digest_labels(&digest.failed),
                route_labels: Labels::empty(),
                alerts,
                external_url: external_url.clone(),
                tick: now,
                flush: seconds.unsigned_abs(),
            }),
            group_interval: GROUP_INTERVAL,
            repeat_interval: REPEAT_INTERVAL,
        }
    }

    /// Returns the alerts that a key's digest has now, and that are not muted now.
    pub(crate) fn alerts(&self, cx: &mut Context<'_>, key: &Key) -> Arc<[NotificationAlert]> {
        match self.find(key).zip(cx.state.config.receiver(&key.receiver)) {
            Some((digest, receiver)) => digest.alerts(cx, receiver),
            None => Arc::default(),
        }
    }

    /// Returns the alerts of a key's digest, muted or not.
    pub(crate) fn members(&self, key: &Key) -> &[AlertId] {
        self.find(key).map_or(&[], |digest| &digest.members)
    }

    /// Returns the alerts that a scheduled flush of a digest will submit under a key.
    pub(crate) fn scheduled_members(&self, key: &Key) -> &[AlertId] {
        let index = self.by_group_key.get(&key.group_key);
        let is_scheduled = index.is_some_and(|index| self.timers.get(*index).is_some());
        if is_scheduled && self.has_digest(key) { self.members(key) } else { &[] }
    }

    /// Returns whether a digest has an alert, which must then stay in the store.
    pub(crate) fn has_alert(&self, hash: u64) -> bool {
        self.in_use.iter().any(|index| self.digests[*index].hashes.contains(&hash))
    }

    /// Returns the receivers that the digest of a key replaces, if that is still configured.
    pub(crate) fn replaced_receivers(&self, key: &Key) -> Option<&[Arc<str>]> {
        let digest = self.find(key)?;
        let is_fallback =
            digest.receiver == key.receiver || digest.channels.contains(&key.receiver);
        is_fallback.then_some(&digest.replaced)
    }

    /// Returns the name by which the digest of a key calls the receivers that it replaces.
    pub(crate) fn failed_name(&self, key: &Key) -> Option<&Arc<str>> {
        self.find(key).filter(|_| self.has_digest(key)).map(|digest| &digest.failed)
    }

    /// Returns whether a key is that of a digest which is still configured.
    pub(crate) fn has_digest(&self, key: &Key) -> bool {
        self.replaced_receivers(key).is_some()
    }

    /// Returns whether a key is that of a digest to a person who is no longer on call.
    pub(crate) fn is_off_duty(&self, cx: &Context<'_>, key: &Key) -> bool {
        let Some(digest) = self.find(key) else { return false };
        let roster = cx.schedule().roster();
        digest.channels.contains(&key.receiver)
            && roster
                .selected(&digest.receiver, cx.state.now.wall)
                .all(|channel| *channel != key.receiver)
    }

    /// Returns the keys of the digests that have an entry or pending alerts.
    pub(crate) fn used_keys(&self, cx: &Context<'_>) -> Vec<DigestKey<'_>> {
        let keys = cx.log.digest_keys().into_iter();
        keys.filter(|key| cx.state.config.integration(key).is_some())
            .filter_map(|key| {
                Some(DigestKey { replaced: self.replaced_receivers(key)?, key: key.clone() })
            })
            .collect()
    }

    /// Returns the digest that replaces a receiver.
    fn index_of(&self, failed: &str) -> Option<usize> {
        self.by_replaced.get(failed).copied()
    }

    /// Returns the digests of the `on_call` receivers that can select the receiver of a key for its
    /// group. For a group of a route, the cost does not grow with the number of teams.
    fn watchers(&self, config: &Config, key: &Key) -> BTreeSet<usize> {
        let watches = |index: &usize| self.digests[*index].watched.contains(&key.receiver);
        if self.watching.is_empty() || key.kind() == KeyKind::Digest {
            return self.watching.iter().copied().filter(watches).collect();
        }
        let routes = config.tree.routes_of(&key.group_key);
        let steps = routes.filter_map(|route| config.extensions().steps.get(&route.receiver));
        let on_call = steps.flat_map(|steps| steps.on_call.iter().chain(&steps.reach.on_call));
        on_call.filter_map(|name| self.index_of(name)).filter(watches).collect()
    }

    fn find(&self, key: &Key) -> Option<&Digest> {
        Some(&self.digests[*self.by_group_key.get(&key.group_key)?])
    }
}

/// Brings the flush of a digest forward to `due`.
fn flush_by(timers: &mut Timers<usize>, index: usize, due: Instant) {
    if timers.get(index).is_none_or(|at| due < at) {
        timers.set(index, due);
    }
}

//! Finds the pages that have been pending for a receiver for so long that its fallback gets them.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

use super::Digest;
use crate::{
    alert::{
        self, Mark,
        firing::{self, POST_SPREAD},
    },
    config::Receiver,
    cow::Sorted,
    digest_key::is_digest,
    engine::{
        context::Context,
        notifier::{
            draft::OWED_GRACE, due, follow::receipts::has_ended_before_first_receipt,
            peer_log::has_outlasted,
        },
    },
    nflog::{Key, Notified, Pending, hashes::has},
    time::{Instant, Timestamp},
};

/// How long after a start, or after the warm-up, a receiver has for alerts that are overdue.
const STARTUP_GRACE: Duration = Duration::from_secs(2);

/// How long after this member's turn an alert waits if its receiver is known to be down. Its first
/// attempt may still succeed.
const FIRST_ATTEMPT_TIME: Duration = Duration::from_secs(2);

/// The alerts that are pending on every integration of a receiver.
pub(super) struct Overdue<'a> {
    failed: &'a Receiver,
    /// `after`, and the wait for this member's turn.
    wait: Duration,
    /// By hash: when the fallback is to get the alert, and since when it is pending.
    pages: BTreeMap<u64, (Instant, Timestamp)>,
}

impl<'a> Overdue<'a> {
    /// Collects the pending alerts. `first_turn` is this member's first turn since its start, and
    /// `open` are the alerts that the fallback has or is due to get.
    pub(super) fn find(
        cx: &Context<'_>,
        pending: Sorted<Key, Pending>,
        failed: &'a Receiver,
        digest: &Digest,
        (wait, first_turn): (Duration, Instant),
        open: &BTreeSet<u64>,
    ) -> Self {
        let (now, mut pages) = (cx.state.now, BTreeMap::new());
        // After a start, the receiver itself is tried first.
        let first_due = first_turn + digest.after.min(STARTUP_GRACE);
        for (key, first) in pending.iter() {
            let Some((receiver, owed)) = watched(cx, failed, digest, (key, first)) else {
                continue;
            };
            let all = receiver.log_keys(key.group_key.clone()).map(|key| pending.get(&key));
            let Some(all) = all.collect::<Option<Vec<_>>>() else { continue };
            let since = all.iter().map(|it| it.since).max().unwrap_or(first.since);
            let page = ((now.instant + (since + wait).since(now.wall)).max(first_due), since);
            for &hash in owed.iter().filter(|hash| all.iter().all(|it| has(&it.owed, **hash))) {
                pages.entry(hash).and_modify(|old| *old = page.min(*old)).or_insert(page);
            }
        }
        let mut found = Self { failed, wait, pages };
        // Once the receiver is known to be down, further alerts need not wait as long.
        let has_overdue = found
            .pages
            .iter()
            .any(|(hash, (due, _))| *due <= now.instant && !is_over(cx, digest, *hash));
        if cx.health.is_failing(&failed.name) && (!open.is_empty() || has_overdue) {
            let saved = digest.after.saturating_sub(FIRST_ATTEMPT_TIME);
            let further = found.pages.iter_mut().filter(|it| !open.contains(it.0));
            further.for_each(|(_, (due, _))| *due = due.before(saved));
        }
        found
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pages.is_empty()
    }

    pub(super) fn has(&self, hash: u64) -> bool {
        self.pages.contains_key(&hash)
    }

    /// Returns when the first alert is or was due for the fallback.
    pub(super) fn next(&self) -> Option<Instant> {
        self.pages.values().map(|it| it.0).min()
    }

    pub(super) fn next_after(&self, now: Instant) -> Option<Instant> {
        self.pages.values().map(|it| it.0).filter(|at| *at > now).min()
    }

    /// Returns whether the fallback is to get a page of an alert now. If that is later, it revises
    /// the time. `is_open` says that the fallback has the alert, or is due to get it.
    pub(super) fn take(
        &mut self,
        cx: &Context<'_>,
        digest: &Digest,
        (current, all): (&[Key], &[Key]),
        entry: &alert::Entry,
        is_open: bool,
    ) -> bool {
        let (now, hash) = (cx.state.now, entry.nflog_hash);
        let Some(&(due, since)) = self.pages.get(&hash) else { return false };
        let renewed = match (entry.alert.is_resolved(now.wall), is_open) {
            (true, false) if is_over(cx, digest, hash) => None,
            (false, false) => Some(due),
            (false, true) => current.iter().filter_map(|it| self.due_again(cx, it, entry)).min(),
            (true, _) if current.iter().any(|it| is_left_out(cx, (it, current), entry, since)) => {
                Some(due)
            }
            // The checks may keep finding a flapping alert between two firings.
            (true, false) if digest.forwarded.contains(&hash) => {
                let last =
                    current.iter().filter_map(|it| cx.log.get(it)).map(|it| it.timestamp).max();
                let last = last.filter(|at| firing::started_after(&entry.alert, *at + POST_SPREAD));
                last.map(|at| now.instant + (at + self.wait).since(now.wall))
            }
            (true, false) => (!all.iter().any(|it| has_got(cx, it, entry, since))).then_some(due),
            (true, true) => None,
        };
        let held = cx.state.held_until(&entry.alert).map(|at| at + digest.after.min(STARTUP_GRACE));
        let due = renewed.map(|at| at.max(due).max(held.unwrap_or_default()));
        self.pages.insert(hash, (due.unwrap_or(now.instant), since));
        due.is_some_and(|at| at <= now.instant)
    }

    /// Returns whether one of the `current` integrations lacks the page that is due. A peer may
    /// have sent it to some.
    pub(super) fn lacks(
        &self,
        cx: &Context<'_>,
        (key, current): (&Key, &[Key]),
        entry: &alert::Entry,
    ) -> bool {
        let (_, since) = self.pages[&entry.nflog_hash];
        let is_left_out = |key| is_left_out(cx, (key, current), entry, since);
        if entry.alert.is_resolved(cx.state.now.wall) && current.iter().any(is_left_out) {
            return is_left_out(key);
        }
        cx.log.get(key).is_none_or(|it| !it.fires(entry.nflog_hash))
            || self.due_again(cx, key, entry).is_some()
    }

    /// Returns when an integration of the fallback is to get a firing alert again.
    fn due_again(&self, cx: &Context<'_>, key: &Key, entry: &alert::Entry) -> Option<Instant> {
        let (now, hash) = (cx.state.now, entry.nflog_hash);
        let last = cx.log.get(key).filter(|it| it.is_open(hash) && !has(cx.log.owed(key), hash))?;
        if !last.fires(hash) {
            return (entry.mark != Mark::Suppressed).then_some(now.instant);
        }
        let sent_at = last.sent_at(hash);
        let last_due = |until: Timestamp| {
            let page = due::last_page(cx, entry, &self.failed.name, &(sent_at..until));
            let is_new = firing::started_after(&entry.alert, sent_at + POST_SPREAD);
            let start = Some(entry.alert.starts_at.at).filter(|at| is_new && *at <= until);
            page.max(start).filter(|at| *at > sent_at)
        };
        // Rounds that follow each other more quickly must not restart the wait for ever.
        let due_at = last_due(now.wall - self.wait).or_else(|| last_due(now.wall))?;
        Some(now.instant + (due_at + self.wait).since(now.wall))
    }
}

/// Returns whether an integration of the fallback has got a resolved alert that has been pending
/// `since` a time, from a peer or from the last run. One that flaps meanwhile is delivered once.
fn has_got(cx: &Context<'_>, key: &Key, entry: &alert::Entry, since: Timestamp) -> bool {
    let (hash, start) = (entry.nflog_hash, firing::earliest_start(&entry.alert));
    let began = start.min(since - POST_SPREAD).max(start - OWED_GRACE);
    cx.log.get(key).is_some_and(|it| {
        it.resolution(hash).is_some_and(|it| it.at >= began)
            || has_outlasted(it, hash, &entry.alert)
    })
}

/// Returns whether a peer has forwarded a resolved alert to others of the `current` integrations,
/// and has delivered nothing to this one `since` the alert became pending.
fn is_left_out(
    cx: &Context<'_>,
    (key, current): (&Key, &[Key]),
    entry: &alert::Entry,
    since: Timestamp,
) -> bool {
    let hash = entry.nflog_hash;
    let has_it =
        |key| has_got(cx, key, entry, since) || cx.log.get(key).is_some_and(|it| it.fires(hash));
    cx.has_peers()
        && !has_it(key)
        && !has(cx.log.owed(key), hash)
        && cx.log.get(key).and_then(Notified::notified_at).is_none_or(|at| at < since)
        && current.iter().any(has_it)
}

/// Returns the receiver of a key, and its pending alerts that count as failures of `failed`.
fn watched<'a, 'p>(
    cx: &Context<'a>,
    failed: &'a Receiver,
    digest: &Digest,
    (key, pending): (&Key, &'p Pending),
) -> Option<(&'a Receiver, &'p [u64])> {
    if digest.watched.is_empty() {
        return (key.receiver == failed.name).then_some((failed, &pending.owed));
    }
    digest.watched.get(&key.receiver)?;
    // The person may be on call for other teams, or at another level.
    let (config, roster) = (cx.state.config, cx.schedule().roster());
    let is_selected = |at| roster.selected(&failed.name, at).any(|it| *it == key.receiver);
    let is_own = is_digest(&key.group_key)
        || config.tree.routes_of(&key.group_key).any(|it| config.can_notify(it, &failed.name));
    let pages = [(cx.state.now.wall, &*pending.owed), (pending.since, &*pending.oldest)];
    let (_, owed) = pages.into_iter().find(|it| is_own && is_selected(it.0))?;
    Some((config.receiver(&key.receiver)?, owed))
}

/// Returns whether an alert is pending only in case it fires again.
fn is_over(cx: &Context<'_>, digest: &Digest, hash: u64) -> bool {
    let is_own = |it: &Key| it.receiver == digest.failed || digest.watched.contains(&it.receiver);
    has_ended_before_first_receipt(cx, hash, is_own)
}

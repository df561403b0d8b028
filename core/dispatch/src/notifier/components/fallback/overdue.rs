//! Finds the pages that have been pending for a receiver for so long that its fallback gets them.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    cow_slab::Sorted,
    time::{Instant, Timestamp, earliest},
};
use campana_config::Receiver;
use campana_model::{
    alert::{
        self, Mark,
        firing::{self, POST_SPREAD},
    },
    nflog::{
        Key, Notified, Pending,
        hashes::{has, sorted},
    },
};

use super::{
    digest::{Digest, Keys, Unreached},
    people::List,
};
use crate::{
    context::Context,
    notifier::facts::{due, peer_log::has_outlasted, reached::Firing, retention::PENDING_GRACE},
};

/// How long after a start, or after the warm-up, a receiver has for alerts that are overdue.
const STARTUP_GRACE: Duration = Duration::from_secs(2);

/// How long after this member's turn an alert waits if its receiver is known to be down. Its first
/// attempt may still succeed.
const FIRST_ATTEMPT_TIME: Duration = Duration::from_secs(2);

/// The alerts that are pending on every integration of a receiver, or of a person's contact list.
pub(super) struct Overdue {
    pending: Sorted<Key, Pending>,
    /// `after`, and the wait for this member's turn.
    wait: Duration,
    /// By the hash of the alert.
    pages: BTreeMap<u64, PendingPage>,
    /// The contact lists at which alerts are pending, each with the time of its final entry.
    lists: Vec<(List, Timestamp)>,
    /// The hash of each alert that is pending for a person, with the index of each such list.
    lists_by_alert: BTreeSet<(u64, usize)>,
}

/// The times of one pending alert. If it is pending in several groups, the least value counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PendingPage {
    /// When the fallback is to get the alert.
    due: Instant,
    /// Since when every integration of the failed receiver has had a pending notification, or when
    /// the final entry of the contact list is due.
    since: Timestamp,
}

/// Why the fallback needs an alert.
pub(super) struct Need {
    /// The time from which `after` counts.
    pub(super) since: Timestamp,
    /// The people who lack it, ascending.
    pub(super) people: Vec<Unreached>,
}

impl Overdue {
    /// Collects the pending alerts. `first_turn` is this member's first turn since its start, and
    /// `open` are the alerts that the fallback has or is due to get.
    pub(super) fn find(
        cx: &Context<'_>,
        pending: Sorted<Key, Pending>,
        digest: &Digest,
        wait: Duration,
        first_turn: Instant,
        open: &BTreeSet<u64>,
    ) -> Self {
        let now = cx.state.now;
        let (mut pages, mut lists, mut lists_by_alert) =
            (BTreeMap::new(), Vec::new(), BTreeSet::new());
        // After a start, alerts can be overdue at once. The failed receiver is still tried first.
        let first_due = first_turn + digest.after.min(STARTUP_GRACE);
        for (key, own) in pending.iter() {
            for Watched { entries, list, hashes } in watched(cx, digest, key, own) {
                // An alert counts only if it is pending on every integration of the receiver, and
                // its wait begins with the integration that has been pending for the shortest time.
                let all = entries.iter().flat_map(|(receiver, lead)| {
                    let keys = receiver.log_keys(key.group_key.clone());
                    keys.map(|key| Some((pending.get(&key)?, *lead)))
                });
                let Some(all) = all.collect::<Option<Vec<_>>>() else { continue };
                let since = all.iter().map(|(pending, lead)| pending.since + *lead).max();
                let since = since.unwrap_or(own.since);
                let due = (now.instant + (since + wait).since(now.wall)).max(first_due);
                let page = PendingPage { due, since };
                let index = list.is_some().then_some(lists.len());
                lists.extend(list.map(|list| (list, since)));
                for &hash in hashes {
                    if all.iter().all(|(pending, _)| has(&pending.alerts, hash)) {
                        pages.entry(hash).and_modify(|old| *old = page.min(*old)).or_insert(page);
                        lists_by_alert.extend(index.map(|index| (hash, index)));
                    }
                }
            }
        }
        let mut found = Self { pending, wait, pages, lists, lists_by_alert };
        // The health of an `on_call` receiver is that of its team channel.
        if !digest.is_default {
            found.shorten_waits_if_down(cx, digest, open);
        }
        found
    }

    /// Once the receiver is known to be down, further alerts do not wait for `after`, but only for
    /// their first attempt. It is known to be down if it is failing, and an alert is already `open`
    /// at the fallback or overdue.
    fn shorten_waits_if_down(&mut self, cx: &Context<'_>, digest: &Digest, open: &BTreeSet<u64>) {
        let now = cx.state.now.instant;
        let has_overdue = self.pages.values().any(|page| page.due <= now);
        if cx.health.is_failing(&digest.failed) && (!open.is_empty() || has_overdue) {
            let saved = digest.after.saturating_sub(FIRST_ATTEMPT_TIME);
            for (hash, page) in &mut self.pages {
                if !open.contains(hash) {
                    page.due = page.due.before(saved);
                }
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pages.is_empty()
    }

    pub(super) fn has(&self, hash: u64) -> bool {
        self.pages.contains_key(&hash)
    }

    fn lists_of(&self, hash: u64) -> impl Iterator<Item = &(List, Timestamp)> {
        let own = self.lists_by_alert.range((hash, 0)..=(hash, usize::MAX));
        own.map(|(_, index)| &self.lists[*index])
    }

    /// Returns why the fallback needs an alert, if it does. It has got all pages before `paged_at`.
    pub(super) fn need(
        &self,
        cx: &Context<'_>,
        digest: &Digest,
        entry: &alert::Entry,
        paged_at: Timestamp,
    ) -> Option<Need> {
        let hash = entry.nflog_hash;
        let page = self.pages.get(&hash)?;
        if digest.watched.is_empty() {
            return Some(Need { since: page.since, people: Vec::new() });
        }
        let firing = (&Firing::of_alert(cx, entry), &entry.alert);
        let (mut since, mut people) = (None, Vec::new());
        for (list, list_end) in self.lists_of(hash) {
            let at = self.pending.get(&list.key).expect("it lacks a page").since.max(paged_at);
            if let Some(from) = digest.needed_from(cx, &self.pending, firing, (list, at)) {
                since = earliest(since, Some(from.max(*list_end)));
                people.push(list.unreached(cx));
            }
        }
        Some(Need { since: since?, people: sorted(people) })
    }

    /// Returns when the first alert is or was due for the fallback.
    pub(super) fn next(&self) -> Option<Instant> {
        self.pages.values().map(|page| page.due).min()
    }

    pub(super) fn next_after(&self, now: Instant) -> Option<Instant> {
        self.pages.values().map(|page| page.due).filter(|at| *at > now).min()
    }

    /// Returns why the fallback is to get a page of an alert now, if it is, and revises the page's
    /// due time. `is_open` says that the fallback has the alert, or is due to get it.
    pub(super) fn revise(
        &mut self,
        cx: &Context<'_>,
        digest: &Digest,
        Keys { current, all }: &Keys,
        entry: &alert::Entry,
        is_open: bool,
    ) -> Option<Need> {
        let now = cx.state.now;
        let hash = entry.nflog_hash;
        let page @ PendingPage { due, since } = *self.pages.get(&hash)?;
        let is_resolved = entry.alert.is_resolved(now.wall);
        let is_left_out = |key| is_left_out(cx, key, current, entry, since);
        let after_wait = |at: Timestamp| now.instant + (at + self.wait).since(now.wall);
        let mut paged_at = None;
        let renewed = match (is_resolved, is_open) {
            // It fires, and the fallback lacks it.
            (false, false) => Some(due),
            // It fires, and the fallback has it. Only a new page is forwarded again.
            (false, true) => {
                paged_at =
                    current.iter().filter_map(|key| self.new_page(cx, digest, key, entry)).min();
                paged_at.map(after_wait)
            }
            // It has resolved, and a peer has reached only some of the fallback's integrations.
            (true, _) if current.iter().any(is_left_out) => Some(due),
            // It was forwarded and has ended at the fallback, but may have fired again since.
            (true, false) if digest.forwarded.contains(&hash) => {
                self.due_after_flap(cx, current, entry)
            }
            // It has resolved while it waited. It is still forwarded, unless a peer or the last run
            // has done that.
            (true, false) => {
                let was_forwarded = all.iter().any(|key| was_delivered(cx, key, entry, since));
                (!was_forwarded).then_some(due)
            }
            // It has resolved, and is in the digest already.
            (true, true) => None,
        };
        // If the warm-up holds the alert, the failed receiver is tried first when that ends.
        let held = cx.state.held_until(&entry.alert).map(|at| at + digest.after.min(STARTUP_GRACE));
        let mut due = renewed.map(|at| at.max(due).max(held.unwrap_or_default()));
        let mut need = None;
        if due.is_some_and(|at| at <= now.instant) {
            need = self.need(cx, digest, entry, paged_at.unwrap_or_default());
            // The wait for an `on_failure` may have been shortened.
            let from =
                |need: &Need| if digest.is_default { after_wait(need.since) } else { now.instant };
            due = need.as_ref().map(from);
        }
        // A page that is not to be forwarded gets the current time, which `next_after` ignores.
        self.pages.insert(hash, PendingPage { due: due.unwrap_or(now.instant), ..page });
        need.filter(|_| due.is_some_and(|at| at <= now.instant))
    }

    /// Returns when the fallback is to get a resolved alert again, if the alert's last firing began
    /// after the fallback's last notification. It cannot wait until the alert is found firing,
    /// because every check may find a flapping alert between two firings.
    fn due_after_flap(
        &self,
        cx: &Context<'_>,
        current: &[Key],
        entry: &alert::Entry,
    ) -> Option<Instant> {
        let now = cx.state.now;
        let notified = current.iter().filter_map(|key| cx.log.get(key));
        let last_at = notified.map(|notified| notified.timestamp).max()?;
        let has_refired = firing::started_after(&entry.alert, last_at + POST_SPREAD);
        has_refired.then(|| now.instant + (last_at + self.wait).since(now.wall))
    }

    /// Returns whether one of the `current` integrations lacks the page that is due. A peer may
    /// have sent it to some.
    pub(super) fn lacks(
        &self,
        cx: &Context<'_>,
        digest: &Digest,
        (key, current): (&Key, &[Key]),
        entry: &alert::Entry,
    ) -> bool {
        let since = self.pages[&entry.nflog_hash].since;
        let is_left_out = |key| is_left_out(cx, key, current, entry, since);
        if entry.alert.is_resolved(cx.state.now.wall) && current.iter().any(is_left_out) {
            return is_left_out(key);
        }
        cx.log.get(key).is_none_or(|notified| !notified.fires(entry.nflog_hash))
            || self.new_page(cx, digest, key, entry).is_some()
    }

    /// Returns the time of the page for which an integration of the fallback is to get a firing
    /// alert again. `None` means that it never got the alert, has it pending, or has got its latest
    /// page.
    fn new_page(
        &self,
        cx: &Context<'_>,
        digest: &Digest,
        key: &Key,
        entry: &alert::Entry,
    ) -> Option<Timestamp> {
        let now = cx.state.now;
        let hash = entry.nflog_hash;
        let last = cx.log.get(key)?;
        if !last.is_open(hash) || has(cx.log.pending_alerts(key), hash) {
            return None;
        }
        if !last.fires(hash) {
            // The alert is unconfirmed, for example after a mute. It is due once it is not muted.
            return (entry.mark != Mark::Suppressed).then_some(Timestamp::EPOCH);
        }
        let sent_at = last.sent_at(hash);
        // The pages of other schedules with this fallback say nothing about those that fail.
        let failing = sorted(self.lists_of(hash).map(|(list, _)| list.on_call.clone()).collect());
        let failing = if digest.is_default { &failing } else { &digest.replaced };
        // The last step, handoff or new firing after the fallback's notification, up to a time.
        let last_due = |until: Timestamp| {
            let page = due::last_page(cx, entry, failing, &(sent_at..until));
            let is_new = firing::started_after(&entry.alert, sent_at + POST_SPREAD);
            let starts_at = entry.alert.starts_at.at;
            let new_firing = (is_new && starts_at <= until).then_some(starts_at);
            page.max(new_firing).filter(|at| *at > sent_at)
        };
        // A page that has been due for the whole wait goes first. Otherwise, `repeat` rounds that
        // are closer together than the wait would each restart it, and it would never end.
        last_due(now.wall - self.wait).or_else(|| last_due(now.wall))
    }
}

/// Returns whether an integration of the fallback has got a resolved alert that has been pending
/// `since` a time, from a peer or from the last run.
pub(super) fn was_delivered(
    cx: &Context<'_>,
    key: &Key,
    entry: &alert::Entry,
    since: Timestamp,
) -> bool {
    let hash = entry.nflog_hash;
    let start = firing::earliest_start(&entry.alert);
    // An alert that flaps while it is pending is delivered once. So the resolution of an earlier
    // firing counts too, back to when the alert became pending, but at most `PENDING_GRACE` before
    // the start of the last firing.
    let began = start.min(since - POST_SPREAD).max(start - PENDING_GRACE);
    cx.log.get(key).is_some_and(|notified| {
        notified.resolution(hash).is_some_and(|resolution| resolution.at >= began)
            || has_outlasted(notified, hash, &entry.alert)
    })
}

/// Returns whether a peer has forwarded a resolved alert to others of the `current` integrations,
/// and has delivered nothing to that of `key` `since` the alert became pending.
fn is_left_out(
    cx: &Context<'_>,
    key: &Key,
    current: &[Key],
    entry: &alert::Entry,
    since: Timestamp,
) -> bool {
    if !cx.has_peers() {
        return false;
    }
    let hash = entry.nflog_hash;
    let has_alert = |key| {
        was_delivered(cx, key, entry, since)
            || cx.log.get(key).is_some_and(|notified| notified.fires(hash))
    };
    if has_alert(key) || has(cx.log.pending_alerts(key), hash) {
        return false;
    }
    let notified_at = cx.log.get(key).and_then(Notified::notified_at);
    notified_at.is_none_or(|at| at < since) && current.iter().any(has_alert)
}

/// The pending alerts of one key that count as failures of a replaced receiver.
struct Watched<'a, 'p> {
    /// The receivers that must all lack an alert: that of the key, or those of its contact list.
    /// Each has the time from its first entry to the list's final one, whose own key may have been
    /// pending since an earlier entry or round.
    entries: Vec<(&'a Receiver, Duration)>,
    /// That contact list.
    list: Option<List>,
    hashes: &'p [u64],
}

fn watched<'a, 'p>(
    cx: &Context<'a>,
    digest: &Digest,
    key: &Key,
    pending: &'p Pending,
) -> Vec<Watched<'a, 'p>> {
    let config = cx.state.config;
    if digest.watched.is_empty() {
        let failed = (key.receiver == digest.failed).then(|| config.receiver(&digest.failed));
        let entries = failed.flatten().map(|failed| [(failed, Duration::ZERO)].into());
        let own = entries.map(|entries| Watched { entries, list: None, hashes: &pending.alerts });
        return Vec::from_iter(own);
    }
    // The replaced receivers have `on_call` keys, so the failures of the people that they can
    // select count. If the shift has ended since the notification became due, later alerts do not.
    let times = [(cx.state.now.wall, &pending.alerts), (pending.since, &pending.oldest)];
    let mut found =
        times.into_iter().map(|(at, hashes)| (digest.lists_of(cx, key, at), at, hashes));
    let Some((lists, at, hashes)) = found.find(|(lists, ..)| !lists.is_empty()) else {
        return Vec::new();
    };
    let watch = |list: List| {
        let mut contacts = Vec::from_iter(cx.schedule().roster().contacts(&list.on_call, at));
        let last_delay = contacts.iter().map(|(delay, _)| *delay).max().unwrap_or_default();
        contacts.sort_unstable_by_key(|(delay, name)| (*name, *delay));
        contacts.dedup_by_key(|(_, name)| *name);
        let entry = |(delay, name): (Duration, &Arc<str>)| {
            Some((config.receiver(name)?, last_delay - delay))
        };
        let entries = contacts.into_iter().filter_map(entry).collect();
        Watched { entries, list: Some(list), hashes }
    };
    lists.into_iter().map(watch).collect()
}

//! Finds the pages that have been pending for a receiver for so long that its fallback gets them.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    cow_slab::Sorted,
    time::{Instant, Timestamp},
};
use campana_config::Receiver;
use campana_model::{
    alert::{
        self, Mark,
        firing::{self, POST_SPREAD},
    },
    nflog::{Key, Notified, Pending, hashes::has},
};

use super::digest::{Digest, Keys};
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
pub(super) struct Overdue<'a> {
    failed: &'a Receiver,
    /// `after`, and the wait for this member's turn.
    wait: Duration,
    /// By the hash of the alert.
    pages: BTreeMap<u64, PendingPage>,
    /// The contact lists at which alerts are pending: the `on_call` receiver, and one of its keys.
    lists: Vec<(Arc<str>, Key)>,
}

/// The times of one pending alert. If it is pending in several groups, the least value counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PendingPage {
    /// When the fallback is to get the alert.
    due: Instant,
    /// Since when every integration of the failed receiver has had a pending notification, or when
    /// the final entry of the contact list is due.
    since: Timestamp,
    /// The index of its contact list, if it is pending for a person.
    list: Option<usize>,
}

impl<'a> Overdue<'a> {
    /// Collects the pending alerts. `first_turn` is this member's first turn since its start, and
    /// `open` are the alerts that the fallback has or is due to get.
    pub(super) fn find(
        cx: &Context<'_>,
        pending: Sorted<Key, Pending>,
        failed: &'a Receiver,
        digest: &Digest,
        wait: Duration,
        first_turn: Instant,
        open: &BTreeSet<u64>,
    ) -> Self {
        let now = cx.state.now;
        let (mut pages, mut lists) = (BTreeMap::new(), Vec::new());
        // After a start, alerts can be overdue at once. The failed receiver is still tried first.
        let first_due = first_turn + digest.after.min(STARTUP_GRACE);
        for (key, own) in pending.iter() {
            let Some(Watched { entries, on_call, hashes }) = watched(cx, failed, digest, key, own)
            else {
                continue;
            };
            // An alert counts only if it is pending on every integration of the receiver, and its
            // wait begins with the integration that has been pending for the shortest time.
            let all = entries.iter().flat_map(|(receiver, lead)| {
                receiver
                    .log_keys(key.group_key.clone())
                    .map(|key| Some((pending.get(&key)?, *lead)))
            });
            let Some(all) = all.collect::<Option<Vec<_>>>() else { continue };
            let since = all.iter().map(|(pending, lead)| pending.since + *lead).max();
            let since = since.unwrap_or(own.since);
            let due = (now.instant + (since + wait).since(now.wall)).max(first_due);
            let page = PendingPage { due, since, list: on_call.is_some().then_some(lists.len()) };
            lists.extend(on_call.map(|on_call| (on_call, key.clone())));
            for &hash in hashes {
                if all.iter().all(|(pending, _)| has(&pending.alerts, hash)) {
                    pages.entry(hash).and_modify(|old| *old = page.min(*old)).or_insert(page);
                }
            }
        }
        let mut found = Self { failed, wait, pages, lists };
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
        if cx.health.is_failing(&self.failed.name) && (!open.is_empty() || has_overdue) {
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

    /// Returns since when an alert has been pending, unless its person has got it otherwise.
    pub(super) fn unreached_since(
        &self,
        cx: &Context<'_>,
        digest: &Digest,
        entry: &alert::Entry,
    ) -> Option<Timestamp> {
        let page = self.pages.get(&entry.nflog_hash)?;
        let is_needless = page.list.is_some_and(|index| {
            let (on_call, key) = &self.lists[index];
            digest.is_needless(cx, (&Firing::of_alert(cx, entry), &entry.alert), on_call, key)
        });
        (!is_needless).then_some(page.since)
    }

    /// Returns when the first alert is or was due for the fallback.
    pub(super) fn next(&self) -> Option<Instant> {
        self.pages.values().map(|page| page.due).min()
    }

    pub(super) fn next_after(&self, now: Instant) -> Option<Instant> {
        self.pages.values().map(|page| page.due).filter(|at| *at > now).min()
    }

    /// Returns whether the fallback is to get a page of an alert now, and revises the page's due
    /// time. `is_open` says that the fallback has the alert, or is due to get it.
    pub(super) fn revise(
        &mut self,
        cx: &Context<'_>,
        digest: &Digest,
        Keys { current, all }: &Keys,
        entry: &alert::Entry,
        is_open: bool,
    ) -> bool {
        let now = cx.state.now;
        let hash = entry.nflog_hash;
        let Some(&page @ PendingPage { due, since, .. }) = self.pages.get(&hash) else {
            return false;
        };
        let is_resolved = entry.alert.is_resolved(now.wall);
        let is_left_out = |key| is_left_out(cx, key, current, entry, since);
        let renewed = match (is_resolved, is_open) {
            _ if due <= now.instant && self.unreached_since(cx, digest, entry).is_none() => None,
            // It fires, and the fallback lacks it.
            (false, false) => Some(due),
            // It fires, and the fallback has it. Only a new page is forwarded again.
            (false, true) => current.iter().filter_map(|key| self.due_again(cx, key, entry)).min(),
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
        let due = renewed.map(|at| at.max(due).max(held.unwrap_or_default()));
        // A page that is not to be forwarded gets the current time, which `next_after` ignores.
        self.pages.insert(hash, PendingPage { due: due.unwrap_or(now.instant), ..page });
        due.is_some_and(|at| at <= now.instant)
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
        key: &Key,
        current: &[Key],
        entry: &alert::Entry,
    ) -> bool {
        let since = self.pages[&entry.nflog_hash].since;
        let is_left_out = |key| is_left_out(cx, key, current, entry, since);
        if entry.alert.is_resolved(cx.state.now.wall) && current.iter().any(is_left_out) {
            return is_left_out(key);
        }
        cx.log.get(key).is_none_or(|notified| !notified.fires(entry.nflog_hash))
            || self.due_again(cx, key, entry).is_some()
    }

    /// Returns when an integration of the fallback is to get a firing alert again. `None` means
    /// that it never got the alert, has it pending anyway, or has got its latest page.
    fn due_again(&self, cx: &Context<'_>, key: &Key, entry: &alert::Entry) -> Option<Instant> {
        let now = cx.state.now;
        let hash = entry.nflog_hash;
        let last = cx.log.get(key)?;
        if !last.is_open(hash) || has(cx.log.pending_alerts(key), hash) {
            return None;
        }
        if !last.fires(hash) {
            // The alert is unconfirmed, for example after a mute. It is due once it is not muted.
            return (entry.mark != Mark::Suppressed).then_some(now.instant);
        }
        let sent_at = last.sent_at(hash);
        // The last step, handoff or new firing after the fallback's notification, up to a time.
        let last_due = |until: Timestamp| {
            let page = due::last_page(cx, entry, &self.failed.name, &(sent_at..until));
            let is_new = firing::started_after(&entry.alert, sent_at + POST_SPREAD);
            let starts_at = entry.alert.starts_at.at;
            let new_firing = (is_new && starts_at <= until).then_some(starts_at);
            page.max(new_firing).filter(|at| *at > sent_at)
        };
        // A page that has been due for the whole wait goes first. Otherwise, `repeat` rounds that
        // are closer together than the wait would each restart it, and it would never end.
        let due_at = last_due(now.wall - self.wait).or_else(|| last_due(now.wall))?;
        Some(now.instant + (due_at + self.wait).since(now.wall))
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
    /// The receiver that selects the contact list.
    on_call: Option<Arc<str>>,
    hashes: &'p [u64],
}

fn watched<'a, 'p>(
    cx: &Context<'a>,
    failed: &'a Receiver,
    digest: &Digest,
    key: &Key,
    pending: &'p Pending,
) -> Option<Watched<'a, 'p>> {
    if digest.watched.is_empty() {
        let entries = || [(failed, Duration::ZERO)].into();
        let own = || Watched { entries: entries(), on_call: None, hashes: &pending.alerts };
        return (key.receiver == failed.name).then(own);
    }
    // `failed` has an `on_call` key, so the failures of the people that it can select count. If the
    // shift has ended since the notification became due, later alerts do not.
    let times = [(cx.state.now.wall, &pending.alerts), (pending.since, &pending.oldest)];
    times.into_iter().find_map(|(at, hashes)| {
        let on_call = digest.list_of(cx, key, at)?;
        let mut list = Vec::from_iter(cx.schedule().roster().contacts(&on_call, at));
        let last_delay = list.iter().map(|(delay, _)| *delay).max()?;
        list.sort_unstable_by_key(|(delay, name)| (*name, *delay));
        list.dedup_by_key(|(_, name)| *name);
        let entry = |(delay, name): (Duration, &Arc<str>)| {
            Some((cx.state.config.receiver(name)?, last_delay - delay))
        };
        let entries = list.into_iter().filter_map(entry).collect();
        Some(Watched { entries, on_call: Some(on_call), hashes })
    })
}

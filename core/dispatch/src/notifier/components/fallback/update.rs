//! Brings a digest up to date: overdue alerts join it, and those that are done leave.

use alloc::{collections::BTreeSet, vec::Vec};
use core::time::Duration;

use campana_base::{
    cow_slab::Sorted,
    id::AlertId,
    time::{Instant, earliest},
};
use campana_model::nflog::{Key, Notified, Pending, hashes::sorted};

use super::{
    digest::{Digest, Keys, Unreached},
    later_entries,
    overdue::Overdue,
};
use crate::{
    context::Context,
    notification_log::Cause,
    notifier::facts::{position::Position, retention::is_past_retention},
};

/// Interval between digests to a fallback receiver. Alerts that become undeliverable in between are
/// batched into the next digest.
pub(crate) const FALLBACK_INTERVAL: Duration = Duration::from_secs(60);

/// The minimum time between two searches for overdue alerts.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The alerts of a digest after a flush.
#[derive(Default)]
struct Members {
    all: Vec<AlertId>,
    /// Those that have become due at the fallback with this flush, and the people who lack them.
    joined: Vec<(AlertId, Vec<Unreached>)>,
    /// Those that leave because their resolution has been retried for too long.
    expired: Vec<u64>,
}

/// Adds the overdue ones among the `pending` pages of the replaced receivers to a digest, and
/// removes the alerts that are done. Returns when the digest flushes next.
pub(super) fn update(
    cx: &mut Context<'_>,
    digest: &mut Digest,
    keys: &Keys,
    position: Position,
    pending: Sorted<Key, Pending>,
) -> Option<Instant> {
    let now = cx.state.now;
    let lead = position.lead(now.instant);
    let first_turn = position.turn(Instant::default()).unwrap_or(now.instant);
    digest.reopen_muted(cx, &keys.current);
    let open = open_alerts(cx, &keys.all);
    let wait = digest.after + lead;
    let mut overdue = Overdue::find(cx, pending, digest, wait, first_turn, &open);
    digest.forwarded.extend(&open);
    digest.forwarded.retain(|hash| overdue.has(*hash));

    let Members { all, joined, expired } = find_members(cx, digest, keys, &open, &mut overdue);
    digest.hashes = all.iter().map(|id| cx.state.alert(*id).nflog_hash).collect();
    digest.members = all;
    if !expired.is_empty() {
        let expired = sorted(expired);
        for key in &keys.all {
            cx.log.forget(now.wall, key, &expired, |hash| digest.hashes.contains(&hash));
        }
    }
    if !joined.is_empty() {
        // The wait for this member's turn collects alerts too.
        digest.quiet_until = now.instant + FALLBACK_INTERVAL.saturating_sub(lead);
        make_pending(cx, digest, &keys.current, &joined, &overdue);
    }
    let people = joined.into_iter().filter(|(_, people)| !people.is_empty());
    digest.unreached.extend(people.map(|(id, people)| (cx.state.alert(id).nflog_hash, people)));
    digest.unreached.retain(|hash, _| digest.hashes.contains(hash));
    let next_entry = later_entries::make_pending(cx, digest, keys, &overdue);
    earliest(next_entry, next_flush(cx, digest, &overdue))
}

/// Returns the alerts that the fallback has, or is due to get.
fn open_alerts(cx: &Context<'_>, keys: &[Key]) -> BTreeSet<u64> {
    let mut open = BTreeSet::new();
    for key in keys {
        open.extend(cx.log.backlog(key).alerts());
        open.extend(cx.log.get(key).into_iter().flat_map(Notified::open));
    }
    open
}

fn find_members(
    cx: &Context<'_>,
    digest: &Digest,
    keys: &Keys,
    open: &BTreeSet<u64>,
    overdue: &mut Overdue,
) -> Members {
    let mut members = Members::default();
    let is_idle = open.is_empty() && overdue.next().is_none_or(|at| at > cx.state.now.instant);
    if is_idle {
        return members;
    }
    for (id, entry) in cx.state.alerts.iter() {
        let is_open = open.contains(&entry.nflog_hash);
        if is_open && is_past_retention(cx, &keys.all, entry) {
            members.expired.push(entry.nflog_hash);
        } else if let Some(need) = overdue.revise(cx, digest, keys, entry, is_open) {
            members.joined.push((id, need.people));
            members.all.push(id);
        } else if is_open {
            members.all.push(id);
        }
    }
    members
}

/// Makes the alerts that have `joined` pending at those of the `current` keys that lack them.
fn make_pending(
    cx: &mut Context<'_>,
    digest: &Digest,
    current: &[Key],
    joined: &[(AlertId, Vec<Unreached>)],
    overdue: &Overdue,
) {
    let now = cx.state.now.wall;
    // The answer for one key depends on the others, so all are found before the log changes.
    let lacking = Vec::from_iter(current.iter().map(|key| {
        let joined = joined.iter().map(|(id, _)| cx.state.alert(*id));
        let lacking = joined.filter(|entry| overdue.lacks(cx, digest, (key, current), entry));
        sorted(lacking.map(|entry| entry.nflog_hash).collect())
    }));
    for (key, alerts) in current.iter().zip(lacking) {
        cx.log.apply(now, key, Cause::Due(&alerts, now));
    }
}

/// Returns when the next alert is overdue or, while the digest is active, when it ticks or its
/// person on call changes.
fn next_flush(cx: &Context<'_>, digest: &Digest, overdue: &Overdue) -> Option<Instant> {
    let now = cx.state.now;
    let not_before = digest.quiet_until.max(now.instant + CHECK_INTERVAL);
    let next_due = overdue.next_after(now.instant).map(|due| due.max(not_before));
    let is_active = !digest.members.is_empty() || !overdue.is_empty();
    let handoff = cx.schedule().roster().next_selection(&digest.receiver, now.wall);
    let pause = handoff.map_or(FALLBACK_INTERVAL, |at| at.since(now.wall).min(FALLBACK_INTERVAL));
    earliest(next_due, is_active.then(|| now.instant + pause))
}

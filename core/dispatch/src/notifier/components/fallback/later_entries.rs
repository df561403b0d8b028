//! Runs the contact list of a person who gets a digest as the fallback.
//!
//! The later entries follow for as long as the replaced receiver lacks the alert, and nobody has
//! acknowledged it. Their times count from when its page became overdue.

use alloc::vec::Vec;

use campana_base::time::{Instant, Timestamp, earliest};
use campana_model::nflog::Key;

use super::{
    digest::{Digest, Keys},
    overdue::{Need, Overdue, was_delivered},
};
use crate::{
    context::Context, notification_log::Cause, notifier::facts::messages::is_acknowledged,
};

/// Makes the members of a digest pending at the entries that are due. Returns when the next is.
pub(super) fn make_pending(
    cx: &mut Context<'_>,
    digest: &Digest,
    keys: &Keys,
    overdue: &Overdue,
) -> Option<Instant> {
    let now = cx.state.now;
    let later = digest.later_receivers(cx);
    let (mut due, mut next_at) = (Vec::new(), None);
    for id in digest.members.iter().take_while(|_| !later.is_empty()) {
        let entry = cx.state.alert(*id);
        let hash = entry.nflog_hash;
        let Some(Need { since, .. }) = overdue.need(cx, digest, entry, Timestamp::EPOCH) else {
            continue;
        };
        let has_got = |key: &Key| {
            cx.log.get(key).is_some_and(|own| own.fires(hash) && own.sent_at(hash) >= since)
        };
        let is_over = entry.alert.is_resolved(now.wall)
            && keys.all.iter().any(|key| has_got(key) || was_delivered(cx, key, entry, since));
        if is_over || is_acknowledged(cx, hash) {
            continue;
        }
        let start = since + digest.after;
        let handoff = cx.schedule().roster().person_since(&digest.receiver, start..now.wall);
        for (delay, receiver) in &later {
            let due_at = handoff.unwrap_or(start) + *delay;
            if now.wall < due_at {
                next_at = earliest(next_at, Some(now.instant + due_at.since(now.wall)));
                continue;
            }
            let lacking = digest.keys(&[receiver]).into_iter().filter(|key| !has_got(key));
            due.extend(lacking.map(|key| (key, hash)));
        }
    }
    for (key, hash) in due {
        cx.log.apply(now.wall, &key, Cause::Due(&[hash], now.wall));
    }
    next_at
}

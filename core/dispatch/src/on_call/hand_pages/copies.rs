//! What the originals of copies mean for them: when a copy pauses, and when it ends.

use alloc::{collections::BTreeMap, sync::Arc};
use core::time::Duration;

use campana_base::{id::AlertId, time::Timestamp};
use campana_model::{
    alert::{
        Entry,
        firing::{Cause, End},
    },
    nflog::notified::next,
    on_call::{
        HandPage, OnCallStore,
        hand_page::{Answer, Original, PageAlert, PageEnd, PageEndCause},
    },
    page_label,
};

use crate::{context::Context, state::StateRef};

/// For how long a copy follows an original that no member has, as after a second migration. A
/// member that has it notes so after half of this time.
const ORIGINAL_MISSING_MAX: Duration = Duration::from_secs(3600);

/// Ends the copies of the alerts that a flush has found resolved.
pub(in crate::on_call) fn on_resolved(
    state: &StateRef<'_>,
    records: &mut OnCallStore,
    resolved: impl Iterator<Item = AlertId>,
) {
    let now = state.now.wall;
    let mut changed = BTreeMap::<Arc<str>, HandPage>::new();
    // Whoever forwards a text then resolves their own page.
    let of_senders = resolved.map(|id| state.alert(id));
    for entry in of_senders.filter(|entry| !page_label::is_page(&entry.alert.labels)) {
        let cause = |copy: &PageAlert| end_cause(state, copy, entry);
        for page in records.hand_pages().with_copy_of(entry.nflog_hash) {
            for (index, copy) in page.alerts.iter().enumerate() {
                let Some(cause) = cause(copy).filter(|_| copy.end().is_none()) else { continue };
                let page = changed.entry(page.id.clone()).or_insert_with(|| HandPage::clone(page));
                page.alerts[index].recorded_end = Some(PageEnd { at: now, cause });
            }
        }
    }
    for page in changed.into_values() {
        records.write_hand_page(now, page);
    }
}

/// Returns why a copy ends with an alert, if that is its original and is over.
fn end_cause(state: &StateRef<'_>, copy: &PageAlert, entry: &Entry) -> Option<PageEndCause> {
    let original = copy.original.filter(|original| original.hash == entry.nflog_hash)?;
    let end = End::of(&entry.alert, state.now.wall)?;
    // This member may lag behind the one that has made the copy, and have an earlier firing.
    match end.cause {
        _ if end.seen_at < original.fired_at => None,
        Cause::Expired => copy.follows_original.then_some(PageEndCause::OriginalExpired),
        Cause::Resolved | Cause::Restarted | Cause::Released => {
            Some(PageEndCause::OriginalResolved)
        }
    }
}

/// Returns the copy with this hash and the stored original that it follows.
fn followed<'a>(cx: &'a Context<'_>, hash: u64) -> Option<(&'a PageAlert, AlertId)> {
    let copy = cx.records.hand_pages().alert(hash).filter(|copy| copy.follows_original)?;
    let original = copy.original?;
    Some((copy, cx.state.alerts.find_hashed(original.fingerprint, original.hash)?))
}

/// Returns whether an alert is a copy whose original has resolved. It sends no step until that
/// fires again, or a flush ends the copy.
#[inline]
pub(crate) fn has_resolved_original(cx: &Context<'_>, hash: u64) -> bool {
    followed(cx, hash).is_some_and(|(copy, id)| {
        end_cause(&cx.state, copy, cx.state.alert(id)).is_some() && !cx.state.is_kept_by_peer(id)
    })
}

/// Returns when the acknowledgement of a copy that follows its original has run out, if it has.
#[inline]
pub(crate) fn unanswered_again_at(cx: &Context<'_>, hash: u64) -> Option<Timestamp> {
    let (pages, now) = (cx.records.hand_pages(), cx.state.now.wall);
    let page = pages.of_alert(hash).filter(|_| !pages.is_timed(hash))?;
    match cx.records.answer(page, hash, now) {
        Answer::AnsweredUntil(at) => (at <= now).then_some(at),
        Answer::UnansweredSince(_) => None,
    }
}

/// Returns whether an alert is a copy whose acknowledgement has run out, and whose original is
/// muted. It pages again when that mute ends.
#[inline]
pub(crate) fn is_muted(cx: &Context<'_>, hash: u64) -> bool {
    unanswered_again_at(cx, hash).is_some()
        && followed(cx, hash).is_some_and(|(_, id)| cx.state.is_muted_everywhere(id))
}

/// Flushes the groups of the copies among some alerts, whose acknowledgement has just run out.
pub fn on_acknowledgement_ended(cx: &mut Context<'_>, hashes: &[u64]) {
    let (config, pages) = (cx.state.config, cx.records.hand_pages());
    for (page, copy) in
        hashes.iter().filter_map(|hash| Some((pages.of_alert(*hash)?, pages.alert(*hash)?)))
    {
        if copy.follows_original {
            cx.state.groups.hasten(
                cx.state.now.instant,
                config.tree.page_route(&page.id),
                &copy.labels,
            );
        }
    }
}

/// Gives the copy of a page's alert the sender's alert as its original, and the same kind of end.
pub(super) fn trace_original(records: &OnCallStore, copy: &mut PageAlert) {
    if let Some(copied) = copy.original.and_then(|own| records.hand_pages().alert(own.hash)) {
        copy.original = copied.original.or(copy.original);
        copy.follows_original = copied.follows_original;
    }
}

/// Compares a copy that follows its original with this member's alerts. If the original has fired
/// throughout, that takes back its expiry at a peer. If no member has it, the copy ends.
pub(super) fn check_original(state: &StateRef<'_>, copy: &mut PageAlert) {
    let now = state.now.wall;
    let Some(original) = copy.original.filter(|_| copy.follows_original) else { return };
    let found = state.alerts.find_hashed(original.fingerprint, original.hash);
    let found = found.map(|id| state.alert(id));
    let fires = |entry: &Entry| !entry.alert.is_resolved(now);
    let age = now.since(original.fired_at);
    match (copy.end(), found) {
        (Some(PageEnd { at, cause: PageEndCause::OriginalExpired }), Some(entry))
            if fires(entry)
                && !entry.restored.is_unconfirmed
                && entry.start() <= original.fired_at
                && super::stored(state, copy).is_some_and(fires) =>
        {
            copy.original = Some(Original { fired_at: now.max(next(*at)), ..original });
        }
        (None, Some(entry))
            if age > ORIGINAL_MISSING_MAX / 2 && fires(entry) && !entry.is_stale(now) =>
        {
            copy.original = Some(Original { fired_at: now, ..original });
        }
        (None, None)
            if age > ORIGINAL_MISSING_MAX
                && state.downtime.awaits_posts_until() <= state.now.instant =>
        {
            copy.recorded_end = Some(PageEnd { at: now, cause: PageEndCause::OriginalExpired });
        }
        _ => {}
    }
}

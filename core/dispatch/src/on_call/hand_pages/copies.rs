//! Ends the copies in pages with their originals.

use alloc::{collections::BTreeMap, sync::Arc};

use campana_base::id::AlertId;
use campana_model::{
    alert::{
        Entry, Mark,
        firing::{Cause, End},
    },
    nflog::notified::next,
    on_call::{
        HandPage, OnCallStore, Per,
        hand_page::{Original, PageAlert, PageEnd, PageEndCause},
    },
    page_label,
    route::Route,
};

use crate::{on_call::replacements::window, state::StateRef};

/// Handles the alerts that a flush has found resolved. Each of their copies follows a replacement,
/// or else ends.
pub(in crate::on_call) fn on_resolved(
    state: &StateRef<'_>,
    records: &mut OnCallStore,
    resolved: impl Iterator<Item = AlertId>,
) {
    let now = state.now.wall;
    let mut changed = BTreeMap::<Arc<str>, HandPage>::new();
    for entry in resolved.map(|id| state.alert(id)) {
        let pages = records.hand_pages().with_copy_of(entry.nflog_hash);
        let Some(end) = End::of(&entry.alert, now).filter(|_| !pages.is_empty()) else { continue };
        // Whoever asks for help acknowledges a single post, which ends its hold and not its cause.
        // Likewise, whoever forwards a page then resolves their own.
        if (end.cause == Cause::Expired && entry.was_held(state.config.resolve_timeout))
            || page_label::is_page(&entry.alert.labels)
        {
            continue;
        }
        let latest = replacement(state, entry, end);
        let cause = match end.cause {
            Cause::Expired => PageEndCause::OriginalExpired,
            Cause::Resolved | Cause::Restarted | Cause::Released => PageEndCause::OriginalResolved,
        };
        // This member may lag behind the one that has made the copy, and have an earlier firing.
        let is_ended = |copy: &PageAlert| {
            let is_own =
                |own: Original| own.hash == entry.nflog_hash && own.fired_at <= end.seen_at;
            copy.end().is_none() && copy.original.is_some_and(is_own)
        };
        for page in pages.into_iter().filter(|page| page.alerts.iter().any(is_ended)) {
            let page = changed.entry(page.id.clone()).or_insert_with(|| HandPage::clone(page));
            for copy in page.alerts.iter_mut().filter(|copy| is_ended(copy)) {
                // An alert that already fired beside the original has a cause of its own.
                let is_later =
                    |new: &&Entry| copy.original.is_some_and(|own| own.fired_at < new.start());
                match latest.filter(is_later) {
                    Some(new) => copy.original = Some(Original::of(new, now)),
                    None => copy.recorded_end = Some(PageEnd { at: now, cause: cause.clone() }),
                }
            }
        }
    }
    for page in changed.into_values() {
        records.write_hand_page(now, page);
    }
}

/// Returns the latest unmuted alert that replaces an `old` one in one of its groups, unless `per:
/// alert` says that its alerts have nothing to do with each other.
fn replacement<'a>(state: &'a StateRef<'_>, old: &Entry, end: End) -> Option<&'a Entry> {
    let labels = &old.alert.labels;
    let is_per_alert = |route: &Route| {
        let mut matching = state.config.extensions().steps.matching(&route.receiver, labels);
        let is_explicit = |per: Per| per == Per::Alert;
        matching.next().is_some_and(|first| is_explicit(first.per))
            && matching.all(|other| is_explicit(other.per))
    };
    let routes = old.routes.iter().map(|id| state.config.tree.route(*id));
    routes.filter(|route| !is_per_alert(route)).find_map(|route| {
        let members = state.members(state.groups.look_up(route, labels)?);
        let replaces = |new: &&Entry| {
            window(route, end.at).contains(&new.start())
                && !new.alert.is_resolved(state.now.wall)
                && new.mark != Mark::Suppressed
                && new.alert.labels.get("alertname") == labels.get("alertname")
        };
        let candidates = members.iter().map(|id| state.alert(*id)).filter(replaces);
        candidates.max_by_key(|new| (new.start(), new.fingerprint))
    })
}

/// Lets the copy of a copy end with the sender's alert.
pub(super) fn trace_original(records: &OnCallStore, copy: &mut PageAlert) {
    let of_sender = copy.original.and_then(|Original { hash, .. }| {
        let page = records.hand_pages().of_alert(hash)?;
        page.alerts.iter().find(|alert| alert.hash == hash)?.original
    });
    copy.original = of_sender.or(copy.original);
}

/// Takes back the end of a copy if its original has expired only at a peer, and has fired here
/// throughout.
pub(super) fn refute_expiry(state: &StateRef<'_>, copy: &mut PageAlert) {
    let now = state.now.wall;
    let expiry = copy.end().filter(|end| end.cause == PageEndCause::OriginalExpired);
    let Some((ended_at, original)) = expiry.map(|end| end.at).zip(copy.original) else { return };
    let has_fired_throughout = |entry: &Entry| {
        !entry.alert.is_resolved(now)
            && !entry.restored.is_unconfirmed
            && entry.start() <= original.fired_at
    };
    let is_raised = super::stored(state, copy).is_some_and(|own| !own.alert.is_resolved(now));
    let found = state.alerts.find_hashed(original.fingerprint, original.hash);
    if is_raised && found.is_some_and(|id| has_fired_throughout(state.alert(id))) {
        copy.original = Some(Original { fired_at: now.max(next(ended_at)), ..original });
    }
}

//! Creates and resolves [pages by hand](campana_model::on_call::hand_page). The monitor raises and
//! resolves their alerts, as that of heartbeats does.

pub mod copies;
mod destination;
pub(super) mod monitor;
pub mod responders;

use alloc::{format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{hash::xxh64, id::AlertId, time::Timestamp};
use campana_config::Config;
use campana_labels::{Labels, Severity};
use campana_model::{
    alert::Entry,
    nflog::hashes::sorted,
    on_call::{
        AcknowledgementDraft, EscalatedStep, EscalationError, HandPage, OnCallStore, PageDraft,
        PageError, Paged,
        hand_page::{
            COPIES_MAX, HAND_PAGES_MAX, PageAlert, PageEnd, PageEndCause, UNANSWERED_PAGES_MAX,
        },
    },
    page_label,
    silence::NotFound,
};

use crate::{
    context::Context,
    state::{Hold, StateRef},
};

/// Within this time, the same request returns the same page.
const SAME_REQUEST_WITHIN: Duration = Duration::from_secs(60);

/// The size of a page's copies from which further ones keep no annotation but the comment. Each end
/// of a copy writes and gossips the whole record.
const COPIES_BYTES_MAX: usize = 256 << 10;

/// The parts of a request that a repetition has too.
struct Request<'a> {
    id: Arc<str>,
    receiver: &'a Arc<str>,
    created_by: &'a Arc<str>,
    text: &'a Arc<str>,
    selection: u64,
}

/// A page that was made for copies of alerts, or the one that the same request has just made.
pub struct Copied {
    /// The page.
    pub page: Arc<HandPage>,
    /// Its receiver and person, for each original.
    pub steps: Vec<EscalatedStep>,
}

impl Request<'_> {
    /// Returns the page that the same form, or the same request, has made.
    fn earlier(&self, cx: &Context<'_>) -> Option<Arc<HandPage>> {
        let pages = cx.records.hand_pages();
        let is_same = |page: &&Arc<HandPage>| {
            cx.state.now.wall <= page.created_at + SAME_REQUEST_WITHIN
                && (&page.receiver, &page.created_by, &page.text, page.selection)
                    == (self.receiver, self.created_by, self.text, self.selection)
                && page.is_open()
        };
        pages.get(&self.id).or_else(|| pages.iter().find(is_same)).cloned()
    }

    fn store(
        self,
        cx: &mut Context<'_>,
        mut alerts: Vec<PageAlert>,
    ) -> Result<Arc<HandPage>, PageError> {
        let now = cx.state.now.wall;
        let pages = cx.records.hand_pages();
        let own = pages.iter().filter(|page| page.receiver == *self.receiver);
        if own.filter(|page| cx.records.is_unanswered(page, now)).count() >= UNANSWERED_PAGES_MAX {
            return Err(PageError::TooManyUnanswered(self.receiver.clone()));
        }
        if pages.len() >= HAND_PAGES_MAX {
            return Err(PageError::TooMany);
        }
        alerts.sort_by_key(|alert| alert.hash);
        // Two pages for one alert have copies that differ only in the label which this one
        // replaces.
        alerts.dedup_by_key(|alert| alert.hash);
        if !destination::exists(cx, &self.id, &alerts) {
            return Err(PageError::NoDestination(self.receiver.clone()));
        }
        let page = HandPage {
            id: self.id.clone(),
            receiver: self.receiver.clone(),
            created_by: self.created_by.clone(),
            text: self.text.clone(),
            created_at: now,
            selection: self.selection,
            alerts,
        };
        cx.records.write_hand_page(now, page);
        Ok(cx.records.hand_pages().get(&self.id).expect("it was just written").clone())
    }
}

/// Pages a receiver with a text. The page's ID is derived from the `uuid`.
pub fn create(cx: &mut Context<'_>, uuid: &str, draft: &PageDraft) -> Result<Paged, PageError> {
    let PageDraft { receiver, summary, created_by, .. } = draft;
    draft.check_texts()?;
    cx.state.config.check_pageable(receiver)?;
    let id = page_label::new_id(uuid, receiver);
    let alert = PageAlert::of_text(&id, summary);
    let request = Request { id, receiver, created_by, text: summary, selection: 0 };
    let page = match request.earlier(cx) {
        Some(earlier) => earlier,
        None => request.store(cx, Vec::from([alert]))?,
    };
    Ok(Paged::new(page.id.clone(), receiver.clone(), person(cx, receiver)))
}

/// Pages a receiver with copies of the most severe of the `selected` alerts that are not muted.
pub(super) fn copy(
    cx: &mut Context<'_>,
    uuid: &str,
    (draft, receiver): (&AcknowledgementDraft, &Arc<str>),
    selected: Vec<AlertId>,
) -> Result<Copied, EscalationError> {
    cx.state.config.check_pageable(receiver).map_err(EscalationError::Page)?;
    let request = Request {
        id: page_label::new_id(uuid, receiver),
        receiver,
        created_by: &draft.created_by,
        text: &draft.comment,
        selection: selection_hash(draft),
    };
    let page = match request.earlier(cx) {
        Some(earlier) => earlier,
        None if selected.is_empty() => return Err(EscalationError::NoAlerts),
        None => {
            let (config, now) = (cx.state.config, cx.state.now.wall);
            // No time interval mutes the route of a page, so only silences and inhibitions count.
            let route = config.tree.page_route(&request.id);
            let unmuted = cx.state.mute(route, now, selected, Vec::new()).alerts;
            let originals = unmuted.into_iter().map(|id| cx.state.alert(id));
            let originals = originals.filter(|entry| cx.state.hold(entry) != Some(Hold::Muted));
            let mut copies = copies_of(&request.id, originals.collect(), &draft.comment, now);
            if copies.is_empty() {
                return Err(EscalationError::Muted);
            }
            for copy in &mut copies {
                copies::trace_original(cx.records, copy);
            }
            request.store(cx, copies).map_err(EscalationError::Page)?
        }
    };
    let person = person(cx, receiver);
    let originals = page.alerts.iter().filter_map(|alert| alert.original);
    let steps = originals.map(|original| EscalatedStep {
        fingerprint: original.fingerprint,
        receiver: receiver.clone(),
        person: person.clone(),
    });
    Ok(Copied { steps: steps.collect(), page })
}

/// Returns copies of the most severe of some alerts.
fn copies_of(
    page_id: &str,
    mut originals: Vec<&Entry>,
    comment: &str,
    now: Timestamp,
) -> Vec<PageAlert> {
    originals.sort_by_cached_key(|entry| (Severity::of(&entry.alert.labels), entry.fingerprint));
    let mut bytes = 0;
    let copy = |original: &Entry| {
        let mut copy = PageAlert::copy(page_id, original, comment, now);
        bytes += copy.labels.as_bytes().len() + original.alert.annotations.as_bytes().len();
        if bytes > COPIES_BYTES_MAX {
            let comment = (!comment.is_empty()).then_some(("comment", comment));
            copy.annotations = Labels::from_pairs(comment);
        }
        copy
    };
    originals.into_iter().take(COPIES_MAX).map(copy).collect()
}

fn selection_hash(draft: &AcknowledgementDraft) -> u64 {
    let sets = draft.matcher_sets.iter().map(|set| format!("{set}"));
    let seen = draft.fingerprints.iter().flatten().map(|fingerprint| format!("{fingerprint}"));
    xxh64(String::from_iter(sets.chain(seen)).as_bytes())
}

fn person(cx: &Context<'_>, receiver: &Arc<str>) -> Option<Arc<str>> {
    cx.schedule().roster().paged_by(receiver, cx.state.now.wall).person
}

/// Resolves a page for a `user`, whose name may be empty. Returns it, unless it had already ended.
pub fn resolve(
    now: Timestamp,
    id: &str,
    user: &str,
    records: &mut OnCallStore,
) -> Result<Option<Arc<HandPage>>, NotFound> {
    let stored = records.hand_pages().get(id).ok_or(NotFound)?.clone();
    if !stored.is_open() {
        return Ok(None);
    }
    let mut page = HandPage::clone(&stored);
    let end = PageEnd { at: now, cause: PageEndCause::ResolvedBy(user.into()) };
    for alert in page.alerts.iter_mut().filter(|alert| alert.end().is_none()) {
        alert.recorded_end = Some(end.clone());
    }
    records.write_hand_page(now, page);
    Ok(Some(stored))
}

/// Returns the IDs of the unanswered pages with an alert that a draft fits, but does not select.
pub fn passed_over(cx: &Context<'_>, draft: &AcknowledgementDraft) -> Vec<Arc<str>> {
    let now = cx.state.now.wall;
    let is_passed_over = |alert: &PageAlert| {
        stored(&cx.state, alert).is_some_and(|entry| {
            draft.fits(entry, now)
                && !draft.selects(entry, now)
                && !cx.records.is_answered(alert.hash, now)
        })
    };
    let pages = cx.records.hand_pages().iter();
    let open = pages.filter(|page| page.open_alerts().any(is_passed_over));
    open.map(|page| page.id.clone()).collect()
}

/// Returns a warning for each receiver with unanswered pages that a reload has removed.
pub fn reload_warnings(
    now: Timestamp,
    records: &OnCallStore,
    old: &Config,
    new: &Config,
) -> Vec<String> {
    let is_removed = |name: &str| !old.discards(name) && new.discards(name);
    let pages = records.hand_pages().iter();
    let moved = pages.filter(|page| is_removed(&page.receiver) && records.is_unanswered(page, now));
    let root = &new.tree.root().receiver;
    let warn = |name: &Arc<str>| {
        let fate = if new.discards(root) { "reach nobody, like" } else { "now go to" };
        format!(
            "receiver {name:?} can no longer be paged; its unanswered pages by hand {fate} the root \
             route's receiver {root:?}"
        )
    };
    sorted(moved.map(|page| &page.receiver).collect()).into_iter().map(warn).collect()
}

/// Returns the alert that this member has raised for an alert of a page, if it still has it.
fn stored<'a>(state: &'a StateRef<'_>, alert: &PageAlert) -> Option<&'a Entry> {
    let id = state.alerts.find(alert.labels.fingerprint(), alert.labels.as_bytes())?;
    Some(state.alert(id))
}

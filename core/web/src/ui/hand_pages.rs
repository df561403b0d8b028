//! Pages by hand, as rows, alerts and forms show them. A copy has the labels of its original, so
//! each of the two says what the other is.

pub(super) mod create;
pub(super) mod resolve;

use alloc::{collections::BTreeMap, format, string::String, vec::Vec};

use campana_config::access::Permission;
use campana_model::{
    alert::Entry,
    on_call::{
        HandPage,
        hand_page::{PageEnd, PageEndCause},
    },
};
use maud::{Html, html};

use super::{
    context::{About, Context, link},
    formatting::{ANNOTATION_TEXT_MAX, and, excerpt, linked, plural, short},
    layout,
};

/// The path of the forms that create and resolve a page.
pub(crate) const PATH: &str = "/page";

/// The maximum number of pages that are listed for some alerts. The others are counted.
const LISTED_MAX: usize = 3;

/// Returns the link to the page with an ID, or else to the form for a new one.
pub(crate) fn link_to(about: About<'_>, id: Option<&str>) -> String {
    link(about, PATH, id.map(|id| ("id", id)).as_slice())
}

/// Returns the page that an alert belongs to.
pub(super) fn of_alert<'a>(cx: Context<'a>, entry: &Entry) -> Option<&'a HandPage> {
    cx.view.hand_pages().of_alert(entry.nflog_hash).map(|page| &**page)
}

/// Returns the pages with an open copy of one of some alerts, newest first.
pub(super) fn with_copies_of<'a, 'e>(
    cx: Context<'a>,
    originals: impl IntoIterator<Item = &'e Entry>,
) -> Vec<&'a HandPage> {
    let stored = cx.view.hand_pages();
    if stored.is_empty() {
        return Vec::new();
    }
    let pages = originals.into_iter().flat_map(|entry| stored.with_copy_of(entry.nflog_hash));
    newest_first(pages.map(|page| &**page))
}

/// Sorts pages, and drops the repeated ones.
pub(super) fn newest_first<'a>(pages: impl Iterator<Item = &'a HandPage>) -> Vec<&'a HandPage> {
    let sorted = BTreeMap::from_iter(pages.map(|page| ((page.created_at, &page.id), page)));
    sorted.into_values().rev().collect()
}

/// Renders the link to the form that pages a team, for a user who may.
pub(super) fn create_link(cx: Context<'_>) -> Html {
    html! { @if cx.may(Permission::Page) {
        a.btn.end href=(link_to(cx.about, None)) { "Page a team" }
    } }
}

/// Renders the link to the form that resolves a page, for a user who may.
pub(super) fn resolve_link(cx: Context<'_>, page: &HandPage) -> Html {
    html! { @if page.is_open() && cx.may_resolve(page) {
        a.btn href=(link_to(cx.about, Some(&page.id))) { "Resolve…" }
    } }
}

/// Renders the line of a row that has the page of its `lead` alert, and the pages for its alerts.
pub(super) fn row_line(cx: Context<'_>, lead: Option<&Entry>, for_alerts: &[&HandPage]) -> Html {
    let own = lead.and_then(|entry| of_alert(cx, entry));
    html! { @if own.is_some() || !for_alerts.is_empty() {
        span.call.paged {
            @if let Some(page) = own {
                span {
                    b { "Page" } " " (parties(page))
                    @if page.has_copies() && !page.text.is_empty() {
                        ": “" bdi { (short(&page.text, 200)) } "”"
                    }
                }
            }
            @for page in for_alerts.iter().take(LISTED_MAX) {
                span { (state(cx, page)) " page " (parties(page)) }
            }
            @if for_alerts.len() > LISTED_MAX {
                span { "and " (plural(for_alerts.len() - LISTED_MAX, "more page")) }
            }
        }
    } }
}

/// Says who has made a page, and how it has ended. The text of one without copies is its headline.
pub(super) fn description(cx: Context<'_>, page: &HandPage) -> Html {
    html! { p.text #by-hand {
        b { "Page by hand" } " " (parties(page)) ", at " (cx.time(page.created_at))
        @if page.has_copies() { (quotation(page)) } @else { "." }
        " "
        @match page.end() {
            Some(end) => (ending(cx, end)),
            None if cx.view.records.is_unanswered(page, cx.now) => "Nobody has answered yet.",
            None if page.open_alerts().any(|alert| alert.follows_original) => {
                "It is answered, and pages again if its alert outlasts the acknowledgement."
            }
            None => "It is answered, and resolves when its acknowledgement runs out.",
        }
    } }
}

/// Renders a card for each of some open pages, with a link to it.
pub(super) fn cards(cx: Context<'_>, pages: &[&HandPage]) -> Html {
    html! {
        @for page in pages.iter().take(LISTED_MAX) {
            p.card.paged { span {
                a href=(link_to(cx.about, Some(&page.id))) { "Page " (parties(page)) }
                " at " (cx.time(page.created_at)) ", " (state(cx, page)) (quotation(page))
            } }
        }
        (layout::and_more(pages.len().saturating_sub(LISTED_MAX), "page"))
    }
}

/// Says that an action has left some pages open, unless all of them are answered.
pub(super) fn still_open(cx: Context<'_>, pages: &[&HandPage]) -> Option<String> {
    let unanswered = pages.iter().filter(|page| cx.view.records.is_unanswered(page, cx.now));
    let mut receivers = Vec::from_iter(unanswered.map(|page| short(&page.receiver, 60)));
    let count = receivers.len();
    receivers.sort_unstable();
    receivers.dedup();
    match count {
        0 => None,
        1 => Some(format!("The page to {} is still open.", and(&receivers))),
        2..=LISTED_MAX => Some(format!("The pages to {} are still open.", and(&receivers))),
        _ => Some(format!("{} are still open.", plural(count, "page"))),
    }
}

fn parties(page: &HandPage) -> Html {
    html! { "from " bdi { (short(&page.created_by, 40)) } " to " bdi { (short(&page.receiver, 60)) } }
}

/// Ends a sentence, with the text of a page if it has one.
fn quotation(page: &HandPage) -> Html {
    html! { @if page.text.is_empty() { "." } @else {
        ": “" bdi { (linked(&excerpt(&page.text, ANNOTATION_TEXT_MAX))) } "”"
    } }
}

fn state(cx: Context<'_>, page: &HandPage) -> &'static str {
    if cx.view.records.is_unanswered(page, cx.now) { "unanswered" } else { "answered" }
}

fn ending(cx: Context<'_>, end: &PageEnd) -> Html {
    html! {
        "Resolved at " (cx.time(end.at))
        @match &end.cause {
            PageEndCause::ResolvedBy(user) if user.is_empty() => " by hand",
            PageEndCause::ResolvedBy(user) => { " by " bdi { (short(user, 60)) } },
            PageEndCause::AcknowledgementRanOut => ", when its acknowledgement ran out",
            PageEndCause::Unanswered => ", because nobody answered",
            PageEndCause::OriginalResolved => ", because the original alert resolved",
            PageEndCause::OriginalExpired => ", because the original alert expired",
        }
        "."
    }
}

//! One page by hand with its alerts, and the form that resolves it. That has no Undo, so a row
//! only links here.

use alloc::vec::Vec;

use campana_config::access::Permission;
use campana_model::{alert::Entry, on_call::HandPage, page_label::PAGE_LABEL};
use maud::{Html, html};

use super::{description, link_to};
use crate::ui::{
    acknowledge,
    context::Context,
    formatting::{equals, linked, plural, short},
    layout::{self, Head, Tab},
    rendered::Rendered,
    subjects,
};

/// Renders the page by hand with an ID.
pub(in crate::ui) fn page(cx: Context<'_>, id: &str) -> Rendered {
    let stored = cx.view.hand_pages().get(id);
    let main = html! {
        @match stored {
            Some(page) => (details(cx, page)),
            None => {
                h1 { "Page not found" }
                p.empty { "This server has no page by hand with this ID." }
            },
        }
        p { a #back href=(cx.link("/", &[])) { "All alerts" } }
    };
    let status = if stored.is_some() { 200 } else { 404 };
    Rendered::html(status, layout::frame(cx, Head::new(Tab::Alerts, "Page by hand"), &main))
}

fn details(cx: Context<'_>, page: &HandPage) -> Html {
    let is_own = |entry: &&Entry| {
        page.alerts.binary_search_by_key(&entry.nflog_hash, |alert| alert.hash).is_ok()
            && !entry.alert.is_resolved(cx.now)
    };
    let firing = Vec::from_iter(cx.view.alerts.iter().map(|(_, entry)| entry).filter(is_own));
    html! {
        div.lead {
            h1 { "Page to " bdi { (short(&page.receiver, 60)) } }
            @if !page.has_copies() { p.text { bdi { (linked(&page.text)) } } }
            (description(cx, page))
        }
        @if page.is_open() && cx.may_resolve(page) {
            form.card #resolve method="post" action=(link_to(cx.about, Some(&page.id)))
                aria-label="Resolve the page" {
                div.acts {
                    button.main type="submit" name="resolve" value=(page.id) { "Resolve the page" }
                }
                p.soft {
                    "Ends the page for everybody, and cannot be undone."
                    @if page.has_copies() { " The original alerts stay as they are." }
                }
            }
        }
        @if !firing.is_empty() {
            section.card aria-labelledby="covered" {
                h2 #covered { (plural(firing.len(), "firing alert")) }
                (subjects::list(cx, &firing, |_| html! {}))
                @if cx.may_act_on(Permission::Acknowledge, &firing) {
                    @let filter = equals(PAGE_LABEL, &page.id);
                    p { a.btn href=(cx.link(acknowledge::PATH, &[("filter", &filter)])) {
                        "Acknowledge or escalate…"
                    } }
                }
            }
        }
    }
}

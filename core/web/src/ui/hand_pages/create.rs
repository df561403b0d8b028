//! The form that pages a team.

use alloc::{string::String, vec::Vec};

use campana_config::{Receiver, access::Permission};
use campana_labels::Labels;
use campana_model::on_call::hand_page::{PAGE_TEXT_CHARS_MAX, PageAlert};
use maud::{Html, html};

use super::{cards, link_to, newest_first};
use crate::ui::{
    access,
    context::Context,
    formatting::{and, brief, short},
    layout::{self, Head, Tab},
    people,
    submission::{author_field, id_field},
};

const TITLE: &str = "Page a team";

/// Renders the form, in which a link may have `chosen` a receiver.
pub(in crate::ui) fn page(cx: Context<'_>, chosen: Option<&str>) -> Html {
    let config = &cx.view.config;
    let pageable = config.receivers.iter().filter(|receiver| !config.discards(&receiver.name));
    let pageable = Vec::from_iter(pageable);
    let open = cx.view.hand_pages().iter().filter(|page| page.is_open());
    let open = newest_first(open.map(|page| &**page));
    let main = html! {
        h1 { (TITLE) }
        (access::limits(cx, Permission::Page))
        div.split {
            @if pageable.is_empty() {
                p.empty { "No receiver has an integration or a person on call." }
            } @else if cx.may(Permission::Page) {
                (form(cx, pageable, cx.filled("receiver").or(chosen)))
            }
            div { @if !open.is_empty() { h2 { "Open pages" } (cards(cx, &open)) } }
        }
    };
    layout::frame(cx, Head::new(Tab::Alerts, TITLE), &main)
}

/// Renders the form. Receivers with an `on_call` key come first, and people's own are collapsed.
fn form(cx: Context<'_>, mut receivers: Vec<&Receiver>, chosen: Option<&str>) -> Html {
    let schedules = &cx.view.config.extensions().schedules;
    receivers.sort_by_key(|receiver| schedules.target(&receiver.name).is_none());
    let (personal, teams): (Vec<&Receiver>, Vec<_>) =
        receivers.into_iter().partition(|receiver| schedules.owner(&receiver.name).is_some());
    let is_chosen = |receiver: &Receiver| chosen == Some(&*receiver.name);
    let labels = PageAlert::of_text("new", "").labels;
    let choices = |receivers: &[&Receiver]| {
        html! { @for receiver in receivers {
            label.choice data-key=(receiver.name) {
                input type="radio" name="receiver" value=(receiver.name) required
                    checked[is_chosen(receiver)];
                span {
                    b { bdi { (short(&receiver.name, 60)) } }
                    small { (recipients(cx, receiver, &labels)) }
                }
            }
        } }
    };
    html! {
        form.card #page-team method="post" action=(link_to(cx.about, None)) aria-label=(TITLE) {
            (id_field(cx))
            fieldset.field {
                legend { "Whom do you need?" }
                (choices(&teams))
                @if !personal.is_empty() {
                    details open[teams.is_empty() || personal.iter().copied().any(is_chosen)] {
                        summary { "One person" }
                        (choices(&personal))
                    }
                }
            }
            div.field {
                label for="summary" { "What is wrong?" }
                // After Back the form has a new ID, so a restored text would page again.
                textarea.in #summary name="summary" rows="3" required autocomplete="off"
                    maxlength=(PAGE_TEXT_CHARS_MAX) { (cx.filled("summary").unwrap_or_default()) }
            }
            (author_field(cx))
            div.acts { button.main type="submit" { "Page now" } }
            p.soft { "The page is sent at once, and escalates until the team answers." }
        }
    }
}

/// Says whom a page with these labels would wake now, and who is next.
fn recipients(cx: Context<'_>, receiver: &Receiver, labels: &Labels) -> Html {
    let who = people::everybody(cx, [&receiver.name], cx.now);
    let mut kinds = Vec::from_iter(receiver.integrations.iter().map(|one| String::from(one.name)));
    kinds.dedup();
    let mut steps = cx.prediction.steps_from(&receiver.name, labels, cx.now);
    steps.retain(|step| cx.now < step.due_at);
    html! {
        @if who == people::name(&receiver.name, None) {
            "notifies by " (and(&kinds))
        } @else {
            "wakes " bdi { (who) }
        }
        @if let Some(next) = steps.chunk_by(|a, b| a.due_at == b.due_at).next() {
            ", then " bdi { (people::of_steps(cx, next)) }
            " after " (brief(next[0].due_at.since(cx.now)))
        }
    }
}

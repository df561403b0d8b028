//! The choice of a receiver to page instead of the next step.
//!
//! Choosing reloads the page, so that the button names the person before anybody is paged.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use campana_config::Receiver;
use campana_model::alert::Entry;
use maud::{Markup, html};

use super::{PATH, Purpose, Query, last, without};
use crate::ui::{context::Context, formatting::short, people};

/// The query parameter with the chosen receiver.
pub(in crate::ui) const PARAMETER: &str = "to";

/// Returns the receiver that the query of the form for escalating names. One that a reload has
/// removed is returned too: the request then fails, and does not page the next step instead.
pub(super) fn chosen(query: &Query) -> Option<&str> {
    let name = last(query, PARAMETER).filter(|name| !name.is_empty());
    name.filter(|_| Purpose::of(query) == Purpose::Escalate)
}

/// Returns the label of the button that pages a receiver for the `allowed` alerts, if any.
pub(super) fn button(cx: Context<'_>, receiver: &str, allowed: &[&Entry]) -> Option<String> {
    let who = people::paged_by(cx, &receiver.into(), cx.now);
    (!allowed.is_empty()).then(|| format!("Page {who} now"))
}

/// Renders the form that chooses a receiver. Those with an `on_call` key come first.
pub(super) fn choice(cx: Context<'_>, query: &Query) -> Markup {
    let config = &cx.view.config;
    let has_schedule =
        |receiver: &&Receiver| config.extensions().schedules.target(&receiver.name).is_some();
    let (on_call, mut others): (Vec<_>, Vec<_>) = config.receivers.iter().partition(has_schedule);
    others.retain(|receiver| !receiver.integrations.is_empty());
    let option = |name: &Arc<str>| {
        let (who, own) = (people::paged_by(cx, name, cx.now), people::name(name, None));
        html! { option value=(name) selected[chosen(query) == Some(name)] {
            (short(name, 60)) @if who != own { ": " (who) }
        } }
    };
    let groups = [("On call", on_call), ("Other receivers", others)];
    html! { @if groups.iter().any(|(_, receivers)| !receivers.is_empty()) {
        form.card method="get" action=(cx.link(PATH, &[])) aria-label="Choose a receiver" {
            @for (name, value) in without(query, &[PARAMETER]) {
                input type="hidden" name=(name) value=(value);
            }
            div.field {
                label for="page-to" { "Page somebody else" }
                select.in #page-to name=(PARAMETER) {
                    option value="" { "The next step" }
                    @for (label, receivers) in groups.iter().filter(|(_, all)| !all.is_empty()) {
                        optgroup label=(label) {
                            @for receiver in receivers { (option(&receiver.name)) }
                        }
                    }
                }
            }
            div.acts { button type="submit" { "Choose" } }
        }
    } }
}

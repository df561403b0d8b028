//! The choice of a receiver to page instead of the next step.
//!
//! Choosing reloads the page, so that the button names the person before anybody is paged.

use alloc::{collections::BTreeSet, format, string::String, sync::Arc, vec::Vec};

use campana_config::Receiver;
use campana_model::{alert::Entry, on_call::hand_page::COPIES_MAX};
use campana_snapshot::Scratch;
use maud::{Html, html};

use super::{PATH, Purpose, Query, escalate::Label, last, without};
use crate::ui::{
    context::{Context, RefusedForm},
    formatting::short,
    hand_pages, people,
};

/// The query parameter with the chosen receiver.
pub(in crate::ui) const PARAMETER: &str = "to";

/// Returns the query of the page, with the choice in a form that has come back.
pub(in crate::ui) fn with_choice(cx: Context<'_>, query: &Query) -> Vec<(String, String)> {
    let Some(choice) = cx.filled(PARAMETER) else { return query.to_vec() };
    let others = query.iter().filter(|(name, _)| name != PARAMETER).cloned();
    others.chain([(PARAMETER.into(), choice.into())]).collect()
}

/// Returns the receiver that the query of the form for escalating names. One that a reload has
/// removed is returned too: the request then fails, and does not page the next step instead.
pub(super) fn chosen(query: &Query) -> Option<&str> {
    let name = last(query, PARAMETER).filter(|name| !name.is_empty());
    name.filter(|_| Purpose::of(query) == Purpose::Escalate)
}

/// Returns the label of the button that pages a receiver for the `allowed` alerts, if any.
pub(super) fn button(cx: Context<'_>, receiver: &str, allowed: &[&Entry]) -> Option<Label> {
    let who = people::everybody(cx, [&receiver.into()], cx.now);
    (!allowed.is_empty()).then(|| Label::plain(format!("Page {who} now")))
}

/// Returns whether a receiver has an unanswered page for some alerts. After Back or a reload, the
/// form has a new ID and would repeat that.
pub(super) fn is_paged(cx: Context<'_>, receiver: &str, alerts: &[&Entry]) -> bool {
    // A page has no copy of a silenced or inhibited alert.
    let mut scratch = Scratch::default();
    let mut alerts = alerts.to_vec();
    alerts.retain(|entry| !cx.view.muting(entry, cx.now, &mut scratch).is_muted());
    hand_pages::with_copies_of(cx, alerts.iter().copied()).into_iter().any(|page| {
        let originals = page.alerts.iter().filter_map(|copy| Some(copy.original?.hash));
        let originals = BTreeSet::from_iter(originals);
        let copied = alerts.iter().filter(|entry| originals.contains(&entry.nflog_hash)).count();
        *page.receiver == *receiver
            && copied == alerts.len().min(COPIES_MAX)
            && cx.view.records.is_unanswered(page, cx.now)
    })
}

/// Renders the form that chooses a receiver. Those with an `on_call` key come first. If the page
/// `has_form` for escalating, the choice is sent with that, so that its fields come back.
pub(super) fn choice(cx: Context<'_>, query: &Query, has_form: bool) -> Html {
    let owner = has_form.then_some(Purpose::Escalate.verb());
    let unchanged = has_form.then(|| RefusedForm::link(cx.about, PATH, &without(query, &[]), ""));
    let config = &cx.view.config;
    let has_schedule =
        |receiver: &&Receiver| config.extensions().schedules.target(&receiver.name).is_some();
    let (on_call, mut others): (Vec<_>, Vec<_>) = config.receivers.iter().partition(has_schedule);
    others.retain(|receiver| !receiver.integrations.is_empty());
    let option = |name: &Arc<str>| {
        let (who, own) = (people::everybody(cx, [name], cx.now), people::name(name, None));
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
                select.in #page-to name=(PARAMETER) form=[owner] {
                    option value="" { "The next step" }
                    @for (label, receivers) in groups.iter().filter(|(_, all)| !all.is_empty()) {
                        optgroup label=(label) {
                            @for receiver in receivers { (option(&receiver.name)) }
                        }
                    }
                }
            }
            div.acts {
                button #choose type="submit" form=[owner] formaction=[unchanged] formnovalidate {
                    "Choose"
                }
            }
        }
    } }
}

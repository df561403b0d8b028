//! What explains a surprising shift on the On-call page: absences, and overrides that cover others.

use campana_model::on_call::{OnCallSchedule, overlap::Overlap, timeline::TIMELINE};
use maud::{Html, html};

use crate::ui::context::Context;

/// Lists the absences of a schedule's people within its timeline, and heads the shifts that follow.
pub(super) fn absences(cx: Context<'_>, schedule: &OnCallSchedule) -> Html {
    let all = schedule.absences.within(cx.now..cx.now + TIMELINE);
    html! { @if !all.is_empty() {
        h3.head { "Absences" }
        ul.shifts.absences aria-label="Absences" { @for (name, away) in all { li { div {
            b { bdi { (name) } } span.tag { "away" }
            small { (super::period(cx, away.start, away.end)) }
        } } } }
        h3.head { "Shifts" }
    } }
}

/// Says how an override overlaps with others, or with an absence.
pub(super) fn overlap(cx: Context<'_>, overlap: Option<&Overlap<'_>>) -> Html {
    html! { @if let Some(text) = overlap.and_then(|own| own.describe(&|at| cx.clock(at))) {
        small.warning { bdi { (text) } }
    } }
}

/// Warns if the override that a form has just created covers others. Those that cover it are later
/// than the form, and the page warns of every absence.
pub(super) fn newly_covered(cx: Context<'_>, id: &str) -> Html {
    let covers = cx.view.roster().overlaps(cx.now).remove(id).map(|overlap| overlap.covers);
    let covering = Overlap { covers: covers.unwrap_or_default(), ..Overlap::default() };
    let own = cx.view.overrides().get(id);
    html! { @if let Some((own, text)) = own.zip(covering.describe_overrides()) {
        p.warning { "Warning: the override of " bdi { (own.person) } " " bdi { (text) } "." }
    } }
}

//! What explains a surprising shift on the On-call page: absences, and overrides that cover others.

use alloc::vec::Vec;

use campana_model::on_call::{OnCallSchedule, overlap::Overlap, timeline::TIMELINE};
use maud::{Markup, html};

use crate::ui::context::Context;

/// Lists the absences of a schedule's people within its timeline.
pub(super) fn absences(cx: Context<'_>, schedule: &OnCallSchedule) -> Markup {
    let mut all = Vec::new();
    for name in schedule.members() {
        all.extend(schedule.absences.periods(name).iter().map(|away| (name, away)));
    }
    all.retain(|(_, away)| cx.now < away.end && away.start < cx.now + TIMELINE);
    all.sort_by_key(|(_, away)| away.start);
    html! { @if !all.is_empty() {
        ul.shifts.absences aria-label="Absences" { @for (name, away) in all { li { div {
            b { bdi { (name) } } span.tag { "away" }
            small { (super::period(cx, away.start, away.end)) }
        } } } }
    } }
}

/// Says how an override overlaps with others.
pub(super) fn overlap(overlap: Option<&Overlap<'_>>) -> Markup {
    html! { @if let Some(text) = overlap.and_then(Overlap::describe) {
        small.warning { bdi { (text) } }
    } }
}

/// Warns if the newest override, which a form has just created, covers others.
pub(super) fn newly_covered(cx: Context<'_>, schedule: Option<&str>) -> Markup {
    let all = cx.view.overrides().iter();
    let shown = all.filter(|own| schedule.is_none_or(|name| *own.schedule == *name));
    let Some(newest) = shown.max_by_key(|own| own.precedence()) else { return html! {} };
    let overlaps = cx.view.roster().overlaps(cx.now);
    html! { @if let Some(text) = overlaps.get(&*newest.id).and_then(Overlap::describe) {
        p.warning { "Warning: the override of " bdi { (newest.person) } " " bdi { (text) } "." }
    } }
}

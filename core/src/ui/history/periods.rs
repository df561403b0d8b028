//! Periods, and the parts of them that history lacks.

use maud::{Markup, html};

use crate::{
    history::{Gap, GapCause, RecordedHistory},
    template::Time,
    time::{Stamp, Timestamp},
    ui::{alert_parts::gap_list, context::Context},
};

/// Renders a period, with both days if they differ.
pub(in crate::ui) fn period(cx: Context<'_>, from: Timestamp, until: Timestamp) -> Markup {
    let local = |at, layout| Time::from(Stamp { at, offset_minutes: cx.offset }).format(layout);
    let [first_day, last_day, today] = [from, until, cx.now].map(|at| local(at, "2006-01-02"));
    // A time of today has no day of its own.
    let time = |at, day: &str| {
        html! { @if first_day != last_day && day == today { (local(at, "Mon ")) } (cx.time(at)) }
    };
    html! { (time(from, &first_day)) " to " (time(until, &last_day)) }
}

/// Says when history begins, if that is after the start of a period, and lists the other gaps.
pub(super) fn gaps(cx: Context<'_>, history: &RecordedHistory, gaps: &[Gap]) -> Markup {
    let is_before = |gap: &Gap| matches!(gap.cause, GapCause::BeforeFirst | GapCause::Deleted);
    let Some((first, later)) = gaps.split_first().filter(|(first, _)| is_before(first)) else {
        return gap_list(cx, gaps);
    };
    html! {
        p.soft {
            "History begins at " (cx.time(history.begins_at().unwrap_or(first.until)))
            @if first.cause == GapCause::Deleted { ": " (first.cause.describe()) } "."
        }
        (gap_list(cx, later))
    }
}

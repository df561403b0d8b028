//! The parts of a period that history lacks.

use campana_storage::history::{Gap, GapCause, RecordedHistory};
use maud::{Html, html};

use crate::ui::{alert_parts::gap_list, context::Context};

/// Says when history begins, if that is after the start of a period, and lists the other gaps.
pub(super) fn describe(cx: Context<'_>, history: &RecordedHistory, gaps: &[Gap]) -> Html {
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

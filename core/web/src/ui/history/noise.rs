//! The noise report on the history page.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use campana_base::time::rfc3339::utc_millis;
use campana_config::access::Permission;
use campana_model::{on_call::hand_page::PAGE_ALERT_NAME, page_label::PAGE_LABEL};
use campana_snapshot::noise::{Report, Row, people::PersonRow};
use maud::{Html, html};

use crate::ui::{
    context::Context,
    formatting::{CHIP_TEXT_MAX, datetime_local, equals, grouped, short},
    layout,
};

/// The maximum number of rows in each list.
const ROWS_MAX: usize = 20;

/// Shows a report.
pub(super) fn section(cx: Context<'_>, report: &Report) -> Html {
    let rows = &report.rows;
    let silences = report.unused_silences.iter().map(|it| {
        (Report::describe_silence(it), Some(cx.link(&format!("/silences/{}", it.id.0), &[])))
    });
    let routes = report.unused_routes.iter().flatten();
    let routes = routes.map(|(key, receiver)| (format!("{key} to {receiver}"), None));
    let (since, until) = (utc_millis(report.period.0), utc_millis(report.period.1));
    let csv = [("since", &*since), ("until", &*until), ("format", "csv"), ("timezone", "UTC")];
    html! {
        @if !rows.is_empty() {
            section.card.flat aria-labelledby="noise" {
                h2.head #noise { "Noise report" }
                div.wide tabindex="0" role="group" aria-labelledby="noise" { table {
                    thead { tr {
                        th scope="col" { "Alert name" } th scope="col" { "Receiver" }
                        @for heading in Row::HEADINGS { th.num scope="col" { (heading) } }
                        th.num scope="col" { "Change" }
                    } }
                    tbody { @for row in rows.iter().take(ROWS_MAX) { (line(cx, report, row)) } }
                } }
                (layout::and_more(rows.len().saturating_sub(ROWS_MAX), "row"))
            }
            @if !report.people.is_empty() { (people(report)) }
            @for note in report.notes() { p.soft { "Note: " (note) "." } }
            p.soft {
                "To keep an incident as a test of your configuration, run "
                code { "campanactl history test ALERTNAME > incident.test.yml" } "."
            }
            p.line {
                @if cx.may(Permission::Admin) {
                    a.btn href=(cx.link("/what-if", &[])) { "What if…" }
                }
                a.btn href=(cx.link("/api/v2/history/report", &csv)) download="noise.csv" {
                    "Download the full report as CSV (UTC)"
                }
            }
        }
        (unused("silences", "Silences that matched no alert", silences.collect()))
        (unused("routes", "Routes that matched no alert", routes.collect()))
    }
}

fn people(report: &Report) -> Html {
    html! {
        section.card.flat aria-labelledby="people" {
            h2.head #people { "Pages per person" }
            div.wide tabindex="0" role="group" aria-labelledby="people" { table {
                thead { tr {
                    th scope="col" { "Person" }
                    @for heading in PersonRow::HEADINGS { th.num scope="col" { (heading) } }
                } }
                tbody { @for (name, row) in &report.people { tr {
                    th scope="row" { bdi { (name) } }
                    @for cell in row.cells() { td.num { (cell) } }
                } } }
            } }
        }
    }
}

fn line(cx: Context<'_>, report: &Report, row: &Row) -> Html {
    let name = row.alertname.as_deref().unwrap_or_default();
    let shown = if name.is_empty() { "no name".into() } else { short(name, CHIP_TEXT_MAX) };
    let (since, until) = report.period;
    let (from, to) =
        (datetime_local(cx, since), datetime_local(cx, until + Duration::from_secs(60)));
    // The copies in pages count under that name, and keep their own.
    let filter = if name == PAGE_ALERT_NAME {
        format!("{PAGE_LABEL}!=\"\"")
    } else {
        equals("alertname", name)
    };
    html! {
        tr {
            th scope="row" {
                @if shown == name {
                    a href=(cx.link("/history", &[("filter", &filter), ("from", &from), ("to", &to)])) {
                        bdi { (shown) }
                    }
                } @else { bdi { (shown) } }
            }
            td { bdi { (short(row.receiver_name(), 60)) } }
            @for count in row.counts() { td.num { (grouped(count)) } }
            td.num { (report.change_text(row)) }
        }
    }
}

/// Lists texts, some of which are links.
fn unused(id: &str, heading: &str, items: Vec<(String, Option<String>)>) -> Html {
    html! {
        @if !items.is_empty() {
            section.card.flat aria-labelledby=(id) {
                h2.head id=(id) { (heading) }
                ul.noisy { @for (text, link) in items.iter().take(ROWS_MAX) {
                    @let text = html! { bdi { (short(text, CHIP_TEXT_MAX)) } };
                    li { @match link {
                        Some(link) => a href=(link) { (text) },
                        None => span { (text) },
                    } }
                } }
                (layout::and_more(items.len().saturating_sub(ROWS_MAX), "row"))
            }
        }
    }
}

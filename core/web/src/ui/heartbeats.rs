//! The heartbeats on the status page.

use alloc::{format, string::ToString as _, vec::Vec};

use campana_base::time::Timestamp;
use campana_labels::Labels;
use campana_model::on_call::{HeartbeatStatus, Period};
use maud::{Markup, html};

use super::{
    context::Context,
    formatting::{brief, grouped, short},
    layout::icon,
};

/// The link to the section within the status page.
pub(super) const ANCHOR: &str = "#heartbeats";

/// Maximum heartbeats that the status page lists, the missing ones first. The API lists all.
const PAGE_HEARTBEATS_MAX: usize = 200;

/// Lists the heartbeats, the missing ones first. Without any, there is no section.
pub(super) fn section(cx: Context<'_>) -> Markup {
    let mut all: Vec<&HeartbeatStatus> = cx.view.heartbeats().iter().collect();
    all.sort_by_key(|status| status.firing_alerts() == 0);
    html! { @if !all.is_empty() {
        section.card.flat #heartbeats aria-labelledby="hh" {
            h2.head #hh {
                "Heartbeats "
                span.soft {
                    @if all.len() > PAGE_HEARTBEATS_MAX { (PAGE_HEARTBEATS_MAX) " of " }
                    (grouped(all.len()))
                }
            }
            div.wide tabindex="0" role="group" aria-labelledby="hh" { table {
                thead { tr {
                    th scope="col" { "Name" } th scope="col" { "State" }
                    th.num.wideonly scope="col" { "Timeout or schedule" }
                    th.num scope="col" { "Last beat" } th.num scope="col" { "Next beat due" }
                } }
                tbody { @for status in all.iter().take(PAGE_HEARTBEATS_MAX) { (row(cx, status)) } }
            } }
        }
    } }
}

fn row(cx: Context<'_>, status: &HeartbeatStatus) -> Markup {
    let heartbeat = &status.heartbeat;
    html! { tr {
        th scope="row" {
            bdi { (heartbeat.name) }
            @if !heartbeat.expect.is_empty() {
                " " small { bdi { (short(&heartbeat.expect.to_string(), 120)) } }
            }
        }
        td {
            @if status.is_missing {
                (firing(cx, &heartbeat.alert_labels, "missing", status.timeout_at()))
            } @else if status.state() == "up" {
                span.to { (icon("ok")) "up" }
            } @else if status.state() == "new" {
                span.to { "no report yet" }
            }
            @for failed in &status.failed_senders {
                @let state = format!("{} failed", short(&failed.report.sender.to_string(), 120));
                div { (firing(cx, &failed.alert_labels, &state, failed.report.since)) }
            }
        }
        td.num.wideonly { @match &heartbeat.period {
            Period::Switch => "none",
            Period::Timeout(timeout) => (brief(*timeout)),
            Period::Schedule(schedule) => (schedule.describe()),
        } }
        td.num { @match status.last_beat() { Some(at) => (cx.time(at)), None => "never" } }
        td.num { @if !heartbeat.is_switch() && !status.is_missing { (cx.time(status.due_at())) } }
    } }
}

/// Links to an alert that fires.
fn firing(cx: Context<'_>, labels: &Labels, state: &str, since: Timestamp) -> Markup {
    let alert = format!("/alerts/{}", labels.fingerprint());
    html! { a.to.bad href=(cx.link(&alert, &[])) { (icon("bad")) (state) " for " (cx.age(since)) } }
}

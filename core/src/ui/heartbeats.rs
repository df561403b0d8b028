//! The heartbeats on the status page.

use alloc::{format, string::ToString as _, vec::Vec};

use maud::{Markup, html};

use super::{
    context::Context,
    formatting::{brief, grouped, short},
    layout::icon,
};
use crate::on_call::HeartbeatStatus;

/// Maximum heartbeats that the status page lists, the missing ones first. The API lists all.
const PAGE_HEARTBEATS_MAX: usize = 200;

/// Lists the heartbeats, the missing ones first. Without any, there is no section.
pub(super) fn section(cx: Context<'_>) -> Markup {
    let mut all: Vec<&HeartbeatStatus> = cx.view.heartbeats().iter().collect();
    all.sort_by_key(|it| !it.is_missing);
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
                    th.num.wideonly scope="col" { "Timeout" } th.num scope="col" { "Last beat" }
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
                @let alert = format!("/alerts/{}", heartbeat.alert_labels.fingerprint());
                a.to.bad href=(cx.link(&alert, &[])) {
                    (icon("bad")) "missing for " (cx.age(status.timeout_at()))
                }
            } @else if status.last_beat().is_some() {
                span.to { (icon("ok")) "up" }
            } @else if !heartbeat.has_timeout() {
                span.to { "no report yet" }
            } @else {
                span.to { "first beat due " (cx.wait(status.due_at())) }
            }
        }
        td.num.wideonly { @if heartbeat.has_timeout() { (brief(heartbeat.timeout)) } @else { "none" } }
        td.num { @match status.last_beat() { Some(at) => (cx.time(at)), None => "never" } }
    } }
}

//! The heartbeats on the status page.

use alloc::{format, string::ToString as _, vec::Vec};

use campana_base::{time::Timestamp, url::escape_query};
use campana_config::access::Permission;
use campana_labels::Labels;
use campana_model::on_call::{HeartbeatStatus, Period};
use maud::{Html, html};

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
pub(super) fn section(cx: Context<'_>) -> Html {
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

fn row(cx: Context<'_>, status: &HeartbeatStatus) -> Html {
    let heartbeat = &status.heartbeat;
    let senders = &status.failed_senders;
    // A failure that has named no sender can only be cleared together with the others.
    let offers_own =
        status.last.is_failure() && (!heartbeat.expect.is_empty() || senders.is_empty());
    let offers_all = match &senders[..] {
        [] => false,
        [only] => only.report.sender.is_empty() || status.last.is_failure(),
        _ => true,
    };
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
                @if offers_own {
                    (clear_form(cx, status, &heartbeat.expect, &[&heartbeat.alert_labels]))
                }
            } @else if status.state() == "up" {
                span.to { (icon("ok")) "up" }
            } @else if status.state() == "new" {
                span.to { "no report yet" }
            }
            @for failed in &status.failed_senders {
                @let state = format!("{} failed", short(&failed.report.sender.to_string(), 120));
                div {
                    (firing(cx, &failed.alert_labels, &state, failed.report.since))
                    @if !failed.report.sender.is_empty() {
                        (clear_form(cx, status, &failed.report.sender, &[&failed.alert_labels]))
                    }
                }
            }
            @if offers_all {
                (clear_form(cx, status, &Labels::empty(), &failed_alerts(cx, status)))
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

/// Returns the labels of the alerts of all failures under the name of a heartbeat.
fn failed_alerts<'a>(cx: Context<'a>, status: &'a HeartbeatStatus) -> Vec<&'a Labels> {
    let named =
        cx.view.heartbeats().iter().filter(|own| own.heartbeat.name == status.heartbeat.name);
    let listed = named.filter(|own| own.last.is_failure()).map(|own| &own.heartbeat.alert_labels);
    listed.chain(status.failed_senders.iter().map(|failed| &failed.alert_labels)).collect()
}

/// Offers to clear the failure of a `sender`, or all if that is empty, to a user who may
/// acknowledge their `alerts`.
fn clear_form(
    cx: Context<'_>,
    status: &HeartbeatStatus,
    sender: &Labels,
    alerts: &[&Labels],
) -> Html {
    let name = &status.heartbeat.name;
    let encode = |(label, value)| format!("{}={}", escape_query(label), escape_query(value));
    let query = Vec::from_iter(sender.iter().map(encode)).join("&");
    let (text, label) = match sender.is_empty() {
        true if alerts.len() > 1 => ("Clear all", format!("Clear all failures of {name}")),
        true => ("Clear", format!("Clear the failure of {name}")),
        false => {
            ("Clear", format!("Clear the failure of {name} {}", short(&sender.to_string(), 120)))
        }
    };
    let may_clear = |labels: &&Labels| {
        let stored = || cx.view.alert_by_print(&labels.fingerprint().to_string());
        cx.is_in_scope(Permission::Acknowledge, labels)
            || stored().is_some_and(|(_, entry)| cx.is_open_to_user(Permission::Acknowledge, entry))
    };
    html! { @if cx.may(Permission::Acknowledge) && alerts.iter().all(may_clear) {
        form.clear method="post" action=(cx.link("/status", &[])) {
            input type="hidden" name="heartbeat" value=(name);
            input type="hidden" name="sender" value=(query);
            button type="submit" aria-label=(label) { (text) }
        }
    } }
}

/// Links to an alert that fires.
fn firing(cx: Context<'_>, labels: &Labels, state: &str, since: Timestamp) -> Html {
    let alert = format!("/alerts/{}", labels.fingerprint());
    html! { a.to.bad href=(cx.link(&alert, &[])) { (icon("bad")) (state) " for " (cx.age(since)) } }
}

//! Maintenance windows: their read-only list, and the window that mutes an alert.

use alloc::{format, sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_model::{on_call::MaintenanceWindow, silence::State};
use campana_snapshot::Muting;
use maud::{Html, html};

use super::{conditions::chip_content, context::Context, formatting::short, layout::icon};

/// Lists the windows that `is_shown` accepts. Without any, there is no section.
pub(super) fn section(cx: Context<'_>, is_shown: impl Fn(&MaintenanceWindow) -> bool) -> Html {
    let all = cx.view.config.extensions().maintenance_windows.iter();
    let mut shown: Vec<_> = all.filter(|it| is_shown(it)).collect();
    shown.sort_by_cached_key(|it| it.state(&cx.view.config.intervals, cx.now));
    html! { @if !shown.is_empty() {
        section.card.flat #windows aria-labelledby="wh" {
            h2.head #wh { "Maintenance windows " span.soft { "from the extensions file" } }
            div.wide tabindex="0" role="group" aria-labelledby="wh" { table {
                thead { tr {
                    th scope="col" { "Window" } th.num scope="col" { "Next occurrence" }
                } }
                tbody { @for window in shown { (row(cx, window)) } }
            } }
        }
    } }
}

fn row(cx: Context<'_>, window: &MaintenanceWindow) -> Html {
    let intervals = &cx.view.config.intervals;
    html! { tr id=(format!("window-{}", window.name)) {
        th scope="row" {
            bdi { (window.name) } " " small { bdi { (short(&window.comment, 200)) } }
            div.line {
                @for matcher in window.matchers.iter() { span.chip { (chip_content(matcher)) } }
            }
        }
        td.num { @match window.occurrence(intervals, cx.now) {
            Some(next) => {
                @match next.starts_at { Some(at) => (cx.time(at)), None => b { "active" } }
                @match next.ends_at { Some(at) => { " until " (cx.time(at)) }, None => ", no end" }
            },
            None if window.state(intervals, cx.now) == State::Expired => "expired",
            None => "none within a year",
        } }
    } }
}

/// Returns the window that ends last among those that mute an alert.
pub(super) fn muting<'a>(cx: Context<'a>, muting: &Muting) -> Option<&'a Arc<MaintenanceWindow>> {
    let windows = &cx.view.config.extensions().maintenance_windows;
    let intervals = &cx.view.config.intervals;
    muting.silenced_by.iter().filter_map(|id| windows.by_id(id)).max_by_key(|window| {
        // One in its grace period has already ended.
        let active = window.occurrence(intervals, cx.now);
        let active = active.filter(|_| window.is_active(intervals, cx.now));
        active.map(|occurrence| occurrence.ends_at.unwrap_or(Timestamp::MAX))
    })
}

/// Names an active window in a row of the alert list.
pub(super) fn brief(cx: Context<'_>, window: &MaintenanceWindow) -> Html {
    html! {
        span.to title=(short(&window.comment, 200)) {
            (icon("hush")) "window " bdi { (short(&window.name, 40)) }
        }
        span.to { (until(cx, window)) }
    }
}

/// Says that an active window mutes an alert, without the end of the sentence.
pub(super) fn clause(cx: Context<'_>, window: &MaintenanceWindow) -> Html {
    let link = format!("{}#window-{}", cx.link("/silences", &[]), window.name);
    html! {
        "Muted by the maintenance window " a href=(link) { bdi { (window.name) } } " "
        (until(cx, window))
    }
}

fn until(cx: Context<'_>, window: &MaintenanceWindow) -> Html {
    if !window.is_active(&cx.view.config.intervals, cx.now) {
        return html! { "for a grace period" };
    }
    let end = window.occurrence(&cx.view.config.intervals, cx.now).and_then(|it| it.ends_at);
    html! { @match end { Some(at) => { "until " (cx.time(at)) }, None => "without an end" } }
}

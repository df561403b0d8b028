//! The what-if page, which replays recent history with another configuration.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::duration::parse_prometheus;
use campana_snapshot::{
    compared::{Changed, Comparison, Counts, Difference, WHAT_IF_ITEMS_MAX, WhatIfJob},
    noise::NIGHT,
};
use maud::{Html, html};

use super::{
    context::Context,
    formatting::{
        CHIP_LINK_MAX, CHIP_TEXT_MAX, all_equal, datetime_local, grouped, long, plural,
        severity_of, short,
    },
    layout::{self, Head, Tab, icon, severity_icon},
};

/// The query parameters of the what-if page.
#[derive(Clone, Debug)]
pub struct Choice {
    number: Option<u64>,
    tab: String,
}

impl Choice {
    /// Parses the query parameters.
    pub(super) fn read(last: &dyn Fn(&str) -> Option<String>) -> Self {
        let number = last("id").and_then(|id| id.parse().ok());
        Self { number, tab: last("show").unwrap_or_default() }
    }
}

/// The maximum number of notes that are shown without a click.
const OPEN_NOTES_MAX: usize = 3;

/// The kinds of differences, each with its parameter value and its label.
const TABS: [(&str, &str); 4] = [
    ("gone", "Lost"),
    ("new", "New"),
    ("elsewhere", "Other receivers"),
    ("time", "Earlier or later"),
];

fn tab_of(changed: &Changed) -> &'static str {
    match changed.difference {
        Difference::Lost => "gone",
        Difference::New => "new",
        Difference::Elsewhere => "elsewhere",
        Difference::Earlier(_) | Difference::Later(_) => "time",
    }
}

/// Renders the page.
pub(super) fn page(cx: Context<'_>, choice: &Choice) -> Html {
    let job = cx.view.what_if.as_ref().filter(|it| Some(it.number) == choice.number);
    let kept = cx.view.disk.history.filter(|history| history.bytes > 0);
    let main = html! {
        div.lead {
            h1 { "What if" }
            p.soft {
                "Replays recent alerts with another configuration. No notifications are sent."
            }
        }
        @if cx.has_history { (config_form(cx, job)) } @else {
            p { "History is disabled, so there is nothing to replay: "
                code { "--history.retention" } " or " code { "--history.size-max" } " is 0." }
        }
        @match (job, choice.number) {
            (Some(job), _) => {
                p #outdated.warning hidden { "The form has changed since this comparison." }
                (job_status(cx, choice, job))
            },
            (None, Some(_)) => p.empty {
                "This result is no longer available. Only the latest comparison is kept."
            },
            (None, None) => {},
        }
        @if let Some(kept) = kept { p.soft { "History goes back to " (cx.time(kept.since)) "." } }
    };
    layout::frame(cx, Head::new(Tab::WhatIf, "What if"), &main)
}

/// Renders the form, with the period of the `job` whose result is shown.
fn config_form(cx: Context<'_>, job: Option<&WhatIfJob>) -> Html {
    let compared = job.map(|job| job.period.end.since(job.period.start));
    let is_chosen = |value| match cx.filled("since") {
        Some(filled) => filled == value,
        None => compared == parse_prometheus(value).ok(),
    };
    html! {
        form.card.ask #what-if method="post" action=(cx.link("/what-if", &[])) {
            div.field {
                label for="config" { "Configuration to try" }
                textarea.in.mono #config name="config" rows="4" required spellcheck="false"
                    placeholder="Paste an alertmanager.yml" { (cx.filled("config").unwrap_or_default()) }
                p.only-script {
                    input #file type="file" accept=".yml,.yaml,text/*" aria-label="Choose a file";
                }
            }
            @if cx.view.config.extensions().file.is_some() {
                div.field {
                    label for="extensions" { "Extensions file to try" }
                    textarea.in.mono #extensions name="extensions" rows="4" spellcheck="false"
                        placeholder="Leave empty to keep the server's; write {} for none" {
                        (cx.filled("extensions").unwrap_or_default())
                    }
                }
            }
            div.field {
                label for="since" { "Period" }
                select.in #since name="since" {
                    @for (value, text) in [("7d", "7 days"), ("24h", "24 hours"), ("14d", "14 days")] {
                        option value=(value) selected[is_chosen(value)] {
                            "the last " (text)
                        }
                    }
                }
            }
            button.main type="submit" { "Compare" }
        }
        p #problem.error role="alert" hidden {}
    }
}

fn job_status(cx: Context<'_>, choice: &Choice, job: &WhatIfJob) -> Html {
    match &job.answer {
        None => html! {
            p #working role="status" {
                // The replay goes on after the period, until the delayed notifications are sent.
                @if job.progress < 1.0 {
                    "Comparing: " (format!("{:.0}", (job.progress * 100.0).min(99.0))) " % done. "
                } @else {
                    "Comparing the notifications that are due after the period. "
                }
                a.no-script href=(cx.link("/what-if", &[("id", &job.number.to_string())])) {
                    "Refresh"
                }
            }
            progress max="1" value=(job.progress) aria-label="Progress" {}
        },
        Some(Err(why)) => html! { p.error role="alert" { "The comparison failed: " (why) } },
        Some(Ok(comparison)) => compared(cx, choice, job, comparison),
    }
}

fn compared(cx: Context<'_>, choice: &Choice, job: &WhatIfJob, it: &Comparison) -> Html {
    let lost: Vec<&Changed> =
        it.changed.iter().filter(|changed| changed.difference == Difference::Lost).collect();
    let count = |tab: &str| it.changed.iter().filter(|changed| tab_of(changed) == tab).count();
    let first = TABS.iter().map(|(word, _)| *word).find(|tab| count(tab) > 0).unwrap_or("gone");
    let known = TABS.iter().any(|(word, _)| *word == choice.tab);
    let tab = if known { &choice.tab } else { first };
    let id = job.number.to_string();
    let shown: Vec<&Changed> = it.changed.iter().filter(|changed| tab_of(changed) == tab).collect();
    let losses = if it.is_trial { Vec::new() } else { it.losses() };
    html! {
        p.soft #compared {
            "The file that was sent at " (cx.time(job.period.end)) ", over the "
            (long(job.period.end.since(job.period.start))) " before. Night is "
            (NIGHT.0) ":00 to " (format!("{:02}", NIGHT.1)) ":00 in "
            (cx.view.config.local.text().unwrap_or("UTC")) ", the server's time zone."
        }
        @if losses.is_empty() { p { b { (it.headline()) } } }
        @if !losses.is_empty() || !lost.is_empty() {
            ul.trouble aria-label="Check before you use this file" {
                @for (name, count) in &losses {
                    li { (icon("critical")) span {
                        b { bdi { (short(name, 80)) } } " would lose " (plural(*count, "alert")) "."
                    } }
                }
                @if !lost.is_empty() { li { (icon("critical")) span {
                    b { (plural(lost.len(), "alert")) " would have reached nobody: " }
                    @for (at, changed) in lost.iter().take(3).enumerate() {
                        @if at > 0 { ", " }
                        (name(changed)) " at " (cx.time(changed.starts_at))
                    }
                    @if lost.len() > 3 { " and others" } "."
                } } }
            }
        }
        (numbers(it))
        @if !it.notes.is_empty() {
            details.card #notes open[it.notes.len() <= OPEN_NOTES_MAX] {
                summary { (plural(it.notes.len(), "note")) " on this comparison" }
                @for note in &it.notes { p.soft { "Note: " (note) "." } }
            }
        }
        nav.tabs #tabs aria-label="Differences" {
            @for (word, name) in TABS {
                a href=(cx.link("/what-if", &[("id", &id), ("show", word)]) + "#tabs")
                    aria-current=[(word == tab).then_some("page")] {
                    (name) " " b { (count(word)) }
                }
            }
            span.end.soft.wideonly { (plural(it.alerts, "alert")) " in total" }
        }
        @if shown.is_empty() { p.empty { "No differences of this kind." } } @else {
            section.list aria-label="Differences" { ul.diffs {
                @for changed in shown.iter().take(WHAT_IF_ITEMS_MAX.min(100)) {
                    (difference(cx, job, changed))
                }
            } }
            (layout::and_more(shown.len().saturating_sub(100), "difference"))
        }
    }
}

fn name(changed: &Changed) -> String {
    short(changed.labels.get("alertname").unwrap_or("no name"), CHIP_TEXT_MAX)
}

fn difference(cx: Context<'_>, job: &WhatIfJob, changed: &Changed) -> Html {
    // The fields of a period have whole minutes.
    let [from, until] = [job.period.start, job.period.end + Duration::from_secs(60)]
        .map(|at| datetime_local(cx, at));
    let filter = all_equal(&changed.labels);
    let others =
        changed.labels.iter().filter(|(name, _)| !["alertname", "severity"].contains(name));
    let others: Vec<&str> = others.map(|(_, value)| value).take(3).collect();
    let to = match &changed.difference {
        Difference::Lost => format!("{} → nobody", changed.before.join(", ")),
        Difference::New => format!("nobody → {}", changed.after.join(", ")),
        Difference::Elsewhere => {
            format!("{} → {}", changed.before.join(", "), changed.after.join(", "))
        }
        Difference::Earlier(span) => format!("{} earlier", long(*span)),
        Difference::Later(span) => format!("{} later", long(*span)),
    };
    html! {
        li {
            (severity_icon(severity_of(&changed.labels)))
            div {
                @if filter.len() <= CHIP_LINK_MAX {
                    a href=(cx.link("/history", &[("filter", &filter), ("from", &from), ("to", &until)])) {
                        b { bdi { (name(changed)) } }
                    }
                } @else { b { bdi { (name(changed)) } } }
                " " span.soft {
                    bdi { (short(&others.join(", "), 120)) } " " (cx.time(changed.starts_at))
                }
                p { (changed.why) }
            }
            span.soft { (to) }
        }
    }
}

fn numbers(it: &Comparison) -> Html {
    let [before, after] = it.totals();
    let night = |side: usize| it.receivers.values().map(|counts| counts[side].night).sum::<u64>();
    let most = it.receivers.values().flatten().map(|counts| counts.all()).max().unwrap_or(1).max(1);
    let change = |before: u64, after: u64| {
        let by = grouped(usize::try_from(before.abs_diff(after)).unwrap_or(usize::MAX));
        match after.cmp(&before) {
            core::cmp::Ordering::Less => format!("{by} fewer"),
            core::cmp::Ordering::Equal => "no change".to_string(),
            core::cmp::Ordering::Greater => format!("{by} more"),
        }
    };
    let width = |counts: &Counts| format!("{:.1}%", counts.all() as f64 / most as f64 * 100.0);
    html! {
        section.card.flat aria-labelledby="sum" {
            h2.head #sum {
                "Notifications: " (change(before, after)) " in total, "
                (change(night(0), night(1))) " at night "
                span.soft.end.wideonly { "recorded configuration → compared file" }
            }
            div.wide tabindex="0" role="group" aria-labelledby="sum" { table {
                thead { tr {
                    th scope="col" { "Receiver" } th.num scope="col" { "Notifications" }
                    th.num scope="col" { "At night" }
                    th.wideonly scope="col" { span.hide { "Chart" } }
                } }
                tbody { @for (name, [before, after]) in &it.receivers {
                    tr {
                        th scope="row" { bdi { (short(name, 80)) } }
                        td.num { span.soft { (before.all()) " → " } b { (after.all()) } }
                        td.num { span.soft { (before.night) " → " } b { (after.night) } }
                        td.wideonly { svg.bar aria-hidden="true" {
                            rect.was width=(width(before)) height="8" y="1" {}
                            rect.is width=(width(after)) height="8" y="11" {}
                        } }
                    }
                } }
            } }
        }
    }
}

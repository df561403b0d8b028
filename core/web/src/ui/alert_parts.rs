//! The parts that the page of a current alert shares with the page of a firing in history.

use alloc::{borrow::ToOwned as _, format, string::String, vec::Vec};
use core::time::Duration;

use campana_base::{hash::Fingerprint, time::Timestamp};
use campana_labels::{
    Labels,
    job_output::{HEARTBEAT_ALERT, OUTPUT_ANNOTATION},
};
use campana_storage::history::{Episode, Gap, HistoryFilter, RecordedHistory};
use maud::{Html, html};

use super::{
    context::Context,
    formatting::{CHIP_LINK_MAX, CHIP_TEXT_MAX, all_equal, brief, equals, linked, long, short},
    layout,
    problems::headline,
    subjects,
};

/// The maximum number of an alert's firings that are listed.
const FIRINGS_MAX: usize = 8;

/// The maximum number of gaps that a page lists.
const GAPS_MAX: usize = 5;

/// The minimum width of a firing's bar, in percent of the chart.
const BAR_PERCENT_MIN: f64 = 0.8;

/// Returns the link to the firing of an alert that was in progress at a time.
pub(super) fn firing_link(cx: Context<'_>, alert: Fingerprint, at: Timestamp) -> String {
    cx.link(&format!("/alerts/{alert}/{}", at.as_micros().div_euclid(1000)), &[])
}

/// Returns the link to a firing, from records that end at `until`. It has the last time of the
/// firing, since the records of that time are deleted last.
pub(super) fn episode_link(
    cx: Context<'_>,
    history: &RecordedHistory,
    episode: &Episode,
    until: Timestamp,
) -> String {
    let alert = history.labels(episode.alert).fingerprint();
    firing_link(cx, alert, episode.ended_at.unwrap_or(until))
}

/// Says when a firing began and how long it lasted, by records that end at `until`.
pub(super) fn period(cx: Context<'_>, episode: &Episode, until: Timestamp) -> Html {
    let start = episode.starts_at;
    html! {
        @match episode.ended_at {
            Some(end) => { (cx.period(start, end)) ", " (brief(end.since(start))) },
            None if until < cx.now => { (cx.time(start)) ", still firing at " (cx.time(until)) },
            None => { (cx.time(start)) ", still firing" },
        }
    }
}

pub(super) fn title_of(labels: &Labels, annotations: &Labels) -> String {
    match headline(annotations) {
        Some((_, text)) => text.trim().to_owned(),
        None => labels.get("alertname").unwrap_or("Unnamed alert").to_owned(),
    }
}

pub(super) fn crumbs(cx: Context<'_>, labels: &Labels) -> Html {
    let name = labels.get("alertname").unwrap_or("no name");
    let filter = equals("alertname", labels.get("alertname").unwrap_or_default());
    let subject = subjects::subject(labels);
    html! {
        p.soft {
            a #back href=(cx.link("/", &[])) { "Alerts" } " / "
            @if filter.len() <= CHIP_LINK_MAX {
                a href=(cx.link("/", &[("filter", &filter), ("state", "all")])) {
                    bdi { (short(name, CHIP_TEXT_MAX)) }
                }
            } @else { bdi { (short(name, CHIP_TEXT_MAX)) } }
            @if !subject.is_empty() { " / " bdi { (subject) } }
        }
    }
}

pub(super) fn labels(cx: Context<'_>, labels: &Labels) -> Html {
    html! {
        section.card aria-labelledby="labels" {
            h2 #labels { "Labels" }
            dl.facts {
                @for (name, value) in labels.iter() {
                    @let filter = equals(name, value);
                    dt { bdi { (name) } }
                    dd {
                        @if filter.len() <= CHIP_LINK_MAX {
                            a href=(cx.link("/", &[("filter", &filter)])) { bdi { (value) } }
                        } @else { bdi { (value) } }
                    }
                }
            }
        }
    }
}

pub(super) fn annotations(labels: &Labels, annotations: &Labels) -> Html {
    let is_heartbeat = labels.get("alertname") == Some(HEARTBEAT_ALERT);
    html! {
        @if !annotations.is_empty() {
            section.card aria-labelledby="notes" {
                h2 #notes { "Annotations" }
                dl.facts {
                    @for (name, value) in annotations.iter() {
                        dt { bdi { (name) } }
                        // The output of a job has lines, and anybody's text may have got into it.
                        @if is_heartbeat && name == OUTPUT_ANNOTATION {
                            dd { pre.output { (value) } }
                        } @else {
                            dd { bdi { (linked(value)) } }
                        }
                    }
                }
            }
        }
    }
}

/// Names the period that ends now: `Last 24 hours`, `Last 7 days`.
fn last(days: u32) -> String {
    if days == 1 { "Last 24 hours".to_owned() } else { format!("Last {days} days") }
}

/// Shows when the alert fired in recent days. The script loads this section after the page.
pub(super) fn last_days(
    cx: Context<'_>,
    fingerprint: &str,
    labels: &Labels,
    history: Option<&RecordedHistory>,
    days: Option<u32>,
) -> Html {
    let link = cx.link(&format!("/alerts/{fingerprint}"), &[("days", "7")]);
    let filter = all_equal(labels);
    html! {
        @if cx.has_history {
            section.card #days aria-labelledby="before" {
                h2 #before { (last(days.unwrap_or(7))) }
                @if let Some(history) = history { (read_error_list(history)) }
                @match history.zip(days) {
                    None => p { a href=(link) data-days { "Show when it fired" } },
                    Some((history, days)) => (week(cx, history, days)),
                }
                @if filter.len() <= CHIP_LINK_MAX {
                    p {
                        small {
                            a
                                href=(cx.link("/history", &[("filter", &filter), ("range", "week")])) {
                                "History"
                            }
                        }
                    }
                }
            }
        }
    }
}

fn week(cx: Context<'_>, history: &RecordedHistory, days: u32) -> Html {
    let span = Duration::from_secs(u64::from(days) * 86_400);
    let from = cx.now - span;
    let history_filter =
        HistoryFilter { since: from, limit: usize::MAX, ..HistoryFilter::default() };
    let firings = history.episodes(&history_filter);
    let fired: Vec<(Timestamp, Timestamp)> = firings
        .iter()
        .map(|firing| (firing.starts_at, firing.ended_at.unwrap_or(cx.now)))
        .collect();
    let position = |at: Timestamp| at.since(from).as_secs_f64() / span.as_secs_f64() * 100.0;
    let all: Duration = fired.iter().map(|(from, until)| until.since(*from)).sum();
    let mean = all.checked_div(fired.len() as u32).unwrap_or_default();
    let text = match fired.len() {
        0 => "History has no record of this alert firing in this period.".to_owned(),
        1 => format!("Fired once, for {}.", long(all)),
        count => format!("Fired {count} times, for {} on average.", long(mean)),
    };
    html! {
        figure {
            svg.t.week role="img" aria-label=(text) {
                rect.night width="100%" height="20" {}
                @for (begin, end) in fired.iter().take(500) {
                    @let x = position((*begin).max(from)).min(100.0 - BAR_PERCENT_MIN);
                    rect.crit x=(format!("{x:.2}%"))
                        width=(format!("{:.2}%", (position(*end) - x).max(BAR_PERCENT_MIN)))
                        height="20" {}
                }
                text x="0" y="36" { (brief(span)) " ago" }
                text x="100%" y="36" text-anchor="end" { "now" }
            }
        }
        p { small { (text) } }
        ul.firings { @for firing in firings.iter().take(FIRINGS_MAX) {
            li {
                a href=(episode_link(cx, history, firing, cx.now)) { (period(cx, firing, cx.now)) }
            }
        } }
        (layout::and_more(firings.len().saturating_sub(FIRINGS_MAX), "firing"))
        (gap_list(cx, &history.gaps(from, cx.now)))
    }
}

/// Lists the reasons why some history was not read.
pub(super) fn read_error_list(history: &RecordedHistory) -> Html {
    let read_errors = history.read_errors();
    html! { @for error in read_errors { p.error role="alert" { (error) } } }
}

/// Lists the latest of the periods without history.
pub(super) fn gap_list(cx: Context<'_>, gaps: &[Gap]) -> Html {
    let earlier = gaps.len().saturating_sub(GAPS_MAX);
    html! {
        @for gap in &gaps[earlier..] {
            p.soft {
                "No history from " (cx.period(gap.from, gap.until)) ": " (gap.cause.describe()) "."
            }
        }
        (layout::and_more(earlier, "gap"))
    }
}

//! The history page: alerts and notifications over time, and the noise report.

mod chart;
mod firings;
mod gaps;
pub(crate) mod lanes;
mod noise;

use alloc::{format, string::String, vec::Vec};
use core::{cell::LazyCell, time::Duration};

use campana_base::time::{Timestamp, rfc3339::parse_api};
use campana_labels::Labels;
use campana_snapshot::noise::{Clock, needed_since};
use campana_storage::history::{HistoryFilter, RecordedHistory, StoredHistory};
use campana_template::LinkStamp;
use maud::{Html, html};

use self::{chart::SHAPES, lanes::Selection};
use super::{
    alert_parts::read_error_list,
    context::{Context, filters},
    filter::{Filters, of_parameters},
    formatting::{CHIP_TEXT_MAX, datetime_local, grouped, short},
    layout::{self, Head, Tab, errors, icon, keep},
    rendered::Rendered,
};

/// The query parameters of the history page.
#[derive(Clone, Debug)]
pub struct Choice {
    filters: Vec<String>,
    typed: String,
    range: Range,
    /// A parameter of the period that cannot be read.
    invalid_range: Option<String>,
    /// Set if single firings are listed.
    firings: Option<firings::Choice>,
}

#[derive(Clone, Debug, PartialEq)]
enum Range {
    /// From yesterday at 18:00 until today at 09:00.
    Night,
    Day,
    Week,
    /// A custom range, as the values of two `datetime-local` inputs.
    Own(String, String),
    /// The minutes around the notification of an acknowledge link.
    Around(Timestamp),
}

/// The preset ranges.
const RANGES: [(Range, &str, &str); 3] = [
    (Range::Night, "night", "Last night"),
    (Range::Day, "day", "24 hours"),
    (Range::Week, "week", "7 days"),
];

impl Choice {
    /// Parses the query parameters.
    pub(super) fn read(last: &dyn Fn(&str) -> Option<String>, mut filters: Vec<String>) -> Self {
        let word = last("range").unwrap_or_default();
        let known = RANGES.iter().find(|(_, name, _)| *name == word);
        let [from, to] = ["from", "to"].map(|it| last(it).unwrap_or_default());
        let invalid_range = [("from", &from), ("to", &to)]
            .into_iter()
            .filter(|it| local_seconds(it.1).is_none())
            .chain(known.is_none().then_some(("range", &word)))
            .find(|it| !it.1.is_empty())
            .map(|(name, value)| format!("{name}={value}"));
        let own = (!from.is_empty() || !to.is_empty()).then_some((from, to));
        let stamp = last(LinkStamp::PARAMETER).and_then(|it| LinkStamp::parse(&it));
        let range = match (stamp, known, own) {
            (Some(stamp), ..) => Range::Around(stamp.sent_at),
            (_, Some((range, ..)), _) => range.clone(),
            (_, None, Some((from, to))) => Range::Own(from, to),
            (_, None, None) => Range::Day,
        };
        let typed = last("q").unwrap_or_default();
        filters.extend(of_parameters(last, &["person", "receiver", "state"]));
        Self { filters, typed, range, invalid_range, firings: firings::Choice::read(last) }
    }

    /// Returns the selected period in a user's time zone. A custom one may end before it begins.
    fn span(&self, now: Timestamp, zone: &Clock) -> (Timestamp, Timestamp) {
        match &self.range {
            Range::Day => (now - Duration::from_secs(86_400), now),
            Range::Week => (now - Duration::from_secs(7 * 86_400), now),
            Range::Around(at) => {
                let until = (*at + Duration::from_secs(2)).min(now);
                (until - Duration::from_secs(600), until)
            }
            Range::Night => {
                let today = zone.day(now);
                (zone.hour_on(today - 1, 18), zone.hour_on(today, 9).min(now))
            }
            Range::Own(from, to) => {
                // If daylight saving time repeats an hour, the period includes both.
                let [from, to] = [from, to].map(|text| Some(zone.times_of(local_seconds(text)?)));
                let until = to.map_or(now, |(_, last)| last.min(now));
                (from.map_or(until - Duration::from_secs(86_400), |(first, _)| first), until)
            }
        }
    }

    /// Returns the earliest time for which the page needs history. The report also covers the
    /// previous period, for comparison.
    pub(super) fn needed_since(&self, now: Timestamp, zone: &Clock) -> Timestamp {
        let (since, until) = self.span(now, zone);
        needed_since(since, until)
    }

    fn range_pairs(&self) -> Vec<(&str, &str)> {
        match &self.range {
            Range::Own(from, to) => Vec::from([("from", &**from), ("to", &**to)]),
            range => {
                let word = RANGES.iter().find(|(it, ..)| it == range).map_or("", |it| it.1);
                Vec::from([("range", word)])
            }
        }
    }
}

/// Parses the value of a `datetime-local` input into [local seconds](Clock::local_seconds).
fn local_seconds(text: &str) -> Option<i64> {
    let seconds = if text.len() == 16 { ":00" } else { "" };
    let (seconds, _) = parse_api(&format!("{text}{seconds}Z")).ok()?.at.parts();
    Some(seconds)
}

/// Returns the query parameters of a search.
fn search_pairs<'a>(filters: &'a Filters, words: &'a str) -> Vec<(&'a str, &'a str)> {
    let pairs = filters.shown.iter().map(|text| ("filter", &**text));
    pairs.chain((!words.is_empty()).then_some(("q", words))).collect()
}

/// Shows the refused filters and the unknown names of a search.
fn filter_problems(cx: Context<'_>, filters: &Filters, history: &RecordedHistory) -> Html {
    let unknown = filters.unknown_names(cx.view, history.label_sets());
    html! { (errors(&filters.errors)) (layout::filter_warnings(&unknown)) }
}

/// Returns the labels and annotations of the alerts that fired in a period.
fn past_texts(stored: &StoredHistory, period: &HistoryFilter) -> Vec<(Labels, Labels)> {
    let history = stored.read(period);
    let texts = history
        .episodes(period)
        .into_iter()
        .map(|it| (history.labels(it.alert).clone(), history.annotation_set(it.annotations)));
    texts.collect()
}

/// Renders the page.
pub(super) fn page(cx: Context<'_>, choice: &Choice, stored: &StoredHistory) -> Rendered {
    let mut filters = filters(cx.about, &choice.filters);
    let (since, until) = choice.span(cx.now, cx.zone);
    let period =
        HistoryFilter { since, until: Some(until), limit: usize::MAX, ..HistoryFilter::default() };
    let texts = LazyCell::new(|| past_texts(stored, &period));
    let alerts = || texts.iter().map(|(labels, annotations)| (labels, annotations));
    let words = filters.search_among(cx.about.mode, cx.view, &choice.typed, alerts);
    filters.identify(cx.user());
    filters.limit_to_history();
    if let Some(text) = &choice.invalid_range {
        let why = "use range=night, day or week, or from and to such as 2026-01-31T18:00";
        filters.errors.push((text.clone(), why.into()));
    }
    if !cx.has_history {
        let main = html! {
            h1 { "History" }
            p {
                "History is disabled: " code { "--history.retention" }
                " or " code { "--history.size-max" } " is 0."
            }
        };
        return Rendered::html(200, layout::frame(cx, Head::new(Tab::History, "History"), &main));
    }
    drop(texts);
    if since >= until {
        let error = match since >= cx.now {
            true => "From is in the future. Choose an earlier time.",
            false => "From must be before To.",
        };
        let main = html! {
            div.line { h1 { "History" } (ranges(cx, choice, &filters, &words, (since, until))) }
            p.error role="alert" { (error) }
        };
        return Rendered::html(200, layout::frame(cx, Head::new(Tab::History, "History"), &main));
    }
    let history_filter = HistoryFilter { matchers: filters.matchers.clone(), ..period };
    let own = [search_pairs(&filters, &words), choice.range_pairs()].concat();
    if let Some(list) = &choice.firings {
        return firings::page(cx, list, stored, (&history_filter, &filters), &own);
    }
    let history = stored.read(&history_filter);
    let selection = Selection::new(cx, &history, &history_filter, &filters);
    let (lanes, totals) = (selection.lanes(cx), selection.totals(cx));
    let gaps = history.gaps(since, until);
    let title = match &choice.range {
        Range::Night => "Last night",
        Range::Day => "The last 24 hours",
        Range::Week => "The last 7 days",
        Range::Own(..) | Range::Around(_) => "History",
    };
    let main = html! {
        div.line {
            div { h1 { (title) } p.soft { (cx.period(since, until)) } }
            (ranges(cx, choice, &filters, &words, (since, until)))
        }
        (filter_problems(cx, &filters, &history))
        dl.sums {
            div {
                dt {
                    @if totals.counts_pages { "Pages at night" } @else { "Notifications at night" }
                }
                dd { (grouped(totals.at_night)) }
            }
            div { dt { "Notifications" } dd { (grouped(totals.notifications)) } }
            div { dt { "Alerts" } dd { (grouped(totals.alerts)) } }
            div { dt { "Delivered late" } dd.crit[totals.late > 0] { (grouped(totals.late)) } }
        }
        (search(cx, choice, &filters, &words))
        (read_error_list(&history))
        (gaps::describe(cx, &history, &gaps))
        @if lanes.shown.is_empty() {
            @if history.loaded_since().is_none_or(|at| at <= since) {
                div.empty { p {
                    b { "No alert is recorded in this period." }
                    @if !search_pairs(&filters, &words).is_empty() { " The search may hide some." }
                } }
            }
        } @else {
            (key(cx, &own, &lanes.receivers))
            (chart::chart(cx, &lanes, &gaps, (since, until), &own))
        }
        (noise::section(cx, &selection.report(cx)))
    };
    Rendered::html(200, layout::frame(cx, Head::new(Tab::History, title), &main))
}

fn ranges(
    cx: Context<'_>,
    choice: &Choice,
    filters: &Filters,
    words: &str,
    (since, until): (Timestamp, Timestamp),
) -> Html {
    let own = search_pairs(filters, words);
    let is_own = matches!(choice.range, Range::Own(..));
    let (from, to) = match &choice.range {
        Range::Own(from, to) if since >= until => (from.clone(), to.clone()),
        _ => (datetime_local(cx, since), datetime_local(cx, until)),
    };
    html! {
        nav.pickone.range aria-label="Time" {
            @for (range, word, text) in &RANGES {
                @let pairs = [&own[..], &[("range", word)]].concat();
                a.btn href=(cx.link("/history", &pairs))
                    aria-current=[(*range == choice.range).then_some("true")] {
                    (text)
                }
            }
            details.menu {
                summary.btn aria-current=[is_own.then_some("true")] { "Other…" }
                form.pop method="get" action=(cx.link("/history", &[])) {
                    (keep(&own))
                    div.field {
                        label for="from" { "From" }
                        input.in #from type="datetime-local" name="from"
                            value=(from) required;
                    }
                    div.field {
                        label for="to" { "To" }
                        input.in #to type="datetime-local" name="to"
                            value=(to) required;
                    }
                    button.main type="submit" { "Show" }
                }
            }
        }
    }
}

fn search(cx: Context<'_>, choice: &Choice, filters: &Filters, words: &str) -> Html {
    let range = choice.range_pairs();
    let without = |at: usize| {
        let rest = filters.shown.iter().enumerate().filter(|(i, _)| *i != at);
        let mut pairs: Vec<(&str, &str)> = rest.map(|(_, text)| ("filter", &**text)).collect();
        pairs.push(("q", words));
        pairs.extend(&range);
        cx.link("/history", &pairs)
    };
    let kept: Vec<(&str, &str)> = filters.shown.iter().map(|text| ("filter", &**text)).collect();
    html! {
        form.find #search role="search" method="get" action=(cx.link("/history", &[])) {
            (keep(&kept)) (keep(&range))
            div.box {
                (icon("find"))
                @for (at, text) in filters.shown.iter().enumerate() {
                    @let shown = short(text, CHIP_TEXT_MAX);
                    span.chip {
                        bdi { (shown) }
                        a.remove href=(without(at)) aria-label=(format!("Remove {shown}")) {
                            "×"
                        }
                    }
                }
                input #filter type="search" name="q" value=(words) aria-label="Search the history"
                    autocomplete="off" spellcheck="false" data-complete="search"
                        placeholder="Search names, labels, annotations";
                kbd { "/" }
            }
        }
    }
}

/// Renders the legend. Each receiver links to its own notifications.
fn key(cx: Context<'_>, query: &[(&str, &str)], receivers: &[String]) -> Html {
    let only = |receiver: &str| cx.link("/history", &[query, &[("receiver", receiver)]].concat());
    html! {
        p.key {
            @for (place, receiver) in receivers.iter().enumerate().take(SHAPES - 1) {
                a href=(only(receiver)) {
                    svg viewBox="-7 -7 14 14" aria-hidden="true" {
                        use.m href=(format!("#r{place}")) {}
                    }
                    bdi { (short(receiver, 40)) }
                }
            }
            @if receivers.len() >= SHAPES {
                span {
                    svg viewBox="-7 -7 14 14" aria-hidden="true" { use.m href="#r6" {} } "others"
                }
            }
            span {
                svg viewBox="-7 -7 14 14" aria-hidden="true" { use href="#fail" {} } "not delivered"
            }
            span {
                svg viewBox="0 0 14 14" aria-hidden="true" {
                    rect.hush width="14" height="14" rx="3" {}
                }
                "silenced"
            }
            span {
                svg viewBox="0 0 14 14" aria-hidden="true" {
                    rect.gap y="6" width="14" height="3" {}
                }
                "no history"
            }
        }
    }
}

//! The history page: alerts and notifications over time, and the noise report.

mod chart;
mod firings;
pub(crate) mod lanes;
mod noise;

use alloc::{borrow::ToOwned as _, format, string::String, vec::Vec};
use core::time::Duration;

use maud::{Markup, html};

use self::{chart::SHAPES, lanes::Selection};
use super::{
    alert_parts::{gap_list, problem_list},
    context::{Context, filters},
    filter::Filters,
    formatting::{CHIP_TEXT_MAX, datetime_local, grouped, short},
    layout::{self, Head, Tab, errors, icon, keep},
    rendered::Rendered,
};
use crate::{
    history::{HistoryFilter, StoredHistory},
    template::LinkStamp,
    time::{
        Timestamp,
        civil::{Civil, date_of, day_number},
        rfc3339::parse_api,
    },
    view::noise::needed_since,
};

/// The query parameters of the history page.
#[derive(Clone, Debug)]
pub struct Choice {
    filters: Vec<String>,
    typed: String,
    range: Range,
    receiver: String,
    /// Set if single firings are listed.
    firings: Option<firings::Choice>,
}

#[derive(Clone, Debug, PartialEq)]
enum Range {
    /// From 18:00 to 09:00.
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
    pub(super) fn read(last: &dyn Fn(&str) -> Option<String>, filters: Vec<String>) -> Self {
        let word = last("range").unwrap_or_default();
        let known = RANGES.iter().find(|(_, name, _)| *name == word);
        let own = last("from").filter(|from| !from.is_empty()).zip(last("to"));
        let stamp = last(LinkStamp::PARAMETER).and_then(|it| LinkStamp::parse(&it));
        let range = match (stamp, known, own) {
            (Some(stamp), ..) => Range::Around(stamp.sent_at),
            (_, Some((range, ..)), _) => range.clone(),
            (_, None, Some((from, to))) => Range::Own(from, to),
            (_, None, None) => Range::Day,
        };
        let typed = last("q").unwrap_or_default();
        let receiver = last("receiver").unwrap_or_default();
        Self { filters, typed, range, receiver, firings: firings::Choice::read(last) }
    }

    /// Returns the selected period for a user whose UTC offset is `offset` minutes.
    fn span(&self, now: Timestamp, offset: i16) -> (Timestamp, Timestamp) {
        match &self.range {
            Range::Day => (now - Duration::from_secs(86_400), now),
            Range::Week => (now - Duration::from_secs(7 * 86_400), now),
            Range::Around(at) => {
                let until = (*at + Duration::from_secs(2)).min(now);
                (until - Duration::from_secs(600), until)
            }
            Range::Night => {
                let here = Civil::at(now, offset);
                let today = day_number(here.year, here.month, here.day);
                let at = |day: i64, hour: u8| {
                    let (year, month, day) = date_of(day);
                    let civil = Civil { year, month, day, hour, minute: 0, second: 0, nanos: 0 };
                    Timestamp::from_parts(civil.unix_seconds(offset), 0)
                };
                // From 18:00 on, select the night that is just beginning.
                let day = if here.hour >= 18 { today + 1 } else { today };
                (at(day - 1, 18), at(day, 9).min(now))
            }
            Range::Own(from, to) => {
                let read = |text: &str| {
                    let seconds = if text.len() == 16 { ":00" } else { "" };
                    let at = parse_api(&format!("{text}{seconds}Z")).ok()?.at;
                    let ahead = Duration::from_secs(u64::from(offset.unsigned_abs()) * 60);
                    Some(if offset < 0 { at + ahead } else { at - ahead })
                };
                let to = read(to).unwrap_or(now).min(now);
                let from = read(from).unwrap_or(to - Duration::from_secs(86_400));
                (from.min(to - Duration::from_secs(60)), to)
            }
        }
    }

    /// Returns the earliest time for which the page needs history. The report also covers the
    /// previous period, for comparison.
    pub(super) fn needed_since(&self, now: Timestamp, offset: i16) -> Timestamp {
        let (since, until) = self.span(now, offset);
        needed_since(since, until)
    }

    fn pairs<'a>(&'a self, filters: &'a Filters, words: &'a str) -> Vec<(&'a str, &'a str)> {
        let mut pairs: Vec<(&str, &str)> =
            filters.shown.iter().map(|text| ("filter", &**text)).collect();
        if !words.is_empty() {
            pairs.push(("q", words));
        }
        if !self.receiver.is_empty() {
            pairs.push(("receiver", &self.receiver));
        }
        pairs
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

/// Renders the page.
pub(super) fn page(cx: Context<'_>, choice: &Choice, stored: &StoredHistory) -> Rendered {
    let mut filters = filters(cx.about, &choice.filters);
    let words = filters.search(cx.about.mode, cx.view, &choice.typed);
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
    let (since, until) = choice.span(cx.now, cx.offset);
    let history_filter = HistoryFilter {
        since,
        until: Some(until),
        matchers: filters.matchers.clone(),
        limit: usize::MAX,
        ..HistoryFilter::default()
    };
    let own = [choice.pairs(&filters, &words), choice.range_pairs()].concat();
    if let Some(list) = &choice.firings {
        return firings::page(
            cx,
            list,
            stored,
            (&history_filter, &filters, &choice.receiver),
            &own,
        );
    }
    let history = stored.read(&history_filter);
    let selection = Selection::new(&history, &history_filter, &filters, &choice.receiver);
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
            div { h1 { (title) } p.soft { (cx.time(since)) " to " (cx.time(until)) } }
            (ranges(cx, choice, &filters, &words, (since, until)))
        }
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
        (errors(&filters.errors))
        (problem_list(&history))
        (gap_list(cx, &gaps))
        @if lanes.shown.is_empty() {
            @if history.loaded_since().is_none_or(|at| at <= since) {
                div.empty { p { b { "No alert is recorded in this period." } } }
            }
        } @else {
            (key(cx, choice, &filters, &words, &lanes.receivers))
            (chart::chart(cx, &lanes, &gaps, (since, until), &own))
        }
        (noise::section(cx, &selection.report(cx), &choice.receiver))
    };
    Rendered::html(200, layout::frame(cx, Head::new(Tab::History, title), &main))
}

fn ranges(
    cx: Context<'_>,
    choice: &Choice,
    filters: &Filters,
    words: &str,
    (since, until): (Timestamp, Timestamp),
) -> Markup {
    let own = choice.pairs(filters, words);
    let is_own = matches!(choice.range, Range::Own(..));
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
                            value=(datetime_local(cx, since)) required;
                    }
                    div.field {
                        label for="to" { "To" }
                        input.in #to type="datetime-local" name="to"
                            value=(datetime_local(cx, until)) required;
                    }
                    button.main type="submit" { "Show" }
                }
            }
        }
    }
}

fn search(cx: Context<'_>, choice: &Choice, filters: &Filters, words: &str) -> Markup {
    let range = choice.range_pairs();
    let receiver = [("receiver", &*choice.receiver)];
    let receiver = if choice.receiver.is_empty() { &[][..] } else { &receiver[..] };
    let without = |at: Option<usize>| {
        let rest = filters.shown.iter().enumerate().filter(|(i, _)| Some(*i) != at);
        let mut pairs: Vec<(&str, &str)> = rest.map(|(_, text)| ("filter", &**text)).collect();
        pairs.push(("q", words));
        pairs.extend(&range);
        if at.is_some() {
            pairs.extend(receiver);
        }
        cx.link("/history", &pairs)
    };
    let kept: Vec<(&str, &str)> = filters.shown.iter().map(|text| ("filter", &**text)).collect();
    html! {
        form.find #search role="search" method="get" action=(cx.link("/history", &[])) {
            (keep(&kept)) (keep(&range)) (keep(receiver))
            div.box {
                (icon("find"))
                @for (at, text) in filters.shown.iter().enumerate() {
                    @let shown = short(text, CHIP_TEXT_MAX);
                    span.chip {
                        bdi { (shown) }
                        a.remove href=(without(Some(at))) aria-label=(format!("Remove {shown}")) {
                            "×"
                        }
                    }
                }
                @if !choice.receiver.is_empty() {
                    span.chip { i { "receiver" } " " bdi { (short(&choice.receiver, 60)) }
                        a.remove href=(without(None)) aria-label="Remove the receiver" { "×" } }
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
fn key(
    cx: Context<'_>,
    choice: &Choice,
    filters: &Filters,
    words: &str,
    receivers: &[String],
) -> Markup {
    let only = |receiver: &str| {
        let mut pairs = Choice { receiver: String::new(), ..choice.clone() }
            .pairs(filters, words)
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect::<Vec<_>>();
        pairs.extend(choice.range_pairs().iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned())));
        pairs.push(("receiver".to_owned(), receiver.to_owned()));
        let pairs: Vec<(&str, &str)> =
            pairs.iter().map(|(name, value)| (&**name, &**value)).collect();
        cx.link("/history", &pairs)
    };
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
        }
    }
}

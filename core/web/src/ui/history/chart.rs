//! The chart of the history page: a lane for each set of alerts, with a mark for each notification.

use alloc::{borrow::ToOwned as _, collections::BTreeSet, format, string::String, vec::Vec};

use campana_base::time::Timestamp;
use campana_snapshot::noise::NIGHT;
use campana_storage::history::Gap;
use maud::{Html, html};

use super::{
    firings,
    lanes::{Lane, LaneNotification, Lanes},
};
use crate::ui::{
    context::Context,
    formatting::{CHIP_LINK_MAX, all_equal},
    layout,
};

/// A lane with more firings than this draws overlapping ones as one bar.
const BARS_MAX: usize = 500;

/// In a period of more days, the nights are too narrow to be shaded.
const NIGHTS_MAX: i64 = 100;

/// The shapes for receivers. The last one is shared by all remaining receivers.
const MARKS: [&str; 7] = [
    "<circle r=\"5\"/>",
    "<path d=\"M0-5.5 5.5 0 0 5.5-5.5 0z\"/>",
    "<path d=\"M-4-4h8v8h-8z\"/>",
    "<path d=\"M0-5 5 4H-5z\"/>",
    "<path d=\"M0 5 5-4H-5z\"/>",
    "<path d=\"M-1.5-5h3V5h-3z\"/>",
    "<circle r=\"3\"/>",
];

/// The number of shapes for receivers.
pub(super) const SHAPES: usize = MARKS.len();

/// The mark of a failed notification.
const FAILED: usize = MARKS.len();

/// A mark in the chart: one notification, or several that are too close to draw separately.
struct Mark<'a> {
    /// The horizontal position in percent.
    x: f64,
    /// The shape: an index into [`MARKS`], or [`FAILED`].
    id: usize,
    at: Timestamp,
    receiver: &'a str,
    others: usize,
}

impl Mark<'_> {
    fn title(&self, cx: Context<'_>) -> String {
        let clock = cx.clock(self.at);
        let what = if self.id == FAILED { " failed" } else { "" };
        match self.others {
            0 => format!("{}{what}, {clock}", self.receiver),
            others => format!("{}{what}, {clock}, and {others} more", self.receiver),
        }
    }
}

fn mark_of(receivers: &[String], receiver: &str) -> usize {
    let place = receivers.iter().position(|it| it == receiver).unwrap_or(MARKS.len());
    place.min(MARKS.len() - 1)
}

/// Renders the chart of a period. `query` has the parameters of the page.
pub(super) fn chart(
    cx: Context<'_>,
    lanes: &Lanes<'_>,
    gaps: &[Gap],
    (since, end): (Timestamp, Timestamp),
    query: &[(&str, &str)],
) -> Html {
    let (hours, nights) = (ticks(cx, since, end), nights(cx, since, end));
    let offset = |at: Timestamp| at.as_micros() - since.as_micros();
    let place = |at| offset(at) as f64 / offset(end).max(1) as f64 * 100.0;
    let mut symbols = String::from("<symbol id=\"grid\">");
    for (from, to) in nights {
        let (x, width) = (place(from), place(to) - place(from));
        symbols +=
            &format!("<rect class=\"night\" x=\"{x:.2}%\" width=\"{width:.2}%\" height=\"46\"/>");
    }
    for gap in gaps {
        let x = place(gap.from);
        let width = place(gap.until) - x;
        symbols += &format!(
            "<rect class=\"gap\" x=\"{x:.2}%\" width=\"{width:.2}%\" y=\"43\" height=\"3\"/>"
        );
    }
    for (at, _) in &hours {
        let x = place(*at);
        symbols += &format!("<line class=\"grid\" x1=\"{x:.2}%\" x2=\"{x:.2}%\" y2=\"46\"/>");
    }
    symbols += "</symbol>";
    for (number, mark) in MARKS.iter().enumerate() {
        symbols += &format!("<symbol id=\"r{number}\" overflow=\"visible\">{mark}</symbol>");
    }
    symbols += "<symbol id=\"fail\" overflow=\"visible\"><path class=\"x\" d=\"m-4-4 8 8M4-4l-8 8\"/></symbol>";
    html! {
        section.list.lanes aria-label="Alerts and notifications over time" {
            // Contains only numbers and constants, so it needs no escaping.
            svg.sprite aria-hidden="true" { (Html::from_already_escaped(symbols)) }
            div.lane.axis {
                span.key.wideonly { "Alerts" }
                svg.t aria-hidden="true" {
                    @for (at, text) in &hours {
                        text x=(format!("{:.2}%", place(*at))) y="18" { (text) }
                    }
                }
                small.n { "sent" }
            }
            ol {
                @for lane in &lanes.shown {
                    (show(cx, lane, &lanes.receivers, &place, (end, query)))
                }
            }
        }
        (layout::and_more(lanes.hidden, "row"))
    }
}

/// Returns the ticks of the time axis with their labels.
fn ticks(cx: Context<'_>, since: Timestamp, until: Timestamp) -> Vec<(Timestamp, String)> {
    const HOUR: i64 = 3600;
    const DAY: i64 = 24 * HOUR;
    let span = until.since(since).as_secs().cast_signed();
    let steps = [60, HOUR / 12, HOUR / 4, HOUR, 3 * HOUR, 6 * HOUR, DAY, 7 * DAY];
    let step = steps.into_iter().find(|step| span / step <= 8).unwrap_or(30 * DAY);
    let [from, to] = [since, until].map(|at| cx.zone.local_seconds(at));
    // The margins cover an hour that daylight saving time repeats.
    let local = (from - HOUR).div_euclid(step)..=(to + HOUR).div_euclid(step);
    let times = local.flat_map(|count| <[Timestamp; 2]>::from(cx.zone.times_of(count * step)));
    let times = BTreeSet::from_iter(times.filter(|at| since < *at && *at < until));
    let label = |at| {
        let local = cx.zone.civil(at);
        if step >= DAY { cx.day(at) } else { format!("{:02}:{:02}", local.hour, local.minute) }
    };
    times.into_iter().map(|at| (at, label(at))).collect()
}

fn nights(cx: Context<'_>, since: Timestamp, until: Timestamp) -> Vec<(Timestamp, Timestamp)> {
    let (first, last) = (cx.zone.day(since) - 1, cx.zone.day(until));
    if last - first > NIGHTS_MAX {
        return Vec::new();
    }
    let (begins, ends) = NIGHT;
    let night = |day| {
        let (from, to) = (cx.zone.hour_on(day, begins), cx.zone.hour_on(day + 1, ends));
        (from.max(since), to.min(until))
    };
    (first..=last).map(night).filter(|(from, to)| from < to).collect()
}

fn show(
    cx: Context<'_>,
    lane: &Lane<'_>,
    receivers: &[String],
    place: &dyn Fn(Timestamp) -> f64,
    (until, query): (Timestamp, &[(&str, &str)]),
) -> Html {
    /// The width of a mark, in percent.
    const WIDTH: f64 = 1.5;
    let summary = lane.summary(cx, until);
    let link = lane.only_link().map(String::from).unwrap_or_else(|| {
        // Without its long labels, the list may have the firings of other lanes too.
        let is_short =
            |name: &str| lane.labels.get(name).is_some_and(|it| it.len() <= CHIP_LINK_MAX);
        let filter = all_equal(&lane.labels.filter(is_short));
        cx.link("/history", &[query, &[("filter", &filter), firings::Choice::PARAMETER]].concat())
    });
    let class = ["crit", "warn", "info", "info"][lane.rank];
    // Overlapping marks are merged, because a shifted one would show a wrong time.
    let mut marks: Vec<Mark<'_>> = Vec::new();
    for LaneNotification { at, receiver, is_delivered } in &lane.notifications {
        let x = place(*at);
        let id = if *is_delivered { mark_of(receivers, receiver) } else { FAILED };
        let mark = Mark { x, id, at: *at, receiver, others: 0 };
        match marks.last_mut().filter(|last| x < last.x + WIDTH) {
            // A failure takes precedence in a merged mark.
            Some(last) if id == FAILED => {
                *last = Mark { x: last.x, others: last.others + 1, ..mark }
            }
            Some(last) => last.others += 1,
            None => marks.push(mark),
        }
    }
    let is_crowded = lane.notifications.len() as f64 > 60.0 / WIDTH || lane.fired.len() > BARS_MAX;
    let mut fired: Vec<(f64, f64)> = Vec::new();
    for (from, to) in lane.fired.iter().map(|(from, to)| (place(*from), place(*to))) {
        match fired.last_mut().filter(|last| is_crowded && from <= last.1 + 0.1) {
            Some(last) => last.1 = last.1.max(to),
            None => fired.push((from, to)),
        }
    }
    html! {
        li.lane {
            div {
                a.name href=(link) { bdi { (lane.name()) } }
                small { bdi { (summary) } }
            }
            svg.t role="img" aria-label=(summary) {
                use href="#grid" {}
                @for (from, to) in lane.silenced.keys() {
                    rect.hush x=(format!("{:.2}%", place(*from))) y="19" rx="4"
                        width=(format!("{:.2}%", place(*to) - place(*from))) height="22" {}
                }
                @for (from, to) in &fired {
                    rect class=(class) x=(format!("{from:.2}%")) y="26" rx="2"
                        width=(format!("{:.2}%", (to - from).max(0.3))) height="8" {}
                }
                @for mark in &marks {
                    @let id = if mark.id == FAILED { "#fail".to_owned() } else {
                        format!("#r{}", mark.id)
                    };
                    use.m href=(id) x=(format!("{:.2}%", mark.x)) y="10" {
                        title { (mark.title(cx)) }
                    }
                }
            }
            span.n { (lane.notifications.iter().filter(|sent| sent.is_delivered).count()) }
        }
    }
}

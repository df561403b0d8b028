//! The On-call page: who is on call, the shifts of four weeks, and the overrides.

mod form;
mod outcome;
mod own_receivers;
mod remarks;

use alloc::{format, string::String, sync::Arc, vec::Vec};

use maud::{Html, html};

pub(crate) use self::outcome::OverrideOutcome;

use campana_base::time::{
    Stamp, Timestamp,
    rfc3339::{parse_rfc3339, write_nanos},
};
use campana_model::on_call::{OnCallSchedule, Shift, timeline::TIMELINE};

use super::{
    context::{About, Context, link},
    hand_pages,
    layout::{self, Head, Tab},
    rendered::Rendered,
};

/// The path of the page, and of its forms.
pub(crate) const PATH: &str = "/on-call";

/// Maximum shifts listed for each of several schedules. A link leads to all of them.
const OVERVIEW_SHIFTS_MAX: usize = 6;

/// The query of the page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    schedule: Option<String>,
    /// The start and the end of the shift to take.
    shift: Option<(Timestamp, Timestamp)>,
    /// The fields of the form that takes it, if the user has had their times checked.
    typed: Vec<(&'static str, String)>,
    /// What the last form did to an override.
    outcome: Option<OverrideOutcome>,
    /// The filters of other pages that the query has, each with its error.
    refused: Vec<(String, String)>,
}

impl Choice {
    pub(super) fn read(last: &dyn Fn(&str) -> Option<String>) -> Self {
        let time = |name| Some(parse_rfc3339(&last(name)?).ok()?.at);
        let refuse = |name| {
            Some((format!("{name}={}", last(name)?), "this page filters only by schedule".into()))
        };
        let refused =
            ["q", "filter", "person", "receiver", "state"].into_iter().filter_map(refuse).collect();
        let outcome = last("done").and_then(|done| OverrideOutcome::read(&done, last("id")));
        let of_form = time("shiftStart").zip(time("shiftEnd"));
        let fields = ["zone", "start", "end", "author"].into_iter().filter(|_| of_form.is_some());
        let typed = fields.filter_map(|name| Some((name, last(name)?))).collect();
        let shift = of_form.or_else(|| time("start").zip(time("end")));
        Self { schedule: last("schedule"), shift, typed, outcome, refused }
    }
}

/// Returns the link to one schedule, or to all.
fn schedule_link(about: About<'_>, name: Option<&str>) -> String {
    link(about, PATH, name.map(|it| ("schedule", it)).as_slice())
}

pub(super) fn page(cx: Context<'_>, choice: &Choice) -> Rendered {
    let name = choice.schedule.as_deref();
    let all = cx.view.config.extensions().schedules.iter();
    let shown: Vec<_> = all.filter(|it| name.is_none_or(|name| *it.name == *name)).collect();
    let is_unknown = shown.is_empty() && name.is_some();
    let main = match (&*shown, choice.shift) {
        ([schedule], Some(shift)) => form::form(cx, schedule, shift, &choice.typed),
        _ => html! {
            div.line { h1 { "On-call" } (hand_pages::create_link(cx)) }
            (layout::errors(&choice.refused))
            @if let Some(outcome) = &choice.outcome { (outcome.show()) }
            @if let Some(OverrideOutcome::Created(id)) = &choice.outcome {
                (remarks::newly_covered(cx, id))
            }
            @for warning in cx.view.roster().warnings_about(name, cx.now, &|at| cx.clock(at)) {
                p.warning { "Warning: " (warning) "." }
            }
            @if shown.is_empty() {
                p.empty {
                    (if is_unknown { "No schedule has this name." } else { "No schedules." })
                    " Define people and schedules in the extensions file."
                }
            }
            @if shown.len() > 1 { (overview(cx, &shown)) }
            (own_receivers::section(cx))
            @let limit = if shown.len() == 1 { usize::MAX } else { OVERVIEW_SHIFTS_MAX };
            @for schedule in &shown { (section(cx, schedule, limit)) }
            (overrides(cx, name))
            @if name.is_some() { p { a href=(schedule_link(cx.about, None)) { "All schedules" } } }
        },
    };
    let page = layout::frame(cx, Head::new(Tab::OnCall, "On-call"), &main);
    Rendered::html(if is_unknown { 404 } else { 200 }, page)
}

/// Shows who is on call in each schedule.
fn overview(cx: Context<'_>, schedules: &[&OnCallSchedule]) -> Html {
    let roster = cx.view.roster();
    html! {
        section.card.flat #now aria-labelledby="nh" {
            h2.head #nh { "On call now" }
            table {
                thead { tr {
                    th scope="col" { "Schedule" } th scope="col" { "On call" } th scope="col" { "Backup" }
                } }
                tbody { @for schedule in schedules { tr {
                    @let shift = roster.timeline(schedule, cx.now).into_iter().next();
                    @let replacement = shift.as_ref().and_then(|it| it.override_id.as_ref());
                    th scope="row" {
                        a href=(schedule_link(cx.about, Some(&schedule.name))) {
                            bdi { (schedule.name) }
                        }
                    }
                    td {
                        b { (who(schedule, roster.on_call(schedule, cx.now))) }
                        @if let Some(shift) = shift.as_ref().filter(|it| it.person.is_some()) {
                            small { "until " (cx.time(shift.ends_at)) }
                        }
                        @let mut overrides = cx.view.overrides().iter();
                        @if let Some(it) = overrides.find(|it| Some(&it.id) == replacement) {
                            small.by { "override by " bdi { (it.created_by) } }
                        }
                    }
                    td { (who(schedule, roster.next(schedule, cx.now))) }
                } } }
            }
        }
    }
}

fn section(cx: Context<'_>, schedule: &OnCallSchedule, limit: usize) -> Html {
    let (roster, name) = (cx.view.roster(), &*schedule.name);
    let (on_call, next) = (roster.on_call(schedule, cx.now), roster.next(schedule, cx.now));
    let shifts = roster.timeline(schedule, cx.now);
    html! {
        section.card.flat.schedule aria-label=(name) {
            h2.head {
                bdi { (name) }
                a.end href=(cx.link(&format!("/api/v2/schedules/{name}/calendar.ics"), &[])) {
                    "Calendar"
                }
            }
            dl.sums {
                div { dt { "On call now" } dd { (who(schedule, on_call)) } }
                div { dt { "Next (backup)" } dd { (who(schedule, next)) } }
            }
            (chart(cx, schedule, &shifts))
            (remarks::absences(cx, schedule))
            ol.shifts { @for shift in shifts.iter().take(limit) { (row(cx, schedule, shift)) } }
            @if shifts.len() > limit {
                p.more {
                    a href=(schedule_link(cx.about, Some(name))) { "All " (shifts.len()) " shifts" }
                }
            }
        }
    }
}

fn who(schedule: &OnCallSchedule, person: Option<&Arc<str>>) -> Html {
    html! { @match person {
        Some(name) => bdi { (name) },
        None => { bdi { (schedule.fallback) } " (fallback)" },
    } }
}

/// Draws one lane per person. Screen readers get the same facts from the list.
fn chart(cx: Context<'_>, schedule: &OnCallSchedule, shifts: &[Shift]) -> Html {
    let percent = |at: Timestamp| at.since(cx.now).div_duration_f64(TIMELINE).min(1.0) * 100.0;
    let mut people = Vec::new();
    for person in shifts.iter().map(|it| it.person.as_ref()) {
        if !people.contains(&person) {
            people.push(person);
        }
    }
    html! {
        div.weeks aria-hidden="true" {
            small {
                span { "Now" }
                @for week in 1..4 { span { (cx.brief_time(cx.now + TIMELINE / 4 * week)) } }
            }
            @for person in people {
                span { (who(schedule, person)) }
                svg {
                    @for x in ["25%", "50%", "75%"] { line.grid x1=(x) x2=(x) y2="100%" {} }
                    @for it in shifts.iter().filter(|it| it.person.as_ref() == person) {
                        @let (from, until) = (percent(it.starts_at), percent(it.ends_at));
                        rect.gap[person.is_none()].taken[it.override_id.is_some()]
                            x=(format!("{from:.2}%")) y="4" height="16" rx="2"
                            width=(format!("{:.2}%", (until - from).max(0.3))) {}
                    }
                }
            }
        }
    }
}

fn row(cx: Context<'_>, schedule: &OnCallSchedule, shift: &Shift) -> Html {
    let [start, end] = [shift.starts_at, shift.ends_at].map(exact);
    let query = [("schedule", &*schedule.name), ("start", &*start), ("end", &*end)];
    html! { li {
        div {
            b { (who(schedule, shift.person.as_ref())) }
            @if shift.override_id.is_some() { span.tag.by { "override" } }
            @if let Some(away) = &shift.away { span.tag { bdi { (away) } " is away" } }
            small { (period(cx, shift.starts_at, shift.ends_at)) }
        }
        @if cx.may_override(&schedule.name) {
            a.btn href=(cx.link(PATH, &query)) { "Take this shift" }
        }
    } }
}

/// Lists the overrides that have not ended, including those that a newer one hides.
fn overrides(cx: Context<'_>, schedule: Option<&str>) -> Html {
    let mut all = Vec::from_iter(cx.view.overrides().iter());
    all.retain(|it| cx.now < it.ends_at && schedule.is_none_or(|name| *it.schedule == *name));
    all.sort_by_key(|it| it.starts_at);
    let overlaps = cx.view.roster().overlaps(cx.now);
    html! { @if !all.is_empty() {
        form.card.flat #overrides method="post" action=(schedule_link(cx.about, schedule)) {
            h2.head { "Overrides" }
            ul.shifts { @for it in all { li {
                div {
                    b { bdi { (it.person) } } " for " bdi { (it.schedule) }
                    small {
                        (period(cx, it.starts_at, it.ends_at)) ", by " bdi { (it.created_by) }
                    }
                    (remarks::overlap(cx, overlaps.get(&*it.id)))
                }
                @if cx.may_override(&it.schedule) {
                    button type="submit" name="expire" value=(it.id) { "End override" }
                }
            } } }
        }
    } }
}

fn period(cx: Context<'_>, start: Timestamp, end: Timestamp) -> Html {
    html! {
        @if start <= cx.now { "Now" } @else { (cx.today_beside(start, end)) (cx.time(start)) }
        " until " (cx.time(end))
    }
}

/// Formats a time without rounding, which would leave a sliver of a shift to its old holder.
fn exact(at: Timestamp) -> String {
    let mut text = String::new();
    write_nanos(&mut text, Stamp::utc(at));
    text
}

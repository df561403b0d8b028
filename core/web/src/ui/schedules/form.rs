//! The form that takes a shift. Each person has a submit button.

use alloc::{
    collections::BTreeSet,
    string::{String, ToString as _},
    vec::Vec,
};
use core::{ops::Range, time::Duration};

use campana_base::time::Timestamp;
use campana_config::access::Permission;
use campana_model::{
    interval::parse_location,
    on_call::{
        OnCallSchedule, Person,
        typed_time::{format_local, parse_field},
    },
};
use maud::{Html, html};

use super::{PATH, exact, period, schedule_link, who};
use crate::ui::{
    access,
    context::Context,
    formatting::plural,
    layout::{keep, no_default_button},
    submission::id_field,
};

/// How far ahead the form looks for the holders of shifts. No override ends later.
const HOLDERS_HORIZON: Duration = Duration::from_secs(400 * 86_400);

/// Maximum shifts that the form lists. A last line names the holders of the others.
const HOLDERS_MAX: usize = 8;

/// Returns the value that the user has given a field.
type Filled<'a> = &'a dyn Fn(&str) -> Option<&'a str>;

/// Renders the form for a shift. `typed` are its fields, if the query has them.
pub(super) fn form(
    cx: Context<'_>,
    schedule: &OnCallSchedule,
    (start, end): (Timestamp, Timestamp),
    typed: &[(&str, String)],
) -> Html {
    let filled = |name: &str| {
        cx.filled(name).or(typed.iter().find(|(key, _)| *key == name).map(|(_, text)| &**text))
    };
    let (schedules, members) = (&cx.view.config.extensions().schedules, schedule.members());
    let is_user = |it: &Person| cx.user() == Some(&*it.name);
    let able = schedules.people().filter(|it| schedules.check_person(schedule, &it.name).is_ok());
    let mut able = Vec::from_iter(able);
    able.sort_by_key(|it| (!is_user(it), !members.contains(&it.name)));
    let back = schedule_link(cx.about, Some(&schedule.name));
    let query = [("schedule", &*schedule.name), ("start", &exact(start)), ("end", &exact(end))];
    let action = cx.link(PATH, &query);
    let start = start.max(cx.now).min(end);
    let time = |name, shown| match filled(name).zip(filled("zone")) {
        Some((text, zone)) => parse_field(text, zone, Some(shown)).ok(),
        None => Some(shown),
    };
    let taken = time("start", start).zip(time("end", end)).map(|(from, until)| from..until);
    html! {
        h1 { "Take a shift of " bdi { (schedule.name) } }
        div #holders aria-live="polite" { @if let Some(taken) = taken { (holders(cx, schedule, taken)) } }
        (access::limits(cx, Permission::Override))
        @if cx.may(Permission::Override) && !cx.may_override(&schedule.name) {
            p #limits.error {
                "Your permission " code { "override" } " does not cover this schedule."
            }
        } @else if cx.may(Permission::Override) {
            form.card #take method="post" action=(action) {
                (no_default_button())
                (seen_fields(cx, schedule, (start, end)))
                (time_fields(schedule, (start, end), &filled))
                p.no-script { button type="submit" formmethod="get" { "Show whose shifts these are" } }
                details open[filled("author").is_some_and(|name| !name.is_empty())] {
                    summary { "For somebody else" }
                    div.field {
                        label for="author" { "Your name" }
                        input.in #author name="author" autocomplete="name"
                            value=[cx.user().or(filled("author"))] readonly[cx.user().is_some()];
                    }
                }
                fieldset {
                    legend { "Who takes it?" }
                    div.acts { @for it in able {
                        button.main[is_user(it)] type="submit" name="person" value=(it.name) {
                            bdi { (it.name) }
                        }
                    } }
                }
            }
        }
        p { a href=(back) { "Cancel" } }
    }
}

/// Says whose shifts an override of a period would take.
fn holders(cx: Context<'_>, schedule: &OnCallSchedule, taken: Range<Timestamp>) -> Html {
    // A link or a field can name any period.
    let taken = taken.start.max(cx.now)..taken.end.min(cx.now + HOLDERS_HORIZON);
    let shifts = if taken.is_empty() {
        Vec::new()
    } else {
        cx.view.roster().clipped_shifts(schedule, taken)
    };
    let (listed, others) = shifts.split_at(shifts.len().min(HOLDERS_MAX));
    let other_holders = BTreeSet::from_iter(others.iter().map(|shift| shift.person.as_ref()));
    html! {
        @for shift in listed {
            p.holder { span {
                "This shift belongs to " b { (who(schedule, shift.person.as_ref())) }
                @if shift.override_id.is_some() { ", by an override" }
                ": " (period(cx, shift.starts_at, shift.ends_at)) "."
            } }
        }
        @if !others.is_empty() {
            p.holder { span {
                "It also takes " (plural(others.len(), "later shift")) " of "
                @for (index, person) in other_holders.into_iter().enumerate() {
                    @if index > 0 { ", " } b { (who(schedule, person)) }
                }
                "."
            } }
        }
    }
}

/// Renders the hidden fields by which the server detects a change of the shift, or a second tap.
fn seen_fields(
    cx: Context<'_>,
    schedule: &OnCallSchedule,
    (start, end): (Timestamp, Timestamp),
) -> Html {
    let overrides = cx.view.overrides();
    let seen_at = overrides.of(&schedule.name).map(|one| one.created_at).fold(cx.now, Ord::max);
    html! {
        (id_field(cx))
        (keep(&[
            ("schedule", &schedule.name),
            ("shiftStart", &exact(start)),
            ("shiftEnd", &exact(end)),
            ("overrides", &overrides.digest(&schedule.name, &(start..end)).to_string()),
            ("seenAt", &exact(seen_at)),
        ]))
    }
}

/// Renders the times on the schedule's clock. The script converts them to the user's.
fn time_fields(
    schedule: &OnCallSchedule,
    (start, end): (Timestamp, Timestamp),
    filled: Filled<'_>,
) -> Html {
    let chosen = filled("zone").and_then(|name| parse_location(name).ok());
    let location = chosen.as_ref().unwrap_or(&schedule.location);
    let zone = location.name();
    html! {
        (keep(&[("zone", zone)]))
        div.two {
            @for (name, label, at) in [("start", "From", start), ("end", "Until", end)] {
                @let shown = format_local(at, location);
                div.field {
                    label for=(name) { (label) " (" span data-zone { (zone) } ")" }
                    input.in id=(name) name=(name) type="datetime-local" required
                        value=(filled(name).unwrap_or(&shown));
                }
            }
        }
    }
}

//! The form that takes a shift. Each person has a submit button.

use alloc::{string::ToString as _, vec::Vec};

use campana_base::time::Timestamp;
use campana_config::access::Permission;
use campana_model::{
    interval::parse_location,
    on_call::{OnCallSchedule, Person, timeline::TIMELINE, typed_time::format_local},
};
use maud::{Markup, html};

use super::{PATH, exact, period, schedule_link, who};
use crate::ui::{
    access,
    context::Context,
    layout::{keep, no_default_button},
    submission::id_field,
};

pub(super) fn form(
    cx: Context<'_>,
    schedule: &OnCallSchedule,
    (start, end): (Timestamp, Timestamp),
) -> Markup {
    let (schedules, members) = (&cx.view.config.extensions().schedules, schedule.members());
    let is_user = |it: &Person| cx.user() == Some(&*it.name);
    let able = schedules.people().filter(|it| schedules.check_person(schedule, &it.name).is_ok());
    let mut able = Vec::from_iter(able);
    able.sort_by_key(|it| (!is_user(it), !members.contains(&it.name)));
    let back = schedule_link(cx.about, Some(&schedule.name));
    let query = [("schedule", &*schedule.name), ("start", &exact(start)), ("end", &exact(end))];
    let action = cx.link(PATH, &query);
    let start = start.max(cx.now).min(end);
    // A link can name any period.
    let listed = start.max(cx.now)..end.min(cx.now + TIMELINE);
    let holders =
        if listed.is_empty() { Vec::new() } else { cx.view.roster().shifts(schedule, listed) };
    html! {
        h1 { "Take a shift of " bdi { (schedule.name) } }
        @for shift in holders {
            p.holder { span {
                "This shift belongs to " b { (who(schedule, shift.person.as_ref())) }
                @if shift.override_id.is_some() { ", by an override" }
                ": " (period(cx, shift.starts_at, shift.ends_at)) "."
            } }
        }
        (access::limits(cx, Permission::Override))
        @if cx.may(Permission::Override) && !cx.may_override(&schedule.name) {
            p #limits.error {
                "Your permission " code { "override" } " does not cover this schedule."
            }
        } @else if cx.may(Permission::Override) {
            form.card #take method="post" action=(action) {
                (no_default_button())
                (seen_fields(cx, schedule, (start, end)))
                (time_fields(cx, schedule, (start, end)))
                details open[cx.filled("author").is_some_and(|name| !name.is_empty())] {
                    summary { "For somebody else" }
                    div.field {
                        label for="author" { "Your name" }
                        input.in #author name="author" autocomplete="name"
                            value=[cx.user().or(cx.filled("author"))] readonly[cx.user().is_some()];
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

/// Renders the hidden fields by which the server detects a change of the shift, or a second tap.
fn seen_fields(
    cx: Context<'_>,
    schedule: &OnCallSchedule,
    (start, end): (Timestamp, Timestamp),
) -> Markup {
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
    cx: Context<'_>,
    schedule: &OnCallSchedule,
    (start, end): (Timestamp, Timestamp),
) -> Markup {
    let filled = cx.filled("zone").and_then(|name| parse_location(name).ok());
    let location = filled.as_ref().unwrap_or(&schedule.location);
    let zone = location.name();
    html! {
        (keep(&[("zone", zone)]))
        div.two {
            @for (name, label, at) in [("start", "From", start), ("end", "Until", end)] {
                @let shown = format_local(at, location);
                div.field {
                    label for=(name) { (label) " (" span data-zone { (zone) } ")" }
                    input.in id=(name) name=(name) type="datetime-local" required
                        value=(cx.filled(name).unwrap_or(&shown));
                }
            }
        }
    }
}

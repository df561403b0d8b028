//! The form that takes a shift. Each person has a submit button.

use alloc::vec::Vec;

use maud::{Markup, html};

use super::{exact, period, schedule_link};
use crate::{
    access::Permission,
    on_call::{OnCallSchedule, Person},
    time::Timestamp,
    ui::{
        access,
        context::Context,
        layout::{keep, no_default_button},
    },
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
    let (back, zone) = (schedule_link(cx.about, Some(&schedule.name)), schedule.location.name());
    html! {
        h1 { "Take a shift of " bdi { (schedule.name) } }
        p { (period(cx, start, end)) }
        (access::limits(cx, Permission::Override))
        @if cx.may(Permission::Override) && !cx.may_override(&schedule.name) {
            p #limits.error {
                "Your permission " code { "override" } " does not cover this schedule."
            }
        } @else if cx.may(Permission::Override) {
            form.card #take method="post" action=(back) {
                (no_default_button())
                (keep(&[("schedule", &schedule.name), ("zone", zone)]))
                (keep(&[("start", &exact(start)), ("end", &exact(end))]))
                details {
                    summary { "Other times, or for somebody else" }
                    div.two {
                        @for (name, label) in [("start", "From"), ("end", "Until")] {
                            div.field {
                                label for=(name) { (label) " (" span data-zone { (zone) } ")" }
                                input.in id=(name) name=(name) type="datetime-local";
                            }
                        }
                        div.field {
                            label for="author" { "Your name" }
                            input.in #author name="author" autocomplete="name"
                                value=[cx.user()] readonly[cx.user().is_some()];
                        }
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

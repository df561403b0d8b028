//! The people behind receivers: who has an alert, and why.

use alloc::{
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};

use campana_base::{id::AlertId, time::Timestamp};
use campana_model::{
    alert::{Entry, firing},
    on_call::{DueStep, Duty},
};
use maud::{Html, html};

use super::{
    context::Context,
    formatting::{and, brief, of_total, short},
    notified::{DeliveryStatus, ReceiverStatus, receiver_statuses},
};

/// Maximum characters of the name of a person or a receiver.
const NAME_MAX: usize = 60;

/// Names the person behind a receiver with their role, or else the receiver: `eli (backup)`.
pub(super) fn name(receiver: &str, duty: Option<&Duty>) -> String {
    let name = short(duty.and_then(|it| it.person.as_deref()).unwrap_or(receiver), NAME_MAX);
    match duty.and_then(Duty::role) {
        Some(role) => format!("{name} ({role})"),
        None => name,
    }
}

/// Names whom a receiver pages at a time.
pub(super) fn paged_by(cx: Context<'_>, receiver: &Arc<str>, at: Timestamp) -> String {
    paged_via(cx, receiver, cx.view.roster().first_channel(receiver, at).unwrap_or(receiver), at)
}

/// Names whom a receiver pages through one of the channels that it selects.
fn paged_via(cx: Context<'_>, receiver: &Arc<str>, channel: &str, at: Timestamp) -> String {
    name(channel, Some(&cx.view.roster().paged_via(receiver, channel, at)))
}

/// Names everybody whom some receivers page at a time.
pub(super) fn everybody<'a>(
    cx: Context<'_>,
    receivers: impl IntoIterator<Item = &'a Arc<str>>,
    at: Timestamp,
) -> String {
    distinct(receivers.into_iter().flat_map(|receiver| recipients(cx, receiver, at, true)))
}

/// As [`everybody`], without the receivers' own integrations, which the end of an acknowledgement
/// does not notify.
pub(super) fn on_call<'a>(
    cx: Context<'_>,
    receivers: impl IntoIterator<Item = &'a Arc<str>>,
    at: Timestamp,
) -> String {
    distinct(receivers.into_iter().flat_map(|receiver| recipients(cx, receiver, at, false)))
}

/// Names everybody whom some steps page. A later entry of a contact list has its channel:
/// `ann (on call) via ann/sms`.
pub(super) fn of_steps(cx: Context<'_>, steps: &[DueStep]) -> String {
    distinct(steps.iter().flat_map(|step| {
        let schedules = &cx.view.config.extensions().schedules;
        // An entry can also be the channel of a team, or select somebody else.
        let is_personal =
            schedules.owner(&step.receiver).is_some() && schedules.target(&step.receiver).is_none();
        match step.entry.as_ref().filter(|_| is_personal) {
            Some(run) => {
                let who = paged_via(cx, &run.step.receiver, &step.receiver, step.due_at);
                Vec::from([format!("{who} via {}", short(&step.receiver, NAME_MAX))])
            }
            None => recipients(cx, &step.receiver, step.due_at, !step.is_first()),
        }
    }))
}

/// Names the person of a receiver, and whoever is notified with them: the others at the start of
/// their list and, `with_own` integrations of the receiver, the chat of their team.
fn recipients(cx: Context<'_>, receiver: &Arc<str>, at: Timestamp, with_own: bool) -> Vec<String> {
    let (config, roster) = (&cx.view.config, cx.view.roster());
    let first = roster.first_channel(receiver, at);
    let contacts =
        roster.contacts(receiver, at).filter_map(|(delay, name)| delay.is_zero().then_some(name));
    let senders = with_own.then_some(receiver).into_iter().chain(contacts);
    let senders = senders
        .filter(|name| config.receiver(name).is_some_and(|own| !own.integrations.is_empty()));
    let others =
        senders.filter(|name| *name != first.unwrap_or(receiver)).map(|sender| {
            match roster.schedules.owner(sender) {
                Some(_) => paged_via(cx, receiver, sender, at),
                None => name(sender, None),
            }
        });
    others.chain([paged_by(cx, receiver, at)]).collect()
}

fn distinct(names: impl Iterator<Item = String>) -> String {
    let mut all = Vec::new();
    for name in names {
        all.extend((!all.contains(&name)).then_some(name));
    }
    and(&all)
}

/// Says how a person came to have an alert that fires since a time, unless by a regular shift.
pub(super) fn takeover(
    duty: &Duty,
    firing_since: Timestamp,
    clock: &dyn Fn(Timestamp) -> String,
) -> Option<String> {
    let since = duty.since.filter(|at| *at > firing_since).map(clock);
    match (&duty.override_by, since) {
        (Some(author), _) => Some(format!("override by {}", short(author, NAME_MAX))),
        (None, since) => since.map(|at| format!("handoff at {at}")),
    }
}

/// Says why a step is due, unless it is the first notification.
pub(super) fn step_reason(cx: Context<'_>, entry: &Entry, step: &DueStep) -> Option<String> {
    if let Some(run) = &step.entry {
        let own = format!("contact list after {}", brief(step.due_at.since(run.start)));
        return Some(
            step_reason(cx, entry, &run.step)
                .map_or(own.clone(), |first| format!("{first}, {own}")),
        );
    }
    match cx.view.schedule(cx.now).request_of(entry.nflog_hash, step) {
        _ if step.is_first() => None,
        Some(it) => Some(format!("escalated by {}", short(&it.created_by, NAME_MAX))),
        _ if step.is_repeat => Some("repeated escalation".to_string()),
        _ => Some(format!("escalation step after {}", brief(step.after))),
    }
}

/// Returns the last step that an unacknowledged, unmuted alert has reached.
fn reached(cx: Context<'_>, id: AlertId, entry: &Entry) -> Option<DueStep> {
    let steps = cx.view.all_steps(id, entry, cx.now);
    let last =
        steps.into_iter().filter(|it| it.due_at <= cx.now).max_by_key(|it| (it.due_at, it.after));
    last.filter(|_| !cx.view.is_escalation_muted(id, entry, cx.now))
}

/// As [`holder`], for a page that does not have the statuses. They cost a pass over all groups.
pub(super) fn find_holder(cx: Context<'_>, alerts: &[AlertId]) -> Option<Html> {
    if !cx.view.schedule(cx.now).has_steps() {
        return None;
    }
    holder(cx, alerts.iter().copied(), &receiver_statuses(cx, &[alerts])[0])
}

/// Says who has the first unacknowledged of some alerts, given the statuses of their receivers:
/// `eli (backup), paged 00:21, no answer`.
pub(super) fn holder(
    cx: Context<'_>,
    alerts: impl Iterator<Item = AlertId>,
    receivers: &[ReceiverStatus],
) -> Option<Html> {
    if !cx.view.schedule(cx.now).has_steps() {
        return None;
    }
    let mut entries = alerts.filter_map(|id| Some((id, cx.view.alerts.get(id.0)?)));
    let (id, entry) = entries.find(|it| cx.view.acknowledgement(it.1, cx.now).is_none())?;
    let step = reached(cx, id, entry)?;
    let channel = cx.view.roster().first_channel(&step.receiver, cx.now);
    let selecting = step.entry.as_ref().map_or(&step.receiver, |run| &run.step.receiver);
    let to = receivers.iter().find(|it| it.receiver == *channel.unwrap_or(&step.receiver))?;
    let since = firing::start(&entry.alert);
    let takeover = to.duty.as_ref().and_then(|it| takeover(it, since, &|at| cx.clock(at)));
    let reasons = Vec::from_iter(step_reason(cx, entry, &step).into_iter().chain(takeover));
    let is_person = to.duty.as_ref().is_some_and(|it| it.person.is_some());
    Some(html! {
        b { bdi { (paged_via(cx, selecting, &to.receiver, cx.now)) } }
        @match to.status {
            DeliveryStatus::Notified(at) if at >= step.due_at => {
                (if is_person { ", paged " } else { ", notified " }) (cx.time(at))
                @if let Some(part) = of_total(to.notified, to.total) { " for " (part) " alerts" }
                ", no answer"
            },
            DeliveryStatus::Partial { notified_at, .. } if notified_at >= step.due_at => {
                (if is_person { ", paged " } else { ", notified " }) (cx.time(notified_at))
                span.crit { ", but one of the integrations is failing" }
            },
            DeliveryStatus::Failing(_) => span.crit { ", not reached: delivery is failing" },
            _ => ", being notified",
        }
        @if !reasons.is_empty() { " · " bdi { (reasons.join(", ")) } }
    })
}

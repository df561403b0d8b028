//! The alert detail page: status, notifications, timeline and forecast.

use alloc::{
    borrow::ToOwned as _,
    collections::BTreeSet,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{id::AlertId, time::Timestamp};
use campana_config::access::Permission;
use campana_labels::Labels;
use campana_model::{
    alert::{self, Entry},
    decision_log::DecisionKind,
    group::Group,
    health::{IntegrationKey, State},
    nflog::SkipReason,
    on_call::{DueStep, Duty},
    page_label::is_page,
    route::{GroupBy, Route},
};
use campana_snapshot::{
    explanation::Explanation,
    forecast::{FORECAST_HORIZON, FORECAST_ITEMS_MAX, Forecast, ForecastNotification, STEP_REASON},
};
use campana_storage::history::{HistoryFilter, RecordedHistory, StoredHistory};
use campana_template::subject_of;
use maud::{Html, html};

use super::{
    acknowledge,
    alert_parts::{annotations, crumbs, firing_link, labels, last_days, title_of},
    context::Context,
    firing,
    formatting::{
        ANNOTATION_TEXT_MAX, CHIP_LINK_MAX, and, equals, external_link, is_link, linked, long,
        muting_intervals, plural, severity_of, short,
    },
    hand_pages,
    layout::{self, Head, Tab, icon, severity_icon},
    maintenance,
    notified::{self, DeliveryStatus},
    on_call::{self, Acknowledged},
    people,
    problems::headline,
    rendered::Rendered,
    timeline::{self, Records, Step},
    warnings,
};

/// The maximum number of history steps in the timeline. The page of a firing has more.
const STEPS_MAX: usize = 40;

/// The maximum number of receivers whose next notification the timeline shows.
const RECEIVERS_MAX: usize = 12;

/// Renders the page of a current alert, or else of a firing in history. `path` is a fingerprint,
/// which a slash and a time in Unix milliseconds may follow. `days` is the number of days of
/// history to show, if requested.
pub(super) fn page(
    cx: Context<'_>,
    path: &str,
    stored: &StoredHistory,
    days: Option<u32>,
) -> Rendered {
    let timed = path.split_once('/').and_then(|(fingerprint, at)| {
        let nanos = at.parse::<i64>().ok().filter(|it| *it >= 0)?.checked_mul(1_000_000)?;
        Some((fingerprint, Timestamp::from_nanos(nanos)))
    });
    if let Some((fingerprint, at)) = timed {
        return firing::page(cx, stored, fingerprint, Some(at));
    }
    let Some(why) = cx.view.why(cx.now, path) else { return firing::page(cx, stored, path, None) };
    let since = cx.now - Duration::from_secs(u64::from(days.unwrap_or(1)) * 86_400);
    let query =
        HistoryFilter { fingerprint: Some(why.entry.fingerprint.0), ..HistoryFilter::default() };
    let history = (!stored.files.is_empty()).then(|| stored.read_since(since, &query));
    Rendered::html(200, current_alert(cx, &why, history.as_ref(), days))
}

fn current_alert(
    cx: Context<'_>,
    why: &Explanation<'_>,
    history: Option<&RecordedHistory>,
    days: Option<u32>,
) -> Html {
    let alert = &why.entry.alert;
    let fingerprint = why.entry.fingerprint.to_string();
    let text = headline(&alert.annotations);
    let title = title_of(&alert.labels, &alert.annotations);
    let id = cx.view.alert_by_print(&fingerprint).map_or(AlertId(0), |found| found.0);
    let ack = Acknowledged::of(cx, &[id]);
    let forecast = cx.forecast.filter(|_| !why.groups.is_empty()).map(|simulate| simulate(id));
    let since = firing_since(why.entry, history);
    let steps = steps(cx, why, (id, since), history, forecast.as_ref());
    let main = html! {
        (crumbs(cx, &alert.labels))
        div.lead {
            h1 { bdi { (short(&title, ANNOTATION_TEXT_MAX)) } }
            p.verdict {
                (severity_icon(severity_of(&alert.labels))) span {
                    (status_line(cx, why, (id, since), &ack))
                }
            }
            @if let Some(page) = hand_pages::of_alert(cx, why.entry) {
                (hand_pages::description(cx, page))
            }
            @if let Some(more)
            = alert.annotations.get("description").filter(|_| text.is_some_and(|it| it.0 != "description")) {
                p.text { bdi { (linked(more)) } }
            }
        }
        (actions(cx, (id, why.entry), &fingerprint, &ack))
        (hand_pages::cards(cx, &hand_pages::with_copies_of(cx, [why.entry])))
        div.split {
            div {
                section.card aria-labelledby="told" {
                    h2 #told { "Notifications" }
                    (receiver_list(cx, why, (id, since), forecast.as_ref()))
                }
                section.card aria-labelledby="what" {
                    h2 #what { "Timeline" }
                    (timeline::show(cx, &steps))
                    @if cx.has_history {
                        @let at = alert.ends_at.at.min(cx.now);
                        p { a href=(firing_link(cx, why.entry.fingerprint, at)) {
                            "The full record of this firing"
                        } }
                    } @else {
                        p.soft { "History is disabled, so only recent events since the server \
                            started are shown." }
                    }
                }
            }
            div {
                (labels(cx, &alert.labels))
                (annotations(&alert.labels, &alert.annotations))
                (last_days(cx, &fingerprint, &alert.labels, history, days))
                (routing(cx, id, why.entry))
            }
        }
    };
    layout::frame(cx, Head::new(Tab::Alerts, &short(&title, 80)), &main)
}

/// Returns when an alert began to fire. One that is posted with only an end has that as its start,
/// so its real start is in history, or else at its last post.
fn firing_since(entry: &Entry, history: Option<&RecordedHistory>) -> Timestamp {
    let start = alert::firing::start(&entry.alert);
    let history = history.filter(|_| start < entry.alert.starts_at.at);
    let last = history.and_then(|history| history.episodes_of_one().pop());
    let open = last.filter(|(episode, _)| episode.ended_at.is_none());
    open.map_or(start, |(episode, _)| episode.starts_at)
}

/// Summarizes the alert's status in a sentence.
fn status_line(
    cx: Context<'_>,
    why: &Explanation<'_>,
    (id, since): (AlertId, Timestamp),
    ack: &Acknowledged<'_>,
) -> Html {
    let alert = &why.entry.alert;
    let class = severity_of(&alert.labels);
    let name = match class {
        "critical" => "Critical",
        "warning" => "Warning",
        "info" => "Info",
        _ => "No severity",
    };
    if alert.is_resolved(cx.now) {
        return html! {
            b { (name) } ", resolved at " (cx.time(alert.ends_at.at)) " after "
            (long(alert.ends_at.at.since(since))) "."
        };
    }
    let silence = cx.view.last_silence(&why.muting);
    let silences = why.muting.silenced_by.iter().filter_map(|id| cx.view.silences.get(&id.0));
    let others = silences.count().saturating_sub(1);
    let source = why.muting.inhibited_by.and_then(|id| cx.view.alerts.get(id.0));
    let muted: BTreeSet<&String> = why.groups.iter().flat_map(|(_, muted)| muted).collect();
    let is_muted = !why.groups.is_empty() && why.groups.iter().all(|(_, muted)| !muted.is_empty());
    html! {
        b.(class) { (name) }
        ", firing for " b { (long(cx.now.since(since))) } ", since " (cx.time(since)) ". "
        @if let Some(silence) = silence {
            "Silenced by " a href=(cx.link(&format!("/silences/{}", silence.id), &[])) {
                bdi { (short(&silence.created_by, 60)) }
            }
            " until " (cx.time(silence.ends_at))
            @if others > 0 { ", and by " (plural(others, "other silence")) }
            ", so no notifications are sent. "
        }
        @if let Some(window) = maintenance::muting(cx, &why.muting) {
            (maintenance::clause(cx, window)) ", so no notifications are sent. "
        }
        @if let Some(source) = source {
            "Inhibited by "
            a href=(cx.link(&format!("/alerts/{}", source.fingerprint), &[])) {
                bdi { (subject_of(&source.alert.labels)) }
            }
            ", so no notifications are sent. "
        }
        @if is_muted {
            "Notifications are currently muted "
            (muting_intervals(&Vec::from_iter(muted.into_iter().cloned()))) ". "
        }
        @match ack.first {
            Some(it) => {
                (on_call::sentence(cx, it))
                @if !it.comment.is_empty() { " “" bdi { (short(&it.comment, 200)) } "”" }
            },
            None => {
                "Not acknowledged."
                @if let Some(holder) = people::find_holder(cx, &[id]) {
                    " " span.holder { (holder) } "."
                }
            },
        }
        @if let Some(next) = on_call::next_page(cx, &[id]) { " Next: " (next) "." }
    }
}

/// Renders the action buttons. The most common next action is highlighted.
fn actions(
    cx: Context<'_>,
    (id, entry): (AlertId, &Entry),
    fingerprint: &str,
    ack: &Acknowledged<'_>,
) -> Html {
    let alert = &entry.alert;
    let runbook = alert.annotations.get("runbook_url").filter(|it| is_link(it));
    let graph = Some(&*alert.generator_url).filter(|it| is_link(it));
    let is_over = alert.is_resolved(cx.now);
    html! {
        div.acts {
            @if let Some(runbook) = runbook {
                (external_link(runbook, &html! { "Open the runbook" }, "btn main"))
            }
            @if !is_over {
                @let link = cx.link(acknowledge::PATH, &[("alert", fingerprint)]);
                (ack.buttons(cx, &[entry], &link, runbook.is_none()))
                (acknowledge::escalate::link(cx, &[id], &link))
                @if let Some(page) = hand_pages::of_alert(cx, entry) {
                    (hand_pages::resolve_link(cx, page))
                }
            }
            @if !is_over && cx.may_act_on(Permission::Silence, &[entry]) {
                button.only-script type="button" data-hush=(fingerprint) { "Silence 1h" }
                a.btn href=(cx.link("/silences/new", &[("alert", fingerprint)])) { "Silence…" }
            }
            @if let Some(graph) = graph { (external_link(graph, &html! { "Graph" }, "btn")) }
            button.only-script type="button" data-copy="link" { "Copy" }
        }
    }
}

/// Returns the receivers of an alert's groups, including those of steps, each with its group and
/// the intervals that mute that. Those of routes come first, and then the steps in order of time.
fn receivers<'a>(
    cx: Context<'a>,
    why: &'a Explanation<'a>,
    id: AlertId,
    predicted: &[DueStep],
) -> impl Iterator<Item = (&'a Group, &'a [String], &'a Arc<str>)> + use<'a> {
    // A later step can page somebody who is not on call yet.
    let times = BTreeSet::from_iter(predicted.iter().map(|step| step.due_at));
    let mut all = Vec::new();
    for (group, muted) in &why.groups {
        let mut seen = BTreeSet::new();
        let own = [&cx.now].into_iter().chain(&times);
        let own = own.flat_map(|at| cx.view.group_receivers(group, *at));
        all.extend(own.filter(|name| seen.insert(*name)).map(|name| (*group, &**muted, name)));
    }
    all.sort_by_cached_key(|&(group, _, receiver)| {
        let is_step = *receiver != cx.view.config.tree.route(group.route).receiver;
        let steps = cx.view.steps_to(receiver, (id, why.entry), cx.now);
        steps.first().filter(|_| is_step).map(|it| it.due_at)
    });
    all.into_iter()
}

/// Returns when an alert escalates to a receiver, if it will. A step after a scheduled mute is not
/// among the `predicted` ones, and only the forecast has its time.
fn coming_step(
    cx: Context<'_>,
    (group, receiver): (&Group, &str),
    predicted: &[DueStep],
    forecast: Option<&Forecast>,
) -> Option<Timestamp> {
    let step = predicted.iter().find(|step| cx.view.is_step_to(step, receiver, cx.now));
    step.map(|step| step.due_at).or_else(|| {
        let is_own = |next: &ForecastNotification| {
            *next.receiver == *receiver
                || *next.reason == *STEP_REASON
                    && cx.view.roster().selects(receiver, &next.receiver, next.at)
        };
        let mut all = forecast?.first.iter().filter(|next| next.group_key == group.key);
        all.find(|next| next.firing > 0 && is_own(next)).map(|next| next.at)
    })
}

fn receiver_list(
    cx: Context<'_>,
    why: &Explanation<'_>,
    (id, since): (AlertId, Timestamp),
    forecast: Option<&Forecast>,
) -> Html {
    let predicted = cx.prediction.steps(id);
    let condition = match cx.view.acknowledgement(why.entry, cx.now) {
        Some(_) => " if the alert outlasts the acknowledgement",
        None => " unless somebody acknowledges",
    };
    let mut lines = Vec::new();
    for (group, muted, receiver) in receivers(cx, why, id, &predicted) {
        // People have the role in which they have got the alert, or will get it.
        let duty_at = |at| cx.view.duty((group, receiver), why.entry, at);
        let Some(status) = notified::delivery_status(cx, (group, receiver), &[id]) else {
            if *receiver == cx.view.config.tree.route(group.route).receiver
                && cx.view.config.discards(receiver)
            {
                let text = html! { "has no integrations" };
                lines.push((receiver, duty_at(cx.now), "to", "hush", text));
            } else if let Some(at) = coming_step(cx, (group, receiver), &predicted, forecast) {
                let text = html! { "will be notified at " (cx.time(at)) (condition) };
                lines.push((receiver, duty_at(at), "to", "wait", text));
            }
            continue;
        };
        let duty = duty_at(status.notified_at().unwrap_or(cx.now));
        let due = cx.view.next_notification(why, (group, receiver), forecast);
        let next = forecast.and_then(|forecast| {
            let mut predicted = forecast.first.iter();
            predicted.find(|next| next.group_key == group.key && next.receiver == *receiver)
        });
        let then = if next.is_some_and(|next| next.firing == 0) { "of its end" } else { "again" };
        let (class, icon, text) = match &status {
            DeliveryStatus::Failing(_) | DeliveryStatus::Partial { .. } => {
                ("to bad", "bad", failure(cx, (group, receiver), why.entry, status.notified_at()))
            }
            DeliveryStatus::Pending(_) if why.muting.is_muted() => {
                ("to", "hush", html! { "not notified while the alert is suppressed" })
            }
            DeliveryStatus::Pending(_) => match due {
                Some(at) if at <= cx.now.max(cx.view.at.wall) => {
                    ("to", "wait", html! { "being notified" })
                }
                Some(at) => ("to", "wait", html! { "will be notified " (cx.wait(at)) }),
                None => ("to", "hush", html! { "not notified, and no notification is forecast" }),
            },
            DeliveryStatus::Muted(_) => {
                ("to", "hush", html! { "not notified: currently muted " (muting_intervals(muted)) })
            }
            DeliveryStatus::Notified(at) => (
                "to",
                "sent",
                html! {
                    "notified at " (cx.time(*at))
                    @if let Some(due) = due {
                        span.soft { ", and " (then) " at " (cx.time(due)) " if nothing changes" }
                    }
                },
            ),
        };
        lines.push((receiver, duty, class, icon, text));
    }
    for it in notified::fallbacks(cx) {
        if let Some((at, _)) = it.delivered(cx, &[id]) {
            let text =
                html! { "notified at " (cx.time(at)) ", as fallback of " bdi { (it.failed) } };
            lines.push((it.receiver, it.duty(cx), "to", "sent", text));
        }
    }
    // The line of a channel stands for the `on_call` receiver that selects it.
    let selecting =
        Vec::from_iter(lines.iter().filter_map(|it| it.1.as_ref()?.selected_by.clone()));
    let has_integrations =
        |name| cx.view.config.receiver(name).is_some_and(|it| !it.integrations.is_empty());
    let schedules = &cx.view.config.extensions().schedules;
    lines.retain(|(receiver, duty, ..)| {
        let is_selecting_entry = duty.is_some() && schedules.target(receiver).is_some();
        !(selecting.contains(receiver) || is_selecting_entry) || has_integrations(receiver)
    });
    html! {
        @if lines.is_empty() {
            p { @if why.entry.alert.is_resolved(cx.now) {
                "The alert is resolved, and no notifications are pending."
            } @else { "The alert is not in any notification group." } }
        }
        ul.know {
            @for (receiver, duty, class, name, text) in &lines {
                @let reasons = reasons(cx, why, (id, since), receiver, duty.as_ref());
                li {
                    span class=(*class) {
                        (icon(name)) bdi { (people::name(receiver, duty.as_ref())) }
                    }
                    span {
                        (text) @if !reasons.is_empty() { small { bdi { (reasons.join(", ")) } } }
                    }
                }
            }
        }
    }
}

/// Says why a receiver fails. If it has got the alert all the same, names its integrations.
fn failure(
    cx: Context<'_>,
    (group, receiver): (&Group, &Arc<str>),
    entry: &Entry,
    notified_at: Option<Timestamp>,
) -> Html {
    let (mut reached, mut failing) = (Vec::new(), Vec::new());
    for (integration, logged) in cx.view.receiver_log(&group.key, receiver) {
        let health =
            cx.view.health.get(&IntegrationKey { receiver: receiver.clone(), integration });
        if logged.is_some_and(|logged| logged.fires(entry.nflog_hash)) {
            reached.push(integration.to_string());
        } else if let Some(State::Fails { since, error }) = health.map(|health| &health.state) {
            failing.push((integration, *since, error));
        }
    }
    html! {
        @match notified_at {
            Some(at) => { "notified at " (cx.time(at)) " by " (and(&reached)) ", but " },
            None => { b { "not notified" } ", " },
        }
        @let count = if notified_at.is_some() { failing.len() } else { 1 };
        @for (integration, since, error) in failing.iter().take(count) {
            @if notified_at.is_some() { b { (integration) } " is " }
            "failing for " (cx.age(*since)) ": "
            (short(&cx.view.config.error_for(cx.actor, error), 200)) ". "
        }
        a href=(cx.link("/status", &[]) + "#receivers") { "Receiver status" }
    }
}

/// Says why a receiver gets an alert, unless simply by its route.
fn reasons(
    cx: Context<'_>,
    why: &Explanation<'_>,
    (id, since): (AlertId, Timestamp),
    receiver: &Arc<str>,
    duty: Option<&Duty>,
) -> Vec<String> {
    let entry = why.entry;
    let steps = cx.view.steps_to(receiver, (id, entry), cx.now);
    let step_reason = match steps.iter().rfind(|step| step.due_at <= cx.now) {
        Some(step) => people::step_reason(cx, entry, step),
        // An acknowledgement or a mute has started the count again, so these are future steps.
        None => (cx.view.manual_escalation_to(why, receiver, since))
            .map(|request| format!("escalated by {}", short(&request.created_by, 60)))
            .or_else(|| people::step_reason(cx, entry, steps.first()?)),
    };
    let mut all = Vec::from_iter(step_reason);
    if let Some(duty) = duty {
        all.extend(people::takeover(duty, since, &|at| cx.clock(at)));
        all.extend(duty.selected_by.iter().map(|it| format!("selected by {}", short(it, 60))));
        all.extend(duty.person.iter().map(|_| format!("via {}", short(receiver, 60))));
    }
    all
}

/// Returns the next notification of each receiver, and where the forecast ends if that is early.
fn forecast_steps(cx: Context<'_>, forecast: &Forecast) -> Vec<Step> {
    let next = |at, text| Step { class: "next", ..Step::new(at, "ring", String::new(), text) };
    let (mut steps, mut seen) = (Vec::new(), BTreeSet::new());
    for item in forecast.first.iter().filter(|it| seen.insert(&it.receiver)).take(RECEIVERS_MAX) {
        let kind = match (&*item.status, &*item.reason) {
            ("resolved", _) => "resolved notification",
            (_, "repeat interval elapsed") => "repeat",
            (_, STEP_REASON) => STEP_REASON,
            _ => "notification",
        };
        // The item is for the receiver's own integrations. The person's channel has another one.
        let schedules = &cx.view.config.extensions().schedules;
        let owner = schedules.owner(&item.receiver);
        let mut who = people::name(owner.unwrap_or(&item.receiver), None);
        let is_other_channel =
            |name: &Arc<str>| *name != item.receiver && schedules.owner(name) == owner;
        if owner.is_some() && forecast.first.iter().any(|other| is_other_channel(&other.receiver)) {
            who += &format!(" via {}", short(&item.receiver, 60));
        }
        let text = match (item.failure(cx.view).is_some(), item.at <= cx.now.max(cx.view.at.wall)) {
            (true, true) => format!("{who}: the {kind} is being retried"),
            (true, false) => format!("{who}: next attempt of the {kind}"),
            (false, true) => format!("{who}: the {kind} is in progress"),
            (false, false) => format!("{who}: {kind}, if nothing changes"),
        };
        steps.push(next(item.at.max(cx.now), text));
    }
    if forecast.first.len() < FORECAST_ITEMS_MAX && forecast.until < cx.now + FORECAST_HORIZON {
        steps.push(next(forecast.until.max(cx.now), "The forecast ends here".to_owned()));
    }
    steps
}

/// Builds the timeline from the history and the forecast, latest first.
fn steps(
    cx: Context<'_>,
    why: &Explanation<'_>,
    (id, since): (AlertId, Timestamp),
    history: Option<&RecordedHistory>,
    forecast: Option<&Forecast>,
) -> Vec<Step> {
    let mut steps = forecast.map(|it| forecast_steps(cx, it)).unwrap_or_default();
    let involved = receivers(cx, why, id, &[]).filter_map(|(group, _, receiver)| {
        Some((group, receiver, notified::delivery_status(cx, (group, receiver), &[id])?))
    });
    let involved: Vec<_> = involved.collect();
    for &(group, receiver, _) in involved.iter().filter(|_| !why.muting.is_muted()) {
        for (integration, _) in cx.view.receiver_log(&group.key, receiver) {
            let slot = IntegrationKey { receiver: receiver.clone(), integration };
            if let Some(at) = cx.view.health.get(&slot).and_then(|health| health.paused(cx.now)) {
                let text = format!("{receiver} is rate limited until then (Retry-After)");
                steps.push(Step { class: "next", ..Step::new(at, "wait", String::new(), text) });
            }
        }
    }
    // History records a delivery only once it has finished, so add the failing ones in progress.
    for it in warnings::failing(cx) {
        if involved.iter().any(|(_, name, status)| **name == it.receiver && status.is_failing()) {
            let what = format!("{} is failing", it.receiver);
            let more = format!(", retrying since {}", cx.clock(it.since));
            let at = it.since.max(since);
            steps.push(Step {
                class: "critical",
                detail: Some(it.error),
                ..Step::new(at, "bad", what, more)
            });
        }
    }
    steps.push(Step { class: "now", ..Step::new(cx.now, "dot", String::new(), "Now".to_owned()) });
    let known =
        history.map(|it| history_steps(cx, it, &why.entry.alert.labels)).unwrap_or_default();
    let mut seen = BTreeSet::new();
    for record in &why.records {
        let integration = record.what.integration();
        let is_latest = seen.insert((&record.group_key, &record.receiver, integration));
        let is_delayed = matches!(
            record.what,
            DecisionKind::Waiting { .. }
                | DecisionKind::Skipped { reason: SkipReason::RepeatLimited, .. }
        );
        // History has the results but not the delays. Without it, a restart forgets all of these.
        if known.is_empty() || is_latest && is_delayed {
            let word = record.what.word();
            let who = integration.map_or_else(String::new, |who| format!(" {who}"));
            let what = format!("{}{who}: {word}", record.receiver);
            let (icon, class) = match word {
                "delivered" => ("ok", ""),
                "failed" | "retried" => ("bad", "critical"),
                _ => ("other", ""),
            };
            let more = format!(", {}", record.what.detail());
            steps.push(Step { class, ..Step::new(record.at, icon, what, more) });
        }
    }
    if known.is_empty() {
        steps.push(timeline::fired(since, &why.entry.alert.labels));
    }
    steps.extend(acknowledgement_steps(cx, why.entry));
    let manual = cx.view.manual_escalations(why.entry, since);
    steps.extend(manual.iter().rev().take(STEPS_MAX / 2).map(|it| timeline::escalated(it)));
    steps.extend(known);
    steps
        .extend(timeline::stored_pages(cx, why.entry, since).into_iter().rev().take(STEPS_MAX / 2));
    steps.sort_by_key(|step| (core::cmp::Reverse(step.at), step.class != "next"));
    steps
}

/// Returns the last steps of an alert from history.
fn history_steps(cx: Context<'_>, history: &RecordedHistory, labels: &Labels) -> Vec<Step> {
    let period = Timestamp::EPOCH..Timestamp::MAX;
    let records = Records { cx, history, labels, period, clock: &|at| cx.clock(at) };
    let mut steps = records.steps().events;
    steps.extend(steps.first().map(|it| records.gaps(it.at, cx.now)).unwrap_or_default());
    steps.sort_by_key(|it| it.at);
    steps.split_off(steps.len().saturating_sub(STEPS_MAX))
}

/// Returns when the latest acknowledgements of an alert were made, and when they ended.
fn acknowledgement_steps(cx: Context<'_>, entry: &Entry) -> Vec<Step> {
    let mut all: Vec<_> =
        cx.view.acknowledgements().covering(entry.nflog_hash, &entry.alert).collect();
    all.sort_by_key(|it| core::cmp::Reverse(it.starts_at));
    let mut steps = Vec::new();
    for it in all.into_iter().take(STEPS_MAX / 2) {
        if it.ends_at <= cx.now {
            // The record does not say whether it ran out or somebody unacknowledged.
            let manual = cx.view.manual_escalations(entry, it.ends_at);
            let is_escalated = manual.first().is_some_and(|first| first.at == it.ends_at);
            let how = if is_escalated { " was ended by an escalation" } else { " ended" };
            steps.push(timeline::ended(it.ends_at, &it.created_by, how));
        }
        steps.push(timeline::acknowledged(it));
    }
    steps
}

/// Describes how a route groups alerts.
fn describe_grouping(by: &GroupBy) -> String {
    match by {
        GroupBy::All => "not grouped".to_owned(),
        GroupBy::Names(names) if names.is_empty() => {
            "grouped with all alerts of this route".to_owned()
        }
        GroupBy::Names(names) => {
            let names: Vec<String> = names.iter().map(|name| name.to_string()).collect();
            format!("grouped by {}", and(&names))
        }
    }
}

/// Shows the alert's receivers with the matchers that route it to each, and then its steps.
fn routing(cx: Context<'_>, id: AlertId, entry: &Entry) -> Html {
    let labels = &entry.alert.labels;
    let mut ids = Vec::new();
    cx.view.config.tree.matches(labels, &mut ids);
    let routes: Vec<&Route> = ids.iter().map(|id| cx.view.config.tree.route(*id)).collect();
    let label_text: Vec<String> = labels.iter().map(|(name, value)| equals(name, value)).collect();
    let label_text = label_text.join(", ");
    html! {
        section.card aria-labelledby="route" {
            h2 #route { "Routing" }
            dl.facts {
                @for route in routes {
                    @let conditions = conditions(cx, route);
                    dt { bdi { (short(&route.receiver, 60)) } }
                    dd {
                        @if is_page(labels) {
                            "paged by hand, so no route, silence or inhibition applies"
                        } @else if conditions.is_empty() { "default route" } @else {
                            "matches "
                            @for (at, condition) in conditions.iter().enumerate() {
                                @if at > 0 { " and " } code { (short(condition, 200)) }
                            }
                        }
                        span.soft { ", " (describe_grouping(&route.group_by)) }
                    }
                }
                @for step in cx.prediction.escalation(id, entry) {
                    dt { bdi { (short(&step.receiver, 60)) } }
                    dd {
                        bdi { (people::step_reason(cx, entry, &step).unwrap_or_default()) }
                        @if cx.now < step.due_at { span.soft { ", at " (cx.time(step.due_at)) } }
                    }
                }
            }
            @if label_text.len() <= CHIP_LINK_MAX && !is_page(labels) {
                p { small { a href=(cx.link("/status", &[("labels", &label_text)]) + "#routing") {
                    "Show in the routing tree"
                } } }
            }
        }
    }
}

/// Returns the matchers on the path from the root to a route.
fn conditions(cx: Context<'_>, route: &Route) -> Vec<String> {
    let mut all = Vec::new();
    let mut here = Some(route);
    while let Some(route) = here {
        all.splice(0..0, route.matchers.iter().map(|matcher| matcher.to_string()));
        here = route.parent.map(|id| cx.view.config.tree.route(id));
    }
    all
}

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

use maud::{Markup, html};

use super::{
    acknowledge,
    context::Context,
    formatting::{
        ANNOTATION_TEXT_MAX, CHIP_LINK_MAX, CHIP_TEXT_MAX, all_equal, and, brief, equals, exact,
        external_link, is_link, linked, long, plural, severity_of, short,
    },
    layout::{self, Head, Tab, icon, labelled_icon, severity_icon},
    maintenance,
    notified::{self, DeliveryStatus},
    on_call::{self, Acknowledged},
    problems::{headline, short_name},
    rendered::Rendered,
    warnings,
};
use crate::{
    access::phone::mask_error,
    alert::{Alert, Entry},
    decision_log::WAITING,
    group::Group,
    health::IntegrationKey,
    history::{EventKind, HistoryFilter, RecordedHistory, Resolution},
    id::AlertId,
    label::Labels,
    route::{GroupBy, Route},
    silence::Silence,
    time::{Stamp, Timestamp},
    view::{
        explanation::Explanation,
        forecast::{FORECAST_HORIZON, FORECAST_ITEMS_MAX, Forecast, STEP_REASON},
    },
};

/// The maximum number of history steps in the timeline. The history page shows older ones.
const STEPS_MAX: usize = 40;

/// The maximum number of receivers whose next notification the timeline shows.
const RECEIVERS_MAX: usize = 4;

/// One step of the timeline.
struct Step {
    at: Timestamp,
    icon: &'static str,
    class: &'static str,
    /// The bold part.
    what: String,
    more: String,
    /// The expandable error details.
    detail: Option<String>,
}

impl Step {
    fn new(at: Timestamp, icon: &'static str, what: String, more: String) -> Self {
        Self { at, icon, class: "", what, more, detail: None }
    }
}

/// Renders the page. `days` is the number of days of history to show, if requested.
pub(super) fn page(
    cx: Context<'_>,
    fingerprint: &str,
    history: Option<&RecordedHistory>,
    days: Option<u32>,
) -> Rendered {
    match cx.view.why(cx.now, fingerprint) {
        Some(why) => Rendered::html(200, current_alert(cx, &why, history, days)),
        None => from_history(cx, fingerprint, history, days),
    }
}

fn current_alert(
    cx: Context<'_>,
    why: &Explanation<'_>,
    history: Option<&RecordedHistory>,
    days: Option<u32>,
) -> Markup {
    let alert = &why.entry.alert;
    let print = why.entry.fingerprint.to_string();
    let text = headline(&alert.annotations);
    let title = title_of(&alert.labels, &alert.annotations);
    let acks = notified::acks(cx.view, cx.now);
    let id = cx.view.alert_by_print(&print).map_or(AlertId(0), |found| found.0);
    let ack = Acknowledged::of(cx, &[id], notified::find_ack(&acks, alert));
    let forecast = cx.forecast.filter(|_| !why.groups.is_empty()).map(|simulate| simulate(id));
    let steps = steps(cx, why, id, history, forecast.as_ref());
    let main = html! {
        (crumbs(cx, &alert.labels))
        div.lead {
            h1 { bdi { (short(&title, ANNOTATION_TEXT_MAX)) } }
            p.verdict {
                (severity_icon(severity_of(&alert.labels))) span {
                    (status_line(cx, why, id, &ack))
                }
            }
            @if let Some(more)
            = alert.annotations.get("description").filter(|_| text.is_some_and(|it| it.0 != "description")) {
                p.text { bdi { (linked(more)) } }
            }
        }
        (actions(cx, why.entry, &print, &ack))
        div.split {
            div {
                section.card aria-labelledby="told" {
                    h2 #told { "Notifications" }
                    (receiver_list(cx, why, id, forecast.as_ref()))
                }
                section.card aria-labelledby="what" {
                    h2 #what { "Timeline" }
                    (timeline(cx, steps, true))
                }
            }
            div {
                (labels(cx, &alert.labels))
                (annotations(&alert.annotations))
                (last_days(cx, &print, &alert.labels, history, days))
                (routing(cx, &alert.labels))
            }
        }
    };
    layout::frame(cx, Head::new(Tab::Alerts, &short(&title, 80)), &main)
}

fn title_of(labels: &Labels, annotations: &Labels) -> String {
    match headline(annotations) {
        Some((_, text)) => text.trim().to_owned(),
        None => labels.get("alertname").unwrap_or("Unnamed alert").to_owned(),
    }
}

fn crumbs(cx: Context<'_>, labels: &Labels) -> Markup {
    let name = labels.get("alertname").unwrap_or("no name");
    let filter = equals("alertname", labels.get("alertname").unwrap_or_default());
    html! {
        p.soft {
            a href=(cx.link("/", &[])) { "Alerts" } " / "
            @if filter.len() <= CHIP_LINK_MAX {
                a href=(cx.link("/", &[("filter", &filter), ("state", "all")])) {
                    bdi { (short(name, CHIP_TEXT_MAX)) }
                }
            } @else { bdi { (short(name, CHIP_TEXT_MAX)) } }
            " / " bdi {
                (short(&short_name(labels, &Labels::from_pairs([("alertname", name)])), 80))
            }
        }
    }
}

/// Summarizes the alert's status in a sentence.
fn status_line(
    cx: Context<'_>,
    why: &Explanation<'_>,
    id: AlertId,
    ack: &Acknowledged<'_>,
) -> Markup {
    let alert = &why.entry.alert;
    let class = severity_of(&alert.labels);
    let name = match class {
        "critical" => "Critical",
        "warning" => "Warning",
        "info" => "Info",
        _ => "No severity",
    };
    let since = alert.starts_at.at;
    if alert.is_resolved(cx.now) {
        return html! {
            b { (name) } ", resolved at " (cx.time(alert.ends_at.at)) " after "
            (long(alert.ends_at.at.since(since))) "."
        };
    }
    let silence = why.muting.silenced_by.first().and_then(|id| cx.view.silences.get(&id.0));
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
            " until " (cx.time(silence.ends_at)) ", so no notifications are sent. "
        }
        @if let Some(window) = maintenance::muting(cx, &why.muting) {
            (maintenance::clause(cx, window)) ", so no notifications are sent. "
        }
        @if let Some(source) = source {
            "Inhibited by "
            a href=(cx.link(&format!("/alerts/{}", source.fingerprint), &[])) {
                bdi { (short(source.alert.labels.get("alertname").unwrap_or("another alert"), 80)) }
            }
            ", so no notifications are sent. "
        }
        @if is_muted {
            "Notifications are currently muted by "
            (and(&muted.into_iter().cloned().collect::<Vec<_>>())) ". "
        }
        @match (ack.first, ack.mark) {
            (Some(it), _) => {
                (on_call::sentence(cx, it))
                @if !it.comment.is_empty() { " “" bdi { (short(&it.comment, 200)) } "”" }
            },
            (None, Some(mark)) => {
                "Acknowledged by " bdi { (short(mark.who, 60)) }
                " at " (cx.time(mark.silence.starts_at))
                " in an earlier version, which does not stop notifications."
            },
            (None, None) => "Not acknowledged.",
        }
        @if let Some(step) = cx.view.next_step(&[id], cx.now) {
            " Next: " (on_call::step(cx, &step)) "."
        }
    }
}

/// Renders the action buttons. The most common next action is highlighted.
fn actions(cx: Context<'_>, entry: &Entry, print: &str, ack: &Acknowledged<'_>) -> Markup {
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
                @let link = cx.link(acknowledge::PATH, &[("alert", print)]);
                (ack.buttons(cx, &[entry], &link, runbook.is_none()))
                button.only-script type="button" data-hush=(print) { "Silence 1h" }
                a.btn href=(cx.link("/silences/new", &[("alert", print)])) { "Silence…" }
            }
            @if let Some(graph) = graph { (external_link(graph, &html! { "Graph" }, "btn")) }
            button.only-script type="button" data-copy="link" { "Copy" }
        }
    }
}

/// Returns the receivers of an alert's groups, including those of steps, each with its group and
/// the intervals that mute that.
fn receivers<'a>(
    cx: Context<'a>,
    why: &'a Explanation<'a>,
) -> impl Iterator<Item = (&'a Group, &'a [String], &'a Arc<str>)> {
    why.groups.iter().flat_map(move |(group, muted)| {
        let receivers = cx.view.group_receivers(group, cx.now).into_iter();
        receivers.map(move |receiver| (*group, &**muted, receiver))
    })
}

/// Says when an alert escalates to a receiver, if it will.
fn coming_step(cx: Context<'_>, (id, entry): (AlertId, &Entry), receiver: &str) -> Option<Markup> {
    let mut steps = cx.view.steps_to(receiver, (id, entry), cx.now).into_iter();
    let step = steps.find(|it| it.due_at > cx.now)?;
    let condition = match cx.view.acknowledgement(entry, cx.now) {
        Some(_) => " if the alert outlasts the acknowledgement",
        None => " unless somebody acknowledges",
    };
    let text = html! { "will be notified at " (cx.time(step.due_at)) (condition) };
    (!cx.view.is_escalation_muted(id, entry, cx.now)).then_some(text)
}

fn receiver_list(
    cx: Context<'_>,
    why: &Explanation<'_>,
    id: AlertId,
    forecast: Option<&Forecast>,
) -> Markup {
    let mut lines = Vec::new();
    for (group, muted, receiver) in receivers(cx, why) {
        let Some(status) = notified::delivery_status(cx, (group, receiver), &[id]) else {
            if *receiver == cx.view.config.tree.route(group.route).receiver
                && cx.view.config.discards(receiver)
            {
                lines.push((receiver, "to", "hush", html! { "has no integrations" }));
            } else if let Some(text) = coming_step(cx, (id, why.entry), receiver) {
                lines.push((receiver, "to", "wait", text));
            }
            continue;
        };
        let due = cx.view.next_notification(why, (group, receiver), forecast);
        let (class, icon, text) = match &status {
            DeliveryStatus::Failing(since) => {
                let health = cx.view.health.iter().find(|(slot, health)| {
                    slot.receiver == *receiver
                        && matches!(health.state, crate::health::State::Fails { .. })
                });
                let error = health.map_or("", |(_, health)| match &health.state {
                    crate::health::State::Fails { error, .. } => error,
                    _ => "",
                });
                let text = html! {
                    b { "not notified" } ", failing for " (cx.age(*since)) ": "
                    (short(&mask_error(cx.actor, error), 200)) ". "
                    a href=(cx.link("/status", &[]) + "#receivers") { "Receiver status" }
                };
                ("to bad", "bad", text)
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
                ("to", "hush", html! { "not notified: currently muted by " (muted.join(", ")) })
            }
            DeliveryStatus::Notified(at) => (
                "to",
                "ok",
                html! {
                    "notified at " (cx.time(*at))
                    @if let Some(due) = due {
                        span.soft { ", and again at " (cx.time(due)) " if nothing changes" }
                    }
                },
            ),
        };
        lines.push((receiver, class, icon, text));
    }
    html! {
        @if lines.is_empty() {
            p { @if why.entry.alert.is_resolved(cx.now) {
                "The alert is resolved, and no notifications are pending."
            } @else { "The alert is not in any notification group." } }
        }
        ul.know {
            @for (receiver, class, name, text) in &lines {
                li {
                    span class=(*class) { (icon(name)) bdi { (short(receiver, 60)) } }
                    span { (text) }
                }
            }
        }
    }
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
        let text = match (item.failure(cx.view).is_some(), item.at <= cx.now.max(cx.view.at.wall)) {
            (true, true) => format!("{}: the {kind} is being retried", item.receiver),
            (true, false) => format!("{}: next attempt of the {kind}", item.receiver),
            (false, true) => format!("{}: the {kind} is in progress", item.receiver),
            (false, false) => format!("{}: {kind}, if nothing changes", item.receiver),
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
    id: AlertId,
    history: Option<&RecordedHistory>,
    forecast: Option<&Forecast>,
) -> Vec<Step> {
    let mut steps = forecast.map(|it| forecast_steps(cx, it)).unwrap_or_default();
    let involved = receivers(cx, why).filter_map(|(group, _, receiver)| {
        Some((group, receiver, notified::delivery_status(cx, (group, receiver), &[id])?))
    });
    let involved: Vec<_> = involved.collect();
    for &(group, receiver, _) in &involved {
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
        let is_failing = |status: &DeliveryStatus| matches!(status, DeliveryStatus::Failing(_));
        if involved.iter().any(|(_, name, status)| **name == it.receiver && is_failing(status)) {
            let what = format!("{} is failing", it.receiver);
            let more = format!(", retrying since {}", cx.clock(it.since));
            let at = it.since.max(why.entry.alert.starts_at.at);
            steps.push(Step {
                class: "critical",
                detail: Some(it.error),
                ..Step::new(at, "bad", what, more)
            });
        }
    }
    steps.push(Step { class: "now", ..Step::new(cx.now, "dot", String::new(), "Now".to_owned()) });
    let known = history
        .map(|history| history_steps(cx, history, &why.entry.alert.labels))
        .unwrap_or_default();
    let mut seen = BTreeSet::new();
    for (record, word, detail) in cx.view.decisions(why) {
        let integration = record.what.integration();
        let is_latest = seen.insert((&record.group_key, &record.receiver, integration));
        // History has the results but not the waits. Without it, a restart forgets all of these.
        if known.is_empty() || is_latest && word == WAITING {
            let who = integration.map_or_else(String::new, |who| format!(" {who}"));
            let what = format!("{}{who}: {word}", record.receiver);
            let (icon, class) = match word {
                "delivered" => ("ok", ""),
                "failed" | "retried" => ("bad", "critical"),
                _ => ("other", ""),
            };
            let more = format!(", {detail}");
            steps.push(Step { class, ..Step::new(record.at, icon, what, more) });
        }
    }
    if known.is_empty() {
        let alert = &why.entry.alert;
        steps.push(fired(alert.starts_at.at, &alert.labels));
    }
    steps.extend(acknowledgement_steps(cx, why.entry));
    steps.extend(known);
    steps.sort_by_key(|step| (core::cmp::Reverse(step.at), step.class != "next"));
    steps
}

/// Returns when the latest acknowledgements of an alert were made, and when they expired.
fn acknowledgement_steps(cx: Context<'_>, entry: &Entry) -> Vec<Step> {
    let mut all: Vec<_> =
        cx.view.acknowledgements().covering(entry.nflog_hash, &entry.alert).collect();
    all.sort_by_key(|it| core::cmp::Reverse(it.starts_at));
    let mut steps = Vec::new();
    for it in all.into_iter().take(STEPS_MAX / 2) {
        if it.ends_at <= cx.now {
            steps.push(Step::new(
                it.ends_at,
                "ring",
                "An acknowledgement expired".to_owned(),
                String::new(),
            ));
        }
        let what = format!("Acknowledged by {}", short(&it.created_by, 60));
        let comment = Some(short(&it.comment, 200)).filter(|it| !it.is_empty());
        let more = comment.map(|it| format!(": “{it}”")).unwrap_or_default();
        steps.push(Step::new(it.starts_at, "ok", what, more));
    }
    steps
}

fn fired(at: Timestamp, labels: &Labels) -> Step {
    let class = severity_of(labels);
    let class = if class == "other" { "" } else { class };
    let icon = if class.is_empty() { "other" } else { class };
    Step { class, ..Step::new(at, icon, "Started firing".to_owned(), String::new()) }
}

/// Builds the timeline steps of an alert from history.
fn history_steps(cx: Context<'_>, history: &RecordedHistory, labels: &Labels) -> Vec<Step> {
    let at = Timestamp::from_micros;
    let mut steps: Vec<Step> = Vec::new();
    let is_it = |id: u32| history.alerts[id as usize].0 == *labels;
    for event in &history.events {
        let now = at(event.at);
        match event.what {
            EventKind::Fires { alert, starts_at, is_known: false, .. }
                if is_it(alert) && !history.is_update(event) =>
            {
                steps.push(fired(at(starts_at).min(now), labels));
            }
            EventKind::Ends { alert, ended_at, how }
                if is_it(alert) && how != Resolution::Again =>
            {
                let more = match how {
                    Resolution::Silent => ": its sender stopped refreshing it".to_owned(),
                    _ => String::new(),
                };
                steps.push(Step::new(at(ended_at), "ok", "Resolved".to_owned(), more));
            }
            EventKind::Told(index) => {
                let sent = &history.told[index as usize];
                let Some((_, has_ended)) =
                    history.notified_alerts(sent).iter().find(|(id, _)| is_it(*id))
                else {
                    continue;
                };
                let receiver = history.text(sent.receiver);
                let error = history.text(sent.error);
                let error = mask_error(cx.actor, &error);
                if !error.is_empty() {
                    let what = format!("Delivery to {receiver} failed");
                    // Consecutive failures are merged into one step.
                    if let Some(last) = steps.last_mut().filter(|last| last.what == what) {
                        last.at = now;
                        last.more = " repeatedly".to_owned();
                        last.detail = Some(error.into_owned());
                        continue;
                    }
                    let detail = Some(error.into_owned());
                    steps.push(Step {
                        class: "critical",
                        detail,
                        ..Step::new(now, "bad", what, String::new())
                    });
                    continue;
                }
                let all = history.notified_alerts(sent).len();
                let more = match (has_ended, &*history.text(sent.reason), all) {
                    (true, ..) if sent.is_by_peer() => " of the resolution by a peer".to_owned(),
                    (true, ..) => " of the resolution".to_owned(),
                    _ if sent.is_by_peer() => " by a peer".to_owned(),
                    (_, "repeat interval elapsed", _) => " again (repeat_interval)".to_owned(),
                    (_, _, 1) if sent.attempts == 1 => " on the first attempt".to_owned(),
                    (_, _, 1) => format!(" after {} attempts", sent.attempts),
                    (_, _, count) => format!(" of {} in one notification", plural(count, "alert")),
                };
                steps.push(Step::new(now, "ok", format!("{receiver} was notified"), more));
            }
            EventKind::Silence(index, false) => {
                let silence = &history.silences[index as usize];
                if silence.matches(labels) && !notified::is_ack(silence) {
                    steps.push(silenced(cx, now, silence));
                } else if let Some(who) = acknowledged_by(silence, labels) {
                    steps.push(Step::new(
                        now,
                        "ok",
                        format!("Acknowledged by {who}"),
                        String::new(),
                    ));
                }
            }
            _ => {}
        }
    }
    // The acknowledgement itself gives the step for its timeout.
    let changes = history.coverage_events(&HistoryFilter::default()).into_iter();
    for it in changes.filter(|it| !it.is_timeout() && it.alerts.iter().copied().any(is_it)) {
        let what = format!("The acknowledgement of {}", short(&it.created_by, 60));
        let index = steps.partition_point(|step| step.at <= it.at);
        steps.insert(index, Step::new(it.at, "info", what, format!(" {}", it.reason().1)));
    }
    let replies = history.ignored_replies(&HistoryFilter::default()).into_iter();
    for it in replies.filter(|it| it.alerts.iter().copied().any(is_it)) {
        let what = format!("A reply from {} acknowledged nothing", short(it.author(), 60));
        let index = steps.partition_point(|step| step.at <= it.at);
        steps.insert(index, Step::new(it.at, "info", what, format!(": {}", it.reason().1)));
    }
    let gaps = steps.first().map(|first| history.gaps(first.at, cx.now)).unwrap_or_default();
    for gap in gaps {
        let more = format!(" until {}: {}", cx.clock(gap.until), gap.cause.describe());
        let index = steps.iter().position(|step| step.at > gap.from).unwrap_or(steps.len());
        steps.insert(index, Step::new(gap.from, "info", "No history".to_owned(), more));
    }
    let from = steps.len().saturating_sub(STEPS_MAX);
    steps.split_off(from)
}

/// Returns who acknowledged an alert, if `silence` is a new acknowledgement that matches it.
fn acknowledged_by(silence: &Silence, labels: &Labels) -> Option<String> {
    let set = silence.matcher_sets.first().filter(|_| notified::is_ack(silence))?;
    let (own, others): (Vec<_>, Vec<_>) = set.iter().partition(|it| it.name() == "campana_on_it");
    let is_set = silence.ends_at > silence.updated_at;
    (is_set && others.iter().all(|it| it.matches(labels)))
        .then(|| own.first().map(|it| it.value().to_owned()))?
}

fn silenced(cx: Context<'_>, now: Timestamp, silence: &Silence) -> Step {
    let who = short(&silence.created_by, 60);
    if silence.ends_at <= now {
        return Step::new(now, "ring", "A silence expired".to_owned(), String::new());
    }
    let mut more = format!(" until {}", cx.clock(silence.ends_at));
    if !silence.comment.is_empty() {
        more += &format!(": “{}”", short(&silence.comment, 200));
    }
    Step::new(now, "hush", format!("Silenced by {who}"), more)
}

fn timeline(cx: Context<'_>, steps: Vec<Step>, is_current: bool) -> Markup {
    html! {
        ol.steps {
            @for step in &steps {
                li class=[(!step.class.is_empty()).then_some(step.class)] {
                    (cx.time(step.at)) (icon(step.icon))
                    div {
                        @if !step.what.is_empty() { b { bdi { (step.what) } } }
                        bdi { (step.more) }
                        @if let Some(detail) = &step.detail {
                            details { summary { "Error details" } code { (short(detail, 1000)) } }
                        }
                    }
                }
            }
        }
        @if is_current && !cx.has_history {
            p.soft { "History is disabled, so only recent events since the server started are \
                shown." }
        }
    }
}

fn labels(cx: Context<'_>, labels: &Labels) -> Markup {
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

fn annotations(annotations: &Labels) -> Markup {
    html! {
        @if !annotations.is_empty() {
            section.card aria-labelledby="notes" {
                h2 #notes { "Annotations" }
                dl.facts {
                    @for (name, value) in annotations.iter() {
                        dt { bdi { (name) } } dd { bdi { (linked(value)) } }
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
fn last_days(
    cx: Context<'_>,
    print: &str,
    labels: &Labels,
    history: Option<&RecordedHistory>,
    days: Option<u32>,
) -> Markup {
    let link = cx.link(&format!("/alerts/{print}"), &[("days", "7")]);
    let filter = all_equal(labels);
    html! {
        @if cx.has_history {
            section.card #days aria-labelledby="before" {
                h2 #before { (last(days.unwrap_or(7))) }
                @if let Some(history) = history { (super::history::problem_list(history)) }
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

fn week(cx: Context<'_>, history: &RecordedHistory, days: u32) -> Markup {
    let span = Duration::from_secs(u64::from(days) * 86_400);
    let from = cx.now - span;
    let history_filter =
        HistoryFilter { since: from, limit: usize::MAX, ..HistoryFilter::default() };
    let at = Timestamp::from_micros;
    let fired: Vec<(Timestamp, Timestamp)> = history
        .problems(&history_filter)
        .iter()
        .map(|it| (at(it.starts_at), it.ended_at.map_or(cx.now, at)))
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
                    @let x = position((*begin).max(from));
                    rect.crit x=(format!("{x:.2}%"))
                        width=(format!("{:.2}%", (position(*end) - x).max(0.8)))
                        height="20" {}
                }
                text x="0" y="36" { (brief(span)) " ago" }
                text x="100%" y="36" text-anchor="end" { "now" }
            }
        }
        p { small { (text) } }
        (super::history::gap_list(cx, &history.gaps(from, cx.now)))
    }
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

/// Shows the alert's receivers and the matchers that route it to each.
fn routing(cx: Context<'_>, labels: &Labels) -> Markup {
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
                        @if conditions.is_empty() { "default route" } @else {
                            "matches "
                            @for (at, condition) in conditions.iter().enumerate() {
                                @if at > 0 { " and " } code { (short(condition, 200)) }
                            }
                        }
                        span.soft { ", " (describe_grouping(&route.group_by)) }
                    }
                    @for step in on_call::configured_steps(cx, &route.receiver, labels) {
                        dt { bdi { (short(&step.receiver, 60)) } }
                        dd {
                            "escalation step, " (brief(step.after)) " after "
                            bdi { (short(&route.receiver, 60)) }
                        }
                    }
                }
            }
            @if label_text.len() <= CHIP_LINK_MAX {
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

/// Renders an alert that is no longer in memory from history, or a 404 page.
fn from_history(
    cx: Context<'_>,
    fingerprint: &str,
    history: Option<&RecordedHistory>,
    days: Option<u32>,
) -> Rendered {
    let wanted = u64::from_str_radix(fingerprint, 16).ok();
    let found = history.and_then(|history| {
        let all = history.alerts.iter().zip(0..);
        let mut same = all.filter(|((labels, _), _)| Some(labels.fingerprint().0) == wanted);
        same.next().map(|((labels, _), id)| (history, labels, id))
    });
    let Some((history, known, id)) = found else {
        let main = html! {
            h1 { "Alert not found" }
            p { "There is no alert " code { (fingerprint) } " now"
                @if cx.has_history {
                    ", and none in the history of the " (last(days.unwrap_or(1)).to_lowercase())
                }
                "." }
            @if let Some(history) = history { (super::history::problem_list(history)) }
            @if cx.has_history && days.is_none() {
                p { a href=(cx.link(&format!("/alerts/{fingerprint}"), &[("days", "14")])) {
                    "Search the last 14 days"
                } }
            }
            p { a href=(cx.link("/", &[])) { "All alerts" } }
        };
        return Rendered::html(
            404,
            layout::frame(cx, Head::new(Tab::Alerts, "Alert not found"), &main),
        );
    };
    let history_filter = HistoryFilter { limit: 1, ..HistoryFilter::default() };
    let problem = history.problems(&history_filter).into_iter().find(|it| it.alert == id);
    let at = Timestamp::from_micros;
    let words = problem.as_ref().map_or_else(Labels::empty, |it| history.annotation_set(it.words));
    let over = Alert {
        labels: known.clone(),
        annotations: words,
        generator_url: "".into(),
        starts_at: Stamp::utc(problem.as_ref().map_or(cx.now, |it| at(it.starts_at))),
        ends_at: Stamp::utc(problem.as_ref().and_then(|it| it.ended_at).map_or(cx.now, at)),
        updated_at: cx.now,
        timeout: false,
    };
    let title = title_of(&over.labels, &over.annotations);
    let mut steps = history_steps(cx, history, known);
    steps.sort_by_key(|step| core::cmp::Reverse(step.at));
    let main = html! {
        (crumbs(cx, known))
        div.lead {
            h1 { bdi { (short(&title, ANNOTATION_TEXT_MAX)) } }
            p.verdict { (labelled_icon("ok", "resolved")) span {
                "Resolved at " (cx.time(over.ends_at.at)) " after "
                (long(over.ends_at.at.since(over.starts_at.at)))
                span.soft title=(exact(over.starts_at.at)) { ". Shown from history." }
            } }
        }
        div.split {
            div {
                section.card aria-labelledby="what" {
                    h2 #what { "Timeline" }
                    (timeline(cx, steps, false))
                }
            }
            div {
                (labels(cx, known))
                (annotations(&over.annotations))
                (last_days(cx, fingerprint, known, Some(history), days))
                (routing(cx, known))
            }
        }
    };
    Rendered::html(200, layout::frame(cx, Head::new(Tab::Alerts, &short(&title, 80)), &main))
}

//! The status page: overall health, receivers, cluster members, routing, server, storage and
//! configuration.

mod receivers;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::{cmp::Reverse, slice};

use campana_base::{abbreviate::abbreviate, id::RouteId, time::Timestamp};
use campana_gossip::MissingPeer;
use campana_labels::{
    Labels, Matcher, Op,
    parse::{self, ParseError},
    split_labels,
};
use campana_model::{
    on_call::DueStep,
    page_label::{PAGE_LABEL, exported, is_page},
};
use campana_snapshot::{ClusterView, Scratch};
use campana_template::subject_of;
use maud::{Html, html};
use thiserror::Error;

use super::{
    alerts,
    context::Context,
    formatting::{and, brief, long, muting_intervals, plural, short},
    heartbeats,
    layout::{self, Head, Tab, icon},
    maintenance, people, warnings,
};

/// Maximum routes in the diagram of the routing tree; more would be unreadable.
pub(crate) const DIAGRAM_ROUTES_MAX: usize = 500;

/// The anchors and the names of the sections. Without heartbeats, theirs is missing.
const SECTIONS: [(&str, &str); 6] = [
    ("#receivers", "Receivers"),
    (heartbeats::ANCHOR, "Heartbeats"),
    ("#members", "Cluster"),
    ("#routing", "Routing"),
    ("#storage", "Storage"),
    ("#configuration", "Configuration"),
];

/// Renders the page. `test_labels` is the label set to test, as typed.
pub(super) fn page(cx: Context<'_>, test_labels: Option<&str>) -> Html {
    let warnings = warnings::find_all(cx);
    let title = match &warnings[..] {
        [] => "Healthy".to_string(),
        [one] => one.summary.clone(),
        all => format!("{} issues need attention", all.len()),
    };
    let has_heartbeats = !cx.view.heartbeats().is_empty();
    let mut tables = [receivers::section(cx), heartbeats::section(cx)];
    if warnings.iter().any(|warning| warning.anchor == heartbeats::ANCHOR) {
        tables.reverse();
    }
    let main = html! {
        div.lead {
            h1 { (title) }
            @match &warnings[..] {
                [] => p.soft { (healthy_summary(cx)) },
                [one] if one.details.is_empty() => p.soft { "No other issues." },
                [one] => p.soft { (one.details) ". No other issues." },
                all => ul.trouble {
                    @for it in all {
                        li { (icon("critical")) span { (it.sentences()) } }
                    }
                },
            }
        }
        nav.tabs aria-label="Sections" {
            @for (anchor, name) in SECTIONS {
                @if has_heartbeats || anchor != heartbeats::ANCHOR { a href=(anchor) { (name) } }
            }
        }
        @for table in tables { (table) }
        (members(cx))
        (routing(cx, test_labels))
        div.halves { (server(cx)) (storage(cx)) }
        (configuration(cx))
    };
    layout::frame(cx, Head::new(Tab::Status, "Status"), &main)
}

/// Returns the summary for a healthy server.
fn healthy_summary(cx: Context<'_>) -> String {
    let state = if cx.view.disk.error.is_none() { "state is saved to disk" } else { "" };
    match &cx.view.cluster {
        None => format!("Clustering is disabled, and {state}."),
        Some(cluster) if cluster.peers.len() < 2 => {
            format!("No peers have joined yet, and {state}.")
        }
        Some(cluster) => {
            format!("The cluster has {}, and {state}.", plural(cluster.peers.len(), "member"))
        }
    }
}

fn members(cx: Context<'_>) -> Html {
    let Some(cluster) = &cx.view.cluster else {
        return html! {
            section.card #members { h2 { "Cluster members" } p { "Clustering is disabled." } }
        };
    };
    let delay = |position: usize| match position {
        0 => "notifies first".to_string(),
        1 => "notifies if the first member does not".to_string(),
        _ => format!("number {} in the notification order", position + 1),
    };
    html! {
        section.card.flat #members aria-labelledby="mh" {
            h2.head #mh { "Cluster members " span.soft { (sync_status(cluster)) } }
            div.wide tabindex="0" role="group" aria-labelledby="mh" { table {
                thead { tr {
                    th scope="col" { "Name" }
                    th.wideonly scope="col" { "Address" } th scope="col" { "State" }
                } }
                tbody {
                    @for (position, peer) in cluster.peers.iter().enumerate() {
                        tr {
                            th scope="row" {
                                bdi { (short(&peer.name, 60)) }
                                @if peer.name == cluster.name { " " small { "this instance" } }
                            }
                            td.mono.wideonly { (peer.address.to_string()) }
                            td {
                                (delay(position))
                                @if let Some(text) = warnings::wrong_clock(cx, &peer.name) {
                                    " " span.to.bad { (icon("bad")) "clock is " (text) }
                                }
                            }
                        }
                    }
                    @for MissingPeer { address, name, .. } in &cluster.missing_peers {
                        tr {
                            th scope="row" {
                                @match name {
                                    Some(name) => bdi { (short(name, 60)) },
                                    None => (address.to_string()),
                                }
                            }
                            td.mono.wideonly { (address.to_string()) }
                            td {
                                span.to.bad {
                                    (icon("bad")) "unreachable, reconnecting"
                                }
                            }
                        }
                    }
                }
            } }
        }
    }
}

/// Describes the cluster's synchronization state.
fn sync_status(cluster: &ClusterView) -> String {
    if cluster.status.as_str() != "ready" {
        return "waiting for gossip to settle".to_string();
    }
    match (cluster.states_missing, cluster.missing_peers.len(), cluster.queued) {
        (0, 0, 0) if cluster.peers.len() < 2 => "no peers yet".to_string(),
        (0, 0, 0) => "in sync".to_string(),
        (0, 0, queued) => format!("{} queued for gossip", plural(queued, "change")),
        (0, failed, _) => format!("{failed} unreachable"),
        _ => "state sync in progress".to_string(),
    }
}

/// Why a label that the user typed is invalid.
#[derive(Debug, Error)]
enum LabelError {
    #[error("{} is not a valid label: {error}", abbreviate(label))]
    Syntax { label: String, error: ParseError },
    #[error("{} is not a valid label; use name=value", abbreviate(&_0.to_string()))]
    Operator(Matcher),
    #[error("the label {} has two values; an alert has only one", abbreviate(_0))]
    Repeated(String),
}

/// Parses a label set that the user typed.
fn labels(cx: Context<'_>, text: &str) -> Result<Labels, LabelError> {
    let mut pairs: Vec<(String, String)> = Vec::new();
    for label in split_labels(text) {
        let read = parse::matcher(cx.about.mode, label);
        let (matcher, _) =
            read.map_err(|error| LabelError::Syntax { label: label.into(), error })?;
        if matcher.op() != Op::Equal {
            return Err(LabelError::Operator(matcher));
        }
        if pairs.iter().any(|(name, value)| name == matcher.name() && value != matcher.value()) {
            return Err(LabelError::Repeated(matcher.name().into()));
        }
        pairs.push((matcher.name().to_string(), matcher.value().to_string()));
    }
    Ok(Labels::from_pairs(pairs))
}

fn routing(cx: Context<'_>, test_labels: Option<&str>) -> Html {
    let labels = test_labels.map(|text| labels(cx, text));
    // The tester follows a posted alert, which cannot be a page by hand.
    let is_renamed = matches!(&labels, Some(Ok(labels)) if is_page(labels));
    let labels =
        labels.map(|parsed| parsed.map(|own| if is_renamed { exported(&own) } else { own }));
    let mut matched = Vec::new();
    if let Some(Ok(labels)) = &labels {
        cx.view.config.tree.matches(labels, &mut matched);
    }
    html! {
        section.card #routing aria-labelledby="th" {
            h2 #th { "Routing" }
            form.find method="get" action=(cx.link("/status", &[]) + "#routing") {
                div.box {
                    (icon("fork"))
                    input.mono #labels name="labels" value=(test_labels.unwrap_or_default())
                        aria-label="Labels to test"
                        spellcheck="false" autocomplete="off" data-complete="labels"
                        placeholder="team=db severity=critical";
                }
                button.main type="submit" { "Test" }
            }
            @match &labels {
                None => p.soft { "Enter an alert's labels to see which receivers are notified." },
                Some(Err(why)) => p.error role="alert" { (why.to_string()) },
                Some(Ok(labels)) => {
                    @if is_renamed {
                        p {
                            "In a posted alert, " code { (PAGE_LABEL) } " gets the prefix "
                            code { "exported_" } ". A page by hand takes none of these routes."
                        }
                    }
                    (outcome(cx, labels, &matched)) (pages(cx, labels, &matched))
                },
            }
            (tree(cx, &matched))
        }
    }
}

/// Shows the receivers of a label set, and anything that would mute it.
fn outcome(cx: Context<'_>, labels: &Labels, routes: &[RouteId]) -> Html {
    let mut scratch = Scratch::default();
    let mut silences = Vec::new();
    cx.view.silences.silenced_by(labels, cx.now, &mut Default::default(), &mut silences);
    let source =
        cx.view.inhibiting(labels, cx.now, &mut scratch).and_then(|id| cx.view.alerts.get(id.0));
    let mut muted: BTreeMap<&Arc<str>, Vec<String>> = BTreeMap::new();
    let (mut names, mut notified) = (Vec::<String>::new(), BTreeSet::new());
    for id in routes {
        let receiver = &cx.view.config.tree.route(*id).receiver;
        let by = cx.view.intervals_muting(*id, cx.now);
        // One route that is not muted is enough.
        if by.is_empty() {
            notified.insert(receiver);
        }
        muted.entry(receiver).or_default().extend(by);
        if !names.contains(&receiver.to_string()) {
            names.push(receiver.to_string());
        }
    }
    muted.retain(|receiver, _| !notified.contains(receiver));
    let window = cx.view.config.muting_windows(labels, cx.now).next();
    let is_free = silences.is_empty() && window.is_none() && source.is_none() && muted.is_empty();
    html! {
        p.outcome {
            "Routed to " b { (and(&names)) } ". "
            @for name in names.iter().filter(|name| notifies_nobody(cx, name, cx.now)) {
                b.crit { bdi { (short(name, 60)) } " notifies nobody" } ": it has no integrations. "
            }
            @if is_free { "Nothing would mute it now." }
            @for (receiver, by) in &muted { (receiver) " is muted now " (muting_intervals(by)) ". " }
            @for id in silences.iter().take(3) {
                "Silenced by " a href=(cx.link(&format!("/silences/{id}"), &[])) {
                    @match cx.view.silences.get(&id.0) {
                        Some(it) => (short(&it.created_by, 60)), None => (id)
                    }
                } ". "
            }
            @if let Some(window) = window { (maintenance::clause(cx, window)) ". " }
            @if let Some(entry) = source {
                "Inhibited by " a href=(cx.link(&format!("/alerts/{}", entry.fingerprint), &[])) {
                    (subject_of(&entry.alert.labels))
                } "."
            }
        }
    }
}

/// Returns whether neither a receiver nor one that it selects at a time has an integration.
fn notifies_nobody(cx: Context<'_>, receiver: &str, at: Timestamp) -> bool {
    let selected = cx.view.roster().selected(receiver, at).map(|name| &**name);
    let mut senders = selected.chain([receiver]).filter_map(|name| cx.view.config.receiver(name));
    senders.all(|sender| sender.integrations.is_empty())
}

/// Shows whom the receivers of a label set page first, and the steps that follow before a time
/// interval mutes them.
fn pages(cx: Context<'_>, labels: &Labels, routes: &[RouteId]) -> Html {
    let routes = routes.iter().map(|id| cx.view.config.tree.route(*id));
    let periods =
        routes.filter_map(|route| Some((&route.receiver, cx.prediction.open_period(route)?)));
    // Of several routes to a receiver, the one that is open first and longest counts.
    let mut periods = Vec::from_iter(periods);
    periods.sort_by_key(|(source, open)| (*source, open.start, Reverse(open.end)));
    periods.dedup_by_key(|(source, _)| *source);
    let named = |step: &DueStep| {
        let receiver = &step.receiver;
        let who = match step.entry {
            Some(_) => people::of_steps(cx, slice::from_ref(step)),
            None => people::everybody(cx, [receiver], step.due_at),
        };
        html! {
            b { bdi { (who) } }
            @if who != **receiver && step.entry.is_none() {
                " through " bdi { (short(receiver, 60)) }
            }
            @if notifies_nobody(cx, receiver, step.due_at) {
                span.crit { ", which notifies nobody" }
            }
        }
    };
    html! { @for (source, open) in periods {
        @let steps = cx.prediction.steps_from(source, labels, open.start);
        @let count = steps.partition_point(|step| step.due_at < open.end);
        @if steps.len() > 1 || people::paged_by(cx, source, open.start) != **source {
            dl.facts.pages-of {
                @for step in &steps[..count] {
                    dt { @match step.due_at.since(open.start) {
                        after if !after.is_zero() => { "After " (brief(after)) },
                        _ if open.start > cx.now => { "At " (cx.time(open.start)) },
                        _ => "At once",
                    } }
                    dd { (named(step)) }
                }
                @if count < steps.len() {
                    dt { "At " (cx.time(open.end)) } dd { "muted, before its next step" }
                }
            }
        }
    } }
}

fn tree(cx: Context<'_>, matched: &[RouteId]) -> Html {
    let count = cx.view.config.tree.iter().len();
    if count > DIAGRAM_ROUTES_MAX {
        return html! {
            p { "The tree has " (count) " routes, too many to display; "
                code { "campanactl config routes" } " lists them." }
        };
    }
    let mut counts: BTreeMap<RouteId, usize> = BTreeMap::new();
    for (_, group) in cx.view.groups.iter() {
        *counts.entry(group.route).or_default() += group.members.len();
    }
    let root = cx.view.config.tree.root().id;
    html! {
        div.tree.wide tabindex="0" role="group" aria-label="Routing tree" {
            (node(cx, root, &counts, matched))
        }
    }
}

/// Renders a route and its descendants. The configuration's nesting limit bounds the recursion.
fn node(
    cx: Context<'_>,
    id: RouteId,
    counts: &BTreeMap<RouteId, usize>,
    matched: &[RouteId],
) -> Html {
    let route = cx.view.config.tree.route(id);
    let matchers: Vec<String> = route.matchers.iter().map(|it| it.to_string()).collect();
    let muted = cx.view.intervals_muting(id, cx.now);
    let class = if matched.contains(&id) { "node hit" } else { "node" };
    html! {
        span class=(class) {
            code {
                @if matchers.is_empty() { "every alert" }
                @else { (short(&matchers.join(", "), 200)) }
            }
            a href=(alerts::of_receiver(cx, &route.receiver)) {
                b { bdi { (short(&route.receiver, 60)) } }
            }
            small {
                @match counts.get(&id).copied().unwrap_or(0) {
                    0 => "no alerts now",
                    count => (plural(count, "alert")),
                }
                @if route.continues { ", continue: true" }
                @if !muted.is_empty() { ", muted now " (muting_intervals(&muted)) }
            }
        }
        @if !route.children.is_empty() {
            ul { @for child in &route.children { li { (node(cx, *child, counts, matched)) } } }
        }
    }
}

fn server(cx: Context<'_>) -> Html {
    let build = cx.about.build;
    let view = cx.view;
    let since = view.started_at;
    html! {
        section.card aria-labelledby="sh" {
            h2 #sh { "Server" }
            dl.facts {
                dt { "Version" }
                dd { (build.version) ", compatible with Alertmanager " (build.compatible) }
                dt { "Time zone data" }
                dd { (campana_base::time::zone::database_version()) }
                dt { "Revision" }
                dd {
                    (build.revision) " (branch " (build.branch) "), " (build.language) ", "
                    (build.os) "/" (build.arch)
                }
                dt { "Uptime" } dd { (long(cx.now.since(since))) ", since " (cx.time(since)) }
                dt { "In memory" } dd {
                    (plural(view.alerts.len(), "alert")) " in "
                    (plural(view.groups.len(), "group")) ", "
                    (plural(view.silences.len(), "silence"))
                }
                dt { "Clock" } dd { span #agrees { (campana_base::time::rfc3339::utc_millis(cx.now)) } }
            }
        }
    }
}

fn storage(cx: Context<'_>) -> Html {
    let disk = &cx.view.disk;
    let megabytes = |bytes: u64| match bytes >> 20 {
        0 => format!("{} kB", bytes.div_ceil(1000)),
        _ => format!("{} MB", bytes / 1_000_000),
    };
    html! {
        section.card #storage aria-labelledby="dh" {
            h2 #dh { "Storage" }
            dl.facts {
                dt { "Journal" } dd { @match &disk.error {
                    None => "healthy",
                    Some(error) => span.to.bad { (icon("bad")) "write failed: " (error) },
                } }
                dt { "Checkpoint" } dd { @match disk.saved_at {
                    Some(at) => { "written at " (cx.time(at)) }, None => "none since startup",
                } }
                dt { "History" } dd { @match &disk.history {
                    Some(history) if history.bytes > 0 => {
                        "since " (cx.time(history.since)) ", " (megabytes(history.bytes))
                        " of " (megabytes(history.bytes_max))
                    },
                    Some(_) => "empty",
                    None => "disabled",
                } }
            }
        }
    }
}

fn configuration(cx: Context<'_>) -> Html {
    let (loaded, extensions) = (cx.view.metrics.reloaded_at(), cx.view.config.extensions());
    let [printed_main, printed_extensions] = cx.view.config.printed_for(cx.actor);
    html! {
        details.card #configuration {
            summary {
                "Configuration " @if let Some(at) = loaded {
                    span.soft { "loaded at " (cx.time(at)) }
                }
            }
            pre.config tabindex="0" role="region" aria-label="Configuration" {
                code { (highlighted(printed_main)) }
            }
            @if extensions.file.is_some() {
                p { b { "Extensions file" } }
                pre.config tabindex="0" role="region" aria-label="Extensions file" {
                    code { (highlighted(printed_extensions)) }
                }
            }
        }
    }
}

/// Renders YAML with syntax highlighting for keys and secrets.
fn highlighted(yaml: &str) -> Html {
    html! {
        @for line in yaml.lines() {
            @let indent = line.len() - line.trim_start_matches([' ', '-']).len();
            @let (start, rest) = line.split_at(indent);
            (start)
            @match rest.split_once(':') {
                Some((key, value)) if !key.contains([' ', '"', '\'']) => {
                    span.k { (key) } ":"
                    @if value.trim() == "<secret>" { span.soft { (value) } } @else { (value) }
                },
                _ => (rest),
            }
            "\n"
        }
    }
}

//! Warnings about campana's own health: failing receivers and tests, missing heartbeats,
//! unreachable cluster members, wrong clocks, disk write errors, refused posts and failed reloads.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_config::access::Permission;
use campana_model::health::State;
use campana_snapshot::metrics::RefusedPost;
use maud::{Html, html};

use super::{
    context::Context,
    formatting::{and, long, plural, short},
    heartbeats,
    layout::icon,
};

/// How long a receiver may fail before a warning is shown, since short failures often clear up.
const GRACE_PERIOD: Duration = Duration::from_secs(120);

/// How long a refused post is shown. Prometheus resends firing alerts every minute.
const REFUSED_POST_SHOWN: Duration = Duration::from_secs(300);

/// The maximum number of heartbeats or members that one warning names.
const NAMES_MAX: usize = 5;

/// A health warning, with a link to its section of the status page.
pub(super) struct Warning {
    /// The summary, shown in bold.
    pub(super) summary: String,
    /// The details.
    pub(super) details: String,
    pub(super) anchor: &'static str,
}

impl Warning {
    /// Renders the summary in bold, followed by the details.
    pub(super) fn sentences(&self) -> Html {
        html! { b { (self.summary) "." } @if !self.details.is_empty() { " " (self.details) "." } }
    }
}

/// A failing receiver, with the start of the failure and the number of pending notifications.
pub(super) struct Failing {
    pub(super) receiver: Arc<str>,
    pub(super) since: Timestamp,
    pub(super) waiting: usize,
    /// The last error.
    pub(super) error: String,
}

/// Returns the failing receivers, the longest failing first.
pub(super) fn failing(cx: Context<'_>) -> Vec<Failing> {
    let mut all: BTreeMap<&Arc<str>, Failing> = BTreeMap::new();
    for (slot, health) in cx.view.health.iter() {
        let State::Fails { since, error } = &health.state else { continue };
        let failing = all.entry(&slot.receiver).or_insert_with(|| Failing {
            receiver: slot.receiver.clone(),
            since: *since,
            waiting: 0,
            error: cx.view.config.error_for(cx.actor, error).into(),
        });
        failing.since = failing.since.min(*since);
        failing.waiting += health.waiting;
    }
    let mut all: Vec<Failing> = all.into_values().collect();
    all.sort_by_key(|failing| failing.since);
    all
}

/// Returns the warnings of the status page. The alert list has no use for some of them: a missing
/// heartbeat is an alert there, and whoever runs a test gets its result.
pub(super) fn find_all(cx: Context<'_>) -> Vec<Warning> {
    let mut all = find(cx, Duration::ZERO);
    let mut named = BTreeSet::from_iter(failing(cx).into_iter().map(|failing| failing.receiver));
    for (slot, health) in cx.view.health.iter() {
        if let Some(test) = health.failed_test(cx.now)
            && named.insert(slot.receiver.clone())
        {
            all.push(Warning {
                summary: format!("Receiver {} failed a test", slot.receiver),
                details: format!("The test was {} ago", long(cx.now.since(test.at))),
                anchor: "#receivers",
            });
        }
    }
    let missing = cx.view.heartbeats().iter().filter(|status| status.firing_alerts() > 0);
    let names = BTreeSet::from_iter(missing.map(|status| &*status.heartbeat.name));
    let names = Vec::from_iter(names.into_iter().map(String::from));
    all.extend(naming("Heartbeat", &names, "missing", heartbeats::ANCHOR));
    all
}

/// Describes the clock of a peer if it differs too much from this host's.
pub(super) fn wrong_clock(cx: Context<'_>, peer: &str) -> Option<String> {
    let offset = cx.view.metrics.gossip.clock_offsets().get(peer).filter(|own| own.is_wrong())?;
    let distance = long(Duration::from_secs((offset.seconds.abs() + 0.5) as u64));
    let direction = if offset.seconds > 0.0 { "ahead of" } else { "behind" };
    Some(format!("{distance} {direction} this instance's"))
}

/// Returns a warning such as `Heartbeats a and b are missing`, if there are names.
fn naming(noun: &str, names: &[String], state: &str, anchor: &'static str) -> Option<Warning> {
    let mut shown = Vec::from_iter(names.iter().take(NAMES_MAX).map(|name| short(name, 60)));
    shown.extend((names.len() > NAMES_MAX).then(|| plural(names.len() - NAMES_MAX, "other")));
    let summary = match &shown[..] {
        [] => return None,
        [one] => format!("{noun} {one} is {state}"),
        several => format!("{noun}s {} are {state}", and(several)),
    };
    Some(Warning { summary, details: String::new(), anchor })
}

/// Returns the warnings that concern every user. A receiver counts once it has been failing for
/// `grace_period`.
fn find(cx: Context<'_>, grace_period: Duration) -> Vec<Warning> {
    let mut all = Vec::new();
    if let Some(RefusedPost { at, code, permission }) = cx.refused_post
        && cx.now.since(at) < REFUSED_POST_SHOWN
    {
        let (summary, request) = match permission {
            Permission::Beat => ("A report to a heartbeat was refused", "A beat"),
            _ => ("Incoming alerts were refused", "A post"),
        };
        let fix = match code {
            401 => "check the sender's token or password".into(),
            403 => format!("check that the sender has the permission {permission}"),
            _ => "see the log for the reason".into(),
        };
        all.push(Warning {
            summary: summary.to_string(),
            details: format!("{request} got status {code} {} ago; {fix}", long(cx.now.since(at))),
            anchor: "",
        });
    }
    if cx.view.config.extensions().has_lost_access_rules {
        all.push(Warning {
            summary: "The last reload removed the access rules".to_string(),
            details: "Every client may do everything".to_string(),
            anchor: "#configuration",
        });
    }
    for it in failing(cx).into_iter().filter(|it| cx.now.since(it.since) >= grace_period) {
        let waits = match it.waiting {
            0 => String::new(),
            1 => "; 1 notification is pending".to_string(),
            count => format!("; {count} notifications are pending"),
        };
        all.push(Warning {
            summary: format!("Receiver {} is failing", it.receiver),
            details: format!("The first failure was {} ago{waits}", long(cx.now.since(it.since))),
            anchor: "#receivers",
        });
    }
    for entry in &cx.view.config.extensions().skipped {
        all.push(Warning {
            summary: format!("The configuration skips {entry}"),
            details: "The main file lacks that receiver".to_string(),
            anchor: "#configuration",
        });
    }
    // A receiver without a route can be meant for pages by hand.
    let detached = cx.view.config.receivers.iter().filter(|it| cx.view.config.is_detached(it));
    let is_paged = |name: &str| cx.view.hand_pages().iter().any(|page| *page.receiver == *name);
    for receiver in detached.filter(|receiver| !is_paged(&receiver.name)) {
        all.push(Warning {
            summary: format!("No route uses receiver {}", receiver.name),
            details: "Only a page by hand can reach it; use the same name in both files"
                .to_string(),
            anchor: "#configuration",
        });
    }
    if let Some(error) = &cx.view.disk.error {
        all.push(Warning {
            summary: "Changes cannot be written to disk".to_string(),
            details: format!("They will be lost if the server stops: {error}"),
            anchor: "#storage",
        });
    }
    if let Some(reason) = cx.view.metrics.reload_hold() {
        all.push(Warning {
            summary: "Changes to the configuration are not applied".to_string(),
            details: reason.to_string(),
            anchor: "#configuration",
        });
    } else if cx.view.metrics.has_failed_to_reload() {
        all.push(Warning {
            summary: "The configuration reload failed".to_string(),
            details: "The previous configuration is still active; see the log for the error"
                .to_string(),
            anchor: "#configuration",
        });
    }
    let missing = cx.view.missing_peers().iter();
    let names = missing
        .map(|peer| peer.name.as_deref().map_or_else(|| peer.address.to_string(), String::from));
    all.extend(naming("Cluster member", &Vec::from_iter(names), "unreachable", "#members"));
    for peer in cx.view.metrics.gossip.clock_offsets().keys() {
        all.extend(wrong_clock(cx, peer).map(|offset| Warning {
            summary: format!("The clock of member {} is {offset}", short(peer, 60)),
            details: "Check the time synchronization of both hosts".to_string(),
            anchor: "#members",
        }));
    }
    all
}

/// Renders the health warnings at the top of a page, in at most two lines.
pub(super) fn show(cx: Context<'_>) -> Html {
    let all = find(cx, GRACE_PERIOD);
    let room = if all.len() > 2 { 1 } else { 2 };
    html! {
        @if !all.is_empty() {
            ul.trouble aria-label="Server health warnings" {
                @for it in all.iter().take(room) {
                    li {
                        (icon("critical"))
                        span {
                            (it.sentences()) " "
                            a href=(cx.link("/status", &[]) + it.anchor) { "Details" }
                        }
                    }
                }
                @if all.len() > room {
                    li { (icon("critical")) span {
                        "and " (all.len() - room) " more: " a href=(cx.link("/status", &[])) {
                            "Status"
                        }
                    } }
                }
            }
        }
    }
}

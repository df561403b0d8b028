//! Finds on-call settings that the routing tree keeps from notifying anybody.

use alloc::{format, string::String, vec::Vec};

use campana_labels::Matcher;
use campana_model::{
    on_call::{Escalation, Heartbeat},
    route::Route,
};
use campana_yaml::Node;

use super::{Severity, logic};
use crate::{Config, walk::Place};

/// Checks an element of `heartbeats` or `escalations`.
pub(super) fn check(config: &Config, place: &Place<'_>, node: &Node) -> Option<(Severity, String)> {
    let text = match place.type_name {
        "heartbeat" => {
            let (_, name) = node.entries().iter().rfind(|(key, _)| key.text() == Some("name"))?;
            let all = config.extensions.heartbeats.as_slice().iter();
            all.filter(|it| name.text() == Some(&it.name)).find_map(|it| heartbeat(config, it))
        }
        "escalation" => {
            let index: usize = place.path.rsplit(['[', ']']).nth(1)?.parse().ok()?;
            escalation(config, config.extensions.escalations.get(index)?)
        }
        _ => None,
    };
    Some((Severity::of_unreached(config), text?))
}

fn heartbeat(config: &Config, heartbeat: &Heartbeat) -> Option<String> {
    let labels = &heartbeat.alert_labels;
    let mut windows = config.extensions.maintenance_windows.matching(labels);
    if let Some(window) = windows.find(|it| it.during.is_empty() && it.until.is_none()) {
        return Some(format!(
            "maintenance window {:?} always mutes the alert {labels}; give the window during or \
             until, or change its matchers",
            window.name
        ));
    }
    let mut routes = Vec::new();
    config.tree.matches(labels, &mut routes);
    let names = routes.iter().map(|id| &config.tree.route(*id).receiver).flat_map(|source| {
        let steps = config.extensions.steps.get(source).into_iter();
        [source].into_iter().chain(steps.flat_map(|it| it.named.iter().chain(it.reach.iter())))
    });
    if names.filter_map(|it| config.receiver(it)).any(|it| !it.integrations.is_empty()) {
        return None;
    }
    Some(format!(
        "the alert {labels} is routed to receiver {:?}, which has no integrations, so this \
         heartbeat notifies nobody; change its labels, or add a route",
        config.tree.route(*routes.first()?).receiver
    ))
}

fn escalation(config: &Config, escalation: &Escalation) -> Option<String> {
    let own: Vec<&Matcher> = escalation.matchers.iter().collect();
    // Matchers that exclude each other get their own warning.
    if own.is_empty() || logic::contradiction(&own).is_some() {
        return None;
    }
    let conflict = |route: &Route| {
        let chain = core::iter::successors(Some(route), |it| Some(config.tree.route(it.parent?)));
        let all = chain.flat_map(|it| it.matchers.iter()).chain(own.iter().copied());
        logic::contradiction(&all.collect::<Vec<_>>())
    };
    let routes = config.tree.iter().filter(|it| it.receiver == escalation.receiver);
    let why = routes.map(conflict).collect::<Option<Vec<_>>>()?.pop()?;
    Some(format!(
        "no alert that is routed to receiver {:?} can match this escalation: {why}; change its \
         matchers or its receiver",
        escalation.receiver
    ))
}

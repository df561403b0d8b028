//! The events `ack` and `beat`.

use std::collections::{BTreeMap, BTreeSet};

use campana_core::{
    on_call::Heartbeat,
    yaml::{Cursor, Value},
};

use super::{fields, matchers, pairs, span, texts};
use crate::scenario::{AlertSpec, Scenario, Setup, Step};

/// Reads an acknowledgement: only matchers, or a map with matchers, a name and a duration.
pub(super) fn acknowledgement(value: &Cursor<'_>) -> Option<Step> {
    let (texts, fields) = match &value.node.value {
        Value::Map(_) => {
            let fields = fields(value, &["name", "matchers", "for"]);
            (fields.get("matchers").map(texts).unwrap_or_default(), fields)
        }
        _ => (texts(value), BTreeMap::new()),
    };
    let matchers = matchers(value, &texts, "an acknowledgement")?;
    let name = fields.get("name").and_then(Cursor::text);
    let name = name.map_or_else(|| texts.join(", "), str::to_owned);
    Some(Step::Acknowledge { name, matchers, seconds: fields.get("for").and_then(span) })
}

/// Reads a beat: the name of a heartbeat, or a map with its name and labels.
pub(super) fn beat(value: &Cursor<'_>, setups: &[Setup]) -> Option<Step> {
    let (name, labels) = match &value.node.value {
        Value::Map(_) => {
            let fields = fields(value, &["name", "labels"]);
            (fields.get("name").and_then(Cursor::text), fields.get("labels").map(pairs))
        }
        _ => (value.text(), None),
    };
    let name = name.unwrap_or_default().to_owned();
    check_heartbeats(value, std::slice::from_ref(&name), setups);
    Some(Step::Beat(name, labels.into_iter().flatten().collect()))
}

/// Returns the heartbeats that a test monitors: those that get a beat, and those that it `lists`.
pub(super) fn monitored(
    lists: Option<&Cursor<'_>>,
    scenario: &Scenario,
    setups: &[Setup],
) -> Vec<String> {
    let mut names = lists.map(texts).unwrap_or_default();
    lists.inspect(|value| check_heartbeats(value, &names, setups));
    names.extend(scenario.steps.iter().filter_map(|timed| match &timed.step {
        Step::Beat(name, _) => Some(name.clone()),
        _ => None,
    }));
    names
}

/// Returns the alerts that the monitored heartbeats can raise.
pub(super) fn missing_alerts(scenario: &Scenario, setups: &[Setup]) -> Vec<AlertSpec> {
    let is_monitored = |name: &str| scenario.heartbeats.iter().flatten().any(|it| it == name);
    let alert = |it: &Heartbeat| {
        AlertSpec::of(it.alert_labels.iter().map(|(name, it)| (name.into(), it.into())).collect())
    };
    heartbeats(setups).filter(|it| is_monitored(&it.name)).map(alert).collect()
}

fn heartbeats(setups: &[Setup]) -> impl Iterator<Item = &Heartbeat> {
    setups.iter().flat_map(|it| it.config.extensions().heartbeats.as_slice()).map(|it| &**it)
}

fn check_heartbeats(value: &Cursor<'_>, names: &[String], setups: &[Setup]) {
    let known: BTreeSet<&str> = heartbeats(setups).map(|it| &*it.name).collect();
    for name in names.iter().filter(|name| !known.contains(name.as_str())) {
        let known = Vec::from_iter(known.iter().copied()).join(", ");
        let known = if known.is_empty() { "none" } else { &known };
        value.note(format!("unknown heartbeat {name:?}; defined heartbeats: {known}"));
    }
}

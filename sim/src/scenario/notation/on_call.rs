//! The events `ack`, `escalate`, `beat` and `override`, and the people of expectations.

use std::collections::{BTreeMap, BTreeSet};

use campana_core::{label::Labels, time::Timestamp};
use campana_model::on_call::{Heartbeat, OverrideError};
use campana_yaml::{Cursor, Value};

use super::{check_receivers, fields, matchers, moment, pairs, span, texts};
use crate::scenario::{
    AlertSpec, Scenario, Setup, Step,
    time::{duration_text, rfc3339_text, shifted},
};

/// Reads an acknowledgement: only matchers, or a map with matchers, a name and a duration.
pub(super) fn acknowledgement(value: &Cursor<'_>) -> Option<Step> {
    let (texts, fields) = matchers_and_fields(value, &["name", "matchers", "for"]);
    let matchers = matchers(value, &texts, "an acknowledgement")?;
    let name = fields.get("name").and_then(Cursor::text);
    let name = name.map_or_else(|| texts.join(", "), str::to_owned);
    Some(Step::Acknowledge { name, matchers, seconds: fields.get("for").and_then(span) })
}

/// Reads a manual escalation: only matchers, or a map with matchers, a receiver and an author.
pub(super) fn escalation(value: &Cursor<'_>, setups: &[Setup]) -> Option<Step> {
    let (texts, fields) = matchers_and_fields(value, &["matchers", "receiver", "author"]);
    let matchers = matchers(value, &texts, "an escalation")?;
    let text = |key: &str| fields.get(key).and_then(Cursor::text).map(str::to_owned);
    let (receiver, author) = (text("receiver"), text("author"));
    if let Some(value) = fields.get("receiver") {
        check_receivers(value, receiver.as_slice(), setups);
    }
    Some(Step::Escalate { matchers, receiver, author })
}

/// Reads an event that is only matchers, or a map with some `keys`, which include `matchers`.
fn matchers_and_fields<'a>(
    value: &Cursor<'a>,
    keys: &[&str],
) -> (Vec<String>, BTreeMap<String, Cursor<'a>>) {
    match &value.node.value {
        Value::Map(_) => {
            let fields = fields(value, keys);
            (fields.get("matchers").map(texts).unwrap_or_default(), fields)
        }
        _ => (texts(value), BTreeMap::new()),
    }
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

/// Reads an override.
pub(super) fn schedule_override(
    value: &Cursor<'_>,
    begins: Timestamp,
    setups: &[Setup],
) -> Option<Step> {
    let fields = fields(value, &["name", "schedule", "person", "starts", "for", "until"]);
    let text = |key| fields.get(key).and_then(Cursor::text);
    let has_end = fields.contains_key("for") != fields.contains_key("until");
    let (Some(schedule), Some(person), true) = (text("schedule"), text("person"), has_end) else {
        value.note("an override needs `schedule:`, `person:`, and either `for:` or `until:`");
        return None;
    };
    let all = &setups.last()?.config.extensions().schedules;
    let known = all.get(schedule).ok_or_else(|| OverrideError::UnknownSchedule(schedule.into()));
    if let Err(error) = known.and_then(|it| all.check_person(it, person)) {
        value.note(error.to_string());
    }
    let mut body = serde_json::json!({"schedule": schedule, "person": person, "createdBy": "test"});
    for (key, field) in [("starts", "startsAt"), ("until", "endsAt")] {
        if let Some(time) = fields.get(key) {
            body[field] = rfc3339_text(shifted(begins, moment(time, begins)?)).into();
        }
    }
    if let Some(duration) = fields.get("for") {
        body["duration"] = duration_text(span(duration)?).into();
    }
    Some(Step::Override { name: text("name").unwrap_or(person).into(), body })
}

/// Returns the receiver of a person that `via` names: an address, an entry of a contact list, or a
/// list, which stands for its first entry. `via` is optional if the person has only one receiver.
pub(super) fn channel(
    person: &Cursor<'_>,
    via: Option<&Cursor<'_>>,
    setups: &[Setup],
) -> Option<String> {
    let name = person.text().unwrap_or_default();
    let versions = setups.iter().filter_map(|it| it.config.extensions().schedules.person(name));
    let (mut channels, mut entries) = (BTreeMap::<&str, &str>::new(), BTreeMap::new());
    for (list_name, list) in versions.flat_map(|version| &version.via) {
        channels.insert(list_name, &list[0].receiver);
        for receiver in list.iter().filter(|_| list.len() > 1).map(|contact| &*contact.receiver) {
            let address = receiver.strip_prefix(name).and_then(|rest| rest.strip_prefix('/'));
            entries.insert(address.unwrap_or(receiver), receiver);
        }
    }
    channels.append(&mut entries);
    let first = channels.values().next();
    let found = match via.and_then(Cursor::text) {
        Some(via) => channels.get(via),
        None => first.filter(|first| channels.values().all(|other| other == *first)),
    };
    if channels.is_empty() {
        person.note(OverrideError::UnknownPerson(name.into()).to_string());
    } else if found.is_none() {
        let known = Vec::from_iter(channels.keys().copied()).join(", ");
        via.unwrap_or(person).note(format!("set `via:` to a channel of {name:?}: {known}"));
    }
    found.map(|it| (*it).to_owned())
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
    let own = heartbeats(setups).filter(|heartbeat| is_monitored(&heartbeat.name));
    let mut alerts = Vec::from_iter(own.map(|heartbeat| heartbeat.alert_labels.clone()));
    for timed in &scenario.steps {
        if let Step::Beat(name, labels) = &timed.step {
            let labels = Labels::from_pairs(labels.iter().map(|(name, value)| (name, value)));
            let all = setups.iter().map(|setup| &setup.config.extensions().heartbeats);
            alerts.extend(all.filter_map(|heartbeats| heartbeats.sender_alert(name, &labels)));
        }
    }
    let spec = |labels: &Labels| {
        AlertSpec::of(labels.iter().map(|(name, value)| (name.into(), value.into())).collect())
    };
    alerts.iter().map(spec).collect()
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

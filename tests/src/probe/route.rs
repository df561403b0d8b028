//! Probe operations for routing and inhibition.

use std::collections::{BTreeMap, BTreeSet};

use campana_base::hash::sha256_hex;
use campana_core::{id::AlertId, label::Labels, time::duration::format_go_duration};
use campana_model::{
    inhibit::{Inhibitor, Scratch},
    route::{GroupBy, Route, Tree},
};
use serde_json::{Value as Json, json};

use super::{ProbeRequest, ProbeResult, config, data, fields};

/// `route`: returns the routes that match each label set, and optionally the whole tree.
pub(super) fn route(request: &ProbeRequest) -> ProbeResult {
    let tree = config::load(request)?.tree;
    let order = numbers(&tree);
    let mut sets = Vec::new();
    if let Some(labels) = request.get("labels") {
        sets.push(data::labels(labels)?);
    }
    if let Some(more) = request.get("label_sets") {
        sets.extend(data::label_sets(more)?);
    }
    let matches = sets.iter().map(|labels| {
        let mut found = Vec::new();
        tree.matches(labels, &mut found);
        let routes = found.into_iter().map(|id| {
            let route = tree.route(id);
            matched(show(route, &order), route, labels)
        });
        routes.collect::<Vec<Json>>()
    });
    let mut response = fields([("matches", json!(matches.collect::<Vec<_>>()))]);
    if request.flag("single") {
        let all: Vec<Json> = tree.iter().map(|route| show(route, &order)).collect();
        response.insert("tree".into(), all.into());
    }
    Ok(response)
}

/// Numbers the routes as Alertmanager does: children before their parent.
fn numbers(tree: &Tree) -> BTreeMap<u32, usize> {
    fn visit(tree: &Tree, route: &Route, numbers: &mut BTreeMap<u32, usize>) {
        for &child in &route.children {
            visit(tree, tree.route(child), numbers);
        }
        numbers.insert(route.id.0, numbers.len());
    }
    let mut numbers = BTreeMap::new();
    visit(tree, tree.root(), &mut numbers);
    numbers
}

fn show(route: &Route, order: &BTreeMap<u32, usize>) -> Json {
    let names = |list: &[std::sync::Arc<str>]| match list {
        [] => Json::Null,
        list => list.iter().map(|name| Json::from(&**name)).collect(),
    };
    let (all, group_by) = match &route.group_by {
        GroupBy::All => (true, Vec::new()),
        GroupBy::Names(names) => (false, names.iter().map(|name| name.to_string()).collect()),
    };
    json!({
        "receiver": &*route.receiver,
        "key": &*route.key,
        "route_id": &*route.path,
        "idx": order.get(&route.id.0),
        "matchers": route.matchers.to_string(),
        "continue": route.continues,
        "group_by": group_by,
        "group_by_all": all,
        "group_wait": format_go_duration(route.group_wait),
        "group_interval": format_go_duration(route.group_interval),
        "repeat_interval": format_go_duration(route.repeat_interval),
        "mute_time_intervals": names(&route.mute_time_intervals),
        "active_time_intervals": names(&route.active_time_intervals),
    })
}

fn matched(mut shown: Json, route: &Route, labels: &Labels) -> Json {
    let group = route.group_labels(labels);
    let key = route.group_key(&group);
    shown["group_labels"] = group.iter().collect::<BTreeMap<_, _>>().into_iter().collect();
    shown["group_fingerprint"] = group.fingerprint().to_string().into();
    shown["group_key_hash"] = sha256_hex(&key).into();
    shown["group_key"] = key.into();
    shown
}

/// `inhibit`: returns which label sets the given alerts inhibit.
pub(super) fn inhibit(request: &ProbeRequest) -> ProbeResult {
    let rules = config::load_below(request, "inhibit_rules:")?.inhibit_rules;
    let alerts = data::alerts(request)?;
    let now = request.now()?;
    let id = |at: usize| AlertId(u32::try_from(at).unwrap_or(u32::MAX));
    let mut inhibitor = Inhibitor::new(rules);
    let mut live = BTreeSet::new();
    for (at, alert) in alerts.iter().enumerate() {
        inhibitor.on_alert(id(at), &alert.labels);
        if !alert.is_resolved(now) {
            live.insert(id(at));
        }
    }
    let mut sets: Vec<Labels> = alerts.iter().map(|alert| alert.labels.clone()).collect();
    if let Some(more) = request.get("label_sets") {
        sets.extend(data::label_sets(more)?);
    }
    let index = inhibitor.index();
    let mut scratch = Scratch::default();
    let mut query = index.query(|id| live.contains(&id), &mut scratch);
    let results = sets.iter().map(|labels| {
        let found = query.inhibited_by(labels);
        let by = found.as_ref().map(|found| {
            let source = &alerts[found.source.0 as usize];
            source.labels.fingerprint().to_string()
        });
        json!({
            "fingerprint": labels.fingerprint().to_string(),
            "inhibited": found.is_some(),
            "inhibited_by": by.into_iter().collect::<Vec<_>>(),
        })
    });
    Ok(fields([("results", results.collect::<Vec<_>>().into())]))
}

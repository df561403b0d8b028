//! The settings in which a candidate differs from the last recorded configuration.
//!
//! The effective configurations are compared as YAML, so a new key needs no code here: it is listed
//! as not evaluated. Only paths are reported, never values.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::secret::MASK;
use campana_config::{Config, SERVER_EXTENSIONS, access::Permission, split_extensions};
use campana_storage::history::{EventKind, RecordedHistory};
use campana_yaml::{Node, Out, Value};

use super::listed;

/// Returns the notes on the changed settings, and on those that cannot be compared.
pub(super) fn notes(history: &RecordedHistory, candidate: &Config) -> Vec<String> {
    let mut notes = Vec::new();
    if refuses_alerts(candidate) {
        notes
            .push("access gives no client the permission post: ALL ALERTS WOULD BE REFUSED".into());
    }
    let last = history.events().iter().rev().find_map(|event| match event.kind {
        EventKind::Config(hash, text) => Some((hash, history.text(text))),
        _ => None,
    });
    let Some((_, old)) = last.filter(|(hash, _)| *hash != candidate.hash) else { return notes };
    let mut changes = Changes::default();
    for (old, new) in documents(&old).iter().zip(&documents(&candidate.joined_original())) {
        changes.compare("", &[], [old.as_ref(), new.as_ref()]);
    }
    for (text, paths) in [
        ("changed settings that were NOT EVALUATED", changes.unevaluated),
        ("changed settings that were evaluated with the recorded alerts", changes.evaluated),
    ] {
        if !paths.is_empty() {
            notes.push(format!("{text}: {}", Vec::from_iter(paths).join(", ")));
        }
    }
    let text = "secrets are not recorded, so a change of these would not be noticed";
    notes.extend(listed(text, Vec::from_iter(changes.secrets)));
    let keeps_extensions = candidate.extensions().file.as_deref() == Some(SERVER_EXTENSIONS);
    if candidate.access_rules().is_some() {
        notes
            .push("access was NOT EVALUATED: history has neither the rules nor the senders".into());
    } else if split_extensions(&old).1.is_some() && !keeps_extensions {
        notes
            .push("there is no access section; history does not show if the server has one".into());
    }
    notes
}

/// Returns whether the access rules let nobody post alerts.
pub(super) fn refuses_alerts(config: &Config) -> bool {
    config.access_rules().is_some_and(|rules| !rules.allows_anybody(Permission::Post))
}

/// Returns whether a replay shows the effect of the setting below these keys.
fn is_evaluated(keys: &[&str]) -> bool {
    let (known, rest) = match keys {
        ["route", rest @ ..] => (
            "receiver group_by match match_re matchers continue group_wait group_interval \
             repeat_interval mute_time_intervals active_time_intervals",
            &rest[rest.iter().take_while(|key| **key == "routes").count()..],
        ),
        ["inhibit_rules", rest @ ..] => (
            "source_match source_match_re source_matchers target_match target_match_re \
             target_matchers equal",
            rest,
        ),
        ["time_intervals" | "mute_time_intervals", rest @ ..] => ("time_intervals", rest),
        ["escalations", rest @ ..] => ("receiver matchers steps repeat per", rest),
        ["people", rest @ ..] => ("via away", rest),
        ["schedules", rest @ ..] => ("location fallback rotations", rest),
        ["maintenance_windows", rest @ ..] => ("matchers during until", rest),
        ["heartbeats", "timeout" | "schedule" | "location" | "grace" | "labels", ..]
        | ["receivers", "on_call" | "on_failure" | "resolve_muted" | "limit", ..]
        | ["receivers", _, "send_resolved"] => return true,
        _ => return false,
    };
    rest.first().is_none_or(|key| known.split(' ').any(|it| it == *key))
}

/// Parses the main file and the extensions of a joined text.
fn documents(text: &str) -> [Option<Node>; 2] {
    let (main, extensions) = split_extensions(text);
    [Some(main), extensions].map(|text| campana_yaml::load(text?).ok()?)
}

/// The recorded and the new value of a setting.
type Sides<'a> = [Option<&'a Node>; 2];

/// The paths of settings, such as `receivers[team].slack_configs[0].channel`.
#[derive(Default)]
struct Changes {
    evaluated: BTreeSet<String>,
    unevaluated: BTreeSet<String>,
    /// Those that are masked on both sides.
    secrets: BTreeSet<String>,
}

impl Changes {
    fn compare(&mut self, path: &str, keys: &[&str], sides: Sides<'_>) {
        match sides.map(|it| it.filter(|it| !it.is_null()).and_then(Node::text)) {
            [Some(MASK), Some(MASK)] => _ = self.secrets.insert(path.into()),
            [Some(old), Some(new)] if is_same_file(keys, old, new) => {}
            [old, new] if old != new => return self.add(path, keys),
            _ => {}
        }
        let mut entries: BTreeMap<&str, Sides<'_>> = BTreeMap::new();
        for (side, node) in sides.into_iter().enumerate() {
            for (key, value) in node.into_iter().flat_map(Node::entries) {
                entries.entry(key.text().unwrap_or_default()).or_default()[side] = Some(value);
            }
        }
        for (key, sides) in entries {
            let dot = if path.is_empty() { "" } else { "." };
            self.compare(&format!("{path}{dot}{key}"), &[keys, &[key]].concat(), sides);
        }
        for (name, sides) in pair_items(sides, keys.len() == 1) {
            let is_scalar = sides.iter().flatten().any(|it| it.text().is_some());
            let path = if is_scalar { path.into() } else { format!("{path}[{name}]") };
            if sides.contains(&None) {
                self.add(&path, keys);
            } else {
                self.compare(&path, keys, sides);
            }
        }
    }

    fn add(&mut self, path: &str, keys: &[&str]) {
        let paths = if is_evaluated(keys) { &mut self.evaluated } else { &mut self.unevaluated };
        paths.insert(path.into());
    }
}

/// Returns whether a recorded path is the new one, resolved against the server's directory.
fn is_same_file(keys: &[&str], old: &str, new: &str) -> bool {
    keys.last().is_some_and(|key| *key == "templates" || key.ends_with("_file"))
        && old.strip_suffix(new).is_some_and(|directory| directory.ends_with('/'))
}

/// Pairs the items of two lists: by name in a top-level list, and otherwise by position. Equal
/// items at their ends stay pairs, so that an insertion is one change.
fn pair_items(sides: Sides<'_>, is_top_level: bool) -> Vec<(String, Sides<'_>)> {
    let [old, new] = sides.map(|node| match node.map(|it| &it.value) {
        Some(Value::List(items)) => &items[..],
        _ => &[],
    });
    if is_top_level && let Some(named) = by_name(old).zip(by_name(new)) {
        let names: BTreeSet<&str> = named.0.keys().chain(named.1.keys()).copied().collect();
        let sides = |name| [&named.0, &named.1].map(|it| it.get(name).copied());
        return names.into_iter().map(|name| (name.into(), sides(name))).collect();
    }
    let ends = old.iter().rev().zip(new.iter().rev());
    let equal = ends.take_while(|(old, new)| Out::from(*old) == Out::from(*new)).count();
    let [(old, old_end), (new, new_end)] = [old, new].map(|it| it.split_at(it.len() - equal));
    let starts = (0..old.len().max(new.len())).map(|at| (at, [old.get(at), new.get(at)]));
    let ends = (0..equal).map(|at| (new.len() + at, [old_end.get(at), new_end.get(at)]));
    starts.chain(ends).map(|(at, sides)| (at.to_string(), sides)).collect()
}

/// Returns the items by name, if each has a name of its own.
fn by_name(items: &[Node]) -> Option<BTreeMap<&str, &Node>> {
    let named = items.iter().filter_map(|item| {
        let (_, name) = item.entries().iter().find(|(key, _)| key.text() == Some("name"))?;
        Some((name.text()?, item))
    });
    Some(BTreeMap::from_iter(named)).filter(|it| it.len() == items.len())
}

//! The declared keys against the loaders.

use std::collections::BTreeSet;

use campana_client::schema::{Context, DeclaredKey, Fallback, Section};
use campana_config::{Origin, raw, settings::Settings};
use campana_core::{engine, engine::load_config, label::Mode, time::duration::format_prometheus};
use campana_sim_world::scenario::notation;
use campana_yaml::{Cursor, Log, Problem};
use serde_json::{Value, json};

use super::{
    CONFIG_FILE, EXTENSIONS_FILE, SERVER_FILES, TEST_FILE,
    json::to_json,
    sections,
    types::{self, Form, TYPES, reachable, split_type},
};

fn roots() -> impl Iterator<Item = &'static str> {
    SERVER_FILES.into_iter().chain([TEST_FILE])
}

fn keys_of(name: &str) -> Vec<DeclaredKey> {
    sections().into_iter().find(|section| section.name == name).expect("it is declared").keys
}

fn assert_none(what: &str, problems: &[String]) {
    assert!(problems.is_empty(), "{what}:\n  {}", problems.join("\n  "));
}

#[test]
fn every_key_has_a_description_of_one_line() {
    let mut problems = Vec::new();
    for section in sections() {
        let keys = section.keys.iter();
        let bad = keys.filter(|key| !key.help.ends_with('.') || key.help.contains('\n'));
        problems.extend(bad.map(|key| format!("{}.{}", section.name, key.name)));
    }
    assert_none("the doc comments of these keys must be sentences", &problems);
}

#[test]
fn every_inherited_key_is_in_global() {
    let global = keys_of("global");
    for key in sections().iter().flat_map(|it| &it.keys) {
        if let Fallback::Global(name) = key.fallback {
            assert!(global.iter().any(|it| it.name == name), "global has no key {name}");
        }
    }
}

/// The recorder is in a higher layer than its settings, which therefore cannot name its constants.
#[test]
fn the_defaults_of_webhook_outputs_are_those_of_the_recorder() {
    let keys = keys_of("webhook_output");
    let described = keys.iter().filter_map(|key| match &key.fallback {
        Fallback::Value(value) if key.name != "batch" => Some((key.name, to_json(value))),
        _ => None,
    });
    let applied = json!({
        "timeout": format_prometheus(engine::EVENT_POST_TIMEOUT),
        "workers": engine::EVENT_WORKERS,
        "max_retries": engine::EVENT_POST_TRIES,
        "retry_backoff": format_prometheus(engine::EVENT_POST_WAIT),
        "batch_max_events": engine::EVENT_BATCH_MAX,
        "batch_max_bytes": engine::EVENT_BATCH_BYTES,
        "batch_flush_interval": format_prometheus(engine::EVENT_BATCH_WAIT),
    });
    assert_eq!(described.collect::<Value>(), applied);
}

#[test]
fn every_type_is_defined_once_and_used() {
    let sections = sections();
    let used: BTreeSet<String> = roots().flat_map(|root| reachable(&sections, root)).collect();
    let names = sections.iter().map(|it| it.name).chain(TYPES.iter().map(|it| it.name));
    let mut defined: Vec<&str> = names.collect();
    defined.sort_unstable();
    assert_eq!(used.iter().collect::<Vec<_>>(), defined);
}

/// Embeds a value at some position of a document, and returns the document.
type Embed<'a> = &'a dyn Fn(Value) -> Value;

/// Calls `visit` for every place at which a section can occur, except inside of itself.
fn walk(
    sections: &[Section],
    type_name: &str,
    parents: &[&str],
    embed: Embed<'_>,
    visit: &mut dyn FnMut(&Section, Embed<'_>),
) {
    if let Some(element) = type_name.strip_prefix("list of ") {
        walk(sections, element, parents, &|value| embed(json!([value])), visit);
    } else if let Some(entry) = type_name.strip_prefix("map of ") {
        walk(sections, entry, parents, &|value| embed(json!({"x": value})), visit);
    } else if let Some(Form::Union(names)) = types::find(type_name).map(|it| &it.form) {
        // A configuration inside of a test file goes to the loader of configurations.
        for name in names.iter().filter(|name| ![CONFIG_FILE, EXTENSIONS_FILE].contains(name)) {
            walk(sections, name, parents, embed, visit);
        }
    } else if let Some(section) = sections.iter().find(|it| it.name == type_name)
        && !parents.contains(&type_name)
    {
        let embed = |mut map: Value| {
            // Without these, the reader takes the map for labels, or stops early.
            let needed = match section.name {
                "test_alert" => json!({"labels": {}}),
                "test_reload" => json!({"extensions": {}}),
                "person" => json!({"name": "x"}),
                EXTENSIONS_FILE => json!({"channels": [{"name": "x", "webhook_configs": [{}]}]}),
                TEST_FILE => json!({"config": campana_config::default_text()}),
                _ => json!({}),
            };
            for (name, value) in needed.as_object().unwrap() {
                map.as_object_mut().unwrap().entry(name).or_insert(value.clone());
            }
            embed(map)
        };
        visit(section, &embed);
        let parents = [parents, &[type_name]].concat();
        // A channel becomes a receiver before its keys are read, and receivers are visited.
        for key in section.keys.iter().filter(|key| key.name != "channels") {
            let embed = |value: Value| embed(json!({key.name: value}));
            walk(sections, &key.type_name, &parents, &embed, visit);
        }
    }
}

/// Returns the error messages of the loader of `root` for a document.
fn errors(root: &str, document: &Value) -> Vec<String> {
    let text = format!("{document:#}");
    let origin = Origin { file: "f", directory: "" };
    let problems: Vec<Problem> = match root {
        CONFIG_FILE => {
            // The log keeps unknown keys and wrong types even if a rule is broken afterwards.
            let (node, log) = (campana_yaml::load(&text).unwrap().unwrap(), Log::default());
            raw::read(&Cursor::root(&node, &log), &Context::new(Mode::Fallback, "")).ok();
            log.into_inner()
        }
        TEST_FILE => {
            let read = notation::read(&text, None, &mut |_| Err("no such file".into()));
            read.err().unwrap_or_default()
        }
        EXTENSIONS_FILE => {
            let text = campana_config::join_extensions(
                campana_config::default_text().as_bytes(),
                "x",
                text.as_bytes(),
            );
            load_config(&text, &Settings::default()).map_or_else(|e| e.problems, |_| vec![])
        }
        "web_config" => {
            campana_config::web(text.as_bytes(), &origin).map_or_else(|e| e.problems, |_| vec![])
        }
        _ => campana_config::gossip_tls(text.as_bytes(), &origin)
            .map_or_else(|e| e.problems, |_| vec![]),
    };
    problems.into_iter().map(|problem| problem.text).collect()
}

#[test]
fn the_loaders_know_exactly_the_described_keys() {
    let sections = sections();
    let mut unchecked: BTreeSet<&str> = sections.iter().map(|it| it.name).collect();
    for root in roots() {
        walk(&sections, root, &[], &|value| value, &mut |section, embed| {
            let errors = errors(root, &embed(json!({"zzzzzzzzzzzz": 1})));
            let prefix = "field zzzzzzzzzzzz not found; valid keys: ";
            // A broken rule can hide the unknown key at one place, but not at all of them.
            let Some(known) = errors.iter().find_map(|it| it.strip_prefix(prefix)) else { return };
            let known: BTreeSet<&str> = known.split(", ").collect();
            let described: BTreeSet<&str> = section.keys.iter().map(|key| key.name).collect();
            assert_eq!(known, described, "the loader's keys of {}, and the table's", section.name);
            unchecked.remove(section.name);
        });
    }
    assert!(unchecked.is_empty(), "the loaders listed no keys for {unchecked:?}");
}

/// Returns a value that has the shape of a type.
fn sample(type_name: &str) -> Value {
    if let Some(element) = type_name.strip_prefix("list of ") {
        return json!([sample(element)]);
    }
    if let Some(entry) = type_name.strip_prefix("map of ") {
        return json!({"x": sample(entry)});
    }
    match (type_name, types::find(type_name).map(|it| &it.form)) {
        ("boolean", _) => json!(true),
        ("integer" | "unsigned" | "number", _) => json!(1),
        ("duration" | "go_duration", _) => json!("1s"),
        (_, Some(Form::Union(names))) => sample(names[0]),
        (_, Some(Form::Scalar(_))) => json!("x"),
        (_, None) => json!({}),
    }
}

#[test]
fn the_loaders_read_the_described_types() {
    let sections = sections();
    let mut problems = Vec::new();
    for root in roots() {
        walk(&sections, root, &[], &|value| value, &mut |section, embed| {
            // The loader itself declares the other types.
            for key in section.keys.iter().filter(|_| !section.is_struct) {
                let is_mistyped = |value: Value| {
                    let errors = errors(root, &embed(json!({key.name: value})));
                    errors.iter().any(|error| error.starts_with("cannot unmarshal"))
                };
                let is_strict = matches!(split_type(&key.type_name), ("", "boolean" | "unsigned"));
                // The rules of a TLS server are reported instead of its wrong types.
                let is_strict = is_strict && section.name != "tls_server_config";
                if is_mistyped(sample(&key.type_name)) || is_strict && !is_mistyped(json!("x")) {
                    problems.push(format!("{}.{}: {}", section.name, key.name, key.type_name));
                }
            }
        });
    }
    assert_none("the loader reads these keys as another type", &problems);
}

//! Sections as a JSON Schema. Draft 7 is the version that most editors support.

use campana_client::schema::{DeclaredKey, Fallback, Section};
use campana_yaml::Out;
use serde_json::{Map, Value, json};

use super::types::{self, Form, reachable};

/// Returns the schema of a file whose top level is the section `root`.
pub(super) fn schema(sections: &[Section], root: &str) -> Value {
    let names = reachable(sections, root);
    let used = sections.iter().filter(|section| names.contains(section.name));
    let definitions: Map<_, _> = used.map(|it| (it.name.to_owned(), of_section(it))).collect();
    json!({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": format!("campana {}", root.replace('_', " ")),
        "allOf": [of_type(root)],
        "definitions": definitions,
    })
}

fn of_section(section: &Section) -> Value {
    let keys = section.keys.iter();
    let properties: Map<_, _> = keys.clone().map(|key| (key.name.into(), of_key(key))).collect();
    let required = keys.filter(|key| key.fallback == Fallback::Required).map(|key| key.name);
    json!({
        "description": section.help,
        "type": ["object", "null"],
        "properties": properties,
        "required": required.collect::<Vec<_>>(),
        "additionalProperties": false,
    })
}

fn of_key(key: &DeclaredKey) -> Value {
    let mut schema = of_type(&key.type_name);
    if key.accepts_single_value {
        let is_map = key.type_name.starts_with("map of ");
        let list = if is_map { &mut schema["additionalProperties"] } else { &mut schema };
        *list = json!({"anyOf": [list["items"], list]});
    }
    // Draft 7 ignores every keyword next to `$ref`.
    if schema.get("$ref").is_some() {
        schema = json!({"allOf": [schema]});
    }
    let mut help = key.help.to_owned();
    if key.is_template {
        help += " Rendered as a template.";
    }
    match &key.fallback {
        Fallback::Unset | Fallback::Required => {}
        Fallback::Value(value) => schema["default"] = to_json(value),
        Fallback::Global(name) => help += &format!(" Default: `global.{name}`."),
        Fallback::Derived(source) => help += &format!(" Default: {source}."),
    }
    if key.is_campana_only {
        help += " Only campana has this key.";
    }
    schema["description"] = help.into();
    if !key.choices.is_empty() {
        schema["enum"] = key.choices.iter().map(|it| json!(it)).chain([Value::Null]).collect();
    }
    schema
}

fn of_type(name: &str) -> Value {
    if let Some(element) = name.strip_prefix("list of ") {
        return json!({"type": ["array", "null"], "items": of_type(element)});
    }
    if let Some(value) = name.strip_prefix("map of ") {
        return json!({"type": ["object", "null"], "additionalProperties": of_type(value)});
    }
    match types::find(name).map(|it| &it.form) {
        Some(Form::Scalar(schema)) => schema(),
        Some(Form::Union(names)) => {
            json!({"anyOf": names.iter().map(|name| of_type(name)).collect::<Vec<_>>()})
        }
        None => json!({"$ref": format!("#/definitions/{name}")}),
    }
}

/// Converts a default value.
pub(super) fn to_json(value: &Out) -> Value {
    match value {
        Out::Bare(text) => text.parse().unwrap_or_else(|_| text.as_str().into()),
        Out::Text(text) | Out::TextBeforeFlow(text) => text.as_str().into(),
        Out::List(items) | Out::Flow(items) => items.iter().map(to_json).collect(),
        Out::Map(entries) => {
            entries.iter().map(|(key, value)| (key.as_str(), to_json(value))).collect()
        }
    }
}

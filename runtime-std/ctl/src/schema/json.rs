//! Sections as a JSON Schema. Draft 7 is the version that most editors support.

use serde_json::{Map, Value, json};

use super::{
    keys::reachable,
    model::{Fallback, Key, Section},
    types::{self, Form},
};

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
    let properties: Map<_, _> = keys.clone().map(|key| (key.name.clone(), of_key(key))).collect();
    let required = keys.filter(|key| key.default == Fallback::Required).map(|key| &*key.name);
    json!({
        "description": section.help,
        "type": ["object", "null"],
        "properties": properties,
        "required": required.collect::<Vec<_>>(),
        "additionalProperties": false,
    })
}

fn of_key(key: &Key) -> Value {
    let mut schema = of_type(&key.type_name);
    // Draft 7 ignores every keyword next to `$ref`.
    if schema.get("$ref").is_some() {
        schema = json!({"allOf": [schema]});
    }
    let mut help = key.help.clone();
    if key.is_template {
        help += " Rendered as a template.";
    }
    match &key.default {
        Fallback::Unset | Fallback::Required => {}
        Fallback::Value(value) => schema["default"] = value.clone(),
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

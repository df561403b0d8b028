//! Bodies as Go's `encoding/json` writes them: fields in the order given, maps sorted.

use alloc::{format, string::String};

use campana_base::json::Json;
use campana_template::json_number;
use serde_json::Value;

/// A JSON object under construction.
#[derive(Debug)]
pub struct Object {
    json: Json,
}

impl Default for Object {
    fn default() -> Self {
        Self::new()
    }
}

impl Object {
    /// Begins an object.
    pub fn new() -> Self {
        let mut json = Json::default();
        json.open('{');
        Self { json }
    }

    /// Adds a string.
    pub fn text(&mut self, key: &str, text: &str) -> &mut Self {
        self.json.text(key, text);
        self
    }

    /// Adds a string unless it is empty.
    pub fn some_text(&mut self, key: &str, text: &str) -> &mut Self {
        if text.is_empty() { self } else { self.text(key, text) }
    }

    /// Adds JSON that is already serialized.
    pub fn raw(&mut self, key: &str, json: &str) -> &mut Self {
        self.json.key(key);
        self.json.raw(json);
        self
    }

    /// Adds a boolean.
    pub fn boolean(&mut self, key: &str, value: bool) -> &mut Self {
        self.json.truth(key, value);
        self
    }

    /// Adds an integer.
    pub fn number(&mut self, key: &str, value: i64) -> &mut Self {
        self.json.number(key, value);
        self
    }

    /// Adds a value of any shape.
    pub fn value(&mut self, key: &str, value: &Value) -> &mut Self {
        self.json.key(key);
        add_value(&mut self.json, value);
        self
    }

    /// Returns the object, without a trailing line feed.
    pub fn done(&mut self) -> String {
        self.json.close('}');
        core::mem::take(&mut self.json).text
    }
}

/// Writes an array of values that are already serialized.
pub fn list<T: AsRef<str>>(items: impl IntoIterator<Item = T>) -> String {
    let mut json = Json::default();
    json.list(items, |json, item| json.raw(item.as_ref()));
    json.text
}

/// Serializes a string as JSON.
pub fn text(text: &str) -> String {
    let mut json = Json::default();
    json.string(text);
    json.text
}

/// Appends a value; keys are sorted, floats have Go's form.
pub fn write_value(out: &mut String, value: &Value) {
    let mut json = Json::default();
    add_value(&mut json, value);
    out.push_str(&json.text);
}

fn add_value(json: &mut Json, value: &Value) {
    match value {
        Value::Null => json.raw("null"),
        Value::Bool(value) => json.raw(if *value { "true" } else { "false" }),
        Value::Number(number) => match number.as_f64().filter(|_| number.is_f64()) {
            // Only non-finite numbers cannot be formatted, and JSON has none.
            Some(float) => json.raw(&json_number(float).unwrap_or_default()),
            None => json.raw(&format!("{number}")),
        },
        Value::String(text) => json.string(text),
        Value::Array(items) => json.list(items, add_value),
        Value::Object(entries) => json.object(|json| {
            for (key, item) in entries {
                json.key(key);
                add_value(json, item);
            }
        }),
    }
}

//! Decodes JSON files as Go's `encoding/json` does.

use alloc::string::String;

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

/// The field names of a document, at any depth.
#[derive(Clone, Copy, Debug)]
pub struct Lenient {
    fields: &'static [&'static str],
    maps: &'static [&'static str],
}

impl Lenient {
    /// Describes a document. `maps` are the fields that hold a map of strings, such as labels, and
    /// `fields` are all others.
    pub const fn new(fields: &'static [&'static str], maps: &'static [&'static str]) -> Self {
        Self { fields, maps }
    }

    /// Decodes a value. Field names match in any case, a `null` field counts as absent, a `null`
    /// object is empty, and `null` in a map is the empty string.
    ///
    /// # Errors
    /// A field has the wrong type, or a required one is missing.
    pub fn decode<T: DeserializeOwned>(&self, value: Value) -> serde_json::Result<T> {
        serde_json::from_value(self.normalize(value))
    }

    /// The parser of `serde_json` limits the depth.
    fn normalize(&self, value: Value) -> Value {
        match value {
            Value::Null => Value::Object(Map::new()),
            Value::Array(items) => items.into_iter().map(|item| self.normalize(item)).collect(),
            Value::Object(object) => {
                let present = object.into_iter().filter(|(_, value)| !value.is_null());
                present.filter_map(|(key, value)| self.field(&key, value)).collect()
            }
            scalar => scalar,
        }
    }

    fn field(&self, key: &str, mut value: Value) -> Option<(&'static str, Value)> {
        let find = |names: &[&'static str]| {
            names.iter().copied().find(|name| name.eq_ignore_ascii_case(key))
        };
        let Some(name) = find(self.maps) else {
            return Some((find(self.fields)?, self.normalize(value)));
        };
        for entry in value.as_object_mut().into_iter().flat_map(Map::values_mut) {
            if entry.is_null() {
                *entry = Value::String(String::new());
            }
        }
        Some((name, value))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn nulls_and_case_follow_go() {
        let lenient = Lenient::new(&["id", "items", "isRegex"], &["labels"]);
        let input = json!({
            "ID": null,
            "Items": [null, {"ISREGEX": true, "other": 1}],
            "Labels": {"ID": null, "a": "b"},
        });
        let expected = json!({"items": [{}, {"isRegex": true}], "labels": {"ID": "", "a": "b"}});
        assert_eq!(lenient.decode::<Value>(input).expect("any value fits"), expected);
    }
}

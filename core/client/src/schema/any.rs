//! Free-form values, such as user-defined payloads, details and fields.

use alloc::{
    boxed::Box,
    collections::BTreeSet,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_template::format_float;
use campana_yaml::{Abort, Cursor, Node, Out, Value, emit::Key, load, scalar::Resolved};
use serde_json::{Map, Number, Value as Json};

use super::{Context, Field};

/// A free-form value with YAML 1.1 types.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Any {
    /// Null.
    #[default]
    Null,
    /// A boolean.
    Bool(bool),
    /// An integer.
    Int(i128),
    /// A floating-point number.
    Float(f64),
    /// A string; timestamps are strings too.
    Text(Box<str>),
    /// A list.
    List(Vec<Self>),
    /// Keys and values in the order of the document, each key once.
    Map(Vec<(Self, Self)>),
}

/// A number that JSON cannot represent.
#[derive(Debug, PartialEq, thiserror::Error)]
#[error("json: {}", self.brief())]
pub struct NotFinite(f64);

impl NotFinite {
    /// Returns the message without the name of Go's package.
    pub fn brief(&self) -> String {
        format!("unsupported value: {}", format_float(self.0, 'g', None))
    }
}

impl Any {
    /// Creates a string.
    pub fn text(text: &str) -> Self {
        Self::Text(text.into())
    }

    /// Converts a document node.
    pub fn of(node: &Node) -> Self {
        match &node.value {
            Value::Scalar(scalar) => match scalar.resolve() {
                Resolved::Null => Self::Null,
                Resolved::Bool(value) => Self::Bool(value),
                Resolved::Int(value) => Self::Int(value),
                Resolved::Float(value) => Self::Float(value),
                Resolved::Time | Resolved::Text => Self::Text(scalar.text.clone()),
            },
            Value::List(items) => Self::List(items.iter().map(Self::of).collect()),
            Value::Map(entries) => {
                let mut map: Vec<(Self, Self)> = Vec::new();
                for (node, value) in entries {
                    let key = Self::of(node);
                    let known = map.iter_mut().find(|(known, _)| *known == key);
                    match known {
                        None => map.push((key, Self::of(value))),
                        // Merged entries come last and do not replace the map's own.
                        Some(_) if node.is_merged => {}
                        Some((_, known)) => *known = Self::of(value),
                    }
                }
                Self::Map(map)
            }
        }
    }

    /// Converts the value to JSON. Entries with non-string keys are dropped, as in Alertmanager.
    ///
    /// # Errors
    /// A number is one that JSON cannot represent.
    pub fn to_json(&self) -> Result<Json, NotFinite> {
        Ok(match self {
            Self::Null => Json::Null,
            Self::Bool(value) => Json::Bool(*value),
            Self::Int(value) => number(*value),
            Self::Float(value) => Json::Number(Number::from_f64(*value).ok_or(NotFinite(*value))?),
            Self::Text(text) => Json::String(text.to_string()),
            Self::List(items) => {
                Json::Array(items.iter().map(Self::to_json).collect::<Result<_, _>>()?)
            }
            Self::Map(entries) => {
                let mut map = Map::new();
                for (key, value) in entries {
                    if let Self::Text(key) = key {
                        map.insert(key.to_string(), value.to_json()?);
                    }
                }
                Json::Object(map)
            }
        })
    }

    /// Returns the sort key of a non-string key: numbers and booleans by value, then null.
    fn key_size(&self) -> f64 {
        match self {
            Self::Bool(value) => f64::from(u8::from(*value)),
            Self::Int(value) => *value as f64,
            Self::Float(value) => *value,
            _ => f64::INFINITY,
        }
    }

    fn key_text(&self) -> String {
        match self {
            Self::Null => "null".into(),
            Self::Bool(value) => format!("{value}"),
            Self::Int(value) => format!("{value}"),
            Self::Float(value) => format_float(*value, 'g', None),
            Self::Text(text) => text.to_string(),
            Self::List(_) | Self::Map(_) => String::new(),
        }
    }
}

fn number(value: i128) -> Json {
    match (i64::try_from(value), u64::try_from(value)) {
        (Ok(value), _) => Json::Number(value.into()),
        (_, Ok(value)) => Json::Number(value.into()),
        // The YAML parser produces no integers outside these ranges.
        _ => Number::from_f64(value as f64).map_or(Json::Null, Json::Number),
    }
}

/// Reinterprets a rendered string as YAML, for fields that accept structured values: a number, a
/// list, a JSON string and so on. `None` means that the string is kept.
///
/// # Errors
/// Go's error message for a number that JSON cannot represent.
pub fn retype(text: &str) -> Result<Option<Json>, NotFinite> {
    if text.trim_ascii().is_empty() {
        return Ok(Some(Json::Null));
    }
    // Invalid or oversized YAML stays a string. So does a comment such as `#channel`, which
    // Alertmanager would lose.
    let Ok(Some(node)) = load(text) else { return Ok(None) };
    match Any::of(&node) {
        Any::Text(_) if text.trim_start().starts_with('"') => Ok(serde_json::from_str(text).ok()),
        Any::Text(_) => Ok(None),
        value => value.to_json().map(Some),
    }
}

/// Prints a map, with non-string keys first.
fn print_map(entries: &[(Any, Any)]) -> Out {
    let (texts, mut others): (Vec<_>, Vec<_>) =
        entries.iter().partition(|(key, _)| matches!(key, Any::Text(_)));
    others.sort_by(|(a, _), (b, _)| a.key_size().total_cmp(&b.key_size()));
    let mut all: Vec<(Key, Out)> =
        others.iter().map(|(key, value)| (Key::bare(&key.key_text()), value.print())).collect();
    let texts = Out::sorted(texts.iter().map(|(key, value)| (key.key_text(), value.print())));
    if let Out::Map(texts) = texts {
        all.extend(texts);
    }
    Out::Map(all)
}

/// Reports duplicate map keys, recursively.
fn report_duplicate_keys(node: &Node, at: &Cursor<'_>) {
    match &node.value {
        Value::Scalar(_) => {}
        Value::List(items) => items.iter().for_each(|item| report_duplicate_keys(item, at)),
        Value::Map(entries) => {
            let mut seen = BTreeSet::new();
            for (key, value) in entries {
                let shown = Any::of(key).key_text();
                if !seen.insert((shown.clone(), key.text().is_some())) {
                    at.note(format!("key {shown:?} already set in map; keep one of them"));
                }
                report_duplicate_keys(value, at);
            }
        }
    }
}

impl Field for Any {
    fn read(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        report_duplicate_keys(at.node, at);
        *self = Self::of(at.node);
        Ok(())
    }

    fn print(&self) -> Out {
        match self {
            Self::Null | Self::Bool(_) | Self::Int(_) => Out::Bare(self.key_text()),
            Self::Float(value) => value.print(),
            Self::Text(text) => Out::text(text),
            Self::List(items) => Out::List(items.iter().map(Self::print).collect()),
            Self::Map(entries) => print_map(entries),
        }
    }

    fn is_zero(&self) -> bool {
        *self == Self::Null
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn rendered_strings_are_retyped_as_yaml() {
        for (text, want) in [
            ("~", "null"),
            (" \"123\"", "\"123\""),
            ("5", "5"),
            ("+1", "1"),
            ("", "null"),
            (" \n", "null"),
            ("010", "8"),
            ("0x10", "16"),
            ("1_000", "1000"),
            ("1.50", "1.5"),
            ("true ", "true"),
            ("n", "false"),
            ("Summary: disk full", r#"{"Summary":"disk full"}"#),
            ("x:", r#"{"x":null}"#),
            ("- x", r#"["x"]"#),
            ("-", "[null]"),
            ("[FIRING:1] Foo", r#"["FIRING:1"]"#),
            ("{}", "{}"),
            ("[]", "[]"),
            ("x: 1\ny: 2", r#"{"x":1}"#),
            ("18446744073709551615", "18446744073709551615"),
        ] {
            let got = retype(text).expect("a value JSON has").expect("no text");
            assert_eq!(got.to_string(), want, "{text:?}");
        }
        for text in [
            "'q'",
            "# Alerts firing",
            "2026-01-01",
            "12:30:45",
            "text # c",
            "'q' and more",
            "@u",
            "*al",
            "!!str 5",
            "=",
            "a: b\nc",
        ] {
            assert_eq!(retype(text), Ok(None), "{text:?}");
        }
        assert!(retype(".inf").is_err());
    }

    proptest! {
        #[test]
        fn nothing_panics(text in "\\PC{0,40}", like in "[-\\[\\]{}:,&*!#|>'\"%@` \\n0-9a-z]{0,24}") {
            let _ = (retype(&text), retype(&like));
        }
    }
}

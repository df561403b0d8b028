//! Sections and keys as the reference describes them, and their merge with the loader's
//! declarations.

use std::time::Duration;

use campana_core::{
    schema::{Declarations, DeclaredKey},
    time::duration::format_prometheus,
    yaml::Out,
};
use serde_json::Value;

/// A map with fixed keys.
pub(super) struct Section {
    /// Its name as a type, and its heading.
    pub name: &'static str,
    /// Its description, in Markdown.
    pub help: &'static str,
    /// The struct that declares its keys, types and defaults, if one does.
    pub declared_by: Option<&'static str>,
    pub keys: Vec<Key>,
}

/// A key of a section.
#[derive(Clone, Default)]
pub(super) struct Key {
    pub name: String,
    /// A name from `types`, the name of a section, `list of TYPE` or `map of TYPE`.
    pub type_name: String,
    /// Its description: one line of Markdown.
    pub help: String,
    pub default: Fallback,
    /// The only allowed values; empty if there is no such list.
    pub choices: &'static [&'static str],
    /// Whether strings in the value are rendered as templates.
    pub is_template: bool,
    /// Whether Alertmanager rejects the key.
    pub is_campana_only: bool,
}

/// The effect of leaving a key out.
#[derive(Clone, Default, PartialEq)]
pub(super) enum Fallback {
    /// The key is unset or empty.
    #[default]
    Unset,
    /// The file is rejected.
    Required,
    Value(Value),
    /// The value of this key of `global` applies.
    Global(String),
    /// The value depends on something else, which this Markdown names.
    Derived(&'static str),
}

/// Describes a key whose type and default the loader declares.
pub(super) fn key(name: &str, help: &str) -> Key {
    Key { name: name.to_owned(), help: help.to_owned(), ..Key::default() }
}

/// Describes a declared key whose strings are templates.
pub(super) fn template(name: &str, help: &str) -> Key {
    key(name, help).templated()
}

/// Describes a key of a section that has a reader of its own.
pub(super) fn typed(name: &str, type_name: &str, help: &str) -> Key {
    Key { type_name: type_name.to_owned(), ..key(name, help) }
}

/// Describes `NAME_file`, the alternative to the key `NAME`.
pub(super) fn file(name: &str) -> Key {
    let help = format!("File that contains the value of `{name}`. Set only one of the two.");
    typed(&format!("{name}_file"), "path", &help)
}

impl Key {
    pub(super) fn or(self, default: impl Into<Value>) -> Self {
        Self { default: Fallback::Value(default.into()), ..self }
    }

    pub(super) fn or_duration(self, default: Duration) -> Self {
        self.or(format_prometheus(default))
    }

    pub(super) fn or_global(self, name: &str) -> Self {
        Self { default: Fallback::Global(name.to_owned()), ..self }
    }

    pub(super) fn or_derived(self, source: &'static str) -> Self {
        Self { default: Fallback::Derived(source), ..self }
    }

    pub(super) fn required(self) -> Self {
        Self { default: Fallback::Required, ..self }
    }

    pub(super) fn one_of(self, choices: &'static [&'static str]) -> Self {
        Self { choices, ..self }
    }

    pub(super) fn templated(self) -> Self {
        Self { is_template: true, ..self }
    }

    pub(super) fn campana_only(self) -> Self {
        Self { is_campana_only: true, ..self }
    }
}

impl Section {
    /// Describes a section that has a reader of its own.
    pub(super) fn new(name: &'static str, help: &'static str, keys: Vec<Key>) -> Self {
        Self { name, help, declared_by: None, keys }
    }

    /// Describes a section whose keys a struct declares.
    pub(super) fn declared(
        name: &'static str,
        by: &'static str,
        help: &'static str,
        keys: Vec<Key>,
    ) -> Self {
        Self { name, help, declared_by: Some(by), keys }
    }
}

/// Replaces the keys of each declared section with the loader's, and keeps their descriptions.
pub(super) fn merge(sections: &mut [Section], declarations: &Declarations) {
    let names: Vec<_> = sections.iter().filter_map(|it| Some((it.declared_by?, it.name))).collect();
    for section in sections {
        let Some(declared) = section.declared_by.and_then(|by| declarations.get(by)) else {
            continue;
        };
        let merged = declared.iter().map(|declared| {
            let described = section.keys.iter().find(|key| key.name == declared.name);
            merge_key(described.cloned().unwrap_or_default(), declared, &names)
        });
        section.keys = merged.collect();
    }
}

/// `names` pairs the name of each struct with the name of its section.
fn merge_key(mut key: Key, declared: &DeclaredKey, names: &[(&str, &str)]) -> Key {
    key.name = declared.name.to_owned();
    let (containers, inner) = split_type(&declared.type_name);
    let section = names.iter().find(|(by, _)| *by == inner).map(|(_, name)| *name);
    // A description may only narrow a string, as to a path.
    if key.type_name.is_empty() || declared.type_name != "string" {
        key.type_name = format!("{containers}{}", section.unwrap_or(inner));
    }
    let default = declared.default.as_ref().filter(|_| section.is_none());
    if let (Fallback::Unset, Some(default)) = (&key.default, default) {
        key.default = Fallback::Value(to_json(default));
    }
    key
}

/// Splits a type name into its leading `list of ` and `map of `, and the rest.
pub(super) fn split_type(type_name: &str) -> (&str, &str) {
    type_name.split_at(type_name.rfind(' ').map_or(0, |space| space + 1))
}

fn to_json(value: &Out) -> Value {
    match value {
        Out::Bare(text) => text.parse().unwrap_or(Value::Null),
        Out::Text(text) | Out::TextBeforeFlow(text) => text.as_str().into(),
        Out::List(items) | Out::Flow(items) => items.iter().map(to_json).collect(),
        Out::Map(entries) => {
            entries.iter().map(|(key, value)| (key.as_str(), to_json(value))).collect()
        }
    }
}

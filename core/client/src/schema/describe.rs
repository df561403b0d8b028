//! The declarations of `schema!` and `keys!`, as data for lints, references and JSON Schemas.

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString},
    vec::Vec,
};
use core::time::Duration;

use campana_yaml::Out;

use super::{Any, Field, GoDuration, GoDurationString, PromDuration, Smarthost, Url};

/// A YAML map with fixed keys.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Section {
    /// The name of the section as a type, and its heading in the reference.
    pub name: &'static str,
    /// Whether `schema!` declares it, so that its reader and its defaults come from the same list.
    pub is_struct: bool,
    /// The description: one line of Markdown.
    pub help: &'static str,
    /// The keys, in the order of their declaration.
    pub keys: Vec<DeclaredKey>,
}

impl Section {
    /// Describes a section.
    pub fn new(name: &'static str, help: &'static str, keys: Vec<DeclaredKey>) -> Self {
        Self { name, is_struct: false, help: help.trim(), keys }
    }

    /// Adds a section and then those inside of it, unless it is known already. Returns its name.
    #[doc(hidden)]
    pub fn declare(
        sections: &mut Vec<Self>,
        name: &'static str,
        is_struct: bool,
        help: &'static str,
        keys: fn(&mut Vec<Self>) -> Vec<DeclaredKey>,
    ) -> String {
        let section = Self { is_struct, ..Self::new(name, help, Vec::new()) };
        // Different sections with the same name are both added, so that a test can find them.
        let identity = |section: &Self| (section.name, section.is_struct, section.help);
        if !sections.iter().any(|it| identity(it) == identity(&section)) {
            let index = sections.len();
            sections.push(section);
            sections[index].keys = keys(sections);
        }
        name.into()
    }
}

/// One key of a section.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct DeclaredKey {
    /// The key as it is written in YAML.
    pub name: &'static str,
    /// The type: a word such as `string`, the name of a section, `list of TYPE` or `map of TYPE`.
    pub type_name: String,
    /// The initial value of the struct's field; `None` if that is unset or empty.
    pub default: Option<Out>,
    /// The effect of omitting the key, including defaults that apply after parsing.
    pub fallback: Fallback,
    /// The description: one line of Markdown.
    pub help: &'static str,
    /// The only allowed values; empty if there is no such list.
    pub choices: &'static [&'static str],
    /// Whether strings in the value are rendered as templates.
    pub is_template: bool,
    /// Whether Alertmanager rejects the key.
    pub is_campana_only: bool,
    /// Whether a single value may be written in place of a list.
    pub accepts_single_value: bool,
}

/// The effect of omitting a key.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Fallback {
    /// The key is unset or empty.
    #[default]
    Unset,
    /// The file is rejected.
    Required,
    /// This value applies.
    Value(Out),
    /// The value of this key of `global` applies.
    Global(&'static str),
    /// The value depends on something else, which this Markdown names.
    Derived(&'static str),
}

impl DeclaredKey {
    /// Describes a key by the name of its type.
    pub fn typed(name: &'static str, type_name: &str, help: &'static str) -> Self {
        Self { name, type_name: type_name.into(), help: help.trim(), ..Self::default() }
    }

    /// Describes a key by the initial value of its field, and adds the sections inside of it.
    #[doc(hidden)]
    pub fn of_field<T: Describe + Field>(
        name: &'static str,
        default: &T,
        help: &'static str,
        sections: &mut Vec<Section>,
    ) -> Self {
        let mut key = Self::typed(name, &T::describe(sections), help);
        let printed = default.print();
        if !default.is_zero() || matches!(&printed, Out::Bare(text) if text != "null") {
            key.default = Some(printed.clone());
            key.fallback = Fallback::Value(printed);
        }
        if name.ends_with("_file") && key.type_name == "string" { key.path() } else { key }
    }

    /// Documents a default, written as JSON or as an unquoted string.
    pub fn or(self, default: impl ToString) -> Self {
        Self { fallback: Fallback::Value(Out::Bare(default.to_string())), ..self }
    }

    /// Documents a default duration.
    pub fn or_duration(self, default: Duration) -> Self {
        Self { fallback: Fallback::Value(PromDuration(default).print()), ..self }
    }

    /// Documents that the default is the key `name` of `global`.
    pub fn or_global(self, name: &'static str) -> Self {
        Self { fallback: Fallback::Global(name), ..self }
    }

    /// Documents the source of the default, in Markdown.
    pub fn or_derived(self, source: &'static str) -> Self {
        Self { fallback: Fallback::Derived(source), ..self }
    }

    /// Documents that the key must be set.
    pub fn required(self) -> Self {
        Self { fallback: Fallback::Required, ..self }
    }

    /// Documents the allowed values.
    pub fn one_of(self, choices: &'static [&'static str]) -> Self {
        Self { choices, ..self }
    }

    /// Documents that the value is a file path, which is implied for a field named `*_file`.
    pub fn path(self) -> Self {
        Self { type_name: "path".into(), ..self }
    }

    /// Documents that strings in the value are templates.
    pub fn templated(self) -> Self {
        Self { is_template: true, ..self }
    }

    /// Documents that Alertmanager rejects the key.
    pub fn campana_only(self) -> Self {
        Self { is_campana_only: true, ..self }
    }
}

/// A type that a struct of settings can contain.
#[doc(hidden)]
pub trait Describe {
    /// Returns the name of the type, and adds the sections that it consists of.
    fn describe(sections: &mut Vec<Section>) -> String;
}

/// Implements [`Describe`] for types with a reader of their own. `with` names their `keys!`.
#[doc(hidden)]
#[macro_export]
macro_rules! __type_names {
    ($($type:ty => $name:literal $(with $keys:ty)?,)*) => {$(
        impl $crate::schema::Describe for $type {
            fn describe(
                _sections: &mut alloc::vec::Vec<$crate::schema::Section>,
            ) -> alloc::string::String {
                $( <$keys>::describe(_sections); )?
                $name.into()
            }
        }
    )*};
}

pub use __type_names as type_names;

type_names! {
    String => "string",
    bool => "boolean",
    u64 => "unsigned",
    i64 => "integer",
    f64 => "number",
    Any => "any",
    PromDuration => "duration",
    GoDuration => "go_duration",
    GoDurationString => "go_duration",
    Url => "url",
    Smarthost => "host_port",
}

impl<T: Describe> Describe for Option<T> {
    fn describe(sections: &mut Vec<Section>) -> String {
        T::describe(sections)
    }
}

impl<T: Describe> Describe for Box<T> {
    fn describe(sections: &mut Vec<Section>) -> String {
        T::describe(sections)
    }
}

impl<T: Describe> Describe for Vec<T> {
    fn describe(sections: &mut Vec<Section>) -> String {
        format!("list of {}", T::describe(sections))
    }
}

impl<T: Describe> Describe for BTreeMap<String, T> {
    fn describe(sections: &mut Vec<Section>) -> String {
        format!("map of {}", T::describe(sections))
    }
}

//! The keys, types and defaults that `schema!` declares, as data for references and JSON Schemas.

use alloc::{boxed::Box, collections::BTreeMap, format, string::String, vec::Vec};

use super::{Any, Field, GoDuration, GoDurationString, PromDuration, Smarthost, Url};
use crate::yaml::Out;

/// The keys of each struct of settings, by the name of the struct.
pub type Declarations = BTreeMap<&'static str, Vec<DeclaredKey>>;

/// One key of a struct of settings.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct DeclaredKey {
    /// The key as it is written in YAML.
    pub name: &'static str,
    /// The type: a word such as `string`, the name of a struct, `list of TYPE` or `map of TYPE`.
    pub type_name: String,
    /// The value if the key is absent; `None` if that is unset or empty.
    pub default: Option<Out>,
}

impl DeclaredKey {
    /// Describes a key by its default value, and declares the structs nested in it.
    #[doc(hidden)]
    pub fn new<T: Describe + Field>(
        name: &'static str,
        default: &T,
        declarations: &mut Declarations,
    ) -> Self {
        let printed = default.print();
        let is_set = !default.is_zero() || matches!(&printed, Out::Bare(text) if text != "null");
        Self { name, type_name: T::describe(declarations), default: is_set.then_some(printed) }
    }
}

/// A type that a struct of settings can contain.
#[doc(hidden)]
pub trait Describe {
    /// Returns the name of the type, and declares the structs that it consists of.
    fn describe(declarations: &mut Declarations) -> String;
}

/// Implements [`Describe`] for types that contain no struct of settings.
#[doc(hidden)]
#[macro_export]
macro_rules! __type_names {
    ($($type:ty => $name:literal,)*) => {$(
        impl $crate::schema::Describe for $type {
            fn describe(_: &mut $crate::schema::Declarations) -> alloc::string::String {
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
    fn describe(declarations: &mut Declarations) -> String {
        T::describe(declarations)
    }
}

impl<T: Describe> Describe for Box<T> {
    fn describe(declarations: &mut Declarations) -> String {
        T::describe(declarations)
    }
}

impl<T: Describe> Describe for Vec<T> {
    fn describe(declarations: &mut Declarations) -> String {
        format!("list of {}", T::describe(declarations))
    }
}

impl<T: Describe> Describe for BTreeMap<String, T> {
    fn describe(declarations: &mut Declarations) -> String {
        format!("map of {}", T::describe(declarations))
    }
}

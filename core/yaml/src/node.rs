//! The tree of a parsed document.

use alloc::{boxed::Box, vec::Vec};

/// A value of the document with its source location.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// The value.
    pub value: Value,
    /// The line, from 1.
    pub line: u32,
    /// The column, from 1, in characters.
    pub column: u32,
    /// Whether this is a key that a `<<` merged into its map.
    pub is_merged: bool,
}

/// The shapes of a value. Aliases and merge keys are resolved already.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// A scalar whose type is not resolved yet.
    Scalar(Scalar),
    /// A list.
    List(Vec<Node>),
    /// Keys and values in document order. Keys may repeat; among merged ones the last wins.
    Map(Vec<(Node, Node)>),
}

/// A scalar and how its type is resolved.
#[derive(Clone, Debug, PartialEq)]
pub struct Scalar {
    /// The text, escapes resolved.
    pub text: Box<str>,
    /// How the type is resolved.
    pub form: Form,
}

/// How the type of a scalar is resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// Unquoted and untagged: the content determines the type.
    Plain,
    /// Quoted, a block, or tagged as a string or as something unknown: always a string.
    Text,
    /// Tagged `!!null`, `!!bool`, `!!int` or `!!float`: resolved as if unquoted, and of that type.
    Tagged,
}

impl Node {
    /// Returns the text of a scalar, regardless of its type.
    pub fn text(&self) -> Option<&str> {
        match &self.value {
            Value::Scalar(scalar) => Some(&scalar.text),
            _ => None,
        }
    }

    /// Returns the keys and values of a map; any other value has none.
    pub fn entries(&self) -> &[(Self, Self)] {
        if let Value::Map(entries) = &self.value { entries } else { &[] }
    }

    /// Returns the value of a key in a map. Of a repeated key, the last one counts.
    pub fn get(&self, key: &str) -> Option<&Self> {
        self.entries().iter().rfind(|it| it.0.text() == Some(key)).map(|it| &it.1)
    }

    /// Returns the elements of the list under a key in a map; any other value has none.
    pub fn items_of(&self, key: &str) -> &[Self] {
        if let Some(Value::List(items)) = self.get(key).map(|it| &it.value) { items } else { &[] }
    }
}

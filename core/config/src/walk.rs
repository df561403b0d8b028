//! Visits the values of a document together with their declarations, so that a rule for a type
//! applies to every key of that type.

use alloc::{collections::BTreeMap, string::String, vec::Vec};
use core::fmt::Write as _;

use campana_client::schema::DeclaredKey;
use campana_yaml::{Node, Problem, Value};
use once_cell::race::OnceBox;

use crate::declarations::file_sections;

/// The declared keys of both files, by section.
pub(super) struct Schema(BTreeMap<&'static str, Vec<DeclaredKey>>);

/// The position of a value: that of a key, or an element of it.
#[derive(Clone, Copy)]
pub(super) struct Place<'a> {
    pub(super) path: &'a str,
    /// The section that declares `key`.
    pub(super) section: &'a str,
    pub(super) key: &'a DeclaredKey,
    /// The type of the value, which for an element differs from that of the key.
    pub(super) type_name: &'a str,
    /// The line and column of the key, or of the element.
    position: (u32, u32),
}

impl Place<'_> {
    pub(super) fn problem(&self, text: impl Into<String>) -> Problem {
        let (line, column) = self.position;
        Problem::new(line, column, self.path.into(), text.into())
    }
}

type Visitor<'a> = dyn FnMut(&Place<'_>, &mut Node) + 'a;

impl Schema {
    pub(super) fn shared() -> &'static Self {
        static SCHEMA: OnceBox<Schema> = OnceBox::new();
        let sections = || file_sections().into_iter().map(|it| (it.name, it.keys));
        SCHEMA.get_or_init(|| Self(sections().collect()).into())
    }

    pub(super) fn key(&self, section: &str, name: &str) -> Option<&DeclaredKey> {
        self.0.get(section)?.iter().find(|it| it.name == name)
    }

    /// Visits every value of a document before its elements. Unknown keys are skipped. A single
    /// value in place of a list becomes a list, if its key allows that.
    pub(super) fn walk(&self, root: &mut Node, section: &str, visit: &mut Visitor<'_>) {
        self.section(root, section, &mut String::new(), visit);
    }

    fn section(&self, node: &mut Node, section: &str, path: &mut String, visit: &mut Visitor<'_>) {
        let Value::Map(entries) = &mut node.value else { return };
        let (length, mut rest) = (path.len(), &mut entries[..]);
        while let [(name, value), later @ ..] = rest {
            let key = self.key(section, name.text().unwrap_or_default());
            if let Some(key) = key.filter(|_| !name.is_overridden(later)) {
                path.extend([if length == 0 { "" } else { "." }, key.name]);
                let at = if value.text().is_some() { &*value } else { &*name };
                let (type_name, position) = (&*key.type_name, (at.line, at.column));
                let place = Place { path: "", section, key, type_name, position };
                self.value(value, place, path, visit);
                path.truncate(length);
            }
            rest = later;
        }
    }

    fn value(&self, node: &mut Node, place: Place<'_>, path: &mut String, visit: &mut Visitor<'_>) {
        let is_list = place.key.accepts_single_value && place.type_name.starts_with("list of ");
        if is_list && node.text().is_some_and(|it| !it.is_empty()) && !node.is_null() {
            node.value = Value::List([node.clone()].into());
        }
        visit(&Place { path, ..place }, node);
        if self.0.contains_key(place.type_name) {
            return self.section(node, place.type_name, path, visit);
        }
        let type_name = place.type_name.split_once(" of ").map_or("any", |(_, element)| element);
        let length = path.len();
        let mut element = |node: &mut Node, step: core::fmt::Arguments<'_>| {
            path.write_fmt(step).expect("writing to a string cannot fail");
            let position = (node.line, node.column);
            self.value(node, Place { type_name, position, ..place }, path, visit);
            path.truncate(length);
        };
        match &mut node.value {
            Value::Scalar(_) => {}
            Value::List(items) => {
                items.iter_mut().enumerate().for_each(|(i, it)| element(it, format_args!("[{i}]")));
            }
            Value::Map(entries) => {
                for (name, value) in entries {
                    element(value, format_args!(".{}", name.text().unwrap_or_default()));
                }
            }
        }
    }
}

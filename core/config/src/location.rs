//! Finds source locations in the YAML document, for problems that are detected after parsing.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_yaml::{Node, Value};

/// Finds a node by a path such as `route.routes[1].routes[0]`.
pub(super) fn find<'a>(root: &'a Node, path: &str) -> Option<&'a Node> {
    let mut node = root;
    for step in path.split('.') {
        let (key, item) = match step.split_once('[') {
            Some((key, item)) => (key, item.strip_suffix(']')?.parse::<usize>().ok()),
            None => (step, None),
        };
        let Value::Map(entries) = &node.value else { return None };
        let (found, value) = entries.iter().find(|(name, _)| name.text() == Some(key))?;
        node = match (item, &value.value) {
            (Some(item), Value::List(items)) => items.get(item)?,
            (Some(_), _) => return None,
            // A section is located by its key, because its content may begin many lines below.
            (None, _) if path.len() == step.len() => found,
            (None, _) => value,
        };
    }
    Some(node)
}

/// Finds the strings equal to `text` in a subtree of the document. Returns the path of each,
/// prefixed with `path`, and its node.
pub(super) fn find_texts<'a>(part: &'a Node, path: &str, text: &str) -> Vec<(String, &'a Node)> {
    match &part.value {
        Value::Map(entries) => entries
            .iter()
            .flat_map(|(key, value)| {
                let key = key.text().unwrap_or_default();
                find_texts(value, &format!("{path}.{key}"), text)
            })
            .collect(),
        Value::List(items) => items
            .iter()
            .enumerate()
            .flat_map(|(i, item)| find_texts(item, &format!("{path}[{i}]"), text))
            .collect(),
        _ if part.text() == Some(text) => [(path.to_string(), part)].into(),
        _ => Vec::new(),
    }
}

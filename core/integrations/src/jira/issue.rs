//! Parses Jira's search results, and encodes issue descriptions.

use alloc::{
    format,
    string::{String, ToString as _},
};

use campana_base::url::{COMPONENT, escape};
use serde::de::IgnoredAny;
use serde_json::Value as Json;

use crate::json::{self, Object};

/// An existing issue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Issue {
    /// Its numeric ID, if the response has one.
    pub(super) id: Option<i64>,
    /// Its key, such as `OPS-7`.
    pub(super) key: String,
    /// Whether its status category is `done`.
    pub(super) is_done: bool,
}

/// A search response that cannot be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum SearchError {
    #[error("{0}")]
    Json(serde_json::Error),
    #[error("the issue in the search response has no key")]
    MissingKey,
}

impl Issue {
    /// Parses a search response, and returns its first issue, if any.
    pub(super) fn read(body: &[u8]) -> Result<Option<Self>, SearchError> {
        let json: Json = serde_json::from_slice(body).map_err(SearchError::Json)?;
        let Some(issue) = json["issues"].get(0) else { return Ok(None) };
        let key = issue["key"].as_str().filter(|key| !key.is_empty());
        let key = key.ok_or(SearchError::MissingKey)?.to_string();
        let is_done = issue["fields"]["status"]["statusCategory"]["key"] == "done";
        Ok(Some(Self { id: id(issue), key, is_done }))
    }

    /// Returns the issue's path relative to the API URL.
    pub(super) fn path(&self) -> String {
        let mut path = String::from("issue/");
        escape(&mut path, &self.key, COMPONENT);
        path
    }
}

/// Returns the ID in the response to the creation of an issue.
pub(super) fn created_id(body: &[u8]) -> Option<i64> {
    id(&serde_json::from_slice(body).ok()?)
}

fn id(issue: &Json) -> Option<i64> {
    issue["id"].as_i64().or_else(|| issue["id"].as_str()?.parse().ok())
}

/// Removes insignificant whitespace from JSON, keeping the order of keys and escaping as in all
/// other bodies. Returns `None` if `text` is not valid JSON.
pub(super) fn compact(text: &str) -> Option<String> {
    serde_json::from_str::<IgnoredAny>(text).ok()?;
    let mut out = String::with_capacity(text.len());
    let mut quoted = false;
    let mut escaped = false;
    for c in text.chars() {
        match c {
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => {
                out.push_str(&format!("\\u{:04x}", u32::from(c)));
            }
            ' ' | '\t' | '\n' | '\r' if !quoted => {}
            c => out.push(c),
        }
        quoted ^= c == '"' && !escaped;
        escaped = c == '\\' && !escaped;
    }
    Some(out)
}

/// Converts plain text to the document format of API version 3, with one paragraph for each
/// non-empty line.
pub(super) fn document(text: &str) -> String {
    let paragraphs = text.lines().filter(|line| !line.trim().is_empty()).map(|line| {
        let text = Object::new().text("type", "text").text("text", line).done();
        Object::new().text("type", "paragraph").raw("content", &json::list([text])).done()
    });
    let content = json::list(paragraphs);
    Object::new().text("type", "doc").number("version", 1).raw("content", &content).done()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_becomes_a_document() {
        let want = r#"{"type":"doc","version":1,"content":[{"type":"paragraph","content":[{"type":"text","text":"a \"b\""}]},{"type":"paragraph","content":[{"type":"text","text":"c"}]}]}"#;
        assert_eq!(document("\na \"b\"\n\nc\n"), want);
    }

    #[test]
    fn compacting_json_keeps_order_and_values() {
        let text = " {\"b\": [1, 2.50,\n\"a < \\\" b\\\\\" , \"x y\"], \"a\":null}\n";
        let want = "{\"b\":[1,2.50,\"a \\u003c \\\" b\\\\\",\"x y\"],\"a\":null}";
        assert_eq!(compact(text).as_deref(), Some(want));
        assert_eq!(compact("5 x"), None);
        assert_eq!(compact(""), None);
    }

    #[test]
    fn the_first_search_result_is_used() {
        let read = |text: &str| Issue::read(text.as_bytes());
        assert_eq!(read("{}").unwrap(), None);
        assert_eq!(read(r#"{"issues":[]}"#).unwrap(), None);
        assert!(read("oh").is_err());
        assert!(read(r#"{"issues":[{}]}"#).is_err());
        let issue = read(r#"{"issues":[{"key":"a/b c"},{"key":"d"}]}"#).unwrap().unwrap();
        assert_eq!((&*issue.path(), issue.is_done), ("issue/a%2Fb%20c", false));
    }
}

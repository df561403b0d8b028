//! The names of pages by hand. A test cannot know a page's ID, so its receiver's name replaces it.

use std::collections::BTreeMap;

use campana_model::{on_call::hand_page::PAGE_ALERT_NAME, page_label::PAGE_LABEL};
use serde_json::Value;

use super::step::{Matcher, eq};

/// The receivers of the pages that a test has made, by the pages' IDs.
#[derive(Debug, Default)]
pub(super) struct PageNames(BTreeMap<String, String>);

impl PageNames {
    pub(super) fn add(&mut self, id: &str, receiver: &str) {
        self.0.insert(id.to_owned(), receiver.to_owned());
    }

    /// Replaces the ID in each set of labels of a notification or an alert.
    pub(super) fn replace_ids(&self, json: &mut Value) {
        match json {
            _ if self.0.is_empty() => {}
            Value::Array(items) => items.iter_mut().for_each(|item| self.replace_ids(item)),
            Value::Object(fields) => {
                for (name, value) in fields {
                    let id = value.as_str().filter(|_| name == PAGE_LABEL);
                    match id.and_then(|id| self.0.get(id)) {
                        Some(receiver) => *value = receiver.as_str().into(),
                        None => self.replace_ids(value),
                    }
                }
            }
            _ => {}
        }
    }

    /// Returns a copy of an alert, with the name in place of the ID.
    pub(super) fn named(&self, alert: &Value) -> Value {
        let mut named = alert.clone();
        self.replace_ids(&mut named);
        named
    }

    /// Returns matchers as the API takes them: with the IDs in place of a receiver's name, and with
    /// the label that selects pages if they ask for `Page`.
    pub(super) fn matchers_json(&self, matchers: &[Matcher]) -> Vec<Value> {
        let with_ids = |matcher: &Matcher| {
            let receiver = matcher.required_value(PAGE_LABEL);
            let own = self.0.iter().filter(|(_, name)| Some(name.as_str()) == receiver);
            let ids = Vec::from_iter(own.map(|(id, _)| id.as_str())).join("|");
            if ids.is_empty() { matcher.json() } else { eq(PAGE_LABEL, &ids).regex().json() }
        };
        let asks_for_pages = |matcher: &Matcher| {
            !self.0.is_empty() && matcher.required_value("alertname") == Some(PAGE_ALERT_NAME)
        };
        let any_page = matchers.iter().any(asks_for_pages).then(|| eq(PAGE_LABEL, ".+").regex());
        matchers.iter().chain(&any_page).map(with_ids).collect()
    }
}

//! `.PageNote` and `.WithoutPageNote`: who has paged by hand and why, and the rest of the data.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use crate::{
    changes::{AUTHOR_CHARS_MAX, Changes, PageRequest, fingerprint},
    subject::{PAGE_LABEL, one_line},
    value::{Alert, Data, Text, Value},
};

/// The longest text in a note, which is the limit of a summary. A longer comment is cut.
const TEXT_CHARS_MAX: usize = 1000;

/// The maximum number of pages in the note of a digest or a summary. The texts of the others stay
/// in the annotations of their alerts.
const PAGES_MAX: usize = 5;

impl PageRequest {
    /// Returns the author and the text as a sentence in one line.
    pub fn sentence(&self) -> String {
        sentence(if self.has_copies { "Escalated" } else { "Paged" }, &self.author, &self.text)
    }

    /// Returns the name of the annotation that has the text, if there is a text.
    fn annotation(&self) -> Option<&'static str> {
        (!self.text.is_empty()).then_some(if self.has_copies { "comment" } else { "summary" })
    }
}

/// Returns one of the two fields of a notification.
pub(super) fn field(value: &Value, name: &str, changes: &Changes) -> Option<Value> {
    match (value, name) {
        (Value::Data(data), "PageNote") => Some(Value::text(note(changes, data))),
        (Value::Data(data), "WithoutPageNote") => Some(without_note(changes, data)),
        _ => None,
    }
}

/// Returns a sentence for each page of a notification, and one for a step that was made due by
/// hand. Empty if it has no page.
fn note(changes: &Changes, data: &Data) -> String {
    let noted = noted(changes, data);
    if noted.is_empty() {
        return String::new();
    }
    let is_page = |(author, comment): &&(Text, Text)| {
        changes.pages.iter().any(|(_, page)| (&page.author, &page.text) == (author, comment))
    };
    let step = changes.request.as_ref().filter(|request| !is_page(request));
    let step = step.map(|(author, comment)| sentence("Escalated", author, comment));
    Vec::from_iter(noted.into_iter().map(PageRequest::sentence).chain(step)).join(" ")
}

/// Returns the data without the annotations that the [`note`] has, and without a page's ID among
/// the labels that titles consist of.
fn without_note(changes: &Changes, data: &Arc<Data>) -> Value {
    if changes.pages.is_empty() && data.common_labels.value_of(PAGE_LABEL).is_none() {
        return Value::Data(data.clone());
    }
    let noted = noted(changes, data);
    let mut removed = Vec::new();
    let without_text = |alert: &Arc<Alert>| {
        let page = page_of(changes, alert).filter(|page| noted.contains(page));
        let Some(name) = page.and_then(PageRequest::annotation) else { return alert.clone() };
        removed.push(Text::from(name));
        let annotations = alert.annotations.remove(&[name.into()]);
        Arc::new(Alert { annotations, ..Alert::clone(alert) })
    };
    let alerts = data.alerts.as_deref().map(|alerts| alerts.iter().map(without_text).collect());
    let id = [PAGE_LABEL.into()];
    Value::Data(Arc::new(Data {
        alerts,
        group_labels: data.group_labels.remove(&id),
        common_labels: data.common_labels.remove(&id),
        common_annotations: data.common_annotations.remove(&removed),
        ..Data::clone(data)
    }))
}

/// Returns the pages that are the reason for the notification, and then the other open ones.
fn noted<'a>(changes: &'a Changes, data: &Data) -> Vec<&'a PageRequest> {
    let mut noted = Vec::new();
    if changes.pages.is_empty() {
        return noted;
    }
    let leading = changes.leading_alerts(data);
    let all = data.alerts.as_deref().unwrap_or_default();
    let firing = all.iter().filter(|alert| &*alert.status == "firing");
    for page in leading.iter().chain(firing).filter_map(|alert| page_of(changes, alert)) {
        if noted.len() < PAGES_MAX && !noted.contains(&page) {
            noted.push(page);
        }
    }
    noted
}

fn page_of<'a>(changes: &'a Changes, alert: &Alert) -> Option<&'a PageRequest> {
    let index = changes.pages.binary_search_by_key(&fingerprint(alert), |(id, _)| *id).ok()?;
    changes.pages.get(index).map(|(_, page)| page)
}

fn sentence(verb: &str, author: &str, text: &str) -> String {
    let (author, text) = (one_line(author, AUTHOR_CHARS_MAX), one_line(text, TEXT_CHARS_MAX));
    let colon = if text.is_empty() { "" } else { ": " };
    let line = format!("{verb} by {author}{colon}{text}");
    if line.ends_with(['.', '!', '?', '。']) { line } else { line + "." }
}

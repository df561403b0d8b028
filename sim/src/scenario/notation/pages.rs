//! The event `page`, and the alerts that the pages by hand of a test raise.

use std::collections::BTreeMap;

use campana_model::{
    on_call::hand_page::{PAGE_ALERT_NAME, PageAlert},
    page_label::PAGE_LABEL,
};
use campana_yaml::Cursor;

use super::{check_receivers, fields};
use crate::scenario::{AlertSpec, Scenario, Setup, Step};

/// Reads a page: a map with a receiver, a summary and optionally an author.
pub(super) fn page(value: &Cursor<'_>, setups: &[Setup]) -> Option<Step> {
    let fields = fields(value, &["receiver", "summary", "author"]);
    let text = |key: &str| fields.get(key).and_then(Cursor::text).map(str::to_owned);
    let author = text("author");
    let (Some(receiver), Some(summary)) = (text("receiver"), text("summary")) else {
        value.note("a page needs `receiver:` and `summary:`");
        return None;
    };
    check_receivers(&fields["receiver"], std::slice::from_ref(&receiver), setups);
    Some(Step::Page { receiver, summary, author })
}

/// Returns the alerts that the pages so far can raise, which may copy any of the `originals`.
pub(super) fn alerts(scenario: &Scenario, originals: &[AlertSpec]) -> Vec<AlertSpec> {
    let (mut texts, mut copies) = (Vec::new(), Vec::new());
    for timed in &scenario.steps {
        match &timed.step {
            Step::Page { receiver, summary, .. } => {
                let labels = PageAlert::of_text(receiver, summary).labels;
                let pairs = labels.iter().map(|(name, value)| (name.into(), value.into()));
                texts.push(AlertSpec::of(pairs.collect()));
            }
            Step::Escalate { receiver: Some(receiver), .. } => {
                let copy = |original: &AlertSpec| original.clone().label(PAGE_LABEL, receiver);
                copies.extend(originals.iter().chain(&texts).map(copy));
            }
            _ => {}
        }
    }
    [texts, copies].concat()
}

/// Returns whether the labels of a `resolve` ask for pages. Other labels resolve only an original,
/// which its copies then follow.
pub(super) fn are_named_by(labels: &BTreeMap<String, String>) -> bool {
    labels.contains_key(PAGE_LABEL)
        || labels.get("alertname").is_some_and(|name| name == PAGE_ALERT_NAME)
}

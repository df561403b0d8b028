//! Links that narrow the alert list to the alerts with a label.

use alloc::{collections::BTreeMap, format, string::String, vec::Vec};
use core::cmp::Reverse;

use campana_base::url::{COMPONENT, escape};
use campana_labels::{Matcher, Mode, Op};
use campana_model::alert::Entry;
use maud::{Html, html};

use super::{
    filter::{Filters, filter_text},
    formatting::{CHIP_LINK_MAX, CHIP_TEXT_MAX, short},
};

/// The maximum number of labels in an expanded row. The page of an alert has all of its own.
const ROW_LABELS_MAX: usize = 20;

/// Makes the links of one list.
pub(super) struct LabelLinks<'a> {
    /// The link to the list's first page.
    pub(super) list: String,
    /// The list's filters.
    pub(super) filters: &'a Filters,
    pub(super) mode: Mode,
}

impl LabelLinks<'_> {
    /// Returns the link that adds a label to the filters; `None` if they have it, or if no URL can
    /// express it.
    fn to(&self, name: &str, value: &str) -> Option<String> {
        if name.len() + value.len() > CHIP_LINK_MAX {
            return None;
        }
        let matcher = Matcher::new(name, Op::Equal, value).ok()?;
        let text = filter_text(&matcher);
        let is_new = !self.filters.matchers.contains(&matcher);
        // The classic syntax cannot express every label.
        let read = Filters::parse(self.mode, core::slice::from_ref(&text));
        (is_new && read.matchers == [matcher]).then(|| {
            let sign = if self.list.contains('?') { '&' } else { '?' };
            let mut link = format!("{}{sign}filter=", self.list);
            escape(&mut link, &text, COMPONENT);
            link
        })
    }

    /// Renders `content` as the link for a label, or as plain text if there is no link.
    pub(super) fn show(&self, name: &str, value: &str, content: &Html) -> Html {
        html! { @match self.to(name, value) {
            Some(link) => a href=(link) { (content) },
            None => span { (content) },
        } }
    }

    /// Returns the text of a link.
    pub(super) fn text(name: Option<&str>, value: &str) -> String {
        let value = short(value, CHIP_TEXT_MAX);
        match name {
            Some(name) => format!("{}={value}", short(name, CHIP_TEXT_MAX)),
            None => value,
        }
    }

    /// Renders the labels of the alerts that an expanded row lists, the most frequent first.
    pub(super) fn of_row(&self, alerts: &[&Entry]) -> Html {
        // For each label, the number of alerts and the position of the first.
        let mut counts = BTreeMap::new();
        for (position, entry) in alerts.iter().enumerate() {
            for label in entry.alert.labels.iter() {
                let (count, _) = counts.entry(label).or_insert((0_usize, position));
                *count += 1;
            }
        }
        let mut labels = Vec::from_iter(counts);
        labels.sort_by_key(|&(_, (count, first))| (Reverse(count), first));
        labels.truncate(ROW_LABELS_MAX);
        html! { @if !labels.is_empty() {
            li.labels { @for ((name, value), _) in labels {
                (self.show(name, value, &html! { (Self::text(Some(name), value)) })) " "
            } }
        } }
    }
}

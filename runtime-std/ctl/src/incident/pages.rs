//! The pages by hand of an incident. A test cannot post their alerts, so it repeats the requests.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use campana_base::text::export::for_terminal;
use campana_core::{
    label::{Labels, Matcher, Op},
    time::{Stamp, Timestamp},
};
use campana_integrations::data::quote_meta;
use campana_model::{on_call::hand_page::PAGE_ALERT_NAME, page_label::PAGE_LABEL};
use campana_storage::history::{AlertIndex, HistoryFilter, PageChange, RecordedHistory};
use campana_yaml::Out;

use crate::model::ApiTime;

/// A request for a page.
pub(super) struct Page {
    pub(super) at: Timestamp,
    pub(super) receiver: Arc<str>,
    /// The alerts that it has copies of. There is none if it has only a text.
    pub(super) originals: Vec<Labels>,
}

/// The acknowledgement of some alerts of a page.
pub(super) struct Answer {
    /// The page, with the time of the acknowledgement and only the originals of those alerts.
    pub(super) page: Page,
    pub(super) until: Timestamp,
}

/// The pages of which a query selects an alert or an original.
#[derive(Default)]
pub(super) struct Pages {
    pub(super) requests: Vec<Page>,
    pub(super) answers: Vec<Answer>,
    /// Notes on the parts that a test cannot reproduce.
    pub(super) notes: Vec<String>,
}

impl Pages {
    /// Finds the pages that were made in a period, and had not ended when the query begins.
    pub(super) fn new(
        history: &RecordedHistory,
        query: &HistoryFilter,
        (since, until): (Timestamp, Timestamp),
    ) -> Self {
        let period = HistoryFilter { since, until: Some(until), ..HistoryFilter::default() };
        let (events, all_answers) = (history.page_events(&period), history.acknowledgements());
        let expiries = history.acknowledgement_events(&period).into_iter();
        let expiries = expiries.filter(|event| event.is_expiry);
        let taken_back = BTreeSet::from_iter(expiries.map(|event| event.acknowledgement.id));
        let labels = |alert: &AlertIndex| history.labels(*alert);
        let mut pages = Self::default();
        for event in events.iter().filter(|event| event.update.change == PageChange::Created) {
            let last = events.iter().rfind(|other| other.update.id == event.update.id);
            let end = last.filter(|last| !last.update.is_open);
            let mut alerts = event.alerts.iter().chain(&event.originals);
            if !alerts.any(|alert| query.matches(labels(alert)))
                || end.is_some_and(|end| end.at < query.since)
            {
                continue;
            }
            let receiver = &event.update.receiver;
            let originals = event.originals.iter().map(labels);
            let originals = BTreeMap::from_iter(originals.map(|own| (own.nflog_hash(), own)));
            // Returns the page with only some of its alerts, unless it has none of them.
            let part = |at: Timestamp, is_included: &dyn Fn(u64) -> bool| {
                let members = event.update.alerts.iter().filter(|own| is_included(own.hash));
                let found = members.clone().filter_map(|own| originals.get(&own.original?));
                let originals = Vec::from_iter(found.map(|labels| (*labels).clone()));
                let has_text = members.clone().any(|own| own.original.is_none());
                (has_text || !originals.is_empty()).then(|| Page {
                    at,
                    receiver: receiver.clone(),
                    originals,
                })
            };
            pages.requests.extend(part(event.at, &|_| true));
            for answer in all_answers.iter().filter(|answer| answer.starts_at <= until) {
                match part(answer.starts_at.max(event.at), &|hash| answer.alerts.contains(&hash)) {
                    // In a test it would run out, and so resolve the page.
                    Some(_) if taken_back.contains(&answer.id) => {
                        pages.note(receiver, "was unacknowledged", answer.ends_at);
                    }
                    Some(page) => pages.answers.push(Answer { page, until: answer.ends_at }),
                    None => {}
                }
            }
            if let Some(end) = end.filter(|end| end.update.change == PageChange::Resolved) {
                pages.note(receiver, "was resolved by hand", end.at);
            }
        }
        pages
    }

    /// Returns whether a page has a copy of an alert.
    pub(super) fn has_copy_of(&self, labels: &Labels) -> bool {
        self.requests.iter().any(|page| page.originals.contains(labels))
    }

    fn note(&mut self, receiver: &str, action: &str, at: Timestamp) {
        let (receiver, at) = (for_terminal(receiver), ApiTime(Stamp::utc(at)).text());
        self.notes.push(format!("the test omits that a page to {receiver} {action} at {at}"));
    }
}

impl Page {
    /// Returns one set of matchers for all originals, since each request makes a page of its own.
    pub(super) fn selection(&self) -> Out {
        Out::texts(self.matchers().iter().map(Matcher::to_string))
    }

    /// Returns matchers for the page's own alerts. In a test, its receiver replaces its ID.
    pub(super) fn own_selection(&self) -> Out {
        let names_page =
            Matcher::new(PAGE_LABEL, Op::Equal, &self.receiver).expect("no expression");
        Out::texts([names_page].iter().chain(&self.matchers()).map(Matcher::to_string))
    }

    fn matchers(&self) -> Vec<Matcher> {
        if self.originals.is_empty() {
            return Vec::from_iter(Matcher::new("alertname", Op::Equal, PAGE_ALERT_NAME));
        }
        let pairs = self.originals.iter().flat_map(Labels::iter);
        let names = BTreeSet::from_iter(pairs.map(|(name, _)| name));
        let matcher = |name: &str| {
            let values = self.originals.iter().map(|labels| labels.get(name).unwrap_or_default());
            match Vec::from_iter(BTreeSet::from_iter(values)).as_slice() {
                [value] => Matcher::new(name, Op::Equal, value).ok(),
                values => {
                    let quoted = Vec::from_iter(values.iter().map(|value| quote_meta(value)));
                    Matcher::new(name, Op::Regex, &quoted.join("|")).ok()
                }
            }
        };
        names.into_iter().filter_map(matcher).collect()
    }
}

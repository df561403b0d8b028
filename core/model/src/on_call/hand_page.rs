//! Pages by hand: a person wakes a receiver, with a text or with copies of some alerts.
//!
//! A page is a record from which each member raises its alerts. They have the
//! [label](crate::page_label) with its ID, and otherwise are ordinary alerts: acknowledgements
//! answer them, and each of them ends by itself, in one of [two ways](PageAlert::follows_original).
//! A page is open until all have ended.

mod draft;
mod index;
mod stored;

use alloc::{string::String, sync::Arc, vec::Vec};
use core::{cmp::Reverse, time::Duration};

pub use self::{
    draft::{PAGE_TEXT_CHARS_MAX, PageDraft, PageError, Paged, UNANSWERED_PAGES_MAX},
    index::{Answer, HandPages},
};

use campana_base::{hash::Fingerprint, time::Timestamp};
use campana_labels::Labels;
use serde::{Deserialize, Serialize};

use crate::{alert::Entry, page_label::PAGE_LABEL};

/// The `alertname` of a page without copies.
pub const PAGE_ALERT_NAME: &str = "Page";

/// After how long without an answer an alert resolves that follows no original.
pub const UNANSWERED_MAX: Duration = Duration::from_secs(24 * 3600);

/// The maximum number of copies in a page. It has the most severe alerts.
pub const COPIES_MAX: usize = 100;

/// The maximum number of stored pages. Every member stores and gossips them; more are rejected.
pub const HAND_PAGES_MAX: usize = 10_000;

/// A page by hand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HandPage {
    /// Its ID, which is the value of its alerts' label `campana_page`.
    pub id: Arc<str>,
    /// The receiver that it was made for.
    pub receiver: Arc<str>,
    /// Its author.
    pub created_by: Arc<str>,
    /// Its summary, or the comment on its copies, which may be empty.
    pub text: Arc<str>,
    /// When it was requested.
    pub created_at: Timestamp,
    /// A hash of the request's selection of alerts, to recognize a repetition.
    pub selection: u64,
    /// At least one, by ascending hash.
    pub alerts: Vec<PageAlert>,
}

/// One alert of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PageAlert {
    /// Its hash in the notification log.
    pub hash: u64,
    /// Its labels, with that of the page.
    pub labels: Labels,
    /// Its annotations.
    pub annotations: Labels,
    /// The generator URL of its original, or else empty.
    pub generator_url: Arc<str>,
    /// The alert that was copied. If a sender resolves it, the copy ends.
    pub original: Option<Original>,
    /// Whether the copy lasts exactly as long as its original. Otherwise nobody will say that the
    /// alert is over, so it ends with its acknowledgement or after [`UNANSWERED_MAX`].
    pub follows_original: bool,
    /// Its end, which [`end`](Self::end) may find to be refuted.
    pub recorded_end: Option<PageEnd>,
}

/// The sender's alert behind a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Original {
    /// When a member last noted that it fires. The later note wins a merge.
    pub fired_at: Timestamp,
    /// Its hash in the notification log.
    pub hash: u64,
    /// Its fingerprint.
    pub fingerprint: Fingerprint,
}

/// The end of an alert of a page.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PageEnd {
    /// When it was decided.
    pub at: Timestamp,
    /// Why the alert has ended.
    pub cause: PageEndCause,
}

/// Why an alert of a page has ended. The names are stored.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PageEndCause {
    /// A request has resolved the page. The name of its user is empty if that is unknown.
    ResolvedBy(String),
    /// Its acknowledgement has run out.
    AcknowledgementRanOut,
    /// Nobody has answered within [`UNANSWERED_MAX`].
    Unanswered,
    /// A sender has resolved its original.
    OriginalResolved,
    /// No sender has renewed its original.
    OriginalExpired,
}

impl Original {
    /// Returns an alert that fires `now` as an original.
    pub const fn of(entry: &Entry, now: Timestamp) -> Self {
        Self { fired_at: now, hash: entry.nflog_hash, fingerprint: entry.fingerprint }
    }
}

impl PageAlert {
    /// Returns the alert of a page that has no copies.
    pub fn of_text(page_id: &str, summary: &str) -> Self {
        let labels = Labels::from_pairs([
            ("alertname", PAGE_ALERT_NAME),
            ("severity", "critical"),
            (PAGE_LABEL, page_id),
        ]);
        Self::new(labels, Labels::from_pairs([("summary", summary)]), Arc::default())
    }

    /// Returns the copy of an alert that fires `now`.
    pub fn copy(page_id: &str, original: &Entry, comment: &str, now: Timestamp) -> Self {
        let with = |set: &Labels, name: &str, value: &str| {
            let others = set.iter().filter(|(other, _)| *other != name);
            Labels::from_pairs(others.chain([(name, value)]))
        };
        let alert = &original.alert;
        let annotations = if comment.is_empty() {
            alert.annotations.clone()
        } else {
            with(&alert.annotations, "comment", comment)
        };
        let labels = with(&alert.labels, PAGE_LABEL, page_id);
        Self {
            original: Some(Original::of(original, now)),
            follows_original: !original.is_single_post(),
            ..Self::new(labels, annotations, alert.generator_url.clone())
        }
    }

    /// Returns an open alert with nothing but its labels and its kind, which is all that a replay
    /// reads.
    pub fn of_labels(labels: Labels, follows_original: bool) -> Self {
        let original = follows_original.then(|| {
            let own = Labels::from_pairs(labels.iter().filter(|(name, _)| *name != PAGE_LABEL));
            let (hash, fingerprint) = (own.nflog_hash(), own.fingerprint());
            Original { fired_at: Timestamp::EPOCH, hash, fingerprint }
        });
        Self { original, follows_original, ..Self::new(labels, Labels::empty(), Arc::default()) }
    }

    fn new(labels: Labels, annotations: Labels, generator_url: Arc<str>) -> Self {
        let hash = labels.nflog_hash();
        let (original, follows_original, recorded_end) = (None, false, None);
        Self { hash, labels, annotations, generator_url, original, follows_original, recorded_end }
    }

    /// Returns its end, if it has ended. A member that no sender reaches sees the original expire,
    /// so that end does not count once another member has noted that the original fires.
    pub fn end(&self) -> Option<&PageEnd> {
        self.recorded_end.as_ref().filter(|end| {
            end.cause != PageEndCause::OriginalExpired
                || self.original.is_none_or(|original| original.fired_at <= end.at)
        })
    }

    /// Combines two versions. An end that nothing can refute wins, and of those the earliest.
    fn merge(&self, other: &Self) -> Self {
        let rank = |end: &&PageEnd| match end.cause {
            PageEndCause::OriginalExpired => (None, end.at),
            _ => (Some(Reverse((*end).clone())), end.at),
        };
        let ends = self.recorded_end.iter().chain(&other.recorded_end);
        // Members that convert the same responder may have got different annotations.
        let texts = |alert: &&Self| (alert.annotations.clone(), alert.generator_url.clone());
        Self {
            original: self.original.max(other.original),
            // 0.8.0 drops it when it writes the record.
            follows_original: self.follows_original || other.follows_original,
            recorded_end: ends.max_by_key(rank).cloned(),
            ..core::cmp::max_by_key(self, other, texts).clone()
        }
    }
}

impl HandPage {
    /// Returns its alert with this hash.
    pub fn alert(&self, hash: u64) -> Option<&PageAlert> {
        Some(&self.alerts[self.alerts.binary_search_by_key(&hash, |alert| alert.hash).ok()?])
    }

    /// Returns its alerts that have not ended.
    pub fn open_alerts(&self) -> impl Iterator<Item = &PageAlert> {
        self.alerts.iter().filter(|alert| alert.end().is_none())
    }

    /// Returns whether one of its alerts has not ended.
    pub fn is_open(&self) -> bool {
        self.open_alerts().next().is_some()
    }

    /// Returns the last end of its alerts, if all have ended.
    pub fn end(&self) -> Option<&PageEnd> {
        self.alerts.iter().filter_map(PageAlert::end).max().filter(|_| !self.is_open())
    }

    /// Returns whether it was made for alerts, and not with a text alone.
    pub fn has_copies(&self) -> bool {
        self.alerts.iter().any(|alert| alert.original.is_some())
    }

    /// Combines two versions. They differ in their alerts only if each member has converted the
    /// responders that it knew.
    #[must_use]
    pub fn merge(&self, other: &Self) -> Self {
        let mut alerts = self.alerts.clone();
        for theirs in &other.alerts {
            match alerts.binary_search_by_key(&theirs.hash, |alert| alert.hash) {
                Ok(index) => alerts[index] = alerts[index].merge(theirs),
                Err(index) => alerts.insert(index, theirs.clone()),
            }
        }
        let header = |page: &&Self| (page.created_at, page.created_by.clone(), page.text.clone());
        Self { alerts, ..core::cmp::min_by_key(self, other, header).clone() }
    }
}

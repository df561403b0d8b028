//! An acknowledgement: its fields and its validation.

use alloc::{
    collections::BTreeSet,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::{ops::Range, time::Duration};

use campana_base::{
    hash::Fingerprint,
    time::{Timestamp, duration::format_prometheus},
};
use campana_labels::{Labels, Matchers};
use thiserror::Error;

use super::{settings::AcknowledgementSettings, submission::AlertsSubmission};
use crate::{
    alert::{self, firing::started_by},
    page_label::{is_page, names_page},
};

/// The maximum number of active acknowledgements. Every member stores and gossips them; more are
/// rejected.
pub const ACKNOWLEDGEMENTS_MAX: usize = 10_000;

/// The maximum number of alerts of one acknowledgement, whose record lists them. One that matches
/// more is rejected.
pub const ACKNOWLEDGED_ALERTS_MAX: usize = 10_000;

/// The maximum length of an acknowledgement's author. A longer one is rejected.
pub const ACKNOWLEDGEMENT_AUTHOR_BYTES_MAX: usize = 256;

/// The maximum length of an acknowledgement's comment, and of its matchers. Longer ones are
/// rejected.
pub const ACKNOWLEDGEMENT_TEXT_BYTES_MAX: usize = 16 << 10;

/// A person's statement that they are working on some alerts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acknowledgement {
    /// Its ID, a UUID.
    pub id: Arc<str>,
    /// The matcher sets that selected its alerts.
    pub matcher_sets: Vec<Matchers>,
    /// Its author.
    pub created_by: Arc<str>,
    /// Its comment, which may be empty.
    pub comment: Arc<str>,
    /// When it was created.
    pub starts_at: Timestamp,
    /// When it expires, or was expired.
    pub ends_at: Timestamp,
    /// The notification log's hashes of the alerts that it was given for, ascending.
    pub alerts: Arc<[u64]>,
    /// For released versions, which take an alert that starts after this time for a new firing.
    pub(super) covers_until: Timestamp,
}

impl Acknowledgement {
    /// Returns the acknowledgement that the copies in a page take over from their originals.
    #[doc(hidden)]
    pub fn adopted(
        id: Arc<str>,
        matchers: Matchers,
        created_by: Arc<str>,
        Range { start, end }: Range<Timestamp>,
        alerts: Arc<[u64]>,
    ) -> Self {
        Self {
            id,
            matcher_sets: Vec::from([matchers]),
            created_by,
            comment: "The alert was acknowledged or muted when this page was made".into(),
            starts_at: start,
            ends_at: end,
            alerts,
            covers_until: start,
        }
    }
}

/// How far a requested start may be in the future, since the client's clock may be ahead. A later
/// one is rejected.
const START_AHEAD_MAX: Duration = Duration::from_secs(60);

/// An acknowledgement as it was requested.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct AcknowledgementDraft {
    /// The matcher sets: an alert must satisfy every matcher of at least one set.
    pub matcher_sets: Vec<Matchers>,
    /// The author.
    pub created_by: Arc<str>,
    /// The comment, which may be empty.
    pub comment: Arc<str>,
    /// How long it lasts; `None` selects the configured duration.
    pub duration: Option<Duration>,
    /// The requested start. It is only checked, since an acknowledgement starts at once.
    #[doc(hidden)]
    pub starts_at: Option<Timestamp>,
    /// The requested end, which replaces `duration`.
    #[doc(hidden)]
    pub ends_at: Option<Timestamp>,
    /// The alerts that the author saw. If set, no other alert is covered.
    #[doc(hidden)]
    pub fingerprints: Option<BTreeSet<Fingerprint>>,
    /// When the author saw the alerts. If set, no firing that started later is covered.
    #[doc(hidden)]
    pub seen_at: Option<Timestamp>,
    /// The form that has sent it, if one has.
    #[doc(hidden)]
    pub submission: Option<AlertsSubmission>,
}

/// Why an acknowledgement is rejected.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum AcknowledgementError {
    /// It has no matchers.
    #[error("an acknowledgement needs at least one matcher, such as alertname=\"DiskFull\"")]
    NoMatchers,
    /// It has no author.
    #[error("an acknowledgement needs an author")]
    NoAuthor,
    /// A text is longer than its limit.
    #[error("the {field} is too long: {bytes} bytes; the limit is {max}")]
    TooLong {
        /// The name of the text.
        field: &'static str,
        /// Its length.
        bytes: usize,
        /// The limit.
        max: usize,
    },
    /// Its duration is zero, or longer than this maximum.
    #[error(
        "the duration must be greater than zero and at most {} (acknowledgements.max_duration)",
        format_prometheus(*.0)
    )]
    Duration(Duration),
    /// No alert that fires now matches.
    #[error("no firing alert matches; an acknowledgement covers only alerts that fire now")]
    NoAlerts,
    /// This many alerts match, which is more than the limit.
    #[error("{0} alerts match; the limit is {ACKNOWLEDGED_ALERTS_MAX}, so add a matcher")]
    TooManyAlerts(usize),
    /// The maximum number of acknowledgements is active.
    #[error("{ACKNOWLEDGEMENTS_MAX} acknowledgements are active, which is the limit; expire some")]
    TooMany,
    /// Its requested start is in the future.
    #[error("startsAt is in the future, but an acknowledgement starts at once; use a silence")]
    FutureStart,
    /// Its requested end has passed.
    #[error("endsAt must be in the future")]
    PastEnd,
}

impl AcknowledgementDraft {
    /// Creates a draft.
    pub const fn new(
        matcher_sets: Vec<Matchers>,
        created_by: Arc<str>,
        comment: Arc<str>,
        duration: Option<Duration>,
    ) -> Self {
        Self {
            matcher_sets,
            created_by,
            comment,
            duration,
            starts_at: None,
            ends_at: None,
            fingerprints: None,
            seen_at: None,
            submission: None,
        }
    }

    /// Returns whether the labels satisfy one of the matcher sets.
    pub fn matches(&self, labels: &Labels) -> bool {
        self.matcher_sets.iter().any(|set| set.matches(labels))
    }

    /// As [`fits`](Self::fits), but the alert of a page only if matchers name it. Whoever works on
    /// the original would otherwise answer their own call for help.
    #[doc(hidden)]
    pub fn selects(&self, entry: &alert::Entry, now: Timestamp) -> bool {
        let labels = &entry.alert.labels;
        let names_it = |set: &Matchers| names_page(set) && set.matches(labels);
        self.fits(entry, now) && (!is_page(labels) || self.matcher_sets.iter().any(names_it))
    }

    /// Returns whether an alert matches, fires now, and was seen by the author.
    #[doc(hidden)]
    pub fn fits(&self, entry: &alert::Entry, now: Timestamp) -> bool {
        self.fingerprints.as_ref().is_none_or(|seen| seen.contains(&entry.fingerprint))
            && self.seen_at.is_none_or(|at| started_by(entry, at))
            && !entry.alert.is_resolved(now)
            && self.matches(&entry.alert.labels)
    }

    /// Creates the acknowledgement for those of `alerts` that match and fire now.
    #[doc(hidden)]
    pub fn accept<'a>(
        &self,
        now: Timestamp,
        settings: &AcknowledgementSettings,
        alerts: impl Iterator<Item = &'a alert::Entry>,
        id: Arc<str>,
    ) -> Result<Acknowledgement, AcknowledgementError> {
        self.check_texts()?;
        if self.starts_at.is_some_and(|start| start > now + START_AHEAD_MAX) {
            return Err(AcknowledgementError::FutureStart);
        }
        let duration = match self.ends_at {
            Some(end) if end <= now => return Err(AcknowledgementError::PastEnd),
            Some(end) => end.since(now),
            None => self.duration.unwrap_or(settings.duration),
        };
        if duration.is_zero() || duration > settings.max_duration {
            return Err(AcknowledgementError::Duration(settings.max_duration));
        }
        let (mut hashes, mut covers_until) = (Vec::new(), now);
        for entry in alerts.filter(|entry| self.fits(entry, now)) {
            hashes.push(entry.nflog_hash);
            // The sender's clock may be ahead.
            covers_until = covers_until.max(entry.alert.starts_at.at);
        }
        match hashes.len() {
            0 => return Err(AcknowledgementError::NoAlerts),
            1..=ACKNOWLEDGED_ALERTS_MAX => hashes.sort_unstable(),
            count => return Err(AcknowledgementError::TooManyAlerts(count)),
        }
        Ok(Acknowledgement {
            id,
            matcher_sets: self.matcher_sets.clone(),
            created_by: self.created_by.clone(),
            comment: self.comment.clone(),
            starts_at: now,
            ends_at: now + duration,
            alerts: hashes.into(),
            covers_until,
        })
    }

    /// Checks that the draft has matchers and an author, and that none of its strings is too long.
    #[doc(hidden)]
    pub fn check_texts(&self) -> Result<(), AcknowledgementError> {
        if self.matcher_sets.is_empty() || self.matcher_sets.iter().any(Matchers::is_empty) {
            return Err(AcknowledgementError::NoMatchers);
        }
        if self.created_by.trim().is_empty() {
            return Err(AcknowledgementError::NoAuthor);
        }
        let texts = [
            ("author", self.created_by.len(), ACKNOWLEDGEMENT_AUTHOR_BYTES_MAX),
            ("comment", self.comment.len(), ACKNOWLEDGEMENT_TEXT_BYTES_MAX),
            ("list of matchers", print(&self.matcher_sets).len(), ACKNOWLEDGEMENT_TEXT_BYTES_MAX),
        ];
        match texts.into_iter().find(|(_, bytes, max)| bytes > max) {
            Some((field, bytes, max)) => Err(AcknowledgementError::TooLong { field, bytes, max }),
            None => Ok(()),
        }
    }
}

/// Formats matcher sets, one per line. Line breaks in values are escaped.
pub(super) fn print(sets: &[Matchers]) -> String {
    sets.iter().map(Matchers::to_string).collect::<Vec<_>>().join("\n")
}

//! Manual escalations: a person makes the next step of some alerts due at once. One that names a
//! receiver makes a [page](super::hand_page) instead.
//!
//! It moves all steps of an alert forward by a *lead*. That applies to the
//! count that runs at its time, so it ends with whatever starts that count again: a mute, an
//! acknowledgement or a new firing.

use alloc::{sync::Arc, vec::Vec};
use core::{ops::RangeInclusive, time::Duration};

use campana_base::{cow_slab::Sorted, hash::Fingerprint, time::Timestamp};
use campana_labels::Matchers;
use thiserror::Error;

use super::{AcknowledgementDraft, AcknowledgementError, PageError, Per, escalation::Count};

/// The maximum number of stored manual escalations. Every member stores and gossips them; more are
/// rejected.
pub const MANUAL_ESCALATIONS_MAX: usize = 10_000;

/// A request to make the next step of some alerts due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManualEscalation {
    /// Its ID, a UUID.
    pub id: Arc<str>,
    /// The matcher sets that selected its alerts.
    pub matcher_sets: Vec<Matchers>,
    /// Its author.
    pub created_by: Arc<str>,
    /// Its comment, which may be empty.
    pub comment: Arc<str>,
    /// When it was requested.
    pub at: Timestamp,
    /// The receiver that it has paged instead of the next step. Only records of 0.7.0 have one.
    pub receiver: Option<Arc<str>>,
    /// The hash of each alert, ascending, with the move of its count. With a receiver, no count
    /// moves.
    pub moves: Vec<(u64, Move)>,
}

/// The effect of a manual escalation on one alert. A *position* is a time within a count: the
/// `after` of a step, plus any rounds before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Move {
    /// How much earlier the steps are due. That includes the leads of earlier requests, so two
    /// members that get the same request move the steps only once.
    pub(crate) lead: Duration,
    /// The position of the first step that it goes past; `to` if there is none.
    pub(crate) from: Duration,
    /// The position of the step that it makes due. 0.4.0 records no positions, so they are zero.
    pub to: Duration,
}

impl Move {
    /// Returns whether it goes past the step at a position, which the alert had reached before.
    pub(crate) fn passes(self, position: Duration) -> bool {
        (self.from..self.to).contains(&position)
    }
}

/// A manual escalation as it was requested.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EscalationDraft {
    /// The author, the comment and the alerts, which it selects as an acknowledgement does.
    pub selection: AcknowledgementDraft,
    /// The receiver to page instead of the next step.
    pub receiver: Option<Arc<str>>,
}

/// The result of a manual escalation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Escalated {
    /// The ID of the manual escalation, or that of its page if it names a receiver.
    pub id: Arc<str>,
    /// The steps that it made due.
    pub steps: Vec<EscalatedStep>,
    /// The IDs of the unanswered pages that its matchers would have selected, had they named them.
    pub open_pages: Vec<Arc<str>>,
}

/// A step of one alert that a manual escalation made due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EscalatedStep {
    /// The fingerprint of the alert.
    pub fingerprint: Fingerprint,
    /// The receiver of the step.
    pub receiver: Arc<str>,
    /// The person whom that receiver pages, if it pages one.
    pub person: Option<Arc<str>>,
}

/// Why a manual escalation is rejected.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum EscalationError {
    /// It has no matchers.
    #[error("an escalation needs at least one matcher, such as alertname=\"DiskFull\"")]
    NoMatchers,
    /// It has no author.
    #[error("an escalation needs an author")]
    NoAuthor,
    /// It exceeds a limit that it shares with acknowledgements.
    #[error("{0}")]
    Limit(AcknowledgementError),
    /// No alert that fires now matches.
    #[error("no firing alert matches; only alerts that fire now can be escalated")]
    NoAlerts,
    /// No escalation applies to the alerts, or its last step has been reached.
    #[error(
        "the matching alerts have no next step: they have reached the last one, or no entry of \
         escalations in the extensions file applies to them; name a receiver to page"
    )]
    NoNextStep,
    /// The steps that are left would page nobody but the author.
    #[error("the remaining steps of the matching alerts page only you; name a receiver to page")]
    OnlyAuthor,
    /// The page for the receiver that it names is rejected.
    #[error("{0}")]
    Page(PageError),
    /// The alerts could be escalated, but are muted.
    #[error(
        "the matching alerts are silenced, inhibited or muted, so they have no next step and \
         page nobody; end that first"
    )]
    Muted,
    /// Somebody has escalated the alerts after the author saw them.
    #[error("the matching alerts were escalated after seenAt; check them and try again")]
    Outdated,
    /// The maximum number of manual escalations is stored.
    #[error(
        "{MANUAL_ESCALATIONS_MAX} manual escalations are stored, which is the limit; they expire \
         after --data.retention"
    )]
    TooMany,
}

impl From<AcknowledgementError> for EscalationError {
    fn from(error: AcknowledgementError) -> Self {
        match error {
            AcknowledgementError::NoMatchers => Self::NoMatchers,
            AcknowledgementError::NoAuthor => Self::NoAuthor,
            error => Self::Limit(error),
        }
    }
}

/// The manual escalations, indexed by alert. Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub struct ManualEscalations {
    by_id: Sorted<Arc<str>, Arc<ManualEscalation>>,
    by_alert: Sorted<u64, Vec<(Move, Arc<ManualEscalation>)>>,
}

impl ManualEscalations {
    pub(super) fn insert(&mut self, new: &Arc<ManualEscalation>) {
        self.remove(&new.id);
        for &(hash, moved) in &new.moves {
            let mut all = self.by_alert.remove(&hash).unwrap_or_default();
            all.push((moved, new.clone()));
            self.by_alert.put(hash, all, |_, _| true);
        }
        self.by_id.put(new.id.clone(), new.clone(), |_, _| true);
    }

    pub(super) fn remove(&mut self, id: &Arc<str>) {
        let Some(removed) = self.by_id.remove(id) else { return };
        for (hash, _) in &removed.moves {
            let mut all = self.by_alert.remove(hash).unwrap_or_default();
            all.retain(|(_, request)| request.id != *id);
            if !all.is_empty() {
                self.by_alert.put(*hash, all, |_, _| true);
            }
        }
    }

    /// Returns whether a manual escalation with this ID is stored.
    pub fn contains(&self, id: &str) -> bool {
        self.by_id.get(id).is_some()
    }

    /// Returns whether no manual escalation is stored.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns the number of stored manual escalations.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns those of an alert from a time on, each with its move.
    #[inline]
    pub fn since(
        &self,
        hash: u64,
        start: Timestamp,
    ) -> impl Iterator<Item = &(Move, Arc<ManualEscalation>)> {
        let all = if self.is_empty() { None } else { self.by_alert.get(&hash) };
        all.into_iter().flatten().filter(move |(_, request)| start <= request.at)
    }

    /// Returns the lead that an alert's count has got within a period, which begins at its start.
    #[inline]
    pub fn lead(&self, hash: u64, count: Count, period: RangeInclusive<Timestamp>) -> Duration {
        let (start, end) = period.into_inner();
        let requests = self.since(hash, start).filter(|(_, request)| request.at <= end);
        let leads = requests.map(|(moved, request)| {
            // The member that took the request may have lacked the acknowledgement which restarted
            // the count. The requested step stays due all the same.
            let is_restarted = count.since.is_some_and(|at| at < start);
            let needed = (count.start(Per::Group, start) + moved.to).since(request.at);
            if is_restarted { moved.lead.max(needed) } else { moved.lead }
        });
        leads.max().unwrap_or_default()
    }
}

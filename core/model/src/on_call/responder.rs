//! Responders: the receivers that somebody has paged by hand for an alert.
//!
//! A responder is one more step of the alert, due at once, and lasts until the firing ends. Its
//! author and comment are in the [`ManualEscalation`](super::ManualEscalation) that has added it.
//! The record outlives the firing, because the receiver still gets the resolution.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{cow_slab::Sorted, time::Timestamp};

use super::{Schedules, escalation::COUNT_RESUMES_WITHIN};
use crate::{
    alert::firing::{End, Evidence},
    nflog::hashes::sorted,
};

/// The maximum number of stored responders, over all alerts. Every member stores and gossips them;
/// an escalation that could add more is rejected.
pub const RESPONDERS_MAX: usize = 100_000;

/// The last request to page one receiver for one alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Responder {
    /// When the page was requested.
    pub added_at: Timestamp,
    /// The end of the firing that was in progress then.
    pub(crate) end: Option<End>,
}

impl Responder {
    /// Returns whether the firing for which the responder was added goes on.
    pub fn is_active(self) -> bool {
        self.end.is_none_or(|end| !end.holds())
    }

    /// Returns the responder after some evidence, if that changes it.
    pub(super) fn apply(self, evidence: Evidence, now: Timestamp) -> Option<Self> {
        let is_final = |end: End| end.holds() && now >= end.seen_at + COUNT_RESUMES_WITHIN;
        if self.end.is_some_and(is_final) {
            return None;
        }
        let end = evidence.apply(self.end, self.added_at, now)?;
        Some(Self { end: Some(end), ..self })
    }

    /// Orders two members' records: the later request wins, and then the newer evidence.
    pub(super) fn rank(self) -> impl Ord {
        (self.added_at, self.end.map(End::rank))
    }
}

/// All responders, by the hash of their alert and their receiver. Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub struct Responders(Sorted<(u64, Arc<str>), Responder>);

impl Responders {
    pub(super) fn insert(&mut self, hash: u64, receiver: &Arc<str>, responder: Responder) {
        self.0.put((hash, receiver.clone()), responder, |_, _| true);
    }

    pub(super) fn remove(&mut self, hash: u64, receiver: &Arc<str>) {
        self.0.remove(&(hash, receiver.clone()));
    }

    /// Returns whether no alert has a responder.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the number of pairs of an alert and a responder.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the responders of an alert, active or not, each with its receiver.
    #[inline]
    pub fn of(&self, hash: u64) -> impl Iterator<Item = (&Arc<str>, Responder)> {
        let later = (!self.is_empty()).then(|| self.0.iter_from(&(hash, Arc::default())));
        later.into_iter().flatten().map_while(move |((alert, receiver), responder)| {
            (*alert == hash).then_some((receiver, *responder))
        })
    }

    /// Returns the receivers of the responders of some alerts, active or not, sorted.
    #[inline]
    pub fn receivers(&self, hashes: impl IntoIterator<Item = u64>) -> Vec<Arc<str>> {
        if self.is_empty() {
            return Vec::new();
        }
        let all = hashes.into_iter().flat_map(|hash| self.of(hash));
        sorted(all.map(|(receiver, _)| receiver.clone()).collect())
    }

    /// Returns whether a receiver is a responder of some alerts, or a channel that the `on_call`
    /// key of one can select.
    #[inline]
    pub fn can_notify(
        &self,
        schedules: &Schedules,
        hashes: impl IntoIterator<Item = u64>,
        receiver: &str,
    ) -> bool {
        self.receivers(hashes).iter().any(|responder| schedules.leads_to(responder, receiver))
    }
}

//! The stored pages, and whether their alerts are answered.

use alloc::{sync::Arc, vec::Vec};

use campana_base::{cow_slab::Sorted, time::Timestamp};

use super::{HandPage, PageAlert, PageEndCause, UNANSWERED_MAX};
use crate::on_call::{Acknowledgement, OnCallStore, record::Id};

/// All stored pages, open or not. Clones are cheap (copy-on-write).
#[derive(Clone, Debug, Default)]
pub struct HandPages {
    by_id: Sorted<Arc<str>, Arc<HandPage>>,
    /// The ID of the page of each alert, by its hash.
    by_alert: Sorted<u64, Arc<str>>,
    /// The hash of the original of each copy that has not ended, with the ID of its page.
    by_original: Sorted<(u64, Arc<str>), ()>,
}

/// The state of an alert of a page, by its acknowledgements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// Nobody has answered since this time.
    UnansweredSince(Timestamp),
    /// It is answered until this time, which may have passed.
    AnsweredUntil(Timestamp),
}

impl HandPages {
    pub(in crate::on_call) fn insert(&mut self, page: &Arc<HandPage>) {
        self.remove(&page.id);
        for alert in &page.alerts {
            self.by_alert.put(alert.hash, page.id.clone(), |_, _| true);
        }
        for original in page.open_alerts().filter_map(|alert| alert.original) {
            self.by_original.put((original.hash, page.id.clone()), (), |_, _| true);
        }
        self.by_id.put(page.id.clone(), page.clone(), |_, _| true);
    }

    pub(in crate::on_call) fn remove(&mut self, id: &Arc<str>) {
        let Some(removed) = self.by_id.remove(id) else { return };
        for alert in &removed.alerts {
            self.by_alert.remove(&alert.hash);
            if let Some(original) = alert.original {
                self.by_original.remove(&(original.hash, id.clone()));
            }
        }
    }

    /// Returns whether no page is stored.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns the number of stored pages.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns a page, open or not.
    pub fn get(&self, id: &str) -> Option<&Arc<HandPage>> {
        self.by_id.get(id)
    }

    /// Returns all pages, open or not, in the order of their IDs.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<HandPage>> {
        self.by_id.iter().map(|(_, page)| page)
    }

    /// Returns the page that the alert with this hash belongs to.
    #[inline]
    pub fn of_alert(&self, hash: u64) -> Option<&Arc<HandPage>> {
        if self.is_empty() { None } else { self.get(self.by_alert.get(&hash)?) }
    }

    /// Returns the alert of a page that has this hash.
    #[inline]
    pub fn alert(&self, hash: u64) -> Option<&PageAlert> {
        self.of_alert(hash)?.alert(hash)
    }

    /// Returns whether the alert with this hash belongs to a page, and follows no original. Nothing
    /// shows that it still matters, so `repeat_interval` does not repeat it.
    #[inline]
    pub fn is_timed(&self, hash: u64) -> bool {
        self.alert(hash).is_some_and(|alert| !alert.follows_original)
    }

    /// Returns the pages with an open copy of the alert that has this hash, oldest first.
    pub fn with_copy_of(&self, hash: u64) -> Vec<&Arc<HandPage>> {
        if self.by_original.is_empty() {
            return Vec::new();
        }
        let later = self.by_original.iter_from(&(hash, Arc::default()));
        let own = later.map_while(|((original, id), ())| (*original == hash).then_some(id));
        let mut pages = Vec::from_iter(own.filter_map(|id| self.get(id)));
        pages.sort_by_key(|page| page.created_at);
        pages
    }
}

impl OnCallStore {
    /// Returns the state of the alert with this hash, which belongs to a page. The acknowledgement
    /// that ends last decides.
    pub fn answer(&self, page: &HandPage, hash: u64, now: Timestamp) -> Answer {
        let all = self.acknowledgements();
        let end_of = |acknowledgement: &Arc<Acknowledgement>| {
            let released = all.end(acknowledgement, hash).filter(|end| end.holds());
            let ends_at = acknowledgement.ends_at;
            // Only a request that ends an acknowledgement writes it at or after its end.
            let record = self.get(&Id::Acknowledgement(acknowledgement.id.clone()));
            let was_taken_back = record.is_some_and(|record| record.timestamp >= ends_at);
            match released {
                Some(end) if end.seen_at < ends_at => (end.seen_at.min(now), false),
                _ => (ends_at, !was_taken_back || now < ends_at),
            }
        };
        match all.naming(hash).map(end_of).max() {
            Some((ends_at, true)) => Answer::AnsweredUntil(ends_at),
            Some((ended_at, false)) => Answer::UnansweredSince(ended_at),
            None => Answer::UnansweredSince(page.created_at),
        }
    }

    /// Returns when and why an alert of a page ends by itself, unless it follows its original.
    pub fn timed_end(
        &self,
        page: &HandPage,
        alert: &PageAlert,
        now: Timestamp,
    ) -> Option<(Timestamp, PageEndCause)> {
        (!alert.follows_original).then(|| match self.answer(page, alert.hash, now) {
            Answer::AnsweredUntil(at) => (at, PageEndCause::AcknowledgementRanOut),
            Answer::UnansweredSince(at) => (at + UNANSWERED_MAX, PageEndCause::Unanswered),
        })
    }

    /// Returns whether the alert with this hash belongs to a page, and ends with the
    /// acknowledgement that it has. That outlasts the acknowledgement, so that nothing pages
    /// between the two ends.
    #[inline]
    pub fn is_answered_for_good(&self, hash: u64, now: Timestamp) -> bool {
        let page = self.hand_pages().of_alert(hash).filter(|_| self.hand_pages().is_timed(hash));
        page.is_some_and(|page| matches!(self.answer(page, hash, now), Answer::AnsweredUntil(_)))
    }

    /// Returns whether the alert with this hash is acknowledged, or answered for good.
    #[inline]
    pub fn is_answered(&self, hash: u64, now: Timestamp) -> bool {
        self.acknowledgements().covers(hash, now) || self.is_answered_for_good(hash, now)
    }

    /// Returns whether a page has an open alert that nobody has answered.
    pub fn is_unanswered(&self, page: &HandPage, now: Timestamp) -> bool {
        page.open_alerts().any(|alert| !self.is_answered(alert.hash, now))
    }
}

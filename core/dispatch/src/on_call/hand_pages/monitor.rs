//! Keeps the alerts of pages in line with their records, and ends those whose time is up.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use core::time::Duration;

use campana_base::time::{Stamp, Timestamp, earliest_of};
use campana_model::{
    alert::AlertBatch,
    on_call::{
        HandPage, OnCallStore,
        hand_page::{PageAlert, PageEnd},
        record::{Id, ON_CALL_RETENTION},
    },
};

use super::{copies, stored};
use crate::state::StateRef;

/// How long the alert of a page fires unless it is renewed, which happens after a third of that. It
/// expires if a version without pages takes over the data directory.
const ALERT_VALIDITY: Duration = Duration::from_secs(15 * 60);

/// When each page is checked next, by the wall clock: so is the end of its alerts. A start checks
/// all stored pages, and one that has ended then loses its timer.
#[derive(Debug, Default)]
pub(in crate::on_call) struct PageMonitor {
    by_page: BTreeMap<Arc<str>, Timestamp>,
    checks: BTreeSet<(Timestamp, Arc<str>)>,
}

impl PageMonitor {
    #[inline]
    pub(in crate::on_call) fn next_at(&self) -> Option<Timestamp> {
        self.checks.first().map(|(at, _)| *at)
    }

    /// Checks a page `at` a time, and not when it was to be checked.
    pub(in crate::on_call) fn set(&mut self, id: &Arc<str>, at: Timestamp) {
        self.clear(id);
        self.by_page.insert(id.clone(), at);
        self.checks.insert((at, id.clone()));
    }

    fn clear(&mut self, id: &Arc<str>) {
        if let Some(at) = self.by_page.remove(id) {
            self.checks.remove(&(at, id.clone()));
        }
    }

    /// Checks the pages that are due, until they have had `count` alerts. Adds the changes of their
    /// alerts to `posts`.
    pub(in crate::on_call) fn check_due(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        count: usize,
        posts: &mut AlertBatch,
    ) {
        let mut checked = 0;
        while checked < count
            && let Some((_, id)) = self.checks.first().filter(|(at, _)| *at <= state.now.wall)
        {
            let id = id.clone();
            checked += records.hand_pages().get(&id).map_or(1, |page| page.alerts.len());
            self.check(state, records, &id, posts);
        }
    }

    /// Brings the record and the alerts of a page up to date, and sets its timer.
    pub(in crate::on_call) fn check(
        &mut self,
        state: &StateRef<'_>,
        records: &mut OnCallStore,
        id: &Arc<str>,
        posts: &mut AlertBatch,
    ) {
        self.clear(id);
        let Some(old) = records.hand_pages().get(id).cloned() else { return };
        let now = state.now.wall;
        let mut page = HandPage::clone(&old);
        let mut next_at = None;
        for alert in &mut page.alerts {
            copies::check_original(state, alert);
            let timed_end = records.timed_end(&old, alert, now);
            let ends_at = timed_end.as_ref().map(|(at, _)| *at);
            if let Some((_, cause)) =
                timed_end.filter(|(at, _)| alert.end().is_none() && *at <= now)
            {
                alert.recorded_end = Some(PageEnd { at: now, cause });
            }
            if alert.end().is_some() {
                resolve(state, alert, posts);
            } else {
                let renew_at = raise(state, alert, old.created_at, posts);
                next_at = earliest_of([next_at, Some(renew_at), ends_at]);
            }
        }
        let expires_soon = || {
            let record = records.get(&Id::HandPage(id.clone())).expect("it is in the index");
            record.expires_at < now + ON_CALL_RETENTION / 2
        };
        if page != *old || (page.is_open() && expires_soon()) {
            records.write_hand_page(now, page);
        }
        if let Some(at) = next_at {
            self.set(id, at);
        }
    }
}

/// Posts an alert as firing, unless that was done a short time ago. Returns when to do so again.
fn raise(
    state: &StateRef<'_>,
    alert: &PageAlert,
    start: Timestamp,
    posts: &mut AlertBatch,
) -> Timestamp {
    let now = state.now.wall;
    // Only a post confirms a restored alert.
    let current = stored(state, alert).filter(|entry| !entry.restored.is_unconfirmed);
    let renew_at = current.map(|entry| entry.alert.ends_at.at - ALERT_VALIDITY * 2 / 3);
    if let Some(at) = renew_at.filter(|at| now < *at) {
        return at;
    }
    post(alert, start.min(now), now + ALERT_VALIDITY, posts);
    now + ALERT_VALIDITY / 3
}

fn resolve(state: &StateRef<'_>, alert: &PageAlert, posts: &mut AlertBatch) {
    let now = state.now.wall;
    if let Some(entry) = stored(state, alert).filter(|entry| !entry.alert.is_resolved(now)) {
        post(alert, entry.alert.starts_at.at.min(now), now, posts);
    }
}

fn post(alert: &PageAlert, start: Timestamp, end: Timestamp, posts: &mut AlertBatch) {
    let times = (Some(Stamp::utc(start)), Some(Stamp::utc(end)));
    posts.push_raised(&alert.labels, &alert.annotations, &alert.generator_url, times);
}

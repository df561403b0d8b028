//! The summaries of old pages: when each is tried, and with which pages.
//!
//! The pages are in the notification log. Nothing here is stored, so after a restart or a reload
//! every summary is tried at once.

pub(crate) mod content;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    id::DeliveryId,
    time::{Instant, Timestamp, earliest},
};
use campana_model::nflog::IntegrationSlot;

use crate::{
    delivery::{End, FailureScope, Finished, HealthEffect, Objection},
    notification_log::OldPage,
    notifier::facts::{
        audience::IntegrationData,
        limit_marks::{GATHER_TIME, SUMMARY_INTERVAL},
    },
};

/// The longest wait between two attempts. The first one is [`SUMMARY_INTERVAL`].
const WAIT_MAX: Duration = Duration::from_secs(3600);

/// After so many temporary errors, with an accepted message between each two, the summary is their
/// cause. Fewer also occur while a service recovers.
const SINGLED_OUT_FAILURES: u8 = 3;

/// The state of all integrations with old pages.
#[derive(Debug, Default)]
pub(crate) struct OldSummaries {
    queues: BTreeMap<IntegrationSlot, Queue>,
    open: BTreeMap<DeliveryId, Batch>,
    /// When a peer last notified each integration without this member learning of it in time.
    notified_apart_at: BTreeMap<IntegrationSlot, Timestamp>,
    /// When the next large summary may be opened.
    pub(crate) next_large_at: Instant,
}

/// The properties that the pages of one summary share.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Scope {
    pub(crate) kind: Kind,
    /// The mailboxes or phone numbers; none for all.
    pub(crate) recipients: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// The pages for the rendered channel, mailbox or topic with this hash.
    Pages { destination: u64 },
    /// The resolution of the summary with this group key.
    Resolution { summary: String },
}

/// The pages of an open delivery.
#[derive(Debug)]
pub(crate) struct Batch {
    pub(crate) scope: Scope,
    /// Empty until the attempt begins.
    pub(crate) pages: Vec<Arc<OldPage>>,
    /// What a temporary error of the attempt concerns.
    pub(crate) failure: Option<FailureScope>,
}

/// The summaries of one integration.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    /// When its pages are looked at next.
    review_at: Option<Instant>,
    schedules: BTreeMap<Scope, Schedule>,
    /// By the ID of the page.
    notes: BTreeMap<u64, PageNotes>,
    /// When the integration has last accepted a message from any member, since it has old pages
    /// and its current configuration.
    accepted_at: Option<Timestamp>,
    /// Whether its health lists refused pages.
    has_refused: bool,
}

/// What is known about one page besides its record.
#[derive(Debug, Default)]
pub(crate) struct PageNotes {
    /// The hash of its rendered destination.
    pub(crate) destination: Option<u64>,
    /// Whether the fallback receivers have a copy.
    pub(crate) is_forwarded: bool,
    /// How often the service has refused it alone. Such a page must not block the others.
    refusals: u32,
}

/// The attempts of one scope.
#[derive(Debug)]
struct Schedule {
    due_at: Instant,
    /// The wait after the last attempt, if that has failed.
    wait: Duration,
    /// The earliest time to which a success of the integration can bring the attempt forward.
    not_before: Instant,
    /// Whether the integration has accepted a message since the last wait began.
    has_worked: bool,
    /// The maximum pages of the next attempt.
    pages_max: usize,
    /// Whether the service has said that a summary was too large, so that its parts stay small.
    was_too_large: bool,
    /// The temporary errors between which the integration has accepted other messages.
    lone_failures: u8,
    /// Whether the last attempt had only pages that the service rejects while it accepts others.
    waits_for_rejected: bool,
    is_open: bool,
    /// The group key under which the receiver's health counts it as pending.
    reported: Option<Arc<str>>,
    /// For a resolution, the data that the integration has returned for its summary.
    data: IntegrationData,
}

impl OldSummaries {
    pub(crate) fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    pub(crate) fn next_at(&self) -> Option<Instant> {
        self.queues.values().filter_map(|queue| queue.review_at).min()
    }

    pub(crate) fn queue(&mut self, integration: &IntegrationSlot) -> &mut Queue {
        self.queues.entry(integration.clone()).or_default()
    }

    /// Takes the integrations whose pages are to be looked at now.
    pub(crate) fn take_due(&mut self, now: Instant) -> Vec<IntegrationSlot> {
        let due = self.queues.iter_mut().filter_map(|(slot, queue)| {
            queue.review_at.take_if(|at| *at <= now).map(|_| slot.clone())
        });
        due.collect()
    }

    /// Has the pages of every integration looked at by a time.
    pub(crate) fn review_all_by(&mut self, at: Instant) {
        self.queues.values_mut().for_each(|queue| queue.review_by(at));
    }

    /// Ends all waits, and forgets whatever depends on the configuration.
    pub(crate) fn reset(&mut self, due_at: Instant) {
        for queue in self.queues.values_mut() {
            queue.notes.clear();
            queue.accepted_at = None;
            for schedule in queue.schedules.values_mut() {
                let reported = schedule.reported.take();
                *schedule =
                    Schedule { is_open: schedule.is_open, reported, ..Schedule::new(due_at) };
            }
        }
    }

    /// Ends the waits of an integration that has accepted a message. `turn` is when this member may
    /// send.
    pub(crate) fn on_success(
        &mut self,
        now: Instant,
        integration: &IntegrationSlot,
        accepted_at: Timestamp,
        turn: Instant,
    ) {
        let Some(queue) = self.queues.get_mut(integration) else { return };
        queue.accepted_at = queue.accepted_at.max(Some(accepted_at));
        for schedule in queue.schedules.values_mut() {
            schedule.has_worked = true;
            let at = turn.max(schedule.not_before);
            if at < schedule.due_at && !schedule.is_open {
                schedule.due_at = at;
                // A summary that keeps failing is not tried after every other notification.
                schedule.not_before = at + SUMMARY_INTERVAL;
                // The notifications of firing alerts go first.
                queue.review_at = earliest(queue.review_at, Some(at.max(now + GATHER_TIME)));
            }
        }
    }

    /// Leaves the pages of an integration to the peer that has just sent a summary, until a time.
    pub(crate) fn on_peer_summary(
        &mut self,
        now: Instant,
        integration: &IntegrationSlot,
        until: Instant,
    ) {
        let Some(queue) = self.queues.get_mut(integration) else { return };
        for (scope, schedule) in &mut queue.schedules {
            if matches!(scope.kind, Kind::Pages { .. }) {
                schedule.due_at = until;
                schedule.not_before = until;
            }
        }
        queue.review_by(now);
    }

    /// Notes that a peer has notified an integration `at` a time at which it was unreachable.
    pub(crate) fn on_notified_apart(&mut self, integration: IntegrationSlot, at: Timestamp) {
        let last = self.notified_apart_at.entry(integration).or_insert(at);
        *last = at.max(*last);
    }

    pub(crate) fn notified_apart_at(&self, integration: &IntegrationSlot) -> Option<Timestamp> {
        self.notified_apart_at.get(integration).copied()
    }

    pub(crate) fn on_opened(&mut self, id: DeliveryId, scope: Scope) {
        self.open.insert(id, Batch { scope, pages: Vec::new(), failure: None });
    }

    pub(crate) fn batch(&mut self, id: DeliveryId) -> &mut Batch {
        self.open.get_mut(&id).expect("a summary is open until its delivery has ended")
    }

    /// Takes the result of a delivery, schedules the next attempt, and returns the batch.
    pub(crate) fn on_finished(&mut self, now: Instant, finished: &Finished) -> Batch {
        let batch = self.open.remove(&finished.id);
        let batch = batch.expect("a summary is open until its delivery has ended");
        let Queue { schedules, notes, .. } =
            self.queue(&IntegrationSlot::of(&finished.plan.log_key));
        let schedule = schedules.get_mut(&batch.scope).expect("an open schedule is kept");
        schedule.is_open = false;
        match finished.end {
            End::Skipped(_) => {}
            End::Delivered(_) => schedule.on_delivered(now, batch.pages.len()),
            End::Failed { is_final, .. } => {
                // Only a verdict on the message splits it. To halve it after every error would turn
                // the first seconds after an outage into dozens of pages.
                schedule.was_too_large |= finished.objection == Some(Objection::Size);
                let is_refused = match finished.objection {
                    Some(Objection::Size) => true,
                    Some(Objection::Credentials) => false,
                    None if is_final => schedule.has_worked,
                    None => schedule.is_singled_out(batch.failure),
                };
                match &batch.pages[..] {
                    [_, _, ..] if is_refused => {
                        schedule.pages_max = batch.pages.len().div_ceil(2);
                        schedule.due_at = now + GATHER_TIME;
                    }
                    [page] if is_refused => {
                        notes.entry(page.id()).or_default().refusals += 1;
                        schedule.pages_max = usize::MAX;
                        schedule.back_off(now);
                        // Each success would start the search for the refused page again.
                        schedule.not_before = schedule.due_at;
                    }
                    _ => schedule.back_off(now),
                }
                schedule.waits_for_rejected = finished.health_effect != HealthEffect::Counts
                    || batch.pages.iter().all(|page| is_rejected(notes, page));
            }
        }
        batch
    }

    /// Removes the queue of an integration that has neither pages nor a wait.
    pub(crate) fn remove_if_idle(&mut self, integration: &IntegrationSlot) {
        if self
            .queues
            .get(integration)
            .is_some_and(|queue| queue.review_at.is_none() && queue.schedules.is_empty())
        {
            self.queues.remove(integration);
        }
    }

    /// Forgets the integrations that are gone.
    pub(crate) fn sweep(&mut self, exists: impl Fn(&IntegrationSlot) -> bool) {
        self.notified_apart_at.retain(|slot, _| exists(slot));
    }
}

impl Queue {
    pub(crate) fn review_by(&mut self, at: Instant) {
        self.review_at = earliest(self.review_at, Some(at));
    }

    pub(crate) fn notes(&mut self, page: &OldPage) -> &mut PageNotes {
        self.notes.entry(page.id()).or_default()
    }

    pub(crate) const fn accepted_at(&self) -> Option<Timestamp> {
        self.accepted_at
    }

    /// Notes whether the integration `has_refused` pages. Returns whether its health must be told.
    pub(crate) const fn note_refused(&mut self, has_refused: bool) -> bool {
        core::mem::replace(&mut self.has_refused, has_refused) || has_refused
    }

    /// Keeps only the notes of the pages with these IDs.
    pub(crate) fn retain_notes(&mut self, ids: &BTreeSet<u64>) {
        self.notes.retain(|id, _| ids.contains(id));
    }

    /// Returns whether a scope with its `pages` is to be opened now. A new one is due at
    /// `first_at`.
    pub(crate) fn take_turn(
        &mut self,
        now: Instant,
        scope: &Scope,
        pages: &[Arc<OldPage>],
        first_at: Instant,
    ) -> bool {
        let schedule =
            self.schedules.entry(scope.clone()).or_insert_with(|| Schedule::new(first_at));
        if schedule.is_open {
            return false;
        }
        // Otherwise one rejected page would delay all others by up to an hour, and hide their wait.
        if schedule.waits_for_rejected && !pages.iter().all(|page| is_rejected(&self.notes, page)) {
            schedule.waits_for_rejected = false;
            schedule.wait = Duration::ZERO;
            schedule.due_at = schedule.due_at.min(first_at);
        }
        schedule.is_open = schedule.due_at <= now;
        let Schedule { is_open, due_at, .. } = *schedule;
        if !is_open {
            self.review_by(due_at);
        }
        is_open
    }

    /// Removes the schedules of the scopes that have no pages, once their pause has ended. Returns
    /// the group keys that are no longer pending.
    pub(crate) fn retire(
        &mut self,
        now: Instant,
        has_pages: impl Fn(&Scope) -> bool,
    ) -> Vec<Arc<str>> {
        let mut settled = Vec::new();
        let mut next_at = None;
        self.schedules.retain(|scope, schedule| {
            if schedule.is_open || has_pages(scope) {
                return true;
            }
            settled.extend(schedule.reported.take());
            let is_paused = schedule.wait.is_zero() && now < schedule.due_at;
            next_at = earliest(next_at, is_paused.then_some(schedule.due_at));
            is_paused
        });
        self.review_at = earliest(self.review_at, next_at);
        settled
    }

    /// Reduces the `pages` of a scope to those of its next attempt, the most important first.
    pub(crate) fn select(&self, scope: &Scope, pages: &mut Vec<Arc<OldPage>>) {
        let refusals = |page: &OldPage| {
            (page.refusal.is_some(), self.notes.get(&page.id()).map_or(0, |own| own.refusals))
        };
        let fewest = pages.iter().map(|page| refusals(page)).min();
        pages.retain(|page| Some(refusals(page)) == fewest);
        pages.sort_by_cached_key(|page| page.rank());
        pages.truncate(self.schedules.get(scope).map_or(usize::MAX, |own| own.pages_max));
    }

    /// Starts the wait of the recipients that a summary has not reached.
    pub(crate) fn on_unreached(&mut self, now: Instant, scope: Scope) {
        self.schedules.entry(scope).or_insert_with(|| {
            let mut schedule = Schedule::new(now);
            schedule.back_off(now);
            schedule
        });
    }

    /// Makes the `resolution` of a summary due, with the `data` that the integration has returned.
    pub(crate) fn on_summary_sent(
        &mut self,
        now: Instant,
        resolution: Scope,
        data: IntegrationData,
    ) {
        let schedule = self.schedules.entry(resolution).or_insert_with(|| Schedule::new(now));
        schedule.due_at = now;
        schedule.data = data;
    }

    /// Returns the data for the integration in the next attempt of a scope.
    pub(crate) fn stored_data(&self, scope: &Scope) -> IntegrationData {
        self.schedules.get(scope).map(|schedule| schedule.data.clone()).unwrap_or_default()
    }

    /// Notes the group key of a scope's attempt. Returns that of the last one, if it differs.
    pub(crate) fn report(&mut self, scope: &Scope, group_key: &Arc<str>) -> Option<Arc<str>> {
        let schedule = self.schedules.get_mut(scope)?;
        schedule.reported.replace(group_key.clone()).filter(|last| last != group_key)
    }
}

impl Schedule {
    fn new(due_at: Instant) -> Self {
        Self {
            due_at,
            wait: Duration::ZERO,
            not_before: Instant::default(),
            has_worked: false,
            pages_max: usize::MAX,
            was_too_large: false,
            lone_failures: 0,
            waits_for_rejected: false,
            is_open: false,
            reported: None,
            data: IntegrationData::new(),
        }
    }

    fn on_delivered(&mut self, now: Instant, pages: usize) {
        // The parts of a halved summary follow each other.
        let has_more = pages >= self.pages_max;
        let due_at = now + if has_more { GATHER_TIME } else { SUMMARY_INTERVAL };
        let mut next = Self { not_before: due_at, ..Self::new(due_at) };
        if has_more {
            next.has_worked = true;
            next.lone_failures = self.lone_failures;
            // Unless the size was the cause, the rest goes as one. The errors may have ended.
            if self.was_too_large {
                (next.was_too_large, next.pages_max) = (true, self.pages_max);
            }
        }
        *self = next;
    }

    /// Counts a temporary error with this scope. Returns whether the summary itself causes it.
    fn is_singled_out(&mut self, scope: Option<FailureScope>) -> bool {
        let is_about_all = matches!(scope, Some(FailureScope::Endpoint | FailureScope::RateLimit));
        let counts = !is_about_all && (self.has_worked || self.lone_failures == 0);
        self.lone_failures = self.lone_failures.saturating_add(u8::from(counts));
        counts && self.lone_failures >= SINGLED_OUT_FAILURES
    }

    fn back_off(&mut self, now: Instant) {
        self.wait = (self.wait * 2).clamp(SUMMARY_INTERVAL, WAIT_MAX);
        self.due_at = now + self.wait;
        self.has_worked = false;
    }
}

/// Returns whether the service has rejected a page, although it accepts other messages.
fn is_rejected(notes: &BTreeMap<u64, PageNotes>, page: &OldPage) -> bool {
    page.refusal.is_some() || notes.get(&page.id()).is_some_and(|own| own.refusals > 0)
}

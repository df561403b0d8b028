//! Passes the count of an alert that nobody has reacted to on to other alerts of its group.

use alloc::{collections::BTreeMap, vec::Vec};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_model::{
    alert::{Entry, Watch, firing::POST_SPREAD},
    on_call::{
        Escalation, OnCallStore, Per,
        escalation::{Count, GroupStart, MovedStart},
    },
};

use crate::{pipeline::Flush, state::StateRef};

/// The count of an alert that nobody has reacted to.
pub(super) struct Unattended {
    pub(super) hash: u64,
    pub(super) count: Count,
    /// The alert's own start, as opposed to one that it has taken from another.
    pub(super) own: Timestamp,
    /// By how much manual escalations have moved the alert ahead since that start.
    lead: Duration,
    /// When it has ended, if it no longer fires.
    pub(super) ended_at: Option<Timestamp>,
}

/// How far an escalation has come, as another alert takes it over.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timer {
    since: Timestamp,
    moved: Option<MovedStart>,
}

impl Timer {
    /// Returns the earlier start and the further manual escalation of two timers.
    pub(super) fn furthest(self, other: Self) -> Self {
        let moved = self.moved.into_iter().chain(other.moved).min();
        Self { since: self.since.min(other.since), moved }
    }
}

impl Unattended {
    /// Returns the count of an alert of a flush, if nobody attends to the alert, or nobody did when
    /// it ended since the last flush.
    pub(super) fn of(
        state: &StateRef<'_>,
        records: &OnCallStore,
        flush: &Flush<'_>,
        entry: &Entry,
    ) -> Option<Self> {
        let (now, hash, alert) = (state.now.wall, entry.nflog_hash, &entry.alert);
        // A single post that has had all its steps would give them to each new alert at once.
        if entry.watch == Watch::Lingering
            || (alert.is_resolved(now) && entry.was_held(state.config.resolve_timeout))
        {
            return None;
        }
        let count = records.count(&flush.route.receiver, hash)?;
        let (since, ended_at) = match (count.since, count.ended_since.zip(count.end)) {
            (Some(since), _) => (since, alert.is_resolved(now).then_some(alert.ends_at.at)),
            (None, Some((since, end))) if alert.is_resolved(now) => (since, Some(end.at)),
            (None, _) => return None,
        };
        let own = state.config.step_schedule(records, now).start(hash, since);
        let is_unattended = match ended_at {
            None => own <= now,
            Some(at) => own < at && flush.tick <= at + flush.route.group_interval + POST_SPREAD,
        };
        is_unattended.then(|| {
            let lead = records.manual_escalations().lead(hash, count, own..=Timestamp::MAX);
            Self { hash, count, own, lead, ended_at }
        })
    }

    /// Returns its start, and the furthest of its own and its inherited manual escalations.
    pub(super) fn timer(&self, per: Per) -> Timer {
        let since = self.count.start(per, self.own);
        let own = MovedStart { to: since - self.lead, alert: self.hash };
        let own = (!self.lead.is_zero()).then_some(own);
        Timer { since, moved: own.into_iter().chain(self.count.inherited(per, self.own)).min() }
    }

    /// Returns the alert's count with the start and the manual escalation of another timer, if
    /// either is further ahead than its own.
    pub(super) fn take_over(&self, per: Per, other: Timer) -> Option<Count> {
        let (mut count, current) = (self.count, self.timer(per));
        // The lead was measured from the alert's old start, and must not add to the new one.
        let since = current.since.min(other.since + self.lead);
        let moved = other.moved.filter(|new| current.moved.is_none_or(|old| new.to < old.to));
        if since == current.since && moved.is_none() {
            return None;
        }
        let moved = moved.or(count.inherited(per, self.own));
        let taken = if per == Per::Group { &mut count.group } else { &mut count.replaced };
        // The new count must win a merge with the one that it replaces.
        let own = taken.map_or(self.own, |taken| taken.own.max(self.own));
        *taken = Some(GroupStart { since, own, moved });
        Some(count)
    }
}

/// Gives the unattended alerts of a group the earliest start and the furthest manual escalation
/// among those that match the same escalations with `per: group`. An alert that has ended since the
/// last flush still passes them on.
pub(super) fn share_in_group(state: &StateRef<'_>, records: &mut OnCallStore, flush: &Flush<'_>) {
    let source = &flush.route.receiver;
    let steps = &state.config.extensions().steps;
    // The escalations of a receiver are in one list, so their addresses have the order of the file.
    let mut sets = BTreeMap::<Vec<*const Escalation>, Vec<Unattended>>::new();
    for entry in flush.alerts.iter().map(|id| state.alert(*id)) {
        let Some(unattended) = Unattended::of(state, records, flush, entry) else { continue };
        let matching = steps.matching(source, &entry.alert.labels);
        let shared = matching.filter(|escalation| escalation.per == Per::Group);
        let matches = Vec::from_iter(shared.map(core::ptr::from_ref));
        if !matches.is_empty() {
            sets.entry(matches).or_default().push(unattended);
        }
    }
    for set in sets.into_values() {
        let timers = set.iter().map(|unattended| unattended.timer(Per::Group));
        let timer = timers.reduce(Timer::furthest).expect("a set begins with an alert");
        for unattended in set.iter().filter(|unattended| unattended.ended_at.is_none()) {
            if let Some(count) = unattended.take_over(Per::Group, timer) {
                records.write_count(state.now.wall, source, unattended.hash, count);
            }
        }
    }
}

//! The times of the later entries of contact lists.
//!
//! Each step that pages a person starts a *run* of their list. The entries without a delay are that
//! step itself, and each of the others is a step of its own. A run ends no earlier one, or a
//! `repeat` that is shorter than a list would keep its last entry from ever falling due.
//!
//! A handoff starts a run for the successor, unless their list is running in another role.

use alloc::{sync::Arc, vec::Vec};
use core::{cmp::min, time::Duration};

use campana_base::time::Timestamp;

use super::{Count, DueStep, Schedule, round::round_start};
use crate::{
    alert::{Alert, firing::POST_SPREAD},
    on_call::{
        Escalation, OnCallStore, Per, Selected,
        record::{Content, Id, ON_CALL_RETENTION},
    },
};

const NANOSECOND: Duration = Duration::from_nanos(1);

/// The run of a contact list that an entry belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListEntry {
    /// The step that has started the run. Its receiver has an `on_call` key.
    pub step: DueStep,
    /// The start of the run for the entry's person.
    pub start: Timestamp,
}

/// A list whose person has had no page, with the times that make its first entry due now.
#[derive(Debug)]
pub struct LateList {
    name: Arc<str>,
    start: Timestamp,
    /// When its last entry is due.
    end: Timestamp,
}

/// The run that a person takes with them into another role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Continued {
    /// When they have got that role.
    pub(super) handoff_at: Timestamp,
    /// The start of the run in their former role.
    pub(super) start: Timestamp,
}

/// When a step starts the lists that it selects.
pub(super) struct Run {
    hash: u64,
    step: DueStep,
    /// `None` if the step pages nobody again, so that only a successor's list starts.
    start: Option<Timestamp>,
    /// The start of the alert's own count. What a receiver got before that is no entry of this run.
    own: Timestamp,
    /// The `repeat` of the step.
    period: Option<Duration>,
}

impl Run {
    /// Returns the run of a step of an escalation.
    pub(super) fn of_step(
        schedule: &Schedule<'_>,
        hash: u64,
        (count, own): (Count, Timestamp),
        escalation: &Escalation,
        step: &DueStep,
    ) -> Self {
        let manual = schedule.records.manual_escalations();
        let is_passed = schedule.is_skipped(hash, (count, own), step)
            || manual.since(hash, own).any(|(moved, _)| moved.passes(step.position));
        // A manual escalation moves all steps ahead, but not the lists that have begun before it.
        let requested = manual.since(hash, own).map(|(_, request)| {
            let lead = manual.lead(hash, count, own..=request.at);
            (step.since - lead + step.position).max(request.at)
        });
        let inherited = count.inherited(escalation.per, own).map(|moved| moved.to + step.position);
        let start = requested.chain(inherited).fold(step.since + step.position, min);
        let start = (!is_passed).then_some(start);
        Self { hash, step: step.clone(), start, own, period: escalation.repeat }
    }

    /// Returns the run of the first notification of the person whom a route's receiver selects.
    pub(super) fn of_first(
        schedule: &Schedule<'_>,
        (hash, alert): (u64, &Alert),
        (count, own): (Count, Timestamp),
        step: &DueStep,
    ) -> Self {
        let source = &step.receiver;
        let escalations = schedule.escalations.matching(source, &alert.labels);
        let per = escalations.map(|escalation| escalation.per).max().unwrap_or(Per::Replacement);
        let taken_over = count.start(per, own);
        let shared = schedule.shared_start(source, hash, (count, own));
        let start = taken_over.min(shared).max(count.passed_at.unwrap_or_default());
        let start = (!schedule.is_call_for_help(hash, own)).then_some(start);
        Self { hash, step: step.clone(), start, own: shared, period: None }
    }

    /// Returns the last start of the step before a time, in this round or an earlier one.
    fn start_before(&self, at: Timestamp) -> Option<Timestamp> {
        let first = self.start? - (self.step.position - self.step.after);
        (first < at).then(|| round_start(first, self.period, at - NANOSECOND))
    }

    /// Returns the starts that matter for an entry with a `delay`: that of the step, and those of
    /// the earlier rounds whose entry was due last and is due next.
    fn starts(&self, delay: Duration, now: Timestamp) -> impl Iterator<Item = Timestamp> {
        let step = &self.step;
        let rounds = self.start.filter(|start| *start <= now).zip(self.period);
        let earlier = rounds.into_iter().flat_map(move |(start, period)| {
            let count = |time: Duration| time.as_nanos() / period.as_nanos();
            let past_rounds = count(step.position - step.after).min(count(start.since(self.own)));
            let waiting_rounds = (start + delay).since(now).as_nanos().div_ceil(period.as_nanos());
            let rounds_back = [waiting_rounds, waiting_rounds.saturating_sub(1)];
            let rounds_back = rounds_back.map(|rounds| rounds.min(past_rounds));
            (rounds_back.into_iter().filter(|rounds| *rounds > 0))
                .map(move |rounds| start - Duration::from_nanos_u128(period.as_nanos() * rounds))
        });
        self.start.into_iter().chain(earlier)
    }
}

impl<'a> Schedule<'a> {
    /// Returns the list that a due step should have started a while ago, unless that is recorded
    /// already. If its person has had no page, they were unknown then: a reload has put them on
    /// call, or no server ran.
    pub fn late_list(&self, hash: u64, step: &DueStep) -> Option<LateList> {
        let due_at = step.due_at.max(step.since);
        if step.entry.is_some() || self.now <= due_at + POST_SPREAD {
            return None;
        }
        let roster = self.roster();
        let list = roster.selection(&step.receiver, self.now)?;
        if list.first_delay() == list.last_delay() {
            return None;
        }
        let start = roster.person_since(&step.receiver, due_at..self.now).unwrap_or(due_at);
        // Once per count, so that a first entry which is never sent cannot hold the others.
        let is_recorded = self.records.list_start(hash, &list).is_some_and(|at| at >= step.since);
        let is_late = start + list.first_delay() + POST_SPREAD < self.now && !is_recorded;
        let start = self.now - list.first_delay();
        is_late.then_some(LateList { name: list.name()?, start, end: start + list.last_delay() })
    }

    /// Adds the later entries of the lists that the `runs` of an alert select to its `steps`.
    pub(super) fn add_entries(&self, runs: &[Run], steps: &mut Vec<DueStep>) {
        let mut entries = Vec::new();
        for run in runs {
            let continued = self.continued(run, runs);
            self.add_list(run, (&run.step.receiver, Duration::ZERO), None, continued, &mut entries);
            let Some(continued) = continued else { continue };
            for step in steps.iter_mut().filter(|step| step.receiver == run.step.receiver) {
                step.continued = (step.due_at <= continued.handoff_at).then_some(continued);
            }
        }
        steps.append(&mut entries);
    }

    /// Returns the list that the person of a run has brought from one of the `other` runs.
    fn continued(&self, run: &Run, others: &[Run]) -> Option<Continued> {
        let (roster, since) = (self.roster(), run.step.since.min(run.own));
        let handoff_at = roster.person_since(&run.step.receiver, since..self.now)?;
        let list = roster.selection(&run.step.receiver, self.now)?;
        let before = handoff_at - NANOSECOND;
        let starts = others.iter().filter_map(|other| {
            let former = &other.step.receiver;
            roster.selection(former, before).filter(|own| own.is_same(&list))?;
            let start = other.start_before(handoff_at)?;
            Some(start).max(roster.person_since(former, since..before))
        });
        let start = starts.max().max(self.records.list_start(run.hash, &list))?;
        (start < handoff_at && handoff_at <= start + list.last_delay())
            .then_some(Continued { handoff_at, start })
    }

    /// Adds the entries of the list that a receiver selects, which itself is due after an `offset`.
    /// `handoff` is the start that a later change of the person gives the run, unless their list is
    /// `continued`.
    fn add_list(
        &self,
        run: &Run,
        (receiver, offset): (&str, Duration),
        handoff: Option<Timestamp>,
        continued: Option<Continued>,
        entries: &mut Vec<DueStep>,
    ) {
        let (roster, step) = (self.roster(), &run.step);
        let at = run.start.map_or(self.now, |start| self.now.max(start + offset));
        let Some(list) = roster.selection(receiver, at) else { return };
        let changed_at = roster.person_since(receiver, step.since.min(run.own)..self.now);
        let changed_at = changed_at.max(self.records.list_start(run.hash, &list));
        let changed_at = changed_at.filter(|at| run.start.is_some() || *at > run.own);
        let handoff = handoff.max(changed_at.map(|at| at - offset));
        let continue_list = |start| match continued {
            Some(list) if start == list.handoff_at => list.start,
            _ => start,
        };
        for contact in list.contacts {
            let delay = offset + contact.after;
            if !delay.is_zero() {
                let starts = run.starts(delay, self.now).map(Some);
                let starts = starts.chain(run.start.is_none().then_some(None));
                for start in starts.filter_map(|start| start.max(handoff)).map(continue_list) {
                    entries.push(DueStep {
                        receiver: contact.receiver.clone(),
                        due_at: (start + delay).max(run.own.min(self.now)),
                        entry: Some(Arc::new(ListEntry { step: step.clone(), start })),
                        ..*step
                    });
                }
            }
            self.add_list(run, (&contact.receiver, delay), handoff, continued, entries);
        }
    }

    /// Returns the start of an alert's count for `source`, or of an earlier one for another
    /// receiver that selects the same list, if that list was still running then.
    fn shared_start(&self, source: &str, hash: u64, (count, own): (Count, Timestamp)) -> Timestamp {
        let roster = self.roster();
        let others = self.records.counts(hash).filter(|(name, ..)| ***name != *source);
        let starts = others.filter_map(|(name, other, _)| {
            let start = self.start(hash, other.since.filter(|at| *at >= count.not_before)?);
            let (list, own_list) =
                (roster.selection(name, self.now)?, roster.selection(source, self.now)?);
            (list.is_same(&own_list) && own <= start + list.last_delay()).then_some(start)
        });
        starts.fold(own, min)
    }
}

impl OnCallStore {
    /// Records that the first entry of a [late list](Schedule::late_list) falls due now, so that
    /// the others keep their distance to it.
    pub fn write_list_start(&mut self, now: Timestamp, hash: u64, list: LateList) {
        let LateList { name, start, end } = list;
        self.write(
            now,
            Id::ListStart(hash, name),
            end + ON_CALL_RETENTION,
            Content::ListStart(start),
        );
    }

    fn list_start(&self, hash: u64, list: &Selected<'_>) -> Option<Timestamp> {
        // Most stores have no such record, which saves building the name.
        let (next, _) = self.first_from(&Id::ListStart(hash, Arc::default()))?;
        matches!(next, Id::ListStart(alert, _) if *alert == hash).then_some(())?;
        match self.get(&Id::ListStart(hash, list.name()?))?.content {
            Content::ListStart(at) => Some(at),
            _ => None,
        }
    }
}

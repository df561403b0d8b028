//! The count of an escalation, and the times of its steps.
//!
//! Each member keeps its own count for an alert and a receiver. From a peer it adopts an earlier
//! start and the end of the firing. It adopts a mute only from a time in which it did not run: a
//! mute that only the peer sees must not delay its steps.

mod by_hand;
mod lists;
mod round;

use alloc::{sync::Arc, vec::Vec};
use core::{
    cmp::{Reverse, max_by_key},
    ops::Range,
    time::Duration,
};

use campana_base::time::Timestamp;

use self::lists::{Continued, Run};
pub use self::{
    lists::{LateList, ListEntry},
    round::RoundStep,
};
use super::{
    Duty, Escalation, OnCallStore, Per, Roster, Schedules, StepTable, settings::EscalationStep,
};
use crate::{
    alert::{
        Alert,
        firing::{self, End, Evidence},
    },
    interval::Intervals,
    nflog::{
        Notified,
        notified::{CLOCK_SKEW_MAX, next},
    },
};

/// For how long after the end of a firing a post can bring its count back. A sender that always
/// gives the same start would otherwise ring all steps at once, days later.
pub(super) const COUNT_RESUMES_WITHIN: Duration = Duration::from_secs(15 * 60);

/// Since when an alert has waited for somebody to react.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Count {
    /// The last time at which the alert was muted or did not fire. An earlier start is obsolete.
    pub not_before: Timestamp,
    /// When the first notification was due; `None` while the alert is muted or resolved.
    pub since: Option<Timestamp>,
    /// The last end of a firing.
    pub end: Option<End>,
    /// The start of the count which that end stopped, in case the end is revoked.
    pub ended_since: Option<Timestamp>,
    /// The earlier start that the alert has taken from its group, if any.
    pub group: Option<GroupStart>,
    /// The earlier start that the alert has taken from one that it replaces, if any.
    pub replaced: Option<GroupStart>,
    /// When a time interval last passed the count on from one route to another.
    pub passed_at: Option<Timestamp>,
}

/// The earlier start that an alert has taken from others of its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupStart {
    /// The start of the group's count.
    pub since: Timestamp,
    /// The alert's own start at that time. A mute, an acknowledgement or a new firing gives it a
    /// later one, which makes this obsolete.
    pub own: Timestamp,
    /// The manual escalation that it has taken over with the start.
    pub moved: Option<MovedStart>,
}

/// The start of a count less its lead. Unlike leads, these do not add up when alerts that have
/// different starts pass them back and forth.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MovedStart {
    /// The time to which the manual escalation has moved the start.
    pub to: Timestamp,
    /// The hash of the alert that was escalated.
    pub alert: u64,
}

impl GroupStart {
    /// Orders two members' records: that for the newer start of the alert wins, and then the one
    /// whose steps are due first.
    fn rank(self) -> impl Ord {
        (self.own, Reverse(self.since), self.moved.map(Reverse))
    }
}

impl Count {
    /// Returns the count of an alert that was muted `at` a time.
    pub const fn muted(self, at: Timestamp) -> Self {
        Self { not_before: at, since: None, ended_since: None, ..self }
    }

    /// Returns the count that starts `at` a time.
    pub fn started(self, at: Timestamp) -> Self {
        let end = self.end.filter(|end| end.holds());
        Self { since: Some(end.map_or(at, |end| at.max(next(end.at)))), ..self }
    }

    /// Returns the start for one kind of escalation, given the alert's `own`.
    #[inline]
    pub fn start(self, per: Per, own: Timestamp) -> Timestamp {
        self.taken_over(per, own).map(|taken| taken.since).fold(own, Ord::min)
    }

    /// Returns the manual escalation that the alert has taken over since its `own` start.
    #[inline]
    pub fn inherited(self, per: Per, own: Timestamp) -> Option<MovedStart> {
        self.taken_over(per, own).filter_map(|taken| taken.moved).min()
    }

    /// Returns the starts that the alert has taken from others, unless its `own` is newer.
    #[inline]
    fn taken_over(self, per: Per, own: Timestamp) -> impl Iterator<Item = GroupStart> {
        let replaced = self.replaced.filter(|_| per != Per::Alert);
        let group = self.group.filter(|_| per == Per::Group);
        replaced.into_iter().chain(group).filter(move |taken| taken.own >= own)
    }

    /// Returns the start for an escalation, and the *origin* from which its steps count: that
    /// start after the alert's own `lead` or an inherited escalation.
    #[inline]
    fn start_and_origin(
        self,
        of: &Escalation,
        own: Timestamp,
        lead: Duration,
    ) -> (Timestamp, Timestamp) {
        let since = self.start(of.per, own);
        let moved = self.inherited(of.per, own);
        (since, moved.map_or(since - lead, |moved| moved.to.min(since - lead)))
    }

    /// Returns the count after some evidence, if that changes it.
    pub(super) fn apply(self, evidence: Evidence, now: Timestamp) -> Option<Self> {
        let end = match (evidence, self.since) {
            // An end that holds is that of an earlier firing.
            (Evidence::Ended(_) | Evidence::Refired(..), Some(since)) => {
                evidence.apply(self.end.filter(|end| !end.holds()), since, now)
            }
            // Other evidence is about the last end, and can bring back the count that it stopped.
            (Evidence::Ended(_) | Evidence::Refired(..), None)
            | (
                Evidence::Flapped(_)
                | Evidence::FiresSince(_)
                | Evidence::ResolutionSent(_)
                | Evidence::Escalated,
                _,
            ) => {
                let end = self.end.filter(|end| now < end.seen_at + COUNT_RESUMES_WITHIN)?;
                evidence.apply(
                    Some(end),
                    self.ended_since.or(self.since).filter(|at| *at <= end.at)?,
                    now,
                )
            }
        };
        Some(self.with_end(end?))
    }

    fn with_end(mut self, end: End) -> Self {
        if end.holds() {
            self.ended_since = self.since.take_if(|at| *at <= end.at).or(self.ended_since);
            self.not_before = self.not_before.max(end.at);
        } else if let Some(since) = self
            .ended_since
            .take()
            .filter(|_| self.end.is_some_and(|known| known.seen_at >= end.at))
        {
            (self.since, self.not_before) = (Some(since), self.not_before.min(since));
        }
        Self { end: Some(end), ..self }
    }

    /// Returns this count after a peer's, for a member that did not run during `downtime`.
    pub(super) fn merge(self, other: Self, now: Timestamp, downtime: &Range<Timestamp>) -> Self {
        // 1. The end of a later firing applies on every member. One far in the future does not,
        // because it would stop every count until then.
        let is_later =
            |end: &End| other.end_rank() > self.end_rank() && end.at <= now + CLOCK_SKEW_MAX;
        let mut own = other.end.filter(is_later).map_or(self, |end| self.with_end(end));

        // 2. The peer's mute applies only if this member was down, and so could not see it.
        let has_missed_mute = downtime.contains(&other.not_before)
            && own.since.is_some_and(|since| since < other.not_before);
        if has_missed_mute {
            own = own.muted(other.not_before);
        }

        // 3. The earlier start wins, so that no member delays a step.
        if own.adopts(other) {
            own.since = other.since;
        }

        // 4. Members that count alike agree on the rest, so that they keep the same record.
        if (own.since, own.end) == (other.since, other.end) {
            own.not_before = own.not_before.max(other.not_before);
            own.ended_since = own.ended_since.max(other.ended_since);
            own.passed_at = own.passed_at.max(other.passed_at);
            let rank = |taken: &Option<GroupStart>| taken.map(GroupStart::rank);
            own.group = max_by_key(own.group, other.group, rank);
            own.replaced = max_by_key(own.replaced, other.replaced, rank);
        }
        own
    }

    /// Orders the ends of two counts: that of the later firing wins.
    pub(super) fn end_rank(self) -> impl Ord {
        self.end.map(|end| (end.at, end.rank()))
    }

    /// Returns whether a member with this count takes the start of a peer's.
    pub(super) fn adopts(self, other: Self) -> bool {
        let is_current =
            |at| at >= self.not_before && self.end.is_none_or(|end| !end.holds() || at > end.at);
        other.since.is_some_and(|at| is_current(at) && self.since.is_none_or(|own| at < own))
    }
}

/// A step of an alert's escalation, with its time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DueStep {
    /// The receiver to notify.
    pub receiver: Arc<str>,
    /// When the step is or was due.
    pub due_at: Timestamp,
    /// The start of its count.
    pub since: Timestamp,
    /// Its time within a round.
    pub after: Duration,
    /// Its time within the count, with the earlier rounds.
    position: Duration,
    /// Whether it comes from `repeat`.
    pub is_repeat: bool,
    /// Set if it is a later entry of a contact list. `since`, `after` and the position are then
    /// those of the step that has started the list.
    pub entry: Option<Arc<ListEntry>>,
    /// Set if a handoff has given it to a person whose list was running in another role.
    continued: Option<Continued>,
}

impl DueStep {
    /// Returns a step that is due at `since + after`, and is no repeat.
    pub fn new(receiver: &Arc<str>, since: Timestamp, after: Duration) -> Self {
        Self {
            receiver: receiver.clone(),
            due_at: since + after,
            since,
            after,
            position: after,
            is_repeat: false,
            entry: None,
            continued: None,
        }
    }

    /// Returns whether it is the first notification of the person whom a route's receiver selects.
    pub const fn is_first(&self) -> bool {
        self.after.is_zero() && self.entry.is_none()
    }

    /// Returns whether it comes from an escalation, and not only from a person's contact list.
    pub const fn is_escalation(&self) -> bool {
        !self.after.is_zero()
    }

    /// Returns when it is or was due in the first round.
    pub fn first_due_at(&self) -> Timestamp {
        self.due_at - (self.position - self.after)
    }
}

/// A receiver, as the destination of the steps of one group.
#[derive(Debug)]
pub struct Recipient<'a> {
    pub(crate) name: &'a str,
    /// The `on_call` receivers that select it now without a delay, each with the time since which
    /// it does if that is after its last notification.
    pub duties: Vec<(&'a Arc<str>, Option<Timestamp>)>,
}

impl Recipient<'_> {
    /// Returns when a step is due for this receiver, if it is for this one.
    #[inline]
    fn due_at(&self, step: &DueStep) -> Option<Timestamp> {
        if *step.receiver == *self.name {
            return (!step.is_first()).then_some(step.due_at);
        }
        let (_, since) = self.duties.iter().find(|(on_call, _)| **on_call == step.receiver)?;
        match step.continued {
            Some(list) if *since <= Some(list.handoff_at) => Some(list.start),
            _ => Some(step.due_at).max(*since),
        }
    }
}

/// The state that determines when steps are due.
#[derive(Clone, Copy, Debug)]
pub struct Schedule<'a> {
    /// The configured steps of each receiver.
    pub escalations: &'a StepTable,
    /// The configured people and on-call schedules.
    pub schedules: &'a Schedules,
    /// The configured time intervals.
    pub intervals: &'a Intervals,
    /// The on-call records, such as counts, acknowledgements and overrides.
    pub records: &'a OnCallStore,
    /// The time at which the steps are evaluated.
    pub now: Timestamp,
}

impl<'a> Schedule<'a> {
    /// Returns whether any alert can have a step.
    #[inline]
    pub fn has_steps(&self) -> bool {
        !self.escalations.is_empty()
    }

    /// Returns the steps of all escalations of the receiver `source` that match an alert.
    pub fn configured(
        &self,
        source: &'a str,
        alert: &'a Alert,
    ) -> impl Iterator<Item = &'a EscalationStep> + use<'a> {
        self.escalations.matching(source, &alert.labels).flat_map(|escalation| &escalation.steps)
    }

    /// Returns the steps of an alert that `source` is notified of; none unless its count runs. The
    /// steps of an acknowledged alert count from the end of the acknowledgement. An answered
    /// page has none. A step that repeats is listed with its last time and its next. The later
    /// entries of the contact lists that these steps start come last.
    pub fn steps(&self, source: &Arc<str>, hash: u64, alert: &Alert) -> Vec<DueStep> {
        let mut all = self.escalations.matching(source, &alert.labels).peekable();
        let is_on_call = self.schedules.target(source).is_some();
        let count = (is_on_call || all.peek().is_some()).then(|| self.records.count(source, hash));
        let mut steps = Vec::new();
        let Some(count @ Count { since: Some(since), .. }) = count.flatten() else { return steps };
        if self.records.is_answered_for_good(hash, self.now) {
            return steps;
        }
        let (own, manual) = (self.start(hash, since), self.records.manual_escalations());
        let lead = manual.lead(hash, count, own..=Timestamp::MAX);
        let mut runs = Vec::new();
        for escalation in all {
            let earlier = steps.len();
            let (since, origin) = count.start_and_origin(escalation, own, lead);
            steps.reserve_exact(escalation.steps.len() + usize::from(is_on_call));
            for configured in &escalation.steps {
                let mut step = DueStep::new(&configured.receiver, since, configured.after);
                step.due_at = origin + configured.after;
                match escalation.repeat {
                    Some(period) => steps.extend(self.rounds(step, period)),
                    None => steps.push(step),
                }
            }
            if self.schedules.has_delays() {
                for step in &steps[earlier..] {
                    runs.push(Run::of_step(self, hash, (count, own), escalation, step));
                }
            }
        }
        if !manual.is_empty() {
            steps.retain(|step| !self.is_skipped(hash, (count, own), step));
        }
        // A start by a faster clock must not delay the first notification at all.
        let since = if since > self.now { Timestamp::EPOCH } else { since };
        // A late page for the last firing may have shown this one before a flush counted it.
        let began = count.not_before.max(firing::start(alert)).min(since);
        for step in steps.iter_mut().filter(|step| step.due_at <= self.now) {
            let is_passed = manual.since(hash, own).any(|(moved, _)| moved.passes(step.position));
            step.due_at = match is_passed {
                // Its receiver is not paged again if it has got this firing.
                true => began,
                // What a receiver got before the alert's own count is no step of its group's count.
                false => step.due_at.max(own.min(self.now)),
            };
        }
        if is_on_call {
            let first = DueStep::new(source, self.start(hash, since), Duration::ZERO);
            // A route that takes over pages its person, even if they had the alert the day before.
            let began = count.passed_at.map_or(began, |at| began.max(at.min(self.now)));
            let due_at =
                if self.is_call_for_help(hash, own) { began } else { self.start(hash, began) };
            steps.insert(0, DueStep { due_at, ..first });
            if self.schedules.has_delays() {
                runs.push(Run::of_first(self, (hash, alert), (count, own), &steps[0]));
            }
        }
        self.add_entries(&runs, &mut steps);
        steps
    }

    /// Returns the first notification of a person while the warm-up delays the count. It is pending
    /// meanwhile, like that of any receiver.
    pub fn first_without_count(
        &self,
        source: &Arc<str>,
        hash: u64,
        alert: &Alert,
    ) -> Option<DueStep> {
        self.schedules.target(source)?;
        let end = self.records.count(source, hash).and_then(|count| count.end);
        let step = DueStep::new(source, self.start(hash, Timestamp::EPOCH), Duration::ZERO);
        let is_over = end.is_some_and(|end| end.holds() && alert.updated_at < end.at);
        (!is_over).then_some(DueStep { since: self.now, ..step })
    }

    /// Returns the time from which the steps of an alert count, if its count began `since`.
    #[inline]
    pub fn start(&self, hash: u64, since: Timestamp) -> Timestamp {
        // A peer with a faster clock must not delay the steps without limit.
        let since = since.min(self.now + CLOCK_SKEW_MAX);
        self.records.acknowledgements().last_end(hash, self.now).map_or(since, |end| end.max(since))
    }

    /// Returns the last round of a step that was due, if any, and the next.
    fn rounds(&self, step: DueStep, period: Duration) -> impl Iterator<Item = DueStep> + use<> {
        let last = round::round_start(step.due_at, Some(period), self.now);
        let last = (last <= self.now).then_some(last);
        let times = last.into_iter().chain([last.map_or(step.due_at, |at| at + period)]);
        times.map(move |due_at| DueStep {
            due_at,
            position: step.after + due_at.since(step.due_at),
            is_repeat: due_at > step.due_at || step.after >= period,
            ..step.clone()
        })
    }

    /// Returns the last of the steps to a recipient that are due, with its time for that one.
    #[inline]
    pub fn last_due<'s>(
        &self,
        steps: &'s [DueStep],
        to: &Recipient<'_>,
    ) -> Option<(Timestamp, &'s DueStep)> {
        let own = steps.iter().filter_map(|step| Some((to.due_at(step)?, step)));
        own.filter(|(at, _)| *at <= self.now).max_by_key(|(at, step)| (*at, step.due_at))
    }

    /// Returns the inputs that determine who is on call.
    pub const fn roster(&self) -> Roster<'a> {
        Roster {
            schedules: self.schedules,
            intervals: self.intervals,
            overrides: self.records.overrides(),
        }
    }

    /// Returns those with an `on_call` key among `source` and the receivers of its steps.
    pub fn on_call_receivers(
        &self,
        source: &str,
    ) -> impl DoubleEndedIterator<Item = &'a Arc<str>> + Clone + use<'a> {
        self.escalations.get(source).map_or(&[][..], |steps| &steps.on_call).iter()
    }

    /// Returns why a group of `source` notifies a receiver of alerts that fire since a time. If two
    /// `on_call` receivers select it, the later one counts for a step.
    pub fn duty(
        &self,
        (source, receiver): (&str, &str),
        firing_since: Timestamp,
        is_step: bool,
    ) -> Option<Duty> {
        let (all, firing) = (self.on_call_receivers(source), firing_since..self.now);
        match is_step {
            true => self.roster().duty_of(receiver, all.rev(), firing),
            false => self.roster().duty_of(receiver, all, firing),
        }
    }

    /// Returns a receiver as the destination of the steps of `source`. Handoffs count if
    /// they are after the time at which it was last `notified`.
    #[inline]
    pub fn recipient(
        &self,
        source: Option<&'a Arc<str>>,
        name: &'a str,
        notified: Option<Timestamp>,
    ) -> Recipient<'a> {
        let mut duties = Vec::new();
        if let Some(source) = source.filter(|_| !self.schedules.is_empty()) {
            let (roster, now) = (self.roster(), self.now);
            for receiver in self.on_call_receivers(source) {
                if roster.selects_at_once(receiver, name, now) {
                    let since =
                        notified.and_then(|at| roster.selected_since(receiver, name, at..now));
                    duties.push((receiver, since));
                }
            }
        }
        Recipient { name, duties }
    }
}

/// Returns whether an integration, whose last notification is `entry`, has received a step.
pub fn is_delivered(entry: Option<&Notified>, hash: u64, due_at: Timestamp) -> bool {
    entry.is_some_and(|entry| entry.fires(hash) && entry.sent_at(hash) >= due_at)
}

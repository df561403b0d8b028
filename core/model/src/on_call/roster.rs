//! Who is on call: a pure function of the configuration, the overrides and the time.

use alloc::{sync::Arc, vec::Vec};
use core::{iter::successors, ops::Range, time::Duration};

use campana_base::time::Timestamp;

use super::{OnCallSchedule, Override, OverrideError, Overrides, Schedules};
use crate::interval::Intervals;

/// How far back the start of a duty is searched. An earlier one causes no further notification.
pub(super) const DUTY_LOOKBACK: Duration = Duration::from_secs(7 * 86_400);

/// The inputs that determine who is on call.
#[derive(Clone, Copy, Debug)]
pub struct Roster<'a> {
    /// The configured people and on-call schedules.
    pub schedules: &'a Schedules,
    /// The time intervals that limit when rotations are active.
    pub intervals: &'a Intervals,
    /// The overrides, which take precedence over the rotations.
    pub overrides: &'a Overrides,
}

/// An uninterrupted part of one turn, one override or one gap.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shift {
    /// The person on call; `None` in a gap, which goes to the fallback receiver.
    pub person: Option<Arc<str>>,
    /// Its first instant.
    pub starts_at: Timestamp,
    /// The first instant after it.
    pub ends_at: Timestamp,
    /// The ID of the override that it comes from.
    pub override_id: Option<Arc<str>>,
    /// The person whose turn it is, if they are away.
    pub away: Option<Arc<str>>,
}

/// The reason why somebody is on call.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source<'a> {
    Override(&'a Override),
    /// A turn, and how many of its people are passed over because they are away.
    Turn(Turn, usize),
    /// A turn whose people are all away.
    Vacant(Turn),
    Gap,
}

/// A turn of one of a schedule's rotations.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Turn {
    /// The index of the rotation.
    rotation: usize,
    number: i64,
}

impl<'a> Roster<'a> {
    /// Returns the person on call: that of the newest override, or else the first of the last
    /// active rotation who is not away. `None` stands for the fallback receiver.
    pub fn on_call(&self, schedule: &'a OnCallSchedule, at: Timestamp) -> Option<&'a Arc<str>> {
        self.source(schedule, at).person(schedule)
    }

    /// Returns the following person of the active rotation who is neither on call nor away. `None`
    /// stands for the fallback receiver.
    pub fn next(&self, schedule: &'a OnCallSchedule, at: Timestamp) -> Option<&'a Arc<str>> {
        let (turn, on_call) = (self.turn(schedule, at)?, self.on_call(schedule, at));
        let count = schedule.rotations[turn.rotation].people.len();
        let mut following = (1..=count).map(|places| turn.person(schedule, places));
        following.find(|name| Some(*name) != on_call && schedule.absences.is_present(name, at))
    }

    /// Returns the shifts that cover a range, in order. Only gaps without a rotation are clipped
    /// to the range.
    pub fn shifts(&self, schedule: &'a OnCallSchedule, range: Range<Timestamp>) -> Vec<Shift> {
        let mut starts_at = match self.source(schedule, range.start) {
            Source::Override(replacement) => replacement.starts_at,
            Source::Turn(turn, _) | Source::Vacant(turn) => {
                schedule.rotations[turn.rotation].handoff(turn.number)
            }
            Source::Gap => range.start,
        };
        let mut shifts = Vec::new();
        while starts_at < range.end {
            let source = self.source(schedule, starts_at);
            let limit = if source == Source::Gap { range.end } else { Timestamp::MAX };
            let ends_at = successors(Some(starts_at), |at| self.next_boundary(schedule, *at))
                .find(|at| *at >= limit || self.source(schedule, *at) != source)
                .map_or(limit, |at| at.min(limit));
            if ends_at > range.start {
                let person = source.person(schedule).cloned();
                let override_id = if let Source::Override(replacement) = source {
                    Some(replacement.id.clone())
                } else {
                    None
                };
                let away = source.away(schedule).cloned();
                shifts.push(Shift { person, starts_at, ends_at, override_id, away });
            }
            starts_at = ends_at;
        }
        shifts
    }

    /// Returns why an override is ignored, if the configuration no longer allows it.
    pub fn defect(&self, replacement: &Override) -> Option<OverrideError> {
        match self.schedules.get(&replacement.schedule) {
            Some(schedule) => self.schedules.check_person(schedule, &replacement.person).err(),
            None => Some(OverrideError::UnknownSchedule(replacement.schedule.clone())),
        }
    }

    /// Returns the first time after `at` at which the person on call or the next one may change.
    pub fn next_boundary(&self, schedule: &OnCallSchedule, at: Timestamp) -> Option<Timestamp> {
        let edges = self
            .overrides
            .of(&schedule.name)
            .flat_map(|replacement| [replacement.starts_at, replacement.ends_at]);
        let turns = schedule
            .rotations
            .iter()
            .filter_map(|rotation| rotation.next_boundary(self.intervals, at));
        edges.filter(|edge| *edge > at).chain(turns).chain(schedule.absences.next_edge(at)).min()
    }

    /// Returns the first time after `at` at which a receiver may [select](Self::selected) others.
    pub fn next_selection(&self, receiver: &str, at: Timestamp) -> Option<Timestamp> {
        let chain = self.selected(receiver, at).map(|name| &**name).chain([receiver]);
        let schedules = chain.filter_map(|name| self.schedules.schedule_of(name));
        schedules.filter_map(|schedule| self.next_boundary(schedule, at)).min()
    }

    /// Returns when a receiver last began to select `channel`, if that was within a period.
    pub fn selected_since(
        &self,
        receiver: &str,
        channel: &str,
        period: Range<Timestamp>,
    ) -> Option<Timestamp> {
        let start = period.start.max(period.end - DUTY_LOOKBACK);
        let last_off = successors(Some(start), |at| self.next_selection(receiver, *at))
            .take_while(|at| *at < period.end)
            .filter(|at| !self.selects(receiver, channel, *at))
            .last()?;
        self.next_selection(receiver, last_off)
    }

    /// Returns when the person on call last changed, if that was within a period or at its end.
    pub fn last_handoff(
        &self,
        schedule: &'a OnCallSchedule,
        period: Range<Timestamp>,
    ) -> Option<Timestamp> {
        let person = self.on_call(schedule, period.end);
        let last_other = successors(Some(period.start), |at| self.next_boundary(schedule, *at))
            .take_while(|at| *at < period.end)
            .filter(|at| self.on_call(schedule, *at) != person)
            .last()?;
        self.next_boundary(schedule, last_other)
    }

    /// Returns the override that determines who is on call.
    pub(super) fn active_override(
        &self,
        schedule: &OnCallSchedule,
        at: Timestamp,
    ) -> Option<&'a Override> {
        if let Source::Override(replacement) = self.source(schedule, at) {
            Some(replacement)
        } else {
            None
        }
    }

    /// Returns whether a rotation is active whose people are all away.
    pub(super) fn is_vacant(&self, schedule: &OnCallSchedule, at: Timestamp) -> bool {
        matches!(self.source(schedule, at), Source::Vacant(_))
    }

    fn source(&self, schedule: &OnCallSchedule, at: Timestamp) -> Source<'a> {
        let active = self.overrides.of(&schedule.name).filter(|candidate| candidate.is_active(at));
        let valid = active.filter(|candidate| self.defect(candidate).is_none());
        if let Some(newest) = valid.max_by_key(|candidate| candidate.precedence()) {
            return Source::Override(newest);
        }
        let Some(turn) = self.turn(schedule, at) else { return Source::Gap };
        // An earlier rotation does not step in: it may be that of a former team.
        (0..schedule.rotations[turn.rotation].people.len())
            .find(|places| schedule.absences.is_present(turn.person(schedule, *places), at))
            .map_or(Source::Vacant(turn), |places| Source::Turn(turn, places))
    }

    fn turn(&self, schedule: &OnCallSchedule, at: Timestamp) -> Option<Turn> {
        let mut all = schedule.rotations.iter().enumerate().rev();
        all.find_map(|(index, rotation)| {
            Some(Turn { rotation: index, number: rotation.active_turn(self.intervals, at)? })
        })
    }
}

impl Turn {
    /// Returns the person who is some places after the one whose turn it is.
    fn person(self, schedule: &OnCallSchedule, places: usize) -> &Arc<str> {
        schedule.rotations[self.rotation].person(self.number + places as i64)
    }
}

impl<'a> Source<'a> {
    fn person(self, schedule: &'a OnCallSchedule) -> Option<&'a Arc<str>> {
        match self {
            Self::Override(replacement) => Some(&replacement.person),
            Self::Turn(turn, places) => Some(turn.person(schedule, places)),
            Self::Vacant(_) | Self::Gap => None,
        }
    }

    /// Returns the person whose turn goes to somebody else.
    fn away(self, schedule: &OnCallSchedule) -> Option<&Arc<str>> {
        match self {
            Self::Turn(turn, 1..) | Self::Vacant(turn) => Some(turn.person(schedule, 0)),
            Self::Turn(_, 0) | Self::Override(_) | Self::Gap => None,
        }
    }
}

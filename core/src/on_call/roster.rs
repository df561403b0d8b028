//! Who is on call: a pure function of the configuration, the overrides and the time.

use alloc::{format, string::String, sync::Arc, vec::Vec};
use core::{iter::successors, ops::Range, time::Duration};

use super::{OnCallSchedule, Override, OverrideError, Overrides, Schedules};
use crate::{
    interval::Intervals,
    time::{Stamp, Timestamp, rfc3339::write_seconds},
};

/// How far ahead a gap causes a warning.
const GAP_HORIZON: Duration = Duration::from_secs(30 * 86_400);

/// How far back the start of a duty is searched. An earlier one causes no further notification.
const DUTY_LOOKBACK: Duration = Duration::from_secs(7 * 86_400);

/// The inputs that determine who is on call.
#[derive(Clone, Copy, Debug)]
pub struct Roster<'a> {
    pub(crate) schedules: &'a Schedules,
    pub(crate) intervals: &'a Intervals,
    pub(crate) overrides: &'a Overrides,
}

/// An uninterrupted part of one turn, one override or one gap.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Shift {
    /// The person on call; `None` in a gap, which goes to the fallback receiver.
    pub person: Option<Arc<str>>,
    /// Its first instant.
    pub starts_at: Timestamp,
    /// The first instant after it.
    pub ends_at: Timestamp,
    /// The ID of the override that it comes from.
    pub override_id: Option<Arc<str>>,
}

/// The reason why somebody is on call.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source<'a> {
    Override(&'a Override),
    /// The index of a rotation, and the number of its turn.
    Turn(usize, i64),
    Gap,
}

impl<'a> Roster<'a> {
    /// Returns the person on call: that of the newest override, or else of the last active
    /// rotation. `None` stands for the fallback receiver.
    pub fn on_call(&self, schedule: &'a OnCallSchedule, at: Timestamp) -> Option<&'a Arc<str>> {
        self.source(schedule, at).person(schedule)
    }

    /// Returns the following person of the active rotation who is not on call. `None` stands for
    /// the fallback receiver.
    pub fn next(&self, schedule: &'a OnCallSchedule, at: Timestamp) -> Option<&'a Arc<str>> {
        let ((index, turn), on_call) = (self.turn(schedule, at)?, self.on_call(schedule, at));
        let rotation = &schedule.rotations[index];
        let mut following = (1..=rotation.people.len()).map(|it| rotation.person(turn + it as i64));
        following.find(|it| Some(*it) != on_call)
    }

    /// Returns the shifts that cover a range, in order. Only gaps are clipped to the range.
    pub fn shifts(&self, schedule: &'a OnCallSchedule, range: Range<Timestamp>) -> Vec<Shift> {
        let mut starts_at = match self.source(schedule, range.start) {
            Source::Override(it) => it.starts_at,
            Source::Turn(index, turn) => schedule.rotations[index].handoff(turn),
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
                let override_id =
                    if let Source::Override(it) = source { Some(it.id.clone()) } else { None };
                shifts.push(Shift { person, starts_at, ends_at, override_id });
            }
            starts_at = ends_at;
        }
        shifts
    }

    /// Returns the receivers that the `on_call` key of a receiver selects: a channel or a fallback
    /// receiver, followed by those that this one selects.
    pub fn selected(
        self,
        receiver: &str,
        at: Timestamp,
    ) -> impl Iterator<Item = &'a Arc<str>> + use<'a> {
        let select = move |receiver: &str| {
            let target = self.schedules.target(receiver)?;
            let schedule = self.schedules.get(&target.schedule)?;
            let name =
                if target.next { self.next(schedule, at) } else { self.on_call(schedule, at) };
            let channel = name.and_then(|it| self.schedules.person(it)?.via.get(&target.via));
            Some(channel.unwrap_or(&schedule.fallback))
        };
        // The configuration has no cycles.
        successors(select(receiver), move |it| select(it))
    }

    /// Returns why an override is ignored, if the configuration no longer allows it.
    pub fn defect(&self, it: &Override) -> Option<OverrideError> {
        match self.schedules.get(&it.schedule) {
            Some(schedule) => self.schedules.check_person(schedule, &it.person).err(),
            None => Some(OverrideError::UnknownSchedule(it.schedule.clone())),
        }
    }

    /// Returns warnings about ignored overrides, and about each schedule's first gap in 30 days.
    pub fn warnings(&self, now: Timestamp) -> Vec<String> {
        let ignored = self.overrides.iter().filter(|it| now < it.ends_at).filter_map(|it| {
            let (id, schedule, defect) = (&it.id, &it.schedule, self.defect(it)?);
            Some(format!("override {id} of schedule {schedule:?} is ignored: {defect}"))
        });
        let gaps = self.schedules.iter().filter_map(|schedule| {
            let start = successors(Some(now), |at| self.next_boundary(schedule, *at))
                .take_while(|at| *at < now + GAP_HORIZON)
                .find(|at| self.on_call(schedule, *at).is_none())?;
            let mut time = String::new();
            write_seconds(&mut time, Stamp::utc(start));
            Some(format!(
                "schedule {:?} has a gap from {time}, in which its fallback {:?} is notified; add \
                 a rotation or an override",
                schedule.name, schedule.fallback
            ))
        });
        ignored.chain(gaps).collect()
    }

    /// Returns the first time after `at` at which the person on call or the next one may change.
    pub fn next_boundary(&self, schedule: &OnCallSchedule, at: Timestamp) -> Option<Timestamp> {
        let edges = self.overrides.of(&schedule.name).flat_map(|it| [it.starts_at, it.ends_at]);
        let turns = schedule.rotations.iter().filter_map(|it| it.next_boundary(self.intervals, at));
        edges.filter(|it| *it > at).chain(turns).min()
    }

    /// Returns the first time after `at` at which a receiver may [select](Self::selected) others.
    pub(crate) fn next_selection(&self, receiver: &str, at: Timestamp) -> Option<Timestamp> {
        let chain = self.selected(receiver, at).map(|it| &**it).chain([receiver]);
        let schedules = chain.filter_map(|it| self.schedules.schedule_of(it));
        schedules.filter_map(|it| self.next_boundary(it, at)).min()
    }

    /// Returns when a receiver last began to select `channel`, if that was within a period.
    pub(crate) fn selected_since(
        &self,
        receiver: &str,
        channel: &str,
        period: Range<Timestamp>,
    ) -> Option<Timestamp> {
        let start = period.start.max(period.end - DUTY_LOOKBACK);
        let last_off = successors(Some(start), |at| self.next_selection(receiver, *at))
            .take_while(|at| *at < period.end)
            .filter(|at| self.selected(receiver, *at).all(|it| **it != *channel))
            .last()?;
        self.next_selection(receiver, last_off)
    }

    /// Returns when the person on call last changed, if that was within a period or at its end.
    pub(crate) fn last_handoff(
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
        if let Source::Override(it) = self.source(schedule, at) { Some(it) } else { None }
    }

    fn source(&self, schedule: &OnCallSchedule, at: Timestamp) -> Source<'a> {
        let active = self.overrides.of(&schedule.name).filter(|it| it.is_active(at));
        let valid = active.filter(|it| self.defect(it).is_none());
        match valid.max_by_key(|it| (it.created_at, &it.id)) {
            Some(newest) => Source::Override(newest),
            None => self.turn(schedule, at).map_or(Source::Gap, |it| Source::Turn(it.0, it.1)),
        }
    }

    fn turn(&self, schedule: &OnCallSchedule, at: Timestamp) -> Option<(usize, i64)> {
        let mut all = schedule.rotations.iter().enumerate().rev();
        all.find_map(|(index, it)| Some((index, it.active_turn(self.intervals, at)?)))
    }
}

impl<'a> Source<'a> {
    fn person(self, schedule: &'a OnCallSchedule) -> Option<&'a Arc<str>> {
        match self {
            Self::Override(it) => Some(&it.person),
            Self::Turn(index, turn) => Some(schedule.rotations[index].person(turn)),
            Self::Gap => None,
        }
    }
}

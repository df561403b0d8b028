//! When the people in the rotations of a schedule take no shifts.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::ops::Range;

use campana_base::time::Timestamp;

use super::{OnCallSchedule, Person, Schedules, rotation::first_instant};

/// The absences of the members of one schedule.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Absences {
    /// The `away` periods of each member who has some, read on the schedule's clock.
    away: BTreeMap<Arc<str>, Vec<Range<Timestamp>>>,
    /// The starts and ends of these periods, ascending.
    edges: Vec<Timestamp>,
    /// The members who are not under `people`, or lack a channel. Only a rotation with an end can
    /// name them.
    former: BTreeSet<Arc<str>>,
}

impl OnCallSchedule {
    /// Returns when a person is away, on the schedule's clock. They need not be in a rotation.
    pub fn absences_of(&self, person: &Person) -> impl Iterator<Item = Range<Timestamp>> {
        let instant = |local| first_instant(&self.location, local);
        person.away.iter().map(move |local| instant(local.start)..instant(local.end))
    }
}

impl Absences {
    /// Collects the absences of a schedule, once its channels are known.
    pub fn of(schedule: &OnCallSchedule, all: &Schedules) -> Self {
        let mut absences = Self::default();
        for name in schedule.members() {
            match all.person(name).filter(|_| all.check_person(schedule, name).is_ok()) {
                None => _ = absences.former.insert(name.clone()),
                Some(person) if person.away.is_empty() => {}
                Some(person) => {
                    absences.away.insert(name.clone(), schedule.absences_of(person).collect());
                }
            }
        }
        let periods = absences.away.values().flatten();
        absences.edges = periods.flat_map(|period| [period.start, period.end]).collect();
        absences.edges.sort_unstable();
        absences
    }

    /// Returns whether a member takes their turns at a time.
    pub(super) fn is_present(&self, name: &str, at: Timestamp) -> bool {
        !self.former.contains(name) && self.periods(name).iter().all(|away| !away.contains(&at))
    }

    /// Returns the absences of all members that overlap a range, the earliest first.
    pub fn within(&self, range: Range<Timestamp>) -> Vec<(Arc<str>, Range<Timestamp>)> {
        let mut all = Vec::new();
        for (name, periods) in &self.away {
            let own =
                periods.iter().filter(|away| range.start < away.end && away.start < range.end);
            all.extend(own.map(|away| (name.clone(), away.clone())));
        }
        all.sort_by_key(|(_, away)| away.start);
        all
    }

    /// Returns the periods in which a member is away.
    pub fn periods(&self, name: &str) -> &[Range<Timestamp>] {
        self.away.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the first time after `at` at which somebody leaves or returns.
    pub(super) fn next_edge(&self, at: Timestamp) -> Option<Timestamp> {
        self.edges.get(self.edges.partition_point(|edge| *edge <= at)).copied()
    }
}

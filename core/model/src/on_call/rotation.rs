//! A rotation: whose turn it is, counted on the local clock from its start.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::time::{Timestamp, earliest_of};

use crate::interval::{Intervals, Location};

const DAY: i64 = 86_400;

/// People who take turns. Local times are seconds since 1970 on the clock of `location`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rotation {
    /// The time zone of the handoffs.
    pub location: Location,
    /// The local time of the first handoff.
    pub from: i64,
    /// The local seconds between two handoffs; positive.
    pub every: i64,
    /// When the rotation ends, exclusive; `None` if it never does.
    pub until: Option<Timestamp>,
    /// The names of the time intervals in which it is active; without any, always.
    pub during: Vec<Arc<str>>,
    /// Never empty.
    pub people: Vec<Arc<str>>,
}

impl Rotation {
    /// Returns the number of the current turn, from 0, if the rotation is active.
    pub fn active_turn(&self, intervals: &Intervals, at: Timestamp) -> Option<i64> {
        let holds =
            |name: &Arc<str>| intervals.get(name).is_some_and(|interval| interval.contains(at));
        let applies = self.until.is_none_or(|until| at < until)
            && (self.during.is_empty() || self.during.iter().any(holds));
        applies.then(|| self.turn(at)).filter(|turn| *turn >= 0)
    }

    /// Returns the person who has the turn with a number. The list of people wraps around.
    pub fn person(&self, turn: i64) -> &Arc<str> {
        &self.people[turn.rem_euclid(self.people.len() as i64) as usize]
    }

    /// Returns whether it is active whenever an earlier rotation is, from its start on.
    pub(super) fn replaces(&self, earlier: &Self) -> bool {
        let has_its_intervals = !earlier.during.is_empty()
            && earlier.during.iter().all(|name| self.during.contains(name));
        self.until.is_none() && (self.during.is_empty() || has_its_intervals)
    }

    /// Returns when a turn begins.
    pub fn handoff(&self, turn: i64) -> Timestamp {
        first_instant(&self.location, self.from + turn * self.every)
    }

    /// Returns the first time after `at` at which the active turn may change.
    pub fn next_boundary(&self, intervals: &Intervals, at: Timestamp) -> Option<Timestamp> {
        if self.until.is_some_and(|until| until <= at) {
            return None;
        }
        let turn = self.turn(at).max(-1);
        let edges = self.during.iter().filter(|_| turn >= 0);
        let edge = edges.filter_map(|name| intervals.next_boundary(name, at)).min();
        earliest_of([Some(self.handoff(turn + 1)), edge, self.until]).filter(|next| *next > at)
    }

    fn turn(&self, at: Timestamp) -> i64 {
        let (utc, _) = at.parts();
        let turn = (utc + self.location.offset_seconds(utc) - self.from).div_euclid(self.every);
        // A clock that was set back, by at most a day, has reached later handoffs already.
        (turn + 1..=turn + 24).take_while(|later| self.handoff(*later) <= at).last().unwrap_or(turn)
    }
}

/// Returns the first instant at which the clock of a location has reached a local time.
pub fn first_instant(location: &Location, local: i64) -> Timestamp {
    let has_reached = |utc: i64| utc + location.offset_seconds(utc) >= local;
    let [before, after] = [-DAY, DAY].map(|shift| local - location.offset_seconds(local + shift));
    let (mut low, mut high) = (before.min(after), before.max(after));
    if low == high || has_reached(low) {
        return Timestamp::from_parts(low, 0);
    }
    while high - low > 1 {
        let middle = low.midpoint(high);
        *(if has_reached(middle) { &mut high } else { &mut low }) = middle;
    }
    Timestamp::from_parts(high, 0)
}

/// Returns the same time on the clock of a location, some days later.
pub(super) fn days_later(location: &Location, at: Timestamp, days: u32) -> Timestamp {
    let (utc, nanos) = at.parts();
    let local = utc + location.offset_seconds(utc) + i64::from(days) * DAY;
    first_instant(location, local) + Duration::from_nanos(nanos.into())
}

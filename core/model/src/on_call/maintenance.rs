//! Maintenance windows: which alerts they mute, and when. They have no state besides the
//! configuration and the clock.

use alloc::{collections::BTreeMap, format, sync::Arc, vec::Vec};
use core::{iter::successors, time::Duration};

use campana_base::time::{Timestamp, earliest};
use campana_labels::{Labels, Matcher, Matchers, Op, index::Lists};

use super::{Heartbeats, rotation::first_instant};
use crate::{
    inhibit::{HEARTBEAT_ALERT, HEARTBEAT_LABEL},
    interval::{Intervals, Location, Spec},
    silence::{Id, Silence, State},
};

/// How far ahead the start and the end of a maintenance window are searched for display. Later ones
/// are not shown; muting is not affected.
const MAINTENANCE_HORIZON: Duration = Duration::from_secs(400 * 86_400);

/// An occurrence of this length pauses a job. A shorter one only mutes its alert.
const PAUSE_MIN: Duration = Duration::from_hours(24);

/// What precedes the name of a window where it is listed among the IDs of silences.
const ID_PREFIX: &str = "maintenance-window:";

/// A recurring or permanent mute from the extensions file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MaintenanceWindow {
    /// Its unique name.
    pub name: Arc<str>,
    /// The alerts that it mutes.
    pub matchers: Matchers,
    /// The names of the time intervals in which it is active; without any, always.
    pub during: Vec<Arc<str>>,
    /// The time from which it is never active again.
    pub until: Option<Timestamp>,
    /// Its comment, which may be empty.
    pub comment: Arc<str>,
    /// How long it stays active after each end. Only the copies for heartbeats have a grace period.
    pub grace: Duration,
}

/// A period in which a window is active without a break.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Occurrence {
    /// Its start; `None` if it has started.
    pub starts_at: Option<Timestamp>,
    /// Its end; `None` if it has none within 400 days.
    pub ends_at: Option<Timestamp>,
}

/// The maintenance windows of a configuration, indexed by their matchers.
#[derive(Clone, Debug, Default)]
pub struct MaintenanceWindows {
    list: Vec<Arc<MaintenanceWindow>>,
    index: Arc<Lists>,
    /// The grace period of each heartbeat that a window mutes, by the labels of its alert.
    graces: BTreeMap<Vec<u8>, Duration>,
    /// The copies of windows that apply to those alerts, by index and grace period.
    prolonged: BTreeMap<(usize, Duration), Arc<MaintenanceWindow>>,
}

impl MaintenanceWindow {
    /// Returns whether the window mutes its alerts at a time.
    pub fn is_active(&self, intervals: &Intervals, at: Timestamp) -> bool {
        self.is_scheduled(intervals, at) || self.is_in_grace(intervals, at)
    }

    /// Returns whether the window was scheduled within the grace period before a time.
    fn is_in_grace(&self, intervals: &Intervals, at: Timestamp) -> bool {
        !self.grace.is_zero()
            && successors(Some(at - self.grace), |edge| self.next_edge(intervals, *edge))
                .take_while(|edge| *edge < at)
                .any(|edge| self.is_scheduled(intervals, edge))
    }

    fn is_scheduled(&self, intervals: &Intervals, at: Timestamp) -> bool {
        let holds =
            |name: &Arc<str>| intervals.get(name).is_some_and(|interval| interval.contains(at));
        self.until.is_none_or(|until| at < until)
            && (self.during.is_empty() || self.during.iter().any(holds))
    }

    /// Returns whether the window has ended, and is active only for its grace period.
    pub fn is_prolonged_at(&self, intervals: &Intervals, at: Timestamp) -> bool {
        !self.is_scheduled(intervals, at) && self.is_in_grace(intervals, at)
    }

    /// Returns whether the window has an equality matcher on the label `heartbeat`, and is about
    /// dates. Weekdays and times of day say when people rest; a job has its own schedule for those.
    pub(super) fn can_pause(&self, intervals: &Intervals) -> bool {
        let mut matchers = self.matchers.iter();
        matchers.any(|matcher| matcher.name() == HEARTBEAT_LABEL && matcher.op() == Op::Equal)
            && (self.during.is_empty() || self.specs(intervals).any(Spec::has_dates))
    }

    /// Returns whether the window can be a pause if it is new at a time. One without `during`
    /// begins then.
    pub(super) fn may_pause_from(&self, start: Timestamp) -> bool {
        !self.during.is_empty() || self.until.is_none_or(|end| end.since(start) >= PAUSE_MIN)
    }

    /// Returns the end of the dates around `at`, if their occurrence covers 24 hours or a calendar
    /// day. The search for that end stops at `horizon`.
    pub(super) fn pause_end(
        &self,
        intervals: &Intervals,
        at: Timestamp,
        horizon: Timestamp,
    ) -> Option<Timestamp> {
        let is_dated = |at| {
            let covers = |spec: &Spec| spec.has_dates() && spec.contains(at);
            self.during.is_empty() || self.specs(intervals).any(covers)
        };
        if !self.is_scheduled(intervals, at) || !is_dated(at) {
            return None;
        }
        let edges = |from| successors(Some(from), |edge| self.next_edge(intervals, *edge));
        let is_break = |edge: &Timestamp| !self.is_scheduled(intervals, *edge);
        // An earlier start makes no difference.
        let last_break =
            edges(at - PAUSE_MIN).take_while(|edge| *edge < at).filter(is_break).last();
        let start =
            last_break.map_or(Some(at - PAUSE_MIN), |edge| self.next_edge(intervals, edge))?;
        let horizon = horizon.max(at + PAUSE_MIN);
        let end = edges(at).find(|edge| *edge > horizon || is_break(edge)).unwrap_or(horizon);
        let mut locations = self.specs(intervals).filter_map(|spec| spec.location.as_ref());
        let is_pause = end.since(start) >= PAUSE_MIN
            || locations.any(|location| covers_calendar_day(location, start, end));
        is_pause.then(|| edges(at).find(|edge| *edge >= end || !is_dated(*edge)).unwrap_or(end))
    }

    /// Returns the rules of its time intervals.
    pub(super) fn specs<'a>(&'a self, intervals: &'a Intervals) -> impl Iterator<Item = &'a Spec> {
        let named = self.during.iter().filter_map(|name| intervals.get(name));
        named.flat_map(|interval| &interval.specs)
    }

    /// Returns whether the window is active, is between occurrences, or has passed `until`.
    pub fn state(&self, intervals: &Intervals, now: Timestamp) -> State {
        match self.until {
            _ if self.is_active(intervals, now) => State::Active,
            Some(until) if until <= now => State::Expired,
            _ => State::Pending,
        }
    }

    /// Returns the current occurrence, or else the next one within 400 days. Adjacent and
    /// overlapping ranges are one occurrence.
    pub fn occurrence(&self, intervals: &Intervals, now: Timestamp) -> Option<Occurrence> {
        let starts_at = match self.is_active(intervals, now) {
            true => None,
            false => Some(self.next_change(intervals, now)?),
        };
        let ends_at = self.next_change(intervals, starts_at.unwrap_or(now));
        Some(Occurrence { starts_at, ends_at })
    }

    /// Returns the window's entry in the `silencedBy` of an alert.
    pub fn id(&self) -> Id {
        Id(format!("{ID_PREFIX}{}", self.name).into())
    }

    /// Returns the first time after `at` at which the window may start or end.
    pub fn next_boundary(&self, intervals: &Intervals, at: Timestamp) -> Option<Timestamp> {
        let recent = (!self.grace.is_zero()).then(|| self.next_edge(intervals, at - self.grace));
        earliest(self.next_edge(intervals, at), recent.flatten().map(|edge| edge + self.grace))
    }

    fn next_edge(&self, intervals: &Intervals, at: Timestamp) -> Option<Timestamp> {
        if self.until.is_some_and(|until| until <= at) {
            return None;
        }
        let next = self.during.iter().filter_map(|name| intervals.next_boundary(name, at)).min();
        earliest(next, self.until).filter(|next| *next > at)
    }

    /// Returns a silence that has muted the same alerts until `ends_at`.
    pub fn as_ended_silence(&self, ends_at: Timestamp) -> Silence {
        Silence {
            id: self.id(),
            matcher_sets: [self.matchers.clone()].into(),
            starts_at: Timestamp::MIN,
            ends_at,
            updated_at: ends_at,
            created_by: Arc::default(),
            comment: self.comment.clone(),
            annotations: BTreeMap::new(),
        }
    }

    fn next_change(&self, intervals: &Intervals, from: Timestamp) -> Option<Timestamp> {
        let was_active = self.is_active(intervals, from);
        successors(Some(from), |at| self.next_boundary(intervals, *at))
            .take_while(|at| *at <= from + MAINTENANCE_HORIZON || Some(*at) == self.until)
            .find(|at| self.is_active(intervals, *at) != was_active)
    }
}

impl MaintenanceWindows {
    /// Indexes the windows by their matchers.
    pub fn new(windows: Vec<MaintenanceWindow>) -> Self {
        let index =
            windows.iter().map(|window| &window.matchers).enumerate().collect::<Lists>().into();
        Self { list: windows.into_iter().map(Arc::new).collect(), index, ..Self::default() }
    }

    /// Prolongs the windows for the alerts of heartbeats, so that a paused job has time to resume.
    pub fn prolong_for(&mut self, heartbeats: &Heartbeats) {
        for heartbeat in heartbeats.as_slice() {
            let (labels, grace) = (&heartbeat.alert_labels, heartbeat.grace());
            for at in self.index.matching(labels) {
                let window = &*self.list[at];
                self.graces.insert(labels.as_bytes().into(), grace);
                self.prolonged.entry((at, grace)).or_insert_with(|| {
                    let name = Matcher::new("alertname", Op::Equal, HEARTBEAT_ALERT);
                    let matchers =
                        Matchers::new(window.matchers.iter().cloned().chain(name).collect());
                    Arc::new(MaintenanceWindow { matchers, grace, ..window.clone() })
                });
            }
        }
    }

    /// Returns the windows and their copies for heartbeats.
    pub fn with_prolonged(&self) -> impl Iterator<Item = &Arc<MaintenanceWindow>> {
        self.list.iter().chain(self.prolonged.values())
    }

    /// Returns whether there are no windows.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Returns the windows in the order of the file.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<MaintenanceWindow>> {
        self.list.iter()
    }

    /// Returns the window that an entry of `silencedBy` refers to.
    pub fn by_id(&self, id: &Id) -> Option<&Arc<MaintenanceWindow>> {
        let name = id.0.strip_prefix(ID_PREFIX)?;
        self.list.iter().find(|window| *window.name == *name)
    }

    /// Returns the windows whose matchers a label set satisfies, active or not.
    pub fn matching<'a>(
        &'a self,
        labels: &Labels,
    ) -> impl Iterator<Item = &'a Arc<MaintenanceWindow>> + use<'a> {
        let grace = self.graces.get(labels.as_bytes()).copied();
        let prolonged = move |at| self.prolonged.get(&(at, grace?));
        let mut found = self.index.matching(labels);
        if !found.is_empty() && crate::page_label::is_page(labels) {
            found.clear();
        }
        found.into_iter().map(move |at| prolonged(at).unwrap_or(&self.list[at]))
    }
}

/// Returns whether a period has a whole day of a location, which daylight saving time can shorten.
fn covers_calendar_day(location: &Location, start: Timestamp, end: Timestamp) -> bool {
    const DAY: i64 = 86_400;
    let (utc, _) = start.parts();
    let today = (utc + location.offset_seconds(utc)).div_euclid(DAY);
    let midnight = |day: i64| first_instant(location, day * DAY);
    [today, today + 1].into_iter().any(|day| start <= midnight(day) && midnight(day + 1) <= end)
}

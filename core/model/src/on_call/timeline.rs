//! The four weeks of each schedule that the API, the web UI and campanactl show.

use alloc::{string::String, sync::Arc, vec::Vec};
use core::{ops::Range, time::Duration};

use campana_base::{
    json::Json,
    time::{Timestamp, rfc3339::utc_millis},
};

use super::{OnCallSchedule, Roster, Shift};
use crate::interval::Location;

/// The length of a timeline.
pub const TIMELINE: Duration = Duration::from_secs(28 * 86_400);

/// One schedule in the response to `GET /api/v2/schedules`.
#[derive(Debug)]
pub struct Listing {
    name: Arc<str>,
    location: Location,
    fallback: Arc<str>,
    on_call: Option<Arc<str>>,
    next: Option<Arc<str>>,
    /// Each `on_call` receiver, and the receiver that it selects.
    selections: Vec<(Arc<str>, Arc<str>)>,
    /// The absences of its members in the listed period.
    absences: Vec<(Arc<str>, Range<Timestamp>)>,
    /// The schedule's shifts in the listed period.
    pub shifts: Vec<Shift>,
    /// The periods between the shifts, each with the reason why nobody can be named.
    pub unknown: Vec<(Range<Timestamp>, &'static str)>,
}

impl<'a> Roster<'a> {
    /// Returns the shifts of the four weeks from a time.
    pub fn timeline(&self, schedule: &'a OnCallSchedule, at: Timestamp) -> Vec<Shift> {
        self.shifts(schedule, at..at + TIMELINE)
    }

    /// Returns the parts of the shifts that lie within a range.
    pub fn clipped_shifts(
        &self,
        schedule: &'a OnCallSchedule,
        range: Range<Timestamp>,
    ) -> Vec<Shift> {
        let mut shifts = self.shifts(schedule, range.clone());
        shifts.retain_mut(|shift| {
            shift.starts_at = shift.starts_at.max(range.start);
            shift.ends_at = shift.ends_at.min(range.end);
            shift.starts_at < shift.ends_at
        });
        shifts
    }

    /// Returns the response to `GET /api/v2/schedules` for a time.
    pub fn json(&self, at: Timestamp) -> String {
        Listing::json(self.schedules.iter().map(|schedule| {
            let mut listing = Listing::new(schedule);
            listing.select(*self, schedule, at);
            Listing { shifts: self.timeline(schedule, at), ..listing }
        }))
    }
}

impl Listing {
    /// Creates a listing without people and shifts.
    pub fn new(schedule: &OnCallSchedule) -> Self {
        Self {
            name: schedule.name.clone(),
            location: schedule.location.clone(),
            fallback: schedule.fallback.clone(),
            on_call: None,
            next: None,
            selections: Vec::new(),
            absences: Vec::new(),
            shifts: Vec::new(),
            unknown: Vec::new(),
        }
    }

    /// Sets whom the schedule selects at the start of the listing, and the absences as of then.
    pub fn select<'a>(&mut self, roster: Roster<'a>, schedule: &'a OnCallSchedule, at: Timestamp) {
        (self.location, self.fallback) = (schedule.location.clone(), schedule.fallback.clone());
        self.on_call = roster.on_call(schedule, at).cloned();
        self.next = roster.next(schedule, at).cloned();
        self.absences = schedule.absences.within(at..at + TIMELINE);
        let targets = roster.schedules.targets.iter();
        let own = targets.filter(|(_, target)| target.schedule == schedule.name);
        let selection =
            |name: &Arc<str>| Some((name.clone(), roster.selected(name, at).next()?.clone()));
        self.selections = own.filter_map(|(name, _)| selection(name)).collect();
    }

    /// Returns the listings as a JSON array.
    pub fn json(all: impl IntoIterator<Item = Self>) -> String {
        let mut json = Json::default();
        json.list(all, |json, listing| json.object(|json| listing.write(json)));
        json.text
    }

    fn write(&self, json: &mut Json) {
        let known = self.shifts.iter().map(|shift| (shift.starts_at..shift.ends_at, Ok(shift)));
        let unknown = self.unknown.iter().map(|(period, cause)| (period.clone(), Err(*cause)));
        let mut rows = Vec::from_iter(known.chain(unknown));
        rows.sort_by_key(|(period, _)| period.start);

        json.text("name", &self.name);
        json.text("location", self.location.name());
        json.text("fallback", &self.fallback);
        self.on_call.iter().for_each(|name| json.text("onCall", name));
        self.next.iter().for_each(|name| json.text("next", name));
        if let Some((_, Err(cause))) = rows.first() {
            json.text("unknown", cause);
        }
        json.key("receivers");
        json.list(&self.selections, |json, (name, selected)| {
            json.object(|json| {
                json.text("name", name);
                json.text("selects", selected);
            });
        });
        if !self.absences.is_empty() {
            json.key("absences");
            json.list(&self.absences, |json, (person, period)| {
                json.object(|json| {
                    json.text("person", person);
                    json.text("startsAt", &utc_millis(period.start));
                    json.text("endsAt", &utc_millis(period.end));
                });
            });
        }
        json.key("shifts");
        json.list(rows, |json, (period, shift)| json.object(|json| write_row(json, period, shift)));
    }
}

fn write_row(json: &mut Json, period: Range<Timestamp>, shift: Result<&Shift, &str>) {
    if let Ok(Shift { person: Some(name), .. }) = shift {
        json.text("person", name);
    }
    json.text("startsAt", &utc_millis(period.start));
    json.text("endsAt", &utc_millis(period.end));
    match shift {
        Ok(shift) => {
            shift.override_id.iter().for_each(|id| json.text("overrideID", id));
            shift.away.iter().for_each(|name| json.text("away", name));
        }
        Err(cause) => json.text("unknown", cause),
    }
}

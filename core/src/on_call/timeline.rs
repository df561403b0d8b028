//! The four weeks of each schedule that the API, the web UI and campanactl show.

use alloc::{string::String, vec::Vec};
use core::time::Duration;

use super::{OnCallSchedule, Roster, Shift};
use crate::{
    time::{Timestamp, rfc3339::utc_millis},
    wire::json::Json,
};

/// The length of a timeline.
pub(crate) const TIMELINE: Duration = Duration::from_secs(28 * 86_400);

impl<'a> Roster<'a> {
    /// Returns the shifts of the four weeks from a time.
    pub(crate) fn timeline(&self, schedule: &'a OnCallSchedule, at: Timestamp) -> Vec<Shift> {
        self.shifts(schedule, at..at + TIMELINE)
    }

    /// Returns the response to `GET /api/v2/schedules` for a time.
    #[doc(hidden)]
    pub fn json(&self, at: Timestamp) -> String {
        let mut json = Json::default();
        json.list(self.schedules.iter(), |json, schedule| {
            json.object(|json| {
                json.text("name", &schedule.name);
                json.text("location", schedule.location.name());
                json.text("fallback", &schedule.fallback);
                self.on_call(schedule, at).inspect(|it| json.text("onCall", it));
                self.next(schedule, at).inspect(|it| json.text("next", it));
                json.key("receivers");
                let own = self.schedules.targets.iter().filter(|it| it.1.schedule == schedule.name);
                json.list(own, |json, (name, _)| {
                    json.object(|json| {
                        json.text("name", name);
                        self.selected(name, at).next().inspect(|it| json.text("selects", it));
                    });
                });
                json.key("shifts");
                json.list(self.timeline(schedule, at), write);
            });
        });
        json.text
    }
}

fn write(json: &mut Json, shift: Shift) {
    json.object(|json| {
        shift.person.inspect(|it| json.text("person", it));
        json.text("startsAt", &utc_millis(shift.starts_at));
        json.text("endsAt", &utc_millis(shift.ends_at));
        shift.override_id.inspect(|it| json.text("overrideID", it));
    });
}

//! The queries of schedules, their calendars and their overrides.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_base::{
    json::Json,
    time::{Timestamp, rfc3339::utc_millis},
};
use campana_model::on_call::{
    OverrideError, parse_shift_time,
    timeline::{Listing, TIMELINE},
    warnings::utc_seconds,
};
use campana_snapshot::View;
use campana_storage::history::{HISTORY_WAIT, HistoryFilter, StoredHistory};

use super::{Response, params::Params};

/// A query about schedules.
#[derive(Clone, Debug)]
pub(super) enum ScheduleQuery {
    /// The timelines from a time, or from now.
    Timelines(Option<Timestamp>),
    Calendar {
        schedule: String,
        person: Option<String>,
    },
    Overrides {
        with_expired: bool,
    },
}

impl ScheduleQuery {
    pub(super) fn timelines(params: &Params) -> Result<Self, Response> {
        // 2200-01-01, which leaves room for the last shift within the range of timestamps.
        let valid = Timestamp::EPOCH..Timestamp::from_parts(7_258_118_400, 0);
        let read = |text| {
            parse_shift_time(text, "UTC").ok().filter(|it| valid.contains(it)).ok_or_else(|| {
                let text = "at in query must be an RFC 3339 timestamp from 1970 to 2199";
                Response::error(422, 601, text)
            })
        };
        params.all("at").last().map(read).transpose().map(Self::Timelines)
    }

    /// Returns the earliest time for which history files are needed, if any are.
    pub(super) fn since(&self, now: Timestamp) -> Option<Timestamp> {
        if let Self::Timelines(at) = self { at.filter(|at| *at < now) } else { None }
    }

    pub(super) fn respond(&self, stored: &StoredHistory, view: &View, now: Timestamp) -> Response {
        // History lacks the last moments.
        let present = now - HISTORY_WAIT;
        match self {
            Self::Timelines(Some(at)) if *at < present => past(stored, view, *at, present),
            Self::Timelines(at) => Response::json(200, view.roster().json(at.unwrap_or(now))),
            Self::Calendar { schedule, person } => calendar(view, now, schedule, person.as_deref())
                .unwrap_or_else(|error| Response::message(404, &error.to_string())),
            Self::Overrides { with_expired } => overrides(view, now, *with_expired),
        }
    }
}

fn past(stored: &StoredHistory, view: &View, at: Timestamp, present: Timestamp) -> Response {
    let without_alerts = HistoryFilter {
        since: at,
        until: Some(at + TIMELINE),
        fingerprint: Some(0),
        ..HistoryFilter::default()
    };
    let listings = view.past_listings(&stored.read(&without_alerts), at, present);
    Response::json(200, Listing::json(listings))
}

fn calendar(
    view: &View,
    now: Timestamp,
    name: &str,
    person: Option<&str>,
) -> Result<Response, OverrideError> {
    let schedules = &view.config.extensions().schedules;
    let schedule =
        schedules.get(name).ok_or_else(|| OverrideError::UnknownSchedule(name.into()))?;
    person.map_or(Ok(()), |it| schedules.check_person(schedule, it))?;
    let response = Response::empty(200)
        .header("Content-Type", "text/calendar; charset=utf-8")
        .header("Content-Disposition", format!("attachment; filename=\"{name}.ics\""))
        .body(view.roster().calendar(schedule, person, now));
    Ok(Response { compressible: true, ..response })
}

fn overrides(view: &View, now: Timestamp, with_expired: bool) -> Response {
    let all = view.overrides().iter().filter(|it| with_expired || now < it.ends_at);
    let (mut all, mut json) = (Vec::from_iter(all), Json::default());
    all.sort_by_key(|it| (it.starts_at, it.created_at));
    let overlaps = view.roster().overlaps(now);
    json.list(all, |json, it| {
        let (defect, overlap) = (view.roster().defect(it), overlaps.get(&*it.id));
        let state = match defect {
            _ if it.ends_at <= now => "expired",
            Some(_) => "ignored",
            None if overlap.is_some_and(|overlap| overlap.is_covered) => "covered",
            None if it.is_active(now) => "active",
            None => "pending",
        };
        json.object(|json| {
            json.text("id", &it.id);
            json.text("schedule", &it.schedule);
            json.text("person", &it.person);
            json.text("startsAt", &utc_millis(it.starts_at));
            json.text("endsAt", &utc_millis(it.ends_at));
            json.text("createdBy", &it.created_by);
            json.text("createdAt", &utc_millis(it.created_at));
            json.text("state", state);
            defect.inspect(|it| json.text("warning", &it.to_string()));
            if let Some(overlap) = overlap
                && let Some(warning) = overlap.describe(&utc_seconds)
            {
                json.text("warning", &warning);
                json.texts("covers", overlap.covers.iter().map(|other| &*other.id));
                json.texts("coveredBy", overlap.covered_by.iter().map(|other| &*other.id));
                if let Some((_, period)) = &overlap.away {
                    json.key("away");
                    json.object(|json| {
                        json.text("startsAt", &utc_millis(period.start));
                        json.text("endsAt", &utc_millis(period.end));
                    });
                }
            }
        });
    });
    Response::json(200, json.text)
}

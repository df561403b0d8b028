//! The commands `schedule show`, `override`, `overrides` and `end`.

use std::collections::{BTreeMap, btree_map::Entry};

use campana_core::time::{Stamp, Timestamp, rfc3339::utc_millis, zone::LocalZone};
use campana_model::on_call::{OverrideError, Overrides, parse_shift_time};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::{
    address::segment,
    client::{Client, Query},
    configuration::{self, EXTENSIONS_FILE},
    model::{ApiTime, to_json},
    server::connect,
    session::{Failure, OutputFormat, Session, now, print},
    silence,
    tabs::{align, row},
};

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Schedule {
    name: String,
    location: String,
    fallback: String,
    on_call: Option<String>,
    next: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    unknown: Option<String>,
    receivers: Vec<Selection>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    absences: Vec<Absence>,
    shifts: Vec<Shift>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Selection {
    name: String,
    selects: String,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Shift {
    person: Option<String>,
    starts_at: ApiTime,
    ends_at: ApiTime,
    #[serde(rename = "overrideID")]
    override_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    away: Option<String>,
    /// Why history does not say who was on call.
    #[serde(skip_serializing_if = "Option::is_none")]
    unknown: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Override {
    id: String,
    schedule: String,
    person: String,
    starts_at: ApiTime,
    ends_at: ApiTime,
    created_by: String,
    created_at: ApiTime,
    state: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    warning: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    covers: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    covered_by: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    away: Option<Absence>,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Absence {
    /// An override has its person beside this.
    #[serde(skip_serializing_if = "Option::is_none")]
    person: Option<String>,
    starts_at: ApiTime,
    ends_at: ApiTime,
}

#[derive(Deserialize)]
struct Posted {
    #[serde(rename = "overrideID")]
    id: String,
}

/// Shows who is on call, and the shifts of four weeks.
pub(crate) fn show(session: &Session) -> Result<(), Failure> {
    let is_offline = session.optional("config.file").or(session.optional(EXTENSIONS_FILE));
    let config = is_offline.map(|_| configuration::load(session)).transpose()?;
    let load = |at: Option<Timestamp>| match &config {
        Some(config) => {
            let json = config.roster(&Overrides::default()).json(at.unwrap_or_else(now));
            Ok(serde_json::from_str(&json).expect("core writes the format of the API"))
        }
        None => fetch(&Client::new(session)?, at),
    };
    let mut all = select(load(None)?, session.values())?;
    // A time in the past makes the server read history, so each is requested once.
    let mut by_time = BTreeMap::new();
    for schedule in &mut all {
        let Some(at) = time(session, "at", schedule)? else { continue };
        let listed = match by_time.entry(at) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(missing) => missing.insert(load(Some(at))?),
        };
        *schedule = select(listed.clone(), std::slice::from_ref(&schedule.name))?.remove(0);
    }
    if session.output_format() == OutputFormat::Json {
        return print(&to_json(&all));
    }
    if all.is_empty() {
        return print("No schedules. They are defined in the file of --config.extensions-file.\n");
    }
    if config.is_some() {
        session.hint("The files have no overrides, so the server may page somebody else.");
    }
    print(&all.iter().map(describe).collect::<Vec<_>>().join("\n"))
}

/// Creates an override and prints its ID.
pub(crate) fn add_override(session: &Session) -> Result<(), Failure> {
    let [name, person] = session.values() else {
        return Err("give a schedule and a person: schedule override SCHEDULE PERSON".to_owned());
    };
    // A default duration in the tool's configuration file is meant for silences.
    let duration = session.line.given.get("duration").and_then(|it| it.last());
    if duration.is_some() == session.optional("end").is_some() {
        return Err("an override needs one end; give either --duration or --end".to_owned());
    }
    let client = connect(session)?;
    let schedule = select(fetch(&client, None)?, std::slice::from_ref(name))?.remove(0);
    let body = json!({
        "schedule": name,
        "person": person,
        "createdBy": session.optional("author").map_or_else(silence::user, str::to_owned),
        "startsAt": time(session, "start", &schedule)?.map(utc_millis),
        "endsAt": time(session, "end", &schedule)?.map(utc_millis),
        "duration": duration,
    });
    let posted: Posted = client.post("/overrides", &body.to_string())?.json("POST /overrides")?;
    print(&format!("{}\n", posted.id))?;
    // The override exists, so a failure from here on must not make a script create it again.
    match client.get("/overrides").and_then(|list| list.json::<Vec<Override>>("GET /overrides")) {
        Ok(all) => warn_of_conflicts(session, &all, &posted.id, &schedule.location),
        Err(error) => {
            session.warn(format_args!("it may overlap other overrides or an absence: {error}"))
        }
    }
    Ok(())
}

/// Warns if the person of the override with this ID is away, and of each override that it covers.
fn warn_of_conflicts(session: &Session, all: &[Override], id: &str, zone: &str) {
    let Some(own) = all.iter().find(|own| own.id == id) else { return };
    if let Some(away) = &own.away {
        let [start, end] = [away.starts_at, away.ends_at].map(|at| local(at, zone));
        let person = &own.person;
        session.warn(format_args!(
            "{person} is away from {start} until {end}, and is paged all the same"
        ));
    }
    for other in all.iter().filter(|other| own.covers.contains(&other.id)) {
        let extent = if other.state == "covered" { "covers" } else { "partly covers" };
        let [start, end] = [other.starts_at, other.ends_at].map(|at| local(at, zone));
        session.warn(format_args!(
            "this {extent} the override of {} from {start} until {end} ({})",
            other.person, other.id
        ));
    }
}

/// Lists overrides.
pub(crate) fn overrides(session: &Session) -> Result<(), Failure> {
    let (client, names) = (connect(session)?, session.values());
    let schedules = select(fetch(&client, None)?, names)?;
    let response = client.get(&format!("/overrides?expired={}", session.switch("expired")))?;
    let mut all: Vec<Override> = response.json("GET /overrides")?;
    all.retain(|it| names.is_empty() || names.contains(&it.schedule));
    if session.switch("quiet") {
        return print(&all.iter().map(|it| format!("{}\n", it.id)).collect::<String>());
    }
    if session.output_format() == OutputFormat::Json {
        return print(&to_json(&all));
    }
    let mut text = "ID\tSchedule\tPerson\tStarts At\tEnds At\tCreated By\tState\n".to_owned();
    for it in all {
        let schedule = schedules.iter().find(|schedule| schedule.name == it.schedule);
        let zone = schedule.map_or("UTC", |it| &it.location);
        let [start, end] = [it.starts_at, it.ends_at].map(|at| local(at, zone));
        let state = match it.warning {
            Some(warning) => format!("{} ({warning})", it.state),
            None => it.state,
        };
        text += &row(&[&it.id, &it.schedule, &it.person, &start, &end, &it.created_by, &state]);
    }
    print(&align(&text))
}

/// Ends overrides.
pub(crate) fn end(session: &Session) -> Result<(), Failure> {
    if session.values().is_empty() {
        return Err("no override IDs specified; `schedule overrides` lists them".to_owned());
    }
    let client = connect(session)?;
    session.values().iter().try_for_each(|id| {
        let response = client.delete(&format!("/overrides/{}", segment(id)))?;
        match response.status {
            404 | 422 => Err(format!("no override has the ID {id:?}; see `schedule overrides`")),
            _ => response.check("DELETE /overrides/{id}"),
        }
    })
}

/// Returns the receivers that the `on_call` key of a receiver selects on a server now.
pub(crate) fn selected(client: &Client, receiver: &str) -> Result<Vec<String>, Failure> {
    let response = client.get("/schedules")?;
    // A user can have the permission to test their own receiver without that to read.
    let schedules: Vec<Schedule> = match response.status {
        403 | 404 => Vec::new(),
        _ => response.json("GET /schedules")?,
    };
    let all = Vec::from_iter(schedules.iter().flat_map(|it| &it.receivers));
    let select = |name: &str| Some(all.iter().find(|it| it.name == name)?.selects.clone());
    Ok(std::iter::successors(select(receiver), |it| select(it)).take(all.len()).collect())
}

fn fetch(client: &Client, at: Option<Timestamp>) -> Result<Vec<Schedule>, Failure> {
    let mut query = Query::default();
    at.inspect(|at| query.push("at", &utc_millis(*at)));
    let response = client.get(&format!("/schedules{query}"))?;
    if response.status == 404 {
        return Err("the server does not support schedules (status 404): check \
                    --alertmanager.url, or upgrade it"
            .to_owned());
    }
    response.json("GET /schedules")
}

/// Keeps the named schedules, or all if there are no names.
fn select(mut all: Vec<Schedule>, names: &[String]) -> Result<Vec<Schedule>, Failure> {
    if let Some(name) = names.iter().find(|name| all.iter().all(|it| it.name != **name)) {
        return Err(OverrideError::UnknownSchedule(name.as_str().into()).to_string());
    }
    all.retain(|it| names.is_empty() || names.contains(&it.name));
    Ok(all)
}

/// Reads a flag. A time without an offset is on the clock of the schedule.
fn time(session: &Session, flag: &str, schedule: &Schedule) -> Result<Option<Timestamp>, Failure> {
    let time = session.optional(flag).map(|text| parse_shift_time(text, &schedule.location));
    time.transpose().map_err(|error| format!("--{flag}: {error}"))
}

fn describe(schedule: &Schedule) -> String {
    let Schedule { name, location, fallback, on_call, next, unknown, shifts, .. } = schedule;
    let who = |person: &Option<String>, unknown: &Option<String>| match (person, unknown) {
        (_, Some(cause)) => format!("unknown ({cause})"),
        (Some(person), None) => person.clone(),
        (None, None) => format!("{fallback} (fallback)"),
    };
    let mut text = row(&[&format!("Schedule {name} ({location})")])
        + &row(&[&format!("On call: {}", who(on_call, unknown))])
        + &row(&[&format!("Next: {}", who(next, unknown))])
        + "\nStarts At\tEnds At\tPerson\n";
    for shift in shifts {
        let [start, end] = [shift.starts_at, shift.ends_at].map(|at| local(at, location));
        let source = shift.override_id.as_ref().map(|id| format!(" (override {id})"));
        let source = source.or(shift.away.as_ref().map(|name| format!(" ({name} is away)")));
        let person = who(&shift.person, &shift.unknown) + &source.unwrap_or_default();
        text += &row(&[&start, &end, &person]);
    }
    if !schedule.absences.is_empty() {
        text += "\nAway From\tUntil\tPerson\n";
    }
    for Absence { person, starts_at, ends_at } in &schedule.absences {
        let [start, end] = [starts_at, ends_at].map(|at| local(*at, location));
        text += &row(&[&start, &end, person.as_deref().unwrap_or_default()]);
    }
    align(&text)
}

fn local(ApiTime(Stamp { at, .. }): ApiTime, zone: &str) -> String {
    let offset_minutes = LocalZone::parse(zone).unwrap_or_default().offset_minutes(at);
    ApiTime(Stamp { at, offset_minutes }).format("Mon 2006-01-02 15:04 -07:00")
}

//! The command `report`: the noise or the shifts of a period.

use std::path::Path;

use campana_config::Config;
use campana_core::{
    simulation::past::read_recorded_config,
    time::{Timestamp, rfc3339::utc_millis, zone::LocalZone},
};
use campana_host::zone;
use campana_snapshot::noise::{Clock, Report, ShiftReport, needed_since};
use campana_storage::history::{EventKind, GapCause, RecordedHistory, Text};
use serde::Deserialize;

use crate::{
    client::{Client, Query},
    history::{SHOWN_MAX, read_period, time_flag_in},
    session::{Failure, OutputFormat, Session, now, print},
    tabs::align,
    whoami::is_restricted,
};

/// The caveats of a report in JSON.
#[derive(Deserialize)]
struct Notes {
    notes: Vec<String>,
}

/// Prints the report.
pub(crate) fn report(session: &Session) -> Result<(), Failure> {
    let mark = match (session.switch("bom"), session.switch("csv")) {
        (false, _) => "",
        (true, true) => "\u{feff}",
        (true, false) => return Err("--bom needs --csv".to_owned()),
    };
    print(&format!("{mark}{}", render(session)?))
}

/// Returns the report in the format of the flags.
fn render(session: &Session) -> Result<String, Failure> {
    let zone = match session.optional("timezone") {
        Some(name) => LocalZone::parse(name)
            .ok_or_else(|| format!("--timezone: {name:?} is not a time zone such as Asia/Tokyo"))?,
        None => zone::local()?,
    };
    let time = |flag| time_flag_in(session, flag, &|| Ok(zone.clone()));
    let (start, since) = (now(), time("since")?.unwrap_or_default());
    let until = time("until")?.map_or(start, |until| until.min(start));
    if since >= until {
        return Err("--since must be before --until and in the past".to_owned());
    }
    let members = members(session)?;
    if let [session] = &members[..]
        && session.optional("history").is_none()
    {
        let client = Client::new(session)?;
        if is_restricted(&client) {
            return from_server(session, &client, (since, until), &zone);
        }
    }
    let lists_shifts = session.switch("shifts");
    let earliest = if lists_shifts { since } else { needed_since(since, until) };
    let read = |member| read_period(member, earliest, Some(until));
    let histories = members.iter().map(read).collect::<Result<Vec<_>, _>>()?;
    // The routes are those of the first member whose records reach furthest.
    let last_gap = |history: &&RecordedHistory| {
        let gap = history.gaps(since, until).pop().filter(|gap| gap.until == until);
        gap.map(|gap| gap.until.since(gap.from))
    };
    let latest = histories.iter().min_by_key(last_gap).expect("there is at least one member");
    let (config, clock) = (config_at(latest, until)?, Clock::Zone(zone));
    let no_record = || {
        let fix = match latest.gaps(since, until).last().map(|gap| gap.cause) {
            Some(GapCause::BeforeFirst | GapCause::Deleted) => {
                "it begins later, so use a later --until"
            }
            _ => "use an earlier --since",
        };
        format!("history has no record of this period; {fix}")
    };
    if lists_shifts {
        let report = ShiftReport::new(&histories, since..until, &clock, config.as_ref());
        report.is_covered().ok_or_else(no_record)?;
        return Ok(match session.output_format() {
            _ if session.switch("csv") => {
                report.notes().iter().for_each(|note| session.warn(note));
                report.csv()
            }
            OutputFormat::Json => report.json() + "\n",
            OutputFormat::Simple | OutputFormat::Extended => align(&report.text()),
        });
    }
    let report = Report::of_members(&histories, (since, until), &clock, config.as_ref());
    report.is_covered().ok_or_else(no_record)?;
    Ok(match session.output_format() {
        _ if session.switch("csv") => report.csv(),
        OutputFormat::Json => report.json() + "\n",
        OutputFormat::Simple => align(&report.text(SHOWN_MAX)),
        OutputFormat::Extended => align(&report.text(usize::MAX)),
    })
}

/// Returns an invocation for each history to read: those of the arguments, or else of the flags.
fn members(session: &Session) -> Result<Vec<Session>, Failure> {
    if session.values().is_empty() {
        return Ok(vec![session.clone()]);
    }
    if session.optional("history").is_some() {
        return Err("--history cannot be combined with members; pass its path as one".to_owned());
    }
    let member = |source: &String| match source {
        url if url.contains("://") => Ok(session.with_flag("alertmanager.url", url)),
        path if Path::new(path).exists() => Ok(session.with_flag("history", path)),
        _ => Err("a member is neither a URL nor an existing data directory or bundle; write a \
                  URL with its scheme, such as http://campana-1:9093"
            .to_owned()),
    };
    session.values().iter().map(member).collect()
}

/// Returns the report as the server computes it, for a client that may not download history files.
fn from_server(
    session: &Session,
    client: &Client,
    (since, until): (Timestamp, Timestamp),
    zone: &LocalZone,
) -> Result<String, Failure> {
    let fetch = |format, limit: usize| {
        let mut query = Query::default();
        query.push("since", &utc_millis(since));
        query.push("until", &utc_millis(until));
        query.push("timezone", zone.text().unwrap_or("UTC"));
        query.push("format", format);
        let resource = if session.switch("shifts") {
            "shifts"
        } else {
            query.push("limit", &limit.to_string());
            "report"
        };
        let body = client.download(&format!("/history/{resource}{query}"));
        body.map(String::from_utf8_lossy_owned)
    };
    // A table of shifts has no place for the notes.
    if session.switch("shifts") && session.switch("csv") {
        let Notes { notes } = serde_json::from_str(&fetch("json", usize::MAX)?)
            .map_err(|error| format!("cannot read the server's report: {error}"))?;
        notes.iter().for_each(|note| session.warn(note));
    }
    Ok(match session.output_format() {
        _ if session.switch("csv") => fetch("csv", usize::MAX)?,
        OutputFormat::Json => fetch("json", usize::MAX)?.trim_end().to_owned() + "\n",
        OutputFormat::Simple => align(&fetch("text", SHOWN_MAX)?),
        OutputFormat::Extended => align(&fetch("text", usize::MAX)?),
    })
}

/// Returns the configuration that was active at a time.
fn config_at(history: &RecordedHistory, time: Timestamp) -> Result<Option<Config>, Failure> {
    let (mut config, mut flags) = (None, Text::default());
    for event in history.events().iter().filter(|event| event.at <= time) {
        match event.kind {
            EventKind::Config(_, text) => config = Some((text, flags)),
            EventKind::Run(_, text, _) => flags = text,
            _ => {}
        }
    }
    let read = |(text, flags)| read_recorded_config(&history.text(text), &history.text(flags));
    config.map(read).transpose().map_err(|e| format!("the recorded configuration is invalid: {e}"))
}

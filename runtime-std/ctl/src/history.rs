//! What happened: the commands `history`, `bundle` and `replay`. The past comes from the
//! server, or from a folder or a bundle; all questions are answered here.

use std::{fs, io::Write as _, path::Path};

use campana_core::{
    cli::Options,
    foresee::{compare::verify, excerpt::excerpt, past::replay},
    history::{Asked, Course, End, Event, Life, Past, What, bundle, course, event_json},
    label::{Labels, Regex},
    limits::SAME_TIME,
    time::{Stamp, Timestamp, duration, rfc3339::parse_rfc3339},
    wire::json::{Escape, Json},
};
use campana_host::history;

use crate::{
    client::{Client, Query},
    model::When,
    session::{Failure, Form, Session, now, print},
    source,
    tabs::align,
    words,
};

/// Alerts of a comparison that are shown.
pub(crate) const SHOWN_MAX: usize = 50;

/// Reads a moment: a time, or a span before now.
pub(crate) fn moment(session: &Session, flag: &str) -> Result<Option<Timestamp>, Failure> {
    let Some(text) = session.optional(flag) else { return Ok(None) };
    if let Ok(at) = parse_rfc3339(text) {
        return Ok(Some(at.at));
    }
    let span = duration::parse_prometheus(text);
    let span = span.map_err(|_| {
        format!(
            "--{flag}: {text:?} is no span such as 24h and no time such as 2026-01-31T18:00:00Z"
        )
    })?;
    Ok(Some(now() - span))
}

/// Returns the files of history from a time on: of `--history`, or of the server.
fn files(session: &Session, since: Timestamp) -> Result<Vec<(String, Vec<u8>)>, Failure> {
    let Some(path) = session.optional("history") else {
        let mut query = Query::default();
        query.push("since", &When(Stamp::utc(since)).text());
        let bytes = Client::new(session)?.download(&format!("/history/files{query}"))?;
        return bundle::unpack(&bytes).map_err(|e| format!("the history of the server: {e}"));
    };
    let folder = Path::new(path);
    let files = if folder.is_dir() {
        history::read(folder, since).map_err(|e| format!("{path}: {e}"))?
    } else {
        bundle::unpack(&source::read(path)?).map_err(|e| format!("{path}: {e}"))?
    };
    if files.is_empty() {
        return Err(format!("{path}: there is no history in it"));
    }
    Ok(files)
}

/// Reads the past, and says what of it cannot be read.
pub(crate) fn past(session: &Session, since: Timestamp) -> Result<Past, Failure> {
    let past = Past::read(files(session, since)?);
    past.problems.iter().for_each(|problem| session.warn(problem));
    Ok(past)
}

/// The events that the flags and values ask for.
pub(crate) fn asked(session: &Session) -> Result<Asked, Failure> {
    let texts = words::matcher_texts(session)?;
    let matchers = texts.iter().map(|text| session.matcher(text)).collect::<Result<_, _>>()?;
    // Where it makes no sense there is no such flag.
    let receiver = session.line.given.get("receiver").and_then(|values| values.last());
    let receiver = receiver
        .filter(|pattern| !pattern.is_empty())
        .map(|pattern| Regex::anchored(pattern).map_err(|e| format!("--receiver: {e}")));
    Ok(Asked {
        since: moment(session, "since")?.unwrap_or_default(),
        until: moment(session, "until")?,
        matchers,
        receiver: receiver.transpose()?,
        limit: usize::MAX,
        ..Asked::default()
    })
}

/// Shows what happened as a timeline.
pub(crate) fn show(session: &Session) -> Result<(), Failure> {
    let asked = asked(session)?;
    let past = past(session, asked.since)?;
    let events = past.select(&asked);
    if session.form() == Form::Json {
        return print(&lines(&past, &events));
    }
    let layout = session.text("date.format");
    let line = |event: &&Event| {
        let at = Timestamp::from_nanos(event.at.saturating_mul(1000));
        let (what, more) = describe(&past, event);
        format!("{}\t{what}\t{more}\n", When(Stamp::utc(at)).format(layout))
    };
    if events.is_empty() {
        let first = past.events.first().map(|it| Timestamp::from_nanos(it.at.saturating_mul(1000)));
        let begins = first
            .filter(|first| *first > asked.since)
            .map(|first| format!("; history begins at {}", When(Stamp::utc(first)).format(layout)));
        return print(&format!("no such event is recorded{}\n", begins.unwrap_or_default()));
    }
    print(&align(&events.iter().map(line).collect::<String>()))
}

/// Writes what happened as lines of JSON.
pub(crate) fn export(session: &Session) -> Result<(), Failure> {
    let asked = asked(session)?;
    let past = past(session, asked.since)?;
    print(&lines(&past, &past.select(&asked)))
}

fn lines(past: &Past, events: &[&Event]) -> String {
    let mut out = String::new();
    for event in events {
        let mut json = Json::new(Escape::Separators);
        event_json(&mut json, past, event);
        out += &json.text;
        out.push('\n');
    }
    out
}

/// Returns the name of an alert and what else it is labelled with.
fn name(labels: &Labels) -> String {
    let others = labels.iter().filter(|(name, _)| *name != "alertname");
    let others: Vec<String> = others.map(|(name, value)| format!("{name}={value}")).collect();
    let name = labels.get("alertname").unwrap_or("(no name)");
    if others.is_empty() { name.to_owned() } else { format!("{name} {}", others.join(" ")) }
}

/// Says in a word and a line what happened.
fn describe(past: &Past, event: &Event) -> (&'static str, String) {
    let alert = |id: u32| name(&past.alerts[id as usize].0);
    match event.what {
        What::Fires { alert: id, .. } => ("FIRING", alert(id)),
        What::Ends { alert: id, how: End::Silent, .. } => {
            ("resolved", format!("{} (its sender fell silent)", alert(id)))
        }
        What::Ends { alert: id, .. } => ("resolved", alert(id)),
        What::Told(place) => {
            let told = &past.told[place as usize];
            let whom = format!("{} {}", past.text(told.receiver), past.text(told.integration));
            let alerts = past.told_alerts(told);
            let firing = alerts.iter().filter(|(_, resolved)| !resolved).count();
            let first = alerts.first().map_or(String::new(), |(id, _)| alert(*id));
            let more = match alerts.len() {
                0 | 1 => first,
                count => format!("{first} and {} more", count - 1),
            };
            let state = if firing == 0 { "resolved" } else { "firing" };
            if !told.error.is_empty() {
                return ("NOT TOLD", format!("{whom}: {state} {more}: {}", past.text(told.error)));
            }
            let reason = match told.attempts {
                0 => "by another member".into(),
                _ => past.text(told.reason),
            };
            ("told", format!("{whom}: {state} {more} ({reason})"))
        }
        What::Silence(place, _) => {
            let silence = &past.silences[place as usize];
            let matchers = silence.matcher_sets.iter().flat_map(|set| set.as_slice());
            let matchers: Vec<String> = matchers.map(ToString::to_string).collect();
            let who = &silence.created_by;
            ("silence", format!("{} by {who}: {}", matchers.join(" "), silence.comment))
        }
        What::Config(hash, _) => ("configuration", format!("{hash:016x}")),
        What::Member(name, true) => ("joined", past.text(name).into_owned()),
        What::Member(name, false) => ("left", past.text(name).into_owned()),
        What::Run(version, _, Life::Starts | Life::GoesOn) => {
            ("start", past.text(version).into_owned())
        }
        What::Run(version, _, Life::Stops) => ("stop", past.text(version).into_owned()),
        What::Clock(_) | What::Whole(_) => ("", String::new()),
    }
}

/// Writes the history since a time into one file.
pub(crate) fn bundle(session: &Session) -> Result<(), Failure> {
    let since = moment(session, "since")?.unwrap_or_default();
    let [path] = session.values() else { return Err("into which file?".to_owned()) };
    let files = excerpt(&past(session, since)?, since, &options())?;
    let bytes = bundle::pack(&files);
    fs::write(path, &bytes).map_err(|e| format!("{path}: {e}"))?;
    print(&format!(
        "{path}: {} bytes. It holds labels, annotations, silences with their authors and comments, \
         routes and the names of receivers; read it before you give it away.\n",
        bytes.len()
    ))
}

/// The options that decide who is told what, as they were.
pub(crate) fn options() -> Options {
    Options { config_file: Some("then.yml".to_owned()), ..Options::default() }
}

pub(crate) fn course_of(
    past: &Past,
    since: Timestamp,
    until: Timestamp,
) -> Result<Course, Failure> {
    course(past, since, until).ok_or_else(|| "the history has no beginning".to_owned())
}

/// Shows on a terminal how much of a replay is done, from 0 to 1.
pub(crate) fn show_progress(session: &Session, done: f64) {
    if session.colours {
        write!(std::io::stderr(), "\r{:3.0} %\r", done * 100.0).ok();
    }
}

fn run(session: &Session, course: &Course) -> Result<Past, Failure> {
    replay(course, None, &options(), |done| show_progress(session, done))
        .map_err(|error| format!("a configuration of then cannot be read: {error}"))
}

/// Plays history again, and says whether the same was told.
pub(crate) fn play(session: &Session) -> Result<(), Failure> {
    let since = moment(session, "since")?.unwrap_or_default();
    let until = moment(session, "until")?.unwrap_or_else(now);
    let past = past(session, since)?;
    let course = course_of(&past, since, until)?;
    let replayed = run(session, &course)?;
    let span = (course.begins.max(since), course.ends);
    let verdict = verify(&past, &replayed, span, SAME_TIME);
    let mut out = format!(
        "{} notifications, {} of them the same in the replay\n",
        verdict.told, verdict.same
    );
    verdict.differences.iter().take(SHOWN_MAX).for_each(|line| out += &format!("{line}\n"));
    print(&out)?;
    match verdict.differences.len() {
        0 => Ok(()),
        count => Err(format!("the replay differs in {count} notifications")),
    }
}

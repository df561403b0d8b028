//! The commands `history`, `bundle` and `replay`. History comes from the server, a data directory
//! or a bundle, and is evaluated here.

mod current;
mod timeline;

use std::{collections::BTreeSet, fs, io::Write as _, path::Path, time::Duration};

use campana_base::{
    json::{Escape, Json},
    text::export::for_terminal,
};
use campana_core::{
    label::Regex,
    simulation::{
        compare::{REPLAY_TOLERANCE, verify},
        excerpt::excerpt,
        past::repeat,
    },
    time::{Stamp, Timestamp, duration, zone::LocalZone},
};
use campana_host::{history, zone};
use campana_model::on_call::{parse_printed_time, typed_time::parse_local};
use campana_snapshot::noise::Clock;
use campana_storage::{
    history::{
        AuditAccess, Gap, HEADER, HistoryFilter, RecordedHistory, audit::AuditRecord, bundle,
        files_until,
    },
    persist::LazyFile,
};

use crate::{
    args,
    client::{Client, Query},
    filters,
    model::ApiTime,
    session::{Failure, OutputFormat, Session, now, print},
    source,
    tabs::align,
};

/// The maximum number of entries that a comparison or report lists.
pub(crate) const SHOWN_MAX: usize = 50;

/// Parses a time flag: a timestamp, a duration before now, or a date on this host's clock.
pub(crate) fn time_flag(session: &Session, flag: &str) -> Result<Option<Timestamp>, Failure> {
    time_flag_in(session, flag, &zone::local)
}

/// As [`time_flag`], with the time zone of a date.
pub(crate) fn time_flag_in(
    session: &Session,
    flag: &str,
    zone: &dyn Fn() -> Result<LocalZone, Failure>,
) -> Result<Option<Timestamp>, Failure> {
    let Some(text) = session.optional(flag) else { return Ok(None) };
    if let Some(local) = parse_local(text).filter(|_| text.len() == "2026-01-31".len()) {
        let (midnight, _) = Clock::Zone(zone()?).times_of(local);
        return Ok(Some(midnight));
    }
    if let Some(at) = parse_printed_time(text) {
        return Ok(Some(at.at));
    }
    let span = duration::parse_prometheus(text).map_err(|_| {
        format!(
            "--{flag}: {text:?} is not a duration such as 24h, a date such as 2026-01-31, or a \
             timestamp such as 2026-01-31T18:00:00Z"
        )
    })?;
    Ok(Some(now() - span))
}

/// Returns the history files of a period, from `--history` or from the server.
fn files(
    session: &Session,
    since: Timestamp,
    until: Option<Timestamp>,
) -> Result<Vec<(String, Vec<u8>)>, Failure> {
    let Some(path) = session.optional("history") else {
        let mut query = Query::default();
        query.push("since", &ApiTime(Stamp::utc(since)).text());
        let bytes = Client::new(session)?.download(&format!("/history/files{query}"))?;
        return unpack(&bytes, until).map_err(|e| format!("cannot read the server's history: {e}"));
    };
    let directory = Path::new(path);
    let files = if directory.is_dir() {
        history::read(directory, since, until).map_err(|e| format!("{path}: {e}"))?
    } else {
        unpack(&source::read(path)?, until).map_err(|e| format!("{path}: {e}"))?
    };
    if files.is_empty() {
        return Err(format!(
            "cannot read {path}: it contains no history; pass a data directory or a bundle"
        ));
    }
    Ok(files)
}

/// Returns the files of an archive, without those after a period that ends at `until`.
fn unpack(archive: &[u8], until: Option<Timestamp>) -> Result<Vec<(String, Vec<u8>)>, Failure> {
    let mut files = bundle::unpack(archive)?;
    let header = |(name, bytes): &(String, Vec<u8>)| {
        LazyFile::in_memory((name.clone(), bytes.iter().take(HEADER).copied().collect()))
    };
    files.truncate(files_until(&Vec::from_iter(files.iter().map(header)), until).len());
    Ok(files)
}

/// Reads history up to its end, and warns about the parts that cannot be read.
pub(crate) fn read_history(
    session: &Session,
    since: Timestamp,
) -> Result<RecordedHistory, Failure> {
    read_period(session, since, None)
}

/// As [`read_history`], without the files that began after a period.
pub(crate) fn read_period(
    session: &Session,
    since: Timestamp,
    until: Option<Timestamp>,
) -> Result<RecordedHistory, Failure> {
    let mut history = RecordedHistory::read(files(session, since, until)?);
    if session.optional("history").is_some() {
        history.end_at_last_record();
    }
    history.read_errors().iter().for_each(|problem| session.warn(problem));
    Ok(history)
}

/// Builds the history query from the flags and arguments.
pub(crate) fn query(session: &Session) -> Result<HistoryFilter, Failure> {
    let texts = args::matcher_texts(session, args::Purpose::Query)?;
    let matchers = texts.iter().map(|text| session.matcher(text)).collect::<Result<_, _>>()?;
    // Commands for which a receiver makes no sense do not have this flag.
    let receiver = session.line.given.get("receiver").and_then(|values| values.last());
    let receiver = receiver
        .filter(|pattern| !pattern.is_empty())
        .map(|pattern| Regex::anchored(pattern).map_err(|e| format!("--receiver: {e}")));
    let (since, until) =
        (time_flag(session, "since")?.unwrap_or_default(), time_flag(session, "until")?);
    if until.is_some_and(|until| until < since) {
        return Err("--since must be before --until".to_owned());
    }
    Ok(HistoryFilter {
        since,
        until,
        matchers,
        receiver: receiver.transpose()?,
        limit: usize::MAX,
        ..HistoryFilter::default()
    })
}

/// Returns the gaps of a period that ends now at the latest.
fn gaps(history: &RecordedHistory, since: Timestamp, until: Option<Timestamp>) -> Vec<Gap> {
    history.gaps(since, until.map_or_else(now, |until| until.min(now())))
}

/// An event or a record of the audit trail.
enum Entry<'a, Event> {
    Event(Event),
    Audit(&'a AuditRecord),
}

/// Returns the entries that the query and `--user` select, oldest first. `events` lists those of
/// the query with their times.
fn entries<'a, Event>(
    session: &Session,
    history: &'a RecordedHistory,
    query: &HistoryFilter,
    events: impl FnOnce() -> Vec<(Timestamp, Event)>,
) -> Result<Vec<(Timestamp, Entry<'a, Event>)>, Failure> {
    let user = session.optional("user");
    let is_about_alerts = query.is_about_some() || query.receiver.is_some();
    if user.is_some() && is_about_alerts {
        return Err("--user cannot be combined with matchers or --receiver".to_owned());
    }
    let matchers = Vec::from_iter(query.matchers.iter().map(ToString::to_string));
    filters::check_labels(session, &matchers, |name| {
        history.label_sets().any(|labels| labels.get(name).is_some() && query.matches(labels))
    });
    let trail = history.audit_trail(query);
    filters::check_name(
        session,
        "user",
        trail.iter().filter_map(|(_, record)| record.user.as_deref()),
    );
    let trail = trail.into_iter().filter(|(_, record)| {
        !is_about_alerts && user.is_none_or(|user| record.user.as_deref() == Some(user))
    });
    let mut trail = trail.map(|(at, record)| (at, Entry::Audit(record))).peekable();
    let mut entries = Vec::new();
    for (at, event) in if user.is_none() { events() } else { Vec::new() } {
        entries.extend(std::iter::from_fn(|| trail.next_if(|(other, _)| *other < at)));
        entries.push((at, Entry::Event(event)));
    }
    entries.extend(trail);
    Ok(entries)
}

/// Shows the events as a timeline.
pub(crate) fn show(session: &Session) -> Result<(), Failure> {
    if session.output_format() == OutputFormat::Json {
        return export(session);
    }
    let query = query(session)?;
    let history = read_period(session, query.since, query.until)?;
    let gaps = gaps(&history, query.since, query.until);
    // Whoever has the files may read the audit trail.
    let entries = entries(session, &history, &query, || {
        let timeline = history.timeline(&query, AuditAccess::Granted).into_iter();
        timeline.map(|entry| (entry.at, entry.event)).collect()
    })?;
    let mutes = current::mutes(session, &history, &query);
    let layout = session.text("date.format");
    print(&align(&timeline::write(&history, &query, &entries, &mutes, &gaps, layout)))
}

/// Writes the events as lines of JSON, and the gaps as warnings.
pub(crate) fn export(session: &Session) -> Result<(), Failure> {
    let query = query(session)?;
    let history = read_period(session, query.since, query.until)?;
    gaps(&history, query.since, query.until).iter().for_each(|gap| session.warn(gap.describe()));
    if let Some(pattern) = &query.receiver {
        let names = BTreeSet::from_iter(
            history.notifications().map(|(_, sent)| sent).flat_map(|it| history.receivers_of(it)),
        );
        if !names.iter().any(|it| pattern.is_match(it.as_bytes())) {
            filters::unknown(session, "receiver", names.iter().map(|it| &**it).collect());
        }
    }
    let mut out = String::new();
    let records =
        || history.select_any(&query).into_iter().map(|event| (event.time(), event)).collect();
    for (at, entry) in entries(session, &history, &query, records)? {
        let mut json = Json::new(Escape::Separators);
        match entry {
            Entry::Event(event) => event.write_json(&mut json, &history),
            Entry::Audit(record) => record.write_json(&mut json, at),
        }
        out += &json.text;
        out.push('\n');
    }
    print(&out)
}

/// Writes the history since a time into one file.
pub(crate) fn bundle(session: &Session) -> Result<(), Failure> {
    let since = time_flag(session, "since")?.unwrap_or_default();
    let [path] = session.values() else { return Err("no output file specified".to_owned()) };
    // Devices and pipes have no length.
    if fs::metadata(path).is_ok_and(|file| file.is_file() && file.len() > 0)
        && !fs::read(path).is_ok_and(|old| bundle::unpack(&old).is_ok())
    {
        return Err(format!(
            "cannot write {path}: it exists and is not a bundle; use another name"
        ));
    }
    let mut history = read_history(session, since)?;
    history.restate_mutes(since);
    let files = excerpt(&history, since)?;
    if files.is_empty() {
        return Err("history has no record of this period; use an earlier --since".to_owned());
    }
    let bytes = bundle::pack(&files);
    fs::write(path, &bytes).map_err(|e| format!("cannot write {path}: {e}"))?;
    print(&format!(
        "{path}: {} bytes. It contains labels, annotations, silences and acknowledgements with their authors and comments, \
         routes and receiver names; read it before you share it.\n{}",
        bytes.len(),
        notes(gaps(&history, since, None).iter().map(Gap::describe)),
    ))
}

fn notes(notes: impl Iterator<Item = String>) -> String {
    notes.map(|note| format!("Note: {}\n", for_terminal(&note))).collect()
}

/// Shows the progress of a replay, from 0 to 1, on a terminal.
pub(crate) fn show_progress(session: &Session, done: f64) {
    if session.colours {
        write!(std::io::stderr(), "\r{:3.0} %\r", done * 100.0).ok();
    }
}

/// Replays history, and reports whether it produces the same notifications.
pub(crate) fn replay(session: &Session) -> Result<(), Failure> {
    let since = time_flag(session, "since")?.unwrap_or_default();
    let until = time_flag(session, "until")?;
    let history = read_history(session, since)?;
    let period = (since, until.unwrap_or(Timestamp::MAX));
    let replayed = repeat(&history, period, |done| show_progress(session, done))?;
    let verdict = verify(&history, &replayed.past, replayed.span, REPLAY_TOLERANCE);
    let noun = if verdict.told == 1 { "notification" } else { "notifications" };
    let mut out =
        format!("{} {noun} in history, {} identical in the replay\n", verdict.told, verdict.same);
    for line in verdict.differences.iter().take(SHOWN_MAX) {
        out += &format!("{}\n", for_terminal(line));
    }
    if !verdict.differences.is_empty() {
        out += &notes(replayed.caveats.into_iter());
    }
    print(&out)?;
    gaps(&history, since, until).iter().for_each(|gap| session.warn(gap.describe()));
    let skipped =
        verify(&history, &replayed.past, replayed.span, Duration::ZERO).told - verdict.told;
    if skipped > 0 {
        session.warn(format!(
            "notifications in the first and last {}s were not compared: {skipped}",
            REPLAY_TOLERANCE.as_secs()
        ));
    }
    match verdict.differences.len() {
        0 if verdict.told == 0 => Err("nothing was compared: history has no notification within \
            this period; use an earlier --since or a later --until"
            .to_owned()),
        0 => Ok(()),
        1 => Err("the replay differs in 1 notification".to_owned()),
        count => Err(format!("the replay differs in {count} notifications")),
    }
}

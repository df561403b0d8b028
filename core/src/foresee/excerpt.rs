//! History from a time on, rewritten to be given away.
//!
//! A history file begins up to a day before the time that is asked for. The excerpt replaces that
//! part with the state which a replay reaches then, and leaves out whatever may hold a secret.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use super::past::Replay;
use crate::{
    alert::Alert,
    cli::Options,
    client::secret::MASK,
    config::shareable,
    history::{
        Change, End, Event, Life, Past, Text, Told, What, Words, Writer, course, file_name, header,
    },
    label::Labels,
    node::group_state,
    silence::{Silence, State},
    time::{Stamp, Timestamp},
    view::View,
};

/// Returns history files with the events from `since` on.
///
/// # Errors
/// A recorded configuration cannot be read.
pub fn excerpt(
    past: &Past,
    since: Timestamp,
    options: &Options,
) -> Result<Vec<(String, Vec<u8>)>, String> {
    let since = at(since.as_micros());
    let first = past.events.iter().position(|event| event.at >= since.as_micros());
    let first = first.unwrap_or(past.events.len());
    let mut copy = Copier { past, files: Vec::new(), configs: BTreeMap::new() };
    if first > 0 {
        copy.open(since, &past.events[..first], state_at(past, since, options)?.as_ref())?;
    }
    for (index, event) in past.events.iter().enumerate().skip(first) {
        if past.begun.iter().any(|begun| begun.first == index) {
            copy.files.push((event.at, Writer::default()));
        }
        copy.event(event)?;
    }
    let files = copy.files.into_iter().zip(1..).map(|((began, mut writer), number)| {
        (file_name(number), [header(began), writer.take()].concat())
    });
    Ok(files.collect())
}

fn at(us: i64) -> Timestamp {
    Timestamp::from_nanos(us.saturating_mul(1000))
}

/// Replays history up to a time. Returns `None` if no complete state was recorded before it.
fn state_at(past: &Past, time: Timestamp, options: &Options) -> Result<Option<View>, String> {
    let course = course(past, time, Timestamp::MAX).filter(|course| course.begins < time);
    let Some(mut course) = course else { return Ok(None) };
    course.steps.retain(|step| step.at < time);
    course.lasts = time.since(course.begins);
    let mut replay = Replay::begin_shared(Arc::new(course), None, options)?;
    replay.play(Duration::ZERO, usize::MAX)?;
    Ok(Some(replay.view()))
}

struct Copier<'a> {
    past: &'a Past,
    /// The new files, each with the time at which it begins.
    files: Vec<(i64, Writer)>,
    /// The shareable form of each recorded configuration.
    configs: BTreeMap<String, String>,
}

impl Copier<'_> {
    fn writer(&mut self) -> &mut Writer {
        &mut self.files.last_mut().expect("a file begins before its first event").1
    }

    /// Begins the first file with the state after the `earlier` events.
    fn open(
        &mut self,
        now: Timestamp,
        earlier: &[Event],
        state: Option<&View>,
    ) -> Result<(), String> {
        let past = self.past;
        let (mut run, mut config, mut is_down) = (Default::default(), None, false);
        let mut members = BTreeSet::new();
        for event in earlier {
            match event.what {
                What::Run(_, _, Life::Stops) => is_down = true,
                What::Run(version, flags, _) => {
                    (run, is_down) = ([version, flags], false);
                    members.clear();
                }
                What::Config(hash, text) => config = Some((hash, text)),
                What::Member(name, true) => _ = members.insert(past.text(name)),
                What::Member(name, false) => _ = members.remove(&past.text(name)),
                _ => {}
            }
        }
        self.files.push((now.as_micros(), Writer::default()));
        let [version, flags] = run.map(|text| past.text(text));
        self.writer().run(now, &version, &flags, Life::GoesOn);
        if let Some((hash, text)) = config {
            self.config(now, hash, text)?;
        }
        let writer = self.writer();
        members.iter().for_each(|name| writer.member(now, name, true));
        if let Some(view) = state {
            write_state(writer, now, view);
        }
        if is_down {
            writer.run(now, &version, "", Life::Stops);
        }
        Ok(())
    }

    fn event(&mut self, event: &Event) -> Result<(), String> {
        let (past, now) = (self.past, at(event.at));
        let writer = self.writer();
        writer.late(Duration::from_micros(event.late));
        match event.what {
            What::Fires { alert, words, starts_at, is_known } => {
                let (alert, hash) = recorded_alert(past, alert, words, at(starts_at));
                writer.fires(now, &alert, hash, is_known);
                writer.reworded(now, hash, &alert.annotations);
            }
            What::Ends { alert, ended_at, how } => {
                let (alert, hash) = recorded_alert(past, alert, Text::default(), at(ended_at));
                match how {
                    End::Again => writer.ends_again(now, &alert, hash),
                    End::Said | End::Silent => {
                        writer.ends(now, hash, at(ended_at), how == End::Said)
                    }
                }
            }
            What::Told(index) => write_notification(writer, now, past, &past.told[index as usize]),
            What::Silence(index, is_known) => {
                let change = if is_known { Change::Known } else { Change::Set };
                writer.silence(now, &clean_silence(&past.silences[index as usize]), change);
            }
            What::Config(hash, text) => self.config(now, hash, text)?,
            What::Member(name, is_there) => writer.member(now, &past.text(name), is_there),
            What::Run(version, flags, life) => {
                writer.run(now, &past.text(version), &past.text(flags), life);
            }
            What::Clock(by) => writer.clock_set(now, by),
            What::Whole(file) => {
                let begun = &past.begun[file as usize];
                begun.nflog.iter().for_each(|(key, entry)| writer.log(now, key, entry));
                begun.groups.iter().for_each(|(mark, state)| writer.group(now, *mark, state));
                writer.whole(now);
            }
        }
        Ok(())
    }

    fn config(&mut self, now: Timestamp, hash: u64, text: Text) -> Result<(), String> {
        let original = self.past.text(text).into_owned();
        let shared = match self.configs.get(&original) {
            Some(shared) => shared.clone(),
            // A replay recognizes a reload by a text that differs.
            None => {
                format!("# Configuration {}\n{}", self.configs.len() + 1, shareable(&original)?)
            }
        };
        self.writer().config(now, hash, &shared);
        self.configs.insert(original, shared);
        Ok(())
    }
}

/// Writes the active silences, the alerts that are in groups, and what was sent about them.
fn write_state(writer: &mut Writer, now: Timestamp, view: &View) {
    for silence in view.silences.iter().filter(|it| it.state(now) != State::Expired) {
        writer.silence(now, &clean_silence(silence), Change::Known);
    }
    let entries = view.alerts.iter().map(|(_, entry)| entry);
    let entries: Vec<_> =
        entries.filter(|it| it.groups > 0 || !it.alert.is_resolved(now)).collect();
    for entry in &entries {
        writer.fires(now, &clean_alert(entry.alert.clone()), entry.nflog_hash, true);
    }
    // The key of an entry has the labels of its group, which may have ended long ago.
    let hashes: BTreeSet<u64> = entries.iter().map(|it| it.nflog_hash).collect();
    for (key, entry) in view.nflog.iter() {
        if entry.firing.iter().any(|hash| hashes.contains(hash)) {
            writer.log(now, key, entry);
        }
    }
    for (_, group) in view.groups.iter() {
        let (mark, state) = group_state(view.at, group, &view.config.tree);
        writer.group(now, mark, &state);
    }
    writer.whole(now);
    // Their resolved notifications are still to come.
    for entry in entries.iter().filter(|it| it.alert.is_resolved(now)) {
        writer.ends(now, entry.nflog_hash, entry.alert.ends_at.at, true);
    }
}

fn write_notification(writer: &mut Writer, now: Timestamp, past: &Past, told: &Told) {
    let mut alerts = Vec::new();
    for (alert, is_resolved) in past.told_alerts(told) {
        let (alert, hash) = recorded_alert(past, *alert, Text::default(), now);
        writer.alert(&alert, hash);
        alerts.push((hash, *is_resolved));
    }
    let words = Words {
        receiver: &past.text(told.receiver),
        integration: &past.text(told.integration),
        group_key: &past.text(told.group_key),
        reason: &past.text(told.reason),
        error: &clean_error(&past.text(told.error)),
        attempts: told.attempts,
        took_us: told.took_us,
    };
    writer.told(now, &words, alerts.into_iter());
}

/// Returns an alert that starts and ends at `time`, with its hash in the notification log.
fn recorded_alert(past: &Past, index: u32, annotations: Text, time: Timestamp) -> (Alert, u64) {
    let (labels, generator_url) = &past.alerts[index as usize];
    let alert = Alert {
        labels: labels.clone(),
        annotations: past.words(annotations),
        generator_url: past.text(*generator_url).into(),
        starts_at: Stamp::utc(time),
        ends_at: Stamp::utc(time),
        updated_at: time,
        timeout: false,
    };
    (clean_alert(alert), labels.nflog_hash())
}

fn clean_alert(alert: Alert) -> Alert {
    let pairs: Vec<_> = alert.annotations.iter().map(|(name, it)| (name, clean_urls(it))).collect();
    let annotations = Labels::from_pairs(pairs);
    Alert { annotations, generator_url: clean_urls(&alert.generator_url).into(), ..alert }
}

fn clean_silence(silence: &Silence) -> Silence {
    let mut silence = silence.clone();
    for text in silence.annotations.values_mut().chain([&mut silence.comment]) {
        *text = clean_urls(text).into();
    }
    silence
}

/// Keeps only the status code of an error, which may quote a URL or a response.
fn clean_error(error: &str) -> String {
    let status = error.split_once("status code ").and_then(|(_, rest)| rest.get(..3));
    match status.filter(|status| status.bytes().all(|byte| byte.is_ascii_digit())) {
        Some(status) => format!("failed with status code {status}"),
        None if error.is_empty() => String::new(),
        None => "failed".into(),
    }
}

/// Reduces each URL in a text to its scheme and host.
fn clean_urls(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("://") {
        let (url, after) = after.split_at(after.find(char::is_whitespace).unwrap_or(after.len()));
        let authority = url.split(['/', '?', '#']).next().unwrap_or_default();
        let host = authority.rsplit('@').next().unwrap_or_default();
        out += &format!("{before}://{host}");
        if host != url {
            out += &format!("/{MASK}");
        }
        rest = after;
    }
    out + rest
}

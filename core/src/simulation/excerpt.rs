//! An excerpt of history from a given time on, rewritten so that it is safe to share.
//!
//! A history file begins up to a day before the requested time. The excerpt replaces that part with
//! the state that a replay reaches by then, and omits anything that may contain a secret.

mod aliases;
mod urls;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    hash::xxh64,
    time::{Stamp, Timestamp},
};
use campana_config::shareable;
use campana_dispatch::state::group_timer;
use campana_labels::Labels;
use campana_model::{
    alert::Alert,
    silence::{Silence, State},
};
use campana_snapshot::View;
use campana_storage::history::{
    AlertIndex, Change, Event, EventKind, GapCause, Lifecycle, NotificationFields,
    NotificationRecord, Record, RecordedHistory, Resolution, TICK, Text, Writer,
    detail::{self, Detail, Outcome},
    file_name, header,
    script::{Purpose, Script},
};

use self::{aliases::Aliases, urls::clean_urls};
use super::{ReplayError, past::Replay};

/// Returns history files with the events from `since` on.
///
/// # Errors
/// A recorded configuration cannot be read.
pub fn excerpt(
    history: &RecordedHistory,
    since: Timestamp,
) -> Result<Vec<(String, Vec<u8>)>, ReplayError> {
    let since = Timestamp::from_micros(since.as_micros());
    // Nothing runs during a pause, and the work that became due in it must be included.
    let mut pauses = history.spans().iter().flat_map(|file| &file.pauses);
    let pause = pauses.find(|(from, to)| (*from..=*to).contains(&since));
    let since = pause.map_or(since, |(from, _)| *from - 4 * TICK);
    let first = history.spans().iter().rposition(|file| file.began < since);
    // A period that begins in a gap needs nothing from before it.
    let is_covered = |file: &usize| {
        history.spans()[*file].last >= since
            || history.break_before(file + 1).is_none()
                && (file + 1 < history.spans().len() || history.is_live())
    };
    let opening = first.filter(is_covered);
    let state = opening.map(|_| state_at(history, since)).transpose()?.flatten();
    let aliases = Aliases::new(history, &included_alerts(history, since, state.as_ref()))?;
    let mut copy = Copier::new(history, since, &aliases);
    if let Some(file) = opening {
        let earlier = history.events().iter().skip(history.begun(file).first);
        let earlier: Vec<Event> = earlier.take_while(|event| event.at < since).copied().collect();
        copy.open(since, &earlier, state)?;
        copy.file(file, earlier.len())?;
    }
    for (file, span) in history.spans().iter().enumerate().skip(first.map_or(0, |file| file + 1)) {
        copy.files.push((span.began.as_micros(), Writer::default()));
        copy.file(file, 0)?;
    }
    let files = copy.files.into_iter().zip(1..).map(|((began, mut writer), number)| {
        (file_name(number), [header(began), writer.take()].concat())
    });
    Ok(files.collect())
}

/// Replays history up to a time. Returns `None` if no complete state was recorded before it.
fn state_at(
    history: &RecordedHistory,
    time: Timestamp,
) -> Result<Option<(View, detail::State)>, ReplayError> {
    let script = Script::new(history, (time, Timestamp::MAX), Purpose::Repeat);
    let Some(mut script) = script.filter(|it| it.replay_input.begins < time) else {
        return Ok(None);
    };
    script.steps.retain(|step| step.at < time);
    script.replay_input.lasts = time.since(script.replay_input.begins);
    let mut replay = Replay::of(Arc::new(script), None)?;
    replay.play(Duration::ZERO, usize::MAX)?;
    Ok(replay.state().map(|state| (replay.view(), state)))
}

/// Returns the hashes of all alerts that an excerpt may name. `opening` is its first state.
fn included_alerts(
    history: &RecordedHistory,
    since: Timestamp,
    opening: Option<&(View, detail::State)>,
) -> BTreeSet<u64> {
    let mut hashes = changed_alerts(history, since);
    let mut states = Vec::new();
    if let Some((_, state)) = opening {
        hashes.extend(state.alerts.iter().map(|alert| alert.hash));
        states.push(state);
    }
    states.extend(history.details().filter_map(|(at, detail)| match detail {
        Detail::State(state) if at >= since => Some(state),
        _ => None,
    }));
    hashes.extend(states.into_iter().flat_map(|state| detail::open_alerts(&state.nflog)));
    hashes
}

/// Returns the hashes of the alerts that have events from a time on.
fn changed_alerts(history: &RecordedHistory, since: Timestamp) -> BTreeSet<u64> {
    let events = history.events().iter().filter(|event| event.at >= since);
    let hashes = events.filter_map(|event| match event.kind {
        EventKind::Fires { alert, .. } | EventKind::Ends { alert, .. } => {
            let labels = history.labels(alert);
            Some(labels.nflog_hash())
        }
        _ => None,
    });
    hashes.collect()
}

/// Copies records. A [`Writer`] only numbers alerts by their hashes, so it gets the recorded ones.
struct Copier<'a> {
    history: &'a RecordedHistory,
    aliases: &'a Aliases,
    /// The new files, each with the time at which it begins.
    files: Vec<(i64, Writer)>,
    /// The number of each recorded configuration, by the hash of its text.
    configs: BTreeMap<u64, usize>,
    since: Timestamp,
    /// The hashes of the alerts that have events in the excerpt.
    hashes: BTreeSet<u64>,
}

impl<'a> Copier<'a> {
    fn new(history: &'a RecordedHistory, since: Timestamp, aliases: &'a Aliases) -> Self {
        let hashes = changed_alerts(history, since);
        Self { history, aliases, files: Vec::new(), configs: BTreeMap::new(), since, hashes }
    }

    /// Copies the records of a file, except for its `skipped` first events and earlier details.
    fn file(&mut self, file: usize, skipped: usize) -> Result<(), ReplayError> {
        let (history, span) = (self.history, &self.history.spans()[file]);
        for (index, record) in history.records(file) {
            match record {
                Record::Event(event) if index >= skipped && event.at >= self.since => {
                    self.event(event)?;
                }
                // The names and addresses of users are not for sharing.
                Record::Detail(_, Detail::Audit(_) | Detail::IgnoredReply(_)) => {}
                Record::Detail(at, detail) if at >= self.since => self.detail(at, detail),
                Record::Event(_) | Record::Detail(..) => {}
            }
        }
        // The new files have neither damage nor missing numbers, so the gap must be marked.
        let cause = history.break_before(file).map(|(_, cause)| cause);
        if skipped == 0 && matches!(cause, Some(GapCause::Damaged | GapCause::Unwritten)) {
            self.writer().detail(span.began, &Detail::AfterGap);
        }
        self.writer().detail(span.last, &Detail::Alive);
        Ok(())
    }

    fn detail(&mut self, now: Timestamp, detail: &Detail) {
        let mut detail = detail.clone();
        if let Detail::State(state) = &mut detail {
            // The disk also has alerts that resolved long ago.
            let open = detail::open_alerts(&state.nflog);
            state.alerts.retain(|it| self.hashes.contains(&it.hash) || open.contains(&it.hash));
            self.hashes.extend(state.alerts.iter().map(|alert| alert.hash));
            let known = self.history.label_sets().map(|labels| (labels.nflog_hash(), labels));
            let included = known.filter(|(hash, _)| self.hashes.contains(hash)).collect();
            state.reduce_log(&included, false);
            let stored: BTreeSet<u64> = state.alerts.iter().map(|alert| alert.hash).collect();
            for (index, labels) in self.history.alerts() {
                if stored.contains(&labels.nflog_hash()) {
                    let (alert, hash) =
                        recorded_alert(self.history, self.aliases, index, Text::default(), now);
                    self.writer().alert(&alert, hash);
                }
            }
        }
        self.aliases.detail(&mut detail);
        self.writer().detail(now, &detail);
    }

    fn writer(&mut self) -> &mut Writer {
        &mut self.files.last_mut().expect("a file begins before its first event").1
    }

    /// Begins the first file with the state after the `earlier` events.
    fn open(
        &mut self,
        now: Timestamp,
        earlier: &[Event],
        state: Option<(View, detail::State)>,
    ) -> Result<(), ReplayError> {
        let Self { history, aliases, .. } = *self;
        let (mut run, mut config) = (Default::default(), None);
        let mut members = BTreeSet::new();
        for event in earlier {
            match event.kind {
                EventKind::Run(version, flags, _) => run = [version, flags],
                EventKind::Config(hash, text) => config = Some((hash, text)),
                EventKind::Member(name, true) => _ = members.insert(history.text(name)),
                EventKind::Member(name, false) => _ = members.remove(&history.text(name)),
                _ => {}
            }
        }
        self.files.push((now.as_micros(), Writer::default()));
        let [version, flags] = run.map(|text| history.text(text));
        self.writer().run(now, &version, &flags, Lifecycle::GoesOn);
        if let Some((hash, text)) = config {
            self.config(now, hash, text)?;
        }
        let writer = self.writer();
        members.iter().for_each(|name| writer.member(now, name, true));
        if let Some((view, state)) = state {
            write_state(writer, aliases, now, &view);
            self.hashes.extend(state.alerts.iter().map(|alert| alert.hash));
            self.detail(now, &Detail::State(state));
        }
        Ok(())
    }

    fn event(&mut self, event: &Event) -> Result<(), ReplayError> {
        let (history, aliases, now) = (self.history, self.aliases, event.at);
        let writer = self.writer();
        writer.late(event.late());
        match event.kind {
            EventKind::Fires { alert, annotations, starts_at, is_known } => {
                let (alert, hash) = recorded_alert(history, aliases, alert, annotations, starts_at);
                writer.fires(now, &alert, hash, is_known);
                writer.reworded(now, hash, &alert.annotations);
            }
            EventKind::Ends { alert, ended_at, how } => {
                // Its start, if it matters, is in a detail before it.
                let (alert, hash) =
                    recorded_alert(history, aliases, alert, Text::default(), ended_at);
                match how {
                    Resolution::Again => writer.ends_again(now, &alert, hash),
                    Resolution::Said | Resolution::Silent => {
                        writer.ends(now, hash, ended_at, how == Resolution::Said)
                    }
                }
            }
            EventKind::Notification(index) => {
                write_notification(writer, aliases, now, history, history.notification(index))
            }
            EventKind::Silence(index, is_known) => {
                let change = if is_known { Change::Known } else { Change::Set };
                writer.silence(now, &clean_silence(history.silence(index), aliases), change);
            }
            EventKind::Config(hash, text) => self.config(now, hash, text)?,
            EventKind::Member(name, is_there) => writer.member(now, &history.text(name), is_there),
            EventKind::Run(version, flags, life) => {
                writer.run(now, &history.text(version), &history.text(flags), life);
            }
            EventKind::Clock(by) => writer.clock_set(now, by),
            EventKind::Whole(file) => {
                let begun = history.begun(file as usize);
                begun
                    .nflog
                    .iter()
                    .for_each(|(key, entry)| writer.log(now, &aliases.log_key(key), entry));
                begun
                    .groups
                    .iter()
                    .for_each(|(mark, state)| writer.group(now, aliases.mark(*mark), state));
                writer.whole(now);
            }
        }
        Ok(())
    }

    fn config(&mut self, now: Timestamp, hash: u64, text: Text) -> Result<(), ReplayError> {
        let (original, next) = (self.history.text(text), self.configs.len() + 1);
        // A replay recognizes a reload by a text that differs.
        let number = self.configs.entry(xxh64(original.as_bytes())).or_insert(next);
        let shared =
            format!("# Configuration {number}\n{}", self.aliases.config(&shareable(&original)?));
        self.writer().config(now, hash, &shared);
        Ok(())
    }
}

/// Writes the active silences, the alerts that are in groups, and their notification log entries.
fn write_state(writer: &mut Writer, aliases: &Aliases, now: Timestamp, view: &View) {
    for silence in view.silences.iter().filter(|it| it.state(now) != State::Expired) {
        writer.silence(now, &clean_silence(silence, aliases), Change::Known);
    }
    let entries = view.alerts.iter().map(|(_, entry)| entry);
    let entries: Vec<_> =
        entries.filter(|it| it.groups > 0 || !it.alert.is_resolved(now)).collect();
    for entry in entries.iter().filter(|it| !it.alert.is_resolved(now)) {
        writer.fires(now, &clean_alert(entry.alert.clone(), aliases), entry.nflog_hash, true);
    }
    // The key of an entry has the labels of its group, which may have been removed long ago.
    let hashes: BTreeSet<u64> = entries.iter().map(|it| it.nflog_hash).collect();
    for (key, entry) in view.nflog.all() {
        if entry.firing.iter().any(|hash| hashes.contains(hash)) {
            writer.log(now, &aliases.log_key(key), &entry.encode());
        }
    }
    for (_, group) in view.groups.iter() {
        let timer = group_timer::state(view.at, group, &view.config.tree);
        writer.group(now, aliases.mark(timer.mark), &timer.state);
    }
    writer.whole(now);
}

fn write_notification(
    writer: &mut Writer,
    aliases: &Aliases,
    now: Timestamp,
    history: &RecordedHistory,
    notification: &NotificationRecord,
) {
    let mut alerts = Vec::new();
    for (alert, is_resolved) in history.notified_alerts(notification) {
        let (alert, hash) = recorded_alert(history, aliases, *alert, Text::default(), now);
        writer.alert(&alert, hash);
        alerts.push((hash, *is_resolved));
    }
    if notification.outcome != Outcome::default() {
        writer.detail(now, &Detail::Outcome(notification.outcome));
    }
    history.with_fields(notification, |fields| {
        let (group_key, error) = (&aliases.group_key(fields.group_key), &clean_error(fields.error));
        let fields = NotificationFields { group_key, error, ..fields };
        writer.notified(now, &fields, alerts.into_iter());
    });
}

/// Returns an alert that starts and ends at `time`, with its hash in the notification log.
fn recorded_alert(
    history: &RecordedHistory,
    aliases: &Aliases,
    index: AlertIndex,
    annotations: Text,
    time: Timestamp,
) -> (Alert, u64) {
    let labels = history.labels(index);
    let alert = Alert {
        labels: labels.clone(),
        annotations: history.annotation_set(annotations),
        generator_url: history.generator_url(index).into(),
        starts_at: Stamp::utc(time),
        ends_at: Stamp::utc(time),
        updated_at: time,
        timeout: false,
    };
    (clean_alert(alert, aliases), labels.nflog_hash())
}

fn clean_alert(alert: Alert, aliases: &Aliases) -> Alert {
    let pairs: Vec<_> = alert.annotations.iter().map(|(name, it)| (name, clean_urls(it))).collect();
    let annotations = Labels::from_pairs(pairs);
    let generator_url = clean_urls(&alert.generator_url).into();
    Alert { labels: aliases.labels(&alert.labels), annotations, generator_url, ..alert }
}

fn clean_silence(silence: &Silence, aliases: &Aliases) -> Silence {
    let mut silence = silence.clone();
    silence.matcher_sets.iter_mut().for_each(|set| *set = aliases.matchers(set));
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

//! History notes, and the job that encodes them into blocks.
//!
//! The event loop only collects notes, because interning their strings and growing the string table
//! takes longer than ingesting the alert itself.

use alloc::{
    borrow::Cow,
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    string::String,
    sync::Arc,
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    cow_slab::Snapshot,
    id::{AlertId, GroupId},
    time::{Instant, Now, Timestamp},
};
use campana_config::{Config, build::Build};
use campana_dispatch::{notification_log::NotificationLog, state::group_timer};
use campana_integrations::NotificationAlert;
use campana_labels::job_output::without_output;
use campana_model::{
    alert::{self, Alert, Mark, Restored},
    group::Group,
    nflog,
    on_call::{Duty, OnCallSnapshot},
    silence::{self, Silence, State},
};
use campana_storage::{
    history::{
        Change, Lifecycle, NotificationFields, Writer,
        detail::{self, AlertState, Detail, Outcome, Process, Running, Timer},
        header,
    },
    persist::{RunLength, Saved},
};

use super::peer::{self, PeerEntry};

/// A history event and its time.
#[derive(Debug)]
pub(super) struct Note {
    pub(super) at: Timestamp,
    /// How long the flush that follows this event was already overdue.
    pub(super) late: Duration,
    pub(super) kind: NoteKind,
}

/// The kinds of history events. Alerts are identified by their notification log hashes.
#[derive(Debug)]
pub(super) enum NoteKind {
    /// The wall clock jumped by this many microseconds.
    ClockSet(i64),
    /// This configuration was applied.
    Config(Arc<Config>),
    /// Data for replays that is not shown as an event.
    Detail(Box<Detail>),
    /// A flush or a post found that an alert has resolved.
    Ends { hash: u64, at: Timestamp, is_explicit: bool },
    /// An alert was posted as resolved again.
    EndsAgain { alert: Alert, hash: u64 },
    /// The firing ones among these alerts were extended after a pause.
    Extended { alerts: Snapshot<alert::Entry>, has_changed: bool },
    /// An alert fires.
    Fires { alert: Alert, hash: u64 },
    /// A cluster member joined or left.
    Member { name: Arc<str>, has_joined: bool },
    /// Another member sent a notification.
    Peer(Box<PeerEntry>),
    /// A known alert was posted as resolved.
    Resolves { alert: Alert, hash: u64 },
    /// The current version of a silence.
    Silence(Arc<Silence>),
    /// The process stops, with these alerts.
    Stops(Snapshot<alert::Entry>),
    /// A notification was delivered or has failed.
    Notification(Box<Report>),
}

/// The result of a notification.
#[derive(Debug)]
pub(super) struct Report {
    pub(super) duty: Option<Duty>,
    pub(super) receiver: Arc<str>,
    pub(super) integration: String,
    pub(super) group_key: Arc<str>,
    pub(super) reason: &'static str,
    pub(super) error: String,
    pub(super) attempts: u32,
    pub(super) took: Duration,
    /// The alerts of the notification.
    pub(super) alerts: Arc<[NotificationAlert]>,
    /// Whether the integration sends resolved alerts.
    pub(super) sends_resolved: bool,
    /// Whether it went to a fallback receiver, whose alerts have an added annotation.
    pub(super) is_fallback: bool,
    /// Set if the notification failed, was retried or was late.
    pub(super) outcome: Option<Outcome>,
    /// In a cluster, the [identity](peer::identity) of its log entry.
    pub(super) identity: Option<u64>,
}

/// The initial state that a history file starts with.
#[derive(Debug)]
pub(super) struct InitialState {
    pub(super) now: Now,
    pub(super) life: Lifecycle,
    /// The flags that affect notification decisions.
    pub(super) flags: String,
    pub(super) config: Arc<Config>,
    pub(super) members: Vec<Arc<str>>,
    pub(super) silences: Arc<silence::Table>,
    /// `None` if there are too many alerts.
    pub(super) alerts: Option<Snapshot<alert::Entry>>,
    /// The notification log and the groups with their timers; `None` if the log is too large.
    pub(super) log_and_groups: Option<(NotificationLog, Snapshot<Group>)>,
    /// The flushes that are scheduled between ticks, by ascending id.
    pub(super) extra_flushes: Vec<(GroupId, Instant)>,
    /// At a start, the alerts, log and timers that were read from the disk.
    pub(super) restored: Option<Box<Saved>>,
    pub(super) awaits_cluster: bool,
    /// Whether notes were dropped since the last file.
    pub(super) is_after_gap: bool,
    pub(super) started_at: Timestamp,
    pub(super) records: OnCallSnapshot,
    pub(super) next_rounds: [Instant; 2],
    pub(super) earlier_runs: Vec<RunLength>,
}

/// A job that encodes history notes into a block, and optionally starts a new file after it.
#[derive(Debug)]
pub struct Packing {
    pub(super) writer: Box<Writer>,
    pub(super) notes: Vec<Vec<Note>>,
    pub(super) initial_state: Option<InitialState>,
    /// Whether the job takes only microseconds.
    pub(super) is_light: bool,
}

/// The encoded history data to write.
#[derive(Debug)]
pub struct Packed {
    /// The writer for the file that is now the last one.
    pub(super) writer: Box<Writer>,
    /// The bytes to append to the file that was the last one before the job; may be empty.
    pub(super) block: Vec<u8>,
    /// The file that the job has started, if any.
    pub(super) file: Option<NewFile>,
}

/// The beginning of a history file.
#[derive(Debug)]
pub(super) struct NewFile {
    /// The start time, in microseconds.
    pub(super) began: i64,
    /// The header and the initial state.
    pub(super) bytes: Vec<u8>,
}

impl Packing {
    /// Returns whether the job takes only microseconds.
    pub(crate) const fn is_light(&self) -> bool {
        self.is_light
    }

    /// Encodes the notes and, for a new file, its initial state.
    pub(crate) fn run(self) -> Packed {
        let Self { mut writer, notes, initial_state, .. } = self;
        for note in notes.into_iter().flatten() {
            write(&mut writer, note);
        }
        if let Some(InitialState {
            now,
            life: Lifecycle::GoesOn,
            alerts: Some(alerts),
            is_after_gap: false,
            ..
        }) = &initial_state
        {
            write_expiries(&mut writer, now.wall, alerts);
        }
        let block = if writer.is_empty() { Vec::new() } else { writer.take() };
        let Some(initial_state) = initial_state else {
            return Packed { writer, block, file: None };
        };
        let began = initial_state.now.wall.as_micros();
        let mut writer = Box::new(initial_state.write());
        let bytes = [header(began), writer.take()].concat();
        Packed { writer, block, file: Some(NewFile { began, bytes }) }
    }
}

impl NoteKind {
    /// Returns the number of alerts in the note, at least 1.
    pub(super) fn weight(&self) -> usize {
        match self {
            Self::Notification(report) => report.alerts.len().max(1),
            Self::Peer(peer) => (peer.entry.firing.len() + peer.entry.resolved.len()).max(1),
            Self::Extended { alerts, .. } | Self::Stops(alerts) => alerts.len().max(1),
            _ => 1,
        }
    }
}

fn write(writer: &mut Writer, note: Note) {
    let Note { at, late, kind } = note;
    writer.late(late);
    match kind {
        NoteKind::ClockSet(by) => writer.clock_set(at, by),
        NoteKind::Config(config) => writer.config(at, config.hash, &config.joined_original()),
        NoteKind::Detail(detail) => writer.detail(at, &detail),
        NoteKind::Ends { hash, at: ended_at, is_explicit } => {
            writer.ends(at, hash, ended_at, is_explicit)
        }
        NoteKind::EndsAgain { alert, hash } => writer.ends_again(at, &alert, hash),
        NoteKind::Extended { alerts, has_changed } => {
            let extended = alerts.iter().filter(|(_, entry)| entry.restored.is_unconfirmed);
            let extended = extended.map(|(_, entry)| state_of(entry)).collect();
            writer.detail(at, &Detail::Extended(extended, has_changed));
        }
        NoteKind::Fires { alert, hash } => writer.fires(at, &recorded(&alert), hash, false),
        NoteKind::Member { name, has_joined } => writer.member(at, &name, has_joined),
        NoteKind::Peer(entry) => entry.write(writer, at),
        NoteKind::Resolves { alert, hash } => writer.resolves(at, &alert, hash),
        NoteKind::Silence(silence) => writer.silence(at, &silence, Change::Set),
        NoteKind::Stops(alerts) => {
            write_expiries(writer, at, &alerts);
            writer.run(at, Build::this().version, "", Lifecycle::Stops);
        }
        NoteKind::Notification(report) => write_notification(writer, at, &report),
    }
}

/// Returns an alert as history has it. The output of a job can have secrets.
fn recorded(alert: &Alert) -> Cow<'_, Alert> {
    match without_output(&alert.labels, &alert.annotations) {
        Some(annotations) => Cow::Owned(Alert { annotations, ..alert.clone() }),
        None => Cow::Borrowed(alert),
    }
}

/// Records the alerts that have expired since the last flush of their groups.
fn write_expiries(writer: &mut Writer, now: Timestamp, alerts: &Snapshot<alert::Entry>) {
    for (_, entry) in alerts.iter().filter(|(_, entry)| entry.alert.is_resolved(now)) {
        writer.ends(now, entry.nflog_hash, entry.alert.ends_at.at, false);
    }
}

fn state_of(entry: &alert::Entry) -> AlertState {
    let is_muted = entry.mark == Mark::Suppressed;
    AlertState { is_muted, ..AlertState::of(&entry.alert, entry.nflog_hash, entry.restored) }
}

fn write_notification(writer: &mut Writer, at: Timestamp, report: &Report) {
    let sent = report.alerts.iter().filter(|sent| report.sends_resolved || !sent.resolved);
    for sent in sent.clone() {
        // It may have resolved before this file began.
        writer.alert(&sent.alert, sent.hash);
        if !sent.resolved && !report.is_fallback {
            writer.reworded(at, sent.hash, &recorded(&sent.alert).annotations);
        }
    }
    if let Some(identity) = report.identity {
        // The writer remembers the identity, so that a copy of the log entry that arrives from a
        // peer is not recorded as another notification.
        writer.is_new_notification(identity);
    }
    if let Some(outcome) = report.outcome {
        writer.detail(at, &Detail::Outcome(outcome));
    }
    if let Some(duty) = &report.duty {
        writer.detail(at, &Detail::Duty(duty.clone()));
    }
    let fields = NotificationFields {
        receiver: &report.receiver,
        integration: &report.integration,
        group_key: &report.group_key,
        reason: report.reason,
        error: &report.error,
        attempts: report.attempts,
        took_us: u64::try_from(report.took.as_micros()).unwrap_or(u64::MAX),
    };
    writer.notified(at, &fields, sent.map(|sent| (sent.hash, sent.resolved)));
}

impl InitialState {
    fn write(&self) -> Writer {
        let now = self.now.wall;
        let mut writer = Writer::default();
        writer.run(now, Build::this().version, &self.flags, self.life);
        if self.is_after_gap {
            writer.detail(now, &Detail::AfterGap);
        }
        writer.config(now, self.config.hash, &self.config.joined_original());
        writer.detail(now, &Detail::Overrides(self.records.encode_overrides(now).collect()));
        for name in &self.members {
            writer.member(now, name, true);
        }
        // A replay needs the silences that may have muted a restored alert at the stop.
        let alerts = self.alerts.iter().flat_map(Snapshot::iter).map(|(_, entry)| entry);
        let restored = alerts.filter(|entry| entry.restored.is_unconfirmed);
        let since = restored.map(|entry| entry.alert.updated_at).fold(now, Timestamp::min);
        for silence in self.silences.iter().filter(|silence| silence.state(since) != State::Expired)
        {
            writer.silence(now, silence, Change::Known);
        }
        let Some(alerts) = &self.alerts else { return writer };
        for (_, entry) in alerts.iter().filter(|(_, entry)| !entry.alert.is_resolved(now)) {
            writer.fires(now, &recorded(&entry.alert), entry.nflog_hash, true);
        }
        if let Some((nflog, groups)) = &self.log_and_groups {
            for (key, entry) in nflog.entries().all() {
                writer.log(now, key, &entry.encode());
                if self.members.len() > 1 {
                    writer.is_new_notification(peer::identity(key, entry));
                }
            }
            for (_, group) in groups.iter() {
                let timer = group_timer::state(self.now, group, &self.config.tree);
                writer.group(now, timer.mark, &timer.state);
            }
        }
        writer.whole(now);
        if matches!(self.life, Lifecycle::Starts) {
            // Restored alerts that have resolved may still be notified, which needs their labels.
            for (_, entry) in
                alerts.iter().filter(|(_, entry)| entry.groups > 0 && entry.alert.is_resolved(now))
            {
                writer.ends_again(now, &entry.alert, entry.nflog_hash);
            }
        }
        if let Some(mut state) = self.state() {
            let hashes: BTreeSet<u64> = state.alerts.iter().map(|alert| alert.hash).collect();
            let mut stored = BTreeMap::new();
            for (_, entry) in alerts.iter().filter(|(_, entry)| hashes.contains(&entry.nflog_hash))
            {
                writer.alert(&entry.alert, entry.nflog_hash);
                stored.insert(entry.nflog_hash, &entry.alert.labels);
            }
            state.reduce_log(&stored, true);
            writer.detail(now, &Detail::State(state));
        }
        writer
    }

    /// Returns the state for an exact replay, unless it is too large.
    pub(super) fn state(&self) -> Option<detail::State> {
        let awaits_cluster = self.awaits_cluster;
        if self.life == Lifecycle::Starts {
            let Saved { alerts, nflog, groups, is_replayed, .. } = &**self.restored.as_ref()?;
            let state = |alert: &Alert| {
                AlertState::of(alert, alert.labels.nflog_hash(), Restored::default())
            };
            let process =
                Process::Starts { groups: groups.clone(), has_read_journal: *is_replayed };
            let alerts = alerts.iter().map(state).collect();
            let nflog = nflog.clone();
            return Some(detail::State { alerts, nflog, process, awaits_cluster });
        }
        let now = self.now;
        let alerts = self.alerts.as_ref()?;
        let (log, groups) = self.log_and_groups.as_ref()?;
        let keys = log.entries().all().map(|(key, _)| key);
        let keys: BTreeSet<_> = keys.chain(log.all_pending().map(|(key, _)| key)).collect();
        let record = |key: &nflog::Key| (key.clone(), log.record(key));
        let nflog: Vec<_> =
            self.records.encode_for_history().chain(keys.into_iter().map(record)).collect();
        // A reload brings a resolved alert back if a receiver may consider it firing.
        let open = detail::open_alerts(&nflog);
        let alerts = alerts.iter().filter(|(_, entry)| {
            entry.groups > 0
                || !entry.alert.is_resolved(now.wall)
                || open.contains(&entry.nflog_hash)
        });
        let wall = |at: Instant| now.wall + at.since(now.instant) - now.instant.since(at);
        let resolved = |id: &AlertId| {
            let entry = self.alerts.as_ref()?.get(id.0)?;
            entry.alert.is_resolved(now.wall).then_some(entry.nflog_hash)
        };
        let extra_flush = |id: u32| {
            let index =
                self.extra_flushes.binary_search_by_key(&GroupId(id), |(group, _)| *group).ok()?;
            let (_, at) = self.extra_flushes[index];
            Some(wall(at))
        };
        let timers = groups.iter().map(|(id, group)| Timer {
            mark: group_timer::mark(self.config.tree.route(group.route), &group.labels),
            next_flush: wall(group.next_flush),
            extra_flush: extra_flush(id),
            flushes: group.flushes,
            resolved: group.members.iter().filter_map(resolved).collect(),
            muted_by: group.muted_by.to_vec(),
            is_flushing: group.flight.is_some(),
            other_phase: group.other_phase().map(|first| first.map(wall)),
        });
        let runs = self.earlier_runs.iter().map(|run| Timer::of_stored(run.encode()));
        let running = Running {
            started_at: self.started_at,
            crashed_after: None,
            timers: timers.chain(runs).collect(),
            next_rounds: self.next_rounds.map(wall),
        };
        Some(detail::State {
            alerts: alerts.map(|(_, entry)| state_of(entry)).collect(),
            nflog,
            process: Process::Runs(running),
            awaits_cluster,
        })
    }
}

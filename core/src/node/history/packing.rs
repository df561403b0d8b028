//! Notes of what happened, and the work that makes blocks of them.
//!
//! The owner of the node only notes; to look up every text, to number it and to grow what keeps the
//! numbers takes longer than to take in the alert itself.

use alloc::{boxed::Box, collections::BTreeSet, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use super::peer::{self, PeerEntry};
use crate::{
    alert::{self, Alert, Mark, Restored},
    config::Config,
    cow::Snapshot,
    group::Group,
    history::{
        Change, Life, Words, Writer,
        detail::{self, AlertState, Detail, Outcome, Process, Running, Timer},
        header,
    },
    id::{AlertId, GroupId},
    metrics::Build,
    nflog,
    node::{notification_log::NotificationLog, resume},
    notify::Told,
    persist::Saved,
    silence::{self, Silence, State},
    time::{Instant, Now, Timestamp},
};

/// Something that happened, and when.
#[derive(Debug)]
pub(super) struct Note {
    pub(super) at: Timestamp,
    /// For how long a group's turn had been due that comes after it.
    pub(super) late: Duration,
    pub(super) what: Noted,
}

/// What may happen. Alerts are known by their hashes in the notification log.
#[derive(Debug)]
pub(super) enum Noted {
    /// The wall clock was set, by so many microseconds.
    ClockSet(i64),
    /// This configuration is in force.
    Config(Arc<Config>),
    /// Something that is not an event.
    Detail(Box<Detail>),
    /// An alert has ended.
    Ends { hash: u64, at: Timestamp, is_said: bool },
    /// The end of an alert was said once more.
    EndsAgain { alert: Alert, hash: u64 },
    /// The firing ones among these alerts were extended after a pause.
    Extended(Snapshot<alert::Entry>, bool),
    /// An alert fires.
    Fires { alert: Alert, hash: u64 },
    /// A member of the cluster came or went.
    Member { name: Arc<str>, is_there: bool },
    /// Another member sent a notification.
    Peer(Box<PeerEntry>),
    /// A known alert was posted as resolved.
    Resolves { alert: Alert, hash: u64 },
    /// A silence is as it is now.
    Silence(Arc<Silence>),
    /// The program ends, with these alerts.
    Stops(Snapshot<alert::Entry>),
    /// Somebody was told, or could not be told.
    Told(Box<Report>),
}

/// How somebody was told.
#[derive(Debug)]
pub(super) struct Report {
    pub(super) receiver: Arc<str>,
    pub(super) integration: String,
    pub(super) group_key: Arc<str>,
    pub(super) reason: &'static str,
    pub(super) error: String,
    pub(super) attempts: u32,
    pub(super) took: Duration,
    /// What was to be told.
    pub(super) alerts: Arc<[Told]>,
    /// Whether that includes alerts which have ended.
    pub(super) sends_resolved: bool,
    /// Given if it failed, was retried or is late.
    pub(super) outcome: Option<Outcome>,
    /// In a cluster, the [identity](peer::identity) of its log entry.
    pub(super) identity: Option<u64>,
}

/// What is known when a file begins.
#[derive(Debug)]
pub(super) struct Opening {
    pub(super) now: Now,
    pub(super) life: Life,
    /// The flags that matter to who is told what.
    pub(super) flags: String,
    pub(super) config: Arc<Config>,
    pub(super) members: Vec<Arc<str>>,
    pub(super) silences: Arc<silence::Table>,
    /// `None` if they are too many.
    pub(super) alerts: Option<Snapshot<alert::Entry>>,
    /// What was told, and when groups flush next; `None` if it is too much.
    pub(super) told: Option<(NotificationLog, Snapshot<Group>)>,
    /// The flushes that are scheduled between ticks, by ascending id.
    pub(super) extra_flushes: Vec<(GroupId, Instant)>,
    /// At a start, the alerts, log and timers that were read from the disk.
    pub(super) restored: Option<Box<Saved>>,
    pub(super) awaits_cluster: bool,
    /// Whether notes were dropped since the last file.
    pub(super) is_after_gap: bool,
    pub(super) started_at: Timestamp,
    pub(super) crashed_after: Option<Timestamp>,
    pub(super) next_rounds: [Instant; 2],
}

/// Notes to make a block of, and perhaps a new file to begin after them.
#[derive(Debug)]
pub struct Packing {
    pub(super) writer: Box<Writer>,
    pub(super) notes: Vec<Vec<Note>>,
    pub(super) opening: Option<Opening>,
    /// Whether this takes some microseconds only.
    pub(super) is_light: bool,
}

/// What is to be written.
#[derive(Debug)]
pub struct Packed {
    /// Writes the file that is the last one now.
    pub(super) writer: Box<Writer>,
    /// What comes at the end of the file that was the last one; may be empty.
    pub(super) block: Vec<u8>,
    /// The beginning of a new file, and when it began in microseconds.
    pub(super) file: Option<(i64, Vec<u8>)>,
}

impl Packing {
    /// Tells whether this takes some microseconds only.
    pub(crate) const fn is_light(&self) -> bool {
        self.is_light
    }

    /// Does it.
    pub(crate) fn run(self) -> Packed {
        let Self { mut writer, notes, opening, .. } = self;
        for note in notes.into_iter().flatten() {
            write(&mut writer, note);
        }
        if let Some(Opening { now, life: Life::GoesOn, alerts, is_after_gap: false, .. }) = &opening
        {
            alerts.iter().for_each(|alerts| write_expiries(&mut writer, now.wall, alerts));
        }
        let block = if writer.is_empty() { Vec::new() } else { writer.take() };
        let Some(opening) = opening else { return Packed { writer, block, file: None } };
        let began = opening.now.wall.as_micros();
        let mut writer = Box::new(opening.write());
        let file = [header(began), writer.take()].concat();
        Packed { writer, block, file: Some((began, file)) }
    }
}

impl Noted {
    /// Returns of how many alerts it tells, at least 1.
    pub(super) fn weight(&self) -> usize {
        match self {
            Self::Told(report) => report.alerts.len().max(1),
            Self::Peer(it) => (it.entry.firing.len() + it.entry.resolved.len()).max(1),
            Self::Extended(alerts, _) | Self::Stops(alerts) => alerts.len().max(1),
            _ => 1,
        }
    }
}

fn write(writer: &mut Writer, note: Note) {
    let Note { at, late, what } = note;
    writer.late(late);
    match what {
        Noted::ClockSet(by) => writer.clock_set(at, by),
        Noted::Config(config) => writer.config(at, config.hash, &config.original),
        Noted::Detail(detail) => writer.detail(at, &detail),
        Noted::Ends { hash, at: ended_at, is_said } => writer.ends(at, hash, ended_at, is_said),
        Noted::EndsAgain { alert, hash } => writer.ends_again(at, &alert, hash),
        Noted::Extended(alerts, has_changed) => {
            let extended = alerts.iter().filter(|(_, it)| it.restored.is_unconfirmed);
            let extended = extended.map(|(_, it)| state_of(it)).collect();
            writer.detail(at, &Detail::Extended(extended, has_changed));
        }
        Noted::Fires { alert, hash } => writer.fires(at, &alert, hash, false),
        Noted::Member { name, is_there } => writer.member(at, &name, is_there),
        Noted::Peer(entry) => entry.write(writer, at),
        Noted::Resolves { alert, hash } => writer.resolves(at, &alert, hash),
        Noted::Silence(silence) => writer.silence(at, &silence, Change::Set),
        Noted::Stops(alerts) => {
            write_expiries(writer, at, &alerts);
            writer.run(at, Build::this().version, "", Life::Stops);
        }
        Noted::Told(report) => write_told(writer, at, &report),
    }
}

/// Records the alerts that have expired since the last flush of their groups.
fn write_expiries(writer: &mut Writer, now: Timestamp, alerts: &Snapshot<alert::Entry>) {
    for (_, entry) in alerts.iter().filter(|(_, it)| it.alert.is_resolved(now)) {
        writer.ends(now, entry.nflog_hash, entry.alert.ends_at.at, false);
    }
}

fn state_of(entry: &alert::Entry) -> AlertState {
    let is_muted = entry.mark == Mark::Suppressed;
    AlertState { is_muted, ..AlertState::of(&entry.alert, entry.nflog_hash, entry.restored) }
}

fn write_told(writer: &mut Writer, at: Timestamp, report: &Report) {
    let told = report.alerts.iter().filter(|told| report.sends_resolved || !told.resolved);
    for told in told.clone() {
        // It may have resolved before this file began.
        writer.alert(&told.alert, told.hash);
        if !told.resolved {
            writer.reworded(at, told.hash, &told.alert.annotations);
        }
    }
    report.identity.inspect(|identity| _ = writer.is_new_notification(*identity));
    report.outcome.inspect(|outcome| writer.detail(at, &Detail::Outcome(*outcome)));
    let words = Words {
        receiver: &report.receiver,
        integration: &report.integration,
        group_key: &report.group_key,
        reason: report.reason,
        error: &report.error,
        attempts: report.attempts,
        took_us: u64::try_from(report.took.as_micros()).unwrap_or(u64::MAX),
    };
    writer.told(at, &words, told.map(|told| (told.hash, told.resolved)));
}

impl Opening {
    fn write(&self) -> Writer {
        let now = self.now.wall;
        let mut writer = Writer::default();
        writer.run(now, Build::this().version, &self.flags, self.life);
        if self.is_after_gap {
            writer.detail(now, &Detail::AfterGap);
        }
        writer.config(now, self.config.hash, &self.config.original);
        for name in &self.members {
            writer.member(now, name, true);
        }
        for silence in self.silences.iter().filter(|it| it.state(now) != State::Expired) {
            writer.silence(now, silence, Change::Known);
        }
        let Some(alerts) = &self.alerts else { return writer };
        for (_, entry) in alerts.iter().filter(|(_, it)| !it.alert.is_resolved(now)) {
            writer.fires(now, &entry.alert, entry.nflog_hash, true);
        }
        if let Some((nflog, groups)) = &self.told {
            for (key, entry) in nflog.entries().iter() {
                writer.log(now, key, entry);
                if self.members.len() > 1 {
                    writer.is_new_notification(peer::identity(key, entry));
                }
            }
            for (_, group) in groups.iter() {
                let (mark, state) = resume::state(self.now, group, &self.config.tree);
                writer.group(now, mark, &state);
            }
        }
        writer.whole(now);
        if matches!(self.life, Life::Starts) {
            // Restored alerts that have resolved may still be notified, which needs their labels.
            for (_, entry) in
                alerts.iter().filter(|(_, it)| it.groups > 0 && it.alert.is_resolved(now))
            {
                writer.ends_again(now, &entry.alert, entry.nflog_hash);
            }
        }
        if let Some(mut state) = self.state() {
            let hashes: BTreeSet<u64> = state.alerts.iter().map(|it| it.hash).collect();
            for (_, it) in alerts.iter().filter(|(_, it)| hashes.contains(&it.nflog_hash)) {
                writer.alert(&it.alert, it.nflog_hash);
            }
            state.reduce_log(&hashes, true);
            writer.detail(now, &Detail::State(state));
        }
        writer
    }

    /// Returns the state for an exact replay, unless it is too large.
    pub(super) fn state(&self) -> Option<detail::State> {
        let awaits_cluster = self.awaits_cluster;
        if self.life == Life::Starts {
            let Saved { alerts, nflog, groups, is_replayed, .. } = &**self.restored.as_ref()?;
            let state =
                |it: &Alert| AlertState::of(it, it.labels.nflog_hash(), Restored::default());
            let process =
                Process::Starts { groups: groups.clone(), has_read_journal: *is_replayed };
            let (alerts, nflog) = (alerts.iter().map(state).collect(), nflog.clone());
            return Some(detail::State { alerts, nflog, process, awaits_cluster });
        }
        let (now, alerts, (log, groups)) = (self.now, self.alerts.as_ref()?, self.told.as_ref()?);
        let keys = log.entries().iter().map(|(key, _)| key);
        let keys: BTreeSet<_> = keys.chain(log.all_pending().map(|(key, _)| key)).collect();
        let record = |key: &nflog::Key| (key.clone(), log.record(key).into_owned());
        let nflog: Vec<_> = keys.into_iter().map(record).collect();
        // A reload brings a resolved alert back if a receiver may consider it firing.
        let open = detail::open_alerts(&nflog);
        let alerts = alerts.iter().filter(|(_, it)| {
            it.groups > 0 || !it.alert.is_resolved(now.wall) || open.contains(&it.nflog_hash)
        });
        let wall = |at: Instant| now.wall + at.since(now.instant) - now.instant.since(at);
        let resolved = |id: &AlertId| {
            let entry = self.alerts.as_ref()?.get(id.0)?;
            entry.alert.is_resolved(now.wall).then_some(entry.nflog_hash)
        };
        let extra_flush = |id: u32| {
            let index = self.extra_flushes.binary_search_by_key(&GroupId(id), |it| it.0).ok()?;
            Some(wall(self.extra_flushes[index].1))
        };
        let timers = groups.iter().map(|(id, group)| Timer {
            mark: resume::state(now, group, &self.config.tree).0,
            next_flush: wall(group.next_flush),
            extra_flush: extra_flush(id),
            flushes: group.flushes,
            resolved: group.members.iter().filter_map(resolved).collect(),
            muted_by: group.muted_by.to_vec(),
            is_flushing: group.flight.is_some(),
            other_phase: group.other_phase().map(|first| first.map(wall)),
        });
        let running = Running {
            started_at: self.started_at,
            crashed_after: self.crashed_after,
            timers: timers.collect(),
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

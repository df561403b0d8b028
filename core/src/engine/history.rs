//! Records history in small files in the data directory, which are kept for the retention period.
//! See [`campana_storage::history`].
//!
//! The event loop only collects notes. Periodically it passes them, with the writer, to a worker,
//! which returns the writer and the encoded bytes. At most one job and one write are in flight.

mod duty;
mod first_posts;
mod mutes;
mod packing;
mod peer;
pub(crate) mod record;

use alloc::{boxed::Box, collections::VecDeque, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::{
    event::Event,
    id::{Counter, RecordId, WorkId},
    time::{Deadline, Instant, Now, Reason, Timestamp},
};
use campana_config::settings::Settings;
use campana_storage::{
    history::{
        Lifecycle, Writer,
        detail::{Detail, HISTORY_WAIT, State},
        file_name,
    },
    persist::{HistoryFile, Saved, Volume},
};

use self::{
    mutes::RecordedMutes,
    packing::{InitialState, NewFile, Note, NoteKind},
    record::HISTORY_STATE_MAX,
};
use super::{Output, Work, effects::Effects, observation::ObserverContext};

pub use self::packing::{Packed, Packing};

/// History records that are buffered before they are compressed and written, unless
/// `HISTORY_WAIT` passes first. Each alert of a notification counts as one.
pub(crate) const HISTORY_BUFFER_RECORDS: usize = 4096;

/// Bytes after which a new history file is started, not counting its initial snapshot. A file with
/// a larger snapshot may grow by the size of that snapshot.
pub const HISTORY_FILE_BYTES: u64 = 8 << 20;

/// Maximum period covered by one history file, since expired history is deleted file by file.
pub(crate) const HISTORY_FILE_PERIOD: Duration = Duration::from_secs(86_400);

/// How long history writes pause after a failure, to leave disk space for more important data.
pub(crate) const HISTORY_PAUSE: Duration = Duration::from_secs(600);

/// How long a file system may take to free the space of a removed file.
const REMOVAL_TIME: Duration = Duration::from_secs(1);

/// The id bit that distinguishes history writes from those of the event recorder.
const HISTORY_ID_BIT: u64 = 1 << 63;

/// A larger change of the clock offset, in microseconds, counts as a wall clock jump.
const CLOCK_JUMP_MIN: u64 = 500_000;

/// Notes up to this total weight are encoded on the event loop.
const LIGHT_WEIGHT_MAX: usize = 8;

const NOTES_PER_CHUNK: usize = 256;

/// After this long without a record, the next turn records that the server is running. That narrows
/// the gap that a crash leaves, without waking an idle server.
const ALIVE_INTERVAL: Duration = Duration::from_secs(60);

/// The history of an engine.
#[derive(Debug)]
pub(super) struct History {
    /// The notes since the last encoding job. They are chunked because many can accumulate while
    /// the worker is busy, and reallocating them all would be slow.
    notes: Vec<Vec<Note>>,
    /// The total weight of the notes.
    weight: usize,
    /// When the notes must be encoded.
    due: Option<Instant>,
    /// The wall clock minus the monotonic clock, in microseconds.
    clock_offset: i64,
    packer: Packer,
    directory: Arc<str>,
    retention: Duration,
    size_max: u64,
    /// The size at which a new file is started.
    file_bytes: u64,
    /// The last removal of files for lack of free space.
    removing: Option<Removal>,
    /// The existing files; the last one is being written.
    files: VecDeque<HistoryFile>,
    /// Encoded blocks that are not written yet.
    packed: VecDeque<Block>,
    ids: Counter,
    busy: Option<RecordId>,
    /// The number of the file that was written last.
    written: u64,
    /// Until when writing is paused after a failure. A new file is started then.
    paused_until: Option<Instant>,
    is_failing: bool,
    /// The size of the initial state in the last file.
    initial_bytes: u64,
    /// The bytes that were appended after the initial state.
    appended_bytes: u64,
    /// Whether this run has started a file.
    has_begun: bool,
    /// Whether a new file must be started.
    is_due: bool,
    /// Whether notes were dropped since the last file began.
    has_gap: bool,
    /// When the last note was taken.
    noted_at: Instant,
    /// The duration of the last finished delivery attempt.
    last_attempt: Duration,
    mutes: RecordedMutes,
    first_posts: first_posts::FirstPosts,
    /// The state that the engine was restored from, kept until the first file is started.
    restored: Option<Box<Saved>>,
}

/// A removal of history files, which the file system may not have completed.
#[derive(Clone, Copy, Debug)]
struct Removal {
    /// The free space before the removal, in bytes.
    free_before: u64,
    /// Until when a measurement of the free space may not show the removal yet.
    until: Instant,
}

/// Encoded bytes to append to a history file.
#[derive(Debug)]
struct Block {
    /// The number of the file.
    number: u64,
    bytes: Vec<u8>,
}

/// A history file that can be read.
#[derive(Debug)]
pub(super) struct StoredFile {
    pub(super) name: String,
    pub(super) path: Arc<str>,
    pub(super) bytes: u64,
}

/// The writer, or the job that currently owns it.
#[derive(Debug)]
enum Packer {
    Idle(Box<Writer>),
    /// A worker has the writer.
    Busy(WorkId),
}

impl History {
    /// Creates the history of an engine. Returns `None` if history is disabled.
    pub(super) fn new(now: Instant, settings: &Settings, saved: &Saved) -> Option<Self> {
        if settings.history_retention.is_zero() || settings.history_size_max == 0 {
            return None;
        }
        let files = saved.history.clone()?;
        let written = files.last().map_or(0, |file| file.number);
        let restored =
            (saved.alerts.len().max(saved.nflog.len()) <= HISTORY_STATE_MAX).then(|| {
                Box::new(Saved {
                    alerts: saved.alerts.clone(),
                    nflog: saved.nflog.clone(),
                    groups: saved.groups.clone(),
                    is_replayed: saved.is_replayed,
                    ..Saved::default()
                })
            });
        Some(Self {
            notes: Vec::new(),
            weight: 0,
            due: None,
            clock_offset: 0,
            packer: Packer::Idle(Box::default()),
            directory: settings.storage_path.trim_end_matches('/').into(),
            retention: settings.history_retention,
            size_max: settings.history_size_max,
            file_bytes: HISTORY_FILE_BYTES,
            removing: None,
            files: files.into(),
            packed: VecDeque::new(),
            ids: Counter::default(),
            busy: None,
            written,
            paused_until: None,
            is_failing: false,
            initial_bytes: 0,
            appended_bytes: 0,
            has_begun: false,
            is_due: true,
            has_gap: false,
            noted_at: now,
            last_attempt: Duration::ZERO,
            mutes: RecordedMutes::default(),
            first_posts: first_posts::FirstPosts::default(),
            restored,
        })
    }

    /// Returns whether a write belongs to history.
    pub(super) fn owns(id: RecordId) -> bool {
        id.0 & HISTORY_ID_BIT != 0
    }

    pub(super) fn is_idle(&self) -> bool {
        let is_written = self.notes.is_empty() && self.packed.is_empty();
        let is_packed = matches!(self.packer, Packer::Idle(_));
        self.busy.is_none() && is_packed && (is_written || self.paused_until.is_some())
    }

    pub(super) fn deadline(&self) -> Option<Deadline> {
        let at = match (self.paused_until, &self.packer) {
            (Some(until), _) => until,
            (None, Packer::Idle(_)) => self.due?,
            (None, Packer::Busy(_)) => return None,
        };
        Some(Deadline { at, reason: Reason::Event })
    }

    /// Returns whether notes reach the files.
    pub(super) const fn is_recording(&self) -> bool {
        !self.has_gap
    }

    pub(super) fn note_detail(&mut self, now: Now, detail: Detail) {
        self.note(now, NoteKind::Detail(Box::new(detail)));
    }

    /// Adds a note, unless writing is paused.
    fn note(&mut self, now: Now, kind: NoteKind) {
        self.note_late(now, Duration::ZERO, kind);
    }

    /// Like [`note`](Self::note), for an input that is handled before a flush that is overdue by
    /// `late`. The event loop handles inputs before timers.
    fn note_late(&mut self, now: Now, late: Duration, kind: NoteKind) {
        let clock_offset = clock_offset(now);
        if clock_offset.abs_diff(self.clock_offset) > CLOCK_JUMP_MIN {
            let kind = NoteKind::ClockSet(clock_offset - self.clock_offset);
            self.push(now.instant, Note { at: now.wall, late: Duration::ZERO, kind });
            self.clock_offset = clock_offset;
        }
        self.push(now.instant, Note { at: now.wall, late, kind });
    }

    fn push(&mut self, now: Instant, note: Note) {
        self.noted_at = now;
        if self.paused_until.is_none() {
            self.due.get_or_insert(now + HISTORY_WAIT);
            self.weight += note.kind.weight();
            match self.notes.last_mut().filter(|chunk| chunk.len() < NOTES_PER_CHUNK) {
                Some(chunk) => chunk.push(note),
                None => {
                    let mut chunk = Vec::with_capacity(NOTES_PER_CHUNK);
                    chunk.push(note);
                    self.notes.push(chunk);
                }
            }
        }
    }

    /// Takes the collected notes.
    fn take_notes(&mut self) -> Vec<Vec<Note>> {
        self.due = None;
        self.weight = 0;
        core::mem::take(&mut self.notes)
    }

    /// Discards the unwritten data and pauses writing.
    fn pause(&mut self, now: Instant) {
        self.paused_until = Some(now + HISTORY_PAUSE);
        self.has_gap = true;
        self.take_notes();
        self.packed.clear();
    }

    /// Takes the result of an encoding job.
    fn take_packed(&mut self, packed: Packed) {
        let Packed { writer, block, file } = packed;
        self.packer = Packer::Idle(writer);
        if self.paused_until.is_some() {
            return;
        }
        if !block.is_empty() {
            self.appended_bytes += block.len() as u64;
            self.packed.push_back(Block { number: self.number(), bytes: block });
        }
        if let Some(NewFile { began, bytes }) = file {
            self.initial_bytes = bytes.len() as u64;
            self.appended_bytes = 0;
            let number = self.number() + 1;
            self.files.push_back(HistoryFile { number, bytes: 0, began });
            self.packed.push_back(Block { number, bytes });
        }
    }

    /// Returns whether the current file is due for rotation.
    fn is_full(&self, now: Timestamp) -> bool {
        let Some(file) = self.files.back() else { return true };
        let age = Duration::from_micros(u64::try_from(now.as_micros() - file.began).unwrap_or(0));
        // A file with a large initial state may hold as many bytes of later events.
        self.appended_bytes > self.initial_bytes.max(self.file_bytes) || age > HISTORY_FILE_PERIOD
    }

    /// Returns the files to remove because they exceed the retention or the size limit. A file with
    /// pending writes is kept.
    fn sweep(&mut self, now: Timestamp, size_max: u64) -> Vec<u64> {
        let oldest = (now - self.retention).as_micros();
        let mut size: u64 = self.files.iter().map(|file| file.bytes).sum();
        let mut gone = Vec::new();
        while let [first, next, ..] = self.files.make_contiguous()
            && first.number < self.written
            && (next.began <= oldest || size > size_max)
        {
            size -= first.bytes;
            gone.push(first.number);
            self.files.pop_front();
        }
        gone
    }

    /// Returns the number of the last file.
    fn number(&self) -> u64 {
        self.files.back().map_or(0, |file| file.number)
    }

    fn path_of(&self, number: u64) -> Arc<str> {
        format!("{}/{}", self.directory, file_name(number)).into()
    }

    /// Returns the size and start time of the stored history.
    pub(super) fn size(&self) -> campana_snapshot::disk::History {
        let since = self.files.front().map_or(0, |first| first.began);
        campana_snapshot::disk::History {
            since: Timestamp::from_micros(since),
            bytes: self.files.iter().map(|file| file.bytes).sum(),
            bytes_max: self.size_max,
        }
    }

    /// Returns the files that cover the time from `since` on.
    pub(super) fn files_since(&self, since: Timestamp) -> Vec<StoredFile> {
        let us = since.as_micros();
        // The last file that started earlier contains the state at that time.
        let first = self.files.iter().rposition(|file| file.began <= us).unwrap_or(0);
        let files = self.files.iter().skip(first).filter(|file| file.bytes > 0);
        files
            .map(|file| StoredFile {
                name: file_name(file.number),
                path: self.path_of(file.number),
                bytes: file.bytes,
            })
            .collect()
    }

    /// Pauses history and removes old files, to make room after a journal or checkpoint write
    /// failed.
    pub(super) fn free_disk_space(&mut self, now: Now, fx: &mut Effects) {
        if self.paused_until.is_some() {
            return;
        }
        self.pause(now.instant);
        let size: u64 = self.files.iter().map(|file| file.bytes).sum();
        let gone = self.sweep(now.wall, size / 2);
        fx.extend(gone.into_iter().map(|number| Output::Remove(file_name(number))));
    }

    /// Removes the oldest files until they make up for a `shortage` of free space. If that takes
    /// the current file too, history pauses.
    pub(super) fn fit(&mut self, now: Now, volume: Volume, shortage: u64, fx: &mut Effects) {
        self.file_bytes = HISTORY_FILE_BYTES.min(volume.file_bytes());
        let is_stale = self.removing.is_some_and(|removal| {
            volume.free <= removal.free_before && now.instant < removal.until
        });
        if shortage == 0 || is_stale {
            return;
        }
        let before = self.size().bytes;
        let mut gone = self.sweep(now.wall, before.saturating_sub(shortage));
        if before - self.size().bytes < shortage {
            self.pause(now.instant);
        }
        // A write in flight would create its file again.
        if before - self.size().bytes < shortage && self.busy.is_none() {
            gone.extend(self.files.iter().filter(|file| file.bytes > 0).map(|file| file.number));
            // The last one stays in the list, so that its number is not used again.
            let last = self.files.pop_back().map(|file| HistoryFile {
                bytes: 0,
                began: now.wall.as_micros(),
                ..file
            });
            self.files = last.into_iter().collect();
        }
        if !gone.is_empty() {
            self.removing =
                Some(Removal { free_before: volume.free, until: now.instant + REMOVAL_TIME });
            fx.log(Event::HistoryDeleted { bytes: before - self.size().bytes, free: volume.free });
            fx.extend(gone.into_iter().map(|number| Output::Remove(file_name(number))));
        }
    }

    /// Encodes and writes the notes, if enough have accumulated or they are due.
    pub(super) fn write(
        &mut self,
        cx: &ObserverContext<'_>,
        is_shutting_down: bool,
        fx: &mut Effects,
    ) {
        let now = cx.now;

        if let Some(until) = self.paused_until {
            if until > now.instant {
                return;
            }
            self.paused_until = None;
            self.is_due = true;
        }
        if now.instant >= self.noted_at + ALIVE_INTERVAL && !is_shutting_down {
            self.note_detail(now, Detail::Alive);
        }
        self.write_packed(now, fx);
        self.pack_notes(cx, is_shutting_down, fx);
    }

    /// Starts a job that encodes the notes.
    fn pack_notes(&mut self, cx: &ObserverContext<'_>, is_shutting_down: bool, fx: &mut Effects) {
        let now = cx.now;

        let begins = self.is_due && !is_shutting_down;
        let is_final = is_shutting_down && !self.notes.is_empty();
        let is_wanted = is_final
            || self.weight >= HISTORY_BUFFER_RECORDS
            || self.due.is_some_and(|due| due <= now.instant);
        if !begins && !is_wanted {
            return;
        }
        let Packer::Idle(writer) = &mut self.packer else { return };
        let writer = core::mem::take(writer);
        let is_light = !begins && self.weight <= LIGHT_WEIGHT_MAX;
        let mut notes = self.take_notes();
        if !self.has_begun || self.has_gap {
            // The initial state of the new file includes the effects of these notes, and the
            // previous file must not appear to continue.
            notes.clear();
        }
        let initial_state = begins.then(|| self.open_file(cx));

        let job = Packing { writer, notes, initial_state, is_light };
        self.packer = Packer::Busy(fx.work(Work::PackHistory(job.into())));
    }

    /// Returns the initial state of a new file.
    fn open_file(&mut self, cx: &ObserverContext<'_>) -> InitialState {
        let has_begun = core::mem::replace(&mut self.has_begun, true);
        self.is_due = false;
        self.mutes = RecordedMutes::default();
        self.clock_offset = clock_offset(cx.now);
        InitialState {
            life: if has_begun { Lifecycle::GoesOn } else { Lifecycle::Starts },
            restored: self.restored.take(),
            is_after_gap: core::mem::take(&mut self.has_gap),
            ..initial_state(cx)
        }
    }

    /// Handles the result of an encoding job.
    pub(super) fn on_packed(&mut self, now: Now, packed: Packed) {
        self.take_packed(packed);
        self.is_due |= self.has_begun && self.is_full(now.wall);
    }

    /// Pauses history if the job that panicked owned the writer. Returns whether it did.
    pub(super) fn on_job_lost(&mut self, now: Now, id: WorkId) -> bool {
        if !matches!(self.packer, Packer::Busy(job) if job == id) {
            return false;
        }
        self.packer = Packer::Idle(Box::default());
        self.pause(now.instant);
        true
    }

    /// Starts the write of the next encoded block.
    fn write_packed(&mut self, now: Now, fx: &mut Effects) {
        if self.busy.is_some() {
            return;
        }
        let Some(Block { number, bytes }) = self.packed.pop_front() else { return };
        let file = self.files.iter_mut().find(|file| file.number == number);
        let file = file.expect("a file is kept until its blocks are written");
        file.bytes += bytes.len() as u64;
        if core::mem::replace(&mut self.written, number) != number {
            let gone = self.sweep(now.wall, self.size_max);
            fx.extend(gone.into_iter().map(|number| Output::Remove(file_name(number))));
        }
        let id = RecordId(self.ids.next() | HISTORY_ID_BIT);
        self.busy = Some(id);
        let path = self.path_of(number);
        fx.push(Output::Record(id, Some(path), bytes));
    }

    /// Handles the result of a history write.
    pub(super) fn on_written(&mut self, now: Now, result: Result<(), String>, fx: &mut Effects) {
        self.busy = None;
        let was_failing = core::mem::replace(&mut self.is_failing, result.is_err());
        if let Err(err) = result {
            self.pause(now.instant);
            if !was_failing {
                fx.log(Event::HistoryNotWritten { err });
            }
        }
    }
}

/// Returns the wall clock minus the monotonic clock, in microseconds.
fn clock_offset(now: Now) -> i64 {
    now.wall.as_micros() - (now.instant.as_nanos() / 1000).cast_signed()
}

/// Returns the state with which a file of this running process would begin now.
pub(super) fn running_state(cx: &ObserverContext<'_>) -> Option<State> {
    initial_state(cx).state()
}

fn initial_state(cx: &ObserverContext<'_>) -> InitialState {
    let now = cx.now;
    // A very large server records only the alerts that fire or resolve later.
    let has_alerts = cx.alerts.len() <= HISTORY_STATE_MAX;
    let has_log = cx.log.entries().len() + cx.records.len() <= HISTORY_STATE_MAX;
    let members = cx.cluster.iter().flat_map(|cluster| cluster.members());
    InitialState {
        now,
        life: Lifecycle::GoesOn,
        flags: cx.settings.recorded_flags(),
        config: cx.config.clone(),
        members: members.map(|peer| peer.name).collect(),
        silences: cx.silences.table(),
        alerts: has_alerts.then(|| cx.alerts.snapshot()),
        log_and_groups: has_log.then(|| (cx.log.clone(), cx.groups.snapshot())),
        extra_flushes: if has_log { cx.groups.extra_flushes() } else { Vec::new() },
        restored: None,
        awaits_cluster: !cx.notifier.is_settled(),
        is_after_gap: false,
        started_at: cx.started_at,
        records: cx.records.snapshot(),
        next_rounds: cx.storage.schedule().next_rounds(),
        earlier_runs: cx.downtime.earlier_runs().to_vec(),
    }
}

//! History: what happened goes into small files of the data directory, which are kept for a while.
//! See [`crate::history`].
//!
//! The owner takes notes. Now and then a worker gets them together with the writer, and gives that
//! back with bytes for the disk. No more than one computation and one write are under way.

mod packing;
mod peer;
mod record;

use alloc::{boxed::Box, collections::VecDeque, format, string::String, sync::Arc, vec::Vec};
use core::time::Duration;

use self::packing::{Note, Noted, Opening};
pub use self::packing::{Packed, Packing};
use super::{Node, Output, Work};
use crate::{
    cli::Options,
    event::Event,
    history::{
        Life, Writer,
        detail::{Detail, State},
        file_name,
    },
    id::{Counter, RecordId, WorkId},
    limits::{
        HISTORY_FILE_BYTES, HISTORY_FILE_LASTS, HISTORY_NOTES, HISTORY_PAUSE, HISTORY_STATE_MAX,
        HISTORY_WAIT,
    },
    persist::{HistoryFile, Saved},
    time::{Deadline, Instant, Now, Reason, Timestamp},
    view,
};

/// What tells the writes of history from those of the event recorder.
const OWN: u64 = 1 << 63;

/// Microseconds by which the clocks may drift apart before that counts as a clock that was set.
const CLOCK_SET: u64 = 500_000;

/// Notes that weigh no more are packed by the owner itself.
const LIGHT: usize = 8;

const NOTES_PER_PIECE: usize = 256;

/// After so long without a record, the next turn records that the server is running. That narrows
/// the gap of a crash, and wakes no idle server.
const ALIVE_INTERVAL: Duration = Duration::from_secs(60);

/// The history of a node.
#[derive(Debug)]
pub(super) struct History {
    /// What happened since the last notes were packed. In pieces, since they may become many while
    /// the worker has something else to do, and to move them all would take long.
    notes: Vec<Vec<Note>>,
    /// How much that is.
    weight: usize,
    /// Until when notes may wait to be packed.
    due: Option<Instant>,
    /// How far the wall clock is ahead of the one that nobody sets, in microseconds.
    ahead: i64,
    packer: Packer,
    folder: Arc<str>,
    retention: Duration,
    size_max: u64,
    /// The files that are there, the one that is written last.
    files: VecDeque<HistoryFile>,
    /// What is packed for them, by their numbers, and not written yet.
    packed: VecDeque<(u64, Vec<u8>)>,
    ids: Counter,
    busy: Option<RecordId>,
    /// The number of the file that was written last.
    written: u64,
    /// Until when nothing is written, since that failed. A new file begins then.
    paused_until: Option<Instant>,
    is_failing: bool,
    /// Bytes with which the last file began.
    opening: u64,
    /// Bytes that came after them.
    news: u64,
    /// Whether there is a file of this run.
    has_begun: bool,
    /// Whether a new file is to begin.
    is_due: bool,
    /// Whether notes were dropped since the last file began.
    has_gap: bool,
    /// When the last note was taken.
    noted_at: Instant,
    /// How long the attempt took that ended last.
    last_attempt: Duration,
    /// What the node was restored from, until the first file begins.
    restored: Option<Box<Saved>>,
}

/// Where the writer is.
#[derive(Debug)]
enum Packer {
    Here(Box<Writer>),
    /// With a computation.
    Away(WorkId),
}

impl History {
    /// Makes the history of a node; `None` where none is kept.
    pub(super) fn new(now: Instant, options: &Options, saved: &Saved) -> Option<Self> {
        let files = saved.history.clone().filter(|_| !options.history_retention.is_zero())?;
        if options.history_size_max == 0 {
            return None;
        }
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
            ahead: 0,
            packer: Packer::Here(Box::default()),
            folder: options.storage_path.trim_end_matches('/').into(),
            retention: options.history_retention,
            size_max: options.history_size_max,
            files: files.into(),
            packed: VecDeque::new(),
            ids: Counter::default(),
            busy: None,
            written,
            paused_until: None,
            is_failing: false,
            opening: 0,
            news: 0,
            has_begun: false,
            is_due: true,
            has_gap: false,
            noted_at: now,
            last_attempt: Duration::ZERO,
            restored,
        })
    }

    /// Tells whether a write is one of history.
    pub(super) fn owns(id: RecordId) -> bool {
        id.0 & OWN != 0
    }

    pub(super) fn is_idle(&self) -> bool {
        let is_written = self.notes.is_empty() && self.packed.is_empty();
        let is_packed = matches!(self.packer, Packer::Here(_));
        self.busy.is_none() && is_packed && (is_written || self.paused_until.is_some())
    }

    pub(super) fn deadline(&self) -> Option<Deadline> {
        let at = match (self.paused_until, &self.packer) {
            (Some(until), _) => until,
            (None, Packer::Here(_)) => self.due?,
            (None, Packer::Away(_)) => return None,
        };
        Some(Deadline { at, reason: Reason::Event })
    }

    /// Returns whether notes reach the files.
    pub(super) const fn is_recording(&self) -> bool {
        !self.has_gap
    }

    fn note_detail(&mut self, now: Now, detail: Detail) {
        self.note(now, Noted::Detail(Box::new(detail)));
    }

    /// Notes something, unless nothing is written.
    fn note(&mut self, now: Now, what: Noted) {
        self.note_late(now, Duration::ZERO, what);
    }

    /// As [`note`](Self::note), before a group whose turn had come so long ago: what is there is
    /// taken before what is due.
    fn note_late(&mut self, now: Now, late: Duration, what: Noted) {
        let ahead = ahead(now);
        if ahead.abs_diff(self.ahead) > CLOCK_SET {
            let what = Noted::ClockSet(ahead - self.ahead);
            self.push(now.instant, Note { at: now.wall, late: Duration::ZERO, what });
            self.ahead = ahead;
        }
        self.push(now.instant, Note { at: now.wall, late, what });
    }

    fn push(&mut self, now: Instant, note: Note) {
        self.noted_at = now;
        if self.paused_until.is_none() {
            self.due.get_or_insert(now + HISTORY_WAIT);
            self.weight += note.what.weight();
            match self.notes.last_mut().filter(|piece| piece.len() < NOTES_PER_PIECE) {
                Some(piece) => piece.push(note),
                None => {
                    let mut piece = Vec::with_capacity(NOTES_PER_PIECE);
                    piece.push(note);
                    self.notes.push(piece);
                }
            }
        }
    }

    /// Takes what was noted.
    fn take_notes(&mut self) -> Vec<Vec<Note>> {
        self.due = None;
        self.weight = 0;
        core::mem::take(&mut self.notes)
    }

    /// Writes nothing for a while.
    fn pause(&mut self, now: Instant) {
        self.paused_until = Some(now + HISTORY_PAUSE);
        self.has_gap = true;
        self.take_notes();
        self.packed.clear();
    }

    /// Takes what a computation made of notes.
    fn take_packed(&mut self, packed: Packed) {
        let Packed { writer, block, file } = packed;
        self.packer = Packer::Here(writer);
        if self.paused_until.is_some() {
            return;
        }
        if !block.is_empty() {
            self.news += block.len() as u64;
            self.packed.push_back((self.number(), block));
        }
        if let Some((began, bytes)) = file {
            (self.opening, self.news) = (bytes.len() as u64, 0);
            let number = self.number() + 1;
            self.files.push_back(HistoryFile { number, bytes: 0, began });
            self.packed.push_back((number, bytes));
        }
    }

    /// Tells whether the file that is written has had enough.
    fn is_full(&self, now: Timestamp) -> bool {
        let Some(file) = self.files.back() else { return true };
        let age = Duration::from_micros(u64::try_from(now.as_micros() - file.began).unwrap_or(0));
        // A file that began with a lot gets as much to say of what came then.
        self.news > self.opening.max(HISTORY_FILE_BYTES) || age > HISTORY_FILE_LASTS
    }

    /// Returns the files to remove: what is too old, and what there is no room for. One to which
    /// something is still to be written stays.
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
        format!("{}/{}", self.folder, file_name(number)).into()
    }

    /// Returns how much there is.
    pub(super) fn size(&self) -> view::disk::History {
        let since = self.files.front().map_or(0, |first| first.began);
        view::disk::History {
            since: Timestamp::from_micros(since),
            bytes: self.files.iter().map(|file| file.bytes).sum(),
            bytes_max: self.size_max,
        }
    }

    /// Returns the files that say what happened since a time: their names, paths and sizes.
    pub(super) fn files_since(&self, since: Timestamp) -> Vec<(String, Arc<str>, u64)> {
        let us = since.as_micros();
        // The file that had begun before says how it was then.
        let first = self.files.iter().rposition(|file| file.began <= us).unwrap_or(0);
        let files = self.files.iter().skip(first).filter(|file| file.bytes > 0);
        files.map(|file| (file_name(file.number), self.path_of(file.number), file.bytes)).collect()
    }
}

/// Returns how far the wall clock is ahead of the one that nobody sets, in microseconds.
fn ahead(now: Now) -> i64 {
    now.wall.as_micros() - (now.instant.as_nanos() / 1000).cast_signed()
}

impl Node {
    /// Gives history's room to what matters more, when that cannot be written.
    pub(super) fn spare_disk(&mut self, now: Now) {
        let Some(history) = &mut self.watchers.history else { return };
        if history.paused_until.is_some() {
            return;
        }
        history.pause(now.instant);
        let size: u64 = history.files.iter().map(|file| file.bytes).sum();
        let gone = history.sweep(now.wall, size / 2);
        self.outputs.extend(gone.into_iter().map(|number| Output::Remove(file_name(number))));
    }

    /// Has packed and written what has gathered, when enough has or its time has come.
    pub(super) fn write_history(&mut self, now: Now, is_ending: bool) {
        let Some(history) = &mut self.watchers.history else { return };
        if let Some(until) = history.paused_until {
            if until > now.instant {
                return;
            }
            history.paused_until = None;
            history.is_due = true;
        }
        if now.instant >= history.noted_at + ALIVE_INTERVAL && !is_ending {
            history.note_detail(now, Detail::Alive);
        }
        self.write_packed(now);
        self.pack_notes(now, is_ending);
    }

    /// Has a worker pack the notes.
    fn pack_notes(&mut self, now: Now, is_ending: bool) {
        let Some(history) = &mut self.watchers.history else { return };
        let begins = history.is_due && !is_ending;
        let is_wanted = is_ending && !history.notes.is_empty()
            || history.weight >= HISTORY_NOTES
            || history.due.is_some_and(|due| due <= now.instant);
        if !begins && !is_wanted {
            return;
        }
        let Packer::Here(writer) = &mut history.packer else { return };
        let writer = core::mem::take(writer);
        let is_light = !begins && history.weight <= LIGHT;
        let mut notes = history.take_notes();
        if !history.has_begun || history.has_gap {
            // The new file begins with their result, and the last one must not seem to go on.
            notes.clear();
        }
        let opening = begins.then(|| self.open_history(now));
        let id = WorkId(self.ids.work.next());
        if let Some(history) = &mut self.watchers.history {
            history.packer = Packer::Away(id);
        }
        let job = Packing { writer, notes, opening, is_light };
        self.outputs.push_back(Output::Work(id, Work::PackHistory(job.into())));
    }

    /// Returns what a new file begins with.
    fn open_history(&mut self, now: Now) -> Opening {
        let (mut life, mut restored, mut is_after_gap) = (Life::Starts, None, false);
        if let Some(history) = &mut self.watchers.history {
            if core::mem::replace(&mut history.has_begun, true) {
                life = Life::GoesOn;
            }
            history.is_due = false;
            history.ahead = ahead(now);
            (restored, is_after_gap) =
                (history.restored.take(), core::mem::take(&mut history.has_gap));
        }
        Opening { life, restored, is_after_gap, ..self.opening(now) }
    }

    /// Returns the state with which a file of this running process would begin now.
    pub(crate) fn history_state(&self, now: Now) -> Option<State> {
        self.opening(now).state()
    }

    fn opening(&self, now: Now) -> Opening {
        // A very large server records only the alerts that fire or resolve later.
        let (has_alerts, has_told) =
            (self.alerts.len() <= HISTORY_STATE_MAX, self.nflog().len() <= HISTORY_STATE_MAX);
        let members = self.cluster.iter().flat_map(|cluster| cluster.members());
        Opening {
            now,
            life: Life::GoesOn,
            flags: self.options.recorded_flags(),
            config: self.config.clone(),
            members: members.map(|peer| peer.name).collect(),
            silences: self.silences.table(),
            alerts: has_alerts.then(|| self.alerts.snapshot()),
            told: has_told.then(|| (self.nflog.clone(), self.groups.snapshot())),
            extra_flushes: if has_told { self.groups.extra_flushes() } else { Vec::new() },
            restored: None,
            awaits_cluster: !self.notifier.is_settled(),
            is_after_gap: false,
            started_at: self.started_at,
            crashed_after: self.downtime.unrecorded_since,
            next_rounds: self.disk.schedule().next_rounds(),
        }
    }

    /// Takes what a worker made of notes.
    pub(super) fn on_history_packed(&mut self, now: Now, packed: Packed) {
        let Some(history) = &mut self.watchers.history else { return };
        history.take_packed(packed);
        history.is_due |= history.has_begun && history.is_full(now.wall);
    }

    /// Stops for a while when a worker has lost the writer; tells whether it did.
    pub(super) fn on_history_lost(&mut self, now: Now, id: WorkId) -> bool {
        let Some(history) = &mut self.watchers.history else { return false };
        if !matches!(history.packer, Packer::Away(away) if away == id) {
            return false;
        }
        history.packer = Packer::Here(Box::default());
        history.pause(now.instant);
        true
    }

    /// Has the next of what is packed written.
    fn write_packed(&mut self, now: Now) {
        let Some(history) = &mut self.watchers.history else { return };
        if history.busy.is_some() {
            return;
        }
        let Some((number, bytes)) = history.packed.pop_front() else { return };
        let file = history.files.iter_mut().find(|file| file.number == number);
        let file = file.expect("it stays until all of it is written");
        file.bytes += bytes.len() as u64;
        if core::mem::replace(&mut history.written, number) != number {
            let gone = history.sweep(now.wall, history.size_max);
            self.outputs.extend(gone.into_iter().map(|number| Output::Remove(file_name(number))));
        }
        let id = RecordId(history.ids.next() | OWN);
        history.busy = Some(id);
        let path = history.path_of(number);
        self.outputs.push_back(Output::Record(id, Some(path), bytes));
    }

    /// Takes how a write went.
    pub(super) fn on_history_written(&mut self, now: Now, result: Result<(), String>) {
        let Some(history) = &mut self.watchers.history else { return };
        history.busy = None;
        let was_failing = core::mem::replace(&mut history.is_failing, result.is_err());
        if let Err(err) = result {
            history.pause(now.instant);
            if !was_failing {
                self.log(Event::HistoryNotWritten { err });
            }
        }
    }
}

//! The journal of a running node: batching of changes, scheduling of writes, and durability.
//!
//! Normally one append is in flight. Changes accumulate meanwhile and go into the next, so the
//! disk's speed decides how many changes share one fsync. A file on which an append failed is never
//! written again, since its content on disk is unknown. Recovery takes a checkpoint, which holds
//! the full state, and a new file after it.
//!
//! An fsync takes milliseconds and a write microseconds. So that requests that only need a write do
//! not wait for an fsync, a second append may [overtake](Journal::overtake) one that syncs.

use alloc::{borrow::Cow, format, string::String, sync::Arc, vec::Vec};
use core::{ops::Range, time::Duration};

use campana_base::{
    id::{AlertId, AppendId, Counter},
    time::{Deadline, Instant, Now, Reason},
};
use campana_labels::Labels;
use campana_model::alert::{
    Change, Store,
    firing::{RESEND_WRITE_DELAY, Transition, Update},
};
use serde::{Deserialize, Serialize};

use super::{
    Saved,
    block::{self, BLOCK, HEADER, Header},
    changes::Changes,
    record::{AnnotationDelta, Record, Refreshed},
};

/// Interval between fsyncs of changes that need not be durable immediately. This much is lost on
/// power failure, as in databases that are configured to sync every second.
pub(crate) const JOURNAL_SYNC_INTERVAL: Duration = Duration::from_secs(1);

/// Timeout of one append, after which the journal counts as broken, so that responses do not wait
/// forever for a hung disk.
pub(crate) const JOURNAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum bytes of changes buffered while the disk is busy. Beyond that, the journal counts as
/// broken until a checkpoint, which is smaller than those changes, has been written.
pub(crate) const JOURNAL_PENDING_BYTES_MAX: usize = 64 << 20;

/// Bytes of buffered changes that trigger a write before the next sync. A full second of changes
/// under load would take the event loop milliseconds to hand over.
pub(crate) const JOURNAL_APPEND_BYTES: usize = 256 << 10;

/// Routine records are written once they have this many bytes.
const ROUTINE_BYTES_MAX: usize = 8 << 10;

/// Number of refreshed alerts that triggers a write before the next sync, for the same reason as
/// `JOURNAL_APPEND_BYTES`: each takes 0.1 µs, and half a million may arrive per second. It also
/// bounds how many replaced annotations are kept as the bases of deltas.
pub const JOURNAL_REPETITIONS: usize = 4096;

/// Capacity in bytes that the change buffer retains between appends.
pub(crate) const JOURNAL_BUFFER_BYTES_KEPT: usize = 256 << 10;

/// When changes are fsynced (`--storage.sync`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Sync {
    /// Silences and log entries at once, and their responses wait for it; alerts every second.
    /// In this mode and the last two, routine resends of alerts take up to a minute.
    #[default]
    Mixed,
    /// Everything at once, and every response to a change waits for it.
    Always,
    /// Everything every second; no response waits for it.
    Interval,
    /// Never: the operating system decides. A crash of only the process still loses nothing that
    /// was written.
    Never,
}

/// How soon a change must be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Urgency {
    /// With the next append, within a second at most.
    Later,
    /// Written at once, to survive a process crash.
    Soon,
    /// Written and fsynced at once, to survive a host crash.
    Promised,
}

/// The condition for sending a durable acknowledgement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AckCondition {
    /// The response may be sent now.
    Kept,
    /// The response waits until the append with this number is fsynced.
    After(u64),
    /// The response waits until the append with this number is written. This only guarantees
    /// survival of a process crash.
    Written(u64),
    /// The journal has failed with this error, so durability cannot be guaranteed.
    Broken(Arc<str>),
}

/// Bytes to write to a journal file.
#[derive(Debug)]
pub struct Append {
    /// The ID with which to report the result.
    pub id: AppendId,
    /// The file's name in the data directory.
    pub file: String,
    /// The file offset to write at. At 0 the file is created.
    pub offset: u64,
    /// The bytes to write; may be empty if only an fsync is needed.
    pub bytes: Vec<u8>,
    /// Whether the file must be fsynced before the result is reported.
    pub sync: bool,
}

/// The journal of a running node.
#[derive(Debug)]
pub struct Journal {
    /// `None` if the journal is disabled.
    sync: Option<Sync>,
    generation: u64,
    follows: u64,
    /// The oldest file that may exist.
    oldest: u64,
    /// The length of the current file, including appends in flight.
    offset: u64,
    /// How much of it is known to be on disk.
    synced: u64,
    /// The previous file and its length, while it is not known to be fully on disk.
    unsynced: Option<(u64, u64)>,
    pending: Vec<u8>,
    changes: Changes,
    urgency: Urgency,
    /// When accumulated changes are next written, and written data is synced.
    due: Option<Instant>,
    /// The number of the next append.
    next: u64,
    /// The last append that is on disk.
    durable: u64,
    /// The last append that is written.
    written: u64,
    in_flight: Option<InFlight>,
    /// The append that was started while the one in `in_flight` syncs.
    overtaking: Option<InFlight>,
    health: Health,
    ids: Counter,
}

#[derive(Debug)]
struct InFlight {
    id: AppendId,
    number: u64,
    generation: u64,
    end: u64,
    sync: bool,
    since: Instant,
}

#[derive(Debug)]
enum Health {
    Healthy,
    /// Writing failed. `covered` is whether a checkpoint in progress holds the lost changes, and
    /// nothing has been lost since it began.
    Failed {
        err: Arc<str>,
        covered: bool,
    },
}

/// Returns the name of a journal file.
pub(super) fn file_name(generation: u64) -> String {
    format!("campana.journal.{generation:08}")
}

/// Returns the number of a journal file, if `name` is that of one.
pub fn generation_of(name: &str) -> Option<u64> {
    let digits = name.strip_prefix("campana.journal.")?;
    let is_number = digits.len() >= 8 && digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse().ok().filter(|_| is_number)
}

impl Journal {
    /// Starts a file after those of `saved`. With a `sync` of `None`, nothing is written.
    pub fn new(sync: Option<Sync>, saved: &Saved) -> Self {
        Self {
            sync,
            generation: saved.journal.max(1),
            follows: saved.follows,
            oldest: saved.oldest.max(1),
            offset: 0,
            synced: 0,
            unsynced: None,
            pending: Vec::new(),
            changes: Changes::default(),
            urgency: Urgency::Later,
            due: None,
            next: 1,
            durable: 0,
            written: 0,
            in_flight: None,
            overtaking: None,
            health: Health::Healthy,
            ids: Counter::default(),
        }
    }

    /// Notes that an alert changed.
    pub fn note_alert(&mut self, now: Instant, id: AlertId, change: Change) {
        self.note_change(id, change, now + JOURNAL_SYNC_INTERVAL);
    }

    /// Notes the post of an alert. A renewal is on disk long before the stored end, so that the
    /// stored alert never looks expired while it fires. New annotations go with it.
    #[inline]
    pub fn note_post(&mut self, now: Now, update: &Update) {
        let delay = if update.is_resend { RESEND_WRITE_DELAY } else { JOURNAL_SYNC_INTERVAL };
        let mut nanos = delay.as_nanos() as u64;
        if update.transition == Transition::Renewed {
            nanos = nanos.min(update.before.ends_at.as_nanos().abs_diff(now.wall.as_nanos()) / 3);
        }
        let change =
            if self.sync == Some(Sync::Always) { update.exact_change() } else { update.change };
        let due = Instant::from_nanos(now.instant.as_nanos() + nanos);
        match &update.old_annotations {
            Some(base) => self.note_text(update.id, change, base, due),
            None => self.note_change(update.id, change, due),
        }
    }

    /// As [`note_change`](Self::note_change), for a post that replaced the annotations `base`.
    #[inline(never)]
    fn note_text(&mut self, id: AlertId, change: Change, base: &Labels, due: Instant) {
        self.note_change(id, change, due);
        if self.sync.is_some() && self.accepts_changes() {
            self.changes.note_base(id, base);
        }
    }

    #[inline(always)]
    fn note_change(&mut self, id: AlertId, change: Change, due: Instant) {
        let Some(sync) = self.sync.filter(|_| self.accepts_changes()) else { return };
        let urgency = match (sync, change) {
            (_, Change::Nothing) => return,
            (Sync::Always, _) => Urgency::Promised,
            (_, Change::Life) => Urgency::Soon,
            (_, Change::End) => Urgency::Later,
        };
        self.changes.note(id, change);
        self.raise_urgency(urgency, due);
    }

    /// Notes a change to anything other than an alert.
    pub fn note(&mut self, now: Instant, record: &Record<'_>, urgency: Urgency) {
        self.note_record(record, urgency, now + JOURNAL_SYNC_INTERVAL);
    }

    /// Notes a change that a restart can do without. It goes with the next append, or with the
    /// routine resends, unless many have gathered.
    pub fn note_routine(&mut self, now: Instant, record: &Record<'_>) {
        let is_large = self.pending.len() >= ROUTINE_BYTES_MAX;
        let delay = if is_large { JOURNAL_SYNC_INTERVAL } else { RESEND_WRITE_DELAY };
        self.note_record(record, Urgency::Later, now + delay);
    }

    #[inline]
    fn note_record(&mut self, record: &Record<'_>, urgency: Urgency, due: Instant) {
        let Some(sync) = self.sync.filter(|_| self.accepts_changes()) else { return };
        record.encode(&mut self.pending);
        if self.pending.len() > JOURNAL_PENDING_BYTES_MAX {
            return self.fail("the disk cannot keep up with journal writes");
        }
        let may_sync = matches!(sync, Sync::Mixed | Sync::Always);
        self.raise_urgency(if may_sync { urgency } else { urgency.min(Urgency::Soon) }, due);
    }

    /// Returns the condition for durably acknowledging the changes noted so far. Alerts are fsynced
    /// before their acknowledgement only with [`Sync::Always`].
    pub fn ack_condition(&self, about_alerts: bool) -> AckCondition {
        if let Health::Failed { err, .. } = &self.health {
            return AckCondition::Broken(err.clone());
        }
        match self.sync {
            Some(Sync::Always) => {}
            Some(Sync::Mixed) if !about_alerts => {}
            // The start or resolution of an alert waits until it is written to the operating
            // system, so that only a host crash can lose it.
            _ => return self.unwritten().map_or(AckCondition::Kept, AckCondition::Written),
        }
        if self.urgency == Urgency::Promised {
            return AckCondition::After(self.next);
        }
        // Another request may have noted the same change just before.
        let in_flight = self.in_flight.as_ref().filter(|in_flight| in_flight.sync);
        in_flight.map_or(AckCondition::Kept, |in_flight| AckCondition::After(in_flight.number))
    }

    /// Returns the number of the append that completes writing all urgent changes, or `None` if
    /// they are written.
    pub fn unwritten(&self) -> Option<u64> {
        if !self.is_healthy() {
            return None;
        }
        if self.urgency > Urgency::Later {
            return Some(self.next);
        }
        // Another request may have noted the same change just before.
        let last = self.overtaking.as_ref().or(self.in_flight.as_ref())?.number;
        (!self.has_done(last, false)).then_some(last)
    }

    /// Returns whether the response to a posted alert waits for the journal. A mere refresh does
    /// not, except with `Sync::Always` or if the alert itself is not written yet. After a failure
    /// it is unknown which alerts are written.
    pub fn holds_up(&self, id: AlertId) -> bool {
        self.sync == Some(Sync::Always) || self.changes.is_unwritten(id) || !self.is_healthy()
    }

    /// Returns when an append in flight began, if posts of alerts wait for appends of its kind.
    pub fn began_for_posts(&self, id: AppendId) -> Option<Instant> {
        let in_flight =
            self.in_flight.iter().chain(&self.overtaking).find(|in_flight| in_flight.id == id)?;
        (in_flight.sync || self.sync != Some(Sync::Always)).then_some(in_flight.since)
    }

    /// Returns whether an append is written and, if `durable`, fsynced.
    pub fn has_done(&self, number: u64, durable: bool) -> bool {
        number <= if durable { self.durable } else { self.written.max(self.durable) }
    }

    /// Returns the append to write now, if any. Call after each turn of the event loop.
    pub fn next_append(&mut self, now: Instant, alerts: &Store) -> Option<Append> {
        let sync = self.sync.filter(|_| self.in_flight.is_none() && self.is_healthy())?;
        if let Some((generation, offset)) = self.unsynced.take().filter(|_| sync != Sync::Never) {
            // This append gets no number of its own, because nothing waits for it.
            let (in_flight, append) =
                self.start_append(now, (generation, offset), Vec::new(), true);
            self.in_flight = Some(InFlight { number: self.next - 1, ..in_flight });
            return Some(append);
        }
        let is_due = self.due.is_some_and(|due| due <= now);
        if self.urgency == Urgency::Later && !is_due && !self.has_large_backlog() {
            return None;
        }
        let with_all = is_due || sync == Sync::Always;
        self.encode_alerts(alerts, with_all);
        let wants_sync = sync != Sync::Never && (is_due || self.urgency == Urgency::Promised);
        self.urgency = Urgency::Later;
        let bytes = self.take_bytes();
        let is_synced = wants_sync || sync == Sync::Never;
        if bytes.is_empty() && (self.offset == self.synced || !wants_sync) {
            self.due = self.due.filter(|_| !is_due);
            // The append is empty, so requests that wait for it can proceed.
            self.durable = self.next;
            self.changes.on_written(self.next);
            self.next += 1;
            return None;
        }
        if is_synced && self.is_clean() {
            self.due = None;
        }
        let (in_flight, append) = self.start_next_append(now, bytes, wants_sync);
        self.in_flight = Some(in_flight);
        Some(append)
    }

    /// Returns an append to write while the previous one is still syncing, if the backlog is large
    /// or a request waits for a write (`is_awaited`). It may be empty: its result also confirms
    /// that the preceding bytes are written.
    pub fn overtake(&mut self, now: Instant, alerts: &Store, is_awaited: bool) -> Option<Append> {
        let before = self.in_flight.as_ref()?;
        let is_free =
            before.sync && before.generation == self.generation && self.overtaking.is_none();
        if !is_free || !is_awaited && !self.has_large_backlog() {
            return None;
        }
        self.encode_alerts(alerts, self.due.is_some_and(|due| due <= now));
        // Changes that need a durable acknowledgement still need their fsync.
        if self.urgency == Urgency::Soon {
            self.urgency = Urgency::Later;
        }
        let bytes = self.take_bytes();
        let (in_flight, append) = self.start_next_append(now, bytes, false);
        self.overtaking = Some(in_flight);
        Some(append)
    }

    /// Puts bytes at the end of the current file, under the next number.
    fn start_next_append(
        &mut self,
        now: Instant,
        bytes: Vec<u8>,
        sync: bool,
    ) -> (InFlight, Append) {
        let (in_flight, append) =
            self.start_append(now, (self.generation, self.offset), bytes, sync);
        self.offset = in_flight.end;
        self.next += 1;
        (in_flight, append)
    }

    fn start_append(
        &mut self,
        now: Instant,
        (generation, offset): (u64, u64),
        bytes: Vec<u8>,
        sync: bool,
    ) -> (InFlight, Append) {
        let id = AppendId(self.ids.next());
        let end = offset + bytes.len() as u64;
        let in_flight = InFlight { id, number: self.next, generation, end, sync, since: now };
        (in_flight, Append { id, file: file_name(generation), offset, bytes, sync })
    }

    /// Handles the result of an append; returns `None` if the append is no longer in flight.
    ///
    /// # Errors
    /// The write error. The changes are lost from this file, and a checkpoint is needed.
    pub fn on_appended(
        &mut self,
        id: AppendId,
        result: Result<(), String>,
    ) -> Option<Result<(), String>> {
        let has_id = |in_flight: &mut InFlight| in_flight.id == id;
        let in_flight =
            self.in_flight.take_if(has_id).or_else(|| self.overtaking.take_if(has_id))?;
        if self.in_flight.is_none() {
            self.in_flight = self.overtaking.take();
        }
        if let Err(err) = result {
            self.fail(&err);
            return Some(Err(err));
        }
        self.written = self.written.max(in_flight.number);
        self.changes.on_written(self.written);
        if in_flight.sync {
            self.durable = in_flight.number;
            if in_flight.generation == self.generation {
                self.synced = in_flight.end;
            }
        }
        Some(Ok(()))
    }

    /// Fails the journal if an append has timed out. Returns whether it did.
    pub fn on_timeout(&mut self, now: Instant) -> bool {
        let is_late = |in_flight: &InFlight| in_flight.since + JOURNAL_TIMEOUT <= now;
        let gives_up = self.in_flight.as_ref().is_some_and(is_late) && self.is_healthy();
        if gives_up {
            self.fail(&format!("the disk has not responded for {JOURNAL_TIMEOUT:?}"));
        }
        gives_up
    }

    /// Makes the next checkpoint cover at least one file, even if nothing was written to it.
    pub const fn skip_unwritten_file(&mut self) {
        if self.offset == 0 && self.generation == self.oldest {
            self.generation += 1;
        }
    }

    /// Returns the numbers of the files that a checkpoint covers, given the first that it does not.
    pub const fn covered(&self, covered_to: u64) -> Range<u64> {
        self.oldest..covered_to
    }

    /// Starts a new file for the changes after a checkpoint's snapshot, and returns its number.
    pub fn begin_checkpoint(&mut self) -> u64 {
        if self.offset > 0 {
            if self.is_healthy() && self.offset > self.synced {
                self.unsynced = Some((self.generation, self.offset));
            }
            self.follows = self.generation;
            self.generation += 1;
            (self.offset, self.synced) = (0, 0);
        }
        if let Health::Failed { covered, .. } = &mut self.health {
            *covered = true;
        }
        self.generation
    }

    /// As [`begin_checkpoint`](Self::begin_checkpoint), for a snapshot of these alerts.
    ///
    /// The new file continues the checkpoint or, if that is never completed, the old file. So it
    /// begins with the annotations in which the two differ, and later deltas apply to both.
    pub fn begin_checkpoint_of(&mut self, alerts: &Store, is_last: bool) -> u64 {
        let generation = self.begin_checkpoint();
        if is_last {
            // The checkpoint has the delayed records, or newer ones that they would replace.
            self.due = None;
        }
        if self.is_healthy() {
            self.encode_annotations(alerts);
        } else {
            // Only a completed checkpoint can precede the new file.
            self.changes.take_bases();
        }
        generation
    }

    /// Handles the result of the checkpoint that covers all files before `covered_to`. Returns the
    /// obsolete files, and whether the journal has recovered from a failure.
    pub fn end_checkpoint(&mut self, covered_to: u64, ok: bool) -> (Vec<String>, bool) {
        if !ok {
            if let Health::Failed { covered, .. } = &mut self.health {
                *covered = false;
            }
            return (Vec::new(), false);
        }
        let recovered = matches!(self.health, Health::Failed { covered: true, .. });
        if recovered {
            self.health = Health::Healthy;
            if !self.is_clean() {
                self.urgency = self.urgency.max(Urgency::Soon);
            }
        }
        self.unsynced = self.unsynced.filter(|(generation, _)| *generation >= covered_to);
        let old = self.covered(covered_to);
        self.oldest = covered_to;
        (old.map(file_name).collect(), recovered)
    }

    /// Returns the bytes that were appended since the last checkpoint began.
    pub const fn size(&self) -> u64 {
        self.offset
    }

    /// Returns the error while changes cannot be written.
    pub fn error(&self) -> Option<&Arc<str>> {
        match &self.health {
            Health::Healthy => None,
            Health::Failed { err, .. } => Some(err),
        }
    }

    /// Returns when the next write is due or the append in flight times out.
    pub fn deadline(&self) -> Option<Deadline> {
        if !self.is_healthy() {
            return None;
        }
        let in_flight = self.in_flight.as_ref().map(|in_flight| in_flight.since + JOURNAL_TIMEOUT);
        Some(Deadline { at: in_flight.or(self.due)?, reason: Reason::Journal })
    }

    fn raise_urgency(&mut self, urgency: Urgency, due: Instant) {
        self.urgency = self.urgency.max(urgency);
        self.due = Some(self.due.map_or(due, |at| at.min(due)));
    }

    fn is_healthy(&self) -> bool {
        matches!(self.health, Health::Healthy)
    }

    /// Returns whether changes are collected. After a failure they are not until a checkpoint
    /// begins, since that holds them all.
    fn accepts_changes(&self) -> bool {
        matches!(self.health, Health::Healthy | Health::Failed { covered: true, .. })
    }

    fn is_clean(&self) -> bool {
        self.pending.is_empty() && !self.changes.has_whole() && self.changes.compact_len() == 0
    }

    /// Returns whether the backlog is so large that a larger append would take long to hand over.
    fn has_large_backlog(&self) -> bool {
        self.pending.len() > JOURNAL_APPEND_BYTES || self.has_many_refreshes()
    }

    fn has_many_refreshes(&self) -> bool {
        self.changes.compact_len() > JOURNAL_REPETITIONS
    }

    /// Marks the journal as failed with an error, and drops the changes that are not written yet.
    pub fn fail(&mut self, err: &str) {
        self.health = Health::Failed { err: err.into(), covered: false };
        self.in_flight = None;
        self.overtaking = None;
        self.unsynced = None;
        self.pending = Vec::new();
        self.changes.clear();
        self.urgency = Urgency::Later;
        self.due = None;
        // The file's content is unknown, so the next checkpoint must start a new one.
        self.offset = self.offset.max(1);
    }

    fn encode_alerts(&mut self, alerts: &Store, with_compact: bool) {
        let with_compact = with_compact || self.has_many_refreshes();
        let pending = &mut self.pending;
        // An alert that was removed meanwhile had resolved, and all its receivers were notified.
        self.changes.take_whole(self.next, |id| {
            if let Some(entry) = alerts.get(id) {
                Record::Alert(Cow::Borrowed(&entry.alert)).encode(pending);
            }
        });
        if with_compact {
            self.encode_annotations(alerts);
            self.changes.take_compact(|id| {
                if let Some(entry) = alerts.get(id) {
                    Record::Refreshed(Refreshed::of(entry)).encode(&mut self.pending);
                }
            });
        }
    }

    /// Encodes the alerts whose annotations changed.
    fn encode_annotations(&mut self, alerts: &Store) {
        for (id, base) in self.changes.take_bases() {
            let Some(entry) = alerts.get(id) else { continue };
            AnnotationDelta::new(&base, entry).encode(&mut self.pending);
        }
    }

    /// Encodes the pending records as the bytes to append.
    fn take_bytes(&mut self) -> Vec<u8> {
        if self.pending.is_empty() {
            return Vec::new();
        }
        let mut bytes = Vec::with_capacity(HEADER + BLOCK + self.pending.len());
        if self.offset == 0 {
            let header = Header { generation: self.generation, follows: self.follows };
            header.encode(&mut bytes);
        }
        let at = self.offset + bytes.len() as u64;
        block::encode(&mut bytes, &self.pending, (self.generation, at), self.synced);
        // Release a buffer that a burst has enlarged.
        if self.pending.capacity() > JOURNAL_BUFFER_BYTES_KEPT {
            self.pending = Vec::new();
        }
        self.pending.clear();
        bytes
    }
}

//! Storage: journal appends, periodic checkpoints, and the responses that wait for them.
//!
//! A change is durable before the reply that acknowledges it is sent. A delivered notification is
//! recorded in memory, journaled and gossiped at the same time, and logged once it is on disk: it
//! has already happened, and each copy of the record makes a duplicate less likely. A hung disk
//! therefore does not keep peers from learning about the delivery.
//!
//! A notification's intent (the alerts that it is about to change at the receiver) is written
//! before it is sent, unless that takes longer than [`INTENT_TIMEOUT`] or the runtime does not let
//! writes overtake syncs.
//!
//! A post of alerts waits for [`POST_DISK_WAIT`] at most, and then reports that its alerts are not
//! stored yet. The disk counts as slow from then on, until an append is fast again.

mod export;
mod spare;
mod tokens;

use alloc::{
    borrow::Cow, boxed::Box, collections::VecDeque, format, string::String, sync::Arc, vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::Event,
    id::{AlertId, AppendId, CallId, Counter, DeliveryId, SaveId, WorkId},
    time::{Deadline, Instant, Now, Reason, Timestamp, earliest_of},
};
use campana_config::settings::Settings;
use campana_dispatch::{
    delivery::{IntentWrite, StepWork, TokenFileError},
    notification_log::{self, NotificationLog},
    state::group_timer::{self, GroupTimer},
};
use campana_model::{
    alert::{Change, Store, firing::Update},
    group::Group,
    nflog,
    route::Tree,
    silence::{self, Silences},
};
use campana_snapshot::request::{RequestError, RequestResult, Response};
use campana_storage::persist::{
    AckCondition, Append, CHECKPOINT_FILE, Journal, Record, Round, Saved, Schedule, Space, Urgency,
};

pub use self::export::Export;
use self::{export::Exporter, spare::Spares};
use super::{Output, Work, checkpoint::Checkpoint, effects::Effects};

/// How long a post of alerts waits for the disk before it gets status 503. Senders post one batch
/// after the other, so a longer wait would hold back their next alerts. With the time to handle the
/// request, it stays below one second.
const POST_DISK_WAIT: Duration = Duration::from_millis(900);

/// Replaces `POST_DISK_WAIT` while the disk is known to be slow: enough for a recovered disk.
const POST_SLOW_DISK_WAIT: Duration = Duration::from_millis(50);

/// How long a notification waits for its intent to be written. A write takes less than a
/// millisecond; if the disk hangs, the page matters more than its record.
pub(crate) const INTENT_TIMEOUT: Duration = Duration::from_millis(100);

/// Delay before a checkpoint starts after a failed append. The buffered changes are not on disk,
/// and only a checkpoint restores the journal.
pub(crate) const JOURNAL_RETRY: Duration = Duration::from_secs(1);

/// How an append to the journal has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AppendOutcome {
    Succeeded,
    Failed,
    /// No append with this ID is in progress.
    UnknownId,
}

/// The journal, the checkpoint in progress, and their waiters.
#[derive(Debug)]
pub(super) struct Storage {
    journal: Journal,
    schedule: Schedule,
    space: Space,
    /// The job that encodes the checkpoint in progress.
    encoding: Option<WorkId>,
    /// Acknowledgements that wait for an append to be synced, ordered by append number.
    until_synced: VecDeque<WaitingAck>,
    /// Acknowledgements that wait for an append to be written.
    until_written: VecDeque<WaitingAck>,
    /// The posts of alerts that wait for an append, oldest first.
    posts: VecDeque<WaitingPost>,
    /// Whether a post has timed out waiting for the disk, and no append has been fast since.
    is_slow: bool,
    /// Whether an append may start while the previous one is being synced.
    may_overtake: bool,
    /// Without overtaking: whether there is an intent whose append has not been requested yet.
    has_intents: bool,
    /// The first steps of notifications whose intents are not written yet.
    steps: VecDeque<WaitingStep>,
    save_ids: Counter,
    /// The first journal file that the checkpoint in progress does not cover.
    covered_to: u64,
    /// When the last checkpoint was written.
    saved_at: Option<Timestamp>,
    tokens: TokenFile,
    pub(super) spares: Spares,
    pub(super) exporter: Exporter,
}

/// An acknowledgement that waits for the append with this number.
#[derive(Debug)]
struct WaitingAck {
    append: u64,
    ack: Ack,
}

/// The first step of a notification, which waits for the write of its intent.
#[derive(Debug)]
struct WaitingStep {
    write: IntentWrite,
    id: WorkId,
    step: Box<StepWork>,
}

/// A post of alerts whose response waits for the journal.
#[derive(Debug)]
struct WaitingPost {
    append: u64,
    needs_sync: bool,
    since: Instant,
    /// Whether `since` excludes the time that the engine took for the post itself.
    is_timed: bool,
    reply: Ack,
}

/// An acknowledgement that is held back until a change is on disk.
#[derive(Debug)]
pub(super) enum Ack {
    /// Sends a reply. The string describes the applied change, for the error if the disk fails.
    Response(CallId, RequestResult, &'static str),
    /// Logs a delivered notification.
    Log(Event),
}

impl Ack {
    /// Returns the acknowledgement to use instead if the disk fails.
    fn into_failure(self, err: &str) -> Self {
        match self {
            Self::Response(call, reply, applied) if reports_change(&reply) => {
                let text = format!(
                    "{applied}, but the change could not be written to disk and will be lost if \
                     this server stops before the disk recovers: {err}"
                );
                Self::Response(call, Err(RequestError::NotDurable(text)), applied)
            }
            // Nothing changed, or the notification was delivered regardless.
            other => other,
        }
    }

    fn send(self, fx: &mut Effects) {
        match self {
            Self::Response(call, reply, _) => fx.push(Output::Response(call, reply)),
            Self::Log(event) => fx.log(event),
        }
    }
}

/// Returns whether a result acknowledges a change.
fn reports_change(result: &RequestResult) -> bool {
    match result {
        Ok(Response::SilencesImported(results)) => results.iter().any(Result::is_ok),
        result => result.is_ok(),
    }
}

/// The state of the [token file](tokens).
#[derive(Debug, Default)]
struct TokenFile {
    is_enabled: bool,
    /// The write in flight. There is at most one, so an older one never overtakes a newer one.
    saving: Option<SaveId>,
    /// Whether the last write failed. The next checkpoint retries it.
    has_failed: bool,
    /// Why the file must not be overwritten: it belongs to another version.
    foreign: Option<TokenFileError>,
}

impl Storage {
    pub(super) fn new(now: Instant, settings: &Settings, saved: &Saved) -> Self {
        let mut schedule =
            Schedule::new(now, settings.maintenance_interval, settings.alerts_gc_interval);
        // If a journal had to be replayed, an early checkpoint shortens the next start.
        if saved.is_replayed || saved.is_checkpoint_due {
            schedule.hasten(now);
        }
        Self {
            journal: Journal::new(settings.storage_journal.then_some(settings.storage_sync), saved),
            schedule,
            space: Space::default(),
            encoding: None,
            until_synced: VecDeque::new(),
            until_written: VecDeque::new(),
            posts: VecDeque::new(),
            is_slow: false,
            may_overtake: false,
            has_intents: false,
            steps: VecDeque::new(),
            save_ids: Counter::default(),
            covered_to: 0,
            saved_at: None,
            tokens: TokenFile::default(),
            spares: Spares::new(settings, saved),
            exporter: Exporter::default(),
        }
    }

    fn note(&mut self, now: Instant, record: &Record<'_>, urgency: Urgency) {
        self.journal.note(now, record, urgency);
    }

    pub(super) fn note_alert(&mut self, now: Instant, id: AlertId, change: Change) {
        self.journal.note_alert(now, id, change);
    }

    #[inline]
    pub(super) fn note_post(&mut self, now: Now, update: &Update) {
        self.journal.note_post(now, update);
    }

    /// Returns whether the response to a post of this alert must wait for the journal.
    pub(super) fn holds_up(&self, id: AlertId) -> bool {
        self.journal.holds_up(id)
    }

    pub(super) fn note_silence(&mut self, now: Instant, silences: &Silences, id: &silence::Id) {
        if let Some(silence) = silences.table().get(&id.0) {
            self.note(now, &Record::Silence(Cow::Borrowed(silence)), Urgency::Promised);
            self.exporter.on_silence_changed(now);
        }
    }

    /// Journals when a group flushes next.
    pub(super) fn note_group(&mut self, now: Now, group: &Group, tree: &Tree) {
        self.note_timer(now.instant, group_timer::state(now, group, tree));
    }

    pub(super) fn note_timer(&mut self, now: Instant, timer: GroupTimer) {
        self.note(now, &Record::Group(timer.mark, timer.state), Urgency::Later);
    }

    /// As [`note_timer`](Self::note_timer), for a time that a restart can do without.
    pub(super) fn note_routine_timer(&mut self, now: Instant, timer: GroupTimer) {
        self.journal.note_routine(now, &Record::Group(timer.mark, timer.state));
    }

    /// Journals a change of the notification log. If it is the intent of a delivery that must wait
    /// for the write, returns both.
    #[inline]
    pub(super) fn note_log(
        &mut self,
        now: Instant,
        log: &NotificationLog,
        key: &nflog::Key,
        change: notification_log::Change,
    ) -> Option<(DeliveryId, IntentWrite)> {
        let record = log.record(key);
        let urgency = match change {
            notification_log::Change::Pending(Some(delivery)) => {
                return Some((delivery, self.note_intent(now, key, &record)?));
            }
            notification_log::Change::Pending(None) => Urgency::Soon,
            notification_log::Change::Shared | notification_log::Change::Local => Urgency::Promised,
        };
        self.note(now, &Record::Log(Cow::Borrowed(key), Cow::Owned(record)), urgency);
        None
    }

    /// Journals an on-call record.
    pub(super) fn note_record(&mut self, now: Instant, key: &nflog::Key, entry: &nflog::Entry) {
        self.note(now, &Record::Log(Cow::Borrowed(key), Cow::Borrowed(entry)), Urgency::Promised);
    }

    /// Journals the intent of a notification, and returns the write that it must wait for, if any.
    fn note_intent(
        &mut self,
        now: Instant,
        key: &nflog::Key,
        intent: &nflog::Entry,
    ) -> Option<IntentWrite> {
        let record = Record::Log(Cow::Borrowed(key), Cow::Borrowed(intent));
        self.note(now, &record, Urgency::Soon);
        if !self.may_overtake {
            self.has_intents = true;
            return None;
        }
        Some(IntentWrite { append: self.journal.unwritten()?, until: now + INTENT_TIMEOUT })
    }

    /// Returns, once, whether intents were journaled that no notification waits for.
    pub(super) fn take_intents(&mut self) -> bool {
        core::mem::take(&mut self.has_intents)
    }

    /// Returns whether a notification still waits for the write of its intent.
    fn is_awaited(&self, now: Instant, write: IntentWrite) -> bool {
        now < write.until && self.error().is_none() && !self.journal.has_done(write.append, false)
    }

    /// Takes the next notification step that no longer has to wait.
    pub(super) fn next_step(&mut self, now: Instant) -> Option<(WorkId, Box<StepWork>)> {
        if self.is_awaited(now, self.steps.front()?.write) {
            return None;
        }
        self.steps.pop_front().map(|waiting| (waiting.id, waiting.step))
    }

    /// Holds an acknowledgement until the changes journaled so far are on disk. Returns it if it
    /// does not have to wait.
    fn defer(&mut self, now: Instant, ack: Ack) -> Option<Ack> {
        let is_alerts = matches!(ack, Ack::Response(_, Ok(Response::AlertsPosted(_)), _));
        match self.journal.ack_condition(is_alerts) {
            AckCondition::Kept => return Some(ack),
            awaited @ (AckCondition::After(append) | AckCondition::Written(append))
                if is_alerts =>
            {
                let needs_sync = matches!(awaited, AckCondition::After(_));
                self.posts.push_back(WaitingPost {
                    append,
                    needs_sync,
                    since: now,
                    is_timed: false,
                    reply: ack,
                });
            }
            AckCondition::After(append) => self.until_synced.push_back(WaitingAck { append, ack }),
            AckCondition::Written(append) => {
                self.until_written.push_back(WaitingAck { append, ack })
            }
            AckCondition::Broken(err) => return Some(ack.into_failure(&err)),
        }
        None
    }

    /// Returns whether any acknowledgement waits for the disk.
    pub(super) fn has_pending_acks(&self) -> bool {
        !self.until_synced.is_empty() || !self.until_written.is_empty() || !self.posts.is_empty()
    }

    /// Takes the next acknowledgement whose change is on disk.
    fn next_durable(&mut self) -> Option<Ack> {
        let journal = &self.journal;
        let is_done = |post: &mut WaitingPost| journal.has_done(post.append, post.needs_sync);
        if let Some(post) = self.posts.pop_front_if(is_done) {
            return Some(post.reply);
        }
        let written =
            self.until_written.pop_front_if(|waiting| journal.has_done(waiting.append, false));
        let synced =
            || self.until_synced.pop_front_if(|waiting| journal.has_done(waiting.append, true));
        written.or_else(synced).map(|waiting| waiting.ack)
    }

    /// Returns when the oldest post stops waiting.
    fn post_deadline(&self) -> Option<Instant> {
        let wait = if self.is_slow { POST_SLOW_DISK_WAIT } else { POST_DISK_WAIT };
        self.posts.front().map(|post| post.since + wait)
    }

    /// Starts the timeouts of the posts from an earlier turn. A busy engine issues their append
    /// late, which must not count against the disk.
    fn time_posts(&mut self, now: Instant) {
        let untimed = self.posts.iter_mut().rev().take_while(|post| !post.is_timed);
        for post in untimed.filter(|post| post.since < now) {
            post.since = post.since.max(now.before(POST_SLOW_DISK_WAIT));
            post.is_timed = true;
        }
    }

    /// Takes the response to the next post that has timed out. Its append continues.
    fn next_overdue(&mut self, now: Instant) -> Option<Ack> {
        self.time_posts(now);
        if now < self.post_deadline()? {
            return None;
        }
        self.is_slow = true;
        Some(self.posts.pop_front()?.reply.into_failure("the disk is too slow"))
    }

    /// Returns the next append to issue, if any.
    pub(super) fn next_append(&mut self, now: Instant, alerts: &Store) -> Option<Append> {
        let append = self.journal.next_append(now, alerts);
        if append.is_some() || !self.may_overtake {
            return append;
        }
        let is_awaited = !self.until_written.is_empty()
            || !self.steps.is_empty()
            || self.posts.front().is_some_and(|post| !post.needs_sync);
        self.journal.overtake(now, alerts, is_awaited)
    }

    /// Fails all waiting acknowledgements. Also schedules an early checkpoint, which lets the
    /// journal recover.
    pub(super) fn fail(&mut self, now: Instant, err: &str, fx: &mut Effects) {
        self.schedule.hasten(now + JOURNAL_RETRY);
        let posts = self.posts.drain(..).map(|post| post.reply);
        let others = self.until_written.drain(..).chain(self.until_synced.drain(..));
        for ack in posts.chain(others.map(|waiting| waiting.ack)) {
            ack.into_failure(err).send(fx);
        }
    }

    /// Detects a hung disk, or changes that arrive faster than it can write them.
    pub(super) fn has_just_failed(&mut self, now: Instant) -> bool {
        self.journal.on_timeout(now)
    }

    /// Returns the journal's error while it cannot be written.
    pub(super) fn error(&self) -> Option<&Arc<str>> {
        self.journal.error()
    }

    /// Returns when the last checkpoint was written.
    pub(super) const fn saved_at(&self) -> Option<Timestamp> {
        self.saved_at
    }

    /// Brings the next checkpoint forward.
    pub(super) fn hasten_checkpoint(&mut self, at: Instant) {
        self.schedule.hasten(at);
    }

    pub(super) const fn schedule(&self) -> &Schedule {
        &self.schedule
    }

    pub(super) const fn schedule_mut(&mut self) -> &mut Schedule {
        &mut self.schedule
    }

    pub(super) const fn space_mut(&mut self) -> &mut Space {
        &mut self.space
    }

    /// Returns whether the journal has outgrown a state with this many alerts, or its volume.
    pub(super) fn is_journal_full(&self, alerts: usize) -> bool {
        self.space.needs_checkpoint(self.journal.size(), alerts)
    }

    /// While the journal cannot be written, returns the first file that the checkpoint in progress
    /// does not cover.
    pub(super) fn failed_journal(&self) -> Option<u64> {
        self.error().map(|_| self.covered_to)
    }

    /// After a failed checkpoint, stops a journal that leaves no room for one. The runtime can take
    /// that room only while no append competes for it.
    pub(super) fn stop_blocking_journal(&mut self) {
        if self.error().is_none() && self.space.is_blocked_by_journal() {
            self.journal.fail("the journal leaves no room for a checkpoint");
        }
    }

    /// Takes the next maintenance round that is due.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<Round> {
        self.schedule.pop_due(now)
    }

    /// Starts a checkpoint, unless one is in progress, and returns the first journal file that it
    /// will not cover. `is_last` says that the engine is shutting down.
    pub(super) fn begin_checkpoint(
        &mut self,
        now: Timestamp,
        alerts: &Store,
        is_last: bool,
    ) -> Option<u64> {
        if !self.schedule.begin() {
            return None;
        }
        self.spares.on_checkpoint_begun(now);
        if self.spares.needs_new() {
            self.journal.skip_unwritten_file();
        }
        self.covered_to = self.journal.begin_checkpoint_of(alerts, is_last);
        Some(self.covered_to)
    }

    /// Returns whether a checkpoint is in progress.
    pub(super) fn is_saving(&self) -> bool {
        self.schedule.is_saving()
    }

    /// Starts the job that encodes the checkpoint in progress.
    pub(super) fn encode_checkpoint(&mut self, state: Checkpoint, fx: &mut Effects) {
        self.encoding = Some(fx.work(Work::EncodeCheckpoint(Box::new(state))));
    }

    /// Returns whether a job encodes the checkpoint in progress.
    pub(super) fn is_encoding(&self, work: WorkId) -> bool {
        self.encoding == Some(work)
    }

    /// Writes the encoded checkpoint of a state with this many alerts.
    pub(super) fn write_checkpoint(&mut self, bytes: Vec<u8>, alerts: usize, fx: &mut Effects) {
        self.encoding = None;
        let id = self.next_save_id();
        self.schedule.write(id);
        let has_room = self.space.shortage(alerts) == 0;
        fx.push(match self.spares.plan(self.journal.covered(self.covered_to), has_room) {
            Some(spare) => Output::SaveCheckpoint(id, Box::new(spare), bytes),
            None => Output::Save(id, CHECKPOINT_FILE, bytes),
        });
    }

    fn next_save_id(&mut self) -> SaveId {
        SaveId(self.save_ids.next())
    }

    /// Records the result of a checkpoint write. Returns whether the id was that of the write in
    /// flight.
    pub(super) fn on_saved(&mut self, now: Instant, id: SaveId, ok: bool) -> bool {
        self.schedule.on_saved(now, id, ok)
    }

    /// Records that encoding a checkpoint failed.
    pub(super) fn on_encode_lost(&mut self, now: Instant) {
        self.encoding = None;
        self.schedule.fail(now);
    }

    /// Ends a checkpoint. Returns the files to remove, and whether the journal has recovered.
    pub(super) fn end_checkpoint(&mut self, now: Now, ok: bool) -> (Vec<String>, bool) {
        if ok {
            self.saved_at = Some(now.wall);
        }
        let (covered_files, has_recovered) = self.journal.end_checkpoint(self.covered_to, ok);
        // The checkpoint was written, but the journal is still broken and needs another one.
        if ok && !has_recovered && self.journal.error().is_some() {
            self.schedule.hasten(now.instant + JOURNAL_RETRY);
            self.spares.on_journal_bypassed(now.wall);
        }
        self.exporter.on_checkpoint_ended(now.instant);
        (self.spares.on_checkpoint_ended(ok, covered_files), has_recovered)
    }

    /// Returns the earliest timeout of the journal and its waiters.
    pub(super) fn deadline(&self) -> Option<Deadline> {
        let deadline = |at| Deadline { at, reason: Reason::Journal };
        let step = self.steps.front().map(|waiting| deadline(waiting.write.until));
        let oldest_post = self.post_deadline().map(deadline);
        let untimed_post = self.posts.back().filter(|post| !post.is_timed);
        let untimed_post = untimed_post.map(|post| deadline(post.since + POST_SLOW_DISK_WAIT));
        earliest_of([
            self.journal.deadline(),
            step,
            oldest_post,
            untimed_post,
            self.exporter.deadline(),
        ])
    }

    /// Returns when the next maintenance round is due.
    pub(super) fn next_round(&self) -> Option<Deadline> {
        self.schedule.deadline()
    }

    /// Lets an append start while the previous one is being synced.
    pub(super) const fn allow_overtaking(&mut self) {
        self.may_overtake = true;
    }

    /// Acknowledges once the changes journaled so far are on disk, or at once if no write has to be
    /// awaited.
    pub(super) fn acknowledge_when_durable(&mut self, now: Instant, ack: Ack, fx: &mut Effects) {
        if let Some(ack) = self.defer(now, ack) {
            ack.send(fx);
        }
    }

    /// Sends the acknowledgements whose changes are on disk, or that have timed out.
    pub(super) fn release_acks(&mut self, now: Instant, fx: &mut Effects) {
        while let Some(ack) = self.next_durable().or_else(|| self.next_overdue(now)) {
            ack.send(fx);
        }
    }

    /// Runs a notification step once the `write` of its intent is done.
    pub(super) fn run_step(
        &mut self,
        now: Instant,
        write: Option<IntentWrite>,
        id: WorkId,
        step: Box<StepWork>,
        fx: &mut Effects,
    ) {
        match write {
            Some(write) if self.is_awaited(now, write) => {
                self.steps.push_back(WaitingStep { write, id, step })
            }
            _ => fx.push(Output::Work(id, Work::Step(step))),
        }
    }

    /// Handles the result of an append.
    pub(super) fn on_appended(
        &mut self,
        now: Instant,
        id: AppendId,
        result: Result<(), String>,
    ) -> AppendOutcome {
        let began = self.journal.began_for_posts(id);
        if began.is_some_and(|began| now < began + POST_DISK_WAIT) {
            self.is_slow = false;
        }
        match self.journal.on_appended(id, result) {
            Some(Ok(())) => AppendOutcome::Succeeded,
            Some(Err(_)) => AppendOutcome::Failed,
            None => AppendOutcome::UnknownId,
        }
    }
}

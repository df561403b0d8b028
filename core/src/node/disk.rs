//! What goes to disk: changes as they happen, checkpoints now and then, and what waits for either.
//!
//! What a reply promises is on disk before the reply leaves. A notification that was taken is told
//! to this node's memory, to the disk and to the peers at the same time, and to the operator once
//! it is on disk: it is a fact, and the more places know it, the less likely it is told again. A
//! disk that hangs thus keeps no peer from learning that the receiver knows.
//!
//! What a notification is about to say, its intent, is written before it leaves, unless that takes
//! longer than [`INTENT_PATIENCE`] or the runtime does not let writes overtake syncs.
//!
//! A post of alerts waits for [`POST_DISK_WAIT`] at most, and then reports that its alerts are not
//! stored yet. The disk counts as slow from then on, until an append is fast again.

use alloc::{
    borrow::Cow, boxed::Box, collections::VecDeque, format, string::String, sync::Arc, vec::Vec,
};

use super::{Node, Output, Work, happened::Happened};
use crate::{
    alert::{Change, Store},
    api::Reply,
    cli::Options,
    delivery::{IntentWrite, StepWork},
    event::Event,
    id::{AlertId, AppendId, CallId, Counter, SaveId, WorkId},
    limits::{INTENT_PATIENCE, JOURNAL_RETRY, POST_DISK_WAIT, POST_SLOW_DISK_WAIT},
    nflog,
    persist::{Append, Journal, Promise, Record, Round, Saved, Schedule, Urgency},
    silence::{self, Silences},
    time::{Deadline, Instant, Now, Reason, Timestamp, earliest_of},
};

/// The journal, the checkpoint under way, and who waits for them.
#[derive(Debug)]
pub(super) struct Disk {
    journal: Journal,
    schedule: Schedule,
    /// What waits until an append is on disk, in the order of their numbers.
    until_synced: VecDeque<(u64, Promised)>,
    /// What waits until one is written.
    until_written: VecDeque<(u64, Promised)>,
    /// The posts of alerts that wait for an append, oldest first.
    posts: VecDeque<WaitingPost>,
    /// Whether a post has timed out waiting for the disk, and no append has been fast since.
    is_slow: bool,
    /// Whether an append may be begun while the one before it is synced.
    may_overtake: bool,
    /// Where it may not: whether an intent was noted that the journal has not been asked to write.
    has_intents: bool,
    /// The first steps of notifications whose intents are not written yet.
    steps: VecDeque<(IntentWrite, WorkId, Box<StepWork>)>,
    save_ids: Counter,
    /// The first journal file that the checkpoint under way does not cover.
    covered_to: u64,
    /// When the last checkpoint was written.
    saved_at: Option<Timestamp>,
}

/// A post of alerts whose response waits for the journal.
#[derive(Debug)]
struct WaitingPost {
    append: u64,
    needs_sync: bool,
    since: Instant,
    /// Whether `since` excludes the time that the node took for the post itself.
    is_timed: bool,
    reply: Promised,
}

/// What happens once a change is on disk.
#[derive(Debug)]
pub(super) enum Promised {
    /// A reply leaves. The text says what holds already, for the case that the disk fails.
    Reply(CallId, Reply, &'static str),
    /// A notification counts as told.
    Told(Event),
}

impl Promised {
    /// Returns what happens instead when the disk fails.
    fn broken(self, err: &str) -> Self {
        match self {
            Self::Reply(call, reply, holds) if promises(&reply) => {
                let text = format!(
                    "{holds}, but the change could not be written to disk and will be lost if this \
                     server stops before the disk recovers: {err}"
                );
                Self::Reply(call, Reply::NotStored(text), holds)
            }
            // Nothing changed, or the receiver was told all the same.
            kept => kept,
        }
    }
}

/// Tells whether a reply says that something changed.
fn promises(reply: &Reply) -> bool {
    match reply {
        Reply::SilencePut(result) => result.is_ok(),
        Reply::SilencesPut(results) => results.iter().any(Result::is_ok),
        Reply::SilenceExpired(result) => result.is_ok(),
        Reply::AlertsPosted(_) => true,
        Reply::Drilled(_)
        | Reply::NotStored(_)
        | Reply::Rehearsed(_)
        | Reply::Reloaded(_)
        | Reply::ReloadedWithWarnings(_)
        | Reply::Stopping
        | Reply::WhatIf(_) => false,
    }
}

impl Disk {
    pub(super) fn new(now: Instant, options: &Options, saved: &Saved) -> Self {
        let mut schedule =
            Schedule::new(now, options.maintenance_interval, options.alerts_gc_interval);
        // Where a journal had to be read, a checkpoint makes the next start short.
        if saved.is_replayed {
            schedule.hasten(now);
        }
        Self {
            journal: Journal::new(options.storage_journal.then_some(options.storage_sync), saved),
            schedule,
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
        }
    }

    pub(super) fn note(&mut self, now: Instant, record: &Record<'_>, urgency: Urgency) {
        self.journal.note(now, record, urgency);
    }

    pub(super) fn note_alert(&mut self, now: Instant, id: AlertId, change: Change) {
        self.journal.note_alert(now, id, change);
    }

    /// Tells whether the answer to a post of an alert waits for the journal.
    pub(super) fn holds_up(&self, id: AlertId) -> bool {
        self.journal.holds_up(id)
    }

    pub(super) fn note_silence(&mut self, now: Instant, silences: &Silences, id: &silence::Id) {
        if let Some(silence) = silences.table().get(&id.0) {
            self.note(now, &Record::Silence(Cow::Borrowed(silence)), Urgency::Promised);
        }
    }

    /// Notes what is about to be told, and returns what it has to wait for before it is.
    pub(super) fn note_intent(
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
        Some(IntentWrite { append: self.journal.unwritten()?, until: now + INTENT_PATIENCE })
    }

    /// Tells, once, that intents were noted for which nobody waits.
    pub(super) fn take_intents(&mut self) -> bool {
        core::mem::take(&mut self.has_intents)
    }

    /// Tells whether a notification still waits for the write of its intent.
    fn is_awaited(&self, now: Instant, write: IntentWrite) -> bool {
        now < write.until && self.error().is_none() && !self.journal.has_done(write.append, false)
    }

    /// Takes the next step of a notification that waits no longer.
    fn next_step(&mut self, now: Instant) -> Option<(WorkId, Box<StepWork>)> {
        let (write, ..) = self.steps.front()?;
        if self.is_awaited(now, *write) {
            return None;
        }
        self.steps.pop_front().map(|(_, id, step)| (id, step))
    }

    /// Takes what is to happen once the changes noted so far are on disk, and gives it back where
    /// it can happen at once.
    fn promise(&mut self, now: Instant, promised: Promised) -> Option<Promised> {
        let is_alerts = matches!(promised, Promised::Reply(_, Reply::AlertsPosted(_), _));
        match self.journal.promise(is_alerts) {
            Promise::Kept => return Some(promised),
            awaited @ (Promise::After(append) | Promise::Written(append)) if is_alerts => {
                let needs_sync = matches!(awaited, Promise::After(_));
                self.posts.push_back(WaitingPost {
                    append,
                    needs_sync,
                    since: now,
                    is_timed: false,
                    reply: promised,
                });
            }
            Promise::After(number) => self.until_synced.push_back((number, promised)),
            Promise::Written(number) => self.until_written.push_back((number, promised)),
            Promise::Broken(err) => return Some(promised.broken(&err)),
        }
        None
    }

    /// Tells whether anybody waits for a change to be on disk.
    pub(super) fn has_promises(&self) -> bool {
        !self.until_synced.is_empty() || !self.until_written.is_empty() || !self.posts.is_empty()
    }

    /// Takes the next thing that can happen, since its change is on disk.
    fn next_kept(&mut self) -> Option<Promised> {
        let journal = &self.journal;
        let is_done = |post: &mut WaitingPost| journal.has_done(post.append, post.needs_sync);
        if let Some(post) = self.posts.pop_front_if(is_done) {
            return Some(post.reply);
        }
        let written =
            self.until_written.pop_front_if(|(number, _)| journal.has_done(*number, false));
        let synced =
            || self.until_synced.pop_front_if(|(number, _)| journal.has_done(*number, true));
        written.or_else(synced).map(|(_, promised)| promised)
    }

    /// Returns when the oldest post stops waiting.
    fn post_deadline(&self) -> Option<Instant> {
        let wait = if self.is_slow { POST_SLOW_DISK_WAIT } else { POST_DISK_WAIT };
        self.posts.front().map(|post| post.since + wait)
    }

    /// Starts the clocks of the posts from an earlier turn. A busy node hands their append over
    /// late, which is not the disk's fault.
    fn time_posts(&mut self, now: Instant) {
        let new = self.posts.iter_mut().rev().take_while(|post| !post.is_timed);
        for post in new.filter(|post| post.since < now) {
            (post.since, post.is_timed) = (post.since.max(now.before(POST_SLOW_DISK_WAIT)), true);
        }
    }

    /// Takes the response to the next post that has waited too long. Its append goes on.
    fn next_overdue(&mut self, now: Instant) -> Option<Promised> {
        self.time_posts(now);
        self.post_deadline().filter(|deadline| *deadline <= now)?;
        self.is_slow = true;
        Some(self.posts.pop_front()?.reply.broken("the disk is too slow"))
    }

    /// Returns what to write now, if anything.
    fn next_append(&mut self, now: Instant, alerts: &Store) -> Option<Append> {
        let append = self.journal.next_append(now, alerts);
        if append.is_some() || !self.may_overtake {
            return append;
        }
        let is_awaited = !self.until_written.is_empty()
            || !self.steps.is_empty()
            || self.posts.front().is_some_and(|post| !post.needs_sync);
        self.journal.overtake(now, alerts, is_awaited)
    }

    /// Returns what happens to everybody who waits, now that the disk has failed, and has a
    /// checkpoint bring the journal back soon.
    fn fail(&mut self, now: Instant, err: &str) -> Vec<Promised> {
        self.schedule.hasten(now + JOURNAL_RETRY);
        let posts = self.posts.drain(..).map(|post| post.reply);
        let others = self.until_written.drain(..).chain(self.until_synced.drain(..));
        posts.chain(others.map(|(_, promised)| promised)).map(|it| it.broken(err)).collect()
    }

    /// Notices a disk that hangs, and changes that came faster than it writes.
    pub(super) fn has_just_failed(&mut self, now: Instant) -> bool {
        self.journal.on_timeout(now)
    }

    /// Returns why changes cannot be written, while that is so.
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

    /// Takes the next round that is due.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<Round> {
        self.schedule.pop_due(now)
    }

    /// Begins a checkpoint, unless one is under way, and returns the first journal file that it
    /// will not cover.
    pub(super) fn begin_checkpoint(&mut self) -> Option<u64> {
        if !self.schedule.begin() {
            return None;
        }
        self.covered_to = self.journal.begin_checkpoint();
        Some(self.covered_to)
    }

    /// Tells whether a checkpoint is under way.
    pub(super) fn is_saving(&self) -> bool {
        self.schedule.is_saving()
    }

    /// Notes that the encoded checkpoint is on its way, and returns the id of its write.
    pub(super) fn write_checkpoint(&mut self) -> SaveId {
        let id = self.next_save_id();
        self.schedule.write(id);
        id
    }

    pub(super) fn next_save_id(&mut self) -> SaveId {
        SaveId(self.save_ids.next())
    }

    /// Notes how a write went. Returns whether the id was the one under way.
    pub(super) fn on_saved(&mut self, now: Instant, id: SaveId, ok: bool) -> bool {
        self.schedule.on_saved(now, id, ok)
    }

    /// Notes that a checkpoint could not even be encoded.
    pub(super) fn on_encode_lost(&mut self, now: Instant) {
        self.schedule.fail(now);
    }

    /// Returns the files that the checkpoint covers which has ended, and whether the journal is
    /// back.
    pub(super) fn end_checkpoint(&mut self, now: Now, ok: bool) -> (Vec<String>, bool) {
        if ok {
            self.saved_at = Some(now.wall);
        }
        let (old, is_back) = self.journal.end_checkpoint(self.covered_to, ok);
        if ok && !is_back && self.journal.error().is_some() {
            self.schedule.hasten(now.instant + JOURNAL_RETRY);
        }
        (old, is_back)
    }

    /// Returns when the journal wants to be looked after.
    pub(super) fn deadline(&self) -> Option<Deadline> {
        let step = self.steps.front().map(|(write, ..)| write.until);
        let new = self.posts.back().filter(|post| !post.is_timed);
        let new = new.map(|post| post.since + POST_SLOW_DISK_WAIT);
        let [step, post, new] = [step, self.post_deadline(), new]
            .map(|at| at.map(|at| Deadline { at, reason: Reason::Journal }));
        earliest_of([self.journal.deadline(), step, post, new])
    }

    /// Returns when the next round is due.
    pub(super) fn next_round(&self) -> Option<Deadline> {
        self.schedule.deadline()
    }
}

impl Node {
    /// Lets a second [`Output::Append`] begin while one that syncs is under way, so that posts of
    /// new alerts wait for no sync. For runtimes that write appends in the order in which they are
    /// asked for; the answers may come in any.
    ///
    /// Since writes are quick then, a notification waits until what it is about to say is written,
    /// for [`INTENT_PATIENCE`] at most. Otherwise it leaves at once.
    pub fn let_writes_overtake_syncs(&mut self) {
        self.disk.may_overtake = true;
    }

    /// Does something once the changes noted so far are on disk, or at once where nothing was
    /// promised.
    pub(super) fn promise(&mut self, promised: Promised) {
        if let Some(kept) = self.disk.promise(self.now.instant, promised) {
            self.keep(kept);
        }
    }

    /// Has a step of a notification run, once its intent is written.
    pub(super) fn run_step(&mut self, now: Now, id: WorkId, step: Box<StepWork>) {
        match self.notifier.deliveries_mut().take_intent_write(id) {
            Some(write) if self.disk.is_awaited(now.instant, write) => {
                self.disk.steps.push_back((write, id, step));
            }
            _ => self.outputs.push_back(Output::Work(id, Work::Step(step))),
        }
    }

    /// Returns what has waited for the journal, and then the bytes that are to be written now.
    pub(super) fn poll_journal(&mut self) -> Option<Output> {
        if let Some((id, step)) = self.disk.next_step(self.now.instant) {
            return Some(Output::Work(id, Work::Step(step)));
        }
        if self.disk.error().is_some() && !self.watchers.metrics.journal.has_failed() {
            self.on_journal_failed(self.now);
            return self.outputs.pop_front();
        }
        let Some(append) = self.disk.next_append(self.now.instant, &self.alerts) else {
            self.keep_promises();
            return self.outputs.pop_front();
        };
        self.report(self.now, &Happened::Appended(&append));
        Some(Output::Append(append))
    }

    pub(super) fn on_appended(&mut self, now: Now, id: AppendId, result: Result<(), String>) {
        let began = self.disk.journal.began_for_posts(id);
        if began.is_some_and(|began| now.instant < began + POST_DISK_WAIT) {
            self.disk.is_slow = false;
        }
        match self.disk.journal.on_appended(id, result) {
            None => self.ignore("append", id.0),
            Some(Ok(())) => self.keep_promises(),
            Some(Err(_)) => self.on_journal_failed(now),
        }
    }

    /// Tells everybody who waits that the disk failed. Notifications go on.
    pub(super) fn on_journal_failed(&mut self, now: Now) {
        let Some(err) = self.disk.error().cloned() else { return };
        self.spare_disk(now);
        if self.watchers.metrics.journal.record_failure() {
            self.report(now, &Happened::JournalFailed(&err));
        }
        for promised in self.disk.fail(now.instant, &err) {
            self.keep(promised);
        }
    }

    fn keep_promises(&mut self) {
        let now = self.now.instant;
        while let Some(promised) = self.disk.next_kept().or_else(|| self.disk.next_overdue(now)) {
            self.keep(promised);
        }
    }

    fn keep(&mut self, promised: Promised) {
        match promised {
            Promised::Reply(call, reply, _) => self.outputs.push_back(Output::Reply(call, reply)),
            Promised::Told(event) => self.log(event),
        }
    }
}

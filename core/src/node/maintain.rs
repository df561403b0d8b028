//! Rounds besides the work: sweeping, and checkpoints.

use alloc::{boxed::Box, string::String, vec::Vec};
use core::time::Duration;

use super::{Node, Output, Work, chores::Chore, happened::Happened, resume::Checkpoint};
use crate::{
    alert::Entry,
    event::{Event, Part},
    id::{SaveId, WorkId},
    nflog,
    persist::{CHECKPOINT_FILE, Image, Round},
    time::Now,
};

impl Node {
    /// Makes the rounds that are due.
    pub(super) fn maintain(&mut self, now: Now) {
        while let Some(round) = self.disk.pop_due(now.instant) {
            match round {
                Round::SweepAlerts => self.begin_chore(now, Chore::SweepAlerts { next: 0 }),
                Round::Maintain => {
                    self.log(Event::MaintenanceRunning { part: Part::Silences });
                    self.begin_chore(now, Chore::SweepSilences { next: 0, removed: 0 });
                }
            }
        }
    }

    /// Forgets a helping of the alerts that have ended, and returns what is left to do.
    pub(super) fn sweep_alerts(&mut self, now: Now, next: u32) -> Option<Chore> {
        let indexes = self.chores.next(next, self.alerts.end());
        let next = indexes.end;
        let inhibitor = &mut self.inhibitor;
        let is_used = |entry: &Entry| self.notifier.is_in_digest(entry.nflog_hash);
        self.alerts.sweep_unused(now.wall, indexes, is_used, |id, entry| {
            inhibitor.on_removed(id, &entry.alert.labels);
        });
        (next < self.alerts.end()).then_some(Chore::SweepAlerts { next })
    }

    /// Forgets a helping of the silences that ended long ago, and returns what is left to do. The
    /// log comes after them.
    pub(super) fn sweep_silences(&mut self, now: Now, next: u32, removed: usize) -> Option<Chore> {
        let slots = self.chores.next_few(next, self.silences.slots());
        let next = slots.end;
        let removed = removed + self.silences.sweep_some(now.wall, slots);
        if next < self.silences.slots() {
            return Some(Chore::SweepSilences { next, removed });
        }
        self.watchers.metrics.silences.store.record_gc(0.0);
        self.sweep_log(now, None, removed)
    }

    /// Forgets a helping of old records of the log, and returns what is left to do. After the last
    /// one a checkpoint begins.
    pub(super) fn sweep_log(
        &mut self,
        now: Now,
        after: Option<nflog::Key>,
        removed: usize,
    ) -> Option<Chore> {
        let before = self.nflog().len();
        let after = self
            .nflog
            .sweep(now.wall, after.as_ref(), self.chores.helping(), |key| self.groups.has_key(key));
        let removed = removed + before - self.nflog().len();
        if after.is_some() {
            return Some(Chore::SweepLog { after, removed });
        }
        self.watchers.metrics.nflog.record_gc(0.0);
        self.log(Event::MaintenanceDone {
            part: Part::Silences,
            removed: removed as u64,
            bytes: 0,
            duration: Duration::ZERO,
        });
        self.checkpoint();
        None
    }

    pub(super) fn on_checkpoint(&mut self, work: WorkId, bytes: Vec<u8>) {
        if !self.disk.is_saving() {
            return self.ignore("checkpoint", work.0);
        }
        self.report(self.now, &Happened::Encoded(bytes.len()));
        let id = self.disk.write_checkpoint();
        self.outputs.push_back(Output::Save(id, CHECKPOINT_FILE, bytes));
    }

    pub(super) fn on_saved(&mut self, now: Now, id: SaveId, result: Result<(), String>) {
        if self.on_tokens_saved(id, &result) {
            return;
        }
        if !self.disk.on_saved(now.instant, id, result.is_ok()) {
            return self.ignore("checkpoint", id.0);
        }
        self.on_checkpoint_ended(now, result.is_ok());
        if result.is_err() {
            self.spare_disk(now);
        }
        self.report(now, &Happened::Saved(&result));
        self.ending.on_saved();
    }

    /// Counts a checkpoint that could not be encoded as one that could not be written.
    pub(super) fn on_encode_lost(&mut self, now: Now) {
        self.disk.on_encode_lost(now.instant);
        self.on_checkpoint_ended(now, false);
        self.ending.on_saved();
    }

    /// Has files removed that a checkpoint covers, and says that the journal is back.
    fn on_checkpoint_ended(&mut self, now: Now, ok: bool) {
        let (old, is_back) = self.disk.end_checkpoint(now, ok);
        self.outputs.extend(old.into_iter().map(Output::Remove));
        if is_back {
            self.report(now, &Happened::JournalIsBack);
        }
    }

    /// Begins a checkpoint. `false` means that one is under way already.
    pub(super) fn checkpoint(&mut self) -> bool {
        let Some(journal) = self.disk.begin_checkpoint() else { return false };
        self.retry_tokens();
        let id = WorkId(self.ids.work.next());
        let work = Work::EncodeCheckpoint(Box::new(self.state_to_save(self.now, journal)));
        self.outputs.push_back(Output::Work(id, work));
        true
    }

    /// Returns the state for a checkpoint to which the journal file of that number adds.
    pub(crate) fn state_to_save(&self, now: Now, journal: u64) -> Checkpoint {
        let image = Image {
            journal,
            groups: self.downtime.marks(now.wall, self.ending.has_begun()),
            alerts: self.alerts.snapshot(),
            silences: self.silences.table(),
            nflog: self.nflog().clone(),
            intents: Default::default(),
            health: self.watchers.health.table(),
        };
        Checkpoint {
            image,
            log: self.nflog.clone(),
            groups: self.groups.snapshot(),
            config: self.config.clone(),
            now,
        }
    }
}

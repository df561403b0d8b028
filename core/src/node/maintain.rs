//! Periodic maintenance: garbage collection and checkpoints.

use alloc::{boxed::Box, string::String, vec::Vec};
use core::time::Duration;

use super::{Node, Output, Work, observation::Observation, resume::Checkpoint, tasks::Task};
use crate::{
    alert::Entry,
    event::{Event, Part},
    id::{SaveId, WorkId},
    nflog,
    persist::{CHECKPOINT_FILE, Image, Round},
    time::Now,
};

impl Node {
    /// Starts the maintenance rounds that are due.
    pub(super) fn maintain(&mut self, now: Now) {
        while let Some(round) = self.storage.pop_due(now.instant) {
            match round {
                Round::SweepAlerts => self.begin_task(now, Task::SweepAlerts { next: 0 }),
                Round::Maintain => {
                    self.log(Event::MaintenanceRunning { part: Part::Silences });
                    self.begin_task(now, Task::SweepSilences { next: 0, removed: 0 });
                }
            }
        }
    }

    /// Removes one batch of resolved alerts, and returns the remaining task.
    pub(super) fn sweep_alerts(&mut self, now: Now, next: u32) -> Option<Task> {
        let indexes = self.tasks.next(next, self.alerts.end());
        let next = indexes.end;
        let inhibitor = &mut self.inhibitor;
        let is_used = |entry: &Entry| self.notifier.is_in_digest(entry.nflog_hash);
        self.alerts.sweep_unused(now.wall, indexes, is_used, |id, entry| {
            inhibitor.on_removed(id, &entry.alert.labels);
        });
        (next < self.alerts.end()).then_some(Task::SweepAlerts { next })
    }

    /// Removes one batch of silences that are past their retention, and returns the remaining task.
    /// The notification log is swept next.
    pub(super) fn sweep_silences(&mut self, now: Now, next: u32, removed: usize) -> Option<Task> {
        let slots = self.tasks.next_expensive(next, self.silences.slots());
        let next = slots.end;
        let removed = removed + self.silences.sweep_some(now.wall, slots);
        if next < self.silences.slots() {
            return Some(Task::SweepSilences { next, removed });
        }
        self.observers.metrics.silences.store.record_gc(0.0);
        self.sweep_log(now, None, removed)
    }

    /// Removes one batch of expired log entries, and returns the remaining task. A checkpoint
    /// starts after the last batch.
    pub(super) fn sweep_log(
        &mut self,
        now: Now,
        after: Option<nflog::Key>,
        removed: usize,
    ) -> Option<Task> {
        let before = self.nflog().len();
        let after = self.nflog.sweep(now.wall, after.as_ref(), self.tasks.batch_size(), |key| {
            self.groups.has_key(key)
        });
        let removed = removed + before - self.nflog().len();
        if after.is_some() {
            return Some(Task::SweepLog { after, removed });
        }
        self.observers.metrics.nflog.record_gc(0.0);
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
        if !self.storage.is_saving() {
            return self.ignore("checkpoint", work.0);
        }
        self.report(self.now, &Observation::CheckpointEncoded(bytes.len()));
        let id = self.storage.write_checkpoint();
        self.outputs.push_back(Output::Save(id, CHECKPOINT_FILE, bytes));
    }

    pub(super) fn on_saved(&mut self, now: Now, id: SaveId, result: Result<(), String>) {
        if self.on_tokens_saved(id, &result) {
            return;
        }
        if !self.storage.on_saved(now.instant, id, result.is_ok()) {
            return self.ignore("checkpoint", id.0);
        }
        self.on_checkpoint_ended(now, result.is_ok());
        if result.is_err() {
            self.free_disk_space(now);
        }
        self.report(now, &Observation::CheckpointSaved(&result));
        self.shutdown.on_saved();
    }

    /// Treats a failure to encode a checkpoint as a failure to write it.
    pub(super) fn on_encode_lost(&mut self, now: Now) {
        self.storage.on_encode_lost(now.instant);
        self.on_checkpoint_ended(now, false);
        self.shutdown.on_saved();
    }

    /// Removes the journal files that a checkpoint covers, and reports a recovery of the journal.
    fn on_checkpoint_ended(&mut self, now: Now, ok: bool) {
        let (old, has_recovered) = self.storage.end_checkpoint(now, ok);
        self.outputs.extend(old.into_iter().map(Output::Remove));
        if has_recovered {
            self.report(now, &Observation::JournalRecovered);
        }
    }

    /// Starts a checkpoint. Returns `false` if one is already in progress.
    pub(super) fn checkpoint(&mut self) -> bool {
        let Some(journal) = self.storage.begin_checkpoint() else { return false };
        self.retry_tokens();
        let id = WorkId(self.ids.work.next());
        let work = Work::EncodeCheckpoint(Box::new(self.state_to_save(self.now, journal)));
        self.outputs.push_back(Output::Work(id, work));
        true
    }

    /// Returns the state for a checkpoint that is continued by the journal file number `journal`.
    pub(crate) fn state_to_save(&self, now: Now, journal: u64) -> Checkpoint {
        let image = Image {
            journal,
            groups: self.downtime.marks(now.wall, self.shutdown.has_begun()),
            alerts: self.alerts.snapshot(),
            silences: self.silences.table(),
            nflog: self.nflog().clone(),
            intents: Default::default(),
            health: self.observers.health.table(),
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

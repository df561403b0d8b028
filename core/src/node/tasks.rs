//! Incremental tasks: work over the whole state is done in batches, with inputs handled in between.
//!
//! Each task keeps a cursor. State that is added between two batches is already up to date, so it
//! does not matter whether the task visits it.

use alloc::{
    boxed::Box,
    collections::{BTreeSet, VecDeque},
    sync::Arc,
    vec::Vec,
};
use core::ops::Range;

use super::Records;
use crate::{cluster::Source, id::WorkId, limits::TASK_BATCH_SIZE, nflog, silence::Silence};

/// The cost of merging a record, removing a silence or grouping an alert, in visited items.
pub(super) const EXPENSIVE_ITEM_COST: usize = 16;

/// The queue of incremental tasks.
#[derive(Debug)]
pub(super) struct Tasks {
    list: VecDeque<Task>,
    /// The number of items visited per call.
    batch_size: usize,
}

/// An incremental scan of the state, with its cursor.
#[derive(Debug)]
pub(super) enum Task {
    /// Merges records from a peer.
    Merge {
        /// The remaining records.
        records: Box<Records>,
        /// How the records were received.
        source: Source,
        /// The job that decoded the records.
        work: WorkId,
    },
    /// Schedules the flushes that a configuration change requires.
    Reconfigure {
        /// The receivers whose integrations changed.
        changed: BTreeSet<Arc<str>>,
        /// The index of the next group to visit.
        next: u32,
        /// Whether a [`RejoinResolved`](Self::RejoinResolved) follows.
        then_rejoins: bool,
    },
    /// Returns resolved alerts to the groups whose receivers may still consider them firing.
    RejoinResolved {
        /// The index of the next alert to visit.
        next: u32,
        /// Whether notifications wait for this task, because the cluster has just settled.
        ends_cluster_wait: bool,
    },
    /// Removes resolved alerts.
    SweepAlerts {
        /// The index of the next alert to visit.
        next: u32,
    },
    /// Removes silences that are past their retention, then sweeps the notification log.
    SweepSilences {
        /// The index of the next silence to visit.
        next: u32,
        /// The number of silences removed so far.
        removed: usize,
    },
    /// Removes expired notification log entries, then writes a checkpoint.
    SweepLog {
        /// The key of the last entry visited.
        after: Option<nflog::Key>,
        /// The number of silences and entries removed so far.
        removed: usize,
    },
    /// Flushes the groups with alerts that expired silences had muted.
    Unmute {
        /// The expired silences.
        ended: Vec<Arc<Silence>>,
        /// The index of the next alert to visit.
        next: u32,
    },
}

impl Default for Tasks {
    fn default() -> Self {
        Self { list: VecDeque::new(), batch_size: TASK_BATCH_SIZE }
    }
}

impl Tasks {
    pub(super) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Returns the number of items visited per call.
    pub(super) const fn batch_size(&self) -> usize {
        self.batch_size
    }

    /// Returns the maximum number of delivery timers, or lease timers, that fire per call.
    pub(super) const fn timers(&self) -> usize {
        self.batch_size.div_ceil(4)
    }

    /// Returns the indexes of the next batch in a table that ends at `end`.
    pub(super) fn next(&self, next: u32, end: u32) -> Range<u32> {
        first_of(next..end, self.batch_size)
    }

    /// Like [`next`](Self::next), with a smaller batch for expensive items.
    pub(super) fn next_expensive(&self, next: u32, end: u32) -> Range<u32> {
        first_of(next..end, self.expensive_batch_size())
    }

    /// Returns the number of expensive items visited per call.
    pub(super) const fn expensive_batch_size(&self) -> usize {
        self.batch_size.div_ceil(EXPENSIVE_ITEM_COST)
    }

    pub(super) fn set_batch_size(&mut self, batch_size: usize) {
        self.batch_size = batch_size.max(1);
    }

    /// Queues a task.
    pub(super) fn push(&mut self, task: Task) {
        // Silences that expire in quick succession share one scan.
        match (self.list.back_mut(), task) {
            (Some(Task::Unmute { ended, next: 0 }), Task::Unmute { ended: others, next: 0 }) => {
                ended.extend(others)
            }
            (_, task) => self.list.push_back(task),
        }
    }

    /// Takes the oldest task.
    pub(super) fn pop(&mut self) -> Option<Task> {
        self.list.pop_front()
    }

    /// Puts back the rest of the task that was taken last.
    pub(super) fn put_back(&mut self, task: Task) {
        self.list.push_front(task);
    }
}

fn first_of(indexes: Range<u32>, count: usize) -> Range<u32> {
    let count = u32::try_from(count).unwrap_or(u32::MAX);
    indexes.start..indexes.end.min(indexes.start.saturating_add(count))
}

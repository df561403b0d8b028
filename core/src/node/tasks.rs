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

use super::{Node, Records, dispatcher::Dispatcher};
use crate::{
    cluster::Source,
    history::detail::Detail,
    id::{GroupId, WorkId},
    limits::{CHORE_HELPING, GOSSIP_INLINE_BYTES_MAX},
    nflog,
    silence::Silence,
    time::Now,
};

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
        /// Whether a [`Recall`](Self::Recall) follows.
        recalls: bool,
    },
    /// Returns resolved alerts to the groups whose receivers may still consider them firing.
    Recall {
        /// The index of the next alert to visit.
        next: u32,
        /// Whether notifications wait for this task, because the cluster has just settled.
        settles: bool,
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
        Self { list: VecDeque::new(), batch_size: CHORE_HELPING }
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
        first_of(next..end, self.batch_size.div_ceil(EXPENSIVE_ITEM_COST))
    }
}

fn first_of(indexes: Range<u32>, count: usize) -> Range<u32> {
    let count = u32::try_from(count).unwrap_or(u32::MAX);
    indexes.start..indexes.end.min(indexes.start.saturating_add(count))
}

impl Node {
    /// Sets the maximum number of items that an incremental task visits per call, and scales the
    /// size limit for decoding peer messages inline to match. Simulations use it so that a few
    /// alerts exercise the same code as many.
    pub fn set_helping(&mut self, batch_size: usize) {
        self.tasks.batch_size = batch_size.max(1);
        if let Some(cluster) = &mut self.cluster {
            cluster
                .set_inline_max(batch_size.saturating_mul(GOSSIP_INLINE_BYTES_MAX / CHORE_HELPING));
        }
    }

    /// Starts a task. Its first batch runs at once, unless other tasks are queued or a regrouping
    /// has paused them all.
    pub(super) fn begin_task(&mut self, now: Now, task: Task) {
        if self.tasks.is_empty() && self.regrouping.is_none() {
            let rest = self.run_batch(now, task);
            self.tasks.list.extend(rest);
            return;
        }
        // Silences that expire in quick succession share one scan.
        match (self.tasks.list.back_mut(), task) {
            (Some(Task::Unmute { ended, next: 0 }), Task::Unmute { ended: others, next: 0 }) => {
                ended.extend(others)
            }
            (_, task) => self.tasks.list.push_back(task),
        }
    }

    /// Runs one batch of the oldest task.
    pub(super) fn run_tasks(&mut self, now: Now) {
        if let Some(task) = self.tasks.list.pop_front()
            && let Some(rest) = self.run_batch(now, task)
        {
            self.tasks.list.push_front(rest);
        }
    }

    /// Runs one batch of a task, and returns the task if it is not finished.
    fn run_batch(&mut self, now: Now, task: Task) -> Option<Task> {
        match task {
            Task::Merge { records, source, work } => {
                let batch_size = self.tasks.batch_size.div_ceil(EXPENSIVE_ITEM_COST);
                match self.merge_some(now, *records, source, batch_size) {
                    Some(rest) => Some(Task::Merge { records: Box::new(rest), source, work }),
                    None => {
                        self.with_cluster(now, |cluster, at| cluster.end_merge(at, work));
                        None
                    }
                }
            }
            Task::Reconfigure { changed, next, recalls } => {
                let indexes = self.tasks.next(next, self.groups.end());
                let next = indexes.end;
                for id in indexes.map(GroupId) {
                    if Dispatcher::reconfigure(&mut self.parts(now).cx.state, id, &changed) {
                        self.note_group(now, id);
                    }
                }
                if next < self.groups.end() {
                    return Some(Task::Reconfigure { changed, next, recalls });
                }
                self.run_batch(now, recalls.then_some(Task::Recall { next: 0, settles: false })?)
            }
            Task::Recall { next, settles } => {
                let indexes = self.tasks.next(next, self.alerts.end());
                let next = indexes.end;
                self.recall(now, indexes);
                if next < self.alerts.end() {
                    return Some(Task::Recall { next, settles });
                }
                if settles {
                    self.notifier.settle(now.instant);
                    self.record_detail(now, Detail::Settled);
                }
                None
            }
            Task::SweepAlerts { next } => self.sweep_alerts(now, next),
            Task::SweepSilences { next, removed } => self.sweep_silences(now, next, removed),
            Task::SweepLog { after, removed } => self.sweep_log(now, after, removed),
            Task::Unmute { ended, next } => {
                let (indexes, budget) = (
                    self.tasks.next(next, self.alerts.end()),
                    self.tasks.batch_size * EXPENSIVE_ITEM_COST,
                );
                let next = Dispatcher::flush_unmuted(
                    &mut self.parts(now).cx.state,
                    &ended,
                    indexes,
                    budget,
                );
                (next < self.alerts.end()).then_some(Task::Unmute { ended, next })
            }
        }
    }
}

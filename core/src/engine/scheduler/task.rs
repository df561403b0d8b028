//! Incremental tasks: work over the whole state is done in batches, with inputs handled in between.
//!
//! Each task keeps a cursor. State that is added between two batches is already up to date, so it
//! does not matter whether the task visits it.

use alloc::{boxed::Box, collections::BTreeSet, sync::Arc};
use core::ops::Range;

use campana_base::id::WorkId;
use campana_dispatch::state::downtime::Lapsing;
use campana_gossip::Source;
use campana_model::{nflog, on_call::record, silence::Ended};

use crate::engine::Records;

/// Batch size of an incremental task, such as alert garbage collection. At two microseconds per
/// removed alert, a batch takes half a millisecond; remaining work makes the deadline "now".
pub(crate) const TASK_BATCH_SIZE: usize = 256;

/// The cost of merging a record, removing a silence or grouping an alert, in visited items.
const EXPENSIVE_ITEM_COST: usize = 16;

/// An incremental scan of the state, with its cursor.
#[derive(Debug)]
pub(in crate::engine) enum Task {
    /// Asks the peers whether they keep the alerts that expire here.
    AskPeers {
        /// The ends of those alerts.
        lapsing: Lapsing,
        /// The index of the next alert to visit.
        next: u32,
    },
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
    /// Removes silences that are past their retention, then sweeps the on-call records.
    SweepSilences {
        /// The index of the next silence to visit.
        next: u32,
        /// The number of silences removed so far.
        removed: usize,
    },
    /// Removes expired on-call records, then sweeps the notification log.
    SweepRecords {
        /// The last record visited.
        after: Option<record::Id>,
        /// The number of items removed so far.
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
        ended: Box<Ended>,
        /// The index of the next alert to visit.
        next: u32,
    },
}

/// The number of items that are visited per call.
#[derive(Clone, Copy, Debug)]
pub(in crate::engine) struct BatchSize(usize);

impl Default for BatchSize {
    fn default() -> Self {
        Self(TASK_BATCH_SIZE)
    }
}

impl BatchSize {
    pub(super) fn new(items: usize) -> Self {
        Self(items.max(1))
    }

    pub(in crate::engine) const fn items(self) -> usize {
        self.0
    }

    pub(in crate::engine) const fn expensive_items(self) -> usize {
        self.0.div_ceil(EXPENSIVE_ITEM_COST)
    }

    /// Returns the maximum number of delivery timers, or lease timers, that fire per call.
    pub(in crate::engine) const fn timers(self) -> usize {
        self.0.div_ceil(4)
    }

    /// Returns the maximum number of times that a silence is matched against an alert per call.
    pub(in crate::engine) const fn comparisons(self) -> usize {
        self.0 * EXPENSIVE_ITEM_COST
    }

    /// Returns the indexes of the next batch in a table that ends at `end`.
    pub(in crate::engine) fn next(self, next: u32, end: u32) -> Range<u32> {
        first_of(next..end, self.items())
    }

    /// Like [`next`](Self::next), with a smaller batch for expensive items.
    pub(in crate::engine) fn next_expensive(self, next: u32, end: u32) -> Range<u32> {
        first_of(next..end, self.expensive_items())
    }
}

fn first_of(indexes: Range<u32>, count: usize) -> Range<u32> {
    let count = u32::try_from(count).unwrap_or(u32::MAX);
    indexes.start..indexes.end.min(indexes.start.saturating_add(count))
}

//! Chores: what concerns everything that a node knows is done in helpings, so that inputs get their
//! turn in between.
//!
//! A chore holds the place where it goes on. What comes in between two helpings is of the present:
//! it does not matter whether the chore still meets it.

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

/// To merge a record, to forget a silence or to place an alert takes as long as to look at so many
/// things.
pub(super) const COSTLY: usize = 16;

/// What is still to be done of everything.
#[derive(Debug)]
pub(super) struct Chores {
    list: VecDeque<Chore>,
    /// How much is looked at in one call.
    helping: usize,
}

/// Something that is done of everything, and where it goes on.
#[derive(Debug)]
pub(super) enum Chore {
    /// Merge what a peer told.
    Merge {
        /// What is left of it.
        records: Box<Records>,
        /// How it came.
        source: Source,
        /// The computation that decoded it.
        work: WorkId,
    },
    /// Do for groups what a changed configuration makes due.
    LookAfter {
        /// The receivers that are told in another way.
        changed: BTreeSet<Arc<str>>,
        /// The first group that was not looked at.
        next: u32,
        /// Whether to bring back alerts afterwards, as [`Recall`](Self::Recall) does.
        recalls: bool,
    },
    /// Bring alerts that have ended back into the groups of receivers that believe they fire.
    Recall {
        /// The first alert that was not looked at.
        next: u32,
        /// Whether notifications wait for that, since the cluster has just settled.
        opens: bool,
    },
    /// Forget the alerts that have ended.
    SweepAlerts {
        /// The first of those that were not looked at.
        next: u32,
    },
    /// Forget the silences that ended long ago, then what the log does not need any more.
    SweepSilences {
        /// The first of those that were not looked at.
        next: u32,
        /// How many were forgotten before.
        removed: usize,
    },
    /// Forget what the log does not need any more, then write a checkpoint.
    SweepLog {
        /// The last record that was looked at.
        after: Option<nflog::Key>,
        /// How many silences and records were forgotten before.
        removed: usize,
    },
    /// Hasten the groups that hold alerts back for silences which have ended.
    Unmute {
        /// The silences.
        ended: Vec<Arc<Silence>>,
        /// The first alert that was not looked at.
        next: u32,
    },
}

impl Default for Chores {
    fn default() -> Self {
        Self { list: VecDeque::new(), helping: CHORE_HELPING }
    }
}

impl Chores {
    pub(super) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Returns how much is looked at in one call.
    pub(super) const fn helping(&self) -> usize {
        self.helping
    }

    /// Returns how many timers of deliveries, or of their claims, fire in one call.
    pub(super) const fn timers(&self) -> usize {
        self.helping.div_ceil(4)
    }

    /// Returns the indexes of the next helping, of a table that ends at `end`.
    pub(super) fn next(&self, next: u32, end: u32) -> Range<u32> {
        first_of(next..end, self.helping)
    }

    /// As [`next`](Self::next), where each thing takes long.
    pub(super) fn next_few(&self, next: u32, end: u32) -> Range<u32> {
        first_of(next..end, self.helping.div_ceil(COSTLY))
    }
}

fn first_of(indexes: Range<u32>, count: usize) -> Range<u32> {
    let count = u32::try_from(count).unwrap_or(u32::MAX);
    indexes.start..indexes.end.min(indexes.start.saturating_add(count))
}

impl Node {
    /// Lets chores look at no more than so many things in one call, and as much less of a peer's
    /// message be read at once. For simulations, in which a few alerts are to be as good as many.
    pub fn set_helping(&mut self, helping: usize) {
        self.chores.helping = helping.max(1);
        if let Some(cluster) = &mut self.cluster {
            cluster.set_inline_max(helping.saturating_mul(GOSSIP_INLINE_BYTES_MAX / CHORE_HELPING));
        }
    }

    /// Takes a chore up: its first helping is done at once, unless others come before it or all of
    /// them wait for a reload.
    pub(super) fn begin_chore(&mut self, now: Now, chore: Chore) {
        if self.chores.is_empty() && self.regrouping.is_none() {
            let rest = self.do_some(now, chore);
            self.chores.list.extend(rest);
            return;
        }
        // Silences that end one after the other take one round together.
        match (self.chores.list.back_mut(), chore) {
            (Some(Chore::Unmute { ended, next: 0 }), Chore::Unmute { ended: others, next: 0 }) => {
                ended.extend(others)
            }
            (_, chore) => self.chores.list.push_back(chore),
        }
    }

    /// Goes on with the chore that was begun first.
    pub(super) fn do_chores(&mut self, now: Now) {
        if let Some(chore) = self.chores.list.pop_front()
            && let Some(rest) = self.do_some(now, chore)
        {
            self.chores.list.push_front(rest);
        }
    }

    /// Does a helping of a chore and returns what is left of it.
    fn do_some(&mut self, now: Now, chore: Chore) -> Option<Chore> {
        match chore {
            Chore::Merge { records, source, work } => {
                let helping = self.chores.helping.div_ceil(COSTLY);
                match self.merge_some(now, *records, source, helping) {
                    Some(rest) => Some(Chore::Merge { records: Box::new(rest), source, work }),
                    None => {
                        self.with_cluster(now, |cluster, at| cluster.end_merge(at, work));
                        None
                    }
                }
            }
            Chore::LookAfter { changed, next, recalls } => {
                let indexes = self.chores.next(next, self.groups.end());
                let next = indexes.end;
                for id in indexes.map(GroupId) {
                    if Dispatcher::reconfigure(&mut self.parts(now).cx.state, id, &changed) {
                        self.note_group(now, id);
                    }
                }
                if next < self.groups.end() {
                    return Some(Chore::LookAfter { changed, next, recalls });
                }
                self.do_some(now, recalls.then_some(Chore::Recall { next: 0, opens: false })?)
            }
            Chore::Recall { next, opens } => {
                let indexes = self.chores.next(next, self.alerts.end());
                let next = indexes.end;
                self.recall(now, indexes);
                if next < self.alerts.end() {
                    return Some(Chore::Recall { next, opens });
                }
                if opens {
                    self.notifier.settle(now.instant);
                    self.remember_detail(now, Detail::Settled);
                }
                None
            }
            Chore::SweepAlerts { next } => self.sweep_alerts(now, next),
            Chore::SweepSilences { next, removed } => self.sweep_silences(now, next, removed),
            Chore::SweepLog { after, removed } => self.sweep_log(now, after, removed),
            Chore::Unmute { ended, next } => {
                let (indexes, budget) =
                    (self.chores.next(next, self.alerts.end()), self.chores.helping * COSTLY);
                let next = Dispatcher::flush_unmuted(
                    &mut self.parts(now).cx.state,
                    &ended,
                    indexes,
                    budget,
                );
                (next < self.alerts.end()).then_some(Chore::Unmute { ended, next })
            }
        }
    }
}

//! The state of the model: its members, their groups and flushes, and the scheduled tasks.

use std::collections::{BTreeMap, BTreeSet};

use crate::schedule::{Attempt, Responder, Schedule, Span};

/// What Alertmanager would do with a schedule.
#[derive(Clone, Debug, Default)]
pub struct Prediction {
    /// Every attempt with the flush that made it, in order.
    pub attempts: Vec<(Attempt, Origin)>,
    /// When the notification log recorded an alert as resolved, by webhook and alert. This also
    /// happens without `send_resolved`.
    pub resolutions: BTreeMap<(usize, usize), Vec<f64>>,
    /// Since when a group's timer depends on more than its firing alerts: a flush failed or lasted
    /// longer than `group_interval`, or a firing alert joined a group that a repeated post of a
    /// resolved alert had created or kept. campana creates no group for such a post.
    pub phase_shifts: BTreeMap<usize, f64>,
}

/// The flush that made an attempt.
#[derive(Clone, Copy, Debug)]
pub struct Origin {
    /// When the flush began.
    pub flushed_at: f64,
    /// Whether it was the group's first flush since the process started.
    pub is_first: bool,
}

pub(super) struct Model<'a> {
    pub(super) schedule: &'a Schedule,
    pub(super) random: &'a mut dyn FnMut() -> f64,
    pub(super) now: f64,
    /// By time and id. The bits of a positive float sort like the float.
    pub(super) tasks: BTreeMap<(u64, u64), (usize, Task)>,
    pub(super) last_id: u64,
    pub(super) members: Vec<Member>,
    pub(super) responders: Vec<Responder>,
    pub(super) prediction: Prediction,
}

/// The notification log, by group and webhook.
pub(super) type Log = BTreeMap<(usize, usize), Entry>;

#[derive(Default)]
pub(super) struct Member {
    pub(super) started_at: f64,
    pub(super) joined_at: f64,
    pub(super) paused_until: f64,
    pub(super) is_settled: bool,
    pub(super) clock_offset: f64,
    /// `startsAt` and `endsAt` of each alert.
    pub(super) alerts: BTreeMap<usize, Span>,
    pub(super) groups: BTreeMap<usize, Group>,
    /// The groups that were flushed since the start.
    pub(super) flushed: BTreeSet<usize>,
    pub(super) log: Log,
    /// The log as of the last graceful shutdown.
    pub(super) snapshot: Log,
}

pub(super) struct Group {
    /// Distinguishes the group from an earlier one with the same labels.
    pub(super) id: u64,
    /// Whether a resolved alert created the group.
    pub(super) began_resolved: bool,
    /// `endsAt` and the time of the last post of each alert.
    pub(super) alerts: BTreeMap<usize, (f64, f64)>,
    pub(super) flush: Option<Flush>,
}

#[derive(Clone)]
pub(super) struct Entry {
    pub(super) at: f64,
    pub(super) firing: Vec<usize>,
    pub(super) resolved: Vec<usize>,
}

pub(super) enum Task {
    /// The timer of the group with this index and id expires.
    Tick(usize, u64),
    /// The flush with this group and id continues.
    Flush(usize, u64, Step),
    /// The process that started at `started_at` checks whether gossip has settled.
    Settle { started_at: f64, peers: usize, stable_polls: u32 },
    /// A peer's log entry arrives.
    Gossip((usize, usize), Entry),
    /// The member exchanges its whole log with its peers.
    Exchange,
}

/// A flush in progress. The status of its alerts is fixed when it begins.
pub(super) struct Flush {
    pub(super) id: u64,
    pub(super) origin: Origin,
    pub(super) deadline: f64,
    pub(super) firing: Vec<usize>,
    pub(super) resolved: Vec<usize>,
    /// The resolved alerts, muted ones included, which a successful flush removes from the group.
    pub(super) finished: Vec<usize>,
    /// The number of webhooks that are not done yet.
    pub(super) pending: usize,
    pub(super) has_failed: bool,
}

/// The next step of a flush.
pub(super) enum Step {
    /// The deadline passes, and the flush fails if gossip has not settled.
    SettleDeadline,
    /// The peer wait of a webhook is over.
    Deduplicate(usize),
    /// A request reaches a webhook. The number is the backoff after it, without jitter.
    Request(usize, f64),
    /// A webhook's success response arrives.
    Succeed(usize),
    /// A webhook's retries end without success.
    Fail,
}

impl Model<'_> {
    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    pub(super) fn plan(&mut self, at: f64, member: usize, task: Task) {
        let id = self.next_id();
        self.tasks.insert((at.max(self.now).to_bits(), id), (member, task));
    }

    /// Returns when a timer of a member expires that was set at `from`.
    pub(super) fn timer(&self, member: usize, from: f64, duration: f64) -> f64 {
        from + duration / (1.0 + self.schedule.clocks.get(member).map_or(0.0, |it| it.timer_drift))
    }

    /// Returns the running members that a member can reach.
    pub(super) fn peers(&self, member: usize) -> impl Iterator<Item = usize> {
        (0..self.members.len()).filter(move |&peer| {
            let mut partitions = self.schedule.partitions.iter();
            let is_cut =
                partitions.any(|it| it.span.contains(self.now) && it.separates(member, peer));
            peer != member && !is_cut && self.schedule.is_running(peer, self.now)
        })
    }
}

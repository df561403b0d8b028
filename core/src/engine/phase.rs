//! The phases of an engine, and the order of its timers in each.

/// The engine's mode of operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Running,
    /// A reload rebuilds the groups on a worker. Flushes, deliveries and tasks are paused.
    Regrouping,
    /// A shutdown was requested. Requests are refused, and no group flushes.
    Stopping,
}

/// The timers of one kind.
#[derive(Clone, Copy, Debug)]
pub(super) enum TimerStage {
    Gossip,
    /// Retries, deadlines and the ends of acknowledgements.
    Deliveries,
    /// Leases, spans, the journal's timeout and Alertmanager's files.
    Upkeep,
    /// The end of a shutdown's grace period.
    Grace,
    Regrouping,
    /// The ends of silences, and a batch of an incremental task.
    Tasks,
    /// Garbage collection, checkpoints, secret files, heartbeats and pages by hand.
    Rounds,
    Flushes,
    Escalations,
    /// Polls, digests, and the notifications that waited for the cluster.
    Admission,
}

/// The queues that the drain loop empties.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    /// The events of the cluster, and the changes of the log and of the on-call records.
    Changes,
    /// Also the decisions of the notifier. After other inputs these wait for the turn's timeout, so
    /// that they see every post, silence and peer's entry that has arrived.
    Deliveries,
}

impl Phase {
    pub(super) const fn timer_stages(self) -> &'static [TimerStage] {
        use TimerStage::*;
        match self {
            Self::Running => {
                &[Gossip, Deliveries, Upkeep, Tasks, Rounds, Flushes, Escalations, Admission]
            }
            Self::Regrouping => &[Gossip, Upkeep, Regrouping],
            Self::Stopping => &[Gossip, Deliveries, Upkeep, Grace],
        }
    }
}

impl TimerStage {
    pub(super) const fn scope(self) -> Scope {
        use TimerStage::*;
        match self {
            Deliveries | Grace | Flushes | Escalations | Admission => Scope::Deliveries,
            Gossip | Upkeep | Regrouping | Tasks | Rounds => Scope::Changes,
        }
    }
}

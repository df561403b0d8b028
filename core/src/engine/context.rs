//! The state that the notifier and on-call borrow from the node.

use crate::{
    cluster::Cluster,
    engine::{notification_log::NotificationLog, state::StateRef},
    health::HealthTracker,
    id::GroupId,
    nflog::Key,
    on_call::{OnCallStore, escalation::Schedule},
};

/// The state that the notifier and on-call borrow for one call.
pub(super) struct Context<'a> {
    pub(super) state: StateRef<'a>,
    pub(super) log: &'a mut NotificationLog,
    pub(super) records: &'a mut OnCallStore,
    pub(super) health: &'a HealthTracker,
    pub(super) cluster: Option<&'a Cluster>,
    /// Whether this member has the state of its peers, or has stopped waiting for it.
    pub(super) is_synced: bool,
}

impl Context<'_> {
    /// Returns whether there are peers, or will be.
    pub(super) fn has_peers(&self) -> bool {
        self.cluster.is_some_and(Cluster::has_company)
    }

    /// Returns whether an Alertmanager is among the members.
    pub(super) fn is_mixed(&self) -> bool {
        self.cluster.is_some_and(Cluster::is_mixed)
    }

    pub(super) fn schedule(&self) -> Schedule<'_> {
        self.state.config.step_schedule(self.records, self.state.now.wall)
    }

    /// Brings the log entries of a group up to date with the alerts that fire again.
    #[inline]
    pub(super) fn mark_refired(&mut self, id: GroupId) {
        let is_own =
            |key: &Key| self.state.groups.get(id).is_some_and(|it| it.key == key.group_key);
        self.log.mark_refired(self.state.now.wall, is_own);
    }

    /// Returns whether a group still exists under a key. A reload can remove it and reuse its id.
    pub(super) fn has_group(&self, id: GroupId, key: &Key) -> bool {
        self.state.groups.get(id).is_some_and(|group| {
            let config = self.state.config;
            let source = &config.tree.route(group.route).receiver;
            group.key == key.group_key
                && (*source == key.receiver
                    || config.extensions().has_step_to(source, &key.receiver))
        })
    }
}

//! The alerts, groups and silences that the components of a node borrow, and muting over them.

use alloc::{sync::Arc, vec::Vec};

use super::pipeline::{self, Flush, Sources};
use crate::{
    alert::{Entry, Mark, Store},
    config::Config,
    group::Groups,
    id::{AlertId, GroupId},
    inhibit::Inhibitor,
    notify::Told,
    route::Route,
    silence::Silences,
    time::{Now, Timestamp},
};

/// The node's state, borrowed for one call.
pub(super) struct State<'a> {
    pub(super) now: Now,
    pub(super) config: &'a Config,
    pub(super) alerts: &'a mut Store,
    pub(super) groups: &'a mut Groups,
    pub(super) silences: &'a Silences,
    pub(super) inhibitor: &'a Inhibitor,
    pub(super) scratch: &'a mut pipeline::Scratch,
}

impl State<'_> {
    /// Runs alerts, ascending, through the muting stages and records the result for readers. Time
    /// intervals are evaluated at `tick`. The alerts in `closing` pass even if they are muted.
    pub(super) fn mute<'r>(
        &mut self,
        route: &'r Route,
        tick: Timestamp,
        alerts: Vec<AlertId>,
        closing: Vec<AlertId>,
    ) -> Flush<'r> {
        let mut flush = Flush::new(route, tick, self.now.wall, alerts, closing);
        let (inhibitor, silences) = (self.inhibitor.index(), self.silences.table());
        let sources = Sources {
            config: self.config,
            alerts: self.alerts,
            inhibitor: &inhibitor,
            silences: &silences,
        };
        pipeline::run(&mut flush, sources, self.scratch);
        for &(id, mark) in &flush.marks {
            // Writing only what changed keeps readers' snapshots shared.
            if self.alerts.get(id).is_some_and(|entry| entry.mark != mark) {
                let entry = self.alerts.get_mut(id).expect("just seen");
                entry.mark = mark;
                // Peers leave a muted alert out too, so its absence from their entries proves
                // nothing.
                entry.restored.is_unconfirmed &= mark != Mark::Suppressed;
            }
        }
        flush
    }

    /// Returns a group's alerts, ascending; none if it is gone.
    pub(super) fn members(&self, group: GroupId) -> &[AlertId] {
        self.groups.get(group).map_or(&[], |group| &group.members)
    }

    /// Returns an alert that a group holds.
    pub(super) fn alert(&self, id: AlertId) -> &Entry {
        self.alerts.get(id).expect("members are stored")
    }

    /// Finds the stored alert of which a notification has a copy.
    pub(super) fn find(&self, copy: &Told) -> Option<AlertId> {
        self.alerts.find(copy.fingerprint, copy.alert.labels.as_bytes())
    }

    /// Copies alerts for a notification.
    pub(super) fn copy(&self, alerts: &[AlertId]) -> Arc<[Told]> {
        let copy = |&id: &AlertId| {
            let entry = self.alert(id);
            Told::new(entry.alert.clone(), entry.fingerprint, entry.nflog_hash, self.now.wall)
        };
        alerts.iter().map(copy).collect()
    }
}

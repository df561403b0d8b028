//! The groups that hold something back after a start or a pause, and the posts that end the wait.

use alloc::collections::BTreeSet;
use core::time::Duration;

use campana_base::{
    id::{AlertId, GroupId},
    time::Instant,
};

use crate::state::StateRef;

/// How long inhibiting alerts are collected before the groups that wait for one are flushed.
const SOURCE_WAIT: Duration = Duration::from_secs(1);

/// The groups whose last flush held something back.
#[derive(Debug, Default)]
pub struct Withheld {
    groups: BTreeSet<GroupId>,
}

impl Withheld {
    /// Adds a group, which flushes again when its warm-up ends.
    pub(crate) fn add(
        &mut self,
        state: &mut StateRef<'_>,
        group: GroupId,
        warms_until: Option<Instant>,
    ) {
        self.groups.insert(group);
        if let Some(at) = warms_until {
            state.groups.schedule_flush(group, at);
        }
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Forgets a group whose flush decides again.
    #[inline]
    pub fn on_flush(&mut self, group: GroupId) {
        if !self.is_empty() {
            self.groups.remove(&group);
        }
    }

    /// Flushes the groups that waited for the first post of a restored alert.
    pub fn on_confirmed(&mut self, state: &mut StateRef<'_>, id: AlertId) {
        let entry = state.alerts.get(id).expect("the alert was just posted");
        for route in entry.routes.iter().map(|route| state.config.tree.route(*route)) {
            if let Some(group) = state.groups.find(route, &entry.alert.labels)
                && self.groups.contains(&group)
            {
                let turn = state.groups.pace(group, state.now.instant);
                state.groups.schedule_flush(group, turn);
            }
        }
    }

    /// Flushes the waiting groups if a new alert can inhibit others. Their alerts would otherwise
    /// stay pending, and be sent if the inhibition is over by the end of the warm-up.
    pub fn on_new(&mut self, state: &mut StateRef<'_>, id: AlertId) {
        if state.now.instant < state.downtime.warm_up_ends()
            && state.inhibitor.is_source(&state.alert(id).alert.labels)
        {
            for group in core::mem::take(&mut self.groups) {
                state.groups.schedule_flush(group, state.now.instant + SOURCE_WAIT);
            }
        }
    }
}

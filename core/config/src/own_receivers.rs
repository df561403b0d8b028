//! The receivers that belong to one person alone, who may therefore test them.

use alloc::sync::Arc;

use crate::Config;

impl Config {
    /// Returns the names of a person's addresses, and of the receivers that only they use, sorted.
    #[doc(hidden)]
    pub fn own_receivers<'a>(&'a self, person: &'a str) -> impl Iterator<Item = &'a Arc<str>> {
        let schedules = &self.extensions().schedules;
        let owned = schedules.owners.keys().filter(move |receiver| {
            schedules.owner(receiver).is_some_and(|owner| **owner == *person)
        });
        owned.filter(|receiver| schedules.is_address(receiver) || !self.is_named_directly(receiver))
    }

    /// Returns whether a route, a step or a fallback names a receiver. Others may then depend on
    /// it, as on a team's chat that is also one person's channel.
    fn is_named_directly(&self, name: &str) -> bool {
        let extensions = self.extensions();
        let routes = self.tree.iter().map(|route| &route.receiver);
        let steps = extensions.escalations.iter().flat_map(|escalation| &escalation.steps);
        let on_failure = self.receivers.iter().filter_map(|receiver| receiver.on_failure.as_ref());
        routes
            .chain(steps.map(|step| &step.receiver))
            .chain(on_failure.map(|on_failure| &on_failure.receiver))
            .chain(extensions.schedules.iter().map(|schedule| &schedule.fallback))
            .any(|receiver| **receiver == *name)
    }
}

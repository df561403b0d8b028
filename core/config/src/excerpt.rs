//! The part of a configuration that the groups of a few routes need.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use campana_model::route::Route;

use crate::{Config, index_receivers};

impl Config {
    /// Returns a configuration for a fork with only the groups of some routes. It has only the
    /// receivers that those can notify. It has no inhibit rules, since a fork takes them over with
    /// its index; no heartbeats, which a fork does not monitor; and no limits, which depend on the
    /// other groups.
    #[doc(hidden)]
    pub fn excerpt<'a>(&'a self, routes: impl Iterator<Item = &'a Route>) -> Self {
        let (steps, schedules) = (&self.extensions.steps, &self.extensions.schedules);
        let (mut found, mut pending) =
            (BTreeMap::new(), Vec::from_iter(routes.map(|it| &it.receiver)));
        while let Some(name) = pending.pop() {
            if let Some(receiver) = self.receiver(name)
                && found.insert(name, receiver).is_none()
            {
                pending.extend(steps.named(name).iter().chain(schedules.candidates(name)));
                pending.extend(receiver.on_failure.as_ref().map(|it| &it.receiver));
            }
        }
        let receivers = Vec::from_iter(found.into_values().cloned());
        Self {
            receiver_indexes: index_receivers(&receivers),
            receivers,
            outline: self.outline.clone(),
            tree: self.tree.clone(),
            intervals: self.intervals.clone(),
            extensions: self.extensions.excerpt(),
            templates: self.templates.clone(),
            local: self.local.clone(),
            expanded: self.expanded.clone(),
            original: Arc::default(),
            inhibit_rules: Vec::new(),
            replaced: BTreeMap::new(),
            template_files: BTreeMap::new(),
            limits: BTreeMap::new(),
            template_globs: Vec::new(),
            tracing: None,
            event_recorder: None,
            warnings: Vec::new(),
            untold: Vec::new(),
            failures: Vec::new(),
            reader_view: Arc::default(),
            lints: Vec::new(),
            document: None,
            replies: Default::default(),
            path_locations: Arc::default(),
            ..*self
        }
    }
}

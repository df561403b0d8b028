//! The log entries of responders. The configuration does not say that their groups notify them.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use campana_config::Config;
use campana_model::{
    nflog::{Key, log},
    on_call::Responders,
};

use super::NotificationLog;

impl NotificationLog {
    /// Takes over the index of the on-call store, after each change to it.
    pub fn set_responders(&mut self, responders: &Responders) {
        self.responders = responders.clone();
    }

    /// Returns the responders of the alerts that are logged or pending under a key.
    #[inline]
    pub fn responders_of(&self, key: &Key) -> Vec<Arc<str>> {
        if self.responders.is_empty() {
            return Vec::new();
        }
        let entry = self.get(key).into_iter();
        let logged = entry.flat_map(|entry| entry.open().chain(entry.resolved.iter().copied()));
        self.responders.receivers(logged.chain(self.backlog(key).alerts()))
    }

    /// Returns whether a key is that of a responder, or of a channel that one can select.
    pub(super) fn is_responder(&self, config: &Config, key: &Key) -> bool {
        let schedules = &config.extensions().schedules;
        self.responders_of(key).iter().any(|responder| schedules.leads_to(responder, &key.receiver))
    }

    /// Returns the receivers that a group of the receiver `source` has used only as responders or
    /// as their channels, sorted.
    #[inline]
    pub(crate) fn used_responders<'a>(
        &self,
        config: &'a Config,
        source: &str,
        group_key: &Arc<str>,
    ) -> Vec<&'a Arc<str>> {
        if self.responders.is_empty() {
            return Vec::new();
        }
        let steps = &config.extensions().steps;
        let keys =
            self.entries.keys_of(group_key).chain(log::keys_of(self.ledger.pending(), group_key));
        let keys = keys.filter(|key| {
            !steps.can_notify(source, &key.receiver) && self.is_responder(config, key)
        });
        let names = keys.filter_map(|key| Some(&config.receiver(&key.receiver)?.name));
        BTreeSet::from_iter(names).into_iter().collect()
    }
}

//! The files of a host besides the state: Alertmanager's files, and the secret files of receivers.

use alloc::boxed::Box;

use campana_base::time::Now;
use campana_gossip::Source;

use crate::engine::{Engine, Output, SecretErrors};

impl Engine {
    /// Merges a batch of what another process has written to Alertmanager's files, or begins their
    /// update if it is due.
    pub(in crate::engine) fn update_alertmanager_files(&mut self, now: Now) {
        if let Some(records) = self.storage.exporter.take_records() {
            // The peers may lack them too, so they are relayed like those of a packet.
            let batch = self.scheduler.batch_size().expensive_items();
            if let Some(rest) = self.merge_some(now, records, Source::Packet, batch) {
                self.storage.exporter.continue_merge(now.instant, rest);
            }
        } else if self.storage.exporter.is_due(now.instant) {
            self.mark_refired(now);
            let state = self.state_to_save(now, 0);
            self.effects.push(Output::Export(Box::new(self.storage.exporter.begin(state))));
        }
    }

    pub(in crate::engine) fn check_secrets(&mut self, now: Now) {
        let check = self.secrets.pop_due(now.instant, self.state.config(), self.observers.health());
        self.effects.extend(check.map(Output::CheckSecrets));
    }

    pub(in crate::engine) fn on_secrets_checked(&mut self, now: Now, result: &SecretErrors) {
        if self.secrets.on_checked(now.instant, result) {
            self.observers.on_secrets_checked(now, &result.errors, &mut self.effects);
        }
    }
}

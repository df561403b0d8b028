//! The path of an alert through the components: from its post to its groups, from a flush to the
//! receivers, and from there to the notification log, the journal and the peers. Silences and the
//! records of peers join this path.

mod cluster;
mod drain;
mod escalations;
mod flushes;
mod hand_pages;
mod heartbeats;
mod held;
mod host_files;
mod overrides;
mod posts;
mod retries;
mod silences;

use campana_base::time::Now;
use campana_dispatch::context::Context;

use super::{Engine, parts::Parts};

/// Maximum groups flushed per call. Remaining groups make the deadline "now", so that inputs are
/// handled between the batches of a burst.
pub const FLUSHES_PER_CALL_MAX: usize = 8;

impl Engine {
    #[inline]
    pub(super) fn parts(&mut self, now: Now) -> Parts<'_> {
        let is_synced = self.is_synced();
        let state = self.state.lend(now);
        let cx = Context {
            state,
            log: &mut self.nflog,
            records: &mut self.records,
            health: self.observers.health(),
            cluster: self.replication.cluster(),
            is_synced,
        };
        Parts {
            cx,
            dispatcher: &mut self.dispatcher,
            on_call: &mut self.on_call,
            notifier: &mut self.notifier,
            ids: self.effects.ids(),
        }
    }

    /// Removes the state that refers to deliveries, silences and peers that are gone.
    pub(super) fn sweep_components(&mut self, now: Now) {
        self.dispatcher.sweep(&self.state);
        let Parts { cx, notifier, .. } = self.parts(now);
        notifier.sweep(&cx);
        cx.log.sweep_reached();
        if let Some(cluster) = self.replication.cluster() {
            let is_member = |name: &str| cluster.members().any(|member| *member.name == *name);
            self.observers.metrics_mut().gossip.retain_peers(is_member);
        }
    }
}

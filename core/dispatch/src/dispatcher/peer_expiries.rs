//! Silences that were expired at a peer. An edit expires a silence and creates its successor, and
//! gossip delivers the two separately. So the extra flush waits until silences stop arriving.

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};
use core::time::Duration;

use campana_base::time::Instant;
use campana_model::silence::{self, Silence};

/// How long no silence must arrive. Gossip repeats a record for about a second, and sends what it
/// has held back for a second on a stream.
const QUIET: Duration = Duration::from_secs(5);

/// The longest wait, if silences keep arriving.
const WAIT_MAX: Duration = Duration::from_secs(60);

/// The expired silences whose successors may still be on their way.
#[derive(Debug, Default)]
pub(super) struct PeerExpiries {
    /// The silences that arrived as expired, and whose end has yet to be handled.
    announced: BTreeSet<silence::Id>,
    ended: Vec<Arc<Silence>>,
    first_at: Instant,
    last_arrival: Instant,
}

impl PeerExpiries {
    /// Notes a silence from a peer.
    pub(super) fn on_merged(&mut self, now: Instant, silence: &Silence) {
        self.last_arrival = now;
        if silence.ends_at <= silence.updated_at {
            self.announced.insert(silence.id.clone());
        } else {
            self.announced.remove(&silence.id);
        }
    }

    pub(super) fn sweep(&mut self, exists: impl Fn(&silence::Id) -> bool) {
        self.announced.retain(exists);
    }

    pub(super) fn next_at(&self) -> Option<Instant> {
        (!self.ended.is_empty()).then(|| (self.last_arrival + QUIET).min(self.first_at + WAIT_MAX))
    }

    /// Takes the silences that have to wait out of `ended`, and adds those that have waited.
    pub(super) fn delay(&mut self, now: Instant, ended: &mut Vec<Arc<Silence>>) {
        if self.ended.is_empty() {
            self.first_at = now;
        }
        self.ended.extend(ended.extract_if(.., |silence| self.announced.remove(&silence.id)));
        if self.next_at().is_some_and(|at| at <= now) {
            ended.extend(core::mem::take(&mut self.ended));
        }
    }
}

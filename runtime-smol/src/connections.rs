//! Tracks client connections, and evicts one when a new client arrives at the limit.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use async_io::Timer;
use campana_host::clock::Clock;
use campana_web::api::EvictionQueue;

use crate::pace::{LEAVE_NOTICE, Phase};

/// Maximum evicted connections that are not yet closed, in percent of the connection limit: an
/// HTTP/2 client gets a GOAWAY first. While there are more, new clients are closed immediately.
const CONNECTIONS_LEAVING_SHARE: usize = 5;

/// How often a new client checks whether evicted connections have closed.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// All client connections.
pub(crate) struct Connections {
    /// The maximum number of open connections, not counting evicted ones.
    pub(crate) max: usize,
    clock: Clock,
    open: Mutex<Open>,
}

#[derive(Default)]
struct Open {
    last: u64,
    connections: BTreeMap<u64, Phase>,
    /// The number of evicted connections that are still open.
    evicted: usize,
    eviction_queue: EvictionQueue<u64>,
}

impl Connections {
    /// Creates an empty set with a limit of `max` connections.
    pub(crate) fn new(max: usize, clock: Clock) -> Self {
        Self { max: max.max(1), clock, open: Mutex::default() }
    }

    /// Returns how many connections are open.
    pub(crate) fn len(&self) -> usize {
        self.open().connections.len()
    }

    /// Admits a new connection, evicting another one at the limit. Returns `None` if none can be
    /// evicted.
    pub(crate) async fn enter(&'static self) -> Option<Connection> {
        let mut waited = Duration::ZERO;
        while self.must_wait() {
            if waited > LEAVE_NOTICE {
                return None;
            }
            Timer::after(POLL_INTERVAL).await;
            waited += POLL_INTERVAL;
        }
        let mut open = self.open();
        if self.is_full(&open) && !self.evict_one(&mut open) {
            return None;
        }
        open.last += 1;
        let id = open.last;
        let phase = Phase::new(self.clock);
        open.connections.insert(id, phase.clone());
        Some(Connection { connections: self, id, phase })
    }

    /// Returns whether a new client must wait because many evicted connections are still open. Most
    /// of them close immediately.
    fn must_wait(&self) -> bool {
        let open = self.open();
        self.is_full(&open) && open.evicted > self.max * CONNECTIONS_LEAVING_SHARE / 100
    }

    fn is_full(&self, open: &Open) -> bool {
        open.connections.len() - open.evicted >= self.max
    }

    /// Evicts one connection, because the system lacks the resources for a new one.
    pub(crate) fn make_room(&self) {
        self.evict_one(&mut self.open());
    }

    /// Evicts one connection, and returns whether there was a candidate.
    fn evict_one(&self, open: &mut Open) -> bool {
        let Open { connections, evicted, eviction_queue, .. } = open;
        let state_of = |id| connections.get(&id).map(Phase::place);
        let chosen =
            eviction_queue.choose(self.clock.now().instant, connections.keys().copied(), state_of);
        let Some(connection) = chosen.and_then(|id| connections.get(&id)) else { return false };
        connection.evict();
        *evicted += 1;
        true
    }

    fn open(&self) -> MutexGuard<'_, Open> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One connection, which counts against the limit until it is dropped.
pub(crate) struct Connection {
    connections: &'static Connections,
    id: u64,
    /// The connection's current phase.
    pub(crate) phase: Phase,
}

impl Drop for Connection {
    fn drop(&mut self) {
        let mut open = self.connections.open();
        open.connections.remove(&self.id);
        if self.phase.is_evicted() {
            open.evicted -= 1;
        }
    }
}

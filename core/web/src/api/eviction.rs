//! Selects the client connection to evict when the connection limit is reached.

use alloc::vec::Vec;
use core::{cmp::Reverse, time::Duration};

use campana_base::time::Instant;

/// How long a request head may take to arrive before its connection may be evicted for a new
/// client, if none is idle. Heads normally arrive at once; only a client that sends byte by byte
/// takes longer.
pub const HEAD_GRACE: Duration = Duration::from_secs(1);

/// The state of a client connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionState {
    /// Waiting for its first or next request since the given time.
    Idle(Instant),
    /// Receiving a request head or a handshake since the given time.
    Head(Instant),
    /// A request or a response is in progress, or the connection is about to close.
    Busy,
}

/// Selects connections to evict, the longest idle first.
///
/// The list of idle connections is sorted once and then consumed, because a connection that becomes
/// idle later is newer than all remaining entries. A flood of clients therefore costs only a few
/// steps per client.
#[derive(Debug)]
pub struct EvictionQueue<K> {
    /// The idle connections, the longest idle last.
    idle: Vec<(Instant, K)>,
}

impl<K> Default for EvictionQueue<K> {
    fn default() -> Self {
        Self { idle: Vec::new() }
    }
}

impl<K: Copy + Ord> EvictionQueue<K> {
    /// Returns the connection to evict: the one that has been idle longest or, if none is idle, the
    /// one that has been sending a request head longest, beyond a grace period. Returns `None` if
    /// all are busy: a request is never aborted for another client.
    ///
    /// `all` lists the connections. `state_of` returns the state of one, or `None` if it is closed.
    pub fn choose(
        &mut self,
        now: Instant,
        all: impl Iterator<Item = K> + Clone,
        state_of: impl Fn(K) -> Option<ConnectionState>,
    ) -> Option<K> {
        if let Some(longest) = self.next(&state_of) {
            return Some(longest);
        }
        let idle = all.clone().filter_map(|key| match state_of(key) {
            Some(ConnectionState::Idle(since)) => Some((since, key)),
            _ => None,
        });
        self.idle.extend(idle);
        self.idle.sort_unstable_by_key(|&entry| Reverse(entry));
        if let Some(longest) = self.next(&state_of) {
            return Some(longest);
        }
        let slow = all.filter_map(|key| match state_of(key) {
            Some(ConnectionState::Head(since)) if now.since(since) > HEAD_GRACE => {
                Some((since, key))
            }
            _ => None,
        });
        slow.min().map(|(_, key)| key)
    }

    /// Pops the next listed connection that has stayed idle since it was listed.
    fn next(&mut self, state_of: impl Fn(K) -> Option<ConnectionState>) -> Option<K> {
        while let Some((since, key)) = self.idle.pop() {
            if state_of(key) == Some(ConnectionState::Idle(since)) {
                return Some(key);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;

    use super::*;

    fn at(ms: u64) -> Instant {
        Instant::from_nanos(ms * 1_000_000)
    }

    /// Evicts up to `times` connections and returns their keys.
    fn evict(
        eviction_queue: &mut EvictionQueue<u64>,
        now: Instant,
        open: &mut BTreeMap<u64, ConnectionState>,
        times: usize,
    ) -> Vec<u64> {
        let mut left = Vec::new();
        for _ in 0..times {
            let all = open.keys().copied();
            let Some(key) = eviction_queue.choose(now, all, |key| open.get(&key).copied()) else {
                break;
            };
            open.remove(&key);
            left.push(key);
        }
        left
    }

    #[test]
    fn the_longest_idle_is_evicted_first_and_busy_ones_stay() {
        let mut eviction_queue = EvictionQueue::default();
        let mut open = BTreeMap::from([
            (1, ConnectionState::Idle(at(30))),
            (2, ConnectionState::Busy),
            (3, ConnectionState::Idle(at(10))),
            (4, ConnectionState::Head(at(0))),
            (5, ConnectionState::Idle(at(20))),
            (6, ConnectionState::Head(at(4500))),
            (7, ConnectionState::Idle(at(20))),
        ]);
        let now = at(5000);
        assert_eq!(evict(&mut eviction_queue, now, &mut open, 1), [3]);
        // One connection has handled a request in the meantime, and one is new.
        open.insert(5, ConnectionState::Idle(at(40)));
        open.insert(8, ConnectionState::Idle(at(35)));
        assert_eq!(evict(&mut eviction_queue, now, &mut open, 9), [7, 1, 8, 5, 4]);
        assert_eq!(open.into_keys().collect::<Vec<_>>(), [2, 6]);
    }
}

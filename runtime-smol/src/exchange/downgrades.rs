//! The endpoints that get HTTP/1.1, because their HTTP/2 responses violate that protocol.
//!
//! Go ignores many violations, such as a `Connection` header that a proxy has passed on, but the h2
//! library rejects the whole response. Nothing is stored: after a restart, an endpoint is found
//! out again, at the price of one duplicate.

use std::sync::{Mutex, MutexGuard, PoisonError};

use campana_client::connection_plan::PoolKey;

use super::failure::http2_cause;

/// Maximum endpoints that are remembered; the oldest is forgotten.
const DOWNGRADES_MAX: usize = 1024;

#[derive(Default)]
pub(super) struct Downgrades(Mutex<Vec<PoolKey>>);

impl Downgrades {
    pub(super) fn contains(&self, peer: &PoolKey) -> bool {
        self.lock().contains(peer)
    }

    /// Downgrades an endpoint if this error shows that HTTP/2 does not work with it.
    pub(super) fn on_error(&self, peer: &PoolKey, error: &hyper::Error) {
        let Some(error) = http2_cause(error) else { return };
        let is_unusable =
            error.is_library() || error.reason() == Some(h2::Reason::HTTP_1_1_REQUIRED);
        let mut peers = self.lock();
        if is_unusable && !peers.contains(peer) {
            if peers.len() == DOWNGRADES_MAX {
                peers.remove(0);
            }
            peers.push(peer.clone());
        }
    }

    /// Takes the status that a downgraded endpoint has returned, if any. After a failure, it is
    /// offered HTTP/2 again: servers refuse HTTP/1.1 with all kinds of statuses. A redirect is not
    /// a failure, since the request that follows it needs HTTP/1.1 too.
    pub(super) fn on_http1_result(&self, peer: &PoolKey, status: Option<u16>) {
        if status.is_none_or(|status| status >= 400) {
            self.lock().retain(|known| known != peer);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<PoolKey>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

//! The endpoints that get HTTP/1.1, because their HTTP/2 responses violate that protocol.
//!
//! Go ignores many violations, such as a `Connection` header that a proxy has passed on, but the h2
//! library rejects the whole response. Nothing is stored: after a restart, an endpoint is found
//! out again, at the price of one duplicate.

use std::{
    error::Error,
    iter,
    sync::{Mutex, MutexGuard, PoisonError},
};

use campana_core::client::connection_plan::PoolKey;

/// Maximum endpoints that are remembered; the oldest is forgotten.
const DOWNGRADES_MAX: usize = 1024;

/// The statuses with which servers refuse HTTP/1.1.
const VERSION_REFUSALS: [u16; 5] = [400, 403, 421, 426, 505];

#[derive(Default)]
pub(super) struct Downgrades(Mutex<Vec<PoolKey>>);

impl Downgrades {
    pub(super) fn contains(&self, peer: &PoolKey) -> bool {
        self.lock().contains(peer)
    }

    /// Downgrades an endpoint if this error shows that HTTP/2 does not work with it.
    pub(super) fn on_error(&self, peer: &PoolKey, error: &hyper::Error) {
        let mut causes = iter::successors(error.source(), |&cause| cause.source());
        let Some(error) = causes.find_map(|cause| cause.downcast_ref::<h2::Error>()) else {
            return;
        };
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

    /// Takes the status that a downgraded endpoint has returned, if any. One that may support
    /// nothing but HTTP/2 is offered that again.
    pub(super) fn on_http1_result(&self, peer: &PoolKey, status: Option<u16>) {
        if status.is_none_or(|status| VERSION_REFUSALS.contains(&status)) {
            self.lock().retain(|known| known != peer);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<PoolKey>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

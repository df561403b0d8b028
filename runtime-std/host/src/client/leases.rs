//! A way to discard the pooled connections to one host, which ureq's pool does not offer.

use std::sync::{
    Arc, Mutex, MutexGuard, PoisonError,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use campana_client::connection_plan::PoolKey;

/// Held by a connection; once revoked, the connection reports itself as closed.
#[derive(Clone, Debug, Default)]
pub(super) struct Lease(Arc<AtomicBool>);

impl Lease {
    pub(super) fn is_revoked(&self) -> bool {
        self.0.load(Relaxed)
    }
}

/// The lease that the open connections to each host share.
#[derive(Default)]
pub(super) struct Leases(Mutex<Vec<(PoolKey, Lease)>>);

impl Leases {
    /// Returns the lease for a new connection.
    pub(super) fn grant(&self, peer: PoolKey) -> Lease {
        let mut leases = self.lock();
        leases.retain(|(_, lease)| Arc::strong_count(&lease.0) > 1);
        if let Some((_, lease)) = leases.iter().find(|(known, _)| *known == peer) {
            return lease.clone();
        }
        let lease = Lease::default();
        leases.push((peer, lease.clone()));
        lease
    }

    /// Prevents the reuse of all existing connections to a host.
    pub(super) fn revoke(&self, peer: &PoolKey) {
        for (_, lease) in self.lock().extract_if(.., |(known, _)| known == peer) {
            lease.0.store(true, Relaxed);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<(PoolKey, Lease)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

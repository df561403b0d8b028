//! A limited amount that several threads reserve parts of.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

/// The amount that is left.
#[derive(Clone)]
pub(crate) struct Quota(Arc<AtomicUsize>);

/// A part of a quota, which is returned on drop.
pub(crate) struct Reservation(Quota, usize);

impl Quota {
    pub(crate) fn new(amount: usize) -> Self {
        Self(Arc::new(amount.into()))
    }

    /// Reserves an amount, if that much is left.
    pub(crate) fn reserve(&self, amount: usize) -> Option<Reservation> {
        self.0.try_update(Relaxed, Relaxed, |left| left.checked_sub(amount)).ok()?;
        Some(Reservation(self.clone(), amount))
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.0.0.fetch_add(self.1, Relaxed);
    }
}

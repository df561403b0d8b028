//! Tests that saturate the machine or measure time. They have a binary of their own, so that no
//! other suite runs beside them.

mod cluster;
mod siege;
mod state;
mod timers;

use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

static MACHINE: RwLock<()> = RwLock::new(());

/// Waits until no other test causes load, and keeps it so until the guard is dropped.
fn alone() -> RwLockWriteGuard<'static, ()> {
    MACHINE.write().unwrap_or_else(PoisonError::into_inner)
}

/// Like [`alone`], for loads that tolerate each other.
fn shared() -> RwLockReadGuard<'static, ()> {
    MACHINE.read().unwrap_or_else(PoisonError::into_inner)
}

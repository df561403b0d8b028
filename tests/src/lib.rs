//! End-to-end tests: one scenario language and the drivers that run it.
//!
//! The same [`Scenario`](campana_sim_world::scenario::Scenario) runs in the simulator on virtual
//! time, against both server binaries, and against the real Alertmanager (see [`drivers`]). This
//! validates the scenarios: campana is expected to behave like Alertmanager, unless the scenario
//! gives a reason for the difference.

pub mod browser;
pub mod cluster;
pub mod dedup_check;
pub mod drivers;
pub mod host;
pub mod http;
pub mod mail;
pub mod mail_sink;
pub mod mock;
pub mod nginx;
pub mod probe;
pub mod process;
pub mod relay;
pub mod shim;
pub mod sink;
pub mod trials;

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

pub use campana_sim_world::scenario;
// Only for its features; see Cargo.toml.
use proptest as _;
use tempfile::TempDir;

/// Sets the flag that stops a test's background threads when it is dropped. Without it, a failed
/// assertion would leave `thread::scope` waiting for them for ever.
#[derive(Debug)]
pub struct StopOnDrop<'a>(pub &'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, SeqCst);
    }
}

/// Creates a temporary directory, in memory if there is room. On a busy disk, a server responds to
/// writes with 503 because it cannot confirm them in time.
///
/// # Panics
/// If no directory can be created.
pub fn tempdir() -> TempDir {
    const MEMORY: &str = "/dev/shm";
    // On a smaller volume, a server would reduce the limits of its journal and history.
    const FREE_MIN: u64 = 4 << 30;
    let free = rustix::fs::statvfs(MEMORY).map_or(0, |it| it.f_bavail.saturating_mul(it.f_frsize));
    let directory = if free >= FREE_MIN { TempDir::new_in(MEMORY) } else { TempDir::new() };
    directory.expect("a temporary directory")
}

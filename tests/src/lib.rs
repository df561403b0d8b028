//! End-to-end tests: one scenario language and the drivers that run it.
//!
//! The same [`Scenario`](campana_sim::scenario::Scenario) runs in the simulator on virtual time,
//! against both server binaries, and against the real Alertmanager (see [`drivers`]). This
//! validates the scenarios: campana is expected to behave like Alertmanager, unless the scenario
//! gives a reason for the difference.

pub mod browser;
pub mod cluster;
pub mod dedup_check;
pub mod drivers;
pub mod host;
pub mod http;
pub mod mail_sink;
pub mod nginx;
pub mod probe;
pub mod relay;
pub mod shim;
pub mod sink;
pub mod trials;

pub use campana_sim::scenario;

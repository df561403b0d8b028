//! Tests of the whole product: one scenario language and the drivers that play it.
//!
//! The same [`Scenario`](campana_sim::scenario::Scenario) is played in the simulator on virtual
//! time, against both programs, and against the real Alertmanager (see [`drivers`]), which keeps
//! the scenarios honest: what we expect of ourselves is what Alertmanager does, or the scenario
//! says why not.

pub mod cluster;
pub mod drivers;
pub mod host;
pub mod http;
pub mod nginx;
pub mod probe;
pub mod relay;
pub mod runner;
pub mod shim;
pub mod sink;
pub mod walk;

pub use campana_sim::scenario;

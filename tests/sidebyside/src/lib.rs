//! Benchmarks campana against Alertmanager, with the same workload on one machine.

mod chart;
mod client;
mod load;
mod origin;
mod page;
mod results;
mod runner;
mod scenarios;
mod server;

pub use self::{
    origin::Origin,
    results::Results,
    runner::{Subject, run},
    scenarios::{SCENARIOS, Scenario},
    server::Implementation,
};

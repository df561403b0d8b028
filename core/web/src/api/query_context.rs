//! The inputs of a query that come from the runtime and not from the node's state.

use alloc::sync::Arc;

use campana_base::time::Timestamp;
use campana_snapshot::{
    View,
    forecast::{Forecast, ForecastSubject},
    metrics::{Process, Traffic},
};

/// The inputs of a query other than the node's state: process metrics and runtime callbacks.
#[derive(Clone, Copy, Debug)]
pub struct QueryContext<'a> {
    /// The HTTP request metrics.
    pub traffic: &'a Traffic,
    /// The process metrics.
    pub process: Process,
    /// The number of gossip packets that the runtime dropped because the node was overloaded.
    pub packets_dropped: u64,
    /// Yields the CPU to other work on the same core. Called every few tenths of a millisecond
    /// while a long list is built, with no lock held.
    pub give_way: fn(),
    /// Computes forecasts. It is a callback because the simulation is in a higher layer.
    pub foresee: ForecastFn,
}

/// A function that forecasts notifications by simulating the node.
pub type ForecastFn = fn(&Arc<View>, Timestamp, ForecastSubject<'_>) -> Forecast;

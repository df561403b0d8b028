//! The values that metrics are made of. `campana-snapshot` collects and prints them.

mod failure;
mod kinds;

pub use self::{
    failure::FailureReason,
    kinds::{Counter, Gauge, Histogram, SECONDS, Summary},
};

/// Maximum cardinality of a metric label whose values clients choose (alert names, group keys).
/// Keeps a scrape below a few megabytes; further values are counted under one shared value.
pub const METRIC_LABEL_VALUES_MAX: usize = 10_000;

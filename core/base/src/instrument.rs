//! The values that metrics are made of. `campana-core` collects and prints them.

mod failure;
mod kinds;

pub use self::{
    failure::FailureReason,
    kinds::{Counter, Gauge, Histogram, SECONDS, Summary},
};

//! Random testing of campana in the [simulator](campana_sim_world).
//!
//! It is one pipeline: [`generate`] turns a profile and a seed into a [`schedule`], [`play`] turns
//! that into a [`run`], and [`check`] returns the violations of the invariants.

pub mod check;
mod defaults;
mod facts;
pub mod generate;
pub mod model;
pub mod parallel;
pub mod play;
pub mod rules;
pub mod run;
pub mod schedule;
pub mod shrink;
pub mod tamper;

pub use self::generate::workload;

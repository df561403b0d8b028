//! Swarm testing: seeded runs with a cluster, a pair of Prometheus servers and random faults.
//!
//! Each seed selects its own [`Settings`] and mix of faults ([`Mix`]), so that some runs have one
//! kind of fault and others all of them. A run has two phases. In the *safety* phase the faults
//! act. Then everything heals, and in the *liveness* phase the nodes must converge and deliver all
//! pending notifications. The checkers test the notifications against the ground truth and the
//! posts that each member received, and [compare](crate::compare) them with the reference model.

mod analysis;
mod causes;
mod check;
mod deliveries;
mod faults;
mod findings;
mod member;
mod mix;
mod prometheus;
mod record;
mod run;
mod runner;
mod schedule;
mod settings;
mod table;
mod truth;

pub use self::{
    causes::Cause,
    findings::Findings,
    mix::{Kind, Kinds, Mix},
    run::{Outcome, run},
    runner::Plan,
    settings::{Integration, Settings},
    table::Table,
};

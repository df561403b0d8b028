//! Short fault scenarios, checked against a [latency bound](crate::timing): one or two alerts, a
//! few members, and an event just before, during or after a flush.
//!
//! A [`FaultScenario`] lists all of its events in advance. `campana-sim courses` [generates](draw)
//! scenarios from seeds. The [`grid`] enumerates every combination of settings with one fault.

mod checker;
mod command;
mod draw;
mod grid;
mod ground_truth;
mod play;
mod scenario;

pub use self::{
    command::{courses_command, grid_command},
    draw::draw,
    grid::grid,
    play::{Outcome, play},
    scenario::{Alert, FaultScenario, File, Setup, Step, WEBHOOKS},
};

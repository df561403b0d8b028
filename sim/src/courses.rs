//! Short fault scenarios, checked against a [latency bound](crate::timing): one or two alerts, a
//! few members, and an event just before, during or after a flush.
//!
//! A [`FaultScenario`] lists all of its events in advance. `campana-sim courses` [generates](draw)
//! scenarios from seeds. The [`grid`] enumerates every combination of settings with one fault.

mod command;
mod course;
mod draw;
mod facts;
mod grid;
mod judge;
mod play;

pub use self::{
    command::{courses_command, grid_command},
    course::{Alert, Course, File, Setup, Step, WEBHOOKS},
    draw::draw,
    grid::grid,
    play::{Played, play},
};

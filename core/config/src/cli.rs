//! Command lines in Alertmanager's flag syntax, for the servers and for campanactl.

pub(crate) mod command;
pub mod manual;
pub(crate) mod scan;
pub mod shell;

pub use self::{
    command::{Command, Flag, Kind, Values},
    scan::{FlagValues, ReadFile, Scanned, scan},
};

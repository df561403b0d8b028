//! Re-exports the limits that have a released path or that other packages need. Each is defined
//! beside the code that enforces it.

pub use crate::yaml::load::{CONFIG_ALIAS_NODES_MAX, CONFIG_DEPTH_MAX, CONFIG_NODES_MAX};

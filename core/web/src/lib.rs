//! The HTTP API and the web UI. They turn HTTP requests into requests for an engine or queries on
//! its snapshot, and never see the engine itself.
//!
//! This crate serves campana's own programs, and can change in any version.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod api;
pub mod ui;

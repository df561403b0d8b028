//! The HTTP API and the web UI. They turn HTTP requests into requests for an engine or queries on
//! its snapshot, and never see the engine itself.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod api;
pub mod ui;

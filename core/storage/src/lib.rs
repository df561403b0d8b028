//! The formats of the data directory: the checkpoint and the journal, and the history.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod history;
pub mod persist;

//! YAML decoding and printing that is compatible with Go's YAML library.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

// First, because other modules call its macro.
#[macro_use]
mod compat;

pub mod limits;
pub mod yaml;

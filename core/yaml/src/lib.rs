//! YAML decoding and printing that is compatible with Go's YAML library.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod yaml;

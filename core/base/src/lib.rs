//! Time, ids, hashing, collections, log events and encodings for campana.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod abbreviate;
pub mod cow_slab;
pub mod event;
pub mod go_literal;
pub mod hash;
pub mod id;
pub mod json;
pub mod map;
pub mod metric;
pub mod protobuf;
pub mod rng;
pub mod swar;
pub mod text;
pub mod time;
pub mod timer;
pub mod url;

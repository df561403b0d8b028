//! Time, ids, hashing, collections, log events and encodings for campana.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod cow;
pub mod event;
pub mod hash;
pub mod id;
pub mod instrument;
pub mod map;
pub mod rng;
pub mod time;
pub mod timer;
pub mod wire;
#[doc(hidden)]
pub mod word;

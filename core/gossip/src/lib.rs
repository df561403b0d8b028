//! The memberlist gossip protocol of Alertmanager clusters, without I/O.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod cluster;
pub mod wire;

use campana_base::{event, hash, id, instrument, map, rng, time, timer};

//! Label sets, matchers and regular expressions with the semantics of Alertmanager.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod alert;
pub mod echo;
pub mod label;

use campana_base::{hash, map, time, word};

//! Go's text and HTML templates with the functions of Alertmanager.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod template;

use campana_base::{hash, time, wire};
use campana_labels::label;

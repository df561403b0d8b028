//! HTTP, OAuth 2, SMTP and gRPC clients and their settings, without I/O.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod client;
pub mod schema;
pub mod wire;

use campana_base::{hash, instrument, time};
use campana_labels::label;
use campana_template::template;
// Public because the `schema!` macro names it.
#[doc(hidden)]
pub use campana_yaml::yaml;

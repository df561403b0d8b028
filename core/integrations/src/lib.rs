//! The notification integrations of campana, without I/O.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod nflog;
pub mod notify;

use campana_base::{event, hash, time, wire};
use campana_client::{client, schema};
use campana_labels::{alert, label};
use campana_template::template;
use campana_yaml::yaml;

//! What an alert manager keeps: alerts, silences, inhibition, routes, groups, the notification log
//! and on-call records, each with its own rules. `campana-dispatch` acts on them.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod alert;
pub mod decision_log;
pub mod digest_key;
pub mod group;
pub mod health;
pub mod inhibit;
pub mod interval;
pub mod mesh;
pub mod nflog;
pub mod on_call;
pub mod page_label;
pub mod route;
pub mod silence;
#[cfg(test)]
mod vectors;

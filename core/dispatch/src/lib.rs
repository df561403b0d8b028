//! The decisions about notifications: when a group flushes, who gets what, and when it is retried.
//!
//! These are the components that `campana-core` wires into its engine. None holds another: each
//! borrows what it needs for one call, as a [`context::Context`].
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod context;
pub mod delivery;
pub mod dispatcher;
pub mod naming;
pub mod notification_log;
pub mod notifier;
pub mod on_call;
pub mod pipeline;
pub mod sender;
pub mod state;
pub mod submission;

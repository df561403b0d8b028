//! An Alertmanager as a deterministic state machine without I/O.
//!
//! A [`Node`] stores, groups, silences, inhibits and routes alerts, sends notifications and
//! replicates its state to peers. It uses no clock, entropy, socket, file or thread. A runtime
//! passes it events and the current time, and executes the commands that it returns. [`drive`] has
//! the event loop that both servers and the simulator share.
//!
//! # API
//!
//! | Task | Items |
//! |---|---|
//! | Create a node | [`Start`], [`Options`], [`Config`], [`load_config`], [`Saved`], [`Seed`] |
//! | Run it | [`Node`], [`Input`], [`Output`], [`drive`], [`time`], [`id`] |
//! | Run long computations on another thread | [`Work`], [`WorkResult`] |
//! | Post alerts and change silences | [`Call`], [`Reply`], [`AlertBatch`], [`label`] |
//! | Execute outputs | [`Exchange`], [`HttpResponse`], [`SendError`], [`Append`], [`Event`] |
//! | Read the state | [`View`] |
//! | Forecast notifications in virtual time | [`simulation`] |
//!
//! The other public modules are hidden from this documentation. They serve campana's own programs,
//! and their released paths keep compiling.
//!
//! # Contract
//!
//! [`Node::handle`] takes one [`Input`], [`Node::poll`] returns the next [`Output`], and
//! [`Node::deadline`] returns the time of the next timeout. [`Node::view`] returns an immutable
//! snapshot that any thread can read.
//!
//! 1. Call `handle` any number of times, drain `poll` until it returns `None`, then sleep until the
//!    deadline or the next input, whichever comes first. Without a deadline, only an input makes
//!    the node act. Drain a new node before its first input.
//! 2. Each ID gets at most one response. The node responds to a call with [`Output::Reply`], and
//!    the runtime responds to an output with the matching input. A response with an unknown or late
//!    ID is ignored, counted and logged.
//! 3. An early [`Input::Timeout`] does nothing, and a late one only delays what was due.
//! 4. `handle` does a bounded amount of work. If work remains, the deadline is the current time
//!    ([`Reason::Backlog`](time::Reason::Backlog)), so that inputs are handled in between.
//! 5. The outputs of one drain may be executed in any order, and concurrently. A view taken after
//!    `poll` has returned a reply includes the change that the reply acknowledges.
//! 6. The same seed, inputs and times produce the same outputs, byte for byte.
//! 7. The monotonic clock must not go backwards between calls; the node panics if it does. The wall
//!    clock may jump in either direction.
//! 8. After [`Input::Shutdown`], the node ends the operations in progress, requests a final
//!    checkpoint, and returns [`Output::Stopped`] as its last output.
//!
//! `handle` returns nothing. The node reports an invalid input through its outputs, and panics if
//! one of its own invariants is broken.
//!
//! # Example
//!
//! The `examples` directory also has `embedded`, which runs a node inside another program, and
//! `forecast`, which shows the receivers that an alert will notify, when and why.
//!
#![doc = "```"]
#![doc = include_str!("../examples/node.rs")]
#![doc = "```"]
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

// First, because other modules call its macro.
#[macro_use]
mod compat;

// The documented API.

pub mod drive;
pub mod simulation;

#[doc(inline)]
pub use campana_base::{id, time};
#[doc(inline)]
pub use campana_labels::label;

#[doc(inline)]
pub use self::{
    alert::{Alert, AlertBatch},
    call::{Call, Reply},
    cli::Options,
    client::{
        Exchange, HttpResponse, Secret, SendError, SendErrorKind, grpc::Call as GrpcCall,
        smtp::Session as SmtpSession,
    },
    cluster::{Settings as GossipSettings, StreamCommand, StreamEvent},
    config::{Config, ConfigError, RequiredFiles, TemplateFile},
    event::Event,
    label::Labels,
    node::{Input, Node, Output, Served, Start, Work, WorkResult, gossip_settings, load_config},
    persist::{Append, Saved},
    rng::Seed,
    silence::Silence,
    view::View,
};

// Public for campana's programs and for released paths. Clippy sees the modules unhidden, because
// `missing_docs` skips hidden items.

#[cfg_attr(not(clippy), doc(hidden))]
pub mod access;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod alert;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod api;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod cli;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod config;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod decision_log;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod delivery;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod group;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod health;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod history;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod inhibit;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod interval;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod limits;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod metrics;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod nflog;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod node;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod on_call;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod persist;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod route;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod silence;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod ui;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod view;
#[cfg_attr(not(clippy), doc(hidden))]
pub mod wire;

#[doc(hidden)]
pub use campana_base::{cow, event, hash, map, rng, timer};
#[doc(hidden)]
pub use campana_client::{client, schema};
#[doc(hidden)]
pub use campana_gossip::cluster;
#[doc(hidden)]
pub use campana_template::template;
#[doc(hidden)]
pub use campana_yaml::yaml;

#[doc(hidden)]
pub mod notify {
    pub use campana_integrations::notify::*;

    pub use crate::compat::*;
}

// Private.

mod call;
mod work;

use campana_base::{instrument, word};

released_names!(crate);

//! Every decision campana makes, as one deterministic state machine without I/O.
//!
//! > A node is a value. You tell it what happened and what time it is; it tells you what to do and
//! > when to come back.
//!
//! This crate holds the whole alert manager except for its contact with the world: no clock, no
//! randomness, no sockets, no files, no threads. Whoever runs a [`Node`](node::Node) brings those;
//! see [`drive`] for the loop that both runtimes and the simulator share.
//!
//! # The contract
//!
//! Three verbs: [`handle`](node::Node::handle) takes one [`Input`](node::Input),
//! [`poll`](node::Node::poll) gives the next [`Output`](node::Output), and
//! [`deadline`](node::Node::deadline) says when to come back. Reading is separate:
//! [`view`](node::Node::view) gives the state of the moment, to be looked at on any thread.
//!
//! 1. Make any number of `handle` calls, then drain `poll` until it returns `None`, then sleep
//!    until the deadline or the next input, whichever comes first. No deadline means that only an
//!    input can make the node act. A new node is drained before its first input.
//! 2. Each id is answered at most once: a call by the node with a
//!    [`Reply`](node::Output::Reply), everything else by whoever carries out the output. Answers
//!    with an unknown or late id are ignored, counted, and told as an event.
//! 3. A [`Timeout`](node::Input::Timeout) that comes early does nothing; one that comes late only
//!    delays what was due.
//! 4. `handle` does bounded work. What is left over makes the deadline "now"
//!    ([`Reason::Backlog`](time::Reason::Backlog)), so that inputs get their turn in between.
//! 5. The outputs of one drain may be carried out in any order and at the same time. A view taken
//!    after a reply came out of `poll` shows what the reply promises.
//! 6. The same seed, inputs and times give the same outputs, byte for byte.
//! 7. The monotonic clock never goes back between two calls: the node panics when it does. The wall
//!    clock may jump either way.
//! 8. After [`Shutdown`](node::Input::Shutdown) the node ends what is under way, asks for its last
//!    checkpoint, and says [`Stopped`](node::Output::Stopped), its last output.
//!
//! `handle` returns nothing: what is wrong with an input is answered by outputs, and a broken
//! invariant of the node itself is a panic.
//!
//! # A node in 40 lines
//!
//! More examples are in `examples`: `embedded` is an alert manager inside of a program, and
//! `forecast` says who will be told of an alert, when and why.
//!
#![doc = "```"]
#![doc = include_str!("../examples/node.rs")]
#![doc = "```"]
//!
//! # The modules, top-down
//!
//! A module uses those below it only; a test reads the sources and checks that.
//!
//! | rank | modules | |
//! |---|---|---|
//! | 10 | [`foresee`] | a node on virtual time: who is told what, when and why |
//! | 9 | [`drive`], [`node`] | the loop policy; the switchboard, inputs and outputs |
//! | 8 | [`api`], [`ui`], [`cli`] | requests in, answers out; the pages; the command line |
//! | 7 | [`view`] | the immutable read side and its queries |
//! | 6 | [`config`] | the configuration file: raw as typed, then resolved |
//! | 5 | [`delivery`], [`group`], [`route`], [`notify`] | from an alert to a request |
//! | 4 | [`client`] | how others are reached: HTTP, proxies, tokens, mail, gRPC |
//! | 3 | [`trail`], [`health`], [`cluster`] | the decisions of late; how receivers are; gossip |
//! | 3 | [`history`] | what happened and who was told, on disk |
//! | 3 | [`persist`], [`inhibit`], [`silence`], [`alert`], [`nflog`], [`interval`] | the state |
//! | 3 | [`schema`], [`yaml`], [`template`] | settings as tables, their text, texts to render |
//! | 2 | [`label`] | label sets, matchers, regular expressions |
//! | 1 | [`metrics`], [`event`], [`wire`] | what is told to operators; byte formats |
//! | 0 | [`limits`], [`timer`], [`cow`], [`map`], [`hash`], [`rng`], [`id`], [`time`] | tools |
//!
//! State parts ([`alert`], [`silence`], [`inhibit`], [`interval`], [`nflog`], [`route`], [`group`])
//! are data structures that return values and know no effects. The acting part ([`delivery`]) is a
//! state machine of its own with a small set of effects, which the node maps to outputs. Parts hold
//! no references to each other; the node owns them all.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

// Rank 10
pub mod foresee;
mod work;
// Rank 9
pub mod drive;
pub mod node;
// Rank 8
pub mod api;
pub mod cli;
pub mod ui;
// Rank 7
pub mod view;
// Rank 6
pub mod config;
// Rank 5
pub mod delivery;
pub mod group;
pub mod route;
// Rank 4
// Rank 3
pub mod alert;
pub mod health;
pub mod history;
pub mod inhibit;
pub mod interval;
pub mod nflog;
pub mod persist;
pub mod silence;
pub mod trail;
// Rank 2
// Rank 1
pub mod metrics;
pub mod wire;
// Rank 0
pub mod limits;

use campana_base::word;
pub use campana_base::{cow, event, hash, id, map, rng, time, timer};
pub use campana_client::{client, schema};
pub use campana_gossip::cluster;
pub use campana_integrations::notify;
pub use campana_labels::label;
pub use campana_template::template;
pub use campana_yaml::yaml;

//! An Alertmanager as a deterministic state machine without I/O.
//!
//! An [`Engine`] stores, groups, silences, inhibits and routes alerts, sends notifications and
//! replicates its state to peers. It uses no clock, entropy, socket, file or thread. A runtime
//! passes it events and the current time, and executes the commands that it returns.
//! [`Engine::turn`] is the event loop that both servers and the simulator share.
//! `docs/EMBEDDING.md` in the repository explains how to write a runtime.
//!
//! # API
//!
//! | Task | Items |
//! |---|---|
//! | Create an engine | [`engine::Start`], [`engine::Settings`], [`Config`], [`Saved`], [`Seed`] |
//! | Run it | [`Engine`], [`engine::Input`], [`engine::Output`], [`time`], [`id`] |
//! | Run long computations on another thread | [`engine::Work`] |
//! | Post alerts, silence and acknowledge | [`engine::Request`], [`AlertBatch`], [`label`] |
//! | Execute outputs | [`Exchange`], [`HttpResponse`], [`SendError`], [`Append`], [`Event`] |
//! | Send without `campana-host` | [`Egress`], [`Redirects`], [`StreamProtocol`] |
//! | Read the state | [`engine::Snapshot`] |
//! | Forecast notifications in virtual time | [`simulation`] |
//!
//! The crates that this one builds on serve campana's own programs, and can change in any version.
//!
//! # Contract
//!
//! [`Engine::handle`] takes one `Input`, [`Engine::poll`] returns the next `Output`, and
//! [`Engine::deadline`] returns the time of the next timeout. [`Engine::snapshot`] returns an
//! immutable snapshot that any thread can read.
//!
//! 1. Call `handle` any number of times, drain `poll` until it returns `None`, then sleep until the
//!    deadline or the next input, whichever comes first. Without a deadline, only an input makes
//!    the engine act. Drain a new engine before its first input.
//! 2. Each ID gets at most one response. The engine responds to a request with `Output::Response`,
//!    and the runtime responds to an output with the matching input. A response with an unknown or
//!    late ID is ignored, counted and logged.
//! 3. An early `Input::Timeout` does nothing, and a late one only delays what was due.
//! 4. `handle` does a bounded amount of work. If work remains, the deadline is the current time
//!    ([`Reason::Backlog`](time::Reason::Backlog)), so that inputs are handled in between.
//! 5. The outputs of one drain may be executed in any order, and concurrently. A snapshot taken
//!    after `poll` has returned a response includes the change that the response acknowledges.
//! 6. The same seed, inputs and times produce the same outputs, byte for byte.
//! 7. The monotonic clock must not go backwards between calls; the engine panics if it does. The
//!    wall clock may jump in either direction.
//! 8. After `Input::Shutdown`, the engine ends the operations in progress, requests a final
//!    checkpoint, and returns `Output::Stopped` as its last output.
//!
//! A runtime that declares a [`Capability`](engine::Capability) promises more than these rules.
//! A configuration with access rules needs one, or every request is refused.
//!
//! `handle` returns nothing. The engine reports an invalid input through its outputs, and panics if
//! one of its own invariants is broken.
//!
//! # Example
//!
//! The `examples` directory also has `embedded`, which runs an engine inside another program, and
//! `forecast`, which shows the receivers that an alert will notify, when and why.
//!
#![doc = "```"]
#![doc = include_str!("../examples/engine.rs")]
#![doc = "```"]
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod engine;
pub mod simulation;
mod work;

#[doc(inline)]
pub use campana_base::{event::Event, id, rng::Seed, time};
#[doc(inline)]
pub use campana_client::{
    Exchange, HttpResponse, Redirects, Secret, SendError, SendErrorKind,
    connection_plan::ConnectionPlan,
    egress::Egress,
    grpc::Call as GrpcCall,
    smtp::Session as SmtpSession,
    stream_protocol::{IoRequest, StreamProtocol},
};
#[doc(inline)]
pub use campana_config::{Config, ConfigError, RequiredFiles, TemplateFile};
#[doc(inline)]
pub use campana_gossip::{Settings as GossipSettings, StreamCommand, StreamEvent};
#[doc(inline)]
pub use campana_labels::{self as label, Labels};
#[doc(inline)]
pub use campana_model::{
    alert::{Alert, AlertBatch},
    on_call::AcknowledgementDraft,
    silence::{Draft as SilenceDraft, Silence},
};
#[doc(inline)]
pub use campana_storage::persist::{Append, Saved};

#[doc(inline)]
pub use self::engine::Engine;

/// Alerts as clients post them.
pub mod alert {
    pub use crate::AlertBatch;
}

/// The configuration of a server that has no file.
pub mod config {
    #[doc(inline)]
    pub use campana_config::default_text;
}

/// The integrations of a receiver, for [`simulation::replace_integrations`].
pub mod notify {
    #[doc(inline)]
    pub use campana_integrations::{Integration, Kind};
}

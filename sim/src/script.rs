//! Scripts for the simulated receivers, as plain data: their faults, rate limits, lost messages and
//! replies. Times are seconds since the members first started.

mod span;
mod webhook;

pub use self::{
    span::Span,
    webhook::{Answer, Fault, Form, Medium, RateLimit, Responder, Response, Role, Webhook},
};

/// The time of day at which a run begins, in seconds: 09:16:40.
pub const BEGINS_AT: f64 = 33_400.0;

/// The end of the URL of a webhook's second destination, which responds like the first.
pub const NEW_PATH: &str = "/new";

/// How long a simulated call lasts.
pub const CALL_LENGTH: f64 = 20.0;

/// How long a simulated call rings if nobody answers.
pub const RINGING_TIME: f64 = 60.0;

/// The group of `HeartbeatMissing`. The alerts of any other group `N` have the name `GroupN`.
pub const HEARTBEAT_GROUP: usize = 999;

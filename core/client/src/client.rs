//! Outbound protocol clients: HTTP (with proxies, redirects and access tokens), SMTP and gRPC, and
//! the egress filter that applies to all of them.
//!
//! This module is independent of message content and recipients: the integrations in
//! `campana-integrations`, the event recorder and the tracer all use it. Runtimes perform the
//! I/O for an [`Exchange`], or for a [`Dialogue`](dialogue::Dialogue) on a dedicated connection.

pub mod conversation;
pub mod dialogue;
pub mod egress;
pub mod exchange;
pub mod files;
pub mod grpc;
#[doc(hidden)]
pub mod header;
pub mod hidden;
pub mod http;
pub mod memory;
pub mod oauth2;
pub mod outcome;
pub mod proxy;
mod redirect;
pub mod request;
pub mod secret;
pub mod smtp;
#[doc(hidden)]
pub mod url;
pub mod way;

pub use self::{
    conversation::{Conversation, Fed},
    exchange::{Answer, Exchange, SendError, SendErrorKind},
    http::HttpConfig,
    outcome::{Cause, Outcome},
    redirect::Redirects,
    request::{Request, Sender},
    secret::{Environment, Secret, SecretSource},
};

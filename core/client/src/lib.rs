//! Outbound protocol clients: HTTP (with proxies, redirects and access tokens), SMTP and gRPC, and
//! the egress filter that applies to all of them. [`mod@schema`] declares the keys of their
//! settings, and of all other sections of the configuration.
//!
//! This crate is independent of message content and recipients: the integrations in
//! `campana-integrations`, the event recorder and the tracer all use it. Runtimes perform the
//! I/O for an [`Exchange`], or for a [`StreamProtocol`](stream_protocol::StreamProtocol) on a
//! dedicated connection.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod connection_plan;
pub mod egress;
pub mod exchange;
pub mod files;
pub mod grpc;
pub mod header;
pub mod http;
pub mod http1;
pub mod http2;
pub mod oauth2;
pub mod outcome;
pub mod proxy;
pub mod redactor;
pub(crate) mod redirect;
pub mod request;
pub mod response;
pub mod schema;
pub mod secret;
pub mod secret_cache;
pub mod session;
pub mod smtp;
pub mod stream_protocol;
pub mod url;

pub use self::{
    exchange::{Exchange, HttpResponse, SendError, SendErrorKind},
    http::HttpConfig,
    outcome::{FailureReason, Outcome},
    redirect::Redirects,
    request::{Request, Sender},
    secret::{Environment, Secret, SecretSource},
    session::{HttpSession, SessionInput},
};

//! URLs by the rules of Go's `net/url`: validation, splitting, percent-encoding and resolution.
//!
//! Alertmanager keeps a URL almost as it is written, which a WHATWG URL parser does not. No error
//! repeats the URL, since it may contain a secret.

mod escape;
mod parse;
mod resolve;
mod split;

pub use self::{
    escape::{
        COMPONENT, InvalidEscape, PATH, check_escapes, decode, escape, escape_invalid,
        escape_query, reserved_except, unescape,
    },
    parse::{UrlError, check_userinfo, parse_any, parse_http, split_scheme},
    resolve::resolve,
    split::{
        MASKED, authority, host, join_host_port, redact, redact_path, split_authority,
        split_host_port, split_port, split_userinfo,
    },
};

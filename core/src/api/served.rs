//! The record of a request for the node's tracer.

use core::time::Duration;

use super::{head::Head, response::Response};
use crate::{engine::Served, metrics::handler_label};

impl Served {
    /// Creates the record from a request and its response.
    pub fn new(head: &Head<'_>, response: &Response, took: Duration) -> Self {
        Self {
            method: head.method.into(),
            route: handler_label(&response.handler).unwrap_or("other").into(),
            status: response.status,
            took,
            parent: head.header("traceparent").map(Into::into),
        }
    }
}

//! The record of a request for the node's tracer.

use core::time::Duration;

use campana_snapshot::{metrics::handler_label, request::Served};

use super::{head::Head, response::Response};

/// Creates the record from a request and its response.
pub fn served(head: &Head<'_>, response: &Response, took: Duration) -> Served {
    Served {
        method: head.method.into(),
        route: handler_label(&response.handler).unwrap_or("other").into(),
        status: response.status,
        took,
        parent: head.header("traceparent").map(Into::into),
    }
}

//! A request that has failed, and whether the server has certainly not processed it.

use std::{error::Error, iter};

use campana_client::SendError;
use campana_host::send_error::connection;
use hyper::client::conn::TrySendError;

/// A request that has got no response.
pub(super) struct Failure {
    pub(super) error: SendError,
    /// Whether HTTP/2 proves that the request can be repeated safely (RFC 9113, section 8.7).
    pub(super) is_unprocessed: bool,
}

impl Failure {
    /// Interprets the error of a request on an HTTP/2 connection.
    pub(super) fn of_http2<T>(failed: &TrySendError<T>) -> Self {
        // h2 reports a GOAWAY only to the streams after the last one that it names.
        let is_refused = http2_cause(failed.error()).is_some_and(|cause| {
            cause.is_remote()
                && (cause.is_go_away() || cause.reason() == Some(h2::Reason::REFUSED_STREAM))
        });
        let is_unsent = failed.message().is_some();
        Self { error: to_send_error(failed.error()), is_unprocessed: is_refused || is_unsent }
    }
}

impl From<SendError> for Failure {
    fn from(error: SendError) -> Self {
        Self { error, is_unprocessed: false }
    }
}

/// Returns the HTTP/2 error that has caused an error, if any.
pub(super) fn http2_cause(error: &hyper::Error) -> Option<&h2::Error> {
    iter::successors(error.source(), |&cause| cause.source()).find_map(|cause| cause.downcast_ref())
}

/// Converts an error, with its cause in the message.
pub(super) fn to_send_error(error: &hyper::Error) -> SendError {
    connection(match error.source() {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    })
}

//! The rule for a response whose status has arrived: how long its body is awaited, and what the
//! response counts as if the body does not end properly. It holds for every HTTP version.

use alloc::format;
use core::time::Duration;

use serde::de::IgnoredAny;

use super::{Exchange, HttpResponse, SendError};

/// Maximum bytes of a receiver's response that are kept for error messages and classification. The
/// rest is read and discarded, so that the connection can be reused.
pub const RESPONSE_BYTES_MAX: usize = 64 << 10;

/// Maximum bytes read from a receiver's response; the connection is closed if it sends more.
const RESPONSE_DRAIN_MAX: usize = 256 << 10;

/// How long the rest of a response is awaited if the outcome is known already. Some handlers send
/// their status first, and abandon their work if the client then disconnects. It is less than the
/// default peer timeout, after which the next member of a cluster would notify too.
const RESPONSE_END_WAIT: Duration = Duration::from_secs(10);

/// Returns how long after its status a response is overdue. `rest` is the time until the attempt's
/// deadline, before which the outcome has to be reported.
pub fn end_wait(rest: Option<Duration>) -> Duration {
    rest.map_or(RESPONSE_END_WAIT, |rest| RESPONSE_END_WAIT.min(rest / 2))
}

/// Collects the body of a response. A runtime reads until the body ends or breaks, or until
/// [`wants_more`](Self::wants_more) is false. It reuses the connection only in the first case.
#[derive(Debug)]
pub struct BodyCollector<'a> {
    exchange: &'a Exchange,
    response: HttpResponse,
    bytes_read: usize,
    is_overdue: bool,
}

impl<'a> BodyCollector<'a> {
    /// Starts with the status and the headers of the response to `exchange`.
    pub fn new(exchange: &'a Exchange, response: HttpResponse) -> Self {
        Self { exchange, response, bytes_read: 0, is_overdue: false }
    }

    /// Takes the next bytes of the body.
    pub fn on_data(&mut self, data: &[u8]) {
        self.bytes_read += data.len();
        let room = RESPONSE_BYTES_MAX.saturating_sub(self.response.body.len());
        self.response.body.extend_from_slice(&data[..data.len().min(room)]);
    }

    /// Takes the fact that the [`end_wait`] is over.
    pub fn on_overdue(&mut self) {
        self.is_overdue = true;
    }

    /// Returns whether to go on reading.
    pub fn wants_more(&self) -> bool {
        let is_abandoned = self.is_overdue && self.exchange.is_decided_by(&self.response);
        self.bytes_read <= RESPONSE_DRAIN_MAX && !is_abandoned
    }

    /// Returns the response, whose body has ended or is no longer wanted.
    pub fn finish(self) -> HttpResponse {
        self.response
    }

    /// Returns the result for a body that broke off.
    ///
    /// # Errors
    /// As [`Exchange::broken_off`].
    pub fn break_off(self, error: SendError) -> Result<HttpResponse, SendError> {
        self.exchange.broken_off(self.response, error)
    }
}

impl Exchange {
    /// Handles a response whose body was cut off or timed out.
    ///
    /// It counts if the status alone decides the outcome, or if the body has a complete answer.
    /// The part that has arrived is kept, because it may show an error or a login page.
    ///
    /// # Errors
    /// `error`, if the response is a 2xx whose body is needed and incomplete.
    pub fn broken_off(
        &self,
        response: HttpResponse,
        error: SendError,
    ) -> Result<HttpResponse, SendError> {
        if self.is_decided_by(&response) {
            return Ok(response);
        }
        let message = format!("could not read response body: {}", error.message);
        Err(SendError { kind: error.kind, message })
    }

    /// Returns whether the outcome is known from a response whose body may be incomplete.
    fn is_decided_by(&self, response: &HttpResponse) -> bool {
        let needs_body = self.reads_answer && (200..300).contains(&response.status);
        let has_all_that_is_kept = response.body.len() >= RESPONSE_BYTES_MAX;
        !needs_body || has_all_that_is_kept || is_complete_answer(&response.body)
    }
}

/// Returns whether a body shows by itself that nothing is missing: it is a JSON object, or the
/// `ok` of a Slack webhook.
fn is_complete_answer(body: &[u8]) -> bool {
    let body = body.trim_ascii();
    body == b"ok" || (body.ends_with(b"}") && serde_json::from_slice::<IgnoredAny>(body).is_ok())
}

#[cfg(test)]
mod tests {
    use alloc::{sync::Arc, vec, vec::Vec};

    use super::*;
    use crate::client::{Secret, SendErrorKind};

    fn exchange(reads_answer: bool) -> Exchange {
        Exchange {
            method: "POST",
            url: Secret::new("http://h/"),
            headers: Vec::new(),
            body: Arc::default(),
            timeout: None,
            http: Arc::default(),
            proxies: Arc::default(),
            reads_answer,
            signing: None,
            gzip: false,
        }
    }

    fn collector(exchange: &Exchange, status: u16) -> BodyCollector<'_> {
        BodyCollector::new(exchange, HttpResponse { status, ..HttpResponse::default() })
    }

    #[test]
    fn an_unfinished_body_counts_if_the_outcome_is_known() {
        for (reads_answer, status, body, counts) in [
            (false, 200, "", true),
            (false, 200, "<form>Sign in", true),
            (true, 503, "bus", true),
            (true, 302, "", true),
            (true, 200, "ok\n", true),
            (true, 200, r#"{"ok":false}"#, true),
            (true, 200, "", false),
            (true, 200, "o", false),
            (true, 200, r#"{"result":{}"#, false),
        ] {
            let exchange = exchange(reads_answer);
            let mut collector = collector(&exchange, status);
            collector.on_data(body.as_bytes());
            assert!(collector.wants_more(), "{status} {body}");
            collector.on_overdue();
            assert_eq!(collector.wants_more(), !counts, "{status} {body}");
            let reset = SendError { kind: SendErrorKind::Connection, message: "reset".into() };
            let result = collector.break_off(reset);
            let expected = if counts {
                Ok(body.into())
            } else {
                Err("could not read response body: reset".into())
            };
            assert_eq!(
                result.map(|response| response.body).map_err(|error| error.message),
                expected
            );
        }
    }

    #[test]
    fn a_long_body_is_truncated_and_then_abandoned() {
        let exchange = exchange(true);
        let mut collector = collector(&exchange, 200);
        collector.on_data(&vec![b'a'; RESPONSE_DRAIN_MAX]);
        assert!(collector.wants_more());
        collector.on_data(b"a");
        assert!(!collector.wants_more());
        assert_eq!(collector.finish().body.len(), RESPONSE_BYTES_MAX);
    }

    #[test]
    fn the_wait_ends_before_the_deadline() {
        assert_eq!(end_wait(None), RESPONSE_END_WAIT);
        assert_eq!(end_wait(Some(Duration::from_secs(300))), RESPONSE_END_WAIT);
        assert_eq!(end_wait(Some(Duration::from_secs(2))), Duration::from_secs(1));
    }
}

//! The rule for a response whose head is complete: how long its body is awaited, and what the
//! response counts as if the body does not end properly. It holds for every HTTP version.

use alloc::format;
use core::time::Duration;

use serde::de::IgnoredAny;

use crate::{Exchange, HttpResponse, Redirects, SendError, SendErrorKind};

/// Maximum bytes of a receiver's response that are kept for error messages and classification. The
/// rest is read and discarded, so that the connection can be reused.
pub const RESPONSE_BYTES_MAX: usize = 64 << 10;

/// Maximum bytes read from a receiver's response; the connection is closed if it sends more.
const RESPONSE_DRAIN_MAX: usize = 256 << 10;

/// How long before the attempt's deadline a response is overdue, so that its outcome can still be
/// reported on a busy host. A quarter of the remaining time is enough if that is less.
const DEADLINE_MARGIN: Duration = Duration::from_secs(5);

/// Whether a response says how it will end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum ResponseEnd {
    /// It has a length or chunks, or the server will close the connection.
    #[default]
    Announced,
    /// It has none of these, as from Python's `http.server`, and will probably never end.
    Open,
}

impl ResponseEnd {
    /// Returns how long after its head the response is overdue. `rest` is the time until the
    /// attempt's deadline.
    ///
    /// Some handlers send their status first, and abandon their work if the client disconnects. On
    /// the other hand, the wait holds a slot, and a server without threads takes no other request.
    pub fn wait(self, rest: Option<Duration>) -> Duration {
        let wait = match self {
            // As long as common reverse proxies wait.
            Self::Announced => Duration::from_secs(60),
            // Less than the default peer timeout, after which the next member would notify too.
            Self::Open => Duration::from_secs(10),
        };
        rest.map_or(wait, |rest| wait.min(rest - DEADLINE_MARGIN.min(rest / 4)))
    }
}

/// Collects the body of a response. A runtime reads until the body ends or breaks, or until
/// [`wants_more`](Self::wants_more) is false. It reuses the connection only in the first case.
#[derive(Debug)]
pub struct BodyCollector<'a> {
    redirects: &'a Redirects,
    response: HttpResponse,
    bytes_read: usize,
    is_overdue: bool,
}

impl<'a> BodyCollector<'a> {
    /// Starts with the status and the headers of the response to the current request.
    pub fn new(redirects: &'a Redirects, response: HttpResponse) -> Self {
        Self { redirects, response, bytes_read: 0, is_overdue: false }
    }

    /// Takes the next bytes of the body.
    pub fn on_data(&mut self, data: &[u8]) {
        self.bytes_read += data.len();
        let room = RESPONSE_BYTES_MAX.saturating_sub(self.response.body.len());
        self.response.body.extend_from_slice(&data[..data.len().min(room)]);
    }

    /// Takes the fact that the [wait](ResponseEnd::wait) is over.
    pub fn on_overdue(&mut self) {
        self.is_overdue = true;
    }

    /// Returns whether to go on reading.
    pub fn wants_more(&self) -> bool {
        let is_abandoned = self.is_overdue
            && self.redirects.request().is_decided_by(&self.response)
            && !self.redirects.may_become_login(&self.response);
        self.bytes_read <= RESPONSE_DRAIN_MAX && !is_abandoned
    }

    /// Returns the response, whose body has ended or is no longer wanted.
    pub fn finish(self) -> HttpResponse {
        self.response
    }

    /// Returns the result for a body that broke off.
    ///
    /// # Errors
    /// As [`Exchange::broken_off`], and for a page that may be a login, if time ran out or the
    /// delivery depends on that page.
    pub fn break_off(self, error: SendError) -> Result<HttpResponse, SendError> {
        let must_end = error.kind == SendErrorKind::Timeout || self.redirects.needs_confirmation();
        if must_end && self.redirects.may_become_login(&self.response) {
            return Err(unreadable(&error));
        }
        self.redirects.request().broken_off(self.response, error)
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
        if self.is_decided_by(&response) { Ok(response) } else { Err(unreadable(&error)) }
    }

    /// Returns whether the outcome is known from a response whose body may be incomplete.
    fn is_decided_by(&self, response: &HttpResponse) -> bool {
        let needs_body = self.reads_answer && (200..300).contains(&response.status);
        let has_all_that_is_kept = response.body.len() >= RESPONSE_BYTES_MAX;
        !needs_body || has_all_that_is_kept || is_complete_answer(&response.body)
    }
}

fn unreadable(error: &SendError) -> SendError {
    let message = format!("could not read response body: {}", error.message);
    SendError { kind: error.kind, message }
}

/// Returns whether a body shows by itself that nothing is missing: it is a JSON object, an XML
/// document, or the `ok` of a Slack webhook.
fn is_complete_answer(body: &[u8]) -> bool {
    let body = body.trim_ascii();
    match body.last() {
        Some(b'}') => serde_json::from_slice::<IgnoredAny>(body).is_ok(),
        Some(b'>') => closes_root_element(body),
        _ => body == b"ok",
    }
}

fn closes_root_element(xml: &[u8]) -> bool {
    let mut tags = xml.split(|byte| *byte == b'<').skip(1);
    let root = tags.find(|tag| tag.first().is_some_and(u8::is_ascii_alphabetic));
    let ends_name = |byte: &u8| *byte == b'>' || byte.is_ascii_whitespace();
    let name = root.and_then(|tag| tag.split(ends_name).next());
    name.is_some_and(|name| xml.ends_with(&[b"</", name, b">"].concat()))
}

#[cfg(test)]
mod tests {
    use alloc::{sync::Arc, vec, vec::Vec};

    use super::*;
    use crate::Secret;

    fn request(reads_answer: bool) -> Redirects {
        Redirects::new(Exchange {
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
        })
    }

    fn collector(request: &Redirects, status: u16) -> BodyCollector<'_> {
        BodyCollector::new(request, HttpResponse { status, ..HttpResponse::default() })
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
            (true, 200, "<?xml version=\"1.0\"?><Sent a=\"b\"><Id>1</Id></Sent>", true),
            (true, 200, "<Sent><Id>1</Id>", false),
            (true, 200, "", false),
            (true, 200, "o", false),
            (true, 200, r#"{"result":{}"#, false),
        ] {
            let request = request(reads_answer);
            let mut collector = collector(&request, status);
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
        let request = request(true);
        let mut collector = collector(&request, 200);
        collector.on_data(&vec![b'a'; RESPONSE_DRAIN_MAX]);
        assert!(collector.wants_more());
        collector.on_data(b"a");
        assert!(!collector.wants_more());
        assert_eq!(collector.finish().body.len(), RESPONSE_BYTES_MAX);
    }

    #[test]
    fn a_page_after_a_redirect_is_awaited_because_it_may_be_a_login() {
        let with = |status, name: &str, value: &str| HttpResponse {
            status,
            headers: vec![(name.into(), value.into())],
            body: Vec::new(),
        };
        let mut request = request(false);
        assert_eq!(request.advance(Ok(with(307, "location", "/portal"))), None);
        for (media_type, body, is_awaited) in [
            ("Text/HTML; charset=utf-8", "", true),
            ("text/plain", "<html><head>", true),
            ("text/html", "<title>Sign in</title>", false),
            ("text/plain", "", false),
        ] {
            let mut collector = BodyCollector::new(&request, with(200, "content-type", media_type));
            collector.on_data(body.as_bytes());
            collector.on_overdue();
            assert_eq!(collector.wants_more(), is_awaited, "{media_type} {body}");
            let timeout = SendError { kind: SendErrorKind::Timeout, message: "late".into() };
            assert_eq!(collector.break_off(timeout).is_err(), is_awaited, "{media_type} {body}");
        }
    }

    #[test]
    fn the_wait_ends_before_the_deadline() {
        let waits = |rest: Option<u64>| {
            [ResponseEnd::Announced, ResponseEnd::Open]
                .map(|end| end.wait(rest.map(Duration::from_secs)).as_millis())
        };
        assert_eq!([waits(None), waits(Some(300))], [[60_000, 10_000]; 2]);
        assert_eq!([waits(Some(20)), waits(Some(2))], [[15_000, 10_000], [1_500; 2]]);
    }
}

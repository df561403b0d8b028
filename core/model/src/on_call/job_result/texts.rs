//! The strings by which a heartbeat's settings tell a success from a failure.

use alloc::{string::String, sync::Arc};

use memchr::memmem;

use super::query::decode;

/// `success_text` and `failure_text`. The label sets of one heartbeat share them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResultTexts {
    /// The strings of `success_text`. If there are any, a request needs one of them to be a beat.
    pub success: Arc<[String]>,
    /// The strings of `failure_text`, any of which makes a request a failure report.
    pub failure: Arc<[String]>,
}

/// The strings that a request has.
pub(super) struct Matches<'a> {
    pub(super) has_success: bool,
    pub(super) failure: Option<&'a str>,
}

impl ResultTexts {
    /// Returns whether the heartbeat has neither key.
    pub(super) fn is_empty(&self) -> bool {
        self.success.is_empty() && self.failure.is_empty()
    }

    /// Searches the decoded query, and the body as it was sent.
    pub(super) fn find(&self, raw_query: &str, body: Option<&[u8]>) -> Matches<'_> {
        let query = decode(raw_query);
        let occurs = |text: &&String| {
            query.contains(*text)
                || body.is_some_and(|body| memmem::find(body, text.as_bytes()).is_some())
        };
        Matches {
            has_success: self.success.iter().any(|text| occurs(&text)),
            failure: self.failure.iter().find(occurs).map(String::as_str),
        }
    }
}

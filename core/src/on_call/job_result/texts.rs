//! The strings by which a heartbeat's settings tell a success from a failure.

use alloc::{string::String, sync::Arc};

use super::Claim;

/// `success_text` and `failure_text`. The label sets of one heartbeat share them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ResultTexts {
    pub(crate) success: Arc<[String]>,
    pub(crate) failure: Arc<[String]>,
}

/// The parts of a request in which those strings are searched.
#[derive(Clone, Debug, Default)]
pub(crate) struct RequestText {
    /// Without percent-encoding.
    pub(crate) query: Arc<str>,
    /// `None` for a beat that is not an HTTP request, as in a configuration test. Such a beat
    /// needs no `success_text`.
    pub(crate) body: Option<Arc<str>>,
}

impl ResultTexts {
    /// Returns whether the heartbeat has neither key.
    pub(super) fn is_empty(&self) -> bool {
        self.success.is_empty() && self.failure.is_empty()
    }

    /// Returns what the strings in a request report, if it has any.
    pub(super) fn find(&self, request: &RequestText) -> Option<Claim> {
        let occurs = |text: &String| {
            request.query.contains(text)
                || request.body.as_ref().is_some_and(|body| body.contains(text))
        };
        if self.failure.iter().any(occurs) {
            return Some(Claim::Failure);
        }
        self.success.iter().any(occurs).then_some(Claim::Success)
    }

    /// Returns whether a request is a beat only if it has a `success_text`.
    pub(super) fn are_required_of(&self, request: &RequestText) -> bool {
        !self.success.is_empty() && request.body.is_some()
    }
}

//! What chat integrations share: error codes in a response body, and mentions in alert text.

use alloc::{format, string::String};

use serde_json::Value as Json;

use super::service::AttemptContext;
use crate::client::{
    Cause, HttpResponse, Outcome,
    redactor::{ERROR_DETAIL_BYTES_MAX, shorten},
};

/// What the body of a response says about a message.
#[derive(Clone, Copy)]
pub(super) enum Verdict {
    Accepted,
    Rejected,
    RateLimited,
    /// A temporary error, or a body that is not the service's, such as a proxy's page.
    Unconfirmed,
}

/// Classifies a response of a service that can report a failure under status 200. `read` gets the
/// body, or null if it is not JSON.
pub(super) fn judge(
    context: &AttemptContext<'_>,
    response: &HttpResponse,
    read: impl FnOnce(&Json) -> Verdict,
) -> Outcome {
    let error = |prefix: &str| {
        let body = context.hide(&String::from_utf8_lossy(&response.body));
        format!("{prefix}: {}", shorten(body, ERROR_DETAIL_BYTES_MAX))
    };
    let verdict = read(&serde_json::from_slice(&response.body).unwrap_or_default());
    match (verdict, context.judge_body(response, &[])) {
        (Verdict::RateLimited, _) => context.rate_limited(response, error("rate limited")),
        (Verdict::Rejected, Outcome::Delivered) => {
            Outcome::Fail { error: error("error response"), cause: Cause::ClientError }
        }
        (Verdict::Unconfirmed, Outcome::Delivered) => Outcome::Retry {
            error: error("the response does not confirm the message"),
            cause: Cause::ServerError,
            retry_after: None,
        },
        (_, outcome) => outcome,
    }
}

/// Makes every `mention` in `text` ordinary text, with an invisible word joiner after its first
/// character. `mention` is lower-case ASCII, and matches in any case.
pub(super) fn disable_mentions(text: &str, mention: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut done = 0;
    for (at, _) in text.to_ascii_lowercase().match_indices(mention) {
        out += &text[done..=at];
        out.push('\u{2060}');
        done = at + 1;
    }
    out + &text[done..]
}

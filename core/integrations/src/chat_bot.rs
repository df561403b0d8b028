//! Shared parts of chat integrations: bot webhooks, error codes in responses, and mentions.

use alloc::{format, string::String};

use campana_client::{
    FailureReason, HttpResponse, Outcome,
    redactor::{ERROR_DETAIL_BYTES_MAX, shorten},
};
use serde_json::Value as Json;
use sha2::{Digest as _, Sha256};

use crate::{
    data::Data,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    service::AttemptContext,
};

/// The limit of DingTalk and Feishu for a request body. A longer message is shortened.
const BODY_BYTES_MAX: usize = 20_000;
/// The length of a title that leaves room for the message.
pub(super) const TITLE_CHARS_MAX: usize = 200;

/// Defines the items of `Service` that follow from the keys `webhook_url`, `secret` and their
/// `_file` variants.
macro_rules! signed_webhook {
    () => {
        const PLACEHOLDER: &'static str = "webhook_url: <secret>";

        fn files(&self) -> Vec<(&'static str, &str)> {
            [("webhook_url_file", &*self.webhook_url_file), ("secret_file", &self.secret_file)]
                .into()
        }

        fn identify_address(&self, id: &mut crate::destination::Identity<'_>) {
            id.literal(&[self.webhook_url.0.expose(), &self.webhook_url_file]);
        }

        fn identify_destination(&self, id: &mut crate::destination::Identity<'_>) {
            id.host_and_path(self.webhook_url.0.expose());
            id.literal(&[&self.webhook_url_file]);
        }
    };
}
pub(super) use signed_webhook;

/// Renders a plain title and a Markdown message, and returns the request body that `body` makes of
/// them, within [`BODY_BYTES_MAX`].
pub(super) fn render_body(
    context: &AttemptContext<'_>,
    title: &str,
    message: &str,
    body: impl Fn(&str, &str) -> String,
) -> Result<String, Outcome> {
    let mut render = context.render().with_character_references();
    let title = render.message("title", title, &FieldFormat::line(Markup::Plain, TITLE_CHARS_MAX));
    let form = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
    let fits = |message: &str| body(&title, message).len() < BODY_BYTES_MAX;
    let message = render.message_within("message", message, &form, &fits);
    render.finish()?;
    Ok(body(&title, &message))
}

/// Returns the ID by which a service drops a duplicate: the same for retries, and another for the
/// next flush. A retry whose content has changed gets another too, or the change would be lost.
pub(super) fn message_id(context: &AttemptContext<'_>) -> String {
    let mut digest = Sha256::new().chain_update(context.digest());
    for entry in Data::new(context.job).alerts {
        digest.update(entry.hash.to_le_bytes());
        digest.update([u8::from(entry.resolved)]);
    }
    if context.news.is_step() {
        digest.update(context.news.step.to_le_bytes());
    }
    digest.update(context.diagnostics.rejected.concat());
    campana_base::hash::hex(&digest.finalize()[..16])
}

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
            Outcome::Fail { error: error("error response"), cause: FailureReason::ClientError }
        }
        (Verdict::Unconfirmed, Outcome::Delivered) => Outcome::Retry {
            error: error("the response does not confirm the message"),
            cause: FailureReason::ServerError,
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

//! Pushover: the acknowledgement of an emergency message, and the end of its retries.

use alloc::{format, vec::Vec};

use campana_client::{Request, schema::Url};

use super::{
    Abilities, Findings, Follow, NextRequest, Poll, Query, Reference, Reply, Status, get, parse,
    read, reference, segment,
};
use crate::{pushover::PushoverConfig, service::AttemptContext};

const RECEIPTS: &str = "https://api.pushover.net/1/receipts/";

impl Follow for PushoverConfig {
    fn abilities(&self) -> Abilities {
        // Only an emergency message has the button.
        let replies = self.priority.trim() == "2" || self.priority.contains("{{");
        let (cancels, is_serial) = (true, true);
        Abilities { replies, cancels, polls_per_minute: 50, is_serial, ..Abilities::default() }
    }

    fn origin(&self) -> Vec<&str> {
        Vec::new()
    }

    fn account(&self) -> Vec<&str> {
        [self.token.expose(), &self.token_file].into()
    }

    fn references(&self, context: &AttemptContext<'_>) -> Vec<Reference> {
        context.answers.iter().filter_map(|it| reference(it, &parse(it)["receipt"], "")).collect()
    }

    fn poll(&self, context: &AttemptContext<'_>, poll: &Poll, found: &mut Findings) -> NextRequest {
        let (method, path) = match &poll.query {
            Query::Cancel(it) => ("POST", format!("{}/cancel.json", segment(&it.id))),
            Query::Replies(it) => ("GET", format!("{}.json", segment(&it.id))),
            Query::Inbox | Query::Receipt(_) => return Ok(None),
        };
        let Some(response) = context.answers.first() else {
            let mut render = context.render();
            let token = render.text(context.inline_or_file(&self.token, &self.token_file));
            render.finish()?;
            let url = Url::new(RECEIPTS).extended(&path, &[("token", &token)]);
            return Ok(Some(Request { method, ..get(url) }.secret(token)));
        };
        // The error names the parameter that is not valid. It still counts as a refusal.
        if matches!(response.status, 400 | 404) && parse(response)["receipt"].is_string() {
            found.status = Status::Gone;
        }
        if method == "POST" && read(context, response, "status")?["status"] == 1 {
            found.status = Status::Gone;
            return Ok(None);
        }
        let body = read(context, response, "acknowledged")?;
        if body["acknowledged"] == 1 {
            // `acknowledged_by` is a user key, which is a secret.
            let device = body["acknowledged_by_device"].as_str().unwrap_or_default();
            let from = format!("Pushover device {device}");
            found.replies.push(Reply { from, ..Reply::default() });
        } else if body["expired"] == 1 {
            // The app no longer shows the button.
            found.status = Status::Gone;
        }
        Ok(None)
    }
}

//! Slack: the reactions to a bot's message.

use alloc::{format, string::String, vec::Vec};

use campana_client::{
    SecretSource,
    http::Auth,
    outcome::{fail, retry},
    redactor::{ERROR_DETAIL_BYTES_MAX, shorten},
    schema::Url,
};

use super::{
    Abilities, Findings, Follow, NextRequest, Poll, Query, Reference, Reply, Status, get,
    malformed, read, reference,
};
use crate::{
    service::AttemptContext,
    slack::{RATE_LIMITED, SlackConfig, TRANSIENT, parse},
};

const CHECK_MARKS: [&str; 3] = ["white_check_mark", "heavy_check_mark", "ballot_box_with_check"];

/// Returns whether messages are posted with a token. An incoming webhook returns no message ID.
pub(super) fn is_bot(config: &SlackConfig) -> bool {
    token(config).is_some()
}

fn token(config: &SlackConfig) -> Option<&str> {
    let Auth::Scheme { credentials, .. } = &config.http_config.as_ref()?.auth else { return None };
    Some(match credentials.as_ref()? {
        SecretSource::Inline(token) => token.expose(),
        SecretSource::File(path) => path,
    })
}

impl Follow for SlackConfig {
    fn abilities(&self) -> Abilities {
        let replies = !self.api_url.0.expose().starts_with("https://hooks.slack.com/");
        Abilities { replies, polls_per_minute: 50, ..Abilities::default() }
    }

    fn origin(&self) -> Vec<&str> {
        [&*self.channel].into()
    }

    fn account(&self) -> Vec<&str> {
        token(self).into_iter().collect()
    }

    fn references(&self, context: &AttemptContext<'_>) -> Vec<Reference> {
        let posted = context.answers.iter().filter_map(|response| {
            let body = parse(&String::from_utf8_lossy(&response.body))?;
            reference(response, &body["ts"], body["channel"].as_str()?)
        });
        posted.collect()
    }

    fn poll(&self, context: &AttemptContext<'_>, poll: &Poll, found: &mut Findings) -> NextRequest {
        let Query::Replies(Reference { id, to }) = &poll.query else { return Ok(None) };
        let Some(response) = context.answers.first() else {
            let url = context.inline_or_file(&self.api_url.0, &self.api_url_file);
            let (base, _) = url.rsplit_once("/chat.postMessage").ok_or_else(|| {
                fail("cannot read reactions; set a URL that ends with /chat.postMessage")
            })?;
            let query = [("channel", &**to), ("timestamp", id), ("full", "true")];
            return Ok(Some(get(Url::new(base).extended("/reactions.get", &query))));
        };
        let body = read(context, response, "ok")?;
        match body["error"].as_str() {
            Some("message_not_found" | "is_archived" | "is_inactive") => {
                found.status = Status::Gone
            }
            Some("missing_scope") => {
                return Err(fail("missing_scope; give the Slack app the scope reactions:read"));
            }
            Some(code) if RATE_LIMITED.contains(&code) => {
                return Err(context.rate_limited(response, code.into()));
            }
            Some(code @ ("not_in_channel" | "channel_not_found")) => {
                return Err(fail(format!("{code}; invite the Slack app to the channel")));
            }
            Some(code) if TRANSIENT.contains(&code) => return Err(retry(code)),
            Some(code) => return Err(fail(shorten(context.hide(code), ERROR_DETAIL_BYTES_MAX))),
            None if !body["message"].is_object() => return Err(malformed("message")),
            None => {}
        }
        let reactions = body["message"]["reactions"].as_array().into_iter().flatten();
        let marks = reactions.filter(|it| CHECK_MARKS.iter().any(|name| it["name"] == *name));
        let users = marks.filter_map(|it| it["users"][0].as_str());
        let reply = |user| Reply { from: format!("Slack user {user}"), ..Reply::default() };
        found.replies.extend(users.map(reply));
        Ok(None)
    }
}

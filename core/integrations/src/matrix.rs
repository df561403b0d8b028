//! Matrix: sends an unencrypted message to a room.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::url::{COMPONENT, escape};
use campana_client::{
    FailureReason, HttpConfig, Outcome, Request, Secret,
    outcome::fail,
    request::RETRY_AFTER_MAX,
    schema::{Context, Url, schema},
};
use campana_yaml::{Abort, Cursor};
use serde_json::Value as Json;

use crate::{
    chat_bot::{self, Verdict, disable_mentions},
    constraint::{Constraint::Required, Rule},
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    json::{self, Object},
    pair::exactly_one,
    service::{AttemptContext, NextAction, Service},
};

/// The limit for each of the two bodies, as JSON. A whole event has at most 65,536 bytes, including
/// the fields that the server adds.
const TEXT_BYTES_MAX: usize = 30_000;

const DEFAULT_MESSAGE: &str = r#"{{ template "campana.text" . }}"#;
const DEFAULT_HTML: &str = r#"{{ template "campana.html" . }}"#;

schema! {
    /// Sends an unencrypted message to a Matrix room. Either `access_token` or `access_token_file`
    /// is required.
    pub struct MatrixConfig as "matrix_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Base URL of the homeserver.
        pub api_url: Url => required(),
        /// Access token of a user who has joined the room.
        pub access_token: Secret,
        /// File that contains the value of `access_token`. Set only one of the two.
        pub access_token_file: String,
        /// ID of the room, which starts with `!`.
        pub room_id: String => templated().required(),
        /// Plain text body.
        pub message: String = DEFAULT_MESSAGE.to_string() => templated(),
        /// HTML body. An empty string omits it. The default applies only with the default
        /// `message`.
        pub html: String = DEFAULT_HTML.to_string(); always => templated(),
        /// IDs of the users to mention while alerts fire.
        pub mention_user_ids: Vec<String>,
        /// Whether the whole room is mentioned while alerts fire.
        pub mention_all: bool,
    }
}

impl MatrixConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if self.api_url.0.is_empty() {
            return Err(at.fail("missing api_url; set it to the base URL of the homeserver"));
        }
        let (inline, file) = (!self.access_token.is_empty(), !self.access_token_file.is_empty());
        exactly_one(at, "access_token", inline, file)?;
        if !self.room_id.starts_with('!') && !self.room_id.contains("{{") {
            return Err(at.fail(
                "room_id must be a room's ID in quotes, such as '!abc:example.org', not its alias",
            ));
        }
        // Clients prefer the HTML body, so the default one would hide a custom message.
        if self.message != DEFAULT_MESSAGE && self.html == DEFAULT_HTML {
            self.html.clear();
        }
        Ok(())
    }

    /// Returns the mentions. Even if empty, they keep clients from searching the text for names.
    fn mentions(&self, context: &AttemptContext<'_>) -> String {
        let is_wanted = context.mentions(self.mention_all || !self.mention_user_ids.is_empty());
        let mut mentions = Object::new();
        if is_wanted && !self.mention_user_ids.is_empty() {
            let ids = self.mention_user_ids.iter().map(|id| json::text(id));
            mentions.raw("user_ids", &json::list(ids));
        }
        if is_wanted && self.mention_all {
            mentions.boolean("room", true);
        }
        mentions.done()
    }
}

impl Service for MatrixConfig {
    const NAME: &'static str = "matrix";
    const NOTIFIES_EVERY_FIRING: bool = true;

    const PLACEHOLDER: &'static str =
        "api_url: 'http://localhost/', access_token: <secret>, room_id: '!x'";

    const CONSTRAINTS: &'static [Rule] = &[("message", &[Required])];

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("access_token_file", &*self.access_token_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.api_url.0]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.literal(&[self.access_token.expose(), &self.access_token_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url.0);
        id.literal(&[&self.room_id]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            let mut wait = None;
            let mut outcome = chat_bot::judge(context, response, |body: &Json| {
                wait = body["retry_after_ms"].as_u64().map(Duration::from_millis);
                if body["event_id"].is_string() { Verdict::Accepted } else { Verdict::Unconfirmed }
            });
            if let Outcome::Retry { cause: FailureReason::RateLimited, retry_after, .. } =
                &mut outcome
            {
                *retry_after = retry_after.or(wait.map(|it| it.min(RETRY_AFTER_MAX)));
            }
            return Ok(outcome.into());
        }
        let mut render = context.render();
        // Older servers and clients ignore `m.mentions`, and look for `@room` in the text.
        let safe = |text: &str| disable_mentions(text.trim_end(), "@room");
        let fits = |text: &str| json::text(&safe(text)).len() <= TEXT_BYTES_MAX;
        let form = FieldFormat::lines(Markup::Plain, FALLBACK_BYTES_MAX);
        let message = render.message_within("message", &self.message, &form, &fits);
        let form = FieldFormat::lines(Markup::HtmlPage, FALLBACK_BYTES_MAX);
        let html = render.message_within("html", &self.html, &form, &fits);
        let room = render.destination("room_id", &self.room_id);
        render.finish()?;
        if room.trim().is_empty() {
            return Err(fail("room_id is empty after templating"));
        }

        let mut body = Object::new();
        body.text("msgtype", "m.text").text("body", &safe(&message));
        if !html.trim().is_empty() {
            body.text("format", "org.matrix.custom.html").text("formatted_body", &safe(&html));
        }
        let body = body.raw("m.mentions", &self.mentions(context)).done();
        let mut path = String::from("/_matrix/client/v3/rooms/");
        escape(&mut path, room.trim(), COMPONENT);
        path += &format!("/send/m.room.message/{}", chat_bot::message_id(context));
        let url = Url::new(self.api_url.0.trim_end_matches('/')).extended(&path, &[]);
        let token = context.inline_or_file(&self.access_token, &self.access_token_file);
        let request =
            Request::post_json(url, body).header("Authorization", format!("Bearer {token}"));
        Ok(Request { method: "PUT", reads_answer: true, ..request }.into())
    }
}

//! Rocket.Chat: posts a message with one attachment to a channel.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::time::Timestamp;
use campana_client::{
    FailureReason, HttpConfig, HttpResponse, Outcome, Request, Secret,
    outcome::retry,
    redactor::{ERROR_DETAIL_BYTES_MAX, shorten},
    request::RETRY_AFTER_MAX,
    schema::{Context, Url, schema},
};
use campana_yaml::{Abort, Cursor};
use serde_json::Value as Json;

use crate::{
    constraint::{
        Constraint::{Chars, RequiredOr, StartsWith, Utf16},
        Rule,
    },
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    global::Global,
    json::{self, Object},
    pair::at_most_one,
    render::Render,
    service::{AttemptContext, NextAction, Service},
};

/// The limit for the title. It also sizes a fallback message.
const TITLE_CHARS_MAX: usize = 1024;

/// The default of `Message_MaxAllowedSize`, which applies to the message and to each attachment.
const TEXT_UNITS_MAX: usize = 5000;

/// The default colour.
const COLOR: &str = r#"{{ if eq .Status "firing" }}red{{ else }}green{{ end }}"#;

schema! {
    /// Posts a message with one attachment to Rocket.Chat. A token and its user ID are required
    /// here or in `global`.
    pub struct RocketchatConfig as "rocketchat_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Base URL of the server.
        pub api_url: Url => or_global("rocketchat_api_url"),
        /// ID of the user who owns the token.
        pub token_id: Secret => or_global("rocketchat_token_id"),
        /// File that contains the value of `token_id`. Set only one of the two.
        pub token_id_file: String => or_global("rocketchat_token_id_file"),
        /// Personal access token.
        pub token: Secret => or_global("rocketchat_token"),
        /// File that contains the value of `token`. Set only one of the two.
        pub token_file: String => or_global("rocketchat_token_file"),
        /// Channel or user to post to.
        pub channel: String => templated(),
        /// Text of the message itself, which desktop and push notifications show. Rocket.Chat
        /// collapses the attachment below it.
        pub message_text: String => templated(),
        /// Color of the attachment's border.
        pub color: String = COLOR.to_string() => templated(),
        /// Title of the attachment.
        pub title: String = r#"{{ template "rocketchat.default.title" . }}"#.to_string()
            => templated(),
        /// URL that the title links to.
        pub title_link: String = r#"{{ template "rocketchat.default.titlelink" . }}"#.to_string()
            => templated(),
        /// Body of the attachment.
        pub text: String = r#"{{ template "rocketchat.default.text" . }}"#.to_string()
            => templated(),
        /// Table fields of the attachment.
        pub fields: Vec<RocketchatField>,
        /// Default of `short` for all fields.
        pub short_fields: bool; always,
        /// Emoji used as the sender's avatar.
        pub emoji: String = r#"{{ template "rocketchat.default.emoji" . }}"#.to_string()
            => templated(),
        /// URL of the sender's avatar.
        pub icon_url: String = r#"{{ template "rocketchat.default.iconurl" . }}"#.to_string()
            => templated(),
        /// URL of an image in the attachment.
        pub image_url: String => templated(),
        /// URL of a thumbnail in the attachment.
        pub thumb_url: String => templated(),
        /// Accepted, but has no effect.
        pub link_names: bool; always,
        /// Buttons of the attachment.
        pub actions: Vec<RocketchatAction>,
    }
}

schema! {
    /// A table field of a Rocket.Chat attachment.
    pub struct RocketchatField as "rocketchat_field" {
        /// Whether the field is narrow enough to share a row.
        pub short: Option<bool>; always => or_derived("`short_fields`"),
        /// Heading of the field.
        pub title: String; always => templated(),
        /// Content of the field.
        pub value: String; always => templated(),
    }
}

schema! {
    /// A button of a Rocket.Chat attachment.
    pub struct RocketchatAction as "rocketchat_action" {
        /// Accepted, but has no effect: every action is a button.
        pub kind: String as "type"; always,
        /// Label of the button.
        pub text: String; always => templated(),
        /// URL that the button opens.
        pub url: String; always => templated(),
        /// Accepted, but has no effect.
        pub image_url: String as "imageurl"; always,
        /// Accepted, but has no effect.
        pub is_web_view: bool as "iswebview"; always,
        /// Accepted, but has no effect.
        pub web_view_height_ratio: String as "webviewheightratio"; always,
        /// Message that the button posts.
        pub msg: String; always => templated(),
        /// Accepted, but has no effect.
        pub msg_in_chat_window: bool as "msginchatwindow"; always,
        /// Accepted, but has no effect.
        pub msg_processing_type: String as "msgprocessingtype"; always,
    }
}

impl RocketchatConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        at_most_one(at, "token", !self.token.is_empty(), !self.token_file.is_empty())?;
        at_most_one(at, "token_id", !self.token_id.is_empty(), !self.token_id_file.is_empty())
    }

    fn body(&self, render: &mut Render<'_>) -> String {
        let form = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
        let mut body = Object::new();
        body.some_text("channel", &render.destination("channel", &self.channel))
            .some_text("emoji", &render.optional("emoji", &self.emoji, ""))
            .some_text("avatar", &render.optional("icon_url", &self.icon_url, ""))
            .some_text("text", &render.message("message_text", &self.message_text, &form))
            .raw("attachments", &json::list([self.attachment(render)]));
        body.done()
    }

    fn attachment(&self, render: &mut Render<'_>) -> String {
        let form = FieldFormat::line(Markup::Plain, TITLE_CHARS_MAX);
        let title = render.message("title", &self.title, &form);
        let form = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
        let text = render.message("text", &self.text, &form);
        let mut body = Object::new();
        body.some_text("title", &title)
            .some_text("title_link", &render.optional("title_link", &self.title_link, ""))
            .some_text("text", &text)
            .some_text("image_url", &render.optional("image_url", &self.image_url, ""))
            .some_text("thumb_url", &render.optional("thumb_url", &self.thumb_url, ""))
            .some_text("color", &render.optional("color", &self.color, ""));
        let fields = self.fields.iter().map(|field| {
            let form = FieldFormat::aside(Markup::Plain);
            let mut body = Object::new();
            body.boolean("short", field.short.unwrap_or(self.short_fields))
                .some_text("title", &render.message("fields", &field.title, &form))
                .some_text("value", &render.message("fields", &field.value, &form));
            body.done()
        });
        if !self.fields.is_empty() {
            body.raw("fields", &json::list(fields));
        }
        let actions = self.actions.iter().map(|action| {
            let mut body = Object::new();
            body.text("type", "button")
                .some_text("text", &render.optional("actions", &action.text, ""))
                .some_text("url", &render.optional("actions.url", &action.url, ""))
                .boolean("is_webview", false)
                .some_text("msg", &render.optional("actions", &action.msg, ""))
                .boolean("msg_in_chat_window", false);
            body.done()
        });
        if !self.actions.is_empty() {
            body.raw("actions", &json::list(actions));
        }
        body.done()
    }
}

/// The prefixes of the URLs that Rocket.Chat accepts.
const URL_PREFIXES: &[&str] = &["http://", "https://", "data:", "/file-upload/"];

impl Service for RocketchatConfig {
    const NAME: &'static str = "rocketchat";

    const PLACEHOLDER: &'static str = "token: <secret>, token_id: <secret>";

    const CONSTRAINTS: &'static [Rule] = &[
        ("message_text", &[Utf16(TEXT_UNITS_MAX)]),
        ("text", &[Utf16(TEXT_UNITS_MAX)]),
        ("title", &[Chars(TITLE_CHARS_MAX)]),
        ("fields", &[RequiredOr("-")]),
        ("title_link", &[StartsWith(URL_PREFIXES)]),
        ("image_url", &[StartsWith(URL_PREFIXES)]),
        ("thumb_url", &[StartsWith(URL_PREFIXES)]),
        ("actions.url", &[StartsWith(URL_PREFIXES)]),
    ];

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        if self.api_url.0.is_empty() {
            self.api_url = global.rocketchat_api_url.clone();
        }
        let id = (&global.rocketchat_token_id, &global.rocketchat_token_id_file);
        let has_id = crate::pair::or_global((&mut self.token_id, &mut self.token_id_file), id);
        let token = (&global.rocketchat_token, &global.rocketchat_token_file);
        let has_token = crate::pair::or_global((&mut self.token, &mut self.token_file), token);
        let missing = if !has_id {
            "TokenID"
        } else if !has_token {
            "Token"
        } else {
            return Ok(());
        };
        Err(format!("no global Rocketchat {missing} set either inline or in a file"))
    }

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("token_id_file", &*self.token_id_file), ("token_file", &*self.token_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.api_url.0]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.literal(&[self.token_id.expose(), &self.token_id_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url.0);
        id.literal(&[&self.channel]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        let mut render = context.render();
        if let [response, ..] = context.answers {
            let channel = render.text(&self.channel);
            return Ok(classify(context, response)
                .with_prefix(&format!("channel {channel:?}: "))
                .into());
        }
        let body = self.body(&mut render);
        render.finish()?;
        let (path, query) = match self.api_url.0.split_once('?') {
            Some((path, query)) => (path, format!("?{query}")),
            None => (&*self.api_url.0, String::new()),
        };
        let path = path.trim_end_matches('/');
        let url = format!("{path}/api/v1/chat.postMessage{query}");
        let request = Request::post_json(url, body)
            .header("X-Auth-Token", context.inline_or_file(&self.token, &self.token_file))
            .header("X-User-Id", context.inline_or_file(&self.token_id, &self.token_id_file));
        Ok(Request { reads_answer: true, ..request }.into())
    }
}

/// Returns the wait until `X-RateLimit-Reset`, which is a Unix time in milliseconds.
fn reset_after(context: &AttemptContext<'_>, response: &HttpResponse) -> Option<Duration> {
    let at: i64 = response.header("x-ratelimit-reset")?.trim().parse().ok()?;
    let at = Timestamp::from_nanos(at.checked_mul(1_000_000)?);
    Some(at.since(context.now).min(RETRY_AFTER_MAX))
}

/// Rocket.Chat's `errorType` for a rate limit.
const RATE_LIMITED: &str = "error-too-many-requests";

/// Classifies a response. A 2xx counts as success only if `success` is true in the body.
fn classify(context: &AttemptContext<'_>, response: &HttpResponse) -> Outcome {
    let outcome = context.judge_body(response, &[]);
    let json = serde_json::from_slice::<Json>(&response.body);
    if response.status == 429 || json.as_ref().is_ok_and(|json| json["errorType"] == RATE_LIMITED) {
        let error = match outcome {
            Outcome::Retry { error, .. } | Outcome::Fail { error, .. } => error,
            Outcome::Delivered => format!("error response from Rocketchat: {RATE_LIMITED}"),
        };
        let retry_after = context.retry_after(response).or_else(|| reset_after(context, response));
        return Outcome::Retry { error, cause: FailureReason::RateLimited, retry_after };
    }
    if outcome != Outcome::Delivered || response.is_see_other_without("success") {
        return outcome;
    }
    let Ok(json) = json else {
        let body =
            shorten(context.hide(&String::from_utf8_lossy(&response.body)), ERROR_DETAIL_BYTES_MAX);
        return retry(format!("the response from Rocketchat is not valid JSON: {body}"));
    };
    if json["success"] == true {
        return Outcome::Delivered;
    }
    let why = json["error"].as_str().unwrap_or_default();
    let why = shorten(context.hide(why), ERROR_DETAIL_BYTES_MAX);
    let error = format!("error response from Rocketchat: {why}");
    Outcome::Fail { error, cause: FailureReason::ClientError }
}

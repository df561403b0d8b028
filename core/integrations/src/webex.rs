//! Webex: posts a message to a room.

use alloc::string::{String, ToString as _};

use campana_client::{
    HttpConfig, Outcome, Request,
    http::Auth,
    schema::{Context, Url, schema},
};
use campana_yaml::{Abort, Cursor};

use crate::{
    constraint::{
        Constraint::{Bytes, Required},
        Rule,
    },
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    global::Global,
    json::Object,
    service::{AttemptContext, NextAction, Service},
};

schema! {
    /// Posts a message to a Webex room.
    pub struct WebexConfig as "webex_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings, with the bot's access token in `authorization`.
        pub http_config: Option<HttpConfig> => required(),
        /// URL of the messages API.
        pub api_url: Url => or_global("webex_api_url"),
        /// Text of the message, in Markdown.
        pub message: String = r#"{{ template "webex.default.message" . }}"#.to_string()
            => templated(),
        /// ID of the room.
        pub room_id: String; always => templated().required(),
    }
}

impl WebexConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if self.room_id.is_empty() {
            return Err(at.fail("missing room_id on webex_config"));
        }
        match &self.http_config {
            Some(HttpConfig { auth: Auth::Scheme { .. }, .. }) => Ok(()),
            _ => Err(at.fail("missing webex_configs.http_config.authorization")),
        }
    }
}

impl Service for WebexConfig {
    const NAME: &'static str = "webex";

    const PLACEHOLDER: &'static str =
        "room_id: x, http_config: {authorization: {credentials: <secret>}}";

    const CONSTRAINTS: &'static [Rule] = &[("message", &[Required, Bytes(7439)])];

    fn inherit(&mut self, global: &Global) -> Result<(), String> {
        self.api_url.or_global(&global.webex_api_url, "Webex")
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.api_url.0]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url.0);
        id.literal(&[&self.room_id]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            // 423 means that the room is locked temporarily.
            return Ok(context.judge_body(response, &[423]).into());
        }
        let mut render = context.render();
        let form = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
        let message = render.message("message", &self.message, &form);
        let room = render.destination("room_id", &self.room_id);
        render.finish()?;
        let body = Object::new().text("markdown", &message).some_text("roomId", &room).done();
        Ok(Request::post_json(&*self.api_url.0, body).into())
    }
}

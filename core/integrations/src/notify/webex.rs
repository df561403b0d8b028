//! Webex: posts a message to a room.

use alloc::string::{String, ToString as _};

use super::{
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
use crate::{
    client::{HttpConfig, Outcome, Request, http::Auth},
    schema::{Context, Url, schema},
    yaml::{Abort, Cursor},
};

schema! {
    /// The settings in `webex_configs`.
    pub struct WebexConfig check Self::check {
        /// Whether to notify about resolved alerts.
        pub send_resolved: bool = true; always,
        /// The HTTP client settings, which contain the credentials.
        pub http_config: Option<HttpConfig>,
        /// The API URL.
        pub api_url: Url,
        /// The message, in Markdown; a template.
        pub message: String = r#"{{ template "webex.default.message" . }}"#.to_string(),
        /// The room; a template.
        pub room_id: String; always,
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

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            return Ok(context.judge_body(response, &[]).into());
        }
        let mut render = context.render(0);
        let form = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
        let message = render.message("message", &self.message, &form);
        let room = render.text(&self.room_id);
        render.finish()?;
        let body = Object::new().text("markdown", &message).some_text("roomId", &room).done();
        Ok(Request::post_json(&*self.api_url.0, body).into())
    }
}

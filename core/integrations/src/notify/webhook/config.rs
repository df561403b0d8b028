//! The settings of a webhook.

use alloc::{string::String, vec::Vec};

use super::body;
use crate::{
    client::{HttpConfig, Outcome, Request, outcome::fail, secret::TemplateUrl},
    notify::{
        destination::Identity,
        json,
        pair::exactly_one,
        service::{AttemptContext, NextAction, Service},
    },
    schema::{Any, Context, GoDuration, schema},
    yaml::{Abort, Cursor},
};

schema! {
    /// The settings in `webhook_configs`.
    pub struct WebhookConfig check Self::check {
        /// Whether to notify about resolved alerts.
        pub send_resolved: bool = true; always,
        /// The HTTP client settings.
        pub http_config: Option<HttpConfig>,
        /// The URL to post to; a template.
        pub url: TemplateUrl,
        /// The file with that URL.
        pub url_file: String; always,
        /// The maximum number of alerts in one notification; 0 means no limit.
        pub max_alerts: u64; always,
        /// The timeout of one attempt; with 0, only the notification's deadline applies.
        pub timeout: GoDuration; always,
        /// A custom payload that replaces the standard body; a structure of templates.
        pub payload: Option<Any>,
    }
}

impl WebhookConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        self.payload = self.payload.take().filter(|payload| *payload != Any::Null);
        exactly_one(at, "url", !self.url.0.is_empty(), !self.url_file.is_empty())
    }
}

impl Service for WebhookConfig {
    const NAME: &'static str = "webhook";

    const PLACEHOLDER: &'static str = "url: <secret>";

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("url_file", &*self.url_file)].into()
    }

    fn is_light(&self) -> bool {
        self.payload.is_none() && self.url_file.is_empty() && !self.url.0.expose().contains("{{")
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.rendered(&[self.url.0.expose()]);
        id.literal(&[&self.url_file]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            return Ok(context.judge_body(response, &[]).into());
        }
        let mut render = context.render(self.max_alerts);
        let url = context.inline_or_file(&self.url.0, &self.url_file);
        let url = if url.contains("{{") {
            // Braces from a label value are data, not a template.
            render.text(url).replace("{{", "%7B%7B")
        } else {
            url.into()
        };
        let body = match &self.payload {
            None => body::write(&render.data, "4"),
            Some(payload) => {
                let mut out = String::new();
                json::write_value(&mut out, &render.structure(payload));
                out
            }
        };
        render.finish()?;
        if url.is_empty() {
            return Err(fail("webhook URL is empty after templating"));
        }
        let mut request = Request::post_json(url, body);
        request.timeout = self.timeout.limit();
        Ok(request.into())
    }
}

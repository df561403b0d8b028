//! The settings of a webhook.

use alloc::{string::String, vec::Vec};

use campana_client::{
    HttpConfig, Outcome, Request,
    outcome::fail,
    schema::{Any, Context, GoDuration, schema},
    secret::TemplateUrl,
};
use campana_yaml::{Abort, Cursor};

use super::body;
use crate::{
    data::AlertLimit,
    destination::Identity,
    json,
    pair::exactly_one,
    service::{AttemptContext, NextAction, Service},
};

schema! {
    /// Posts each notification as JSON. Either `url` or `url_file` is required.
    pub struct WebhookConfig as "webhook_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// URL that receives the POST request.
        pub url: TemplateUrl => templated(),
        /// File that contains the value of `url`. Set only one of the two.
        pub url_file: String; always,
        /// Maximum number of alerts per request; the rest are omitted. 0: no limit.
        pub max_alerts: u64; always,
        /// Timeout of one attempt. With 0, an attempt may run until its flush ends.
        pub timeout: GoDuration; always => or("0s"),
        /// Custom JSON body that replaces the standard one.
        pub payload: Option<Any> => templated(),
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

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(self.url.0.expose());
        id.literal(&[&self.url_file]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            return Ok(context.judge_body(response, &[]).into());
        }
        let mut render = context.render_limited(AlertLimit::of_setting(self.max_alerts));
        let url = context.inline_or_file(&self.url.0, &self.url_file);
        let url = if url.contains("{{") {
            // Braces from a label value are data, not a template.
            render.text(url).replace("{{", "%7B%7B")
        } else {
            url.into()
        };
        let body = match &self.payload {
            None => body::write(&render.data, context.news, "4"),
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

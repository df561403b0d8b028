//! Microsoft Teams: posts a card to a channel's webhook, in the format of connectors.

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    HttpConfig, Outcome, Request,
    schema::{Context, schema},
    secret::SecretUrl,
};
use campana_yaml::{Abort, Cursor};

use crate::{
    constraint::{
        Constraint::{Chars, RequiredUnless},
        Rule,
    },
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    json::Object,
    msteamsv2::{MESSAGE_BYTES_MAX, classify},
    pair::exactly_one,
    service::{AttemptContext, NextAction, Service},
};

/// The maximum size in bytes of a fallback message in the title.
const TITLE_MAX: usize = 500;
/// The colours of the card: firing, resolved.
const COLORS: [&str; 2] = ["8C1A1A", "2DC72D"];

schema! {
    /// Posts a card to a Microsoft Teams connector. Microsoft has retired connectors; use
    /// `msteamsv2_configs`. Either `webhook_url` or `webhook_url_file` is required.
    pub struct MsTeamsConfig as "msteams_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// URL of the connector's webhook.
        pub webhook_url: SecretUrl,
        /// File that contains the value of `webhook_url`. Set only one of the two.
        pub webhook_url_file: String,
        /// Title of the card.
        pub title: String = r#"{{ template "msteams.default.title" . }}"#.to_string()
            => templated(),
        /// Preview text in Teams notifications.
        pub summary: String = r#"{{ template "msteams.default.summary" . }}"#.to_string()
            => templated(),
        /// Body of the card.
        pub text: String = r#"{{ template "msteams.default.text" . }}"#.to_string() => templated(),
    }
}

impl MsTeamsConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let inline = !self.webhook_url.0.is_empty();
        let file = !self.webhook_url_file.is_empty();
        exactly_one(at, "webhook_url", inline, file)
    }
}

impl Service for MsTeamsConfig {
    const NAME: &'static str = "msteams";

    const PLACEHOLDER: &'static str = "webhook_url: <secret>";

    const CONSTRAINTS: &'static [Rule] = &[
        ("title", &[Chars(1024)]),
        ("summary", &[Chars(1024)]),
        ("text", &[RequiredUnless(&["summary"])]),
    ];

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("webhook_url_file", &*self.webhook_url_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[self.webhook_url.0.expose(), &self.webhook_url_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(self.webhook_url.0.expose());
        id.literal(&[&self.webhook_url_file]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            return Ok(classify(context, response).into());
        }
        let mut render = context.render();
        let form = FieldFormat::line(Markup::Plain, TITLE_MAX);
        let title = render.message("title", &self.title, &form);
        let summary = render.message("summary", &self.summary, &form);
        let form = FieldFormat::lines(Markup::Markdown, FALLBACK_BYTES_MAX);
        let message = |text: &str| {
            Object::new()
                .text("@context", "http://schema.org/extensions")
                .text("type", "MessageCard")
                .text("title", &title)
                .text("summary", &summary)
                .text("text", text)
                .text("themeColor", COLORS[usize::from(!context.is_firing())])
                .done()
        };
        let fits = |text: &str| message(text).len() <= MESSAGE_BYTES_MAX;
        let text = render.message_within("text", &self.text, &form, &fits);
        render.finish()?;
        let body = message(&text);
        let url = context.inline_or_file(&self.webhook_url.0, &self.webhook_url_file);
        Ok(Request::post_json(url, body).into())
    }
}

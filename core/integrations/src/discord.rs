//! Discord: posts an embed to a channel's webhook.

mod rate_limit;

use alloc::{
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    FailureReason, HttpConfig, Outcome, Request,
    schema::{Context, Url, schema},
    secret::SecretUrl,
};
use campana_yaml::{Abort, Cursor};

use crate::{
    constraint::{
        Constraint::{Chars, RequiredUnless, StartsWith, Valid},
        Rule,
    },
    destination::Identity,
    fallback_message::{FieldFormat, Markup},
    json::{self, Object},
    pair::exactly_one,
    service::{AttemptContext, NextAction, Service},
};

/// Discord's limits for the title, the description and the content. They also size a fallback
/// message.
const TITLE_MAX: usize = 256;
const DESCRIPTION_MAX: usize = 4096;
const CONTENT_MAX: usize = 2000;
/// The colours of the embed: firing, resolved.
const COLORS: [i64; 2] = [0x99_2d_22, 0x2e_cc_71];

schema! {
    /// Posts a message with one embed to Discord. Either `webhook_url` or `webhook_url_file` is
    /// required.
    pub struct DiscordConfig as "discord_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// URL of the channel's webhook.
        pub webhook_url: SecretUrl,
        /// File that contains the value of `webhook_url`. Set only one of the two.
        pub webhook_url_file: String,
        /// Text above the embed.
        pub content: String => templated(),
        /// Title of the embed.
        pub title: String = r#"{{ template "discord.default.title" . }}"#.to_string()
            => templated(),
        /// Body of the embed.
        pub message: String = r#"{{ template "discord.default.message" . }}"#.to_string()
            => templated(),
        /// Display name of the sender.
        pub username: String,
        /// URL of the sender's avatar.
        pub avatar_url: String,
    }
}

impl DiscordConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let inline = !self.webhook_url.0.is_empty();
        let file = !self.webhook_url_file.is_empty();
        exactly_one(at, "webhook_url", inline, file)
    }
}

fn is_discord_name(name: &str) -> bool {
    let name = name.trim().to_lowercase();
    !name.is_empty() && !name.contains("discord") && !name.contains("clyde")
}

impl Service for DiscordConfig {
    const NAME: &'static str = "discord";

    const PLACEHOLDER: &'static str = "webhook_url: <secret>";

    const CONSTRAINTS: &'static [Rule] = &[
        ("title", &[Chars(TITLE_MAX)]),
        ("content", &[Chars(CONTENT_MAX)]),
        ("message", &[RequiredUnless(&["title", "content"]), Chars(DESCRIPTION_MAX)]),
        ("username", &[Valid("a name without discord or clyde", is_discord_name), Chars(80)]),
        (
            "avatar_url",
            &[
                StartsWith(&["http://", "https://"]),
                Valid("at most 2048 bytes", |it| it.len() <= 2048),
            ],
        ),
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
        let url = context.inline_or_file(&self.webhook_url.0, &self.webhook_url_file);
        if let [response, ..] = context.answers {
            let mut outcome = context.judge_body(response, &[]);
            if let Outcome::Retry { cause: FailureReason::RateLimited, retry_after, .. } =
                &mut outcome
            {
                *retry_after = rate_limit::wait(url, response).or(*retry_after);
            }
            return Ok(outcome.into());
        }
        let mut render = context.render();
        let form = FieldFormat::line(Markup::Plain, TITLE_MAX);
        let title = render.message("title", &self.title, &form);
        let form = FieldFormat::lines(Markup::Markdown, CONTENT_MAX);
        let content = render.message("content", &self.content, &form);
        let form = FieldFormat::lines(Markup::Markdown, DESCRIPTION_MAX);
        let description = render.message("message", &self.message, &form);
        render.finish()?;
        let color = COLORS[usize::from(!context.is_firing())];
        let embed = Object::new()
            .text("title", &title)
            .text("description", &description)
            .number("color", color)
            .done();
        let mut body = Object::new();
        // Discord refuses an empty embed.
        let has_embed = !title.trim().is_empty() || !description.trim().is_empty();
        body.text("content", &content).raw("embeds", &json::list(has_embed.then_some(embed)));
        body.some_text("username", &render.repair("username", self.username.clone(), ""));
        body.some_text("avatar_url", &render.repair("avatar_url", self.avatar_url.clone(), ""));
        Ok(Request::post_json(with_wait_param(url), body.done()).into())
    }
}

/// Adds `wait=true` to the URL, so that Discord responds only once it has stored the message.
/// Otherwise it reports success for messages that it drops.
fn with_wait_param(url: &str) -> String {
    let query = url.split_once('?').map_or("", |(_, query)| query);
    if query.split('&').any(|pair| pair.starts_with("wait=")) {
        return url.to_string();
    }
    Url::new(url).extended("", &[("wait", "true")])
}

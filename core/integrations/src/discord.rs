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
/// The named colors of an embed.
const COLORS: [(&str, i64); 7] = [
    ("red", RED),
    ("green", GREEN),
    ("grey", 0x95_a5_a6),
    ("yellow", 0xf1_c4_0f),
    ("orange", 0xe6_7e_22),
    ("blue", 0x34_98_db),
    ("purple", 0x9b_59_b6),
];
const RED: i64 = 0x99_2d_22;
const GREEN: i64 = 0x2e_cc_71;
/// The default of `color`. The printed configuration omits it, because Alertmanager 0.35 and the
/// programs that use its loader reject the key.
const DEFAULT_COLOR: &str = r#"{{ template "discord.default.color" . }}"#;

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
        /// Color of the embed: `red`, `green`, `grey`, `yellow`, `orange`, `blue`, `purple` or
        /// `#RRGGBB`. Any other result gives red while an alert fires, and then green.
        pub color: String => templated().or_derived("the template `discord.default.color`"),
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

/// Returns the RGB value of a color's name or of `#RRGGBB`, in any case.
fn parse_color(text: &str) -> Option<i64> {
    let text = text.trim();
    let Some(digits) = text.strip_prefix('#') else {
        return COLORS
            .iter()
            .find(|(name, _)| name.eq_ignore_ascii_case(text))
            .map(|(_, rgb)| *rgb);
    };
    let is_rgb = digits.len() == 6 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    i64::from_str_radix(digits, 16).ok().filter(|_| is_rgb)
}

fn is_color_or_blank(text: &str) -> bool {
    text.trim().is_empty() || parse_color(text).is_some()
}

impl Service for DiscordConfig {
    const NAME: &'static str = "discord";

    const PLACEHOLDER: &'static str = "webhook_url: <secret>";

    const CONSTRAINTS: &'static [Rule] = &[
        ("title", &[Chars(TITLE_MAX)]),
        ("content", &[Chars(CONTENT_MAX)]),
        ("message", &[RequiredUnless(&["title", "content"]), Chars(DESCRIPTION_MAX)]),
        ("color", &[Valid("a color name or #RRGGBB", is_color_or_blank)]),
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
        let template = if self.color.is_empty() { DEFAULT_COLOR } else { &self.color };
        let color = parse_color(&render.optional("color", template, ""));
        render.finish()?;
        let color = color.unwrap_or(if context.is_firing() { RED } else { GREEN });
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

#[cfg(test)]
mod tests {
    use campana_client::{Secret, SessionInput};

    use super::*;
    use crate::{
        Kind, Step,
        fixture::{attempt, firing, job, resolved},
    };

    #[test]
    fn an_unusable_color_gives_that_of_the_status() {
        for (color, alert, expected) in [
            ("", firing("A"), RED),
            ("", resolved("A"), GREEN),
            (" Blue\n", resolved("A"), 0x34_98_db),
            (r#"{{ if eq .Status "firing" }}#00Ff10{{ end }}"#, firing("A"), 0x00_ff_10),
            (r#"{{ if eq .Status "firing" }}#00Ff10{{ end }}"#, resolved("A"), GREEN),
            ("#fff", firing("A"), RED),
            ("#+12345", firing("A"), RED),
            ("pink", resolved("A"), GREEN),
            ("{{ .Nope }}", firing("A"), RED),
        ] {
            let config = DiscordConfig {
                webhook_url: SecretUrl(Secret::new("http://discord.example/")),
                color: color.into(),
                ..DiscordConfig::default()
            };
            let job = job([alert].into(), Kind::Discord(config.into()), HttpConfig::default());
            let Step::Send(exchange) = attempt().step(&job, SessionInput::Start) else {
                panic!("{color:?} is sent")
            };
            let body: serde_json::Value = serde_json::from_slice(&exchange.body).expect("JSON");
            assert_eq!(body["embeds"][0]["color"], expected, "{color:?}");
        }
    }
}

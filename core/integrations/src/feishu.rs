//! Feishu and Lark: posts a card to the webhook of a group's custom bot.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    HttpConfig, Outcome, Request, Secret,
    schema::{Context, schema},
    secret::SecretUrl,
};
use campana_yaml::{Abort, Cursor};
use serde_json::Value as Json;

use crate::{
    chat_bot::{self, TITLE_CHARS_MAX, Verdict, disable_mentions},
    constraint::{
        Constraint::{Chars, OneLine, Required},
        Rule,
    },
    json::{self, Object},
    pair::{at_most_one, exactly_one},
    service::{AttemptContext, NextAction, Service},
    signature::hmac_base64,
};

schema! {
    /// Posts a card to a Feishu or Lark group through a custom bot. Either `webhook_url` or
    /// `webhook_url_file` is required.
    pub struct FeishuConfig as "feishu_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Webhook of the bot.
        pub webhook_url: SecretUrl,
        /// File that contains the value of `webhook_url`. Set only one of the two.
        pub webhook_url_file: String,
        /// Secret that signs requests. Required if the bot checks signatures.
        pub secret: Secret,
        /// File that contains the value of `secret`. Set only one of the two.
        pub secret_file: String,
        /// Title of the card, in plain text.
        pub title: String = r#"{{ template "campana.title" . }}"#.to_string() => templated(),
        /// Body of the card, in Markdown.
        pub message: String = r#"{{ template "campana.markdown" . }}"#.to_string() => templated(),
        /// Open IDs or user IDs of the members to mention while alerts fire.
        pub mention_user_ids: Vec<String>,
        /// Whether everybody is mentioned while alerts fire. The group must allow it.
        pub mention_all: bool,
    }
}

impl FeishuConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let (inline, file) = (!self.webhook_url.0.is_empty(), !self.webhook_url_file.is_empty());
        exactly_one(at, "webhook_url", inline, file)?;
        at_most_one(at, "secret", !self.secret.is_empty(), !self.secret_file.is_empty())?;
        let is_id_char = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
        match self.mention_user_ids.iter().find(|id| id.is_empty() || !id.chars().all(is_id_char)) {
            Some(id) => Err(at.fail(format!(
                "{id:?} in mention_user_ids is not a valid ID; use an open ID such as ou_7d8a6e, or \
                 a user ID"
            ))),
            None => Ok(()),
        }
    }

    fn card(&self, title: &str, message: &str, context: &AttemptContext<'_>) -> String {
        let mentions = context.mentions(self.mention_all || !self.mention_user_ids.is_empty());
        let color = match (context.needs_attention(), context.is_firing()) {
            (true, _) => "red",
            (false, true) => "blue",
            (false, false) => "green",
        };
        // Only the settings mention somebody: a tag in the text may come from an alert.
        let mut content = disable_mentions(message.trim_end(), "<at");
        let ids = self.mention_user_ids.iter().map(String::as_str);
        let ids = ids.chain(self.mention_all.then_some("all")).filter(|_| mentions);
        for (index, id) in ids.enumerate() {
            content += &format!("{}<at id={id}></at>", if index == 0 { "\n\n" } else { " " });
        }
        let element = |tag, content| Object::new().text("tag", tag).text("content", content).done();
        let title = disable_mentions(title, "<at");
        let header = Object::new()
            .raw("title", &element("plain_text", &title))
            .text("template", color)
            .done();
        let elements = json::list([element("markdown", &content)]);
        Object::new().raw("header", &header).raw("elements", &elements).done()
    }
}

impl Service for FeishuConfig {
    const NAME: &'static str = "feishu";
    const NOTIFIES_EVERY_FIRING: bool = true;

    const CONSTRAINTS: &'static [Rule] =
        &[("title", &[OneLine, Chars(TITLE_CHARS_MAX)]), ("message", &[Required])];

    chat_bot::signed_webhook!();

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            return Ok(chat_bot::judge(context, response, verdict).into());
        }
        let secret = context.inline_or_file(&self.secret, &self.secret_file);
        let seconds = (context.now.as_nanos() / 1_000_000_000).to_string();
        // Unlike DingTalk, Feishu uses the time and the secret as the key, and signs nothing.
        let sign = (!secret.is_empty()).then(|| hmac_base64(&format!("{seconds}\n{secret}"), ""));

        let body = chat_bot::render_body(context, &self.title, &self.message, |title, message| {
            let mut body = Object::new();
            if let Some(sign) = &sign {
                body.text("timestamp", &seconds).text("sign", sign);
            }
            let card = self.card(title, message, context);
            body.text("msg_type", "interactive").raw("card", &card).done()
        })?;
        let url = context.inline_or_file(&self.webhook_url.0, &self.webhook_url_file);
        // For an hour, a signature is as good as the secret.
        let request = Request::post_json(url, body).secret(sign.unwrap_or_default());
        Ok(Request { reads_answer: true, ..request }.into())
    }
}

fn verdict(body: &Json) -> Verdict {
    let is_too_many = body["msg"].as_str().is_some_and(|it| it.to_lowercase().contains("too many"));
    // Older servers report success only as `StatusCode`.
    match body["code"].as_i64().or_else(|| body["StatusCode"].as_i64()) {
        Some(0) => Verdict::Accepted,
        Some(11_232 | 11_233 | 99_991_400) => Verdict::RateLimited,
        // This code also means a malformed request.
        Some(9499) if is_too_many => Verdict::RateLimited,
        // 19006 is an internal error.
        None | Some(19_006) => Verdict::Unconfirmed,
        Some(_) => Verdict::Rejected,
    }
}

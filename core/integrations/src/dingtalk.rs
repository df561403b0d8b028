//! DingTalk: posts Markdown to the webhook of a group's custom robot.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    HttpConfig, Outcome, Request, Secret,
    schema::{Context, Url, schema},
    secret::SecretUrl,
};
use campana_template::{escape_markdown, escape_query};
use campana_yaml::{Abort, Cursor};
use serde_json::Value as Json;

use crate::{
    chat_bot::{self, TITLE_CHARS_MAX, Verdict},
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
    /// Posts Markdown to a DingTalk group through a custom robot. Either `webhook_url` or
    /// `webhook_url_file` is required.
    pub struct DingtalkConfig as "dingtalk_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Webhook of the robot, with its access token.
        pub webhook_url: SecretUrl,
        /// File that contains the value of `webhook_url`. Set only one of the two.
        pub webhook_url_file: String,
        /// Secret that signs requests. Required if the robot checks signatures.
        pub secret: Secret,
        /// File that contains the value of `secret`. Set only one of the two.
        pub secret_file: String,
        /// Heading of the message, and its preview in the list of chats. Plain text.
        pub title: String = r#"{{ template "campana.title" . }}"#.to_string() => templated(),
        /// Text of the message, in Markdown.
        pub message: String = r#"{{ template "campana.markdown" . }}"#.to_string() => templated(),
        /// Phone numbers of the members to mention while alerts fire.
        pub mention_mobiles: Vec<String>,
        /// User IDs of the members to mention while alerts fire.
        pub mention_user_ids: Vec<String>,
        /// Whether everybody is mentioned while alerts fire.
        pub mention_all: bool,
    }
}

impl DingtalkConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        let (inline, file) = (!self.webhook_url.0.is_empty(), !self.webhook_url_file.is_empty());
        exactly_one(at, "webhook_url", inline, file)?;
        at_most_one(at, "secret", !self.secret.is_empty(), !self.secret_file.is_empty())
    }

    fn body(&self, title: &str, message: &str, id: &str, mentions: bool) -> String {
        // Brackets that a space follows cannot be a link, and every default title has a pair.
        let heading = escape_markdown(title).replace("&#91;", "[").replace("&#93; ", "] ");
        let mut text = format!("### {heading}\n\n{}", message.trim_end());
        let mut at = Object::new();
        if mentions {
            // A member is mentioned only if both `at` and the text name them.
            let members = self.mention_mobiles.iter().chain(&self.mention_user_ids);
            for (index, member) in members.enumerate() {
                text += &format!("{}@{member}", if index == 0 { "\n\n" } else { " " });
            }
            let list = |items: &[String]| json::list(items.iter().map(|it| json::text(it)));
            at.raw("atMobiles", &list(&self.mention_mobiles));
            at.raw("atUserIds", &list(&self.mention_user_ids));
        }
        Object::new()
            .text("msgtype", "markdown")
            .text("msgUuid", id)
            .raw("markdown", &Object::new().text("title", title).text("text", &text).done())
            .raw("at", &at.boolean("isAtAll", mentions && self.mention_all).done())
            .done()
    }
}

impl Service for DingtalkConfig {
    const NAME: &'static str = "dingtalk";
    const NOTIFIES_EVERY_FIRING: bool = true;

    const CONSTRAINTS: &'static [Rule] = &[("title", &[OneLine, Required, Chars(TITLE_CHARS_MAX)])];

    chat_bot::signed_webhook!();

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            return Ok(chat_bot::judge(context, response, verdict).into());
        }
        let members = self.mention_mobiles.len() + self.mention_user_ids.len();
        let mentions = context.mentions(self.mention_all || members > 0);
        let id = chat_bot::message_id(context);
        let body = chat_bot::render_body(context, &self.title, &self.message, |title, message| {
            self.body(title, message, &id, mentions)
        })?;
        let url = context.inline_or_file(&self.webhook_url.0, &self.webhook_url_file);
        let mut request = Request::post_json(url, body).secret(url);
        let secret = context.inline_or_file(&self.secret, &self.secret_file);
        if !secret.is_empty() {
            let millis = (context.now.as_nanos() / 1_000_000).to_string();
            let sign = hmac_base64(secret, &format!("{millis}\n{secret}"));
            let query = [("timestamp", &*millis), ("sign", &sign)];
            request.url = Secret::new(Url::new(url).extended("", &query));
            // For an hour, a signature is as good as the secret.
            request = request.secret(escape_query(&sign)).secret(sign);
        }
        Ok(Request { reads_answer: true, ..request }.into())
    }
}

fn verdict(body: &Json) -> Verdict {
    let code = &body["errcode"];
    match code.as_i64().or_else(|| code.as_str()?.parse().ok()) {
        Some(0) => Verdict::Accepted,
        Some(130_101 | 410_100 | 660_026) => Verdict::RateLimited,
        // -1 means that the system is busy.
        None | Some(-1) => Verdict::Unconfirmed,
        Some(_) => Verdict::Rejected,
    }
}

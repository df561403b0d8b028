//! ntfy: publishes a push notification to a topic.

use alloc::{
    format,
    string::{String, ToString as _},
    vec::Vec,
};

use campana_client::{
    HttpConfig, Outcome, Request, Secret,
    outcome::fail,
    schema::{Context, Url, schema},
};
use campana_yaml::{Abort, Cursor};
use serde_json::Value as Json;

use crate::{
    chat_bot::{self, Verdict},
    constraint::{
        Constraint::{self, Bytes, List, OneLine, OneOfOr, Required, StartsWith, Valid},
        Rule,
    },
    destination::Identity,
    fallback_message::{FALLBACK_BYTES_MAX, FieldFormat, Markup},
    json::{self, Object},
    pair::{at_most_one, exactly_one},
    service::{AttemptContext, NextAction, Service},
};

/// The size at which ntfy turns a message into an attachment, or rejects it.
const MESSAGE_BYTES_LIMIT: usize = 4096;
/// The size at which ntfy rejects a JSON body.
const BODY_BYTES_LIMIT: usize = 2 * MESSAGE_BYTES_LIMIT;
/// The size of a title that leaves room for the message.
const TITLE_BYTES_MAX: usize = 250;
/// The constraints of a link. The size, as JSON, leaves room for the message.
const LINK: &[Constraint] = &[
    StartsWith(&["http://", "https://"]),
    Valid("at most 2000 bytes", |it| json::text(it).len() <= 2002),
];
/// The values of `priority`.
const PRIORITIES: &[&str] =
    &["1", "2", "3", "4", "5", "min", "low", "default", "high", "max", "urgent", ""];

schema! {
    /// Publishes a push notification to an ntfy topic. Either `topic` or `topic_file` is required.
    pub struct NtfyConfig as "ntfy_config" check Self::check {
        /// Whether resolved notifications are sent.
        pub send_resolved: bool = true; always,
        /// HTTP client settings. They replace the global ones as a whole.
        pub http_config: Option<HttpConfig> => or_global("http_config"),
        /// Base URL of the server, without the topic.
        pub api_url: Url = Url::new("https://ntfy.sh/"),
        /// Name of the topic. On a public server, whoever knows it can read and publish.
        pub topic: Secret => templated(),
        /// File that contains the value of `topic`. Set only one of the two.
        pub topic_file: String,
        /// Access token for a protected topic. For a password, use `basic_auth` in `http_config`.
        pub access_token: Secret,
        /// File that contains the value of `access_token`. Set only one of the two.
        pub access_token_file: String,
        /// Title of the notification.
        pub title: String = r#"{{ template "campana.title" . }}"#.to_string() => templated(),
        /// Text of the notification, in plain text.
        pub message: String = r#"{{ template "campana.list" . }}"#.to_string() => templated(),
        /// Priority, from 1 to 5, or `min`, `low`, `default`, `high`, `max` or `urgent`.
        pub priority: String => templated().or_derived("the label `severity`"),
        /// Tags or emoji names, separated by commas.
        pub tags: String => templated(),
        /// URL that a tap on the notification opens. An empty string omits it.
        pub click_url: String = r#"{{ template "__alertmanagerURL" . }}"#.to_string(); always
            => templated(),
        /// URL of the Acknowledge button, which is shown while alerts fire. An empty string omits
        /// it.
        pub acknowledge_url: String = "{{ .AcknowledgeURL }}".to_string(); always => templated(),
    }
}

impl NtfyConfig {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if self.api_url.0.is_empty() {
            return Err(at.fail("api_url is null; set it, or remove the key to use ntfy.sh"));
        }
        exactly_one(at, "topic", !self.topic.is_empty(), !self.topic_file.is_empty())?;
        let topic = self.topic.expose();
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
        let is_valid = topic.len() <= 64 && topic.chars().all(is_allowed);
        if !is_valid && !topic.contains("{{") && !self.topic.is_masked() {
            return Err(at.fail("topic is not valid; use up to 64 letters, digits, - and _"));
        }
        let (inline, file) = (!self.access_token.is_empty(), !self.access_token_file.is_empty());
        at_most_one(at, "access_token", inline, file)
    }
}

impl Service for NtfyConfig {
    const NAME: &'static str = "ntfy";
    const NOTIFIES_EVERY_FIRING: bool = true;

    const PAGES: bool = true;

    const PLACEHOLDER: &'static str = "topic: <secret>";

    const CONSTRAINTS: &'static [Rule] = &[
        ("title", &[OneLine, Bytes(TITLE_BYTES_MAX)]),
        ("message", &[Required]),
        ("priority", &[OneOfOr(PRIORITIES, "5")]),
        ("tags", &[List(10, 30)]),
        ("click_url", LINK),
        ("acknowledge_url", LINK),
    ];

    fn files(&self) -> Vec<(&'static str, &str)> {
        [("topic_file", &*self.topic_file), ("access_token_file", &self.access_token_file)].into()
    }

    fn identify_address(&self, id: &mut Identity<'_>) {
        id.literal(&[&self.api_url.0]);
    }

    fn identify_target(&self, id: &mut Identity<'_>) {
        id.literal(&[self.access_token.expose(), &self.access_token_file]);
    }

    fn identify_destination(&self, id: &mut Identity<'_>) {
        id.host_and_path(&self.api_url.0);
        id.literal(&[self.topic.expose(), &self.topic_file]);
    }

    fn turn(&self, context: &AttemptContext<'_>) -> Result<NextAction, Outcome> {
        if let [response, ..] = context.answers {
            let mut is_garbled = false;
            let outcome = chat_bot::judge(context, response, |body| {
                is_garbled = is_published_verbatim(body);
                if body["event"] == "message" { Verdict::Accepted } else { Verdict::Unconfirmed }
            });
            if is_garbled {
                return Err(fail(
                    "ntfy published the request as plain text; remove the topic from api_url",
                ));
            }
            return Ok(outcome.into());
        }
        let mut render = context.render();
        let topic =
            render.destination("topic", context.inline_or_file(&self.topic, &self.topic_file));
        let form = FieldFormat::line(Markup::Plain, TITLE_BYTES_MAX);
        let title = render.message("title", &self.title, &form);
        let priority = render.optional("priority", &self.priority, "5");
        let priority = match &*priority {
            "1" | "min" => 1,
            "2" | "low" => 2,
            "3" | "default" => 3,
            "4" | "high" => 4,
            "" => default_priority(context),
            _ => 5,
        };
        let tags = render.optional("tags", &self.tags, "");
        let tags: Vec<_> = tags.split(',').map(str::trim).filter(|it| !it.is_empty()).collect();
        let click = render.optional("click_url", &self.click_url, "");
        let acknowledge = if context.is_firing() { &*self.acknowledge_url } else { "" };
        let acknowledge = render.optional("acknowledge_url", acknowledge, "");
        let body = |message: &str| {
            let mut body = Object::new();
            body.text("topic", topic.trim()).some_text("title", &title);
            body.text("message", message.trim_end()).number("priority", priority);
            if !tags.is_empty() {
                body.raw("tags", &json::list(tags.iter().map(|tag| json::text(tag))));
            }
            if !acknowledge.is_empty() {
                let mut action = Object::new();
                action
                    .text("action", "view")
                    .text("label", "Acknowledge")
                    .text("url", &acknowledge);
                body.raw("actions", &json::list([action.done()]));
            }
            body.some_text("click", &click).done() + "\n"
        };
        let form = FieldFormat::lines(Markup::Plain, FALLBACK_BYTES_MAX);
        let fits = |it: &str| it.len() < MESSAGE_BYTES_LIMIT && body(it).len() < BODY_BYTES_LIMIT;
        let message = render.message_within("message", &self.message, &form, &fits);
        render.finish()?;

        let mut request = Request::post_json(&*self.api_url.0, body(&message)).secret(topic.trim());
        let token = context.inline_or_file(&self.access_token, &self.access_token_file);
        if !token.is_empty() {
            request = request.header("Authorization", format!("Bearer {token}"));
        }
        Ok(Request { reads_answer: true, ..request }.into())
    }
}

/// Returns whether the published message is the JSON request itself, or has it as an attachment.
fn is_published_verbatim(body: &Json) -> bool {
    let text = body["message"].as_str().unwrap_or_default();
    body["priority"].is_null()
        && (text.starts_with(r#"{"topic":"#) || body["attachment"].is_object())
}

/// Returns the priority of the most severe firing alert that is new or unacknowledged. Priority 3
/// and above make a sound, so an unknown severity and a step do, and good news does not.
fn default_priority(context: &AttemptContext<'_>) -> i64 {
    let (news, needs_attention) = (context.news, context.needs_attention());
    let firing = context.job.sent_alerts().filter(|it| needs_attention && !it.resolved);
    let firing = firing.filter(|it| news.is_new(it) || news.acknowledged_by(it).is_none());
    let priorities = firing.map(|entry| {
        match &*entry.alert.labels.get("severity").unwrap_or_default().to_ascii_lowercase() {
            "critical" | "page" => 5,
            "error" => 4,
            "info" | "none" => 2,
            _ => 3,
        }
    });
    priorities.fold(if news.is_step() { 3 } else { 2 }, i64::max)
}
